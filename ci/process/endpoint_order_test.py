"""A pipeline at an endpoint keeps its order across shards, and its writes end at one that has failed."""

import unittest
from typing import Any, Optional

from cluster import free_node_port
from endpoint_pipeline_test import PATIENT, commands
from endpoints import HIGH, LOW, EndpointCase, count, pipeline
from harness import wait_for
from link import Link
from wire import Wire, WireError, encode, parse


def codes(wire: Wire, replies: int) -> list[Any]:
    """Reads replies, and returns only the first word of each error."""
    raws = [wire.read_raw() for _ in range(replies)]
    return [raw[1:].split()[0].decode() if raw.startswith(b"-") else parse(raw) for raw in raws]


class Order(EndpointCase):
    def build(self, flags: Optional[dict[str, str]] = None) -> Wire:
        """Returns a client of a proxy, which reaches the first of two shards through `self.link`."""
        flags = {**PATIENT, **(flags or {})}
        port = free_node_port()
        self.link = Link(port)
        self.addCleanup(self.link.close)
        self.low = self.node(flags={**flags, "cluster-port": str(port + 10000), "cluster-announce-port": str(self.link.port)}, port=port)
        self.high, self.proxy = self.member(flags), self.member({**flags, "endpoint-only": "yes"})
        self.form([self.low, self.high], others=[self.proxy])
        wire = self.connect(self.proxy)
        wire.run("MGET", LOW, HIGH)
        return wire

    def first_wave(self, wire: Wire, text: str) -> int:
        """Returns how many commands are sent while the first shard gets none."""
        before = count(self.proxy, "endpoint_forwarded_commands")
        self.link.hold("requests")
        wire.send(b"".join(map(encode, commands(text))))
        wait_for(lambda: count(self.proxy, "endpoint_forwarded_commands") > before, "the first wave is sent")
        sent = count(self.proxy, "endpoint_forwarded_commands") - before
        self.link.release()
        codes(wire, len(commands(text)))
        return sent

    def lose_reply_of_data(self, wire: Wire, *later: bytes) -> None:
        """Sends a write that runs but gets no reply. The first of `later` travels with it, and the others while it waits."""
        self.link.hold("replies")
        wire.send(encode(("SET", LOW + "data", 1)) + b"".join(later[:1]))
        wait_for(lambda: self.low.ask("EXISTS", LOW + "data"), "the write has run")
        wire.send(b"".join(later[1:]))
        self.link.cut()
        self.link.release()

    def test_only_reads_and_commands_for_one_node_travel_together(self) -> None:
        wire = self.build()
        for text, sent in ((f"INCR {LOW};INCR {HIGH}", 1), (f"INCR {LOW};GET {HIGH}", 1), (f"GET {LOW};INCR {HIGH}", 1),
                           (f"INCR {LOW};GET c;INCR f;INCR {HIGH}", 3), (f"GET {LOW};GET {HIGH};MGET {LOW} {HIGH};INCR {LOW}", 4),
                           (f"DEL {LOW} {HIGH};INCR {HIGH}", 2), (f"SPUBLISH {LOW} m;SPUBLISH {HIGH} m", 1),
                           (f"INCR {LOW};PUBLISH c m;INCR {LOW}", 1)):
            self.assertEqual(self.first_wave(wire, text), sent, text)
        self.proxy.ask("CONFIG", "SET", "endpoint-strict-order", "no")
        self.assertEqual(self.first_wave(wire, f"INCR {LOW};INCR {HIGH};GET {LOW}"), 3)

    def test_no_write_follows_an_unknown_outcome(self) -> None:
        wire = self.build()
        later = f"SET {HIGH} 1;GET {HIGH};MULTI;INCR {HIGH};EXEC;PUBLISH c m;DEL {LOW} {HIGH};EVAL return(1) 0;FLUSHALL;ACL SETUSER u;PING"
        self.lose_reply_of_data(wire, b"".join(map(encode, commands(later))))
        self.assertEqual(codes(wire, 12), ["UNCOMMITTED", "NOTRUN", None, "OK", "NOTRUN", "EXECABORT", *["NOTRUN"] * 5, "PONG"])
        self.assertEqual(pipeline(wire, ("DBSIZE",), ("SET", HIGH, 1)), [1, "OK"])

    def test_a_pipeline_that_arrives_in_parts_ends_with_its_connection(self) -> None:
        wire = self.build()
        self.lose_reply_of_data(wire, b"", encode(("INCR", HIGH)) * 3000)
        self.assertEqual(codes(wire, 3001), ["UNCOMMITTED"] + ["NOTRUN"] * 3000)
        self.assertRaises((WireError, ConnectionError), wire.read_raw)
        self.assertEqual(self.high.ask("DBSIZE"), 0)

    def test_a_write_waits_for_the_commit_of_one_at_the_endpoints_own_node(self) -> None:
        flags = {**PATIENT, "target-sync-replicas": "1", "cluster-require-full-coverage": "no"}
        low, replica, high = (self.member(flags) for _ in range(3))
        self.form([low, high], [(replica, low)])
        wire = self.connect(low)
        self.assertEqual(pipeline(wire, ("SET", LOW, 0), ("SET", HIGH, 0), ("WAIT", 0, 0))[:2], ["OK", "OK"])
        wait_for(lambda: low.info("replication")["sync_replicas"] == "1", "the replica is in the in-sync set")
        replica.suspend()
        self.addCleanup(replica.kill)
        wire.send(encode(("SET", LOW, 1)) + encode(("SET", HIGH, 1)))
        wait_for(lambda: low.info("commandstats")["cmdstat_set"].startswith("calls=2,"), "the first write has run")
        self.assertEqual(count(low, "endpoint_forwarded_commands"), 2)

    def test_a_shard_that_is_down_stops_the_writes_unless_the_others_are_to_serve(self) -> None:
        wire = self.build({"endpoint-timeout": "200"})
        self.link.cut(broken=True)
        wait_for(lambda: "CLUSTERDOWN" in str(wire.run("GET", LOW)), "the shard cannot be reached")
        for coverage, second in (("yes", "CLUSTERDOWN"), ("no", "OK")):
            self.proxy.ask("CONFIG", "SET", "cluster-require-full-coverage", coverage)
            wire.send(encode(("SET", LOW, 1)) + encode(("SET", HIGH, 1)))
            self.assertEqual(codes(wire, 2), ["CLUSTERDOWN", second])
        self.link.mend()


if __name__ == "__main__":
    unittest.main()
