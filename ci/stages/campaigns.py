"""norn-sim campaign as a process: killed, it goes on and plays each seed once; failures are grouped, have pages and an exit code; parts of
many machines come together, by the very files that people give to Slurm and Kubernetes."""

import glob
import json
import os
import shutil
import signal
import subprocess
import sys
import time
import xml.etree.ElementTree as ElementTree

import yaml

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import pages
import replay
import tree

FOLDER = "build/ci/campaign"
SEEDS = 6
_FIRST_SEEDS_S = 120  # until some are finished


def _arguments(*stories, seeds=SEEDS):
    return ["campaign", *stories, "--seeds", f"1..{seeds}", "--jobs", "2", "--out", FOLDER]


def _lines():
    try:
        with open(os.path.join(FOLDER, "state"), encoding="utf-8", errors="replace") as handle:
            return [line for line in handle.read().splitlines() if line.startswith("run\t")]
    except FileNotFoundError:
        return []


def _result(folder=FOLDER):
    with open(os.path.join(folder, "result.json"), encoding="utf-8") as handle:
        return json.load(handle)


def goes_on(out):
    """Problems, empty when a campaign that was killed in the midst ends as one that was not."""
    shutil.rmtree(FOLDER, ignore_errors=True)
    stories = ("scenarios/smoke.toml", "scenarios/replication/roles.toml")
    began = time.monotonic()
    with subprocess.Popen(["build/release/norn-sim", *_arguments(*stories)], stdout=out, stderr=out) as process:
        while len(_lines()) < 3 and process.poll() is None and time.monotonic() - began < _FIRST_SEEDS_S:
            time.sleep(0.02)
        process.send_signal(signal.SIGKILL)
    kept = _lines()
    again = replay.norn_sim("release", *_arguments(*stories))
    out.write(again.stdout + again.stderr)
    problems = []
    if not 3 <= len(kept) < 2 * SEEDS:
        problems.append(f"{len(kept)} seeds were finished when it was killed")
    if again.returncode != 0 or f"resuming after {len(kept)} finished seeds" not in again.stderr:
        problems.append(f"it did not go on (exit {again.returncode})")
    seeds = [tuple(line.split("\t")[1:3]) for line in _lines()]
    if len(seeds) != 2 * SEEDS or len(set(seeds)) != len(seeds) or [line for line in kept if line not in _lines()]:
        problems.append(f"{len(seeds)} seeds are in its state, {len(set(seeds))} of them different")
    if _result()["finished"] != 2 * SEEDS or not _result()["complete"]:
        problems.append("result.json counts otherwise")
    return problems


def failures_are_grouped(out):
    """Problems, empty when seeds that fail for one cause are one group, with pages for the first of them."""
    shutil.rmtree(FOLDER, ignore_errors=True)
    os.makedirs(FOLDER)
    story = os.path.join(FOLDER, "story.toml")
    with open(story, "w", encoding="utf-8") as handle:
        handle.write(pages.STORY)
    done = replay.norn_sim("release", *_arguments(story, seeds=4), "--pages", 2)
    out.write(done.stdout + done.stderr)
    if done.returncode != 1:
        return [f"it ended with {done.returncode} although seeds failed"]
    groups, problems = _result()["groups"], []
    if len(groups) != 1 or groups[0]["check"] != "slots_served" or groups[0]["count"] < 2:
        problems.append(f"the groups are {[(group['check'], group['cause'], group['count']) for group in groups]}")
    linked = [run["page"] for group in groups for run in group["runs"] if run["page"]]
    if len(linked) != 2 or not all(os.path.exists(os.path.join(FOLDER, page)) for page in linked):
        problems.append(f"the pages are {linked}")
    index, complaints = pages.opened(os.path.join(FOLDER, "index.html"))
    if complaints or sorted(link.get("href") for link in index.attributes("a")) != sorted(linked):
        problems.append(f"index.html does not lead to them {complaints}")
    merged = replay.norn_sim("release", "campaign", "--merge", FOLDER, "--junit", f"{FOLDER}/junit.xml", "--out", f"{FOLDER}/merged")
    out.write(merged.stdout + merged.stderr)
    if merged.returncode != 1 or _result(f"{FOLDER}/merged")["groups"] != groups:
        problems.append(f"merged, it ended with {merged.returncode} and has other groups")
    if not all(os.path.exists(os.path.join(FOLDER, "merged", page)) for page in linked):
        problems.append("merged, it has lost its pages")
    failures = ElementTree.parse(f"{FOLDER}/junit.xml").getroot().findall(".//failure")
    if len(failures) != 1 or "--seed" not in (failures[0].text or ""):
        problems.append(f"junit.xml has {len(failures)} failures, or no commands")
    strict = replay.norn_sim("release", "campaign", "scenarios/idle.toml", "--seeds", "1..2", "--out", FOLDER, "--fresh", "--require-cover")
    if strict.returncode != 1:
        problems.append(f"--require-cover ended with {strict.returncode} although hardly a mark was passed")
    return problems


MACHINES = "scenarios/tools/campaign/machines"
PARTS = 3


def _seeds(folder):
    with open(os.path.join(folder, "state"), encoding="utf-8", errors="replace") as handle:
        return sorted(tuple(line.split("\t")[1:3]) for line in handle if line.startswith("run\t"))


def _slurm(task, *words, **more):
    """The batch script as Slurm starts it, whatever the length of its array."""
    return subprocess.run([f"{MACHINES}/slurm.sh", *words], capture_output=True, text=True, check=False,
                          env={**os.environ, "SLURM_ARRAY_TASK_ID": str(task), "PARTS": str(PARTS), "OUT": FOLDER, **more})


def _pod(job, index, stories):
    """What the container of a Job runs, with the volume, the image and the size of this test."""
    with open(f"{MACHINES}/kubernetes.yaml", encoding="utf-8") as handle:
        jobs = {one["metadata"]["name"]: one for one in yaml.safe_load_all(handle) if one["kind"] == "Job"}
    container = jobs[job]["spec"]["template"]["spec"]["containers"][0]
    script = container["args"][0]
    for old, new in {"scenarios/cluster/*.toml": stories, "1..100000": f"1..{SEEDS}", "/16": f"/{PARTS}", "/campaign/": FOLDER + "/"}.items():
        script = script.replace(old, new)
    environment = {**os.environ, "JOB_COMPLETION_INDEX": str(index), "PATH": f"{tree.ROOT}/build/release:{os.environ['PATH']}"}
    return subprocess.run([*container["command"], script], capture_output=True, text=True, check=False, env=environment)


def parts_come_together(out):
    """Problems, empty when the parts of three machines are the same campaign as one machine's."""
    stories = "scenarios/smoke.toml scenarios/replication/roles.toml"
    expected = sorted((str(story), str(seed)) for story in range(2) for seed in range(1, SEEDS + 1))
    problems = []
    for system in ("slurm", "kubernetes"):
        shutil.rmtree(FOLDER, ignore_errors=True)
        os.makedirs(FOLDER)
        runs = [_slurm(part, SEEDS=f"1..{SEEDS}", STORIES=stories) if system == "slurm" else _pod("norn-campaign", part, stories)
                for part in range(PARTS)]
        runs.append(_slurm(0, "merge") if system == "slurm" else _pod("norn-campaign-merge", 0, stories))
        for run in runs:
            out.write(run.stdout + run.stderr)
        codes = [run.returncode for run in runs]
        if codes != [0] * (PARTS + 1):
            problems.append(f"{system}: the exit codes are {codes}")
            continue
        sizes = [len(_seeds(part)) for part in sorted(glob.glob(f"{FOLDER}/part-*"))]
        if sizes != [2 * SEEDS // PARTS] * PARTS or _seeds(f"{FOLDER}/all") != expected:
            problems.append(f"{system}: the parts finished {sizes} seeds, together {_seeds(f'{FOLDER}/all')}")
        suites = ElementTree.parse(f"{FOLDER}/junit.xml").getroot()
        if suites.get("failures") != "0" or len(suites) != 2 or int(suites.get("tests", "0")) < 4:
            problems.append(f"{system}: junit.xml says {suites.attrib}")
    return problems + _parts_are_missed(out)


def _parts_are_missed(out):
    """Problems, empty when a merge without one part says so, and its folder can be played to the end."""
    parts = [f"{FOLDER}/part-{part}" for part in range(1, PARTS)]
    merged = replay.norn_sim("release", "campaign", "--merge", *parts, "--seeds", f"1..{SEEDS}", "--out", f"{FOLDER}/two")
    out.write(merged.stdout + merged.stderr)
    missing = 2 * SEEDS // PARTS
    if merged.returncode != 1 or f"{missing} seeds are missing" not in merged.stderr:
        return [f"a merge without one part ended with {merged.returncode}"]
    rest = replay.norn_sim("release", "campaign", "scenarios/smoke.toml", "scenarios/replication/roles.toml", "--seeds", f"1..{SEEDS}", "--out",
                           f"{FOLDER}/two")
    out.write(rest.stdout + rest.stderr)
    played = f"resuming after {2 * SEEDS - missing} finished seeds"
    return [] if rest.returncode == 0 and played in rest.stderr else ["a merged campaign does not go on"]
