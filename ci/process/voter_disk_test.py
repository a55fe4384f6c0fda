"""The directory of cluster-config-file: where it may be, and what happens when its disk takes no writes."""

import os
import shlex
import subprocess
import unittest

from cluster import free_node_port, me
from harness import HOST, NORN, Server, wait_for
from single_shard import SINGLE
from statuses import StatusCase, address, codes, run_status

IN_STATE = {"cluster-config-file": "state/nodes.conf"}
WITNESS = {**SINGLE, "cluster-witness": "yes", **IN_STATE}
UNSHARE = ["unshare", "--map-root-user", "--mount"]


def is_stalled(server):
    return server.info("cluster")["cluster_disk_stalled"] == "1"


class NodesFileInADirectory(StatusCase):
    def test_a_node_keeps_its_id_and_slots(self):
        for number, name in enumerate(["state/nodes.conf", "./state/own/nodes.conf", "{}/state/nodes.conf", "{}/nodes.conf"]):
            with self.subTest(name):
                folder = self.path(f"own-{number}")
                os.makedirs(f"{folder}/state/own")
                flags = {"cluster-config-file": name.format(folder), "target-sync-replicas": "1"}
                server = self.node(flags=flags, folder=folder)
                first = me(server).id
                self.assertEqual(server.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383"), "OK")
                wait_for(lambda server=server: server.ask("SET", "k", "v") == "OK", "it takes writes")
                server.stop()
                path = os.path.join(folder, flags["cluster-config-file"])
                self.assertTrue(os.path.exists(path + ".data-id"))
                again = me(self.again(server, flags))
                self.assertEqual((again.id, again.slots), (first, ["0-16383"]))

    def test_a_missing_directory_stops_the_start(self):
        with Server({"cluster-enabled": "yes", **IN_STATE}, port=free_node_port(), wait=False) as server:
            self.assertEqual(server.wait_exit(), 1)
            self.assertIn("state/nodes.conf", server.log())

    def test_a_directory_is_not_called_a_corrupted_file(self):
        os.makedirs(self.path("nodes.conf"))
        with Server({"cluster-enabled": "yes"}, folder=self.path(), port=free_node_port(), wait=False) as server:
            self.assertEqual(server.wait_exit(), 1)
            self.assertRegex(server.log(), "Can't read the cluster config file: .*Is a directory")


class FailingDisk(StatusCase):
    def shard_with(self, witness):
        primary, replica = self.member(), self.member()
        primary.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        for other in (replica, witness):
            primary.ask("CLUSTER", "MEET", HOST, str(other.port))
        wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", me(primary).id) == "OK", "the replica knows its primary")
        self.await_status(replica, lambda status: status["verdict"] == "healthy" and status["votes"]["reachable"] == 3)
        return primary, replica

    def tmpfs_launcher(self, options, prepare="true"):
        """Returns a program that runs norn in the directory `witness`, whose `state` is a file system in its own mount namespace."""
        folder = self.path("witness")
        os.makedirs(f"{folder}/state")
        mount = f"mount -t tmpfs -o {options} none state"
        if subprocess.run([*UNSHARE, "sh", "-c", mount], cwd=folder, capture_output=True, check=False).returncode != 0:
            # reason: it needs the right to make namespaces; owner: net/cluster/nodes_file_saver.h
            self.skipTest("this machine does not allow a tmpfs in a namespace")
        launcher = self.path("norn-server")
        with open(launcher, "w", encoding="utf-8") as out:
            inside = f'{mount} && {prepare} && exec "$0" "$@"'
            out.write(f'#!/bin/sh\nexec {shlex.join([*UNSHARE, "sh", "-c", inside, NORN])} "$@"\n')
        os.chmod(launcher, 0o755)
        return launcher

    def assert_failover_waits_for(self, witness, break_disk, repair_disk):
        primary, replica = self.shard_with(witness)
        break_disk()
        status = self.await_status(replica, lambda status: "cannot-save" in codes(status))
        self.assertEqual((status["verdict"], status["votes"]["reachable"]), ("degraded", 2))
        self.assertTrue(is_stalled(witness))
        self.assertNotIn("any one node", run_status(address(replica)).stdout)
        self.assertEqual(primary.ask("SET", "k", "v"), "OK")
        primary.kill()
        self.await_status(replica, lambda status: status["verdict"] == "down" and "no-majority" in codes(status))
        text = " ".join(run_status(address(replica)).stdout.split())
        self.assertIn(f"Free or repair the disk of {address(witness)}", text)
        self.assertIn("2 of 3 nodes are up", text)
        repair_disk()
        wait_for(lambda: replica.ask("SET", "new", "v") == "OK", "the replica takes over")
        wait_for(lambda: not is_stalled(witness), "the witness can save")

    def test_a_witness_has_lost_its_directory(self):
        folder = self.path("witness")
        os.makedirs(f"{folder}/state")
        self.assert_failover_waits_for(self.node(flags=WITNESS, folder=folder), lambda: os.rename(f"{folder}/state", f"{folder}/away"),
                                       lambda: os.rename(f"{folder}/away", f"{folder}/state"))

    def test_the_disk_of_a_witness_is_full(self):
        witness = self.node(path=self.tmpfs_launcher("size=256k"), flags=WITNESS, folder=self.path("witness"))
        filler = f"/proc/{witness.pid}/cwd/state/filler"

        def fill():
            # A save that is under way frees its old file afterwards.
            def is_full():
                subprocess.run(["sh", "-c", f"cat /dev/zero >> {filler}"], capture_output=True, check=False)
                return is_stalled(witness)
            wait_for(is_full, "the witness reports its disk")
        self.assert_failover_waits_for(witness, fill, lambda: os.remove(filler))

    def test_a_full_disk_stops_the_start(self):
        launcher = self.tmpfs_launcher("size=4k", prepare="head -c 4096 /dev/zero > state/filler")
        with Server({"cluster-enabled": "yes", **IN_STATE}, path=launcher, folder=self.path("witness"), port=free_node_port(), wait=False) as server:
            self.assertEqual(server.wait_exit(), 1)
            self.assertRegex(server.log(), "Can't save the cluster config file.*No space left")


if __name__ == "__main__":
    unittest.main()
