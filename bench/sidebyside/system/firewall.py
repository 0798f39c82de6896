# SPDX-License-Identifier: Apache-2.0
"""Drops packets between processes on the loopback interface of a private network namespace.

All nodes have the same address. Each runs under its own group ID, which marks the connections that it opens.
"""

import ctypes
import os
import subprocess
from pathlib import Path
from typing import Iterable

from sidebyside.system.process import LIBC, Failure

CLONE_NEWNET = 0x40000000
FIRST_GROUP_ID = 61000


class NoNamespace(Failure):
    """The process remains in its network namespace."""


def _run(command: list[str], text: str = "") -> None:
    done = subprocess.run(command, input=text, text=True, capture_output=True, check=False)
    if done.returncode != 0:
        raise Failure(f"{' '.join(command)}: {done.stderr.strip()}")


def as_node(node: int) -> list[str]:
    """Returns the prefix of a command whose connections the firewall attributes to the node."""
    return ["setpriv", "--regid", str(FIRST_GROUP_ID + node), "--clear-groups", "--pdeathsig", "KILL"]


def enter_network_namespace() -> None:
    """Moves this process into a new namespace, which has only the loopback interface."""
    if LIBC.unshare(CLONE_NEWNET) != 0:
        raise NoNamespace(f"cannot create a network namespace: {os.strerror(ctypes.get_errno())}; run as root")
    _run(["ip", "link", "set", "lo", "up"])


def count_dials() -> int:
    """The TCP connection attempts of all processes in this network namespace."""
    names, values = (line.split() for line in Path("/proc/net/snmp").read_text().splitlines() if line[:4] == "Tcp:")
    return int(values[names.index("ActiveOpens")])


class Firewall:
    """Moves this process into a new network namespace, so that no rule can affect the host."""

    def __init__(self, nodes: Iterable[int]) -> None:
        enter_network_namespace()
        # Packets are dropped on input. A drop on output would be reported to the sender.
        self._change(
            "add table inet bench",
            "add chain inet bench output { type filter hook output priority 0; }",
            "add chain inet bench input { type filter hook input priority 0; }",
            *(f"add rule inet bench output ct state new meta skgid {FIRST_GROUP_ID + node} ct mark set {node}"
              for node in nodes),
        )

    def block(self, port: int, node: int | None = None) -> None:
        """Drops both directions of the connections to a port: all of them, or those that the node opens."""
        origin = "" if node is None else f"ct mark {node}"
        self._change(f"add rule inet bench input meta l4proto tcp ct original proto-dst {port} {origin} drop")

    def isolate(self, network: str) -> None:
        """Drops all packets from and to a range of addresses. Unlike block(), it needs no connection tracking."""
        self._change(*(f"add rule inet bench input ip {side} {network} drop" for side in ("saddr", "daddr")))

    def degrade(self, network: str, port: int, percent: int) -> None:
        """Drops a random share of the packets between a range of addresses and a port, in both directions."""
        self._change(*(f"add rule inet bench input ip {address} {network} tcp {side} {port} "
                       f"numgen random mod 100 <= {percent - 1} drop"
                       for address, side in (("saddr", "dport"), ("daddr", "sport"))))

    def unblock(self) -> None:
        """Lets all packets pass again."""
        self._change("flush chain inet bench input")

    @staticmethod
    def _change(*commands: str) -> None:
        _run(["nft", "-f", "-"], "\n".join(commands) + "\n")
