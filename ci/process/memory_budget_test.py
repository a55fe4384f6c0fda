"""The room between maxmemory and the memory limit bounds all buffers. The option memory-limit stands in for a cgroup here."""

import contextlib
import glob
import os
import random
import shutil
import signal
import threading
import unittest

from cluster import ClusterCase, free_node_port, me, slot_of
from endpoints import EndpointCase
from harness import HOST, Server, wait_for
from link import Link
from memory_limit_test import peak_bytes
from replication import ReplicationCase, linked
from slot_migration_test import migrations
from wire import ErrorReply, encode

MB = 1 << 20
VALUE = random.Random(1).randbytes(8000)
# The budget is 32 MiB. The reserve is as large, so that resident memory plays no part.
LIMITED = {"memory-limit": "104mb", "maxmemory": "40mb"}


def number(server, section, field):
    return int(server.info(section)[field])


def disconnections(server):
    return number(server, "stats", "memory_budget_disconnections")


def write(server, count, prefix="key:"):
    with server.wire() as wire:
        for first in range(0, count, 100):
            wire.send(b"".join(encode(["SET", f"{prefix}{i}", VALUE]) for i in range(first, first + 100)))
            replies = {wire.read_raw() for _ in range(100)}
            assert replies == {b"+OK\r\n"}, replies


def send_until_closed(wire, piece, most_bytes):
    try:
        for _ in range(most_bytes // len(piece)):
            wire.send(piece)
    except OSError:
        pass


class Clients(ReplicationCase):
    def test_the_limits_follow_the_budget(self):
        server = self.serve({"memory-limit": "1gb", "maxmemory": "75%"})
        memory = server.info("memory")
        self.assertEqual([int(memory[name]) // MB for name in ("memory_limit", "maxmemory", "memory_budget")], [1024, 768, 128])
        self.assertEqual(number(server, "replication", "repl_backlog_size"), 64 * MB)
        server.ask("CONFIG", "SET", "maxmemory", "0")
        self.assertEqual((number(server, "memory", "memory_budget"), number(server, "replication", "repl_backlog_size")), (48 * MB, 10 * MB))
        server.ask("CONFIG", "SET", "repl-backlog-size", "10mb", "maxmemory", "75%")
        self.assertEqual(number(server, "replication", "repl_backlog_size"), 10 * MB)

    def test_a_slow_reader_is_disconnected_and_costs_no_key(self):
        server = self.serve({**LIMITED, "maxmemory-policy": "allkeys-lru"})
        write(server, 4000)
        with server.wire() as slow, server.wire() as other:
            slow.run("CLIENT", "NO-EVICT", "ON")
            with contextlib.suppress(ConnectionError):  # it may be disconnected before it has sent all
                slow.send(encode(["MGET", *["key:0"] * 10]) * 1500)
            wait_for(lambda: other.run("SET", "other", 1) == "OK" and disconnections(server) == 1, "the reader is disconnected")
            self.assertEqual(other.run("DBSIZE"), 4001)
        self.assertIn("The memory budget is short", server.log())

    def test_a_client_that_reads_gets_all_of_a_long_pipeline(self):
        server = self.serve(LIMITED)
        write(server, 4000)
        with server.wire() as wire:
            count = 150 * MB // len(VALUE)
            sender = threading.Thread(target=wire.send, args=(encode(["GET", "key:0"]) * count,))
            sender.start()
            left = count * (len(VALUE) + len(b"$8000\r\n\r\n"))
            while left > 0:
                piece = wire.socket.recv(MB)
                self.assertTrue(piece, server.log())
                left -= len(piece)
            sender.join()

    def test_requests_and_transactions_are_bounded(self):
        server = self.serve(LIMITED)
        with server.wire() as wire:
            wire.run("MULTI")
            count = 90 * MB // len(VALUE)
            wire.send(encode(["SET", "key", VALUE]) * count)
            self.assertEqual({wire.read_raw()[:4] for _ in range(count)}, {b"+QUE", b"-OOM"})
            self.assertRegex(str(wire.run("EXEC")), "^EXECABORT")
        with server.wire() as wire:
            wire.send(b"*3\r\n$3\r\nSET\r\n$3\r\nkey\r\n$%d\r\n" % (100 * MB))
            send_until_closed(wire, VALUE, 90 * MB)
            wait_for(lambda: disconnections(server) == 1, "the client is disconnected")
        self.assertEqual(server.ask("SET", "key", "x" * (10 * MB)), "OK", "an empty node lends what maxmemory leaves")

    def test_one_command_cannot_exceed_the_limit(self):
        server = self.serve(LIMITED)
        self.assertEqual(server.ask("SETRANGE", "large", 30 * MB - 1, "x"), 30 * MB)
        for line in (f"SETRANGE key {100 * MB} x", f"SETBIT key {800 * MB} 1", "COPY large key", "BITOP NOT key large",
                     "CMS.INITBYDIM key 10000000 5", "CF.RESERVE key 100000000", "BF.RESERVE key 0.01 80000000"):
            self.assertRegex(str(server.ask(*line.split())), "^OOM ", line)
        self.assertEqual(server.ask("SETRANGE", "large", 29 * MB, "y"), 30 * MB)
        script = "for i = 1, 100000 do redis.call('set', i, ARGV[1]) end"
        self.assertIn("OOM ", str(server.ask("EVAL", script, 0, VALUE)))
        self.assertLess(peak_bytes(server), 96 * MB)

    def full_with_large_collections(self) -> Server:
        """The process has room for about 10 MB, and each of the keys set, zset and list has 12 MB."""
        server = self.serve({"memory-limit": "104mb"})
        with server.wire() as wire:
            for i in range(1500):
                member = b"%d" % i + VALUE
                wire.run("SADD", "set", member)
                wire.run("GEOADD", "zset", 10, 10, member)
                wire.run("RPUSH", "list", member)
        self.assertEqual(server.ask("CONFIG", "SET", "maxmemory", "38mb", "memory-limit", "64mb"), "OK")
        return server

    def test_a_result_that_does_not_fit_is_refused(self) -> None:
        server = self.full_with_large_collections()
        server.ask("SET", "to", "kept")
        area = "FROMLONLAT 10 10 BYRADIUS 1 km"
        lines = ["SUNIONSTORE to set", "SINTERSTORE to set set", "SDIFFSTORE to set none", "SUNION set", "ZUNIONSTORE to 2 zset set",
                 "ZINTERSTORE to 1 zset", "ZDIFFSTORE to 1 set", "ZUNION 1 zset", "ZINTER 1 set", "ZDIFF 1 zset", "ZRANGESTORE to zset 0 -1",
                 f"GEOSEARCHSTORE to zset {area}", "GEORADIUS zset 10 10 1 km STORE to", f"GEOSEARCH zset {area} COUNT 1",
                 "SORT list ALPHA STORE to", "SORT set ALPHA LIMIT 0 1", "SORT zset BY nosort STORE to"]
        for line in lines:
            with self.subTest(line):
                self.assertRegex(str(server.ask(*line.split()))[:80], "^OOM the command needs more memory")
                self.assertEqual(server.ask("GET", "to"), b"kept")
            server.ask("DEL", "to")
            wait_for(lambda: server.ask("SET", "to", "kept") == "OK", "the node has room")

    def test_a_large_pop_of_a_full_node_is_complete(self) -> None:
        server = self.serve({"memory-limit": "104mb"})
        members = [b"m%d" % i for i in range(260_000)]
        server.ask("SADD", "set", *members)
        server.ask("CONFIG", "SET", "maxmemory", "1mb")
        popped = server.ask("SPOP", "set", 250_000)
        self.assertEqual(len(popped), 250_000)
        self.assertEqual(sorted([*popped, *server.ask("SMEMBERS", "set")]), sorted(members))

    def test_migrate_is_refused_for_keys_that_do_not_fit(self) -> None:
        server, target = self.full_with_large_collections(), self.serve()
        self.assertRegex(str(server.ask("MIGRATE", HOST, target.port, "list", 0, 5000)), "^OOM ")
        self.assertEqual((server.ask("LLEN", "list"), target.ask("DBSIZE")), (1500, 0))
        server.ask("SET", "small", VALUE * 20)
        self.assertEqual(server.ask("MIGRATE", HOST, target.port, "small", 0, 5000), "OK")

    def test_results_of_many_threads_share_the_margin(self) -> None:
        """Each of 16 results fits by itself, and together they would take 640 MB."""
        server = self.serve({"memory-limit": "204mb", "maxmemory": "140mb", "threads": "16", "io-threads-always-active": "yes"})
        with contextlib.ExitStack() as stack:
            wires = [stack.enter_context(server.wire()) for _ in range(16)]
            for key, wire in enumerate(wires):
                wire.send(encode(["SETRANGE", f"{{{key}}}copy", 40 * MB, "x"]))
            replies = [wire.read_raw()[:4] for wire in wires]
        self.assertLessEqual(set(replies), {b":419", b"-OOM"})
        self.assertIn(replies.count(b":419"), (1, 2, 3))

    def test_too_little_room_for_the_program_is_logged(self) -> None:
        small, enough = (self.serve({"memory-limit": limit, "maxmemory": "75%"}) for limit in ("96mb", "192mb"))
        if small.info("memory")["mem_allocator"] != "jemalloc":
            # reason: a build with sanitizers has no jemalloc; owner: net/client/budget_enforcer.h
            self.skipTest("the node does not know its resident memory")
        wait_for(lambda: "Leave at least 48 MiB" in small.log(), "the node warns")
        wait_for(lambda: "Memory budget: " in enough.log(), "the other node has its budget")
        self.assertNotIn("Leave at least", enough.log())
        none = self.serve({"memory-limit": "256mb", "maxmemory": "1gb"})
        wait_for(lambda: "Only 0 bytes lie between" in none.log(), "a node without any room warns")
        enough.ask("CONFIG", "SET", "maxmemory", "191mb")
        wait_for(lambda: f"Only {MB} bytes lie between" in enough.log(), "a node that has lost its budget warns")

    def test_a_small_result_of_large_keys_is_stored(self) -> None:
        server = self.full_with_large_collections()
        for line, count in (("SDIFFSTORE to set set", 0), ("ZRANGESTORE to zset 0 19", 20), ("SORT list BY nosort LIMIT 0 20 STORE to", 20),
                            ("GEOSEARCHSTORE to zset FROMLONLAT 10 10 BYRADIUS 1 km COUNT 20 ANY", 20)):
            self.assertEqual(server.ask(*line.split()), count, line)

    def test_a_payload_that_expands_too_far_is_refused(self) -> None:
        source, server = self.serve(), self.serve(LIMITED)
        for key, count in (("large", 60), ("small", 5)):
            for _ in range(count):
                source.ask("RPUSH", key, "x" * MB)
        large, small = source.ask("DUMP", "large"), source.ask("DUMP", "small")
        self.assertLess(len(large), MB)
        self.assertRegex(str(server.ask("RESTORE", "key", 0, large)), "^OOM ")
        self.assertIn("OOM ", str(server.ask("EVAL", "return redis.call('restore', KEYS[1], 0, ARGV[1])", 1, "key", large)))
        self.assertEqual(server.ask("RESTORE", "key", 0, small), "OK")

    def test_a_small_script_that_has_written_runs_to_its_end(self):
        server = self.serve({"memory-limit": "104mb"})
        self.assertEqual(server.ask("SETRANGE", "large", 55 * MB, "x"), 55 * MB + 1)
        self.assertEqual(server.ask("RPUSH", "waiting", *range(50)), 50)
        self.assertEqual(server.ask("CONFIG", "SET", "maxmemory", "40mb"), "OK")
        move = "return redis.call('lpush', KEYS[2], redis.call('rpop', KEYS[1]))"
        self.assertEqual([server.ask("EVAL", move, 2, "waiting", "active") for _ in range(50)], list(range(1, 51)))

    def test_the_effects_of_a_script_are_bounded(self):
        server = self.serve({**LIMITED, "appendonly": "yes"})
        script = "for i = 1, 30000 do redis.call('set', KEYS[1], ARGV[1]) end"
        self.assertIn("OOM ", str(server.ask("EVAL", script, 1, "key", VALUE)))

    def test_a_script_may_use_the_room_of_the_process(self):
        server = self.serve({**LIMITED, "maxmemory-policy": "allkeys-lru"})
        write(server, 6000)
        script = "for i = 1, 2500 do redis.call('set', i, ARGV[1]) end return 'done'"
        self.assertEqual(server.ask("EVAL", script, 0, VALUE), b"done")
        wait_for(lambda: number(server, "memory", "used_memory") < 41 * MB, "the excess is evicted")

    def run_scripts_at_once(self, clients, writes):
        """Returns the scripts' replies, on a node with an AOF and a replica that must keep its limit."""
        server, replica = self.serve({**LIMITED, "appendonly": "yes", "threads": "16", "io-threads-always-active": "yes"}), self.serve()
        self.attach(replica, server.port)
        write(server, 4000)
        script = "for i = 1, ARGV[2] do redis.call('set', KEYS[1], ARGV[1]) end return 1"
        with contextlib.ExitStack() as stack:
            wires = [stack.enter_context(server.wire()) for _ in range(clients)]
            for i, wire in enumerate(wires):
                wire.send(encode(["EVAL", script, 1, i, VALUE, writes]))
            replies = [wire.read_raw() for wire in wires]
        wait_for(lambda: replica.ask("DBSIZE") == server.ask("DBSIZE"), "the effects have been copied")
        self.assertLess(peak_bytes(server), 104 * MB)
        return replies

    def test_concurrent_scripts_keep_the_limit(self):
        for reply in self.run_scripts_at_once(clients=16, writes=30000):
            self.assertIn(b"OOM ", reply)

    def test_many_small_scripts_keep_the_limit(self):
        self.assertEqual(set(self.run_scripts_at_once(clients=100, writes=120)), {b":1\r\n"})

    def test_a_transaction_of_small_scripts_keeps_the_limit_and_loads_again(self):
        server = self.serve({**LIMITED, "appendonly": "yes", "auto-aof-rewrite-percentage": "0"})
        write(server, 4000)
        script = "for i = 1, 110 do redis.call('set', KEYS[1], ARGV[1]) end return 1"
        with server.wire() as wire:
            wire.run("MULTI")
            for _ in range(100):
                wire.run("EVAL", script, 1, "key", VALUE)
            replies = wire.run("EXEC")
        self.assertEqual(replies[0], 1)
        self.assertIn("OOM ", str(replies[-1]))
        self.assertLess(peak_bytes(server), 104 * MB)
        folder = server.ask("CONFIG", "GET", "dir")[1].decode()
        server.kill()
        server = self.serve({**LIMITED, "appendonly": "yes", "dir": folder})
        wait_for(lambda: server.ask("DBSIZE") == 4001, "the AOF is loaded")
        self.assertLess(peak_bytes(server), 104 * MB)

    def test_cached_scripts_count_and_are_bounded(self):
        server = self.serve(LIMITED)
        empty = number(server, "memory", "used_memory")
        with server.wire() as wire:
            def load(i):
                return wire.run("SCRIPT", "LOAD", f"return {i} --" + "x" * 100_000)
            for i in range(50):
                load(i)
            self.assertGreater(number(server, "memory", "used_memory") - empty, 50 * 100_000)
            for i in range(50, 500):
                load(i)
            wait_for(lambda: isinstance(load(0), ErrorReply), "SCRIPT LOAD is refused")
            wire.run("SCRIPT", "FLUSH")
            wait_for(lambda: isinstance(load(0), bytes), "SCRIPT LOAD works again")


class Replicas(ReplicationCase):
    def test_a_stalled_replica_is_disconnected(self):
        primary, replica = self.serve({**LIMITED, "repl-timeout": "600"}), self.serve()
        self.attach(replica, primary.port)
        replica.suspend()
        try:
            for _ in range(3):
                write(primary, 4000)
            self.assertEqual((disconnections(primary), number(primary, "replication", "connected_slaves")), (1, 0))
        finally:
            replica.process.send_signal(signal.SIGCONT)
        self.assertIn("disconnecting replica", primary.log())

    def full_sync_over_old_data(self, flags, count):
        """Returns the replica's log."""
        primary, replica = self.serve(), self.serve(flags)
        write(primary, count)
        write(replica, count, "old:")
        self.attach(replica, primary.port)
        self.assertEqual((replica.ask("DBSIZE"), replica.ask("GET", "key:0"), replica.info("memory")["dataset_dropped"]), (count, VALUE, "0"))
        return replica.log()

    def test_old_data_is_dropped_only_if_both_do_not_fit(self):
        self.assertNotIn("Dropping", self.full_sync_over_old_data(LIMITED, 1000))
        self.assertIn("do not both fit", self.full_sync_over_old_data(LIMITED, 4000))

    def test_flush_before_load_always_drops(self):
        self.assertIn("is flush-before-load", self.full_sync_over_old_data({"repl-diskless-load": "flush-before-load"}, 100))

    def test_data_that_cannot_fit_is_not_loaded(self):
        primary, replica = self.serve(), self.serve({"memory-limit": "64mb", "maxmemory": "8mb"})
        primary.ask("SETRANGE", "large", 70 * MB, "x")
        replica.ask("SET", "old", "kept")
        replica.ask("REPLICAOF", HOST, primary.port)
        wait_for(lambda: "does not fit this node's memory limit" in replica.log(), "the refusal")
        self.assertEqual(replica.ask("GET", "old"), b"kept")

    def test_a_filter_that_cannot_expand_refuses_items_here_and_at_the_replica(self) -> None:
        primary = self.serve(LIMITED)
        replica = self.serve({"replicaof": f"{HOST} {primary.port}"})
        wait_for(lambda: linked(replica), "the replica is linked")
        primary.ask("BF.RESERVE", "bloom", 0.01, 2000, "EXPANSION", 30000)
        primary.ask("CF.RESERVE", "cuckoo", 2048, "EXPANSION", 32768)
        for command in (["BF.MADD", "bloom"], ["CF.INSERT", "cuckoo", "ITEMS"]):
            replies = primary.ask(*command, *range(3000))
            self.assertEqual(replies[0], 1)
            self.assertRegex(str(replies[-1]), "^OOM ", command)
        self.assertEqual(primary.ask("WAIT", 1, 0), 1)
        for command in (["BF.INFO", "bloom"], ["CF.INFO", "cuckoo"]):
            wait_for(lambda command=command: replica.ask(*command) == primary.ask(*command), "the replica has the same filter")
        self.assertLess(number(replica, "memory", "used_memory"), 20 * MB)

    def test_a_writable_replica_expires_its_own_keys_only(self):
        primary, replica = self.pair({"replica-read-only": "no"})
        primary.ask("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        replica.ask("SET", "taken over", 1)
        with primary.wire() as wire:
            for key in ("of the primary", "taken over"):
                wire.run("SET", key, 1, "PX", 1)
            self.assertEqual(wire.run("WAIT", 1, 20_000), 1)
        with replica.wire() as wire:
            for i in range(300):
                wire.run("SET", f"own:{i}", 1)
                wire.run("PEXPIRE", f"own:{i}", 100)
        wait_for(lambda: number(replica, "stats", "expired_keys") >= 300, "the replica's own keys expire")
        self.assertEqual(replica.info("keyspace")["db0"].split(",")[0], "keys=2")
        self.assertTrue(linked(replica))

    def test_a_writable_replica_refuses_its_clients_but_not_its_primary(self) -> None:
        primary, replica = self.serve(), self.serve({**LIMITED, "replica-read-only": "no"})
        self.attach(replica, primary.port)
        with replica.wire() as wire:
            replies = [wire.run("SET", f"own:{i}", VALUE) for i in range(7000)]
            self.assertEqual(replies[:5000], ["OK"] * 5000)
            self.assertRegex(str(replies[-1]), "^OOM ")
            self.assertLess(number(replica, "memory", "used_memory"), 54 * MB)
            write(primary, 100)
            wait_for(lambda: replica.ask("GET", "key:99") == VALUE, "the primary's writes arrive")
            wire.run("MULTI")
            wire.run("SET", "queued", VALUE)
            self.assertRegex(str(wire.run("EXEC")), "^EXECABORT .*OOM ")
            self.assertEqual(wire.run("DEL", *(f"own:{i}" for i in range(1000))), 1000)
            wait_for(lambda: wire.run("SET", "own", VALUE) == "OK", "there is room again")


class Endpoints(EndpointCase):
    def test_forwarded_commands_that_wait_are_bounded_in_sum(self) -> None:
        """Each transaction alone is within the limit of a request. Its first write waits, and the rest stays in its stream's inbox."""
        owner, endpoint = self.member(LIMITED), self.member({"endpoint-only": "yes", "endpoint-timeout": "60000"})
        self.form([owner], others=[endpoint])
        write(owner, 4000)
        self.assertEqual(owner.ask("CLIENT", "PAUSE", 600_000, "WRITE"), "OK")
        transaction = encode(["MULTI"]) + encode(["SET", "key", VALUE]) * 500 + encode(["EXEC"])
        for _ in range(30):  # more than the limit: paused clients stay while they fit
            self.connect(endpoint).send(transaction)
        wait_for(lambda: "The memory budget is short" in owner.log(), "a forwarded client is disconnected")
        if owner.info("memory")["mem_allocator"] == "jemalloc":
            self.assertLess(peak_bytes(owner), 104 << 20)


class SlowLink(Link):
    """Delays each piece of every connection."""

    class Late(dict):
        def __contains__(self, speaker):
            return True

        def __missing__(self, speaker):
            return 0.1

    def __init__(self, port):
        super().__init__(port)
        self.late = self.Late()


class DroppedData(ClusterCase):
    def interrupt_full_sync(self, files: dict[str, str]) -> None:
        """Leaves the replica with the key "old" in its files only, and its link to the primary broken."""
        port = free_node_port()
        self.link = SlowLink(port)
        self.addCleanup(self.link.close)
        self.link.late = {}
        self.flags = {"cluster-announce-port": str(self.link.port), "cluster-announce-bus-port": str(port + 10000), "repl-backlog-size": "16kb"}
        self.primary = self.node(flags=self.flags, port=port)
        self.replica = self.node(flags={"repl-diskless-load": "flush-before-load", **files})
        self.primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        self.primary.ask("CLUSTER", "MEET", HOST, self.replica.port)
        wait_for(lambda: self.primary.ask("SET", "old", "kept") == "OK", "the primary serves")
        wait_for(lambda: self.replica.ask("CLUSTER", "REPLICATE", me(self.primary).id) == "OK", "the replica knows its primary")
        wait_for(lambda: linked(self.replica) and self.replica.ask("SAVE") == "OK", "the replica has saved the key")
        wait_for(lambda: self.replica.info("persistence")["aof_rewrite_in_progress"] == "0", "the replica's log has the key")
        self.link.cut(broken=True)
        write(self.primary, 3000)
        self.link.late = SlowLink.Late()
        self.link.mend()
        wait_for(lambda: self.replica.info("memory")["dataset_dropped"] == "1", "the replica drops its data")
        self.link.cut(broken=True)
        self.link.late = {}

    def assert_kept_aside(self, name: str, files: dict[str, str]) -> None:
        self.interrupt_full_sync(files)
        self.primary.kill()
        self.again(self.primary, self.flags)
        self.link.mend()
        wait_for(lambda: linked(self.replica), "the replica follows the empty primary", 60)
        (aside,) = glob.glob(f"{self.replica.folder}/*.aside-*")
        os.makedirs(self.path("rescued"))
        shutil.move(aside, self.path("rescued", name))
        self.assertEqual(self.start(files, folder=self.path("rescued")).ask("GET", "old"), b"kept")

    def test_the_log_is_kept_if_the_primary_comes_back_empty(self) -> None:
        self.assert_kept_aside("appendonlydir", {"appendonly": "yes"})

    def test_the_snapshot_is_kept_if_the_primary_comes_back_empty(self) -> None:
        self.assert_kept_aside("dump.rdb", {"save": "3600 1"})

    def test_nothing_is_kept_if_the_same_primary_finishes_the_full_sync(self) -> None:
        self.interrupt_full_sync({"save": "3600 1"})
        self.link.mend()
        wait_for(lambda: linked(self.replica), "the replica has loaded")
        self.assertEqual((self.replica.ask("DBSIZE"), glob.glob(f"{self.replica.folder}/*.aside-*")), (3001, []))


class Migrations(ClusterCase):
    def test_a_migration_to_a_slow_target_is_ended(self):
        port = free_node_port()
        link = SlowLink(port)
        self.addCleanup(link.close)
        source = self.node(flags={"cluster-node-timeout": "60000", **LIMITED})
        target = self.node(flags={"cluster-node-timeout": "60000", "cluster-announce-port": str(link.port),
                                  "cluster-announce-bus-port": str(port + 10000)}, port=port)
        source.ask("CLUSTER", "ADDSLOTSRANGE", 0, 10000)
        target.ask("CLUSTER", "ADDSLOTSRANGE", 10001, 16383)
        target.ask("CLUSTER", "MEET", HOST, source.port)
        self.await_ok([source, target])
        write(source, 4000, "{b}")
        self.assertEqual(source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot_of("b"), slot_of("b"), "NODE", me(target).id), "OK")
        wait_for(lambda: write(source, 1000, "{b}") or disconnections(source) > 0, "the budget runs short", 60)
        wait_for(lambda: migrations(source)[0]["state"] == "failed", "the migration fails")
        self.assertIn("memory budget", migrations(source)[0]["message"])
        self.assertEqual(source.ask("DBSIZE"), 4000)


if __name__ == "__main__":
    unittest.main()
