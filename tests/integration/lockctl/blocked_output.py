# SPDX-License-Identifier: Apache-2.0
"""lockctl keeps working when its output is not read, or has lost its reader."""
import contextlib
import os
import pty
import select
import signal
import termios

from candidates import Lockctl, await_waiters, cluster, full_pipe, main
from processes import eventually

LONG = "--ttl=10m"  # the lock can pass on only by a release
TOKEN_STEP = 1024
SERVICE = "exec 2>/dev/null; trap 'note events clean; exit 0' TERM; note tokens $LOCKD_TOKEN; idle"


@contextlib.contextmanager
def stopped_terminal():
    """Yields the two ends of a terminal in the state after ^S."""
    reader, writer = pty.openpty()
    termios.tcflow(writer, termios.TCOOFF)
    yield reader, writer
    os.close(reader)
    os.close(writer)


@contextlib.contextmanager
def closed_pipe():
    reader, writer = os.pipe()
    os.close(reader)
    yield None, writer
    os.close(writer)


def read_until(reader, text):
    """Returns the lines that precede and contain `text`."""
    output = bytearray()

    def has_text():
        if select.select([reader], [], [], 0)[0]:
            output.extend(os.read(reader, 1 << 20).replace(b"\0", b""))
        return text.encode() in output

    eventually(has_text, lambda: f"no '{text}' in {output}")
    return output.decode().splitlines()


def check_failover(name, output):
    with output() as (_, writer):
        first = Lockctl("campaign", name, "a", LONG, "--forever", script=SERVICE, stderr=writer)
        first.await_lines("tokens")
        second = Lockctl("campaign", name, "b", LONG, "--forever", script=SERVICE, stderr=writer)
        for successor, runs in (second, 1), (first, 2):
            await_waiters(name, 1)
            cluster.lockctl("recall", name)
            successor.await_lines("tokens", runs)
        for candidate, status in (second, -signal.SIGTERM), (first, 0):
            assert candidate.lines("events") == ["clean"]
            candidate.send(signal.SIGTERM)
            candidate.expect_exit(status)
        assert not cluster.is_held(name)


def test_failover_with_a_full_pipe():
    check_failover("full", full_pipe)


def test_failover_with_a_stopped_terminal():
    check_failover("stopped", stopped_terminal)


def test_release_precedes_the_last_message():
    with full_pipe() as (reader, writer):
        holder = Lockctl("lock", "last", LONG, script=SERVICE, stderr=writer)
        holder.await_lines("tokens")
        cluster.lockctl("recall", "last")
        eventually(lambda: not cluster.is_held("last"), "the lock is not released")
        assert os.get_blocking(writer)
        read_until(reader, "the lock was recalled")
        holder.expect_exit(79)


def test_signal_ends_the_wait_for_the_last_message():
    token = cluster.lockctl("lease", "acquire", "leased", LONG)
    with full_pipe() as (_, writer):
        holder = Lockctl("lease", "run", "leased", token, script=SERVICE, stderr=writer)
        holder.await_lines("tokens")
        cluster.lockctl("recall", "leased")
        holder.await_lines("events")
        eventually(lambda: holder.send(signal.SIGTERM) or holder.process.poll(), "SIGTERM does not end lockctl")


def test_backlog_keeps_its_order_and_its_end():
    with full_pipe() as (reader, writer):
        candidate = Lockctl("campaign", "backlog", "a", LONG, "--forever", "--max-hold=1ms", "--kill-after=20ms",
                            stderr=writer, script="idle")
        # Each term has two messages, and lockctl keeps 256.
        first = int(eventually(lambda: cluster.show("backlog").get("token"), "no term begins"))
        for last in range(first + 20 * TOKEN_STEP, first + 141 * TOKEN_STEP, 20 * TOKEN_STEP):
            eventually(lambda n=last: int(cluster.show("backlog").get("token") or 0) > n, "the terms end")
        lines = read_until(reader, "dropped")
        assert "elected" in lines[0] and "messages dropped" in lines[1], lines
        tokens = [int(line.split("token ")[1].split(":")[0]) for line in lines[:-1] if "elected" in line]
        assert tokens == sorted(set(tokens)), lines
        candidate.send(signal.SIGKILL)


def test_interrupted_lease_acquire():
    cluster.lockctl("lease", "acquire", "awaited", LONG)
    with stopped_terminal() as (_, writer), stopped_terminal() as (reader, running):
        termios.tcflow(running, termios.TCOON)
        waiter = Lockctl("lease", "acquire", "awaited", LONG, stderr=writer)
        await_waiters("awaited", 1)
        # When a later waiter has explained its wait, the first one has tried that too.
        later = Lockctl("lock", "awaited", stderr=running)
        read_until(reader, "waiting")
        for process in waiter, later:
            process.send(signal.SIGTERM)
            process.expect_exit(-signal.SIGTERM)
    assert cluster.waiters("awaited") == 0


def test_blocked_grant_line():
    with full_pipe() as (reader, writer):
        recalled = Lockctl("lock", "grant", LONG, stdout=writer)
        eventually(lambda: cluster.is_held("grant"))
        holder = Lockctl("lock", "grant", LONG, stdout=writer)
        await_waiters("grant", 1)
        cluster.lockctl("recall", "grant")
        recalled.expect_exit(79)
        assert read_until(reader, "\n") == [f"grant {cluster.show('grant')['token']}"]
        holder.send(signal.SIGTERM)
        holder.expect_exit(0)


def test_failover_with_a_closed_pipe():
    check_failover("closed", closed_pipe)


def test_closed_pipe_keeps_the_exit_status():
    token = cluster.lockctl("lease", "acquire", "closed-lease", LONG)
    with closed_pipe() as (_, writer):
        for name, verb in ("closed-lock", ["lock", LONG]), ("closed-lease", ["lease", "run"]):
            holder = Lockctl(*verb, name, *[token] * ("run" in verb), script=SERVICE, stderr=writer)
            holder.await_lines("tokens")
            cluster.lockctl("recall", name)
            holder.expect_exit(79)
            assert holder.lines("events") == ["clean"]
        Lockctl("lock", "closed-lock", LONG, stdout=writer).expect_exit(-signal.SIGPIPE)
    assert not cluster.is_held("closed-lock")


def test_command_inherits_sigpipe():
    for option, status in ("--default-signal=PIPE", -signal.SIGPIPE), ("--ignore-signal=PIPE", 3):
        Lockctl("lock", "inherited", script="kill -PIPE $$; exit 3", under=["env", option]).expect_exit(status)


main(globals())
