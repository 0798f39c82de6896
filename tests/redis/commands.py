# SPDX-License-Identifier: Apache-2.0
"""What lockd-redis adds to the commands of Redis, and what it refuses. differential.py tests the rest, and
tests/unit/gateways/redis/ has the cases that need no cluster."""
import os
import subprocess
import time

from fixture import BUILD, EXTEND, HOUR_MS, RELEASE, SELECTED, Gateway, start_cluster
from processes import eventually, run_tests
from resp import refused

LOCK = ("NX", "PX", HOUR_MS)


def test_wire_format():
    for protocol, null in (2, b"$-1\r\n"), (3, b"_\r\n"):
        with gateway.connect() as redis:
            hello = redis("HELLO", protocol)
            assert (hello if protocol == 3 else dict(zip(hello[::2], hello[1::2])))[b"proto"] == protocol
            for byte in b"*2\r\n$3\r\nGET\r\n$4\r\nfree\r\n\r\n*0\r\n  mget\tfree \nPING hi\r\nQUIT\r\n":
                redis.socket.sendall(bytes([byte]))
            assert redis.input.read() == null + b"*1\r\n" + null + b"$2\r\nhi\r\n+OK\r\n"


def test_connection_commands():
    assert redis("CLIENT", "SETINFO", "lib-name", "test") == "OK"
    assert redis("CLIENT", "ID") > 0
    assert redis("ROLE") == [b"master", 0, []]
    assert b"\r\nrole:master\r\n" in redis("INFO", "replication")
    refused(redis("AUTH", "secret"), "has no users")


def test_wrong_predictions_are_corrected():
    """After an acquire, a connection assumes that it still holds that lock, and that its next lock is free."""
    with gateway.connect() as first, gateway.connect() as second:
        assert first("SET", "predicted", "first", *LOCK) == "OK"
        assert second("DEL", "predicted") == 1 and second("SET", "predicted", "second", *LOCK) == "OK"
        assert first("EVAL", RELEASE, 1, "predicted", "first") == 0
        assert first("SET", "other", "first", *LOCK) == "OK"
        assert first("SET", "predicted", "first", *LOCK) is None
        assert second("EVAL", "local ms = redis.call('pttl', KEYS[1]) redis.call('del', KEYS[1]) return ms", 1,
                      "predicted") > 60000
        assert first("DEL", "other") == 1


def test_refusals_change_nothing():
    assert redis("SET", "held", "v", *LOCK) == "OK"
    refused(redis("SET", "free", "v", "NX"), "needs a TTL")
    refused(redis("SET", "held", "other", "PX", 5000), "cannot change the value")
    refused(redis("DEL", "held", "free"), "only one key")
    refused(redis("PERSIST", "held"), "ERR unknown command")
    assert redis("MGET", "free", "held") == [None, b"v"] and redis("PTTL", "held") > HOUR_MS / 2


def test_refusals_are_logged_with_a_rate_limit_per_kind():
    with Gateway() as own, own.connect() as connection:
        began = time.monotonic()
        connection.pipeline(*[("SETNX", "job", "v")] * 500, ("SET", "job", "secret", "EX", 25 * 3600),
                            ("EVAL", "redis.call('set', 'job', 'secret')", 0), ("CONFIG", "GET", "save"))
        own.await_log("warning.* from 127.0.0.1 failed: REFUSED the TTL is too long")
        own.await_log("ERR unknown command 'CONFIG'")
        assert 1 <= own.log.read_text().count("needs a TTL") <= 1 + (time.monotonic() - began) / 10
        refused(connection("DEL", "one", "two"), "only one key")
        own.await_log("on redis/0/one failed")
        assert connection("SET", "brief", "secret", "PX", 1000) == "OK"
        own.await_log("redis/0/brief has a TTL of 1000 ms")
        assert "secret" not in own.log.read_text()


def test_largest_arguments():
    assert redis("SET", "k" * 504, "v" * 4096, "NX", "EX", 24 * 3600) == "OK"
    assert redis("MGET", *range(63), "k" * 504) == [None] * 63 + [b"v" * 4096]


def test_comparisons():
    """The Redis server of differential.py is too old for these."""
    assert redis.pipeline(
        ("SET", "compared", "v", "IFNE", "v", "PX", HOUR_MS), ("SET", "compared", "v", "IFEQ", "v", "EX", 7200),
        ("DELEX", "compared", "IFEQ", "x"), ("DELIFEQ", "compared", "x")) == ["OK", "OK", 0, 0]
    assert redis("PTTL", "compared") > HOUR_MS
    assert redis.pipeline(("DELEX", "compared", "IFEQ", "v"), ("EXISTS", "compared")) == [1, 0]


def test_watch_notices_other_clients():
    with gateway.connect() as other:
        for changes in [("PEXPIRE", "watched", HOUR_MS)], [("DEL", "watched")], \
                [("DEL", "watched"), ("SET", "watched", "v", *LOCK)]:
            assert redis("SET", "watched", "v", "PX", HOUR_MS) == "OK" and redis("WATCH", "watched") == "OK"
            other.pipeline(*changes)
            assert redis.pipeline(("WATCH", "watched"), ("MULTI",), ("DEL", "watched"), ("EXEC",))[-1] is None, changes
        assert redis.pipeline(("MULTI",), ("DEL", "watched"), ("EXEC",)) == ["OK", "QUEUED", [1]]


def test_refused_transaction_changes_nothing():
    take = ("SET", "multi", "v", *LOCK)
    for before, queued, text in [
        ([], [take, ("DEL", "second")], "only one key"),
        ([], [take, ("INCR", "multi")], "EXECABORT"),
        ([("WATCH", "multi", "second")], [take], "EXECABORT"),
    ]:
        with gateway.connect() as connection:
            result = connection.pipeline(*before, ("MULTI",), *queued, ("EXEC",))[-1]
            refused(result, text)
            # phpredis would otherwise wait for the elements of an array.
            assert connection("PING") == "PONG" if result.code == "EXECABORT" else connection.has_ended()
        assert redis("EXISTS", "multi") == 0


def test_binary_keys_and_values():
    texts = [b"", b"\0", b"%00", b"%2500", b"%", b"/", b"a//b/", b" ", b"*", b"{a}", "é😀\u2028\u0085".encode(),
             b"\xc3", b"\xed\xa0\x80", b"\r\n", bytes(range(128)), bytes(range(128, 256))]
    assert redis.pipeline(*(("SET", text, text, *LOCK) for text in texts)) == ["OK"] * len(texts)
    assert redis("MGET", *texts) == texts
    assert cluster.show("redis/0/%2500")["value"] == "%2500"
    assert redis.pipeline(*(("EVAL", RELEASE, 1, text, text) for text in texts)) == [1] * len(texts)


def test_databases_and_prefixes():
    with gateway.connect() as last, Gateway("--prefix=app:") as other, other.connect() as prefixed:
        refused(last("SELECT", 65536), "0 to 65535")
        assert last("SELECT", 65535) == "OK"
        for connection, name in (redis, "redis/0/same"), (last, "redis/65535/same"), (prefixed, "app:0/same"):
            assert connection("SET", "same", name, *LOCK) == "OK"
            assert cluster.show(name)["value"] == name


def test_locks_outlast_their_gateway():
    with Gateway() as other, other.connect() as first:
        assert first("SET", "lasting", "v", *LOCK) == "OK"
    assert redis("EVAL", EXTEND, 1, "lasting", "v", HOUR_MS) == 1


def test_fencing_token():
    tokens = []
    for value in "a", "b":
        assert redis("LOCKD.TOKEN", "fenced", value) is None
        assert redis("SET", "fenced", value, *LOCK) == "OK"
        token = redis("LOCKD.TOKEN", "fenced", value)
        assert redis("LOCKD.TOKEN", "fenced", "other") is None
        assert redis("PEXPIRE", "fenced", 2 * HOUR_MS) == 1
        assert redis("EVAL", "return redis.call('lockd.token', KEYS[1], ARGV[1])", 1, "fenced", value) == token
        cluster.lockctl("check", "redis/0/fenced", token.decode())
        assert redis("DEL", "fenced") == 1
        tokens.append(int(token))
    assert tokens[0] < tokens[1]


def test_keys_expire_after_their_ttl():
    began = time.monotonic()
    assert redis("SET", "short", "v", "NX", "PX", 3000) == "OK"
    assert redis("SET", "shortened", "v", *LOCK) == "OK"
    assert redis("SET", "shortened", "v", "XX", "PX", 3000) == "OK"
    eventually(lambda: redis("EXISTS", "short", "shortened") < 2, "no lock expires")
    assert time.monotonic() - began > 3.03
    eventually(lambda: redis("EXISTS", "short", "shortened") == 0, "a lock does not expire")


def test_allowance_for_clock_drift():
    """The lease has the allowance, and PTTL does not."""
    def check(cluster, options, leases):
        with Gateway(*options) as own, own.connect() as connection:
            for ttl, lease in leases.items():
                began = time.monotonic()
                assert connection("SET", "allowance", "v", "PX", ttl) == "OK"
                left = connection("PTTL", "allowance")
                assert ttl - (time.monotonic() - began) * 1000 - 2 <= left <= ttl, (options, ttl, left)
                assert cluster.show("redis/0/allowance")["holder"]["ttl_ms"] == lease, (options, ttl)

    day = 24 * HOUR_MS
    check(cluster, [], {100000: 101002, day - 100000: day - 50000, day: day})
    check(cluster, ["--drift-allowance=25%"], {100000: 125002, 22 * HOUR_MS: 23 * HOUR_MS})
    drifting = start_cluster(1, "--drift-ppm=200000")
    check(drifting, [], {100000: 150020, day: day})
    check(drifting, ["--drift-allowance=60"], {100000: 160002})
    os.environ["LOCKD_ENDPOINTS"] = cluster.endpoints
    for percent in "0", "101", "1.5", "":
        result = subprocess.run([BUILD / "gateways/redis/lockd-redis", f"--drift-allowance={percent}"],
                                capture_output=True, text=True)
        assert result.returncode == 64 and "--drift-allowance" in result.stderr, result


def test_sentinel():
    port = b"%d" % gateway.port
    assert redis("SENTINEL", "get-master-addr-by-name", "any") == [b"127.0.0.1", port]
    assert redis("SENTINEL", "masters")[0][:8] == [b"name", b"mymaster", b"ip", b"127.0.0.1", b"port", port, b"flags",
                                                   b"master"]
    assert [redis("SENTINEL", what, "any") for what in ("sentinels", "replicas", "slaves")] == [[], [], []]
    refused(redis("SENTINEL", "failover", "any"), "ERR unknown subcommand 'failover'")
    with Gateway("--announce=locks.example:1", "--master-name=locks") as other, other.connect() as sentinel:
        assert sentinel("SENTINEL", "get-master-addr-by-name", "locks") == [b"locks.example", b"1"]
        assert sentinel("SUBSCRIBE", "+switch-master") == [b"subscribe", b"+switch-master", 1]
        assert sentinel("PING") == [b"pong", b""]
        assert sentinel("UNSUBSCRIBE", "+switch-master") == [b"unsubscribe", b"+switch-master", 0]
        sentinel("HELLO", 3)
        assert sentinel("SENTINEL", "masters")[0][b"name"] == b"locks"


def test_handshakes_of_current_clients_are_not_logged():
    patterns = "switch-master", "[-+]sdown", "+slave", "+sentinel", "[-+]odown", "+slave-reconf-done"
    with Gateway() as quiet, quiet.connect() as client:
        refused(client("CLIENT", "MAINT_NOTIFICATIONS", "ON", "moving-endpoint-type", "none"), "ERR unknown subcommand")
        assert [client("PSUBSCRIBE", pattern)[2] for pattern in patterns] == [1, 2, 3, 4, 5, 6]
        assert client("PUNSUBSCRIBE", "+slave") == [b"punsubscribe", b"+slave", 5]
    assert "failed" not in quiet.log.read_text(), quiet.log.read_text()


cluster = start_cluster()
with Gateway() as gateway, gateway.connect() as redis:
    run_tests(globals(), SELECTED)
