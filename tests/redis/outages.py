# SPDX-License-Identifier: Apache-2.0
"""Lost replies and an unreachable cluster. The reply is then either correct or an error, and never nil."""
import os
import socket
import subprocess
import time

from fixture import EXTEND, HOUR_MS, RELEASE, SELECTED, Gateway, start_cluster
from processes import eventually, frozen, killed, run_tests
from proxy import Proxy
from resp import Error, refused

LOCK = ("NX", "PX", HOUR_MS)


def ask(gateway, *words):
    with gateway.connect() as connection:
        return connection(*words)


def await_service(gateway):
    eventually(lambda: ask(gateway, "GET", "free") is None, "the gateway does not serve")


def test_lost_reply_is_recovered():
    """The first request with the key is the read, which a connection can skip to release its own lock."""
    with Gateway() as gateway, gateway.connect() as redis:
        for reads, words, reply in [(1, ("SET", "lossy", "v", *LOCK), "OK"),
                                    (1, ("EVAL", EXTEND, 1, "lossy", "v", 600000), 1),
                                    (0, ("EVAL", RELEASE, 1, "lossy", "v"), 1)]:
            proxy.lose_reply(b"lossy", skipped=reads)
            assert redis(*words) == reply and not proxy.armed, words
        assert redis("EXISTS", "lossy") == 0


def test_unknown_outcome_is_an_error():
    def loses_grant():
        """On a slow machine, the read can use up the timeout."""
        replies.append(ask(gateway, "SET", "doubt", "marked value", *LOCK))
        assert isinstance(replies[-1], Error), replies
        return not proxy.armed

    replies = []
    with Gateway("--timeout=1s") as gateway:
        proxy.lose_reply(b"marked value", mute=True)
        eventually(loses_grant, "the acquire is not sent")
        assert any("may or may not have taken effect" in reply for reply in replies), replies
        proxy.muted = False
        eventually(lambda: ask(gateway, "GET", "doubt") is None, "the unclaimed grant does not end")


def test_grant_without_a_reply_lasts():
    """The client may have found its value through another gateway, so the acquire must not be undone."""
    def loses_grant():
        replies.append(ask(gateway, "SET", "found", "found value", "NX", "PX", 60000))
        return not proxy.armed

    replies = []
    with Gateway("--timeout=1s") as gateway:
        proxy.lose_reply(b"found value", mute=True)
        eventually(loses_grant, "the acquire is not sent")
        refused(replies[-1], "UNCERTAIN")
        proxy.muted = False
        await_service(gateway)
        time.sleep(3)  # longer than an unclaimed grant lasts
        assert cluster.show("redis/0/found")["value"] == "found value"


def test_repeated_change_is_exact():
    """Each change is sent twice, and the first reply is lost."""
    add = "return redis.call('pexpire', KEYS[1], redis.call('pttl', KEYS[1]) + ARGV[1])"
    with Gateway() as gateway, gateway.connect() as redis, gateway.connect() as other:
        assert redis("SET", "twice", "mine", *LOCK) == "OK"
        proxy.lose_reply(b"twice", skipped=1)
        assert redis("EVAL", add, 1, "twice", 600000) == 1 and not proxy.armed
        assert HOUR_MS < redis("PTTL", "twice") <= HOUR_MS + 600000
        assert other.pipeline(("DEL", "twice"), ("SET", "twice", "theirs", *LOCK)) == [1, "OK"]
        proxy.lose_reply(b"twice")
        assert redis("EVAL", RELEASE, 1, "twice", "mine") == 0
        assert redis("GET", "twice") == b"theirs"


def test_outage():
    cluster.lockctl("lease", "acquire", "redis/0/held", "v", "--ttl=1h")
    with Gateway("--timeout=500ms") as gateway:
        await_service(gateway)
        with killed(*cluster.nodes):
            for words in ("SET", "free", "v", *LOCK), ("MGET", "held", "free"), ("EVAL", RELEASE, 1, "held", "v"):
                with gateway.connect() as redis:
                    refused(redis(*words), "CLUSTERDOWN")
                    assert redis.has_ended()
            refused(ask(gateway, "PING"), "CLUSTERDOWN")
            for question in "get-master-addr-by-name", "master":
                refused(ask(gateway, "SENTINEL", question, "mymaster"), "IDONTKNOW")
            assert b"s_down,master" in ask(gateway, "SENTINEL", "masters")[0]
            gateway.await_idle()
        # Sentinel clients send no commands to this gateway, so it has to notice the recovery by itself.
        eventually(lambda: isinstance(ask(gateway, "SENTINEL", "get-master-addr-by-name", "mymaster"), list),
                   "the gateway stays down")
        eventually(lambda: ask(gateway, "MGET", "held", "free") == [b"v", None], "the locks have changed")


def test_idle_gateway_notices_an_outage():
    with Gateway("--timeout=500ms") as gateway, gateway.connect() as subscriber:
        await_service(gateway)
        assert subscriber("PSUBSCRIBE", "[-+]sdown") == [b"psubscribe", b"[-+]sdown", 1]
        with killed(*cluster.nodes):
            eventually(lambda: isinstance(ask(gateway, "PING"), Error), "the gateway stays healthy")
            event = [b"pmessage", b"[-+]sdown", b"+sdown", b"master mymaster 127.0.0.1 %d" % gateway.port]
            assert [subscriber.receive(), subscriber.receive()] == [event, event]
        await_service(gateway)


def test_commands_of_clients_that_have_left():
    """A gateway that was frozen finds commands whose clients have given up and have continued elsewhere."""
    with Gateway() as paused, Gateway() as other, other.connect() as redis:
        await_service(paused)
        await_service(other)
        assert redis("SET", "extended", "v", "PX", 600000) == "OK"
        assert [redis("SET", key, "v", *LOCK) for key in ("deleted", "released", "reentered", "idle")] == ["OK"] * 4
        late = [("PEXPIRE", "extended", 5000), ("SET", "abandoned", "v", *LOCK), ("DEL", "deleted"),
                ("EVAL", RELEASE, 1, "released", "v"), ("EVAL", RELEASE, 1, "reentered", "v")]
        connections = [paused.connect() for _ in late]
        assert all(connection("PING") == "PONG" for connection in connections)
        with frozen(paused):
            for connection, words in zip(connections, late):
                connection.send(*words)
                connection.socket.shutdown(socket.SHUT_WR)
            assert redis("PEXPIRE", "extended", HOUR_MS) == redis("PEXPIRE", "reentered", HOUR_MS) == 1
            for key in "deleted", "released":
                assert redis.pipeline(("DEL", key), ("SET", key, "v", *LOCK)) == [1, "OK"]
            time.sleep(0.7)  # longer than the gateway waits for a client that closes only its sending side
        for connection in connections:
            with connection:
                refused(connection.receive(), "cancelled")
        assert redis("PTTL", "extended") > HOUR_MS // 2
        assert redis("MGET", "abandoned", "deleted", "released", "reentered") == [None, b"v", b"v", b"v"]

        def releases_without_waiting():
            with paused.connect() as connection:
                connection.send("DEL", "idle")
                connection.socket.shutdown(socket.SHUT_WR)
                return connection.receive() == 1

        eventually(releases_without_waiting, "a client that has left cannot release a lock that it held before")


def test_waiting_period_is_not_a_held_lock():
    recovered = start_cluster()
    recovered.lockctl("lease", "acquire", "long", "--ttl=1h")
    with killed(*recovered.nodes):
        node = recovered.nodes[0].command
        subprocess.run([node[0], "recover", "--yes", *(word for word in node[1:] if not word.startswith("--peer"))],
                       check=True, stdout=subprocess.DEVNULL)
    with Gateway() as gateway:
        refused(ask(gateway, "SET", "free", "v", *LOCK), "waiting period")
    os.environ["LOCKD_ENDPOINTS"] = cluster.endpoints


def test_start_and_stop_in_an_outage():
    with killed(*cluster.nodes), Gateway("--timeout=100ms") as gateway:
        refused(ask(gateway, "SET", "free", "v", *LOCK), "CLUSTERDOWN")
        gateway.await_idle()


proxy = Proxy()
cluster = start_cluster(proxy=proxy)
cluster.lockctl("lease", "acquire", "long", "--ttl=2h")  # the first long TTL needs an additional request
run_tests(globals(), SELECTED)
