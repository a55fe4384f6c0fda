"""Incidents of real clusters: six nodes under load are hurt in one of several ways, their recordings are run again, and the scenario
made of these is played by the simulator, where the same replicas must take over."""

import os
import random
import re
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from typing import Any, NamedTuple

from cluster import TIMEOUT_MS, ClusterCase, Writer, cluster_info, me
from harness import NORN, wait_for

SIM = os.environ.get("NORN_SIM", os.path.join(os.path.dirname(NORN), "norn-sim"))
SHARDS = 3
CALM_S = 2  # before the first fault, and after the last one: recorders write once a second
SHUTDOWN_S = max(2, TIMEOUT_MS / 1000)  # a node that ends this close to the end of all recordings counts as shut down with them
WON = "Failover election won"


class Outcome(NamedTuple):
    """replayed, played: "" or what was wrong."""
    replayed: str
    winners: dict[str, str]  # by shard, named like its first primary: the last replica that took over
    played: str
    compared: str  # what replay says of outage and loss

    def reproduced(self) -> bool:
        return not self.replayed and not self.played and "DIFFERS" not in self.compared


def sim(*words: str, cwd: str | None = None) -> tuple[int, str]:
    """(exit code, what it printed)"""
    done = subprocess.run([SIM, *words], capture_output=True, text=True, timeout=300, check=False, cwd=cwd)
    return done.returncode, done.stdout + done.stderr


def last_winners(won: list[tuple[float, str]], shard_of: dict[str, str]) -> dict[str, str]:
    """Of each shard. `won`: when, and which node."""
    return {shard_of[name]: name for _, name in sorted(won)}


class IncidentCase(ClusterCase):
    """One incident: a cluster of its own, which ends with it."""

    servers: list[Any]
    folders: list[str]  # of what they recorded

    def runTest(self) -> None:  # pylint: disable=invalid-name
        """Nothing by itself: incident() is called."""

    def incident(self, way: str, seed: int) -> Outcome:
        """Hurts a cluster in that way (WAYS), and compares what its recordings give with what it did."""
        self.servers = [self.node() for _ in range(2 * SHARDS)]
        self.create(self.servers, 1)
        names = {me(server).id: os.path.basename(server.folder) for server in self.servers}
        shard_of = {names[node.id]: names[node.primary if node.primary in names else node.id] for node in map(me, self.servers)}
        writer = Writer(self.servers)
        writer.start()
        time.sleep(CALM_S)
        WAYS[way](self, random.Random(seed))
        wait_for(self.is_served, "every slot is served", 60)
        time.sleep(CALM_S + SHUTDOWN_S)
        writer.stop()
        winners = last_winners(self.won(), shard_of)
        self.folders = self.recordings()
        code, said = sim("replay", *self.folders, "--as-scenario", self.path("incident.toml"))
        replayed = "" if code == 0 and said.count("all decisions equal") == len(self.folders) else said
        return Outcome(replayed, winners, self.play(winners), said[said.find("incident  "):])

    def play(self, winners: dict[str, str]) -> str:
        """The scenario, by the simulator."""
        log = self.path("incident.log")
        code, said = sim("run", self.path("incident.toml"), "--log", log)
        if code != 0:
            return said
        with open(self.path("incident.toml"), encoding="utf-8") as handle:
            nodes = re.findall(r"^# (node\d+) is (\S+) \(\w+\), a (?:primary|replica of (\S+))$", handle.read(), re.M)
        names = {number: name for number, name, _ in nodes}
        with open(log, encoding="utf-8") as handle:
            words = [line.split(" ", 2) for line in handle if WON in line]
        won = [(float(at), names[number]) for at, number, _ in words]
        simulated = last_winners(won, {name: primary or name for _, name, primary in nodes})
        return "" if simulated == winners else f"simulated winners: {simulated}; real ones: {winners}"

    def recordings(self) -> list[str]:
        """Copies, since the end of the cluster is none of the incident."""
        folders = []
        for server in self.servers:
            folders.append(self.path("recorded", os.path.basename(server.folder)))
            shutil.copytree(os.path.join(server.folder, "flight"), os.path.join(folders[-1], "flight"))
        return folders

    def keep(self, folder: str) -> None:
        """The scenario and what it was made of, for people."""
        shutil.copytree(self.path("recorded"), folder, dirs_exist_ok=True)
        shutil.copy(self.path("incident.toml"), folder)

    def won(self) -> list[tuple[float, str]]:
        """When each election was won, and by which node, as the logs of all lives say."""
        found = []
        for server in self.servers:
            name = os.path.basename(server.folder)
            for text in [*self.past_logs.get(name, []), server.log()]:
                for date, ms in re.findall(rf"^\S+ (\d+ \w+ \d+ [\d:]+)\.(\d+) .*{WON}", text, re.M):
                    found.append((time.mktime(time.strptime(date, "%d %b %Y %H:%M:%S")) + int(ms) / 1000, name))
        return found

    # ---- what is done to them ----

    def setUp(self) -> None:
        super().setUp()
        self.past_logs: dict[str, list[str]] = {}

    def is_served(self) -> bool:
        return all(cluster_info(server)["cluster_state"] == "ok" for server in self.servers if server.alive())

    def pair(self, chance: random.Random) -> tuple[int, int]:
        """The places of a primary and of its replica."""
        primary = chance.randrange(SHARDS)
        mine = me(self.servers[primary]).id
        return primary, next(i for i, server in enumerate(self.servers) if me(server).primary == mine)

    def end(self, *places: int) -> None:
        for place in places:
            self.servers[place].process.kill()
        for place in places:
            server = self.servers[place]
            server.kill()
            self.past_logs.setdefault(os.path.basename(server.folder), []).append(server.log())

    def begin(self, place: int) -> None:
        self.servers[place] = self.again(self.servers[place])

    def await_successor(self, place: int) -> None:
        wait_for(lambda: me(self.servers[place]).is_primary(), "the replica takes over", 60)


def kill_for_good(case: IncidentCase, chance: random.Random) -> None:
    primary, replica = case.pair(chance)
    case.end(primary)
    case.await_successor(replica)


def kill_and_start(case: IncidentCase, chance: random.Random) -> None:
    primary, replica = case.pair(chance)
    case.end(primary)
    case.await_successor(replica)
    time.sleep(chance.uniform(0, 2))
    case.begin(primary)


def kill_two(case: IncidentCase, chance: random.Random) -> None:
    primaries = chance.sample(range(SHARDS), 2)
    ids = [me(case.servers[place]).id for place in primaries]
    replicas = [i for i, server in enumerate(case.servers) if me(server).primary in ids]
    case.end(*primaries)
    for replica in replicas:
        case.await_successor(replica)


def kill_successor(case: IncidentCase, chance: random.Random) -> None:
    """The first primary is back by then, and takes over again."""
    primary, replica = case.pair(chance)
    case.end(primary)
    case.await_successor(replica)
    case.begin(primary)
    case.await_replicas([case.servers[primary]])
    time.sleep(CALM_S)
    case.end(replica)
    case.await_successor(primary)


def kill_replica_first(case: IncidentCase, chance: random.Random) -> None:
    """The shard has no node left until its primary is started again."""
    primary, replica = case.pair(chance)
    case.end(replica)
    time.sleep(chance.uniform(1, 2))
    case.end(primary)
    time.sleep(chance.uniform(2, 4))
    case.begin(primary)
    wait_for(case.is_served, "the primary leads again", 60)
    case.begin(replica)


def kill_other_replica(case: IncidentCase, chance: random.Random) -> None:
    """A voter is missing when a primary dies."""
    primary, replica = case.pair(chance)
    other = next(i for i in range(SHARDS, 2 * SHARDS) if i != replica)
    case.end(other)
    time.sleep(chance.uniform(0.5, 2))
    case.end(primary)
    case.await_successor(replica)
    case.begin(other)


def pause(case: IncidentCase, place: int, span_s: float) -> None:
    process = case.servers[place].process
    process.send_signal(signal.SIGSTOP)
    try:
        time.sleep(span_s)
    finally:
        process.send_signal(signal.SIGCONT)


def pause_long(case: IncidentCase, chance: random.Random) -> None:
    primary, replica = case.pair(chance)
    pause(case, primary, TIMEOUT_MS / 1000 * chance.uniform(2.5, 3.5))
    case.await_successor(replica)


def pause_short(case: IncidentCase, chance: random.Random) -> None:
    """Nobody takes over."""
    pause(case, case.pair(chance)[0], TIMEOUT_MS / 1000 * chance.uniform(0.2, 0.4))


def hand_over(case: IncidentCase, chance: random.Random) -> None:
    _, replica = case.pair(chance)
    case.servers[replica].ask("CLUSTER", "FAILOVER")
    case.await_successor(replica)


def hand_over_and_kill(case: IncidentCase, chance: random.Random) -> None:
    """By order to the replica, and back by the death of that."""
    primary, replica = case.pair(chance)
    case.servers[replica].ask("CLUSTER", "FAILOVER")
    case.await_successor(replica)
    case.await_replicas([case.servers[primary]])
    time.sleep(CALM_S)
    case.end(replica)
    case.await_successor(primary)


WAYS: dict[str, Callable[[IncidentCase, random.Random], None]] = {
    "kill -9 of a primary": kill_for_good,
    "a primary killed, and started later": kill_and_start,
    "two primaries killed at once": kill_two,
    "a primary killed, then its successor": kill_successor,
    "a replica killed, then its primary": kill_replica_first,
    "another shard's replica killed, then a primary": kill_other_replica,
    "SIGSTOP for longer than the node timeout": pause_long,
    "SIGSTOP for less": pause_short,
    "CLUSTER FAILOVER": hand_over,
    "CLUSTER FAILOVER, then the new primary killed": hand_over_and_kill,
}
