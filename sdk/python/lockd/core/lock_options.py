# SPDX-License-Identifier: Apache-2.0
"""The arguments of Client.lock() and Client.lead(). They are checked on the caller's thread, as a job cannot raise."""

from __future__ import annotations

from collections.abc import Sequence

from lockd.core.claim_with_options import check_permits
from lockd.errors import Misuse, about
from lockd.library import check_seconds, to_bytes, to_cooldown_ms, to_ms

_DEFAULT_TTL = 10.0  # the cluster's minimum can be higher


class LockOptions:
    def __init__(
        self,
        names: tuple[str, ...],
        value: str | None,
        ttl: float | None,
        label: str | None,
        margin: float | None,
        lock_delay: float,
        max_hold: float,
        release_nowait: bool = False,
        shared: bool = False,
        permits: tuple[int, int] | None = None,
        once_per: float | None = None,
    ) -> None:
        for name in names:
            if to_bytes(name, "a name") is None:
                raise TypeError("a name must be a string, not None")
        for text, what in (value, "value"), (label, "label"):
            to_bytes(text, what)
        self.lock_delay_ms = to_cooldown_ms(lock_delay, "lock_delay")
        self.max_hold_ms = to_cooldown_ms(max_hold, "max_hold")
        if ttl is not None and to_ms(ttl, "ttl") == 0:
            raise ValueError(f"ttl must be a number of seconds above 0, not {ttl!r}")
        # The remaining lease of a healthy session falls to about two thirds of the TTL before each renewal.
        margin_max = (ttl or _DEFAULT_TTL) / 2
        check_seconds(margin, "margin")
        if margin is not None and not 0 <= margin <= margin_max:
            raise ValueError(f"margin must be from 0 to half of the TTL ({margin_max} seconds), not {margin!r}")
        if permits is not None:
            permits = check_permits(permits)
            if shared:
                raise ValueError("shared and permits cannot be combined; pass only one of them")
        self.names, self.value, self.margin = names, value, margin
        self.release_nowait, self.shared, self.permits = release_nowait, shared, permits
        self.period_ms = 0 if once_per is None else self._check_period(once_per)
        self.session_key = ttl, label
        self.subject = about(f"the lock{'s' if names[1:] else ''} {', '.join(map(repr, names))}", names[0])
        if len(set(names)) < len(names):
            raise Misuse(self.subject.after("acquiring"), text="a name is listed twice; give distinct names")

    def check_wait(self, wait: float | None) -> float | None:
        """Return the wait limit that applies."""
        to_ms(wait, "wait")
        if self.period_ms and wait:
            raise ValueError("once_per skips the job instead of waiting; remove wait, or use timeout")
        return 0 if self.period_ms else wait

    def _check_period(self, once_per: float) -> int:
        period_ms = to_cooldown_ms(once_per, "once_per")
        if period_ms == 0:
            raise ValueError(f"once_per must be a number of seconds above 0, not {once_per!r}")
        if self.shared or self.permits:
            raise ValueError("once_per needs an exclusive lock; remove shared and permits")
        if self.release_nowait:
            raise ValueError("once_per waits for the confirmation of its cooldown; remove release_nowait")
        return period_ms


def to_names(name: str | Sequence[str]) -> tuple[str, ...]:
    """Any other type is returned as one name, which LockOptions refuses."""
    if isinstance(name, (str, bytes)) or not isinstance(name, Sequence):
        return (name,)
    if not name:
        raise ValueError("the list of names is empty; pass at least one name")
    return tuple(name)
