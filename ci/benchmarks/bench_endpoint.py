"""The rows of ci/bench about `endpoint-port`. Endpoint and owner have one thread each and share a core, as nutcracker and the owner do; their
CPU times are added. All ways to the owner take turns."""

import contextlib
import os
import resource
import shutil
import socket
import statistics
import subprocess
import tempfile
from collections.abc import Collection, Iterator
from typing import Any

from bench_server import HOST, Server, cpu_ns_of
from cluster import free_node_port
from harness import free_port, wait_for
from wire import Wire, encode

KEYS = 100_000
# name -> (pipeline, requests of a turn, target ratio to nutcracker and the owner)
FORWARD_ROWS = {"endpoint-get-p1": (1, 120_000, 0.9), "endpoint-get-p16": (16, 1_200_000, 0.4)}
OWN_TARGET = 1.05
CLIENTS, LINK_THREADS, LINKS_TARGET = 10_000, 2, 4
ROWS = [*FORWARD_ROWS, "endpoint-own", "endpoint-links"]

NUTCRACKER_POOL = """pool:
  listen: {host}:{port}
  redis: true
  servers:
   - {host}:{owner}:1
"""

# A way to the owner's keys: the port, and the processes that serve it.
Way = tuple[int, list[int]]


def start_node(path: str, cores: set[int], threads: int, flags: dict[str, str]) -> tuple[Server, int]:
    """Returns the node and the port of its endpoint."""
    port = free_port()
    flags = {"cluster-enabled": "yes", "endpoint-port": str(port), **flags}
    return Server(path, "norn", cores, threads, flags=flags, port=free_node_port()), port


def serves(port: int) -> bool:
    try:
        with Wire((HOST, port), 30) as wire:
            return bool(wire.run("SET", "k", "v") == "OK")
    except ConnectionRefusedError:
        return False


@contextlib.contextmanager
def proxy(path: str, owner: Server, cores: set[int], threads: int) -> Iterator[Way]:
    node, port = start_node(path, cores, threads, {"endpoint-only": "yes"})
    with node:
        node.ask("CLUSTER", "MEET", HOST, str(owner.port))
        wait_for(lambda: serves(port), "the endpoint serves")
        yield port, [node.pid, owner.pid]


@contextlib.contextmanager
def nutcracker(program: str, owner: Server, cores: set[int]) -> Iterator[Way]:
    port = free_port()
    with tempfile.TemporaryDirectory(prefix="norn-bench-") as folder:
        with open(os.path.join(folder, "pool.yml"), "w", encoding="ascii") as out:
            out.write(NUTCRACKER_POOL.format(host=HOST, port=port, owner=owner.port))
        # Without -a its statistics are served on all addresses.
        argv = [program, "-c", "pool.yml", "-o", "log", "-p", "pid", "-a", HOST, "-s", str(free_port())]
        with subprocess.Popen(argv, cwd=folder, stdin=subprocess.DEVNULL, preexec_fn=lambda: os.sched_setaffinity(0, cores)) as process:
            try:
                wait_for(lambda: serves(port), "nutcracker serves")
                yield port, [process.pid, owner.pid]
            finally:
                process.kill()


def turns(bench: Any, owner: Server, ways: dict[str, Way], pipeline: int, requests: int, load_cores: set[int]) -> dict[str, float]:
    """Returns the nanoseconds of CPU time a GET, of each way and of its owner alone, as medians over the turns."""
    requests //= 4 if bench.quick else 1
    rows = []
    for _ in range(bench.repetitions + 1):  # the first warms up and is not counted
        row = {}
        for name, (port, pids) in ways.items():
            before = [cpu_ns_of(pid) for pid in pids]
            row[f"{name}: owner"], _ = owner.benchmark("get", requests, pipeline, KEYS, load_cores, port=port)
            row[name] = sum(cpu_ns_of(pid) - ns for pid, ns in zip(pids, before)) / requests
        rows.append(row)
    return {name: statistics.median(row[name] for row in rows[1:]) for name in rows[0]}


def forwarded(bench: Any, names: list[str], owner: Server, server_cores: set[int], load_cores: set[int]) -> None:
    program = shutil.which("nutcracker") or shutil.which("nutcracker", path="/usr/sbin")
    if program is None:
        bench.say(f"{', '.join(names)}: left out, as nutcracker is not installed (ci/install endpoint)")
        return
    with proxy(bench.contestants["norn"], owner, server_cores, 1) as ours, nutcracker(program, owner, server_cores) as theirs:
        for name in names:
            pipeline, requests, target = FORWARD_ROWS[name]
            found = turns(bench, owner, {"endpoint": ours, "nutcracker": theirs}, pipeline, requests, load_cores)
            bench.say(f"{name}: " + ", ".join(f"{way} {ns:.0f} ns" for way, ns in found.items()))
            bench.add(name, "ns of CPU a GET, endpoint and owner; against nutcracker and owner", {"norn": found["endpoint"]}, found["nutcracker"],
                      target, found)


def own_keys(bench: Any, owner: Server, port: int, load_cores: set[int]) -> None:
    ways = {"endpoint": (port, [owner.pid]), "normal": (owner.port, [owner.pid])}
    for name, (pipeline, requests, _) in FORWARD_ROWS.items():
        found = turns(bench, owner, ways, pipeline, requests, load_cores)
        bench.add(name.replace("get", "own"), "ns of CPU a GET of an own key; against the normal port", {"norn": found["endpoint"]},
                  found["normal"], OWN_TARGET, found)


def sockets_of(pid: int) -> int:
    count = 0
    for entry in os.scandir(f"/proc/{pid}/fd"):
        with contextlib.suppress(FileNotFoundError):
            count += os.readlink(entry.path).startswith("socket:")
    return count


def links(bench: Any, owner: Server, cores: set[int]) -> None:
    """Counts all sockets that the owner has more than before the proxy came, those of the bus too."""
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    if hard < CLIENTS + 1200:
        raise SystemExit(f"endpoint-links: needs {CLIENTS + 1200} open files, the limit is {hard}: raise it (ulimit -Hn)")
    wait_for(lambda: int(owner.info("clients")["connected_clients"]) <= 2, "the clients of earlier rows have left")
    before = sockets_of(owner.pid)
    with proxy(bench.contestants["norn"], owner, cores, LINK_THREADS) as (port, _), contextlib.ExitStack() as stack:
        clients = [stack.enter_context(socket.create_connection((HOST, port), 60)) for _ in range(CLIENTS)]
        most = 0
        for command, reply in ((["SET", "k", "v"], b"+OK\r\n"), (["GET", "k"], b"$1\r\nv\r\n")):
            for client in clients:
                client.sendall(encode(command))
            most = max(most, sockets_of(owner.pid))
            if any(client.recv(64) != reply for client in clients):
                raise SystemExit(f"endpoint-links: a wrong reply to {command[0]}")
        most = max(most, sockets_of(owner.pid))
    bench.add("endpoint-links", f"sockets at the owner for each endpoint thread, {CLIENTS} clients", {"norn": (most - before) / LINK_THREADS},
              None, LINKS_TARGET)


def run(bench: Any, wanted: Collection[str], server_cores: set[int], load_cores: set[int]) -> None:
    """bench: bench_rows.Bench."""
    if not any(name in wanted for name in ROWS):
        return
    owner, port = start_node(bench.contestants["norn"], server_cores, 1, {})
    with owner:
        owner.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        wait_for(lambda: owner.ask("SET", "k", "v") == "OK", "the owner takes writes")
        owner.load(0, KEYS)
        if "endpoint-own" in wanted:
            own_keys(bench, owner, port, load_cores)
        if "endpoint-links" in wanted:
            links(bench, owner, server_cores | load_cores)
        if names := [name for name in FORWARD_ROWS if name in wanted]:
            forwarded(bench, names, owner, server_cores, load_cores)
