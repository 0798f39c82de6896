# SPDX-License-Identifier: Apache-2.0
"""The lock idiom from end to end, on one node."""
from fixture import RELEASE, SELECTED, Gateway, start_cluster
from processes import run_tests
from resp import refused


def test_a_key_is_a_lock():
    cluster = start_cluster()
    with Gateway() as gateway, gateway.connect() as first, gateway.connect() as second:
        assert first("SET", "job", "a", "NX", "PX", 600000) == "OK"
        assert cluster.show("redis/0/job")
        assert second.pipeline(("SET", "job", "b", "NX", "PX", 600000), ("GET", "job")) == [None, b"a"]
        assert second("EVAL", RELEASE, 1, "job", "b") == 0
        assert first("EVAL", RELEASE, 1, "job", "a") == 1
        assert not cluster.show("redis/0/job")
        refused(second("SET", "job", "b"), "TTL")


run_tests(globals(), SELECTED)
