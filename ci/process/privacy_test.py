"""Secrets and values stay private: in file modes, the process list, a rewritten configuration, and at /metrics."""

import os
import pathlib
import stat
import subprocess
import unittest
import urllib.request
from unittest import mock

from cluster import free_node_port
from harness import HOST, NORN, FolderCase, Server, free_port, wait_for
from local_cluster import Parent
from wire import Wire


def mode(path):
    return stat.S_IMODE(os.stat(path).st_mode)


def command_line(pid):
    return pathlib.Path(f"/proc/{pid}/cmdline").read_text(encoding="utf-8").split("\0")[:-1]


class Case(FolderCase):
    def setUp(self):
        super().setUp()
        self.addCleanup(os.umask, os.umask(0o022))

    def write(self, name, text):
        pathlib.Path(self.path(name)).write_text(text, encoding="utf-8")
        return self.path(name)

    def read(self, name):
        return pathlib.Path(self.path(name)).read_text(encoding="utf-8")

    def tool(self, *words):
        return subprocess.run([NORN, *words], cwd=self.folder, capture_output=True, text=True, timeout=60, check=False)


class Files(Case):
    def test_other_users_have_no_rights_to_what_a_node_and_its_tools_write(self):
        server = self.start({"cluster-enabled": "yes", "archive-url": self.path("archive"), "pidfile": "pid"}, port=free_node_port())
        server.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        wait_for(lambda: server.ask("SET", "key", "value") == "OK", "the node serves")
        wait_for(lambda: server.info("persistence")["archive_state"] == "ok", "the archive is ready")
        self.assertEqual(server.ask("SAVE"), "OK")
        self.tool("--status", f"{HOST}:{server.port}", "--bundle", "bundle", "--html", "page.html")
        self.tool("--backup", f"{HOST}:{server.port}", "backup")
        self.assertEqual(server.stop(), 0)
        self.tool("--logfile", "log", "--port", "0", "--save", "")
        modes = {str(path.relative_to(self.folder)): mode(path) for path in pathlib.Path(self.folder).rglob("*")}
        self.assertLessEqual({"archive", "flight", "bundle/status.txt", "page.html", "backup/backup.manifest", "nodes.conf"}, set(modes))
        self.assertEqual([name for name, bits in modes.items() if bits & stat.S_IRWXO], ["stdout"])
        self.assertEqual([modes[name] for name in ("dump.rdb", "log", "appendonlydir")], [0o640, 0o640, 0o750])

    def test_new_values_do_not_go_into_a_readable_aof(self):
        self.start({"appendonly": "yes"}).stop()
        for path in pathlib.Path(self.path("appendonlydir")).iterdir():
            path.chmod(0o644)
        server = self.start({"appendonly": "yes", "appendfsync": "always"})
        server.ask("SET", "key", "private-value")
        self.assertEqual([mode(path) for path in pathlib.Path(self.path("appendonlydir")).iterdir() if b"private-value" in path.read_bytes()], [0o640])

    def test_a_saved_acl_file_is_private(self):
        server = self.start({"aclfile": self.write("users.acl", "")})
        server.ask("ACL", "SETUSER", "shop", "on", ">sesame")
        self.assertEqual(server.ask("ACL", "SAVE"), "OK")
        self.assertEqual(mode(self.path("users.acl")), 0o640)

    @unittest.skipUnless(os.geteuid() == 0, "reason: only root can give a file away; owner: ci")
    def test_a_repair_by_root_leaves_the_files_to_their_owner(self):
        self.start({"appendonly": "yes"}).stop()
        folder = pathlib.Path(self.path("appendonlydir"))
        log = next(folder.glob("*.incr.aof"))
        log.write_bytes(b"*1\r\n$7\r\nUNKNOWN\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n")
        for path in folder.iterdir():
            os.chown(path, 1, 2)
        inode = log.stat().st_ino
        done = self.tool("--repair", "appendonlydir")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertNotEqual(log.stat().st_ino, inode, "the repair has replaced the file")
        self.assertEqual((log.stat().st_uid, log.stat().st_gid), (1, 2))


class ProcessList(Case):
    def test_a_server_hides_its_secrets_and_still_has_them(self):
        server = self.start()
        self.assertEqual(command_line(server.pid), server.argv, "other arguments stay")
        server.stop()
        words = ["--REQUIREPASS", "--secret-1", "--masterauth secret-2", "--user", "shop", "on", ">secret-3", "+@all",
                 "--rename-command", "DEBUG", "secret-4", "--hz", "20"]
        with Server(words) as server, server.wire() as wire:
            shown = command_line(server.pid)
            self.assertNotIn("secret", " ".join(shown[1:]))
            self.assertEqual((shown[0], shown[shown.index("--hz") + 1]), (NORN, "20"))
            self.assertEqual(wire.run("AUTH", "shop", "secret-3"), "OK")
            self.assertEqual(wire.run("AUTH", "--secret-1"), "OK")
            self.assertEqual(wire.run("CONFIG", "GET", "masterauth"), [b"masterauth", b"secret-2"])

    def test_a_tool_hides_its_login(self):
        server = self.start({"requirepass": "secret"})
        address = f"{HOST}:{server.port}"
        for login in ((address, "-a", "secret"), (address, "--pass=secret"), (address, "--requirepass", "secret"), (f"redis://:secret@{address}",)):
            with self.subTest(login), subprocess.Popen([NORN, "--status", *login, "--web", str(port := free_port())], stdout=subprocess.PIPE) as tool:
                try:
                    tool.stdout.readline()
                    self.assertNotIn("secret", " ".join(command_line(tool.pid)[1:]))
                    with urllib.request.urlopen(f"http://{HOST}:{port}/", timeout=20) as page:
                        self.assertIn("<title>healthy", page.read().decode())
                finally:
                    tool.kill()


class Rewrite(Case):
    def rewritten(self, server, *pairs, password=None):
        with server.wire() as wire:
            if password:
                self.assertEqual(wire.run("AUTH", password), "OK")
            if pairs:
                self.assertEqual(wire.run("CONFIG", "SET", *pairs), "OK")
            self.assertEqual(wire.run("CONFIG", "REWRITE"), "OK")
        return self.read("norn.conf")

    def test_the_file_becomes_private_with_its_first_secret(self):
        for command in (("CONFIG", "SET", "primaryauth", "x"), ("ACL", "SETUSER", "shop", ">x")):
            with self.subTest(command):
                os.chmod(self.write("norn.conf", "# requirepass foobared\n"), 0o644)
                server = self.start(file=self.path("norn.conf"))
                self.rewritten(server, "hz", "20")
                self.assertEqual(mode(self.path("norn.conf")), 0o644)
                self.assertEqual(server.ask(*command), "OK")
                self.rewritten(server)
                self.assertEqual(mode(self.path("norn.conf")), 0o640)
                server.stop()

    def test_variables_stay_out_of_the_file_and_count_at_the_next_start(self):
        file = self.write("norn.conf", "")
        variables = {"NORN_REQUIREPASS_FILE": self.write("password", "first\n"), "NORN_MAXMEMORY": "50%", "NORN_SAVE": "900 1", "NORN_HZ": "9999"}
        with mock.patch.dict(os.environ, variables):
            server = self.start(file=file)
            self.write("password", "second\n")
            self.assertNotRegex(self.rewritten(server, password="first"), r"(?m)^(requirepass|user|maxmemory|save|hz) ")
            server.stop()
            with self.start(file=file).wire() as wire:
                self.assertEqual(wire.run("AUTH", "second"), "OK")

    def test_a_change_wins_over_a_variable_even_if_it_is_the_default(self):
        file = self.write("norn.conf", "")
        with mock.patch.dict(os.environ, {"NORN_MAXMEMORY": "1gb", "NORN_PRIMARYAUTH": "retired", "NORN_SAVE": "900 1", "NORN_HZ": "20"}):
            server = self.start(file=file)
            changed = self.rewritten(server, "maxmemory", "0", "primaryauth", "", "save", "60 5", "hz", "30")
            self.assertEqual(self.rewritten(server), changed)
            self.assertNotIn("hz", self.rewritten(server, "hz", "20"))
            server.stop()
            server = self.start(file=file)
        for name, value in (("maxmemory", b"0"), ("primaryauth", b""), ("save", b"60 5"), ("hz", b"20")):
            self.assertEqual(server.ask("CONFIG", "GET", name)[1], value, name)

    def test_the_nodes_of_a_local_cluster_get_the_variables(self):
        with mock.patch.dict(os.environ, {"NORN_HZ": "33"}), Parent(self.folder, {"elastic-shards": "1..1", "elastic-replicas": "0"}) as parent:
            parent.await_rest(1)
            for _, port in parent.nodes().values():
                with Wire((HOST, port)) as wire:
                    self.assertEqual(wire.run("CONFIG", "GET", "hz"), [b"hz", b"33"])


class Metrics(Case):
    def test_metrics_name_no_user_and_no_value(self):
        server = self.start({"metrics-port": str(port := free_port())})
        server.ask("ACL", "SETUSER", "private-user", "on", ">x", "+@all")
        with server.wire() as wire:
            wire.run("AUTH", "private-user", "x")
            wire.run("EVAL", "return {err = ARGV[1] .. ' is unknown'}", 0, "private-value")

        def scrape():
            with urllib.request.urlopen(f"http://{HOST}:{port}/metrics", timeout=20) as page:
                return page.read().decode()
        text = scrape()
        self.assertNotIn("private-", text)
        self.assertIn('\nnorn_errors_total{code="other"} 1\n', text)
        commands = sum(fields[3] for fields in server.ask("ACL", "USAGE")[1::2])
        self.assertIn(f"\nnorn_user_commands_total {commands}\n", text)
        server.ask("CONFIG", "SET", "metrics-user-names", "yes")
        self.assertIn('\nnorn_user_commands_total{user="private-user"} ', scrape())


if __name__ == "__main__":
    unittest.main()
