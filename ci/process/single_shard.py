"""A primary, a replica and a witness with cluster-single-shard, each also a Sentinel."""

import subprocess
import threading
from collections.abc import Iterable
from typing import Any, Optional

import redis  # type: ignore[import]
from cluster import ClusterCase, me
from harness import HOST, Server, free_port, wait_for
from redis.sentinel import Sentinel  # type: ignore[import]
from wire import Wire, WireError

NAME = "mymaster"
SINGLE = {"cluster-single-shard": "yes", "cluster-node-timeout": "1000"}


def role_of(server: Server) -> Optional[str]:
    """None: it closed the connection, as a primary does that steps down."""
    try:
        return str(server.info("replication")["role"])
    except (WireError, ConnectionError):
        return None


class Counter(threading.Thread):
    """Adds numbers to a set by Sentinel's protocol, and knows which were acknowledged."""

    def __init__(self, ports: Iterable[int]) -> None:
        super().__init__()
        self.client = Sentinel([(HOST, port) for port in ports], socket_timeout=5).master_for(NAME, db=3)
        self.acknowledged: list[bytes] = []
        self.halt = threading.Event()

    def run(self) -> None:
        number = 0
        while not self.halt.wait(0.005):
            number += 1
            try:
                self.client.sadd("numbers", number)
                self.acknowledged.append(str(number).encode())
            except redis.RedisError:
                pass

    def await_more(self) -> None:
        count = len(self.acknowledged)
        wait_for(lambda: len(self.acknowledged) > count + 5, "writes are acknowledged")


class SingleShardCase(ClusterCase):
    def setUp(self) -> None:
        super().setUp()
        self.flags: dict[int, dict[str, str]] = {}

    def member(self, flags: Optional[dict[str, str]] = None) -> Server:
        flags = {**SINGLE, "sentinel-port": str(free_port()), **(flags or {})}
        server: Server = self.node(flags=flags)
        self.flags[server.port] = flags
        return server

    def run_beside(self, name: str, argv: list[str], **how: Any) -> str:
        """Starts a program that ends with the test; returns the path of its output."""
        with open(self.path(name), "wb") as out, open(self.path(name + ".errors"), "wb") as errors:
            process = subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=out, stderr=errors, cwd=self.path(), **how)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return str(self.path(name))

    def restart(self, server: Server) -> Server:
        again: Server = self.again(server, self.flags[server.port])
        return again

    def sentinel_port(self, server: Server) -> int:
        return int(self.flags[server.port]["sentinel-port"])

    def ask_sentinel(self, server: Server, *args: str) -> object:
        with Wire((HOST, self.sentinel_port(server))) as wire:
            return wire.run("SENTINEL", *args)

    def await_named(self, primary: Server, *sentinels: Server) -> None:
        address = [HOST.encode(), str(primary.port).encode()]
        wait_for(lambda: all(self.ask_sentinel(one, "GET-MASTER-ADDR-BY-NAME", NAME) == address for one in sentinels),
                 f"the Sentinels name port {primary.port}")

    def await_in_step(self, replica: Server) -> None:
        def in_step() -> bool:
            info = replica.info("replication") if role_of(replica) == "slave" else {}
            return bool(info.get("master_link_status") == "up" and info.get("sync_member", "1") == "1")
        wait_for(in_step, "the replica is in step")

    def fail_over(self, sentinel: Server) -> None:
        """A Sentinel may not have heard yet that the replica has its copy."""
        wait_for(lambda: self.ask_sentinel(sentinel, "FAILOVER", NAME) == "OK", "SENTINEL FAILOVER is accepted")

    def shard(self, flags: Optional[dict[str, str]] = None, primary_flags: Optional[dict[str, str]] = None) -> tuple[Server, Server, Server]:
        primary, replica = self.member({**(flags or {}), **(primary_flags or {})}), self.member(flags)
        witness = self.member({"cluster-witness": "yes", "endpoint-port": str(free_port())})
        primary.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        for other in (replica, witness):
            primary.ask("CLUSTER", "MEET", HOST, str(other.port))
        wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", me(primary).id) == "OK", "the replica knows its primary")
        self.await_in_step(replica)
        self.await_ok([primary, replica, witness])
        self.await_vote(witness, replica)
        self.await_vote(replica, witness)
        self.await_named(primary, primary, replica, witness)
        return primary, replica, witness
