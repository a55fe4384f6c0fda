"""The rows of ci/bench about time series, all of norn alone: bytes a sample, CPU time of a sample by TS.MADD beside a SET's, of
TS.MRANGE beside a plain sum, and how both grow with the samples."""

import os
import random
import statistics
import subprocess
import tempfile
from collections.abc import Collection, Iterator
from typing import Any

from bench_server import Server

SERIES, QUICK_SERIES, SAMPLES = 1_000, 100, 10_000
BATCH, PIPELINE, START_MS, INTERVAL_MS = 100, 16, 1_767_225_600_000, 10_000
LATE_SHARE, LATE_BY_MAX = 0.1, 1_000  # samples; most of them land in a compressed frame
BUCKET_MS, GROWTH = 3_600_000, 10
SET_KEYS = 100_000
ROWS = ["series-bytes", "series-bytes-noisy", "series-madd", "series-madd-late", "series-mrange", "series-growth"]

PLAIN_SUM = r"""
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <numeric>
#include <vector>
int main(int, char** args) {
  const std::vector<double> values(std::atol(args[1]), std::atof(args[1]));
  const std::clock_t begin = std::clock();
  volatile double sum = std::accumulate(values.begin(), values.end(), 0.0);
  std::printf("%f %f", (std::clock() - begin) * 1e9 / CLOCKS_PER_SEC / values.size(), sum);
}
"""


def _bulk(text: str) -> bytes:
    return b"$%d\r\n%s\r\n" % (len(text), text.encode())


def _samples(noisy: bool, late: bool, count: int) -> list[bytes]:
    """Times and values with two decimals: a walk of up to 0.3 a step, or normal noise with a deviation of 10 and 2 ms of jitter."""
    draw, value, samples = random.Random(1), 20.0, list[tuple[int, bytes]]()
    for number in range(count):
        value = draw.gauss(100, 10) if noisy else value + draw.uniform(-0.3, 0.3)
        time_ms = START_MS + number * INTERVAL_MS + (draw.randint(-2, 2) if noisy else 0)
        position = number + (draw.randint(1, LATE_BY_MAX) if late and draw.random() < LATE_SHARE else 0)
        samples.append((position, _bulk(str(time_ms)) + _bulk(f"{value:.2f}")))
    return [sample for _, sample in sorted(samples, key=lambda pair: pair[0])]


def _commands(series: int, samples: list[bytes]) -> Iterator[tuple[bytes, int]]:
    """Each TS.MADD has one sample for each of 100 series."""
    head = b"*%d\r\n" % (1 + 3 * BATCH) + _bulk("TS.MADD")
    groups = [[_bulk(f"sensor:{n:05}") for n in range(first, first + BATCH)] for first in range(0, series, BATCH)]
    for begin in range(0, len(samples), 20):
        some = [head + sample.join(keys) + sample for sample in samples[begin:begin + 20] for keys in groups]
        yield b"".join(some), len(some) * (1 + BATCH)


def _fill(server: Any, series: int, samples: list[bytes]) -> tuple[float, float]:
    """Returns nanoseconds and bytes a sample."""
    with server.connect() as conn:
        conn.command("FLUSHALL", "SYNC")
        for n in range(series):
            conn.command("TS.CREATE", f"sensor:{n:05}", "LABELS", "kind", "sensor")
        before = server.cpu_ns()
        server.feed(_commands(series, samples))
        spent, info, count = server.cpu_ns() - before, conn.info("timeseries"), series * len(samples)
    if int(info["timeseries_stored_samples"]) != count:
        raise SystemExit("series: samples are missing")
    return spent / count, int(info["timeseries_total_memory_bytes"]) / count


def _range_ns(server: Any, count: int) -> float:
    with server.connect() as conn:
        before = server.cpu_ns()
        conn.raw("TS.MRANGE", "-", "+", "AGGREGATION", "avg", str(BUCKET_MS), "FILTER", "kind=sensor")
        return float(server.cpu_ns() - before) / count


def _plain_sum_ns(count: int) -> float:
    with tempfile.TemporaryDirectory(prefix="norn-bench-") as folder:
        program = os.path.join(folder, "sum")
        subprocess.run(["c++", "-O2", "-x", "c++", "-", "-o", program], input=PLAIN_SUM, text=True, check=True)
        return statistics.median(float(subprocess.check_output([program, str(count)]).split()[0]) for _ in range(3))


def run(bench: Any, wanted: Collection[str], server_cores: set[int], load_cores: set[int]) -> None:
    if set(ROWS).isdisjoint(wanted):
        return
    series = QUICK_SERIES if bench.quick else SERIES
    count = series * SAMPLES

    def add(row: str, unit: str, figure: float, base: float | None, target: float) -> None:
        bench.say(f"{row}: {figure:.2f}" + (f" beside {base:.2f}" if base else ""))
        if row in wanted:
            bench.add(row, unit, {"norn": figure}, base, target)

    with Server(bench.contestants["norn"], "norn", server_cores) as server:
        server.load(0, SET_KEYS)
        set_ns = statistics.median(server.benchmark("set", count // 10, PIPELINE, SET_KEYS, load_cores)[0] for _ in range(3))
        madd_ns, size = _fill(server, series, _samples(False, False, SAMPLES))
        add("series-bytes", "bytes a sample with two decimals", size, None, 1.5)
        add("series-madd", "ns of server CPU a sample, of a pipelined SET's", madd_ns, set_ns, 0.3)
        range_ns = statistics.median(_range_ns(server, count) for _ in range(3))
        if "series-mrange" in wanted:
            add("series-mrange", f"ns a sample in averages of {count:,}, of a plain sum's", range_ns, _plain_sum_ns(count), 8)
        if "series-madd-late" in wanted:
            late_ns = _fill(server, series, _samples(False, True, SAMPLES))[0]
            add("series-madd-late", "ns a sample when 10% are late, of one in order", late_ns, madd_ns, 2)
        if "series-bytes-noisy" in wanted:
            add("series-bytes-noisy", "bytes a noisy sample", _fill(server, series, _samples(True, False, SAMPLES))[1], None, 2.5)
        if "series-growth" in wanted:
            more_ns, more_size = _fill(server, series, _samples(False, False, GROWTH * SAMPLES))
            worst = max(more_ns / madd_ns, more_size / size, _range_ns(server, GROWTH * count) / range_ns)
            add("series-growth", f"write, read or bytes a sample at {GROWTH * count:,}, of that at a tenth", worst, None, 1.25)
