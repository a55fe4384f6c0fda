"""`ci/plants --drawn`: which planted bugs `norn-sim explore` and its sweep find without the scenarios that were written for them."""

import itertools
import pathlib
import re
import resource
import subprocess
import tempfile
from typing import NamedTuple, Optional

# These let two primaries claim or write a slot, or a node vote twice. Missing one is a failure; the rest is a figure.
REQUIRED = ("long-lease", "stale-release", "votes-twice", "forget-outvotes", "voters-ignore-accepted", "sync-unfenced-read",
            "B03", "B27", "B28", "B58")
REQUIRED_TIME_FACTOR = 5  # they are searched for so much longer, but count in the figure only within the limit
SEEDS_IN_BATCH = 32
SWEEP_RUNS_IN_BATCH = 10
SWEEP_ONE_IN = 5  # batches

_FAILURE = re.compile(r"^seed=\d+ result=FAIL check=(\S+) .*file=(.+)$", re.M)


class Finding(NamedTuple):
    check: str
    scenario: str
    cpu_s: float


def batch_options(number: int) -> list[str]:
    sweeps, rest = divmod(number + 1, SWEEP_ONE_IN)
    if rest == 0:
        return ["--sweep", "--sample", str(SWEEP_RUNS_IN_BATCH), "--seeds", f"{sweeps}..{sweeps}"]
    first = (number - sweeps) * SEEDS_IN_BATCH + 1
    return ["--seeds", f"{first}..{first + SEEDS_IN_BATCH - 1}"]


def children_cpu_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def search(simulator: str, plant: str, limit_s: float, jobs: int, out: str) -> Optional[Finding]:
    """A scenario counts only if it passes without the bug."""
    began = children_cpu_s()
    for number in itertools.count():
        explored = subprocess.run([simulator, "explore", "--plant", plant, "--first-failure", "--minimise", "0", "--jobs", str(jobs),
                                   "--out", out, *batch_options(number)], capture_output=True, text=True, check=False)
        failure = _FAILURE.search(explored.stdout)
        if explored.returncode != 0 and not failure:
            raise SystemExit(explored.stderr)
        cpu_s = children_cpu_s() - began
        if cpu_s > limit_s:
            break
        if failure:
            healthy = subprocess.run([simulator, "run", failure[2]], capture_output=True, text=True, check=False)
            if healthy.returncode != 0:
                raise SystemExit(f"explore {' '.join(batch_options(number))} fails without a planted bug:\n{healthy.stderr}")
            return Finding(failure[1], pathlib.Path(failure[2]).stem, cpu_s)
    return None


def report(simulator: str, plants: list[str], limit_s: float, jobs: int) -> int:
    """Prints a line for each bug, and the share that was found. Returns the exit code."""
    missed = []
    found = 0
    for plant in plants:
        with tempfile.TemporaryDirectory() as out:
            finding = search(simulator, plant, limit_s * (REQUIRED_TIME_FACTOR if plant in REQUIRED else 1), jobs, out)
        if finding:
            found += finding.cpu_s <= limit_s
            print(f"{plant:<24} {finding.check:<30} {finding.cpu_s:5.1f} s CPU  {finding.scenario}", flush=True)
        else:
            missed.append(plant)
            print(f"{plant:<24} {'MISSED, and required' if plant in REQUIRED else 'missed'}", flush=True)
    print(f"{found}/{len(plants)} found ({found / len(plants):.0%}), within {limit_s:g} CPU seconds each")
    return 1 if set(missed) & set(REQUIRED) else 0
