"""Every reply that depends on data passes the commit gate, and writes that could not be committed are refused before they run."""

import signal
import socket
import time
import unittest

from cluster import me, slot_of
from harness import HOST, wait_for
from sync_replication_test import SyncCase, sync
from wire import encode, parse

# So long that no wait of a test ends by it.
PATIENT = {"cluster-node-timeout": "60000"}
MINIMUM = {**PATIENT, "min-sync-replicas": "1"}
LIBRARY = "#!lua name=lib\nredis.register_function('f', function() return 1 end)"


class GateCase(SyncCase):
    def sent(self, server, *commands):
        """A connection that has sent the commands."""
        wire = server.wire(5)
        self.addCleanup(wire.close)
        wire.send(b"".join(map(encode, commands)))
        return wire

    def exempt(self, server):
        wire = self.sent(server)
        self.assertEqual(wire.run("CLIENT", "DURABILITY", "ASYNC"), "OK")
        return wire

    def await_held(self, server, count):
        wait_for(lambda: sync(server, "clients_waiting") == str(count), f"{count} clients wait for a commit", 5)

    def stalled(self, primary, replica):
        """The connection whose write the silent replica keeps from being committed."""
        self.pause(replica)
        writer = self.sent(primary, ["SET", "first", "1"])
        wait_for(lambda: sync(primary, "writes_refused") == "1", "writes are refused", 3)
        return writer


class Refusals(GateCase):
    def test_a_silent_replica_below_the_minimum_stops_new_writes_only(self):
        primary, replica = self.shard(MINIMUM)
        writer = self.stalled(primary, replica)
        self.assertEqual(sync(primary, "state"), "too-few-replicas")
        self.assert_error(primary.ask("INCR", "n"), "CLUSTERDOWN")
        self.assertIsNone(primary.ask("GET", "n"))
        self.assertEqual(self.exempt(primary).run("SET", "cache", "1"), "OK")
        replica.process.send_signal(signal.SIGCONT)
        self.assertEqual(parse(writer.read_raw()), "OK")
        wait_for(lambda: primary.ask("INCR", "n") == 1, "the refused write had no effect")

    def test_a_removal_without_a_quorum_stops_writes(self):
        primary, replica, witness = self.shard(PATIENT, witness=True)

        def votes():
            with open(f"{primary.folder}/nodes.conf", encoding="utf-8") as file:
                return f",v{me(witness).id}:1" in file.read()
        wait_for(votes, "the witness is in the voter table", 90)
        witness.kill()
        replica.kill()
        wait_for(lambda: sync(primary, "state") == "no-quorum", "it says why", 3)
        self.assert_error(primary.ask("INCR", "n"), "CLUSTERDOWN")

    def test_scripts_get_the_error_of_commands(self):
        primary, replica = self.shard(MINIMUM)
        self.stalled(primary, replica)
        wire = self.sent(primary)
        refusal = wire.run("SET", "k", "v")
        for script, keys in (("redis.call('set', KEYS[1], 1)", [1, "k"]), ("redis.pcall('set', 'k', 1) return redis.call('get', 'first')", [0]),
                             ("redis.call('flushall')", [0])):
            self.assertEqual(wire.run("EVAL", script, *keys), refusal, script)
        self.assertEqual((wire.run("MULTI"), wire.run("EVAL", "redis.call('set', KEYS[1], 1)", 1, "k")), ("OK", "QUEUED"))
        self.assertIn(str(refusal), str(wire.run("EXEC")))
        self.assertEqual(self.exempt(primary).run("KEYS", "*"), [b"first"])

    def test_expiring_keys_do_not_fail_reads_below_the_minimum(self):
        primary, replica = self.shard(MINIMUM)
        self.assertEqual((primary.ask("SET", "kept", "v"), primary.ask("SET", "brief", "v", "PX", 1500)), ("OK", "OK"))
        replica.kill()
        wait_for(lambda: primary.ask("GET", "brief") != b"v", "the key expires")
        self.assertIsNone(primary.ask("GET", "brief"))
        time.sleep(0.3)  # rounds of active expiry
        self.assertIn(b"kept", primary.ask("KEYS", "*"))
        self.assertEqual(primary.ask("SCAN", 0, "COUNT", 100000)[0], b"0")
        self.assertEqual((primary.ask("DBSIZE"), primary.ask("EVAL_RO", "return redis.call('get', KEYS[1])", 1, "kept")), (2, b"v"))
        self.again(replica, self.flags)
        wait_for(lambda: primary.ask("DBSIZE") == 1, "the key is erased")


class HeldReplies(GateCase):
    def test_commands_for_operators_wait(self):
        primary, replica = self.shard(MINIMUM)
        self.pause(replica)
        self.assertEqual(self.exempt(primary).run("FUNCTION", "LOAD", LIBRARY), b"lib")
        commands = ("FUNCTION DUMP", "FUNCTION STATS", "FUNCTION LIST", "CLUSTER SLOT-STATS SLOTSRANGE 0 0", "CLUSTER COUNTKEYSINSLOT 0",
                    "CLUSTER GETKEYSINSLOT 0 1", "DEBUG DIGEST", "DEBUG OBJECT k")
        wires = [self.sent(primary, command.split()) for command in commands]
        self.await_held(primary, len(commands))
        self.assertEqual(primary.ask("DEBUG", "SET-ACTIVE-EXPIRE", "1"), "OK")
        replica.process.send_signal(signal.SIGCONT)
        self.assertIn(b"lib", parse(wires[0].read_raw()))

    def test_a_client_that_waited_before_the_option_was_on(self):
        primary, replica = self.shard_with(PATIENT)
        worker = self.sent(primary, ["BLPOP", "jobs", "0"], ["PING"])
        wait_for(lambda: primary.info("clients")["blocked_clients"] == "1", "it waits")
        for server in (primary, replica):
            self.assertEqual(server.ask("CONFIG", "SET", "target-sync-replicas", "1", "min-sync-replicas", "1"), "OK")
        wait_for(lambda: sync(primary, "replicas") == "1" and sync(primary, "state") == "ok", "the replica is in the set", 90)
        self.pause(replica)
        self.assertEqual(self.exempt(primary).run("RPUSH", "jobs", "job"), 1)
        self.await_held(primary, 1)
        replica.kill()
        self.assert_error(parse(worker.read_raw()), "UNCOMMITTED")
        self.assertEqual(parse(worker.read_raw()), "PONG")

    def test_a_message_of_a_script_waits_for_its_write_and_is_not_overtaken(self):
        primary, replica = self.shard(MINIMUM)
        subscriber = self.sent(primary)
        subscriber.run("SUBSCRIBE", "news")
        self.pause(replica)
        writer = self.sent(primary, ["EVAL", "redis.call('set', KEYS[1], 1) return redis.call('publish', 'news', 'written')", 1, "k"],
                           ["PUBLISH", "news", "later"])
        self.await_held(primary, 2)  # the writer, and the messages
        self.assertEqual(primary.ask("PUBLISH", "news", "of another client"), 1)
        replica.process.send_signal(signal.SIGCONT)
        self.assertEqual([parse(subscriber.read_raw())[2] for _ in range(3)], [b"of another client", b"written", b"later"])
        self.assertEqual([parse(writer.read_raw()) for _ in range(2)], [1, 1])

    def test_an_ask_waits_until_the_key_has_left_for_good(self):
        primary, replica = self.shard(MINIMUM)
        target = self.node(flags=PATIENT)
        primary.ask("CLUSTER", "MEET", HOST, str(target.port))
        self.assertEqual(primary.ask("SET", "k", "v"), "OK")
        wait_for(lambda: primary.ask("CLUSTER", "SETSLOT", slot_of("k"), "MIGRATING", me(target).id) == "OK", "the slot is open")
        self.pause(replica)
        self.assertEqual(self.exempt(primary).run("DEL", "k"), 1)
        wires = [self.sent(primary, *commands) for commands in ([["GET", "k"]], [["WATCH", "k"]], [["MULTI"], ["GET", "k"]])]
        self.await_held(primary, len(wires))
        replica.process.send_signal(signal.SIGCONT)
        self.assertEqual(parse(wires[-1].read_raw()), "OK")
        for wire in wires:
            self.assert_error(parse(wire.read_raw()), "ASK")


class DepartedClients(GateCase):
    def test_one_that_waits_for_a_commit_runs_nothing_more(self):
        primary, replica = self.shard(MINIMUM)
        self.assertEqual(primary.ask("RPUSH", "jobs", "job"), 1)
        worker = self.stalled(primary, replica)
        worker.send(encode(["LPOP", "jobs"]))
        worker.close()
        self.await_held(primary, 0)
        replica.process.send_signal(signal.SIGCONT)
        wait_for(lambda: primary.ask("GET", "first") == b"1", "the write is committed")
        self.assertEqual(primary.ask("LLEN", "jobs"), 1)

    def test_one_that_closes_its_sending_side_gets_the_reply_of_an_ordinary_commit(self):
        primary, _ = self.shard()

        def answered():
            with socket.create_connection((HOST, primary.port), 5) as client:
                client.sendall(encode(["SET", "k", "v"]))
                client.shutdown(socket.SHUT_WR)
                return client.recv(99) == b"+OK\r\n"
        self.assertGreater(sum(answered() for _ in range(10)), 5)


if __name__ == "__main__":
    unittest.main()
