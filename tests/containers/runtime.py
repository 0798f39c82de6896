# SPDX-License-Identifier: Apache-2.0
"""Runs the image without a container engine: each container gets its own namespaces, an address on a bridge and a
read-only root. The caller must be root in private network, mount and PID namespaces; destroying them cleans up."""
import itertools
import json
import os
import signal
import subprocess
from pathlib import Path
from typing import Callable, Optional, Sequence

from processes import PATIENCE, eventually

GATEWAY = "10.77.0.1"

# The arguments are the image's root, the container's directory, the host name and the command.
ENTER = """set -e
root=$2/root
mount --bind -o ro "$1" "$root"
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev"
mount --bind "$2/hosts" "$root/etc/hosts"
mount --bind "$2/resolv.conf" "$root/etc/resolv.conf"
hostname "$3"
while read -r source && read -r target; do mount --bind "$source" "$root$target"; done <"$2/mounts"
shift 3
exec chroot "$root" "$@"
"""


def run(*command: str) -> str:
    result = subprocess.run(command, capture_output=True, text=True, timeout=300)
    assert result.returncode == 0, f"{' '.join(command)}: exit {result.returncode}\n{result.stdout}{result.stderr}"
    return result.stdout


def confirm(what: str, condition: Callable[[], object], seconds: float = 2 * PATIENCE) -> None:
    """Waits for a step and reports it. A step can restart every container, and most conditions start programs."""
    eventually(condition, f"timed out: {what}", seconds, interval=0.2)
    print(f"ok: {what}", flush=True)


def resolver_configuration(search: str) -> str:
    return f"nameserver {GATEWAY}\n" + (f"search {search}\noptions ndots:5\n" if search else "")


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
        confirm("the DNS server runs", lambda: "read " in (work / "dnsmasq.log").read_text())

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
    """Runs `command`, or the image's entry point, as process 1 with the image's user and without capabilities.
    `mounts` are pairs of source and target. With `pod`, the container shares the network of that container."""

    def __init__(self, runtime: Runtime, hostname: str, environment: dict[str, str], command: Sequence[str] = (),
                 mounts: Sequence[tuple[Path, str]] = (), search: str = "", address: Optional[str] = None,
                 aliases: str = "", dns: bool = True, pod: Optional["Container"] = None,
                 groups: Sequence[str] = ()) -> None:
        serial = next(runtime.serials)
        self.pod = pod
        self.network: str = pod.network if pod else f"c{serial}"
        self.address: str = pod.address if pod else address or f"10.77.0.{serial}"
        self.log_path = runtime.work / f"{hostname}.{serial}.log"
        directory = runtime.work / f"c{serial}"
        (directory / "root").mkdir(parents=True)
        (directory / "hosts").write_text(f"127.0.0.1 localhost\n{self.address} {aliases} {hostname}\n")
        (directory / "resolv.conf").write_text(resolver_configuration(search) if dns else "nameserver 127.0.0.1\n")
        (directory / "mounts").write_text("".join(f"{source}\n{target}\n" for source, target in mounts))
        for source, target in mounts:
            point = runtime.root / target.lstrip("/")
            (point if source.is_dir() else point.parent).mkdir(parents=True, exist_ok=True)
            point.touch()
        if not pod:
            self.create_network()
        self.as_user = ["setpriv", f"--reuid={runtime.uid}", f"--regid={runtime.gid}",
                        f"--groups={','.join(groups)}" if groups else "--clear-groups",
                        "--no-new-privs", "--bounding-set=-all", "env", "-i", *runtime.image["Env"],
                        *(f"{name}={value}" for name, value in environment.items())]
        self.process = runtime.spawn(
            self.log_path.stem, "ip", "netns", "exec", self.network, "unshare", "--mount", "--uts", "--pid",
            "--fork", "sh", "-c", ENTER, "enter", str(runtime.root), str(directory), hostname,
            *self.as_user, *(command or runtime.image["Entrypoint"]))

    def create_network(self) -> None:
        run("ip", "netns", "add", self.network)
        # A reused address keeps its MAC address, so that no ARP cache becomes stale.
        mac = f"02:00:00:00:00:{int(self.address.split('.')[-1]):02x}"
        run("ip", "link", "add", self.network, "master", "pods", "up", "type", "veth",
            "peer", "eth0", "address", mac, "netns", self.network)
        run("ip", "-n", self.network, "address", "add", f"{self.address}/24", "dev", "eth0")
        for link in "lo", "eth0":
            run("ip", "-n", self.network, "link", "set", link, "up")

    def log(self) -> str:
        return self.log_path.read_text()

    def pid(self) -> int:
        return int(run("pgrep", "--parent", str(self.process.pid)))

    def inside(self, *command: str) -> list[str]:
        """Returns the arguments that run `command` in this container."""
        return ["nsenter", f"--target={self.pid()}", "--all", "--root", "--wd", *self.as_user, *command]

    def execute(self, *command: str) -> subprocess.CompletedProcess:
        return subprocess.run(self.inside(*command), capture_output=True, text=True, timeout=PATIENCE)

    def terminate(self) -> None:
        os.kill(self.pid(), signal.SIGTERM)

    def remove(self) -> int:
        """Waits for the exit status. Afterwards, packets to the container's address are lost."""
        status = self.process.wait(timeout=90)
        if not self.pod:
            run("ip", "link", "delete", self.network)
            run("ip", "netns", "delete", self.network)
        return status
