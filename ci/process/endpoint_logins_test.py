"""No login is decided on users that may be out of date, and owners check the rights of an endpoint's clients."""

import signal
import unittest

from certificates import Certificates
from endpoint_shared_test import SECRET, SharedCase, is_ready, option, users
from endpoints import HIGH, LOW, pipeline
from harness import HOST, free_port, wait_for
from http_port_test import up
from prometheus_test import post
from wire import Wire, encode

FLAGS = {**SECRET, "cluster-node-timeout": "1000"}
PROXY = {**FLAGS, "endpoint-only": "yes", "endpoint-timeout": "20000"}
ALL = ("on", "~*", "&*", "+@all")


class LoginCase(SharedCase):
    def own_port(self, server, *login):
        wire = server.wire()
        self.addCleanup(wire.close)
        if login:
            self.assert_ok(wire, "AUTH", *login)
        return wire

    def freeze(self, server):
        server.suspend()
        self.addCleanup(server.process.send_signal, signal.SIGCONT)

    def assert_closed(self, wire):
        self.assertEqual(wire.read_until_closed(), b"")

    def restart_behind(self, owner, proxy, admin, *changes):
        """Makes the changes while the proxy is down, and starts it again while the owner is frozen."""
        proxy.kill()
        for change in changes:
            self.assert_ok(admin, *change)
        self.freeze(owner)
        return self.restart(proxy)


class EarlyLogins(LoginCase):
    def test_logins_before_the_node_has_caught_up(self):
        owner, proxy = self.member(FLAGS), self.member(PROXY)
        self.form([owner], others=[proxy])
        admin = self.connect(owner)
        for change in (("SET", "key", "private"), ("ACL", "SETUSER", "ann", *ALL, ">old", ">kept"), ("ACL", "SETUSER", "bob", *ALL, ">bob")):
            self.assert_ok(admin, *change)
        proxy = self.restart_behind(owner, proxy, admin, ("CONFIG", "SET", "requirepass", "new"), ("ACL", "SETUSER", "ann", "<old"),
                                    ("ACL", "SETUSER", "bob", "off"))

        # The node's own port admits its stored users.
        revoked = [self.own_port(proxy), self.own_port(proxy, "ann", "old"), self.own_port(proxy, "bob", "bob"),
                   self.own_port(proxy, "ann", "kept"), self.own_port(proxy)]
        self.assertEqual(revoked[0].run("SUBSCRIBE", "news")[0], b"subscribe")
        self.assertEqual(revoked[3].run("RESET"), "RESET")
        self.assertIsInstance(revoked[4].run("HELLO", 3, "AUTH", "ann", "old"), dict)
        kept = self.own_port(proxy, "ann", "kept")
        metrics = int(proxy.flags["metrics-port"])
        self.assertEqual(post(metrics, "write", up())[0], 503)
        silent = self.connect(proxy)
        waiting = {first: self.connect(proxy) for first in (("PING",), ("RESET",), ("AUTH", "ann", "old"), ("HELLO", 2, "AUTH", "bob", "bob"),
                                                            ("AUTH", "new"))}
        for first, wire in waiting.items():
            wire.send(encode(first) + encode(("GET", "key")))
        wait_for(lambda: len(kept.run("CLIENT", "LIST", "ENDPOINT", "yes").splitlines()) == 1 + len(waiting), "all are accepted")

        owner.process.send_signal(signal.SIGCONT)
        for first, wire in waiting.items():
            wire.read_raw()
            self.assertIn(b"private" if first == ("AUTH", "new") else b"-NOAUTH", wire.read_raw(), first)
        self.assert_error(silent.run("GET", "key"), "NOAUTH")
        for wire in revoked:
            self.assert_closed(wire)
        self.assertEqual(kept.run("PING"), "PONG")
        self.assertEqual(post(metrics, "write", up())[0], 401)

    def test_a_change_that_the_node_takes_part_in_keeps_its_clients(self):
        owner, proxy, plain = self.member(SECRET), self.member({**SECRET, "endpoint-only": "yes"}), self.node(flags=SECRET)
        self.form([owner], others=[proxy, plain])
        wires = [self.connect(owner), self.connect(proxy), self.own_port(proxy), self.own_port(plain)]
        self.assertEqual([wire.run("PING") for wire in wires], ["PONG"] * 4)
        self.assert_ok(wires[0], "CONFIG", "SET", "requirepass", "new")
        self.assertEqual([wire.run("PING") for wire in wires], ["PONG"] * 4)

    def test_certificates(self):
        certificates = Certificates(self.path("certificates"))
        for name in ("node", "ann", "bob", "eve"):
            certificates.make(name)
        port = free_port()
        owner = self.member(FLAGS)
        proxy = self.member({**PROXY, **certificates.flags("node", port, tls_auth_clients_user="CN"), "endpoint-tls": "yes"})
        self.form([owner], others=[proxy])
        admin = self.connect(owner)
        self.assert_ok(admin, "ACL", "SETUSER", "ann", *ALL)
        self.assert_ok(admin, "ACL", "SETUSER", "eve", *ALL, "off")
        proxy = self.restart_behind(owner, proxy, admin, ("ACL", "SETUSER", "ann", "off"), ("ACL", "SETUSER", "bob", *ALL),
                                    ("ACL", "SETUSER", "eve", "on"), ("ACL", "SETUSER", "default", "off"))
        ann, bob, eve, unknown = (self.connect(proxy, tls=certificates.client(name)) for name in ("ann", "bob", "eve", "node"))
        with Wire((HOST, port), tls=certificates.client("ann")) as direct:
            self.assertEqual(direct.run("ACL", "WHOAMI"), b"ann")
            owner.process.send_signal(signal.SIGCONT)
            self.assert_closed(direct)
        wait_for(lambda: is_ready(proxy), "it has caught up")
        self.assert_error(ann.run("PING"), "WRONGPASS")
        self.assertEqual([bob.run("ACL", "WHOAMI"), eve.run("ACL", "WHOAMI")], [b"bob", b"eve"])
        self.assert_error(unknown.run("PING"), "NOAUTH")


class BeforeTheJoin(LoginCase):
    def test_a_node_that_must_join_a_cluster_admits_no_client(self):
        for flags in ({"cluster-seeds": f"{HOST}:{free_port()}"}, {"endpoint-only": "yes"}):
            server = self.member({**SECRET, "endpoint-timeout": "500", **flags})
            self.assert_error(self.connect(server).run("ACL", "SETUSER", "guest", *ALL, "nopass"), "has not caught up")
            self.assertEqual(users(server), ["default"])

    def test_changes_of_a_lone_node_do_not_spread_to_the_cluster_that_it_joins(self):
        owner, new = self.member(SECRET), self.member(SECRET)
        self.form([owner])
        self.assert_ok(self.connect(owner), "CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        stranger = self.connect(new)
        self.assert_ok(stranger, "ACL", "SETUSER", "guest", *ALL, "nopass")
        for _ in range(3):
            self.assert_ok(stranger, "CONFIG", "SET", "maxmemory-policy", "volatile-ttl")
        new.ask("CLUSTER", "MEET", HOST, owner.port)
        self.await_whole([owner, new])
        for server in (owner, new):
            self.assertEqual((users(server), option(server, "maxmemory-policy")), (["default"], "allkeys-lru"))

    def test_changes_of_a_founder_do(self):
        founder, other = self.member(SECRET), self.member(SECRET)
        self.assert_ok(self.connect(founder), "ACL", "SETUSER", "ann", *ALL, "nopass")
        self.form([founder], others=[other])
        self.await_whole([founder, other])
        self.assertEqual(users(other), ["ann", "default"])


class OwnersCheckRights(LoginCase):
    def test_every_command_that_reaches_an_owner(self):
        low, high, proxy = self.member(SECRET), self.member(SECRET), self.member({**SECRET, "endpoint-only": "yes"})
        self.form([low, high], others=[proxy])
        wire = self.connect(proxy)
        self.assert_ok(wire, "SET", LOW, 1)
        self.assert_ok(wire, "SET", HIGH, 2)
        self.assertEqual(wire.run("DBSIZE"), 2)
        for right, line in (("flushall", "FLUSHALL"), ("flushdb", "FLUSHDB ASYNC"), ("keys", "KEYS *"), ("scan", "SCAN 0 COUNT 100"),
                            ("dbsize", "DBSIZE"), ("randomkey", "RANDOMKEY"), ("mget", f"MGET {LOW} {HIGH}"), ("save", "SAVE"),
                            ("function|flush", "FUNCTION FLUSH"), ("acl|setuser", "ACL SETUSER guest on nopass")):
            with self.subTest(line):
                self.assertEqual(high.ask("ACL", "SETUSER", "default", "+@all", "-" + right), "OK")
                self.assertRegex(str(wire.run(*line.split())), "^NOPERM")
        self.assertIn(b"flushall", sum(high.ask("ACL", "LOG", 100), []))
        self.assertEqual(pipeline(wire, ("GET", LOW), ("GET", HIGH)), [b"1", b"2"])
        self.assertEqual(users(low), ["default"])

        proxy.ask("ACL", "SETUSER", "local", *ALL, "nopass")
        self.assert_ok(wire, "AUTH", "local", "x")
        for line in ("FLUSHALL", "CONFIG SET maxmemory 1gb"):
            self.assertRegex(str(wire.run(*line.split())), "^NOPERM User local is not known")

    def test_a_command_needs_only_its_own_right(self):
        low, high = self.member(SECRET), self.member(SECRET)
        self.form([low, high])
        wire = self.connect(low)
        self.assert_ok(wire, "SET", HIGH, 1)
        self.assert_ok(wire, "ACL", "SETUSER", "ann", "on", "nopass", "~*", "+randomkey", "+scan")
        self.assert_ok(wire, "AUTH", "ann", "x")
        self.assertEqual(pipeline(wire, ("RANDOMKEY",), ("SCAN", 0)), [HIGH.encode(), [b"0", [HIGH.encode()]]])


if __name__ == "__main__":
    unittest.main()
