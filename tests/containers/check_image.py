# SPDX-License-Identifier: Apache-2.0
"""Runs the image alone on Podman."""
from client import Client
from shell import FILES, Shell, blocks


def image() -> None:
    shell = Shell(FILES / "source")
    shell.expect(blocks("The image")[0].split("\n", 1)[1], "my turn")  # images.py has run the first line.
    Client(shell, "127.0.0.1:7600").take()
    shell.expect("docker exec lockd lockd --version", "+g" + shell.run("git rev-parse HEAD")[:7])
    shell.run("docker exec lockd lockctl backup /var/lib/lockd/backup")
    libraries = shell.run("docker exec lockd sh -c 'ldd /usr/local/*bin/* /usr/local/lib/*.so* /usr/local/libexec/*/*'",
                          None)  # Some of the files are scripts.
    assert "libssl" in libraries and "not found" not in libraries, libraries
    assert shell.run("docker stop lockd >/dev/null; docker wait lockd") == "0\n"

    shell.run("docker run -d --name other --user 54321:0 --read-only --cap-drop ALL -p 127.0.0.1:7700:7600 "
              "--sysctl net.ipv6.conf.all.disable_ipv6=1 -v other:/var/lib/lockd lockd")
    Client(shell, "127.0.0.1:7700").take()
    shell.run("docker rm --force other lockd")
    shell.expect("docker run --rm --network none -e LOCKD_CONF_PEER='1 missing.test:7601 missing.test:7600' lockd",
                 "cannot listen on missing.test:7601", 1)
