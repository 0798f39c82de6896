# SPDX-License-Identifier: Apache-2.0
"""Sends the commands of lock libraries that the tests cannot install to lockd-redis and to redis-server. The scripts
are not those of the libraries, but make the same calls."""
from fixture import HOUR_MS, SELECTED, Gateway, RedisServer, start_cluster
from processes import run_tests
from resp import Error


def check(*steps):
    """Each step is a command and its reply."""
    for server in redis, gateway:
        with server.connect() as connection:
            for words, reply in steps:
                assert connection(*words) == reply, (type(server).__name__, words)


def test_stackexchange_handshake():
    """The library sends these together, ignores most errors, and requires the echo."""
    with gateway.connect() as connection:
        *replies, info, _, tie_breaker, echo = connection.pipeline(
            ("CLIENT", "SETNAME", "host(SE.Redis)"), ("CLIENT", "SETINFO", "lib-name", "SE.Redis"), ("CLIENT", "ID"),
            ("CONFIG", "GET", "databases"), ("SENTINEL", "MASTERS"), ("INFO", "server"), ("CLUSTER", "NODES"),
            ("GET", "__Booksleeve_TieBreak"), ("ECHO", bytes(range(16))))
        assert [isinstance(reply, Error) for reply in replies] == [False, False, False, True, False]
        assert b"redis_mode:standalone" in info and tie_breaker is None and echo == bytes(range(16))


def test_stackexchange_lock():
    def if_owner(*words):
        return [(("WATCH", "dotnet"), "OK"), (("GET", "dotnet"), b"me"), (("MULTI",), "OK"), (words, "QUEUED"),
                (("EXEC",), [1])]

    check((("SET", "dotnet", "me", "EX", 3600, "NX"), "OK"), (("SET", "dotnet", "you", "EX", 3600, "NX"), None),
          *if_owner("EXPIRE", "dotnet", 3600), *if_owner("DEL", "dotnet"),
          (("WATCH", "dotnet"), "OK"), (("GET", "dotnet"), None), (("UNWATCH",), "OK"))


def test_bsm_redislock():
    """A value is a token followed by metadata. A caller that presents the holder's token takes the lock again."""
    same_token = "redis.call('getrange', KEYS[1], 0, ARGV[2] - 1) == ARGV[1]:sub(1, ARGV[2])"
    with_set = ("local done = redis.call('set', KEYS[1], ARGV[1], 'nx', 'px', ARGV[3]) "
                f"return done or {same_token} and redis.call('set', KEYS[1], ARGV[1], 'px', ARGV[3])")
    with_mset = ("local pair = {KEYS[1], ARGV[1]} "
                 f"local done = redis.call('msetnx', unpack(pair)) == 1 or {same_token} and "
                 "redis.call('mset', unpack(pair)) "
                 "return done and redis.call('pexpire', KEYS[1], ARGV[3]) and redis.status_reply('OK')")
    release = "return redis.call('mget', unpack(KEYS))[1] == ARGV[1] and redis.call('del', KEYS[1])"
    for obtain in with_set, with_mset:
        check(*[(("EVAL", obtain, 1, "go", value, 4, HOUR_MS), reply)
                for value, reply in (("mine+data", "OK"), ("your+data", None), ("mine+data", "OK"))],
              (("EVAL", release, 1, "go", "your+data"), None), (("EVAL", release, 1, "go", "mine+data"), 1))


def test_spring_spin_lock():
    obtain = ("local holder = redis.call('get', KEYS[1]) "
              "if not holder then return redis.call('set', KEYS[1], ARGV[1], 'px', ARGV[2]) ~= false end "
              "return holder == ARGV[1] and redis.call('pexpire', KEYS[1], ARGV[2]) == 1")
    check(*[(("EVAL", obtain, 1, "spring", client, HOUR_MS), reply)
            for client, reply in (("me", 1), ("you", None), ("me", 1))],
          (("GET", "spring"), b"me"), (("UNLINK", "spring"), 1))


start_cluster()
redis = RedisServer()
with Gateway() as gateway:
    run_tests(globals(), SELECTED)
