"""The clients and the statistics of the ordinary case, against a scripted server and the do-nothing server."""

import contextlib
import itertools
import socket
import threading
import time
import unittest

from ordinary_clients import Clients, Request
from ordinary_servers import Servers, Setup
from ordinary_turns import alternate, percentile

# isort: split
from harness import HOST, free_port

GET = Request(b"GET key\r\n", 2)
HIT = b"$1\r\nv\r\n"


class TurnsTest(unittest.TestCase):
    def test_every_other_round_is_reversed(self):
        clock = itertools.count()
        self.assertEqual(alternate({"a": clock.__next__, "b": clock.__next__}, 3, 0), {"a": [0, 3, 4], "b": [1, 2, 5]})

    def test_the_warm_up_is_not_counted(self):
        (first,) = alternate({"a": itertools.count().__next__}, 1, 0.05)["a"]
        self.assertGreater(first, 0)

    def test_a_percentile_is_one_of_the_values(self):
        values = list(range(200, 0, -1))
        self.assertEqual([percentile(values, 50), percentile(values, 99), percentile([7], 99)], [100, 198, 7])


class ClientsTest(unittest.TestCase):
    def client_of(self, *replies, first_delay_s=0.0):
        """Returns one client of a server that answers its requests with `replies`, and then closes the connection."""
        port = free_port()
        with socket.create_server((HOST, port)) as listener:
            clients = self.enterContext(contextlib.closing(Clients(port, 1)))
            connection, _ = listener.accept()

        def serve():
            with connection:
                for number, reply in enumerate(replies):
                    connection.recv(100)
                    time.sleep(0 if number else first_delay_s)
                    connection.sendall(reply)
        threading.Thread(target=serve, daemon=True).start()
        return clients

    def test_an_error_a_miss_and_a_closed_connection_end_the_measurement(self):
        for reply, message in ((b"-OOM\r\n", "OOM"), (b"$-1\r\n", "unexpected"), (b"$1\r\n", "closed")):
            with self.subTest(reply), self.assertRaisesRegex(SystemExit, message):
                self.client_of(reply).send_together([GET])

    def test_a_stall_counts_for_the_requests_that_wait_behind_it(self):
        latencies = self.client_of(HIT, HIT, first_delay_s=0.1).send_on_schedule([(0, GET), (0.01, GET)])
        self.assertEqual(len(latencies), 2)
        self.assertGreaterEqual(min(latencies), 0.09)

    def test_no_request_leaves_before_its_time(self):
        clients, began = self.client_of(HIT), time.perf_counter()
        clients.send_on_schedule([(0.05, GET)])
        self.assertGreaterEqual(time.perf_counter() - began, 0.05)

    def test_the_do_nothing_server_answers_every_client(self):
        with Servers({}, self.fail) as servers:
            (server,) = servers.of(Setup(1, "epoll"), with_limit=True)
            with contextlib.closing(Clients(server.port, 5)) as clients:
                self.assertEqual(len(clients.send_on_schedule([(0, GET)] * 20)), 20)


if __name__ == "__main__":
    unittest.main()
