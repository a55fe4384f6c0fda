#!/usr/bin/env python3
"""Counts the instructions of every command at two sizes, and reports each cost that grows faster than its job.

cost_growth.md says how. NORN_SERVER names the server, and valgrind must be installed. The last line is `N passed, N failed`.
"""

import argparse
import dataclasses
import os
import re
import signal
import sys
from collections.abc import Iterator

from cost_growth_node import Cost, CountedNode
from footprint import command_flags
from footprint_forms import Encoder, Form, Row, read_table

KNOWN = os.path.join(os.path.dirname(os.path.abspath(__file__)), "cost_growth_known.txt")
FACTOR = 10
COUNT, LENGTH_BYTES = 600, 30_000  # above the limits of packed collections, whose cost per element grows up to those limits
FEW, SHORT_BYTES = 5, 50
THREADS = 2
LINEAR_MAX = 2 * FACTOR  # allows for N log N
CONSTANT_MAX = 3
MEASUREMENTS_MAX = 3
SECOND_SCALE = 3
SLACK_INSTRUCTIONS = 30_000  # a timer may run meanwhile


@dataclasses.dataclass(frozen=True)
class Size:
    """The multiples of COUNT and LENGTH_BYTES in the arguments and in the fixture, where 0 stands for a few; and that of THREADS."""
    arguments: int
    fixture: int
    threads: int = 1

    def scaled(self, scale: int) -> "Size":
        return Size(self.arguments * scale, self.fixture * scale, self.threads)


CHECKS = {
    "arguments": (Size(1, 1), Size(FACTOR, FACTOR)),
    "collection": (Size(0, 1), Size(0, FACTOR)),
    "threads": (Size(0, 0), Size(0, 0, FACTOR)),
}


def encoder_of(row: Row, multiple: int) -> Encoder:
    if multiple == 0:
        return Encoder(FEW, SHORT_BYTES)
    return Encoder((COUNT // 100 if row.has_long_elements else COUNT) * multiple, LENGTH_BYTES * multiple)


def applies(check: str, form: Form) -> bool:
    if form.reader or "%P" in form.text:
        return False
    if check == "collection":
        return form.fixture.text != "" and form.axis != "length"
    return check == "threads" or form.axis != "elements"


def growth_max(check: str, small: Cost, large: Cost) -> float:
    if check == "arguments":
        return LINEAR_MAX
    if check == "collection" and large.job_bytes > CONSTANT_MAX * small.job_bytes:
        return LINEAR_MAX
    return CONSTANT_MAX


class Meter:
    """Has one server for each size, so that neighbouring forms share their fixture."""

    def __init__(self) -> None:
        self._nodes: dict[tuple[int, int], CountedNode] = {}

    def close(self) -> None:
        while self._nodes:
            self._nodes.popitem()[1].close()

    def cost(self, form: Form, size: Size) -> Cost:
        key = size.fixture, size.threads
        if key not in self._nodes:
            self._nodes[key] = CountedNode(THREADS * size.threads)
        return self._nodes[key].play(form, encoder_of(form.fixture, size.fixture), encoder_of(form, size.arguments))

    def excess(self, check: str, form: Form, scale: int = 1) -> tuple[float, str]:
        """Returns the growth as a multiple of what is allowed. A first run may fill caches or meet a timer, so an excess is measured again."""
        smalls: list[Cost] = []
        larges: list[Cost] = []
        for _ in range(MEASUREMENTS_MAX):
            smalls.append(self.cost(form, CHECKS[check][0].scaled(scale)))
            larges.append(self.cost(form, CHECKS[check][1].scaled(scale)))
            small, large = sorted(smalls)[len(smalls) // 2], min(larges)
            allowed = growth_max(check, small, large) * small.instructions + SLACK_INSTRUCTIONS
            if large.instructions <= allowed:
                break
        return large.instructions / allowed, f"{small.instructions:,} instructions become {large.instructions:,}"


def known_failures() -> set[str]:
    with open(KNOWN, encoding="utf-8") as file:
        rows = [line.partition(":") for line in file if line.strip() and not line.startswith("#")]
    if not all(names.strip() for _, _, names in rows):
        raise ValueError(f"{KNOWN}: each line must be `CHECK (REASON): COMMANDS`")
    return {f"{head.split()[0]}/{name}" for head, _, names in rows for name in names.split()}


def cases(arguments: argparse.Namespace) -> Iterator[tuple[str, str, Form]]:
    commands = frozenset(command_flags())
    for form in sorted(read_table().forms, key=lambda each: "fresh" in each.marks):
        command = form.names(commands)[-1]
        if re.fullmatch(arguments.command, command, re.IGNORECASE):
            yield from ((check, command, form) for check in arguments.check or CHECKS if applies(check, form))


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/process/cost_growth.py", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--command", metavar="REGEX", default=".*", help="only commands whose whole name matches")
    parser.add_argument("--check", action="append", choices=CHECKS, help="only this check (repeatable)")
    parser.add_argument("--verbose", action="store_true", help="also print the cases that pass")
    arguments = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the servers are stopped
    known, meter, passed, failed = known_failures(), Meter(), 0, 0
    try:
        for check, command, form in cases(arguments):
            excess, text = meter.excess(check, form)
            is_known = f"{check}/{command}" in known
            if excess > 1 and not is_known and check != "threads":
                excess, text = meter.excess(check, form, SECOND_SCALE)
            verdict = "passes" if excess <= 1 else "KNOWN" if is_known else "FOUND"
            passed, failed = passed + (verdict != "FOUND"), failed + (verdict == "FOUND")
            if arguments.verbose or excess > 1:
                print(f"{verdict} {check}/{command}: {text}; {form.fixture.name}: {form.text[:100]}", flush=True)
    finally:
        meter.close()
    print(f"{passed} passed, {failed} failed")
    return 0 if passed and not failed else 1


if __name__ == "__main__":
    sys.exit(main())
