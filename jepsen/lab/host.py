"""Debian hosts with systemd, as containers in the regions of a world."""

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from lab.system import PROJECT, Failure, find_pids, run, wait_for
from lab.world import ADDRESS, ROOT, World

NEEDS = ["debootstrap", "systemd-nspawn"]
IMAGE = PROJECT / "target/debian"
PACKAGES = "dbus,postgresql,sudo,redis-server,haproxy,pgbouncer,socat,python3-psycopg2,python3-redis,python3-etcd,etcd-server,patroni"
GROUP = "baton-hosts"


def control_groups() -> list[Path]:
    """The group of all hosts, in each hierarchy that systemd uses."""
    mounts = (line.split() for line in Path("/proc/mounts").read_text().splitlines())
    return [Path(path, GROUP) for _, path, kind, options, *_ in mounts if kind == "cgroup2" or "name=systemd" in options]


def complete_image(image: Path) -> None:
    """Installs the packages that an older image lacks."""
    installed = run("dpkg-query", f"--admindir={image}/var/lib/dpkg", "--show", "--showformat=${Package}:${db:Status-Status} ").split()
    if missing := [name for name in PACKAGES.split(",") if f"{name}:installed" not in installed]:
        script = f"apt-get update; DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends {' '.join(missing)}"
        # A server that a package starts ends with the namespace.
        run("unshare", "--pid", "--fork", f"--root={image}", "env", "PATH=/usr/sbin:/usr/bin", "sh", "-ec", script)
    # Few hosts need these.
    for unit in ("pgbouncer", "etcd"):
        (image / f"etc/systemd/system/multi-user.target.wants/{unit}.service").unlink(missing_ok=True)


@contextmanager
def room_for_hosts(image: Path = IMAGE) -> Iterator[None]:
    """Does what a world cannot: it downloads a missing image, and removes the control groups that hosts have left."""
    if not image.exists():
        image.parent.mkdir(parents=True, exist_ok=True)
        partial = tempfile.mkdtemp(dir=image.parent)
        os.chmod(partial, 0o755)
        subprocess.run(["debootstrap", f"--include={PACKAGES}", "bookworm", partial], check=True, stdout=subprocess.DEVNULL)
        os.rename(partial, image)
    complete_image(image)
    try:
        yield
    finally:
        for group in control_groups():
            for directory, _, _ in os.walk(group, topdown=False):
                # The group of a running host refuses.
                run("rmdir", directory, check=False)


class Host:
    def __init__(self, world: World, region: str, image: Path = IMAGE, shared: Path | None = None) -> None:
        """The folder `shared` appears as `/srv/shared`."""
        self.mounts = [f"--bind={shared}:/srv/shared"] if shared else []
        self.world, self.name, self.address, self.root = world, region, ADDRESS[region], ROOT / region
        run("cp", "-a", image.resolve(), self.root)
        world.explanations.append(lambda: f"== {region}\n{self.journal()}")
        self.start()

    def start(self) -> None:
        def join_groups() -> None:
            for group in control_groups():
                group.mkdir(exist_ok=True)
                Path(tempfile.mkdtemp(dir=group), "cgroup.procs").write_text("0")

        flags = ["--boot", "--quiet", "--keep-unit", "--capability=CAP_NET_ADMIN", "--register=no", "--console=read-only"]
        flags += ["--resolv-conf=delete", f"--network-namespace-path=/run/netns/{self.name}", *self.mounts]
        environment = {**os.environ, "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"}
        self.container = subprocess.Popen(["systemd-nspawn", "--directory", self.root, *flags], env=environment, stdout=subprocess.DEVNULL, preexec_fn=join_groups)
        self.init = wait_for("systemd", lambda: find_pids("--parent", self.container.pid, "--exact", "systemd"))[0]
        wait_for(f"{self.name} to boot", lambda: self.do("systemctl is-active multi-user.target"))

    def boot(self) -> None:
        """Follows `World.power_off`."""
        self.container.wait()
        self.world.power_on(self.name)
        self.start()

    def do(self, script: str) -> str:
        try:
            return run("nsenter", "--all", "--target", self.init, "env", "-i", "-C", "/root", "HOME=/root", "PATH=/usr/sbin:/usr/bin", "sh", "-e", text=script)
        except Failure as error:
            raise Failure(f"{self.name}: {script}\n{error}") from None

    def read(self, path: str) -> str:
        return (self.root / path.lstrip("/")).read_text()

    def write(self, path: str, text: str) -> None:
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)

    def install(self, package: Path) -> None:
        shutil.copy(package, self.root / "root/package.deb")
        self.do("dpkg --force-confold -i package.deb; rm package.deb")

    def journal(self) -> str:
        return run("journalctl", "--directory", self.root / "var/log/journal", "--output", "short-precise")
