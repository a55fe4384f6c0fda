"""A node that knows no owner for some slots makes no statement about the whole cluster, also without cluster-require-full-coverage."""

import unittest

from backup_test import address, tool
from cluster import cluster_info, me
from endpoints import HIGH, LOW, EndpointCase
from harness import wait_for


class UnknownOwner(EndpointCase):
    def setUp(self):
        super().setUp()
        flags = {"cluster-require-full-coverage": "no", "endpoint-timeout": "300", "cluster-node-timeout": "30000"}
        self.asked, forgotten = self.member(flags), self.member(flags)
        # With these replicas, the first shard has most votes by itself.
        replicas = [(self.member(flags), self.asked) for _ in range(2)]
        self.form([self.asked, forgotten], replicas)
        self.endpoint = self.connect(self.asked)
        for key in (LOW, HIGH):
            wait_for(lambda key=key: self.endpoint.run("SET", key, "v") == "OK", "the endpoint serves")
        for server in (self.asked, *(replica for replica, _ in replicas)):
            server.ask("CLUSTER", "FORGET", me(forgotten).id)
        self.assertEqual(cluster_info(self.asked)["cluster_slots_assigned"], "8192")
        wait_for(lambda: self.endpoint.run("SET", LOW, "v") == "OK", "the known shard serves")

    def ends_with(self, code, expected, *args):
        ended, said = tool(*args)
        self.assertEqual(ended, code, said)
        self.assertIn(expected, said)

    def test_commands_about_all_shards_fail(self):
        for command in ("DBSIZE", "KEYS *", "SCAN 0 COUNT 1000", "RANDOMKEY", "FLUSHALL", "FLUSHDB", "INFO keyspace", "SAVE", "BGSAVE", "LASTSAVE",
                        "FUNCTION STATS", "CLIENT UNPAUSE", "CONFIG RESETSTAT", "FT.CREATE idx SCHEMA t TAG"):
            with self.subTest(command):
                self.assertRegex(str(self.endpoint.run(*command.split())), "^CLUSTERDOWN")
        self.assertIn("no owner", str(self.endpoint.run("TS.QUERYINDEX", "a=b")))
        self.assertEqual(self.asked.ask("DBSIZE"), 1)

    def test_a_partial_backup_is_taken_checked_and_restored_only_on_request(self):
        folder = self.path("backup")
        self.ends_with(1, "no primary knows an owner of 8192 slots", "--backup", address(self.asked), folder)
        self.ends_with(0, "the backup is partial", "--backup", address(self.asked), folder, "--partial")
        self.ends_with(1, "it lacks 8192 slots", "--check", folder)
        self.ends_with(0, "a partial backup: 1 keys", "--check", folder, "--partial")
        self.ends_with(0, "a partial backup: 1 keys", "--check", "--partial", folder)
        target = self.start({"save": ""})
        self.ends_with(1, "it lacks 8192 slots", "--restore", address(target), folder)
        self.assertEqual(target.ask("DBSIZE"), 0)
        self.ends_with(0, "Restored 1 keys", "--restore", address(target), folder, "--partial")

    def test_a_comparison_says_what_it_left_out(self):
        self.ends_with(2, "8192 slots have no known owner", "--compare", address(self.asked), address(self.asked))


if __name__ == "__main__":
    unittest.main()
