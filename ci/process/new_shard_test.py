"""A shard that gets its first slots: it has its source's functions and search indexes, and keeps its replica."""

import signal
import unittest

from cluster import me, slot_of
from endpoints import HIGH, LOW, EndpointCase, pipeline
from harness import wait_for
from wire import encode, parse


def library(name, function, result):
    return f"#!lua name={name}\nredis.register_function('{function}', function() return '{result}' end)"


def libraries_of(server):
    return {entry[1].decode(): entry[7].decode() for entry in server.ask("FUNCTION", "LIST", "WITHCODE")}


class NewShard(EndpointCase):
    def members(self, count):
        return [self.member({"cluster-node-timeout": "30000"}) for _ in range(count)]

    def stop(self, server):
        server.suspend()
        self.addCleanup(server.process.send_signal, signal.SIGCONT)

    def load(self, server, *codes):
        for code in codes:
            self.assertIsInstance(server.ask("FUNCTION", "LOAD", "REPLACE", code), bytes)

    def begin_move(self, source, target, key):
        slot = slot_of(key)
        self.assertEqual(source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", me(target).id), "OK")

    def await_move(self, source):
        wait_for(lambda: b"success" in source.ask("CLUSTER", "GETSLOTMIGRATIONS")[0], "the move has ended")

    def test_it_gets_the_functions_of_its_source_in_place_of_its_own(self):
        source, target, replica = self.members(3)
        self.form([source], [(replica, target)], [target])
        wanted = {"added": library("added", "a", "new"), "changed": library("changed", "c", "new"), "renamed": library("renamed", "r", "new")}
        own = library("own", "o", "old")
        self.load(source, *wanted.values())
        self.load(target, library("changed", "c", "old"), library("former", "R", "old"), own)
        self.begin_move(source, target, LOW)
        self.await_move(source)
        self.assertEqual([target.ask("FCALL", name, 1, LOW) for name in "acr"], [b"new"] * 3)
        for server in (target, replica):
            self.assertEqual(libraries_of(server), {**wanted, "own": own})

    def test_a_shared_library_wins_over_an_older_one_of_its_source(self):
        source, target = self.members(2)
        self.form([source], [], [target])
        shared = {"lib": library("lib", "f", "new")}
        self.assertEqual(pipeline(self.connect(source), ("FUNCTION", "LOAD", shared["lib"])), [b"lib"])
        self.load(source, library("lib", "f", "old"))  # as if it had yet to apply the change
        self.begin_move(source, target, LOW)
        self.await_move(source)
        self.assertIn("sent the function libraries lib", source.log())
        wait_for(lambda: libraries_of(target) == shared, "the target has the shared library again")

    def test_it_gets_the_functions_that_change_during_the_move(self):
        source, target, replica = self.members(3)
        self.form([source], [(replica, target)], [target])
        self.load(source, library("changed", "c", "old"), library("deleted", "d", "old"))
        # The move waits for the target's replica.
        self.stop(replica)
        self.begin_move(source, target, LOW)
        wait_for(lambda: len(libraries_of(target)) == 2, "the first copy is there")
        with source.wire() as wire:
            pipeline(wire, ("FUNCTION", "DELETE", "deleted"), ("FUNCTION", "LOAD", "REPLACE", library("changed", "c", "new")))
        replica.process.send_signal(signal.SIGCONT)
        wait_for(lambda: libraries_of(target) == {"changed": library("changed", "c", "new")}, "the target has the changes")

    def test_a_shard_with_slots_keeps_its_own_version_of_a_function(self):
        source, target = self.members(2)
        self.form([source, target])
        self.load(source, library("added", "a", "source"), library("both", "b", "source"))
        self.load(target, library("both", "b", "target"))
        self.begin_move(source, target, LOW)
        self.await_move(source)
        self.assertEqual([target.ask("FCALL", "a", 1, LOW), target.ask("FCALL", "b", 1, HIGH)], [b"source", b"target"])
        self.assertIn("the target keeps its own function libraries, which conflict with both", source.log())

    def test_it_serves_an_index_that_was_created_before_it_joined(self):
        source, target = self.members(2)
        self.form([source])
        self.assertEqual(source.ask("FT.CREATE", "idx", "SCHEMA", "t", "TAG"), "OK")
        self.assertEqual(source.ask("HSET", LOW, "t", "x"), 1)
        self.form([], others=[source, target])
        self.begin_move(source, target, LOW)
        self.await_move(source)
        wait_for(lambda: target.ask("FT.SEARCH", "idx", "@t:{x}", "NOCONTENT") == [1, LOW.encode()], "the key is found")

    def test_its_replica_stays_when_the_source_still_claims_the_first_slot(self):
        source, target, replica, stopped = self.members(4)
        self.form([source], [(replica, target), (stopped, target)], [target])
        source_id, target_id = me(source).id, me(target).id
        self.assertEqual(target.ask("CLUSTER", "SETSLOT", 0, "IMPORTING", source_id), "OK")
        self.assertEqual(source.ask("CLUSTER", "SETSLOT", 0, "MIGRATING", target_id), "OK")

        def orders():
            return int(replica.info("commandstats")["cmdstat_cluster|setslot"].split(",")[0].split("=")[1])
        # The target tells its replicas first, and takes the slot when both have answered.
        self.stop(stopped)
        before = orders()
        with target.wire() as wire:
            wire.send(encode(["CLUSTER", "SETSLOT", 0, "NODE", target_id, "TIMEOUT", 0]))
            wait_for(lambda: orders() > before, "one replica is told")
            # Any change makes a node send a full heartbeat, with its slots.
            self.assertEqual(source.ask("CONFIG", "SET", "cluster-announce-hostname", "changed"), "OK")
            wait_for(lambda: b"changed" in replica.ask("CLUSTER", "NODES"), "it hears the source")
            self.assertEqual(me(replica).primary, target_id)
            stopped.process.send_signal(signal.SIGCONT)
            self.assertEqual(parse(wire.read_raw()), "OK")
        self.assertEqual(source.ask("CLUSTER", "SETSLOT", 0, "NODE", target_id), "OK")
        self.await_agreement([source, target, replica, stopped])
        self.assertEqual((me(target).slots, me(replica).primary), (["0"], target_id))


if __name__ == "__main__":
    unittest.main()
