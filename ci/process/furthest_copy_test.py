"""In an asynchronous cluster the copy that is furthest along leads, also when a primary restarts from its append-only log."""

import concurrent.futures
import fcntl
import glob
import os
import re
import shutil
import signal
import subprocess
import unittest

from cluster import ClusterCase, me
from harness import HOST, NORN, wait_for

# The primary of two nodes has the majority, so it is replaced only if it gives way.
FLAGS = {"appendonly": "yes", "target-sync-replicas": "0", "shutdown-on-sigterm": "now", "repl-ping-replica-period": "1"}


def last_file(server):
    return max(glob.glob(f"{server.folder}/appendonlydir/*.incr.aof"), key=lambda path: int(path.split(".")[-3]))


def contents(path):
    with open(path, "rb") as file:
        return file.read()


def replace(path, data):
    with open(path, "wb") as file:
        file.write(data)


def saved_aside(server):
    return glob.glob(f"{server.folder}/dump.rdb.aside-*")


class FurthestCopy(ClusterCase):
    def pair(self, flags=None, logs=True):
        self.flags = {**FLAGS, **(flags or {})}
        self.primary, self.replica = self.node(flags=self.flags), self.node(flags=self.flags)
        self.primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        self.primary.ask("CLUSTER", "MEET", HOST, self.replica.port)
        wait_for(lambda: self.replica.ask("CLUSTER", "REPLICATE", me(self.primary).id) == "OK", "the replica knows its primary")
        wait_for(lambda: self.primary.ask("SET", "early", "1") == "OK", "it takes writes")
        if logs:
            self.await_logged(self.replica)
        conf = f"{self.replica.folder}/nodes.conf"
        wait_for(lambda: f",v{me(self.replica).id}:1".encode() in contents(conf), "the replica votes")

    def await_logged(self, replica):
        """The replica's log has all writes so far, and says so."""
        offset = int(self.primary.info("replication")["master_repl_offset"])
        keys = self.primary.ask("DBSIZE")
        wait_for(lambda: int(replica.info("replication")["master_repl_offset"]) >= offset and replica.ask("DBSIZE") == keys, "it has all")
        wait_for(lambda: replica.info("persistence")["aof_rewrite_in_progress"] == "0", "its log has the copy")
        wait_for(lambda: re.search(rb"#S:[^\n]*\n$", contents(last_file(replica))), "its log ends with an offset")

    def write_late(self):
        """Returns the size of the primary's last file before the write."""
        size = os.path.getsize(last_file(self.primary))
        self.assertEqual(self.primary.ask("SET", "late", "original"), "OK")
        self.await_logged(self.replica)
        return size

    def crash_and_lose_a_write(self):
        size = self.write_late()
        self.primary.kill()
        os.truncate(last_file(self.primary), size)

    def restart(self, *names):
        for name in names:
            setattr(self, name, self.again(getattr(self, name), self.flags))

    def assert_leads(self, leader, follower, late):
        wait_for(lambda: leader.ask("SET", "probe", "1") == "OK", "the expected node leads")
        self.assertEqual((leader.ask("GET", "early"), leader.ask("GET", "late")), (b"1", late))
        wait_for(lambda: follower.info("replication").get("master_link_status") == "up", "the other node has copied it")
        wait_for(lambda: follower.info("persistence")["aof_rewrite_in_progress"] == "0", "its log has the copy")

    def assert_replica_takes_over(self):
        self.restart("primary")
        self.assert_leads(self.replica, self.primary, b"original")

    def test_a_log_without_its_end_gives_way(self):
        self.pair()
        self.crash_and_lose_a_write()
        self.assert_replica_takes_over()
        self.assertIn("is further along", self.primary.log())
        self.assertEqual(saved_aside(self.primary), [])

    def test_the_offset_outlasts_a_rewrite(self):
        for preamble in ("yes", "no"):
            with self.subTest(preamble=preamble):
                self.pair({"aof-use-rdb-preamble": preamble})
                self.primary.ask("BGREWRITEAOF")
                wait_for(lambda: "rewrite finished successfully" in self.primary.log(), "the rewrite ends")
                self.crash_and_lose_a_write()
                self.assert_replica_takes_over()
                self.assertIn("The append-only log ends at offset", self.primary.log())

    def test_keys_that_expire_at_the_start_do_not_count_as_later_writes(self):
        self.pair({"hz": "500"})
        self.primary.ask("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        self.primary.ask("EVAL", "for i = 1, 1000 do redis.call('SET', '{t}' .. i, 1, 'PX', 1) end", 1, "{t}")
        self.crash_and_lose_a_write()
        self.assert_replica_takes_over()

    def test_a_replica_that_restarts_too_knows_its_offset(self):
        self.pair()
        self.crash_and_lose_a_write()
        self.replica.kill()
        self.restart("replica")
        self.assert_replica_takes_over()

    def test_a_restored_log_of_an_earlier_term_gives_way(self):
        self.pair()
        self.ends_well(self.primary)
        log = f"{self.primary.folder}/appendonlydir"
        shutil.copytree(log, self.path("backup"))
        self.restart("primary")
        self.assert_leads(self.primary, self.replica, None)
        self.write_late()
        self.primary.kill()
        shutil.rmtree(log)
        shutil.copytree(self.path("backup"), log)
        self.assert_replica_takes_over()

    def test_a_repaired_log_gives_way(self):
        self.pair()
        self.write_late()
        self.primary.ask("SET", "last", "1")
        self.ends_well(self.primary)
        replace(last_file(self.primary), contents(last_file(self.primary)).replace(b"original", b"0riginal"))
        manifest = f"{self.primary.folder}/appendonlydir/appendonly.aof.manifest"
        subprocess.run([NORN, "--repair", manifest], stdin=subprocess.DEVNULL, capture_output=True, timeout=30, check=True)
        self.assert_replica_takes_over()

    def test_a_log_without_an_offset_gives_way_and_is_saved_aside(self):
        self.pair()
        self.crash_and_lose_a_write()
        replace(last_file(self.primary), re.sub(rb"#[BS]:[^\n]*\n", b"", contents(last_file(self.primary))))
        self.assert_replica_takes_over()
        self.assertEqual(len(saved_aside(self.primary)), 1)

    def test_a_log_that_is_ahead_leads(self):
        self.pair()
        self.replica.kill()
        wait_for(lambda: self.primary.ask("SET", "late", "original") == "OK", "the primary takes a write")
        self.primary.kill()
        self.restart("replica", "primary")
        self.assert_leads(self.primary, self.replica, b"original")
        self.assertEqual(saved_aside(self.replica), [])

    def test_a_complete_log_leads_although_the_stream_has_pings(self):
        self.pair()
        self.write_late()
        offset = int(self.primary.info("replication")["master_repl_offset"])
        wait_for(lambda: int(self.replica.info("replication")["master_repl_offset"]) > offset, "the replica has got a PING")
        self.ends_well(self.primary)
        self.restart("primary")
        self.assert_leads(self.primary, self.replica, b"original")

    def test_a_silent_replica_saves_its_keys_aside_only_if_it_had_more(self):
        for loses in (False, True):
            with self.subTest(loses=loses):
                self.pair()
                size = self.write_late()
                self.replica.kill()
                self.primary.kill()
                if loses:
                    os.truncate(last_file(self.primary), size)
                self.restart("primary")
                wait_for(lambda: self.primary.ask("GET", "early") == b"1", "the primary serves")
                self.restart("replica")
                self.assert_leads(self.primary, self.replica, None if loses else b"original")
                self.assertEqual(len(saved_aside(self.replica)), int(loses))

    def test_a_primary_waits_for_a_replica_that_loads(self):
        self.pair({"appendonly": "no", "save": "3600 1"}, logs=False)
        self.primary.ask("SAVE")
        self.primary.ask("SET", "late", "original")
        wait_for(lambda: self.replica.ask("DBSIZE") == 2 and self.replica.ask("SAVE") == "OK", "the replica has saved more")
        self.replica.kill()
        self.primary.kill()
        # Opening a file waits while another process holds a lease on it.
        self.addCleanup(signal.signal, signal.SIGIO, signal.signal(signal.SIGIO, signal.SIG_IGN))
        with open(f"{self.replica.folder}/dump.rdb", "rb") as snapshot, concurrent.futures.ThreadPoolExecutor() as pool:
            fcntl.fcntl(snapshot, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            started = pool.submit(self.restart, "replica")
            wait_for(lambda: fcntl.fcntl(snapshot, fcntl.F_GETLEASE) != fcntl.F_WRLCK, "the replica loads")
            self.restart("primary")
            wait_for(lambda: self.primary.info("cluster")["cluster_recovery_wait"] == "loading-member", "the primary waits")
            asked = ["redis-cli", "-h", HOST, "-p", str(self.replica.port), "CLUSTER", "NODES"]
            self.assertIn(b"myself,slave", subprocess.run(asked, capture_output=True, timeout=20, check=True).stdout)
            fcntl.fcntl(snapshot, fcntl.F_SETLEASE, fcntl.F_UNLCK)
            started.result()
        self.assert_leads(self.replica, self.primary, b"original")

    def test_an_operator_keeps_the_older_copy(self):
        self.pair()
        self.replica.ask("CONFIG", "SET", "cluster-replica-no-failover", "yes")
        self.crash_and_lose_a_write()
        self.restart("primary")
        self.assert_leads(self.primary, self.replica, None)
        self.assertEqual(len(saved_aside(self.replica)), 1)
        wait_for(lambda: self.replica.info("cluster")["cluster_aside_files"] == "1", "INFO counts the file")


if __name__ == "__main__":
    unittest.main()
