# SPDX-License-Identifier: Apache-2.0
"""The rules by which the HTTP packages read their credentials from files."""
import collections
import functools
import itertools
import json
import os
import re
import subprocess
import threading
import time
from collections.abc import Callable

from batch_proxy import BatchProxy
from batch_scenarios import withhold_singles
from company import FIRST_TOKEN, SECOND_TOKEN, SUBJECT, CompanyGateway, Volume, issue
from driver import OVER_HTTP, WITH_BATCHES, Driver
from identities import Authority, SigningKey, key_set
from processes import PATIENCE, eventually
from proxy import Exchange, Handler
from scenario import LONG_TTL_MS, NO_LIMIT, TTL_MS, Run, await_renewals, complete, expect, finish, scenario, send

REASON = "the token has expired"


def change_values(holders: list[Driver], value: str) -> None:
    send(holders, f"value {value}")
    expect(holders, "changed")


class Team:
    """A holder, a waiter and an observer in each language, which share the files of one volume."""

    def __init__(self, run: Run, urls: list[str], suffix: str, log: bool = False, **contents: str) -> None:
        self.run, self.volume = run, Volume(run, **contents)
        options = {"urls": urls, "suffix": suffix, "files": self.volume.paths, "log": log}
        self.holders, self.waiters = run.pairs(functools.partial(run.lock, **options))
        self.observers = run.start_all("observe", **options)
        self.tokens = [state.split()[0] for state in expect(self.observers, "leader")]
        for holder in self.holders:  # this waiter would get and keep the lock if the first one lost its position
            command = run.cluster.command("lock", holder.name, "--", "cat")
            later = run.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL))
            run.callback(later.terminate)
        run.await_waiters(self.holders, 2)

    def verify(self, step: str) -> None:
        change_values(self.holders, step)
        for observer, token in zip(self.observers, self.tokens):
            observer.expect(f"leader {token} {step}")
        await_renewals(self.run, [holder.name for holder in self.holders])
        for waiter in self.waiters:
            waiter.expect_silence()


@scenario("rotation", OVER_HTTP)
def replaced_credentials(run: Run) -> None:
    """Each step waits until the gateway refuses the previous credential."""
    gateway = CompanyGateway(run)
    first_pair, second_pair = issue(gateway.authority), issue(gateway.authority)
    by_token = Team(run, gateway.urls, "/token", ca=gateway.ca, token=FIRST_TOKEN)
    by_certificate = Team(run, gateway.urls, "/certificate", ca=gateway.ca, **first_pair)
    teams = by_token, by_certificate

    def replace_token(old: str, new: str, both: dict[str, str], only_new: dict[str, str]) -> None:
        gateway.update(**both)
        gateway.await_status(200, new)
        by_token.volume.update(token=f"{new}\n")
        gateway.update(**only_new)
        gateway.await_status(401, old)

    replace_token(FIRST_TOKEN, SECOND_TOKEN, {"users": gateway.users(FIRST_TOKEN, SECOND_TOKEN)},
                  {"users": gateway.users(SECOND_TOKEN)})
    by_token.verify("static token")
    jwt, key = gateway.signing_key.token(SUBJECT), SigningKey(run.directory)
    replace_token(SECOND_TOKEN, jwt, {}, {"users": gateway.users(SECOND_TOKEN.upper())})
    by_token.verify("first JWT")
    replace_token(jwt, key.token(SUBJECT), {"keys": key_set(gateway.signing_key, key)}, {"keys": key_set(key)})
    by_token.verify("second JWT")

    crl = gateway.authority.revoke(by_certificate.volume.paths["cert"])
    by_certificate.volume.update(**second_pair)
    gateway.update(crl=crl)
    gateway.await_status(401, **first_pair)
    by_certificate.verify("certificate")

    root = Authority(run.directory)
    ca, third_pair = root.certificate.read_text(), issue(root)
    gateway.update(ca=gateway.ca + ca, crl=crl + root.revoke())
    gateway.await_status(200, **third_pair)
    by_token.volume.update(ca=gateway.ca + ca)
    by_certificate.volume.update(ca=gateway.ca + ca, **third_pair)
    gateway.update(ca=ca, crl=root.revoke(), **issue(root, "IP:127.0.0.1"))
    gateway.await_status(401, **second_pair)
    by_certificate.verify("both roots")  # needs new connections, on which the gateway has the new root
    for team in teams:
        team.volume.update(ca=ca)
        team.verify("root")
        run.hand_over(team.holders, team.waiters)


@scenario("rotation", OVER_HTTP)
def timely_certificate(run: Run) -> None:
    """The previous certificate stays valid for longer than the packages take to replace their connections."""
    gateway = CompanyGateway(run)
    team = Team(run, gateway.urls, "", log=True, ca=gateway.ca, **issue(gateway.authority))
    crl = gateway.authority.revoke(team.volume.paths["cert"])
    team.volume.update(**issue(gateway.authority))
    time.sleep(25)
    team.verify("replaced")
    offset = len(gateway.server.log.read_text())
    gateway.update(crl=crl)
    eventually(lambda: "reloaded users" in gateway.server.log.read_text()[offset:])
    team.verify("revoked")
    assert "sign-in-failed" not in gateway.server.log.read_text()[offset:], "a client has used the previous certificate"
    for observer in team.observers:
        assert not re.search("ended|EOF", observer.errors.read_text()), f"{observer.id} reports the end of its stream"


class TokenCheck(Handler):
    def serve(self, action: str, body: bytes) -> None:
        if self.server.accepts("probe" if "probe=" in self.path else action, self.headers["Authorization"]):
            self.token = self.headers["Authorization"].split()[1]
            self.headers.replace_header("Authorization", f"Bearer {self.server.real_token}")
            return super().serve(action, body)
        text = json.dumps({"error": {"status": "MISUSE", "field": None, "message": REASON}})
        status, text = (self.server.page, "<html>") if self.server.page else (401, text)
        head = f"HTTP/1.1 {status} No\r\nConnection: close\r\nContent-Length: {len(text)}"
        self.wfile.write(f"{head}\r\n\r\n{text}".encode())
        self.close_connection = True


class RotatingProxy(BatchProxy):
    """Replaces the token when the first two requests of each kind arrive, so that no periodic read can come in time."""

    handler, page = TokenCheck, 0

    def __init__(self, run: Run) -> None:
        self.real_token, self.volume = run.cluster.token, Volume(run, token=FIRST_TOKEN)
        self.actions: collections.Counter[str] = collections.Counter()
        self._rotation, self.has_batch = threading.Lock(), threading.Event()
        super().__init__(run.cluster.gateways[0].port, {"observe": lambda x: x.reply(
            200, 'id: 1\ndata: {"event":"vacant","token":null}\n\n', **{"Content-Type": "text/event-stream"})})

    def accepts(self, action: str, authorization: str) -> bool:
        with self._rotation:
            self.actions[action] += 1
            if action == "batch":
                self.has_batch.set()
            if self.actions[action] <= 2:
                self.volume.update(token=f"{FIRST_TOKEN}-{action}-{self.actions[action]}")
            return authorization == f"Bearer {self.volume.contents['token']}"


@scenario("rotation", OVER_HTTP)
def stale_token(run: Run) -> None:
    for language in run.languages:
        proxy = run.enter_context(RotatingProxy(run))
        options = {"languages": [language], "urls": [proxy.url], "files": proxy.volume.paths}
        observer, = run.start_all("observe", **options)
        observer.expect("none")
        observer.kill()
        holders = run.lock(LONG_TTL_MS, wait_ms=0, **options)
        expect(holders, "started")
        change_values(holders, "changed")
        finish(holders)
        complete(holders, "ok")
        assert not run.cluster.is_held(holders[0].name)
        if language in WITH_BATCHES:
            proxy.rules["acquire"] = withhold_singles(proxy.has_batch)  # the first two probes are refused
            holders = run.start_all("burst", LONG_TTL_MS, 100, 100, **options)
            expect(holders, "holding")
            send(holders, "finish")
            complete(holders, "ok")
            assert proxy.has_batch.is_set(), f"{language} has sent no batch"


@scenario("rotation", OVER_HTTP)
def refused_token(run: Run) -> None:
    """The gateway withdraws a token before the clients' file has the next one."""
    gateway = CompanyGateway(run)
    volume = Volume(run, ca=gateway.ca, token=FIRST_TOKEN)
    options = {"urls": gateway.urls, "files": volume.paths}
    holders = run.acquire(LONG_TTL_MS)
    candidates = run.lead(**options)
    run.await_waiters(holders)
    waiters = run.lock(**options)
    run.await_waiters(holders, 2)
    observers = run.start_all("observe", **options)
    expect(observers, "leader")

    gateway.update(users=gateway.users(SECOND_TOKEN))
    complete(waiters, "error")
    complete(run.lead(**options), "error")  # these clients have never authenticated
    gateway.restart()  # ends any poll or stream that began before the change
    time.sleep(2)
    volume.update(token=SECOND_TOKEN)
    change_values(holders, "changed")
    assert all(state.endswith(" changed") for state in expect(observers, "leader"))
    finish(holders)
    complete(holders, "ok")
    expect(candidates, "started")


@scenario("rotation", OVER_HTTP)
def late_key(run: Run) -> None:
    """The issuer signs with a key that the gateway lacks. Holders use their previous token, and new clients wait."""
    gateway, key = CompanyGateway(run), SigningKey(run.directory)
    team = Team(run, gateway.urls, "", ca=gateway.ca, token=gateway.signing_key.token(SUBJECT))
    team.volume.update(token=key.token(SUBJECT))
    newcomers = run.lock(urls=gateway.urls, files=team.volume.paths, suffix="/new", log=True)
    for driver in newcomers:
        eventually(lambda: "no key of its issuer" in driver.errors.read_text(), f"{driver.id} waits in silence")
    team.verify("previous token")
    gateway.update(keys=key_set(key))
    expect(newcomers, "started")
    team.verify("new token")


class TokenFilter(BatchProxy):
    """Accepts the tokens in `valid`. It ends polls and streams early, so that they are repeated."""

    handler = TokenCheck
    page = 0  # the status of a proxy's page that replaces the gateway's refusal

    def __init__(self, run: Run) -> None:
        self.real_token = run.cluster.token
        self.valid, self.requests = {FIRST_TOKEN}, []  # the time and the token of each
        super().__init__(run.cluster.gateways[0].port, {
            "acquire": lambda x: x.reply(*x.post("acquire", {**x.fields, "wait_ms": min(x.fields["wait_ms"], 200)})),
            "observe": lambda x: x.reply(200, 'id: 1\ndata: {"event":"vacant","token":null}\n\n',
                                         **{"Content-Type": "text/event-stream"})})
        run.enter_context(self)

    def accepts(self, _action: str, authorization: str) -> bool:
        self.requests.append((time.monotonic(), token := authorization.split()[1]))
        return token in self.valid

    def uses(self, token: str, since: float = 0) -> list[float]:
        return [at for at, used in self.requests if used == token and at > since]


class TokenProxy(TokenFilter):
    """Has its own driver and token file."""

    def __init__(self, run: Run, language: str, form: str, *arguments: object, **settings: object) -> None:
        super().__init__(run)
        self.volume = Volume(run, token=FIRST_TOKEN)
        self.driver = run.start(language, form, f"{run.name}/{language}", *arguments, urls=[self.url],
                                files=self.volume.paths, log=True, **settings)

    def warnings(self) -> int:
        return sum(REASON in line and "previous" in line for line in self.driver.errors.read_text().splitlines())


def start_with_proxies(run: Run, form: str, *arguments: object) -> tuple[list[TokenProxy], list[Driver]]:
    proxies = [TokenProxy(run, language, form, *arguments) for language in run.languages]
    expect(drivers := [proxy.driver for proxy in proxies], "ready")
    return proxies, drivers


@scenario("rotation", OVER_HTTP)
def previous_token(run: Run) -> None:
    """The file gets two tokens that the gateway refuses. The holders have two leases, and a second call to make."""
    holding = [TokenProxy(run, language, "lock", TTL_MS, NO_LIMIT, "value", 2, more_names=f"{run.name}/{language}/2")
               for language in run.languages]
    expect(holders := [proxy.driver for proxy in holding], "ready")
    expect(holders, "started")
    waiting = [TokenProxy(run, language, "lock", TTL_MS, NO_LIMIT, "value", 1, more_names=f"{run.name}/{language}/3")
               for language in run.languages]
    expect(waiters := [proxy.driver for proxy in waiting], "ready")
    observing, observers = start_with_proxies(run, "observe")
    run.await_waiters(waiters)
    expect(observers, "none")
    proxies, queues = holding + waiting + observing, [run.cluster.queue(waiter.name) for waiter in waiters]

    refused = "null-0123456789abcdef", "unknown-0123456789abcdef"
    for count, token in enumerate(refused, 1):
        for proxy in proxies:
            proxy.volume.update(token=token)
        for proxy in proxies:
            eventually(lambda: proxy.warnings() >= count, f"{proxy.driver.id} does not report the refusal")
    began = time.monotonic()
    for i in range(5):
        change_values(holders, str(i))
    await_renewals(run, [holder.name for holder in holders])
    for proxy in proxies:
        eventually(lambda: proxy.uses(token, began), f"{proxy.driver.id} does not try the new token again")
        # A request can have been under way at the beginning.
        assert len(proxy.uses(token, began)) <= 2 + time.monotonic() - began, f"{proxy.driver.id}: {proxy.requests}"
        assert proxy.warnings() == len(refused), f"{proxy.driver.id}: {proxy.driver.errors.read_text()}"
        assert "0123456789abcdef" not in proxy.driver.errors.read_text(), f"{proxy.driver.id} logs a token"
    assert [run.cluster.queue(waiter.name) for waiter in waiters] == queues, "a waiter has lost its position"

    finish(holders)
    expect(holders, "done ok")
    assert all(REASON in message for message in expect(holders, "done error")), "a new call hides the refusal"
    expect(waiters, "started")
    for proxy in observing:
        proxy.valid.add(token)
    for proxy in observing:
        eventually(lambda: [used for _, used in proxy.requests[-3:]] == [token] * 3,
                   f"{proxy.driver.id} keeps the previous token")
        proxy.driver.expect_silence()
    finish(waiters)
    expect(waiters, "done ok")


@scenario("rotation", OVER_HTTP)
def last_accepted_token(run: Run) -> None:
    """A response to the first token arrives after the second has been accepted. The second is then refused too."""
    def renew(exchange: Exchange) -> None:
        response = exchange.forward()
        if exchange.connection.token == FIRST_TOKEN:
            overtaken.wait(PATIENCE)
        exchange.reply(*response)

    def change_until(condition: Callable[[TokenProxy], object], what: str) -> None:
        eventually(lambda: change_values(holders, str(next(values))) or all(map(condition, proxies)), what)

    overtaken, values = threading.Event(), itertools.count()
    run.callback(overtaken.set)
    proxies = [TokenProxy(run, language, "lock", TTL_MS, NO_LIMIT, "value", 1) for language in run.languages]
    for proxy in proxies:
        proxy.rules["renew"] = renew
        proxy.valid.add(SECOND_TOKEN)
    expect(holders := [proxy.driver for proxy in proxies], "ready")
    expect(holders, "started")
    for proxy in proxies:
        eventually(lambda: proxy.received(proxy.driver.name, "renew"), f"{proxy.driver.id} does not renew")
        proxy.volume.update(token=SECOND_TOKEN)
    change_values(holders, "second")
    for proxy in proxies:
        proxy.volume.update(token="null")
    change_until(lambda proxy: proxy.uses("null"), "a package does not try the third token")
    overtaken.set()
    began = time.monotonic()
    change_until(lambda proxy: len(proxy.uses(SECOND_TOKEN, began)) >= 10, "a package drops the second token")
    for proxy in proxies:
        assert not proxy.uses(FIRST_TOKEN, began), f"{proxy.driver.id} returns to the first token"
        proxy.valid.remove(SECOND_TOKEN)

    send(holders, "value refused")
    expect(holders, "unchanged")
    for proxy in proxies:
        began = time.monotonic()
        eventually(lambda: len(proxy.uses("null", began)) >= 4, f"{proxy.driver.id} does not use the file's token")
        assert len(proxy.uses(SECOND_TOKEN, began)) <= 1 + time.monotonic() - began, (
            f"{proxy.driver.id} insists on a token that was refused")
    for proxy in proxies:
        proxy.valid.add(SECOND_TOKEN)
    began = time.monotonic()
    for proxy in proxies:
        eventually(lambda: proxy.uses(SECOND_TOKEN, began), f"{proxy.driver.id} has forgotten the second token")


@scenario("rotation", OVER_HTTP)
def token_of_each_gateway(run: Run) -> None:
    """The first gateway accepts only the new token, and then none. The second accepts only the previous token."""
    for page in 0, 400, 403:
        first, second, volume = TokenFilter(run), TokenFilter(run), Volume(run, token=FIRST_TOKEN)
        second.page = page
        holders, waiters = run.pairs(functools.partial(
            run.lock, urls=[first.url, second.url], files=volume.paths, suffix=f"/{page}"))
        first.valid, second.valid = {FIRST_TOKEN, SECOND_TOKEN}, set()
        volume.update(token=SECOND_TOKEN)
        first.valid = {SECOND_TOKEN}
        change_values(holders, "new token")
        second.valid = {FIRST_TOKEN}
        time.sleep(1.5)  # the second gateway may just have refused the previous token
        first.valid = set()
        change_values(holders, "previous token")
        await_renewals(run, [holder.name for holder in holders])
        run.hand_over(holders, waiters)


@scenario("rotation", OVER_HTTP)
def idle_client(run: Run) -> None:
    """The holders send nothing while their credentials are withdrawn and replaced. Their next request succeeds."""
    gateway = CompanyGateway(run)
    old_pair, new_pair = issue(gateway.authority), issue(gateway.authority)
    volumes = Volume(run, ca=gateway.ca, **old_pair), Volume(run, ca=gateway.ca, token=FIRST_TOKEN)
    holders = [holder for i, volume in enumerate(volumes)
               for holder in run.lock(LONG_TTL_MS, urls=gateway.urls, files=volume.paths, suffix=f"/{i}")]
    expect(holders, "started")
    gateway.update(crl=gateway.authority.revoke(volumes[0].paths["cert"]), users=gateway.users(SECOND_TOKEN))
    gateway.await_status(401, **old_pair)
    gateway.await_status(401, FIRST_TOKEN)
    volumes[0].update(**new_pair)
    volumes[1].update(token=SECOND_TOKEN)
    change_values(holders, "changed")
    finish(holders)
    complete(holders, "ok")


@scenario("rotation", OVER_HTTP)
def broken_files(run: Run) -> None:
    gateway = CompanyGateway(run)
    pair, other = issue(gateway.authority), issue(gateway.authority)
    windows_ca = gateway.ca.replace("\n", "\r\n")
    by_token = Volume(run, ca=windows_ca.encode("utf-8-sig"), token=f"{FIRST_TOKEN}\r\n".encode("utf-8-sig"))
    by_certificate = Volume(run, ca=f"\r\n{windows_ca}\r\n".encode(), **pair)
    holders = {volume: run.lock(urls=gateway.urls, suffix=f"/{i}", files=volume.paths, log=True)
               for i, volume in enumerate([by_token, by_certificate])}
    everyone = holders[by_token] + holders[by_certificate]
    expect(everyone, "started")

    def reports(volume: Volume, name: str) -> set[int]:
        return {sum(str(volume.paths[name]) in line for line in holder.errors.read_text().splitlines())
                for holder in holders[volume]}

    # The complete part of the truncated bundle does not verify the gateway.
    by_token.update(token="", ca=Authority(run.directory).certificate.read_text() + gateway.ca[:200])
    by_certificate.update(ca=None, key=other["key"])
    broken = (by_token, "token"), (by_token, "ca"), (by_certificate, "ca"), (by_certificate, "key")
    for file in broken:
        eventually(lambda: 0 not in reports(*file), f"a package does not report the {file[1]} file")
    gateway.restart()
    change_values(everyone, "kept")

    gateway.update(users=gateway.users(SECOND_TOKEN))
    by_token.update(token=SECOND_TOKEN)  # the CA file is still broken
    gateway.await_status(401, FIRST_TOKEN)
    change_values(everyone, "independent")
    await_renewals(run, [holder.name for holder in everyone])
    for file in broken:
        assert reports(*file) == {1}, f"a package reports the {file[1]} file again"
    for holder in everyone:
        assert not any(token in holder.errors.read_text() for token in (FIRST_TOKEN, SECOND_TOKEN)), holder.id
    finish(everyone)
    expect(everyone, "done ok")


@scenario("rotation", OVER_HTTP)
def blocked_read(run: Run) -> None:
    """Opening a FIFO without a writer blocks. The driver must still close its client and exit."""
    volume = Volume(run, token=run.cluster.token)
    holders = run.lock(urls=run.cluster.urls[:1], files=volume.paths)
    expect(holders, "started")
    volume.update(token=None)
    os.mkfifo(volume.paths["token"].resolve())
    for _ in range(3):
        await_renewals(run, [holder.name for holder in holders])
    for holder in holders:
        run.cluster.lockctl("recall", holder.name)
    expect(holders, "signal recalled")
    finish(holders)
    complete(holders, "ok")
