# SPDX-License-Identifier: Apache-2.0
"""The grant log of a secured cluster: a workload's lock across the death of the leader, and the manual's search."""
import os
import re
import shlex
import signal
import socket
import subprocess
from pathlib import Path

from fixture import FOLDER, SELECTED, start_redis
from processes import PATIENCE, eventually, killed, run_tests
from tunnel_fixture import JOB, KEY, LOCKCTL, Gateway, start_cluster

ACCESS = (Path(__file__).resolve().parents[2] / "docs/ACCESS.md").read_text().split("## Who held a lock\n")[1]
SET_RULE, SEARCH = re.findall(r"```sh\n(.*?)```", ACCESS, re.S)[0].splitlines()


def records(event, **wanted):
    lines = [line[line.index("event="):] for node in cluster.nodes for line in node.log.read_text().splitlines()
             if f" event={event} " in line]
    found = [dict(word.split("=", 1) for word in shlex.split(line)) for line in lines]
    return [record for record in found if wanted.items() <= record.items()]


def await_record(event, **wanted):
    return eventually(lambda: records(event, **wanted), f"no {event} with {wanted}")[0]


def checkpoint_of(node):
    return max(map(int, re.findall(r"event=checkpoint index=(\d+)", node.log.read_text())), default=0)


def test_workload_and_killed_leader():
    cluster.lockctl(*shlex.split(SET_RULE.replace("user:deploy", "user:app"))[1:])
    cluster.lockctl("lock", "other", "--", "true")
    with Gateway(cluster) as gateway:
        settings = {**os.environ, **gateway.settings, "LOCKD_BEARER_TOKEN": KEY.token(JOB)}
        job = subprocess.Popen([LOCKCTL, "lock", "deploy", "--ttl=2m", "--label=run 7", "--", "sleep", "600"],
                               env=settings)
        grant = await_record("grant", lock="deploy", who="user:app", label="run 7", pid=str(job.pid), number="1")
        assert JOB in grant["host"] and grant["token"] == cluster.show("deploy")["token"], grant
        with killed(cluster.leader()):
            cluster.lockctl("revoke", "deploy")
            assert job.wait(PATIENCE) == 79
            await_record("grant-end", token=grant["token"], host=grant["host"], cause="revoked", released="yes")
    assert not records("grant", lock="other") and not records("grant-gap")
    journal = f"journalctl() {{ cat {FOLDER}/node*.log; }}; "
    assert "cause=revoked" in subprocess.check_output(["bash", "-c", journal + SEARCH], text=True)


def test_longest_texts_fit():
    name, label = "deploy".ljust(512, '"'), 'x" number="0'.ljust(256, "\\")
    cluster.lockctl("lease", "acquire", name, "--ttl=5m", f"--label={label}")
    assert await_record("grant", lock=name, label=label, who="user:admin")["number"] == "3"


def test_restart_of_all_nodes_reports_a_gap():
    """The change of the rules causes a checkpoint, so the nodes do not replay the grants."""
    warning = cluster.attempt("rule", "set", "user:app", "see,lock", "deploy").stderr
    assert "grants under deploy are no longer logged" in warning, warning
    last = int(await_record("grant", number="3")["revision"]) >> 16
    eventually(lambda: all(checkpoint_of(node) >= last for node in cluster.nodes), "some node has no checkpoint")
    for node in cluster.nodes:
        node.process.send_signal(signal.SIGTERM)
    for node in cluster.nodes:
        node.process.wait(PATIENCE)
    for node in cluster.nodes:
        node.start()
    await_record("grant-gap", first="1", last="3", cause="restart-or-snapshot")


def test_first_rule_at_a_quiet_level_with_a_redis_key_and_a_recovery():
    global cluster
    cluster = start_cluster(1, "--log-level=error", "--first-rule=user:app see,lock deploy --log")
    node = cluster.nodes[0]
    with start_redis(*cluster.gateway_options("redis", serves_tls=False), "--prefix=deploy/") as gateway:
        with socket.create_connection(("127.0.0.1", gateway.port), PATIENCE) as connection:
            connection.sendall(f"AUTH {cluster.bearer_token()}\r\nSET web v NX PX 3000\r\n".encode())
            grant = await_record("grant", lock="deploy/0/web", who="user:app", label="Redis client")
    await_record("grant-end", token=grant["token"], cause="expired", released="no")
    assert not records("audit")
    node.kill()
    subprocess.run([node.command[0], "recover", *node.command[1:], "--yes"], check=True, capture_output=True)
    node.start()
    await_record("grant-gap", first="3", cause="recovery")


cluster = start_cluster(3)
run_tests(globals(), SELECTED)
