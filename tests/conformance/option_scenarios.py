# SPDX-License-Identifier: Apache-2.0
"""Each pair of options has the same result in every library and in lockctl. docs/LANGUAGES.md has the exceptions."""
import itertools
import json
import signal
import time
from collections.abc import Callable, Iterable
from concurrent.futures import Future, ThreadPoolExecutor

from calls import Call, Calls
from driver import OVER_HTTP
from processes import eventually, killed
from proxy import Proxy
from scenario import LONG_TTL_MS, Run, scenario

PERIOD_MS, LOCK_DELAY_MS, SHORT_MAX_HOLD_MS, SHORT_WAIT_MS = 3_600_000, 600_000, 5000, 3000

OPTIONS = {
    "shared": {"shared": 1},
    "semaphore": {"permits": 2, "of": 5},
    "names": {},  # see make_calls()
    "once": {"period_ms": PERIOD_MS, "wait_ms": 0},
    "max-hold": {"max_hold_ms": 600_000},
    "lock-delay": {"lock_delay_ms": LOCK_DELAY_MS},
    "limit": {"wait_ms": 600_000},
    "value": {"value": "published"},
}
COMBINATIONS = [pair for pair in itertools.combinations(OPTIONS, 2) if pair != ("shared", "semaphore")]
COMBINATIONS.append(("names", "once", "lock-delay"))

# For each ending: what the code does, the result of the call, and what then applies to the locks of a periodic job.
ENDINGS = {
    "return": ("return", "ok", "cooldown"),
    "failure": ("fail", "failed", "cooldown"),
    "declined": ("decline", "failed", "free"),
    "recall": ("signal", "ok", "cooldown"),
    "revocation": ("signal", "lost", "lock-delay"),
    "expiry": ("signal", "lost", "lock-delay"),
    "outage": ("signal", "lost", "lock-delay"),  # the holder loses its lease, but the cluster keeps it
}


def make_calls(run: Run, prefix: str, combinations: list[tuple[str, ...]], action: str = "return") -> list[Call]:
    calls = []
    for language, options in itertools.product([*run.languages, "lockctl"], combinations):
        if language == "lockctl" and "value" in options and {"shared", "semaphore", "names", "once"} & set(options):
            continue  # only `campaign` has a value
        stem = f"{prefix}/{language}/{'+'.join(options)}"
        fields = {key: value for option in options for key, value in OPTIONS[option].items()}
        # The call's own name is acquired last.
        calls.append(Call(language, f"{stem}/b", f"{stem}/a" if "names" in options else "", ending=action, **fields))
    return calls


def refusal_of(call: Call, is_blocked: bool) -> str | None:
    """Returns the result of a call whose code does not run."""
    if not call.period_ms:
        return None
    if call.shared or call.of:
        return "invalid"
    if call.language == "lockctl":
        return "skipped" if is_blocked and call.wait_ms == 0 else None
    if call.wait_ms and call.language not in ("go", "java", "node"):
        return "invalid"
    return "skipped" if is_blocked else None


def final_states(call: Call, name: str, ending: str) -> set[str]:
    after_expiry = "lock-delay" if call.lock_delay_ms else "free"
    if ending == "revocation" and name == call.name:
        return {"free"}
    if call.period_ms and ending == "outage" and call.language in OVER_HTTP:
        return {"cooldown"}
    if call.period_ms or ending == "expiry":
        return {ENDINGS[ending][2].replace("lock-delay", after_expiry)}
    return {"free", after_expiry} if ending == "outage" else {"free"}  # the release may or may not precede the expiry


def look(run: Run, name: str) -> dict:
    return {"holders": [], "rest_ms": 0, **run.cluster.http("lock", name=name)}  # a free lock has no fields


def await_release(run: Run, name: str) -> str:
    """Returns the state of the lock."""
    lock = eventually(lambda: not (lock := look(run, name))["holders"] and lock, f"{name} stays held", interval=0.2)
    length_ms = lock["rest_ms"]
    return "cooldown" if LOCK_DELAY_MS < length_ms <= PERIOD_MS else {0: "free", LOCK_DELAY_MS: "lock-delay"}[length_ms]


def verify(rule: str, calls: Iterable[Call], observe: Callable[[Call], object],
           expect: Callable[[Call], object]) -> None:
    """Reports all differences together."""
    wrong = [f"{call.name}: {seen!r} instead of {expect(call)!r}" for call in calls
             if (seen := observe(call)) != expect(call)]
    assert not wrong, "\n".join([rule, *wrong])


def verify_results(running: Calls, calls: list[Call], expect: Callable[[Call], object]) -> None:
    results = running.await_event(calls, "done")
    verify("the result", calls,
           lambda call: expect(call) if results[call].split()[0] == expect(call) else results[call], expect)


def block(run: Run, calls: list[Call], **mode: int) -> None:
    for call in calls:
        run.cluster.http("lease/acquire", {"name": call.name, "request_id": "blocker", "ttl_ms": LONG_TTL_MS, **mode})


def unblock(run: Run, calls: list[Call]) -> None:
    for call in calls:
        run.cluster.http("lease/release", {"name": call.name, "request_id": "blocker"})


def end_waits(run: Run, waiters: list[Call], outlast_max_hold: bool) -> None:
    def first_lock(call: Call) -> tuple[str, bool]:
        lock = look(run, call.more_name)
        return lock.get("token"), lock.get("recalled")

    for call in waiters:
        eventually(lambda: look(run, call.name)["waiting"] == 1, f"{call.name} has no waiter")
    tokens = {call: first_lock(call)[0] for call in waiters if call.more_name}
    if outlast_max_hold:
        time.sleep(SHORT_MAX_HOLD_MS / 1000 + 1)
    verify("max-hold starts when all locks are held", tokens, first_lock, lambda call: (tokens[call], False))
    unblock(run, waiters)


def verify_grants(run: Run, tokens: dict[Call, str]) -> None:
    def observe(call: Call) -> tuple:
        locks = [look(run, name) for name in call.names]
        return locks[0]["token"], {(lock["shared"] or lock["permits"] and (lock["permits_taken"], lock["permits"]),
                                    lock["value"] or "", len(lock["holders"])) for lock in locks}

    def expect(call: Call) -> tuple:
        mode = call.shared or call.of and (call.permits, call.of)
        return tokens[call], {(mode, call.value, 1)}

    verify("the token, the mode, the value and the number of holders", tokens, observe, expect)


def disturb(run: Run, running: Calls, tokens: dict[Call, str], ending: str) -> None:
    holders = list(tokens)
    if ending == "outage":
        with killed(*run.cluster.nodes):
            running.await_event(holders, "signal")
        run.cluster.await_health()
    elif ending == "expiry":
        running.signal_all(signal.SIGSTOP)
        for name in (name for call in holders for name in call.names):
            await_release(run, name)
        running.signal_all(signal.SIGCONT)
    for call, token in tokens.items():
        if ending == "revocation":
            run.cluster.http("revoke", {"name": call.name, "token": token, "now": True})
        elif ending == "recall" and not call.max_hold_ms:
            run.cluster.http("recall", {"name": call.name, "token": token})
    signals = running.await_event(holders, "signal")
    verify("the signal", (call for call in holders if call.language != "lockctl"), signals.get,
           lambda _: "recalled" if ending == "recall" else "lost")


def run_ending(run: Run, running: Calls, ending: str, combinations: list[tuple[str, ...]]) -> None:
    action, result, _ = ENDINGS[ending]
    blocked = make_calls(run, f"{run.name}/{ending}/blocked", combinations, action)
    calls = blocked + make_calls(run, f"{run.name}/{ending}/free", combinations, action)
    for call in calls:
        if ending == "recall" and call.max_hold_ms:
            call.max_hold_ms = SHORT_MAX_HOLD_MS
    refusals = {call: refusal for call in calls if (refusal := refusal_of(call, call in blocked))}
    holders = [call for call in calls if call not in refusals]

    block(run, blocked)
    running.start(calls)
    verify_results(running, list(refusals), refusals.get)
    verify("a skipped job starts no cooldown", (call for call in refusals if call.more_name),
           lambda call: await_release(run, call.more_name), lambda _: "free")
    end_waits(run, [call for call in blocked if call not in refusals], ending == "recall")
    tokens = running.await_event(holders, "started")
    verify_grants(run, tokens)
    if action == "signal":
        disturb(run, running, tokens, ending)
    running.finish()
    verify_results(running, holders,
                   lambda call: "lost" if (call.language, ending) == ("lockctl", "recall") else result)
    verify("the states that must not follow the call", holders,
           lambda call: {name: state for name in call.names
                         if (state := await_release(run, name)) not in final_states(call, name, ending)}, lambda _: {})


@scenario("options")
def option_pairs(run: Run) -> None:
    """Each pair gets one ending. The last combination, which the endings affect most, gets all."""
    for i, ending in enumerate(ENDINGS):
        with Calls(run) as running:
            run_ending(run, running, ending, [*COMBINATIONS[i:-1:len(ENDINGS)], COMBINATIONS[-1]])


@scenario("variants")
def option_pairs_with_all_endings(run: Run) -> None:
    for ending in ENDINGS:
        with Calls(run) as running:
            run_ending(run, running, ending, COMBINATIONS)


@scenario("options")
def expired_waits(run: Run) -> None:
    calls = make_calls(run, run.name, [pair for pair in COMBINATIONS if "limit" in pair and "once" not in pair])
    for call in calls:
        call.wait_ms = SHORT_WAIT_MS
    block(run, calls)
    running = run.enter_context(Calls(run))
    running.start(calls)
    verify_results(running, calls, lambda _: "timeout")
    unblock(run, calls)
    verify("the locks", calls, lambda call: {await_release(run, name) for name in call.names}, lambda _: {"free"})


@scenario("options")
def nested_calls(run: Run) -> None:
    """Two nestings in one client cause one warning. Concurrent holders are not nested."""
    for action, mode in itertools.product(("nest", "return"), ("shared", "semaphore")):
        calls = make_calls(run, f"{run.name}/{action}", [(mode,), (mode, "names")], action)
        if action == "return":
            for first, second in zip(calls[::2], calls[1::2]):
                second.more_name = first.name
        with Calls(run) as running:
            running.start(calls)
            running.await_event(calls, "started")
            running.finish()
            verify_results(running, calls,
                           lambda call: "invalid" if (call.language, action) == ("java", "nest") else "ok")
            for call in calls:
                warnings = action == "nest" and call.language != "java"
                eventually(lambda: running.errors[call].read_text().count("can deadlock") == warnings,
                           lambda: f"{call.name}: {running.errors[call].read_text()}")


def slowest_read_ms(run: Run, name: str, work: Future) -> float:
    """Reads the lock until the work is done."""
    slowest, previous = 0.0, time.monotonic()
    while not work.done():
        look(run, name)
        time.sleep(0.01)
        slowest, previous = max(slowest, time.monotonic() - previous), time.monotonic()
    return slowest * 1000


@scenario("options")
def semaphore_sizes(run: Run) -> None:
    """An error omits the sizes if reading them takes 250 ms. Only slow reads during the call can excuse that."""
    def result_of(call: Call) -> str:
        with Calls(run) as running:
            running.start([call])
            return running.await_event([call], "done")[call]

    for call in make_calls(run, f"{run.name}/limited", [("semaphore",), ("semaphore", "names")]):
        call.wait_ms = 1000 if call.more_name else 0
        block(run, [call], permits=1, of=3)
        with ThreadPoolExecutor() as thread:
            work = thread.submit(result_of, call)
            read_ms = slowest_read_ms(run, call.name, work)
        assert (result := work.result()).startswith("timeout"), f"{call.name}: {result}"
        if "has size 3, not 5" not in result:
            assert read_ms > 100, f"{call.name}: {result}"
            print(f"skipped: the sizes in the error of {call.name}, because a read took {read_ms:.0f} ms")

    waiters = [call for call in make_calls(run, run.name, [("semaphore",)]) if call.language != "c"]
    block(run, waiters, permits=1, of=3)
    # The failure of the first URL is logged just before the warning, and must not suppress it.
    failing = run.enter_context(Proxy(run.cluster.gateways[0].port, {"acquire": lambda x: x.drop()}))
    running = run.enter_context(Calls(run, urls=[failing.url, run.cluster.urls[0]]))
    running.start(waiters)
    for call in waiters:
        eventually(lambda: "has size 3, not 5" in running.errors[call].read_text(), f"{call.language} does not warn")
    unblock(run, waiters)
    running.finish()
    verify_results(running, waiters, lambda _: "ok")


@scenario("options")
def waits_by_process(run: Run) -> None:
    """Each language holds one lock, and waits in another call for the lock of the previous language."""
    awaited, expected = f"{run.name}/first", []
    block(run, [Call("", awaited)])
    running = run.enter_context(Calls(run))
    for language in run.languages:
        held = Call(language, f"{run.name}/{language}")
        running.start([held, Call(language, awaited)])
        running.await_event([held], "started")
        eventually(lambda: look(run, awaited)["waiters"], f"{language} does not wait")
        expected.insert(0, (held.name, awaited))
        awaited = held.name
    why = json.loads(run.cluster.lockctl("why", "--json", awaited))
    assert [(wait["holds"], wait["awaits"]) for wait in why["waits"]] == expected, why
    assert not why["possible_deadlock"], why
