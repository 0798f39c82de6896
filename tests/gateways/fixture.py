# SPDX-License-Identifier: Apache-2.0
"""Starts nodes and gateways for the tests that run.sh runs, and reads the gateways' metrics."""
import http.client
import os
import sys
from pathlib import Path

from harness import Instance
from processes import PATIENCE, Cluster, GatewayProcess, eventually

BUILD, FOLDER = Path(sys.argv[1]), Path(sys.argv[2])
SELECTED = sys.argv[4:]  # the tests to run; empty for all
PORTS = [int(port) for port in sys.argv[3].split()]
WEB, REDIS = BUILD / "web/lockd-web", BUILD / "gateways/redis/lockd-redis"
METRICS = "--listen-metrics=127.0.0.1:0"
os.chdir(FOLDER)


def start_cluster(*options: str) -> Cluster:
    return Cluster(BUILD, FOLDER, PORTS, 1, *options)


def start_web(*options: str, files: int | None = None) -> Instance:
    writes = [] if "--no-anonymous" in options else ["--act"]
    return Instance(str(BUILD), FOLDER / "web.log", METRICS, *writes, "--timeout=20s", *options, files=files)


def start_redis(*options: str, files: int | None = None) -> GatewayProcess:
    return GatewayProcess(REDIS, FOLDER / "redis.log", METRICS, "--timeout=20s", *options, files=files)


def fetch(gateway: GatewayProcess, path: str = "/metrics", method: str = "GET") -> tuple[int, str]:
    port = int(gateway.await_log(r"serving metrics at http://127.0.0.1:(\d+)/metrics")[0])
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)
    connection.request(method, path)
    with connection.getresponse() as response:
        return response.status, response.read().decode()


def scrape(gateway: GatewayProcess) -> dict[str, float]:
    """The keys lack the prefixes lockd_ and gateway_."""
    lines = [line.rsplit(" ", 1) for line in fetch(gateway)[1].splitlines() if not line.startswith("#")]
    samples = {name.removeprefix("lockd_").removeprefix("gateway_"): float(value) for name, value in lines}
    assert len(samples) == len(lines), "a series appears twice"
    return samples


def await_metric(gateway: GatewayProcess, name: str, value: float | None) -> None:
    eventually(lambda: scrape(gateway).get(name) == value, lambda: f"{name} is {scrape(gateway).get(name)}")
