#!/usr/bin/env python3
"""What a start says and does: its first clients, the warnings in its log, files that are not what they should be, what its supervisor is told."""

import contextlib
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import unittest

from harness import HOST, NORN, Server, free_port, wait_for
from wire import ClosedError, ErrorReply, Wire


def first_reply(server: Server, *words: str) -> object:
    """The reply to a client that connects as soon as it can."""
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        try:
            with Wire((HOST, server.port), 60) as wire:
                return wire.run(*words)
        except ConnectionRefusedError:
            continue
    raise AssertionError("no connection")


class FirstClients(unittest.TestCase):
    def test_a_server_without_data_serves_whoever_comes_first(self) -> None:
        for attempt in range(10):
            with self.subTest(attempt), Server(wait=False) as server:
                self.assertEqual(first_reply(server, "SET", "a", "b"), "OK")

    def test_a_cluster_node_too(self) -> None:
        with Server({"cluster-enabled": "yes", "cluster-port": str(free_port())}, wait=False) as server:
            self.assertIn(b"cluster_state:", first_reply(server, "CLUSTER", "INFO"))
            self.assertIn("CLUSTERDOWN", str(server.ask("SET", "a", "b")))

    def test_data_that_takes_longer_is_announced(self) -> None:
        with Server({"enable-debug-command": "yes"}) as server, server.wire(60) as wire:
            wire.run("DEBUG", "POPULATE", "2000000", "key", "100")
            self.assertEqual(wire.run("SAVE"), "OK")
            folder = tempfile.mkdtemp(prefix="norn-start-")
            self.addCleanup(shutil.rmtree, folder, ignore_errors=True)
            shutil.copy(os.path.join(server.folder, "dump.rdb"), folder)
        with Server(wait=False, folder=folder) as again:
            reply = first_reply(again, "GET", "key:1")
            self.assertIsInstance(reply, ErrorReply)
            self.assertIn("LOADING", str(reply))
            again.wait_ready()
            self.assertIn("Done loading RDB, keys loaded: 2000000, keys expired: 0.", again.log())


class Order(unittest.TestCase):
    def test_scan_has_one_order_where_the_seed_is_given(self) -> None:
        seen = []
        for seed in ("north", "north", "south"):
            with Server({"hash-seed": seed}) as server, server.wire() as wire:
                wire.run("MSET", *[word for i in range(200) for word in (f"key:{i}", "v")])
                seen.append(wire.run("SCAN", "0", "COUNT", "1000")[1])
        self.assertEqual(len(seen[0]), 200)
        self.assertEqual(seen[0], seen[1])
        self.assertNotEqual(seen[0], seen[2])


class Warnings(unittest.TestCase):
    def test_values_that_cannot_be_meant(self) -> None:
        with open("/proc/sys/net/core/somaxconn", encoding="ascii") as handle:
            most = int(handle.read())
        with Server({"maxmemory": "512", "tcp-backlog": str(most + 1)}) as server:
            self.assertIn("maxmemory value that is less than 1MB (current value is 512 bytes)", server.log())
            self.assertIn(f"TCP backlog setting of {most + 1} cannot be enforced", server.log())
        with Server() as server:
            self.assertNotIn("WARNING", server.log())

    def test_maxmemory_below_what_is_in_use(self) -> None:
        with Server() as server, server.wire() as wire:
            wire.run("SET", "a", "x" * 3_000_000)
            self.assertEqual(wire.run("CONFIG", "SET", "maxmemory", "100mb"), "OK")
            self.assertNotIn("smaller than the current memory usage", server.log())
            self.assertEqual(wire.run("CONFIG", "SET", "maxmemory", "2mb"), "OK")
            wait_for(lambda: "maxmemory value set via CONFIG SET (2097152) is smaller" in server.log(), "a warning")

    def test_a_server_that_is_open_to_all(self) -> None:
        warning = "protected-mode is off and the default user has no password"
        with Server({"protected-mode": "no"}) as server:
            self.assertNotIn(warning, server.log())

    def test_databases_in_a_cluster(self) -> None:
        with Server({"cluster-enabled": "yes", "cluster-port": str(free_port()), "databases": "16"}) as server:
            self.assertIn("databases is 16, and 1 is used", server.log())

    def test_a_score_that_the_kernel_refuses_is_no_reason_not_to_serve(self) -> None:
        def give_up_root() -> None:
            if os.getuid() == 0:
                os.setgid(65534)
                os.setuid(65534)
        folder = tempfile.mkdtemp(prefix="norn-start-")
        self.addCleanup(shutil.rmtree, folder, ignore_errors=True)
        os.chmod(folder, 0o777)
        binary = os.path.join(folder, "norn-server")  # the tree may be closed to others
        shutil.copy(NORN, binary)
        port = free_port()
        with subprocess.Popen([binary, "--port", str(port), "--bind", HOST, "--dir", folder, "--logfile", folder + "/log", "--save", "",
                               "--oom-score-adj", "absolute", "--oom-score-adj-values", "-500", "200", "800"],
                              preexec_fn=give_up_root) as process:
            try:
                def serves() -> bool:
                    self.assertIsNone(process.poll())
                    return os.path.exists(folder + "/log") and "Ready to accept" in open(folder + "/log", encoding="utf-8").read()
                wait_for(serves, "the server serves", 60)
                with open(folder + "/log", encoding="utf-8") as log:
                    self.assertIn("oom-score-adj has no effect: ", log.read())
            finally:
                process.terminate()


class Files(unittest.TestCase):
    def refused(self, name: str, *flags: str) -> str:
        """What a server says that finds a folder in the place of that file."""
        with tempfile.TemporaryDirectory(prefix="norn-start-") as folder:
            os.makedirs(os.path.join(folder, name))
            done = subprocess.run([NORN, "--port", str(free_port()), "--bind", HOST, "--dir", folder, *flags], capture_output=True,
                                  text=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
            return done.stdout + done.stderr

    def test_a_port_serves_one_protocol(self) -> None:
        port = str(free_port())
        self.assertIn("port and tls-port must differ", self.refused("unused", "--port", port, "--tls-port", port))
        self.assertIn("cluster-port must differ", self.refused("unused", "--port", port, "--cluster-enabled", "yes", "--cluster-port", port))

    def test_a_folder_in_the_place_of_a_file_stops_the_start(self) -> None:
        self.assertIn("dump.rdb", self.refused("dump.rdb"))
        self.assertIn("appendonly.aof.manifest", self.refused("appendonlydir/appendonly.aof.manifest", "--appendonly", "yes"))
        self.assertIn("nodes.conf", self.refused("nodes.conf", "--cluster-enabled", "yes", "--cluster-port", str(free_port())))
        self.assertIn("users.acl", self.refused("users.acl", "--aclfile", "users.acl"))

    def test_a_start_that_fails_ends_with_its_reason_while_clients_wait(self) -> None:
        with tempfile.TemporaryDirectory(prefix="norn-start-") as folder:
            with Server(folder=folder) as server:
                for part in range(40):
                    server.ask("MSET", *(word for i in range(500) for word in (f"key{part}.{i}", "v")))
                server.ask("SAVE")
            snapshot = os.path.join(folder, "dump.rdb")
            os.truncate(snapshot, os.path.getsize(snapshot) - 100)
            for _ in range(12):
                with Server(folder=folder, wait=False) as server, contextlib.ExitStack() as clients:
                    connected, deadline = 0, time.monotonic() + 30
                    while server.alive() and connected < 8 and time.monotonic() < deadline:
                        with contextlib.suppress(OSError):
                            clients.enter_context(socket.create_connection((HOST, server.port), 1))
                            connected += 1
                        time.sleep(0.001)
                    self.assertEqual(server.process.wait(30), 1, server.log())

    def test_a_log_that_cannot_be_written_is_named_once(self) -> None:
        done = subprocess.run([NORN, "--port", str(free_port()), "--logfile", "/nonexistent/log"], capture_output=True, text=True,
                              cwd=self.enterContext(tempfile.TemporaryDirectory()), timeout=60, check=False)
        self.assertEqual(done.stderr.count("Can't open the log file"), 1, done.stderr)


class FailingDisk(unittest.TestCase):
    def test_ping_tells_health_checks(self) -> None:
        with Server({"save": "3600 1"}) as server, server.wire() as wire:
            path = os.path.join(server.folder, "dump.rdb")
            os.mkdir(path)
            wire.run("SET", "a", "1")
            wire.run("BGSAVE")
            wait_for(lambda: b"rdb_last_bgsave_status:err" in wire.run("INFO", "persistence"), "a failed save")
            wait_for(lambda: str(wire.run("PING")).startswith("MISCONF"), "PING tells")
            self.assertEqual(wire.run("GET", "a"), b"1")
            with Server({"replicaof": f"{HOST} {server.port}"}) as replica:  # which needs the data all the more
                wait_for(lambda: "master_link_status:up" in str(replica.ask("INFO", "replication")), "the replica has a link")
            os.rmdir(path)
            wire.run("BGSAVE")
            wait_for(lambda: wire.run("PING") == "PONG", "all is well again")

    def test_a_replica_ends_or_goes_on_as_it_is_told(self) -> None:
        with Server() as primary, primary.wire() as wire:
            for ignore in ("yes", "no"):
                with self.subTest(ignore):
                    replica = Server({"replicaof": f"{HOST} {primary.port}", "save": "3600 1", "replica-ignore-disk-write-errors": ignore})
                    wait_for(lambda server=replica: "master_link_status:up" in str(server.ask("INFO", "replication")), "a link")
                    path = os.path.join(replica.folder, "dump.rdb")
                    if os.path.exists(path):
                        os.remove(path)
                    os.mkdir(path)
                    wire.run("SET", "a", ignore)
                    wait_for(lambda server=replica, value=ignore: server.ask("GET", "a") == value.encode(), "the write")
                    with contextlib.suppress(ClosedError, ConnectionResetError):  # it may exit before it replies
                        replica.ask("BGSAVE")
                    if ignore == "yes":
                        wait_for(lambda server=replica: "even though it is unable to write to disk" in server.log(), "a warning")
                        self.assertTrue(replica.alive())
                        replica.kill()
                    else:
                        self.assertEqual(replica.wait_exit(), 1)
                        self.assertIn("replica-ignore-disk-write-errors no", replica.log())
                        replica.stop()


class Supervisor(unittest.TestCase):
    def test_systemd_is_told_what_happens(self) -> None:
        with tempfile.TemporaryDirectory(prefix="norn-start-") as folder, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            manager.bind(folder + "/notify")
            manager.settimeout(60)
            with subprocess.Popen([NORN, "--port", str(free_port()), "--bind", HOST, "--dir", folder], stdout=subprocess.DEVNULL,
                                  env={**os.environ, "NOTIFY_SOCKET": folder + "/notify"}) as process:
                said = ""
                while "READY=1" not in said:
                    said += manager.recv(1000).decode() + "\n"
                self.assertIn("STATUS=Ready to accept connections", said)
                process.send_signal(signal.SIGTERM)
                while "STOPPING=1" not in said:
                    said += manager.recv(1000).decode() + "\n"
                self.assertEqual(process.wait(60), 0)
        self.assertLess(said.index("STATUS=Loading"), said.index("READY=1"))
        self.assertLess(said.index("STATUS=Shutting down"), said.index("STOPPING=1"))


class CheckSystem(unittest.TestCase):
    def test_it_reports_and_ends(self) -> None:
        done = subprocess.run([NORN, "--check-system"], capture_output=True, text=True, timeout=60, check=False)
        self.assertIn("[slow-clocksource]...", done.stdout)
        self.assertEqual(done.returncode, 1 if "WARNING" in done.stdout else 0, done.stdout)


if __name__ == "__main__":
    unittest.main()
