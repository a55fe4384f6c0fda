#!/usr/bin/env python3
"""The rows of ci/bench, their targets, and the table. Server pinned to core 0, load to core 1; servers take turns within
a repetition (A B A B ...), so that a slow minute of the machine hits both; each figure is the median.
A ratio is the quotient of the columns `norn` and `base`. The base is the other server's figure, unless the unit names another."""

import argparse
import json
import os
import platform
import resource
import statistics
import subprocess
import sys
import tempfile
import time

import bench_access
import bench_bloom
import bench_commands
import bench_compression
import bench_data
import bench_endpoint
import bench_hits
import bench_json
import bench_scaling
import bench_search
import bench_series
import bench_sizes
import bench_sync
import bench_text
import bench_thread_cost
import bench_threads
import bench_tier
import bench_types
import bench_wide
import bench_writes
import ordinary_rows
from bench_server import IdleConnections, Server
from compare_tables import LIMIT
from printed_figures import figure_text, ratio_text

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.append(os.path.join(ROOT, "ci", "process"))
from certificates import Certificates  # noqa: E402  pylint: disable=wrong-import-position
SERVER_CORES, LOAD_CORES, BOTH_CORES = {0}, {1}, {0, 1}
KEYS = 1_000_000
DIGITS = 4  # of the table's figures

# CPU rows: name -> (redis-benchmark test, pipeline, requests, target ratio to redis-server).
CPU_ROWS = {
    "get-p16": ("get", 16, 4_000_000, 0.50),
    "set-p16": ("set", 16, 4_000_000, 0.55),
    "get-p1": ("get", 1, 300_000, 0.80),
    "set-p1": ("set", 1, 300_000, 0.80),
}
# The same over TLS, with --tls: the servers must be built with it.
TLS_ROWS = {"get-p16-tls": ("get", 16, 2_000_000, 0.70)}
MEMORY_ROWS = {"memory": (False, 56), "memory-ttl": (True, 66)}
MEMORY_SIZES = (1_000_000, 3_000_000, 5_000_000, 10_000_000)
IDLE_CONNECTIONS, IDLE_TARGET = 10_000, 4 * 1024
ROWS = [*CPU_ROWS, *TLS_ROWS, *bench_threads.ROWS, *MEMORY_ROWS, "idle", "connect", *bench_data.ROWS, *bench_types.ROWS, *bench_access.ROWS, *bench_bloom.ROWS,
        *bench_json.ROWS, *bench_sync.ROWS, *bench_search.ROWS, *bench_text.ROWS, *bench_series.ROWS, *bench_wide.ROWS, *bench_writes.ROWS, *bench_scaling.ROWS,
        *bench_endpoint.ROWS, *bench_sizes.ROWS, *bench_thread_cost.ROWS, *bench_compression.ROWS, *bench_tier.ROWS,
        *ordinary_rows.ROWS]


def say(text):
    print(text, file=sys.stderr, flush=True)


class Bench:
    say = staticmethod(say)

    def __init__(self, contestants, quick):
        self.contestants = contestants  # kind -> path, norn first
        self.quick = quick
        self.repetitions = 3 if quick else 5
        self.rows = []
        self.samples = {}  # (row, kind) -> list of ns per command

    def add(self, row, unit, figures, base, target, detail=None, at_least=False):
        """base: the figure that norn's is divided by. target: a bound on that ratio, or without a base on norn's own figure.
        at_least: the target is a lower bound, for a figure such as a rate."""
        ratio = None if base is None else figures["norn"] / base
        measured = figures["norn"] if ratio is None else ratio
        self.rows.append({"row": row, "unit": unit, "figures": figures, "base": base, "ratio": ratio, "target": target, "at_least": at_least,
                          "ok": measured >= target if at_least else measured <= target, "detail": detail or {}})

    def cpu(self, wanted):
        self._cpu_rows([name for name in CPU_ROWS if name in wanted], None)

    def tls(self, wanted):
        names = [name for name in TLS_ROWS if name in wanted]
        if not names:
            return
        with tempfile.TemporaryDirectory(prefix="norn-bench-") as folder:
            certificates = Certificates(folder)
            certificates.make("bench")
            self._cpu_rows(names, certificates)

    def _cpu_rows(self, names, tls):
        if not names:
            return
        servers = {kind: Server(path, kind, SERVER_CORES, tls=tls) for kind, path in self.contestants.items()}
        try:
            for kind, server in servers.items():
                say(f"loading {KEYS} keys into {kind}")
                server.load(0, KEYS)
            for name in names:
                self._cpu_row(name, servers)
        finally:
            for server in servers.values():
                server.stop()

    def _cpu_row(self, name, servers):
        test, pipeline, requests, target = {**CPU_ROWS, **TLS_ROWS}[name]
        requests //= 4 if self.quick else 1
        rates = {kind: [] for kind in servers}
        samples = {kind: [] for kind in servers}
        for repetition in range(self.repetitions + 1):  # the first warms up and is not counted
            for kind, server in servers.items():
                spent, rate = server.benchmark(test, requests if repetition else requests // 8, pipeline, KEYS, LOAD_CORES)
                if repetition:
                    samples[kind].append(spent)
                    rates[kind].append(rate)
        figures = {kind: statistics.median(values) for kind, values in samples.items()}
        for kind, values in samples.items():
            self.samples[(name, kind)] = values
        say(f"{name}: " + ", ".join(f"{kind} {ns:.0f} ns" for kind, ns in figures.items()))
        self.add(name, "ns of server CPU a command", figures, figures["redis"], target,
                 {"samples": samples, "requests_per_second": {k: statistics.median(v) for k, v in rates.items()}})

    def memory(self, wanted):
        sizes = MEMORY_SIZES[:2] if self.quick else MEMORY_SIZES
        for name in (name for name in MEMORY_ROWS if name in wanted):
            ttl, target = MEMORY_ROWS[name]
            figures, detail = {}, {}
            for kind, path in self.contestants.items():
                with Server(path, kind, SERVER_CORES) as server:
                    empty, loaded, per_key = server.settled_rss_bytes(), 0, {}
                    for size in sizes:
                        server.load(loaded, size, ttl)
                        loaded = size
                        per_key[size] = (server.settled_rss_bytes() - empty) / size
                figures[kind], detail[kind] = statistics.mean(per_key.values()), per_key
                say(f"{name}: {kind} " + ", ".join(f"{size // 10**6}M {value:.1f} B" for size, value in per_key.items()))
            self.add(name, "resident bytes a key, mean of " + ", ".join(f"{s // 10**6}M" for s in sizes), figures, None, target, detail)

    def idle(self, wanted):
        if "idle" not in wanted:
            return
        _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        count = IDLE_CONNECTIONS
        if hard < count + 200:
            raise SystemExit(f"idle: needs {count + 200} open files, the limit is {hard}: raise it (ulimit -Hn)")
        figures = {}
        for kind, path in self.contestants.items():
            with Server(path, kind, SERVER_CORES) as server:
                empty = server.settled_rss_bytes()
                idle = IdleConnections(server.port, count)
                time.sleep(6)  # every server here shrinks the buffers of a connection only after some idle seconds
                figures[kind] = (server.settled_rss_bytes() - empty) / count
                idle.close()
            say(f"idle: {kind} {figures[kind]:.0f} B")
        self.add("idle", f"resident bytes a connection, {count} idle", figures, None, IDLE_TARGET)

    def connect(self, wanted):
        """Connect, PING and close, as pages without a pool of connections do."""
        if "connect" not in wanted:
            return
        servers = {kind: Server(path, kind, SERVER_CORES) for kind, path in self.contestants.items()}
        runs = {kind: [] for kind in servers}
        try:
            for _ in range(self.repetitions):
                for kind, server in servers.items():
                    runs[kind].append(server.benchmark(["-k", "0", "PING"], 3000, 1, KEYS, LOAD_CORES))
        finally:
            for server in servers.values():
                server.stop()
        figures, rates = ({kind: statistics.median(run[column] for run in runs[kind]) for kind in runs} for column in (0, 1))
        say("connect: " + ", ".join(f"{kind} {rate:.0f} a second" for kind, rate in rates.items()))
        self.add("connect", "ns of server CPU a connection", figures, figures["redis"], 1.0, {"requests_per_second": rates})


def table(rows, kinds):
    """kinds: the other servers."""
    lines = [["row", "norn", "base", "norn/base", "target", "verdict", *kinds, "unit"]]
    for row in rows:
        texts = {kind: figure_text(figure, DIGITS) for kind, figure in row["figures"].items()}
        base = texts.get("redis") if row["base"] is None else figure_text(row["base"], DIGITS)  # some rows measure norn alone
        target = (">= " if row["at_least"] else "<= ") + (f"{row['target']:,}" if row["base"] is None else f"{row['target']:.2f}x")
        lines.append([row["row"], texts["norn"], base or "-", ratio_text(texts["norn"], base) if base else "-", target,
                      "ok" if row["ok"] else "MISS", *(texts.get(kind, "-") for kind in kinds), row["unit"]])
    widths = [max(len(line[column]) for line in lines) for column in range(len(lines[0]))]
    return "\n".join("  ".join(cell.ljust(width) for cell, width in zip(line, widths)).rstrip() for line in lines)


def version(path):
    return subprocess.run([path, "--version"], capture_output=True, text=True, check=False).stdout.strip()


def parse_arguments():
    parser = argparse.ArgumentParser(prog="ci/bench", description=__doc__)
    parser.add_argument("--quick", action="store_true", help="fewer requests, repetitions and keys; a hint, not a figure")
    parser.add_argument("--row", action="append", choices=[*ROWS, *bench_hits.ROWS, *bench_commands.ROWS], help="run this row only (repeatable)")
    parser.add_argument("--norn", default=os.path.join(ROOT, "build/release/norn-server"), help="norn-server to measure")
    parser.add_argument("--redis", default="redis-server", help="the server to compare with; for the row `ordinary` also another norn-server")
    parser.add_argument("--peer", help="a further server (valkey-server) to measure beside them")
    parser.add_argument("--tls", action="store_true", help="the row over TLS alone; the servers must speak it")
    parser.add_argument("--wide", action="store_true", help="many kinds of work, long values, default threads, the log, start and full copy")
    parser.add_argument("--keys", type=int, help="keys of the snapshot and replica rows instead of their own numbers")
    parser.add_argument("--traces", help="a folder of recorded traces for the row `misses` (bench_hits.py)")
    parser.add_argument("--json", default=os.path.join(ROOT, "build/bench.json"), help="where the figures go")
    parser.add_argument("--check", action="store_true", help="exit 1 when a target is missed")
    return parser.parse_args()


def main():
    arguments = parse_arguments()
    if not {0, 1} <= os.sched_getaffinity(0):
        raise SystemExit("bench: needs cores 0 and 1: one for the server, one for the load")
    if not os.access(arguments.norn, os.X_OK):
        raise SystemExit(f"bench: {arguments.norn} is not there; build it: ci/start or ninja -C build/release norn-server")
    contestants = {"norn": os.path.abspath(arguments.norn), "redis": arguments.redis}
    if arguments.peer:
        contestants["valkey"] = arguments.peer
    wide = [*bench_wide.ROWS, *bench_threads.WIDE_ROWS, *bench_writes.ROWS, *bench_scaling.ROWS, *bench_thread_cost.ROWS]
    usual = TLS_ROWS if arguments.tls else [*wide, "connect"] if arguments.wide else set(ROWS) - {*TLS_ROWS, *wide, "sizes"}
    bench, wanted, started = Bench(contestants, arguments.quick), set(arguments.row or usual), time.monotonic()
    ordinary_rows.run(bench, wanted)
    for part in (bench.cpu, bench.tls, bench.memory, bench.idle, bench.connect):
        part(wanted)
    for part in (bench_data.snapshot, bench_data.replica):
        part(bench, wanted, SERVER_CORES, LOAD_CORES, arguments.keys)
    bench_threads.run(bench, wanted, BOTH_CORES)
    bench_thread_cost.run(bench, wanted, BOTH_CORES)
    bench_scaling.run(bench, wanted, BOTH_CORES)
    bench_types.memory(bench, wanted, SERVER_CORES)
    bench_sizes.run(bench, wanted, SERVER_CORES)  # `sizes` only when named: it needs servers with field TTLs
    bench_types.cpu(bench, wanted, SERVER_CORES, LOAD_CORES)
    bench_wide.run(bench, wanted, SERVER_CORES, LOAD_CORES, arguments.keys)
    bench_writes.run(bench, wanted, SERVER_CORES, LOAD_CORES)
    bench_access.cpu(bench, wanted, SERVER_CORES, LOAD_CORES)
    bench_bloom.memory_and_errors(bench, wanted, SERVER_CORES)
    bench_bloom.cpu(bench, wanted, SERVER_CORES, LOAD_CORES)
    bench_compression.run(bench, wanted, SERVER_CORES, LOAD_CORES)
    bench_tier.run(bench, wanted, SERVER_CORES)
    bench_json.run(bench, wanted, SERVER_CORES, LOAD_CORES)
    bench_search.run(bench, arguments.row or ())  # only when named: they take minutes, and need packages of their own
    bench_text.run(bench, arguments.row or ())  # the same
    bench_hits.run(bench, arguments.row or (), SERVER_CORES, arguments.traces)  # only when named: 40 s a trace
    bench_commands.run(bench, arguments.row or (), SERVER_CORES)  # only when named: it takes minutes
    bench_series.run(bench, wanted, SERVER_CORES, LOAD_CORES)
    bench_sync.run(bench, wanted, SERVER_CORES, LOAD_CORES)
    bench_endpoint.run(bench, wanted, SERVER_CORES, LOAD_CORES)
    has_limit = any(LIMIT in row["figures"] for row in bench.rows)
    print(table(bench.rows, [*list(contestants)[1:], *([LIMIT] if has_limit else [])]))
    print(f"bench: {sum(row['ok'] for row in bench.rows)} of {len(bench.rows)} targets met, {time.monotonic() - started:.0f} s"
          + (" (quick)" if arguments.quick else ""))
    os.makedirs(os.path.dirname(arguments.json), exist_ok=True)
    with open(arguments.json, "w", encoding="utf-8") as out:
        json.dump({"quick": arguments.quick, "machine": platform.processor() or platform.machine(), "cores": os.cpu_count(),
                   "versions": {kind: version(path) for kind, path in contestants.items()}, "rows": bench.rows}, out, indent=1)
    sys.exit(1 if arguments.check and not all(row["ok"] for row in bench.rows) else 0)


if __name__ == "__main__":
    main()
