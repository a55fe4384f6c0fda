"""The row `sizes` of ci/bench: memory of a key of each type at small, medium and large sizes, with and without TTLs, against the better of
the other servers. And the row `blocked`: resident memory of a blocked client."""

import contextlib
import hashlib
import resource
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

from bench_server import IdleConnections, Server
from bench_types import request_bytes

ROWS = ["sizes", "blocked"]
SIZE_TARGET = 1.10
DATA_BYTES, QUICK_DATA_BYTES = 16_000_000, 500_000  # of one case, roughly
BLOCKED_CLIENTS, BLOCKED_TARGET = 10_000, 4 * 1024
TTL = "99999"
KEY = "key:############"
FLAGS = {"latency-tracking": "no"}  # Valkey and Redis allocate 24 KB at the first call of each command
Commands = list[list[str]]


class Type(NamedTuple):
    """How a key of a type is built, and the sizes at which it is measured."""

    build: Callable[[int], Commands]
    sizes: tuple[int, ...]
    element_bytes: int
    has_key_ttl: bool = True


def _text(number: int, length: int) -> str:
    """Returns text that does not compress well."""
    return hashlib.shake_128(b"%d" % number).hexdigest(length)[:length]


def _adder(command: str, element: Callable[[int], Iterable[str]]) -> Callable[[int], Commands]:
    """Elements arrive 50 at a time, so that no server knows the final size."""
    return lambda size: [[command, KEY, *(arg for n in range(first, min(first + 50, size)) for arg in element(n))]
                         for first in range(0, size, 50)]


def _with_field_ttls(build: Callable[[int], Commands], every: bool) -> Callable[[int], Commands]:
    return lambda size: build(size) + [["HPEXPIRE", KEY, str(int(TTL) * 1000 + n * 997), "FIELDS", "1", f"field:{n}"]
                                       for n in range(size if every else 1)]


def _stream(size: int) -> Commands:
    return [["XADD", KEY, f"{1_700_000_000_000 + n * 37}-0", "reading", _text(n, 12)] for n in range(size)]


def _stream_with_group(size: int) -> Commands:
    return [*_stream(size), ["XGROUP", "CREATE", KEY, "group", "0"], ["XREADGROUP", "GROUP", "group", "consumer", "STREAMS", KEY, ">"]]


_HASH = _adder("HSET", lambda n: (f"field:{n}", _text(n, 10)))
_LONG_HASH = _adder("HSET", lambda n: (f"field:{n}", _text(n, 100)))
COUNTS, FEW_COUNTS = (4, 100, 10_000), (1, 4, 100)
TYPES = {
    "string": Type(lambda size: [["SET", KEY, _text(0, size)]], (16, 100, 250, 500, 1000, 4096, 17_000, 1_000_000), 1),
    "bitmap": Type(lambda size: [["SETBIT", KEY, str(size * n // 8 - 1), "1"] for n in range(8, 65, 8)], (16, 1000, 100_000), 1),
    "hyperloglog": Type(_adder("PFADD", lambda n: (str(n),)), COUNTS, 8),
    "list": Type(_adder("RPUSH", lambda n: (_text(n, 12),)), (4, 100, 1000, 10_000), 14),
    "list-long": Type(_adder("RPUSH", lambda n: (_text(n, 1000),)), (4, 10, 1000), 1000, False),
    "set": Type(_adder("SADD", lambda n: (f"member:{n}",)), (4, 100, 200, 10_000), 20),
    "set-integers": Type(_adder("SADD", lambda n: (str(n * 7),)), COUNTS, 8, False),
    "set-long": Type(_adder("SADD", lambda n: (_text(n, 100),)), FEW_COUNTS, 120, False),
    "zset": Type(_adder("ZADD", lambda n: (str(n * 1.5), f"member:{n}")), (4, 100, 200, 10_000), 40),
    "zset-long": Type(_adder("ZADD", lambda n: (str(n), _text(n, 100))), FEW_COUNTS, 150, False),
    "geo": Type(_adder("GEOADD", lambda n: (str(n % 170), str(n % 83), f"place:{n}")), COUNTS, 40, False),
    "hash": Type(_HASH, COUNTS, 30),
    "hash-one-field-ttl": Type(_with_field_ttls(_HASH, False), (1, *COUNTS), 30, False),
    "hash-all-field-ttls": Type(_with_field_ttls(_HASH, True), COUNTS, 60, False),
    "hash-long": Type(_LONG_HASH, FEW_COUNTS, 130, False),
    "hash-long-one-field-ttl": Type(_with_field_ttls(_LONG_HASH, False), FEW_COUNTS, 130, False),
    "stream": Type(_stream, COUNTS, 200),
    "stream-group": Type(_stream_with_group, COUNTS, 300, False),
}


def _cases() -> Iterator[tuple[str, Commands, int]]:
    """Yields each case's name, the commands of one key, and roughly its bytes."""
    for name, kind in TYPES.items():
        for size in kind.sizes:
            commands, key_bytes = kind.build(size), 100 + size * kind.element_bytes
            yield f"{name}-{size}", commands, key_bytes
            if kind.has_key_ttl:
                yield f"{name}-{size}-ttl", [*commands, ["EXPIRE", KEY, TTL]], key_bytes


def _load(server: Server, commands: Commands, keys: int) -> None:
    template = b"".join(request_bytes(command) for command in commands)
    step = max(1, 200_000 // len(template))
    server.feed((request_bytes(["CLIENT", "REPLY", "OFF"])
                 + b"".join(template.replace(KEY.encode(), b"key:%012d" % n) for n in range(first, min(first + step, keys)))
                 + request_bytes(["CLIENT", "REPLY", "ON"]), 1) for first in range(0, keys, step))
    with server.connect() as conn:
        if conn.command("DBSIZE") != keys or conn.info("errorstats"):
            raise SystemExit(f"sizes: {server.kind} refused one of {sorted({command[0] for command in commands})}")


def _used_bytes(server: Server) -> int:
    """Returns used_memory once the other clients are gone and no table is being resized."""
    with server.connect() as conn:
        while conn.info("clients")["connected_clients"] != "1" or conn.info("memory").get("mem_overhead_db_hashtable_rehashing", "0") != "0":
            time.sleep(0.02)
        return int(conn.info("memory")["used_memory"])


def _measure(bench: Any, commands: Commands, keys: int, cores: set[int]) -> dict[str, dict[str, float]]:
    """Returns the bytes of a key by measure and server. Resident memory is too coarse for the little data of a quick run."""
    with contextlib.ExitStack() as running:
        servers = {kind: running.enter_context(Server(path, kind, cores, flags=FLAGS)) for kind, path in bench.contestants.items()}
        measures = {"used": _used_bytes} if bench.quick else {"used": _used_bytes, "rss": Server.settled_rss_bytes}
        for server in servers.values():
            _load(server, commands, 1)  # what a server allocates once is not counted
        before = {(what, kind): measure(server) for what, measure in measures.items() for kind, server in servers.items()}
        for server in servers.values():
            with server.connect() as conn:
                conn.command("FLUSHALL", "SYNC")
            _load(server, commands, keys + 1)
        figures = {what: {kind: (measure(server) - before[what, kind]) / keys for kind, server in servers.items()}
                   for what, measure in measures.items()}
    return figures


def _sizes(bench: Any, cores: set[int]) -> None:
    for name, commands, key_bytes in _cases():
        keys = max(4, (QUICK_DATA_BYTES if bench.quick else DATA_BYTES) // key_bytes)
        for what, figures in _measure(bench, commands, keys, cores).items():
            base = min(value for kind, value in figures.items() if kind != "norn")
            bench.say(f"{name}-{what}: " + ", ".join(f"{kind} {value:.0f} B" for kind, value in figures.items()))
            unit = "bytes of used_memory" if what == "used" else "resident bytes"
            bench.add(f"{name}-{what}", f"{unit} a key, {keys:,}; the base is the better server", figures, base, SIZE_TARGET)


def _blocked(bench: Any, cores: set[int]) -> None:
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    figures = {}
    for kind, path in bench.contestants.items():
        with Server(path, kind, cores) as server, server.connect() as conn:
            empty = server.settled_rss_bytes()
            with contextlib.closing(IdleConnections(server.port, BLOCKED_CLIENTS)) as clients:
                for number, client in enumerate(clients.sockets):
                    client.sendall(request_bytes(["BLPOP", f"queue:{number}", "600"]))
                while int(conn.info("clients")["blocked_clients"]) < BLOCKED_CLIENTS:
                    time.sleep(0.1)
                time.sleep(6)  # as for the row `idle`
                figures[kind] = (server.settled_rss_bytes() - empty) / BLOCKED_CLIENTS
    bench.add("blocked", f"resident bytes a connection, {BLOCKED_CLIENTS} in BLPOP", figures, None, BLOCKED_TARGET)


def run(bench: Any, named: Iterable[str], cores: set[int]) -> None:
    """Runs those of ROWS that are named."""
    if "sizes" in named:
        _sizes(bench, cores)
    if "blocked" in named:
        _blocked(bench, cores)
