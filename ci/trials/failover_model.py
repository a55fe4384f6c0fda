"""Compares `norn-sim whatif --server both` with real Valkey and real norn: up to five faults in each of six layouts.

Prints the table of the manual. Fails unless each predicted median outage is within 25% or one second of the measured one, and both agree
on whether writes are lost and whether the outage ends.
"""

import argparse
import json
import math
import os
import statistics
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple, Sequence

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree
from durability_hosts import UNSHARE
from failover_run import LAYOUTS, NORN_OPTIONS, Layout

sys.path.insert(0, os.path.join(tree.ROOT, "ci", "process"))
from harness import NORN  # noqa: E402

NORN_SIM = os.environ.get("NORN_SIM", os.path.join(tree.ROOT, "build", "release", "norn-sim"))
SERVERS = ("valkey", "norn")


class Figures(NamedTuple):
    outage_s: float  # infinite: no end
    loses: bool

    def __str__(self) -> str:
        return ("no end" if math.isinf(self.outage_s) else f"{self.outage_s:.1f} s") + (", loss" if self.loses else "")


def agree(predicted: Figures, measured: Figures) -> bool:
    if math.isinf(predicted.outage_s) or math.isinf(measured.outage_s):
        return predicted == measured
    return predicted.loses == measured.loses and abs(predicted.outage_s - measured.outage_s) <= max(1, measured.outage_s / 4)


def medians(runs: Sequence[dict[str, Any]]) -> Figures:
    return Figures(statistics.median_low(math.inf if run["outage_s"] is None else run["outage_s"] for run in runs),
                   statistics.median_low(run["lost"] for run in runs) > 0)


def listing(layout: Layout) -> str:
    """The layout as a reply to CLUSTER NODES."""
    lines: list[str] = []
    for shard, hosts in enumerate(layout.shards):
        primary, slots = len(lines) + 1, layout.slots(shard)
        for number, host in enumerate(hosts, primary):
            role, owned = ("master -", f" {slots[0]}-{slots[-1]}") if number == primary else (f"slave {primary:040x}", "")
            lines.append(f"{number:040x} 192.0.2.{ord(host)}:{7000 + number}@{17000 + number} {role} 0 0 {shard + 1} connected{owned}\n")
    for number, host in enumerate(layout.witnesses, len(lines) + 1):
        lines.append(f"{number:040x} 192.0.2.{ord(host)}:{7000 + number}@{17000 + number} master - 0 0 0 connected\n")
    return "".join(lines)


def servers_of(layout: Layout) -> Sequence[str]:
    return ("norn",) if layout.witnesses else SERVERS


def predict(layout: Layout, server: str) -> dict[str, Figures]:
    options = {**(NORN_OPTIONS if server == "norn" else {}), **layout.options()}  # those of the real nodes
    settings = [word for name, value in options.items() for word in ("--set", f"{name}={value}")]
    argv = [NORN_SIM, "whatif", "--server", server, "--nodes", "-", *settings, "--faults", ",".join(layout.faults), "--seeds", "1..9",
            "--writes-per-second", "75", "--no-advice", "--json"]
    done = subprocess.run(argv, input=listing(layout), capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise SystemExit(f"{argv}: {done.stderr}")
    return {fault["name"]: Figures(fault["outage"]["p50"]["seconds"] if fault["outage"]["p50"]["ended"] else math.inf,
                                   fault["lost"]["p50"]["writes"] > 0) for fault in json.loads(done.stdout)["faults"]}


def measure(name: str, folder: str, valkey: str) -> dict[str, Any]:
    """The figures of the run SERVER-LAYOUT-FAULT-SEED, which is played unless the folder has them."""
    path = os.path.join(folder, name + ".json")
    if not os.path.exists(path):
        server, *rest = name.split("-")
        script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "failover_run.py")
        argv = [*UNSHARE, sys.executable, script, valkey if server == "valkey" else NORN, *rest]
        done = subprocess.run(argv, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise SystemExit(f"{name}: {done.stderr}")
        with open(path, "w", encoding="utf-8") as out:
            out.write(done.stdout)
    with open(path, encoding="utf-8") as saved:
        figures: dict[str, Any] = json.load(saved)
    print(name, figures, file=sys.stderr, flush=True)
    return figures


def main(argv: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="ci/failover --model", description=__doc__)
    parser.add_argument("--valkey", default=os.environ.get("NORN_VALKEY_9", "valkey-server"), help="its server (default: $NORN_VALKEY_9)")
    parser.add_argument("--runs", type=int, default=5, help="real runs of each cell")
    parser.add_argument("--jobs", type=int, default=3, help="real clusters at once; they mostly sleep")
    parser.add_argument("--out", required=True, help="directory for the figures of each real run; those that it has are not run again")
    args = parser.parse_args(argv)
    os.makedirs(args.out, exist_ok=True)
    seeds = range(1, args.runs + 1)
    names = [f"{server}-{name}-{fault}-{seed}" for seed in seeds for name, layout in LAYOUTS.items() for server in servers_of(layout)
             for fault in layout.faults]
    with ThreadPoolExecutor(args.jobs) as pool:
        runs = dict(zip(names, pool.map(lambda name: measure(name, args.out, args.valkey), names)))
    print("| layout | fault | Valkey, predicted | measured | norn, predicted | measured |\n|---|---|---|---|---|---|")
    wrong = []
    for name, layout in LAYOUTS.items():
        predicted = {server: predict(layout, server) for server in servers_of(layout)}
        for fault in layout.faults:
            pairs = {server: (predicted[server][fault], medians([runs[f"{server}-{name}-{fault}-{seed}"] for seed in seeds]))
                     for server in predicted}
            wrong += [f"{server}, {name}, {fault}" for server, pair in pairs.items() if not agree(*pair)]
            cells = " | ".join(str(figures) for server in SERVERS for figures in pairs.get(server, ("", "")))
            print(f"| {layout.title if fault == layout.faults[0] else ''} | `{fault}` | {cells} |", flush=True)
    for cell in wrong:
        print(f"WRONG: {cell}")
    return 1 if wrong else 0
