"""Requests that many clients send at the same moment run as one wave, and each gets the reply that it would get alone."""

import select
import signal
from collections.abc import Sequence

from harness import HOST, FolderCase, Server, free_port, wait_for
from single_shard import SingleShardCase
from threads_test import suspended
from wire import Wire, encode, parse

CLIENTS = 40  # a thread with more than 24 clients serves batches


def send_together(server: Server, wires: Sequence[Wire], commands: Sequence[Sequence[object]]) -> None:
    with suspended(server):
        for wire, command in zip(wires, commands, strict=True):
            wire.send(encode(command))


def ask_together(server: Server, wires: Sequence[Wire], commands: Sequence[Sequence[object]]) -> list[object]:
    send_together(server, wires, commands)
    return [parse(wire.read_raw()) for wire in wires]


def batched_requests(server: Server) -> int:
    return int(server.info("stats")["batched_requests"])


class OneServer(FolderCase):
    def setUp(self) -> None:
        super().setUp()
        self.server = self.start(threads=1)
        self.wires = [self.server.wire() for _ in range(CLIENTS)]
        wait_for(lambda: int(self.server.info("clients")["connected_clients"]) > CLIENTS, "all clients are accepted")
        for wire in self.wires:
            self.addCleanup(wire.close)
            wire.run("PING")

    def ask_all(self, commands: Sequence[Sequence[object]]) -> list[object]:
        before = batched_requests(self.server)
        replies = ask_together(self.server, self.wires, commands)
        self.assertGreater(batched_requests(self.server), before + CLIENTS // 2)
        return replies

    def test_each_client_keeps_its_database_and_protocol(self) -> None:
        for index, wire in enumerate(self.wires):
            wire.run("HELLO", 2 + index % 2)
            wire.run("SELECT", index % 3)
            wire.run("HSET", "hash", "db", index % 3)
        expected = [{b"db": b"%d" % (index % 3)} if index % 2 else [b"db", b"%d" % (index % 3)] for index in range(CLIENTS)]
        self.assertEqual(self.ask_all([["HGETALL", "hash"]] * CLIENTS), expected)

    def test_long_reads_are_answered_whole_and_counted_once(self) -> None:
        elements = [b"%01000d" % number for number in range(1000)]
        self.server.ask("RPUSH", "list", *elements)
        self.server.ask("SET", "text", b"".join(elements))
        commands: list[list[object]] = [["INCR", f"count{index}"] for index in range(CLIENTS)]
        expected: list[object] = [1] * CLIENTS
        commands[7], expected[7] = ["LRANGE", "list", 0, -1], elements
        commands[30], expected[30] = ["GETRANGE", "text", 1000, -1], b"".join(elements[1:])
        self.assertEqual(self.ask_all(commands), expected)
        for name in ("lrange", "getrange"):
            self.assertRegex(self.server.info("commandstats")[f"cmdstat_{name}"], "^calls=1,")
        counts = {str(wire.run("CLIENT", "INFO")).split("tot-cmds=")[1][0] for wire in self.wires}
        self.assertEqual(len(counts), 1)

    def test_a_denied_command_is_logged_once(self) -> None:
        self.server.ask("ACL", "SETUSER", "app", "on", "nopass", "+@all", "~app:*")
        for wire in self.wires:
            wire.run("AUTH", "app", "any")
        replies = self.ask_all([["INCR", "other" if index == 7 else f"app:{index}"] for index in range(CLIENTS)])
        self.assertRegex(str(replies.pop(7)), "^NOPERM")
        self.assertEqual(replies, [1] * (CLIENTS - 1))
        self.assertEqual([entry[:2] for entry in self.server.ask("ACL", "LOG")], [[b"count", 1]])

    def test_writes_above_maxmemory_are_refused_once_each_and_reads_go_on(self) -> None:
        self.server.ask("SET", "key", "old")
        self.server.ask("CONFIG", "SET", "maxmemory", 1)
        replies = self.ask_all([["SET", "key", "new"], ["GET", "key"]] * (CLIENTS // 2))
        self.assertEqual({str(reply)[:3] for reply in replies[::2]}, {"OOM"})
        self.assertEqual(set(replies[1::2]), {b"old"})
        self.assertEqual(self.server.info("errorstats")["errorstat_OOM"], f"count={CLIENTS // 2}")


class SynchronousShard(SingleShardCase):
    def test_writers_of_the_endpoint_share_waves_and_get_no_reply_before_the_commit(self) -> None:
        port = free_port()
        primary, replica, witness = self.shard({"target-sync-replicas": "1", "cluster-node-timeout": "15000"},
                                               {"endpoint-port": str(port), "threads": "1"})
        wires = [Wire((HOST, port)) for _ in range(CLIENTS)]
        increments = [["INCR", f"count{index}"] for index in range(CLIENTS)]
        for wire in wires:
            self.addCleanup(wire.close)
            wire.run("PING")
        for count in range(1, 6):
            self.assertEqual(ask_together(primary, wires, increments), [count] * CLIENTS)
        self.assertGreater(batched_requests(primary), 2 * CLIENTS)

        # Without the witness, the replica cannot leave the in-sync set.
        for other in (witness, replica):
            other.suspend()
            self.addCleanup(other.process.send_signal, signal.SIGCONT)
        send_together(primary, wires, increments)
        wait_for(lambda: primary.info("replication")["sync_clients_waiting"] == str(CLIENTS), "each writer waits by itself")
        self.assertEqual(select.select([wire.socket for wire in wires], [], [], 0)[0], [])
        for other in (witness, replica):
            other.process.send_signal(signal.SIGCONT)
        self.assertEqual([parse(wire.read_raw()) for wire in wires], [6] * CLIENTS)

    def test_commands_that_an_endpoint_forwards_together_get_their_own_replies(self) -> None:
        primary, _, witness = self.shard({"cluster-node-timeout": "15000"})
        port = int(witness.ask("CONFIG", "GET", "endpoint-port")[1])
        wires = [Wire((HOST, port)) for _ in range(CLIENTS)]
        for wire in wires:
            self.addCleanup(wire.close)
            self.assertIsNone(wire.run("GET", "none"))
        self.assertEqual(ask_together(primary, wires, [["INCRBY", f"key{index}", index] for index in range(CLIENTS)]), list(range(CLIENTS)))
        self.assertEqual(ask_together(primary, wires, [["DEL", f"key{index * 2}"] for index in range(CLIENTS)]),
                         [int(index * 2 < CLIENTS) for index in range(CLIENTS)])
