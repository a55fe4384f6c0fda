"""CLIENT LIST, INFO and /metrics tell what clients wait for."""

import unittest

from harness import Server, free_port, wait_for
from metrics_test import get, samples
from wire import encode


class WaitReasons(unittest.TestCase):
    def setUp(self) -> None:
        self.port = free_port()
        self.server = Server({"metrics-port": str(self.port), "save": "", "threads": "2"})
        self.addCleanup(self.server.stop)

    def send(self, *command: str) -> None:
        client = self.server.wire()
        self.addCleanup(client.close)
        client.send(encode(command))

    def await_waits(self, **wanted: int) -> None:
        def waits() -> dict[str, int]:
            pairs = (pair.split("=") for pair in self.server.info("clients")["waiting_clients"].split(","))
            return {reason: int(count) for reason, count in pairs if count != "0"}
        wait_for(lambda: waits() == wanted, f"clients wait for {wanted}")

    def test_each_view_counts_a_wait_until_it_ends(self) -> None:
        readers = 30  # more than keep their fibers
        for _ in range(readers):
            self.send("BLPOP", "jobs", "0")
        self.send("WAIT", "1", "0")
        self.await_waits(keys=readers, acks=1)
        self.server.ask("CLIENT", "PAUSE", "60000", "WRITE")
        self.send("RPUSH", "jobs", *["job"] * readers)
        self.await_waits(keys=readers, acks=1, pause=1)

        lines = self.server.ask("CLIENT", "LIST").decode().splitlines()
        self.assertEqual([line.split()[-1] for line in lines if "cmd=rpush" in line], ["wait=pause"])
        self.assertEqual(sum(line.endswith(" wait=keys") for line in lines), readers)
        self.assertNotIn(b"wait=", self.server.ask("CLIENT", "INFO"))
        metrics = samples(get(self.port, "/metrics")[2])
        self.assertEqual(metrics[("norn_waiting_clients", ("reason", "pause"))], 1)
        self.assertEqual(metrics[("norn_waiting_clients", ("reason", "lock"))], 0)

        self.server.ask("CLIENT", "UNPAUSE")
        self.await_waits(acks=1)


if __name__ == "__main__":
    unittest.main()
