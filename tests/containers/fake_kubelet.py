# SPDX-License-Identifier: Apache-2.0
"""Replaces the scheduler, the kubelet and the cluster DNS of one namespace. It runs the pods that the real
controllers create, reports their probes to the API server, and publishes the ready addresses of the EndpointSlices."""
import base64
import collections
import json
import re
import ssl
import time
import urllib.error
import urllib.request
import uuid
from pathlib import Path
from typing import Any, Optional

from runtime import Container, Runtime

API = "https://127.0.0.1:6443"
NODE = "node"
DNS_DELAY_S = 2  # A pod starts before its name is published, as in a real cluster.

Json = dict[str, Any]


def search_path(namespace: str) -> str:
    return f"{namespace}.svc.cluster.local svc.cluster.local cluster.local"


def expand(text: str, environment: dict[str, str]) -> str:
    return re.sub(r"\$\((\w+)\)", lambda match: environment.get(match[1], match[0]), text)


class VolumeUnavailable(Exception):
    """The pod stays pending."""


class Pod:
    """The first container of a pod, which has the others as its `sidecars`."""

    def __init__(self, container: Container, spec: Json) -> None:
        self.container, self.spec = container, spec
        self.sidecars: list[Pod] = []
        self.started = self.ready = self.terminating = False
        self.due: dict[str, float] = collections.defaultdict(float)
        self.failures: dict[str, int] = collections.Counter()

    def probe(self, kind: str) -> bool:
        """Runs the probe if it is due, and returns whether it ran and succeeded."""
        if kind not in self.spec:
            return True
        probe = self.spec[kind]
        if time.monotonic() < self.due[kind]:
            return False
        self.due[kind] = time.monotonic() + probe["periodSeconds"]
        port = next(port["containerPort"] for port in self.spec["ports"] if port["name"] == probe["httpGet"]["port"])
        unverified = ssl.create_default_context()  # The kubelet does not verify the certificate of a probe.
        unverified.check_hostname, unverified.verify_mode = False, ssl.CERT_NONE
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=unverified))
        scheme = probe["httpGet"]["scheme"].lower()
        try:
            opener.open(f"{scheme}://{self.container.address}:{port}{probe['httpGet']['path']}",
                        timeout=probe["timeoutSeconds"]).close()
            self.failures[kind] = 0
        except OSError:
            self.failures[kind] += 1
        return self.failures[kind] == 0

    def has_failed(self, kind: str) -> bool:
        return kind in self.spec and self.failures[kind] >= self.spec[kind]["failureThreshold"]

    def containers(self) -> list[Container]:
        return [member.container for member in (*self.sidecars, self)]

    def run_probes(self) -> None:
        for sidecar in self.sidecars:
            sidecar.run_probes()
        self.started = self.started or self.probe("startupProbe")
        if self.started:
            self.probe("livenessProbe")
            self.ready = self.probe("readinessProbe") or (self.ready and not self.has_failed("readinessProbe"))
            self.ready = self.ready and all(sidecar.ready for sidecar in self.sidecars)
        for kind in "startupProbe", "livenessProbe":
            assert not self.has_failed(kind), f"the {kind} would restart {self.container.log_path.stem}"


class Kubelet:
    def __init__(self, runtime: Runtime, namespace: str, token: str, ca_file: str) -> None:
        self.runtime, self.namespace, self.token = runtime, namespace, token
        self.opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}),
            urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=ca_file)))
        self.path = f"/api/v1/namespaces/{namespace}/pods"
        self.pods: dict[str, Pod] = {}
        self.next_address: dict[str, str] = {}  # by pod name; other pods get an unused address
        self.unschedulable: set[str] = set()
        self.lost_claims: set[str] = set()  # by UID; a pod with such a claim stays pending
        self.records: collections.deque = collections.deque()
        self.request("POST", "/api/v1/nodes", {"metadata": {"name": NODE}})

    def request(self, method: str, path: str, body: Any = None) -> Json:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(API + path, json.dumps(body).encode() if body else None,
                                         {"Authorization": f"Bearer {self.token}", "Content-Type": kind}, method=method)
        with self.opener.open(request, timeout=60) as response:
            return json.load(response)

    def sync(self) -> None:
        for pod in self.request("GET", self.path)["items"]:
            name = pod["metadata"]["name"]
            if name in self.pods and "deletionTimestamp" in pod["metadata"]:
                self.stop(name)
            elif name in self.pods:
                self.report(name, pod)
            elif name not in self.unschedulable and "deletionTimestamp" not in pod["metadata"]:
                self.start(name, pod)
        self.publish()

    def start(self, name: str, pod: Json) -> None:
        context = pod["spec"]["securityContext"]
        assert (context["runAsUser"], context["runAsGroup"]) == (self.runtime.uid, self.runtime.gid)
        try:
            volumes = {volume["name"]: self.provide(volume, context["fsGroup"]) for volume in pod["spec"]["volumes"]}
            self.request("POST", f"{self.path}/{name}/binding",
                         {"metadata": {"name": name, "uid": pod["metadata"]["uid"]}, "target": {"name": NODE}})
        except VolumeUnavailable:
            return
        except urllib.error.HTTPError as error:
            assert error.code in (404, 409), error  # The pod or its claim has been deleted since the list was read.
            return
        for spec in pod["spec"].get("initContainers", []):
            container = self.start_container(pod, spec, volumes, None).container
            assert container.remove() == 0, container.log()
        first, *others = pod["spec"]["containers"]
        main = self.pods[name] = self.start_container(pod, first, volumes, None)
        main.sidecars = [self.start_container(pod, spec, volumes, main.container) for spec in others]

    def provide(self, volume: Json, group: int) -> Path:
        """Returns the directory of a claim, a secret or an empty directory."""
        if "emptyDir" in volume:
            return self.runtime.volume(str(uuid.uuid4()), 0, group, 0o2777)
        path = f"/api/v1/namespaces/{self.namespace}"
        if "persistentVolumeClaim" in volume:
            claim = self.request("GET", f"{path}/persistentvolumeclaims/{volume['persistentVolumeClaim']['claimName']}")
            if "deletionTimestamp" in claim["metadata"] or claim["metadata"]["uid"] in self.lost_claims:
                raise VolumeUnavailable
            return self.runtime.volume(claim["metadata"]["uid"], 0, group, 0o2775)
        source = volume["secret"]
        secrets = self.request("GET", f"{path}/secrets?fieldSelector=metadata.name={source['secretName']}")["items"]
        assert secrets or source.get("optional"), f"the pod would wait for the secret {source['secretName']}"
        directory = self.runtime.volume(str(uuid.uuid4()), 0, group, 0o2755)
        for key, data in (secrets[0]["data"] if secrets else {}).items():
            (directory / key).write_bytes(base64.b64decode(data))
            (directory / key).chmod(source["defaultMode"])
        return directory

    def start_container(self, pod: Json, spec: Json, volumes: dict[str, Path], main: Optional[Container]) -> Pod:
        environment: dict[str, str] = {}
        for variable in spec["env"]:
            if "valueFrom" in variable:
                section, field = variable["valueFrom"]["fieldRef"]["fieldPath"].split(".")
                environment[variable["name"]] = pod[section][field]
            else:
                environment[variable["name"]] = expand(variable["value"], environment)
        command = spec.get("command", self.runtime.image["Entrypoint"]) + spec.get("args", [])
        hostname = pod["spec"]["hostname"]
        return Pod(Container(
            self.runtime, hostname, environment, [expand(word, environment) for word in command],
            [(volumes[mount["name"]] / mount.get("subPath", ""), mount["mountPath"]) for mount in spec["volumeMounts"]],
            search_path(self.namespace), self.next_address.pop(pod["metadata"]["name"], None),
            f"{hostname}.{pod['spec']['subdomain']}.{self.namespace}.svc.cluster.local", pod=main), spec)

    def report(self, name: str, stored: Json) -> None:
        pod = self.pods[name]
        assert all(container.process.poll() is None for container in pod.containers()), f"{name} exited"
        pod.run_probes()
        ready = {"type": "Ready", "status": str(pod.ready)}
        if not any(ready.items() <= condition.items() for condition in stored["status"].get("conditions", [])):
            ready["lastTransitionTime"] = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            self.request("PATCH", f"{self.path}/{name}/status", {"status": {
                "phase": "Running", "podIP": pod.container.address, "podIPs": [{"ip": pod.container.address}],
                "conditions": [ready]}})

    def stop(self, name: str) -> None:
        pod = self.pods[name]
        if not pod.terminating:
            pod.terminating = True
            for container in pod.containers():
                container.terminate()
        elif all(container.process.poll() is not None for container in pod.containers()):
            for container in self.pods.pop(name).containers():
                assert container.remove() == 0, f"{name} did not shut down cleanly"
            self.request("DELETE", f"{self.path}/{name}?gracePeriodSeconds=0")

    def publish(self) -> None:
        records = []
        slices = self.request("GET", f"/apis/discovery.k8s.io/v1/namespaces/{self.namespace}/endpointslices")
        for item in slices["items"]:
            service = f"{item['metadata']['labels']['kubernetes.io/service-name']}.{self.namespace}.svc.cluster.local"
            for endpoint in item["endpoints"] or []:
                if endpoint["conditions"]["ready"]:
                    records += [(endpoint["addresses"][0], name)
                                for name in (service, f"{endpoint['hostname']}.{service}")]
        self.records.append((time.monotonic() + DNS_DELAY_S, records))
        while self.records[0][0] <= time.monotonic():
            self.runtime.publish(self.records.popleft()[1])
