# SPDX-License-Identifier: Apache-2.0
"""Scripts with a real cluster and clock. tests/unit/gateways/redis/ tests the sandbox and the other limits."""
from fixture import HOUR_MS, SELECTED, Gateway, start_cluster
from processes import run_tests
from resp import refused


def run(script, *arguments):
    return redis("EVAL", script, 0, *arguments)


def test_refusal_cannot_be_caught_and_changes_nothing():
    refused(run(f"redis.call('psetex', 'key', {HOUR_MS}, 'v') pcall(redis.call, 'get', 'second') return 1"),
            "only one key")
    assert redis("EXISTS", "key") == 0


def test_ttl_can_follow_the_value():
    script = "if redis.call('setnx', 'late', 'v') == 1 then return redis.call('pexpire', 'late', ARGV[1]) end return 0"
    assert [run(script, HOUR_MS), run(script, HOUR_MS)] == [1, 0]


def test_pcall_does_not_see_the_read_of_the_key():
    """The first run of a script stops at its first command, with an error that pcall() catches."""
    assert run("if pcall(redis.call, 'get', 'key') then return 'read' end redis.call('get', 'other')") == b"read"


def test_slow_script_completes():
    assert run("local n = 0 for i = 1, 2000 do n = n + 1 end return n") == 2000


def test_time_limit():
    """Each comparison is one instruction."""
    refused(run("local s = ARGV[1] s = s .. s .. s .. s local t = s .. 'x' while s < t do end", b"\0" * 60000),
            "50 ms of CPU time")


def test_large_result():
    assert len(run("return ARGV[1] .. ARGV[1]", "x" * 100000)) == 200000


def test_cache_limit():
    with Gateway() as other, other.connect() as connection:
        hashes = connection.pipeline(*(("SCRIPT", "LOAD", f"return {i}") for i in range(1024)))
        assert connection.pipeline(*(("EVALSHA", sha, 0) for sha in hashes)) == list(range(1024))
        assert connection("EVALSHA", connection("SCRIPT", "LOAD", "return 1024"), 0) == 1024
        assert connection("SCRIPT", "EXISTS", *hashes[:2]) == [0, 1]
        assert connection("SCRIPT", "LOAD", "return 0") == hashes[0]


start_cluster()
with Gateway() as gateway, gateway.connect() as redis:
    run_tests(globals(), SELECTED)
