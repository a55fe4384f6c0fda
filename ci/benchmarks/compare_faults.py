"""The rows of ci/compare about faults: the acknowledged writes that are lost, and the time without writes. ci/trials/compare_trial.py
plays each run."""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from compare_defaults import CLUSTER_SETTINGS, PLAIN_OPTIONS, Defaults
from compare_tables import PLAIN, Row
from harness import ROOT

TRIALS = os.path.join(ROOT, "ci", "trials")
sys.path.append(TRIALS)
from compare_trial import LONE_WRITES  # noqa: E402
from durability_hosts import UNSHARE  # noqa: E402

LOGS = os.path.join(ROOT, "build", "compare")
CLUSTER_FAULTS = {"kill": "a primary is killed", "silent": "a primary's host is lost", "partition": "a primary is cut off from the other nodes"}
FAULTS = {"restart": f"a lone server is killed after {LONE_WRITES:,} writes, and restarts", **CLUSTER_FAULTS}
EQUAL_TIMEOUT_S = 2
EQUAL_OPTIONS = {"appendonly": "yes", "cluster-node-timeout": str(EQUAL_TIMEOUT_S * 1000)}
RUNS, RUN_TIMEOUT_S = 3, 300
PACE_MIN = 0.7  # of the intended write rate, before the fault; on a busier machine the times are too long


class Contestant(NamedTuple):
    defaults: Defaults
    options: dict[str, str]
    waits: bool = False  # a write counts only if WAIT 1 confirms it


Outcomes = dict[str, dict[str, list[dict[str, float]]]]  # by fault and server: the figures of each run


class Faults:
    def __init__(self, programs: dict[str, Defaults], quick: bool, jobs: int) -> None:
        self._norn, self._valkey, self._quick, self._jobs = programs["norn"], programs["valkey"], quick, jobs

    def with_defaults(self) -> Iterator[Row]:
        contestants = {"norn": Contestant(self._norn, {}), "valkey": Contestant(self._valkey, {}), PLAIN: Contestant(self._norn, PLAIN_OPTIONS)}
        outcomes = self._play_all("defaults", FAULTS, contestants)
        if not all(run["lost"] for kind in ("valkey", PLAIN) for run in outcomes["partition"][kind]):
            raise SystemExit("compare: a partition lost no write with asynchronous replication, so the count of lost writes proves nothing")
        for fault, what in FAULTS.items():
            yield _row(f"{what}: acknowledged writes lost", "", outcomes[fault], "lost", True)
            if fault in CLUSTER_FAULTS:
                yield _row(f"{what}: time without writes", "s", outcomes[fault], "outage_s", True)

    def with_equal_settings(self) -> Iterator[Row]:
        contestants = {"norn": Contestant(self._norn, EQUAL_OPTIONS), "valkey": Contestant(self._valkey, EQUAL_OPTIONS, True)}
        outcomes = self._play_all("equal", CLUSTER_FAULTS, contestants)
        how = f"synchronous, timeout of {EQUAL_TIMEOUT_S} s"
        for fault, what in CLUSTER_FAULTS.items():
            yield _row(f"{what}: acknowledged writes lost; {how}", "", outcomes[fault], "lost", False)
            yield _row(f"{what}: time without writes; {how}", "s", outcomes[fault], "outage_s", True)

    def _play_all(self, name: str, faults: dict[str, str], contestants: dict[str, Contestant]) -> Outcomes:
        logs = os.path.join(LOGS, name)
        shutil.rmtree(logs, ignore_errors=True)
        trials = [(fault, kind, seed + 1) for fault in reversed(faults) for seed in range(1 if self._quick else RUNS) for kind in contestants]

        def play(trial: tuple[str, str, int]) -> dict[str, float]:
            fault, kind, seed = trial
            return self._play(contestants[kind], fault, seed, os.path.join(logs, f"{kind}-{fault}-{seed}"))
        outcomes: Outcomes = {fault: {kind: [] for kind in contestants} for fault in faults}
        with ThreadPoolExecutor(self._jobs) as pool:
            for (fault, kind, _), outcome in zip(trials, pool.map(play, trials)):
                outcomes[fault][kind].append(outcome)
        return outcomes

    def _play(self, contestant: Contestant, fault: str, seed: int, directory: str) -> dict[str, float]:
        defaults, options, waits = contestant
        done = subprocess.run([*UNSHARE, sys.executable, os.path.join(TRIALS, "compare_trial.py"), defaults.path, fault,
                               "wait" if waits else "reply", str(seed), json.dumps(defaults.flags | options), directory],
                              capture_output=True, text=True, check=False, timeout=RUN_TIMEOUT_S)
        if done.returncode != 0:
            raise SystemExit(f"{done.stderr}compare: a run failed with status {done.returncode}; its logs are in {directory}")
        outcome = json.loads(done.stdout)
        defaults.check(outcome.pop("config"), [*CLUSTER_SETTINGS, "protected-mode", *options])
        sys.stderr.write(f"{os.path.basename(directory)}: {outcome}\n")
        if fault in CLUSTER_FAULTS and outcome["pace"] < PACE_MIN and not self._quick:
            raise SystemExit(f"compare: the machine is too busy: clients reached {outcome['pace']:.0%} of their write rate; try fewer --jobs")
        return dict(outcome)


def _row(title: str, unit: str, runs: dict[str, list[dict[str, float]]], figure: str, in_readme: bool) -> Row:
    return Row(title, unit, {kind: [run[figure] for run in of_kind] for kind, of_kind in runs.items()}, is_cost=False, in_readme=in_readme)
