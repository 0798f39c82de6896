# SPDX-License-Identifier: Apache-2.0
"""docs/recipes/celery-beat.md: the broker receives tasks from one host at a time, also around an outage. A
host that leads for the second time does not repeat a task that another host has sent."""
import itertools
import json
from datetime import datetime

from hosts import Host, await_standby, read_recipe, require, run, start, start_lockd, start_network
from processes import eventually

# The expiry time in a message shows when it was sent.
INVOICE = 'app.conf.beat_schedule["invoice"] = {"task": "invoice", "schedule": 30, "options": {"expires": 1}}'

require("celery", "redis-server")
application, candidate, recall = read_recipe("celery-beat")
nodes = start_network()
start("redis", "exec redis-server --bind 10.0.0.10 --protected-mode no --save ''")
eventually(lambda: "PONG" in run("redis-cli -h 10.0.0.10 ping || true"))
first, second = Host(1), Host(2)


def headers():
    messages = reversed(run("redis-cli -h 10.0.0.10 lrange celery 0 -1").splitlines())
    return [json.loads(line)["headers"] for line in messages]


def invoices():
    return [datetime.fromisoformat(task["expires"]).timestamp() for task in headers() if task["task"] == "invoice"]


def schedulers():
    """Returns "genPID@HOST" for each uninterrupted series of tasks in the queue, oldest first."""
    return [origin for origin, _ in itertools.groupby(task["origin"] for task in headers())]


def await_scheduler(count):
    return eventually(lambda: schedulers()[count - 1:], lambda: f"only {schedulers()} have sent tasks")[0]


for host in first, second:
    host.run(f"{application}echo '{INVOICE}' >>tasks.py")
    host.start(candidate)
    assert await_scheduler(1).endswith("@host1")
await_standby("celery/beat")
first.run(recall)
assert await_scheduler(2).endswith("@host2")
await_standby("celery/beat")
eventually(invoices, "no invoice is sent")
with second.partitioned():
    assert await_scheduler(3).endswith("@host1")
await_standby("celery/beat")

assert first.has_process("python3")
for node in nodes:
    node.kill()
    node.wait()
eventually(lambda: not first.has_process("python3"), "the scheduler outlives its lease")
start_lockd()
await_scheduler(4)
await_standby("celery/beat")
assert len(schedulers()) == 4, schedulers()
eventually(lambda: invoices()[1:], "no second invoice is sent")
gaps = [later - earlier for earlier, later in zip(invoices(), invoices()[1:])]
assert min(gaps) > 25, f"an invoice is repeated: {gaps}"
print("schedulers:", *schedulers())
