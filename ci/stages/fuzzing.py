"""Runs the fuzz targets of the debug build: by count, which does not depend on the machine's speed or on earlier runs, or by time."""

import glob
import os
import shutil
import tempfile

import steps

DIRECTORIES = ("engine", "net", "server", "scenarios")
# KEPT/TARGET/* are seeds of that target. An input that once failed belongs there.
KEPT = "ci/stages/corpus"
# Further seeds.
SEED_GLOBS = {"scenario_file_fuzz": "scenarios/**/*.toml", "log_incident_fuzz": "scenarios/tools/explain/testdata/**/*.log",
              "site_fuzz": "scenarios/tools/whatif/testdata/*.txt", "api_reply_fuzz": "net/services/elastic/kubernetes/testdata/*.http",
              "config_file_fuzz": "server/package/*.conf"}
# The inputs that a run by count executes after its seeds.
INPUTS_DEFAULT = 5000
INPUTS = {"config_file_fuzz": 300, "log_incident_fuzz": 200, "scenario_file_fuzz": 200, "site_fuzz": 200, "stored_graph_fuzz": 500}


def targets() -> list[str]:
    return sorted(os.path.basename(path).removesuffix(".cc") for top in DIRECTORIES
                  for path in glob.glob(f"{top}/**/*_fuzz.cc", recursive=True))


def seeds(target: str) -> list[str]:
    """Returns the files that the target starts from. Raises FileNotFoundError if its glob matches nothing."""
    matches = glob.glob(SEED_GLOBS.get(target, ""), recursive=True)
    if target in SEED_GLOBS and not matches:
        raise FileNotFoundError(f"no seed of {target} matches {SEED_GLOBS[target]}")
    return sorted(matches + glob.glob(f"{KEPT}/{target}/*"))


def _command(target: str, seed: int) -> list[str]:
    return [f"build/debug/{target}", "-rss_limit_mb=2048", "-max_len=4096", "-print_final_stats=1", f"-seed={seed}",
            f"-artifact_prefix=build/ci/{target}-", "-timeout=10"]


def by_count(run: steps.Run, target: str) -> None:
    """The corpus is only in memory. The seeds are passed as a list, since the order of a directory differs between file systems, and
    addresses are not randomized, since libFuzzer's mutations use the operands of comparisons."""
    files, count = seeds(target), INPUTS.get(target, INPUTS_DEFAULT)
    with tempfile.NamedTemporaryFile("w", prefix="norn-seeds-") as listing:
        listing.write(",".join(files))
        listing.flush()
        argv = [*steps.without_aslr(), *_command(target, 1), *([f"-seed_inputs=@{listing.name}"] if files else []), f"-runs={len(files) + count}"]
        run.step(f"{target} for {count} inputs", argv, parse=steps.fuzz_counts, env=steps.SANITIZER_ENV)


def by_time(run: steps.Run, target: str, seconds: int, seed: int = 0) -> None:
    """Continues from the corpus that earlier runs saved under build/ci. seed: 0 draws one."""
    corpus = os.path.join("build", "ci", "corpus", target)
    os.makedirs(corpus, exist_ok=True)
    for sample in seeds(target):
        shutil.copy(sample, corpus)
    argv = [*_command(target, seed), corpus]
    inputs = 0

    def count_inputs(code: int, output: str) -> tuple[int, int]:
        nonlocal inputs
        inputs = steps.fuzz_inputs(output)
        return steps.one(code, output)

    passed = run.step(f"{target} for {seconds} s", [*argv, f"-max_total_time={seconds}"], parse=count_inputs, env=steps.SANITIZER_ENV,
                      limit_s=seconds + 120)
    # How many inputs fit into the time depends on the machine, so a target that had too few runs again, by count.
    if passed and inputs < steps.FUZZ_INPUTS_MIN:
        run.step(f"{target} for {steps.FUZZ_INPUTS_MIN} inputs", [*argv, f"-runs={steps.FUZZ_INPUTS_MIN}"], parse=steps.fuzz_counts,
                 env=steps.SANITIZER_ENV)
