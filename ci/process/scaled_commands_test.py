"""Commands give the right results at the sizes at which they use another algorithm or an index."""

import random
import unittest

from endpoints import pipeline
from harness import FolderCase


class ScaledCommands(FolderCase):
    def test_the_difference_of_many_sets(self) -> None:
        chance = random.Random(1)
        sets = [chance.sample(range(600), size) for size in (400, 150, *range(1, 20))]
        keys = [*range(len(sets)), "missing", 3]
        left = set(sets[0]).difference(*sets[1:])
        with self.start().wire() as wire:
            pipeline(wire, *(("SADD", key, *members) for key, members in enumerate(sets)))
            self.assertEqual(sorted(map(int, wire.run("SDIFF", *keys))), sorted(left))
            wire.run("ZUNIONSTORE", 0, 1, 0)
            self.assertEqual(sorted(map(int, wire.run("ZDIFF", len(keys), *keys))), sorted(left))
            self.assertEqual(wire.run("ZDIFF", len(keys) + 1, *keys, 0), [])

    def test_a_long_top_k_list_has_each_leader_once(self) -> None:
        chance = random.Random(1)
        items = [b"%d" % chance.randrange(1 + chance.randrange(900)) for _ in range(6000)]
        with self.start().wire() as wire:
            pipeline(wire, ("TOPK.RESERVE", "added", 300, 5000, 4, 0.9), ("TOPK.ADD", "added", *items[:3000]), ("COPY", "added", "copied"))
            wire.run("RESTORE", "restored", 0, wire.run("DUMP", "added"))
            for key in ("added", "copied", "restored"):
                wire.run("TOPK.ADD", key, *items[3000:])
                leaders = wire.run("TOPK.LIST", key)
                self.assertEqual(len(set(leaders)), 300)
                self.assertEqual(wire.run("TOPK.QUERY", key, *items), [int(item in leaders) for item in items])

    def test_synonyms_of_many_updates_keep_their_order(self) -> None:
        groups = [b"g%d" % (number * 37 % 100) for number in range(100)]
        with self.start().wire() as wire:
            pipeline(wire, ("FT.CREATE", "i", "SCHEMA", "t", "TEXT"), ("HSET", "k", "t", "wg37"))
            pipeline(wire, *(("FT.SYNUPDATE", "i", group, "Common", b"w" + group) for group in groups * 2))
            dump = wire.run("FT.SYNDUMP", "i")
            self.assertEqual(dict(zip(dump[::2], dump[1::2])), {b"common": groups, **{b"w" + group: [group] for group in groups}})
            self.assertEqual([wire.run("FT.SEARCH", "i", word, "NOCONTENT") for word in ("common", "wg38")], [[1, b"k"], [0]])

    def test_the_first_prefix_that_overlaps_is_named(self) -> None:
        with self.start().wire() as wire:
            def track(*prefixes: str) -> str:
                return str(wire.run("CLIENT", "TRACKING", "ON", "BCAST", *(word for prefix in prefixes for word in ("PREFIX", prefix))))
            self.assertEqual(track("xa", "xb"), "OK")
            self.assertIn("'bb' overlaps with another provided prefix 'b'", track("c", "bb", "ab", "ba", "a", "b"))
            self.assertIn("'x' overlaps with an existing prefix 'xa'", track("c", "x", "a", "a"))

    def test_roles_follow_a_run_of_changes(self) -> None:
        with self.start().wire() as wire:
            for number in range(6):
                wire.run("ACL", "SETROLE", f"r{number}", "%R~b", "~a", "%W~b")
                wire.run("ACL", "DELROLE", f"r{number - 2}")
                self.assertEqual(wire.run("ACL", "ROLES"), [b"r%d" % kept for kept in range(max(number - 1, 0), number + 1)])
            self.assertIn(b"~b ~a", wire.run("ACL", "GETROLE", "r5"))


if __name__ == "__main__":
    unittest.main()
