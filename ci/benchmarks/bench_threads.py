"""The rows of ci/bench about threads. Nothing is pinned: servers and load share both cores, as they do when installed. Waking a core
costs more than a command and varies from second to second, so each figure is the median of many short alternating turns."""

import contextlib
import csv
import os
import shutil
import statistics
import subprocess
import sys
from collections.abc import Iterator
from typing import Any

import bench_types
from bench_server import HOST, Server

KEYS = 200_000
TURNS, QUICK_TURNS = 61, 21
REQUESTS = {1: 20_000, 16: 200_000}  # of a turn, by pipeline
INSTALLED_TARGET, P99_TARGET = 0.90, 1.00
# Default threads beside the other server's. Name -> (test, whether another process keeps a core busy)
INSTALLED = {"installed-get": ("get", False), "installed-set": ("set", False),
             "installed-get-busy": ("get", True), "installed-set-busy": ("set", True)}
# Two threads beside one. Name -> (test, pipeline, target)
TWO_THREADS = {"get-p16-threads2": ("get", 16, 1.15), "set-p16-threads2": ("set", 16, 1.15),
               "get-p1-threads2": ("get", 1, 1.03), "set-p1-threads2": ("set", 1, 1.03)}
WIDE_ROWS = [*INSTALLED, "half-load-p99"]
ROWS = [*TWO_THREADS, *WIDE_ROWS]


@contextlib.contextmanager
def _other_work(busy: bool) -> Iterator[None]:
    if not busy:
        yield
        return
    with subprocess.Popen([sys.executable, "-c", "while True: pass"]) as spinner:
        try:
            yield
        finally:
            spinner.kill()


def _installed(bench: Any, name: str, turns: int, cores: set[int]) -> None:
    test, busy = INSTALLED[name]
    with bench_types.started_servers(bench, cores, threads=0) as servers:
        for server in servers.values():
            server.load(0, KEYS)
        with _other_work(busy):
            bench_types.compare_cpu(bench, name, servers, INSTALLED_TARGET, turns, test, REQUESTS[1], 1, KEYS, cores)


def _two_threads(bench: Any, name: str, turns: int, cores: set[int]) -> None:
    test, pipeline, target = TWO_THREADS[name]
    path = bench.contestants["norn"]
    with Server(path, "norn", cores, 2) as two, Server(path, "norn", cores, 1) as one:
        two.load(0, KEYS)
        one.load(0, KEYS)
        bench_types.compare_cpu(bench, name, {"norn": two, "one thread": one}, target, turns, test, REQUESTS[pipeline], pipeline, KEYS,
                                cores, base="one thread")


def _p99_us(tool: str, server: Server, rate: int) -> float:
    """Sends GETs at `rate` a second, for a second."""
    done = subprocess.run([tool, "-h", HOST, "-p", str(server.port), "-t", "get", "-r", str(KEYS), "-n", str(rate), "--rps", str(rate),
                           "--csv"], capture_output=True, text=True, check=True)
    return float(next(csv.DictReader(done.stdout.splitlines()))["p99_latency_ms"]) * 1000


def _half_load(bench: Any, turns: int, cores: set[int]) -> None:
    """Compares connections that gather with connections that stay spread, at half of the rate that 50 clients reach."""
    tool = shutil.which("valkey-benchmark", path=os.path.dirname(bench.contestants["redis"]) or None)
    if tool is None:
        bench.say("half-load-p99: left out; it needs valkey-benchmark 9 (--rps) beside the server of --redis")
        return
    path = bench.contestants["norn"]
    with Server(path, "norn", cores, 0) as gathered, Server(path, "norn", cores, 0, flags={"io-threads-always-active": "yes"}) as spread:
        gathered.load(0, KEYS)
        spread.load(0, KEYS)
        rate = int(statistics.median(spread.benchmark("get", REQUESTS[1], 1, KEYS, cores)[1] for _ in range(5)) / 2)
        pairs = [(_p99_us(tool, gathered, rate), _p99_us(tool, spread, rate)) for _ in range(turns // 2)]
    figures = {"norn": statistics.median(pair[0] for pair in pairs), "spread": statistics.median(pair[1] for pair in pairs)}
    bench.say(f"half-load-p99: {figures['norn']:.0f} us, spread {figures['spread']:.0f} us, at {rate} GETs a second")
    bench.add("half-load-p99", "us; the ratio is to io-threads-always-active yes", figures, figures["spread"], P99_TARGET, {"pairs": pairs, "rate": rate})


def run(bench: Any, wanted: set[str], cores: set[int]) -> None:
    turns = QUICK_TURNS if bench.quick else TURNS
    for name in (name for name in ROWS if name in wanted):
        if name in INSTALLED:
            _installed(bench, name, turns, cores)
        elif name in TWO_THREADS:
            _two_threads(bench, name, turns, cores)
        else:
            _half_load(bench, turns, cores)
