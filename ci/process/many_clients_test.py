"""Figures and lookups that are kept up to date as things change, in place of a walk over all clients, users, libraries or partitions."""

import contextlib
import unittest

from harness import Server, info_fields, wait_for
from wire import ErrorReply, encode


class ManyClientsTest(unittest.TestCase):
    def setUp(self):
        self.stack = contextlib.ExitStack()
        self.addCleanup(self.stack.close)
        self.server = self.stack.enter_context(Server({"io-threads-always-active": "yes"}, threads=8))
        self.admin = self.connect()

    def connect(self):
        return self.stack.enter_context(self.server.wire())

    def figure(self, name):
        return int(info_fields(self.admin.run("INFO"))[name])

    def await_figure(self, name, value):
        wait_for(lambda: self.figure(name) == value, f"{name} is {value}")

    def test_info_follows_clients_that_were_silent(self):
        clients = [self.connect() for _ in range(24)]
        self.await_figure("connected_clients", 25)
        for client in clients[:8]:
            client.run("WATCH", "key")
        self.assertEqual(self.figure("watching_clients"), 8)
        for client in clients[8:16]:
            client.run("SUBSCRIBE", "news")
        self.assertEqual(self.figure("pubsub_clients"), 8)
        for client in clients[16:]:
            client.send(encode(("BLPOP", "jobs", "0")))
        self.await_figure("blocked_clients", 8)
        self.assertEqual(self.figure("total_blocking_keys"), 1)
        self.admin.run("RPUSH", "jobs", *"abcdefgh")
        for client in clients[16:]:
            client.read_raw()
        self.assertEqual((self.figure("blocked_clients"), self.figure("total_blocking_keys")), (0, 0))
        for client in clients:
            client.close()
        self.await_figure("connected_clients", 1)
        for name in ("watching_clients", "pubsub_clients", "total_watched_keys", "pubsub_channels"):
            self.assertEqual(self.figure(name), 0, name)

    def test_commands_behind_a_blocked_one_run_once_and_in_order(self):
        pop, push = encode(("BLPOP", "jobs", "0")), encode(("RPUSH", "done", "x"))
        pipelines = [pop + push + pop + push, b"BLPOP jobs 0\r\nRPUSH done x\r\n" * 2, b"\r\n" + pop + push + b"\r\n" + pop + push]
        # Only the first few blocked clients of a thread keep their fibers.
        requests = [(pipeline, cut) for pipeline in pipelines for cut in range(len(pop) + 2, len(pipeline) + 1)]
        clients = [self.connect() for _ in requests]
        for client, (pipeline, cut) in zip(clients, requests):
            client.send(b"PING\r\n" + pipeline[:cut])
            self.assertEqual(client.read_raw(), b"+PONG\r\n")
        self.await_figure("blocked_clients", len(clients))
        for client, (pipeline, cut) in zip(clients, requests):
            client.send(pipeline[cut:] + b"*x\r\n")
        self.assertEqual(self.admin.run("LLEN", "done"), 0)
        for _ in range(2):
            self.await_figure("blocked_clients", len(clients))
            self.admin.run("RPUSH", "jobs", *["job"] * len(clients))
            for client in clients:
                self.assertEqual(client.read_raw(), encode(("jobs", "job")))
                self.assertEqual(client.read_raw()[:1], b":")
        for client in clients:
            self.assertIn(b"Protocol error", client.read_raw())
        self.assertEqual(self.admin.run("LLEN", "done"), 2 * len(clients))

    def test_clients_are_found_by_id_on_every_thread(self):
        ids = [str(self.connect().run("CLIENT", "ID")) for _ in range(16)]
        lines = self.admin.run("CLIENT", "LIST", "ID", *ids, ids[0], "999999").decode().splitlines()
        self.assertEqual([line.split()[0] for line in lines], [f"id={one}" for one in sorted(ids, key=int)])
        for one in ids:
            self.assertEqual(self.admin.run("CLIENT", "KILL", "ID", one), 1)
        self.await_figure("connected_clients", 1)

    def test_a_key_is_watched_once_among_many(self):
        keys = [f"key{i}" for i in range(100)]
        self.admin.run("WATCH", *keys, *keys)
        self.assertIn(b" watch=100 ", self.admin.run("CLIENT", "INFO"))

    def test_patterns_and_tracked_keys_count_in_used_memory(self):
        listener, reader, count = self.connect(), self.connect(), 2000
        before = self.figure("used_memory")
        listener.send(encode(("PSUBSCRIBE", *(f"user:{i}:*" for i in range(count)))))
        for _ in range(count):
            listener.read_raw()
        with_patterns = self.figure("used_memory")
        self.assertTrue(300 < (with_patterns - before) / count < 2000, with_patterns - before)
        self.assertEqual(self.admin.run("PUBLISH", "user:7:name", "x"), 1)
        reader.run("CLIENT", "TRACKING", "ON")
        for first in range(0, count, 100):
            reader.run("MGET", *(f"key{i}" for i in range(first, first + 100)))
        self.assertGreater(self.figure("used_memory") - with_patterns, count * 80)

    def test_a_prefix_is_heard_after_another_listener_has_left(self):
        listeners = [self.connect() for _ in range(9)]
        for listener in listeners:
            listener.run("HELLO", "3")
            listener.run("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "a:")
            listener.run("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "b:")
        listeners.pop().run("CLIENT", "TRACKING", "OFF")
        listeners.pop().close()
        self.await_figure("tracking_total_prefixes", 14)
        self.admin.run("MSET", "c:1", "x", "a:1", "x")
        for listener in listeners:
            self.assertEqual(listener.read_raw(), b">2\r\n$10\r\ninvalidate\r\n*1\r\n$3\r\na:1\r\n")

    def test_each_thread_has_every_change_of_users_and_libraries(self):
        clients = [self.connect() for _ in range(8)]
        for i in range(6):
            self.admin.run("ACL", "SETUSER", f"u{i}", "on", "nopass")
            self.admin.run("FUNCTION", "LOAD", f"#!lua name=l{i}\nredis.register_function('f{i}', function() return {i} end)")
        self.admin.run("ACL", "DELUSER", "u0", "u1")
        self.admin.run("ACL", "SETUSER", "u0", "off")
        self.admin.run("FUNCTION", "DELETE", "l0")
        self.admin.run("FUNCTION", "LOAD", "REPLACE", "#!lua name=l1\nredis.register_function('g', function() return 7 end)")
        for client in clients:
            self.assertEqual(client.run("ACL", "USERS"), [b"default", b"u0", b"u2", b"u3", b"u4", b"u5"])
            self.assertEqual([client.run("FCALL", name, "0") for name in ("g", "f5")], [7, 5])
            for name in ("f0", "f1"):
                self.assertIsInstance(client.run("FCALL", name, "0"), ErrorReply)

    def test_scan_and_randomkey_find_few_keys_in_many_partitions(self):
        self.assertIsNone(self.admin.run("RANDOMKEY"))
        for count in range(1, 6):
            self.admin.run("SET", f"key{count}", "v")
            keys = {f"key{i}".encode() for i in range(1, count + 1)}
            cursor, found = self.admin.run("SCAN", "0")
            self.assertEqual((cursor, set(found)), (b"0", keys))
            self.assertEqual({self.admin.run("RANDOMKEY") for _ in range(200)}, keys)
        self.admin.run("SWAPDB", "0", "1")
        self.assertEqual(self.admin.run("DBSIZE"), 0)
        self.admin.run("SELECT", "1")
        self.assertEqual(self.admin.run("DBSIZE"), 5)
