"""`scripts/game-day` starts this with the old package, the new one, the image and the folder for the results."""

import sys
from functools import partial
from pathlib import Path

from game_day.day import hold
from lab.host import room_for_hosts
from lab.launch import play_one

release, package, image, out = map(Path, sys.argv[1:])
with room_for_hosts(image):
    # The hosts take the program from their packages.
    sys.exit(not play_one("game day", partial(hold, release, package, image, out), "/bin/false", str(out)))
