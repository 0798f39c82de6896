# SPDX-License-Identifier: Apache-2.0
"""Two instances of examples/loop.c share their files on a secured cluster. The tests build on each other."""
import contextlib
import itertools
import re
import shutil
import socket
import subprocess
import sys
from pathlib import Path

from processes import PATIENCE, eventually, frozen, killed, run_tests
from secured import SecuredCluster

BUILD, DIRECTORY, PORTS = Path(sys.argv[1]), Path(sys.argv[2]), [int(port) for port in sys.argv[3].split()]
DATA = DIRECTORY / "data"
ENDLESS = 1000000
numbers = itertools.count()


class Daemon:
    def __init__(self):
        self.address = DIRECTORY / f"loop{next(numbers)}"
        self.process = subprocess.Popen([*cluster.as_user("app"), BUILD / "examples/loop", self.address], cwd=DATA)
        processes.callback(self.process.wait)
        processes.callback(self.process.kill)
        eventually(self.address.exists, "the daemon does not listen")

    def request(self, text):
        """Returns a function that waits for the reply."""
        sender = processes.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        sender.bind("")
        sender.settimeout(PATIENCE)
        sender.sendto(text.encode(), str(self.address))
        return lambda: sender.recv(1024).decode()

    def begin_endless(self, item):
        reply = self.request(f"{item} {ENDLESS}")
        eventually(lambda: rows(f"item-{item}"), "the work does not start")
        return reply

    def is_between_steps(self):
        """Whether the last two arguments of the stopped daemon's system call are those of its epoll_wait()."""
        return re.match(r"\d+ \S+ \S+ 0x1 0xf{8}", Path(f"/proc/{self.process.pid}/syscall").read_text())


def rows(name):
    """Returns the token and step of each line. No write may follow one of a later holder."""
    text = (DATA / name).read_text() if (DATA / name).exists() else ""
    result = [tuple(map(int, line.split())) for line in text.split("\n")[:-1]]
    assert result == sorted(set(result)), f"{name} was written out of order: {result}"
    return result


def await_term(after=0):
    """Returns the token and the daemon of a leader that has written with a greater token."""
    def find():
        written, lock = rows("leader"), cluster.show("leader")
        return written and lock and after < written[-1][0] == int(lock["token"]) and lock

    lock = eventually(find, "no new leader writes")
    return int(lock["token"]), next(daemon for daemon in daemons if daemon.process.pid == lock["holder"]["pid"])


def expect_service(item):
    """Both daemons work on one item, and each job is complete before the next begins."""
    for reply in [daemon.request(f"{item} 3") for daemon in daemons]:
        assert (text := reply()) == "done", text
    written = rows(f"item-{item}")
    assert [step for _, step in written] == [1, 2, 3] * len(daemons), written
    assert len({token for token, _ in written}) == len(daemons), written
    eventually(lambda: cluster.waiters("leader") == len(daemons) - 1, "a daemon does not campaign")


def test_items():
    await_term()
    expect_service("first")
    assert daemons[0].request("../first 3")() == "expected: ID STEPS"
    assert not cluster.is_held("item-first")


def test_denied_campaign():
    command = ["env", f"LOCKD_TLS_CA={cluster.ca}", BUILD / "examples/loop", DIRECTORY / "anonymous"]
    result = subprocess.run(command, cwd=DATA, capture_output=True, text=True, timeout=PATIENCE)
    assert result.returncode == 1 and "cannot campaign: " in result.stderr, result.stderr


def test_recall():
    token, leader = await_term()
    recalled, revoked, kept = map(leader.begin_endless, ("recalled", "revoked", "kept"))
    cluster.lockctl("recall", "item-recalled")
    assert recalled() == "interrupted"
    cluster.lockctl("revoke", "--now", "item-revoked")
    assert "revoked" in revoked()
    assert await_term() == (token, leader)
    cluster.lockctl("recall", "leader")
    assert await_term(token)[1] is not leader
    assert leader.request("kept 1")() == "the wait ended before the lock was granted"
    cluster.lockctl("recall", "item-kept")
    assert kept() == "interrupted"
    expect_service("afterrecall")


def test_outage():
    token, leader = await_term()
    lost = leader.begin_endless("lost")
    with killed(*cluster.nodes):
        assert "no reachable node" in leader.request("refused 1")()
        assert "no connection" in lost()
    await_term(token)
    assert not rows("item-refused")
    cluster.await_health()
    expect_service("afteroutage")


def test_paused_leader():
    """Only a fencing resource could reject the rest of a step, so the pause begins between two steps."""
    token, leader = await_term()

    def pause():
        with frozen(leader):
            return leader.is_between_steps() and await_term(token)

    eventually(pause)
    expect_service("afterpause")
    await_term(token)


def test_death_of_both_leaders():
    token, leader = await_term()
    leader.process.kill()
    daemons[daemons.index(leader)] = Daemon()
    with killed(cluster.leader()):
        await_term(token)
        expect_service("afterdeath")


def test_restore():
    cluster.lockctl("backup", DIRECTORY / "backup")
    token, leader = await_term()
    lost = leader.begin_endless("restored")
    for node in cluster.nodes:
        node.kill()
    node = cluster.nodes[0]
    shutil.rmtree(DIRECTORY / f"node{node.port}")
    subprocess.run([node.command[0], "restore", DIRECTORY / "backup", *node.command[1:], "--yes"], check=True)
    node.start()
    assert lost() != "done"
    cluster.lockctl("cluster", "resume", "--yes")
    await_term(token)
    eventually(lambda: cluster.waiters("leader") == 1, "a daemon does not find the new cluster")
    expect_service("afterrestore")


def test_termination():
    daemons[0].begin_endless("last")
    for daemon in daemons:
        daemon.process.terminate()
        assert daemon.process.wait(PATIENCE) == 0
    assert not cluster.is_held("leader") and not cluster.is_held("item-last")
    for path in DATA.iterdir():
        rows(path.name)


DATA.mkdir()
cluster = SecuredCluster(BUILD, DIRECTORY, PORTS)
with contextlib.ExitStack() as processes:
    daemons = [Daemon(), Daemon()]
    run_tests(globals(), sys.argv[4:])
