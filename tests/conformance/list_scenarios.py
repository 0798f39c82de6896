# SPDX-License-Identifier: Apache-2.0
"""Lists of renewals at real gateways. virtual_time/rules.py has the rules for their timing."""
from driver import OVER_HTTP, Driver
from http_scenarios import start_proxy
from processes import eventually
from proxy import Exchange, LeaseList, Proxy
from scenario import NO_LIMIT, TTL_MS, Run, complete, expect, finish, scenario, send


def hold_names(run: Run, count: int, **options: object) -> list[Driver]:
    """Each driver holds the lock of its language, and those with the suffixes /1, /2 and so on."""
    drivers = [run.start(language, "lock", name := f"{run.name}/{language}", TTL_MS, NO_LIMIT, "", 1,
                         more_names=" ".join(f"{name}/{i}" for i in range(1, count)), **options)
               for language in run.languages]
    expect(drivers, "ready")
    expect(drivers, "started")
    return drivers


def sent_for(driver: Driver, proxy: Proxy, action: str) -> list[Exchange]:
    return [x for x in proxy.exchanges if x.action == action and f"{x.name}/".startswith(f"{driver.name}/")]


def record_results(exchange: LeaseList) -> None:
    status, body = exchange.forward()
    exchange.renewed = {x["name"] for x, ms in zip(exchange.entries, body.get("leases_ms", [])) if ms > 0}
    exchange.reply(status, body)


def await_listed(driver: Driver, proxy: Proxy, count: int) -> None:
    """Waits until lists have renewed this many of the driver's leases."""
    eventually(lambda: len(set().union(*(x.renewed for x in sent_for(driver, proxy, "list")))) == count,
               f"{driver.id} does not renew its leases in lists")


@scenario("lists", OVER_HTTP)
def shared_leases_in_list(run: Run) -> None:
    """The gateway renews a shared lease only with its request ID. A recall of one reaches the holder."""
    proxy = start_proxy(run, list=record_results)
    holders = hold_names(run, 3, urls=[proxy.url], mode="shared")
    for holder in holders:
        await_listed(holder, proxy, 3)
        run.cluster.lockctl("recall", f"{holder.name}/2")
    expect(holders, "signal recalled")
    finish(holders)
    complete(holders, "ok")


@scenario("lists", OVER_HTTP)
def long_names_in_list(run: Run) -> None:
    """JSON needs two bytes for each quotation mark, so the entries of 140 leases exceed the size of a request."""
    proxy = start_proxy(run, list=record_results)
    drivers = run.start_all("burst", TTL_MS, 140, 140, urls=[proxy.url], suffix="/" + '"' * 470)
    expect(drivers, "holding")
    for driver in drivers:
        await_listed(driver, proxy, 140)
        sizes = [int(x.headers["Content-Length"]) for x in sent_for(driver, proxy, "list")]
        assert max(sizes) <= 128 << 10, f"{driver.id}: {sizes}"
    send(drivers, "finish")
    complete(drivers, "ok")
