"""The rows of ci/compare about the price of norn's defaults: the CPU time and latency of a lone server, and of a cluster's primary with its
replica. The clients and turns are those of the ordinary case."""

import contextlib
from collections.abc import Iterator

import ordinary_rows
from bench_server import Server
from bench_sync import form_shard
from cluster import free_node_port
from compare_defaults import PLAIN_OPTIONS, Defaults, undisturbed
from compare_tables import PLAIN, Row
from ordinary_rows import cpu_rows, get_load, latency_rows, pipelined_set_load, set_load, sets

KEYS = 100_000  # so few that the AOF stays below the size of its first rewrite
CLUSTER_OPTIONS = {"cluster-enabled": "yes", "repl-diskless-sync-delay": "0"}  # the delay would only slow the set-up


def _start(stack: contextlib.ExitStack, programs: dict[str, Defaults], kind: str, as_shard: bool) -> Server:
    defaults, options = (programs["norn"], PLAIN_OPTIONS) if kind == PLAIN else (programs[kind], {})
    if not as_shard:
        return defaults.start(stack, kind, options)
    primary, replica = (defaults.start(stack, kind, options | CLUSTER_OPTIONS, free_node_port()) for _ in range(2))
    form_shard(primary, replica, synchronous=kind == "norn")
    primary.group.append(replica)
    return primary


def rows(programs: dict[str, Defaults], quick: bool) -> Iterator[Row]:
    size = (ordinary_rows.QUICK if quick else ordinary_rows.FULL)._replace(keys=KEYS)
    for where, as_shard in (("a lone server", False), ("a primary and its replica", True)):
        with contextlib.ExitStack() as stack:
            servers = [_start(stack, programs, kind, as_shard) for kind in (*programs, PLAIN)]
            for server in servers:
                server.load(0, KEYS)
            stack.enter_context(undisturbed(servers))
            (get,), (put,), (pipelined,) = (cpu_rows(what, load, servers, size).values() for what, load in (
                ("a GET", get_load), ("a SET", set_load), ("a SET in pipelines of 16", pipelined_set_load)))
            median, tail = latency_rows("SETs", sets, servers, size).values()
            for row, in_readme in ((get, not as_shard), (put, True), (pipelined, False), (median, as_shard), (tail, False)):
                yield row._replace(title=f"{where}: {row.title}", in_readme=in_readme)
