# SPDX-License-Identifier: Apache-2.0
"""What a client does when a tunnel that has worked is refused: which token it tries, and when it gives up."""
import contextlib
import time

from fixture import FOLDER, SELECTED
from identities import Authority, SigningKey, key_set, replace
from processes import PATIENCE, eventually, run_tests
from tunnel_fixture import JOB, KEY, Client, Gateway, Job, expect_watching, start_cluster
from tunnel_intermediaries import Ingress, Proxy, response

JSON = "Content-Type: application/json"
GATEWAY = JSON, "Cache-Control: no-store"
CLOSE_REFUSED = b"\x88\x02\x03\xf0"
REFUSALS_SECONDS = 60


def client_of(*ingresses: Ingress) -> Client:
    return Client({"LOCKD_ENDPOINTS": ",".join(each.url for each in ingresses), "LOCKD_TLS_CA": root.certificate})


def await_token(ingress: Ingress, token: str, farewell: bytes = b"") -> None:
    """Ends tunnels until a new one has the token."""
    def has_token() -> bool:
        ingress.disconnect(farewell)
        return token in "".join(ingress.requests)

    ingress.requests.clear()
    eventually(has_token, "no tunnel has the token", interval=1.5)


def test_previous_token_after_each_refusal() -> None:
    refusals = response("401 No"), response("403 No"), response("503 No", *GATEWAY), None
    for refusal in refusals:
        with Ingress(web.port, credential) as ingress:
            client, new = client_of(ingress), KEY.token(JOB, run=2)
            previous, watch = client.file.read_text(), client.start("watch")
            expect_watching(cluster, watch)
            replace(client.file, new)
            await_token(ingress, new)
            ingress.refuse = lambda request: refusal if new in request else None
            await_token(ingress, previous, b"" if refusal else CLOSE_REFUSED)
            expect_watching(cluster, watch)
            watch.kill()


def test_each_gateway_has_its_own_token() -> None:
    """The gateways refuse in turn, so a shared choice would always present the wrong token."""
    with Ingress(web.port, credential) as first, Ingress(web.port, credential) as second:
        second.refuse = lambda _: response("502 Down")
        client, new = client_of(first, second), KEY.token(JOB, run=2)
        previous, watch = client.file.read_text(), client.start("watch")
        expect_watching(cluster, watch)
        replace(client.file, new)
        await_token(first, new)
        first.refuse = lambda _: response("401 No", *GATEWAY)
        second.refuse = lambda request: None if previous in request else response("401 No", *GATEWAY)
        first.disconnect()
        await_token(second, previous)
        expect_watching(cluster, watch)
        watch.kill()


def start_campaign(client: Client, name: str) -> Job:
    job = client.start("campaign", name, "me", "--forever", "--", "sh", "-c", "echo leading; exec sleep 600")
    job.await_output("leading")
    return job


def test_only_the_gateway_rejects() -> None:
    """One period of refusals serves all campaigns. For the last one, the real gateway lacks the token's key."""
    rejections = [response("401 No", *GATEWAY, body='{"field":"kid"}'), response("403 No", *GATEWAY)]
    outages = [response("404 Not Found"), response("404 Not Found", *GATEWAY), response("302 Found"),
               response("401 No", "WWW-Authenticate: Basic"), response("403 No", JSON, body='{"message":"Forbidden"}')]
    refusals, other_key = [*rejections, *outages, response("407 No"), None], SigningKey(FOLDER)
    replace("jwks", key_set(KEY, other_key))
    with contextlib.ExitStack() as stack:
        gateway = stack.enter_context(Gateway(cluster, https=False))
        servers = [stack.enter_context(Ingress(gateway.port, credential)) for _ in refusals]
        clients = [client_of(server) for server in servers]
        servers[-2] = stack.enter_context(Proxy(servers[-2].server_address[1]))
        clients[-2].environment["HTTPS_PROXY"] = servers[-2].address
        replace(clients[-1].file, other_key.token(JOB))
        jobs = [start_campaign(client, f"campaign{i}") for i, client in enumerate(clients)]

        replace("jwks", key_set(KEY))
        gateway.await_log("event=tunnel-ended")
        for server, refusal in zip(servers, refusals):
            server.refuse = lambda _, refusal=refusal: refusal
            server.disconnect()
        time.sleep(REFUSALS_SECONDS / 2)
        assert all(job.is_running() for job in jobs), [job.output() for job in jobs]
        time.sleep(REFUSALS_SECONDS / 2)
        for job in jobs[:len(rejections)]:
            assert job.process.wait(PATIENCE) == 69, job.output()

        waiting = list(zip(servers, jobs))[len(rejections):]
        for server, _ in waiting:
            server.requests.clear()
        eventually(lambda: all(len(server.requests) > 1 or not job.is_running() for server, job in waiting), "no retry")
        replace("jwks", key_set(KEY, other_key))
        for server, _ in waiting:
            server.refuse = lambda _: None
        for _, job in waiting:
            eventually(lambda: job.output().count("leading\n") > 1 or not job.is_running(), job.output)
            assert job.is_running(), job.output()
            job.kill()


cluster, root = start_cluster(), Authority(FOLDER)
credential = root.issue("IP:127.0.0.1")
with Gateway(cluster, https=False) as web:
    run_tests(globals(), SELECTED)
