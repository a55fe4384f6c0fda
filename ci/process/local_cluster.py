"""A cluster that one norn-server runs as its children (elastic-provider local)."""

import os
import re
import shutil
import signal
import tempfile
import unittest
from typing import Any, Optional

from harness import Server, free_port, info_fields, wait_for

WITHIN_S = 120


def is_running(pid: int) -> bool:
    try:
        with open(f"/proc/{pid}/stat", encoding="ascii") as stat:
            return stat.read().rsplit(")", 1)[1].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def listening_addresses(pid: int) -> set[tuple[str, int]]:
    """Returns the TCP addresses that a process listens on, the host as /proc/net/tcp has it."""
    sockets = set()
    for fd in os.listdir(f"/proc/{pid}/fd"):
        try:
            sockets.add(os.readlink(f"/proc/{pid}/fd/{fd}"))
        except FileNotFoundError:
            continue
    found = set()
    for table in filter(os.path.exists, ("/proc/net/tcp", "/proc/net/tcp6")):
        with open(table, encoding="ascii") as lines:
            for row in map(str.split, lines):
                if row[3] == "0A" and f"socket:[{row[9]}]" in sockets:
                    host, port = row[1].split(":")
                    found.add((host, int(port, 16)))
    return found


class Parent(Server):
    """Its `port` is the endpoint's, and its cluster lives in `data` within its folder."""

    def __init__(self, folder: str, flags: dict[str, str], password: Optional[str] = None, **how: Any) -> None:
        port = int(flags.get("endpoint-port") or free_port())
        self.password = password
        self.data = os.path.join(folder, flags.get("dir", "data"))
        own = {"dir": "data", "port": "0", "endpoint-port": str(port), "elastic-provider": "local"}
        super().__init__({**own, **flags}, folder=folder, port=port, threads=1, **how)

    def wire(self, deadline_s: int = 60) -> Any:
        wire = super().wire(deadline_s)
        if self.password is not None:
            wire.run("AUTH", self.password)
        return wire

    def nodes(self) -> dict[str, tuple[int, int]]:
        """Returns the pid and port of each node that runs."""
        started = re.findall(r"Started (node-\d+): pid (\d+), 127.0.0.1:(\d+)", self.log())
        return {name: (int(pid), int(port)) for name, pid, port in started if is_running(int(pid))}

    def node_folders(self) -> list[str]:
        return sorted(name for name in os.listdir(self.data) if "node-" in name)

    def status(self) -> dict[str, str]:
        return info_fields(self.ask("CLUSTER", "ELASTIC", "STATUS"))

    def await_rest(self, shards: int) -> dict[str, str]:
        last: dict[str, str] = {}

        def rests() -> bool:
            last.update(self.status())
            return last["state"] == "steady" and last.get("shards") == str(shards) and last["nodes"] == last["nodes_wanted"]
        try:
            wait_for(rests, f"{shards} shards at rest", WITHIN_S)
        except AssertionError as error:
            raise AssertionError(f"{error}: {last}\n{self.log()[-6000:]}") from None
        return last


class LocalCase(unittest.TestCase):
    """Parents that share a folder, one after the other."""

    def setUp(self) -> None:
        self.folder = tempfile.mkdtemp(prefix="norn-process-")
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)

    def start(self, flags: dict[str, str], **how: Any) -> Parent:
        parent = Parent(self.folder, flags, wait=False, **how)
        self.addCleanup(self.ends_well, parent)
        parent.wait_ready()
        return parent

    def ends_well(self, parent: Parent) -> None:
        self.assertIn(parent.stop(), (0, -signal.SIGKILL), parent.last_words)
        for name in parent.node_folders():
            with open(os.path.join(parent.data, name, "norn.log"), encoding="utf-8", errors="replace") as log:
                self.assertNotRegex(log.read(), "Sanitizer|runtime error:")
