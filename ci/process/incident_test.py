#!/usr/bin/env python3
"""One incident of a real cluster, told and reproduced from what its nodes recorded. `ci/incident` does ten."""

import os
import shutil
import unittest

import harness
import incidents

MANUAL = os.path.join(harness.ROOT, "scenarios", "tools", "explain", "failover.md")


@unittest.skipUnless(harness.is_norn(), "reason: norn's own recordings; owner: ci")
class Incident(incidents.IncidentCase):
    def run_manual(self):
        """The commands for recordings, as they stand in scenarios/tools/explain/failover.md; what the first one says."""
        with open(MANUAL, encoding="utf-8") as handle:
            section = handle.read().split("## Recordings of norn nodes", 1)[1].split("\n## ", 1)[0]
        found = [line.split(" #")[0].strip() for line in section.splitlines() if line.startswith("    norn-sim ")]
        self.assertEqual(len(found), 5)
        said = []
        for command in found:
            words = command.replace("1..100", "1..3").split()[1:]
            at = words.index("/var/lib/norn/*") if "/var/lib/norn/*" in words else None
            if at is not None:
                words[at:at + 1] = self.folders
            code, text = incidents.sim(*words, cwd=self.folder)
            self.assertEqual(code, 0, f"{command}: {text}")
            said.append(" ".join(text.split()))
        return said[0]

    def test_a_killed_primary(self):
        outcome = self.incident("kill -9 of a primary", 1)
        self.assertEqual(outcome.replayed, "")
        self.assertEqual(outcome.played, "")
        self.assertRegex(outcome.compared, r"incident +\d+\.\d s +\w.*\nseed 1 +\d+\.\d s +\d+\n")
        (primary, winner), = outcome.winners.items()
        shutil.copytree(self.path("recorded"), self.path("survivors", "nodes"), ignore=shutil.ignore_patterns(primary))
        code, said = incidents.sim("replay", self.path("survivors"), "--as-scenario", self.path("part.toml"), "--exit-code")
        self.assertEqual(code, 4, said)
        told = self.run_manual()
        self.assertIn(f"{primary} failed, and {winner} took over", told)
        self.assertIn(f"{winner} won the election", told)
        self.assertIn(f"voted for {winner}", told)
        self.assertRegex(told, rf"{winner} served slots \d+-\d+")


if __name__ == "__main__":
    unittest.main()
