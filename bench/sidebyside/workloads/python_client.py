# SPDX-License-Identifier: Apache-2.0
"""The cost of a lock in Python, beside redis-py's Lock."""

from contextlib import ExitStack
from pathlib import Path
from typing import Sequence

from sidebyside.build import ROOT, source_tree
from sidebyside.generator import OVERHEAD_S, Generator, flags
from sidebyside.services.lockd import Lockd
from sidebyside.system.process import Failure
from sidebyside.workloads.workload import PairedWorkload, Stage, turns

INTERPRETER = "/usr/bin/python3"  # bench/packages.sh installs redis-py for this one
PACKAGE_DIRECTORIES = ("sdk/python", "python")  # the second is that of older versions
CASES = {"blocking": "acquire", "cached": "cached", "Client.lock()": "lock"}  # with the API of pairs.py


class PythonClient(PairedWorkload):
    """Each lockd build is measured with the package from its own source tree."""

    name = "python"
    about = "one Python thread acquires and releases a lock, a cached lock, or redis-py's Lock, in paired samples"
    services = ("lockd", "redis")
    seconds = 0.2
    warmup = 0.05

    def run_together(self, stages: Sequence[Stage]) -> None:
        for case, api in CASES.items():
            with ExitStack() as stack:
                contenders = []
                for stage in stages:
                    if api != "acquire" and not isinstance(stage.service, Lockd):
                        continue
                    generator = stack.enter_context(self._start(stage, api))
                    if generator.line()["ready"]:
                        contenders.append((stage, generator))
                    else:
                        stage.note(f"the package has no {case}")
                for stage, generator in turns(contenders, stages[0].scale.paired_samples):
                    generator.go()
                    result = generator.line()
                    stage.record(case, "time", result["seconds"] * 1e6 / result["done"], "µs/pair")
                    stage.record(case, "CPU of client", result["cpu_ms"] * 1e3 / result["done"], "µs/pair")
                for _, generator in contenders:
                    generator.release()
                    generator.wait()

    def _start(self, stage: Stage, api: str) -> Generator:
        service, environment = stage.service, {"PYTHONDONTWRITEBYTECODE": "1"}
        if isinstance(service, Lockd):
            environment["LD_LIBRARY_PATH"] = str(service.build / "client-lib")
            environment["PYTHONPATH"] = str(find_package(service.build))
        else:
            api = "redis"
        values = flags(endpoints=service.endpoints(), seconds=self.seconds, warmup=self.warmup)
        command = [INTERPRETER, str(ROOT / "bench/load/python/pairs.py"), api, *values]
        stage.commands.append(command)
        return Generator(command, service.folder / "load.log", OVERHEAD_S, environment)


def find_package(build: Path) -> Path:
    """Returns the directory that contains the package of a build."""
    source = source_tree(build)
    for directory in PACKAGE_DIRECTORIES:
        if (source / directory / "lockd/__init__.py").exists():
            return source / directory
    raise Failure(f"{source} has no Python package; restore it, or omit this workload")
