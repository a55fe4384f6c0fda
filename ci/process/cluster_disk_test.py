"""A node of a cluster whose disk is full."""

import os
import re
import resource
import unittest

from cluster import ClusterCase, Node, cluster_info, nodes_of
from harness import wait_for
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
        servers[0].kill()  # a change that the others have to save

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


if __name__ == "__main__":
    unittest.main()
