"""The row `compression` of ci/bench, on JSON records of about 800 bytes: resident memory with value-compression beside the other servers',
and the CPU time that the option adds to a GET, to a SET, and to a SET of bytes that do not compress.
The row `compression-real` has the resident memory for real texts."""

import functools
import statistics
from collections.abc import Callable, Collection
from typing import Any

from bench_server import Server  # first: it adds ci/process to the path

import debian_texts
import records
from wire import encode

ROWS = ["compression", "compression-real"]
KEYS, QUICK_KEYS = 200_000, 50_000
PIPELINE = 16
COMPRESSES = {"value-compression": "yes"}
MEMORY_TARGET = 0.45
REAL_BYTES, REAL_MEMORY_TARGET = 24_000_000, 0.55
GET_TARGET_NS, SET_TARGET_NS, NOISE_TARGET_NS = 2000, 8000, 1000


def set_ns(values: list[bytes], server: Server) -> float:
    """Writes the values to the first keys that redis-benchmark reads. Returns the CPU time of one SET."""
    commands = [encode(["SET", f"key:{number:012}", value]) for number, value in enumerate(values)]
    batches = (commands[first:first + PIPELINE] for first in range(0, len(commands), PIPELINE))
    before = server.cpu_ns()
    server.feed((b"".join(batch), len(batch)) for batch in batches)
    return float(server.cpu_ns() - before) / len(values)


def resident_bytes_per_key(values: list[bytes], server: Server) -> float:
    empty = server.settled_rss_bytes()
    set_ns(values, server)
    return float(server.settled_rss_bytes() - empty) / len(values)


def _added_cpu(bench: Any, row: str, target_ns: int, servers: dict[str, Server], rounds: list[Callable[[Server], float]]) -> None:
    """The first round warms up and is not counted."""
    samples = [{name: measure(server) for name, server in servers.items()} for measure in rounds][1:]
    bench.say(f"{row}: " + ", ".join(f"{name} {statistics.median(sample[name] for sample in samples):.0f} ns" for name in servers))
    bench.add(row, "ns of server CPU that value-compression adds to a command",
              {"norn": statistics.median(sample["on"] - sample["off"] for sample in samples)}, None, target_ns, {"samples": samples})


def _real_texts(bench: Any) -> None:
    """norn has its default threads, and then 16. Each thread adds a fixed cost."""
    for name, texts in debian_texts.SETS.items():
        values, figures = debian_texts.first_values(texts(), REAL_BYTES), {}
        total_bytes = sum(map(len, values))
        if total_bytes < REAL_BYTES:
            bench.say(f"compression-real-{name}: left out, because this machine has only {total_bytes:,} bytes of them")
            continue
        with Server(bench.contestants["norn"], "norn", None, threads=16, flags=COMPRESSES) as server:
            many_threads = resident_bytes_per_key(values, server)
        for kind, path in bench.contestants.items():
            with Server(path, kind, None, threads=0, flags=COMPRESSES if kind == "norn" else {}) as server:
                figures[kind] = resident_bytes_per_key(values, server)
        base = "valkey" if "valkey" in figures else "redis"
        bench.say(f"compression-real-{name}: {many_threads / figures[base]:.2f} with 16 threads")
        bench.add(f"compression-real-{name}", f"resident bytes a text of {total_bytes // len(values):,} bytes, of {base}'s, {len(values):,}",
                  figures, figures[base], REAL_MEMORY_TARGET, {"16 threads": many_threads})


def run(bench: Any, wanted: Collection[str], server_cores: set[int], load_cores: set[int]) -> None:
    if "compression-real" in wanted:
        _real_texts(bench)
    if "compression" not in wanted:
        return
    count, rounds, norn = QUICK_KEYS if bench.quick else KEYS, bench.repetitions + 1, bench.contestants["norn"]
    values, figures = records.draw(records.account, count), {}
    for kind, path in bench.contestants.items():
        if kind != "norn":
            with Server(path, kind, server_cores) as peer:
                figures[kind] = resident_bytes_per_key(values, peer)
    with Server(norn, "norn", server_cores, flags=COMPRESSES) as on, Server(norn, "norn", server_cores) as off:
        figures["norn"], plain = resident_bytes_per_key(values, on), resident_bytes_per_key(values, off)
        base = "valkey" if "valkey" in figures else "redis"
        bench.say("compression-memory: " + ", ".join(f"{kind} {size:.0f} B" for kind, size in figures.items()) + f", off {plain:.0f} B")
        bench.add("compression-memory", f"resident bytes a JSON record of {sum(map(len, values)) // count} bytes, of {base}'s, {count:,}",
                  figures, figures[base], MEMORY_TARGET, {"off": plain})
        servers = {"on": on, "off": off}
        _added_cpu(bench, "compression-get", GET_TARGET_NS, servers,
                   [lambda server: server.benchmark("get", count, PIPELINE, count, load_cores)[0]] * rounds)
        for row, target_ns, written in (("compression-set", SET_TARGET_NS, values),
                                        ("compression-set-random", NOISE_TARGET_NS, records.draw(records.noise, count))):
            _added_cpu(bench, row, target_ns, servers, [functools.partial(set_ns, written[first::rounds]) for first in range(rounds)])
