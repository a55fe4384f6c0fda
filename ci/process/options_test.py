#!/usr/bin/env python3
"""Options keep their word: what a configuration says about access, secrecy and limits holds, or the server says that it does not."""

import grp
import json
import os
import resource
import socket
import subprocess
import tempfile
import time
import unittest

from harness import HOST, NORN, Server, free_port, wait_for
from wire import ErrorReply, Wire, WireError


def refusal(config: bytes, *flags: str) -> str:
    """What a server says that must not start with this file (on standard input)."""
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run([NORN, "-", "--port", str(free_port()), *flags], input=config, capture_output=True, cwd=folder, timeout=60,
                              check=False)
    if done.returncode == 0:
        raise AssertionError("it started")
    return (done.stdout + done.stderr).decode(errors="replace")


class Promises(unittest.TestCase):
    def test_what_has_no_effect_is_named_in_the_log(self) -> None:
        with Server({"active-defrag-max-scan-fields": "7", "jemalloc-bg-thread": "no"}) as server, server.wire() as wire:
            for option in ("active-defrag-max-scan-fields", "jemalloc-bg-thread"):
                self.assertIn(f"option '{option}' is accepted for compatibility and has no effect", server.log())
            self.assertNotIn("'locale-collate'", server.log())
            self.assertEqual(wire.run("CONFIG", "SET", "locale-collate", "C"), "OK")
            wait_for(lambda: "option 'locale-collate' is accepted" in server.log(), "a line about the option that was set")

    def test_names_of_clients_stay_out_of_the_log(self) -> None:
        for hide, said in (("yes", False), ("no", True)):
            with self.subTest(hide), Server({"loglevel": "verbose", "hide-user-data-from-log": hide}) as server, server.wire() as wire:
                wire.run("CLIENT", "SETNAME", "jane.doe")
                wire.send(b"*1\r\nsecret words\r\n")
                wire.read_until_closed()
                wait_for(lambda: "Protocol error" in server.log(), "the line about it")
                self.assertEqual("jane.doe" in server.log(), said)
                self.assertEqual("secret words" in server.log(), said)

    def test_the_log_has_the_form_that_is_asked_for(self) -> None:
        with Server({"log-format": "json", "log-timestamp-format": "milliseconds"}) as server, server.wire() as wire:
            lines = [json.loads(line) for line in server.log().splitlines()]
            self.assertIn("Ready to accept connections tcp", [line["message"] for line in lines])
            self.assertLess(abs(time.time() - int(lines[-1]["timestamp"]) / 1000), 60)
            self.assertEqual(wire.run("CONFIG", "SET", "log-format", "logfmt"), "OK")
            wire.run("BGSAVE")
            wait_for(lambda: f"pid={server.process.pid} role=primary timestamp=" in server.log(), "a line in the new form")

    def test_the_group_of_the_unix_socket(self) -> None:
        path = f"/tmp/norn-process-{os.getpid()}.sock"
        name = "daemon" if os.getuid() == 0 else grp.getgrgid(os.getgid()).gr_name
        with Server({"unixsocket": path, "unixsocketgroup": name}):
            self.assertEqual(os.stat(path).st_gid, grp.getgrnam(name).gr_gid)
        self.assertIn("no_such_group", refusal(b"", "--unixsocket", path, "--unixsocketgroup", "no_such_group"))
        self.assertFalse(os.path.exists(path))


class ConfigSet(unittest.TestCase):
    def test_is_all_or_nothing_when_an_effect_fails(self) -> None:
        with Server({"enable-protected-configs": "yes", "appendonly": "no"}) as server, server.wire() as wire, socket.socket() as taken:
            taken.bind((HOST, 0))
            taken.listen()
            with open(os.path.join(server.folder, "appendonlydir"), "wb"):
                pass
            for pairs in (("port", taken.getsockname()[1]), ("dir", "/nonexistent/x"), ("maxclients", 4_000_000_000),
                          ("appendonly", "yes"), ("bind-source-addr", "no..where")):
                with self.subTest(pairs):
                    before = wire.run("CONFIG", "GET", pairs[0])
                    reply = wire.run("CONFIG", "SET", "timeout", 77, *pairs, "hz", 33)
                    self.assertIsInstance(reply, ErrorReply)
                    self.assertIn(f"'{pairs[0]}'", str(reply))
                    self.assertEqual(wire.run("CONFIG", "GET", "timeout", "hz"), [b"hz", b"10", b"timeout", b"0"])
                    self.assertEqual(wire.run("CONFIG", "GET", pairs[0]), before)
            self.assertEqual(server.ask("PING"), "PONG", "the old port still serves")

    def test_a_port_moves(self) -> None:
        with Server() as server, server.wire() as wire:
            port = free_port()
            self.assertEqual(wire.run("CONFIG", "SET", "port", port), "OK")
            with Wire((HOST, port)) as other:
                self.assertEqual(other.run("PING"), "PONG")
            self.assertRaises(ConnectionRefusedError, server.wire)
            self.assertEqual(wire.run("CONFIG", "SET", "bind", "*"), "OK", "overlaps with the address before")
            with Wire((HOST, port)) as other:
                self.assertEqual(other.run("PING"), "PONG")

    def test_snapshots_follow_dir_for_local_clients(self) -> None:
        path = f"/tmp/norn-process-{os.getpid()}.sock"
        with Server({"enable-protected-configs": "local", "enable-debug-command": "local", "unixsocket": path}) as server:
            for number, address in enumerate(((HOST, server.port), path)):
                folder = os.path.join(server.folder, f"new{number}")
                os.mkdir(folder)
                with self.subTest(address), Wire(address) as wire:
                    wire.run("SET", "k", "v")
                    self.assertEqual(wire.run("CONFIG", "SET", "dir", folder), "OK")
                    self.assertEqual(wire.run("SAVE"), "OK")
                    self.assertTrue(os.path.exists(os.path.join(folder, "dump.rdb")))
                    self.assertFalse(os.path.exists(os.path.join(server.folder, "dump.rdb")))
                    self.assertEqual(wire.run("DEBUG", "RELOAD"), "OK")
                    self.assertEqual(wire.run("GET", "k"), b"v")

    def test_an_append_only_log_begins_in_the_new_dir(self) -> None:
        with Server({"enable-protected-configs": "yes", "appendonly": "no"}) as server, server.wire() as wire:
            folder = os.path.join(server.folder, "new")
            os.mkdir(folder)
            wire.run("SET", "k", "v")
            self.assertEqual(wire.run("CONFIG", "SET", "dir", folder), "OK")
            self.assertEqual(wire.run("CONFIG", "SET", "appendonly", "yes"), "OK")
            wait_for(lambda: os.path.exists(os.path.join(folder, "appendonlydir", "appendonly.aof.manifest")), "the log")
            wait_for(lambda: server.info("persistence")["aof_rewrite_in_progress"] == "0", "its first rewrite")
            server.process.kill()
            server.process.wait()
            with Server({"appendonly": "yes"}, folder=folder) as again:
                self.assertEqual(again.ask("GET", "k"), b"v")

    def test_protected_options_are_refused_by_default(self) -> None:
        with Server() as server, server.wire() as wire:
            self.assertIn("protected", str(wire.run("CONFIG", "SET", "dir", "/tmp")))


class Identity(unittest.TestCase):
    def test_hello_and_info_agree(self) -> None:
        with Server() as server, server.wire() as wire:
            hello, info = wire.run("HELLO", "3"), server.info("server")
            self.assertEqual(hello[b"version"].decode(), info["valkey_version"])
            self.assertEqual(hello[b"server"].decode(), info["server_name"])
            self.assertEqual(info["server_name"], "valkey")
            self.assertRegex(info["valkey_version"], r"^9\.1\.\d+$")

    def test_the_log_knows_the_role(self) -> None:
        with Server() as primary, Server({"replicaof": f"{HOST} {primary.port}"}) as replica:
            self.assertNotIn(f"{replica.pid}:M", replica.log())
            wait_for(lambda: replica.info("replication")["master_link_status"] == "up", "the copy")
            self.assertEqual(primary.info("clients")["connected_clients"], "1", "the replica is none")
            self.assertEqual(replica.ask("REPLICAOF", "NO", "ONE"), "OK")
            replica.ask("DEBUG", "LOG", "x")
            replica.ask("BGSAVE")
            wait_for(lambda: f"{replica.pid}:M" in replica.log(), "a line as a primary")


class Limits(unittest.TestCase):
    def test_the_largest_clients_go_first(self) -> None:
        with Server({"maxmemory-clients": "24mb"}) as server:
            small, large, kept = server.wire(), server.wire(), server.wire()
            for wire, name in ((small, "small"), (large, "large"), (kept, "kept")):
                wire.run("CLIENT", "SETNAME", name)
            kept.run("CLIENT", "NO-EVICT", "on")
            begun = b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$100000000\r\n"
            small.send(begun + b"x" * 1_000_000)
            kept.send(begun + b"x" * 12_000_000)
            try:
                large.send(begun + b"x" * 30_000_000)
            except OSError:
                pass
            self.assertEqual(large.read_until_closed(), b"")
            names = wait_for(lambda: (b"name=large" not in (lines := server.ask("CLIENT", "LIST"))) and lines, "its end")
            self.assertIn(b"name=small", names)
            self.assertIn(b"name=kept", names)
            self.assertEqual(server.info("stats")["evicted_clients"], "1")
            self.assertIn("Evicting client", server.log())
            for wire in (small, large, kept):
                wire.close()

    def test_tenacity_says_how_long_eviction_holds_up_commands(self) -> None:
        left = []
        for tenacity in ("0", "100"):
            with Server({"maxmemory-eviction-tenacity": tenacity, "hz": "1"}, threads=1) as server, server.wire() as wire:
                wire.run("DEBUG", "POPULATE", 1)
                wire.send(b"".join(b"SET k%d %s\r\n" % (i, b"v" * 50) for i in range(100_000)))
                for _ in range(100_000):
                    wire.read_raw()
                wire.run("CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", "3mb")
                wire.run("SET", "one", "more")
                left.append(wire.run("DBSIZE"))
                wait_for(lambda w=wire: w.run("DBSIZE") < 50_000, "the rest, in the background")
        self.assertGreater(left[0], 2 * left[1])

    def test_maxclients_is_lowered_to_what_fits(self) -> None:
        def lower() -> None:
            resource.setrlimit(resource.RLIMIT_NOFILE, (300, 300))
        port = free_port()
        with subprocess.Popen([NORN, "--port", str(port), "--bind", HOST, "--threads", "4", "--save", "", "--maxclients", "5000"],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, preexec_fn=lower, text=True) as process:
            try:
                log = ""
                while "Ready to accept" not in log:
                    log += process.stdout.readline()
                self.assertIn("maxclients has been reduced to 256", log)
                clients = [Wire((HOST, port)) for _ in range(256)]
                self.assertEqual({client.run("PING") for client in clients}, {"PONG"})
                with Wire((HOST, port)) as one_more:
                    self.assertEqual(str(one_more.run("PING")), "ERR max number of clients reached")
                self.assertIn("try with 256", str(clients[0].run("CONFIG", "SET", "maxclients", 257)))
                for client in clients:
                    client.close()
            finally:
                process.terminate()
                process.wait(30)
        self.assertEqual(process.returncode, 0)

    def test_many_connections_come_and_go(self) -> None:
        count = min(5000, resource.getrlimit(resource.RLIMIT_NOFILE)[1] - 200)
        before = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (before[1], before[1]))
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, before)
        with Server({"maxclients": str(count + 10)}) as server:
            for _ in range(2):
                clients = [server.wire() for _ in range(count)]
                for client in clients:
                    client.send(b"PING\r\n")
                self.assertEqual({client.read_raw() for client in clients}, {b"+PONG\r\n"})
                for client in clients:
                    client.close()
                wait_for(lambda: server.info("clients")["connected_clients"] == "1", "their end")


class Files(unittest.TestCase):
    LINES = ["# my server", "requirepass geheim", "maxmemory 100mb"]

    def test_a_configuration_is_read_however_it_was_saved(self) -> None:
        for ends, encoding in (("\r", "utf-8"), ("\r\n", "utf-8"), ("\n", "utf-8-sig"), ("\r\n", "utf-16"), ("\n", "utf-16-be")):
            with self.subTest(ends=ends, encoding=encoding):
                text = "".join(line + ends for line in self.LINES).encode(encoding)
                port = free_port()
                with subprocess.Popen([NORN, "-", "--port", str(port), "--bind", HOST, "--save", ""], stdin=subprocess.PIPE,
                                      stdout=subprocess.DEVNULL) as process:
                    process.stdin.write(text)
                    process.stdin.close()
                    try:
                        wire = wait_for(lambda p=port: _connect(p), "the server")
                        self.assertEqual(str(wire.run("PING")), "NOAUTH Authentication required.")
                        self.assertEqual(wire.run("AUTH", "geheim"), "OK")
                        self.assertEqual(wire.run("CONFIG", "GET", "maxmemory"), [b"maxmemory", b"104857600"])
                        wire.close()
                    finally:
                        process.terminate()
                        process.wait(30)


    def test_config_rewrite_of_a_file_in_utf_16(self) -> None:
        with Server(config="".join(line + "\n" for line in self.LINES)) as server, server.wire() as wire:
            path = os.path.join(server.folder, "server.conf")
            with open(path, "wb") as out:
                out.write("".join(line + "\r\n" for line in self.LINES).encode("utf-16"))
            wire.run("AUTH", "geheim")
            self.assertEqual(wire.run("CONFIG", "SET", "timeout", 9), "OK")
            self.assertEqual(wire.run("CONFIG", "REWRITE"), "OK")
            with open(path, encoding="utf-8") as handle:
                lines = handle.read().splitlines()
        self.assertEqual(lines[0], "# my server")
        self.assertTrue({"requirepass geheim", "timeout 9"} <= {line.replace('"', "") for line in lines}, lines)


def _connect(port: int) -> Wire | None:
    try:
        return Wire((HOST, port))
    except (OSError, WireError):
        return None


if __name__ == "__main__":
    unittest.main()
