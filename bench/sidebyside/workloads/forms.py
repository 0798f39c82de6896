# SPDX-License-Identifier: Apache-2.0
"""The recommended form of each language, beside the session calls and etcd's Go client."""

from contextlib import ExitStack
from typing import Any, NamedTuple, Sequence

from sidebyside.build import ROOT
from sidebyside.generator import OVERHEAD_S, Generator
from sidebyside.results import forms
from sidebyside.services.lockd import Lockd
from sidebyside.workloads.gateway import run_gateway
from sidebyside.workloads.python_client import INTERPRETER, find_package
from sidebyside.workloads.workload import PairedWorkload, Stage, turns

SOURCES = ROOT / "bench/load/forms"
SAMPLE_MS = 400
WARMUP_MS = 100  # Before each sample. It reopens the sessions and connections that were idle for too long.
# Once, with 16 callers. A JVM needs many thousands of calls to compile its HTTP client.
FIRST_WARMUP_MS = {forms.JAVA: 20_000, forms.NODE: 3_000}


class Contender(NamedTuple):
    form: str
    stage: Stage
    generator: Generator

    def sample(self, callers: int, duration_ms: int) -> dict[str, Any]:
        self.generator.go(f"{callers} {duration_ms}")
        return self.generator.line()


class Forms(PairedWorkload):
    """Each form has one process with one client. Its callers are threads, goroutines or asynchronous functions."""

    name = forms.WORKLOAD
    about = "lockd_run(), Client.lock(), WithLock, withLock and etcd's Mutex with 1 to 256 callers, in paired samples"
    services = ("lockd", "etcd")
    first_round_only = True

    def run_together(self, stages: Sequence[Stage]) -> None:
        scale = stages[0].scale
        with ExitStack() as stack:
            contenders = [contender for stage in stages for contender in start(stack, stage)]
            for contender in contenders:
                contender.sample(16, int(FIRST_WARMUP_MS.get(contender.form, 500) * min(1, scale.seconds / 5)))
            for callers in forms.CALLERS:
                for contender in turns(contenders, 2 * scale.paired_samples):
                    contender.sample(callers, WARMUP_MS)
                    result = contender.sample(callers, SAMPLE_MS)
                    case = forms.case(contender.form, callers)
                    contender.stage.record(case, forms.RATE, result["done"] / result["seconds"], "1/s")
                    contender.stage.record(case, forms.CPU, result["cpu_ms"] * 1e3 / result["done"], "µs/pair")
            for contender in contenders:
                contender.generator.release()
                contender.generator.wait()


def start(stack: ExitStack, stage: Stage) -> list[Contender]:
    """The order keeps lockd_run() next to the session calls, whose ratio has a target."""
    service = stage.service
    if not isinstance(service, Lockd):
        generator = stack.enter_context(stage.load("forms", sessions=max(forms.CALLERS), handles=1))
        return [Contender(forms.ETCD, stage, generator)]
    programs, nodes = Lockd.build / "bench/load", service.endpoints()
    commands = {
        forms.SESSION: [str(programs / "load-forms"), nodes, "session"],
        forms.C: [str(programs / "load-forms"), nodes, "run"],
        forms.PYTHON: [INTERPRETER, "-B", str(SOURCES / "forms.py"), nodes],
    }
    if service.label() == "lockd":  # the gateway and the HTTP packages are always those of this build
        gateway = "http://" + stack.enter_context(run_gateway(stage)).endpoint
        commands[forms.GO] = [str(programs / "load-forms-go"), gateway]
        commands[forms.JAVA] = ["java", "-cp", str(programs / "forms-java"), "Forms", gateway]
        commands[forms.NODE] = ["node", str(SOURCES / "forms.js"), gateway]
    environment = {"LD_LIBRARY_PATH": str(service.build / "client-lib"), "PYTHONPATH": str(find_package(service.build))}
    stage.commands += commands.values()
    log = service.folder / "load.log"
    return [Contender(form, stage, stack.enter_context(Generator(command, log, OVERHEAD_S, environment)))
            for form, command in commands.items()]
