"""The controller between real processes, with nodes that join by themselves (elastic-provider none): what the operator orders."""

import re
import threading
import unittest

from cluster import ClusterCase, me, slot_of
from endpoints import pipeline
from harness import HOST, Server, free_port, info_fields, wait_for
from metrics_test import get

FLAGS = {"elastic-shards": "1..1", "cluster-secret": "a-secret-of-this-test", "cluster-node-timeout": "5000", "maxmemory": "64mb",
         "elastic-grow-busy": "100", "appendonly": "yes"}


def flags_of(number):
    return {**FLAGS, "cluster-announce-human-nodename": f"shop-{number}"}


def status(server):
    return info_fields(server.ask("CLUSTER", "ELASTIC", "STATUS"))


def await_status(server, **fields):
    wait_for(lambda: fields.items() <= status(server).items(), f"the status has {fields}", 90)


class Elastic(ClusterCase):
    def join(self, number, first):
        server = self.node(flags=flags_of(number))
        self.assertEqual(server.ask("CLUSTER", "MEET", HOST, first.port), "OK")
        return server

    def test_orders_and_duties_outlive_a_restart_and_the_controller(self):
        first = self.node(flags=flags_of(0))
        self.assertEqual(first.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383), "OK")
        await_status(first, state="waiting", nodes="1", nodes_wanted="3", replicas_missing="1")
        replica = self.join(1, first)
        await_status(first, replicas_missing="0")
        witness = self.join(2, first)
        await_status(witness, state="steady", controller="shop-0")
        wait_for(lambda: first.ask("SET", "key", "value") == "OK", "the primary takes a write")

        wait_for(lambda: replica.ask("CLUSTER", "ELASTIC", "PAUSE") == "OK", "all nodes take the order")
        wait_for(lambda: witness.ask("CLUSTER", "ELASTIC", "DRAIN", "shop-0") == "OK", "all nodes take the order")
        witness.kill()
        witness = self.again(witness, flags_of(2))
        self.assertEqual(witness.info("cluster")["cluster_witness"], "1")
        wait_for(lambda: b"yes" in witness.ask("CONFIG", "GET", "elastic-paused"), "it is paused there too")
        spare = self.join(3, first)
        await_status(spare, state="paused", draining="shop-0", nodes_spare="1")

        wait_for(lambda: spare.ask("CLUSTER", "ELASTIC", "RESUME") == "OK", "all nodes take the order")
        await_status(first, state="steady", draining="", replicas_missing="0")
        self.assertIn("master", me(first).flags)
        wait_for(lambda: first.ask("DBSIZE") == 0, "the drained node is empty")
        wait_for(lambda: b"value" in (replica.ask("GET", "key"), spare.ask("GET", "key")), "its successor serves the key")
        self.assertIn("takes over from shop-0: that node is drained", first.log())

        wait_for(lambda: first.ask("CLUSTER", "ELASTIC", "UNDRAIN", "shop-0") == "OK", "all nodes take the order")
        await_status(first, state="steady", nodes_spare="1")

    def test_a_drained_replica_leaves_after_another_has_its_place_in_the_in_sync_set(self):
        nodes = [self.node(flags={**flags_of(number), "target-sync-replicas": "1"}) for number in range(4)]
        first, leaver = nodes[:2]
        self.assertEqual(first.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383), "OK")
        self.assertEqual(leaver.ask("CLUSTER", "MEET", HOST, first.port), "OK")
        wait_for(lambda: first.info("replication")["sync_replicas"] == "1", "the replica is in the set")
        for node in nodes[2:]:
            self.assertEqual(node.ask("CLUSTER", "MEET", HOST, first.port), "OK")
        await_status(first, state="steady", nodes="4")
        logged = len(first.log())
        leaver_id = me(leaver).id

        replies, done = set(), threading.Event()

        def write():
            with first.wire() as wire:
                while not done.is_set():
                    replies.update(map(str, pipeline(wire, *[("SET", "key", "x" * 1000)] * 50)))
        writer = threading.Thread(target=write)
        writer.start()
        try:
            wait_for(lambda: first.ask("CLUSTER", "ELASTIC", "DRAIN", "shop-1") == "OK", "all nodes take the order")
            wait_for(lambda: "Left the shard" in leaver.log(), "the replica has left", 60)
            wait_for(lambda: "Connection with replica" in first.log()[logged:], "the primary has noticed that")
        finally:
            done.set()
            writer.join()
        while_linked = first.log()[logged:].split("Connection with replica")[0]
        sets = [members.split(",") for members in re.findall(r"In-sync set .* is agreed: (\S+)", while_linked)]
        self.assertEqual([(len(members), leaver_id in members) for members in sets], [(2, False)])
        self.assertEqual(replies, {"OK"})

    def test_a_member_of_the_in_sync_set_waits_for_an_eligible_successor(self):
        sync = {"target-sync-replicas": "1", "min-sync-replicas": "1"}
        first, leaver = (self.node(flags={**flags_of(number), **sync}) for number in range(2))
        # The controller would make a witness of its own choice the successor.
        witness = self.node(flags={**flags_of(2), **sync, "cluster-witness": "yes"})
        barred = self.node(flags={**flags_of(3), **sync, "sync-eligible": "no"})
        self.assertEqual(first.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383), "OK")
        for count, node in ((2, leaver), (2, witness), (3, barred)):  # `nodes` leaves out such a witness
            self.assertEqual(node.ask("CLUSTER", "MEET", HOST, first.port), "OK")
            await_status(first, nodes=str(count), replicas_missing="0", state="waiting" if node is leaver else "steady")
        wait_for(lambda: first.ask("CLUSTER", "ELASTIC", "DRAIN", "shop-1") == "OK", "all nodes take the order")
        wait_for(lambda: "sync-eligible" in status(first).get("reason", ""), "the status names the cause", 60)
        self.assertEqual(first.ask("SET", "key", "value"), "OK")
        self.assertEqual(barred.ask("CONFIG", "SET", "sync-eligible", "yes"), "OK")
        await_status(first, state="steady", draining="")
        self.assertIn(me(barred).id, first.info("replication")["sync_set"])

    def test_a_replica_with_files_leaves_a_single_shard(self):
        first, replica = (self.node(flags={**flags_of(number), "cluster-single-shard": "yes"}) for number in range(2))
        self.assertEqual(first.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383), "OK")
        self.assertEqual(replica.ask("CLUSTER", "MEET", HOST, first.port), "OK")
        await_status(first, nodes="2", replicas_missing="0")
        for server in (replica, first):
            self.assertEqual(server.ask("CONFIG", "SET", "elastic-replicas", 0), "OK")
        wait_for(lambda: "master" in me(replica).flags, "the replica has left")

    def test_a_spare_node_is_in_step_while_the_controller_wants_fewer_replicas_than_it(self):
        first, metrics = self.node(flags={**flags_of(0), "elastic-replicas": "0", "elastic-paused": "yes"}), free_port()
        self.assertEqual(first.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383), "OK")
        spare = self.node(flags={**flags_of(2), "elastic-replicas": "2", "metrics-port": str(metrics)})
        self.assertEqual(spare.ask("CLUSTER", "MEET", HOST, first.port), "OK")
        wait_for(lambda: get(metrics, "/in-step")[0] == 200, "it is in step")
        self.assertEqual(first.ask("CONFIG", "SET", "elastic-replicas", 2), "OK")
        wait_for(lambda: "waiting for a role" in get(metrics, "/in-step")[2], "it waits for its role")

    def test_a_slot_counts_with_its_search_indexes(self):
        node = self.node(flags={**flags_of(0), "elastic-shards": "1..4", "elastic-replicas": "0", "elastic-grow-memory": "20"})
        self.assertEqual(node.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383), "OK")
        wait_for(lambda: node.ask("SET", "key", "value") == "OK", "the primary takes a write")
        schema = ("SCHEMA", "v", "VECTOR", "FLAT", 6, "TYPE", "FLOAT32", "DIM", 1024, "DISTANCE_METRIC", "L2")
        with node.wire() as wire:
            for number in range(32):
                self.assertEqual(wire.run("FT.CREATE", f"index{number}", "PREFIX", 1, "{doc}", *schema), "OK")
            for number in range(500):  # 2 MB, and 20 MB in the indexes
                wire.run("HSET", f"{{doc}}{number}", "v", b"%04d" % number * 1024)
            for number in range(2000):
                wire.run("SET", f"plain:{number}", "x" * 4000)
        await_status(node, hot_slot=str(slot_of("doc")))

    def test_the_keys_of_a_busy_slot_come_from_hotkeys(self):
        node = self.node(flags={**flags_of(0), "elastic-shards": "1..4", "elastic-replicas": "0", "elastic-grow-busy": "1",
                                "hotkeys-top-k": "1", "hotkeys-sampling-percentage": "100"})
        self.assertEqual(node.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383), "OK")
        wait_for(lambda: node.ask("MSET", "{hot}often", "x" * 100_000, "{hot}seldom", "x") == "OK", "the primary takes a write")
        with node.wire() as wire:
            def named():
                pipeline(wire, *[("BITCOUNT", "{hot}often")] * 300, ("GET", "{hot}seldom"))
                return status(node)["hot_keys"] == '"{hot}often"'  # without HOTKEYS, both keys are named
            wait_for(named, "the status names the key", 60)

    def test_wrong_orders_are_refused(self):
        server = self.node(flags={"cluster-single-shard": "yes"})
        self.assertEqual(status(server)["state"], "off")
        for args, error in ((["SHARDS", "2..1"], "LEAST <= MOST"), (["SHARDS", "0..1"], "1 <= LEAST"), (["SHARDS", "1.."], "LEAST..MOST"),
                            (["SHARDS", "1..2"], "cluster-single-shard"), (["DRAIN", "x"], "is off"), (["STATUS", "x"], "syntax error"),
                            (["PEER", "x"], "NOPERM")):
            self.assertIn(error, str(server.ask("CLUSTER", "ELASTIC", *args)), args)
        self.assertIn("cluster-single-shard", str(server.ask("CONFIG", "SET", "elastic-shards", "1..2")))
        self.assertEqual(server.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383), "OK")
        wait_for(lambda: server.ask("cluster", "elastic", "shards", "1") == "OK", "the controller is switched on")
        await_status(server, shards="1", shards_most="1")
        self.assertIn("Unknown node", str(server.ask("CLUSTER", "ELASTIC", "DRAIN", "x")))

    def test_it_needs_a_cluster(self):
        with Server({"elastic-shards": "1..2"}, wait=False) as server:
            self.assertEqual(server.wait_exit(), 1)
            self.assertIn("elastic-shards needs cluster-enabled", server.log())


if __name__ == "__main__":
    unittest.main()
