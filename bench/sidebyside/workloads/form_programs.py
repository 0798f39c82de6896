# SPDX-License-Identifier: Apache-2.0
"""The command and environment of each generator in load/forms."""

from typing import NamedTuple

from sidebyside import build
from sidebyside.generator import OVERHEAD_S, Generator
from sidebyside.results import forms
from sidebyside.services.lockd import Lockd
from sidebyside.services.lockd_web import LockdWeb
from sidebyside.services.service import Service
from sidebyside.system.process import Failure, output
from sidebyside.workloads.gateway import Gateway
from sidebyside.workloads.python_package import INTERPRETER, find_package
from sidebyside.workloads.workload import Stage

SOURCES = build.ROOT / "bench/load/forms"


class Program(NamedTuple):
    command: list[str]
    environment: dict[str, str]

    def start(self, stage: Stage, patience_s: float = OVERHEAD_S) -> Generator:
        stage.commands.append(self.command)
        return Generator(self.command, stage.service.folder / "load.log", patience_s, self.environment)


def for_lockd(form: str, service: Lockd, gateway: Gateway, python_http: bool = False) -> Program:
    """This tree's generator, with the library and the package of the service's build."""
    programs, prefix, nodes = Lockd.build / "bench/load", service.label_prefix, service.endpoints()
    python = gateway.url if python_http else nodes
    commands = {
        forms.SESSION: [str(programs / "load-forms"), nodes, "session"],
        forms.C: [str(programs / "load-forms"), nodes, "run"],
        forms.TUNNEL: [str(programs / "load-forms"), gateway.url, "run"],
        forms.PYTHON: [INTERPRETER, "-B", str(SOURCES / "forms.py"), python],
        forms.ASYNCIO: [INTERPRETER, "-B", str(SOURCES / "forms_asyncio.py"), python],
        forms.GO: [str(programs / f"{prefix}load-forms-go"), gateway.url],
        # A JVM that is killed would leave its performance counters in /tmp.
        forms.JAVA: ["java", "-XX:+PerfDisableSharedMem", "-cp", str(programs / f"{prefix}forms-java"), "Forms",
                     gateway.url],
        forms.NODE: ["node", str(SOURCES / "forms.js"), gateway.url],
    }
    credentials = service.load_environment()
    if form == forms.TUNNEL:
        assert isinstance(service, LockdWeb)
        credentials = service.tunnel_environment()
    environment = {
        **credentials,
        "LD_LIBRARY_PATH": str(service.build / "client-lib"),
        "PYTHONPATH": str(find_package(service.build)),
        "LOCKD_BENCH_NODE_PACKAGE": str(build.source_tree(service.build) / "sdk/node"),
    }
    if gateway.ca:
        environment["SSL_CERT_FILE"] = str(gateway.ca)
    return Program(commands[form], environment)


def for_etcd(form: str, service: Service) -> Program:
    """The generator for etcd's client in Python or Node.js."""
    leader = str(service.load_flags()["endpoints"])
    if form == forms.ETCD_PYTHON:
        return Program([INTERPRETER, "-B", str(SOURCES / "forms_etcd.py"), leader], service.load_environment())
    modules = output([str(SOURCES / "npm/install.sh"), "--find"]).strip()
    if not modules:
        raise Failure("the npm package etcd3 is not installed; run scripts/packages.sh variants")
    return Program(["node", str(SOURCES / "forms_etcd.js"), leader],
                   {**service.load_environment(), "NODE_PATH": modules})
