"""Data that fits only with value-compression: a target with the option takes it, and one without says so beforehand."""

import random
import subprocess
import unittest

from cluster import me, slot_of
from endpoints import EndpointCase
from harness import HOST, NORN, Server, wait_for
from replication import ReplicationCase, linked
from slot_migration_test import migrations

KEYS = 1500
PAGE = random.Random(1).randbytes(500) * 120  # 90 MB in all, of which files hold little
PLAIN = {"memory-limit": "80mb", "maxmemory": "24mb"}
COMPRESSING = {**PLAIN, "value-compression": "yes"}


def fill(server: Server, keys: int = KEYS) -> Server:
    with server.wire() as wire:
        for number in range(keys):
            reply = wire.run("SET", f"{{b}}{number}", b"%d" % number + PAGE)
            assert reply == "OK", reply
    return server


def holds_all(server: Server) -> bool:
    return bool(server.ask("DBSIZE") == KEYS and server.ask("GET", "{b}7") == b"7" + PAGE)


def tool(verb: str, server: Server, *args: str) -> tuple[int, str]:
    done = subprocess.run([NORN, verb, f"{HOST}:{server.port}", *args], capture_output=True, text=True, timeout=120, check=False)
    return done.returncode, done.stdout + done.stderr


class SingleServers(ReplicationCase):
    def test_a_full_sync_is_refused_until_the_replica_compresses(self) -> None:
        primary, replica = fill(self.serve(COMPRESSING)), self.serve(PLAIN)
        replica.ask("SET", "old", "kept")
        replica.ask("REPLICAOF", HOST, primary.port)
        wait_for(lambda: "does not fit" in replica.log(), "the refusal")
        self.assertRegex(replica.log(), r"takes \d{5,7} bytes there and 9\d{7} here, where value-compression is off")
        self.assertEqual(replica.ask("GET", "old"), b"kept")
        replica.ask("CONFIG", "SET", "value-compression", "yes")
        wait_for(lambda: linked(replica), "the full sync")
        self.assertTrue(holds_all(replica))
        self.assertNotIn("Dropping", replica.log())

    def test_a_replica_that_compresses_follows_a_larger_plain_primary(self) -> None:
        replica = self.serve(COMPRESSING)
        self.attach(replica, fill(self.serve()).port)
        self.assertTrue(holds_all(replica))

    def test_a_replica_warns_of_data_above_its_maxmemory(self) -> None:
        replica = self.serve({"maxmemory": "8mb"})
        self.attach(replica, fill(self.serve(COMPRESSING), 200).port)
        self.assertRegex(replica.log(), "exceeds this node's maxmemory.*value-compression is off")

    def test_a_load_without_the_option_names_it(self) -> None:
        server = fill(self.serve(COMPRESSING, name="saved"))
        self.assertEqual(server.ask("SAVE"), "OK")
        server.ask("CONFIG", "SET", "value-compression", "no")
        self.assertIn("without value-compression", str(server.ask("DEBUG", "RELOAD")))
        self.assertEqual(server.stop(), 0)
        with Server({**PLAIN, "save": ""}, folder=server.folder, wait=False) as plain:
            self.assertEqual(plain.wait_exit(), 1)
            self.assertRegex(plain.log(), "does not fit.*set value-compression yes")
        self.assertTrue(holds_all(self.serve(COMPRESSING, name="saved")))

    def test_a_load_compresses_twice_more_before_it_gives_up(self) -> None:
        server, rng = self.serve({"rdbcompression": "no"}, name="saved"), random.Random(2)
        with server.wire() as wire:
            for number in range(1000):
                wire.run("SET", number, rng.randbytes(60_000))
        self.assertEqual((server.ask("SAVE"), server.stop()), ("OK", 0))
        with Server({**COMPRESSING, "memory-limit": "48mb", "save": ""}, folder=server.folder, wait=False) as small:
            self.assertEqual(small.wait_exit(), 1)
            self.assertEqual(small.log().count("compressing the loaded values again"), 2)
            self.assertIn("does not fit", small.log())

    def test_a_restore_is_refused_until_the_target_compresses(self) -> None:
        backup, target = self.path("backup"), self.serve(PLAIN)
        self.assertEqual(tool("--backup", fill(self.serve(COMPRESSING)), backup)[0], 0)
        code, said = tool("--restore", target, backup)
        self.assertRegex(said, r"need at least 9\d{7} bytes, and its maxmemory is 25165824; value-compression is off")
        self.assertEqual((code, target.ask("DBSIZE")), (1, 0))
        target.ask("CONFIG", "SET", "value-compression", "yes")
        code, said = tool("--restore", target, backup)
        self.assertEqual(code, 0, said)
        self.assertTrue(holds_all(target))


class Clusters(EndpointCase):
    def test_a_slot_move_is_refused_until_the_target_compresses(self) -> None:
        source, target = self.node(flags=COMPRESSING), self.node(flags=PLAIN)
        self.form([source, target])
        fill(source)
        move = ("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot_of("b"), slot_of("b"), "NODE", me(target).id)
        self.assertEqual(source.ask(*move), "OK")
        wait_for(lambda: migrations(source)[0]["state"] == "failed", "the refusal")
        self.assertRegex(migrations(source)[0]["message"], r"\d{5,7} bytes here and 9\d{7} at the target, where value-compression is off")
        self.assertEqual(migrations(target), [])
        target.ask("CONFIG", "SET", "value-compression", "yes")
        self.assertEqual(source.ask(*move), "OK")
        wait_for(lambda: migrations(source)[0]["state"] == "success", "the move", 60)
        wait_for(lambda: holds_all(target), "the target serves the keys")

    def test_a_slot_move_counts_on_evictions_only_from_the_groups_that_allow_them(self) -> None:
        source, target = self.node(flags=COMPRESSING), self.node(flags={**PLAIN, "maxmemory-policy": "allkeys-lru", "key-groups": "{a}* 0 noeviction"})
        self.form([source, target])
        fill(source, 200)
        with target.wire() as wire:
            self.assertEqual({wire.run("SET", f"{{a}}{number}", PAGE) for number in range(250)}, {"OK"})
        move = ("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot_of("b"), slot_of("b"), "NODE", me(target).id)
        self.assertEqual(source.ask(*move), "OK")
        wait_for(lambda: "do not fit" in migrations(source)[0]["message"], "the refusal")
        target.ask("CONFIG", "SET", "maxmemory-policy", "noeviction", "key-groups", "{a}* 0 evict")
        self.assertEqual(source.ask(*move), "OK")
        wait_for(lambda: migrations(source)[0]["state"] == "success", "the move", 60)
        wait_for(lambda: target.ask("CLUSTER", "COUNTKEYSINSLOT", slot_of("b")) == 200, "the target has the keys")

    def test_a_shared_option_applies_before_a_start_and_a_restore(self) -> None:
        node = self.member(flags=PLAIN)
        self.form([node])
        self.assertEqual(self.connect(node).run("CONFIG", "SET", "value-compression", "yes"), "OK")
        self.assertEqual(fill(node).ask("SAVE"), "OK")
        self.assertEqual(tool("--backup", node, self.path("backup"))[0], 0)
        node.kill()
        self.assertEqual(self.again(node, PLAIN).ask("DBSIZE"), KEYS)
        target = self.start({**PLAIN, "save": ""})
        code, said = tool("--restore", target, self.path("backup"), "--with-settings")
        self.assertEqual(code, 0, said)
        self.assertTrue(holds_all(target))


if __name__ == "__main__":
    unittest.main()
