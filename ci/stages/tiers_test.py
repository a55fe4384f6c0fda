"""What each tier of ci/test builds and runs, and that a CPU budget is reported without failing."""

import contextlib
import io
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import run_tests
import steps
import tiers
import tree
from tiers import Tier


def chosen(*flags):
    with mock.patch("sys.argv", ["ci/test", *flags]):
        arguments = run_tests.parse_arguments()
    return arguments.tier, arguments.stages


class Flags(unittest.TestCase):
    def test_each_tier_has_the_stages_of_the_one_before(self):
        self.assertEqual(chosen(), (Tier.QUICK, ["checks", "release", "process", "units", "simulate"]))
        self.assertEqual(chosen("--gate"), (Tier.GATE, chosen()[1]))
        self.assertEqual(set(run_tests.STAGES) - set(chosen("--full")[1]), {"lint", "plants", "thorough", "tsan"})

    def test_the_runner_starts_with_only_the_standard_library(self):
        self.assertIn(b"--gate", subprocess.check_output([sys.executable, "-S", run_tests.__file__, "--list"]))

    def test_long_runs_everything(self):
        self.assertEqual(chosen("--gate", "--long"), (Tier.FULL, list(run_tests.STAGES)))

    def test_only_runs_a_whole_stage_unless_a_tier_is_named(self):
        self.assertEqual(chosen("--only", "tsan"), (Tier.FULL, ["tsan"]))
        self.assertEqual(chosen("--quick", "--only", "units", "--only", "checks", "--skip", "checks"), (Tier.QUICK, ["units"]))
        self.assertRaises(ValueError, tiers.stages, run_tests.STAGES, Tier.GATE, False, ["package"], [])


class Commands(unittest.TestCase):
    def commands(self, tier, engine_is_built=False):
        """Returns the commands and the skips of a tier, without running any."""
        lines = []

        def record(argv):
            lines.append(" ".join(argv))
            return contextlib.nullcontext()

        run = mock.Mock(tier=tier, long=False, jobs=2, passed=0, failed=0, names=set(tiers.BUDGETS_MINUTES[tier]) - {"kubernetes", "package"},
                        step=lambda _title, argv, **_: record(argv), building_ahead=record, skip=lambda *why: record(["SKIPPED", *why]),
                        together=lambda calls: [call() for call in calls], programs=lambda _, packages: lines.extend(packages))
        with (contextlib.chdir(tree.ROOT), contextlib.redirect_stdout(io.StringIO()), mock.patch("fuzzing.by_time"),
              mock.patch("release_engines.is_built", return_value=engine_is_built)):
            for name in run.names:
                run_tests.STAGES[name](run)
        return "\n".join(lines)

    def test_each_command_begins_in_its_tier(self):
        lowest = {Tier.QUICK: ["check_sizes", "build/release [^&\n]*net_test", "smoke.toml --seeds 1.."],
                  Tier.GATE: ["check_format", "check_lint.py --new", "scenarios_test", "explore --seeds", r"--seeds 1\.\.[2-9]",
                              r"process_tests.py --jobs 4(\n|$)"],
                  Tier.FULL: ["(?<!`)ci/releases(?!.*--check)", "upgrade/rolling", "build/debug [^&\n]*norn-sim", "build/debug [^&\n]*_test",
                              "abuse", "resp_parser_fuzz .*-runs=", "site_fuzz", "valkey-server", "ci/plants"]}
        for tier in Tier:
            commands = self.commands(tier)
            for begins, patterns in lowest.items():
                for pattern in patterns:
                    if tier >= begins:
                        self.assertRegex(commands, pattern)
                    else:
                        self.assertNotRegex(commands, pattern)

    def test_the_gate_uses_the_last_release_if_it_is_built_and_otherwise_reports_a_skip(self):
        self.assertRegex(self.commands(Tier.GATE), "ci/releases .* --check\nSKIPPED .* last release")
        built = self.commands(Tier.GATE, engine_is_built=True)
        self.assertIn("upgrade/rolling", built)
        self.assertNotRegex(built, "SKIPPED|ci/releases")


class Reports(unittest.TestCase):
    def summary(self, stage, budget_s=None):
        with tempfile.TemporaryDirectory() as directory, contextlib.redirect_stdout(io.StringIO()) as out:
            run = steps.Run(directory, 1, False, strict=True)
            run.stage(1, 1, "planted", stage, budget_s)
            self.assertEqual(run.summary(), 0)
        return out.getvalue()

    def test_an_overrun_is_printed_and_does_not_fail(self):
        def stage(run):
            run.step("x", [sys.executable, "-c", "import time\nwhile time.process_time() < 0.1: pass"])
        self.assertIn("OVER BUDGET planted", self.summary(stage, 0.05))
        self.assertNotIn("OVER BUDGET", self.summary(stage, 60))

    def test_a_build_for_later_stages_is_not_charged_to_the_current_one(self):
        used_s = [0]

        @contextlib.contextmanager
        def build(*_):
            yield
            used_s[0] += 500

        def stage(run):
            with run.building_ahead(["ninja"]):
                run.step("x", ["true"])
                used_s[0] += 7
        with mock.patch.multiple(steps, meanwhile=build, cpu_s=lambda: used_s[0]):
            self.assertRegex(self.summary(stage), r"planted .* 7 s CPU.*\n +built ahead +500 s CPU")

    def test_an_advisory_warning_does_not_fail_a_strict_run(self):
        self.assertIn("WARNING names clash", self.summary(lambda run: run.step("x", ["echo", "WARNING: names clash"], advisory=True)))


if __name__ == "__main__":
    unittest.main()
