#!/usr/bin/env python3
"""Three nodes with the same configuration file form the shard of server/manual/shard.md, with no CLUSTER command."""

import json
import os
import shutil
import subprocess
import unittest
from pathlib import Path

from harness import EVENT_LOOP, NORN, FolderCase, free_port, wait_for
from wire import Wire

HOSTS = ("127.0.0.1", "127.0.0.2", "127.0.0.3")
ABSENT = ("192.0.2.1", "192.0.2.2")  # reserved for documentation, so no machine has them


class OneFile(FolderCase):
    def setUp(self):
        super().setUp()
        self.port, self.endpoint, self.nodes = free_port(), free_port(), {}
        Path(self.path("norn.conf")).write_text(
            f"port {self.port}\nendpoint-port {self.endpoint}\ncluster-port {free_port()}\nthreads 1\nevent-loop {EVENT_LOOP or 'auto'}\nlogfile log\n"
            f"cluster-enabled yes\ncluster-single-shard yes\ncluster-seeds {' '.join(HOSTS)}\ncluster-founders 3\nelastic-shards 1..1\n"
            "target-sync-replicas 1\nappendonly yes\nappendfsync always\ncluster-secret 0123456789abcdef\nprotected-mode no\n", encoding="ascii")

    def start_node(self, host, *flags):
        os.makedirs(self.path(host), exist_ok=True)
        # As in the guide, `bind` has three optional addresses, of which the machine has one.
        bind = [f"-{address}" for address in ABSENT]
        bind.insert(HOSTS.index(host), f"-{host}")
        # The first host is the kernel's own choice of source address, as a machine's only address would be.
        source = [] if host == HOSTS[0] else ["--bind-source-addr", host]
        node = subprocess.Popen([NORN, self.path("norn.conf"), "--dir", self.path(host), "--bind", *bind, *source, *flags])
        self.addCleanup(node.wait)
        self.addCleanup(node.kill)
        self.nodes[host] = node

    def kill(self, host):
        self.nodes[host].kill()
        self.nodes[host].wait()

    def await_shard(self):
        """Waits until the shard survives any loss, and returns the hosts by role."""
        status = {}

        def is_formed():
            status.update(json.loads(subprocess.run([NORN, "--status", f"{HOSTS[2]}:{self.port}", "--json"], capture_output=True, timeout=60,
                                                    check=False).stdout))
            return (status["verdict"] == "healthy" and sorted(node["role"] for node in status["nodes"]) == ["primary", "replica", "witness"]
                    and all(loss["survivable"] for loss in status["losses"]))
        wait_for(is_formed, "a healthy shard", 60)
        return {node["role"]: node["address"].split(":")[0] for node in status["nodes"]}

    def ask(self, host, *command):
        with Wire((host, self.endpoint)) as wire:
            return wire.run(*command)

    def test_it_forms_in_any_order_and_survives_a_crash_and_a_restart_of_all(self):
        for host in reversed(HOSTS):
            self.start_node(host)
        roles = self.await_shard()
        self.assertEqual(self.ask(roles["witness"], "SET", "order", "paid"), "OK")
        self.kill(roles["primary"])
        self.assertEqual(self.ask(roles["witness"], "GET", "order"), b"paid")
        self.start_node(roles["primary"])
        self.assertEqual(self.await_shard()["primary"], roles["replica"])
        for host in HOSTS:
            self.kill(host)
        for host in HOSTS:
            self.start_node(host)
        self.assertEqual(self.ask(self.await_shard()["witness"], "GET", "order"), b"paid")

    def test_a_new_node_does_not_log_that_it_is_not_empty(self):
        log = Path(self.path(HOSTS[0]), "log")
        for _ in range(6):
            self.start_node(HOSTS[0])
            wait_for(lambda: log.exists() and "seed 2 does not answer" in log.read_text(encoding="utf-8"), "the reason")
            self.kill(HOSTS[0])
            self.assertNotIn("is not empty", log.read_text(encoding="utf-8"))
            shutil.rmtree(log.parent)

    def test_one_more_line_chooses_the_witness(self):
        self.start_node(HOSTS[0])
        self.start_node(HOSTS[1])
        self.start_node(HOSTS[2], "--cluster-witness", "yes")
        self.assertEqual(self.await_shard(), dict(zip(("primary", "replica", "witness"), HOSTS)))

    def test_it_copies_a_running_server_and_takes_over_from_it(self):
        """Follows "Move a running server over" in server/manual/sentinel.md."""
        old = self.start()
        old.ask("SET", "order", "paid")
        for host in HOSTS:
            self.start_node(host)
        roles = self.await_shard()
        with Wire((roles["primary"], self.port)) as primary, Wire((roles["replica"], self.port)) as replica:
            self.assertEqual(primary.run("REPLICAOF", HOSTS[0], old.port), "OK")
            wait_for(lambda: replica.run("DBSIZE") == 1, "the copy")
            self.assertEqual(old.ask("FAILOVER", "TO", roles["primary"], self.port), "OK")
            wait_for(lambda: primary.run("ROLE")[0] == b"master", "the handover")
        self.assertEqual(self.ask(roles["witness"], "GET", "order"), b"paid")
        self.assertEqual(self.ask(roles["witness"], "SET", "order", "sent"), "OK")


if __name__ == "__main__":
    unittest.main()
