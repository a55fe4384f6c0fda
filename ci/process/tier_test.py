"""tier-dir as clients and operators see it: more data than maxmemory, a full file, and directories that cannot be used."""

import os
import random
import re
import shutil
import tempfile
import time
import unittest
from collections.abc import Iterable, Sequence

from cluster import me, slot_of
from compression_fit_test import tool
from endpoints import EndpointCase
from harness import HOST, Server, wait_for
from replication import ReplicationCase
from slot_migration_test import migrations
from wire import ErrorReply, encode, parse

MIB = 1 << 20
MAXMEMORY, MEMORY_LIMIT = 12 * MIB, 76 * MIB
NOISE = random.Random(1).randbytes(MIB)


def value(number: int, size: int = 4000) -> bytes:
    return b"%08d" % number + NOISE[number:number + size - 8]


def run_all(server: Server, commands: Iterable[Sequence[object]]) -> list[object]:
    pending, replies = list(commands), []
    with server.wire(60) as wire:
        for first in range(0, len(pending), 50):
            batch = pending[first:first + 50]
            wire.send(b"".join(encode(command) for command in batch))
            replies += [parse(wire.read_raw()) for _ in batch]
    return replies


def fill(server: Server, count: int, size: int = 4000, prefix: str = "k") -> list[object]:
    return run_all(server, (["SET", f"{prefix}{number}", value(number, size)] for number in range(count)))


def holds(server: Server, count: int, prefix: str = "k") -> bool:
    return run_all(server, (["GET", f"{prefix}{number}"] for number in range(count))) == [value(number) for number in range(count)]


def figure(server: Server, name: str) -> int:
    return int(server.info("memory")[name])


def peak_bytes(server: Server) -> int:
    with open(f"/proc/{server.pid}/status", encoding="ascii") as status:
        return int(re.findall(r"VmHWM:\s+(\d+)", status.read())[0]) << 10


def tier_flags(case: unittest.TestCase, size: str = "160mb") -> dict[str, str]:
    directory = tempfile.mkdtemp(prefix="norn-tier-", dir="/var/tmp")
    case.addCleanup(shutil.rmtree, directory)
    return {"tier-dir": directory, "tier-size": size, "maxmemory": str(MAXMEMORY), "memory-limit": str(MEMORY_LIMIT)}


class OneNode(ReplicationCase):
    def filled(self, count: int = 20_000, **more: str) -> Server:
        server = self.serve({**tier_flags(self), **more})
        self.assertEqual(set(fill(server, count)), {"OK"})
        return server

    def test_six_times_maxmemory_is_kept_without_late_reads_or_files(self) -> None:
        server = self.filled(**{"maxmemory-policy": "allkeys-lru"})
        self.assertTrue(holds(server, 20_000))
        self.assertGreater(figure(server, "tier_cold_bytes"), 5 * MAXMEMORY)
        self.assertLess(figure(server, "tier_late_reads"), 200)
        self.assertLess(peak_bytes(server), MEMORY_LIMIT)
        server.kill()
        self.assertEqual(os.listdir(server.argv[server.argv.index("--tier-dir") + 1]), [])

    def test_commands_that_need_no_value_read_nothing(self) -> None:
        server = self.filled(8000)
        forms: list[list[object]] = [["EXISTS"], ["TYPE"], ["EXPIRE", 1000], ["TTL"], ["PERSIST"], ["SETNX", "x"], ["SET", "x", "EX", 100], ["DEL"]]
        run_all(server, ([form[0], f"k{number}", *form[1:]] for number in range(4000) for form in forms))
        self.assertEqual((server.ask("DBSIZE"), figure(server, "tier_values_read")), (4000, 0))

    def test_one_command_that_reads_all_values_keeps_the_limit(self) -> None:
        server, names = self.filled(), [f"k{number}" for number in range(20_000)]
        self.assertEqual(run_all(server, [["MULTI"], *(["STRLEN", name] for name in names), ["EXEC"]])[-1], [4000] * 20_000)
        script = "local n = 0 for i = 0, 19999 do n = n + redis.call('STRLEN', 'k' .. i) end return n"
        self.assertEqual(run_all(server, [["EVAL", script, 0]]), [4000 * 20_000])
        server.ask("RPUSH", "numbers", *range(20_000))
        self.assertIn("can't be converted", str(run_all(server, [["SORT", "numbers", "BY", "k*"]])))
        self.assertRegex(str(run_all(server, [["BITOP", "OR", "all", *names]])), "OOM")
        self.assertEqual(run_all(server, [["BITOP", "OR", "some", *names[:2400]]]), [4000])
        self.assertLess(peak_bytes(server), MEMORY_LIMIT)
        self.assertEqual(server.ask("DBSIZE"), 20_002)

    def test_an_unread_reply_above_maxmemory_evicts_nothing(self) -> None:
        server = self.filled(10_000, **{"maxmemory-policy": "allkeys-lru", "memory-limit": "1gb"})
        with server.wire() as wire:
            wire.send(encode(["MGET", *(f"k{number}" for number in range(10_000))]))
            wait_for(lambda: figure(server, "mem_clients_normal") > MAXMEMORY, "the reply waits")
            time.sleep(0.3)  # clients' memory is counted every 100 ms
            self.assertEqual((server.ask("SET", "a", "b"), server.ask("DBSIZE")), ("OK", 10_001))

    def test_a_command_that_holds_all_locks_gets_its_room(self) -> None:
        server = self.filled(8000, threads="1", maxmemory="32mb")
        self.assertEqual(run_all(server, [["SETRANGE", "long", 22 * MIB, "x"]]), [22 * MIB + 1])
        self.assertTrue(holds(server, 8000))

    def test_cold_tables_count_with_the_memory_that_they_take_again(self) -> None:
        server, names = self.serve(tier_flags(self)), [f"z{number}" for number in range(250)]
        members = [word for number in range(3000) for word in (1, f"m{number}")]
        self.assertEqual(set(run_all(server, (["ZADD", name, *members] for name in names))), {3000})
        self.assertRegex(str(run_all(server, [["ZUNION", len(names), *names]])), "OOM")
        self.assertLess(peak_bytes(server), MEMORY_LIMIT)

    def test_an_index_reads_no_value_that_cannot_be_its_document(self) -> None:
        server = self.filled(8000)
        server.ask("HSET", "k", "n", 1)
        server.ask("FT.CREATE", "index", "PREFIX", 1, "k", "SCHEMA", "n", "NUMERIC")
        run_all(server, (["EXPIRE", f"k{number}", 1000] for number in range(100)))
        self.assertEqual(server.ask("FT.DROPINDEX", "index", "DD"), "OK")
        self.assertEqual((server.ask("DBSIZE"), figure(server, "tier_values_read")), (8000, 0))

    def test_hashes_that_could_not_leave_stop_counting_when_they_are_gone(self) -> None:
        server = self.filled(8000)
        run_all(server, (["HSETEX", f"h{number}", "EX", 1000, "FIELDS", 1, "f", value(number)] for number in range(4000)))
        wait_for(lambda: figure(server, "tier_full") == 1, "the hashes fill the memory")
        server.ask("DEL", *(f"h{number}" for number in range(4000)))
        wait_for(lambda: set(fill(server, 4000, prefix="s")) == {"OK"}, "strings take their place")

    def test_a_full_file_refuses_writes_and_serves_reads(self) -> None:
        server = self.serve(tier_flags(self, "32mb"))
        replies = fill(server, 10_000)
        stored = next(number for number, reply in enumerate(replies) if isinstance(reply, ErrorReply))
        self.assertIn("OOM", str(replies[-1]))
        self.assertGreater(stored * 4000, 25 * MIB)
        self.assertTrue(holds(server, stored))
        self.assertGreaterEqual(figure(server, "tier_fill_percent"), 95)
        server.ask("DEL", *(f"k{number}" for number in range(2000)))
        self.assertEqual((server.ask("SET", "again", value(0)), figure(server, "tier_full")), ("OK", 0))

    def test_a_full_cache_evicts_only_what_does_not_fit(self) -> None:
        for size, count, kept_min in ((4000, 20_000, 6400), (260_000, 400, 90)):
            server = self.serve({**tier_flags(self, "32mb"), "maxmemory-policy": "allkeys-lru"})
            self.assertEqual(set(fill(server, count, size)), {"OK"})
            self.assertGreater(server.ask("DBSIZE"), kept_min)
            self.assertLess(peak_bytes(server), MEMORY_LIMIT)

    def test_short_values_get_as_much_memory_as_without_a_tier(self) -> None:
        small = {"maxmemory": "4mb"}
        counts = [fill(self.serve({**flags, **small}), 30_000, 100).count("OK") for flags in (tier_flags(self), {})]
        self.assertLess(counts[1], 30_000)
        self.assertAlmostEqual(counts[0], counts[1], delta=counts[1] // 30)

    def test_a_snapshot_is_the_same_with_and_without_a_tier(self) -> None:
        primary, plain, tiered = self.filled(10_000), self.serve(), self.serve(tier_flags(self))
        self.attach(plain, primary.port)
        self.attach(tiered, plain.port)
        self.assertTrue(holds(plain, 10_000) and holds(tiered, 10_000))
        self.assertLess(peak_bytes(tiered), MEMORY_LIMIT)

    def test_a_load_moves_values_as_the_memory_limit_requires(self) -> None:
        flags = {**tier_flags(self), "maxmemory": str(MEMORY_LIMIT - MIB)}
        replica = self.serve(flags, threads=16)
        self.attach(replica, self.filled(25_000).port, limit_s=180)  # 100 MB pass through both tiers
        self.assertTrue(holds(replica, 25_000))

    def test_the_replay_of_an_aof_moves_values_as_the_memory_limit_requires(self) -> None:
        flags = {**tier_flags(self), "appendonly": "yes", "auto-aof-rewrite-percentage": "0"}
        server = self.start(flags)
        self.assertEqual(set(fill(server, 25_000)), {"OK"})
        self.assertEqual(server.stop(), 0)
        self.assertTrue(holds(self.start({**flags, "maxmemory": str(MEMORY_LIMIT - MIB)}), 25_000))

    def test_a_load_leaves_the_file_to_values_that_are_not_compressed(self) -> None:
        primary = self.serve({})
        noise = random.Random(2)
        values = {f"noise{number}": noise.randbytes(4000) for number in range(5000)}
        pages = {f"page{number}": noise.randbytes(1000) * 30 for number in range(4000)}  # 120 MB in the file, and under 5 MB in memory
        run_all(primary, (["SET", *item] for item in (values | pages).items()))
        replica = self.serve({**tier_flags(self, "40mb"), "value-compression": "yes"})
        self.attach(replica, primary.port)
        self.assertGreater(figure(replica, "compressed_values"), 3300)  # up to 400 may leave after the load, as unused values
        self.assertTrue(run_all(replica, (["GET", key] for key in values)) == list(values.values()))
        self.assertEqual(replica.ask("GET", "page7"), pages["page7"])

    def test_a_replay_stops_moving_compressed_values_when_others_arrive(self) -> None:
        flags = {"appendonly": "yes", "auto-aof-rewrite-percentage": "0", "value-compression": "yes"}
        server, noise = self.start(flags), random.Random(3)
        run_all(server, (["SET", f"page{number}", noise.randbytes(2000) * 8] for number in range(5500)))  # just above maxmemory
        run_all(server, (["SET", f"noise{number}", noise.randbytes(4000)] for number in range(8000)))
        self.assertEqual(server.stop(), 0)
        server = self.start({**flags, **tier_flags(self)})
        self.assertEqual(server.ask("DBSIZE"), 13_500)
        self.assertGreater(figure(server, "compressed_values"), 3500)

    def test_a_replica_without_room_refuses_the_full_sync(self) -> None:
        replica = self.serve({"maxmemory": "12mb", "memory-limit": "60mb"})
        replica.ask("REPLICAOF", HOST, self.filled().port)
        wait_for(lambda: "does not fit" in replica.log(), "the refusal")

    def test_a_backup_is_restored_into_a_node_with_a_tier(self) -> None:
        self.assertEqual(tool("--backup", self.filled(8000), self.path("backup"))[0], 0)
        target = self.serve(tier_flags(self))
        code, said = tool("--restore", target, self.path("backup"))
        self.assertEqual(code, 0, said)
        self.assertTrue(holds(target, 8000))

    def test_a_damaged_file_ends_the_process_without_a_reply_or_a_snapshot(self) -> None:
        for command in (["GET", "k0"], ["SAVE"]):
            server = self.enterContext(Server({**tier_flags(self), "save": ""}))
            fill(server, 8000)
            directory = server.argv[server.argv.index("--tier-dir") + 1]
            links = (f"/proc/{server.pid}/fd/{name}" for name in os.listdir(f"/proc/{server.pid}/fd"))
            (path,) = [link for link in links if os.path.exists(link) and os.readlink(link).startswith(directory + "/")]
            with open(path, "r+b") as file:
                file.write(b"\1" * (40 * MIB))
            with server.wire() as wire:
                wire.send(encode(command))
                self.assertEqual(wire.read_until_closed(), b"")
            self.assertEqual(server.wait_exit(), 1)
            self.assertIn("A value cannot be read from tier-dir", server.log())
            self.assertFalse(os.path.exists(os.path.join(server.folder, "dump.rdb")))

    def test_a_directory_that_cannot_be_used_is_refused(self) -> None:
        flags = tier_flags(self)
        self.serve(flags)
        for changed, why in (({}, "another process uses it"), ({"tier-dir": self.path("missing")}, "does not exist"),
                             ({"tier-dir": self.folder, "tier-size": "8192gb"}, "tier-size needs 8796093022208 bytes"),
                             ({"tier-size": "0"}, "needs a tier-size"), ({"tier-dir": ""}, "needs tier-dir")):
            with Server({**flags, **changed}, wait=False) as refused:
                self.assertEqual(refused.wait_exit(), 1)
                self.assertIn(why, refused.log())


class Clusters(EndpointCase):
    def test_a_slot_of_cold_values_moves_only_to_a_node_with_room(self) -> None:
        source, small, target = (self.node(flags=flags) for flags in (tier_flags(self), {"maxmemory": "12mb"}, tier_flags(self)))
        self.form([source, small, target])
        self.assertEqual(set(fill(source, 8000, prefix="{b}")), {"OK"})
        for node, state in ((small, "failed"), (target, "success")):
            self.assertEqual(source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot_of("b"), slot_of("b"), "NODE", me(node).id), "OK")
            wait_for(lambda wanted=state: migrations(source)[0]["state"] == wanted, state, 60)
        wait_for(lambda: target.ask("GET", "{b}0") == value(0), "the target serves the slot")
        self.assertTrue(holds(target, 8000, "{b}"))
        self.assertEqual(figure(source, "tier_late_reads"), 0)


if __name__ == "__main__":
    unittest.main()
