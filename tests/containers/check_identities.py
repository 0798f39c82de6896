# SPDX-License-Identifier: Apache-2.0
"""A pod with only its service account keeps a lock while its token and the API server's signing key are replaced.

The scenario restarts the API server, so it runs alone. The kubelet replaces a token after eight minutes or more.
"""
import json
import re
import time
from pathlib import Path

import yaml

import outside_ca
from check_chart import install_with_setup
from client import TTL_S
from namespace import LOCKCTL, Namespace
from shell import VALUES, Shell, blocks, confirm, report

ACCOUNT = "/run/secrets/kubernetes.io/serviceaccount"
HOLDER = """import lockd, os, time
with lockd.Client() as client, client.lock("payments/job", wait=60) as guard:
    print("granted", guard.token, flush=True)
    while not guard.stop_reason and not os.path.exists("/tmp/done"):
        time.sleep(0.5)
"""


def restart_api_server(signing: str, published: str) -> None:
    shell = Shell(Path.cwd())
    shell.run(f"cp {signing} signing.key; cat {published} >published.keys\n"
              "pid=$(cat api.pid); kill -KILL $pid; tail --pid=$pid -f /dev/null")
    confirm(f"the API server signs with {signing}, and publishes {published}",
            lambda: shell.run("kubectl get --raw=/readyz", None) == "ok")


def new_token(space: Namespace) -> str:
    """The token outlasts the scenario."""
    return space.run("kubectl create token default --audience lockd --duration 9h").strip()


def answers(space: Namespace, token: str, status: int) -> bool:
    return all(space.client.http_status(host, token) == status for host in space.hosts)


def start_worker(space: Namespace, team: Namespace, pod: str) -> None:
    spec = {**yaml.safe_load(pod), "restartPolicy": "Never"}
    spec["containers"][0].update(command=["python3", "-c", HOLDER], resources={"requests": {"cpu": "50m"}})
    team.run("kubectl create -f -",
             text=json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "worker-7"}, "spec": spec}))
    confirm("the pod has started", lambda: re.search("granted|Traceback", team.run("kubectl logs worker-7", None)))
    team.expect("kubectl logs worker-7", "granted")
    why = space.run(f"{LOCKCTL} why payments/job")
    assert "system:serviceaccount:pay:default" in why and "worker-7" in why, why


def check_refusals(space: Namespace, team: Namespace) -> None:
    assert answers(space, team.run(f"kubectl exec worker-7 -- cat {ACCOUNT}/token"), 401)
    assert answers(space, new_token(Namespace("payroll")), 401)
    team.expect("kubectl exec worker-7 -- python3 -c 'import lockd; lockd.Client().lock(\"other\")'", "Denied", 1)
    report("the default token, another namespace and another team's lock are refused")


def check_rotation(space: Namespace, team: Namespace) -> None:
    read_token = "kubectl exec worker-7 -- cat /run/lockd/token"
    first, with_old_key = team.run(read_token), new_token(team)
    Shell(Path.cwd()).run("cp signing.key old.key; openssl ecparam -name prime256v1 -genkey -noout -out new.key")
    restart_api_server("new.key", "old.key new.key")
    confirm("the gateways have fetched a key that was not published in advance, and accept both keys",
            lambda: answers(space, with_old_key, 200) and answers(space, new_token(team), 200))

    outside_ca.check(space)  # This fills the wait for the kubelet.
    confirm("the kubelet has replaced the token with one of the new key",
            lambda: team.run(read_token).split(".")[0] != first.split(".")[0])
    header = team.run(read_token).split(".")[0]
    confirm("the gateways' own tokens have the new key too", lambda: all(
        space.run(f"kubectl exec lockd-{i} -c lockd-web -- cat {ACCOUNT}/token").startswith(header) for i in range(3)))
    restart_api_server("new.key", "new.key")
    confirm("the old key is refused", lambda: answers(space, with_old_key, 401))
    time.sleep(TTL_S + 2)


def check_separation(space: Namespace) -> None:
    for container in "lockd", "lockd-redis", "update-users":
        space.run(f"kubectl exec lockd-0 -c {container} -- test ! -e {ACCOUNT}")
    space.run("kubectl exec lockd-0 -c lockd-web -- test ! -e /var/lib/lockd/data")
    report("only lockd-web has the pod's token, and it does not see the node's data")


def check_saved_keys(space: Namespace, team: Namespace) -> None:
    space.run("kubectl delete clusterrolebinding system:service-account-issuer-discovery")
    space.replace_pods("kubectl delete pod -l app.kubernetes.io/name=lockd")
    confirm("new pods use the saved keys while the API server refuses them",
            lambda: answers(space, new_token(team), 200))


def locks() -> None:
    """A scenario has the name of its namespace, which is the recipe's."""
    name_issuer, _, _, pod = blocks("Service account tokens on Kubernetes", "IDENTITIES")
    (add_team,) = blocks("Service accounts with tls.setup", VALUES)
    space, team = install_with_setup("locks", redis=True), Namespace("pay", "baseline")
    space.set_values(clientCa=outside_ca.create(space))
    space.replace_pods(name_issuer)
    pods = space.pods()

    token = new_token(team)
    confirm("an unmapped namespace is refused", lambda: answers(space, token, 401))
    space.run(f"cat >lockd-certs/workloads\n{add_team}", text=outside_ca.PATTERN)
    confirm("the running gateways accept a new team", lambda: answers(space, token, 200))

    start_worker(space, team, pod)
    check_refusals(space, team)
    check_separation(space)
    check_rotation(space, team)

    fencing_token = space.run(f"{LOCKCTL} show payments/job --json | jq -er 'first(.. | .token? // empty)'")
    team.expect("kubectl logs worker-7", f"granted {fencing_token}")
    team.run("kubectl exec worker-7 -- touch /tmp/done\n"
             "kubectl wait --for=jsonpath={.status.phase}=Succeeded pod/worker-7 --timeout=2m")
    report("the pod has kept its lock and its fencing token")
    assert space.pods().keys() == pods.keys()
    assert not any(item["restartCount"] for pod in space.pods().values() for item in pod["status"]["containerStatuses"])
    check_saved_keys(space, team)
