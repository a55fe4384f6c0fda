"""Checks that `norn-sim explore` reaches every mark of engine/base/cover.h, except those in LIST.

Seeds are random, so a count proves something only when it is large. An unreached mark is a problem once SCENARIOS_MIN scenarios have
missed it. A listed mark must leave the list once it is reached so often that the shortest checked night would not miss it. A rarer one is
only noted: it would otherwise fail some nights with its line, and other nights without.
"""

import dataclasses
import os
import re
import sys
from collections.abc import Collection

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree

LIST = "ci/stages/unreached_marks.txt"
SCENARIOS_MIN = 5000
# SCENARIOS_MIN scenarios miss a mark that they reach this often on average in one of 22,000 nights (e^-10).
RELIABLE_COUNT = 10


@dataclasses.dataclass
class Tally:
    """The number of drawn scenarios, and for each mark the number that reached it."""
    scenarios: int = 0
    counts: dict[str, int] = dataclasses.field(default_factory=dict)

    def add(self, other: "Tally") -> None:
        self.scenarios += other.scenarios
        for mark, count in other.counts.items():
            self.counts[mark] = self.counts.get(mark, 0) + count

    def is_enough(self) -> bool:
        return self.scenarios >= SCENARIOS_MIN


@dataclasses.dataclass
class Report:
    problems: list[str]
    notes: list[str]


def parse(output: str) -> Tally | None:
    """Reads the output of explore. Returns None if it lacks a valid line of marks, or the total."""
    marks = re.search(r"^marks:((?: \w+=\d+)+)$", output, re.M)
    total = re.search(r"^(\d+) scenarios in \d+ s,", output, re.M)
    if not marks or not total:
        return None
    return Tally(int(total[1]), {mark: int(count) for mark, count in re.findall(r"(\w+)=(\d+)", marks[1])})


def listed(root: str) -> list[str]:
    return [words[0] for words in tree.allow_list(os.path.join(root, LIST), 1)]


def check(tally: Tally, exempt: Collection[str]) -> Report:
    problems = [f"{mark} is no mark of engine/base/cover.h; delete its line in {LIST}" for mark in exempt if mark not in tally.counts]
    notes = [f"marks: {sum(count > 0 for count in tally.counts.values())} of {len(tally.counts)} reached in {tally.scenarios} scenarios"]
    for mark, count in tally.counts.items():
        reached = f"{mark} was reached by {count} of {tally.scenarios} scenarios"
        if mark not in exempt and count == 0 and tally.is_enough():
            problems.append(f"{reached}; draw its situation, or delete its code")
        elif mark not in exempt and count == 0:
            notes.append(f"mark {mark} was not reached yet")
        elif mark in exempt and count * SCENARIOS_MIN >= RELIABLE_COUNT * max(tally.scenarios, SCENARIOS_MIN):
            problems.append(f"{reached}; delete its line in {LIST}")
        elif mark in exempt and count > 0:
            notes.append(f"listed mark {reached}, too few to delete its line")
    return Report(problems, notes)
