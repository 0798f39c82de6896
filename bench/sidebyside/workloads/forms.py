# SPDX-License-Identifier: Apache-2.0
"""The recommended form of each language, beside the session calls and etcd's clients."""

import math
import os
import statistics
import subprocess
import time
from contextlib import ExitStack
from typing import Any, NamedTuple, Sequence

from sidebyside.generator import Generator
from sidebyside.results import forms
from sidebyside.results.forms import Load
from sidebyside.services.lockd import Lockd
from sidebyside.services.lockd_web import LockdWeb
from sidebyside.system.process import Failure, cpu_seconds
from sidebyside.workloads import form_programs
from sidebyside.workloads.gateway import Gateway, run_gateway
from sidebyside.workloads.workload import PairedWorkload, Stage, turns

WARMUP_PASS_S = 3
LOCKCTL_RUNS_PER_SAMPLE = 10
# A runtime is warm after this many passes in which it compiled for less than this share of the time. Only the JVM
# reports that time.
WARM_PASSES, JIT_SHARE_MAX = 4, 0.05
JIT_FORMS = (forms.JAVA, forms.NODE, forms.ETCD_NODE)
# Each form is near those with which it is compared.
ORDER = (forms.SESSION, forms.C, forms.TUNNEL, forms.PYTHON, forms.ASYNCIO, forms.ETCD, forms.GO, forms.JAVA,
         forms.NODE, forms.ETCD_NODE, forms.ETCD_PYTHON)


class Contender(NamedTuple):
    form: str
    stage: Stage
    generator: Generator
    gateway: Gateway | None = None

    def supports(self, load: Load) -> bool:
        """etcd's clients for Node.js and Python have no queue for a lock."""
        return not (load.contended and self.form in forms.ETCD_CLIENTS.values())

    def begin(self, load: Load, seconds: float) -> None:
        locks = 1 if load.contended else load.callers
        self.generator.go(f"{load.callers} {round(seconds * 1e3)} {locks} {load.work_ms}")

    def sample(self, load: Load, seconds: float) -> dict[str, Any]:
        self.begin(load, seconds)
        return self.generator.line()

    def server_cpu(self) -> dict[str, float]:
        gateway = {"CPU of gateway": cpu_seconds(self.gateway.pid)} if self.gateway else {}
        return {**gateway, "CPU of nodes": self.stage.service.cpu_seconds(self.stage.service.ids())}


class Forms(PairedWorkload):
    """Each form has one process with one client. Its callers are threads, goroutines or asynchronous functions."""

    name = forms.WORKLOAD
    about = "lockd_run(), Client.lock(), WithLock, withLock and etcd's locks with 1 to 256 callers, in paired samples"
    services = ("lockd", "lockd-secured", "etcd", "etcd-secured")
    first_round_only = True

    def run_together(self, stages: Sequence[Stage]) -> None:
        options = stages[0].scale.forms
        with ExitStack() as stack:
            contenders = [contender for stage in stages for contender in start(stack, stage)]
            contenders.sort(key=lambda contender: ORDER.index(contender.form))
            warm_up(contenders, options.loads(), options.warmup)
            for load in options.loads():
                for contender in turns([each for each in contenders if each.supports(load)], options.samples):
                    measure(contender, load, options.sample_s)
            for contender in contenders:
                contender.generator.release()
            for contender in contenders:
                contender.generator.wait()
            for contender in contenders:
                if contender.form == forms.TUNNEL:
                    measure_lockctl(contender.stage)


def start(stack: ExitStack, stage: Stage) -> list[Contender]:
    service, options = stage.service, stage.scale.forms
    if not isinstance(service, Lockd):
        generator = stage.load("forms", sessions=max(load.callers for load in options.loads()), handles=1)
        return [Contender(forms.ETCD, stage, stack.enter_context(generator))] + [
            Contender(form, stage, stack.enter_context(form_programs.for_etcd(form, service).start(stage)))
            for language, form in forms.ETCD_CLIENTS.items() if language in options.languages
        ]
    gateway = stack.enter_context(run_gateway(stage, service.build, https=options.https))
    selected = [forms.LANGUAGES[language] for language in options.languages if language in forms.LANGUAGES]
    if forms.TUNNEL_LANGUAGE in options.languages and isinstance(service, LockdWeb):
        selected.append(forms.TUNNEL)
    if forms.C in selected:
        selected.append(forms.SESSION)
    return [
        Contender(form, stage, stack.enter_context(form_programs.for_lockd(form, service, gateway).start(stage)),
                  gateway if form in (forms.TUNNEL, forms.GO, forms.JAVA, forms.NODE) else None)
        for form in selected
    ]


def warm_up(contenders: Sequence[Contender], loads: Sequence[Load], limit_s: float) -> None:
    """Runs every load, because each takes other paths through a package."""
    pass_s = min(WARMUP_PASS_S, limit_s)
    for contender in contenders:  # One at a time: cold runtimes that compete for the CPU can lose their locks.
        for load in (Load(1), *filter(contender.supports, loads)):
            contender.sample(load, 0)
    cold: dict[Contender, list[float]] = {contender: [] for contender in contenders if contender.form in JIT_FORMS}
    for _ in range(math.ceil(limit_s / pass_s)):
        for contender, jit_s in warm_up_once(list(cold), loads, pass_s).items():
            shares = cold[contender]
            shares.append(jit_s / pass_s)
            if len(shares) >= WARM_PASSES and statistics.mean(shares[-WARM_PASSES:]) < JIT_SHARE_MAX:
                del cold[contender]
    for contender in cold:
        contender.stage.note(f"{contender.form} was not warm after {limit_s:g} s; raise --warmup")


def warm_up_once(contenders: Sequence[Contender], loads: Sequence[Load], seconds: float) -> dict[Contender, float]:
    """Runs the contenders concurrently, and returns the seconds that each spent compiling."""
    jit_s = dict.fromkeys(contenders, 0.0)
    for load in loads:
        running = [contender for contender in contenders if contender.supports(load)]
        for contender in running:
            contender.begin(load, seconds / len(loads))
        for contender in running:
            jit_s[contender] += contender.generator.line().get("jit_ms", 0) / 1e3
    return jit_s


def measure(contender: Contender, load: Load, seconds: float) -> None:
    contender.sample(load, seconds / 4)  # Reopens the sessions and connections that were idle for too long.
    before = contender.server_cpu()
    result = contender.sample(load, seconds)
    stage, case = contender.stage, forms.case(contender.form, load)
    stage.record(case, forms.RATE, result["done"] / result["seconds"], "1/s")
    stage.record(case, forms.CPU, result["cpu_ms"] * 1e3 / result["done"], "µs/pair")
    for metric, used in contender.server_cpu().items():
        stage.record(case, metric, (used - before[metric]) * 1e6 / result["done"], "µs/pair")
    if "jit_ms" in result:
        stage.record(case, "JIT compilation", result["jit_ms"] / 10 / result["seconds"], "% of the time")


def measure_lockctl(stage: Stage) -> None:
    """Times whole runs, including their TLS handshakes, with a direct connection and a tunnel in turn."""
    service = stage.service
    assert isinstance(service, LockdWeb)
    ways = {"direct": {**service.load_environment(), "LOCKD_ENDPOINTS": service.endpoints()},
            "tunnel": {**service.tunnel_environment(), "LOCKD_ENDPOINTS": service.gateway_url()}}
    command = [str(service.build / "cli/lockctl"), "lock", "x", "--", "true"]
    for way in turns(list(ways), LOCKCTL_RUNS_PER_SAMPLE * stage.scale.forms.samples):
        environment, began = {**os.environ, **ways[way]}, time.monotonic()
        done = subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        if done.returncode != 0:
            raise Failure(f"exit {done.returncode}: {' '.join(command)} ({way})\n{done.stderr}")
        stage.record(f"lockctl lock, {way}", "wall time", (time.monotonic() - began) * 1e3, "ms")
