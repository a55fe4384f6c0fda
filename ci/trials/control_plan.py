"""The fault plans of `ci/durability --control`. A plan depends only on its kind and seed, so both servers get the same one.

The faults aim at one shard of three. Its nodes are named by the roles that they had in the last `write` step: `primary`, `replica`, and
in one kind `replica2`. The nodes of the other shards are OTHERS. Player, in control_trial.py, defines the actions.

A fault is either much shorter than the node timeout or outlasts the failover. In between, scheduling would decide the result.
"""

import random
from typing import Callable, NamedTuple

NODE_TIMEOUT_S = 2
DEFAULT_NODE_TIMEOUT_S = 15  # for quick_restart, whose restart must beat the timeout also on a busy machine
PERSISTENCE = {"snapshots": {"save": "3600 1 300 100 60 10000", "appendonly": "no"},
               "log": {"save": "", "appendonly": "yes", "appendfsync": "everysec"},
               "none": {"save": "", "appendonly": "no"}}
PRIMARY, REPLICA, REPLICA2 = MEMBERS = ("primary", "replica", "replica2")
OTHERS = ("other1", "other2", "other3", "other4")  # the primary and the replica of the second shard, and of the third
ALL = (PRIMARY, REPLICA, *OTHERS)


class Step(NamedTuple):
    action: str
    nodes: tuple[str, ...] = ()
    wait_s: float = 0  # after the action

    def __str__(self) -> str:
        return " ".join([self.action, *self.nodes]) + (f", wait {self.wait_s:.1f} s" if self.wait_s else "")


def step(action: str, *nodes: str, wait_s: float = 0) -> Step:
    return Step(action, nodes, wait_s)


WRITE, SETTLE, RECONNECT = step("write"), step("settle"), step("reconnect")
WATCH_OVERLAP = step("watch_overlap")


class Draw(random.Random):
    def __init__(self, kind: str, seed: int) -> None:
        super().__init__(f"{kind}/{seed}")
        self.odd = seed % 2 == 1  # selects the variant of a kind, so that two consecutive seeds cover both

    def short_s(self) -> float:
        return self.uniform(0.1, 0.25) * NODE_TIMEOUT_S

    def long_s(self) -> float:
        return self.uniform(2.5, 3.5) * NODE_TIMEOUT_S

    def shuffled(self, *nodes: str) -> list[str]:
        return self.sample(nodes, len(nodes))


def kill(draw: Draw) -> list[Step]:
    """the primary is killed, and restarts after the failover or at once"""
    return [step("kill", PRIMARY, wait_s=draw.long_s() if draw.odd else draw.short_s()), step("start", PRIMARY)]


def kill_busy(_draw: Draw) -> list[Step]:
    """the primary is killed while a client writes at full speed, five times; the last one stays down"""
    return 4 * [step("kill_busy", PRIMARY), WRITE, step("start", REPLICA), SETTLE, WRITE] + [step("kill_busy", PRIMARY)]


def pause(draw: Draw) -> list[Step]:
    """the primary is paused, until after the failover or briefly"""
    return [step("pause", PRIMARY, wait_s=draw.long_s() if draw.odd else draw.short_s()), step("resume", PRIMARY)]


def partition(draw: Draw) -> list[Step]:
    """the primary reaches only its clients, until after the failover or briefly"""
    return [step("isolate", PRIMARY, wait_s=draw.long_s() if draw.odd else draw.short_s()), RECONNECT]


def stale_replica(draw: Draw) -> list[Step]:
    """the replica misses writes in a partition, which ends when the primary is killed; that restarts after the failover"""
    return [step("isolate", REPLICA), step("drop_link", REPLICA), WRITE, step("save", PRIMARY), step("kill", PRIMARY),
            step("reconnect", wait_s=draw.long_s()), step("start", PRIMARY)]


def quick_restart(draw: Draw) -> list[Step]:
    """as stale-replica, but with the default node timeout of 15 s, so the primary is back before it expires"""
    return stale_replica(draw)


def quorum_loss(draw: Draw) -> list[Step]:
    """the primary is killed for good while the other shards are down or paused"""
    leave, rejoin = ("kill", "start") if draw.odd else ("pause", "resume")
    return [step(leave, *OTHERS), step("kill", PRIMARY, wait_s=draw.long_s()), step(rejoin, *draw.shuffled(*OTHERS))]


def planned_stop(draw: Draw) -> list[Step]:
    """the replica and then the primary get SIGTERM and restart"""
    return [step("stop", REPLICA, wait_s=draw.short_s()), step("start", REPLICA), SETTLE, WRITE,
            step("stop", PRIMARY, wait_s=draw.long_s() if draw.odd else draw.short_s()), step("start", PRIMARY)]


def double_failover(draw: Draw) -> list[Step]:
    """the primary and then its successor are killed; a second replica or the restarted primary is left"""
    if draw.odd:
        return [step("kill", PRIMARY), WRITE, SETTLE, step("kill", PRIMARY), WRITE, step("start", *draw.shuffled(REPLICA, REPLICA2))]
    return [step("kill", PRIMARY), WRITE, step("start", REPLICA), SETTLE, WRITE, step("kill", PRIMARY), WRITE, step("start", REPLICA)]


def old_primary_first(draw: Draw) -> list[Step]:
    """after a failover the successor is killed or stopped, and the old primary restarts about 15 s before it"""
    return [step("kill", PRIMARY), WRITE, step("save", PRIMARY), step("kill" if draw.odd else "stop", PRIMARY),
            step("start", REPLICA, wait_s=draw.uniform(14, 16)), step("start", PRIMARY)]


def kill_all(draw: Draw) -> list[Step]:
    """all nodes are killed at once, and restart in any order; the primary has the latest snapshot"""
    return [WRITE, step("save", PRIMARY), step("pause", *ALL), step("kill", *ALL), *start_all(draw)]


def stop_all(draw: Draw) -> list[Step]:
    """all nodes get SIGTERM in any order, and restart in any order"""
    return [WRITE, step("stop", *draw.shuffled(*ALL)), *start_all(draw)]


def start_all(draw: Draw) -> list[Step]:
    """One node of the shard is late enough for the other to be elected."""
    early, late = (REPLICA, PRIMARY) if draw.odd else (PRIMARY, REPLICA)
    *first, last = draw.shuffled(early, *OTHERS)
    return [*(step("start", node, wait_s=draw.short_s()) for node in first), step("start", last, wait_s=draw.long_s()), step("start", late)]


def dying_replica(draw: Draw) -> list[Step]:
    """all nodes restart, and the replica then dies in every load; it is started again at once, or at times after seconds"""
    return [WRITE, step("stop", REPLICA), step("stop", PRIMARY, *OTHERS), step("crash_loop" if draw.odd else "slow_crash_loop", REPLICA),
            step("start", *draw.shuffled(PRIMARY, *OTHERS))]


def dying_primary(draw: Draw) -> list[Step]:
    """as stale-replica, but the primary then dies in every load; it is started again at once, or at times after seconds"""
    return [step("isolate", REPLICA), step("drop_link", REPLICA), WRITE, step("save", PRIMARY), step("kill", PRIMARY),
            step("crash_loop" if draw.odd else "slow_crash_loop", PRIMARY), RECONNECT]


def forgotten_return(draw: Draw) -> list[Step]:
    """all primaries are killed, the replicas get TAKEOVER and FORGET, and the primaries restart in any order, together or apart"""
    lost, left = (PRIMARY, *OTHERS[0::2]), (REPLICA, *OTHERS[1::2])
    back = draw.shuffled(REPLICA, *lost[1:])  # the `write` has renamed the shard's nodes
    return [step("pause", *lost), step("kill", *lost, wait_s=draw.long_s()), step("take_over", *left), step("forget", *lost), WRITE,
            *(step("start", node, wait_s=0 if draw.odd else draw.uniform(0, NODE_TIMEOUT_S)) for node in back), step("watch_writers")]


def cache_restart(draw: Draw) -> list[Step]:
    """without files: all nodes get SIGTERM, the primary first, and the replica stays down; or all are killed, and the primary does"""
    if draw.odd:
        return [step("stop", PRIMARY), step("stop", REPLICA, *OTHERS), step("expect_empty"), step("start", *draw.shuffled(PRIMARY, *OTHERS))]
    return [step("pause", *ALL), step("kill", *ALL), step("expect_empty"), step("start", *draw.shuffled(REPLICA, *OTHERS))]


def interface_down(_draw: Draw) -> list[Step]:
    """the primary's network interface goes down, while a client on its machine goes on"""
    return [step("interface_down", PRIMARY), WATCH_OVERLAP, step("interface_up", PRIMARY)]


def rejecting_firewall(_draw: Draw) -> list[Step]:
    """a firewall answers all packets between the primary and the other nodes with TCP resets"""
    return [step("reject_both_ways", PRIMARY), WATCH_OVERLAP, RECONNECT]


def one_sided_firewall(_draw: Draw) -> list[Step]:
    """a firewall answers the other nodes' packets to the primary with TCP resets, and drops the primary's own"""
    return [step("reject_one_way", PRIMARY), WATCH_OVERLAP, RECONNECT]


def suspend(draw: Draw) -> list[Step]:
    """the primary's machine is suspended while its replica is down; it resumes, leads on, and is then cut off"""
    return [step("kill", REPLICA), step("pause", PRIMARY, wait_s=draw.long_s()), step("resume", PRIMARY), step("start", REPLICA), SETTLE,
            WRITE, step("isolate", PRIMARY), WATCH_OVERLAP, RECONNECT]


def clone(_draw: Draw) -> list[Step]:
    """a copy of the primary's directory is started at another address"""
    return [step("clone", PRIMARY)]


KINDS: dict[str, Callable[[Draw], list[Step]]] = {
    faults.__name__.replace("_", "-"): faults
    for faults in (kill, kill_busy, pause, partition, stale_replica, quick_restart, quorum_loss, planned_stop, double_failover,
                   old_primary_first, kill_all, stop_all, dying_replica, dying_primary, forgotten_return, cache_restart,
                   interface_down, rejecting_firewall, one_sided_firewall, suspend, clone)}


def fits(persistence: str, kind: str) -> bool:
    """One kind is about a cache, and all others are about what the files keep."""
    return (persistence == "none") == (KINDS[kind] is cache_restart)


class Trial(NamedTuple):
    persistence: str
    kind: str
    seed: int

    def __str__(self) -> str:
        return f"{self.persistence}/{self.kind}/{self.seed}"

    @staticmethod
    def parse(name: str) -> "Trial":
        """The inverse of str(). Raises ValueError."""
        persistence, kind, seed = name.split("/")
        if persistence not in PERSISTENCE or kind not in KINDS or not fits(persistence, kind):
            raise ValueError(name)
        return Trial(persistence, kind, int(seed))

    def options(self) -> dict[str, str]:
        timeout_s = DEFAULT_NODE_TIMEOUT_S if KINDS[self.kind] is quick_restart else NODE_TIMEOUT_S
        return {"cluster-node-timeout": str(timeout_s * 1000), "cluster-allow-replica-migration": "no", **PERSISTENCE[self.persistence]}

    def plan(self) -> list[Step]:
        """The first batch is on two disks before any fault. The last batch shows that the shard has recovered."""
        steps = [WRITE, step("save", PRIMARY, REPLICA), *KINDS[self.kind](Draw(self.kind, self.seed)), SETTLE, WRITE]
        return [each for each in steps if each.action != "save" or self.persistence == "snapshots"]
