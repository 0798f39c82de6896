# SPDX-License-Identifier: Apache-2.0
"""What a tunnel of lockd-web allows and refuses, and its limits."""
import contextlib
import ctypes
import json
import os
import re
import socket
import ssl
import subprocess
import sys
import time
from pathlib import Path

from fixture import BUILD, FOLDER, PORTS, REDIS, SELECTED, WEB, await_metric, scrape
from harness import LONG_TTL_MS, Instance, read_until, receive
from identities import Authority, replace
from processes import PATIENCE, Cluster, eventually, expect_fast, frozen, killed, run_tests
from tunnel_fixture import (BINARY, HELLO, HERE, JOB, KEY, OPERATOR, PATTERNS, PING, REQUEST, UPGRADE, VERSION_1,
                            Client, Gateway, expect_errors, expect_watching, frame, message, nginx, start_cluster,
                            write_users)

BEARER = f"Authorization: Bearer {KEY.token(JOB)}"
SANITIZED = re.search(r"^LOCKD_SANITIZE:STRING=.", (BUILD / "CMakeCache.txt").read_text(), re.M)


def connect(web, *certificate):
    tls = ssl.create_default_context(cafile=cluster.ca)
    if certificate:
        tls.load_cert_chain(*certificate)
    tls.check_hostname = False
    return web.connect(tls)


def upgrade(web, *headers, node=0, certificate=()):
    return web.send(f"GET /v1/tunnel?node={node} HTTP/1.1", *UPGRADE, *headers, on=connect(web, *certificate))


def expect_refusal(connection, status, cause):
    with connection:
        got, document, _ = receive(connection)
    assert got == status and cause in document["error"]["message"], (got, document)


def open_tunnel(web, node=0):
    connection = upgrade(web, BEARER, node=node)
    assert b"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n" in read_until(connection, b"\r\n\r\n")
    return connection


def test_commands():
    with Gateway(cluster) as web:
        client = Client(web.settings)
        watch = client.start("watch")
        expect_watching(cluster, watch)
        holder = client.hold("held")
        client.fails(75, "held", "lock", "held", "--try", "--", "true")
        waiter = client.start("lock", "held", "--", "true")
        eventually(lambda: cluster.waiters("held") == 1)
        for arguments in ["ls"], ["show", "held"], ["why", "held"]:
            assert "held" in client(*arguments), arguments
        assert "granted" in client("history", "held")
        assert f"127.0.0.1 [{JOB}]" in cluster.lockctl("why", "held")
        assert JOB in client("session", "ls", "--json")
        assert len([node for node in json.loads(client("status", "--json"))["nodes"] if node.get("role")]) == 3
        holder.finish()
        waiter.finish()
        watch.await_output("held")
        watch.kill()

        token = client("lease", "acquire", "lease", "--ttl=10m")
        assert f"[{JOB}]" in cluster.lockctl("why", "lease")
        client("lease", "renew", "lease", token)
        client("check", "lease", token)
        client("lease", "run", "lease", token, "--", "true")
        client("lease", "release", "lease", token)
        assert not cluster.is_held("lease")

        observer = client.start("observe", "election")
        candidate = client.start("campaign", "election", "first", "--", "sh", "-c",
                                 f"read -r line; '{BUILD}/cli/lockctl' set-value second; cat")
        observer.await_output("first")
        assert "first" in client("leader", "election")
        candidate.process.stdin.write(b"\n")
        candidate.process.stdin.flush()
        observer.await_output("second")
        candidate.finish()
        observer.kill()


def test_several_groups():
    names = [f"spread{i}" for i in range(12)]
    with Gateway(cluster) as web:
        client = Client(web.settings)
        holder = client.start("lock", *names, "--", "sh", "-c", "echo holding; cat")
        holder.await_output("holding")
        for group in "1", "2":
            cluster.lockctl("cluster", "move", *names[:6], "--to", group)
            assert set(re.findall(r"spread\d+", client("ls"))) == set(names)
        holder.finish()
        assert "spread" not in client("ls")


def test_sources_of_the_token():
    with Gateway(cluster) as web:
        Client(web.settings, LOCKD_BEARER_TOKEN_FILE=None, LOCKD_BEARER_TOKEN=KEY.token(JOB))("ls")
        program = Client(web.settings, "this-token-is-not-used")
        result = program.run(BUILD / "tests/gateways/tunnel-lock", Client({}).file)
        assert result.returncode == 0 and f"[{JOB}]" in result.stdout, result


def test_python_chooses_http():
    if SANITIZED:
        print("skipped: python_chooses_http, because Python cannot load a library with sanitizers")
        return
    code = "import lockd, sys\nwith lockd.Client(sys.argv[1]) as client, client.lock('python'): pass"
    with Gateway(cluster, tunnels=False) as web:
        client = Client(web.settings, PYTHONPATH=HERE.parents[1] / "sdk/python", LD_LIBRARY_PATH=BUILD / "client-lib")
        for endpoints in "sys.argv[1]", "":
            result = client.run(sys.executable, "-B", "-c", code.replace("sys.argv[1]", endpoints), web.url)
            assert result.returncode == 0, result


def test_local_user_keeps_its_host():
    files, token = cluster.files / "users/app", "app-0123456789abcdef"
    replace("token-users", f"user = app {token} {files}/user.crt {files}/user.key\nsubject = app repo:*\n")
    with Gateway(cluster, "--users=token-users") as web:
        client = Client(web.settings, token)
        job = client.hold("local")
        assert f" on {socket.gethostname()}," in client("why", "local"), client("why", "local")
        job.finish()


def test_logs_name_the_workload():
    with Gateway(cluster) as web:
        app, operator = Client(web.settings), Client(web.settings, KEY.token(OPERATOR))
        cluster.lockctl("lease", "acquire", "audited", "--ttl=10m")
        app.fails(77, "audited", "revoke", "audited", "--now")
        web.await_log(f'event=denied from=127.0.0.1 workload="{JOB}"')
        operator("revoke", "audited", "--now")
        web.await_log(f'event=audit user="operator" workload="{OPERATOR}" from=127.0.0.1 request=/v1/tunnel '
                      'lock="audited"')
        assert not cluster.is_held("audited") and "eyJ" not in web.log.read_text()


def test_administration_is_denied():
    def expect_denials():
        for arguments in (["backup", "backup"], ["cluster", "transfer", "1"], ["cluster", "prefer", "1", "9"],
                          ["cluster", "grow", "3"], ["cluster", "move", "--slots=0-9", "--to=1"],
                          ["rule", "set", "user:app", "all"], ["rule", "ls"]):
            client.fails(77, "a tunnel does not allow administration", *arguments)
        assert not Path("backup").exists()
        client("lock", "allowed", "--", "true")

    own = start_cluster(1, "--groups=2")
    with Gateway(own) as web:
        client = Client(web.settings)
        own.lockctl("rule", "set", "user:app", "all")
        expect_denials()
        subprocess.run(own.command("cluster", "prefer", "1", "9", user="app"), check=True, capture_output=True)
        web.await_log(f'event=denied from=127.0.0.1 workload="{JOB}" reason="a tunnel does not allow')
    own.nodes[0].kill()
    write_users(cluster)


def test_refusals():
    write_users(cluster, [*PATTERNS, "user = plain plain-0123456789abcdef"])
    with Gateway(cluster, "--allow-writes") as web, Gateway(cluster, tunnels=False) as disabled:
        files = [cluster.files / "users/app" / name for name in ("user.crt", "user.key")]
        expect_refusal(upgrade(web), 403, "needs a bearer token")
        expect_refusal(upgrade(web, certificate=files), 403, "needs a bearer token")
        expect_refusal(upgrade(web, BEARER, "Origin: https://localhost"), 403, "a browser cannot")
        expect_refusal(upgrade(web, BEARER, node=cluster.endpoints.split(",")[0]), 400, "node")
        with upgrade(web, BEARER, node=9) as connection:
            read_until(connection, b"knows no such member")
        expect_errors((Client(disabled.settings), "start lockd-web with --tunnels"),
                      (Client(web.settings, "plain-0123456789abcdef"), "unknown bearer token"),
                      (Client(web.settings, KEY.token("unknown")), "no line"),
                      (Client(web.settings, LOCKD_BEARER_TOKEN_FILE=None), "set LOCKD_BEARER_TOKEN_FILE"),
                      (Client(web.settings, LOCKD_BEARER_TOKEN_FILE="missing"), "missing: No such file"),
                      (Client(web.settings, LOCKD_ENDPOINTS=f"{web.url}/elsewhere"), "check the URL's path"))
        for endpoints in (f"http://127.0.0.1:{web.port}", f"{web.url},{cluster.endpoints}", f"{web.url}?a",
                          f"{cluster.endpoints},{web.url}"):
            assert endpoints in Client(web.settings, LOCKD_ENDPOINTS=endpoints).fails(64, "list only URLs", "ls")
        for program in WEB, REDIS:
            result = Client(web.settings).run("timeout", str(PATIENCE), program, "--listen=127.0.0.1:0")
            assert result.returncode == 64 and web.url in result.stderr, result
    write_users(cluster)


def test_cluster_without_tls():
    own = Cluster(BUILD, FOLDER, PORTS)
    files = cluster.files / "users/app"
    replace("open-users", f"user = app app-0123456789abcdef {files}/user.crt {files}/user.key\n")
    with Instance(BUILD, FOLDER / "web.log", "--tunnels", "--users=open-users", "--tls-ca=off") as web:
        expect_refusal(web.send("GET /v1/tunnel HTTP/1.1", *UPGRADE, "Authorization: Bearer app-0123456789abcdef"),
                       403, "needs a cluster with TLS")
    own.nodes[0].kill()


def test_limit():
    with Gateway(cluster, files=256) as web, contextlib.ExitStack() as stack:
        tunnels, client = [], Client(web.settings)
        limit = int(scrape(web)['limit_max{limit="tunnels"}'])
        while b" 101 " in (response := read_until(stack.enter_context(upgrade(web, BEARER)), b"\r\n\r\n")):
            tunnels.append(response)
        assert b" 429 " in response and 10 < limit <= len(tunnels) < 128, (response, limit, len(tunnels))
        expect_errors((client, f"the limit of {limit} tunnels has been reached"))
        assert receive(web.send("GET /v1/visitor HTTP/1.1", BEARER, on=connect(web)))[0] == 200
        stack.close()
        await_metric(web, 'limit_used{limit="tunnels"}', 0)
        client("ls")


def test_large_replies_and_clients_that_do_not_read():
    def peak_mib():
        return int(re.search(r"VmHWM:\s+(\d+)", Path(f"/proc/{web.process.pid}/status").read_text())[1]) >> 10

    with Gateway(cluster) as web, connect(web) as connection:
        for i in range(200):
            body = json.dumps({"name": f"{{big}}{i}", "ttl_ms": LONG_TTL_MS, "value": "v" * 4096}).encode()
            assert receive(web.send("POST /v1/lease/acquire HTTP/1.1", BEARER, "Content-Type: application/json",
                                    f"Content-Length: {len(body)}", body=body, on=connection))[0] == 200
        assert Client(web.settings)("ls", "--json").count("v" * 4096) == 200

        before = peak_mib()
        with open_tunnel(web) as lister, open_tunnel(web) as pinger:
            lister.sendall(frame(HELLO, 0, VERSION_1))
            lister.recv(65536)
            for number in range(200):
                for group in 0, 1, 2:  # a stale List, which any node answers
                    lister.sendall(frame(REQUEST, 3 * number + group + 1, bytes([0x20, 2, 0x30, group, 0xa2, 1, 0])))
            pinger.sendall(frame(HELLO, 0, VERSION_1))
            pinger.settimeout(2)
            with contextlib.suppress(TimeoutError):
                for _ in range(128):
                    pinger.sendall(message(PING, b"p" * 122) * 8192)
                raise AssertionError("the gateway has read 128 MiB of pings")
            time.sleep(2)
            Client(web.settings)("lock", "unaffected", "--", "true")
            if SANITIZED:
                print("skipped: the memory limit does not apply under a sanitizer")
            else:
                assert peak_mib() - before < 24, (before, peak_mib())
            received = 0
            while received < 32 << 20:
                assert (piece := lister.recv(65536)), f"the tunnel has ended after {received} bytes"
                received += len(piece)


def test_drain():
    with Gateway(cluster, "--drain=3s") as first, Gateway(cluster) as second:
        both = Client(first.settings, LOCKD_ENDPOINTS=f"{first.url},{second.url}")
        second.stop()
        moving, staying = both.hold("moving"), Client(first.settings).hold("staying")
        second.start()
        with open_tunnel(first) as connection:
            first.stop()
            read_until(connection, (1001).to_bytes(2, "big") + b"lockd-web is shutting down")
        first.start()
        eventually(lambda: scrape(second)['limit_used{limit="tunnels"}'] > 0)
        moving.finish()
        staying.finish()
        assert not cluster.is_held("moving") and not cluster.is_held("staying")


def is_refused(web: Gateway) -> bool:
    with upgrade(web, BEARER) as connection:
        return b" 503 " in read_until(connection, b"\r\n\r\n")


def expect_greeting(web: Gateway, node: int) -> None:
    with open_tunnel(web, node) as connection:
        connection.sendall(frame(HELLO, 0, VERSION_1))
        assert connection.recv(65536).startswith(bytes([0x80 | BINARY]))


def copy_socket(pid: int, peer: tuple[str, int]) -> socket.socket | None:
    """Returns the process's socket that is connected to `peer`, or None if the kernel does not allow that."""
    pidfd_getfd = 438
    with open(os.pidfd_open(pid), "rb") as process:
        for name in os.listdir(f"/proc/{pid}/fd"):
            fd = ctypes.CDLL(None).syscall(pidfd_getfd, process.fileno(), int(name), 0)
            with contextlib.suppress(OSError, ValueError):
                if (found := socket.socket(fileno=fd)).getpeername() == peer:
                    return found
    return None


def test_reused_connection_holds_no_output_back():
    """A load balancer upgrades a connection that has served other requests. Held output leaves after 200 ms."""
    with Gateway(cluster) as web, connect(web) as connection:
        for path in "/readyz", "/v1/visitor":
            receive(web.send(f"GET {path} HTTP/1.1", BEARER, on=connection))
        web.send("GET /v1/tunnel?node=0 HTTP/1.1", *UPGRADE, BEARER, on=connection)
        assert read_until(connection, b"\r\n\r\n").startswith(b"HTTP/1.1 101")
        if not (served := copy_socket(web.process.pid, connection.getsockname())):
            return print("skipped: the gateway's socket cannot be copied")
        with served:
            options = [served.getsockopt(socket.IPPROTO_TCP, each) for each in (socket.TCP_CORK, socket.TCP_NODELAY)]
        assert options == [0, 1], options


def test_gateway_that_is_cut_off_refuses():
    with Gateway(cluster) as web:
        Client(web.settings)("ls")
        for outage in frozen, killed:
            with outage(*cluster.nodes):
                eventually(lambda: is_refused(web), "the gateway accepts tunnels", interval=0.1)
                before, connection, began = scrape(web), upgrade(web, BEARER), time.monotonic()
                expect_refusal(connection, 503, "no node answers")
                expect_fast("the refusal", (time.monotonic() - began) * 1000, 700)
                counted = [name for name, n in scrape(web).items()
                           if "requests_total" in name and "/v1/tunnel" in name and n != before.get(name)]
                assert len(counted) == 1 and '"503"' in counted[0], counted
            cluster.await_health()
            Client(web.settings)("ls")


def test_first_request_needs_no_retry():
    for _ in range(20):
        with Gateway(cluster) as web:
            expect_greeting(web, 0)
    with frozen(cluster.nodes[2]):
        began = time.monotonic()
        with Gateway(cluster) as web:  # a holder with a short TTL cannot wait for the silent node
            expect_fast("the start while a node is silent", (time.monotonic() - began) * 1000, 700)
            expect_greeting(web, 1)
    cluster.await_health()


def test_nginx_passes_a_refused_tunnel_on():
    authority = Authority(FOLDER)
    tls = ssl.create_default_context(cafile=authority.certificate)
    with socket.socket() as no_node:
        no_node.bind(("127.0.0.1", 0))
        with Gateway(cluster, f"--endpoints=127.0.0.1:{no_node.getsockname()[1]}", https=False) as cut_off, \
                Gateway(cluster, https=False) as web, nginx([cut_off, web], authority.issue("IP:127.0.0.1")) as port:
            for _ in range(2):
                with tls.wrap_socket(socket.create_connection(("127.0.0.1", port), PATIENCE),
                                     server_hostname="127.0.0.1") as connection:
                    web.send("GET /v1/tunnel HTTP/1.1", *UPGRADE, BEARER, on=connection)
                    assert b" 101 " in read_until(connection, b"\r\n\r\n")
            assert any("/v1/tunnel" in name and '"503"' in name for name in scrape(cut_off))


def test_first_tunnel_after_an_outage_needs_no_poll():
    """A poll that one node answers waits a second for the others, so only the tunnel itself has input."""
    with Gateway(cluster) as web:
        Client(web.settings)("ls")
        with frozen(*cluster.nodes[1:]):
            with frozen(cluster.nodes[0]):
                eventually(lambda: is_refused(web), "the gateway accepts tunnels", interval=0.1)
                time.sleep(0.7)  # The poll that began with the outage times out.
            expect_greeting(web, 1)
    cluster.await_health()


def test_gateway_that_reaches_one_node_accepts():
    with Gateway(cluster) as web:
        Client(web.settings)("ls")
        with frozen(cluster.nodes[1]), killed(cluster.nodes[2]):
            end = time.monotonic() + 3
            while time.monotonic() < end:
                expect_greeting(web, 1)
                for node in 2, 3:
                    open_tunnel(web, node).close()
                time.sleep(0.2)
    cluster.await_health()


cluster = start_cluster(3, "--groups=3")
run_tests(globals(), SELECTED)
