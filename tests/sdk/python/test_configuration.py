# SPDX-License-Identifier: Apache-2.0
"""The choice of the back end, and the settings of HTTP."""
import os
import pickle
import re
import shutil
import ssl
from pathlib import Path
from unittest import mock

import lockd
import lockd.aio
from gateway_fixture import DIRECTORY, URL, GatewayTest, cluster, plain
from lockd.core.statuses import STATUSES
from processes import PATIENCE

PACKAGE = Path(lockd.__file__).resolve().parent
FAILING_LOADER = """import ctypes
def load(self, name, *_):
    raise OSError({!r})
ctypes.CDLL.__init__ = load
"""
ABSENT = "liblockd.so.0: cannot open shared object file: No such file or directory"
IMPORT_FAILS = "import unittest; unittest.TestCase().assertRaisesRegex(ImportError, 'cannot load', __import__, 'lockd')"


class Selection(GatewayTest):
    def test_gateways_apply_without_the_library(self):
        for message in ABSENT, "Error loading shared library liblockd.so.0: No such file or directory":
            self.run_program("import lockd; assert lockd.Client().lock(name).valid",
                             first=FAILING_LOADER.format(message), LOCKD_ENDPOINTS="127.0.0.1:1", LOCKD_GATEWAYS=URL)

    def test_nodes_need_the_library(self):
        self.run_program(f"""
            import lockd, os, unittest
            raises = unittest.TestCase().assertRaisesRegex
            raises(lockd.Misuse, "not installed.*set LOCKD_GATEWAYS", lockd.Client)
            os.environ["LOCKD_GATEWAYS"] = {URL!r}
            raises(lockd.Misuse, "not installed.*pass as the endpoints a URL", lockd.Client, "127.0.0.1:1")
        """, first=FAILING_LOADER.format(ABSENT), LOCKD_ENDPOINTS=None, LOCKD_GATEWAYS=None)

    def test_a_broken_library_is_an_error(self):
        shutil.copytree(PACKAGE, DIRECTORY / "broken/lockd", ignore=shutil.ignore_patterns("lib"))
        libraries = DIRECTORY / "broken/lockd/lib"
        libraries.mkdir()
        (libraries / "liblockd.so.0").write_text("damaged")
        self.run_program(IMPORT_FAILS, PYTHONPATH=DIRECTORY / "broken")
        self.run_program(IMPORT_FAILS, PYTHONPATH=DIRECTORY / "broken", first=FAILING_LOADER.format(ABSENT))
        self.run_program(IMPORT_FAILS, LD_LIBRARY_PATH=libraries)
        self.run_program(IMPORT_FAILS, first=FAILING_LOADER.format(ABSENT.replace("liblockd", "libxxhash")))

    def test_what_needs_the_library_names_the_remedy(self):
        for method in "session", "watch", "list_locks", "list_sessions":
            self.assertRaisesRegex(lockd.Misuse, f"{method}.*over HTTP; use", getattr(self.client, method))
        self.assertRaisesRegex(lockd.Misuse, "label", lockd.Client, owner="me")
        self.assertRaisesRegex(lockd.Misuse, "label", lockd.aio.Client, host="here")

    def test_statuses_are_those_of_the_header(self):
        (header,) = PACKAGE.parents[2].glob("api/**/lockd/status.h")
        rows = re.findall(r'X\((\w+), (\d+), (\w+), "(.*)"\)', header.read_text())
        self.assertEqual(STATUSES, {int(n): (name, lockd.Outcome[outcome], text) for name, n, outcome, text in rows})
        error = pickle.loads(pickle.dumps(lockd.Deadline("waiting")))
        self.assertEqual((error.name, error.outcome), ("DEADLINE", lockd.Outcome.UNKNOWN))


class Settings(GatewayTest):
    def take(self, *arguments, **settings):
        with lockd.Client(*arguments, **settings) as client, client.lock(self.name):
            return self.holder().owner

    def test_arguments_replace_the_variables(self):
        context = ssl.create_default_context(cafile=cluster.ca)
        context.verify_flags |= ssl.VERIFY_X509_STRICT  # the default since Python 3.13
        with mock.patch.dict(os.environ, LOCKD_TLS_CA="off"):
            self.assertEqual(self.take(bearer_token=cluster.bearer_token("operator"), ssl_context=context), "operator")
            with self.assertRaisesRegex(lockd.Unreachable, "CERTIFICATE_VERIFY_FAILED.*LOCKD_TLS_CA") as raised:
                self.take()
        self.assertFalse(raised.exception.unavailable)

    def test_observation_does_not_call_an_unknown_ca_an_outage(self):
        with mock.patch.dict(os.environ, LOCKD_TLS_CA="off"), lockd.Client() as client:
            with self.assertRaisesRegex(lockd.Unreachable, "LOCKD_TLS_CA") as raised:
                next(iter(client.observe(self.name)))
        self.assertFalse(raised.exception.unavailable)

    def test_settings_from_windows_files(self):
        ca = DIRECTORY / "windows.crt"
        ca.write_text(cluster.ca.read_text().replace("\n", "\r\n"), "utf-8-sig")
        with mock.patch.dict(os.environ, LOCKD_ENDPOINTS=f" {URL.upper()}/, {URL}\r", LOCKD_TLS_CA=f"{ca}\r",
                             LOCKD_BEARER_TOKEN=f"\ufeff{cluster.bearer_token()}\r\n"):
            self.assertEqual(self.take(), "app")

    def test_plain_http_to_an_https_gateway_suggests_the_scheme(self):
        cancellation = lockd.Cancellation()
        with lockd.Client(URL.replace("https", "http")) as client, mock.patch("lockd.core.log._log") as log:
            log.warning.side_effect = lambda _, text, **__: "write https://" in text and cancellation.cancel()
            self.assertRaises(lockd.Cancelled, client.lock, self.name, timeout=PATIENCE, cancellation=cancellation)

    def test_mistakes_name_their_cause_and_no_password(self):
        invalid_urls = ["http://me:secret@a", "http://a/?secret", "http://", "http://a:b", "http://a/b\r\nc: d",
                        f"127.0.0.1:1,{URL}"]
        for kind, words, settings in [
            *((lockd.Misuse, "use the form", {"endpoints": url}) for url in invalid_urls),
            (lockd.Misuse, "control character", {"bearer_token": "secret\r\nHost: other"}),
            (lockd.Denied, "LOCKD_BEARER_TOKEN", {"bearer_token": "secret" * 5}),
            (lockd.Unreachable, "host name", {"endpoints": URL.replace("127.0.0.1", "127.1")}),
            (TypeError, "bearer_token", {"bearer_token": b"secret"}),
            (TypeError, "SSLContext", {"ssl_context": True}),
            (TypeError, "for a client", {"ssl_context": ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)}),
        ]:
            with self.subTest(settings), self.assertRaisesRegex(kind, words) as raised:
                self.take(**settings)
            self.assertNotIn("secret", str(raised.exception))
        with mock.patch.dict(os.environ, LOCKD_TLS_CA=str(DIRECTORY / "missing")):
            self.assertRaisesRegex(lockd.Misuse, "cannot read LOCKD_TLS_CA", self.take)
            self.assertEqual(self.take(f"http://localhost:{plain.port}"), "app")
