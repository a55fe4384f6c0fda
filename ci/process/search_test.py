"""FT.* on real servers: client libraries, rights, memory, restarts and replicas."""

import os
import random
import select
import shlex
import string
import struct
import subprocess
import unittest

import redis
from harness import HOST, NORN, ServerCase, wait_for
from node_client_test import NODE, install_client
from redis.commands.search import reducers
from redis.commands.search.aggregation import AggregateRequest
from redis.commands.search.field import NumericField, TagField, VectorField
from redis.commands.search.query import Query
from replication import ReplicationCase
from wire import encode

LIMIT_S = 180
CREATE = "FT.CREATE idx PREFIX 1 d: SCHEMA n NUMERIC t TAG"


def ask(where, line):
    return (where.ask if hasattr(where, "ask") else where.run)(*shlex.split(line))


def keys(where, query="*", index="idx"):
    reply = ask(where, f"FT.SEARCH {index} '{query}' NOCONTENT LIMIT 0 100")
    return sorted(key.decode() for key in reply[1:])


def info(server, index="idx"):
    reply = server.ask("FT.INFO", index)
    return dict(zip(reply[::2], reply[1::2]))


def pipeline(server, commands):
    with server.wire(LIMIT_S) as wire:
        wire.send(b"".join(map(encode, commands)))
        return [wire.read_raw() for _ in commands]


def fill(server, count):
    return pipeline(server, [("HSET", f"d:{i}", "n", i, "t", f"t{i % 7}") for i in range(count)])


def message(*fields):
    """The wire format of Protocol Buffers, for numbers and lengths below 128."""
    return b"".join(bytes([n << 3, v]) if isinstance(v, int) else bytes([n << 3 | 2, len(v)]) + v for n, v in fields)


def module_section(name, items):
    """What a module stores behind the keys of a snapshot."""
    letters = string.ascii_uppercase + string.ascii_lowercase + string.digits + "-_"
    module = sum(letters.index(letter) << 58 - 6 * at for at, letter in enumerate(name)) | 1
    parts = [b"\x02\x80" + struct.pack(">I", i) if isinstance(i, int) else b"\x05\x80" + struct.pack(">I", len(i)) + i for i in items]
    return b"\xf7\x81" + struct.pack(">Q", module) + b"\x02\x02" + b"".join(parts) + b"\x00"


def flat(reply):
    if isinstance(reply, list):
        return " ".join(map(flat, reply))
    return reply.decode() if isinstance(reply, bytes) else str(reply)


class Search(ServerCase):
    def refused(self, where, line, text):
        self.assertIn(text, str(ask(where, line)))

    def test_clients_of_node(self):
        install_client()
        result = subprocess.run(["node", os.path.join(NODE, "search.js"), str(self.server.port)], capture_output=True, text=True,
                                timeout=LIMIT_S, check=False, stdin=subprocess.DEVNULL, env={**os.environ, "NORN_HOST": HOST})
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def test_the_python_client(self):
        with redis.Redis(HOST, self.server.port) as client:
            index = client.ft("idx")
            index.create_index([TagField("t"), NumericField("n", sortable=True),
                                VectorField("v", "FLAT", {"TYPE": "FLOAT32", "DIM": 1, "DISTANCE_METRIC": "L2"})])
            for n in range(5):
                client.hset(f"d:{n}", mapping={"t": "ab"[n % 2], "n": n, "v": struct.pack("f", n)})
            found = index.search(Query("@t:{a}=>[KNN 2 @v $q AS d]").return_fields("d").dialect(2), {"q": struct.pack("f", 5)})
            self.assertEqual([(doc.id, doc.d) for doc in found.docs], [("d:4", "1"), ("d:2", "9")])
            rows = index.aggregate(AggregateRequest("*").group_by("@t", reducers.max("@n").alias("m"))).rows
            self.assertEqual(rows, [[b"t", b"a", b"m", b"4"], [b"t", b"b", b"m", b"3"]])
            self.assertEqual(int(index.info()["num_docs"]), 5)

    def test_keys_come_and_go_by_every_way(self):
        with self.server.wire() as wire:
            ask(wire, "FT.CREATE idx PREFIX 1 d: FILTER '@n<100' SCHEMA n NUMERIC t TAG")
            for line, found in (("HSET d:1 n 1 t a", ["d:1"]), ("COPY d:1 d:2", ["d:1", "d:2"]), ("RENAME d:1 other", ["d:2"]),
                                ("HINCRBY d:2 n 100", []), ("HINCRBY d:2 n -100", ["d:2"]), ("MOVE d:2 1", []),
                                ("EVAL \"return redis.call('hset', KEYS[1], 'n', 1, 't', 'A')\" 1 d:3", ["d:3"]), ("SET d:3 text", []),
                                ("HSET d:4 n 1 t a", ["d:4"]), ("HPEXPIRE d:4 1 FIELDS 1 t", None)):
                ask(wire, line)
                if found is not None:
                    self.assertEqual(keys(wire, "@t:{a}"), found, line)
            wait_for(lambda: not keys(wire, "@t:{a}"), "the field has expired")
            script = "redis.call('hset', KEYS[1], 'n', 5) return redis.call('ft.search', 'idx', '@n:[5]', 'nocontent')"
            self.assertEqual(wire.run("EVAL", script, 1, "d:5"), [1, b"d:5"])
            ask(wire, "SWAPDB 0 1")
            self.assertEqual(ask(wire, "FT._LIST"), [])
            ask(wire, "SELECT 1")
            self.assertEqual(keys(wire), ["d:4", "d:5"])
            ask(wire, "FLUSHDB")
            self.refused(wire, "FT.SEARCH idx *", "Unknown index name")

    def test_json_arrays_and_wrong_values(self):
        ask(self.server, "FT.CREATE idx ON JSON SCHEMA $.a[*].n AS n NUMERIC $.t AS t TAG $.g AS g GEO")
        self.server.ask("JSON.SET", "good", "$", '{"a":[{"n":1},{"n":7}],"t":["x,y",true,null],"g":"10.75,59.91"}')
        self.server.ask("JSON.SET", "bad", "$", '{"a":[{"n":"one"}]}')
        for query in ("*", "@n:[7 7] @n:[1 1]", "@t:{x\\,y} @t:{true}", "@g:[10.7 59.9 5 km] -@g:[10.7 59.9 1 km]"):
            self.assertEqual(keys(self.server, query), ["good"], query)
        self.assertEqual(info(self.server)["Index Errors"][1::2], [1, b"Field 'n' is not a valid NUMERIC", b"bad"])
        self.assertEqual(flat(ask(self.server, "FT.SEARCH idx * RETURN 1 n DIALECT 3")), "1 good n [1,7]")
        self.refused(self.server, "FT.CREATE other ON JSON SCHEMA $[ AS n NUMERIC", "Invalid JSONPath")

    def test_what_client_libraries_expect(self):
        ask(self.server, "FT.CREATE idx SCHEMA metadata.kind TAG n NUMERIC SORTABLE NOINDEX")
        ask(self.server, "HSET d:1 metadata.kind pet n 1")
        self.assertEqual(keys(self.server, "@metadata.kind:{pet}"), ["d:1"])
        self.assertEqual(keys(self.server, "@n:[1 1]"), [])
        rows, cursor = ask(self.server, "FT.AGGREGATE idx * WITHCURSOR COUNT 1")
        self.assertEqual((rows, ask(self.server, f"FT.CURSOR READ idx {cursor}")), ([1, []], [[0], 0]))

    def test_existing_keys_are_indexed_in_the_background(self):
        fill(self.server, 5000)
        with self.server.wire() as wire:
            for line in ("MULTI", "FT.CREATE idx SCHEMA n NUMERIC", "FT.INFO idx"):
                ask(wire, line)
            begun = ask(wire, "EXEC")[1]
        self.assertEqual(begun[begun.index("indexing") + 1], 1)
        self.assertTrue(0 < float(begun[begun.index("percent_indexed") + 1]) < 1)
        ask(self.server, "FT.ALTER idx SCHEMA ADD t TAG")
        wait_for(lambda: info(self.server)["indexing"] == 0, "the backfill is over")
        self.assertEqual(ask(self.server, "FT.SEARCH idx @t:{t0} LIMIT 0 0"), [715])
        self.assertEqual(ask(self.server, "FT.SEARCH idx '@n:[100 699] | @n:[600 1199]' LIMIT 0 0"), [1100])
        slow = "FT.AGGREGATE idx * TIMEOUT 1 " + "APPLY 'timefmt(@n)' AS a " * 200
        self.refused(self.server, slow, "timeout")

    def test_a_query_waits_for_the_backfill_of_the_fields_that_it_reads(self):
        fill(self.server, 21_000)
        for change, query, total in (("FT.CREATE idx SCHEMA n NUMERIC", "*", 21_000), ("FT.ALTER idx SCHEMA ADD t TAG", "@t:{t0}", 3000)):
            replies = pipeline(self.server, [change.split(), ("FT.SEARCH", "idx", query, "LIMIT", 0, 0)])
            self.assertEqual(replies, [b"+OK\r\n", b"*1\r\n:%d\r\n" % total])
        lines = ("MULTI", "FT.ALTER idx SCHEMA ADD t AS u TAG", "FT.SEARCH idx @t:{t0} LIMIT 0 0", "FT.SEARCH idx @u:{t0}", "FT.TAGVALS idx u", "EXEC")
        with self.server.wire() as wire:
            _, old, *new = [ask(wire, line) for line in lines][-1]
        self.assertEqual(old, [3000])
        self.assertEqual(["does not wait" in str(reply) for reply in new], [True, True])

    def test_a_long_query_holds_up_neither_writes_nor_other_queries(self):
        ask(self.server, CREATE + " g GEO")
        pipeline(self.server, [("HSET", f"d:{n}", "g", "1,0") for n in range(12_000)])
        circles = "@g:[9 0 1 m]|" * 700 + "*"
        for command in (("FT.SEARCH", "idx", circles, "LIMIT", 0, 0), ("FT.AGGREGATE", "idx", circles, "GROUPBY", 0, "REDUCE", "COUNT", 0)):
            with self.server.wire(LIMIT_S) as slow, self.server.wire(LIMIT_S) as quick:
                slow.send(encode(command))
                turns = 0
                while not select.select([slow.socket], [], [], 0)[0]:
                    turns += 1
                    ask(quick, f"HSET d:0 t turn{turns}")
                    self.assertEqual(keys(quick, f"@t:{{turn{turns}}}"), ["d:0"])
                self.assertIn(b"12000", slow.read_raw())
                self.assertGreater(turns, 5, command[0])

    def test_a_transaction_numbers_its_documents_in_the_order_of_its_writes(self):
        ask(self.server, CREATE)
        names = [f"d:{n * 37 % 50}" for n in range(50)]
        self.server.ask("EVAL", "for _, key in ipairs(KEYS) do redis.call('hset', key, 'n', 1) end", len(names), *names)
        self.assertEqual(flat(ask(self.server, "FT.SEARCH idx * NOCONTENT SORTBY n LIMIT 0 50")[1:]), " ".join(names))

    def test_options_by_the_names_of_redis(self):
        self.addCleanup(self.server.ask, "CONFIG", "SET", "search.default-timeout-ms", 50000, "search.enable-partial-results", "no",
                        "search.default-dialect", 0, "search.max-results", 1000000)
        self.assertEqual(ask(self.server, "FT.CONFIG SET MAXSEARCHRESULTS -1"), "OK")
        self.assertEqual(flat(ask(self.server, "FT.CONFIG GET MAXSEARCHRESULTS")), "MAXSEARCHRESULTS unlimited")
        self.assertEqual([ask(self.server, f"FT.CONFIG SET {pair}") for pair in ("timeout 7", "ON_TIMEOUT Return", "DEFAULT_DIALECT 2")],
                         ["OK"] * 3)
        self.assertEqual(flat(ask(self.server, "FT.CONFIG GET *timeout")), "ON_TIMEOUT return TIMEOUT 7")
        self.assertEqual(flat(ask(self.server, "CONFIG GET search.default-timeout-ms")), "search.default-timeout-ms 7")
        for pair, error in (("TIMEOUT never", "integer"), ("DEFAULT_DIALECT 0", "from 1 to 4"), ("MAXEXPANSIONS 0", "always"), ("NOGC 1", "Invalid option")):
            self.refused(self.server, f"FT.CONFIG SET {pair}", error)

    def test_a_profile_surrounds_the_reply_of_its_query(self):
        ask(self.server, CREATE)
        fill(self.server, 5)
        for command, rest in (("SEARCH", "@n>2 NOCONTENT"), ("AGGREGATE", "@n>2 LOAD 1 t")):
            reply, (_, [shard], *_) = ask(self.server, f"FT.PROFILE idx {command} LIMITED QUERY {rest}")
            self.assertEqual(reply, ask(self.server, f"FT.{command} idx {rest}"))
            figures = dict(zip(shard[::2], shard[1::2]))
            self.assertEqual((figures["Results"], figures["Plan"][:7]), (2, b"NUMERIC"))
            self.assertGreater(float(figures["Total profile time"]), float(figures["Parsing time"]))
        self.refused(self.server, "FT.PROFILE idx SEARCH QUERY @none:{a}", "Unknown field")
        self.refused(self.server, "FT.PROFILE idx SEARCH LIMITED QUERY", "then QUERY and a query")

    def test_compact_vectors_give_the_replies_of_full_ones(self):
        draw = random.Random(1)
        # Clusters whose members are closer to each other than 8 bits can tell.
        centers = [[draw.gauss(0, 1) for _ in range(100)] for _ in range(5)]
        vectors = [struct.pack("100f", *(x + draw.gauss(0, 0.003 if i % 2 else 0.3) for x in centers[i % 5])) for i in range(305)]
        pipeline(self.server, [("HSET", f"d:{i}", "n", i, "v", vector) for i, vector in enumerate(vectors[5:])])
        for metric in ("L2", "IP", "COSINE"):
            for name in ("NONE", "SQ8"):
                ask(self.server, f"FT.CREATE {metric}-{name} SCHEMA n NUMERIC v VECTOR FLAT 8 TYPE FLOAT32 DIM 100 DISTANCE_METRIC {metric} "
                                 f"COMPRESSION {name}")
            for vector in vectors[:5]:
                def both(query, *more, vector=vector, metric=metric):
                    replies = [self.server.ask("FT.SEARCH", f"{metric}-{name}", query, "PARAMS", 2, "q", vector, "RETURN", 1, "d", *more)
                               for name in ("NONE", "SQ8")]
                    self.assertEqual(replies[1], replies[0], (metric, query))
                    return replies[0]
                radius = both("*=>[KNN 10 @v $q AS d]")[-1][1].decode()
                near = f"@v:[VECTOR_RANGE {radius} $q]=>{{$YIELD_DISTANCE_AS: d}}"
                both("@n:[100 200]=>[KNN 7 @v $q AS d]", "SORTBY", "n", "LIMIT", 2, 3)
                if float(radius) > 0:
                    self.assertGreaterEqual(both(near, "SORTBY", "d")[0], 9)
                    both(f"{near} | @n:[0 2]", "SORTBY", "n")
        self.assertEqual(self.server.info("search")["search_total_indexed_documents"], "1800")
        sizes = [float(info(self.server, f"L2-{name}")["vector_index_sz_mb"]) for name in ("NONE", "SQ8")]
        self.assertLess(sizes[1], sizes[0] / 2)

    def test_one_large_element_does_not_cost_recall(self):
        draw = random.Random(2)
        vectors = [struct.pack("64f", 2000, *(draw.gauss(0, 1) for _ in range(63))) for _ in range(105)]
        for name, more in (("graph", "HNSW 6"), ("exact", "FLAT 8 COMPRESSION NONE")):
            ask(self.server, f"FT.CREATE {name} SCHEMA v VECTOR {more} TYPE FLOAT32 DIM 64 DISTANCE_METRIC L2")
        pipeline(self.server, [("HSET", f"d:{i}", "v", vector) for i, vector in enumerate(vectors[5:])])
        for vector in vectors[:5]:
            graph, exact = (self.server.ask("FT.SEARCH", name, "*=>[KNN 3 @v $q]", "PARAMS", 2, "q", vector, "NOCONTENT")
                            for name in ("graph", "exact"))
            self.assertEqual(graph, exact)

    def test_a_user_needs_the_rights_to_all_prefixes(self):
        ask(self.server, CREATE)
        ask(self.server, "FT.CREATE all SCHEMA n NUMERIC")
        fill(self.server, 3)
        self.addCleanup(self.server.ask, "ACL", "DELUSER", "u")
        for rules, reads, writes in (("~d:*", True, True), ("%R~d*", True, False), ("%W~d:*", False, True), ("~d:1*", False, False),
                                     ("~d: ~d:?", False, False), ("'(~d:* +get)'", False, False), ("'(%R~d:* +@search)'", True, False)):
            ask(self.server, f"ACL SETUSER u reset on nopass +@search {rules}")
            with self.server.wire() as wire:
                ask(wire, "AUTH u any")
                self.assertEqual(ask(wire, "FT._LIST"), [b"idx"] if reads else [], rules)
                for line in ("FT.SEARCH idx *", "FT.AGGREGATE idx *", "FT.TAGVALS idx t", "FT.INFO idx", "FT.SPELLCHECK idx *",
                             "FT.PROFILE idx SEARCH QUERY *"):
                    self.assertEqual("NOPERM" not in str(ask(wire, line)), reads, (rules, line))
                self.assertEqual("NOPERM" not in str(ask(wire, "FT.ALIASUPDATE a idx")), writes, rules)
                for line in ("FT.SEARCH all *", "FT.DROPINDEX all DD", "FT.CREATE mine SCHEMA n NUMERIC", "FT.CONFIG SET TIMEOUT 1",
                             "FT.SPELLCHECK idx * TERMS INCLUDE secret"):
                    self.refused(wire, line, "NOPERM")

    def test_a_cursor_ends_when_it_is_deleted(self):
        ask(self.server, CREATE)
        fill(self.server, 5)
        cursor = ask(self.server, "FT.AGGREGATE idx * SORTBY 1 @n WITHCURSOR COUNT 2")[1]
        self.assertEqual(ask(self.server, f"FT.CURSOR READ idx {cursor} COUNT 1"), [[5, [b"n", b"2"]], cursor])
        self.assertEqual(ask(self.server, f"FT.CURSOR DEL idx {cursor}"), "OK")
        self.refused(self.server, f"FT.CURSOR READ idx {cursor}", "Cursor not found")

    def test_limits_refuse_and_what_is_below_them_works(self):
        ask(self.server, CREATE)
        fill(self.server, 5000)
        self.assertEqual(keys(self.server, "(@t:{t1} " * 63 + "@n:[1]" + ")" * 63), ["d:1"])
        self.assertEqual(flat(ask(self.server, f"FT.AGGREGATE idx @n:[1] APPLY {'abs(1+' * 63}0{')' * 63} AS a")), "1 a 63")
        deep = "(" * 63 + "@n:[1]" + ")" * 63
        self.assertEqual(self.server.ask("EVAL", "return redis.call('ft.search', 'idx', ARGV[1], 'nocontent')", 0, deep), [1, b"d:1"])
        self.assertEqual(ask(self.server, f"FT.CREATE deep FILTER {'(' * 63}1{')' * 63} SCHEMA n NUMERIC"), "OK")
        self.refused(self.server, f"FT.SEARCH idx {'(' * 65}*{')' * 65}", "nested too deeply")
        self.refused(self.server, "FT.SEARCH idx @t:{" + "$p|" * 3000 + "a} PARAMS 2 p " + "x" * 1000, "more than 1 MB")
        self.addCleanup(self.server.ask, "CONFIG", "SET", "maxmemory", "0")
        self.server.ask("CONFIG", "SET", "maxmemory", "8mb")
        self.refused(self.server, "FT.AGGREGATE idx * LOAD * SORTBY 1 @n WITHCURSOR COUNT 1", "tenth of 'maxmemory'")


class SearchAcrossLives(ReplicationCase):
    def define(self, server):
        for line in (CREATE, "FT.ALIASADD a idx", "FT.ALTER idx SCHEMA ADD 'odd \"name\n' AS o TAG", "FT.CREATE gone PREFIX 1 g: SCHEMA n TAG",
                     "HSET g:1 n 1", "FT.DROPINDEX gone DD"):
            self.assertIn(ask(server, line), ("OK", 1), line)
        fill(server, 3000)

    def assert_defined(self, server):
        self.assertEqual(ask(server, "FT.SEARCH a -@o:{x} LIMIT 0 0"), [3000])
        self.assertEqual((ask(server, "FT._LIST"), server.ask("DBSIZE")), ([b"idx"], 3000))

    def test_indexes_survive_a_restart(self):
        for name, flags in (("snapshot", {"save": "3600 1"}), ("log", {"appendonly": "yes"})):
            server = self.serve(flags, name=name)
            self.define(server)
            server.stop()
            self.assert_defined(self.serve(flags, name=name, threads=1))

    def test_replicas_get_them_by_the_stream_and_by_a_copy(self):
        primary, early = self.pair()
        self.define(primary)
        late = self.serve()
        ask(late, "FT.CREATE own SCHEMA n NUMERIC")
        self.attach(late, primary.port)
        self.assert_same(primary, early, late)
        for replica in (early, late):
            self.assert_defined(replica)
            self.assertIn("READONLY", str(ask(replica, "FT.DROPINDEX idx")))

    def test_index_memory_counts_and_comes_back(self):
        server = self.serve()
        vectors = [("HSET", f"d:{i}", "v", struct.pack("f", i) * 1024) for i in range(1000)]
        create = "FT.CREATE idx SCHEMA v VECTOR FLAT 8 TYPE FLOAT32 DIM 1024 DISTANCE_METRIC L2 COMPRESSION NONE"
        ask(server, create)
        server.ask("CONFIG", "SET", "maxmemory", "6mb")
        taken = sum(reply == b":1\r\n" for at in range(0, 1000, 10) for reply in pipeline(server, vectors[at:at + 10]))
        self.assertTrue(300 < taken < 750, taken)  # a vector has 4 KB in its key, and 4 KB in the index
        self.assertEqual(info(server)["num_docs"], taken)
        ask(server, "FT.DROPINDEX idx")
        wait_for(lambda: server.ask(*vectors[-1]) == 1, "the index's memory is free")
        self.assertEqual(ask(server, create.replace("idx", "second")), "OK")
        server.ask("CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", "4mb")
        wait_for(lambda: info(server, "second")["num_docs"] == server.ask("DBSIZE") < taken, "evicted keys leave the index")

    def test_eviction_counts_what_the_index_will_free(self):
        for threads in (1, 2):
            server = self.serve({"maxmemory-policy": "allkeys-random"}, threads=threads)
            ask(server, "FT.CREATE idx SCHEMA v VECTOR FLAT 8 TYPE FLOAT32 DIM 1024 DISTANCE_METRIC L2 COMPRESSION NONE")
            pipeline(server, [("HSET", f"d:{i}", "v", struct.pack("f", i) * 1024) for i in range(1000)])
            server.ask("CONFIG", "SET", "maxmemory", "4mb")
            wait_for(lambda server=server: server.ask("DBSIZE") == info(server)["num_docs"] < 500, "half of the keys are evicted")
            self.assertGreater(server.ask("DBSIZE"), 200)  # a document has 9 KB, and the empty server about 1 MB

    def test_definitions_in_a_file_of_valkey_search(self):
        vector = message((1, 2), (3, 1), (4, 1), (6, message((1, 8), (2, 100), (3, 20))))
        fields = [message((1, b"v"), (2, b"vec"), (3, message((1, vector)))), message((1, b"n"), (2, b"n"), (3, message((2, b"")))),
                  message((1, b"t"), (2, b"t"), (3, message((3, message((1, b"|"), (2, 1))))))]
        schema = message((1, b"idx"), (2, b"d:"), (3, 1), *[(6, field) for field in fields])
        items = [0x10000, 3, message((1, 1), (2, 1), (3, schema)), message((1, 1)), message((1, b"contents")), b"",
                 message((1, 2), (4, b"")), message((1, 1), (3, message((1, b"unknown"), (3, 9))))]
        server = self.serve({"save": "3600 1", "rdbchecksum": "no", "rdbcompression": "no"}, name="valkey")
        server.ask("HSET", "d:1", "n", 5, "t", "A|b", "vec", struct.pack("2f", 3, 4))
        server.stop()
        with open(os.path.join(server.folder, "dump.rdb"), "r+b") as file:
            file.seek(-9, os.SEEK_END)
            file.write(module_section("Vk-Search", items) + b"\xff" + bytes(8))
        target = self.serve()
        restore = subprocess.run([NORN, "--restore", f"{HOST}:{target.port}", file.name], capture_output=True, text=True, timeout=60, check=True)
        self.assertIn("Vk-Search", restore.stdout, "a warning for the index that is not understood")
        wait_for(lambda: ask(target, "FT.SEARCH idx @t:{A} NOCONTENT") == [1, b"d:1"], "--restore has created the other index")
        server = self.serve(name="valkey")
        self.assertEqual(ask(server, "FT._LIST"), [b"idx"])
        found = server.ask("FT.SEARCH", "idx", "@t:{A} -@t:{B} @n:[5]=>[KNN 1 @v $q AS d]", "PARAMS", 2, "q", bytes(8), "RETURN", 1, "d")
        self.assertEqual(flat(found), "1 d:1 d 25")
        self.assertIn("M 8 ef_construction 100 ef_runtime 20", flat(info(server)["attributes"]))


if __name__ == "__main__":
    unittest.main()
