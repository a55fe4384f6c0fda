#!/usr/bin/env python3
"""The stages of ci/test, in order: what each builds, runs and counts. Logs of every step stay under build/ci."""

import argparse
import functools
import glob
import os
import shlex
import shutil
import signal
import sys
import time

import campaigns
import determinism
import fuzz_seeds
import pages
import replay
import steps
import tree

SANITIZER_ENV = {
    "ASAN_OPTIONS": "abort_on_error=0:strict_string_checks=1:detect_stack_use_after_return=0",
    "UBSAN_OPTIONS": "print_stacktrace=1:halt_on_error=1",
    "TSAN_OPTIONS": "halt_on_error=1:second_deadlock_stack=1:history_size=4",
}
SMOKE = "scenarios/smoke.toml"
# The rungs where threads meet; ThreadSanitizer has nothing to find in the others.
TSAN_RUNGS = ["engine/fiber", "engine/shard", "engine/node", "net", "server"]
# Planted mistakes whose failures are made small, with what they fail.
MINIMISED = (("B41", "scenarios/durability/aof_always.toml", "durable_prefix"),
             ("B45", "scenarios/replication/links.toml", "same_history_same_data or continue_along_history"),
             ("B28", "scenarios/cluster/manual_failover.toml", "backed_promotions"))
# What a fuzz target starts from: its corpus begins with these files.
FUZZ_SEEDS = {"scenario_file_fuzz": "scenarios/**/*.toml", "log_incident_fuzz": "scenarios/tools/explain/testdata/**/*.log",
              "config_file_fuzz": "ci/process/conf/*.conf"}


def preset_dir(preset):
    return os.path.join("build", preset)


def configure(run, preset):
    return run.step(f"configure {preset}", ["cmake", "--preset", preset, "-DNORN_TESTS=ON"], quiet=True)


def build(run, preset, *targets):
    configure(run, preset)
    return run.step(f"build {preset}" + (": " + " ".join(targets) if targets else ""),
                    ["ninja", "-C", preset_dir(preset), f"-j{run.jobs}", *targets], limit_s=2400)


def fixed_layout(preset):
    """What a program of the preset is run by: the thread sanitizer needs a fixed address layout."""
    return ["setarch", "-R"] if preset == "tsan" and steps.works(["setarch", "-R", "true"]) else []


def unit_tests(run, preset, rungs=()):
    """Runs those of all rungs, or of some."""
    only = [word for rung in rungs for word in ("--only", rung)]
    run.step(f"unit tests, {preset}", fixed_layout(preset) + [sys.executable, "ci/unit_tests.py", "--jobs", str(run.jobs), *only, preset_dir(preset)],
             parse=steps.last_counts, env=SANITIZER_ENV, limit_s=2400)


def process_tests(run, preset, pattern="*_test.py", **env):
    """Runs ci/process against the server of one build."""
    server = os.path.join(tree.ROOT, preset_dir(preset), "norn-server")
    run.step(f"real processes, {preset} server, {pattern}",
             fixed_layout(preset) + [sys.executable, "ci/process_tests.py", *(["--strict"] if run.strict else []), pattern],
             parse=steps.last_counts, limit_s=1800,
             env={**SANITIZER_ENV, "NORN_SERVER": server, "NORN_LONG": "1" if run.long else "0", **env})


def simulate(run, preset, scenario, seeds):
    run.step(f"norn-sim {scenario}, seeds {seeds}, {preset}",
             [f"{preset_dir(preset)}/norn-sim", "run", scenario, "--seeds", seeds, "--jobs", str(run.jobs)],
             parse=steps.simulation_counts, env=SANITIZER_ENV, limit_s=1800)


def stage_checks(run):
    """layers, format, sizes, tests that assert, READMEs, linters on new files; and the checks themselves on planted violations"""
    for name in ("house", "includes", "format", "sizes", "tests", "options", "citations", "abi"):
        run.step(f"check {name}", [sys.executable, f"ci/check_{name}.py"])
    run.step("check lint, new files", [sys.executable, "ci/check_lint.py", "--new"])
    run.step("the checks find planted violations", [sys.executable, "-m", "unittest", "discover", "-s", "ci", "-p", "*_test.py"],
             parse=steps.unittest_counts)


def stage_lint(run):
    """clang-tidy on every C++ file newer than 0.1.0 that has not passed yet; the stage checks has those of the next release"""
    run.step("check lint", [sys.executable, "ci/check_lint.py"], limit_s=3600)


def stage_release(run):
    """release build of norn-server and norn-sim with gcc, symbols of the libraries; --long: unit tests, which debug runs anyhow"""
    if build(run, "release", *([] if run.long else ["norn-server", "norn-sim"])):
        run.step("check symbols", [sys.executable, "ci/check_symbols.py", preset_dir("release")])
        if run.long:
            unit_tests(run, "release")


# Seeds of each story, by its folder: as many as all of them together play in SIMULATE_S on two cores. From 100 seeds on a run is
# of record (scenarios/README.md); ci/nightly plays that many.
SEEDS = {"scenarios": 3, "scenarios/cluster": 20, "scenarios/durability": 40, "scenarios/replication": 40, "scenarios/upgrade": 12,
         "scenarios/production": 20, "scenarios/sync": 10, SMOKE: 100}
LONG_SEEDS = {"scenarios": 50, "scenarios/cluster": 1000, "scenarios/durability": 2000, "scenarios/replication": 2000,
              "scenarios/upgrade": 1000, "scenarios/production": 2000, "scenarios/sync": 2000, SMOKE: 1000}
SIMULATE_S = 400


def seeds_of(scenario, long):
    table = LONG_SEEDS if long else SEEDS
    return table.get(scenario) or table.get(os.path.dirname(scenario)) or table["scenarios"]


def scenario_files():
    """Without the minimised failures (replay.corpus), whose narrow limits fit their own seed only."""
    return sorted(path for path in glob.glob("scenarios/**/*.toml", recursive=True) if os.path.dirname(path) != "scenarios/regress")


def build_releases(run):
    """The engines that the stories of scenarios/upgrade load."""
    return run.step("ci/releases", ["ci/releases", "--jobs", str(run.jobs)], limit_s=1800)


def stage_simulate(run):
    """a fixed number of seeds of every scenario in virtual time; pages of runs, campaigns"""
    if not build(run, "release", "norn-sim") or not build_releases(run):
        return
    run.check("the page of a failing run opens in a browser", pages.page_opens)
    run.check("the page of an incident opens in a browser", pages.incident_opens)
    run.check("a campaign that was killed goes on", campaigns.goes_on)
    run.check("a campaign groups its failures", campaigns.failures_are_grouped)
    run.check("campaigns of many machines come together", campaigns.parts_come_together)
    began, before, scenarios = time.monotonic(), run.passed + run.failed, scenario_files()
    for scenario in scenarios:
        simulate(run, "release", scenario, f"1..{seeds_of(scenario, run.long)}")
    took_s = time.monotonic() - began
    print(f"   {run.passed + run.failed - before} seeds of {len(scenarios)} scenarios in {took_s:.0f} s", flush=True)
    if took_s > SIMULATE_S and not run.long:
        print(f"   that is longer than the {SIMULATE_S} s that it may take: a slow or busy machine, or too many seeds", flush=True)
    run.check("the minimised failures of scenarios/regress pass", functools.partial(replay.corpus_passes, "release"))
    run.step("scenarios/reached.tsv has every story", [sys.executable, "ci/reached.py", "--names"])


def failures_minimise(run):
    for plant, scenario, check in MINIMISED:
        run.check(f"a failure of {plant} minimises", functools.partial(replay.failure_minimises, plant, scenario, check))
    run.check("the minimised failures of scenarios/regress fail with their mistakes", replay.corpus_fails_planted)


def stage_plants(run):
    """the simulator finds every planted mistake, passes the same seeds without it, and makes the failure small"""
    if build_releases(run) and run.step("ci/plants", ["ci/plants", "--jobs", str(run.jobs)], parse=steps.plant_counts, limit_s=3600):
        failures_minimise(run)


def stage_process(run):
    """the release server as a real process under real clients and tools, and beside redis-server; debug compiles meanwhile"""
    if build(run, "release", "norn-server"):
        # These tests mostly wait. What they leave of the cores goes to the builds that later stages need.
        ahead = {"debug": [], "tsan": tsan_targets()}
        builds = [shlex.join(["ninja", "-C", preset_dir(preset), f"-j{run.jobs}", *targets]) for preset, targets in ahead.items()
                  if preset in run.names and configure(run, preset)]
        with steps.meanwhile(["sh", "-c", " && ".join(builds) or "true"], "build/ci/ahead.log"):
            process_tests(run, "release")


def stage_debug(run):
    """debug build with clang (address and undefined behaviour sanitizers), unit tests, abuse of the server, smoke seeds"""
    if build(run, "debug"):
        unit_tests(run, "debug")
        process_tests(run, "debug", "abuse*_test.py")
        process_tests(run, "debug", "differential_test.py")
        simulate(run, "debug", SMOKE, "1..200" if run.long else "1..10")


def stage_determinism(run):
    """equal hashes in two processes and in the builds of both compilers, and from a written plan"""
    if build(run, "release", "norn-sim", "norn-engine") and build(run, "debug", "norn-sim"):
        seeds = "1..100" if run.long else "1..20"
        run.check(f"hashes of seeds {seeds} agree", lambda out: determinism.compare(SMOKE, seeds, run.jobs, out))
        # One without clients that are silent for a second: only the simulator's own engine waits for these without a fiber
        # (engine/env/quiet_stream.h), which costs it other steps.
        run.check("an engine plays alike when it is loaded", lambda out: determinism.loading_changes_nothing(
            "scenarios/durability/aof_always.toml", "1..40", run.jobs, out))
        run.check("a study is the same by one process and by three", determinism.same_by_all_jobs)
        run.check("the plan of a seed is its run", replay.plans_replay)


def tsan_targets():
    tested = [rung for rung in TSAN_RUNGS if glob.glob(f"{rung}/**/*_test.cc", recursive=True)]
    return ["norn-server", *[rung.replace("/", "_") + "_test" for rung in tested]]


def stage_tsan(run):
    """thread sanitizer: unit tests of the rungs where threads meet, a mixed load, listeners and commands of every type on 4 threads"""
    if build(run, "tsan", *tsan_targets()):
        unit_tests(run, "tsan", TSAN_RUNGS)
        process_tests(run, "tsan", "mixed_load_test.py", NORN_LOAD_S="60" if run.long else "12")
        process_tests(run, "tsan", "pubsub_test.py", NORN_LOAD_S="60" if run.long else "6")
        if build(run, "release", "norn-sim"):  # which draws the commands
            process_tests(run, "tsan", "drawn_load_test.py", NORN_LOAD_S="120" if run.long else "12",
                          NORN_SIM=os.path.join(tree.ROOT, "build/release/norn-sim"))


def fuzz_targets():
    return sorted(os.path.splitext(os.path.basename(path))[0]
                  for folder in ("engine", "net", "scenarios", "server")
                  for path in glob.glob(f"{folder}/**/*_fuzz.cc", recursive=True))


def stage_fuzz(run):
    """each fuzz target of the debug build for a while, from its saved corpus"""
    targets = fuzz_targets()
    if not targets or not build(run, "debug", *targets):
        run.fail("fuzz targets exist and build")
        return
    if build(run, "release", "norn-server"):
        run.check("fuzzing of values begins with values of every type", fuzz_seeds.made)
    seconds = 600 if run.long else 5
    run.together([functools.partial(fuzz, run, target, seconds) for target in targets])


def fuzz(run, target, seconds):
    corpus = os.path.join("build", "ci", "corpus", target)
    os.makedirs(corpus, exist_ok=True)
    for seed in glob.glob(FUZZ_SEEDS.get(target, ""), recursive=True):
        shutil.copy(seed, corpus)
    binary = glob.glob(f"{preset_dir('debug')}/**/{target}", recursive=True)[0]
    run.step(f"{target} for {seconds} s", [binary, corpus, f"-max_total_time={seconds}", "-timeout=10", "-rss_limit_mb=2048",
                                           "-max_len=4096", "-print_final_stats=1",
                                           f"-artifact_prefix=build/ci/{target}-"],
             parse=steps.fuzz_counts, env=SANITIZER_ENV, limit_s=seconds + 120)


STAGES = {name[len("stage_"):]: function for name, function in list(globals().items()) if name.startswith("stage_")}
# A cold run has no time for them: ci/nightly, --long and --only run them. The first two judge the tests and the text, not the product;
# the third needs a build of its own.
NIGHTLY = ("lint", "plants", "tsan")


def parse_arguments():
    listing = "\n".join(f"  {name:12} {stage.__doc__}{' (--long)' if name in NIGHTLY else ''}" for name, stage in STAGES.items())
    parser = argparse.ArgumentParser(prog="ci/test", description="Builds and runs every test of norn.",
                                     epilog="stages:\n" + listing,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--long", action="store_true", help="more seeds, longer fuzzing and load")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="parallel jobs (default: the cores)")
    parser.add_argument("--only", action="append", choices=STAGES, metavar="STAGE", help="run this stage (repeatable)")
    parser.add_argument("--skip", action="append", choices=STAGES, default=[], metavar="STAGE", help="leave this stage out")
    parser.add_argument("--list", action="store_true", help="list the stages and leave")
    arguments = parser.parse_args()
    if arguments.list:
        print(listing)
        sys.exit(0)
    return arguments


def main():
    arguments = parse_arguments()
    os.chdir(tree.ROOT)
    # Ended from outside, it ends the step that runs too, instead of leaving it behind.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    usual = [name for name in STAGES if arguments.long or name not in NIGHTLY]
    names = [name for name in STAGES if name in (arguments.only or usual) and name not in arguments.skip]
    run = steps.Run("build/ci", arguments.jobs, arguments.long, names)
    for number, name in enumerate(names, 1):
        run.stage(number, len(names), name, STAGES[name])
    sys.exit(run.summary())


if __name__ == "__main__":
    main()
