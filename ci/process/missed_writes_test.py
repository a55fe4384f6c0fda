#!/usr/bin/env python3
"""A replica whose primary sends what it cannot do: a primary by script sends any stream, as old servers and modules would."""

import socket
import threading
import unittest

from cluster import TIMEOUT_MS, ClusterCase, cluster_info, me, slot_of
from harness import HOST, Server, wait_for
from replication import ReplicationCase
from wire import encode

EMPTY = b"REDIS0009\xff" + bytes(8)
LIBRARY = "#!lua name=lib\nredis.register_function{function_name='f', callback=function() return 1 end, flags={'no-writes'}}"


class ScriptedPrimary:
    """Gives each replica an empty copy, and behind it `stream`, which a test may extend."""

    def __init__(self):
        self.copies, self.stream, self._replicas = 0, b"", []
        self._lock = threading.Lock()  # a replica gets its copy and its place in the list in one step
        self._listener = socket.create_server((HOST, 0))
        self.port = self._listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self):
        self._listener.close()

    def send(self, *commands):
        data = b"".join(encode(words) for words in commands)
        with self._lock:
            self.stream += data
            replicas = list(self._replicas)
        for replica in replicas:
            try:
                replica.sendall(data)
            except OSError:
                pass

    def damage(self, data):
        """Sends bytes that no copy will have."""
        with self._lock:
            replicas, self._replicas = self._replicas, []
        for replica in replicas:
            replica.sendall(data)

    def _accept(self):
        while True:
            try:
                replica = self._listener.accept()[0]
            except OSError:
                return
            threading.Thread(target=self._serve, args=(replica,), daemon=True).start()

    def _serve(self, replica):
        lines = replica.makefile("rb")
        try:
            while line := lines.readline():
                if line[:1] != b"*":
                    continue
                words = [lines.read(int(lines.readline()[1:]) + 2)[:-2].upper() for _ in range(int(line[1:]))]
                if words[0] == b"PSYNC":
                    with self._lock:
                        self.copies += 1
                        replica.sendall(b"+FULLRESYNC " + b"%040x" % self.copies + b" 0\r\n$%d\r\n" % len(EMPTY) + EMPTY + self.stream)
                        self._replicas.append(replica)
                elif words[:2] != [b"REPLCONF", b"ACK"]:
                    replica.sendall(b"+PONG\r\n" if words[0] == b"PING" else b"+OK\r\n")
        except (OSError, ValueError):
            pass


class MissedWrites(ReplicationCase):
    def setUp(self):
        super().setUp()
        self.primary = ScriptedPrimary()
        self.addCleanup(self.primary.close)

    def replica(self, **flags):
        flags = {name.replace("_", "-"): value for name, value in flags.items()}
        return self.serve({"replicaof": f"{HOST} {self.primary.port}", **flags})

    def stopped(self, replica):
        """INFO of a replica whose link waits for an order."""
        wait_for(lambda: "master_link_error" in replica.info("replication"), "the link says why it is down")
        wait_for(lambda: replica.info("replication")["master_link_status"] == "down", "the link closes, a moment after its error")
        info = replica.info("replication")
        self.assertEqual((info["master_link_status"], info["slave_priority"]), ("down", "0"))
        return info

    def test_a_write_of_a_module(self):
        before = [("SELECT", "0"), ("SET", "before", "1")]
        self.primary.send(*before, ("MULTI",), ("SET", "paid", "1"), ("GRAPH.QUERY", "k", "$", "secret"), ("EXEC",), ("SET", "after", "1"))
        replica = self.replica()
        info = self.stopped(replica)
        self.assertEqual(int(info["slave_repl_offset"]), len(b"".join(map(encode, before))), "it ends before the transaction")
        self.assertEqual(replica.ask("MGET", "before", "paid", "after"), [b"1", None, None])
        self.assertIn("GRAPH.QUERY", info["master_link_error"])
        self.assertRegex(replica.log(), r"CRITICAL.*GRAPH\.QUERY.*REPLICAOF")
        self.assertNotIn("secret", replica.log())
        self.assertEqual(self.primary.copies, 1)
        self.primary.stream = b""  # a copy now would have what the module did
        self.assertEqual(replica.ask("REPLICAOF", HOST, self.primary.port), "OK")
        wait_for(lambda: replica.info("replication")["master_link_status"] == "up", "the link is up again")
        self.assertEqual(self.primary.copies, 2)
        self.assertNotIn("master_link_error", replica.info("replication"))
        self.assertEqual(replica.info("replication")["slave_priority"], "100")

    def test_it_does_not_copy_for_ever(self):
        self.primary.send(("GRAPH.QUERY", "k", "$", "1"))
        replica = self.replica()
        self.stopped(replica)
        with self.assertRaises(AssertionError):
            wait_for(lambda: self.primary.copies > 1, "another copy", 3)

    def test_functions_and_scripts_come_along(self):
        self.primary.send(("SET", "a", "1"), ("FUNCTION", "LOAD", LIBRARY), ("SCRIPT", "FLUSH"),
                          ("SET", "b", "1"))
        replica = self.replica()
        wait_for(lambda: replica.ask("GET", "b") == b"1", "what stands behind it")
        info = replica.info("replication")
        self.assertEqual((info["master_link_status"], int(info["slave_repl_offset"])), ("up", len(self.primary.stream)))
        self.assertEqual(replica.ask("FCALL_RO", "f", 0), 1)

    def test_a_database_that_is_not_there(self):
        self.primary.send(("SELECT", "0"), ("SET", "a", "1"), ("SELECT", "20"), ("SET", "a", "2"))
        replica = self.replica()
        self.assertIn("SELECT 20", self.stopped(replica)["master_link_error"])
        self.assertEqual(replica.ask("GET", "a"), b"1")

    def test_a_write_that_fails_costs_one_copy(self):
        replica = self.replica()
        wait_for(lambda: self.primary.copies == 1 and replica.info("replication")["master_link_status"] == "up", "the link is up")
        self.primary.send(("SET", "a", "text"), ("MULTI",), ("SET", "b", "1"), ("SADD", "a", "1"), ("EXEC",))
        wait_for(lambda: self.primary.copies == 2, "another copy, which might have cured it")
        self.assertRegex(self.stopped(replica)["master_link_error"], "SADD.*WRONGTYPE")
        with self.assertRaises(AssertionError):
            wait_for(lambda: self.primary.copies > 2, "a third copy", 4)

    def test_a_panic_that_is_wanted(self):
        self.primary.send(("GRAPH.QUERY", "k", "$", "1"))
        flags = {"replicaof": f"{HOST} {self.primary.port}", "propagation-error-behavior": "panic-on-replicas"}
        with Server(flags, wait=False) as replica:
            self.assertEqual(replica.wait_exit(), 1)
            self.assertIn("propagation-error-behavior", replica.log())


class InACluster(ClusterCase):
    def test_it_does_not_stand_for_election(self):
        primaries = [self.node() for _ in range(3)]
        self.create(primaries, 0)
        first = primaries[0]
        replica = self.node(config="rename-command setrange ''\n")
        self.cli("add-node", f"{HOST}:{replica.port}", f"{HOST}:{first.port}", "--cluster-slave", "--cluster-master-id", me(first).id)
        self.await_ok([*primaries, replica])
        self.await_replicas([replica])
        key = next(f"k{i}" for i in range(100) if slot_of(f"k{i}") < 5000)
        self.assertEqual(first.ask("SETRANGE", key, 0, "x"), 1)
        wait_for(lambda: "master_link_error" in replica.info("replication"), "the link says why it is down")
        first.kill()
        wait_for(lambda: cluster_info(primaries[1])["cluster_state"] == "fail", "the others miss the primary")
        with self.assertRaises(AssertionError):
            wait_for(lambda: me(replica).is_primary(), "an election", 3 * TIMEOUT_MS / 1000)


if __name__ == "__main__":
    unittest.main()
