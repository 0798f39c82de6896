# SPDX-License-Identifier: Apache-2.0
"""The rules by which the HTTP packages send concurrent requests in batches."""
import time

from batch_proxy import BatchProxy
from driver import OVER_HTTP
from processes import TIMING, eventually, frozen, killed
from scenario import LONG_TTL_MS, TTL_MS, complete, expect, finish, outlast_ttl, scenario, send

# Only an idle machine is sure to move hundreds of leases to another gateway within the default TTL.
FAILOVER_TTL_MS = TTL_MS if TIMING else 2 * TTL_MS


def start_proxy(run, buffers=False, refuses=False, **rules):
    return run.enter_context(BatchProxy(run.cluster.gateways[0].port, rules, buffers, refuses))


def hold(run, urls, locks, waiters=0, ttl_ms=TTL_MS, **options):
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


@scenario("batches", OVER_HTTP)
def lone_requests(run):
    proxy = start_proxy(run)
    holders = run.lock(LONG_TTL_MS, urls=[proxy.url])
    expect(holders, "started")
    finish(holders)
    complete(holders, "ok")
    copies = any(exchange.number > 1 for exchange in proxy.exchanges)  # on a busy machine
    assert copies or (proxy.probes, proxy.batches) == (0, 0)


@scenario("batches", OVER_HTTP)
def few_waiters(run):
    """Batches of one line would slow down the handover of a contended lock."""
    proxy = start_proxy(run, acquire=slow_if_single)
    drivers = hold(run, [proxy.url], 1, waiters=5, ttl_ms=LONG_TTL_MS)
    for driver in drivers:
        eventually(lambda: run.cluster.waiters(f"{driver.name}/0") == 5, f"{driver.id} does not wait")
    assert (proxy.probes, proxy.batches) == (0, 0)
    release(drivers)


@scenario("batches", OVER_HTTP)
def concurrent_requests(run):
    """One lock is revoked, and only its holder is affected."""
    for language in run.languages:
        proxy = start_proxy(run, acquire=slow_if_single, renew=slow_if_single)
        (driver,) = hold(run, [proxy.url], 100, waiters=20, languages=[language])
        run.cluster.lockctl("break", "--now", f"{driver.name}/99")
        eventually(lambda: any(x.status == 409 for x in proxy.received(f"{driver.name}/99", "renew")))
        eventually(lambda: all(len(proxy.received(f"{driver.name}/{i}", "renew")) > 2 for i in range(99)),
                   f"{driver.id} stops renewing another lock")
        polls = [x for x in sent_by(driver, proxy, "acquire") if x.fields["wait_ms"] > 20]
        assert polls and not any(x.batched for x in polls), f"{driver.id} batches a long poll"
        assert any(x.batched for x in sent_by(driver, proxy, "renew")), f"{driver.id} batches no renewal"
        release([driver], "lost")


@scenario("batches", OVER_HTTP)
def failed_lines(run):
    """Lines take effect, but get an error, a malformed answer or none. A late grant is renewed before its use."""
    late = []

    def disturb(exchange):
        if not exchange.batched or exchange.number > 0:
            return slow_if_single(exchange)
        status, body = exchange.forward()
        kind = number_of(exchange) % 4
        if kind == 0:
            exchange.fail(504, "DEADLINE")
        elif kind == 1:
            exchange.reply(200, {})
        elif kind == 2 and exchange.action == "acquire":
            late.append(exchange.name)
            time.sleep(0.2)
            exchange.reply(status, {**body, "lease_ms": LONG_TTL_MS // 5 + 100})
        else:
            time.sleep(0.4)
            exchange.drop()

    proxy = start_proxy(run, acquire=disturb, release=disturb)
    drivers = hold(run, [proxy.url], 100, ttl_ms=LONG_TTL_MS)
    assert late and all(len(proxy.received(name, "acquire")) > 1 for name in late), "a late grant is used"
    release(drivers)
    for driver in drivers:
        assert len({x.fields["request_id"] for x in sent_by(driver, proxy, "acquire")}) == 100, driver.id


@scenario("batches", OVER_HTTP)
def stalled_lines(run):
    """The renewals of 300 locks get no answer, as in a Raft group without a quorum. Ten other locks stay held."""
    for language in run.languages:
        proxy = start_proxy(run, renew=lambda x: x.relay() if number_of(x) < 10 else x.hang())
        (driver,) = hold(run, [proxy.url], 310, languages=[language])
        eventually(lambda: all(sum(x.status == 200 for x in proxy.received(f"{driver.name}/{i}", "renew")) >= 5
                               for i in range(10)), f"{driver.id} has lost a lock of the healthy group")
        driver.kill()


@scenario("batches", OVER_HTTP)
def slow_batch(run):
    """The answers of a batch take several hedge delays, but keep arriving."""
    def acquire(exchange):
        if exchange.batched:
            time.sleep(exchange.index * 0.1)
        slow_if_single(exchange)

    def sends_copies(driver):
        slow = [x for x in sent_by(driver, proxy, "acquire") if x.batched and x.number == 0 and x.index > 12]
        return slow and all(len(proxy.received(x.name, "acquire")) > 1 for x in slow)

    proxy = start_proxy(run, acquire=acquire, release=slow_if_single)
    languages = run.languages
    for attempt in range(4):  # on a busy machine, the answers can pause for a hedge delay
        drivers = hold(run, [proxy.url], 100, ttl_ms=LONG_TTL_MS, languages=languages, suffix=f"-{attempt}")
        languages = [language for language, driver in zip(languages, drivers) if sends_copies(driver)]
        release(drivers)
        for driver in drivers:
            eventually(lambda: any(x.batched for x in sent_by(driver, proxy, "release")),
                       f"{driver.id} batches no release")
    assert not languages, f"{languages} send copies"


@scenario("batches", OVER_HTTP)
def late_renewals_slow_acquires(run):
    """The first locks are granted, and their renewals succeed late. No other acquire is answered."""
    def renew(exchange):
        response = exchange.forward()
        time.sleep(0.5)
        exchange.reply(*response)

    def is_slowed():
        arrivals = [x.arrived for x in sent_by(driver, proxy, "acquire") if x.number == 0]
        assert len(arrivals) <= 3 + 256 * (time.monotonic() - began + 1), f"{driver.id} exceeds its window"
        assert len(arrivals) < 3000, f"{driver.id} does not slow down"
        return len(arrivals) > 256 and arrivals[-1] - arrivals[-25] > 1.9

    for language in run.languages:
        proxy = start_proxy(run, renew=renew, acquire=lambda x: x.relay() if x in proxy.exchanges[:3] else x.hang())
        began = time.monotonic()
        (driver,) = run.start_all("burst", 4000, 3000, 3000, urls=[proxy.url], languages=[language])
        eventually(is_slowed, f"{driver.id} admits no acquires", interval=0.2)
        driver.kill()


@scenario("intermediaries", OVER_HTTP)
def buffering_proxy(run):
    proxy = start_proxy(run, buffers=True, acquire=slow_if_single)
    release(hold(run, [proxy.url], 100, waiters=10, ttl_ms=LONG_TTL_MS))
    assert proxy.probes > 0 and proxy.batches == 0


@scenario("intermediaries", OVER_HTTP)
def refused_batches(run):
    """A load balancer sends the probe to a new gateway, and the batches to an old one."""
    for language in run.languages:
        proxy = start_proxy(run, refuses=True, acquire=slow_if_single)
        for attempt in range(6):  # on a busy machine, the burst can end before the probe
            if proxy.batches == 0:
                release(hold(run, [proxy.url], 200, ttl_ms=LONG_TTL_MS, languages=[language], suffix=f"-{attempt}"))
        assert proxy.batches > 0, language


@scenario("intermediaries", OVER_HTTP)
def single_retries(run):
    """A load balancer sends the batches to a gateway that is cut off from the cluster."""
    def retries_singly(driver):
        singles = sorted(x.arrived for x in sent_by(driver, proxy, "release") if x.number > 0 and not x.batched)
        return any(later - first < 0.2 for first, later in zip(singles, singles[4:]))

    proxy = start_proxy(run, acquire=slow_if_single,
                        release=lambda x: x.fail(503, "UNREACHABLE") if x.batched else slow_if_single(x))
    languages = run.languages
    for attempt in range(6):  # on a busy machine, the burst can end before the probe, or its retries can spread out
        drivers = hold(run, [proxy.url], 100, ttl_ms=LONG_TTL_MS, languages=languages, suffix=f"-{attempt}")
        release(drivers)
        languages = [language for language, driver in zip(languages, drivers) if not retries_singly(driver)]
    assert not languages, f"{languages} batch retries"


@scenario("intermediaries", OVER_HTTP)
def released_gateway(run):
    if not (program := run.cluster.released_gateway_program()):
        print("released_gateway: skipped, because this system cannot run lockd-web 0.4.0")
        return
    with run.cluster.second_gateway(program) as old:
        release(hold(run, [old.url], 100, waiters=10))
        with run.cluster.load_balancer("haproxy.cfg") as mixed:
            release(hold(run, [mixed.url], 100, waiters=10))


@scenario("intermediaries", OVER_HTTP)
def load_balancers(run):
    """The example files for leases, and that of 0.4.0, which lacks the batch route. One of two gateways freezes."""
    files = [("nginx.conf",), ("nginx.conf", lambda text: text.replace("lease/batch|", "")), ("haproxy-gateways.cfg",)]
    for file in files:
        with run.cluster.second_gateway() as second, run.cluster.load_balancer(*file) as balancer:
            drivers = hold(run, [balancer.url], 100, waiters=5, ttl_ms=FAILOVER_TTL_MS)
            with frozen(second):
                outlast_ttl(FAILOVER_TTL_MS)
            release(drivers)


@scenario("intermediaries", OVER_HTTP)
def batches_in_failover(run):
    """All languages open TLS connections at once."""
    drivers = hold(run, run.cluster.urls[::-1], 200, waiters=10, ttl_ms=FAILOVER_TTL_MS)
    http, https = run.cluster.gateways
    with frozen(https):
        outlast_ttl(FAILOVER_TTL_MS)
    with killed(http, run.cluster.leader()):
        outlast_ttl(FAILOVER_TTL_MS)
    release(drivers)
