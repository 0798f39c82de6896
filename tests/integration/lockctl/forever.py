# SPDX-License-Identifier: Apache-2.0
"""`campaign --forever`, `--wait forever`, and the interruption of a wait during an outage."""
import signal
import socket
import subprocess

from candidates import LOCKCTL, Lockctl, await_waiters, cluster, is_running, main, works
from processes import PATIENCE, eventually, frozen, killed

SERVICE = "note pid $$; note tokens $LOCKD_TOKEN; idle"
NODE = cluster.nodes[0]


def start(name, *options, script=SERVICE):
    return Lockctl("campaign", name, "value", "--forever", *options, script=script)


def start_pair(name, *options):
    leader = start(name, *options)
    leader.await_lines("tokens")
    standby = start(name, *options)
    await_waiters(name, 1)
    return leader, standby


def stop(*candidates):
    for candidate in candidates:
        candidate.send(signal.SIGTERM)
        candidate.expect_exit(-signal.SIGTERM)


def test_recalled_leader_queues_again():
    first, second = start_pair("turns", "--ttl=10m")
    for order, (successor, runs) in ("recall", (second, 1)), ("revoke", (first, 2)), ("recall", (second, 2)):
        cluster.lockctl(order, "turns")
        assert successor.await_lines("tokens", runs)[-1] == cluster.show("turns")["token"]
        await_waiters("turns", 1)
    stop(first, second)
    assert not cluster.is_held("turns")


def test_stop_names_a_revocation():
    for order, cause in ("recall", "the lock was recalled"), ("revoke", "the lock was revoked"):
        job = Lockctl("lock", "cause", "--ttl=10m", script=SERVICE)
        job.await_lines("tokens")
        cluster.lockctl(order, "cause")
        job.expect_exit(79)
        assert cause in job.errors() and job.errors().count("cause: ") == 1, job.errors()


def test_max_hold_without_a_command():
    candidate = start("rounds", "--max-hold=50ms", script=None)
    assert len(set(candidate.await_lines("out", 3))) >= 3
    candidate.send(signal.SIGTERM)
    candidate.expect_exit(0, -signal.SIGTERM)


def test_ends_with_the_command():
    for script, status in ("true", 0), ("exit 79", 79), ("kill -KILL $$", -signal.SIGKILL):
        start("ends", "--ttl=10m", script=script).expect_exit(status)
        assert not cluster.is_held("ends")
    Lockctl("campaign", "ends", "value", "--forever", "--", "/nonexistent").expect_exit(127)


def test_signal_during_a_recall_ends_it():
    candidate = start("both", "--ttl=10m", "--kill-after=2m",
                      script="trap 'note signals' TERM; note runs; until [ -e go ]; do sleep 0.02; done")
    candidate.await_lines("runs")
    cluster.lockctl("recall", "both")
    candidate.await_lines("signals")
    eventually(lambda: candidate.send(signal.SIGTERM) or len(candidate.lines("signals")) > 1, "no second signal")
    candidate.touch("go")
    candidate.expect_exit(-signal.SIGTERM)
    assert len(candidate.lines("runs")) == 1


def test_each_loss_is_reported_once():
    candidate = start("losses", "--ttl=10m", "--kill-after=2m", "--quiet",
                      script="trap 'note signals' TERM; note runs; until rm go 2>/dev/null; do sleep 0.02; done")
    report = "losses: an administrator revoked the lock"
    for term, is_recalled_first in enumerate((False, True, False), 1):
        candidate.await_lines("runs", term)
        if is_recalled_first:
            cluster.lockctl("recall", "losses")
            candidate.await_lines("signals", term)
        cluster.lockctl("revoke", "--now", "losses")
        eventually(lambda: candidate.errors().count(report) >= term, candidate.errors)
        candidate.await_lines("signals", term)
        candidate.touch("go")
    candidate.await_lines("runs", 4)
    candidate.touch("go")
    candidate.expect_exit(0)
    assert candidate.errors().count(report) == 3, candidate.errors()


def test_each_loss_during_a_wait_for_several_locks_is_reported():
    token = cluster.lockctl("lease", "acquire", "{pair}b", "--ttl=10m")
    waiter = Lockctl("lock", "{pair}a", "{pair}b", "--wait=forever", script="true")
    for _ in range(2):
        await_waiters("{pair}b", 1)
        cluster.lockctl("session", "end", "--now", cluster.show("{pair}b")["waiters"][0]["session"])
    cluster.lockctl("lease", "release", "{pair}b", token)
    waiter.expect_exit(0)
    assert waiter.errors().count("trying again") == 2, waiter.errors()


def test_ended_session_is_replaced():
    leader, standby = start_pair("ended")
    session = cluster.show("ended")["waiters"][0]["session"]
    cluster.lockctl("session", "end", session, "--now")
    eventually(lambda: [w for w in cluster.show("ended")["waiters"] if w["session"] != session], "no new waiter")
    stop(standby, leader)


def test_stopped_waiter_notices_the_end_of_its_session():
    """The sessions of the last two expire during the stop. Only the last was not ended, so it queues again."""
    token = cluster.lockctl("lease", "acquire", "stopped", "--ttl=10m")
    waiters = []
    for ttl in "10m", "10s", "10s":
        waiters.append(Lockctl("lock", "stopped", f"--ttl={ttl}", script="true"))
        await_waiters("stopped", len(waiters))
    sessions = [waiter["session"] for waiter in cluster.show("stopped")["waiters"]]
    with frozen(*waiters):
        cluster.lockctl("session", "end", "--now", sessions[0])
        cluster.lockctl("session", "end", sessions[1])
        await_waiters("stopped", 0)
        cluster.lockctl("lease", "release", "stopped", token)
    for waiter, status in zip(waiters, (69, 69, 0)):
        waiter.expect_exit(status)
    assert "lost its place in the queue" in waiters[2].errors(), waiters[2].errors()


def test_outage():
    leader, standby = start_pair("outage", "--timeout=1s")
    blocker = Lockctl("lock", "blocked")
    blocker.await_lines("out")
    waiter = Lockctl("lock", "blocked", "--wait=forever", script="true")
    await_waiters("blocked", 1)
    impatient = Lockctl("lock", "blocked", script="true")
    await_waiters("blocked", 2)
    with killed(NODE):
        late = [Lockctl("lock", "late", "--wait=forever", script="true"), Lockctl("health", "--wait=forever"),
                Lockctl("lease", "acquire", "late-lease", "--wait=forever"), start("late-election", script="true")]
        eventually(lambda: not is_running(leader.pid_in("pid")), "the service outlives its lease")
        standby.await_error("trying again")
        waiter.await_error("trying again")
        blocker.expect_exit(79)
        impatient.expect_exit(69)
    eventually(lambda: len(leader.lines("tokens") + standby.lines("tokens")) >= 2, "no candidate serves again")
    for process in waiter, *late:
        process.expect_exit(0)
    assert "lost its place in the queue" not in waiter.errors(), waiter.errors()
    stop(leader, standby)


def test_interrupted_wait_reports_its_waiter():
    holder = Lockctl("lock", "queue", "--ttl=10m")
    holder.await_lines("out")
    confirmed, unconfirmed = (Lockctl("lock", "queue", "--ttl=10m", f"--timeout={timeout}", "--quiet")
                              for timeout in ("1m", "2s"))
    await_waiters("queue", 2)
    stop(confirmed)
    assert confirmed.errors() == ""
    with frozen(NODE):
        stop(unconfirmed)
    assert "the request may stay queued" in unconfirmed.errors()


def test_signal_ends_every_wait():
    for verb in ["health", "--wait=forever"], ["ls"], ["backup", "file"], ["lock", "a"], ["lease", "acquire", "a"]:
        for number in signal.SIGTERM, signal.SIGINT:
            with socket.create_server(("127.0.0.1", 0)) as silent:
                silent.settimeout(PATIENCE)
                waiter = Lockctl(*verb, f"--endpoints=127.0.0.1:{silent.getsockname()[1]}", "--timeout=10m")
                with silent.accept()[0]:
                    waiter.send(number)
                    waiter.expect_exit(-number)


def test_resign_spares_another_container():
    container = ["unshare", "--map-root-user", "--pid", "--kill-child", "--mount-proc"]
    if not works(*container):
        return
    Lockctl("campaign", "pod", "value", under=container).await_lines("out")
    for refused in (Lockctl("resign", "pod", under=container),
                    Lockctl("lock", "pod-job", script=f"'{LOCKCTL}' resign pod", under=container)):
        refused.expect_exit(70)
        assert "another container" in refused.errors(), refused.errors()


def test_recovery():
    """This replaces the cluster, so it is the last test."""
    leader, standby = start_pair("recovered")
    with killed(NODE):
        subprocess.run([NODE.command[0], "recover", *NODE.command[1:], "--yes"], check=True, capture_output=True)
    eventually(lambda: not is_running(leader.pids_in("pid")[0]), "the service outlives its lease")
    cluster.lockctl("cluster", "resume", "--yes")
    eventually(lambda: len(leader.lines("tokens") + standby.lines("tokens")) >= 2, leader.errors)
    await_waiters("recovered", 1)
    stop(leader, standby)


main(globals())
