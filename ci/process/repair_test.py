#!/usr/bin/env python3
"""Files that a server cannot start on: norn-server --check says what is wrong, --repair makes them whole and keeps what it cuts off."""

import os
import re
import shutil
import subprocess
import unittest

from harness import NORN, FolderCase, free_port, wait_for
from wire import encode

LOG = {"appendonly": "yes", "save": "", "appendfsync": "always"}


def tool(action, path, *options):
    """The exit code, and what it says."""
    result = subprocess.run([NORN, "--" + action, path, *options], capture_output=True, text=True, timeout=60, check=False,
                            stdin=subprocess.DEVNULL)
    return result.returncode, result.stdout + result.stderr


class RepairCase(FolderCase):
    def log_path(self):
        folder = self.path("appendonlydir")
        return os.path.join(folder, sorted(name for name in os.listdir(folder) if name.endswith(".incr.aof"))[-1])

    def edit(self, path, change):
        with open(path, "rb") as file:
            data = file.read()
        with open(path, "wb") as file:
            file.write(change(data))

    def written(self, flags=None, count=100):
        """A log of so many keys, and its server stopped."""
        server = self.start({**LOG, **(flags or {})})
        with server.wire() as wire:
            for n in range(count):
                wire.run("SET", f"key{n}", f"value{n}")
        server.stop()

    def refused(self, flags=None, config=None):
        """What a start says that must fail without a crash."""
        argv = [NORN] + ([config] if config else []) + ["--port", str(free_port()), "--bind", "127.0.0.1"]
        argv += [word for pair in (flags or LOG).items() for word in ("--" + pair[0], pair[1])]
        result = subprocess.run(argv, cwd=self.folder, capture_output=True, text=True, timeout=60, check=False,
                                stdin=subprocess.DEVNULL)
        self.assertEqual(result.returncode, 1, result.stdout + result.stderr)
        return result.stdout + result.stderr

    def repaired_as_told(self, said):
        """Runs the command that the refusal names."""
        self.assertIn("norn-server --check ", said)
        path = re.search(r"norn-server --repair (\S+)", said).group(1)
        self.assertEqual(tool("check", path)[0], 1)
        code, told = tool("repair", path)
        self.assertEqual(code, 0, told)
        self.assertEqual(tool("check", path)[0], 0)
        return told


class Logs(RepairCase):
    def test_a_whole_log_is_whole(self):
        self.written()
        before = {name: os.stat(self.path("appendonlydir", name)).st_mtime_ns for name in os.listdir(self.path("appendonlydir"))}
        for path in (self.folder, self.path("appendonlydir"), self.path("appendonlydir", "appendonly.aof.manifest"), self.log_path()):
            for action in ("check", "repair"):
                code, said = tool(action, path)
                self.assertEqual((code, "100 keys" in said), (0, True), said)
        after = {name: os.stat(self.path("appendonlydir", name)).st_mtime_ns for name in os.listdir(self.path("appendonlydir"))}
        self.assertEqual(before, after)

    def test_a_flush_in_the_log_starts_no_snapshot(self):
        with open(self.path("flushed.aof"), "wb") as file:
            file.write(encode(["FLUSHALL"]) + b"".join(encode(["SET", f"key{n}", "1"]) for n in range(1000)))
        code, said = tool("check", self.path("flushed.aof"))
        self.assertEqual((code, "1000 keys" in said), (0, True), said)

    def test_a_changed_value_costs_no_other(self):
        self.written()
        self.edit(self.log_path(), lambda data: data.replace(b"value50", b"valuf50"))
        told = self.repaired_as_told(self.refused())
        self.assertIn("a value may be wrong", told)
        server = self.start(LOG)
        self.assertEqual((server.ask("DBSIZE"), server.ask("GET", "key50"), server.ask("GET", "key99")), (100, b"valuf50", b"value99"))

    def test_what_cannot_be_read_is_cut_off_and_kept(self):
        self.written()
        # In the middle, so that it is no end that a crash left.
        self.edit(self.log_path(), lambda data: data.replace(b"$7\r\nvalue50", b"$x\r\nvalue50"))
        told = self.repaired_as_told(self.refused())
        kept = re.search(r"kept in (\S+)", told).group(1)
        with open(kept, "rb") as file:
            self.assertIn(b"value99", file.read())
        server = self.start(LOG)
        self.assertEqual((server.ask("DBSIZE"), server.ask("GET", "key49")), (50, b"value49"))
        server.ask("SET", "later", 1)
        server.stop()
        self.assertEqual(self.start(LOG).ask("DBSIZE"), 51)

    def test_commands_that_cannot_run_are_taken_out(self):
        self.written()
        odd = encode(["CONFIG", "SET", "maxmemory", "1"]) + encode(["NOSUCH", "a"]) + encode(["MULTI"]) + encode(["LPUSH", "key1", "x"])
        odd += encode(["SET", "last", "1"]) + encode(["EXEC"])
        self.edit(self.log_path(), lambda data: data + odd)
        said = self.refused()
        self.assertIn("'config|set' changes no data", said)
        told = self.repaired_as_told(said)
        self.assertIn("NOSUCH", told)
        self.assertIn("LPUSH", told)
        server = self.start(LOG)
        self.assertEqual((server.ask("DBSIZE"), server.ask("GET", "last")), (101, b"1"))

    def test_files_that_build_upon_lost_ones_go_too(self):
        self.written()
        shutil.copy(self.log_path(), self.path("appendonlydir", "appendonly.aof.2.incr.aof"))
        with open(self.path("appendonlydir", "appendonly.aof.manifest"), "a", encoding="ascii") as manifest:
            manifest.write("file appendonly.aof.2.incr.aof seq 2 type i\n")
        first = self.path("appendonlydir", "appendonly.aof.1.incr.aof")
        self.edit(first, lambda data: data[:-9])
        told = self.repaired_as_told(self.refused())
        self.assertIn("2.incr.aof: it continues what is cut off", told)
        self.assertEqual(self.start(LOG).ask("DBSIZE"), 99)

    def test_the_single_file_of_another_server(self):
        with open(self.path("appendonly.aof"), "wb") as file:
            file.write(encode(["SELECT", "0"]) + encode(["SET", "a", "1"]) + b"*3\r\n$3\r\nSET\r\n$1\r\n?junk" + encode(["SET", "b", "2"]))
        self.repaired_as_told("norn-server --check norn-server --repair " + self.path("appendonly.aof"))
        server = self.start(LOG)
        self.assertEqual((server.ask("GET", "a"), server.ask("DBSIZE")), (b"1", 1))

    def test_paths_without_data(self):
        self.assertEqual(tool("check", self.path("nothing"))[0], 2)
        self.assertEqual(tool("check", self.folder)[0], 2)


class Snapshots(RepairCase):
    def saved(self):
        server = self.start({"save": ""}, threads=1)
        with server.wire() as wire:
            for n in range(100):
                wire.run("SET", f"key{n}", f"value{n}")
            wire.run("SAVE")
        server.stop()

    def test_a_changed_value(self):
        self.saved()
        self.edit(self.path("dump.rdb"), lambda data: data.replace(b"value50", b"valuf50"))
        self.repaired_as_told(self.refused({"save": ""}))
        server = self.start({"save": ""})
        self.assertEqual((server.ask("DBSIZE"), server.ask("GET", "key50")), (100, b"valuf50"))

    def test_a_snapshot_that_ends_early(self):
        self.saved()
        self.edit(self.path("dump.rdb"), lambda data: data[:len(data) // 2])
        told = self.repaired_as_told(self.refused({"save": ""}))
        keys = int(re.search(r"(\d+) of 100 keys can be read", told).group(1))
        self.assertGreater(keys, 20)
        self.assertEqual(self.start({"save": ""}).ask("DBSIZE"), keys)

    def test_zeros_in_a_snapshot_become_no_key_and_no_value(self):
        self.saved()
        with open(self.path("dump.rdb"), "rb") as file:
            whole = file.read()
        entry = whole.index(b"key", len(whole) // 2) - 2
        before = whole[:entry].count(b"value")
        # They begin with an entry, in its name, or in its value; they reach the end, or do not.
        for begin, end in ((entry, len(whole)), (entry + 4, len(whole)), (entry + 10, len(whole)), (entry + 10, entry + 200)):
            with self.subTest(begin=begin - entry, end=end - entry):
                self.edit(self.path("dump.rdb"), lambda _, b=begin, e=end: whole[:b] + bytes(e - b) + whole[e:])
                self.repaired_as_told(self.refused({"save": ""}))
                server = self.start({"save": ""})
                held = {key: server.ask("GET", key) for key in server.ask("KEYS", "*")}
                server.stop()
                self.assertEqual(len(held), before)
                self.assertEqual(held, {key: b"value" + key[3:] for key in held})

    def test_a_key_that_occurs_twice(self):
        self.saved()
        self.edit(self.path("dump.rdb"), lambda data: data.replace(b"key50", b"key51"))
        self.repaired_as_told(self.refused({"save": ""}))
        self.assertEqual(self.start({"save": ""}).ask("EXISTS", "key51"), 1)

    def test_a_snapshot_beside_a_log_is_checked_too(self):
        self.saved()
        self.written()
        self.edit(self.path("dump.rdb"), lambda data: data[:len(data) // 2])
        self.assertEqual([tool(action, self.folder)[0] for action in ("check", "repair", "check")], [1, 0, 0])

    def test_an_emptied_base_is_damage(self):
        server = self.start(LOG)
        server.ask("SET", "key", "value")
        server.ask("BGREWRITEAOF")
        wait_for(lambda: server.info("persistence")["aof_rewrite_in_progress"] == "0", "the rewrite ends")
        server.stop()
        base = next(name for name in os.listdir(self.path("appendonlydir")) if name.endswith(".rdb"))
        self.edit(self.path("appendonlydir", base), lambda _: b"")
        self.assertEqual(tool("check", self.folder)[0], 1)
        self.assertIn("not a snapshot", self.refused())
        self.assertIn("restore the file from a copy", tool("repair", self.folder)[1])

    def test_the_base_of_a_log(self):
        server = self.start(LOG)
        for n in range(100):
            server.ask("SET", f"key{n}", f"value{n}")
        server.ask("BGREWRITEAOF")
        wait_for(lambda: server.info("persistence")["aof_rewrite_in_progress"] == "0", "the rewrite ends")
        server.ask("SET", "later", "1")
        server.stop()
        base = next(name for name in os.listdir(self.path("appendonlydir")) if name.endswith(".rdb"))
        self.edit(self.path("appendonlydir", base), lambda data: data.replace(b"value50", b"valuf50"))
        self.repaired_as_told(self.refused())
        self.assertEqual(self.start(LOG).ask("DBSIZE"), 101)


class Manifests(RepairCase):
    def rewritten(self, flags=None):
        """The manifest of a log with one key in its base and one behind it."""
        server = self.start({**LOG, **(flags or {})})
        server.ask("INCR", "before")
        server.ask("BGREWRITEAOF")
        wait_for(lambda: server.info("persistence")["aof_rewrite_in_progress"] == "0", "the rewrite ends")
        server.ask("INCR", "after")
        server.stop()
        return self.path("appendonlydir", "appendonly.aof.manifest")

    def test_a_damaged_one_is_written_again(self):
        manifest = self.rewritten()
        damages = {"empty": lambda _: b"", "zeroed": lambda data: bytes(len(data)), "cut": lambda data: data[:-9],
                   "without its last line": lambda data: b"".join(data.splitlines(True)[:-1])}
        for name, damage in damages.items():
            with self.subTest(name):
                self.edit(manifest, damage)
                self.repaired_as_told(self.refused())
                server = self.start(LOG)
                self.assertEqual(server.ask("MGET", "before", "after"), [b"1", b"1"])
                server.stop()

    def test_no_repair_guesses_whether_a_file_is_history(self):
        manifest = self.rewritten({"aof-disable-auto-gc": "yes"})
        self.edit(manifest, lambda _: b"")
        code, said = tool("repair", self.folder)
        self.assertEqual((code, "no repair is possible" in said, os.path.getsize(manifest)), (1, True, 0), said)
        os.remove(self.path("appendonlydir", "appendonly.aof.1.incr.aof"))
        self.assertEqual(tool("repair", self.folder)[0], 0)
        self.assertEqual(self.start(LOG).ask("MGET", "before", "after"), [b"1", b"1"])


class DataIds(RepairCase):
    """A data id vouches only for the bytes that it was written for."""

    def vouch(self, *names):
        with open(self.path(*names), "w", encoding="ascii") as file:
            file.write("log 7\n")
        return self.path(*names)

    def test_only_a_repair_that_changes_a_file_ends_it(self):
        self.written()
        for path in (self.folder, self.path("appendonlydir"), self.log_path()):
            data_id = self.vouch("nodes-1.conf.data-id")
            self.assertEqual(tool("repair", path)[0], 0)
            self.edit(self.log_path(), lambda data: data + encode(["SET", "torn", "1"])[:-3])
            self.assertEqual((tool("check", path)[0], os.path.getsize(data_id)), (1, 6))
            self.assertEqual((tool("repair", path)[0], os.path.getsize(data_id)), (0, 0))

    def test_the_repair_of_a_snapshot_ends_it(self):
        Snapshots.saved(self)
        data_id = self.vouch("nodes.conf.data-id")
        self.edit(self.path("dump.rdb"), lambda data: data[:len(data) // 2])
        self.assertEqual((tool("repair", self.path("dump.rdb"))[0], os.path.getsize(data_id)), (0, 0))

    def test_the_refusal_names_a_cluster_config_file_in_another_folder(self):
        self.written()
        os.mkdir(self.path("etc"))
        own, other = self.vouch("etc", "own.conf.data-id"), self.vouch("nodes.conf.data-id")
        self.edit(self.log_path(), lambda data: data.replace(b"value50", b"valuf50"))
        said = self.refused({**LOG, "cluster-config-file": "etc/own.conf"})
        self.assertEqual(tool("repair", *re.search(r"norn-server --repair (.*)", said).group(1).split())[0], 0)
        self.assertEqual((os.path.getsize(own), os.path.getsize(other)), (0, 6))

    def test_no_file_changes_while_it_cannot_be_ended(self):
        self.written()
        os.symlink("nodes.conf.data-id", self.path("nodes.conf.data-id"))
        self.edit(self.log_path(), lambda data: data[:-9])
        self.assertEqual([tool(action, self.folder)[0] for action in ("repair", "check")], [2, 1])


class OtherSettings(RepairCase):
    """A line of the log that worked once works at each start, whatever the configuration says by then."""

    def test_renamed_commands(self):
        renames = "".join(f"rename-command {name} my{name}\n" for name in ("FLUSHALL", "DEL", "SET", "XGROUP"))
        server = self.start(LOG, config=renames)
        server.ask("mySET", "a", 1)
        server.ask("myXGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
        server.ask("myDEL", "a")
        server.ask("myFLUSHALL")
        server.ask("mySET", "b", 1)
        server.stop()
        server = self.start(LOG, config=renames)
        self.assertEqual(server.ask("GET", "b"), b"1")
        server.stop()
        self.assertEqual(self.start(LOG, config='rename-command SET ""\n').ask("GET", "b"), b"1")

    def test_what_is_logged_in_other_args(self):
        server = self.start(LOG)
        server.ask("JSON.SET", "list", ".", "[1,2,3]")
        server.ask("JSON.MERGE", "list", "$[0]", "null")
        with server.wire() as wire:
            for n in range(20):
                wire.run("HSETEX", f"h{n}", "PX", 1, "FIELDS", 1, "token", "v")
                wire.run("HSET", f"h{n}", "user", "v")
                wait_for(lambda n=n: wire.run("HGET", f"h{n}", "token") is None, "the field expires")
                wire.run("HDEL", f"h{n}", "token", "user")
                self.assertEqual(wire.run("EXISTS", f"h{n}"), 0)
        server.stop()
        server = self.start(LOG)
        self.assertEqual((server.ask("JSON.GET", "list"), server.ask("DBSIZE")), (b"[2,3]", 1))

    def test_fewer_databases(self):
        server = self.start(LOG)
        with server.wire() as wire:
            wire.run("SELECT", 12)
            wire.run("SET", "a", 1)
            wire.run("MOVE", "a", 3)
            wire.run("SWAPDB", 13, 12)
        server.stop()
        server = self.start({**LOG, "databases": "4"})
        with server.wire() as wire:
            wire.run("SELECT", 3)
            self.assertEqual(wire.run("GET", "a"), b"1")
        server.stop()
        self.assertIn("keys in database 3, this server has 2 databases; raise the option `databases`", self.refused({**LOG, "databases": "2"}))
        self.assertIn("raise the option `cluster-databases`", self.refused({**LOG, "cluster-enabled": "yes"}))

    def test_lower_limits(self):
        server = self.start(LOG)
        long = "x" * 3_000_000
        server.ask("SET", "long", long)
        server.ask("APPEND", "long", "y")
        server.ask("JSON.SET", "j", ".", '{"a":{"b":{"c":[1,2,3]}}}')
        server.ask("JSON.ARRAPPEND", "j", ".a.b.c", "4")
        server.ask("BF.RESERVE", "f", "0.001", "1000000")
        server.ask("BF.ADD", "f", "x")
        server.stop()
        low = {"proto-max-bulk-len": "1mb", "maxmemory": "1mb", "json.max-document-size": "8", "json.max-path-limit": "1",
               "bf.bloom-memory-usage-limit": "1"}
        server = self.start({**LOG, **low})
        self.assertEqual((server.ask("STRLEN", "long"), server.ask("JSON.GET", "j", ".a.b.c")), (3_000_001, b"[1,2,3,4]"))


class BigValues(FolderCase):
    """A rewritten log without a snapshot says each value in commands, which must make all of it again."""

    def test_every_type_comes_back(self):
        flags = {**LOG, "aof-use-rdb-preamble": "no"}
        server = self.start(flags)
        with server.wire(60) as wire:
            inner = "[" + ",".join(f'"{n:050}"' for n in range(3000)) + "]"
            wire.run("JSON.SET", "json", ".", f'[{inner},[{inner},{inner}],{{"a":{inner},"b \\"q\\"":[[{inner}]]}},1]')
            wire.run("JSON.SET", "deep", ".", "[" * 100 + inner + "]" * 100)
            wire.run("JSON.SET", "text", ".", '"' + "x" * 200_000 + '"')
            wire.run("SET", "string", "y" * 2_000_000)
            for at in range(0, 20_000, 1000):
                some = range(at, at + 1000)
                wire.run("RPUSH", "list", *(f"{n:030}" for n in some))
                wire.run("SADD", "set", *some)
                wire.run("ZADD", "zset", *(word for n in some for word in (n / 3, n)))
                wire.run("HSET", "hash", *(word for n in some for word in (n, "v" * 20)))
            wire.run("HPEXPIRE", "hash", 10_000_000, "FIELDS", 2, 1, 2)
            wire.run("RPUSH", "long elements", *("z" * 100_000 for _ in range(20)))
            for n in range(3000):
                wire.run("XADD", "stream", f"{n + 1}-1", *(f"f{i}" for i in range(20)))
            wire.run("XGROUP", "CREATE", "stream", "g", 0)
            wire.run("XREADGROUP", "GROUP", "g", "c", "COUNT", 2000, "STREAMS", "stream", ">")
            wire.run("XDEL", "stream", "5-1", "3000-1")
            wire.run("XGROUP", "CREATE", "empty", "g", "$", "MKSTREAM")
            wire.run("PFADD", "pf", *range(5000))
            wire.run("BF.RESERVE", "bloom", "0.0001", "500000")
            wire.run("BF.ADD", "bloom", "x")
            wire.run("PEXPIRE", "list", 10_000_000)
            wire.run("BGREWRITEAOF")
        wait_for(lambda: server.info("persistence")["aof_rewrite_in_progress"] == "0", "the rewrite ends", 60)

        def held(of):
            with of.wire(60) as wire:
                pending = wire.run("XPENDING", "stream", "g")
                times = wire.run("HPEXPIRETIME", "hash", "FIELDS", 3, 1, 2, 3)
                return wire.run("DEBUG", "DIGEST"), wire.run("DBSIZE"), pending, times, wire.run("PEXPIRETIME", "list"), \
                    wire.run("XINFO", "STREAM", "stream")[:10]
        before = held(server)
        server.stop()
        self.assertEqual(held(self.start(flags)), before)


class Leftovers(FolderCase):
    def test_unfinished_files_of_a_killed_server_go(self):
        server = self.start({"save": ""})
        server.ask("DEBUG", "POPULATE", 300_000, "filler", 100)
        server.ask("BGSAVE")
        name = f"temp-{server.pid}.rdb"
        wait_for(lambda: os.path.exists(self.path(name)), "the save begins")
        server.suspend()
        # A server that still runs needs its file.
        other = self.start({"save": "", "dbfilename": "other.rdb"}, folder=self.folder)
        self.assertTrue(os.path.exists(self.path(name)))
        other.stop()
        server.kill()
        for theirs in ("temp-mine.rdb", "temp-12.rdb.bak", "other.rdb"):
            with open(self.path(theirs), "wb") as file:
                file.write(b"x")
        os.remove(self.path("other.rdb"))
        again = self.start({"save": ""})
        self.assertFalse(os.path.exists(self.path(name)))
        self.assertTrue(os.path.exists(self.path("temp-mine.rdb")) and os.path.exists(self.path("temp-12.rdb.bak")))
        self.assertIn(f"Removed {name}", again.log())


if __name__ == "__main__":
    unittest.main()
