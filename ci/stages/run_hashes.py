"""Plays the scenario files of this tree on two simulators, and compares the hashes of their runs.

A run's hash covers every event, every byte that is read from a socket and every log line. Equal hashes therefore show that a
refactoring has changed no behaviour that a scenario reaches. They show neither speed nor data races.

Paths are relative to the repository. Both simulators load released engines from NORN_RELEASES (default: build/releases). The runs of
the other simulator are cached by its bytes. Exit code 0: no run differs; 1: a run differs, or none was compared; 2: wrong usage.
"""

import argparse
import collections
import dataclasses
import enum
import glob
import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from typing import TextIO

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import determinism
import tree

CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "norn-hashes")
OUT = "build/hashes"
# These scenarios run most lines of the request path in a fraction of the time.
QUICK = ["scenarios/idle.toml", "scenarios/lent_values.toml", "scenarios/sequential_model.toml", "scenarios/smoke.toml",
         "scenarios/durability", "scenarios/endpoint", "scenarios/production", "scenarios/replication", "scenarios/search"]
RUN_LIMIT_S = 900
EXIT_BAD_FILE = 2


class Verdict(enum.Enum):
    SAME = "same"
    DIFFERS = "differ"
    NOT_COMPARED = "not compared"


@dataclasses.dataclass(frozen=True)
class Result:
    """The runs of one scenario on one simulator. `error` says why there are none, or too few."""
    runs: dict[int, str]
    error: str = ""
    unreadable: bool = False


def digest_of(paths: list[str]) -> str:
    digest = hashlib.sha256()
    for path in paths:
        with open(path, "rb") as file:
            digest.update(hashlib.file_digest(file, "sha256").digest())
    return digest.hexdigest()


class Simulator:
    """A norn-sim binary. With `cache`, a directory, it plays each scenario only once."""

    def __init__(self, path: str, cache: str | None = None) -> None:
        self.path = os.path.abspath(path)
        self.releases = os.path.abspath(os.environ.get("NORN_RELEASES") or "build/releases")
        engines = sorted(glob.glob(os.path.join(self.releases, "*", "norn-engine.so")))
        self.cache = cache and os.path.join(cache, digest_of([self.path, *engines]))

    def play(self, scenario: str, seeds: str | None) -> Result:
        """Plays `seeds` (FIRST..LAST), or else the seed that the file names."""
        entry = self.cache and os.path.join(self.cache, f"{digest_of([scenario])}-{seeds or 'own'}")
        if entry and os.path.exists(entry):
            return Result(determinism.runs(tree.read("", entry)))
        command = [self.path, "run", scenario, *(["--seeds", seeds, "--jobs", "1"] if seeds else [])]
        try:
            ran = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False, stdin=subprocess.DEVNULL,
                                 env={**os.environ, "NORN_RELEASES": self.releases}, timeout=RUN_LIMIT_S)
        except subprocess.TimeoutExpired:
            return Result({}, f"no result after {RUN_LIMIT_S} s")
        runs = determinism.runs(ran.stdout)
        # A run that fails a check (exit code 1) has a hash like any other.
        if ran.returncode not in (0, 1) or len(runs) != seed_count(seeds):
            reason = ran.stderr.strip().partition("\n")[0][:300]
            return Result(runs, f"exit code {ran.returncode}: {reason}", unreadable=ran.returncode == EXIT_BAD_FILE)
        if entry:
            write_atomically(entry, ran.stdout)
        return Result(runs)


def seed_count(seeds: str | None) -> int:
    first, last = (seeds or "1..1").split("..")
    return int(last) - int(first) + 1


def seed_range(text: str) -> str:
    """Validates the value of --seeds."""
    if seed_count(text) < 1:
        raise ValueError(text)
    return text


def write_atomically(path: str, text: str) -> None:
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with tempfile.NamedTemporaryFile("w", dir=os.path.dirname(path), delete=False, encoding="utf-8") as file:
        file.write(text)
    os.replace(file.name, path)


def compare_scenario(this: Simulator, other: Simulator, scenario: str, seeds: str | None) -> tuple[Verdict, str]:
    """Returns the verdict and its explanation. A crash or a timeout on either side counts as a difference."""
    theirs = other.play(scenario, seeds)
    if theirs.unreadable:
        return Verdict.NOT_COMPARED, f"the other simulator cannot read it ({theirs.error})"
    ours = this.play(scenario, seeds)
    if ours.error or theirs.error:
        return Verdict.DIFFERS, f"\n  this:  {ours.error or 'ran'}\n  other: {theirs.error or 'ran'}"
    seed = determinism.first_difference(ours.runs, theirs.runs)
    if seed is None:
        return Verdict.SAME, ""
    return Verdict.DIFFERS, (f"seed {seed}\n  this:  {ours.runs.get(seed)}\n  other: {theirs.runs.get(seed)}\n"
                             f"  first differing event: {other.path} run {scenario} --seed {seed} --trace other.txt; "
                             f"{this.path} run {scenario} --seed {seed} --trace this.txt; {this.path} diff other.txt this.txt")


def compare(this: Simulator, other: Simulator, scenarios: list[str], seeds: str | None, jobs: int, out: TextIO) -> int:
    """Prints each scenario that differs or was not compared, and then the totals. Returns the exit code."""
    counts: collections.Counter[Verdict] = collections.Counter()
    with ThreadPoolExecutor(jobs) as pool:
        results = pool.map(lambda scenario: compare_scenario(this, other, scenario, seeds), scenarios)
        for scenario, (verdict, explanation) in zip(scenarios, results):
            counts[verdict] += 1
            if verdict != Verdict.SAME:
                print(f"{verdict.name.replace('_', ' ')} {scenario}: {explanation}", file=out, flush=True)
    print(", ".join(f"{counts[verdict]} {verdict.value}" for verdict in Verdict), file=out)
    return 0 if counts[Verdict.SAME] > 0 and counts[Verdict.DIFFERS] == 0 else 1


def scenarios_in(path: str) -> list[str]:
    """Returns the file itself, or the scenario files below a directory."""
    return [path] if os.path.isfile(path) else sorted(glob.glob(os.path.join(path, "**", "*.toml"), recursive=True))


def build_simulator(source: str, jobs: int) -> str:
    """Builds norn-sim with the release preset of the tree at `source`, and returns its path."""
    for command in (["cmake", "--preset", "release"], ["ninja", "-C", "build/release", f"-j{jobs}", "norn-sim"]):
        built = subprocess.run(command, cwd=source, capture_output=True, text=True, check=False)
        if built.returncode != 0:
            sys.exit(f"hashes: `{' '.join(command)}` failed in {source}:\n{built.stdout[-4000:]}{built.stderr[-4000:]}")
    return os.path.join(source, "build/release/norn-sim")


def simulator_of(commit: str, jobs: int) -> str:
    """Returns the path of that commit's norn-sim, which is built once and kept in OUT."""
    kept, source = os.path.join(OUT, commit, "norn-sim"), os.path.join(OUT, commit, "source")
    if os.path.exists(kept):
        return kept
    print(f"building norn-sim of {commit[:12]}", flush=True)
    os.makedirs(source, exist_ok=True)
    archive = subprocess.run(["git", "archive", commit], capture_output=True, check=True)
    subprocess.run(["tar", "-x", "-C", source], input=archive.stdout, check=True)
    os.replace(build_simulator(source, jobs), kept)
    shutil.rmtree(source)
    return kept


def commit_of(revision: str) -> str:
    """Validates REV, and returns its full commit id."""
    found = subprocess.run(["git", "rev-parse", "--verify", "--quiet", revision + "^{commit}"], capture_output=True, text=True, check=False)
    if found.returncode != 0:
        raise argparse.ArgumentTypeError(f"{revision} is no commit of this repository")
    return found.stdout.strip()


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/hashes", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    other = parser.add_mutually_exclusive_group(required=True)
    other.add_argument("commit", nargs="?", type=commit_of, metavar="REV", help=f"the commit to compare with; it is built in {OUT}")
    other.add_argument("--other", metavar="PATH", help="a norn-sim to compare with, in place of REV")
    parser.add_argument("--simulator", metavar="PATH", help="the norn-sim of this tree (default: build it in build/release)")
    parser.add_argument("--only", nargs="+", action="extend", default=[], metavar="PATH", help="scenario files or directories (default: all)")
    parser.add_argument("--quick", action="store_true", help="the scenarios that run most of the request path, and those of --only")
    parser.add_argument("--seeds", type=seed_range, metavar="FIRST..LAST", help="seeds of each scenario (default: the one that its file names)")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="runs or compilers at once (default: the cores)")
    arguments = parser.parse_args()
    paths = [*(QUICK if arguments.quick else []), *arguments.only] or ["scenarios"]
    for path in paths:
        if not scenarios_in(path):
            parser.error(f"{path} has no scenario")
    for path in filter(None, (arguments.simulator, arguments.other)):
        if not os.path.isfile(path) or not os.access(path, os.X_OK):
            parser.error(f"{path} is no program")
    if arguments.jobs < 1:
        parser.error("--jobs must be at least 1")
    scenarios = sorted({scenario for path in paths for scenario in scenarios_in(path)})
    theirs = Simulator(arguments.other or simulator_of(arguments.commit, arguments.jobs), CACHE)
    ours = Simulator(arguments.simulator or build_simulator(".", arguments.jobs))
    return compare(ours, theirs, scenarios, arguments.seeds, arguments.jobs, sys.stdout)


if __name__ == "__main__":
    sys.exit(main())
