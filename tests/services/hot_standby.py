# SPDX-License-Identifier: Apache-2.0
"""hot_standby.py [EVENT...]: docs/recipes/hot-standby.md, with the supervisord settings of active.md. Three Redis hosts
never have two primaries, regain one after each event, and keep the writes that the page promises to keep. By default,
all events run, in an order that the variable SEED selects."""
import contextlib
import datetime
import itertools
import os
import random
import re
import shlex
import socket
import sys
import time
from pathlib import Path

from hosts import Host, attempt, read_recipe, require, run, show, start_lockd, start_network
from processes import PATIENCE, eventually
from redis_writer import POSITION, Writer, connect

LOCK = "redis/primary"
LOG_TIME = "%d %b %Y %H:%M:%S.%f"

require("redis-server", "supervisord")
os.environ.update(REDISCLI_AUTH="test password", REDIS_HOSTS="10.0.0.1 10.0.0.2\r\n10.0.0.3\r\n")
install, server, candidate, switchover, add_password, remove_password, survivor = read_recipe("hot-standby")
[program] = read_recipe("active", "ini")
nodes = start_network()
hosts = {f"10.0.0.{number}": Host(number, ["/var/lib/redis"]) for number in (1, 2, 3)}


def redis(address, command):
    return attempt(f"timeout 5 redis-cli -h {address} {command}").stdout.strip()


def primaries():
    return [address for address in hosts if redis(address, "role").startswith("master")]


def standbys():
    return [waiter["value"] for waiter in show(LOCK).get("waiters", [])]


def await_primary(previous=None):
    return eventually(lambda: [address for address in primaries() if address != previous], "no new primary")[0]


def await_writes(copies):
    """Waits until a new write and a later counter are on that many disks."""
    since = len(writer.acknowledged) + 1
    eventually(lambda: any(writer.is_stored(write, copies) for write in writer.acknowledged[since:]), "a replica lags")


def await_refusal(address, reason):
    log = Path(f"{hosts[address].name}.log")
    since = len(log.read_text())
    eventually(lambda: reason in log.read_text()[since:] or primaries(), f"{address} does not say '{reason}'")
    assert not primaries(), f"a host is promoted despite '{reason}'"


def count_terms():
    """The servers' logs have every change of role, so even an overlap of a few milliseconds is found."""
    changes = sorted((datetime.datetime.strptime(at, LOG_TIME), text == "MASTER MODE enabled", address)
                     for address, host in hosts.items()
                     for at, text in re.findall(r"^\S+ (.*?) [*#] (MASTER MODE enabled|REPLICAOF |Redis version|Off)",
                                                Path(f"{host.name}-redis.log").read_text(), re.MULTILINE))
    current = set()
    for at, promoted, address in changes:
        (current.add if promoted else current.discard)(address)
        assert len(current) <= 1, f"{current} are primaries at {at}"
    return sum(promoted for _, promoted, _ in changes)


def start_candidate(address):
    hosts[address].start("supervisord --nodaemon --configuration supervisord.conf", "-supervisord")


def power_on(*addresses):
    for address in addresses:
        hosts[address].start(server, "-redis")
        start_candidate(address)


def power_off(*addresses):
    for address in addresses:
        hosts[address].kill_all()
        with open(f"{hosts[address].name}-redis.log", "a") as log:
            print(f"test {datetime.datetime.now(datetime.timezone.utc):{LOG_TIME}} # Off", file=log)


def erase(address):
    hosts[address].run("rm -r /var/lib/redis/*")


def switch(target, seconds=""):
    return attempt(switchover.replace("10.0.0.2", f"{target} {seconds}"))


@contextlib.contextmanager
def lagging(address, primary, seconds):
    """The replica stays connected, but needs that long for one write."""
    link = f"dev {hosts[address].name}"
    run(f"tc qdisc add {link} root tbf rate 8mbit burst 64k latency 20ms")
    connect(primary).pipeline().set("import", "x" * 1000000 * seconds).delete("import").execute()
    since = len(writer.acknowledged)
    eventually(lambda: len(writer.acknowledged) > since + 10)
    yield
    run(f"tc qdisc delete {link} root")


def switch_over(primary):
    target, terms = standbys()[-1], count_terms()
    with socket.create_connection((primary, 6379), PATIENCE) as idle:
        for _ in range(2):
            result = switch(target)
            assert result.returncode == 0, result.stderr
            assert primaries() == [target] and count_terms() == terms + 1
        assert idle.recv(1) == b"", "a client stays connected to the old primary"


def switch_to_lagging_replica(primary):
    target = standbys()[0]
    with lagging(target, primary, 3):
        result = switch(target, PATIENCE)
        assert result.returncode == 0 and primaries() == [target], result.stderr


def refuse_switchovers(primary):
    target, terms = standbys()[0], count_terms()
    with lagging(target, primary, 30):
        for arguments, reason in (["10.0.0.9"], "must list"), ([target, "1m"], "seconds"), ([target, 1], "still lags"):
            result = switch(*arguments)
            assert result.returncode == 1 and reason in result.stderr, result.stderr
        assert redis(primary, "set probe 1") == "OK", "the writes stay paused"
    hosts[primary].run("redis-cli client pause 60000 write; redis-standby check; redis-cli client unpause")
    assert count_terms() == terms


def recall_with_lagging_replica(primary):
    with lagging(standbys()[0], primary, 20):
        run(f"lockctl recall {LOCK}")
        await_primary(primary)


def reach_limits(primary):
    """Neither limit ends a term, and a full server can be promoted."""
    token, connection = show(LOCK)["token"], connect(primary)
    for setting, default in ("maxclients", 1000), ("maxmemory", 0):
        connection.config_set(setting, 1)
        hosts[primary].run("redis-standby check")
        time.sleep(8)  # three checks
        connection.config_set(setting, default)
    assert show(LOCK)["token"] == token
    target = standbys()[-1]
    redis(target, "config set maxmemory 1")
    switch_over(primary)
    eventually(lambda: redis(primary, f"get {POSITION}").startswith(show(LOCK)["token"]), "the counter has stopped")
    redis(target, "config set maxmemory 0")


def fill_the_disk(primary):
    hosts[primary].attempt("mount -o remount,size=500m /var/lib/redis; cat /dev/zero >/var/lib/redis/filler")
    await_primary(primary)
    power_off(primary)
    hosts[primary].run("rm /var/lib/redis/filler")
    power_on(primary)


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
    eventually(lambda: not primaries(), "a primary outlives its lease")
    nodes[:] = start_lockd()


def crash_repeatedly(primary):
    """With its defaults, supervisord gives up after four short runs."""
    run("""sed -i '1a [ $1 != lead ] || { echo >>crashes; exit 1; }' /usr/local/bin/redis-standby""")
    run(f"lockctl recall {LOCK}")
    eventually(lambda: all(int(host.run("touch crashes; wc -l <crashes")) > 5 for host in hosts.values()),
               "supervisord gives up")
    run("sed -i 2d /usr/local/bin/redis-standby")


def restart_redis(primary):
    hosts[primary].run("pkill -KILL redis-server; while pgrep redis-server; do sleep 0.02; done")
    hosts[primary].start(server, "-redis")


def stale_replica(primary):
    stale = standbys()[0]
    redis(stale, "config set masterauth outdated")
    redis(stale, "client kill type master")
    await_writes(2)
    assert "does not replicate" in switch(stale).stderr
    restart_redis(primary)
    await_primary()
    redis(stale, 'config set masterauth "$REDISCLI_AUTH"')


def lagging_replica(primary):
    with lagging(standbys()[0], primary, 30):
        await_writes(2)
        power_off(primary)
        await_primary()
    power_on(primary)


def empty_replica(primary):
    """A stale and an empty copy are no majority."""
    stale, empty = standbys()
    power_off(stale)
    await_writes(2)
    power_off(primary, empty)
    erase(empty)
    power_on(empty, stale)
    await_refusal(stale, "only 1 of 3")
    power_on(primary)


def long_absent_host(primary):
    """The absent host has a higher counter than the others, but of an earlier term."""
    eventually(lambda: int(redis(primary, f"get {POSITION}").split()[1]) > 10)
    power_off(primary)
    second = await_primary()
    await_writes(2)
    [third] = set(hosts) - {primary, second}
    power_off(second, third)
    power_on(primary)
    hosts[third].start(server, "-redis")
    await_refusal(primary, f"{third} is ahead")
    power_off(third)
    power_on(third)
    await_primary()
    power_on(second)


orders = itertools.cycle(itertools.permutations(range(3)))


def restart_all(primary):
    """The three copies differ. Six calls restart them in every order."""
    roles = [*standbys(), primary]
    power_off(roles[0])
    await_writes(2)
    power_off(roles[1])
    await_writes(1)
    power_off(primary)
    first, second, third = (roles[i] for i in next(orders))
    power_on(first)
    await_refusal(first, "only 1 of 3")
    power_on(second)
    await_primary()
    power_on(third)


@contextlib.contextmanager
def chosen(address):
    run(survivor.replace("10.0.0.3", address))
    yield
    run(f"lockctl revoke {LOCK}/survivor --now")


def choose_survivor(address):
    with chosen(address):
        assert await_primary() == address


def absent_survivor(primary):
    """While the choice lasts, not even a majority replaces the chosen copy."""
    successor = standbys()[0]
    with chosen(primary):
        power_off(primary)
        await_refusal(successor, f"names {primary}")
    power_on(primary)


def lone_survivor(primary):
    other, lone = standbys()
    power_off(other)
    await_writes(2)
    power_off(primary)
    for address in primary, other:
        erase(address)
    await_refusal(lone, "only 1 of 3")
    choose_survivor(lone)
    power_on(primary, other)


def adopt_existing_data(primary):
    """Data from before this recipe lacks the key. The empty hosts must not take that for a first start."""
    others = standbys()
    power_off(*others)
    hosts[primary].run(f"pkill -STOP -f 'bash .*[r]edis-standby lead'; sleep 2; redis-cli del {POSITION}")
    power_off(primary)
    for address in others:
        erase(address)
    power_on(*others, primary)
    await_refusal(others[0], f"{primary} is ahead")
    await_refusal(primary, "only 0 of 3")
    choose_survivor(primary)


def change_password(_):
    old = os.environ["REDISCLI_AUTH"]
    os.environ["NEW_PASSWORD"] = f"{old} $'#"
    assert all(host.run(add_password) == "OK" for host in hosts.values())
    os.environ["REDISCLI_AUTH"] = os.environ["NEW_PASSWORD"]
    for address, host in hosts.items():
        if primaries() == [address]:
            switch_over(address)
        host.run("kill $(cat supervisord.pid)")
        eventually(lambda: not host.has_process("supervisord"), "a candidate does not stop")
        start_candidate(address)
        eventually(lambda: len(standbys()) == 2, "a host is not a candidate")
        await_writes(3)
    assert all(host.run(remove_password) == "OK" for host in hosts.values())
    for address in hosts:
        assert "NOAUTH" in redis(address, f"-a {shlex.quote(old)} ping")
    switch_over(await_primary())


def forbid_the_position(primary):
    """No host leads without the commands that write the position."""
    for command in "eval", "set":
        for address in *standbys(), primary:
            redis(address, f"acl setuser default -{command}")
        assert hosts[primary].attempt("redis-standby check").returncode == 1
        eventually(lambda: not primaries(), "the primary stays")
        await_refusal(primary, "allow EVAL and SET")
        for address in hosts:
            redis(address, f"acl setuser default +{command}")
        primary = await_primary()
        await_writes(3)
        eventually(lambda: len(standbys()) == 2, "a host is not a candidate")


def allow_eviction(primary):
    for address in hosts:
        redis(address, "config set maxmemory 1gb maxmemory-policy allkeys-lru")
    hosts[primary].run("lockctl recall redis/primary")
    eventually(lambda: not primaries(), "the primary stays")
    await_refusal(primary, "can evict the key")
    for address in hosts:
        redis(address, "config set maxmemory 0 maxmemory-policy noeviction")


def fail_the_first_write(primary):
    """The term ends, unless Redis only waits for a replica. This access rule allows the position's key only."""
    target = standbys()[0]
    connect(target).execute_command("acl", "setuser", "default", "-set", "-sadd", f"(+set ~{POSITION})")
    terms = count_terms()
    switch(target)
    eventually(lambda: count_terms() > terms + 1, "the term continues")
    redis(target, "acl setuser default +@all clearselectors")
    await_writes(3)
    eventually(lambda: len(standbys()) == 2, "a host is not a candidate")
    for address in hosts:
        redis(address, "config set min-replicas-to-write 1")
    terms = count_terms()
    switch_over(await_primary())
    await_writes(3)
    assert count_terms() == terms + 1
    for address in hosts:
        redis(address, "config set min-replicas-to-write 0")


@contextlib.contextmanager
def stopped_position(primary):
    """The body stops the position. One host then misses a write, and is the only candidate after a power cut."""
    stale, current = standbys()
    connections = {address: connect(address) for address in hosts}
    assert all(connection.ping() for connection in connections.values())
    connections[primary].eval("for i = 1, 50000 do redis.call('set', 'cache:' .. i, '', 'ex', 100) end", 0)
    yield connections
    eventually(lambda: "db15" not in connections[stale].info("keyspace"), "the heartbeat stays")
    power_off(stale)
    value = connections[primary].incr("late")
    eventually(lambda: connections[current].get("late") == str(value), "a replica lags")
    power_off(current, primary)
    for address in current, primary:
        hosts[address].start(server, "-redis")
    power_on(stale)
    await_refusal(stale, "had stopped")
    for address in current, primary:
        start_candidate(address)
    with chosen(primary):
        await_writes(3)
    assert all(redis(address, "get late") == str(value) for address in hosts)


def outdated_password(primary):
    with stopped_position(primary) as connections:
        for connection in connections.values():
            connection.config_set("requirepass", "unknown to the candidates")
            connection.client_kill_filter(_type="normal", skipme=True)
        assert "NOAUTH" in hosts[primary].attempt("redis-standby check").stderr


def too_many_clients(primary):
    with stopped_position(primary) as connections:
        connections[primary].config_set("maxclients", 1)


def freeze_the_script(primary):
    with stopped_position(primary):
        hosts[primary].run("pkill -STOP -f 'bash .*[r]edis-standby lead'")


def restart_equal_copies(primary):
    """Equal counters need no survivor if the heartbeat has expired only after the primary's end."""
    others = standbys()
    redis(primary, "client pause 60000 write")
    eventually(lambda: len({redis(address, f"get {POSITION}") for address in hosts}) == 1, "a replica lags")
    power_off(primary, *others)
    power_on(*others)
    await_primary()
    power_on(primary)


# After these events, the old primary's copy takes part in the comparison, so no acknowledged write may be lost.
lossless = [switch_over, switch_to_lagging_replica, recall_with_lagging_replica, kill_lockctl, partition,
            stop_the_cluster] * 2 + [refuse_switchovers, reach_limits, fill_the_disk, crash_repeatedly,
                                     change_password, forbid_the_position, allow_eviction, fail_the_first_write]
events = [*lossless, *[stale_replica, lagging_replica, empty_replica, long_absent_host] * 2, *[restart_all] * 6,
          restart_redis, lone_survivor, absent_survivor, adopt_existing_data, outdated_password, too_many_clients,
          freeze_the_script, restart_equal_copies]
random.Random(os.environ.get("SEED", "1")).shuffle(events)
events = [{event.__name__: event for event in events}[name] for name in sys.argv[1:]] or events

run(install)
alone = hosts["10.0.0.1"].attempt("REDIS_HOSTS=10.0.0.1,10.0.0.1 LOCKD_TOKEN=1 redis-standby lead 10.0.0.1")
assert alone.returncode == 1 and "fewer than two" in alone.stderr, alone.stderr
for address, host in hosts.items():
    Path(f"{host.name}.log").touch()
    Path(host.name, "candidate").write_text(f"ADDRESS={address}\nexec {candidate}")
    settings = re.sub(r"(?m)^command *=.*", "command = sh candidate", program)
    Path(host.name, "supervisord.conf").write_text(f"[supervisord]\n{settings}stderr_logfile = ../{host.name}.log\n")
power_on("10.0.0.1", "10.0.0.2")
await_refusal("10.0.0.1", "only 0 of 3")  # The third host might have data.
power_on("10.0.0.3")
writer = Writer(hosts)
primary = await_primary()
for number, event in enumerate(events, 1):
    await_writes(3)
    eventually(lambda: sorted([primary, *standbys()]) == list(hosts), "a host is not a candidate")
    began = time.monotonic()
    event(primary)
    primary = await_primary()
    seconds = time.monotonic() - began
    await_writes(3)
    lost = writer.check(primary, event in lossless)
    print(f"{number:2} {event.__name__:27} {seconds:4.1f} s, term {count_terms():2}: {primary} has "
          f"{len(writer.required)} writes; {lost} unreplicated ones are lost", flush=True)
