#!/usr/bin/env python3
"""Memory comes back after deletions, and a large key is saved as it was while clients change it."""

import os
import shutil
import unittest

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
            digests = {wire.run("DEBUG", "DIGEST")}
            wire.run("BGSAVE")
            for change in (["ZADD", "zset", "2", "new"], ["DEL", "hash"], ["RENAME", "set", "other"], ["SETRANGE", "string", "0", "new"],
                           ["EVAL", "return redis.call('LPOP', 'list')", "0"]):
                pipeline(wire, [change])
                digests.add(wire.run("DEBUG", "DIGEST"))
        wait_for(lambda: server.info("persistence")["rdb_saves"] == "1" and server.info("persistence")["rdb_bgsave_in_progress"] == "0", "the snapshot")
        os.mkdir(self.path("copy"))
        shutil.copy(os.path.join(server.folder, "dump.rdb"), self.path("copy"))
        self.assertIn(self.start(flags, folder=self.path("copy")).ask("DEBUG", "DIGEST"), digests)


if __name__ == "__main__":
    unittest.main()
