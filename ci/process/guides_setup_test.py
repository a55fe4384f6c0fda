"""The guides for setting norn up work as they are printed."""

import glob
import os
import subprocess
import unittest
from pathlib import Path

from guide import NORN_SIM, GuideCase
from harness import HOST, wait_for
from wire import Wire


def ask(reader, port, *args):
    with Wire((HOST, reader.ports[port])) as wire:
        return wire.run(*args)


class Guides(GuideCase):
    def test_one_server_keeps_its_key_through_the_repair(self):
        reader = self.guide("operations.md", exits={"--check": 1})
        reader.finish()
        server = self.start({"appendonly": "yes"}, folder=os.path.join(reader.directory, "data"))
        self.assertEqual(server.ask("GET", "greeting"), b"hello")

    def test_a_shard_with_a_password_and_tls(self):
        # The runner refuses the machine's directories, so the file gets a placeholder for the page's `sed` to replace.
        directories = dict.fromkeys(("/etc/norn", "/var/lib/norn", "/var/log/norn", "/(etc|var/lib|var/log)/norn"), "NODE_DIRECTORY")
        self.assertIn('"paid"', self.play("shard.md", replace=directories))

    def test_a_cluster_grows_and_finishes_an_interrupted_move(self):
        self.assertEqual(self.play("cluster.md").count('"world"'), 2)

    def test_the_clusters_recordings_explain_a_failover(self):
        reader = self.guide("cluster.md")
        reader.run(until="Add a shard")
        replicas = (7004, 7005, 7006)
        wait_for(lambda: any(ask(reader, port, "DBSIZE") == 1 for port in replicas), "a replica has the key")
        with Wire((HOST, reader.ports[7001])) as wire:
            wire.send(b"SHUTDOWN NOSAVE NOW\r\n")
            wire.read_until_closed()
        wait_for(lambda: any(ask(reader, port, "GET", "hello") == b"world" for port in replicas), "a replica takes over")

        def simulator(verb, *flags):
            return subprocess.run([NORN_SIM, verb, *glob.glob(os.path.join(reader.directory, "[0-9]*")), *flags], capture_output=True,
                                  text=True, timeout=60, check=False)
        wait_for(lambda: "won the election" in simulator("explain").stdout, "the recordings have the failover")
        self.assertIn("took over", simulator("explain").stdout)
        scenario = Path(reader.directory, "incident.toml")
        self.assertEqual([simulator("replay").returncode, simulator("replay", "--as-scenario", str(scenario)).returncode], [0, 0])
        self.assertIn("[cluster]", scenario.read_text(encoding="utf-8"))

    def test_endpoints_and_a_proxy(self):
        self.assertIn("CROSSSLOT", self.play("endpoint.md"))

    def test_a_password_changes_and_tls_is_added(self):
        self.assertIn("WRONGPASS", self.play("security.md"))

    def test_a_running_server_is_replaced(self):
        self.assertNotIn("not switched", self.play("replace_redis.md"))


if __name__ == "__main__":
    unittest.main()
