# SPDX-License-Identifier: Apache-2.0
"""A program takes its endpoints from lockctl.conf, unless a node of another cluster answers at 127.0.0.1:7600."""
import contextlib
import json
import os
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any
from unittest import mock

import lockd
from processes import PATIENCE, eventually, run_tests

FILE = Path("lockd/lockctl.conf")
TEAM, LOCAL = "127.0.0.2:7610", "127.0.0.1:7600"


def lockctl(*arguments: str) -> str:
    return subprocess.check_output(["lockctl", f"--timeout={PATIENCE}s", *arguments], text=True)


def show(name: str) -> Any:
    return json.loads(lockctl("show", name, "--json"))


def find_cluster_id(address: str) -> str:
    return str(json.loads(lockctl("status", "--json", f"--endpoints={address}"))["nodes"][0]["incarnation"])


@contextlib.contextmanager
def server(*command: str) -> Iterator[None]:
    with open("server.log", "ab") as log, subprocess.Popen(command, stderr=log) as process:
        try:
            yield
        finally:
            process.kill()


@contextlib.contextmanager
def node(address: str, *options: str) -> Iterator[None]:
    with server("lockd", f"--data={tempfile.mkdtemp(dir='.')}", "--reserve-mib=0", *options):
        lockctl("lock", "ready", f"--endpoints={address}", "--", "true")
        yield


def can_lock(client: lockd.Client) -> bool:
    with contextlib.suppress(lockd.WrongCluster), client.lock("free", timeout=PATIENCE):
        return True
    return False


def expect_refusal(call: Callable[[], object]) -> None:
    try:
        call()
    except lockd.WrongCluster as error:
        for text in find_cluster_id(TEAM), find_cluster_id(LOCAL), TEAM, LOCAL, "set LOCKD_ENDPOINTS":
            assert text in str(error), (text, error)
    else:
        raise AssertionError("the call has succeeded")


def test_file_names_the_cluster() -> None:
    with lockd.Client() as client, client.lock("orders", timeout=PATIENCE):
        assert show("orders")["holders"]


def test_other_cluster_at_the_default_address_is_an_error() -> None:
    with node(LOCAL):
        for call in (lambda client: client.lock("a", timeout=PATIENCE).__enter__(),
                     lambda client: client.session().acquire("a"),
                     lambda client: client.acquire_lease("a"),
                     lambda client: client.lead("a", lambda *_: None, value="me")):
            with lockd.Client() as client:
                expect_refusal(lambda: call(client))
        lockctl("lock", "a", "--try", "--", "true")
        with lockd.Client(TEAM) as client:
            assert can_lock(client)
        with mock.patch.dict(os.environ, LOCKD_ENDPOINTS=TEAM), lockd.Client() as client:
            assert can_lock(client)


def test_later_node_ends_waits_but_no_hold() -> None:
    lockctl("lease", "acquire", "busy", "--ttl=1h")
    with ThreadPoolExecutor() as pool, lockd.Client() as client, contextlib.ExitStack() as holds:
        holds.enter_context(client.lock("held"))
        lease = client.acquire_lease("leased", ttl=600)
        waits = [pool.submit(lambda: client.lock("busy").__enter__()),
                 pool.submit(client.acquire_lease, "busy", wait=600)]
        eventually(lambda: show("busy")["waiting"] == len(waits))
        with node(LOCAL):
            for wait in waits:
                expect_refusal(lambda: wait.result(PATIENCE))
            eventually(lambda: show("busy")["waiting"] == 0)
            assert not can_lock(client) and show("held")["holders"]
            lease.renew()
            lease.release()
            holds.close()
            lockctl("lock", "held", "leased", "--try", "--", "true")
        eventually(lambda: can_lock(client))
    assert "lockd: cannot acquire locks: " in Path("out").read_text()


def test_secured_host() -> None:
    subprocess.run("lockctl setup hosts 127.0.0.3 && lockctl setup user app", shell=True, check=True)
    shutil.copytree("lockd-certs/users/app", "lockd", dirs_exist_ok=True)
    host = Path("lockd-certs/hosts/127.0.0.3").resolve()
    with node("127.0.0.3", f"--config={host}/node/lockd.conf", f"--tls-key={host}/node/node.key",
              "--first-rule=user:app see,lock"):
        with lockd.Client() as client:
            assert can_lock(client)
        assert "TLS" not in Path("server.log").read_text().rpartition("ready: ")[2]

        options = (host / "web/options").read_text().replace("/etc/lockd/web", f"{host}/web").replace("\\\n", "")
        token = Path("lockd/client.env").read_text().rpartition("LOCKD_BEARER_TOKEN=")[2].strip()
        FILE.write_text("endpoints = https://127.0.0.3:7680\ntls-ca = ca.crt\n")
        with server("lockd-web", "--endpoints=127.0.0.3", "--tunnels",
                    *shlex.split(options.partition("OPTIONS=")[2])[0].split()), \
                mock.patch.dict(os.environ, LOCKD_BEARER_TOKEN=token), lockd.Client() as client, \
                client.lock("url", timeout=PATIENCE):
            assert show("url")["holders"]


FILE.write_bytes(f"\ufeff# ours\r\n\r\n  endpoints =  {TEAM} , 127.0.0.2:1 \r\n".encode())
with node(TEAM, f"--peer=1 127.0.0.2:7611 {TEAM}"):
    run_tests(globals(), [])
