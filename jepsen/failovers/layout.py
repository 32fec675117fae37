"""Where the servers and the coordinators are."""

from typing import NamedTuple


class Layout(NamedTuple):
    # The first one has the primary.
    sides: list[str]
    # The first one leads.
    coordinators: list[str]
    # The regions with an agent. Those without a side send the canary.
    agents: list[str]
    stories: str
    # The regions are an ocean apart, and their links lose this share of the packets.
    is_far: bool = False
    loss_percent: float = 0

    def regions(self) -> list[str]:
        return list(dict.fromkeys(self.sides + self.coordinators))


PAIR = Layout(["east", "west"], ["east", "west", "north"], ["east", "west", "north"], "stories.txt")
TRIO = Layout(["east-a", "east-b", "west"], ["north", "south", "central"], ["east-a", "east-b", "west", "north", "south"], "stories-trio.txt")
LAYOUTS = {"pair": PAIR, "trio": TRIO}
