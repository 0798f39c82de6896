#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""rules.py BUILD go|java|node|python [RULE...]: the rules of lists, batches and retries, in virtual time."""
import collections
import functools
import itertools
import json
import os
import random
import subprocess
import sys
import time
import traceback
from pathlib import Path
from unittest import mock

from simulation import GRANT, HANG_MS, NO_LISTS, Simulation, failure

HERE = Path(__file__).resolve().parent
SEED = int(os.environ.get("SEED", 1))
ACTIONS = "acquire", "renew", "release"
RULES = {}
HAS_BATCHES = sys.argv[2:3] != ["python"]


def rule(function):
    RULES[function.__name__] = function


def batch_rule(function):
    if HAS_BATCHES:
        rule(function)


def python_rule(function):
    if not HAS_BATCHES:
        rule(function)


def together(count, finish, start=0):
    return [(start, finish)] * count


def spread(count, finish):
    """The renewals of these locks are due at different times."""
    return [(i * 2000 // count, finish) for i in range(count)]


def spread_singly(count, finish):
    """The first two locks reveal that the gateway has no lists. A refused list would align the renewals of the rest."""
    return together(2, finish) + [(2010 + start, finish) for start, _ in spread(count - 2, finish)]


def during(begin, end, respond):
    return lambda request: respond(request) if begin <= request.time < end else request.serve()


def assert_results(run, **expected):
    assert run.results == expected, dict(run.results)


@rule
def lone_requests(simulate):
    run = simulate([(0, 5000)])
    assert_results(run, ok=1)
    assert [x.kind for x in run.requests] == ["single"] * 4, run.requests


@rule
def renewal_interval(simulate):
    """A lease counts from the sending of its request, so a slow response must not postpone the next renewal."""
    def intervals(respond):
        run = simulate([(0, 9000)], respond)
        assert_results(run, ok=1)
        return gaps([x.time for x in run.attempts("acquire")[-1:] + run.attempts("renew")])

    slow = intervals(lambda request: request.serve(delay=800))
    assert len(slow) >= 4 and all(1950 <= ms <= 2005 for ms in slow), slow
    # A grant after a wait in the queue is fresh.
    queued = intervals(grant_at([1500]))
    assert 3400 <= queued[0] <= 3505, queued


def gaps(times):
    return [later - earlier for earlier, later in zip(times, times[1:])]


def renewal_times(run, lock):
    return [x.time for x in run.attempts("renew") if x.lock == lock]


def for_lists(respond, begin=0, end=float("inf")):
    return during(begin, end, lambda request: respond(request) if request.kind == "list" else request.serve())


def results_of_list(request, results):
    return [(request.time + 1, 200), (request.time + 1, json.dumps({"leases_ms": results}))]


@rule
def one_list(simulate):
    """The locks are acquired at different times. The last has a TTL of a minute, so it is due after 12 s."""
    def answer(attempt):
        return 2, 200, {**GRANT[1], **({"ttl_ms": 60_000, "lease_ms": 59_000} if attempt.lock == 100 else {})}

    run = simulate(spread(100, 19_000) + [(0, 19_000)], lambda request: request.serve(answer))
    assert_results(run, ok=101)
    requests = [x for x in run.requests if 3000 <= x.time < 19_000]
    assert [(x.kind, len(x.attempts) >= 100) for x in requests] == [("list", True)] * 8, run.times(None, 3000, 19_000)
    assert all(x.body == {"name": str(x.lock), "token": "1"} for x in run.attempts("renew"))
    assert len(times := renewal_times(run, 100)) == 1 and 9700 <= times[0] <= 12_005, times


@rule
def long_lists(simulate):
    """Simulation checks the limits of each list."""
    run = simulate(together(1100, 7000), end=5000)
    requests = [x for x in run.requests if 3000 <= x.time < 5000]
    assert [x.kind for x in requests] == ["list"] * 2, run.times(None, 3000, 5000)
    assert sorted(x.lock for request in requests for x in request.attempts) == list(range(1100))


@rule
def late_list(simulate):
    """One copy of the first list is answered after 1.5 s, and no other. A release shows whether a lease was valid."""
    for copy, valid_until in (0, 10_900), (1, 11_900):
        def respond(request):
            if request.attempts and request.attempts[0].action == "renew":
                is_answered = request.kind == "list" and request.attempts[0].number == copy
                return request.serve(lambda _: (1500, *GRANT)) if is_answered else request.hang()
            return request.serve()

        run = simulate([(0, valid_until - 100), (0, valid_until + 50), (0, valid_until + 50)], respond)
        assert_results(run, ok=1, lost=2)


@rule
def stalled_group(simulate):
    """From 3 s on, the group of 20 locks has no quorum. That of the other ten is not affected."""
    def answer(attempt):
        is_stalled = attempt.action == "renew" and attempt.lock >= 10
        return (5000, *failure(504, "DEADLINE")) if is_stalled else (2, *GRANT)

    for end, results in (8000, {"ok": 30}), (30_000, {"ok": 10, "lost": 20}):
        run = simulate(together(30, 20_000), during(3000, end, lambda request: request.serve(answer)))
        assert_results(run, **results)
        assert all(max(gaps(renewal_times(run, lock) + [20_000])) <= 2005 for lock in range(10)), renewal_times(run, 0)
        assert {x.kind for x in run.requests if 3000 <= x.time < 10_000} == {"list"}
        assert 4100 < renewal_times(run, 10)[2] <= 4260, renewal_times(run, 10)

    # Each response answers only one entry, and arrives at once.
    run = simulate(together(5, 3000), for_lists(lambda x: results_of_list(x, [9900] + [-1] * (len(x.attempts) - 1))))
    assert_results(run, ok=5)
    requests = [x for x in run.requests if 1000 <= x.time < 3000]
    assert [len(x.attempts) for x in requests] == [5, 4, 3, 2, 1], requests
    assert all(50 <= ms <= 105 for ms in gaps([x.time for x in requests])), run.times(None, 1000, 3000)


@rule
def ended_lease_in_list(simulate):
    """At 3 s, lock 0 is revoked and lock 1 is recalled. The single renewal that reveals the revocation is slow."""
    def respond(request):
        answers = {0: (2 if request.kind == "list" else 900, *failure(409, "NOT_HOLDER")),
                   1: (2, 200, {**GRANT[1], "recalled": True})}
        return request.serve(lambda attempt: answers.get(attempt.lock, (2, *GRANT)))

    run = simulate(together(10, 15_000), during(3000, 20_000, respond))
    assert_results(run, ok=9, lost=1)
    first = run.times("list", 3000)[0]
    alone = [x for request in run.requests if request.kind != "list" for x in request.attempts if x.action == "renew"]
    assert sorted(x.lock for x in alone if x.time <= first + 15) == [0, 1] and {x.lock for x in alone} == {0, 1}, alone
    assert renewal_times(run, 0)[-1] <= first + 15, renewal_times(run, 0)
    for lock in range(1, 10):
        assert max(gaps(renewal_times(run, lock) + [15_000])) <= 2005, (lock, renewal_times(run, lock))


@rule
def malformed_list(simulate):
    """The responses have one element too few or too many in turn. None of them renews a lease."""
    sizes = itertools.cycle([2, 4])
    run = simulate(together(3, 12_000), for_lists(lambda x: results_of_list(x, [9900] * next(sizes))))
    assert_results(run, lost=3)
    assert len(run.times("list", end=3000)) > 2, run.times("list")


@rule
def unanswered_list(simulate):
    """A long list is expensive, so its attempts become frequent only in the last two hedge delays of its leases."""
    run = simulate(together(101, 12_000), for_lists(lambda x: x.hang(), begin=3000))
    assert_results(run, lost=101)
    assert len(run.times("list", 3000, 8800)) == 5 and len(run.times("list", 8800, 10_900)) >= 8, run.times("list")

    # The attempts end with the release of the last lease.
    run = simulate([(0, 4500), (0, 6500)], for_lists(lambda x: x.hang(), begin=3000))
    assert_results(run, ok=2)
    assert run.times("list", 4600) and 5500 < renewal_times(run, 1)[-1] <= 6500, renewal_times(run, 1)


@rule
def refused_lists(simulate):
    """Each refusal is followed by a minute of single renewals. An outage is not."""
    def respond(request):
        if (status := next(statuses, None)) == "gateway":
            return [(request.time + 1, NO_LISTS[0]), (request.time + 1, json.dumps(NO_LISTS[1]))]
        return request.reject(status) if status else request.serve()

    outages, refusals = [401, None, 404, None, 408, None, 429, None, 502, None], ["gateway", 400, 403, 413, 500]
    statuses = iter(outages + refusals)
    run = simulate(together(3, 340_000), for_lists(respond), end=341_000)
    assert_results(run, ok=3)
    lists = run.times("list")
    alone = [x for request in run.requests if request.kind != "list" for x in request.attempts if x.action == "renew"]
    assert len(lists) > len(outages + refusals) + 2, lists
    for status, begin, end in zip(refusals, lists[len(outages):], lists[len(outages) + 1:]):
        assert 60_000 <= end - begin <= 62_100, (status, begin, end)
        assert {x.lock for x in alone if begin <= x.time <= begin + 15} == {0, 1, 2}, (status, begin)
    assert lists[len(outages)] <= alone[0].time and alone[-1].time < lists[len(outages + refusals)], lists


def first_polls(run, begin):
    """The first attempt of each acquire that starts from that time on."""
    firsts = {x.body["request_id"]: x for x in reversed(run.attempts("acquire"))}
    return sorted((x for x in firsts.values() if x.time >= begin), key=lambda x: x.time)


def grant_at(times):
    """Grants lock 0 to the n-th acquire at the n-th time, and to any further one at once."""
    turns, due = iter(times), {}

    def answer(attempt):
        if attempt.action != "acquire" or attempt.lock != 0:
            return 2, *GRANT
        if (request_id := attempt.body["request_id"]) not in due:
            due[request_id] = next(turns, 0)
        left = max(due[request_id] - attempt.time - 1, 2)
        wait_ms = attempt.body["wait_ms"]
        if left > wait_ms:
            return wait_ms, 202, {"held": False}
        return left, 200, {**GRANT[1], "lease_ms": 9900 + left}

    return lambda request: request.serve(answer)


@rule
def contended_lock(simulate):
    def poll_after(wait_ms, *jobs):
        run = simulate([(0, 0, 0), *jobs], grant_at([wait_ms]), end=9000)
        assert_results(run, ok=1 + len(jobs))
        return [x.body["wait_ms"] for x in first_polls(run, 1)]

    # The wait is used once, and only for its lock. The next wait is so short that the one after it polls briefly.
    assert poll_after(40, (110, 0, 1), (120, 0, 0), (121, 0, 0), (200, 0, 0)) == [20, 160, 20, 20]
    assert poll_after(10, (50, 0, 0)) == [20]
    assert poll_after(100, (1110, 0, 0)) == [20]

    # Even after a long wait, the failover from a hung gateway takes little more than the hedge delay.
    answer = grant_at([2000])
    run = simulate([(0, 0, 0), (2100, 0, 0)], lambda x: x.hang() if x.time == 2100 else answer(x), end=9000)
    assert [(x.time, x.body["wait_ms"]) for x in run.attempts("acquire", 2100)] == [(2100, 200), (3300, 20)]


@rule
def many_contenders(simulate):
    # A burst opens few connections outside the window.
    run = simulate([(0, 0, 0)] * 100 + [(1100, 0, 0)] * 100, grant_at([1000] * 100), end=9000)
    assert_results(run, ok=200)
    assert sum(x.body["wait_ms"] > 20 for x in first_polls(run, 1100)) == 32

    # Callers that have queued again with a long poll do not delay the admission of another acquire.
    grants = [2000 + i // 2 for i in range(300)]
    jobs = [(0, 0, 0)] * 300 + [(time + 5, 0, 0) for time in grants] + [(2170, 0, 1)]
    run = simulate(jobs, grant_at(grants + [5000] * 300), end=9000)
    assert_results(run, ok=601)
    assert all(x.body["wait_ms"] > 20 for x in first_polls(run, 2000) if x.lock == 0)
    assert [x.time for x in run.attempts("acquire") if x.lock == 1] == [2170]


def two_gateways(scheme="https"):
    return mock.patch.dict(os.environ, URLS=f"{scheme}://127.0.0.1,{scheme}://127.0.0.2")


@rule
def gradual_start(simulate):
    def starts(calls, delays, begin=0):
        """Returns when each acquire was first sent. The responses take these times in turn."""
        turns = itertools.cycle(delays)
        run = simulate([(0, 0)] * (begin > 0) + together(calls, 0, begin), lambda request: request.serve(
            lambda attempt: (next(turns) if attempt.action == "acquire" else 2, *GRANT)), end=60_000)
        assert_results(run, ok=calls + (begin > 0))
        return [x.time - begin for x in first_polls(run, begin)]

    def rounds(times):
        return len([ms for ms in gaps(times) if ms > 20]) + 1

    # Under load, the times vary. The client then has one request at a time, and pauses after a slow one.
    loaded = [900, 200, 500, 700, 350, 600, 300, 800]
    delays = [900, 700, 150, *loaded]
    expected = [ms * 3 if ms > 400 else ms for ms in delays]
    times = starts(12, delays)
    assert all(0 <= ms - least < 10 for ms, least in zip(gaps(times), expected)), times
    # Prompt responses, and those that are only far away, double the number in each round.
    assert rounds(times := starts(31, [50])) == 5, times
    assert rounds(times := starts(32, [400])) == 6, times
    assert rounds(times := starts(8, [900])) == 2, times
    assert sum(ms < 100 for ms in starts(330, loaded)) == 10
    assert rounds(times := starts(20, loaded, begin=30_100)) == 1, times

    # An acquire without a response makes room for another after 5 s.
    run = simulate(together(20, 0), lambda request: request.hang(), end=12_000)
    assert [round(x.time, -2) for x in first_polls(run, 0)] == [0, 5000, 10_000], first_polls(run, 0)


@rule
def overdue_acquire(simulate):
    """One lock is held at the first gateway, and no gateway answers the acquire of another."""
    def answer(attempt):
        return HANG_MS if attempt.lock else 2, *GRANT

    with two_gateways():
        run = simulate([(0, 9000), (500, 9000)], lambda request: request.serve(answer), end=8000)
    assert [round(x.time, -2) for x in run.attempts("acquire", 500, 6000)] == [500, 1500, 4500, 5600], run.requests
    renewals = [x.host for x in run.requests if x.attempts and x.attempts[0].action == "renew"]
    assert len(renewals) >= 3 and set(renewals) == {"127.0.0.1"}, renewals


@rule
def spare_requests(simulate):
    def spares(finish, ttl_ms=10_000):
        grant = {**GRANT[1], "ttl_ms": ttl_ms, "lease_ms": ttl_ms}
        run = simulate([(0, finish)], lambda x: x.reject(503) if x.kind == "spare" else x.serve(
            lambda _: (2, 200, grant)), end=finish + 50_000)
        assert_results(run, ok=1)
        assert all((x.kind == "spare") == (x.host == "127.0.0.2") for x in run.requests), run.requests
        return run.times("spare")

    with two_gateways():
        runs = [spares(70_000) for _ in range(8)]
        for times in runs:
            assert len(times) >= 3 and times[0] < 24_100 and times[-1] < 70_000, times
            assert all(20_000 <= ms < 22_100 for ms in gaps(times)), times
        assert len({times[0] // 1000 for times in runs}) > 1, runs
        assert not spares(1900) and not spares(70_000, ttl_ms=50_000)
    with two_gateways("http"):
        assert not spares(70_000)
    with mock.patch.dict(os.environ, URLS="https://127.0.0.1"):
        assert not spares(70_000)


@rule
def spare_after_move(simulate):
    """The first gateway drains from 25 s on. A connection to it would end with it."""
    def respond(request):
        is_refused = request.kind == "spare" or request.host == "127.0.0.1" and request.time > 25_000
        return request.reject(503) if is_refused else request.serve()

    with two_gateways():
        runs = [simulate([(0, 70_000)], respond, end=75_000) for _ in range(8)]
    firsts = [run.times("spare", 28_000)[0] for run in runs]
    assert all(45_000 < ms < 69_000 for ms in firsts) and len({ms // 1000 for ms in firsts}) > 1, firsts


@python_rule
def slow_handshakes(simulate):
    """The handshakes of 200 waiters occupy the client's thread for longer than a TTL. One other lock is held."""
    with mock.patch.dict(os.environ, HANDSHAKE_MS="150"):
        run = simulate([(0, 65_000, 1)] + [(500, 0, 0)] * 200, grant_at(range(60_000, 62_000, 10)))
    assert_results(run, ok=201)
    polls = collections.defaultdict(list)
    for poll in run.attempts("acquire"):
        polls[poll.body["request_id"]].append(poll.time)
    pause = max(ms for times in polls.values() for ms in gaps(times))
    assert pause < 10_000, f"a waiter would lose its queue position: {pause}"


@batch_rule
def slow_batch(simulate):
    """The answers of a batch take many hedge delays, but keep arriving. Those of the second burst stop."""
    def answer(attempt):
        if attempt.action != "acquire" or not attempt.batched or attempt.number > 0:
            return 2, *GRANT
        return HANG_MS if attempt.time > 39_000 and attempt.index > 40 else attempt.index * 50, *GRANT

    run = simulate(together(100, 100) + together(132, 38_000, start=31_000) + together(132, 46_000, start=40_000),
                   during(31_000, 50_000, lambda request: request.serve(answer)))
    assert_results(run, ok=364)
    assert max(x.index for x in run.attempts("acquire", 31_000, 39_000)) > 40
    copies = [x.time for x in run.attempts("acquire") if x.number > 0]
    assert copies and 43_000 <= min(copies) and max(copies) < 43_100, copies


@batch_rule
def refused_batches(simulate):
    """Probes succeed, but no batch does."""
    for status in 404, 413, 500:
        run = simulate(together(100, 40_000), lambda x: x.reject(status) if x.kind == "batch" else x.serve(),
                       has_lists=False)
        assert_results(run, ok=100)
        assert run.times("batch") and 1 <= len(run.times("probe", 22_000)) <= 2, (status, run.times("probe"))
        batched = collections.Counter(x.batched for x in run.attempts("renew", 22_000))
        assert batched[True] < batched[False] / 2, (status, batched)


@batch_rule
def single_retries(simulate):
    """A load balancer sends the batches to a gateway that is cut off from the cluster."""
    def answer(attempt):
        return (2, *failure(503, "UNREACHABLE")) if attempt.batched else (100, *GRANT)

    run = simulate(together(30, 3000), during(3000, 9000, lambda request: request.serve(answer)), has_lists=False)
    assert_results(run, ok=30)
    retries = [x for x in run.attempts("release") if x.number > 0]
    assert len(retries) > 20 and not any(x.batched for x in retries), retries


@batch_rule
def late_renewals_slow_acquires(simulate):
    """One lock is held, and its renewal at 32 s is answered at 33.5 s or in time. No other acquire is answered."""
    def admitted_each_second(renewal_ms):
        def answer(attempt):
            return HANG_MS if attempt.lock else renewal_ms if 31_000 < attempt.time < 33_500 else 2, *GRANT

        jobs = together(1, 39_000) + together(100, 1) + together(600, 39_000, start=33_600)
        run = simulate(jobs, during(31_000, 39_000, lambda request: request.serve(answer)), end=36_500)
        return [sum(x.number == 0 for x in run.attempts("acquire", at, at + 1000)) for at in (33_550, 34_550, 35_550)]

    assert (counts := admitted_each_second(2)) == [256, 256, 88], counts
    assert (counts := admitted_each_second(1500)) == [8, 8, 256], counts


@rule
def hung_gateway(simulate):
    """A load balancer sends half of all requests to a gateway that hangs, is cut off from the cluster or is down."""
    faults = {"hung": lambda x: x.hang(), "cut off": lambda x: x.serve(lambda _: (HANG_MS, *GRANT)),
              "down": lambda x: x.reject(502)}
    for fault, locks, feature in [("hung", 1, "lists"), ("hung", 100, None),
                                  *itertools.product(faults, [100], ["lists", "batches"])]:
        def respond(request):
            # Retries have jitter, so without a limit some run would draw only failures for one renewal.
            is_faulty = chance.random() < 0.5 and all(failures[x.lock] < 16 for x in request.attempts)
            for attempt in request.attempts:
                failures[attempt.lock] = failures[attempt.lock] + 1 if is_faulty else 0
            if is_faulty and 3000 <= request.time < 33_000:
                return faults[fault](request)
            return request.serve() if feature or request.kind == "single" else request.reject(404)

        chance, failures = random.Random(SEED), collections.Counter()
        run = simulate((spread if feature == "lists" else spread_singly)(locks, 45_000), respond,
                       has_lists=feature == "lists")
        assert run.results == {"ok": locks}, (fault, locks, feature, dict(run.results))


@batch_rule
def hung_probes(simulate):
    """The first two probes go to a hung gateway."""
    hung = iter([True, True])
    run = simulate(spread_singly(400, 7000),
                   lambda x: x.hang() if x.kind == "probe" and next(hung, False) else x.serve(), has_lists=False)
    assert run.times("batch", end=run.times("probe")[0] + 1000), run.times("probe")


@rule
def urgent_renewals(simulate):
    """Nothing is answered. The attempts are frequent only while they can save the lease."""
    batched = [(100, False)] if HAS_BATCHES else []  # the window limits single requests
    for locks, has_lists in (1, True), (100, True), *batched:
        run = simulate(together(locks, 30_000), during(3000, 30_000, lambda x: x.hang()), has_lists=has_lists)
        assert_results(run, lost=locks)
        for begin, end, fewest, most in (3000, 5900, 2, 2), (3000, 10_900, 18, 28), (12_000, 29_000, 1, 17):
            counts = collections.Counter(x.lock for x in run.attempts("renew", begin, end)).values()
            assert fewest <= min(counts) and max(counts) <= most, (locks, has_lists, begin, end, set(counts))


@rule
def slow_gateways(simulate):
    """Every request takes this long, before or after its acknowledgement. The rates are per lock and second."""
    acknowledged = [(1100, 1, 2800, 1.2)] if HAS_BATCHES else []
    for locks, before, after, rate_max in [(100, 1800, 0, 1), (100, 2800, 0, 2.5), *acknowledged]:
        run = simulate(together(locks, 15_000),
                       during(3000, 13_000, lambda x: x.serve(lambda _: (after, *GRANT), before)), has_lists=False)
        assert_results(run, ok=locks)
        assert (rate := len(run.attempts("renew", 3000, 13_000)) / locks / 10) <= rate_max, (before, after, rate)


@rule
def throttling_proxy(simulate):
    run = simulate(spread(100, 20_000), during(8000, 12_000, lambda x: x.reject(429)))
    assert_results(run, ok=100)
    assert len(run.times(None, 8000, 12_000)) <= 14 and run.times("list", 12_000), run.times(None, 8000, 14_000)
    run = simulate(spread_singly(100, 20_000), during(8000, 12_000, lambda x: x.reject(429)), has_lists=False)
    assert_results(run, ok=100)
    if HAS_BATCHES:
        assert (count := len(run.times(None, 8000, 12_000))) <= 20 < len(run.times(None, 4000, 8000)), count
    assert not run.times("probe", 8000)
    run = simulate([(0, 20_000)], lambda x: x.reject(429) if x.time < 4000 else x.serve())
    assert_results(run, ok=1)
    assert len(run.times(end=4000)) <= 7, run.times()


@rule
def acquires_at_a_limit(simulate):
    """Until 10 s, a limit refuses all acquires but the first poll of lock 0, and a late one for lock 1."""
    def answer(attempt):
        if attempt.action != "acquire" or attempt.lock == 1:
            return 2, *GRANT
        return (20, 202, {"held": False}) if attempt.lock == attempt.number == 0 else (2, *failure(503, status))

    for status, calls, rate_max in ("LIMIT", 1, 2), ("LIMIT", 300, 41), ("BUSY", 300, 41):
        run = simulate([(0, 0), (7000, 0)] + together(calls, 0), during(0, 10_000, lambda x: x.serve(answer)))
        assert_results(run, ok=2 + calls)
        locks = [x.lock for x in run.attempts("acquire", 5000, 10_000)]
        assert (rate := sum(lock > 1 for lock in locks) / 5) <= rate_max, (status, calls, rate)
        assert locks.count(0) >= 4, "a waiter would lose its queue position"
        assert run.ends[1] < 7020, "a new call has waited for the refused ones"
        assert max(run.ends.values()) < 11_100, (status, calls, max(run.ends.values()))


@rule
def proxy_outage(simulate):
    """Every request fails at once for 4 s. With batches, the client sends fewer requests than before."""
    for status, has_lists in itertools.product((404, 503, "reset", "certificate"), (True, False)):
        run = simulate(spread_singly(100, 18_000), during(8000, 12_000, lambda x: x.reject(status)),
                       has_lists=has_lists)
        assert_results(run, ok=100)
        count = len(run.times(None, 8000, 12_000))
        if has_lists:
            assert count <= 50 and run.times("list", 13_000), (status, count)
        elif HAS_BATCHES:
            assert count <= 50 < len(run.times(None, 4000, 8000)), (status, count)


@rule
def restarting_ingress(simulate):
    """A release, an acquire and a renewal begin while the proxy answers by itself, and a stream ends."""
    for status in 302, 401, 403, 404, "certificate":
        jobs = [(0, 1100), (1200, 9000), (0, 12_000)]
        assert_results(simulate(jobs, during(1000, 3000, lambda x: x.reject(status))), ok=3)
        observer = simulate([(0, 0, "observe")], end=5000, respond=lambda x: x.reject(status) if x.time else x.stream(
            (2, "id: 1"), (3, 'data: {"event":"vacant","token":null}')))
        assert not observer.results and observer.times(begin=3000), status
        never_worked = simulate([(0, 1000)], lambda x: x.reject(status))
        assert_results(never_worked, error=1)
        assert never_worked.ends[0] < 10


@rule
def loss_before_release(simulate):
    """The lease is gone. Only a copy that may have reached the cluster can explain that."""
    for status, result in (403, "lost"), (404, "lost"), (429, "lost"), (502, "ok"):
        def respond(request):
            if any(attempt.number == 0 for attempt in request.attempts):
                return request.reject(status)
            return request.serve(lambda _: (2, *failure(409, "NOT_HOLDER")))

        assert_results(simulate(together(100, 1000), during(1000, 9000, respond)), **{result: 100})


def run_alone(simulate, action, times, respond):
    """Makes one request with this action at each time, and no other request from the first time on. Returns the run
    and the first attempt of each request. The times are multiples of 40, and below twice the first. The gateway has no
    lists. Two further locks reveal that after 2 s, so renewals must be due within the following minute. Otherwise,
    one further lock begins the gradual start, which ends after 30 s."""
    def grant(attempt):
        if attempt.lock >= len(times):
            return 2, *GRANT
        ttl_ms = 5 * (times[attempt.lock] if action == "renew" else 2 * end)  # a renewal is due after a fifth
        return 2, 200, {**GRANT[1], "ttl_ms": ttl_ms, "lease_ms": ttl_ms}

    end = times[-1] + 2000
    jobs = [(time if action == "acquire" else 0, time if action == "release" else 2 * end) for time in times]
    run = simulate(jobs + (together(2, 3000) if action == "renew" else [(0, 0)]),
                   lambda request: respond(request, functools.partial(request.serve, grant)), end=end, has_lists=False)
    assert {x.action for request in run.requests for x in request.attempts if x.time >= times[0]} == {action}
    return run, sorted((x for x in run.attempts(action, times[0]) if x.number == 0), key=lambda x: x.lock)


@rule
def windows_recover(simulate):
    """A gateway without batches hangs twice. The window is as large and as fast at the second time as at the first."""
    def respond(request, serve):
        if request.kind != "single":
            return request.reject(404)
        return request.hang() if any(0 <= request.time - begin < 2000 for begin in stalls) else serve()

    stalls = 40_000, 56_000
    for action in ACTIONS:
        _, firsts = run_alone(simulate, action, sorted(stalls * 128), respond)
        for begin in stalls:
            sent = [sum(0 <= x.time - begin < ms for x in firsts) for ms in (200, 300, 800)]
            assert sent[:2] == [32, 64] and sent[2] < 128, (action, begin, sent)


@batch_rule
def batches_recover(simulate):
    """Each period begins with a fault of 2.5 s. At its end, the client sends its requests as it did without one."""
    def respond(request, serve):
        fault, ms = faults.get(request.time // period * period), request.time % period
        if fault and ms < 2500 and (fault != 413 or request.kind == "batch"):
            return request.hang() if fault == "hang" else request.reject(fault)
        return serve(100 if ms >= slow_burst else 1)

    # The follower finds the slow burst unacknowledged. The two bursts before it cause a probe and a batch.
    period, lone, slow_burst, follower = 14_000, 13_000, 13_600, 13_640
    bursts, refused_bursts = [0, 13_200, 13_400, slow_burst], [400, 800, 1200]
    faults = {(7 + i) * period: fault for i, fault in enumerate([None, 413, "hang", 503, 429, 413])}
    for action, size in ("acquire", 33), ("release", 3):  # the smallest burst that causes a batch
        times = sorted(begin + ms for begin, fault in faults.items()
                       for ms in [lone, follower] + size * (bursts + refused_bursts if fault == 413 else bursts))
        run, firsts = run_alone(simulate, action, times, respond)
        for begin, fault in faults.items():
            for ms, is_batched in (lone, False), (follower, True):
                attempt = firsts[times.index(begin + ms)]
                assert attempt.batched == is_batched and attempt.time <= begin + ms + 5, (action, fault, attempt)
            assert not run.times("probe", begin + slow_burst, begin + period), (action, fault)
            assert fault != 413 or len(run.times("probe", begin, begin + 1300)) >= 2, (action, run.times("probe"))


@rule
def observers_recover(simulate):
    """After an outage, one stream works for 5 s, and the next one hangs. A resumed stream may have no event."""
    def respond(request):
        if (step := next(steps)) == "hang":
            return request.hang()
        return request.reject(503) if step == "fail" else request.stream((1, "retry: 500"), (5000, step))

    recovers = {":": True, 'data: {"event":"vacant"}': True, ": unavailable": False}
    script = [step for line in recovers for step in ["fail"] * 6 + [line, "hang"]]
    steps = itertools.chain(script, itertools.repeat("fail"))
    times = simulate([(0, 0, "observe")], respond, end=80_000).times()
    for line, expected in recovers.items():
        working, hung, following = times[script.index(line):][:3]
        assert (hung - working < 5060, following - hung < 3110) == (expected, expected), (line, times)


def main(build, language, *names):
    programs = Path(build, "tests/sdk", language)
    if language in ("go", "java"):
        if status := subprocess.run([HERE.parents[1] / "sdk/build_programs.sh", build, language]).returncode:
            return status
    # In virtual time, Go's concurrent garbage collector can wait for ever.
    command = {"go": ["env", "GOMAXPROCS=1", "GOGC=off", programs / "virtual"], "node": ["node", HERE / "driver.js"],
               "python": [sys.executable, "-B", HERE / "driver.py"],
               "java": ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-cp",
                        f"{programs}/virtual:{programs}", "lockd.VirtualDriver"]}[language]
    failed = False
    for name in names or RULES:
        began = time.monotonic()
        try:
            RULES[name](functools.partial(Simulation, command))
            print(f"{name}: {time.monotonic() - began:.1f} s", flush=True)
        except (AssertionError, IndexError):
            print(f"FAILED: {name} with SEED={SEED}\n{traceback.format_exc()[:2000]}", flush=True)
            failed = True
    return failed


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 2 else __doc__)
