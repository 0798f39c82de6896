# SPDX-License-Identifier: Apache-2.0
"""What lockd is meant to reach, and whether it did."""

from dataclasses import dataclass
from typing import Callable

from sidebyside.results import forms
from sidebyside.results.sample import Key, Samples


@dataclass(frozen=True)
class Target:
    """A figure that is made of medians, and its bound if it has one; `value` is None where samples are missing."""

    text: str
    bound: float | None
    at_least: bool
    value: Callable[[Samples], float | None]

    def verdict(self, samples: Samples) -> tuple[float | None, str]:
        """The figure, and `met`, `missed`, `not measured`, or nothing where there is no bound."""
        value = self.value(samples)
        if value is None:
            return None, "not measured"
        if self.bound is None:
            return value, ""
        met = value >= self.bound if self.at_least else value <= self.bound
        return value, "met" if met else "missed"


def _times(text: str, bound: float, key: Key, other: str) -> Target:
    return Target(text, bound, True, lambda samples: samples.ratio(key, "lockd", other))


def _at_most(text: str, bound: float, key: Key) -> Target:
    return Target(text, bound, False, lambda samples: samples.median(key, "lockd"))


def _over(ours: Key, theirs: Key, other: str) -> Callable[[Samples], float | None]:
    """lockd in one case over another service in another."""

    def value(samples: Samples) -> float | None:
        figure, base = samples.median(ours, "lockd"), samples.median(theirs, other)
        return figure / base if figure is not None and base else None

    return value


def _against(case: str, other: str, key: Callable[[str], Key]) -> Callable[[Samples], float | None]:
    """lockd in one case over lockd in another."""
    return _over(key(case), key(other), "lockd")


def _pairs(sessions: str) -> Key:
    return Key("pairs", sessions, "pairs")


def _crowd(locks: str) -> Key:
    return Key("crowd", locks, "pairs")


def _expiry(when: str) -> Key:
    return Key("expiry", when, "acquire p99")


def _recall(metric: str) -> Key:
    return Key("kept", "asked for by another session", metric)


KEPT = Key("kept", "1 session", "pairs")


def _client_cpu(case: str) -> Target:
    key = Key("clients", case, "CPU of clients")
    return Target(f"{case}: client CPU per pair relative to hiredis", 1.5, False, _over(key, key, "redis"))


def _tls(case: str) -> Target:
    key = Key("tls", case, "pairs")
    text = f"{case}: pairs/s with TLS relative to plain TCP"
    return Target(text, 0.85, True, lambda samples: samples.ratio(key, "lockd-tls", "lockd"))


def _paired(workload: str, case: str, text: str, bound: float | None, service: str, other: str) -> Target:
    key = Key(workload, case, "pairs")
    return Target(f"{case}: {text}", bound, True, lambda samples: samples.ratio(key, service, other))


def _leases(case: str, metric: str, bound: float | None, at_least: bool) -> Target:
    text = {"log commands": "log commands per renewal", "leases kept": "leases without a loss, one gateway"}[metric]
    key = Key("leases", case, metric)
    return Target(f"{case}: {text}", bound, at_least, lambda samples: samples.median(key, "lockd"))


def _form(form: str, other: str, load: forms.Load, bound: float) -> Target:
    text = f"{forms.case(form, load)}: pairs/s relative to {other}".replace("`", "")
    return Target(text, bound, True, lambda samples: forms.ratio(samples, form, other, load))


def _secured(form: str, load: forms.Load) -> Target:
    key = Key(forms.WORKLOAD, forms.case(form, load), forms.RATE)
    text = f"{key.case}: pairs/s relative to an unsecured cluster".replace("`", "")
    return Target(text, 0.85, True, lambda samples: samples.ratio(key, "lockd-secured", "lockd"))


CONTENDED = forms.Load(16, contended=True)

FORMS_TARGETS = [
    _form(form, other, load, bound)
    for form, other, bounds in (
        (forms.C, forms.SESSION, (0.9, 0.9, 0.9)),
        (forms.PYTHON, forms.ETCD, (1.4, 1.5, 1.0, 5.5)),
        (forms.ASYNCIO, forms.ETCD, (1.4, 1.5, 1.1, 5.5)),
        (forms.GO, forms.ETCD, (1.1, 1.5, 2.0, 3.5)),
        (forms.JAVA, forms.ETCD, (1.0, 1.2, 1.5, 3)),
        (forms.NODE, forms.ETCD, (1.0, 1.4, 1.5, 3)),
    )
    for load, bound in zip((*map(forms.Load, forms.CALLERS), CONTENDED), bounds)
] + [_form(forms.C, forms.ETCD, CONTENDED, 7)] + [
    _secured(form, forms.Load(callers)) for form in forms.LANGUAGES.values() for callers in forms.CALLERS
]

CLIENT_CASES = ("1 client", "16 clients", "256 clients")

SUMMARY_TARGETS = [
    _times("1 client: pairs/s relative to etcd", 2, Key("clients", "1 client", "pairs"), "etcd"),
    _times("16 clients: pairs/s relative to etcd", 3.5, Key("clients", "16 clients", "pairs"), "etcd"),
    _times("256 clients: pairs/s relative to etcd", 4.5, Key("clients", "256 clients", "pairs"), "etcd"),
    _times("256 clients: pairs/s relative to Redis", 0.8, Key("clients", "256 clients", "pairs"), "redis"),
    _client_cpu("1 client"),
    _client_cpu("16 clients"),
    _client_cpu("256 clients"),
    _times("4 clients, 2 ms round trip: pairs/s relative to etcd", 1.4, Key("delay", "4 clients", "pairs"), "etcd"),
    _times("16 clients, 2 ms round trip: pairs/s relative to etcd", 1.8, Key("delay", "16 clients", "pairs"), "etcd"),
    _tls("16 sessions"),
    _tls("64 sessions"),
]

EFFICIENCY_TARGETS = [
    *(
        _paired("paired", case, "release without waiting relative to blocking", 1.6, "lockd-nowait", "lockd")
        for case in CLIENT_CASES
    ),
    *(
        _paired("paired", case, "release without waiting relative to blocking Redis", bound, "lockd-nowait", "redis")
        for case, bound in zip(CLIENT_CASES, (0.9, 0.75, 1.0))
    ),
    *(
        _paired("paired-delay", case, "release without waiting relative to blocking, 20 ms round trip", 1.8,
                "lockd-nowait", "lockd")
        for case in CLIENT_CASES
    ),
    *(
        _paired("paired", case, "blocking pairs/s relative to the other build", None, "lockd", "other-lockd")
        for case in CLIENT_CASES
    ),
    _leases("keep-alive every TTL/5", "log commands", 1, at_least=False),
    _leases("renewal every TTL/5", "log commands", 1, at_least=False),
    _leases("renewal every TTL/3", "log commands", None, at_least=False),
    _leases("keep-alive every TTL/5", "leases kept", 10_000, at_least=True),
    _leases("renewal every TTL/5", "leases kept", 10_000, at_least=True),
    _leases("renewal every TTL/3", "leases kept", 10_000, at_least=True),
]

TARGETS = [
    *FORMS_TARGETS,
    *SUMMARY_TARGETS,
    *EFFICIENCY_TARGETS,
    *(
        _paired("paired-redis", case, "lockd-redis relative to the native library", bound, "lockd-redis", "lockd")
        for case, bound in zip(CLIENT_CASES, (None, 0.6, 0.6))
    ),
    *(
        _paired("paired-redis", case, "lockd-redis relative to Redis", None, "lockd-redis", "redis")
        for case in CLIENT_CASES
    ),
    _times("pairs at 1 session over etcd", 2.5, _pairs("1 session"), "etcd"),
    _times("pairs at 64 sessions over etcd", 8, _pairs("64 sessions"), "etcd"),
    _times("pairs at 256 sessions over etcd", 20, _pairs("256 sessions"), "etcd"),
    _times(
        "pairs at 256 sessions over unreplicated Redis, pipelined over as many connections",
        1,
        _pairs("256 sessions"),
        "redis",
    ),
    Target(
        "pairs at 256 sessions over unreplicated Redis, a connection per client",
        1,
        True,
        _over(_pairs("256 sessions"), _pairs("256 sessions, a handle each"), "redis"),
    ),
    Target("pairs of a kept lock in a second", 2_000_000, True, lambda samples: samples.median(KEPT, "lockd")),
    _times("pairs of a kept lock over plain pairs of etcd", 3000, KEPT, "etcd"),
    Target(
        "acquire of a lock that another session keeps over a plain acquire",
        2.5,
        False,
        _over(_recall("acquire p50"), _recall("plain acquire p50"), "lockd"),
    ),
    _times("keep-alives in a second over etcd", 20, Key("keepalive", "the most of these", "keep-alives"), "etcd"),
    _at_most(
        "share of a core, 100,000 sessions at TTL 30 s",
        30,
        Key("keepalive", "100,000 sessions, TTL 30 s", "CPU of leader"),
    ),
    _at_most("gap after kill -9 of the leader, ms", 300, Key("gap", "kill -9", "gap")),
    _at_most("gap after SIGTERM to the leader, ms", 50, Key("gap", "SIGTERM", "gap")),
    _at_most("bytes of memory per held lock", 300, Key("million", "1,000,000 locks", "memory per lock")),
    _at_most("restart with 1,000,000 locks, s", 3, Key("million", "1,000,000 locks", "restart")),
    _at_most("100,000 expiries drained, s", 3, Key("expiry", "100,000 sessions", "drained")),
    Target(
        "acquire p99 during expiries over quiet",
        3,
        False,
        _against("4 sessions during 100,000", "4 sessions quiet", _expiry),
    ),
    Target(
        "pairs at 1,000,000 held locks over 1,000 held", 0.8, True, _against("1,000,000 held", "1,000 held", _crowd)
    ),
]
