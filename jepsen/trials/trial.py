"""A trial, and the group in which a module lists its trials."""

from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from enum import StrEnum
from typing import Generic, NamedTuple, TypeVar

from lab.world import World

S = TypeVar("S")


class Suite(StrEnum):
    """The command that plays a trial regularly."""

    TEST = "cargo test"
    CI = "scripts/servers"
    SOAK = "scripts/soak trials"
    RELEASE = "scripts/check-release"


class Trial(NamedTuple):
    play: Callable[[World], object]
    suite: Suite
    needs: list[str]
    # Surrounds the world, with this machine's network.
    room: Callable[[], AbstractContextManager[object]]


class Group(Generic[S]):
    """`set_up` builds the subject of each trial. `finish` has the checks that all of them share."""

    def __init__(
        self,
        name: str,
        needs: list[str],
        set_up: Callable[..., S],
        finish: Callable[[S], object] = lambda subject: None,
        room: Callable[[], AbstractContextManager[object]] = nullcontext,
    ) -> None:
        self.name, self.needs, self.set_up, self.finish, self.room = name, needs, set_up, finish, room
        self.trials: dict[str, Trial] = {}

    def add(self, name: str, script: Callable[[S], object], *arguments: object, suite: Suite = Suite.SOAK, needs: tuple[str, ...] = ()) -> None:
        """The `arguments` go to `set_up`, after the world."""

        def play(world: World) -> None:
            subject = self.set_up(world, *arguments)
            script(subject)
            self.finish(subject)

        self.trials[f"{self.name}/{name}"] = Trial(play, suite, [*self.needs, *needs], self.room)

    def trial(self, *arguments: object, suite: Suite = Suite.SOAK, needs: tuple[str, ...] = ()) -> Callable[[Callable[[S], object]], None]:
        """Adds a function under its own name."""
        return lambda script: self.add(script.__name__.replace("_", "-"), script, *arguments, suite=suite, needs=needs)
