#!/usr/bin/env python3
"""`norn-sim serve`: a simulated cluster on real ports, through the clients that people use, while its nodes fail."""

import json
import logging
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from typing import Any

import redis
from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException

from harness import HOST, ROOT, require_application, wait_for
from node_client_test import NODE, install_client
from wire import Wire

NORN_SIM = os.environ.get("NORN_SIM", os.path.join(ROOT, "build", "release", "norn-sim"))
EXAMPLES = os.path.join(ROOT, "scenarios", "tools", "serve", "examples")
PLUGIN = os.path.join(ROOT, "scenarios", "tools", "serve", "pytest")
# Debian's, which has the packages.
PYTHON = "/usr/bin/python3" if os.path.exists("/usr/bin/python3") else sys.executable
LIMIT_S = 120
# It prints each lost connection with its stack, unless somebody listens.
logging.getLogger("redis.cluster").addHandler(logging.NullHandler())

KINDS = """
import pytest

@pytest.mark.parametrize("_", [pytest.param(0, marks=pytest.mark.norn(kind=kind, zones=3, options={"appendfsync": "always"}))
                               for kind in ("single", "endpoint", "sentinel")])
def test_a_write_outlives_its_primary(norn, _):
    norn.client().set("a", 1)
    norn.order("kill key:a")
    norn.check_writes()
    assert norn.client().get("a") == "1"
    assert norn.client().info()["availability_zone"] in ("a", "b", "c")

def test_idle(norn):
    norn.order("on del drop-reply")

@pytest.mark.norn(kind="single", port=0)
def test_no_write(norn):
    with pytest.raises(AssertionError, match="^no write .* nothing was tested"):
        norn.check_writes()

@pytest.mark.norn("sentinel")
def test_positional(norn):
    pass

def test_the_client_outlives_its_first_node(norn):
    client = norn.client()
    assert client.get_node_from_key("stock").port == norn.ports[0]
    client.incr("stock")
    for order in ("wait settled", "kill key:stock", "wait settled"):
        norn.order(order)
    assert client.incr("stock") == 2
"""


class Serve(unittest.TestCase):
    def start(self, *words: str) -> dict[str, Any]:
        self.process = subprocess.Popen([NORN_SIM, "serve", "--port", "0", "--json", *words], stdout=subprocess.PIPE, text=True)
        self.addCleanup(self.end, self.process)
        line = self.process.stdout.readline()
        self.assertTrue(line, f"norn-sim serve {words} did not come up")
        return json.loads(line)

    def end(self, process: subprocess.Popen) -> None:
        process.terminate()
        process.stdout.close()
        self.assertEqual(process.wait(LIMIT_S), 0)

    def client(self, where: dict[str, Any]) -> RedisCluster:
        return RedisCluster(startup_nodes=[ClusterNode(HOST, port) for port in where["ports"]], decode_responses=True)

    def order(self, where: dict[str, Any], *words: str) -> Any:
        with Wire((HOST, where["control"]), LIMIT_S) as wire:
            return wire.run(*words)

    def test_cluster_client_goes_on_when_a_primary_dies(self) -> None:
        where = self.start()
        client = self.client(where)
        self.assertEqual(sorted(node.port for node in client.get_nodes()), sorted(where["ports"]))
        for number in range(300):
            client.set(f"before:{number}", number)
        self.assertEqual(self.order(where, "wait", "settled"), "OK")
        self.assertEqual(self.order(where, "kill", "key:before:0"), "OK")

        def goes_on() -> bool:
            try:
                return bool(self.client(where).set("before:0", "after"))
            except (redis.RedisError, RedisClusterException):
                return False
        wait_for(goes_on, "a write to the slots of the dead primary")
        client = self.client(where)
        self.assertEqual([client.get(f"before:{number}") for number in range(1, 300)], [str(number) for number in range(1, 300)])
        down = [node["port"] for node in json.loads(self.order(where, "nodes")) if node["state"] == "down"]
        self.assertEqual(len(down), 1)
        with self.assertRaises(ConnectionRefusedError):
            socket.create_connection((HOST, down[0]), 5)
        self.assertEqual(self.order(where, "heal"), "OK")
        self.assertEqual(self.order(where, "wait", "settled"), "OK")
        redis.Redis(HOST, down[0]).ping()
        client.close()

    def test_big_values_and_pipelines_pass_whole(self) -> None:
        where = self.start("--shards", "1", "--replicas", "0")
        self.assertEqual(len(where["ports"]), 1)
        client = redis.Redis(HOST, where["ports"][0])
        value = os.urandom(3_000_000)
        client.set("big", value)
        self.assertEqual(client.get("big"), value)
        with client.pipeline(transaction=False) as pipe:
            for number in range(5000):
                pipe.incrby("n", number)
            self.assertEqual(pipe.execute()[-1], sum(range(5000)))
        client.close()

    def test_ends_when_told_and_with_its_parent(self) -> None:
        for told in (signal.SIGTERM, signal.SIGINT):
            self.start()
            self.process.send_signal(told)
            self.assertEqual(self.process.wait(LIMIT_S), 0)
        script = f"'{NORN_SIM}' serve --port 0 --json --parent & read line; echo"
        with subprocess.Popen(["sh", "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as parent:
            where = json.loads(parent.stdout.readline())
            self.assertTrue(os.path.exists(f"/proc/{where['pid']}"))
            parent.stdin.close()
            parent.wait(LIMIT_S)
            wait_for(lambda: not os.path.exists(f"/proc/{where['pid']}"), "the end of a cluster without a parent")

    def test_taken_port_is_named(self) -> None:
        with socket.create_server((HOST, 0)) as taken:
            port = taken.getsockname()[1]
            done = subprocess.run([NORN_SIM, "serve", "--port", "0", "--control", str(port)], capture_output=True, text=True,
                                  timeout=LIMIT_S, check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn(f"port {port}: Address already in use", done.stderr)

    def test_a_synchronous_shard_forms_with_a_short_node_timeout(self) -> None:
        done = subprocess.run([NORN_SIM, "serve", "--port", "0", "--as", "shard", "--node-timeout-ms", "100", "--set", "target-sync-replicas=1",
                               "--run", "true"], capture_output=True, text=True, timeout=LIMIT_S, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_runs_a_program_and_ends_with_its_exit_code(self) -> None:
        done = subprocess.run([NORN_SIM, "serve", "--port", "0", "--run", 'redis-cli -p "$NORN_PORT" ping; exit 7'],
                              capture_output=True, text=True, timeout=LIMIT_S, check=False)
        self.assertEqual((done.returncode, done.stdout), (7, "PONG\n"), done.stderr)

    def run_example(self, *argv: str, code: int = 0, **more: str) -> str:
        begun = time.monotonic()
        done = subprocess.run(argv, capture_output=True, text=True, timeout=LIMIT_S, check=False, cwd=EXAMPLES,
                              env={**os.environ, "NORN_SIM": NORN_SIM, "PYTHONDONTWRITEBYTECODE": "1", **more})
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return f"{done.stdout}\n{time.monotonic() - begun:.1f} s"

    def run_pytest(self, *words: str, code: int) -> str:
        return self.run_example(PYTHON, "-m", "pytest", "-q", "-p", "no:cacheprovider", "-p", "pytest_norn", *words, code=code,
                                PYTHONPATH=PLUGIN, PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")

    def test_example_for_pytest_catches_the_double_charge_and_no_more(self) -> None:
        said = self.run_pytest("--runxfail", "test_checkout.py", "test_payment.py", code=1)
        self.assertIn("AssertionError: ran 2 times: DECRBY {7}:balance 300", said)
        self.assertIn("1 failed, 4 passed", said)

    def assert_sweep_finds(self, file: str, command: str, error: str) -> str:
        said = self.run_pytest("--norn-sweep", "--norn-faults=drop-reply,drop-request", file, code=1)
        found = re.search(rf"the reply is dropped: {command}(?:\n  .*)+?{error}\n(?:  .*\n)*?  repeat: pytest (.*)", said)
        assert found, said
        self.assertIn(error, self.run_pytest(*shlex.split(found[1]), code=1))
        return said

    def test_the_sweep_finds_the_bug_of_the_lock_and_its_line_repeats_it(self) -> None:
        self.assertNotIn("the request is dropped: SET", self.assert_sweep_finds("test_lock.py", "SET invoice:7 .* NX.*", "assert False"))

    def test_the_sweep_finds_the_bug_of_rq_and_its_line_repeats_it(self) -> None:
        require_application("RQ")
        self.assert_sweep_finds("test_queue.py", "LPOP rq:queue:default", "the job is in no queue")

    def test_the_fault_of_a_sweep_outlasts_a_check_and_forget(self) -> None:
        program = ('order() { redis-cli -e -p $NORN_CONTROL "$@"; }; redis-cli -e -p $NORN_PORT set n 1 && order check && order forget && '
                   '! redis-cli -e -p $NORN_PORT get n')
        self.run_example(NORN_SIM, "serve", "--port", "0", "--as", "single", "--stepped", "--fault", "2:drop-reply", "--run", program, code=0)

    def test_serve_sweeps_any_program(self) -> None:
        def sweep(command: str, code: int) -> str:
            program = f'cli() {{ redis-cli -e -p $NORN_PORT "$@" || redis-cli -e -p $NORN_PORT "$@"; }}; cli {command}; test "$(cli get n)" = 1'
            return self.run_example(NORN_SIM, "serve", "--port", "0", "--as", "single", "--sweep", "--set", "appendfsync=always", "--faults",
                                    "drop-reply,drop-request,kill-before,kill-after,lose-write", "--run", program, code=code)

        self.assertIn("2 commands, 9 runs with a fault: 0 failed", sweep("set n 1", 0))
        said = sweep("incr n", 1)
        self.assertEqual(re.findall("FAILS at (.*)", said), ["command 1, the reply is dropped: incr n"])
        self.assertIn("the same in 1 more: 1:kill-after", said)
        self.assertIn("2", self.run_example(NORN_SIM, *shlex.split(re.findall("repeat: norn-sim (.*)", said)[0]), code=1).split())

    def test_in_stepped_time_a_blocked_client_waits_in_real_time(self) -> None:
        with Wire((HOST, self.start("--stepped", "--as", "single")["ports"][0]), LIMIT_S) as wire:
            begun = time.monotonic()
            self.assertIsNone(wire.run("BLPOP", "jobs", "0.5"))
            self.assertGreater(time.monotonic() - begun, 0.4)

    def test_plugin_gives_each_kind_and_fails_a_test_whose_trap_never_fired(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            with open(os.path.join(folder, "test_kinds.py"), "w", encoding="utf-8") as file:
                file.write(KINDS)
            said = self.run_pytest(folder, code=1)
        self.assertIn("no command fired `on del drop-reply`", said)
        self.assertIn("takes only keywords, such as kind=\"sentinel\"; it got 'sentinel'", said)
        self.assertRegex(said, r"1 failed, 5 passed, .*1 error")

    def test_stepped_time_gives_the_same_run_whatever_the_client_waits(self) -> None:
        reports = set()
        for pause_s in (0, 0.05, 0.2):
            where = self.start("--stepped", "--shards", "1", "--replicas", "3")
            with Wire((HOST, where["ports"][0]), LIMIT_S) as wire:
                for _ in range(3):
                    wire.run("INCR", "n")
                    time.sleep(pause_s)
                self.order(where, "kill", "key:n")
                time.sleep(pause_s)
                self.assertEqual(self.order(where, "wait", "settled"), "OK")
                report = str(self.order(where, "report"))
            for number, port in enumerate(where["ports"]):
                report = report.replace(f" {port}", f" node{number}")
            reports.add(report)
        self.assertEqual(len(reports), 1, reports)
        self.assertRegex(reports.pop(), r"node[123] is primary")

    def test_a_program_whose_trap_never_fired_fails(self) -> None:
        said = self.run_example(NORN_SIM, "serve", "--port", "0", "--as", "single", "--run", 'redis-cli -p "$NORN_CONTROL" on set drop-reply', code=1)
        self.assertIn("OK", said)

    def test_check_decides_the_exit_code_of_a_program(self) -> None:
        for command, code in (("get a", 1), ("incr a", 0)):
            self.run_example(NORN_SIM, "serve", "--port", "0", "--stepped", "--as", "single", "--run",
                             f'redis-cli -p "$NORN_PORT" {command} && redis-cli -e -p "$NORN_CONTROL" check', code=code)

    def test_example_for_node(self) -> None:
        install_client()
        said = self.run_example("node", "--test", "checkout.test.js", NODE_PATH=os.path.join(NODE, "node_modules"))
        self.assertIn(" pass 1\n", said)

    def test_example_for_node_redis(self) -> None:
        install_client()
        said = self.run_example("node", "--test", "checkout_node_redis.test.js", NODE_PATH=os.path.join(NODE, "node_modules"))
        self.assertIn(" pass 1\n", said)


if __name__ == "__main__":
    unittest.main()
