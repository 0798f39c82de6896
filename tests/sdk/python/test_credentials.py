# SPDX-License-Identifier: Apache-2.0
"""Credentials in files. The conformance suite rotates them under a holder."""
import asyncio
import os
import re
import ssl
import subprocess
import tempfile
import time
from functools import partial
from pathlib import Path
from unittest import mock
from urllib.parse import unquote, unquote_to_bytes

import lockd
import lockd.aio
from gateway_fixture import BUILD, DIRECTORY, GatewayTest, cluster
from lockd.web.credential_files import token_source
from processes import PATIENCE, GatewayProcess, eventually

TOKEN, WRONG_TOKEN = cluster.bearer_token(), "secret" * 5


def pem(user: str, *kinds: str) -> str:
    return "".join((cluster.files / f"users/{user}/user.{kind}").read_text() for kind in kinds)


def file_with(text: str, encoding: str = "utf-8") -> Path:
    path = Path(tempfile.mkdtemp(dir=DIRECTORY)) / "credential"
    path.write_text(text, encoding)
    return path


class CredentialFiles(GatewayTest):
    def owner(self, client: lockd.Client) -> str:
        with client.lock(self.name):
            return self.holder().owner

    def test_windows_encodings_and_the_variable(self) -> None:
        token = file_with(f"{cluster.bearer_token('operator')}\r\n", "utf-8-sig")
        ca = file_with(f"# Z\u00fcrich\n{cluster.ca.read_text()}".replace("\n", "\r\n"), "utf-8-sig")
        with mock.patch.dict(os.environ, LOCKD_BEARER_TOKEN_FILE=str(token), LOCKD_TLS_CA="off"):
            self.assertRaisesRegex(lockd.Misuse, "both LOCKD_BEARER_TOKEN and", lockd.Client)
            del os.environ["LOCKD_BEARER_TOKEN"]
            self.assertEqual(self.owner(self.enter(lockd.Client(ca_file=ca))), "operator")
            self.assertEqual(self.owner(self.enter(lockd.Client(ca_file=ca, bearer_token=TOKEN))), "app")

    def test_the_table_of_token_files(self) -> None:
        table = (Path(__file__).parents[2] / "conformance/token_files.txt").read_text()
        path = file_with("")
        for row in re.findall(r"(?m)^[^#\n].*", table):
            description, contents, outcome, expected = row.replace("*", "x" * 16384).split("|")
            path.write_bytes(unquote_to_bytes(contents))
            with self.subTest(description):
                if outcome == "token":
                    self.assertEqual(token_source({"bearer_token_file": path}).texts, (unquote(expected),))
                    continue
                with self.assertRaisesRegex(lockd.Misuse, f"{re.escape(str(path))}.*{expected}") as raised:
                    lockd.Client(bearer_token_file=path)
                self.assertNotIn("secret", str(raised.exception))

    def test_the_table_of_plaintext_urls(self) -> None:
        table = (Path(__file__).parents[2] / "conformance/plaintext_urls.txt").read_text()
        for outcome, urls in re.findall(r"(?m)^(\w+) (.*)", table):
            create = partial(lockd.Client, urls.replace(" ", ","))
            variables = mock.patch.dict(os.environ, LOCKD_ALLOW_PLAINTEXT="0", LOCKD_BEARER_TOKEN="secret")
            with self.subTest(urls), variables:
                for with_token in create, partial(create, bearer_token_file=file_with("secret")):
                    if outcome == "accepted":
                        with_token().close()
                    else:
                        self.assertRaisesRegex(lockd.Misuse, "^(?!.*secret).*LOCKD_ALLOW_PLAINTEXT", with_token)
                create(bearer_token="").close()
                create(allow_plaintext=True).close()
                os.environ["LOCKD_ALLOW_PLAINTEXT"] = "1"
                create().close()

    def test_plaintext_with_asyncio(self) -> None:
        async def create(is_allowed: bool) -> None:
            await lockd.aio.Client("http://gateway.invalid", allow_plaintext=is_allowed).close()

        self.assertRaisesRegex(lockd.Misuse, "clear text", asyncio.run, create(False))
        asyncio.run(create(True))

    def test_ca_with_trust_settings(self) -> None:
        ca = subprocess.check_output(["openssl", "x509", "-in", cluster.ca, "-addtrust", "serverAuth"], text=True)
        self.assertEqual(self.owner(self.enter(lockd.Client(ca_file=file_with(ca)))), "app")

    def test_mistakes_name_their_cause_and_no_token(self) -> None:
        certificate, ca = file_with(pem("app", "crt")), cluster.ca.read_text()
        encrypted = subprocess.check_output(["openssl", "pkey", "-aes128", "-passout", "pass:word"],
                                            input=pem("app", "key"), text=True)
        for words, settings in [
            ("bearer_token_file.*No such file", {"bearer_token_file": DIRECTORY / "missing"}),
            ("ca_file.*expected UTF-8 text", {"ca_file": file_with(ca, "utf-16")}),
            ("remove one", {"bearer_token_file": file_with(TOKEN), "bearer_token": "secret"}),
            ("incomplete", {"ca_file": file_with(ca + ca[:7])}),
            ("incomplete", {"ca_file": file_with(ca + ca[:100])}),
            ("does not begin a line", {"ca_file": file_with(ca + "  " + ca)}),
            ("combined", {"ca_file": cluster.ca, "ssl_context": ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)}),
            ("add cert_file", {"key_file": certificate}),
            ("its unencrypted key", {"cert_file": certificate}),
            ("mismatch", {"cert_file": certificate, "key_file": file_with(pem("operator", "key"))}),
            ("is encrypted", {"cert_file": certificate, "key_file": file_with(encrypted)}),
        ]:
            with self.subTest(words), self.assertRaisesRegex(lockd.Misuse, words) as raised:
                lockd.Client(**settings)
            self.assertNotIn("secret", str(raised.exception))

    def test_a_refused_call_uses_a_newer_token(self) -> None:
        async def main() -> None:
            async with lockd.aio.Client(bearer_token_file=token) as client:
                with self.assertRaises(lockd.Denied) as raised:
                    await client.lead(self.name, mock.AsyncMock())
                self.assertEqual((raised.exception.lock_name, raised.exception.unavailable), (self.name, False))
                token.write_text(TOKEN)
                self.assertIsNone(await client.holder(self.name))

        token = file_with(WRONG_TOKEN)
        asyncio.run(main())

    def test_the_ca_and_the_pair_change_independently(self) -> None:
        gateway = self.enter(GatewayProcess(BUILD / "web/lockd-web", DIRECTORY / "mutual.log",
                                            *cluster.gateway_options("web"), f"--https-ca={cluster.ca}",
                                            f"--endpoints={cluster.endpoints}"))
        url = f"https://127.0.0.1:{gateway.port}"
        for platform in "linux", "darwin":
            with mock.patch("lockd.web.credential_files.sys", platform=platform):
                ca, pair = file_with(pem("operator", "crt")), file_with(pem("app", "key", "crt"))
                with lockd.Client(url, bearer_token="", ca_file=ca, cert_file=pair) as client:
                    self.assertRaises(lockd.Unreachable, self.owner, client)
                    pair.write_text(pem("app", "key") + pem("operator", "crt"))
                    ca.write_text(cluster.ca.read_text())
                    self.assertEqual(self.owner(client), "app")

    def test_a_campaign_and_an_observer_await_new_credentials(self) -> None:
        token = file_with(TOKEN)
        client = self.enter(lockd.Client(bearer_token_file=token))
        client.holder(self.name)
        token.write_text(WRONG_TOKEN)
        self.assertRaises(lockd.Denied, eventually, lambda: client.holder(self.name))
        with client.observe(self.name) as events, mock.patch("lockd.core.log._log") as log:
            log.warning.side_effect = lambda *_, **__: token.write_text(TOKEN)
            self.assertEqual(client.lead(self.name, lambda guard: guard.name), self.name)
            self.assertIsNotNone(events.next_event(PATIENCE))

    def test_a_slow_read_and_a_second_replacement_fail_no_call(self) -> None:
        def read_and_replace(path: Path) -> str:
            text = read(path)
            if path == token and replacements:
                time.sleep(0.5)
                token.write_text(replacements.pop())
            return text

        token, replacements, read = file_with(WRONG_TOKEN), [TOKEN], lockd.web.credential_files._read_text
        client = self.enter(lockd.Client(bearer_token_file=token))
        token.write_text(WRONG_TOKEN + "2")
        with mock.patch("lockd.web.credential_files._read_text", read_and_replace), client.lock(self.name, wait=0):
            self.assertFalse(replacements)

    def test_a_late_response_restores_no_older_token(self) -> None:
        credentials = self.enter(lockd.Client(bearer_token_file=file_with("first")))._engine.gateways.credentials
        for current, accepted in ("first", "first"), ("second", "second"), ("second", "first"):
            credentials.current = credentials.current._replace(token=current)
            credentials.note_response(None, accepted)
        self.assertEqual(credentials._accepted, "second")

    def test_a_blocked_read_prevents_no_refusal_or_exit(self) -> None:
        self.run_program(f"""
            import lockd, os, unittest
            path = {str(file_with(WRONG_TOKEN))!r}
            with lockd.Client(bearer_token_file=path) as client:
                os.remove(path)
                os.mkfifo(path)
                unittest.TestCase().assertRaises(lockd.Denied, client.lock, name)
        """)
