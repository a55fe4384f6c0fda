"""The rows of `ci/bench --wide`: CPU time of many kinds of work, memory of small collections, and the time to start on a snapshot and to
copy it to a replica. The server to compare with is that of --redis."""

import statistics
import tempfile
import time
from typing import Any, NamedTuple

import bench_types
from bench_server import CHUNK, Server
from bench_types import R

CPU_TARGET, SMALL_TARGET, START_TARGET = 0.85, 0.60, 0.50
ELEMENTS = 200_000
DELETED_KEYS = 3_000_000  # so many that most keys of the row "del" still exist when it ends
SNAPSHOT_KEYS, QUICK_SNAPSHOT_KEYS = 10_000_000, 2_000_000


class Kind(NamedTuple):
    """One kind of work: the arguments of redis-benchmark, and the requests of a quick turn."""
    words: list[str]
    requests: int = 100_000
    pipeline: int = 16
    keys: int = ELEMENTS


def _sized(test: str, size: int, requests: int, pipeline: int, keys: int, clients: int = 50) -> Kind:
    return Kind(["-t", test, "-d", str(size), "-c", str(clients)], requests, pipeline, keys)


KEY = f"key:{R}"
# In this order: a GET of long values finds what the SET before it wrote.
KINDS = {
    "ping": Kind(["PING"]),
    "exists": Kind(["EXISTS", KEY]),
    "mget": Kind(["MGET", *[KEY] * 10], 25_000),
    "mset": Kind(["MSET", *[KEY, "sixteen-letters!"] * 10], 20_000),
    "incr": Kind(["INCR", f"count:{R}"]),
    "expire": Kind(["EXPIRE", f"count:{R}", "9000"]),
    "set-ex": Kind(["SET", f"session:{R}", "sixteen-letters!", "EX", "9000"]),
    "append": Kind(["APPEND", f"log:{R}", "line"]),
    "setbit": Kind(["SETBIT", f"bits:{R}", "70", "1"]),
    "eval-get": Kind(["EVAL", "return redis.call('get', KEYS[1])", "1", KEY], 40_000),
    "evalsha-five": Kind(bench_types.EVALSHA, 12_000),
    "hgetall": Kind(["HGETALL", f"hash:{R}"], 50_000),
    "hincrby": Kind(["HINCRBY", f"hash:{R}", "visits", "1"]),
    "sismember": Kind(["SISMEMBER", "set", f"member:{R}"]),
    "zincrby": Kind(["ZINCRBY", "zset", "1", f"member:{R}"], 40_000),
    "zrange": Kind(["ZRANGE", "zset", "0", "9"], 50_000),
    "lindex-middle": Kind(["LINDEX", "list", str(ELEMENTS // 2)], 40_000),
    "rpoplpush": Kind(["RPOPLPUSH", "list", "list"]),
    "pfadd": Kind(["PFADD", "visitors", R]),
    "publish": Kind(["PUBLISH", "news", "sixteen-letters!"]),
    "set-1k": _sized("set", 1024, 40_000, 16, 10_000),
    "get-1k": _sized("get", 1024, 40_000, 16, 10_000),
    "set-64k": _sized("set", 65536, 2500, 1, 200),
    "get-64k": _sized("get", 65536, 2500, 1, 200),
    "set-1m": _sized("set", 1 << 20, 200, 1, 10, 4),
    "get-1m": _sized("get", 1 << 20, 200, 100, 10, 1),
    "del": Kind(["DEL", KEY], 25_000, keys=DELETED_KEYS),
}
SMALL = {
    "small-hashes": lambda key: ["HSET", key, *(word for n in range(5) for word in (f"field{n}", f"value{n}"))],
    "small-sets": lambda key: ["SADD", key, *(f"member{n}" for n in range(5))],
    "small-zsets": lambda key: ["ZADD", key, *(word for n in range(5) for word in (str(n), f"member{n}"))],
}
ROWS = [*KINDS, *SMALL, "start", "full-copy"]


def _kinds(bench: Any, wanted: set[str], server_cores: set[int], load_cores: set[int]) -> None:
    names = [name for name in KINDS if name in wanted]
    if not names:
        return
    with bench_types.loaded_servers(bench, server_cores, ELEMENTS) as servers:
        for server in servers.values():
            server.load(0, ELEMENTS)
        for name in names:
            kind = KINDS[name]
            if name == "del":
                for server in servers.values():
                    server.load(0, DELETED_KEYS)
            requests = kind.requests * (1 if bench.quick else 3)
            bench_types.compare_cpu(bench, name, servers, CPU_TARGET, 5 if bench.quick else 11,
                                    kind.words, requests, kind.pipeline, kind.keys, load_cores)


def _small(bench: Any, wanted: set[str], cores: set[int]) -> None:
    count = CHUNK * (50 if bench.quick else 250)
    for name in (name for name in SMALL if name in wanted):
        figures = {}
        with bench_types.started_servers(bench, cores) as servers:
            for kind, server in servers.items():
                before = server.settled_rss_bytes()
                server.feed((b"".join(bench_types.request_bytes(SMALL[name](f"key:{n:012}")) for n in range(start, start + CHUNK)), CHUNK)
                            for start in range(0, count, CHUNK))
                figures[kind] = (server.settled_rss_bytes() - before) / count
        bench.add(name, "resident bytes a key of 5 members", figures, figures["redis"], SMALL_TARGET)


def _snapshot_times(path: str, kind: str, cores: set[int], keys: int) -> tuple[float, float, float]:
    """Returns the seconds of a start and of a full copy, and the CPU seconds of the copy's busier end."""
    with tempfile.TemporaryDirectory(prefix="norn-bench-") as folder:
        with Server(path, kind, cores, 0, flags={"dir": folder}) as first, first.connect() as conn:
            first.load(0, keys)
            conn.command("SAVE")
        began = time.monotonic()
        with Server(path, kind, cores, 0, flags={"dir": folder}) as primary:
            start_s = time.monotonic() - began
            with Server(path, kind, cores, 0) as replica:
                before, began = [primary.cpu_ns(), replica.cpu_ns()], time.monotonic()
                replica.follow(primary)
                copy_s = time.monotonic() - began
                return start_s, copy_s, max(primary.cpu_ns() - before[0], replica.cpu_ns() - before[1]) / 1e9


def _snapshots(bench: Any, wanted: set[str], cores: set[int], keys: int) -> None:
    if not wanted & {"start", "full-copy"}:
        return
    times = {kind: [_snapshot_times(path, kind, cores, keys) for _ in range(1 if bench.quick else 3)]
             for kind, path in bench.contestants.items()}
    start, copy, busier = ({kind: statistics.median(run[column] for run in runs) for kind, runs in times.items()} for column in range(3))
    bench.add("start", f"seconds to serve {keys:,} keys", start, start["redis"], START_TARGET)
    bench.add("full-copy", "seconds; the ratio is to the CPU time of norn's busier end", copy, busier["norn"], 1.1)


def run(bench: Any, wanted: set[str], server_cores: set[int], load_cores: set[int], keys: int | None) -> None:
    _kinds(bench, wanted, server_cores, load_cores)
    _small(bench, wanted, server_cores)
    _snapshots(bench, wanted, server_cores | load_cores, keys or (QUICK_SNAPSHOT_KEYS if bench.quick else SNAPSHOT_KEYS))
