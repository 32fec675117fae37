"""Runs programs, and waits for conditions."""

import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any, TypeVar

PROJECT = Path(__file__).resolve().parents[2]
EXAMPLES = PROJECT / "cluster/scenarios"
# The files that users of earlier releases have copied.
FIXTURES = PROJECT / "jepsen/fixtures"
PATIENCE_S = 180

Json = dict[str, Any]
T = TypeVar("T")


class Failure(Exception):
    """A program has failed, a condition has not come, or a law is broken."""


def attempt(*words: object, text: str | None = None) -> subprocess.CompletedProcess[str]:
    command = list(map(str, words))
    try:
        return subprocess.run(command, input=text or "", capture_output=True, text=True, timeout=PATIENCE_S)
    except subprocess.TimeoutExpired as error:
        raise Failure(str(error)) from None


def run(*words: object, text: str | None = None, check: bool = True) -> str:
    """The output of a program, which reads `text`."""
    done = attempt(*words, text=text)
    if check and done.returncode:
        raise Failure(f"`{' '.join(done.args)}` exited with {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout.strip()


def wait_for(what: str, find: Callable[[], T | None], seconds: float = PATIENCE_S, interval_s: float = 0.25) -> T:
    """The first true result of `find`. A program or a connection that fails means "not yet"."""
    deadline, error = time.monotonic() + seconds, None
    while True:
        try:
            if found := find():
                return found
        except (Failure, OSError) as raised:
            error = raised
        if time.monotonic() >= deadline:
            raise Failure(f"waited {seconds:.0f} s for {what}" + (f": {error}" if error else ""))
        time.sleep(interval_s)


def holds_within(seconds: float, condition: Callable[[], object], interval_s: float = 0.25) -> bool:
    with contextlib.suppress(Failure):
        return bool(wait_for("a condition", condition, seconds, interval_s))
    return False


def find_pids(*criteria: object) -> list[int]:
    """The criteria are those of `pgrep`."""
    return list(map(int, run("pgrep", *criteria, check=False).split()))


def cpu_seconds(pid: int) -> float:
    """The processor time of a process, and of its children that have ended."""
    return sum(map(int, Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[11:15])) / os.sysconf("SC_CLK_TCK")


def send(pids: Iterable[int], what: signal.Signals) -> None:
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, what)


def edit(text: str, changes: dict[str, str]) -> str:
    """Replaces passages, each of which must occur."""
    for old, new in changes.items():
        if old not in text:
            raise Failure(f"the text lacks {old!r}")
        text = text.replace(old, new)
    return text
