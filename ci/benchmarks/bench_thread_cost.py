"""The row `thread-cost` of ci/bench: the CPU time of a command with 1, 16 and 64 threads, beside the other server.

One client sends pipelines, so threads never compete and two cores suffice. What grows is work that is done for each thread or
partition. Servers have maxmemory and the append-only log. Each figure is the least of some rounds.
"""

import contextlib
import hashlib
import time
from collections.abc import Callable, Collection
from typing import Any, NamedTuple

from bench_server import Connection, Server
from wire import encode

ROWS = ["thread-cost"]
THREADS = (1, 16, 64)
BATCH = 100
IDLE_S, IDLE_PERCENT_MAX = 3, 1.0
FLAGS = {"maxmemory": "2gb", "appendonly": "yes", "auto-aof-rewrite-percentage": "0"}
COUNTER = "return redis.call('INCR', KEYS[1])"
JOB = ("local id = redis.call('INCR', KEYS[1]) redis.call('HSET', ARGV[1] .. id % 1000, 'data', 'x') redis.call('LPUSH', KEYS[2], id) "
       "redis.call('RPOP', KEYS[2]) redis.call('ZADD', KEYS[3], id, id % 1000) return id")
COUNTER_SHA, JOB_SHA = (hashlib.sha1(text.encode()).hexdigest() for text in (COUNTER, JOB))

Commands = list[tuple[str, ...]]


class Work(NamedTuple):
    units: int
    commands: Callable[[int], Commands]  # of one unit
    ratio_max: float = 1.0  # to the other server
    us_max: float | None = None  # in place of the ratio


WORK = {
    "get": Work(100_000, lambda i: [("GET", f"k{i}")], 0.75),
    "set": Work(100_000, lambda i: [("SET", f"k{i}", "v" * 16)], 0.75),
    "mget10": Work(10_000, lambda i: [("MGET", *(f"k{i + j * 7919}" for j in range(10)))]),
    "mset10": Work(10_000, lambda i: [("MSET", *(word for j in range(10) for word in (f"k{i + j * 7919}", "v")))]),
    "multi2": Work(10_000, lambda i: [("MULTI",), ("INCR", f"r{i}"), ("EXPIRE", f"r{i}", "600"), ("EXEC",)]),
    "multi20": Work(2000, lambda i: [("MULTI",), *(("SET", f"k{i + j * 4001}", "v") for j in range(20)), ("EXEC",)]),
    "script": Work(5000, lambda i: [("EVALSHA", COUNTER_SHA, "1", f"c{i}")]),
    "job-script": Work(2000, lambda _: [("EVALSHA", JOB_SHA, "3", "q:id", "q:wait", "q:done", "q:")]),
    "publish": Work(50_000, lambda i: [("PUBLISH", f"ch{i % 100}", "m")]),
    "scan": Work(5000, lambda _: [("SCAN", "0")]),
    "randomkey": Work(3000, lambda _: [("RANDOMKEY",)], us_max=10),
    "dbsize": Work(3000, lambda _: [("DBSIZE",)], us_max=10),
    "info": Work(200, lambda _: [("INFO",)], us_max=300),
}


def batches_of(work: Work) -> list[bytes]:
    return [b"".join(encode(command) for i in range(first, first + BATCH) for command in work.commands(i))
            for first in range(0, work.units, BATCH)]


def _play(connection: Connection, batches: list[bytes]) -> None:
    """Replies are not parsed: a slow client would let the server fall asleep between them."""
    for batch in batches:
        connection.send(batch + encode(("ECHO", "end-of-batch")))
        replies = b""
        while not replies.endswith(b"end-of-batch\r\n"):
            more = connection.socket.recv(1 << 20)
            if not more:
                raise SystemExit("thread-cost: a server closed the connection")
            replies += more
        if replies.startswith(b"-") or b"\r\n-" in replies:
            raise SystemExit(f"thread-cost: an error reply: {replies[:200]!r}")


def cost_us(server: Server, connection: Connection, batches: list[bytes]) -> float:
    before = server.cpu_ns()
    _play(connection, batches)
    return float(server.cpu_ns() - before) / (len(batches) * BATCH) / 1000


def _idle(bench: Any, servers: list[Server]) -> None:
    time.sleep(1)
    before = [server.cpu_ns() for server in servers]
    time.sleep(IDLE_S)
    other, *ours = ((server.cpu_ns() - ns) / IDLE_S / 1e7 for server, ns in zip(servers, before))
    for threads, percent in zip(THREADS, ours):
        bench.add(f"cost-idle-{threads}", "percent of a core", {"norn": percent, "redis": other}, None, IDLE_PERCENT_MAX)


def run(bench: Any, wanted: Collection[str], cores: set[int]) -> None:
    if "thread-cost" not in wanted:
        return
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Server(bench.contestants[kind], kind, cores, threads, flags=FLAGS))
                   for kind, threads in [("redis", 1), *(("norn", count) for count in THREADS)]]
        _idle(bench, servers)
        connections = [stack.enter_context(server.connect()) for server in servers]
        keys = batches_of(WORK["set"])
        for connection in connections:
            connection.command("SCRIPT", "LOAD", COUNTER)
            connection.command("SCRIPT", "LOAD", JOB)
            _play(connection, keys)
        for name, work in WORK.items():
            batches = batches_of(work)
            rounds = [[cost_us(server, connection, batches) for server, connection in zip(servers, connections)]
                      for _ in range(bench.repetitions)]
            other, *ours = (min(costs) for costs in zip(*rounds))
            for threads, cost in zip(THREADS, ours):
                bench.add(f"cost-{name}-{threads}", "us of server CPU", {"norn": cost, "redis": other},
                          None if work.us_max else other, work.us_max or work.ratio_max)
