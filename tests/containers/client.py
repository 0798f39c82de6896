# SPDX-License-Identifier: Apache-2.0
"""The clients of a deployment. They run beside the containers, with a DNS server of the test's choice."""
import re
import subprocess
import tempfile
import time
from pathlib import Path

from shell import FILES, SOURCE, Shell, confirm, report

TTL_S = 10  # The default of every client.
PRINT_TOKEN = 'echo "granted $LOCKD_TOKEN"'
ELECTIONS = {"go": f"'{FILES}/election'", "java": f"java -XX:TieredStopAtLevel=1 -cp '{FILES}/classes' Election",
             "node": f"node '{SOURCE}/examples/election/election.js'"}
REDIS_PROGRAM = """import os, sys, time, redis
ca = os.environ.get("LOCKD_TLS_CA")
tls = {"ssl": True, "ssl_ca_certs": ca, "ssl_check_hostname": True} if ca else {}
gateways = redis.Sentinel([(sys.argv[1], 7379)], sentinel_kwargs=tls)
# A healthy gateway may still wait for DNS, and reports the master as down until it has reached the cluster.
while gateways.sentinels[0].sentinel_masters()["mymaster"]["is_sdown"]:
    time.sleep(1)
with gateways.master_for("mymaster", password=os.environ.get("LOCKD_BEARER_TOKEN"), **tls).lock("job", timeout=30):
    pass
"""


class Client:
    """A client takes its bearer token and its certificates from the shell's variables."""

    def __init__(self, shell: Shell, endpoints: str, dns: str = "127.0.0.1") -> None:
        self.shell, self.endpoints = shell, endpoints
        resolver = Path(tempfile.mkdtemp()) / "resolv.conf"
        search = "search another.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n"
        resolver.write_text(f"nameserver {dns}\n" + (search if endpoints.endswith(".svc") else ""))
        self.prefix = (f"unshare --mount sh -c 'mount --bind {resolver} /etc/resolv.conf && exec \"$@\"' sh "
                       f"env LOCKD_ENDPOINTS={endpoints} ")

    def use_certificate(self, directory: str, name: str) -> None:
        self.shell.run(f"cd {directory}; LOCKD_TLS_CA=$PWD/ca.crt SSL_CERT_FILE=$PWD/ca.crt\n"
                       f"LOCKD_TLS_CERT=$PWD/{name}.crt LOCKD_TLS_KEY=$PWD/{name}.key\n"
                       "[ ! -e token ] || LOCKD_BEARER_TOKEN=$(cat token)")

    def run(self, command: str, status=0, text: str = "") -> str:
        return self.shell.run(self.prefix + command, status, text)

    def url(self, host: str) -> str:
        return f"{'https' if 'LOCKD_TLS_CA' in self.shell.environment else 'http'}://{host}:7680"

    def start_cooldown(self, name: str) -> None:
        """A cooldown marks the cluster's state, because it survives a recovery and a restore."""
        self.run(f"lockctl lock {name} --once-per 9h --timeout 60s -- true")

    def verify_cooldown(self, name: str, exists: bool = True) -> None:
        self.run(f"lockctl why {name} --timeout 60s", 0 if exists else 1)

    def take(self, name: str = "job") -> int:
        """Acquires and releases a lock, and returns the fencing token."""
        return int(re.findall(r"granted (\d+)", self.run(f"lockctl lock {name} --wait 3m -- sh -c '{PRINT_TOKEN}'"))[0])

    def grants(self) -> str:
        """Returns every lock with its fencing token and its holder."""
        return self.run("lockctl ls --output name,token,label --timeout 60s")

    def http_status(self, host: str, token: str = "$LOCKD_BEARER_TOKEN", options: str = "") -> int:
        return int(self.run(f'curl -s -m 30 -o /dev/null -w %{{http_code}} -H "Authorization: Bearer {token}" '
                            f"{options} {self.url(host)}/v1/locks", None))

    def verify_refusal(self, web: list[str], redis: list[str], token: str = "") -> None:
        for host in web:
            output = self.run(f"LOCKD_BEARER_TOKEN={token} LOCKD_GATEWAYS={self.url(host)} "
                              f"{ELECTIONS['go']} a b true", 1)
            assert "bearer token" in output, output
        for host in redis:
            output = self.run(f"LOCKD_BEARER_TOKEN={token} /usr/bin/python3 - {host}", 1, REDIS_PROGRAM)
            assert re.search("Authentication required|only its own host|WRONGPASS|invalid username", output), output

    def verify_gateways(self, web: list[str], redis: list[str]) -> None:
        for host in web:
            self.run(f"LOCKD_GATEWAYS={self.url(host)} {ELECTIONS['go']} a b true")
        for host in redis:
            self.run(f"/usr/bin/python3 - {host}", text=REDIS_PROGRAM)
        self.verify_refusal(web, redis)
        if "LOCKD_TLS_CA" in self.shell.environment:
            assert "TLS" in self.run("env -u LOCKD_TLS_CA -u LOCKD_TLS_CERT -u LOCKD_TLS_KEY lockctl ls", 69)
        report("each gateway grants a lock, and only to the user")

    def verify_service_names(self, curl_options: str) -> None:
        """The certificates and the gateways must accept each name by which a pod finds the client Service."""
        labels = self.endpoints.split(".")
        search = f"LOCALDOMAIN='{labels[1]}.svc.cluster.local svc.cluster.local cluster.local'"
        for name in labels[0], ".".join(labels[:2]), self.endpoints, f"{self.endpoints}.cluster.local":
            self.run(f"{search} lockctl --endpoints {name} --timeout 60s ls")
            self.run(f"{search} curl -fsS {curl_options} {self.url(name)}/v1/visitor")

    def back_up(self, block: str) -> None:
        """Takes a backup between two changes, for verify_restore()."""
        self.start_cooldown("before-backup")
        self.shell.run(block + 'test "$(stat -c %a "$BACKUP")" = 600')
        self.start_cooldown("after-backup")
        self.token_after_backup = self.take()

    def verify_restore(self) -> None:
        self.verify_cooldown("before-backup")
        self.verify_cooldown("after-backup", exists=False)
        assert self.take() > self.token_after_backup
        report("the cluster has the state of the backup, and greater fencing tokens")


class Holders:
    """lockctl and the election example of each language hold one lock each, with the default TTL."""

    def __init__(self, client: Client, gateways: list[str], languages=("go",)) -> None:
        """Each gateway is a host or a URL."""
        self.client, self.processes = client, {}
        urls = ",".join(host if "://" in host else client.url(host) for host in gateways)
        for kind in "lockctl", *languages:
            with tempfile.NamedTemporaryFile(prefix=f"{kind}-", delete=False) as output:
                log = Path(output.name)
                command = (f"lockctl lock {log.name} --wait 1m --" if kind == "lockctl" else
                           f"LOCKD_GATEWAYS={urls} {ELECTIONS[kind]} {log.name} value")
                self.processes[log] = subprocess.Popen(
                    f"exec {client.prefix}{command} sh -c '{PRINT_TOKEN}; exec sleep infinity'", shell=True,
                    env=client.shell.environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        confirm(f"clients of {client.endpoints} hold their locks", self.verify)

    def verify(self) -> bool:
        """Fails if a holder has lost its lock, and returns whether all have acquired theirs."""
        for log, process in self.processes.items():
            assert process.poll() is None and "stopped leading" not in log.read_text(), \
                f"{log.name} at {self.client.endpoints} lost its lock:\n{log.read_text()}"
        return all("granted" in log.read_text() for log in self.processes)

    def verify_and_release(self) -> None:
        time.sleep(TTL_S + 2)
        self.verify()
        for log, process in self.processes.items():
            self.client.run(f"lockctl lock {log.name} --try --timeout 60s -- true", 75)
            process.terminate()
            process.wait(timeout=60)
            (token,) = re.findall(r"granted (\d+)", log.read_text())
            assert self.client.take(log.name) > int(token)
        report(f"clients of {self.client.endpoints} have kept their locks")


def verify_voters(shell: Shell, lockctl: str, count: int) -> None:
    """Checks that the cluster is healthy, and that its members are the voters 1 to `count`."""
    shell.run(f"{lockctl} health --wait 2m")
    members = shell.run(f"{lockctl} cluster members --timeout 60s")
    roles = dict(re.findall(r"^ *(\d+) +(\S+)", members, re.MULTILINE))
    assert sorted(map(int, roles)) == [*range(1, count + 1)] and set(roles.values()) <= {"leader", "voter"}, members
    report(f"the cluster has {count} healthy voters")
