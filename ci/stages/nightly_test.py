#!/usr/bin/env python3
"""What a night counts, and that it goes on where it was."""

import argparse
import os
import tempfile
import unittest
from unittest import mock

import nightly_run
import steps


class Counting(unittest.TestCase):
    def test_times_have_units(self):
        self.assertEqual(nightly_run.seconds_of("90s"), 90)
        self.assertEqual(nightly_run.seconds_of("1.5h"), 5400)
        self.assertRaises(argparse.ArgumentTypeError, nightly_run.seconds_of, "8")

    def test_a_campaign_counts_its_seeds(self):
        line = "120 seeds finished, {} failed in 1 groups; now 120 in 60.0 s, 2.00 seeds/s\n"
        self.assertEqual(nightly_run.campaign_counts(0, line.format(0)), (120, 0))
        self.assertEqual(nightly_run.campaign_counts(1, line.format(2)), (118, 2))
        self.assertEqual(nightly_run.campaign_counts(1, line.format(0)), (120, 1))
        self.assertEqual(nightly_run.campaign_counts(2, "norn-sim: no such file\n"), (0, 1))

    def test_explore_counts_its_stories(self):
        line = "90 scenarios in 35 s, {} failed, 4 known; scenarios with an excuse: none\n"
        self.assertEqual(nightly_run.explore_counts(0, line.format(0)), (90, 0))
        self.assertEqual(nightly_run.explore_counts(1, line.format(2)), (88, 2))
        self.assertEqual(nightly_run.explore_counts(2, "norn-sim: cannot start a worker process\n"), (0, 1))

    def test_a_test_binary_counts_its_tests(self):
        self.assertEqual(nightly_run.gtest_counts(0, "[  PASSED  ] 3 tests.\n"), (3, 0))
        self.assertEqual(nightly_run.gtest_counts(1, "[  PASSED  ] 3 tests.\n[  FAILED  ] 1 test\n\n 1 FAILED TEST\n"), (3, 1))
        self.assertEqual(nightly_run.gtest_counts(139, ""), (0, 1))


class GoingOn(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.TemporaryDirectory()
        self.addCleanup(self.folder.cleanup)
        self.path = os.path.join(self.folder.name, "done.json")

    def night(self, commit, length_s=100):
        run = steps.Run(os.path.join(self.folder.name, "logs"), 1, True)
        return nightly_run.Night(run, nightly_run.Done(self.path, commit), length_s)

    def test_a_finished_piece_is_not_done_again_until_the_commit_changes(self):
        calls = []
        def piece(night, name):
            def work():
                calls.append(name)
                night.run.passed += 2
            return name, work
        first = self.night("a")
        first.do("fuzz", [piece(first, "x"), piece(first, "y")], 1)
        again = self.night("a")
        again.do("fuzz", [piece(again, "x"), piece(again, "z")], 1)
        self.assertEqual(calls, ["x", "y", "z"])
        self.assertEqual(again.run.passed, 4)
        other = self.night("b")
        other.do("fuzz", [piece(other, "x")], 1)
        self.assertEqual(calls[-1], "x")

    def test_what_has_waited_longest_comes_first(self):
        calls = []
        for commit, names in (("a", "xy"), ("b", "x"), ("c", "xyz")):
            self.night(commit).do("fuzz", [(name, lambda name=name: calls.append(name)) for name in names], 1)
        self.assertEqual("".join(calls), "xy" "x" "zyx")

    def test_a_failure_of_an_earlier_session_still_counts(self):
        first = self.night("a")
        first.do("plants", [("B1", lambda: setattr(first.run, "failed", 1))], 1)
        again = self.night("a")
        again.do("plants", [("B1", lambda: self.fail("done again"))], 1)
        self.assertEqual(again.run.failed, 1)

    def test_what_was_found_is_kept_with_its_command(self):
        first = self.night("a")
        first.do("checks", [("x", lambda: first.step("it fails", ["sh", "-c", "exit 3"]))], 1)
        self.assertEqual(self.night("a").done.found, ["it fails: sh -c 'exit 3'"])
        self.assertEqual(self.night("b").done.found, [])

    def test_a_piece_that_cannot_be_done_now_is_done_later(self):
        def busy():
            raise nightly_run.Later("busy")
        night = self.night("a")
        night.do("checks", [("x", busy)], 1)
        self.assertEqual((night.done.pieces, night.run.failed, night.left_out), ({}, 0, ["checks x"]))

    def test_a_campaign_in_slices_counts_each_seed_once(self):
        campaign = nightly_run.Campaign(self.night("a"), self.folder.name, ["x.toml"], "1..9")
        line = "{} seeds finished, {} failed in 1 groups; now 1 in 60.0 s, 2.00 seeds/s\n"
        self.assertEqual(campaign.counts(0, line.format(10, 0)), (10, 0))
        self.assertEqual(campaign.counts(1, line.format(15, 1)), (4, 1))
        self.assertEqual(campaign.counts(1, line.format(15, 1)), (0, 0))

    def test_arm64_has_the_server_the_seeds_and_the_engine_and_notes_what_fails(self):
        night = self.night("a")
        night.builds = night.run.step = lambda *_, **__: True
        self.enterContext(mock.patch("platform.machine", return_value="x86_64"))
        self.enterContext(mock.patch("run_tests.tested_rungs", return_value=["engine/base", "net"]))
        self.enterContext(mock.patch.multiple("arm64", has_cross_compiler=lambda: True, server_problems=lambda _: [],
                                              seed_problems=lambda _: ["planted"]))
        nightly_run.emulated(night, 1)
        self.assertEqual(night.done.pieces, {"arm64 server": [1, 0], "arm64 seeds": [0, 1], "arm64 engine/base": [0, 0]})
        self.assertRegex("".join(night.done.found), r"^seeds have the same hashes.*: ci/nightly --only arm64")

    def test_the_rate_of_the_mutants_is_a_figure_and_a_defect_fails(self):
        def run_logged(argv, log, *_):
            with open(log, "w", encoding="utf-8") as out:
                out.write("900 guards, 1% killed\n")
            return int(has_defect or "--require" in argv)
        for has_defect in (False, True):
            night = self.night(str(has_defect))
            night.builds = lambda *_: True
            with mock.patch("steps._run_logged", run_logged):
                nightly_run.mutants(night, self.folder.name)
            self.assertEqual((night.run.failed, night.run.notes), (has_defect, ["FIGURE guard mutants: 900 guards, 1% killed"]))

    def test_nights_take_the_planted_bugs_in_turn_and_fail_only_if_ci_plants_does(self):
        def run_logged(argv, log, *_):
            tried.append(argv[3])
            with open(log, "w", encoding="utf-8") as out:
                out.write(f"{int(argv[3] == 'easy')}/1 found (50%), within 60 CPU seconds each\n")
            return int(argv[3] == "required")
        tried, results = [], []
        self.enterContext(mock.patch("steps._run_logged", run_logged))
        self.enterContext(mock.patch("nightly_run.planted_bugs", return_value=["easy", "hard", "required"]))
        self.enterContext(mock.patch("time.monotonic", lambda: 60 * len(tried)))
        for commit in "ab":
            night = self.night(commit, length_s=100)
            night.builds = lambda *_, **__: True
            nightly_run.drawn(night, 1)
            results.append((night.run.failed, night.run.notes[0].split(": ", 1)[1]))
        self.assertEqual(tried, ["easy", "hard", "required", "easy"])
        self.assertEqual(results, [(0, "1 of 2 found; missed: hard"), (1, "1 of 2 found; missed: required")])

    def test_without_time_nothing_begins(self):
        night = self.night("a", length_s=0)
        night.do("fuzz", [("x", lambda: self.fail("begun"))], 1)
        self.assertEqual((night.done.pieces, night.left_out), ({}, ["fuzz x"]))


if __name__ == "__main__":
    unittest.main()
