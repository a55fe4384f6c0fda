"""A key that moves is in one place, and a link between nodes proves whom it has reached."""

import os
import shutil
import signal
import time
import unittest
from pathlib import Path

from cluster import Client, ClusterCase, free_node_port, me, nodes_of, slot_of
from harness import HOST, wait_for
from link import Link
from wire import ErrorReply, encode

VALKEY = os.environ.get("VALKEY_SERVER") or shutil.which("valkey-server")
KEY, FIRST, OTHER = "{m}key", "{m}first", "{m}other"
SLOT = slot_of(KEY)
SYNC = {"target-sync-replicas": "1"}


class MovingKeys(ClusterCase):
    def shards(self, flags=None, target_flags=None, **how):
        """Sets `source`, with all slots but 0, and `target`."""
        self.flags = {"cluster-allow-replica-migration": "no", **(flags or {})}
        self.source = self.node(flags=self.flags, **how)
        self.target = self.node(flags={**self.flags, **(target_flags or {})}, **how)
        self.nodes = [self.source, self.target]
        self.source.ask("CLUSTER", "ADDSLOTSRANGE", 1, 16383)
        self.target.ask("CLUSTER", "ADDSLOTS", 0)
        self.target.ask("CLUSTER", "MEET", HOST, self.source.port)
        self.await_ok(self.nodes)

    def replica_of(self, primary, flags=None):
        replica = self.node(flags={**self.flags, **(flags or {})})
        replica.ask("CLUSTER", "MEET", HOST, primary.port)
        wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", me(primary).id) == "OK", "the replica knows its primary")
        self.await_replicas([replica])
        self.nodes.append(replica)
        named = (me(replica).id, me(primary).id)
        wait_for(lambda: all(named in [(n.id, n.primary) for n in nodes_of(s)] for s in self.living()), "all know the replica")
        if "target-sync-replicas" in self.flags:
            wait_for(lambda: replica.info("replication")["sync_member"] == "1", "the replica is in the set")
        return replica

    def living(self):
        return [node for node in self.nodes if node.alive()]

    def half_move(self, port=None):
        """Opens the slot and moves FIRST; KEY and OTHER stay."""
        wait_for(lambda: self.source.ask("MSET", KEY, "old", FIRST, "1", OTHER, "1") == "OK", "the source takes writes")
        self.assertEqual(self.target.ask("CLUSTER", "SETSLOT", SLOT, "IMPORTING", me(self.source).id), "OK")
        self.assertEqual(self.source.ask("CLUSTER", "SETSLOT", SLOT, "MIGRATING", me(self.target).id), "OK")
        self.mover = self.enterContext(self.source.wire())
        wait_for(lambda: self.mover.run("MIGRATE", HOST, port or self.target.port, FIRST, 0, 5000) == "OK", "a key has moved")

    def relayed_half_move(self):
        link = Link(self.target.port)
        self.addCleanup(link.close)
        self.half_move(link.port)
        return link

    def run_as_client(self, key, *args):
        """Follows redirections, and asks again after refusals."""
        replies, refusals = [], set()

        def answered():
            client = Client(self.living())
            try:
                replies.append(client.run(key, *args))
            except (ErrorReply, OSError, AssertionError) as refusal:
                refusals.add(str(refusal))
            finally:
                client.close()
            return replies
        try:
            wait_for(answered, "an answer", 10)
        except AssertionError:
            self.fail(f"{args} is refused: {refusals}")
        return replies[0]

    def fail_over(self, replica, *how):
        ordered_at = [0.0]

        def leads():
            # Each order begins the failover anew, so one that is under way must get its time.
            if time.monotonic() - ordered_at[0] > 2:
                ordered_at[0] = time.monotonic()
                replica.ask("CLUSTER", "FAILOVER", *how)
            return me(replica).is_primary()
        wait_for(leads, "the replica leads")
        wait_for(lambda: all(n.slots for s in self.living() for n in nodes_of(s) if n.id == me(replica).id), "all know that")

    def assert_deleted_for_good(self):
        self.assertEqual(self.run_as_client(KEY, "GETDEL", KEY), b"old")
        self.assertIsNone(self.run_as_client(KEY, "GET", KEY))
        self.assertEqual(self.run_as_client(FIRST, "GET", FIRST), b"1")

    def pause(self, server):
        server.suspend()
        self.addCleanup(server.process.send_signal, signal.SIGCONT)

    # ---- no stale copy answers ----

    def test_a_write_at_the_target_survives_its_failover_and_a_source_with_older_data(self):
        self.shards({"save": ""})
        heir = self.replica_of(self.target)
        self.half_move()
        self.assertEqual(self.source.ask("SAVE"), "OK")
        snapshot = Path(self.source.folder, "dump.rdb")
        older = snapshot.read_bytes()
        self.assertEqual(self.mover.run("MIGRATE", HOST, self.target.port, "", 0, 5000, "KEYS", KEY, OTHER), "OK")
        self.assertEqual(self.run_as_client(KEY, "SET", KEY, "new"), "OK")
        self.fail_over(heir)
        self.source.kill()
        snapshot.write_bytes(older)
        self.nodes.append(self.again(self.source, self.flags))
        self.assertEqual(self.run_as_client(OTHER, "INCR", OTHER), 2)
        self.assertEqual(self.run_as_client(KEY, "GET", KEY), b"new")

    def test_a_key_whose_reply_was_lost_does_not_return(self):
        self.shards()
        link = self.relayed_half_move()
        link.hold("replies")
        self.assertIn("IOERR", str(self.mover.run("MIGRATE", HOST, link.port, KEY, 0, 200)))
        self.assert_deleted_for_good()

    def test_a_key_that_arrives_late_overwrites_nothing(self):
        self.shards()
        link = self.relayed_half_move()
        link.hold("requests")
        self.assertIn("IOERR", str(self.mover.run("MIGRATE", HOST, link.port, KEY, 0, 200, "REPLACE")))
        self.assert_deleted_for_good()
        self.assertEqual(self.run_as_client(KEY, "SET", KEY, "new"), "OK")
        link.release()
        wait_for(lambda: "calls=2," in self.target.info("commandstats")["cmdstat_restore-asking"], "the old request has arrived")
        self.assertEqual(self.run_as_client(KEY, "GET", KEY), b"new")

    def test_only_keys_in_doubt_wait_for_a_silent_target(self):
        self.shards({"cluster-node-timeout": "15000"})
        self.half_move()
        self.pause(self.target)
        self.assertIn("IOERR", str(self.mover.run("MIGRATE", HOST, self.target.port, KEY, 0, 100)))
        self.assertEqual((self.source.ask("GET", KEY), self.source.ask("INCR", OTHER)), (b"old", 2))
        self.assertIn("TRYAGAIN", str(self.source.ask("DEL", KEY)))
        self.target.process.send_signal(signal.SIGCONT)
        self.assertEqual(self.mover.run("MIGRATE", HOST, self.target.port, KEY, 0, 5000), "OK")
        self.assert_deleted_for_good()

    def test_a_script_that_writes_a_key_in_doubt_at_the_target_keeps_its_write(self):
        self.shards({"cluster-node-timeout": "15000"})
        self.half_move()
        self.pause(self.target)
        self.assertIn("IOERR", str(self.mover.run("MIGRATE", HOST, self.target.port, KEY, 0, 100)))
        self.pause(self.source)
        self.target.process.send_signal(signal.SIGCONT)
        wait_for(lambda: self.target.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT) == 2, "both have the key")
        with self.target.wire() as wire:
            wire.run("ASKING")
            self.assertEqual(wire.run("EVAL", "return redis.call('APPEND', ARGV[1], 'er')", 1, "{m}absent", KEY), 5)
        self.source.process.send_signal(signal.SIGCONT)
        wait_for(lambda: self.source.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT) == 1, "the source has deleted its copy")
        self.assertEqual(self.run_as_client(KEY, "GET", KEY), b"older")

    def test_migrate_waits_for_the_targets_replica_and_gives_up_a_silent_one(self):
        self.shards({"cluster-node-timeout": "15000"})
        replica = self.replica_of(self.target)
        self.half_move()
        self.assertEqual(replica.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT), 1)
        self.pause(replica)
        self.assertEqual(self.mover.run("MIGRATE", HOST, self.target.port, KEY, 0, 5000), "OK")
        wait_for(lambda: "did not acknowledge within 200 ms" in self.target.log(), "the target has waited for its replica")

    def kill_source_in_a_migrate(self):
        link = self.relayed_half_move()
        link.hold("replies")
        self.assertEqual(self.mover.run("WAIT", len(self.nodes) - 2, 5000), len(self.nodes) - 2)
        self.mover.send(encode(["MIGRATE", HOST, link.port, KEY, 0, 20000]))
        wait_for(lambda: self.target.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT) == 2, "both have the key")
        self.source.kill()

    def test_nor_does_a_key_return_after_a_failover_of_the_source(self):
        self.shards()
        heir = self.replica_of(self.source)
        vote = f"v{me(heir).id}:"
        wait_for(lambda: all(vote in Path(node.folder, "nodes.conf").read_text("utf-8") for node in self.nodes), "the replica votes")
        self.kill_source_in_a_migrate()
        self.fail_over(heir, "TAKEOVER")
        self.assert_deleted_for_good()

    def test_nor_after_its_restart_and_the_steps_of_the_manual_end_the_move(self):
        self.shards({"appendonly": "yes", "appendfsync": "always"})
        self.kill_source_in_a_migrate()
        source = self.nodes[0] = self.again(self.source, self.flags)
        self.assert_deleted_for_good()
        self.assertEqual(self.target.ask("CLUSTER", "SETSLOT", SLOT, "IMPORTING", me(source).id), "OK")
        self.assertEqual(source.ask("CLUSTER", "SETSLOT", SLOT, "MIGRATING", me(self.target).id), "OK")
        keys = source.ask("CLUSTER", "GETKEYSINSLOT", SLOT, 100)
        self.assertEqual(source.ask("MIGRATE", HOST, self.target.port, "", 0, 5000, "REPLACE", "KEYS", *keys), "OK")
        for node in (self.target, source):
            self.assertEqual(node.ask("CLUSTER", "SETSLOT", SLOT, "NODE", me(self.target).id), "OK")
        self.assertEqual(self.target.ask("MGET", KEY, FIRST, OTHER), [None, b"1", b"1"])

    def test_no_key_is_sent_when_the_database_is_refused(self):
        self.shards(config="user mover on >secret ~* +restore-asking\n")
        self.half_move()
        reply = self.source.ask("MIGRATE", "localhost", self.target.port, KEY, 0, 5000, "AUTH2", "mover", "secret")
        self.assertIn("NOPERM", str(reply))
        self.assertEqual(self.target.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT), 1)

    def test_a_user_who_may_not_settle_a_doubt_gets_a_warning(self):
        self.shards({"primaryuser": "copier", "primaryauth": "secret"}, config="user copier on >secret +psync +replconf +ping\n")
        link = self.relayed_half_move()
        link.hold("replies")
        self.assertIn("IOERR", str(self.mover.run("MIGRATE", HOST, link.port, KEY, 0, 200)))
        self.assertEqual(self.run_as_client(KEY, "SET", KEY, "new"), "OK")
        self.assertIn("cannot be told to drop its copies", self.source.log())

    # ---- an open slot names a shard ----

    def test_an_open_slot_survives_failovers_and_new_nodes_at_both_ends(self):
        self.shards()
        self.half_move()
        for old in (self.target, self.source):
            heir = self.replica_of(old)
            self.fail_over(heir)
            self.await_replicas([old])
            last, old_id = self.replica_of(heir), me(old).id
            old.kill()
            for node in self.living():
                node.ask("CLUSTER", "FORGET", old_id)
            self.fail_over(last)
            self.assertEqual([self.run_as_client(key, "INCR", key) > 1 for key in (FIRST, OTHER)], [True, True])

    @unittest.skipUnless(VALKEY, "reason: no Valkey 8 or later on this machine (VALKEY_SERVER); owner: ci")
    def test_open_slots_are_taken_from_the_full_copy_of_valkey(self):
        self.shards(path=VALKEY)
        self.half_move()
        at_source, at_target = self.replica_of(self.source), self.replica_of(self.target)
        with at_source.wire() as wire:
            wire.run("READONLY")
            self.assertIn("ASK", str(wire.run("GET", FIRST)))
        for heir in (at_target, at_source):
            self.fail_over(heir)
            self.assertEqual([self.run_as_client(key, "GET", key) for key in (FIRST, KEY)], [b"1", b"old"])

    def test_a_replica_closes_a_slot_that_was_closed_while_it_was_away(self):
        self.shards()
        replica = self.replica_of(self.target)
        self.assertEqual(self.target.ask("CLUSTER", "SETSLOT", SLOT, "IMPORTING", me(self.source).id), "OK")
        replica.stop()
        self.assertEqual(self.target.ask("CLUSTER", "SETSLOT", SLOT, "STABLE"), "OK")
        replica = self.again(replica, self.flags)
        wait_for(lambda: not me(replica).slots, "the slot is closed at the replica")

    # ---- durability ----

    def test_under_max_lag_a_key_leaves_only_when_the_target_has_committed_it(self):
        self.shards({**SYNC, "cluster-node-timeout": "15000"})
        heir = self.replica_of(self.target)
        self.assertEqual(self.target.ask("CONFIG", "SET", "min-sync-replicas", 1, "durability-max-lag", 10), "OK")
        self.half_move()
        self.pause(heir)
        with self.target.wire(0.3) as wire, self.assertRaises(OSError):
            wire.run("RESTORE-ASKING", "{m}copy", 0, self.source.ask("DUMP", OTHER))
        self.assertIn("IOERR", str(self.mover.run("MIGRATE", HOST, self.target.port, KEY, 0, 300)))
        self.assertIn(KEY.encode(), self.source.ask("CLUSTER", "GETKEYSINSLOT", SLOT, 10))
        heir.process.send_signal(signal.SIGCONT)
        wait_for(lambda: self.source.ask("GET", KEY) == b"old", "the source serves the key once the target has dropped its copy")

    def test_slots_that_move_to_a_primary_without_the_option_are_warned_of(self):
        for whole in (False, True):
            with self.subTest(whole=whole):
                self.shards(SYNC, {"target-sync-replicas": "0"})
                if whole:
                    self.assertEqual(self.source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 1, 1, "NODE", me(self.target).id), "OK")
                else:
                    self.half_move()
                wait_for(lambda: "lose the protection of target-sync-replicas" in self.source.log(), "the source warns")

    # ---- a peer is a node id ----

    def test_no_link_takes_a_stranger_for_the_node_that_had_its_address(self):
        self.shards({"cluster-node-timeout": "15000"})
        self.half_move()
        target_id, port = me(self.target).id, self.target.port
        self.assertEqual(self.target.ask("CONFIG", "SET", "cluster-announce-port", port, "port", free_node_port()), "OK")
        stranger = self.start({"save": ""}, port=port)
        self.addCleanup(self.target.kill)
        self.assertIn("is not known to be node", str(self.source.ask("MIGRATE", "localhost", port, KEY, 0, 5000)))
        self.assertIn("CLUSTERDOWN", str(self.source.ask("TS.QUERYINDEX", "a=b")))
        self.assertIn("is not known to be node", self.source.log())
        self.assertEqual(self.source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 1, 1, "NODE", target_id), "OK")
        wait_for(lambda: "is not known to be node" in str(self.source.ask("CLUSTER", "GETSLOTMIGRATIONS")), "the move fails")
        self.assertEqual((stranger.ask("DBSIZE"), self.source.ask("GET", KEY)), (0, b"old"))


if __name__ == "__main__":
    unittest.main()
