#!/usr/bin/env python3
"""Scripts that use keys which they did not declare take only the partitions that they touch."""

import concurrent.futures
import contextlib
import unittest

import redis

from harness import HOST, ServerCase, wait_for

HOLD_UNDECLARED = "redis.call('get', ARGV[1]) while true do end"
HOLD_DECLARED = "redis.call('get', KEYS[1]) while true do end"
# Reads one key at once, and the other after active expiry has had several rounds past their expiry time.
READ_ACROSS_EXPIRY = """
local first = redis.call('exists', KEYS[1])
local begin = os.clock()
while os.clock() - begin < 0.8 do end
return {first, redis.call('exists', unpack(ARGV))}"""
ADD_JOB = "return redis.call('set', 'job:' .. redis.call('incr', KEYS[1]), ARGV[1])"


class UndeclaredKeys(ServerCase):
    FLAGS = {"busy-reply-threshold": "50"}

    def setUp(self):
        super().setUp()
        self.db = self.client()
        self.pool = concurrent.futures.ThreadPoolExecutor(2)
        self.addCleanup(self.pool.shutdown)

    def client(self):
        db = redis.Redis(HOST, self.server.port, decode_responses=True, socket_timeout=30)
        self.addCleanup(db.close)
        return db

    def is_busy(self, *args):
        try:
            self.db.execute_command(*args)
        except redis.ResponseError as error:
            self.assertIn("BUSY", str(error))
            return True
        return False

    @contextlib.contextmanager
    def endless_script(self, *args):
        """Runs a script that holds the key `held`. Yields keys that are still served, and kills it afterwards."""
        running = self.pool.submit(self.client().eval, *args)
        wait_for(lambda: self.is_busy("GET", "held"), "BUSY")
        try:
            yield [key for key in map(str, range(64)) if not self.is_busy("SET", key, "1")]
        finally:
            self.db.script_kill()
        with self.assertRaisesRegex(redis.ResponseError, "killed by user"):
            running.result()

    def test_commands_on_other_keys_go_on(self):
        before = self.db.info("stats")["serialized_scripts"]
        with self.endless_script(HOLD_UNDECLARED, 0, "held") as free:
            self.assertGreater(len(free), 32)
            self.assertTrue(self.db.ping())
            self.assertEqual(self.db.mget(free), ["1"] * len(free))
            self.assertEqual(self.db.eval("return redis.call('incr', KEYS[1])", 1, free[0]), 2)
            self.assertTrue(self.is_busy("EVAL", "return redis.call('incr', ARGV[1])", 0, free[0]), "one such script at a time")
            self.assertTrue(self.is_busy("FLUSHALL"))
        self.assertEqual(self.db.info("stats")["serialized_scripts"], before + 1)

    def test_a_script_that_has_written_waits_for_a_busy_one(self):
        with self.endless_script(HOLD_DECLARED, 1, "held") as free:
            self.assertTrue(self.is_busy("EVAL", "redis.call('get', ARGV[1]) redis.call('incr', ARGV[2])", 0, "held", free[0]))
            waiting = self.pool.submit(self.client().eval, "redis.call('incr', ARGV[1]) return redis.call('incr', ARGV[2])", 0, free[0], "held")
            wait_for(lambda: self.is_busy("GET", free[0]), "the waiting script to be busy too")
        self.assertEqual(waiting.result(), 1)
        self.assertEqual(self.db.get(free[0]), "2")

    def test_no_key_expires_while_a_script_runs(self):
        others = [f"other:{number}" for number in range(16)]
        seconds, micros = self.db.time()
        with self.db.pipeline(transaction=False) as pipeline:
            pipeline.eval("for _, key in ipairs(ARGV) do redis.call('set', key, 1) end", 0, "first", *others)
            for key in ["first", *others]:
                pipeline.pexpireat(key, seconds * 1000 + micros // 1000 + 300)
            pipeline.execute()
        self.db.function_load(f"#!lua name=lib\nredis.register_function('read', function(KEYS, ARGV) {READ_ACROSS_EXPIRY} end)", replace=True)
        self.assertIn(self.db.fcall("read", 1, "first", *others), ([1, 16], [0, 0]))
        wait_for(lambda: self.db.dbsize() == 0, "active expiry to go on")

    def test_maxmemory_holds_although_the_declared_key_does_not_grow(self):
        self.addCleanup(self.db.config_set, "maxmemory", 0)
        self.db.config_set("maxmemory", self.db.info("memory")["used_memory"] + (8 << 20))
        with self.assertRaisesRegex(redis.ResponseError, "OOM|maxmemory"):
            for _ in range(200):
                self.db.eval(ADD_JOB, 1, "id", "x" * 100_000)


if __name__ == "__main__":
    unittest.main()
