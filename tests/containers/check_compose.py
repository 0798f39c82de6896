# SPDX-License-Identifier: Apache-2.0
"""Validates the compose file with docker-compose, and runs the services that it prints."""
import json
import uuid
from pathlib import Path

from client import Client
from http_client import USER_FILE, HttpClient
from runtime import Container, Runtime, eventually, run


def load(directory: Path, *variables: str) -> dict:
    text = run("env", "--unset=LOCKD_WEB_USERS", *variables, "docker-compose", "-f", str(directory / "compose.yaml"),
               "config", "--format", "json")
    return json.loads(text.replace("$$", "$"))


def check(runtime: Runtime, directory: Path) -> None:
    project = load(directory)
    services = project["services"]
    gateways = [name for name in services if "secrets" in services[name]]
    nodes = [name for name in services if name not in gateways]
    assert len(gateways) == len(nodes)
    running: dict[str, Container] = {}

    def publish() -> None:
        runtime.publish([(container.address, name) for name, container in running.items()])

    def start(name: str) -> None:
        service = services[name]
        assert Path(service["build"]["context"], service["build"]["dockerfile"]).exists()
        assert not {"depends_on", "user"} & {key for key, value in service.items() if value}
        mounts = [(runtime.volume(volume["source"], runtime.uid, runtime.gid, 0o755), volume["target"])
                  for volume in service.get("volumes", [])]
        mounts += [(Path(project["secrets"][secret["source"]]["file"]), secret["target"])
                   for secret in service.get("secrets", [])]
        mounts += [(runtime.volume(str(uuid.uuid4()), 0, 0, 0o1777), path) for path in service.get("tmpfs", [])]
        command = (service.get("entrypoint") or runtime.image["Entrypoint"]) + (service.get("command") or [])
        running[name] = Container(runtime, service["hostname"], service["environment"], command, mounts)
        publish()
        ready = "listening on" if name in gateways else "listening metrics"
        eventually(f"{name} listens", lambda: ready in running[name].log())

    def stop(name: str) -> None:
        running[name].terminate()
        assert running.pop(name).remove() == 0
        publish()

    def is_healthy(name: str) -> bool:
        kind, *command = services[name]["healthcheck"]["test"]
        assert kind == "CMD"
        return running[name].execute(*command).returncode == 0

    def restart(names: list[str]) -> None:
        for name in names:
            stop(name)
            start(name)
            eventually(f"{name} is healthy at a new address", lambda: is_healthy(name))

    for name in gateways + nodes:
        assert not any(map(is_healthy, running.keys() & nodes)), "a node is healthy before the cluster exists"
        start(name)
    eventually("all services are healthy", lambda: all(map(is_healthy, services)))
    http_client = HttpClient(runtime, directory, [f"http://{name}:7680" for name in gateways])
    http_client.verify_refusal_without_users()

    users = runtime.work / "users"
    users.write_text(USER_FILE)
    users.chmod(0o644)
    project = load(directory, f"LOCKD_WEB_USERS={users}")
    restart(gateways)
    http_client.verify_each_gateway()
    client = Client(runtime, ",".join(nodes))
    holder, leader = client.hold(), http_client.lead()
    restart(nodes + gateways)
    client.verify_and_release(holder)
    http_client.verify_and_resign(leader)

    # A client on the host reaches the published ports, but cannot resolve the services' names.
    for name in nodes:
        node = running[name]
        (port,) = services[name]["ports"]
        outsider = Container(runtime, "outsider", {}, ["lockctl", "--endpoints", f"{node.address}:{port['target']}",
                                                       "lock", "job", "--wait", "30s", "--", "true"], dns=False)
        assert outsider.remove() == 0, outsider.log()
    print("ok: a client without DNS takes a lock through each node")
    for name in services:
        stop(name)
