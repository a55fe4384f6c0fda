"""What norn-sim writes can be played: the plan of a seed gives the run of that seed, and a minimised failure fails alike."""

import glob
import os
import re
import subprocess

from determinism import runs

PLANNED = (("scenarios/smoke.toml", 7), ("scenarios/durability/failing_disk.toml", 5), ("scenarios/replication/roles.toml", 3))
SMALL_FAULTS_MAX = 5
SEEDS_TRIED = 400
SEEDS_AT_ONCE = 50


def norn_sim(build, *words):
    return subprocess.run([f"build/{build}/norn-sim", *map(str, words)], capture_output=True, text=True, check=False,
                          stdin=subprocess.DEVNULL)


def check_of(text):
    """The check that the last run of `text` failed; None if it passed; "?" if there is no run."""
    results = re.findall(r"^seed=.* result=(pass|FAIL check=(\S+))$", text, re.M)
    if not results:
        return "?"
    return results[-1][1] or None


def plans_replay(out):
    problems = []
    for number, (scenario, seed) in enumerate(PLANNED):
        path = f"build/ci/plan-{number}.toml"
        planned = norn_sim("release", "plan", scenario, "--seed", seed)
        with open(path, "w", encoding="utf-8") as handle:
            handle.write(planned.stdout)
        drawn, replayed = norn_sim("release", "run", scenario, "--seed", seed), norn_sim("release", "run", path)
        out.write(f"-- {scenario}\n{planned.stderr}{drawn.stdout}{replayed.stdout}{replayed.stderr}\n")
        if planned.stdout.count("[[plan]]") < 3:
            problems.append(f"{scenario}: seed {seed} plans hardly anything")
        if not runs(drawn.stdout) or runs(drawn.stdout) != runs(replayed.stdout):
            problems.append(f"{scenario}: seed {seed} and its plan are not the same run")
    return problems


def corpus():
    """The minimised failures, as (planted mistake, path): scenarios/regress/ID.STORY.toml."""
    return [(os.path.basename(path).split(".", maxsplit=1)[0], path) for path in sorted(glob.glob("scenarios/regress/*.toml"))]


def corpus_passes(build, out):
    """What once failed passes: each with its own seed."""
    problems = [] if corpus() else ["there is no corpus"]
    for _, path in corpus():
        played = norn_sim(build, "run", path)
        out.write(f"-- {path}\n{played.stdout}{played.stderr}")
        if played.returncode != 0:
            problems.append(f"{path} fails {check_of(played.stdout)}")
    return problems


def fails_as_planted(plant, path, checks, out):
    """Whether the run of `path` fails one of `checks` with the mistake. Its own seed first: another change of the engine may have
    made that a different run, and then one of the first seeds has to fail, and to pass without the mistake."""
    played = norn_sim("plants", "run", path, "--plant", plant)
    out.write(f"-- {path}\n{played.stdout}{played.stderr}")
    if ("crash" if played.returncode < 0 else check_of(played.stdout)) in checks:
        return True
    for first in range(1, SEEDS_TRIED, SEEDS_AT_ONCE):
        played = norn_sim("plants", "run", path, "--seeds", f"{first}..{first + SEEDS_AT_ONCE - 1}", "--jobs", 2, "--plant", plant)
        for seed, check in re.findall(r"^seed=(\d+) .* result=FAIL check=(\S+)$", played.stdout, re.M):
            if check in checks and check_of(norn_sim("plants", "run", path, "--seed", seed).stdout) is None:
                out.write(f"seed {seed} fails in place of its own\n")
                return True
    return False


def corpus_fails_planted(out):
    """... and fails with its mistake, by the check that its row names."""
    rows = [line.split("\t") for line in norn_sim("plants", "plants").stdout.splitlines()]
    checks = {row[0]: row[1].split(" or ") for row in rows}
    # A name that is no planted mistake is a bug that was real, and is mended.
    return [f"{path} no longer fails with {plant}" for plant, path in corpus()
            if plant in checks and not fails_as_planted(plant, path, checks[plant], out)]


def failure_minimises(plant, scenario, check, out):
    """Of a mistake planted in the build `plants`. `check`: what it fails; any of several, with " or " between."""
    path = f"build/ci/small-{plant}.toml"
    found = norn_sim("plants", "run", scenario, "--seeds", "1..200", "--first-failure", "--plant", plant)
    seed = re.findall(r"^seed=(\d+) .* result=FAIL", found.stdout, re.M)
    if not seed:
        return [f"{plant} fails no seed of {scenario}"]
    small = norn_sim("plants", "minimise", scenario, "--seed", seed[0], "--plant", plant, "--out", path)
    out.write(f"-- {plant}, seed {seed[0]}\n{small.stderr}\n")
    if small.returncode != 0:
        return [f"{plant}: minimise ended with {small.returncode}"]
    with open(path, encoding="utf-8") as handle:
        text = handle.read()
    out.write(text)
    faults, problems = text.count("[[plan]]"), []
    if faults > SMALL_FAULTS_MAX:
        problems.append(f"{plant}: {faults} faults are left, more than {SMALL_FAULTS_MAX}")
    again, without = norn_sim("plants", "run", path, "--plant", plant), norn_sim("plants", "run", path)
    if check_of(again.stdout) not in check.split(" or "):
        problems.append(f"{plant}: what is left fails {check_of(again.stdout)} instead of {check}")
    if check_of(without.stdout) is not None:
        problems.append(f"{plant}: what is left fails {check_of(without.stdout)} without the mistake")
    return problems
