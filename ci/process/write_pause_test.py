"""During a write pause no key is evicted or expired, and commands that only read still run."""

import os
import signal
import unittest

from cluster import cluster_info
from endpoints import HIGH, EndpointCase, count, pipeline
from harness import wait_for
from replication import ReplicationCase
from wire import encode, parse

KEY = HIGH + "key"
READER = "#!lua flags=no-writes\nreturn redis.call('GET', KEYS[1])"
LIBRARY = ("#!lua name=l\nredis.register_function{function_name='f', flags={'no-writes'}, "
           "callback=function(keys) return redis.call('GET', keys[1]) end}")


def assert_reads_run(case, wire):
    """Requires that KEY is "v", and LIBRARY is loaded."""
    reads = [("GET", KEY), ("EVAL_RO", "return redis.call('GET', KEYS[1])", 1, KEY), ("EVAL", READER, 1, KEY),
             ("EVALSHA", wire.run("SCRIPT", "LOAD", READER), 1, KEY), ("FCALL", "f", 1, KEY), ("FCALL_RO", "f", 1, KEY)]
    case.assertEqual(pipeline(wire, *reads), [b"v"] * len(reads))
    case.assertEqual(pipeline(wire, ("WATCH", KEY), ("MULTI",), *reads, ("EXEC",))[-1], [b"v"] * len(reads))


def stall(case, server):
    server.process.send_signal(signal.SIGSTOP)
    case.addCleanup(server.process.send_signal, signal.SIGCONT)
    os.waitid(os.P_PID, server.pid, os.WSTOPPED)


def messages_received(server):
    return int(cluster_info(server)["cluster_stats_messages_received"])


class OneServer(ReplicationCase):
    def test_each_kind_of_pause_keeps_the_data_and_serves_reads(self):
        for pause, end in ((("CLIENT", "PAUSE", 60000, "WRITE"), ("CLIENT", "UNPAUSE")), (("FAILOVER",), ("FAILOVER", "ABORT")),
                           (("SHUTDOWN",), ("SHUTDOWN", "ABORT"))):
            with self.subTest(pause=pause[0]):
                primary, replica = self.pair({"shutdown-timeout": "60", "maxmemory-policy": "allkeys-random"})
                wire, operator = self.enterContext(primary.wire(5)), self.enterContext(primary.wire())
                stall(self, replica)
                pipeline(wire, ("FUNCTION", "LOAD", LIBRARY), ("DEBUG", "SET-ACTIVE-EXPIRE", 0), ("SET", KEY, "v"),
                         ("SET", "expires", 1, "PX", 1))
                operator.send(encode(pause))
                wait_for(lambda primary=primary: primary.info("clients")["paused_actions"] == "write", "writes are paused")
                wait_for(lambda wire=wire: wire.run("GET", "expires") is None, "the key's time has passed")
                self.assertEqual(pipeline(wire, ("WATCH", "expires"), ("MULTI",), ("GET", "expires"), ("EXEC",))[-1], [None])
                self.assertEqual(wire.run("CONFIG", "SET", "maxmemory", 1), "OK")
                self.assertEqual((wire.run("DBSIZE"), wire.run("MGET", KEY, "none")), (2, [b"v", None]))
                assert_reads_run(self, wire)
                self.assertEqual((count(primary, "evicted_keys"), count(primary, "expired_keys")), (0, 0))
                self.assertEqual(wire.run(*end), "OK")
                wait_for(lambda wire=wire: wire.run("DBSIZE") == 0, "eviction resumes")
                replica.kill()

    def test_a_transaction_with_a_script_that_may_write_waits(self):
        server = self.serve()
        with server.wire() as wire:
            pipeline(wire, ("MULTI",), ("EVAL", READER, 1, KEY), ("EVAL", "return redis.call('INCR', KEYS[1])", 1, KEY))
            self.assertEqual(server.ask("CLIENT", "PAUSE", 60000, "WRITE"), "OK")
            wire.send(encode(("EXEC",)))
            wait_for(lambda: count(server, "blocked_clients") == 1, "EXEC waits")
            self.assertEqual((server.ask("GET", KEY), server.ask("CLIENT", "UNPAUSE")), (None, "OK"))
            self.assertEqual(parse(wire.read_raw()), [None, 1])


class Endpoints(EndpointCase):
    def test_reads_run_at_every_endpoint(self):
        other, owner = (self.member({"cluster-node-timeout": "15000"}) for _ in range(2))
        self.form([other, owner])
        wires = [self.connect(other), self.connect(owner)]
        self.assertEqual(pipeline(wires[0], ("SET", KEY, "v"), ("FUNCTION", "LOAD", LIBRARY), ("CLIENT", "PAUSE", 60000, "WRITE")),
                         ["OK", b"l", "OK"])
        for wire in wires:
            assert_reads_run(self, wire)
            self.assertEqual(pipeline(wire, ("DBSIZE",), ("KEYS", "*"), ("MGET", KEY, "none")), [1, [KEY.encode()], [b"v", None]])
        self.assertEqual(wires[0].run("CLIENT", "UNPAUSE"), "OK")

    def test_reads_of_all_shards_run_during_a_manual_failover(self):
        other, owner, replica = (self.member({"cluster-node-timeout": "60000", "cluster-manual-failover-timeout": "60000"})
                                 for _ in range(3))
        self.form([other, owner], [(replica, owner)])
        wire = self.connect(other)
        self.assertEqual(wire.run("SET", KEY, "v"), "OK")
        wait_for(lambda: "cluster_lease_milliseconds" in owner.info("cluster"), "the owner has a lease")
        stall(self, owner)
        self.assertEqual(replica.ask("CLUSTER", "FAILOVER"), "OK")
        wait_for(lambda: cluster_info(replica).get("cluster_stats_messages_mfstart_sent"), "the replica has asked for the pause")
        # The bus thread writes messages in order, so the request has left when later messages have arrived.
        received = messages_received(other)
        wait_for(lambda: messages_received(other) > received + 5, "the request has left")
        stall(self, replica)
        owner.process.send_signal(signal.SIGCONT)
        wait_for(lambda: owner.info("cluster")["cluster_lease_milliseconds"] == "0", "the owner has given up its lease")
        self.assertEqual(pipeline(wire, ("GET", KEY), ("DBSIZE",), ("KEYS", "*"), ("TS.QUERYINDEX", "a=b")), [b"v", 1, [KEY.encode()], []])
        self.assertEqual(owner.info("clients")["paused_reason"], "failover_in_progress")
        for server in (owner, replica):
            server.kill()


if __name__ == "__main__":
    unittest.main()
