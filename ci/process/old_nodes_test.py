"""A node refuses the bus of releases before 0.7.0."""

import socket
import struct
import unittest

from cluster import ClusterCase, nodes_of
from harness import HOST, wait_for

MEET, PONG = 2, 1
HEADER_BYTES = 2256
OLD_PORT = 7001


def meet_of_level(level):
    """Returns a MEET without gossip, as engine/cluster/bus/bus_wire.h lays it out."""
    message = bytearray(HEADER_BYTES)
    struct.pack_into(">4sIHHH", message, 0, b"RCmb", HEADER_BYTES, 1, OLD_PORT + level, MEET)
    message[40:80] = b"a" * 40
    struct.pack_into(">4sH", message, 2240, b"norn", level)
    return bytes(message)


class OldNodes(ClusterCase):
    def answer_to(self, node, level):
        """Returns the type of the node's answer, or None if it closes the link."""
        with socket.create_connection((HOST, node.port + 10000), timeout=30) as link:
            link.sendall(meet_of_level(level))
            head = link.recv(14, socket.MSG_WAITALL)
        return struct.unpack(">H", head[12:])[0] if head else None

    def test_levels_1_to_5_are_refused_and_logged_once(self):
        node = self.node()
        for level in (1, 1, 2, 3, 4, 5):
            self.assertIsNone(self.answer_to(node, level))
        lines = [f"Node {HOST}:{OLD_PORT + level} runs norn 0.6.0 or earlier. Upgrade all nodes to 0.7.0 first" for level in range(1, 6)]
        wait_for(lambda: lines[-1] in node.log(), "the last refusal is logged")
        self.assertEqual([node.log().count(line) for line in lines], [1] * 5)
        self.assertEqual(len(nodes_of(node)), 1)

    def test_the_level_of_the_last_release_is_answered(self):
        self.assertEqual(self.answer_to(self.node(), 6), PONG)


if __name__ == "__main__":
    unittest.main()
