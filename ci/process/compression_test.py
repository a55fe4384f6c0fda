"""value-compression as clients and operators see it, and the estimate of --compare."""

import functools
import json
import re
import subprocess
import unittest

import records
from certificates import Certificates
from harness import NORN, free_port, wait_for
from memory_loads import MB, pipeline
from metrics_test import get, samples
from peer import PEER, PeerCase
from statuses import address, codes, run_status
from wire import encode

ON = {"value-compression": "yes", "save": ""}


@functools.cache
def dataset(kind=records.account, count=3000, prefix=""):
    return {f"{prefix}{kind.__name__}:{number}": value for number, value in enumerate(records.draw(kind, count))}


def store(server, values, db=0):
    pipeline(server.port, [["SELECT", db], *(["SET", key, value] for key, value in values.items())])


def figure(server, field="compression_saved_bytes"):
    return int(server.info("memory")[field])


def status(server):
    return json.loads(run_status(address(server), "--json").stdout)


class Compression(PeerCase):
    def filled(self, flags=None):
        server = self.serve({**ON, **(flags or {})})
        store(server, dataset())
        return server

    def assert_holds(self, server, values):
        keys = list(values)
        with server.wire() as wire:
            for first in range(0, len(keys), 200):
                some = keys[first:first + 200]
                self.assertEqual([key for key, value in zip(some, wire.run("MGET", *some), strict=True) if value != values[key]], [])

    def test_info_metrics_and_status_show_the_saving(self):
        port = free_port()
        server = self.filled({"metrics-port": str(port)})
        saved = figure(server)
        self.assertGreater(saved, sum(map(len, dataset().values())) // 3)
        self.assertGreater(figure(server, "compressed_values"), 2500)
        slack = figure(server, "compression_dictionary_bytes")  # an unused one may be freed meanwhile
        self.assertAlmostEqual(samples(get(port, "/metrics")[2])[("norn_compression_saved_bytes",)], saved, delta=slack)
        node = status(server)["nodes"][0]
        self.assertIs(node["value_compression"], True)
        self.assertAlmostEqual(node["compression_saved_bytes"], saved, delta=slack)
        self.assertRegex(run_status(address(server)).stdout, r"saves \d")
        run_status(address(server), "--html", self.path("status.html"))
        with open(self.path("status.html"), encoding="utf-8") as page:
            self.assertRegex(page.read(), r"saves \d")

    def test_status_warns_of_a_replica_that_does_not_compress(self):
        primary, replica = self.filled(), self.serve()
        self.attach(replica, primary.port)
        wait_for(lambda: codes(status(primary)) == ["compression-differs"], "a note")
        replica.ask("CONFIG", "SET", "maxmemory", "2mb", "maxmemory-policy", "allkeys-lru")
        wait_for(lambda: "compression-needed" in codes(status(primary)), "a warning")
        replica.ask("CONFIG", "SET", "maxmemory", "0", "value-compression", "yes")
        wait_for(lambda: not codes(status(primary)), "no problem")

    def test_a_switch_applies_to_later_writes(self):
        server = self.filled({"value-compression": "no"})
        for setting, is_compressed in ((("value-compression", "yes"), True), (("value-compression-min", "2kb"), False),
                                       (("value-compression-min", "128"), True), (("value-compression", "no"), False)):
            self.assertEqual(server.ask("CONFIG", "SET", *setting), "OK")
            self.assertEqual(figure(server, "compressed_values") > 0, not is_compressed, setting)
            self.assert_holds(server, dataset())
            store(server, dataset())
            self.assertEqual(figure(server, "compressed_values") > 0, is_compressed, setting)

    def test_replies_are_those_of_a_plain_server_at_every_length(self):
        def usage(wire, key):
            """Without the key's share of the table, which depends on when that grew."""
            for command in (["MULTI"], ["MEMORY", "USAGE", key], ["SET", key, ""], ["MEMORY", "USAGE", key], ["SET", key, values[key]]):
                wire.run(*command)
            whole, _, empty, _ = wire.run("EXEC")
            return whole - empty

        server, plain = (self.filled({"value-compression": setting}) for setting in ("yes", "no"))
        text = b"".join(records.draw(records.account, 100, seed=2))
        values = {f"text:{size}": text[:size] for size in (127, 128, 255, 256, 800, 16383, 16384, 16385, 40_000, 65535, 65536, 65537)}
        before = figure(server, "compressed_plain_bytes")
        store(server, values)
        store(plain, values)
        self.assertGreater(figure(server, "compressed_plain_bytes") - before, 220_000)
        self.assert_holds(server, values)
        script = "local a, b = redis.call('GET', KEYS[1]), redis.call('GET', KEYS[2]) redis.call('SET', KEYS[1], a) return {a, b}"
        with server.wire() as ours, plain.wire() as theirs:
            for key in values:
                self.assertEqual(usage(ours, key), usage(theirs, key), key)
                for command in (["GET", key], ["DUMP", key], ["OBJECT", "ENCODING", key], ["STRLEN", key],
                                ["GETRANGE", key, -50, -1], ["EVAL", script, 2, key, "text:65536"], ["APPEND", key, "!"], ["GETDEL", key]):
                    self.assertEqual(ours.raw(*command), theirs.raw(*command), command)

    def test_a_replica_and_a_restart_hold_more_than_maxmemory(self):
        flags = {**ON, "maxmemory": "12mb", "maxmemory-policy": "noeviction", "repl-backlog-size": "256kb"}
        if self.serve().info("memory")["mem_allocator"] == "jemalloc":  # a sanitizer's own memory exceeds the limit
            flags["memory-limit"] = "76mb"
        values = {**dataset(count=6000), **dataset(records.noise, 300), **dataset(records.fragment, 6000), **dataset(records.session)}
        self.assertGreater(sum(map(len, values.values())), 13 * MB)
        primary, replica = self.serve(flags, name="primary"), self.serve(flags)
        store(primary, values)
        self.attach(replica, primary.port)
        stored = figure(primary, "used_memory_dataset")
        self.assertEqual(primary.ask("SAVE"), "OK")
        primary.kill()
        for server in (replica, self.serve(flags, name="primary")):
            self.assert_holds(server, values)
            self.assertLess(figure(server, "used_memory_dataset"), min(1.3 * stored, 12 * MB))

    def test_renamed_values_stay_compressed(self):
        server, keys = self.serve({**ON, "maxmemory": "16mb"}), [f"k{number}" for number in range(1200)]
        store(server, dict.fromkeys(keys, "a" * 65_000))
        server.ask("CONFIG", "SET", "value-compression", "no")
        pipeline(server.port, [command for key in keys for command in (["RENAME", key, key + "!"], ["MOVE", key + "!", 1])])
        self.assertEqual(figure(server, "compressed_values"), len(keys))

    def test_changes_in_place_run_although_the_plain_values_do_not_fit(self):
        server, keys = self.serve({**ON, "maxmemory": "16mb"}), [f"k{number}" for number in range(1200)]
        server.ask("CONFIG", "SET", "memory-limit", figure(server, "used_memory_rss") + 64 * MB)
        value = "a" * 65_536
        for commands, expected in (([["APPEND", key, "x"] for key in keys], value + "x"),
                                   ([["SETBIT", key, 6, 1] for key in keys], "c" + value[1:]),
                                   ([["BITFIELD", key, "SET", "u8", 0, 98] for key in keys], "b" + value[1:]),
                                   ([["EVAL", "for i = 0, 1199 do redis.call('SETRANGE', 'k' .. i, 0, 'x') end", 0]], "x" + value[1:]),
                                   ([["BITOP", "XOR", keys[-1], *keys]], "\0" * len(value))):
            with self.subTest(commands[0][0]):
                server.ask("FLUSHALL", "SYNC")
                store(server, dict.fromkeys(keys, value))
                pipeline(server.port, [["MULTI"], *commands, ["EXEC"]])
                self.assert_holds(server, {keys[-1]: expected.encode()})
                self.assertGreater(figure(server, "compressed_values"), 700)

    def test_strings_that_have_grown_fit_after_a_restart(self):
        values = {f"k{number}": b"a" * 65_536 for number in range(400)}
        for appendonly in ("no", "yes"):
            flags = {**ON, "maxmemory": "16mb", "appendonly": appendonly}
            server = self.serve(flags, name=appendonly)
            store(server, values)
            pipeline(server.port, [["MULTI"], *(["APPEND", key, "x"] for key in values), ["EXEC"], ["SAVE"]])
            server.stop()
            server = self.serve(flags, name=appendonly)
            self.assertEqual(server.ask("SET", "more", 1), "OK")
            self.assert_holds(server, {key: value + b"x" for key, value in values.items()})

    def test_a_load_leaves_strings_plain_that_cannot_grow_while_compressed(self):
        values = {f"{length}:{number}": b"a" * length for length in (96 * 1024, 192 * 1024) for number in range(20)}
        server = self.serve(ON, name="long")
        store(server, values)
        self.assertEqual(server.ask("SAVE"), "OK")
        if server.info("memory")["mem_allocator"] != "jemalloc":
            # reason: a build with sanitizers has no jemalloc; owner: engine/node/storage/staged_dataset.h
            self.skipTest("the load does not measure resident memory")
        server.stop()
        server = self.serve({**ON, "maxmemory": "5mb"}, name="long")
        self.assertEqual(figure(server, "compressed_values"), 20)
        self.assert_holds(server, values)

    def test_strings_that_outgrow_compression_keep_the_memory_limit(self):
        server, keys = self.serve({**ON, "maxmemory": "16mb"}), [f"k{number}" for number in range(1200)]
        limit = figure(server, "used_memory_rss") + 64 * MB
        server.ask("CONFIG", "SET", "memory-limit", limit)
        store(server, dict.fromkeys(keys, "a" * 65_536))
        commands = [*(["SETRANGE", key, 192 * 1024 - 1, "x"] for key in keys), *(["APPEND", key, "y"] for key in keys)]
        with server.wire() as wire:
            wire.send(b"".join(map(encode, [["MULTI"], *commands, ["EXEC"]])))
            replies = [wire.read_raw() for _ in range(len(commands) + 2)][-1].splitlines()[1:]
        self.assertEqual(replies[len(keys)], b":196609")
        self.assertTrue(replies[-1].startswith(b"-OOM"), replies[-1])
        self.assertLess(figure(server, "used_memory"), limit)

    def test_flushall_frees_the_dictionaries(self):
        server = self.filled()
        self.assertGreater(figure(server, "compression_dictionaries"), 0)
        server.ask("FLUSHALL")
        wait_for(lambda: figure(server, "compression_dictionaries") == 0, "no dictionary is left")
        for field in ("compressed_values", "compressed_plain_bytes", "compressed_stored_bytes", "compression_dictionary_bytes"):
            self.assertEqual(figure(server, field), 0, field)


class Estimate(PeerCase):
    def compare(self, *arguments, code=0):
        done = subprocess.run([NORN, "--compare", *arguments], text=True, check=False, timeout=120, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, code, done.stdout)
        self.assertNotIn("account", done.stdout)  # which is in keys and in values
        return done.stdout

    def saving(self, output):
        found = re.search(r"would save about ([\d.]+) MB", output)
        self.assertTrue(found, output)
        return float(found.group(1)) * MB

    def test_it_is_near_the_real_saving(self):
        old, new = self.other(), self.serve(ON)
        for server in (old, new):
            store(server, {**dataset(count=6000), **dataset(records.noise), "huge": b"x" * (8 * MB)})
            store(server, dataset(records.fragment), db=3)
            pipeline(server.port, (["HSET", f"hash:{key}", "field", value] for key, value in dataset().items()))
            store(server, {f"short:{number}": "x" * 100 for number in range(10_000)})
        writes = old.info("persistence")["rdb_changes_since_last_save"]
        self.assertAlmostEqual(self.saving(self.compare(address(old))) / figure(new), 1, delta=0.2)
        self.assertEqual(old.info("persistence")["rdb_changes_since_last_save"], writes)
        self.assertLess(int(old.info("stats")["total_net_output_bytes"]), 11 * MB)

    def test_it_is_a_note_in_a_comparison_of_two_servers(self):
        old = self.other()
        store(old, dataset())
        self.assertIn("note: value-compression would save about", self.compare(address(old), address(self.serve())))
        self.assertIn("Too little data", self.compare(address(old), "--value-compression-min", "2kb"))

    def test_random_bytes_save_nothing_and_are_not_touched(self):
        old, values = self.serve({"maxmemory-policy": "allkeys-lfu", "lfu-decay-time": "0"}), dataset(records.noise, 600)
        self.assertIn("Too little data", self.compare(address(old)))
        store(old, values)
        with old.wire() as wire:
            before = [wire.run("OBJECT", "FREQ", key) for key in values]
            self.assertEqual(self.saving(self.compare(address(old))), 0)
            self.assertEqual([wire.run("OBJECT", "FREQ", key) for key in values], before)

    def test_tls_a_password_and_denied_commands(self):
        certificates, port = Certificates(self.path("tls")), free_port()
        certificates.make("node")
        old = self.other(certificates.flags("node", port))
        store(old, dataset())
        flags = {**certificates.flags("node", 0, tls_replication="yes"), "masteruser": "reader", "masterauth": "word"}
        arguments = [f"127.0.0.1:{port}", *(word for name, value in flags.items() for word in ("--" + name, value))]
        for rules, code, text in ((["~*"], 0, "count as recently used"), (["~other:*"], 1, 'refuses TYPE to the user "reader"'),
                                  (["~*", "-getrange"], 1, "refuses GETRANGE")):
            self.assertEqual(old.ask("ACL", "SETUSER", "reader", "reset", "on", ">word", "+@read", "+info", "+ping", *rules), "OK")
            self.assertIn(text, self.compare(*arguments, code=code))

    def test_every_primary_of_a_cluster_is_sampled(self):
        nodes = [self.node(path=PEER) for _ in range(3)]
        self.create(nodes, 0)
        store(nodes[1], dataset(prefix="{c}"))
        store(nodes[2], dataset(records.noise, 600, prefix="{a}"))
        output = self.compare(address(nodes[0]))
        self.assertIn("of 3600 keys on 3 servers", output)
        self.assertGreater(self.saving(output), 0)


if __name__ == "__main__":
    unittest.main()
