"""Options from variables, the image's entrypoint, and the probe /in-step, with real processes."""

import os
import pathlib
import re
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request
from unittest import mock

from cluster import free_node_port
from harness import HOST, NORN, Server, free_port, wait_for


def probe(port, path):
    try:
        with urllib.request.urlopen(f"http://{HOST}:{port}{path}", timeout=20) as reply:
            return reply.status, reply.read().decode()
    except urllib.error.HTTPError as reply:
        return reply.code, reply.read().decode()


class Variables(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="norn-variables-"))

    def test_variables_set_options_and_a_file_gives_the_password(self):
        path = os.path.join(self.folder, "password")
        with open(path, "wb") as file:
            file.write(b'a "quoted" secret\r\n')
        variables = {"NORN_MAXMEMORY": "64Mi", "NORN_REQUIREPASS_FILE": path, "NORN_METRICS_PORT": "tcp://198.51.100.7:9121", "NORN_THREADS": "x"}
        with mock.patch.dict(os.environ, variables), Server() as server, server.wire() as wire:
            self.assertRegex(str(wire.run("GET", "k")), "^NOAUTH")
            self.assertEqual(wire.run("AUTH", 'a "quoted" secret'), "OK")
            self.assertEqual(wire.run("CONFIG", "GET", "maxmemory", "metrics-port"), [b"maxmemory", b"67108864", b"metrics-port", b"0"])
            self.assertIn("Variables that set options: NORN_MAXMEMORY NORN_REQUIREPASS_FILE\n", server.log())
            self.assertNotIn("quoted", server.log())

    def run_as(self, name, *args, **variables):
        link = os.path.join(self.folder, name)
        if not os.path.lexists(link):
            os.symlink(os.path.abspath(NORN), link)
        return subprocess.run([link, *args], env={**os.environ, **variables}, cwd=self.folder, capture_output=True, text=True, timeout=60, check=False)

    def test_a_missing_secret_stops_the_start(self):
        done = self.run_as("norn-server", "--port", "0", NORN_REQUIREPASS_FILE="none")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "NORN_REQUIREPASS_FILE, for requirepass: .*/none: No such file")

    def test_the_entrypoint_serves_or_runs_another_program(self):
        self.assertRegex(self.run_as("norn-entrypoint", "valkey-server", "--version").stdout, "^norn-server v=")
        self.assertEqual(self.run_as("norn-entrypoint", "echo", "--port", "1").stdout, "--port 1\n")
        self.assertIn("no-program: No such file", self.run_as("norn-entrypoint", "no-program").stderr)
        self.assertRegex(self.run_as("norn-entrypoint", "--port", "0", VALKEY_EXTRA_FLAGS="--hz many").stderr, "'hz .?many")
        self.assertIn("can't open config file", self.run_as("norn-server", "echo").stderr)


class InStep(unittest.TestCase):
    def test_a_node_is_in_step_once_it_has_joined_although_slots_are_lost(self):
        port = free_port()
        with Server({"cluster-enabled": "yes", "metrics-port": str(port), "metrics-bind": HOST}, port=free_node_port()) as node:
            self.assertEqual(probe(port, "/in-step"), (503, "not yet in a cluster\n"))
            self.assertEqual(node.ask("CLUSTER", "ADDSLOTSRANGE", "0", "99"), "OK")
            wait_for(lambda: probe(port, "/in-step") == (200, "ready\n"), "it is in step")
            self.assertEqual(probe(port, "/ready"), (503, "the cluster does not serve\n"))

    def test_a_replica_is_in_step_once_it_has_its_vote(self):
        port = free_port()
        flags = {"cluster-enabled": "yes", "repl-diskless-sync-delay": "0"}
        with (Server(flags, port=free_node_port()) as primary,
              Server({**flags, "metrics-port": str(port), "metrics-bind": HOST}, port=free_node_port()) as replica):
            self.assertEqual(primary.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383"), "OK")
            self.assertEqual(replica.ask("CLUSTER", "MEET", HOST, primary.port), "OK")
            nodes_file = pathlib.Path(replica.folder, "nodes.conf")
            wait_for(lambda: re.search(r",t\d", nodes_file.read_text()), "the cluster has a voter table")
            wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", primary.ask("CLUSTER", "MYID")) == "OK", "it knows the primary")
            wait_for(lambda: probe(port, "/in-step") == (200, "ready\n"), "it is in step")
            self.assertEqual(replica.info("cluster")["cluster_votes"], "3", "the primary has two votes, and the replica one")


if __name__ == "__main__":
    unittest.main()
