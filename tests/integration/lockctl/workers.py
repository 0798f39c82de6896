# SPDX-License-Identifier: Apache-2.0
"""The lock passes on only after a job's workers have written their data."""
import os
import signal
import time

from candidates import DAEMON, Lockctl, await_waiters, cluster, is_running, main
from processes import eventually

LONG = "--ttl=10m"  # the lock can pass on only by a release
WAITING = "has ended; waiting for its remaining processes: pid "

# The worker saves its data when the test creates the file `go`. A stop signal does not shorten that.
WORKER = """sh -c '. ./functions; trap "note events TERM" TERM; note worker $$
until [ -e go ] || [ ! -e functions ]; do sleep 0.02; done; note data saved' """
AWAIT_WORKER = "until [ -s worker ]; do sleep 0.02; done;"
# timeout(1) moves its command to another process group.
LAUNCHERS = "", "timeout 10m "


def start_successor(name, holder):
    """Its exit status is 0 if the worker has saved its data when it gets the lock."""
    successor = Lockctl("lock", name, script=f"grep -q saved {holder.directory}/data", process_1=False)
    await_waiters(name, 1)
    return successor


def start_failed(*arguments, launcher=""):
    holder = Lockctl(*arguments, script=f"{DAEMON} {launcher}{WORKER} & {AWAIT_WORKER} exit 3")
    holder.await_error(WAITING)
    return holder


def finish(holder, successor, status):
    holder.touch("go")
    holder.expect_exit(status)
    successor.expect_exit(0)


def test_failure_keeps_the_lock():
    for arguments, launcher in ((["lock", "failed"], ""), (["lock", "failed"], LAUNCHERS[1]),
                                (["lock", "failed", "--kill-mode=mixed"], ""), (["campaign", "failed", "a"], "")):
        holder = start_failed(*arguments, LONG, "--kill-after=1ms", launcher=launcher)
        assert f"pid {holder.pid_in('worker')} (sh)" in holder.errors(), holder.errors()
        assert f"pid {holder.pid_in('daemon')} " not in holder.errors(), holder.errors()
        finish(holder, start_successor("failed", holder), 3)
        assert not holder.lines("events") and is_running(holder.pid_in("daemon"))


def test_failure_keeps_renewing():
    token = cluster.lockctl("lease", "acquire", "renewed-lease")
    holders = [start_failed("lock", "renewed"), start_failed("lease", "run", "renewed-lease", token)]
    time.sleep(11)  # longer than the TTL
    for holder, name in zip(holders, ["renewed", "renewed-lease"]):
        assert cluster.is_held(name) and holder.process.poll() is None
        holder.touch("go")
        holder.expect_exit(3)
        assert holder.lines("data") == ["saved"]


def test_killed_script_keeps_the_lock():
    holder = Lockctl("lock", "killed", LONG, script=f"note shell $$; {WORKER}; true")
    holder.await_lines("worker")
    successor = start_successor("killed", holder)
    os.kill(holder.pid_in("shell"), signal.SIGKILL)
    holder.await_error(WAITING)
    finish(holder, successor, -signal.SIGKILL)


def test_signal_keeps_the_lock():
    """A script's background jobs ignore SIGINT."""
    for number, trap, status in ((signal.SIGTERM, "", -signal.SIGTERM), (signal.SIGTERM, "trap 'exit 0' TERM;", 0),
                                 (signal.SIGINT, "", -signal.SIGINT), (signal.SIGHUP, "trap 'exit 0' HUP;", 0)):
        holder = Lockctl("lock", "signalled", LONG, "--kill-after=1ms", script=f"{trap} nohup {WORKER} & wait")
        holder.await_lines("worker")
        successor = start_successor("signalled", holder)
        holder.send(number)
        holder.await_error(WAITING)
        finish(holder, successor, status)


def test_success_leaves_a_worker():
    holder = Lockctl("lock", "succeeded", LONG, script=f"{WORKER} & {AWAIT_WORKER}")
    holder.expect_exit(0)
    assert is_running(holder.pid_in("worker")) and not cluster.is_held("succeeded")


def test_further_signal_reaches_the_workers():
    for launcher in LAUNCHERS:
        for number in signal.SIGTERM, signal.SIGINT:
            holder = start_failed("lock", "further", LONG, "--kill-after=1ms", launcher=launcher)
            successor = start_successor("further", holder)
            holder.send(number)
            holder.await_lines("events")
            finish(holder, successor, 3)


def test_recall_stops_the_workers_of_a_failed_command():
    for launcher in LAUNCHERS:
        holder = start_failed("lock", "recalled", LONG, "--kill-after=1ms", launcher=launcher)
        successor = start_successor("recalled", holder)
        cluster.lockctl("recall", "recalled")
        holder.await_lines("events")
        finish(holder, successor, 79)
        assert not is_running(holder.pid_in("daemon"))


def test_loss_kills_the_workers_of_a_failed_command():
    for mode in "group", "mixed":
        holder = start_failed("lock", "lost", LONG, "--kill-after=100ms", f"--kill-mode={mode}")
        cluster.lockctl("revoke", "lost", "--now")
        holder.expect_exit(79)
        assert not is_running(holder.pid_in("worker")) and not is_running(holder.pid_in("daemon"))


def test_suspension_includes_the_workers():
    def is_stopped(pid):
        with open(f"/proc/{pid}/stat") as stat:
            return stat.read().rpartition(") ")[2][0] == "T"

    # The kernel ignores SIGTSTP in an orphaned process group.
    with_job_control = ["bash", "-c", 'set -m; "$@" & echo $! >lockctl; set +m; wait $!', "bash"]
    holder = Lockctl("lock", "suspended", LONG, script=f"{WORKER} & {AWAIT_WORKER} exit 3", under=with_job_control)
    holder.await_error(WAITING)
    os.kill(holder.pid_in("lockctl"), signal.SIGTSTP)
    eventually(lambda: is_stopped(holder.pid_in("lockctl")), "lockctl does not stop")
    os.kill(holder.pid_in("lockctl"), signal.SIGCONT)
    holder.touch("go")
    holder.expect_exit(3)
    assert holder.lines("data") == ["saved"]


def test_planned_stop_outlasts_kill_after():
    for options, launcher, recalls, status in (([], "", True, 79), ([], LAUNCHERS[1], True, 79),
                                               (["--kill-mode=mixed"], "", False, -signal.SIGTERM),
                                               (["--cleanup=true"], "", False, -signal.SIGTERM),
                                               (["--forever"], "", False, -signal.SIGTERM)):
        holder = Lockctl("campaign", "planned", "a", LONG, "--kill-after=1ms", *options,
                         script=f"{launcher}{WORKER} & wait")
        holder.await_lines("worker")
        successor = start_successor("planned", holder)
        if recalls:
            cluster.lockctl("recall", "planned")
        else:
            holder.send(signal.SIGTERM)
        holder.await_lines("events")
        holder.await_error(WAITING)
        finish(holder, successor, status)


def test_resign_outlasts_a_slow_stop():
    holder = Lockctl("campaign", "resigned", "a", "--forever", script=f"exec {WORKER}")
    holder.await_lines("worker")
    resign = Lockctl("resign", "resigned")
    holder.await_lines("events")
    time.sleep(5.5)  # longer than the default of --timeout
    holder.touch("go")
    resign.expect_exit(0)
    assert holder.lines("data") == ["saved"]


def test_revoked_step_stops_while_its_lease_lasts():
    for is_forced in False, True:
        token = cluster.lockctl("lease", "acquire", "revoked", LONG)
        holder = Lockctl("lease", "run", "revoked", token, "--kill-after=1ms", script=f"{WORKER}; true")
        holder.await_lines("worker")
        cluster.lockctl("revoke", "revoked")
        holder.await_error(WAITING)
        if not is_forced:
            holder.touch("go")
            holder.await_lines("data")
        cluster.lockctl("revoke", "revoked", "--now")
        holder.expect_exit(79)
        assert holder.lines("data") == ([] if is_forced else ["saved"])


def test_ended_waiter_starts_nothing():
    """With a long TTL, the grant comes before a refused keep-alive."""
    holder = Lockctl("lock", "ended", LONG)
    holder.await_lines("out")
    waiters = []
    for wait in "1h", "forever":
        waiters.append(Lockctl("lock", "ended", LONG, f"--wait={wait}", script="note sessions $LOCKD_SESSION"))
        await_waiters("ended", len(waiters))
    sessions = [waiter["session"] for waiter in cluster.show("ended")["waiters"]]
    for session in sessions:
        cluster.lockctl("session", "end", session)
    holder.send(signal.SIGTERM)
    waiters[0].expect_exit(69)
    assert "has ended the wait" in waiters[0].errors() and not waiters[0].lines("sessions"), waiters[0].errors()
    waiters[1].expect_exit(0)
    assert waiters[1].lines("sessions")[0] not in sessions


main(globals())
