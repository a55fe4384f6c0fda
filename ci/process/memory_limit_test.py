"""With maxmemory 75% under a real cgroup limit, the kernel kills no node, whatever clients, replicas and operators do."""

import contextlib
import os
import random
import re
import shutil
import signal
import subprocess
import unittest

import cgroups
from cluster import ClusterCase, me, slot_of
from harness import EVENT_LOOP, HOST, LONG, NORN, Server, wait_for
from replication import linked, offset
from slot_migration_test import migrations
from wire import WireError, encode

MB = 1 << 20
LIMIT = (512 if LONG else 192) * MB
THREADS = "2" if LONG else "1"
VALUE = random.Random(1).randbytes(8000)
BATCH = 100
KEYS = (LIMIT * 3 // 4 // len(VALUE) // BATCH + 1) * BATCH  # more than fit
FLAGS = {"maxmemory": "75%", "maxmemory-policy": "allkeys-lru", "appendonly": "yes", "cluster-node-timeout": "60000",
         "threads": THREADS, "repl-timeout": "600", "rdbcompression": "no", "auto-aof-rewrite-percentage": "100" if LONG else "400",
         **({"event-loop": EVENT_LOOP} if EVENT_LOOP else {})}
PATIENCE_S = 300


def batch(first):
    return b"".join(encode(["SET", f"{{{'ab'[number % 2]}}}{number}", VALUE]) for number in range(first, first + BATCH))


def disconnections(server):
    return int(server.info("stats")["memory_budget_disconnections"])


def peak_bytes(server: Server) -> int:
    with open(f"/proc/{server.pid}/status", encoding="ascii") as status:
        sizes = dict(re.findall(r"(\w+):\s+(\d+) kB", status.read()))
    return (int(sizes["VmHWM"]) - int(sizes["RssFile"])) * 1024  # the program's pages are shared, and can be reclaimed


class FullNodesInCgroups(cgroups.CgroupCase, ClusterCase):
    def setUp(self):
        super().setUp()
        self.peaks, self.written = {}, 0
        self.batches = [batch(first) for first in range(0, KEYS, BATCH)]
        self.primary, self.replica, self.target = (self.limited(name) for name in ("primary", "replica", "target"))
        self.primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        for other in (self.replica, self.target):
            other.ask("CLUSTER", "MEET", HOST, self.primary.port)
        wait_for(lambda: self.replica.ask("CLUSTER", "REPLICATE", me(self.primary).id) == "OK", "the replica knows its primary")
        self.await_ok([self.primary, self.replica, self.target])
        self.await_replica()

    def limited(self, name):
        server = self.node(path=self.launcher(name, LIMIT), flags=FLAGS, folder=self.path(name))
        self.assertEqual(int(server.info("memory")["memory_limit"]), LIMIT)
        return server

    def note_peak(self, server):
        name = os.path.basename(server.folder)
        self.peaks[name] = max(self.peaks.get(name, 0), peak_bytes(server))

    def await_replica(self):
        def in_step():
            return linked(self.replica) and offset(self.replica) == offset(self.primary)
        wait_for(in_step, "the replica is in step", PATIENCE_S)

    def write(self, count, waits=not LONG):
        """Overwrites so many keys; while a slot moves, some are redirected. `waits`: for the replica, which saves it full syncs."""
        with self.primary.wire(PATIENCE_S) as wire:
            for _ in range(count // BATCH):
                self.written = (self.written + 1) % len(self.batches)
                wire.send(self.batches[self.written])
                replies = b""
                while replies.count(b"\n") < BATCH:
                    piece = wire.socket.recv(MB)
                    self.assertTrue(piece, self.primary.log()[-3000:])
                    replies += piece
                self.assertRegex(replies, rb"\A((\+OK|-MOVED|-OOM).*\n)+\Z")
                if waits and self.written % 4 == 0:
                    wire.run("WAIT", 1, 500)

    def fill(self):
        self.write(KEYS)
        self.assertGreater(int(self.primary.info("stats")["evicted_keys"]), 0)
        self.await_replica()

    def leave_replica_behind(self):
        before = disconnections(self.primary)
        self.replica.suspend()
        self.addCleanup(self.replica.process.send_signal, signal.SIGCONT)
        self.write(KEYS // 2, waits=False)
        self.assertGreater(disconnections(self.primary), before)

    def stall_replica(self):
        self.leave_replica_behind()
        self.replica.process.send_signal(signal.SIGCONT)
        self.await_replica()

    def restart_replica(self):
        """It loads its log, and then a full sync."""
        self.leave_replica_behind()
        self.note_peak(self.replica)
        self.replica.kill()
        self.replica = self.again(self.replica, FLAGS)
        self.await_replica()

    def read_slowly(self):
        before = disconnections(self.primary)
        self.primary.ask("SET", "{a}read", VALUE)
        readers = [self.primary.wire() for _ in range(6)]
        for reader in readers[:3]:
            self.addCleanup(reader.close)
            with contextlib.suppress(ConnectionError):  # it may be disconnected before it has sent all
                reader.send(encode(["GET", "{a}read"]) * 2000)
                reader.send(encode(["MGET", *["{a}read"] * 100]) * (KEYS // 100))
        for subscriber in readers[3:]:
            self.addCleanup(subscriber.close)
            subscriber.run("SUBSCRIBE", "news")
        with self.primary.wire(PATIENCE_S) as wire:
            while wire.run("PUBLISH", "news", VALUE * 20) > 0:
                pass
        wait_for(lambda: disconnections(self.primary) >= before + 3, "the slow readers are disconnected", PATIENCE_S)

    def send_large_pipelines(self):
        for head, command in (([b"MULTI"], ["SET", "{a}queued", VALUE]), ([b"PING"], ["GET", "{a}read"])):
            with self.primary.wire(PATIENCE_S) as wire:
                try:
                    wire.send(encode(head))
                    for _ in range(KEYS // 200):
                        wire.send(encode(command) * 100)
                    wire.send(encode(["QUIT"]))
                    wire.read_until_closed()
                except (OSError, WireError):
                    pass  # it was disconnected
        self.assertIn("OOM", str(self.primary.ask("SETRANGE", "{a}long", LIMIT - 1, "x")))

    def save(self):
        self.primary.ask("BGSAVE", "SCHEDULE")
        self.write(KEYS if LONG else KEYS // 3)
        wait_for(lambda: int(self.primary.info("persistence")["rdb_saves"]) > 0 and
                 self.primary.info("persistence")["rdb_bgsave_in_progress"] == "0", "the snapshot is saved", PATIENCE_S)
        self.assertEqual(self.primary.info("persistence")["rdb_last_bgsave_status"], "ok")

    def back_up(self):
        """Under writes the node may give the backup up. Without them it must succeed."""
        argv = [NORN, "--backup", f"{HOST}:{self.primary.port}"]
        with subprocess.Popen([*argv, self.path("backup-1")], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as tool:
            self.write(KEYS if LONG else KEYS // 3)
        if tool.returncode != 0:
            self.await_replica()
            wait_for(lambda: self.primary.info("persistence")["aof_rewrite_in_progress"] == "0", "the rewrite ends", PATIENCE_S)
            subprocess.run([*argv, self.path("backup-2")], stdout=subprocess.DEVNULL, timeout=PATIENCE_S, check=True)

    def move_slot(self):
        """Likewise."""
        def move(writes):
            slot = slot_of("b")
            self.assertEqual(self.primary.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", me(self.target).id), "OK")
            self.write(writes)
            wait_for(lambda: migrations(self.primary)[0]["state"] in ("success", "failed"), "the migration ends", PATIENCE_S)
            return migrations(self.primary)[0]
        if move(KEYS if LONG else KEYS // 4)["state"] == "failed":
            self.await_replica()
            self.assertEqual(move(0)["state"], "success", migrations(self.primary))

    def restart_primary(self):
        self.await_replica()
        self.note_peak(self.primary)
        self.assertEqual(self.primary.stop(), 0)
        self.primary = self.again(self.primary, FLAGS)
        wait_for(lambda: linked(self.primary) or linked(self.replica), "one follows the other", PATIENCE_S)
        if linked(self.primary):
            self.primary, self.replica = self.replica, self.primary
        self.await_replica()

    def test_no_node_is_killed(self):
        steps = [self.restart_replica, self.read_slowly, self.send_large_pipelines, self.save, self.back_up]
        try:
            for step in [self.fill, *steps, *([self.stall_replica, *steps] if LONG else []), self.move_slot, self.restart_primary]:
                shutil.rmtree(self.path("backup-1"), ignore_errors=True)
                shutil.rmtree(self.path("backup-2"), ignore_errors=True)
                step()
        finally:
            self.assert_no_kills()
        self.assertEqual(self.replica.ask("DBSIZE"), self.primary.ask("DBSIZE"))
        for server in (self.primary, self.replica, self.target):
            self.note_peak(server)
        print(f"\npeak resident memory, of {LIMIT // MB} MiB: " + ", ".join(f"{name} {peak // MB}" for name, peak in self.peaks.items()))


class Snapshots(unittest.TestCase):
    def test_a_snapshot_takes_no_compression_table_for_each_shard(self) -> None:
        """The tables of 512 shards would take 16 MiB."""
        with Server({"save": ""}, threads=8) as server:
            if server.info("memory")["mem_allocator"] != "jemalloc":
                # reason: a build with sanitizers has no jemalloc; owner: net/client/budget_enforcer.h
                self.skipTest("a sanitizer takes memory of its own")
            self.assertEqual(server.ask("MSET", *(word for i in range(3000) for word in (i, "x" * 100))), "OK")
            before = peak_bytes(server)
            self.assertEqual(server.ask("SAVE"), "OK")
            self.assertLess(peak_bytes(server) - before, 8 * MB)


if __name__ == "__main__":
    unittest.main()
