#!/usr/bin/env python3
"""The stages of ci/test, in order: what each builds, runs and counts. Logs of every step stay under build/ci."""

import argparse
import functools
import glob
import os
import shlex
import signal
import subprocess
import sys
import time

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import determinism
import fuzz_seeds
import fuzzing
import pages
import peer_versions
import process_plan
import release_engines
import replay
import steps
import tiers
import tree
from steps import SANITIZER_ENV
from tiers import Tier

SMOKE = "scenarios/smoke.toml"
# The rungs where threads meet; ThreadSanitizer has nothing to find in the others.
TSAN_RUNGS = ["engine/fiber", "engine/compression", "engine/exec", "engine/node", "net", "server"]
# Process tests that ThreadSanitizer watches besides the loads of stage_tsan: what endpoints, metering, defragmentation, slot moves and
# persistence share between threads.
TSAN_PROCESS_TESTS = ["scaling_test.py", "endpoint*_test.py", "metering_test.py", "large_memory_test.py", "open_slots_test.py", "saved_copies_test.py",
                      "write_pause_test.py"]
# Their tests simulate whole nodes and clusters, too slowly for ci/test under sanitizers: the stage units runs them without, thorough with.
SIMULATING_RUNGS = ["engine/cluster", "scenarios"]
# Stories of which the stage debug plays a seed, so that sanitizers see elections, replication and logs too.
SANITIZED_STORIES = ["scenarios/cluster/single_failover.toml", "scenarios/cluster/reshard_quorum.toml", "scenarios/replication/links.toml",
                     "scenarios/durability/rewrite_under_load.toml", "scenarios/sync/sync_restarts.toml"]
# Planted mistakes whose failures are made small, with what they fail.
MINIMISED = (("B41", "scenarios/durability/aof_always.toml", "durable_prefix"),
             ("B45", "scenarios/replication/links.toml", "same_history_same_data or continue_along_history"),
             ("B28", "scenarios/cluster/late_claims.toml", "backed_promotions"))
# They need only Python, and no tool whose verdict depends on its version.
QUICK_CHECKS = ("house", "includes", "sizes", "tests", "options", "citations", "plants", "old_lists", "abi", "version")


def preset_dir(preset):
    return os.path.join("build", preset)


def configure(run, preset):
    return run.step(f"configure {preset}", ["cmake", "--preset", preset, "-DNORN_TESTS=ON"], quiet=True)


def build(run, preset, *targets):
    if not configure(run, preset):
        return False
    return run.step(f"build {preset}" + (": " + " ".join(targets) if 0 < len(targets) <= 3 else ""),
                    ["ninja", "-C", preset_dir(preset), f"-j{run.jobs}", *targets], limit_s=4800, advisory=True)


def fixed_layout(preset):
    """What a program of the preset is run by: the thread sanitizer needs a fixed address layout."""
    return steps.without_aslr() if preset == "tsan" else []


def tested_rungs(pattern="*_test.cc"):
    folders = [path.split("/") for top in ("engine", "net", "sim", "faults", "scenarios", "server")
               for path in glob.glob(f"{top}/**/{pattern}", recursive=True)]
    return sorted({"/".join(parts[:2]) if parts[0] == "engine" else parts[0] for parts in folders})


def unit_targets(rungs):
    return [rung.replace("/", "_") + "_test" for rung in rungs]


def unit_tests(run, preset, rungs=(), gentle=False):
    """Runs those of all rungs, or of some."""
    only = [word for rung in rungs for word in ("--only", rung)]
    run.step(f"unit tests, {preset}", fixed_layout(preset) + [sys.executable, "ci/stages/unit_tests.py", "--jobs", str(run.jobs), *only, preset_dir(preset)],
             parse=steps.last_counts, env=SANITIZER_ENV, limit_s=7200, gentle=gentle)


def process_tests(run, preset, *patterns, **env):
    """Runs ci/process, or some of its files, against the server of one build."""
    server = os.path.join(tree.ROOT, preset_dir(preset), "norn-server")
    # A file mostly waits, and uses a fifth of a core. Its tests have deadlines, so half of the CPU stays free. Sanitizers need all of it.
    jobs = 2 * run.jobs if preset == "release" else 1
    run.step(f"real processes, {preset} server, " + (patterns[0] if len(patterns) == 1 else f"{len(patterns) or 'all'} files"),
             fixed_layout(preset) + [sys.executable, "ci/stages/process_tests.py", "--jobs", str(jobs), *patterns],
             parse=steps.last_counts, limit_s=3000,
             env={**SANITIZER_ENV, "NORN_SERVER": server, "NORN_LONG": "1" if run.long else "0",
                  "NORN_FULL": "1" if run.tier == Tier.FULL else "0",
                  "NORN_APPLICATIONS": "1" if run.tier == Tier.FULL else "0", **env})


def simulate(run, preset, scenario, seeds, jobs=None):
    run.step(f"norn-sim {scenario}, seeds {seeds}, {preset}",
             [f"{preset_dir(preset)}/norn-sim", "run", scenario, "--seeds", seeds, "--jobs", str(jobs or run.jobs)],
             parse=steps.simulation_counts, env=SANITIZER_ENV, limit_s=14400 if run.long else 1800)


def tested_script_folders() -> list[str]:
    """The folders of ci whose scripts have tests. Those of ci/process test the server, in a stage of their own."""
    return sorted({os.path.dirname(path) for path in glob.glob("ci/*_test.py") + glob.glob("ci/*/*_test.py")} - {"ci/process"})


def stage_checks(run):
    """layers, sizes, tests that assert, READMEs; --gate: format, linters and types, workflows, the site, and the tests of the scripts"""
    def checks(*names):
        return [functools.partial(run.step, f"check {name}", [sys.executable, f"ci/checks/check_{name}.py"]) for name in names]
    if run.tier == Tier.QUICK:
        run.together(checks(*QUICK_CHECKS))
        return
    run.together([*checks(*QUICK_CHECKS, "format", "workflows"),
                  functools.partial(run.step, "the manual's site", ["ci/site"]),
                  *(functools.partial(run.step, f"the tests of {folder}",
                                      [sys.executable, "-m", "unittest", "discover", "-s", folder, "-p", "*_test.py"], parse=steps.unittest_counts)
                    for folder in tested_script_folders()),
                  functools.partial(run.step, "check lint, new files", [sys.executable, "ci/checks/check_lint.py", "--new"], limit_s=3600)])


def stage_lint(run):
    """clang-tidy on every C++ file newer than 0.1.0 that has not passed yet; the stage `checks` lints only what changed since the last release"""
    run.step("check lint", [sys.executable, "ci/checks/check_lint.py"], limit_s=3600)


def stage_release(run):
    """release build of norn-server and norn-sim with gcc; symbols of the libraries; --gate: no compiler warning"""
    if build(run, "release", "norn-server", "norn-sim"):
        if run.tier >= Tier.GATE:
            run.step("check warnings", [sys.executable, "ci/checks/check_warnings.py", preset_dir("release"), "norn-server", "norn-sim"])
        run.step("check symbols", [sys.executable, "ci/checks/check_symbols.py", preset_dir("release")])


def builds_ahead(run, stages):
    """The command that builds what these stages need."""
    def ninja(preset, targets):
        return ["ninja", "-C", preset_dir(preset), f"-j{run.jobs}", *targets] if configure(run, preset) else ["true"]
    builds = {"release": lambda: ninja("release", ["norn-server", "norn-sim"]),
              "units": lambda: ninja("release", unit_targets(release_rungs(run.tier))),
              "simulate": lambda: releases_command(run) if run.tier == Tier.FULL else ["true"],
              "debug": lambda: ninja("debug", debug_targets()), "tsan": lambda: ninja("tsan", tsan_targets())}
    # With the trap the shell waits for an interrupted build, whose CPU time would otherwise not be counted.
    return ["sh", "-c", " && ".join(["trap 'exit 130' INT", *(shlex.join(argv()) for stage, argv in builds.items() if stage in stages)])]


def stage_process(run):
    """a sample of the tests of the release server as a real process; --gate: all files; --full: with applications and newer peers"""
    if build(run, "release", "norn-server", "norn-sim"):
        with run.building_ahead(builds_ahead(run, set(run.names) - {"release"})):  # these tests mostly wait
            process_tests(run, "release", *(process_plan.SAMPLE if run.tier == Tier.QUICK else ()),
                          **(peer_versions.environment(run) if run.tier == Tier.FULL else {}))


def kubernetes(run: steps.Run, *arguments: str) -> bool:
    """Runs ci/kubernetes with the release server, or counts a skip. Returns False if it fails."""
    probe = subprocess.run(["ci/kubernetes", "--can-run"], capture_output=True, text=True, check=False)
    if probe.returncode == 77:
        run.skip("ci/kubernetes", probe.stdout.strip())
        return True
    return bool(run.step(" ".join(["ci/kubernetes", *arguments]), ["ci/kubernetes", "--server", "build/release/norn-server", *arguments],
                         parse=steps.last_counts, limit_s=3600 if arguments else 7200))


def stage_kubernetes(run):
    """the Helm chart on a real control plane: install, grow, upgrade and shrink under load; needs root and micromamba"""
    if build(run, "release", "norn-server"):
        kubernetes(run, *([] if run.long else ["--quick"]))


def release_rungs(tier: Tier) -> list[str]:
    return [rung for rung in tested_rungs() if tier >= Tier.GATE or rung not in SIMULATING_RUNGS]


def stage_units(run):
    """unit tests in the release build; --gate: also those of engine/cluster and scenarios, which simulate nodes and clusters"""
    rungs = release_rungs(run.tier)
    if build(run, "release", *unit_targets(rungs)):
        unit_tests(run, "release", rungs)


# Seeds of each story, by its folder or name: as many as all of them together play within the stage's budget. From 100 seeds on a run
# is of record (scenarios/README.md); ci/nightly plays that many.
SEEDS = {"scenarios": 3, "scenarios/cluster": 2, "scenarios/durability": 5, "scenarios/replication": 5, "scenarios/upgrade": 2,
         "scenarios/production": 10, "scenarios/sync": 6, "scenarios/search": 10, "scenarios/elastic": 1, "scenarios/standby": 4,
         "scenarios/cluster/tls.toml": 1, SMOKE: 20,
         **{f"scenarios/sync/sync_{name}.toml": 100 for name in ("off", "expiry", "clean_slots", "windows", "changes")}}
LONG_SEEDS = {"scenarios": 50, "scenarios/cluster": 1000, "scenarios/durability": 2000, "scenarios/replication": 2000,
              "scenarios/upgrade": 1000, "scenarios/production": 2000, "scenarios/sync": 2000, "scenarios/search": 2000,
              "scenarios/standby": 1000, "scenarios/elastic": 200,
              "scenarios/elastic/capacity.toml": 5, "scenarios/production/archive_owners.toml": 300, SMOKE: 1000}
# Only ci/nightly and --long play these. They find no planted mistake, and their first seeds run no line that the other stories miss.
NIGHT_STORIES = {"scenarios/throughput.toml", "scenarios/elastic/capacity.toml", "scenarios/sync/sync_failover.toml",
                 *(f"scenarios/cluster/{name}.toml" for name in (
                     "asymmetric_partition", "clock_steps", "disk_loss", "flapping_link", "k_of_n", "manual_timeout", "old_nodes_k_of_n",
                     "old_nodes_replicas_lost", "primary_and_replica", "regions", "rolling_restarts", "service_level"))}
EXPLORE_SEEDS = "1..300"
SWEEP_SAMPLE = 135  # each fault once in each operation


def seeds_of(scenario, long):
    table = LONG_SEEDS if long else SEEDS
    return table.get(scenario) or table.get(os.path.dirname(scenario)) or table["scenarios"]


def scenario_files():
    """Without the minimised failures (replay.corpus), whose narrow limits fit their own seed only, and the known ones, which still fail."""
    return sorted(path for path in glob.glob("scenarios/**/*.toml", recursive=True)
                  if os.path.dirname(path) not in ("scenarios/regress", "scenarios/known"))


def played_stories(long: bool) -> list[str]:
    return [story for story in scenario_files() if long or story not in NIGHT_STORIES]


def releases_command(run):
    return ["ci/releases", "--jobs", str(run.jobs)]


def build_releases(run):
    """The engines that the stories of scenarios/upgrade load."""
    return run.step("ci/releases", releases_command(run), limit_s=1800)


def campaigns_work(run):
    """One after the other, since they share a folder."""
    import campaigns  # needs python3-yaml, which the quick tier does not install
    run.check("a campaign that was killed goes on", campaigns.goes_on)
    run.check("a campaign groups its failures", campaigns.failures_are_grouped)
    run.check("campaigns of many machines come together", campaigns.parts_come_together)


def pages_open(run):
    run.check("the page of a failing run opens in a browser", pages.page_opens)
    run.check("the page of a run that loses writes opens on the cause", pages.cause_opens)
    run.check("the page of an incident opens in a browser", pages.incident_opens)


def all_explored(code, output):
    """Seeds are left out if kLastRelease in release_names.h is not the last row of ci/releases.txt."""
    return steps.one(code or int("seeds left out" in output), output)


def has_last_release(tier: Tier) -> bool:
    """The full tier builds the engine of the last release, the gate uses it if it is built, and the quick tier does not use it."""
    last = list(release_engines.releases(tree.ROOT).items())[-1]
    return tier == Tier.FULL or (tier == Tier.GATE and release_engines.is_built(tree.ROOT, *last))


def loads_release(scenario: str) -> bool:
    return release_engines.is_loaded_by(tree.read(tree.ROOT, scenario))


def explore(run: steps.Run, upgrades: bool) -> None:
    """Without `upgrades` norn-sim gets a directory that has no engines, so that it does not load an outdated one."""
    run.step(f"norn-sim explore, seeds {EXPLORE_SEEDS}",
             ["build/release/norn-sim", "explore", "--seeds", EXPLORE_SEEDS, "--jobs", "1", "--out", "build/ci/explored"],
             parse=all_explored if upgrades else steps.one, env={} if upgrades else {"NORN_RELEASES": "build/ci/no-releases"})


def sweep_sample(run: steps.Run, mixed: bool) -> None:
    """With `mixed` each start of a node takes the last release or this one. Both samples give their failures the same file names."""
    words = ["explore", "--sweep", *(["--release", "last this"] if mixed else [])]
    run.step(f"norn-sim {shlex.join(words)}, a sample of {SWEEP_SAMPLE} runs",
             ["build/release/norn-sim", *words, "--sample", str(SWEEP_SAMPLE), "--jobs", "1", "--minimise", "0",
              "--out", "build/ci/explored/mixed" if mixed else "build/ci/explored"])


def fault_pairs(run: steps.Run, replication: str) -> None:
    run.step(f"norn-sim explore --exhaustive, two faults, {replication}",
             ["build/release/norn-sim", "explore", "--exhaustive", "--replication", replication, "--jobs", "1"])


def stage_simulate(run):
    """one seed of most scenarios; --gate: more seeds, explore, a sample of the sweep, all pairs of faults, campaigns; --full: upgrades, pages; --long: all scenarios"""
    if not build(run, "release", "norn-sim") or (run.tier == Tier.FULL and not build_releases(run)):
        return
    upgrades = has_last_release(run.tier)
    if run.tier == Tier.GATE and not upgrades:
        run.step("ci/releases --check", [*releases_command(run), "--check"])
        run.skip("the scenarios, the seeds of explore and the sweep that load the last release", f"`{shlex.join(releases_command(run))}` builds its engine")
    tools = [(Tier.FULL, lambda: pages_open(run)), (Tier.GATE, lambda: campaigns_work(run)),
             (Tier.QUICK, lambda: run.check("the minimised failures of scenarios/regress pass", functools.partial(replay.corpus_passes, "release"))),
             (Tier.GATE, lambda: explore(run, upgrades)), (Tier.GATE, lambda: sweep_sample(run, mixed=False)),
             (Tier.GATE, lambda: fault_pairs(run, "async")), (Tier.GATE, lambda: fault_pairs(run, "sync"))]
    if upgrades:
        tools.append((Tier.GATE, lambda: sweep_sample(run, mixed=True)))
    run.together([call for tier, call in tools if run.tier >= tier])
    began, before = time.monotonic(), run.passed + run.failed
    played = {scenario: 1 if run.tier == Tier.QUICK else seeds_of(scenario, run.long)
              for scenario in played_stories(run.long) if upgrades or not loads_release(scenario)}
    run.together([functools.partial(simulate, run, "release", scenario, f"1..{seeds}", jobs=1) for scenario, seeds in played.items()])
    print(f"   {run.passed + run.failed - before} seeds of {len(played)} scenarios in {time.monotonic() - began:.0f} s", flush=True)


def stage_package(run):
    """the Debian package is built and unpacked elsewhere, and its programs run from there; so do the tarball's; the images; licence notices"""
    if not build(run, "release", "norn-server", "norn-sim"):
        return
    packaged = run.step("ci/package --unpack", ["ci/package", "--unpack"], limit_s=900)
    imaged = run.step("ci/image", ["ci/image", "--server", "build/release/norn-server"])
    if packaged and run.step("ci/tarball", ["ci/tarball", *glob.glob("build/package/*.deb")]) and imaged:
        if not run.step("ci/image --sim", ["ci/image", "--sim", *glob.glob("build/package/*.tar.gz")]):
            return
        images = sorted(glob.glob("build/image/*.tar"), key=os.path.getmtime)[-2:]
        run.step("check notices", [sys.executable, "ci/checks/check_notices.py", preset_dir("release"), *images, *glob.glob("build/package/norn_*")])


def failures_minimise(run):
    for plant, scenario, check in MINIMISED:
        run.check(f"a failure of {plant} minimises", functools.partial(replay.failure_minimises, plant, scenario, check))
    run.check("the minimised failures of scenarios/regress fail with their mistakes", replay.corpus_fails_planted)


def stage_plants(run):
    """the simulator finds every planted mistake, passes the same seeds without it, and makes the failure small"""
    if build_releases(run) and run.step("ci/plants", ["ci/plants", "--jobs", str(run.jobs)], parse=steps.plant_counts, limit_s=3600):
        failures_minimise(run)


def sanitized_rungs():
    return [rung for rung in tested_rungs() if rung not in SIMULATING_RUNGS]


def debug_targets():
    return ["norn-server", "norn-sim", *unit_targets(sanitized_rungs()), *fuzzing.targets()]


def abuse(run, preset):
    process_tests(run, preset, "abuse*_test.py")
    process_tests(run, preset, "differential_test.py", NORN_EVENT_LOOP="epoll")  # so that sanitizers see both loops


def stage_debug(run):
    """clang's address and undefined behaviour sanitizers: abuse of the server, unit tests, seeds, a sample of planted mistakes"""
    if not build(run, "debug", *debug_targets()):
        return
    run.together([functools.partial(abuse, run, "debug"), functools.partial(unit_tests, run, "debug", sanitized_rungs(), gentle=True)])
    run.together([functools.partial(run.step, "ci/plants --sample", ["ci/plants", "--sample", "--jobs", "1", "--simulator",
                                                                     "build/debug/norn-sim"], parse=steps.plant_counts, env=SANITIZER_ENV),
                  *(functools.partial(simulate, run, "debug", story, "1..20" if run.long else "1..1", jobs=1)
                    for story in SANITIZED_STORIES)])


def stage_thorough(run):
    """all that the sanitizers can check, in the tests too: every unit test, abuse of the server, smoke seeds"""
    if build(run, "thorough", "norn-server", "norn-sim", *unit_targets(tested_rungs())):
        unit_tests(run, "thorough")
        abuse(run, "thorough")
        simulate(run, "thorough", SMOKE, "1..50")


def stage_determinism(run):
    """equal hashes in two processes and in the builds of both compilers, and from a written plan"""
    if build(run, "release", "norn-sim", "norn-engine") and build(run, "debug", "norn-sim"):
        seeds = "1..100" if run.long else "1..6"
        run.check(f"hashes of seeds {seeds} agree", lambda out: determinism.compare(SMOKE, seeds, run.jobs, out))
        # One without clients that are silent for a second: only the simulator's own engine waits for these without a fiber
        # (engine/env/quiet_stream.h), which costs it other steps.
        run.check("an engine plays alike when it is loaded", lambda out: determinism.loading_changes_nothing(
            "scenarios/durability/aof_always.toml", "1..40", run.jobs, out))
        run.check("a study is the same by one process and by three", determinism.same_by_all_jobs)
        run.check("the plan of a seed is its run", replay.plans_replay)


def tsan_targets():
    return ["norn-server", *unit_targets(rung for rung in tested_rungs() if rung in TSAN_RUNGS)]


def stage_tsan(run):
    """thread sanitizer: unit tests of the directories where threads meet, a mixed load, listeners and commands of every type on 4 threads"""
    if build(run, "tsan", *tsan_targets()):
        unit_tests(run, "tsan", TSAN_RUNGS)
        process_tests(run, "tsan", "mixed_load_test.py", NORN_LOAD_S="60" if run.long else "12")
        for pattern in ("threads_test.py", *TSAN_PROCESS_TESTS):
            process_tests(run, "tsan", pattern)
        process_tests(run, "tsan", "pubsub_test.py", NORN_LOAD_S="60" if run.long else "6")
        if build(run, "release", "norn-sim"):  # which draws the commands
            process_tests(run, "tsan", "drawn_load_test.py", NORN_LOAD_S="120" if run.long else "12",
                          NORN_SIM=os.path.join(tree.ROOT, "build/release/norn-sim"))


def stage_fuzz(run):
    """the fuzz targets, by count, and then each for a while from its saved corpus"""
    targets = fuzzing.targets()
    if not targets or not build(run, "debug", *targets):
        run.fail("fuzz targets exist and build")
        return
    run.together([functools.partial(fuzzing.by_count, run, target) for target in targets])
    if build(run, "release", "norn-server"):
        run.check("fuzzing of values begins with values of every type", fuzz_seeds.made)
    seconds = 600 if run.long else 3
    run.together([functools.partial(fuzzing.by_time, run, target, seconds, seed=0 if run.long else 1) for target in targets])


STAGES = {name[len("stage_"):]: function for name, function in list(globals().items()) if name.startswith("stage_")}


def parse_arguments():
    listing = "\n".join(f"  {name:12} {tiers.lowest_flag(name):8} {stage.__doc__}" for name, stage in STAGES.items())
    parser = argparse.ArgumentParser(prog="ci/test", description="Builds norn and runs a tier of its tests. Each tier includes the one before it.",
                                     epilog="stages, each with the lowest tier that runs it:\n" + listing,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    for tier, text in ((Tier.QUICK, "one build and the quick tests (the default)"), (Tier.GATE, "what a change must pass"),
                       (Tier.FULL, "what a release must pass")):
        parser.add_argument(f"--{tier.name.lower()}", dest="tier", action="store_const", const=tier, help=text)
    parser.add_argument("--long", action="store_true", help="--full with every stage, more seeds, longer fuzzing and load")
    parser.add_argument("--jobs", type=int, default=len(os.sched_getaffinity(0)), help="parallel jobs (default: the cores)")
    parser.add_argument("--only", action="append", choices=STAGES, default=[], metavar="STAGE",
                        help="run this stage (repeatable), as in --full unless a tier is named")
    parser.add_argument("--skip", action="append", choices=STAGES, default=[], metavar="STAGE", help="leave this stage out")
    parser.add_argument("--list", action="store_true", help="list the stages and leave")
    arguments = parser.parse_args()
    if arguments.list:
        print(listing)
        sys.exit(0)
    arguments.tier = tiers.choose(arguments.tier, arguments.long, arguments.only)
    try:
        arguments.stages = tiers.stages(STAGES, arguments.tier, arguments.long, arguments.only, arguments.skip)
    except ValueError as error:
        parser.error(str(error))
    return arguments


def install_packages(run: steps.Run) -> None:
    """Exits if they cannot be installed. Installing mostly waits for the network and the disk, so the release build starts meanwhile."""
    command = ["ci/install", tiers.SECTIONS[run.tier]]
    if subprocess.check_output([*command, "--list"]):
        with run.building_ahead(builds_ahead(run, set(run.names) & {"release"})):
            if subprocess.call(command) != 0:
                sys.exit(1)


def main():
    arguments = parse_arguments()
    os.chdir(tree.ROOT)
    # Ended from outside, it ends the step that runs too, instead of leaving it behind.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    run = steps.Run("build/ci", arguments.jobs, arguments.long, arguments.stages, tier=arguments.tier)
    install_packages(run)
    if "release" in run.names and not configure(run, "release"):  # CMake has named the missing libraries, and every build would fail alike
        sys.exit(run.summary())
    # A stage that runs without the others also does their builds, so the budgets apply to a whole tier only.
    whole = set(run.names) == set(tiers.BUDGETS_MINUTES[run.tier]) and not run.long
    budgets_s = {name: 60 * minutes for name, minutes in tiers.BUDGETS_MINUTES[run.tier].items()} if whole else {}
    for number, name in enumerate(run.names, 1):
        run.stage(number, len(run.names), name, STAGES[name], budgets_s.get(name))
    run.compare_with_budget("all", steps.cpu_s(), sum(budgets_s.values()) or None)
    if run.tier in tiers.LEFT_OUT:
        run.notes.append(tiers.LEFT_OUT[run.tier])
    sys.exit(run.summary())


if __name__ == "__main__":
    main()
