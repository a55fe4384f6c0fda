#!/usr/bin/env python3
"""A write is in its replicas' sockets before its reply leaves, so kill -9 of a primary loses no acknowledged write."""

import signal
import threading
import unittest
from typing import Any, Callable

from certificates import Certificates
from endpoints import EndpointCase, pipeline
from harness import Server, free_port, wait_for
from replication import ReplicationCase, linked
from wire import Wire, WireError

# Increments the key, and returns its new value.
Writer = Callable[[Wire, str], Any]
WRITERS: list[Writer] = [
    lambda wire, key: wire.run("INCR", key),
    lambda wire, key: pipeline(wire, *[("INCR", key)] * 10)[-1],
    lambda wire, key: pipeline(wire, ("MULTI",), ("INCR", key), ("EXEC",))[-1][0],
    lambda wire, key: wire.run("EVAL", "return redis.call('INCR', KEYS[1])", 1, key),
]


def lost_by_kill(primary: Server, replica: Server, wires: list[Wire]) -> int:
    """Kills the primary while each connection writes, and returns how many acknowledged writes the replica lacks."""
    # Frequent acknowledgements also move the replica's socket to io_uring, which queues short writes.
    with primary.wire() as wire:
        for n in range(20):
            assert pipeline(wire, ("SET", "warm", n), ("WAIT", 1, 20_000)) == ["OK", 1]
    acknowledged = [0] * len(wires)

    def write(i: int) -> None:
        try:
            while isinstance(value := WRITERS[i % len(WRITERS)](wires[i], f"n{i}"), int):
                acknowledged[i] = value
        except (OSError, WireError):
            pass
        wires[i].close()
    threads = [threading.Thread(target=write, args=(i,)) for i in range(len(wires))]
    for thread in threads:
        thread.start()
    try:
        wait_for(lambda: min(acknowledged) > 50, "every client has replies")
    finally:
        primary.kill()
    for thread in threads:
        thread.join()
    wait_for(lambda: not linked(replica), "the replica has read to the end of the stream")
    with replica.wire() as wire:
        wire.run("READONLY")
        return sum(max(0, value - int(wire.run("GET", f"n{i}") or 0)) for i, value in enumerate(acknowledged))


class StreamOrder(ReplicationCase):
    def test_a_killed_primary_loses_no_acknowledged_write(self) -> None:
        replica = self.serve()
        for threads, clients in ((1, 1), (1, 20), (16, 1), (16, 20)):
            with self.subTest(threads=threads, clients=clients):
                primary = self.serve({"io-threads-always-active": "yes"}, threads=threads)
                wires = [primary.wire() for _ in range(clients)]
                self.attach(replica, primary.port)
                self.assertEqual(lost_by_kill(primary, replica, wires), 0)

    def test_the_same_over_tls(self) -> None:
        certificates, port = Certificates(self.path("certificates")), free_port()
        certificates.make("node")
        primary = self.serve(certificates.flags("node", port), threads=4)
        replica = self.serve(certificates.flags("node", free_port(), tls_replication="yes"))
        self.attach(replica, port)
        self.assertEqual(lost_by_kill(primary, replica, [primary.wire() for _ in range(4)]), 0)

    def test_a_stopped_replica_delays_no_reply_and_is_protected_again_later(self) -> None:
        primary, replica = self.pair({"repl-timeout": "3600"})
        self.storm(primary, 10, wait=1)
        replica.suspend()
        try:
            with primary.wire() as wire:
                for _ in range(512):
                    self.assertEqual(wire.run("SET", "long", "x" * 65536), "OK")
            self.assertLess(int(primary.info("stats")["total_net_repl_output_bytes"]), 512 * 65536, "the socket is full")
            self.assertEqual(primary.info("replication")["connected_slaves"], "1")
        finally:
            replica.process.send_signal(signal.SIGCONT)
        self.assertEqual(lost_by_kill(primary, replica, [primary.wire()]), 0)


class ForwardedOrder(EndpointCase):
    def test_a_killed_primary_loses_no_write_that_an_endpoint_acknowledged(self) -> None:
        primary, replica = (self.member({"cluster-allow-reads-when-down": "yes", "cluster-node-timeout": "2000"}) for _ in range(2))
        self.form([primary], [(replica, primary)])
        self.assertEqual(lost_by_kill(primary, replica, [self.connect(replica), self.connect(primary)]), 0)


if __name__ == "__main__":
    unittest.main()
