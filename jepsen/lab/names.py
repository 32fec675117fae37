"""A zone with a key at Knot or BIND, and a visitor who finds a web application by its name."""

import http.client
import itertools
import threading
import time
from collections.abc import Sequence
from typing import NamedTuple

from lab.system import Failure, run, wait_for
from lab.world import ADDRESS, ROOT, World, entered, inside, write_file

ZONE, NAME = "example.com", "shop.example.com"
SECRET = "b25seS1mb3ItdGhpcy10cmlhbC1vbmx5LWZvci10aGk="
KEY_FILE = f'key "baton" {{\n\talgorithm hmac-sha256;\n\tsecret "{SECRET}";\n}};\n'
NEEDS = ["knotd", "named", "kdig", "knsupdate"]


class Zone:
    """The first region has the primary name server, and each other one a secondary. Both refresh every two seconds."""

    def __init__(self, world: World, program: str, regions: Sequence[str], records: str) -> None:
        self.regions = regions
        self.hosts = [ADDRESS.get(region, "127.0.0.1") for region in regions]
        servers = "".join(f"@ 5 NS ns{number}\nns{number} 5 A {host}\n" for number, host in enumerate(self.hosts, 1))
        write_file(f"zone-{regions[0]}/zone", f"@ 5 SOA ns1 root 1 2 2 3600 5\n{servers}{records}\n")
        for region, host in zip(regions, self.hosts, strict=True):
            config = write_file(f"zone-{region}/config", (self.knot if program == "knotd" else self.bind)(f"{ROOT}/zone-{region}", host))
            world.spawn("names", region, program, *["-g", "-n", "1"] * (program == "named"), "-c", config)
        wait_for("the name servers", lambda: all(self.ask(host, ZONE, "SOA") for host in self.hosts))

    def knot(self, folder: str, host: str) -> str:
        role = "" if host == self.hosts[0] else "    master: primary\n"
        return f"""server:\n  listen: {host}@53\n  rundir: {folder}\ndatabase:\n  storage: {folder}
key:\n  - id: baton\n    algorithm: hmac-sha256\n    secret: {SECRET}
remote:\n  - id: primary\n    address: {self.hosts[0]}
acl:\n  - id: change\n    key: baton\n    action: update\n  - id: copy\n    address: 10.0.0.0/16\n    action: transfer
zone:\n  - domain: {ZONE}\n    file: {folder}/zone\n    acl: [change, copy]\n{role}"""

    def bind(self, folder: str, host: str) -> str:
        role = "type primary; update-policy { grant baton zonesub ANY; };" if host == self.hosts[0] else f"type secondary; primaries {{ {self.hosts[0]}; }};"
        return f"""options {{ directory "{folder}"; listen-on {{ {host}; }}; listen-on-v6 {{ none; }}; pid-file none; lock-file none; session-keyfile none;
            recursion no; dnssec-validation no; min-refresh-time 1; min-retry-time 1; }};
            controls {{ }}; {KEY_FILE} zone "{ZONE}" {{ file "zone"; {role} }};"""

    def ask(self, host: str, name: str = NAME, kind: str = "A") -> str:
        return run(*inside(self.regions[0]), "kdig", "+short", "+timeout=1", f"@{host}", name, kind)

    def await_value(self, value: str, kind: str = "A") -> None:
        wait_for(f"{value} at all name servers", lambda: all(self.ask(host, NAME, kind) == value for host in self.hosts))

    def change(self, kind: str, value: str | None, name: str = NAME) -> None:
        """Replaces a record, or deletes it."""
        addition = f"update add {name}. 5 {kind} {value}\n" if value else ""
        script = f"server {self.hosts[0]}\nzone {ZONE}\nupdate del {name}. {kind}\n{addition}send\n"
        run(*inside(self.regions[0]), "knsupdate", "-y", f"hmac-sha256:baton:{SECRET}", text=script)


class Visit(NamedTuple):
    began: float
    address: str
    # Zero without an answer.
    status: int


class Visitor:
    """Asks the name servers in turn, and keeps each answer for its whole TTL."""

    def __init__(self, zone: Zone, ttl_s: float = 5) -> None:
        self.visits: list[Visit] = []
        threading.Thread(target=self.keep_visiting, args=(zone, ttl_s), daemon=True).start()

    def keep_visiting(self, zone: Zone, ttl_s: float) -> None:
        for server in itertools.cycle(zone.hosts):
            try:
                address, until = zone.ask(server), time.monotonic() + ttl_s
            except Failure:
                continue
            while (began := time.monotonic()) < until:
                self.visits.append(Visit(began, address, self.visit(address)))
                time.sleep(0.1)

    def visit(self, address: str) -> int:
        connection = http.client.HTTPConnection(address, 8080, timeout=0.5)
        try:
            with entered("outside"):
                connection.connect()
            connection.sock.settimeout(5)
            connection.request("GET", "/health")
            return connection.getresponse().status
        except (OSError, http.client.HTTPException):
            return 0
        finally:
            connection.close()

    def await_service(self, region: str) -> float:
        """When the next request began that this region has served."""
        before = len(self.visits)
        served = wait_for(f"a page from {region}", lambda: [one for one in self.visits[before:] if (one.address, one.status) == (ADDRESS[region], 200)])
        return served[0].began

    def unanswered(self) -> list[Visit]:
        return [one for one in self.visits if not one.status]
