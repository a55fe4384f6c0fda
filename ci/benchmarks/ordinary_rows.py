"""The ordinary case, for ci/compare and ci/bench: connections that stay open, no pipelines, a full cache, and both event loops.

CPU time is that of the server's whole process. The clients share a core with the server, and 16 requests arrive for each wake-up.
For latency the clients poll on a core of their own, and requests arrive at random times with a fixed mean rate. Snapshots and the AOF are off.
"""

import contextlib
import functools
import itertools
import random
import resource
import statistics
import sys
import time
from collections.abc import Callable, Collection, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

from bench_server import CHUNK, IdleConnections, Server
from compare_tables import Row
from ordinary_clients import Clients, Request
from ordinary_servers import Servers, Setup, has_io_uring, placed
from ordinary_turns import alternate, percentile
from wire import encode

CLIENTS, BATCH, SUBSCRIBERS = 50, 16, 16
BATCHES = 30  # of a turn
RATE, LATENCY_TURN_S = 10_000, 0.2
WARM_UP_S = 0.8  # norn needs about 0.3 s to gather its connections on few threads
MAXMEMORY, CACHED_VALUE, PIPELINE = "64mb", b"v" * 200, 64
VALUE = b"v" * 16


class Size(NamedTuple):
    keys: int
    idle_clients: int
    cpu_turns: int
    latency_turns: int


FULL, QUICK = Size(1_000_000, 3000, 41, 9), Size(100_000, 500, 7, 3)


Rows = dict[str, Row]  # of one case, by the suffix of their names


def _connect(stack: contextlib.ExitStack, server: Server, count: int) -> Clients:
    return stack.enter_context(contextlib.closing(Clients(server.port, count)))


# A load connects its clients to a server. It returns a function that plays one turn and returns the number of operations.
Load = Callable[[contextlib.ExitStack, Server, Size], Callable[[], int]]


def _batches(clients: Clients, requests: Iterator[Request], count: int = BATCHES, size: int = BATCH) -> int:
    for _ in range(count):
        clients.send_together(list(itertools.islice(requests, size)))
    return count * size


def _on_random_keys(template: bytes, reply_lines: int, keys: int) -> Iterator[Request]:
    draw = random.Random(1)
    while True:
        yield Request(template % int(draw.random() * keys), reply_lines)


def _gets(keys: int) -> Iterator[Request]:
    return _on_random_keys(b"*2\r\n$3\r\nGET\r\n$16\r\nkey:%012d\r\n", 2, keys)


def _set_template(value: bytes) -> bytes:
    return b"*3\r\n$3\r\nSET\r\n$16\r\nkey:%%012d\r\n$%d\r\n%s\r\n" % (len(value), value)


def sets(keys: int) -> Iterator[Request]:
    return _on_random_keys(_set_template(VALUE), 1, keys)


def get_load(stack: contextlib.ExitStack, server: Server, size: Size) -> Callable[[], int]:
    return functools.partial(_batches, _connect(stack, server, CLIENTS), _gets(size.keys))


def set_load(stack: contextlib.ExitStack, server: Server, size: Size) -> Callable[[], int]:
    return functools.partial(_batches, _connect(stack, server, CLIENTS), sets(size.keys))


def pipelined_set_load(stack: contextlib.ExitStack, server: Server, size: Size) -> Callable[[], int]:
    clients, singles, depth = _connect(stack, server, CLIENTS), sets(size.keys), 16
    requests = (Request(b"".join(single.data for single in itertools.islice(singles, depth)), depth) for _ in itertools.count())
    return lambda: _batches(clients, requests, 8) * depth


_unused_keys = itertools.count()


def _new_keys(pipeline: int) -> Iterator[Request]:
    template = _set_template(CACHED_VALUE)
    while True:
        yield Request(b"".join([template % number for number in itertools.islice(_unused_keys, pipeline)]), pipeline)


def _evicting_set(stack: contextlib.ExitStack, server: Server, _: Size) -> Callable[[], int]:
    return functools.partial(_batches, _connect(stack, server, CLIENTS), _new_keys(1))


def _evicting_pipeline(stack: contextlib.ExitStack, server: Server, _: Size) -> Callable[[], int]:
    clients, requests = _connect(stack, server, 8), _new_keys(PIPELINE)
    return lambda: _batches(clients, requests, 4, 8) * PIPELINE


def _publish(stack: contextlib.ExitStack, server: Server, _: Size) -> Callable[[], int]:
    publisher, subscribers = _connect(stack, server, 1), _connect(stack, server, SUBSCRIBERS)
    subscribers.send_together([Request(encode(["SUBSCRIBE", "news"]), 6)] * SUBSCRIBERS)
    message = [Request(encode(["PUBLISH", "news", VALUE]), 1)]

    def turn() -> int:
        for _ in range(BATCHES):
            publisher.send_together(message)
            subscribers.await_push(7)
        return BATCHES
    return turn


def _rate_limiter(stack: contextlib.ExitStack, server: Server, _: Size) -> Callable[[], int]:
    """A sliding window: each check drops old times, adds its own and counts, in one round trip."""
    def checks() -> Iterator[Request]:
        for number in itertools.count():
            now = 1_700_000_000.654321 + number / 100
            commands = (["ZREMRANGEBYSCORE", "limit", 0, now - 1], ["ZADD", "limit", now, number], ["ZCOUNT", "limit", now - 0.1, now])
            yield Request(b"".join(map(encode, commands)), len(commands))
    return functools.partial(_batches, _connect(stack, server, CLIENTS), checks(), 10)


def _cpu_us(server: Server, turn: Callable[[], int]) -> float:
    before = sum(member.cpu_ns() for member in server.group)
    operations = turn()
    time.sleep(0.001)  # lets the server finish the work that follows its last reply
    return float(sum(member.settled_cpu_ns() for member in server.group) - before) / operations / 1000


def cpu_rows(what: str, load: Load, servers: list[Server], size: Size) -> Rows:
    with contextlib.ExitStack() as stack, placed(servers, share_core=True):
        turns = {server.kind: functools.partial(_cpu_us, server, load(stack, server, size)) for server in servers}
        samples = alternate(turns, size.cpu_turns, WARM_UP_S)
    return {"": Row(f"CPU time of {what}", "µs", samples)}


def latency_rows(what: str, requests_of: Callable[[int], Iterator[Request]], servers: list[Server], size: Size) -> Rows:
    def turn(clients: Clients, requests: Iterator[Request], draw: random.Random) -> list[float]:
        times = itertools.accumulate(draw.expovariate(RATE) for _ in range(int(RATE * LATENCY_TURN_S)))
        return clients.send_on_schedule(list(zip(times, requests)))
    with contextlib.ExitStack() as stack, placed(servers, share_core=False):
        turns = {server.kind: functools.partial(turn, _connect(stack, server, CLIENTS), requests_of(size.keys), random.Random(1))
                 for server in servers}
        latencies = alternate(turns, size.latency_turns, WARM_UP_S)
    return {f"-p{percent}": Row(f"{name} latency of {RATE:,} {what} a second", "µs",
                                {kind: [percentile(one, percent) * 1e6 for one in of_turns] for kind, of_turns in latencies.items()})
            for name, percent in (("median", 50), ("99th percentile of the", 99))}


def _idle_memory(servers: list[Server], size: Size) -> Rows:
    def bytes_per_client(server: Server) -> list[float]:
        empty = server.settled_rss_bytes()
        with contextlib.closing(IdleConnections(server.port, size.idle_clients)):
            time.sleep(8)  # servers shrink a client's buffers only after some idle seconds
            return [(server.rss_bytes() - empty) / size.idle_clients]
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    with ThreadPoolExecutor(len(servers)) as pool:
        samples = dict(zip((server.kind for server in servers), pool.map(bytes_per_client, servers)))
    return {"": Row(f"memory of an idle client, of {size.idle_clients:,}", "bytes", samples)}


def _load_keys(size: Size, server: Server) -> None:
    server.load(0, size.keys)


def _fill_cache(_: Size, server: Server) -> None:
    with server.connect() as connection:
        connection.command("CONFIG", "SET", "maxmemory", MAXMEMORY, "maxmemory-policy", "allkeys-lru")
        while connection.info("stats")["evicted_keys"] == "0":
            server.feed(itertools.islice(_new_keys(CHUNK), 4))


def _stay_empty(_size: Size, _server: Server) -> None:
    pass


class Case(NamedTuple):
    setup: Setup
    measure: Callable[[list[Server], Size], Rows]
    ratio_max: float  # the target of ci/bench
    with_limit: bool = False


def _cpu_case(what: str, load: Load, setup: Setup, ratio_max: float, with_limit: bool = False) -> Case:
    return Case(setup, functools.partial(cpu_rows, what, load), ratio_max, with_limit)


LOOPS = {"io_uring": 0.82, "epoll": 0.98}  # with the target for a request's CPU time
FULL_SET = "a SET at `maxmemory`"
# Each group has its own servers: how they are filled, and the cases by name.
GROUPS: list[tuple[Callable[[Size, Server], None], dict[str, Case]]] = [
    (_load_keys, {
        **{f"get-{loop}-{threads}": _cpu_case("a GET", get_load, Setup(threads, loop), target, True) for threads in (2, 16) for loop, target in LOOPS.items()},
        **{f"set-{loop}-16": _cpu_case("a SET", set_load, Setup(16, loop), target) for loop, target in LOOPS.items()},
        **{f"latency-{loop}": Case(Setup(16, loop), functools.partial(latency_rows, "GETs", _gets), 1.0, True) for loop in LOOPS}}),
    (_fill_cache, {
        **{f"full-{threads}": _cpu_case(FULL_SET, _evicting_set, Setup(threads), 0.8) for threads in (1, 2, 16)},
        "full-epoll-16": _cpu_case(FULL_SET, _evicting_set, Setup(16, "epoll"), 1.0),
        **{f"full-p{PIPELINE}-{threads}": _cpu_case(f"{FULL_SET} in pipelines of {PIPELINE}", _evicting_pipeline, Setup(threads), 0.8)
           for threads in (1, 2, 16)}}),
    (_stay_empty, {
        "idle": Case(Setup(16), _idle_memory, 1.6),  # first: earlier clients would leave free memory behind
        "publish": _cpu_case(f"a PUBLISH to {SUBSCRIBERS} subscribers", _publish, Setup(16), 1.1),
        "limiter": _cpu_case("a rate limiter's check with 100 fractional scores", _rate_limiter, Setup(16), 1.0)}),
]
CASES = [name for _, cases in GROUPS for name in cases]
ROWS = ["ordinary", *(f"ordinary-{name}" for name in CASES)]
IN_README = ("get-epoll-16", "get-io_uring-16", "latency-epoll-p50", "full-epoll-16")


def measure(programs: dict[str, str], quick: bool, wanted: Collection[str]) -> Iterator[tuple[str, Case, Row]]:
    """Yields the rows of the `wanted` cases, each with its name. programs: paths by name, with "norn" among them."""
    size, io_uring = QUICK if quick else FULL, has_io_uring(programs["norn"])
    for fill, cases in GROUPS:
        with Servers(programs, functools.partial(fill, size)) as servers:
            for name, case in cases.items():
                if name not in wanted:
                    continue
                if case.setup.event_loop == "io_uring" and not io_uring:
                    print(f"{name}: left out; io_uring is not available", file=sys.stderr)
                    continue
                for suffix, row in case.measure(servers.of(case.setup, case.with_limit), size).items():
                    yield name + suffix, case, row._replace(title=f"{row.title}; {case.setup}", in_readme=name + suffix in IN_README)


def run(bench: Any, wanted: Collection[str]) -> None:
    """Adds the rows of ci/bench. bench: bench_rows.Bench."""
    cases = [name for name in CASES if "ordinary" in wanted or f"ordinary-{name}" in wanted]
    if not cases:
        return
    for name, case, row in measure(bench.contestants, bench.quick, cases):
        figures = {kind: statistics.median(samples) for kind, samples in row.samples.items()}
        bench.say(f"ordinary-{name}: " + ", ".join(f"{kind} {figure:.1f}" for kind, figure in figures.items()))
        bench.add(f"ordinary-{name}", f"{row.unit}: {row.title}", figures, figures["redis"], case.ratio_max, {"samples": row.samples})
