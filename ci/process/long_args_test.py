#!/usr/bin/env python3
"""Long args are read straight into the memory that a key then keeps. Data, the log, replicas and limits cannot tell the difference."""

import os
import random
import socket
import unittest

from harness import FolderCase, wait_for
from wire import encode, parse

KB, MB = 1 << 10, 1 << 20


def value(seed, size=100 * KB):
    return random.Random(seed).randbytes(size)


def placed(server):
    return int(server.info("stats")["args_read_in_place"])


def client_named(server, name):
    lines = server.ask("CLIENT", "LIST").decode().splitlines()
    fields = (dict(field.split("=", 1) for field in line.split()) for line in lines)
    return next((line for line in fields if line["name"] == name), None)


def trusted(server, sent=MB):
    """A connection that has sent enough for its next long args to be placed."""
    wire = server.wire(60)
    wire.run("CLIENT", "SETNAME", "writer")
    wire.run("EXISTS", b"x" * sent)
    return wire


def pipeline(wire, commands):
    wire.send(b"".join(encode(command) for command in commands))
    return [parse(wire.read_raw()) for _ in commands]


class LongArgs(FolderCase):
    def subfolder(self, name):
        os.makedirs(self.path(name), exist_ok=True)
        return self.path(name)

    def test_every_way_to_store_reaches_the_log_and_the_replica(self):
        flags = {"appendonly": "yes", "repl-diskless-sync-delay": "0"}
        primary, replica = self.start(flags, self.subfolder("primary")), self.start(folder=self.subfolder("replica"))
        replica.ask("REPLICAOF", "127.0.0.1", primary.port)
        wait_for(lambda: replica.info("replication").get("master_link_status") == "up", "the replica is attached")
        many = [word for n in range(70) for word in (f"many{n}", value(n, 40 * KB))]
        # A block of the last two sizes has no room for the line end behind the value.
        sizes = {"plain": 100 * KB, "huge": 3 * MB, "full": 64 * KB - 16, "nearly-full": 64 * KB - 17}
        commands = [["SET", key, value(key, size)] for key, size in sizes.items()] + [
            ["SET", "timed", value(1), "EX", 9000], ["SET", "timed", value(2), "KEEPTTL"], ["SETEX", "setex", 9000, value(3)],
            ["SET", "past", value(4)], ["SET", "past", value(4), "PXAT", 1], ["SETNX", "nx", value(5)], ["SETNX", "nx", value(6)],
            ["MSET", "twice", value(7), "twice", value(8), "short", value(9), "short", "s"], ["MSET", *many],
            ["SET", "grown", value(10)], ["APPEND", "grown", "tail"], ["SET", "gap", value(11)], ["SETRANGE", "gap", 100 * KB + 99, "!"],
            ["SET", "old", value(12)], ["RENAME", "old", "renamed"], ["SET", value(13), value(14)],
            ["MULTI"], ["SET", "queued", value(15)], ["EXEC"], ["EVAL", "redis.call('SET', KEYS[1], ARGV[1])", 1, "script", value(16)],
            ["RPUSH", "list", value(17), value(18)]]
        expected = {**{key: value(key, size) for key, size in sizes.items()}, **dict(zip(many[::2], many[1::2])),
                    "timed": value(2), "setex": value(3), "past": None, "nx": value(5), "twice": value(8), "short": b"s",
                    "grown": value(10) + b"tail", "gap": value(11) + bytes(99) + b"!", "renamed": value(12), value(13): value(14),
                    "queued": value(15), "script": value(16)}

        def check(server):
            with server.wire(60) as wire:
                self.assertEqual([key[:20] for key, held in expected.items() if wire.run("GET", key) != held], [])
                self.assertTrue(wire.run("LRANGE", "list", 0, -1) == [value(17), value(18)])
                self.assertGreater(wire.run("TTL", "timed"), 8000)

        with trusted(primary) as wire:
            pipeline(wire, commands)
            self.assertTrue(wire.run("SET", "swapped", value(19), "GET") is None)
            self.assertTrue(wire.run("GETSET", "swapped", value(20)) == value(19))
            self.assertEqual(wire.run("WAIT", 1, 30000), 1)
        self.assertGreater(placed(primary), 64)
        check(primary)
        check(replica)
        primary.kill()
        check(self.start(flags, self.subfolder("primary")))

    def test_a_placed_value_costs_what_a_copied_one_does(self):
        server = self.start()
        with trusted(server) as wire:
            before = placed(server)
            wire.run("SET", "a", value(1))
            self.assertEqual(placed(server), before + 1)
            pipeline(wire, [["MULTI"], ["SET", "b", value(1)], ["EXEC"]])
            self.assertEqual(wire.run("MEMORY", "USAGE", "a"), wire.run("MEMORY", "USAGE", "b"))

    def test_replies_do_not_wait_for_the_rest_of_a_long_arg(self):
        with trusted(self.start()) as wire:
            second = encode(["SET", "b", value(2)])
            wire.send(encode(["SET", "a", value(1)]) + second[:-30 * KB])
            self.assertEqual(wire.read_raw(), b"+OK\r\n")
            wire.send(second[-30 * KB:])
            self.assertEqual(wire.read_raw(), b"+OK\r\n")

    def test_a_client_that_ends_its_input_gets_every_reply(self):
        with trusted(self.start()) as wire:
            wire.send(encode(["SET", "a", value(1)]) * 5 + encode(["SET", "a", value(2)])[:-KB])
            wire.socket.shutdown(socket.SHUT_WR)
            self.assertEqual(wire.read_until_closed(), b"+OK\r\n" * 5)

    def test_a_long_arg_behind_a_command_that_waits(self):
        server = self.start()
        with trusted(server) as wire:
            wire.send(b"".join(map(encode, [["SET", "a", value(1)], ["BLPOP", "list", 0], ["SET", "b", value(2)], ["GET", "b"]])))
            self.assertEqual(wire.read_raw(), b"+OK\r\n")
            self.assertEqual(server.ask("APPEND", "a", "x"), 100 * KB + 1)
            server.ask("RPUSH", "list", "go")
            self.assertTrue([parse(wire.read_raw()) for _ in range(3)] == [[b"list", b"go"], "OK", value(2)])
            self.assertTrue(wire.run("GET", "a") == value(1) + b"x")

    def test_a_claimed_length_takes_no_memory(self):
        server = self.start()
        with trusted(server, KB) as wire:
            wire.send(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$400000000\r\n" + b"x" * (100 * KB))
            wait_for(lambda: int(client_named(server, "writer")["qbuf"]) >= 100 * KB, "the bytes have arrived")
            self.assertLess(int(client_named(server, "writer")["tot-mem"]), 4 * MB)

    def test_a_half_sent_arg_counts_for_its_client(self):
        for option, counter in (("client-query-buffer-limit", "client_query_buffer_limit_disconnections"),
                                ("maxmemory-clients", "evicted_clients")):
            server = self.start(folder=self.subfolder(option))
            with self.subTest(option), trusted(server, 3 * MB) as wire:
                before = placed(server)
                wire.send(encode(["SET", "k", b"x" * (8 * MB)])[:3 * MB])
                wait_for(lambda: int(client_named(server, "writer")["qbuf"]) == 3 * MB, "the bytes have arrived")
                self.assertEqual(placed(server), before + 1)
                self.assertGreater(int(client_named(server, "writer")["tot-mem"]), 8 * MB)
                server.ask("CONFIG", "SET", option, "2mb")
                if option == "client-query-buffer-limit":
                    wire.send(b"x")
                wait_for(lambda: client_named(server, "writer") is None, "it is closed")
                self.assertEqual(server.info("stats")[counter], "1")


if __name__ == "__main__":
    unittest.main()
