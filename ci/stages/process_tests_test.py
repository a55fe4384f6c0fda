#!/usr/bin/env python3
"""The runner of the process tests counts every kind of failure, retries nothing, and keeps parallel files apart."""

import os
import pathlib
import subprocess
import sys
import tempfile
import textwrap
import unittest
from unittest import mock

import process_plan
import process_tests


class Runner(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def plant(self, name, body):
        head = "import os, signal, time, unittest\nclass Case(unittest.TestCase):\n  def test(self):\n"
        (self.directory / f"{name}_test.py").write_text(head + textwrap.indent(body, "    "))

    def run_all(self, *arguments):
        done = subprocess.run([sys.executable, process_tests.__file__, "--directory", self.directory, "--jobs", "2", *arguments],
                              cwd=self.directory, env={**os.environ, "NORN_PORTS": "21000"}, capture_output=True, text=True, timeout=120)
        return done.returncode, (done.stdout + done.stderr).splitlines()

    def test_a_timeout_fails_although_a_retry_would_pass(self):
        self.plant("slow", "if not os.path.exists('ran'):\n  os.mkdir('ran')\n  raise TimeoutError('timed out')")
        code, lines = self.run_all()
        self.assertEqual((code, lines[-2:]), (1, ["FAIL: slow_test.Case.test", "0 passed, 1 failed"]))
        self.assertEqual(self.run_all("--strict")[0], 0)

    def test_a_file_that_hangs_exits_does_not_load_or_is_empty_fails(self):
        self.plant("good", "pass")
        self.plant("hangs", "if signal.alarm(1): time.sleep(60)")  # shortens the runner's alarm
        self.plant("exits", "os._exit(0)")
        self.plant("broken", "(")
        (self.directory / "empty_test.py").touch()
        code, lines = self.run_all()
        self.assertEqual((code, lines[-1]), (1, "1 passed, 4 failed"))

    def test_a_pattern_without_a_file_fails(self):
        self.plant("good", "pass")
        self.assertEqual(self.run_all("good_test.py", "gone_test.py")[0], 2)

    def test_a_skip_is_printed_and_is_no_pass(self):
        self.plant("good", "pass")
        self.plant("skips", "raise unittest.SkipTest('reason: no peer; owner: ci')")
        self.assertEqual(self.run_all()[1][-2:], ["SKIPPED: 1 of the process tests: no peer", "1 passed, 0 failed"])

    def test_two_files_run_at_once_with_different_ports(self):
        for name in ("a", "b"):
            self.plant(name, "os.mkdir(os.environ['NORN_PORTS'])\nsignal.alarm(60)\n"
                             "while not (os.path.exists('21000') and os.path.exists('20000')): time.sleep(0.01)")
        self.assertEqual(self.run_all()[1][-1], "2 passed, 0 failed")


class Plan(unittest.TestCase):
    def test_long_files_start_first_and_a_new_file_runs_in_parallel(self):
        with mock.patch.multiple(process_plan, LONGEST=("z", "other", "y"), EXCLUSIVE=("b",)):
            self.assertEqual(process_plan.schedule({"new", "b", "y", "z"}), (["z", "y", "new"], ["b"]))

    def test_every_named_file_exists(self):
        named = {*process_plan.SAMPLE, *process_plan.EXCLUSIVE, *process_plan.LONGEST}
        self.assertEqual(named - set(os.listdir(process_tests.DIRECTORY)), set())


if __name__ == "__main__":
    unittest.main()
