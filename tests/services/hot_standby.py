# SPDX-License-Identifier: Apache-2.0
"""hot_standby.py [EVENTS]: docs/recipes/hot-standby.md, with the supervisord settings of active.md. Three Redis hosts
never have two writable primaries, and regain one after each event."""
import datetime
import os
import re
import sys
import time
from pathlib import Path

from hosts import Host, attempt, read_recipe, require, run, show, start_lockd, start_network
from processes import eventually

LOCK = "redis/primary"

require("redis-server", "supervisord")
os.environ["REDISCLI_AUTH"] = "test password"
server, script, candidate, switchover = read_recipe("hot-standby")
[program] = read_recipe("active", "ini")
nodes = start_network()
hosts = {f"10.0.0.{number}": Host(number) for number in (1, 2, 3)}


def redis(address, command):
    return attempt(f"timeout 5 redis-cli -h {address} {command}").stdout.strip()


def writable():
    return [address for address in hosts if redis(address, "set probe 1") == "OK"]


def await_primary(previous=None):
    return eventually(lambda: [address for address in writable() if address != previous], "no new primary")[0]


def await_replicas(primary, number):
    assert redis(primary, "incr events") == str(number), "a failover has lost replicated data"
    eventually(lambda: all(redis(address, "get events") == str(number) for address in hosts), "a replica lags")
    eventually(lambda: len(show(LOCK).get("waiters", [])) == 2, "a host is not a candidate")


def count_terms():
    """The servers' logs have every change of role, so even an overlap of a few milliseconds is found."""
    changes = sorted((datetime.datetime.strptime(at, "%d %b %Y %H:%M:%S.%f"), text == "MASTER MODE enabled", address)
                     for address, host in hosts.items()
                     for at, text in re.findall(r"^\S+ (.*?) [*#] (MASTER MODE enabled|REPLICAOF |Redis version)",
                                                Path(f"{host.name}-redis.log").read_text(), re.MULTILINE))
    primaries = set()
    for at, promoted, address in changes:
        (primaries.add if promoted else primaries.discard)(address)
        assert len(primaries) <= 1, f"{primaries} are primaries at {at}"
    return sum(promoted for _, promoted, _ in changes)


def switch_over(_):
    target = show(LOCK)["waiters"][-1]["host"].replace("host", "10.0.0.")
    terms = count_terms()
    run(switchover.replace("10.0.0.2", target))
    assert await_primary() == target and count_terms() == terms + 1


def fail_the_check(primary):
    """Only the check's key is denied, so Redis stays writable."""
    assert redis(primary, "acl setuser default resetkeys '~probe' '~events'") == "OK"
    await_primary(primary)
    assert redis(primary, "acl setuser default allkeys") == "OK"


def kill_lockctl(primary):
    hosts[primary].signal_lockctl("KILL")
    await_primary(primary)


def partition(primary):
    with hosts[primary].partitioned():
        await_primary(primary)


def stop_the_cluster(_):
    for node in nodes:
        node.kill()
        node.wait()
    eventually(lambda: not writable(), "a primary outlives its lease")
    nodes[:] = start_lockd()


def restart_redis(primary):
    hosts[primary].run("pkill -KILL redis-server; while pgrep redis-server; do sleep 0.02; done")
    hosts[primary].start(server, "-redis")
    await_primary(primary)


def crash_repeatedly(primary):
    """With its defaults, supervisord gives up after four short runs."""
    for host in hosts.values():
        host.run("mv promote saved; echo 'echo >>crashes; exit 1' >promote; chmod +x promote; touch crashes")
    hosts[primary].run("pkill -KILL -x promote")
    eventually(lambda: all(int(host.run("wc -l <crashes")) > 5 for host in hosts.values()), "supervisord gives up")
    for host in hosts.values():
        host.run("mv saved promote")


for address, host in hosts.items():
    host.start(server, "-redis")
    host.run(script)
    Path(host.name, "candidate").write_text(f"ADDRESS={address}\nexec {candidate}")
    settings = re.sub(r"(?m)^command *=.*", "command = sh candidate", program)
    Path(host.name, "supervisord.conf").write_text(f"[supervisord]\n{settings}stderr_logfile = ../{host.name}.log\n")
    host.start("supervisord --nodaemon --configuration supervisord.conf", "-supervisord")

kinds = switch_over, fail_the_check, kill_lockctl, partition, stop_the_cluster
events = [kinds[i % 5] for i in range(int(sys.argv[1]) if sys.argv[1:] else 30)] + [restart_redis, crash_repeatedly]
primary = await_primary()
await_replicas(primary, 1)
for number, event in enumerate(events, 1):
    began = time.monotonic()
    event(primary)
    primary = await_primary()
    print(f"{number:2} {event.__name__:16}: {primary} is writable after {time.monotonic() - began:4.1f} s", flush=True)
    await_replicas(primary, number + 1)
    assert count_terms() > number
