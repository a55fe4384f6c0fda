#!/usr/bin/env python3
"""CLIENT TRACKING as clients with a cache of their own use it, while others write on other threads."""

import contextlib
import unittest

from harness import Server


class Tracking(unittest.TestCase):
    def test_a_change_is_told_before_what_is_asked_later(self) -> None:
        """So PING brings a cache up to date."""
        with Server({"save": ""}, threads=4) as server, contextlib.ExitStack() as stack:
            writer = stack.enter_context(server.wire())
            readers = [stack.enter_context(server.wire()) for _ in range(8)]
            for reader in readers:
                reader.run("HELLO", "3")
                self.assertEqual(reader.run("CLIENT", "TRACKING", "ON"), "OK")
            for i in range(2000):
                reader = readers[i % len(readers)]
                reader.raw("GET", "key")
                self.assertEqual(writer.run("SET", "key", i), "OK")
                self.assertIn(b"invalidate", reader.raw("PING"))
                self.assertEqual(reader.read_raw(), b"+PONG\r\n")

    def test_a_flush_is_told_once_whatever_was_read(self) -> None:
        with Server({"save": ""}, threads=4) as server, server.wire() as writer, server.wire() as reader:
            reader.run("HELLO", "3")
            reader.run("CLIENT", "TRACKING", "ON")
            for flush, keys in (("FLUSHDB", 0), ("FLUSHDB", 300), ("FLUSHALL", 300)):
                for key in range(keys):
                    writer.run("SET", key, "v")
                    reader.raw("GET", key)
                self.assertEqual(writer.run(flush), "OK")
                self.assertEqual(reader.raw("PING"), b">2\r\n$10\r\ninvalidate\r\n_\r\n")
                self.assertEqual(reader.read_raw(), b"+PONG\r\n")


if __name__ == "__main__":
    unittest.main()
