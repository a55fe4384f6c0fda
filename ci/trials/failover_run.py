"""One run of `ci/failover --model`: a fault of `norn-sim whatif` on a cluster of real processes. Prints its figures as JSON.

Usage, within the namespaces of durability_hosts.UNSHARE: failover_run.py SERVER LAYOUT FAULT SEED
"""

import json
import os
import random
import signal
import sys
import tempfile
import threading
import time
from dataclasses import dataclass
from typing import Callable, Iterable, Optional, Sequence

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree
from durability_hosts import NETWORK, PORT, Host, make_bridge, run

sys.path.insert(0, os.path.join(tree.ROOT, "ci", "process"))
from cluster import slot_of  # noqa: E402
from harness import is_norn, wait_for  # noqa: E402
from wire import Wire, WireError  # noqa: E402

WRITE_EVERY_S = 0.04
GAP_MIN_S = 4 * WRITE_EVERY_S  # a shorter time without a write is noise
NO_SUCH_MAC = "02:00:00:00:00:01"
FAULTS = ("kill", "host", "return", "partition", "restart")


@dataclass(frozen=True)
class Layout:
    title: str
    shards: tuple[str, ...]  # a letter for the host of each node, the primary first
    settings: dict[str, str]
    timeout_s: int = 5
    faults: tuple[str, ...] = FAULTS
    witnesses: str = ""  # a letter for the host of each; Valkey has none

    def options(self) -> dict[str, str]:
        return {"cluster-node-timeout": str(self.timeout_s * 1000), "repl-diskless-sync-delay": "0", **self.settings}

    def slots(self, shard: int) -> range:
        return range(shard * 16384 // len(self.shards), (shard + 1) * 16384 // len(self.shards))


LAYOUTS = {
    "spread": Layout("3 shards on 6 hosts, no persistence", ("ad", "be", "cf"), {"save": ""}),
    "packed": Layout("3 shards on 3 hosts, two primaries on one, snapshots", ("ac", "ab", "cb"), {"save": "3600 1"}),
    "two": Layout("2 shards of 3 nodes, `appendfsync always`", ("ace", "bdf"), {"save": "", "appendonly": "yes", "appendfsync": "always"}),
    "default": Layout("3 shards of 3 nodes, node timeout 15 s", ("adg", "beh", "cfi"), {"save": ""}, 15, ("kill", "host")),
    "handover": Layout("3 shards, `shutdown-on-sigterm failover`", ("ad", "be", "cf"), {"save": "", "shutdown-on-sigterm": "failover"},
                       faults=("restart",)),
    "single": Layout("a primary, a synchronous replica and a witness", ("ab",),
                     {"save": "", "cluster-single-shard": "yes", "target-sync-replicas": "1"}, witnesses="c"),
}


class Writer(threading.Thread):
    """Adds new members to its shard's set on one node, whatever that node's role is. waits: a write counts only if WAIT 1 confirms it.
    A reply that takes longer than reply_s does not count."""

    def __init__(self, node: Host, key: str, waits: bool = False, reply_s: float = 0.25) -> None:
        super().__init__(daemon=True)
        self.node, self.key, self.waits, self.reply_s, self.halt = node, key, waits, reply_s, threading.Event()
        self.acknowledged: dict[bytes, float] = {}  # when

    def run(self) -> None:
        wire: Optional[Wire] = None
        while not self.halt.wait(WRITE_EVERY_S):
            member = f"{self.node.name}:{time.monotonic_ns()}".encode()
            try:
                wire = wire or Wire((self.node.ip, PORT), self.reply_s)
                if wire.run("SADD", self.key, member) == 1 and (not self.waits or wire.run("WAIT", 1, 0) == 1):
                    self.acknowledged[member] = time.monotonic()
            except (OSError, WireError):
                if wire:
                    wire.close()
                wire = None


def longest_outage(times_by_shard: Iterable[Sequence[float]], end: float) -> Optional[float]:
    """The longest time in which some shard took no writes. None: one still takes none at `end`."""
    gaps: list[tuple[float, float]] = []
    for times in times_by_shard:
        ordered = sorted(at for at in times if at <= end)
        if not ordered or end - ordered[-1] > 1:
            return None
        gaps += [gap for gap in zip(ordered, ordered[1:]) if gap[1] - gap[0] > GAP_MIN_S]
    longest = since = until = 0.0
    for first, last in sorted(gaps):
        since, until = (since if first <= until else first), max(until, last)
        longest = max(longest, until - since - WRITE_EVERY_S)
    return longest


NORN_OPTIONS = {"threads": "1", "target-sync-replicas": "0"}  # asynchronous like Valkey, unless a layout says otherwise


def command_line(server: str, options: dict[str, str]) -> list[str]:
    return [server] + [word for name, value in {"protected-mode": "no", **options}.items() for word in (f"--{name}", value)]


class Cluster:
    def __init__(self, server: str, layout: Layout, folder: str, norn_options: dict[str, str] = NORN_OPTIONS) -> None:
        argv = command_line(server, {"cluster-enabled": "yes", **(norn_options if is_norn(server) else {}), **layout.options()})
        numbers = iter(range(1, 100))
        self.layout = layout
        self.muted: list[Host] = []
        self.shards = [[Host(next(numbers), folder, argv) for _ in hosts] for hosts in layout.shards]
        self.nodes = [node for shard in self.shards for node in shard]
        self.nodes += [Host(next(numbers), folder, [*argv, "--cluster-witness", "yes"]) for _ in layout.witnesses]
        self.keys = [next(f"k{n}" for n in range(999) if slot_of(f"k{n}") in layout.slots(i)) for i in range(len(self.shards))]

    def await_all(self, holds: Callable[[Host], object], what: str) -> None:
        def holds_for_all() -> bool:
            time.sleep(0.1)
            try:
                return all(holds(node) for node in self.nodes)
            except (OSError, WireError):
                return False
        wait_for(holds_for_all, what, 120)

    def await_health(self) -> None:
        self.await_all(lambda node: node.info("CLUSTER", "INFO").get("cluster_state") == "ok"
                       and node.info("INFO", "replication").get("master_link_status", "up") == "up", "a healthy cluster")

    def form(self) -> None:
        self.await_all(lambda node: node.ask("PING") == "PONG", "the start")
        for i, (primary, *_) in enumerate(self.shards):
            primary.ask("CLUSTER", "ADDSLOTSRANGE", str(self.layout.slots(i)[0]), str(self.layout.slots(i)[-1]))
        for i, node in enumerate(self.nodes):
            node.ask("CLUSTER", "SET-CONFIG-EPOCH", str(i + 1))
            for other in self.nodes[:i]:
                node.ask("CLUSTER", "MEET", other.ip, str(PORT))
        # At its shutdown, Valkey fails over only to a replica that it knew when that replica connected.
        names = [node.ask("CLUSTER", "MYID") for node in self.nodes]
        self.await_all(lambda node: set(names) <= set(node.ask("CLUSTER", "NODES").split()), "all nodes to know all")
        for primary, *replicas in self.shards:
            order = ("CLUSTER", "REPLICATE", primary.ask("CLUSTER", "MYID").decode())
            self.await_all(lambda node: node not in replicas or node.ask(*order) == "OK", "replicas")  # noqa: B023
        replica_count = sum(len(shard) - 1 for shard in self.shards)
        self.await_all(lambda node: node.ask("CLUSTER", "NODES").count(b"slave") == replica_count, "all roles")
        self.await_health()

    def on_host_of(self, shard: int) -> list[Host]:
        hosts = "".join(self.layout.shards) + self.layout.witnesses
        return [node for node, host in zip(self.nodes, hosts) if host == self.layout.shards[shard][0]]

    def mute(self, node: Host, towards: Iterable[str]) -> None:
        """Loses what the node sends to those addresses, without an error."""
        run(f"ip -netns {node.name} -batch -", "".join(f"neigh replace {ip} lladdr {NO_SUCH_MAC} dev eth0\n" for ip in towards))
        self.muted.append(node)

    def heal(self) -> None:
        for node in self.nodes:
            node.start_if_down()
        while self.muted:
            run(f"ip -netns {self.muted.pop().name} neigh flush dev eth0 nud permanent")

    def lost(self, writers: Sequence[Writer]) -> int:
        kept: set[bytes] = set()
        for key, shard in zip(self.keys, self.shards):
            def read() -> list[list[bytes]]:
                # The replica of a single shard serves reads too.
                primaries = [node for node in shard if node.info("INFO", "replication").get("role") == "master"]  # noqa: B023
                return [reply for node in primaries if isinstance(reply := node.ask("SMEMBERS", key), list)]  # noqa: B023
            kept.update(wait_for(lambda: len(replies := read()) == 1 and replies, "one primary", 60)[0])
        return sum(member not in kept for writer in writers for member in writer.acknowledged)


def restart_all(cluster: Cluster, draw: random.Random) -> None:
    for node in draw.sample(cluster.nodes, len(cluster.nodes)):
        node.process.send_signal(signal.SIGTERM)
        node.process.wait()
        ended = time.monotonic()
        time.sleep(draw.uniform(0.01, 1))  # as in whatif
        node.start_if_down()
        cluster.await_health()
        time.sleep(max(0.3, ended + draw.uniform(1, 2) - time.monotonic()))


def strike(cluster: Cluster, fault: str, shard: int) -> None:
    primary = cluster.shards[shard][0]
    others = [node for node in cluster.nodes if node is not primary]
    began, timeout_s = time.monotonic(), cluster.layout.timeout_s
    if fault == "kill":
        primary.kill()
    elif fault == "partition":
        cluster.mute(primary, [node.ip for node in others])
        for node in others:
            cluster.mute(node, [primary.ip])
    else:
        for node in cluster.on_host_of(shard):
            cluster.mute(node, [f"{NETWORK}.254"] + [other.ip for other in cluster.nodes if other is not node])
        for node in cluster.on_host_of(shard):
            node.kill()
    time.sleep(max(0, began + timeout_s / 2 - time.monotonic()))
    if fault == "return":
        cluster.heal()
    time.sleep(1.5 * timeout_s + 4)  # two node timeouts and 4 s in all, as in whatif


def measure(cluster: Cluster, fault: str, seed: int) -> dict[str, Optional[float]]:
    draw = random.Random(seed)
    cluster.form()
    writers = [[Writer(node, key) for node in shard] for key, shard in zip(cluster.keys, cluster.shards)]
    everyone = [writer for shard in writers for writer in shard]
    for writer in everyone:
        writer.start()
    time.sleep(draw.uniform(2, 2 + cluster.layout.timeout_s / 2))  # pings are at any phase
    if fault == "restart":
        restart_all(cluster, draw)
    else:
        strike(cluster, fault, (seed - 1) % len(cluster.shards))
    end = time.monotonic()
    for writer in everyone:
        writer.halt.set()
    for writer in everyone:
        writer.join()
    cluster.heal()
    cluster.await_health()
    outage_s = longest_outage(([at for writer in shard for at in writer.acknowledged.values()] for shard in writers), end)
    return {"outage_s": outage_s, "lost": cluster.lost(everyone)}


def main() -> None:
    server, layout, fault, seed = sys.argv[1:]
    make_bridge()
    # The servers and mounts end with this process, which is the first of its namespace.
    print(json.dumps(measure(Cluster(server, LAYOUTS[layout], tempfile.mkdtemp(dir="/run")), fault, int(seed))))


if __name__ == "__main__":
    main()
