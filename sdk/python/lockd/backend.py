# SPDX-License-Identifier: Apache-2.0
"""Chooses a client's back end: the C library, or HTTP through lockd-web."""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple, Union

from lockd.core.attempt import Request
from lockd.core.engine import Engine
from lockd.core.lock_request import LockRequest
from lockd.core.named_lease import LeaseAcquire, LeaseOptions, LeaseState, LeaseWithdrawal
from lockd.core.read import HolderRead
from lockd.core.session_pool import SessionPool
from lockd.core.subscription import Subscription
from lockd.errors import Misuse
from lockd.library import library, to_bytes
from lockd.observation import ElectionSubscription, Event

if TYPE_CHECKING:
    from ssl import SSLContext as SSLContext
else:
    SSLContext = Any  # gevent cannot patch the module ssl once it has been imported

FilePath = Union[str, os.PathLike[str]]

_DOING = "creating a client"


class WebSettings(NamedTuple):
    """The arguments of Client that apply only to HTTP."""

    bearer_token: str | None
    ssl_context: SSLContext | None
    bearer_token_file: FilePath | None
    ca_file: FilePath | None
    cert_file: FilePath | None
    key_file: FilePath | None
    shuffle_gateways: bool
    allow_plaintext: bool


class Backend:
    """A client's engine, and the constructors of its operations."""

    engine: Engine
    new_request: Callable[..., Request]
    new_lease_acquire: Callable[[str, LeaseOptions], LeaseAcquire]
    new_lease_state: Callable[[str, int, str | None], LeaseState]
    new_withdrawal: Callable[[str, str, float | None], LeaseWithdrawal]
    new_holder_read: Callable[[str, float | None], HolderRead]
    new_observation: Callable[[str, int], Subscription[Event]]

    def check_supports(self, method: str) -> None:
        """Called by the methods of Client that need the C library."""

    def reopen(self) -> Backend:
        """Return a back end with the same settings for a forked child. Its engine has not been started."""
        raise NotImplementedError


class NativeBackend(Backend):
    def __init__(self, engine: Engine) -> None:
        self.engine, self.pool = engine, SessionPool(engine)
        self.new_request = partial(LockRequest, self.pool)
        self.new_lease_acquire = partial(LeaseAcquire, engine)
        self.new_lease_state = partial(LeaseState, engine)
        self.new_withdrawal = partial(LeaseWithdrawal, engine)
        self.new_holder_read = partial(HolderRead, engine)
        self.new_observation = partial(ElectionSubscription, engine)

    def reopen(self) -> Backend:
        return NativeBackend(self.engine.reopen())


def open_backend(
    native_engine: type[Engine],
    endpoints: str | None,
    owner: str | None,
    host: str | None,
    settings: WebSettings,
) -> Backend:
    """`native_engine` is Engine for the blocking API, and LoopEngine for asyncio."""
    urls = _find_gateways(endpoints)
    if urls is None:
        if any(value is not None for value in settings[:-2]):  # the two switches have no effect
            raise Misuse(_DOING, text="the *_file arguments, bearer_token and ssl_context apply only to lockd-web; "
                                      "pass its URLs as the endpoints, or use variables such as LOCKD_BEARER_TOKEN "
                                      "and LOCKD_TLS_CA")
        if endpoints is None:  # a later change of the variable must not lead a reopened engine to another cluster
            endpoints = os.environ.get("LOCKD_ENDPOINTS") or None
        return NativeBackend(native_engine(endpoints, owner, host))
    if owner is not None or host is not None:
        raise Misuse(_DOING, text="lockd-web sets the owner and the host itself; remove them, and give locks a label")
    from lockd.web import WebBackend  # imports asyncio and ssl

    return WebBackend(urls, settings, for_asyncio=native_engine is not Engine)


def _find_gateways(endpoints: str | None) -> str | None:
    """Return their URLs, or None if the client connects to the nodes."""
    to_bytes(endpoints, "endpoints")
    configured = endpoints or os.environ.get("LOCKD_ENDPOINTS") or ""
    if re.search(r"(?i)(^|,)\s*https?://", configured):
        return configured
    if library is not None:
        return None
    if not endpoints and (urls := os.environ.get("LOCKD_GATEWAYS")):
        return urls
    remedy = "pass as the endpoints" if endpoints else "set LOCKD_GATEWAYS to"
    raise Misuse(_DOING, text=f"the lockd C library is not installed, so the client needs lockd-web; {remedy} a URL "
                              "such as https://HOST:7680, or on Linux install the native wheel or liblockd0")
