"""A seed is the same run everywhere: compares what norn-sim prints in two processes and in builds of both compilers."""

import os
import re
import shutil
import subprocess

BUILDS = ("release", "release", "debug")
_LINE = re.compile(r"^seed=(\d+) (.*?) wall_s=\S+ (.*)$")


def runs(text):
    """{seed: everything a run printed but its wall time}"""
    found = {}
    for line in text.splitlines():
        match = _LINE.match(line)
        if match:
            found[int(match.group(1))] = f"{match.group(2)} {match.group(3)}"
    return found


def first_difference(left, right):
    """The smallest seed on which two sets of runs disagree, a run that is missing included; None when they agree."""
    for seed in sorted(set(left) | set(right)):
        if left.get(seed) != right.get(seed):
            return seed
    return None


def compare(scenario, seeds, jobs, out):
    """Problems, empty when every build gives the same runs. The first differing event of both sides goes to `out`."""
    low, high = (int(bound) for bound in seeds.split(".."))
    reference, problems = None, []
    for index, build in enumerate(BUILDS):
        result = subprocess.run([f"build/{build}/norn-sim", "run", scenario, "--seeds", seeds, "--jobs", str(jobs)],
                                capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL)
        out.write(f"-- {build}, process {index}\n{result.stdout}{result.stderr}\n")
        found = runs(result.stdout)
        if sorted(found) != list(range(low, high + 1)):
            problems.append(f"{build}: {len(found)} runs instead of {high - low + 1} (exit {result.returncode})")
            continue
        if reference is None:
            reference = found
        seed = first_difference(reference, found)
        if seed is not None:
            problems.append(f"seed {seed} differs between {BUILDS[0]} and {build} (process {index}):\n"
                            f"  {reference.get(seed)}\n  {found.get(seed)}")
            out.write(_differing_event(scenario, seed, build))
    return problems


LOADED = "build/ci/loaded"


def loading_changes_nothing(scenario, seeds, jobs, out):
    """Problems, empty when nodes run alike by the simulator's own engine and by the same one from two shared objects."""
    for name in ("one", "two"):
        os.makedirs(f"{LOADED}/{name}", exist_ok=True)
        shutil.copy("build/release/norn-engine.so", f"{LOADED}/{name}/norn-engine.so")
    with open(scenario, encoding="utf-8") as file:
        text = file.read()
    # Only the simulator's own engine reads input that arrives while a command waits (engine/env/quiet_stream.h), and `typed` has
    # commands that wait. So each of the two is played without the other.
    stories = [re.sub(r"^pipeline = .*\n", "pipeline = 1\n", text, flags=re.M), re.sub(r"^typed = .*\n", "", text, flags=re.M)]
    return [problem for story in stories for problem in _differences_when_loaded(story, seeds, jobs, out)]


def _differences_when_loaded(text, seeds, jobs, out):
    played = {}
    for engines in ("this this", "one two"):  # each life of a node takes one of these
        copy = f"{LOADED}/{engines.split()[0]}.toml"
        with open(copy, "w", encoding="utf-8") as file:
            # A loaded engine gets no allocator (engine/env/allocator.h), so it never defragments.
            # Nor are its executors metered (engine/env/metered_executor.h), so none spins, and an idle one skips no rounds. With hz 1
            # there are none to skip.
            options = f'spins = false\n[node.options]\nrelease = "{engines}"\nactivedefrag = "no"\nhz = 1\n'
            file.write(text.replace("[node.options]\n", options, 1))
        result = subprocess.run(["build/release/norn-sim", "run", copy, "--seeds", seeds, "--jobs", str(jobs)], capture_output=True,
                                text=True, check=False, stdin=subprocess.DEVNULL, env={**os.environ, "NORN_RELEASES": LOADED})
        out.write(f"-- engines: {engines}\n{result.stdout}{result.stderr}\n")
        played[engines] = runs(result.stdout)
    own, loaded = played.values()
    seed = first_difference(own, loaded)
    if not own or "[node.options]" not in text:
        return ["no run"]
    return [] if seed is None else [f"seed {seed} differs: {own.get(seed)} and {loaded.get(seed)}"]


def same_by_all_jobs(out):
    """`norn-sim failover` prints the same lines, its last (time and memory) aside, whoever plays its seeds."""
    words = ["build/release/norn-sim", "failover", "--shards", "3", "--how", "killed", "--seeds", "1..7", "--each"]
    texts = []
    for jobs in ("1", "3"):
        result = subprocess.run([*words, "--jobs", jobs], capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL)
        out.write(f"-- failover, {jobs} processes\n{result.stdout}{result.stderr}\n")
        texts.append((result.returncode, result.stdout.splitlines()[:-1]))
    if texts[0] != texts[1]:
        return ["one process and three print different lines"]
    return [] if len(texts[0][1]) == 13 else [f"{len(texts[0][1])} lines instead of 13"]


def _differing_event(scenario, seed, build):
    traces = []
    for side, name in (("a", BUILDS[0]), ("b", build)):
        trace = f"build/ci/determinism-{seed}-{side}.trace"
        subprocess.run([f"build/{name}/norn-sim", "run", scenario, "--seed", str(seed), "--trace", trace],
                       capture_output=True, check=False, stdin=subprocess.DEVNULL)
        traces.append(trace)
    diff = subprocess.run([f"build/{BUILDS[0]}/norn-sim", "diff", *traces], capture_output=True, text=True, check=False)
    return f"first differing event of seed {seed}:\n{diff.stdout}{diff.stderr}\n"
