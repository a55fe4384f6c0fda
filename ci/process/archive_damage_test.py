"""Damage to an archive is noticed, and costs only what it touches."""

import os
import shutil
import unittest
from pathlib import Path

from archives import WITHIN_S, ArchiveCase, now
from endpoints import HIGH, LOW
from harness import wait_for


def damage(path: Path) -> None:
    whole = path.read_bytes()
    path.write_bytes(whole[:-10] + bytes([whole[-10] ^ 1]) + whole[-9:])


class Damage(ArchiveCase):
    def objects(self, pattern: str) -> list[Path]:
        return sorted(Path(self.url).glob(pattern))

    def writes_of(self, history: str = "*") -> list[Path]:
        """The segments that are not empty."""
        return [path for path in self.objects(f"log/{history}/0*") if path.name.split(".")[0] != path.name.split(".")[2]]

    def test_an_older_base_replaces_a_damaged_one(self) -> None:
        server = self.server(self.archiving({"archive-buffer": "16kb"}))
        for number in range(8):
            self.write(server, "big", str(number) * 10_000)
        self.await_info(server, "archive_bases", "2")
        self.write(server, "last", "1")
        self.mark(server, "last")
        self.assertEqual(server.stop(), 0)
        for harm in (damage, Path.unlink):
            harm(self.objects("part/*")[-1])
            for flags in ([], ["--at", "last"]):
                self.assertEqual(self.restored(*flags).ask("MGET", "big", "last"), [b"7" * 10_000, b"1"])
            self.tool("--check", self.url, code=1)

    def test_a_damaged_segment_gives_an_earlier_end_with_consent(self) -> None:
        server = self.server(self.archiving())
        times = []
        for value in "1234":
            self.write(server, "v", value)
            times.append(now())
        self.assertEqual(server.stop(), 0)
        segments = self.writes_of()
        for harm, index in ((damage, 3), (damage, 1), (Path.unlink, 1)):
            harm(segments[index])
            for flags in ([], ["--at", times[index]]):
                self.assertIn("With --partial", self.refused(*flags))
                self.assertEqual(self.restored(*flags, "--partial").ask("GET", "v"), b"%d" % index)
            self.assertIn("latest: 16384 slots", self.tool("--list", self.url))
            self.tool("--check", self.url, code=1)

    def test_a_last_segment_with_an_unknown_key_or_gone_before_a_mark_needs_consent(self) -> None:
        Path(self.path("keys")).write_text(os.urandom(32).hex(), encoding="ascii")
        self.store = {"archive-key-file": self.path("keys")}
        server = self.server(self.archiving())
        for value in "12":
            self.write(server, "v", value)
        self.mark(server, "last")
        server.kill()
        last = self.writes_of()[-1]
        for harm in (lambda: last.write_bytes(last.read_bytes()[:6] + bytes(8) + last.read_bytes()[14:]), last.unlink):
            harm()
            self.assertIn("With --partial", self.refused())
            self.assertEqual(self.restored("--partial").ask("GET", "v"), b"1")

    def test_a_primary_replaces_a_chain_with_a_damaged_segment(self) -> None:
        server = self.server(self.archiving())
        self.write(server, "v", "1")
        damage(self.writes_of()[0])
        self.await_info(server, "archive_bases", "2")
        self.await_archived(server)
        self.assertEqual(self.restored().ask("GET", "v"), b"1")

    def test_the_newest_history_is_not_passed_over(self) -> None:
        histories = []
        for values in ("12", "34"):
            server = self.server(self.archiving({"save": "3600 1"}), name="node")
            for value in values:
                self.write(server, "v", value)
            histories.append(server.info("persistence")["archive_history"])
            self.assertEqual(server.stop(), 0)
        for path in (*self.objects(f"history/{histories[1]}*"), *self.writes_of(histories[1]), self.writes_of(histories[0])[-1],
                     Path(self.url, "log", histories[1])):
            with self.subTest(path):
                shutil.move(path, self.path("aside"))
                try:
                    self.tool("--check", self.url, code=1)
                    self.assertIn("With --partial", self.refused())
                finally:
                    shutil.move(self.path("aside"), path)

    def test_a_lost_shard_costs_only_its_slots(self) -> None:
        nodes = [self.member(self.archiving()) for _ in range(2)]
        self.form(nodes)
        nodes[0].ask("SET", LOW, "1")
        nodes[1].ask("SET", HIGH, "2")
        self.mark(nodes[0], "both")
        history = nodes[1].info("persistence")["archive_history"]
        for node in nodes:
            node.kill()
        for path in (*self.objects(f"part/{history}*"), *self.objects("settings/0*")):
            damage(path)
        for flags in ([], ["--at", "both"]):
            self.assertIn("With --partial", self.refused(*flags))
            for consent in (["--partial"], ["--slots", "0-8000"]):
                self.assertEqual(self.restored(*flags, *consent).ask("MGET", LOW, HIGH), [b"1", None])

    def test_an_idle_server_gets_rid_of_unencrypted_objects(self) -> None:
        flags = {"archive-keep": "1", "save": "3600 1"}
        server = self.server(self.archiving(flags), name="node")
        self.write(server, "v", "1")
        self.assertEqual(server.stop(), 0)
        key, keys = os.urandom(32).hex(), Path(self.path("keys"))
        keys.write_text(f"{key}\nnone\n", encoding="ascii")
        self.store = {"archive-key-file": str(keys)}
        self.assertIn("key none is needed", self.tool("--list", self.url))
        server = self.server(self.archiving(flags), name="node")
        wait_for(lambda: "key none is unused" in self.tool("--list", self.url), "nothing is unencrypted", WITHIN_S)
        self.assertEqual(server.stop(), 0)
        keys.write_text(key, encoding="ascii")
        self.tool("--check", self.url)
        self.assertEqual(self.restored().ask("GET", "v"), b"1")


if __name__ == "__main__":
    unittest.main()
