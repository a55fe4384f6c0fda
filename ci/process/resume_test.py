"""A node that restarts from its log or snapshot resumes replication where that is safe, and takes a full sync where it is not."""

import glob
import os
import shutil
import subprocess
import unittest

from cluster import Client, ClusterCase, Writer, me
from harness import HOST, NORN, wait_for
from replication import ReplicationCase, full_syncs, linked, offset, partial_syncs
from storm import digest

LOG = {"appendonly": "yes"}
SNAPSHOTS = {"save": "3600 1"}
BOTH = {"log": LOG, "snapshots": SNAPSHOTS}


def log_files(server, kind):
    return sorted(glob.glob(f"{server.folder}/appendonlydir/*.{kind}.*[fb]"), key=lambda path: int(path.split(".")[-3]))


def edit(path, old, new):
    with open(path, "rb") as file:
        data = file.read()
    assert old in data, f"{old} is not in {path}"
    with open(path, "wb") as file:
        file.write(data.replace(old, new))


def repair(path):
    subprocess.run([NORN, "--repair", path], stdin=subprocess.DEVNULL, capture_output=True, timeout=30, check=True)


def await_files(server):
    def idle():
        fields = server.info("persistence")
        return fields["aof_rewrite_in_progress"] == fields["rdb_bgsave_in_progress"] == "0"
    wait_for(idle, "no file is being written")


class Standalone(ReplicationCase):
    def setUp(self):
        super().setUp()
        self.flags = {}
        self.primary = self.replica = None

    def begin(self, flags):
        # Without PINGs only the test moves the stream.
        self.flags = {"repl-ping-replica-period": "3600", **flags}
        self.primary, self.replica = self.pair(self.flags)
        await_files(self.replica)
        self.write(("SET", "early", "original"))

    def write(self, *commands, db=5):
        """The stream stays in that database, so a replica that resumes gets no SELECT."""
        with self.primary.wire() as wire:
            wire.run("SELECT", db)
            for command in commands:
                wire.run(*command)
        if self.replica.alive():
            self.assert_same_data(self.replica)

    def assert_same_data(self, replica):
        wait_for(lambda: linked(replica) and offset(replica) == offset(self.primary), "equal offsets")
        self.assertEqual(digest(replica), digest(self.primary))

    def again(self, server, follows=None, flags=None):
        flags = {**self.flags, **(flags or {})}
        if follows:
            flags["replicaof"] = f"{HOST} {follows.port}"
        return self.serve(flags, name=os.path.basename(server.folder), port=server.port)

    def assert_replica_returns(self, refusal=None, flags=None):
        """With a full sync if `refusal` is given, which its log then has."""
        self.write(("INCR", "count"))
        before = full_syncs(self.primary)
        self.replica = self.again(self.replica, self.primary, flags)
        self.assert_same_data(self.replica)
        self.assertEqual(full_syncs(self.primary) - before, 1 if refusal else 0, self.replica.log())
        self.assertIn(refusal or "Replication can resume from", self.replica.log())
        await_files(self.replica)

    def rewrite(self, server):
        server.ask("BGREWRITEAOF")
        await_files(server)

    def test_a_replica_resumes_in_its_database_behind_bytes_that_are_not_logged(self):
        for name, flags in BOTH.items():
            with self.subTest(name):
                self.begin(flags)
                for _ in range(2):
                    self.write(("INCR", "count"), ("PUBLISH", "news", "x" * 50), ("INCR", "count"), ("WAIT", 1, 0))
                    self.ends_well(self.replica)
                    self.assert_replica_returns()

    def test_a_killed_replica_resumes_from_its_log_also_after_a_rewrite(self):
        for preamble in ("yes", "no"):
            with self.subTest(preamble=preamble):
                self.begin({**LOG, "aof-use-rdb-preamble": preamble})
                self.rewrite(self.replica)
                self.write(("MULTI",), ("INCR", "count"), ("INCR", "other"), ("EXEC",), ("WAIT", 1, 0))
                wait_for(lambda: self.ends_with_position(self.replica), "the log ends with a position")
                self.replica.kill()
                self.assert_replica_returns()

    @staticmethod
    def ends_with_position(server):
        with open(log_files(server, "incr")[-1], "rb") as file:
            return file.read().splitlines()[-1].startswith(b"#S:%d:" % offset(server))

    def test_keys_that_expire_while_a_replica_is_down_wait_for_the_primary(self):
        for name, flags in BOTH.items():
            with self.subTest(name):
                self.begin(flags)
                self.primary.ask("DEBUG", "SET-ACTIVE-EXPIRE", 0)
                self.write(("SET", "brief", 1, "PX", 1))
                self.ends_well(self.replica)
                self.assert_replica_returns()

    def test_a_primary_resumes_its_replicas_after_planned_stops(self):
        for name, flags in BOTH.items():
            with self.subTest(name):
                self.begin(flags)
                self.primary.ask("DEBUG", "SET-ACTIVE-EXPIRE", 0)
                self.write(("SET", "brief", 1, "PX", 1))
                self.ends_well(self.primary)
                self.primary = self.again(self.primary)
                wait_for(lambda: "expires=1" not in self.primary.info("keyspace")["db5"], "the key expires")
                self.write(("INCR", "count"))
                self.assertEqual((full_syncs(self.primary), partial_syncs(self.primary)), (0, 1))

    def test_a_former_primary_resumes_from_its_successor_after_two_starts(self):
        for name, flags in BOTH.items():
            with self.subTest(name):
                self.begin(flags)
                self.ends_well(self.primary)
                self.replica.ask("REPLICAOF", "NO", "ONE")
                self.primary, self.replica = self.replica, self.primary
                self.write(("INCR", "count"))
                self.ends_well(self.again(self.replica))
                self.replica = self.again(self.replica)
                self.attach(self.replica, self.primary.port)
                self.assert_same_data(self.replica)
                self.assertEqual(full_syncs(self.primary), 0)

    def test_a_chain_resumes_when_its_middle_restarts(self):
        for name, flags in BOTH.items():
            with self.subTest(name):
                self.begin(flags)
                last = self.serve(self.flags)
                self.attach(last, self.replica.port)
                self.ends_well(self.replica)
                self.assert_replica_returns()
                self.assert_same_data(last)
                self.assertEqual(full_syncs(self.replica), 0)

    def test_a_primary_whose_log_is_behind_or_ahead_gives_a_full_sync(self):
        for is_behind in (True, False):
            with self.subTest(is_behind=is_behind):
                self.begin(LOG)
                size = os.path.getsize(log_files(self.primary, "incr")[-1])
                if not is_behind:
                    self.ends_well(self.replica)
                self.write(("SET", "late", "lost"))
                self.primary.kill()
                if is_behind:
                    self.ends_well(self.replica)
                    os.truncate(log_files(self.primary, "incr")[-1], size)
                self.primary = self.again(self.primary)
                self.write(("SET", "padding", "x" * 200))  # so that the replica's offset lies in the backlog
                self.replica = self.again(self.replica, self.primary)
                self.assert_same_data(self.replica)
                self.assertEqual(full_syncs(self.primary), 1)
                self.assertIn("has that history only up to" if is_behind else "begins at", self.primary.log())

    def test_a_restored_log_resumes_from_its_own_offset(self):
        self.begin(LOG)
        self.ends_well(self.replica)
        log = f"{self.replica.folder}/appendonlydir"
        shutil.copytree(log, self.path("backup"))
        self.assert_replica_returns()
        self.ends_well(self.replica)
        shutil.rmtree(log)
        shutil.copytree(self.path("backup"), log)
        self.assert_replica_returns()

    def test_a_log_that_is_cut_behind_a_write_does_not_resume(self):
        self.begin(LOG)
        self.write(("INCR", "count"))
        self.ends_well(self.replica)
        path = log_files(self.replica, "incr")[-1]
        with open(path, "rb") as file:
            os.truncate(path, file.read().rindex(b"count\r\n") + len(b"count\r\n"))
        self.assert_replica_returns("writes behind its last replication offset")

    def test_a_log_with_another_base_does_not_resume(self):
        self.begin(LOG)
        self.rewrite(self.replica)
        shutil.copy(log_files(self.replica, "base")[-1], self.path("old-base"))
        self.write(("SET", "early", "replaced"))
        self.rewrite(self.replica)
        self.ends_well(self.replica)
        shutil.copy(self.path("old-base"), log_files(self.replica, "base")[-1])
        self.assert_replica_returns("replaced, repaired or edited")

    def test_an_edit_of_what_an_earlier_process_logged_is_noticed(self):
        self.begin(LOG)
        self.ends_well(self.replica)
        self.assert_replica_returns()
        self.ends_well(self.replica)
        edit(log_files(self.replica, "incr")[-1], b"original", b"0riginal")
        repair(f"{self.replica.folder}/appendonlydir/appendonly.aof.manifest")
        self.assert_replica_returns("Replication cannot resume from the append-only log")

    def test_a_repaired_snapshot_does_not_resume(self):
        self.begin(SNAPSHOTS)
        self.ends_well(self.replica)
        path = f"{self.replica.folder}/dump.rdb"
        os.truncate(path, os.path.getsize(path) - 12)
        repair(path)
        self.assert_replica_returns("it was repaired")

    def test_a_writable_replica_resumes_unless_it_was_written_to(self):
        for name, flags in BOTH.items():
            with self.subTest(name):
                self.begin({**flags, "replica-read-only": "no"})
                self.ends_well(self.replica)
                self.assert_replica_returns()
                self.replica.ask("SET", "local", "1")
                if flags is LOG:
                    self.rewrite(self.replica)
                self.ends_well(self.replica)
                self.assert_replica_returns("replication did not carry")
                self.ends_well(self.replica)
                self.assert_replica_returns()

    def test_a_replica_that_has_evicted_does_not_resume(self):
        self.begin(LOG)
        self.replica.ask("CONFIG", "SET", "replica-ignore-maxmemory", "no", "maxmemory-policy", "allkeys-lru", "maxmemory", 1)
        wait_for(lambda: self.replica.info("stats")["evicted_keys"] == "1", "the replica evicts its key")
        self.ends_well(self.replica)
        self.assert_replica_returns("replication did not carry")

    def test_a_primary_whose_script_kept_a_write_out_of_the_log_does_not_resume(self):
        self.begin(LOG)
        self.write(("EVAL", "redis.set_repl(redis.REPL_REPLICA) redis.call('SET', 'unlogged', 1)", 0))
        self.ends_well(self.primary)
        self.primary = self.again(self.primary)
        self.assert_same_data(self.replica)
        self.assertIn("replication did not carry", self.primary.log())


class RollingRestart(ClusterCase):
    def restart_all(self, flags):
        flags = {"cluster-node-timeout": "15000", "cluster-ping-interval": "200", **flags}  # a busy machine causes no failover
        servers = [self.node(flags=flags) for _ in range(4)]
        for primary, replica, slots in ((servers[0], servers[2], (0, 8191)), (servers[1], servers[3], (8192, 16383))):
            self.join(servers[0], primary, replica, slots)
        self.await_healthy(servers, flags)
        for server in servers:
            await_files(server)
            server.ask("CONFIG", "RESETSTAT")
        writer = Writer(servers)
        writer.start()
        self.addCleanup(writer.halt.set)
        for i, server in enumerate(servers):
            self.await_round(writer)
            self.assertEqual(full_syncs(server), 0, server.log())
            self.ends_well(server)
            servers[i] = self.again(server, flags)
            self.await_healthy(servers, flags)
        self.await_round(writer)
        writer.stop()
        self.assertEqual([full_syncs(server) for server in servers], [0] * len(servers))
        self.assert_complete(servers, writer)

    @staticmethod
    def join(seed, primary, replica, slots):
        primary.ask("CLUSTER", "ADDSLOTSRANGE", *slots)
        for server in {primary, replica} - {seed}:
            seed.ask("CLUSTER", "MEET", HOST, server.port)
        wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", me(primary).id) == "OK", "the replica knows its primary")

    def await_healthy(self, servers, flags):
        self.await_ok(servers)
        self.await_agreement(servers)

        def paired():
            sections = [server.info("replication") for server in servers]
            primaries = [section for section in sections if section["role"] == "master"]
            in_sync = "target-sync-replicas" not in flags or all(p.get("sync_replicas") == "1" for p in primaries)
            return len(primaries) == 2 and sum(s.get("master_link_status") == "up" for s in sections) == 2 and in_sync
        wait_for(paired, "each shard has a primary and its replica")

    @staticmethod
    def await_round(writer):
        before = max(writer.acknowledged.values(), default=0)
        wait_for(lambda: writer.acknowledged.get(writer.keys[-1], 0) > before, "all keys are written again")

    def assert_complete(self, servers, writer):
        client = Client(servers)
        self.addCleanup(client.close)
        for key, number in writer.acknowledged.items():
            self.assertGreaterEqual(int(client.run(key, "GET", key)), number)
        for primary, replica in (servers[0::2], servers[1::2]):
            wait_for(lambda p=primary, r=replica: offset(p) == offset(r), "equal offsets")
            self.assertEqual(digest(primary), digest(replica))

    def test_with_logs(self):
        self.restart_all(LOG)

    def test_with_snapshots_only(self):
        self.restart_all(SNAPSHOTS)

    def test_with_logs_and_synchronous_replication(self):
        self.restart_all({**LOG, "target-sync-replicas": "1"})

    def test_with_snapshots_and_synchronous_replication(self):
        self.restart_all({**SNAPSHOTS, "target-sync-replicas": "1"})


if __name__ == "__main__":
    unittest.main()
