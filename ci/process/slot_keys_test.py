"""KEYS with a hash tag visits one slot of a cluster node, and finds what a walk of all slots finds."""

import fnmatch
import unittest

from harness import Server, wait_for
from memory_loads import pipeline


class KeysOfOneSlot(unittest.TestCase):
    def test_each_pattern_lists_its_keys_alone_and_in_a_transaction(self) -> None:
        server = self.enterContext(Server({"cluster-enabled": "yes", "save": "", "appendonly": "no"}, threads=4))
        server.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        wait_for(lambda: b"cluster_state:ok" in server.ask("CLUSTER", "INFO"), "the node serves")
        # The tag `many` has more keys than one slice of the walk.
        names = [f"{{many}}:{n}" for n in range(5000)] + [f"key:{n}" for n in range(5000)] + ["{a}1", "{a}2", "x{a}3", "{}{a}4", "{ab}5"]
        pipeline(server.port, (["SET", name, 1] for name in names))
        with server.wire() as wire:
            for pattern in ("{many}*", "{many}:1?", "{a}*", "x{a}*", "{}{a}*", "{a*", "{a?}*", "*{a}*", "{a}1", "{none}*"):
                expected = sorted(name.encode() for name in fnmatch.filter(names, pattern))
                self.assertEqual(sorted(wire.run("KEYS", pattern)), expected, pattern)
                wire.run("MULTI")
                wire.run("KEYS", pattern)
                self.assertEqual(sorted(wire.run("EXEC")[0]), expected, pattern)
                self.assertEqual(sorted(wire.run("EVAL", "return redis.call('KEYS', ARGV[1])", 0, pattern)), expected, pattern)


if __name__ == "__main__":
    unittest.main()
