# SPDX-License-Identifier: Apache-2.0
"""Rounds of workloads over services: interleaved, so that what disturbs the machine disturbs all of them."""

import json
import shutil
import sys
import tempfile
import time
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, Iterator, NamedTuple, Sequence

from sidebyside import build
from sidebyside.workloads.client_processes import Clients, DelayedClients
from sidebyside.system.background_load import Company, Watch
from sidebyside.workloads.crowd import Crowd
from sidebyside.services.etcd import Etcd
from sidebyside.workloads.expiry import Expiry
from sidebyside.workloads.forms import Forms
from sidebyside.workloads.gap import Gap
from sidebyside.generator import Generator
from sidebyside.workloads.held import Held
from sidebyside.workloads.hold import Hold, Million
from sidebyside.workloads.keepalive import Keepalive
from sidebyside.workloads.lease_renewals import LeaseRenewals
from sidebyside.workloads.cached_locks import Kept
from sidebyside.services.lockd import Lockd, LockdTls
from sidebyside.services.lockd_nowait import LockdNowait
from sidebyside.services.lockd_redis import LockdRedis
from sidebyside.services.other_build import OtherLockd, OtherLockdTls
from sidebyside.workloads.overload import Overload
from sidebyside.workloads.paired_clients import PairedClients, PairedDelayedClients, PairedRedisClients
from sidebyside.workloads.pairs import Pairs
from sidebyside.system.ports import Ports
from sidebyside.system.process import Failure
from sidebyside.services.redis import Redis
from sidebyside.results.sample import Samples
from sidebyside.services.secured import OtherSecuredLockd, SecuredEtcd, SecuredLockd
from sidebyside.services.service import START_S, Service
from sidebyside.workloads.tls_overhead import TlsOverhead
from sidebyside.workloads.waiters import Waiters
from sidebyside.workloads.workload import PairedWorkload, Scale, Stage, Workload
from sidebyside.services.zookeeper import ZooKeeper

SERVICES: dict[str, type[Service]] = {
    service.label(): service
    for service in (Lockd, OtherLockd, LockdNowait, LockdRedis, LockdTls, OtherLockdTls, SecuredLockd,
                    OtherSecuredLockd, Etcd, SecuredEtcd, ZooKeeper, Redis)
}
WORKLOADS: dict[str, Workload] = {
    workload.name: workload
    for workload in (
        Forms(),
        Held(),
        Clients(),
        DelayedClients(),
        PairedClients(),
        PairedDelayedClients(),
        PairedRedisClients(),
        TlsOverhead(),
        Pairs(),
        Kept(),
        Keepalive(),
        LeaseRenewals(),
        Gap(),
        Hold(),
        Waiters(),
        Expiry(),
        Million(),
        Crowd(),
        Overload(),
    )
}

# Besides what is known to go wrong: a generator or a node that answers something else than was expected. An hour of
# other figures shall not be lost by it.
FAILURES = (Failure, OSError, ArithmeticError, LookupError, ValueError)

# How long what else the machine does is watched before each run.
BEFORE_S = 0.5


class Beside(NamedTuple):
    """What other programs did before and while one service was measured in one round."""

    workload: str
    service: str
    round: int
    before: Company
    during: Company


@dataclass
class Run:
    """What is to be measured, and what came of it."""

    services: Sequence[str]
    workloads: Sequence[str]
    rounds: int
    scale: Scale
    build: Path
    data: Path
    samples: Samples = field(default_factory=Samples)
    failures: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    beside: list[Beside] = field(default_factory=list)
    commands: dict[str, list[list[str]]] = field(default_factory=dict)

    def all(self) -> None:
        """Every round. A service that fails in a workload is told at the end; the others go on."""
        Lockd.build = self.build
        for number in range(1, self.rounds + 1):
            for name in self.workloads:
                workload, services = WORKLOADS[name], self.order(name, number)
                if workload.first_round_only and number > 1:
                    continue
                if not isinstance(workload, PairedWorkload):
                    for service in services:
                        self._one(workload, [service], number)
                elif services:
                    self.samples.paired.add(name)
                    self._one(workload, services, number)

    def order(self, workload: str, number: int) -> list[str]:
        """Services in a round. Each round begins with another one: none always comes after the same neighbour."""
        taking_part = [service for service in self.services if SERVICES[service].name in WORKLOADS[workload].services]
        shift = (number - 1) % max(1, len(taking_part))
        return taking_part[shift:] + taking_part[:shift]

    def _one(self, workload: Workload, services: Sequence[str], number: int) -> None:
        service = ", ".join(services)
        watch = Watch()
        time.sleep(BEFORE_S)
        before = watch.end()
        began = time.monotonic()
        watch = Watch()
        print(f"round {number}/{self.rounds}  {workload.name:<12} {service:<10}", end="", file=sys.stderr, flush=True)
        try:
            with ExitStack() as stack:
                stages = [stack.enter_context(self._stage(workload, name, number)) for name in services]
                if isinstance(workload, PairedWorkload):
                    workload.run_together(stages)
                else:
                    workload.run(stages[0])
            verdict = f"{time.monotonic() - began:.0f} s"
        except FAILURES as failure:
            what = failure if isinstance(failure, Failure) else repr(failure)
            self.failures.append(f"round {number}, {workload.name}, {service}: {what}")
            verdict = f"FAILED: {what}"
        beside = Beside(workload.name, service, number, before, watch.end())
        self.beside.append(beside)
        if beside.during.disturbs():
            for name in services:
                self.samples.mark(workload.name, name, number)
            verdict += f"; other programs used {beside.during}"
        print(f" {verdict}", file=sys.stderr, flush=True)

    @contextmanager
    def _stage(self, workload: Workload, name: str, number: int) -> Iterator[Stage]:
        """Fresh nodes and data, which are gone afterwards however it ended."""
        folder = Path(tempfile.mkdtemp(prefix="lockd-bench.", dir=self.data))
        ports = Ports()
        try:
            service = SERVICES[name](folder / name, ports)
            generator = build.generator(self.build, service.name)
            stage = Stage(service, generator, workload.name, number, self.scale, self.samples)
            try:
                with self._relay(workload, service, ports) as relay:
                    if relay:
                        relay.line()
                    service.start()
                    yield stage
            finally:
                service.stop()
                self.notes += [note for note in stage.notes if note not in self.notes]
                self.commands[f"{workload.name} {name}"] = service.commands + stage.commands
        finally:
            ports.close()
            shutil.rmtree(folder)

    def _relay(self, workload: Workload, service: Service, ports: Ports) -> AbstractContextManager[Generator | None]:
        """Starts delay-relay if the workload needs it. The relay prints a line when it listens."""
        if not workload.peer_round_trip_us:
            return nullcontext()
        command = [str(self.build / "bench/load/delay-relay"), str(workload.peer_round_trip_us // 2)]
        command += service.route_through_relay(ports)
        service.commands.append(command)
        return Generator(command, service.folder / "relay.log", START_S)

    def results(self, **about: Any) -> dict[str, Any]:
        """All of it, for programs."""
        return {
            **about,
            "rounds": self.rounds,
            "scale": asdict(self.scale),
            "failures": self.failures,
            "notes": self.notes,
            "beside": [
                {**beside._asdict(), "before": asdict(beside.before), "during": asdict(beside.during)}
                for beside in self.beside
            ],
            "commands": self.commands,
            "samples": [
                {
                    **sample.key._asdict(),
                    **{k: v for k, v in asdict(sample).items() if k != "key"},
                    "disturbed": self.samples.is_disturbed(sample),
                }
                for sample in self.samples.all
            ],
        }


def write_results(path: Path, results: dict[str, Any]) -> None:
    """As one file of JSON."""
    path.write_text(json.dumps(results, indent=1, ensure_ascii=False) + "\n")
