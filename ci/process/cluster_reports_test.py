#!/usr/bin/env python3
"""What the nodes of a cluster tell of each other, and of their bus."""

import unittest

from cluster import ClusterCase, cluster_info, me
from harness import HOST, wait_for


class Reports(ClusterCase):
    def setUp(self):
        super().setUp()
        self.north, self.south = (self.node(flags={"availability-zone": zone}) for zone in ("north", "south"))
        self.north.ask("CLUSTER", "ADDSLOTSRANGE", "0", "8191")
        self.south.ask("CLUSTER", "ADDSLOTSRANGE", "8192", "16383")
        self.north.ask("CLUSTER", "MEET", HOST, str(self.south.port))
        self.await_ok([self.north, self.south])

    def zones(self):
        return [owner[3] for _, _, owner in self.north.ask("CLUSTER", "SLOTS")]

    def test_zones_spread_and_change(self):
        wait_for(lambda: self.zones() == [[b"availability-zone", b"north"], [b"availability-zone", b"south"]], "both zones are known")
        self.assertEqual(self.south.ask("CONFIG", "SET", "availability-zone", "not, plain"), "OK")
        wait_for(lambda: self.zones() == [[b"availability-zone", b"north"], []], "a zone that nodes.conf cannot hold is left out")

    def test_a_name_that_the_bus_cannot_carry_is_left_out(self):
        self.assertEqual(self.south.ask("CONFIG", "SET", "cluster-announce-human-nodename", "n" * 300, "availability-zone", "east"), "OK")
        wait_for(lambda: self.zones()[1] == [b"availability-zone", b"east"], "a heartbeat has followed the change")

    def test_bytes_of_messages_are_counted(self):
        self.north.ask("PUBLISH", "news", "x" * 5000)
        sent = int(wait_for(lambda: int(cluster_info(self.south)["cluster_stats_pubsub_bytes_received"]), "the message has come"))
        self.assertGreater(sent, 5000)
        info = self.north.info("cluster_info")
        self.assertEqual(int(info["cluster_stats_pubsub_bytes_sent"]), sent)
        self.assertGreater(int(info["cluster_stats_bytes_sent"]), sent)

    def test_slots_move_by_the_words_of_valkey_cli(self):
        self.assertEqual(self.north.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE\0", "0", "9", "NODE", me(self.south).id), "OK")
        wait_for(lambda: "0-9" in me(self.south).slots, "the slots have moved")


if __name__ == "__main__":
    unittest.main()
