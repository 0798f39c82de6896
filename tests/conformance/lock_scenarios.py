# SPDX-License-Identifier: Apache-2.0
"""The rules for all libraries."""
import json
import re
import socket
import subprocess
import time

from driver import OVER_HTTP, PYTHON_OVER_HTTP
from processes import TIMING, eventually, expect_fast, frozen, killed
from proxy import Relay
from scenario import (LONG_TTL_MS, NO_LIMIT, TTL_MS, await_renewals, complete, expect, finish, outlast_ttl,
                      scenario, send)

HEDGE_SECONDS = 0.3  # no package repeats an unanswered request sooner
HOUR_MS = 3_600_000
UNUSUAL_TEXT = "a b+c%20&d=\"e\"\\#?/../é€𝄞"
CAUSES = "no connection or no quorum|no connection|no quorum|this process did not run|the cluster ended the grant early"


def expect_loss(drivers, *causes):
    """Each error names exactly one of the causes. A busy machine can pause a driver as well."""
    for driver, message in zip(drivers, expect(drivers, "done lost")):
        named = set(re.findall(CAUSES, message))
        excused = set() if TIMING else {"this process did not run"}
        assert len(named & {*causes}) == 1 and named <= {*causes, *excused}, f"{driver.id}: {message}"


def observed_value(observer, token):
    """Skips earlier grants: one that a slow candidate did not claim in time ends without its code having run."""
    while True:
        seen, _, value = observer.expect("leader", "none").partition(" ")
        if seen == token:
            return value
        assert not seen or int(seen) < int(token), f"{observer.id} reports token {seen} before {token}"


@scenario("waits")
def exclusion(run):
    """All languages compete for one lock while each node is killed once."""
    rounds = 15
    drivers = [run.start(language, "lock", "shared", LONG_TTL_MS, NO_LIMIT, "", rounds) for language in run.languages]
    expect(drivers, "ready")

    def serve(count):
        for _ in range(count):
            holder = eventually(lambda: next((d for d in drivers if d.unread()), None), "nobody gets the lock")
            holder.expect("started")
            time.sleep(0.01)
            holder.finish()
            holder.expect("done ok")

    for node in run.cluster.nodes:
        with killed(node):
            serve(rounds * len(drivers) // 3)
        run.cluster.await_health()
    for driver in drivers:
        driver.expect_exit()
    assert len(run.transcript.verify_exclusion(drivers)) == rounds * len(drivers)
    assert not run.cluster.is_held("shared")


@scenario("waits")
def queue_order(run):
    """Waiters keep their positions for longer than the TTL and than one HTTP request."""
    token = run.cluster.lockctl("lease", "acquire", "queue", "--ttl=10m")
    drivers = []
    for language in run.languages:
        drivers.append(run.start(language, "lock", "queue", TTL_MS, NO_LIMIT, "", 1))
        drivers[-1].expect("ready")
        run.await_waiters(drivers[-1:], len(drivers))
    time.sleep(12)
    run.cluster.lockctl("lease", "release", "queue", token)
    for driver in drivers:
        driver.expect("started")
        driver.expect_valid()
        driver.finish()
    complete(drivers, "ok")


@scenario("waits")
def abandoned_waits(run):
    """A caller that gives up leaves nothing in the queue."""
    holders = run.lock(LONG_TTL_MS)
    expect(holders, "started")

    def verify(drivers, result):
        for driver in drivers:
            complete([driver], result)
            assert run.cluster.waiters(driver.name) == 0, f"{driver.id} has left a waiter behind"

    verify(run.lock(LONG_TTL_MS, wait_ms=0), "timeout")
    verify(run.lock(LONG_TTL_MS, wait_ms=1500), "timeout")
    for form in run.lock, run.lead:
        waiters = form(LONG_TTL_MS)
        run.await_waiters(waiters)
        for waiter in waiters:
            waiter.send("cancel")
            verify([waiter], "cancelled")
    finish(holders)
    complete(holders, "ok")
    assert not any(run.cluster.is_held(holder.name) for holder in holders)


@scenario("waits")
def cancelled_holder(run):
    """Cancellation signals the code, but the lock is released only after the code has returned."""
    for form in run.lock, run.lead:
        holders = form(LONG_TTL_MS)
        expect(holders, "started")
        send(holders, "cancel")
        expect(holders, "signal cancelled")
        for holder in holders:
            holder.expect_valid()
            assert run.cluster.is_held(holder.name), f"{holder.id} has released the lock too early"
        finish(holders)
        complete(holders, "ok", "cancelled")
        assert not any(run.cluster.is_held(holder.name) for holder in holders)


@scenario("waits")
def values(run):
    """Another language observes the leader and its value. Names and values arrive unchanged."""
    observers = run.start_all("observe", shift=1, suffix=UNUSUAL_TEXT)
    expect(observers, "none")
    leaders = run.lead(LONG_TTL_MS, value=UNUSUAL_TEXT, suffix=UNUSUAL_TEXT)
    for leader, observer, token in zip(leaders, observers, expect(leaders, "started")):
        assert token == str(run.cluster.show(leader.name)["token"]), f"{leader.id} has the wrong token"
        assert observed_value(observer, token) == UNUSUAL_TEXT, observer.id
        leader.send(f"value new {UNUSUAL_TEXT}")
        leader.expect("changed")
        assert observer.expect("leader") == f"{token} new {UNUSUAL_TEXT}", observer.id
    finish(leaders)
    complete(leaders, "ok")
    expect(observers, "none")


@scenario("waits")
def refusals(run):
    """An error that cannot heal ends both forms."""
    for form in run.lock, run.lead:
        assert all(complete(form(suffix="n" * 5000), "error"))
    over_http = [language for language in run.languages if language in OVER_HTTP]
    for message in complete(run.lead(languages=over_http, token="unknown-0123456789abcdef"), "error"):
        assert "0123456789abcdef" not in message, "an error message contains the bearer token"
    complete(run.lock(wait_ms=2000, languages=over_http, urls=run.cluster.urls[1:], ca=None), "error", "timeout")


@scenario("waits")
def quotas(run):
    """Each refusal takes a log entry, so the commit indexes count the attempts."""
    def log_entries():
        nodes = json.loads(run.cluster.lockctl("status", "--json"))["nodes"]
        return max(sum(group["commit"] for group in [node, *node["groups"]]) for node in nodes if "groups" in node)

    rule = "rule", "set", "user:app", "see,lock"
    holders = run.acquire(LONG_TTL_MS)
    run.await_waiters(run.lock(LONG_TTL_MS))
    for queued, quota in enumerate(["sessions", "locks", "waiters"], 1):
        run.cluster.lockctl(*rule, f"--limit={quota}=1")
        began, before = time.monotonic(), log_entries()
        candidates = run.lead(LONG_TTL_MS)
        time.sleep(3)
        entries = (log_entries() - before) / len(candidates)
        assert entries < 40 + 5 * (time.monotonic() - began), (quota, entries)
        run.await_waiters(holders, queued)
        run.cluster.lockctl(*rule)
        run.await_waiters(holders, queued + 1)


@scenario("waits")
def access_rules(run):
    """Shows that the secured configuration is in force for the whole suite."""
    cluster = run.cluster
    for holder in run.acquire(LONG_TTL_MS):
        principal = cluster.show(holder.name)["holders"][0]["principal"]
        assert principal == "user:app", f"{holder.id} holds its lock as {principal}"

    # Only the longest prefix applies, so the rule of user:app no longer covers these names.
    cluster.lockctl("rule", "set", "user:admin", "all", f"{run.name}/")
    for message in complete(run.lock(suffix="/reserved"), "error"):
        assert "permission denied" in message, message
    cluster.lockctl("rule", "remove", "user:admin", f"{run.name}/")

    anonymous = cluster.command("ls", "--timeout=300ms", user="anonymous")  # lockctl retries until its timeout
    eventually(lambda: b"requires TLS" in subprocess.run(anonymous, capture_output=True).stderr,
               "no node refuses a client without a certificate")
    over_http = [language for language in run.languages if language in OVER_HTTP]
    for message in complete(run.lock(languages=over_http, suffix="/anonymous", token=""), "error"):
        assert "authentication required" in message, message


@scenario("faults")
def leader_change(run):
    """Each node is killed once and one is frozen, so every group changes its leader."""
    holders, waiters = run.pairs(run.lock)
    for node in run.cluster.nodes:
        with killed(node):
            time.sleep(2)
        run.cluster.await_health()
    with frozen(run.cluster.nodes[0]):
        outlast_ttl()
    run.hand_over(holders, waiters)


@scenario("signals")
def recall(run):
    """A recalled leader can drain for longer than the TTL, and then campaigns again."""
    leaders, rivals = run.pairs(run.lead)
    for leader in leaders:
        run.cluster.lockctl("recall", leader.name)
    expect(leaders, "signal recalled")
    outlast_ttl()
    for leader, rival in zip(leaders, rivals):
        leader.expect_valid()
        rival.expect_silence()
    finish(leaders)
    expect(rivals, "started")
    run.await_waiters(leaders)
    run.hand_over(rivals, leaders)


@scenario("signals")
def revocation(run):
    """The signal fires before the next holder starts, and the form reports the loss."""
    holders, waiters = run.pairs(run.lock, LONG_TTL_MS)
    for holder in holders:
        run.cluster.lockctl("revoke", holder.name)
    expect(holders, "signal revoked", "signal recalled")
    expect(waiters, "started")
    events = [(identifier, event.split()[0]) for identifier, event in run.transcript.lines()]
    for holder, waiter in zip(holders, waiters):
        assert events.index((holder.id, "signal")) < events.index((waiter.id, "started")), holder.id
        holder.expect_valid("no")
    finish(holders)
    complete(holders, "lost")
    for waiter in waiters:
        waiter.expect_valid()


@scenario("signals")
def immediate_revocation(run):
    """A leader whose lock is taken away is told so, and is elected again with a higher token."""
    leaders = run.lead()
    expect(leaders, "started")
    for leader in leaders:
        run.cluster.lockctl("revoke", "--now", leader.name)
    expect(leaders, "signal revoked", "signal lost")
    for leader in leaders:
        leader.expect_valid("no")
        assert not run.cluster.is_held(leader.name), f"{leader.id} has reacquired the lock while its code runs"
    finish(leaders)
    expect(leaders, "started")
    for leader in leaders:
        assert len(run.transcript.verify_exclusion([leader])) == 2


@scenario("signals")
def revocation_before_renewal(run):
    """The form reports a loss that only the release reveals."""
    holders = run.lock(LONG_TTL_MS)
    expect(holders, "started")
    for language, holder in zip(run.languages, holders):
        run.cluster.lockctl("revoke", "--now", holder.name)
        if language not in OVER_HTTP:
            holder.expect("signal revoked")
        began = time.monotonic()
        holder.finish()
        result = holder.expect("done")
        # A slow release is repeated, and the second copy cannot tell a loss from the effect of the first.
        may_be_repeated = language in OVER_HTTP and time.monotonic() - began > HEDGE_SECONDS
        is_explained = result.startswith("lost") and "the cluster ended the grant early" in result
        assert is_explained or (result == "ok" and may_be_repeated), f"{holder.id} reports '{result}'"
        holder.expect_exit()


@scenario("signals")
def paused_holder(run):
    """The first check after a long pause fails, whether or not the timer has fired yet."""
    holders, waiters = run.pairs(run.lock, LONG_TTL_MS)
    with frozen(*holders):
        expect(waiters, "started")
        send(holders, "check")
    for holder in holders:
        eventually(lambda: len(holder.unread()) >= 2, f"{holder.id} does not notice the loss")
        assert sorted(holder.unread()) == ["signal lost", "valid no"], f"{holder.id}: {holder.unread()}"
        holder.consumed += 2
    finish(holders)
    expect_loss(holders, "this process did not run")
    for holder in holders:
        holder.expect_exit()
    for waiter in waiters:
        waiter.expect_valid()


@scenario("signals")
def outage(run):
    """The signal needs no network, waits end during the outage, and the same clients work after it."""
    holders = run.lock(rounds=2)
    leaders = run.lead(suffix="/leader")
    prompt = run.lock(suffix="/prompt")  # these return on the signal, while the safety margin still remains
    expect(holders + leaders + prompt, "started")
    waiters = run.lock()
    run.await_waiters(waiters)
    with frozen(*run.cluster.nodes):
        began = time.monotonic()
        running = set(prompt)
        while running:
            driver = eventually(lambda: next((d for d in running if d.unread()), None), "a signal is missing")
            driver.expect("signal lost")
            driver.send("finish")
            running.remove(driver)
        expect(holders + leaders, "signal lost")
        expect_fast("the last signal in an outage", (time.monotonic() - began) * 1000, TTL_MS)
        send(waiters, "cancel")
        expect(waiters, "done cancelled")
        expect(run.lock(wait_ms=1000, suffix="/late"), "done timeout", "done error")
        time.sleep(max(0, began + TTL_MS / 1000 - time.monotonic()))
        for driver in holders + leaders:
            driver.expect_valid("no")
        finish(holders + leaders)
        expect(prompt, "returned")
        expect_loss(holders + prompt, "no connection", "no connection or no quorum")
    with killed(*run.cluster.nodes, *run.cluster.gateways):
        time.sleep(2)
    expect(holders + leaders, "started")
    finish(holders + leaders)
    complete(holders + leaders, "ok")
    for driver in holders + leaders:
        assert len(run.transcript.verify_exclusion([driver])) == 2


@scenario("waits")
def closed_client(run):
    """The holder is signalled and keeps its lock for longer than closing takes. A waiter leaves the queue."""
    holders = run.lock(LONG_TTL_MS, stay=True)
    expect(holders, "started")
    waiters = run.lock(LONG_TTL_MS, stay=True)
    run.await_waiters(waiters)
    send(waiters, "close")
    for waiter in waiters:
        waiter.expect_all("closed", "done cancelled")
    run.await_waiters(waiters, 0)

    send(holders, "close")
    for language, holder in zip(run.languages, holders):
        # Only lockd_close() waits for the code without a limit.
        holder.expect_all("signal", *([] if language == "c" else ["closed"]))
    time.sleep(3)
    for language, holder in zip(run.languages, holders):
        assert run.cluster.is_held(holder.name), f"{holder.id} has released the lock while its code runs"
        holder.finish()
        holder.expect_all("done", *(["closed"] if language == "c" else []))
        if language in OVER_HTTP:
            eventually(lambda: not run.cluster.is_held(holder.name), f"{holder.id} does not release its lock")


def await_cooldown(run, holders):
    for holder in holders:
        eventually(lambda: not run.cluster.is_held(holder.name), f"{holder.id} does not release its lock")
        state = run.cluster.attempt("why", holder.name).stdout
        assert "is in cooldown" in state, f"{holder.id} has not started the cooldown: {state}"


@scenario("waits")
def cooldown(run):
    holders = run.acquire(LONG_TTL_MS)
    send(holders, f"release {31 * 24 * HOUR_MS}")
    expect(holders, "refused")
    for holder in holders:
        holder.expect_valid()
        assert run.cluster.is_held(holder.name), f"{holder.id} has released its lock"
    send(holders, f"release {HOUR_MS}")
    expect(holders, "released", "unconfirmed")
    await_cooldown(run, holders)


@scenario("outage")
def causes_of_loss(run):
    """With this TTL, a gateway's answer after its timeout of 5 s arrives long before the loss."""
    holders = run.lock(2 * TTL_MS)
    over_http = [language for language in run.languages if language in OVER_HTTP]
    cut_off = run.lock(urls=run.cluster.urls[1:], languages=over_http, suffix="/cut off")
    expect(holders + cut_off, "started")
    with killed(run.cluster.gateways[1], *run.cluster.nodes[1:]):
        expect(holders + cut_off, "signal lost")
        finish(holders + cut_off)
        expect_loss(holders, "no quorum")
        expect_loss(cut_off, "no connection", *([] if TIMING else ["no connection or no quorum"]))


@scenario("waits", OVER_HTTP)
def default_label(run):
    programs = {"go": "driver", "java": "Driver", "node": "driver.js", **dict.fromkeys(PYTHON_OVER_HTTP, "driver.py")}
    for language, holder in zip(run.languages, run.acquire(LONG_TTL_MS)):
        label = run.cluster.http("lock", name=holder.name)["holders"][0]["label"]
        assert label == f"{programs[language]} (pid {holder.process.pid} on {socket.gethostname()})", label


@scenario("outage")
def cooldown_in_outage(run):
    """The outage is longer than the TTL, and than the minute for which a plain release is repeated."""
    holders = run.acquire()
    with killed(*run.cluster.nodes):
        send(holders, f"release {HOUR_MS}")
        expect(holders, "unconfirmed")
        time.sleep(62)
    await_cooldown(run, holders)


@scenario("burst")
def burst(run):
    """The languages take turns. The HTTP packages use HTTPS, on a host that completes 150 handshakes per second.
    With the default TTL, they need 500 requests per second, which only the timing run can rely on."""
    for language in run.languages:
        ttl_ms = 3 * TTL_MS if language in OVER_HTTP and not TIMING else TTL_MS
        with Relay(run.cluster.gateways[1].port, per_second=150) as relay:
            driver = run.start(language, "burst", f"burst/{language}", ttl_ms, 1000, 1200, urls=[relay.url])
            driver.expect("ready")
            driver.expect("holding")
            if TIMING:
                outlast_ttl(ttl_ms)
            else:
                await_renewals(run, [f"{driver.name}/{i}" for i in range(1000)])
            driver.send("finish")
            complete([driver], "ok")
            if language in OVER_HTTP:
                print(f"{language}: {len(relay.arrivals)} connections to the gateway", flush=True)
