#!/usr/bin/env python3
"""Hashes whose fields have deadlines, in files and at replicas: they go to whom can read them, and nobody else is hurt."""

import os
import unittest

from harness import Server, wait_for
from holdings import LIBRARY
from replication import REDIS, ReplicationCase, linked
from wire import encode


def magic(server, folder_path):
    server.ask("SAVE")
    with open(folder_path, "rb") as file:
        return file.read(9)


class FieldDeadlines(ReplicationCase):
    def test_the_file_says_who_can_read_it(self):
        server = self.serve({"rdb-write-version": "10"}, name="files")
        dump = self.path("files", "dump.rdb")
        self.assertEqual(server.ask("HSET", "h", "f", "v", "g", "w"), 2)
        self.assertEqual(magic(server, dump), b"REDIS0010")
        self.assertEqual(server.ask("HEXPIRE", "h", 1000, "FIELDS", 1, "f"), [1])
        self.assertEqual(magic(server, dump), b"VALKEY080")
        server.stop()
        again = self.serve(name="files")
        self.assertGreater(again.ask("HTTL", "h", "FIELDS", 2, "f", "g")[0], 900)
        self.assertEqual(again.ask("HPERSIST", "h", "FIELDS", 1, "f"), [1])
        self.assertEqual(magic(again, dump), b"REDIS0011")

    def test_a_replica_that_cannot_read_them_is_refused_and_lives(self):
        for diskless in ("yes", "no"):
            with self.subTest(diskless=diskless):
                primary = self.serve({"repl-diskless-sync": diskless}, threads=3)
                old, new = self.serve(path=REDIS), self.serve()
                old.ask("SET", "mine", "1")
                primary.ask("SET", "k", "v")
                primary.ask("HSETEX", "hash", "EX", "1000", "FIELDS", "1", "f", "v")
                for replica in (old, new):
                    self.assertEqual(replica.ask("REPLICAOF", "127.0.0.1", primary.port), "OK")
                wait_for(lambda: linked(new), "norn's replica has its copy")
                self.assertGreater(new.ask("HTTL", "hash", "FIELDS", 1, "f")[0], 900)
                wait_for(lambda: "Cannot synchronize replica" in primary.log(), "the primary says why")
                line = next(line for line in primary.log().splitlines() if "Cannot synchronize replica" in line)
                self.assertIn('"hash"', line)
                self.assertIn("HPERSIST", line)
                wait_for(lambda: "HPERSIST" in old.log(), "the replica heard why")
                self.assertTrue(old.alive())
                self.assertEqual(old.ask("GET", "mine"), b"1")
                # The way out.
                self.assertEqual(primary.ask("HPERSIST", "hash", "FIELDS", 1, "f"), [1])
                wait_for(lambda: linked(old), "the old replica has its copy")
                self.assertEqual(old.ask("HGET", "hash", "f"), b"v")


class Versions(ReplicationCase):
    def test_who_tells_no_version_gets_what_the_option_says(self):
        """Redis 6, 7.0 and 8.0, which cannot be told apart. The first ends where it finds a function."""
        for option, wanted, functions in (("9", b"REDIS0009", 0), ("11", b"REDIS0010", 1), ("12", b"REDIS0012", 1)):
            with self.subTest(option=option), self.serve({"rdb-write-version": option}).wire() as replica:
                self.assertEqual(replica.run("FUNCTION", "LOAD", LIBRARY), b"shelf")
                replica.send(encode(("PSYNC", "?", "-1")))
                copy = b""
                while b"REDIS" not in copy or len(copy.partition(b"REDIS")[2]) + 5 < int(copy.split(b"$")[1].split()[0]):
                    copy += replica.socket.recv(4096)
                self.assertIn(wanted, copy)
                self.assertEqual(copy.count(b"name=shelf"), functions)


class ForeignFiles(ReplicationCase):
    """Snapshots as Valkey writes them, made by hand: magic, parts, the end without a checksum."""

    def put(self, name, magic, parts):
        os.makedirs(self.path(name))
        with open(self.path(name, "dump.rdb"), "wb") as file:
            file.write(magic + parts + b"\xff" + bytes(8))

    def test_a_slot_import_that_had_not_finished(self):
        # Slots 12000 to 12200 were on their way; "foo" is in 12182, "bar" in 5061.
        imported = b"\xf3\x28" + b"a" * 40 + b"\x01\x6e\xe0\x6f\xa8"
        self.put("import", b"VALKEY080", imported + b"\xfe\x00" + b"\x00\x03foo\x01a" + b"\x00\x03bar\x01b")
        server = self.serve(name="import")
        self.assertEqual(server.ask("KEYS", "*"), [b"bar"])
        self.assertIn("slots 12000 to 12200", server.log())

    def test_a_hash_that_norn_0_1_0_wrote(self):
        far = (4_000_000_000_000).to_bytes(8, "little")
        self.put("old", b"REDIS0011", b"\xfe\x00\x16\x01h\x01\x01f\x01v" + far)
        self.assertEqual(self.serve(name="old").ask("HPEXPIRETIME", "h", "FIELDS", 1, "f"), [4_000_000_000_000])

    def test_files_of_later_versions_are_named(self):
        for magic, words in ((b"VALKEY082", "newer than 9.2"), (b"VALKEY083", "replicaof"), (b"REDIS0016", "Redis newer than 8.10")):
            with self.subTest(magic):
                self.put(magic.decode(), magic, b"")
                server = Server({"dir": self.path(magic.decode())}, wait=False)
                self.assertNotEqual(server.wait_exit(), 0)
                self.assertIn(words, server.log())
                server.stop()


if __name__ == "__main__":
    unittest.main()
