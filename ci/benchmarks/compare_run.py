"""Measures norn beside Valkey, and prints Markdown: the README's two tables, the complete tables of benchmarks.md, and the rows in which
norn is worse. ci/benchmarks/benchmarks.md describes the methods. The machine must be idle.

With each server's default settings, and beside a norn that has Valkey's:
  faults        lost writes and the time without writes after a kill, a lost host and a partition
  writes        CPU time and latency of a lone server, and of a primary with its replica

With equal settings:
  ordinary      open connections without pipelines, a full cache, and both event loops
  cpu           pipelines, transactions and long values
  memory        an empty server, and small keys
  records       JSON strings, with and without compression
  equal-faults  the faults again, with an AOF, a node timeout of 2 s, and WAIT 1 after each write to Valkey

A failed measurement ends the command without a table. The JSON file then has the parts that were complete.
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator

from bench_server import harness  # first: it adds ci/process to the path

import compare_writes
import ordinary_rows
from compare_costs import Costs
from compare_defaults import Defaults
from compare_faults import Faults
from compare_tables import PARTS, Report, Row, table_line

JOBS, JOBS_MAX = 6, 20  # a cluster needs a tenth of a core, and 42 of the kernel's 1,024 ARP entries


def rows_of(part: str, paths: dict[str, str], args: argparse.Namespace) -> Iterator[Row]:
    if part == "ordinary":
        return (row for _, _, row in ordinary_rows.measure(paths, args.quick, ordinary_rows.CASES))
    programs = {kind: Defaults(path) for kind, path in paths.items()}
    costs, faults = Costs(programs, args.quick), Faults(programs, args.quick, args.jobs)
    return {"faults": faults.with_defaults, "writes": lambda: compare_writes.rows(programs, args.quick), "cpu": costs.cpu,
            "memory": costs.memory, "records": costs.records, "equal-faults": faults.with_equal_settings}[part]()


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="ci/compare", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    other = parser.add_mutually_exclusive_group(required=True)
    other.add_argument("--valkey", metavar="PATH", help="valkey-server")
    other.add_argument("--baseline", metavar="PATH", help="another norn-server in place of Valkey, with the same settings; only the ordinary case")
    parser.add_argument("--norn", default=harness.NORN, metavar="PATH", help="norn-server (default: NORN_SERVER, or that of build/release)")
    parser.add_argument("--quick", action="store_true", help="less data, few turns and one run of each fault: a test of this command")
    parser.add_argument("--only", action="append", choices=PARTS, help="only this part; may be repeated")
    parser.add_argument("--jobs", type=int, default=JOBS, choices=range(1, JOBS_MAX + 1), metavar="N", help=f"clusters at once (default: {JOBS})")
    parser.add_argument("--json", default=os.path.join(harness.ROOT, "build", "compare.json"), metavar="PATH",
                        help="for the figure of each turn and run (default: build/compare.json)")
    return parser


def main() -> None:
    parser = make_parser()
    args = parser.parse_args()
    other, parts = ("baseline", args.only or ["ordinary"]) if args.baseline else ("valkey", args.only or PARTS)
    paths = {kind: os.path.abspath(shutil.which(getattr(args, kind)) or parser.error(f"--{kind}: {getattr(args, kind)} is not a program"))
             for kind in ("norn", other)}
    versions = {kind: subprocess.run([path, "--version"], capture_output=True, text=True, check=False).stdout.strip() for kind, path in paths.items()}
    if not all(versions[kind].startswith("Valkey server v=") if kind == "valkey" else harness.is_norn(path) for kind, path in paths.items()):
        parser.error("--norn and --baseline must be files named norn-server, and --valkey a Valkey server")
    if args.baseline and set(parts) != {"ordinary"}:
        parser.error("--baseline measures only the part `ordinary`")
    os.environ["PATH"] += ":/usr/sbin"  # ip and nft, for an ordinary user
    os.makedirs(os.path.dirname(os.path.abspath(args.json)), exist_ok=True)
    report = Report({}, other, versions[other].partition(" v=")[2].split()[0], args.quick)
    began, facts = time.monotonic(), {"quick": args.quick, "cores": len(os.sched_getaffinity(0)), "load_at_start": os.getloadavg()[0]}

    def save() -> None:
        with open(args.json, "w", encoding="utf-8") as out:
            json.dump({**facts, "versions": versions, "parts": {part: [row._asdict() for row in rows] for part, rows in report.rows.items()}},
                      out, indent=1)
    save()  # a failed run must not leave older figures
    for part in parts:
        rows = []
        for row in rows_of(part, paths, args):
            print(f"{time.monotonic() - began:4.0f} s {table_line(row, other)}", file=sys.stderr)
            rows.append(row)
        report.rows[part] = rows
        save()
    print(report.markdown())


if __name__ == "__main__":
    main()
