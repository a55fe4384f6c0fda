"""The rows of ci/bench about synchronous replication: a primary and its replica with target-sync-replicas 1 beside such a pair without,
in short turns. The replicas share the load's core."""

import contextlib
import os
import re
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from typing import Any, Collection, Iterator

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree
from bench_server import HOST, Server
from cluster import free_node_port
from harness import wait_for
from wire import encode

KEYS, SAMPLES, TURNS = 100_000, 5000, 3
# name -> (pipeline, requests of a turn, least share of the plain pair's throughput)
SET_ROWS = {"sync-set-p1": (1, 30_000, 0.8), "sync-set-p16": (16, 300_000, 0.9)}
# name -> (pipeline, requests of a turn, threads)
GET_ROWS = {"sync-get-p16": (16, 400_000, 1), "sync-get-p1-threads2": (1, 30_000, 2)}
GET_TARGET = 1.05
ROWS = ["sync-p50", *SET_ROWS, *GET_ROWS, "sync-replica-silent", "sync-many-shards"]
HELD_MAX_MS = 2500
# Each bus link has fibers with guarded stacks. Before Linux 6.13, this many need vm.max_map_count of a million.
SHARDS = 100

Pair = tuple[Server, Server]  # a primary and its replica


def form_shard(primary: Server, replica: Server, synchronous: bool) -> None:
    """Makes a cluster of two new nodes. synchronous: also waits for the replica to join the in-sync set."""
    primary.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
    primary.ask("CLUSTER", "MEET", HOST, str(replica.port))
    wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", primary.ask("CLUSTER", "MYID")) == "OK", "the replica knows its primary")
    wait_for(lambda: replica.info("replication").get("master_link_status") == "up", "the replica has its copy")
    wait_for(lambda: not synchronous or primary.info("replication").get("sync_replicas") == "1", "the replica is in the set")
    wait_for(lambda: primary.ask("SET", "k", "v") == "OK", "the primary takes writes")


@contextlib.contextmanager
def pair(path: str, synchronous: bool, cores: tuple[set[int], set[int]], threads: int) -> Iterator[Pair]:
    flags = {"cluster-enabled": "yes", "target-sync-replicas": str(int(synchronous))}
    with Server(path, "norn", cores[0], threads, flags=flags, port=free_node_port()) as primary, \
            Server(path, "norn", cores[1], flags=flags, port=free_node_port()) as replica:
        form_shard(primary, replica, synchronous)
        primary.load(0, KEYS)
        yield primary, replica


def latency(bench: Any, plain: Pair, synchronous: Pair, load_cores: set[int]) -> None:
    """One client. A round trip is what PING takes: between the same two cores as a primary and its replica."""
    probes = {"ping": (plain[0], ["PING"]), "plain": (plain[0], ["SET", "k", "v"]), "sync": (synchronous[0], ["SET", "k", "v"])}
    took: dict[str, list[int]] = {name: [] for name in probes}
    before = os.sched_getaffinity(0)
    os.sched_setaffinity(0, load_cores)
    try:
        for _ in range(10):
            for name, (server, args) in probes.items():
                with socket.create_connection((HOST, server.port)) as conn:
                    request = encode(args)
                    for _ in range(SAMPLES // 10):
                        began = time.perf_counter_ns()
                        conn.sendall(request)
                        reply = conn.recv(256)
                        took[name].append(time.perf_counter_ns() - began)
                        if not reply.startswith(b"+"):
                            raise SystemExit(f"{args}: {reply!r}")
    finally:
        os.sched_setaffinity(0, before)
    p50 = {name: statistics.median(values) / 1000 for name, values in took.items()}
    bench.say("sync-p50: " + ", ".join(f"{name} {us:.1f} us" for name, us in p50.items()))
    bench.add("sync-p50", "us that the option adds to a SET; against a round trip", {"norn": p50["sync"] - p50["plain"]}, p50["ping"], 1.2, p50)


def turns(bench: Any, pairs: tuple[Pair, Pair], test: str, requests: int, pipeline: int, load_cores: set[int]) -> dict[str, float]:
    """Returns medians over the turns: the CPU time and the rate of the synchronous primary, and of the plain one."""
    rows = []
    requests //= 4 if bench.quick else 1
    for _ in range((1 if bench.quick else TURNS) * bench.repetitions + 1):  # the first warms up and is not counted
        measured = []
        for primary, replica in pairs:
            measured.append(primary.benchmark(test, requests, pipeline, KEYS, load_cores))
            replica.catch_up(primary)
        (plain_ns, plain_rate), (ns, rate) = measured
        rows.append({"ns": ns, "rate": rate, "plain_ns": plain_ns, "plain_rate": plain_rate})
    return {name: statistics.median(row[name] for row in rows[1:]) for name in rows[0]}


@contextlib.contextmanager
def writing(pairs: tuple[Pair, Pair]) -> Iterator[None]:
    """Writes one key on both primaries 200 times a second, so that reads meet uncommitted writes of another slot."""
    halt = threading.Event()

    def write() -> None:
        with pairs[0][0].connect() as one, pairs[1][0].connect() as other:
            while not halt.wait(0.005):
                one.command("SET", "k", "v")
                other.command("SET", "k", "v")

    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield
    finally:
        halt.set()
        writer.join()


def reads(bench: Any, name: str, pairs: tuple[Pair, Pair], load_cores: set[int]) -> None:
    pipeline, requests, _ = GET_ROWS[name]
    with writing(pairs):
        found = turns(bench, pairs, "get", requests, pipeline, load_cores)
    bench.say(f"{name}: {found['ns']:.0f} ns, {found['plain_ns']:.0f} ns without the option")
    bench.add(name, "ns of server CPU a command; against no option", {"norn": found["ns"]}, found["plain_ns"], GET_TARGET, found)


def silent_replica(bench: Any, synchronous: Pair) -> None:
    primary, replica = synchronous
    with primary.connect() as conn:
        replica.process.send_signal(signal.SIGSTOP)
        began = time.monotonic()
        try:
            conn.command("SET", "k", "v")
        finally:
            replica.process.send_signal(signal.SIGCONT)
    held_ms = (time.monotonic() - began) * 1000
    bench.add("sync-replica-silent", "ms that a reply is held", {"norn": held_ms}, None, HELD_MAX_MS)


def many_shards(bench: Any) -> None:
    """Plays scenarios/sync/sync_mass_loss.toml with SHARDS shards, with the norn-sim beside the server."""
    simulator = os.path.join(os.path.dirname(bench.contestants["norn"]), "norn-sim")
    if not os.access(simulator, os.X_OK):
        bench.say(f"sync-many-shards: left out, as {simulator} is not built")
        return
    story = re.sub(r"(?m)^shards = .*$", f"shards = {SHARDS}", tree.read(tree.ROOT, "scenarios/sync/sync_mass_loss.toml"))
    with tempfile.TemporaryDirectory(prefix="norn-bench-") as folder:
        with open(os.path.join(folder, "story.toml"), "w", encoding="utf-8") as out:
            out.write(story)
        done = subprocess.run([os.path.abspath(simulator), "run", "story.toml", "--seed", "1", "--log", "log"], cwd=folder,
                              capture_output=True, text=True, check=False)
        found = re.search(r"\d+ shards lost .* held for (\d+) ms.*", tree.read(folder, "log"))
    if found is None:
        raise SystemExit(f"sync-many-shards: {done.stderr}")
    bench.say(f"sync-many-shards: {found.group(0)}")
    held_ms = int(found.group(1))
    bench.add("sync-many-shards", "simulated ms that replies are held", {"norn": held_ms}, None, HELD_MAX_MS)


def run(bench: Any, wanted: Collection[str], server_cores: set[int], load_cores: set[int]) -> None:
    """bench: bench_rows.Bench."""
    path = bench.contestants["norn"]
    for threads in (1, 2):
        names = [name for name in ROWS[:-1] if name in wanted and GET_ROWS.get(name, (0, 0, 1))[2] == threads]
        if not names:
            continue
        cores = (server_cores if threads == 1 else server_cores | load_cores, load_cores)
        with pair(path, False, cores, threads) as plain, pair(path, True, cores, threads) as synchronous:
            for name in names:
                if name in SET_ROWS:
                    pipeline, requests, share = SET_ROWS[name]
                    found = turns(bench, (plain, synchronous), "set", requests, pipeline, load_cores)
                    bench.say(f"{name}: the primary takes {found['ns']:.0f} ns, {found['plain_ns']:.0f} ns without the option")
                    bench.add(name, "commands a second, 50 clients; against no option", {"norn": found["rate"]},
                              found["plain_rate"], share, found, at_least=True)
                elif name in GET_ROWS:
                    reads(bench, name, (plain, synchronous), load_cores)
                elif name == "sync-p50":
                    latency(bench, plain, synchronous, load_cores)
                else:
                    silent_replica(bench, synchronous)
    if "sync-many-shards" in wanted:
        many_shards(bench)
