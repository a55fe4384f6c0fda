"""A mark that explore never reaches fails the night, unless it is listed or the night was too short."""

import contextlib
import io
import os
import tempfile
import unittest
from pathlib import Path
from unittest import mock

import cover_marks
import nightly_run
import steps
import tree
from cover_marks import SCENARIOS_MIN, Tally


def output_of(scenarios, marks):
    return (f"marks: {marks}\n900 steps of scenarios, 2 without effect: move=2/5\n"
            f"{scenarios} scenarios in 35 s, 0 failed, 0 known; scenarios with an excuse: outage=3\n")


class Rules(unittest.TestCase):
    def test_reads_only_the_line_of_marks(self):
        self.assertEqual(cover_marks.parse("30 s: 7 scenarios, 0 failed\n" + output_of(90, "a_b=12 c=0")), Tally(90, {"a_b": 12, "c": 0}))
        for broken in (output_of(90, ""), output_of(90, "a=1 b="), "marks: a=1\n"):
            self.assertIsNone(cover_marks.parse(broken))

    def test_a_listed_mark_must_leave_the_list_only_if_no_night_would_miss_it(self):
        for scenarios, count, must_leave in ((SCENARIOS_MIN, 9, False), (SCENARIOS_MIN, 10, True), (50, 9, False), (50, 10, True),
                                             (10 * SCENARIOS_MIN, 99, False), (10 * SCENARIOS_MIN, 100, True)):
            report = cover_marks.check(Tally(scenarios, {"rare": count}), ["rare"])
            self.assertEqual(len(report.problems), must_leave)
            self.assertIn(f"rare was reached by {count} of {scenarios}", (report.problems or report.notes)[-1])

    def test_the_list_names_only_marks_that_exist(self):
        table = tree.read(tree.ROOT, "engine/base/cover.h")
        self.assertEqual([mark for mark in cover_marks.listed(tree.ROOT) if f'{{"{mark}",' not in table], [])


class Nights(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.list = Path(self.folder, "list.txt")
        self.enterContext(mock.patch("cover_marks.LIST", str(self.list)))

    def exit_code(self, output, commit="a", elapsed_s=0):
        """Runs the part explore with a simulator that prints `output`."""
        def run_logged(argv, log, *_):
            self.argv = argv
            Path(log).write_text(output)
            return 0
        done = nightly_run.Done(os.path.join(self.folder, "done.json"), commit)
        self.night = nightly_run.Night(steps.Run(self.folder, 1, True), done, 1000)
        self.night.began -= elapsed_s
        self.night.builds = lambda *_, **__: True
        with mock.patch("steps._run_logged", run_logged):
            nightly_run.explore(self.night, self.folder)
        return self.night.run.summary()

    def test_a_mark_in_dead_code_fails_the_night_unless_it_is_listed(self):
        output = output_of(SCENARIOS_MIN, "live=1 dead=0")
        self.assertEqual(self.exit_code(output), 1)
        self.assertRegex("\n".join(self.night.done.found), r"\Amarks: dead was reached by 0 of \d+ scenarios.*\Z")
        self.list.write_text("# MARK reason\ndead no scenario has a clone\n")
        self.assertEqual((self.exit_code(output, "b"), self.night.left_out), (0, []))

    def test_a_short_night_leaves_the_check_out_until_the_commit_has_enough_scenarios(self):
        half = SCENARIOS_MIN // 2
        self.assertEqual(self.exit_code(output_of(half, "early=0 dead=0"), "old"), 0)
        self.assertEqual((self.exit_code(output_of(half, "early=1 dead=0")), self.night.left_out), (0, ["unreached marks"]))
        self.assertIn("FIGURE mark dead was not reached yet", self.night.run.notes)
        self.assertEqual((self.exit_code(output_of(half, "early=0 dead=0")), self.night.left_out), (1, []))
        self.assertEqual([line.split()[1] for line in self.night.done.found], ["dead"])

    def test_a_stale_line_fails_even_a_short_night(self):
        for mark in ("deleted", "common"):
            self.list.write_text(f"{mark} a reason\n")
            self.assertEqual(self.exit_code(output_of(50, "common=40"), mark), 1)
            self.assertRegex(self.night.done.found[0], f"^marks: {mark} .*delete its line")

    def test_an_explore_without_marks_fails(self):
        self.assertEqual(self.exit_code(output_of(SCENARIOS_MIN, "a=1").partition("\n")[2]), 1)

    def test_explore_gets_its_share_after_the_other_parts_have_overrun(self):
        self.exit_code(output_of(50, "a=1"), elapsed_s=2000)
        self.assertEqual(self.argv[2:4], ["--for", "50s"])


if __name__ == "__main__":
    unittest.main()
