# SPDX-License-Identifier: Apache-2.0
"""The rules for the packages that use the HTTP gateway."""
import contextlib
import functools
import itertools
import os
import socket
import threading
import time

from calls import Call, Calls
from driver import OVER_HTTP, PYTHON_OVER_HTTP, WITH_BATCHES, Driver
from option_scenarios import block, verify_results
from processes import PATIENCE, TIMING, eventually, expect_fast, frozen, killed
from proxy import Exchange, LeaseList, Proxy, Relay
from scenario import (LONG_TTL_MS, NO_LIMIT, TTL_MS, Run, await_renewals, complete, expect, finish, outlast_ttl,
                      scenario, send)


def start_proxy(run, **rules):
    return run.enter_context(Proxy(run.cluster.gateways[0].port, rules))


def await_withdrawal(proxy, driver):
    """Waits until the cluster has confirmed the withdrawal of the driver's first request."""
    identifier = proxy.received(driver.name, "acquire")[0].fields["request_id"]
    eventually(lambda: any(release.fields.get("request_id") == identifier and release.status == 200
                           for release in proxy.received(driver.name, "release")), f"{driver.id} does not withdraw")


@scenario("faults", OVER_HTTP)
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


@scenario("faults", OVER_HTTP)
def isolated_gateway(run):
    """An observer leaves a gateway that still responds but cannot reach the nodes."""
    with run.cluster.isolated_gateway() as url:
        observers = run.start_all("observe", urls=[url, *run.cluster.urls])
        expect(observers, "none")


@scenario("faults", OVER_HTTP)
def gateways_behind_one_name(run):
    """The certificate is valid only for the name."""
    if not (wrapper := run.cluster.resolver_wrapper()):
        print("skipped: gateways_behind_one_name, because it needs mount namespaces")
        return
    with run.cluster.gateways_with_one_name() as (url, gateways):
        holders, waiters = run.pairs(functools.partial(run.lock, urls=[url], wrapper=wrapper))
        for fault in frozen(gateways[0]), frozen(gateways[1]), killed(gateways[0]):
            with fault:
                outlast_ttl()
        run.hand_over(holders, waiters)


@scenario("connections", OVER_HTTP)
def old_addresses(run: Run) -> None:
    """While the holders send nothing, one name gets another address, and the lookups of the other begin to fail."""
    if not (wrapper := run.cluster.resolver_wrapper()):
        print("skipped: old_addresses, because it needs mount namespaces")
        return

    def relay_and_close(exchange: Exchange) -> None:
        exchange.reply(*exchange.forward(), Connection="close")

    # The first address fails, so that the clients prefer the second one to the name.
    port = start_proxy(run, acquire=lambda x: x.reply(502, "", Connection="close")).server_port
    old, new = (run.enter_context(Proxy(run.cluster.gateways[0].port, {"acquire": relay_and_close}, (host, port)))
                for host in ("127.0.0.2", "127.0.0.3"))
    run.cluster.hosts.write_text("127.0.0.1 moved.test\n127.0.0.2 moved.test\n127.0.0.2 failing.test\n")
    moved, failing = (run.lock(LONG_TTL_MS, suffix=f"/{name}", urls=[f"http://{name}.test:{port}"], wrapper=wrapper)
                      for name in ("moved", "failing"))
    holders = moved + failing
    expect(holders, "started")
    run.cluster.hosts.write_text("127.0.0.3 moved.test\n")
    time.sleep(32)  # the packages and the JVM keep an address for 30 s
    send(holders, "value later")
    expect(holders, "changed")
    finish(holders)
    complete(holders, "ok")
    stale = [holder.id for holder in moved
             if old.received(holder.name, "renew") or not new.received(holder.name, "renew")]
    assert not stale, f"{stale} used the old address"


def wait_with_few_descriptors(run: Run, language: str, locks: int, url: str) -> None:
    """A process with 256 descriptors holds the locks, and has 300 waiters for them."""
    driver = run.start(language, "burst", f"{run.name}/{language}/{locks}", 3 * TTL_MS, locks, locks + 300,
                       urls=[url], wrapper=["prlimit", "--nofile=256"])
    name = f"{driver.name}/{locks - 1}"
    driver.expect("ready")
    driver.expect("holding")
    eventually(lambda: run.cluster.waiters(name) == 300 // locks, f"{driver.id} does not queue every call",
               interval=0.2)
    before = run.cluster.queue(name)
    if locks == 1:
        outlast_ttl()  # of a queue position
    else:
        await_renewals(run, [name])
    descriptors = len(os.listdir(f"/proc/{driver.process.pid}/fd"))
    assert descriptors < 200, f"{driver.id} has {descriptors} descriptors"
    assert run.cluster.queue(name) == before, f"a waiter of {driver.id} has lost its position"
    driver.send("finish")
    complete([driver], "ok")
    assert not run.cluster.is_held(name), f"{driver.id} has not released its lock"


@scenario("connections", WITH_BATCHES)
def few_descriptors(run: Run) -> None:
    for language, locks in itertools.product(run.languages, (1, 300)):
        wait_with_few_descriptors(run, language, locks, run.cluster.urls[0])


@scenario("variants", WITH_BATCHES)
def few_descriptors_without_batches(run: Run) -> None:
    for language, locks in itertools.product(run.languages, (1, 300)):
        wait_with_few_descriptors(run, language, locks, start_proxy(run).url)


@scenario("requests", OVER_HTTP)
def wrong_servers(run):
    working = start_proxy(run)
    redirecting = start_proxy(run, acquire=lambda x: x.reply(307, "", Location=f"{working.url}/v1/lease/acquire"))
    complete(run.lock(urls=[redirecting.url]), "error")
    assert not working.exchanges, "a redirect was followed"

    def stall_body(exchange):
        exchange.reply(200, '{"held"', length=100)
        exchange.hang()

    wrong = [start_proxy(run, acquire=rule).url for rule in (
        lambda x: x.hang(), stall_body, lambda x: x.reply(404, "<html>"), lambda x: x.reply(200, {}))]
    holders = run.lock(LONG_TTL_MS, urls=[*wrong, redirecting.url, f"{working.url}/prefix/"])
    expect(holders, "started")
    assert all(exchange.path.startswith("/prefix/v1/") for exchange in working.exchanges)
    finish(holders)
    complete(holders, "ok")


@scenario("requests", OVER_HTTP)
def refusing_gateway(run):
    with run.cluster.gateway_without_users() as url:
        complete(run.lock(urls=[url], token=""), "error")
        unknown_users = run.lock(LONG_TTL_MS, urls=[url, *run.cluster.urls])
        with run.cluster.gateway_without_users(writable=True) as writable:
            writers = run.lock(LONG_TTL_MS, suffix="/anonymous", urls=[url, writable], token="")
            holders = unknown_users + writers
            expect(holders, "started")
            finish(holders)
            complete(holders, "ok")


@scenario("requests", OVER_HTTP)
def text_from_peers(run: Run) -> None:
    """The first response goes to the log, and the second ends the call."""
    text = "begin\x1b[2J\x85\u202e" + "x" * 20_000
    error = {"error": {"status": "DENIED", "field": text, "message": f"{text}\n"}}

    def send_status_line(exchange: Exchange) -> None:
        exchange.connection.wfile.write(f"HTTP/1.1 {text}\r\n\r\n".encode())
        exchange.drop()

    for first in (lambda x: x.reply(202, {"held": False, "warning": text}), send_status_line,
                  lambda x: x.reply(503, {"error": {"status": text, "message": text}}),
                  lambda x: x.reply(200, {"held": True, "token": text, "ttl_ms": 10_000, "lease_ms": 10_000})):
        proxy = start_proxy(run, acquire=lambda x, first=first: x.reply(403, error) if x.number else first(x))
        drivers = run.lock(urls=[proxy.url], log=True)
        for driver, message in zip(drivers, expect(drivers, "done error")):
            assert "begin" in message, message[:200]
            eventually(driver.has_ended, f"{driver.id} does not exit")
            for shown in message, *driver.errors.read_text().split("\n"):
                assert shown.isprintable() and len(shown) < 5000, f"{driver.id} shows {shown[:200]!r}"


@scenario("requests", OVER_HTTP)
def stalled_burst(run):
    """A burst opens connections no faster than its window admits requests."""
    stays = [0.25, 0.25, 0.5, 1, 2]  # of the first windows
    probes = 5  # the probes for batches of this time have their own connections, outside the window
    for language in run.languages:
        with socket.create_server(("127.0.0.1", 0), backlog=1024) as server, contextlib.ExitStack() as connections:
            server.settimeout(PATIENCE)
            began = time.monotonic()
            driver = run.start(language, "burst", "stalled", TTL_MS, 1000, 1000,
                               urls=[f"http://127.0.0.1:{server.getsockname()[1]}"])
            for _ in range(32 * len(stays) + probes + 1):
                connections.enter_context(server.accept()[0])
            assert time.monotonic() - began > 0.95 * sum(stays), f"{driver.id} exceeds its window"
            driver.kill()


@scenario("requests", OVER_HTTP)
def dead_connections(run):
    """One lock remains of 30, with more idle connections than its attempts could use up within the TTL."""
    dead = set()

    def renew(exchange):
        if exchange.connection in dead:
            exchange.hang()
        elif exchange.name.endswith("/0"):
            exchange.relay()
        else:
            time.sleep(0.2)
            exchange.fail(409, "NOT_HOLDER")

    proxy = start_proxy(run, renew=renew, list=LeaseList.refuse)
    drivers = run.start_all("burst", TTL_MS, 30, 30, urls=[proxy.url])
    expect(drivers, "holding")
    eventually(lambda: all(any(x.status for x in proxy.received(f"{driver.name}/{i}", "renew"))
                           for driver in drivers for i in range(30)), "a lease is not renewed")
    dead.update(exchange.connection for exchange in proxy.exchanges)
    outlast_ttl()
    time.sleep(2)  # the cluster lets a lease outlast its TTL by a little
    for driver in drivers:
        assert run.cluster.is_held(f"{driver.name}/0"), f"{driver.id} has lost its lock"


def hold_through_relays(run, ttl_ms, paths=("",)):
    """Returns a holder for each language, which has renewed its lease over HTTPS, and the relay of each."""
    relays = [run.enter_context(Relay(run.cluster.gateways[1].port, per_second=150)) for _ in run.languages]
    holders = [run.start(language, "lock", f"{run.name}/{language}", ttl_ms, NO_LIMIT, "value", 1,
                         urls=[relay.url + path for path in paths]) for language, relay in zip(run.languages, relays)]
    expect(holders, "ready")
    expect(holders, "started")
    await_renewals(run, [holder.name for holder in holders])
    return holders, relays


@scenario("renewals", OVER_HTTP)
def busy_gateway(run):
    """A new connection waits for several hedge delays, as at a gateway to which thousands of clients return. The
    renewal after it needs no other."""
    holders, relays = hold_through_relays(run, 2 * TTL_MS)
    before = [len(relay.arrivals) for relay in relays]
    for relay in relays:
        relay.restart(delay=3.5)
    for _ in range(2):
        await_renewals(run, [holder.name for holder in holders])
    counts = {holder.id: len(relay.arrivals) - count for holder, relay, count in zip(holders, relays, before)}
    # On a busy machine, a renewal can become overdue after the handshake too.
    assert max(counts.values()) <= (1 if TIMING else 2), f"new connections: {counts}"
    finish(holders)
    complete(holders, "ok")


@scenario("renewals", OVER_HTTP)
def hung_handshakes(run, paths=("",)):
    """A TCP load balancer sends the open connections and the next three to a frozen gateway."""
    holders, relays = hold_through_relays(run, TTL_MS, paths)
    for relay in relays:
        relay.freeze(hangs=3)
    outlast_ttl()
    finish(holders)
    complete(holders, "ok")


@scenario("renewals", OVER_HTTP)
def hung_handshakes_at_two_urls(run: Run) -> None:
    """Both URLs lead to such a load balancer."""
    hung_handshakes(run, paths=("", "/"))


@scenario("connections", OVER_HTTP)
def last_handshakes(run: Run) -> None:
    """No handshake ends any more. The leases run out, and their long names need two lists."""
    relays = [run.enter_context(Relay(run.cluster.gateways[1].port)) for _ in run.languages]
    drivers = [run.start(language, "burst", f"{run.name}/{language}/" + '"' * 470, TTL_MS, 140, 140,
                         urls=[relay.url, relay.url + "/"]) for language, relay in zip(run.languages, relays)]
    expect(drivers, "ready")
    expect(drivers, "holding")
    time.sleep(TTL_MS / 5000)  # the first renewal aligns the leases
    frozen_at = time.monotonic()
    for relay in relays:
        relay.freeze(hangs=10_000)
    time.sleep(0.75 * TTL_MS / 1000)
    for driver, relay in zip(drivers, relays):
        # Each URL gets one ordinary handshake in 2 s at most, and an urgent one every 500 ms, including both ends.
        times = [at for at in relay.arrivals if at > frozen_at]
        count = max(sum(0 <= at - first < 2 for at in times) for first in times)
        assert count <= 12, f"{driver.id} has begun {count} handshakes within 2 s"
        driver.kill()


@scenario("requests", OVER_HTTP)
def one_connection(run: Run) -> None:
    """A process waits for its lock, renews it, releases it, and acquires it again."""
    names = [f"{run.name}/{language}" for language in run.languages]
    blockers = [run.start(language, "lock", name, TTL_MS, NO_LIMIT, "value", 1)
                for language, name in zip(run.languages, names)]
    expect(blockers, "ready")
    expect(blockers, "started")
    relays = [run.enter_context(Relay(run.cluster.gateways[1].port)) for _ in run.languages]
    holders = [run.start(language, "lock", name, TTL_MS, NO_LIMIT, "value", 2, urls=[relay.url])
               for language, name, relay in zip(run.languages, names, relays)]
    expect(holders, "ready")
    eventually(lambda: all(run.cluster.queue(name) for name in names), "a call does not queue")
    time.sleep(0.2)  # for the first long poll
    finish(blockers)
    complete(blockers, "ok")
    expect(holders, "started")
    await_renewals(run, names)
    finish(holders)
    expect(holders, "done ok")
    expect(holders, "started")
    counts = {holder.id: len(relay.arrivals) for holder, relay in zip(holders, relays)}
    # On a busy machine, a request can become overdue.
    assert max(counts.values()) <= (1 if TIMING else 2), f"connections: {counts}"
    finish(holders)
    complete(holders, "ok")


@scenario("connections", OVER_HTTP)
def spare_connection(run: Run) -> None:
    """The first gateway crashes, and the second finishes no further handshake."""
    pairs = [[run.enter_context(Relay(run.cluster.gateways[1].port)) for _ in range(2)] for _ in run.languages]
    holders = [run.start(language, "lock", f"{run.name}/{language}", TTL_MS, NO_LIMIT, "value", 1,
                         urls=[relay.url for relay in pair]) for language, pair in zip(run.languages, pairs)]
    expect(holders, "ready")
    expect(holders, "started")
    time.sleep(24)
    eventually(lambda: all(len(second.requests) > 1 for _, second in pairs), "a holder has no spare connection")
    for first, second in pairs:
        first.refuses = second.refuses = True
        first.restart(delay=0)
    for _ in range(2):
        await_renewals(run, [holder.name for holder in holders])
    for _, second in pairs:
        second.refuses = False
    finish(holders)
    complete(holders, "ok")


@scenario("connections", OVER_HTTP)
def bounded_handshakes(run: Run) -> None:
    """No handshake at the first URL ends. Each bound admits one at once, and another after 1 s. The time has then
    doubled, so no more can follow within 3 s. Other clients also have a URL that works."""
    def start(language: str, *others: str) -> tuple[Driver, Relay, float]:
        relay = run.enter_context(Relay(0))
        relay.freeze(hangs=10_000)
        began = time.monotonic()
        driver = run.start(language, "burst", f"{run.name}/{language}/{len(others)}", LONG_TTL_MS, 50, 50,
                           urls=[relay.url, *others])
        while (now := time.monotonic()) and not driver.unread() and not driver.has_ended():
            began = now  # no handshake has begun yet
            time.sleep(0.01)
        driver.expect("ready")
        return driver, relay, began

    stalled = [start(language) for language in run.languages]
    moving = [start(language, run.cluster.urls[1])[0] for language in run.languages]
    for driver, relay, began in stalled:
        eventually(lambda: len(relay.arrivals) > 2 and time.monotonic() > began + 3, f"{driver.id} stops connecting")
        counts = [sum(arrival < began + seconds for arrival in relay.arrivals) for seconds in (0.95, 2.9)]
        assert counts[0] <= 2 and counts[1] <= 4, f"{driver.id} has begun {counts} handshakes"
    expect(moving, "holding")
    send(moving, "finish")
    complete(moving, "ok")


@scenario("connections", OVER_HTTP)
def pause_after_slow_handshake(run: Run) -> None:
    """Each handshake takes 0.55 s, and seven waiters need connections. With one URL, their place is taken for 1 s."""
    relays = [run.enter_context(Relay(run.cluster.gateways[1].port, latency=0.55)) for _ in run.languages]
    drivers = [run.start(language, "burst", f"{run.name}/{language}", LONG_TTL_MS, 1, 8, urls=[relay.url])
               for language, relay in zip(run.languages, relays)]
    expect(drivers, "ready")
    expect(drivers, "holding")
    for driver, relay in zip(drivers, relays):
        eventually(lambda: len(relay.arrivals) > 6, f"{driver.id} stops connecting")
        # The first is the holder's. On a busy machine, another one can be too.
        times = [round(at - relay.arrivals[1], 1) for at in relay.arrivals[1:7]]
        assert times[-1] > 3.8, f"{driver.id} has begun handshakes at {times}"
        driver.kill()


@scenario("connections", OVER_HTTP)
def scarce_connections(run: Run) -> None:
    """Each client gets three new connections per second, and has one holder and 40 waiters. Their handshakes would
    take longer than a lease or a queue position lasts."""
    def extend_queues() -> bool:
        for driver, before in queues.items():
            queues[driver] = run.cluster.queue(f"{driver.name}/0")
            assert queues[driver][:len(before)] == before, f"a waiter of {driver.id} has lost its position"
        return all(len(queue) == 40 for queue in queues.values()) and time.monotonic() > began + TTL_MS / 1000 + 2

    relays = [run.enter_context(Relay(run.cluster.gateways[1].port, per_second=3)) for _ in run.languages]
    drivers = [run.start(language, "burst", f"{run.name}/{language}", TTL_MS, 1, 41, urls=[relay.url])
               for language, relay in zip(run.languages, relays)]
    expect(drivers, "ready")
    expect(drivers, "holding")
    began, queues = time.monotonic(), dict.fromkeys(drivers, [])
    eventually(extend_queues, "a call does not queue", interval=1)
    send(drivers, "finish")
    complete(drivers, "ok")


@scenario("requests", WITH_BATCHES)  # Python has timeout= for this, and refuses wait=
def period_with_wait_limit(run: Run) -> None:
    """The gateway fails for 6 s. A periodic job with a longer limit outlasts that, but does not wait for the lock."""
    def acquire(exchange: Exchange) -> None:
        is_over = exchange.time > proxy.received(exchange.name, "acquire")[0].time + 6
        exchange.relay() if is_over else exchange.fail(503, "UNREACHABLE")

    proxy = start_proxy(run, acquire=acquire)
    free, held, brief = ([Call(language, f"{run.name}/{language}/{kind}", period_ms=3_600_000, wait_ms=wait_ms)
                          for language in run.languages]
                         for kind, wait_ms in (("free", 600_000), ("held", 600_000), ("brief", 100)))
    block(run, held)
    running = run.enter_context(Calls(run, urls=[proxy.url]))
    running.start(free + held + brief)
    running.finish()
    verify_results(running, free + held, lambda call: "ok" if call in free else "skipped")
    for call, result in running.await_event(brief, "done").items():
        assert result.startswith(("timeout", "error")), f"{call.name}: {result}"
        attempts = proxy.received(call.name, "acquire")
        assert not TIMING or attempts[-1].time - attempts[0].time > 3.5, f"{call.name} gives up early"


@scenario("requests", OVER_HTTP)
def most_specific_cause(run: Run) -> None:
    """Each gateway fails in its own way. The last one is a proxy, and the most specific cause comes first or second."""
    def fail(place: int, exchange: Exchange) -> None:
        kind = exchange.name.split("/")[2]
        if kind == "lost" and exchange.action == "acquire":
            return exchange.relay()
        if not (failure := failures[kind][place]):
            return exchange.reply(502, "")
        exchange.reply(failure[0], {"error": {"status": failure[1], "field": None, "message": f"cause {place}"}})

    outage, refusal = (503, "UNREACHABLE"), (401, "MISUSE")
    failures = {"refused": [refusal, outage, None], "busy": [(503, "BUSY"), outage, None],
                "outage": [None, outage, None], "lost": [refusal, outage, None]}
    urls = [start_proxy(run, **dict.fromkeys(["acquire", "renew", "list"], functools.partial(fail, place))).url
            for place in range(3)]
    # The two leases of a holder are renewed in a list.
    calls = {Call(language, name := f"{run.name}/{language}/{kind}",
                  **({"more_name": f"{name}/2", "ending": "signal"} if kind == "lost" else {"wait_ms": 100})): kind
             for language in run.languages for kind in failures}
    running = run.enter_context(Calls(run, TTL_MS // 2, urls))
    running.start(list(calls))
    running.finish()
    for call, result in running.await_event(list(calls), "done").items():
        assert f"cause {int(calls[call] == 'outage')}" in result, f"{call.name}: {result}"


@scenario("requests", OVER_HTTP)
def limits_in_outage(run):
    """Calls end on time although no gateway answers, and their releases and withdrawals arrive later."""
    healed = threading.Event()
    proxy = start_proxy(run, acquire=lambda x: x.relay() if x.name.endswith("/held") else x.hang(),
                        release=lambda x: x.relay() if healed.is_set() else x.drop())
    holders = run.acquire(LONG_TTL_MS, urls=[proxy.url], suffix="/held")

    def verify(drivers, events, began, seconds):
        pending = set(drivers)
        while pending:
            driver = eventually(lambda: next((d for d in pending if d.unread()), None), "a call does not end")
            assert time.monotonic() - began >= seconds, f"{driver.id} gives up before {seconds} s"
            driver.expect(*events)
            pending.remove(driver)

    began = time.monotonic()
    send(holders, "release 0")
    verify(holders, ["unconfirmed"], began, 3)
    expect_fast("an unconfirmed release", (time.monotonic() - began) * 1000, 3500)
    waiters = []
    for wait_ms, seconds in (0, 5), (100, 5), (6000, 6.5):
        began = time.monotonic()
        drivers = run.lock(wait_ms=wait_ms, urls=[proxy.url], suffix=f"/{wait_ms}", stay=True)
        ready = time.monotonic()
        verify(drivers, ["done timeout", "done error"], began, seconds)
        expect_fast(f"a wait of {wait_ms} ms and its withdrawal", (time.monotonic() - ready) * 1000,
                    seconds * 1000 + 1000)
        waiters += drivers
    healed.set()
    for waiter in waiters:
        await_withdrawal(proxy, waiter)
    for holder in holders:
        eventually(lambda: not run.cluster.is_held(holder.name), f"{holder.id} does not repeat its release")


@scenario("requests", OVER_HTTP)
def lost_responses(run):
    """A release whose first response was lost finds the lease gone, which is no loss of the lock."""
    def acquire(exchange):
        failures = [exchange.drop, lambda: exchange.fail(504, "DEADLINE"), lambda: exchange.reply(200, "<html>"),
                    lambda: exchange.reply(502, "")]
        response = exchange.forward()
        failures[exchange.number]() if exchange.number < len(failures) else exchange.reply(*response)

    def release(exchange):
        response = exchange.forward()
        exchange.reply(*response) if exchange.number else exchange.drop()

    proxy = start_proxy(run, acquire=acquire, release=release)
    holders = run.lock(LONG_TTL_MS, urls=[proxy.url])
    expect(holders, "started")
    finish(holders)
    complete(holders, "ok")
    for holder in holders:
        assert len({x.fields["request_id"] for x in proxy.received(holder.name, "acquire")}) == 1, holder.id


@scenario("requests", OVER_HTTP)
def removed_waiter(run):
    proxy = start_proxy(run)
    holders = run.lock(LONG_TTL_MS)
    expect(holders, "started")
    waiters = run.lock(LONG_TTL_MS, urls=[proxy.url])
    run.await_waiters(waiters)
    for waiter in waiters:
        first = proxy.received(waiter.name, "acquire")[0]
        assert first.post("release", {"name": waiter.name, "request_id": first.fields["request_id"]})[0] == 200
    run.await_waiters(waiters)
    run.hand_over(holders, waiters)


@scenario("requests", OVER_HTTP)
def ended_waiter(run):
    """The ended request is granted the lock. With a long TTL, only its release lets the next one succeed."""
    for form in run.lock, run.lead:
        holders = run.lock(LONG_TTL_MS, suffix=form.__name__)
        expect(holders, "started")
        waiters = form(LONG_TTL_MS, suffix=form.__name__)
        run.await_waiters(waiters)
        for holder in holders:
            run.cluster.lockctl("session", "end", run.cluster.show(holder.name)["waiters"][0]["session"])
            holder.finish()
        expect_fresh_grants(run, waiters)


@scenario("requests", OVER_HTTP)
def ending_grant(run):
    """The response with the first grant is lost, and the grant is recalled or revoked before the next request."""
    def acquire(exchange):
        status, grant = exchange.forward()
        if status != 200 or exchange.name in ended:
            return exchange.reply(status, grant)
        with mutex:
            if exchange.name not in ended:
                run.cluster.lockctl(exchange.name.rpartition(".")[2], exchange.name)
                ended.add(exchange.name)
        exchange.drop()

    ended, mutex = set(), threading.Lock()
    proxy = start_proxy(run, acquire=acquire)
    for form, order in (run.lock, "recall"), (run.lead, "recall"), (run.lock, "revoke"):
        expect_fresh_grants(run, form(LONG_TTL_MS, suffix=f"{form.__name__}.{order}", urls=[proxy.url]))


def expect_fresh_grants(run, drivers):
    for driver, token in zip(drivers, expect(drivers, "started")):
        lock = run.cluster.http("lock", name=driver.name)
        assert (lock["token"], lock["recalled"], lock["holders"][0]["barred"]) == (token, False, False), lock
    finish(drivers)
    complete(drivers, "ok")


@scenario("requests", OVER_HTTP)
def late_grant(run):
    """The first grant leaves 100 ms more than the margin and a tenth of the TTL, and is delayed for longer."""
    def acquire(exchange):
        status, grant = exchange.forward()
        if exchange.number == 0:
            grant["lease_ms"] = LONG_TTL_MS // 5 + 100
            time.sleep(0.2)
        exchange.reply(status, grant)

    proxy = start_proxy(run, acquire=acquire)
    for holder in run.acquire(LONG_TTL_MS, urls=[proxy.url]):
        assert len(proxy.received(holder.name, "acquire")) > 1, f"{holder.id} uses the late grant"


@scenario("renewals", OVER_HTTP)
def late_renewal(run):
    """The response to the first renewal is delayed, and no other arrives. The lease counts from the request."""
    def renew(exchange):
        if exchange.number > 0:
            return exchange.hang()
        arrived = time.monotonic()
        status, lease = exchange.forward()
        valid_until[exchange.name] = arrived + (lease["lease_ms"] - TTL_MS / 10) / 1000
        time.sleep(0.8)
        exchange.reply(status, lease)

    valid_until = {}
    holders = run.lock(urls=[start_proxy(run, renew=renew).url])
    expect(holders, "started")
    eventually(lambda: len(valid_until) == len(holders), "a holder does not renew")
    for holder in sorted(holders, key=lambda holder: valid_until[holder.name]):
        time.sleep(max(0, valid_until[holder.name] + 0.02 - time.monotonic()))
        holder.send("check")
    for holder in holders:
        answers = eventually(lambda: [event for sender, event in run.transcript.lines()
                                      if sender == holder.id and event.startswith("valid ")])
        assert answers == ["valid no"], f"{holder.id} relies on its lease for too long"


@scenario("requests", OVER_HTTP)
def late_acquire(run):
    """The first copy of the acquire reaches the cluster after a release that took longer than its caller waits."""
    healed = threading.Event()
    proxy = start_proxy(run, acquire=lambda x: x.relay() if x.number else x.hang(),
                        release=lambda x: x.relay() if healed.is_set() else x.drop())
    holders = run.acquire(LONG_TTL_MS, urls=[proxy.url])
    send(holders, "release 0")
    expect(holders, "unconfirmed")
    assert not any("request_id" in x.fields for x in proxy.exchanges if x.action == "release"), \
        "a withdrawal could overtake a release, which would lose its cooldown"
    healed.set()
    for holder in holders:
        await_withdrawal(proxy, holder)
        proxy.received(holder.name, "acquire")[0].forward()
        assert not run.cluster.is_held(holder.name), f"the late copy of {holder.id} has taken the lock"


@scenario("renewals", OVER_HTTP)
def refused_renewals(run):
    """After two refusals, every response takes longer than the hedge delay."""
    def renew(exchange):
        if exchange.number == 0:
            exchange.fail(401, "DENIED")
        elif exchange.number == 1:
            exchange.reply(404, "")
        else:
            response = exchange.forward()
            time.sleep(1.2)
            exchange.reply(*response)

    proxy = start_proxy(run, renew=renew)
    holders = run.lock(urls=[proxy.url])
    expect(holders, "started")
    outlast_ttl()
    finish(holders)
    complete(holders, "ok")


@scenario("renewals", OVER_HTTP)
def loss_while_draining(run):
    """Renewals reach the cluster, but their responses are lost for longer than the TTL."""
    broken = threading.Event()

    def renew(exchange):
        response = exchange.forward()
        exchange.drop() if broken.is_set() else exchange.reply(*response)

    proxy = start_proxy(run, renew=renew)
    holders = run.lock(urls=[proxy.url])
    expect(holders, "started")
    for holder in holders:
        run.cluster.lockctl("recall", holder.name)
    expect(holders, "signal recalled")
    broken.set()
    outlast_ttl()
    broken.clear()
    for holder in holders:
        count = len(proxy.received(holder.name, "renew"))
        eventually(lambda: any(x.status == 200 for x in proxy.received(holder.name, "renew")[count:]),
                   f"{holder.id} stops renewing while its code runs")
        holder.expect_valid("no")
        holder.send("value late")
        holder.expect("unchanged")
    finish(holders)
    complete(holders, "lost")


@scenario("renewals", OVER_HTTP)
def overtaken_change(run):
    def renew(exchange):
        if exchange.fields.get("value") == "refused":
            return exchange.fail(503, "TOO_OLD")
        if exchange.number == 0:
            exchange.post("renew", {**exchange.fields, "value": "other"})
        exchange.relay()

    proxy = start_proxy(run, renew=renew)
    holders = run.acquire(LONG_TTL_MS, urls=[proxy.url])
    for holder in holders:
        for value, answer in ("new", "changed"), ("refused", "unchanged"):
            holder.send(f"value {value}")
            holder.expect(answer)
            assert run.cluster.show(holder.name)["value"] == "new", holder.id
        holder.expect_valid()


@scenario("renewals", OVER_HTTP)
def closed_client_with_lease(run):
    """One holder releases its lease after closing has ended. The lease of the other expires."""
    def hold(ttl_ms, suffix):
        """In Python, this is the rule for lock(), because no other lease is renewed."""
        python = [language for language in run.languages if language in PYTHON_OVER_HTTP]
        blocks = run.lock(ttl_ms, suffix=suffix, languages=python)
        expect(blocks, "started")
        return blocks + run.acquire(ttl_ms, suffix=suffix, languages=[x for x in run.languages if x not in python])

    finishing, staying = hold(LONG_TTL_MS, ""), hold(TTL_MS, "/staying")
    send(finishing + staying, "close")
    for holder in finishing + staying:
        holder.expect_all("signal cancelled", "closed")
    for holder in finishing:
        holder.expect_valid()
        assert run.cluster.is_held(holder.name), f"{holder.id} has released the lock while its holder works"
    finish(finishing)
    complete(finishing, "ok")
    for holder in finishing + staying:
        eventually(lambda: not run.cluster.is_held(holder.name), f"{holder.id} keeps its lock")
    for holder in staying:
        holder.expect_valid("no")


@scenario("renewals", OVER_HTTP)
def interrupted_stream(run):
    token = 2**53 + 1  # a double cannot represent it

    def leader(position, value):
        return f'id: {position}\ndata: {{"event":"leader","token":"{token}","value":"{value}"}}\n\n'

    streams = {None: "retry: 500\n\n:\n\n" + leader(5, "a") + 'id: 99\ndata: {"ev',
               "5": leader(6, "a") + leader(7, "b") + "id: 1\n\n",
               "1": 'id: 8\ndata: {"event":"gap"}\n\nid: 9\ndata: {"event":"vacant","token":null}\n\n'}

    def observe(exchange):
        stream = streams.get(exchange.fields.get("since") or exchange.headers["Last-Event-ID"])
        exchange.reply(200, stream, **{"Content-Type": "text/event-stream"}) if stream else exchange.fail(403, "DENIED")

    observers = run.start_all("observe", urls=[start_proxy(run, observe=observe).url])
    for event in f"leader {token} a", f"leader {token} b", "none":
        expect(observers, event)
    complete(observers, "error")


@scenario("renewals", OVER_HTTP)
def diagnosis(run):
    """No gateway runs. The log names the address, and does not grow with the attempts."""
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{unused.getsockname()[1]}"
        began = time.monotonic()
        waiters = run.lock(urls=[f"http://{address}"], log=True)
        ready = time.monotonic()
        for waiter in waiters:
            eventually(lambda: address in waiter.errors.read_text(), f"{waiter.id} logs nothing")
        expect_fast("the first message", (time.monotonic() - ready) * 1000, 2000)
        time.sleep(2)
        for waiter in waiters:
            messages = [line for line in waiter.errors.read_text().splitlines() if f"http://{address}" in line]
            assert 1 <= len(messages) <= 1 + (time.monotonic() - began) / 10, messages
