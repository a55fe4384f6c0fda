"""A full cache in a real cgroup makes producers wait and evicts before it refuses or disconnects. So do replicas and loads."""

import random
import resource
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import cgroups
import memory_loads
from harness import EVENT_LOOP, HOST, Server, wait_for
from memory_limit_test import peak_bytes
from memory_loads import MB, NOISE, pipeline, together, values
from replication import linked, offset
from wire import encode

LIMIT = 192 * MB
FULL = LIMIT * 3 // 4


def number(server: Server, field: str) -> int:
    return int(server.info("default")[field])


class LimitedCase(cgroups.CgroupCase):
    def setUp(self) -> None:
        super().setUp()
        files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))

    def limited(self, flags: dict[str, str] | None = None, name: str = "primary", wait: bool = True) -> Server:
        """A second call with the same name starts from the first server's files."""
        usual = {"maxmemory": "75%", "maxmemory-policy": "allkeys-lru", "save": "", "repl-diskless-sync-delay": "0",
                 **({"event-loop": EVENT_LOOP} if EVENT_LOOP else {})}
        server = Server({**usual, **(flags or {})}, self.launcher(name, LIMIT), folder=self.path(name), wait=wait)
        self.addCleanup(server.kill)
        return server

    def replica_of(self, port: int, flags: dict[str, str] | None = None) -> Server:
        return self.limited({"replicaof": f"{HOST} {port}", **(flags or {})}, "replica")

    def await_in_step(self, replica: Server, primary: Server) -> None:
        wait_for(lambda: linked(replica) and offset(replica) == offset(primary), "the replica is in step", 120)


class Clients(LimitedCase):
    def test_prompt_clients_are_served_in_turn(self) -> None:
        server = self.limited({"threads": "16", "io-threads-always-active": "yes"})
        pipeline(server.port, values("string", 10_000, FULL, "old"))
        together(server.port, 100, [["SET", "page", NOISE[:MB]]])
        pipeline(server.port, values("hash", MB, MB, "read"))
        together(server.port, 100, [["HGETALL", "read:hash:0"], ["GET", "page"]])
        together(server.port, 32, [["EVAL", "local t = {} for i = 1, 50000 do t[i] = {i} end return #t", 0]])
        for burst in memory_loads.BURSTS:
            memory_loads.publish(server.port, *burst)
        self.assertEqual(number(server, "memory_budget_disconnections"), 0)
        self.assertGreater(number(server, "memory_budget_waits"), 0)

    def test_large_functions_that_have_written_take_turns(self) -> None:
        server = self.limited({"threads": "8", "io-threads-always-active": "yes"})
        body = "redis.call('INCR', keys[1]) local t = {} for i = 1, 80000 do t[i] = {i} end return #t"
        pipeline(server.port, [["FUNCTION", "LOAD", f"#!lua name=large\nredis.register_function('build', function(keys) {body} end)"]])
        pipeline(server.port, values("string", 10_000, FULL, "old"))
        with memory_loads.connections(server.port, 16) as clients:
            memory_loads.exchange({client: encode(["FCALL", "build", 1, f"k{i}"]) + memory_loads.END for i, client in enumerate(clients)})
            script = body.replace("keys", "KEYS")
            server.ask("SCRIPT", "LOAD", script)
            memory_loads.exchange({client: b"".join(map(encode, (["MULTI"], ["EVAL", script, 1, f"k{i}"], ["EXEC"]))) + memory_loads.END
                                   for i, client in enumerate(clients)})

    def test_thousands_of_short_writes_fit_while_writes_wait(self) -> None:
        server = self.limited()
        pipeline(server.port, values("string", 10_000, FULL, "old"))
        with memory_loads.connections(server.port, 3001) as (replica, *clients), ThreadPoolExecutor(2) as pool:
            memory_loads.exchange(dict.fromkeys(clients, memory_loads.END))
            served = threading.Event()

            def read_slowly() -> None:
                replica.sendall(encode(["REPLCONF", "capa", "eof"]) + encode(["SYNC"]))
                while not served.wait(0.02) and replica.recv(MB // 8):
                    pass
                replica.close()
            pool.submit(read_slowly)
            try:
                wait_for(lambda: "Starting a full synchronization" in server.log(), "the snapshot has begun")
                waits = number(server, "memory_budget_waits")
                writes = pool.submit(pipeline, server.port, values("string", 10_000, 40 * MB, "old"))
                wait_for(lambda: number(server, "memory_budget_waits") > waits + 3, "writes wait")
                memory_loads.exchange(dict.fromkeys(clients, encode(["INCR", "count"]) + memory_loads.END))
            finally:
                served.set()
            writes.result()
        self.assertEqual(server.ask("INCRBY", "count", 0), len(clients))

    def test_one_entry_reaches_many_blocked_readers(self) -> None:
        server = self.limited()
        pipeline(server.port, values("string", 10_000, FULL, "old"))
        with memory_loads.connections(server.port, 601) as (writer, *readers):
            for reader in readers:
                reader.sendall(encode(["XREAD", "BLOCK", 0, "STREAMS", "events", 0]) + memory_loads.END)
            wait_for(lambda: number(server, "blocked_clients") == len(readers), "all readers wait")
            memory_loads.exchange({writer: encode(["XADD", "events", "*", "f", NOISE[:200_000]]) + memory_loads.END, **dict.fromkeys(readers, b"")})
        self.assertEqual(number(server, "memory_budget_disconnections"), 0)

    def test_consumers_that_have_waited_for_memory_respect_a_pause(self) -> None:
        server = self.limited()
        pipeline(server.port, values("string", 10_000, FULL, "old"))
        pipeline(server.port, (["XGROUP", "CREATE", "events", group, 0, "MKSTREAM"] for group in range(400)))
        with memory_loads.connections(server.port, 400) as readers, ThreadPoolExecutor(1) as pool:
            reading = pool.submit(memory_loads.exchange, {
                reader: encode(["XREADGROUP", "GROUP", group, "c", "BLOCK", 0, "STREAMS", "events", ">"]) + memory_loads.END
                for group, reader in enumerate(readers)})
            wait_for(lambda: number(server, "blocked_clients") == len(readers), "all readers wait")
            pipeline(server.port, [["MULTI"], ["XADD", "events", "*", "f", NOISE[:200_000]], ["CLIENT", "PAUSE", 60_000, "WRITE"], ["EXEC"]])
            before = server.ask("XINFO", "GROUPS", "events")
            time.sleep(1)  # nothing may happen
            after, blocked = server.ask("XINFO", "GROUPS", "events"), number(server, "blocked_clients")
            server.ask("CLIENT", "UNPAUSE")
            reading.result()
        self.assertGreater(blocked, 0)
        self.assertEqual(after, before)

    def test_bursts_of_messages_from_scripts_and_transactions_are_delivered(self) -> None:
        server = self.limited({"threads": "16", "io-threads-always-active": "yes"})
        pipeline(server.port, values("string", 10_000, FULL, "old"))
        for form in ("script", "transaction"):
            memory_loads.publish(server.port, 1500, 1000, 60, form)
        self.assertEqual(number(server, "memory_budget_disconnections"), 0)

    def test_a_reply_may_use_the_free_memory_and_a_longer_one_is_an_error(self) -> None:
        server = self.limited({"threads": "2"})
        pipeline(server.port, [*values("string", 10_000, FULL, "old"), ["SET", "page", NOISE[:10_000]]])
        pipeline(server.port, [["MGET", *["page"] * 2400]])
        with server.wire() as wire:
            self.assertRegex(str(wire.run("MGET", *["page"] * 10_000)), r"^ERR the reply exceeds the \d+ bytes that the memory limit")
            self.assertEqual(wire.read_until_closed(), b"")
        with server.wire() as wire:  # the error must not pass for the reply to INCR
            wire.run("SET", "page", NOISE[:MB])
            wire.send(encode(["INCR", "count"]) + encode(["MGET", *["page"] * 100]))
            self.assertNotEqual(wire.read_until_closed()[:1], b"-")

    def test_a_request_that_cannot_fit_is_told_so(self) -> None:
        server = self.limited()
        with server.wire() as wire:
            self.assertRegex(str(wire.run("SET", "key", NOISE * 20)), "^OOM the request or transaction has")
        with server.wire() as wire:
            wire.send(encode(["MULTI"]) + encode(["SET", "key", NOISE[:MB]]) * 80 + encode(["EXEC"]))
            replies = b"".join(wire.read_raw() for _ in range(82))
            self.assertRegex(replies, rb"(?s)\+QUEUED\r\n-OOM the command needs more memory.*-EXECABORT")
            self.assertEqual(wire.run("PING"), "PONG")
        self.assertEqual(server.ask("DBSIZE"), 0)

    def test_a_refusal_below_maxmemory_names_the_limit(self) -> None:
        server = self.limited({"maxmemory": "1gb", "maxmemory-policy": "noeviction"})
        with self.assertRaisesRegex(memory_loads.Unserved, "close to its memory limit"):
            pipeline(server.port, values("string", 10_000, LIMIT, "old"))
        self.assertEqual(server.ask("FLUSHALL"), "OK")
        wait_for(lambda: server.ask("SET", "key", 1) == "OK", "writes are accepted again")


class Defragmentation(LimitedCase):
    def test_a_pass_over_values_that_are_copied_does_not_grow_the_process(self) -> None:
        server = self.limited({"threads": "16", "maxmemory": "0", "activedefrag": "no"})
        pipeline(server.port, values("stream", 3000, 60 * MB, "old"))
        before = peak_bytes(server)
        server.ask("CONFIG", "SET", "activedefrag", "yes", "active-defrag-cycle-min", 25, "active-defrag-threshold-lower", 0, "active-defrag-ignore-bytes", 1)
        wait_for(lambda: number(server, "active_defrag_key_hits") + number(server, "active_defrag_key_misses") >= server.ask("DBSIZE"), "a pass ends")
        self.assertLess(peak_bytes(server) - before, 3 * MB)

    def test_holes_are_closed_above_a_lowered_limit(self) -> None:
        server = self.limited({"maxmemory-policy": "noeviction", "activedefrag": "no"})
        pipeline(server.port, values("string", 1000, 100 * MB, "old"))
        pipeline(server.port, (["DEL", f"old:string:{n}"] for n in range(100_000) if n % 4))
        self.assertEqual(server.ask("CONFIG", "SET", "memory-limit", "80mb", "maxmemory", "60mb"), "OK")
        wait_for(lambda: "close to its memory limit" in str(server.ask("SET", "key", 1)), "writes are refused")
        server.ask("CONFIG", "SET", "activedefrag", "yes")
        wait_for(lambda: server.ask("SET", "key", 1) == "OK", "writes are accepted again")


class Replicas(LimitedCase):
    def test_a_cache_evicts_for_a_large_backlog_and_grows_again(self) -> None:
        primary = self.limited({"repl-backlog-size": "48mb"})
        replica = self.replica_of(primary.port)
        self.await_in_step(replica, primary)
        pipeline(primary.port, values("string", 10_000, LIMIT, "old"))
        self.assertIn(number(primary, "maxmemory_effective"), range(FULL // 2, FULL))
        primary.ask("CONFIG", "SET", "repl-backlog-size", "1mb")
        wait_for(lambda: number(primary, "maxmemory_effective") == FULL, "the cache may fill again")

    def test_a_full_sync_finishes_under_writes(self) -> None:
        primary = self.limited()
        pipeline(primary.port, values("string", 10_000, FULL, "old"))
        replica = self.replica_of(primary.port)
        wait_for(lambda: number(primary, "sync_full") == 1, "the full sync begins")
        pipeline(primary.port, values("string", 10_000, FULL, "new"))
        self.await_in_step(replica, primary)
        self.assertEqual(replica.ask("STRLEN", f"new:string:{FULL // 10_000 - 1}"), 10_000)
        self.assertEqual((number(primary, "sync_full"), number(primary, "memory_budget_disconnections")), (1, 0))

    def test_writes_wait_for_a_slow_replica_and_an_operator_does_not(self) -> None:
        primary = self.limited()
        pipeline(primary.port, values("string", 10_000, FULL, "old"))
        with primary.wire() as replica, primary.wire() as operator:
            replica.run("REPLCONF", "capa", "eof")
            replica.send(encode(["PSYNC", "?", -1]))
            replica.socket.recv(1)
            writer = threading.Thread(target=pipeline, args=(primary.port, values("string", 10_000, 60 * MB, "new")))
            writer.start()
            wait_for(lambda: replica.socket.recv(MB // 8) and number(primary, "memory_budget_waits") > 2, "the writer waits")
            # The replica reads no more, and the writer waits until it counts as stalled.
            for _ in range(20):
                self.assertEqual((operator.run("DEL", "nothing"), operator.run("CONFIG", "SET", "hz", 20)), (0, "OK"))
            self.assertEqual(number(primary, "memory_budget_disconnections"), 0)
            writer.join()
            self.assertEqual(number(primary, "memory_budget_disconnections"), 1)

    def test_a_killed_client_stops_waiting_for_the_copy_of_a_large_value(self) -> None:
        primary = self.limited({"rdbcompression": "no"})
        primary.ask("SETBIT", "seen", 100 * MB * 8, 1)
        change = ["SETBIT", "seen", 1, 1]
        forms: list[list[memory_loads.Command]] = [[change], [["MULTI"], change, ["EXEC"]], [["EVAL", "redis.call(unpack(ARGV))", 0, *change]]]
        with primary.wire() as replica:
            replica.run("REPLCONF", "capa", "eof")
            replica.send(encode(["PSYNC", "?", -1]))
            wait_for(lambda: len(replica.socket.recv(MB)) > 1000, "the value is being sent")
            for commands in forms:
                with primary.wire() as writer:
                    client, waits = writer.run("CLIENT", "ID"), number(primary, "memory_budget_waits")
                    writer.send(b"".join(map(encode, commands)))
                    wait_for(lambda client=client: "cmd=client" not in str(primary.ask("CLIENT", "LIST", "ID", client)), "the write has arrived")
                    self.assertEqual(primary.ask("CLIENT", "KILL", "ID", client), 1)
                    wait_for(lambda waits=waits: number(primary, "memory_budget_waits") > waits, "its wait ends")
                self.assertEqual((primary.ask("GETBIT", "seen", 1), number(primary, "memory_budget_disconnections")), (0, 0))

    def test_a_replica_that_is_too_small_says_so_and_follows_a_raised_limit(self) -> None:
        primary = self.start({"repl-diskless-sync-delay": "0", "save": ""})
        replica = self.replica_of(primary.port)
        self.await_in_step(replica, primary)
        pipeline(primary.port, values("string", 10_000, LIMIT, "old"))
        wait_for(lambda: "Disconnecting from the primary: the primary's data does not fit" in replica.log(), "the replica gives up")
        self.assertEqual(number(replica, "evicted_keys"), 0)
        self.groups["replica"].resize(2 * LIMIT)
        self.await_in_step(replica, primary)
        self.assertEqual((number(replica, "maxmemory"), replica.ask("DBSIZE")), (2 * FULL, primary.ask("DBSIZE")))


class Files(LimitedCase):
    def test_a_large_value_never_exists_twice(self) -> None:
        server = self.limited()
        pipeline(server.port, (["SETBIT", "seen", bit, 1] for bit in range(110 * MB * 8, 0, -32768)))
        pipeline(server.port, [["BGSAVE"], ["SETBIT", "seen", 1, 1]])
        wait_for(lambda: number(server, "rdb_bgsave_in_progress") == 0, "the snapshot is written")
        server.kill()
        server = self.limited()
        self.assertEqual((server.ask("BITCOUNT", "seen"), server.ask("GETBIT", "seen", 1)), (110 * 256, 0))
        pipeline(server.port, [["FLUSHALL", "SYNC"], ["BF.INSERT", "filter", "CAPACITY", 90_000_000, "ITEMS", "a"], ["SAVE"]])
        server.kill()
        self.assertEqual(self.limited().ask("BF.MEXISTS", "filter", "a", "b"), [1, 0])

    def test_a_log_of_growing_values_is_loaded(self) -> None:
        flags = {"appendonly": "yes", "auto-aof-rewrite-percentage": "0", "maxmemory-policy": "allkeys-random"}
        server = self.limited(flags)
        pipeline(server.port, values("string", 1000, FULL, "old"))
        pipeline(server.port, values("string", 10_000, FULL // 2, "new"))
        pipeline(server.port, [["CONFIG", "SET", "maxmemory-policy", "noeviction"]])
        keys = server.ask("DBSIZE")
        self.assertEqual(server.stop(), 0)
        self.assertEqual(self.limited({**flags, "maxmemory-policy": "noeviction"}).ask("DBSIZE"), keys)

    def test_a_log_of_short_commands_that_cannot_fit_stops_the_start(self) -> None:
        flags = {"appendonly": "yes"}
        server = self.limited(flags)
        pipeline(server.port, [["SET", "page", NOISE[:300_000]], *(["COPY", "page", n] for n in range(400))])
        self.assertEqual(server.stop(), 0)
        self.groups["primary"].resize(LIMIT // 2)
        server = self.limited(flags, wait=False)
        self.assertEqual(server.wait_exit(), 1)
        self.assertIn("does not fit this node's memory limit", server.log())

    def test_a_snapshot_that_cannot_fit_stops_the_start_and_stays(self) -> None:
        server = self.limited()
        pipeline(server.port, [*values("string", 10_000, 100 * MB, "old"), ["SAVE"]])
        server.kill()
        self.groups["primary"].resize(LIMIT // 2)
        server = self.limited(wait=False)
        self.assertEqual(server.wait_exit(), 1)
        self.assertIn("does not fit this node's memory limit", server.log())
        self.groups["primary"].resize(LIMIT)
        self.assertEqual(self.limited().ask("DBSIZE"), 100 * MB // 10_000)

    def test_without_maxmemory_only_the_kernels_limit_stops_a_load(self) -> None:
        flags = {"maxmemory": "0", "memory-limit": "32mb"}
        server = self.limited({"maxmemory": "0"})
        pipeline(server.port, [*values("string", MB, 50 * MB, "old"), ["SAVE"]])
        server.kill()
        self.assertEqual(self.limited(flags).ask("DBSIZE"), 50)

    def test_an_index_that_does_not_fit_pauses_at_a_replica_and_after_a_restart(self) -> None:
        flags, rng, fields = {"maxmemory-policy": "noeviction"}, random.Random(1), range(30)
        primary = self.limited(flags)
        replica = self.replica_of(primary.port, flags)
        self.await_in_step(replica, primary)
        pipeline(primary.port, values("string", 10_000, 80 * MB, "old"))
        pipeline(primary.port, (["HSET", f"doc:{n}", *(word for field in fields for word in (field, rng.randbytes(24).hex()))] for n in range(25_000)))
        pipeline(primary.port, [["FT.CREATE", "docs", "SCHEMA", *(word for field in fields for word in (field, "TAG", "SORTABLE"))], ["SAVE"]])
        self.await_in_step(replica, primary)
        primary.kill()
        for server in (replica, self.limited(flags)):
            wait_for(lambda server=server: "paused" in str(server.ask("FT.INFO", "docs")), "the backfill pauses")
            self.assertEqual(server.ask("HLEN", "doc:0"), len(fields))


if __name__ == "__main__":
    unittest.main()
