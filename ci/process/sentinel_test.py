#!/usr/bin/env python3
"""redis-sentinel over norn: it fails a dead primary over, takes it back as a replica, and gives it its role back on request."""

import os
import unittest

from harness import HOST, Server, free_port, wait_for
from replication import REDIS, ReplicationCase, linked
from wire import WireError

NAME = "norn"
SENTINELS, QUORUM = 3, 2


def await_role(condition, what, limit_s=60):
    """As wait_for. A sentinel that changes a server's role closes the connections of its clients."""
    def holds():
        try:
            return condition()
        except (WireError, ConnectionError):
            return False
    wait_for(holds, what, limit_s)


class Sentinels(ReplicationCase):
    def setUp(self):
        super().setUp()
        self.first = self.node("first")
        self.second = self.node("second", f"replicaof {HOST} {self.first.port}\n")
        wait_for(lambda: linked(self.second), "the link is up")
        self.sentinels = [self.sentinel(i) for i in range(SENTINELS)]
        wait_for(lambda: all(self.knows_all(s) for s in self.sentinels), "they know each other and the replica", 60)

    def node(self, name, text=""):
        os.makedirs(self.path(name))
        text += f"appendonly yes\nsave ''\nrepl-diskless-sync-delay 0\ndir {self.path(name)}\n"
        return self.life(Server([], folder=self.path(name), config=text))

    def life(self, server):
        self.addCleanup(self.ends_well, server)
        return server

    def again(self, server):
        """The next life of a server that ended, from the file that Sentinel had it write."""
        file = os.path.join(server.folder, "server.conf")
        return self.life(Server([], folder=server.folder, port=server.port, file=file))

    def sentinel(self, number):
        folder, port = self.path(f"sentinel-{number}"), free_port()
        os.makedirs(folder)
        file = os.path.join(folder, "sentinel.conf")
        with open(file, "w", encoding="utf-8") as out:
            out.write(f"port {port}\nbind {HOST}\ndir {folder}\nsentinel monitor {NAME} {HOST} {self.first.port} {QUORUM}\n"
                      f"sentinel down-after-milliseconds {NAME} 1000\nsentinel failover-timeout {NAME} 6000\n")
        sentinel = Server(["--sentinel"], path=REDIS, folder=folder, port=port, file=file, wait=False)
        self.addCleanup(sentinel.stop)
        wait_for(lambda: "+monitor" in sentinel.log(), "a sentinel runs")
        return sentinel

    @staticmethod
    def master(sentinel):
        words = sentinel.ask("SENTINEL", "MASTER", NAME)
        return dict(zip(words[::2], words[1::2]))

    def knows_all(self, sentinel):
        known = self.master(sentinel)
        return (known[b"num-slaves"], known[b"num-other-sentinels"]) == (b"1", b"%d" % (SENTINELS - 1))

    def await_primary(self, server):
        def agreed():
            addresses = [s.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME) for s in self.sentinels]
            return all(address == [HOST.encode(), b"%d" % server.port] for address in addresses)
        wait_for(agreed, "the sentinels agree on the primary", 60)
        await_role(lambda: server.ask("ROLE")[0] == b"master", "it knows that it is", 10)

    def give_back(self, server):
        """Ordered again where a sentinel refuses or gives up, since it has not heard for long that the replica is well."""
        sentinel = self.sentinels[0]

        def sees_replica(other):
            (words,) = other.ask("SENTINEL", "REPLICAS", NAME)
            return dict(zip(words[::2], words[1::2]))[b"role-reported"] == b"slave"
        # A sentinel that has seen it as a primary since its restart would demote it again at once.
        wait_for(lambda: all(map(sees_replica, self.sentinels)), "every sentinel has seen it as a replica", 60)

        def done():
            master = self.master(sentinel)
            if master[b"port"] == b"%d" % server.port:
                return True
            if b"failover_in_progress" not in master[b"flags"]:
                sentinel.ask("SENTINEL", "FAILOVER", NAME)
            return False
        wait_for(done, "the way back is gone", 60)
        self.await_primary(server)

    def holds(self, server, count):
        self.assertEqual([server.ask("GET", f"k{i}") for i in range(count)], [b"%d" % i for i in range(count)])

    def test_over_and_back(self):
        with self.first.wire() as wire:
            wire.run("SET", "k0", "0")
            self.assertEqual(wire.run("WAIT", 1, 10_000), 1)
        self.first.kill()
        self.await_primary(self.second)
        self.second.ask("SET", "k1", "1")
        self.second.stop()
        self.second = self.again(self.second)
        self.assertEqual(self.second.ask("ROLE")[0], b"master", "by the file that Sentinel had it write")
        wait_for(lambda: all(self.master(s)[b"flags"] == b"master" for s in self.sentinels), "no sentinel suspects it after its restart", 60)
        self.first = self.again(self.first)
        await_role(lambda: linked(self.first), "the old primary follows the new one")
        self.holds(self.first, 2)

        self.give_back(self.first)
        await_role(lambda: linked(self.second), "the roles are those of the beginning")
        with self.first.wire() as wire:
            wire.run("SET", "k2", "2")
            self.assertEqual(wire.run("WAIT", 1, 10_000), 1)

        # Without sentinels each is what its file says.
        for server in (*self.sentinels, self.first, self.second):
            server.stop()
        self.second = self.again(self.second)
        self.first = self.again(self.first)
        self.assertEqual(self.first.ask("ROLE")[0], b"master")
        wait_for(lambda: linked(self.second), "the replica follows by its file")
        self.holds(self.first, 3)
        self.holds(self.second, 3)


if __name__ == "__main__":
    unittest.main()
