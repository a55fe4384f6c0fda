"""Each case of server/manual/recovery.md: --status names it, and after the commands that it prints the shard serves."""

import concurrent.futures
import fcntl
import glob
import os
import re
import shutil
import signal
import subprocess
import time
import unittest

from harness import HOST, wait_for
from statuses import StatusCase, address, codes, run_status

SNAPSHOTS = {"save": "3600 1"}
SYNC = {"target-sync-replicas": "1", **SNAPSHOTS}


class Advice(StatusCase):
    def filled(self, flags=None):
        primary, replica, witness = self.shard(flags)
        wait_for(lambda: primary.ask("SET", "k", "kept") == "OK", "it takes writes")
        for server in (primary, replica):
            self.save(server, 1)
        self.await_status(witness, lambda status: status["verdict"] == "healthy" and status["votes"]["total"] == 3)
        return primary, replica, witness

    def save(self, server, keys):
        wait_for(lambda: f"keys={keys}," in server.info("keyspace").get("db0", "") and server.ask("SAVE") == "OK", "it has saved")

    def follow(self, server, code):
        """Waits for that problem, and runs the printed commands."""
        self.await_status(server, lambda status: status["verdict"] == "down" and any(one["code"] == code and one["commands"] for one in status["problems"]))
        text = run_status(address(server)).stdout
        self.assertIn("That can lose", " ".join(text.split()))
        commands = re.findall(r"^ {9}(\S.*)$", text.split("\n\n")[1], re.M)
        self.assertTrue(commands, text)
        subprocess.run(["bash", "-e", "-c", "\n".join(commands)], capture_output=True, timeout=60, check=True)

    def assert_serves(self, server, value=b"kept"):
        self.await_status(server, lambda status: status["verdict"] != "down" and status["shards"][0]["nodes"][0] == address(server))
        wait_for(lambda: server.ask("SET", "new", "1") == "OK", "it takes writes")
        self.assertEqual(server.ask("GET", "k"), value)

    def assert_all_slots_serve(self, server):
        self.await_status(server, lambda status: status["verdict"] == "healthy")
        for key in ("b", "c", "a"):  # one in each third of the slots
            done = subprocess.run(["redis-cli", "-c", "-h", HOST, "-p", str(server.port), "SET", key, "1"], capture_output=True, timeout=20, check=True)
            self.assertEqual(done.stdout, b"OK\n")

    def test_the_zone_of_all_primaries_is_lost(self):
        servers = self.zoned(2)
        self.assertIn("Losing zone a would stop shards 1, 2, 3: 6 votes would be left, and 8 are needed.", run_status(address(servers[8])).stdout)
        wait_for(lambda: servers[8].info("cluster")["cluster_fatal_zones"] == "1", "INFO counts the zone")
        for server in servers[:3]:
            server.process.kill()
        wait_for(lambda: "reaches no majority: 6 of 15 votes" in servers[8].log(), "the log names the votes")
        self.follow(servers[8], "no-majority")
        self.assert_all_slots_serve(servers[8])

    def test_only_a_replica_is_left(self):
        primary, replica, witness = self.filled(SYNC)
        witness.kill()
        primary.kill()
        self.follow(replica, "no-majority")
        self.assert_serves(replica)

    def test_only_the_primary_is_left(self):
        primary, replica, witness = self.filled(SYNC)
        witness.kill()
        replica.kill()
        self.follow(primary, "no-majority")
        self.assert_serves(primary)

    def test_the_primary_is_lost_after_the_witness_has_lost_its_vote(self):
        primary, replica, witness = self.filled()
        witness.kill()
        self.await_status(replica, lambda status: status["nodes"][2]["votes"] == 0)
        primary.kill()
        self.follow(self.restart(witness), "no-majority")
        self.assert_serves(replica)

    def test_too_few_replicas(self):
        primary, replica, witness = self.filled({**SYNC, "min-sync-replicas": "1"})
        replica.kill()
        self.follow(witness, "too-few-replicas")
        self.assert_serves(primary)

    def test_no_member_has_all_writes(self):
        primary, replica, witness = self.filled(SYNC)
        primary.ask("SET", "k", "later")
        self.save(replica, 1)
        for server in (primary, replica):
            server.process.kill()
        for server in (primary, replica):
            server.kill()
        replica, primary = self.restart(replica), self.restart(primary)
        self.await_status(witness, lambda status: all(node["state"] == "up" for node in status["nodes"]))
        self.follow(witness, "may-lack-writes")
        self.assert_serves(replica, b"later")

    def test_a_restarted_replica_waits_for_its_primary_whose_keys_are_then_set_aside(self):
        primary, replica, witness = self.filled(SNAPSHOTS)
        replica.kill()
        primary.ask("SET", "late", "1")
        self.save(primary, 2)
        primary.kill()
        replica = self.restart(replica)
        self.follow(witness, "awaits-primary")
        self.assert_serves(replica)
        primary = self.restart(primary)
        self.await_status(witness, lambda status: codes(status) == ["aside-files"])
        os.mkdir(self.path("outside"))
        shutil.move(glob.glob(f"{primary.folder}/*.aside-*")[0], self.path("outside", "dump.rdb"))
        self.assertEqual(self.start(folder=self.path("outside")).ask("GET", "late"), b"1")
        self.await_status(witness, lambda status: status["verdict"] == "healthy")

    def test_a_replica_has_missed_too_much(self):
        primary, replica, witness = self.filled({"cluster-replica-validity-factor": "1", "repl-ping-replica-period": "1"})
        replica.ask("CONFIG", "SET", "primaryuser", "unknown", "primaryauth", "wrong")
        primary.ask("CLIENT", "KILL", "TYPE", "replica")
        primary.ask("SET", "late", "1")
        self.await_status(witness, lambda status: codes(status) == ["link-down"])
        time.sleep(5)  # the data ages
        primary.kill()
        self.follow(witness, "data-too-old")
        self.assert_serves(replica)

    def test_a_replica_may_not_fail_over(self):
        primary, replica, witness = self.filled({"cluster-replica-no-failover": "yes"})
        self.assertIn(f"It would not survive the loss of node {address(primary)}.", self.status(address(witness))["summary"])
        primary.kill()
        self.follow(witness, "no-failover")
        self.assert_serves(replica)

    def test_an_empty_primary_waits_for_a_member_that_is_ahead(self):
        primary, replica, witness = self.filled({"cluster-replica-no-failover": "yes"})
        primary.kill()
        os.remove(f"{primary.folder}/dump.rdb")
        self.restart(primary)
        self.follow(witness, "member-ahead")
        self.assert_serves(replica)

    def test_an_empty_primary_waits_for_a_silent_member(self):
        # For a member without files the wait would end after a second.
        primary, replica, witness = self.filled({**SNAPSHOTS, "cluster-node-timeout": "15000", "target-sync-replicas": "0"})
        replica.kill()
        primary.kill()
        os.remove(f"{primary.folder}/dump.rdb")
        primary = self.restart(primary)
        self.follow(witness, "awaits-member")
        self.assert_serves(primary, None)

    def test_a_primary_waits_for_a_member_that_loads(self):
        primary, replica, witness = self.filled({**SNAPSHOTS, "cluster-node-timeout": "15000", "target-sync-replicas": "0"})
        replica.kill()
        primary.kill()
        # Opening a file waits while another process holds a lease on it.
        self.addCleanup(signal.signal, signal.SIGIO, signal.signal(signal.SIGIO, signal.SIG_IGN))
        with concurrent.futures.ThreadPoolExecutor() as pool, open(f"{replica.folder}/dump.rdb", "rb") as snapshot:
            fcntl.fcntl(snapshot, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            pool.submit(self.restart, replica)
            self.await_status(witness, lambda status: "loading" in codes(status))
            primary = self.restart(primary)
            self.follow(witness, "awaits-member")
            self.assert_serves(primary)

    def test_a_disk_takes_no_snapshot(self):
        primary, _, witness = self.filled({**SNAPSHOTS, "cluster-replica-no-failover": "yes"})
        os.remove(f"{primary.folder}/dump.rdb")
        os.mkdir(f"{primary.folder}/dump.rdb")
        self.addCleanup(os.rmdir, f"{primary.folder}/dump.rdb")
        primary.ask("BGSAVE")
        self.follow(witness, "disk-stalled")
        self.assert_serves(primary)

    def test_a_shard_has_lost_all_its_copies(self):
        servers = self.zoned(1)
        lost = self.status(address(servers[0]))["shards"][2]["nodes"]
        for server in servers:
            if address(server) in lost:
                server.process.kill()
        self.follow(servers[0], "no-copy")
        self.assert_all_slots_serve(servers[0])

    def test_a_replica_outside_a_cluster_has_lost_its_primary(self):
        primary = self.node(flags={"cluster-enabled": "no"})
        replica = self.node(flags={"cluster-enabled": "no", "replicaof": f"{HOST} {primary.port}"})
        primary.ask("SET", "k", "kept")
        self.save(replica, 1)
        self.assertEqual([node["role"] for node in self.status(f"localhost:{replica.port}")["nodes"]], ["primary", "replica"])
        primary.kill()
        self.follow(replica, "no-primary")
        self.assert_serves(replica)


if __name__ == "__main__":
    unittest.main()
