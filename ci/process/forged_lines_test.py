"""Text from users cannot add a line to INFO, or to other replies that clients read line by line."""

import unittest

from cluster import ClusterCase
from harness import FolderCase, Server, free_port, wait_for

# Python's splitlines, which redis-py uses, ends a line at each of these.
BREAKS = ("\r\n", "\n", "\x0b", "\x1e", "\x85", "\u2028")
FORGERY = "x" + "".join(f"{end}forged:1" for end in BREAKS)
REPORTS = (("INFO", "everything"), ("CLUSTER", "INFO"), ("CLUSTER", "NODES"), ("CLIENT", "LIST"))


def forged_lines(server: Server) -> list[str]:
    texts = [reply.decode(errors="replace") for reply in (server.ask(*report) for report in REPORTS) if isinstance(reply, bytes)]
    return [line for text in texts for line in text.splitlines() if line.startswith("forged")]


class Alone(FolderCase):
    def test_addresses_paths_and_error_codes(self) -> None:
        server = self.start({"availability-zone": FORGERY, "unixsocket": "x\nforged"})
        server.ask("EVAL", "return {err = ARGV[1]}", 0, "x\x0bforged")
        with server.wire() as replica:
            replica.run("REPLCONF", "ip-address", FORGERY)
            replica.send(b"PSYNC ? -1\r\n")
            wait_for(lambda: "slave0" in server.info("replication"), "the replica is listed")
            self.assertEqual(forged_lines(server), [])
        self.assertEqual(server.info("server")["availability_zone"], "x??forged:1" + "?forged:1" * 5)
        # DNS cannot carry so long a label, so no query leaves the machine.
        self.assertEqual(server.ask("REPLICAOF", "x" * 64 + "\nforged", free_port()), "OK")
        self.assertEqual(forged_lines(server), [])


class InACluster(ClusterCase):
    def test_names_of_a_node(self) -> None:
        node = self.node()
        options = node.ask("CONFIG", "GET", "cluster-announce-*", "availability-zone")[::2]
        self.assertIn(b"cluster-announce-hostname", options)
        for option in options:
            for end in BREAKS:
                with self.subTest(option=option, end=end):
                    node.ask("CONFIG", "SET", option, f"x{end}forged")
                    self.assertEqual(forged_lines(node), [])
                node.ask("CONFIG", "SET", option, "")


if __name__ == "__main__":
    unittest.main()
