"""Writes to each side of each store from north. The gaps between its writes are the outages that Baton's receipts must state."""

from stores import SIDES, keep_writing

for name, sides in SIDES.items():
    for side in sides:
        keep_writing("probe", name, side, pause_s=0.3)
