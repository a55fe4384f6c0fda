#!/usr/bin/env python3
"""A night plays seeds that no other has played, first what runs the changes, and says how to play again what it found."""

import json
import os
import tempfile
import unittest

import night_plan
import reached


class Seeds(unittest.TestCase):
    def test_days_machines_and_commits_have_ranges_of_their_own(self):
        firsts = {night_plan.first_seed(*words) for words in (("a", "b", "c"), ("x", "b", "c"), ("a", "x", "c"), ("a", "b", "x"))}
        self.assertEqual(len(firsts), 4)
        for first in firsts:
            self.assertEqual(first % night_plan.RANGE, 1)
            self.assertLess(first + night_plan.RANGE, 1 << 63)

    def test_the_halves_of_a_range_do_not_meet(self):
        lower, upper = (night_plan.Played("", "", 1).seeds(half).split("..") for half in (0, 1))
        self.assertEqual(int(lower[1]) + 1, int(upper[0]))
        self.assertEqual(int(upper[1]), night_plan.RANGE)

    def test_a_commit_goes_on_in_its_range_and_another_begins_one(self):
        with tempfile.TemporaryDirectory() as folder:
            path = os.path.join(folder, "played.txt")
            first = night_plan.range_of(path, "a", False, "2026-12-22T01:00:00")
            self.assertEqual(night_plan.range_of(path, "a", False, "2026-12-23T01:00:00"), first)
            fresh = night_plan.range_of(path, "a", True, "2026-12-23T01:00:00")
            other = night_plan.range_of(path, "b", False, "2026-12-23T01:00:00")
            self.assertEqual(len({first.first, fresh.first, other.first}), 3)
            with open(path, encoding="utf-8") as handle:
                self.assertEqual(len(handle.readlines()), 3)


class Weights(unittest.TestCase):
    TABLE = reached.Table.parse("engine/a.cc\t10\tone=10\ttwo=1\nengine/b.cc\t100\ttwo=50\tthree=100\n")

    def test_a_story_weighs_what_it_passes_of_the_changes(self):
        self.assertEqual(night_plan.weights(self.TABLE, {"engine/a.cc": 5}), {"one": 5, "two": 0.5, "three": 0})
        self.assertEqual(night_plan.weights(self.TABLE, {"engine/b.cc": 1000})["three"], 100)  # no more lines than there are

    def test_the_heaviest_quarter_comes_first_and_nothing_where_nothing_changed(self):
        stories = ["three", "two", "one", "four", "five"]
        self.assertEqual(night_plan.nearest(stories, {"one": 5, "two": 0.5, "three": 0}), ["two", "one"])
        self.assertEqual(night_plan.nearest(stories, {"three": 0}), [])

    def test_no_scenario_comes_first_until_the_table_is_generated(self):
        with tempfile.TemporaryDirectory() as root:
            def first():
                return night_plan.nearest(["one", "two"], night_plan.weights(reached.Table.load(root), {"engine/a.cc": 5}))
            self.assertEqual(first(), [])
            os.mkdir(os.path.join(root, "build"))
            with open(os.path.join(root, reached.TABLE), "w", encoding="utf-8") as handle:
                handle.write(self.TABLE.text())
            self.assertEqual(first(), ["one"])


class BesideOthers(unittest.TestCase):
    def test_what_is_nice_makes_no_machine_busy(self):
        self.assertEqual(night_plan.times("cpu  10 500 5 100 1 0 0 7 0 0\ncpu0 1 1 1"), (15, 616))


class Found(unittest.TestCase):
    def test_a_group_of_failures_is_a_line_with_its_command(self):
        with tempfile.TemporaryDirectory() as folder:
            path = os.path.join(folder, "result.json")
            self.assertEqual(night_plan.found_by_campaign(path), [])
            with open(path, "w", encoding="utf-8") as handle:
                json.dump({"groups": [{"check": "vote_once", "cause": "two votes", "count": 3, "runs": [{"command": "norn-sim run x --seed 7"}]}]},
                          handle)
            self.assertEqual(night_plan.found_by_campaign(path), ["vote_once, 3 seeds, two votes: norn-sim run x --seed 7"])

    def test_a_failed_property_is_a_line_once(self):
        said = "[  FAILED  ] A.B (3 ms)\n[  FAILED  ] 1 test, listed below:\n[  FAILED  ] A.B\n"
        self.assertEqual(night_plan.found_by_programs("x_test", "RC_PARAMS='seed=1'", said), ["A.B: RC_PARAMS='seed=1' x_test --gtest_filter=A.B"])


if __name__ == "__main__":
    unittest.main()
