"""What the clients of PostgreSQL see under faults. Each world has private namespaces. Needs root."""

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import compare
import soak
from pair import BIN, Baton, Patroni
from world import PRIVATE, ROOT, Failure, execute

PATH = os.environ["PATH"] + ":/usr/sbin:/sbin"


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/failovers", description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    comparison = commands.add_parser("compare", help="seconds without a write, under Baton and Patroni")
    comparison.add_argument("--systems", nargs="+", choices=compare.SYSTEMS, default=compare.SYSTEMS)
    comparison.add_argument("--faults", nargs="+", choices=compare.FAULTS, default=compare.FAULTS)
    comparison.add_argument("--rounds", type=positive, default=5)
    faults = commands.add_parser("faults", help="random faults: one writer, and no loss beyond the announced one")
    faults.add_argument("--count", type=positive, default=100, help="how many faults; each takes the next seed")
    faults.add_argument("--faults", nargs="+", choices=soak.FAULTS, default=soak.FAULTS)
    faults.add_argument("--targets", nargs="+", choices=soak.TARGETS, default=soak.TARGETS)
    harmless = commands.add_parser("harmless", help="single failures of Baton's processes: no client sees an error")
    harmless.add_argument("--minutes", type=positive, default=30)
    for command in (faults, harmless):
        command.add_argument("--seed", type=int, default=1)
        command.add_argument("--synchronous", action="store_true", help="commits wait for the standby")
    for command in (comparison, faults, harmless):
        command.add_argument("--binary", type=os.path.abspath, default="target/dist/baton")
        command.add_argument("--jobs", type=positive, default=1, help="how many worlds run at once")
        command.add_argument("--logs", type=os.path.abspath, default="target/failovers", help="for worlds that fail")
    arguments = parser.parse_args()
    systems = getattr(arguments, "systems", ["baton"])
    programs = ["ip", "nft", "pgrep", f"{BIN}/initdb"]
    for system in systems:
        programs += [arguments.binary] if system == "baton" else ["patroni", "etcd"]
    for program in programs:
        if not shutil.which(program, path=PATH):
            parser.error(f"{program} is missing; run .ci/install, and name Baton's program with --binary")
    if os.geteuid():
        parser.error("namespaces need root")
    return arguments


def play(job: argparse.Namespace) -> object:
    if job.command == "compare":
        timing = {"ttl": 20, "loop_wait": 1, "retry_timeout": 3} if job.system == "patroni-fast" else {}
        measured = Baton(job.binary) if job.system == "baton" else Patroni(**timing)
        return compare.measure(measured, job.fault, (job.number + 0.5) / job.rounds)
    pair = Baton(job.binary, job.synchronous)
    if job.command == "harmless":
        return soak.check_harmless(pair, job.seed + job.number, job.minutes)
    seeds = range(job.seed + job.number, job.seed + job.count, job.jobs)
    return soak.check_faults(pair, list(seeds), job.faults, job.targets)


def keep_logs(job: argparse.Namespace) -> None:
    os.makedirs(job.logs, exist_ok=True)
    folder = Path(tempfile.mkdtemp(prefix=f"{job.command}-", dir=job.logs))
    for log in ROOT.glob("*.log"):
        shutil.copy(log, folder)
    print(f"the logs are in {folder}", file=sys.stderr)
    if (ROOT / "shop").exists():
        script = '"$0" service show shop; "$0" ready; for run in $("$0" run list --limit 4 -o name); do "$0" run events "$run"; done'
        state = execute("env", f"BATON_SERVERS={Baton.SERVERS}", "sh", "-c", script, job.binary, check=False)
        (folder / "state.txt").write_text(state)


def play_in_world(job: argparse.Namespace) -> None:
    try:
        print(json.dumps(play(job)))
    except Exception as error:
        keep_logs(job)
        if isinstance(error, Failure):
            sys.exit(f"FAILED: {error}")
        raise


def start_world(job: dict[str, Any]) -> Any:
    """The result of one world, or `None` if it has failed."""
    name = " ".join(str(job[key]) for key in ("fault", "system", "number") if key in job)
    environment = {"PATH": PATH, "USER": "bench", "FAILOVERS_JOB": json.dumps(job)}
    command = ["setpriv", "--pdeathsig=KILL", *PRIVATE, sys.executable, "-uB", os.path.abspath(__file__)]
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as world:
        for line in world.stdout or []:
            print(f"[{name}] {line}", end="", file=sys.stderr)
    return None if world.returncode else json.loads(line)


def main() -> None:
    arguments = parse_arguments()
    jobs: list[dict[str, Any]] = [{"number": number} for number in range(arguments.jobs)]
    if arguments.command == "compare":
        jobs = [
            {"number": number, "fault": fault, "system": system}
            for number in range(arguments.rounds)
            for fault in arguments.faults
            for system in arguments.systems
        ]
    with ThreadPoolExecutor(arguments.jobs) as pool:
        results = list(pool.map(start_world, [vars(arguments) | job for job in jobs]))
    if arguments.command == "compare":
        rounds: dict[tuple[str, str], list[compare.Result]] = {}
        for job, result in zip(jobs, results):
            if result:
                rounds.setdefault((job["fault"], job["system"]), []).append(compare.Result(*result))
        print(compare.render(rounds))
    if None in results:
        sys.exit(f"{results.count(None)} of {len(results)} worlds have failed")


if __name__ == "__main__":
    if "FAILOVERS_JOB" in os.environ:
        play_in_world(argparse.Namespace(**json.loads(os.environ["FAILOVERS_JOB"])))
    else:
        main()
