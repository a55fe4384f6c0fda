#!/usr/bin/env python3
"""maxmemory is one limit for the server, however many threads share the keys."""

import contextlib
import threading
import unittest

from harness import Server, wait_for
from wire import ErrorReply, Wire, encode

MB = 1 << 20


class Maxmemory(unittest.TestCase):
    def test_one_value_may_take_nearly_all_of_it(self):
        with Server({"save": "", "maxmemory": "100mb"}, threads=8) as server, server.wire() as wire:
            size = 0
            while size < 120 * MB:
                answer = wire.run("APPEND", "a", b"x" * MB)
                if isinstance(answer, ErrorReply):
                    break
                size = answer
            self.assertIn("OOM", str(answer))
            self.assertGreaterEqual(size, 85 * MB)
            self.assertEqual(wire.run("DEL", "a"), 1)
            self.assertEqual(wire.run("APPEND", "b", b"x" * 50 * MB), 50 * MB)

    def test_threads_that_evict_stay_within_it(self):
        limit = 60 * MB
        flags = {"save": "", "maxmemory": str(limit), "maxmemory-policy": "allkeys-lru"}
        with Server(flags, threads=4) as server:
            def write(name):
                with server.wire() as wire:
                    for start in range(0, 60_000, 500):
                        wire.send(b"".join(encode(["SET", f"{name}:{i}", b"v" * 700]) for i in range(start, start + 500)))
                        for _ in range(500):
                            self.assertEqual(wire.read_raw(), b"+OK\r\n")

            threads = [threading.Thread(target=write, args=(name,)) for name in "abcd"]
            for thread in threads:
                thread.start()
            most = 0
            while any(thread.is_alive() for thread in threads):
                memory = server.info("memory")
                most = max(most, int(memory["used_memory"]))
            self.assertGreater(int(server.info("stats")["evicted_keys"]), 50_000)
            self.assertGreater(most, limit * 0.9)
            self.assertLess(most, limit * 1.02)

    def test_pipelines_are_refused_when_no_key_may_be_evicted(self):
        for policy in ("volatile-lru", "volatile-random", "volatile-adaptive"):
            flags = {"save": "", "maxmemory": "5mb", "maxmemory-policy": policy}
            with self.subTest(policy), Server(flags, threads=2) as server, server.wire() as wire:
                replies = []
                for start in range(0, 12_000, 100):
                    deadline = ["EX", 1000] if start < 1000 else []
                    wire.send(b"".join(encode(["SET", f"k{i}", b"v" * 1000, *deadline]) for i in range(start, start + 100)))
                    replies += [wire.read_raw() for _ in range(100)]
                # Shards reserve up to 2% of maxmemory ahead, and the next tick frees that for others.
                self.assertLessEqual(sum(not reply.startswith(b"-OOM") for reply in replies[6000:]), 100)
                self.assertEqual(int(server.info("stats")["evicted_keys"]), 1000)
                self.assertLess(int(server.info("memory")["used_memory"]), 5.5 * MB)

    def test_big_values_make_room_as_they_go(self):
        """What is too big to be freed at once is freed before more is evicted."""
        limit, count, fields = 30 * MB, 3000, [word for i in range(1000) for word in (f"f{i}", f"v{i}")]
        flags = {"save": "", "maxmemory": str(limit), "maxmemory-policy": "allkeys-lru"}
        with Server(flags, threads=2) as server, server.wire() as wire:
            for i in range(count):
                wire.run("HSET", f"h{i}", *fields)
            left = wire.run("DBSIZE")
            self.assertLess(left, count)
            self.assertGreater(left * wire.run("MEMORY", "USAGE", f"h{count - 1}"), limit * 0.9)

    def test_a_full_server_that_was_emptied_takes_new_keys_at_once(self):
        """What is still to be freed goes before keys do."""
        for policy in "noeviction", "allkeys-lru":
            with self.subTest(policy), Server({"save": "", "maxmemory": "20mb", "maxmemory-policy": policy}, threads=2) as server:
                with server.wire() as wire:
                    def write(prefix: str, count: int) -> int:
                        wire.send(b"".join(encode(["SET", f"{prefix}:{i}", b"v" * 50]) for i in range(count)))
                        return sum(wire.read_raw() != b"+OK\r\n" for _ in range(count))

                    refused = write("old", 300_000)
                    evicted = int(server.info("stats")["evicted_keys"])
                    self.assertGreater(refused + evicted, 1000)
                    wire.run("FLUSHALL")
                    self.assertEqual(write("new", 5000), 0)
                    self.assertEqual(wire.run("DBSIZE"), 5000)

    def test_keys_make_room_for_what_clients_hold(self):
        limit = 11 * MB
        flags = {"save": "", "maxmemory": str(limit), "maxmemory-policy": "allkeys-lru"}
        with Server(flags, threads=2) as server, server.wire() as wire, contextlib.ExitStack() as clients:
            for i in range(50):
                wire.run("SETRANGE", str(i), "100000", "x")
            self.assertEqual(wire.run("DBSIZE"), 50)
            for _ in range(30):
                unfinished = clients.enter_context(server.wire())
                unfinished.send(b"*250\r\n" + (b"$1000\r\n" + b"x" * 1000 + b"\r\n") * 249)

            def fits() -> bool:
                memory = server.info("memory")
                clients_hold = int(memory["mem_clients_normal"]) > 7 * MB
                return clients_hold and int(memory["used_memory"]) <= limit

            wait_for(fits, "keys make room", 10)
            self.assertGreater(wire.run("DBSIZE"), 10)

    def test_buffers_stop_counting_when_they_are_freed(self):
        def finish(client) -> None:
            client.send(b"$1\r\nx\r\n")
            self.assertEqual(client.read_raw(), b":0\r\n")

        value = b"v" * 10_000  # appends soon use up what the key's partition has reserved
        # With hz 1 the next sample is up to a second away.
        flags = {"save": "", "maxmemory": "10mb", "hz": "1"}
        with Server(flags, threads=2) as server, server.wire() as wire:
            for end in (Wire.close, finish) * 2:
                with self.subTest(end.__name__), contextlib.ExitStack() as stack:
                    clients = [stack.enter_context(server.wire()) for _ in range(10)]
                    for client in clients:
                        client.send(b"*1502\r\n$6\r\nEXISTS\r\n" + (b"$1000\r\n" + b"x" * 1000 + b"\r\n") * 1500)
                    wait_for(lambda: isinstance(wire.run("APPEND", "k", value), ErrorReply), "the buffers fill maxmemory", 10)
                    for client in clients:
                        end(client)
                    wait_for(lambda: int(server.info("memory")["mem_clients_normal"]) < MB, "the buffers are freed", 10)
                    self.assertIsInstance(wire.run("APPEND", "k", value), int)
                    wire.run("DEL", "k")

    def test_an_empty_server_is_over_the_least_limit(self):
        with Server({"save": "", "maxmemory": "1"}, threads=2) as server, server.wire() as wire:
            self.assertIn("OOM", str(wire.run("SET", "k", "v")))
            self.assertEqual(wire.run("CONFIG", "SET", "maxmemory", "2mb"), "OK")
            self.assertEqual(wire.run("SET", "k", "v"), "OK")

    def test_what_is_imported_stays(self):
        with Server({"save": ""}, threads=2) as server, server.wire() as wire:
            wire.run("SET", "k", "v")
            wire.run("CONFIG", "SET", "import-mode", "yes", "maxmemory-policy", "allkeys-lru", "maxmemory", "1")
            self.assertIn("OOM", str(wire.run("SET", "l", "v")))
            self.assertEqual(wire.run("DBSIZE"), 1)
            wire.run("CONFIG", "SET", "import-mode", "no")
            wait_for(lambda: wire.run("DBSIZE") == 0, "it goes")

    def test_memory_of_deleted_values_returns_soon(self):
        fields = [word for i in range(1000) for word in (f"f{i}", f"v{i}")]
        with Server({"save": ""}, threads=2) as server, server.wire() as wire:
            for i in range(1000):
                wire.run("HSET", f"h{i}", *fields)
            wire.run("DEL", *(f"h{i}" for i in range(1000)))
            wait_for(lambda: server.info("memory")["lazyfree_pending_objects"] == "0", "all is free", 5)


if __name__ == "__main__":
    unittest.main()
