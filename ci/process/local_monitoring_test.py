"""The parent of a local cluster shows the trouble of its nodes, in its status and to the shipped alerts."""

import contextlib
import os
import re
import shutil
import unittest

from harness import ROOT, Server, free_port, wait_for
from local_cluster import LocalCase
from metrics_test import get, samples


class LocalMonitoring(LocalCase):
    def test_every_alert_has_its_metrics_and_a_failed_save_is_not_steady(self):
        port = free_port()
        parent = self.start({"elastic-shards": "1..1", "target-sync-replicas": "1", "metrics-port": str(port), "save": "3600 1",
                             "archive-url": "archive", "key-groups": "cache:* 0 evict", "metrics-key-prefixes": "yes"})
        parent.await_rest(1)
        self.assertEqual(parent.ask("SET", "cache:large", "x" * 2_000_000), "OK")
        with open(os.path.join(ROOT, "server/package/norn.alerts.yaml"), encoding="utf-8") as file:
            asked = {*re.findall(r"\bnorn_(?!tls_|standby_)[a-z_]+", file.read()), "norn_key_prefix_keys"}  # those: metrics_test.py

        def missing():
            found = samples(get(port, "/metrics")[2])
            return asked - {name for name, *labels in found if "node" in dict(labels) or name.startswith("norn_local_")}
        wait_for(lambda: not missing(), f"the nodes' metrics have {missing()}")

        snapshot = os.path.join(parent.data, "node-0", "dump.rdb")  # of the founder, which is the primary
        with contextlib.suppress(FileNotFoundError):
            os.unlink(snapshot)
        os.makedirs(os.path.join(snapshot, "in-the-way"))
        self.addCleanup(shutil.rmtree, snapshot, ignore_errors=True)
        wait_for(lambda: "started" in str(parent.ask("BGSAVE")), "the primary saves")
        wait_for(lambda: "refuses writes: its last snapshot failed" in parent.status()["reason"], "the status says so")
        self.assertNotEqual(parent.status()["state"], "steady")
        wait_for(lambda: 0 in [value for (name, *_), value in samples(get(port, "/metrics")[2]).items() if name == "norn_last_save_ok"],
                 "a node's metric says so")
        shutil.rmtree(snapshot)
        self.assertRegex(str(parent.ask("CLUSTER", "ELASTIC", "DRAIN", "endpoint")), "only an endpoint")
        parent.stop()
        with Server({"dir": parent.data}, wait=False) as plain:
            self.assertEqual(plain.wait_exit(), 1)
            self.assertIn("holds a local cluster", plain.log())


if __name__ == "__main__":
    unittest.main()
