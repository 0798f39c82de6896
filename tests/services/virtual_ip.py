# SPDX-License-Identifier: Apache-2.0
"""docs/recipes/virtual-ip.md: two hosts never answer an ARP request for the address together. The hosts cannot reach
each other, so VRRP does not help."""
import itertools
import socket
import struct
import threading
import time

from hosts import Host, await_standby, read_recipe, require, run, start_network
from processes import eventually, expect_fast, frozen

ARP = 0x0806
ADDRESS = socket.inet_aton("10.0.0.100")
OWN_MAC = bytes.fromhex("020000000010")

require("keepalived", "curl")
candidate, configure, keepalived, recall = read_recipe("virtual-ip")
nodes = start_network()
old, new = Host(1, ["/etc/keepalived"]), Host(2, ["/etc/keepalived"])
answers = []  # for each request, the set of the MAC addresses that have answered


def probe():
    """Each request has its own sender address, which the answers repeat."""
    with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ARP)) as link:
        link.setblocking(False)
        while True:
            sender = struct.pack("!BBH", 10, 1, len(answers))
            answers.append(set())
            link.sendto(struct.pack("!HHBBH", 1, 0x0800, 6, 4, 1) + OWN_MAC + sender + bytes(6) + ADDRESS,
                        ("lan", ARP, 0, 0, b"\xff" * 6))
            time.sleep(0.02)
            try:
                while packet := link.recv(64):
                    if packet[7] == 2 and packet[14:18] == ADDRESS and packet[24:26] == b"\x0a\x01":
                        answers[int.from_bytes(packet[26:28], "big")].add(packet[8:14].hex(":"))
            except BlockingIOError:
                pass


def await_owner(host):
    since = len(answers)
    eventually(lambda: any(host.mac in macs for macs in answers[since:]), f"{host.name} does not get the address")
    assert all(len(macs) <= 1 for macs in answers), "two hosts have answered together"


def fail_over(fault, cause):
    global old, new
    await_standby("web/vip")
    began = time.monotonic()
    cause()
    await_owner(new)
    expect_fast(f"failover after {fault}", (time.monotonic() - began) * 1000, 20000)
    old, new = new, old


threading.Thread(target=probe, daemon=True).start()
for host in old, new:
    run(f"bridge link set dev {host.name} isolated on")
    host.run("ip route add default dev eth0")  # for the answers to the probes
    host.start(candidate)
    host.run(configure)
    host.start(keepalived, "-keepalived")
    await_owner(old)

await_standby("web/vip")
since = len(answers)
with frozen(*(node.pid for node in nodes)):
    time.sleep(1.5)
    assert old.attempt("curl --fail --noproxy '*' http://127.0.0.1:7690/").returncode == 0
await_owner(old)
assert all(macs == {old.mac} for macs in answers[since:-2]), "a short stall has removed the address"

fail_over("a recall", lambda: old.run(recall))
await_standby("web/vip")
with old.partitioned():
    fail_over("a partition", lambda: None)
for name in "KILL", "TERM":
    fail_over(f"SIG{name}", lambda: old.signal_lockctl(name))
    new.start(candidate)
fail_over("SIGSTOP", lambda: old.signal_lockctl("STOP"))
new.signal_lockctl("CONT")
fail_over("SIGCONT and a recall", lambda: old.run(recall))
time.sleep(2)  # the first successful health check ends the start period
fail_over("the stop of keepalived", lambda: old.run("kill $(cat /run/keepalived.pid)"))
new.start(keepalived, "-keepalived")
old.run("pkill -STOP -x keepalived; pkill -KILL -x keepalived")
fail_over("the death of keepalived and a recall", lambda: old.run(recall))

owners = [macs for macs, _ in itertools.groupby(filter(None, answers))]
assert len(owners) == 9, owners
print(f"{len(answers)} requests, none answered by two hosts")
