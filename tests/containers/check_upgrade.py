# SPDX-License-Identifier: Apache-2.0
"""Upgrades and downgrades Helm releases of the last version in place, and operates them under the same holders."""
import json

import yaml

import backups
from cert_manager import CertManager, define_kinds
from check_chart import UPGRADE
from client import Holders
from images import IMAGE, PYTHON_IMAGE, RELEASE, RELEASED_IMAGE, RELEASED_LOCKCTL, UNPACK_RELEASE
from namespace import LOCKCTL, Namespace, is_ready
from shell import VALUES, blocks, confirm, report

RELEASED_MACHINE, MACHINE = 14, 15  # The state machine versions.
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
    space.expect_refusal("helm rollback lockd 6", "lockd-0 does not count")
    for _ in range(10):
        space.client.take()
    space.run(f"iptables -D {rule}; helm rollback lockd 8 --no-hooks; {UPGRADE} --set skipUpdateCheck=true")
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


def install_release(space: Namespace) -> None:
    space.run(f"helm install lockd old/containers/chart -f lockd.yaml --set image={RELEASED_IMAGE} --wait")
    verify_versions(space, old_pods=3)


def verify_versions(space: Namespace, old_pods: int) -> None:
    """The first pods must run the last release, and keep the cluster at its state machine version."""
    space.verify_voters(3)
    for i in range(3):
        assert (RELEASE in space.run(f"kubectl exec lockd-{i} -- lockd --version")) == (i < old_pods), i
    machine = str(RELEASED_MACHINE if old_pods else MACHINE)
    confirm(f"{old_pods} pods run {RELEASE}, and the state machine version is {machine}",
            lambda: space.run(f"{LOCKCTL} status --output machine 2>/dev/null").split()[-3:] == [machine] * 3)


def check_downgrades(space: Namespace, holders: Holders, update: str) -> None:
    """Returns from an update before its last pod, finishes it, and then tries to return. This adds five revisions."""
    hold, rollback, finish, undo = space.blocks("Downgrade")
    space.client.run("lockctl lease acquire by-name value --ttl 1h")
    before = space.client.grants()
    space.run("REVISION=1\n" + hold + update)
    verify_versions(space, old_pods=1)
    assert space.client.grants() == before
    space.client.run("lockctl lease acquire while-held value --ttl 1h")
    grants = space.client.grants()
    for script, old_pods in (rollback + finish, 3), (hold + update + finish, 0):
        space.run(script)
        verify_versions(space, old_pods)
        assert holders.verify() and space.client.grants() == grants

    others = {uid for uid, pod in space.pods().items() if pod["metadata"]["name"] != "lockd-2"}
    space.run(rollback)
    confirm("a late rollback stops at its first pod",
            lambda: "upgrade this node" in space.run("kubectl logs --previous lockd-2", None))
    space.client.take()
    space.run(undo)
    verify_versions(space, old_pods=0)
    assert others < space.pods().keys() and holders.verify() and space.client.grants() == grants
    report("the upgrade and the rollbacks have changed no lock")


def add_first_rules(space: Namespace) -> None:
    assert not json.loads(space.run(f"{LOCKCTL} rule ls --json 2>/dev/null"))["rules"]
    space.run(space.blocks("Switch to TLS", VALUES)[2])
    space.client.run("lockctl rule set user:app all --timeout 60s", 77)


def check_switch_to_tls(space: Namespace, plain: Holders) -> None:
    client = space.client
    values = yaml.safe_load(space.blocks("Switch to TLS", VALUES)[0])
    define_kinds(space)
    space.set_values(insecure=None, **values)
    space.expect(UPGRADE + " --set tls.mode=dial", "set tls.mode", 1)
    with CertManager(space).running():
        space.update()
    plain.verify_and_release()

    client.use_certificate("lockd-user-app", "tls")
    holders = Holders(client, [f"{scheme}://{space.service}:7680" for scheme in ("http", "https")])
    grants = client.grants()
    space.set_values(tls={"mode": "dial"})
    space.expect(UPGRADE, "would lose the bearer tokens", 1)
    space.expect(UPGRADE + " --set usersSecret=lockd-web", "has no certificate", 1)
    space.set_values(usersSecret="lockd-tokens")
    space.run(space.blocks("Switch to TLS", VALUES)[1] + UPGRADE)
    space.expect(UPGRADE + " --set tls.mode=require", "unfinished", 1)
    space.run("kubectl rollout status statefulset/lockd")
    space.update(tls={"mode": "require"})
    add_first_rules(space)
    assert client.grants() == grants
    holders.verify_and_release()
    client.verify_gateways([space.service], [])


def insecure() -> None:
    """A release with the default values, which then switches to TLS."""
    space = Namespace("insecure")
    space.set_values(certManager=None, minReadySeconds=0)
    space.run(UNPACK_RELEASE + "LOCKD_ALLOW_PLAINTEXT=1\n" + space.blocks("Gateway users", VALUES)[0])
    install_release(space)
    holders, pods = space.hold_by_service(), space.pods()
    space.expect(UPGRADE, "insecure=true", 1)
    space.expect(UPGRADE + " --set insecure=true", "networkPolicy.clients", 1)
    assert space.pods().keys() == pods.keys()
    space.set_values(**yaml.safe_load(blocks("Upgrade containers", "COMPATIBILITY")[0]))
    check_downgrades(space, holders, space.blocks("Update")[0])
    check_switch_to_tls(space, holders)
    space.client.run("lockctl lock by-name --try -- true", 75)


def upgrade() -> None:
    """A release with TLS, but without rules."""
    space = Namespace("upgrade")
    space.run(UNPACK_RELEASE)
    space.prepare_setup(("lockctl", RELEASED_LOCKCTL), initialRules=None, redis=True, minReadySeconds=0)
    install_release(space)
    space.client.use_certificate("lockd-certs/users/app", "user")
    holders, before = space.hold_by_service(), identities(space)
    check_downgrades(space, holders, f"helm upgrade lockd containers/chart --reuse-values --set image={IMAGE}\n"
                                     "kubectl rollout status statefulset/lockd\n")
    assert identities(space) == before
    add_first_rules(space)
    for check in check_sidecar, check_failed_update, check_refusals, check_larger_volumes:
        holders.verify()
        check(space)
    holders.verify_and_release()

    space.run("kubectl create secret generic lockd-admin --from-file=lockd-certs/users/admin")
    # The leases' TTL makes the waiting period last an hour.
    backups.check(space, f"{LOCKCTL} " + blocks("The waiting period", "RECOVERY")[0].removeprefix("lockctl "))
