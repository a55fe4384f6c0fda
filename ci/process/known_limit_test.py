"""A node without maxmemory keeps to its memory limit, and memory that is freed later or belongs to a database is accounted for."""

import unittest

from harness import Server, wait_for
from memory_limit_test import peak_bytes
from memory_loads import MB, NOISE, pipeline
from memory_relief_test import number
from replication import ReplicationCase
from wire import ErrorReply

LIMIT = 128 * MB


def fill(server: Server, *command: object) -> int:
    """Sends `command` for new keys until it is refused. Returns the number of keys."""
    name, *args = command
    with server.wire() as wire:
        for key in range(100_000):
            reply = wire.run(name, key, *args)
            if isinstance(reply, ErrorReply):
                assert str(reply).startswith("OOM "), reply
                return key
    raise AssertionError("no write is refused")


class WithoutMaxmemory(ReplicationCase):
    def test_writes_are_refused_near_the_limit_and_the_data_loads_again(self) -> None:
        flags = {"memory-limit": str(LIMIT), "maxmemory-policy": "allkeys-lru", "appendonly": "yes"}
        server = self.serve(flags)
        keys = fill(server, "SET", NOISE[:50_000])
        self.assertIn(keys * 50_000 // MB, range(80, 97))
        self.assertEqual((server.ask("DBSIZE"), server.ask("CONFIG", "GET", "maxmemory")[1]), (keys, b"0"))
        self.assertIn("OOM ", str(server.ask("EVAL", "return redis.call('SET', 'more', 1)", 0)))
        self.assertLess(peak_bytes(server), LIMIT)
        folder = server.ask("CONFIG", "GET", "dir")[1].decode()
        server.kill()
        server = self.serve({**flags, "dir": folder})
        wait_for(lambda: server.ask("DBSIZE") == keys, "the AOF is loaded")
        server.ask("DEL", *range(100))
        wait_for(lambda: server.ask("SET", "more", 1) == "OK", "writes are taken again")

    def test_zeroes_count_before_they_are_resident(self) -> None:
        server = self.serve({"memory-limit": str(LIMIT)})
        self.assertIn(fill(server, "SETRANGE", 60_000, "x") * 60_000 // MB, range(70, 97))


class Accounts(ReplicationCase):
    def test_quick_flushes_leave_nothing_to_pile_up(self) -> None:
        # Without a limit, the allocator keeps freed pages for a while, so the peak would depend on timing.
        server = self.serve({"threads": "16", "memory-limit": str(LIMIT)})
        keys = [arg for key in range(1000) for arg in (key, "value")]
        pipeline(server.port, [["MSET", *keys], ["FLUSHDB", "ASYNC"]] * 100)
        self.assertLessEqual(int(server.info("memory")["lazyfree_pending_objects"]), 2000)
        self.assertLess(peak_bytes(server), LIMIT)

    def test_further_databases_count_with_their_fixed_memory(self) -> None:
        server = self.serve({"threads": "1"})
        server.ask("SET", "key", 1)
        with server.wire() as wire:
            for db in range(1, 16):
                wire.run("SELECT", db)
                wire.run("SET", "key", 1)
            used = number(server, "used_memory_dataset")
            wire.run("FLUSHALL", "SYNC")
        self.assertGreater(used - number(server, "used_memory_dataset"), 15 * 7000)

    def test_a_refused_permit_changes_nothing(self) -> None:
        server = self.serve({"debug-refuse-permits": "1"})
        with server.wire() as wire:
            self.assertRegex(str(wire.run("SET", "key", 1)), "^OOM ")
            for command in (["MULTI"], ["DEL", "other"], ["SET", "key", 1]):
                wire.run(*command)
            self.assertRegex(str(wire.run("EXEC")), "^EXECABORT .* OOM ")
            self.assertEqual(wire.run("DBSIZE"), 0)
        self.assertEqual(number(server, "rejected_requests_memory"), 2)


if __name__ == "__main__":
    unittest.main()
