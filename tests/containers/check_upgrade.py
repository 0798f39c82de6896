# SPDX-License-Identifier: Apache-2.0
"""Upgrades a Helm release of 0.7.0 in place, and operates it under the same holders."""
import json

import yaml

import backups
from check_chart import UPGRADE
from images import CHART_IMAGE, IMAGE, PYTHON_IMAGE
from namespace import FOR_RELEASED, Namespace, is_ready
from shell import SOURCE, confirm, report

SIDECAR = "import socket; assert b'POST /quitquitquit' in socket.create_server(('', 15020)).accept()[0].recv(99)"


def identities(space: Namespace) -> dict[str, object]:
    """Returns what must survive an upgrade. The budget's selector may gain expressions."""
    result: dict[str, object] = {}
    for item in space.get("statefulsets,services,pvc,pdb,networkpolicies")["items"]:
        spec = item["spec"]
        selector = spec.get("selector") or spec.get("podSelector", {})
        owners = spec["template"]["spec"]["containers"] if "template" in spec else [spec]
        result[item["metadata"]["uid"]] = (
            item["metadata"]["name"], selector.get("matchLabels", selector), spec.get("clusterIP"),
            [port["name"] for owner in owners for port in owner.get("ports", [])])
    return result


def check_failed_update(space: Namespace) -> None:
    space.run(UPGRADE + " --set config.log-level=wrong")
    confirm("the last pod fails", lambda: "wrong" in space.run("kubectl logs lockd-2", None))
    space.run("helm rollback lockd")
    space.verify_voters(3)


def check_refusals(space: Namespace) -> None:
    space.expect(UPGRADE + " --set fullnameOverride=other", "would replace lockd", 1)
    space.run("kubectl delete --wait=false pvc/data-lockd-0 pod/lockd-0")
    confirm("a pod waits with an empty volume", lambda: "no cluster yet" in space.client.run(
        f"curl -sm 5 {space.hosts[0]}:7602/memberz", None))
    pods = space.pods()
    space.expect_refusal(UPGRADE + " --set config.log-format=json", "lockd-0 does not count")
    for _ in range(10):
        space.client.run("lockctl lock job -- true")
        assert space.client.http_status(space.service) == 200

    # The pod of a failed machine stays in the Service, and drops packets.
    rule = f"OUTPUT -d {space.get('pod/lockd-0')['status']['podIP']} -p tcp -m multiport --dports 7600,7680 -j DROP"
    space.run(f"iptables -I {rule}")
    space.expect_refusal("helm rollback lockd 2", "lockd-0 does not count")
    for _ in range(10):
        space.client.take()
    space.run(f"iptables -D {rule}; helm rollback lockd 4 --no-hooks; {UPGRADE} --set skipUpdateCheck=true")
    assert space.pods().keys() == pods.keys() and not is_ready(space.get("pod/lockd-0"))
    space.run("kubectl exec lockd-1 -- lockctl cluster remove 1\n"
              "until kubectl exec lockd-1 -- lockctl cluster add 1; do sleep 2; done")
    space.verify_voters(3)


def check_sidecar(space: Namespace) -> None:
    """The Job also gets the nodes' label, and must not block their eviction."""
    job = next(filter(None, yaml.safe_load_all(space.run("helm get hooks lockd"))))
    job["metadata"] = {"name": "injected"}
    pod = job["spec"]["template"]
    pod["metadata"]["labels"] = {"app.kubernetes.io/name": "lockd"}
    containers = pod["spec"]["containers"]
    wait = ["sh", "-c", f"until grep -q ':{15020:X} ' /proc/net/tcp; do sleep 1; done"]
    containers.insert(0, {**containers[0], "name": "proxy", "image": PYTHON_IMAGE,
                          "command": ["python3", "-c", SIDECAR],
                          "lifecycle": {"postStart": {"exec": {"command": wait}}}})
    space.run("kubectl create -f -; kubectl wait --for=condition=Complete job/injected --timeout=5m",
              text=json.dumps(job))
    confirm("the check ends beside a sidecar, and a finished Job blocks no eviction",
            lambda: space.get("pdb/lockd")["status"]["disruptionsAllowed"])
    space.run("kubectl delete --cascade=foreground job/injected")


def check_larger_volumes(space: Namespace) -> None:
    """No driver enlarges the test's volumes, so this checks only the requests."""
    pods = space.pods()
    space.set_values(storage={"size": "2Gi"})
    space.run(space.blocks("Enlarge the volumes")[0] + "kubectl rollout status statefulset/lockd")
    claims = space.get("pvc")["items"] + space.get("statefulset/lockd")["spec"]["volumeClaimTemplates"]
    assert [claim["spec"]["resources"]["requests"]["storage"] for claim in claims] == ["2Gi"] * 4
    assert space.pods().keys() == pods.keys()
    report("the volumes are larger, and no pod has restarted")


def upgrade() -> None:
    space = Namespace("upgrade")
    space.prepare_setup(FOR_RELEASED, initialRules=None, redis=True, minReadySeconds=0)
    space.run(f"mkdir released; git -C '{SOURCE}' archive 25296fa containers/chart | tar -xC released\n"
              f"helm install lockd released/containers/chart -f lockd.yaml --set image={CHART_IMAGE} --wait")
    space.expect("kubectl exec lockd-0 -- lockd --version", "0.7.0")
    space.client.use_certificate("lockd-certs/users/app", "user")
    holders, before = space.hold_by_service(), identities(space)
    space.replace_pods(f"helm upgrade lockd containers/chart --reuse-values --set image={IMAGE}")
    space.verify_voters(3)
    assert identities(space) == before
    space.run(space.blocks("Access rules")[0])
    for check in check_sidecar, check_failed_update, check_refusals, check_larger_volumes:
        holders.verify()
        check(space)
    holders.verify_and_release()

    space.run("kubectl create secret generic lockd-admin --from-file=lockd-certs/users/admin")
    backups.check(space)
