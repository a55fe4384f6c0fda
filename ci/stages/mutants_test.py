#!/usr/bin/env python3
"""Which lines get a switch, that the places still have guards, and what is counted."""

import random
import unittest

import mutants


class Switches(unittest.TestCase):
    def test_each_place_has_guards(self):
        for place in mutants.PLACES:
            guards = []
            for name in mutants.sources(mutants.ROOT, [place]):
                mutants.add_switches(name, (mutants.ROOT / name).read_text(), guards)
            self.assertTrue(guards, place)

    def test_a_guard_gets_a_switch_and_its_test_for_null_stays(self):
        self.assertEqual(mutants.with_switch("  if (a < b) return false;", "", 7), "  if (((a < b) && !Mutant(7))) return false;")
        self.assertEqual(mutants.with_switch("if (p == nullptr || p->old) continue;", "", 1),
                         "if (p == nullptr || ((p->old) && !Mutant(1))) continue;")

    def test_other_lines_get_none(self):
        for line in ("if (!status.ok()) return status;", "if (a < b) Run();", "if (a < b) {", 'if (NORN_PLANTED("x")) return;'):
            self.assertIsNone(mutants.with_switch(line, "", 1), line)
        self.assertIsNone(mutants.with_switch("if (!node) return;", "node->Run();", 1))


class Counting(unittest.TestCase):
    RUNS = [mutants.Run(["--seeds", "1..1"], "", "a", {1, 2}), mutants.Run(["--sweep"], "", "b", {2, 3})]

    def test_a_mutant_is_replayed_in_the_sweep_and_in_drawn_scenarios_that_reach_it(self):
        def replays(number):
            return [run.digest for run in mutants.replays_for(mutants.Guard(number, "", 0, ""), self.RUNS, random.Random(1))]
        self.assertEqual([replays(number) for number in (1, 2, 3, 4)], [["a"], ["b", "a"], ["b"], []])

    def test_guards_that_were_never_true_count_as_not_killed(self):
        verdicts = ("killed", "", "", "never true")
        guards = [mutants.Guard(number, "", 0, "", verdict) for number, verdict in enumerate(verdicts, 1)]
        self.assertEqual(mutants.shares(guards, self.RUNS), (0.25, 0.5))


if __name__ == "__main__":
    unittest.main()
