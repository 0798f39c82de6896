# SPDX-License-Identifier: Apache-2.0
"""Controls a headless Chromium through the WebDriver protocol."""
import base64
import json
import os
import re
import subprocess
import urllib.request
from pathlib import Path
from typing import Any

from processes import PATIENCE, eventually

ENTER, ESCAPE, DOWN = "\ue007", "\ue00c", "\ue015"


class Browser:
    """`folder` is its home directory. It accepts every server certificate, and presents a client certificate from
    .pki/nssdb without asking."""

    def __init__(self, folder: Path) -> None:
        log = folder / "chromedriver.log"
        with log.open("wb") as out:
            self.driver = subprocess.Popen(["chromedriver", "--port=0"], stdout=out, stderr=out,
                                           env={**os.environ, "HOME": str(folder)})
        found = eventually(lambda: re.search(r"successfully on port (\d+)", log.read_text()), log.read_text)
        self.at = f"http://127.0.0.1:{found[1]}/session"
        arguments = ["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars",
                     "--disable-background-networking", "--disable-component-update", "--no-first-run",
                     f"--user-data-dir={folder / 'chromium'}"]
        selection: dict[str, Any] = {"https://*:*,*": {"setting": {"filters": [{}]}}}
        options = {"args": arguments,
                   "prefs": {"profile.content_settings.exceptions.auto_select_certificate": selection}}
        wanted = {"browserName": "chrome", "goog:chromeOptions": options, "goog:loggingPrefs": {"browser": "ALL"},
                  "acceptInsecureCerts": True}
        self.at += "/" + self.call("POST", "", {"capabilities": {"alwaysMatch": wanted}})["sessionId"]

    def call(self, method: str, path: str, body: dict[str, Any] | None = None) -> Any:
        data = json.dumps(body).encode() if body is not None else None
        request = urllib.request.Request(self.at + path, data, {"Content-Type": "application/json"}, method=method)
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE) as answer:
                return json.load(answer)["value"]
        except urllib.error.HTTPError as error:
            raise AssertionError(f"{method} {path} {body}: {json.load(error)['value']['message']}") from None

    def close(self) -> None:
        try:
            self.call("DELETE", "")
        finally:
            self.driver.terminate()
            self.driver.wait(PATIENCE)

    def open(self, url: str) -> None:
        self.call("POST", "/url", {"url": url})

    def run(self, script: str, *arguments: Any) -> Any:
        """Runs a JavaScript function body in the page, and returns its result."""
        return self.call("POST", "/execute/sync", {"script": script, "args": list(arguments)})

    def devtools(self, command: str, **params: Any) -> Any:
        return self.call("POST", "/goog/cdp/execute", {"cmd": command, "params": params})

    def size(self, width: int, height: int, scale: float = 1, phone: bool = False) -> None:
        self.devtools("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=scale,
                      mobile=phone)

    def scheme(self, name: str) -> None:
        self.devtools("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": name}])

    def screenshot(self, path: Path) -> None:
        path.write_bytes(base64.b64decode(self.call("GET", "/screenshot")))

    def element(self, selector: str) -> str:
        (found,) = self.call("POST", "/element", {"using": "css selector", "value": selector}).values()
        return found

    def click(self, selector: str) -> None:
        self.call("POST", f"/element/{self.element(selector)}/click", {})

    def type(self, selector: str, text: str) -> None:
        self.call("POST", f"/element/{self.element(selector)}/value", {"text": text})

    def press(self, key: str) -> None:
        """Sends the key to the element that has the focus."""
        actions = [{"type": "keyDown", "value": key}, {"type": "keyUp", "value": key}]
        self.call("POST", "/actions", {"actions": [{"type": "key", "id": "keys", "actions": actions}]})

    def click_at(self, x: float, y: float, count: int = 1) -> None:
        """`count` is 2 for the second half of a double click."""
        for kind in "mousePressed", "mouseReleased":
            self.devtools("Input.dispatchMouseEvent", type=kind, x=x, y=y, button="left", clickCount=count)

    def text(self, selector: str) -> str:
        return self.run("return document.querySelector(arguments[0])?.textContent ?? ''", selector)

    def complaints(self) -> list[str]:
        """Returns the messages in the browser's console."""
        return [each["message"] for each in self.call("POST", "/se/log", {"type": "browser"})]

    def faults(self) -> list[str]:
        """Returns the script errors and violations of the Content Security Policy since the last call."""
        return [each for each in self.complaints()
                if "Failed to load resource" not in each and not each.startswith("chrome://")]
