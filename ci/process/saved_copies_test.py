#!/usr/bin/env python3
"""A durable copy is given up only after its successor is durable: slot moves, full syncs, restores and the removal of nodes."""

import glob
import itertools
import os
import shutil
import signal
import subprocess
import unittest

from cluster import ClusterCase, me, slot_of
from endpoints import pipeline
from harness import HOST, NORN, wait_for
from local_cluster import LocalCase, is_running
from slot_migration_test import migrations

SNAPSHOTS = {"save": "3600 1"}
LOG = {"appendonly": "yes"}
KEYS = [f"{{b}}{n}" for n in range(100)]
SLOT = slot_of("b")
TARGETS_KEY = next(key for key in map(str, itertools.count()) if slot_of(key) == 16383)


def saves(server):
    return int(server.info("persistence")["rdb_saves"])


def is_saved(server):
    fields = server.info("persistence")
    return fields["rdb_saves"] != "0" and (fields["rdb_bgsave_in_progress"], fields["rdb_changes_since_last_save"]) == ("0", "0")


def break_saves(server):
    os.makedirs(f"{server.folder}/temp-{server.pid}.rdb/in the way")


def mend_saves(server):
    shutil.rmtree(f"{server.folder}/temp-{server.pid}.rdb", ignore_errors=True)


class MoveCase(ClusterCase):
    def pair(self, source_flags, target_flags):
        """The source has KEYS, and both have saved."""
        self.flags = {}
        self.source, self.target = self.member(source_flags), self.member(target_flags)
        self.source.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16382)
        self.target.ask("CLUSTER", "ADDSLOTS", 16383)
        self.source.ask("CLUSTER", "MEET", HOST, self.target.port)
        self.await_ok([self.source, self.target])
        wait_for(lambda: me(self.source).epoch != me(self.target).epoch, "the epochs differ")
        self.assertEqual(self.source.ask("MSET", *(word for key in KEYS for word in (key, "v"))), "OK")
        for server in (self.source, self.target):
            if "save" in self.flags[server.port]:
                self.assertEqual(server.ask("SAVE"), "OK")

    def member(self, flags):
        server = self.node(flags=flags)
        self.flags[server.port] = flags
        return server

    def crash(self, *servers):
        for server in servers:
            server.process.kill()
        for server in servers:
            server.kill()
        started = [self.again(server, self.flags[server.port]) for server in servers]
        wait_for(lambda: all(isinstance(server.ask("DBSIZE"), int) for server in started), "they answer reads")
        return started

    def assert_syncs_target_log(self, move):
        """WAITAOF for an earlier write tells whether the log has been synced, which appendfsync no never does by itself."""
        self.pair(LOG, {**LOG, "appendfsync": "no"})
        with self.target.wire() as wire:
            self.assertEqual(wire.run("SET", TARGETS_KEY, "v"), "OK")
            self.assertEqual(wire.run("WAITAOF", 1, 0, 1), [0, 0])
            move()
            self.assertEqual(wire.run("WAITAOF", 1, 0, 1), [1, 0])

    def keys_at(self, server):
        return server.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT)


class WholeSlots(MoveCase):
    def begin(self):
        self.assertEqual(self.source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 8000, "NODE", me(self.target).id), "OK")

    def outcome(self):
        wait_for(lambda: migrations(self.source)[0]["state"] in ("success", "failed"), "the move ends")
        return migrations(self.source)[0]

    def move(self):
        self.begin()
        self.assertEqual(self.outcome()["state"], "success", migrations(self.source))

    def test_the_target_saves_once_before_it_takes_the_slots(self):
        self.pair(SNAPSHOTS, SNAPSHOTS)
        self.move()
        self.assertEqual(saves(self.target), 2)
        _, target = self.crash(self.source, self.target)
        self.assertEqual(self.keys_at(target), len(KEYS))

    def test_the_target_saves_the_last_keys_of_a_copy_too(self):
        self.pair(SNAPSHOTS, SNAPSHOTS)
        keys = [key for key in map(str, range(12000)) if slot_of(key) <= 8000]
        with self.source.wire() as wire:
            self.assertEqual(set(pipeline(wire, *(("SET", key, "v") for key in keys))), {"OK"})
        self.assertEqual(self.source.ask("SAVE"), "OK")
        self.move()
        _, target = self.crash(self.source, self.target)
        self.assertEqual(target.ask("DBSIZE"), len(keys) + len(KEYS))

    def test_a_target_with_save_points_saves_what_a_log_had(self):
        self.pair(LOG, SNAPSHOTS)
        self.move()
        _, target = self.crash(self.source, self.target)
        self.assertEqual(self.keys_at(target), len(KEYS))

    def test_a_target_syncs_its_log(self):
        self.assert_syncs_target_log(self.move)

    def test_a_replica_saves_for_a_primary_without_files(self):
        self.pair(SNAPSHOTS, {})
        replica = self.member(SNAPSHOTS)
        replica.ask("CLUSTER", "MEET", HOST, self.target.port)
        wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", me(self.target).id) == "OK", "the replica knows its primary")
        self.await_replicas([replica])
        self.await_agreement([self.source, self.target, replica])
        self.move()
        self.assertEqual((saves(self.target), os.path.exists(f"{self.target.folder}/dump.rdb")), (0, False))
        (replica,) = self.crash(replica)
        self.assertEqual(replica.info("persistence")["rdb_last_load_keys_loaded"], str(len(KEYS)))

    def test_the_slots_stay_while_the_target_cannot_save(self):
        self.pair(SNAPSHOTS, SNAPSHOTS)
        break_saves(self.target)
        self.begin()
        outcome = self.outcome()
        mend_saves(self.target)
        self.assertEqual((outcome["state"], "cannot save" in outcome["message"]), ("failed", True), outcome)
        self.assertEqual(self.source.ask("GET", KEYS[0]), b"v")

    def test_clients_write_while_the_target_waits_for_its_turn_to_save(self):
        self.pair(SNAPSHOTS, SNAPSHOTS)
        with self.target.wire() as backup:
            self.assertEqual(backup.run("SNAPSHOT", "PREPARE"), 0)
            self.begin()
            wait_for(lambda: migrations(self.source)[0]["state"] not in ("connecting", "snapshotting"), "the keys are copied")
            self.assertEqual(self.source.ask("SET", "{b}late", "v"), "OK")
            self.assertEqual(self.source.ask("SAVE"), "OK")
            backup.run("SNAPSHOT", "DROP")
        self.assertEqual(self.outcome()["state"], "success")
        _, target = self.crash(self.source, self.target)
        self.assertEqual(self.keys_at(target), len(KEYS) + 1)


class KeyByKey(MoveCase):
    def open(self, slot=SLOT):
        self.assertEqual(self.target.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", me(self.source).id), "OK")
        self.assertEqual(self.source.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", me(self.target).id), "OK")

    def migrate(self):
        self.assertEqual(self.source.ask("MIGRATE", HOST, self.target.port, "", 0, 20000, "KEYS", *KEYS), "OK")

    def close(self, slot=SLOT):
        for server in (self.target, self.source):
            self.assertEqual(server.ask("CLUSTER", "SETSLOT", slot, "NODE", me(self.target).id), "OK")

    def test_a_save_at_the_source_waits_for_one_at_the_target(self):
        self.pair(SNAPSHOTS, SNAPSHOTS)
        self.open()
        self.migrate()
        self.assertEqual(self.source.ask("SAVE"), "OK")
        _, target = self.crash(self.source, self.target)
        self.assertEqual(self.keys_at(target), len(KEYS))

    def test_the_source_keeps_its_old_snapshot_if_the_target_cannot_save(self):
        self.pair(SNAPSHOTS, SNAPSHOTS)
        self.open()
        self.migrate()
        self.target.kill()
        for _ in range(2):
            self.assertEqual(self.source.ask("SAVE"), "OK")
        (aside,) = glob.glob(f"{self.source.folder}/dump.rdb.aside-*")
        checked = subprocess.run([NORN, "--check", aside], capture_output=True, text=True, timeout=60, check=True)
        self.assertIn(f"{len(KEYS)} keys", checked.stdout)

    def test_a_single_slot_is_saved_before_it_is_taken(self):
        self.pair(SNAPSHOTS, SNAPSHOTS)
        self.open()
        self.migrate()
        self.close()
        _, target = self.crash(self.source, self.target)
        self.assertEqual(self.keys_at(target), len(KEYS))

    def test_a_slot_is_not_taken_by_a_node_that_cannot_save_it(self):
        self.pair(SNAPSHOTS, SNAPSHOTS)
        self.open()
        self.migrate()
        break_saves(self.target)
        reply = self.target.ask("CLUSTER", "SETSLOT", SLOT, "NODE", me(self.target).id)
        mend_saves(self.target)
        self.assertIn("Can't save", str(reply))

    def test_many_slots_share_few_saves(self):
        self.pair(SNAPSHOTS, SNAPSHOTS)
        for slot in range(SLOT - 60, SLOT + 1):
            self.open(slot)
            if slot == SLOT:
                self.migrate()
            self.close(slot)
        wait_for(lambda: is_saved(self.target), "the last save")
        uptime_s = int(self.target.info("server")["uptime_in_seconds"])
        self.assertLessEqual(saves(self.target), uptime_s + 4)
        _, target = self.crash(self.source, self.target)
        self.assertEqual(self.keys_at(target), len(KEYS))

    def test_keys_leave_a_log_only_for_a_synced_one(self):
        self.assert_syncs_target_log(lambda: (self.open(), self.migrate()))

    def test_keys_that_leave_a_log_are_saved_while_the_slot_is_open(self):
        self.pair(LOG, SNAPSHOTS)
        self.open()
        self.migrate()
        wait_for(lambda: is_saved(self.target), "the target saves")
        _, target = self.crash(self.source, self.target)
        self.assertEqual(self.keys_at(target), len(KEYS))

    def test_two_nodes_that_exchange_keys_do_not_wait_for_each_other(self):
        self.pair(SNAPSHOTS, SNAPSHOTS)
        self.open()
        self.migrate()
        self.assertEqual(self.source.ask("CLUSTER", "SETSLOT", 16383, "IMPORTING", me(self.target).id), "OK")
        self.assertEqual(self.target.ask("CLUSTER", "SETSLOT", 16383, "MIGRATING", me(self.source).id), "OK")
        self.assertEqual(self.source.ask("SAVE"), "OK")
        wait_for(lambda: is_saved(self.target), "the target saves")
        self.assertEqual(glob.glob(self.path("*", "*.aside-*")), [])


class Copies(MoveCase):
    def standalone(self, name, flags):
        os.makedirs(self.path(name), exist_ok=True)
        return self.start({"save": "", "repl-diskless-sync-delay": "0", **flags}, folder=self.path(name))

    def filled(self):
        server = self.standalone("filled", {})
        server.ask("DEBUG", "POPULATE", 1000)
        return server

    def test_a_full_sync_is_saved_only_with_save_points(self):
        follow = {"replicaof": f"{HOST} {self.filled().port}"}
        saving, plain = self.standalone("saving", {**SNAPSHOTS, **follow}), self.standalone("plain", follow)
        self.await_replicas([saving, plain])
        wait_for(lambda: is_saved(saving), "the copy is saved")
        saving.kill()
        self.assertEqual((self.standalone("saving", {}).ask("DBSIZE"), saves(plain)), (1000, 0))

    def test_the_save_of_a_full_sync_is_retried(self):
        replica = self.standalone("replica", SNAPSHOTS)
        break_saves(replica)
        self.addCleanup(mend_saves, replica)
        replica.ask("REPLICAOF", HOST, self.filled().port)
        wait_for(lambda: replica.info("persistence")["rdb_last_bgsave_status"] == "err", "the save fails")
        self.assertNotEqual(replica.info("persistence")["rdb_changes_since_last_save"], "0")
        mend_saves(replica)
        wait_for(lambda: is_saved(replica), "the next try")

    def restore(self, target):
        backup = self.path("backup")
        subprocess.run([NORN, "--backup", f"{HOST}:{self.filled().port}", backup], capture_output=True, timeout=60, check=True)
        return subprocess.run([NORN, "--restore", f"{HOST}:{target.port}", backup], capture_output=True, text=True, timeout=60, check=False)

    def test_a_restore_ends_after_the_save(self):
        target = self.standalone("target", SNAPSHOTS)
        self.assertEqual(self.restore(target).returncode, 0)
        target.kill()
        self.assertEqual(self.standalone("target", {}).ask("DBSIZE"), 1000)

    def test_a_restore_fails_if_the_target_cannot_save(self):
        target = self.standalone("target", SNAPSHOTS)
        break_saves(target)
        done = self.restore(target)
        mend_saves(target)
        self.assertEqual((done.returncode != 0, "not on its disk" in done.stdout + done.stderr), (True, True), done)

    def test_a_primary_saves_when_its_replica_is_removed(self):
        self.pair(SNAPSHOTS, {})
        replica = self.member(SNAPSHOTS)
        replica.ask("CLUSTER", "MEET", HOST, self.source.port)
        wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", me(self.source).id) == "OK", "the replica knows its primary")
        self.await_replicas([replica])
        self.await_agreement([self.source, self.target, replica])
        self.source.ask("SET", "{b}late", "v")
        wait_for(lambda: me(replica).id in str(self.source.ask("CLUSTER", "SLOTS")), "clients are told of the replica")
        self.assertEqual(self.source.ask("CLUSTER", "FORGET", me(replica).id), "OK")
        wait_for(lambda: is_saved(self.source), "the primary saves")


class Controller(LocalCase):
    def test_a_drained_node_leaves_after_its_successor_has_saved(self):
        flags = {"elastic-shards": "1..1", "elastic-replicas": "1", "elastic-shrink-after": "1", "cluster-node-timeout": "2000"}
        parent = self.start(flags)
        parent.await_rest(1)
        self.assertEqual(parent.ask("MSET", *(word for key in KEYS for word in (key, "v"))), "OK")
        self.assertEqual(parent.ask("SAVE"), "OK")
        for name in ("node-0", "node-1"):
            self.assertEqual(parent.ask("CLUSTER", "ELASTIC", "DRAIN", name), "OK")
            wait_for(lambda: (status := parent.status()).get("draining") == "" and status["state"] == "steady", "the drain ends", 60)
        pids = [parent.pid] + [pid for pid, _ in parent.nodes().values()]
        os.kill(parent.pid, signal.SIGSTOP)  # so that it starts no node again
        for pid in pids[1:]:
            os.kill(pid, signal.SIGKILL)
        parent.kill()
        wait_for(lambda: not any(map(is_running, pids)), "all processes end")
        parent = self.start(flags)
        wait_for(lambda: parent.ask("DBSIZE") == len(KEYS), "the saved keys are served")


if __name__ == "__main__":
    unittest.main()
