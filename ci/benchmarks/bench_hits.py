"""The rows of ci/bench about eviction: the misses of a cache-aside client. The replay is paced, because LRU counts whole seconds.

`misses` compares norn's allkeys-adaptive with allkeys-lru of the other servers, with room for a tenth of the keys. It plays three drawn
traces, and each *.trace.xz in the folder that --traces names: keys of 32 bits, big-endian (64 bits where the file's name has "scarab"), as the
simulator of the Caffeine cache keeps them.

`misses-tags` compares allkeys-lru on a cluster node that owns all slots. norn has 16 threads, and half of the keys share a few hash tags.
The cache has room for a quarter of the keys, and --quick does not shorten the trace: a smaller cache turns over within a second, where LRU
cannot tell keys apart."""

import contextlib
import glob
import lzma
import os
import random
import statistics
import struct
import time
from typing import Any, Callable, Collection, Iterator, Optional, Sequence

from bench_server import Connection, Server
from harness import free_port, is_norn, wait_for

ROWS = ["misses", "misses-tags"]
MEAN_TARGET, WORST_TARGET, TAGS_TARGET = 0.92, 1.0, 1.1
CLUSTER_THREADS = 16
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


def zipf(requests: int) -> Sequence[int]:
    keys = range(requests // 10)
    return random.Random(1).choices(keys, [(rank + 1) ** -0.99 for rank in keys], k=requests)


def plain_key(number: int) -> bytes:
    return b"k%d" % number


def tenant_key(number: int) -> bytes:
    """Odd numbers get no hash tag. Even numbers get one of 10 tags: the largest has a third of them, and the smallest a twentieth."""
    if number % 2:
        return plain_key(number)
    return b"{tenant%d}k%d" % ((number // 2 % 100) ** 2 // 1000, number)


def start_standalone(path: str, kind: str, cores: set[int]) -> Server:
    return Server(path, kind, cores, flags={"maxmemory-policy": "allkeys-adaptive" if kind == "norn" else "allkeys-lru"})


def start_cluster_node(path: str, kind: str, cores: set[int]) -> Server:
    flags = {"maxmemory-policy": "allkeys-lru", "cluster-enabled": "yes", "cluster-port": str(free_port())}
    with contextlib.ExitStack() as on_failure:
        server = on_failure.enter_context(Server(path, kind, cores, CLUSTER_THREADS if is_norn(path) else 1, flags=flags))
        with server.connect() as conn:
            conn.command("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
            wait_for(lambda: b"cluster_state:ok" in conn.command("CLUSTER", "INFO"), f"the cluster of {kind} serves")
        on_failure.pop_all()
    return server


def play(conn: Connection, keys: Sequence[bytes]) -> int:
    """Reads the keys, writes those that are missing, and returns their number."""
    misses = 0
    for first in range(0, len(keys), PIPELINE):
        part = keys[first:first + PIPELINE]
        conn.send(b"".join(b"GET %s\r\n" % key for key in part))
        missed = dict.fromkeys(key for key in part if conn.read_raw() == b"$-1\r\n")
        if missed:
            conn.send(b"".join(b"SET %s %s\r\n" % (key, VALUE) for key in missed))
        if any(conn.read_raw() != b"+OK\r\n" for _ in missed):
            raise SystemExit("bench: a server that should evict refuses a write")
        misses += len(missed)
    return misses


def limit_to(conn: Connection, keys: Sequence[bytes]) -> None:
    """Sets maxmemory to what these keys take in this server."""
    play(conn, keys)
    time.sleep(0.3)
    used = conn.info("memory")["used_memory"]
    conn.command("FLUSHALL", "SYNC")
    conn.command("CONFIG", "SET", "maxmemory", used)


def miss_ratios(contestants: dict[str, str], trace: Sequence[int], cores: set[int], room: float = 0.1,
                start: Callable[[str, str, set[int]], Server] = start_standalone, key_of: Callable[[int], bytes] = plain_key) -> dict[str, float]:
    """room: the share of the trace's keys that fit."""
    keys = [key_of(number) for number in trace]
    with contextlib.ExitStack() as stack:
        conns = {}
        for kind, path in contestants.items():
            server = stack.enter_context(start(path, kind, cores))
            conns[kind] = stack.enter_context(server.connect())
            limit_to(conns[kind], [key_of(-2 - number) for number in range(int(len(set(trace)) * room))])
        misses, began = dict.fromkeys(conns, 0), time.monotonic()
        for first in range(0, len(trace), TURN):
            time.sleep(max(0.0, began + first / REQUESTS_PER_SECOND - time.monotonic()))
            for kind, conn in conns.items():
                misses[kind] += play(conn, keys[first:first + TURN])
    return {kind: count / len(trace) for kind, count in misses.items()}


def run(bench: Any, wanted: Collection[str], cores: set[int], folder: Optional[str]) -> None:
    """bench: bench_rows.Bench."""
    requests = REQUESTS // (4 if bench.quick else 1)
    rival = "valkey" if "valkey" in bench.contestants else "redis"
    if "misses-tags" in wanted:
        ratios = miss_ratios(bench.contestants, zipf(REQUESTS), cores, 0.25, start_cluster_node, tenant_key)
        bench.add("misses-tags", f"misses in 1,000 reads; a cluster, {CLUSTER_THREADS} threads, uneven hash tags",
                  {kind: 1000 * ratio for kind, ratio in ratios.items()}, 1000 * ratios[rival], TAGS_TARGET)
    if "misses" not in wanted:
        return
    of_recorded = []
    for name, trace in [*(recorded(folder, requests) if folder else ()), *drawn(requests)]:
        ratios = miss_ratios(bench.contestants, trace, cores)
        figures = {kind: 1000 * ratio for kind, ratio in ratios.items()}
        bench.add(f"misses-{name}", "misses in 1,000 reads", figures, figures[rival], WORST_TARGET)
        if not name.startswith("drawn-"):
            of_recorded.append(figures)
    if of_recorded:
        means = {kind: statistics.geometric_mean(figures[kind] for figures in of_recorded) for kind in bench.contestants}
        bench.add("misses", "misses in 1,000 reads, geometric mean of the recorded traces", means, means[rival], MEAN_TARGET)
