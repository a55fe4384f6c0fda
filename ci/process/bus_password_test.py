"""A password guards the cluster bus of nodes without cluster-secret. ci/upgrade takes such a cluster from 0.7.0, and back."""

import socket
import struct
import subprocess
import unittest
from typing import Any

from cluster import REDIS, ClusterCase, Writer, me, nodes_of, unlock
from harness import HOST, NORN, Server, free_port, wait_for

PASSWORD = {"requirepass": "sesame", "masterauth": "sesame"}
ONLY_USERS = "user default off\nuser link on >sesame ~* &* +@all\n"
PING, MEET = 0, 2
HEADER_BYTES, FRAME_BYTES = 2256, 133


def message_of(kind: int, sender: str, bus_port: int = 1) -> bytes:
    """Returns a message of Valkey without gossip, as engine/cluster/bus/bus_wire.h lays it out."""
    message = bytearray(HEADER_BYTES)
    struct.pack_into(">4sIHHH", message, 0, b"RCmb", HEADER_BYTES, 1, 1, kind)
    message[40:80] = sender.encode()
    struct.pack_into(">H", message, 2248, bus_port)
    return bytes(message)


def answer_to(server: Server, message: bytes) -> bytes:
    with socket.create_connection((HOST, server.port + 10000), timeout=30) as link:
        link.sendall(message)
        return link.recv(FRAME_BYTES, socket.MSG_WAITALL)[:5]


def refusal_of(server: Server) -> str:
    return str(server.info("cluster").get("cluster_last_refusal", ""))


class BusPassword(ClusterCase):
    def locked(self, flags: dict[str, str], *login: str, **how: Any) -> Server:
        server: Server = self.node(flags=flags, **how)
        unlock(server, *(login or [flags["requirepass"]]))
        return server

    def form(self, first: Server, *others: Server) -> list[Server]:
        first.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        for server in others:
            server.ask("CLUSTER", "MEET", HOST, first.port)
        self.await_membership([first, *others])
        self.await_ok([first, *others])
        return [first, *others]

    def await_state(self, servers: list[Server], state: str) -> None:
        wait_for(lambda: all(server.info("cluster")["cluster_password"] == state for server in servers), f"cluster_password:{state}")

    def assert_stays_out(self, member: Server, stranger: Server, reason: str) -> None:
        stranger.ask("CLUSTER", "MEET", HOST, member.port)
        wait_for(lambda: reason in refusal_of(member), reason)
        self.assertNotIn(me(stranger).id, [node.id for node in nodes_of(member)])
        stranger.stop()

    def test_strangers_stay_out_and_get_no_proof(self) -> None:
        first, second = self.form(self.locked(PASSWORD), self.locked(PASSWORD))
        self.assert_stays_out(first, self.node(), "it does not log in with a password")
        self.assert_stays_out(first, self.locked({"requirepass": "other"}), "its password differs")
        self.assert_stays_out(second, self.node(path=REDIS), "send CLUSTER MEET to this node instead")
        self.await_state([first, second], "required")
        with socket.create_server((HOST, free_port())) as own_bus:
            self.assertEqual(answer_to(first, message_of(MEET, "a" * 40, own_bus.getsockname()[1])), b"NLg1R")
            self.assertEqual(answer_to(first, message_of(PING, me(second).id)), b"NLg1R")
            own_bus.setblocking(False)
            self.assertRaises(BlockingIOError, own_bus.accept)
        self.assertIn("NOSECRET", str(first.ask("NODEAUTH", "HELLO", "query", "a" * 40, me(first).id, "0" * 32)))

    def test_a_withdrawn_password_that_an_option_still_holds_admits_no_new_node(self) -> None:
        first, second = self.form(self.locked(PASSWORD), self.locked(PASSWORD))
        self.await_state([first, second], "required")
        for server in (first, second):
            self.assertEqual(server.ask("ACL", "SETUSER", "default", "resetpass", ">other"), "OK")
            unlock(server, "other")
        self.await_state([first, second], "partial")
        self.assert_stays_out(first, self.locked(PASSWORD), "its password differs")
        self.assert_stays_out(second, self.node(), "it does not log in with a password")
        self.await_ok([first, second])

    def test_a_member_that_restarts_without_the_password_is_refused(self) -> None:
        first, second = self.form(self.locked(PASSWORD), self.locked(PASSWORD))
        self.await_state([first, second], "required")
        for server in (second, first):
            server.kill()
        first, second = self.again(first, PASSWORD), self.again(second)
        unlock(first, "sesame")
        wait_for(lambda: "requires a cluster-secret or a password" in refusal_of(second), "the refusal")
        self.assertFalse(all(node.connected for node in nodes_of(first)))
        first.ask("CONFIG", "SET", "cluster-secret-required", "no")
        self.await_membership([first, second])

    def test_with_only_users_primaryauth_is_the_key(self) -> None:
        flags = {"primaryuser": "link", "primaryauth": "sesame"}
        first, _ = self.form(*(self.locked(flags, "link", "sesame", config=ONLY_USERS) for _ in range(2)))
        self.assert_stays_out(first, self.node(), "it does not log in with a password")

    def test_a_secret_replaces_the_password_and_is_removed_again(self) -> None:
        servers = self.form(self.locked(PASSWORD), self.locked(PASSWORD))
        for step in (("cluster-secret-required", "no", "cluster-secret", "a-secret-of-this-test"), ("cluster-secret-required", "yes"),
                     ("cluster-secret-required", "no"), ("cluster-secret", ""), ("cluster-secret-required", "yes")):
            for server in servers:
                self.assertEqual(server.ask("CONFIG", "SET", *step), "OK")
            wait_for(lambda: all(server.info("cluster")["cluster_links_to_renew"] == "0" for server in servers), str(step))
            self.await_membership(servers)
        self.await_state(servers, "required")
        self.assertEqual([refusal_of(server) for server in servers], ["", ""])

    def test_a_cluster_moves_in_from_another_server_without_an_outage(self) -> None:
        old = self.form(self.locked(PASSWORD, path=REDIS), self.locked(PASSWORD, path=REDIS))
        new = [self.locked(PASSWORD), self.locked(PASSWORD)]
        writer = Writer(old + new, keys=4)
        writer.start()
        self.addCleanup(writer.halt.set)
        for server in new:
            server.ask("CLUSTER", "MEET", HOST, old[0].port)
        self.await_membership(old + new)
        self.await_state(new, "partial")
        self.assert_stays_out(new[0], self.node(), "it does not log in with a password")
        self.assertEqual(answer_to(new[0], message_of(PING, me(new[1]).id)), b"NLg1R")
        new[0].ask("CLUSTER", "REPLICATE", me(old[0]).id)
        self.await_agreement(old + new)
        self.await_replicas(new)
        new[0].ask("CLUSTER", "FAILOVER")
        wait_for(lambda: me(new[0]).is_primary(), "norn takes over")
        writer.await_round()
        writer.stop()
        self.assertEqual(writer.refusals, [])
        for server in old:
            gone = me(server).id
            server.stop()
            for member in new:
                member.ask("CLUSTER", "FORGET", gone)
        self.await_state(new, "required")

    def test_a_tool_sends_its_login_to_no_member_that_lacks_the_password(self) -> None:
        first, stranger = self.form(self.locked({**PASSWORD, "cluster-secret-required": "no"}), self.node())
        done = subprocess.run([NORN, "--status", f"redis://:sesame@{HOST}:{first.port}"], capture_output=True, text=True, timeout=60, check=False)
        self.assertIn("2 of 2 nodes are up", done.stdout)
        self.assertIn("cmdstat_nodestatus", stranger.info("commandstats"))
        self.assertNotIn("cmdstat_auth", stranger.info("commandstats"))


if __name__ == "__main__":
    unittest.main()
