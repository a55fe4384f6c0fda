#!/usr/bin/env python3
"""norn-server answers like redis-server, byte for byte, on every line of the tables.

NORN_PEER names one more server to compare with (a valkey-server: it knows the commands newer than 7.0); NORN_VALKEY_9
does by default.
"""

import os
import tempfile
import unittest

import differential
import harness
from harness import Server

DIFFERENCES = os.path.join(differential.HERE, "differences.txt")
SECOND_PEER = os.environ.get("NORN_PEER") or os.environ.get("NORN_VALKEY_9")
COMPRESS_ALL = {"debug-compress-all": "yes"}
STRING_TABLES = ("strings", "bitmaps", "hyperloglog", "keys", "sort")


class Differential(unittest.TestCase):
    def compare_with(self, peer_path, threads, flags=None, only=()):
        lines = [line for line in differential.tables() if not only or line.table in only]
        kind = os.path.basename(peer_path)
        with Server(path=peer_path) as peer, Server(flags, threads=threads) as server:
            found = list(differential.compare(lines, server, peer))
        self.assertGreater(len(lines), 1000)
        differences = differential.load_differences(DIFFERENCES, kind) if harness.is_norn() else {}
        differences = {key: why for key, why in differences.items() if not only or key[0].split("/")[0] in only}
        rest, unused = differential.unexplained(found, differences)
        self.assertEqual(unused, [], f"{DIFFERENCES}: these are no longer differences; drop the lines")
        self.assertEqual(rest, [], f"{len(rest)} disagreements with {kind}\n" + "\n".join(map(differential.describe, rest[:40])))

    def test_one_thread_like_redis_server(self):
        self.compare_with("/usr/bin/redis-server", threads=1)

    def test_three_threads_like_redis_server(self):
        self.compare_with("/usr/bin/redis-server", threads=3)

    @unittest.skipUnless(SECOND_PEER, "reason: no second peer on this machine; owner: ci")
    def test_like_the_second_peer(self):
        self.compare_with(SECOND_PEER, threads=2)

    @unittest.skipUnless(harness.is_norn(), "reason: the option is norn's; owner: ci")
    def test_with_every_string_compressed(self):
        self.compare_with("/usr/bin/redis-server", 3, COMPRESS_ALL, only=() if harness.FULL else STRING_TABLES)
        if harness.FULL:
            self.compare_with(SECOND_PEER or "/usr/bin/redis-server", 2 if SECOND_PEER else 1, COMPRESS_ALL)

    @unittest.skipUnless(harness.is_norn(), "reason: the option is norn's; owner: ci")
    def test_with_every_value_cold(self):
        with tempfile.TemporaryDirectory(prefix="norn-tier-", dir="/var/tmp") as directory:
            flags = {"tier-dir": directory, "tier-size": "128mb", "debug-tier-interval": "0", "shards-per-thread": "2"}
            self.compare_with(SECOND_PEER or "/usr/bin/redis-server", 2, flags)


if __name__ == "__main__":
    unittest.main()
