"""A standby through an endpoint: the copy, its guard, the switchover and the promotion, with logins and TLS."""

import glob
import os
import shutil
import subprocess
import unittest
import urllib.request

from cluster import me
from guide import GuideCase
from harness import HOST, free_port, wait_for
from link import Link
from single_shard import SingleShardCase
from wire import ClosedError, Wire

LOGIN = {"primaryuser": "standby", "primaryauth": "sesame"}
USERS = "user standby on >sesame +psync +replconf +ping +failover\nuser reader on >sesame +psync +replconf +ping\n"
# A loaded machine must not start a failover.
PATIENT = {"cluster-node-timeout": "20000"}


def state_of(server):
    return server.info("replication").get("standby_state")


def standbys_of(server):
    lines = [line for name, line in server.info("replication").items() if name.startswith("standby") and name[7:].isdigit()]
    return [dict(part.split("=") for part in line.split(",")) for line in lines]


class StandbyCase(SingleShardCase):
    def region(self, size=1, flags=None):
        """Returns the nodes of a shard, the primary first."""
        with open(self.path("users.acl"), "w", encoding="utf-8") as file:
            file.write(USERS)
        flags = {**LOGIN, **PATIENT, "aclfile": self.path("users.acl"), "cluster-secret": os.urandom(16).hex(), "appendonly": "yes",
                 "appendfsync": "always", **(flags or {})}
        nodes = [self.member({**flags, "endpoint-port": str(free_port())}) for _ in range(size)]
        nodes[0].ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        for node in nodes[1:]:
            nodes[0].ask("CLUSTER", "MEET", HOST, str(node.port))
            wait_for(lambda node=node: node.ask("CLUSTER", "REPLICATE", me(nodes[0]).id) == "OK", "the replica knows its primary")
            self.await_in_step(node)
            self.await_vote(node, nodes[0])
        self.await_ok(nodes)
        return nodes

    def door(self, node):
        return int(self.flags[node.port]["endpoint-port"])

    def at_door(self, node, *args):
        with Wire((HOST, self.door(node)), 90) as wire:
            return wire.run(*args)

    def write(self, node, key):
        wait_for(lambda: self.at_door(node, "SET", key, "1") == "OK", "the shard takes writes", 60)

    def copy(self, port, name="copy", flags=None):
        os.makedirs(self.path(name), exist_ok=True)
        return self.start({**LOGIN, "replicaof": f"{HOST} {port}", "appendonly": "yes", **(flags or {})}, folder=self.path(name))

    def await_key(self, key, *servers):
        wait_for(lambda: all(server.ask("EXISTS", key) == 1 for server in servers), f"{key} arrives", 60)

    def link_to(self, node):
        link = Link(self.door(node))
        self.addCleanup(link.close)
        return link


class Copy(StandbyCase):
    def test_a_copy_resumes_through_a_failover_and_its_own_restart_and_counts_as_no_replica(self):
        first, second = self.region(2)
        self.write(first, "early")
        copy = self.copy(self.door(second))
        self.await_key("early", copy)
        self.assertRegex(str(copy.ask("SET", "x", "1")), "^READONLY")
        self.assertEqual(first.info("replication")["connected_slaves"], "1")
        with first.wire() as wire:
            wire.run("SET", "waited", "1")
            self.await_key("waited", copy)
            self.assertLess(wire.run("WAIT", "2", "300"), 2)
        (listed,) = wait_for(lambda: [one for one in standbys_of(first) if one["lag_bytes"] == "0" and one["lag_seconds"] != "-1"],
                             "the source lists its standby")
        self.assertEqual(listed["state"], "streaming")

        wait_for(lambda: me(second).is_primary() or second.ask("CLUSTER", "FAILOVER") is None, "the replica takes over", 90)
        self.write(second, "later")
        self.await_key("later", copy)
        wait_for(lambda: not standbys_of(first), "the former primary lists no standby")
        self.assertEqual(copy.log().count("Full resync from primary"), 1)
        copy.stop()
        wait_for(lambda: [one["state"] for one in standbys_of(second)] == ["down"], "the source shows the broken link")
        self.write(second, "last")
        copy = self.copy(self.door(first))
        self.await_key("last", copy)
        self.assertNotIn("Full resync from primary", copy.log())
        self.assertEqual([one["id"] for one in standbys_of(second)], [listed["id"]])

    def test_another_source_erases_nothing_without_force(self):
        (source,), (empty,) = self.region(), self.region()
        plain = self.start({"save": "", "aclfile": self.path("users.acl")})
        self.write(source, "kept")
        link, metrics = self.link_to(source), free_port()
        copy = self.copy(link.port)
        self.await_key("kept", copy)
        for port, why in ((plain.port, "is no endpoint"), (self.door(empty), "another shard answers")):
            link.retarget(port)
            link.cut()
            wait_for(lambda why=why: state_of(copy) == "blocked" and why in copy.log(), "the standby is blocked")
            if port == plain.port:
                plain.stop()
        copy.stop()
        copy = self.copy(link.port, flags={"metrics-port": str(metrics), "metrics-bind": HOST})
        wait_for(lambda: state_of(copy) == "blocked", "it is blocked after its restart")
        self.assertEqual((copy.ask("GET", "kept"), standbys_of(empty)[0]["state"]), (b"1", "blocked"))
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{HOST}:{metrics}/ready", timeout=60) as reply:
            self.assertEqual(reply.read(), b"ready\n")
        self.assertRegex(str(copy.ask("REPLICAOF", "NO", "ONE")), "does not know up to which time.*FORCE")

        self.assertEqual(copy.ask("REPLICAOF", HOST, str(link.port), "FORCE"), "OK")
        wait_for(lambda: state_of(copy) == "streaming", "it follows the empty shard", 60)
        self.assertEqual((copy.ask("DBSIZE"), len(glob.glob(self.path("copy", "dump.rdb.aside-*")))), (0, 1))
        self.assertRegex(str(copy.ask("REPLICAOF", "NO", "ONE")), r"all writes up to \d\d:\d\d:\d\d UTC, \d+ s ago")
        self.assertEqual([copy.ask("REPLICAOF", "NO", "ONE", "FORCE"), copy.ask("SET", "x", "1"), state_of(copy)], ["OK", "OK", None])

    def test_a_wrong_address_lifts_no_guard(self):
        (source,), (shard,) = self.region(), self.region()
        plain = self.start({"save": "", "aclfile": self.path("users.acl")})
        self.write(source, "kept")
        self.assertEqual(shard.ask("REPLICAOF", HOST, str(self.door(source))), "OK")
        for standby in (shard, self.copy(self.door(source))):
            self.await_key("kept", standby)
            for port, state in ((free_port(), "down"), (plain.port, "blocked")):
                self.assertEqual(standby.ask("REPLICAOF", HOST, str(port)), "OK")
                wait_for(lambda one=standby, state=state: state_of(one) == state, f"the standby is {state}")
                self.assertRegex(str(standby.ask("REPLICAOF", "NO", "ONE")), "FORCE")
                self.assertEqual(standby.ask("GET", "kept"), b"1")
            self.assertEqual(standby.ask("REPLICAOF", HOST, str(plain.port), "FORCE"), "OK")
            wait_for(lambda one=standby: state_of(one) is None and one.ask("DBSIZE") == 0, "it is an ordinary replica", 60)

    def test_a_replica_at_a_normal_port_is_no_standby(self):
        (source,) = self.region()
        self.write(source, "key")
        copy = self.copy(source.port)
        self.await_key("key", copy)
        self.assertEqual((state_of(copy), standbys_of(source)), (None, []))
        self.assertRegex(str(source.ask("REPLCONF", "STANDBY", "x")), "through endpoint-port")
        source.kill()
        wait_for(lambda: copy.info("replication")["master_link_status"] == "down", "the link is down")
        self.assertEqual(copy.info("replication")["master_is_shard_member"], "1")
        self.assertEqual(copy.ask("REPLICAOF", "NO", "ONE"), "OK")

    def test_a_relay_gives_no_rights(self):
        primary, replica = self.region(2)
        for args, error in ((("REPLCONF", "STANDBY", "a,state=x"), "Invalid standby id"), (("REPLCONF", "rdb-only", "1"), "not available"),
                            (("REPLCONF", "UPSTREAM", "?"), "Unrecognized"), (("SYNC",), "--backup"), (("FAILOVER", "ABORT"), "not allowed"),
                            (("FAILOVER", "TO", HOST, str(self.door(replica))), "not a standby")):
            self.assertRegex(str(self.at_door(replica, *args)), error)
        with Wire((HOST, self.door(replica))) as wire:
            self.assertEqual(wire.run("AUTH", "reader", "sesame"), "OK")
            self.assertRegex(str(wire.run("PSYNC", "?", "-1", "FAILOVER")), "^NOPERM")
            self.assertRegex(str(wire.run("PSYNC", "?", "-1", "RESUME")), "^NOMASTERLINK Can't resume")
            with self.assertRaises((ClosedError, ConnectionError)):
                wire.run("SET", "smuggled", "1")
        self.assertEqual(primary.ask("EXISTS", "smuggled"), 0)

    # reason: openssl makes the certificate; owner: net/replication
    @unittest.skipUnless(shutil.which("openssl"), "needs openssl")
    def test_a_copy_follows_over_tls(self):
        key, cert = self.path("tls.key"), self.path("tls.crt")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=norn",
                        "-keyout", key, "-out", cert], check=True, capture_output=True)
        tls = {"tls-cert-file": cert, "tls-key-file": key, "tls-ca-cert-file": cert, "tls-replication": "yes"}
        (source,) = self.region(flags={**tls, "endpoint-tls": "yes", "tls-port": str(free_port())})
        wait_for(lambda: source.ask("SET", "secret", "1") == "OK", "the shard takes writes")
        copy = self.copy(self.door(source), flags=tls)
        self.await_key("secret", copy)
        self.assertEqual(state_of(copy), "streaming")


class Switchover(StandbyCase):
    def pair(self, size):
        west, east = self.region(size), self.region(size)
        self.write(west[0], "first")
        link = self.link_to(west[-1])
        self.assertEqual(self.at_door(east[-1], "REPLICAOF", HOST, str(link.port)), "OK")
        self.await_key("first", *east)
        return west, east, link

    def switch(self, source, port):
        wait_for(lambda: self.at_door(source, "FAILOVER", "TO", HOST, str(port), "TIMEOUT", "30000") == "OK", "the switchover ends", 120)

    def test_two_shards_exchange_their_roles_and_back(self):
        west, east, link = self.pair(2)
        self.assertRegex(str(self.at_door(east[1], "SET", "x", "1")), "^READONLY")
        self.switch(west[1], self.door(east[1]))
        self.assertEqual(self.at_door(west[1], "FAILOVER", "TO", HOST, str(self.door(east[1]))), "OK")
        self.assertRegex(str(self.at_door(west[1], "SET", "x", "1")), "^READONLY")
        self.write(east[1], "there")
        self.await_key("there", *west)
        wait_for(lambda: not standbys_of(west[0]), "the new source is not listed as a standby")
        self.switch(east[1], link.port)
        self.write(west[1], "back")
        self.await_key("back", *east)
        self.assertNotIn("Full resync from primary", west[0].log())

    def test_a_switchover_that_cannot_finish_leaves_the_source_writing(self):
        (west,), (east,), link = self.pair(1)
        order = ("FAILOVER", "TO", HOST, str(self.door(east)), "TIMEOUT")
        wait_for(lambda: [one["state"] for one in standbys_of(west)] == ["streaming"], "the standby streams")
        west.ask("CONFIG", "SET", "primaryuser", "reader")
        self.assertRegex(str(self.at_door(west, *order, "30000")), "NOPERM.*remains the source")
        west.ask("CONFIG", "SET", "primaryuser", "standby")
        link.hold("replies")
        self.write(west, "behind")
        self.assertRegex(str(self.at_door(west, *order, "300")), "remains the source")
        self.assertEqual(west.ask("SET", "later", "1"), "OK")
        link.release()
        self.await_key("later", east)

    def test_a_former_source_sets_its_unreplicated_writes_aside(self):
        (west,), (east,), link = self.pair(1)
        link.cut(broken=True)
        self.write(west, "unsent")
        self.assertRegex(str(self.at_door(east, "REPLICAOF", "NO", "ONE")), "Repeat with FORCE")
        self.assertEqual(self.at_door(east, "REPLICAOF", "NO", "ONE", "FORCE"), "OK")
        self.write(east, "promoted")
        self.assertRegex(str(self.at_door(west, "REPLICAOF", HOST, str(self.door(east)))), "would replace the keys")
        self.assertEqual(self.at_door(west, "REPLICAOF", HOST, str(self.door(east)), "FORCE"), "OK")
        self.await_key("promoted", west)
        self.assertEqual(west.ask("EXISTS", "unsent"), 0)
        (aside,) = glob.glob(os.path.join(west.folder, "dump.rdb.aside-*"))
        shutil.copy(aside, self.path("dump.rdb"))
        self.assertEqual(self.start({"appendonly": "no"}).ask("GET", "unsent"), b"1")


class Guide(GuideCase):
    def test_the_guide(self):
        self.play("standby.md", replace={"FAILOVER TO 127.0.0.1 6382": "FAILOVER TO 127.0.0.1 6382 TIMEOUT 60000"})


if __name__ == "__main__":
    unittest.main()
