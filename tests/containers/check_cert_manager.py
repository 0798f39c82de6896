# SPDX-License-Identifier: Apache-2.0
"""One `helm install` creates a secured cluster, whose holders survive a renewal and a replacement of the CA."""
import json
import time

import yaml

from cert_manager import CertManager, define_kinds
from check_identities import answers, new_token, start_worker
from client import TTL_S
from images import PYTHON_IMAGE
from namespace import LOCKCTL, Namespace
from shell import confirm, report

LEAVES = "lockd-node", "lockd-server", "lockd-gateway", "lockd-user-app", "lockd-admin"
WARNING = "does not trust the other's CA"
OVER_HTTP = """import lockd, os, time
files = {"cert_file": os.environ["LOCKD_TLS_CERT"], "key_file": os.environ["LOCKD_TLS_KEY"]}
with lockd.Client("https://lockd-client:7680", **files) as client, client.lock("http", wait=60) as guard:
    print("granted", flush=True)
    while not guard.stop_reason:
        time.sleep(0.5)
"""


def start_holders(space: Namespace, pod: str, volumes: str = "{}") -> None:
    """The printed pod holds one lock with lockctl, and one over HTTP."""
    spec = {**yaml.safe_load(space.blocks("Connect clients")[0]), **yaml.safe_load(volumes)}
    container = {**spec["containers"][0], "resources": {"requests": {"cpu": "30m"}}}
    spec.update(restartPolicy="Never", terminationGracePeriodSeconds=1, containers=[
        {**container, "command": ["lockctl", "lock", "native", "--", "/busybox", "sh", "-c",
                                  "echo granted; /busybox sleep 9999"]},
        {**container, "name": "http", "image": PYTHON_IMAGE, "command": ["python3", "-c", OVER_HTTP]}])
    space.run("kubectl create -f -",
              text=json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": pod}, "spec": spec}))
    confirm("the printed pod holds its locks", lambda: holds(space, pod))


def holds(space: Namespace, pod: str) -> bool:
    logs = space.run(f"kubectl logs {pod} --all-containers", None)
    assert "terminated" not in json.dumps(space.get(f"pod/{pod}")["status"]), logs
    return logs.count("granted") == 2


def await_delivery(space: Namespace, file: str, path: str, container: str = "lockd") -> None:
    """Waits until the pods have the file, and until a holder that it cuts off would have lost its lock."""
    confirm(f"the pods have {file}", lambda: all(
        space.run(f"kubectl exec lockd-{i} -c {container} -- cat {path}") == (space.directory / file).read_text()
        for i in range(3)))
    time.sleep(TTL_S + 5)


def renew_in_turn(space: Namespace, manager: CertManager) -> None:
    manager.reconcile(LEAVES[0])
    await_delivery(space, "lockd-node/tls.crt", "/etc/lockd/tls/tls.crt")
    manager.reconcile(*LEAVES[1:])
    await_delivery(space, "lockd-user-app/tls.crt", "/etc/lockd-web/lockd-user-app/tls.crt", "lockd-web")


def check_service_accounts(space: Namespace, manager: CertManager) -> None:
    name_issuer, values, add_team, pod = space.blocks("Service account tokens on Kubernetes", "IDENTITIES")
    team = Namespace("pay", "baseline")
    space.replace_pods(name_issuer)
    with manager.running():
        space.update(**yaml.safe_load(values))
    space.run(add_team)
    confirm("the gateways accept the team's token", lambda: answers(space, new_token(team), 200))
    start_worker(space, team, pod)
    team.run("kubectl delete pod/worker-7 --grace-period=1")


def managed() -> None:
    space = Namespace("managed", "baseline")
    client, manager = space.client, CertManager(space)
    define_kinds(space)
    with manager.running():
        space.install(redis=True, minReadySeconds=0)
    client.use_certificate("lockd-user-app", "tls")
    client.run("lockctl rule set user:app all --timeout 60s", 77)
    client.start_cooldown("kept")
    client.run("env -C lockd-admin LOCKD_TLS_CERT=tls.crt LOCKD_TLS_KEY=tls.key lockctl rule test me all a")
    files = "--cacert $LOCKD_TLS_CA --cert $LOCKD_TLS_CERT --key $LOCKD_TLS_KEY"
    client.verify_service_names(files)
    confirm("the Redis gateway accepts the certificate",
            lambda: client.run(f"redis-cli --tls {files} -h {space.service} -p 7379 exists a", None) == "0\n")
    assert client.http_status(space.service, "-") == 401

    start_holders(space, "first")
    manager.reconcile("lockd-ca")
    renew_in_turn(space, manager)
    assert holds(space, "first")
    report("the renewal of the chart's CA has lost no lock")

    publish, bundle, volumes, replace = space.blocks("Replace cert-manager's CA")
    space.run(publish)
    space.update(**yaml.safe_load(bundle))
    assert holds(space, "first")
    space.run("kubectl delete pod/first")
    start_holders(space, "second", volumes)
    with manager.running():
        space.run(replace)
    space.run(publish)
    await_delivery(space, "bundle.crt", "/etc/lockd/tls/ca.crt")
    renew_in_turn(space, manager)
    space.run("rm bundle.crt\n" + publish)
    await_delivery(space, "bundle.crt", "/etc/lockd/tls/ca.crt")
    assert holds(space, "second") and WARNING not in space.run(f"{LOCKCTL} health")
    client.verify_cooldown("kept")
    report("the replacement of the CA has lost no lock")

    space.update(tls={})
    with manager.running():
        space.run(replace)
    manager.reconcile("lockd-node")
    confirm("without a bundle, a new CA causes a warning", lambda: WARNING in space.run(f"{LOCKCTL} health", None))
    manager.reconcile(*LEAVES)
    confirm("renewing all certificates repairs the gateways",
            lambda: "revision" in client.run(f"curl -s -m 9 {files} {client.url(space.service)}/v1/locks", None))
    check_service_accounts(space, manager)
