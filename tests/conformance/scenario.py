# SPDX-License-Identifier: Apache-2.0
"""The steps that scenarios share. Each scenario runs all selected languages side by side."""
import contextlib
import time

from driver import LANGUAGES, OVER_HTTP, Driver, Transcript
from processes import eventually

TTL_MS = 10_000  # for scenarios that need a renewal or an expiry
LONG_TTL_MS = 600_000  # a lock or a waiter that is left behind outlasts every wait of the suite
NO_LIMIT = -1

SCENARIOS = {}
PARTS = {}  # CMakeLists.txt declares one test for each


def scenario(part, languages=LANGUAGES):
    def register(function):
        function.languages = languages
        SCENARIOS[function.__name__] = function
        PARTS.setdefault(part, []).append(function.__name__)
        return function

    return register


class Run(contextlib.ExitStack):
    """One execution of a scenario. Its end kills the drivers."""

    def __init__(self, name, cluster, commands, directory, idle):
        """`idle` has the IdleProcesses of the languages whose processes are reused."""
        super().__init__()
        self.name, self.cluster, self.commands, self._idle = name, cluster, commands, idle
        self.languages, self.directory = list(commands), directory
        self.transcript = Transcript(directory / "transcript")
        self.drivers = []

    def start(self, language, form, name, *arguments, urls=None, wrapper=(), files=None, **settings):
        """`files` maps token, ca, cert and key to the paths that replace the driver's usual credentials."""
        if files:
            wrapper = ["env", *(f"DRIVER_{key.upper()}_FILE={path}" for key, path in files.items()), *wrapper]
            settings = {"ca": None, "token": None, **settings}
        addresses = ",".join(urls or self.cluster.urls) if language in OVER_HTTP else self.cluster.endpoints
        program = [*wrapper, *self.cluster.as_user("app"), *self.commands[language]]
        # A proxy must see the connections end with the driver, and some warnings appear once per process.
        needs_own_process = urls or wrapper or settings.get("stay") or settings.get("log")
        settings = {"ca": self.cluster.ca, "token": self.cluster.token, **settings}
        driver = Driver(language, program, [addresses, form, name, *map(str, arguments)], self.transcript,
                        None if needs_own_process else self._idle.get(language), **settings)
        self.callback(driver.kill)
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

    def acquire(self, ttl_ms=TTL_MS, **options):
        """Returns drivers that hold their locks without a form."""
        holders = self.start_all("acquire", ttl_ms, **options)
        expect(holders, "started")
        return holders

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


def await_renewals(run, names):
    """Waits until the end of each lease has moved."""
    def seconds_left(name):
        holders = run.cluster.http("lock", name=name).get("holders")
        assert holders, f"{name} is lost"
        return (holders[0]["lease_ms"] or 0) / 1000

    latest_ends = {name: seconds_left(name) + time.monotonic() for name in names}
    for name, end in latest_ends.items():
        eventually(lambda: time.monotonic() + seconds_left(name) > end + 0.5, f"{name} is not renewed", interval=0.2)


def outlast_ttl(ttl_ms=TTL_MS):
    time.sleep(ttl_ms / 1000 + 1)
