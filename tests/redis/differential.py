# SPDX-License-Identifier: Apache-2.0
"""Sends the same random commands and scripts to lockd-redis and to redis-server, and compares the replies.
SEEDS=FROM..TO selects the seeds.

No key expires during a run. The commands stay within what lockd-redis supports: a held key keeps its value, every key
gets a TTL, and WATCH applies to a key that exists."""
import hashlib
import os
import random
import time

from fixture import EXTEND, HOUR_MS, RELEASE, SELECTED, Gateway, RedisServer, start_cluster
from processes import run_tests
from resp import Error

STEPS = 400
KEYS = [b"a", b"b", b"", b"\0\xff", b"%00", "é".encode()]
VALUES = [b"1", b"token", b"", b"\r\n\0", b"%25"]
BAD_NUMBERS = ["", "x", "1.5", "+1", "01", " 1", "9" * 20]
RESULTS = ["nil", "true", "false", "3.99", "-3.99", "2^53", "'text'", "{}", "{1, nil, 2}", "{1, {true, false, 'a'}}",
           "{ok = 'FINE'}", "{err = 'BAD thing'}", "redis.status_reply('FINE')", "redis.error_reply('BAD thing')",
           "KEYS", "ARGV", "#ARGV", "{unpack(ARGV)}", "tonumber(ARGV[1])", "tostring(1e15)", "table.concat(ARGV, '-')",
           "string.format('%5.2f %s', 1 / 3, 'x')", "ARGV[1]:upper():sub(2)", "math.max(1, math.floor(2.5))",
           "redis.call('get')", "redis.pcall('get')", "redis.call()", "redis.call('get', {})",
           "redis.pcall()", "redis.pcall('get', {})", "type(redis.pcall('get', true))",
           "type(redis.pcall('expire', KEYS[1], 'x').err)", "redis.call('mget', KEYS[1], KEYS[1])",
           "error('text')", "redis.replicate_commands()", "nil + 1", "("]


class Run:
    def __init__(self, seed, ours, theirs):
        self.random, self.ours, self.theirs = random.Random(seed), ours, theirs
        self.began = time.monotonic()

    def pick(self, *choices):
        return self.random.choice(choices)

    def ttl(self, unit_ms, *others):
        if self.random.random() < 0.15:
            return self.pick(0, -1, *others)
        return self.random.randint(1, 18) * HOUR_MS // unit_ms

    def key_command(self, key, value):
        """`value` is the only one that the key may get."""
        unit, unit_ms = self.pick(("EX", 1000), ("px", 1))
        options = [(unit, self.ttl(unit_ms, *BAD_NUMBERS)), *self.pick([], [("NX",)], [("xx",)], [("NX",), ("XX",)])]
        options += self.pick([], [], [("GET",)], [("KEEPTTL",)])
        self.random.shuffle(options)
        return self.pick(
            *[("SET", key, value, *(word for option in options for word in option))] * 3,
            ("SETEX", key, self.ttl(1000, "x"), value), ("psetex", key, self.ttl(1, "x"), value),
            ("EXPIRE", key, self.ttl(1000, *BAD_NUMBERS)), ("PEXPIRE", key, self.ttl(1, *BAD_NUMBERS)),
            ("EXPIRE", key, self.pick(600, 80000, -1), *self.random.sample(["NX", "xx", "GT", "lt"], self.pick(1, 2))),
            ("SET", key, value, "XX", "KEEPTTL"), ("GETDEL", key), ("STRLEN", key), ("TYPE", key),
            ("GETRANGE", key, self.random.randint(-7, 7), self.random.randint(-7, 7)),
            ("GET", key), ("EXISTS", key, key), ("DEL", key), ("UNLINK", key, key))

    def commands(self):
        key = self.pick(*KEYS)
        value = self.theirs("GET", key)
        value = self.pick(*VALUES) if value is None else value
        calls, arguments = [], []
        for _ in range(self.random.randint(1, 4)):
            name, *words = self.key_command(key, value)
            places = "".join(f", ARGV[{len(arguments) + i + 1}]" for i in range(len(words)))
            calls.append(f"(function(r) return type(r) == 'table' and r.err and 'error' or r end)"
                         f"(redis.pcall('{name}'{places}))")
            arguments += words
        if self.random.random() < 0.15:
            return self.transaction(key, value)
        return [self.pick(
            *[self.key_command(key, value)] * 6,
            ("EVAL", f"local results = {{{', '.join(calls)}}} error('after the commands')", 1, key, *arguments),
            ("EVAL", "redis.call('select', ARGV[1]) return redis.call('get', KEYS[1])", 1, key, self.pick(0, 1, "x")),
            *[("EVAL", f"return {{{', '.join(calls)}}}", 1, key, *arguments)] * 3,
            *[("EVAL", f"return {self.pick(*RESULTS)}", 1, key, self.pick("12", "text"), value)] * 3,
            ("SET", key, self.pick(*VALUES), "NX", "PX", HOUR_MS), (self.pick("TTL", "PTTL"), key),
            (self.pick("MGET", "EXISTS"), *self.random.choices(KEYS, k=3)),
            ("EVAL", RELEASE, 1, key, self.pick(*VALUES)), ("EVAL", EXTEND, 1, key, value, self.ttl(1)),
            ("EVALSHA", self.pick(hashlib.sha1(RELEASE.encode()).hexdigest(), "0" * 40), 1, key, value),
            ("EVAL", "return 1", self.pick(-1, 2, "x"), key),
            self.pick(("SCRIPT", "LOAD", RELEASE), ("SELECT", self.pick(0, 1, -1, "x")), ("PING",), ("ECHO", value),
                      ("PING", value), ("EXEC",), ("DISCARD",), ("UNWATCH",),
                      (self.pick("GET", "SET", "DEL", "TTL", "EVAL", "MGET", "SETEX"),), ("SET", key, value, "PX")))]

    def transaction(self, key, value):
        watch = [("WATCH", key), self.key_command(key, value)][:self.pick(0, 1, 2) * self.theirs("EXISTS", key)]
        queued = [self.pick(*[self.key_command(key, value)] * 9, ("EVAL", RELEASE, 1, key, value), ("PING",), ("GET",),
                            ("EVAL", "error('text')", 0), ("MULTI",), ("WATCH", key))
                  for _ in range(self.random.randint(0, 3))]
        if self.random.random() < 0.3:
            queued += [(self.pick("SETNX", "MSET", "MSETNX"), key, value), ("PEXPIRE", key, HOUR_MS)]
        return [*watch, ("MULTI",), *queued, (self.pick("EXEC", "EXEC", "EXEC", "DISCARD"),)]

    def agree(self, words, ours, theirs):
        if isinstance(ours, Error) and isinstance(theirs, Error):
            return ours.code == theirs.code
        if words[0] == "EXEC" and isinstance(ours, list) and isinstance(theirs, list):
            return len(ours) == len(theirs) and all(self.agree(words, *pair) for pair in zip(ours, theirs))
        if words[0] in ("TTL", "PTTL") and isinstance(theirs, int) and theirs >= 0:
            # The two servers have set and read the TTL at different times during this run.
            return abs(ours - theirs) <= (time.monotonic() - self.began + 1) * (1000 if words[0] == "PTTL" else 1)
        return type(ours) is type(theirs) and ours == theirs

    def step(self):
        commands = self.commands()
        for words, ours, theirs in zip(commands, self.ours.pipeline(*commands), self.theirs.pipeline(*commands)):
            assert self.agree(words, ours, theirs), f"{words} in {commands}: {ours!r}, but Redis replies {theirs!r}"


def test_replies_agree():
    first, last = map(int, os.environ.get("SEEDS", "1..6").split(".."))
    start_cluster()
    server = RedisServer()
    for seed in range(first, last + 1):
        print(f"seed {seed}", flush=True)
        with Gateway(f"--prefix={seed}/") as gateway, gateway.connect() as ours, server.connect() as theirs:
            assert theirs.pipeline(("FLUSHALL",), ("SCRIPT", "FLUSH")) == ["OK", "OK"]
            for connection in ours, theirs:
                connection("HELLO", 2 + seed % 2)
            run = Run(seed, ours, theirs)
            for _ in range(STEPS):
                run.step()


run_tests(globals(), SELECTED)
