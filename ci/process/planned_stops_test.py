"""A node of a cluster that is told to stop leaves no shard worse off, as server/manual/upgrade.md describes it."""

import os
import pathlib
import signal
import time
import unittest

from cluster import Client, ClusterCase, Writer, me, nodes_of
from harness import HOST, NORN, wait_for
from replication import linked
from wire import WireError, encode, parse

VALKEY = os.environ.get("VALKEY_SERVER")
# No failure is noticed within a test unless a connection is refused, and a stop that runs into its timeout fails the test.
PATIENT = {"cluster-node-timeout": "15000", "shutdown-timeout": "40", "save": "3600 1"}
SYNC = {"target-sync-replicas": "1"}
PROMPT_S = 15
HANDS_OVER = "Handing the shard over"


class StopCase(ClusterCase):
    def shard(self, more=None, paths=(NORN, NORN), witness=False):
        """Returns a primary of all slots with the key k, its replicas, and the witness if there is one."""
        self.flags = {**PATIENT, **(more or {})}
        primary, *replicas = servers = [self.node(path=path, flags=self.flags) for path in paths]
        if witness:
            servers.append(self.node(flags={**PATIENT, "cluster-witness": "yes"}))
        primary.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        for i, server in enumerate(servers):
            for other in servers[:i]:
                server.ask("CLUSTER", "MEET", HOST, str(other.port))
        wait_for(lambda: all(sum("handshake" not in n.flags for n in nodes_of(s)) == len(servers) for s in servers), "all know each other")
        for replica in replicas:
            self.assertEqual(replica.ask("CLUSTER", "REPLICATE", me(primary).id), "OK")
        self.await_replicas(replicas)
        self.await_agreement(servers)
        wait_for(lambda: primary.ask("SET", "k", "1") == "OK", "the primary takes writes")
        wait_for(lambda: all(replica.ask("DBSIZE") == 1 for replica in replicas), "the replicas have the key")
        if "target-sync-replicas" in self.flags:
            wait_for(lambda: primary.info("replication")["sync_replicas"] == "1", "a replica is in the set")
        return servers

    def terminate(self, *servers):
        for server in servers:
            server.process.send_signal(signal.SIGTERM)
        for server in servers:
            self.assertEqual(server.wait_exit(PROMPT_S), 0)
            server.stop()

    def shut_down(self, server, *args):
        with server.wire() as wire:
            wire.send(encode(["SHUTDOWN", *args]))
            self.assertEqual(server.wait_exit(PROMPT_S), 0)

    def pause(self, server):
        server.suspend()
        self.addCleanup(server.process.send_signal, signal.SIGCONT)

    def assert_serves(self, server):
        self.assertTrue(me(server).is_primary(), server.log())
        wait_for(lambda: server.ask("APPEND", "k", "") == 1, "it takes writes, and has the data", 5)


class Handover(StopCase):
    def test_a_rolling_restart_loses_no_write(self):
        servers = [self.node(flags=PATIENT) for _ in range(6)]
        self.create(servers, 1)
        self.await_agreement(servers)
        for i in range(3):
            writer = Writer(servers)
            writer.start()
            self.addCleanup(writer.halt.set)
            wait_for(lambda writer=writer: len(writer.acknowledged) == len(writer.keys), "all keys are written")
            writer.refusals.clear()
            self.terminate(servers[i])
            self.assertIn(HANDS_OVER, servers[i].log())
            servers[i] = self.again(servers[i], PATIENT)
            writer.stop()
            self.assertFalse(me(servers[i]).is_primary())
            self.assertEqual([refusal for refusal in writer.refusals if refusal.startswith("ErrorReply")], [])
            client = Client(servers)
            self.addCleanup(client.close)
            for key, number in writer.acknowledged.items():
                self.assertGreaterEqual(int(client.run(key, "GET", key)), number)
            self.await_replicas(servers)
            self.await_agreement(servers)

    def test_of_two_nodes_each_serves_without_the_other(self):
        for more in ({}, SYNC):
            with self.subTest(more):
                primary, replica = self.shard(more)
                for _ in range(2):
                    self.terminate(primary)
                    self.assert_serves(replica)
                    primary, replica = replica, self.again(primary, self.flags)
                    wait_for(lambda replica=replica: linked(replica), "the old primary follows")

    def test_an_old_primary_stays_until_its_successor_can_do_without_it(self):
        old, new = self.shard(SYNC)
        self.assertEqual(new.ask("CLUSTER", "FAILOVER"), "OK")
        wait_for(lambda: not me(old).is_primary(), "the roles have changed")
        self.shut_down(old)
        self.assert_serves(new)

    def test_a_handover_logs_no_risk_of_a_loss(self):
        old, new, _ = self.shard({**SYNC, "appendonly": "yes"}, witness=True)
        for _ in range(10):
            wait_for(lambda old=old: old.ask("SET", "k", "1") == "OK", "the primary takes a write")
            self.assertEqual(new.ask("CLUSTER", "FAILOVER"), "OK")
            wait_for(lambda new=new: new.ask("SET", "k", "1") == "OK", "its successor takes a write")
            wait_for(lambda old=old: not me(old).is_primary() and linked(old), "the old primary follows")
            old, new = new, old
        self.assertNotIn("may lose writes", old.log() + new.log())

    def test_a_dead_member_of_the_set_is_not_counted(self):
        primary, replica, _ = self.shard({**SYNC, "min-sync-replicas": "1"}, witness=True)
        members = primary.info("replication")["sync_set"]
        replica.kill()
        wait_for(lambda: primary.info("replication")["sync_replicas"] == "0", "the primary has noticed")
        self.assertEqual(primary.info("replication")["sync_set"], members)

    def test_a_replica_outside_the_set_joins_it_and_takes_over(self):
        primary, replica, witness = self.shard({**SYNC, "appendonly": "yes", "appendfsync": "always"}, witness=True)
        primary.ask("MSET", *[word for n in range(1000) for word in (f"{{a}}{n}", "v")])
        self.terminate(replica)
        wait_for(lambda: primary.info("replication")["sync_set"] == me(primary).id, "the replica has left the set")
        replica = self.again(replica, {**self.flags, "rdb-key-save-delay": "2000"})
        wait_for(lambda: linked(replica), "the replica is back")
        self.await_membership([primary, replica, witness])
        self.terminate(primary)
        self.assert_serves(replica)

    def test_now_hands_nothing_over(self):
        for stop in (lambda server: self.shut_down(server, "NOW"), self.terminate):
            primary, replica = self.shard({"shutdown-on-sigterm": "now"})
            stop(primary)
            self.assertFalse(me(replica).is_primary())

    def test_a_replica_that_must_not_fail_over_is_not_asked(self):
        primary, replica = self.shard({"cluster-replica-no-failover": "yes"})
        self.terminate(primary)
        self.assertFalse(me(replica).is_primary())


class Waiting(StopCase):
    def test_all_nodes_stop_at_once_and_return(self):
        for more in ({}, SYNC, {**SYNC, "min-sync-replicas": "1"}):
            with self.subTest(more):
                servers = self.shard(more, paths=[NORN] * 3)
                self.terminate(*servers)
                servers = [self.again(server, self.flags) for server in servers]
                wait_for(lambda servers=servers: any(s.ask("APPEND", "k", "") == 1 for s in servers), "the shard returns")

    def test_all_nodes_stop_one_after_another(self):
        servers = [self.node(flags=PATIENT) for _ in range(6)]
        self.create(servers, 1)
        for server in servers:
            self.terminate(server)

    def test_a_restarted_replica_awaits_a_primary_that_has_switched_its_log_off(self):
        primary, replica, _ = self.shard({"appendonly": "yes", "save": "", "cluster-node-timeout": "2000"}, witness=True)
        wait_for(lambda: replica.info("persistence")["aof_rewrite_in_progress"] == "0", "the replica's log has the copy")
        self.terminate(replica)
        wait_for(lambda: primary.ask("SET", "late", "1") == "OK", "the primary takes writes alone")
        self.assertEqual(primary.ask("CONFIG", "SET", "appendonly", "no"), "OK")
        time.sleep(1.5)  # for a heartbeat to the witness
        primary.kill()
        replica = self.again(replica, self.flags)
        wait_for(lambda: "Waiting for the last primary" in replica.log(), "the replica finds its primary failed")
        time.sleep(2)
        self.assertEqual(replica.info("cluster")["cluster_recovery_wait"], "primary")
        primary = self.again(primary, self.flags)
        wait_for(lambda: primary.ask("APPEND", "late", "") == 1, "the primary serves what its log has")

    def test_a_replica_that_is_known_to_be_dead_is_not_awaited(self):
        primary, replica, witness = self.shard({"cluster-node-timeout": "1000"}, witness=True)
        conf = pathlib.Path(primary.folder, "nodes.conf")
        wait_for(lambda: f",v{me(witness).id}:1" in conf.read_text(encoding="ascii"), "the witness votes")
        self.pause(replica)
        wait_for(lambda: any(node.fails() for node in nodes_of(primary)), "the replica is declared failed")
        self.assertEqual(primary.ask("SET", "k", "2"), "OK")
        self.terminate(primary)
        self.assertNotIn("Waiting for replicas", primary.log())

    def test_shutdown_timeout_ends_the_wait_for_a_silent_replica(self):
        primary, replica = self.shard({"shutdown-timeout": "2"})
        self.pause(replica)
        self.assertEqual(primary.ask("SET", "k", "2"), "OK")
        began = time.monotonic()
        self.terminate(primary)
        self.assertGreater(time.monotonic() - began, 1.5)

    def test_after_an_abort_the_node_serves_on_and_can_hand_over_later(self):
        primary, replica = self.shard()
        self.pause(replica)
        self.assertEqual(primary.ask("SET", "k", "2"), "OK")
        with primary.wire() as wire:
            wire.send(encode(["SHUTDOWN"]))
            wait_for(lambda: primary.ask("SHUTDOWN", "ABORT") == "OK", "the shutdown is under way")
            self.assertIn("Errors trying to SHUTDOWN", str(parse(wire.read_raw())))
        replica.process.send_signal(signal.SIGCONT)
        self.assert_serves(primary)
        self.terminate(primary)
        self.assert_serves(replica)


class Words(StopCase):
    def test_safe_refuses_a_primary_with_slots_unless_it_hands_over(self):
        primary, replica = self.shard({"shutdown-on-sigterm": "safe"})
        self.assertIn("Errors trying to SHUTDOWN", str(primary.ask("SHUTDOWN", "SAFE")))
        primary.process.send_signal(signal.SIGTERM)
        wait_for(lambda: primary.log().count("Can't exit") == 2, "the signal is refused too")
        self.assert_serves(primary)
        self.shut_down(primary, "SAFE", "FAILOVER")
        self.assert_serves(replica)
        self.assertIn("Errors trying to SHUTDOWN", str(replica.ask("SHUTDOWN", "SAFE", "FAILOVER")))
        self.assert_serves(replica)
        self.shut_down(replica, "SAFE", "FORCE")

    def test_failover_hands_over_in_spite_of_now(self):
        primary, replica, _ = self.shard({"shutdown-on-sigterm": "now failover"}, witness=True)
        self.terminate(primary)
        self.assert_serves(replica)

    def test_outside_a_cluster_safe_stops_and_failover_is_refused(self):
        server = self.start({"save": ""})
        self.assertIn("only supported in cluster mode", str(server.ask("SHUTDOWN", "FAILOVER")))
        self.assertIn("syntax error", str(server.ask("SHUTDOWN", "SAFE", "ABORT")))
        self.shut_down(server, "SAFE")

    def test_replicate_no_one_makes_an_empty_primary_of_another_shard(self):
        primary, replica = self.shard(SYNC)
        self.assertIn("wrong number of arguments", str(replica.ask("CLUSTER", "REPLICATE", "NO", "BODY")))
        for server in (primary, replica):
            self.assertEqual(server.ask("CLUSTER", "REPLICATE", "no", "one"), "OK")
        self.assertEqual((replica.ask("DBSIZE"), replica.ask("ROLE")[0], me(replica).slots), (0, b"master", []))
        self.assertNotEqual(replica.ask("CLUSTER", "MYSHARDID"), primary.ask("CLUSTER", "MYSHARDID"))
        self.await_agreement([primary, replica])
        self.assertEqual(len(primary.ask("CLUSTER", "SHARDS")), 2)
        self.assert_serves(primary)
        self.assertEqual(replica.ask("CLUSTER", "REPLICATE", me(primary).id), "OK")
        wait_for(lambda: replica.ask("DBSIZE") == 1 and primary.info("replication")["sync_replicas"] == "1", "it is a member again")


class Restart(StopCase):
    def test_the_next_server_may_start_as_soon_as_shutdown_returns(self):
        flags = {"enable-debug-command": "yes", "save": "", "disable-thp": "yes"}
        server = self.node(flags=flags)
        self.assertEqual(server.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383"), "OK")
        node_id = me(server).id
        # With this much memory, the process outlives its connections by tens of milliseconds.
        wait_for(lambda: server.ask("DEBUG", "POPULATE", "100000", "key", "4000") == "OK", "it takes writes")
        with self.assertRaises((WireError, ConnectionError)):
            server.ask("SHUTDOWN")
        self.assertEqual(me(self.again(server, flags)).id, node_id)
        self.assertEqual(server.wait_exit(), 0)


@unittest.skipUnless(VALKEY, "reason: VALKEY_SERVER names no server of Valkey 9; owner: ci")
class BesideValkey(StopCase):
    def mixed(self, primary_path, replica_path):
        """Returns a primary with the key b and its replica, beside two primaries of Valkey."""
        servers = [self.node(path=path, flags=PATIENT) for path in (primary_path, VALKEY, VALKEY)]
        self.create(servers, 0)
        primary, replica = servers[0], self.node(path=replica_path, flags=PATIENT)
        for server in servers:
            replica.ask("CLUSTER", "MEET", HOST, str(server.port))
        wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", me(primary).id) == "OK", "the replica knows its primary")
        self.await_replicas([replica])
        self.await_agreement([*servers, replica])
        self.assertEqual(primary.ask("SET", "b", "1"), "OK")
        return primary, replica

    def test_failover_hands_over_to_either_kind(self):
        for path in (VALKEY, NORN):
            with self.subTest(path):
                primary, replica = self.mixed(NORN, path)
                self.shut_down(primary, "FAILOVER")
                wait_for(lambda replica=replica: replica.ask("GET", "b") == b"1", "the replica takes over", 5)

    def test_a_replica_obeys_only_the_order_of_its_primary_that_names_it(self):
        primary, replica = self.mixed(VALKEY, NORN)
        order = ["CLUSTER", "FAILOVER", "FORCE", "REPLICAID"]
        self.assertIn("ERR", str(replica.ask(*order, me(replica).id)))
        self.assertEqual(primary.ask("DEBUG", "REPLICATE", *order, "0" * 40), "OK")
        self.assertEqual(primary.ask("SET", "{b}2", "2"), "OK")
        wait_for(lambda: replica.ask("DBSIZE") == 2, "the stream goes on")
        self.assertNotIn("Forced failover", replica.log())
        self.assertEqual(primary.ask("DEBUG", "REPLICATE", *order, me(replica).id), "OK")
        wait_for(lambda: replica.ask("GET", "b") == b"1", "the replica takes over", 5)
        self.assertIn("Forced failover", replica.log())


if __name__ == "__main__":
    unittest.main()
