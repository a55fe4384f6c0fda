"""A full cache evicts for large data that it will store, and its writers do not wait for copies or distant replicas."""

import itertools
import os
import random
import tempfile
import unittest

from harness import HOST, Server, wait_for
from memory_limit_test import peak_bytes
from memory_loads import MB, NOISE, pipeline, values
from memory_relief_test import FULL, LIMIT, LimitedCase, number
from replication import ReplicationCase, full_syncs, linked
from wire import Wire, encode

# A command may take about 32 MiB without an eviction, or about 18 MiB with TIGHT.
CACHE = {"memory-limit": "96mb", "maxmemory": "48mb", "maxmemory-policy": "allkeys-random"}
TIGHT = {"memory-limit": "80mb"}
FEED = "for n = 1, ARGV[1] do redis.call('SET', 'feed:' .. n, ARGV[2]) end return redis.call('GET', 'read')"


def distinct_numbers(count: int) -> str:
    return " ".join(map(str, random.Random(1).sample(range(10 ** 7), count)))


class Growth(ReplicationCase):
    def full(self, flags: dict[str, str] | None = None) -> Server:
        server = self.serve({**CACHE, **(flags or {})})
        pipeline(server.port, values("string", 10_000, 48 * MB, "old"))
        return server

    def test_a_command_that_cannot_fit_evicts_nothing(self) -> None:
        server, other = self.full(), self.serve()
        other.ask("SETRANGE", "large", 60 * MB, "x")
        payload = other.ask("DUMP", "large")
        server.ask("FT.CREATE", "docs", "PREFIX", 1, "doc:", "SCHEMA", "body", "TEXT")
        keys = server.ask("DBSIZE")
        for command in (["SETRANGE", "large", 60 * MB, "x"], ["HSET", "doc:1", "body", distinct_numbers(300_000)],
                        ["RESTORE", "large", 0, payload]):
            self.assertRegex(str(server.ask(*command)), "^OOM ", command[0])
        self.assertGreater(server.ask("DBSIZE"), keys - 10)

    def test_only_a_user_who_may_write_evicts_by_a_long_request(self) -> None:
        server = self.full()
        server.ask("ACL", "SETUSER", "reader", "on", "nopass", "~*", "+@read")
        keys = server.ask("DBSIZE")
        with server.wire() as wire:
            wire.run("AUTH", "reader", "")
            wire.send(encode(["SET", "large", NOISE * 4])[:100_000])
            self.assertRegex(wire.read_raw(), b"^-OOM ")
        self.assertGreater(server.ask("DBSIZE"), keys - 10)
        self.assertEqual(server.ask("SET", "large", NOISE * 4), "OK")

    def test_a_volatile_policy_counts_only_keys_with_a_ttl(self) -> None:
        server = self.serve({**CACHE, **TIGHT, "maxmemory-policy": "volatile-lru"})
        pipeline(server.port, values("string", 10_000, 18 * MB, "lasting"))
        pipeline(server.port, ([*command, "EX", 1000] for command in values("string", 10_000, 30 * MB, "expiring")))
        keys = server.ask("DBSIZE")
        self.assertRegex(str(server.ask("SETRANGE", "large", 36 * MB, "x")), "^OOM ")
        self.assertGreater(server.ask("DBSIZE"), keys - 10)
        self.assertEqual(server.ask("SETRANGE", "large", 24 * MB, "x"), 24 * MB + 1)
        self.assertEqual(len(server.ask("KEYS", "lasting:*")), 18 * MB // 10_000)

    def test_a_transaction_keeps_its_keys_and_its_replica_equal(self) -> None:
        server, replica = self.full(TIGHT), self.serve()
        self.attach(replica, server.port)
        with server.wire() as wire:
            names = wire.run("SCAN", 0, "COUNT", 60)[1]
            present = [name for name in names if wire.run("EXISTS", name)]
            wire.run("WATCH", *present[:20])
            for command in (["MULTI"], ["SETRANGE", "large", 30 * MB, "x"], ["EXISTS", *present[20:]], ["PUBLISH", "done", 1], ["KEYS", "*"]):
                wire.run(*command)
            *replies, kept = wire.run("EXEC")
            self.assertEqual(replies, [30 * MB + 1, len(present) - 20, 0])
            self.assertGreater(number(server, "evicted_keys"), 1000)
            # KEYS shows the watched keys without naming them, which would spare them too.
            self.assertEqual(set(present[:20]) - set(kept), set())
        server.ask("CONFIG", "SET", "maxmemory", "0", "memory-limit", "1gb")  # a reply with the large value may exceed the budget
        self.assert_same(server, replica)

    def test_a_result_of_unknown_size_is_stored(self) -> None:
        server = self.serve(CACHE)
        pipeline(server.port, (["ZADD", "source", *(arg for n in range(at, at + 500) for arg in (n, f"member:{n:030}"))]
                               for at in range(0, 150_000, 500)))
        server.ask("CONFIG", "SET", "maxmemory-policy", "volatile-random")
        pipeline(server.port, ([*command, "EX", 1000] for command in values("string", 10_000, 48 * MB, "old")))
        self.assertGreater(server.ask("MEMORY", "USAGE", "source"), 8 * MB)
        self.assertEqual(server.ask("ZUNIONSTORE", "copy", 1, "source"), 150_000)

    def test_what_is_refused_evicts_nothing(self) -> None:
        server = self.serve({**CACHE, "maxmemory-policy": "volatile-random"})
        server.ask("SETRANGE", "large", 20 * MB, "x")
        pipeline(server.port, ([*command, "EX", 1000] for command in values("string", 10_000, 48 * MB, "old")))
        server.ask("SET", "small", 1)
        keys = server.ask("DBSIZE")
        self.assertRegex(str(server.ask("DUMP", "large")), "^OOM ")
        self.assertIn("not enough memory", str(server.ask("EVAL", "return #('x'):rep(6e7)", 0)))
        with server.wire() as wire:
            wire.send(encode(["MULTI"]) + encode(["SET", "small", "x" * 10_000]) * 3000 + encode(["EXEC"]))
            kinds = [wire.read_raw().split()[0] for _ in range(3002)]
            self.assertEqual([kind for kind, _ in itertools.groupby(kinds)][:3], [b"+OK", b"+QUEUED", b"-OOM"])
            self.assertEqual(kinds[-1], b"-EXECABORT")
        self.assertEqual(server.ask("GET", "small"), b"1")
        self.assertGreater(server.ask("DBSIZE"), keys - 10)

    def test_a_cache_keeps_most_keys_when_it_stops_a_script(self) -> None:
        server = self.full({"appendonly": "yes", "auto-aof-rewrite-percentage": "0"})
        keys = server.ask("DBSIZE")
        self.assertIn("OOM ", str(server.ask("EVAL", "while true do redis.call('SET', KEYS[1], ARGV[1]) end", 1, "state", "x" * 10_000)))
        self.assertIn(server.ask("DBSIZE") * 100 // keys, range(55, 90))


class GrowthInAContainer(LimitedCase):
    def test_large_work_runs_and_neither_node_outgrows_its_limit(self) -> None:
        primary = self.limited({"maxmemory-policy": "allkeys-random"})
        replica = self.replica_of(primary.port)
        self.await_in_step(replica, primary)
        primary.ask("FT.CREATE", "docs", "PREFIX", 1, "doc:", "SCHEMA", "body", "TEXT")
        with primary.wire() as wire:
            def refill() -> None:
                wire.run("DEL", "large", "copy")
                pipeline(primary.port, values("string", 3000, FULL - number(primary, "used_memory") + 20 * MB, f"old{random.random()}"))

            refill()
            script = "redis.call('SET', 'read', 'kept') " + FEED
            self.assertEqual(wire.run("EVAL", script, 0, 9000, NOISE[:1000]), b"kept")
            refill()
            self.assertEqual(wire.run("SET", "large", NOISE * 3), "OK")
            refill()
            # Once SETRANGE has ended, the random policy may evict its key like any other.
            wait_for(lambda: wire.run("SETRANGE", "large", 20 * MB, "x") and wire.run("EXISTS", "large"), "the large value stays")
            self.assertEqual(wire.run("BITOP", "NOT", "copy", "large"), 20 * MB + 1)
            refill()
            self.assertEqual(wire.run("HSET", "doc:1", "body", distinct_numbers(200_000) + " needle"), 1)
        self.await_in_step(replica, primary)
        self.assertEqual(replica.ask("DBSIZE"), primary.ask("DBSIZE"))
        self.assertEqual(number(primary, "sync_full"), 1)
        for server in (primary, replica):
            self.assertLess(peak_bytes(server), LIMIT)


class Copies(ReplicationCase):
    def stalled_sync(self, server: Server) -> Wire:
        """Begins a full sync that reads no more than its first byte."""
        replica = self.enterContext(server.wire())
        replica.run("REPLCONF", "capa", "eof")
        replica.send(encode(["PSYNC", "?", -1]))
        while replica.socket.recv(1) == b"\n":
            pass
        return replica

    def test_small_writes_copy_no_other_value(self) -> None:
        server = self.serve({**CACHE, "rdbcompression": "no"})
        pipeline(server.port, values("string", 10_000, 44 * MB, "old"))
        self.stalled_sync(server)
        pipeline(server.port, (["INCR", f"count:{n}"] for n in range(20_000)))
        self.assertEqual([number(server, name) for name in ("memory_budget_waits", "memory_budget_disconnections")], [0, 0])

    def sync_under_writes(self, flags: dict[str, str]) -> tuple[Server, Server]:
        """Overwrites one key with 60 MB in all, while the replica gets nothing of its full sync."""
        primary = self.serve({**CACHE, "rdbcompression": "no", "repl-diskless-sync-delay": "1", **flags})
        pipeline(primary.port, values("string", 10_000, 44 * MB, "old"))
        link, replica = self.link(primary), self.serve({"dual-channel-replication-enabled": flags.get("dual-channel-replication-enabled", "no")})
        replica.ask("REPLICAOF", HOST, link.port)
        wait_for(lambda: full_syncs(primary) == 1, "the replica asks for a full sync")
        link.hold("replies")
        wait_for(lambda: "Starting a full synchronization" in primary.log(), "the full sync begins")
        pipeline(primary.port, (["SETRANGE", "hot", n, NOISE[n:n + 10_000]] for n in range(6000)))
        self.assertEqual(primary.ask("WAIT", 1, 10), 0)
        self.spooled = number(primary, "repl_spool_bytes")
        self.assertEqual([name for name in os.listdir(primary.ask("CONFIG", "GET", "dir")[1]) if b"temp" in name], [])
        link.release()
        self.assert_same(primary, replica)
        wait_for(lambda: number(primary, "repl_spool_bytes") == 0, "the spool is empty")
        return primary, replica

    def test_the_writes_of_a_full_sync_wait_on_disk(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory(dir="/var/tmp"))
        primary, _ = self.sync_under_writes({"dir": folder})
        self.assertGreater(self.spooled, 40 * MB)
        self.assertEqual((full_syncs(primary), number(primary, "memory_budget_disconnections")), (1, 0))
        descriptors = f"/proc/{primary.process.pid}/fd"
        wait_for(lambda: not any("(deleted)" in os.path.realpath(f"{descriptors}/{fd}") and folder in os.path.realpath(f"{descriptors}/{fd}")
                                 for fd in os.listdir(descriptors)), "the spool's files are closed")

    def test_beyond_the_spools_limit_a_stalled_replica_is_disconnected(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory(dir="/var/tmp"))
        primary, _ = self.sync_under_writes({"dir": folder, "repl-spool-size": "4mb"})
        self.assertIn(number(primary, "repl_spool_written_bytes"), range(3 * MB, 4 * MB + 1))
        self.assertEqual((full_syncs(primary), number(primary, "memory_budget_disconnections")), (2, 1))

    def test_nothing_is_spooled_to_memory(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm"))
        primary, _ = self.sync_under_writes({"dir": folder})
        self.assertEqual(number(primary, "repl_spool_written_bytes"), 0)
        self.assertIn("is a file system in memory", primary.log())

    def test_no_write_waits_for_a_replica_that_may_not_hold_it_back(self) -> None:
        for own, other in (({}, {"replica-priority": "0"}), ({"repl-throttling-enabled": "no"}, {})):
            primary, replica = self.serve({**CACHE, **own}), self.serve(other)
            pipeline(primary.port, values("string", 10_000, 48 * MB, "old"))
            link = self.link(primary)
            self.attach(replica, link.port)
            with primary.wire() as wire:
                self.assertEqual((wire.run("SET", "synced", 1), wire.run("WAIT", 1, 20_000)), ("OK", 1))
            waited_us = number(primary, "memory_budget_wait_usec")
            link.broken = True
            link.hold("replies")
            pipeline(primary.port, values("string", 10_000, 60 * MB, "new"))
            self.assertEqual(number(primary, "memory_budget_disconnections"), 1)
            # A replica that may hold writes back does so for a second. Freeing the dropped replica's buffer takes milliseconds.
            self.assertLess(number(primary, "memory_budget_wait_usec") - waited_us, 250_000)
            self.assertTrue(linked(replica), "the replica has not learned of it yet")


class LoadedValues(ReplicationCase):
    def test_one_read_of_each_value_neither_fills_the_memory_nor_evicts(self) -> None:
        for policy in ("noeviction", "allkeys-lru"):
            server = self.serve({"value-compression": "yes", "maxmemory": "16mb", "maxmemory-policy": policy})
            pipeline(server.port, (["SET", key, bytes(60_000)] for key in range(400)))
            pipeline(server.port, (["GETBIT", key, 7] for key in range(400)))
            self.assertIn(number(server, "compressed_values"), range(200, 350))
            self.assertEqual((server.ask("SET", "other", 1), number(server, "evicted_keys")), ("OK", 0))
            server.ask("SET", "hot", bytes(60_000))
            compressed = number(server, "compressed_values")
            pipeline(server.port, [["GETBIT", "hot", 7]] * 2000)
            self.assertEqual(number(server, "compressed_values"), compressed - 1)

    def test_a_value_that_is_read_in_place_is_expanded_once(self) -> None:
        server = self.serve({"value-compression": "yes"})
        reads = [["GETBIT", 7], ["BITCOUNT"], ["BITPOS", 1], ["BITFIELD_RO", "GET", "u8", 0], ["SETBIT", 0, 0], ["GETRANGE", 5, 9]]
        for key in range(len(reads)):
            server.ask("SETBIT", key, 400_000, 1)
        server.ask("CONFIG", "SET", "hll-sparse-max-bytes", 0)
        server.ask("PFADD", "visitors", 1, 2, 3)
        server.ask("PFCOUNT", "visitors")
        commands = [[name, key, *args] for key, (name, *args) in enumerate(reads)] + [["PFCOUNT", "visitors"]]
        replies = [server.ask(*command) for command in commands]
        server.ask("DEBUG", "RELOAD")
        server.ask("GET", 0)
        server.ask("GETRANGE", 0, 0, 9999)
        for left, (command, reply) in enumerate(zip(commands, replies, strict=True)):
            self.assertEqual(number(server, "compressed_values"), len(commands) - left, command)
            self.assertEqual(server.ask(*command), reply)
        self.assertEqual([number(server, name) for name in ("compressed_values", "rdb_changes_since_last_save")], [0, 0])


if __name__ == "__main__":
    unittest.main()
