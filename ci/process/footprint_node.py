"""A server whose memory is measured: starts it within a limit, gives it a fixture, fills it, and sends it large requests."""

import contextlib
import dataclasses
import os
import re
import select
import shlex
import shutil
import socket
import tempfile
from collections.abc import Callable
from typing import Any

from cgroups import MemoryGroup, Unavailable
from harness import HOST, NORN, Server, info_fields
from memory_loads import MB
from wire import Wire, encode

LIMIT_BYTES, MAXMEMORY_BYTES = 96 * MB, 48 * MB
# Only the ballast has a TTL, so a cache never evicts the fixture.
KINDS: dict[str, dict[str, str]] = {
    "roomy": {"memory-limit": "512mb", "maxmemory": "384mb"},
    "noeviction": {"maxmemory": str(MAXMEMORY_BYTES)},
    "cache": {"maxmemory": str(MAXMEMORY_BYTES), "maxmemory-policy": "volatile-lru"},
    "unlimited": {},
}
FLAGS = {"enable-debug-command": "yes", "save": "", "appendonly": "no", "auto-aof-rewrite-percentage": "0", "repl-diskless-sync-delay": "0",
         "search.default-timeout-ms": "60000"}
BALLAST_DB, BALLAST_BYTES = 9, MB // 4
# A full node stays this far below maxmemory, or below its limit if it has no maxmemory, so that it does not refuse every write.
FREE_BYTES, FREE_BYTES_UNLIMITED = MB, 14 * MB
SILENCE_S = 120
END, ENDED = encode(["PING", "end-of-request"]), b"end-of-request\r\n"
_ERROR = re.compile(rb"\n-([A-Z][A-Za-z]{2,} [ -~]{0,150})")  # unlikely in a binary value
_REFUSAL = re.compile(r"\bOOM\b|not enough memory|needs more memory|waits for memory")


class Hang(Exception):
    """The server neither reads nor replies."""


@dataclasses.dataclass
class Reply:
    """What came back for a request. `error` is the first error reply."""
    error: str = ""
    is_closed: bool = False

    @property
    def is_refusal(self) -> bool:
        return bool(_REFUSAL.search(self.error))

    def __str__(self) -> str:
        return (self.error or "no error") + (", disconnected" if self.is_closed else "")


def exchange(client: socket.socket, request: bytes, on_wait: Callable[[], object] = lambda: None) -> Reply:
    """Sends the request, and reads promptly without parsing. Calls `on_wait` whenever the server is silent for a fifth of a second."""
    unsent, reply, tail, silent_s = [memoryview(request), memoryview(END)], Reply(), b"\n", 0.0
    client.setblocking(False)
    while not tail.endswith(ENDED):
        readable, writable, _ = select.select([client], [client] if unsent else [], [], 0.2)
        silent_s = 0 if readable or writable else silent_s + 0.2
        if silent_s > SILENCE_S:
            raise Hang(f"no reply for {SILENCE_S} s")
        if silent_s:
            on_wait()
        if readable:
            try:
                piece = client.recv(MB // 4)
            except ConnectionError:
                piece = b""
            if not piece:
                return Reply(reply.error, is_closed=True)
            if not reply.error and b"-" in piece and (found := _ERROR.search(tail + piece)):
                reply.error = found[1].decode()
            tail = (tail + piece[-len(ENDED):])[-len(ENDED):]
        elif writable:
            with contextlib.suppress(BlockingIOError, ConnectionError):  # the next read sees a closed connection
                unsent[0] = unsent[0][client.send(unsent[0][:MB]):]
            unsent = [part for part in unsent if part]
    return reply


def clear_server(wire: Wire) -> None:
    """Deletes the keys, scripts, functions and users that forms leave behind."""
    users = [name for name in wire.run("ACL", "USERS") if name != b"default"]
    for command in (["FLUSHALL", "SYNC"], ["SCRIPT", "FLUSH"], ["FUNCTION", "FLUSH"], ["ACL", "DELUSER", "nobody", *users]):
        wire.run(*command)


def _launcher_without_free_pages(directory: str) -> str:
    """Returns a program that runs norn with an allocator that returns freed pages at once. Reusing resident pages would hide growth."""
    path = os.path.join(directory, os.path.basename(NORN))
    with open(path, "w", encoding="utf-8") as file:
        file.write(f"#!/bin/sh\nMALLOC_CONF=dirty_decay_ms:0,muzzy_decay_ms:0 exec {shlex.quote(NORN)} \"$@\"\n")
    os.chmod(path, 0o755)
    return path


class Node:
    """Runs in a cgroup of its own. Where none can be made, the node gets `memory-limit`, and a peak above that counts as a kill."""

    def __init__(self, name: str, kind: str, flags: dict[str, str]) -> None:
        self.kind, self.flags = kind, {**FLAGS, **KINDS[kind], **flags}
        self.directory = tempfile.mkdtemp(prefix="norn-footprint-", dir="/var/tmp")  # files in memory would count against the limit
        self.group: MemoryGroup | None = None
        self._program = NORN
        self._ballast = 0  # keys
        self.program_bytes = 0  # what an empty server takes beyond used_memory
        self._server: Any = None
        if kind == "roomy":
            self._program = _launcher_without_free_pages(self.directory)
        else:
            try:
                self.group = MemoryGroup(name, LIMIT_BYTES)
                self._program = self.group.launcher(NORN, self.directory)
            except Unavailable:
                self.flags["memory-limit"] = str(LIMIT_BYTES)

    @property
    def port(self) -> int:
        return int(self._server.port)

    def start(self) -> None:
        """Raises AssertionError if the server ends instead."""
        self._server = Server(self.flags, path=self._program, folder=self.directory)
        self._wire = self._server.wire(SILENCE_S)
        if not self.program_bytes:
            self.program_bytes = self.status_bytes()["RssAnon"] - self.number("memory", "used_memory")

    def restart(self) -> None:
        self._wire.close()
        self._server.stop()
        self.start()

    def remove(self) -> None:
        if self._server:
            self._wire.close()
            self._server.kill()
        if self.group:
            self.group.remove()
        shutil.rmtree(self.directory)

    def ask(self, *arguments: object) -> Any:
        return self._wire.run(*arguments)

    def info(self, *sections: str) -> dict[str, str]:
        return dict(info_fields(self.ask("INFO", *sections)))

    def number(self, section: str, field: str) -> int:
        return int(self.info(section)[field])

    def connect(self) -> socket.socket:
        client = socket.create_connection((HOST, self.port), SILENCE_S)
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return client

    def send(self, request: bytes) -> Reply:
        with self.connect() as client:
            return exchange(client, request)

    def status_bytes(self) -> dict[str, int]:
        """Returns the sizes in /proc/PID/status. A process that has ended has none."""
        with contextlib.suppress(OSError), open(f"/proc/{self._server.pid}/status", encoding="ascii") as status:
            return {name: int(size) << 10 for name, size in re.findall(r"(\w+):\s+(\d+) kB", status.read())}
        return {}

    def has_released_clients(self) -> bool:
        """Tells whether only the measuring connection is left, and the buffers of the others no longer count."""
        info = self.info("clients", "memory")
        return int(info["connected_clients"]) == 1 and int(info["mem_clients_normal"]) < MB // 2

    def reset_peaks(self) -> None:
        self.ask("MEMORY", "PURGE")
        self.ask("CONFIG", "RESETSTAT")
        with open(os.open(f"/proc/{self._server.pid}/clear_refs", os.O_WRONLY), "w", encoding="ascii") as file:
            file.write("5")

    def kill_reason(self) -> str:
        """Returns why the node counts as killed, or an empty text."""
        if self.group and self.group.kills():
            return f"the kernel killed it at {LIMIT_BYTES // MB} MiB"
        if not self._server:
            return ""
        if not self._server.alive():
            return f"it ended with {self._server.process.returncode}: {self._server.log()[-300:]!r}"
        status = self.status_bytes()
        peak_bytes = status.get("VmHWM", 0) - status.get("RssFile", 0)
        if not self.group and self.kind != "roomy" and peak_bytes > LIMIT_BYTES:
            return f"its peak of {peak_bytes // MB} MiB is above memory-limit"
        return ""

    def clear(self, keeps_ballast: bool) -> None:
        self.ask("FLUSHDB" if keeps_ballast else "FLUSHALL", "SYNC")

    def fill(self) -> Reply:
        """Adds or deletes ballast until the node is nearly full."""
        if self.kind == "roomy":
            return Reply()
        info = self.info("memory", "keyspace")
        select_db = encode(["SELECT", BALLAST_DB])
        if not info.get(f"db{BALLAST_DB}", "keys=0,").startswith(f"keys={self._ballast},"):  # some of it was evicted or flushed
            self.send(select_db + encode(["FLUSHDB", "SYNC"]))
            self._ballast = 0
            info = self.info("memory")
        if self.kind == "unlimited":
            free_bytes = LIMIT_BYTES - FREE_BYTES_UNLIMITED - self.program_bytes - int(info["used_memory"])
        else:
            maxmemory_bytes = min(int(info["maxmemory_effective"]), MAXMEMORY_BYTES)
            free_bytes = maxmemory_bytes - FREE_BYTES - int(info["used_memory"]) + int(info["mem_not_counted_for_evict"])
        had, self._ballast = self._ballast, max(self._ballast + free_bytes // BALLAST_BYTES, 0)
        value = b"b" * (BALLAST_BYTES - 200)
        commands = [encode(["SET", number, value, "EX", 100_000]) for number in range(had, self._ballast)]
        commands += [encode(["DEL", number]) for number in range(self._ballast, had)]
        return self.send(b"".join([select_db, *commands])) if commands else Reply()
