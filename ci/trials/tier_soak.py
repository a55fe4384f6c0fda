"""Keeps a noeviction node with tier-dir at a tier_fill_percent of 85 with values of all types, and changes them during snapshots, slow
backups, full syncs and restarts. The node and its equal replica each run in a memory cgroup, so this needs the right to make those.

The trial fails if a write is refused, a value is wrong, a node is killed or cannot load its data, or the node's capacity shrinks.
"""

import argparse
import contextlib
import itertools
import os
import random
import shutil
import socket
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "process"))

import cgroups
from harness import HOST, NORN, READY, Server, wait_for
from tier_values import Command, key_of, value_of
from wire import ErrorReply, WireError, encode, parse

MIB = 1 << 20
LIMIT_BYTES = 128 * MIB
FLAGS = {"maxmemory": "75%", "tier-dir": ".", "tier-size": "400mb", "value-compression": "yes", "save": "", "repl-diskless-sync-delay": "0"}
FILL_PERCENT = 85
# The fill counts a value in memory at an upper bound, so the room that is left depends a little on which values are in memory.
CAPACITY_LOSS_MAX = 0.03
FILLER_BYTES = 20_000
BACKUP_BYTES_PER_S = 12e6
CHANGES_PER_S = 500
PATIENCE_S = 900


class Node:
    def __init__(self, stack: contextlib.ExitStack, program: str, name: str, flags: dict[str, str]) -> None:
        # Files in memory would count against the limit.
        self.directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="norn-tier-", dir="/var/tmp"))
        self.group = cgroups.MemoryGroup(name, LIMIT_BYTES)
        stack.callback(self.group.remove)
        self.flags, self.launcher = {**FLAGS, **flags}, self.group.launcher(program, self.directory)
        self.server = Server(self.flags, self.launcher, folder=self.directory)
        stack.callback(lambda: self.server.kill())

    def start_again(self) -> None:
        self.server.kill()
        self.server = Server(self.flags, self.launcher, folder=self.directory, port=self.server.port, wait=False)

    def field(self, name: str) -> str:
        return str(self.server.info("everything").get(name))

    def is_ready(self) -> bool:
        assert self.server.alive(), f"a node has ended: {self.server.log()[-1000:]}"
        return READY in self.server.log() and self.field("loading") == "0"

    def run(self, commands: Iterable[Command]) -> list[object]:
        pending = list(commands)
        with self.server.wire(PATIENCE_S) as wire:
            wire.send(b"".join(map(encode, pending)))
            return [parse(wire.read_raw()) for _ in pending]

    def cpu_s(self) -> float:
        with open(f"/proc/{self.server.pid}/stat", encoding="ascii") as stat:
            return sum(map(int, stat.read().rpartition(")")[2].split()[11:13])) / os.sysconf("SC_CLK_TCK")


class Trial:
    def __init__(self, stack: contextlib.ExitStack, program: str, seed: int) -> None:
        self.random = random.Random(seed)
        self.versions: list[int] = []  # by the key's number
        self.changes = 0
        self.primary = Node(stack, program, "primary", {"appendonly": "no"})
        while int(self.primary.field("tier_fill_percent")) < FILL_PERCENT:
            numbers = range(len(self.versions), len(self.versions) + 100)
            self.write(command for number in numbers for command in value_of(number, 0).create)
            self.versions += [0] * len(numbers)
        self.first_room_bytes = self.room_bytes()
        self.replica = Node(stack, program, "replica", {"appendonly": "yes", "replicaof": f"{HOST} {self.primary.server.port}"})

    def write(self, commands: Iterable[Command]) -> None:
        errors = [reply for reply in self.primary.run(commands) if isinstance(reply, ErrorReply)]
        assert not errors, f"a write was refused: {errors[0]}"

    def check(self, node: Node, numbers: Iterable[int]) -> None:
        for number in numbers:
            value = value_of(number, self.versions[number])
            assert node.run([value.read]) == [value.reply], f"{key_of(number)} is wrong"

    def change_until(self, is_done: Callable[[], bool]) -> None:
        """Half of the changes replace a value, and the others change it in place. None adds data."""
        began = time.monotonic()
        for count in itertools.count(20, 20):
            commands: list[Command] = []
            for number in self.random.sample(range(len(self.versions)), 20):
                self.versions[number] += 1
                value = value_of(number, self.versions[number])
                commands += value.update if self.random.random() < 0.5 else [["DEL", key_of(number)], *value.create]
            self.write(commands)
            self.changes += 20
            self.check(self.primary, self.random.sample(range(len(self.versions)), 2))
            time.sleep(max(0, began + count / CHANGES_PER_S - time.monotonic()))
            if count % 100 == 0 and is_done():
                return
            assert time.monotonic() < began + PATIENCE_S, "an operation does not end"

    def room_bytes(self) -> int:
        """Writes further strings until one is refused, and deletes them again. Equal ones would be compressed to nothing."""
        count = 0
        while (replies := self.primary.run(["SET", f"filler:{count + more}", os.urandom(FILLER_BYTES)] for more in range(10))) == ["OK"] * 10:
            count += 10
        # Values that leave meanwhile lower the fill a little.
        assert int(self.primary.field("tier_fill_percent")) >= 98, f"a node that is not full has refused a write: {replies}"
        self.write(["DEL", f"filler:{number}"] for number in range(count + 10))
        return count * FILLER_BYTES

    def check_capacity(self) -> None:
        room_bytes, capacity_bytes = self.room_bytes(), self.first_room_bytes * 100 // (100 - FILL_PERCENT)
        print(f"  room for {room_bytes // MIB} MiB; at first for {self.first_room_bytes // MIB} MiB", flush=True)
        assert room_bytes >= self.first_room_bytes - CAPACITY_LOSS_MAX * capacity_bytes, "the node has lost capacity"

    def replica_follows(self) -> bool:
        return self.replica.is_ready() and self.replica.field("master_link_status") == "up"

    def check_nodes(self, count: int) -> None:
        """Checks so many values on both nodes."""
        end = int(self.primary.field("master_repl_offset"))
        wait_for(lambda: self.replica_follows() and int(self.replica.field("master_repl_offset")) >= end, "the replica is in step", PATIENCE_S)
        for node in (self.primary, self.replica):
            assert node.group.kills() == 0, "the kernel has killed a node"
            assert node.run([["DBSIZE"]]) == [len(self.versions)], "a node has lost keys"
            self.check(node, self.random.sample(range(len(self.versions)), count))

    # ---- the operations ----

    def full_sync(self) -> None:
        self.replica.server.kill()
        shutil.rmtree(os.path.join(self.replica.directory, "appendonlydir"), ignore_errors=True)
        self.replica.start_again()
        self.change_until(self.replica_follows)

    def snapshot(self) -> None:
        self.write([["BGSAVE", "SCHEDULE"]])
        self.change_until(lambda: self.primary.field("rdb_bgsave_in_progress") == "0")
        assert self.primary.field("rdb_last_bgsave_status") == "ok", "a snapshot has failed"

    def slow_backup(self) -> None:
        with ThreadPoolExecutor(1) as pool:
            backup = pool.submit(read_backup_slowly, self.primary.server.port)
            self.change_until(backup.done)
            backup.result()

    def restart_of_the_replica(self) -> None:
        self.replica.start_again()
        self.change_until(self.replica_follows)

    def restart_of_the_primary(self) -> None:
        self.check_capacity()  # a restart would hide a loss
        with self.primary.server.wire(PATIENCE_S) as wire:
            wire.send(encode(["SHUTDOWN", "SAVE"]))
            assert wire.read_until_closed() == b"", "the node has not saved"
        self.primary.server.wait_exit()
        self.primary.start_again()
        wait_for(self.primary.is_ready, "the node has loaded its snapshot", PATIENCE_S)


def read_backup_slowly(port: int) -> None:
    with socket.socket() as link:
        link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 256 * 1024)
        link.settimeout(PATIENCE_S)
        link.connect((HOST, port))
        stream = link.makefile("rb")
        for command in (["REPLCONF", "capa", "eof"], ["REPLCONF", "version", "9.0.0"], ["REPLCONF", "rdb-only", "1"]):
            link.sendall(encode(command))
            stream.readline()
        link.sendall(encode(["SYNC"]))
        mark = next(line for line in stream if line.strip()).strip()[-40:]
        tail, size, began = b"", 0, time.monotonic()
        while tail != mark:
            data = stream.read1(128 * 1024)
            assert data, "a backup was cut off"
            tail, size = (tail + data[-40:])[-40:], size + len(data)
            time.sleep(max(0, began + size / BACKUP_BYTES_PER_S - time.monotonic()))


def play(trial: Trial, seconds: float, cores: float) -> None:
    def cpu_s() -> float:
        return sum(os.times()[:4]) + trial.primary.cpu_s() + trial.replica.cpu_s()

    operations = (trial.full_sync, trial.snapshot, trial.slow_backup, trial.restart_of_the_replica, trial.restart_of_the_primary)
    began, first_cpu_s = time.monotonic(), cpu_s()
    for count, operation in enumerate(itertools.cycle(operations), 1):
        operation()
        trial.check_nodes(200)
        print(f"{time.monotonic() - began:5.0f} s  {operation.__name__.replace('_', ' ')}: {trial.changes} changes so far, tier_fill_percent "
              f"{trial.primary.field('tier_fill_percent')} and {trial.replica.field('tier_fill_percent')}", flush=True)
        time.sleep(max(0, began + min((cpu_s() - first_cpu_s) / cores, seconds) - time.monotonic()))
        if count >= len(operations) and time.monotonic() >= began + seconds:
            break
    trial.check_capacity()
    trial.check_nodes(len(trial.versions))
    print(f"passed: {count} operations and {trial.changes} changes of {len(trial.versions)} keys in {time.monotonic() - began:.0f} s")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--server", default=NORN, help="the path of norn-server")
    parser.add_argument("--minutes", type=float, default=60, help="the duration; each operation runs at least once")
    parser.add_argument("--cores", type=float, default=0.2, help="the trial rests between operations, so that it uses no more on average")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        trial = Trial(stack, os.path.abspath(options.server), options.seed)
        try:
            play(trial, options.minutes * 60, options.cores)
        except (AssertionError, OSError, WireError) as why:
            for name, node in (("primary", trial.primary), ("replica", trial.replica)):
                print(f"---- the {name}, which the kernel has killed {node.group.kills()} times\n{node.server.log()[-3000:]}")
            print(f"FAILED: {why!r}")
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
