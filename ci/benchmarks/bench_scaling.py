"""The rows of ci/bench about many cores: `scaling` runs server/scaling, `skewed` is bench_skew.py, and `bullmq` measures a real job queue."""

import os
import shutil
import statistics
import subprocess
from collections.abc import Collection
from typing import Any

import bench_skew
from bench_server import Server

ROWS = ["scaling", "skewed", "bullmq"]
TWO_THREAD_RATE_MIN = 1.6
SERIAL_ROWS, SERIAL_RATE_MIN = ("undeclared", "counter"), 0.9  # they run one at a time
SERIAL_SHARE_MAX = 0.06  # allows 16 times the rate of one thread
NODE_FOLDER = os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "process", "node")
THREADS, JOBS = 16, 3000


def _scaling(bench: Any) -> None:
    program = os.path.join(os.path.dirname(bench.contestants["norn"]), "scaling_bench")
    if not os.access(program, os.X_OK):
        bench.say("scaling: left out; build it: ninja -C build/release scaling_bench")
        return
    flags = ["--turn-ms", "40"] if bench.quick else []
    text = subprocess.run([program, *flags], capture_output=True, text=True, check=True).stdout
    bench.say(text)
    header, *lines = (line.split() for line in text.splitlines())
    for line in lines:
        cells = dict(zip(header, line))
        name = f"scaling-{cells['row']}-{cells['zipf']}"
        if cells["output"] == "none":
            bench.add(name, "the rate of two busy threads over that of one", {"norn": float(cells["ratio"])}, None,
                      SERIAL_RATE_MIN if cells["row"] in SERIAL_ROWS else TWO_THREAD_RATE_MIN, cells, at_least=True)
        else:
            share = float(cells["journal"])
            bench.add(f"{name}-share", "ns that only executor 0 can use; the ratio is to the whole operation",
                      {"norn": share * float(cells["ns1"])}, float(cells["ns1"]), SERIAL_SHARE_MAX, cells)


def _job_us(server: Server) -> float:
    before = server.cpu_ns()
    subprocess.run(["node", "job_load.js", str(server.port), str(JOBS)], cwd=NODE_FOLDER, check=True, timeout=300)
    return float(server.cpu_ns() - before) / JOBS / 1000


def _bullmq(bench: Any, cores: set[int]) -> None:
    if shutil.which("node") is None or not os.path.isdir(os.path.join(NODE_FOLDER, "node_modules")):
        bench.say("bullmq: left out; it needs node, and `npm ci` in ci/process/node")
        return
    with Server(bench.contestants["norn"], "norn", cores, THREADS) as norn, Server(bench.contestants["redis"], "redis", cores) as other:
        pairs = [(_job_us(norn), _job_us(other)) for _ in range(bench.repetitions)]
    figures = {"norn": statistics.median(pair[0] for pair in pairs), "redis": statistics.median(pair[1] for pair in pairs)}
    bench.add("bullmq", f"us of server CPU a job, {THREADS} threads", figures, figures["redis"], 1.0, {"pairs": pairs})


def run(bench: Any, wanted: Collection[str], cores: set[int]) -> None:
    if "scaling" in wanted:
        _scaling(bench)
    if "skewed" in wanted:
        bench_skew.run(bench)
    if "bullmq" in wanted:
        _bullmq(bench, cores)
