#!/usr/bin/env python3
"""Runs the tests of ci/process, each file in a process of its own. No test is retried, so a timeout fails. The last line is
`N passed, N failed`.

Files that run at the same time have different ports: the first has the thousand from NORN_PORTS (default 21000), and each further one
the thousand below.
"""

import argparse
import collections
import dataclasses
import glob
import json
import os
import queue
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Collection, Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path
from typing import Any

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import process_plan
import tree

DIRECTORY = os.path.join(tree.ROOT, "ci", "process")
PORTS_PER_FILE = 1000
JOBS_MAX = 8  # beyond ten, one file's ports would be the cluster bus ports (port + 10000) of another
TEST_LIMIT_S = 1200


@dataclasses.dataclass
class Outcome:
    """The result of one file."""
    file: str
    passed: int = 0
    failed: list[str] = dataclasses.field(default_factory=list)
    skip_reasons: list[str] = dataclasses.field(default_factory=list)
    cpu_s: float = 0
    wall_s: float = 0
    output: str = ""


def name_of(test: Any) -> str:
    """module.Class.test, or module.Class where its set-up failed."""
    whole = getattr(test, "test_case", test)  # of a subtest
    in_set_up = re.fullmatch(r"(?:setUpClass|setUpModule|tearDownClass|tearDownModule) \((.+)\)", whole.id())
    return in_set_up.group(1) if in_set_up else whole.id()


def _fail_hung_test(*_: object) -> None:
    raise AssertionError(f"the test ran past its limit of {TEST_LIMIT_S} s")


def run_in_this_process(directory: str, file: str) -> Outcome:
    """A test that hangs gets an exception, so that its trace is printed and its cleanups stop its servers."""
    outcome = Outcome(file)

    class Result(unittest.TextTestResult):
        def startTest(self, test: unittest.TestCase) -> None:
            super().startTest(test)
            signal.alarm(TEST_LIMIT_S)

        def addSuccess(self, test: unittest.TestCase) -> None:
            super().addSuccess(test)
            outcome.passed += 1

    signal.signal(signal.SIGALRM, _fail_hung_test)
    suite = unittest.defaultTestLoader.discover(directory, file, directory)
    result = unittest.TextTestRunner(stream=sys.stdout, verbosity=2, resultclass=Result).run(suite)
    failed = [test for test, _ in result.failures + result.errors] + result.unexpectedSuccesses
    outcome.failed = sorted(set(map(name_of, failed)))
    outcome.skip_reasons = [re.sub(r"^reason: |; owner: .*", "", reason) for _, reason in result.skipped]
    outcome.cpu_s = sum(os.times()[:4])
    return outcome


def run_in_child(directory: str, file: str, first_port: int) -> Outcome:
    """A file fails as a whole if its process crashes, or if it has no test."""
    started = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="norn-worker-") as scratch:
        log, report = Path(scratch, "log"), Path(scratch, "report")
        with log.open("wb") as out:  # not a pipe, which a leaked server would keep open
            code = subprocess.call([sys.executable, "-u", os.path.abspath(__file__), "--directory", directory, "--report", str(report), file],
                                   stdin=subprocess.DEVNULL, stdout=out, stderr=out, env={**os.environ, "NORN_PORTS": str(first_port)})
        outcome = Outcome(**json.loads(report.read_text())) if code == 0 and report.exists() else Outcome(file)
        outcome.output = log.read_text(errors="replace")
    if not (outcome.passed or outcome.failed or outcome.skip_reasons):
        outcome.failed = [file]
        outcome.output += f"\n{file} reported no test, and exited with {code}\n"
    outcome.wall_s = time.monotonic() - started
    return outcome


def run_files(directory: str, files: Collection[str], jobs: int) -> Iterator[Outcome]:
    """Yields each outcome when its file ends."""
    jobs = min(jobs, JOBS_MAX)
    free_ranges: queue.SimpleQueue[int] = queue.SimpleQueue()
    for number in range(jobs):
        free_ranges.put(int(os.environ.get("NORN_PORTS", "21000")) - number * PORTS_PER_FILE)

    def run(file: str) -> Outcome:
        first_port = free_ranges.get()
        try:
            return run_in_child(directory, file, first_port)
        finally:
            free_ranges.put(first_port)

    parallel, exclusive = process_plan.schedule(files)
    pool = ThreadPoolExecutor(jobs)
    try:
        yield from (done.result() for done in as_completed([pool.submit(run, file) for file in parallel]))
    finally:
        pool.shutdown(cancel_futures=True)  # after Ctrl-C no further file starts
    yield from map(run, exclusive)


def summarize(outcomes: Collection[Outcome]) -> int:
    """Returns the exit code. Traces are repeated at the end, since ci/test shows the last lines of a failed step."""
    for reason, count in sorted(collections.Counter(reason for outcome in outcomes for reason in outcome.skip_reasons).items()):
        print(f"SKIPPED: {count} of the process tests: {reason}")
    for outcome in outcomes:
        if outcome.failed:
            print(outcome.output.split(unittest.TextTestResult.separator1, 1)[-1])
    passed, failed = sum(outcome.passed for outcome in outcomes), [name for outcome in outcomes for name in outcome.failed]
    for name in failed:
        print(f"FAIL: {name}")
    print(f"{passed} passed, {len(failed)} failed", flush=True)
    return 0 if passed and not failed else 1


def main() -> int:
    """The exit code."""
    parser = argparse.ArgumentParser(prog="ci/stages/process_tests.py", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help=f"files at once, up to {JOBS_MAX} (default: the cores)")
    parser.add_argument("--strict", action="store_true", help="has no effect: every run is strict")
    parser.add_argument("--directory", default=DIRECTORY, help="where the files are (default ci/process)")
    parser.add_argument("--report", type=Path, help=argparse.SUPPRESS)  # for run_in_child
    parser.add_argument("patterns", nargs="*", default=["*_test.py"], metavar="PATTERN", help="names of files (default *_test.py)")
    arguments = parser.parse_args()
    if arguments.report:
        arguments.report.write_text(json.dumps(dataclasses.asdict(run_in_this_process(arguments.directory, arguments.patterns[0]))))
        return 0
    files: set[str] = set()
    for pattern in arguments.patterns:
        files.update(glob.glob(pattern, root_dir=arguments.directory) or parser.error(f"no file matches {pattern}"))
    outcomes = []
    for outcome in run_files(arguments.directory, files, arguments.jobs):
        print(f"== {outcome.file}: {outcome.wall_s:.1f} s, {outcome.cpu_s:.1f} s CPU\n{outcome.output}", flush=True)
        outcomes.append(outcome)
    return summarize(outcomes)


if __name__ == "__main__":
    sys.exit(main())
