"""A cluster's data where an operator acts, or an address passes to another server."""

import unittest

from cluster import ClusterCase, me, nodes_of, slot_of
from harness import HOST, wait_for

STRANGER = "is not known to be node"


def link(server):
    return server.info("replication").get("master_link_status")


class ClusterEdges(ClusterCase):
    def primary(self, **how):
        primary = self.node(**how)
        primary.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        wait_for(lambda: primary.ask("SET", "k", "v") == "OK", "it takes writes")
        return primary

    def follow(self, replica, primary):
        replica.ask("CLUSTER", "MEET", HOST, str(primary.port))
        wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", me(primary).id) == "OK", "the replica knows its primary")
        wait_for(lambda: link(replica) == "up" and replica.ask("DBSIZE") == 1, "the replica has its copy")
        return replica

    def replaced_by(self, primary, flags, **how):
        """An empty server at the address of the primary."""
        primary.kill()
        return self.node(flags=flags, port=primary.port, **how)

    def assert_keeps_its_copy(self, replica):
        wait_for(lambda: STRANGER in replica.log() or link(replica) == "up", "the replica has reached that address")
        self.assertEqual((link(replica), replica.ask("DBSIZE")), ("down", 1))

    def test_a_replica_copies_no_stranger_at_the_address_of_its_primary(self):
        for flags in ({}, {"cluster-enabled": "no"}):
            with self.subTest(flags):
                primary = self.primary()
                replica = self.follow(self.node(flags={"cluster-replica-no-failover": "yes"}), primary)
                self.replaced_by(primary, flags)
                wait_for(lambda log=replica.log: "Connection with primary lost" in log(), "the link is down")
                self.assert_keeps_its_copy(replica)

    def test_nor_does_a_replica_that_starts(self):
        flags = {"cluster-replica-no-failover": "yes", "save": "3600 1"}
        primary = self.primary()
        replica = self.follow(self.node(flags=flags), primary)
        replica.stop()
        self.replaced_by(primary, {"cluster-enabled": "no"})
        self.assert_keeps_its_copy(self.again(replica, flags))

    def test_a_user_who_may_not_ask_relies_on_the_bus(self):
        user = "user copier on >secret +psync +replconf +ping\n"
        primary = self.primary(config=user)
        replica = self.follow(self.node(flags={"primaryuser": "copier", "primaryauth": "secret", "cluster-replica-no-failover": "yes"}), primary)
        self.assertIn("Allow CLUSTER MYID for primaryuser", replica.log())
        refusals = replica.log().count(STRANGER)
        self.replaced_by(primary, {"cluster-enabled": "no"}, config=user)
        wait_for(lambda: replica.log().count(STRANGER) > refusals, "the stranger is refused")
        self.assertEqual(replica.ask("DBSIZE"), 1)

    def test_replicate_of_the_same_primary_restarts_a_link_that_has_stopped(self):
        primary = self.primary()
        replica = self.follow(self.node(config="rename-command APPEND MY-APPEND\n"), primary)
        primary.ask("APPEND", "k", "w")
        wait_for(lambda: "The link stays down" in replica.log(), "the replica stops at a write that it lacks")
        self.assertEqual(replica.ask("CLUSTER", "REPLICATE", me(primary).id), "OK")
        wait_for(lambda: link(replica) == "up", "a new copy")

    def test_moved_keys_are_found_after_a_failover_of_the_target(self):
        source, target = self.primary(), self.node()
        source.ask("CLUSTER", "DELSLOTS", "0")
        target.ask("CLUSTER", "ADDSLOTS", "0")
        target.ask("CLUSTER", "MEET", HOST, str(source.port))
        self.await_ok([source, target])
        heir, slot = self.node(), str(slot_of("k"))
        heir.ask("CLUSTER", "MEET", HOST, str(target.port))
        wait_for(lambda: heir.ask("CLUSTER", "REPLICATE", me(target).id) == "OK", "the replica knows its primary")
        self.await_replicas([heir])
        self.await_agreement([source, target, heir])
        self.assertEqual(target.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", me(source).id), "OK")
        self.assertEqual(source.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", me(target).id), "OK")
        wait_for(lambda: source.ask("MIGRATE", HOST, str(target.port), "k", "0", "5000") == "OK", "the key has moved")
        self.assertEqual(heir.ask("CLUSTER", "FAILOVER"), "OK")
        wait_for(lambda: f"ASK {slot} {HOST}:{heir.port}" in str(source.ask("GET", "k")), "the source names the new primary")
        with heir.wire() as wire:
            wait_for(lambda: (wire.run("ASKING"), wire.run("GET", "k")) == ("OK", b"v"), "it has the key")

    def test_a_witness_takes_neither_slots_nor_a_copy(self):
        primary, witness = self.primary(), self.node(flags={"cluster-witness": "yes"})
        self.assertIn("witness", str(witness.ask("CLUSTER", "ADDSLOTS", "0")))
        witness.ask("CLUSTER", "MEET", HOST, str(primary.port))
        self.await_ok([witness])
        primary_id, witness_id = me(primary).id, me(witness).id

        def votes():
            with open(f"{primary.folder}/nodes.conf", encoding="utf-8") as file:
                return f"v{witness_id}:1" in file.read()
        wait_for(votes, "the primary knows the witness as one")
        for node, order in ((witness, f"SETSLOT 0 IMPORTING {primary_id}"), (witness, f"SETSLOT 0 NODE {witness_id}"),
                            (witness, f"REPLICATE {primary_id}"), (primary, f"SETSLOT 0 MIGRATING {witness_id}"),
                            (primary, f"SETSLOT 0 NODE {witness_id}"), (primary, f"MIGRATESLOTS SLOTSRANGE 0 0 NODE {witness_id}")):
            self.assertIn("witness", str(node.ask("CLUSTER", *order.split())), order)
        self.assertEqual([node.slots for node in nodes_of(primary) if node.id == primary_id], [["0-16383"]])


class Takeover(ClusterCase):
    def test_psync_failover_promotes_no_replica_of_a_cluster(self):
        primary, replica = self.node(), self.node()
        primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        replica.ask("CLUSTER", "MEET", HOST, primary.port)
        wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", me(primary).id) == "OK", "the replica knows its primary")
        self.await_replicas([replica])
        reply = replica.ask("PSYNC", replica.info("replication")["master_replid"], 1, "FAILOVER")
        self.assertIn("not allowed in cluster mode", str(reply))
        self.assertEqual(replica.info("replication")["role"], "slave")


if __name__ == "__main__":
    unittest.main()
