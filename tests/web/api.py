# SPDX-License-Identifier: Apache-2.0
"""api.py URL ROOT LOCKCTL: validates a running lockd-web against its openapi.json, and tests its behaviour."""
import http.client
import json
import re
import socket
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, Callable, Iterator
from urllib.parse import urlencode, urlsplit

import jsonschema
from harness import LONG_TTL_MS
from processes import PATIENCE, eventually, expect_fast, run_tests

url, root, lockctl = sys.argv[1], Path(sys.argv[2]), sys.argv[3]
place = urlsplit(url)
spec: dict[str, Any] = json.loads((root / "gateways/http/openapi.json").read_text())


def strict(schema: Any) -> Any:
    """Forbids undocumented fields, which the published schema allows for future extensions."""
    if isinstance(schema, list):
        return [strict(part) for part in schema]
    if not isinstance(schema, dict):
        return schema
    if "allOf" in schema:  # it adds the fields of one other schema
        base = spec["components"]["schemas"][schema["allOf"][0]["$ref"].rpartition("/")[2]]
        schema = {"type": "object", "properties": base["properties"] | schema["properties"],
                  "required": base["required"] + schema["required"]}
    result = {key: strict(value) for key, value in schema.items()}
    if isinstance(schema.get("properties"), dict) and "type" in schema:
        result["additionalProperties"] = False
    return result


schemas = strict(spec["components"]["schemas"])
used: set[tuple[str, str]] = set()


def check(document: Any, schema: Any) -> None:
    jsonschema.Draft202012Validator({**strict(schema), "components": {"schemas": schemas}}).validate(document)


def operation(path: str) -> tuple[str, dict[str, Any]]:
    ((method, found),) = spec["paths"][path].items()
    return method.upper(), found


def raw(method: str, path: str, body: bytes | None = None,
        headers: dict[str, str] | None = None) -> tuple[int, bytes, http.client.HTTPMessage]:
    connection = http.client.HTTPConnection(place.hostname or "", place.port, timeout=PATIENCE)
    connection.request(method, path, body, headers or {})
    response = connection.getresponse()
    result = response.status, response.read(), response.headers
    connection.close()
    return result


def ask(path: str, status: int = 200, **fields: Any) -> Any:
    """Sends one request. The response must have this status and match its schema."""
    method, found = operation(path)
    if method == "GET":
        got, text, headers = raw(method, f"{path}?{urlencode(fields)}")
    else:
        got, text, headers = raw(method, path, json.dumps(fields).encode(), {"Content-Type": "application/json"})
    assert got == status, f"{path} {fields}: {got} instead of {status}: {text!r}"
    assert headers["Content-Type"] == "application/json" and headers["Cache-Control"] == "no-store"
    document = json.loads(text)
    answers = found["responses"]
    key = str(status) if str(status) in answers else "default"
    check(document, answers[key]["content"]["application/json"]["schema"])
    used.add((path, key))
    return document


def refused(path: str, status: int, code: str, field: str | None, words: str = "", **fields: Any) -> None:
    error = ask(path, status, **fields)["error"]
    assert (error["status"], error["field"]) == (code, field), f"{path} {fields}: {error}"
    assert re.search(words, error["message"]), f"{path} {fields}: {error}"


def open_session(**fields: Any) -> str:
    return ask("/v1/open", ttl_ms=LONG_TTL_MS, **fields)["session"]


def fields_of(found: dict[str, Any]) -> dict[str, Any]:
    if "requestBody" in found:
        return found["requestBody"]["content"]["application/json"]["schema"]["properties"]
    return {each["name"]: each["schema"] for each in found.get("parameters", [])}


def required_of(found: dict[str, Any]) -> list[str]:
    if "requestBody" in found:
        schema = found["requestBody"]["content"]["application/json"]["schema"]
        return schema.get("oneOf", [schema])[0].get("required", [])
    return [each["name"] for each in found.get("parameters", []) if each["required"]]


def example(schema: dict[str, Any]) -> Any:
    """Returns a valid value for the field."""
    if schema["type"] == "integer":
        return schema.get("minimum", 1)
    return {"boolean": True, "array": ["a"], "string": schema.get("enum", ["1"])[0]}[schema["type"]]


def test_paths_and_fields() -> None:
    routes = set(re.findall(r'"(/v1/[a-z/-]+[a-z])"', (root / "gateways/http/route.c").read_text()))
    assert routes | {"/readyz"} == set(spec["paths"]), routes ^ set(spec["paths"])
    for path in sorted(routes - {"/v1/lease/batch"}):
        method, found = operation(path)
        fields, required = fields_of(found), required_of(found)
        message = ask(path, 400, no_such_field=1)["error"]["message"]
        told = re.sub(".* valid fields: ", "", message)
        standard = set(fields) - {"rest_ms", "unless_resting"}
        assert set(told.split(", ")) == (standard or {"none"}), f"{path}: {message}"
        for name in required:
            others = {other: example(fields[other]) for other in required if other != name}
            refused(path, 400, "MISUSE", name, "is missing", **others)
        for name, schema in fields.items():
            given = {other: example(fields[other]) for other in required}
            for bound, beyond in (("minimum", -1), ("maximum", 1)):
                if bound in schema:
                    wrong = schema[bound] + beyond
                    refused(path, 400, "MISUSE", name, "must be", **{**given, name: wrong})
            if schema["type"] == "string" and name != "since":
                refused(path, 400, "MISUSE", name, "", **{**given, name: "a\nb"})
        raw_method = "GET" if method == "POST" else "POST"
        status, text, headers = raw(raw_method, path, b"{}" if method == "GET" else None)
        assert status == 405 and method in headers["Allow"], f"{raw_method} {path}: {status}"


def test_guards() -> None:
    for headers, status in (
        ({"Host": "evil.example"}, 403),
        ({"Host": f"evil.example:{place.port}"}, 403),
        ({"Host": "192.0.2.1"}, 403),
        ({"Host": ""}, 400),
        ({"Host": f"localhost:{place.port}"}, 200),
        ({"Origin": "http://evil.example"}, 403),
        ({"Origin": "null"}, 403),
        ({"Origin": f"http://127.0.0.1:{place.port}1"}, 403),
        ({"Origin": url}, 200),
    ):
        for path in ("/", "/v1/nodes"):
            got, text, _ = raw("GET", path, headers=headers)
            assert got == status, f"{path} {headers}: {got}"
            if got != 200:
                check(json.loads(text), spec["components"]["schemas"]["Error"])
    assert raw("POST", "/v1/open", b"{}", {"Content-Type": "text/plain"})[0] == 415
    json_type = {"Content-Type": "application/json"}
    assert raw("POST", "/v1/open", b" " * (200 << 10) + b"{}", json_type)[0] == 413
    assert raw("POST", "/v1/open", b"[" * 100000, json_type)[0] == 400
    for body in (b"", b"[]", b'{"ttl_ms": 5000, "ttl_ms": 5000}', b'{"label": "\xff"}', b'{"label": "a\\u0000b"}',
                 b"{} {}"):
        assert raw("POST", "/v1/open", body, json_type)[0] == 400, body
    for query in ("name=%ff", "name=a%00b", "name=a&name=b", "name=", "name=" + "a" * 513):
        assert raw("GET", f"/v1/lock?{query}")[0] == 400, query
    for path in ("/%ff%00<b>", "/v1/nodes%00.css"):
        assert raw("GET", path)[0] == 404, path
    assert raw("GET", "/", headers={"X": "a" * 40000})[0] in (413, 431)
    policy = raw("GET", "/")[2]["Content-Security-Policy"]
    assert "default-src 'none'" in policy and "unsafe" not in policy and "http" not in policy
    silent = [socket.create_connection((place.hostname, place.port)) for _ in range(100)]
    ask("/v1/nodes")
    for connection in silent:
        connection.close()


def test_looking() -> None:
    nodes = ask("/v1/nodes")
    assert len(nodes["nodes"]) == 3 and nodes["leader"] in (1, 2, 3)
    assert ask("/v1/terms")["terms"][0]["leader"] == nodes["leader"]
    assert ask("/v1/visitor")["may_act"]
    assert ask("/v1/permissions") == {"principal": "anybody", "has_rules": False, "revoke": True, "admin": True}
    refused("/v1/lock", 404, "NOT_FOUND", "name", "no such lock", name="nobody has it")


def test_lease() -> None:
    """No other client gets the lock until lease_ms has passed, counted from the start of the request."""
    session = ask("/v1/open", ttl_ms=3000, label="dies")["session"]
    ask("/v1/acquire", session=session, name="lease")
    time.sleep(0.7)
    began = time.monotonic()
    lease = ask("/v1/renew", session=session)["lease_ms"]
    assert lease < 3000, lease
    expect_fast("the part of the TTL that a renewal does not offer", 3000 - lease, 2000)
    subprocess.run([lockctl, "lock", "lease", "--wait", f"{PATIENCE}s", "--", "true"], check=True)
    taken = (time.monotonic() - began) * 1000
    assert lease < taken, f"told {lease} ms, taken by the next after {taken:.0f} ms"
    expect_fast("the expiry of a session with a TTL of 3 s", taken, 9000)
    refused("/v1/renew", 404, "SESSION_EXPIRED", "session", session=session)


def test_locks() -> None:
    session = open_session(label="<b>bold</b>")
    other = open_session()
    name = 'x/<img src=x onerror="alert(1)">/é/../%2f&'
    held = ask("/v1/acquire", session=session, name=name, hold="mine", value="<i>v</i>")
    assert ask("/v1/acquire", session=session, name=name, hold="mine", value="<i>v</i>")["locks"] == held["locks"]
    refused("/v1/acquire", 409, "MISMATCH", "hold", session=session, name="another", hold="mine")
    refused("/v1/acquire", 409, "HELD", None, session=other, name=name, wait_ms=0)
    refused("/v1/acquire", 409, "WAIT_EXPIRED", None, session=other, name=name, wait_ms=100)
    queued = ask("/v1/acquire", 202, session=other, name=name)
    lock = ask("/v1/lock", name=name)
    assert lock["name"] == name and lock["value"] == "<i>v</i>" and lock["waiting"] == 1
    assert lock["holders"][0]["label"] == "<b>bold</b>" and 0 < lock["holders"][0]["lease_ms"] <= LONG_TTL_MS
    eventually(lambda: ask("/v1/locks", find="IMG SRC")["total"] == 1, "the list does not find the lock")
    row = ask("/v1/locks", prefix="x/", order="name")["locks"][0]
    assert row["name"] == name and row["waiters"][0]["owner"]

    # An operator recalls the lock, and the holder learns of it with its next renewal.
    ask("/v1/recall", name=name, token=lock["token"])
    eventually(lambda: ask("/v1/renew", session=session)["holds"][0]["recall"] == "wanted", "no recall")
    refused("/v1/recall", 409, "NOT_HOLDER", "token", "no current holder", name=name, token="1")
    for revoke in "/v1/revoke", "/v1/break":
        refused(revoke, 409, "NOT_HOLDER", "token", "no current holder", name=name, token="1")
        refused(revoke, 400, "MISUSE", "token", "must not be 0", name=name, token="0")
    refused("/v1/wake", 404, "NOT_FOUND", "name", "not in cooldown", name=name)
    refused("/v1/end-session", 400, "MISUSE", "id", "not a session ID", id="alice")
    ask("/v1/release", session=session, hold="mine")
    refused("/v1/release", 409, "NOT_HOLDER", "hold", "no hold with this key", session=session, hold="mine")
    mine = ask("/v1/acquire", session=other, name=name, hold=queued["hold"])
    assert int(mine["locks"][0]["token"]) > int(held["locks"][0]["token"])
    ask("/v1/revoke", name=name, token=mine["locks"][0]["token"], now=True)
    eventually(lambda: ask("/v1/lock", 404, name=name), "it was not broken")
    assert [each["event"] for each in ask("/v1/history", name=name)["events"]][:2] == ["broken", "granted"]
    assert ask("/v1/history", name=name)["events"][0]["age_is_minimum"] is False
    again = ask("/v1/acquire", session=other, name=f"{name}/again")["locks"][0]
    ask("/v1/break", name=again["name"], token=again["token"], now=True)
    eventually(lambda: ask("/v1/lock", 404, name=again["name"]), "the older route did not revoke the lock")
    ask("/v1/close", session=other)

    # Shared locks, multi-lock requests, semaphores and cooldowns.
    one, two = open_session(), open_session()
    ask("/v1/acquire", session=one, name="s", hold="s")
    token = ask("/v1/value", session=one, hold="s", value="changed")["locks"][0]["token"]
    assert [ask("/v1/lock", name="s")[key] for key in ("token", "value")] == [token, "changed"]
    eventually(lambda: [row["value"] for row in ask("/v1/locks", prefix="s")["locks"] if row["name"] == "s"]
               == ["changed"], "the cached list keeps the old value")
    refused("/v1/value", 409, "NOT_HOLDER", "hold", session=two, hold="s", value="other")
    ask("/v1/share", session=one, hold="s")
    refused("/v1/value", 409, "NOT_HOLDER", "hold", session=one, hold="s", value="shared")
    ask("/v1/acquire", session=two, name="s", shared=True, wait_ms=0)
    both = ask("/v1/acquire", session=one, names=["b", "a"])
    assert [each["name"] for each in both["locks"]] == ["a", "b"]
    refused("/v1/acquire", 400, "MISUSE", "name", "either", session=one)
    refused("/v1/acquire", 400, "MISUSE", "names", "twice", session=one, names=["a", "a"])
    ask("/v1/acquire", session=one, name="p", permits=2, of=3)
    refused("/v1/acquire", 409, "HELD", None, session=two, name="p", permits=2, of=3, wait_ms=0)
    refused("/v1/acquire", 400, "MISUSE", "permits", "must be given together", session=two, name="p", permits=2)
    permit = ask("/v1/acquire", session=two, name="p", permits=1, of=3)
    first, second = [each["token"] for each in ask("/v1/lock", name="p")["holders"]]
    assert first != second and second == permit["locks"][0]["token"]
    ask("/v1/release", session=one, hold=both["hold"], rest_ms=60000)
    refused("/v1/acquire", 409, "RESTING", None, session=two, name="a", unless_resting=True, wait_ms=0)
    ask("/v1/wake", name="a")
    ask("/v1/acquire", session=two, name="a", unless_resting=True, wait_ms=0)
    for each in one, two, session:
        ask("/v1/close", session=each)


def test_end_of_a_session() -> None:
    """lockd-web learns of the end with its next renewal, so this session has the default TTL."""
    opened = ask("/v1/open")
    assert opened["lease_ms"] <= opened["ttl_ms"] == 10000, opened
    session = opened["session"]
    ask("/v1/acquire", session=session, name="ended")
    public = ask("/v1/renew", session=session)["id"]
    assert public in [each["id"] for each in ask("/v1/sessions")["sessions"]]
    ask("/v1/end-session", id=public, now=True)
    eventually(lambda: raw("POST", "/v1/renew", json.dumps({"session": session}).encode(),
                           {"Content-Type": "application/json"})[0] == 404, "the session goes on")


def test_limits() -> None:
    longest = 31 * 24 * 3600 * 1000 - 1
    session = open_session()
    ask("/v1/acquire", session=session, name="monthly", hold="h", delay_ms=longest, hold_ms=longest)
    ask("/v1/release", session=session, hold="h", rest_ms=longest)
    token = ask("/v1/lease/acquire", name="monthly-lease", ttl_ms=LONG_TTL_MS, delay_ms=longest,
                hold_ms=longest)["token"]
    ask("/v1/lease/release", name="monthly-lease", token=token, rest_ms=longest)
    for name in ("monthly", "monthly-lease"):
        assert ask("/v1/lock", name=name)["rest_ms"] == longest
        ask("/v1/wake", name=name)
    names = [f"{i}".rjust(512, "n") for i in range(8)]
    refused("/v1/acquire", 400, "MISUSE", "names", "4097 bytes; the maximum is 4096", session=session,
            names=[*names, "x"])
    ask("/v1/acquire", session=session, names=names)
    ask("/v1/close", session=session)


def test_same_keys_as_lockctl() -> None:
    def printed(*words: str) -> Any:
        return json.loads(subprocess.run([lockctl, *words, "--json"], check=True, capture_output=True).stdout)

    session = ask("/v1/open", ttl_ms=LONG_TTL_MS, label="compared")
    ask("/v1/acquire", session=session["session"], name="keys", value="v")
    lock = ask("/v1/lock", name="keys")
    holder = {**lock["holders"][0], "lease_ms": 0}
    for verb in ("show", "why"):
        document = printed(verb, "keys")
        assert {**document["holders"][0], "lease_ms": 0} == holder, document
        assert set(lock) - {"answer"} <= set(document), document
    assert set(ask("/v1/election", name="keys")["leader"]) == set(holder)
    (row,) = [each for each in printed("session", "ls")["sessions"] if each["id"] == session["id"]]
    eventually(lambda: row in ask("/v1/sessions", find="compared")["sessions"], f"no session equals {row}")
    ask("/v1/close", session=session["session"])


def test_locks_of_a_session() -> None:
    def names_of(session: Any) -> list[str]:
        return [row["name"] for row in ask("/v1/locks", session=session["id"], order="name")["locks"]]

    first, second = ask("/v1/open", ttl_ms=LONG_TTL_MS), ask("/v1/open", ttl_ms=LONG_TTL_MS)
    ask("/v1/acquire", session=first["session"], name="of/first")
    for session in (first, second):
        ask("/v1/acquire", session=session["session"], name="of/both", shared=True)
    eventually(lambda: names_of(first) == ["of/both", "of/first"], "the first session's locks are not listed")
    eventually(lambda: names_of(second) == ["of/both"], "the lock of a further holder is not listed")
    assert names_of({"id": first["id"][:-1] + "x"}) == []
    for session in (first, second):
        ask("/v1/close", session=session["session"])


def events(path: str, headers: dict[str, str] | None = None, on_start: Callable[[], None] = lambda: None,
           **fields: str) -> Iterator[dict[str, str]]:
    """Yields server-sent events, parsed as a browser does. Calls `on_start` when the headers have arrived."""
    connection = http.client.HTTPConnection(place.hostname or "", place.port, timeout=PATIENCE)
    connection.request("GET", f"{path}?{urlencode(fields)}", headers=headers or {})
    response = connection.getresponse()
    assert response.status == 200 and response.headers["Content-Type"] == "text/event-stream"
    on_start()
    schema = operation(path)[1]["responses"]["200"]["content"]["text/event-stream"]["schema"]
    event: dict[str, str] = {}
    for line in response:
        key, _, value = line.decode().rstrip("\n").partition(": ")
        if key:
            event[key] = value
        elif "data" in event:
            check(json.loads(event["data"]), schema)
            used.add((path, "200"))
            yield event
            event = {}
        else:
            event = {}
    connection.close()


def test_stream_resumes_before_its_first_event() -> None:
    session = open_session()
    connection = http.client.HTTPConnection(place.hostname or "", place.port, timeout=PATIENCE)
    connection.request("GET", "/v1/watch?prefix=quiet/")
    response = connection.getresponse()
    ask("/v1/acquire", session=session, name="quiet/job", hold="h")
    cursor = next(line for line in response if line.startswith(b"id: "))[4:].decode().strip()
    connection.close()
    assert next(events("/v1/watch", {"Last-Event-ID": cursor}, prefix="quiet/"))["event"] == "granted"
    ask("/v1/close", session=session)


def test_streams() -> None:
    session = open_session()

    def work() -> None:
        for value in ("10.0.0.1", "10.0.0.2"):
            ask("/v1/acquire", session=session, name="stream/leader", hold="h", value=value)
            ask("/v1/release", session=session, hold="h")

    news = events("/v1/watch", on_start=work, prefix="stream/")
    first = next(news)
    assert first["event"] == "granted" and json.loads(first["data"])["name"] == "stream/leader"
    assert json.loads(first["data"])["resume"] == first["id"]
    kinds = [next(news)["event"] for _ in range(3)]
    assert kinds == ["released", "granted", "released"], kinds
    again = events("/v1/watch", {"Last-Event-ID": first["id"]}, prefix="stream/")
    assert [next(again)["event"] for _ in range(3)] == kinds, "resumed elsewhere"
    refused("/v1/watch", 400, "MISUSE", "resume", resume="nowhere")

    election = "stream/{pinned}"  # A slot move would renumber the revisions.
    ask("/v1/acquire", session=session, name=election, hold="h", value="10.0.0.3")
    leaders = events("/v1/observe", name=election)
    leader = next(leaders)
    assert leader["event"] == "leader" and json.loads(leader["data"])["value"] == "10.0.0.3"
    assert ask("/v1/election", name=election)["leader"]["value"] == "10.0.0.3"
    ask("/v1/close", session=session)
    assert next(leaders)["event"] == "vacant"
    assert next(events("/v1/observe", name=election, since=leader["id"]))["event"] == "vacant"
    assert ask("/v1/election", name=election)["leader"] is None


def test_leases() -> None:
    token = ask("/v1/lease/acquire", name="lease", value="10.0.0.4:80", ttl_ms=LONG_TTL_MS)["token"]
    queued = ask("/v1/lease/acquire", 202, name="lease", request_id="second", ttl_ms=LONG_TTL_MS, wait_ms=1)
    assert queued == {"held": False}
    assert ask("/v1/lease/renew", name="lease", token=token)["token"] == token
    assert ask("/v1/election", name="lease", leader="10.0.0.4:80")["leader"]["token"] == token
    refused("/v1/election", 409, "NOT_HOLDER", "leader", name="lease", leader="10.0.0.4:8")
    refused("/v1/election", 409, "NOT_HOLDER", "leader", name="lease/free", leader="10.0.0.4:80")
    assert ask("/v1/lock", name="lease")["holders"][0]["ttl_version"] > 0
    refused("/v1/lease/renew", 400, "MISUSE", "ttl_version", "is missing", name="lease", token=token, ttl_ms=5000)
    refused("/v1/lease/renew", 400, "MISUSE", "ttl_version", "is missing", name="lease", token=token, value="")
    refused("/v1/lease/renew", 409, "MISMATCH", "ttl_version", "then repeat", name="lease", token=token, value="",
            ttl_version=1)
    refused("/v1/lease/release", 400, "MISUSE", "token", "is missing", name="lease")
    refused("/v1/lease/release", 409, "NOT_HOLDER", "token", "and request_id do not match", name="lease", token=token,
            request_id="second")
    assert ask("/v1/lease/acquire", name="readers", request_id="a", shared=True)["mode"] == "shared"
    assert ask("/v1/lease/acquire", name="permits", permits=1, of=2)["mode"] == "semaphore"
    refused("/v1/lease/acquire", 400, "MISUSE", "request_id", "same token", name="readers", shared=True)
    refused("/v1/lease/acquire", 400, "MISUSE", "shared", "one mode", name="readers", shared=True, permits=1, of=2)
    for fields in {"permits": 1}, {"of": 2}, {"permits": 3, "of": 2}:
        refused("/v1/lease/acquire", 400, "MISUSE", "permits", "together", name="permits", **fields)
    ask("/v1/lease/release", name="lease", request_id="second")
    ask("/v1/lease/release", name="lease", token=token)
    for path in ("/v1/lease/renew", "/v1/lease/release"):
        refused(path, 409, "NOT_HOLDER", "token", "does not match a current lease", name="lease", token=token)
        refused(path, 400, "MISUSE", "token", "must not be 0", name="lease", token="0")


def test_list_of_renewals() -> None:
    path, token = "/v1/lease/renew", ask("/v1/lease/acquire", name="listed", ttl_ms=LONG_TTL_MS)["token"]
    leases = [{"name": "listed", "token": token}, {"name": "unlisted", "token": token}]
    check({"leases": leases}, operation(path)[1]["requestBody"]["content"]["application/json"]["schema"])
    kept, lost = ask(path, leases=leases)["leases_ms"]
    assert kept > 0 == lost
    ask("/v1/lease/release", name="listed", token=token)


def test_batch() -> None:
    path, lines = "/v1/lease/batch", "application/jsonl"
    found = operation(path)[1]
    requests = [{"action": "acquire", "body": {"name": "batched"}}, {"action": "renew", "body": {}},
                {"action": "release", "body": {"name": "batched", "request_id": "unused"}}]
    for request in requests:
        check(request, found["requestBody"]["content"][lines]["schema"])
    status, text, headers = raw("POST", path, "\n".join(map(json.dumps, requests)).encode(), {"Content-Type": lines})
    assert (status, headers["Content-Type"], len(text.splitlines())) == (200, lines, 4), text
    for line in text.splitlines():
        check(json.loads(line), found["responses"]["200"]["content"][lines]["schema"])
    used.add((path, "200"))
    refused(path, 415, "MISUSE", None, lines)


def test_tunnel() -> None:
    refused("/v1/tunnel", 403, "MISUSE", None, "--tunnels")


def test_health_check() -> None:
    assert ask("/readyz") == {}
    status, text, _ = raw("POST", "/readyz", b"")
    assert status == 405
    check(json.loads(text), spec["components"]["schemas"]["Error"])
    used.add(("/readyz", "default"))


def test_all_answers_were_seen() -> None:
    for path in spec["paths"]:
        for status in operation(path)[1]["responses"]:
            assert (path, status) in used, f"no answer {status} of {path} was checked"


run_tests(globals())
