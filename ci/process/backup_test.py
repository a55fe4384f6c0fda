"""A backup is of one moment, and is restored into any size."""

import os
import shutil
import subprocess
import threading
import unittest
from pathlib import Path

from cluster import Client, me, slot_of
from endpoints import EndpointCase
from harness import ASAN_OPTIONS, HOST, NORN, wait_for
from wire import ErrorReply

COUNTERS = ["b", "c", "a"]  # one on each of three shards
LIBRARY = "#!lua name=lib\nredis.register_function('seven', function() return 7 end)"


def tool(*words):
    done = subprocess.run([NORN, *words], capture_output=True, text=True, timeout=120, check=False,
                          env={**os.environ, "ASAN_OPTIONS": ASAN_OPTIONS})
    return done.returncode, done.stdout + done.stderr


def address(server):
    return f"{HOST}:{server.port}"


class Backup(EndpointCase):
    def cluster(self, shards):
        nodes = [self.member({"cluster-databases": "4"}) for _ in range(shards)]
        for i, node in enumerate(nodes):
            node.ask("CLUSTER", "ADDSLOTSRANGE", 16384 * i // shards, 16384 * (i + 1) // shards - 1)
            node.ask("CLUSTER", "MEET", HOST, nodes[0].port)
        self.await_ok(nodes)
        return nodes

    def client(self, nodes):
        client = Client(nodes)
        self.addCleanup(client.close)
        return client

    def server(self, name, flags=None):
        os.makedirs(self.path(name))
        return self.start({"save": "", **(flags or {})}, folder=self.path(name))

    def succeeds(self, *words):
        code, said = tool(*words)
        self.assertEqual(code, 0, said)
        return said

    def fails(self, expected, *words):
        code, said = tool(*words)
        self.assertEqual(code, 1, said)
        self.assertIn(expected, said)

    def meanwhile(self, step):
        stop, errors = threading.Event(), []

        def repeat():
            try:
                while not stop.is_set():
                    step()
            except Exception as error:  # noqa: BLE001
                errors.append(error)
        thread = threading.Thread(target=repeat)
        thread.start()

        def end():
            stop.set()
            thread.join()
            self.assertEqual(errors, [])
        self.addCleanup(end)
        return end

    def test_counters_on_three_shards_are_of_one_moment_while_slots_move(self):
        nodes = self.cluster(3)
        client, ids = self.client(nodes), [me(node).id for node in nodes]
        for number in range(300):
            client.run(f"key:{number}", "SET", f"key:{number}", number)
        for key in COUNTERS:
            client.run(key, "SET", key, 0)
        holders = [0, 1]

        def move():
            slot, (source, target) = slot_of("b"), holders
            wait_for(lambda: nodes[source].ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot - 500, slot + 500, "NODE", ids[target]) == "OK",
                     "a move begins")
            wait_for(lambda: all(b"success" in row for node in nodes for row in node.ask("CLUSTER", "GETSLOTMIGRATIONS")), "the move has ended")
            holders.reverse()
        ends = [self.meanwhile(lambda: [client.run(key, "INCR", key) for key in COUNTERS]), self.meanwhile(move)]
        folders = [self.path(f"backup-{number}") for number in range(6)]
        for folder in folders:
            self.succeeds("--backup", address(nodes[2]), folder)
        for end in ends:
            end()
        smaller, seen = self.cluster(2), set()
        reader = self.client(smaller)
        for folder in folders:
            self.succeeds("--restore", address(smaller[0]), folder)
            first, second, third = (int(reader.run(key, "GET", key)) for key in COUNTERS)
            self.assertTrue(first >= second >= third >= first - 1, (first, second, third))
            self.assertEqual(sum(node.ask("DBSIZE") for node in smaller), 303)
            seen.add(first)
            for node in smaller:
                node.ask("FLUSHALL")
        self.assertGreater(len(seen), 1)

    def test_everything_of_one_server_survives_a_cluster(self):
        first = self.server("first", {"enable-debug-command": "yes"})
        with first.wire() as wire:
            for words in [("FUNCTION", "LOAD", LIBRARY), ("FT.CREATE", "idx", "PREFIX", 1, "doc:", "SCHEMA", "tag", "TAG"),
                          ("FT.ALIASADD", "alias", "idx"), *[("HSET", f"doc:{n}", "tag", "red") for n in range(50)],
                          ("SET", "large", os.urandom(5 << 20)), ("HSET", "timed", "f", 1), ("HEXPIRE", "timed", 9000, "FIELDS", 1, "f"),
                          ("SELECT", 3), ("SET", "k" * 200, "v", "EX", 9000), ("SET", 12345, 6), ("JSON.SET", "json", "$", '{"a":[1]}'),
                          ("XADD", "stream", "1-1", "a", "b"), ("TS.ADD", "series", 1, 2), ("BF.ADD", "filter", "x"), ("ZADD", "z", 1, "m")]:
                self.assertNotIsInstance(wire.run(*words), ErrorReply, words[0])
        self.succeeds("--backup", address(first), self.path("one"))
        nodes = self.cluster(2)
        self.succeeds("--restore", f"{HOST}:{self.ports[nodes[1].port][0]}", self.path("one"))
        self.assertEqual([node.ask("FCALL", "seven", 0) for node in nodes], [7, 7])
        self.succeeds("--backup", f"{HOST}:{self.ports[nodes[0].port][1]}", self.path("two"))
        last = self.server("last", {"enable-debug-command": "yes"})
        self.succeeds("--restore", address(last), self.path("two"))
        self.assertEqual(last.ask("DEBUG", "DIGEST"), first.ask("DEBUG", "DIGEST"))
        self.assertEqual(last.ask("FCALL", "seven", 0), 7)
        self.assertEqual(last.ask("FT.SEARCH", "alias", "@tag:{red}", "LIMIT", 0, 0), [50])
        self.assertEqual(last.ask("HEXPIRETIME", "timed", "FIELDS", 1, "f"), first.ask("HEXPIRETIME", "timed", "FIELDS", 1, "f"))

        self.fails("only into an empty one", "--restore", address(last), self.path("two"))
        indexed, half = self.server("indexed"), self.node()
        indexed.ask("FT.CREATE", "idx", "SCHEMA", "other", "TAG")
        self.fails("has an index", "--restore", address(indexed), self.path("two"))
        half.ask("CLUSTER", "ADDSLOTSRANGE", 0, 8000)
        self.fails("the first is 8001", "--restore", address(half), self.path("two"))
        self.fails("uses database 3", "--restore", address(self.server("few", {"databases": "2"})), self.path("two"))
        self.fails("proto-max-bulk-len", "--restore", address(self.server("short", {"proto-max-bulk-len": "1mb"})), self.path("two"))

    def test_keys_at_both_ends_of_an_open_slot_are_saved(self):
        source, target = self.node(), self.node()
        source.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        target.ask("CLUSTER", "MEET", HOST, source.port)
        self.await_ok([source, target])
        source.ask("MSET", "{m}moved", 1, "{m}both", "old", "{m}stays", 3)
        wait_for(lambda: target.ask("CLUSTER", "SETSLOT", slot_of("m"), "IMPORTING", me(source).id) == "OK", "the target imports")
        wait_for(lambda: source.ask("CLUSTER", "SETSLOT", slot_of("m"), "MIGRATING", me(target).id) == "OK", "the source migrates")
        self.assertEqual(source.ask("MIGRATE", HOST, target.port, "{m}moved", 0, 5000), "OK")
        self.assertEqual(source.ask("MIGRATE", HOST, target.port, "{m}both", 0, 5000, "COPY"), "OK")
        self.assertEqual(source.ask("SET", "{m}both", "new"), "OK")
        self.succeeds("--backup", address(target), self.path("backup"))
        single = self.server("single")
        self.succeeds("--restore", address(single), self.path("backup"))
        self.assertEqual(single.ask("MGET", "{m}moved", "{m}both", "{m}stays"), [b"1", b"new", b"3"])

    def test_a_damaged_or_unfinished_backup_is_none(self):
        server, folder = self.server("server", {"requirepass": "sesame"}), self.path("backup")
        self.fails("VALKEYCLI_AUTH", "--backup", address(server), folder)
        self.succeeds("--backup", address(server), folder, "--primaryauth", "sesame")
        self.assertIn("a whole backup", self.succeeds("--check", folder))
        self.fails("is not empty", "--backup", address(server), folder, "--primaryauth", "sesame")
        changed = Path(shutil.copytree(folder, self.path("changed")), "shard-0.rdb")
        changed.write_bytes(changed.read_bytes().replace(b"ctime", b"dtime"))
        self.fails("shard-0.rdb", "--check", str(changed.parent))
        self.fails("shard-0.rdb", "--restore", address(server), str(changed.parent), "--primaryauth", "sesame")
        os.remove(Path(folder, "backup.manifest"))
        self.fails("not finished", "--check", folder)

    def test_a_backup_follows_an_abandoned_one_into_a_new_path(self):
        server, folder = self.server("source"), self.path("new", "parents", "backup")
        server.ask("SETRANGE", "large", 8 << 20, "x")
        with server.wire() as wire:
            for verb in ("PREPARE", "HOLD", "CUT"):
                self.assertNotIsInstance(wire.run("SNAPSHOT", verb), ErrorReply)
        wait_for(lambda: "given up: ERR the client has left" in server.log(), "the snapshot ends with its client")
        self.succeeds("--backup", address(server), folder)
        self.assertIn("a whole backup", self.succeeds("--check", os.path.join(folder, "backup.manifest")))

    def test_a_restore_that_is_evicted_fails(self):
        full = self.server("full")
        for number in range(100):
            full.ask("SET", number, os.urandom(100_000))
        self.succeeds("--backup", address(full), self.path("backup"))
        small = self.server("small", {"maxmemory": "8mb", "maxmemory-policy": "allkeys-random"})
        self.fails("its maxmemory is 8388608", "--restore", address(small), self.path("backup"))
        self.assertEqual(small.ask("DBSIZE"), 0)
        for number in range(100):
            full.ask("SET", number, b"x" * 100_000)  # which a snapshot compresses, so that they seem to fit
        self.succeeds("--backup", address(full), self.path("compressed"))
        self.fails("evicted", "--restore", address(small), self.path("compressed"))
        small.ask("FLUSHALL")
        self.fails("evicted", "--restore", address(small), self.path("compressed"), "--partial")

    def test_a_client_that_leaves_holds_no_write_for_long(self):
        server = self.server("server")
        server.ask("ACL", "SETUSER", "narrow", "on", "nopass", "+@all", "~app:*")
        with server.wire() as wire:
            self.assertEqual([wire.run("SNAPSHOT", "PREPARE"), wire.run("SNAPSHOT", "HOLD")], [0, "OK"])
            self.assertEqual(server.ask("SET", "key", 1), "OK")
            self.assertIn("held too long", str(wire.run("SNAPSHOT", "CUT")))
            wire.run("AUTH", "narrow", "any")
            self.assertIn("NOPERM", str(wire.run("SNAPSHOT", "PREPARE")))
        self.assertIn("1 keys", self.succeeds("--backup", address(server), self.path("backup")))


if __name__ == "__main__":
    unittest.main()
