"""After CONFIG REWRITE, a start from the file alone gives the same server."""

import random
import unittest

from harness import FolderCase

FIXED = {"ts-retention-policy": "5000", "ts-duplicate-policy": "last", "ts-encoding": "uncompressed", "ts-chunk-size-bytes": "128",
         "ts-ignore-max-time-diff": "5", "ts-ignore-max-val-diff": "0.5", "ts-compaction-policy": "max:1s:1h;min:1M:1d", "databases": "4"}
MUTABLE = {"maxmemory": ("0", "100mb"), "maxmemory-policy": ("noeviction", "allkeys-lfu"), "save": ("", "900 1", "60 5 10 100"),
           "hz": ("10", "50"), "notify-keyspace-events": ("", "KEA"), "acl-pubsub-default": ("resetchannels", "allchannels"),
           "primaryauth": ("", 'two "words"'), "client-output-buffer-limit": ("normal 0 0 0", "normal 1mb 0 0", "pubsub 1mb 1kb 5")}
RULES = (("on",), ("off",), (">secret",), ("+set",), ("-@all", "+get"), ("~*",), ("reset",), ("reset", "on", ">r", "~*", "+get"))


class Rewrite(FolderCase):
    def setUp(self):
        super().setUp()
        self.file = self.path("norn.conf")
        with open(self.file, "w", encoding="utf-8") as file:
            file.write('save ""\nuser reader on >r ~* +get\n')

    def state(self, server):
        options = server.ask("CONFIG", "GET", "*")
        return {name: value for name, value in zip(options[::2], options[1::2]) if name != b"port"}, server.ask("ACL", "LIST")

    def restarted(self, server):
        before = self.state(server)
        self.assertEqual(server.ask("CONFIG", "REWRITE"), "OK")
        server.kill()
        server = self.start(file=self.file)
        self.assertEqual(self.state(server), before)
        return server

    def test_a_change_that_was_saved_and_undone_stays_undone(self):
        server = self.start(file=self.file)
        server.ask("ACL", "SETUSER", "visitor", "on", ">v", "~*", "+@all")
        server.ask("ACL", "SETUSER", "reader", "+set")
        self.assertEqual(server.ask("CONFIG", "REWRITE"), "OK")
        server.ask("ACL", "DELUSER", "visitor")
        server.ask("ACL", "SETUSER", "reader", "reset", "on", ">r", "~*", "+get")
        self.assertIn("WRONGPASS", str(self.restarted(server).ask("AUTH", "visitor", "v")))

    def test_defaults_of_time_series_from_the_command_line_are_saved(self):
        server = self.restarted(self.start(FIXED, file=self.file))
        server.ask("TS.CREATE", "series")
        info = server.ask("TS.INFO", "series")
        self.assertEqual(info[info.index("retentionTime") + 1], 5000)

    def test_drawn_changes_of_options_and_users(self):
        dice = random.Random(1)
        server = self.start(file=self.file)
        for _ in range(25):
            for _ in range(dice.randint(1, 8)):
                option, user = dice.choice(sorted(MUTABLE)), dice.choice(("reader", "visitor"))
                command = dice.choice((("CONFIG", "SET", option, dice.choice(MUTABLE[option])), ("CONFIG", "REWRITE"),
                                       ("ACL", "SETUSER", user, *dice.choice(RULES)), ("ACL", "DELUSER", user)))
                self.assertIn(server.ask(*command), ("OK", 0, 1), command)
            server = self.restarted(server)


if __name__ == "__main__":
    unittest.main()
