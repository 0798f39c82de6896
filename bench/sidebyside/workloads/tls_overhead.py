# SPDX-License-Identifier: Apache-2.0
"""Lock/unlock throughput of the callback API with and without TLS."""

from sidebyside.workloads.pairs import Pairs
from sidebyside.workloads.workload import Stage, count


class TlsOverhead(Pairs):
    """The cases of `pairs` that the summary needs."""

    name = "tls"
    about = "pairs at 16 and 64 sessions, with and without TLS"
    services = ("lockd", "lockd-tls")

    def run(self, stage: Stage) -> None:
        for sessions in (16, 64):
            self._one(stage, count(sessions, "session"), sessions)
