# SPDX-License-Identifier: Apache-2.0
"""Running gateways serve their users in every way after a forced recovery and after a restore."""
import ssl
import subprocess
from pathlib import Path

from fixture import BUILD, FOLDER, await_metric, start_redis
from harness import LONG_TTL_MS, receive
from processes import eventually
from resp import Connection
from tunnel_fixture import JOB, KEY, Client, Gateway, start_cluster

SWITCHED = "user app now uses that cluster"


def run_lockd(*arguments: str) -> None:
    options = [each for each in node.command[1:] if each.startswith(("--node", "--data", "--peer", "--config"))]
    subprocess.run([BUILD / "lockd/lockd", *arguments, *options, "--yes"], check=True)


def recover() -> None:
    run_lockd("recover")


def restore() -> None:
    Path(f"node{node.port}").rename("lost")
    run_lockd("restore", "backup")


def expect_service(name: str) -> None:
    client("lock", f"tunnel/{name}", "--", "true")
    body = f'{{"name": "http/{name}"}}'.encode()
    with web.send("POST /v1/lease/acquire HTTP/1.1", f"Authorization: Bearer {KEY.token(JOB)}",
                  "Content-Type: application/json", f"Content-Length: {len(body)}", body=body,
                  on=web.connect(tls)) as request:
        assert receive(request)[0] == 200
    assert connection("SET", name, "v", "NX", "PX", LONG_TTL_MS) == "OK"
    for gateway in web, redis:
        await_metric(gateway, "cluster_reachable", 1)


cluster = start_cluster()
node, tls = cluster.nodes[0], ssl.create_default_context(cafile=cluster.ca)
tls.check_hostname = False
cluster.lockctl("backup", str(FOLDER / "backup"))
with Gateway(cluster) as web, start_redis(*cluster.gateway_options("redis", serves_tls=False)) as redis, \
        Connection(redis.port) as connection:
    client = Client(web.settings)
    assert connection("AUTH", cluster.bearer_token()) == "OK"
    expect_service("first")
    for count, replace_cluster in enumerate((recover, restore), 1):
        node.kill()
        replace_cluster()
        node.start()
        eventually(lambda: cluster.attempt("cluster", "resume", "--yes").returncode == 0, "no new cluster")
        # This tunnel normally opens before the gateway switches.
        holder = client.hold("early")
        for each in web, redis:
            each.await_log(SWITCHED, count)
        expect_service(replace_cluster.__name__)
        holder.finish()
        assert holder.output() == "holding\n", holder.output()
    assert "tunnel-ended" not in web.log.read_text(), web.log.read_text()
