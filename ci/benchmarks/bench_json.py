"""The rows of ci/bench about JSON documents: memory of an array of like objects against its text; CPU time of a field in a document
of 10 KB against a field of a hash; and of a change in place against a client that reads, changes and writes back the whole string
in redis-server, of which only the server's part is counted."""

import json
import statistics
from typing import Any, Collection

from bench_server import Server

OBJECTS = 20_000
PIPELINE, REQUESTS = 16, 400_000
SLICES = 4  # a repetition is cut into so many turns
MEMORY_ROW, GET_ROW, CHANGE_ROW = "json-memory", "json-get-p16", "json-change-p16"
MEMORY_TARGET, GET_TARGET, CHANGE_TARGET = 0.60, 2.00, 0.50
ROWS = [MEMORY_ROW, GET_ROW, CHANGE_ROW]


def _compact(value: Any) -> str:
    return json.dumps(value, separators=(",", ":"))


def _array() -> str:
    """Orders as shops have them."""
    return _compact([{"id": n, "customer": f"customer{n * 7919 % 100_003}", "city": ("Reykjavik", "Oslo", "Turku")[n % 3],
                      "price": n % 997 + 0.95, "quantity": n % 9 + 1, "paid": n % 4 > 0, "note": None} for n in range(OBJECTS)])


def _fields() -> dict[str, Any]:
    """About 10 KB of text, the field that is asked for in the middle."""
    fields: dict[str, Any] = {f"field{n:03}": f"some text of field number {n:03} that is not short" for n in range(150)}
    fields["field075"] = 75
    return fields


def run(bench: Any, wanted: Collection[str], server_cores: set[int], load_cores: set[int]) -> None:
    """bench: bench_rows.Bench."""
    if MEMORY_ROW in wanted:
        _memory(bench, server_cores)
    if GET_ROW in wanted or CHANGE_ROW in wanted:
        _cpu(bench, wanted, server_cores, load_cores)


def _memory(bench: Any, server_cores: set[int]) -> None:
    text = _array()
    with Server(bench.contestants["norn"], "norn", server_cores) as server, server.connect() as conn:
        conn.command("JSON.SET", "orders", "$", text)
        share = int(conn.command("MEMORY", "USAGE", "orders")) / len(text)
    with Server(bench.contestants["redis"], "redis", server_cores) as server, server.connect() as conn:
        conn.command("SET", "orders", text)
        string = int(conn.command("MEMORY", "USAGE", "orders")) / len(text)
    bench.say(f"{MEMORY_ROW}: {share:.2f} of {len(text):,} bytes of text")
    bench.add(MEMORY_ROW, f"bytes a byte of text, {OBJECTS:,} like objects; redis: the text as a string",
              {"norn": share, "redis": string}, None, MEMORY_TARGET)


def _cpu(bench: Any, wanted: Collection[str], server_cores: set[int], load_cores: set[int]) -> None:
    requests = REQUESTS // SLICES // (4 if bench.quick else 1)
    fields = _fields()
    text = _compact(fields)
    with Server(bench.contestants["norn"], "norn", server_cores) as norn, \
            Server(bench.contestants["redis"], "redis", server_cores) as redis:
        with norn.connect() as conn:
            conn.command("JSON.SET", "doc", "$", text)
            conn.command("HSET", "hash", *[str(word) for field in fields.items() for word in field])
        with redis.connect() as conn:
            conn.command("SET", "doc", text)

        def spent(server: Server, command: list[str]) -> float:
            return float(server.benchmark(command, requests, PIPELINE, 1, load_cores)[0])

        rows = {
            GET_ROW: (lambda: spent(norn, ["JSON.GET", "doc", "$.field075"]), lambda: spent(norn, ["HGET", "hash", "field075"]),
                      f"ns of server CPU, a field of {len(text):,} bytes; against norn's HGET", GET_TARGET),
            CHANGE_ROW: (lambda: spent(norn, ["JSON.NUMINCRBY", "doc", "$.field075", "1"]),
                         lambda: spent(redis, ["GET", "doc"]) + spent(redis, ["SET", "doc", text]),
                         f"ns of server CPU, one change in {len(text):,} bytes; redis: GET and SET", CHANGE_TARGET),
        }
        for name, (ours, theirs, unit, target) in rows.items():
            if name not in wanted:
                continue
            pairs = [(ours(), theirs()) for _ in range(SLICES * bench.repetitions + 1)][1:]  # the first warms up
            figures = {"norn": statistics.median(a for a, _ in pairs), "redis": statistics.median(b for _, b in pairs)}
            bench.say(f"{name}: {figures['norn']:.0f} ns against {figures['redis']:.0f} ns")
            bench.add(name, unit, figures, figures["redis"], target)
