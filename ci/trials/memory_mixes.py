"""Plays seeded mixes of ordinary loads and operations on full caches, each node in a memory cgroup of its own. Needs the right to make those.

A mix fails at maxmemory 75% if norn is killed or leaves anything unserved, and above that if it does not serve what Valkey serves. A mix
that Valkey survives also fails if an application completes under 80% of the writes that it completes on Valkey, or misses a tenth more reads.
"""

import argparse
import contextlib
import dataclasses
import functools
import os
import random
import resource
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "process"))

import cache_client
import cgroups
import memory_loads
import records
from cache_client import Service
from harness import HOST, NORN, Server, is_norn, wait_for
from memory_loads import MB, Load, Unserved
from wire import WireError

LIMIT = 256 * MB
PATIENCE_S = 90
OPERATIONS = ("none", "replica", "full sync", "full sync", "save", "rewrite")
# What went wrong, by the name of the load or step.
Faults = dict[str, str]


@dataclasses.dataclass(frozen=True)
class Mix:
    seed: int
    threads: int
    percent: int
    policy: str
    kind: str
    size: int
    operation: str
    loads: list[Load]
    record_size: int  # of the strings that norn compresses; 0: value-compression is off
    tier_mib: int = 0  # the tier-size of norn; 0: no tier-dir

    def __str__(self) -> str:
        return (f"seed {self.seed}: {self.threads} threads, {self.percent}%, {self.policy}, {self.kind} of {self.size}, {self.operation}; "
                + ", ".join(load.__name__ for load in self.loads)
                + (f"; value-compression, records of {self.record_size}" if self.record_size else "")
                + (f"; tier of {self.tier_mib} MiB" if self.tier_mib else ""))


def draw(seed: int) -> Mix:
    rng = random.Random(seed)
    return Mix(seed, rng.choice((2, 16)), rng.choice((75, 75, 75, 80, 85, 90)), "allkeys-" + rng.choice(("lru", "lru", "lfu", "random")),
               rng.choice([kind for kind in memory_loads.CORE_KINDS if kind != "expiring"]), rng.choice(memory_loads.SIZES),
               rng.choice(OPERATIONS), [memory_loads.writes, *rng.sample(memory_loads.CORE_LOADS + memory_loads.MODULE_LOADS, rng.randint(1, 3))],
               rng.choice((800, 3000, 17_000, 50_000)) if rng.random() < 1 / 3 else 0,
               rng.choice((128, 512)) if rng.random() < 1 / 3 else 0)


def record_writes(mix: Mix) -> Iterator[memory_loads.Command]:
    """Strings of 1.5 times maxmemory. Once compressed, they replace about half of a full cache."""
    text, rng = b"".join(records.draw(records.account, 20_000)), random.Random(mix.seed)
    for number in range(LIMIT * mix.percent // 100 * 3 // 2 // mix.record_size):
        at = rng.randrange(len(text) - mix.record_size)
        yield ["SET", f"record:{number}", text[at:at + mix.record_size]]


class Node:
    def __init__(self, stack: contextlib.ExitStack, program: str, mix: Mix, name: str) -> None:
        # Files in memory would count against the limit.
        directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="norn-memory-", dir="/var/tmp"))
        self.group = cgroups.MemoryGroup(name, LIMIT)
        stack.callback(self.group.remove)
        flags = {"maxmemory": str(LIMIT * mix.percent // 100), "maxmemory-policy": mix.policy, "save": "",
                 "rdbcompression": "yes" if is_norn(program) else "no",  # Valkey's full syncs would take too long
                 "repl-diskless-sync-delay": "0", "appendonly": "yes" if mix.operation == "rewrite" else "no"}
        if mix.record_size and is_norn(program):
            flags["value-compression"] = "yes"
        if mix.tier_mib and is_norn(program):
            flags |= {"tier-dir": directory, "tier-size": f"{mix.tier_mib}mb"}
        self.start = functools.partial(Server, flags, self.group.launcher(program, directory), threads=mix.threads, folder=directory)
        self.server = self.start()
        stack.callback(self.kill)

    def kill(self) -> None:
        self.server.kill()
        with open(os.path.join(self.group.path, "cgroup.procs"), encoding="ascii") as forks:
            for pid in forks.read().split():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(int(pid), signal.SIGKILL)

    def await_primary(self, primary: "Node") -> None:
        end = int(primary.server.info("replication")["master_repl_offset"])

        def in_step() -> bool:
            primary.server.ask("PING")
            info = self.server.info("replication")
            return info["master_link_status"] == "up" and int(info["master_repl_offset"]) >= end
        wait_for(in_step, "the replica is in step", PATIENCE_S)
        if (count := int(primary.server.info("stats")["sync_full"])) > 2:
            raise Unserved(f"{count} full syncs")

    def restart_from_files(self) -> None:
        def is_idle() -> bool:
            info = self.server.info("persistence")
            return bool(info["rdb_bgsave_in_progress"] == info["aof_rewrite_in_progress"] == "0")
        wait_for(is_idle, "the files are written", PATIENCE_S)
        self.kill()
        self.server = self.start()
        if not self.server.ask("DBSIZE"):
            raise Unserved("no keys after a restart")


def play(program: str, mix: Mix, shows_logs: bool) -> tuple[Faults, Service]:
    faults: Faults = {}
    counts = {"writes": 0, "misses": cache_client.READS}

    def visit(number: int) -> None:
        with primary.server.wire() as wire:
            counts["misses"] = cache_client.count_misses(wire, number)

    def attempt(name: str, work: Callable[..., object], *args: object) -> None:
        try:
            work(*args)
        except (Unserved, OSError, WireError, AssertionError) as why:
            faults[name] = str(why)[-160:]

    with contextlib.ExitStack() as stack:
        has_replica = mix.operation in ("replica", "full sync")
        nodes = [Node(stack, program, mix, name) for name in ("primary", "replica")[:1 + has_replica]]
        primary, port = nodes[0], nodes[0].server.port
        if mix.operation == "replica":
            nodes[1].server.ask("REPLICAOF", HOST, port)
            nodes[1].await_primary(primary)
        attempt("fill", memory_loads.pipeline, port, memory_loads.values(mix.kind, mix.size, LIMIT * mix.percent // 100, "old"))
        if mix.record_size:
            attempt("records", memory_loads.pipeline, port, record_writes(mix))
        commands: dict[str, list[object]] = {"full sync": ["REPLICAOF", HOST, port], "save": ["BGSAVE"], "rewrite": ["BGREWRITEAOF"]}
        attempt("pages", visit, 1)
        # A process of its own, so that the loads' threads do not delay it.
        writes = stack.enter_context(ProcessPoolExecutor(1)).submit(cache_client.count_writes, port)
        attempt(mix.operation, nodes[-1].server.ask, *commands.get(mix.operation, ["PING"]))
        with ThreadPoolExecutor(len(mix.loads)) as pool:
            runs = [pool.submit(attempt, load.__name__, load, port, random.Random(f"{mix.seed} {load.__name__}"))
                    for load in mix.loads if is_norn(program) or load not in memory_loads.MODULE_LOADS]
        for run in runs:
            run.result()
        attempt("small writes", lambda: counts.update(writes=writes.result()))
        attempt("pages", visit, 2)
        if has_replica:
            attempt(mix.operation, nodes[1].await_primary, primary)
        logs = [line[:330] for node in nodes for line in node.server.log().splitlines()[-20:]]
        if mix.operation in ("save", "rewrite"):
            attempt(mix.operation, primary.restart_from_files)
        if any(kills := [node.group.kills() for node in nodes]):
            faults["killed"] = str(kills)
        if faults and shows_logs:
            print(*logs, sep="\n")
    return faults, Service(**counts)


def failures(mix: Mix, norn: Faults, valkey: Faults) -> list[str]:
    """Returns norn's faults that Valkey's do not excuse. A killed Valkey has served nothing."""
    return [name for name in norn if mix.percent == 75 or not (name in valkey or "killed" in valkey)]


def shortfalls(mix: Mix, options: argparse.Namespace, norn: Service, valkey: Service) -> Faults:
    """Returns what norn serves worse than Valkey in two runs of both, because other work on the machine can delay either."""
    found = norn.shortfalls(valkey)
    if found:
        (_, norn), (faults, valkey) = play(NORN, mix, options.logs), play(options.valkey, mix, shows_logs=False)
        found = {} if "killed" in faults else {name: text for name, text in norn.shortfalls(valkey).items() if name in found}
    if any(load in memory_loads.MODULE_LOADS for load in mix.loads):  # only norn has evicted for their keys
        found.pop("reads missed", None)
    return found


def judge(mix: Mix, options: argparse.Namespace) -> bool:
    """Plays the mix, prints its outcome, and returns whether it has passed. Valkey plays only where it can change the verdict."""
    began = time.monotonic()
    norn, service = play(NORN, mix, options.logs)
    line = f"{mix} ({time.monotonic() - began:.0f} s; {service.writes} writes, {service.misses} misses"
    valkey: Faults = {}
    worse: Faults = {}
    if options.valkey and (norn or service.shortfalls(cache_client.best_service()) or options.always_control):
        valkey, control = play(options.valkey, mix, shows_logs=False)
        if "killed" not in valkey:
            line += f"; Valkey {control.writes} and {control.misses}"
            worse = shortfalls(mix, options, service, control)
    passed = not worse and not failures(mix, norn, valkey)
    print(f"{'ok' if passed else 'FAILED':6} {line})",
          *(f"{name}: {faults}" for name, faults in (("norn", norn | worse), ("Valkey", valkey)) if faults), sep="\n       ", flush=True)
    return passed


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/memory", description=__doc__)
    parser.add_argument("--seeds", default="1..50", help="FIRST..LAST, or a list with commas (default: 1..50)")
    parser.add_argument("--valkey", default=os.environ.get("VALKEY_SERVER"), help="the control; without it, every fault of norn fails, and writes and misses are only shown")
    parser.add_argument("--always-control", action="store_true", help="play Valkey also where norn has served everything")
    parser.add_argument("--percent", type=int, help="maxmemory for all mixes (default: drawn from 75 to 90)")
    parser.add_argument("--logs", action="store_true", help="print the ends of norn's logs after a fault")
    options = parser.parse_args()
    first, _, last = options.seeds.partition("..")
    seeds = list(range(int(first), int(last) + 1) if last else map(int, first.split(",")))
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    failed = sum(not judge(dataclasses.replace(mix, percent=options.percent or mix.percent), options) for mix in map(draw, seeds))
    print(f"{len(seeds) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except cgroups.Unavailable as reason:
        sys.exit(str(reason))
