"""Counts the acknowledged writes that a cluster of real processes loses: three primaries with a replica each, under the load of redis-py.

One primary after another suffers a fault of 0.2 to 3 s, at a node timeout of 1 s. When the cluster is whole again, all keys are read.
norn runs with target-sync-replicas 1. A peer meets the same faults at the same time, and its writes count as acknowledged once WAIT 1
returns 1. Each cluster runs in namespaces of its own, which an ordinary user may create.

Exit 0: norn lost nothing, took back nothing that a client saw, answered no stale read, and always started from its own files.

`ci/durability --control --help` describes the other mode, which compares asynchronous replication with Valkey's.
"""

import argparse
import json
import os
import random
import statistics
import subprocess
import sys
import tempfile
import time
from typing import Any, Callable, Optional

from durability_hosts import PORT, UNSHARE, Host, make_bridge, run
from durability_load import Ledger, Load
from cluster import Node, slot_of
from harness import NORN, wait_for
from wire import ErrorReply, WireError

SHARDS = 3
KEYS = ("b", "c", "a")  # one in each third of the slots
FLAGS = ["--cluster-enabled", "yes", "--cluster-node-timeout", "1000", "--cluster-require-full-coverage", "no", "--appendonly", "yes",
         "--save", "", "--repl-diskless-sync-delay", "0", "--protected-mode", "no", "--cluster-allow-replica-migration", "no"]
NORN_FLAGS = ["--threads", "2", "--target-sync-replicas", "1"]
HEAL_S = 120
STATE_FIELDS = ("role", "master_link_status", "sync_state", "sync_member", "sync_replicas", "aof_last_write_status")
COLUMNS = {"faults": "faults", "failovers": "failovers", "writes": "acknowledged", "lost": "lost", "vanished": "seen, then gone",
           "stale": "stale reads", "failed_starts": "failed starts"}

Result = dict[str, Any]  # of one fault: its kind, a number for each of COLUMNS, and gap_s


def state_of(host: Host) -> str:
    try:
        info = host.info("INFO", "replication", "persistence")
    except (OSError, WireError) as error:
        return f"{host.name}: no answer: {error}"
    line = f"{host.name}: " + " ".join(f"{field}:{info[field]}" for field in STATE_FIELDS if field in info)
    if info.get("sync_state") == "may-lack-writes" and "," not in info.get("sync_set", ""):
        line += "\n  It was killed after its replica had left the in-sync set, as can happen on a busy machine. It waits for an operator."
    return line


class Cluster:
    def __init__(self, server: str, synchronous: bool, folder: str) -> None:
        make_bridge()
        self.synchronous = synchronous
        argv = [server, *FLAGS, *(NORN_FLAGS if synchronous else [])]
        self.hosts = [Host(number + 1, folder, argv) for number in range(2 * SHARDS)]
        self.wait("all nodes answer", lambda: all(host.ask("PING") == "PONG" for host in self.hosts))
        run(f"redis-cli --cluster create {' '.join(f'{host.ip}:{PORT}' for host in self.hosts)} --cluster-replicas 1 --cluster-yes")
        self.ids = {host.ask("CLUSTER", "MYID").decode(): host for host in self.hosts}
        self.heal()

    @staticmethod
    def wait(what: str, condition: Callable[[], object], limit_s: float = HEAL_S) -> None:
        def holds() -> object:
            time.sleep(0.1)
            try:
                return condition()
            except (OSError, WireError):
                return False
        wait_for(holds, what, limit_s)

    @staticmethod
    def view(host: Host) -> list[Any]:
        reply = host.ask("CLUSTER", "NODES")
        return [Node(line) for line in reply.decode().splitlines()] if isinstance(reply, bytes) else []

    def primary_of(self, key: str) -> Host:
        owner = next(entry for entry in self.hosts[0].ask("CLUSTER", "SLOTS") if entry[0] <= slot_of(key) <= entry[1])
        return self.ids[owner[2][2].decode()]

    def others(self, host: Host) -> list[Host]:
        return [other for other in self.hosts if other is not host]

    def is_whole(self) -> bool:
        for host in self.hosts:
            host.start_if_down()  # a server may end when its disk is full
        for host in self.hosts:
            info = host.info("INFO", "replication", "persistence")
            in_set = not self.synchronous or (info.get("sync_member"), info.get("sync_replicas")) == ("1", "1")
            linked = info.get("master_link_status") == "up" or "state=online" in info.get("slave0", "")
            if not (in_set and linked and info["aof_last_write_status"] == "ok" and info["aof_rewrite_in_progress"] == "0"):
                return False
        views = [self.view(host) for host in self.hosts]
        roles = [sorted((node.id, node.primary, node.slots) for node in view) for view in views]
        suspected = any(flag.startswith("fail") for view in views for node in view for flag in node.flags)
        return not suspected and all(each == roles[0] for each in roles)

    def heal(self) -> None:
        try:
            self.wait("the cluster is whole", self.is_whole)
        except AssertionError as error:
            raise SystemExit("\n".join([f"durability: {error}", *map(state_of, self.hosts)])) from None

    def get(self, key: str) -> Optional[bytes]:
        replies: list[Any] = []

        def answered() -> bool:
            replies.append(self.primary_of(key).ask("GET", key))
            return not isinstance(replies[-1], ErrorReply)
        if not answered():
            self.wait(f"{key} can be read", answered)
        value: Optional[bytes] = replies[-1]
        return value


# ---- faults: each strikes the primary of a key, lasts for the given time, and ends. heal() starts what is down. ----

def killed(_cluster: Cluster, primary: Host, _key: str, seconds: float) -> None:
    primary.kill()
    time.sleep(seconds)


def killed_and_emptied(_cluster: Cluster, primary: Host, _key: str, seconds: float) -> None:
    primary.kill()
    primary.drop_data()
    time.sleep(seconds)


def paused(_cluster: Cluster, primary: Host, _key: str, seconds: float) -> None:
    primary.set_paused(True)
    time.sleep(seconds)
    primary.set_paused(False)


def cut_off(cluster: Cluster, primary: Host, _key: str, seconds: float) -> None:
    primary.cut_from(cluster.others(primary))
    time.sleep(seconds)
    primary.cut_from([])


def cut_from_replica_and_killed(cluster: Cluster, primary: Host, _key: str, seconds: float) -> None:
    follower = [host for host in cluster.others(primary) if host.info("INFO", "replication").get("master_host") == primary.ip]
    primary.cut_from(follower)
    time.sleep(seconds / 10)  # shorter than it takes norn to go on without the replica: one copy is no longer safe from a second fault
    primary.kill()
    time.sleep(seconds)
    primary.cut_from([])


def disk_full(_cluster: Cluster, primary: Host, key: str, seconds: float, kills: bool = False) -> None:
    primary.set_disk_full(True)
    try:
        primary.ask("SET", f"{{{key}}}filler", "x" * 8192)  # more than the last page of the log has room for
    except (OSError, WireError):
        pass
    time.sleep(seconds)
    if kills:
        primary.kill()
    primary.set_disk_full(False)


FAULTS: dict[str, Callable[[Cluster, Host, str, float], None]] = {
    "killed": killed,
    "killed, back without its data": killed_and_emptied,
    "paused": paused,
    "cut off from all nodes": cut_off,
    "cut off from its replica, then killed": cut_from_replica_and_killed,
    "disk full": disk_full,
    "disk full, then killed": lambda cluster, primary, key, seconds: disk_full(cluster, primary, key, seconds, kills=True),
}


def strike(cluster: Cluster, ledgers: list[Ledger], kind: str, draw: random.Random) -> Result:
    ledger = draw.choice(ledgers)
    primary = cluster.primary_of(ledger.key)
    writes, stale = sum(each.writes for each in ledgers), sum(each.stale_reads for each in ledgers)
    failed_starts = sum(host.failed_starts for host in cluster.hosts)
    ledger.longest_gap_s = 0.0
    time.sleep(draw.uniform(0.05, 0.15))
    FAULTS[kind](cluster, primary, ledger.key, draw.uniform(0.2, 3.0))
    cluster.heal()
    healed_at = time.monotonic()
    cluster.wait("every shard takes writes", lambda: all(each.written_at > healed_at for each in ledgers))
    audits = [each.audit(cluster.get) for each in ledgers]
    return {"kind": kind, "faults": 1, "failovers": int(cluster.primary_of(ledger.key) is not primary),
            "writes": sum(each.writes for each in ledgers) - writes, "lost": sum(lost for lost, _ in audits),
            "vanished": sum(vanished for _, vanished in audits), "stale": sum(each.stale_reads for each in ledgers) - stale,
            "failed_starts": sum(host.failed_starts for host in cluster.hosts) - failed_starts, "gap_s": ledger.longest_gap_s}


def play(args: argparse.Namespace) -> None:
    """Runs one cluster, inside its namespaces. Prints a line of JSON for each fault."""
    name, server, folder = args.inside
    cluster = Cluster(server, name == "norn", folder)
    ledgers = [Ledger(key) for key in KEYS]
    load = Load([host.ip for host in cluster.hosts], ledgers, waits=name != "norn")
    cluster.wait("every shard takes writes", lambda: all(each.writes > 0 for each in ledgers))
    draw, kinds = random.Random(args.seed), list(FAULTS)
    for number in range(args.faults):
        result = strike(cluster, ledgers, kinds[number % len(kinds)], draw)
        print(json.dumps(result), flush=True)
        print(f"{name} {number + 1}/{args.faults} {result['kind']}: lost {result['lost']}, no write for {result['gap_s']:.2f} s",
              file=sys.stderr, flush=True)
    load.stop()


def table(results: dict[str, list[Result]]) -> str:
    lines = [["the primary is", "server", *COLUMNS.values(), "median pause"]]
    for kind in (*FAULTS, "all"):
        for name, of_server in results.items():
            rows = [result for result in of_server if kind in (result["kind"], "all")]
            if rows:
                lines.append([kind, name, *(str(sum(row[column] for row in rows)) for column in COLUMNS),
                              f"{statistics.median(row['gap_s'] for row in rows):.1f} s"])
    widths = [max(len(line[column]) for line in lines) for column in range(len(lines[0]))]
    return "\n".join("  ".join(cell.ljust(width) for cell, width in zip(line, widths)).rstrip() for line in lines)


def compare(args: argparse.Namespace, folder: str) -> int:
    servers = {"norn": args.norn, **({"peer": args.peer} if args.peer else {})}
    children = {}
    for name, server in servers.items():
        os.makedirs(os.path.join(folder, name), exist_ok=True)
        with open(os.path.join(folder, f"{name}.json"), "wb") as out:
            children[name] = subprocess.Popen([*UNSHARE, sys.executable, __file__, "--faults", str(args.faults), "--seed", str(args.seed),
                                               "--inside", name, os.path.abspath(server), os.path.join(folder, name)], stdout=out)
    try:
        unfinished = [name for name, child in children.items() if child.wait() != 0]
    finally:
        for child in children.values():
            child.kill()
    results = {}
    for name in servers:
        with open(os.path.join(folder, f"{name}.json"), encoding="utf-8") as lines:
            results[name] = [json.loads(line) for line in lines]
    print(table(results))
    for name in unfinished:
        print(f"durability: the run of {name} broke off after {len(results[name])} faults; --keep FOLDER keeps its logs")
    total = {column: sum(result[column] for result in results["norn"]) for column in COLUMNS}
    print(f"durability: norn lost {total['lost']} of {total['writes']} acknowledged writes in {total['faults']} faults")
    return int("norn" in unfinished or any(total[column] for column in ("lost", "vanished", "stale", "failed_starts")))


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/durability", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--faults", type=int, default=210, help="how many; each takes about 4 s (default: 210)")
    parser.add_argument("--seed", type=int, default=1, help="draws the shard and the length of each fault")
    parser.add_argument("--norn", default=NORN, metavar="PATH", help="norn-server (default: NORN_SERVER, or that of build/release)")
    parser.add_argument("--peer", metavar="PATH", help="a valkey-server or redis-server to run beside it")
    parser.add_argument("--keep", metavar="FOLDER", help="keeps the logs of all nodes there")
    parser.add_argument("--inside", nargs=3, help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.inside:
        play(args)
        return 0
    for server in [args.norn, *([args.peer] if args.peer else [])]:
        if not os.access(server, os.X_OK):
            parser.error(f"{server} is not a program")
    os.environ["PATH"] += ":/usr/sbin"  # ip and nft, for an ordinary user
    if args.keep:
        return compare(args, os.path.abspath(args.keep))
    with tempfile.TemporaryDirectory(prefix="norn-durability-") as folder:
        return compare(args, folder)


if __name__ == "__main__":
    sys.exit(main())
