"""A command takes about as many instructions with 64 threads as with 4. Callgrind counts those of the thread that serves the client, so
the load of the machine does not matter. scenarios/testbed/tests/thread_cost_test.cc counts what other threads are made to do."""

import glob
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import unittest

from harness import NORN, READY, Server, is_norn, wait_for
from wire import encode

RUNS, ROUNDS = 10, 5
PATIENCE_S = 300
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


def has_sanitizer():
    symbols = subprocess.run(["nm", "-D", NORN], capture_output=True, text=True, check=False).stdout
    return "__asan_init" in symbols or "__tsan_init" in symbols


# reason: it counts with valgrind, in norn's own symbols; owner: ci
@unittest.skipUnless(is_norn() and shutil.which("valgrind"), "needs norn-server and valgrind")
class InstructionsTest(unittest.TestCase):
    def setUp(self):
        if has_sanitizer():
            # reason: both replace the allocator; owner: ci
            self.skipTest("a sanitizer does not run under valgrind")
        self.folder = tempfile.mkdtemp(prefix="norn-process-")
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        # Valgrind would spend seconds on the debug information.
        self.program = os.path.join(self.folder, "program")
        subprocess.run(["objcopy", "--strip-debug", NORN, self.program], check=True)

    def start(self, threads):
        """Each ECHO makes callgrind write a file with the instructions since the last."""
        path = os.path.join(self.folder, str(threads), "norn-server")
        os.mkdir(os.path.dirname(path))
        callgrind = ["valgrind", "-q", "--tool=callgrind", "--separate-threads=yes", "--dump-line=no", "--dump-before=*handlers::Echo(*",
                     f"--callgrind-out-file={path}.counts", "--vgdb=no", self.program]  # a kill would leave vgdb's pipes in /tmp
        with open(path, "w", encoding="utf-8") as script:
            script.write(f'#!/bin/sh\nexec {shlex.join(callgrind)} "$@"\n')
        os.chmod(path, 0o755)
        server = Server({"maxmemory": "1gb", "appendonly": "yes", "notify-keyspace-events": "KEA", "save": "", "hz": "1",
                         "event-loop": "epoll", "io-threads-always-active": "yes"}, path=path, threads=threads, wait=False)
        self.addCleanup(server.kill)
        wait_for(lambda: READY in server.log() or not server.alive(), "the server starts under valgrind", PATIENCE_S)
        self.assertTrue(server.alive(), server.log())
        return server

    def play(self, wire, commands):
        wire.send(b"".join(encode(command) for command in [*commands, ("ECHO", "end")]))
        for command in commands:
            self.assertFalse(wire.read_raw().startswith(b"-"), command)
        self.assertEqual(wire.read_raw(), b"$3\r\nend\r\n")

    def count(self, server, wire, commands):
        self.play(wire, commands)
        (name,) = glob.glob(f"{server.path}.counts.*-*")
        with open(name, encoding="utf-8") as counts:
            total = int(re.search(r"^(?:summary|totals): (\d+)", counts.read(), re.M).group(1))
        os.remove(name)
        return total

    def measure(self, threads):
        """Returns the instructions for one run of each row: the least of some rounds, since housekeeping falls into a few."""
        server = self.start(threads)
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
