"""One fault of `ci/compare` on a new cluster of three primaries with a replica each. Prints its figures and a node's settings as JSON.

Usage, within the namespaces of durability_hosts.UNSHARE: compare_trial.py SERVER FAULT REPLICATION SEED SETTINGS_JSON DIRECTORY
FAULT is kill, silent or control. REPLICATION is async or sync.
"""

import contextlib
import json
import random
import sys
import time

from durability_hosts import Host, make_bridge
from failover_run import WRITE_EVERY_S, Cluster, Layout, Writer, longest_outage
from harness import is_norn, wait_for

CLIENTS = 4  # of each node of the shard that fails; the other primaries have one
CONTROL_WRITES = 100
STEADY_S = 2  # of writes before the fault and after the recovery


def count(writers: list[Writer]) -> int:
    return sum(len(writer.acknowledged) for writer in writers)


def strike(primary: Host, fault: str) -> None:
    (primary.kill if fault == "kill" else primary.power_off)()
    with contextlib.suppress(ConnectionRefusedError if fault == "kill" else TimeoutError):
        primary.ask("PING")
        raise SystemExit("the primary still answers")


def measure(cluster: Cluster, fault: str, waits: bool, seed: int) -> dict[str, float]:
    shard = seed % len(cluster.shards)
    primary, replica = cluster.shards[shard]
    old = [Writer(primary, cluster.keys[shard], waits) for _ in range(CLIENTS)]
    new = [Writer(replica, cluster.keys[shard]) for _ in range(CLIENTS)]  # once promoted, it has no replica to wait for
    by_shard = [old + new if primary in nodes else [Writer(nodes[0], key, waits)] for nodes, key in zip(cluster.shards, cluster.keys)]
    writers = [writer for group in by_shard for writer in group]
    for writer in writers:
        writer.start()
    wait_for(lambda: all(writer.acknowledged for writer in writers if writer not in new), "writes on every primary")
    time.sleep(STEADY_S + random.Random(seed).uniform(0, cluster.layout.timeout_s / 2))  # pings are at any phase
    since = time.monotonic() - STEADY_S
    pace = sum(at > since for writer in old for at in list(writer.acknowledged.values())) / (CLIENTS * STEADY_S / WRITE_EVERY_S)
    if count(new):
        raise SystemExit("the replica took writes before the fault")
    cluster.nodes.remove(primary)
    cluster.shards[shard].remove(primary)
    if fault == "control":
        primary.cut_from(cluster.nodes)
        replicated_max = count(old) + CLIENTS  # each client may have a reply in flight
        wait_for(lambda: count(old) >= replicated_max + CONTROL_WRITES, "writes on the isolated primary")
    began = time.monotonic()
    strike(primary, fault)
    wait_for(lambda: count(new), "writes on the promoted replica", 8 * cluster.layout.timeout_s)
    cluster.await_health()
    time.sleep(STEADY_S)
    end = time.monotonic()
    for writer in writers:
        if not writer.is_alive():
            raise SystemExit("a client ended early")
        writer.halt.set()
        writer.join()
    outage_s = longest_outage(([at for writer in group for at in writer.acknowledged.values() if at > began - STEADY_S] for group in by_shard), end)
    if not outage_s or max(at for writer in old for at in writer.acknowledged.values()) < began - 1:
        raise SystemExit("no outage was measured: the writes stopped before the fault, never stopped, or stopped again")
    lost = cluster.lost(writers)
    if fault == "control" and not CONTROL_WRITES <= lost < count(old):
        raise SystemExit(f"counted {lost} lost writes; expected at least {CONTROL_WRITES}, and fewer than {count(old)}")
    return {"outage_s": outage_s, "lost": lost, "acknowledged_by_failed_primary": count(old), "pace": pace}


def main() -> None:
    server, fault, replication, seed, settings_json, directory = sys.argv[1:]
    settings = json.loads(settings_json)
    make_bridge()
    # The servers and mounts end with this process, which is the first of its namespace.
    cluster = Cluster(server, Layout(fault, ("ad", "be", "cf"), settings, int(settings["cluster-node-timeout"]) // 1000), directory)
    cluster.form()
    if replication == "sync" and is_norn(server):
        cluster.await_all(lambda node: node.info("INFO", "replication").get("sync_replicas") == "1", "the in-sync sets")
    config = [word.decode() for word in cluster.nodes[0].ask("CONFIG", "GET", "*")]
    print(json.dumps({**measure(cluster, fault, replication == "sync" and not is_norn(server), int(seed)), "config": config}))
    for node in cluster.nodes:
        node.kill()


if __name__ == "__main__":
    main()
