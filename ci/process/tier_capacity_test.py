"""What a node with tier-dir has accepted it loads again, snapshots leave its capacity alone, and a slow disk does not block hot keys."""

import json
import os
import random
import re
import socket
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from harness import HOST, Server, wait_for
from replication import ReplicationCase
from tier_test import MAXMEMORY, MEMORY_LIMIT, MIB, figure, fill, holds, peak_bytes, run_all, tier_flags, value
from wire import ErrorReply, encode, parse


def start_backup(server: Server) -> socket.socket:
    """Returns a connection on which a snapshot has begun to arrive."""
    link = socket.socket()
    link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 * 1024)
    link.settimeout(30)
    link.connect((HOST, server.port))
    for command, reply in ((["REPLCONF", "capa", "eof"], b"+OK"), (["SYNC"], b"$EOF:")):
        link.sendall(encode(command))
        while reply not in link.recv(100):
            pass
    return link


class Loads(ReplicationCase):
    def test_the_values_in_memory_count_against_the_file(self) -> None:
        server = self.serve(tier_flags(self, "20mb"))
        self.assertIn("OOM", str(fill(server, 6000)[-1]))
        records_bytes = server.ask("DBSIZE") * 4024
        self.assertAlmostEqual(records_bytes, 0.8 * 20 * MIB, delta=MIB / 4)
        self.assertEqual((figure(server, "tier_fill_percent"), figure(server, "tier_full")), (100, 1))

    def test_a_document_takes_no_more_of_the_file_than_of_the_memory(self) -> None:
        server = self.serve({**tier_flags(self), "debug-tier-interval": "1"})
        text = json.dumps([{"quantity_available": number, "is_discontinued": False} for number in range(2000)], separators=(",", ":"))
        memory_bytes = run_all(server, [["JSON.SET", "stock", "$", text], ["MEMORY", "USAGE", "stock"]])[1]
        wait_for(lambda: figure(server, "tier_cold_values") == 1, "the document is cold")
        self.assertLessEqual(figure(server, "tier_cold_bytes"), memory_bytes)
        self.assertEqual(server.ask("JSON.GET", "stock"), text.encode())

    def test_a_load_leaves_a_small_file_to_the_values_that_free_the_most_memory(self) -> None:
        plain = self.start()
        run_all(plain, (["SADD", f"set{number}", *range(1000, 2000)] for number in range(1500)))
        fill(plain, 2000)
        self.assertEqual(plain.ask("SAVE"), "OK")
        plain.kill()
        tiered = self.start(tier_flags(self, "6mb"))
        self.assertLess(figure(tiered, "used_memory"), MAXMEMORY * 1.1)
        self.assertEqual(tiered.ask("DBSIZE"), 3500)

    def test_a_load_that_does_not_fit_names_options_with_which_it_does(self) -> None:
        plain = self.start({"rdbcompression": "no"})
        fill(plain, 25_000)
        self.assertEqual(plain.ask("SAVE"), "OK")
        plain.kill()
        flags = tier_flags(self, "8mb")
        with Server(flags, folder=self.folder, wait=False) as refused:
            self.assertEqual(refused.wait_exit(), 1)
            size = re.findall(r"No file was changed: raise tier-size to (\d+mb)$", refused.log(), re.MULTILINE)[0]
        server = self.start({**flags, "tier-size": size})
        self.assertEqual((server.ask("DBSIZE"), server.ask("SET", "more", value(0))), (25_000, "OK"))


class ResidentOnly(ReplicationCase):
    def test_field_ttls_on_cold_hashes_are_refused_once_they_fill_the_memory(self) -> None:
        server = self.serve(tier_flags(self))
        run_all(server, (["HSET", f"h{number}", "profile", value(number), "token", 1] for number in range(5000)))
        replies = run_all(server, (["HEXPIRE", f"h{number}", 1000, "FIELDS", 1, "token"] for number in range(5000)))
        self.assertGreater(replies.count([1]), 1000)
        self.assertLess(figure(server, "tier_resident_only_bytes"), MAXMEMORY * 0.75)
        forms: list[list[object]] = [["HGETEX", "h4999", "EX", 1000, "FIELDS", 1, "token"], ["MULTI"], ["HEXPIRE", "h4999", 1000, "FIELDS", 1, "token"],
                                     ["EXEC"], ["EVAL", "return redis.call('HEXPIRE', KEYS[1], 1000, 'FIELDS', 1, 'token')", 1, "h4999"]]
        self.assertEqual(["OOM" in str(reply) for reply in run_all(server, forms)], [True, False, False, True, True])
        # These keep no further hash in memory.
        self.assertEqual(server.ask("HEXPIRE", "h0", 2000, "FIELDS", 1, "token"), [1])
        self.assertEqual(server.ask("HGETEX", "h4999", "FIELDS", 1, "token"), [b"1"])

    def test_the_fill_rises_evenly_with_indexes_and_field_ttls(self) -> None:
        draw = random.Random(1)
        for command in (lambda: ["HSET", f"doc:{draw.random()}", "text", " ".join(f"w{draw.randrange(10**6)}" for _ in range(100))],
                        lambda: ["HSETEX", f"short:{draw.random()}", "EX", 1000, "FIELDS", 2, "f", "v" * 60, "g", "w" * 60],
                        lambda: ["HSETEX", f"long:{draw.random()}", "EX", 1000, "FIELDS", 1, "f", value(0)]):
            server, fills = self.serve({**tier_flags(self), "maxmemory": "4mb"}), []
            server.ask("FT.CREATE", "docs", "PREFIX", 1, "doc:", "SCHEMA", "text", "TEXT")
            while not any(isinstance(reply, ErrorReply) for reply in run_all(server, (command() for _ in range(20)))):
                fills.append(figure(server, "tier_fill_percent"))
            self.assertGreaterEqual(fills[len(fills) * 9 // 10], 80)


class Snapshots(ReplicationCase):
    def test_overwrites_during_a_slow_backup_leave_the_capacity(self) -> None:
        server, draw = self.serve({**tier_flags(self, "48mb"), "maxmemory": "4mb", "rdbcompression": "no"}), random.Random(1)

        def overwrite(count: int) -> set[object]:
            return set(run_all(server, (["SET", f"k{number}", value(number)] for number in draw.choices(range(7500), k=count))))

        def read_slowly(link: socket.socket) -> None:
            for _ in range(20 * MIB // 65536):
                self.assertTrue(link.recv(65536, socket.MSG_WAITALL))
                time.sleep(0.005)
        self.assertEqual(set(fill(server, 7500)) | overwrite(7500), {"OK"})
        before = figure(server, "tier_fill_percent")
        with start_backup(server) as link, ThreadPoolExecutor(1) as pool:
            link.setblocking(True)
            backup = pool.submit(read_slowly, link)
            backup.add_done_callback(lambda _: link.close())
            while not backup.done():
                self.assertEqual(overwrite(100), {"OK"})
            backup.result()
        self.assertAlmostEqual(figure(server, "tier_fill_percent"), before, delta=1)
        self.assertTrue(holds(server, 7500))

    def test_many_threads_save_large_cold_values_within_the_limit(self) -> None:
        server = self.serve({**tier_flags(self, "200mb"), "maxmemory": "32mb", "rdbcompression": "no"}, threads=32)
        self.assertEqual({server.ask("SET", f"k{number}", value(number, 900_000)) for number in range(150)}, {"OK"})
        self.assertEqual(run_all(server, [["SAVE"]]), ["OK"])
        self.assertLess(peak_bytes(server), MEMORY_LIMIT)


class Disks(ReplicationCase):
    PARENT = "/var/tmp"  # nothing is spooled to a file system in memory

    def with_faults(self, flags: dict[str, str]) -> Server:
        """Starts a server that takes its faults from the files in self.folder."""
        library = self.path("tier_faults.so")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, os.path.join(os.path.dirname(os.path.abspath(__file__)), "tier_faults.c")], check=True)
        with mock.patch.dict(os.environ, {"LD_PRELOAD": library}), mock.patch("harness.ASAN_OPTIONS", "verify_asan_link_order=0"):
            return self.start({**tier_flags(self), "save": "", "repl-diskless-sync-delay": "0", "threads": "1", **flags})

    def set_fault(self, name: str, text: str = "") -> None:
        with open(self.path(name), "w", encoding="ascii") as file:
            file.write(text)

    def test_hot_keys_are_served_while_the_device_takes_no_reads(self) -> None:
        server = self.with_faults({})
        fill(server, 8000)
        server.ask("SET", "hot", 1)
        self.set_fault("stalled")
        readers = [self.enterContext(server.wire()) for _ in range(16)]
        for index, reader in enumerate(readers):
            reader.send(encode(["MGET", *(f"k{number}" for number in range(index, 4000, 64))]))
        wait_for(lambda: figure(server, "tier_reads") > 0, "the reads have begun")
        with server.wire(2) as wire:
            self.assertEqual((wire.run("INCR", "hot"), wire.run("GET", "hot")), (2, b"2"))
        os.remove(self.path("stalled"))
        for index, reader in enumerate(readers):
            self.assertTrue(parse(reader.read_raw()) == [value(number) for number in range(index, 4000, 64)])

    def test_a_file_that_cannot_be_reserved_is_reported(self) -> None:
        self.set_fault("no_fallocate")
        self.assertIn("cannot reserve tier-size", self.with_faults({}).log())

    def test_the_spool_leaves_room_for_a_snapshot_of_the_cold_values(self) -> None:
        server = self.with_faults({"rdbcompression": "no"})
        fill(server, 20_000)
        self.set_fault("free_bytes", str(70 * MIB))
        with start_backup(server):
            wait_for(lambda: fill(server, 200, prefix="more") and "needed for snapshots" in server.log(), "the spool is refused")
            self.assertEqual(server.info("replication")["repl_spool_bytes"], "0")


if __name__ == "__main__":
    unittest.main()
