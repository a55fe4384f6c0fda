"""cluster-secret and cluster-seeds between real processes: the steps of server/manual/access.md, strangers, and founding."""

import hashlib
import hmac
import os
import re
import shutil
import socket
import subprocess
import unittest

from cluster import ClusterCase, Writer, cluster_info, free_node_port, nodes_of
from harness import HOST, ROOT, Server, wait_for

SECRET = "a-secret-of-this-test"


def manual_steps():
    with open(os.path.join(ROOT, "server", "manual", "access.md"), encoding="utf-8") as file:
        return [line.strip() for line in file if re.match(r"(cat .* && )?redis-cli CONFIG SET cluster-secret", line)]


def id_of(server):
    return server.ask("CLUSTER", "MYID").decode()


def linked(servers):
    views = [nodes_of(server) for server in servers]
    ids = sorted(map(id_of, servers))
    return all(sorted(n.id for n in view) == ids and all(n.connected and not n.fails() for n in view) for view in views)


class Secret(ClusterCase):
    def form(self, flags):
        """Two primaries, and a replica of the first."""
        servers = [self.node(flags=flags) for _ in range(3)]
        servers[0].ask("CLUSTER", "ADDSLOTSRANGE", 0, 8191)
        servers[1].ask("CLUSTER", "ADDSLOTSRANGE", 8192, 16383)
        for server in servers[1:]:
            server.ask("CLUSTER", "MEET", HOST, servers[0].port)
        wait_for(lambda: linked(servers), "all are linked")
        servers[2].ask("CLUSTER", "REPLICATE", id_of(servers[0]))
        self.await_ok(servers)
        wait_for(lambda: servers[2].info("replication").get("master_link_status") == "up", "the replica has a copy")
        return servers

    def test_the_manuals_steps_cost_no_write(self):
        for name, secret in (("secret", SECRET), ("old-secret", SECRET), ("new-secret", SECRET + "-2")):
            with open(self.path(name), "w", encoding="utf-8") as file:
                file.write(secret + "\n")

        def run(server, line):
            line = line.replace("/etc/norn", self.folder).replace("redis-cli", f"redis-cli -h {HOST} -p {server.port}")
            return subprocess.run(["bash", "-c", line], cwd=self.folder, capture_output=True, text=True, timeout=60, check=True).stdout.strip()
        self.check_steps(manual_steps(), run)

    def test_the_same_steps_without_a_file_cost_no_write(self):
        steps = [("cluster-secret-required", "no", "cluster-secret", SECRET), ("cluster-secret-required", "yes"),
                 ("cluster-secret", SECRET + "-2", "cluster-secret-previous", SECRET), ("cluster-secret-previous", ""),
                 ("cluster-secret-required", "no"), ("cluster-secret", ""), ("cluster-secret-required", "yes")]
        self.check_steps(steps, lambda server, options: server.ask("CONFIG", "SET", *options))

    def check_steps(self, steps, run):
        """Introduces, changes and removes a secret under load. `run(server, step)` returns the server's reply."""
        servers = self.form({"cluster-node-timeout": "3000"})
        writer = Writer(servers, keys=4)
        writer.start()
        self.addCleanup(writer.halt.set)
        wait_for(lambda: len(writer.acknowledged) == 4, "the first writes")
        states = []
        for step in steps:
            for server in servers:
                self.assertEqual(run(server, step), "OK", step)
            wait_for(lambda: all(s.info("cluster").get("cluster_links_to_renew", "0") == "0" for s in servers) and linked(servers), step)
            states.append(servers[0].info("cluster").get("cluster_secret"))
        writer.stop()
        self.assertEqual(states, ["optional", "required", "required", "required", "optional", None, None])
        self.assertEqual(writer.refusals, [])

    def test_nodes_need_no_user_and_strangers_stay_out(self):
        file = self.path("secret")
        with open(file, "wb") as out:
            out.write(b"\xef\xbb\xbf" + SECRET.encode() + b"\r\n")
        first, second, replica = servers = self.form({"cluster-secret-file": file})
        for flags, reason in (({}, "requires a cluster-secret"), ({"cluster-secret": SECRET + "x"}, "differs"),
                              ({"cluster-secret": SECRET, "cluster-name": "other"}, "differs")):
            stranger = self.node(flags={"cluster-node-timeout": "15000", **flags})
            stranger.ask("CLUSTER", "MEET", HOST, first.port)
            wait_for(lambda s=stranger, r=reason: r in s.info("cluster").get("cluster_last_refusal", ""), reason)
            self.assertIn(reason, stranger.log())
            stranger.stop()
        self.assertIn("it does not log in", first.log())
        self.assertEqual(len(nodes_of(first)), 3)

        idle = [socket.create_connection((HOST, first.port + 10000)) for _ in range(140)]
        for one in idle:
            self.addCleanup(one.close)
        idle[0].settimeout(30)
        self.assertEqual(idle[0].recv(1), b"")

        os.remove(file)
        self.assertIn("cluster-secret-file", str(first.ask("CONFIG", "SET", "cluster-secret-file", file)))
        second_id = id_of(second)
        wires = [self.enterContext(server.wire()) for server in servers]
        for wire in wires:
            self.assertEqual(wire.run("ACL", "SETUSER", "admin", "on", ">pw", "~*", "&*", "+@all"), "OK")
            wire.run("AUTH", "admin", "pw")
            self.assertEqual(wire.run("ACL", "SETUSER", "default", "off"), "OK")
        self.assertEqual(wires[2].run("CLIENT", "KILL", "TYPE", "master"), 1)
        wires[0].run("SET", "b", "moved")  # slot 3300
        wait_for(lambda: wires[2].run("DBSIZE") == 1, f"the replica at {replica.port} logs in again")
        self.assertEqual(wires[0].run("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 3300, 3300, "NODE", second_id), "OK")
        wait_for(lambda: wires[1].run("GET", "b") == b"moved", "the slot has moved")

    def test_the_login_is_as_documented_and_the_secret_shows_nowhere(self):
        server = self.node(flags={"loglevel": "debug", "slowlog-log-slower-than": "0"})
        server.ask("CONFIG", "SET", "cluster-secret", SECRET)
        own, other, nonce = id_of(server), "a" * 40, "1" * 32
        shown = [server.ask(*command) for command in (("CONFIG", "GET", "*"), ("INFO", "everything"), ("SLOWLOG", "GET"))]
        server.ask("CONFIG", "SET", "requirepass", "pw")
        with server.wire() as wire:
            def proof(side, challenge):
                text = f"norn-login-1 {side} query {other} {own} {nonce} {challenge} "
                return hmac.new(SECRET.encode(), text.encode(), hashlib.sha256).hexdigest()
            self.assertIn("WRONGNODE", str(wire.run("NODEAUTH", "HELLO", "query", other, other, nonce)))
            old = wire.run("NODEAUTH", "HELLO", "query", other, own, nonce)
            wire.run("NODEAUTH", "HELLO", "query", other, own, nonce)
            self.assertIn("WRONGSECRET", str(wire.run("NODEAUTH", "PROVE", proof("connects", old))))
            self.assertIn("NOAUTH", str(wire.run("DBSIZE")))
            challenge = wire.run("NODEAUTH", "HELLO", "query", other, own, nonce)
            self.assertEqual(wire.run("NODEAUTH", "PROVE", proof("connects", challenge)), proof("accepts", challenge))
            self.assertEqual(wire.run("DBSIZE"), 0)
        server.stop()
        for folder, _, names in os.walk(server.folder):
            for name in names:
                with open(os.path.join(folder, name), "rb") as file:
                    shown.append(file.read())
        self.assertNotIn(SECRET, repr(shown))

        with Server(config="cluster-secret too-short\n", wait=False) as refused:
            self.assertEqual(refused.wait_exit(), 1)
            self.assertIn("16 to 1024 bytes", refused.log())
            self.assertNotIn("too-short", refused.log())


class Seeds(ClusterCase):
    def test_founding_new_ports_and_a_lost_disk(self):
        ports = [free_node_port() for _ in range(3)]

        def start(n, port):
            seeds = " ".join(f"localhost:{seed + 10000}" for seed in ports)
            return self.node(folder=self.path(f"seed-{n}"), port=port, flags={
                "cluster-name": "test", "cluster-secret": SECRET, "cluster-seeds": seeds, "cluster-founders": "3",
                "cluster-announce-human-nodename": f"node-{n}", "cluster-node-timeout": "1000", "appendonly": "yes"})

        servers = [start(n, ports[n]) for n in range(2)]
        wait_for(lambda: servers[0].info("cluster").get("cluster_not_founded") == "seed 3 does not answer", "it waits")
        self.assertEqual(cluster_info(servers[0])["cluster_slots_assigned"], "0")
        servers.append(start(2, ports[2]))
        self.await_ok(servers)
        wait_for(lambda: linked(servers), "all are linked")
        self.assertEqual(servers[0].ask("SET", "key", "value"), "OK")

        for server in servers:
            server.stop()
        shutil.rmtree(self.path("seed-1"))
        servers = [start(n, ports[(n + 2) % 3]) for n in range(3)]  # the empty node is the first seed now
        wait_for(lambda: linked(servers), "all have found each other, and the old id is gone")
        self.await_ok(servers)
        self.assertEqual(servers[0].ask("GET", "key"), b"value")

        servers[0].ask("CONFIG", "SET", "cluster-announce-client-port", "7")
        wait_for(lambda: str(servers[1].ask("GET", "key")).endswith(f"{HOST}:7"), "redirects name the clients' port")
        self.assertEqual(servers[0].ask("CLUSTER", "SLOTS")[0][2][1], 7)
        servers[1].ask("CLUSTER", "REPLICATE", id_of(servers[0]))
        wait_for(lambda: servers[1].ask("DBSIZE") == 1, "replication uses the nodes' port")


if __name__ == "__main__":
    unittest.main()
