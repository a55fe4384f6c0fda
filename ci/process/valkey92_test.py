"""What Valkey 9.2 adds: its options, snapshots, roles, arguments and HOTKEYS, at one server and at an endpoint."""

import socket
import ssl
import struct
import subprocess
import unittest
from typing import Any

from certificates import Certificates, openssl
from endpoints import HIGH, LOW, EndpointCase, pipeline
from harness import HOST, NORN, FolderCase, Server, free_port, wait_for
from replication import ReplicationCase
from wire import Wire

CONFIG = """
bgsave-default-method forkless
cluster-replica-no-failover if-empty
cluster-replica-priority 3
forkless-infrastructure-enabled yes
forkless-policy prefer-forkless
hotkeys-top-k 16
maxmemory-scripts 5%
notify-keyspace-events Kp
priority-preemptive-poll-interval-us 1000
rdbcompression lz4
repl-compression zstd
repl-throttling-enabled yes
role reader ~* +@read +@pathhash -phset
user ann on nopass role=reader
"""
SAMPLE_ALL = ("CONFIG", "SET", "hotkeys-top-k", "2", "hotkeys-sampling-percentage", "100")


def fields(reply: list[Any]) -> dict[bytes, Any]:
    return dict(zip(reply[::2], reply[1::2]))


def snapshot(body: bytes = b"\x00\x01k\x01v") -> bytes:
    """Version 81, by default with one string. A checksum of zeros is not checked."""
    return b"VALKEY081\xfe\x00" + body + b"\xff" + bytes(8)


def in_lz4(data: bytes) -> bytes:
    """A frame with one stored block."""
    return b"VCS\x01\x01\x00\x01\x04\x22\x4d\x18\x60\x40\x82" + struct.pack("<I", len(data) | 1 << 31) + data + bytes(4)


def in_zstd(data: bytes) -> bytes:
    """A frame with one raw block."""
    return b"VCS\x01\x02\x00\x01\x28\xb5\x2f\xfd\x20" + bytes([len(data)]) + struct.pack("<I", len(data) << 3 | 1)[:3] + data


def transaction(wire: Wire, key: str, *conditions: str) -> Any:
    """Returns the reply of an EXEC that increments the key."""
    return pipeline(wire, ("MULTI",), ("INCR", key), ("EXEC", *conditions))[2]


def await_hot_keys(wire: Wire, often: str, seldom: str) -> None:
    def ranked() -> bool:
        pipeline(wire, *[("GET", often)] * 60, *[("GET", seldom)] * 20, ("GET", "cold"))
        return [fields(entry)[b"key"].decode() for entry in wire.run("HOTKEYS", "GET")] == [often, seldom]
    wait_for(ranked, "HOTKEYS names the two keys")


class Options(FolderCase):
    def test_a_configuration_file_starts(self) -> None:
        server = self.start(config=CONFIG)
        self.assertEqual(server.ask("CONFIG", "GET", "rdbcompression")[1], b"lz4")
        self.assertEqual(server.info("server")["valkey_version"], "9.1.0")
        self.assertEqual(server.ask("ACL", "DRYRUN", "ann", "GET", "k"), "OK")

    def test_the_last_connections_are_reserved(self) -> None:
        server = self.start({"maxclients": "2", "maxclients-reserved": "1", "priority-subnets": "127.0.0.2/32"})

        def ping_from(source: str) -> bytes:
            client = socket.create_connection((HOST, server.port), 20, (source, 0))
            self.addCleanup(client.close)
            client.sendall(b"PING\r\n")
            return client.recv(100)[:15]
        self.assertEqual([ping_from(source) for source in (HOST, HOST, "127.0.0.2", "127.0.0.2")],
                         [b"+PONG\r\n", b"-ERR max number", b"+PONG\r\n", b"-ERR max number"])

    def test_cached_scripts_keep_to_their_limit(self) -> None:
        server = self.start({"maxmemory-scripts": "10000"})
        with server.wire() as wire:
            loaded = wire.run("SCRIPT", "LOAD", "return 'stays'")
            for number in range(50):
                self.assertEqual(wire.run("EVAL", f"return {number} --{'x' * 1000}", 0), number)
            self.assertEqual(wire.run("EVALSHA", loaded, 0), b"stays")
        self.assertLessEqual(int(server.info("memory")["number_of_cached_scripts"]), 11)

    def test_a_client_gets_the_certificate_that_it_supports(self) -> None:
        files, port = Certificates(self.path("tls")), free_port()
        files.make("first")
        files.make("same")
        openssl("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "rsa.key", "-out", "rsa.crt", "-subj", "/CN=rsa",
                "-CA", "ca.crt", "-CAkey", "ca.key", "-days", "2", folder=files.folder)
        server = self.start(files.flags("first", port, tls_auth_clients="no", tls_alt_cert_file=files.path("rsa.crt"),
                                        tls_alt_key_file=files.path("rsa.key")))
        for ciphers in ("ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-ECDSA-AES128-GCM-SHA256"):
            context = files.client(version=ssl.TLSVersion.TLSv1_2)
            context.set_ciphers(ciphers)
            with Wire((HOST, port), tls=context) as wire:
                self.assertEqual(wire.run("PING"), "PONG")
        refused = server.ask("CONFIG", "SET", "tls-alt-cert-file", files.path("same.crt"), "tls-alt-key-file", files.path("same.key"))
        self.assertIn("same algorithm", str(refused))


class Snapshots(FolderCase):
    def store(self, data: bytes) -> None:
        with open(self.path("dump.rdb"), "wb") as file:
            file.write(data)

    def refusal(self, data: bytes) -> str:
        self.store(data)
        server = Server(folder=self.folder, wait=False)
        self.addCleanup(server.stop)
        self.assertEqual(server.wait_exit(), 1)
        return server.log()

    def test_plain_and_compressed_ones_load(self) -> None:
        for data in (snapshot(), in_lz4(snapshot()), in_zstd(snapshot())):
            with self.subTest(data[:7]):
                self.store(data)
                self.assertEqual(subprocess.run([NORN, "--check", self.path("dump.rdb")], capture_output=True, check=False).returncode, 0)
                with Server({"save": ""}, folder=self.folder) as server:
                    self.assertEqual(server.ask("GET", "k"), b"v")

    def test_what_cannot_be_read_is_named(self) -> None:
        for data, name in ((snapshot(b"\x17\x01k\x00"), "a path hash of Valkey 9.2"), (b"VCS\x01\x07\x00\x01" + bytes(20), "codec 7"),
                           (snapshot().replace(b"081", b"082"), "newer than 9.2")):
            with self.subTest(name):
                log = self.refusal(data)
                self.assertIn(name, log)
                self.assertNotRegex(log, "(?i)damage|corrupt")

    def test_a_frame_that_is_cut_off_does_not_load(self) -> None:
        self.assertIn("unexpected end of compressed data", self.refusal(in_lz4(snapshot())[:-2]))


class Roles(FolderCase):
    def test_a_change_reaches_the_clients_of_its_users(self) -> None:
        server = self.start()
        self.assertEqual(server.ask("ACL", "SETROLE", "reader", "~a:*", "+get"), "OK")
        self.assertRegex(str(server.ask("ACL", "SETUSER", "ann", "role=nosuch")), "^ERR")
        self.assertRegex(str(server.ask("ACL", "SETROLE", "reader", ">password")), "^ERR")
        self.assertEqual(server.ask("ACL", "SETUSER", "ann", "on", ">word", "~b:*", "+set", "role=reader"), "OK")
        self.assertEqual(fields(server.ask("ACL", "GETROLE", "reader"))[b"users"], [b"ann"])
        self.assertEqual(fields(server.ask("ACL", "GETUSER", "ann"))[b"roles"], [b"reader"])
        with server.wire() as ann:
            ann.run("AUTH", "ann", "word")
            self.assertEqual((ann.run("GET", "a:1"), ann.run("SET", "b:1", "v")), (None, "OK"))
            self.assertRegex(str(ann.run("GET", "b:1")), "^NOPERM")
            server.ask("ACL", "SETROLE", "reader", "resetkeys", "~b:*")
            self.assertEqual(ann.run("GET", "b:1"), b"v")
            self.assertRegex(str(ann.run("GET", "a:1")), "^NOPERM")
            self.assertRegex(str(server.ask("ACL", "DELROLE", "reader")), "^ERR")
            server.ask("ACL", "SETUSER", "ann", "resetroles")
            self.assertRegex(str(ann.run("GET", "b:1")), "^NOPERM")
        self.assertEqual((server.ask("ACL", "DELROLE", "reader", "nosuch"), server.ask("ACL", "ROLES")), (1, []))

    def test_a_subscriber_loses_the_channel_of_its_role(self) -> None:
        server = self.start(config="role listener &news +subscribe\nuser ann on nopass role=listener\n")
        with server.wire() as ann:
            ann.run("AUTH", "ann", "any")
            self.assertEqual(ann.run("SUBSCRIBE", "news"), [b"subscribe", b"news", 1])
            server.ask("ACL", "SETROLE", "listener", "resetchannels")
            ann.read_until_closed()

    def test_they_survive_a_restart_in_either_file(self) -> None:
        for config, save in (("", ("CONFIG", "REWRITE")), (f"aclfile {self.path('users.acl')}\n", ("ACL", "SAVE"))):
            with self.subTest(save):
                with open(self.path("users.acl"), "w", encoding="utf-8"):
                    pass
                with Server(config=config, folder=self.folder) as server:
                    server.ask("ACL", "SETROLE", "reader", "~*", "+get", "(~w:* +set)")
                    server.ask("ACL", "SETUSER", "ann", "on", "nopass", "role=reader")
                    self.assertEqual(server.ask(*save), "OK")
                    listed = server.ask("ACL", "LIST")
                with Server(file=self.path("server.conf"), folder=self.folder) as server:
                    self.assertEqual(server.ask("ACL", "LIST"), listed)
                    self.assertEqual(server.ask("ACL", "DRYRUN", "ann", "SET", "w:1", "v"), "OK")

    def test_a_file_loads_as_a_whole_or_not_at_all(self) -> None:
        def write(text: str) -> None:
            with open(self.path("users.acl"), "w", encoding="utf-8") as file:
                file.write(text)
        write("user ann on nopass role=later\nrole later ~* +get\n")
        server = self.start({"aclfile": self.path("users.acl")})
        write("role other +ping\nuser ann on nopass role=missing\n")
        self.assertRegex(str(server.ask("ACL", "LOAD")), "^ERR")
        self.assertEqual(server.ask("ACL", "ROLES"), [b"later"])
        write("role other +ping\n")
        self.assertEqual((server.ask("ACL", "LOAD"), server.ask("ACL", "ROLES")), ("OK", [b"other"]))


class Commands(ReplicationCase):
    def test_conditions_of_exec(self) -> None:
        with self.serve().wire() as wire:
            pipeline(wire, ("SET", "v", "1"), ("RPUSH", "list", "x"))
            self.assertEqual(transaction(wire, "n", "IFEQ", "v", "1", "IFNE", "v", "2", "NX", "no", "XX", "list", "IFNE", "no", ""), [1])
            for conditions in (("IFEQ", "v", "2"), ("IFEQ", "no", ""), ("IFNE", "v", "1"), ("NX", "list"), ("XX", "v", "XX", "no")):
                self.assertIsNone(transaction(wire, "n", *conditions), conditions)
            for conditions in (("IFEQ", "list", "x"), ("IFEQ", "v"), ("SOMETIMES", "v"), ("NX",)):
                self.assertRegex(str(transaction(wire, "n", *conditions)), "^EXECABORT")
            pipeline(wire, ("ACL", "SETUSER", "ann", "on", "nopass", "~n", "+@all"), ("AUTH", "ann", "any"))
            self.assertRegex(str(transaction(wire, "n", "IFEQ", "v", "1")), "NOPERM")
            self.assertEqual(wire.run("GET", "n"), b"1")

    def test_a_server_without_the_new_arguments_follows(self) -> None:
        primary, replica = self.pair(replica="redis-server")
        with primary.wire() as wire:
            pipeline(wire, ("SET", "k", "new"), ("SELECT", 1), ("RPUSH", "k", "old"), ("SELECT", 0))
            self.assertEqual(pipeline(wire, ("MOVE", "k", 1), ("MOVE", "k", 1, "REPLACE"), ("MOVE", "k", 1, "REPLACE")), [0, 1, 0])
            self.assertEqual(transaction(wire, "n", "NX", "n"), [1])
            self.assertEqual(pipeline(wire, ("INCREX", "n", "NX"), ("INCREX", "n", "XX"), ("INCREX", "m", "XX"), ("INCREX", "m", "NX")),
                             [[1, 0], [2, 1], [0, 0], [1, 1]])
            self.assertEqual(wire.run("WAIT", 1, 20_000), 1)
        with replica.wire() as wire:
            self.assertEqual(pipeline(wire, ("MGET", "k", "n", "m"), ("SELECT", 1), ("GET", "k")), [[None, b"2", b"1"], "OK", b"new"])

    def test_xx_tells_a_missing_key(self) -> None:
        with self.serve().wire() as wire:
            pipeline(wire, ("SADD", "s", "a"), ("ZADD", "z", 1, "a"))
            self.assertEqual([wire.run("SISMEMBER", *words, "XX") for words in (("s", "a"), ("s", "b"), ("no", "a"))], [1, 0, -1])
            self.assertEqual([wire.run("ZRANGE", key, first, 9, "XX") for key, first in (("z", 0), ("z", 5), ("no", 0))], [[b"a"], [], None])

    def test_hot_keys(self) -> None:
        server = self.serve()
        with server.wire() as wire:
            self.assertEqual(wire.run("HOTKEYS", "GET"), [])
            wire.run(*SAMPLE_ALL)
            await_hot_keys(wire, "often", "seldom")
            self.assertIn("hotkeys_last_window_samples", server.info("hotkeys"))
            self.assertEqual(pipeline(wire, ("HOTKEYS", "RESET"), ("HOTKEYS", "GET")), ["OK", []])


class AtAnEndpoint(EndpointCase):
    def setUp(self) -> None:
        super().setUp()
        self.servers = [self.member({"cluster-databases": "2"}) for _ in range(2)]
        self.form(self.servers)
        self.wire = self.connect(self.servers[0])

    def test_commands(self) -> None:
        for tag in (LOW, HIGH):
            self.wire.run("SET", tag + "v", "1")
            self.assertEqual(transaction(self.wire, tag + "n", "IFEQ", tag + "v", "1"), [1])
            self.assertIsNone(transaction(self.wire, tag + "n", "NX", tag + "v"))
            for malformed in (["BOGUS"], ["IFEQ", tag + "v"]):
                self.assertRegex(str(transaction(self.wire, tag + "n", *malformed)), "^EXECABORT")
            self.assertEqual(pipeline(self.wire, ("MULTI",), ("PING",), ("EXEC", "XX", tag + "v"))[2], ["PONG"])
            self.assertEqual(pipeline(self.wire, ("MOVE", tag + "v", 1), ("SET", tag + "v", "2"), ("MOVE", tag + "v", 1, "REPLACE"),
                                      ("SISMEMBER", tag + "v", "a", "XX"), ("ZRANGE", tag + "v", 0, 1, "XX"), ("INCREX", tag + "n", "NX")),
                             [1, "OK", 1, -1, None, [1, 0]])
        self.assertRegex(str(transaction(self.wire, LOW + "n", "XX", HIGH + "n")), "CROSSSLOT")
        self.assertEqual(self.wire.run("GET", LOW + "n"), b"1")

    def test_hot_keys_of_all_shards(self) -> None:
        self.assertEqual(self.wire.run(*SAMPLE_ALL), "OK")
        await_hot_keys(self.wire, HIGH + "often", LOW + "seldom")
        self.assertEqual(pipeline(self.wire, ("HOTKEYS", "RESET"), ("HOTKEYS", "GET")), ["OK", []])

    def test_roles_reach_every_node_and_one_that_joins(self) -> None:
        self.assertEqual(self.wire.run("ACL", "SETROLE", "reader", "~*", "+get"), "OK")
        self.assertEqual(self.wire.run("ACL", "SETUSER", "ann", "on", ">word", "role=reader"), "OK")
        ann = self.connect(self.servers[1])
        self.assertEqual(pipeline(ann, ("AUTH", "ann", "word"), ("GET", LOW), ("GET", HIGH)), ["OK", None, None])
        self.assertRegex(str(ann.run("SET", LOW, "v")), "^NOPERM")
        self.assertEqual(self.wire.run("ACL", "SETROLE", "reader", "+set"), "OK")
        self.assertEqual(pipeline(ann, ("SET", LOW, "v"), ("SET", HIGH, "v")), ["OK", "OK"])
        late = self.member({"cluster-databases": "2"})
        late.ask("CLUSTER", "MEET", HOST, self.servers[0].port)
        wait_for(lambda: late.ask("ACL", "DRYRUN", "ann", "SET", "k", "v") == "OK", "the new node has the user and the role")
        self.assertRegex(str(self.wire.run("ACL", "DELROLE", "reader")), "^ERR")
        self.assertEqual(pipeline(self.wire, ("ACL", "DELUSER", "ann"), ("ACL", "DELROLE", "reader")), [1, 1])
        wait_for(lambda: not any(server.ask("ACL", "ROLES") for server in (*self.servers, late)), "the role is gone")


if __name__ == "__main__":
    unittest.main()
