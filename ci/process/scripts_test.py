#!/usr/bin/env python3
"""Scripts and functions as applications use them: locks and scripts of python3-redis, many clients at once, restarts, replicas."""

import hashlib
import os
import subprocess
import threading
import unittest

import redis

from harness import HOST, ServerCase, wait_for
from replication import REDIS, ReplicationCase

# Pays without declaring the account that it pays to.
PAY = """
local have = tonumber(redis.call('get', KEYS[1]))
if have < tonumber(ARGV[2]) then return 0 end
redis.call('decrby', KEYS[1], ARGV[2])
redis.call('incrby', ARGV[1], ARGV[2])
return 1"""
# Runs for so many milliseconds.
BUSY = """
if ARGV[2] then redis.call('set', KEYS[1], ARGV[2]) end
local begin = os.clock()
while (os.clock() - begin) * 1000 < tonumber(ARGV[1]) do end
return 'done'"""
LIBRARY = """#!lua name=lib
redis.register_function('put', function(keys, args) return redis.call('set', keys[1], args[1]) end)
redis.register_function{function_name='one', callback=function() return 1 end, flags={'no-writes'}}"""

SECOND = "#!lua name=two\nredis.register_function{function_name='uno', callback=function() return 1 end, flags={'no-writes'}}"


class Scripts(ServerCase):
    FLAGS = {"busy-reply-threshold": "100"}

    def setUp(self):
        super().setUp()
        self.db = self.client()

    def client(self):
        db = redis.Redis(HOST, self.server.port, decode_responses=True, socket_timeout=20)
        self.addCleanup(db.close)
        return db

    def at_once(self, *works):
        """Runs functions on threads of their own, and raises what one of them raised."""
        failures = []

        def run(work):
            try:
                work()
            except Exception as error:  # pylint: disable=broad-except
                failures.append(error)
        threads = [threading.Thread(target=run, args=(work,)) for work in works]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        if failures:
            raise failures[0]

    def test_locks_keep_others_out(self):
        inside = []

        def work(db):
            for _ in range(20):
                with db.lock("lock", timeout=10, sleep=0.001):
                    inside.append(1)
                    self.assertEqual(len(inside), 1)
                    inside.pop()
        self.at_once(*[lambda db=self.client(): work(db) for _ in range(4)])
        lock = self.db.lock("lock", timeout=10)
        self.assertTrue(lock.acquire() and lock.extend(20) and lock.reacquire())
        self.db.set("lock", "another's")
        with self.assertRaises(redis.exceptions.LockNotOwnedError):
            lock.release()

    def test_a_registered_script_runs_on_any_connection(self):
        add = self.db.register_script("return redis.call('incrby', KEYS[1], ARGV[1])")
        self.assertEqual([add(keys=["n"], args=[2], client=self.client()) for _ in range(8)], list(range(2, 18, 2)))
        self.db.script_flush()
        pipeline = self.db.pipeline(transaction=False)
        for _ in range(100):
            add(keys=["m"], args=[1], client=pipeline)
        self.assertEqual(pipeline.execute(), list(range(1, 101)))
        with self.db.pipeline(transaction=True) as transaction:
            transaction.set("m", 5)
            add(keys=["m"], args=[1], client=transaction)
            transaction.get("m")
            self.assertEqual(transaction.execute(), [True, 6, "6"])

    def test_what_scripts_move_is_never_seen_half(self):
        accounts = [f"account:{n}" for n in range(8)]
        self.db.mset({account: 100 for account in accounts})
        ended = threading.Event()

        def pay(db, number):
            script = db.register_script(PAY)
            for step in range(400):
                script(keys=[accounts[(number + step) % 8]], args=[accounts[(number * 3 + step * 5 + 1) % 8], step % 7])

        def watch(db):
            while not ended.is_set():
                self.assertEqual(sum(map(int, db.mget(accounts))), 800)

        def pay_all():
            try:
                self.at_once(*[lambda db=self.client(), n=n: pay(db, n) for n in range(4)])
            finally:
                ended.set()
        self.at_once(pay_all, lambda db=self.client(): watch(db))

    def test_a_long_script_keeps_only_its_keys(self):
        started = threading.Thread(target=lambda db=self.client(): self.killed(db))
        started.start()
        busy = wait_for(lambda: self.refusal("GET", "held"), "BUSY")
        self.assertIn("BUSY", busy)
        self.assertIn("BUSY", self.refusal("SCAN", "0", "COUNT", "100000"))
        self.assertIn("BUSY", self.refusal("WATCH", "held"))
        free = [key for key in map(str, range(64)) if self.refusal("SET", key, "v") is None]
        self.assertTrue(free, "keys of another shard are served")
        self.assertEqual(self.db.script_kill(), True)
        started.join()
        self.assertIsNone(self.db.get("held"))

    def killed(self, db):
        with self.assertRaisesRegex(redis.ResponseError, "killed by user"):
            db.eval(BUSY, 1, "held", 20000)

    def refusal(self, *words):
        try:
            self.db.execute_command(*words)
            return None
        except redis.RedisError as error:
            return str(error)

    def test_a_script_that_wrote_is_not_killed(self):
        runs = threading.Thread(target=lambda db=self.client(): self.assertEqual(db.eval(BUSY, 1, "held", 1500, "v"), "done"))
        runs.start()
        wait_for(lambda: "UNKILLABLE" in (self.refusal("SCRIPT", "KILL") or ""), "UNKILLABLE")
        runs.join()
        self.assertEqual(self.db.get("held"), "v")
        self.assertIn("NOTBUSY", self.refusal("SCRIPT", "KILL"))


class ScriptCache(ReplicationCase):
    def connections(self, threads):
        server = self.serve({"io-threads-always-active": "yes"}, threads=threads)
        wires = [server.wire() for _ in range(8)]
        for wire in wires:
            self.addCleanup(wire.close)
        return wires

    def cached(self, wires, bodies):
        """Returns the bodies that are cached, which must be the same on all connections."""
        replies = [wire.run("SCRIPT", "EXISTS", *(hashlib.sha1(body.encode()).hexdigest() for body in bodies)) for wire in wires]
        self.assertEqual(replies, [replies[0]] * len(wires))
        return [body for body, exists in zip(bodies, replies[0]) if exists]

    def test_all_connections_keep_the_scripts_that_any_of_them_has_used_last(self):
        bodies = [f"return {n}" for n in range(1000, 1600)]
        for threads in (1, 4):
            wires = self.connections(threads)
            for n, body in enumerate(bodies):
                wires[n % 8].run("EVAL", body, 0)
                self.assertEqual(wires[1].run("EVALSHA", hashlib.sha1(bodies[0].encode()).hexdigest(), 0), 1000)
            self.assertEqual(self.cached(wires, bodies), bodies[:1] + bodies[101:])
            wires[2].run("EVAL", bodies[200], 0)
            wires[3].run("CONFIG", "SET", "maxmemory-scripts", 3 * len(bodies[0]))
            self.assertEqual(self.cached(wires, bodies), [bodies[0], bodies[200], bodies[-1]])


class FunctionsStay(ReplicationCase):
    def test_over_a_restart(self):
        for flags in ({"appendonly": "yes"}, {"appendonly": "yes", "aof-use-rdb-preamble": "no"}, {}):
            with self.subTest(flags=flags):
                name = f"stays-{len(flags)}-{flags.get('aof-use-rdb-preamble', 'yes')}"
                server = self.serve(flags, name=name)
                self.assertEqual(server.ask("FUNCTION", "LOAD", LIBRARY), b"lib")
                self.assertEqual(server.ask("FCALL", "put", 1, "k", "v"), "OK")
                if "appendonly" in flags:
                    server.ask("BGREWRITEAOF")
                    wait_for(lambda: server.info("persistence")["aof_rewrite_in_progress"] == "0", "the log is rewritten")
                else:
                    self.assertEqual(server.ask("SAVE"), "OK")
                server.stop()
                server = self.serve(flags, name=name)
                self.assertEqual((server.ask("FCALL", "one", 0), server.ask("GET", "k")), (1, b"v"))

    def test_between_servers(self):
        for primary, replica in ((None, None), (None, REDIS), (REDIS, None)):
            with self.subTest(primary=primary, replica=replica):
                first = self.serve(**({"path": primary} if primary else {}))
                second = self.serve(**({"path": replica} if replica else {}))
                self.assertEqual(first.ask("FUNCTION", "LOAD", LIBRARY), b"lib")
                self.attach(second, first.port)  # with the copy
                self.assertEqual(second.ask("FCALL_RO", "one", 0), 1)
                self.assertEqual(first.ask("FUNCTION", "LOAD", SECOND), b"two")
                first.ask("MSET", "a", 5, "b", 5)
                self.assertEqual(first.ask("EVAL", PAY, 1, "a", "b", 2), 1)
                wait_for(lambda: second.ask("MGET", "a", "b") == [b"3", b"7"], "the effects")
                self.assertEqual(second.ask("FCALL_RO", "uno", 0), 1)

    def test_redis_cli_fetches_them(self):
        server = self.serve()
        server.ask("FUNCTION", "LOAD", LIBRARY)
        server.ask("SET", "k", "v")
        folder = self.path("fetched")
        os.makedirs(folder)
        subprocess.run(["redis-cli", "-h", HOST, "-p", str(server.port), "--functions-rdb", os.path.join(folder, "dump.rdb")],
                       check=True, stdout=subprocess.DEVNULL, timeout=60)
        other = self.start({"save": ""}, folder=folder)
        self.assertEqual((other.ask("FCALL_RO", "one", 0), other.ask("DBSIZE")), (1, 0))


if __name__ == "__main__":
    unittest.main()
