"""Plays each job in a new world, which has private namespaces and keeps its files in memory. Nothing outlasts the job."""

import argparse
import os
import pickle
import shutil
import signal
import subprocess
import sys
import tempfile
import traceback
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

from lab.system import PROJECT, Failure, attempt
from lab.world import PROGRAMS, ROOT, World, install

K = TypeVar("K")
T = TypeVar("T")

PATH = os.environ["PATH"] + ":/usr/sbin:/sbin"
# No other variable reaches a world: a proxy, or a cluster of the user, must not be contacted.
SETTINGS = ["BATON_LOG", "PGBIN", "MYSQL_BIN", "REDIS_BIN", "BATON_RELEASE", "BATON_RELEASE_SOURCE"]
NAMESPACES = "unshare --net --mount --ipc --pid --fork --mount-proc --kill-child".split()
# This shell is the first process of the world. It reaps the orphans, and all processes end with it. Its mounts are shared only with the regions.
INIT = f'mount --make-rshared /; mount -t tmpfs none /run; mount -t tmpfs none /dev/shm; mkdir -m 1777 {ROOT} {PROGRAMS}; cd {ROOT}; "$@"; exit'


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text!r} is no whole number above 0")
    return int(text)


def add_flags(parser: argparse.ArgumentParser, binary: str) -> None:
    parser.add_argument("--binary", type=os.path.abspath, default=f"{PROJECT}/{binary}", help=f"Baton's program (default: {binary})")
    parser.add_argument("--jobs", type=positive, default=1, help="how many worlds run at once")
    parser.add_argument("--logs", type=os.path.abspath, default=f"{PROJECT}/target/trials", help="for the logs of stories, and of worlds that fail (default: target/trials)")


def explain_missing(needs: Iterable[str], binary: str | None) -> str | None:
    """Why no world can start. A need is a program, or the absolute path of a file."""
    if os.geteuid():
        return "only root can create the namespaces of a world"
    if binary and not (shutil.which(binary) and attempt(binary, "--version").stdout.startswith("baton ")):
        return f"{binary} is not Baton's program; build that, and name it with --binary"
    missing = [need for need in dict.fromkeys(("ip", "nft", "pgrep", *needs)) if not os.path.isfile(need) and not shutil.which(need, path=PATH)]
    return f"missing: {', '.join(missing)}; `.ci/install soak` installs all programs" if missing else None


def play_all(jobs: Mapping[K, Callable[[World], T]], flags: argparse.Namespace) -> dict[K, T]:
    """The results of the jobs that have not failed. A job and its result must be fit for `pickle`."""
    results: dict[K, T] = {}

    def play(key: K) -> None:
        name = " ".join(map(str, key)) if isinstance(key, tuple) else str(key)
        with suppress(Failure):
            results[key] = play_one(name, jobs[key], flags.binary, flags.logs)

    # The worlds end with this process, so an interrupt needs no handler.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    with ThreadPoolExecutor(flags.jobs) as pool:
        list(pool.map(play, jobs))
    return {key: results[key] for key in jobs if key in results}


def play_one(name: str, job: Callable[[World], T], binary: str, logs: str) -> T:
    environment = {key: os.environ[key] for key in SETTINGS if key in os.environ}
    environment |= {"PATH": f"{PROGRAMS}:{PATH}", "PYTHONPATH": str(PROJECT / "jepsen"), "USER": "trial", "HOME": str(ROOT), "TMPDIR": str(ROOT)}
    with tempfile.TemporaryFile() as mailbox:
        pickle.dump((name, job, binary, logs), mailbox)
        mailbox.seek(0)
        command = ["setpriv", "--pdeathsig=KILL", *NAMESPACES, "sh", "-ec", INIT, "world", sys.executable, "-uBm", __name__]
        with subprocess.Popen(command, env=environment, stdin=mailbox, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace", process_group=0) as world:
            for line in world.stdout or []:
                print(f"[{name}] {line}", end="", file=sys.stderr)
        if world.returncode:
            raise Failure(f"{name} has failed")
        mailbox.seek(0)
        result: T = pickle.load(mailbox)
        return result


def keep_logs(world: World, logs: str, name: str) -> None:
    folder = Path(logs, "".join(letter if letter.isalnum() else "-" for letter in name)[:80])
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    for log in ROOT.glob("*.log"):
        shutil.copy(log, folder)
    for explain in world.explanations:
        with open(folder / "state.txt", "a") as state:
            try:
                print(explain(), file=state)
            except Failure as error:
                print(error, file=state)
    print(f"the logs are in {folder}")


def play_here() -> None:
    """Standard input is a file with the job, which the result replaces."""
    with open(os.dup(0), "r+b") as mailbox:
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        name, job, binary, logs = pickle.load(mailbox)
        install("baton", Path(binary))
        world = World()
        try:
            result = job(world)
        except Exception as error:
            # The frames of the lab say little.
            frames = [frame for frame in traceback.extract_tb(error.__traceback__) if Path(frame.filename).parent != Path(__file__).parent]
            print(*traceback.format_list(frames[-3:]), f"FAILED: {type(error).__name__}: {error}", sep="")
            keep_logs(world, logs, name)
            os._exit(1)
        if world.keeps_logs:
            keep_logs(world, logs, name)
        mailbox.seek(0)
        pickle.dump(result, mailbox)
    # Clients may still be waiting for a server.
    os._exit(0)


if __name__ == "__main__":
    play_here()
