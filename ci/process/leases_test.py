#!/usr/bin/env python3
"""What a primary replies when its lease has ended, and it does not yet take the others for failed."""

import os
import signal
import unittest

from cluster import ClusterCase
from harness import wait_for


class EndedLease(ClusterCase):
    def test_a_script_is_refused_as_a_command_is(self):
        """Clients and endpoints send it again for that error, and for no other."""
        first, *others = servers = [self.node(flags={"cluster-node-timeout": "2000"}) for _ in range(6)]
        self.create(servers, 1)
        key = wait_for(lambda: next((key for key in map(str, range(99)) if first.ask("SET", key, "1") == "OK"), None), "it takes writes")
        for server in others:
            os.kill(server.pid, signal.SIGSTOP)
            self.addCleanup(os.kill, server.pid, signal.SIGCONT)
        wait_for(lambda: str(first.ask("SET", key, "1")).startswith("CLUSTERDOWN"), "the lease has ended")
        for script in ("return redis.call('INCR', KEYS[1])", "redis.pcall('INCR', KEYS[1]) return 1"):
            self.assertEqual(str(first.ask("EVAL", script, "1", key)), "CLUSTERDOWN The cluster is down")


if __name__ == "__main__":
    unittest.main()
