"""A node that writes its final snapshot still answers, unlike Valkey. It must neither keep its shard down nor become its primary."""

import contextlib
import fcntl
import os
import signal
import unittest

from cluster import me
from endpoints import pipeline
from harness import HOST, NORN, wait_for
from planned_stops_test import SYNC, StopCase
from replication import linked
from statuses import address, run_status
from wire import encode

QUICK = {"cluster-node-timeout": "2000"}


def is_member(replica):
    return replica.info("replication").get("sync_member") == "1"


class FinalSave(StopCase):
    @contextlib.contextmanager
    def hanging_save(self, server, *args, exits=True):
        """Shuts the server down. A lease on its temporary file blocks the final snapshot until the end of the `with`."""
        wait_for(lambda: server.info("persistence")["rdb_bgsave_in_progress"] == "0" and server.ask("SAVE") == "OK", "no save runs")
        lease = os.open(f"{server.folder}/temp-{server.pid}.rdb", os.O_RDONLY | os.O_CREAT, 0o600)
        try:
            fcntl.fcntl(lease, fcntl.F_SETSIG, signal.SIGURG)  # which is ignored, unlike SIGIO
            fcntl.fcntl(lease, fcntl.F_SETLEASE, fcntl.F_RDLCK)
            with server.wire() as wire:
                wire.send(encode(["SHUTDOWN", *args]))
                wait_for(lambda: "Saving the final RDB snapshot" in server.log(), "the final save begins")
                yield
        finally:
            os.close(lease)
        if exits:
            self.assertEqual(server.wait_exit(), 0)

    def test_a_primary_gives_way_to_its_replica(self):
        primary, replica, _ = self.shard(QUICK, witness=True)
        with self.hanging_save(primary, "NOW"):
            wait_for(lambda: replica.ask("APPEND", "k", "") == 1, "the replica takes writes", 15)
            wait_for(lambda: primary.info("cluster")["cluster_recovery_wait"] == "shutdown", "the old primary no longer stands")
            self.assertEqual(replica.ask("SET", "late", "1"), "OK")
            wait_for(lambda: primary.ask("DBSIZE") == 2, "it follows its successor, since the stop may yet be aborted")

    def test_a_replica_that_returns_during_the_save_waits_for_its_primary(self):
        primary, replica, _ = self.shard({**QUICK, "appendonly": "yes"}, witness=True)
        self.terminate(replica)
        wait_for(lambda: primary.ask("SET", "late", "1") == "OK", "the primary writes alone")
        with self.hanging_save(primary):
            replica = self.again(replica, self.flags)
            wait_for(lambda: "Can't SYNC while shutting down" in replica.log(), "the replica is refused")
        wait_for(lambda: replica.info("cluster")["cluster_recovery_wait"] == "primary", "the replica waits")
        primary = self.again(primary, self.flags)
        wait_for(lambda: primary.ask("APPEND", "late", "") == 1, "the primary serves with all its writes")

    def test_a_refused_replica_syncs_once_the_shutdown_is_aborted(self):
        primary, replica, _ = self.shard({**QUICK, "appendonly": "yes"}, witness=True)
        self.terminate(replica)
        wait_for(lambda: primary.ask("SET", "late", "1") == "OK", "the primary writes alone")
        with primary.wire() as wire:
            with self.hanging_save(primary, exits=False):
                replica = self.again(replica, self.flags)
                wait_for(lambda: "Can't SYNC while shutting down" in replica.log(), "the replica is refused")
                wire.send(encode(["SHUTDOWN", "ABORT"]))
                wait_for(lambda: "Shutdown manually aborted" in primary.log(), "the abort is noted")
            self.assertEqual(wire.read_raw(), b"+OK\r\n")
        wait_for(lambda: linked(replica) and replica.ask("DBSIZE") == primary.ask("DBSIZE"), "the replica has synced")

    def test_a_replica_does_not_replace_a_killed_primary(self):
        primary, replica, _ = self.shard({**QUICK, "appendonly": "yes"}, witness=True)
        wait_for(lambda: replica.info("persistence")["aof_rewrite_in_progress"] == "0", "the replica's log has the copy")
        with self.hanging_save(replica):
            self.assertEqual(primary.ask("SET", "late", "1"), "OK")
            primary.kill()
            wait_for(lambda: "unable to failover: This replica is shutting down" in replica.log(), "the replica says why it waits")
            self.assertIn("shutting down", str(replica.ask("CLUSTER", "FAILOVER", "FORCE")))
            self.assertFalse(me(replica).is_primary())
            self.assertIn(f"{address(replica)} is shutting down", " ".join(run_status(address(replica)).stdout.split()))
        primary = self.again(primary, self.flags)
        wait_for(lambda: primary.ask("APPEND", "late", "") == 1, "the primary serves alone, with all its writes")

    def test_a_replica_leaves_its_place_in_the_in_sync_set_to_another(self):
        primary, *replicas = self.shard({**QUICK, **SYNC}, paths=(NORN,) * 3)
        wait_for(lambda: all(server.info("cluster")["cluster_votes_needed"] == "2" for server in replicas), "all three vote")
        wait_for(lambda: sum(map(is_member, replicas)) == 1, "one replica is in the set")
        spare, member = sorted(replicas, key=is_member)
        with self.hanging_save(member):
            wait_for(lambda: is_member(spare) and not is_member(member), "the other replica has replaced it", 10)
            self.assertEqual(primary.ask("SET", "late", "1"), "OK")
            primary.kill()
            wait_for(lambda: spare.ask("APPEND", "late", "") == 1, "it takes over with all writes", 15)

    def test_wait_does_not_count_a_replica_for_writes_that_its_snapshot_lacks(self):
        primary, replica, _ = self.shard(QUICK, witness=True)
        with primary.wire() as wire:
            self.assertEqual(pipeline(wire, ("SET", "early", "1"), ("WAIT", 1, 5000)), ["OK", 1])
            with self.hanging_save(replica):
                self.assertEqual(pipeline(wire, ("SET", "late", "1"), ("WAIT", 1, 1500)), ["OK", 0])
                self.assertEqual(replica.ask("DBSIZE"), 3)

    def test_outside_a_cluster_a_replica_is_not_promoted(self):
        os.mkdir(self.path("replica"))
        primary = self.start()
        replica = self.start({"replicaof": f"{HOST} {primary.port}", "save": "3600 1"}, folder=self.path("replica"))
        wait_for(lambda: linked(replica), "the replica has synced")
        self.assertEqual(replica.info("replication")["slave_priority"], "100")
        with self.hanging_save(replica):
            self.assertEqual(replica.info("replication")["slave_priority"], "0")
            self.assertIn("shutting down", str(replica.ask("REPLICAOF", "NO", "ONE")))
            self.assertEqual(primary.ask("FAILOVER"), "OK")
            wait_for(lambda: "this replica is shutting down" in primary.log(), "the failover is refused")
            wait_for(lambda: primary.ask("SET", "k", "1") == "OK", "the primary serves on")


if __name__ == "__main__":
    unittest.main()
