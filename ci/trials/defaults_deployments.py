"""The deployments of ci/durability --defaults, and their load. A node gets no option but those that form its deployment."""

import itertools
import threading
import time
from typing import Any, Callable, Optional

from durability_hosts import NETWORK, PORT, Host, make_bridge, run
from durability_load import Ledger, bit_offset
from durability_run import Cluster, state_of
from wire import ErrorReply, Wire, WireError

CLUSTER = ["--cluster-enabled", "yes"]
SINGLE_SHARD = [*CLUSTER, "--cluster-single-shard", "yes"]
ELASTIC = [*CLUSTER, "--cluster-secret", "a-secret-of-this-trial", "--cluster-seeds", f"{NETWORK}.1 {NETWORK}.2 {NETWORK}.3",
           "--cluster-founders", "3", "--elastic-shards", "2..2", "--elastic-replicas", "1", "--maxmemory", "256mb"]
KEYS = ("b", "a", "c")  # in the first, the last and the middle third of the slots
HEAL_S = 90
WRITE_PAUSE_S, RETRY_PAUSE_S = 0.02, 0.25
REPLY_S = 8  # longer than a node holds a reply, so that late acknowledgements count


class Stuck(Exception):
    """The deployment has not reached a state that needs no operator."""


def wait(what: str, condition: Callable[[], object], limit_s: float = HEAL_S) -> None:
    try:
        Cluster.wait(what, condition, limit_s)
    except AssertionError as error:
        raise Stuck(str(error)) from None


class Deployment:
    """A lone server. The other deployments extend it."""

    NODES: list[list[str]] = [[]]  # the options of each
    SHARDS = 1
    TIMEOUT_S = 2  # its default node timeout, which scales the faults

    def __init__(self, server: str, folder: str) -> None:
        make_bridge()
        self.hosts = [Host(number, folder, [server, "--protected-mode", "no", *flags], remounts=False)
                      for number, flags in enumerate(self.NODES, 1)]
        wait("all nodes answer", lambda: all(host.ask("PING") == "PONG" for host in self.hosts))
        self.form()
        wait("the deployment has formed", self.is_whole)

    def form(self) -> None:
        """Sends the commands that an operator would."""

    def is_whole(self) -> bool:
        return bool(self.hosts[0].ask("PING") == "PONG")

    def others(self, host: Host) -> list[Host]:
        return [other for other in self.hosts if other is not host]

    def replicas_of(self, primary: Host) -> list[Host]:
        return [host for host in self.others(primary) if host.info("INFO", "replication").get("master_host") == primary.ip]

    def describe(self) -> str:
        return "\n".join(map(state_of, self.hosts))


class Clustered(Deployment):
    def is_whole(self) -> bool:
        """Each shard has a linked replica, and all nodes agree. A release without the synchronous default can be whole too, so that it
        fails by the writes that it loses."""
        infos = [host.info("INFO", "replication", "cluster") for host in self.hosts]
        primaries = [info for info in infos if "state=online" in info.get("slave0", "")]
        if len(primaries) != self.SHARDS or any(info.get("master_link_status") == "down" for info in infos):
            return False
        if any(info.get("sync_replicas") == "0" or "cluster_sync_off_by" in info for info in primaries):
            return False
        views = [Cluster.view(host) for host in self.hosts]
        roles = [sorted((node.id, node.primary, node.slots) for node in view) for view in views]
        doubted = any(flag.startswith("fail") or flag == "handshake" for view in views for node in view for flag in node.flags)
        return not doubted and all(each == roles[0] for each in roles) and len(roles[0]) == len(self.hosts)


class SingleShard(Clustered):
    NODES = [SINGLE_SHARD, SINGLE_SHARD, [*SINGLE_SHARD, "--cluster-witness", "yes"]]

    def form(self) -> None:
        primary, replica, witness = self.hosts
        primary.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        for host in (replica, witness):
            primary.ask("CLUSTER", "MEET", host.ip, str(PORT))
        wait("the replica knows its primary", lambda: replica.ask("CLUSTER", "REPLICATE", primary.ask("CLUSTER", "MYID")) == "OK")


class Elastic(Clustered):
    NODES = [ELASTIC] * 5
    SHARDS = 2

    def is_whole(self) -> bool:
        return self.hosts[0].info("CLUSTER", "ELASTIC", "STATUS").get("state") == "steady" and super().is_whole()


class HandFormed(Clustered):
    NODES = [CLUSTER] * 6
    SHARDS = 3
    TIMEOUT_S = 15

    def form(self) -> None:
        run(f"redis-cli --cluster create {' '.join(f'{host.ip}:{PORT}' for host in self.hosts)} --cluster-replicas 1 --cluster-yes")


DEPLOYMENTS = {"lone": Deployment, "single-shard": SingleShard, "elastic": Elastic, "hand-formed": HandFormed}


class Writers:
    """Offers writes of every key to every node all the time. A primary that is cut off thus keeps its clients while its successor gets
    others."""

    def __init__(self, deployment: Deployment) -> None:
        self.ledgers = [Ledger(key) for key in KEYS[:deployment.SHARDS]]
        self._hosts = deployment.hosts
        self._numbers = itertools.count()
        # When the last write was sent that this node acknowledged for this key.
        self._sent_at = {(ledger.key, host): 0.0 for ledger in self.ledgers for host in self._hosts}
        self._threads = [threading.Thread(target=self._repeat, args=(ledger, host), daemon=True)
                         for ledger in self.ledgers for host in self._hosts]
        for thread in self._threads:
            thread.start()

    def primary_of(self, key: str) -> Host:
        return max(self._hosts, key=lambda host: self._sent_at[key, host])

    def await_writes(self, hosts: list[Host], limit_s: float = HEAL_S) -> None:
        """Waits until, for each key, one of `hosts` has acknowledged a write that was sent after this call."""
        if not all(thread.is_alive() for thread in self._threads):
            raise SystemExit("durability: a client ended early")
        now = time.monotonic()
        wait(f"every shard takes writes at {', '.join(host.name for host in hosts)}",
             lambda: all(any(self._sent_at[ledger.key, host] > now for host in hosts) for ledger in self.ledgers), limit_s)

    def count_lost(self) -> int:
        """Returns how many acknowledged writes the present primaries lack. Each is counted once."""
        return sum(ledger.audit(self._get)[0] for ledger in self.ledgers)

    def _get(self, key: str) -> Optional[bytes]:
        replies: list[Any] = []

        def answered() -> bool:
            replies.append(self.primary_of(key).ask("GET", key))
            return not isinstance(replies[-1], ErrorReply)
        wait(f"{key} can be read", answered)
        value: Optional[bytes] = replies[-1]
        return value

    def _repeat(self, ledger: Ledger, host: Host) -> None:
        while True:
            try:
                with Wire((host.ip, PORT), REPLY_S) as wire:
                    while True:
                        time.sleep(WRITE_PAUSE_S if self._write(wire, ledger, host) else RETRY_PAUSE_S)
            except (OSError, WireError):
                time.sleep(RETRY_PAUSE_S)

    def _write(self, wire: Any, ledger: Ledger, host: Host) -> bool:
        number, sent_at = next(self._numbers), time.monotonic()
        if isinstance(wire.run("SETBIT", ledger.key, bit_offset(number), 1), ErrorReply):
            return False
        ledger.note_write(number)
        self._sent_at[ledger.key, host] = sent_at
        return True
