"""Nodes that return with their files after the cluster has forgotten them, and caches that restart without some of their nodes."""

import glob
import os
import shutil
import signal
import subprocess
import time
import unittest

from cluster import me, nodes_of
from guide import GuideCase
from harness import wait_for
from statuses import StatusCase, codes
from wire import WireError

AOF = {"appendonly": "yes"}
SYNC = {"target-sync-replicas": "1", "appendonly": "yes", "appendfsync": "always"}


def wait_of(server):
    return server.info("cluster")["cluster_recovery_wait"]


def takes_writes(server, key="k"):
    """A single shard's node closes the connection of a command that it cannot serve."""
    try:
        return server.ask("SET", key, str(server.port)) == "OK"
    except (WireError, ConnectionError):
        return False


class ReturningCase(StatusCase):
    def force(self, survivor, lost):
        ids = [me(server).id for server in lost]
        for server in lost:
            server.kill()
        self.await_status(survivor, lambda status: "no-majority" in codes(status))
        wait_for(lambda: str(survivor.ask("CLUSTER", "FAILOVER", "TAKEOVER")).startswith("OK"), "it takes the order")
        for gone in ids:
            self.assertEqual(survivor.ask("CLUSTER", "FORGET", gone), "OK")
        wait_for(lambda: takes_writes(survivor), "the survivor takes writes")

    def value_aside(self, server, key):
        wait_for(lambda: "are saved in" in server.log(), "the keys are set aside")
        (aside,) = glob.glob(f"{server.folder}/dump.rdb.aside-*")
        folder = self.path(f"aside-{server.port}")
        os.makedirs(folder)
        shutil.copy(aside, f"{folder}/dump.rdb")
        return self.start({}, folder=folder).ask("GET", key)


class ForgottenNodes(ReturningCase):
    def expect_one_writer(self, survivor, returned):
        for server in returned:
            wait_for(lambda server=server: wait_of(server) == "forgotten", "it knows that it is forgotten")
            self.assertIn("send CLUSTER MEET", server.log())
            self.assertFalse(takes_writes(server))
        self.assertTrue(takes_writes(survivor))

    def test_they_follow_the_survivor_also_through_its_restart_and_rejoin_as_the_status_says(self):
        primary, replica, witness = self.shard(SYNC)
        self.force(replica, [witness, primary])
        primary, witness = self.restart(primary), self.restart(witness)
        self.expect_one_writer(replica, [primary, witness])
        replica.kill()
        time.sleep(2)  # an election would take half a second
        self.assertFalse(me(primary).is_primary())
        replica = self.restart(replica)
        wait_for(lambda: takes_writes(replica), "the survivor takes writes again")
        status = self.await_status(primary, lambda status: codes(status).count("forgotten") == 2)
        commands = [line for problem in status["problems"] if problem["code"] == "forgotten" for line in problem["commands"]]
        subprocess.run(["bash", "-e", "-c", "\n".join(commands)], capture_output=True, timeout=60, check=True)
        self.await_status(primary, lambda status: status["verdict"] == "healthy" and status["votes"]["total"] == 3)
        self.assertTrue(me(replica).is_primary())
        self.assertEqual([len(nodes_of(server)) for server in (primary, witness)], [3, 3])

    def test_a_majority_that_reached_no_survivor_gives_way_and_saves_its_writes_aside(self):
        primary, replica, witness = self.shard(AOF)
        wait_for(lambda: takes_writes(primary), "it takes writes")
        self.force(primary, [replica, witness])
        primary.suspend()
        self.addCleanup(primary.process.send_signal, signal.SIGCONT)
        replica, witness = self.restart(replica), self.restart(witness)
        wait_for(lambda: replica.ask("CLUSTER", "FAILOVER", "FORCE") and takes_writes(replica, "theirs"), "they have their own primary")
        primary.process.send_signal(signal.SIGCONT)
        self.expect_one_writer(primary, [replica, witness])
        self.assertEqual(self.value_aside(replica, "theirs"), str(replica.port).encode())
        self.assertIsNone(primary.ask("GET", "theirs"))

    def lose_a_shard(self, flags):
        """Gives the first shard's slots to the second, and returns the old owner, started again, and the new one."""
        servers = self.zoned(0, {**AOF, **flags})
        wait_for(lambda: takes_writes(servers[0], "b"), "it takes writes")
        lost = me(servers[0])
        servers[0].kill()
        wait_for(lambda: any(node.fails() for node in nodes_of(servers[1])), "it has failed")
        for server in servers[1:]:
            self.assertEqual(server.ask("CLUSTER", "FORGET", lost.id), "OK")
        self.assertEqual(servers[1].ask("CLUSTER", "ADDSLOTSRANGE", *lost.slots[0].split("-")), "OK")
        wait_for(lambda: takes_writes(servers[1], "b"), "the new owner takes writes")
        return self.restart(servers[0]), servers[1]

    def test_a_shard_whose_slots_were_given_away_saves_its_keys_aside(self):
        for migration in ("yes", "no"):
            with self.subTest(migration):
                old, new = self.lose_a_shard({"cluster-allow-replica-migration": migration})
                self.assertEqual(self.value_aside(old, "b"), str(old.port).encode())
                self.assertEqual((takes_writes(old, "b"), takes_writes(new, "b")), (False, True))


class Guide(GuideCase):
    def test_recovery(self):
        self.play("recovery.md")


class Caches(ReturningCase):
    def test_an_empty_replica_leads_after_all_nodes_have_restarted_without_the_primary(self):
        primary, replica, witness = self.shard()
        for server in (replica, primary, witness):
            server.kill()
        replica, witness = self.restart(replica), self.restart(witness)
        wait_for(lambda: takes_writes(replica), "the replica leads", 40)

    def test_a_leftover_snapshot_is_set_aside(self):
        primary, replica, _ = self.shard()
        wait_for(lambda: primary.ask("SET", "price", "old") == "OK" and primary.ask("WAIT", "1", "5000") == 1, "both have the key")
        self.assertEqual((replica.ask("SAVE"), primary.ask("SET", "price", "new")), ("OK", "OK"))
        for server in (replica, primary):
            server.kill()
        replica, primary = self.restart(replica), self.restart(primary)
        wait_for(lambda: takes_writes(primary), "the primary leads")
        self.assertIsNone(primary.ask("GET", "price"))
        self.assertEqual(self.value_aside(replica, "price"), b"old")


if __name__ == "__main__":
    unittest.main()
