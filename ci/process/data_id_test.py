"""A data id vouches only for the bytes that it was written for."""

import glob
import os
import pathlib
import shutil
import unittest

from harness import wait_for
from sync_replication_test import SyncCase, sync

ALWAYS = {"appendonly": "yes", "appendfsync": "always"}
EVERYSEC = {"appendonly": "yes", "appendfsync": "everysec"}


def log_of(server):
    return f"{server.folder}/appendonlydir"


def last_file_of(server):
    return max(glob.glob(f"{log_of(server)}/*.incr.aof"))


def restore(copy, server):
    shutil.rmtree(log_of(server))
    shutil.copytree(copy, log_of(server))


def claim_of(server):
    """The first word of its data id file."""
    path = pathlib.Path(server.folder, "nodes.conf.data-id")
    return path.read_text("ascii").partition(" ")[0] if path.exists() else ""


class DataIdCase(SyncCase):
    def write(self, server, value="v"):
        with server.wire() as wire:
            for n in range(20):
                self.assertEqual(wire.run("SET", f"key{n}", value), "OK")

    def rewrite(self, server):
        server.ask("BGREWRITEAOF")
        wait_for(lambda: server.info("persistence")["aof_rewrite_in_progress"] == "0", "the rewrite ends")

    def assert_ended(self, primary):
        primary = self.again(primary, self.flags)
        wait_for(lambda: sync(primary, "state") == "may-lack-writes", "it knows that its log is another", 10)

    def assert_kept(self, server):
        self.assertIn("is kept", self.again(server, self.flags).log().rpartition("DB loaded")[2])


class DataIds(DataIdCase):
    def test_a_log_that_lost_its_tail(self):
        primary, replica = self.shard(ALWAYS)
        self.write(primary)
        primary.kill()
        replica.kill()
        os.truncate(last_file_of(primary), os.path.getsize(last_file_of(primary)) - 3)
        self.assert_ended(primary)

    def test_an_older_log_after_a_clean_stop(self):
        primary, replica = self.shard({"appendonly": "yes"})
        self.write(primary)
        shutil.copytree(log_of(primary), self.path("backup"))
        self.write(primary, "w")
        self.ends_well(replica)
        self.ends_well(primary)
        restore(self.path("backup"), primary)
        self.assert_ended(primary)

    def test_a_log_from_before_a_rewrite(self):
        primary, replica = self.shard(ALWAYS)
        shutil.copytree(log_of(primary), self.path("backup"))
        self.write(primary)
        self.rewrite(primary)
        primary.kill()
        replica.kill()
        restore(self.path("backup"), primary)
        self.assert_ended(primary)

    def test_a_longer_log_of_another_server(self):
        primary, replica = self.shard(ALWAYS)
        self.write(primary)
        other = self.node(flags={**ALWAYS, "cluster-enabled": "no"})
        for value in "wx":
            self.write(other, value)
        for server in (primary, replica, other):
            server.kill()
        restore(log_of(other), primary)
        self.assert_ended(primary)

    def test_rewrites_keep_it(self):
        servers = self.shard(ALWAYS)
        self.write(servers[0])
        for server in servers:
            self.rewrite(server)
        for server in servers:
            server.kill()
        for server in servers:
            self.assert_kept(server)

    def test_a_file_of_0_3_0_is_taken_and_gets_marks(self):
        primary, replica = self.shard(ALWAYS)
        self.write(primary)
        primary.kill()
        replica.kill()

        def words():
            with open(f"{primary.folder}/nodes.conf.data-id", encoding="ascii") as file:
                return file.read().split()
        old = words()[:2]
        with open(f"{primary.folder}/nodes.conf.data-id", "w", encoding="ascii") as file:
            file.write(" ".join(old) + "\n")
        self.assert_kept(primary)
        wait_for(lambda: words()[:2] == old and len(words()) == 4, "the file has marks", 10)


class UnsyncedLogs(DataIdCase):
    def await_claim(self, server, claim):
        wait_for(lambda: claim_of(server) == claim, f"the file says '{claim}'")

    def vouching(self, flags=EVERYSEC):
        servers = self.shard(flags)
        for server in servers:
            self.await_claim(server, "written")
        return servers

    def killed(self, servers):
        self.write(servers[0])
        for server in servers:
            server.kill()
        return servers

    def test_killed_members_serve_again(self):
        servers = self.vouching({**EVERYSEC, "appendfsync": "no"})
        for server in servers:
            self.rewrite(server)
        servers = [self.again(server, self.flags) for server in self.killed(servers)]
        wait_for(lambda: any(server.ask("GET", "key19") == b"v" for server in servers), "one serves")
        for server in servers:
            self.assertIn("is kept", server.log())

    def test_a_torn_tail_keeps_it(self):
        primary, _ = self.killed(self.vouching())
        with open(last_file_of(primary), "ab") as log:
            log.write(b"*2\r\n$4\r\nIN")
        self.assert_kept(primary)

    def test_a_lost_tail_ends_it(self):
        primary, _ = self.killed(self.vouching())
        os.truncate(last_file_of(primary), pathlib.Path(last_file_of(primary)).read_bytes().rindex(b"key19"))
        self.assert_ended(primary)

    def test_a_copy_of_the_log_ends_it(self):
        primary, _ = self.killed(self.vouching())
        shutil.copytree(log_of(primary), self.path("backup"))
        restore(self.path("backup"), primary)
        self.assert_ended(primary)

    def test_the_file_follows_the_options(self):
        servers = self.vouching()
        for option, value, claim in (("appendfsync", "always", "log"), ("appendfsync", "no", "written"),
                                     ("appendonly", "no", ""), ("appendonly", "yes", "written")):
            for server in servers:
                self.assertEqual(server.ask("CONFIG", "SET", option, value), "OK")
                self.write(servers[0], value)
                self.await_claim(server, claim)
        for server in self.killed(servers):
            self.assert_kept(server)


class DivergedReplicas(DataIdCase):
    def flushed(self):
        primary, replica = self.shard({**ALWAYS, "replica-read-only": "no"})
        self.write(primary)
        wait_for(lambda: claim_of(replica) == "log", "the replica's file vouches")
        self.assertEqual(replica.ask("FLUSHALL"), "OK")
        return primary, replica

    def test_it_is_outside_the_set_until_a_full_sync(self):
        primary, replica = self.flushed()
        wait_for(lambda: sync(primary, "replicas") == "0" and "stays out" in replica.log(), "it is removed")
        self.assertEqual(primary.ask("SET", "later", "v"), "OK")
        wait_for(lambda: replica.ask("DBSIZE") == 1, "it still replicates")
        self.assertEqual((sync(primary, "replicas"), sync(replica, "member")), ("0", "0"))
        self.ends_well(replica)
        replica = self.again(replica, self.flags)
        wait_for(lambda: sync(primary, "replicas") == "1", "it rejoins")
        self.assertEqual(replica.ask("DBSIZE"), 21)

    def test_a_kill_does_not_bring_its_membership_back(self):
        primary, replica = self.flushed()
        primary.kill()
        replica.kill()
        self.assertEqual(sync(self.again(replica, self.flags), "member"), "0")


if __name__ == "__main__":
    unittest.main()
