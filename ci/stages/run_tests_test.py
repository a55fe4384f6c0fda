"""What ci/test leaves to the night is played there, and no test of a script is forgotten."""

import contextlib
import glob
import os
import sys
import unittest
from unittest import mock

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import plants_test
import release_engines
import run_tests
import tree
from tiers import Tier


class WhatRuns(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(tree.ROOT))

    def test_a_long_run_adds_the_stories_of_the_night(self):
        self.assertEqual(run_tests.played_stories(long=True), run_tests.scenario_files())
        self.assertEqual(set(run_tests.scenario_files()) - set(run_tests.played_stories(long=False)), run_tests.NIGHT_STORIES)

    def test_upgrades_and_the_stories_of_planted_mistakes_do_not_wait_for_the_night(self):
        needed = {*plants_test.stories_by_mistake().values(), *glob.glob("scenarios/upgrade/*.toml")}
        self.assertEqual(needed & run_tests.NIGHT_STORIES, set())

    def test_every_upgrade_scenario_loads_a_release(self):
        self.assertEqual([path for path in glob.glob("scenarios/upgrade/*.toml") if not run_tests.loads_release(path)], [])
        self.assertFalse(release_engines.is_loaded_by('release = "this"  # not the last one, 0.7.0\n'))

    def test_the_name_last_means_the_last_row_of_the_releases(self):
        version = list(release_engines.releases(tree.ROOT))[-1]
        self.assertIn(f'kLastRelease = "{version}";', tree.read(tree.ROOT, "scenarios/testbed/spec/release_names.h"))

    def test_the_sweep_mixes_releases_wherever_upgrades_are_played(self):
        self.enterContext(mock.patch.multiple("run_tests", campaigns_work=mock.DEFAULT, pages_open=mock.DEFAULT))
        for tier, is_built, mixes in ((Tier.QUICK, True, False), (Tier.GATE, False, False), (Tier.GATE, True, True), (Tier.FULL, False, True)):
            run = mock.Mock(tier=tier, long=False, jobs=1, passed=0, failed=0, together=lambda calls: [call() for call in calls])
            with mock.patch("release_engines.is_built", return_value=is_built):
                run_tests.stage_simulate(run)
            commands = [" ".join(call.args[1]) for call in run.step.call_args_list]
            self.assertEqual(any("--sweep --release last this" in command for command in commands), mixes)
            self.assertEqual(any("scenarios/upgrade/" in command for command in commands), mixes)

    def test_the_tests_of_the_scripts_are_found(self):
        self.assertLessEqual({"ci/checks", "ci/cmake", "ci/stages"}, set(run_tests.tested_script_folders()))
        self.assertNotIn("ci/process", run_tests.tested_script_folders())


if __name__ == "__main__":
    unittest.main()
