# SPDX-License-Identifier: Apache-2.0
"""The second lockd build of --compare.

Its server and shared library run under this build's load generator, so both builds receive the same load.
"""

from pathlib import Path

from sidebyside.services.lockd import Lockd, LockdTls

REQUIRED_FILES = ("lockd/lockd", "cli/lockctl", "client-lib/liblockd.so.0")


class OtherLockd(Lockd):
    """Workloads treat it as lockd, and the tables give it a separate column."""

    label_prefix = "other-"
    build = Path()

    def load_environment(self) -> dict[str, str]:
        return {**super().load_environment(), "LD_LIBRARY_PATH": str(self.build / "client-lib")}


class OtherLockdTls(OtherLockd, LockdTls):
    """The second build with tls = require."""
