"""What ci/test leaves to the night is played there, and no test of a script is forgotten."""

import contextlib
import glob
import os
import sys
import unittest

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


if __name__ == "__main__":
    unittest.main()
