# SPDX-License-Identifier: Apache-2.0
"""How the HTTP packages spread over several gateways, and leave one that drains."""
import time
from collections.abc import Callable

from driver import OVER_HTTP, Driver
from processes import PATIENCE, TIMING, Server, eventually
from proxy import Proxy, Relay
from scenario import NO_LIMIT, TTL_MS, Run, await_renewals, complete, expect, finish, scenario

DRAIN_S = 8
TARGETS = 8


def stop_with_drain(*gateways: Server) -> float:
    """Returns the time by which they had all exited."""
    for gateway in gateways:
        gateway.process.terminate()
    for gateway in gateways:
        assert gateway.process.wait(PATIENCE) == 0, gateway.log.read_text()
    return time.monotonic()


@scenario("spreading", OVER_HTTP)
def drain(run: Run) -> None:
    """Each holder, waiter and observer has its own relays to the draining gateway and to the other one."""
    def start(form: str, *arguments: object) -> list[Driver]:
        drivers = []
        for language in run.languages:
            pair = [run.enter_context(Relay(port, scheme="http")) for port in (first.port, second.port)]
            drivers.append(run.start(language, form, f"{run.name}/{language}", *arguments, urls=[x.url for x in pair]))
            relays[drivers[-1]] = pair
            pair[1].refuses = True  # on a busy machine, a driver could otherwise begin there
        expect(drivers, "ready")
        return drivers

    first, second = run.enter_context(run.cluster.draining_gateway(DRAIN_S)), run.cluster.gateways[0]
    relays: dict[Driver, list[Relay]] = {}
    holders = start("lock", TTL_MS, NO_LIMIT, "value", 1)
    expect(holders, "started")
    waiters, observers = start("lock", TTL_MS, NO_LIMIT, "value", 1), start("observe")
    run.await_waiters(waiters)
    expect(observers, "leader")
    queues = [run.cluster.queue(waiter.name) for waiter in waiters]
    await_renewals(run, [holder.name for holder in holders])  # opens the connections that get a turn
    for _, other in relays.values():
        other.refuses = False

    exited = stop_with_drain(first)
    for driver, (_, other) in relays.items():
        eventually(lambda: other.requests, f"{driver.id} does not move")
    first.start()
    moves = [[round(relays[driver][1].requests[0] - exited, 1) for driver in role]
             for role in (holders, waiters, observers)]
    print(f"drain: the holders, waiters and observers have moved at {moves} s from the exit", flush=True)
    if len(run.languages) >= 3:  # the turns of a few connections can be close together, or late
        assert all(min(role) < -0.2 for role in moves), "some kind of client moves only at the exit"
        assert max(map(max, moves)) - min(map(min, moves)) > DRAIN_S / 4, "the clients move together"
    await_renewals(run, [holder.name for holder in holders])
    assert [run.cluster.queue(waiter.name) for waiter in waiters] == queues, "a waiter has lost its position"
    # On a busy machine, an overdue request can return to the first gateway.
    returned = [driver.id for driver, (own, other) in relays.items() if own.requests[-1] > other.requests[0]]
    assert len(returned) <= (0 if TIMING else 1), f"{returned} have returned to the first gateway"
    for observer in observers:
        observer.expect_silence()
    run.hand_over(holders, waiters)
    for observer in observers:
        observer.expect("leader", "none")


@scenario("spreading", OVER_HTTP)
def drain_without_alternative(run: Run) -> None:
    """Some holders know only the draining gateway. The others also know one that is down, and one that drains too."""
    gateways = [run.enter_context(run.cluster.draining_gateway(DRAIN_S, spare)) for spare in range(2)]
    down = run.enter_context(Relay(0, scheme="http"))
    down.refuses = True
    holders = run.lock(urls=[gateways[0].url])
    holders += run.lock(urls=[gateways[0].url, down.url, gateways[1].url], suffix="/three")
    expect(holders, "started")
    await_renewals(run, [holder.name for holder in holders])  # opens the connections that get a turn
    began = time.monotonic()
    assert stop_with_drain(*gateways) - began >= DRAIN_S - 0.1, "the gateways have not served their clients"
    gateways[0].start()
    await_renewals(run, [holder.name for holder in holders])
    for holder in holders:
        holder.expect_valid()
    finish(holders)
    complete(holders, "ok")


class Targets:
    """Proxies that refuse the first renewals of each lease, so that these reveal a client's order of failover."""

    def __init__(self, run: Run, hosts: list[str]) -> None:
        self._run, self.proxies = run, []
        rules = {"renew": lambda x: x.relay() if x.number >= 3 else x.reply(502, "", Connection="close")}
        for host in hosts:
            port = self.proxies[0].server_port if host != hosts[0] else 0
            self.proxies.append(run.enter_context(Proxy(run.cluster.gateways[0].port, rules, (host, port))))

    def start(self, languages: list[str], **options: object) -> list[Driver]:
        holders = self._run.lock(languages=languages, suffix=f"/{len(self._run.drivers)}", **options)
        expect(holders, "started")
        return holders

    def attempts(self, holder: Driver) -> list[int]:
        """Waits until the holder has tried each proxy twice. Returns the number of the proxy of each attempt."""
        eventually(lambda: all(len(proxy.received(holder.name, "renew")) >= 2 for proxy in self.proxies),
                   f"{holder.id} does not try every gateway")
        holder.kill()
        return [i for _, i in sorted((x.time, i) for i, proxy in enumerate(self.proxies)
                                     for x in proxy.received(holder.name, "renew"))]

    def expect_spread(self, verify: Callable[[Driver, list[int]], None], **options: object) -> None:
        """Starts clients of each language until two begin their renewals at different proxies."""
        firsts: dict[str, set[int]] = {language: set() for language in self._run.languages}
        for _ in range(4):  # twelve random choices are all equal with a probability of 1e-10
            pending = [language for language, chosen in firsts.items() if len(chosen) < 2]
            for language, holder in zip(pending * 3, [x for _ in range(3) for x in self.start(pending, **options)]):
                verify(holder, attempts := self.attempts(holder))
                firsts[language].add(attempts[0])
        assert all(len(chosen) > 1 for chosen in firsts.values()), f"all clients begin with one gateway: {firsts}"


def expect_rounds(holder: Driver, attempts: list[int]) -> None:
    """The second round through the gateways has the order of the first."""
    count = len(set(attempts))
    assert attempts[:count] == attempts[count:2 * count], f"{holder.id} changes its order: {attempts}"


@scenario("spreading", OVER_HTTP)
def order_of_urls(run: Run) -> None:
    targets = Targets(run, ["127.0.0.1"] * TARGETS)
    urls = [proxy.url for proxy in targets.proxies]
    for holder in targets.start(run.languages, urls=urls):
        attempts = targets.attempts(holder)[:2 * TARGETS]
        assert targets.proxies[0].received(holder.name, "acquire"), f"{holder.id} skips the first URL"
        # On a busy machine, the acquire can be overdue, and move on to a later URL.
        assert attempts == [(attempts[0] + i) % TARGETS for i in range(2 * TARGETS)], f"{holder.id}: {attempts}"
    targets.expect_spread(expect_rounds, urls=urls, wrapper=["env", "DRIVER_SHUFFLE=1"])


@scenario("spreading", OVER_HTTP)
def order_of_addresses(run: Run) -> None:
    if not (wrapper := run.cluster.resolver_wrapper()):
        print("skipped: order_of_addresses, because it needs mount namespaces")
        return

    def verify(holder: Driver, attempts: list[int]) -> None:
        """The URL itself is a further target, which leads to the client's first address or to that of the resolver."""
        expect_rounds(holder, [i for i in attempts if i not in (0, attempts[0])])

    hosts = [f"127.0.0.{i + 1}" for i in range(TARGETS)]
    targets = Targets(run, hosts)
    run.cluster.hosts.write_text("".join(f"{host} spread.test\n" for host in hosts))
    targets.expect_spread(verify, urls=[f"http://spread.test:{targets.proxies[0].server_port}"], wrapper=wrapper)


@scenario("spreading", OVER_HTTP)
def addresses_that_need_the_name(run: Run) -> None:
    """A load balancer with two addresses routes by the Host header, in which Java sends the address."""
    if not (wrapper := run.cluster.resolver_wrapper()):
        print("skipped: addresses_that_need_the_name, because it needs mount namespaces")
        return
    hosts, proxies = ["127.0.0.1", "127.0.0.2"], []
    rules = dict.fromkeys(("acquire", "renew", "release"),
                          lambda x: x.relay() if x.headers["Host"].startswith("routed.test") else x.reply(404, ""))
    for host in hosts:
        port = proxies[0].server_port if proxies else 0
        proxies.append(run.enter_context(Proxy(run.cluster.gateways[0].port, rules, (host, port))))
    run.cluster.hosts.write_text("".join(f"{host} routed.test\n" for host in hosts))
    holders = run.lock(urls=[f"http://routed.test:{proxies[0].server_port}"], wrapper=wrapper)
    expect(holders, "started")
    for _ in range(3):
        await_renewals(run, [holder.name for holder in holders])
    for holder in holders:
        refusals = sum(x.status == 404 for proxy in proxies for x in proxy.received(holder.name, "renew"))
        assert refusals <= 2 * len(hosts), f"{holder.id} keeps using the addresses"
    finish(holders)
    complete(holders, "ok")
