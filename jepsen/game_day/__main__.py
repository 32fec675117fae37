"""`scripts/game-day` starts this with the old package, the new one, the image, the folder for the results, and the minutes and the seed of a night."""

import sys
from functools import partial
from pathlib import Path

from game_day.day import hold
from game_day.events import day
from game_day.night import night
from lab.host import room_for_hosts
from lab.launch import play_one

release, package, image, out = map(Path, sys.argv[1:5])
minutes, seed = map(int, sys.argv[5:])
schedule = partial(night, minutes, seed, package) if minutes else partial(day, package)
with room_for_hosts(image):
    # The hosts take the program from their packages.
    sys.exit(not play_one("game day", partial(hold, schedule, release, image, out), "/bin/false", str(out)))
