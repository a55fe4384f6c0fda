#!/usr/bin/env python3
"""The commands of Redis 8: beside a real Redis 8.8 (NORN_REDIS_8), and what becomes of their state in norn's files, copies and slots."""

import os
import subprocess
import unittest

import drawn_commands
import holdings
from cluster import me, slot_of
from harness import HOST, NORN, Server, wait_for
from peer import REDIS_8, VALKEY_9, PeerCase
from replication import REDIS, full_syncs, linked, offset

# Leaves released entries, and a message that is remembered for a day.
STATE = [line.split() for line in """XADD {s} 1 f v;XADD {s} 2 f v;XADD {s} 3 f v;XADD {s} 4 f v;XGROUP CREATE {s} g 0
XREADGROUP GROUP g c STREAMS {s} >;XNACK {s} g FATAL IDS 2 3 1;XACK {s} g 2;XTRIM {s} MAXLEN 0 ACKED
XCFGSET {s} IDMP-DURATION 86400;XADD {s} IDMP p m * f v;XADD {s} IDMP p m * f v""".replace("\n", ";").split(";")]
# What drawn commands do not do, and Redis propagates as it came.
AS_THEY_CAME = [line.split() for line in ("HSETEX h FIELDS 1 f v EX 100000", "HEXPIRE h 200000 FIELDS 1 f GT", "MSETEX 1 m v EX 100000 NX")]


def leave_state(server):
    with server.wire() as wire:
        assert holdings.send(wire, STATE) == len(STATE)


class Redis8Case(PeerCase):
    def assert_state(self, server):
        """The server leads, and has all that leave_state left."""
        with server.wire() as wire:
            wire.run("XADD", "{s}", "IDMP", "p", "m", "*", "f", "v")
            info = wire.run("XINFO", "STREAM", "{s}")
            fields = dict(zip(info[::2], info[1::2]))
            self.assertEqual([fields[name] for name in (b"length", b"max-deleted-entry-id", b"idmp-duration", b"iids-added")],
                             [4, b"0-0", 86400, 1])
            claimed = wire.run("XREADGROUP", "GROUP", "g", "d", "CLAIM", 10 ** 12, "COUNT", 2, "STREAMS", "{s}", ">")[0][1]
            self.assertEqual([(entry[0], entry[3]) for entry in claimed], [(b"3-0", 2 ** 63 - 1), (b"1-0", 2 ** 63 - 1)])

    def await_offset(self, primary, *replicas):
        wait_for(lambda: all(linked(one) and offset(one) == offset(primary) for one in replicas), "equal offsets")

    def rewrite(self, server):
        server.ask("BGREWRITEAOF")
        wait_for(lambda: server.info("persistence")["aof_rewrite_in_progress"] == "0", "the rewrite")

    def assert_files_keep_state(self, path):
        for flags, rewrites in (({}, False), ({"appendonly": "yes"}, False), ({"appendonly": "yes"}, True),
                                ({"appendonly": "yes", "aof-use-rdb-preamble": "no"}, True)):
            with self.subTest(flags=flags, rewrites=rewrites):
                server = self.serve(flags, path)
                leave_state(server)
                self.rewrite(server) if rewrites else server.ask("SAVE")
                server.stop()
                self.assert_state(self.serve(flags, name=os.path.basename(server.folder)))

    def two_primaries(self, path):
        """The first has the slot of {s}, and all others but the last."""
        first, second = self.node(path=path), self.node(path=path)
        first.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16382)
        second.ask("CLUSTER", "ADDSLOTS", 16383)
        first.ask("CLUSTER", "MEET", HOST, second.port)
        self.await_ok([first, second])
        return first, second

    def replica_of(self, primary):
        replica = self.node()
        replica.ask("CLUSTER", "MEET", HOST, primary.port)
        wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", me(primary).id) == "OK", "it knows its primary")
        wait_for(lambda: linked(replica), "it has a copy", 60)
        return replica


class OwnState(Redis8Case):
    def test_it_outlives_a_restart(self):
        self.assert_files_keep_state(NORN)

    def test_it_reaches_replicas_by_the_stream_and_by_a_copy(self):
        primary, early = self.pair()
        leave_state(primary)
        late = self.serve()
        self.attach(late, primary.port)
        self.await_offset(primary, early, late)
        for replica in (early, late):
            replica.ask("REPLICAOF", "NO", "ONE")
            self.assert_state(replica)

    def test_it_is_in_a_backup(self):
        source, target = self.serve(), self.serve()
        leave_state(source)
        for verb, server in (("--backup", source), ("--restore", target)):
            subprocess.run([NORN, verb, f"{HOST}:{server.port}", self.path("backup")], check=True, capture_output=True, timeout=120)
        self.assert_state(target)

    def test_it_moves_with_its_slot_which_can_be_flushed(self):
        source, target = self.two_primaries(NORN)
        replica, slot = self.replica_of(target), slot_of("{s}")
        leave_state(source)
        self.assertEqual(source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", me(target).id), "OK")
        wait_for(lambda: target.ask("EXISTS", "{s}") == 1, "the slot has moved")
        self.assert_state(target)
        self.assertIn("is served by this node", str(target.ask("TRIMSLOTS", "RANGES", 1, slot, slot)))
        wait_for(lambda: replica.ask("DBSIZE") == 1, "the replica has the key")
        self.assertRegex(str(replica.ask("CLUSTER", "FLUSHSLOT", slot)), "^READONLY")
        wait_for(lambda: target.ask("CLUSTER", "FLUSHSLOT", slot, "ASYNC") == "OK", "the slot is at rest")
        wait_for(lambda: replica.ask("DBSIZE") == target.ask("DBSIZE") == 0, "the key is gone on both")

    def test_older_servers_follow_and_keep_the_entries(self):
        for path in filter(None, (REDIS, VALKEY_9, REDIS_8)):
            with self.subTest(path):
                primary, early = self.pair({}, NORN, path)
                leave_state(primary)
                late = self.serve(path=path)
                self.attach(late, primary.port)
                self.await_offset(primary, early, late)
                for replica in (early, late):
                    self.assertEqual(replica.ask("XRANGE", "{s}", "-", "+"), primary.ask("XRANGE", "{s}", "-", "+"))
                    self.assertEqual([row[:2] for row in replica.ask("XPENDING", "{s}", "g", "IDLE", 10 ** 12, "-", "+", 9)],
                                     [[b"1-0", b""], [b"3-0", b""]])

    def test_a_blocked_claim_ends_when_an_entry_has_been_idle_long_enough(self):
        server = self.serve()
        server.ask("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM")
        with server.wire(60) as waiting, server.wire() as other:
            waiting.send(b"XREADGROUP GROUP g late BLOCK 0 CLAIM 200 STREAMS s >\r\n")
            wait_for(lambda: server.info("clients")["blocked_clients"] == "1", "it waits")
            holdings.send(other, [["MULTI"], ["XADD", "s", 1, "f", "v"], "XREADGROUP GROUP g first STREAMS s >".split(), ["EXEC"]])
            entry = waiting.read()[0][1][0]
        self.assertEqual((entry[0], entry[3]), (b"1-0", 1))
        self.assertGreaterEqual(entry[2], 200)

    def test_a_copy_with_too_many_databases_is_asked_for_once(self):
        primary, replica = self.serve(), self.serve({"databases": "2"})
        with primary.wire() as wire:
            holdings.send(wire, [["SELECT", 5], ["SET", "k", "v"]])
        replica.ask("REPLICAOF", HOST, primary.port)
        wait_for(lambda: "the link stays down" in replica.log(), "it gives up")
        self.assertIn("database 5", replica.info("replication")["master_link_error"])
        self.assertEqual(full_syncs(primary), 1)


@unittest.skipUnless(REDIS_8, "reason: Redis 8.8 comes from conda-forge; owner: ci")
class BesideRedis8(Redis8Case):
    def test_drawn_commands_get_the_same_replies(self):
        # XINFO STREAM of Redis always has the fields of producers.
        lines = [(unordered, words) for unordered, words in
                 drawn_commands.drawn(1, 20_000, "--long-lives", "--without", "by-chance", "--without", "by-clock")
                 if words[0] not in ("DELIFEQ", "XINFO")]
        with Server({"enable-debug-command": "yes"}, path=REDIS_8) as peer, Server({"enable-debug-command": "yes"}) as server:
            found = list(drawn_commands.compare(server, peer, lines))
        self.assertEqual(found, [], "\n".join(map(drawn_commands.describe, found[:20])))

    def test_its_files_load(self):
        self.assert_files_keep_state(REDIS_8)

    def test_norn_follows_as_its_own_replica_does(self):
        primary, own = self.pair({}, REDIS_8, REDIS_8)
        norn = self.serve()
        with primary.wire() as wire:
            holdings.send(wire, holdings.CHOSEN + holdings.TIMED_FIELDS)
            self.attach(norn, primary.port)
            holdings.send(wire, holdings.drawn(1, 10_000, without="by-chance") + STATE + AS_THEY_CAME)
        self.await_offset(primary, own, norn)
        holdings.assert_same(norn, own)
        self.assertEqual(full_syncs(primary), 2)
        norn.ask("REPLICAOF", "NO", "ONE")
        self.assert_state(norn)

    def test_arrays_and_vector_sets_are_refused_by_name(self):
        for write, kind, name in ((("ARSET", "k", 0, "x"), "an array", "array"), (("VADD", "k", "VALUES", 2, 1, 1, "e"), "a vector set", "vectorset")):
            with self.subTest(kind):
                primary, norn = self.pair({}, REDIS_8, NORN)
                primary.ask(*write)
                wait_for(lambda n=norn: f'the key "k" is {kind}' in n.info("replication").get("master_link_error", ""), "the write is refused")
                norn.ask("REPLICAOF", HOST, primary.port)
                wait_for(lambda n=norn: "No copy of this primary can be read" in n.log(), "the copy is refused")
                for text in (norn.info("replication")["master_link_error"], norn.log()):
                    self.assertRegex(text, f'{kind} of Redis 8, .*the key "k" in database 0')
                self.assertEqual(full_syncs(primary), 2)
                self.assertIn(kind, str(self.serve().ask("RESTORE", "k", 0, primary.ask("DUMP", "k"))))
                said = subprocess.run([NORN, "--compare", f"{HOST}:{primary.port}", f"{HOST}:{norn.port}"], text=True, check=False,
                                      capture_output=True, timeout=120).stdout
                self.assertIn(f'type "{name}": norn lacks it. Keys: 1, such as "k"', said)
                self.assertIn(f'command "{write[0].lower()}": the new server lacks it', said)

    def test_replicas_follow_its_slot_migration_and_take_over(self):
        source, target = self.two_primaries(REDIS_8)
        left, arrived, slot = self.replica_of(source), self.replica_of(target), slot_of("{s}")
        leave_state(source)
        source.ask("SET", "stays", 1)
        target.ask("CLUSTER", "MIGRATION", "IMPORT", slot, slot)
        wait_for(lambda: target.ask("EXISTS", "{s}") == 1 and source.ask("DBSIZE") == 1, "the slot has moved")
        self.await_offset(source, left)
        self.await_offset(target, arrived)
        self.assertEqual([left.ask("DBSIZE"), arrived.ask("DBSIZE"), full_syncs(source), full_syncs(target)], [1, 1, 1, 1])
        self.await_agreement([source, target, left, arrived])
        self.assertEqual(arrived.ask("CLUSTER", "FAILOVER", "TAKEOVER"), "OK")
        wait_for(lambda: arrived.ask("EXISTS", "{s}") == 1, "it serves the slot")
        self.assert_state(arrived)


if __name__ == "__main__":
    unittest.main()
