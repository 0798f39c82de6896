# SPDX-License-Identifier: Apache-2.0
"""The scenarios of the conformance suite. Each one runs all selected languages side by side."""
import argparse
import functools
import time
from pathlib import Path

from driver import LANGUAGES, OVER_HTTP, Driver, Transcript, build_driver
from processes import eventually, expect_fast, frozen, killed
from servers import ClusterWithGateways

TTL_MS = 10_000  # for scenarios that need a renewal or an expiry
LONG_TTL_MS = 600_000  # a lock or a waiter that is left behind outlasts every wait of the suite
NO_LIMIT = -1
HEDGE_SECONDS = 0.3  # no package repeats an unanswered request sooner
UNUSUAL_TEXT = "a b+c%20&d=\"e\"\\#?/../é€𝄞"

SCENARIOS = {}
PARTS = {"waits": [], "signals": [], "faults": []}  # CMakeLists.txt declares one test for each


def scenario(part):
    def register(function):
        SCENARIOS[function.__name__] = function
        PARTS[part].append(function.__name__)
        return function

    return register


class Run:
    """One execution of a scenario."""

    def __init__(self, name, cluster, commands, directory):
        self.name, self.cluster, self.commands = name, cluster, commands
        self.languages = list(commands)
        self.transcript = Transcript(directory / f"{name}.transcript")
        self.drivers = []

    def start(self, language, form, name, *arguments, urls=None, **credentials):
        addresses = ",".join(urls or self.cluster.urls) if language in OVER_HTTP else self.cluster.endpoints
        identifier = f"{language}{len(self.drivers)}"
        command = [*self.commands[language], identifier, addresses, form, name, *map(str, arguments)]
        driver = Driver(identifier, command, self.transcript, **{"ca": self.cluster.ca, **credentials})
        driver.name = name
        self.drivers.append(driver)
        return driver

    def start_all(self, form, *arguments, shift=0, suffix="", languages=None, **options):
        """Starts a driver for the lock of each language. With `shift`, another language uses that lock."""
        languages = self.languages if languages is None else languages
        drivers = [self.start(languages[(i + shift) % len(languages)], form, f"{self.name}/{language}{suffix}",
                              *arguments, **options) for i, language in enumerate(languages)]
        expect(drivers, "ready")
        return drivers

    def lock(self, ttl_ms=TTL_MS, wait_ms=NO_LIMIT, value="value", rounds=1, **options):
        return self.start_all("lock", ttl_ms, wait_ms, value, rounds, **options)

    def lead(self, ttl_ms=TTL_MS, value="value", **options):
        return self.start_all("lead", ttl_ms, value, **options)

    def pairs(self, form, waiter_ttl_ms=TTL_MS):
        """Returns a holder for each language, and a waiter in the next language for each holder."""
        holders = form()
        expect(holders, "started")
        waiters = form(waiter_ttl_ms, shift=1)
        self.await_waiters(waiters)
        return holders, waiters

    def await_waiters(self, drivers, count=1):
        for driver in drivers:
            eventually(lambda: self.cluster.waiters(driver.name) == count, f"{driver.id} does not wait")

    def hand_over(self, holders, waiters):
        """The holders have kept their locks, which now pass to the waiters."""
        for holder, waiter in zip(holders, waiters):
            holder.expect_valid()
            waiter.expect_silence()
            holder.finish()
        complete(holders, "ok")
        expect(waiters, "started")
        finish(waiters)
        complete(waiters, "ok")
        for pair in zip(holders, waiters):
            self.transcript.verify_exclusion(pair)


def expect(drivers, *alternatives):
    return [driver.expect(*alternatives) for driver in drivers]


def send(drivers, command):
    for driver in drivers:
        driver.send(command)


def finish(drivers):
    send(drivers, "finish")
    expect(drivers, "returned")


def complete(drivers, *results):
    messages = expect(drivers, *(f"done {result}" for result in results))
    for driver in drivers:
        driver.expect_exit()
    return messages


def observed_value(observer, token):
    """Skips earlier grants: one that a slow candidate did not claim in time ends without its code having run."""
    while True:
        seen, _, value = observer.expect("leader", "none").partition(" ")
        if seen == token:
            return value
        assert not seen or int(seen) < int(token), f"{observer.id} reports token {seen} before {token}"


def outlast_ttl():
    time.sleep(TTL_MS / 1000 + 1)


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


@scenario("faults")
def gateway_faults(run):
    """Holders, waiters and observers continue through the other gateway, whichever they began with."""
    # HTTPS comes first, because on a busy machine the first handshake of a JVM can take most of a TTL.
    http, https = run.cluster.gateways
    urls = run.cluster.urls[::-1]
    holders, waiters = run.pairs(functools.partial(run.lock, urls=urls))
    observers = run.start_all("observe", urls=urls)
    tokens = [state.split()[0] for state in expect(observers, "leader")]

    def change_values(value):
        send(holders, f"value {value}")
        expect(holders, "changed")
        for observer, token in zip(observers, tokens):
            observer.expect(f"leader {token} {value}")

    with killed(https):
        time.sleep(TTL_MS / 2000)
        change_values("moved")
    for fault, value in (frozen(http), "frozen"), (killed(https), "killed"):
        with fault:
            outlast_ttl()
            change_values(value)
    run.hand_over(holders, waiters)


@scenario("faults")
def isolated_gateway(run):
    """An observer leaves a gateway that still responds but cannot reach the nodes."""
    languages = [language for language in run.languages if language in OVER_HTTP]
    with run.cluster.isolated_gateway() as url:
        observers = run.start_all("observe", languages=languages, urls=[url, *run.cluster.urls])
        expect(observers, "none")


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
        run.cluster.lockctl("break", holder.name)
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
        run.cluster.lockctl("break", "--now", leader.name)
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
        run.cluster.lockctl("break", "--now", holder.name)
        if language not in OVER_HTTP:
            holder.expect("signal revoked")
        began = time.monotonic()
        holder.finish()
        result = holder.expect("done")
        # A slow release is repeated, and the second copy cannot tell a loss from the effect of the first.
        may_be_repeated = language in OVER_HTTP and time.monotonic() - began > HEDGE_SECONDS
        assert result == "lost" or (result == "ok" and may_be_repeated), f"{holder.id} reports '{result}'"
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
    complete(holders, "lost")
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
        expect(holders + prompt, "done lost")
    with killed(*run.cluster.nodes, *run.cluster.gateways):
        time.sleep(2)
    expect(holders + leaders, "started")
    finish(holders + leaders)
    complete(holders + leaders, "ok")
    for driver in holders + leaders:
        assert len(run.transcript.verify_exclusion([driver])) == 2


def main():
    parser = argparse.ArgumentParser(prog="run.sh")
    parser.add_argument("build", type=Path)
    parser.add_argument("directory", type=Path)
    parser.add_argument("ports")
    parser.add_argument("--languages", default=",".join(LANGUAGES))
    parser.add_argument("scenarios", nargs="*")
    options = parser.parse_intermixed_args()
    languages = options.languages.split(",")
    names = [name for word in options.scenarios or PARTS for name in PARTS.get(word, [word])]
    for chosen, known in (languages, LANGUAGES), (names, SCENARIOS):
        for unknown in set(chosen) - set(known):
            parser.error(f"'{unknown}' is not one of {', '.join(known)}")

    commands = {language: build_driver(language, options.build) for language in languages}
    cluster = ClusterWithGateways(options.build, options.directory, [int(port) for port in options.ports.split()])
    try:
        for name in names:
            run, began = Run(name, cluster, commands, options.directory), time.monotonic()
            try:
                SCENARIOS[name](run)
            except BaseException:
                print(f"--- transcript of {name}", run.transcript.path.read_text()[-4000:], sep="\n", flush=True)
                raise
            finally:
                for driver in run.drivers:
                    driver.kill()
            print(f"{name}: {time.monotonic() - began:.1f} s", flush=True)
            cluster.await_health()
    finally:
        cluster.stop()


if __name__ == "__main__":
    main()
