"""Measures norn beside Valkey, with default settings unless stated, and prints Markdown tables. A failed measurement ends it without a table.

The ordinary case: 50 connections stay open and send no pipelines, and a row names the settings of norn. For CPU time the clients share a core
with the server, 16 requests arrive for each wake-up, and the servers take 41 turns each. For latency the clients poll on a core of their own,
in 9 turns. The limit is a server that only answers, on the same event loop; its column has the median of the ratios of neighbouring turns.
Snapshots are off. A full cache has 64 MB and allkeys-lru.

Other CPU times and resident memory: norn has 16 threads, as on a machine with 16 cores. The servers take 11 turns each. The table has the medians,
and their quotient. Small keys get 50 clients of redis-benchmark. No snapshot runs during a measurement.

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

import ordinary_rows
from compare_costs import THREADS, Costs, Row
from compare_defaults import Defaults
from harness import NORN, ROOT, is_norn
from ordinary_servers import LIMIT
from ordinary_turns import median_ratio

TRIALS = os.path.join(ROOT, "ci", "trials")
sys.path.append(TRIALS)
from durability_hosts import UNSHARE  # noqa: E402

LOGS, JSON = os.path.join(ROOT, "build", "compare"), os.path.join(ROOT, "build", "compare.json")
PARTS = ("ordinary", "cpu", "memory", "records", "faults")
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
    options = {"target-sync-replicas": "1" if trial.replication == "sync" else "0"} if trial.kind == "norn" else {}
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


def table_line(row: Row, other: str) -> str:
    """other: the name of the server that norn is compared with."""
    def cell(samples: list[float]) -> str:
        median = statistics.median(samples)
        form = ",.0f" if row.unit in ("", "bytes") or median >= 100 else ".2f" if row.is_cost and median < 10 else ".1f"
        spread = "" if row.is_cost or len(samples) == 1 else f" ({min(samples):{form}} to {max(samples):{form}})"
        return f"{median:{form}} {row.unit}".rstrip() + spread
    ours, theirs = row.samples["norn"], row.samples[other]
    if row.is_cost and min(ours + theirs) <= 0:
        raise SystemExit(f"compare: {row.title}: a sample is not positive: {row.samples}")
    ratio = f"{statistics.median(ours) / statistics.median(theirs):.2f}" if row.is_cost else ""
    return f"| {row.title} | {cell(ours)} | {cell(theirs)} | {ratio} |"


def ordinary_line(row: Row, other: str) -> str:
    limit = f"{median_ratio(row.samples[LIMIT], row.samples[other]):.2f}" if LIMIT in row.samples else ""
    return f"{table_line(row, other)} {limit} |"


def rows_of(part: str, paths: dict[str, str], args: argparse.Namespace) -> Iterator[Row]:
    if part == "ordinary":
        return (Row(result.title, result.unit, result.samples) for _, _, result in ordinary_rows.measure(paths, args.quick, ordinary_rows.CASES))
    programs = {kind: Defaults(path) for kind, path in paths.items()}
    return fault_rows(programs, args.quick, args.jobs) if part == "faults" else getattr(Costs(programs, args.quick), part)()


def tables(ordinary: list[Row], rest: list[Row], where: str, other: str, version: str) -> str:
    """version: what the other server prints for --version."""
    name = "Valkey" if other == "valkey" else other
    columns = f"norn | {name} {version.partition(' v=')[2].split()[0]} | norn / {name} |"
    first = [f"| the ordinary case, {where} | {columns} limit / {name} |", "|---|---|---|---|---|", *(ordinary_line(row, other) for row in ordinary)]
    second = [f"| {where}; for CPU time and memory, norn has {THREADS} threads | {columns}", "|---|---|---|---|", *(table_line(row, other) for row in rest)]
    return "\n\n".join("\n".join(lines) for lines, rows in ((first, ordinary), (second, rest)) if rows)


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="ci/compare", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    other = parser.add_mutually_exclusive_group(required=True)
    other.add_argument("--valkey", metavar="PATH", help="valkey-server")
    other.add_argument("--baseline", metavar="PATH", help="another norn-server in place of Valkey, with the same settings; only the ordinary case")
    parser.add_argument("--norn", default=NORN, metavar="PATH", help="norn-server (default: NORN_SERVER, or that of build/release)")
    parser.add_argument("--quick", action="store_true", help="less data, few turns and one run of each fault: a test of this command")
    parser.add_argument("--only", action="append", choices=PARTS, help="only this part; may be repeated")
    parser.add_argument("--jobs", type=int, default=JOBS, choices=range(1, JOBS_MAX + 1), metavar="N", help=f"clusters at once (default: {JOBS})")
    return parser


def main() -> None:
    parser = make_parser()
    args = parser.parse_args()
    other, parts = ("baseline", args.only or ["ordinary"]) if args.baseline else ("valkey", args.only or PARTS)
    paths = {kind: os.path.abspath(shutil.which(getattr(args, kind)) or parser.error(f"--{kind}: {getattr(args, kind)} is not a program"))
             for kind in ("norn", other)}
    versions = {kind: subprocess.run([path, "--version"], capture_output=True, text=True, check=False).stdout.strip() for kind, path in paths.items()}
    if not all(versions[kind].startswith("Valkey server v=") if kind == "valkey" else is_norn(path) for kind, path in paths.items()):
        parser.error("--norn and --baseline must be files named norn-server, and --valkey a Valkey server")
    if args.baseline and set(parts) != {"ordinary"}:
        parser.error("--baseline measures only the part `ordinary`")
    os.environ["PATH"] += ":/usr/sbin"  # ip and nft, for an ordinary user
    os.makedirs(os.path.dirname(JSON), exist_ok=True)
    if os.path.exists(JSON):
        os.remove(JSON)  # a failed run must not leave older figures
    began, load, cores = time.monotonic(), os.getloadavg()[0], len(os.sched_getaffinity(0))
    ordinary: list[Row] = []
    rest: list[Row] = []
    for part in parts:
        for row in rows_of(part, paths, args):
            print(f"{time.monotonic() - began:4.0f} s {table_line(row, other)}", file=sys.stderr)
            (ordinary if part == "ordinary" else rest).append(row)
    with open(JSON, "w", encoding="utf-8") as out:
        json.dump({"quick": args.quick, "cores": cores, "load_at_start": load, "versions": versions,
                   "rows": [row._asdict() for row in ordinary + rest]}, out, indent=1)
    print(tables(ordinary, rest, f"{'QUICK RUN ' if args.quick else ''}on {cores} cores", other, versions[other]))


if __name__ == "__main__":
    main()
