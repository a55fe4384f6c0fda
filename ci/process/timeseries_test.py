"""TS.* with real processes: rules across shards, waiting readers, users, and the configuration."""

import os
import shlex
import unittest

from harness import FolderCase, Server, wait_for
from wire import ErrorReply, encode, parse


def flat(reply):
    if isinstance(reply, list):
        return " ".join(filter(None, map(flat, reply)))
    return reply.decode() if isinstance(reply, bytes) else str(reply)


def ask(wire, line):
    return flat(wire.run(*shlex.split(line)))


class TimeSeries(FolderCase):
    def connect(self, server):
        wire = server.wire()
        self.addCleanup(wire.close)
        return wire

    def test_rules_reach_other_shards_on_every_path_and_come_back_from_the_log(self):
        flags = {"appendonly": "yes", "repl-diskless-sync-delay": "0", "ts-compaction-policy": "sum:10m:0m"}
        server = self.start(flags)
        os.mkdir(self.path("replica"))
        replica = self.start({"replicaof": f"127.0.0.1 {server.port}"}, folder=self.path("replica"))
        wait_for(lambda: replica.info("replication")["master_link_status"] == "up", "the replica follows")
        wire = self.connect(server)
        for n in range(8):
            for line in (f"TS.ADD k{n} 1 1", f"TS.ADD k{n} 11 2", f"TS.MADD k{n} 21 3 k0 {100 + n} 0", "MULTI", f"TS.ADD k{n} 2 5", "EXEC",
                         f"EVAL \"return redis.call('TS.ADD', KEYS[1], 12, 5)\" 1 k{n}", f"RENAME k{n}_SUM_10 sum{n}"):
                self.assertNotIsInstance(wire.run(*shlex.split(line)), ErrorReply, line)
            self.assertEqual(ask(wire, f"TS.RANGE sum{n} 0 29 LATEST"), "0 6 10 7 20 3")
        before = server.ask("DEBUG", "DIGEST")
        wait_for(lambda: replica.ask("EXISTS", "sum7") == 1, "the replica has all")
        self.assertEqual(replica.ask("DEBUG", "DIGEST"), before)
        self.ends_well(server)
        again = self.start({"appendonly": "yes"})
        self.assertEqual(again.ask("DEBUG", "DIGEST"), before)
        self.assertEqual(len(again.ask("TS.QUERYINDEX", "aggregation=SUM")), 8)

    def compacted(self, aggregator, retention, samples):
        """A connection to a server with a rule from `raw` to `out`, in buckets of 100 ms."""
        wire = self.connect(self.start())
        for line in (f"TS.CREATE raw RETENTION {retention} DUPLICATE_POLICY last", "TS.CREATE out",
                     f"TS.CREATERULE raw out AGGREGATION {aggregator} 100", *(f"TS.ADD raw {t} {value}" for t, value in samples)):
            self.assertNotIsInstance(wire.run(*line.split()), ErrorReply, line)
        return wire

    def expect_buckets(self, wire, *steps):
        for line, buckets in steps:
            self.assertNotIsInstance(wire.run(*line.split()), ErrorReply, line)
            self.assertEqual(ask(wire, "TS.RANGE out - +"), buckets, line)

    def test_a_late_sample_changes_only_buckets_that_retention_has_left_whole(self):
        wire = self.compacted("sum", 150, [(t, 1) for t in range(0, 201, 10)])
        self.expect_buckets(wire, ("TS.ADD raw 90 1", "0 10 100 10"), ("TS.ADD raw 95 1", "0 10 100 10"), ("TS.ADD raw 195 1", "0 10 100 11"),
                            ("TS.ALTER raw RETENTION 0", "0 10 100 11"), ("TS.ADD raw 90 1", "0 10 100 11"))

    def test_a_late_sample_adds_a_bucket_that_was_empty(self):
        self.expect_buckets(self.compacted("sum", 50, [(0, 1), (200, 1)]), ("TS.ADD raw 190 7", "0 1 100 7"))

    def test_twa_keeps_a_neighbour_that_retention_has_cut(self):
        wire = self.compacted("twa", 50, [(0, 9), (50, 1), (90, 1), (100, 1)])
        self.expect_buckets(wire, ("TS.ADD raw 100 1", "0 3"), ("TS.ADD raw 110 1", "0 3"), ("TS.ADD raw 105 1", "0 3"))

    def test_twa_keeps_a_neighbour_whose_preceding_sample_has_expired(self):
        wire = self.compacted("twa", 160, [(50, 9), (150, 1), (200, 1), (250, 1)])
        self.expect_buckets(wire, ("TS.ADD raw 200 1.5", "0 7 100 2"))

    def test_a_deletion_does_not_reopen_a_bucket_that_retention_has_cut(self):
        wire = self.compacted("sum", 50, [(t, 1) for t in range(0, 121, 10)])
        self.assertIn("beyond the series retention", ask(wire, "TS.DEL raw 100 +"))
        self.expect_buckets(wire, ("TS.DEL raw 110 +", "0 10"))

    def test_a_restored_destination_keeps_a_bucket_that_retention_has_cut(self):
        wire = self.compacted("sum", 50, [(t, 1) for t in range(0, 101, 10)])
        dump = wire.run("DUMP", "out")
        for command in (("DEL", "out"), ("TS.ADD", "raw", 95, 1), ("RESTORE", "out", 0, dump)):
            self.assertNotIsInstance(wire.run(*command), ErrorReply)
        self.expect_buckets(wire, ("TS.ADD raw 200 1", "0 10 100 1"))

    def test_read_waits_for_enough_samples(self):
        server = self.start()
        writer, reader = self.connect(server), self.connect(server)
        ask(writer, "TS.ADD k 1 1")
        self.assertEqual(ask(reader, "TS.READ k - BLOCK 20 5"), "1 1")
        for cursor, lines, expected in (("$", ["TS.ADD k 2 2", "TS.ADD k 0 9", "TS.ADD k 3 3"], "2 2 3 3"), ("+", ["DEL k"], "")):
            reader.send(encode(["TS.READ", "k", cursor, "BLOCK", "0", "2"]))
            wait_for(lambda: server.info("clients")["blocked_clients"] == "1", "it waits")
            for line in lines:
                ask(writer, line)
            self.assertEqual(flat(parse(reader.read_raw())), expected)
        self.assertIn("not allowed", ask(reader, "EVAL \"return redis.call('TS.READ', KEYS[1], 0, 'BLOCK', 9, 1)\" 1 k"))

    def test_a_user_sees_only_the_series_that_it_may_read(self):
        wire = self.connect(self.start())
        for line in ("TS.ADD open 1 1 LABELS a 1", "TS.ADD secret 1 2 LABELS a 1 b 2",
                     "ACL SETUSER u on nopass ~open %W~secret +@timeseries +@read", "AUTH u x"):
            ask(wire, line)
        self.assertEqual(ask(wire, "TS.MRANGE - + FILTER a=1 GROUPBY a REDUCE sum"), "a=1 1 1")
        self.assertEqual(ask(wire, "TS.QUERYLABELS LABELS"), "a")
        self.assertIn("NOPERM", ask(wire, "TS._PART '' '' ts.queryindex a=1"))
        self.assertIn("NOPERM", ask(wire, "TS.CREATERULE secret open AGGREGATION last 1"))

    def test_the_data_source_of_grafana_gets_the_types_that_it_casts_to(self):
        """The commands of redis-datasource 2.2.0. Without an aggregation its TS.MRANGE has a stray bucket length."""
        wire = self.connect(self.start())
        for line in ("TS.ADD a 10 0.5 LABELS room hall", "TS.ADD a 20 1.5", "TS.CREATE sum", "TS.CREATERULE a sum AGGREGATION sum 10"):
            ask(wire, line)
        samples, labels = [[10, "0.5"], [20, "1.5"]], [[b"room", b"hall"]]
        for line, expected in (
                ("ts.range a 0 99", samples),
                ("ts.range a 0 99 AGGREGATION avg 50", [[0, "1"]]),
                ("ts.mrange 0 99 0 WITHLABELS FILTER room=hall", [[b"a", labels, samples]]),
                ("ts.mrange 0 99 AGGREGATION max 50 WITHLABELS FILTER room=(hall,lab) GROUPBY room REDUCE sum",
                 [[b"room=hall", labels + [[b"__reducer__", b"sum"], [b"__source__", b"a"]], [[0, "1.5"]]]]),
                ("ts.get a", samples[1]),
                ("ts.mget WITHLABELS FILTER room=hall", [[b"a", labels, samples[1]]]),
                ("ts.queryindex room=hall", [b"a"])):
            self.assertEqual(wire.run(*line.split()), expected, line)
        info = wire.run("ts.info", "a")
        arrays = {name: value for name, value in zip(info[::2], info[1::2]) if isinstance(value, list)}
        self.assertEqual(arrays, {"labels": labels, "rules": [[b"sum", 10, "SUM", 0]]})

    def test_rename_in_a_transaction_takes_every_shard_only_near_a_series(self):
        server = self.start({"io-threads": "2"})
        wire = self.connect(server)

        def counted():
            return int(server.info("stats")["multi_shard_commands"])

        def shares_shards(*lines):
            first, before = counted(), counted()  # INFO counts too
            for line in ("MULTI", *lines, "RENAME k k", "EXEC"):
                self.assertNotIsInstance(wire.run(*shlex.split(line)), ErrorReply, line)
            return counted() - before > before - first

        self.assertFalse(shares_shards("SET k v"))
        self.assertTrue(shares_shards("RESTORE k 0 damaged"))
        self.assertFalse(shares_shards("DEL k", "TS.CREATE k"))
        self.assertTrue(shares_shards())

    def test_a_wrong_default_stops_the_start(self):
        server = Server({"ts-compaction-policy": "max:10:1h"}, wait=False)
        self.addCleanup(server.stop)
        self.assertNotEqual(server.wait_exit(), 0)
        self.assertIn("'ts-compaction-policy' is unknown, or has a wrong value", server.log())


if __name__ == "__main__":
    unittest.main()
