# SPDX-License-Identifier: Apache-2.0
"""Deploys the manifests and programs of 0.6.0, and updates them in place with the generated manifests."""
import os
import re

from client import Client
from images import IMAGE, RELEASED_IMAGE
from namespace import FOR_RELEASED, Namespace
from shell import SOURCE


def command(space: Namespace, task: str) -> str:
    """Returns a command from the table under Without Helm."""
    (text,) = re.findall(rf"^\| {task}.* \| `(.*)` \|$", (SOURCE / "docs/CONTAINERS.md").read_text(), re.MULTILINE)
    return text.replace(".locks.svc", f".{space.name}.svc") + "\n"


def check_update(space: Namespace, apply: str, rules: str = "") -> None:
    space.run(f"mkdir released; cd released; git -C '{SOURCE}' archive 4e45475 containers | tar -x\n"
              f"sed -i 's,{IMAGE},{RELEASED_IMAGE},' containers/*\n"
              f"{apply}kubectl rollout status statefulset/lockd\n{rules}")
    space.expect("kubectl exec lockd-0 -- lockd --version", "0.6.0")
    client = Client(space, space.headless, os.environ["TEST_DNS"])
    client.start_cooldown("released")
    holders = space.hold_by_pod_names()
    space.replace_pods(apply.rstrip() + " --validate=strict --warnings-as-errors")
    space.verify_voters(3)
    holders.verify_and_release()
    client.verify_cooldown("released")
    client.verify_gateways(space.hosts, space.hosts)
    assert not space.get("networkpolicies")["items"]


def manifests() -> None:
    space = Namespace("manifests")
    space.run("".join(space.blocks("Gateway users")))
    check_update(space, command(space, "Install or update"))

    space.client.back_up(space.blocks("Back up")[0])
    space.run("kubectl delete statefulsets,pvc --all\n"
              "sed 's/replicas: .*/replicas: 0/' containers/kubernetes.yaml | kubectl apply -f -\n"
              f"kubectl rollout status statefulset/lockd\n{command(space, 'Begin the maintenance')}"
              "kubectl scale statefulset/lockd --replicas=3")
    space.restore()
    space.run(command(space, "End the maintenance") + space.blocks("Start the new cluster")[0].split("\n", 1)[1])
    space.verify_voters(3)
    space.client.verify_restore()


def overlay() -> None:
    space = Namespace("overlay")
    client = space.client
    replace = space.blocks("TLS from lockctl setup")[2]
    space.prepare_setup(FOR_RELEASED, (f",{space.service},", ","), initialRules=None)
    client.use_certificate("lockd-certs/users/app", "user")
    check_update(space, command(space, "The same with TLS"), space.blocks("Access rules")[0])
    for service in space.get("services")["items"]:
        assert {port["name"]: port.get("appProtocol") for port in service["spec"]["ports"]}["http"] == "https"

    space.expect(client.prefix + "lockctl ls", "certificate", 69)
    space.replace_pods("old=$LOCKD_BEARER_TOKEN; lockctl cert revoke user:app; lockctl setup user app\n" +
                       command(space, "Add `lockd-client`") + replace)
    client.use_certificate("lockd-certs/users/app", "user")
    client.verify_gateways([space.service], [space.service])
    client.verify_refusal(space.hosts, space.hosts, "$old")

    holders = space.hold_by_service()
    space.set_values(redis=True, minReadySeconds=0)
    space.replace_pods(command(space, "Move to Helm"))
    space.update(image=RELEASED_IMAGE)  # kubectl has set this field before.
    holders.verify_and_release()
    client.verify_cooldown("released")
