# SPDX-License-Identifier: Apache-2.0
"""Replaces the container engine for one compose project, and the `docker` commands that docs/CONTAINERS.md uses."""
import shlex
import shutil
import uuid
from pathlib import Path
from typing import Optional

from runtime import Container, Runtime, confirm

IDLE = ["sh", "-c", "trap 'exit 0' TERM; echo idle; sleep infinity & wait"]


class Engine:
    """`project` is the output of `docker-compose config`."""

    def __init__(self, runtime: Runtime, project: dict) -> None:
        self.runtime, self.project, self.services = runtime, project, project["services"]
        self.running: dict[str, Container] = {}
        self.one_off: Optional[Container] = None

    def publish(self) -> None:
        self.runtime.publish([(container.address, name) for name, container in self.running.items()])

    def volume(self, name: str) -> Path:
        return self.runtime.volume(name, self.runtime.uid, self.runtime.gid, 0o755)

    def entry_point(self, name: str) -> list[str]:
        return self.services[name].get("entrypoint") or self.runtime.image["Entrypoint"]

    def create(self, name: str, command: list[str]) -> Container:
        service = self.services[name]
        assert Path(service["build"]["context"], service["build"]["dockerfile"]).exists()
        assert not {"depends_on", "user"} & {key for key, value in service.items() if value}
        mounts = [(Path(volume["source"]) if volume["type"] == "bind" else
                   self.volume(self.project["volumes"][volume["source"]]["name"]), volume["target"])
                  for volume in service.get("volumes", [])]
        mounts += [(Path(self.project["secrets"][secret["source"]]["file"]), secret["target"])
                   for secret in service.get("secrets", [])]
        mounts += [(self.runtime.volume(str(uuid.uuid4()), 0, 0, 0o1777), path) for path in service.get("tmpfs", [])]
        return Container(self.runtime, service["hostname"], service["environment"], command, mounts,
                         groups=service.get("group_add", []))

    def start(self, name: str) -> None:
        self.running[name] = self.create(name, self.entry_point(name) + (self.services[name].get("command") or []))
        self.publish()
        ready = "listening on" if "secrets" in self.services[name] else "listening metrics"
        confirm(f"{name} listens", lambda: ready in self.running[name].log())

    def stop(self, name: str) -> None:
        self.running[name].terminate()
        assert self.running.pop(name).remove() == 0
        self.publish()

    def is_healthy(self, name: str) -> bool:
        kind, *command = self.services[name]["healthcheck"]["test"]
        assert kind == "CMD"
        return self.running[name].execute(*command).returncode == 0

    def restart(self, names: list[str]) -> None:
        for name in names:
            self.stop(name)
            self.start(name)
            confirm(f"{name} is healthy at a new address", lambda: self.is_healthy(name))

    def run(self, name: str, command: list[str]) -> str:
        """The caller's shell runs the command in an idle container, so that it has the shell's input and output."""
        container = self.one_off = self.create(name, IDLE)
        confirm(f"a one-off container of {name} runs", lambda: "idle" in container.log())
        return shlex.join(container.inside(*command))

    def docker(self, arguments: list[str]) -> str:
        """Returns the shell command that completes `docker ARGUMENTS`."""
        if self.one_off:
            self.one_off.terminate()
            self.one_off.remove()
            self.one_off = None
        match arguments:
            case ["compose", "exec", "-T", name, *command] | ["compose", "exec", name, *command]:
                return shlex.join(self.running[name].inside(*command))
            case ["compose", "run", "--rm", "-T", "--entrypoint", program, name, *command]:
                return self.run(name, [program, *command])
            case ["compose", "run", "--rm", name, *command]:
                return self.run(name, self.entry_point(name) + command)
            case ["compose", "--profile", "redis", "up", "--build", "--wait"]:
                for name in self.services:
                    self.start(name)
                confirm("all services are healthy", lambda: all(map(self.is_healthy, self.services)))
            case ["compose", "start", *names]:
                for name in names:
                    self.start(name)
            case ["compose", "stop", *names] | ["compose", "rm", "--stop", "--force", *names]:
                assert set(names) <= self.services.keys(), arguments
                for name in self.running.keys() & names:
                    self.stop(name)
            case ["volume", "rm", *names]:
                assert set(names) <= {volume["name"] for volume in self.project["volumes"].values()}, arguments
                for name in names:
                    shutil.rmtree(self.volume(name))
            case _:
                raise AssertionError(f"no stand-in for: docker {shlex.join(arguments)}")
        return "true"
