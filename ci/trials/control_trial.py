"""Plays one plan of `ci/durability --control` on a new cluster of real processes. Prints the Outcome as JSON, and the steps to stderr.

Usage, within the namespaces of durability_hosts.UNSHARE: control_trial.py SERVER TRIAL DIRECTORY
"""

import contextlib
import datetime
import json
import os
import signal
import subprocess
import sys
import time
from typing import Callable

from control_plan import MEMBERS, NODE_TIMEOUT_S, OTHERS, PRIMARY, REPLICA, REPLICA2, Step, Trial
from control_verdict import Outcome, count_losses
from crash_loop import CrashLoop
from durability_hosts import PORT, Host, make_bridge
from failover_run import WRITE_EVERY_S, Cluster, Layout, Writer
from harness import STOP_S
from wire import Wire, WireError, encode

RECOVERY_S = 40  # several times the longest bounded wait or election retry of either server
BATCH_WRITES = 10
AGING_WRITES = round(1.2 / WRITE_EVERY_S)  # these follow a batch, and take longer than the period of `appendfsync everysec`
BUSY_WRITES = 200
WATCH_S = 14  # longer than the longest bounded wait and an election
OVERLAP_WATCH_S = 4 * NODE_TIMEOUT_S
WARM_UP_S = 2  # lets a new cluster exchange heartbeats in its final roles


class TwoWriters(Exception):
    """Two nodes of the shard acknowledge writes."""


class ShardDown(Exception):
    """The shard took no writes within RECOVERY_S."""


def log(text: str) -> None:
    print(datetime.datetime.now().time().isoformat("milliseconds"), text, file=sys.stderr, flush=True)


def eventually(condition: Callable[[], bool]) -> bool:
    """Counts polls instead of reading a clock, so that a stalled machine does not use up the limit."""
    poll_s = 0.2
    for _ in range(round(RECOVERY_S / poll_s)):
        with contextlib.suppress(OSError, WireError):
            if condition():
                return True
        time.sleep(poll_s)
    return False


class Player:
    """Has a method for each action of a plan. A client writes to each node of the first shard all the time."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, self._shard, self._key = cluster, cluster.shards[0], cluster.keys[0]
        self._nodes = dict(zip(MEMBERS, self._shard)) | dict(zip(OTHERS, cluster.nodes[len(self._shard):]))
        self._running = set(cluster.nodes)
        self._writers = [Writer(node, self._key) for node in self._shard]
        self._batches: list[set[bytes]] = []
        self._busy_writes: set[bytes] = set()
        self._expected_lost: set[bytes] = set()
        self._ids = {node: node.ask("CLUSTER", "MYID").decode() for node in cluster.nodes}
        self._crash_loops: list[CrashLoop] = []
        self._late_writes = 0

    def play(self, plan: list[Step]) -> Outcome:
        for writer in self._writers:
            writer.start()
        try:
            for step in plan:
                nodes = [self._nodes[name] for name in step.nodes]
                log(str(step) + "".join(f" [{node.name}]" for node in nodes))
                getattr(self, step.action)(*nodes)
                time.sleep(step.wait_s)
            return self._read_outcome()._replace(late=self._late_writes)
        except ShardDown:
            return Outcome(down=True, late=self._late_writes)
        except TwoWriters:
            return Outcome(two_writers=True)
        finally:
            for loop in self._crash_loops:
                loop.end()
            for node in self._running:
                if node.process.poll() is not None:
                    raise SystemExit(f"{node.name} exited unexpectedly with status {node.process.returncode}")

    def write(self) -> None:
        """Waits until one node has acknowledged a batch and the writes that age it. That node is `primary` from now on."""
        before = {writer: len(writer.acknowledged) for writer in self._writers}

        def progress(writer: Writer) -> int:
            return len(writer.acknowledged) - before[writer]
        if not eventually(lambda: max(map(progress, self._writers)) >= BATCH_WRITES + AGING_WRITES):
            raise ShardDown
        writer = max(self._writers, key=progress)
        self._batches.append(set(list(writer.acknowledged)[before[writer]:][:BATCH_WRITES]))
        self._nodes.update(zip(MEMBERS, [writer.node, *(node for node in self._shard if node is not writer.node)]))
        log(f"  {writer.node.name} acknowledged batch {len(self._batches)}")

    def settle(self) -> None:
        """Waits until the shard's running nodes follow one primary. If they do not, the next `write` decides whether it is down."""
        def settled() -> bool:
            infos = [node.info("INFO", "replication", "persistence") for node in self._shard if node in self._running]
            unlinked = [info.get("role") for info in infos if info.get("master_link_status") != "up"]
            return unlinked == ["master"] and all(info.get("aof_rewrite_in_progress") == "0" for info in infos)
        if not eventually(settled):
            log("  the shard did not settle")

    def save(self, *nodes: Host) -> None:
        """Returns once a write has followed the snapshots. Otherwise a race would decide whether they are complete at the next kill."""
        for node in nodes:
            if not eventually(lambda: node.ask("SAVE") == "OK"):
                raise SystemExit(f"{node.name} refuses SAVE")
        in_flight = len(self._writers)
        saved_max = len(self._acknowledged()) + in_flight
        if not eventually(lambda: len(self._acknowledged()) > saved_max):
            raise ShardDown

    def kill(self, *nodes: Host) -> None:
        for node in nodes:
            node.kill()
            self._running.remove(node)

    def kill_busy(self, node: Host) -> None:
        """Kills the node right after the last reply of a burst. Parsing or polling in between would let a delayed stream catch up."""
        members = [b"busy:%d:%d" % (len(self._batches), number) for number in range(BUSY_WRITES)]
        requests = {member: encode(["SADD", self._key, member]) for member in members}
        with Wire((node.ip, PORT), deadline_s=None) as wire:
            for member, request in requests.items():
                wire.send(request)
                if wire.socket.recv(256) == b":1\r\n":
                    self._busy_writes.add(member)
            os.kill(node.process.pid, signal.SIGKILL)
        self.kill(node)

    def stop(self, *nodes: Host) -> None:
        """Signals the nodes a few writes apart, and then waits for all to exit."""
        for node in nodes:
            node.process.terminate()
            time.sleep(5 * WRITE_EVERY_S)
        for node in nodes:
            if node.process.wait(STOP_S) != 0:
                raise SystemExit(f"{node.name} exited with status {node.process.returncode} after SIGTERM")
            self._running.remove(node)

    def start(self, *nodes: Host) -> None:
        for node in nodes:
            node.start_if_down()
            self._running.add(node)

    def crash_loop(self, node: Host) -> None:
        """The node is never silent for a node timeout. This and slow_crash_loop last until the outcome is read."""
        self._start_loop(CrashLoop(node, [0]))

    def slow_crash_loop(self, node: Host) -> None:
        self._start_loop(CrashLoop(node, [0, 2 * NODE_TIMEOUT_S]))

    def take_over(self, *nodes: Host) -> None:
        for node in nodes:
            if not eventually(lambda: str(node.ask("CLUSTER", "FAILOVER", "TAKEOVER")).startswith("OK")):  # noqa: B023
                raise SystemExit(f"{node.name} refuses TAKEOVER")

    def forget(self, *nodes: Host) -> None:
        """Has all running nodes forget these."""
        def forgotten() -> bool:
            known = [(node, self._ids[lost]) for node in self._running for lost in nodes
                     if any(line.startswith(self._ids[lost]) for line in node.ask("CLUSTER", "NODES").decode().splitlines())]
            for node, name in known:
                node.ask("CLUSTER", "FORGET", name)
            return not known
        if not eventually(forgotten):
            raise SystemExit("a node refuses FORGET")

    def watch_writers(self) -> None:
        """Raises TwoWriters if two nodes acknowledge writes in the last second of WATCH_S."""
        time.sleep(WATCH_S - 1)
        before = [len(writer.acknowledged) for writer in self._writers]
        time.sleep(1)
        if sum(len(writer.acknowledged) > count for writer, count in zip(self._writers, before)) > 1:
            raise TwoWriters

    def watch_overlap(self) -> None:
        """Counts the writes that the primary takes after its replica has taken one."""
        self._count_late_writes(self._nodes[PRIMARY], self._nodes[REPLICA])

    def clone(self, node: Host) -> None:
        clone = Host(len(self._cluster.nodes) + 1, os.path.dirname(node.disk), node.argv, files_of=node)
        self._count_late_writes(node, clone)
        clone.kill()

    def expect_empty(self) -> None:
        """No node has the writes so far, so they do not count as lost."""
        self._expected_lost = self._acknowledged()
        self._batches.clear()

    def pause(self, *nodes: Host) -> None:
        for node in nodes:
            node.set_paused(True)

    def resume(self, *nodes: Host) -> None:
        for node in nodes:
            node.set_paused(False)

    def isolate(self, node: Host) -> None:
        node.cut_from(self._others(node))

    def reject_both_ways(self, node: Host) -> None:
        node.cut_from(self._others(node), resets=("input", "output"))

    def reject_one_way(self, node: Host) -> None:
        node.cut_from(self._others(node), resets=("input",))

    def interface_down(self, node: Host) -> None:
        node.set_interface(up=False)

    def interface_up(self, node: Host) -> None:
        node.set_interface(up=True)

    def drop_link(self, node: Host) -> None:
        """Closes a replica's connection to its primary. Otherwise TCP may deliver the missed writes even after the primary was killed."""
        if not eventually(lambda: isinstance(node.ask("CLIENT", "KILL", "TYPE", "master"), int)):
            raise SystemExit(f"{node.name} refuses CLIENT KILL")

    def reconnect(self) -> None:
        for node in self._shard:
            node.cut_from([])

    def _others(self, node: Host) -> list[Host]:
        return [other for other in self._cluster.nodes if other is not node]

    def _count_late_writes(self, first: Host, second: Host) -> None:
        def takes_write(node: Host) -> bool:
            with contextlib.suppress(OSError, WireError), Wire(node.local_socket, 10 * WRITE_EVERY_S) as wire:
                return isinstance(wire.run("INCR", f"{{{self._key}}}:local"), int)
            return False
        has_rival, end = False, time.monotonic() + OVERLAP_WATCH_S
        while time.monotonic() < end:
            has_rival = has_rival or takes_write(second)
            self._late_writes += has_rival and takes_write(first)
            time.sleep(WRITE_EVERY_S)
        log(f"  {second.name} has taken {'writes' if has_rival else 'no write'}; {first.name} has then taken {self._late_writes}")

    def _start_loop(self, loop: CrashLoop) -> None:
        self._crash_loops.append(loop)
        loop.start()

    def _acknowledged(self) -> set[bytes]:
        return self._busy_writes.union(*(list(writer.acknowledged) for writer in self._writers))

    def _read_outcome(self) -> Outcome:
        acknowledged = self._acknowledged() - self._expected_lost
        kept: set[bytes] = set()

        def read() -> bool:
            replies = [node.ask("SMEMBERS", self._key) for node in self._shard if node in self._running]
            copies = [reply for reply in replies if isinstance(reply, list)]
            if len(copies) == 1:
                kept.update(copies[0])
            return len(copies) == 1
        if not eventually(read):
            raise ShardDown
        return count_losses(acknowledged, self._batches, kept)


def build_hidden_pause(directory: str) -> str:
    """Returns the path of the library."""
    library = os.path.join(directory, "hidden_pause.so")
    source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "hidden_pause.c")
    subprocess.run(["cc", "-shared", "-fPIC", "-O1", source, "-o", library], check=True)
    return library


def main() -> None:
    server, name, directory = sys.argv[1:]
    trial = Trial.parse(name)
    plan = trial.plan()
    shard = "adg" if any(REPLICA2 in step.nodes for step in plan) else "ad"
    make_bridge()
    if trial.kind == "suspend":
        os.environ["LD_PRELOAD"] = build_hidden_pause(directory)
    # The servers and mounts end with this process, which is the first of its namespace.
    cluster = Cluster(server, Layout(name, (shard, "be", "cf"), trial.options()), directory)
    cluster.form()
    time.sleep(WARM_UP_S)
    outcome = Player(cluster).play(plan)
    log(str(outcome))
    for node in cluster.nodes:
        node.kill()
    print(json.dumps(outcome._asdict()))


if __name__ == "__main__":
    main()
