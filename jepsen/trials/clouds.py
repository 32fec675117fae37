"""Applications in two Kubernetes clusters, and behind a mock of Route 53. All of it runs in a network that has only loopback."""

import json
import re
import sys
import textwrap
import uuid
from pathlib import Path
from typing import Any

from lab.names import ZONE, Zone
from lab.system import PROJECT, edit, find_pids, run, wait_for
from lab.world import ROOT, World, frozen, inside, write_file
from trials.trial import Group

ALONE = "alone"
KUBERNETES = "/opt/kubernetes/bin"
HOSTS = {"east": "127.0.0.11", "west": "127.0.0.12"}
LOGIN = "AWS_ACCESS_KEY_ID=nobody AWS_SECRET_ACCESS_KEY=nothing AWS_DEFAULT_REGION=eu-west-1 AWS_EC2_METADATA_DISABLED=true AWS_ENDPOINT_URL=http://127.0.0.1:5000".split()


def here(*words: object, text: str | None = None) -> str:
    return run(*inside(ALONE), "env", *LOGIN, *words, text=text)


def set_up(world: World) -> World:
    run("ip", "netns", "add", ALONE)
    run("ip", "-n", ALONE, "link", "set", "lo", "up")
    write_file(f"boot-{ALONE}", f"{uuid.uuid4()}\n")
    world.spawn("dev", ALONE, "env", *LOGIN, "baton", "dev", "--dir", ROOT / "dev")
    world.explanations.append(lambda: here("sh", "-c", "baton service show web; baton run list"))
    wait_for("the cluster", lambda: here("baton", "cluster", "status").count(" live") >= 2)
    return world


group = Group("clouds", [], set_up)


def example(page: str, beginning: str) -> str:
    return str(re.findall(f"```yaml\n({beginning}.*?)```", (PROJECT / "cluster/docs/applications" / page).read_text(), re.DOTALL)[0])


def apply(spec: str, status: str = "web is serving") -> None:
    file = "apiVersion: baton/v1\nkind: Service\nmetadata: {name: web}\nspec:\n" + textwrap.indent(f"failover: automatic\n{spec}", "  ")
    here("baton", "apply", write_file("web.yaml", file))
    await_status(status)


def await_status(text: str) -> None:
    wait_for(text, lambda: text in here("sh", "-c", "baton status || true"))


def kubectl(region: str, *words: object) -> str:
    return here("kubectl", f"--kubeconfig={ROOT}/{region}/kubeconfig", *words)


def start_kubernetes(world: World, region: str) -> None:
    script = PROJECT / "crates/agent/tests/agent/targets/kubernetes.py"
    (ROOT / region).mkdir()
    world.spawn(f"kubernetes-{region}", ALONE, "env", "-C", ROOT / region, sys.executable, script, KUBERNETES, HOSTS[region])


def replicas() -> list[str]:
    return [kubectl(region, "get", "deployment/web", "-o", "jsonpath={.spec.replicas}") for region in HOSTS]


@group.trial(needs=("kubectl", "etcd", f"{KUBERNETES}/kube-apiserver"))
def kubernetes(world: World) -> None:
    for region in HOSTS:
        start_kubernetes(world, region)
    for region in HOSTS:
        wait_for(f"Kubernetes in {region}", Path(ROOT, region, "started").exists)
        kubectl(region, "apply", "--filename", PROJECT / "cluster/kubernetes/scale.yaml")
        kubectl(region, "create", "deployment", "web", "--image=web", f"--replicas={2 * (region == 'east')}")
    config: dict[str, Any] = {
        "clusters": [{"name": name, "cluster": {"server": f"https://{host}:6443", "certificate-authority": f"{name}/cert.pem"}} for name, host in HOSTS.items()],
        "users": [{"name": "agent", "user": {"token": "agent"}}],
        "contexts": [{"name": name, "context": {"cluster": name, "user": "agent"}} for name in HOSTS],
    }
    changes = {"/etc/baton/kubeconfig": str(write_file("kubeconfig", json.dumps(config))), "namespace: shop": "namespace: default"}
    spec = edit(example("applications.md", "uses: kubernetes"), changes)
    apply(spec)
    assert replicas() == ["2", "0"]

    apply(edit(spec, {"context: west": "context: east"}), "the same instance as east")
    assert replicas() == ["2", "0"]
    apply(spec)

    hold = write_file("west/hold", "")
    here("baton", "service", "move", "web", "--to", "west")
    wait_for("pods that are starting", lambda: "starting" in here("baton", "service", "show", "web"))
    assert replicas() == ["2", "3"]
    hold.unlink()
    wait_for("the stop of east", lambda: replicas() == ["0", "3"])

    with frozen(*find_pids("--full", f"kube-apiserver.*bind-address={HOSTS['west']}")):
        wait_for("a page", lambda: json.loads(here("baton", "service", "show", "web", "-o", "json"))["needs_person"])
    await_status("web is serving")
    assert replicas() == ["0", "3"]

    kubectl("east", "autoscale", "deployment", "web", "--max=5")
    await_status("the autoscaler web")
    kubectl("east", "patch", "role", "baton-scale", "--type=json", '--patch=[{"op": "remove", "path": "/rules/1"}]')
    await_status("the agent cannot scale web")


@group.trial(needs=("aws", "moto_server", "knotd"))
def route53(world: World) -> None:
    """The mock has no name server, so the trial copies its record to one."""

    def publish(address: str) -> bool:
        query = "ResourceRecordSets[?Type=='A'].ResourceRecords[0].Value"
        value = here("aws", "route53", "list-resource-record-sets", "--hosted-zone-id", hosted, "--query", query, "--output", "text")
        zone.change("A", value)
        return value == address

    world.spawn("moto", ALONE, "moto_server")
    zone = Zone(world, "knotd", [ALONE], f"shop 5 A {HOSTS['east']}")
    creation = f"aws route53 create-hosted-zone --name {ZONE} --caller-reference 1 --query HostedZone.Id --output text"
    hosted = wait_for("the mock", lambda: here(*creation.split())).rpartition("/")[2]
    sides = [{"region": region, "agent": f"{region}-1", "host": host} for region, host in HOSTS.items()]
    mark = f'"{ROOT}/$BATON_REGION.runs"'
    commands = f"""commands:
  status: if [ -e {mark} ]; then echo role=primary; else echo role=stopped; fi >> "$BATON_OUTPUT"
  start: touch {mark}
  stop: rm -f {mark}"""
    changes = {"Z0123456789": hosted, "ns-1.example.com": "127.0.0.1", "commands:": commands}
    apply(f"sides: {json.dumps(sides)}\n" + edit(example("dns.md", "dns:"), changes))
    here("baton", "service", "move", "web", "--to", "west")
    await_status("sends clients to east")
    assert (ROOT / "east.runs").exists()
    wait_for("the new record", lambda: publish(HOSTS["west"]))
    wait_for("the stop of east", lambda: not (ROOT / "east.runs").exists())
    await_status("web is serving")
