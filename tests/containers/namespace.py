# SPDX-License-Identifier: Apache-2.0
"""An operator's shell for one Kubernetes namespace. Each scenario has its own, so that all can run at once."""
import json
import os
from pathlib import Path

import yaml

from client import Client, Holders, verify_voters
from shell import SOURCE, VALUES, Shell, blocks, confirm

LOCKCTL = "kubectl exec lockd-0 -- lockctl"
# With the default requests, the pods of all scenarios would not fit on two cores.
RESOURCES = {kind: {"requests": {"cpu": "15m"}} for kind in ("node", "web", "redis")}
WRITE_VALUES, INSTALL, FIRST_LOCK = blocks("Install")[0].splitlines(True)


class Namespace(Shell):
    def __init__(self, name: str, security: str = "restricted") -> None:
        super().__init__(Path(name).resolve())
        self.name = name
        self.directory.mkdir()
        self.run(f"cp -r '{SOURCE}/containers' $KUBECONFIG .; KUBECONFIG=$PWD/kubeconfig HOME=$PWD\n"
                 f"kubectl create namespace {name}; kubectl config set-context --current --namespace {name}\n"
                 f"kubectl label namespace {name} pod-security.kubernetes.io/enforce={security}\n"
                 "kubectl wait --for=create serviceaccount/default --timeout=5m\n" + WRITE_VALUES)
        self.headless, self.service = f"lockd.{name}.svc", f"lockd-client.{name}.svc"
        self.hosts = [f"lockd-{i}.{self.headless}" for i in range(3)]
        self.client = Client(self, self.service, os.environ["TEST_DNS"])

    def blocks(self, heading: str, page: str = "KUBERNETES") -> list[str]:
        return [block.replace(".locks", f".{self.name}") for block in blocks(heading, page)]

    def get(self, what: str) -> dict:
        return json.loads(self.run(f"kubectl get {what} --output json"))

    def pods(self) -> dict[str, dict]:
        """Returns lockd's pods by UID."""
        return {pod["metadata"]["uid"]: pod for pod in self.get("pods -l app.kubernetes.io/name=lockd")["items"]}

    def set_values(self, **values) -> None:
        file = self.directory / "lockd.yaml"
        values = {**yaml.safe_load(file.read_text()), "resources": RESOURCES, **values}
        file.write_text(yaml.safe_dump({key: value for key, value in values.items() if value is not None}))

    def prepare_setup(self, *replacements: tuple[str, str], **values) -> None:
        """Takes the steps for TLS from lockctl setup up to the installation, with replacements in the commands."""
        printed, commands, _ = self.blocks("TLS from lockctl setup", VALUES)
        self.set_values(**{"certManager": None, "insecure": None, **yaml.safe_load(printed), **values})
        for old, new in replacements:
            commands = commands.replace(old, new)
        self.run(commands)

    def prepare_insecure(self) -> None:
        self.set_values(certManager=None, insecure=True)
        self.run("LOCKD_ALLOW_PLAINTEXT=1\n" + self.blocks("Gateway users", VALUES)[0])

    def install(self, **values) -> None:
        self.set_values(**values)
        self.expect(INSTALL + FIRST_LOCK, "my turn")
        self.verify_voters(3)

    def replace_pods(self, script: str) -> None:
        """Runs a script that must replace every pod, and waits until the new ones are ready."""
        old = self.pods()
        self.run(script + "\nkubectl rollout status statefulset/lockd")
        assert not old.keys() & self.pods().keys(), f"a pod was not replaced:\n{script}"

    def update(self, **values) -> None:
        self.set_values(**values)
        self.replace_pods(self.blocks("Update")[0])

    def expect_refusal(self, command: str, reason: str) -> None:
        """The hook must refuse this `helm upgrade` or `helm rollback`."""
        before = self.get("statefulset/lockd")["spec"]
        self.run(command, 1)
        self.expect(f"kubectl logs job/lockd-pre-{command.split()[1]}", reason)
        assert self.get("statefulset/lockd")["spec"] == before

    def verify_voters(self, count: int) -> None:
        confirm(f"{count} pods are ready", lambda: [*map(is_ready, self.pods().values())] == [True] * count)
        verify_voters(self, LOCKCTL, count)

    def hold_by_service(self, languages=("go",)) -> Holders:
        return Holders(Client(self, self.service, os.environ["TEST_DNS_CACHE"]), [self.service], languages)

    def hold_by_pod_names(self, languages=("go",)) -> Holders:
        return Holders(Client(self, self.headless, os.environ["TEST_DNS_CACHE"]), self.hosts, languages)

    def restore(self) -> None:
        """Restores the backup into new volumes, whose pods must have been in maintenance mode from the start."""
        self.run("kubectl rollout status statefulset/lockd\n"
                 "for i in 0 1 2; do kubectl exec lockd-$i -- test ! -e /var/lib/lockd/data; done")
        self.run("set +e\n" + self.blocks("Restore a backup")[0])  # As the page says, `lockd reset` finds no data.


def is_ready(pod: dict) -> bool:
    return "deletionTimestamp" not in pod["metadata"] and any(
        (item["type"], item["status"]) == ("Ready", "True") for item in pod["status"].get("conditions", []))
