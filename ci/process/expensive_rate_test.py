"""A user's rate holds back expensive commands that come in one pipeline, or on many connections at once."""

import unittest

from harness import FolderCase, wait_for
from wire import encode

COMMANDS = 40
SCRIPT = ("EVAL", "for i = 1, 1e6 do end", 1, "key")  # many seconds of the rate


class ExpensiveCommands(FolderCase):
    def test_only_a_few_run_before_the_first_is_paid(self):
        server = self.start({"meter-get-nanoseconds": "100"}, threads=8)
        for user, connections in (("pipeline", 1), ("connections", COMMANDS)):
            with self.subTest(user):
                server.ask("ACL", "SETUSER", user, "on", ">pw", "+@all", "~*", "rate=5000")
                wires = [server.wire() for _ in range(connections)]
                for wire in wires:
                    self.addCleanup(wire.close)
                    wire.run("AUTH", user, "pw")
                for wire in wires:
                    wire.send(encode(SCRIPT) * (COMMANDS // connections))

                def usage():
                    row = server.ask("ACL", "USAGE", user)[1]
                    return dict(zip(row[::2], row[1::2]))
                wait_for(lambda: usage()[b"commands"] > 0 and usage()[b"delayed-ms"] >= 1000, "the user is held back")
                self.assertLess(usage()[b"commands"], COMMANDS // 2)


if __name__ == "__main__":
    unittest.main()
