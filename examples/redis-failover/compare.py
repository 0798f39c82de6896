# SPDX-License-Identifier: Apache-2.0
"""Runs one redis-py program against Redis with a replica, and against lockd. Start it with run.sh.

In both systems, messages between the servers take the same time. The primary or leader is killed just after it has
granted a lock, and the messages that are still under way are lost, as when its host fails.
"""
from __future__ import annotations

import contextlib
import json
import queue
import socket
import subprocess
import sys
import threading
import time
from pathlib import Path
from typing import Any, Callable

import redis  # type: ignore

HOST = "127.0.0.1"
DELAY_MS = 50
TTL_SECONDS = 600

build, folder, free_ports = Path(sys.argv[1]), Path(sys.argv[2]), [int(port) for port in sys.argv[3:]]


def run_clients(port: int, fail_over: Callable[[], int]) -> bool:
    """The program under test. fail_over() returns the port to use afterwards. Returns whether B got A's lock."""
    lock_a = redis.Redis(HOST, port).lock("invoice", timeout=TTL_SECONDS)
    if not lock_a.acquire(blocking=False):
        sys.exit("client A did not get the free lock")
    print(f"  client A acquires the lock for {TTL_SECONDS} s")
    client = redis.Redis(HOST, fail_over())

    granted = bool(client.lock("invoice", timeout=TTL_SECONDS).acquire(blocking=False))
    print(f"  client B tries the lock and {'ACQUIRES it' if granted else 'is refused'}")
    print(f"  the server names client {'A' if client.get('invoice') == lock_a.local.token else 'B'} as the holder")
    return granted


class Link:
    """A TCP relay that delays all data by DELAY_MS."""

    def __init__(self, target: int) -> None:
        self.port, self.target = free_ports.pop(), target
        self.sockets: list[socket.socket] = []
        threading.Thread(target=self.accept, args=[socket.create_server((HOST, self.port))], daemon=True).start()

    def accept(self, listener: socket.socket) -> None:
        while True:
            near = listener.accept()[0]
            try:
                far = socket.create_connection((HOST, self.target))
            except OSError:
                near.close()
                continue
            self.sockets += [near, far]
            for source, sink in (near, far), (far, near):
                sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                under_way: queue.Queue[tuple[float, bytes]] = queue.Queue()
                threading.Thread(target=self.receive, args=[source, under_way], daemon=True).start()
                threading.Thread(target=self.deliver, args=[sink, under_way], daemon=True).start()

    def receive(self, source: socket.socket, under_way: queue.Queue[tuple[float, bytes]]) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                under_way.put((time.monotonic() + DELAY_MS / 1000, data))
        under_way.put((0, b""))

    def deliver(self, sink: socket.socket, under_way: queue.Queue[tuple[float, bytes]]) -> None:
        with contextlib.suppress(OSError):
            for due, data in iter(under_way.get, (0, b"")):
                time.sleep(max(0, due - time.monotonic()))
                sink.sendall(data)
            sink.shutdown(socket.SHUT_RDWR)

    def drop_connections(self) -> None:
        for end in list(self.sockets):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


def start(*command: object) -> subprocess.Popen[bytes]:
    with (folder / "servers.log").open("a") as log:
        return subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def wait_for(what: str, condition: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        with contextlib.suppress(redis.RedisError):
            if result := condition():
                return result
        time.sleep(0.1)
    sys.exit(f"{(folder / 'servers.log').read_text()[-2000:]}\ngave up waiting for {what} after 60 s")


def try_redis() -> bool:
    def start_server(port: int, *options: object) -> subprocess.Popen[bytes]:
        return start("redis-server", "--bind", HOST, "--port", port, "--dir", folder, "--dbfilename", f"{port}.rdb",
                     "--save", "", "--repl-diskless-sync-delay", 0, *options)

    def fail_over() -> int:
        primary.kill()
        link.drop_connections()
        print("  the primary is killed")
        redis.Redis(HOST, replica_port).execute_command("REPLICAOF", "NO", "ONE")
        print("  the replica is promoted, with the command that Sentinel would send")
        return replica_port

    primary_port, replica_port = free_ports.pop(), free_ports.pop()
    primary, link = start_server(primary_port), Link(primary_port)
    version = wait_for("the primary", lambda: redis.Redis(HOST, primary_port).info()["redis_version"])
    start_server(replica_port, "--replicaof", HOST, link.port)
    print(f"Redis {version}: a primary and a replica")
    # Replication must demonstrably work before the grant.
    wait_for("the replica", lambda: redis.Redis(HOST, replica_port).info()["master_link_status"] == "up")
    redis.Redis(HOST, primary_port).set("replicated", 1)
    wait_for("replication", lambda: redis.Redis(HOST, replica_port).get("replicated"))
    return run_clients(primary_port, fail_over)


def try_lockd() -> bool:
    def lockctl(*arguments: str) -> subprocess.CompletedProcess[bytes]:
        return subprocess.run([build / "cli/lockctl", *cluster, *arguments], capture_output=True)

    def find_leader() -> int | None:
        rows = json.loads(lockctl("status", "--json").stdout or "{}").get("nodes", [])
        return max(((row["term"], row["node"]) for row in rows if row.get("role") == "leader"), default=(0, None))[1]

    def fail_over() -> int:
        nodes[leader].kill()
        for link in links.values():
            link.drop_connections()
        print(f"  the leader, node {leader}, is killed")
        print(f"  node {wait_for('a new leader', find_leader)} is elected")
        return port

    port, clients = free_ports.pop(), {node: free_ports.pop() for node in (1, 2, 3)}
    links = {node: Link(free_ports.pop()) for node in clients}
    peers = [f"--peer={node} {HOST}:{links[node].port} {HOST}:{clients[node]}" for node in clients]
    nodes = {node: start(build / "lockd/lockd", f"--node={node}", f"--data={folder}/node{node}", *peers,
                         f"--listen-peer={HOST}:{links[node].target}", f"--listen-client={HOST}:{clients[node]}")
             for node in clients}
    cluster = ["--endpoints=" + ",".join(f"{HOST}:{client}" for client in clients.values()), "--tls-ca=off"]
    print("lockd: three nodes and lockd-redis")
    wait_for("the cluster", lambda: lockctl("health").returncode == 0)
    start(build / "gateways/redis/lockd-redis", f"--listen={HOST}:{port}", "--timeout=20s", *cluster)
    wait_for("lockd-redis", lambda: redis.Redis(HOST, port).exists("invoice") == 0)
    leader = wait_for("a leader", find_leader)
    return run_clients(port, fail_over)


def main() -> int:
    print(f"The client is redis-py {redis.__version__}. Messages between servers take {DELAY_MS} ms.\n")
    on_redis = try_redis()
    print()
    on_lockd = try_lockd()
    print()
    for system, granted_twice in ("Redis", on_redis), ("lockd", on_lockd):
        print(f"{system}: {'TWO HOLDERS, and A has not been told' if granted_twice else 'one holder'}")
    if not on_redis:
        print("This time the grant reached Redis's replica before the failure.")
    return int(on_lockd)


if __name__ == "__main__":
    sys.exit(main())
