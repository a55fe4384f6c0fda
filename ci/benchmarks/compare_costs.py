"""The rows of ci/compare about single servers with equal settings: CPU time and resident memory."""

import contextlib
import functools
import os
from collections.abc import Callable, Iterator

import bench_compression
import bench_thread_cost
import bench_wide
from bench_server import Server
from bench_writes import LOGGED
from compare_defaults import PLAIN_OPTIONS, Defaults, undisturbed
from compare_tables import Row

import records

THREADS = 16
KEYS, RECORDS = 1_000_000, 200_000
TURNS, QUICK_TURNS, QUICK_DIVISOR = 11, 3, 10


def _once(title: str, unit: str, servers: list[Server], measure: Callable[[Server], float]) -> Row:
    return Row(title, unit, {server.kind: [measure(server)] for server in servers})


def _for_readme(row: Row) -> Row:
    return row._replace(in_readme=True)


def _bytes_per_key(keys: int, server: Server) -> float:
    empty = server.settled_rss_bytes()
    server.load(0, keys)
    return float(server.settled_rss_bytes() - empty) / keys


class Costs:
    def __init__(self, programs: dict[str, Defaults], quick: bool) -> None:
        self._programs, self._cores = programs, os.sched_getaffinity(0)
        self._turns, self._divisor = (QUICK_TURNS, QUICK_DIVISOR) if quick else (TURNS, 1)

    def cpu(self) -> Iterator[Row]:
        keys = KEYS // self._divisor
        for has_aof in (False, True):
            with self._servers(options=LOGGED if has_aof else None) as servers:
                for server in servers:
                    server.load(0, keys)
                for test in ("set",) if has_aof else ("get", "set"):
                    what = f"a {test.upper()} in pipelines of 16{', with an AOF' if has_aof else ''}"
                    yield _for_readme(self._benchmark(what, servers, bench_wide.Kind(["-t", test], 80_000, 16, keys)))
        with self._servers() as servers:
            batches = bench_thread_cost.batches_of(bench_thread_cost.WORK["multi2"])[::self._divisor]

            def transaction_ns(server: Server) -> float:
                with server.connect() as connection:
                    return bench_thread_cost.cost_us(server, connection, batches) * 1000
            yield self._in_turns("MULTI, INCR, EXPIRE, EXEC, pipelined by one client", servers, transaction_ns)
            yield self._benchmark("a SET of 1 MiB", servers, bench_wide.KINDS["set-1m"])

    def memory(self) -> Iterator[Row]:
        keys = KEYS // self._divisor
        with self._servers() as servers:
            yield _once("memory of an empty server", "MiB", servers, lambda server: server.settled_rss_bytes() / 2**20)
            yield _for_readme(_once(f"memory of a key of 16 bytes with a value of 16, of {keys:,}", "bytes", servers,
                                    functools.partial(_bytes_per_key, keys)))

    def records(self) -> Iterator[Row]:
        values = records.draw(records.account, RECORDS // self._divisor)
        for what, options in ((f"a JSON string of {sum(map(len, values)) // len(values)} bytes", None),
                              ("that string with `value-compression yes`", {"value-compression": "yes"})):
            with self._servers(options) as servers:
                yield _once(f"memory of {what}, of {len(values):,}", "bytes", servers, functools.partial(bench_compression.resident_bytes_per_key, values))
                yield self._benchmark(f"a pipelined GET of {what}", servers, bench_wide.Kind(["-t", "get"], 32_000, 16, len(values)))
                yield self._in_turns(f"a pipelined SET of {what}", servers, functools.partial(bench_compression.set_ns, values[:len(values) // 16]))

    @contextlib.contextmanager
    def _servers(self, norn_options: dict[str, str] | None = None, options: dict[str, str] | None = None) -> Iterator[list[Server]]:
        """Yields new servers, which have no AOF unless `options` says so."""
        ours = {**PLAIN_OPTIONS, "threads": str(THREADS), **(norn_options or {})}
        with contextlib.ExitStack() as stack:
            servers = [defaults.start(stack, kind, (ours if kind == "norn" else {}) | (options or {})) for kind, defaults in self._programs.items()]
            with undisturbed(servers):
                yield servers

    def _benchmark(self, what: str, servers: list[Server], kind: bench_wide.Kind) -> Row:
        requests = kind.requests // self._divisor
        return self._in_turns(what, servers, lambda server: server.benchmark(kind.words, requests, kind.pipeline, kind.keys, self._cores)[0])

    def _in_turns(self, what: str, servers: list[Server], cost_ns: Callable[[Server], float]) -> Row:
        """The first turn warms up and is not counted."""
        turns = [{server.kind: cost_ns(server) / 1000 for server in servers} for _ in range(self._turns + 1)][1:]
        return Row(f"CPU time of {what}", "µs", {server.kind: [turn[server.kind] for turn in turns] for server in servers})
