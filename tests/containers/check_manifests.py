# SPDX-License-Identifier: Apache-2.0
"""Deploys the manifests and programs of the last release, and updates them in place with the generated manifests."""
import os

from client import Client
from images import IMAGE, RELEASE, RELEASED_IMAGE, RELEASED_LOCKCTL, UNPACK_RELEASE
from namespace import Namespace
from shell import VALUES, blocks, command

APPLY, MAINTENANCE, MOVE_TO_HELM = blocks("Without Helm", VALUES)
BEGIN_MAINTENANCE, END_MAINTENANCE = MAINTENANCE.splitlines(True)


def check_update(space: Namespace, install: str) -> None:
    space.run(f"cd old; sed -i 's,{IMAGE},{RELEASED_IMAGE},' containers/*.yaml\n"
              f"{install}\nkubectl rollout status statefulset/lockd")
    space.expect("kubectl exec lockd-0 -- lockd --version", RELEASE)
    client = Client(space, space.headless, os.environ["TEST_DNS"])
    client.start_cooldown("released")
    holders = space.hold_by_pod_names()
    space.replace_pods(APPLY.rstrip() + " --validate=strict --warnings-as-errors")
    space.verify_voters(3)
    holders.verify_and_release()
    client.verify_cooldown("released")
    client.verify_gateways(space.hosts, space.hosts)
    assert not space.get("networkpolicies")["items"]


def manifests() -> None:
    space = Namespace("manifests")
    space.prepare_insecure()
    space.run(UNPACK_RELEASE + command("Manifests without TLS", "COMPATIBILITY"))
    check_update(space, APPLY)

    space.client.back_up(space.blocks("Back up")[0])
    space.run("kubectl delete statefulsets,pvc --all\n"
              "sed 's/replicas: .*/replicas: 0/' containers/kubernetes.yaml | kubectl apply -f -\n"
              f"kubectl rollout status statefulset/lockd\n{BEGIN_MAINTENANCE}"
              "kubectl scale statefulset/lockd --replicas=3")
    space.restore()
    space.run(END_MAINTENANCE + space.blocks("Start the new cluster")[0].split("\n", 1)[1])
    space.verify_voters(3)
    space.client.verify_restore()


def overlay() -> None:
    space = Namespace("overlay")
    client = space.client
    replace = space.blocks("TLS from lockctl setup", VALUES)[2]
    space.run(UNPACK_RELEASE)
    space.prepare_setup(("lockctl", RELEASED_LOCKCTL))
    client.use_certificate("lockd-certs/users/app", "user")
    check_update(space, "kubectl apply -k containers")
    for service in space.get("services")["items"]:
        assert {port["name"]: port.get("appProtocol") for port in service["spec"]["ports"]}["http"] == "https"

    space.replace_pods("old=$LOCKD_BEARER_TOKEN; lockctl cert revoke user:app; lockctl setup user app\n" + replace)
    client.use_certificate("lockd-certs/users/app", "user")
    client.verify_gateways([space.service], [space.service])
    client.verify_refusal(space.hosts, space.hosts, "$old")

    holders = space.hold_by_service()
    space.set_values(redis=True, minReadySeconds=0)
    space.replace_pods(MOVE_TO_HELM)
    space.update(resources={"node": {"requests": {"cpu": "20m"}}})  # kubectl has set this field before.
    holders.verify_and_release()
    client.verify_cooldown("released")
