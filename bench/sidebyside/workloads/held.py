# SPDX-License-Identifier: Apache-2.0
"""One process of each language keeps many locks alive with little CPU time."""

import shutil
import time
from contextlib import ExitStack
from pathlib import Path

from sidebyside.generator import Generator
from sidebyside.results import forms, held
from sidebyside.services.lockd import Lockd
from sidebyside.system import cpu_quota
from sidebyside.system.process import Failure, cpu_seconds, take_peak_resident_bytes
from sidebyside.workloads import form_programs
from sidebyside.workloads.gateway import Gateway, run_gateway
from sidebyside.workloads.workload import Stage, Workload

PATIENCE_S = 120
# A runtime sizes its thread pools when it starts, so the quota must apply before that.
AFTER_ONE_LINE = ["sh", "-c", 'read -r line && exec "$@"', "sh"]


class Held(Workload):
    """Each language has a new cluster, a new gateway and a cold runtime."""

    name = held.WORKLOAD
    about = "one process of each language holds 10,000 locks under a CPU quota; runs only if selected"
    services = ("lockd", "lockd-secured")
    first_round_only = True

    def run(self, stage: Stage) -> None:
        service, options = stage.service, stage.scale.forms
        assert isinstance(service, Lockd)
        failures = []
        for number, language in enumerate(options.languages):
            if number:
                recreate(service)
            try:
                with ExitStack() as stack:
                    gateway = stack.enter_context(run_gateway(stage, service.build, https=options.https))
                    form, _, http = language.partition("-")
                    program = form_programs.for_lockd(forms.LANGUAGES[form], service, gateway, bool(http))
                    measure(stage, held.CASES[language], start(stack, stage, program), gateway)
            except Failure as failure:
                failures.append(f"{language}: {failure}")
        if failures:
            raise Failure("\n".join(failures))


def recreate(service: Lockd) -> None:
    service.stop()
    shutil.rmtree(service.folder)
    service.folder.mkdir()
    service.start()


def start(stack: ExitStack, stage: Stage, program: form_programs.Program) -> Generator:
    options = stage.scale.forms
    program = program._replace(command=[*AFTER_ONE_LINE, *program.command, str(options.locks)])
    if not options.share:
        return stack.enter_context(program.start(stage, PATIENCE_S))
    quota = stack.enter_context(cpu_quota.Quota(Path(options.cgroup or cpu_quota.default_parent()), "client"))
    generator = stack.enter_context(program.start(stage, PATIENCE_S))
    quota.limit(generator.pid, options.share)
    return generator


def count_locks(stage: Stage) -> int:
    """Asks for the status, because the metrics are only updated periodically."""
    assert isinstance(stage.service, Lockd)
    counts = [node["locks"] for node in stage.service.status()]
    if not counts:
        raise Failure("no node reports its status")
    return max(counts)


def measure(stage: Stage, case: str, generator: Generator, gateway: Gateway) -> None:
    def cpu() -> dict[str, float]:
        return {held.CLIENT: cpu_seconds(generator.pid), held.GATEWAY: cpu_seconds(gateway.pid),
                held.NODES: stage.service.cpu_seconds(stage.service.ids())}

    options, began = stage.scale.forms, time.monotonic()
    generator.go()
    acquired = generator.line()["acquired"]
    stage.record(case, held.TIME, time.monotonic() - began, "s")
    stage.record(case, held.ACQUIRED, acquired, "locks")

    time.sleep(options.settle)
    before = cpu()
    time.sleep(options.hold_s)
    for metric, used in cpu().items():
        stage.record(case, metric, (used - before[metric]) / options.hold_s * 100, "% of a core")
    stage.record(case, held.MEMORY, take_peak_resident_bytes(generator.pid) / 2**20, "MiB")

    expired = acquired - count_locks(stage)  # A client without CPU time may not have noticed.
    generator.release()
    lost = max(generator.line()["lost"], expired)
    stage.record(case, held.LOST, lost, "locks")
    if acquired - lost < options.locks:
        for line in (stage.service.folder / "load.log").read_text(errors="replace").splitlines()[:2]:
            stage.note(f"{case}: {line}")
