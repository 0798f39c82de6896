# SPDX-License-Identifier: Apache-2.0
"""Lists of renewals in lockd-web."""
import json

from fixture import BUILD, FOLDER, PORTS, SELECTED, await_metric, scrape, start_web
from harness import LONG_TTL_MS, Instance, read_until, receive
from processes import Cluster, eventually, frozen, killed, run_tests

PENDING = 'limit_used{limit="batched_requests"}'


def acquire(name, **fields):
    return {"name": name, "token": web.post("lease/acquire", name=name, ttl_ms=LONG_TTL_MS, **fields)["token"]}


def renew(*leases):
    return web.post("lease/renew", leases=leases)["leases_ms"]


def are_renewed(*leases):
    """On a busy machine, a response can precede some of the answers."""
    results = eventually(lambda: -1 not in (results := renew(*leases)) and results)
    assert all(ms <= LONG_TTL_MS for ms in results), results
    return [ms > 0 for ms in results]


def test_each_entry_has_its_own_result():
    held, released, recalled, revoked = map(acquire, ("held", "released", "recalled", "revoked"))
    shared = {**acquire("shared", shared=True, request_id="a"), "request_id": "a"}
    web.post("lease/release", **released)
    web.post("recall", **recalled)
    web.post("revoke", **revoked)
    others = released, recalled, revoked, {**shared, "request_id": "b"}, {**held, "token": "0"}
    assert are_renewed(*others, held, shared, {**held, "request_id": None}) == [False] * 5 + [True] * 3


def test_a_list_extends_the_leases():
    grant = web.post("lease/acquire", name="extended", ttl_ms=10_000)
    web.post("lease/acquire", name="expiring", ttl_ms=11_000)
    eventually(lambda: renew({"name": "extended", "token": grant["token"]}) == [0] or not cluster.is_held("expiring"),
               interval=0.5)
    assert cluster.is_held("extended")


def test_invalid_lists():
    lease = acquire("valid")
    assert are_renewed(*[lease] * 1000) == [True] * 1000
    for leases, words in [([], "1 to 1000"), ([lease] * 1001, "1 to 1000"), (lease, "an array"),
                          ([lease, "a"], "entry 2: leases must contain only objects"),
                          ([lease, {"name": "a"}], "entry 2: token is missing"),
                          ([{**lease, "token": 1}], "entry 1: token must be a string"),
                          ([{**lease, "ttl_ms": 5000}], "valid fields: name, token, request_id")]:
        assert words in (message := web.post("lease/renew", 400, leases=leases)["error"]["message"]), message
    assert "send it alone" in web.post("lease/renew", 400, leases=[lease], **lease)["error"]["message"]
    line = json.dumps({"action": "renew", "body": {"leases": [lease]}}).encode()
    with web.send("POST /v1/lease/batch HTTP/1.1", "Content-Type: application/jsonl", f"Content-Length: {len(line)}",
                  body=line) as batch:
        read_until(batch, b"send it alone")


def test_limit_on_pending_entries():
    """Entries beyond the limit fail as in an outage, because single renewals would only add to the load."""
    leases = [acquire("crowded")] * 1000
    with frozen(*cluster.nodes):
        connections = [web.begin("lease/renew", leases=leases) for _ in range(66)]
        await_metric(web, PENDING, 65536)
        assert web.post("lease/renew", 503, leases=leases)["error"]["status"] == "BUSY"
        for connection in connections:
            connection.close()
    await_metric(web, PENDING, 0)


def test_stalled_group_delays_no_other():
    eventually(lambda: cluster.attempt("cluster", "copies", "3").returncode == 0)
    for group in "23":
        cluster.lockctl("cluster", "move", f"in{group}", "--to", group)
    stalled, healthy = acquire("in2"), acquire("in3")
    with killed(*cluster.nodes[1:3]):  # two of the three voters of group 2
        eventually(lambda: renew(stalled, healthy)[0] == -1)
        eventually(lambda: renew(stalled, healthy)[1] > 0 and scrape(web)[PENDING] > 0, "the response has waited")
        with Instance(BUILD, FOLDER / "impatient.log", "--act", "--timeout=1s") as impatient:
            assert receive(impatient.begin("lease/renew", leases=[stalled] * 2))[0] in (503, 504)
    eventually(lambda: min(renew(stalled, healthy)) > 0)


cluster = Cluster(BUILD, FOLDER, PORTS, 5, "--groups=3")
with start_web() as web:
    run_tests(globals(), SELECTED)
