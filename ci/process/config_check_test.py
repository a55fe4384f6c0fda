#!/usr/bin/env python3
"""norn-server --check reports every error of a configuration, and --repair changes no file that is not a snapshot or an AOF."""

import gzip
import os
import subprocess
import unittest
from pathlib import Path

from certificates import Certificates
from cluster import free_node_port
from harness import HOST, NORN, ROOT, FolderCase, free_port, wait_for
from wire import Wire, encode


class CheckCase(FolderCase):
    def write(self, name, content):
        Path(self.path(name)).write_bytes(content.encode() if isinstance(content, str) else content)
        return self.path(name)

    def tool(self, *words, code, stdin=""):
        done = subprocess.run([NORN, *words], cwd=self.folder, input=stdin, capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return (done.stdout + done.stderr).replace(os.path.realpath(self.folder) + "/", "")

    def places(self, *words):
        """Returns FILE:LINE of each error."""
        said = self.tool("--check", *words, code=1)
        self.assertNotIn("sesame", said)
        return sorted(line.split(": ")[0] for line in said.splitlines()[:-1])


class Restarts(CheckCase):
    def running(self, text, port=None):
        """Starts a server from the file norn.conf alone, and returns its address and a connection."""
        port = port or free_port()
        self.write("norn.conf", f"port {port}\nbind {HOST}\nthreads 1\ndir {self.folder}\nlogfile norn.log\n{text}")
        process = subprocess.Popen([NORN, "norn.conf"], cwd=self.folder)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        log = Path(self.path("norn.log"))
        wait_for(lambda: log.exists() and "Ready to accept" in log.read_text(encoding="utf-8"), "the server has started")
        wire = Wire((HOST, port))
        self.addCleanup(wire.close)
        return f"{HOST}:{port}", wire

    def changes(self, at, *more):
        return self.tool("--check", "norn.conf", at, *more, code=0).splitlines()[2:]

    def test_unsaved_changes_and_edits_are_listed_without_secrets(self):
        at, wire = self.running("requirepass sesame\nmaxmemory 50%\nuser app on >sesame ~app:* +get\n")
        self.assertIn("would change no option and no user", self.tool("--check", "norn.conf", at, code=0))
        wire.run("AUTH", "sesame")
        wire.run("CONFIG", "SET", "timeout", "7", "primaryauth", "sesame2")
        wire.run("ACL", "SETUSER", "ann", "on", ">sesame3")
        wire.run("ACL", "SETUSER", "app", "+set")
        self.assertEqual(self.changes(at, "--hz", "20"), [
            '  timeout: "7" -> "0"', '  hz: "10" -> "20"', '  primaryauth: (redacted) -> ""', "  user ann: removed",
            "  user app: other rules or passwords"])
        self.assertEqual(wire.run("CONFIG", "REWRITE"), "OK")
        self.assertEqual(self.changes(f"redis://:sesame@{at}"), [])
        self.assertNotIn("sesame", self.tool("--check", "norn.conf", at, "-a", "sesame4", code=2))

    def test_what_was_set_through_an_endpoint_stays(self):
        endpoint_port = free_port()
        self.write("users.acl", "user app on nopass ~* +get\n")
        at, wire = self.running(f"cluster-enabled yes\ncluster-single-shard yes\nendpoint-port {endpoint_port}\naclfile users.acl\n", free_node_port())
        wire.run("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        with Wire((HOST, endpoint_port)) as endpoint:
            wait_for(lambda: endpoint.run("SET", "k", "v") == "OK", "the endpoint serves")
            self.assertEqual(self.changes(at), [])
            self.assertEqual(endpoint.run("CONFIG", "SET", "maxmemory-policy", "allkeys-lru"), "OK")
            self.assertEqual(endpoint.run("ACL", "SETUSER", "ann", "on"), "OK")
        self.assertEqual([line.split(" is ")[0] for line in self.changes(at)], ["  note: maxmemory-policy", "  note: user ann"])
        wire.run("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu")
        self.assertEqual(self.changes(at)[0], '  maxmemory-policy: "allkeys-lfu" -> "allkeys-lru"')
        self.assertIn("is an endpoint", self.tool("--check", "norn.conf", f"{HOST}:{endpoint_port}", code=2))

    def test_a_node_that_does_not_tell_is_not_called_unchanged(self):
        at, _ = self.running("user default on nopass ~* &* +@all -config\n")
        said = self.tool("--check", "norn.conf", at, code=2)
        self.assertIn("refuses CONFIG GET", said)
        self.assertNotIn("no option", said)
        self.assertIn("not compared", self.tool("--check", "norn.conf", f"{HOST}:{free_port()}", code=2))
        self.assertIn("only a configuration file", self.tool("--check", "dump.rdb", at, code=1))


class Configurations(CheckCase):
    def test_a_valid_one_passes_beside_its_running_server_and_creates_no_file(self):
        server = self.start({"appendonly": "yes"})
        self.write("norn.conf", f"port {server.port}\nappendonly yes\nlogfile new.log\npidfile new.pid\n")
        before = sorted(Path(self.folder).rglob("*"))
        for words in (("--check", "norn.conf"), ("norn.conf", "--check"), ("--check", "norn.conf", "--maxmemory", "1gb")):
            self.assertIn("the configuration is valid", self.tool(*words, code=0))
        self.assertEqual(sorted(Path(self.folder).rglob("*")), before)

    def test_the_packaged_file_and_the_defaults_are_valid(self):
        self.tool("--check", os.path.join(ROOT, "server/package/norn.conf"), "--dir", self.folder, "--logfile", "", code=0)
        self.tool("--check", "-", stdin=self.tool("--print-config", code=0), code=0)

    def test_every_error_has_its_line_in_any_encoding(self):
        self.write("more.conf", "# included\nhz many\n")
        lines = ["# a comment", "port none", "requirpass sesame", "include more.conf", "include missing.conf", 'requirepass "sesame',
                 "user a on >sesame +gte", "user b on +get", "user b on", "rename-command NOSUCH x", "min-sync-replicas 1", "dir nowhere"]
        expected = sorted(["more.conf:2", *(f"settings:{number}" for number in (2, 3, 5, 6, 7, 9, 10, 11, 12))])
        for encoding, end in (("utf-8", "\n"), ("utf-8", "\r\n"), ("utf-8-sig", "\n"), ("utf-16", "\r\n"), ("utf-32-be", "\r")):
            with self.subTest(encoding=encoding, end=end):
                self.write("settings", end.join(lines).encode(encoding))
                self.assertEqual(self.places("settings"), expected)

    def test_errors_in_listening_addresses_come_in_line_order(self):
        self.write("norn.conf", "unixsocket missing/s\nbind 127.0.0.1,127.0.0.2\n" + "\n" * 7 + "hz many\n")
        said = self.tool("--check", "norn.conf", code=1)
        self.assertEqual([line.split(": ")[0] for line in said.splitlines()[:-1]], ["norn.conf:1", "norn.conf:2", "norn.conf:10"])
        self.write("norn.conf", "unixsocket s\nbind * -::* ::1 localhost -wr..ong\n")
        self.tool("--check", "norn.conf", code=0)
        for words in (("--bind", "-wr..ong"), ("--unixsocket", "s" * 200), ("--unixsocket", ".")):
            self.tool("--check", "norn.conf", *words, code=1)
        self.assertEqual(os.listdir(self.folder), ["norn.conf"])

    def test_a_file_that_includes_itself_ends(self):
        self.write("norn.conf", "include norn.conf\ninclude norn.conf\n")
        self.assertIn("too many included files", self.tool("--check", "norn.conf", code=1))

    def test_errors_in_the_acl_file(self):
        self.write("norn.conf", "aclfile users.acl\n")
        self.assertEqual(self.places("norn.conf"), ["norn.conf:1"])
        self.write("users.acl", "role r +gte\r\nuser a on >sesame role=r\r\nuser b on +nosuch\r\nusr c >sesame\r\n")
        self.assertEqual(self.places("norn.conf"), ["users.acl:1", "users.acl:3", "users.acl:4"])
        self.write("users.acl", "user a on >sesame +get\n")
        self.tool("--check", "norn.conf", code=0)

    def test_errors_in_tls_files_which_are_relative_to_dir(self):
        certificates = Certificates(self.path("data"))
        certificates.make("node")
        certificates.make("old", days=-1)
        self.write("norn.conf", "dir data\ntls-port 1\ntls-cert-file node.crt\ntls-key-file node.key\ntls-ca-cert-file ca.crt\n")
        self.tool("--check", "norn.conf", code=0)
        self.assertIn("expired", self.tool("--check", "norn.conf", "--tls-cert-file", "old.crt", "--tls-key-file", "old.key", code=1))
        os.replace(certificates.path("old.key"), certificates.path("node.key"))
        self.assertEqual(self.places("norn.conf"), ["norn.conf:4"])
        os.remove(certificates.path("ca.crt"))
        self.write("data/node.crt", "sesame")
        self.assertEqual(self.places("norn.conf"), ["norn.conf:3", "norn.conf:5"])

    def test_errors_in_the_options_of_a_cluster(self):
        self.write("norn.conf", "cluster-enabled yes\ncluster-founders 3\ncluster-secret-file missing\nreplicaof 127.0.0.1 1\n")
        self.assertEqual(self.places("norn.conf"), ["norn.conf:2", "norn.conf:3", "norn.conf:4"])

    def test_the_directory_of_the_cluster_config_file(self):
        self.write("norn.conf", "cluster-enabled yes\ncluster-config-file missing/nodes.conf\n")
        self.assertEqual(self.places("norn.conf"), ["norn.conf:2"])
        self.tool("--check", "norn.conf", "--cluster-config-file", "./nodes.conf", code=0)

    def test_errors_in_the_options_of_the_tier(self):
        self.write("norn.conf", "tier-size 1gb\n")
        self.assertEqual(self.places("norn.conf"), ["norn.conf:1"])
        self.write("norn.conf", "tier-size 1gb\ntier-dir missing\n")
        self.assertEqual(self.places("norn.conf"), ["norn.conf:2"])
        self.tool("--check", "norn.conf", "--tier-dir", ".", code=0)


class OtherFiles(CheckCase):
    def test_no_repair_is_advised_or_made(self):
        packed = gzip.compress(b"REDIS0011\xff" + bytes(8))
        files = {"norn.conf": (b"# TS:1\r\nport 1\r\n", 0, 2), "wide.conf": ("port 1\n".encode("utf-16"), 0, 2), "empty.conf": (b"", 0, 2),
                 "dump.rdb.gz": (packed, 2, 2), "dump.rdb": (packed, 1, 1), "appendonly.aof": (packed, 1, 1), "norn.conf.gz": (packed, 2, 2),
                 "notes.md": (b"# Notes\r\n* one\r\n", 2, 2), "env": (b"REDIS_URL=sesame\n", 2, 2), "password": (b"open sesame\n", 2, 2),
                 "dump.rdb.bak": (b"?EDIS0011\nport 1\n", 1, 1), "appendonly.aof.1": (b"?3\r\n", 1, 1),
                 "zeros": (bytes(5000), 2, 2), "app.manifest": (b"<assembly/>\n", 1, 1)}
        for name, (content, checked, repaired) in files.items():
            with self.subTest(name):
                self.write(name, content)
                said = self.tool("--check", name, code=checked) + self.tool("--repair", name, code=repaired)
                self.assertNotIn("--repair", said)
                self.assertNotIn("sesame", said)
                self.assertEqual(Path(self.path(name)).read_bytes(), content)
        self.assertEqual(sorted(os.listdir(self.folder)), sorted(files))

    def test_a_foreign_manifest_and_the_file_of_its_name_are_left_unchanged(self):
        for manifest in (b"sha256 0123\n", b""):
            files = {"norn.conf": b"port 1\n", "norn.conf.manifest": manifest}
            for name, content in files.items():
                self.write(name, content)
            for path in ("norn.conf.manifest", "."):
                with self.subTest(manifest=manifest, path=path):
                    self.assertNotIn("--repair", self.tool("--check", path, code=2) + self.tool("--repair", path, code=2))
                    self.assertEqual({file.name: file.read_bytes() for file in Path(self.folder).iterdir()}, files)

    def test_the_manifest_of_an_old_servers_aof_is_rebuilt(self):
        self.write("appendonly.aof", encode(["SET", "a", "1"]))
        self.write("appendonly.aof.manifest", "junk\n")
        self.assertIn("--repair", self.tool("--check", "appendonly.aof.manifest", code=1))
        self.assertIn("1 keys", self.tool("--repair", "appendonly.aof.manifest", code=0))

    def test_only_a_configuration_is_checked_from_a_pipe(self):
        inputs = {b"": 2, b"REDIS0011\nsesame": 2, encode(["SET", "a", "sesame"]): 2, gzip.compress(b"port 1\n"): 2, b"port 1\n": 0, b"prot 1\n": 1}
        for path in ("-", "/dev/stdin"):
            for text, code in inputs.items():
                done = subprocess.run([NORN, "--check", path], input=text, capture_output=True, timeout=60, check=False)
                self.assertEqual((done.returncode, b"not checked" in done.stdout), (code, code == 2), (path, text, done.stdout))
                self.assertNotIn(b"sesame", done.stdout + done.stderr)

    def test_a_compressed_snapshot_in_a_directory_is_named_as_such(self):
        self.write("dump.rdb", gzip.compress(b"REDIS0011"))
        said = self.tool("--check", ".", code=1)
        self.assertIn("gzip", said)
        self.assertNotIn("--repair", said)

    def test_an_aof_is_recognised_under_any_name(self):
        self.write("copy.conf", b"#TS:1\r\n" + encode(["SET", "a", "\nport 1\n"]) + b"?junk" + encode(["SET", "b", "2"]))
        self.assertIn("--repair", self.tool("--check", "copy.conf", code=1))
        self.assertIn("1 keys", self.tool("--repair", "copy.conf", code=0))


if __name__ == "__main__":
    unittest.main()
