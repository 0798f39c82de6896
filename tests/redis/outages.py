# SPDX-License-Identifier: Apache-2.0
"""Lost replies and an unreachable cluster. The reply is then either correct or an error, and never nil."""
import socket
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
    """The first request with the key is the read, and the second one is the change."""
    with Gateway() as gateway, gateway.connect() as redis:
        for words, reply in [(("SET", "lossy", "v", *LOCK), "OK"), (("EVAL", EXTEND, 1, "lossy", "v", 600000), 1),
                             (("EVAL", RELEASE, 1, "lossy", "v"), 1)]:
            proxy.lose_reply(b"lossy", skipped=1)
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
        eventually(lambda: ask(gateway, "GET", "doubt") is None, "the acquire is not withdrawn")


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
            refused(ask(gateway, "SENTINEL", "get-master-addr-by-name", "mymaster"), "IDONTKNOW")
            assert b"s_down,master" in ask(gateway, "SENTINEL", "masters")[0]
            gateway.await_idle()
        # Sentinel clients send no commands to this gateway, so it has to notice the recovery by itself.
        eventually(lambda: isinstance(ask(gateway, "SENTINEL", "get-master-addr-by-name", "mymaster"), list),
                   "the gateway stays down")
        eventually(lambda: ask(gateway, "MGET", "held", "free") == [b"v", None], "the locks have changed")


def test_idle_gateway_notices_an_outage():
    with Gateway("--timeout=500ms") as gateway:
        await_service(gateway)
        with killed(*cluster.nodes):
            eventually(lambda: isinstance(ask(gateway, "PING"), Error), "the gateway stays healthy")
        await_service(gateway)


def test_commands_of_clients_that_have_left():
    """A gateway that was frozen finds commands whose clients have given up and have continued elsewhere."""
    with Gateway() as paused, Gateway() as other, other.connect() as redis:
        await_service(paused)
        await_service(other)
        assert redis("SET", "extended", "v", "PX", 600000) == "OK"
        connections = [paused.connect(), paused.connect()]
        assert [connection("PING") for connection in connections] == ["PONG", "PONG"]
        with frozen(paused):
            connections[0].socket.sendall(b"PEXPIRE extended 5000\r\n")
            connections[1].socket.sendall(b"SET abandoned v NX PX 3600000\r\n")
            for connection in connections:
                connection.socket.shutdown(socket.SHUT_WR)
            assert redis("PEXPIRE", "extended", HOUR_MS) == 1
            time.sleep(0.7)  # longer than the gateway waits for a client that closes only its sending side
        for connection in connections:
            with connection:
                reply = connection.receive()
                assert isinstance(reply, Error) and "cancelled" in reply, reply
        assert redis("PTTL", "extended") > HOUR_MS // 2
        eventually(lambda: redis("EXISTS", "abandoned") == 0, "the lock of a client that has left stays held")


def test_start_and_stop_in_an_outage():
    with killed(*cluster.nodes), Gateway("--timeout=100ms") as gateway:
        refused(ask(gateway, "SET", "free", "v", *LOCK), "CLUSTERDOWN")
        gateway.await_idle()


proxy = Proxy()
cluster = start_cluster(proxy=proxy)
cluster.lockctl("lease", "acquire", "long", "--ttl=2h")  # the first long TTL needs an additional request
run_tests(globals(), SELECTED)
