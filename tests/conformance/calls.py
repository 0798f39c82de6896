# SPDX-License-Identifier: Apache-2.0
"""Makes many calls with different options at once, in one driver for each language and with lockctl."""
import contextlib
import dataclasses
import fcntl
import os
import signal
import subprocess

from processes import eventually
from scenario import NO_LIMIT, Run, send

TTL_MS = 20_000

# The job of lockctl. It runs until it can lock the file $1.
JOB = """trap 'echo "lockctl $LOCKD_LOCK signal"' USR1
echo "lockctl $LOCKD_LOCK started $LOCKD_TOKEN"
until flock -s "$1" true; do :; done 2>/dev/null
shift
"$@"
"""
EXIT_STATUSES = {0: "ok", 1: "failed", 64: "invalid", 75: "timeout", 79: "lost"}


@dataclasses.dataclass(eq=False)
class Call:
    """A driver receives the fields after `language` in this order."""
    language: str
    name: str
    more_name: str = ""
    value: str = ""
    ending: str = "return"
    shared: int = 0
    permits: int = 0
    of: int = 0
    period_ms: int = 0
    max_hold_ms: int = 0
    lock_delay_ms: int = 0
    wait_ms: int = NO_LIMIT

    @property
    def names(self) -> list[str]:
        return [name for name in (self.name, self.more_name) if name]

    def lockctl_arguments(self) -> list[str]:
        options = {"--shared": self.shared, f"--permits={self.permits}/{self.of}": self.of,
                   f"--once-per={self.period_ms}ms": self.period_ms,
                   f"--max-hold={self.max_hold_ms}ms": self.max_hold_ms,
                   f"--lock-delay={self.lock_delay_ms}ms": self.lock_delay_ms, "--try": self.wait_ms == 0,
                   f"--wait={self.wait_ms}ms": self.wait_ms > 0,
                   "--no-cooldown-on-failure": self.period_ms and self.ending in ("decline", "return")}
        verb = ["campaign", self.name, self.value] if self.value else ["lock", *self.names]
        return [*verb, f"--ttl={TTL_MS}ms", *(option for option, is_set in options.items() if is_set)]


class Calls(contextlib.ExitStack):
    """Its end kills the processes."""

    def __init__(self, run: Run, ttl_ms: int = TTL_MS, urls: list[str] | None = None) -> None:
        super().__init__()
        self._ttl_ms, self._urls = ttl_ms, urls or run.cluster.urls[:1]
        self.run, self.drivers, self.jobs, self.errors = run, [], {}, {}
        self._gate = self.enter_context(run.transcript.path.with_suffix(".gate").open("w"))
        fcntl.flock(self._gate, fcntl.LOCK_EX)

    def start(self, calls: list[Call]) -> None:
        """The languages start in turn, because a call that does not wait has only a few seconds."""
        for language in self.run.languages:
            own = [call for call in calls if call.language == language]
            if own:
                texts = [",".join(map(str, dataclasses.astuple(call)[1:])) for call in own]
                driver = self.run.start(language, "calls", "-", self._ttl_ms, *texts, urls=self._urls,
                                        stay=True, log=True)
                self.callback(driver.kill)
                self.drivers.append(driver)
                self.errors.update(dict.fromkeys(own, driver.errors))
                driver.expect("ready")
                self.await_event([call for call in own if call.wait_ms == 0], "started")
        for call in calls:
            if call.language == "lockctl":
                self._start_lockctl(call)

    def _start_lockctl(self, call: Call) -> None:
        command = self.run.cluster.command(*call.lockctl_arguments(), user="app")
        last = {"fail": ["false"], "decline": ["false"], "nest": [*command, "--", "true"]}.get(call.ending, ["true"])
        self.errors[call] = self.run.transcript.path.with_name(f"lockctl{len(self.jobs)}.err")
        with self.run.transcript.path.open("a") as output, self.errors[call].open("w") as errors:
            job = self.jobs[call] = subprocess.Popen(
                [*command, "--signal=USR1", "--stop-timeout=10m", "--", "sh", "-c", JOB, "job", self._gate.name, *last],
                stdin=subprocess.DEVNULL, stdout=output, stderr=errors)
        self.callback(job.wait)
        self.callback(job.kill)

    def _events(self) -> dict[tuple[str, str], str]:
        lines = (f"{event}  ".split(" ", 2) for _, event in self.run.transcript.lines())
        events = {(name, kind): rest.strip() for name, kind, rest in lines}
        for call, job in self.jobs.items():
            if job.poll() is not None:
                result = EXIT_STATUSES.get(job.returncode, "error")
                result = "skipped" if result == "timeout" and call.period_ms else result
                events[call.name, "done"] = f"{result} {self.errors[call].read_text()}"
        return events

    def await_event(self, calls: list[Call], kind: str) -> dict[Call, str]:
        """Returns the rest of each call's event, or `done` with its result if the call has ended without one."""
        def missing() -> list[str]:
            events.update(self._events())
            return [call.name for call in calls if not events.keys() & {(call.name, kind), (call.name, "done")}]

        events: dict[tuple[str, str], str] = {}
        eventually(lambda: not missing(), lambda: f"'{kind}' is missing from {missing()}", interval=0.1)
        return {call: events.get((call.name, kind), f"done {events.get((call.name, 'done'))}") for call in calls}

    def signal_all(self, number: signal.Signals) -> None:
        for process in [*(driver.process for driver in self.drivers), *self.jobs.values()]:
            if process.poll() is None:
                os.kill(process.pid, number)

    def finish(self) -> None:
        send(self.drivers, "finish")
        fcntl.flock(self._gate, fcntl.LOCK_UN)
