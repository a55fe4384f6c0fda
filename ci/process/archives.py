"""What the tests of the continuous backup share."""

import os
import subprocess
import time
from datetime import datetime, timezone
from typing import Any, Optional

from cluster import Client, Writer, me, slot_of
from endpoints import EndpointCase
from harness import ASAN_OPTIONS, HOST, NORN, Server, wait_for
from holdings import drawn, send
from wire import ErrorReply

LIBRARY = "#!lua name=lib\nredis.register_function('seven', function() return 7 end)"
WITHIN_S = 120


def address(server: Server) -> str:
    return f"{HOST}:{server.port}"


def now() -> str:
    """A time that no sample of an earlier or later write has."""
    time.sleep(0.05)
    text = datetime.now(timezone.utc).isoformat(timespec="milliseconds")
    time.sleep(0.05)
    return text


def words_of(flags: dict[str, str]) -> list[str]:
    return [word for name, value in flags.items() for word in ("--" + name, value)]


def digest(*servers: Server) -> dict[tuple[int, bytes], Any]:
    """The digest and the expiry of each key of these primaries."""
    found = {}
    for server in servers:
        with server.wire() as wire:
            for index in (int(name[2:]) for name in server.info("keyspace")):
                wire.run("SELECT", index)
                for key in wire.run("KEYS", "*"):
                    found[index, key] = (wire.run("DEBUG", "DIGEST-VALUE", key), wire.run("PEXPIRETIME", key))
    return found


class ArchiveCase(EndpointCase):
    """`url` is the archive, and `store` has the options that nodes and tools need for it."""

    def setUp(self) -> None:
        super().setUp()
        self.url = self.path("archive")
        self.store: dict[str, str] = {}

    def archiving(self, flags: Optional[dict[str, str]] = None) -> dict[str, str]:
        return {"archive-url": self.url, "archive-interval": "100", **self.store, **(flags or {})}

    def server(self, flags: Optional[dict[str, str]] = None, name: Optional[str] = None, **how: Any) -> Server:
        self.started += 1
        folder = self.path(name or f"server-{self.started}")
        os.makedirs(folder, exist_ok=True)
        return self.start({"save": "", "repl-diskless-sync-delay": "0", **(flags or {})}, folder=folder, **how)

    def tool(self, *words: str, code: int = 0, variables: Optional[dict[str, str]] = None) -> str:
        own = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
        done = subprocess.run([NORN, *words, *words_of(self.store)], capture_output=True, text=True, timeout=WITHIN_S, check=False,
                              env={**own, "ASAN_OPTIONS": ASAN_OPTIONS, "TMPDIR": self.folder, **(variables or {})})
        said = done.stdout + done.stderr
        self.assertEqual(done.returncode, code, said)
        return said

    def restored(self, *flags: str) -> Server:
        target = self.server()
        self.tool("--restore", address(target), self.url, *flags)
        return target

    def refused(self, *flags: str) -> str:
        """Returns what a restore says that fails and writes nothing."""
        target = self.server()
        said = self.tool("--restore", address(target), self.url, *flags, code=1)
        self.assertEqual(target.info("keyspace"), {})
        return said

    def write(self, server: Server, key: str, value: str) -> None:
        """Returns once it is archived."""
        self.await_archived(server)
        self.assertEqual(server.ask("SET", key, value), "OK")
        self.await_archived(server)

    def await_info(self, server: Server, field: str, value: str) -> None:
        wait_for(lambda: server.info("persistence")[field] == value, f"{field} is {value}", WITHIN_S)

    def mark(self, server: Server, name: str) -> str:
        """Returns its time."""
        replies = []

        def marked() -> bool:
            replies.append(server.ask("ARCHIVE", "MARK", name))
            return not isinstance(replies[-1], ErrorReply)
        try:
            wait_for(marked, "a mark", WITHIN_S)
        except AssertionError:
            self.fail(replies[-1])
        return str(replies[-1].decode())

    def await_archived(self, *servers: Server) -> None:
        def archived(server: Server) -> bool:
            info = server.info("persistence")
            return bool(info["archive_state"] == "ok" and info["archive_pending_bytes"] == "0")
        for server in servers:
            wait_for(lambda: archived(server), "all writes are archived", WITHIN_S)  # noqa: B023

    def fill(self, server: Server, seed: int) -> None:
        """Writes of every type; what expires, does so after the test."""
        with server.wire() as wire:
            send(wire, drawn(seed, 1500))
        for (index, key), _ in digest(server).items():
            with server.wire() as wire:
                wire.run("SELECT", index)
                wire.run("PEXPIRE", key, 3_600_000, "XX")

    def grow_fail_over_flush_and_restore(self) -> None:
        flags = self.archiving({"archive-mark-interval": "200"})
        first, second, replica, third, fourth = (self.member(flags) for _ in range(5))
        self.form([first, second, third], [(replica, second)], [fourth])
        self.assertEqual(self.connect(first).run("FUNCTION", "LOAD", LIBRARY), b"lib")
        self.assertEqual(self.connect(first).run("FT.CREATE", "items", "PREFIX", "1", "item:", "SCHEMA", "n", "NUMERIC"), "OK")
        self.assertEqual(self.connect(first).run("ACL", "SETUSER", "shop", "on", ">word", "~item:*", "+@read", "(+set", "~own:*)"), "OK")
        client = Client([first, second, third])
        self.addCleanup(client.close)
        for number in range(300):
            client.run(f"item:{number}", "HSET", f"item:{number}", "n", number)
        writer = Writer([first, second, replica, third, fourth])
        writer.start()
        self.addCleanup(writer.halt.set)
        self.mark(first, "three")
        self.assertEqual(first.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 2000, "NODE", me(fourth).id), "OK")
        wait_for(lambda: me(fourth).slots and not me(first).slots[0].startswith("0-"), "the new shard has its slots", WITHIN_S)
        self.mark(third, "four")
        second.kill()
        wait_for(lambda: me(replica).is_primary(), "the replica has taken over", WITHIN_S)
        key = next(key for key in writer.keys if 5461 <= slot_of(key) < 10922)
        before = writer.acknowledged[key]
        wait_for(lambda: writer.acknowledged[key] > before + 2, "it takes writes", WITHIN_S)
        writer.stop()
        primaries = [first, replica, third, fourth]
        expected = digest(*primaries)
        self.assertEqual(len(expected), 300 + len(writer.keys))
        wait_for(lambda: self.connect(first).run("FLUSHALL") == "OK", "the flush", WITHIN_S)
        self.await_archived(*primaries)
        self.assertEqual(replica.info("persistence")["archive_bases"], "0", "it continues its predecessor")

        smaller = [self.member() for _ in range(2)]
        self.form(smaller)
        endpoint = f"{HOST}:{self.ports[smaller[0].port][0]}"
        self.assertIn("no keys at that moment", self.tool("--restore", endpoint, self.url, code=1))
        self.assertIn("each by its own clock", self.tool("--restore", endpoint, self.url, "--before-flush", "--with-settings"))
        self.assertEqual(digest(*smaller), expected)
        self.assertEqual(self.connect(smaller[1]).run("FCALL", "seven", 0), 7)
        self.assertEqual(self.connect(smaller[1]).run("FT._LIST"), [b"items"])
        self.assertEqual(smaller[1].ask("ACL", "GETUSER", "shop"), first.ask("ACL", "GETUSER", "shop"))
        for name in ("three", "four"):
            target = self.restored("--at", name)
            self.assertEqual(len(target.ask("KEYS", "item:*")), 300)
            # The writer sets its keys in turn to a rising number, so at no moment is a key ahead of an earlier one.
            numbers = [int(target.ask("GET", key) or 0) for key in writer.keys]
            self.assertEqual(numbers, sorted(numbers, reverse=True))
        checked = self.tool("--check", self.url)
        self.assertIn("The archive is whole", checked)
        self.assertNotIn("Warning", checked)
