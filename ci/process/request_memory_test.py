"""What a request builds counts against the memory limit and maxmemory-request; cursors stream; a query ends with its client."""

import json
import resource
import unittest

from cluster import Client, ClusterCase, me
from harness import FolderCase, wait_for
from search_test import ask, pipeline
from wire import ErrorReply, encode

MB = 1 << 20
# Makes @x a text of a megabyte, with 512,000 commas.
GROW = ["APPLY", '"a,a,a,a,a,a,a,a,"', "AS", "x"] + ["APPLY", "concat(" + ",".join(["@x"] * 40) + ")", "AS", "x"] * 3
UNIQUE = [*GROW, "APPLY", "concat(@n,@x)", "AS", "x"]
COUNT = ["GROUPBY", 0, "REDUCE", "COUNT", 0]
ENDLESS = ["FT.AGGREGATE", "i", "*", *GROW, *["FILTER", "strlen(upper(@x))"] * 200, *COUNT, "TIMEOUT", 0]
ALIASES = [word for i in range(1000) for word in ("body", "AS", f"a{i}")]
QUERIES = {
    "long rows": ["FT.AGGREGATE", "i", "*", *GROW],
    "long rows in a cursor": ["FT.AGGREGATE", "i", "*", *GROW, "WITHCURSOR"],
    "sorted rows": ["FT.AGGREGATE", "i", "*", *GROW, "SORTBY", 1, "@n", "MAX", 300, *COUNT],
    "groups": ["FT.AGGREGATE", "i", "*", *UNIQUE, "GROUPBY", 1, "@x", *COUNT],
    "the key of one group": ["FT.AGGREGATE", "i", "@n:[1 1]", *GROW, "GROUPBY", 500, *["@x"] * 500, *COUNT],
    "TOLIST": ["FT.AGGREGATE", "i", "*", *UNIQUE, "GROUPBY", 0, "REDUCE", "TOLIST", 1, "@x", *COUNT],
    "RANDOM_SAMPLE": ["FT.AGGREGATE", "i", "*", *GROW, "GROUPBY", 0, "REDUCE", "RANDOM_SAMPLE", 2, "@x", 300, *COUNT],
    "split": ["FT.AGGREGATE", "i", "@n:[1 1]", *GROW, "FILTER", "split(@x) == split(@x)", *COUNT],
    "operands": ["FT.AGGREGATE", "i", "@n:[1 1]", *GROW, "FILTER", "concat(@x,@x," * 60 + "@x" + ")" * 60, *COUNT],
    "long names": ["FT.AGGREGATE", "i", "*", "APPLY", "1", "AS", "n" * MB],
    "one field under many names": ["FT.SEARCH", "i", "@n:[0 0]", "RETURN", len(ALIASES), *ALIASES],
    "highlights": ["FT.SEARCH", "i", "word", "HIGHLIGHT", "TAGS", "<" * 256, ">" * 256],
}
SCRIPTS = {
    "a string": "return #('x'):rep(2e8)",
    "tables": "local t = {} for i = 1, 1e9 do t[i] = {i} end",
    "replies that are kept": "local t = {} for i = 1, 500 do t[i] = redis.call('GETRANGE', 'long', i, -1) end",
    "one reply": "local t = {} for i = 1, 500 do t[i] = 'long' end return #redis.call('MGET', unpack(t))",
    "a reply that announces its length": "return #redis.call('SRANDMEMBER', 'set', -1e12)",
    "its own reply": "local t = {ARGV[1]} for i = 1, 40 do t = {t, t, t} end return t",
    "cjson": "local t = {ARGV[1]} for i = 1, 40 do t = {t, t, t} end return #cjson.encode(t)",
}
COMMANDS = {
    "SRANDMEMBER": ["SRANDMEMBER", "set", -500],
    "SORT GET": ["SORT", "list", "BY", "nosort", "GET", "lon*"],
    "SORT STORE": ["SORT", "list", "BY", "nosort", "GET", "lon*", "STORE", "sorted"],
    "SORT BY": ["SORT_RO", "list", "BY", "lon*", "ALPHA"],
    "LCS": ["LCS", "short", "short", "LEN"],
    "JSON.GET of many paths": ["JSON.GET", "doc", *["$.text"] * 500],
    "JSON.GET INDENT": ["JSON.GET", "doc", "INDENT", " " * MB, "$.numbers"],
    "JSON.MGET": ["JSON.MGET", "doc", "$[" + ",".join(["'text'"] * 500) + "]"],
    "JSON.SET": ["JSON.SET", "doc", "$.numbers[*]", json.dumps("x" * MB)],
    "JSON.ARRAPPEND": ["JSON.ARRAPPEND", "doc", "$.arrays[*]", json.dumps("x" * MB)],
    "TS.RANGE": ["TS.RANGE", "series", "-", "+", "AGGREGATION", "sum", 1, "EMPTY"],
    "TS.MRANGE": ["TS.MRANGE", "-", "+", "AGGREGATION", "sum", 1, "EMPTY", "FILTER", "a=b"],
}


def number(server, section, field):
    return int(server.info(section)[field])


def read_all(server, first):
    """The rows of a cursor whose first reply is `first`."""
    rows, cursor = first[0][1:], first[1]
    while cursor:
        batch, cursor = server.ask("FT.CURSOR", "READ", "i", cursor)
        rows += batch[1:]
    return [dict(zip(row[::2], row[1::2])) for row in rows]


class Requests(FolderCase):
    def indexed(self, count, flags=None, body="", threads=2):
        server = self.start(flags, threads=threads)
        ask(server, "FT.CREATE i PREFIX 1 k SCHEMA n NUMERIC words TEXT")
        pipeline(server, [("HSET", f"k{i}", "n", i, "body", body, "words", f"w{i % 2}") for i in range(count)])
        return server

    def assert_refused(self, server, name, command, text):
        with self.subTest(name):
            before = number(server, "stats", "rejected_requests_memory")
            reply = server.ask(*command)
            self.assertIsInstance(reply, ErrorReply)
            self.assertIn(text, str(reply))
            self.assertGreater(number(server, "stats", "rejected_requests_memory"), before)
            self.assertEqual(number(server, "memory", "mem_requests"), 0)

    def test_a_reported_peak_stays_until_it_is_reset(self):
        server = self.start(threads=2)
        pipeline(server, [("MULTI",), ("SETRANGE", "k", 20 * MB, "x"), ("INFO", "memory"), ("FLUSHALL", "SYNC"), ("EXEC",)])
        self.assertGreater(number(server, "memory", "used_memory_peak"), 20 * MB)
        ask(server, "CONFIG RESETSTAT")
        self.assertLess(number(server, "memory", "used_memory_peak"), 20 * MB)

    def test_queries_end_at_either_limit(self):
        server = self.indexed(300, {"maxmemory": "20mb", "memory-limit": "80mb"})
        server.ask("HSET", "k0", "body", "x" * MB, "words", "word " * 100_000)
        for name, query in QUERIES.items():
            self.assert_refused(server, name, query, "OOM the command needs more memory than the process's limit leaves")
        self.assertGreater(number(server, "memory", "used_memory_peak"), 30 * MB)
        ask(server, "CONFIG SET maxmemory 0 memory-limit 0 maxmemory-request 8mb")
        self.assert_refused(server, "its own limit", QUERIES["long rows"], "'maxmemory-request'")
        passing = ["FT.AGGREGATE", "i", "@n:[1 20]", *GROW, *COUNT]
        self.assertEqual(server.ask(*passing)[1][1], b"20", "rows that only pass do not add up")

    def test_a_draw_that_is_refused_half_way_replies_the_error_alone(self):
        server = self.start({"maxmemory-request": "1mb"})
        pipeline(server, [("SADD", "s", "a" * 10, "b"), ("HSET", "h", "a" * 10, "b"), ("ZADD", "z", 1, "a" * 10)])
        with server.wire() as wire:
            for command, key in (("SRANDMEMBER", "s"), ("HRANDFIELD", "h"), ("ZRANDMEMBER", "z")):
                self.assertIn("'maxmemory-request'", str(wire.run(command, key, -200_000)))
                self.assertEqual(wire.run("ECHO", command), command.encode())

    def test_scripts_and_commands_end_at_the_limit(self):
        server = self.start({"maxmemory-request": "8mb"})
        document = json.dumps({"text": "x" * MB, "numbers": [0] * 500, "arrays": [[]] * 500})
        pipeline(server, [("SET", "long", "x" * MB), ("SET", "short", "x" * 5000), ("SADD", "set", "x" * MB), ("RPUSH", "list", *"g" * 500),
                          ("JSON.SET", "doc", "$", document), ("TS.ADD", "series", 1, 1, "LABELS", "a", "b"), ("TS.ADD", "series", 9_000_000, 1)])
        for name, script in SCRIPTS.items():
            self.assert_refused(server, name, ["EVAL", script, 0, "x" * 1000], "'maxmemory-request'")
        self.assertLess(number(server, "memory", "used_memory_vm_eval"), MB)
        for name, command in COMMANDS.items():
            self.assert_refused(server, name, command, "OOM ")
        self.assertEqual(server.ask("EXISTS", "sorted"), 0)
        self.assertEqual(json.loads(server.ask("JSON.GET", "doc")), json.loads(document))
        server.ask("JSON.SET", "deep", "$", "[" * 9 + "]" * 9)
        self.assertIn("too many times", str(server.ask("JSON.TYPE", "deep", "$" + ("[" + ",".join("0" * 100) + "]") * 8)))
        garbage = "local n = 0 for i = 1, 100 do n = n + #redis.call('GETRANGE', 'long', i, -1) end return n"
        self.assertGreater(server.ask("EVAL", garbage, 0), 99 * MB, "garbage is collected in time")

    def test_reads_work_in_a_full_cache_and_evict_nothing(self):
        server = self.indexed(3000, {"maxmemory": "4mb", "memory-limit": "64mb", "maxmemory-policy": "allkeys-lru"}, "x" * 2000)
        self.assertGreater(number(server, "stats", "evicted_keys"), 0)
        self.assertEqual(len(ask(server, "FT.SEARCH i * LIMIT 0 500")), 1001)
        keys = server.ask("DBSIZE")
        self.assert_refused(server, "a large one", QUERIES["long rows"], "limit leaves")
        self.assertGreater(server.ask("DBSIZE"), keys - 50, "only the buffers of clients take the place of keys")

    def test_a_lack_of_addresses_is_an_error(self):
        server = self.indexed(2000, {"maxmemory-request": "8gb"})
        with open(f"/proc/{server.pid}/statm", encoding="ascii") as statm:
            mapped = int(statm.read().split()[0]) * resource.getpagesize()
        if mapped > 1 << 40:
            # reason: a sanitizer ends the process where an allocation fails. owner: engine/exec
            self.skipTest("a sanitizer ends the process where an allocation fails")
        limits = resource.prlimit(server.pid, resource.RLIMIT_AS)
        resource.prlimit(server.pid, resource.RLIMIT_AS, (mapped + 200 * MB, limits[1]))
        self.addCleanup(resource.prlimit, server.pid, resource.RLIMIT_AS, limits)
        self.assertEqual(server.ask("EVAL", "return 1", 0), 1)
        self.assertIn("not enough memory", str(server.ask("EVAL", "return #('x'):rep(1e9)", 0)))
        server.ask("HSET", "k0", "body", "x" * MB)
        for name in ("long rows", "one field under many names"):
            self.assertIn("operating system", str(server.ask(*QUERIES[name])), name)
        self.assertEqual(server.ask("HSET", "k0", "n", 5), 0, "no token or lock is left taken")

    def test_a_cursor_streams_while_documents_change(self):
        server = self.indexed(12_000, body="x" * 300)
        before = number(server, "memory", "used_memory")
        first = ask(server, "FT.AGGREGATE i '@n:[0 +inf]' LOAD 3 __key n body WITHCURSOR COUNT 700")
        self.assertLess(number(server, "memory", "used_memory") - before, MB // 4)
        pipeline(server, [("DEL", "k4000"), ("HSET", "k4001", "n", -1), ("HSET", "k4002", "n", 7), ("DEL", "k11000"),
                          ("DEL", "k1"), ("HSET", "k20000", "n", -1), ("DEL", "k11001"),
                          ("HSET", "k1", "n", 1)])  # k1 gets a number that the cursor has yet to pass
        rows = read_all(server, first)
        expected = {i: i for i in range(12_000) if i not in (4000, 4001, 11000, 11001)} | {4002: 7}
        self.assertEqual([(int(row[b"__key"][1:]), int(row[b"n"])) for row in rows], list(expected.items()))
        for query in ("* LOAD 1 n FILTER '@n % 3 == 0' LIMIT 10 3000 APPLY '@n * 2' AS d", "w1 LOAD 1 n", "w1 ADDSCORES LOAD 1 n",
                      "'@n:[5000 5600]' LOAD 1 n", "* FILTER '@n == 11999'"):
            whole = read_all(server, [ask(server, f"FT.AGGREGATE i {query}"), 0])
            self.assertTrue(whole == read_all(server, ask(server, f"FT.AGGREGATE i {query} WITHCURSOR COUNT 250")), query)
        cursor = ask(server, "FT.AGGREGATE i * WITHCURSOR COUNT 1")[1]
        ask(server, "DEBUG RELOAD")
        self.assertIn("loaded again", str(ask(server, f"FT.CURSOR READ i {cursor} COUNT 20000")))

    def test_a_query_ends_with_its_client(self):
        server = self.indexed(20_000)
        endless = encode(ENDLESS)
        for way in ("is killed", "is killed in a transaction", "leaves"):
            with self.subTest(way), server.wire() as wire:
                calls = server.info("commandstats").get("cmdstat_ft.aggregate")
                client = wire.run("CLIENT", "ID")
                in_transaction = way.endswith("transaction")
                wire.send(encode(["MULTI"]) + endless + encode(["EXEC"]) if in_transaction else endless)
                running = b"cmd=exec" if in_transaction else b"cmd=ft.aggregate"
                wait_for(lambda: running in server.ask("CLIENT", "LIST", "ID", client), "the query runs")
                wire.close() if way == "leaves" else server.ask("CLIENT", "KILL", "ID", client)
                wait_for(lambda: server.info("commandstats").get("cmdstat_ft.aggregate") != calls, "the query has ended", 10)

    def test_a_transaction_does_not_wait_for_a_rebuild(self):
        server = self.indexed(20_000, threads=1)
        reloaded = pipeline(server, [("DEBUG", "RELOAD"), ("MULTI",), ("FT.SEARCH", "i", "*", "LIMIT", 0, 0), ("EXEC",)])
        self.assertIn(b"-ERR The index is being rebuilt", reloaded[-1])
        self.assertEqual(ask(server, "FT.SEARCH i * LIMIT 0 0"), [20_000])
        self.assertEqual(server.ask("EVAL", "return redis.call('FT.SEARCH', 'i', '*', 'LIMIT', 0, 0)", 0), [20_000])


class RequestsInACluster(ClusterCase):
    def test_a_cursor_streams_while_slots_move_and_shards_keep_to_the_limit(self):
        servers = [self.node() for _ in range(3)]
        self.create(servers, 0)
        ask(servers[0], "FT.CREATE i PREFIX 1 k SCHEMA n NUMERIC")
        client = Client(servers)
        self.addCleanup(client.close)
        for i in range(600):
            client.run(f"k{i}", "HSET", f"k{i}", "n", i, "body", "x" * 20_000)
        ask(servers[0], "CONFIG SET maxmemory-request 8mb")
        self.assertIn("OOM the request needs", str(ask(servers[0], "FT.AGGREGATE i * LOAD *")))
        self.assertRegex(str(servers[1].ask(*QUERIES["sorted rows"])), "^OOM .*'maxmemory-request'")
        first = ask(servers[0], "FT.AGGREGATE i * LOAD * WITHCURSOR COUNT 20")
        servers[0].ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 4000, "NODE", me(servers[2]).id)
        self.assertEqual(sorted(int(row[b"n"]) for row in read_all(servers[0], first)), list(range(600)))
        limited = read_all(servers[1], ask(servers[1], "FT.AGGREGATE i * LOAD * LIMIT 30 200 WITHCURSOR COUNT 20"))
        self.assertEqual(len({row[b"n"] for row in limited}), 200)
        with servers[1].wire() as wire:
            wire.send(encode(ENDLESS))
            wait_for(lambda: all(number(server, "memory", "mem_requests") > 0 for server in servers), "every shard computes its part")
        wait_for(lambda: all(number(server, "memory", "mem_requests") == 0 for server in servers), "the parts have ended", 5)


if __name__ == "__main__":
    unittest.main()
