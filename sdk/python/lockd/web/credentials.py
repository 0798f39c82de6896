# SPDX-License-Identifier: Apache-2.0
"""The current bearer token and TLS context of a client, which follow the changes of their files."""

from __future__ import annotations

import asyncio
import contextlib
import os
import ssl
from typing import NamedTuple

from lockd.backend import FilePath, WebSettings
from lockd.core import log
from lockd.core.clock import now
from lockd.core.internal_threads import allow_waits
from lockd.errors import Misuse
from lockd.web.credential_files import Source, ca_source, new_context, pair_source, token_source
from lockd.web.failure import Failure
from lockd.web.workers import Workers

_READ_INTERVAL = _TRIAL_INTERVAL = 1.0
_READ_SECONDS = 2.0  # for which a refused call awaits a file; parsing does not count


class Snapshot(NamedTuple):
    token: str
    tls: ssl.SSLContext | None

    def __repr__(self) -> str:
        return "<credentials>"  # error trackers record local variables


class Credentials:
    """The methods run on the engine's thread, which never reads a file itself."""

    def __init__(self, settings: WebSettings, uses_tls: bool, workers: Workers, parent: Credentials | None) -> None:
        """A forked child begins with its parent's contents, because it may have lost the right to read the files."""
        self._sources: list[Source]
        if parent:
            token, self._sources = parent.current.token, [source.copy() for source in parent._sources]
        else:
            token, self._sources = _open_sources(settings, uses_tls)
        self._workers = workers
        has_token_file, has_ca_file, has_pair = (bool(source.texts) for source in self._sources)
        self.has_identity_files = has_token_file or has_pair
        self.has_files = self.has_identity_files or has_ca_file
        self._tls_texts: object = None if uses_tls and not settings.ssl_context else ((), ())  # of current.tls
        self.tls_changed_at = now()
        self.current: Snapshot = Snapshot(token, settings.ssl_context)
        self._update_snapshot()
        self._due, self._is_reading = now() + (0 if parent else _READ_INTERVAL), False
        self._next_read: asyncio.Future[None] | None = None  # requested, but not yet begun
        # The two newest tokens that a gateway has accepted. Another gateway may still need the earlier one.
        self._accepted = self._earlier = ""
        self._refused, self._next_trial = "", 0.0  # the file's token, if it has been refused and not accepted since
        self._next_fallback: dict[object, float] = {}  # of each gateway that has refused the previous token

    def choose(self, gateway: object, may_fall_back: bool) -> Snapshot:
        """Requests that keep a lock or a position try a refused token only once in an interval."""
        if may_fall_back and (previous := self._fallback(gateway)):
            if now() < self._next_trial:
                return Snapshot(previous, self.current.tls)
            self._next_trial = now() + _TRIAL_INTERVAL
        return self.current

    def _fallback(self, gateway: object) -> str:
        if self.current.token != self._refused or now() < self._next_fallback.get(gateway, 0):
            return ""
        return self._earlier if self._accepted == self._refused else self._accepted

    def note_response(self, gateway: object, token: str, failure: Failure | None = None) -> bool:
        """Return whether the token was refused, and choose() can fall back to another."""
        if not failure or (failure.status and failure.http_status == 409):
            # A late response must not restore an older token.
            if token != self._accepted and (token == self.current.token or not self._accepted):
                self._accepted, self._earlier = token, self._accepted
            if token == self._refused:
                self._refused = ""
        elif failure.is_unauthenticated and failure.http_status and self._accepted:
            if token != self.current.token:
                if token == self._fallback(gateway):
                    self._next_fallback[gateway] = now() + _TRIAL_INTERVAL
                return True
            if token not in (self._refused, self._accepted):
                text = f"a new bearer token was refused; the previous one stays in use: {failure}"
                self._workers.run(lambda: _warn(text))
            self._refused, self._next_trial = token, now() + _TRIAL_INTERVAL
            return bool(self._fallback(gateway))
        return False

    def read_if_due(self) -> None:
        if self.has_files and not self._is_reading and now() >= self._due:
            self.read_soon()

    def read_soon(self) -> asyncio.Future[None]:
        """The result completes after a read that begins after this call."""
        done = self._next_read = self._next_read or asyncio.get_running_loop().create_future()
        if not self._is_reading:
            self._due = now() + _READ_INTERVAL
            self._workers.run(lambda: self._read_in_thread(done))
            self._is_reading, self._next_read = True, None
        return done

    async def await_read(self) -> None:
        if self.has_files:
            read = self.read_soon()
            while not read.done() and self._is_reading and not self._is_blocked():
                await asyncio.wait([read], timeout=_READ_SECONDS / 8)

    def _is_blocked(self) -> bool:
        return any(now() - source.opened_at >= _READ_SECONDS for source in self._sources)

    def _read_in_thread(self, done: asyncio.Future[None]) -> None:
        try:
            warnings = [source.update() for source in self._sources]
            with contextlib.suppress(OSError):  # no descriptor is free; the next read tries again
                self._update_snapshot()
        finally:
            with contextlib.suppress(RuntimeError):  # the client is closed
                done.get_loop().call_soon_threadsafe(self._end_read, done)
        _warn(*filter(None, warnings))

    def _end_read(self, done: asyncio.Future[None]) -> None:
        self._is_reading = False
        done.set_result(None)
        if self._next_read:
            self.read_soon()

    def _update_snapshot(self) -> None:
        token, ca, pair = (source.texts for source in self._sources)
        tls = self.current.tls if self._tls_texts == (ca, pair) else new_context(ca, pair)
        if tls is not self.current.tls:
            self.tls_changed_at = now()
        self.current, self._tls_texts = Snapshot(token[0] if token else self.current.token, tls), (ca, pair)


def _warn(*warnings: str) -> None:
    allow_waits()  # a logging handler may call the client
    for warning in warnings:
        log.warn("%s", warning)


def _open_sources(settings: WebSettings, uses_tls: bool) -> tuple[str, list[Source]]:
    """Return the fixed token, if any, and the sources of the token, the CA and the certificate."""
    try:
        token, token_paths = _choose_token(settings)
        ca_paths, pair_paths = _choose_tls_files(settings, uses_tls)
        return token, [token_source(token_paths), ca_source(ca_paths), pair_source(pair_paths)]
    except ValueError as error:
        raise Misuse("creating a client", text=str(error)) from None


def _choose_token(settings: WebSettings) -> tuple[str, dict[str, FilePath]]:
    """Return the token or its file. Either argument replaces both variables."""
    token, path, setting = settings.bearer_token, settings.bearer_token_file, "bearer_token_file"
    if token is not None and not isinstance(token, str):
        raise TypeError(f"bearer_token must be a string, not {type(token).__name__}")
    other = "bearer_token"
    if token is None and path is None:
        other, setting = "LOCKD_BEARER_TOKEN", "LOCKD_BEARER_TOKEN_FILE"
        token, path = os.environ.get(other), os.environ.get(setting, "").strip() or None
    token = (token or "").strip("\ufeff \t\r\n")
    if token and path is not None:
        raise ValueError(f"both {other} and {setting} are set; remove one")
    if not token.isprintable():
        raise ValueError("the bearer token contains a control character; copy it again")
    return token, _given(**{setting: path})


def _choose_tls_files(settings: WebSettings, uses_tls: bool) -> tuple[dict[str, FilePath], dict[str, FilePath]]:
    """Return the file of the CA, and those of the certificate and key."""
    ca, pair = _given(ca_file=settings.ca_file), _given(cert_file=settings.cert_file, key_file=settings.key_file)
    if (tls := settings.ssl_context) is not None:
        if not hasattr(tls, "wrap_bio") or tls.protocol == ssl.PROTOCOL_TLS_SERVER:
            raise TypeError("ssl_context must be an SSLContext for a client; use ssl.create_default_context()")
        if ca or pair:
            raise ValueError("ssl_context cannot be combined with ca_file, cert_file or key_file; remove it")
    elif uses_tls and not ca and (path := os.environ.get("LOCKD_TLS_CA", "").strip()) not in ("", "off"):
        ca = {"LOCKD_TLS_CA": path}
    if pair and settings.cert_file is None:
        raise ValueError("key_file is given without a certificate; add cert_file")
    return ca, pair


def _given(**paths: FilePath | None) -> dict[str, FilePath]:
    return {setting: path for setting, path in paths.items() if path is not None}
