"""HAProxy, Knot, etcd, Patroni and Prometheus in a region."""

import json
import os
import socket
import urllib.request
from collections.abc import Iterable
from pathlib import Path

from lab.postgres import ACCESS, AS_POSTGRES, BIN, Postgres
from lab.system import Json, run, wait_for
from lab.world import ADDRESS, ROOT, World, write_file

HAPROXY_DEFAULTS = "defaults\n timeout connect 10s\n timeout client 5m\n timeout server 5m\n"


def request(region: str, port: int, path: str = "", body: object = None, method: str | None = None) -> str:
    data = None if body is None else json.dumps(body).encode()
    with urllib.request.urlopen(urllib.request.Request(f"http://{ADDRESS[region]}:{port}/{path}", data, method=method), timeout=60) as answer:
        return str(answer.read().decode())


class Haproxy:
    """`config` continues the section `defaults`."""

    def __init__(self, world: World, region: str, config: str, role: str = "haproxy") -> None:
        self.socket: Path = ROOT / f"{role}-{region}.sock"
        file = write_file(f"{role}-{region}.cfg", f"global\n maxconn 3000\n stats socket {self.socket} level admin\n{HAPROXY_DEFAULTS}{config}\n")
        self.master = world.spawn(role, region, "haproxy", "-W", "-db", "-f", file)
        wait_for(f"{role} in {region}", lambda: self.tell("show info"))

    def tell(self, command: str) -> str:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.connect(str(self.socket))
            connection.sendall(f"{command}\n".encode())
            return connection.makefile().read()


class Knot:
    """The name server of the whole world. Everybody may change the `zones`, and nobody the `closed` ones. Each has the same `records`."""

    def __init__(self, world: World, region: str, records: str, zones: Iterable[str], closed: Iterable[str] = ()) -> None:
        self.host = ADDRESS[region]
        rules = dict.fromkeys(zones, "    acl: all\n") | dict.fromkeys(closed, "")
        for zone in rules:
            write_file(f"knot/{zone}.zone", f"@ 5 SOA ns root 1 5 5 5 5\n@ 5 NS ns\nns 5 A {self.host}\n{records}\n")
        config = f"server:\n  listen: {self.host}@53\n  rundir: {ROOT}/knot\ndatabase:\n  storage: {ROOT}/knot\n"
        config += f"acl:\n  - id: all\n    address: 10.0.0.0/16\n    action: update\ntemplate:\n  - id: default\n    storage: {ROOT}/knot\nzone:\n"
        world.spawn("knot", region, "knotd", "-c", write_file("knot/knot.conf", config + "".join(f"  - domain: {zone}\n{rule}" for zone, rule in rules.items())))
        resolver = Path("/etc/resolv.conf").resolve()
        # It can be a link into /run, which the world has replaced.
        if resolver.is_relative_to("/run"):
            run("install", "-D", os.devnull, resolver)
        run("mount", "--bind", write_file("resolv.conf", f"nameserver {self.host}\noptions timeout:1\n"), resolver)
        wait_for("the name server", lambda: all(self.look_up(zone, "SOA") for zone in rules))

    def look_up(self, name: str, kind: str = "A") -> str:
        return run("kdig", "+short", "+timeout=1", f"@{self.host}", name, kind)

    def count_changes(self, zone: str) -> int:
        return int(self.look_up(zone, "SOA").split()[2]) - 1

    def point(self, name: str, address: str) -> None:
        run("knsupdate", text=f"server {self.host}\nzone {name.partition('.')[2]}\nupdate del {name}. A\nupdate add {name}. 5 A {address}\nsend\n")


def start_etcd(world: World, region: str, members: Iterable[str]) -> None:
    peers = ",".join(f"{name}=http://{ADDRESS[name]}:2380" for name in members)
    ports = {"listen-client": 2379, "advertise-client": 2379, "listen-peer": 2380, "initial-advertise-peer": 2380}
    world.spawn("etcd", region, "etcd", "--name", region, "--initial-cluster", peers, *(f"--{flag}-urls=http://{ADDRESS[region]}:{port}" for flag, port in ports.items()))


def patroni_config(server: Postgres, etcd: Iterable[str], shared: Json, local: Json) -> Json:
    """`shared` is the configuration in etcd, and `local` adds to the section `postgresql` of this member."""
    return {
        "scope": "shop",
        "name": f"pg-{server.region}",
        "watchdog": {"mode": "off"},
        "etcd3": {"hosts": [f"{ADDRESS[region]}:2379" for region in etcd]},
        "restapi": {"listen": f"{server.host}:8008", "connect_address": f"{server.host}:8008"},
        "bootstrap": {"dcs": shared, "initdb": ["data-checksums", "no-locale"]},
        "postgresql": {
            "listen": f"{server.host}:{server.port}",
            "connect_address": f"{server.host}:{server.port}",
            "bin_dir": str(BIN),
            "data_dir": str(server.data),
            "pgpass": f"{ROOT}/{server.region}.pgpass",
            "pg_hba": ACCESS,
            "basebackup": {"checkpoint": "fast"},
            "authentication": {"superuser": {"username": "postgres"}, "replication": {"username": "standby"}},
            **local,
        },
    }


def start_patroni(world: World, server: Postgres, etcd: Iterable[str], shared: Json, local: Json) -> None:
    config = patroni_config(server, etcd, shared, local)
    world.spawn("patroni", server.region, *AS_POSTGRES, "patroni", write_file(f"patroni-{server.region}.yaml", json.dumps(config)))


def start_monitor(world: World, program: str, config: Json, *flags: str) -> str:
    """Starts Prometheus or its Alertmanager in north, and returns its URL."""
    port = 9090 if program == "prometheus" else 9093
    world.spawn(program, "north", program, "--config.file", write_file(f"{program}.yaml", json.dumps(config)), f"--web.listen-address=:{port}", *flags)
    wait_for(program, lambda: request("north", port, "-/ready"))
    return f"http://{ADDRESS['north']}:{port}"


def start_alerting(world: World, coordinators: str, rules: Path, job: str, ports: dict[str, int]) -> None:
    """Prometheus scrapes a port in each region every second, and its alerts reach Baton."""
    hooks = [{"url": f"http://{server}/signals/alertmanager"} for server in coordinators.split(",")]
    route = {"receiver": "baton", "group_by": ["..."], "group_wait": "0s", "group_interval": "1s"}
    routing = {"route": route, "receivers": [{"name": "baton", "webhook_configs": hooks}]}
    start_monitor(world, "prometheus-alertmanager", routing, "--cluster.listen-address=", "--storage.path=alerts")
    targets = [{"targets": [f"{ADDRESS[region]}:{port}"], "labels": {"region": region}} for region, port in ports.items()]
    scraping = {
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": [str(rules)],
        "alerting": {"alertmanagers": [{"static_configs": [{"targets": ["127.0.0.1:9093"]}]}]},
        "scrape_configs": [{"job_name": job, "static_configs": targets}],
    }
    start_monitor(world, "prometheus", scraping, "--storage.tsdb.path=live")
