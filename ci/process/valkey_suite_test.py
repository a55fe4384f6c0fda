"""Behaviour that Valkey 9.1's own tests ask for, and that no other test here covers (ci/trials/valkey-suite.md)."""

import unittest

from cluster import me, slot_of
from endpoints import HIGH, LOW, EndpointCase, pipeline
from harness import HOST, FolderCase, Server, free_port, wait_for
from valkey92_test import fields
from wire import encode


class OneServer(FolderCase):
    def test_the_protocol(self) -> None:
        server = self.start()
        for request in (b"*1\r\n$4\r\nPINGxx", b"*1\rx$4\r\nPING\r\n", b"*1\r\n$4\rxPING\r\n"):
            with server.wire() as wire:
                wire.send(request)
                self.assertIn(b"invalid CRLF in request", wire.read_raw())
        with server.wire() as wire:
            wire.send(b"ECHO \"a\"b'c'\r\n")
            self.assertEqual(wire.read_raw(), b"$3\r\nabc\r\n")

    def test_a_stranger_learns_nothing_about_commands(self) -> None:
        server = self.start({"requirepass": "word"})
        for words in (("NOSUCH",), ("GET",)):
            self.assertRegex(str(server.ask(*words)), "^NOAUTH")

    def test_replies(self) -> None:
        with self.start({"latency-monitor-threshold": "1"}).wire() as wire:
            self.assertRegex(str(wire.run("GETEX", "missing", "EX", "soon")), "not an integer")
            names = wire.run("CONFIG", "GET", "*")[::2]
            self.assertEqual(names, sorted(names))
            self.assertEqual(fields(wire.run("ACL", "GETUSER", "default"))[b"databases"], b"alldbs")
            wire.run("DEBUG", "SLEEP", "0.01")
            self.assertEqual({len(event) for event in wire.run("LATENCY", "LATEST")}, {6})
            wire.run("CLIENT", "TRACKING", "ON", "BCAST")
            self.assertEqual(fields(wire.run("CLIENT", "TRACKINGINFO"))[b"prefixes"], [b""])

    def test_an_error_of_a_script_counts_under_its_code(self) -> None:
        server = self.start()
        server.ask("EVAL", r'error(redis.error_reply("-ERR\r\n-ERR FAKE"))', 0)
        self.assertEqual(server.info("errorstats"), {"errorstat_ERR": "count=1"})

    def test_a_waiting_command_is_not_counted_yet(self) -> None:
        server = self.start()
        with server.wire() as wire:
            client = wire.run("CLIENT", "ID")
            wire.send(encode(("BLPOP", "list", 0)))
            wait_for(lambda: server.info("clients")["blocked_clients"] == "1", "it waits")
            self.assertRegex(server.ask("CLIENT", "LIST", "ID", client), rb"tot-cmds=1\b")

    def test_a_transaction_with_a_writing_script_is_discarded_at_a_replica(self) -> None:
        server = self.start()
        with server.wire() as wire:
            pipeline(wire, ("MULTI",), ("EVAL", "#!lua\nreturn 1", 0))
            server.ask("REPLICAOF", HOST, free_port())
            self.assertRegex(str(wire.run("EXEC")), "^EXECABORT.*READONLY")

    def test_migrate_closes_its_idle_connection(self) -> None:
        source = self.start()
        with Server({"save": ""}) as target:
            source.ask("SET", "k", "v")
            self.assertEqual(source.ask("MIGRATE", HOST, target.port, "k", 0, 20_000), "OK")
            wait_for(lambda: source.info("stats")["migrate_cached_sockets"] == "0", "the connection is closed")

    def test_import_mode_keeps_what_has_expired(self) -> None:
        with self.start({"import-mode": "yes"}).wire() as wire:
            pipeline(wire, ("SET", "a", "v", "PXAT", 1), ("SET", "b", "v"), ("EXPIRE", "b", -1))
            self.assertEqual(wire.run("DBSIZE"), 2)
            wire.run("CONFIG", "SET", "import-mode", "no")
            wait_for(lambda: wire.run("DBSIZE") == 0, "the keys expire")

    def test_the_lag_of_a_group_after_a_trim(self) -> None:
        with self.start().wire() as wire:
            pipeline(wire, *[("XADD", "s", f"{n}-0", "f", "v") for n in range(1, 6)], ("XGROUP", "CREATE", "s", "g", 0),
                     ("XREADGROUP", "GROUP", "g", "c", "COUNT", 1, "STREAMS", "s", ">"), ("XTRIM", "s", "MAXLEN", 2))
            self.assertEqual(fields(wire.run("XINFO", "GROUPS", "s")[0])[b"lag"], 2)


class InACluster(EndpointCase):
    def setUp(self) -> None:
        super().setUp()
        flags = {"cluster-databases": "2", "cluster-slot-stats-enabled": "yes"}
        self.low, self.high, self.replica = (self.member(flags) for _ in range(3))
        self.form([self.low, self.high], [(self.replica, self.low)])

    def test_replies(self) -> None:
        slot = slot_of(LOW)
        self.assertEqual(str(self.low.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", me(self.low).id)), "ERR Target node is myself")
        self.assertRegex(str(self.low.ask("CLUSTERSCAN", f"0-{LOW}-0", "SLOT", 1)), "Cursor slot mismatch")
        self.assertRegex(str(self.low.ask("CLUSTERSCAN", "0", "SLOT", 1, "SLOT", 1)), "only be specified once")
        cursor, _ = self.low.ask("CLUSTERSCAN", "0", "MATCH", HIGH + "*")
        self.assertEqual(slot_of(cursor.decode()), slot_of(HIGH))
        with self.replica.wire() as wire:
            wire.run("READONLY")
            self.assertRegex(str(wire.run("EVAL", "#!lua\nreturn 1", 1, LOW)), "^MOVED")
            self.assertEqual(wire.run("EVAL", "#!lua flags=no-writes\nreturn 1", 1, LOW), 1)

        self.low.ask("MSET", LOW + "a", "1", LOW + "b", "2")
        self.low.ask("CONFIG", "RESETSTAT")
        self.assertEqual(fields(self.low.ask("CLUSTER", "SLOT-STATS", "SLOTSRANGE", slot, slot)[0][1])[b"network-bytes-in"], 0)
        self.low.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", me(self.high).id)
        self.assertEqual(self.low.ask("COPY", LOW + "a", LOW + "b", "DB", 0, "REPLACE"), 1)
        self.assertRegex(str(self.low.ask("COPY", LOW + "a", LOW + "b", "DB", 1)), "^TRYAGAIN")

    def test_a_reader_of_replicas_waits_on_through_a_failover(self) -> None:
        with self.low.wire() as wire:
            wire.run("READONLY")
            wire.send(encode(("XREAD", "BLOCK", 0, "STREAMS", LOW, 0)))
            wait_for(lambda: self.low.info("clients")["blocked_clients"] == "1", "it waits")
            self.assertEqual(self.replica.ask("CLUSTER", "FAILOVER"), "OK")
            wait_for(lambda: self.replica.ask("XADD", LOW, "1-1", "f", "v") == b"1-1", "the new primary writes")
            self.assertIn(b"1-1", wire.read_raw())


if __name__ == "__main__":
    unittest.main()
