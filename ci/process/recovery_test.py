"""The recipes of server/manual/recovery.md, with real processes."""

import contextlib
import glob
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

from cluster import ClusterCase, cluster_info, me, nodes_of
from explain_test import NORN_SIM
from guide_page import blocks
from harness import HOST, ROOT, wait_for

MANUAL = os.path.join(ROOT, "server", "manual", "recovery.md")
QUICK = {"cluster-node-timeout": "1000"}


def recipe(*headings):
    """Returns the page's commands under these headings, line by line."""
    with open(MANUAL, encoding="utf-8") as file:
        return [line for block in blocks(file.read()) if block.heading in headings for line in block.commands.splitlines()]


def is_error(reply, code):
    return str(reply).startswith(code)


def simulated_log(scenario, seed):
    with tempfile.NamedTemporaryFile("r") as log:
        subprocess.run([NORN_SIM, "run", scenario, "--seed", str(seed), "--log", log.name], cwd=ROOT, check=True, capture_output=True, timeout=120)
        return log.read()


class SilentPartition(unittest.TestCase):
    def test_a_replica_with_an_overdue_acknowledgement_waits_for_its_killed_primary(self):
        scenario = "scenarios/regress/silent_replica.script.toml"
        self.expect_short_outage_without_loss(scenario)
        for seed in range(1, 5):
            with self.subTest(seed):
                log = simulated_log(scenario, seed)
                healed_s = float(re.search(r"(\S+) drill at node0: \S+ cut", log)[1]) + 5
                # The replica may win once the cut has healed, if the killed process's last bytes reach it then.
                [resumed_s] = re.findall(r"(\S+) node\d (?:Failover election won|Confirmed as primary)", log)
                self.assertGreater(float(resumed_s), healed_s)

    def test_a_replica_whose_link_stays_open_waits_for_its_killed_primary(self):
        self.expect_short_outage_without_loss("scenarios/regress/replica_cut_off_before_the_kill.script.toml")

    def expect_short_outage_without_loss(self, scenario):
        """The primary is down for 4 s of simulated time."""
        output = subprocess.run([NORN_SIM, "run", scenario, "--seeds", "1..6"], cwd=ROOT, check=True, capture_output=True, text=True,
                                timeout=120).stdout
        results = re.findall(r"outage_s=([\d.]+) lost=(\d+)", output)
        self.assertEqual([lost for _, lost in results], ["0"] * 6)
        self.assertLess(max(float(outage) for outage, _ in results), 7)


class DoubleFailure(unittest.TestCase):
    def test_a_successor_restarts_with_all_that_its_predecessor_had_saved(self):
        log = simulated_log("scenarios/regress/successor_crashes_before_its_save_point.script.toml", 1)
        promoted_at, restarted_at = map(int, re.findall(r"node5 Term \d+ of shard \w+ begins at offset (\d+)", log))
        self.assertGreaterEqual(restarted_at, promoted_at)


class Recovery(ClusterCase):
    def with_witness(self):
        timeout = {"cluster-node-timeout": "2000"}
        self.data_flags = {**timeout, "target-sync-replicas": "1", "appendonly": "yes", "appendfsync": "always"}
        witness = self.node(flags={**timeout, "cluster-witness": "yes"})
        primary, replica = self.pair(self.data_flags)
        primary.ask("CLUSTER", "MEET", HOST, str(witness.port))
        wait_for(lambda: replica.info("replication")["sync_member"] == "1", "the replica is in the set")

        def votes():
            with open(f"{replica.folder}/nodes.conf", encoding="utf-8") as file:
                return f",v{me(witness).id}:1" in file.read()
        wait_for(votes, "the witness is in the voter table")
        wait_for(lambda: primary.ask("SET", "k", "kept") == "OK", "it takes writes")
        return primary, replica, witness

    def restart(self, server, more=None):
        return self.again(server, {**self.data_flags, **(more or {})})

    def pair(self, flags):
        primary, replica = self.node(flags=flags), self.node(flags=flags)
        primary.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        primary.ask("CLUSTER", "MEET", HOST, str(replica.port))
        wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", me(primary).id) == "OK", "the replica knows its primary")
        wait_for(lambda: primary.ask("SET", "k", "kept") == "OK", "it takes writes")
        wait_for(lambda: replica.ask("DBSIZE") == 1, "the replica has the key")
        return primary, replica

    def test_with_a_witness_any_node_may_fail(self):
        primary, replica, witness = self.with_witness()
        self.assertEqual([server.info("cluster")["cluster_witness"] for server in (primary, witness)], ["0", "1"])
        primary.kill()
        wait_for(lambda: replica.ask("GET", "k") == b"kept", "the replica serves")
        primary = self.restart(primary)
        wait_for(lambda: replica.info("replication")["sync_replicas"] == "1", "the old primary is in the set")
        wait_for(lambda: not re.search(b"fail|disconnected", replica.ask("CLUSTER", "NODES")), "and answers on the bus")
        witness.kill()
        wait_for(lambda: re.search(b"fail", replica.ask("CLUSTER", "NODES")), "the witness is missed")
        wait_for(lambda: replica.ask("SET", "k", "later") == "OK", "the old primary grants the lease")

    def test_the_last_node_goes_on_only_after_a_takeover(self):
        primary, replica, witness = self.with_witness()
        witness.kill()
        primary.kill()
        replica.ask("CLUSTER", "FAILOVER", "FORCE")
        time.sleep(1)
        self.assertFalse(me(replica).is_primary())
        self.follow_lines(recipe("1. Make a survivor the primary", "2. Forget the lost nodes"), {7002: replica.port})
        wait_for(lambda: replica.ask("APPEND", "k", "!") == 5, "it takes writes")
        self.assertIn("without the agreement of a majority", replica.log())

    def test_a_primary_without_a_majority_ends_its_set_only_after_a_takeover(self):
        primary, replica, witness = self.with_witness()
        witness.kill()
        replica.kill()
        wait_for(lambda: primary.info("replication")["sync_state"] != "ok", "it misses them")
        self.assertEqual(primary.ask("CONFIG", "SET", "target-sync-replicas", "0"), "OK")
        wait_for(lambda: cluster_info(primary)["cluster_state"] == "fail", "its lease ends")
        self.assertRegex(str(primary.ask("SET", "other", "1")), "^(CLUSTERDOWN|UNCOMMITTED)", primary.log())
        self.follow_lines(recipe("1. Make a survivor the primary", "2. Forget the lost nodes"), {7002: primary.port})
        wait_for(lambda: primary.ask("APPEND", "k", "!") == 5, "it takes writes")
        wait_for(lambda: "sync_set" not in primary.info("replication"), "the set has ended")

    def test_a_primary_with_a_majority_refuses_a_takeover(self):
        primary, _, _ = self.with_witness()
        self.assertTrue(is_error(primary.ask("CLUSTER", "FAILOVER", "TAKEOVER"), "ERR You should send"))

    def test_a_backup_is_restored(self):
        primary, replica, _ = self.with_witness()
        backup = self.path("backup.rdb")
        subprocess.run(["redis-cli", "-p", str(primary.port), "--rdb", backup], capture_output=True, timeout=60, check=True)
        self.assertEqual(primary.ask("SET", "k", "after the backup"), "OK")
        for server in (replica, primary):
            subprocess.run(["redis-cli", "-p", str(server.port), "SHUTDOWN", "NOW"], capture_output=True, timeout=60, check=False)
            server.wait_exit()
            shutil.rmtree(f"{server.folder}/appendonlydir")
            for name in ("dump.rdb", "nodes.conf.data-id"):
                with contextlib.suppress(FileNotFoundError):
                    os.remove(f"{server.folder}/{name}")
        shutil.copy(backup, f"{primary.folder}/dump.rdb")
        primary, replica = self.restart(primary), self.restart(replica)
        wait_for(lambda: primary.ask("GET", "k") == b"kept" and replica.ask("DBSIZE") == 1, "both have the backup")

    def test_a_primary_that_gave_its_slots_away_is_forgotten_at_once(self):
        stays, leaves = self.node(flags=QUICK), self.node(flags=QUICK)
        stays.ask("CLUSTER", "ADDSLOTSRANGE", "1", "16383")
        leaves.ask("CLUSTER", "ADDSLOTS", "0")
        leaves.ask("CONFIG", "SET", "cluster-allow-replica-migration", "no")
        stays.ask("CLUSTER", "MEET", HOST, str(leaves.port))
        self.await_ok([stays, leaves])
        wait_for(lambda: stays.ask("SET", "k", "v") == "OK", "it takes writes")
        stays.ask("CLUSTER", "SETSLOT", "0", "IMPORTING", me(leaves).id)
        for server in (stays, leaves):
            self.assertEqual(server.ask("CLUSTER", "SETSLOT", "0", "NODE", me(stays).id), "OK")
        self.assertEqual(stays.ask("CLUSTER", "FORGET", me(leaves).id), "OK")
        leaves.kill()
        time.sleep(1.5)
        self.assertEqual((len(nodes_of(stays)), stays.ask("SET", "k", "w")), (1, "OK"))

    def test_an_empty_primary_waits_for_a_replica_that_answers(self):
        flags = {**QUICK, "cluster-replica-no-failover": "yes", "appendonly": "yes", "target-sync-replicas": "0"}
        primary, replica = self.pair(flags)
        primary.kill()
        shutil.rmtree(f"{primary.folder}/appendonlydir")
        primary = self.again(primary, flags)
        primary.kill()  # its new log is no data either
        primary = self.again(primary, flags)
        wait_for(lambda: "started without its data and serves nothing" in primary.log(), "it says why it waits")
        self.assertTrue(is_error(primary.ask("GET", "k"), "CLUSTERDOWN"))
        self.assertEqual(replica.ask("CLUSTER", "FAILOVER", "FORCE"), "OK")
        wait_for(lambda: replica.ask("GET", "k") == b"kept" and primary.ask("DBSIZE") == 1, "the replica leads")

    def test_a_member_that_returns_late_saves_its_keys_aside_once(self):
        flags = {**QUICK, "appendonly": "yes"}
        primary, replica = self.pair(flags)
        replica.suspend()
        self.addCleanup(replica.process.send_signal, signal.SIGCONT)
        primary.kill()
        shutil.rmtree(f"{primary.folder}/appendonlydir")
        primary = self.again(primary, flags)
        wait_for(lambda: str(primary.ask("CLUSTER", "FAILOVER", "FORCE")).startswith("OK"), "it takes the order")
        wait_for(lambda: primary.ask("MSET", "{n}1", "1", "{n}2", "2") == "OK", "it serves")
        replica.process.send_signal(signal.SIGCONT)
        wait_for(lambda: replica.ask("DBSIZE") == 2, "the replica has the new data")
        replica.kill()
        replica = self.again(replica, flags)
        self.await_replicas([replica])
        (aside,) = glob.glob(f"{replica.folder}/dump.rdb.aside-*")
        os.makedirs(self.path("aside"))
        shutil.copy(aside, self.path("aside", "dump.rdb"))
        self.assertEqual(self.start({}, folder=self.path("aside")).ask("GET", "k"), b"kept")

    def test_a_replica_that_was_down_saves_aside_what_an_old_snapshot_lacks(self):
        flags = {**QUICK, "save": "3600 1", "target-sync-replicas": "0"}
        primary, replica = self.pair(flags)
        self.assertEqual((primary.ask("SAVE"), primary.ask("SET", "later", "1")), ("OK", "OK"))
        wait_for(lambda: replica.ask("DBSIZE") == 2, "the replica has both keys")
        self.ends_well(replica)
        primary.kill()
        primary = self.again(primary, flags)
        wait_for(lambda: primary.ask("GET", "k") == b"kept", "it serves the snapshot")
        self.assertIn("may have later writes", primary.log())
        replica = self.again(replica, flags)
        wait_for(lambda: replica.ask("DBSIZE") == 1, "the replica has copied")
        self.assertEqual(len(glob.glob(f"{replica.folder}/dump.rdb.aside-*")), 1)

    def test_a_replica_resumes_although_it_starts_seconds_after_its_primary(self):
        flags = {**QUICK, "save": "3600 1", "repl-backlog-ttl": "60", "shutdown-on-sigterm": "now"}
        primary, replica = self.pair(flags)
        for server in (replica, primary):
            self.ends_well(server)
        primary = self.again(primary, flags)
        wait_for(lambda: primary.ask("GET", "k") == b"kept", "it serves")
        replica = self.again(replica, flags)
        self.await_replicas([replica])
        self.assertEqual((primary.info("stats")["sync_full"], glob.glob(f"{replica.folder}/*.aside-*")), ("0", []))


if __name__ == "__main__":
    unittest.main()
