# SPDX-License-Identifier: Apache-2.0
"""Hosts on the network 10.0.0.0/24, and the commands of a recipe. run.sh provides the surrounding namespaces, whose end
also ends all processes.

Host N is 10.0.0.N and has its own network, mounts, process IDs, shared memory and name. The test itself has the bridge,
with 10.0.0.10 for other servers and 10.0.0.20 for a cluster of three lockd nodes.
"""
import contextlib
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from processes import eventually

LOCKD = "10.0.0.20"
os.environ.update(PATH="/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", LC_ALL="C.UTF-8", TZ="UTC",
                  LOCKD_ENDPOINTS=",".join(f"{LOCKD}:76{i}0" for i in (1, 2, 3)))


def require(*programs):
    for program in programs:
        if not shutil.which(program):
            print(f"skipped: {program} is not installed; run scripts/packages.sh services")
            sys.exit(77)


def read_recipe(page, language="sh"):
    """Returns the code blocks of the installed page."""
    text = Path(f"/usr/local/share/doc/lockd/recipes/{page}.md").read_text()
    return re.findall(rf"^```{language}\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)


def attempt(script, under=()):
    return subprocess.run([*under, "sh", "-ec", script], stdin=subprocess.DEVNULL, capture_output=True, text=True)


def run(script, under=()):
    result = attempt(script, under)
    assert result.returncode == 0, f"{script}: {result.stdout}{result.stderr}"
    return result.stdout.strip()


def start(name, script, under=()):
    with open(f"{name}.log", "a") as log:
        return subprocess.Popen([*under, "sh", "-ec", script], stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def show(lock):
    return json.loads(attempt(f"lockctl show {lock} --json").stdout or "{}")


def await_standby(lock):
    eventually(lambda: show(lock).get("waiters"), f"{lock} has no standby")


def start_network():
    """Returns the lockd nodes."""
    run(f"ip link add lan type bridge; ip address add 10.0.0.10/24 dev lan; ip address add {LOCKD}/24 dev lan;"
        "ip link set lan address 02:00:00:00:00:10 up")
    return start_lockd()


def start_lockd():
    peers = " ".join(f"--peer '{i} {LOCKD}:76{i}1 {LOCKD}:76{i}0'" for i in (1, 2, 3))
    nodes = [start(f"node{i}", f"exec lockd --node {i} --data node{i} --tls off {peers}") for i in (1, 2, 3)]
    run("lockctl health --wait 1m")
    return nodes


class Host:
    """`private` lists the directories that are empty on this host, in addition to /run and /dev/shm."""

    def __init__(self, number, private=()):
        self.name, self.mac = f"host{number}", f"02:00:00:00:00:0{number}"
        directory = Path(self.name).resolve()
        directory.mkdir()
        # Process 1 reaps orphans, because it ignores SIGCHLD.
        unshare = subprocess.Popen(["unshare", "--net", "--mount", "--uts", "--ipc", "--pid", "--kill-child",
                                    "--mount-proc", "env", "--ignore-signal=CHLD", "sleep", "infinity"])
        init = eventually(lambda: attempt(f"pgrep -x -P {unshare.pid} sleep").stdout.strip())
        self.under = ["nsenter", "--target", init, "--net", "--mount", "--uts", "--ipc", "--pid", f"--wdns={directory}"]
        run(f"ip link add {self.name} type veth peer name eth0 address {self.mac} netns {init};"
            f"ip link set {self.name} master lan up")
        self.run(f"hostname {self.name}; ip link set lo up; ip address add 10.0.0.{number}/24 dev eth0;"
                 "ip link set eth0 up")
        for path in "/run", "/dev/shm", *private:
            self.run(f"mount -t tmpfs -o mode=755 tmpfs {path}")
        self.run("chmod 1777 /dev/shm")

    def attempt(self, script):
        return attempt(script, self.under)

    def run(self, script):
        return run(script, self.under)

    def start(self, script, log=""):
        return start(self.name + log, script, self.under)

    def has_process(self, name):
        return self.attempt(f"pgrep -x {name}").returncode == 0

    def kill_all(self):
        """No process can react to the death of another. The host has its own process IDs, and process 1 survives."""
        self.attempt("kill -KILL -1")
        eventually(lambda: self.run("exec ps -eo comm=").split() == ["sleep", "ps"], "a process survives")

    def signal_lockctl(self, name):
        """pkill sees only the processes of this host."""
        self.run(f"pkill -{name} -x lockctl")

    @contextlib.contextmanager
    def partitioned(self):
        """Loses the packets from this host to lockd."""
        self.run(f"ip neighbour replace {LOCKD} lladdr 02:00:00:00:00:ff dev eth0")
        yield
        self.run(f"ip neighbour delete {LOCKD} dev eth0")
