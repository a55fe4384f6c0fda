"""What the libraries of search rely on: error texts, dialects, totals, several vectors, hints, and arguments that are refused."""

import json
import os
import re
import shlex
import struct
import unittest

from endpoints import EndpointCase
from harness import ROOT, FolderCase, ServerCase, wait_for
from search_test import ask, flat, keys, pipeline
from wire import encode

WARNING = "Accepted, but not carried out as written: "
VECTOR = "TYPE UINT8 DIM 1 DISTANCE_METRIC L2"
# A command for each row of the manual's tables, in their order.
HINTS = (
    f"FT.CREATE b SCHEMA v VECTOR SVS-VAMANA 6 {VECTOR}",
    f"FT.CREATE c SCHEMA v VECTOR SVS-VAMANA 8 {VECTOR} COMPRESSION LVQ8",
    f"FT.CREATE e SCHEMA v VECTOR FLAT 8 {VECTOR} INITIAL_CAP 9",
    f"FT.CREATE f SCHEMA v VECTOR FLAT 8 {VECTOR} M 9",
    "FT.CREATE g NOHL PUNCTUATION ,— SCHEMA x TEXT",
    "FT.ALTER g SCHEMA ADD t TAG WITHSUFFIXTRIE",
    "FT.SEARCH idx '*=>[KNN 1 @v $q BATCH_SIZE 5]' PARAMS 2 q a",
    "FT.PROFILE idx SEARCH LIMITED QUERY b",
    "TS.CREATE s CHUNK_SIZE 8192 LABELS l v",
    "TS.RANGE s - + EMPTY",
)
# Each has the name that its error gives.
ONLY_REPLAYED = (
    ("FT.CREATE a SCHEMA x TEXT PHONETIC dm:en", "PHONETIC"),
    ("FT.CREATE d SCHEMA v VECTOR FLAT 6 TYPE FLOAT64 DIM 1 DISTANCE_METRIC L2", "FLOAT64"),
    ("FT.CREATE h PUNCTUATION é SCHEMA x TEXT", "PUNCTUATION"),
    ("FT.CREATE i SKIPINITIALSCAN SCHEMA x TEXT", "SKIPINITIALSCAN"),
    ("FT.SYNUPDATE idx group SKIPINITIALSCAN b c", "SKIPINITIALSCAN"),
    ("TS.ADD t 1 1 TIMESTAMP 2", "TIMESTAMP"),
    ("TS.CREATE u RETENTION 1 RETENTION 2", "RETENTION"),
)
REFUSED = (
    *ONLY_REPLAYED,
    ("FT.ALTER idx SKIPINITIALSCAN SCHEMA ADD y TEXT", "SKIPINITIALSCAN"),
    ("FT.ALTER idx SCHEMA ADD y TEXT PHONETIC dm:en", "PHONETIC"),
    ("FT.SEARCH idx 'b=>{$phonetic: true}'", "$phonetic"),
    ("FT.SEARCH idx '@t:{b}=>{$weight: 2}'", "$weight"),
    ("FT.AGGREGATE idx * WITHCURSOR MAXIDLE 4000000", "MAXIDLE"),
    ("FT.HYBRID idx SEARCH b VSIM @v a DIALECT 1", "DIALECT 1"),
    ("FT.SPELLCHECK idx b SLOP 1", "SLOP"),
    ("FT.INFO idx CLUSTER", "CLUSTER"),
    ("FT.CONFIG SET MAXEXPANSIONS 200", "MAXEXPANSIONS"),
    ("TS.INCRBY t 1 ON_DUPLICATE SUM", "ON_DUPLICATE"),
    ("TS.MRANGE - + COUNT 1 COUNT 2 FILTER l=v", "COUNT"),
    ("TS.INFO t MORE", "DEBUG"),
)
CREATE = f"FT.CREATE idx SCHEMA x TEXT t TAG v VECTOR HNSW 6 {VECTOR}"


def table_of(path, pattern):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return re.findall(pattern, file.read(), re.MULTILINE)


class InexactArguments(FolderCase):
    def setUp(self):
        super().setUp()
        self.rows = table_of("engine/command/inexact_arguments.h", r'\{Inexact::k\w+, "(.*)", "(.*)"\}?,$')
        self.warnings = [f"{argument}. {effect}" for argument, effect in self.rows]

    def test_each_is_in_the_manual(self):
        self.assertEqual(len(HINTS) + len(ONLY_REPLAYED), len(self.rows))
        manual = table_of("server/manual/inexact.md", r"^\| (.*) \| (.*) \|$")
        self.assertEqual([row for row in manual if row in self.rows], self.rows)

    def test_a_hint_is_accepted_and_logged_once(self):
        server = self.start()
        ask(server, CREATE)
        for line in HINTS:
            self.assertNotIsInstance(ask(server, line), Exception, line)
            ask(server, line)
        self.ends_well(server)
        self.assertEqual(re.findall(WARNING + "(.*)", server.log()), self.warnings[:len(HINTS)])

    def test_a_client_is_refused_the_others_by_name(self):
        server = self.start()
        ask(server, CREATE)
        for line, name in REFUSED:
            error = ask(server, line)
            self.assertIsInstance(error, Exception, line)
            self.assertIn(name, str(error))
        self.assertEqual((flat(ask(server, "FT._LIST")), ask(server, "FT.SYNDUMP idx"), ask(server, "DBSIZE")), ("idx", [], 0))
        self.assertNotIn(WARNING, server.log())

    def test_an_unknown_option_is_refused_whether_or_not_the_series_exists(self):
        server = self.start()
        for time in (1, 2):
            self.assertIn("ON_DUPLICTE", str(ask(server, f"TS.ADD s {time} 1 ON_DUPLICTE SUM")))
            self.assertEqual(ask(server, f"TS.ADD s {time} 1 RETENTION 9 UNCOMPRESSED IGNORE 0 0 LABELS a b DUPLICATE_POLICY SUM"), time)

    def test_an_aof_and_a_snapshot_with_them_load_and_their_indexes_can_be_altered(self):
        os.mkdir(self.path("appendonlydir"))
        with open(self.path("appendonlydir", "appendonly.aof.manifest"), "wb") as file:
            file.write(b"file appendonly.aof.1.base.aof seq 1 type b\n")
        with open(self.path("appendonlydir", "appendonly.aof.1.base.aof"), "wb") as file:
            file.writelines(encode(shlex.split(line)) for line in (CREATE, *(line for line, _ in ONLY_REPLAYED)))
        server = self.start({"appendonly": "yes"})
        self.assertEqual(ask(server, "DEBUG RELOAD"), "OK")
        self.assertEqual((len(ask(server, "FT._LIST")), ask(server, "DBSIZE")), (5, 2))
        for name in "adhi":
            self.assertEqual(ask(server, f"FT.ALTER {name} SCHEMA ADD n NUMERIC"), "OK")
        self.assertIn("already exists", str(ask(server, ONLY_REPLAYED[1][0])))
        self.ends_well(server)
        self.assertEqual(re.findall(WARNING + "(.*)", server.log()), self.warnings[len(HINTS):])


class OneServer(ServerCase):
    def test_errors_have_the_words_that_each_library_compares(self):
        ask(self.server, "FT.CREATE idx SCHEMA x TEXT")
        cases = (("FT.DROPINDEX none", b"Unknown Index name"), ("FT.INFO none", b"Unknown index name"),
                 ("FT.CREATE idx SCHEMA x TEXT", b"Index already exists"), ("FT.ALIASDEL none", b"Alias does not exist"),
                 ("FT.CURSOR READ idx 7", b"Cursor not found"), ("FT.CURSOR DEL idx 7", b"Cursor does not exist"))
        with self.server.wire() as wire:
            for line, error in cases:
                self.assertEqual(wire.raw(*line.split()), b"-" + error + b"\r\n")
            ask(wire, "CLIENT SETINFO LIB-NAME GlideJS")
            for line, _ in cases:
                self.assertRegex(wire.raw(*line.split()), b"^-ERR ")
            self.assertIn(b"not found", wire.raw("FT.DROPINDEX", "none"))

    def test_a_document_is_as_near_as_its_nearest_vector(self):
        for kind in ("FLAT", "HNSW"):
            ask(self.server, f"FT.CREATE {kind} ON JSON SCHEMA $.v[*] AS v VECTOR {kind} 6 TYPE FLOAT32 DIM 64 DISTANCE_METRIC L2")
        documents = {f"d:{n}": [(n * 37 + i * 211) % 1009 for i in range(n % 4 + 1)] for n in range(200)}
        pipeline(self.server, [("JSON.SET", key, "$", json.dumps({"v": [[x / 8] * 64 for x in xs]})) for key, xs in documents.items()])
        for at in (0, 333, 700):
            distances = {key: min((x - at) ** 2 for x in xs) for key, xs in documents.items()}
            for kind in ("FLAT", "HNSW"):
                for query, expected in (("*=>[KNN 9 @v $q EF_RUNTIME 40 AS d]", sorted(distances.values())[:9]),
                                        ("@v:[VECTOR_RANGE 150 $q]=>{$YIELD_DISTANCE_AS: d}", sorted(d for d in distances.values() if d < 150))):
                    reply = self.server.ask("FT.SEARCH", kind, query, "PARAMS", 2, "q", struct.pack("64f", *[at / 8] * 64),
                                            "SORTBY", "d", "RETURN", 1, "d", "LIMIT", 0, 99)
                    self.assertEqual([float(row[1]) for row in reply[2::2]], expected, (kind, query))
                    self.assertEqual([distances[key.decode()] for key in reply[1::2]], expected)

    def test_expired_fields_count_neither_for_the_page_nor_for_the_total(self):
        ask(self.server, "DEBUG SET-ACTIVE-EXPIRE 0")
        self.addCleanup(ask, self.server, "DEBUG SET-ACTIVE-EXPIRE 1")
        ask(self.server, "FT.CREATE idx SCHEMA n NUMERIC t TAG")
        pipeline(self.server, [("HSET", f"d:{n}", "n", n, "t", "a") for n in range(200)] + [("HSET", "bare", "other", 1)])
        pipeline(self.server, [("HPEXPIRE", f"d:{n}", 1, "FIELDS", 1, "t") for n in range(150)]
                 + [("HPEXPIRE", "d:0", 1, "FIELDS", 1, "n"), ("HPEXPIRE", "bare", 1, "FIELDS", 1, "other")])
        wait_for(lambda: ask(self.server, "FT.SEARCH idx * LIMIT 0 0") == [199], "two keys have lost all their fields")
        self.assertEqual(flat(ask(self.server, "FT.SEARCH idx @t:{a} SORTBY n NOCONTENT LIMIT 0 2")), "50 d:150 d:151")
        self.assertEqual(flat(ask(self.server, "FT.SEARCH idx -@t:{a} SORTBY n NOCONTENT LIMIT 0 2")), "149 d:1 d:2")


class AcrossACluster(EndpointCase):
    def test_dialects_and_totals_hold_for_all_shards_and_through_an_endpoint(self):
        primaries, front = [self.member() for _ in range(2)], self.member()
        self.form(primaries, others=[front])
        writer = self.connect(front)
        ask(writer, "FT.CREATE idx SCHEMA x TEXT y TEXT n NUMERIC")
        for n in range(40):
            ask(writer, f"HSET d:{n} n {n} " + ("x 'red cat'" if n < 10 else "x red y cat"))
        for open_wire in (primaries[0].wire, lambda: self.connect(primaries[1]), lambda: self.connect(front)):
            with open_wire() as wire:
                def totals(query, rest=""):
                    cursor = ask(wire, f"FT.AGGREGATE idx {query} LOAD 1 n WITHCURSOR COUNT 100 {rest}")
                    return {ask(wire, f"FT.SEARCH idx {query} LIMIT 0 0 {rest}")[0], len(cursor[0]) - 1,
                            ask(wire, f"FT.AGGREGATE idx {query} SORTBY 1 @n MAX 2 {rest}")[0],
                            ask(wire, f"FT.AGGREGATE idx {query} LIMIT 0 2 WITHCOUNT {rest}")[0],
                            ask(wire, f"FT.AGGREGATE idx {query} GROUPBY 1 @n LIMIT 0 2 {rest}")[0]}

                self.assertEqual(totals("'@x:red cat'"), {40})
                self.assertEqual(totals("'@x:red cat'", "DIALECT 1"), {10})
                ask(wire, "CLIENT SETINFO LIB-NAME node-redis")
                self.assertEqual(totals("'@x:red cat'"), {10})
                self.assertEqual(totals("'@x:red cat'", "DIALECT 2"), {40})
                self.assertEqual(totals("'@x:red $p'", "PARAMS 2 p cat"), {40})
        self.assertEqual(ask(writer, "CONFIG SET search.default-dialect 1"), "OK")
        self.assertEqual(len(keys(writer, "@x:red cat")), 10)


if __name__ == "__main__":
    unittest.main()
