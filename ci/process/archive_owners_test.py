"""Several servers or clusters at one archive-url, restarts that lose data, and an archive of norn 0.5.0."""

import re
import shutil
import unittest
from pathlib import Path

from archives import WITHIN_S, ArchiveCase, address, now
from cluster import me
from endpoints import HIGH, LOW
from harness import HOST, Server, wait_for
from replication import linked

SAVES = {"save": "3600 1"}


class OwnersCase(ArchiveCase):
    def owner(self, server: Server) -> str:
        wait_for(lambda: server.info("persistence")["archive_owner"], "it knows its owner", WITHIN_S)
        return str(server.info("persistence")["archive_owner"])

    def owners(self) -> list[str]:
        return re.findall(r"(?m)^owner (\S+)", self.tool("--list", self.url))


class OneServer(OwnersCase):
    def test_a_clone_from_copied_files_archives_apart_also_after_restarts(self) -> None:
        first = self.server(self.archiving(SAVES), name="first")
        self.write(first, "who", "first")
        self.mark(first, "early")
        first.ask("SAVE")
        shutil.copytree(first.folder, self.path("clone"))
        short = self.archiving({**SAVES, "archive-keep": "1"})
        clone = self.server(short, name="clone")
        self.write(clone, "who", "clone")
        self.write(first, "n", "1")
        self.await_info(clone, "archive_newcomer", "1")
        self.await_info(first, "archive_other_owners", "1")
        self.assertIn("archives apart", clone.log())
        names = [self.owner(first), self.owner(clone)]
        self.assertEqual([first.stop(), clone.stop()], [0, 0])
        clone, first = self.server(short, name="clone"), self.server(self.archiving(SAVES), name="first")
        self.write(clone, "n", "2")
        self.write(first, "n", "2")
        shared = now()  # the clone's history from before its restart expires after a second
        self.write(first, "n", "2")
        self.write(clone, "n", "2")
        self.assertEqual([self.owner(first), self.owner(clone)], names)
        for flags in ([], ["--at", shared]):
            self.assertIn(f"--owner {names[1]}", self.refused(*flags))
        for mode in ("--list", "--check"):
            self.assertIn("share this URL", self.tool(mode, self.url))
        self.assertEqual(self.restored("--at", "early").ask("GET", "who"), b"first")
        self.assertEqual([self.restored("--owner", name).ask("GET", "who") for name in names], [b"first", b"clone"])
        self.assertEqual(clone.stop(), 0)
        self.assertIn(f"port {clone.port}", self.tool("--forget", self.url, names[1], "--dry-run"))
        self.tool("--forget", self.url, names[1])
        self.assertEqual(self.restored().ask("MGET", "who", "n"), [b"first", b"2"])
        self.assertNotIn("Warning", self.tool("--check", self.url))

    def test_the_last_moment_before_a_total_loss_stays_until_it_is_forgotten(self) -> None:
        flags = self.archiving({"archive-keep": "1"})
        lost = self.server(flags)
        self.write(lost, "who", "lost")
        name, then = self.owner(lost), now()
        self.mark(lost, "last")
        lost.kill()
        fresh = self.server(flags)
        self.write(fresh, "who", "fresh")
        self.assertIn("still writes", self.tool("--forget", self.url, self.owner(fresh), code=1))
        wait_for(lambda: not list(Path(self.url, "mark").glob("*.last")), "the previous owner has expired", WITHIN_S)
        self.assertIn(f"--owner {name}", self.refused())
        self.assertEqual(self.restored("--owner", name).ask("GET", "who"), b"lost")
        self.assertEqual([self.restored(flag).ask("GET", "who") for flag in ("--before-restart", "--after-restart")], [b"lost", b"fresh"])
        self.assertEqual(self.restored("--at", then).ask("GET", "who"), b"lost")
        self.assertEqual(self.restored("--at", now()).ask("GET", "who"), b"fresh")

    def test_a_start_from_an_older_snapshot_needs_a_choice(self) -> None:
        server = self.server(self.archiving(), name="node")
        self.write(server, "saved", "1")
        server.ask("SAVE")
        self.write(server, "lost", "1")
        self.assertEqual(server.stop(), 0)
        server = self.server(self.archiving(), name="node")
        self.write(server, "new", "1")
        self.assertRegex(self.refused(), r"(?s)began from older files.*--before-restart")
        self.assertEqual(sorted(self.restored("--before-restart").ask("KEYS", "*")), [b"lost", b"saved"])
        self.assertEqual(sorted(self.restored("--after-restart").ask("KEYS", "*")), [b"new", b"saved"])
        self.assertIn("writes that this node lacks", server.log())
        self.assertRegex(self.tool("--restore", address(self.server()), self.url, "--at", now()), "Warning: .*older files")
        self.mark(server, "accepted")
        (history,) = re.findall(r"Warning: .*--until (\S+)", self.tool("--restore", address(self.server()), self.url))
        self.assertEqual(sorted(self.restored("--until", history).ask("KEYS", "*")), [b"lost", b"saved"])

    def test_a_start_from_the_snapshot_of_another_server_needs_a_choice(self) -> None:
        other = self.server(self.archiving({"archive-url": self.path("elsewhere")}))
        self.write(other, "other", "x" * 1000)
        other.ask("SAVE")
        server = self.server(self.archiving(SAVES), name="node")
        self.write(server, "own", "1")
        self.assertEqual(server.stop(), 0)
        shutil.copy(Path(other.folder, "dump.rdb"), self.path("node"))
        self.await_archived(self.server(self.archiving(SAVES), name="node"))
        self.assertIn("--before-restart", self.refused())
        self.assertIn("stays until --forget", self.tool("--list", self.url))

    def test_a_detached_replica_is_a_rival_until_its_primary_follows_it(self) -> None:
        old = self.server(self.archiving())
        new = self.server(self.archiving({"replicaof": f"{HOST} {old.port}"}))
        wait_for(lambda: linked(new), "the replica is linked", WITHIN_S)
        name = self.owner(old)
        new.ask("REPLICAOF", "NO", "ONE")
        self.write(new, "who", "new")
        self.write(old, "who", "old")
        self.await_info(new, "archive_newcomer", "1")
        old.ask("REPLICAOF", HOST, new.port)
        self.await_info(new, "archive_owner", name)
        self.assertEqual(self.owners(), [name])
        self.assertEqual(self.restored().ask("GET", "who"), b"new")

    def test_a_failed_primary_that_returns_and_then_follows_is_no_rival(self) -> None:
        old, new = self.server(self.archiving(), name="old"), self.server(self.archiving())
        self.await_archived(old, new)
        new.ask("REPLICAOF", HOST, old.port)
        self.write(old, "who", "old")
        wait_for(lambda: linked(new), "the replica is linked", WITHIN_S)
        old.ask("SAVE")
        old.kill()
        new.ask("REPLICAOF", "NO", "ONE")
        self.await_archived(new)
        old = self.server(self.archiving(), name="old")
        self.await_archived(old)
        self.write(new, "who", "new")
        self.await_info(new, "archive_other_owners", "1")
        old.ask("REPLICAOF", HOST, new.port)
        self.await_info(new, "archive_other_owners", "0")
        self.assertEqual(self.restored().ask("GET", "who"), b"new")

    def test_an_archive_of_0_5_0_restores_and_is_continued(self) -> None:
        """It has the key `marked`, the mark `first`, a restart, and the key `last`; `node` has the snapshot of its shutdown."""
        shutil.unpack_archive(Path(__file__).parent / "testdata" / "archive-0.5.0.tar.gz", self.folder)
        self.assertEqual(sorted(self.restored().ask("KEYS", "*")), [b"last", b"marked"])
        server = self.server(self.archiving(), name="node")
        self.write(server, "new", "1")
        self.assertEqual(self.owners(), [self.owner(server)])
        self.assertEqual(self.tool("--list", self.url).count(" continues "), 2)
        self.assertEqual(sorted(self.restored().ask("KEYS", "*")), [b"last", b"marked", b"new"])
        self.assertEqual(self.restored("--at", "first").ask("KEYS", "*"), [b"marked"])
        self.assertIn("The archive is whole", self.tool("--check", self.url))


class Clusters(OwnersCase):
    def cluster(self, value: str) -> list[Server]:
        nodes = [self.member(self.archiving()) for _ in range(2)]
        self.form(nodes)
        nodes[0].ask("CONFIG", "SET", "endpoint-split-commands", "yes")
        self.assertEqual(self.connect(nodes[0]).run("MSET", LOW, value, HIGH, value), "OK")
        self.assertEqual(self.connect(nodes[0]).run("ACL", "SETUSER", value), "OK")
        self.mark(nodes[0], value)
        return nodes

    def test_two_clusters_keep_their_shards_and_settings_apart(self) -> None:
        first, second = self.cluster("first"), self.cluster("second")
        for node in second:
            self.await_info(node, "archive_newcomer", "1")
        self.assertEqual(self.owners(), [self.owner(first[1]), self.owner(second[1])])
        for flags, value in ((["--owner", self.owner(first[0])], b"first"), (["--at", "second"], b"second")):
            target = self.restored(*flags, "--with-settings")
            self.assertEqual(target.ask("MGET", LOW, HIGH), [value, value])
            self.assertEqual(sorted(target.ask("ACL", "USERS")), [b"default", value])
        self.assertNotIn("archives apart", first[0].log() + first[1].log())

    def test_slots_of_a_lost_shard_that_another_takes_need_a_choice(self) -> None:
        kept, lost = self.cluster("first")
        self.write(lost, HIGH, "first")  # all shards are cut at its last write, which must follow the other half of the MSET
        node = me(lost)
        lost.kill()
        self.assertEqual(kept.ask("CLUSTER", "FORGET", node.id), "OK")
        self.assertEqual(kept.ask("CLUSTER", "ADDSLOTSRANGE", *node.slots[0].split("-")), "OK")
        wait_for(lambda: "\nloss " in self.tool("--list", self.url), "the archive shows the loss", WITHIN_S)
        self.assertIn("--before-restart", self.refused())
        self.assertEqual(self.restored("--before-restart").ask("MGET", LOW, HIGH), [b"first", b"first"])
        self.assertEqual(self.restored("--after-restart").ask("MGET", LOW, HIGH), [b"first", None])


if __name__ == "__main__":
    unittest.main()
