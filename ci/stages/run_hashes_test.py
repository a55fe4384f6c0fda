"""ci/hashes reports a changed hash, a crash and an unreadable scenario, and its cache never hides a change."""

import io
import os
import tempfile
import unittest
from pathlib import Path

import compared_simulator
import run_hashes

# The hash of a run is the text of its scenario.
PLAYS = 'echo "seed=1 hash=$(cat $2) wall_s=0.$$ result=pass"'


class Comparison(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in "ab":
            (self.directory / f"{name}.toml").write_text(name)

    def simulator(self, name, script, cache=None):
        path = self.directory / name
        path.write_text(f"#!/bin/sh\necho >> {path}.calls\n{script}\n")
        path.chmod(0o755)
        return compared_simulator.Simulator(str(path), cache)

    def compare(self, this, other, seeds=None):
        out = io.StringIO()
        code = run_hashes.compare(self.simulator("this", this), self.simulator("other", other, str(self.directory / "cache")),
                                  run_hashes.scenarios_in(str(self.directory)), seeds, 1, out)
        self.text = out.getvalue()
        return code, self.text.splitlines()[-1]

    def test_equal_runs_pass_whatever_their_wall_time_and_verdict(self):
        self.assertEqual(self.compare(PLAYS + "; exit 1", PLAYS + "; exit 1"), (0, "2 same, 0 differ, 0 not compared"))

    def test_a_changed_hash_fails(self):
        self.assertEqual(self.compare(PLAYS + " | sed s/hash=b/hash=c/", PLAYS), (1, "1 same, 1 differ, 0 not compared"))
        self.assertRegex(self.text, r"DIFFERS \S+/b.toml: seed 1\n  this:  hash=c .*\n  other: hash=b ")

    def test_a_crash_or_a_missing_seed_fails_even_on_both_sides(self):
        self.assertEqual(self.compare("exit 134", "exit 134"), (1, "0 same, 2 differ, 0 not compared"))
        self.assertEqual(self.compare(PLAYS, PLAYS, seeds="1..2"), (1, "0 same, 2 differ, 0 not compared"))

    def test_only_the_other_simulator_may_refuse_a_scenario(self):
        refuses = f'[ $(cat $2) = a ] || {{ echo "no such key" >&2; exit 2; }}; {PLAYS}'
        self.assertEqual(self.compare(PLAYS, refuses), (0, "1 same, 0 differ, 1 not compared"))
        self.assertRegex(self.text, r"NOT COMPARED \S+/b.toml: .*no such key")
        self.assertEqual(self.compare(refuses, PLAYS), (1, "1 same, 1 differ, 0 not compared"))

    def test_it_fails_if_nothing_was_compared(self):
        self.assertEqual(self.compare(PLAYS, "exit 2"), (1, "0 same, 0 differ, 2 not compared"))

    def test_the_other_simulator_plays_again_only_if_it_or_the_scenario_changes(self):
        def calls_after(other):
            self.assertEqual(self.compare(PLAYS, other)[0], 0)
            return os.path.getsize(self.directory / "other.calls")
        self.assertEqual(calls_after(PLAYS), 2)
        self.assertEqual(calls_after(PLAYS), 2)
        (self.directory / "a.toml").write_text("edited")
        self.assertEqual(calls_after(PLAYS), 3)
        self.assertEqual(calls_after(PLAYS + " # rebuilt"), 5)


if __name__ == "__main__":
    unittest.main()
