"""The rows of ci/bench about full-text search, library against library on one thread: norn beside Lucene, Xapian and SQLite's FTS5.
All rank by BM25 with the same stop words, and all but FTS5 with Snowball's English stems. Every ratio is norn's cost over the other's.

A contestant reads a file with one document a line, and one with a kind of query and its words on each line. With `time` it prints
microseconds for each kind and for indexing a document. With `rank` it prints `best` and the ten best line numbers for each query.

text-speed:   short documents, drawn from the word pairs of WordNet's definitions (Princeton University).
text-quality: nDCG@10 on the test collections Cranfield, CISI and NPL, whose files must lie in build/data/collections:
              cran.all.1400, cran.qry, cranqrel; CISI.ALL, CISI.QRY, CISI.REL; doc-text, query-text, rlv-ass."""

import collections
import glob
import math
import os
import random
import re
import sqlite3
import statistics
import subprocess
import tempfile
import time
from collections.abc import Collection
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
COLLECTIONS = os.path.join(ROOT, "build", "data", "collections")
DOCUMENTS, QUICK_DOCUMENTS, QUERIES = 1_000_000, 100_000, 200
KINDS = ("word", "and", "or", "phrase", "prefix")
BYTES_TARGET, SPEED_TARGET = 4.0, 2.0
STOP_WORDS = frozenset("a an and are as at be but by for if in into is it no not of on or such that the their then there these they this "
                       "to was will with".split())
ROWS = ["text-speed", "text-quality"]

Words = list[str]
Judged = list[tuple[Words, set[int]]]  # queries with their relevant documents


def _words(text: str) -> Words:
    return re.findall(r"[a-z0-9]+", text.lower())


def _kept(words: Words) -> Words:
    return [word for word in words if word not in STOP_WORDS]


def _read(*path: str) -> str:
    with open(os.path.join(*path), encoding="latin-1") as file:
        return file.read()


def _drawn_documents(count: int, draw: random.Random) -> list[Words]:
    following: dict[str, Words] = collections.defaultdict(list)  # "" stands before and behind a definition
    for part in ("noun", "verb", "adj", "adv"):
        for definition in re.findall(r"\| (.*)", _read("/usr/share/wordnet", f"data.{part}")):
            words = _words(definition)
            for before, word in zip(["", *words], [*words, ""]):
                following[before].append(word)
    documents: list[Words] = []
    while len(documents) < count:
        words = [draw.choice(following[""])]
        while words[-1]:
            words.append(draw.choice(following[words[-1]]))
        if len(words) > 3:
            documents.append(words[:-1])
    return documents


def _drawn_queries(documents: list[Words], draw: random.Random) -> list[Words]:
    """Takes words from the documents, so that frequent ones are asked for most."""
    queries: list[Words] = []
    while len(queries) < QUERIES * len(KINDS):
        words, other = draw.choice(documents), _kept(draw.choice(documents))
        pairs = [list(pair) for pair in zip(words, words[1:]) if STOP_WORDS.isdisjoint(pair)]
        long_words = [word for word in other if len(word) >= 6]
        if pairs and long_words:
            first, second = draw.sample(_kept(words), 2)
            queries += [["word", first], ["and", first, second], ["or", first, draw.choice(other)], ["phrase", *draw.choice(pairs)],
                        ["prefix", draw.choice(long_words)[:3]]]
    return queries


def _smart_records(name: str) -> list[Words]:
    """Returns the title and the abstract of each record in the format of the SMART system."""
    records = re.split(r"^\.I .*$", _read(COLLECTIONS, name), flags=re.M)[1:]
    return [_words(" ".join(re.findall(r"^\.[TW]\s*$(.*?)(?=^\.[A-Z]\s*$|\Z)", record, re.M | re.S))) for record in records]


def _npl_records(name: str) -> list[Words]:
    """Returns the words of each record at its number, since some copies lack a few."""
    records = {int(words[0]): words[1:] for words in map(_words, _read(COLLECTIONS, name).split("/")) if words}
    return [records.get(number, []) for number in range(1, max(records) + 1)]


def _collection(name: str) -> tuple[list[Words], Judged]:
    relevant: dict[int, set[int]] = collections.defaultdict(set)
    if name == "npl":
        documents, queries, answers = map(_npl_records, ("doc-text", "query-text", "rlv-ass"))
        relevant.update({at: {int(number) - 1 for number in numbers} for at, numbers in enumerate(answers)})
    else:
        files = ("cran.all.1400", "cran.qry", "cranqrel") if name == "cranfield" else ("CISI.ALL", "CISI.QRY", "CISI.REL")
        documents, queries = _smart_records(files[0]), _smart_records(files[1])
        for query, document, grade, *_ in map(str.split, _read(COLLECTIONS, files[2]).splitlines()):
            if int(grade) >= 0:
                relevant[int(query) - 1].add(int(document) - 1)
    return documents, [(_kept(words), relevant[at]) for at, words in enumerate(queries) if relevant[at]]


def _ndcg(rankings: list[list[int]], judged: Judged) -> float:
    def gain(ranks: Collection[int]) -> float:
        return sum(1 / math.log2(2 + rank) for rank in ranks)

    return statistics.mean(gain([rank for rank, document in enumerate(best) if document in relevant]) / gain(range(min(10, len(relevant))))
                           for best, (_, relevant) in zip(rankings, judged, strict=True))


class _Contest:
    def __init__(self, norn: str, folder: str) -> None:
        self.files = [os.path.join(folder, name) for name in ("documents", "queries")]
        program = os.path.join(folder, "text_bench")
        flags = subprocess.run(["pkg-config", "--libs", "fmt", "absl_flat_hash_map", "absl_statusor", "absl_civil_time", "libcrypto",
                                "xapian-core"],
                               capture_output=True, text=True, check=True).stdout
        source = os.path.join(ROOT, "engine/search/text/text_bench.cc")
        subprocess.run(["g++", "-std=c++23", "-O2", "-DNORN_WITH_XAPIAN", "-I", ROOT, source,
                        "-L", os.path.dirname(os.path.abspath(norn)), "-lengine_search", "-lengine_base", "-lstemmer", "-ljemalloc",
                        *flags.split(), "-o", program], check=True)
        jars = ":".join(glob.glob("/usr/share/java/lucene-core-8*.jar") + glob.glob("/usr/share/java/lucene-analyzers-common-8*.jar"))
        subprocess.run(["javac", "-cp", jars, "-d", folder, os.path.join(ROOT, "ci", "benchmarks", "BenchLucene.java")], check=True)
        self.commands = {name: [program, name] for name in ("norn", "norn-counting", "xapian")}
        lucene = ["java", "-Xbatch", "-cp", f"{jars}:{folder}", "BenchLucene"]  # compiles at once, also on a busy machine
        self.commands.update({"lucene": [*lucene, "rounded"], "lucene-exact": [*lucene, "exact"]})

    def write(self, documents: list[Words], queries: list[Words]) -> None:
        for path, lines in zip(self.files, (documents, queries)):
            with open(path, "w", encoding="ascii") as file:
                file.writelines(" ".join(words) + "\n" for words in lines)

    def run(self, name: str, mode: str) -> list[Words]:
        done = subprocess.run([*self.commands[name], mode, *self.files], stdout=subprocess.PIPE, text=True, check=True)
        return [line.split() for line in done.stdout.splitlines()]


def _time_fts5(documents: list[Words], queries: list[Words]) -> dict[str, float]:
    database = sqlite3.connect(":memory:")
    database.execute("CREATE VIRTUAL TABLE t USING fts5(x, content='', tokenize='porter ascii')")
    database.executemany("INSERT INTO t(rowid, x) VALUES(?, ?)", enumerate(" ".join(_kept(words)) for words in documents))
    database.execute("INSERT INTO t(t) VALUES('optimize')")
    forms = {"word": '"{}"', "and": '"{}" "{}"', "or": '"{}" OR "{}"', "phrase": '"{} {}"', "prefix": '"{}"*'}
    figures = dict.fromkeys(KINDS, 0.0)
    for kind, *words in queries:
        began = time.process_time()
        database.execute("SELECT rowid FROM t WHERE t MATCH ? ORDER BY rank LIMIT 10", (forms[kind].format(*words),)).fetchall()
        figures[kind] += (time.process_time() - began) * 1e6 / QUERIES
    return figures


def _speed_rows(bench: Any, contest: _Contest) -> None:
    draw = random.Random(1)
    documents = _drawn_documents(QUICK_DOCUMENTS if bench.quick else DOCUMENTS, draw)
    queries = _drawn_queries(documents, draw)
    contest.write(documents, queries)
    figures = {name: {key: float(value) for key, value in contest.run(name, "time")} for name in contest.commands if name != "lucene-exact"}
    figures["fts5"] = _time_fts5(documents, queries)
    bench.say(f"text-speed: {figures}")
    own = figures["norn"]
    fastest = {kind: min(figures[peer][kind] for peer in ("lucene", "xapian", "fts5")) for kind in KINDS}
    for kind in KINDS:
        bench.add(f"text-{kind}", "us for the best 10 without a total, of the fastest peer's", {"norn": own[kind]}, fastest[kind], 1.0,
                  {name: some[kind] for name, some in figures.items()})
    bench.add("text-queries", "us, of the fastest peer's: geometric means", {"norn": statistics.geometric_mean(own[k] for k in KINDS)},
              statistics.geometric_mean(fastest.values()), 1 / SPEED_TARGET)
    bench.add("text-index", "us to index a document, of Lucene's", {"norn": own["index"]}, figures["lucene"]["index"], 1.0)
    bench.add("text-memory", "bytes of the text index for a word of the documents", {"norn": own["bytes"] / sum(map(len, documents))}, None,
              BYTES_TARGET, {"without_stop_words": own["bytes"] / own["words"]})


def _quality_rows(bench: Any, contest: _Contest) -> None:
    for name in ("cranfield", "cisi", "npl"):
        documents, judged = _collection(name)
        contest.write(documents, [["or", *words] for words, _ in judged])
        own, other, exact = (_ndcg([list(map(int, line[1:])) for line in contest.run(contestant, "rank") if line[0] == "best"], judged)
                             for contestant in ("norn", "lucene", "lucene-exact"))
        bench.add(f"text-{name}", "nDCG@10, of Lucene's", {"norn": own}, other, 1.0, {"lucene_with_exact_lengths": exact}, at_least=True)


def run(bench: Any, wanted: Collection[str]) -> None:
    if not set(ROWS) & set(wanted):
        return
    with tempfile.TemporaryDirectory(prefix="norn-bench-") as folder:
        contest = _Contest(bench.contestants["norn"], folder)
        if "text-quality" in wanted:
            _quality_rows(bench, contest)
        if "text-speed" in wanted:
            _speed_rows(bench, contest)
