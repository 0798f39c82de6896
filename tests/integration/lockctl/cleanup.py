# SPDX-License-Identifier: Apache-2.0
"""campaign --cleanup: when it runs, and what happens to the lock if it fails or is late."""
import os
import signal

from candidates import DAEMON, PROCESS_1, Lockctl, await_waiters, cluster, is_running, main
from processes import eventually, frozen

LONG = "--ttl=10m"  # the lock can pass on only by a release
# The files `slow` and `broken` control the cleanup. It notes "early" if a process of the command is still running.
CLEANUP = """--cleanup=. ./functions; note begun
[ -s daemon ] && grep -qs '^State:.[^Z]' /proc/$(tail -1 daemon)/status && note events early
while [ -e slow ]; do sleep 0.02; done; [ ! -e broken ] && note events cleaned"""
ONE_TERM = ["cleaned", "term", "cleaned"]


def lead(name, *options, ending="idle"):
    holder = Lockctl("campaign", name, "a", CLEANUP, "--kill-after=200ms", "--stop-timeout=200ms", *options,
                     script=f"{DAEMON} note watchdog $PPID; note events term; {ending}")
    assert holder.await_lines("events", 2)[:2] == ["cleaned", "term"]
    return holder


def test_runs_before_the_lock_passes_on():
    holder = lead("orderly", LONG, "--forever")
    successor = Lockctl("lock", "orderly", script=f"cat {holder.directory}/events")
    await_waiters("orderly", 1)
    holder.touch("slow")
    cluster.lockctl("recall", "orderly")
    holder.await_lines("begun", 2)
    holder.send(signal.SIGTERM)
    assert cluster.show("orderly")["value"] == "a"
    (holder.directory / "slow").unlink()
    holder.expect_exit(-signal.SIGTERM)
    successor.expect_exit(0)
    assert successor.lines("out") == holder.lines("events") == ONE_TERM


def test_runs_after_the_command_has_ended_by_itself():
    holder = lead("exits", LONG, ending="exit 3")
    holder.expect_exit(3)
    assert holder.lines("events") == ONE_TERM and not cluster.is_held("exits")
    holder = Lockctl("campaign", "exits", "a", LONG, CLEANUP, "--", "no-such-program")
    holder.expect_exit(127)
    assert holder.lines("events") == ["cleaned", "cleaned"] and not cluster.is_held("exits")


def test_runs_if_one_process_is_killed():
    for victim in "lockctl", "watchdog":
        holder = lead(victim, LONG, "--forever")
        os.kill(holder.process.pid if victim == "lockctl" else holder.pid_in("watchdog"), signal.SIGKILL)
        holder.expect_exit(-signal.SIGKILL)
        eventually(lambda: not is_running(holder.pid_in("watchdog")), "the watchdog stays")
        assert holder.lines("events") == (ONE_TERM[:2] if PROCESS_1 and victim == "lockctl" else ONE_TERM)
        assert cluster.is_held(victim)


def test_runs_before_the_lease_of_a_frozen_lockctl_ends():
    holder = lead("frozen", "--forever")
    with frozen(holder):
        successor = Lockctl("lock", "frozen", script=f"cat {holder.directory}/events")
        successor.expect_exit(0)
        assert successor.lines("out") == ONE_TERM
    assert holder.await_lines("events", 4) == [*ONE_TERM, "term"]


def test_failure_leaves_the_lease_to_expire():
    holder = lead("failed", LONG, "--forever")
    token = cluster.show("failed")["token"]
    holder.touch("broken")
    cluster.lockctl("recall", "failed")
    holder.await_lines("begun", 4)
    holder.await_error("the cleanup has failed with exit status 1")
    assert cluster.show("failed")["token"] == token and cluster.waiters("failed") == 0
    (holder.directory / "broken").unlink()
    await_waiters("failed", 1)
    assert holder.lines("events") == ONE_TERM


def test_late_cleanup_loses_the_lock_and_is_not_killed():
    holder = lead("late", "--forever")
    holder.touch("slow")
    cluster.lockctl("recall", "late")
    holder.await_error("the cleanup has not ended in time")
    eventually(lambda: not cluster.is_held("late"), "the lease does not expire")
    (holder.directory / "slow").unlink()
    assert holder.await_lines("events", 4) == [*ONE_TERM, "term"] and len(holder.lines("begun")) == 2


def test_signal_waits_for_the_cleanup_at_startup():
    holder = Lockctl("campaign", "early", "a", LONG, "--cleanup=kill $PPID; sleep 0.5; echo >>done", script="note ran")
    holder.expect_exit(-signal.SIGTERM)
    assert holder.lines("done") and not holder.lines("ran")


def test_short_ttl_is_reported_in_the_first_term_only():
    holder = Lockctl("campaign", "margin", "a", "--forever", "--cleanup=true", script="note terms; idle")
    holder.await_lines("terms")
    cluster.lockctl("recall", "margin")
    holder.await_lines("terms", 2)
    assert holder.errors().count("--ttl 13s or more") == 1, holder.errors()


def test_failure_at_startup():
    once = Lockctl("campaign", "startup", "a", "--cleanup=false", script="note ran")
    once.expect_exit(70)
    once.await_error("exit status 1;")
    Lockctl("campaign", "startup", "a", "--cleanup=kill $$", script="true").await_error("exit status 143;")
    forever = Lockctl("campaign", "startup", "a", "--forever", "--cleanup=echo >>begun; [ -e fixed ]", script="exit 4")
    forever.await_lines("begun", 3)
    assert not once.lines("ran") and not cluster.is_held("startup")
    forever.touch("fixed")
    forever.expect_exit(4)


main(globals())
