# SPDX-License-Identifier: Apache-2.0
"""Starts nodes, gateways and a Redis server for the tests that run.sh runs. run.sh ends the remaining processes."""
import re
import signal
import ssl
import sys
import time
from pathlib import Path

from processes import Cluster, GatewayProcess, Server, eventually
from resp import Connection
from secured import SecuredCluster

BUILD, FOLDER = Path(sys.argv[1]), Path(sys.argv[2])
SELECTED = sys.argv[4:]  # the tests to run; empty for all
_ports = [int(port) for port in sys.argv[3].split()]

# The scripts with which lock libraries release and extend a lock.
RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"
EXTEND = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('pexpire', KEYS[1], ARGV[2]) end return 0"
HOUR_MS = 3600000  # a TTL that outlasts every test


def take_port():
    """Returns a port that no other test uses, even while nothing listens on it."""
    return _ports.pop()


def start_cluster(size=1, *options, proxy=None):
    return Cluster(BUILD, FOLDER, _ports, size, *options, proxy=proxy)


def start_secured_cluster(*options, proxy=None):
    """Starts three nodes, for a test of failover. Its gateways are of the class SecuredGateway."""
    return SecuredCluster(BUILD, FOLDER, _ports, 3, *options, proxy=proxy)


class Gateway(GatewayProcess):
    count = 0

    def __init__(self, *options, files=None):
        Gateway.count += 1
        super().__init__(BUILD / "gateways/redis/lockd-redis", FOLDER / f"gateway{Gateway.count}.log", "--timeout=20s",
                         *options, files=files)

    def reload(self):
        """Returns whether all files were valid."""
        outcome = "reloaded users|reload incomplete"
        count = len(re.findall(outcome, self.log.read_text()))
        self.process.send_signal(signal.SIGHUP)
        return self.await_log(outcome, count + 1)[-1] == "reloaded users"

    def await_idle(self):
        """Fails if the gateway keeps using the CPU."""
        def is_idle():
            before = self.cpu_seconds()
            time.sleep(0.3)
            return self.cpu_seconds() - before < 0.015

        eventually(is_idle, "lockd-redis does not become idle")

    def connect(self, tls=None):
        return Connection(self.port, tls)


class SecuredGateway(Gateway):
    """Has the options that `lockctl setup` writes. Its connections log in as user:app."""

    def __init__(self, cluster, *options, serves_tls=True):
        super().__init__(*cluster.gateway_options("redis", serves_tls), *options)
        self.password = cluster.bearer_token()
        self._tls = ssl.create_default_context(cafile=cluster.ca) if serves_tls else None

    def connect(self):
        connection = super().connect(self._tls)
        assert connection("AUTH", self.password) == "OK"
        return connection


class RedisServer(Server):
    password = ""

    def __init__(self):
        port = _ports.pop()
        super().__init__(["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", "", "--dir", FOLDER],
                         port, FOLDER / "redis.log")

    def connect(self):
        return Connection(self.port)
