"""The defaults of appendonly and target-sync-replicas: who gets them, which file a start loads, and what is set aside."""

import glob
import os
import shutil
import subprocess
import unittest

from cluster import cluster_info, free_node_port, me
from harness import HOST, NORN, FolderCase, wait_for
from repair_test import RepairCase
from replication import ReplicationCase, linked
from statuses import StatusCase, address, codes, run_status

DEFAULT_SAVE = {"save": "3600 1 300 100 60 10000"}  # the fixtures for several servers set `save ""`, which makes a cache
CLUSTER = {"cluster-enabled": "yes"}


def option(server, name):
    return server.ask("CONFIG", "GET", name)[1].decode()


def keys(server):
    wait_for(lambda: server.info("persistence")["loading"] == "0", "the server has loaded")
    return sorted(key.decode() for key in server.ask("KEYS", "*"))


def put(server, key):
    wait_for(lambda: server.ask("SET", key, "value") == "OK", f"{key} is written")


def await_aof(server):
    def has_base():
        info = server.info("persistence")
        return info.get("aof_first_rewrite") == "done" and info["aof_rewrite_in_progress"] == "0"
    wait_for(has_base, "the AOF has its base")


def aside(folder):
    return sorted(glob.glob(os.path.join(folder, "*.aside-*")))


def keys_in(case, path):
    """Returns the keys of a snapshot or an AOF that was set aside, as another server loads them."""
    folder = case.path("read-" + os.path.basename(path))
    os.mkdir(folder)
    if os.path.isdir(path):
        shutil.copytree(path, os.path.join(folder, "appendonlydir"))
    else:
        shutil.copy(path, os.path.join(folder, "dump.rdb"))
    return keys(case.start({"appendonly": "yes"}, folder=folder))


class Defaults(FolderCase):
    def fresh(self, flags):
        folder = self.path(str(len(os.listdir(self.folder))))
        os.mkdir(folder)
        return self.start(flags, folder=folder, port=free_node_port(), threads=1)

    def test_the_aof_is_on_unless_an_option_speaks_against_it(self):
        for flags, off_by in (({}, None),
                              (DEFAULT_SAVE, None),
                              ({"maxmemory-policy": "volatile-lru"}, None),
                              ({"appendonly": "yes", "save": "", "maxmemory-policy": "allkeys-lru"}, None),
                              ({"appendonly": "no"}, "appendonly"),
                              ({"save": ""}, "save"),
                              ({"save": "60 1"}, "save"),
                              ({"maxmemory-policy": "allkeys-lfu"}, "maxmemory-policy"),
                              ({"dbfilename": "other.rdb"}, "dbfilename"),
                              ({"stop-writes-on-bgsave-error": "no"}, "stop-writes-on-bgsave-error")):
            with self.subTest(flags=flags):
                server = self.fresh(flags)
                self.assertEqual(option(server, "appendonly"), "no" if off_by else "yes")
                self.assertEqual(server.info("persistence").get("aof_off_by"), off_by)
                put(server, "key")
                server.kill()
                self.assertEqual("A crash loses no acknowledged write" in server.log(), not off_by)
                self.assertEqual(keys(self.start(flags, folder=server.folder, threads=1)), [] if off_by else ["key"])

    def test_replication_is_synchronous_in_a_cluster_that_is_no_cache(self):
        self.assertEqual(option(self.fresh({}), "target-sync-replicas"), "0")
        for flags, off_by in (({}, None),
                              ({"appendonly": "no"}, None),
                              ({"save": "", "appendonly": "yes"}, None),
                              ({"save": "", "target-sync-replicas": "1"}, None),
                              ({"target-sync-replicas": "0"}, "target-sync-replicas"),
                              ({"save": ""}, "save"),
                              ({"maxmemory-policy": "allkeys-lru"}, "maxmemory-policy"),
                              ({"cluster-replica-validity-factor": "0"}, "cluster-replica-validity-factor")):
            with self.subTest(flags=flags):
                server = self.fresh({**CLUSTER, **flags})
                self.assertEqual(option(server, "target-sync-replicas"), "0" if off_by else "1")
                self.assertEqual(server.info("cluster").get("cluster_sync_off_by"), off_by)
                server.kill()

    def rewritten(self, server):
        """Returns the lines of the two options in the file, after CONFIG REWRITE."""
        self.assertEqual(server.ask("CONFIG", "REWRITE"), "OK")
        with open(self.path("server.conf"), encoding="utf-8") as file:
            return sorted(line.strip() for line in file if line.startswith(("appendonly ", "target-sync-replicas ")))

    def test_config_rewrite_writes_a_default_only_if_the_next_start_would_decide_differently(self):
        server = self.start(config="cluster-enabled yes\n", port=free_node_port())
        self.assertEqual(self.rewritten(server), [])
        self.assertEqual(server.ask("CONFIG", "SET", "save", ""), "OK")
        self.assertEqual((option(server, "appendonly"), option(server, "target-sync-replicas")), ("yes", "1"))
        self.assertEqual(self.rewritten(server), ["appendonly yes"])
        server.kill()
        server = self.start(file=self.path("server.conf"), port=server.port)
        self.assertEqual((option(server, "appendonly"), option(server, "target-sync-replicas")), ("yes", "1"))

    def test_config_rewrite_keeps_a_cache_a_cache(self):
        server = self.start(config="cluster-enabled yes\nmaxmemory-policy allkeys-lru\n", port=free_node_port())
        self.assertEqual(self.rewritten(server), [])
        self.assertEqual(server.ask("CONFIG", "SET", "maxmemory-policy", "noeviction"), "OK")
        self.assertEqual(self.rewritten(server), ["appendonly no", "target-sync-replicas 0"])

    def test_the_printed_configuration_sets_neither_option(self):
        text = subprocess.run([NORN, "--print-config"], capture_output=True, text=True, timeout=60, check=True).stdout
        self.assertRegex(text, r"(?m)^# appendonly yes$")
        self.assertRegex(text, r"(?m)^# target-sync-replicas 1$")
        self.assertNotRegex(text, r"(?m)^(appendonly|target-sync-replicas) ")
        self.assertEqual(self.start({"save": ""}, config=text).info("persistence")["aof_off_by"], "save")


class StartRule(RepairCase):
    def snapshot_with(self, key):
        """Leaves a dump.rdb that another server has saved."""
        os.mkdir(self.path("other"))
        other = self.start({"appendonly": "no"}, folder=self.path("other"))
        put(other, key)
        other.stop()
        shutil.copy(self.path("other", "dump.rdb"), self.path("dump.rdb"))

    def write_and_die(self, key, flags=None):
        server = self.start(flags)
        put(server, key)
        server.kill()

    def test_the_aof_is_loaded_beside_its_own_older_snapshot(self):
        server = self.start()
        put(server, "saved")
        self.assertEqual(server.ask("SAVE"), "OK")
        put(server, "unsaved")
        server.kill()
        self.assertEqual(keys(self.start()), ["saved", "unsaved"])
        self.assertEqual(aside(self.folder), [])

    def test_by_default_a_restored_snapshot_is_loaded_and_the_aof_is_set_aside(self):
        self.write_and_die("logged")
        self.snapshot_with("restored")
        self.write_and_die("later")
        self.assertEqual(keys(self.start()), ["later", "restored"])
        (kept,) = aside(self.folder)
        self.assertIn("appendonlydir.aside-", kept)
        self.assertEqual(keys_in(self, kept), ["logged"])

    def test_with_appendonly_yes_the_aof_is_loaded_and_a_restored_snapshot_is_set_aside(self):
        self.write_and_die("logged", {"appendonly": "yes"})
        self.snapshot_with("restored")
        server = self.start({"appendonly": "yes"})
        self.assertEqual(keys(server), ["logged"])
        self.assertEqual(server.ask("SAVE"), "OK")
        (kept,) = aside(self.folder)
        self.assertIn(os.path.basename(kept), server.log())
        self.assertEqual(keys_in(self, kept), ["restored"])

    def test_an_aof_that_was_switched_on_is_loaded_though_the_configuration_says_no(self):
        server = self.start({"appendonly": "no"})
        put(server, "saved")
        self.assertEqual(server.ask("SAVE"), "OK")
        self.assertEqual(server.ask("CONFIG", "SET", "appendonly", "yes"), "OK")
        await_aof(server)
        put(server, "logged")
        server.kill()
        for _ in range(2):  # the first start must not end the AOF before a snapshot has its writes
            server = self.start({"appendonly": "no"})
            self.assertEqual(keys(server), ["logged", "saved"])
            server.kill()

    def test_an_aof_that_was_switched_off_is_loaded_until_a_snapshot_is_newer(self):
        server = self.start()
        put(server, "logged")
        self.assertEqual(server.ask("CONFIG", "SET", "appendonly", "no"), "OK")
        server.kill()
        server = self.start()
        self.assertEqual(keys(server), ["logged"])
        self.assertEqual(server.ask("CONFIG", "SET", "appendonly", "no"), "OK")
        put(server, "saved")
        self.assertEqual(server.ask("SAVE"), "OK")
        server.kill()
        self.assertEqual(keys(self.start()), ["logged", "saved"])

    def test_a_snapshot_of_a_server_that_has_not_loaded_the_aof_does_not_replace_it(self):
        self.write_and_die("logged")
        server = self.start({"save": ""})
        put(server, "saved")
        self.assertEqual(server.ask("SAVE"), "OK")
        self.assertIn("is not loaded, because appendonly is off", server.log())
        server.kill()
        self.assertEqual(keys(self.start()), ["saved"])
        (kept,) = aside(self.folder)
        self.assertEqual(keys_in(self, kept), ["logged"])

    def test_the_first_write_after_a_start_from_a_snapshot_survives_with_the_snapshots_keys(self):
        self.snapshot_with("old")
        self.write_and_die("new")
        os.remove(self.path("dump.rdb"))
        self.assertEqual(keys(self.start()), ["new", "old"])

    def test_a_first_rewrite_that_died_before_its_manifest_stops_no_later_start(self):
        server = self.start({"appendonly": "yes"})
        put(server, "kept")
        server.kill()
        log = self.path("appendonlydir", "appendonly.aof")
        for renamed in ("1.base.aof", "2.incr.aof"):
            with open(f"{log}.{renamed}", "wb") as file:
                file.write(b"*3\r\n$3\r\nSET\r\n$14\r\nunacknowledged\r\n$1\r\n1\r\n")
        self.edit(log + ".manifest", lambda text: text + b"# ended: the server went on without this log\n")
        for _ in range(2):
            server = self.start({"appendonly": "yes"})
            self.assertEqual(keys(server), ["kept"])
            wait_for(lambda: not os.path.exists(log + ".1.base.aof"), "the base is deleted")
            server.kill()

    def test_a_base_that_the_manifest_does_not_list_stops_the_start_until_it_is_repaired(self):
        server = self.start()
        put(server, "in the base")
        self.assertIn("started", server.ask("BGREWRITEAOF"))
        await_aof(server)
        put(server, "after it")
        server.kill()
        self.edit(self.path("appendonlydir", "appendonly.aof.manifest"),
                  lambda text: b"".join(line for line in text.splitlines(keepends=True) if b" type b" not in line))
        said = self.refused(DEFAULT_SAVE)
        self.assertIn("holds data, and is not listed", said)
        self.repaired_as_told(said)
        self.assertEqual(keys(self.start()), ["after it", "in the base"])


class NoRoomForTheAof(StatusCase):
    def test_the_server_serves_as_degraded_and_creates_the_aof_when_it_can(self):
        os.symlink("unmounted", self.path("appendonlydir"))  # file modes would not stop root
        server = self.start()
        put(server, "before")
        self.assertEqual(server.info("persistence")["aof_first_rewrite"], "failed")
        status = self.status(address(server))
        self.assertEqual(status["verdict"], "degraded")
        self.assertIn("no-aof", codes(status))

        os.mkdir(self.path("unmounted"))
        await_aof(server)
        self.assertEqual(self.status(address(server))["verdict"], "healthy")
        put(server, "after")
        server.kill()
        self.assertEqual(keys(self.start()), ["after", "before"])


class SettingAside(ReplicationCase):
    def follower(self, flags=None):
        """Returns a primary without files, and its replica with the default files."""
        primary, replica = self.serve(), self.serve({**DEFAULT_SAVE, **(flags or {})})
        self.attach(replica, primary.port)
        return primary, replica

    def lose(self, primary, replica, key):
        """The primary returns without a key that the replica has."""
        put(primary, key)
        wait_for(lambda: replica.ask("EXISTS", key) == 1, "the replica has the key")
        primary.kill()
        self.serve(port=primary.port)
        wait_for(lambda: replica.ask("EXISTS", key) == 0 and linked(replica), "the replica follows the empty primary")

    def test_a_replica_keeps_the_keys_that_its_primary_has_lost(self):
        primary, replica = self.follower()
        self.lose(primary, replica, "only copy")
        (kept,) = aside(replica.folder)
        self.assertEqual(keys_in(self, kept), ["only copy"])
        self.assertIn(os.path.basename(kept), replica.log())
        self.assertEqual(replica.info("persistence")["aside_files"], "1")
        self.assertRegex(run_status(address(replica)).stdout, r"(?s)^DEGRADED.*set aside")

    def test_replicaof_is_an_order_to_erase(self):
        primary, replica = self.follower()
        put(primary, "unwanted")
        wait_for(lambda: keys(replica) == ["unwanted"], "the replica has the key")
        self.attach(replica, self.serve().port)
        self.assertEqual((keys(replica), aside(replica.folder)), ([], []))

    def test_beyond_aside_max_size_only_the_first_the_largest_and_the_latest_file_stay(self):
        primary, replica = self.follower({"aside-max-size": "1"})
        earlier = [os.path.join(replica.folder, f"dump.rdb.aside-100000000000{number}") for number in range(3)]
        for path, size in zip(earlier, (10, 10_000, 10)):
            with open(path, "wb") as file:
                file.write(bytes(size))
        self.lose(primary, replica, "latest")
        *kept, latest = aside(replica.folder)
        self.assertEqual((kept, keys_in(self, latest)), (earlier[:2], ["latest"]))
        self.assertEqual(replica.info("persistence")["aside_files_deleted"], "1")
        self.assertRegex(replica.log(), r"Deleting \S*dump\.rdb\.aside-.*aside-max-size")


class AsynchronousMember(StatusCase):
    def test_a_shard_is_asynchronous_while_a_member_has_the_option_off(self):
        flags = {**DEFAULT_SAVE, "cluster-single-shard": "yes", "cluster-node-timeout": "15000"}
        primary, replica = self.node(flags=flags), self.node(flags=flags)
        self.assertEqual(primary.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383), "OK")
        self.assertEqual(primary.ask("CLUSTER", "MEET", HOST, replica.port), "OK")
        wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", me(primary).id) == "OK", "the replica knows its primary")
        self.await_synchronous(primary)

        self.assertEqual(replica.ask("CONFIG", "SET", "target-sync-replicas", "0"), "OK")
        wait_for(lambda: option(primary, "target-sync-replicas") == "0", "the primary is asynchronous")
        info = primary.info("cluster")
        self.assertEqual((info["cluster_sync_off_by"], info["cluster_sync_off_by_node"]), ("option-off", me(replica).id))
        self.assertIn(f"node {me(replica).id} has target-sync-replicas 0", primary.log())
        named = f"asynchronous while {address(replica)} has target-sync-replicas 0"
        wait_for(lambda: named in " ".join(run_status(address(primary)).stdout.split()), "--status names the replica")
        put(primary, "key")

        replica.kill()
        self.again(replica, flags)
        self.await_synchronous(primary)
        self.assertNotIn("cluster_sync_off_by", primary.info("cluster"))
        primary.kill()  # a planned stop would wait for a handover

    def await_synchronous(self, primary):
        def synchronous():
            info = primary.info("replication")
            return (info.get("sync_state"), info.get("sync_replicas"), cluster_info(primary)["cluster_state"]) == ("ok", "1", "ok")
        wait_for(synchronous, "the replica is in the in-sync set")


if __name__ == "__main__":
    unittest.main()
