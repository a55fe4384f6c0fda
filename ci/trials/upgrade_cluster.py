#!/usr/bin/env python3
"""Upgrades a cluster of real processes under load by the lines of server/manual/upgrade.md, and takes it back: from norn's last
release, and from redis-server or the programs that are named.

Three primaries with a replica each; ioredis writes all the time. Prints, for each way, acknowledged writes that were lost (must be 0),
the longest time that a key could not be written (at most 0.5 s), and errors that the client reported (0).

A cluster of norn has default settings. It must turn durable by itself, goes back by the changelog's step, and after each way keeps all
writes when all of its processes are killed.

Each cluster is tried without and with a password. With one, the bus must require it after the upgrade, until the step for going back.
"""

import argparse
import functools
import itertools
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import threading
from typing import Any
from unittest import mock

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path[:0] = [os.path.join(ROOT, "ci", "stages"), os.path.join(ROOT, "ci", "process")]

import release_engines  # noqa: E402
from cluster import REDIS, Client, unlock  # noqa: E402
from harness import HOST, NORN, Server, is_norn, wait_for  # noqa: E402
from node_client_test import NODE, install_client  # noqa: E402
from peer import PeerCase  # noqa: E402
from peer_servers import version  # noqa: E402
from wire import ErrorReply, WireError  # noqa: E402

TITLE = "## Upgrade without downtime"
LONGEST_MS = 500
DEFAULT_SAVE = {"save": "3600 1 300 100 60 10000"}  # the fixture sets `save ""`, which makes a cache
DURABLE = {"appendonly": "yes", "target-sync-replicas": "1"}
PASSWORD = "sesame"
SETS = ("b", "c", "a")  # one in each third of the slots


def manual_lines() -> str:
    """The loop that upgrades a cluster."""
    with open(os.path.join(ROOT, "server", "manual", "upgrade.md"), encoding="utf-8") as handle:
        section = handle.read().split(TITLE + "\n", 1)[1].split("\n## ", 1)[0]
    return "\n".join(line[4:] for line in section.splitlines() if line.startswith("    "))


def command(program: str, options: dict[str, str]) -> str:
    return " ".join([program, *(f"--{option} {value}" for option, value in options.items())])


def port_is_free(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) != 0


class Adder(threading.Thread):
    """Adds numbers to a set in each shard. A later write hides no lost one here, as it can in the keys of writer.js."""

    def __init__(self, servers: list[Server]) -> None:
        super().__init__(daemon=True)
        self.servers, self.halt = servers, threading.Event()
        self.acknowledged: dict[str, set[bytes]] = {key: set() for key in SETS}

    def run(self) -> None:
        client, number = Client(self.servers), 0
        while not self.halt.wait(0.005):
            number += 1
            key = SETS[number % len(SETS)]
            try:
                client.run(key, "SADD", key, number)
                self.acknowledged[key].add(str(number).encode())
            except (ErrorReply, OSError, WireError, AssertionError):
                client.close()
                first = number % len(self.servers)
                client = Client(self.servers[first:] + self.servers[:first])
        client.close()

    def count_lost(self) -> int:
        """Waits until every shard answers."""
        def lost(key: str) -> list[int]:
            expected, client = set(self.acknowledged[key]), Client(self.servers)
            try:
                return [len(expected - set(client.run(key, "SMEMBERS", key)))]
            except ErrorReply:
                return []
            finally:
                client.close()
        return sum(wait_for(functools.partial(lost, key), f"the shard of {key} serves")[0] for key in SETS)


class Upgrade(PeerCase):
    """A cluster of its own, which ends with it."""

    def runTest(self) -> None:  # pylint: disable=invalid-name
        """Nothing by itself: measure() is called."""

    def change(self, servers: list[Server], program: str) -> None:
        assert all(name in manual_lines() for name in ("$replicas $primaries", "start_node $port")), "the manual's loop uses other names"
        self.run_lines(servers, program, manual_lines())

    def run_lines(self, servers: list[Server], program: str, script: str) -> None:
        """Runs lines such as the manual's. The variables and the function that the page defines earlier are set for this cluster."""
        primaries, replicas = (" ".join(str(server.port) for server in group) for group in (servers[:3], servers[3:]))
        folders = " ".join(f"[{server.port}]={server.folder}" for server in servers)
        start = f"{program} --bind {HOST} --port $1 --dir ${{folder[$1]}} --cluster-enabled yes --cluster-node-timeout 2000"
        lines = f"primaries='{primaries}'; replicas='{replicas}'; start_node() {{ {start} & }}\n{script}"
        with open(self.path("lines"), "a+", encoding="utf-8") as output:  # no pipe: the servers would keep it open
            done = subprocess.run(["bash", "-c", f"set -eu; declare -A folder=({folders})\n{lines}"], stdout=output, stderr=output,
                                  stdin=subprocess.DEVNULL, timeout=120, check=False)
            output.seek(0)
            self.assertEqual(done.returncode, 0, output.read()[-4000:])

    def write_during(self, servers: list[Server], program: str) -> dict[str, Any]:
        """What writer.js says of the change."""
        ports = [str(server.port) for server in servers]
        with subprocess.Popen(["node", os.path.join(NODE, "writer.js"), *ports], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True) as writer:
            try:
                self.change(servers, program)
                said = writer.communicate(timeout=60)[0]
            finally:
                writer.kill()  # does nothing where it has ended
        self.assertEqual(writer.returncode, 0, said)
        result: dict[str, Any] = json.loads(said)
        return result

    def await_durable(self, servers: list[Server]) -> None:
        def is_durable(server: Server) -> bool:
            info = server.info("everything")
            has_aof = info["aof_enabled"] == "1" and info.get("aof_first_rewrite", "done") == "done"
            return has_aof and info.get("sync_state") in ("ok", "replica") and info["sync_member"] == "1" and info["sync_replicas"] == "1"
        wait_for(lambda: all(map(is_durable, servers)), "every node has an AOF, and is in an in-sync set of two")

    def crash(self, servers: list[Server], program: str) -> None:
        """Kills all nodes at once, and starts them again."""
        for pid in [int(server.info("server")["process_id"]) for server in servers]:
            os.kill(pid, signal.SIGKILL)
        for server in servers:
            wait_for(functools.partial(port_is_free, server.port), "the node has ended")
        self.run_lines(servers, program, "for port in $replicas $primaries; do start_node $port; done")
        self.await_durable(servers)

    def admit_old_servers(self, servers: list[Server]) -> None:
        wait_for(lambda: all(server.info("cluster")["cluster_password"] == "required" for server in servers), "the bus requires the password")
        for server in servers:
            self.assertEqual(server.ask("CONFIG", "SET", "cluster-secret-required", "no"), "OK")

    def measure(self, name: str, old: str, has_password: bool) -> bool:
        """From the old program to today's norn and back. Prints a line for each way; whether all was well."""
        login = {"requirepass": PASSWORD, "masterauth": PASSWORD} if has_password else {}
        servers = [self.node(path=old, flags={**login, **(DEFAULT_SAVE if is_norn(old) else {})}) for _ in range(6)]
        if has_password:
            self.enterContext(mock.patch.dict(os.environ, REDISCLI_AUTH=PASSWORD))
            for server in servers:
                unlock(server, PASSWORD)
        self.addCleanup(self.end_all, servers)
        self.create(servers, 1)
        self.learn(servers[0])
        today, back = (NORN, command(old, DURABLE)) if is_norn(old) else (command(NORN, self.written()), old)
        adder = Adder(servers)
        adder.start()
        self.addCleanup(adder.halt.set)
        passed = True
        for way, program in ((f"{name} to today's norn", today), (f"today's norn to {name}", back)):
            if has_password and program == back:
                self.admit_old_servers(servers)
            program = command(program, login)
            saw = self.write_during(sorted(servers, key=lambda server: server.info("replication")["role"]), program)
            if is_norn(old):
                self.await_durable(servers)
                self.crash(servers, program)
            lost = adder.count_lost()
            good = saw["lost"] == lost == 0 and not saw["errors"] and saw["longest_ms"] <= LONGEST_MS and adder.is_alive()
            passed &= good
            print(f"{way}{', with a password' if has_password else ''}: {saw['writes']} writes, {saw['lost']} keys lost one; {lost} of {sum(map(len, adder.acknowledged.values()))} "
                  f"members of sets are lost; a key waited {saw['longest_ms']} ms at most; "
                  f"{len(saw['errors'])} errors {' '.join(saw['errors'][:1])}{'' if good else '  <- missed'}", flush=True)
        return passed

    @staticmethod
    def end_all(servers: list[Server]) -> None:
        """Those that the lines started are not this program's children."""
        for server in servers:
            subprocess.run(["redis-cli", "-p", str(server.port), "SHUTDOWN", "NOSAVE"], capture_output=True, check=False)


def main() -> int:
    """The exit code."""
    parser = argparse.ArgumentParser(prog="ci/upgrade", description=(__doc__ or "").split("\n", maxsplit=1)[0])
    parser.add_argument("server", nargs="*", default=[REDIS], help="path of a valkey-server or redis-server (default: redis-server)")
    parser.add_argument("--only", choices=("norn", "others"), help="the last release of norn, or those that are named")
    parser.add_argument("--release", metavar="PATH", help="the norn-server of the last release (default: builds it)")
    arguments = parser.parse_args()
    install_client()
    olds = {}  # its program, by name
    if arguments.only != "others":
        release, commit = list(release_engines.releases(ROOT).items())[-1]
        olds[f"norn {release}"] = (os.path.abspath(arguments.release) if arguments.release else
                                   release_engines.build(ROOT, release, commit, os.cpu_count() or 1, release_engines.SERVER))
    if arguments.only != "norn":
        paths = [os.path.abspath(shutil.which(path) or path) for path in arguments.server]
        olds.update({version(path): path for path in paths})
    passed = True
    for (name, old), has_password in itertools.product(olds.items(), (False, True)):
        case = Upgrade()
        case.setUp()
        try:
            passed &= case.measure(name, old, has_password)
        finally:
            case.doCleanups()
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
