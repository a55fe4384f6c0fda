#!/usr/bin/env python3
"""Clusters that have norn nodes and those of a real server of another kind (peer.py): roles change hands both ways, by an order and by a
kill, and a live cluster moves to norn, without losing a write."""

import time
import unittest

import holdings
from cluster import TIMEOUT_MS, Client, Writer, free_node_port, me, nodes_of
from harness import HOST, NORN, wait_for
from link import Link
from peer import PEER, PeerCase
from replication import linked


class Mixed(PeerCase):
    def setUp(self):
        super().setUp()
        self.other().stop()  # its version is known now

    def flags_of(self, path):
        return self.written() if path == NORN else None

    def kind_of_node(self, path):
        return self.node(path=path, flags=self.flags_of(path))

    def join(self, coming, primary, servers):
        """A new replica, which all know and which has a copy."""
        self.cli("add-node", f"{HOST}:{coming.port}", f"{HOST}:{primary.port}", "--cluster-slave", "--cluster-master-id", me(primary).id,
                 expect="New node added correctly")
        servers.append(coming)
        wait_for(lambda: linked(coming), "the new node has a copy", 60)
        self.await_membership(servers)

    def write(self, servers):
        writer = Writer(servers)
        writer.start()
        self.addCleanup(writer.halt.set)
        wait_for(lambda: len(writer.acknowledged) == len(writer.keys), "all keys are written")
        return writer

    def assert_kept(self, writer, servers):
        """No acknowledged write is lost, and none was refused."""
        writer.stop()
        client = Client(servers)
        self.addCleanup(client.close)
        for key, number in writer.acknowledged.items():
            self.assertGreaterEqual(int(client.run(key, "GET", key)), number)
        self.assertEqual(writer.refusals, [])

    # ---- by an order ----

    def change_hands(self, old_kind, new_kind):
        """A replica of the other kind leads a shard with data of every type, and gives it back."""
        old = [self.kind_of_node(old_kind) for _ in range(3)]
        self.create(old, 0)
        for server in old:
            with server.wire() as wire:
                for commands in (holdings.CHOSEN, holdings.drawn(1, 1000), holdings.TIMED_FIELDS if self.timed else []):
                    holdings.send(wire, [words for words in commands if self.timed or not holdings.timed(words)])
        coming, servers = self.kind_of_node(new_kind), list(old)
        self.join(coming, old[0], servers)
        writer = self.write(servers)
        for leads, follows in ((coming, old[0]), (old[0], coming)):
            self.assertEqual(leads.ask("CLUSTER", "FAILOVER"), "OK")
            wait_for(lambda s=leads: me(s).is_primary(), "it leads")
            self.await_agreement(servers)
            wait_for(lambda s=follows: linked(s), "the other follows")
            with leads.wire() as wire:
                holdings.send(wire, holdings.CHOSEN)
        self.assert_kept(writer, servers)
        self.caught_up(old[0], coming)

    def test_norn_leads_in_its_cluster_and_gives_back(self):
        self.change_hands(PEER, NORN)

    def test_it_leads_in_norns_cluster_and_gives_back(self):
        self.change_hands(NORN, PEER)

    def test_a_node_that_hears_late_of_the_new_primary_goes_on_serving(self):
        """Before Valkey 8 a node takes the slots away from a primary that says that it follows another."""
        port = free_node_port()
        link = Link(port + 10000)
        self.addCleanup(link.close)
        others = [self.node(path=PEER) for _ in range(2)]
        witness = self.node(path=PEER, port=port, flags={"cluster-announce-bus-port": str(link.port)})
        servers = [others[0], witness, others[1]]
        self.create(servers, 0)
        norn = self.kind_of_node(NORN)
        self.join(norn, others[0], servers)
        self.assertEqual(norn.ask("CLUSTER", "FAILOVER"), "OK")
        wait_for(lambda: linked(others[0]), "the other follows")
        self.await_agreement(servers)

        successor = me(others[0]).id.encode()
        wait_for(lambda: successor in link.speakers, "they talk through the link")
        time.sleep(2 * TIMEOUT_MS / 1000 * 2)  # a server before 8 takes the votes of its last election for those of the next
        link.late[successor] = 0.7
        lapses = witness.log().count("Cluster state changed: fail")
        self.assertEqual(others[0].ask("CLUSTER", "FAILOVER"), "OK")
        wait_for(lambda: linked(norn), "norn follows")
        self.await_agreement(servers)
        self.assertEqual(witness.log().count("Cluster state changed: fail"), lapses)

    def test_a_live_cluster_moves_to_norn_node_by_node(self):
        old = [self.node(path=PEER) for _ in range(3)]
        self.create(old, 0)
        servers = list(old)
        writer = self.write(servers)
        for leaving in old:
            coming = self.kind_of_node(NORN)
            self.join(coming, leaving, servers)
            writer.servers = list(servers)
            self.assertEqual(coming.ask("CLUSTER", "FAILOVER"), "OK")
            wait_for(lambda c=coming: me(c).is_primary(), "norn leads", 30)
            self.await_agreement(servers)
            self.cli("del-node", f"{HOST}:{coming.port}", me(leaving).id)
            servers.remove(leaving)
            writer.servers = list(servers)
            wait_for(lambda: all(len(nodes_of(s)) == 3 or leaving is not old[-1] for s in servers), "forgotten", 30)
        writer.await_round()
        self.assertEqual({s.path for s in servers}, {NORN})
        writer.refusals.clear()  # of nodes that left
        self.assert_kept(writer, servers)

    # ---- by a kill ----

    def take_over(self, first, second):
        """Primaries of one kind with replicas of the other; each replica is promoted in turn by a kill."""
        primaries = [self.kind_of_node(first) for _ in range(3)]
        replicas = [self.kind_of_node(second) for _ in range(3)]
        servers = primaries + replicas
        self.create(servers, 1)
        client = Client(servers)
        self.addCleanup(client.close)
        for i in range(60):
            client.run(f"key:{i}", "SET", f"key:{i}", i)
        follower = next(s for s in replicas if me(s).primary == me(primaries[0]).id)
        wait_for(lambda: follower.ask("DBSIZE") == primaries[0].ask("DBSIZE"), "the replica has everything")
        primaries[0].kill()
        wait_for(lambda: me(follower).is_primary(), "promoted", 30)
        living = [s for s in servers if s.alive()]
        self.await_ok(living)
        client.close()
        client.servers = {s.port: s for s in living}
        client.owners = {}
        for i in range(60):
            self.assertEqual(client.run(f"key:{i}", "GET", f"key:{i}"), str(i).encode())
            client.run(f"key:{i}", "SET", f"key:{i}", i + 1)
        # And back: the killed one follows, then its primary is killed in turn.
        again = self.again(primaries[0], self.flags_of(first))
        wait_for(lambda: linked(again), "the killed one follows", 60)
        wait_for(lambda: again.ask("DBSIZE") == follower.ask("DBSIZE"), "and has everything")
        self.await_membership([*living, again])
        follower.kill()
        wait_for(lambda: me(again).is_primary(), "promoted back", 60)

    def test_norn_replaces_it_when_killed(self):
        self.take_over(PEER, NORN)

    def test_it_replaces_norn_when_killed(self):
        self.take_over(NORN, PEER)


if __name__ == "__main__":
    unittest.main()
