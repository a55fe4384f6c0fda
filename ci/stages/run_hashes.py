"""Plays the scenario files of this tree on two simulators, and compares the hashes of their runs. Also compares the figures of drawn
scenarios.

A run's hash covers every event, every byte that is read from a socket and every log line. Equal hashes therefore show that a
refactoring has changed no behaviour that a scenario reaches. They show neither speed nor data races.

A change of behaviour alters most hashes. --figures then shows whether it has made outages longer, lost more writes or taken more events.
Without --only, --quick and --figures, both comparisons run.

Paths are relative to the repository. Both simulators load released engines from NORN_RELEASES (default: build/releases). The runs of
the other simulator are cached by its bytes. Exit code 0: no hash differs and no figure is worse; 1: one is, or nothing was compared;
2: wrong usage.
"""

import argparse
import collections
import enum
import glob
import os
import shlex
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import TextIO

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import determinism
import run_figures
from compared_simulator import Simulator, seed_count

CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "norn-hashes")
OUT = "build/hashes"
# These scenarios run most lines of the request path in a fraction of the time.
QUICK = ["scenarios/idle.toml", "scenarios/lent_values.toml", "scenarios/sequential_model.toml", "scenarios/smoke.toml",
         "scenarios/durability", "scenarios/endpoint", "scenarios/production", "scenarios/replication", "scenarios/search"]


class Verdict(enum.Enum):
    SAME = "same"
    DIFFERS = "differ"
    NOT_COMPARED = "not compared"


def seed_range(text: str) -> str:
    """Validates the value of --seeds."""
    if seed_count(text) < 1:
        raise ValueError(text)
    return text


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
                             f"  first differing event: {shlex.join(other.run_command)} {scenario} --seed {seed} --trace other.txt; "
                             f"{shlex.join(this.run_command)} {scenario} --seed {seed} --trace this.txt; {this.path} diff other.txt this.txt")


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


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="ci/hashes", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    other = parser.add_mutually_exclusive_group(required=True)
    other.add_argument("commit", nargs="?", type=commit_of, metavar="REV", help=f"the commit to compare with; it is built in {OUT}")
    other.add_argument("--other", metavar="PATH", help="a norn-sim to compare with, in place of REV")
    parser.add_argument("--simulator", metavar="PATH", help="the norn-sim of this tree (default: build it in build/release)")
    parser.add_argument("--only", nargs="+", action="extend", default=[], metavar="PATH", help="scenario files or directories (default: all)")
    parser.add_argument("--quick", action="store_true", help="the scenarios that run most of the request path, and those of --only")
    parser.add_argument("--figures", type=int, nargs="?", const=run_figures.SCENARIOS, metavar="N",
                        help=f"the figures of N drawn scenarios (default {run_figures.SCENARIOS}), and only the hashes of --only and --quick")
    parser.add_argument("--plant", metavar="ID", help="turn on a planted bug in --simulator, to see whether the comparison reports it")
    parser.add_argument("--seeds", type=seed_range, metavar="FIRST..LAST", help="seeds of each scenario for its hashes (default: the one that its file names)")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="runs or compilers at once (default: the cores)")
    arguments = parser.parse_args()
    arguments.paths = [*(QUICK if arguments.quick else []), *arguments.only]
    if not arguments.paths and arguments.figures is None:
        arguments.paths, arguments.figures = ["scenarios"], run_figures.SCENARIOS
    for path in arguments.paths:
        if not scenarios_in(path):
            parser.error(f"{path} has no scenario")
    for path in filter(None, (arguments.simulator, arguments.other)):
        if not os.path.isfile(path) or not os.access(path, os.X_OK):
            parser.error(f"{path} is no program")
    if arguments.jobs < 1:
        parser.error("--jobs must be at least 1")
    if arguments.figures is not None and arguments.figures < 1:
        parser.error("--figures must be at least 1")
    if arguments.plant and not arguments.simulator:
        parser.error("--plant needs a --simulator with planted bugs, such as build/plants/norn-sim")
    return arguments


def main() -> int:
    arguments = parse_arguments()
    theirs = Simulator(arguments.other or simulator_of(arguments.commit, arguments.jobs), CACHE)
    ours = Simulator(arguments.simulator or build_simulator(".", arguments.jobs), plant=arguments.plant)
    code = 0
    if arguments.figures:
        drawn = run_figures.draw(theirs, arguments.figures, os.path.join(OUT, "drawn"))
        code |= run_figures.compare(ours, theirs, drawn, arguments.jobs, sys.stdout)
    if arguments.paths:
        scenarios = sorted({scenario for path in arguments.paths for scenario in scenarios_in(path)})
        code |= compare(ours, theirs, scenarios, arguments.seeds, arguments.jobs, sys.stdout)
    return code


if __name__ == "__main__":
    sys.exit(main())
