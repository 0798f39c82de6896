# SPDX-License-Identifier: Apache-2.0
"""virtual_ip.py [planned|faults|keepalived]...: docs/recipes/virtual-ip.md, with a service that binds to the address.
Two hosts never answer an ARP request for it together. The hosts cannot reach each other, so VRRP does not help."""
import contextlib
import socket
import struct
import sys
import threading
import time
from pathlib import Path

from hosts import Host, read_recipe, require, run, show, start_network
from processes import eventually, expect_fast, frozen, run_tests

ARP = 0x0806
ADDRESS = socket.inet_aton("10.0.0.100")
PROBE_MAC = bytes.fromhex("020000000011")  # not that of the bridge, whose ARP cache the answers would update
# Sends its host's name to each client, and records each signal. It serves for $1 more seconds after a stop signal.
SERVICE = """
import signal, socket, sys

def record(number, _):
    with open("signals", "a") as signals:
        print(signal.Signals(number).name, file=signals)
    if number == signal.SIGALRM:
        sys.exit()
    if number != signal.SIGHUP:
        signal.setitimer(signal.ITIMER_REAL, float(sys.argv[1]))

for number in signal.SIGHUP, signal.SIGINT, signal.SIGTERM, signal.SIGALRM:
    signal.signal(number, record)
listener = socket.create_server(("10.0.0.100", 80))
while True:
    with listener.accept()[0] as client:
        client.send(socket.gethostname().encode())
"""

require("arping")
install, candidate, recall, keepalived_candidate, configure = read_recipe("virtual-ip")
nodes = start_network()
old, new = Host(1), Host(2)
answers = []  # for each request, the set of the MAC addresses that have answered


def probe():
    """Each request has its own sender address, which the answers repeat."""
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ARP)) as link:
        link.setblocking(False)
        while True:
            sender = struct.pack("!BBH", 10, 1, len(answers))
            answers.append(set())
            link.sendto(struct.pack("!HHBBH", 1, 0x0800, 6, 4, 1) + PROBE_MAC + sender + bytes(6) + ADDRESS,
                        ("lan", ARP, 0, 0, b"\xff" * 6))
            time.sleep(0.02)
            try:
                while packet := link.recv(64):
                    if packet[7] == 2 and packet[14:18] == ADDRESS and packet[24:26] == b"\x0a\x01":
                        answers[int.from_bytes(packet[26:28], "big")].add(packet[8:14].hex(":"))
            except BlockingIOError:
                pass


def serving():
    """Unlike the probe, this client has an ARP cache, which only an announcement updates in time."""
    with contextlib.suppress(OSError), socket.create_connection(("10.0.0.100", 80), 0.1) as client:
        client.settimeout(1)
        return client.recv(16).decode()


def await_owner(host):
    since = len(answers)
    eventually(lambda: serving() == host.name and any(host.mac in macs for macs in answers[since:]),
               f"{host.name} does not serve on the address")
    assert all(len(macs) <= 1 for macs in answers), "two hosts have answered together"


def await_standby():
    eventually(lambda: [waiter["value"] for waiter in show("web/vip").get("waiters", [])] == [new.name], "no standby")


def fail_over(fault, command, limit_ms=21000):
    global old, new
    await_standby()
    began = time.monotonic()
    old.run(command)
    await_owner(new)
    expect_fast(f"failover after {fault}", (time.monotonic() - began) * 1000, limit_ms)
    old, new = new, old


@contextlib.contextmanager
def candidates(command, stop_seconds=0.001):
    Path("candidate").write_text("exec " + command.replace("sleep infinity", f"python3 ../service.py {stop_seconds}"))
    for host in old, new:
        host.start("rm -f off signals; until [ -e off ]; do sh ../candidate || true; done")
        await_owner(old)
    await_standby()
    yield
    await_standby()
    for host in new, old:
        host.run("touch off; pkill -x lockctl")
        eventually(lambda: not host.has_process("lockctl"), "a candidate does not stop")
        assert not host.run("ip address show to 10.0.0.100")


def survive_faults(limit_ms):
    since = len(answers)
    with frozen(*(node.pid for node in nodes)):
        time.sleep(1.5)
    await_owner(old)
    assert all(macs == {old.mac} for macs in answers[since:-2]), "a short stall has removed the address"
    with old.partitioned():
        fail_over("a partition", "true", limit_ms)
    fail_over("the death of lockctl", "pkill -KILL -x lockctl", limit_ms)
    fail_over("a freeze of lockctl", "pkill -STOP -x lockctl", limit_ms)
    new.signal_lockctl("CONT")


def test_planned():
    for arguments, status in ("10.0.0.100/24 eth0 true", 64), ("10.0.0.100 eth9 true", 1), ("10.0.0.100 eth0 no", 127):
        assert old.attempt(f"virtual-ip {arguments}").returncode == status, arguments
    with candidates(candidate):
        for _ in range(3):
            fail_over("a recall", recall, 1000)
        fail_over("SIGTERM", "pkill -x lockctl", 1000)
        fail_over("the death of the service", "pkill -KILL -x python3", 1000)

    # The service gets each signal once, and keeps the address during a stop that outlasts the address's lifetime.
    with candidates(candidate.replace("--forever", "--forever --signal INT"), 5):
        old.signal_lockctl("HUP")
        eventually(Path(old.name, "signals").exists, "SIGHUP is not forwarded")
        fail_over("a recall with a stop of 5 s", f"{recall}\nsleep 4.5; "
                  "ip address show to 10.0.0.100 | grep -q . || grep -q ALRM signals", 6000)
        assert new.run("cat signals").split() == ["SIGHUP", "SIGINT", "SIGALRM"]


def test_faults():
    with candidates(candidate):
        survive_faults(21000)
        fail_over("the death of the script", "pkill -KILL -f '^virtual-ip'", 2000)
        fail_over("the death of the watchdog", "pkill -KILL -o -x lock-watchdog")
        fail_over("a freeze of the script", "pkill -STOP -f '^virtual-ip'", 16000)
        # Without a restart, no cleanup runs. In the second round, the last refresh is close to the end of the lease.
        for delay in 0, 14:
            fail_over("the death of lockctl and its watchdog",
                      f"touch off; both='^lock(ctl|-watchdog)'; pkill -STOP $both; sleep {delay}; pkill -KILL $both")
            assert not new.has_process("python3"), "the service survives"
            new.start("rm off; until [ -e off ]; do sh ../candidate || true; done")


def test_keepalived():
    require("keepalived", "curl")
    keepalived = "keepalived --dont-fork --log-console"
    for host in old, new:
        host.run(f"mount -t tmpfs -o mode=755 tmpfs /etc/keepalived; mount -t tmpfs tmpfs /etc/sysctl.d\n{configure}")
        host.start(keepalived, "-keepalived")
    with candidates(keepalived_candidate):
        survive_faults(25000)
        fail_over("a recall", recall, 16000)
        fail_over("SIGTERM", "pkill -x lockctl", 16000)
        time.sleep(2)  # the first successful health check ends the start period
        fail_over("the stop of keepalived", "kill $(cat /run/keepalived.pid)", 20000)
        new.start(keepalived, "-keepalived")
        old.run("pkill -STOP -x keepalived; pkill -KILL -x keepalived")
        fail_over("the death of keepalived and a recall", recall, 16000)


run(install)
Path("service.py").write_text(SERVICE)
for host in old, new:
    run(f"bridge link set dev {host.name} isolated on")
    host.run("ip route add default dev eth0")  # for the answers to the probes
# The client keeps a wrong entry for longer than the test waits.
run("ip ntable change name arp_cache dev lan base_reachable 600000")
run("ip link set lan promisc on")
threading.Thread(target=probe, daemon=True).start()
run_tests(dict(globals()), sys.argv[1:])
print(f"{len(answers)} requests, none answered by two hosts")
