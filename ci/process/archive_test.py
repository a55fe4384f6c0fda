"""The continuous backup in a directory, and what --restore takes besides a backup."""

import os
import shutil
import subprocess
import time
import unittest
from pathlib import Path

from archives import WITHIN_S, ArchiveCase, address, digest, now
from certificates import Certificates
from cluster import me, slot_of
from endpoints import HIGH, LOW
from harness import HOST, NORN, Server, free_port, wait_for
from holdings import assert_same
from local_cluster import LocalCase
from peer import REDIS_8, VALKEY_9
from replication import linked, offset
from valkey92_test import in_lz4, in_zstd, snapshot
from wire import ErrorReply


class OneServer(ArchiveCase):
    def test_marks_times_and_flushes_restore_what_the_server_had(self) -> None:
        server = self.server(self.archiving())
        self.fill(server, 1)
        self.mark(server, "first")
        first = digest(server)
        self.assertGreater(len(first), 20)
        self.fill(server, 2)
        self.await_archived(server)
        second, then = digest(server), now()
        server.ask("SET", "last", "before the flush")
        third = digest(server)
        with server.wire() as wire:
            for command in (["MULTI"], ["SET", "in", "the transaction"], ["flushall"], ["SET", "after", "1"], ["EXEC"]):
                wire.run(*command)
        self.await_archived(server)
        self.assertEqual(digest(self.restored("--at", "first")), first)
        self.assertEqual(digest(self.restored("--at", then)), second)
        self.assertEqual(digest(self.restored("--before-flush")), third)
        self.assertEqual(digest(self.restored()), digest(server))
        self.assertRegex(self.tool("--list", self.url), r"(?s)restorable .* FLUSHALL of 16384 slots\n.*Z first\nlatest: 16384 slots")
        for at, why in (("second", "no mark of that name"), ("2020-01-01T00:00:00Z", "no base from then"), ("12:00", "with its zone"),
                        ("2099-01-01T00:00:00Z", "the last earlier state")):
            self.assertIn(why, self.tool("--restore", address(server), self.url, "--at", at, code=1))
        self.assertEqual([name for name in os.listdir(self.folder) if name.startswith("norn-")], [])

    def test_nothing_expires_during_the_replay(self) -> None:
        server = self.server(self.archiving())
        self.mark(server, "empty")
        server.ask("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        with server.wire() as wire:
            for command in (["MULTI"], ["SET", "kept", "1", "PX", 100], ["PERSIST", "kept"], ["EXEC"]):
                wire.run(*command)
        server.ask("SET", "short", "1", "PX", 1)
        server.ask("SET", "long", "1", "EX", 1000)
        self.mark(server, "then")
        time.sleep(0.2)
        self.assertEqual(sorted(self.restored().ask("KEYS", "*")), [b"kept", b"long"])
        self.assertGreater(self.restored("--at", "then", "--shift-deadlines").ask("PEXPIRETIME", "long"), server.ask("PEXPIRETIME", "long") + 100)

    def test_a_live_target_keeps_or_loses_only_the_keys_that_match(self) -> None:
        server = self.server(self.archiving())
        server.ask("MSET", "cart:1", "old", "cart:2", "old", "user", "old")
        self.mark(server, "good")
        server.ask("MSET", "cart:1", "new", "user", "new")
        server.ask("DEL", "cart:2")
        restore = ("--restore", address(server), self.url, "--at", "good", "--match", "cart:*")
        self.assertIn("--keep-existing or --replace", self.tool(*restore, code=1))
        self.assertIn("Kept 1 keys", self.tool(*restore, "--keep-existing"))
        self.assertEqual(server.ask("MGET", "cart:1", "cart:2", "user"), [b"new", b"old", b"new"])
        self.tool(*restore, "--replace")
        self.assertEqual(server.ask("MGET", "cart:1", "cart:2", "user"), [b"old", b"old", b"new"])

    def test_flags_select_keys_and_a_dry_run_writes_nothing(self) -> None:
        server = self.server(self.archiving())
        server.ask("MSET", "a", "1", "b", "1", "c", "1")
        with server.wire() as wire:
            for command in (["SELECT", 1], ["SET", "d", "1"], ["FLUSHDB"]):
                wire.run(*command)
                self.await_archived(server)
        self.assertIn("FLUSHDB in database 1 ", self.tool("--list", self.url))
        self.assertEqual(list(digest(self.restored("--before-flush", "--db", "1"))), [(1, b"d")])
        self.assertEqual(sorted(self.restored("--match", "a", "--match=c").ask("KEYS", "*")), [b"a", b"c"])
        self.assertEqual(self.restored("--slots", f"0,{slot_of('b')}", "--at=-0s").ask("KEYS", "*"), [b"b"])
        self.assertIn("no key matches", self.refused("--match", "x*"))
        target = self.server()
        self.assertIn("Would restore 3 keys", self.tool("--restore", address(target), self.url, "--dry-run"))
        self.assertEqual(target.ask("DBSIZE"), 0)
        self.assertNotIn("Replayed", self.tool("--restore", address(server), self.url, code=1))

    def test_a_clean_restart_and_a_promotion_need_no_base(self) -> None:
        slow = self.archiving({"archive-interval": "3600000"})
        server = self.server(slow, name="restarted")
        self.mark(server, "start")
        server.ask("SET", "before", "the restart")
        self.mark(server, "written")
        server.ask("SAVE")
        self.assertEqual(server.stop(), 0)
        server = self.server(slow, name="restarted")
        replica = self.server({**slow, "replicaof": f"{HOST} {server.port}"})
        wait_for(lambda: linked(replica), "the replica is linked", WITHIN_S)
        self.mark(server, "linked")
        self.assertEqual(server.info("persistence")["archive_bases"], "0")
        server.ask("SET", "tail", "which only the replica can upload")
        wait_for(lambda: offset(replica) == offset(server), "the replica has it", WITHIN_S)
        server.kill()
        replica.ask("REPLICAOF", "NO", "ONE")
        self.mark(replica, "promoted")
        self.assertEqual(replica.info("persistence")["archive_bases"], "0")
        self.assertEqual(sorted(self.restored().ask("KEYS", "*")), [b"before", b"tail"])

    def test_a_failing_store_leaves_a_gap_and_then_a_base(self) -> None:
        os.mkdir(self.path("store"))
        os.symlink(self.path("store"), self.url)
        server = self.server(self.archiving({"archive-buffer": "16kb", "repl-backlog-size": "16kb"}))
        server.ask("SET", "early", "1")
        self.mark(server, "early")
        # The store makes a directory that is missing, so each change is one step.
        os.symlink(os.devnull, self.path("broken"))
        os.rename(self.path("broken"), self.url)
        for number in range(100):
            self.assertEqual(server.ask("SET", number, "x" * 1000), "OK")
        wait_for(lambda: server.info("persistence")["archive_state"] == "failing", "it fails", WITHIN_S)
        wait_for(lambda: int(server.info("persistence")["archive_gaps"]) > 0, "it counts the gap", WITHIN_S)
        self.assertGreater(int(server.info("persistence")["archive_lag_milliseconds"]), 0)
        os.symlink(self.path("store"), self.path("mended"))
        os.rename(self.path("mended"), self.url)
        self.mark(server, "late")
        self.assertIn("begins anew: archive-buffer was full", self.tool("--list", self.url))
        self.assertEqual(digest(self.restored()), digest(server))
        self.assertEqual(self.restored("--at", "early").ask("KEYS", "*"), [b"early"])

    def test_an_emptied_store_and_a_replaced_key_get_a_new_base(self) -> None:
        keys = Path(self.path("keys"))
        keys.write_text(os.urandom(32).hex(), encoding="ascii")
        self.store = {"archive-key-file": str(keys)}
        server = self.server(self.archiving())
        server.ask("SET", "a", "1")
        self.mark(server, "first")
        Path(self.path("other")).write_text(os.urandom(32).hex(), encoding="ascii")
        for bases, (source, target) in enumerate(((self.url, self.path("lost")), (self.path("other"), keys)), 2):
            os.rename(source, target)
            wait_for(lambda: server.info("persistence")["archive_bases"] == str(bases), "a new base", WITHIN_S)  # noqa: B023
            self.assertEqual(server.info("persistence")["archive_gaps"], str(bases - 1))
            server.ask("INCR", "a")
            self.mark(server, "again")
            self.assertEqual(self.restored().ask("GET", "a"), b"%d" % bases)

    def test_a_flushdb_is_no_part_of_a_later_flushall(self) -> None:
        server = self.server(self.archiving())
        self.mark(server, "empty")
        for command in (["FLUSHDB"], ["SET", "kept", "1"], ["FLUSHALL"], ["FLUSHALL"]):
            server.ask(*command)
        self.mark(server, "flushed")
        self.assertIn("before the FLUSHALL of", self.tool("--restore", address(server), self.url, "--before-flush"))
        self.assertEqual(server.ask("KEYS", "*"), [b"kept"])

    def test_scripts_that_do_not_replicate_cause_few_bases(self) -> None:
        server = self.server(self.archiving())
        for number in range(100):
            server.ask("EVAL", "redis.call('INCR', KEYS[1]); redis.set_repl(redis.REPL_NONE); redis.call('INCR', KEYS[2])", 2, "sent", "local")
            if number % 2 == 0:
                self.mark(server, "after")
        self.mark(server, "last")
        self.assertLess(len(os.listdir(Path(self.url, "history"))), 25)
        self.assertEqual(self.restored("--at", "last").ask("GET", "sent"), b"100")

    def test_a_live_target_that_evicts_is_reported(self) -> None:
        source, target = self.server(self.archiving()), self.server({"maxmemory": "16mb", "maxmemory-policy": "allkeys-lru"})
        for number in range(100):
            source.ask("SET", f"old:{number}", os.urandom(100_000))
            target.ask("SET", f"live:{number}", os.urandom(100_000))
        self.mark(source, "full")
        said = self.tool("--restore", address(target), self.url, "--keep-existing")
        self.assertRegex(said, r"(?s)may have to evict.*has evicted [1-9]")

    def test_a_rewritten_file_has_no_credentials_from_the_environment(self) -> None:
        config = Path(self.path("norn.conf"))
        config.write_text(f"s3-endpoint http://{HOST}:{free_port()}\n", encoding="ascii")
        port = free_port()
        with subprocess.Popen([NORN, config, "--port", str(port), "--bind", HOST, "--dir", self.folder, "--save", ""], stdout=subprocess.DEVNULL,
                              env={**os.environ, "AWS_ACCESS_KEY_ID": "rotating", "AWS_SECRET_ACCESS_KEY": "rotating"}) as server:
            try:
                rewrite = ["redis-cli", "-h", HOST, "-p", str(port), "CONFIG", "REWRITE"]
                wait_for(lambda: subprocess.run(rewrite, capture_output=True, check=False).stdout == b"OK\n", "the rewrite", WITHIN_S)
            finally:
                server.kill()
        self.assertIn(f"port {port}", config.read_text(encoding="ascii"))
        self.assertNotIn("rotating", config.read_text(encoding="ascii"))

    def test_retention_removes_old_moments_and_keeps_the_latest(self) -> None:
        server = self.server(self.archiving({"archive-keep": "1"}))
        self.mark(server, "old")
        first = os.listdir(Path(self.url, "base"))[0]
        wait_for(lambda: server.ask("INCR", "n") and first not in os.listdir(Path(self.url, "base")), "the first base is gone", WITHIN_S)
        self.await_archived(server)
        expected = digest(server)
        server.kill()
        self.assertIn("no mark of that name", self.tool("--restore", address(self.server()), self.url, "--at", "old", code=1))
        self.assertEqual(digest(self.restored()), expected)

    def test_keys_encrypt_and_can_change_and_damage_is_found(self) -> None:
        old, new, keys = os.urandom(32).hex(), os.urandom(32).hex(), Path(self.path("keys"))
        keys.write_text(old + "\n", encoding="ascii")
        self.store = {"archive-key-file": str(keys)}
        server = self.server(self.archiving())
        secret = os.urandom(64)  # which no compression would hide
        server.ask("SET", "first", secret)
        self.mark(server, "first")
        Path(self.path("both")).write_text(f"{new}\n{old}\n", encoding="ascii")
        os.rename(self.path("both"), keys)
        server.ask("SET", "second", secret)
        self.mark(server, "second")
        server.kill()
        self.assertFalse(any(secret in path.read_bytes() for path in Path(self.url).rglob("*") if path.is_file()))
        self.assertEqual(self.restored().ask("MGET", "first", "second"), [secret, secret])
        self.tool("--check", self.url)
        part = next(Path(self.url, "part").iterdir())
        whole = part.read_bytes()
        part.write_bytes(whole[:-20] + bytes([whole[-20] ^ 1]) + whole[-19:])
        self.assertIn(f"{part.name} is damaged", self.tool("--check", self.url, code=1))
        part.unlink()
        self.assertIn(f"{part.name} is missing", self.tool("--check", self.url, code=1))
        keys.write_text(new, encoding="ascii")
        self.assertIn("a key that archive-key-file does not have", self.tool("--check", self.url, code=2))

    def test_options_that_cannot_work_stop_the_start(self) -> None:
        for flags, why in ((["--archive-url", "s3://bucket"], "needs s3-endpoint"), (["--archive-url", "gs://bucket"], "is neither"),
                           (["--archive-url", "s3:/bucket"], "is neither"),
                           (["--archive-url", "s3://bucket", "--s3-endpoint", f"http://{HOST}:{free_port()}"], "exactly one of"),
                           (["--archive-url", self.url, "--archive-key-file", self.path("none")], "archive-key-file")):
            self.assertIn(why, self.tool("--port", str(free_port()), "--bind", HOST, "--dir", self.folder, *flags, code=1))
        self.assertIn("no archive-url", str(self.server().ask("ARCHIVE", "MARK", "a")))
        self.assertIsInstance(self.server(self.archiving()).ask("ARCHIVE", "MARK", "../a"), ErrorReply)


class Cluster(ArchiveCase):
    def test_it_grows_fails_over_is_flushed_and_is_restored_into_another_size(self) -> None:
        self.grow_fail_over_flush_and_restore()

    def test_backup_and_restore_go_through_an_endpoint_that_alone_speaks_tls(self) -> None:
        certificates = Certificates(self.path("certificates"))
        certificates.make("node")
        flags = {**certificates.flags("node", 0), "endpoint-tls": "yes", "endpoint-split-commands": "yes"}
        nodes = [self.member(flags) for _ in range(2)]
        self.form(nodes)
        wire, endpoint = self.connect(nodes[0], tls=certificates.client("node")), f"{HOST}:{self.ports[nodes[0].port][0]}"
        self.assertEqual(wire.run("MSET", LOW, "1", HIGH, "2"), "OK")
        self.store = flags
        self.tool("--backup", endpoint, self.path("backup"))
        self.assertEqual(wire.run("FLUSHALL"), "OK")
        self.tool("--restore", endpoint, self.path("backup"))
        self.assertEqual(wire.run("MGET", LOW, HIGH), [b"1", b"2"])

    def test_a_slot_that_stays_open_is_restored_from_both_ends(self) -> None:
        target, source = (self.member(self.archiving()) for _ in range(2))
        self.form([target, source])
        source.ask("MSET", "{a}moved", "1", "{a}stays", "1")
        target.ask("CLUSTER", "SETSLOT", slot_of("a"), "IMPORTING", me(source).id)
        source.ask("CLUSTER", "SETSLOT", slot_of("a"), "MIGRATING", me(target).id)
        self.assertEqual(source.ask("MIGRATE", HOST, target.port, "{a}moved", 0, 60000), "OK")
        self.assertEqual([self.connect(source).run("INCR", key) for key in ("{a}moved", "{a}stays")], [2, 2])
        self.mark(target, "open")
        self.assertEqual(self.restored("--at", "open").ask("MGET", "{a}moved", "{a}stays"), [b"2", b"2"])
        time.sleep(1.1)  # the source is cut a second before the target
        for server, key in ((target, "b"), (source, "{foo}")):
            server.ask("SET", key, "1")
        self.await_archived(target, source)
        self.assertEqual(self.restored().ask("MGET", "{a}moved", "{a}stays"), [b"2", b"2"])


class Snapshots(ArchiveCase):
    def snapshot_of(self, server: Server, name: str) -> str:
        self.assertEqual(server.ask("SAVE"), "OK")
        return str(shutil.copy(os.path.join(server.folder, "dump.rdb"), self.path(name)))

    def test_those_of_redis_and_valkey_are_imported(self) -> None:
        for path in filter(None, ("redis-server", VALKEY_9, REDIS_8)):
            with self.subTest(path):
                peer, target = self.server(path=path), self.server()
                self.fill(peer, 3)
                self.tool("--restore", address(target), self.snapshot_of(peer, "peer.rdb"))
                assert_same(target, peer)

    def test_compressed_ones_are_imported_and_a_log_is_refused(self) -> None:
        path, target = Path(self.path("dump.rdb")), self.server()
        for data in (in_lz4(snapshot()), in_zstd(snapshot())):
            path.write_bytes(data)
            self.tool("--restore", address(target), str(path))
            self.assertEqual(target.ask("GETDEL", "k"), b"v")
        for data, why in ((in_lz4(snapshot())[:-2], "end of compressed data"), (snapshot() + b"*1\r\n$8\r\nFLUSHALL\r\n", "18 bytes follow")):
            path.write_bytes(data)
            self.assertIn(why, self.tool("--restore", address(target), str(path), code=1))
        self.assertEqual(target.ask("DBSIZE"), 0)

    def test_of_a_key_in_several_files_the_last_wins(self) -> None:
        source, files = self.server(), []
        for name in ("a", "b"):
            source.ask("FLUSHALL")
            source.ask("MSET", name, "1", "both", name)
            files.append(self.snapshot_of(source, name + ".rdb"))
        nodes = [self.member() for _ in range(2)]
        self.form(nodes)
        Path(self.path("cut.rdb")).write_bytes(Path(files[1]).read_bytes()[:-12])
        self.assertIn("cut.rdb", self.tool("--restore", address(nodes[0]), files[0], self.path("cut.rdb"), code=1))
        self.assertIn("1 keys are in several files", self.tool("--restore", address(nodes[0]), *files))
        self.assertEqual(self.connect(nodes[0]).run("MGET", "a", "b", "both"), [b"1", b"1", b"b"])

    def test_a_missing_role_stops_a_restore_before_its_first_key(self) -> None:
        node = self.member()
        self.form([node])
        node.ask("ACL", "SETROLE", "local", "+@read")
        node.ask("SET", "k", "v")
        self.assertEqual(self.connect(node).run("ACL", "SETUSER", "ann", "role=local"), "OK")
        self.tool("--backup", address(node), self.path("whole"))
        target = self.server()
        restore = ("--restore", address(target), self.path("whole"), "--with-settings")
        self.assertIn("define it in the target first", self.tool(*restore, code=1))
        self.assertEqual(target.ask("DBSIZE"), 0)
        target.ask("ACL", "SETROLE", "local", "+@read")
        self.tool(*restore)

    def test_a_backup_has_shared_users_only_for_a_user_who_may_list_them(self) -> None:
        node = self.member()
        self.form([node])
        self.assertEqual(self.connect(node).run("ACL", "SETUSER", "narrow", "on", ">word", "%R~*", "+snapshot"), "OK")
        self.assertEqual(self.connect(node).run("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu", "maxmemory", "90mb"), "OK")
        self.assertEqual(self.connect(node).run("ACL", "SETROLE", "reader", "~app:*", "+@read"), "OK")
        self.assertEqual(self.connect(node).run("ACL", "SETUSER", "ann", "on", ">word", "role=reader"), "OK")
        self.assertIn("are left out", self.tool("--backup", address(node), self.path("narrow"), "--primaryuser", "narrow", "--primaryauth", "word"))
        self.tool("--backup", address(node), self.path("whole"))
        target = self.server()
        self.assertIn("has no shared users", self.tool("--restore", address(target), self.path("narrow"), "--with-settings", code=1))
        self.tool("--restore", address(target), self.path("whole"))
        self.assertEqual(target.ask("ACL", "USERS"), [b"default"])
        self.tool("--restore", address(target), self.path("whole"), "--with-settings")
        self.assertEqual(target.ask("ACL", "GETUSER", "narrow"), node.ask("ACL", "GETUSER", "narrow"))
        self.assertEqual(target.ask("CONFIG", "GET", "maxmemory-policy")[1], b"allkeys-lfu")
        self.assertEqual(target.ask("CONFIG", "GET", "maxmemory")[1], b"0")
        for command in (("ACL", "GETROLE", "reader"), ("ACL", "GETUSER", "ann")):
            self.assertEqual(target.ask(*command), node.ask(*command))


class ElasticTarget(LocalCase):
    def test_a_restore_waits_until_a_cache_has_grown(self) -> None:
        with Server({"save": ""}) as source:
            for number in range(1200):
                source.ask("SET", number, os.urandom(10_000))
            source.ask("SAVE")
            snapshot = shutil.copy(os.path.join(source.folder, "dump.rdb"), self.folder)
        parent = self.start({"elastic-shards": "1..4", "elastic-replicas": "0", "maxmemory": "10mb", "maxmemory-policy": "allkeys-lru"})
        parent.await_rest(1)
        done = subprocess.run([NORN, "--restore", address(parent), snapshot], capture_output=True, text=True, timeout=600, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        wait_for(lambda: parent.ask("DBSIZE") == 1200, "no key was evicted", WITHIN_S)


if __name__ == "__main__":
    unittest.main()
