# SPDX-License-Identifier: Apache-2.0
"""Validates the compose file with docker-compose, and runs the services that it prints."""
import json
from pathlib import Path

from client import Client
from fake_engine import Engine
from http_client import USER_FILE, HttpClient
from procedures import Procedures, verify_restore
from redis_client import RedisClient
from runtime import Container, Runtime, confirm, run
from tls_setup import TlsSetup


def load(directory: Path, *variables: str) -> dict:
    text = run("env", "--unset=LOCKD_WEB_USERS", *variables, "docker-compose", "-f", str(directory / "compose.yaml"),
               "--profile", "redis", "config", "--format", "json")
    return json.loads(text.replace("$$", "$"))


def check_procedures(engine: Engine, procedures: Procedures, client: Client, http_client: HttpClient) -> None:
    select_file, backup, recover, restore, resume, scale_down = procedures.blocks("Procedures with Compose")

    def rebuild_cluster(block: str) -> None:
        procedures.run(select_file + block)
        procedures.run(select_file + resume)
        confirm("all services are healthy", lambda: all(map(engine.is_healthy, engine.services)))
        client.verify_voters(1, 2, 3)

    client.start_cooldown("before-loss")
    token = client.take()
    for name in "lockd-0", "lockd-1":
        engine.stop(name)
    confirm("the quorum is lost", lambda: not engine.is_healthy("lockd-2"))
    rebuild_cluster(recover)
    assert client.has_cooldown("before-loss") and client.take() > token

    procedures.back_up(select_file + backup, client)
    token = client.take()
    rebuild_cluster(restore)
    verify_restore(client)
    http_client.verify_each_gateway()
    assert client.take() > token

    holder = client.hold()
    procedures.run(select_file + scale_down)
    client.verify_voters(1)
    client.verify_and_release(holder)


def check_tls(runtime: Runtime, directory: Path) -> None:
    engines: list[Engine] = []

    def docker(arguments: list[str]) -> str:
        if not engines:
            text = (procedures.directory / "project.json").read_text()
            engines.append(Engine(runtime, json.loads(text.replace("$$", "$"))))
        return engines[0].docker(arguments)

    procedures = Procedures(runtime, directory, docker)
    setup = TlsSetup(runtime, procedures)
    (block,) = procedures.blocks("TLS with Compose")
    # The engine gets the project that the block's variables select. Another project name gives it empty volumes.
    procedures.run('docker() { docker-compose -p tls --profile redis config --format json >project.json; '
                   'stand_in "$@"; }\n' + block)
    setup.verify(*([f"{kind}-{i}" for i in range(3)] for kind in ("lockd", "web", "redis")))
    for name in list(engines[0].running):
        engines[0].stop(name)


def check(runtime: Runtime, directory: Path) -> None:
    engine = Engine(runtime, load(directory))
    services = engine.services
    gateways = [name for name in services if "secrets" in services[name]]
    nodes = [name for name in services if name not in gateways]
    http_gateways, redis_gateways = ([name for name in gateways if name.startswith(kind)] for kind in ("web", "redis"))
    assert len(http_gateways) == len(redis_gateways) == len(nodes)

    for name in gateways + nodes:
        assert not any(map(engine.is_healthy, engine.running.keys() & nodes)), "a node is healthy without a cluster"
        engine.start(name)
    confirm("all services are healthy", lambda: all(map(engine.is_healthy, services)))
    http_client = HttpClient(runtime, directory, [f"http://{name}:7680" for name in http_gateways])
    http_client.verify_refusal_without_users()
    redis_client = RedisClient(runtime, redis_gateways)
    redis_client.verify_refusal_without_users()

    users = runtime.work / "users"
    users.write_text(USER_FILE)
    users.chmod(0o644)
    engine.project = load(directory, f"LOCKD_WEB_USERS={users}")
    engine.restart(gateways)
    http_client.verify_each_gateway()
    redis_client.verify_each_gateway()
    client = Client(runtime, ",".join(nodes))
    holder, leader = client.hold(), http_client.lead()
    engine.restart(nodes + gateways)
    client.verify_and_release(holder)
    http_client.verify_and_resign(leader)

    # A client on the host reaches the published ports, but cannot resolve the services' names.
    for name in nodes:
        node = engine.running[name]
        (port,) = services[name]["ports"]
        outsider = Container(runtime, "outsider", {}, ["lockctl", "--endpoints", f"{node.address}:{port['target']}",
                                                       "lock", "job", "--wait", "60s", "--", "true"], dns=False)
        assert outsider.remove() == 0, outsider.log()
    print("ok: a client without DNS takes a lock through each node")
    check_procedures(engine, Procedures(runtime, directory, engine.docker), client, http_client)
    for name in list(engine.running):
        engine.stop(name)
    check_tls(runtime, directory)
