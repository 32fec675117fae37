"""The driver `postgres` is killed before each call with which its `follow` changes a file."""

import shutil
import signal

from lab.postgres import AS_POSTGRES, BIN, NEEDS, TABLE, Postgres, make_folder
from lab.system import attempt, run, send, wait_for
from lab.world import ROOT, World, inside
from trials.trial import Group

# The driver writes only to a draft, between `fchmod` and `rename`.
CALLS = ["rename", "mkdir", "rmdir", "symlink", "chmod", "fchmod", "copy_file_range", "unlink", "unlinkat"]
# The old content has a thousand files, and each rewind brings more log than the one before. So later calls of one kind are sampled.
MAX_IN_TURN = {"unlinkat": 5, "rename": 80}
OWN_FILES = ["log/dump.sql", "space/notes"]
INNER_FILE = "a dump among the databases"
LOST_ROW = "a row that only east has"


class OldPrimary:
    """East has crashed with a row that west lacks. It has a key, a tablespace, a slot, its log on another volume, and files of a person in all these places."""

    def __init__(self, world: World, settings: str, delete: str) -> None:
        self.world, self.disk, self.image = world, make_folder(ROOT / "east"), ROOT / "image"
        self.east = Postgres("east", folder=self.disk).create(f"fsync=off\nwal_keep_size=1GB\n{settings}", "--wal-segsize=1", f"--waldir={self.disk}/log")
        self.east.sql(f"CREATE TABLESPACE space LOCATION '{make_folder(self.disk / 'space')}'; SET default_tablespace = space; {TABLE}")
        self.west = Postgres("west").copy(self.east.login(), "", "-T", f"{self.disk}/space={ROOT}/space")
        self.west.control("stop")
        self.east.sql(f"INSERT INTO writes VALUES ('{LOST_ROW}'); SELECT pg_create_physical_replication_slot('baton_west')")
        run(*AS_POSTGRES, "tee", self.east.data / "east.key", text="secret")
        for name in OWN_FILES:
            run(*AS_POSTGRES, "tee", self.disk / name, text=name)
        run(*AS_POSTGRES, "tee", self.east.data / "base/dump.sql", text=INNER_FILE)
        self.east.stop()
        self.west.start()
        self.west.control("promote")
        self.west.sql("INSERT INTO writes VALUES ('new')")
        run("cp", "-a", self.disk, self.image)
        self.values = {"DATA": self.east.data, "BIN": BIN, "HOST": self.east.host, "REGION": "east", "SIDES": "east,west", "DELETE": delete}
        self.values |= {"PRIMARY_HOST": self.west.host, "PRIMARY_PORT": self.west.port}

    def follow(self, name: str, *tracer: str) -> bool:
        """False if the verb was killed."""
        variables = [f"BATON_RUN={name}", "BATON_OUTPUT=/dev/stdout", *(f"BATON_PARAM_{key}={value}" for key, value in self.values.items())]
        done = attempt(*inside("east"), "env", *variables, *tracer, "baton", "driver", "postgres", "follow")
        assert done.returncode in (0, -signal.SIGKILL), done.stdout + done.stderr
        self.printed = done.stdout
        return not done.returncode

    def kill_processes(self) -> None:
        def are_gone() -> bool:
            send(pids := self.world.pids("east"), signal.SIGKILL)
            return not pids

        self.east.control("stop", "--mode=immediate", check=False)
        wait_for("the end of all processes", are_gone, interval_s=0.02)

    def require_copy(self) -> None:
        wait_for("the rows of west", lambda: self.east.rows() == {"new"}, interval_s=0.05)
        assert (self.east.data / "east.key").read_text() == "secret"
        assert any(LOST_ROW.encode() in file.read_bytes() for file in self.disk.glob("*.baton-log/*/discarded/*"))
        assert (self.east.data / "pg_wal").is_symlink() and not [*self.disk.glob("*/baton.[not]*"), *self.disk.glob("*/baton.rebuild")]
        assert all((self.disk / name).read_text() == name for name in OWN_FILES)
        assert any(file.read_text() == INNER_FILE for file in self.disk.glob("*.baton-log/*/directories/base/dump.sql"))

    def reset(self) -> None:
        self.kill_processes()
        shutil.rmtree(self.disk)
        run("cp", "-a", self.image, self.disk)


def kill_at_each_call(side: OldPrimary, way: str) -> None:
    kills = 0
    for call in CALLS:
        number = 1
        while not side.follow("first", "strace", "-o", "/dev/null", "-e", f"inject={call}:signal=KILL:when={number}"):
            side.kill_processes()
            assert side.follow("second"), (call, number)
            side.require_copy()
            side.reset()
            kills, number = kills + 1, number * 4 if number > MAX_IN_TURN.get(call, number) else number + 1
        assert f"how={way}" in side.printed, side.printed
        side.require_copy()
        side.reset()
    print(f"it was killed {kills} times")
    assert kills > len(CALLS)


group = Group("rebuilds", [*NEEDS, "strace"], OldPrimary)
group.add("rewind", lambda side: kill_at_each_call(side, "rewind"), "wal_log_hints=on", "afterwards")
group.add("copy", lambda side: kill_at_each_call(side, "copy"), "", "afterwards")
group.add("delete-first", lambda side: kill_at_each_call(side, "copy"), "", "first")
