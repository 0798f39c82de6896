# SPDX-License-Identifier: Apache-2.0
"""A release from a connection pool takes effect through a failover, and never frees a later holder's lock."""
import os
import time

from fixture import HOUR_MS, RELEASE, SELECTED, Gateway, SecuredGateway, start_cluster, start_secured_cluster
from processes import eventually, frozen, run_tests
from proxy import Proxy
from resp import refused

LOCK = ("NX", "PX", HOUR_MS)


def delete(key, _):
    return "DEL", key


def compare_and_delete(key, value):
    return "EVAL", RELEASE, 1, key, value


def release_in_failover(connection, words, leader):
    with frozen(leader):
        assert connection(*words) == 1, words
        assert connection("EXISTS", "job") == 0, words


def each_pool():
    """Yields two connections, through one gateway and then through two, a form of the release, and the leader."""
    os.environ["LOCKD_ENDPOINTS"] = cluster.endpoints
    with SecuredGateway(cluster) as gateway, SecuredGateway(cluster) as other:
        for second in gateway, other:
            for release in delete, compare_and_delete:
                with gateway.connect() as one, second.connect() as two:
                    cluster.await_health()
                    leader = cluster.leader()
                    assert one("EXISTS", "job") == two("EXISTS", "job") == 0
                    yield one, two, release, leader


def test_lock_that_another_connection_has_acquired_again():
    for value in "first", "second":
        for one, two, release, leader in each_pool():
            assert one("SET", "job", "first", *LOCK) == "OK"
            assert two.pipeline(release("job", "first"), ("SET", "job", value, *LOCK)) == [1, "OK"]
            same_gateway = one.socket.getpeername() == two.socket.getpeername()
            if value == "first" and release is compare_and_delete and not same_gateway:
                time.sleep(0.1)  # the limit in lockd-redis(1)
            release_in_failover(one, release("job", value), leader)


def test_lock_that_another_connection_has_extended():
    for one, two, release, leader in each_pool():
        assert one("SET", "job", "mine", *LOCK) == "OK"
        assert two("PEXPIRE", "job", HOUR_MS) == 1
        release_in_failover(one, release("job", "mine"), leader)


def test_later_holder_keeps_its_lock():
    """The release succeeds, but its reply is lost, and the node loses its record of it in a restart. The proxy
    reads the requests, so this node has no TLS."""
    def count_checkpoints():
        single.lockctl("lock", "filler", "--", "true")
        return node.log.read_text().count("event=checkpoint")

    proxy = Proxy()
    single = start_cluster(1, "--checkpoint-log-entries=16", proxy=proxy)
    node = single.nodes[0]
    with Gateway() as gateway, gateway.connect() as redis:
        for release in delete, compare_and_delete:
            key = release.__name__
            name = f"redis/0/{key}"
            single.lockctl("lease", "acquire", name, "same", "--ttl=1h")
            assert redis("EXISTS", key) == 1
            proxy.lose_reply(key.encode(), skipped=1, mute=True)
            redis.send(*release(key, "same"))
            eventually(lambda: not proxy.armed, "the release is not sent")
            with frozen(gateway):
                proxy.muted = False
                token = single.lockctl("lease", "acquire", name, "same", "--ttl=1h")
                # The node would apply the release again from its log. The second checkpoint is certain to include it.
                wanted = count_checkpoints() + 2
                eventually(lambda: count_checkpoints() >= wanted, "the node writes no checkpoint")
                node.kill()
                node.start()
            refused(redis.receive(), "UNCERTAIN")
            assert single.show(name)["token"] == token


cluster = start_secured_cluster()
run_tests(globals(), SELECTED)
