#!/usr/bin/env python3
"""A server fits its container, the adaptive policies keep what is popular, and KEYS shows one moment while it gives way."""

import os
import tempfile
import threading
import time
import unittest

from harness import HOST, Server, wait_for
from wire import ErrorReply, encode


def pipeline(wire, commands):
    for first in range(0, len(commands), 1000):
        part = commands[first:first + 1000]
        wire.send(b"".join(encode(command) for command in part))
        for _ in part:
            wire.read_raw()


class Container(unittest.TestCase):
    def test_threads_follow_the_affinity(self):
        with Server({"save": ""}, threads=0, cores={min(os.sched_getaffinity(0))}) as server:
            self.assertIn("threads=1,", server.log())

    def test_a_percentage_survives_a_rewrite(self):
        with Server(config='save ""\nmaxmemory 75%\n') as server, server.wire() as wire:
            total = int(server.info("memory")["total_system_memory"])
            self.assertEqual(int(server.info("memory")["maxmemory"]), total * 75 // 100)
            for value, size, written in (("10%", total // 10, "10%"), ("512Mi", 512 << 20, "512mb")):
                self.assertEqual(wire.run("CONFIG", "SET", "maxmemory", value), "OK")
                self.assertEqual(int(wire.run("CONFIG", "GET", "maxmemory")[1]), size)
                self.assertEqual(wire.run("CONFIG", "REWRITE"), "OK")
                with open(os.path.join(server.folder, "server.conf"), encoding="utf-8") as file:
                    self.assertIn(f"maxmemory {written}\n", file.read())
            self.assertIsInstance(wire.run("CONFIG", "SET", "maxmemory", "101%"), ErrorReply)


class Atomicity(unittest.TestCase):
    FLAGS = {"save": "", "maxmemory": "8mb", "maxmemory-policy": "volatile-lru"}
    VICTIM = [["SETRANGE", "k", 5_000_000, "x"], ["EXPIRE", "k", 1000]]
    OVERFILL = ["SETRANGE", "other", 4_000_000, "x"]
    READ_TWICE = "return {redis.call('EXISTS', KEYS[1]), redis.call('APPEND', KEYS[2], 'x'), redis.call('EXISTS', KEYS[1])}"

    def test_exec_fails_if_it_evicts_a_watched_key(self):
        for write in (["APPEND", "other", "x"], ["EVAL", self.READ_TWICE, 2, "k", "other"]):
            with self.subTest(write[0]), Server(self.FLAGS) as server, server.wire() as wire, server.wire() as other:
                pipeline(wire, [*self.VICTIM, ["WATCH", "k"], ["MULTI"], write])
                other.run(*self.OVERFILL)
                self.assertIsNone(wire.run("EXEC"))
                self.assertEqual(wire.run("EXISTS", "k"), 0)

    def test_a_script_evicts_before_its_first_read(self):
        for script in (self.READ_TWICE, self.READ_TWICE.replace("KEYS[2]", "'other'")):
            with self.subTest(script), Server(self.FLAGS) as server, server.wire() as wire:
                pipeline(wire, [*self.VICTIM, self.OVERFILL])
                self.assertEqual(wire.run("EVAL", script, 2, "k", "other"), [0, 4_000_002, 0])

    def test_a_script_evicts_nothing_inside_a_transaction(self):
        for script in (self.READ_TWICE, "#!lua\n" + self.READ_TWICE):
            with self.subTest(script), Server(self.FLAGS) as server, server.wire() as wire:
                pipeline(wire, [*self.VICTIM, ["MULTI"], self.OVERFILL, ["EVAL", script, 2, "k", "other"]])
                self.assertEqual(wire.run("EXEC")[-1], [1, 4_000_002, 1])

    def test_the_growth_of_a_script_evicts_nothing_until_it_ends(self):
        script = """redis.call('SETRANGE', 'other', 7000000, 'x')
                    for _ = 1, 60000000 do end
                    return redis.call('DBSIZE')"""
        with Server(self.FLAGS, threads=16) as server, server.wire() as wire:
            pipeline(wire, [["SET", i, "v" * 10_000, "EX", 1000] for i in range(400)])
            self.assertEqual(wire.run("EVAL", script, 0), 401)
            wait_for(lambda: wire.run("DBSIZE") < 200, "eviction follows the script")

    def test_a_script_that_needs_room_aborts_its_transaction(self):
        with Server({"save": ""}) as server, server.wire() as wire:
            pipeline(wire, [["SET", "k", 1], ["CONFIG", "SET", "maxmemory", 1], ["MULTI"], ["DEL", "k"], ["EVAL", "#!lua\nreturn 1", 0]])
            self.assertIn("EXECABORT", str(wire.run("EXEC")))
            self.assertEqual(wire.run("EXISTS", "k"), 1)


class Adaptive(unittest.TestCase):
    VALUE = "v" * 1000

    def test_popular_keys_outlive_a_scan(self):
        hot = [f"hot{i}" for i in range(300)]
        with Server({"save": "", "maxmemory": "4mb", "maxmemory-policy": "allkeys-adaptive"}) as server, server.wire() as wire:
            pipeline(wire, [("SET", f"early{i}", self.VALUE) for i in range(10_000)])  # it learns that new keys do not come back
            time.sleep(0.07)  # a new key is as likely to go as any other of its tick, and a fast machine fills the memory within one
            pipeline(wire, [("SET", key, self.VALUE) for key in hot])
            for _ in range(7):
                time.sleep(0.04)
                wire.run("TOUCH", *hot)
            self.assertEqual(wire.run("OBJECT", "FREQ", "hot0"), 7)
            for turn in range(10):
                pipeline(wire, [("SET", f"scan{turn}:{i}", self.VALUE) for i in range(600)])
                time.sleep(0.04)
            self.assertLess(wire.run("EXISTS", *(f"scan0:{i}" for i in range(600))), 100)
            self.assertGreater(wire.run("EXISTS", *hot), 280)

    def test_volatile_spares_keys_without_a_deadline(self):
        lasting = [f"lasting{i}" for i in range(500)]
        with Server({"save": "", "maxmemory": "3mb", "maxmemory-policy": "volatile-adaptive"}) as server, server.wire() as wire:
            pipeline(wire, [("SET", key, self.VALUE) for key in lasting])
            pipeline(wire, [("SET", f"k{i}", self.VALUE, "EX", 1000) for i in range(4000)])
            self.assertGreater(int(server.info("stats")["evicted_keys"]), 1000)
            self.assertEqual(wire.run("EXISTS", *lasting), 500)

    def test_idle_times_reach_a_server_with_lru(self):
        with tempfile.TemporaryDirectory() as folder:
            with Server({"save": "", "maxmemory-policy": "allkeys-adaptive"}, folder=folder) as server, server.wire() as wire:
                wire.run("SET", "k", "v")
                wire.run("RESTORE", "old", 0, wire.run("DUMP", "k"), "IDLETIME", 5000)
                self.assertAlmostEqual(wire.run("OBJECT", "IDLETIME", "old"), 5000, delta=60)
                self.assertEqual(wire.run("SAVE"), "OK")
            with Server({"save": "", "maxmemory-policy": "allkeys-lru"}, folder=folder) as server, server.wire() as wire:
                self.assertAlmostEqual(wire.run("OBJECT", "IDLETIME", "old"), 5000, delta=60)


class UnevenHashTags(unittest.TestCase):
    """Three tags have 60%, 20% and 10% of the keys of a cluster node. The other keys have none."""
    TAGS = ["{a}"] * 6 + ["{b}"] * 2 + ["{c}", ""]
    VALUE = "v" * 1000

    def start(self, policy):
        server = self.enterContext(Server({"save": "", "cluster-enabled": "yes", "maxmemory-policy": policy}, threads=16))
        wire = self.enterContext(server.wire())
        wire.run("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        wait_for(lambda: wire.run("GET", "k") is None, "the cluster serves")
        return server, wire

    def write(self, wire, name, count, *options):
        pipeline(wire, [("SET", f"{self.TAGS[i % 10]}{name}{i}", self.VALUE, *options) for i in range(count)])

    def surviving_shares(self, wire, name, count):
        return {tag: len(wire.run("KEYS", f"{tag}{name}*")) / (count * self.TAGS.count(tag) / 10) for tag in self.TAGS}

    def test_a_lowered_limit_evicts_by_the_policy_in_every_tag(self):
        server, wire = self.start("volatile-ttl")
        limit = int(server.info("memory")["used_memory"]) + 8_000_000
        self.write(wire, "lasting", 2000, "EX", 100_000)
        self.write(wire, "brief", 30_000, "EX", 1000)
        wire.run("CONFIG", "SET", "maxmemory", limit)
        wait_for(lambda: int(server.info("memory")["used_memory"]) < limit * 1.02, "the node is within its limit")
        shares = self.surviving_shares(wire, "lasting", 2000)
        self.assertGreater(min(shares.values()), 0.9, shares)

    def test_pipelined_writes_evict_from_every_tag_alike(self):
        server, wire = self.start("allkeys-random")
        wire.run("CONFIG", "SET", "maxmemory", int(server.info("memory")["used_memory"]) + 20_000_000)
        self.write(wire, "k", 50_000)
        shares = self.surviving_shares(wire, "k", 50_000)
        self.assertLess(max(shares.values()) - min(shares.values()), 0.1, shares)


class Replication(unittest.TestCase):
    def test_a_replica_loses_the_keys_that_a_pipeline_writes_and_evicts(self):
        flags = {"save": "", "maxmemory": "8mb", "maxmemory-policy": "allkeys-random", "repl-diskless-sync-delay": "0"}
        with Server(flags, threads=16) as primary, Server({"save": ""}) as replica, primary.wire() as wire, replica.wire() as copy:
            copy.run("REPLICAOF", HOST, primary.port)
            wait_for(lambda: replica.info("replication")["master_link_status"] == "up", "the replica has synced")
            pipeline(wire, [("SETRANGE", f"k{i}", 500_000, "x") for i in range(300)])
            self.assertGreater(int(primary.info("stats")["evicted_keys"]), 250)
            wait_for(lambda: sorted(copy.run("KEYS", "*")) == sorted(wire.run("KEYS", "*")), "both have the same keys", 10)


class Keys(unittest.TestCase):
    def test_a_key_that_is_renamed_all_the_time_shows_once(self):
        cluster = {"cluster-enabled": "yes"}
        for threads, flags in ((1, {}), (2, {}), (1, cluster)):
            with self.subTest(threads=threads, flags=flags), Server({"save": "", **flags}, threads=threads) as server:
                with server.wire() as wire, server.wire() as writer:
                    if flags:
                        wire.run("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
                        wait_for(lambda w=wire: w.run("SET", "k0", "v") == "OK", "the cluster serves")
                    pipeline(wire, [("SET", f"k{i}", "v") for i in range(20_000)])
                    self.list_while_renamed(wire, writer, "{tag}" if flags else "")

    def list_while_renamed(self, wire, writer, tag):
        wire.run("SET", f"mark{tag}0", "v")
        done = threading.Event()

        def rename():
            number = 0
            while not done.is_set():
                pipeline(writer, [("RENAME", f"mark{tag}{i}", f"mark{tag}{i + 1}") for i in range(number, number + 10)])
                number += 10
        thread = threading.Thread(target=rename)
        thread.start()
        try:
            for _ in range(30):
                self.assertEqual(len(wire.run("KEYS", "mark*")), 1)
            keys = wire.run("KEYS", "*")
            self.assertEqual((len(keys), len(set(keys))), (20_001, 20_001))
        finally:
            done.set()
            thread.join()


if __name__ == "__main__":
    unittest.main()
