# SPDX-License-Identifier: Apache-2.0
"""The rules for each kind of lock. lockctl is a native client in every selection of languages."""
import contextlib
import json
import time
from collections.abc import Iterator

from driver import Driver
from processes import eventually, killed
from scenario import LONG_TTL_MS, NO_LIMIT, TTL_MS, Run, complete, expect, finish, scenario, send

NOT_ACQUIRED = 75  # the exit status of lockctl
PERIOD_MS = 3_600_000
# In the cluster's order, which compares UTF-8 bytes. The order of UTF-16 would exchange the last two.
FIRST, MIDDLE, LAST = SUFFIXES = "/a", "/\uff5e", "/\U0001d11e"


def start(run: Run, languages: list[str], ttl_ms: int = TTL_MS, wait_ms: int = NO_LIMIT,
          **settings: object) -> list[Driver]:
    """Starts drivers that all use the lock with the scenario's name."""
    drivers = [run.start(language, "lock", run.name, ttl_ms, wait_ms, "", 1, **settings) for language in languages]
    expect(drivers, "ready")
    return drivers


def enqueue(run: Run, language: str, **settings: object) -> Driver:
    position = run.cluster.waiters(run.name) + 1
    drivers = start(run, [language], **settings)
    run.await_waiters(drivers, position)
    return drivers[0]


def is_available(run: Run, name: str, *options: str) -> bool:
    result = run.cluster.attempt("lock", name, "--try", *options, "--", "true")
    assert result.returncode in (0, NOT_ACQUIRED), result.stderr
    return result.returncode == 0


@contextlib.contextmanager
def faults(run: Run, at_least_ms: int = 0) -> Iterator[None]:
    """Every group changes its leader, and both gateways are killed. The first stays down until the block ends."""
    first, second = run.cluster.gateways
    second.kill()
    second.start()
    with killed(first):
        end = time.monotonic() + at_least_ms / 1000
        for node in run.cluster.nodes:
            with killed(node):
                run.cluster.lockctl("ls")  # waits until every group has a leader
            run.cluster.await_health()
        time.sleep(max(0, end - time.monotonic()))
        yield


def holder_sessions(run: Run) -> set[str]:
    return {holder["session"] for holder in run.cluster.show(run.name)["holders"]}


def remove_holders(run: Run, victims: list[Driver], survivors: list[Driver], surviving_sessions: set[str]) -> None:
    """Neither the loss of the victims nor their later renewals and releases affect the survivors."""
    for driver in victims + survivors:
        driver.expect_valid()
    for session in holder_sessions(run) - surviving_sessions:
        run.cluster.lockctl("session", "end", "--now", session)
    expect(victims, "signal lost", "signal revoked")
    finish(victims)
    complete(victims, "lost")
    assert holder_sessions(run) == surviving_sessions
    for driver in survivors:
        driver.expect_valid()


def release_in_turn(run: Run, holders: list[Driver], waiter: Driver) -> int:
    """Each release removes one holder, and only the last one lets the waiter start. Returns the waiter's token."""
    for position, holder in enumerate(holders):
        eventually(lambda: len(holder_sessions(run)) == len(holders) - position, "the number of holders is wrong")
        holder.expect_valid()
        waiter.expect_silence()
        holder.finish()
        complete([holder], "ok")
    return int(waiter.expect("started"))


@scenario("kinds")
def shared_mode(run: Run) -> None:
    earlier_token = run.cluster.lockctl("lease", "acquire", run.name, "--ttl=10m")
    readers = start(run, run.languages, mode="shared")
    run.await_waiters(readers, len(readers))
    run.cluster.lockctl("lease", "release", run.name, earlier_token)
    tokens = expect(readers, "started")
    sessions = holder_sessions(run)
    victims = start(run, run.languages, mode="shared")
    tokens += expect(victims, "started")
    assert len(set(tokens)) == 1 and int(tokens[0]) > int(earlier_token), tokens
    assert is_available(run, run.name, "--shared")
    assert not is_available(run, run.name) and not is_available(run, run.name, "--permits=1/2")

    writer = enqueue(run, run.languages[-1])
    late_reader = enqueue(run, run.languages[0], mode="shared")
    complete(start(run, run.languages, wait_ms=0, mode="shared"), "timeout")
    with faults(run, TTL_MS + 1000):
        remove_holders(run, victims, readers, sessions)
        assert release_in_turn(run, readers, writer) > int(tokens[0])
        release_in_turn(run, [writer], late_reader)
        late_reader.finish()
        complete([late_reader], "ok")


@scenario("kinds")
def semaphore(run: Run) -> None:
    count = len(run.languages)
    size = 3 * count
    holders = start(run, run.languages, mode=f"2/{size}")
    tokens = expect(holders, "started")
    sessions = holder_sessions(run)
    assert is_available(run, run.name, f"--permits={count}/{size}")
    assert not is_available(run, run.name) and not is_available(run, run.name, "--shared")
    victims = start(run, run.languages, mode=f"1/{size}")
    tokens += expect(victims, "started")
    assert len(set(tokens)) == len(tokens), tokens
    assert not is_available(run, run.name, f"--permits=1/{size}")
    complete(start(run, run.languages, wait_ms=0, mode=f"1/{size}"), "timeout")

    waiter = enqueue(run, run.languages[-1], mode=f"{count + 1}/{size}")  # one permit more than the victims have
    writer = enqueue(run, run.languages[0])
    with faults(run, TTL_MS + 1000):
        remove_holders(run, victims, holders, sessions)
        waiter.expect_silence()
        holders[0].finish()
        complete(holders[:1], "ok")
        waiter.expect("started")
        release_in_turn(run, [*holders[1:], waiter], writer)
        writer.finish()
        complete([writer], "ok")


def start_with_all_names(run: Run, ttl_ms: int, wait_ms: int = NO_LIMIT) -> list[Driver]:
    """Each language gets three locks of its own, and names them in descending order."""
    prefixes = [f"{run.name}/{language}" for language in run.languages]
    drivers = [run.start(language, "lock", prefix + LAST, ttl_ms, wait_ms, "", 1,
                         more_names=f"{prefix}{MIDDLE} {prefix}{FIRST}")
               for language, prefix in zip(run.languages, prefixes)]
    expect(drivers, "ready")
    return drivers


def held_suffixes(run: Run, language: str) -> set[str]:
    return {suffix for suffix in SUFFIXES if run.cluster.is_held(f"{run.name}/{language}{suffix}")}


def await_held_suffixes(run: Run, *suffixes: str) -> None:
    for language in run.languages:
        eventually(lambda: held_suffixes(run, language) == set(suffixes),
                   lambda: f"{language}: {held_suffixes(run, language)} are held instead of {suffixes}")


@scenario("kinds")
def several_names(run: Run) -> None:
    blocked = [f"{run.name}/{language}{MIDDLE}" for language in run.languages]
    tokens = [run.cluster.lockctl("lease", "acquire", name, "--ttl=10m") for name in blocked]

    def start_waiters(ttl_ms: int) -> list[Driver]:
        waiters = start_with_all_names(run, ttl_ms)
        for name in blocked:
            eventually(lambda: run.cluster.waiters(name) == 1, f"{name} has no waiter")
        await_held_suffixes(run, FIRST, MIDDLE)
        return waiters

    complete(start_with_all_names(run, LONG_TTL_MS, wait_ms=500), "timeout")
    await_held_suffixes(run, MIDDLE)
    cancelled = start_waiters(LONG_TTL_MS)
    send(cancelled, "cancel")
    complete(cancelled, "cancelled")
    await_held_suffixes(run, MIDDLE)
    for name in blocked:
        eventually(lambda: run.cluster.waiters(name) == 0, f"{name} still has a waiter")

    holders = start_waiters(TTL_MS)
    with faults(run, TTL_MS + 1000):  # the first lock must be renewed during the wait for the second
        for name, token in zip(blocked, tokens):
            run.cluster.lockctl("lease", "release", name, token)
        for holder, token in zip(holders, expect(holders, "started")):
            assert token == str(run.cluster.show(holder.name)["token"]), f"{holder.id} has the wrong token"
            holder.expect_valid()
        await_held_suffixes(run, *SUFFIXES)
        for name in blocked:
            run.cluster.lockctl("revoke", "--now", name)
        expect(holders, "signal revoked", "signal lost")
        for holder in holders:
            holder.expect_valid("no")
        await_held_suffixes(run, FIRST, LAST)
        finish(holders)
        complete(holders, "lost")
        await_held_suffixes(run)


@scenario("kinds")
def opposite_orders(run: Run) -> None:
    rounds, names = 4, [run.name + suffix for suffix in SUFFIXES]
    drivers = []
    for language in run.languages * 2 if len(run.languages) == 1 else run.languages:
        names.reverse()
        drivers.append(run.start(language, "lock", names[0], LONG_TTL_MS, NO_LIMIT, "", rounds,
                                 more_names=" ".join(names[1:])))
    expect(drivers, "ready")
    for _ in range(rounds * len(drivers)):
        holder = eventually(lambda: next((d for d in drivers if d.unread()), None), "the callers are in a deadlock")
        holder.expect("started")
        holder.finish()
        holder.expect("done ok")
    for driver in drivers:
        driver.expect_exit()
    run.transcript.verify_exclusion(drivers)
    eventually(lambda: not any(map(run.cluster.is_held, names)), "a lock is still held")


def cooldown_ms(run: Run, name: str) -> int:
    """Waits for the release, and returns the whole length of the cooldown."""
    eventually(lambda: not run.cluster.is_held(name), f"{name} is not released")
    length_ms: int = json.loads(run.cluster.attempt("why", "--json", name).stdout or "{}").get("rest_ms", 0)
    return length_ms


@scenario("kinds")
def once_per_period(run: Run) -> None:
    def start_jobs(period_ms: int = PERIOD_MS, **options: object) -> list[Driver]:
        return run.lock(LONG_TTL_MS, wait_ms=0, once_per_ms=period_ms, **options)

    began = time.monotonic()
    rivals = start(run, run.languages * 2, LONG_TTL_MS, wait_ms=0, once_per_ms=PERIOD_MS)
    expect(rivals, "started", "done skipped")
    winners = [d for d in rivals if (d.id, "done skipped") not in run.transcript.lines()]
    assert len(winners) == 1, f"the job runs {len(winners)} times"

    jobs = winners + start_jobs(rounds=2)
    expect(jobs[1:], "started")
    overdue, revoked = start_jobs(1, suffix="/overdue"), start_jobs(suffix="/revoked")
    expect(overdue + revoked, "started")
    granted = time.monotonic()
    with faults(run, 1000):
        for job in revoked:
            run.cluster.lockctl("revoke", "--now", job.name)
        shortest_run_ms = (time.monotonic() - granted) * 1000
        finish(jobs + overdue)
        expect(jobs + overdue, "done ok")
        complete(jobs[1:], "skipped")
        send(revoked, "finish")
        for job in revoked:
            eventually(job.has_ended, f"{job.id} does not exit")
        for job in jobs:
            length_ms = cooldown_ms(run, job.name)
            longest_run_ms = (time.monotonic() - began) * 1000
            assert 0.9 * shortest_run_ms <= PERIOD_MS - length_ms <= longest_run_ms, f"{job.id}: {length_ms} ms"
            assert not is_available(run, job.name, f"--once-per={PERIOD_MS}ms")
        for job in overdue + revoked:
            assert cooldown_ms(run, job.name) <= 1, f"{job.id} has started a cooldown"
        complete(start_jobs(shift=1), "skipped")
