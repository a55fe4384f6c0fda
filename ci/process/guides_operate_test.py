"""The guides for operating norn work as they are printed."""

import re
import unittest
from pathlib import Path

from guide import MANUAL, GuideCase
from harness import HOST, ROOT
from wire import Wire

CLUSTER = range(7001, 7007)


def number(pattern, output):
    return int(re.search(pattern, output).group(1))


class Guides(GuideCase):
    def cluster_field(self, reader, name):
        """Returns one field of INFO from each node of the page's cluster."""
        values = []
        for port in CLUSTER:
            with Wire((HOST, reader.ports[port])) as wire:
                values.append(re.search(rf"^{name}:(\w+)", wire.run("INFO").decode(), re.M).group(1))
        return values

    def test_status(self):
        output = self.play("status.md", exits={"--status": 1})
        self.assertIn("The bundle is written", output)

    def test_monitoring(self):
        self.play("monitoring.md", ports=[9121])

    def test_the_manual_has_every_alert(self):
        rules = Path(ROOT, "server/package/norn.alerts.yaml").read_text(encoding="utf-8")
        page = Path(MANUAL, "alerts.md").read_text(encoding="utf-8")
        self.assertEqual(set(re.findall(r"`(Norn\w+)`", page)), set(re.findall(r"- alert: (\w+)", rules)))
        self.assertIn("`NornDown`", page)

    def test_backup(self):
        self.assertEqual(re.findall(r"Restored (\d+) keys", self.play("backup.md")), ["2", "2"])

    def test_archive_and_undo(self):
        self.assertEqual(re.findall(r"Restored (\d+) keys", self.play("archive.md")), ["2", "2", "3"])

    def test_upgrade(self):
        reader = self.guide("upgrade.md")
        reader.run(until="Stop and start a whole cluster")
        roles = self.cluster_field(reader, "role")
        reader.run(until="Upgrade without downtime")
        self.assertEqual(self.cluster_field(reader, "role"), roles)
        runs = self.cluster_field(reader, "run_id")
        reader.run(until="Go back")
        self.assertEqual(set(self.cluster_field(reader, "run_id")) & set(runs), set(), "every node has restarted")
        reader.finish()

    def test_memory(self):
        output = self.play("memory.md")
        self.assertAlmostEqual(number(r"(\d+) bytes for each key", output), 1070, delta=70)
        self.assertGreater(number(r"evicted_keys:(\d+)", output), 10000)

    def test_compression_and_values_on_ssd(self):
        output = self.play("capacity.md")
        self.assertLess(number(r"compressed_stored_bytes:(\d+)", output), number(r"compressed_plain_bytes:(\d+)", output) / 2)
        self.assertAlmostEqual(number(r"tier_cold_values:(\d+)", output), 17000, delta=1000)

    def test_key_groups(self):
        self.play("key-groups.md")

    def test_metering(self):
        self.play("metering.md")


if __name__ == "__main__":
    unittest.main()
