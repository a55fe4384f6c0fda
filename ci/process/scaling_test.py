#!/usr/bin/env python3
"""Real threads: copies of hot strings, a replica that applies in parallel, and the throttle of writers."""

import concurrent.futures
import glob
import os
import re
import signal
import socket
import tempfile
import threading
import time
import unittest

import redis

from harness import HOST, FolderCase, wait_for
from wire import encode

FLAGS = {"io-threads-always-active": "yes", "repl-diskless-sync-delay": "0", "save": ""}


class Scaling(FolderCase):
    def node(self, flags=None):
        server = self.start({**FLAGS, **(flags or {})}, tempfile.mkdtemp(dir=self.folder), threads=4)
        db = redis.Redis(HOST, server.port, socket_timeout=60)
        self.addCleanup(db.close)
        return server, db

    def pair(self, flags):
        primary, primary_db = self.node()
        replica, replica_db = self.node({"replicaof": f"{HOST} {primary.port}", **flags})
        primary_db.set("first", 1)
        wait_for(lambda: primary_db.wait(1, 100) == 1, "the replica")
        wait_for(lambda: not any(replica_db.info()[f"aof_rewrite_{what}"] for what in ("in_progress", "scheduled")), "its log")
        return primary_db, replica, replica_db

    def write_behind_stopped(self, replica, db, count):
        replica.suspend()
        pipeline = db.pipeline(transaction=False)
        for number in range(count):
            pipeline.append(f"key:{number % 500}", f"<{number}>")
        pipeline.execute()
        replica.process.send_signal(signal.SIGCONT)

    def test_readers_of_copies_see_each_acknowledged_write(self):
        _, db = self.node()
        acknowledged, stop = [0], threading.Event()
        db.mset({"a": 0, "b": 0})

        def read():
            while not stop.is_set():
                least = acknowledged[0]
                pipeline = db.pipeline(transaction=False)
                for _ in range(20):
                    pipeline.get("a")
                *values, (first, second) = pipeline.mget("a", "b").execute()
                self.assertEqual(first, second)
                self.assertGreaterEqual(min(map(int, values)), least)

        def write():
            db.pipeline().execute_command("DEBUG", "SLEEP", 0.005).execute()  # readers find their partition held
            for _ in range(20):
                db.mset({"a": acknowledged[0] + 1, "b": acknowledged[0] + 1})
                acknowledged[0] += 1
            return db.info("stats")["hot_copy_hits"] > 5000

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            readers = [pool.submit(read) for _ in range(4)]
            try:
                wait_for(write, "reads of copies")
            finally:
                stop.set()
        for reader in readers:
            reader.result()
        info = db.info("everything")
        self.assertEqual(info["keyspace_hits"], info["cmdstat_get"]["calls"] + 2 * info["cmdstat_mget"]["calls"])

    def test_a_replica_catches_up_in_parallel_and_logs_only_prefixes(self):
        db, replica, replica_db = self.pair({"appendonly": "yes"})
        self.write_behind_stopped(replica, db, 20000)
        self.assertEqual(db.wait(1, 30000), 1)
        self.assertGreater(replica_db.info("stats")["repl_parallel_commands"], 0)
        self.assertEqual(replica_db.execute_command("DEBUG", "DIGEST"), db.execute_command("DEBUG", "DIGEST"))
        [path] = glob.glob(os.path.join(replica.folder, "appendonlydir", "*.incr.aof"))
        with open(path, "rb") as log:
            entries = re.findall(rb"\n(MULTI|EXEC|<\d+>)\r", log.read())
        count, newest, in_transaction = 0, -1, False
        for entry in entries:
            if entry.startswith(b"<"):
                count, newest = count + 1, max(newest, int(entry[1:-1]))
            else:
                in_transaction = entry == b"MULTI"
            self.assertTrue(in_transaction or count == newest + 1, f"a log that is cut at {entry!r} is no prefix")
        self.assertEqual(count, 20000)

    def test_a_write_that_fails_in_parallel_causes_a_full_sync(self):
        db, replica, replica_db = self.pair({"replica-read-only": "no"})
        replica_db.rpush("key:499", "local")
        self.write_behind_stopped(replica, db, 5000)
        wait_for(lambda: db.info("stats")["sync_full"] == 2 and replica_db.type("key:499") == b"string", "a full sync")
        self.assertIn("WRONGTYPE", replica.log())

    def test_only_a_replica_that_is_limited_by_applying_sets_a_limit(self):
        server, db = self.node()
        replica = self.enterContext(socket.create_connection((HOST, server.port)))
        replica.sendall(encode(["PSYNC", "?", "-1"]))
        wait_for(lambda: db.info("replication").get("slave0", {}).get("state") == "online", "the replica")
        applied = iter(range(1, 10 ** 6))

        def limit_after(*report):
            db.set("key", "v" * 1000)
            replica.sendall(encode(["REPLCONF", "ACK", next(applied), *report]))
            time.sleep(0.03)  # the period of the reports
            return db.info("replication")["repl_throttle_threads"]

        for report in ([], ["LIMITED", 0]):
            self.assertEqual([limit_after(*report) for _ in range(5)], [0] * 5)
        wait_for(lambda: limit_after("LIMITED", 1) == 1, "a limit of one thread")
        self.assertIn("Slowing writers", server.log())
        wait_for(lambda: db.info("replication")["repl_throttle_threads"] == 0, "the end of the limit for a stalled replica")
        db.config_set("repl-throttling-enabled", "no")
        self.assertEqual([limit_after("LIMITED", 1) for _ in range(5)], [0] * 5)

    def test_a_feed_changes_its_thread_without_a_resync(self):
        db, _, replica_db = self.pair({})
        [link] = db.client_list("replica")
        for spread in ("no", "yes") * 2:
            db.config_set("io-threads-always-active", spread)
            until = time.monotonic() + 0.25  # a feed moves at most ten times a second
            while time.monotonic() < until:
                count = db.incr("count")
                self.assertEqual(db.wait(1, 10000), 1)
                self.assertEqual(int(replica_db.get("count")), count)
        self.assertGreaterEqual(db.info("stats")["connections_moved"], 4)
        self.assertEqual([client["id"] for client in db.client_list("replica")], [link["id"]])


if __name__ == "__main__":
    unittest.main()
