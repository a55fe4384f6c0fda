#!/usr/bin/env python3
"""Guard mutants: how many one-line guards of the distributed code can be disabled before the simulator notices?

Every guard such as `if (stale) return;` gets a switch, in one build. Drawn scenarios and runs of the sweep are played without a mutant,
which tells for each guard the runs in which it was true. Then one guard after another is disabled, in random order, and some of its runs
are played again. A guard is `killed` if one of them fails, and else has `survived` or was `never true`. About 55% are harmful.

The build must be of HEAD. The seed draws the runs and the order of the guards, so a sample is without bias if the seed was not known
before. OUT/result.json keeps every verdict. Exit 1: a run fails without a mutant, or --require is not met.
"""

import argparse
import collections
import dataclasses
import json
import os
import random
import re
import resource
import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# Beginnings of paths.
PLACES = ("engine/cluster/vote/", "engine/replication/", "engine/elastic/", "net/endpoint/", "net/services/elastic/", "net/backup/service/",
          "net/backup/tool/", "net/services/shared_config/", "net/migration/")
NEVER_TRUE_MAX, KILLED_MIN = 0.25, 0.35
CLEAN_RUN_CPU_S = 15  # a slower run is left out
MUTANT_RUN_CPU_S = 60  # with a lower limit, mutants that are only slow count as killed
REPLAYS_OF_A_KIND, MUTANT_CPU_S = 8, 20  # no replay begins after that time
SWEEP_RUNS_OF_A_CASE = 10
HEADER = """#include <cstdio>
#include <cstdlib>
inline bool MutantReached(int n) {
  static const int chosen = std::atoi(std::getenv("NORN_MUTANT"));
  static bool told[%d];
  if (!told[n]) std::fprintf(stderr, "guard %%d\\n", n);
  told[n] = true;
  return n == chosen;
}
constexpr bool Mutant(int n) { return !__builtin_is_constant_evaluated() && MutantReached(n); }
"""


@dataclasses.dataclass
class Guard:
    number: int
    file: str
    line: int
    text: str
    verdict: str = ""
    detail: str = ""


@dataclasses.dataclass
class Run:
    choice: list[str]  # the options of `norn-sim explore` that choose its scenario
    failure: str  # "": it passed
    digest: str  # of its events
    true_guards: set[int]

    def of_sweep(self) -> bool:
        return "--sweep" in self.choice


# ---- switches ----

def blanked(text: str) -> str:
    """Returns the text at the same length, with all that stands in quotes or brackets blanked."""
    text = re.sub(r'"(\\.|[^"\\])*"|(?<!\d)\'(\\.|[^\'\\])\'', lambda match: "_" * len(match[0]), text)
    depth, result = 0, ""
    for character in text:
        depth -= character in ")]}"
        result += "_" if depth else character
        depth += character in "([{"
    return result


def split_outside_brackets(text: str, separator: str) -> list[str]:
    cuts = [-len(separator), *(match.start() for match in re.finditer(re.escape(separator), blanked(text))), len(text)]
    return [text[begin + len(separator):end].strip() for begin, end in zip(cuts, cuts[1:])]


def is_null_test(term: str, below: str) -> bool:
    """Tells whether the term only tests a pointer, an iterator, an optional or a status."""
    if re.fullmatch(r".* [=!]= (nullptr|\S+end\(\)|\S+npos)|!?\S+(\.|->)(ok|has_value)\(\)", blanked(term)):
        return "&&" not in blanked(term)
    name = re.fullmatch(r"!?([\w.>-]+)", term)
    return bool(name and re.search(r"\*(std::move\()?{0}\b|\b{0}->".format(re.escape(name[1])), below))


def with_switch(line: str, below: str, number: int) -> str | None:
    """Returns the line with that switch, or None if it is no guard that counts. Tests for null beside other terms stay in force."""
    match = re.match(r"\s*if \(_+\) (?=(return\b.*|continue|break);)", blanked(line.split("  //")[0]))
    if not match or "NORN_PLANTED" in line:
        return None
    begin, end = line.index("(") + 1, match.end() - 2
    *initializer, condition = split_outside_brackets(line[begin:end], ";")
    if " = " in blanked(condition):
        return None
    terms = [condition] if "?" in blanked(condition) else split_outside_brackets(condition, "||")
    switched = [term if is_null_test(term, below) else f"(({term}) && !Mutant({number}))" for term in terms]
    return None if switched == terms else line[:begin] + "; ".join([*initializer, " || ".join(switched)]) + line[end:]


def sources(root: Path, places: Sequence[str]) -> list[str]:
    names = sorted(str(path.relative_to(root)) for folder in ("engine", "net") for path in (root / folder).rglob("*.cc"))
    return [name for name in names if name.startswith(tuple(places)) and not re.search(r"(_test|_fuzz|_bench|testing)\.cc", name)]


def add_switches(name: str, text: str, guards: list[Guard]) -> str:
    """Returns the source with a switch in each guard, and appends these to `guards`."""
    lines = text.split("\n")
    for index, line in enumerate(lines):
        if switched := with_switch(line, "\n".join(lines[index:index + 25]), len(guards) + 1):
            guards.append(Guard(len(guards) + 1, name, index + 1, line.strip()))
            lines[index] = switched
    return "\n".join(lines)


def instrument(copy: Path, places: Sequence[str]) -> list[Guard]:
    """Copies the sources of HEAD, and gives each guard a switch."""
    copy.mkdir(parents=True, exist_ok=True)
    archive = subprocess.check_output(["git", "-C", ROOT, "archive", "HEAD", "engine", "net"])
    subprocess.run(["tar", "-x", "-C", copy], input=archive, check=True)
    guards: list[Guard] = []
    for name in sources(copy, places):
        (copy / name).write_text(add_switches(name, (copy / name).read_text(), guards))
    (copy / "mutant.h").write_text(HEADER % (len(guards) + 1))
    return guards


def build(folder: Path, copy: Path, files: set[str], simulator: Path) -> None:
    """Compiles the units that have guards, and links them ahead of the libraries of that build folder."""
    objects: list[str] = []
    compiler = ""
    for unit in json.loads((folder / "compile_commands.json").read_text()):
        source = Path(unit["file"])
        grouped = source.parent.name == "together"
        parts = re.findall(r'"(.*)"', source.read_text()) if grouped else [os.path.relpath(source, ROOT)]
        if files.isdisjoint(parts):
            continue
        objects.append(str(copy / f"{len(objects)}.o"))
        swap = {f"-I{ROOT}": f"-I{copy}", "-O2": "-O1", "-g1": "-g0", "-Werror": "-w"}
        words = [swap.get(word, word) for word in shlex.split(unit["command"])]
        compiler = words[0]
        subprocess.run([*words[:words.index("-o")], "-include", str(copy / "mutant.h"), "-o", objects[-1], "-c",
                        str(source if grouped else copy / parts[0])], cwd=copy, check=True)
    rule = re.search(r"^build norn-sim: \S+ (.*?) \|.*\n((?:  .*\n)+)", (folder / "build.ninja").read_text(), re.M)
    if not rule or not objects:
        sys.exit(f"{folder} is no build of norn-sim from {ROOT}")
    link = dict(line.strip().split(" = ", 1) for line in rule[2].splitlines())
    def arguments(text: str) -> list[str]:
        return [word if word[0] in "-/" else str(folder / word) for word in text.split()]
    # The linker may still take a unit's original from its library, for an inline function. The first definition wins.
    subprocess.run([compiler, "-Wl,-S", "-Wl,--allow-multiple-definition", "-o", str(simulator), *arguments(link["LINK_FLAGS"]),
                    *arguments(rule[1]), *objects, *arguments(link["LINK_LIBRARIES"])], cwd=copy, check=True)


# ---- runs ----

def cpu_s() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def explore(simulator: Path, *options: str) -> str:
    return subprocess.run([simulator, "explore", *options], env={**os.environ, "NORN_MUTANT": "0"}, capture_output=True, text=True,
                          check=False).stdout


def play(simulator: Path, choice: list[str], mutant: int = 0) -> Run:
    scenario, limit_s = simulator.with_name("scenario.toml"), MUTANT_RUN_CPU_S if mutant else CLEAN_RUN_CPU_S
    scenario.write_text(explore(simulator, "--print", *choice))
    def set_limits() -> None:
        for what, most in (resource.RLIMIT_CPU, limit_s), (resource.RLIMIT_CORE, 0), (resource.RLIMIT_DATA, 8 << 30):
            resource.setrlimit(what, (most, most))
    done = subprocess.run([simulator, "run", scenario], env={**os.environ, "NORN_MUTANT": str(mutant)}, cwd=simulator.parent,
                          capture_output=True, errors="replace", preexec_fn=set_limits, check=False)
    check, digest = re.search(r"FAIL check=(\S+)", done.stdout), re.search(r"hash=(\w+)", done.stdout)
    too_slow = -done.returncode in (signal.SIGKILL, signal.SIGXCPU)
    failure = "" if done.returncode == 0 else "cpu_limit" if too_slow else check[1] if check else "crash"
    return Run(choice, failure, digest[1] if digest else "", {int(n) for n in re.findall(r"^guard (\d+)$", done.stderr, re.M)})


def drawn_choices(rng: random.Random) -> Iterator[list[str]]:
    seed = rng.randrange(10**6, 10**9)
    while True:
        seed += 1
        if seed % 16:  # the others need an earlier release
            yield ["--seeds", f"{seed}..{seed}"]


def sweep_choices(simulator: Path, rng: random.Random) -> Iterator[list[str]]:
    """Takes the operations in turn, each with a drawn variant and seed, and some of its steps and faults."""
    usage = explore(simulator, "--help")
    def names(option: str) -> list[str]:
        listed = re.search(rf"{option} .*?\(repeatable\): ([\w, -]+)", usage, re.S)
        return listed[1].split(", ") if listed else sys.exit(f"norn-sim explore --help lists no names for {option}")
    while True:
        for operation in rng.sample(names("--operation"), len(names("--operation"))):
            seed = rng.randrange(1, 10**9)
            case = ["--sweep", "--operation", operation, "--variant", rng.choice(names("--variant")), "--seeds", f"{seed}..{seed}"]
            steps = len(explore(simulator, "--list", *case).splitlines())
            for _ in range(SWEEP_RUNS_OF_A_CASE):
                yield [*case, "--fault", rng.choice(names("--fault")), "--step", str(rng.randint(1, max(steps, 1)))]


def play_for(simulator: Path, choices: Iterator[list[str]], length_s: float) -> list[Run]:
    until, runs = cpu_s() + length_s, []
    while cpu_s() < until:
        runs.append(play(simulator, next(choices)))
    return runs


def replays_for(guard: Guard, runs: Sequence[Run], rng: random.Random) -> list[Run]:
    """Returns some of the runs in which the guard was true. Those of the sweep come first, since they are shorter."""
    chosen = []
    for of_sweep in True, False:
        fitting = [run for run in runs if guard.number in run.true_guards and run.of_sweep() == of_sweep]
        chosen += rng.sample(fitting, min(REPLAYS_OF_A_KIND, len(fitting)))
    return chosen


def try_mutant(simulator: Path, guard: Guard, runs: Sequence[Run]) -> None:
    until, same_events = cpu_s() + MUTANT_CPU_S, True
    for run in runs:
        replay = play(simulator, run.choice, guard.number)
        if replay.failure:
            guard.verdict, guard.detail = "killed", f"{replay.failure}: explore {shlex.join(run.choice)}"
            return
        same_events &= replay.digest == run.digest
        if cpu_s() > until:
            break
    guard.verdict, guard.detail = ("survived", "no event changed" if same_events else "") if runs else ("never true", "")


def shares(guards: Sequence[Guard], runs: Sequence[Run]) -> tuple[float, float]:
    """Returns the share of all guards that were never true, and the share of the tried ones that were killed."""
    true = set().union(*(run.true_guards for run in runs))
    verdicts = collections.Counter(guard.verdict for guard in guards if guard.verdict)
    return sum(guard.number not in true for guard in guards) / len(guards), verdicts["killed"] / max(verdicts.total(), 1)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", required=True, help="any text, such as the commit's hash")
    parser.add_argument("--build", type=Path, default=ROOT / "build/release", help="has norn-sim (default build/release)")
    parser.add_argument("--out", type=Path, default=ROOT / "build/mutants", help="(default build/mutants)")
    parser.add_argument("--place", action="append", help="only sources whose path begins so (repeatable)")
    parser.add_argument("--count", type=int, help="try so many guards (default: all)")
    parser.add_argument("--for", dest="length_s", type=float, default=float("inf"), help="try no further guard after so many seconds")
    parser.add_argument("--clean-cpu", type=float, default=480, help="CPU seconds of the runs without a mutant (default 480)")
    parser.add_argument("--require", action="store_true",
                        help=f"fail unless at most {NEVER_TRUE_MAX:.0%}% are never true, and at least {KILLED_MIN:.0%}% are killed")
    return parser.parse_args()


def main() -> None:
    arguments = parse_arguments()
    until, rng, out = time.monotonic() + arguments.length_s, random.Random(arguments.seed), arguments.out.resolve()
    simulator, guards = out / "norn-sim", instrument(out / "sources", arguments.place or PLACES)
    build(arguments.build.resolve(), out / "sources", {guard.file for guard in guards}, simulator)
    played = [run for choices in (drawn_choices(rng), sweep_choices(simulator, rng))
              for run in play_for(simulator, choices, arguments.clean_cpu / 2)]
    failed = [run for run in played if run.failure not in ("", "cpu_limit")]
    for run in failed:
        print(f"without a mutant, explore {shlex.join(run.choice)} fails {run.failure}", flush=True)
    runs = [run for run in played if not run.failure]
    for guard in rng.sample(guards, len(guards))[:arguments.count]:
        if time.monotonic() > until:
            break
        try_mutant(simulator, guard, replays_for(guard, runs, rng))
        print(f"{guard.file}:{guard.line}: {guard.verdict} {guard.detail}\n    {guard.text}", flush=True)
    true = set().union(*(run.true_guards for run in runs))
    (out / "result.json").write_text(json.dumps([{**dataclasses.asdict(guard), "true": guard.number in true} for guard in guards], indent=1))
    for folder in sorted({os.path.dirname(guard.file) for guard in guards}):
        own = [guard for guard in guards if os.path.dirname(guard.file) == folder]
        print("{:24} {:4} guards, {:4.0%} never true, {:4.0%} of those tried killed".format(folder, len(own), *shares(own, runs)))
    never_true, killed = shares(guards, runs)
    print(f"{len(guards)} guards, {never_true:.0%} never true in {len(runs)} runs; {sum(bool(guard.verdict) for guard in guards)} tried, "
          f"{killed:.0%} killed (the aims: at most {NEVER_TRUE_MAX:.0%} never true, at least {KILLED_MIN:.0%} killed)")
    sys.exit(1 if failed or (arguments.require and (never_true > NEVER_TRUE_MAX or killed < KILLED_MIN)) else 0)


if __name__ == "__main__":
    main()
