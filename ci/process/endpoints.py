"""Clusters of real processes whose nodes have endpoint ports."""

import ssl
from typing import Any, Optional

from cluster import ClusterCase, me, nodes_of, slot_of
from harness import HOST, Server, free_port, wait_for
from wire import Wire, encode, parse

SLOTS = 16384
LOW, HIGH = "{b}", "{a}"  # of two shards, keys with these tags lie in the first and in the second
assert slot_of(LOW) < SLOTS // 2 <= slot_of(HIGH)


def pipeline(wire: Wire, *commands: tuple[Any, ...]) -> list[Any]:
    """Sends the commands in one write, and returns their replies."""
    wire.send(b"".join(encode(command) for command in commands))
    return [parse(wire.read_raw()) for _ in commands]


def count(server: Server, field: str) -> int:
    """A number of this node's own INFO."""
    return int(server.info("everything")[field])


class EndpointCase(ClusterCase):
    def setUp(self) -> None:
        super().setUp()
        self.ports: dict[int, tuple[int, int]] = {}  # by the node's port

    def member(self, flags: Optional[dict[str, str]] = None, **how: Any) -> Server:
        """A node with both endpoint ports."""
        ports = (free_port(), free_port())
        server = self.node(flags={"endpoint-port": str(ports[0]), "endpoint-read-port": str(ports[1]), "cluster-ping-interval": "100",
                                  **(flags or {})}, **how)
        self.ports[server.port] = ports
        return server

    def form(self, primaries: list[Server], replicas: Optional[list[tuple[Server, Server]]] = None,
             others: Optional[list[Server]] = None) -> None:
        """The primaries share the slots in their order. replicas: each with its primary."""
        servers = primaries + [replica for replica, _ in replicas or []] + (others or [])
        for i, server in enumerate(primaries):
            server.ask("CLUSTER", "SET-CONFIG-EPOCH", i + 1)
            server.ask("CLUSTER", "ADDSLOTSRANGE", SLOTS * i // len(primaries), SLOTS * (i + 1) // len(primaries) - 1)
        for i, server in enumerate(servers):
            for other in servers[:i]:
                server.ask("CLUSTER", "MEET", HOST, other.port)
        ids = {me(server).id for server in servers}
        wait_for(lambda: all({node.id for node in nodes_of(server)} == ids for server in servers), "all nodes know each other")
        for replica, primary in replicas or []:
            self.assertEqual(replica.ask("CLUSTER", "REPLICATE", me(primary).id), "OK")
        self.await_agreement(servers)
        self.await_ok(servers)
        self.await_replicas(servers)

    def connect(self, server: Server, reads: bool = False, tls: Optional[ssl.SSLContext] = None) -> Wire:
        """A client of the node's endpoint-port, or of its endpoint-read-port."""
        wire = Wire((HOST, self.ports[server.port][reads]), tls=tls)
        self.addCleanup(wire.close)
        return wire
