#!/usr/bin/env python3
"""server/manual/replace_redis.md: its lines as they stand, under clients that write, without losing a write; the old server is
peer.py's."""

import os
import signal
import subprocess
import threading
import time
import unittest

import holdings
from guide_page import blocks
from harness import HOST, NORN, ROOT, free_port, wait_for
from peer import PeerCase
from wire import ErrorReply, Wire, WireError

MANUAL = os.path.join(ROOT, "server", "manual", "replace_redis.md")
SWITCH = 'switch && echo switched || echo "not switched"'


def manual_lines():
    """The lines of two ways: [the numbered steps], [the way with a way back]."""
    with open(MANUAL, encoding="utf-8") as handle:
        page = handle.read()
    steps = [line for block in blocks(page) if block.heading[0].isdigit() for line in block.commands.splitlines()]
    way_back = page.split("\n## With a way back\n", 1)[1].split("```sh\n", 1)[1].split("```", 1)[0]
    return steps[:steps.index(SWITCH) + 1], way_back.splitlines()


class Counter(threading.Thread):
    """A client that counts at one of the ports, again and again, whatever it is told; knows what it was promised."""

    def __init__(self, *ports):
        super().__init__()
        self.ports, self.promised, self.longest_s, self.done = ports, 0, 0.0, threading.Event()

    def run(self):
        wire, at, last = None, 0, time.monotonic()
        while not self.done.is_set():
            try:
                wire = wire or Wire((HOST, self.ports[at % len(self.ports)]), 30)
                reply = wire.run("INCR", "counter")
                if isinstance(reply, ErrorReply):
                    raise WireError(str(reply))
                now = time.monotonic()
                self.promised, self.longest_s, last = self.promised + 1, max(self.longest_s, now - last), now
            except (OSError, WireError):
                if wire is not None:
                    wire.close()
                wire, at = None, at + 1
                time.sleep(0.01)


class Takeover(PeerCase):
    def setUp(self):
        super().setUp()
        self.old = self.other()
        self.fill(self.old)
        self.old.ask("DEL", "counter")
        self.data = holdings.held(self.old)
        self.write_config()

    def write_config(self, *lines):
        """The file from which the old server might have started."""
        with open(self.path("redis.conf"), "w", encoding="utf-8") as file:
            file.write("\n".join([f"port {self.old.port}", f"bind {HOST}", 'save ""', "daemonize yes", f"dir {self.old.folder}", *lines]))

    def run_lines(self, lines, new_port, **environment):
        """Runs them in one shell, which ends when the server that they start does."""
        text = "\n".join(["set -eu", "conf=redis.conf", *lines, "echo all lines ran", "wait"])
        text = text.replace("6379", str(self.old.port)).replace("6380", str(new_port)).replace("norn-server", NORN)
        self.output = open(self.path("shell"), "w+b")
        self.addCleanup(self.output.close)
        shell = subprocess.Popen(["bash", "-c", text], cwd=self.folder, stdin=subprocess.DEVNULL, stdout=self.output,
                                 stderr=subprocess.STDOUT, start_new_session=True, env={**os.environ, **environment})
        self.addCleanup(self.end, shell)
        wait_for(lambda: shell.poll() is not None or "all lines ran" in self.said(), "the lines run through", 60)
        self.assertIsNone(shell.poll(), self.said())
        return shell

    def said(self):
        with open(self.path("shell"), encoding="utf-8", errors="replace") as handle:
            return handle.read()

    @staticmethod
    def end(shell):
        """Nothing that the shell started stays."""
        try:
            os.killpg(shell.pid, signal.SIGKILL)
        except ProcessLookupError:
            pass
        shell.wait()

    def counting(self, *ports):
        counter = Counter(*ports)
        counter.start()
        self.addCleanup(counter.join)
        self.addCleanup(counter.done.set)
        wait_for(lambda: counter.promised > 100, "the client counts")
        return counter

    def test_the_steps(self):
        counter = self.counting(self.old.port)
        shell = self.run_lines(manual_lines()[0], free_port())
        self.assertEqual(self.old.wait_exit(), 0)
        promised = counter.promised
        wait_for(lambda: counter.promised > promised + 100, "the client counts on at the same port")
        counter.done.set()
        counter.join()
        with Wire((HOST, self.old.port)) as wire:
            self.assertIn(b"norn_version", wire.run("INFO", "server"))
            self.assertGreaterEqual(int(wire.run("GET", "counter")), counter.promised)
            self.assertLess(counter.longest_s, 10, "how long a client waited")
            wire.run("DEL", "counter")
            holdings.assert_holds(self.old, lambda: self.data, self.slack_ms())  # norn, at its port
            wire.send(b"SHUTDOWN NOSAVE\r\n")
            wire.read_until_closed()
        self.assertEqual(shell.wait(30), 0, self.said())

    def test_the_steps_keep_password_users_and_limits(self):
        self.write_config('requirepass "open sesame"', "user reader on >word ~* &* -@all +get", "maxmemory 1gb")
        with self.old.wire() as wire:
            wire.run("ACL", "SETUSER", "reader", "on", ">word", "~*", "&*", "-@all", "+get")
            wire.run("CONFIG", "SET", "maxmemory", "1gb")
            wire.run("CONFIG", "SET", "requirepass", "open sesame")
        shell = self.run_lines(manual_lines()[0], free_port(), REDISCLI_AUTH="open sesame")
        self.assertEqual(self.old.wait_exit(), 0)
        with Wire((HOST, self.old.port)) as wire:
            self.assertRegex(str(wire.run("GET", "counted")), "^NOAUTH")
            self.assertEqual(wire.run("AUTH", "reader", "word"), "OK")
            self.assertEqual(wire.run("GET", "counted"), b"1")
            self.assertRegex(str(wire.run("DEL", "counted")), "^NOPERM")
            self.assertEqual(wire.run("AUTH", "open sesame"), "OK")
            self.assertIn(b"norn_version", wire.run("INFO", "server"))
            self.assertEqual(wire.run("CONFIG", "GET", "maxmemory")[1], b"1073741824")
            wire.send(b"SHUTDOWN NOSAVE\r\n")
            wire.read_until_closed()
        self.assertEqual(shell.wait(30), 0, self.said())
        self.assertNotIn("sesame", self.said())

    def test_a_password_in_an_included_file(self):
        with open(self.path("secret.conf"), "w", encoding="utf-8") as file:
            file.write("requirepass sesame\n")
        self.write_config(f"include {self.path('secret.conf')}")
        self.old.ask("CONFIG", "SET", "requirepass", "sesame")
        self.run_lines(manual_lines()[0], free_port(), REDISCLI_AUTH="sesame")
        self.assertEqual(self.old.wait_exit(), 0)
        with Wire((HOST, self.old.port)) as wire:
            self.assertEqual((wire.run("AUTH", "sesame"), wire.run("GET", "counted")), ("OK", b"1"))

    def test_the_old_server_goes_on_if_a_later_step_would_fail(self):
        for command in ("CONFIG", "REPLICAOF"):
            with self.subTest(command):
                self.write_config(f'rename-command {command} ""')
                steps = [line for line in manual_lines()[0] if "--compare" not in line]
                shell = self.run_lines(steps, free_port())
                self.assertIn("not switched", self.said())
                self.end(shell)
                self.assertEqual(self.old.ask("CLIENT", "UNPAUSE"), "OK")
                self.assertEqual(self.old.ask("SET", "goes", "on"), "OK")

    def test_the_way_with_a_way_back(self):
        new_port = free_port()
        counter = self.counting(self.old.port, new_port)
        steps, other = manual_lines()
        if self.version < (7, 0):
            other = ["redis-cli -p 6380 CONFIG SET rdb-write-version 9", *other]
        shell = self.run_lines(steps[:next(at for at, line in enumerate(steps) if line.startswith("ok()"))] + other, new_port)
        wait_for(lambda: self.old.info("replication")["role"] == "slave", "the old server is a replica")
        promised = counter.promised
        wait_for(lambda: counter.promised > promised + 100, "the client counts on at the new port")
        counter.done.set()
        counter.join()
        with Wire((HOST, new_port)) as wire:
            self.assertEqual(wire.run("ROLE")[0], b"master")
            self.assertGreaterEqual(int(wire.run("GET", "counter")), counter.promised)
            wire.run("SET", "last", "1")
            self.assertEqual(wire.run("WAIT", 1, 10_000), 1)
            self.assertEqual(self.old.ask("GET", "last"), b"1")
            self.assertEqual(self.old.ask("GET", "counter"), wire.run("GET", "counter"))
            wire.run("DEL", "counter", "last")
            wire.run("WAIT", 1, 10_000)
            holdings.assert_holds(self.old, lambda: self.data, self.slack_ms())
            wire.send(b"SHUTDOWN NOSAVE\r\n")
            wire.read_until_closed()
        self.assertEqual(shell.wait(30), 0, self.said())


if __name__ == "__main__":
    unittest.main()
