#!/usr/bin/env python3
"""Runs the unit tests of a build, whole programs in parts, as many parts at once as there are jobs: a process for each test costs
more than the test. A test that ends its process (a crash, a sanitizer's report, no answer for five minutes) has failed, and the part
goes on behind it. A test that only fails after others is a warning. Each that failed is named; the last line is `N passed, N failed`.

Usage: unit_tests.py [--jobs N] [--only RUNG]... BUILD     (build/debug)
       unit_tests.py --of FILE                             the target with the tests of a source file, and their filter (ci/dev)
"""

import argparse
import dataclasses
import glob
import json
import os
import re
import subprocess
import sys
import threading
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree

PART_TESTS = 60
TEST_S = 300  # for one test
EMULATED_TEST_S = 3000
SHOWN_LINES = 60

_RUN = re.compile(r"\[ RUN      \] (\S+)$")
_RESULT = re.compile(r"\[ +(OK|FAILED|SKIPPED) +\] ([^\s,]+).* \(\d+ ms\)$")
_TEST = re.compile(r"^(TEST|TEST_F|TEST_P|RC_GTEST_PROP)\(\s*(\w+),", re.M)


@dataclasses.dataclass
class Program:
    """A test program, as CMakeLists.txt gives it to ctest."""
    name: str  # its rung: engine/cluster
    path: str
    folder: str
    env: dict[str, str]
    chosen: tuple[str, ...] = ()  # its arguments: a filter
    emulator: tuple[str, ...] = ()  # the command that runs a cross-compiled program


@dataclasses.dataclass
class Outcome:
    """What became of some tests."""
    passed: list[str] = dataclasses.field(default_factory=list)
    skipped: list[str] = dataclasses.field(default_factory=list)
    failed: dict[str, str] = dataclasses.field(default_factory=dict)  # with what was said
    warned: list[str] = dataclasses.field(default_factory=list)  # passed, but only alone

    def add(self, other: "Outcome") -> None:
        self.passed += other.passed
        self.skipped += other.skipped
        self.warned += other.warned
        self.failed.update(other.failed)


def programs(build: str, only: Iterable[str] = ()) -> list[Program]:
    """Those that are built, in the order of the rungs; only: these rungs."""
    listing = subprocess.run(["ctest", "--test-dir", build, "--show-only=json-v1"], capture_output=True, text=True, check=True).stdout
    found = []
    for test in json.loads(listing)["tests"]:
        given = {one["name"]: one["value"] for one in test.get("properties", [])}
        if "command" in test and (not only or test["name"].split(":")[0] in only):
            env = dict(entry.split("=", 1) for entry in given.get("ENVIRONMENT", []))
            words = tuple(test["command"])
            at = max(index for index, word in enumerate(words) if not word.startswith("-"))
            found.append(Program(test["name"], words[at], given.get("WORKING_DIRECTORY", build), env, words[at + 1:], words[:at]))
    return found


def listed(text: str) -> list[str]:
    """The tests in what --gtest_list_tests prints, without disabled ones."""
    tests, suite = [], ""
    for line in text.splitlines():
        name = line.split("#", 1)[0].rstrip()
        if not name.startswith(" "):
            suite = name
        elif not re.search(r"(^|[./])DISABLED_", suite + name.strip()):
            tests.append(suite + name.strip())
    return tests


def tests_of(program: Program) -> list[str]:
    ran = subprocess.run([*program.emulator, program.path, *program.chosen, "--gtest_list_tests"], capture_output=True, text=True, check=False,
                         cwd=program.folder)
    return listed(ran.stdout) if ran.returncode == 0 else []


def run_once(program: Program, tests: list[str], limit_s: float) -> tuple[Outcome, int, str]:
    """What became of the tests that began, the exit code, and what the process said after the last of them."""
    outcome, running = Outcome(), ""
    said: list[str] = []
    argv = [*program.emulator, program.path, "--gtest_filter=" + ":".join(tests), "--gtest_color=no"]
    with subprocess.Popen(argv, cwd=program.folder, env={**os.environ, **program.env}, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace") as process:
        assert process.stdout
        timer = threading.Timer(limit_s, process.kill)
        timer.start()
        for line in process.stdout:
            begun, ended = _RUN.search(line), _RESULT.search(line)
            if begun:
                running, said = begun.group(1), []
                timer.cancel()
                timer = threading.Timer(limit_s, process.kill)
                timer.start()
            said.append(line)
            if ended and ended.group(2) == running:
                if ended.group(1) == "FAILED":
                    outcome.failed[running] = "".join(said)
                else:
                    (outcome.passed if ended.group(1) == "OK" else outcome.skipped).append(running)
                running, said = "", []
        code = process.wait()
        timer.cancel()
    rest = "".join(said) + f"the process ended with {code}\n"
    if running:
        outcome.failed[running] = rest
    return outcome, code, rest


def run_part(program: Program, tests: list[str], limit_s: float = TEST_S) -> Outcome:
    """Runs all of them, whatever one does to its process."""
    whole, left = Outcome(), tests
    while left:
        outcome, code, rest = run_once(program, left, limit_s)
        done = {*outcome.passed, *outcome.skipped, *outcome.failed}
        if not done:
            whole.failed.update({test: rest for test in left})
            break
        if code != 0 and not outcome.failed:  # all passed, and then something did not: leaks, say
            outcome = blamed(program, outcome, rest, limit_s)
        if len(left) > 1:
            try_alone(program, outcome, limit_s)
        whole.add(outcome)
        left = [test for test in left if test not in done]
    return whole


def try_alone(program: Program, outcome: Outcome, limit_s: float) -> None:
    """Runs those again that failed without ending their process: tests may not rely on what others left, and that is the test's fault."""
    for test in [test for test, said in outcome.failed.items() if _RESULT.search(said.rstrip())]:
        if run_once(program, [test], limit_s)[0].passed:
            del outcome.failed[test]
            outcome.passed.append(test)
            outcome.warned.append(test)


def blamed(program: Program, outcome: Outcome, rest: str, limit_s: float) -> Outcome:
    """The outcome of a process that ended badly after its tests, with those failed that do so alone, or else the last of them."""
    if len(outcome.passed) > 1:
        alone = Outcome(skipped=outcome.skipped)
        for test in outcome.passed:
            alone.add(run_part(program, [test], limit_s))
        if alone.failed:
            return alone
    last = [*outcome.skipped, *outcome.passed][-1]
    return Outcome([test for test in outcome.passed if test != last], [test for test in outcome.skipped if test != last], {last: rest})


def parts_of(tests: list[str]) -> list[list[str]]:
    """Each with every so-manieth: neighbours cost alike."""
    count = -(-len(tests) // PART_TESTS)
    return [tests[first::count] for first in range(count)]


def run_all(found: list[Program], jobs: int) -> Outcome:
    """Prints the words of each test that failed, and its name once more at the end."""
    whole = Outcome()
    with ThreadPoolExecutor(jobs) as pool:
        parts = []
        for program, tests in zip(found, pool.map(tests_of, found)):
            if not tests:
                whole.failed[program.name] = f"{program.path} lists no tests\n"
            limit_s = EMULATED_TEST_S if program.emulator else TEST_S
            parts += [(program, part, pool.submit(run_part, program, part, limit_s)) for part in parts_of(tests)]
        for program, part, running in parts:
            outcome = running.result()
            for test, said in outcome.failed.items():
                print(f"-- {program.name}: {test}\n" + "\n".join(said.splitlines()[-SHOWN_LINES:]), flush=True)
            whole.passed += outcome.passed
            whole.skipped += outcome.skipped
            whole.warned += [f"{program.name}:{test}" for test in outcome.warned]
            whole.failed.update({f"{program.name}:{test}": said for test, said in outcome.failed.items()})
            print(f"{program.name}: {len(part)} tests, {len(outcome.failed)} failed", flush=True)
    return whole


def of_file(root: str, path: str) -> tuple[str, str]:
    """The target that has the tests of a source file, and their filter. Its tests are those beside it; else those that include its
    header; else those of its folder; else all of its rung ("")."""
    folders = path.split("/")
    rung = "/".join(folders[:2]) if folders[0] == "engine" else folders[0]
    stem = re.sub(r"(_property)?(_test)?\.(cc|h)$", "", path)
    below = sorted(glob.glob(f"{rung}/**/*_test.cc", root_dir=root, recursive=True))
    tests = ([name for name in below if name in (f"{stem}_test.cc", f"{stem}_property_test.cc")]
             or [name for name in below if f'#include "{stem}.h"' in tree.read(root, name)]
             or [name for name in below if os.path.dirname(name) == os.path.dirname(path) != rung])
    names = {f"*/{suite}.*" if kind == "TEST_P" else f"{suite}.*" for name in tests for kind, suite in _TEST.findall(tree.read(root, name))}
    return rung.replace("/", "_") + "_test", ":".join(sorted(names))


def main() -> int:
    """The exit code."""
    parser = argparse.ArgumentParser(prog="ci/stages/unit_tests.py", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="parts at once (default: the cores)")
    parser.add_argument("--only", action="append", default=[], metavar="RUNG", help="engine/cluster (repeatable)")
    parser.add_argument("--of", metavar="FILE", help="print where the tests of this source file are")
    parser.add_argument("build", nargs="?", default="build/debug", help="its folder (default build/debug)")
    arguments = parser.parse_args()
    if arguments.of:
        target, names = of_file(tree.ROOT, os.path.relpath(os.path.abspath(arguments.of), tree.ROOT))
        print(target, names)
        return 0
    found = programs(arguments.build, arguments.only)
    outcome = run_all(found, arguments.jobs)
    for name in outcome.failed:
        print(f"FAIL: {name}")
    for name in outcome.warned:
        print(f"WARNING: {name} fails after other tests, and passes alone")
    if outcome.skipped:
        print(f"{len(outcome.skipped)} skipped: {' '.join(outcome.skipped[:20])}")
    print(f"{len(outcome.passed)} passed, {len(outcome.failed)} failed")
    return 0 if outcome.passed and not outcome.failed else 1


if __name__ == "__main__":
    sys.exit(main())
