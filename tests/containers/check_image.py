# SPDX-License-Identifier: Apache-2.0
"""Runs the image alone on Podman."""
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from client import ELECTIONS, PRINT_TOKEN, Client
from shell import FILES, SOURCE, Shell, blocks, confirm

PYTHON_LOCK = "import lockd, os; assert lockd.Client(os.environ['LOCKD_GATEWAYS']).lock('job', wait=60).valid"
REDIS_LOCK = "import redis, sys; assert redis.from_url(sys.argv[1]).lock('job', timeout=600).acquire(blocking=False)"


def check_laptop_clients(shell: Shell) -> None:
    client = Client(shell, "127.0.0.1:7600")
    for election in ELECTIONS.values():
        shell.expect(f"{election} a b sh -c '{PRINT_TOKEN}'", "granted")
    shell.run(f"PYTHONPATH='{SOURCE}/sdk/python' python3 -B -", text=PYTHON_LOCK)
    (url,) = re.findall(r"LOCKD_REDIS_URL=(\S+)", shell.run("docker logs lockd-dev"))
    shell.run(f"/usr/bin/python3 - {url}", text=REDIS_LOCK)
    shell.expect("docker exec lockd-dev lockctl ls", "redis/0/job")
    for host in "127.0.0.1", "localhost":
        shell.expect(f"curl -fsS {client.url(host)}/", "<html")
        assert client.http_status(host, options=f"-H 'Origin: {client.url(host)}'") == 200

    client.verify_refusal(["127.0.0.1"], ["127.0.0.1"])
    shell.expect("curl -fsS $LOCKD_GATEWAYS/v1/locks", "401", 22)
    assert set(re.findall(r"-> (.*):", shell.run("docker port lockd-dev"))) == {"127.0.0.1"}
    address = shell.run("docker inspect --format {{.NetworkSettings.IPAddress}} lockd-dev").strip()
    shell.expect(f": </dev/tcp/{address}/7600", "Connection refused", 1)


def check_laptop(options: str, stop: str) -> None:
    """lockctl is process 1, which gets no signal that it does not handle."""
    start, variables = blocks("Develop on a laptop", "COMPOSE")
    shell = Shell(FILES)
    with ThreadPoolExecutor() as pool:
        container = pool.submit(Shell(FILES).run, start.replace("docker run", f"docker run {options}"))
        try:
            confirm("lockctl dev has started",
                    lambda: container.done() or "dev: ready" in shell.run("docker logs lockd-dev", None))
            shell.run(variables)
            check_laptop_clients(shell)
        finally:
            shell.run(f"docker {stop} lockd-dev", None)
            container.result()


def check_issuer_keys(endpoint: str) -> None:
    """With any user ID and a read-only root, lockd-web fetches keys, and keeps them for the next container."""
    shell = Shell(Path("issuer").resolve())
    shell.directory.mkdir()
    shell.run("docker run --rm --entrypoint grep lockd -q CERTIFICATE /etc/ssl/certs/ca-certificates.crt")
    shell.run("install -m 640 /dev/stdin users",
              text="user = app 0123456789abcdef\nissuer = ci https://issuer.test -\njwt = app ci job\n")

    def serves(what: str) -> None:
        shell.run("docker run -d --name web --user 54321:0 --read-only --read-only-tmpfs=false --cap-drop ALL "
                  "--network host --add-host issuer.test:127.0.0.1 -v web:/var/lib/lockd -v $PWD/users:/users:ro "
                  "-v $PWD/ca.crt:/etc/ssl/certs/ca-certificates.crt:ro --entrypoint lockd-web lockd "
                  f"--users /users --listen 127.0.0.1:7780 --endpoints {endpoint}")
        request = 'curl -s -m 30 -H "Authorization: Bearer $(cat token)" http://127.0.0.1:7780/v1/visitor'
        confirm(what, lambda: "ci:job" in shell.run(request, None))
        shell.run("docker kill web; docker rm web")

    issuer = subprocess.Popen(["python3", "-B", SOURCE / "tests/integration/packaging/issuer.py", shell.directory])
    try:
        confirm("the issuer has started", (shell.directory / "token").exists)
        shell.run("chmod 644 ca.crt")
        serves("lockd-web has fetched the keys")
    finally:
        issuer.kill()
        issuer.wait()
    serves("a new container has the keys while the issuer is down")


def image() -> None:
    shell = Shell(FILES / "source")
    # images.py has run the first line.
    shell.expect(blocks("The image", "COMPOSE")[0].split("\n", 1)[1], "my turn")
    Client(shell, "127.0.0.1:7600").take()
    shell.expect("docker exec lockd lockd --version", "+g" + shell.run("git rev-parse HEAD")[:7])
    shell.run("docker exec lockd lockctl backup /var/lib/lockd/backup")
    libraries = shell.run("docker exec lockd sh -c 'ldd /usr/local/*bin/* /usr/local/lib/*.so* /usr/local/libexec/*/*'",
                          None)  # Some of the files are scripts.
    assert "libssl" in libraries and "not found" not in libraries, libraries
    assert shell.run("docker stop lockd >/dev/null; docker wait lockd") == "0\n"

    shell.expect("docker run --rm lockd", "tls = off", 64)
    shell.run("docker run -d --name other --user 54321:0 --read-only --cap-drop ALL -p 127.0.0.1:7700:7600 "
              "--sysctl net.ipv6.conf.all.disable_ipv6=1 -v other:/var/lib/lockd -e LOCKD_CONF_TLS=off lockd")
    Client(shell, "127.0.0.1:7700").take()
    check_issuer_keys("127.0.0.1:7700")
    shell.run("docker rm --force other lockd")
    check_laptop("", "kill --signal INT")
    check_laptop("--user 54321:0 --read-only --read-only-tmpfs=false --tmpfs /tmp --cap-drop ALL "
                 "--sysctl net.ipv6.conf.all.disable_ipv6=1", "stop")
    shell.expect("docker run --rm --network none -e LOCKD_CONF_TLS=off "
                 "-e LOCKD_CONF_PEER='1 missing.test:7601 missing.test:7600' lockd",
                 "cannot listen on missing.test:7601", 1)
