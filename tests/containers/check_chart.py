# SPDX-License-Identifier: Apache-2.0
"""Installs the chart, and runs the procedures of the manual under holders."""
import json
import os
import time

from check_applications import check_applications
from client import ELECTIONS, Client, verify_voters
from namespace import LOCKCTL, Namespace, is_ready
from shell import VALUES, confirm, report

UPGRADE = "helm upgrade lockd containers/chart -f lockd.yaml"


def updates(namespace: str = "updates", count: int = int(os.environ.get("TEST_UPDATES", 10))) -> None:
    """Only the holders are behind a DNS cache, so nothing but minReadySeconds slows the updates down."""
    space = Namespace(namespace)
    space.prepare_insecure()
    space.install(redis=True, hosts=["locks.example"])
    space.client.verify_gateways([*space.hosts, space.headless, space.service], [*space.hosts, space.service])
    for name in "locks.example", "lockd", "lockd-client", f"lockd-client.{namespace}", f"{space.service}.cluster.local":
        assert space.client.http_status(space.service, options=f"-H 'Host: {name}'") == 200, name
    assert space.client.http_status(space.service, options="-H 'Host: other.example'") == 403
    assert space.client.run(f"REDISCLI_AUTH=$LOCKD_BEARER_TOKEN redis-cli -h {space.service} -p 7379 "
                            "set direct a nx px 1000") == "OK\n"
    for port in 7681, 7380:
        assert "lockd_gateway_cluster_reachable 1" in space.client.run(f"curl -s {space.hosts[0]}:{port}/metrics")

    groups = space.hold_by_service(ELECTIONS), space.hold_by_pod_names(ELECTIONS)
    for number in range(1, count + 1):
        start = time.monotonic()
        space.update(podAnnotations={"update": str(number)})
        for holders in groups:
            holders.verify()
        report(f"update {number} took {time.monotonic() - start:.0f} s and lost no lock")
    for holders in groups:
        holders.verify_and_release()


def ipv6() -> None:
    updates("ipv6", 1)


def install_with_setup(name: str, **values) -> Namespace:
    """The holders of this release use the cluster IP, so it needs no pause between pods."""
    space = Namespace(name)
    space.prepare_setup()
    space.install(minReadySeconds=0, **values)
    space.client.use_certificate("lockd-certs/users/app", "user")
    space.client.run("lockctl rule set user:app all --timeout 60s", 77)
    return space


def make_volume_unavailable(space: Namespace, pod: str) -> str:
    """Keeps the pod's successor from starting, and returns the command that undoes this."""
    path = space.get("pv/" + space.get(f"pvc/data-{pod}")["spec"]["volumeName"])["spec"]["local"]["path"]
    space.run(f"mv {path} {path}.lost")
    return f"mv {path}.lost {path}"


def check_disruption_budget(space: Namespace, count: int) -> None:
    def evict(pod: str, status: int) -> str:
        return space.run(f"kubectl create --raw /api/v1/namespaces/{space.name}/pods/{pod}/eviction -f -", status,
                         json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}))

    confirm("the budget allows a disruption", lambda: space.get("pdb/lockd")["status"]["disruptionsAllowed"])
    undo = make_volume_unavailable(space, "lockd-0")
    evict("lockd-0", 0)
    assert "disruption budget" in evict("lockd-1", 1)
    space.run(undo)
    confirm("the evicted pod is back", lambda: sum(map(is_ready, space.pods().values())) == count)


def membership() -> None:
    space = install_with_setup("membership")
    holders = space.hold_by_service()
    check_disruption_budget(space, 3)

    remove, add, _ = space.blocks("Replace a volume")[0].rsplit("\n", 2)
    old = space.pods()
    space.run(remove)
    confirm("a pod starts with an empty volume", lambda: any(
        uid not in old and pod["status"]["phase"] == "Running" for uid, pod in space.pods().items()))
    assert not is_ready(space.get("pod/lockd-2"))
    space.run(add)
    space.verify_voters(3)

    space.run(f"lockctl setup hosts lockd-{{0..3}}.{space.headless}")
    space.replace_pods(space.blocks("TLS from lockctl setup", VALUES)[2])
    space.set_values(replicas=4)
    space.replace_pods(UPGRADE + "\n" + space.blocks("Add nodes")[0])
    space.verify_voters(4)
    for command in UPGRADE + " --set replicas=1", "helm rollback lockd 1":
        space.expect_refusal(command, "is a member")
    space.run("helm rollback lockd 2")
    report("neither an upgrade nor a rollback deletes a member")

    # A spare blocks no update, and allows no second eviction.
    space.run(f"{LOCKCTL} cluster demote 4; {LOCKCTL} cluster spare 4")
    space.replace_pods("kubectl rollout restart statefulset/lockd")
    check_disruption_budget(space, 4)
    space.run(f"{LOCKCTL} cluster promote 4")

    remove, delete_volume = space.blocks("Scale down")
    space.run(remove)
    space.update(replicas=3)
    space.run(delete_volume)
    space.verify_voters(3)
    holders.verify_and_release()


def check_recovery(space: Namespace) -> None:
    """Node 1 loses its volume. Node 2 fails too, and returns with its old data during the procedure."""
    space.client.start_cooldown("before-loss")
    token = space.client.take()
    make_volume_unavailable(space, "lockd-0")
    undo = make_volume_unavailable(space, "lockd-1")
    space.run("kubectl delete pod/lockd-0 pod/lockd-1")
    confirm("the quorum is lost", lambda: not any(map(is_ready, space.pods().values())))
    space.expect_refusal(UPGRADE + " --set replicas=1", "is a member")
    space.client.run(f"curl -fsS --retry 5 --retry-all-errors {space.client.url(space.service)}")  # No pod is ready.
    probe = space.get("pod/lockd-2")["spec"]["containers"][0]["livenessProbe"]
    time.sleep(probe["periodSeconds"] * probe["failureThreshold"])
    assert not any(status["restartCount"] for status in space.get("pod/lockd-2")["status"]["containerStatuses"])

    stop, replace_volume = space.blocks("Stop all nodes")
    preview, recover = space.blocks("Recover from quorum loss")
    space.replace_pods(f"{stop}{undo}\n{replace_volume}")
    space.expect(preview, "last entry", 64)
    space.run(recover + space.blocks("Start the new cluster")[0])
    space.verify_voters(3)
    space.client.verify_cooldown("before-loss")
    assert space.client.take() > token


def recovery() -> None:
    """The pods of this release are behind the DNS cache too."""
    space = install_with_setup("recovery", redis=True, podSpec={"dnsPolicy": "None", "dnsConfig": {
        "nameservers": [os.environ["TEST_DNS_CACHE"]], "searches": ["cluster.local"]}})
    space.client.verify_gateways([*space.hosts, space.service], space.hosts)
    space.client.verify_service_names('-H "Authorization: Bearer $LOCKD_BEARER_TOKEN"')
    for kind in "web", "redis":
        assert not space.run(f"kubectl exec lockd-0 -c lockd-{kind} -- find /etc/lockd -name node.key")
    check_applications(space)
    check_recovery(space)

    space.expect(UPGRADE + " --set tls.setup=,initialRules=null,insecure=true,networkPolicy.enabled=false",
                 "the running pods use TLS", 1)
    space.run("helm uninstall lockd")
    confirm("the pods are gone", lambda: not space.pods())
    space.expect(UPGRADE + " --install --set replicas=1", "data-lockd-1 belongs to a larger cluster", 1)
    space.install()
    space.client.verify_cooldown("before-loss")
    report("an uninstall keeps the data")


def releases() -> None:
    """Two releases share a namespace. The second one grows from one node to three, and the first moves to TLS."""
    space = Namespace("releases")
    space.install(certManager=None, insecure=True, minReadySeconds=0,
                  config={"log-format": "json", "metrics-principals": True})
    space.expect("kubectl logs lockd-0", '{"')
    space.client.verify_refusal([space.service], [])
    space.expect("kubectl logs lockd-0 -c lockd-web", "create the secret lockd-web")
    space.client.start_cooldown("first")
    holders = space.hold_by_service([])
    no_dns = "podSpec.dnsPolicy=None,podSpec.dnsConfig.nameservers={127.0.0.1}"
    space.expect_refusal(f"{UPGRADE} --set 'replicas=1,{no_dns}'", "DNS")
    second = Client(space, "b-lockd-client.releases.svc", os.environ["TEST_DNS"])
    lockctl = "kubectl exec b-lockd-0 -- lockctl"
    space.run("helm install b containers/chart -f lockd.yaml --set replicas=1 --wait")
    second.verify_cooldown("first", exists=False)
    second.start_cooldown("second")
    space.run("helm upgrade b containers/chart -f lockd.yaml --set minReadySeconds=0\n"
              f"until {lockctl} cluster change +2 +3; do sleep 2; done; kubectl rollout status statefulset/b-lockd")
    verify_voters(space, lockctl, 3)
    second.verify_cooldown("second")
    for item in space.get("endpointslices")["items"]:
        release = item["metadata"]["labels"]["kubernetes.io/service-name"].removesuffix("-client")
        assert {endpoint["targetRef"]["name"][:-2] for endpoint in item["endpoints"]} == {release}
    space.run("helm uninstall b --wait")
    space.client.verify_cooldown("second", exists=False)
    holders.verify_and_release()

    space.prepare_setup()
    space.expect(UPGRADE, "set tls.mode", 1)
    space.update(tls={"setup": "lockd-setup", "mode": "accept"})
    space.client.use_certificate("lockd-certs/users/app", "user")
    holders = space.hold_by_service([])
    for mode in "dial", "require":
        space.update(tls={"setup": "lockd-setup", "mode": mode})
    holders.verify_and_release()
    space.client.verify_gateways([space.service], [])
    space.client.verify_cooldown("first")
