# SPDX-License-Identifier: Apache-2.0
"""Installs what is missing and builds what is measured."""

import re
import subprocess
from pathlib import Path
from typing import Sequence

from sidebyside.system.process import Failure

ROOT = Path(__file__).resolve().parents[2]
# Service, target of its load generator. That of etcd is no CMake target: Go builds it.
TARGETS = {
    "lockd": "load-lockd",
    "lockd-nowait": "load-lockd",
    "lockd-redis": "load-redis",
    "lockd-tls": "load-lockd",
    "zookeeper": "load-zookeeper",
    "redis": "load-redis",
}


def run(command: Sequence[str], log: Path) -> None:
    """Runs a command whose words nobody wants to read unless it fails."""
    with open(log, "ab") as words:
        words.write(f"$ {' '.join(command)}\n".encode())
        words.flush()
        status = subprocess.run(command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=words, stderr=words).returncode
    if status != 0:
        end = "\n".join(log.read_text(errors="replace").splitlines()[-15:])
        raise Failure(f"exit {status}: {' '.join(command)} (all of it: {log})\n{end}")


def install(log: Path) -> None:
    """Packages of lockd and of its peers; quick when all are there."""
    run(["scripts/packages.sh", "variants"], log)
    run(["bench/packages.sh"], log)


def build(folder: Path, services: Sequence[str], log: Path) -> None:
    """lockd and the generators of these services."""
    targets = [TARGETS[service] for service in services if service in TARGETS]
    _build_targets(folder, ["lockd", "lockctl", "slow_reader", "delay-relay", *targets], log)
    _build_targets(folder, ["lockd-web", "load-leases"], log)
    if "lockd-redis" in services:
        _build_targets(folder, ["lockd-redis"], log)
    if "lockd-tls" in services:
        _build_targets(folder, ["lockctl-cert", "lockd-tls"], log)
    if {"etcd", "etcd-secured"} & set(services):
        run(["bench/load/etcd/build-etcd.sh", str(folder / "bench/load/load-etcd")], log)


def build_forms(folder: Path, languages: Sequence[str], other: Path | None, log: Path) -> None:
    """The generators of the workloads `forms` and `held`, also with the packages of the build `other`."""
    _build_targets(folder, ["load-forms", "lockctl-cert", "lockd-tls"], log)
    for language in ("go", "java"):
        if language in languages:
            run(["bench/load/forms/build.sh", str(folder), language], log)
            if other:
                run(["bench/load/forms/build.sh", str(folder), language, str(source_tree(other))], log)


def source_tree(folder: Path) -> Path:
    """The source tree of a build directory."""
    cache = folder / "CMakeCache.txt"
    source = re.search(r"^CMAKE_HOME_DIRECTORY:\w+=(.*)$", cache.read_text() if cache.exists() else "", re.MULTILINE)
    if not source:
        raise Failure(f"{cache} names no source tree; use a CMake build directory")
    return Path(source[1])


def build_disturbances(folder: Path, services: Sequence[str], log: Path) -> None:
    """The programs of bench/disturbances."""
    _build_targets(folder, ["lockd", "lockctl", "lockctl-cert", "lockd-web", "load-lockd", "sync-delay"], log)
    if "etcd" in services:
        run(["bench/load/etcd/build-etcd.sh", str(folder / "bench/load/load-etcd")], log)


def build_mistakes(folder: Path, services: Sequence[str], log: Path) -> None:
    """The programs of bench/mistakes."""
    build_disturbances(folder, services, log)
    _build_targets(folder, ["lockd-redis"], log)


def build_fleet(folder: Path, services: Sequence[str], with_nodes: bool, log: Path) -> None:
    """The programs of bench/fleet."""
    _build_targets(folder, ["load-fleet", *(["lockd", "lockctl", "lockctl-cert"] if with_nodes else [])], log)
    if "etcd" in services:
        run(["bench/load/etcd/build-etcd.sh", str(folder / "bench/load/load-etcd")], log)


def build_other_fleet(other: Path, program: Path, log: Path) -> None:
    """load-fleet with the library core of the build `other`."""
    run(["bench/load/fleet/build.sh", str(source_tree(other)), str(other), str(program)], log)


def build_counts(folder: Path, log: Path) -> None:
    """What the counts are taken of."""
    _build_targets(folder, ["lockd", "lockctl", "counts-core", "counts-load"], log)


def _build_targets(folder: Path, targets: Sequence[str], log: Path) -> None:
    """As the preset `release` does, in any folder."""
    run(["cmake", "-S", ".", "-B", str(folder), "-G", "Ninja", "-DCMAKE_BUILD_TYPE=RelWithDebInfo"], log)
    run(["cmake", "--build", str(folder), "--target", *targets], log)


def generator(folder: Path, service: str) -> Path:
    """The load generator of a service."""
    return folder / f"bench/load/{TARGETS.get(service, 'load-etcd')}"
