"""A slow command deposes no primary and causes no refusal, and a single shard has the short default timeout."""

import contextlib
import ctypes
import json
import os
import subprocess
import tempfile
import unittest

from cluster import ClusterCase, me
from harness import HOST, NORN, FolderCase, Server, wait_for
from single_shard import SingleShardCase, role_of
from wire import encode, parse

ONE_THREAD = {"threads": "1"}
# Computes for about as long as the list has elements.
SLOW_READ = ("LPOS", "list", "absent")
PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207


@contextlib.contextmanager
def busy(*servers: Server):
    """Stops only the first thread of each server, as a slow command does, but for as long as the test needs."""
    def ptrace(request: int, server: Server) -> int:
        return ctypes.CDLL(None).ptrace(ctypes.c_long(request), ctypes.c_long(server.pid), None, None)

    with contextlib.ExitStack() as stack:
        for server in servers:
            if ptrace(PTRACE_SEIZE, server) != 0:
                # reason: some containers forbid ptrace; owner: net/cluster/bus_proxy.h
                raise unittest.SkipTest("ptrace is not allowed here")
            stack.callback(ptrace, PTRACE_DETACH, server)
            ptrace(PTRACE_INTERRUPT, server)
            os.waitpid(server.pid, 0)
        yield


def read(wire):
    return parse(wire.read_raw())


class SendsAhead(unittest.TestCase):
    def send(self, server: Server, *commands):
        wire = server.wire()
        self.addCleanup(wire.close)
        wire.send(b"".join(map(encode, commands)))
        return wire


class BusyNodes(SendsAhead, SingleShardCase):
    def test_a_busy_primary_keeps_its_role_and_is_shown_as_busy(self):
        primary, replica, _ = self.shard(ONE_THREAD)
        primary_id = me(primary).id
        with busy(primary):
            wire = self.send(primary, ("SET", "during", "1"))
            wait_for(lambda: f"Node {primary_id} has been busy for" in replica.log(), "the replica logs it")
            info = replica.info("cluster")
            self.assertEqual((info["cluster_busy_node_ids"], info["cluster_silent_nodes"]), (primary_id, "0"))
            done = subprocess.run([NORN, "--status", f"{HOST}:{replica.port}", "--json"], capture_output=True, text=True, check=False)
        status = json.loads(done.stdout)
        self.assertEqual([node["state"] for node in status["nodes"] if node["id"] == primary_id], ["busy"])
        self.assertIn("busy", [problem["code"] for problem in status["problems"]])
        self.assertEqual(read(wire), "OK")
        self.assertEqual(role_of(primary), "master")
        self.assertNotIn("as failing", replica.log())

    def test_a_frozen_primary_is_shown_as_silent_and_replaced(self):
        primary, replica, _ = self.shard(ONE_THREAD)
        primary.suspend()
        self.addCleanup(primary.kill)
        wait_for(lambda: role_of(replica) == "master", "the replica takes over")
        info = replica.info("cluster")
        self.assertEqual((info["cluster_silent_nodes"], info["cluster_busy_nodes"]), ("1", "0"))

    def test_every_kind_of_write_waits_while_the_voters_are_busy(self):
        primary, replica, witness = self.shard(ONE_THREAD)
        requests = [[("INCR", "n")], [("MULTI",), ("INCR", "n"), ("EXEC",)], [("EVAL", "return redis.call('INCR', 'n')", "0")]]
        with busy(replica, witness):
            wait_for(lambda: primary.info("cluster")["cluster_lease_milliseconds"] == "0", "the lease lapses")
            wires = [self.send(primary, *commands) for commands in requests]
            wait_for(lambda: primary.ask("CLIENT", "LIST").count(b"wait=slot") == len(requests), "the writes wait")
            wait_for(lambda: primary.log().count("has been busy for") == 2, "the voters have been busy for a node timeout")
            self.assertIsNone(primary.ask("GET", "n"))
        last_replies = [[read(wire) for _ in commands][-1] for wire, commands in zip(wires, requests)]
        self.assertEqual(sorted(reply[0] if isinstance(reply, list) else reply for reply in last_replies), [1, 2, 3])

    def test_a_script_writes_after_a_read_that_has_outlasted_the_lease(self):
        primary, _, _ = self.shard(ONE_THREAD)
        primary.ask("SET", "a", "a" * 10000)
        # One call, so that the script does not yield meanwhile.
        script = "string.find(redis.call('GET', 'a'):rep(tonumber(ARGV[1])), '.-b') return redis.call('INCR', 'n')"
        with primary.wire(120) as wire:
            for count, repeats in enumerate((1, 2, 4, 8), start=1):
                self.assertEqual(wire.run("EVAL", script, "0", str(repeats)), count)
                if int(wire.run("SLOWLOG", "GET", "1")[0][2]) > 1_000_000:
                    return
        self.fail("no script has outlasted the lease")

    def test_writes_wait_for_a_busy_replica_that_the_minimum_needs(self):
        primary, replica, _ = self.shard({**ONE_THREAD, "target-sync-replicas": "1", "min-sync-replicas": "1"})
        wait_for(lambda: primary.ask("SET", "n", "0") == "OK", "it takes writes")
        with busy(replica):
            first = self.send(primary, ("INCR", "n"))
            wait_for(lambda: "has been busy for" in primary.log(), "the replica has been busy for a second")
            second = self.send(primary, ("INCR", "n"))
            wait_for(lambda: primary.ask("CLIENT", "LIST").count(b"wait=commit") == 2, "both writes wait")
        self.assertEqual((read(first), read(second)), (1, 2))


class BusyVotersOfACluster(SendsAhead, ClusterCase):
    def test_commands_without_a_slot_and_a_transaction_on_an_open_slot_wait_for_the_lease(self):
        servers = [self.node(flags={**ONE_THREAD, "target-sync-replicas": "1"}) for _ in range(6)]
        self.create(servers, 1)
        primary = next(server for server in servers if any(word.startswith("0-") for word in me(server).slots))
        others = [server for server in servers if server is not primary]
        target = next(node.id for node in map(me, others) if node.slots)
        key = "{06S}"  # of slot 0
        wait_for(lambda: primary.ask("SET", key, "0") == "OK", "it takes writes")
        self.assertEqual(primary.ask("CLUSTER", "SETSLOT", "0", "MIGRATING", target), "OK")
        requests = [[("DBSIZE",)], [("SCAN", "0", "COUNT", "100000")], [("MULTI",), ("INCR", key), ("EXEC",)]]
        with busy(*others):
            wait_for(lambda: primary.info("cluster")["cluster_lease_milliseconds"] == "0", "the lease lapses")
            wires = [self.send(primary, *commands) for commands in requests]
            wait_for(lambda: primary.ask("CLIENT", "LIST").count(b"wait=slot") == len(requests), "the commands wait")
        last_replies = [[read(wire) for _ in commands][-1] for wire, commands in zip(wires, requests)]
        self.assertEqual(last_replies, [1, [b"0", [key.encode()]], [1]])


class DefaultTimeout(FolderCase):
    def timeouts(self, flags):
        server = self.start({"cluster-enabled": "yes", "save": "", **flags}, folder=tempfile.mkdtemp(dir=self.folder))
        return server.ask("CONFIG", "GET", "cluster-node-timeout")[1], server.info("cluster")["cluster_node_timeout_milliseconds"]

    def test_is_short_only_in_a_single_shard_that_sets_none(self):
        self.assertEqual(self.timeouts({"cluster-single-shard": "yes"}), (b"2000", "2000"))
        self.assertEqual(self.timeouts({"cluster-single-shard": "yes", "cluster-node-timeout": "15000"}), (b"15000", "15000"))
        self.assertEqual(self.timeouts({}), (b"15000", "15000"))


class SlowPipeline(FolderCase):
    def test_lets_another_client_run_in_between(self):
        server = self.start({"threads": "1", "save": ""})
        server.ask("RPUSH", "list", *range(500_000))
        with server.wire(120) as slow, server.wire(120) as other:
            self.assertEqual(other.run("PING"), "PONG")
            # Short enough for one read of the socket.
            slow.send(encode(("INCR", "n")) + encode(SLOW_READ) * 200 + encode(("INCR", "n")))
            self.assertEqual(wait_for(lambda: other.run("GET", "n"), "the pipeline begins"), b"1")
            self.assertEqual([read(slow) for _ in range(202)][-1], 2)


if __name__ == "__main__":
    unittest.main()
