"""Follows each step that --status suggests, on a new outage each time. Then the lost nodes return, and the keys are counted.

The primary has `ALL` keys. A replica that has missed the last writes has `EARLY`. Only a step that says so may lose any.
"""

import glob
import os
import shutil
import signal
import subprocess
import unittest

from harness import HOST, wait_for
from statuses import StatusCase, address, codes, run_status

EARLY, ALL = 20, 30
AOF = {"appendonly": "yes"}
STANDALONE = {"cluster-enabled": "no", "save": ""}


def keys_of(server):
    return int(server.info("keyspace").get("db0", "keys=0").split(",")[0].removeprefix("keys="))


def run_commands(step):
    subprocess.run(["bash", "-e", "-c", "\n".join(step["commands"])], capture_output=True, timeout=60, check=True)


class Steps(StatusCase):
    def write(self, server, count):
        for key in range(count):
            wait_for(lambda key=key: server.ask("SET", f"k{key}", "1") == "OK", "it takes writes")

    def filled(self, flags):
        primary, replica, witness = self.shard(flags)
        self.write(primary, EARLY)
        wait_for(lambda: keys_of(replica) == EARLY, "the replica has the keys")
        self.await_status(witness, lambda status: status["verdict"] == "healthy" and status["votes"]["total"] == 3)
        return primary, replica, witness

    def follow(self, asked, code, number, of, ends_outage=True):
        """Runs the commands of one step, and returns the step. The text must name the step's risk before them."""
        def steps(status):
            return [step for problem in status["problems"] if problem["code"] == code for step in problem["steps"]]
        step = steps(self.await_status(asked, lambda status: len(steps(status)) == of))[number - 1]
        risk = [f"That can lose {step['can_lose']}."] if step["can_lose"] else []
        self.assertIn(" ".join([f"{number}.", step["text"], *risk, *step["commands"]]), " ".join(run_status(address(asked)).stdout.split()))
        run_commands(step)
        if step["commands"] and ends_outage:
            self.await_status(asked, lambda status: status["verdict"] != "down")
        return step

    def assert_keys(self, asked, lost, step, keys):
        """Starts the lost nodes. The shard's primary must then serve so many keys."""
        servers = {address(server): server for server in [asked, *map(self.restart, lost)]}

        def is_settled(status):
            return status["verdict"] != "down" and all(node["state"] == "up" and not node["lag_bytes"] for node in status["nodes"])
        status = self.await_status(servers[address(asked)], is_settled)
        self.assertEqual(status["nodes"][0]["keys"], keys)
        self.assertTrue(keys == ALL or step["can_lose"], step)
        return list(servers.values())[1:]

    def no_majority(self, number):
        primary, replica, witness = self.filled(AOF)
        self.write(primary, ALL)
        wait_for(lambda: keys_of(replica) == ALL, "the replica has the keys")
        witness.kill()
        primary.kill()
        self.assert_keys(replica, [primary, witness], self.follow(replica, "no-majority", number, of=2), ALL)

    def test_no_majority_1_start_the_nodes(self):
        self.no_majority(1)

    def test_no_majority_2_take_over(self):
        self.no_majority(2)

    def replica_is_older(self, number, keys):
        primary, replica, witness = self.filled(AOF)
        replica.kill()
        self.write(primary, ALL)
        primary.kill()
        self.restart(replica)
        return self.assert_keys(witness, [primary], self.follow(witness, "awaits-primary", number, of=2), keys)[0]

    def test_replica_is_older_1_start_the_primary(self):
        self.assertEqual(keys_of(self.replica_is_older(1, ALL)), ALL)

    def test_replica_is_older_2_promote_it(self):
        old = self.replica_is_older(2, EARLY)
        wait_for(lambda: glob.glob(f"{old.folder}/*.aside-*"), "the old primary sets its keys aside")

    def primary_is_empty(self, number):
        primary, replica, witness = self.filled({"save": "", "cluster-replica-no-failover": "yes"})
        self.write(primary, ALL)
        wait_for(lambda: keys_of(replica) == ALL, "the replica has the keys")
        primary.kill()
        step = self.follow(witness, "no-failover", number, of=2)
        if number == 1:
            self.restart(primary)
            step = self.follow(witness, "member-ahead", 2, of=2)
        self.assert_keys(witness, [primary] if number == 2 else [], step, ALL)

    def test_primary_is_empty_1_start_it_and_ask_again(self):
        self.primary_is_empty(1)

    def test_primary_is_empty_2_promote_the_replica(self):
        self.primary_is_empty(2)

    def too_few_replicas(self, number):
        primary, replica, witness = self.filled({**AOF, "target-sync-replicas": "1", "min-sync-replicas": "1"})
        self.write(primary, ALL)
        replica.kill()
        self.assert_keys(witness, [replica], self.follow(witness, "too-few-replicas", number, of=2), ALL)

    def test_too_few_replicas_1_start_one(self):
        self.too_few_replicas(1)

    def test_too_few_replicas_2_accept_one_copy(self):
        self.too_few_replicas(2)

    def test_two_primaries_all_steps_keep_the_writes_of_both_in_snapshots(self):
        older, newer, witness = self.filled(AOF)
        ids = [server.ask("CLUSTER", "MYID") for server in (older, witness)]
        newer.ask("CONFIG", "SET", "cluster-secret", "a secret that the others lack")
        self.await_status(newer, lambda status: "cut-off" in codes(status))
        newer.ask("CLUSTER", "FAILOVER", "TAKEOVER")
        wait_for(lambda: newer.info("replication")["role"] == "master" and older.info("replication")["connected_slaves"] == "0",
                 "the replica has left the stream")
        self.write(older, ALL)
        self.await_status(older, lambda status: status["summary"].startswith("Two primaries claim"))
        for gone in ids:
            newer.ask("CLUSTER", "FORGET", gone)
        status = self.await_status(older, lambda status: status["summary"].startswith("Two primaries take writes"))
        pause, save, meet = status["problems"][0]["steps"]
        self.assertEqual([bool(step["can_lose"]) for step in (pause, save, meet)], [False, False, True])
        run_commands(pause)
        run_commands(save)
        copies = [self.path("older"), self.path("newer")]
        for server, copy in zip((older, newer), copies):
            wait_for(lambda server=server: server.info("persistence")["rdb_bgsave_in_progress"] == "0", "the snapshot is saved")
            os.mkdir(copy)
            shutil.copy(f"{server.folder}/dump.rdb", copy)
        newer.ask("CONFIG", "SET", "cluster-secret", "")
        run_commands(meet)
        self.await_status(older, lambda status: "two-primaries" not in codes(status))
        for server in (older, newer):
            server.ask("CLIENT", "UNPAUSE")
        wait_for(lambda: keys_of(older) == keys_of(newer), "one has the keys of the other")
        self.assertEqual([keys_of(self.start(folder=copy)) for copy in copies], [ALL, EARLY])

    def standalone(self, number):
        """Returns the step, and the replica after the primary has returned without its keys."""
        primary = self.node(flags=STANDALONE)
        replica = self.node(flags={**STANDALONE, "replicaof": f"{HOST} {primary.port}"})
        self.write(primary, ALL)
        wait_for(lambda: keys_of(replica) == ALL, "the replica has the keys")
        primary.kill()
        before = self.await_status(replica, lambda status: status["verdict"] == "down")
        step = self.follow(replica, "no-primary", number, of=3, ends_outage=number == 3)
        self.assertIn(f"{address(replica)} has {ALL} keys", before["problems"][0]["text"])
        if number == 1:
            wait_for(lambda: os.path.exists(f"{replica.folder}/dump.rdb"), "the snapshot is saved")
            os.mkdir(self.path("copy"))
            shutil.copy(f"{replica.folder}/dump.rdb", self.path("copy"))
        self.again(primary, STANDALONE)
        self.await_status(replica, lambda status: status["verdict"] == "healthy")
        return step, replica

    def test_standalone_1_keep_both_copies(self):
        self.assertFalse(self.standalone(1)[0]["can_lose"])
        self.assertEqual(keys_of(self.start(folder=self.path("copy"))), ALL)

    def test_standalone_2_start_the_primary(self):
        step, replica = self.standalone(2)
        self.assertEqual(keys_of(replica), 0)
        self.assertIn("only if its configuration has replicaof, or if its AOF has all writes", step["text"])
        self.assertIn("it empties its replicas", step["can_lose"])

    def test_standalone_3_promote_the_replica(self):
        self.assertEqual(keys_of(self.standalone(3)[1]), ALL)

    def test_a_suspended_replica_returns_before_its_primary(self):
        primary, replica, witness = self.filled({"save": "3600 1"})
        os.kill(replica.pid, signal.SIGSTOP)
        self.addCleanup(os.kill, replica.pid, signal.SIGCONT)
        primary.kill()
        step = self.follow(witness, "no-majority", 1, of=2)
        self.assertRegex(step["text"], f"^Copy the data directory of {address(primary)} first.* Begin with {address(replica)}, and resume")
        self.assertRegex(run_status(address(witness)).stdout, rf"{address(replica)}:\s+(?!connect:\s+Connection\s+refused)")
        os.kill(replica.pid, signal.SIGCONT)
        self.await_status(witness, lambda status: status["verdict"] != "down")
        self.restart(primary)
        self.await_status(witness, lambda status: [node["keys"] for node in status["nodes"][:2]] == [EARLY, EARLY])


if __name__ == "__main__":
    unittest.main()
