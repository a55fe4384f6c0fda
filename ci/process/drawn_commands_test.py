#!/usr/bin/env python3
"""norn-server answers commands of every type, drawn at random, like redis-server, and holds the same data after them."""

import os
import unittest

import drawn_commands
import harness

COUNT = 200_000 if harness.LONG else 20_000


class DrawnCommands(unittest.TestCase):
    def compare(self, seed, threads, bend=False, compress=False):
        lines = list(drawn_commands.lines(seed, 2000))
        self.assertGreater(len({words[0] for _, words in lines}), 80)
        count = COUNT // 4 if compress and not harness.FULL else COUNT
        found = drawn_commands.differences(seed, count, threads, harness.NORN, "/usr/bin/redis-server", bend, compress)
        self.assertEqual(found, [], "\n".join(map(drawn_commands.describe, found)))

    @unittest.skipUnless(harness.is_norn(), "reason: norn-sim draws the lines; owner: ci")
    def test_one_thread_like_redis_server(self):
        self.compare(seed=os.getpid() if harness.LONG else 1, threads=1)

    @unittest.skipUnless(harness.is_norn(), "reason: norn-sim draws the lines; owner: ci")
    def test_three_threads_like_redis_server(self):
        self.compare(seed=2, threads=3)

    @unittest.skipUnless(harness.is_norn(), "reason: norn-sim draws the lines; owner: ci")
    def test_refuses_what_redis_server_refuses(self):
        # Always the same: a few of a million such lines damage a HyperLogLog or make two places equal.
        self.compare(seed=1, threads=2, bend=True)

    @unittest.skipUnless(harness.is_norn(), "reason: norn-sim draws the lines; owner: ci")
    def test_with_every_string_compressed(self):
        self.compare(seed=2, threads=3, compress=True)
        if harness.FULL:
            self.compare(seed=1, threads=2, bend=True, compress=True)


if __name__ == "__main__":
    unittest.main()
