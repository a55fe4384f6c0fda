"""What a cluster of real processes survives: replicas, majorities, all but one; killed, and silent."""

import os
import signal
import time
import unittest

from cluster import ClusterCase, me
from harness import wait_for

NODE_TIMEOUT_MS = 1000
FLAGS = {"cluster-node-timeout": str(NODE_TIMEOUT_MS), "cluster-require-full-coverage": "no"}
# Until the voters have followed a loss.
SETTLED_S = 5


class Losses(ClusterCase):
    # Voters grant no lease while they store a change of their table. A disk that stalls for seconds would be a second fault.
    PARENT = "/dev/shm" if os.access("/dev/shm", os.W_OK) else None

    def six(self):
        """Three primaries, their replicas, and a key that each primary serves."""
        servers = [self.node(flags=FLAGS) for _ in range(6)]
        self.create(servers, 1)
        primaries, replicas = servers[:3], servers[3:]
        self.assertTrue(all(me(server).is_primary() for server in primaries))
        keys = [wait_for(lambda server=server: next((key for key in map(str, range(99)) if server.ask("SET", key, "0") == "OK"), None),
                         "a key that it takes") for server in primaries]
        time.sleep(SETTLED_S)
        return primaries, replicas, keys

    def writes_for(self, seconds, served):
        """Each server takes each write meanwhile."""
        end, count = time.monotonic() + seconds, 0
        while time.monotonic() < end:
            count += 1
            for server, key in served:
                self.assertEqual(server.ask("SET", key, str(count)), "OK", f"{server.port} after {count} writes")
            time.sleep(0.02)

    def test_primaries_do_not_notice_that_all_replicas_die(self):
        primaries, replicas, keys = self.six()
        for replica in replicas:
            replica.kill()
        self.writes_for(6, list(zip(primaries, keys)))

    def test_a_primary_stops_when_all_others_die_at_once_until_they_are_forgotten(self):
        primaries, replicas, keys = self.six()
        survivor, lost = primaries[0], [*replicas, *primaries[1:]]
        ids = [me(server).id for server in lost]
        for server in lost:
            server.kill()
        # Behind a rejecting firewall it would see the same refusals.
        wait_for(lambda: str(survivor.ask("SET", keys[0], "1")).startswith("CLUSTERDOWN"), "it refuses writes")
        wait_for(lambda: str(survivor.ask("CLUSTER", "FAILOVER", "TAKEOVER")).startswith("OK"), "it takes the order")
        for gone in ids:
            self.assertEqual(survivor.ask("CLUSTER", "FORGET", gone), "OK")
        wait_for(lambda: survivor.ask("SET", keys[0], "2") == "OK", "it takes writes")

    def test_one_after_another_may_fall_silent_down_to_the_last_primary(self):
        primaries, replicas, keys = self.six()
        left = list(zip(primaries, keys))
        for server in [*replicas, primaries[2], primaries[1]]:
            server.suspend()
            self.addCleanup(server.process.send_signal, signal.SIGCONT)
            left = [(other, key) for other, key in left if other is not server]
            self.writes_for(SETTLED_S, left)


if __name__ == "__main__":
    unittest.main()
