#!/usr/bin/env python3
"""The tools take valkey-cli's addresses, logins and TLS flags, show no password, and explain their own flags."""

import itertools
import os
import socket
import ssl
import subprocess
import threading
import unittest
from pathlib import Path

from certificates import Certificates, openssl
from harness import HOST, NORN, FolderCase, free_port, wait_for
from reference import sim_help

PASSWORD = "se:sa@me/%"
ENCODED = "se%3Asa%40me%2F%25"


class ToolCase(FolderCase):
    numbers = itertools.count()

    def tool(self, *words, code=0, **variables):
        environment = {name: value for name, value in os.environ.items() if not name.endswith("CLI_AUTH")}
        done = subprocess.run([NORN, *words], env=environment | variables, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60,
                              check=False)
        said = done.stdout + done.stderr
        self.assertEqual(done.returncode, code, said)
        for secret in ("se:sa", "se%3A", "sesame"):
            self.assertNotIn(secret, said)
        return said

    def new_directory(self):
        return self.path(f"out{next(self.numbers)}")

    def made_directory(self):
        os.mkdir(folder := self.new_directory())
        return folder

    def all_tools(self, address, *flags, **variables):
        backup = self.new_directory()
        self.assertIn("HEALTHY", self.tool("--status", address, *flags, **variables))
        self.tool("--backup", address, backup, *flags, **variables)
        self.tool("--restore", address, backup, "--replace", *flags, **variables)
        self.tool("--compare", address, *flags, **variables)


class Logins(ToolCase):
    def test_each_way_to_give_a_password(self):
        at = f"{HOST}:{self.start({'requirepass': PASSWORD}).port}"
        self.all_tools(at, "-a", PASSWORD, "--no-auth-warning", VALKEYCLI_AUTH="wrong")
        self.all_tools(at, VALKEYCLI_AUTH=PASSWORD, REDISCLI_AUTH="wrong")
        self.all_tools(f"valkey://{at}/0", REDISCLI_AUTH=PASSWORD)
        self.all_tools(f"redis://:{ENCODED}@{at}")
        self.tool("-a", PASSWORD, "--status", f"redis://:wrong@{at}")
        self.all_tools(f"redis://{ENCODED}@{at}")
        self.tool("--status", f"redis://{ENCODED}@{at}", VALKEYCLI_AUTH="wrong")
        self.tool("--status", "--json", "-u", f"redis://:{ENCODED}@{at}")
        self.tool("--backup", "--partial", at, self.new_directory(), "-a", PASSWORD)
        self.assertIn("refuses the password", self.tool("--status", f"redis://:sesame@{at}", code=2))
        self.assertIn("WRONGPASS", self.tool("--backup", at, self.new_directory(), "-a", "sesame", code=1))

    def test_user_is_a_directive_for_the_server_and_a_login_for_a_tool(self):
        server = self.start(config="user default off\nuser ops on >sesame ~* &* +@all\n", wait=False)
        at = f"{HOST}:{server.port}"
        wait_for(lambda: "Ready to accept" in server.log(), "the start")
        self.all_tools(at, "--user", "ops", VALKEYCLI_AUTH="sesame")
        self.all_tools(f"redis://ops:sesame@{at}")
        self.all_tools(f"redis://ops@{at}", "-a", "sesame")
        self.all_tools(f"redis://ops@{at}", VALKEYCLI_AUTH="sesame")
        self.tool("--backup", f"redis://sesame@{at}", self.new_directory(), code=1, VALKEYCLI_AUTH="wrong")
        self.assertIn("needs a password", self.tool("--status", at, "--user", "ops", code=2))
        bundle = self.new_directory()
        self.tool("--status", at, "--user=ops", "--pass=sesame", "--bundle", bundle)
        self.assertEqual([path for path in Path(bundle).rglob("*") if path.is_file() and b"sesame" in path.read_bytes()], [])
        self.assertIn(b"ops", self.start({"user": "ops", "save": ""}).ask("ACL", "USERS"))

    def test_a_unix_socket_as_a_url(self):
        self.start({"unixsocket": self.path("norn@1.sock")})
        self.all_tools("unix://" + self.path("norn@1.sock"))
        self.tool("--status", "unix://:sesame@" + self.path("norn@1.sock"), code=2)

    def test_compare_sends_the_login_of_a_url_only_to_its_server(self):
        servers = {password: self.start({"requirepass": password}, folder=self.made_directory()) for password in ("sesame1", "sesame2")}
        self.tool("--compare", *(f"redis://:{password}@{HOST}:{server.port}" for password, server in servers.items()), code=2)
        for password, server in servers.items():
            with server.wire() as wire:
                wire.run("AUTH", password)
                self.assertEqual(wire.run("ACL", "LOG"), [])

    def test_a_variable_for_another_server_does_no_harm(self):
        self.all_tools(f"{HOST}:{self.start().port}", VALKEYCLI_AUTH="sesame")

    def test_a_server_without_auth_does_not_echo_the_password(self):
        at = f"{HOST}:{self.start(config='rename-command AUTH LOGIN').port}"
        self.assertIn("no AUTH", self.tool("--backup", at, self.new_directory(), "-a", "sesame", code=1))

    def test_no_error_shows_the_password(self):
        at = f"{HOST}:{free_port()}"
        for address in (f"redis://:sesame@{at}", f"http://u:sesame@{at}", f"u:sesame@{at}", "redis://:sesame", f"redis://u:sesame%@{at}",
                        f"redis://{at}?password=sesame", f"redis://:sesame@{HOST}:99999", f"redis://{at}/sesame"):
            self.tool("--status", address, code=2)
            self.tool("--backup", address, self.new_directory(), code=1)
            self.tool("--compare", at, address, code=1)
        for words in (["--stauts"], ["--list"], ["--check"], ["--backup", at], []):
            self.tool(*words, f"redis://:sesame@{at}", code=1)
        for words in (["-asesame"], ["--pas", "sesame"], ["--password=sesame"], ["-p", "sesame"], ["--tls=sesame"]):
            self.tool("--status", at, *words, code=2)
        self.assertIn("all databases", self.tool("--restore", f"redis://{at}/3", self.folder, code=1))

    def test_a_misplaced_password_is_not_shown(self):
        at = f"{HOST}:{free_port()}"
        Path(conf := self.path("norn.conf")).write_text(f"port {free_port()}\n", encoding="ascii")
        for words in ([conf], ["--check", conf]):
            self.assertIn("requirepass", self.tool(*words, "--bind", HOST, "-a", "sesame", code=1))
        self.assertIn("not shown", self.tool("--backup", at, self.new_directory(), "--user", "backup", "sesame", code=1))
        self.assertIn("not shown", self.tool("--status", at, "--user", "backup", "sesame", code=2))
        self.tool("--restore", at, self.folder, "--user", "backup", "sesame", code=1)
        self.tool("--compare", at, "--user", "backup", "sesame", code=1)
        self.assertIn("missing.conf", self.tool("--status", at, "missing.conf", code=2))
        self.assertIn("'--pass' or '-a'", self.tool("--status", at, "--password", "sesame", code=2))

    def test_a_configuration_error_hides_the_login_of_a_url(self):
        for line in ("replicaof {}", "include {}", "{} 1", "port={}"):
            Path(conf := self.path("norn.conf")).write_text(line.format(f"redis://u:a@sesame@{HOST}:1"), encoding="ascii")
            for words in ([conf], ["--check", conf]):
                self.assertIn(f"redis://(redacted)@{HOST}:1", self.tool(*words, code=1))


class Tls(ToolCase):
    def setUp(self):
        super().setUp()
        self.certificates = Certificates(self.path("ca"))
        self.certificates.make("node")
        self.ca = self.certificates.path("ca.crt")

    def serve(self, name="node", **more):
        port = free_port()
        server = self.start(self.certificates.flags(name, port, **{"tls_auth_clients": "no", **more}), folder=self.made_directory())
        return server, f"{HOST}:{port}"

    def test_a_ca_is_enough_unless_the_server_asks_for_a_certificate(self):
        _, at = self.serve()
        self.all_tools(f"rediss://{at}", "--cacert", self.ca)
        self.assertIn("need --tls", self.tool("--status", at, "--cacert", self.ca, code=2))
        _, at = self.serve(tls_auth_clients="yes")
        self.tool("--status", at, "--tls", "--cacert", self.ca, code=2)
        self.all_tools(at, *self.certificates.cli("node"))

    def test_tls_takes_no_value(self):
        self.assertIn("--tls takes no value", self.tool("--status", f"{HOST}:{free_port()}", "--tls", "yes", code=2))

    def test_a_handshake_without_an_answer_asks_about_the_port(self):
        with socket.create_server((HOST, free_port())) as silent:
            said = self.tool("--status", f"rediss://{HOST}:{silent.getsockname()[1]}", "--cacert", self.ca, code=2)
        self.assertIn("Does this port use TLS?", said)

    def test_a_certificate_of_another_ca_is_refused(self):
        _, at = self.serve()
        other = Certificates(self.path("other")).path("ca.crt")
        self.assertIn("certificate verify failed", self.tool("--status", at, "--tls", "--cacert", other, code=2))
        self.assertIn("--cacert", self.tool("--backup", f"rediss://{at}", self.new_directory(), code=1, SSL_CERT_FILE=other))

    def test_with_the_systems_cas_the_certificate_must_name_the_host(self):
        _, at = self.serve()
        self.assertIn("mismatch", self.tool("--status", f"rediss://{at}", code=2, SSL_CERT_FILE=self.ca))
        Path(self.certificates.path("node.ext")).write_text(f"subjectAltName=IP:{HOST}\n", encoding="ascii")
        openssl("x509", "-req", "-in", "node.csr", "-CA", "ca.crt", "-CAkey", "ca.key", "-extfile", "node.ext", "-out", "node.crt",
                folder=self.certificates.folder)
        _, at = self.serve()
        self.tool("--status", f"rediss://{at}", SSL_CERT_FILE=self.ca)
        self.tool("--status", f"rediss://{at}", "--cacert", self.ca, SSL_CERT_FILE=self.ca)

    def test_with_public_cas_in_cacert_the_certificate_must_name_the_host(self):
        _, at = self.serve()
        cas = [self.ca] + [Certificates(self.path(f"ca{i}")).path("ca.crt") for i in range(9)]
        for count, system, code in ((2, cas[2], 0), (2, cas[1], 2), (10, self.path("none"), 2)):
            Path(self.path("bundle")).write_bytes(b"".join(Path(ca).read_bytes() for ca in cas[:count]))
            said = self.tool("--status", f"rediss://{at}", "--cacert", self.path("bundle"), code=code, SSL_CERT_FILE=system)
            self.assertEqual("mismatch" in said, code == 2, said)

    def test_compare_ignores_endpoint_tls(self):
        port = self.start().port
        self.tool("--compare", f"{HOST}:{port}", "--endpoint-port", str(port), "--endpoint-tls", "yes")

    def test_a_host_name_is_sent_as_sni_with_a_client_certificate(self):
        names, context = [], ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certificates.path("node.crt"), self.certificates.path("node.key"))
        context.sni_callback = lambda _socket, name, _context: names.append(name)
        with socket.create_server((HOST, free_port())) as listener:
            listener.settimeout(60)

            def accept_one():
                with listener.accept()[0] as connection, listener:
                    context.wrap_socket(connection, server_side=True).close()
            thread = threading.Thread(target=accept_one)
            thread.start()
            self.tool("--compare", f"localhost:{listener.getsockname()[1]}", *self.certificates.cli("node"), code=1)
            thread.join()
        self.assertEqual(names, ["localhost"])

    def test_a_discovered_node_is_verified_too(self):
        primary, at = self.serve()
        other = Certificates(self.path("other"))
        other.make("node")
        self.serve(tls_cert_file=other.path("node.crt"), tls_key_file=other.path("node.key"), tls_replication="yes",
                   replicaof=at.replace(":", " "))
        wait_for(lambda: "state=online" in primary.info("replication").get("slave0", ""), "the replica")
        self.assertIn("certificate verify failed", self.tool("--status", f"rediss://{at}", "--cacert", self.ca, "--json", code=1))


class Help(ToolCase):
    def test_each_tool_explains_its_flags_within_80_columns(self):
        for tool in ("status", "backup", "restore", "compare", "check", "repair", "list", "forget"):
            text = self.tool(f"--{tool}", "--help")
            self.assertIn(f"Usage: norn-server --{tool} ", text)
            self.assertEqual([line for line in text.splitlines()[1:] if len(line) > 80], [])
        self.assertRegex(self.tool("--restore", "x:1", "-h"), r"--dry-run +print what")

    def test_every_flag_takes_its_value_after_an_equals_sign_too(self):
        at, page, bundle = f"{HOST}:{self.start().port}", self.path("status.html"), self.new_directory()
        self.tool("--status", f"--html={page}", at, f"--bundle={bundle}")
        self.assertIn(f"<title>healthy: {at}", Path(page).read_text(encoding="utf-8"))
        self.assertTrue(list(Path(bundle).iterdir()))
        self.assertIn("--json takes no value", self.tool("--status", at, "--json=yes", code=2))
        self.assertIn("--dry-run is no flag of --repair", self.tool("--repair", "dump.rdb", "--dry-run", code=1))
        self.assertIn("--owner needs a value", self.tool("--check", self.folder, "--owner", code=1))

    def test_list_knows_a_backup_in_a_directory(self):
        backup = self.new_directory()
        self.tool("--backup", f"{HOST}:{self.start().port}", backup)
        self.assertIn("is a backup, and no archive", self.tool("--list", backup, code=1))

    def test_a_missing_argument_gets_the_usage_of_the_help(self):
        for tool, code in (("--status", 2), ("--backup", 1), ("--restore", 1), ("--compare", 1), ("--check", 1), ("--list", 1), ("--forget", 1)):
            usage = self.tool(tool, "--help").splitlines()[0]
            self.assertEqual(self.tool(tool, code=code).splitlines()[0], usage.replace("Usage", "usage"))

    def test_a_mistyped_flag_gets_the_nearest_one(self):
        for words, meant, code in ((["--stauts", "x:1"], "--status", 1), (["--status", "x:1", "--jsno"], "--json", 2),
                                   (["--status", "x:1", "-json"], "--json", 2), (["--restore", "x:1", "d", "--dryrun"], "--dry-run", 1),
                                   (["--backup", "x:1", "d", "--requirpass", "sesame"], "--requirepass", 1)):
            said = self.tool(*words, code=code)
            self.assertIn(f"did you mean '{meant}'?", said)
            self.assertNotIn("FATAL", said)

    def test_the_simulator_has_the_servers_version_and_a_plain_help(self):
        version = subprocess.run([sim_help.NORN_SIM, "--version"], capture_output=True, text=True, timeout=60, check=True).stdout
        self.assertEqual(version.split(), ["norn-sim", self.tool("--version").split()[1]])
        self.assertRegex(sim_help.help_text("serve"), r"(?s)--zones N .*\[from 1 to 26\].*--stepped  ")
        for verb in sim_help.verbs():
            self.assertNotRegex(sim_help.help_text(verb), r"\b(UINT|INT|FLOAT|TEXT|REQUIRED)\b|Excludes:|Needs:")

    def test_the_log_states_the_persistence_and_memory_settings(self):
        log = self.start({"save": ""}).log()
        self.assertIn('Persistence: appendonly no, save "". A crash loses all keys', log)
        self.assertIn("Memory: maxmemory 0 (no limit), maxmemory-policy noeviction", log)
        log = self.start({"appendonly": "yes", "save": "60 1", "memory-limit": "1gb", "maxmemory": "50%"}).log()
        self.assertIn('Persistence: appendonly yes, appendfsync everysec, save "60 1". A crash loses no acknowledged write', log)
        self.assertIn("Memory: maxmemory 536870912 (512.0 MiB)", log)


if __name__ == "__main__":
    unittest.main()
