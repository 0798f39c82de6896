# SPDX-License-Identifier: Apache-2.0
"""The second lockd build of --compare.

Its server and shared library run under this build's load generator, so both builds receive the same load.
"""

from pathlib import Path

from sidebyside.services.lockd import Lockd, LockdTls
from sidebyside.system.process import Failure

REQUIRED_FILES = ("lockd/lockd", "cli/lockctl", "client-lib/liblockd.so.0")


def as_build_tree(other: Path, links: Path) -> Path:
    """Returns `other` if it is a build tree. For an installation prefix, creates such a tree of links."""
    if (other / REQUIRED_FILES[0]).exists():
        return other
    for file in (*REQUIRED_FILES, "web/lockd-web", "gateways/redis/lockd-redis"):
        link = links / file
        found = [path for place in ("*bin", "lib*", "lib/*") for path in other.glob(f"{place}/{link.name}")]
        if not found:
            raise Failure(f"{other} has no {link.name}; give a build tree or an installation prefix")
        link.parent.parent.mkdir(parents=True, exist_ok=True)
        link.parent.symlink_to(found[0].parent)
    return links


class OtherLockd(Lockd):
    """Workloads treat it as lockd, and the tables give it a separate column."""

    label_prefix = "other-"
    build = Path()

    def load_environment(self) -> dict[str, str]:
        return {**super().load_environment(), "LD_LIBRARY_PATH": str(self.build / "client-lib")}


class OtherLockdTls(OtherLockd, LockdTls):
    """The second build with tls = require."""
