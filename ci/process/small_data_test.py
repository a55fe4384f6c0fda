#!/usr/bin/env python3
"""What small hashes, small streams, values of 15 to 20 KB and blocked clients cost, and that they behave as their larger forms do."""

import contextlib
import os
import subprocess
import unittest

from harness import HOST, NORN, FolderCase, wait_for
from replication import linked
from wire import encode

# More than a thread lets keep their fibers.
WAITERS = 40


def repeat(wire, count, lua):
    """Runs the Lua statements for i = 1 to count."""
    for first in range(0, count, 5000):
        reply = wire.run("EVAL", f"for i = ARGV[1] + 1, ARGV[2] + 0 do {lua} end", "0", str(first), str(min(first + 5000, count)))
        assert reply is None, reply


def used_bytes(server):
    return int(server.info("memory")["used_memory"])


def await_blocked(server, count):
    wait_for(lambda: server.info("clients")["blocked_clients"] == str(count), f"{count} blocked clients")


class ResidentMemory(FolderCase):
    def start_measured(self, threads=2):
        server = self.start({"save": ""}, threads=threads)
        if server.info("memory")["mem_allocator"] != "jemalloc":
            # reason: a build with sanitizers has no jemalloc; owner: engine/node/active_defrag.h
            self.skipTest("a sanitizer's allocator keeps what is freed")
        return server

    def check_after_deletions(self, count, lua, limit):
        server = self.start_measured()
        empty = server.rss_bytes()
        with server.wire() as wire:
            repeat(wire, count, lua)
            repeat(wire, count, "if i % 4 ~= 0 then redis.call('del', 'session:user:' .. i) end")
        wait_for(lambda: server.rss_bytes() - empty < limit * used_bytes(server), "resident memory near used_memory", 60)

    def test_it_returns_after_hashes_with_field_ttls(self):
        self.check_after_deletions(240_000, "redis.call('hsetex', 'session:user:' .. i, 'ex', 9999, 'fields', 1, 'token', string.rep('t', 60))", 1.4)

    def test_it_returns_after_streams_with_groups(self):
        self.check_after_deletions(80_000, """local key = 'session:user:' .. i
            redis.call('xadd', key, '*', 'f', i)
            redis.call('xgroup', 'create', key, 'g', 0)
            redis.call('xreadgroup', 'group', 'g', 'c', 'streams', key, '>')""", 1.25)

    def test_values_of_16_kb_take_no_extra_page(self):
        server = self.start_measured()
        empty = server.rss_bytes()
        with server.wire() as wire:
            for i in range(3000):
                wire.run("SET", f"k{i}", "v" * 16_000)
        wait_for(lambda: server.rss_bytes() - empty < 1.1 * used_bytes(server), "resident memory near used_memory")

    def test_a_blocked_client_takes_less_than_a_page(self):
        server = self.start_measured(threads=1)
        with contextlib.ExitStack() as clients:
            def block(count):
                for i in range(count):
                    wire = clients.enter_context(server.wire())
                    wire.send(encode(["PING"]) + encode(["BLPOP", f"queue:{i}", "600"]))
                    wire.read_raw()

            block(100)  # fills the pools
            before = server.rss_bytes()
            block(700)
            await_blocked(server, 800)
            wait_for(lambda: server.rss_bytes() - before < 700 * 4096, "4 KB for each blocked client")


class ManyBlockedClients(FolderCase):
    def setUp(self):
        super().setUp()
        self.server = self.start({"save": ""})
        self.idle = self.block(lambda i: ["BLPOP", "nothing", "0"])

    def block(self, command):
        """Returns WAITERS clients that have blocked, one after the other."""
        before = int(self.server.info("clients")["blocked_clients"])
        wires = [self.enterContext(self.server.wire()) for _ in range(WAITERS)]
        for i, wire in enumerate(wires):
            wire.send(encode(command(i)))
            await_blocked(self.server, before + i + 1)
        return wires

    def test_they_are_served_in_order_but_not_those_that_left(self):
        wires = self.block(lambda i: ["BLPOP", f"own:{i}", "queue", "0"])
        for wire in wires[::2]:
            wire.close()
        await_blocked(self.server, WAITERS + WAITERS // 2)
        self.server.ask("RPUSH", "queue", *(f"{i:02}" for i in range(WAITERS)))
        for i, wire in enumerate(wires[1::2]):
            self.assertEqual(wire.read_raw(), b"*2\r\n$5\r\nqueue\r\n$2\r\n%02d\r\n" % i)
            self.assertEqual(wire.raw("PING"), b"+PONG\r\n")
        self.assertEqual(self.server.ask("LLEN", "queue"), WAITERS // 2)

    def test_they_time_out_behind_later_timeouts(self):
        self.block(lambda i: ["BLPOP", "nothing", "600"])
        for wire in [self.enterContext(self.server.wire()) for _ in range(4)]:
            for _ in range(2):
                self.assertEqual(wire.raw("BZPOPMIN", "none", "0.01"), b"*-1\r\n")

    def test_what_they_send_meanwhile_runs_afterwards(self):
        wires = self.block(lambda i: ["XREAD", "BLOCK", "0", "STREAMS", "stream", "$"])
        for wire in wires[::2]:
            wire.send(encode(["XLEN", "stream"]))
        self.server.ask("XADD", "stream", "7-7", "f", "v")
        for wire in wires:
            self.assertIn(b"7-7", wire.read_raw())
        for wire in wires[::2]:
            self.assertEqual(wire.read_raw(), b":1\r\n")

    def test_they_are_unblocked_and_killed(self):
        ids = {line.split()[1]: line.split()[0][3:] for line in self.server.ask("CLIENT", "LIST").decode().splitlines()}
        before_last, last = (ids[f"addr={HOST}:{wire.socket.getsockname()[1]}"] for wire in self.idle[-2:])
        self.assertEqual(self.server.ask("CLIENT", "UNBLOCK", last, "ERROR"), 1)
        self.assertTrue(self.idle[-1].read_raw().startswith(b"-UNBLOCKED"))
        self.assertEqual(self.server.ask("CLIENT", "KILL", "ID", before_last), 1)
        self.assertEqual(self.idle[-2].read_until_closed(), b"")
        await_blocked(self.server, WAITERS - 2)

    def test_the_idle_timeout_spares_them(self):
        with self.server.wire() as wire:
            wire.send(encode(["CONFIG", "SET", "timeout", "1"]) + encode(["BLPOP", "none", "2.2"]) + encode(["CONFIG", "SET", "timeout", "0"]))
            self.assertEqual([wire.read_raw() for _ in range(3)], [b"+OK\r\n", b"*-1\r\n", b"+OK\r\n"])
        await_blocked(self.server, WAITERS)

    def test_the_server_stops_while_they_wait(self):
        self.assertEqual(self.server.stop(), 0)


class Takeover(FolderCase):
    def test_compare_says_that_the_data_does_not_fit(self):
        flags = {"save": "", "maxmemory-policy": "allkeys-lru", "repl-diskless-sync-delay": "0"}
        old = self.start(flags)
        old.ask("SETRANGE", "large", "20000000", "x")
        os.mkdir(self.path("new"))  # in one folder, each would write over the other's log
        new = self.start({**flags, "maxmemory": "10mb", "replicaof": f"{HOST} {old.port}"}, folder=self.path("new"))
        wait_for(lambda: linked(new), "the full sync")
        done = subprocess.run([NORN, "--compare", f"{HOST}:{old.port}", f"{HOST}:{new.port}"], text=True, check=False, timeout=60,
                              capture_output=True)
        self.assertEqual(done.returncode, 2)
        self.assertIn("maxmemory is 10.0 MB: it would evict keys as the primary", done.stdout)


if __name__ == "__main__":
    unittest.main()
