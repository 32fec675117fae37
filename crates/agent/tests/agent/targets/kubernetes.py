"""Runs a Kubernetes control plane in the working directory, and stands in for its only node. The arguments are the folder of the programs, and optionally a loopback address.

The node runs no containers. It reports a pod as ready once its claims are bound, and removes a deleted pod. It does neither while
the file `hold` exists. The ports are fixed, so this needs a network namespace of its own.
"""
import contextlib
import json
import ssl
import subprocess
import sys
import time
import urllib.request
from pathlib import Path
from typing import Any

HOST = "".join(sys.argv[2:]) or "127.0.0.1"
SERVER = f"https://{HOST}:6443"


def start(program: str, flags: str) -> subprocess.Popen[bytes]:
    with open("kubernetes.log", "a") as log:
        return subprocess.Popen(["setpriv", "--pdeathsig=KILL", program, *flags.split()], stdout=log, stderr=log)


def call(method: str, path: str, body: object = None) -> Any:
    headers = {"Authorization": "Bearer admin", "Content-Type": "application/merge-patch+json"}
    data = json.dumps(body).encode() if body else None
    return json.load(client.open(urllib.request.Request(f"{SERVER}/api/v1/namespaces/default/{path}", data, headers, method=method)))


def wait_for(path: str, server: subprocess.Popen[bytes]) -> None:
    while server.poll() is None:
        with contextlib.suppress(OSError):
            # The controller manager gives up after ten seconds without a healthy API server.
            client.open(f"{SERVER}/healthz").close()
            call("GET", path)
            return
        time.sleep(0.2)
    Path("failed").touch()
    sys.exit(1)


def advance(pod: Any) -> None:
    path = f"pods/{pod['metadata']['name']}"
    claims = [volume["persistentVolumeClaim"]["claimName"] for volume in pod["spec"]["volumes"] if "persistentVolumeClaim" in volume]
    phases = (call("GET", f"persistentvolumeclaims/{claim}")["status"]["phase"] for claim in claims)
    if "deletionTimestamp" in pod["metadata"]:
        call("DELETE", f"{path}?gracePeriodSeconds=0")
    elif pod["status"]["phase"] == "Pending" and all(phase == "Bound" for phase in phases):
        call("PATCH", f"{path}/status", {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}})


certify = f"openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -subj /CN=test -addext subjectAltName=IP:{HOST}"
subprocess.run(certify.split(), check=True)
https = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile="cert.pem"))
client = urllib.request.build_opener(urllib.request.ProxyHandler({}), https)
Path("tokens").write_text("admin,admin,1,system:masters\nagent,system:serviceaccount:baton:agent,2\n")
contexts = [("admin", SERVER, "admin"), ("west", SERVER, "agent"), ("silent", "https://127.0.0.1:6444", "agent")]
Path("kubeconfig").write_text(json.dumps({
    "apiVersion": "v1", "kind": "Config", "current-context": "admin",
    "clusters": [{"name": name, "cluster": {"server": server, "certificate-authority": "cert.pem"}} for name, server, _ in contexts],
    "users": [{"name": name, "user": {"token": token}} for name, _, token in contexts],
    "contexts": [{"name": name, "context": {"cluster": name, "user": name}} for name, _, _ in contexts],
}))

start("etcd", f"--data-dir=etcd --listen-client-urls=http://{HOST}:2379 --advertise-client-urls=http://{HOST}:2379 --listen-peer-urls=http://{HOST}:2380")
wait_for("", start(f"{sys.argv[1]}/kube-apiserver", f"""
    --etcd-servers=http://{HOST}:2379 --bind-address={HOST} --advertise-address={HOST} --endpoint-reconciler-type=none
    --tls-cert-file=cert.pem --tls-private-key-file=key.pem --authorization-mode=RBAC --token-auth-file=tokens
    --service-account-issuer=https://test --service-account-key-file=key.pem --service-account-signing-key-file=key.pem"""))
wait_for("serviceaccounts/default", start(f"{sys.argv[1]}/kube-controller-manager", """
    --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 --pvclaimbinder-sync-period=1s
    --controllers=deployment,replicaset,statefulset,serviceaccount,persistentvolume-binder"""))
Path("started").touch()
while True:
    with contextlib.suppress(OSError):
        for listed in call("GET", "pods")["items"]:
            if not Path("hold").exists():
                advance(listed)
    time.sleep(0.2)
