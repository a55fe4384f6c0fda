"""Thousands of clients wait at once on a full node, which stays within its limit and serves the others."""

import contextlib
import resource
import select
import socket
import tempfile
import unittest

from certificates import Certificates
from harness import HOST, Server, free_port, info_fields, wait_for
from memory_limit_test import peak_bytes
from memory_loads import END, MB, NOISE, Command, Unserved, connections, exchange, pipeline, values
from wire import encode, parse

LIMIT = 112 * MB
FULL = 64 * MB
CLIENTS = 4000


class WaitingCase(unittest.TestCase):
    def start(self, flags: dict[str, str] | None = None) -> None:
        files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
        self.stack = contextlib.ExitStack()
        self.addCleanup(self.stack.close)
        self.server = self.stack.enter_context(Server({"save": "", "repl-diskless-sync-delay": "0", **(flags or {})}))

    def require_jemalloc(self) -> None:
        if self.server.info("memory")["mem_allocator"] != "jemalloc":
            # reason: a build with sanitizers has no jemalloc; owner: net/client/request_gate.h
            self.skipTest("a sanitizer takes memory of its own")

    def await_clients(self, field: str, count: int) -> None:
        wait_for(lambda: int(self.server.info("clients")[field]) == count, f"{field} is {count}")


class SuspendedWaits(WaitingCase):
    def test_each_end_of_a_wait_has_its_reply(self) -> None:
        self.start({"threads": "1"})
        wires = [self.stack.enter_context(self.server.wire()) for _ in range(20)]
        ids = [wire.run("CLIENT", "ID") for wire in wires]
        self.assertEqual(wires[0].run("WAIT", 1, 10), 0)
        self.assertEqual(wires[0].run("WAITAOF", 0, 1, 10), [0, 0])
        unblocked, failed, departed, acknowledged, demoted = wires[:5]
        for wire in wires[:5]:
            wire.send(encode(["SET", "k", 1]) + encode(["WAIT", 2 if wire is demoted else 1, 0]) + encode(["PING"]))
            self.assertEqual(parse(wire.read_raw()), "OK")
        self.await_clients("blocked_clients", 5)
        self.server.ask("CLIENT", "UNBLOCK", ids[0])
        self.assertEqual(unblocked.read_raw() + unblocked.read_raw(), b":0\r\n+PONG\r\n")
        self.server.ask("CLIENT", "UNBLOCK", ids[1], "ERROR")
        self.assertIn(b"-UNBLOCKED", failed.read_raw())
        departed.close()
        self.await_clients("blocked_clients", 2)
        with Server({"replicaof": f"{HOST} {self.server.port}"}) as replica:
            self.assertEqual(acknowledged.read_raw() + acknowledged.read_raw(), b":1\r\n+PONG\r\n")
            self.server.ask("REPLICAOF", HOST, replica.port)
            self.assertIn(b"-UNBLOCKED", demoted.read_raw())


class FullNode(WaitingCase):
    """Its policy is noeviction, so nothing makes room."""

    def fill(self, at_endpoint: bool = False) -> list[socket.socket]:
        """Starts the node, and returns its idle clients."""
        self.port = free_port()
        self.start({"memory-limit": str(LIMIT), "maxmemory": str(FULL),
                    **({"cluster-enabled": "yes", "endpoint-port": str(self.port)} if at_endpoint else {})})
        self.require_jemalloc()
        if at_endpoint:
            self.server.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        else:
            self.port = self.server.port
        wait_for(lambda: self.server.ask("SET", "count", 0) == "OK", "it takes writes")
        pipeline(self.server.port, values("string", 10_000, FULL * 7 // 8, "old"))
        clients: list[socket.socket] = []
        while len(clients) < CLIENTS:
            clients += self.stack.enter_context(connections(self.port, 200))
            exchange(dict.fromkeys(clients[-200:], END))
        return clients

    def send(self, clients: list[socket.socket], *commands: Command) -> None:
        for client in clients:
            client.sendall(b"".join(map(encode, commands)) + END)

    def assert_served(self, clients: list[socket.socket]) -> None:
        exchange(dict.fromkeys(clients, b""))
        self.assertLess(peak_bytes(self.server), LIMIT)

    def test_wait_ends_when_a_replica_arrives(self) -> None:
        clients = self.fill()
        self.send(clients, ["INCR", "count"], ["WAIT", 1, 0])
        self.await_clients("blocked_clients", CLIENTS)
        with Server({"replicaof": f"{HOST} {self.server.port}"}):
            self.assert_served(clients)

    def check_pause(self, clients: list[socket.socket]) -> None:
        self.server.ask("CLIENT", "PAUSE", 600_000, "WRITE")
        staying, leaving = clients[:-100], clients[-100:]
        self.send(staying, ["INCR", "count"], ["SADD", "pages", NOISE[:4000]])
        self.send(leaving, ["INCR", "count"])
        self.await_clients("blocked_clients", CLIENTS)
        pipeline(self.port, [["PING"], ["MULTI"], ["GET", "count"], ["EXEC"]])
        for client in leaving:
            client.close()
        self.await_clients("blocked_clients", len(staying))
        self.assertEqual(self.server.ask("CLIENT", "KILL", f"{HOST}:{staying.pop().getsockname()[1]}"), "OK")
        self.await_clients("blocked_clients", len(staying))
        self.server.ask("CLIENT", "UNPAUSE")
        self.assert_served(staying)
        self.assertEqual(int(self.server.ask("GET", "count")), len(staying))
        self.assertEqual(self.server.ask("SMEMBERS", "pages"), [NOISE[:4000]])

    def test_paused_writes_run_once_unless_their_clients_have_left(self) -> None:
        self.check_pause(self.fill())

    def test_paused_writes_at_an_endpoint(self) -> None:
        self.check_pause(self.fill(at_endpoint=True))

    def test_paused_pipelines_stay_in_their_sockets(self) -> None:
        clients = self.fill()[:200]
        self.server.ask("CLIENT", "PAUSE", 1500, "WRITE")
        exchange(dict.fromkeys(clients, encode(["SET", "page", NOISE[:10_000]]) * 60 + END))
        self.assertLess(peak_bytes(self.server), LIMIT)

    def test_a_script_that_all_wait_for_can_be_killed(self) -> None:
        script, *clients = self.fill()
        self.server.ask("CONFIG", "SET", "busy-reply-threshold", 600_000)
        self.send([script], ["EVAL", "while true do end", 1, "count"])
        self.send(clients, ["INCR", "count"])
        wait_for(lambda: self.server.ask("SCRIPT", "KILL") == "OK", "the script is killed")
        self.assert_served(clients)

    def test_long_requests(self) -> None:
        clients = self.fill()
        exchange(dict.fromkeys(clients, encode(["SET", "page", NOISE[:40_000]]) + END))
        self.assertLess(peak_bytes(self.server), LIMIT)

    def test_an_endpoint_refuses_blocked_clients_that_never_get_room(self) -> None:
        clients = self.fill(at_endpoint=True)
        self.send(clients, ["BLPOP", "jobs", 0])
        with self.assertRaisesRegex(Unserved, "^OOM .* blocked client"):
            exchange(dict.fromkeys(clients, b""))
        pipeline(self.port, [["RPUSH", "jobs", *range(CLIENTS)]])
        self.assert_served(clients[:1])


class LittleRoom(WaitingCase):
    def fill(self, flags: dict[str, str] | None = None) -> None:
        self.start({"threads": "1", **(flags or {})})
        self.require_jemalloc()
        pipeline(self.server.port, [*values("string", 10_000, 30 * MB, "old"), ["SET", "page", NOISE[:10_000]]])

    def leave_room(self) -> int:
        """Sets and returns a limit at which each kind of request has 16 slots, with 3.5 MB left until producers wait."""
        limit = int(self.server.info("memory")["memory_limit_used"]) + 15 * MB // 2
        self.assertEqual(self.server.ask("CONFIG", "SET", "memory-limit", limit, "maxmemory", limit - 16 * MB), "OK")
        return limit

    def test_endless_pipelines_let_other_clients_in(self) -> None:
        self.fill({"unixsocket": "socket"})  # it never runs empty, as a small TCP window does
        other, *loaders = (self.stack.enter_context(socket.socket(socket.AF_UNIX)) for _ in range(41))
        for client in (other, *loaders):
            client.connect(f"{self.server.folder}/socket")
        self.server.ask("SET", "word", "w" * 20)
        request = encode(["LCS", "word", "word", "LEN"])
        requests, sent = memoryview(request * 20_000), dict.fromkeys(loaders, 0)
        for loader in loaders:
            loader.sendall(encode(["CLIENT", "REPLY", "OFF"]))
            loader.setblocking(False)
        self.leave_room()

        def feed() -> bool:
            for loader in loaders:
                with contextlib.suppress(BlockingIOError):
                    sent[loader] += loader.send(requests[sent[loader] % len(request):])
            return bool(select.select([other], [], [], 0)[0])

        for _ in range(3):
            feed()
            other.sendall(encode(["EXISTS", "page"]))
            wait_for(feed, "the other client has its reply")
            self.assertEqual(other.recv(100), b":1\r\n")

    def test_writes_wait_together_beyond_their_slots(self) -> None:
        self.fill()
        clients = self.stack.enter_context(connections(self.server.port, 60))
        self.leave_room()
        self.server.ask("CLIENT", "PAUSE", 600_000, "WRITE")
        for client in clients:
            client.sendall(encode(["LPOP", "jobs"]) + END)
        self.await_clients("blocked_clients", len(clients))
        self.server.ask("CLIENT", "UNPAUSE")
        exchange(dict.fromkeys(clients, b""))
        self.assertEqual(self.server.info("stats")["memory_budget_waits"], "0")

    def test_tls_clients_whose_records_do_not_fit_are_refused(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            certificates, port = Certificates(folder), free_port()
            certificates.make("server")
            context = certificates.client()
            self.fill(certificates.flags("server", port, tls_auth_clients="no"))
        clients = [self.stack.enter_context(context.wrap_socket(socket.create_connection((HOST, port), 60))) for _ in range(900)]
        operator = self.stack.enter_context(self.server.wire())

        def number(field: str) -> int:
            return int(info_fields(operator.run("INFO"))[field])

        limit = self.leave_room()
        operator.run("CLIENT", "PAUSE", 600_000, "WRITE")
        for client in clients:
            client.sendall(encode(["SET", "page", NOISE[:16_000]]) + END)
        wait_for(lambda: number("blocked_clients") + number("total_error_replies") >= len(clients), "each waits or is refused")
        self.assertLess(number("memory_limit_used"), limit)
        operator.run("CLIENT", "UNPAUSE")
        self.assertEqual({client.recv(100)[:3] for client in clients}, {b"+OK", b"-OO"})


if __name__ == "__main__":
    unittest.main()
