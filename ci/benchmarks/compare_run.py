"""Measures norn beside Valkey, both with default settings, and prints a Markdown table. A failed measurement ends it without a table.

CPU time and resident memory: norn has 16 threads, as on a machine with 16 cores. The servers take 11 turns each. The table has the medians,
and the median of the ratios of neighbouring turns. Small keys get 50 clients of redis-benchmark. No snapshot runs during a measurement.

Faults: each run has a new cluster of three primaries with a replica each, in network namespaces, with default threads. Four clients send
up to 100 writes a second in all to one primary, until it is killed or its host drops all packets. It does not return. Four more clients
keep trying its replica, so no client library adds a delay. The table has the median and the range of 3 runs; the resolution is 0.04 s.
The network has no delay and replicas do not lag, so a loss of 0 with asynchronous replication is no guarantee. A control run of each
server must count at least 100 lost writes: there the primary is first cut off from the other nodes, but not from its clients.

Synchronous replication is `target-sync-replicas 1` in norn, and WAIT 1 after each write in Valkey. The promoted node has no replica:
norn then acknowledges writes with one copy, and Valkey's clients omit WAIT 1, which could not succeed.
"""

import argparse
import json
import os
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from compare_costs import THREADS, Costs, Row
from compare_defaults import Defaults
from harness import NORN, ROOT, is_norn

TRIALS = os.path.join(ROOT, "ci", "trials")
sys.path.append(TRIALS)
from durability_hosts import UNSHARE  # noqa: E402

LOGS, JSON = os.path.join(ROOT, "build", "compare"), os.path.join(ROOT, "build", "compare.json")
PARTS = ("cpu", "memory", "records", "faults")
FAULTS = {"kill": "a killed process", "silent": "a silent host"}
REPLICATION = {"async": "", "sync": ", with synchronous replication (Valkey: `WAIT 1`)"}
RUNS, RUN_TIMEOUT_S = 3, 300
JOBS, JOBS_MAX = 8, 20  # a cluster needs 42 of the kernel's 1,024 ARP entries
PACE_MIN = 0.7  # of the intended write rate, before the fault; on a busier machine the times are too long


class Trial(NamedTuple):
    kind: str
    fault: str
    replication: str
    seed: int


def play(trial: Trial, defaults: Defaults, quick: bool) -> dict[str, float]:
    options = {"target-sync-replicas": "1"} if (trial.kind, trial.replication) == ("norn", "sync") else {}
    directory = os.path.join(LOGS, "-".join(map(str, trial)))
    done = subprocess.run([*UNSHARE, sys.executable, os.path.join(TRIALS, "compare_trial.py"), defaults.path, trial.fault, trial.replication,
                           str(trial.seed), json.dumps(defaults.flags | options), directory],
                          capture_output=True, text=True, check=False, timeout=RUN_TIMEOUT_S)
    if done.returncode != 0:
        raise SystemExit(f"{done.stderr}compare: a run failed with status {done.returncode}; its logs are in {directory}")
    outcome = json.loads(done.stdout)
    defaults.check(outcome.pop("config"), ["cluster-enabled", "protected-mode", "databases", *options])  # a cluster has one database
    sys.stderr.write(f"{os.path.basename(directory)}: {outcome}\n")
    if outcome["pace"] < PACE_MIN and not quick:
        raise SystemExit(f"compare: the machine is too busy: clients reached {outcome['pace']:.0%} of their write rate; try fewer --jobs")
    return dict(outcome)


def fault_rows(programs: dict[str, Defaults], quick: bool, jobs: int) -> Iterator[Row]:
    shutil.rmtree(LOGS, ignore_errors=True)
    trials = [Trial(kind, "control", "async", 1) for kind in programs]
    trials += [Trial(kind, fault, replication, seed + 1) for seed in range(1 if quick else RUNS)
               for replication in REPLICATION for fault in FAULTS for kind in programs]
    with ThreadPoolExecutor(jobs) as pool:
        outcomes = dict(zip(trials, pool.map(lambda trial: play(trial, programs[trial.kind], quick), trials)))

    def samples(fault: str, replication: str, figure: str) -> dict[str, list[float]]:
        return {kind: [outcome[figure] for trial, outcome in outcomes.items() if trial[:3] == (kind, fault, replication)] for kind in programs}
    for replication, how in REPLICATION.items():
        for fault, what in FAULTS.items():
            yield Row(f"time without writes after {what}{how}", "s", samples(fault, replication, "outage_s"), False)
            yield Row(f"acknowledged writes lost after {what}{how}", "", samples(fault, replication, "lost"), False)
    yield Row("control: acknowledged writes lost if the primary is first cut off from the other nodes for 100 writes", "", samples("control", "async", "lost"), False)


def table_line(row: Row) -> str:
    def cell(samples: list[float]) -> str:
        median = statistics.median(samples)
        form = ",.0f" if row.unit in ("", "bytes") or median >= 100 else ".2f" if row.is_cost and median < 10 else ".1f"
        spread = "" if row.is_cost or len(samples) == 1 else f" ({min(samples):{form}} to {max(samples):{form}})"
        return f"{median:{form}} {row.unit}".rstrip() + spread
    ours, theirs = row.samples["norn"], row.samples["valkey"]
    if row.is_cost and min(ours + theirs) <= 0:
        raise SystemExit(f"compare: {row.title}: a sample is not positive: {row.samples}")
    ratio = f"{statistics.median(a / b for a, b in zip(ours, theirs)):.2f}" if row.is_cost else ""
    return f"| {row.title} | {cell(ours)} | {cell(theirs)} | {ratio} |"


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/compare", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--valkey", required=True, metavar="PATH", help="valkey-server")
    parser.add_argument("--norn", default=NORN, metavar="PATH", help="norn-server (default: NORN_SERVER, or that of build/release)")
    parser.add_argument("--quick", action="store_true", help="a tenth of the data, 3 turns and one run of each fault: a test of this command")
    parser.add_argument("--only", action="append", choices=PARTS, help="only this part; may be repeated")
    parser.add_argument("--jobs", type=int, default=JOBS, choices=range(1, JOBS_MAX + 1), metavar="N", help=f"clusters at once (default: {JOBS})")
    args = parser.parse_args()
    paths = {kind: os.path.abspath(shutil.which(path) or parser.error(f"--{kind}: {path} is not a program"))
             for kind, path in (("norn", args.norn), ("valkey", args.valkey))}
    versions = {kind: subprocess.run([path, "--version"], capture_output=True, text=True, check=False).stdout.strip() for kind, path in paths.items()}
    if not is_norn(paths["norn"]) or not versions["valkey"].startswith("Valkey server v="):
        parser.error("--norn must be a file named norn-server, and --valkey a Valkey server")
    os.environ["PATH"] += ":/usr/sbin"  # ip and nft, for an ordinary user
    os.makedirs(os.path.dirname(JSON), exist_ok=True)
    if os.path.exists(JSON):
        os.remove(JSON)  # a failed run must not leave older figures
    began, load, cores = time.monotonic(), os.getloadavg()[0], len(os.sched_getaffinity(0))
    programs = {kind: Defaults(path) for kind, path in paths.items()}
    costs, rows = Costs(programs, args.quick), []
    for part in args.only or PARTS:
        for row in fault_rows(programs, args.quick, args.jobs) if part == "faults" else getattr(costs, part)():
            print(f"{time.monotonic() - began:4.0f} s {table_line(row)}", file=sys.stderr)
            rows.append(row)
    with open(JSON, "w", encoding="utf-8") as out:
        json.dump({"quick": args.quick, "cores": cores, "load_at_start": load, "versions": versions, "rows": [row._asdict() for row in rows]}, out, indent=1)
    title = f"{'QUICK RUN ' if args.quick else ''}on {cores} cores; for CPU time and memory, norn has {THREADS} threads"
    print(f"| {title} | norn | Valkey {versions['valkey'].split()[2].removeprefix('v=')} | norn / Valkey |", "|---|---|---|---|", *map(table_line, rows), sep="\n")


if __name__ == "__main__":
    main()
