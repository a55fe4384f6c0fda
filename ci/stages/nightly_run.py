#!/usr/bin/env python3
"""What ci/test has no time for, in a budget of time: linters on every file and tests of real processes with both event loops, planted
mistakes with and without their scenarios, property tests with more cases, fuzz targets, the tools around a release, arm64, a campaign of every story, the sweep of every
operation, sequences of faults on one shard, guard mutants, and for the rest of the time `norn-sim explore`. That gets a
twentieth of the time even if the other parts have overrun.
Half of the campaign goes to the stories that run what changed since
the last release, as reached.py measures. Each piece that is finished is written down, and not done again until the commit changes; within a part,
what has waited longest comes first. Ended at any moment, the same command continues.

A new commit begins at seeds that no other machine or day has played (played.txt in --out has them). All of it runs at the lowest
priority, and one job at a time while others use the machine. What was found stands at the end: a line each, with the command that
plays it again. The last line counts the pieces that were left out.

Exit 1 means a defect. A missed aim, such as the share of guard mutants that are killed, is printed as a FIGURE. A mark of
engine/base/cover.h that explore never reaches is a defect, unless ci/stages/unreached_marks.txt lists it. With --require-cover the
campaign must reach every mark too, and interrupt each kind of message or order by a fault.
"""

import argparse
import dataclasses
import functools
import glob
import hashlib
import json
import os
import platform
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from typing import TextIO

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import arm64
import cover_marks
import fuzzing
import night_plan
import peer_versions
import plant_rows
import reached
import run_tests
import steps
import tree

SLICE_S = 600  # of a campaign, until it looks again whether the machine is busy
PROPERTY_CASES = 2000
PLANT_SEEDS = 1000
RANDOM_SEQUENCES, RANDOM_PIECES = 1_000_000, 10
FUZZ_SECONDS_MIN, FUZZ_SECONDS_MAX = 10, 1800
# Of the whole time; explore has the rest.
SHARES = {"checks": 0.23, "tools": 0.10, "arm64": 0.04, "plants": 0.09, "drawn": 0.04, "properties": 0.04, "fuzz": 0.07, "campaign": 0.08,
          "sweep": 0.11, "exhaustive": 0.10, "mutants": 0.05}
# Builds and long pieces overrun the shares. Without a minimum, explore could be left out every night, and no mark be checked.
EXPLORE_SHARE_MIN = 1 - sum(SHARES.values())
_UNITS = {"s": 1, "m": 60, "h": 3600}


def seconds_of(text):
    """90s, 30m, 8h"""
    match = re.fullmatch(r"(\d+(?:\.\d+)?)([smh])", text)
    if not match:
        raise argparse.ArgumentTypeError(f"{text} is no time like 90s, 30m or 8h")
    return float(match.group(1)) * _UNITS[match.group(2)]


def last_counts(pattern, code, output):
    """(passed, failed) from the last line that `pattern` reads as all and failed; what says nothing has failed."""
    last = re.findall(pattern, output, re.M)
    if not last:
        return 0, 1
    finished, failed = map(int, last[-1])
    return finished - failed, max(failed, 0 if code == 0 and finished else 1)


def campaign_counts(code, output):
    return last_counts(r"^(\d+) seeds finished, (\d+) failed", code, output)


def explore_counts(code, output):
    """Failures that are known count as passed."""
    return last_counts(r"^(\d+) scenarios in \d+ s, (\d+) failed", code, output)


def gtest_counts(code, output):
    passed = re.search(r"^\[  PASSED  \] (\d+) tests?", output, re.M)
    failed = re.search(r"^ *(\d+) FAILED TESTS?", output, re.M)
    bad = int(failed.group(1)) if failed else 0
    return int(passed.group(1)) if passed else 0, max(bad, 0 if code == 0 and passed else 1)


class Later(Exception):
    """A piece that cannot be done now, and why."""


class Done:
    """What is finished of one commit: {piece: [passed, failed]}, the lines that say what was found, and the marks that explore
    reached. And of any commit: in which order the pieces were last finished."""

    def __init__(self, path, commit, fresh=False):
        self._path = path
        self.pieces, self.found, self.turns = {}, [], {}
        self.marks = cover_marks.Tally()
        if not fresh and os.path.exists(path):
            with open(path, encoding="utf-8") as handle:
                stored = json.load(handle)
            self.turns = stored.get("turns", {})
            if stored["commit"] == commit:
                self.pieces, self.found = stored["pieces"], stored.get("found", [])
                self.marks = cover_marks.Tally(**stored.get("marks", {}))
        self.commit = commit

    def add(self, piece, passed, failed):
        self.pieces[piece] = [passed, failed]
        self.turns[piece] = max(self.turns.values(), default=0) + 1
        self.save()

    def save(self) -> None:
        with open(self._path + ".new", "w", encoding="utf-8") as handle:
            json.dump({"commit": self.commit, "pieces": self.pieces, "found": self.found, "turns": self.turns,
                       "marks": dataclasses.asdict(self.marks)}, handle, indent=1)
        os.replace(self._path + ".new", self._path)


def present_commit():
    """Names the sources: the commit, and what differs from it."""
    head = subprocess.run(["git", "rev-parse", "HEAD"], capture_output=True, text=True, check=True).stdout.strip()
    changes = subprocess.run(["git", "diff", "HEAD"], capture_output=True, check=True).stdout
    return head if not changes else f"{head}+{hashlib.sha256(changes).hexdigest()[:16]}"


class Night:
    def __init__(self, run, done, length_s):
        self.run, self.done, self.length_s = run, done, length_s
        self.jobs_max = run.jobs
        self.began = time.monotonic()
        self.left_out = []

    def leave_out(self, piece, why):
        print(f"   {piece}: left out, {why}", flush=True)
        self.left_out.append(piece)

    def builds(self, part, preset, *targets, releases=False):
        """Whether what a part needs is built; if not, the part is left out."""
        built = run_tests.build(self.run, preset, *targets) and (not releases or run_tests.build_releases(self.run))
        if not built:
            self.leave_out(part, "its build fails")
        return built

    def left_s(self):
        return self.length_s - (time.monotonic() - self.began)

    def choose_jobs(self):
        """One job while others use the machine."""
        self.run.jobs = 1 if self.jobs_max > 1 and night_plan.is_busy() else self.jobs_max

    def do(self, part, pieces, share):
        """Pieces are (name, function that makes steps); those that are finished or for which no time is left are left out."""
        until = time.monotonic() + min(share * self.length_s, self.left_s())
        for name, function in sorted(pieces, key=lambda piece: self.done.turns.get(f"{part} {piece[0]}", 0)):
            piece = f"{part} {name}"
            if piece in self.done.pieces:
                passed, failed = self.done.pieces[piece]
                self.run.passed, self.run.failed = self.run.passed + passed, self.run.failed + failed
                if failed:
                    self.run.failures.append(f"{piece} (of an earlier session)")
                continue
            if time.monotonic() >= until:
                self.leave_out(piece, "the time is up")
                continue
            before = (self.run.passed, self.run.failed)
            self.choose_jobs()
            try:
                function()
            except Later as why:
                self.leave_out(piece, why)
                continue
            self.done.add(piece, self.run.passed - before[0], self.run.failed - before[1])

    def step(self, title, argv, **more):
        """A step whose own command plays again what it finds."""
        if not self.run.step(title, argv, **more):
            self.done.found.append(f"{title}: {shlex.join(argv)}")


def require_idle():
    """Real processes have deadlines."""
    if night_plan.is_busy():
        raise Later("the machine is busy")


def checks(night):
    if not night.builds("checks", "release", "norn-server", "norn-sim"):
        return
    def processes(loop):
        require_idle()
        run_tests.process_tests(night.run, "release", NORN_EVENT_LOOP=loop)
    night.do("checks", [
        ("lint", lambda: night.step("check lint", ["python3", "ci/checks/check_lint.py"], limit_s=7200)),
        ("processes", lambda: processes("epoll")),
        ("processes with io_uring", lambda: processes("io_uring")),
        ("threads", lambda: run_tests.stage_tsan(night.run)),
        ("sanitizers", lambda: run_tests.stage_thorough(night.run)),
    ], SHARES["checks"])


def tools(night):
    if not night.builds("tools", "release", "norn-server", "norn-sim"):
        return
    def piece(name, *arguments):
        def work():
            require_idle()
            night.step(f"ci/{name}", [f"ci/{name}", *arguments], limit_s=7200)
        return name, work
    others = [path for path in map(shutil.which, ("redis-server", os.environ.get("VALKEY_SERVER", "valkey-server"))) if path]
    def failover():
        require_idle()
        valkey = peer_versions.environment(night.run).get("NORN_VALKEY_9")
        if not valkey:
            raise Later("Valkey 9.1 cannot be had")
        with tempfile.TemporaryDirectory(prefix="norn-failover-") as folder:
            night.step("ci/failover --model", ["ci/failover", "--model", "--valkey", valkey, "--out", folder], limit_s=7200)

    def soak() -> None:
        require_idle()
        night.step("ci/failover --timeouts soak", ["ci/failover", "--timeouts", "soak"], limit_s=1800)

    may_make_cgroups = any(os.access(f"/sys/fs/cgroup/{name}", os.W_OK) for name in ("memory", "cgroup.procs"))

    def tier() -> None:
        if not may_make_cgroups:
            raise Later("it needs the right to make cgroups")
        command = ["/usr/bin/python3", "ci/trials/tier_soak.py", "--minutes", "12", "--cores", "1", "--seed", str(int(night.done.commit[:7], 16))]
        night.step("tier_soak.py", command, limit_s=3600)

    def memory() -> None:
        require_idle()
        valkey = peer_versions.environment(night.run).get("NORN_VALKEY_9")
        if not valkey or not may_make_cgroups:
            raise Later("it needs Valkey 9.1 and the right to make cgroups")
        night.step("ci/memory", ["ci/memory", "--valkey", valkey], limit_s=7200)

    def footprint() -> None:
        night.step("ci/process/footprint.py", ["ci/process/footprint.py"], parse=steps.last_counts, limit_s=7200)

    def growth() -> None:
        night.step("ci/process/cost_growth.py", ["ci/process/cost_growth.py"], parse=steps.last_counts, limit_s=7200)

    def kubernetes():
        require_idle()
        skips = len(night.run.skipped)
        if not run_tests.kubernetes(night.run):
            night.done.found.append("ci/kubernetes: ci/kubernetes")
        if len(night.run.skipped) > skips:
            raise Later("this machine cannot run it")
    night.do("tools", [("kubernetes", kubernetes), piece("upgrade"), piece("package"), piece("consumer"),
                       piece("durability", "--defaults", "--seed", str(int(night.done.commit[:7], 16))),
                       piece("peers", "--conda-forge", *others), ("failover", failover), ("soak", soak), ("memory", memory),
                       ("tier", tier), ("footprint", footprint), ("growth", growth)],
             SHARES["tools"])


def emulated(night: Night, share: float) -> None:
    """The server, the seeds and each rung's unit tests are pieces."""
    if platform.machine() != "x86_64":
        night.run.skip("arm64", "it is compared with x86-64, which this machine is not")
        return
    if not arm64.has_cross_compiler():
        night.leave_out("arm64", f"it needs GCC 16 as {arm64.COMPILER}")
        return
    if not night.run.step("qemu and the arm64 libraries", ["ci/stages/arm64.py"], quiet=True):
        night.leave_out("arm64", "its packages cannot be had")
        return
    rungs = [rung for rung in run_tests.tested_rungs() if rung.startswith("engine/")]
    if not (night.builds("arm64", "release", "norn-sim") and night.builds("arm64", "arm64", "norn-server", "norn-sim")
            and night.builds("arm64", "arm64", *run_tests.unit_targets(rungs))):
        return
    def check(title: str, function: Callable[[TextIO], list[str]]) -> None:
        if not night.run.check(title, function):
            night.done.found.append(f"{title}: ci/nightly --only arm64 --out build/nightly-arm64 --fresh")
    def units(rung: str) -> None:
        night.step(f"unit tests of {rung}, arm64", ["python3", "ci/stages/unit_tests.py", "--jobs", str(night.run.jobs), "--only", rung,
                                                    "build/arm64"], parse=steps.last_counts, limit_s=4 * 3600)
    night.do("arm64", [("server", functools.partial(check, "the arm64 server serves and restarts", arm64.server_problems)),
                       ("seeds", functools.partial(check, "seeds have the same hashes on arm64 and x86", arm64.seed_problems)),
                       *((rung, functools.partial(units, rung)) for rung in rungs)], share)


def planted_bugs() -> list[str]:
    listing = subprocess.run(["build/plants/norn-sim", "plants"], capture_output=True, text=True, check=True).stdout
    return [plant_rows.Story(line).plant for line in listing.splitlines()]


def plants(night):
    if not night.builds("plants", "plants", "norn-sim", releases=True):
        return
    def piece(name):
        return lambda: night.step(f"ci/plants --only {name}", ["ci/plants", "--only", name, "--seeds", str(PLANT_SEEDS),
                                                               "--jobs", str(night.run.jobs)],
                                  parse=steps.plant_counts, limit_s=7200)
    night.do("plants", [("minimised", lambda: run_tests.failures_minimise(night.run)),
                        *((name, piece(name)) for name in planted_bugs())], SHARES["plants"])


def drawn(night: Night, share: float) -> None:
    """Each planted bug is a piece, so successive nights take all in turn. A miss is a defect only for drawn_plants.REQUIRED."""
    if not night.builds("drawn", "plants", "norn-sim", releases=True):
        return
    is_found: dict[str, bool] = {}
    def search(name: str) -> None:
        def note(code: int, output: str) -> tuple[int, int]:
            is_found[name] = bool(re.search(r"^1/1 found", output, re.M))
            return steps.one(code, output)
        night.step(f"ci/plants --drawn --only {name}", ["ci/plants", "--drawn", "--only", name, "--jobs", str(night.run.jobs)],
                   parse=note, limit_s=7200)
    night.do("drawn", [(name, functools.partial(search, name)) for name in planted_bugs()], share)
    if is_found:
        missed = [name for name, found in is_found.items() if not found]
        night.run.notes.append(f"FIGURE planted bugs without their scenarios: {len(is_found) - len(missed)} of {len(is_found)} found; "
                               f"missed: {' '.join(missed) or 'none'}")


def properties(night):
    targets = run_tests.unit_targets(run_tests.tested_rungs("*_property_test.cc"))
    if not night.builds("properties", "release", *targets):
        return
    # Other cases every night; those of a failure are printed by RapidCheck, with what reproduces them.
    parameters = f"max_success={PROPERTY_CASES} seed={int(time.time())}"
    def piece(target):
        def counts(code, output):
            night.done.found += night_plan.found_by_programs(f"build/release/{target}", f"RC_PARAMS='{parameters}'", output)
            return gtest_counts(code, output)
        return lambda: night.run.step(f"{target}, {PROPERTY_CASES} cases a property", [f"build/release/{target}"],
                                      parse=counts, env={"RC_PARAMS": parameters}, limit_s=7200)
    night.do("properties", [(target, piece(target)) for target in targets], SHARES["properties"])


def fuzz(night):
    targets = fuzzing.targets()
    if not night.builds("fuzz", "debug", *targets):
        return
    each_s = SHARES["fuzz"] * night.length_s / max(len(targets), 1)
    seconds = int(min(max(each_s, FUZZ_SECONDS_MIN), FUZZ_SECONDS_MAX))
    def piece(target):
        def work():
            kept = set(glob.glob(f"build/ci/{target}-*"))
            fuzzing.by_time(night.run, target, seconds)
            night.done.found += [f"{target}: build/debug/{target} {path}" for path in sorted(set(glob.glob(f"build/ci/{target}-*")) - kept)]
        return work
    night.do("fuzz", [(target, piece(target)) for target in targets], SHARES["fuzz"])


class Campaign:
    """Plays seeds of some stories in slices, and counts each seed once."""

    def __init__(self, night, folder, stories, seeds):
        self.night, self.folder, self.stories = night, folder, stories
        self.argv = ["build/release/norn-sim", "campaign", *stories, "--seeds", seeds, "--out", folder]
        self.counted, self.begun = (0, 0), False

    def counts(self, code, output):
        before, self.counted = self.counted, campaign_counts(code, output)
        return self.counted[0] - before[0], self.counted[1] - before[1]

    def play(self, length_s, *more):
        self.night.choose_jobs()
        if not self.begun:  # results of another build say nothing about this one
            probe = subprocess.run([*self.argv, "--for", "0.001s"], capture_output=True, text=True, check=False)
            more = (*more, "--fresh") if "--fresh" in probe.stderr else more
            self.begun = True
        self.night.run.step(f"campaign of {len(self.stories)} stories for {length_s:.0f} s, {self.night.run.jobs} jobs",
                            [*self.argv, "--jobs", str(self.night.run.jobs), "--for", f"{length_s:.0f}s", *more],
                            parse=self.counts, limit_s=length_s + 3600)

    def found(self):
        return night_plan.found_by_campaign(os.path.join(self.folder, "result.json"))


def campaign(night, folder, share, require_cover, fresh=False):
    if not night.builds("campaign", "release", "norn-sim", releases=True):
        return
    if night.left_s() < 1 and not require_cover:
        night.leave_out("campaign", "the time is up")
        return
    night.run.step("which sources each scenario runs", ["python3", "ci/stages/reached.py"], limit_s=3600)
    until = time.monotonic() + min(share * night.length_s, night.left_s())
    played = night_plan.range_of(os.path.join(folder, "played.txt"), night.done.commit, fresh)
    table, stories = reached.Table.load(tree.ROOT), run_tests.scenario_files()
    near = night_plan.nearest(stories, night_plan.weights(table, night_plan.changed_lines(tree.ROOT)))
    every = Campaign(night, os.path.join(folder, "campaign"), stories, played.seeds(0))
    changed = Campaign(night, os.path.join(folder, "changed"), near, played.seeds(1)) if near else every
    turn = [changed, every]
    while until - time.monotonic() > SLICE_S:
        turn[0].play(SLICE_S)
        turn.reverse()
    every.play(max(until - time.monotonic(), 1), *(["--require-cover"] if require_cover else []))
    night.done.found += every.found() + (changed.found() if near else [])
    for part in dict.fromkeys((changed, every)):
        print(f"   see {part.folder}/index.html and {part.folder}/result.json", flush=True)


def note_explored(night: Night, code: int, output: str) -> tuple[int, int]:
    """Notes the file of each failure that norn-sim explore printed, and returns its counts."""
    files = re.findall(r"^seed=\d+ result=FAIL check=(\S+) .*file=(\S+)", output, re.M)
    night.done.found += [f"{check}: build/release/norn-sim run {path}" for check, path in files]
    return explore_counts(code, output)


def sweep(night: Night, folder: str) -> None:
    """Each operation is a piece. The seed follows from the commit, so that another commit is swept with other timing."""
    if not night.builds("sweep", "release", "norn-sim"):
        return
    command = ["build/release/norn-sim", "explore", "--sweep"]
    listing = subprocess.run([*command, "--list"], capture_output=True, text=True, check=True).stdout
    seed = int(night.done.commit[:7], 16)
    def play(operation: str) -> None:
        night.run.step(f"norn-sim explore --sweep --operation {operation}",
                       [*command, "--operation", operation, "--seeds", f"{seed}..{seed}", "--jobs", str(night.run.jobs), "--minimise", "0",
                        "--out", os.path.join(folder, "explored")],
                       parse=functools.partial(note_explored, night), limit_s=4 * 3600)
    operations = [line.split()[0] for line in listing.splitlines()]
    night.do("sweep", [(operation, functools.partial(play, operation)) for operation in operations], SHARES["sweep"])


def exhaustive(night: Night) -> None:
    """The seeds follow from the commit, so that another commit gets other orders of messages."""
    if not night.builds("exhaustive", "release", "norn-sim"):
        return
    first_seed = int(night.done.commit[:7], 16)
    def note_failures(code: int, output: str) -> tuple[int, int]:
        night.done.found += [f"{check}: {command}" for check, command in re.findall(r"^FAIL (\w+): .*\n  replay: (.*)", output, re.M)]
        return steps.one(code, output)
    def play(options: str, seed: int) -> None:
        argv = ["explore", "--exhaustive", *options.split(), "--seeds", f"{seed}..{seed}"]
        night.run.step(f"norn-sim {' '.join(argv)}", ["build/release/norn-sim", *argv, "--jobs", str(night.run.jobs)],
                       parse=note_failures, limit_s=2 * 3600)
    pieces = [(f"{layout}-{kind}", functools.partial(play, f"--depth 3 --layout {layout} --persistence {kind}", first_seed))
              for layout in ("ddw", "ddd") for kind in ("none", "snapshot", "everysec", "always")]
    random = f"--random {RANDOM_SEQUENCES // RANDOM_PIECES} --layout ddw --layout ddd"
    pieces += [(f"random-{number}", functools.partial(play, random, first_seed + number)) for number in range(RANDOM_PIECES)]
    night.do("exhaustive", pieces, SHARES["exhaustive"])


def mutants(night: Night, folder: str) -> None:
    """The guards are tried in the order that the commit draws, for as long as the part's time lasts."""
    if not night.builds("mutants", "release", "norn-sim"):
        return
    length_s = SHARES["mutants"] * night.length_s
    argv = ["python3", "ci/stages/mutants.py", "--seed", night.done.commit, "--out", os.path.join(folder, "mutants"), "--for",
            f"{length_s:.0f}", "--clean-cpu", f"{length_s / 3:.0f}"]
    def note_figure(code: int, output: str) -> tuple[int, int]:
        night.run.notes += [f"FIGURE guard mutants: {line}" for line in re.findall(r"^\d+ guards, .*", output, re.M)]
        return steps.one(code, output)
    def play() -> None:
        night.step("guard mutants", argv, parse=note_figure, limit_s=length_s + 3600)
        print(f"   see {folder}/mutants/result.json", flush=True)
    night.do("mutants", [("guards", play)], SHARES["mutants"])


def check_marks(night: Night) -> None:
    """Checks the marks that explore has reached in all sessions of this commit."""
    tally = night.done.marks
    report = cover_marks.check(tally, cover_marks.listed(tree.ROOT))
    night.run.notes += [f"FIGURE {note}" for note in report.notes]
    night.done.found += [f"marks: {problem}" for problem in report.problems]
    if report.problems or tally.is_enough():
        night.run.check("explore reaches every mark that is not listed", lambda _: report.problems)
    if not tally.is_enough():
        night.leave_out("unreached marks", f"this commit has {tally.scenarios} of the {cover_marks.SCENARIOS_MIN} scenarios that they need")


def explore(night, folder):
    if not night.builds("explore", "release", "norn-sim", releases=True):
        return
    length_s = max(night.left_s(), EXPLORE_SHARE_MIN * night.length_s, 1)
    night.choose_jobs()
    first = int(time.time()) * 1000  # no machine plays a thousand stories a second
    def note(code: int, output: str) -> tuple[int, int]:
        if tally := cover_marks.parse(output):
            night.done.marks.add(tally)
            night.done.save()
        else:
            night.run.fail("norn-sim explore printed no counts of marks")
        return note_explored(night, code, output)
    night.run.step(f"norn-sim explore for {length_s:.0f} s, {night.run.jobs} jobs",
                   ["build/release/norn-sim", "explore", "--for", f"{length_s:.0f}s", "--seeds", f"{first}..{2 * first}",
                    "--jobs", str(night.run.jobs), "--out", os.path.join(folder, "explored")],
                   parse=note, limit_s=length_s + 3600)
    if night.done.marks.counts:
        check_marks(night)


def parse_arguments():
    parser = argparse.ArgumentParser(prog="ci/nightly", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--for", dest="length_s", type=seconds_of, default=8 * 3600, metavar="DURATION",
                        help="how long this session may take, builds included: 90s, 30m, 8h (default 8h)")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="parallel jobs (default: the cores)")
    parser.add_argument("--out", default="build/nightly", help="the folder of what is finished, logs and results (default build/nightly)")
    parser.add_argument("--only", action="append", choices=[*SHARES, "explore"], help="only this part (repeatable)")
    parser.add_argument("--fresh", action="store_true", help="forget what is finished")
    parser.add_argument("--require-cover", action="store_true", help="fail when a mark was never passed, or a kind of message or order never interrupted, in the campaign")
    return parser.parse_args()


def main():
    arguments = parse_arguments()
    os.chdir(tree.ROOT)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    run = steps.Run(os.path.join(arguments.out, "logs"), arguments.jobs, True, strict=True, gentle=True)
    os.makedirs("build/ci", exist_ok=True)  # the corpus of fuzz targets is there
    night = Night(run, Done(os.path.join(arguments.out, "done.json"), present_commit(), arguments.fresh), arguments.length_s)
    parts = {
        "checks": lambda _: checks(night),
        "tools": lambda _: tools(night),
        "arm64": lambda _: emulated(night, SHARES["arm64"] if "explore" in chosen else 1),
        "plants": lambda _: plants(night),
        "drawn": lambda _: drawn(night, SHARES["drawn"] if "explore" in chosen else 1),
        "properties": lambda _: properties(night),
        "fuzz": lambda _: fuzz(night),
        "campaign": lambda _: campaign(night, arguments.out, SHARES["campaign"] if "explore" in chosen else 1, arguments.require_cover,
                                       arguments.fresh),
        "sweep": lambda _: sweep(night, arguments.out),
        "exhaustive": lambda _: exhaustive(night),
        "mutants": lambda _: mutants(night, arguments.out),
        "explore": lambda _: explore(night, arguments.out),
    }
    chosen = [name for name in parts if name in (arguments.only or parts)]
    docs = {"checks": "linters on every file, real processes with both event loops, the thread sanitizer",
            "plants": "the simulator finds every planted mistake", "properties": f"property tests with {PROPERTY_CASES} cases each",
            "drawn": "which planted bugs explore and the sweep find without their scenarios",
            "fuzz": "each fuzz target from its saved corpus", "campaign": "every story, seed after seed",
            "tools": "Kubernetes, an upgrade of real processes, faults under default settings, the package, a project that uses norn, other servers, whatif beside real clusters",
            "arm64": "cross-compiled, under qemu: the server, the same hashes as on x86, the unit tests of the engine",
            "sweep": "a fault at every protocol step of every operation",
            "exhaustive": f"every sequence of three faults on one shard, and {RANDOM_SEQUENCES:,} random ones",
            "mutants": "how many guards of the distributed code can be disabled before the simulator notices",
            "explore": "stories that the simulator draws, for the rest of the time; the marks that they reach"}
    for number, name in enumerate(chosen, 1):
        parts[name].__doc__ = docs[name]
        run.stage(number, len(chosen), name, parts[name])
    print("\n== found" + ("" if night.done.found else " nothing"))
    for line in dict.fromkeys(night.done.found):
        print(f"FOUND {line}")
    code = run.summary()
    print(f"{len(night.left_out)} left out")
    sys.exit(code)


if __name__ == "__main__":
    main()
