# SPDX-License-Identifier: Apache-2.0
"""Leases by name: locks that need no session, and that any process can renew or release."""

from __future__ import annotations

from typing import TYPE_CHECKING

from lockd.core.decorator_refusal import NoDecorator
from lockd.core.engine import GRACE
from lockd.core.internal_threads import is_internal
from lockd.core.named_lease import DEFAULT_TIMEOUT, LeaseBase, LeaseState
from lockd.core.signal_safe_context import Scope

if TYPE_CHECKING:
    from lockd.client import Client


class Lease(Scope, LeaseBase, NoDecorator):
    """A lease by name, from Client.acquire_lease() or Client.lease(). Leaving its `with` block releases it.

    Nothing renews the lease in the background. Call renew() before `remaining` reaches 0.
    """

    def __init__(self, client: Client, state: LeaseState) -> None:
        self._client, self._state = client, state
        self._exit_release = state.new_release(0, DEFAULT_TIMEOUT)
        super().__init__(state.engine, self._exit_release.send_unless_released)

    def renew(self, *, ttl: float | None = None, value: str | None = None, timeout: float | None = 10.0) -> None:
        """Restart the TTL. Optionally change the TTL or the value of an exclusive lease; the token stays the same.

        Raises NotHolder if the lease has ended, and Recalled if it was revoked. After any other error, `remaining` is
        still valid. A shorter TTL can take effect even then, which other processes that rely on the lease must know.
        """
        renewal = self._state.new_renewal(ttl, value, timeout)
        renewal.run(renewal.send, renewal.patience)

    def release(self, *, cooldown: float = 0, timeout: float | None = 10.0) -> None:
        """End the lease, and keep the lock unavailable for `cooldown` seconds.

        Raises NotHolder if the lease has already ended. After Deadline, repeat the call.
        """
        release = self._state.new_release(cooldown, timeout)
        release.run_release(release.send, release.patience)

    def _exited(self, error: BaseException | None) -> None:
        release = self._exit_release
        if not release.engine.is_forked():
            release.wait_for(release.is_done, release.patience if error is None else GRACE)
            if error is None and not is_internal():
                release.check()
