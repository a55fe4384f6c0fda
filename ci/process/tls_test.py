"""TLS: clients, replication and the cluster bus over it, and options and files that are refused, changed and replaced."""

import os
import socket
import ssl
import subprocess
import unittest

import redis
from certificates import Certificates, openssl
from cluster import ClusterCase, nodes_of, slot_of
from harness import HOST, NORN, FolderCase, Server, free_port, wait_for
from replication import ReplicationCase
from wire import ErrorReply, Wire, WireError, encode

REDIS = "redis-server"


class TlsClients(FolderCase):
    def setUp(self) -> None:
        super().setUp()
        self.certificates = Certificates(self.path("certificates"))
        self.certificates.make("server")
        self.certificates.make("client")

    def serve(self, **more):
        self.tls_port = free_port()
        server = Server(self.certificates.flags("server", self.tls_port, **more))
        self.addCleanup(server.stop)
        return server

    def wire(self, name="client", **how):
        return Wire((HOST, self.tls_port), tls=self.certificates.client(name, **how))

    def assert_refused(self, *names):
        for name in names:
            with self.subTest(name), self.assertRaises((ssl.SSLError, ConnectionError, WireError)):
                with self.wire(name) as wire:
                    wire.run("PING")

    def test_commands_of_every_size(self) -> None:
        self.serve()
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            with self.subTest(version), self.wire(version=version) as wire:
                for size in (0, 1, 16383, 16384, 16385, 5_000_000):
                    self.assertEqual(wire.run("SET", "key", b"v" * size), "OK")
                    self.assertEqual(wire.run("GET", "key"), b"v" * size)

    def test_a_pipeline_longer_than_any_buffer_is_answered_whole(self) -> None:
        self.serve()
        with self.wire() as wire:
            wire.run("SET", "key", b"v" * 1000)
            count = 20_000
            wire.send(encode(["GET", "key"]) * count)
            for _ in range(count):
                self.assertEqual(wire.read_raw(), b"$1000\r\n" + b"v" * 1000 + b"\r\n")

    def test_known_clients(self) -> None:
        self.serve()
        cli = ["redis-cli", "-p", str(self.tls_port), *self.certificates.cli("client")]
        self.assertEqual(subprocess.run([*cli, "SET", "a", "1"], capture_output=True, check=True).stdout, b"OK\n")
        bench = subprocess.run(["redis-benchmark", "-p", str(self.tls_port), *self.certificates.cli("client"), "-t", "set,get", "-n", "2000",
                                "-P", "16", "-c", "20", "-q"], capture_output=True, check=True, timeout=60)
        self.assertIn(b"GET:", bench.stdout)
        client = redis.Redis(HOST, self.tls_port, ssl=True, ssl_ca_certs=self.certificates.path("ca.crt"), ssl_check_hostname=False,
                             ssl_certfile=self.certificates.path("client.crt"), ssl_keyfile=self.certificates.path("client.key"))
        self.assertEqual(client.get("a"), b"1")
        client.close()

    def test_who_must_show_a_certificate(self) -> None:
        server = self.serve()
        strangers = Certificates(self.path("strangers"))
        strangers.make("stranger")
        for ending in ("crt", "key"):
            os.link(strangers.path(f"stranger.{ending}"), self.certificates.path(f"stranger.{ending}"))
        self.assert_refused(None, "stranger")
        wait_for(lambda: "Error accepting a TLS connection" in server.log(), "a line about it")
        with server.wire() as wire:
            self.assertEqual(wire.run("CONFIG", "SET", "tls-auth-clients", "optional"), "OK")
            self.assert_refused("stranger")
            with self.wire(None) as other:
                self.assertEqual(other.run("PING"), "PONG")
            self.assertEqual(wire.run("CONFIG", "SET", "tls-auth-clients", "no"), "OK")
            with self.wire("stranger") as other:
                self.assertEqual(other.run("PING"), "PONG")
            self.assertGreaterEqual(int(server.info("tls")["tls_handshakes_failed"]), 3)

    def test_a_certificate_names_its_user(self) -> None:
        self.certificates.make("named", common_name="default")
        self.certificates.make("by-uri", common_name="other", uri="default")
        server = self.serve(requirepass="secret", tls_auth_clients_user="CN")
        for field, welcome, stranger in (("CN", "named", "by-uri"), ("URI", "by-uri", "named")):
            with self.subTest(field), server.wire() as admin:
                admin.run("AUTH", "secret")
                self.assertEqual(admin.run("CONFIG", "SET", "tls-auth-clients-user", field), "OK")
                with self.wire(welcome) as wire:
                    self.assertEqual(wire.run("PING"), "PONG")
                with self.wire(stranger) as wire:
                    self.assertIsInstance(wire.run("PING"), ErrorReply)

    def test_the_certificate_of_a_user_who_is_off_is_refused(self) -> None:
        self.certificates.make("locked", common_name="locked")
        server = self.serve(tls_auth_clients_user="CN")
        self.assertEqual(server.ask("ACL", "SETUSER", "locked", "off", "+@all", "~*"), "OK")
        with self.wire("locked") as wire:
            wire.send(encode(["PING"]))
            self.assertNotIn(b"PONG", wire.read_until_closed())
        self.assertEqual(server.ask("ACL", "SETUSER", "locked", "on"), "OK")
        with self.wire("locked") as wire:
            self.assertEqual(wire.run("ACL", "WHOAMI"), b"locked")

    def test_an_expired_certificate_is_refused_and_takes_no_place(self) -> None:
        server = self.serve(tls_auto_reload_interval=1)
        first, path = self.serial(), self.certificates.path
        self.certificates.make("old", days=-1)
        with server.wire() as wire:
            refusal = wire.run("CONFIG", "SET", "tls-cert-file", path("old.crt"), "tls-key-file", path("old.key"))
            self.assertIn("has expired", str(refusal))
            self.certificates.make("server", days=-1)  # on disk, where the server looks
            wait_for(lambda: "Keeping the previous TLS certificates" in server.log(), "the new files are refused")
            self.assertEqual(self.serial(), first)
        start = Server(self.certificates.flags("old", free_port()), wait=False)
        self.assertNotEqual(start.wait_exit(), 0)
        self.assertIn("has expired", start.log())
        start.stop()

    def test_clear_text_and_silence_are_no_clients(self) -> None:
        server = self.serve()
        with socket.create_connection((HOST, self.tls_port), 20) as silent, Wire((HOST, self.tls_port)) as plain:
            plain.send(b"PING\r\n")
            self.assertNotIn(b"PONG", plain.read_until_closed())
            with self.wire() as wire:  # meanwhile others are served
                self.assertEqual(wire.run("PING"), "PONG")
            self.assertEqual(silent.recv(1), b"")
        wait_for(lambda: "not finished in time" in server.log(), "a line about the silent one")

    def test_the_end_is_announced(self) -> None:
        self.serve()
        with self.wire() as wire:
            wire.socket.suppress_ragged_eofs = False  # an end without close_notify raises
            wire.send(encode(["QUIT"]))
            self.assertEqual(wire.read_raw(), b"+OK\r\n")
            self.assertEqual(wire.socket.recv(1), b"")

    def test_wrong_files_are_named_and_change_nothing(self) -> None:
        server = self.serve()
        self.certificates.make("other")
        path = self.certificates.path
        with open(path("text"), "w", encoding="utf-8") as out:
            out.write("no certificate\n")
        cases = {("tls-cert-file", path("missing.crt")): "No such file", ("tls-cert-file", path("text")): "no start line",
                 ("tls-key-file", path("other.key")): "key values mismatch", ("tls-ca-cert-file", path("text")): "no start line",
                 ("tls-ca-cert-dir", self.folder): "named by its hash", ("tls-ciphers", "NOSUCH"): "no cipher match",
                 ("tls-dh-params-file", path("ca.crt")): "", ("tls-protocols", "SSLv2"): "SSLv2"}
        with server.wire() as wire:
            for (option, value), reason in cases.items():
                with self.subTest(option=option, value=value):
                    before = wire.run("CONFIG", "GET", option)
                    refusal = wire.run("CONFIG", "SET", "hz", 77, option, value)
                    self.assertIsInstance(refusal, ErrorReply)
                    for word in (option, value, reason):
                        self.assertIn(word, str(refusal))
                    self.assertEqual(wire.run("CONFIG", "GET", option), before)
                    flags = {**self.certificates.flags("server", free_port()), option: value}
                    start = Server(flags, wait=False)
                    self.assertNotEqual(start.wait_exit(), 0)
                    for word in (value, reason):
                        self.assertIn(word, start.log())
                    start.stop()
            self.assertEqual(wire.run("CONFIG", "GET", "hz"), [b"hz", b"10"])
        with self.wire() as wire:
            self.assertEqual(wire.run("PING"), "PONG")

    def serial(self):
        with self.wire() as wire:
            return ssl.DER_cert_to_PEM_cert(wire.socket.getpeercert(True))

    def test_new_files_are_taken_by_order_and_by_themselves(self) -> None:
        server = self.serve(tls_auto_reload_interval=0)
        first = self.serial()
        self.certificates.make("server")
        self.assertEqual(self.serial(), first)
        with server.wire() as wire:
            path = self.certificates.path
            order = ("CONFIG", "SET", "tls-cert-file", path("server.crt"), "tls-key-file", path("server.key"))
            self.assertEqual(wire.run(*order), "OK")
            second = self.serial()
            self.assertNotEqual(second, first)
            self.assertEqual(wire.run("CONFIG", "SET", "tls-auto-reload-interval", 1), "OK")
            self.certificates.make("server")
            wait_for(lambda: self.serial() != second, "the new certificate is shown")
        wait_for(lambda: "that changed on disk" in server.log(), "the log tells of it")

    def test_ports_come_and_go(self) -> None:
        server = self.serve(tls_auth_clients="no")
        with self.wire() as wire:
            other = free_port()
            self.assertEqual(wire.run("CONFIG", "SET", "tls-port", other), "OK")
            self.tls_port = other
            self.assertEqual(wire.run("CONFIG", "SET", "port", 0), "OK")
            with self.assertRaises(OSError):
                server.wire()
            with self.wire(None) as again:
                self.assertEqual(again.run("INFO", "server").count(b"tcp_port:%d\r\n" % other), 1)
            # The same port, in clear text from now on.
            self.assertEqual(wire.run("CONFIG", "SET", "port", other, "tls-port", 0), "OK")
            with Wire((HOST, other)) as plain:
                self.assertEqual(plain.run("PING"), "PONG")

    def test_passphrases_folders_and_parameters(self) -> None:
        path = self.certificates.path
        openssl("pkcs8", "-topk8", "-in", "server.key", "-out", "locked.key", "-passout", "pass:open sesame", folder=self.certificates.folder)
        openssl("rehash", ".", folder=self.certificates.folder)
        openssl("dhparam", "-dsaparam", "-out", "dh.pem", "2048", folder=self.certificates.folder)
        more = {"tls_key_file": path("locked.key"), "tls_key_file_pass": "open sesame", "tls_ca_cert_file": "",
                "tls_ca_cert_dir": self.certificates.folder, "tls_dh_params_file": path("dh.pem"), "tls_protocols": "TLSv1.2",
                "tls_ciphers": "ECDHE+AESGCM", "tls_prefer_server_ciphers": "yes", "tls_session_caching": "no"}
        server = self.serve(**more)
        with self.wire() as wire:
            self.assertEqual(wire.run("PING"), "PONG")
            self.assertEqual(wire.socket.version(), "TLSv1.2")
        with server.wire() as wire:
            refusal = wire.run("CONFIG", "SET", "tls-key-file-pass", "wrong")
            self.assertIn("locked.key", str(refusal))
            self.assertNotIn("sesame", str(refusal) + server.log())


class TlsReplication(ReplicationCase):
    def setUp(self) -> None:
        super().setUp()
        self.certificates = Certificates(self.path("certificates"))
        for name in ("server", "outgoing"):
            self.certificates.make(name)

    def serve_tls(self, path=NORN):
        port = free_port()
        path_of = self.certificates.path
        own = {"tls-client-cert-file": path_of("outgoing.crt"), "tls-client-key-file": path_of("outgoing.key")}
        flags = {**self.certificates.flags("server", port, tls_replication="yes"), **own, "requirepass": "", "masterauth": ""}
        return self.serve(flags, path), port

    def test_both_directions_and_redis(self) -> None:
        for first, second in ((NORN, NORN), (NORN, REDIS), (REDIS, NORN)):
            with self.subTest(primary=first, replica=second):
                (primary, port), (replica, _) = self.serve_tls(first), self.serve_tls(second)
                self.storm(primary, 500)
                self.attach(replica, port)
                self.storm(primary, 500, seed=2, wait=1)
                self.assert_same(primary, replica)

    def test_a_link_in_clear_text_ends_when_it_is_to_be_secret(self) -> None:
        (primary, port), replica = self.serve_tls(), self.serve(self.certificates.flags("server", free_port()))
        self.attach(replica, primary.port)
        self.assertEqual(replica.ask("CONFIG", "SET", "tls-replication", "yes"), "OK")
        wait_for(lambda: replica.info("replication")["master_link_status"] == "down", "no link in clear text")
        self.attach(replica, port)
        self.storm(primary, 100, wait=1)
        self.assert_same(primary, replica)


class TlsCluster(ClusterCase):
    def setUp(self) -> None:
        super().setUp()
        self.certificates = Certificates(self.path("certificates"))
        self.certificates.make("node")

    def test_nodes_tell_each_client_the_port_that_fits(self) -> None:
        ports = [free_port() for _ in range(4)]
        flags = [self.certificates.flags("node", port, tls_cluster="yes", tls_replication="yes", cluster_port=free_port()) for port in ports]
        servers = [self.node(flags=one) for one in flags]
        addresses = [f"{HOST}:{port}" for port in ports[:3]]
        tls = self.certificates.cli("node")
        self.cli("create", *addresses, "--cluster-yes", *tls, expect="All 16384 slots covered")
        self.await_ok(servers[:3])
        self.cli("add-node", f"{HOST}:{ports[3]}", addresses[0], "--cluster-slave", *tls, expect="New node added")
        self.await_replicas(servers)
        self.await_agreement(servers)
        plain_ports = {server.port for server in servers}
        self.assertEqual({node.port for node in nodes_of(servers[0])}, plain_ports)
        with servers[0].wire() as plain, Wire((HOST, ports[0]), tls=self.certificates.client("node")) as secret:
            for wire, wanted in ((plain, plain_ports), (secret, set(ports))):
                self.assertEqual({owner[1] for row in wire.run("CLUSTER", "SLOTS") for owner in row[2:]} - wanted, set())
                for key in ("a", "b", "c", "key"):
                    reply = wire.run("GET", key)
                    if isinstance(reply, ErrorReply):
                        self.assertIn(int(str(reply).rsplit(":", 1)[1]), wanted)
        key = next(name for name in map(str, range(10_000)) if slot_of(name) < 100)  # a reshard takes the lowest slots
        owner = next(i for i, s in enumerate(servers) if any("myself" in n.flags and n.slots for n in nodes_of(s))
                     and not isinstance(s.ask("GET", key), ErrorReply))
        self.assertEqual(servers[owner].ask("SET", key, "moves"), "OK")
        target = next(i for i in range(3) if i != owner)
        ids = [next(n.id for n in nodes_of(s) if "myself" in n.flags) for s in servers]
        self.cli("reshard", addresses[0], "--cluster-from", ids[owner], "--cluster-to", ids[target], "--cluster-slots", "100",
                 "--cluster-yes", "--cluster-timeout", "5000", *tls)
        self.await_agreement(servers)
        self.assertEqual(servers[target].ask("GET", key), b"moves")

    def test_slots_move_by_tls_where_only_the_cluster_speaks_it(self) -> None:
        ports, bus_ports = [free_port(), free_port()], [free_port(), free_port()]
        source, target = [self.node(flags=self.certificates.flags("node", port, tls_cluster="yes", cluster_port=bus_port,
                                                                  cluster_announce_port=free_port()))  # nothing listens there
                          for port, bus_port in zip(ports, bus_ports)]
        source.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        source.ask("CLUSTER", "MEET", HOST, ports[1], bus_ports[1])
        self.await_ok([source, target])
        order = ("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 9, "NODE", target.ask("CLUSTER", "MYID"))
        wait_for(lambda: source.ask(*order) == "OK", "the source knows the target")
        wait_for(lambda: any("myself" in node.flags and node.slots for node in nodes_of(target)), "the slots have moved", 10)


if __name__ == "__main__":
    unittest.main()
