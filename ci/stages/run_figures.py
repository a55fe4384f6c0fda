"""`ci/hashes --figures`: compares the longest outage, the lost writes and the events of drawn scenarios on two simulators.

The checks allow a recovery many seconds, so a slower one passes them. This comparison finds it. Any change of timing gives a run other
random choices, so one run that differs proves nothing. A difference is repeated with REPEAT_SEEDS, and counts only if all six runs of one
side are worse than all six of the other. Chance alone orders a figure's twelve values like that at most once in 924 times.
"""

import collections
import dataclasses
import enum
import itertools
import math
import os
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import TextIO

import release_engines
from compared_simulator import Simulator, write_atomically

SCENARIOS = 200
FIRST_SEED = 1001  # a drawn file names the seed that drew it, which must not be one of REPEAT_SEEDS
REPEAT_SEEDS = range(1, 6)


@dataclasses.dataclass(frozen=True)
class Figure:
    """A field of a run's result line. Less is better. Two values are alike unless one exceeds `other * factor + margin`."""
    name: str
    factor: float
    margin: float
    absent: float  # the value of a run that does not print the field

    def direction(self, ours: float, theirs: float) -> int:
        """Returns 1 if `ours` is worse, -1 if it is better, and 0 if they are alike."""
        return (ours > theirs * self.factor + self.margin) - (theirs > ours * self.factor + self.margin)


# A run without `outage_s` never took writes. One without `lost` does not count its writes, and NaN is alike to any value.
FIGURES = (Figure("outage_s", 1, 0.25, math.inf), Figure("lost", 2, 0, math.nan), Figure("events", 1.2, 0, math.nan))


class Verdict(enum.Enum):
    ALIKE = "alike"
    WORSE = "worse"
    BETTER = "better"
    NOT_COMPARED = "not compared"


@dataclasses.dataclass(frozen=True)
class Run:
    """One seed on one simulator. A run that failed has ended early, so its figures mean nothing."""
    values: dict[Figure, float]
    failure: str = ""
    unreadable: bool = False


def draw(simulator: Simulator, count: int, directory: str) -> list[str]:
    """Writes `count` drawn scenarios that load no earlier release, whose engine lacks knobs, marks and TLS. Returns their paths."""
    paths: list[str] = []
    seeds = itertools.count(FIRST_SEED)
    while len(paths) < count:
        seed = next(seeds)
        command = [simulator.path, "explore", "--print", "--seeds", f"{seed}..{seed}"]
        printed = subprocess.run(command, capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL)
        if printed.returncode != 0:
            sys.exit(f"hashes: `{shlex.join(command)}` failed:\n{printed.stderr[-4000:]}")
        if not release_engines.is_loaded_by(printed.stdout):
            paths.append(os.path.join(directory, f"explored_{seed}.toml"))
            write_atomically(paths[-1], printed.stdout)
    return paths


def play(simulator: Simulator, scenario: str, seed: int | None) -> Run:
    """Plays `seed`, or else the seed that the file names."""
    result = simulator.play(scenario, None if seed is None else f"{seed}..{seed}")
    if result.error:
        return Run({}, result.error, result.unreadable)
    (line,) = result.runs.values()
    fields = dict(re.findall(r"(\w+)=(\S+)", line))
    if fields["result"] != "pass":
        return Run({}, f"check {fields['check']}")
    return Run({figure: float(fields.get(figure.name, figure.absent)) for figure in FIGURES})


def changed_figures(pairs: list[tuple[Run, Run]]) -> dict[Figure, int]:
    """Returns the figures in which every first run of a pair differs from every second one in one direction, with that direction."""
    changed = {}
    for figure in FIGURES:
        directions = {figure.direction(ours.values[figure], theirs.values[figure]) for ours, _ in pairs for _, theirs in pairs}
        if directions in ({1}, {-1}):
            changed[figure] = directions.pop()
    return changed


def compare_scenario(this: Simulator, other: Simulator, scenario: str) -> tuple[Verdict, str]:
    """Returns the verdict and its explanation. A run that fails only on this simulator is worse without a repetition."""
    pairs: list[tuple[Run, Run]] = []
    for seed in (None, *REPEAT_SEEDS):
        words = [scenario, *([] if seed is None else ["--seed", str(seed)])]
        theirs = play(other, scenario, seed)
        if theirs.failure:
            return Verdict.NOT_COMPARED, f"the other simulator fails ({theirs.failure}): {shlex.join(other.run_command + words)}"
        ours = play(this, scenario, seed)
        if ours.unreadable:
            return Verdict.NOT_COMPARED, f"this simulator cannot read it ({ours.failure})"
        if ours.failure:
            return Verdict.WORSE, f"only this simulator fails ({ours.failure}): {shlex.join(this.run_command + words)}"
        pairs.append((ours, theirs))
        changed = changed_figures(pairs)
        if not changed:
            return Verdict.ALIKE, ""
    text = f"its own seed, and seeds {REPEAT_SEEDS[0]}..{REPEAT_SEEDS[-1]}"
    for figure in changed:
        for side, runs in zip(("this: ", "other:"), zip(*pairs)):
            text += f"\n  {figure.name} {side} " + " ".join(f"{run.values[figure]:.10g}" for run in runs)
    return Verdict.WORSE if 1 in changed.values() else Verdict.BETTER, text


def compare(this: Simulator, other: Simulator, scenarios: list[str], jobs: int, out: TextIO) -> int:
    """Prints each scenario that is not alike, and then the totals. Returns the exit code."""
    counts: collections.Counter[Verdict] = collections.Counter()
    with ThreadPoolExecutor(jobs) as pool:
        results = pool.map(lambda scenario: compare_scenario(this, other, scenario), scenarios)
        for scenario, (verdict, explanation) in zip(scenarios, results):
            counts[verdict] += 1
            if verdict != Verdict.ALIKE:
                print(f"{verdict.value.upper()} {scenario}: {explanation}", file=out, flush=True)
    print("figures: " + ", ".join(f"{counts[verdict]} {verdict.value}" for verdict in Verdict), file=out, flush=True)
    return 0 if counts[Verdict.NOT_COMPARED] < len(scenarios) and counts[Verdict.WORSE] == 0 else 1
