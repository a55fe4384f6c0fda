"""The rows of ci/bench about Bloom filters, all of norn alone: memory of a million ids beside a set of them, how often a filter takes
an id that it was never given, and CPU time of a question beside GET's."""

import statistics
from collections.abc import Collection, Iterator
from typing import Any

from bench_server import Server

IDS, QUICK_IDS = 1_000_000, 200_000
ERROR_RATE = 0.01
MEMORY_TARGET = 0.0205  # 98% less, as percents are rounded
CPU_TARGET = 1.2
PIPELINE, REQUESTS, SLICES = 16, 1_000_000, 4
WORDS = 512  # ids of one command
R = "__rand_int__"  # redis-benchmark puts twelve digits here
PREFIX = "f47ac10b-58cc-4372-a567-"  # an id has 36 bytes

# Row -> what is measured. A filter that grew is as many filters as it has bitmaps, each half as wrong as the one before: by
# valkey-bloom's series, which norn keeps, it comes to twice the rate that was asked for, and misses the target.
ERROR_ROWS = {"bloom-errors": "reserved", "bloom-errors-grown": "grown five times"}
ERROR_TARGET = 1.05  # of the rate that was asked for, as far as so many questions can tell
ROWS = ["bloom-memory", *ERROR_ROWS, "bloom-exists-p16"]


def _command(*words: str) -> bytes:
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word.encode()) for word in words)


def _ids(first: int, last: int) -> Iterator[list[str]]:
    for start in range(first, last, WORDS):
        yield [f"{PREFIX}{number:012}" for number in range(start, min(start + WORDS, last))]


def _add(server: Any, key: str, count: int) -> None:
    server.feed((_command("BF.MADD", key, *ids), 1 + len(ids)) for ids in _ids(0, count))


def _used_bytes(server: Any, key: str) -> int:
    with server.connect() as conn:
        return int(conn.command("MEMORY", "USAGE", key))


def _found(server: Any, key: str, first: int, last: int) -> int:
    """How many of these ids the filter says it has."""
    with server.connect() as conn:
        return sum(sum(conn.command("BF.MEXISTS", key, *ids)) for ids in _ids(first, last))


def _reserve(server: Any, key: str, capacity: int) -> None:
    with server.connect() as conn:
        conn.command("BF.RESERVE", key, str(ERROR_RATE), str(capacity))


def memory_and_errors(bench: Any, wanted: Collection[str], server_cores: set[int]) -> None:
    if {"bloom-memory", *ERROR_ROWS}.isdisjoint(wanted):
        return
    count = QUICK_IDS if bench.quick else IDS
    with Server(bench.contestants["norn"], "norn", server_cores) as server:
        _reserve(server, "reserved", count)
        _reserve(server, "grown five times", count // 63)  # 1 + 2 + 4 + 8 + 16 + 32
        for key in ("reserved", "grown five times"):
            _add(server, key, count)
        if "bloom-memory" in wanted:
            server.feed((_command("SADD", "set", *ids), 1) for ids in _ids(0, count))
            filter_bytes, set_bytes = _used_bytes(server, "reserved"), _used_bytes(server, "set")
            bench.say(f"bloom-memory: filter {filter_bytes / count:.2f} B, set {set_bytes / count:.1f} B")
            bench.add("bloom-memory", f"bytes an id of 36 bytes at 1% error, of a set's, {count:,}", {"norn": filter_bytes / count},
                      set_bytes / count, MEMORY_TARGET)
        for row, key in ERROR_ROWS.items():
            if row in wanted:
                rate = _found(server, key, IDS, 2 * IDS) / IDS
                bench.say(f"{row}: {100 * rate:.3f}%, asked for {100 * ERROR_RATE:g}%")
                bench.add(row, f"% false positives, {key}, of the {100 * ERROR_RATE:g}% asked for", {"norn": 100 * rate},
                          100 * ERROR_RATE, ERROR_TARGET)


def cpu(bench: Any, wanted: Collection[str], server_cores: set[int], load_cores: set[int]) -> None:
    if "bloom-exists-p16" not in wanted:
        return
    count = QUICK_IDS if bench.quick else IDS
    requests = REQUESTS // SLICES // (4 if bench.quick else 1)
    commands = {"BF.EXISTS": ["BF.EXISTS", "seen", f"{PREFIX}{R}"], "GET": ["GET", f"key:{R}"]}
    samples: dict[str, list[float]] = {name: [] for name in commands}
    with Server(bench.contestants["norn"], "norn", server_cores) as server:
        server.load(0, count)
        _reserve(server, "seen", count)
        _add(server, "seen", count)
        for repetition in range(SLICES * bench.repetitions + 1):  # the first warms up and is not counted
            for name, command in commands.items():
                spent, _ = server.benchmark(command, requests, PIPELINE, count, load_cores)
                if repetition:
                    samples[name].append(spent)
    figures = {name: statistics.median(values) for name, values in samples.items()}
    bench.say("bloom-exists-p16: " + ", ".join(f"{name} {ns:.0f} ns" for name, ns in figures.items()))
    bench.add("bloom-exists-p16", "ns of server CPU a command, of GET's", {"norn": figures["BF.EXISTS"]}, figures["GET"], CPU_TARGET,
              {"samples": samples})
