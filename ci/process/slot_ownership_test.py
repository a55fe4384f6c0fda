#!/usr/bin/env python3
"""A slot belongs to its shard until another shard has taken it, also a shard's first and last one."""

import os
import signal
import unittest

from cluster import Client, ClusterCase, me, nodes_of, slot_of
from harness import HOST, wait_for
from slot_migration_test import migrations
from wire import ErrorReply, WireError

KEY = "{b}kept"  # in slot 3300, of the first shard
LAST_OF_FIRST = 5460
STAYS = {"cluster-allow-replica-migration": "no"}


def open_slots(server):
    return [word for word in me(server).slots if word.startswith("[")]


def offset(server):
    return int(server.info("replication")["master_repl_offset"])


class SlotOwnership(ClusterCase):
    def form(self, flags=None):
        """Three shards, of which the first has KEY and a replica."""
        self.flags = flags or {}
        self.servers = [self.node(flags=flags, threads=1) for _ in range(3)]
        self.create(self.servers, 0)
        self.source, self.second, self.third = self.servers
        self.replica = self.add(primary=self.source)
        self.assertEqual(self.source.ask("SET", KEY, "v"), "OK")
        wait_for(lambda: self.replica.ask("DBSIZE") == 1, "the replica has the key")

    def add(self, primary=None):
        server = self.node(flags=self.flags, threads=1)
        self.servers.append(server)
        server.ask("CLUSTER", "MEET", HOST, self.second.port)
        self.await_agreement(self.servers)
        if primary:
            self.assertEqual(server.ask("CLUSTER", "REPLICATE", me(primary).id), "OK")
            self.await_agreement(self.servers)
            self.await_replicas([server])
            self.assertEqual(server.ask("CLUSTER", "MYSHARDID"), primary.ask("CLUSTER", "MYSHARDID"))
        self.await_ok(self.servers)
        return server

    def restart(self, server):
        self.servers.remove(server)
        self.servers.append(self.again(server, self.flags))
        return self.servers[-1]

    def pause(self, server):
        server.suspend()
        self.addCleanup(self.resume, server)

    def resume(self, server):
        server.process.send_signal(signal.SIGCONT)

    def grant(self, *moves):
        """Begins moves of (first slot, last slot, target). The source gives the slots up, and waits for its paused replica."""
        args = [arg for first, last, target in moves for arg in ("SLOTSRANGE", first, last, "NODE", me(target).id)]
        self.pause(self.replica)
        self.assertEqual(self.source.ask("CLUSTER", "MIGRATESLOTS", *args), "OK")
        wait_for(lambda: {row["state"] for row in migrations(self.source)} == {"failover-granted"}, "the slots are given up")

    def assert_served(self):
        """The first node that takes a write of KEY has its value."""
        replies = []

        def write():
            client = Client([server for server in reversed(self.servers) if server.alive()])
            try:
                replies.append(client.run(KEY, "SET", KEY, "v", "XX", "GET"))
            except (ErrorReply, OSError, WireError, AssertionError):
                pass
            client.close()
            return replies
        wait_for(write, "a node serves the key")
        self.assertEqual(replies, [b"v"])

    def test_a_source_that_is_lost_with_its_last_slots_is_replaced(self):
        self.form(STAYS)
        self.grant((0, LAST_OF_FIRST, self.second))
        self.source.kill()
        self.resume(self.replica)
        self.assert_served()

    def test_a_source_that_restarts_empty_with_its_last_slots_gives_way(self):
        self.form(STAYS)
        self.grant((0, LAST_OF_FIRST, self.second))
        self.source.kill()
        self.resume(self.replica)
        self.restart(self.source)
        self.assert_served()
        self.await_agreement(self.servers)

    def test_a_new_shard_that_loses_its_primary_answers_for_its_first_slots(self):
        self.form(STAYS)
        target = self.add()
        self.add(primary=target)
        self.grant((3000, 3999, target))
        target.kill()
        self.resume(self.replica)
        self.assert_served()

    def test_a_new_shard_that_loses_its_primary_keeps_the_keys_that_it_has_imported(self):
        self.form(STAYS)
        target = self.add()
        successor = self.add(primary=target)
        self.assertEqual(target.ask("CLUSTER", "SETSLOT", slot_of(KEY), "IMPORTING", me(self.source).id), "OK")
        self.assertEqual(self.source.ask("CLUSTER", "SETSLOT", slot_of(KEY), "MIGRATING", me(target).id), "OK")
        self.assertEqual(self.source.ask("MIGRATE", HOST, target.port, KEY, 0, 20000), "OK")
        wait_for(lambda: successor.ask("DBSIZE") == 1, "the target's replica has the key")
        target.kill()
        self.assert_served()

    def test_a_shard_does_not_dissolve_while_one_of_its_moves_is_open(self):
        self.form()
        target = self.add()
        self.grant((0, 2999, self.second), (3000, LAST_OF_FIRST, target))
        target.kill()
        self.resume(self.replica)
        wait_for(lambda: any(row["state"] != "failover-granted" for row in migrations(self.source)), "one move ends")
        self.restart(target)
        self.assert_served()

    def test_a_replica_that_missed_a_grant_gets_it_in_one_order(self):
        self.form(STAYS)
        target = self.add()
        self.grant((0, LAST_OF_FIRST, target))
        target.kill()
        before = offset(self.source)
        self.replica.kill()
        replica = self.restart(self.replica)
        wait_for(lambda: len(open_slots(replica)) == LAST_OF_FIRST + 1, "the replica knows what was given up")
        self.assertLess(offset(self.source) - before, 5000)
        self.assertEqual(next(node for node in nodes_of(replica) if node.port == self.source.port).slots, [])

    def test_open_slots_are_repeated_and_closed_in_one_order_each(self):
        self.form(STAYS)
        self.replica.kill()
        count, target = 300, me(self.second).id
        with self.source.wire() as wire:
            for slot in range(count):
                self.assertEqual(wire.run("CLUSTER", "SETSLOT", slot, "MIGRATING", target), "OK")
        before = offset(self.source)
        replica = self.restart(self.replica)
        wait_for(lambda: len(open_slots(replica)) == count, "the replica knows the open slots")
        self.assertLess(offset(self.source) - before, 2000)
        # The target claims them all at once, so that no order closes them at the source.
        before = offset(self.source)
        with self.second.wire() as wire:
            for args in (["MULTI"], ["CLUSTER", "DELSLOTSRANGE", 0, count - 1], ["CLUSTER", "ADDSLOTSRANGE", 0, count - 1]):
                wire.run(*args)
            self.assertEqual(wire.run("EXEC"), ["OK", "OK"])
        wait_for(lambda: not open_slots(replica), "the replica closes them")
        self.assertLess(offset(self.source) - before, 2000)

    def test_the_outcome_of_several_moves_is_found_in_a_few_questions(self):
        self.form({**STAYS, "appendonly": "yes", "cluster-replica-no-failover": "yes"})
        target = me(self.second).id
        self.assertEqual(self.source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 2999, "NODE", target), "OK")
        wait_for(lambda: migrations(self.source)[0]["state"] == "success", "the first move ends")
        self.source.kill()
        # As if it had also given up the other slots, and ended before it knew either outcome.
        path = os.path.join(self.source.folder, "nodes.conf")
        with open(path, encoding="ascii") as file:
            text = file.read()
        marks = " ".join(f"[{slot}->-{target}]" for slot in range(LAST_OF_FIRST + 1))
        self.assertIn(f" 3000-{LAST_OF_FIRST}", text)
        lines = [line.split(" 3000-")[0] + " " + marks if "myself" in line else line for line in text.splitlines()]
        with open(path, "w", encoding="ascii") as file:
            file.write("\n".join(lines) + "\n")
        source = self.restart(self.source)
        wait_for(lambda: me(source).slots == [f"3000-{LAST_OF_FIRST}"], "the source has its slots back")
        self.assertLess(len(migrations(source)), 40)
        self.assert_served()


if __name__ == "__main__":
    unittest.main()
