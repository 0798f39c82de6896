# SPDX-License-Identifier: Apache-2.0
"""limits.py BUILD FOLDER PORTS [TEST...]: several principals exceed the limits of docs/internals/LIMITS.md.

Each limit must cause its documented refusal, and no node may end. The library would queue or repeat these requests, so
the test speaks api/proto/client.proto itself. Other tests cover connections (leaked_clients.sh), watches
(many_watches.sh), waiters (large_sessions.sh) and unsent output (slow_reader.sh).
"""
import contextlib
import itertools
import os
import socket
import ssl
import struct
import sys
from collections import Counter
from pathlib import Path

from processes import PATIENCE, eventually, frozen, run_tests
from secured import SecuredCluster

HELLO, REQUEST, REPLY = 1, 3, 4
HEADER = struct.Struct("<IBQ")
OK, QUEUED, WAIT_EXPIRED, WINDOW, INVALID, LIMIT, BUSY = 0, 1, 3, 10, 11, 12, 13
USERS = "app", "operator", "admin"
TTL_MS = 3600000
# The fields of Request.
FIELDS = {"session": 1, "sequence": 2, "floor": 3, "read_level": 4, "at_least": 5, "open": 10, "keep_alive": 11,
          "acquire": 13, "release": 15, "list": 20, "show": 21, "observe": 24, "unobserve": 25, "backup": 28,
          "take": 30, "set_rule": 42, "park": 111, "window_start": 112}


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def pack(fields):
    """Encodes a message from field numbers and their integers, bytes or messages."""
    def field(number, value):
        if isinstance(value, int):
            return varint(number << 3) + varint(value)
        value = pack(value) if isinstance(value, dict) else value
        return varint(number << 3 | 2) + varint(len(value)) + value

    return b"".join(field(*item) for item in fields.items())


def unpack(body):
    """Of a repeated field, it returns the last element."""
    def number():
        value = 0
        for shift, byte in zip(itertools.count(0, 7), rest):
            value |= (byte & 127) << shift
            if byte < 128:
                return value
        return None

    rest, fields = iter(body), {}
    while tag := number():
        fields[tag >> 3] = bytes(itertools.islice(rest, number())) if tag & 7 == 2 else number()
    return fields


def request(**fields):
    return pack({FIELDS[name]: value for name, value in fields.items()})


def status(reply):
    return reply[1] if reply[:1] == b"\x08" else OK


def statuses(replies):
    return Counter(map(status, replies))


class Connection:
    def __init__(self, node, user):
        files = cluster.files / "users" / user
        context = ssl.create_default_context(cafile=cluster.ca)
        context.load_cert_chain(files / "user.crt", files / "user.key")
        self.socket = context.wrap_socket(socket.create_connection((node.host, node.port), PATIENCE),
                                          server_hostname=node.host)
        self.input = self.socket.makefile("rb")
        self.last_id = 0
        connections.callback(self.close)
        self.send([pack({1: 1, 2: 1, 4: 28, 6: 1})], HELLO)
        assert status(self.receive()[2]) == OK

    def close(self):
        self.input.close()
        self.socket.close()

    def send(self, bodies, kind=REQUEST):
        self.socket.sendall(b"".join(HEADER.pack(len(body) + HEADER.size - 4, kind, self.last_id + i) + body
                                     for i, body in enumerate(bodies, 1)))
        self.last_id += len(bodies)

    def receive(self):
        length, kind, frame_id = HEADER.unpack(self.input.read(HEADER.size))
        return kind, frame_id, self.input.read(length + 4 - HEADER.size)

    def replies(self):
        while True:
            kind, frame_id, body = self.receive()
            if kind == REPLY:
                yield frame_id, body

    def take(self, n):
        return [body for _, body in itertools.islice(self.replies(), n)]

    def ask_all(self, bodies):
        replies = []
        for i in range(0, len(bodies), 2048):
            self.send(bodies[i:i + 2048])
            replies += self.take(len(bodies[i:i + 2048]))
        return replies

    def ask(self, **fields):
        return self.ask_all([request(**fields)])[0]

    def fill(self, body, n):
        """Sends `n` requests that the node cannot answer yet, and returns how many it has admitted."""
        refusals = []
        for i in range(0, n, 2048):
            self.send([body] * min(2048, n - i) + [request(unobserve={1: 1 << 60})])  # answered at once
            refusals += [body for _, body in itertools.takewhile(lambda r: r[0] != self.last_id, self.replies())]
        assert set(statuses(refusals)) <= {BUSY}, statuses(refusals)
        return n - len(refusals)

    def open_session(self):
        return unpack(self.ask(open={1: os.urandom(16), 2: TTL_MS}))[6]


def await_refusal(node, resource, limit, user="app"):
    eventually(lambda: f'resource={resource} limit={limit} who="user:{user}"' in node.log.read_text(), resource)


def future_read(name):
    return request(read_level=1, at_least=1 << 60, show={1: name})


def test_backups():
    for node in cluster.nodes:
        users = ["app"] * 5 + ["operator", "admin"]
        clients = [Connection(node, user) for user in users]
        replies = [client.ask(backup={}) for client in clients]
        assert list(map(status, replies)) == [OK] * 4 + [BUSY, OK, BUSY], replies
        for client, reply in zip(clients, replies):
            assert status(reply) == BUSY or status(client.ask(backup={1: unpack(unpack(reply)[16])[1]})) == OK
        await_refusal(node, "backups", 4)


def test_observers():
    observe = request(observe={1: b"observed"})
    assert statuses(Connection(leader, "app").ask_all([observe] * 65540)) == {OK: 65536, LIMIT: 4}
    assert statuses(Connection(leader, "operator").ask_all([observe] * 6000)) == {OK: 5462, LIMIT: 538}
    assert status(Connection(leader, "admin").ask_all([observe])[0]) == OK
    await_refusal(leader, "observers", 65536)


def test_sizes():
    client = Connection(leader, "app")
    session = client.open_session()
    acquires = [request(session=session, sequence=i, floor=max(1, i - 63), acquire={1: b"big%d" % i, 3: b"v" * 4096})
                for i in range(1, 193)]
    for i in range(0, len(acquires), 64):  # more than one log entry holds
        assert statuses(client.ask_all(acquires[i:i + 64])) == {OK: 64}
    page = client.ask(list={1: b"big"})
    assert unpack(page)[11] and 512 << 10 <= len(page) < 1 << 20, len(page)
    assert status(client.ask(session=session, sequence=300, floor=193, acquire={1: b"a"})) == WINDOW
    for acquire in {1: b"n" * 513}, {1: b"a", 3: b"v" * 4097}:
        assert status(client.ask(session=session, sequence=193, floor=193, acquire=acquire)) == INVALID
    assert status(client.ask(keep_alive={3: b"\1" * 4097})) == INVALID
    assert b"cannot be decoded" in client.ask(take=pack({1: b""}) * 100000)  # it exceeds the arena

    client = Connection(leader, "operator")
    client.socket.sendall(HEADER.pack((1 << 20) + HEADER.size, REQUEST, 2))
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        client.input.read()  # until the node closes the connection


def test_parked_results():
    """The client acknowledges none of the waits that have ended."""
    for user in USERS[:2]:
        client = Connection(leader, user)
        session = client.open_session()
        assert status(client.ask(session=session, sequence=1, floor=1, acquire={1: user.encode()})) == OK
        results = Counter()
        for first in range(2, 12290, 2048):
            client.send([request(session=session, sequence=i, floor=2, park=1, window_start=i,
                                 acquire={1: user.encode(), 2: 1}) for i in range(first, first + 2048)])
            results += statuses(client.take(2 * 2048))
        assert results == {QUEUED: 12288, WAIT_EXPIRED: 12288}, results
        assert status(client.ask(session=session, sequence=12290, floor=2, park=1, window_start=12290,
                                 acquire={1: user.encode(), 2: 1})) == LIMIT


def test_rules():
    for user in USERS[:2]:
        rules = [request(set_rule={1: {1: f"{user}/{i}".encode(), 2: b"user:*", 3: 1}}) for i in range(600)]
        results = statuses(Connection(leader, user).ask_all(rules))
    assert results == {OK: 420, LIMIT: 180}, results  # the cluster began with 4 rules


def test_request_bytes():
    node, read = followers[0], future_read(b"n" * 512)
    admitted = [Connection(node, user).fill(read, n) for user, n in zip(USERS, (30000, 6000, 6000))]
    assert 0 < admitted[2] < admitted[1] < 6000 and 16 << 20 < sum(admitted) * len(read) <= 18 << 20, admitted
    await_refusal(node, "request-bytes", 16 << 20)


def test_requests_releases_and_keep_alives():
    """Without its followers, the leader can answer no release or keep-alive. The reads stay, so this test is last."""
    app = [Connection(leader, "app") for _ in range(5)]
    others = [Connection(leader, user) for user in USERS[1:]]
    releases = {client: request(session=client.open_session(), sequence=1, floor=1, release={1: b"a", 2: 1})
                for client in (app[1], others[0])}
    read, keep_alive = future_read(b"a"), request(keep_alive={3: b"\1" * 4096})

    assert app[0].fill(read, 65540) == 65536
    assert app[1].fill(read, 50000) == 131072 * 7 // 8 - 65536
    assert 131072 // 8 < others[0].fill(read, 24000) < 24000
    assert others[1].fill(read, 1000) == 1000
    await_refusal(leader, "requests", 131072)
    with frozen(*followers):
        assert [client.fill(release, 1030) for client, release in releases.items()] == [1024, 86]
        for client in app + others:
            assert client.fill(keep_alive, 70) == 70
        await_refusal(leader, "releases", 1024)
        await_refusal(leader, "keep-alives", 1 << 20)
    assert len(others[0].take(86)) == 86


def lengthen_timeouts():
    """Afterwards a leader outlasts its frozen followers, and a read waits for minutes. An election would take as long,
    so the leader restarts last and transfers its leadership."""
    first_leader = cluster.leader()
    for node in sorted(cluster.nodes, key=lambda node: node is first_leader):
        if node is first_leader:
            cluster.lockctl("cluster", "transfer")
        node.process.terminate()
        assert node.process.wait(PATIENCE) == 0
        node.command += ["--check-quorum-ms=100000", "--election-ms-min=100000", "--election-ms-max=120000",
                         "--leader-lease=no"]
        node.start()
        cluster.await_health()


def checked(test):
    def run():
        with connections:
            test()
        assert cluster.lockctl("lease", "acquire", test.__name__, f"--ttl={TTL_MS}ms")
        assert all(node.process.poll() is None for node in cluster.nodes)

    return run


connections = contextlib.ExitStack()
cluster = SecuredCluster(Path(sys.argv[1]), Path(sys.argv[2]), list(map(int, sys.argv[3].split())), 3)
try:
    lengthen_timeouts()
    for name in USERS[:2]:
        cluster.lockctl("rule", "set", f"user:{name}", "all")
    leader = cluster.leader()
    followers = [node for node in cluster.nodes if node is not leader]
    run_tests({name: checked(test) for name, test in globals().items() if name.startswith("test_")}, sys.argv[4:])
finally:
    for node in cluster.nodes:
        if node.process.poll() is not None:
            print(node.log.read_text()[-2000:])
        node.kill()
