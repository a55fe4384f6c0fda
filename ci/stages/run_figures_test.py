"""ci/hashes --figures reports a figure that is worse with every seed, and no difference that the seed alone explains."""

import contextlib
import io
import os
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import compared_simulator
import run_figures
import run_hashes

USUAL = "events=1000 outage_s=1.000 lost=0 result=pass"
ALIKE, WORSE, BETTER, NOT_COMPARED = run_figures.Verdict


class FakeSimulator:
    """Gives `line` as the result of each seed but those in `others`. The file's own seed is 0."""

    def __init__(self, line=USUAL, others=None):
        self.line, self.others, self.seeds, self.run_command = line, others or {}, [], ["norn-sim", "run"]

    def play(self, _scenario, seeds):
        self.seeds.append(int(seeds.split("..")[0]) if seeds else 0)
        line = self.others.get(self.seeds[-1], self.line)
        return line if isinstance(line, compared_simulator.Result) else compared_simulator.Result({self.seeds[-1]: line})


def usual_but(**fields):
    merged = {**dict(word.split("=") for word in USUAL.split()), **fields}
    return " ".join(f"{name}={value}" for name, value in merged.items() if value is not None)


class Scenario(unittest.TestCase):
    def verdict(self, this, other=None):
        verdict, self.text = run_figures.compare_scenario(this, other or FakeSimulator(), "a.toml")
        return verdict

    def test_small_differences_are_not_repeated(self):
        this = FakeSimulator(usual_but(events=1190, outage_s=1.24, lost=20))
        self.assertEqual((self.verdict(this, FakeSimulator(usual_but(lost=10))), this.seeds), (ALIKE, [0]))

    def test_each_figure_can_be_worse_or_better(self):
        for name, value in (("outage_s", 1.26), ("lost", 1), ("events", 1210)):
            this = FakeSimulator(usual_but(**{name: value}))
            self.assertEqual((self.verdict(this), this.seeds), (WORSE, [0, 1, 2, 3, 4, 5]))
            self.assertIn(f"\n  {name} this:  {' '.join([str(value)] * 6)}\n  {name} other: ", self.text)
            self.assertEqual(self.text.count("this:"), 1)
            self.assertEqual(self.verdict(FakeSimulator(), this), BETTER)

    def test_one_seed_that_disagrees_ends_the_repetition(self):
        for line in (USUAL, usual_but(outage_s=0.1), usual_but(lost=5)):
            this = FakeSimulator(usual_but(outage_s=4), {3: line})
            self.assertEqual((self.verdict(this), this.seeds), (ALIKE, [0, 1, 2, 3]))

    def test_a_difference_within_the_spread_of_the_seeds_is_chance(self):
        this, other = FakeSimulator(usual_but(outage_s=4), {5: usual_but(outage_s=7)}), FakeSimulator(USUAL, {5: usual_but(outage_s=5)})
        self.assertEqual(self.verdict(this, other), ALIKE)

    def test_a_better_figure_hides_no_worse_one(self):
        self.assertEqual(self.verdict(FakeSimulator(usual_but(outage_s=0.1, lost=3))), WORSE)

    def test_never_taking_writes_is_worse_but_not_counting_them_is_not(self):
        self.assertEqual(self.verdict(FakeSimulator(usual_but(outage_s=None))), WORSE)
        self.assertEqual(self.verdict(FakeSimulator(usual_but(outage_s=None)), FakeSimulator(usual_but(outage_s=None))), ALIKE)
        self.assertEqual(self.verdict(FakeSimulator(usual_but(lost=9)), FakeSimulator(usual_but(lost=None))), ALIKE)

    def test_a_failure_or_crash_is_worse_only_if_the_other_simulator_passes(self):
        for failure in (usual_but(events=10, result="FAIL check=bounded_outage"), compared_simulator.Result({}, "exit code -6: ")):
            self.assertEqual(self.verdict(FakeSimulator(usual_but(outage_s=4), {2: failure})), WORSE)
            self.assertIn("norn-sim run a.toml --seed 2", self.text)
            self.assertEqual(self.verdict(FakeSimulator(), FakeSimulator(failure)), NOT_COMPARED)

    def test_a_file_with_a_deleted_key_is_not_compared(self):
        self.assertEqual(self.verdict(FakeSimulator(compared_simulator.Result({}, "no such key", unreadable=True))), NOT_COMPARED)

    def test_it_fails_for_a_worse_scenario_or_if_none_was_compared(self):
        slow, failing = usual_but(outage_s=4), usual_but(result="FAIL check=start")
        for this, other, code in ((USUAL, USUAL, 0), (USUAL, slow, 0), (slow, USUAL, 1), (USUAL, failing, 1)):
            self.assertEqual(run_figures.compare(FakeSimulator(this), FakeSimulator(other), ["a.toml"], 1, io.StringIO()), code)


# Odd seeds draw a scenario with an earlier release. The planted bug lengthens every outage.
PROGRAM = r"""#!/bin/bash
case "$*" in
  explore*[13579]) echo 'release = "0.7.0 this"' ;;
  explore*) echo "seed = ${4#*..}" ;;
  *--plant*) echo "seed=1 hash=1 wall_s=0.1 events=9 outage_s=4.000 result=pass" ;;
  *) echo "seed=1 hash=0 wall_s=0.1 events=9 outage_s=1.000 result=pass" ;;
esac
"""


class Command(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(mock.patch("run_hashes.CACHE", "cache"))
        self.enterContext(mock.patch("run_figures.SCENARIOS", 3))
        Path("sim").write_text(PROGRAM)
        Path("sim").chmod(0o755)
        os.mkdir("scenarios")
        Path("scenarios/a.toml").touch()

    def totals(self, *words):
        with mock.patch("sys.argv", ["hashes", "--other", "sim", "--simulator", "sim", *words]), \
             contextlib.redirect_stdout(io.StringIO()) as out:
            code = run_hashes.main()
        return code, [line for line in out.getvalue().splitlines() if line.endswith("not compared")]

    def test_both_comparisons_run_unless_one_is_chosen(self):
        figures, hashes = "figures: 3 alike, 0 worse, 0 better, 0 not compared", "1 same, 0 differ, 0 not compared"
        self.assertEqual(self.totals(), (0, [figures, hashes]))
        self.assertEqual(self.totals("--figures"), (0, [figures]))
        self.assertEqual(self.totals("--only", "scenarios"), (0, [hashes]))

    def test_only_this_side_gets_the_planted_bug_and_no_file_loads_a_release(self):
        self.assertEqual(self.totals("--figures", "2", "--plant", "slow"), (1, ["figures: 0 alike, 2 worse, 0 better, 0 not compared"]))
        self.assertEqual(sorted(os.listdir("build/hashes/drawn")), ["explored_1002.toml", "explored_1004.toml"])


if __name__ == "__main__":
    unittest.main()
