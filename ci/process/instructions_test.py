"""A command takes about as many instructions with 64 threads as with 4. Callgrind counts those of the thread that serves the client, so
the load of the machine does not matter. scenarios/testbed/tests/thread_cost_test.cc counts what other threads are made to do."""

from callgrind import PATIENCE_S, CallgrindCase

RUNS, ROUNDS = 10, 5
JOB = "local id = redis.call('INCR', KEYS[1]) for i = 1, 5 do redis.call('HSET', ARGV[1] .. i, 'data', id) end"
# name: the commands of one run
ROWS = {
    "GET": [("GET", "k1")],
    "SET": [("SET", "k1", "v")],
    "MGET": [("MGET", *(f"k{i}" for i in range(10)))],
    "MSET": [("MSET", *(word for i in range(10) for word in (f"k{i}", "v")))],
    "a transaction": [("MULTI",), *(("SET", f"k{i}", "v") for i in range(10)), ("EXEC",)],
    "a script with a declared key": [("EVAL", "return redis.call('INCR', KEYS[1])", "1", "counter")],
    "a script that builds key names": [("EVAL", JOB, "1", "counter", "job:")],
    "PUBLISH": [("PUBLISH", "news", "text")],
    "DBSIZE after a new key": [("SET", "new", "v"), ("DBSIZE",), ("DEL", "new")],
    "RANDOMKEY": [("RANDOMKEY",)],
    "SCAN of few keys": [("SCAN", "0", "COUNT", "5")],
    "SUBSCRIBE and UNSUBSCRIBE": [("SUBSCRIBE", "news"), ("UNSUBSCRIBE", "news")],
    "INFO": [("INFO", "keyspace")],
}
# What remains is a flag for each partition, and for INFO a cached report of each thread.
GROWTH_MAX = 1.5
GROWTH_MAX_OF = {"INFO": 5.0}  # jemalloc's statistics grow with the threads too
# What timers can add to a run, on a machine so slow that they fall into every round.
TIMER_INSTRUCTIONS = 12_000


class InstructionsTest(CallgrindCase):
    def measure(self, threads):
        """Returns the instructions for one run of each row: the least of some rounds, since housekeeping falls into a few."""
        server = self.start(threads, {"maxmemory": "1gb", "notify-keyspace-events": "KEA", "io-threads-always-active": "yes"})
        with server.wire(deadline_s=PATIENCE_S) as wire:
            self.count(server, wire, [("SET", f"k{i}", "v") for i in range(20)])
            counts = {name: min(self.count(server, wire, commands * RUNS) for _ in range(ROUNDS)) // RUNS for name, commands in ROWS.items()}
        server.kill()
        return counts

    def test_more_threads_add_few_instructions_to_a_command(self):
        few, many = self.measure(4), self.measure(64)
        for name in ROWS:
            with self.subTest(name):
                limit = few[name] * GROWTH_MAX_OF.get(name, GROWTH_MAX) + TIMER_INSTRUCTIONS
                self.assertLessEqual(many[name], limit, f"with 4 threads: {few[name]}")
