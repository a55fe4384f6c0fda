"""All nodes of a shard crash, and return with their snapshots: the replica first."""

import unittest

from cluster import ClusterCase, me, nodes_of
from harness import HOST, wait_for

FLAGS = {"save": "3600 1", "target-sync-replicas": "0"}


class ReplicaReturnsFirst(ClusterCase):
    def setUp(self):
        super().setUp()
        self.primary, self.replica = self.node(flags=FLAGS), self.node(flags=FLAGS)
        self.witness = self.node(flags={"cluster-witness": "yes"})
        self.primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        for node in (self.replica, self.witness):
            self.primary.ask("CLUSTER", "MEET", HOST, node.port)
        wait_for(lambda: self.replica.ask("CLUSTER", "REPLICATE", me(self.primary).id) == "OK", "the replica knows its primary")
        wait_for(self.all_vote, "each node has one vote")
        self.write("old", saved_by=(self.primary, self.replica))

    def all_vote(self):
        nodes = (self.primary, self.replica, self.witness)
        for node in nodes:
            with open(f"{node.folder}/nodes.conf", encoding="utf-8") as file:
                text = file.read()
            if not all(f"v{me(voter).id}:1" in text for voter in nodes):
                return False
        return True

    def write(self, key, saved_by):
        wait_for(lambda: self.primary.ask("SET", key, "1") == "OK", "the primary takes writes")
        wait_for(lambda: self.replica.ask("DBSIZE") == self.primary.ask("DBSIZE"), "the replica has the write")
        for node in saved_by:
            wait_for(lambda node=node: node.ask("SAVE") == "OK", "the node saves")

    def crash_and_start_replica(self):
        self.replica.kill()
        self.primary.kill()
        self.replica = self.again(self.replica, FLAGS)
        wait_for(lambda: "since this node started" in self.replica.log() or me(self.replica).is_primary(), "the replica decides")
        self.assertFalse(me(self.replica).is_primary())

    def assert_serves(self, node, keys):
        wait_for(lambda: node.ask("SET", "old", "2") == "OK", "the expected node leads")
        self.assertEqual(sorted(node.ask("KEYS", "*")), keys)

    def test_the_primary_keeps_its_later_snapshot(self):
        self.write("new", saved_by=[self.primary])
        self.crash_and_start_replica()
        wait_for(lambda: any("nofailover" in node.flags for node in nodes_of(self.witness)), "the voter knows that the replica waits")
        self.assert_serves(self.again(self.primary, FLAGS), [b"new", b"old"])

    def test_the_primary_gives_way_to_a_later_snapshot(self):
        self.write("new", saved_by=[self.replica])
        self.crash_and_start_replica()
        self.again(self.primary, FLAGS)
        self.assert_serves(self.replica, [b"new", b"old"])

    def test_force_ends_the_wait(self):
        self.crash_and_start_replica()
        self.assertEqual(self.replica.ask("CLUSTER", "FAILOVER", "FORCE"), "OK")
        self.assert_serves(self.replica, [b"old"])

    def test_a_replica_that_has_synced_again_takes_over(self):
        self.write("old", saved_by=[self.primary])  # with equal snapshots, either node may lead
        self.crash_and_start_replica()
        self.primary = self.again(self.primary, FLAGS)
        self.write("new", saved_by=[])
        self.primary.kill()
        self.assert_serves(self.replica, [b"new", b"old"])


if __name__ == "__main__":
    unittest.main()
