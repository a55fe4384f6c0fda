#!/usr/bin/env python3
"""The writes of Redis' modules keep their meaning in a replica, in its replicas and in an AOF, and snapshots of Redis 8.8 load.
A script plays Redis, with the commands and bytes that the modules' source says they write."""

import json
import os
import socket
import struct
import subprocess
import threading
import unittest
from typing import Any, Optional

from harness import HOST, NORN, Server, wait_for
from replication import ReplicationCase, full_syncs, linked, offset
from wire import encode

Command = tuple[Any, ...]
HISTORY = b"a" * 40
NAME_LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
TRIM: list[Command] = [("JSON.SET", "list", "$", "[1,2,3,4,5]"), ("JSON.ARRTRIM", "list", "$", -3, -1)]
WRITES: list[Command] = [
    ("SELECT", 0), *TRIM,
    ("MULTI",), ("JSON.SET", "cart", "$", '{"a":{"n":0},"b":{"n":2}}'), ("JSON.DEL", "cart", "$[?(@.n==0)]"),
    ("JSON.NUMPOWBY", "cart", "$.b.n", 3), ("EXEC",),
    ("JSON.SET", "emptied", "$", '{"a":1}'), ("JSON.DEL", "emptied", "$.a"),
    ("JSON.SET", "timed", "$", 1), ("PEXPIREAT", "timed", 2 ** 44), ("JSON.SET", "timed", "$", 2),
    ("FT._CREATEIFNX", "index", "SKIPINITIALSCAN", "SCHEMA", "t", "TAG", "x", "TEXT", "PHONETIC", "dm:en",
     "v", "VECTOR", "FLAT", 6, "TYPE", "FLOAT64", "DIM", 1, "DISTANCE_METRIC", "L2"),
    ("FT._CREATEIFNX", "index", "SCHEMA", "other", "TAG"),
    ("FT._ALTERIFNX", "index", "SCHEMA", "ADD", "n", "NUMERIC"), ("FT._ALTERIFNX", "index", "SCHEMA", "ADD", "n", "NUMERIC"),
    ("FT._ALTERIFNX", "index", "SCHEMA", "ADD", "n", "AS", "tag", "TAG"), ("FT._ALTERIFNX", "index", "SCHEMA", "ADD", "n", "AS", "tag", "TAG"),
    ("FT._ALIASADDIFNX", "alias", "index"), ("FT._ALIASADDIFNX", "alias", "index"), ("FT._ALIASDELIFX", "none"),
    ("_FT._CREATEIFNX", "dropped", "SCHEMA", "t", "TAG"), ("FT._DROPINDEXIFX", "dropped", "_FORCEKEEPDOCS"),
    ("FT._DROPINDEXIFX", "none", "_FORCEKEEPDOCS"), ("FT.DICTADD", "words", "a"), ("FT.DICTADD", "words", "b"), ("HSET", "doc", "n", 5),
    ("TS.CREATE", "created", "UNKNOWN", "LABELS", "retention", 90, "IGNORE", 1, 2),
    ("TS.ADD", "altered", 1, 1), ("TS.ALTER", "altered", "LABELS", "a", "b", "RETENTION", 70),
    ("BF.INSERT", "filter", "NONSCALING", "EXPANSION", 4, "CAP", 2, "ITEMS", "a", "b", "c"), ("CF.INSERT", "cuckoo", "I", "a"),
    ("SET", "end", 1)]


def text(value: bytes) -> bytes:
    return bytes([len(value)]) + value


def snapshot(entries: bytes = b"", field: bytes = b"redis-ver") -> bytes:
    return b"REDIS0012\xfa" + text(field) + text(b"8.2.0") + b"\xfe\0" + entries + b"\xff" + bytes(8)


def module_value(name: str, version: int, body: bytes) -> bytes:
    """Returns a value of one string, without the byte of its type."""
    number = 0
    for letter in name:
        number = number << 6 | NAME_LETTERS.index(letter)
    return b"\x81" + struct.pack(">Q", number << 10 | version) + b"\x05" + text(body) + b"\0"


def payload(value: bytes) -> bytes:
    """Returns the argument of RESTORE, with its CRC-64."""
    data, crc = b"\x07" + value + b"\x0b\0", 0
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95AC9329AC4BC9B5 if crc & 1 else 0)
    return data + struct.pack("<Q", crc)


def stream_of(commands: list[Command]) -> bytes:
    return b"".join(map(encode, commands))


class ScriptedRedis:
    """Gives a replica an empty snapshot and the stream, or resumes."""

    def __init__(self) -> None:
        self.stream = b""
        self.copies = 0
        self._replica: Optional[socket.socket] = None
        self._lock = threading.Lock()
        self.listener = socket.create_server((HOST, 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def send(self, commands: list[Command]) -> None:
        with self._lock:
            self.stream += stream_of(commands)
            if self._replica is not None:
                self._replica.sendall(stream_of(commands))

    def _accept(self) -> None:
        try:
            while True:
                with self.listener.accept()[0] as replica:
                    self._serve(replica)
        except OSError:
            pass

    def _serve(self, replica: socket.socket) -> None:
        try:
            with replica.makefile("rb") as lines:
                while line := lines.readline():
                    if line[:1] == b"*":
                        args = [lines.read(int(lines.readline()[1:]) + 2)[:-2] for _ in range(int(line[1:]))]
                        with self._lock:
                            replica.sendall(self._answer(replica, args))
        except OSError:
            pass
        with self._lock:
            self._replica = None

    def _answer(self, replica: socket.socket, args: list[bytes]) -> bytes:
        if args[0] != b"PSYNC":
            answers = {b"PING": b"+PONG\r\n", b"server": b"$21\r\nredis_version:8.2.0\r\n\r\n", b"ACK": b"",
                       b"version": b"-ERR Unrecognized REPLCONF option: version\r\n"}
            return answers.get(args[:2][-1], b"+OK\r\n")
        self._replica = replica
        if args[1] == HISTORY:
            return b"+CONTINUE\r\n" + self.stream[int(args[2]) - 1:]
        self.copies += 1
        return b"+FULLRESYNC %s 0\r\n$%d\r\n" % (HISTORY, len(snapshot())) + snapshot() + self.stream


class RedisModulesCase(ReplicationCase):
    def assert_has_writes(self, server: Server) -> None:
        wait_for(lambda: server.ask("GET", "end") == b"1", "the last write")
        self.assertEqual([server.ask("JSON.GET", key) for key in ("list", "cart", "emptied", "timed")],
                         [b"[3,4,5]", b'{"b":{"n":8}}', None, b"2"])
        self.assertEqual(server.ask("PEXPIRETIME", "timed"), 2 ** 44)
        self.assertEqual(len(server.ask("FT._LIST")), 1)
        wait_for(lambda: server.ask("FT.SEARCH", "alias", "@n:[5 5]", "NOCONTENT") == [1, b"doc"], "the added field, by the alias")
        wait_for(lambda: server.ask("FT.SEARCH", "alias", "@tag:{5}", "NOCONTENT") == [1, b"doc"], "the field that was added with AS")
        self.assertEqual(server.ask("FT.DICTDUMP", "words"), [b"a", b"b"])
        for key, retention, labels in (("created", 90, [[b"retention", b"90"], [b"IGNORE", b"1"]]),
                                       ("altered", 70, [[b"a", b"b"], [b"RETENTION", b"70"]])):
            info = server.ask("TS.INFO", key)
            fields = {str(name, "ascii") if isinstance(name, bytes) else name: value for name, value in zip(info[::2], info[1::2])}
            self.assertEqual((fields["retentionTime"], fields["labels"]), (retention, labels))
        self.assertEqual(server.ask("BF.MEXISTS", "filter", "b", "c"), [1, 0])
        self.assertEqual(server.ask("CF.EXISTS", "cuckoo", "a"), 1)

    def tool(self, verb: str, path: str) -> tuple[int, str]:
        done = subprocess.run([NORN, verb, path], capture_output=True, text=True, timeout=60, check=False)
        return done.returncode, done.stdout + done.stderr


class Streams(RedisModulesCase):
    def setUp(self) -> None:
        super().setUp()
        self.redis = ScriptedRedis()
        self.addCleanup(self.redis.listener.close)
        self.following = {"replicaof": f"{HOST} {self.redis.port}"}

    def test_a_chain_of_replicas_and_their_logs_have_the_data_of_redis(self) -> None:
        first, second = self.serve({"appendonly": "yes"}, name="first"), self.serve()
        self.attach(first, self.redis.port)
        self.attach(second, first.port)
        wait_for(lambda: first.info("persistence")["aof_rewrite_in_progress"] == "0", "the base of the log")
        self.redis.send(WRITES)
        for replica in (first, second):
            self.assert_has_writes(replica)
            wait_for(lambda: offset(replica) == len(self.redis.stream), "the offset of Redis")
        self.assertEqual((self.redis.copies, full_syncs(first)), (1, 1))
        first.stop()
        self.assert_has_writes(self.serve({"appendonly": "yes"}, name="first"))

    def test_a_replica_that_resumes_after_a_restart_asks_for_the_release(self) -> None:
        self.redis.send([("SET", "early", 1)])
        replica = self.serve(self.following, name="replica")
        wait_for(lambda: offset(replica) == len(self.redis.stream), "the first write")
        replica.ask("SAVE")
        replica.stop()
        wait_for(lambda: self.redis._replica is None, "the link has closed")
        self.redis.send(WRITES)
        self.assert_has_writes(self.serve(self.following, name="replica"))
        self.assertEqual(self.redis.copies, 1)

    def test_a_replica_that_resumes_across_a_promotion_changes_the_meaning_there(self) -> None:
        first, second = self.serve(), self.serve(name="second")
        self.attach(first, self.redis.port)
        self.attach(second, first.port)
        second.ask("SAVE")
        second.stop()
        self.redis.send(WRITES)
        self.assert_has_writes(first)
        first.ask("REPLICAOF", "NO", "ONE")
        first.ask("JSON.SET", "own", "$", "[1,2,3]")
        first.ask("JSON.ARRTRIM", "own", "$", -1, 1)
        second = self.serve({"replicaof": f"{HOST} {first.port}"}, name="second")
        self.assert_has_writes(second)
        wait_for(lambda: offset(second) == offset(first), "equal offsets")
        self.assertEqual((second.ask("JSON.GET", "own"), full_syncs(first)), (b"[1,2]", 1))

    def test_a_replica_that_cannot_know_the_meaning_gets_a_full_sync_instead(self) -> None:
        relay = self.serve()
        self.attach(relay, self.redis.port)
        self.redis.send(TRIM[:1])
        wait_for(lambda: offset(relay) == len(self.redis.stream), "the first write")
        with relay.wire() as old:
            self.assertEqual(old.run("REPLCONF", "version", "9.0.0"), "OK")
            self.assertEqual(old.run("PSYNC", HISTORY, 1), "CONTINUE")
            self.assertEqual(old.read_raw(), self.redis.stream)
            self.redis.send(TRIM[1:])
            self.assertNotIn(b"ARRTRIM", old.read_until_closed())
        self.assertRegex(relay.log(), "Disconnecting replica.*JSON.ARRTRIM of Redis")
        with relay.wire() as old:
            old.run("REPLCONF", "version", "9.0.0")
            self.assertRegex(old.run("PSYNC", HISTORY, 1), "^FULLRESYNC")

    def test_a_write_whose_meaning_is_not_known_stops_the_link(self) -> None:
        cases: list[list[Command]] = [
            [("JSON.SET", "k", "$", "[{}]"), ("JSON.DEL", "k", "$[?(@.keys())]")], [("JSON.SET", "k", "$", "", "FORMAT", "BSON")],
            [("FT.DICTADD", "k", "a"), ("SADD", "k", "b")],
            [("SADD", "k", "a"), ("FT.DICTADD", "k", "b")], [("FT.CREATE", "i", "ON", "JSON", "SCHEMA", "$.a[?(@.b)].c", "AS", "c", "TAG")]]
        for commands in cases:
            with self.subTest(commands=commands):
                wait_for(lambda: self.redis._replica is None, "the last link has closed")
                self.redis.stream = stream_of(commands)
                replica = self.serve(self.following)
                wait_for(lambda: replica.log().count("CRITICAL") == 2 and not linked(replica), "a second copy has not helped")
                self.assertIn(commands[-1][0], replica.info("replication")["master_link_error"])
                replica.stop()


class Files(RedisModulesCase):
    def write_log(self, base: bytes, commands: list[Command]) -> str:
        """Returns the path of the manifest, for a server with the name "log"."""
        os.makedirs(self.path("log", "appendonlydir"), exist_ok=True)
        manifest = b"file appendonly.aof.1.base.rdb seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n"
        for name, data in {"1.base.rdb": base, "1.incr.aof": stream_of(commands), "manifest": manifest}.items():
            with open(self.path("log", "appendonlydir", "appendonly.aof." + name), "wb") as file:
                file.write(data)
        return self.path("log", "appendonlydir", "appendonly.aof.manifest")

    def assert_refused_and_kept(self, path: str, words: str) -> None:
        def contents() -> dict[str, bytes]:
            found = {}
            for name in os.listdir(os.path.dirname(path)):
                with open(os.path.join(os.path.dirname(path), name), "rb") as file:
                    found[name] = file.read()
            return found
        before = contents()
        for verb in ("--check", "--repair"):
            code, said = self.tool(verb, path)
            self.assertNotEqual(code, 0)
            self.assertIn(words, said)
            self.assertNotIn("damaged", said)
        self.assertEqual(contents(), before)

    def test_what_redis_and_norn_wrote_into_one_log_keeps_its_meaning_through_a_repair(self) -> None:
        manifest = self.write_log(snapshot(), WRITES)
        server = self.serve({"appendonly": "yes"}, name="log")
        self.assert_has_writes(server)
        server.ask("JSON.SET", "own", "$", "[1,2,3]")
        server.ask("JSON.ARRTRIM", "own", "$", -1, 1)
        server.stop()
        with open(manifest.replace("manifest", "1.incr.aof"), "ab") as file:
            file.write(stream_of([("NOSUCH", "k"), ("JSON.SET", "late", "$", "[1,2]"), ("JSON.ARRTRIM", "late", "$", -1, -1)]))
        self.assertEqual(self.tool("--repair", manifest)[0], 0)
        server = self.serve({"appendonly": "yes"}, name="log")
        self.assert_has_writes(server)
        self.assertEqual([server.ask("JSON.GET", key) for key in ("own", "late")], [b"[1,2]", b"[2]"])

    def test_a_log_of_valkey_keeps_its_meaning(self) -> None:
        self.write_log(snapshot(field=b"valkey-ver"), TRIM)
        self.assertEqual(self.serve({"appendonly": "yes"}, name="log").ask("JSON.GET", "list"), b"[]")

    def test_a_log_without_a_preamble_warns_once_of_a_write_that_may_differ(self) -> None:
        manifest = self.write_log(stream_of([("SELECT", 0), TRIM[0]]), [TRIM[1], TRIM[1]])
        os.rename(manifest.replace("manifest", "1.base.rdb"), manifest.replace("manifest", "1.base.aof"))
        with open(manifest, "wb") as file:
            file.write(b"file appendonly.aof.1.base.aof seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n")
        server = self.serve({"appendonly": "yes"}, name="log")
        self.assertEqual(server.ask("JSON.GET", "list"), b"[]")
        wait_for(lambda: server.log().count("does not name its writer, so 'JSON.ARRTRIM'") == 1, "one warning")

    def test_a_key_with_the_name_of_a_dictionary_stops_the_load(self) -> None:
        manifest = self.write_log(snapshot(), [("FT.DICTADD", "w", "a"), ("SADD", "w", "b")])
        self.assert_refused_and_kept(manifest, "'SADD' of Redis cannot be repeated")

    def test_a_repair_keeps_commands_that_are_sound_but_cannot_be_repeated(self) -> None:
        cases: list[tuple[Command, str]] = [(("JSON.DEL", "list", "$[?(@.keys())]"), "'JSON.DEL' of Redis cannot be repeated"),
                                            (("RESTORE", "k", 0, payload(module_value("ReJSON-RL", 5, b"1"))), "too new")]
        for command, words in cases:
            self.assert_refused_and_kept(self.write_log(snapshot(), [*TRIM, command]), words)

    def test_json_in_cbor_loads(self) -> None:
        value = module_value("ReJSON-RL", 4, b"\xa3\x64ripe\xf5\x65taste\xd8\x48\x43\x01\xf8\x03\x65price\xd8\x54\x42" + struct.pack("<e", 199.75))
        os.makedirs(self.path("cbor"))
        with open(self.path("cbor", "dump.rdb"), "wb") as file:
            file.write(snapshot(b"\x07" + text(b"saved") + value))
        server = self.serve(name="cbor")
        self.assertEqual(server.ask("RESTORE", "restored", 0, payload(value)), "OK")
        for key in ("saved", "restored"):
            self.assertEqual(json.loads(server.ask("JSON.GET", key)), {"ripe": True, "taste": [1, -8, 3], "price": [199.75]})

    def test_an_unknown_version_of_any_type_is_too_new(self) -> None:
        for name in ("ReJSON-RL", "TSDB-TYPE", "MBbloom--", "MBbloomCF", "bloomfltr", "CMSk-TYPE", "TopK-TYPE", "TDIS-TYPE", "norn-sugg"):
            with self.subTest(name=name):
                with open(self.path("dump.rdb"), "wb") as file:
                    file.write(snapshot(b"\x07" + text(b"k") + module_value(name, 10, b"?")))
                self.assert_refused_and_kept(self.path("dump.rdb"), f"{name} in version 10, which is too new")


if __name__ == "__main__":
    unittest.main()
