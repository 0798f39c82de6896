# SPDX-License-Identifier: Apache-2.0
"""Validates the compose file with docker-compose, and runs the services that it prints."""
import json
from pathlib import Path

from client import Client
from runtime import Container, Runtime, eventually, run


def check(runtime: Runtime, directory: Path) -> None:
    services = json.loads(run("docker-compose", "-f", str(directory / "compose.yaml"), "config", "--format", "json"))
    services = services["services"]
    nodes: dict[str, Container] = {}

    def publish() -> None:
        runtime.publish([(node.address, name) for name, node in nodes.items()])

    def start(name: str) -> None:
        service = services[name]
        (volume,) = service["volumes"]
        assert Path(service["build"]["context"], service["build"]["dockerfile"]).exists()
        assert not {"depends_on", "entrypoint", "user"} & {key for key, value in service.items() if value}
        nodes[name] = Container(runtime, service["hostname"], service["environment"],
                                runtime.image["Entrypoint"] + (service.get("command") or []),
                                (runtime.volume(volume["source"], runtime.uid, runtime.gid, 0o755), volume["target"]))
        publish()
        eventually(f"{name} listens", lambda: "listening metrics" in nodes[name].log())

    def stop(name: str) -> None:
        nodes[name].terminate()
        assert nodes.pop(name).remove() == 0
        publish()

    def is_healthy(name: str) -> bool:
        kind, *command = services[name]["healthcheck"]["test"]
        assert kind == "CMD"
        return nodes[name].execute(*command).returncode == 0

    for name in services:
        assert not any(map(is_healthy, nodes)), "a node is healthy before the cluster exists"
        start(name)
    eventually("all services are healthy", lambda: all(map(is_healthy, services)))
    client = Client(runtime, ",".join(services))
    holder = client.hold()
    for name in services:
        stop(name)
        start(name)
        eventually(f"{name} is healthy at a new address", lambda: is_healthy(name))
    client.verify_and_release(holder)

    # A client on the host reaches the published ports, but cannot resolve the services' names.
    for name, node in nodes.items():
        (port,) = services[name]["ports"]
        outsider = Container(runtime, "outsider", {}, ["lockctl", "--endpoints", f"{node.address}:{port['target']}",
                                                       "lock", "job", "--wait", "30s", "--", "true"], dns=False)
        assert outsider.remove() == 0, outsider.log()
    print("ok: a client without DNS takes a lock through each node")
    for name in services:
        stop(name)
