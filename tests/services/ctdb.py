# SPDX-License-Identifier: Apache-2.0
"""docs/recipes/ctdb.md: three CTDB nodes follow the holder of the lock through failures, and keep their data."""
from hosts import Host, read_recipe, require, run, show, start_lockd, start_network
from processes import PATIENCE, eventually

LOCK = "ctdb/cluster-lock"

require("ctdbd")
helper, configure, ctdbd, inspect = read_recipe("ctdb")
nodes = start_network()
run("cp -a /etc/ctdb etc-ctdb")
hosts = [Host(number, ["/etc/ctdb", "/var/lib/ctdb", "/var/log"]) for number in (1, 2, 3)]
events = []


def await_leader(event, among):
    """Waits until these nodes have recovered, and name the holder of the lock as their leader."""
    def find():
        holder = show(LOCK).get("holder", {}).get("host")
        leader = next((host for host in among if host.name == holder), None)
        statuses = (host.attempt("ctdb --timelimit=3 status").stdout for host in among)
        return leader and all(f"Leader:{hosts.index(leader)}" in status and "mode:NORMAL" in status
                              for status in statuses) and leader

    leader = eventually(find, f"CTDB has no leader after {event}", seconds=3 * PATIENCE, interval=0.5)
    print(f"{leader.name} leads after {event}", flush=True)
    leader.run(f"ctdb attach events.tdb persistent; ctdb pstore events.tdb '{event}' saved")
    events.append(event)
    for host in among:
        for key in events:
            assert host.run(f"ctdb pfetch events.tdb '{key}'") == "saved", f"{host.name} has lost the record of {key}"
    return leader


def others(host):
    return [other for other in hosts if other is not host]


for host in hosts:
    host.run("cp -a ../etc-ctdb/. /etc/ctdb; mkdir /var/log/ctdb")
    host.run(helper)
    host.run(configure)
for host in hosts:
    host.start(ctdbd)
leader = await_leader("the start", hosts)
assert leader.name in leader.run(inspect)
assert others(leader)[0].run(f"/usr/local/libexec/ctdb-lockd-helper {LOCK}") == "1"

leader.run("ctdb stop")
stopped, leader = leader, await_leader("ctdb stop", others(leader))
stopped.run("ctdb continue")
leader = await_leader("ctdb continue", hosts)

with leader.partitioned():
    leader = await_leader("a partition", others(leader))

for process in "tail", "lockctl", "ctdb-lockd-help":
    token = show(LOCK)["token"]
    leader.run(f"pkill -KILL -x {process}")
    eventually(lambda: show(LOCK).get("token") != token, f"the lock outlives {process}")
    leader = await_leader(f"the death of {process}", hosts)

for node in nodes:
    node.kill()
    node.wait()
eventually(lambda: not leader.has_process("tail"), "the helper outlives its lease")
assert leader.run(f"/usr/local/libexec/ctdb-lockd-helper {LOCK}") == "3"
start_lockd()
leader = await_leader("an outage", hosts)

leader.run("pkill -KILL ctdb")  # sees only the processes of this host
await_leader("the death of the leader", others(leader))
