"""norn-server --status: its ways in, its page in a browser, and its bundle. Screenshots go to build/ci/status."""

import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import socket
import socketserver
import subprocess
import threading
import time
import unittest

from browser import Browser
from certificates import Certificates
from cluster import REDIS, free_node_port
from harness import HOST, NORN, ROOT, free_port, wait_for
from link import Link
from references_test import undocumented_members
from statuses import StatusCase, address, codes, run_status

NORN_SIM = os.environ.get("NORN_SIM", os.path.join(ROOT, "build", "release", "norn-sim"))
SCREENSHOTS = os.path.join(ROOT, "build", "ci", "status")


class InfoServer(socketserver.ThreadingTCPServer):
    """Answers INFO with the fields that `info(arguments)` returns, or not at all for None. It knows no other command."""

    daemon_threads = True

    def __init__(self, info):
        super().__init__((HOST, 0), socketserver.StreamRequestHandler)
        self.info, self.port = info, self.server_address[1]
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, client_address):
        with request.makefile("rb") as lines, contextlib.suppress(OSError):
            while head := lines.readline():
                words = [lines.readline().decode().strip() for _ in range(2 * int(head[1:]))][1::2]
                if words[0] != "INFO":
                    request.sendall(b"-ERR unknown command\r\n")
                elif (fields := self.info(words[1:])) is not None:
                    text = "".join(f"{field}\r\n" for field in ["cluster_enabled:0", "master_replid:1", *fields.split()])
                    request.sendall(f"${len(text)}\r\n{text}\r\n".encode())


class Lag(StatusCase):
    def replica_behind(self, primary_delay_s, answers_again):
        def primary_info(arguments):
            time.sleep(0 if arguments else primary_delay_s)
            return "role:master master_repl_offset:9"
        primary = InfoServer(primary_info)
        fields = f"role:slave master_host:{HOST} master_port:{primary.port} master_link_status:up slave_repl_offset:5"
        replica = InfoServer(lambda arguments: fields if answers_again or arguments != ["replication"] else None)
        for server in (primary, replica):
            self.addCleanup(server.server_close)
            self.addCleanup(server.shutdown)
        return replica

    def test_a_replica_that_stops_answering_is_still_behind(self):
        self.await_status(self.replica_behind(0, answers_again=False), lambda status: "replica-lag" in codes(status))

    def test_a_replica_that_was_watched_only_briefly_is_not_lagging(self):
        self.assertNotIn("replica-lag", codes(self.status(address(self.replica_behind(1.7, answers_again=True)))))


class Snapshots(StatusCase):
    def test_a_failed_first_save_is_no_snapshot(self):
        for saved_at, age_s in ((900, None), (970, 30)):
            fields = f"role:master server_time_usec:1000000000 uptime_in_seconds:100 rdb_saves:2 rdb_last_bgsave_status:err rdb_last_save_time:{saved_at}"
            server = InfoServer(lambda _, fields=fields: fields)
            self.addCleanup(server.server_close)
            self.addCleanup(server.shutdown)
            self.assertEqual(self.status(address(server))["nodes"][0]["snapshot_age_s"], age_s)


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
        self.assertIn("no valid port", run_status(f"{HOST}:{server.port + 65536}").stderr)
        for wrong in (["--web"], ["--web", "70000"], ["--no-such-option", "1"]):
            self.assertEqual(run_status(address(server), *wrong).returncode, 2)

    def test_a_certificate_in_its_last_week_is_not_healthy(self):
        certificates = Certificates(self.path())
        certificates.make("node", days=2)
        status = self.status(address(self.start(certificates.flags("node", free_node_port()))))
        self.assertEqual((status["verdict"], codes(status)), ("degraded", ["certificate"]))

    def test_a_node_at_maxclients_is_named_for_that(self):
        primary = self.node(flags={"cluster-enabled": "no", "maxclients": "8"})
        replica = self.node(flags={"cluster-enabled": "no", "replicaof": f"{HOST} {primary.port}"})
        self.await_status(replica, lambda status: status["verdict"] == "healthy")

        def is_named_after_one_more_client():
            client = socket.create_connection((HOST, primary.port))
            self.addCleanup(client.close)
            return "it has reached maxclients" in self.status(address(primary))["summary"]
        wait_for(is_named_after_one_more_client, "the primary refuses the tool")
        self.await_status(replica, lambda status: codes(status) == ["clients-full"])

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

    def test_explain_repeats_the_diagnosis_of_a_bundle(self):
        primary, replica, witness = self.shard()
        primary.kill()
        witness.kill()
        problem = self.await_status(replica, lambda status: any("TAKEOVER" in line for line in status["problems"][0]["commands"]))["problems"][0]
        run_status(address(replica), "--bundle", self.path("bundle"))
        done = subprocess.run([NORN_SIM, "explain", self.path("bundle"), "--json"], capture_output=True, text=True, timeout=120, check=True)
        advised, = [episode for episode in json.loads(done.stdout)["episodes"] if episode["steps"]]
        self.assertEqual((advised["state"], advised["causes"]), ("down", [problem["text"]]))
        self.assertEqual([step["command"] or "" for step in advised["steps"]], ["\n".join(step["commands"]) for step in problem["steps"]])

    def test_settings_that_differ_are_a_note_and_decide_what_can_be_lost(self):
        primary, replica, _ = self.shard({"target-sync-replicas": "1", "appendonly": "yes", "appendfsync": "always"})
        status = self.await_status(primary, lambda status: not status["problems"])
        self.assertEqual([" can lose no acknowledged write" in line for line in status["exposure"]], [True, True])
        primary.ask("CONFIG", "SET", "appendfsync", "everysec")
        status = self.await_status(primary, lambda status: codes(status) == ["settings-differ"])
        self.assertEqual(status["verdict"], "healthy")
        self.assertIn(f'appendfsync is "always" on {address(replica)}, and "everysec" on {address(primary)}', status["problems"][0]["text"])
        self.assertIn("if the power fails", status["exposure"][0])

    def test_a_replica_that_stays_behind_is_degraded_until_it_catches_up(self):
        primary = self.node(flags={"cluster-enabled": "no"})
        link = Link(primary.port)
        self.addCleanup(link.close)
        self.node(flags={"cluster-enabled": "no", "replicaof": f"{HOST} {link.port}"})
        self.await_status(primary, lambda status: len(status["nodes"]) == 2 and status["verdict"] == "healthy")
        link.hold("replies")
        primary.ask("SET", "k", "1")
        problems = self.await_status(primary, lambda status: "replica-lag" in codes(status))["problems"]
        self.assertEqual([one["severity"] for one in problems if one["code"] == "replica-lag"], ["degraded"])
        link.release()
        self.await_status(primary, lambda status: status["verdict"] == "healthy")

    def test_values_on_ssd_are_shown_and_a_replica_without_a_tier_is_named(self):
        os.mkdir(self.path("tier"))
        primary = self.node(flags={"cluster-enabled": "no", "tier-dir": self.path("tier"), "tier-size": "16mb", "debug-tier-interval": "0"})
        self.node(flags={"cluster-enabled": "no", "replicaof": f"{HOST} {primary.port}"})
        primary.ask("SET", "k", "v" * 4000)
        status = self.await_status(primary, lambda status: codes(status) == ["tier-differs"] and status["nodes"][0]["tier_cold_values"] == 1)
        self.assertEqual([node["tier_size"] for node in status["nodes"]], [16 << 20, None])
        self.assertIn(f"Values on SSD\n  {address(primary)}: 1 value in", run_status(address(primary)).stdout)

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

    # reason: Chromium is an optional package. owner: net/status/tool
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
