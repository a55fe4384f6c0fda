#!/usr/bin/env python3
"""One process writes an append-only log: a second server, CONFIG SET, BGREWRITEAOF and --repair are refused."""

import glob
import os
import shutil
import subprocess
import unittest
from pathlib import Path

from harness import NORN, FolderCase, Server, wait_for

IN_USE = "in use by another process"


class LogLock(FolderCase):
    def setUp(self):
        super().setUp()
        self.data = self.path("data")
        os.mkdir(self.data)

    def flags(self, **more):
        return {"dir": self.data, "save": "", "appendonly": "yes", "appendfsync": "always", **more}

    def serve(self, **more):
        server = Server(self.flags(**more))
        self.addCleanup(self.ends_well, server)
        return server

    def files(self):
        return {path: path.read_bytes() for path in Path(self.data).rglob("*") if path.is_file()}

    def await_rewrite(self, server):
        wait_for(lambda: server.info("persistence")["aof_rewrite_in_progress"] == "0", "the rewrite ends")

    def test_a_second_server_is_refused_before_it_changes_a_file(self):
        first = self.serve(pidfile="norn.pid")
        first.ask("SET", "key", "value")
        Path(self.data, "appendonlydir", "temp-rewriteaof-bg-1.aof").write_bytes(b"a rewrite in another container")
        before = self.files()
        with Server(self.flags(pidfile="norn.pid"), wait=False) as second:
            wait_for(lambda: not second.alive() or "Ready to accept" in second.log(), "the second start ends")
            self.assertIn(IN_USE, second.log())
            self.assertEqual(second.wait_exit(), 1)
        self.assertEqual(self.files(), before)
        first.kill()
        self.assertEqual(self.serve().ask("GET", "key"), b"value")

    def test_servers_that_share_no_log_start_and_leave_it_alone(self):
        self.serve().ask("SET", "key", "value")
        manifest = Path(self.data, "appendonlydir", "appendonly.aof.manifest")
        before = manifest.read_bytes()
        for other in ({"appendonly": "no"}, {"appendfilename": "other.aof"}, {"appenddirname": "other"}):
            self.assertEqual(self.serve(**other).ask("DBSIZE"), 0)
        self.assertEqual(manifest.read_bytes(), before)

    def test_a_copy_of_the_directory_is_not_locked(self):
        self.serve().ask("SET", "key", "value")
        shutil.copytree(self.data, self.path("copy"))
        self.assertEqual(self.serve(dir=self.path("copy")).ask("GET", "key"), b"value")

    def test_the_log_passes_to_another_server_when_it_is_switched_off(self):
        first, second = self.serve(), self.serve(appendonly="no")
        for writer, other in ((first, second), (second, first), (first, second)):
            self.assertIn(IN_USE, str(other.ask("CONFIG", "SET", "appendonly", "yes")))
            self.assertIn(IN_USE, str(other.ask("BGREWRITEAOF")))
            self.assertEqual(other.ask("CONFIG", "GET", "appendonly")[1], b"no")
            self.assertEqual(writer.ask("CONFIG", "SET", "appendonly", "no"), "OK")
            wait_for(lambda server=other: server.ask("CONFIG", "SET", "appendonly", "yes") == "OK", "the lock is free")
            self.await_rewrite(other)
            other.ask("SET", "port", other.port)
        wait_for(lambda: len(glob.glob(f"{self.data}/appendonlydir/*.base.*")) == 1, "the earlier bases are removed")
        second.kill()
        self.assertEqual(int(self.serve().ask("GET", "port")), second.port)

    def test_a_rewrite_without_appendonly_holds_the_lock_only_while_it_runs(self):
        first = self.serve(appendonly="no")
        first.ask("SET", "key", "value")
        first.ask("BGREWRITEAOF")
        self.await_rewrite(first)
        wait_for(lambda: not glob.glob(f"{self.data}/appendonlydir/*.lock"), "the lock is released")
        self.assertEqual(self.serve().ask("GET", "key"), b"value")

    def test_a_log_in_another_dir_is_locked_too(self):
        self.serve()
        other = self.serve(dir=self.folder, appendonly="no", **{"enable-protected-configs": "yes"})
        self.assertIn(IN_USE, str(other.ask("CONFIG", "SET", "dir", self.data, "appendonly", "yes")))
        self.assertEqual(other.ask("CONFIG", "SET", "appendonly", "yes"), "OK")
        self.await_rewrite(other)

    def test_a_repair_is_refused_while_a_server_writes_the_log(self):
        server = self.serve()
        server.ask("SET", "key", "value")
        (incr,) = glob.glob(f"{self.data}/appendonlydir/*.incr.aof")
        for path in (self.data, f"{self.data}/appendonlydir", incr):
            done = subprocess.run([NORN, "--repair", path], capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual((done.returncode, IN_USE in done.stdout), (2, True), done.stdout)
        self.assertEqual(subprocess.run([NORN, "--check", self.data], capture_output=True, timeout=60, check=False).returncode, 0)
        server.kill()
        self.assertEqual(subprocess.run([NORN, "--repair", self.data], capture_output=True, timeout=60, check=False).returncode, 0)


if __name__ == "__main__":
    unittest.main()
