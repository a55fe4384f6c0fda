#!/usr/bin/env python3
"""The flight recorder of real clusters: what six nodes recorded while a primary was killed is run again, by `norn-sim replay`."""

import os
import re
import subprocess
import unittest

import cluster
import harness
from harness import NORN, wait_for

SIM = os.environ.get("NORN_SIM", os.path.join(os.path.dirname(NORN), "norn-sim"))


def replay(*folders):
    """(exit code, what it printed)"""
    done = subprocess.run([SIM, "replay", *folders], capture_output=True, text=True, timeout=120, check=False)
    return done.returncode, done.stdout + done.stderr


def recordings(folder):
    return sorted(os.listdir(os.path.join(folder, "flight")))


@unittest.skipUnless(harness.is_norn(), "reason: norn's own recordings; owner: ci")
class FlightRecorder(cluster.ClusterCase):
    def test_a_failover_is_run_again(self):
        servers = [self.node() for _ in range(6)]
        self.create(servers, replicas=1)
        secret = "recorded-nowhere"
        writer = cluster.Client(servers)
        writer.run("key", "SET", "key", secret)
        servers[0].ask("PUBLISH", "news", secret)
        killed, others = servers[0], servers[1:]
        killed.kill()
        self.await_ok(others)
        back = self.again(killed)
        self.await_ok([back, *others])
        writer.close()
        for server in [back, *others]:
            info = server.info("cluster")
            self.assertEqual(info["cluster_flight_recorder"], "on")
            self.assertGreater(int(info["cluster_flight_recorder_inputs"]), 10)
            server.stop()
        folders = [server.folder for server in [back, *others]]
        code, said = replay(*folders)
        self.assertEqual(code, 0, said)
        self.assertEqual(said.count("all decisions equal"), 6, said)
        self.assertEqual(len(recordings(back.folder)), 2)  # a file for each life
        for folder in folders:
            for name in recordings(folder):
                with open(os.path.join(folder, "flight", name), "rb") as file:
                    self.assertNotIn(secret.encode(), file.read())

    def test_what_cannot_be_read_says_so(self):
        server = self.node()
        wait_for(lambda: server.info("cluster")["cluster_flight_recorder"] == "on", "it records")
        server.stop()
        path = os.path.join(server.folder, "flight", recordings(server.folder)[0])
        self.assertEqual(replay(server.folder)[0], 0)
        with open(path, "r+b") as file:
            file.seek(7)
            file.write(b"\x63")  # the format of some later release
        code, said = replay(server.folder)
        self.assertEqual(code, 2, said)
        self.assertIn("newer release", said)
        with open(path, "wb") as file:
            file.write(b"REDIS0011 is another file")
        code, said = replay(server.folder)
        self.assertEqual(code, 2, said)
        self.assertIn("not a recording", said)
        code, said = replay(self.path("nowhere"))
        self.assertEqual(code, 2, said)

    def test_it_can_be_turned_off_and_on(self):
        server = self.node(flags={"flight-recorder": "no"})
        self.assertEqual(server.info("cluster")["cluster_flight_recorder"], "off")
        self.assertFalse(os.path.exists(os.path.join(server.folder, "flight")))
        while_off = int(server.info("cluster")["cluster_flight_recorder_inputs"])
        server.ask("CONFIG", "SET", "flight-recorder", "yes")
        wait_for(lambda: server.info("cluster")["cluster_flight_recorder"] == "on", "it records")
        noted = int(server.info("cluster")["cluster_flight_recorder_inputs"])
        wait_for(lambda: int(server.info("cluster")["cluster_flight_recorder_inputs"]) > noted + 5, "it has recorded something")
        noted = int(server.info("cluster")["cluster_flight_recorder_inputs"])
        server.ask("CONFIG", "SET", "flight-recorder", "no")
        wait_for(lambda: server.info("cluster")["cluster_flight_recorder"] == "off", "it has stopped")
        server.stop()
        code, said = replay(server.folder)
        self.assertEqual(code, 0, said)
        self.assertGreaterEqual(int(re.search(r"(\d+) inputs", said).group(1)), noted - while_off, said)

    def test_a_folder_that_cannot_be_written_turns_it_off(self):
        folder = self.path("taken")
        os.makedirs(folder)
        with open(os.path.join(folder, "flight"), "w", encoding="utf-8") as file:
            file.write("a file where the folder would be")
        server = self.node(folder=folder)
        wait_for(lambda: server.info("cluster")["cluster_flight_recorder"] == "failed", "it gives up")
        self.assertIn("The flight recorder is off", server.log())
        self.assertEqual(server.ask("CLUSTER", "MYID").decode(), cluster.me(server).id)


if __name__ == "__main__":
    unittest.main()
