#!/usr/bin/env python3
"""One incident of a real cluster, told and reproduced from what its nodes recorded. `ci/incident` does ten."""

import shutil
import unittest

import harness
import incidents


@unittest.skipUnless(harness.is_norn(), "reason: norn's own recordings; owner: ci")
class Incident(incidents.IncidentCase):
    def explain(self):
        """What `explain` says of the nodes' data directories. guides_simulator_test.py runs the manual's commands, on a bundle."""
        code, text = incidents.sim("explain", *self.folders, "--report", "reports", cwd=self.folder)
        self.assertEqual(code, 0, text)
        return " ".join(text.split())

    def test_a_killed_primary(self):
        outcome = self.incident("kill -9 of a primary", 1)
        self.assertEqual(outcome.replayed, "")
        self.assertEqual(outcome.played, "")
        self.assertRegex(outcome.compared, r"incident +\d+\.\d s +\w.*\nseed 1 +\d+\.\d s +\d+\n")
        (primary, winner), = outcome.winners.items()
        shutil.copytree(self.path("recorded"), self.path("survivors", "nodes"), ignore=shutil.ignore_patterns(primary))
        code, said = incidents.sim("replay", self.path("survivors"), "--as-scenario", self.path("part.toml"), "--exit-code")
        self.assertEqual(code, 4, said)
        told = self.explain()
        self.assertIn(f"{primary} failed, and {winner} took over", told)
        self.assertIn(f"{winner} won the election", told)
        self.assertIn(f"voted for {winner}", told)
        self.assertRegex(told, rf"{winner} served slots \d+-\d+")


if __name__ == "__main__":
    unittest.main()
