# SPDX-License-Identifier: Apache-2.0
"""Reads and validates the files of a bearer token, a CA, and a certificate with its key. These calls can block."""

from __future__ import annotations

import contextlib
import copy
import math
import os
import re
import ssl
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NoReturn

from lockd.backend import FilePath
from lockd.core.clock import now
from lockd.core.green_threads import begin_turn, end_turn

_BYTES_MAX = 4 << 20
_REPORT_SECONDS = 1.5  # a certificate and its key are often replaced one after the other


class Source:
    """The files of one credential, by the names of their settings. `texts` are their last valid contents."""

    def __init__(self, check: Callable[..., object], remedy: str, paths: dict[str, FilePath]) -> None:
        self.texts: tuple[str, ...] = ()
        self.opened_at = math.inf  # of the files that are being read
        self._check, self._remedy = check, remedy
        self._paths = {setting: Path(path).absolute() for setting, path in paths.items()}
        self._report_at: float | None = None  # None while the files are valid
        self._read()

    def copy(self) -> Source:
        source = copy.copy(self)
        source.opened_at = math.inf
        return source

    def update(self) -> str | None:
        """Return a warning, once, if the files have been unusable for a while."""
        try:
            self._read()
            self._report_at = None
        except ValueError as error:
            if self._report_at is None:
                self._report_at = now() + _REPORT_SECONDS
            elif now() >= self._report_at:
                self._report_at = math.inf
                return f"{error}; the client keeps the previous contents"
        return None

    def _read(self) -> None:
        try:
            texts = self._read_texts()
            if texts != self.texts:
                with _delaying_forks():
                    self._check(*texts)
                self.texts = texts
        except (OSError, ValueError) as error:
            settings = " and ".join(f"{setting}={path}" for setting, path in self._paths.items())
            raise ValueError(f"cannot read {settings}: {error}; {self._remedy}") from None

    def _read_texts(self) -> tuple[str, ...]:
        try:
            self.opened_at = now()
            return tuple(map(_read_text, self._paths.values()))
        finally:
            self.opened_at = math.inf


def token_source(paths: dict[str, FilePath]) -> Source:
    return Source(_check_token, "name a file that contains only the bearer token", paths)


def ca_source(paths: dict[str, FilePath]) -> Source:
    return Source(_trust, "name a file in PEM format", paths)


def pair_source(paths: dict[str, FilePath]) -> Source:
    return Source(lambda *texts: _load_pair(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), texts),
                  "name a certificate and its unencrypted key in PEM format", paths)


@contextlib.contextmanager
def _delaying_forks() -> Iterator[None]:
    try:
        begin_turn()
        yield
    finally:
        end_turn()


@_delaying_forks()
def new_context(ca: tuple[str, ...], pair: tuple[str, ...]) -> ssl.SSLContext:
    """The arguments are the texts of two sources."""
    context = _trust(*ca) if ca else ssl.create_default_context()
    if pair:
        _load_pair(context, pair)
    return context


def _read_text(path: Path) -> str:
    with path.open("rb") as file:
        data = file.read(_BYTES_MAX + 1)
    if len(data) > _BYTES_MAX:
        raise ValueError(f"{path.name} is larger than {_BYTES_MAX >> 20} MiB")
    if b"\0" in data:
        raise ValueError(f"{path.name} contains a NUL byte; expected UTF-8 text")
    if text := data.decode("utf-8", "replace").replace("\ufeff", "").strip(" \t\r\n"):
        return text
    raise ValueError(f"{path.name} is empty")


def _check_token(text: str) -> None:
    if not re.fullmatch("[!-~]{1,16384}", text):
        raise ValueError("expected UTF-8 text with one token of at most 16 KiB, "
                         "in printable ASCII and without the word Bearer")


def _to_pem(text: str) -> bytes:
    """OpenSSL takes a truncated or indented BEGIN line for a comment."""
    last_line = text.splitlines()[-1]
    blocks = len(re.findall("^-----BEGIN", text, re.MULTILINE))
    if "-----BEGIN".startswith(last_line) or not blocks == text.count("-----BEGIN") == text.count("-----END"):
        raise ValueError("a PEM block is incomplete or does not begin a line")
    return text.encode("ascii", "replace") + b"\n"


def _trust(ca: str) -> ssl.SSLContext:
    if "TRUSTED CERTIFICATE" not in ca:  # `cadata` would ignore it
        return ssl.create_default_context(cadata=_to_pem(ca).decode())
    with _as_file(ca) as path:
        return ssl.create_default_context(cafile=path)


def _load_pair(context: ssl.SSLContext, texts: tuple[str, ...]) -> None:
    def refuse_password() -> NoReturn:  # OpenSSL would prompt for it
        raise ValueError("the key is encrypted")

    with _as_file(texts[0]) as certificate, _as_file(texts[-1]) as key:
        context.load_cert_chain(certificate, key, refuse_password)


@contextlib.contextmanager
def _as_file(pem: str) -> Iterator[str]:
    """The module ssl loads a key only from a path, and the original file may have changed since it was checked."""
    with contextlib.ExitStack() as stack:
        if sys.platform == "linux" and hasattr(os, "memfd_create") and os.path.isdir("/proc/self/fd"):
            file = stack.enter_context(open(os.memfd_create("lockd"), "wb"))
            path = f"/proc/self/fd/{file.fileno()}"
        else:
            path = os.path.join(stack.enter_context(tempfile.TemporaryDirectory()), "pem")
        Path(path).write_bytes(_to_pem(pem))
        yield path
