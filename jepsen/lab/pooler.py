"""PgBouncer, and `pgbench` as its client."""

import json
import re
import threading

from lab.postgres import AS_POSTGRES, BIN, make_folder
from lab.system import Json, attempt, run, wait_for
from lab.world import ADDRESS, ROOT, World, inside, write_file

NEEDS = ("pgbouncer", f"{BIN}/pgbench")
PORT = 6432


class PgBouncer:
    """It has its default settings, apart from transaction mode. `lines` are those of the included file."""

    def __init__(self, world: World, region: str, lines: str) -> None:
        self.world, self.region, self.folder = world, region, make_folder(ROOT / f"pooler-{region}")
        self.file = write_file(f"pooler-{region}/shop.ini", f"{lines}\n")
        users = write_file("pooler-users", '"postgres" ""\n')
        settings = f"listen_addr = *\nlisten_port = {PORT}\nunix_socket_dir = {self.folder}\nauth_type = trust\nauth_file = {users}\npool_mode = transaction"
        world.spawn("pooler", region, *AS_POSTGRES, "pgbouncer", write_file(f"pooler-{region}.ini", f"[databases]\n%include {self.file}\n[pgbouncer]\n{settings}\n"))
        self.login = f"host={ADDRESS[region]} port={PORT} user=postgres dbname=shop"
        wait_for("the pooler", lambda: self.tell("SHOW VERSION"))

    def tell(self, command: str) -> str:
        return run(*AS_POSTGRES, "psql", "-XAtx", f"host={self.folder} port={PORT} user=pgbouncer", "-c", command)

    def is_paused(self) -> bool:
        return "paused|1" in self.tell("SHOW DATABASES")

    def timer(self) -> str:
        """The state of the process that would lead the clients to a side under promotion. Empty if there is none."""
        pid = json.loads((self.folder / f".baton.{PORT}.shop").read_text().splitlines()[0])["follower"]
        return run("ps", "-o", "stat=", "-p", str(pid), check=False).strip("Z ") if pid else ""

    def spec(self) -> Json:
        return {"agent": f"{self.region}-1", "socket": str(self.folder), "file": str(self.file)}


class PgBench:
    """Four clients write the row `bench`. They begin anew every two seconds, because a client of `pgbench` ends at its first error."""

    def __init__(self, login: str) -> None:
        self.done, self.longest_s, self.is_stopped = 0, 0.0, False
        self.errors: list[str] = []
        self.thread = threading.Thread(target=self.repeat, args=(login,), daemon=True)
        self.thread.start()
        self.await_writes()

    def repeat(self, login: str) -> None:
        name = f"bench-{threading.get_ident()}"
        script = write_file(f"{name}/script", "BEGIN;\nINSERT INTO writes VALUES ('bench');\nCOMMIT;\n\\sleep 40 ms\n")
        while not self.is_stopped:
            ended = attempt(*inside("outside"), BIN / "pgbench", "-n", "-c4", "-T2", "-f", script, "--log", f"--log-prefix={ROOT / name}/times", login)
            if ended.returncode:
                self.errors += re.findall(r"client \d+.* aborted.*", ended.stderr) or [ended.stderr]
            for log in script.parent.glob("times*"):
                times = [int(line.split()[2]) / 1e6 for line in log.read_text().splitlines()]
                self.done, self.longest_s = self.done + len(times), max([self.longest_s, *times])
                log.unlink()

    def await_writes(self) -> None:
        for _ in range(2):
            before = self.done
            wait_for("a transaction of pgbench", lambda: self.done > before)

    def stop(self) -> None:
        self.is_stopped = True
        self.thread.join()
