#!/usr/bin/env python3
"""Runs the tests of ci/process. What waited in vain ("not within 30 s", a timeout) is run once more, alone and at the end: a test that
passes then waited too short for a busy machine, which is a warning; what fails in any other way has failed. The last line is
`N passed, N failed`.

Usage: process_tests.py [--strict] [PATTERN]     (default *_test.py; --strict: no second try)
"""

import argparse
import collections
import os
import re
import sys
import unittest
from typing import Any

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree

FOLDER = os.path.join(tree.ROOT, "ci", "process")
_IN_VAIN = re.compile(r"^(?:AssertionError: not within \d|(?:\w+\.)*(?:TimeoutError|timeout|TimeoutExpired)\b)", re.M)


def waited_in_vain(trace: str) -> bool:
    """Whether the exception that ended the test is that of a deadline, and not one that was handled on the way."""
    last = [line for line in trace.splitlines() if re.match(r"[\w.]+(?:Error|Expired|timeout|Exception)\b", line)]
    return bool(last) and bool(_IN_VAIN.match(last[-1]))


def name_of(test: Any) -> str:
    """module.Class.test, or module.Class where its set-up failed."""
    whole = getattr(test, "test_case", test)  # of a subtest
    in_set_up = re.fullmatch(r"(?:setUpClass|setUpModule|tearDownClass|tearDownModule) \((.+)\)", whole.id())
    return in_set_up.group(1) if in_set_up else whole.id()


def failures_of(result: unittest.TestResult) -> dict[str, str]:
    """What was said by name of the test; all of it, where it failed more than once."""
    failed: dict[str, str] = {}
    for test, trace in [*result.failures, *result.errors]:
        failed[name_of(test)] = failed.get(name_of(test), "") + trace
    failed.update({name_of(test): "passed, which was not expected" for test in result.unexpectedSuccesses})
    return failed


class TimedResult(unittest.TextTestResult):
    """Charges the processor time of the tests and of the processes that they ended to their files."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.cpu_s: dict[str, float] = collections.defaultdict(float)
        self.charged_s = sum(os.times()[:4])

    def stopTest(self, test: unittest.TestCase) -> None:
        super().stopTest(test)
        used_s = sum(os.times()[:4])
        self.cpu_s[type(test).__module__] += used_s - self.charged_s
        self.charged_s = used_s

    def stopTestRun(self) -> None:
        dearest = sorted(self.cpu_s.items(), key=lambda item: -item[1])[:15]
        print("\nprocessor time: " + ", ".join(f"{name} {seconds:.0f} s" for name, seconds in dearest))


def run(suite: unittest.TestSuite, strict: bool) -> tuple[int, list[str]]:
    """How many passed, and the names of those that failed."""
    first = unittest.TextTestRunner(stream=sys.stdout, verbosity=2, resultclass=TimedResult).run(suite)
    failed = failures_of(first)
    passed = first.testsRun - len(failed) - len(first.skipped)
    for name in [] if strict else [name for name, said in failed.items() if waited_in_vain(said)]:
        again = unittest.TextTestRunner(stream=sys.stdout, verbosity=2).run(unittest.defaultTestLoader.loadTestsFromName(name))
        if again.testsRun and again.wasSuccessful():
            del failed[name]
            passed += 1
            print(f"WARNING: {name} waited in vain, and passed alone")
    return max(passed, 0), list(failed)


def main() -> int:
    """The exit code."""
    parser = argparse.ArgumentParser(prog="ci/stages/process_tests.py", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--strict", action="store_true")
    parser.add_argument("pattern", nargs="?", default="*_test.py")
    arguments = parser.parse_args()
    sys.path.insert(0, FOLDER)
    passed, failed = run(unittest.defaultTestLoader.discover(FOLDER, arguments.pattern, FOLDER), arguments.strict)
    for name in failed:
        print(f"FAIL: {name}")
    print(f"{passed} passed, {len(failed)} failed", flush=True)
    return 0 if passed and not failed else 1


if __name__ == "__main__":
    sys.exit(main())
