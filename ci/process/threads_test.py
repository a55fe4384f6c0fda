"""Both event loops serve alike, also in batches, and connections change threads without their clients noticing."""

import contextlib
import signal
import socket
import time
import unittest
from collections.abc import Iterator

from certificates import Certificates
from harness import HOST, FolderCase, Server, free_port, wait_for
from wire import Wire, encode, parse


def has_io_uring():
    with Server({"event-loop": "auto"}) as server:
        return server.info("server")["multiplexing_api"] == "io_uring"


def moves(server: Server) -> int:
    return int(server.info("stats")["connections_moved"])


@contextlib.contextmanager
def suspended(server: Server) -> Iterator[None]:
    """Stops the server during the block, so that it finds everything that was sent meanwhile at once."""
    server.suspend()
    try:
        yield
    finally:
        server.process.send_signal(signal.SIGCONT)


class EventLoopTest(unittest.TestCase):
    def test_the_log_and_info_name_the_event_loop(self):
        with Server({"event-loop": "epoll"}) as server:
            self.assertIn("Event loop: epoll (option event-loop)", server.log())
            self.assertEqual(server.info("server")["multiplexing_api"], "epoll")
        with Server() as server:
            self.assertIn(f"Event loop: {server.info('server')['multiplexing_api']}", server.log())

    def test_io_uring_is_used_or_the_start_is_refused(self):
        with Server({"event-loop": "io_uring"}, wait=False) as server:
            if has_io_uring():
                server.wait_ready()
                self.assertEqual(server.info("server")["multiplexing_api"], "io_uring")
            else:
                self.assertEqual(server.wait_exit(), 1)
                self.assertIn("event-loop io_uring is not possible here", server.log())

    def test_short_and_long_requests_alternate(self):
        for loop in ("auto", "epoll"):
            with self.subTest(loop), Server({"event-loop": loop}) as server, server.wire() as wire:
                for size in (1, 3000, 5000, 9000, 100_000, 2_000_000):
                    for count in range(1, 41):
                        self.assertEqual(wire.run("INCR", f"count{size}"), count)
                    value = bytes(range(256)) * (size // 256) + b"end"
                    wire.run("SET", "value", value)
                    self.assertEqual(wire.run("GET", "value"), value)

    def test_a_slow_reader_gets_every_reply_before_quit(self):
        for loop in ("auto", "epoll"):
            with self.subTest(loop), Server({"event-loop": loop}) as server, socket.socket() as conn:
                server.ask("SET", "value", "x" * 3000)
                conn.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
                conn.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                conn.connect((HOST, server.port))
                for _ in range(2000):
                    conn.sendall(b"GET value\r\n")
                    time.sleep(0.0001)
                conn.sendall(b"QUIT\r\n")
                with conn.makefile("rb") as replies:
                    self.assertEqual(replies.read(), (b"$3000\r\n" + b"x" * 3000 + b"\r\n") * 2000 + b"+OK\r\n")


class GatheringTest(unittest.TestCase):
    def test_light_load_begins_on_one_thread_spreads_when_told_and_gathers_again(self):
        with Server(threads=3) as server:
            wires = [server.wire() for _ in range(6)]
            counts = [0] * len(wires)
            for db, wire in enumerate(wires):
                self.addCleanup(wire.close)
                wire.run("SELECT", db)

            def active_threads_are(expected):
                for _ in range(10):
                    for db, wire in enumerate(wires):
                        counts[db] += 1
                        self.assertEqual(wire.run("INCR", "count"), counts[db])
                return server.info("server")["active_threads"] == expected

            wait_for(lambda: active_threads_are("1"), "one active thread")
            self.assertEqual(server.info("server")["io_threads_active"], "0")
            self.assertEqual(wires[0].run("CLIENT", "LIST").count(b"cmd=incr"), len(wires) - 1)
            server.ask("CONFIG", "SET", "io-threads-always-active", "yes")
            wait_for(lambda: active_threads_are("3"), "three active threads")
            server.ask("CONFIG", "SET", "io-threads-always-active", "no")
            moved = moves(server)
            wait_for(lambda: active_threads_are("1") and moves(server) > moved, "one active thread again")

    def test_a_burst_of_connections_spreads_before_any_has_moved(self) -> None:
        with Server(threads=3) as server, contextlib.ExitStack() as stack:
            with suspended(server):
                wires = [stack.enter_context(server.wire()) for _ in range(450)]

            def is_spread() -> bool:
                # A connection moves only after its eighth command, so these stay where they began.
                for _ in range(45):
                    self.assertEqual(next(unused).run("PING"), "PONG")
                return server.info("server")["active_threads"] != "1"

            unused = iter(wires[::-1] * 7)
            self.assertEqual(wires[-1].run("PING"), "PONG")
            wait_for(is_spread, "several active threads")
            self.assertEqual(moves(server), 0)

    def test_subscribers_and_tracking_clients_move_and_miss_nothing(self) -> None:
        for loop in ("auto", "epoll"):
            with self.subTest(loop), Server({"event-loop": loop}, threads=3) as server, contextlib.ExitStack() as stack:
                self.move_listeners(server, [stack.enter_context(server.wire()) for _ in range(9)])

    def move_listeners(self, server: Server, wires: list[Wire]) -> None:
        sender, listeners = wires[0], wires[1:]
        # The target of a redirection stays on its thread, so only the listeners move.
        server.ask("CLIENT", "TRACKING", "ON", "REDIRECT", sender.run("CLIENT", "ID"))
        commands = ["SUBSCRIBE news", "PSUBSCRIBE n*", "CLIENT TRACKING ON", "CLIENT TRACKING ON BCAST"] * 2
        for listener, command in zip(listeners, commands):
            listener.run("HELLO", 3)
            listener.run(*command.split())
        texts = (str(number).encode() for number in range(10**9))

        def moves_after_burst() -> int:
            for reader in listeners[2::4]:
                reader.run("GET", "cached")
            sent = [next(texts) for _ in range(10)]
            for listener in listeners:
                listener.send(encode(["PING"]))
            for text in sent:
                sender.run("PUBLISH", "news", text)
            sender.run("INCR", "cached")
            for listener, command in zip(listeners, commands):
                expected = [b"cached"] if "TRACKING" in command else sent
                replies = [listener.read_raw() for _ in range(len(expected) + 1)]
                replies.remove(b"+PONG\r\n")
                self.assertEqual([reply.split()[-1] for reply in replies], expected, command)
            return moves(server)

        def move(always_active: str) -> None:
            before = moves(server)
            sender.run("CONFIG", "SET", "io-threads-always-active", always_active)
            wait_for(lambda: moves_after_burst() >= before + 5, "five listeners that move")

        for always_active in ("yes", "no", "yes"):
            move(always_active)
        moves_after_burst()


class BatchTest(FolderCase):
    def serve_in_batches(self, server: Server, wires: list[Wire]) -> None:
        for wire in wires:
            self.addCleanup(wire.close)
            wire.run("PING")
        blocked, writers = wires[0], wires[1:]
        for count in range(1, 11):
            with suspended(server):
                blocked.send(encode(["BLPOP", "jobs", 0]))
                for index, wire in enumerate(writers):
                    wire.send(encode(["INCRBY", f"count{index}", index]))
            for index, wire in enumerate(writers):
                self.assertEqual(parse(wire.read_raw()), count * index)
            server.ask("RPUSH", "jobs", count)
            self.assertEqual(parse(blocked.read_raw()), [b"jobs", b"%d" % count])
        stats = server.info("stats")
        self.assertGreater(int(stats["request_batches"]), 0)
        self.assertGreater(int(stats["batched_requests"]), 5 * len(writers))

    def test_forty_clients_are_served_in_batches_and_their_writes_survive_a_kill(self) -> None:
        for loop in ("auto", "epoll"):
            with self.subTest(loop):
                flags = {"event-loop": loop, "appendonly": "yes", "appenddirname": loop}
                server = self.start(flags)
                self.serve_in_batches(server, [server.wire() for _ in range(40)])
                server.kill()
                counts = self.start(flags).ask("MGET", *(f"count{index}" for index in range(39)))
                self.assertEqual(counts, [b"%d" % (10 * index) for index in range(39)])

    def test_clients_with_tls_are_served_in_batches(self) -> None:
        certificates, port = Certificates(self.path("certificates")), free_port()
        certificates.make("server")
        server = self.start(certificates.flags("server", port), threads=1)
        context = certificates.client("server")
        self.serve_in_batches(server, [Wire((HOST, port), tls=context) for _ in range(40)])


if __name__ == "__main__":
    unittest.main()
