"""Full-text search on real servers: languages, scores, limits, restarts, replicas and a cluster."""

import unittest

from cluster import Client, ClusterCase
from harness import Server, ServerCase, wait_for
from replication import ReplicationCase
from search_test import ask, flat, info, keys, pipeline

CREATE = "FT.CREATE idx PREFIX 1 d: SCHEMA x TEXT WEIGHT 0.3 y TEXT n NUMERIC v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2"
WORDS = "red green blue cats running river".split()


def document(n):
    """No two have the same length, so none of their scores are equal."""
    return ("HSET", f"d:{n}", "x", " ".join(WORDS[:n % 6 + 1]), "y", f"{WORDS[n % 5]} " + "more " * (n * 6), "n", n, "v", bytes([n]))


class FullText(ServerCase):
    def test_json_values_languages_and_document_scores(self):
        ask(self.server, "FT.CREATE idx ON JSON LANGUAGE_FIELD $.lang SCORE_FIELD $.score SCHEMA $.t AS t TEXT INDEXEMPTY")
        self.server.ask("JSON.SET", "de", "$", '{"t":["Die Kinder","spielen gern"],"lang":"German","score":0.25}')
        self.server.ask("JSON.SET", "en", "$", '{"t":"kinder words, 我喜欢编程"}')
        self.server.ask("JSON.SET", "empty", "$", '{"t":"","score":0.5}')
        self.assertEqual(flat(ask(self.server, "FT.SEARCH idx Kindern LANGUAGE german RETURN 1 t HIGHLIGHT")),
                         '1 de t ["Die <b>Kinder</b>","spielen gern"]')
        for query, found in (('"kinder spielen"', []), ('"spielen gern"', ["de"]), ('@t:""', ["empty"]), ("喜欢编", ["en"]), ("程", ["en"]),
                             ("喜编", []), ("kinder", ["de", "en"])):
            self.assertEqual(keys(self.server, query), found, query)
        self.assertEqual(flat(ask(self.server, "FT.SEARCH idx * NOCONTENT WITHSCORES")), "3 en 1 empty 0.5 de 0.25")
        self.assertEqual(flat(ask(self.server, "FT.SEARCH idx kinder NOCONTENT WITHSCORES SCORER DOCSCORE")), "2 en 1 de 0.25")
        self.assertIn("words|+word: ", flat(ask(self.server, "FT.SEARCH idx words NOCONTENT WITHSCORES EXPLAINSCORE")))
        self.assertEqual(info(self.server)["total_term_occurrences"], 11)

    def test_words_filter_and_score_other_searches(self):
        ask(self.server, CREATE)
        pipeline(self.server, [document(n) for n in range(30)])
        scores = ask(self.server, "FT.SEARCH idx @x:river NOCONTENT WITHSCORES")
        self.assertEqual(scores[1::2], [b"d:5", b"d:11", b"d:17", b"d:23", b"d:29"])
        self.assertEqual(ask(self.server, "FT.SEARCH idx '@x:river=>[KNN 1 @v $q]' PARAMS 2 q \x0c NOCONTENT WITHSCORES"), [1, *scores[3:5]])
        self.assertEqual(ask(self.server, "FT.SEARCH idx @x:river INKEYS 2 d:1 d:11 NOCONTENT WITHSCORES"), [1, *scores[3:5]])
        best = ask(self.server, "FT.AGGREGATE idx @x:river ADDSCORES GROUPBY 0 REDUCE MAX 1 @__score AS best")[1][1]
        self.assertAlmostEqual(float(best), float(scores[2]))
        fused = ask(self.server, "FT.HYBRID idx SEARCH @x:river VSIM @v \x0c KNN 2 K 2 FILTER @n<13 LIMIT 0 2")[3]
        self.assertEqual(flat(fused), f"__key d:11 __score {2 / 62:.12g} __key d:5 __score {1 / 61:.12g}")
        fused = ask(self.server, "FT.HYBRID idx SEARCH none VSIM @v \x0c RANGE 2 RADIUS 1 YIELD_SCORE_AS s COMBINE LINEAR 2 BETA 4 LIMIT 1 1")
        self.assertEqual(flat(fused[:4]), "total_results 3 results __key d:11 __score 2 s 0.5")

    def test_dismax_takes_the_best_part_of_a_union(self):
        ask(self.server, "FT.CREATE idx SCHEMA x TEXT")
        ask(self.server, "HSET d x 'red red red blue blue cat'")
        for query, score in (("red|blue", 3), ("cat (blue|red)", 4), ("red|(blue cat cat)", 4), ("blue=>{$weight:2}|red", 4)):
            self.assertEqual(float(self.server.ask("FT.SEARCH", "idx", query, "SCORER", "DISMAX", "WITHSCORES")[2]), score, query)

    def test_the_other_scorers_divide_by_the_norm_and_the_distance_of_the_words(self):
        ask(self.server, "FT.CREATE idx SCHEMA x TEXT y TEXT WEIGHT 2")
        for key, fields in (("near", "x 'red cat'"), ("far", "x 'red big big big cat' y fox"), ("other", "x 'blue dog'")):
            ask(self.server, f"HSET {key} {fields}")
        bm25 = 2 / (1 + 1.2 * (0.5 + 0.5 * 10 / 3))
        for scorer, near, far in (("TFIDF", 2, 2 / 3 / 4), ("TFIDF.DOCNORM", 2 / 2, 2 / 7 / 4), ("BM25", bm25, bm25 / 4)):
            for query in ("red cat", "red|cat", "(red cat) -dog"):
                reply = ask(self.server, f"FT.SEARCH idx '{query}' SCORER {scorer} WITHSCORES NOCONTENT")
                self.assertEqual(reply[1::2], [b"near", b"far"])
                self.assertAlmostEqual(float(reply[2]), near, msg=scorer)
                self.assertAlmostEqual(float(reply[4]), far, msg=scorer)
        rows = ask(self.server, "FT.AGGREGATE idx fox SCORER TFIDF ADDSCORES")  # as redis-py sends it
        self.assertAlmostEqual(float(rows[1][1]), 2 * 2 / 3)

    def test_options_about_words_are_carried_out(self):
        ask(self.server, "FT.CREATE idx SCHEMA x TEXT v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2")
        ask(self.server, "FT.SYNUPDATE idx group run jog")
        for key, words in (("a", "run home"), ("b", "running far from home"), ("c", "jog"), ("d", "home run")):
            ask(self.server, f"HSET {key} x '{words}'")
        for rest, found in (("run", "abcd"), ("run EXPANDER SBSTEM", "abd"), ("run EXPANDER SYNONYM", "acd"),
                            ("'(run home | cat dog)=>{$slop: 0}'", "ad"), ("'(run home | cat)=>{$slop: 0; $inorder: true}'", "a"),
                            ("'the=>{$weight: 2} far'", "b")):
            self.assertEqual(b"".join(sorted(ask(self.server, f"FT.SEARCH idx {rest} NOCONTENT")[1:])).decode(), found, rest)
        for options, total in (("", 3), ("VERBATIM", 2), ("SLOP 0", 2), ("INORDER", 2), ("SLOP 0 INORDER", 1)):
            self.assertEqual(ask(self.server, f"FT.HYBRID idx SEARCH 'run home' VSIM @v a {options}")[1], total, options)
        late = ask(self.server, "FT.HYBRID idx SEARCH far YIELD_SCORE_AS s VSIM @v a SCORER DISMAX")
        self.assertEqual(late[3][0][-2:], [b"s", b"1"])

    def test_text_that_is_not_sortable_is_sorted_by_its_keys(self):
        ask(self.server, "FT.CREATE idx SCHEMA x AS plain TEXT x AS kept TEXT SORTABLE n NUMERIC")
        pipeline(self.server, [("HSET", f"d:{n}", "n", n, *(("x", f"{'aA'[n % 2]} {n * 7 % 1000}") if n % 9 else ())) for n in range(6000)])
        for rest in ("LIMIT 700 30", "DESC LIMIT 5300 99", "DESC"):
            plain, kept = (ask(self.server, f"FT.SEARCH idx @n>3 NOCONTENT WITHSORTKEYS SORTBY {name} {rest}") for name in ("plain", "kept"))
            self.assertEqual((plain, plain[0]), (kept, 5996), rest)

    def test_hostile_queries_are_refused_and_long_ones_time_out(self):
        ask(self.server, CREATE)
        pipeline(self.server, [("HSET", f"d:{n}", "x", f"all word{n}") for n in range(3000)])
        self.assertEqual(ask(self.server, "FT.SEARCH idx " + "|".join(f"word{n}" for n in range(1000)) + " LIMIT 0 0"), [1000])
        self.assertEqual(keys(self.server, "@x:(all " * 31 + "word7" + ")" * 31), ["d:7"])
        for query, error in (("b|" * 1000 + "b", "more than 1000 terms"), ("word " * 53_000, "search.query-string-bytes"),
                             ("(" * 5000, "nested too deeply"), ("-~" * 5000, "nested too deeply"), ("*o* " * 400, "more than 1000000 words")):
            self.assertIn(error, str(self.server.ask("FT.SEARCH", "idx", query)), query[:20])
        self.assertIn("timeout", str(self.server.ask("FT.SEARCH", "idx", "%%%word%%% " * 300, "TIMEOUT", 1)))


class FullTextAcrossLives(ReplicationCase):
    def test_scores_synonyms_and_suggestions_survive(self):
        queries = ("FT.SEARCH idx 'crimson | ca*' WITHSCORES NOCONTENT", "FT.SYNDUMP idx", "FT.SUGGET s re WITHSCORES WITHPAYLOADS",
                   "FT.SPELLCHECK idx rad TERMS INCLUDE words")
        for name, flags in (("snapshot", {"save": "3600 1"}), ("log", {"appendonly": "yes", "aof-use-rdb-preamble": "no"})):
            server, replica = self.serve(flags, name=name), self.serve()
            self.attach(replica, server.port)
            for line in (CREATE, "FT.SYNUPDATE idx g Red crimson", "FT.ALTER idx SCHEMA ADD z TEXT", "FT.SUGADD s red 0.1 PAYLOAD p",
                         "FT.DICTADD words rod", "FT.DICTADD words rid", "FT.DICTDEL words rod"):
                self.assertIn(ask(server, line), ("OK", 1), line)
            # Leaves a history that a rebuilt index does not have.
            pipeline(server, [*map(document, range(60)), *[("DEL", f"d:{n}") for n in range(0, 60, 3)], *map(document, range(0, 30, 6))])
            expected = [ask(server, line) for line in queries]
            self.assertEqual((expected[0][0], flat(expected[1]), flat(expected[3])), (45, "crimson g red g", "TERM rad 1 red 0 rid"))
            self.assert_same(server, replica)
            server.ask("BGREWRITEAOF" if name == "log" else "PING")
            wait_for(lambda at=server: at.info("persistence")["aof_rewrite_in_progress"] == "0", "the log is rewritten")
            server.stop()
            for other in (replica, self.serve(flags, name=name)):
                self.assertEqual([ask(other, line) for line in queries], expected)


class FullTextInACluster(ClusterCase):
    def test_every_node_scores_as_one_server_does(self):
        servers = [self.node() for _ in range(3)]
        self.create(servers, 0)
        alone = Server({})
        self.addCleanup(alone.stop)
        for group in (servers, [alone]):
            self.assertEqual([ask(group[0], CREATE), ask(group[-1], "FT.SYNUPDATE idx g river stream")], ["OK", "OK"])
            client = Client(group)
            self.addCleanup(client.close)
            for n in range(40):
                client.run(f"d:{n}", *document(n))
        for at, line in enumerate(("FT.SEARCH idx 'stream | @y:gr*' WITHSCORES EXPLAINSCORE LIMIT 2 5 RETURN 1 x HIGHLIGHT",
                                   "FT.SEARCH idx '\"blue cats\"' WITHSCORES SORTBY n NOCONTENT",
                                   "FT.AGGREGATE idx run ADDSCORES SORTBY 2 @__score DESC",
                                   "FT.AGGREGATE idx run ADDSCORES LIMIT 0 6",
                                   "FT.SPELLCHECK idx 'rad grean blu kats rivr red runing' DISTANCE 2",
                                   "FT.HYBRID idx SEARCH cat VSIM @v \x00 COMBINE LINEAR 0 LOAD 2 @n @__score")):
            expected = ask(alone, line)
            self.assertGreater(len(expected), 5, line)
            compared = 6 if "HYBRID" in line else None  # up to its time
            self.assertEqual(ask(servers[at % 3], line)[:compared], expected[:compared], line)


if __name__ == "__main__":
    unittest.main()
