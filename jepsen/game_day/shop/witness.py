"""Writes to the stores of its own host ten times a second, also while that is cut off or boots."""

import os

from stores import SIDES, keep_writing

for name, sides in SIDES.items():
    if os.environ["REGION"] in sides:
        keep_writing("witness", name, os.environ["REGION"], pause_s=0.1)
