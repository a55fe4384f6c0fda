"""The row `skewed` of ci/bench: throughput over sockets with default threads and popular keys. It needs an idle machine."""

import contextlib
import os
import random
import selectors
import socket
import statistics
import time
from collections.abc import Sequence
from typing import Any

from bench_server import HOST, Server
from wire import encode

KEYS, DRAWS, CLIENTS = 100_000, 128_000, 48
VALUE = "v" * 16
SCRIPT = "local value = redis.call('GET', ARGV[1]) redis.call('SET', ARGV[1], value) return value"
LAST_REPLY = b"+PONG\r\n"
# name: the Zipf exponent, the length of a pipeline, and a command in which None stands for a key
LOADS: dict[str, tuple[float, int, Sequence[str | None]]] = {
    "get-uniform": (0, 64, ["GET", None]),
    "get-0.99": (0.99, 64, ["GET", None]),
    "get-1.4": (1.4, 64, ["GET", None]),
    "set-0.99": (0.99, 64, ["SET", None, VALUE]),
    "mget-0.99": (0.99, 16, ["MGET", *[None] * 10]),
    "undeclared": (0, 16, ["EVAL", SCRIPT, "0", None]),
}


def _pipelines(exponent: float, length: int, command: Sequence[str | None]) -> list[bytes]:
    keys = iter(random.Random(1).choices(range(KEYS), [rank ** -exponent for rank in range(1, KEYS + 1)], k=DRAWS))
    return [b"".join(encode([arg or f"key:{next(keys)}" for arg in command]) for _ in range(length)) + encode(["PING"])
            for _ in range(DRAWS // length // command.count(None))]


def _seconds_per_pipeline(server: Server, pipelines: list[bytes], seconds: float) -> float:
    with contextlib.ExitStack() as stack:
        selector = stack.enter_context(selectors.DefaultSelector())
        tails: dict[socket.socket, bytes] = {}
        began = time.monotonic()
        for pipeline in pipelines[:CLIENTS]:
            client = stack.enter_context(socket.create_connection((HOST, server.port)))
            selector.register(client, selectors.EVENT_READ, client)
            client.sendall(pipeline)
            tails[client] = b""
        answered = 0
        while time.monotonic() - began < seconds:
            for key, _ in selector.select(seconds):
                replies = key.data.recv(1 << 18)
                if not replies or b"\n-" in replies:
                    raise SystemExit(f"skewed: {server.kind} replies {replies[:200]!r}")
                tails[key.data] = (tails[key.data] + replies[-len(LAST_REPLY):])[-len(LAST_REPLY):]
                if tails[key.data] == LAST_REPLY:
                    answered += 1
                    key.data.sendall(pipelines[answered % len(pipelines)])
        elapsed = time.monotonic() - began
    return elapsed / answered


def run(bench: Any) -> None:
    cores = os.sched_getaffinity(0)
    with Server(bench.contestants["norn"], "norn", cores, len(cores)) as norn, Server(bench.contestants["redis"], "redis", cores) as other:
        for server in (norn, other):
            for first in range(0, KEYS, 1000):
                server.ask("MSET", *(arg for key in range(first, first + 1000) for arg in (f"key:{key}", VALUE)))
        for name, (exponent, length, command) in LOADS.items():
            pipelines = _pipelines(exponent, length, command)
            pairs = [[_seconds_per_pipeline(server, pipelines, 1 if bench.quick else 2) / length * 1e9 for server in (norn, other)]
                     for _ in range(3)]
            ours, theirs = (statistics.median(pair[side] for pair in pairs) for side in (0, 1))
            bench.add(f"skewed-{name}", "ns between two replies, default threads", {"norn": ours, "redis": theirs}, theirs, 1.0)
