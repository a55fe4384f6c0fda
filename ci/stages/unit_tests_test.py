#!/usr/bin/env python3
"""Each unit test is counted once, whatever it does to its process, and a source file has its tests."""

import os
import stat
import sys
import tempfile
import textwrap
import unittest

import unit_tests

# Speaks as a program of GoogleTest does; what a test does is its name.
FAKE = f"""#!{sys.executable}
import os, sys, time
TESTS = ["Does.Pass", "Does.Fail", "Does.Skip", "Does.Crash", "Does.Leak", "Does.Hang", "Does.Pass2", "Does.Lean"]
if "--gtest_list_tests" in sys.argv:
    print("Does.\\n  " + "\\n  ".join(name[5:] for name in TESTS) + "\\n  DISABLED_Not\\nIn/Turn.\\n  Each/0  # GetParam() = a")
    sys.exit(0)
chosen = next(word for word in sys.argv if word.startswith("--gtest_filter=")).split("=", 1)[1].split(":")
code, leaks = 0, False
for test in [name for name in TESTS if name in chosen]:
    print("[ RUN      ]", test, flush=True)
    if test == "Does.Crash":
        print("AddressSanitizer: planted", flush=True)
        os.abort()
    if test == "Does.Hang":
        time.sleep(60)
    leaks = leaks or test == "Does.Leak"
    leans = test == "Does.Lean" and len(chosen) > 1
    code = 1 if test == "Does.Fail" or leans else code
    words = "[  FAILED  ]" if leans else dict(Fail="[  FAILED  ]", Skip="[  SKIPPED ]").get(test[5:], "[       OK ]")
    print(os.environ.get("SAID", "") + words, test, "(0 ms)", flush=True)
if leaks:
    print("LeakSanitizer: planted")
sys.exit(23 if leaks else code)
"""


class Running(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        path = os.path.join(folder.name, "fake_test")
        with open(path, "w", encoding="utf-8") as handle:
            handle.write(FAKE)
        os.chmod(path, os.stat(path).st_mode | stat.S_IXUSR)
        self.program = unit_tests.Program("fake", path, folder.name, {"SAID": "text without an end of line"})

    def test_disabled_tests_are_not_listed_and_parameters_are(self):
        self.assertEqual(unit_tests.tests_of(self.program)[-2:], ["Does.Lean", "In/Turn.Each/0"])

    def test_a_cross_compiled_program_runs_in_its_emulator(self):
        os.chmod(self.program.path, 0o644)
        with open(os.path.join(self.program.folder, "CTestTestfile.cmake"), "w", encoding="utf-8") as handle:
            handle.write(f"add_test(fake {sys.executable} -X utf8 {self.program.path} --gtest_brief=0)\n")
        [program] = unit_tests.programs(self.program.folder)
        self.assertEqual((program.path, program.chosen), (self.program.path, ("--gtest_brief=0",)))
        self.assertEqual(unit_tests.run_part(program, unit_tests.tests_of(program)[:1]).passed, ["Does.Pass"])

    def test_good_tests_pass_and_skipped_ones_do_neither(self):
        outcome = unit_tests.run_part(self.program, ["Does.Pass", "Does.Skip", "Does.Pass2"])
        self.assertEqual((outcome.passed, outcome.skipped, outcome.failed), (["Does.Pass", "Does.Pass2"], ["Does.Skip"], {}))

    def test_those_behind_a_crash_or_a_failure_still_run(self):
        for bad in ("Does.Crash", "Does.Fail"):
            outcome = unit_tests.run_part(self.program, ["Does.Pass", bad, "Does.Pass2"])
            self.assertEqual((outcome.passed, list(outcome.failed)), (["Does.Pass", "Does.Pass2"], [bad]))
            self.assertIn("planted" if bad == "Does.Crash" else "FAILED", outcome.failed[bad])

    def test_a_test_that_hangs_fails(self):
        self.assertEqual(list(unit_tests.run_part(self.program, ["Does.Hang"], 2).failed), ["Does.Hang"])

    def test_a_test_that_passes_only_alone_is_a_warning(self):
        outcome = unit_tests.run_part(self.program, ["Does.Pass", "Does.Fail", "Does.Lean"])
        self.assertEqual((outcome.passed, outcome.warned, list(outcome.failed)), (["Does.Pass", "Does.Lean"], ["Does.Lean"], ["Does.Fail"]))

    def test_a_leak_is_found_at_its_test(self):
        for tests in (["Does.Pass", "Does.Leak", "Does.Pass2"], ["Does.Leak"]):
            outcome = unit_tests.run_part(self.program, tests)
            self.assertEqual((len(outcome.passed), list(outcome.failed)), (len(tests) - 1, ["Does.Leak"]))

    def test_a_program_that_does_not_start_fails_with_all_its_tests(self):
        self.program.path = "/bin/false"
        self.assertEqual(list(unit_tests.run_part(self.program, ["A.B", "A.C"]).failed), ["A.B", "A.C"])

    def test_every_test_is_in_one_part(self):
        tests = [str(number) for number in range(2 * unit_tests.PART_TESTS + 1)]
        parts = unit_tests.parts_of(tests)
        self.assertEqual(len(parts), 3)
        self.assertEqual(sorted(sum(parts, [])), sorted(tests))


class TestsOfAFile(unittest.TestCase):
    def test_beside_it_or_by_its_header_or_in_its_folder(self):
        with tempfile.TemporaryDirectory() as root:
            for path, text in {"engine/a/b/one.cc": "", "engine/a/b/one_test.cc": "TEST(One, X) {}", "engine/a/b/two.cc": "",
                               "engine/a/c/three_test.cc": '#include "engine/a/b/two.h"\nTEST_P(Three, X) {}'}.items():
                os.makedirs(os.path.dirname(os.path.join(root, path)), exist_ok=True)
                with open(os.path.join(root, path), "w", encoding="utf-8") as handle:
                    handle.write(textwrap.dedent(text))
            for path, names in {"engine/a/b/one.h": "One.*", "engine/a/b/two.cc": "*/Three.*", "engine/a/b/four.cc": "One.*",
                                "engine/a/five.cc": ""}.items():
                self.assertEqual(unit_tests.of_file(root, path), ("engine_a_test", names))


if __name__ == "__main__":
    unittest.main()
