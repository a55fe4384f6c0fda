"""Tests the rule of `ci/durability --control`, from lost writes to the exit status, without servers."""

import contextlib
import io
import unittest
from unittest import mock

from control_plan import Trial
from control_run import RunError, play_row, report
from control_verdict import Outcome, Pair, count_losses, is_worse

NONE, RECENT, OLD, EVERYTHING, DOWN = Outcome(), Outcome(3), Outcome(40, 2), Outcome(80, 1), Outcome(down=True)
SAME, WORSE = Pair(NONE, NONE), Pair(OLD, NONE)


class OneRunTest(unittest.TestCase):
    def test_losses_are_dated_by_the_oldest_incomplete_batch(self):
        acknowledged, batches = {b"a", b"b", b"c", b"d"}, [{b"a", b"b"}, {b"c"}]
        self.assertEqual(count_losses(acknowledged, batches, acknowledged | {b"unacknowledged"}), NONE)
        self.assertEqual(count_losses(acknowledged, batches, {b"a", b"b", b"c"}), Outcome(1))
        self.assertEqual(count_losses(acknowledged, batches, {b"a", b"b", b"d"}), Outcome(1, 2))
        self.assertEqual(count_losses(acknowledged, batches, {b"a"}), Outcome(3, 1))

    def test_only_an_older_loss_is_worse(self):
        by_age = [NONE, RECENT, OLD, EVERYTHING]
        for norn in by_age:
            for valkey in by_age:
                self.assertEqual(is_worse(norn, valkey), by_age.index(norn) > by_age.index(valkey), (norn, valkey))

    def test_the_number_of_lost_writes_does_not_count(self):
        self.assertFalse(is_worse(Outcome(500), RECENT))

    def test_staying_down_is_worse_only_if_valkey_recovers_with_its_data(self):
        self.assertEqual([is_worse(DOWN, valkey) for valkey in (NONE, RECENT, OLD, EVERYTHING, DOWN)], [True, True, True, False, False])


class VerdictTest(unittest.TestCase):
    def check(self, runs, status, text, seeds=1):
        """Plays a row that must take exactly these runs."""
        run, output = mock.Mock(side_effect=runs), io.StringIO()
        with contextlib.redirect_stdout(output), contextlib.redirect_stderr(io.StringIO()):
            row = play_row([Trial("log", "kill", seed + 1) for seed in range(seeds)], run)
            self.assertEqual(report([row], "command"), status)
        self.assertEqual(run.call_count, len(runs))
        self.assertIn(text, output.getvalue())

    def test_an_equal_run_passes_without_a_repeat(self):
        self.check([SAME], 0, "| ok ")

    def test_a_repeated_loss_fails_and_names_its_trial(self):
        self.check([SAME] + [WORSE, SAME, SAME, WORSE, WORSE, WORSE], 1, "4 of 6 runs: command --trial log/kill/2", seeds=2)

    def test_a_repeated_outage_fails(self):
        self.check([Pair(DOWN, NONE)] * 6, 1, "| WORSE ")

    def test_an_occasional_loss_passes_but_is_shown(self):
        self.check([WORSE] + [SAME] * 3, 0, "ok (worse in 1)")
        self.check([WORSE, SAME] * 3, 0, "ok (worse in 3)")

    def test_a_race_that_valkey_also_loses_passes(self):
        self.check([WORSE] * 5 + [Pair(NONE, OLD)], 0, "ok (worse in 5)")

    def test_a_newer_loss_of_valkey_does_not_excuse_an_old_one(self):
        self.check([WORSE] * 5 + [Pair(OLD, RECENT)], 1, "6 of 6 runs")

    def test_a_failed_row_repeats_no_further_trial(self):
        self.check([WORSE] * 7, 1, "in 1 of 1 rows", seeds=2)

    def test_two_primaries_fail_at_once_unless_valkey_has_them_too(self):
        two = Outcome(two_writers=True)
        self.check([Pair(two, DOWN)], 1, "1 of 1 runs")
        self.check([Pair(two, two)], 0, "| ok ")

    def test_an_error_does_not_pass(self):
        self.check([RunError("no cluster")], 2, "| ERROR ")
