# SPDX-License-Identifier: Apache-2.0
"""The HTTP packages with one URL in front of several gateways."""
import os
import time

from batch_scenarios import FAILOVER_TTL_MS, hold, release
from calls import Call, Calls
from driver import OVER_HTTP
from faulty_proxy import FAULTS, FaultyProxy
from option_scenarios import block, look, unblock, verify
from processes import eventually, expect_fast, frozen
from scenario import TTL_MS, complete, expect, finish, outlast_ttl, scenario, send


@scenario("balancers", OVER_HTTP)
def faulty_intermediary(run):
    """Each language has 30 holders, 10 waiters, a candidate and an observer. All use the default TTL."""
    seed = int(os.environ.get("SEED", 1))
    print(f"faulty_intermediary: SEED={seed}", flush=True)
    proxy = run.enter_context(FaultyProxy(run.cluster.gateways[0].port, seed))
    holders, waiters, offices = ([Call(language, f"{run.name}/{language}{suffix}")
                                  for language in run.languages for suffix in suffixes]
                                 for suffixes in (range(30), range(30, 40), [""]))
    calls = holders + waiters
    block(run, waiters + offices)
    observers = run.start_all("observe", urls=[proxy.url])
    expect(observers, "leader")
    candidates = run.lead(urls=[proxy.url], stay=True)
    for candidate in candidates:  # a URL that has never worked would end the campaign
        eventually(lambda: proxy.answers[candidate.name] > 1, f"{candidate.id} does not poll")
    running = run.enter_context(Calls(run, TTL_MS, [proxy.url]))
    running.start(calls)
    running.await_event(holders, "started")

    proxy.is_active = True
    outlast_ttl()
    unblock(run, waiters + offices)
    tokens = running.await_event(calls, "started")
    expect(candidates, "started")
    for candidate in candidates:
        run.cluster.lockctl("recall", candidate.name)
    expect(candidates, "signal recalled")
    finish(candidates)
    for observer, token in zip(observers, expect(candidates, "started")):
        while observer.expect("leader", "none") != f"{token} value":
            pass
    verify("the holder", calls, lambda call: look(run, call.name).get("token"), tokens.get)
    for candidate in candidates:
        candidate.expect_valid()
    proxy.repeated_releases.clear()
    send(candidates + observers, "cancel")
    complete(observers, "cancelled")
    expect(candidates, "signal cancelled")
    finish(candidates)
    for language, candidate in zip(run.languages, candidates):
        result = candidate.expect("done")
        # The blocking lead() returns the code's result, unless the release reports a loss.
        may_succeed = language == "python-http"
        may_cancel = not may_succeed or candidate.name in proxy.repeated_releases
        assert (result == "ok" and may_succeed) or (result == "cancelled" and may_cancel), f"{candidate.id}: {result}"
    running.finish()
    for call, result in running.await_event(calls, "done").items():
        is_false_loss = call.name in proxy.repeated_releases and result.startswith("lost") and "in time" not in result
        assert result.startswith("ok") or is_false_loss, f"{call.name}: {result}"

    for timer in proxy.timers:
        timer.join()
    for call in calls + offices:
        eventually(lambda: not look(run, call.name)["holders"], f"{call.name} stays held", interval=0.1)
    expect_fast("the end of the last lease", (time.monotonic() - proxy.last_delivery) * 1000, TTL_MS + 2000)
    assert proxy.faults.keys() == set(FAULTS), proxy.faults
    print(f"faulty_intermediary: {proxy.faults.total()} faults", flush=True)


def freeze_one_gateway(run, *file):
    with run.cluster.second_gateway() as second, run.cluster.load_balancer(*file) as balancer:
        drivers = hold(run, [balancer.url], 100, waiters=5, ttl_ms=FAILOVER_TTL_MS)
        with frozen(second):
            outlast_ttl(FAILOVER_TTL_MS)
        release(drivers)


@scenario("balancers", OVER_HTTP)
def load_balancers(run):
    for example in "nginx.conf", "haproxy-gateways.cfg":
        freeze_one_gateway(run, example)


@scenario("variants", OVER_HTTP)
def other_load_balancers(run):
    """The nginx.conf of 0.4.0 lacks the batch route. HAProxy with its defaults keeps using a frozen gateway."""
    freeze_one_gateway(run, "nginx.conf", lambda text: text.replace("lease/batch", "lease/none"))
    freeze_one_gateway(run, "haproxy-gateways.cfg", lambda _: "\n".join(
        ["listen web", "mode http", "bind :8080", "server a 10.0.0.1:7680 check", "server b 10.0.0.2:7680 check", ""]))
