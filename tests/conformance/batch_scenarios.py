# SPDX-License-Identifier: Apache-2.0
"""The rules by which the HTTP packages send concurrent requests in batches."""
import threading
import time

from batch_proxy import BatchProxy
from driver import WITH_BATCHES
from processes import PATIENCE, TIMING, eventually, frozen, killed
from proxy import LeaseList, Relay
from scenario import LONG_TTL_MS, TTL_MS, complete, expect, outlast_ttl, scenario, send

# Only an idle machine is sure to move hundreds of leases to another gateway within the default TTL.
FAILOVER_TTL_MS = TTL_MS if TIMING else 2 * TTL_MS


def start_proxy(run, buffers=False, **rules):
    """It refuses lists, so that renewals are batched too."""
    return run.enter_context(BatchProxy(run.cluster.gateways[0].port, {"list": LeaseList.refuse, **rules}, buffers))


def hold(run, urls, locks, waiters=0, ttl_ms=LONG_TTL_MS, **options):
    drivers = run.start_all("burst", ttl_ms, locks, locks + waiters, urls=urls, **options)
    expect(drivers, "holding")
    return drivers


def release(drivers, result="ok"):
    send(drivers, "finish")
    complete(drivers, result)


def sent_by(driver, proxy, action):
    return [x for x in proxy.exchanges if x.action == action and x.name.startswith(f"{driver.name}/")]


def number_of(exchange):
    return int(exchange.name.rpartition("/")[2])


def slow_if_single(exchange):
    """Makes the requests of a burst overlap on any machine."""
    if not exchange.batched:
        time.sleep(0.2)
    exchange.relay()


def withhold_singles(until):
    """Returns a rule that keeps up the load of a burst until the event is set. A fixed delay does not force a batch:
    each answer takes the load below the threshold before the window admits the next request."""
    def rule(exchange):
        if not exchange.batched:
            until.wait(PATIENCE)
        exchange.relay()

    return rule


@scenario("batches", WITH_BATCHES)
def few_waiters(run):
    """Batches of one line would slow down the handover of a contended lock."""
    proxy = start_proxy(run, acquire=slow_if_single)
    drivers = hold(run, [proxy.url], 1, waiters=5)
    for driver in drivers:
        eventually(lambda: run.cluster.waiters(f"{driver.name}/0") == 5, f"{driver.id} does not wait")
    assert (proxy.probes, proxy.batches) == (0, 0)
    release(drivers)


@scenario("batches", WITH_BATCHES)
def few_waiters_without_connections(run):
    """Their handshakes overlap. A probe would need a further one."""
    port, metrics = run.enter_context(run.cluster.gateway_with_metrics())
    relay = run.enter_context(Relay(port, latency=0.2))
    drivers = hold(run, [relay.url], 1, waiters=5)
    for driver in drivers:
        eventually(lambda: run.cluster.waiters(f"{driver.name}/0") == 5, f"{driver.id} does not wait")
    time.sleep(2)
    assert 'request="/v1/lease/acquire"' in (text := metrics()) and 'request="/v1/lease/batch"' not in text
    release(drivers)  # Two releases can overlap, which starts a probe.


@scenario("batches", WITH_BATCHES)
def concurrent_requests(run):
    """One lock is revoked, and only its holder is affected."""
    for language in run.languages:
        proxy = start_proxy(run, acquire=slow_if_single, renew=slow_if_single)
        (driver,) = hold(run, [proxy.url], 100, waiters=20, ttl_ms=TTL_MS, languages=[language])
        run.cluster.lockctl("revoke", "--now", f"{driver.name}/99")
        eventually(lambda: any(x.status == 409 for x in proxy.received(f"{driver.name}/99", "renew")))
        eventually(lambda: all(len(proxy.received(f"{driver.name}/{i}", "renew")) > 2 for i in range(99)),
                   f"{driver.id} stops renewing another lock")
        # A waiter may batch its polls until it has a connection.
        eventually(lambda: {number_of(x) for x in sent_by(driver, proxy, "acquire")
                            if x.fields["wait_ms"] > 20 and not x.batched} >= set(range(20)),
                   f"a waiter of {driver.id} sends no single long poll")
        assert any(x.batched for x in sent_by(driver, proxy, "renew")), f"{driver.id} batches no renewal"
        release([driver], "lost")


@scenario("batches", WITH_BATCHES)
def failed_lines(run):
    """Lines take effect, but get an error, a malformed answer or none. A late grant is renewed before its use."""
    def disturb(exchange):
        if not exchange.batched or exchange.number > 0:
            return (withhold_singles(has_late) if exchange.action == "acquire" else slow_if_single)(exchange)
        status, body = exchange.forward()
        kind = number_of(exchange) % 4
        if kind == 0:
            exchange.fail(504, "DEADLINE")
        elif kind == 1:
            exchange.reply(200, {})
        elif kind == 2 and exchange.action == "acquire":
            late.append(exchange.name)
            has_late.set()
            time.sleep(0.2)
            exchange.reply(status, {**body, "lease_ms": LONG_TTL_MS // 5 + 100})
        else:
            time.sleep(0.4)
            exchange.drop()

    for language in run.languages:
        late, has_late = [], threading.Event()
        proxy = start_proxy(run, acquire=disturb, release=disturb)
        (driver,) = hold(run, [proxy.url], 100, languages=[language])
        assert late, f"{driver.id} batches no acquire"
        assert all(len(proxy.received(name, "acquire")) > 1 for name in late), f"{driver.id} uses a late grant"
        release([driver])
        assert len({x.fields["request_id"] for x in sent_by(driver, proxy, "acquire")}) == 100, driver.id


@scenario("batches", WITH_BATCHES)
def stalled_lines(run):
    """The renewals of 300 locks get no answer, as in a Raft group without a quorum. Ten other locks stay held."""
    for language in run.languages:
        proxy = start_proxy(run, renew=lambda x: x.relay() if number_of(x) < 10 else x.hang())
        (driver,) = hold(run, [proxy.url], 310, ttl_ms=TTL_MS, languages=[language])
        eventually(lambda: all(sum(x.status == 200 for x in proxy.received(f"{driver.name}/{i}", "renew")) >= 5
                               for i in range(10)), f"{driver.id} has lost a lock of the healthy group")
        driver.kill()


@scenario("intermediaries", WITH_BATCHES)
def buffering_proxy(run):
    proxy = start_proxy(run, buffers=True, acquire=slow_if_single)
    release(hold(run, [proxy.url], 100, waiters=10))
    assert proxy.probes > 0 and proxy.batches == 0


@scenario("intermediaries", WITH_BATCHES)
def batches_in_failover(run):
    """All languages open TLS connections at once."""
    drivers = hold(run, run.cluster.urls[::-1], 200, waiters=10, ttl_ms=FAILOVER_TTL_MS)
    http, https = run.cluster.gateways
    with frozen(https):
        outlast_ttl(FAILOVER_TTL_MS)
    with killed(http, run.cluster.leader()):
        outlast_ttl(FAILOVER_TTL_MS)
    release(drivers)
