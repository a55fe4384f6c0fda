"""Every seed reaches its fuzz target, and a target that executes too little fails."""

import contextlib
import os
import sys
import unittest
from unittest import mock

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import fuzzing
import tree


class Seeds(unittest.TestCase):
    def setUp(self):
        self.enterContext(contextlib.chdir(tree.ROOT))

    def test_the_tables_and_the_kept_inputs_name_existing_targets(self):
        self.assertEqual({*fuzzing.SEED_GLOBS, *fuzzing.INPUTS, *os.listdir(fuzzing.KEPT)} - set(fuzzing.targets()), set())

    def test_every_glob_matches_and_an_empty_one_fails(self):
        self.assertTrue(all(map(fuzzing.seeds, fuzzing.SEED_GLOBS)))
        with mock.patch.dict(fuzzing.SEED_GLOBS, elastic_codec_fuzz="gone/*"):
            self.assertRaises(FileNotFoundError, fuzzing.seeds, "elastic_codec_fuzz")

    def test_a_run_by_count_has_the_kept_inputs_and_neither_a_clock_nor_a_saved_corpus(self):
        seen = []
        run = mock.Mock(step=lambda _title, argv, **_: seen.extend([" ".join(argv), tree.read("/", argv[-2].removeprefix("-seed_inputs=@"))]))
        fuzzing.by_count(run, "elastic_codec_fuzz")
        self.assertRegex(seen[0], r"-seed=1 .*-runs=\d+$")
        self.assertNotRegex(seen[0], "max_total_time|corpus")
        self.assertIn("nan-in-round-up.bin", seen[1])


class ByTime(unittest.TestCase):
    def steps_of(self, *ends):
        """Plays one target whose runs end with the given (exit code, inputs); returns each run's last argument and failures."""
        ends, seen = list(ends), []

        def step(_title, argv, parse, **_):
            code, inputs = ends.pop(0)
            seen.append((argv[-1], parse(code, f"stat::number_of_executed_units: {inputs}\n")[1]))
            return seen[-1][1] == 0

        with mock.patch("os.makedirs"):
            fuzzing.by_time(mock.Mock(step=step), "a_fuzz", 3)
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
