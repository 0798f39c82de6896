# SPDX-License-Identifier: Apache-2.0
"""Builds the driver of each language, and controls its processes. README.md describes their protocol."""
import fcntl
import os
import subprocess
from pathlib import Path

from cluster import BEARER_TOKEN, eventually

DRIVERS = Path(__file__).resolve().parent / "drivers"
SDK = DRIVERS.parents[2] / "sdk"
OVER_HTTP = ("go", "java", "node")
LANGUAGES = ("c", "python", "asyncio", *OVER_HTTP)


def build_driver(language, build):
    """Returns the command that runs the driver. Several runs of the suite may share the build directory."""
    output = build / "tests/conformance"
    output.mkdir(parents=True, exist_ok=True)
    with (output / "build.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if language == "go":
            subprocess.run(["go", "build", "-race", "-buildvcs=false", "-o", output / "driver-go"], check=True,
                           cwd=DRIVERS / "go", env={**os.environ, "GOCACHE": str(build / "go-cache"), "GOPROXY": "off"})
            return ["env", "GORACE=atexit_sleep_ms=0", output / "driver-go"]
        if language == "java":
            sources = [DRIVERS / "Driver.java", *(SDK / "java/src/main/java").glob("*/**/*.java")]
            driver = output / "classes/Driver.class"
            if not driver.exists() or any(source.stat().st_mtime > driver.stat().st_mtime for source in sources):
                subprocess.run(["javac", "-encoding", "UTF-8", "-d", driver.parent, *sources], check=True)
            return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-cp", driver.parent,
                    "Driver"]
    if language == "node":
        return ["node", DRIVERS / "driver.js"]
    if language == "c":
        return [output / "driver-c"]
    return ["env", f"PYTHONPATH={SDK}/python", f"LD_LIBRARY_PATH={build}/client-lib", "python3", "-B",
            DRIVERS / "driver.py", *(["--asyncio"] if language == "asyncio" else [])]


class Transcript:
    """The output of all drivers of one scenario, in the order in which it was written."""

    def __init__(self, path):
        self.path = path
        path.touch()

    def lines(self):
        """Returns pairs of driver ID and event."""
        return [line.partition(" ")[::2] for line in self.path.read_bytes().decode(errors="replace").split("\n")[:-1]]

    def verify_exclusion(self, drivers):
        """The code of these drivers never overlapped, and each run had a higher fencing token. Returns the runs."""
        identifiers = {driver.id for driver in drivers}
        running, last_token, runs = None, 0, []
        for identifier, event in self.lines():
            if identifier in identifiers and event.startswith("started "):
                assert running is None, f"{identifier} started while {running} held the lock"
                token = int(event.split()[1])
                assert token > last_token, f"{identifier} got token {token} after {last_token}"
                running, last_token = identifier, token
                runs.append(identifier)
            elif identifier == running and event == "returned":
                running = None
        return runs


class Driver:
    def __init__(self, identifier, command, transcript, ca, token=BEARER_TOKEN):
        self.id, self.transcript, self.consumed = identifier, transcript, 0
        self.errors = transcript.path.with_name(f"{identifier}.err")
        environment = {**os.environ, "LC_ALL": "C.UTF-8", "CONFORMANCE_TOKEN": token}
        if ca:
            environment["CONFORMANCE_CA"] = str(ca)
        with transcript.path.open("a") as output, self.errors.open("w") as errors:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output, stderr=errors,
                                            env=environment, bufsize=0)

    def send(self, command):
        self.process.stdin.write(f"{command}\n".encode())

    def unread(self):
        return [event for identifier, event in self.transcript.lines() if identifier == self.id][self.consumed:]

    def expect(self, *alternatives, seconds=60):
        """The next event must begin with one of the alternatives. Returns the rest of it."""
        def arrived():
            ended = self.process.poll() is not None
            events = self.unread()
            assert events or not ended, f"{self.id} exited before {alternatives}: {self.errors.read_text()}"
            return events

        event = eventually(arrived, f"{self.id} does not report {alternatives}", seconds)[0]
        self.consumed += 1
        for alternative in alternatives:
            if f"{event} ".startswith(f"{alternative} "):
                return event[len(alternative) + 1:]
        raise AssertionError(f"{self.id} reports '{event}' instead of {alternatives}")

    def expect_silence(self):
        assert not self.unread(), f"{self.id} reports {self.unread()}"
        assert self.process.poll() is None, f"{self.id} has exited: {self.errors.read_text()}"

    def expect_valid(self, answer="yes"):
        self.send("check")
        self.expect(f"valid {answer}")

    def finish(self):
        self.send("finish")
        self.expect("returned")

    def expect_exit(self):
        """The driver ends by itself, without a warning, a report of the race detector or an unread event."""
        eventually(lambda: self.process.poll() is not None, f"{self.id} does not exit")
        outcome = (self.process.returncode, self.errors.read_text(), self.unread())
        assert outcome == (0, "", []), f"{self.id} ended with {outcome}"

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()
