"""Usage and rates on one server, and at the owner behind an endpoint. The story `metering` has a cluster's."""

import time
import unittest
import urllib.request

from endpoints import HIGH, EndpointCase
from harness import HOST, FolderCase, free_port, wait_for
from wire import encode, parse

ONLY_BYTES = {"meter-get-nanoseconds": "2000000000"}


def usage(server, user):
    fields = server.ask("ACL", "USAGE", user)[1]
    return {name.decode(): value for name, value in zip(fields[::2], fields[1::2])}


class MeteringTest(FolderCase):
    def client(self, server, user, *rules):
        self.assertEqual(server.ask("ACL", "SETUSER", user, "on", ">secret", "+@all", "~*", *rules), "OK")
        wire = server.wire(60)
        self.addCleanup(wire.close)
        wire.run("AUTH", user, "secret")
        return wire

    def test_bytes_are_counted_and_shown(self):
        port, name = free_port(), 'a,b="c"'
        server = self.start({**ONLY_BYTES, "metrics-port": str(port)})
        wire = self.client(server, name)
        wire.run("SET", "key", "x" * 10240)
        wire.run("GET", "key")
        wire.run("GET", "none")
        wire.raw("GET")
        server.ask("CONFIG", "RESETSTAT")
        self.assertEqual(usage(server, name), {"units": 21, "commands": 3, "delayed-ms": 0, "rate": 0})
        self.assertEqual(server.info("usage")["user0"], 'name=a%2Cb%3D"c",units=21,commands=3,delayed_ms=0')
        server.ask("CONFIG", "SET", "metrics-user-names", "yes")
        with urllib.request.urlopen(f"http://{HOST}:{port}/metrics", timeout=20) as page:
            self.assertIn(r'norn_user_commands_total{user="a,b=\"c\""} 3', page.read().decode())

    def test_work_is_counted_and_waiting_is_not(self):
        server = self.start({"meter-get-nanoseconds": "1"})
        self.client(server, "works").run("EVAL", "local n = 0 for i = 1, 1000000 do n = n + i end", "0")
        self.assertGreater(usage(server, "works")["units"], 100_000)
        waits = self.client(server, "waits")
        for command in (("WAIT", "1", "50"), ("BLPOP", "none", "0.05"), ("SET", "key", "1"), ("GET", "key")):
            waits.run(*command)
        self.assertEqual(usage(server, "waits")["units"], 4)

    def test_a_rate_slows_only_its_user_until_it_is_removed(self):
        server = self.start(ONLY_BYTES)
        slow = self.client(server, "slow", "rate=1")
        slow.run("SET", "dear", "x" * 1024 * 1000)  # a quarter of an hour
        slow.send(encode(["SET", "late", "1"]))
        wait_for(lambda: usage(server, "slow")["delayed-ms"] > 0, "the user waits")
        self.assertEqual(server.ask("EXISTS", "late"), 0)
        server.ask("ACL", "SETUSER", "slow", "rate=0")
        self.assertEqual(parse(slow.read_raw()), "OK")

    def test_a_pipeline_is_slowed_also_behind_its_auth(self):
        server = self.start(ONLY_BYTES)
        self.client(server, "slow", "rate=200")
        with server.wire() as wire:
            began = time.monotonic()
            wire.send(b"AUTH slow secret\r\n" + b"INCR n\r\n" * 300)
            self.assertEqual([parse(wire.read_raw()) for _ in range(301)][-1], 300)
            self.assertGreater(time.monotonic() - began, 0.4)

    def test_a_rate_is_kept_like_any_rule(self):
        with open(self.path("users.acl"), "w", encoding="ascii"):
            pass
        server = self.start({"aclfile": "users.acl"})
        self.client(server, "slow", "RATE=70")
        for wrong in ("rate=", "rate=-1", "rate=1.5", "rate=1000000000001"):
            self.assertIn("A rate is a whole number", str(server.ask("ACL", "SETUSER", "slow", wrong)))
        server.ask("ACL", "SAVE")
        server.stop()
        server = self.start({"aclfile": "users.acl"})
        self.assertEqual(server.ask("ACL", "GETUSER", "slow")[-2:], [b"rate", 70])
        server.ask("ACL", "SETUSER", "slow", "rate=0")
        self.assertNotIn(b"rate", b" ".join(server.ask("ACL", "LIST")))


class ForwardedMetering(EndpointCase):
    def test_the_owner_bills_a_client_whatever_library_it_names(self):
        first, second = self.member(ONLY_BYTES), self.member(ONLY_BYTES)
        self.form([first, second])
        for library in ("valkey-py", "redis-py", "node-redis"):
            with self.subTest(library):
                wire = self.connect(first)
                self.assertEqual(wire.run("ACL", "SETUSER", library, "on", ">secret", "+@all", "~*"), "OK")
                wire.run("CLIENT", "SETINFO", "LIB-NAME", library)
                wire.run("AUTH", library, "secret")
                for _ in range(10):
                    self.assertEqual(wire.run("SET", HIGH, "x" * 10240), "OK")
                wait_for(lambda name=library: usage(second, name)["commands"] >= 10 and usage(second, name)["units"] >= 100,
                         "the owner has counted the writes")


if __name__ == "__main__":
    unittest.main()
