# SPDX-License-Identifier: Apache-2.0
"""lockd with clients that do not wait for their releases."""

from sidebyside.services.lockd import Lockd


class LockdNowait(Lockd):
    """The cluster is that of the service lockd. Only the load differs."""

    name = "lockd-nowait"
    settings = "defaults, with metrics; clients release with LOCKD_RELEASE_NOWAIT"

    def load_flags(self) -> dict[str, object]:
        return {**super().load_flags(), "api": "nowait"}
