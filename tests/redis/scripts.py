# SPDX-License-Identifier: Apache-2.0
"""The sandbox of scripts, its limits, and the rule that a script makes at most one change."""
from fixture import HOUR_MS, SELECTED, Gateway, start_cluster
from processes import run_tests
from resp import Error, refused

TAKE = f"redis.call('set', 'key', 'v', 'px', {HOUR_MS}) "


def run(script, *arguments):
    return redis("EVAL", script, 0, *arguments)


def test_refusal_cannot_be_caught_and_changes_nothing():
    """Redis would execute each of these, so a script that caught the error would go on as it never does in Redis."""
    for code, text in [
        ("redis.pcall('incr', 'key')", "does not support it in scripts"),
        ("redis.pcall('publish', 'channel', 'released')", "a lock that polls"),
        ("redis.pcall('ping')", "does not support it in scripts"),
        ("redis.pcall('set', 'key', 'v', 'pxat', 1)", "use EX or PX"),
        ("redis.pcall('set', 'key', 'v', 'ifdeq', 'digest')", "syntax error"),
        ("redis.pcall('expire', 'key', 100000)", "TTL is too long"),
        ("redis.pcall('set', 'key', 'v')", "needs a TTL"),
        ("redis.pcall('get', 'second')", "only one key"),
        ("redis.call('select', 1) redis.pcall('get', 'key')", "only one key"),
        ("local t = {} for i = 1, 300 do t[i] = 'key' end redis.pcall('del', unpack(t))", "255 arguments"),
        ("cjson.encode({})", "not available"),
        ("redis.sha1hex('')", "not available"),
        ("local at = ('text'):find('x')", "not available"),
        ("unpack({}, 1, 1)", "no range"),
        ("table.insert({}, 1, 1)", "only appending"),
        ("while true do end", "was stopped"),
    ]:
        for script in code, f"pcall(function() {code} end) return 1", f"return pcall(function() {code} end)":
            reply = run(TAKE + script)
            refused(reply, text)
            assert reply.code == "REFUSED" and redis("EXISTS", "key") == 0, script


def test_select_lasts_until_the_script_ends():
    script = f"redis.pcall('select', 0) return redis.call('set', 'shared', 'v', 'nx', 'px', {HOUR_MS})"
    for database, reply in (1, "OK"), (2, None):
        with gateway.connect() as connection:
            assert connection.pipeline(("SELECT", database), ("EVAL", script, 0), ("GET", "shared"), ("MULTI",),
                                       ("EVAL", "redis.call('select', 0)", 0), ("GET", "shared"), ("EXEC",)
                                       ) == ["OK", reply, None, "OK", "QUEUED", "QUEUED", [None, None]]
    assert redis("GET", "shared") == b"v"


def test_ttl_can_follow_the_value():
    script = "if redis.call('setnx', 'late', 'v') == 1 then return redis.call('pexpire', 'late', ARGV[1]) end return 0"
    assert [run(script, HOUR_MS), run(script, HOUR_MS)] == [1, 0]


def test_pcall_does_not_see_the_read_of_the_key():
    """The first run of a script stops at its first command, with an error that pcall() catches."""
    assert run("if pcall(redis.call, 'get', 'key') then return 'read' end redis.call('get', 'other')") == b"read"


def test_missing_functions():
    for name in ("os", "io", "debug", "package", "require", "load", "loadstring", "dofile", "loadfile", "_G", "getfenv",
                 "setfenv", "getmetatable", "setmetatable", "rawset", "collectgarbage", "newproxy", "coroutine",
                 "print", "string.dump", "string.rep", "('').find", "table.sort", "math.random"):
        refused(run(f"return {name}"), "is not available")
    refused(run(b"\x1bLuaQ"), "not bytecode")
    refused(run("return unpack({}, 1, 2^31 - 1)"), "no range")
    refused(run("table.insert({}, -2^31, 1)"), "only appending")


def test_scripts_cannot_affect_each_other():
    for script in "x = 1", "redis = 1", "redis.call = 1", "string.len = 1", "KEYS = 1":
        refused(run(script), "read-only")
    refused(run("table.insert(redis, 1)"), "table expected")
    assert run("KEYS[1] = 'left' ARGV.x = 'left'") is None
    assert run("return {#KEYS, ARGV.x}") == [0]


def test_instruction_limit():
    assert run("local n = 0 for i = 1, 2000 do n = n + 1 end return n") == 2000
    # A slow machine can reach the time limit first.
    for script in ("for i = 1, 200000 do end", "while true do pcall(function() while true do end end) end",
                   "local function f() return f() end f()"):
        refused(run(script), "was stopped")


def test_time_limit():
    """Each comparison is one instruction."""
    refused(run("local s = ARGV[1] s = s .. s .. s .. s local t = s .. 'x' while s < t do end", b"\0" * 60000),
            "50 ms of CPU time")


def test_memory_limit():
    grow = "local s = 'x' for i = 1, ARGV[1] do s = s .. s end "
    assert run(grow + "return #s", 17) == 1 << 17
    refused(run(grow, 22), "more than 1 MiB")
    refused(run(f"pcall(function() {grow} end) return 1", 22), "more than 1 MiB")
    # The garbage of earlier runs neither counts against a script nor raises its limit.
    for i in range(100):
        assert run("local s = ARGV[1] return #(s .. s .. s)", f"{i:100000}") == 300000
    refused(run(grow, 22), "more than 1 MiB")


def test_nesting_limits():
    assert isinstance(run("local function f() f() end f()"), Error)
    refused(run("return " + "(" * 5000), "too many syntax levels")
    assert run("local function f() return pcall(f) end return (f())") == 1
    refused(run("local t = {} t[1] = t return t"), "16 levels")


def test_result_limit():
    assert len(run("return ARGV[1] .. ARGV[1]", "x" * 100000)) == 200000
    refused(run("return ARGV[1] .. ARGV[1] .. ARGV[1]", "x" * 100000), "256 KiB")
    refused(run("local s = ARGV[1] return {s, s, s, s}", "x" * 100000), "256 KiB")
    assert run(r"return redis.status_reply('a\r\n+b')") == "a  +b"


def test_script_size_limit():
    assert run("return 1".ljust(16384)) == 1
    refused(run("return 1".ljust(16385)), "at most 16 KiB")


def test_cache_limit():
    with Gateway() as other, other.connect() as connection:
        hashes = connection.pipeline(*(("SCRIPT", "LOAD", f"return {i}") for i in range(1024)))
        assert connection.pipeline(*(("EVALSHA", sha, 0) for sha in hashes)) == list(range(1024))
        refused(connection("SCRIPT", "LOAD", "return 1024"), "cache is full")
        assert connection("EVAL", "return 1024", 0) == 1024
        assert connection("SCRIPT", "LOAD", "return 0") == hashes[0]


start_cluster()
with Gateway() as gateway, gateway.connect() as redis:
    run_tests(globals(), SELECTED)
