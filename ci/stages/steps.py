"""Runs the steps of ci/test: says what runs, keeps its output in a log, counts what passed and failed, and times it."""

import contextlib
import os
import re
import resource
import signal
import subprocess
import threading
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor

import conda_forge
from tiers import Tier

SANITIZER_ENV = {
    "ASAN_OPTIONS": "abort_on_error=0:strict_string_checks=1:detect_stack_use_after_return=0",
    "UBSAN_OPTIONS": "print_stacktrace=1:halt_on_error=1",
    "TSAN_OPTIONS": "halt_on_error=1:second_deadlock_stack=1:history_size=4",
}
_TAIL_LINES = 60
_GENTLY = ["nice", "-n", "19", "ionice", "-c", "3"]


def works(argv):
    try:
        return subprocess.run(argv, capture_output=True, check=False).returncode == 0
    except OSError:
        return False


def without_aslr() -> list[str]:
    """Returns the prefix that runs a command with a fixed address layout. It is empty where the system forbids that."""
    return ["setarch", "-R"] if works(["setarch", "-R", "true"]) else []


# Each parser: (exit code, output) -> (passed, failed). A step that says nothing countable counts as one.
def one(code, _output):
    return (1, 0) if code == 0 else (0, 1)


def last_counts(code, output):
    """The last line is `N passed, N failed`."""
    last = re.search(r"^(\d+) passed, (\d+) failed\n?\Z", output, re.M)
    passed, failed = (int(last.group(1)), int(last.group(2))) if last else (0, 0)
    return passed, max(failed, 0 if code == 0 and passed else 1)


def unittest_counts(code, output):
    ran = re.search(r"^Ran (\d+) tests?", output, re.M)
    if not ran or int(ran.group(1)) == 0:
        return 0, 1
    failed = sum(int(count) for count in re.findall(r"(?:failures|errors|unexpected successes)=(\d+)", output))
    skipped = sum(int(count) for count in re.findall(r"skipped=(\d+)", output))
    failed = max(failed, 0 if code == 0 else 1)
    return max(int(ran.group(1)) - failed - skipped, 0), failed


def simulation_counts(code, output):
    passed, failed = len(re.findall(r"^seed=.* result=pass$", output, re.M)), len(re.findall(r"^seed=.* result=FAIL", output, re.M))
    return passed, max(failed, 0 if code == 0 and passed else 1)


def plant_counts(code, output):
    """The last line is FOUND/ALL found."""
    last = re.search(r"^(\d+)/(\d+) found$", output, re.M)
    found, total = (int(last.group(1)), int(last.group(2))) if last else (0, 0)
    return found, max(total - found, 0 if code == 0 and found else 1)


FUZZ_INPUTS_MIN = 101


def fuzz_inputs(output: str) -> int:
    """How many inputs a fuzzer says it executed."""
    executed = re.search(r"stat::number_of_executed_units: (\d+)", output)
    return int(executed.group(1)) if executed else 0


def fuzz_counts(code, output):
    """A fuzzer that executed next to nothing has not passed."""
    return (1, 0) if code == 0 and fuzz_inputs(output) >= FUZZ_INPUTS_MIN else (0, 1)


def cpu_s():
    """CPU time of all ended children: unlike the clock it hardly depends on what else the machine does."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def yield_time(session):
    """Leaves the processor to others: the kernel shares it between sessions, and a process's niceness counts only within its own."""
    with contextlib.suppress(OSError):  # a kernel without that
        with open(f"/proc/{session}/autogroup", "w", encoding="ascii") as group:
            group.write("19")


@contextlib.contextmanager
def meanwhile(argv, log):
    """Runs argv with the time that the block leaves over, and interrupts it when the block ends."""
    if signal.getsignal(signal.SIGINT) == signal.SIG_IGN:  # as a shell leaves it to what it starts with &
        signal.signal(signal.SIGINT, signal.default_int_handler)
    with open(log, "wb") as out:
        process = subprocess.Popen(["nice", "-n", "19", *argv], stdout=out, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL,
                                   start_new_session=True)
        yield_time(process.pid)
        try:
            yield process
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGINT)
            try:
                process.wait(timeout=30)
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()


class Run:
    """strict: a warning is a failure; gentle: steps leave the processor and the disk to others."""

    def __init__(self, folder, jobs, long_run, names=(), strict=False, gentle=False, tier=Tier.FULL):
        self.folder, self.jobs, self.long, self.strict, self.gentle = folder, jobs, long_run, strict, gentle
        self.names = names  # of all stages that this run has
        self.passed, self.failed, self.failures, self.warnings, self.times = 0, 0, [], [], []
        self.tier = tier
        self.skipped = []
        self.notes = []  # printed with the summary; never a failure
        self._ahead_cpu_s = 0.0
        self.started = time.monotonic()
        self._stage, self._step, self._last_words = "setup", 0, []
        self._lock = threading.Lock()  # together() counts from several threads
        os.makedirs(folder, exist_ok=True)

    def stage(self, number, total, name, function, budget_s=None):
        """A stage that breaks in an unforeseen way is a failure of that stage, and the next ones still run."""
        print(f"\n== {name} ({number}/{total}): {function.__doc__}", flush=True)
        self._stage, self._step, started, cpu_before_s = name, 0, time.monotonic(), cpu_s() - self._ahead_cpu_s
        before = (self.passed, self.failed, len(self.skipped))
        try:
            function(self)
        except Exception as error:  # pylint: disable=broad-except
            self.fail(f"{name}: {type(error).__name__}: {error}")
        if (self.passed, self.failed, len(self.skipped)) == before:
            self.fail(f"{name}: ran nothing")
        used_s = cpu_s() - self._ahead_cpu_s - cpu_before_s
        self.times.append((name, time.monotonic() - started, used_s, self.passed - before[0], self.failed - before[1]))
        self.compare_with_budget(name, used_s, budget_s)

    def compare_with_budget(self, name: str, used_s: float, budget_s: float | None) -> None:
        if budget_s is not None and used_s > budget_s:
            self.notes.append(f"OVER BUDGET {name}: {used_s:.0f} s CPU, the budget is {budget_s:.0f} s")

    @contextlib.contextmanager
    def building_ahead(self, argv: Sequence[str]) -> Iterator[None]:
        """Runs a build for later stages during the block. Its CPU time is not charged to the current stage."""
        with meanwhile(argv, os.path.join(self.folder, "ahead.log")):
            yield
            before_s = cpu_s()  # without the build: a child counts once it has been waited for
        self._ahead_cpu_s += cpu_s() - before_s

    def step(self, title, argv, parse=one, env=None, limit_s=1200, quiet=False, gentle=False, advisory=False):
        """Runs argv with its output in a log; True when nothing in it failed. quiet: counts only when it fails;
        gentle: leaves the processor to steps beside it; advisory: its warnings are no defects, so a strict run passes with them."""
        log = self._next_log(title)
        started = time.monotonic()
        print(f"   {title} ...\n", end="", flush=True)
        code = _run_logged(argv, log, {**os.environ, **(env or {})}, limit_s, gentle or self.gentle)
        with open(log, encoding="utf-8", errors="replace") as handle:
            output = handle.read()
        passed, failed = parse(code, output)
        for warning in re.findall(r"^WARNING: (.+)", output, re.M):
            self.warn(warning, advisory)
        for skipped, why in re.findall(r"^SKIPPED: (.+?): (.+)", output, re.M):
            self.skip(skipped, why)
        if quiet and failed == 0:
            return True
        self._count(title, passed, failed, time.monotonic() - started, output, log)
        return failed == 0

    def together(self, calls):
        """Runs calls, each a function that makes one step of a single core, as many at once as there are jobs."""
        with ThreadPoolExecutor(self.jobs) as pool:
            for done in [pool.submit(call) for call in calls]:
                done.result()

    def check(self, title, function):
        """Like step, for a function(out) -> list of problems, where out is an open text log."""
        log = self._next_log(title)
        started = time.monotonic()
        print(f"   {title} ...\n", end="", flush=True)
        with open(log, "w", encoding="utf-8") as out:
            problems = function(out)
            out.write("\n".join(problems) + "\n")
        with open(log, encoding="utf-8") as handle:
            self._count(title, 0 if problems else 1, 1 if problems else 0, time.monotonic() - started, handle.read(), log)
        return not problems

    def fail(self, title):
        self.failed += 1
        self.failures.append(title)
        print(f"   FAILED: {title}", flush=True)

    def skip(self, title: str, why: object) -> None:
        """Counts what this machine cannot run. It has neither passed nor failed."""
        self.skipped.append(f"{title}: {why}")
        print(f"   SKIPPED: {title}: {why}", flush=True)

    def programs(self, title: str, packages: Sequence[str]) -> str | None:
        """Returns the folder with these programs of conda-forge; or None, and then counts `title` as skipped."""
        try:
            return conda_forge.programs(packages)
        except conda_forge.Unavailable as why:
            self.skip(title, why)
            return None

    def warn(self, title, advisory=False):
        """Says what is no fault of the product: names that clash in a group of sources, a test that depends on the tests before it."""
        if self.strict and not advisory:
            self.fail(title)
        else:
            self.warnings.append(title)
            print(f"   WARNING: {title}", flush=True)

    def summary(self):
        """Prints what the failures said once more, the times and the count, which is the last line; returns the exit code."""
        for title, words in self._last_words:
            print(f"\n== said by {title}\n{words}")
        all_s = time.monotonic() - self.started
        print("\n== times")
        for name, seconds, used_s, passed, failed in self.times:
            print(f"   {name:12} {seconds:8.1f} s {seconds / all_s:5.0%}  {used_s:7.0f} s CPU  {passed} passed, {failed} failed")
        if self._ahead_cpu_s:
            print(f"   {'built ahead':30} {self._ahead_cpu_s:7.0f} s CPU")
        print(f"   {'all':12} {all_s:8.1f} s  100%  {cpu_s():7.0f} s CPU")
        for note in self.notes:
            print(note)
        for warning in self.warnings:
            print(f"WARNING {warning}")
        for skipped in self.skipped:
            print(f"SKIPPED {skipped}")
        if self.skipped:
            print(f"{len(self.skipped)} skipped")
        for failure in self.failures:
            print(f"FAILED {failure}")
        print(f"{self.passed} passed, {self.failed} failed", flush=True)
        return 1 if self.failed or not self.passed else 0

    def _next_log(self, title):
        with self._lock:
            self._step += 1
            number = self._step
        slug = re.sub(r"[^a-z0-9]+", "-", title.lower()).strip("-")[:50]
        return os.path.join(self.folder, f"{self._stage}-{number:02d}-{slug}.log")

    def _count(self, title, passed, failed, seconds, output, log):
        with self._lock:
            self._count_locked(title, passed, failed, seconds, output, log)

    def _count_locked(self, title, passed, failed, seconds, output, log):
        self.passed += passed
        self.failed += failed
        if failed == 0:
            print(f"   {title}: ok, {passed} passed, {seconds:.1f} s", flush=True)
            return
        self.failures.append(f"{self._stage}: {title}{_which(output)} (log: {log})")
        words = "\n".join("   | " + line for line in output.splitlines()[-_TAIL_LINES:])
        self._last_words.append((title, words))
        print(words)
        print(f"   {title}: FAILED, {passed} passed, {failed} failed, {seconds:.1f} s (log: {log})", flush=True)


def _which(output: str) -> str:
    """The tests that failed, by name: with the summary that is often all that is left of a run."""
    names = re.findall(r"^FAIL: (\S+)$", output, re.M) or re.findall(r"^(?:FAIL|ERROR): (\S+)", output, re.M)
    return f": {', '.join(names[:8])}" if names else ""


def _run_logged(argv, log, env, limit_s, gentle=False):
    """The exit code, or 124 when the step ran past its limit and was ended with all its children."""
    with open(log, "wb") as out:
        try:
            process = subprocess.Popen([*_GENTLY, *argv] if gentle else argv, stdout=out, stderr=subprocess.STDOUT,
                                       stdin=subprocess.DEVNULL, env=env, start_new_session=True)
        except OSError as error:
            out.write(f"cannot run {argv[0]}: {error}\n".encode())
            return 127
        if gentle:
            yield_time(process.pid)
        try:
            return process.wait(timeout=limit_s)
        except subprocess.TimeoutExpired:
            out.write(f"\nran past its limit of {limit_s} s\n".encode())
            return 124
        finally:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
