"""Trials of short node timeouts on real processes.

compare: three primaries with a replica each, on hosts of their own, with norn and Valkey at one timeout. It prints the time without
writes, the failovers and the lost writes after a silent host, after a slow command, and after a host that falls silent during one.

soak: a primary and two replicas at a timeout of 1 s, each with half a core, run slow commands, snapshots and full syncs. It fails at
any election or refused write.
"""

import argparse
import json
import os
import random
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from typing import Any, Callable, Sequence

from durability_hosts import PORT, UNSHARE, make_bridge
from failover_run import Cluster, Layout, Writer, longest_outage

# isort: split
from cluster import ClusterCase, me
from harness import HOST, NORN, Server, wait_for
from wire import ErrorReply, Wire, WireError, encode

FAULTS = {"silent": "a silent host", "slow": "a slow command", "both": "a silent host during a slow command"}
SLOW_S = 5
MEMBERS = 5000
BACKLOG_BYTES = 1 << 20
THROTTLE_PERIOD_S = 0.1  # as for a cgroup's CPU quota


def slow_union(run: Callable[..., Any], key: str, seconds: float) -> list[Any]:
    """Fills a sorted set, and returns the arguments of a ZUNION of it that takes about so long."""
    run("ZADD", key, *(word for number in range(MEMBERS) for word in (number, number)))
    began = time.monotonic()
    run("ZUNION", 500, *[key] * 500)
    count = int(500 * seconds / (time.monotonic() - began))
    return [count, *[key] * count]


def play(server: str, fault: str, timeout_s: int, seed: int) -> dict[str, float]:
    """One run of `compare`. Requires the namespaces of durability_hosts.UNSHARE."""
    make_bridge()
    cluster = Cluster(server, Layout(fault, ("ad", "be", "cf"), {"save": ""}, timeout_s), tempfile.mkdtemp(dir="/run"))
    cluster.form()
    (primary, replica), key = cluster.shards[0], cluster.keys[0]
    reader = Wire((primary.ip, PORT), 60)
    union = slow_union(reader.run, f"{{{key}}}z", SLOW_S)
    writers = [Writer(primary, key), Writer(replica, key)]
    for writer in writers:
        writer.start()
    time.sleep(2 + random.Random(seed).uniform(0, timeout_s / 2))  # pings are at any phase
    if fault != "silent":
        reader.send(encode(("ZUNION", *union)))
        time.sleep(1)
    if fault != "slow":
        primary.power_off()
        cluster.nodes.remove(primary)
        cluster.shards[0].remove(primary)
    time.sleep(2 * SLOW_S + 2 * timeout_s)
    end = time.monotonic()
    for writer in writers:
        writer.halt.set()
        writer.join()
    cluster.await_health()
    outage_s = longest_outage([[at for writer in writers for at in writer.acknowledged.values()]], end)
    if outage_s is None:
        raise SystemExit("the writes have not resumed")
    return {"outage_s": outage_s, "failovers": replica.info("INFO", "replication")["role"] == "master", "lost": cluster.lost(writers)}


def compare(args: argparse.Namespace) -> int:
    print("| fault | server | time without writes | runs with a failover | lost writes |\n|---|---|---|---|---|")
    for fault, title in FAULTS.items():
        for name, server in (("norn", NORN), ("Valkey", args.valkey)):
            command = [*UNSHARE, sys.executable, os.path.abspath(__file__), server, fault, str(args.timeout_s)]
            runs = [json.loads(subprocess.run([*command, str(seed)], stdout=subprocess.PIPE, check=True).stdout) for seed in range(args.runs)]
            outages = sorted(run["outage_s"] for run in runs)
            print(f"| {title} | {name} | {statistics.median(outages):.1f} s ({outages[0]:.1f} to {outages[-1]:.1f}) "
                  f"| {sum(run['failovers'] for run in runs)} of {args.runs} | {sum(run['lost'] for run in runs)} |", flush=True)
    return 0


class Soak(ClusterCase):  # type: ignore[misc]
    def runTest(self) -> None:
        """Does nothing. The class only borrows the servers and cleanups of a test."""

    def form(self) -> list[Server]:
        servers: list[Server] = []
        cores = sorted(os.sched_getaffinity(0))
        for number in range(3):
            flags = {"cluster-node-timeout": "1000", "threads": str((1, 16, 2)[number]), "enable-debug-command": "yes",
                     "repl-backlog-size": str(BACKLOG_BYTES), "repl-diskless-sync-delay": "0"}
            servers.append(self.node(flags=flags, cores={cores[number % len(cores)]}))
        servers[0].ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        for replica in servers[1:]:
            replica.ask("CLUSTER", "MEET", HOST, servers[0].port)
            wait_for(lambda replica=replica: replica.ask("CLUSTER", "REPLICATE", me(servers[0]).id) == "OK", "it follows")
        self.await_ok(servers)
        servers[0].ask("DEBUG", "POPULATE", 300_000, "key", 100)
        self.await_replicas(servers)
        return servers


def throttle(servers: Sequence[Server], halt: threading.Event) -> None:
    """Stops the servers, which have one core each, for half of each period."""
    while not halt.is_set():
        for sign in (signal.SIGSTOP, signal.SIGCONT):
            for server in servers:
                server.process.send_signal(sign)
            time.sleep(THROTTLE_PERIOD_S / 2)


def write(primary: Server, halt: threading.Event, replies: list[Any]) -> None:
    try:
        with primary.wire(60) as wire:
            while not halt.wait(0.01):
                replies.append(wire.run("INCR", "counter"))
    except (OSError, WireError) as error:
        replies.append(ErrorReply(repr(error)))


def disturb(servers: Sequence[Server], union: list[Any], draw: random.Random) -> str:
    """Does one kind of heavy work, and returns its name."""
    kind = draw.choice(("slow read", "slow read on all", "slow write", "snapshot", "full sync"))
    commands: dict[Server, list[Sequence[Any]]] = {
        "slow read": {draw.choice(servers): [("READONLY",), ("ZUNION", *union)]},
        "slow read on all": dict.fromkeys(servers, [("READONLY",), ("ZUNION", *union)]),
        "slow write": {servers[0]: [("ZUNIONSTORE", "{z}copy", *union)]},
        "snapshot": dict.fromkeys(servers, [("BGSAVE", "SCHEDULE")]),
        "full sync": {servers[0]: [("MULTI",), ("CLIENT", "KILL", "TYPE", "replica"), ("SET", "gap", bytes(8 * BACKLOG_BYTES)), ("EXEC",)]},
    }[kind]  # type: ignore[assignment]
    wires = {server: server.wire(120) for server in commands}
    for server, wire in wires.items():
        wire.send(b"".join(map(encode, commands[server])))
    for server, wire in wires.items():
        with wire:
            for _ in commands[server]:
                reply = wire.read_raw()
                # The last snapshot may still be under way, and a replica that loads one serves no reads.
                is_expected = b"already in progress" in reply[:60] or (server is not servers[0] and reply.startswith(b"-LOADING"))
                if reply.startswith(b"-") and not is_expected:
                    raise SystemExit(f"{kind}: {reply!r}")
    time.sleep(draw.uniform(0, 4))
    return kind


def soak(args: argparse.Namespace) -> int:
    case, halt, replies, done = Soak(), threading.Event(), list[Any](), list[str]()
    case.setUp()
    try:
        servers = case.form()
        with servers[0].wire(60) as wire:
            union = slow_union(wire.run, "{z}", 1.5)  # twice as long with half a core
        epoch = max(me(server).epoch for server in servers)
        threads = [threading.Thread(target=throttle, args=(servers, halt)), threading.Thread(target=write, args=(servers[0], halt, replies))]
        for thread in threads:
            thread.start()
        draw, end = random.Random(args.seed), time.monotonic() + args.minutes * 60
        try:
            while time.monotonic() < end:
                done.append(disturb(servers, union, draw))
        finally:
            halt.set()
            for thread in threads:
                thread.join()
        errors = [reply for reply in replies if isinstance(reply, ErrorReply)]
        verdicts = sum(server.log().count("as failing") for server in servers)
        elections = max(me(server).epoch for server in servers) - epoch
        syncs = int(servers[0].info("stats")["sync_full"]) - len(servers[1:])  # beyond each replica's first
        print(", ".join(f"{kind}: {done.count(kind)}" for kind in sorted(set(done))), f"({syncs} snapshots sent)")
        print(f"{len(replies)} writes, {len(errors)} refused {errors[:1]}, {verdicts} verdicts, {elections} elections")
        return int(bool(errors or verdicts or elections or not replies or not syncs))
    finally:
        case.doCleanups()


def main(argv: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="ci/failover --timeouts", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("trial", choices=("compare", "soak"))
    parser.add_argument("--valkey", default=os.environ.get("NORN_VALKEY_9", "valkey-server"), help="its server (default: $NORN_VALKEY_9)")
    parser.add_argument("--timeout-s", type=int, default=2, help="compare: cluster-node-timeout of both servers")
    parser.add_argument("--runs", type=int, default=3, help="compare: runs of each row")
    parser.add_argument("--minutes", type=float, default=10, help="soak: its length")
    parser.add_argument("--seed", type=int, default=1, help="soak: draws the order of the work")
    args = parser.parse_args(argv)
    return compare(args) if args.trial == "compare" else soak(args)


if __name__ == "__main__":
    print(json.dumps(play(sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4]))))
