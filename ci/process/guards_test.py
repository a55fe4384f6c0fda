#!/usr/bin/env python3
"""What keeps those out who should not get in, or hear what they may not: web pages, clients without a password, users without a right."""

import resource
import time
import unittest
import urllib.request

from cluster import ClusterCase
from harness import HOST, Server, ServerCase, free_port, wait_for
from missed_writes_test import ScriptedPrimary
from replication import ReplicationCase, full_syncs
from wire import ErrorReply, Wire, WireError, encode


def closed(wire):
    """Whether the peer closes without another word."""
    return wire.read_until_closed() == b""


class WebPages(ServerCase):
    def test_a_request_of_a_browser_runs_nothing(self):
        with self.server.wire() as other:
            other.run("SET", "kept", "1")
            for first in (b"POST / HTTP/1.1", b"post /", b"PUT / HTTP/1.1", b"GET / HTTP/1.1", b"OPTIONS * HTTP/1.1"):
                with self.subTest(first), self.server.wire() as page:
                    page.send(first + b"\r\nHost: 127.0.0.1\r\nContent-Length: 20\r\n\r\nFLUSHALL\r\nSET own 1\r\n")
                    page.read_until_closed()
                    self.assertEqual((other.run("GET", "kept"), other.run("GET", "own")), (b"1", None))
            with self.server.wire() as page:
                page.send(encode(["POST", "/"]) + encode(["SET", "own", "1"]))
                self.assertTrue(closed(page))
            self.assertEqual(other.run("GET", "own"), None)
        self.assertEqual(self.server.log().count("Possible SECURITY ATTACK"), 1)  # a minute

    def test_inside_a_transaction(self):
        with self.server.wire() as page, self.server.wire() as other:
            page.send(encode(["MULTI"]) + encode(["SET", "own", "1"]) + b"Host: x\r\n" + encode(["EXEC"]))
            page.read_until_closed()
            self.assertEqual(other.run("GET", "own"), None)


class BeforeLogin(ServerCase):
    FLAGS = {"requirepass": "secret"}

    def test_whoever_reads_no_replies_is_closed(self):
        with self.server.wire() as wire, self.assertRaises(OSError):
            for _ in range(4000):
                wire.send(b"*1\r\n$4\r\nPING\r\n" * 5000)

    def test_who_has_logged_in_may_read_late(self):
        with self.server.wire() as wire:
            self.assertEqual(wire.run("AUTH", "secret"), "OK")
            wire.run("SET", "long", b"x" * 100_000)
            wire.send(encode(["GET", "long"]) * 200)
            time.sleep(1.5)  # the node looks at its clients each second
            for _ in range(200):
                self.assertEqual(len(wire.read_raw()), 100_000 + len("$100000\r\n\r\n"))


class Rights(ServerCase):
    def login(self, name, *rules):
        """A client in RESP3 that is the user `name`."""
        with self.server.wire() as admin:
            self.assertEqual(admin.run("ACL", "SETUSER", name, "reset", "on", ">pass", "+@all", *rules), "OK")
        wire = self.server.wire()
        self.addCleanup(wire.close)
        wire.run("HELLO", 3, "AUTH", name, "pass")
        return wire

    def test_a_cache_hears_of_no_keys_that_its_user_may_not_read(self):
        wire = self.login("reader", "~open:*", "%W~written:*", "&*")
        self.assertEqual(wire.run("CLIENT", "TRACKING", "on", "BCAST"), "OK")
        with self.server.wire() as other:
            for key in ("secret:1", "written:1", "open:1"):
                other.run("SET", key, 1)
        self.assertEqual(wire.read_raw(), b">2\r\n$10\r\ninvalidate\r\n*1\r\n$6\r\nopen:1\r\n")

    def test_what_a_client_listens_to_ends_with_the_right_to_it(self):
        ends = {"deleted": ["ACL", "DELUSER", "first"], "restricted": ["ACL", "SETUSER", "first", "resetchannels", "-monitor"]}
        begins = (["SUBSCRIBE", "news"], ["PSUBSCRIBE", "news*"], ["SSUBSCRIBE", "news"], ["MONITOR"])
        for how, order in ends.items():
            for begin in begins:
                with self.subTest(how, begin=begin), self.server.wire() as admin:
                    wire = self.login("first", "~*", "&*" if begin[0] != "PSUBSCRIBE" else "&news*")
                    wire.run(*begin)
                    wire.send(encode(["AUTH", "first", "pass"]))  # the same user: nothing changes
                    admin.run("ACL", "SETUSER", "second", "on", ">pass", "+@all", "~*", "&*")
                    wire.send(encode(["AUTH", "second", "pass"]))
                    self.assertIn(b"+OK\r\n", wire.read_raw() + wire.read_raw())
                    admin.run(*order)
                    wire.read_until_closed()

    def test_another_login_ends_nothing_that_is_still_allowed(self):
        wire = self.login("first", "~*", "&*")
        wire.run("SUBSCRIBE", "news")
        self.login("second", "~*")
        self.assertEqual(wire.run("AUTH", "second", "pass"), "OK")
        with self.server.wire() as admin:
            admin.run("ACL", "SETUSER", "third", "on")
            admin.run("PUBLISH", "news", "x")
        self.assertIn(b"message", wire.read_raw())

    def test_scripts_find_no_way_out_of_their_environment(self):
        with self.server.wire() as wire:
            for name in ("getfenv", "setfenv", "newproxy"):
                self.assertIn("nonexistent global variable", str(wire.run("EVAL", f"return {name}", 0)))
            self.assertEqual(wire.run("CONFIG", "SET", "lua-enable-insecure-api", "yes"), "OK")
            self.assertEqual(wire.run("EVAL", "return type(getfenv)", 0), b"function")
            self.assertEqual(wire.run("CONFIG", "SET", "lua-enable-insecure-api", "no"), "OK")


class Metrics(unittest.TestCase):
    def test_codes_of_scripts_leave_the_answer_utf8(self):
        port = free_port()
        with Server({"metrics-port": str(port)}) as server:
            for code in ("\\255", "\\254", "\\1"):
                server.ask("EVAL", f"return redis.error_reply('{code} boom')", 0)
            with urllib.request.urlopen(f"http://{HOST}:{port}/metrics", timeout=20) as answer:
                lines = answer.read().decode("utf-8").split("\n")
            names = [line.rsplit(" ", 1)[0] for line in lines if line and line[0] != "#"]
            self.assertEqual(len(names), len(set(names)))


class TrackingLimit(ServerCase):
    FLAGS = {"tracking-table-max-keys": "2"}

    def test_a_small_limit_holds_for_all_shards_together(self):
        with self.server.wire() as wire:
            wire.run("HELLO", 3)
            wire.run("CLIENT", "TRACKING", "on")
            wire.send(b"".join(encode(["GET", f"key:{i}"]) for i in range(8)))
            told = {line for _ in range(14) for line in wire.read_raw().split(b"\r\n") if line.startswith(b"key:")}
            self.assertEqual(len(told), 6)
        with self.server.wire() as wire:
            self.assertIn(b"tracking_total_keys:2\r\n", wire.run("INFO", "stats"))


class SilentClients(unittest.TestCase):
    def test_they_take_little_memory_and_are_served_again(self):
        count = min(2000, resource.getrlimit(resource.RLIMIT_NOFILE)[0] - 200)
        with Server({"save": ""}, threads=1) as server:
            with server.wire() as admin:
                def used():
                    return int(admin.run("INFO", "memory").split(b"used_memory:")[1].split()[0])
                before = used()
                wires = [server.wire() for _ in range(count)]
                for wire in wires:
                    self.assertEqual(wire.run("PING"), "PONG")
                wait_for(lambda: (used() - before) / count < 4096, "an idle client takes less than 4 KiB")
                time.sleep(2.2)  # by then none of them has a fiber
                wires[0].send(b"*2\r\n$4\r\nEC")
                for wire in wires[1:]:
                    self.assertEqual(wire.run("PING"), "PONG")
                time.sleep(2.2)
                wires[0].send(b"HO\r\n$1\r\nx\r\n")
                self.assertEqual(wires[0].read_raw(), b"$1\r\nx\r\n")
                self.assertEqual(admin.run("CLIENT", "KILL", "SKIPME", "yes"), count)
                for wire in wires:
                    self.assertTrue(closed(wire))
                wait_for(lambda: b"connected_clients:1\r\n" in admin.run("INFO", "clients"), "they are gone")

    def test_one_that_rests_hears_messages_and_its_timeout(self):
        with Server({"timeout": "4"}) as server, server.wire() as listener, server.wire() as idle:
            listener.run("SUBSCRIBE", "news")
            idle.run("PING")
            time.sleep(2.5)
            server.ask("PUBLISH", "news", "x")
            self.assertIn(b"message", listener.read_raw())
            self.assertTrue(closed(idle))
            server.ask("PUBLISH", "news", "y")
            self.assertIn(b"y", listener.read_raw())


class Streams(ReplicationCase):
    def test_lines_in_the_stream_are_not_executed_and_a_new_copy_is_fetched(self):
        for damage in (b"DEL a\r\nSET c 1\r\n", b"\r\n", b"*0\r\n", b"nonsense"):
            with self.subTest(damage):
                primary = ScriptedPrimary()
                self.addCleanup(primary.close)
                replica = self.serve({"replicaof": f"{HOST} {primary.port}"})
                primary.send(["SELECT", "0"], ["SET", "a", "1"])
                wait_for(lambda: replica.ask("GET", "a") == b"1", "the stream is applied")
                self.assertEqual(primary.copies, 1)
                primary.damage(damage)
                wait_for(lambda: primary.copies == 2, "another copy was fetched")
                wait_for(lambda: replica.info("replication").get("master_link_status") == "up", "the link is up again")
                wait_for(lambda: replica.ask("GET", "a") == b"1", "the stream behind the new copy is applied")
                self.assertIsNone(replica.ask("GET", "c"))
                self.assertIn("damaged or has slipped", replica.log())

    def test_a_replica_that_hangs_with_the_copy_is_closed(self):
        primary = self.serve({"repl-timeout": "2"})
        with primary.wire() as replica:
            for words in (["REPLCONF", "listening-port", "1"], ["REPLCONF", "capa", "eof", "capa", "psync2"]):
                self.assertEqual(replica.run(*words), "OK")
            replica.send(encode(["PSYNC", "?", "-1"]))
            replica.read_until_closed()
        wait_for(lambda: primary.info("replication")["connected_slaves"] == "0", "it is gone")
        self.assertEqual(full_syncs(primary), 1)


class Places(ClusterCase):
    def test_links_of_the_bus_take_places_of_clients(self):
        nodes = [self.node(flags={"maxclients": "12"}) for _ in range(3)]
        self.create(nodes, 0)
        self.await_ok(nodes)
        self.assertEqual(nodes[0].ask("CONFIG", "SET", "maxclients", "8"), "OK")
        wires = []
        with self.assertRaises((WireError, OSError, AssertionError)):
            for _ in range(8):
                wires.append(Wire((HOST, nodes[0].port)))
                self.assertNotIsInstance(wires[-1].run("PING"), ErrorReply)
        self.assertLess(len(wires), 8)
        for wire in wires:
            wire.close()


if __name__ == "__main__":
    unittest.main()
