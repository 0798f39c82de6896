# SPDX-License-Identifier: Apache-2.0
"""The private back end that uses lockd-web instead of the C library.

It follows the rules for the HTTP packages in tests/conformance/README.md, without batches. Each client has one thread
with its own event loop, which runs the jobs, the requests and the renewals. That thread calls no code of the program,
not even a logging handler. For finalizers, see core/internal_threads.py.
"""

from __future__ import annotations

from functools import partial

from lockd.backend import Backend, WebSettings
from lockd.errors import Misuse
from lockd.web.engine import WebEngine
from lockd.web.gateways import Gateways
from lockd.web.holder import WebHolderRead, WebObservation
from lockd.web.lock import WebLockRequest
from lockd.web.named_lease import WebLeaseAcquire, WebLeaseState, WebLeaseWithdrawal
from lockd.web.renewed_lease import Renewals

_ALTERNATIVES = {
    "session": "lock(), lead() or acquire_lease()",
    "watch": "observe() or the gateway's route /v1/watch",
    "list_locks": "holder() or the gateway's route /v1/locks",
    "list_sessions": "the gateway's route /v1/sessions",
}


class WebBackend(Backend):
    def __init__(self, urls: str, settings: WebSettings, *, for_asyncio: bool, parent: Gateways | None = None) -> None:
        gateways = Gateways(urls, settings, parent)
        self._reopen = partial(WebBackend, urls, settings, for_asyncio=for_asyncio, parent=gateways)
        self.engine = engine = WebEngine(gateways, for_asyncio)
        self.new_request = partial(WebLockRequest, engine, Renewals(engine))
        self.new_lease_acquire = partial(WebLeaseAcquire, engine)
        self.new_lease_state = partial(WebLeaseState, engine)
        self.new_withdrawal = partial(WebLeaseWithdrawal, engine)
        self.new_holder_read = partial(WebHolderRead, engine)
        self.new_observation = partial(WebObservation, engine)

    def reopen(self) -> Backend:
        return self._reopen()

    def check_supports(self, method: str) -> None:
        raise Misuse(f"calling {method}()", text=f"it is not available over HTTP; use {_ALTERNATIVES[method]}, or "
                                                 "connect to the nodes with the C library, on Linux")
