"""The row `tier` of ci/bench, on random values of 1,000 bytes that take eight times maxmemory: the CPU time of a cold GET, and throughput
and latency with Zipf 0.99. The controls are a norn with everything in memory, and the Kvrocks that NORN_KVROCKS names, if any."""

import contextlib
import itertools
import os
import random
import subprocess
import tempfile
import time
from collections.abc import Collection, Iterator, Sequence
from typing import Any

from bench_server import Connection, Server, cpu_ns_of  # first: it adds ci/process to the path

import harness
from wire import Wire, encode

ROWS = ["tier"]
DATA_MIB, QUICK_DATA_MIB = 256, 128
VALUE_BYTES = 1000
PIPELINE = 16
READS = 48_000
COLD_GET_TARGETS = {1: 1.0, PIPELINE: 0.5}  # of Kvrocks' CPU time, by the depth of the pipeline
ZIPF_RATE_MIN = 0.5  # of the rate without tier-dir

Contestant = tuple[int, int]  # a process id and a port


def _exchange(wire: Wire, commands: Sequence[Sequence[object]], depth: int) -> list[float]:
    """Returns the seconds of each pipeline."""
    batches = [b"".join(map(encode, commands[first:first + depth])) for first in range(0, len(commands) - depth + 1, depth)]
    seconds = []
    for batch in batches:
        began = time.perf_counter()
        wire.send(batch)
        replies = [wire.read_raw() for _ in range(depth)]
        seconds.append(time.perf_counter() - began)
        if any(reply.startswith((b"-", b"$-1")) for reply in replies):
            raise SystemExit(f"the row tier got {replies[0][:200]!r}")
    return seconds


@contextlib.contextmanager
def _kvrocks(path: str, directory: str, cache_mib: int) -> Iterator[Contestant]:
    port = harness.free_port()
    flags = {"bind": harness.HOST, "port": port, "dir": directory, "workers": 1, "rocksdb.block_cache_size": cache_mib}
    with subprocess.Popen([path, *(word for name, value in flags.items() for word in (f"--{name}", str(value)))],
                          stdout=subprocess.DEVNULL, cwd=directory) as process:
        try:
            def listens() -> bool:
                with contextlib.suppress(OSError), Connection((harness.HOST, port)):
                    return True
                return False
            harness.wait_for(listens, "Kvrocks listens")
            yield process.pid, port
        finally:
            process.kill()


def _measure(contestant: Contestant, keys: int) -> dict[str, float]:
    pid, port = contestant
    rng = random.Random(1)
    figures = {}
    with Wire((harness.HOST, port), 120) as wire:
        for first in range(0, keys, 4096):
            _exchange(wire, [["SET", f"key:{number}", rng.randbytes(VALUE_BYTES)] for number in range(first, first + 4096)], 128)
        for depth in COLD_GET_TARGETS:
            count, before = READS // 4 if depth == 1 else READS, cpu_ns_of(pid)
            _exchange(wire, [["GET", f"key:{rng.randrange(keys)}"] for _ in range(count)], depth)
            figures[f"cpu_us_{depth}"] = (cpu_ns_of(pid) - before) / count / 1000
        ranked = rng.sample(range(keys), keys)
        weights = list(itertools.accumulate(rank ** -0.99 for rank in range(1, keys + 1)))

        def skewed(count: int) -> list[list[object]]:
            return [["GET", f"key:{number}"] for number in rng.choices(ranked, cum_weights=weights, k=count)]
        _exchange(wire, skewed(2 * READS), PIPELINE)  # brings the hot values into memory
        figures["gets_per_s"] = READS / sum(_exchange(wire, skewed(READS), PIPELINE))
        seconds = sorted(_exchange(wire, skewed(READS // 4), 1))
        figures["p99_us"] = seconds[len(seconds) * 99 // 100] * 1e6
    return figures


def run(bench: Any, wanted: Collection[str], server_cores: set[int]) -> None:
    if "tier" not in wanted:
        return
    data_mib = QUICK_DATA_MIB if bench.quick else DATA_MIB
    keys, norn, found = data_mib * 1024, bench.contestants["norn"], {}
    with tempfile.TemporaryDirectory(prefix="norn-tier-", dir="/var/tmp") as directory:
        tiered = {"tier-dir": directory, "tier-size": f"{2 * data_mib}mb", "maxmemory": f"{data_mib // 8}mb"}
        for name, flags in (("norn", tiered), ("memory", {})):
            with Server(norn, "norn", server_cores, flags=flags) as server:
                found[name] = _measure((server.pid, server.port), keys)
        if path := os.environ.get("NORN_KVROCKS"):
            with _kvrocks(path, directory, data_mib // 8) as kvrocks:
                found["kvrocks"] = _measure(kvrocks, keys)
    for name, figures in found.items():
        bench.say(f"tier: {name}: " + ", ".join(f"{title} {figure:.1f}" for title, figure in figures.items()))
    ours = found["norn"]
    bench.add("tier-zipf", "pipelined GETs a second; against a norn without tier-dir", {"norn": ours["gets_per_s"]},
              found["memory"]["gets_per_s"], ZIPF_RATE_MIN, found, at_least=True)
    for depth, target in COLD_GET_TARGETS.items() if "kvrocks" in found else ():
        title = f"cpu_us_{depth}"
        bench.add(f"tier-cold-get-{depth}", f"µs of server CPU for a GET of any key, by {depth}, of Kvrocks'", {"norn": ours[title]},
                  found["kvrocks"][title], target, found)
