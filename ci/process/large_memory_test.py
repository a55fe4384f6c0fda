#!/usr/bin/env python3
"""Memory comes back after deletions, and a large key is saved as it was while clients change it."""

import itertools
import os
import shutil
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import FolderCase, wait_for
from wire import encode

MEMBERS = 60_000


def pipeline(wire, commands):
    commands = list(commands)
    for first in range(0, len(commands), 1000):
        batch = commands[first:first + 1000]
        wire.send(b"".join(encode(command) for command in batch))
        for command in batch:
            reply = wire.read_raw()
            assert not reply.startswith(b"-"), (command[:2], reply)


class MemoryComesBack(FolderCase):
    def test_pages_go_back_only_with_activedefrag(self):
        server = self.start({"save": "", "activedefrag": "no"})
        if server.info("memory")["mem_allocator"] != "jemalloc":
            # reason: a build with sanitizers has no jemalloc; owner: engine/node/active_defrag.h
            self.skipTest("a sanitizer's allocator keeps what is freed")
        empty = server.rss_bytes()

        def ratio():
            return (server.rss_bytes() - empty) / int(server.info("memory")["used_memory"])

        with server.wire() as wire:
            # Half lie in the entry pools and half in the allocator's slabs.
            pipeline(wire, (["MSET", *(word for i in range(first, first + 100) for word in (f"k{i}", "v" * (180 if i % 2 else 400)))]
                            for first in range(0, 300_000, 100)))
            pipeline(wire, (["DEL", *(f"k{i}" for i in range(first, first + 100) if i % 7 > 1)] for first in range(0, 300_000, 100)))
            digest = wire.run("DEBUG", "DIGEST")
            self.assertGreater(ratio(), 2)
            self.assertEqual(server.info("stats")["active_defrag_hits"], "0")
            wire.run("CONFIG", "SET", "activedefrag", "yes")
            wait_for(lambda: ratio() < 1.25, "resident memory near used_memory", 60)
            self.assertGreater(int(server.info("stats")["active_defrag_key_hits"]), 10_000)
            self.assertEqual(wire.run("DEBUG", "DIGEST"), digest)

    def test_entries_move_while_clients_of_other_threads_use_them(self):
        """The engine's own pools shrink with any allocator, so sanitizers see this too."""
        server = self.start({"save": "", "activedefrag": "no"}, threads=4)
        value, kept = b"v" * 180, range(0, 40_000, 4)
        with server.wire() as wire:
            pipeline(wire, (["MSET", *(word for i in range(first, first + 100) for word in (f"k{i}", value))]
                            for first in range(0, 40_000, 100)))
            pipeline(wire, (["DEL", *(f"k{i}" for i in range(first, first + 100) if i % 4)] for first in range(0, 40_000, 100)))
        moved = threading.Event()

        def swap_values(part):
            with server.wire() as wire:
                for i in itertools.takewhile(lambda _: not moved.is_set(), itertools.cycle(kept[part::3])):
                    self.assertEqual(wire.run("SET", f"k{i}", value, "GET"), value)

        with ThreadPoolExecutor(3) as pool:
            clients = [pool.submit(swap_values, part) for part in range(3)]
            try:
                server.ask("CONFIG", "SET", "activedefrag", "yes")
                wait_for(lambda: int(server.info("stats")["active_defrag_key_hits"]) > 2000, "entries are moved", 60)
            finally:
                moved.set()
            for client in clients:
                client.result()
        self.assertEqual(server.ask("MGET", *(f"k{i}" for i in kept)), [value] * len(kept))


class LargeKeys(FolderCase):
    def test_a_snapshot_shows_its_moment(self):
        flags = {"save": ""}
        server = self.start(flags)
        with server.wire() as wire:
            for first in range(0, MEMBERS, 1000):
                names = [f"member:{i}" for i in range(first, first + 1000)]
                pairs = [word for name in names for word in ("1", name)]
                pipeline(wire, [["ZADD", "zset", *pairs], ["HSET", "hash", *pairs[::-1]], ["SADD", "set", *names],
                                ["RPUSH", "list", *names], ["APPEND", "string", "".join(names)]])
                pipeline(wire, [["RPUSH", "moved", *names]])
            digest = wire.run("DEBUG", "DIGEST")
            with server.wire() as waiter:
                waiter.send(encode(["BLMOVE", "queue", "moved", "LEFT", "LEFT", "0"]))
                wait_for(lambda: server.info("clients")["blocked_clients"] == "1", "a blocked client")
                pipeline(wire, [["BGSAVE"], ["RPUSH", "queue", "job"], ["ZADD", "zset", "2", "new"], ["DEL", "hash"], ["RENAME", "set", "other"],
                                ["SETRANGE", "string", "0", "new"], ["EVAL", "return redis.call('LPOP', 'list')", "0"]])
                self.assertEqual(waiter.read_raw(), b"$3\r\njob\r\n")
            self.assertEqual([wire.run("LLEN", key) for key in ("queue", "moved", "list")], [0, MEMBERS + 1, MEMBERS - 1])
        wait_for(lambda: server.info("persistence")["rdb_saves"] == "1" and server.info("persistence")["rdb_bgsave_in_progress"] == "0", "the snapshot")
        os.mkdir(self.path("copy"))
        shutil.copy(os.path.join(server.folder, "dump.rdb"), self.path("copy"))
        self.assertEqual(self.start(flags, folder=self.path("copy")).ask("DEBUG", "DIGEST"), digest)

    def test_a_save_within_a_transaction_begins_after_it(self):
        with self.start({"save": ""}).wire() as wire:
            pipeline(wire, [["MULTI"], ["SET", "k", "1"], ["BGSAVE"], ["SET", "k", "2"]])
            self.assertEqual(len(wire.run("EXEC")), 3)
            wait_for(lambda: b"rdb_changes_since_last_save:0" in wire.run("INFO", "persistence"), "the snapshot")


if __name__ == "__main__":
    unittest.main()
