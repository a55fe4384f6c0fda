#!/usr/bin/env python3
"""Clusters of real processes: redis-cli --cluster runs them, clients live through failovers."""

import os
import subprocess
import threading
import time
import unittest

import redis.cluster

from cluster import Client, ClusterCase, Writer, cluster_info, me, nodes_of, slot_of
from harness import HOST, wait_for
from node_client_test import NODE, install_client
from wire import ErrorReply, encode, parse


class Tools(ClusterCase):
    def test_redis_cli_takes_a_cluster_through_its_life(self):
        servers = [self.node() for _ in range(6)]
        first = f"{HOST}:{servers[0].port}"
        self.create(servers, 1)
        client = Client(servers)
        self.addCleanup(client.close)
        for i in range(200):
            client.run(f"key:{i}", "SET", f"key:{i}", f"value {i}")
        self.cli("check", first, expect="All nodes agree about slots configuration")

        primaries = [me(server).id for server in servers[:3]]
        self.cli("reshard", first, "--cluster-from", primaries[0], "--cluster-to", primaries[1], "--cluster-slots", "40",
                 "--cluster-yes")
        self.await_agreement(servers)
        self.assertEqual(me(servers[1]).slots[0], "0-39")

        extra, spare = self.node(), self.node()
        servers += [extra, spare]
        client.servers = {server.port: server for server in servers}
        self.cli("add-node", f"{HOST}:{extra.port}", first, expect="New node added correctly")
        wait_for(lambda: all(len(nodes_of(server)) == 7 for server in servers if server is not spare), "all know the new primary")
        self.await_agreement([server for server in servers if server is not spare])
        self.cli("add-node", f"{HOST}:{spare.port}", first, "--cluster-slave", "--cluster-master-id", me(extra).id,
                 expect="New node added correctly")
        wait_for(lambda: spare.info("replication").get("master_link_status") == "up", "the new replica is linked")
        self.cli("reshard", first, "--cluster-from", primaries[2], "--cluster-to", me(extra).id, "--cluster-slots", "20",
                 "--cluster-yes")
        self.await_agreement(servers)
        self.assertEqual(self.cli("call", first, "PING").count("PONG"), 8)
        for i in range(200):
            self.assertEqual(client.run(f"key:{i}", "GET", f"key:{i}"), f"value {i}".encode())

        self.cli("reshard", first, "--cluster-from", me(extra).id, "--cluster-to", primaries[2], "--cluster-slots", "20",
                 "--cluster-yes")
        self.await_agreement(servers)
        for server in (spare, extra):
            self.cli("del-node", first, me(server).id, expect="Sending CLUSTER RESET SOFT to the deleted node")
        rest = servers[:6]
        wait_for(lambda: all(len(nodes_of(server)) == 6 for server in rest), "the deleted nodes are forgotten")
        self.assertEqual(len(nodes_of(extra)), 1)

    def test_fix_closes_open_slots_and_covers_lost_ones(self):
        servers = [self.node() for _ in range(3)]
        first = f"{HOST}:{servers[0].port}"
        self.create(servers, 0)
        source, target = servers[0], servers[1]
        client = Client(servers)
        self.addCleanup(client.close)
        key = next(f"k{i}" for i in range(10000) if slot_of(f"k{i}") == 7 or slot_of(f"k{i}") < 5000)
        client.run(key, "SET", key, "here")
        slot = slot_of(key)
        self.assertEqual(target.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", me(source).id), "OK")
        self.assertEqual(source.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", me(target).id), "OK")
        refusal = source.ask("GET", "{%s}other" % key)
        self.assertIsInstance(refusal, ErrorReply)
        self.assertTrue(str(refusal).startswith(f"ASK {slot} "), refusal)
        self.cli("fix", first, expect="All 16384 slots covered")
        self.await_agreement(servers)
        self.assertEqual(client.run(key, "GET", key), b"here")
        for server in servers:
            self.assertEqual(server.ask("CLUSTER", "DELSLOTS", 16383), "OK")
        self.cli("fix", first, expect="Fixing slots coverage")
        wait_for(lambda: all(cluster_info(s)["cluster_slots_assigned"] == "16384" for s in servers), "the lost slot has an owner")

    def test_a_replica_that_restarts_without_its_primary_keeps_imported_keys(self):
        flags = {"appendonly": "yes"}
        servers = [self.node(flags=flags) for _ in range(6)]
        self.create(servers, 1)
        source, target = servers[0], servers[1]
        replica = next(server for server in servers if me(server).primary == me(target).id)
        key = next(f"k{i}" for i in range(100) if slot_of(f"k{i}") < 5000)
        self.assertEqual(source.ask("SET", key, "moved"), "OK")
        self.assertEqual(target.ask("CLUSTER", "SETSLOT", slot_of(key), "IMPORTING", me(source).id), "OK")
        self.assertEqual(source.ask("CLUSTER", "SETSLOT", slot_of(key), "MIGRATING", me(target).id), "OK")
        self.assertEqual(source.ask("MIGRATE", HOST, target.port, key, 0, 5000), "OK")
        wait_for(lambda: replica.ask("DBSIZE") == 1, "the replica has the key")
        replica.stop()
        target.kill()
        replica = self.again(replica, flags)
        self.assertRegex(replica.ask("CLUSTER", "FAILOVER", "TAKEOVER"), "^OK")
        wait_for(lambda: replica.info("replication")["role"] == "master", "the replica leads")
        with replica.wire() as wire:
            wait_for(lambda: wire.run("ASKING") == "OK" and wire.run("GET", key) == b"moved", "it serves the key", 10)

    def follow(self, replica, primary):
        """A new node meets a cluster of one, and becomes its replica."""
        replica.ask("CLUSTER", "MEET", HOST, primary.port)
        wait_for(lambda: len(nodes_of(replica)) == 2 and len(nodes_of(primary)) == 2, "they know each other")
        wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", me(primary).id) == "OK", "the replica follows")

    def mute_replica(self, primary, number):
        """Gets the stream and acknowledges nothing."""
        mute = primary.wire()
        self.addCleanup(mute.close)
        for words in (("listening-port", "1"), ("version", "8.1.0")):
            self.assertEqual(mute.run("REPLCONF", *words), "OK")
        mute.send(encode(("PSYNC", "?", "-1")))
        wait_for(lambda: "state=online" in primary.info("replication").get(f"slave{number}", ""), "it gets the stream")
        return mute

    def test_an_order_does_not_wait_for_a_replica_that_has_left(self):
        primary, replica = self.node(), self.node()
        primary.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        self.follow(replica, primary)
        self.await_ok([primary, replica])
        self.await_replicas([primary, replica])
        mute = self.mute_replica(primary, 1)
        answers = []
        order = threading.Thread(target=lambda: answers.append(
            primary.ask("CLUSTER", "SETSLOT", "5", "NODE", me(primary).id, "TIMEOUT", "600000")))
        order.start()
        wait_for(lambda: "cmd=cluster|setslot" in primary.ask("CLIENT", "LIST").decode(), "the order waits")
        self.assertEqual(answers, [])  # it waits for the one that never answers
        mute.close()
        order.join(10)
        self.assertEqual(answers, ["OK"])

    def order_while_the_only_replica_leaves(self, *slots):
        """Returns the answer to a SETSLOT of the first of the primary's slots."""
        primary, replica = self.node(), self.node()
        primary.ask("CLUSTER", "ADDSLOTS", *slots)
        self.follow(replica, primary)
        wait_for(lambda: "state=online" in primary.info("replication").get("slave0", ""), "the primary sends the stream")
        wait_for(lambda: any(node.primary == me(primary).id for node in nodes_of(primary)), "the primary lists the replica")
        replica.suspend()
        answers = []
        order = threading.Thread(target=lambda: answers.append(
            primary.ask("CLUSTER", "SETSLOT", slots[0], "NODE", me(primary).id, "TIMEOUT", "20000")))
        order.start()
        wait_for(lambda: "cmd=cluster|setslot" in primary.ask("CLIENT", "LIST").decode(), "the order waits")
        replica.kill()
        order.join(10)
        return answers[0]

    def test_an_order_that_no_replica_has_heard_is_refused(self):
        self.assertRegex(str(self.order_while_the_only_replica_leaves("5", "6")), "^NOREPLICAS")

    def test_replicas_may_leave_before_the_order_for_the_last_slot(self):
        self.assertEqual(self.order_while_the_only_replica_leaves("5"), "OK")

    def test_a_new_replica_does_not_reopen_a_slot_that_is_being_closed(self):
        primary, other = self.node(), self.node()
        primary.ask("CLUSTER", "ADDSLOTSRANGE", "0", "4", "6", "16383")
        other.ask("CLUSTER", "MEET", HOST, primary.port)
        # By their own names: one that is being met has another.
        wait_for(lambda: me(other).id in {node.id for node in nodes_of(primary)}, "it knows the other")
        self.assertEqual(primary.ask("CLUSTER", "SETSLOT", "5", "IMPORTING", me(other).id), "OK")
        heard = self.mute_replica(primary, 0)
        heard.socket.settimeout(0.05)
        stream = [b""]

        def read_on():
            try:
                stream[0] += heard.socket.recv(1 << 16)
            except TimeoutError:
                pass
            return stream[0]
        wait_for(lambda: b"IMPORTING" in read_on(), "it is told of the open slot")
        answers = []
        order = threading.Thread(target=lambda: answers.append(
            primary.ask("CLUSTER", "SETSLOT", "5", "NODE", me(primary).id, "TIMEOUT", "20000")))
        order.start()
        wait_for(lambda: b"NODE" in read_on(), "it is told that the slot is closed")
        self.mute_replica(primary, 1)
        time.sleep(0.5)  # the primary looks for new replicas several times
        self.assertEqual(answers, [])
        heard.send(encode(("REPLCONF", "ACK", primary.info("replication")["master_repl_offset"])))
        order.join(10)
        self.assertEqual(answers, ["OK"])
        time.sleep(0.5)
        self.assertGreater(read_on().rfind(b"NODE"), stream[0].rfind(b"IMPORTING"))

    def test_a_replica_that_has_copied_nothing_does_not_take_over(self):
        primary = self.node()
        replica = self.node()
        primary.ask("CONFIG", "SET", "repl-diskless-sync-delay", "2")
        primary.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        self.await_ok([primary])
        for i in range(100):
            primary.ask("SET", f"key:{i}", "x")
        self.follow(replica, primary)
        order = replica.ask("CLUSTER", "FAILOVER")
        self.assertIsInstance(order, ErrorReply)
        self.assertEqual(primary.ask("DBSIZE"), 100)
        wait_for(lambda: replica.info("replication").get("master_link_status") == "up", "the copy is there")
        self.assertEqual(replica.ask("CLUSTER", "FAILOVER"), "OK")
        wait_for(lambda: replica.ask("ROLE")[0] == b"master", "the replica takes over")
        self.assertEqual(replica.ask("DBSIZE"), 100)

        wait_for(lambda: primary.ask("ROLE")[0] == b"slave", "the old primary follows")
        self.assertEqual(primary.ask("CLUSTER", "RESET"), "OK")
        self.assertEqual(primary.ask("DBSIZE"), 0)

    def test_a_node_timeout_may_be_longer_than_any_clock(self):
        primary, replica = self.node(), self.node()
        primary.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        self.follow(replica, primary)
        self.await_ok([primary, replica])
        for server in (primary, replica):
            for option in ("cluster-node-timeout", "cluster-ping-interval", "cluster-blacklist-ttl"):
                self.assertEqual(server.ask("CONFIG", "SET", option, str(2**63 - 1)), "OK")
        wait_for(lambda: primary.ask("SET", "key", "1") == "OK", "writes are taken")
        for i in range(20):
            time.sleep(0.05)
            self.assertEqual(primary.ask("SET", "key", str(i)), "OK")

    def test_import_and_rebalance(self):
        servers = [self.node() for _ in range(3)]
        first = f"{HOST}:{servers[0].port}"
        self.create(servers, 0)
        alone = self.start(folder=self.path())
        with alone.wire() as wire:
            for i in range(100):
                wire.run("SET", f"old:{i}", i)
        self.cli("import", first, "--cluster-from", f"{HOST}:{alone.port}", "--cluster-copy", expect="Migrating old:99")
        client = Client(servers)
        self.addCleanup(client.close)
        for i in range(100):
            self.assertEqual(client.run(f"old:{i}", "GET", f"old:{i}"), str(i).encode())
        self.cli("rebalance", first, "--cluster-weight", f"{me(servers[0]).id}=1.02", "--cluster-threshold", "1")
        self.await_agreement(servers)


class Failover(ClusterCase):
    def test_a_python_client_lives_through_a_killed_primary(self):
        servers = [self.node() for _ in range(6)]
        self.create(servers, 1)
        def connect(server):
            return redis.cluster.RedisCluster(host=HOST, port=server.port, decode_responses=True, socket_timeout=2)
        db = connect(servers[1])
        for i in range(100):
            db.set(f"k{i}", i)
        self.assertEqual(sum(server.info("replication")["role"] == "master" for server in servers), 3)
        wait_for(lambda: db.wait(1, 100) is not None, "replicas have the writes")
        servers[0].kill()
        began = time.monotonic()
        done = set()
        while len(done) < 100:
            self.assertLess(time.monotonic() - began, 30)
            for i in range(100):
                try:
                    db.set(f"k{i}", i + 1000)
                    done.add(i)
                # redis-py 4.3 raises TypeError when it asks a node for the slots to which it has no connection yet.
                except (redis.exceptions.RedisError, redis.exceptions.RedisClusterException, TypeError):
                    time.sleep(0.01)
                    db = connect(servers[1])  # this version cannot learn the slots anew
        for i in range(100):
            self.assertEqual(db.get(f"k{i}"), str(i + 1000))
        db.close()
        again = self.again(servers[0])
        servers[0] = again
        wait_for(lambda: again.info("replication").get("master_link_status") == "up", "the killed one follows")
        self.await_agreement(servers)

    def test_a_primary_that_lost_its_data_with_its_process_gives_way(self):
        servers = [self.node() for _ in range(6)]
        self.create(servers, 1)
        keys = [key for key in (f"k{i}" for i in range(300)) if slot_of(key) < 16384 // 3 - 1]
        with servers[0].wire(2) as wire:
            for key in keys:
                self.assertEqual(wire.run("SET", key, "kept"), "OK")
            self.assertEqual(wire.run("WAIT", "1", "5000"), 1)
        def told():
            with open(os.path.join(servers[0].folder, "nodes.conf"), encoding="utf-8") as file:
                return f"slave {me(servers[0]).id} " in file.read()
        wait_for(told, "the primary's file has its replica")
        servers[0].kill()
        servers[0] = self.again(servers[0])
        self.assertIn("starts without its data", servers[0].log())
        wait_for(lambda: not me(servers[0]).is_primary(), "a replica took over", 30)
        self.await_agreement(servers)
        client = Client(servers)
        self.addCleanup(client.close)
        for key in keys:
            self.assertEqual(client.run(key, "GET", key), b"kept")

    def test_ioredis_lives_through_a_killed_primary(self):
        install_client()
        servers = [self.node() for _ in range(6)]
        self.create(servers, 1)
        script = subprocess.Popen(["node", os.path.join(NODE, "cluster.js"), str(servers[1].port)], stdout=subprocess.PIPE,
                                  stdin=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(script.stdout.close)
        self.addCleanup(script.wait)
        self.addCleanup(script.kill)
        self.assertEqual(script.stdout.readline(), "written\n")
        servers[0].kill()
        script.stdin.write("killed\n")
        script.stdin.close()
        self.assertEqual(script.stdout.readline(), "written again\n")
        self.assertEqual(script.wait(60), 0)

    def test_a_failover_by_hand_loses_nothing_and_pauses_for_a_moment(self):
        servers = [self.node() for _ in range(6)]
        self.create(servers, 1)
        writer = Writer(servers)
        writer.start()
        wait_for(lambda: len(writer.acknowledged) == len(writer.keys), "all keys are written")
        for server in servers[3:]:
            self.assertEqual(server.ask("CLUSTER", "FAILOVER"), "OK")
            wait_for(lambda s=server: me(s).is_primary(), "the replica is the primary")
            self.await_agreement(servers)
        writer.stop()
        client = Client(servers)
        self.addCleanup(client.close)
        for key, number in writer.acknowledged.items():
            self.assertGreaterEqual(int(client.run(key, "GET", key)), number)
        self.assertEqual(writer.refusals, [])

    def test_writes_that_were_paused_during_a_failover_are_redirected(self):
        servers = [self.node() for _ in range(6)]
        self.create(servers, 1)
        primary = next(server for server in servers[:3] if not isinstance(server.ask("GET", "k"), ErrorReply))
        replica = next(server for server in servers[3:] if server.info("replication")["master_port"] == str(primary.port))
        self.assertEqual(primary.ask("CLIENT", "PAUSE", 600_000, "WRITE"), "OK")
        writes = [("SET", "k", "v"), ("EVAL", "#!lua\nreturn redis.call('SET', KEYS[1], 'v')", 1, "k")]
        wires = [self.enterContext(primary.wire()) for _ in writes]
        for wire, write in zip(wires, writes):
            wire.send(encode(write))
        wait_for(lambda: primary.info("clients")["blocked_clients"] == str(len(writes)), "the writes wait")
        self.assertEqual(replica.ask("CLUSTER", "FAILOVER", "TAKEOVER"), "OK")
        wait_for(lambda: primary.info("replication")["role"] == "slave", "the old primary follows")
        self.assertEqual(primary.ask("CLIENT", "UNPAUSE"), "OK")
        self.assertEqual([str(parse(wire.read_raw())).split()[0] for wire in wires], ["MOVED"] * len(writes))

    def test_a_young_cluster_with_a_long_timeout_loses_nothing_with_a_primary(self):
        """Voters that started a moment ago do not wait for what a dead primary was lent: it would come back empty before."""
        flags = {"cluster-node-timeout": "15000"}
        servers = [self.node(flags=flags) for _ in range(6)]
        self.create(servers, 1)
        client = Client(servers)
        self.addCleanup(client.close)
        for i in range(60):
            client.run(f"key:{i}", "SET", f"key:{i}", i)
        self.assertEqual(client.wire(servers[0].port).run("WAIT", 1, 5000), 1)
        servers[0].kill()
        back = self.node(flags=flags, folder=servers[0].folder, port=servers[0].port)
        wait_for(lambda: back.info("replication").get("master_link_status") == "up", "the killed one follows", 10)
        servers[0] = back
        self.await_ok(servers)
        client.close()
        client.servers, client.owners = {s.port: s for s in servers}, {}
        for i in range(60):
            self.assertEqual(client.run(f"key:{i}", "GET", f"key:{i}"), str(i).encode())


if __name__ == "__main__":
    unittest.main()
