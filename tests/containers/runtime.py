# SPDX-License-Identifier: Apache-2.0
"""Runs the image without a container engine: each container gets its own namespaces, an address on a bridge and a
read-only root. The caller must be root in private network, mount and PID namespaces; destroying them cleans up."""
import itertools
import json
import os
import signal
import subprocess
import time
from pathlib import Path
from typing import Callable, Optional, Sequence

GATEWAY = "10.77.0.1"

# The arguments are the image's root, the container's directory, the host name, the volume, its path and the command.
ENTER = """set -e
root=$2/root
mount --bind -o ro "$1" "$root"
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev"
mount --bind "$2/hosts" "$root/etc/hosts"
mount --bind "$2/resolv.conf" "$root/etc/resolv.conf"
hostname "$3"
[ -z "$4" ] || mount --bind "$4" "$root$5"
shift 5
exec chroot "$root" "$@"
"""


def run(*command: str) -> str:
    result = subprocess.run(command, capture_output=True, text=True, timeout=300)
    assert result.returncode == 0, f"{' '.join(command)}: exit {result.returncode}\n{result.stdout}{result.stderr}"
    return result.stdout


def eventually(what: str, condition: Callable[[], object], seconds: float = 120) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, f"timed out: {what}"
        time.sleep(0.2)
    print(f"ok: {what}", flush=True)


class Runtime:
    """The image, the network and its DNS server."""

    def __init__(self, work: Path, root: Path) -> None:
        self.work, self.root = work, root
        self.image = json.loads((work / "image.json").read_text())["OCIv1"]["config"]
        self.uid, self.gid = map(int, self.image["User"].split(":"))
        self.serials = itertools.count(2)
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", "pods", "address", "02:00:00:00:00:01", "up", "type", "bridge")
        run("ip", "address", "add", f"{GATEWAY}/24", "dev", "pods")
        self.records = work / "records"
        self.records.write_text("")
        self.dns = self.spawn("dnsmasq", "dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts",
                              "--local=/#/", f"--addn-hosts={self.records}", f"--listen-address={GATEWAY}",
                              "--bind-interfaces")
        eventually("the DNS server runs", lambda: "read " in (work / "dnsmasq.log").read_text())

    def spawn(self, name: str, *command: str) -> subprocess.Popen:
        with open(self.work / f"{name}.log", "w") as log:
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def publish(self, records: Sequence[tuple[str, str]]) -> None:
        """Replaces the DNS records with these pairs of address and name."""
        text = "".join(f"{address} {name}\n" for address, name in sorted(records))
        if text != self.records.read_text():
            self.records.write_text(text)
            self.dns.send_signal(signal.SIGHUP)

    def volume(self, name: str, uid: int, gid: int, mode: int) -> Path:
        path = self.work / f"volume-{name}"
        if not path.exists():
            (path / "lost+found").mkdir(mode=0o700, parents=True)
            os.chown(path, uid, gid)
            path.chmod(mode)
        return path


class Container:
    """Runs `command`, or the image's entry point, as process 1 with the image's user and without capabilities."""

    def __init__(self, runtime: Runtime, hostname: str, environment: dict[str, str], command: Sequence[str] = (),
                 mount: tuple[object, str] = ("", ""), search: str = "", address: Optional[str] = None,
                 aliases: str = "", dns: bool = True) -> None:
        serial = next(runtime.serials)
        self.name = f"c{serial}"
        self.address = address or f"10.77.0.{serial}"
        self.log_path = runtime.work / f"{hostname}.{serial}.log"
        directory = runtime.work / self.name
        (directory / "root").mkdir(parents=True)
        (directory / "hosts").write_text(f"127.0.0.1 localhost\n{self.address} {aliases} {hostname}\n")
        (directory / "resolv.conf").write_text(
            f"nameserver {GATEWAY if dns else '127.0.0.1'}\n" +
            (f"search {search}\noptions ndots:5\n" if search else ""))
        run("ip", "netns", "add", self.name)
        # A reused address keeps its MAC address, so that no ARP cache becomes stale.
        mac = f"02:00:00:00:00:{int(self.address.split('.')[-1]):02x}"
        run("ip", "link", "add", self.name, "master", "pods", "up", "type", "veth",
            "peer", "eth0", "address", mac, "netns", self.name)
        run("ip", "-n", self.name, "address", "add", f"{self.address}/24", "dev", "eth0")
        for link in "lo", "eth0":
            run("ip", "-n", self.name, "link", "set", link, "up")
        self.as_user = ["setpriv", f"--reuid={runtime.uid}", f"--regid={runtime.gid}", "--clear-groups",
                        "--no-new-privs", "--bounding-set=-all", "env", "-i", *runtime.image["Env"],
                        *(f"{name}={value}" for name, value in environment.items())]
        self.process = runtime.spawn(
            self.log_path.stem, "ip", "netns", "exec", self.name, "unshare", "--mount", "--uts", "--pid", "--fork",
            "sh", "-c", ENTER, "enter", str(runtime.root), str(directory), hostname, str(mount[0]), mount[1],
            *self.as_user, *(command or runtime.image["Entrypoint"]))

    def log(self) -> str:
        return self.log_path.read_text()

    def pid(self) -> int:
        return int(run("pgrep", "--parent", str(self.process.pid)))

    def execute(self, *command: str) -> subprocess.CompletedProcess:
        return subprocess.run(["nsenter", f"--target={self.pid()}", "--all", "--root", "--wd", *self.as_user, *command],
                              capture_output=True, text=True, timeout=60)

    def terminate(self) -> None:
        os.kill(self.pid(), signal.SIGTERM)

    def remove(self) -> int:
        """Waits for the exit status. Afterwards, packets to the container's address are lost."""
        status = self.process.wait(timeout=90)
        run("ip", "link", "delete", self.name)
        run("ip", "netns", "delete", self.name)
        return status
