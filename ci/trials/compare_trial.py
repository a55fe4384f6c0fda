"""One fault of `ci/compare` on new servers. Prints its figures and a node's settings as JSON.

Usage, within the namespaces of durability_hosts.UNSHARE: compare_trial.py SERVER FAULT ACKNOWLEDGEMENT SEED SETTINGS_JSON DIRECTORY
FAULT is kill, silent or partition, on three primaries with a replica each; or restart, on a lone server.
ACKNOWLEDGEMENT is reply, or wait if a write counts only once WAIT 1 has confirmed it.
"""

import contextlib
import json
import random
import sys
import time

from durability_hosts import Host, make_bridge
from failover_run import WRITE_EVERY_S, Cluster, Layout, Writer, command_line, longest_outage
from harness import wait_for

CLIENTS = 4  # of each node of the shard that fails; the other primaries have one
LONE_WRITES = 1000
STEADY_S = 2  # of writes before the fault and after the recovery
REPLY_S = 8  # longer than a node holds a reply, so that late acknowledgements count


def count(writers: list[Writer]) -> int:
    return sum(len(writer.acknowledged) for writer in writers)


def halt(writers: list[Writer]) -> None:
    if not all(writer.is_alive() for writer in writers):
        raise SystemExit("a client ended early")
    for writer in writers:
        writer.halt.set()
    for writer in writers:
        writer.join()


def strike(primary: Host, others: list[Host], fault: str) -> None:
    if fault == "partition":
        primary.cut_from(others)
        return
    (primary.kill if fault == "kill" else primary.power_off)()
    with contextlib.suppress(ConnectionRefusedError if fault == "kill" else TimeoutError):
        primary.ask("PING")
        raise SystemExit("the primary still answers")


def fail_over(cluster: Cluster, fault: str, waits: bool, seed: int) -> dict[str, float]:
    shard = seed % len(cluster.shards)
    primary, replica = cluster.shards[shard]
    old = [Writer(primary, cluster.keys[shard], waits, REPLY_S) for _ in range(CLIENTS)]
    new = [Writer(replica, cluster.keys[shard], False, REPLY_S) for _ in range(CLIENTS)]  # once promoted, it has no replica to wait for
    by_shard = [old + new if primary in nodes else [Writer(nodes[0], key, waits, REPLY_S)] for nodes, key in zip(cluster.shards, cluster.keys)]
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
    began = time.monotonic()
    strike(primary, cluster.nodes, fault)
    replicated_max = count(old) + CLIENTS  # each client may have a reply in flight
    wait_for(lambda: count(new), "writes on the promoted replica", max(60, 8 * cluster.layout.timeout_s))
    cluster.await_health()
    time.sleep(STEADY_S)
    end = time.monotonic()
    halt(writers)
    outage_s = longest_outage(([at for writer in group for at in writer.acknowledged.values() if at > began - STEADY_S] for group in by_shard), end)
    # A primary that is cut off may acknowledge writes until its successor does.
    if outage_s is None or (not outage_s and fault != "partition") or max(at for writer in old for at in writer.acknowledged.values()) < began - 1:
        raise SystemExit("no outage was measured: the writes stopped before the fault, never stopped, or stopped again")
    if fault == "partition":
        primary.cut_from([])
        wait_for(lambda: primary.info("INFO", "replication").get("role") == "slave", "the old primary to follow its successor", 60)
    else:
        cluster.shards[shard].remove(primary)
    lost = cluster.lost(writers)
    if not count(old) - replicated_max <= lost < count(old):
        raise SystemExit(f"counted {lost} lost writes; expected at least {count(old) - replicated_max}, and fewer than {count(old)}")
    return {"outage_s": outage_s, "lost": lost, "acknowledged_by_failed_primary": count(old), "pace": pace}


def restart(host: Host) -> dict[str, float]:
    """Kills a lone server right after its last acknowledgement, and starts it again on its files."""
    for member in range(LONE_WRITES):
        if host.ask("SADD", "set", str(member)) != 1:
            raise SystemExit("the server refused a write")
        time.sleep(WRITE_EVERY_S / CLIENTS * (member < LONE_WRITES - 1))
    host.kill()
    host.start_if_down()
    wait_for(lambda: isinstance(host.ask("SCARD", "set"), int), "the restart")
    return {"lost": LONE_WRITES - host.ask("SCARD", "set")}


def config_of(host: Host) -> list[str]:
    return [word.decode() for word in host.ask("CONFIG", "GET", "*")]


def main() -> None:
    server, fault, acknowledgement, seed, settings_json, directory = sys.argv[1:]
    settings = json.loads(settings_json)
    make_bridge()
    # The servers and mounts end with this process, which is the first of its namespace.
    if fault == "restart":
        host = Host(1, directory, command_line(server, settings), remounts=False)
        wait_for(lambda: host.ask("PING") == "PONG", "the start")
        print(json.dumps({"config": config_of(host), **restart(host)}))
        return
    cluster = Cluster(server, Layout(fault, ("ad", "be", "cf"), settings, int(settings["cluster-node-timeout"]) // 1000), directory, {})
    cluster.form()
    if cluster.nodes[0].ask("CONFIG", "GET", "target-sync-replicas")[1:] == [b"1"]:
        cluster.await_all(lambda node: node.info("INFO", "replication").get("sync_replicas") == "1", "the in-sync sets")
    print(json.dumps({"config": config_of(cluster.nodes[0]), **fail_over(cluster, fault, acknowledgement == "wait", int(seed))}))


if __name__ == "__main__":
    main()
