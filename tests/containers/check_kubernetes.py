# SPDX-License-Identifier: Apache-2.0
"""Applies the manifests to a real API server on loopback. The real controllers create, update and protect the pods,
and fake_kubelet.py runs them."""
import os
import re
import secrets
import shlex
import subprocess
import time
import urllib.error
from pathlib import Path
from typing import Callable

from client import Client
from fake_kubelet import API, Kubelet, search_path
from http_client import USER_FILE, HttpClient
from procedures import EXIT_DRY_RUN, Procedures, verify_restore
from redis_client import RedisClient
from runtime import GATEWAY, Runtime, confirm, run
from tls_setup import TlsSetup

NAMESPACE = "locks"


def start_control_plane(runtime: Runtime) -> Kubelet:
    work, token = runtime.work, secrets.token_hex(16)
    key, ca_file, etcd = f"{work}/accounts.key", f"{work}/apiserver/apiserver.crt", "http://127.0.0.1:2379"
    (work / "tokens.csv").write_text(f"{token},admin,admin,system:masters\n")
    run("openssl", "genrsa", "-out", key, "2048")
    runtime.spawn("etcd", "etcd", f"--data-dir={work}/etcd", f"--listen-client-urls={etcd}",
                  f"--advertise-client-urls={etcd}", "--listen-peer-urls=http://127.0.0.1:2380")
    # The watch cache needs progress notifications that older etcd releases do not send.
    runtime.spawn("kube-apiserver", "kube-apiserver", f"--etcd-servers={etcd}", f"--cert-dir={work}/apiserver",
                  "--watch-cache=false",
                  "--bind-address=127.0.0.1", f"--advertise-address={GATEWAY}", "--endpoint-reconciler-type=none",
                  f"--token-auth-file={work}/tokens.csv", "--authorization-mode=RBAC",
                  "--service-cluster-ip-range=10.78.0.0/24", f"--service-account-issuer={API}",
                  f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}")
    os.environ.update(KUBECONFIG=f"{work}/kubeconfig", KUBECACHEDIR=f"{work}/kubecache")
    run("kubectl", "config", "set-cluster", "test", f"--server={API}", f"--certificate-authority={ca_file}")
    run("kubectl", "config", "set-credentials", "test", f"--token={token}")
    run("kubectl", "config", "set-context", "test", "--cluster=test", "--user=test", f"--namespace={NAMESPACE}")
    run("kubectl", "config", "use-context", "test")
    confirm("the API server is ready",
            lambda: subprocess.run(["kubectl", "get", "--raw=/readyz"], capture_output=True).returncode == 0)
    runtime.spawn("kube-controller-manager", "kube-controller-manager", f"--kubeconfig={work}/kubeconfig",
                  "--secure-port=0", "--leader-elect=false",
                  "--controllers=statefulset,endpointslice,disruption,serviceaccount,pvc-protection")
    run("kubectl", "create", "namespace", NAMESPACE)
    run("kubectl", "label", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=restricted")
    return Kubelet(runtime, NAMESPACE, token, ca_file)


class Cluster:
    def __init__(self, kubelet: Kubelet) -> None:
        self.kubelet = kubelet
        self.names = ["lockd-0", "lockd-1", "lockd-2"]

    def wait(self, what: str, condition: Callable[[], object]) -> None:
        """Runs the kubelet until the condition holds."""
        def step() -> object:
            self.kubelet.sync()
            return condition()

        confirm(what, step)

    def status(self, group: str, kind: str) -> dict:
        return self.kubelet.request("GET", f"/apis/{group}/v1/namespaces/{NAMESPACE}/{kind}/lockd")["status"]

    def addresses(self) -> list[str]:
        return [self.kubelet.pods[name].container.address for name in self.names]

    def is_available(self) -> bool:
        return (sum(pod.ready and not pod.terminating for pod in self.kubelet.pods.values()) == len(self.names) ==
                self.status("apps", "statefulsets")["availableReplicas"])

    def lockctl(self, *arguments: str) -> None:
        result = self.kubelet.pods["lockd-0"].container.execute("lockctl", *arguments)
        assert result.returncode == 0, result.stdout + result.stderr

    def kubectl_exec(self, arguments: list[str]) -> str:
        """Returns the shell command that replaces `kubectl exec [-i] POD -- COMMAND`."""
        end = arguments.index("--")
        _, *options, name = arguments[:end]
        assert options in ([], ["-i"]), arguments
        pod = self.kubelet.pods.get(name)
        if not pod or not pod.started:
            return f"echo {name} is not running >&2; false"
        return shlex.join(pod.container.inside(*arguments[end + 1:])) + ("" if options else " </dev/null")

    def evict(self, name: str) -> bool:
        try:
            self.kubelet.request("POST", f"{self.kubelet.path}/{name}/eviction",
                                 {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}})
        except urllib.error.HTTPError as error:
            assert error.code == 429, error
            return False
        return True


def check_rolling_restart(cluster: Cluster) -> None:
    pods, old = cluster.kubelet.pods, set(cluster.addresses())

    def is_done() -> bool:
        ready = sum(pod.ready and not pod.terminating for pod in pods.values())
        assert ready >= len(cluster.names) - 1, "two pods are down at once"
        return cluster.is_available() and not old & set(cluster.addresses())

    run("kubectl", "rollout", "restart", "statefulset/lockd")
    cluster.wait("a rolling restart gives every pod a new address", is_done)


def check_disruption_budget(cluster: Cluster) -> None:
    cluster.wait("the budget allows a disruption",
                 lambda: cluster.status("policy", "poddisruptionbudgets")["disruptionsAllowed"])
    cluster.kubelet.unschedulable.add("lockd-0")
    assert cluster.evict("lockd-0")
    cluster.wait("the evicted pod has stopped", lambda: "lockd-0" not in cluster.kubelet.pods)
    assert not cluster.evict("lockd-1"), "the budget allows the loss of the quorum"
    cluster.kubelet.unschedulable.clear()
    cluster.wait("the budget refused a second eviction, and the first pod is back", cluster.is_available)


def check_volume_replacement(cluster: Cluster) -> None:
    pods = cluster.kubelet.pods
    old = pods["lockd-2"]
    cluster.lockctl("cluster", "remove", "3")
    run("kubectl", "delete", "--wait=false", "pvc/data-lockd-2", "pod/lockd-2")
    cluster.wait("a pod starts with an empty volume", lambda: pods.get("lockd-2", old) is not old and
                 pods["lockd-2"].started)
    assert not pods["lockd-2"].ready
    cluster.lockctl("cluster", "add", "3")
    cluster.wait("the pod is a member again", cluster.is_available)


def check_new_node(cluster: Cluster, manifests: str) -> None:
    pods, old = cluster.kubelet.pods, set(cluster.addresses())
    (entry,) = re.findall(r" +3 lockd-2.*\n", manifests)
    manifests = manifests.replace(entry, entry + entry.replace("3 ", "4 ").replace("lockd-2", "lockd-3"))
    subprocess.run(["kubectl", "apply", "-f", "-"], check=True, text=True, stdout=subprocess.DEVNULL,
                   input=manifests.replace("replicas: 3", "replicas: 4"))
    cluster.names.append("lockd-3")
    cluster.wait("a fourth pod starts", lambda: "lockd-3" in pods and pods["lockd-3"].started)
    assert old < set(cluster.addresses()) and not pods["lockd-3"].ready
    cluster.lockctl("cluster", "add", "4")
    cluster.wait("the fourth pod is a member, and the others have restarted",
                 lambda: cluster.is_available() and not old & set(cluster.addresses()))
    cluster.lockctl("health")


def check_spare(cluster: Cluster) -> None:
    """Node 4 is a spare for the duration of this check. It blocks nothing, and allows no second eviction."""
    cluster.lockctl("cluster", "demote", "4")
    cluster.lockctl("cluster", "spare", "4")
    check_rolling_restart(cluster)
    check_disruption_budget(cluster)
    cluster.lockctl("cluster", "promote", "4")


def check_exchanged_addresses(cluster: Cluster) -> None:
    kubelet, addresses = cluster.kubelet, cluster.addresses()
    kubelet.unschedulable.update(cluster.names)
    run("kubectl", "delete", "pods", "--all", "--wait=false")
    cluster.wait("all pods have stopped", lambda: not kubelet.pods)
    kubelet.next_address = dict(zip(cluster.names, addresses[1:] + addresses[:1]))
    kubelet.unschedulable.clear()
    cluster.wait("the pods return with each other's addresses", cluster.is_available)


def check_scale_down(cluster: Cluster, procedures: Procedures, client: Client) -> None:
    remove, apply = procedures.blocks("Scale down")
    procedures.run(remove)
    cluster.wait("the removed node is unready", lambda: not cluster.kubelet.pods["lockd-3"].ready)
    # The unmodified manifests are the result of the edit that the page describes.
    procedures.run(apply)
    cluster.names.remove("lockd-3")
    cluster.wait("three pods remain", lambda: cluster.is_available() and sorted(cluster.kubelet.pods) == cluster.names)
    assert "data-lockd-3" not in run("kubectl", "get", "pvc")
    client.verify_voters(1, 2, 3)


def resume(cluster: Cluster, procedures: Procedures, client: Client) -> None:
    (block,) = procedures.blocks("Start the new cluster")
    procedures.run(block)
    cluster.wait("all pods are available", cluster.is_available)
    assert all("readinessProbe" in pod.spec for pod in cluster.kubelet.pods.values())
    client.verify_voters(1, 2, 3)


def check_recovery(cluster: Cluster, procedures: Procedures, client: Client) -> None:
    """Node 1 loses its volume. Node 2 fails too, and returns with its old data during the procedure."""
    kubelet = cluster.kubelet
    client.start_cooldown("before-loss")
    kubelet.lost_claims.add(run("kubectl", "get", "pvc/data-lockd-0", "--output=jsonpath={.metadata.uid}"))
    kubelet.unschedulable.add("lockd-1")
    run("kubectl", "delete", "--wait=false", "pod/lockd-0", "pod/lockd-1")
    cluster.wait("the quorum is lost", lambda: list(kubelet.pods) == ["lockd-2"] and not kubelet.pods["lockd-2"].ready)

    stop, replace_volume, _, wait = procedures.blocks("Stop all nodes")
    preview, recover = procedures.blocks("Recover from quorum loss")
    procedures.run(stop)
    kubelet.unschedulable.clear()
    procedures.run(replace_volume)
    procedures.run(wait)
    assert "last entry" in procedures.run(preview, EXIT_DRY_RUN)
    procedures.run(recover)
    resume(cluster, procedures, client)
    assert client.has_cooldown("before-loss")


def check_restore(cluster: Cluster, procedures: Procedures, client: Client) -> None:
    """The StatefulSet and all volumes are lost."""
    (backup,), (restore,) = procedures.blocks("Back up"), procedures.blocks("Restore a backup")
    _, _, create, wait = procedures.blocks("Stop all nodes")
    procedures.back_up(backup, client)
    token = client.take()
    for kind in "statefulsets", "controllerrevisions", "pods", "pvc":  # No garbage collector runs.
        run("kubectl", "delete", kind, "--all", "--wait=false")
    cluster.wait("everything is lost", lambda: not cluster.kubelet.pods and "lockd" not in run("kubectl", "get", "pvc"))
    procedures.run(create + wait)
    for pod in cluster.kubelet.pods.values():
        assert pod.container.execute("test", "-e", "/var/lib/lockd/data").returncode == 1, "an empty node has started"
    procedures.run("set +e\n" + restore)  # As the page says, `lockd reset` finds no data.
    resume(cluster, procedures, client)
    verify_restore(client)
    assert client.take() > token


def check_tls(runtime: Runtime, directory: Path, cluster: Cluster) -> None:
    procedures = Procedures(runtime, directory, cluster.kubectl_exec, cluster.kubelet.sync)
    setup = TlsSetup(runtime, procedures, search_path("another"))
    create, update = procedures.blocks("TLS in Kubernetes")
    assert "Warning" not in procedures.run(create)
    hosts = [f"{name}.lockd.{NAMESPACE}.svc" for name in cluster.names]
    setup.verify(hosts, hosts, hosts)
    for sidecar in cluster.kubelet.pods["lockd-0"].sidecars:
        assert not sidecar.container.execute("find", "/etc", "-name", "node.key").stdout, "a gateway has the node's key"

    old = set(cluster.addresses())
    procedures.run("lockctl cert revoke user:app\nlockctl setup user app\n" + update)
    cluster.wait("the pods have restarted", lambda: cluster.is_available() and not old & set(cluster.addresses()))
    setup.verify(hosts, hosts, hosts)


def check(runtime: Runtime, directory: Path) -> None:
    cluster = Cluster(start_control_plane(runtime))
    pods = cluster.kubelet.pods
    cluster.kubelet.unschedulable.add("lockd-2")
    print(run("kubectl", "apply", "--validate=strict", "--warnings-as-errors", "-f", f"{directory}/kubernetes.yaml"))
    cluster.wait("two pods have started", lambda: sum(pod.started for pod in pods.values()) == 2)
    probe = pods["lockd-0"].spec["livenessProbe"]
    end = time.monotonic() + probe["periodSeconds"] * probe["failureThreshold"]
    cluster.wait("the liveness probe passes without a leader", lambda: time.monotonic() > end)
    assert not any(pod.ready for pod in pods.values()), "a pod is ready before the cluster exists"
    cluster.kubelet.unschedulable.clear()
    cluster.wait("the cluster bootstraps with the third pod", cluster.is_available)
    assert all("waiting for this node's host name" in pod.container.log() for pod in pods.values())

    client = Client(runtime, f"lockd.{NAMESPACE}.svc", search_path("another"))
    holder = client.hold()
    urls = [f"http://{name}.lockd.{NAMESPACE}.svc:7680" for name in cluster.names]
    http_client = HttpClient(runtime, directory, urls, search_path("another"))
    http_client.verify_refusal_without_users()
    redis_client = RedisClient(runtime, [f"{name}.lockd.{NAMESPACE}.svc" for name in cluster.names],
                               search_path("another"))
    redis_client.verify_refusal_without_users()
    (runtime.work / "users").write_text(USER_FILE)
    run("kubectl", "create", "secret", "generic", "lockd-web", f"--from-file=users={runtime.work}/users")
    check_rolling_restart(cluster)
    http_client.verify_each_gateway()
    redis_client.verify_each_gateway()
    leader = http_client.lead()
    check_disruption_budget(cluster)
    check_volume_replacement(cluster)
    check_new_node(cluster, (directory / "kubernetes.yaml").read_text())
    check_spare(cluster)
    procedures = Procedures(runtime, directory, cluster.kubectl_exec, cluster.kubelet.sync)
    check_scale_down(cluster, procedures, client)
    client.verify_and_release(holder)
    http_client.verify_and_resign(leader)
    token = client.take()
    check_exchanged_addresses(cluster)
    assert client.take() > token
    token = client.take()
    check_recovery(cluster, procedures, client)
    assert client.take() > token
    check_restore(cluster, procedures, client)
    run("kubectl", "delete", "statefulset/lockd", "--wait=false")
    run("kubectl", "delete", "pods,pvc", "--all", "--wait=false")
    cluster.wait("the first cluster is gone", lambda: not pods and not run("kubectl", "get", "pods,pvc", "-o", "name"))
    check_tls(runtime, directory, cluster)
