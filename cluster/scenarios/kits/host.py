"""Three Debian hosts with systemd, as containers on a private network. Needs root, debootstrap and systemd-container."""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from lab import run, wait_for

ADDRESSES = {"east": "10.0.1.5", "west": "10.0.2.5", "north": "10.0.3.5"}
WORK = "BATON_HOSTS_DIRECTORY"


def control_groups(work: Path) -> list[Path]:
    """This trial's group in each hierarchy that systemd uses."""
    mounts = (line.split() for line in Path("/proc/mounts").read_text().splitlines())
    return [Path(path, work.name) for _, path, kind, options, *_ in mounts if kind == "cgroup2" or "name=systemd" in options]


class Host:
    def __init__(self, name: str, work: Path, image: Path) -> None:
        self.name, self.address, self.root = name, ADDRESSES[name], work / name
        subprocess.run(["cp", "-a", "--reflink=auto", image, self.root], check=True)
        self.boot()

    def boot(self) -> None:
        def join_groups() -> None:
            for group in control_groups(self.root.parent):
                group.mkdir(exist_ok=True)
                Path(tempfile.mkdtemp(dir=group), "cgroup.procs").write_text("0")

        card = "02:00:" + ":".join(f"{int(part):02x}" for part in self.address.split("."))
        run("ip", "netns", "add", self.name)
        run("ip", *f"link add {self.name} up master switch type veth peer name lan address {card} netns {self.name}".split())
        run("ip", "-n", self.name, "-batch", "-", text=f"address add {self.address}/16 dev lan\nlink set lan up\nlink set lo up\n")
        flags = ["--boot", "--quiet", "--keep-unit", "--capability=CAP_NET_ADMIN", "--register=no", "--console=read-only", f"--network-namespace-path=/run/netns/{self.name}"]
        environment = {**os.environ, "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"}
        self.container = subprocess.Popen(["systemd-nspawn", "--directory", self.root, *flags], env=environment, stdout=subprocess.DEVNULL, preexec_fn=join_groups)
        self.init = int(wait_for("systemd", lambda: run("pgrep", "--parent", self.container.pid, "--exact", "systemd")))
        wait_for(f"{self.name} has booted", lambda: self.do("systemctl is-active multi-user.target"))

    def cut_network(self) -> None:
        run("ip", "link", "set", self.name, "nomaster")

    def repair_network(self) -> None:
        run("ip", "link", "set", self.name, "master", "switch")

    def cut_power(self) -> None:
        """No peer gets a reset, and the host forgets its sockets and its firewall."""
        self.cut_network()
        os.kill(self.init, signal.SIGKILL)
        self.container.wait()
        run("ip", "-batch", "-", text=f"link delete {self.name}\nnetns delete {self.name}\n")

    def do(self, script: str) -> str:
        try:
            return run("nsenter", "--all", "--target", self.init, "env", "-i", "-C", "/root", "HOME=/root", "PATH=/usr/sbin:/usr/bin", "sh", "-e", text=script)
        except RuntimeError as error:
            raise RuntimeError(f"{self.name}: {script}\n{error}") from None

    def read(self, path: str) -> str:
        return (self.root / path.lstrip("/")).read_text()

    def write(self, path: str, text: str) -> None:
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)

    def install(self, package: Path) -> None:
        shutil.copy(package, self.root / "root/package.deb")
        self.do("dpkg --force-confold -i package.deb; rm package.deb")


def boot_hosts(image: Path, packages: str) -> list[Host]:
    """Starts this program again in namespaces that end with it, and returns only there. A missing image is created with the packages."""
    if WORK in os.environ and os.getpid() == 1:
        run("mount", "-t", "tmpfs", "none", "/run")
        run("ip", "link", "add", "switch", "up", "type", "bridge")
        return [Host(name, Path(os.environ[WORK]), image) for name in ADDRESSES]
    if not image.exists():
        subprocess.run(["debootstrap", f"--include=dbus,{packages}", "bookworm", image], check=True)
    with tempfile.TemporaryDirectory(prefix="baton-hosts-") as folder:
        try:
            again = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child", sys.executable, "-B", *sys.argv]
            sys.exit(subprocess.call(again, env={**os.environ, WORK: folder}))
        finally:
            for group in control_groups(Path(folder)):
                for directory, _, _ in os.walk(group, topdown=False):
                    os.rmdir(directory)
