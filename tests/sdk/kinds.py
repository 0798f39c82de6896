# SPDX-License-Identifier: Apache-2.0
"""The rules for the kinds of locks that apply only to the HTTP packages. kinds.sh runs them."""
import threading
import time

from driver import OVER_HTTP, Driver
from http_scenarios import start_proxy
from main import main
from processes import eventually
from proxy import Exchange
from scenario import LONG_TTL_MS, NO_LIMIT, TTL_MS, Run, complete, expect, finish, scenario

PERIOD_MS = 3_600_000
MODES = "shared", "1/2"


def start_with_two_names(run: Run, ttl_ms: int, wait_ms: int = NO_LIMIT, **settings: object) -> list[Driver]:
    """The lock of each driver is followed by one with the suffix /later."""
    drivers = [run.start(language, "lock", f"{run.name}/{language}", ttl_ms, wait_ms, "", 1,
                         more_names=f"{run.name}/{language}/later", **settings) for language in run.languages]
    expect(drivers, "ready")
    return drivers


@scenario("package_kinds", OVER_HTTP)
def earlier_lock_ends(run: Run) -> None:
    """A call that loses an earlier lock, or is asked for it, leaves the queue of the later one and starts again."""
    later = [f"{run.name}/{language}/later" for language in run.languages]
    blockers = [run.cluster.lockctl("lease", "acquire", name, "--ttl=10m") for name in later]
    drivers = start_with_two_names(run, TTL_MS)

    def await_new_tokens(old_tokens: list[object]) -> list[object]:
        for driver, name, old in zip(drivers, later, old_tokens):
            eventually(lambda: run.cluster.show(driver.name).get("token") not in (None, old), f"{driver.id} is stuck")
            eventually(lambda: run.cluster.waiters(name) == 1, f"{name} does not have one waiter")
        return [run.cluster.show(driver.name)["token"] for driver in drivers]

    tokens = await_new_tokens([None] * len(drivers))
    for order in ["recall"], ["revoke"], ["revoke", "--now"]:
        for driver in drivers:
            run.cluster.lockctl(*order, driver.name)
        tokens = await_new_tokens(tokens)
    for name, blocker in zip(later, blockers):
        run.cluster.lockctl("lease", "release", name, blocker)
    assert expect(drivers, "started") == list(map(str, tokens))
    for name in later:
        run.cluster.lockctl("recall", name)
    expect(drivers, "signal recalled")
    for driver in drivers:
        driver.expect_valid()
    finish(drivers)
    complete(drivers, "ok")


@scenario("package_kinds", OVER_HTTP)
def one_wait_limit(run: Run) -> None:
    """The first name uses up the wait, so the request for the second does not wait."""
    def acquire(exchange: Exchange) -> None:
        time.sleep(0 if exchange.name.endswith("/later") else 0.2)
        exchange.relay()

    for language in run.languages:
        run.cluster.lockctl("lease", "acquire", f"{run.name}/{language}/later", "--ttl=10m")
    proxy = start_proxy(run, acquire=acquire)
    drivers = start_with_two_names(run, LONG_TTL_MS, 150, urls=[proxy.url])
    complete(drivers, "timeout")
    for driver in drivers:
        waits = {exchange.fields["wait_ms"] for exchange in proxy.received(f"{driver.name}/later", "acquire")}
        assert waits <= {1}, f"{driver.id} waits again: {waits}"
        eventually(lambda: not run.cluster.is_held(driver.name), f"{driver.id} keeps its first lock")


@scenario("package_kinds", OVER_HTTP)
def skipped_names(run: Run) -> None:
    """A job that is skipped because of its second name starts no cooldown on the first. One that runs starts both."""
    later = [f"{run.name}/{language}/later" for language in run.languages]
    blockers = [run.cluster.lockctl("lease", "acquire", name, "--ttl=10m") for name in later]
    complete(start_with_two_names(run, LONG_TTL_MS, once_per_ms=PERIOD_MS), "skipped")
    for language, name, blocker in zip(run.languages, later, blockers):
        run.cluster.lockctl("lock", f"{run.name}/{language}", "--wait=1m", "--", "true")
        run.cluster.lockctl("lease", "release", name, blocker)
    jobs = start_with_two_names(run, LONG_TTL_MS, once_per_ms=PERIOD_MS)
    expect(jobs, "started")
    finish(jobs)
    complete(jobs, "ok")
    for name in later + [job.name for job in jobs]:
        eventually(lambda: run.cluster.attempt("wake", name).returncode == 0, f"{name} has no cooldown")


@scenario("package_kinds", OVER_HTTP)
def period_in_outage(run: Run) -> None:
    """An unconfirmed cooldown is logged despite the rate limit, and the outage does not extend the period."""
    healed = threading.Event()
    proxy = start_proxy(run, release=lambda x: x.relay() if healed.is_set() else x.drop())
    jobs = run.lock(LONG_TTL_MS, urls=[proxy.url], once_per_ms=PERIOD_MS, log=True, stay=True)
    expect(jobs, "started")
    finish(jobs)
    expect(jobs, "done ok")
    for job in jobs:
        eventually(lambda: "another host may run the job again" in job.errors.read_text(), f"{job.id} does not warn")
    earlier = len(proxy.exchanges)
    for job in jobs:
        eventually(lambda: sum(x.name == job.name for x in proxy.exchanges[earlier:]) > 1, f"{job.id} gives up")
    healed.set()
    for job in jobs:
        release = eventually(lambda: next((x for x in proxy.received(job.name, "release") if x.status == 200), None))
        assert 0 < release.fields["cooldown_ms"] < PERIOD_MS - 2500, f"{job.id} sends {release.fields}"


@scenario("package_kinds", OVER_HTTP)
def mode_not_granted(run: Run) -> None:
    """The call fails at once and holds nothing if the cluster lacks the mode, or the grant has another one."""
    def ignore_mode(exchange: Exchange) -> None:
        fields = {key: value for key, value in exchange.fields.items() if key not in ("shared", "permits", "of")}
        exchange.reply(*exchange.post("acquire", fields))

    rules = {"upgrade lockd-web": ignore_mode, "injected failure": lambda x: x.fail(503, "TOO_OLD")}
    for number, (text, rule) in enumerate(rules.items()):
        proxy = start_proxy(run, acquire=rule)
        drivers = [driver for mode in MODES for driver in run.lock(
            LONG_TTL_MS, value="", urls=[proxy.url], mode=mode, suffix=f"/{number}/{mode}")]
        for driver, message in zip(drivers, complete(drivers, "error")):
            assert text in message, f"{driver.id}: {message}"
            eventually(lambda: not run.cluster.is_held(driver.name), f"{driver.id} holds its lock")


if __name__ == "__main__":
    main()
