"""A node of a cluster whose disk is full or hangs."""

import os
import re
import resource
import subprocess
import tempfile
import unittest

from cluster import ClusterCase, Node, cluster_info, nodes_of
from explain_test import NORN_SIM
from harness import ROOT, wait_for
from wire import ErrorReply


def voters_of(server):
    """Returns the size of the voter table in the node's file."""
    with open(os.path.join(server.folder, "nodes.conf"), encoding="ascii") as file:
        return len(re.findall(r",v[0-9a-f]{40}:", file.read()))


class FullDisk(ClusterCase):
    def test_a_primary_that_refuses_writes_does_not_say_ok(self):
        # A lease that outlasts the failover of another shard: its end must not be what makes the state `fail`.
        servers = [self.node(flags={"cluster-node-timeout": "6000"}) for _ in range(6)]
        self.create(servers, 1)
        wait_for(lambda: all(voters_of(server) == 6 for server in servers), "replicas vote, so that one primary's vote is not needed")
        full = servers[1]
        key = next(key for key in map(str, range(99)) if full.ask("SET", key, "1") == "OK")

        def refuses():
            reply = full.ask("SET", key, "2")
            return isinstance(reply, ErrorReply) and str(reply).startswith("CLUSTERDOWN")

        resource.prlimit(full.pid, resource.RLIMIT_FSIZE, (0, resource.RLIM_INFINITY))
        self.addCleanup(resource.prlimit, full.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
        # A node that hears of the failure and the successor at once would go on serving under its lease.
        for replica in servers[3:]:
            replica.ask("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        servers[0].kill()  # a change that the others have to save
        wait_for(refuses, "it hears of the failure")
        for replica in servers[3:]:
            replica.ask("CONFIG", "SET", "cluster-replica-no-failover", "no")

        def sees_a_successor():
            return sum(1 for node in nodes_of(full) if node.slots and not node.fails()) == 3 and any(map(Node.fails, nodes_of(full)))

        wait_for(sees_a_successor, "the node that cannot save hears of the failover")
        wait_for(refuses, "it refuses writes")
        states = []
        for _ in range(10):
            before, state, after = refuses(), cluster_info(full)["cluster_state"], refuses()
            if before and after:
                states.append(state)
        self.assertEqual(set(states), {"fail"})


class HungDisk(unittest.TestCase):
    def test_a_fail_message_that_has_waited_for_the_disk_is_not_sent(self) -> None:
        with tempfile.NamedTemporaryFile("r", encoding="utf-8") as log:
            subprocess.run([NORN_SIM, "run", "scenarios/regress/verdict-behind-hung-disk.script.toml", "--log", log.name],
                           cwd=ROOT, capture_output=True, timeout=120, check=True)
            _, disk_is_back, later = log.read().partition("node0 REPLICAOF")
        self.assertTrue(disk_is_back)
        self.assertNotIn("FAIL message received", later)


if __name__ == "__main__":
    unittest.main()
