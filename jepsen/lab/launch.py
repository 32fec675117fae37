"""Plays each job in a new world, which has private namespaces and keeps its files in memory. Nothing outlasts the job."""

import argparse
import os
import pickle
import shutil
import subprocess
import sys
import tempfile
import traceback
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

from lab.system import PROJECT, Failure
from lab.world import PROGRAMS, ROOT, World, install

K = TypeVar("K")
T = TypeVar("T")

PATH = os.environ["PATH"] + ":/usr/sbin:/sbin"
# No other variable reaches a world: a proxy, or a cluster of the user, must not be contacted.
SETTINGS = ["PGBIN", "MYSQL_BIN", "BATON_RELEASE", "BATON_RELEASE_SOURCE"]
NAMESPACES = "unshare --net --mount --ipc --pid --fork --mount-proc --kill-child".split()
# This shell is the first process of the world. It reaps the orphans, and all processes end with it. Its mounts are shared only with the regions.
INIT = f'mount --make-rshared /; mount -t tmpfs none /run; mount -t tmpfs none /dev/shm; mkdir -m 1777 {ROOT} {PROGRAMS}; cd {ROOT}; "$@"; exit'


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def add_flags(parser: argparse.ArgumentParser, binary: str) -> None:
    parser.add_argument("--binary", type=os.path.abspath, default=f"{PROJECT}/{binary}", help=f"Baton's program (default: {binary})")
    parser.add_argument("--jobs", type=positive, default=1, help="how many worlds run at once")
    parser.add_argument("--logs", type=os.path.abspath, default=f"{PROJECT}/target/trials", help="for the logs of worlds that fail (default: target/trials)")


def find_missing(needs: Iterable[str]) -> list[str]:
    """A need is a program, the absolute path of a file, or `root`."""

    def is_met(need: str) -> bool:
        return os.geteuid() == 0 if need == "root" else os.path.isfile(need) if os.path.isabs(need) else bool(shutil.which(need, path=PATH))

    return [need for need in dict.fromkeys(("root", "ip", "nft", "pgrep", *needs)) if not is_met(need)]


def play_all(jobs: Mapping[K, Callable[[World], T]], flags: argparse.Namespace) -> dict[K, T]:
    """The results of the jobs that have not failed. A job and its result must be fit for `pickle`."""
    results: dict[K, T] = {}

    def play(key: K) -> None:
        name = " ".join(map(str, key)) if isinstance(key, tuple) else str(key)
        with suppress(Failure):
            results[key] = play_one(name, jobs[key], flags.binary, flags.logs)

    pool = ThreadPoolExecutor(flags.jobs)
    try:
        list(pool.map(play, jobs))
    finally:
        pool.shutdown(wait=False, cancel_futures=True)
    return {key: results[key] for key in jobs if key in results}


def play_one(name: str, job: Callable[[World], T], binary: str, logs: str) -> T:
    environment = {key: os.environ[key] for key in SETTINGS if key in os.environ}
    environment |= {"PATH": f"{PROGRAMS}:{PATH}", "PYTHONPATH": str(PROJECT / "jepsen"), "USER": "trial", "HOME": str(ROOT), "TMPDIR": str(ROOT)}
    with tempfile.TemporaryFile() as mailbox:
        pickle.dump((name, job, binary, logs), mailbox)
        mailbox.seek(0)
        command = ["setpriv", "--pdeathsig=KILL", *NAMESPACES, "sh", "-ec", INIT, "world", sys.executable, "-uBm", __name__]
        with subprocess.Popen(command, env=environment, stdin=mailbox, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") as world:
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
        with open(folder / "state.txt", "a") as state, suppress(Failure):
            print(explain(), file=state)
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
