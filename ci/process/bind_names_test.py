"""Host names in `bind` and the other listening addresses. A name with an empty label fails without a question to any name server."""

import pathlib
import socket
import subprocess
import unittest
import urllib.error
import urllib.request

from cluster import free_node_port
from harness import HOST, NORN, FolderCase, free_port, wait_for
from wire import Wire

UNKNOWN = "no..such"


class BindNames(FolderCase):
    def run_to_end(self, *words):
        return subprocess.run([NORN, *words], cwd=self.folder, capture_output=True, text=True, timeout=60, check=False)

    def test_every_port_takes_a_name(self):
        ports = {name: str(free_port()) for name in ("endpoint-port", "metrics-port", "sentinel-port")}
        names = {name: "localhost" for name in ("endpoint-bind", "metrics-bind", "bind-source-addr")}
        server = self.start({"bind": f"localhost -{UNKNOWN}", "cluster-enabled": "yes", "cluster-single-shard": "yes", **ports, **names},
                            port=free_node_port())
        for port in (server.port, server.port + 10000, *ports.values()):
            self.assertIn(f"Listening on {HOST}:{port} ", server.log())
        self.assertEqual(server.ask("CONFIG", "GET", "bind")[1].decode(), f"localhost -{UNKNOWN}")

    def test_remote_write_is_admitted_at_the_address_of_a_name(self):
        self.start({"bind": "localhost", "metrics-bind": f"{HOST} 127.0.0.2", "metrics-port": str(port := free_port())})
        for host, code in ((HOST, 405), ("127.0.0.2", 403)):
            with self.assertRaises(urllib.error.HTTPError) as refusal:
                urllib.request.urlopen(f"http://{host}:{port}/api/v1/write", timeout=20)
            self.assertEqual(refusal.exception.code, code)
            refusal.exception.close()

    def test_a_restarted_node_keeps_its_address(self):
        port = free_node_port()
        flags = {"bind": "localhost", "cluster-enabled": "yes"}
        self.start(flags, port=port).stop()
        file = pathlib.Path(self.path("nodes.conf"))
        file.write_text(file.read_text(encoding="utf-8").replace(f" :{port}@", f" {HOST}:{port}@"), encoding="utf-8")
        self.assertIn(f" {HOST}:{port}@".encode(), self.start(flags, port=port).ask("CLUSTER", "NODES"))

    def test_config_set_takes_a_name_and_a_failure_changes_nothing(self):
        server = self.start({"bind": "127.0.0.2"})
        with Wire(("127.0.0.2", server.port)) as wire:
            self.assertEqual(wire.run("CONFIG", "SET", "bind", "localhost"), "OK")
            self.assertIn("Failed to bind", str(wire.run("CONFIG", "SET", "bind", UNKNOWN)))
            self.assertIn(f"cannot resolve '{UNKNOWN}'", str(wire.run("CONFIG", "SET", "bind-source-addr", UNKNOWN)))
            self.assertEqual(server.ask("PING"), "PONG")
            self.assertEqual(wire.run("CONFIG", "SET", "bind", HOST), "OK")
            self.assertEqual(server.ask("PING"), "PONG")
        wait_for(lambda: self.is_closed("127.0.0.2", server.port), "the previous address is closed")

    @staticmethod
    def is_closed(host, port):
        with socket.socket() as probe:
            return probe.connect_ex((host, port)) != 0

    def test_a_start_and_a_check_name_what_does_not_resolve(self):
        pathlib.Path(self.path("norn.conf")).write_text(f"port {free_port()}\nmetrics-port {free_port()}\nbind localhost\n", encoding="utf-8")
        self.assertEqual(self.run_to_end("--check", "norn.conf").returncode, 0)
        for option in ("--bind", "--metrics-bind", "--bind-source-addr"):
            for check in ((), ("--check",)):
                with self.subTest(option=option, check=check):
                    done = self.run_to_end(*check, "norn.conf", option, UNKNOWN)
                    self.assertEqual(done.returncode, 1)
                    self.assertIn(f"cannot resolve '{UNKNOWN}'", done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
