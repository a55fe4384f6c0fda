"""The row of ci/bench about eviction: the misses of a cache-aside client under norn's allkeys-adaptive, against allkeys-lru of the
other servers, with room for a tenth of the keys.

It plays three drawn traces, and each *.trace.xz in the folder that --traces names: keys of 32 bits, big-endian (64 bits where the
file's name has "scarab"), as the simulator of the Caffeine cache keeps them. The replay is paced, because LRU counts whole seconds."""

import contextlib
import glob
import lzma
import os
import random
import statistics
import struct
import time
from typing import Any, Collection, Iterator, Optional, Sequence

from bench_server import Connection, Server

ROWS = ["misses"]
MEAN_TARGET, WORST_TARGET = 0.92, 1.0
REQUESTS, REQUESTS_PER_SECOND = 200_000, 5_000
PIPELINE, TURN = 20, 200
VALUE = b"v" * 1000


def recorded(folder: str, requests: int) -> Iterator[tuple[str, Sequence[int]]]:
    paths = sorted(glob.glob(os.path.join(folder, "*.trace.xz")))
    if not paths:
        raise SystemExit(f"bench: {folder} has no *.trace.xz")
    for path in paths:
        name = os.path.basename(path).removesuffix(".trace.xz")
        key = struct.Struct(">q" if "scarab" in name else ">i")
        with lzma.open(path) as trace:
            yield name, [number for number, in key.iter_unpack(trace.read(requests * key.size))]


def drawn(requests: int) -> Iterator[tuple[str, Sequence[int]]]:
    """Where frequency is all that counts; where it misleads; where only recency counts."""
    draw = random.Random(1)
    yield "drawn-skewed", [int(draw.random() ** 5 * requests / 2) for _ in range(requests)]
    phase = requests // 10
    yield "drawn-shifting", [i // phase * requests + int(draw.random() ** 4 * phase * 0.4) for i in range(requests)]
    recent = [0]
    for i in range(1, requests):
        back = 1 + int(draw.expovariate(40 / requests))
        recent.append(i if draw.random() < 0.25 or back > i else recent[i - back])
    yield "drawn-recent", recent


def play(conn: Connection, keys: Sequence[int]) -> int:
    """Reads the keys, writes those that are missing, and returns their number."""
    misses = 0
    for first in range(0, len(keys), PIPELINE):
        part = keys[first:first + PIPELINE]
        conn.send(b"".join(b"GET k%d\r\n" % key for key in part))
        missed = dict.fromkeys(key for key in part if conn.read_raw() == b"$-1\r\n")
        if missed:
            conn.send(b"".join(b"SET k%d %s\r\n" % (key, VALUE) for key in missed))
        if any(conn.read_raw() != b"+OK\r\n" for _ in missed):
            raise SystemExit("bench: a server that should evict refuses a write")
        misses += len(missed)
    return misses


def limit_to(conn: Connection, keys: int) -> None:
    """Sets maxmemory to what so many keys take in this server."""
    play(conn, range(-keys - 1, -1))
    time.sleep(0.3)
    used = conn.info("memory")["used_memory"]
    conn.command("FLUSHALL", "SYNC")
    conn.command("CONFIG", "SET", "maxmemory", used)


def miss_ratios(contestants: dict[str, str], trace: Sequence[int], cores: set[int]) -> dict[str, float]:
    with contextlib.ExitStack() as stack:
        conns = {}
        for kind, path in contestants.items():
            policy = "allkeys-adaptive" if kind == "norn" else "allkeys-lru"
            server = stack.enter_context(Server(path, kind, cores, flags={"maxmemory-policy": policy}))
            conns[kind] = stack.enter_context(server.connect())
            limit_to(conns[kind], len(set(trace)) // 10)
        misses, began = dict.fromkeys(conns, 0), time.monotonic()
        for first in range(0, len(trace), TURN):
            time.sleep(max(0.0, began + first / REQUESTS_PER_SECOND - time.monotonic()))
            for kind, conn in conns.items():
                misses[kind] += play(conn, trace[first:first + TURN])
    return {kind: count / len(trace) for kind, count in misses.items()}


def run(bench: Any, wanted: Collection[str], cores: set[int], folder: Optional[str]) -> None:
    """bench: bench_rows.Bench."""
    if "misses" not in wanted:
        return
    requests = REQUESTS // (4 if bench.quick else 1)
    rival = "valkey" if "valkey" in bench.contestants else "redis"
    of_recorded = []
    for name, trace in [*(recorded(folder, requests) if folder else ()), *drawn(requests)]:
        ratios = miss_ratios(bench.contestants, trace, cores)
        figures = {kind: 1000 * ratio for kind, ratio in ratios.items()}
        bench.add(f"misses-{name}", "misses in 1,000 reads", figures, ratios["norn"] / ratios[rival], WORST_TARGET)
        if not name.startswith("drawn-"):
            of_recorded.append(figures)
    if of_recorded:
        bench.add("misses", "misses in 1,000 reads, mean of the recorded traces",
                  {kind: statistics.mean(figures[kind] for figures in of_recorded) for kind in bench.contestants},
                  statistics.mean(figures["norn"] / figures[rival] for figures in of_recorded), MEAN_TARGET)
