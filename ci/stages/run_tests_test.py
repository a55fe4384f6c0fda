"""What ci/test leaves to the night is played there, and no test of a script is forgotten."""

import contextlib
import glob
import os
import sys
import unittest
from unittest import mock

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import plants_test
import run_tests
import tree


class WhatRuns(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(tree.ROOT))

    def test_a_long_run_adds_the_stories_of_the_night(self):
        self.assertEqual(run_tests.played_stories(long=True), run_tests.scenario_files())
        self.assertEqual(set(run_tests.scenario_files()) - set(run_tests.played_stories(long=False)), run_tests.NIGHT_STORIES)

    def test_upgrades_and_the_stories_of_planted_mistakes_do_not_wait_for_the_night(self):
        needed = {*plants_test.stories_by_mistake().values(), *glob.glob("scenarios/upgrade/*.toml")}
        self.assertEqual(needed & run_tests.NIGHT_STORIES, set())

    def test_the_tests_of_the_scripts_are_found(self):
        self.assertLessEqual({"ci/checks", "ci/cmake", "ci/stages"}, set(run_tests.tested_script_folders()))
        self.assertNotIn("ci/process", run_tests.tested_script_folders())


class Fuzzing(unittest.TestCase):
    def steps_of(self, *ends):
        """Plays one target whose runs end with the given (exit code, inputs); returns each run's last argument and failures."""
        ends, seen = list(ends), []

        def step(_title, argv, parse, **_):
            code, inputs = ends.pop(0)
            seen.append((argv[-1], parse(code, f"stat::number_of_executed_units: {inputs}\n")[1]))
            return seen[-1][1] == 0

        with mock.patch("os.makedirs"), mock.patch("glob.glob", side_effect=[[], ["a_fuzz"]]):
            run_tests.fuzz(mock.Mock(step=step), "a_fuzz", 3)
        return seen

    def test_a_target_with_enough_inputs_runs_once(self):
        self.assertEqual(self.steps_of((0, 5000)), [("-max_total_time=3", 0)])

    def test_a_slow_machine_runs_the_target_again_by_count(self):
        self.assertEqual(self.steps_of((0, 95), (0, 101)), [("-max_total_time=3", 0), ("-runs=101", 0)])

    def test_a_target_that_executes_nothing_or_crashes_fails(self):
        self.assertEqual(self.steps_of((0, 0), (0, 0))[-1], ("-runs=101", 1))
        self.assertEqual(self.steps_of((77, 5)), [("-max_total_time=3", 1)])


if __name__ == "__main__":
    unittest.main()
