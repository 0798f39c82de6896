# SPDX-License-Identifier: Apache-2.0
"""lockctl stops its command after a loss even without memory, threads, descriptors or a reader of its output."""
import resource
import signal

from candidates import BUILD, Lockctl, cluster, full_pipe, is_running, main
from processes import eventually, frozen

SERVICE = "exec 2>/dev/null; note guard $PPID; note pid $$; idle"


def start_holders(name, **options):
    holders = [Lockctl(*verb, "--ttl=3s", script=SERVICE, **options)
               for verb in (["lock", f"{name}/lock"], ["campaign", f"{name}/campaign", "a", "--forever"])]
    return {holder.pid_in("pid"): holder for holder in holders}


def await_stops(holders):
    for pid, holder in holders.items():
        eventually(lambda: not is_running(pid), "the command still runs")
        holder.send(signal.SIGKILL)


def test_no_memory():
    holders = {}
    for n in range(4):
        holders |= start_holders(f"memory{n}", under=[
            "env", f"LD_PRELOAD={BUILD}/tests/integration/libfailing_malloc.so", f"SCARCE_AFTER={n}",
            "SCARCE_ON_SIGNAL=URG"])
    for holder in holders.values():
        holder.send(signal.SIGURG)
    await_stops(holders)


def test_no_thread_and_no_descriptor():
    holders = start_holders("limits")
    for holder in holders.values():
        for pid in holder.process.pid, holder.pid_in("guard"):
            for limit in resource.RLIMIT_NOFILE, resource.RLIMIT_NPROC, resource.RLIMIT_AS:
                resource.prlimit(pid, limit, (3, 3))
    with frozen(cluster.nodes[0]):
        await_stops(holders)


def test_blocked_output():
    with full_pipe() as (_, writer):
        holders = start_holders("output", stderr=writer)
        with frozen(cluster.nodes[0]):
            await_stops(holders)


main(globals())
