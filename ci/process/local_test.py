"""elastic-provider local: one command runs a cluster, which grows, shrinks, stops and starts again."""

import contextlib
import http.client
import os
import re
import shlex
import signal
import stat
import subprocess
import threading
import time
import unittest

from harness import HOST, NORN, ROOT, free_port, wait_for
from local_cluster import WITHIN_S, LocalCase, is_running, listening_addresses
from wire import Wire

LOOPBACK = "0100007F"


def write_keys(parent, prefix, count):
    with parent.wire() as wire:
        assert all(wire.run("SET", f"{prefix}{i}", i) == "OK" for i in range(count))


def page_of(port, path):
    with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=20)) as connection:
        connection.request("GET", path)
        return connection.getresponse().read().decode().splitlines()


class PlainClient(threading.Thread):
    """Writes and reads on one connection, and remembers all that it has written."""

    def __init__(self, parent):
        super().__init__()
        self.wire, self.ends = parent.wire(), threading.Event()
        self.written, self.longest_s, self.failure = 0, 0.0, None

    def timed(self, *args):
        began = time.monotonic()
        reply = self.wire.run(*args)
        self.longest_s = max(self.longest_s, time.monotonic() - began)
        return reply

    def run(self):
        try:
            while not self.ends.wait(0.005):
                number, earlier = self.written, self.written // 2
                replies = [self.timed("SET", f"plain{number}", str(number)), self.timed("GET", f"plain{earlier}"), self.timed("INCR", "count")]
                assert replies == ["OK", str(earlier).encode(), number + 1], replies
                self.written += 1
        except Exception as failure:  # the test reports it
            self.failure = failure

    def finish(self):
        self.ends.set()
        self.join()
        self.wire.close()


class LocalClusterTest(LocalCase):
    def assert_keys(self, parent, prefix, count):
        self.assertEqual(parent.ask("MGET", *(f"{prefix}{i}" for i in range(count))), [str(i).encode() for i in range(count)])

    def test_the_example_of_the_manual(self):
        with open(os.path.join(ROOT, "server", "manual", "elastic.md"), encoding="utf-8") as page:
            block = re.search(r"^    norn-server .*--elastic-provider local.*\n(?:    .*\n)*", page.read(), re.M).group(0)
        port = str(free_port())
        first, *others = block.replace("6379", port).splitlines()
        words = shlex.split(first.replace("--logfile norn.log", ""))[1:-1]  # the harness reads the log from standard output
        parent = self.start({name[2:]: value for name, value in zip(words[::2], words[1::2])})
        said = ""
        for line in others:
            said += subprocess.run(["bash", "-c", line], capture_output=True, text=True, timeout=WITHIN_S, check=True).stdout
        self.assertNotRegex(said, "ERR|CLUSTERDOWN")
        self.assertIn("shards_most:8", said)
        self.assertEqual(parent.ask("GET", "greeting"), b"hello")
        parent.await_rest(1)
        nodes = parent.nodes()
        self.assertEqual(len(nodes), 3)  # primary, replica and witness
        for pid in [parent.pid] + [pid for pid, _ in nodes.values()]:
            self.assertEqual({host for host, _ in listening_addresses(pid)}, {LOOPBACK})
        self.assertEqual(stat.S_IMODE(os.stat(os.path.join(parent.data, "cluster.secret")).st_mode), 0o600)
        self.assertRegex(parent.log(), r"node-\d+: Elastic: ")
        self.assertEqual(parent.stop(), 0, parent.last_words)
        self.assertEqual([name for name, (pid, _) in nodes.items() if is_running(pid)], [])

    def test_it_has_its_data_after_a_stop_and_after_a_kill(self):
        flags = {"elastic-shards": "2..2", "elastic-replicas": "1"}
        parent = self.start(flags)
        parent.await_rest(2)
        write_keys(parent, "first", 200)
        second = subprocess.run(parent.argv, cwd=self.folder, capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(second.returncode, 1)
        self.assertIn("already runs the cluster", second.stderr)
        self.assertEqual(parent.stop(), 0, parent.last_words)

        parent = self.start(flags)
        self.assert_keys(parent, "first", 200)
        parent.await_rest(2)
        write_keys(parent, "second", 200)
        orphans = parent.nodes()
        parent.kill()

        parent = self.start(flags)
        self.assertEqual([name for name, (pid, _) in orphans.items() if is_running(pid)], [])
        self.assert_keys(parent, "first", 200)
        self.assert_keys(parent, "second", 200)
        self.assertEqual(parent.ask("DBSIZE"), 400)

    def test_a_plain_client_notices_neither_growing_nor_shrinking(self):
        # The data fits one node, so no write fails however late the growth is. It is above the mark of three.
        parent = self.start({"elastic-shards": "1..4", "elastic-replicas": "0", "maxmemory": "64mb", "elastic-grow-memory": "10",
                             "elastic-grow-busy": "100", "elastic-shrink-after": "1"})
        client = PlainClient(parent)
        client.start()
        self.addCleanup(client.finish)
        fills = [f"fill{i}" for i in range(3000)]
        with parent.wire() as wire:
            for key in fills:
                self.assertEqual(wire.run("SET", key, "x" * 8000), "OK")
            wait_for(lambda: parent.status().get("shards") == "4", "4 shards", WITHIN_S)
            self.assertEqual(wire.run("EXISTS", *fills), len(fills))
            units = wire.run("ACL", "USAGE", "default")[1][1]
            self.assertEqual(wire.run("DEL", *fills), len(fills))
        rest = parent.await_rest(1)
        client.finish()
        self.assertIsNone(client.failure)
        self.assert_keys(parent, "plain", client.written)
        self.assertEqual(parent.ask("DBSIZE"), client.written + 1)
        print(f"\n1 to 4 shards and back: {3 * client.written} commands, the longest wait {client.longest_s:.3f} s (aim: 0.25 s)")
        wait_for(lambda: len(parent.node_folders()) == len(parent.nodes()) == int(rest["nodes"]) == 1, "released nodes are gone")
        self.assertGreater(parent.ask("ACL", "USAGE", "default")[1][1], units)

    def test_nodes_get_the_options_and_come_back(self):
        metrics = free_port()
        parent = self.start({"elastic-shards": "1..2", "elastic-replicas": "0", "metrics-port": str(metrics)}, password="old secret",
                            config='requirepass "old secret"\nappendonly yes\nappendfsync always\nmaxmemory-policy allkeys-lfu\n')
        write_keys(parent, "key", 20)
        pid, port = parent.nodes()["node-0"]
        for name in ("cmdline", "environ"):
            with open(f"/proc/{pid}/{name}", "rb") as shown:
                self.assertNotIn(b"old secret", shown.read())
        with Wire((HOST, port), 20) as node:
            self.assertTrue(node.raw("DBSIZE").startswith(b"-NOAUTH"))
            node.run("AUTH", "old secret")
            self.assertEqual(node.run("CONFIG", "GET", "maxmemory-policy")[1], b"allkeys-lfu")

        os.kill(pid, signal.SIGKILL)
        wait_for(lambda: parent.nodes().get("node-0", (pid,))[0] != pid, "node-0 runs again")
        self.assertIn("node-0 was killed by signal 9", parent.log())
        self.assert_keys(parent, "key", 20)

        self.assertEqual(parent.ask("CONFIG", "SET", "requirepass", "new secret"), "OK")
        parent.password = "new secret"
        self.assertEqual(parent.ask("CLUSTER", "ELASTIC", "SHARDS", "2..2"), "OK")
        _, port = wait_for(lambda: parent.nodes().get("node-1"), "node-1 is started")
        wait_for(lambda: (LOOPBACK, port) in listening_addresses(parent.nodes()["node-1"][0]), "node-1 listens")
        with Wire((HOST, port), 20) as node:
            self.assertTrue(node.raw("AUTH", "old secret").startswith(b"-WRONGPASS"))
        parent.await_rest(2)
        wait_for(lambda: page_of(metrics, "/ready") == ["ready"], "/ready")
        wanted = {"norn_local_nodes_running 2", "norn_local_node_restarts_total 1", "norn_elastic_shards 2", "norn_elastic_controller 1",
                  "norn_elastic_provider_failing 0"}
        wait_for(lambda: wanted <= set(page_of(metrics, "/metrics")), f"the metrics {wanted}")

    def test_refusals_name_their_cause(self):
        os.mkdir(os.path.join(self.folder, "used"))
        with open(os.path.join(self.folder, "used", "dump.rdb"), "wb"):
            pass
        usual = [NORN, "--bind", HOST, "--elastic-provider", "local", "--elastic-shards", "1..2", "--endpoint-port", str(free_port())]
        for flags, cause in ((["--dir", "used"], "data of another server"), (["--endpoint-port", "0"], "needs endpoint-port"),
                             (["--unixsocket", "socket"], "does not take unixsocket")):
            with self.subTest(cause):
                done = subprocess.run(usual + flags, cwd=self.folder, capture_output=True, text=True, timeout=60, check=False)
                self.assertEqual(done.returncode, 1)
                self.assertIn(cause, done.stderr)


if __name__ == "__main__":
    unittest.main()
