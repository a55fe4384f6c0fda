"""cluster-single-shard: what clients see on the data port, and the lines of server/manual/sentinel.md."""

import os
import re
import signal
import subprocess
import unittest

import differential
from cluster import free_node_port, me, nodes_of
from harness import HOST, LONG, NORN, ROOT, Server, free_port, wait_for
from single_shard import SINGLE, Counter, SingleShardCase, role_of
from wire import encode

# The server that is moved over; NORN_PEER may name Valkey's.
OLD_SERVER = os.environ.get("NORN_PEER", "redis-server")


class DataPort(SingleShardCase):
    def check_no_slot_rules(self, primary):
        with primary.wire() as wire:
            self.assertEqual(wire.run("HELLO", "3")[b"mode"], b"standalone")
            self.assertEqual(wire.run("SELECT", "15"), "OK")
            self.assertEqual(wire.run("MSET", "w_a", "2", "w_b", "1"), "OK")
            wire.run("RPUSH", "list", "a", "b")
            self.assertEqual(wire.run("SORT", "list", "BY", "w_*", "GET", "w_*", "STORE", "sorted"), 2)
            self.assertEqual(wire.run("BRPOP", "one", "two", "sorted", "1"), [b"sorted", b"2"])
            script = "#!lua flags=no-cluster\nredis.call('SET', 'x', 1) return redis.call('INCR', 'y')"
            self.assertEqual(wire.run("EVAL", script, "0"), 1)
            self.assertEqual([wire.run(*words.split()) for words in ("MULTI", "INCR x", "INCR y", "EXEC")][-1], [2, 2])
            self.assertEqual([wire.run(*words.split()) for words in ("TS.CREATE raw", "TS.CREATE sums", "TS.CREATERULE raw sums AGGREGATION sum 9",
                                                                     "FT.CREATE weights PREFIX 1 h SCHEMA n NUMERIC")], ["OK"] * 4)
            self.assertEqual((wire.run("MOVE", "x", "3"), wire.run("SWAPDB", "3", "0")), (1, "OK"))
        with primary.wire() as wire:
            self.assertEqual(wire.run("SSUBSCRIBE", "a", "b"), [b"ssubscribe", b"a", 1])
        self.assertEqual(primary.info("cluster")["cluster_enabled"], "0")

    def check_no_second_shard(self, primary, replica, witness):
        for server, words in ((primary, f"SETSLOT 1 MIGRATING {me(witness).id}"), (replica, "ADDSLOTS 1"),
                              (primary, f"MIGRATESLOTS SLOTSRANGE 1 2 NODE {me(witness).id}"), (primary, "COUNTKEYSINSLOT 1")):
            self.assertIn("cluster-single-shard", str(server.ask("CLUSTER", *words.split())))
        plain, rival = self.node(), self.member()
        rival.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        for stranger in (plain, rival):
            primary.ask("CLUSTER", "MEET", HOST, str(stranger.port))
            wait_for(lambda stranger=stranger: "Refusing to meet" in stranger.log(), "the stranger refuses")
            self.assertEqual(len(nodes_of(stranger)), 1)

    def check_nothing_uncommitted_shows(self, primary):
        """On a busy machine the lease may be over already; then the connections are closed without a reply."""
        wires = [primary.wire() for _ in range(4)]
        for wire, words in zip(wires, ("MSET first dirty w_y dirty", "GET w_y", "MGET x w_y", "SORT_RO list BY nosort GET w_*")):
            self.addCleanup(wire.close)
            wire.send(encode(words.split()) + encode(["QUIT"]))
            primary.ask("PING")
        for wire in wires:
            self.assertNotIn(b"dirty", wire.read_until_closed())

    def test_it_is_a_single_server_through_a_failover(self):
        primary, replica, witness = self.shard({"target-sync-replicas": "1"})
        self.check_no_slot_rules(primary)
        self.check_no_second_shard(primary, replica, witness)
        self.assertEqual(replica.ask("MGET", "x", "y"), [b"2", None])
        self.assertRegex(str(replica.ask("SET", "x", "3")), "^READONLY")
        self.assertRegex(str(replica.ask("EVAL", "return redis.call('DEL', 'x')", "0")), "READONLY")
        self.assertRegex(str(witness.ask("GET", "x")), "^CLUSTERDOWN")
        self.assertRegex(str(witness.ask("SET", "x", "3")), "^READONLY")
        self.assertRegex(str(primary.ask("REPLICAOF", HOST, str(free_port()))), "would replace the keys")
        self.assertRegex(str(replica.ask("REPLICAOF", "NO", "ONE")), "is for the primary")

        with primary.wire() as idle, primary.wire() as blocked:
            idle.run("PING")
            blocked.send(encode(["BLPOP", "p", "q", "0"]))
            wait_for(lambda: primary.info("clients")["blocked_clients"] == "1", "the client blocks")
            self.assertEqual(replica.ask("CLUSTER", "FAILOVER"), "OK")
            self.assertEqual((idle.read_until_closed(), blocked.read_until_closed()), (b"", b""))
        self.await_in_step(primary)
        self.assertEqual(replica.ask("INCR", "x"), 3)
        self.assertEqual(replica.ask("RPUSH", "list", "y"), 1)

        # Cut off from the others, the primary shows no uncommitted write. Then it names no primary, lets a write wait, and closes.
        for other in (primary, witness):
            other.suspend()
            self.addCleanup(other.process.send_signal, signal.SIGCONT)
        self.check_nothing_uncommitted_shows(replica)
        wait_for(lambda: self.ask_sentinel(replica, "MASTERS") == [], "it hears no majority")
        wait_for(lambda: replica.info("cluster")["cluster_lease_milliseconds"] == "0", "its lease is over")
        with replica.wire() as wire:
            wire.send(encode(["MSET", "x", "lost", "y", "lost"]))
            self.assertEqual(wire.read_until_closed(), b"")

    @unittest.skipUnless(LONG, "reason: it takes ten seconds, so ci/nightly runs it; owner: ci")
    def test_it_answers_every_line_of_the_tables_as_a_single_server(self):
        node = self.member({"target-sync-replicas": "1"})
        node.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        self.await_ok([node])
        with Server({"enable-debug-command": "yes"}) as plain:
            self.assertEqual([differential.describe(one) for one in differential.compare(differential.tables(), node, plain)], [])

    def test_options_that_cannot_be_kept(self):
        port = free_node_port()
        for flags, why in (({"cluster-single-shard": "yes"}, "needs a cluster"),
                           ({"cluster-enabled": "yes", "sentinel-port": str(free_port())}, "needs cluster-single-shard"),
                           ({"cluster-enabled": "yes", **SINGLE, "sentinel-port": str(port)}, "another port")):
            words = [word for name, value in flags.items() for word in ("--" + name, value)]
            done = subprocess.run([NORN, "--bind", HOST, "--port", str(port), *words], cwd=self.path(), capture_output=True, text=True,
                                  timeout=30, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn(why, done.stdout + done.stderr)


class Manual(SingleShardCase):
    def test_a_running_server_moves_over_without_a_lost_write(self):
        with open(os.path.join(ROOT, "server", "manual", "sentinel.md"), encoding="utf-8") as file:
            page = re.sub(r"\b10\.0\.0\.\d\b", HOST, file.read().replace("10.0.0.2 -p 7001", "10.0.0.2 -p 7002"))
        ask, copy, hand_over = [block.splitlines() for block in re.findall(r"(?ms)^```sh\n(.*?)^```", page)]
        os.makedirs(self.path("old"))
        old = self.start({"repl-diskless-sync-delay": "0"}, folder=self.path("old"), path=OLD_SERVER)
        old.ask("SET", "early", "1")
        first, second, witness = self.shard({"cluster-node-timeout": "2000", "target-sync-replicas": "1"})
        witness.ask("CONFIG", "SET", "cluster-node-timeout", "2000")
        ports = {7001: first.port, 7002: second.port, 26379: self.sentinel_port(witness), 6379: old.port}
        self.follow_lines(ask + copy, ports)
        self.await_named(old, first, second, witness)
        counter = Counter([self.sentinel_port(server) for server in (witness, first, second)])
        counter.start()
        self.addCleanup(counter.join)
        self.addCleanup(counter.halt.set)
        counter.await_more()
        self.assertRegex(str(first.ask("SET", "early", "2")), "^READONLY")

        def copies(server):
            """A restarted primary also copies the old server for a moment, until it learns that it was replaced."""
            return me(server).is_primary() and role_of(server) == "slave" and server.info("replication")["master_port"] == str(old.port) and \
                server.info("replication")["master_link_status"] == "up"
        # It goes on copying through a crash and a planned failover of its own.
        self.await_vote(witness, second)
        first.kill()
        wait_for(lambda: copies(second), "the new primary copies the old server")
        first = self.restart(first)
        wait_for(lambda: not me(first).is_primary() and first.ask("GET", "early") == b"1" and first.ask("CLUSTER", "FAILOVER") == "OK",
                 "the first node may lead again")
        wait_for(lambda: copies(first), "it copies the old server")

        self.follow_lines(hand_over, ports)
        counter.await_more()
        self.await_in_step(second)
        self.assertRegex(str(first.ask("REPLICAOF", HOST, str(old.port))), "would replace the keys")
        first.kill()
        self.await_named(second, witness)
        counter.await_more()
        counter.halt.set()
        counter.join()
        self.assertEqual(set(counter.acknowledged) - counter.client.smembers("numbers"), set())
        self.assertEqual((second.ask("GET", "early"), second.info("cluster")["cluster_follows_outside"]), (b"1", "0"))

    def test_a_lone_primary_copies_through_a_restart_until_it_is_promoted(self):
        os.makedirs(self.path("old"))
        old, node = self.start({"repl-diskless-sync-delay": "0"}, folder=self.path("old")), self.member({"appendonly": "yes"})
        node.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        self.assertEqual(node.ask("REPLICAOF", HOST, str(old.port)), "OK")
        node.kill()
        node = self.restart(node)
        old.ask("SET", "k", "old")
        wait_for(lambda: node.ask("DBSIZE") == 1, "it copies again")
        self.await_ok([node])
        self.assertEqual((node.ask("REPLICAOF", "NO", "ONE"), node.ask("SET", "k", "new")), ("OK", "OK"))
        node.stop()
        node = self.restart(node)
        self.await_ok([node])
        self.assertEqual((role_of(node), node.ask("GET", "k")), ("master", b"new"))


if __name__ == "__main__":
    unittest.main()
