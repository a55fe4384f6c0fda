"""The faults of ci/durability --defaults. Each begins in a whole deployment, and its caller starts what is down and repairs the network.

A fault that takes one node or one link away lasts, two times in three, until every shard takes writes without it. The other faults may
cause a wait that the defaults allow: the only node that can prove its data is absent, or a primary has no quorum. Such a wait must end
with the fault.
"""

import contextlib
import random
import time
from typing import Callable

from defaults_deployments import Deployment, Writers
from durability_hosts import CLIENT_IP, Host, lose_packets
from wire import WireError

FAILOVER_SLACK_S = 25  # beyond two node timeouts
RESTART_GAP_S = 2


class Fault:
    def __init__(self, deployment: Deployment, writers: Writers, draw: random.Random, note: Callable[[str], None]) -> None:
        self._deployment, self._writers, self._draw, self._note = deployment, writers, draw, note
        self.primary = writers.primary_of(draw.choice(writers.ledgers).key)
        self._replicas = deployment.replicas_of(self.primary)
        self._victim = self.primary if draw.random() < 0.7 else draw.choice(deployment.hosts)
        self._others = deployment.others(self._victim)
        self.killed: list[Host] = []
        self.lost = 0  # acknowledged writes that were missing while the fault lasted

    def kill_one(self) -> None:
        self._kill(self._victim)
        self._last(self._others)

    def kill_one_while_it_saves(self) -> None:
        command = self._draw.choice(("BGSAVE", "BGREWRITEAOF"))
        self._note(f"{command} at {self._victim.name}")
        with contextlib.suppress(OSError, WireError):
            self._victim.ask(command)
        time.sleep(self._draw.uniform(0, 0.01))
        self.kill_one()

    def kill_all(self) -> None:
        hosts = self._draw.sample(self._deployment.hosts, len(self._deployment.hosts))
        self._kill(*hosts)
        for host in hosts:
            time.sleep(self._draw.uniform(0, RESTART_GAP_S))
            self._start(host)

    def kill_replica_then_primary(self) -> None:
        """The replica returns first, and lacks the writes that the primary took alone."""
        self._kill(*self._replicas)
        self._await_service([host for host in self._deployment.hosts if host not in self._replicas])
        self._kill(self.primary)
        self._start(*self._replicas)
        self._pause()

    def cut_off_one(self) -> None:
        self._lose(100)
        self._last(self._others)

    def cut_primary_from_replica(self) -> None:
        self._cut([self.primary], self._replicas)
        self._last(self._deployment.hosts)

    def split(self) -> None:
        hosts = self._draw.sample(self._deployment.hosts, len(self._deployment.hosts))
        self._cut(hosts[:len(hosts) // 2], hosts[len(hosts) // 2:])
        self._pause()

    def decay(self) -> None:
        self._lose(self._draw.randint(20, 60))
        time.sleep(self._draw.uniform(2, 10))
        self._lose(100)
        self._await_service(self._others)

    def _kill(self, *hosts: Host) -> None:
        self._note(f"kill {' '.join(host.name for host in hosts)}")
        self.killed += hosts
        for host in hosts:
            host.process.kill()
        for host in hosts:
            host.process.wait()

    def _start(self, *hosts: Host) -> None:
        for host in hosts:
            self._note(f"start {host.name}")
            self.killed.remove(host)
            host.start_if_down()

    def _lose(self, percent: int) -> None:
        """A node of a cluster keeps its clients. A lone server has no other peers to lose."""
        self._note(f"{self._victim.name} loses {percent}% of its packets")
        peers = [host.ip for host in self._others] or [CLIENT_IP]
        lose_packets([(self._victim.ip, peer) for peer in peers], percent, self._deployment.hosts)

    def _cut(self, these: list[Host], those: list[Host]) -> None:
        self._note(f"cut {' '.join(host.name for host in these)} from {' '.join(host.name for host in those)}")
        lose_packets([(one.ip, other.ip) for one in these for other in those], 100, self._deployment.hosts)

    def _pause(self) -> None:
        time.sleep(self._draw.uniform(0.1, 1.5 * self._deployment.TIMEOUT_S + 2))

    def _last(self, serving: list[Host]) -> None:
        if self._draw.random() < 2 / 3:
            self._await_service(serving)
        else:
            self._pause()

    def _await_service(self, serving: list[Host]) -> None:
        if not serving:  # a lone server's clients wait for it
            self._pause()
            return
        self._writers.await_writes(serving, 2 * self._deployment.TIMEOUT_S + FAILOVER_SLACK_S)
        self._note("every shard serves")
        self.lost += self._writers.count_lost()


LONE_FAULTS = [Fault.kill_one, Fault.kill_one_while_it_saves, Fault.kill_all, Fault.cut_off_one, Fault.decay]
CLUSTER_FAULTS = [*LONE_FAULTS, Fault.decay, Fault.kill_replica_then_primary, Fault.cut_primary_from_replica, Fault.split]
