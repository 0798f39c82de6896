# SPDX-License-Identifier: Apache-2.0
"""Builds lockd's image and the other images of the Kubernetes scenarios, and saves them as images.tar."""
import shutil
from pathlib import Path

from shell import FILES, SOURCE, Shell, blocks, report

IMAGE = "registry.example.com/lockd:VERSION"
RELEASE, RELEASE_COMMIT = "0.9.0", "40b5f75"
RELEASED_IMAGE = f"registry.example.com/lockd:{RELEASE}"
PYTHON_IMAGE = "registry.example.com/payments:1"
APPLICATION_IMAGE = "registry.example.com/my-app:1"
RELEASED = """FROM lockd
COPY old/lockd/lockd /usr/local/sbin/
COPY old/cli/lockctl old/web/lockd-web old/gateways/redis/lockd-redis /usr/local/bin/
COPY old/client-lib /usr/local/old
ENV LD_LIBRARY_PATH=/usr/local/old
"""
UNPACK_RELEASE = f"""tar -xf '{SOURCE}/tests/released/{RELEASE}.tar.xz' old
git -C '{SOURCE}' archive {RELEASE_COMMIT} containers | tar -xC old
"""
RELEASED_LOCKCTL = "LD_LIBRARY_PATH=$PWD/old/client-lib old/cli/lockctl"
# This image has no C library, no /bin/sh and no user database.
APPLICATION = "FROM scratch\nCOPY busybox my-app /\nUSER 54321\n"
PYTHON = """FROM debian:12-slim
RUN apt-get update && apt-get install -y --no-install-recommends python3
COPY lockd /usr/lib/python3/dist-packages/lockd
USER 54321
"""
PROGRAM = '#!/busybox sh\necho "token $LOCKD_TOKEN"\n[ "$1" = report ] || exec /busybox sleep 3600\n'


def build() -> None:
    shell = Shell(FILES / "source")
    shutil.rmtree(shell.directory, ignore_errors=True)
    shell.directory.mkdir()
    shell.run(f"git clone --quiet --shared --no-checkout '{SOURCE}' .\n"
              f"tar -cC '{SOURCE}' --exclude=./.git --exclude=./build --exclude=node_modules . | tar -x")
    shell.run(blocks("The image", "COMPOSE")[0].splitlines()[0], seconds=3600)
    report("the image is built")

    shell = Shell(Path("context").resolve())
    shell.directory.mkdir()
    shell.run(UNPACK_RELEASE)
    rename, copy = blocks("The static lockctl", "INSTALL")
    shell.run(f"cp $(command -v busybox) '{FILES}'/static/* .\n"
              f"tar -cC '{SOURCE}/sdk/python' --exclude=lockd/lib lockd | tar -x\n"
              f"{rename}install /dev/stdin my-app", text=PROGRAM)
    images = {RELEASED_IMAGE: RELEASED, PYTHON_IMAGE: PYTHON,
              APPLICATION_IMAGE: APPLICATION + copy + blocks("One active container")[0],
              "localhost/pause:1": APPLICATION + 'ENTRYPOINT ["/busybox", "sleep", "100000"]'}
    for name, definition in images.items():
        shell.run(f"cat >Containerfile; podman build --tag {name} .", text=definition)
    shell.run(f"podman tag lockd {IMAGE}\n"
              f"podman save --quiet --multi-image-archive {IMAGE} {' '.join(images)} >'{FILES}/images.tar'")
