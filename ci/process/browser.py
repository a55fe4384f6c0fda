"""Chromium without a screen, driven by its DevTools protocol over a pipe. It reaches only 127.0.0.1."""

import base64
import json
import subprocess
from typing import Any

FLAGS = ["--headless=new", "--no-sandbox", "--disable-gpu", "--window-size=1280,1100", "--disable-background-networking", "--no-proxy-server",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--remote-debugging-pipe"]


class Browser:
    def __init__(self, url: str, profile: str, width: int | None = None, is_dark: bool = False) -> None:
        """`width` is that of a phone's screen, whose scroll bars take no room."""
        argv = ["bash", "-c", 'exec timeout 300 chromium "$@" 3<&0 4>&1 >/dev/null 2>&1', "-", *FLAGS, f"--user-data-dir={profile}", "about:blank"]
        self._process = subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self._unread = b""
        self._session: dict[str, str] = {}
        target = self._call("Target.createTarget", url="about:blank")
        self._session = self._call("Target.attachToTarget", **target, flatten=True)
        if width is not None:
            self._call("Emulation.setDeviceMetricsOverride", width=width, height=844, deviceScaleFactor=1, mobile=True)
        self.set_dark(is_dark)
        self._call("Page.navigate", url=url)

    def set_dark(self, is_dark: bool) -> None:
        self._call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": "dark" if is_dark else "light"}])

    def _call(self, method: str, **params: object) -> Any:
        assert self._process.stdin and self._process.stdout
        self._process.stdin.write(json.dumps({"id": 1, "method": method, "params": params, **self._session}).encode() + b"\0")
        while True:
            while b"\0" not in self._unread:
                more = self._process.stdout.read(1 << 16)
                assert more, "Chromium has ended"
                self._unread += more
            text, self._unread = self._unread.split(b"\0", 1)
            if "id" in (message := json.loads(text)):
                return message.get("result", {})

    def evaluate(self, script: str) -> Any:
        """None if the script fails."""
        return self._call("Runtime.evaluate", expression=script, returnByValue=True).get("result", {}).get("value")

    def text(self, selector: str) -> str:
        return str(self.evaluate(f"document.querySelector({selector!r}).textContent"))

    def screenshot(self, path: str) -> None:
        with open(path, "wb") as file:
            file.write(base64.b64decode(self._call("Page.captureScreenshot", captureBeyondViewport=True)["data"]))

    def close(self) -> None:
        self._process.terminate()
        self._process.communicate()
