# SPDX-License-Identifier: Apache-2.0
"""Checks the image without a manifest."""
from client import Client
from runtime import Container, Runtime


def check(runtime: Runtime) -> None:
    assert runtime.uid != 0 and runtime.gid != 0
    (path,) = runtime.image["Volumes"]
    owner = (runtime.root / path.lstrip("/")).stat()

    node = Container(runtime, "single", {},
                     mounts=[(runtime.volume("single", owner.st_uid, owner.st_gid, 0o755), path)])
    Client(runtime, f"{node.address}:7600").take()
    assert node.execute("lockd", "--version").stdout.endswith("+g0123abc\n"), "the version lacks run.sh's COMMIT"
    backup = node.execute("lockctl", "backup", f"{path}/backup")
    assert backup.returncode == 0, backup.stderr
    libraries = node.execute("sh", "-c", "ldd /usr/local/*bin/* /usr/local/lib/*.so* /usr/local/libexec/lockd/*")
    assert "libssl" in libraries.stdout and "not found" not in libraries.stdout, libraries.stdout
    node.terminate()
    assert node.remove() == 0, node.log()

    node = Container(runtime, "unnamed", {"LOCKD_CONF_PEER": "1 missing.test:7601 missing.test:7600"},
                     mounts=[(runtime.volume("unnamed", owner.st_uid, owner.st_gid, 0o755), path)])
    assert node.remove() == 1 and "cannot listen on missing.test:7601" in node.log(), node.log()
    print("ok: a node gives up if its name never resolves")
