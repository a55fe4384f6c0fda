"""The guides to the simulator work as they are printed, with fewer seeds and faults."""

import json
import re
import shlex
import unittest
from pathlib import Path
from xml.etree import ElementTree

from guide import NORN_SIM, GuideCase
from serve_test import PLUGIN, PYTHON

# A node timeout of 5 s counts from the last message of the lost node, which came a moment before the fault.
NODE_TIMEOUT_OUTAGE = r"(4\.[5-9]|5\.\d)\d*"
HERE = {'cd "$(mktemp -d)"': ":"}
PYTEST = (f"PYTHONPATH={shlex.quote(PLUGIN)} PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 "
          f'exec {PYTHON} -m pytest -p pytest_norn -p no:cacheprovider "$@"')


def read(reader, name):
    return Path(reader.directory, name).read_text(encoding="utf-8")


class Guides(GuideCase):
    def test_what_a_fault_costs(self):
        reader = self.guide("testbed.md", replace={**HERE, "--faults kill,partition ": ""})
        # ci/package asks about the upgrade.
        reader.program("norn-sim", '[[ $1 == whatif ]] && set -- "$@" --seeds 1..1 --faults zone,partition --no-advice\n'
                       f'exec {shlex.quote(NORN_SIM)} "$@"')
        said = reader.finish()
        self.assertRegex(said, rf"lost zone +{NODE_TIMEOUT_OUTAGE} s \(1\)")
        self.assertRegex(said, rf"Valkey columns are a model[^$]*lost zone +[6-9]\.\d+ s / .* {NODE_TIMEOUT_OUTAGE} s / ")
        self.assertRegex(said, r"partition +[\d.]+ s / [\d.]+ s +[1-9]\d* / \d+ +[\d.]+ s / [\d.]+ s +0 / 0")
        self.assertIn('simulated-server = "valkey"', read(reader, "both/valkey/zone-1.toml"))
        self.assertIn("would replace a Sentinel set", said)
        self.assertEqual(json.loads(read(reader, "last.json"))["nodes"], 6)
        self.assertEqual(len(ElementTree.fromstring(read(reader, "out.xml")).findall(".//testcase")), 2)
        self.assertIsNotNone(ElementTree.fromstring(read(reader, "run.xml")).find(".//property[@name='worst_outage_s']"))
        self.assertRegex(said, rf"seed=3 .* outage_s={NODE_TIMEOUT_OUTAGE} lost=0 result=pass")

    def test_an_application_against_faults(self):
        reader = self.guide("serve.md", exits={"pytest": 1})
        reader.program("pytest", PYTEST)
        self.assertIn("1 failed", reader.finish())

    def test_a_sweep(self):
        # No run counts as hanging because the machine is busy.
        reader = self.guide("sweep.md", exits={"--jobs 2 --run": 1},
                            replace={"--faults lose-write,lose-later ": "", "--sweep ": "--sweep --faults drop-reply,lose-write --sweep-timeout 100 "})
        reader.program("pytest", PYTEST)
        self.assertEqual(re.findall(r"4 runs with a fault: (\d) failed", reader.finish()), ["1", "0", "1"])

    def test_a_failover_is_explained(self):
        reader = self.guide("explain.md", replace=HERE)
        said = " ".join(reader.finish().split())
        self.assertRegex(said, r"SERVED: Slots 0-16383: served again since [\d:.]+, by 127\.0\.0\.1_\d+\.")
        self.assertRegex(said, r"Cause: At [\d:.]+ \S+ stood still for")
        self.assertRegex(said, r"It took [\d.]+ s until the verdict, (under )?[\d.]+ s until the request that won, and (under )?[\d.]+ s until")
        self.assertRegex(said, r"seed=3 [^:]*? outage_s=[0-3]\.\d+ lost=\d+ result=pass")
        self.assertEqual(len(list(Path(reader.directory, "reports").glob("*.html"))), 1)


if __name__ == "__main__":
    unittest.main()
