# SPDX-License-Identifier: Apache-2.0
"""How lockctl stops a command, and which of its processes may remain."""
import os
import shutil
import signal
import subprocess
import sys
import time

from candidates import DAEMON, DIRECTORY, PROCESS_1, Lockctl, await_waiters, cluster, full_pipe, is_running, main, works
from processes import PATIENCE, eventually, freeze, frozen

LONG = "--ttl=10m"  # the lock can pass on only by a release, and no deadline of --kill-after is near
NO_CAPABILITIES = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] if os.getuid() == 0 else []

# The helper notes each signal. The main process notes its own, and exits when the test creates the file `go`.
WITH_HELPER = """
sh -c '. ./functions; trap "note events helper-TERM; exit" TERM; note helper $$; idle' &
trap 'note events main-TERM; until [ -e go ]; do sleep 0.02; done; note events main-exits; exit 3' TERM
note main $$; idle
"""


def start_successor(name, pid):
    """Its exit status is 0 if the process has gone when it gets the lock."""
    successor = Lockctl("lock", name, script=f"! grep -qs '^State:.[^Z]' /proc/{pid}/status", process_1=False)
    await_waiters(name, 1)
    return successor


def test_recall_kills_other_sessions():
    for verb in ["lock", "recalled"], ["campaign", "recalled", "value"]:
        holder = Lockctl(*verb, LONG, script=DAEMON + "idle", under=NO_CAPABILITIES)
        successor = start_successor("recalled", holder.pid_in("daemon"))
        cluster.lockctl("recall", "recalled")
        holder.expect_exit(79)
        successor.expect_exit(0)


def test_max_hold_kills_other_sessions():
    holder = Lockctl("lock", "limited", LONG, "--max-hold=1s",
                     script=DAEMON + "until [ -e go ]; do sleep 0.02; done", under=["env", "--ignore-signal=TERM"])
    successor = start_successor("limited", holder.pid_in("daemon"))
    holder.await_error("maximum hold time")
    holder.touch("go")
    holder.expect_exit(79)
    successor.expect_exit(0)


def test_lease_run_kills_other_sessions():
    token = cluster.lockctl("lease", "acquire", "leased", LONG)
    holder = Lockctl("lease", "run", "leased", token, script=DAEMON + "idle")
    daemon = holder.pid_in("daemon")
    cluster.lockctl("recall", "leased")
    holder.expect_exit(79)
    assert not is_running(daemon)


def test_death_of_lockctl_kills_other_sessions():
    holder = Lockctl("lock", "killed", LONG, script=DAEMON + "note watchdog $PPID; idle", under=NO_CAPABILITIES)
    processes = holder.pid_in("daemon"), holder.pid_in("watchdog")
    matches = subprocess.check_output(["pgrep", "--session", str(holder.process.pid), "lockctl"], text=True)
    assert matches.split() == [str(holder.process.pid)], "pkill -9 lockctl would kill the watchdog too"
    os.killpg(holder.process.pid, signal.SIGKILL)
    eventually(lambda: not any(map(is_running, processes)), "the daemon or the watchdog outlives lockctl")


def test_frozen_lockctl_loses_its_processes():
    holder = Lockctl("lock", "frozen", script=DAEMON + "idle")
    successor = start_successor("frozen", holder.pid_in("daemon"))
    with frozen(holder):
        successor.expect_exit(0)
    holder.expect_exit(79)


def test_death_of_the_watchdog_spares_older_children():
    older = ["sh", "-c", '. ./functions; idle & note older $!; exec "$@"', "sh"]
    holder = Lockctl("lock", "unwatched", LONG, script=DAEMON + "note watchdog $PPID; idle", under=older)
    os.kill(holder.pid_in("watchdog"), signal.SIGKILL)
    holder.expect_exit(-signal.SIGKILL)
    assert not is_running(holder.pid_in("daemon"))
    assert is_running(holder.pid_in("older")) != PROCESS_1
    assert cluster.is_held("unwatched")


def test_signal_to_the_parent_reaches_lockctl():
    Lockctl("lock", "parent", script="trap 'exit 4' USR1; kill -USR1 $PPID; idle").expect_exit(4)


def test_process_1():
    for proc in ["--mount-proc"], []:
        unshare = ["unshare", "--map-root-user", "--pid", "--kill-child", *proc]
        if not works(*unshare):
            return
        # The second run of the script looks for the first one's daemon.
        script = f"[ ! -s daemon ] || {{ kill -0 $(cat daemon) && exit 1; exit 5; }}; {DAEMON} note ready; idle"
        holder = Lockctl("campaign", "init", "value", LONG, "--forever", "--kill-mode=group", script=script,
                         under=unshare)
        holder.await_lines("ready")
        cluster.lockctl("recall", "init")
        holder.expect_exit(5)


def test_survivor_is_reported_and_keeps_the_lock():
    no_kill = ["setpriv", "--bounding-set=-kill", "--inh-caps=-kill"]
    if not works(*no_kill, "setpriv", "--reuid=65534"):
        return
    script = "setpriv --reuid=65534 sh -c '. ./functions; note survivor $$; idle' & " + DAEMON + "note runs; idle"
    once = Lockctl("lock", "survived", LONG, "--stop-timeout=1s", script=script, under=no_kill)
    forever = Lockctl("campaign", "survived-too", "value", "--forever", "--stop-timeout=1s", script=script,
                      under=no_kill)
    for holder, name in (once, "survived"), (forever, "survived-too"):
        holder.await_lines("survivor")
        holder.await_lines("runs")
        cluster.lockctl("recall", name)
    once.expect_exit(79)
    assert cluster.is_held("survived")
    for holder in once, forever:
        holder.await_error("cannot kill all processes of sh: ")
        assert f"pid {holder.lines('survivor')[-1]} (sh)" in holder.errors()
        assert not is_running(holder.pid_in("daemon"))

    eventually(lambda: not cluster.is_held("survived-too"), "the lease does not expire")
    assert len(forever.lines("runs")) == 1
    os.kill(forever.pid_in("survivor"), signal.SIGKILL)
    forever.await_lines("runs", 2)


def test_survivor_with_blocked_or_without_lockctl():
    no_kill = ["setpriv", "--bounding-set=-kill", "--inh-caps=-kill"]
    if not works(*no_kill, "setpriv", "--reuid=65534"):
        return
    script = "exec 2>&-; setpriv --reuid=65534 sh -c '. ./functions; note survivor; idle' & idle"
    with full_pipe() as (_, writer):
        blocked = Lockctl("lock", "unreported", "--stop-timeout=1s", script=script, under=no_kill, stderr=writer)
        dead = Lockctl("lock", "orphaned", script=script, under=no_kill, process_1=False)
        for holder in blocked, dead:
            holder.await_lines("survivor")
        cluster.lockctl("recall", "unreported")
        dead.send(signal.SIGKILL)
        dead.await_error("lockctl: cannot kill all processes of sh: ")
        eventually(lambda: not cluster.is_held("unreported"), "the lease does not expire")


def test_normal_exit_leaves_processes():
    for verb, warns in (["lock", "left"], False), (["campaign", "left", "value"], True):
        holder = Lockctl(*verb, script=DAEMON)
        holder.expect_exit(0)
        assert is_running(holder.pid_in("daemon")) != PROCESS_1
        assert ("warning: sh has exited and left processes" in holder.errors()) == warns, holder.errors()
    holder = Lockctl("campaign", "left", "value", script="true")
    holder.expect_exit(0)
    assert holder.errors() == ""


def test_forever_refuses_a_daemon():
    for ending, status in ("", 70), ("exit 3", 3):
        holder = Lockctl("campaign", "daemon", "value", LONG, "--forever", "--kill-after=100ms", script=DAEMON + ending)
        holder.expect_exit(status)
        assert ("stay in the foreground" in holder.errors()) == (status == 70), holder.errors()
        assert not is_running(holder.pid_in("daemon"))
        assert not cluster.is_held("daemon")


def start_with_helper(*arguments):
    holder = Lockctl(*arguments, LONG, "--kill-after=2m", script=WITH_HELPER)
    holder.await_lines("helper")
    holder.await_lines("main")
    return holder


def test_group_is_the_default():
    holder = start_with_helper("campaign", "group", "value")
    holder.send(signal.SIGTERM)
    assert sorted(holder.await_lines("events", 2)) == ["helper-TERM", "main-TERM"]
    holder.touch("go")
    holder.expect_exit(3)


def test_mixed_signals_the_main_process_first():
    for arguments, recalls in ((["lock", "mixed", "--kill-mode=mixed"], False),
                               (["lock", "mixed", "--kill-mode=mixed"], True),
                               (["campaign", "mixed", "value", "--forever"], False)):
        holder = start_with_helper(*arguments)
        if recalls:
            cluster.lockctl("recall", "mixed")
        else:
            holder.send(signal.SIGTERM)
        holder.await_lines("events")
        assert cluster.is_held("mixed")
        holder.touch("go")
        holder.expect_exit(79 if recalls else 3)
        assert holder.lines("events") == ["main-TERM", "main-exits", "helper-TERM"], holder.lines("events")


def test_forever_limits_the_stop():
    holder = Lockctl("campaign", "stubborn", "value", LONG, "--forever", "--stop-timeout=100ms",
                     script="trap '' TERM;" + DAEMON + "idle")
    daemon = holder.pid_in("daemon")
    holder.send(signal.SIGTERM)
    holder.expect_exit(-signal.SIGKILL)
    assert "has not stopped in time" in holder.errors()
    assert not is_running(daemon) and not cluster.is_held("stubborn")


def test_signal_replaces_sigterm():
    """A script's background jobs start with SIGINT ignored, and a shell cannot trap such a signal."""
    def start(script):
        holder = Lockctl("lock", "signal", LONG, "--kill-after=2m", "--signal=INT", script=script + "note ready; idle",
                         under=["env", "--ignore-signal=INT"])
        holder.await_lines("ready")
        return holder

    holder = start("trap 'note events INT; exit' INT;")
    cluster.lockctl("recall", "signal")
    holder.expect_exit(79)
    assert holder.lines("events") == ["INT"]
    for script, status in ("trap 'exit 6' INT;", 6), ("", -signal.SIGTERM):
        holder = start(script)
        holder.send(signal.SIGTERM)
        holder.expect_exit(status)


def test_expired_lease_allows_no_orderly_stop():
    """lockctl resumes before its watchdog, and also finds a SIGTERM that it would otherwise forward."""
    token = cluster.lockctl("lease", "acquire", "paused-lease")
    script = "trap 'note events TERM; exit' TERM; note main $$; note watchdog $PPID; idle"
    holders = [Lockctl(*verb, script=script) for verb in (["lock", "paused"], ["lease", "run", "paused-lease", token])]
    watchdogs = [holder.pid_in("watchdog") for holder in holders]
    with frozen(*holders):
        for watchdog in watchdogs:
            freeze(watchdog)
        holders[0].send(signal.SIGTERM)
        eventually(lambda: not cluster.is_held("paused") and not cluster.is_held("paused-lease"), "no expiry")
    for holder in holders:
        holder.expect_exit(79)
        assert not holder.lines("events") and not is_running(holder.pid_in("main"))


SLOW_STOP = "trap 'note events stopping; until [ -e go ]; do sleep 0.02; done; note events saved; exit 0' TERM;"


def test_planned_stop_outlasts_the_ttl():
    token = cluster.lockctl("lease", "acquire", "slow-lease")
    verbs = (["lock", "slow"], ["lease", "run", "slow-lease", token], ["campaign", "slow-signal", "a", "--forever"],
             ["lock", "slow-broken"], ["lock", "slow-revoked"])
    holders = [Lockctl(*verb, script=SLOW_STOP + "note ready; idle") for verb in verbs]
    for holder in holders:
        holder.await_lines("ready")
    for name in "slow", "slow-lease", "slow-broken", "slow-revoked":
        cluster.lockctl("recall", name)
    holders[2].send(signal.SIGTERM)
    for holder in holders:
        holder.await_lines("events")
    cluster.lockctl("revoke", "slow-broken")
    cluster.lockctl("revoke", "slow-revoked", "--now")
    time.sleep(11)  # longer than the TTL
    for holder in holders[3:]:
        holder.expect_exit(79)
    for holder, name, status in zip(holders, ["slow", "slow-lease", "slow-signal"], [79, 79, 0]):
        assert cluster.is_held(name)
        holder.touch("go")
        holder.expect_exit(status)
        assert holder.lines("events") == ["stopping", "saved"]


SERVICE = """import os, signal, subprocess, time
helper = subprocess.Popen(["sleep", "600"], stdout=subprocess.DEVNULL)
stop = {signal.SIGINT, signal.SIGTERM}
signal.pthread_sigmask(signal.SIG_BLOCK, stop)
print("ready", flush=True)
signal.sigwait(stop)
time.sleep(0.3)
print("disturbed" if signal.sigpending() or helper.poll() is not None and os.getenv("MIXED") else "saved")
"""


def test_service_behind_a_script_gets_one_signal():
    run = f"python3 -c '{SERVICE}'; true"
    for script, options in ((f"MIXED=1 {run}", ["--forever"]), (f"MIXED=1 {run}", ["--forever", "--signal=INT"]),
                            (f"trap true TERM; (trap true TERM; MIXED=1 {run}); true", ["--forever"]), (run, []),
                            (f"MIXED=1 python3 -c '{SERVICE}' | cat; true", ["--forever", "--signal=INT"])):
        for shell in "sh", "bash":
            holder = Lockctl("campaign", "script", "a", LONG, *options, "--", shell, "-c", script)
            holder.await_lines("out")
            holder.send(signal.SIGTERM)
            holder.process.wait(PATIENCE)
            assert holder.lines("out") == ["ready", "saved"], (shell, script, options, holder.lines("out"))


def test_signal_does_not_disturb_a_planned_stop():
    service = SERVICE.replace("time.sleep(0.3)", 'print("stopping", flush=True); time.sleep(1)')
    holder = Lockctl("campaign", "twice", "a", LONG, "--forever", "--", sys.executable, "-c", service)
    holder.await_lines("out")
    cluster.lockctl("recall", "twice")
    holder.await_lines("out", 2)
    holder.send(signal.SIGTERM)
    holder.process.wait(PATIENCE)
    assert holder.lines("out")[:3] == ["ready", "stopping", "saved"], holder.lines("out")


def test_process_that_proc_hides():
    """A program that its user cannot read is not dumpable. Group 0 would see every process."""
    hiding = ["unshare", "--mount", "sh", "-c", 'mount -t proc -o hidepid=2,gid=1 proc /proc && exec "$@"', "sh",
              *NO_CAPABILITIES]
    if not works(*hiding):
        return
    worker = shutil.copy(shutil.which("sleep"), DIRECTORY / "sleep")
    os.chmod(worker, 0o111)
    script = f"setsid {worker} 100 & while [ -e /proc/$!/stat ]; do sleep 0.02; done; note worker $!; idle"
    holder = Lockctl("lock", "hidden", LONG, script=script, under=hiding)
    successor = start_successor("hidden", holder.pid_in("worker"))
    cluster.lockctl("recall", "hidden")
    holder.expect_exit(79)
    successor.expect_exit(0)


main(globals())
