#!/usr/bin/env python3
"""Plays every command at a large size, and checks that the server asks for the memory that it takes, and is not killed when it is full.

footprint.md says what is covered. Each finding is one line, which ends with the command that repeats it. NORN_SERVER names the server.
The last line is `N passed, N failed`.
"""

import argparse
import ctypes
import dataclasses
import os
import re
import shlex
import signal
import sys
import time
import zlib
from collections.abc import Iterable, Iterator

from footprint_cases import CONTEXTS, Case, Failure, Player
from footprint_forms import AXES, Form, read_table
from footprint_node import KINDS
from harness import Server

KNOWN = os.path.join(os.path.dirname(os.path.abspath(__file__)), "footprint_known.txt")
LISTABLE_CHECKS = ("peak", "lasting", "refused", "changed", "evicted")
FULL_NODES = tuple(kind for kind in KINDS if kind != "roomy")
SETTLE_S = 3


def command_flags() -> dict[str, frozenset[str]]:
    """Returns the flags of each command of the server. A command that only groups subcommands is left out."""
    with Server({"save": ""}) as server, server.wire() as wire:
        rows = [wire.run("COMMAND", "INFO", name)[0] for name in wire.run("COMMAND", "LIST")]
    return {row[0].decode().lower(): frozenset(row[2]) for row in rows if not row[9] or row[1] == -1}


def contexts_of(form: Form, flags: frozenset[str]) -> list[str]:
    """Returns the contexts that apply to a form. `flags` are those of its commands together."""
    if form.reader:
        return ["stalled"]
    is_single = len(form.commands) == 1 and not form.text.startswith("each ") and "direct" not in form.marks
    is_script = form.text.startswith(("EVAL", "FCALL"))
    writes = "write" in flags or is_script
    applies = {
        "alone": True,
        "multi": is_single and "no_multi" not in flags,
        "script": is_single and "noscript" not in flags and " [[" not in form.text,  # Lua passes at most 8,000 arguments
        "cold": "cold" in form.fixture.marks or ("movable" in form.fixture.marks and is_single and form.axis == "elements"
                                                 and "%D" not in form.text),
        "snapshot": writes,
        "replica": writes or form.text.startswith(("PUBLISH", "SPUBLISH")),
        "aof": writes,
    }
    return [context for context, is_applicable in applies.items() if is_applicable]


def cases_of(form: Form, commands: dict[str, frozenset[str]], is_product: bool) -> Iterator[Case]:
    """Yields the form alone on each kind of node, and in one further context, with room and on one full node.

    The form's text chooses that context and node, so a new form changes no other form's cases. `is_product` yields all combinations.
    """
    names = form.names(frozenset(commands))
    flags = frozenset().union(*(commands[name] for name in names))
    first, *others = contexts_of(form, flags)
    pairs = [(first, node) for node in KINDS]
    if is_product:
        pairs += [(context, node) for context in others for node in KINDS]
    elif others:
        turn, position = divmod(zlib.crc32(form.text.encode()), len(others))
        pairs += [(others[position], "roomy"), (others[position], FULL_NODES[turn % len(FULL_NODES)])]
    for context, node in pairs:
        yield Case(form, names[-1], "readonly" in flags and "write" not in flags, context, node)


def plan(forms: Iterable[Form], commands: dict[str, frozenset[str]], is_product: bool = False) -> list[Case]:
    """Returns the cases in an order in which neighbours share a server and a fixture."""
    cases = [case for form in forms for case in cases_of(form, commands, is_product)]
    return sorted(cases, key=lambda case: (CONTEXTS.index(case.context), list(KINDS).index(case.node)))


def known_failures(path: str = KNOWN) -> set[str]:
    """Raises ValueError for an entry without a reason, or of a check that may not be listed."""
    with open(path, encoding="utf-8") as file:
        rows = [line.split() for line in file if line.strip() and not line.startswith("#")]
    for name, *reason in rows:
        if not reason or name.split("/")[0] not in LISTABLE_CHECKS:
            raise ValueError(f"{path}: {name} needs a reason, and one of the checks {', '.join(LISTABLE_CHECKS)}")
    return {row[0] for row in rows}


@dataclasses.dataclass
class Finding:
    case: Case
    failure: Failure

    @property
    def name(self) -> str:
        """Returns its name in footprint_known.txt."""
        return f"{self.failure.check}/{self.case.name}"

    def __str__(self) -> str:
        case = self.case
        repeat = ["ci/process/footprint.py", "--fixture", case.form.fixture.name, "--form", case.form.text, "--context", case.context,
                  "--node", case.node]
        return f"{self.name}, {case.context}, {case.node}: {self.failure}; repeat: {shlex.join(repeat)}"


def keep_freed_pages() -> None:
    """Has glibc reuse this process's memory. Otherwise page faults for the large requests cost more time than the server does."""
    trim_threshold, mmap_max = -1, -4  # parameters of mallopt
    libc = ctypes.CDLL(None)
    libc.mallopt(trim_threshold, 1 << 30)
    libc.mallopt(mmap_max, 0)


def play(cases: Iterable[Case], known: set[str], settle_s: float = SETTLE_S, is_verbose: bool = False) -> Iterator[Finding]:
    keep_freed_pages()
    player = Player()
    try:
        for case in cases:
            began = time.monotonic()
            failures = player.play(case, 0 if f"lasting/{case.name}" in known else settle_s)
            if is_verbose:
                print(f"{time.monotonic() - began:5.2f} s {case.context}, {case.node}, {case.form.fixture.name}: {case.form.text[:80]} | "
                      + " | ".join(player.trace), flush=True)
            yield from (Finding(case, failure) for failure in failures)
    finally:
        player.close()


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="ci/process/footprint.py", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--part", choices=("room", "full"), help="only the node with room, or only the full nodes")
    parser.add_argument("--command", metavar="REGEX", help="only commands whose whole name matches, such as 'h.*' or 'xinfo.stream'")
    parser.add_argument("--axis", choices=AXES)
    parser.add_argument("--fixture", action="append", metavar="NAME", help="only the forms of this fixture (repeatable)")
    parser.add_argument("--form", metavar="TEXT", help="only the form with exactly this text")
    parser.add_argument("--context", action="append", choices=CONTEXTS, help="only this context, for all forms that it applies to (repeatable)")
    parser.add_argument("--node", action="append", choices=KINDS, help="only this kind of node (repeatable)")
    parser.add_argument("--further", action="store_true", help="leave out the context `alone`")
    parser.add_argument("--product", action="store_true", help="each form in all its contexts on all nodes, instead of a rotation")
    parser.add_argument("--list", action="store_true", help="print the cases, and play none")
    parser.add_argument("--verbose", action="store_true", help="print the time, the answer and the peak of each case")
    return parser.parse_args()


def is_selected(case: Case, arguments: argparse.Namespace) -> bool:
    form = case.form
    return all((arguments.part in (None, "room" if case.node == "roomy" else "full"), arguments.axis in (None, form.axis),
                arguments.form in (None, form.text), re.fullmatch(arguments.command or ".*", case.command, re.IGNORECASE),
                form.fixture.name in (arguments.fixture or [form.fixture.name]), case.context in (arguments.context or CONTEXTS),
                case.node in (arguments.node or KINDS), not (arguments.further and case.context == "alone")))


def main() -> int:
    arguments = parse_arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the servers and their cgroups are removed
    known, forms, commands = known_failures(), read_table().forms, command_flags()
    cases = [case for case in plan(forms, commands, arguments.product or bool(arguments.context)) if is_selected(case, arguments)]
    if arguments.list:
        print("\n".join(f"{case.context}, {case.node}, {case.form.fixture.name}: {case.form.text}" for case in cases))
        return 0
    failed, seen = set(), set()
    for finding in play(cases, known, is_verbose=arguments.verbose):
        seen.add(finding.name)
        if finding.name not in known:
            failed.add(finding.case)
        print("KNOWN" if finding.name in known else "FOUND", finding, flush=True)
    if set(cases) >= set(plan(forms, commands)):
        for name in sorted(known - seen):
            print(f"PASSES {name}: delete its line in footprint_known.txt")
    print(f"{sum(os.times()[:4]):.0f} s of CPU time\n{len(cases) - len(failed)} passed, {len(failed)} failed")
    return 0 if cases and not failed else 1


if __name__ == "__main__":
    sys.exit(main())
