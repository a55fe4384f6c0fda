#!/usr/bin/env python3
"""Which source files each story runs, and how much of them: build/reached.tsv, for `norn-sim stories FILE.cc`.

Measured, not guessed: one seed of each story is played by the release build under ptrace, with a breakpoint at every line of the .cc
files of engine/ and net/ that its debug information names. Those of a line are taken away when the first is hit, so a run costs little
more than without. Scenarios that load earlier releases are left out unless ci/releases has built those.

Usage: reached.py [--build DIR] [--missed [--seeds N] [--production-seeds N]] [STORY ...]

It writes the table anew; given scenarios, it replaces only their columns. With --missed the table is left alone: it prints the lines
of each file that no story runs, and the share that some story runs of each folder; the last lines leave out the code that
scenarios/unreached.tsv gives a reason for.
"""

import argparse
import collections
import ctypes
import fnmatch
import multiprocessing
import os
import signal
import struct
import subprocess
import sys
from collections.abc import Iterable
from typing import BinaryIO

CI = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path += [CI, os.path.join(CI, "checks")]
import cxx
import dwarf_lines
import release_engines
import run_tests
import tree

TABLE = "build/reached.tsv"
EXCUSES = "scenarios/unreached.tsv"
PRODUCTION = ("scenarios/production/", "scenarios/search/")
FOLDERS = ("engine/", "net/")
PAGE = 4096
Place = tuple[str, int]  # file, line
Counts = dict[str, int]  # lines by file
INT3 = 0xCC

_TRACEME, _CONT, _GETREGS, _SETREGS = 0, 7, 12, 13
_RIP = 16  # its place among the registers of user_regs_struct
_libc = ctypes.CDLL(None, use_errno=True)
_libc.ptrace.argtypes = [ctypes.c_long, ctypes.c_long, ctypes.c_void_p, ctypes.c_void_p]
_libc.ptrace.restype = ctypes.c_long


def lines_of(program: str) -> dict[int, Place]:
    """{address: (file, line)} of the lines that count."""
    return {address: place for address, place in dwarf_lines.read(program)
            if place[0].startswith(FOLDERS) and place[0].endswith(".cc")}


class Probes:
    """The addresses of the lines, by page, with the bytes that stand there."""

    def __init__(self, program: str) -> None:
        self.places = lines_of(program)
        self.pages: dict[int, list[int]] = collections.defaultdict(list)
        self.addresses: dict[Place, list[int]] = collections.defaultdict(list)  # a line is in several where it is inlined
        for address, place in sorted(self.places.items()):
            self.pages[address // PAGE].append(address)
            self.addresses[place].append(address)

    def plant(self, memory: BinaryIO, base: int) -> dict[int, int]:
        """Breakpoints at all of them; what stood there."""
        before = {}
        for page, addresses in self.pages.items():
            memory.seek(base + page * PAGE)
            data = bytearray(memory.read(PAGE))
            for address in addresses:
                before[address] = data[address % PAGE]
                data[address % PAGE] = INT3
            memory.seek(base + page * PAGE)
            memory.write(data)
        return before


def base_of(pid: int) -> int:
    """Where the program itself lies."""
    program = os.readlink(f"/proc/{pid}/exe")
    with open(f"/proc/{pid}/maps", encoding="utf-8") as maps:
        for line in maps:
            if line.rstrip().endswith(program):
                return int(line.split("-", 1)[0], 16)
    raise RuntimeError("the program is not in its own memory")


def play(program: str, story: str, probes: Probes, seed: int = 1) -> set[Place]:
    """The places that one seed of the story passes."""
    argv = [program, "run", story, "--seed", str(seed)]
    with subprocess.Popen(argv, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                          preexec_fn=lambda: _libc.ptrace(_TRACEME, 0, None, None)) as process:  # one thread here: safe
        pid, hit = process.pid, set()
        os.waitpid(pid, 0)  # stopped by its exec
        base = base_of(pid)
        registers = ctypes.create_string_buffer(27 * 8)
        with open(f"/proc/{pid}/mem", "r+b", buffering=0) as memory:
            before = probes.plant(memory, base)
            deliver = 0
            while True:
                _libc.ptrace(_CONT, pid, None, deliver)
                _, status = os.waitpid(pid, 0)
                if not os.WIFSTOPPED(status):
                    process.returncode = os.waitstatus_to_exitcode(status)
                    break
                deliver = os.WSTOPSIG(status)
                if deliver != signal.SIGTRAP:
                    continue
                deliver = 0
                _libc.ptrace(_GETREGS, pid, None, registers)
                address = struct.unpack_from("Q", registers, _RIP * 8)[0] - 1
                if address - base not in before:
                    continue
                place = probes.places[address - base]
                for known in probes.addresses[place]:
                    os.pwrite(memory.fileno(), bytes([before[known]]), base + known)
                struct.pack_into("Q", registers, _RIP * 8, address)
                _libc.ptrace(_SETREGS, pid, None, registers)
                hit.add(place)
    if process.returncode != 0:
        # Not sys.exit: a pool waits forever for a worker that has exited.
        raise RuntimeError(f"{' '.join(argv)} ended with {process.returncode}")
    return hit


def counts_of(places: Iterable[Place]) -> Counts:
    return dict(collections.Counter(file for file, _ in set(places)))


class Table:
    """Lines of each file, in all and by story: FILE, LINES, then STORY=LINES for each story that runs some."""

    def __init__(self, lines: Counts | None = None) -> None:
        self.lines = lines or {}
        self.stories: dict[str, Counts] = {}

    @staticmethod
    def parse(text: str) -> "Table":
        table = Table()
        for row in text.splitlines():
            if row.startswith("#"):
                continue
            file, lines, *runs = row.split("\t")
            table.lines[file] = int(lines)
            for run in runs:
                story, count = run.rsplit("=", 1)
                table.stories.setdefault(story, {})[file] = int(count)
        return table

    @staticmethod
    def load(root: str) -> "Table":
        """Returns the table that was last generated under `root`, or an empty one."""
        return Table.parse(tree.read(root, TABLE)) if os.path.exists(os.path.join(root, TABLE)) else Table()

    def text(self) -> str:
        rows = ["# Made by ci/stages/reached.py: FILE, its lines with code, and STORY=LINES that one seed of the story passes."]
        for file in sorted(self.lines):
            runs = [f"{story}={counts[file]}" for story, counts in sorted(self.stories.items()) if counts.get(file)]
            rows.append("\t".join([file, str(self.lines[file]), *runs]))
        return "\n".join(rows) + "\n"


def measure(program: str, stories: list[str], jobs: int) -> Table:
    probes = Probes(program)
    table = Table(counts_of(probes.places.values()))
    with multiprocessing.get_context("fork").Pool(jobs) as pool:
        runs = [(story, pool.apply_async(play, (program, story, probes))) for story in stories]
        for story, run in runs:
            table.stories[story] = counts_of(run.get())
            print(f"{story}: {sum(table.stories[story].values())} lines", file=sys.stderr, flush=True)
    return table


def unreached(program: str, seeds: dict[str, int]) -> tuple[set[Place], set[Place]]:
    """Returns all places, and those that none of the first seeds of any story passes. A place that was passed gets no further breakpoint."""
    probes = Probes(program)
    every = set(probes.addresses)
    left = set(every)
    for story, count in seeds.items():
        for seed in range(1, count + 1):
            left -= play(program, story, probes, seed)
            for addresses in probes.pages.values():
                addresses[:] = [address for address in addresses if probes.places[address] in left]
    return every, left


def excused(every: set[Place], root: str) -> set[Place]:
    """Returns the places that EXCUSES names: each row has patterns FILE or FILE:FUNCTION, and then the reason."""
    rows = [row for row in tree.read(root, EXCUSES).splitlines() if not row.startswith("#")]
    patterns = [pattern.partition(":") for row in rows for pattern in row.split("\t")[0].split()]
    places: set[Place] = set()
    for file in counts_of(every):
        names = [name for files, _, name in patterns if fnmatch.fnmatch(file, files)]
        if "" in names:
            places |= {place for place in every if place[0] == file}
            continue
        for function in cxx.functions(tree.read(root, file)):
            if any(fnmatch.fnmatch(function.name.rpartition(":")[2], name) for name in names):
                places |= {(file, line) for line in range(function.first_line, function.last_line + 1)}
    return places & every


def share_row(name: str, every: set[Place], left: set[Place]) -> str:
    run = len(every - left)
    return f"{name}\t{run} of {len(every)} run\t{100 * run // len(every)}%"


def missed_text(every: set[Place], left: set[Place]) -> str:
    """Returns a row for each file with the lines that were missed, and then the share that was run of each folder."""
    lines, missed = counts_of(every), collections.defaultdict(list)
    for file, line in sorted(left):
        missed[file].append(str(line))
    rows = [f"{file}\t{len(numbers)} of {lines[file]} missed\t{' '.join(numbers)}" for file, numbers in missed.items()]
    for folder in sorted({os.path.dirname(file) for file in lines}):
        rows.append(share_row(folder + "/", {place for place in every if os.path.dirname(place[0]) == folder}, left))
    asked = every - excused(every, tree.ROOT)
    rows.append(share_row("all", every, left))
    for top in FOLDERS:
        rows.append(share_row(f"{top} without a reason to be left out", {place for place in asked if place[0].startswith(top)}, left))
    return "\n".join(rows)


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/stages/reached.py", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", default="build/release", help="where norn-sim is (default build/release)")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="stories at once (default: the cores)")
    parser.add_argument("--missed", action="store_true", help="print the lines that no story runs, do not write")
    parser.add_argument("--seeds", type=int, default=1, help="with --missed: seeds of each story (default 1)")
    parser.add_argument("--production-seeds", type=int, default=0, metavar="N",
                        help=f"with --missed: seeds of each story in {' and '.join(PRODUCTION)}, whose seeds differ most "
                             "(default: as --seeds)")
    parser.add_argument("stories", nargs="*", metavar="STORY", help="scenario files (default: all)")
    arguments = parser.parse_args()
    os.chdir(tree.ROOT)
    has_releases = all(release_engines.is_built(tree.ROOT, *release) for release in release_engines.releases(tree.ROOT).items())
    stories = arguments.stories or [path for path in run_tests.scenario_files() if has_releases or not run_tests.loads_release(path)]
    program = os.path.join(arguments.build, "norn-sim")
    if not os.path.exists(program):
        sys.exit(f"reached: {program} is missing; build it with: ninja -C {arguments.build} norn-sim")
    if arguments.missed:
        seeds = {story: story.startswith(PRODUCTION) and arguments.production_seeds or arguments.seeds for story in stories}
        print(missed_text(*unreached(program, seeds)))
        return
    measured = measure(program, stories, arguments.jobs)
    if arguments.stories:
        measured.stories = {**Table.load(tree.ROOT).stories, **measured.stories}
    os.makedirs(os.path.dirname(TABLE), exist_ok=True)
    with open(TABLE, "w", encoding="utf-8") as handle:
        handle.write(measured.text())


if __name__ == "__main__":
    main()
