"""norn-server --status: its ways in, its page in a browser, and its bundle. Screenshots go to build/ci/status."""

import http.client
import os
import pathlib
import re
import shutil
import subprocess
import time
import unittest

from browser import Browser
from certificates import Certificates
from cluster import REDIS, free_node_port
from harness import HOST, NORN, ROOT, free_port, wait_for
from references_test import undocumented_members
from statuses import StatusCase, address, codes, run_status

NORN_SIM = os.environ.get("NORN_SIM", os.path.join(ROOT, "build", "release", "norn-sim"))
SCREENSHOTS = os.path.join(ROOT, "build", "ci", "status")


class Status(StatusCase):
    def test_one_server_with_a_password_and_tls(self):
        certificates = Certificates(self.path())
        certificates.make("node")
        flags = {**certificates.flags("node", free_node_port()), "requirepass": "a-password"}
        server = self.start(flags)
        self.assertIn("wants a password", self.status(address(server))["summary"])
        self.assertEqual(self.status(address(server), "--requirepass", "a-password")["summary"], "the server serves.")
        words = [word for name, value in flags.items() for word in ("--" + name, value)]
        self.assertEqual(self.status(f"{HOST}:{flags['tls-port']}", *words, "--tls-cluster", "yes")["verdict"], "healthy")
        server.stop()
        self.assertEqual(self.status(address(server))["verdict"], "unreachable")
        self.assertIn("usage:", run_status(f"{HOST}:{server.port + 65536}").stderr)
        for wrong in (["--web"], ["--web", "70000"], ["--no-such-option", "1"]):
            self.assertEqual(run_status(address(server), *wrong).returncode, 2)

    def test_failovers_through_an_endpoint_and_the_schema(self):
        primary, replica, witness = self.shard()
        self.fail_over(witness)
        self.await_status(witness, lambda status: status["failovers"] and status["verdict"] == "healthy")
        replica.suspend()
        self.addCleanup(replica.kill)
        self.await_status(witness, lambda status: len(status["failovers"]) == 2 and codes(status) == ["silent"])
        status = self.status(f"{HOST}:{self.flags[witness.port]['endpoint-port']}")
        self.assertEqual([(one["to"], one["cause"]) for one in status["failovers"]], [(address(primary), "silent"), (address(replica), "planned")])
        self.assertGreater(status["failovers"][0]["duration_ms"], 700)
        self.assertEqual([(node["role"], node["state"]) for node in status["nodes"]], [("primary", "up"), ("replica", "silent"), ("witness", "up")])
        self.assertEqual(undocumented_members("norn-server --status", status), [])
        self.assertIn("Sentinel", self.status(f"{HOST}:{self.sentinel_port(witness)}")["summary"])

    def test_nodes_of_redis_appear(self):
        servers = [self.node(REDIS), self.node(REDIS), self.node()]
        self.create(servers, 0)
        status = self.await_status(servers[0], lambda status: status["verdict"] == "healthy")
        self.assertEqual([node["version"].split()[0] for node in status["nodes"]], ["redis", "redis", "norn"])
        self.assertEqual(status["votes"], {"total": 3, "needed": 2, "reachable": 3, "rules": "valkey", "estimated": False})
        servers[2].kill()
        self.assertEqual(self.await_status(servers[0], lambda status: "no-copy" in codes(status))["votes"]["reachable"], 2)

    def test_a_bundle_explains_a_failover_and_has_no_secret_or_value(self):
        servers = self.zoned(1, {"cluster-secret": "PRIVATE-secret-of-the-cluster", "sentinel-password": "PRIVATE"})
        servers[0].ask("SET", "b", "PRIVATE")
        servers[0].ask("EVAL", "redis.log(redis.LOG_WARNING, redis.call('GET', KEYS[1]))", "1", "b")
        self.assertIn("PRIVATE", servers[0].log())
        # A kill resets a connection that has unread input. Then only a replica that has just heard the stream is known to have all of it.
        written_at = time.monotonic()
        self.assertEqual(servers[1].ask("SET", "c", "PRIVATE"), "OK")
        servers[1].kill()
        status = self.await_status(servers[0], lambda status: status["failovers"] and codes(status) == ["silent"])
        self.assertEqual(status["failovers"][0]["cause"], "process-ended")
        heard = re.compile(r"stream was last heard (\d+) milliseconds ago")
        heard_ms, = wait_for(lambda: heard.findall("".join(server.log() for server in servers[3:])), "the successor logs its term")
        self.assertLessEqual(int(heard_ms), 1000 * (time.monotonic() - written_at))
        bundle = self.path("bundle")
        self.assertEqual(run_status(address(servers[0]), "--bundle", bundle).returncode, 1)
        files = [path for path in pathlib.Path(bundle).rglob("*") if path.is_file()]
        self.assertEqual([sum(path.suffix == suffix for path in files) for suffix in (".rec", ".log")], [5, 5])
        self.assertEqual([path for path in files if b"PRIVATE" in path.read_bytes()], [])
        for words, said in ((["explain"], "SERVED: Slots 5461-10922"), (["whatif", "--seeds", "1..1", "--no-advice", "--faults", "zone", "--"], "2000")):
            done = subprocess.run([NORN_SIM, *words, bundle], capture_output=True, text=True, timeout=120, check=False)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertIn(said, done.stdout)
        self.assertIn("is not empty", run_status(address(servers[0]), "--bundle", bundle).stderr)

    def test_whatif_plays_the_witness_of_a_bundle(self) -> None:
        witness = self.shard()[2]
        self.await_status(witness, lambda status: status["verdict"] == "healthy")
        bundle = self.path("bundle")
        run_status(address(witness), "--bundle", bundle)
        words = ["--seeds", "1..1", "--no-advice", "--faults", "kill", "--writes-per-second", "25", "--max-outage", "2s"]
        done = subprocess.run([NORN_SIM, "whatif", bundle, *words], capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("3 nodes (with 1 witness) in 1 shard", done.stdout)
        self.assertNotIn("ASSUMED to be the shard's witness", done.stdout)

    def test_only_an_admin_gets_records_and_only_recordings(self):
        server = self.node()
        self.assertEqual(str(server.ask("NODERECORDS", "READ", "../nodes.conf", "0")), "ERR syntax error")
        server.ask("ACL", "SETUSER", "viewer", "on", ">pw", "+@all", "-@admin")
        done = run_status(address(server), "--primaryuser", "viewer", "--primaryauth", "pw", "--bundle", self.path("bundle"))
        self.assertIn("16384 slots have no owner", done.stdout)
        self.assertIn("NOPERM", done.stderr)
        self.assertEqual([path.name for path in pathlib.Path(self.path("bundle", "nodes")).glob("*/*")], ["info.txt"])

    # reason: Chromium is an optional package. owner: net/tools/status
    @unittest.skipUnless(shutil.which("chromium"), "needs chromium")
    def test_the_page_follows_the_failover_of_the_node_that_it_was_given(self):
        servers = self.zoned(1, {"cluster-replica-no-failover": "yes"})
        port = free_port()
        output = self.run_beside("web", [NORN, "--status", address(servers[0]), "--web", str(port)])
        wait_for(lambda: os.path.getsize(output), "it listens")
        for method, host, code in (("GET", "localhost:1", 200), ("GET", "127.0.0.1.example", 403), ("POST", HOST, 405)):
            connection = http.client.HTTPConnection(HOST, port, timeout=20)
            connection.request(method, "/", headers={"Host": host})
            with connection.getresponse() as response:
                self.assertEqual(response.status, code)
        browser = Browser(f"http://{HOST}:{port}/", self.path("profile"))
        self.addCleanup(browser.close)
        os.makedirs(SCREENSHOTS, exist_ok=True)

        def shows(verdict, words):
            wait_for(lambda: browser.text("#verdict b") == verdict and words in browser.text("main"), f"the page says {verdict}", 60)
            browser.screenshot(os.path.join(SCREENSHOTS, verdict + ".png"))
        shows("healthy", "9 of 9 reachable")
        self.assertEqual(browser.evaluate("document.querySelectorAll('.tile.ok').length"), 6)
        servers[0].kill()
        shows("down", "CLUSTER FAILOVER FORCE")
        for server in servers[1:]:
            server.ask("CONFIG", "SET", "cluster-replica-no-failover", "no")
        shows("degraded", f"replaced {address(servers[0])}")
        self.assertTrue(browser.evaluate("performance.getEntriesByType('resource').every(one => one.name.startsWith(origin))"))


if __name__ == "__main__":
    unittest.main()
