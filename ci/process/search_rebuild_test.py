"""Search indexes across loads: stored vector graphs, no planned failover to a node that rebuilds, and memory that comes back."""

import os
import random
import re
import signal
import struct
import unittest

from harness import HOST, wait_for
from planned_stops_test import HANDS_OVER, StopCase
from replication import ReplicationCase, linked
from search_test import ask, info, pipeline

VALKEY = os.environ.get("VALKEY_SERVER")
CREATE = "FT.CREATE idx PREFIX 1 d: SCHEMA v VECTOR HNSW 10 TYPE FLOAT32 DIM 8 DISTANCE_METRIC L2 M 8 EF_CONSTRUCTION 40"
VECTORS = 3000
FIELD = b"norn-search-graph"
# Its rebuild takes minutes: each vector is compared with all earlier ones, several times.
SLOW = "FT.CREATE slow PREFIX 1 s: SCHEMA v VECTOR HNSW 10 TYPE FLOAT32 DIM 256 DISTANCE_METRIC L2 M 64 EF_CONSTRUCTION 4096"


def vector(seed, dimensions=8):
    draw = random.Random(seed)
    return struct.pack(f"{dimensions}f", *(draw.random() for _ in range(dimensions)))


def rebuilding(server):
    return server.info("search")["search_rebuilding_indexes"]


def begin_slow_rebuild(primary, replica):
    """Reloads the replica while the backfill has only begun."""
    pipeline(primary, [("HSET", f"s:{n}", "v", vector(n, 256)) for n in range(12000)])
    assert ask(primary, SLOW) == "OK"
    wait_for(lambda: replica.info("search")["search_number_of_indexes"] == "1" and replica.ask("DBSIZE") == primary.ask("DBSIZE"), "the index")
    with replica.wire(120) as wire:  # the reload takes seconds of CPU time
        assert wire.run("DEBUG", "RELOAD") == "OK"
    assert rebuilding(replica) == "1"


class StoredGraphs(ReplicationCase):
    def filled(self, flags=None):
        server = self.start(flags, threads=3)
        self.assertEqual(ask(server, CREATE), "OK")
        pipeline(server, [("HSET", f"d:{n}", "v", vector(n)) for n in range(VECTORS)])
        return server

    def counts(self, server):
        """Returns how many vectors kept their links, and how many were linked again."""
        line = r"(\d+) vectors kept their links, (\d+) were linked again"
        wait_for(lambda: re.search(line, server.log()), "the graph is restored")
        self.assertEqual(rebuilding(server), "0")
        return tuple(map(int, re.search(line, server.log()).groups()))

    def assert_finds(self, server, seeds):
        replies = pipeline(server, [("FT.SEARCH", "idx", "*=>[KNN 1 @v $q EF_RUNTIME 40]", "NOCONTENT", "PARAMS", 2, "q", vector(seed))
                                    for seed in seeds.values()])
        self.assertEqual([n for n, reply in zip(seeds, replies) if not reply.endswith(b"d:%d\r\n" % n)], [])

    def test_a_restart_with_other_threads_and_a_full_copy_keep_the_links(self):
        server = self.filled({"appendonly": "no"})
        server.ask("SAVE")
        server.kill()
        server = self.start({"repl-diskless-sync-delay": "0"}, threads=1)
        replica = self.serve()
        self.attach(replica, server.port)
        for each in (server, replica):
            self.assert_finds(each, {n: n for n in range(0, VECTORS, 7)})
            self.assertGreater(self.counts(each)[0], VECTORS * 0.99)

    def test_the_tail_of_the_log_and_deadlines_overrule_the_graph(self):
        flags = {"appendonly": "yes", "appendfsync": "always"}
        server = self.filled(flags)
        server.ask("BGREWRITEAOF")
        wait_for(lambda: server.info("persistence")["aof_rewrite_in_progress"] == "0", "the rewrite ends")
        changed = {n: VECTORS + n for n in range(VECTORS - 300, VECTORS + 300)}
        pipeline(server, [("HSET", f"d:{n}", "v", vector(seed)) for n, seed in changed.items()] +
                 [("PEXPIRE", f"d:{n}", 1) if n % 2 else ("DEL", f"d:{n}") for n in range(300)])
        server.kill()
        server = self.start(flags)
        self.assert_finds(server, {**changed, **{n: n for n in range(300, VECTORS - 300, 5)}})
        self.assertEqual(ask(server, "FT.SEARCH idx * LIMIT 0 0"), [VECTORS])
        kept, mended = self.counts(server)
        self.assertGreater(kept, VECTORS / 3)
        self.assertGreaterEqual(mended, len(changed))

    def test_a_damaged_piece_is_skipped(self):
        server = self.filled({"appendonly": "no"})
        server.ask("SAVE")
        server.kill()
        with open(self.path("dump.rdb"), "r+b") as file:
            file.seek(file.read().index(FIELD) + 500)
            file.write(b"damage")
        server = self.start({"rdbchecksum": "no"})
        self.assertIn("Skipped 1 stored pieces of vector graphs", server.log())
        self.assert_finds(server, {n: n for n in range(0, VECTORS, 3)})

    @unittest.skipUnless(VALKEY, "reason: VALKEY_SERVER names no server of Valkey 9; owner: ci")
    def test_valkey_skips_the_graph(self):
        server = self.filled({"repl-diskless-sync-delay": "0"})
        replica = self.serve(path=VALKEY)
        self.attach(replica, server.port)
        self.assert_same(server, replica)
        server.ask("SAVE")
        with open(self.path("dump.rdb"), "rb") as file:
            self.assertIn(FIELD, file.read())
        server.kill()
        self.assertEqual(self.start(path=VALKEY).ask("DBSIZE"), VECTORS)


class Failover(ReplicationCase):
    def test_failover_goes_to_no_replica_that_rebuilds(self):
        primary, replica = self.pair()
        begin_slow_rebuild(primary, replica)
        primary.ask("SET", "k", "1")
        self.assertEqual(primary.ask("WAIT", 1, 0), 1)
        wait_for(lambda: "rebuilding" in str(primary.ask("FAILOVER", "TO", HOST, replica.port)), "the primary knows")
        self.assertIn("all replicas are rebuilding", str(primary.ask("FAILOVER")))
        self.assertIn("rebuilding", str(replica.ask("PSYNC", primary.info("replication")["master_replid"], 1, "FAILOVER")))
        self.assertEqual(primary.ask("SET", "k", "2"), "OK")
        other = self.serve()
        primary.ask("FT.DROPINDEX", "slow")
        self.attach(other, primary.port)
        wait_for(lambda: primary.ask("FAILOVER", "TO", HOST, replica.port) == "OK", "the primary knows that the rebuild is over")
        wait_for(lambda: replica.info("replication")["role"] == "master" and linked(primary), "the roles change")

    @unittest.skipUnless(VALKEY, "reason: VALKEY_SERVER names no server of Valkey 9; owner: ci")
    def test_valkey_reads_the_acknowledgements_of_such_a_replica(self):
        primary = self.serve(path=VALKEY)
        with primary.wire() as wire:
            wire.send(b"PSYNC ? -1\r\nREPLCONF ACK 7 FACK 7 REBUILDING 1\r\n")
            wait_for(lambda: "offset=7" in primary.info("replication").get("slave0", ""), "the offset counts")


class ClusterFailover(StopCase):
    def test_only_force_goes_to_a_replica_that_rebuilds(self):
        primary, replica, _ = self.shard({"save": ""}, witness=True)
        begin_slow_rebuild(primary, replica)
        self.assertIn("rebuilding its search indexes", str(replica.ask("CLUSTER", "FAILOVER")))
        self.assertEqual(replica.ask("CLUSTER", "FAILOVER", "FORCE"), "OK")
        wait_for(lambda: replica.info("replication")["role"] == "master", "it takes over")
        self.assertEqual(rebuilding(replica), "1")

    def test_a_primary_that_stops_hands_over_only_after_the_rebuild(self):
        primary, replica, _ = self.shard({"save": ""}, witness=True)
        begin_slow_rebuild(primary, replica)
        self.assertIn("rebuilding", str(replica.ask("CLUSTER", "FAILOVER")))  # the cluster looks every 100 ms, and for this command
        primary.process.send_signal(signal.SIGTERM)
        wait_for(lambda: "does not take over before" in replica.log(), "the replica says why")
        wait_for(lambda: "Waiting until the cluster can do without" in primary.log(), "the primary waits")
        self.assertNotIn(HANDS_OVER, primary.log())
        primary.ask("FT.DROPINDEX", "slow")
        self.assertEqual(primary.wait_exit(), 0)
        self.assertEqual(replica.info("replication")["role"], "master")


class Memory(ReplicationCase):
    def test_ft_info_and_info_agree_while_an_index_shrinks(self):
        server = self.start()
        ask(server, "FT.CREATE idx SCHEMA t TEXT u TAG n NUMERIC")
        pipeline(server, [("HSET", f"d:{n}", "t", f"words about item{n}", "u", f"u{n}", "n", n) for n in range(10000)])
        sizes = []
        for every in (1, 10, 10000):
            pipeline(server, [("DEL", f"d:{n}") for n in range(10000) if n % every != every - 1])
            figures = info(server)
            sizes.append(int(server.info("search")["search_used_memory_bytes"]))
            parts = sum(float(value) for name, value in figures.items() if name.endswith("_mb") and not name.startswith("total"))
            self.assertAlmostEqual(float(figures["total_index_memory_sz_mb"]), sizes[-1] / 2**20, places=4)
            self.assertAlmostEqual(parts, sizes[-1] / 2**20, places=4)
        self.assertLess(sizes[1], sizes[0] / 6)
        self.assertLess(sizes[2], sizes[0] / 50)


if __name__ == "__main__":
    unittest.main()
