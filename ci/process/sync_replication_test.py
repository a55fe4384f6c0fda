"""Synchronous replication with real processes, as server/manual/guarantees.md describes it."""

import glob
import os
import signal
import subprocess
import unittest

from cluster import ClusterCase, me, nodes_of, slot_of
from harness import HOST, NORN, wait_for
from wire import encode, parse

FLAGS = {"cluster-node-timeout": "1000", "target-sync-replicas": "1"}
NORN_SIM = os.environ.get("NORN_SIM", os.path.join(os.path.dirname(NORN), "norn-sim"))


def sync(server, field):
    return server.info("replication").get(f"sync_{field}")


class SyncCase(ClusterCase):
    def shard(self, more=None, witness=False):
        """A primary of all slots with a replica in its set."""
        self.flags = {**FLAGS, **(more or {})}
        primary, replica, *others = self.shard_with(self.flags, witness)
        wait_for(lambda: sync(replica, "member") == "1" and sync(primary, "replicas") == "1" and sync(primary, "state") == "ok",
                 "the replica is in the set")
        return primary, replica, *others

    def shard_with(self, flags, witness=False):
        primary, replica = self.node(flags=flags), self.node(flags=flags)
        others = [replica, *([self.node(flags={"cluster-node-timeout": "1000", "cluster-witness": "yes"})] if witness else [])]
        primary.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        for other in others:
            primary.ask("CLUSTER", "MEET", HOST, str(other.port))
        wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", me(primary).id) == "OK", "the replica knows its primary")
        wait_for(lambda: all(len(nodes_of(other)) == len(others) + 1 for other in others), "all know each other")
        self.await_ok([primary, *others])
        return primary, *others

    def pause(self, server):
        server.suspend()
        self.addCleanup(server.process.send_signal, signal.SIGCONT)

    def assert_error(self, reply, code):
        self.assertTrue(str(reply).startswith(code), reply)


class SyncReplication(SyncCase):
    def test_a_witness_lets_the_replica_take_over_with_every_write(self):
        primary, replica, witness = self.shard({"min-sync-replicas": "1"}, witness=True)

        def votes():
            with open(f"{replica.folder}/nodes.conf", encoding="utf-8") as file:
                return f",v{me(witness).id}:1" in file.read()
        wait_for(votes, "the witness is in the voter table")
        with primary.wire() as wire:
            acknowledged = [wire.run("INCR", "n") for _ in range(200)]
        primary.kill()
        wait_for(lambda: me(replica).is_primary() and sync(replica, "state") == "too-few-replicas", "the replica leads")
        self.assert_error(replica.ask("INCR", "n"), "CLUSTERDOWN")
        self.assertEqual(replica.ask("CONFIG", "SET", "min-sync-replicas", "0"), "OK")
        wait_for(lambda: sync(replica, "state") == "ok", "it may write alone")
        self.assertEqual(replica.ask("INCR", "n"), acknowledged[-1] + 1)

    def test_nothing_shows_a_write_that_the_replica_lacks(self):
        primary, replica = self.shard({"min-sync-replicas": "1", "notify-keyspace-events": "E$"})
        self.assertEqual(primary.ask("SET", "other", "1"), "OK")
        with primary.wire() as writer, primary.wire() as cache, primary.wire(0.2) as subscriber:
            subscriber.run("SUBSCRIBE", "__keyevent@0__:set")
            self.assertEqual(cache.run("CLIENT", "DURABILITY", "ASYNC"), "OK")
            self.pause(replica)
            writer.send(encode(["PING"]) + encode(["SET", "k", "new"]) + encode(["ECHO", "after"]))
            wait_for(lambda: cache.run("GET", "k") == b"new", "the exempt connection sees the write")
            self.assertEqual(primary.ask("GET", "other"), b"1")
            self.assert_error(primary.ask("GET", "k"), ("UNCOMMITTED", "CLUSTERDOWN"))
            replies = [parse(writer.read_raw()) for _ in range(3)]
            self.assertEqual((replies[0], replies[2]), ("PONG", b"after"))
            self.assert_error(replies[1], "UNCOMMITTED")
            wait_for(lambda: sync(primary, "state") == "too-few-replicas", "the replica no longer counts")
            self.assert_error(primary.ask("SET", "k", "refused"), "CLUSTERDOWN")
            self.assertRaises(TimeoutError, subscriber.read_raw)
            replica.process.send_signal(signal.SIGCONT)
            wait_for(lambda: primary.ask("GET", "k") == b"new", "the write is committed")
            self.assertEqual(parse(subscriber.read_raw())[2], b"k")

    def test_a_clean_stop_returns_by_itself_and_a_crash_waits_for_the_operator(self):
        primary, replica = self.shard({"save": "3600 1"})
        self.assertEqual(primary.ask("SET", "k", "saved"), "OK")
        self.ends_well(replica)
        self.ends_well(primary)
        primary = self.again(primary, self.flags)
        wait_for(lambda: primary.ask("GET", "k") == b"saved", "it serves again")
        self.assertEqual(primary.ask("SET", "k", "lost"), "OK")
        primary.kill()
        primary = self.again(primary, self.flags)
        wait_for(lambda: sync(primary, "state") == "may-lack-writes", "it knows that its file is old")
        self.assert_error(primary.ask("GET", "k"), "CLUSTERDOWN")
        self.assertIn("CLUSTER FAILOVER FORCE", primary.log())
        self.assertIn("may lack acknowledged writes", primary.ask("CLUSTER", "FAILOVER", "FORCE"))
        wait_for(lambda: primary.ask("GET", "k") == b"saved", "it serves what it has")

    def test_unclean_recovery_elects_the_furthest_node(self):
        primary, replica = self.shard({"save": "3600 1", "sync-unclean-recovery": "yes"})
        primary.ask("SAVE")
        self.assertEqual(primary.ask("SET", "k", "saved"), "OK")
        self.assertEqual(replica.ask("SAVE"), "OK")
        primary.kill()
        replica.kill()
        primary, replica = self.again(primary, self.flags), self.again(replica, self.flags)
        wait_for(lambda: replica.ask("GET", "k") == b"saved", "the replica takes over")
        self.assertIn("sync-unclean-recovery", replica.log())

    def test_with_appendfsync_always_a_killed_shard_returns_by_itself(self):
        servers = self.shard({"appendonly": "yes", "appendfsync": "always"})
        self.assertEqual(servers[0].ask("INCR", "n"), 1)
        for server in servers:
            server.kill()
        primary, _ = [self.again(server, self.flags) for server in servers]
        wait_for(lambda: primary.ask("GET", "n") == b"1" and sync(primary, "replicas") == "1", "it serves with its replica")

    def stopped_with_a_torn_log(self, appendfsync, stop):
        """The members, whose primary's log ends inside a command."""
        servers = self.shard({"appendonly": "yes", "appendfsync": appendfsync})
        self.assertEqual(servers[0].ask("INCR", "n"), 1)
        for server in reversed(servers):
            stop(server)
        with open(max(glob.glob(f"{servers[0].folder}/appendonlydir/*.incr.aof")), "ab") as log:
            log.write(encode(["INCR", "n"])[:-3])
        return servers

    def test_with_appendfsync_always_a_torn_log_keeps_the_data_id(self):
        servers = self.stopped_with_a_torn_log("always", lambda server: server.kill())
        primary, _ = [self.again(server, self.flags) for server in servers]
        wait_for(lambda: primary.ask("GET", "n") == b"1" and sync(primary, "replicas") == "1", "it serves with its replica")
        self.assertIn("is kept", primary.log())

    def test_a_repaired_log_ends_the_data_id(self):
        primary, _ = self.stopped_with_a_torn_log("always", lambda server: server.kill())
        subprocess.run([NORN, "--repair", primary.folder], capture_output=True, check=True)
        primary = self.again(primary, self.flags)
        wait_for(lambda: sync(primary, "state") == "may-lack-writes", "it knows that its log was changed")

    def test_a_log_that_is_torn_after_a_clean_stop_ends_the_data_id(self):
        primary, _ = self.stopped_with_a_torn_log("everysec", self.ends_well)
        primary = self.again(primary, self.flags)
        wait_for(lambda: sync(primary, "state") == "may-lack-writes", "it knows that its log was changed")

    def test_a_read_erases_the_expired_field_that_it_finds_missing(self):
        primary, replica = self.shard()
        self.assertEqual(primary.ask("DEBUG", "SET-ACTIVE-EXPIRE", "0"), "OK")
        primary.ask("HSET", "h", "asked", "v", "other", "v", "kept", "v")
        primary.ask("HPEXPIRE", "h", "50", "FIELDS", "2", "asked", "other")
        wait_for(lambda: primary.ask("HGET", "h", "asked") is None, "the field expires")
        with replica.wire() as wire:
            wire.run("READONLY")
            self.assertEqual(wire.run("HLEN", "h"), 2)
            self.assertEqual(primary.ask("HKEYS", "h"), [b"kept"])
            self.assertEqual(wire.run("HLEN", "h"), 1)

    def test_a_replica_hides_an_expired_key_until_its_primary_erases_it(self):
        primary, replica = self.shard()
        self.assertEqual(primary.ask("DEBUG", "SET-ACTIVE-EXPIRE", "0"), "OK")
        primary.ask("SET", "k", "v", "PX", "50")
        with replica.wire() as wire, primary.wire() as asked:
            wire.run("READONLY")
            wait_for(lambda: wire.run("GET", "k") != b"v", "the key expires")
            self.assertEqual((wire.run("GET", "k"), wire.run("DBSIZE"), asked.run("GET", "k")), (None, 1, None))
            wait_for(lambda: wire.run("DBSIZE") == 0, "the replica erases the key")

    def test_reset_ends_the_exemption_of_a_connection(self):
        primary, replica = self.shard({"min-sync-replicas": "1"})
        with primary.wire() as wire:
            self.assertEqual(wire.run("CLIENT", "DURABILITY", "ASYNC"), "OK")
            self.pause(replica)
            self.assertEqual((wire.run("SET", "k", "v"), wire.run("RESET")), ("OK", "RESET"))
            self.assert_error(wire.run("GET", "k"), ("UNCOMMITTED", "CLUSTERDOWN"))

    def test_explain_says_why_the_shard_takes_no_writes(self):
        primary, replica = self.shard({"min-sync-replicas": "1"})
        replica_id = me(replica).id
        self.pause(replica)
        self.assert_error(primary.ask("SET", "k", "v"), "UNCOMMITTED")
        wait_for(lambda: f"no acknowledgement from {replica_id}" in primary.log() and "Fewer synchronous" in primary.log(), "it logs why")

        def explained(path):
            return " ".join(subprocess.run([NORN_SIM, "explain", path], capture_output=True, text=True, check=False).stdout.split())
        self.assertRegex(explained(f"{primary.folder}/stdout"), r"No writes: \S+ could not commit its writes after offset \d+")
        wait_for(lambda: "CONFIG SET min-sync-replicas 0" in explained(primary.folder), "the recording tells of the minimum")
        self.assertIn("the voters agreed on in-sync set", explained(primary.folder))

    def test_writes_are_refused_once_the_lag_is_too_great(self):
        primary, replica = self.shard({"min-sync-replicas": "1", "durability-max-lag": "2"})
        replica.kill()
        self.assertEqual(primary.ask("SET", "k", "at risk"), "OK")
        wait_for(lambda: "durability-max-lag" in str(primary.ask("SET", "k", "more")), "writes are refused")
        self.assertEqual(sync(primary, "state"), "lagging")
        self.again(replica, self.flags)
        wait_for(lambda: primary.ask("SET", "k", "again") == "OK", "the replica has caught up")

    def test_slots_move_to_a_new_shard_and_roles_change_without_an_error(self):
        primary, replica = self.shard({"min-sync-replicas": "1"})
        target, follower = self.node(flags=self.flags), self.node(flags=self.flags)
        servers = [primary, replica, target, follower]
        for server in (target, follower):
            primary.ask("CLUSTER", "MEET", HOST, str(server.port))
        wait_for(lambda: follower.ask("CLUSTER", "REPLICATE", me(target).id) == "OK", "the replica knows its primary")
        self.await_agreement(servers)
        self.await_replicas(servers)
        self.await_ok(servers)
        key = next(key for key in map(str, range(99999)) if slot_of(key) == 0)
        self.assertEqual(primary.ask("RPUSH", key, "a", "b"), 2)
        self.cli("reshard", f"{HOST}:{primary.port}", "--cluster-from", me(primary).id, "--cluster-to", me(target).id,
                 "--cluster-slots", "1", "--cluster-yes")
        self.await_agreement(servers)
        self.assertEqual(target.ask("BLPOP", key, "1"), [key.encode(), b"a"])
        self.assertEqual(follower.ask("CLUSTER", "FAILOVER"), "OK")
        wait_for(lambda: me(follower).is_primary(), "the replica leads")
        self.assertEqual(follower.ask("LRANGE", key, "0", "-1"), [b"b"])

    def test_it_is_switched_on_and_off_in_a_running_cluster(self):
        primary, replica = self.shard()
        for value, members in (("0", None), ("1", "1")):
            for server in (primary, replica):
                self.assertEqual(server.ask("CONFIG", "SET", "target-sync-replicas", value), "OK")
            self.assertEqual(primary.ask("SET", "k", value), "OK")
            wait_for(lambda members=members: sync(primary, "replicas") == members, "the set follows the option")
        self.assertIn("Synchronous replication of this shard has ended", primary.log())

    def test_it_is_switched_on_where_it_was_never_on(self):
        primary, replica = self.shard_with({"cluster-node-timeout": "1000"})
        for server in (primary, replica):
            self.assertEqual(server.ask("CONFIG", "SET", "target-sync-replicas", "1"), "OK")
        wait_for(lambda: sync(primary, "replicas") == "1" and primary.ask("SET", "k", "v") == "OK", "it serves with its replica")

    def test_the_option_is_refused_where_it_cannot_be_kept(self):
        self.assertIn("cluster-enabled", str(self.start().ask("CONFIG", "SET", "target-sync-replicas", "1")))
        norn, old = self.node(), self.node(flags={"cluster-old-bus": "yes"})
        self.assertIn("needs target-sync-replicas", str(norn.ask("CONFIG", "SET", "min-sync-replicas", "1")))
        old.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        norn.ask("CLUSTER", "MEET", HOST, str(old.port))
        wait_for(lambda: any(node.slots for node in nodes_of(norn)), "it knows the other node")
        self.assertIn("every node of the cluster to be norn", str(norn.ask("CONFIG", "SET", "target-sync-replicas", "1")))


if __name__ == "__main__":
    unittest.main()
