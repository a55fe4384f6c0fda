"""The rows of ci/bench about vector search, at equal recall@10 with M 16 and EF_CONSTRUCTION 200: norn's graph beside hnswlib and FAISS,
library against library, and the same queries over RESP. Every ratio is norn's cost over the other's, so lower is better.

Data: Fashion-MNIST (Xiao, Rasul and Vollgraf, 2017; MIT), 784 dimensions, L2; and GloVe (word_vectors.py), cosine."""

import array
import gzip
import importlib
import os
import select
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Collection, Iterator
from contextlib import closing, contextmanager
from itertools import cycle, islice
from typing import Any

import word_vectors
from bench_server import HOST, Server
from wire import encode

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
IMAGES = "/usr/share/datasets/fashion-mnist/train-images-idx3-ubyte.gz"
VECTORS, QUICK_VECTORS, QUERIES, TOP = 59_500, 10_000, 500, 10
SPEED_TARGETS = {"95": 1.3, "99": 1.3, "99.9": 1.2}  # queries a second, of the peer's
BUILD_TARGET, MEMORY_TARGET, FILTER_TARGET, RESP_TARGET, LATENCY_TARGET = 0.8, 0.7, 2.0, 0.85, 2.0
CLIENTS, PIPELINE, GETS, TURNS = 50, 25, 2000, 5
REPLY_LINES = 2 + 2 * TOP
ROWS = ["search-fashion", "search-glove"]


def _vectors(row: str, count: int) -> list[bytes]:
    if row == "search-glove":  # in an order that mixes frequent and rare words
        words = list(word_vectors.read(count).values())
        return [array.array("f", word_vectors.normalized(words[i * 7919 % count])).tobytes() for i in range(count)]
    with gzip.open(IMAGES) as file:
        file.read(16)
        return [array.array("f", list(file.read(784))).tobytes() for _ in range(count)]


def _build_program(norn: str, folder: str) -> str:
    program, libraries = os.path.join(folder, "vector_index_bench"), os.path.dirname(os.path.abspath(norn))
    flags = subprocess.run(["pkg-config", "--libs", "fmt", "absl_flat_hash_map", "absl_statusor", "libcrypto"], capture_output=True,
                           text=True, check=True).stdout
    subprocess.run(["g++", "-std=c++23", "-O2", "-march=native", "-I", ROOT, os.path.join(ROOT, "engine/search/vectors/vector_index_bench.cc"),
                    "-L", libraries, "-lengine_search", "-lengine_base", "-lstemmer", *flags.split(), "-o", program], check=True)
    return program


def _faiss(vectors: list[bytes]) -> dict[str, float]:
    """Returns microseconds a query by recall. Normalized vectors have the same order by L2 as by cosine."""
    faiss, numpy = importlib.import_module("faiss"), importlib.import_module("numpy")
    faiss.omp_set_num_threads(1)
    data = numpy.frombuffer(b"".join(vectors), dtype="float32").reshape(len(vectors), -1)
    exact, index = faiss.IndexFlatL2(data.shape[1]), faiss.IndexHNSWFlat(data.shape[1], 16)
    index.hnsw.efConstruction, index.hnsw.efSearch = 200, TOP
    for one in (exact, index):
        one.add(data[QUERIES:])
    truth = exact.search(data[:QUERIES], TOP)[1]
    figures: dict[str, float] = {}
    while len(figures) < len(SPEED_TARGETS):
        began = time.process_time()
        found = index.search(data[:QUERIES], TOP)[1]
        spent_us = (time.process_time() - began) * 1e6 / QUERIES
        recall = 100 * sum(len(set(a) & set(b)) for a, b in zip(found, truth)) / (QUERIES * TOP)
        for wanted in SPEED_TARGETS:
            if recall >= float(wanted) or index.hnsw.efSearch > 2000:
                figures.setdefault(wanted, spent_us)
        index.hnsw.efSearch += index.hnsw.efSearch // 8
    return figures


def _library_rows(bench: Any, row: str, figures: dict[str, float], faiss_us: dict[str, float]) -> None:
    def add(name: str, unit: str, own: float, other: float, target: float) -> None:
        bench.add(f"{row}-{name}", unit, {"norn": own}, other, target)

    for recall, target in SPEED_TARGETS.items():
        own = figures[f"norn-{recall}"]
        add(f"{recall}-hnswlib", f"us a query at {recall}% recall, of hnswlib's", own, figures[f"hnswlib-{recall}"], 1 / target)
        add(f"{recall}-faiss", f"us a query at {recall}% recall, of FAISS's", own, faiss_us[recall], 1 / target)
    add("build", "s to build, of hnswlib's", figures["norn-build"], figures["hnswlib-build"], BUILD_TARGET)
    add("memory", "bytes that the index adds to a key, of hnswlib's", figures["norn-bytes"], figures["hnswlib-bytes"], MEMORY_TARGET)
    for one_in in (2, 20, 1000):
        add(f"filter-{one_in}", f"us a query that 1 in {one_in} passes, of one without a filter", figures[f"norn-filter-{one_in}"],
            figures["norn-99"], FILTER_TARGET)
    add("replaced", "% recall when fresh, of that after half of the vectors were replaced", figures["recall-fresh"],
        figures["recall-replaced"], 1.01)


class _Clients:
    """Connections that each keep `pipeline` queries under way. They parse no reply, so that one process keeps a server busy."""

    def __init__(self, server: Any, queries: list[bytes], count: int, pipeline: int = 1) -> None:
        self.answered = 0
        self._queries, self._pipeline = cycle(queries), pipeline
        self._poll = select.epoll()
        self._sockets: dict[int, socket.socket] = {}
        self._lines_due: dict[int, int] = {}
        for _ in range(count):
            client = socket.create_connection((HOST, server.port))
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._sockets[client.fileno()] = client
            self._poll.register(client, select.EPOLLIN)
            self._ask(client.fileno())

    def _ask(self, fd: int) -> None:
        self._lines_due[fd] = self._pipeline * REPLY_LINES
        self._sockets[fd].sendall(b"".join(islice(self._queries, self._pipeline)))

    def serve(self, wait_s: float, again: bool = True) -> None:
        """Reads what has come, and sends the next queries."""
        ready = self._poll.poll(wait_s)
        if wait_s > 0 and not ready:
            raise SystemExit("bench: FT.SEARCH did not find 10 documents")
        for fd, _ in ready:
            replies = self._sockets[fd].recv(1 << 16)
            if not replies or b"-" in replies:
                raise SystemExit(f"bench: FT.SEARCH failed: {replies[:200]!r}")
            self._lines_due[fd] -= replies.count(b"\n")
            if self._lines_due[fd] == 0:
                self.answered += self._pipeline
                if again:
                    self._ask(fd)

    def close(self) -> None:
        while any(self._lines_due.values()):
            self.serve(10, again=False)
        for client in self._sockets.values():
            client.close()
        self._poll.close()


@contextmanager
def _filled_server(bench: Any, vectors: list[bytes], metric: str, cores: set[int]) -> Iterator[Any]:
    with Server(bench.contestants["norn"], "norn", cores, threads=len(cores)) as server:
        server.ask("FT.CREATE", "idx", "SCHEMA", "v", "VECTOR", "HNSW", 6, "TYPE", "FLOAT32", "DIM", len(vectors[0]) // 4,
                   "DISTANCE_METRIC", metric)
        server.feed((encode(("HSET", f"d:{i}", "v", vector)), 1) for i, vector in enumerate(vectors[QUERIES:]))
        yield server


def _query_cpu_us(server: Any, queries: list[bytes], count: int, pipeline: int) -> float:
    before = server.cpu_ns()
    with closing(_Clients(server, queries, count, pipeline)) as clients:
        while clients.answered < 8 * QUERIES:
            clients.serve(10)
    return float(server.cpu_ns() - before) / 1000 / clients.answered


def _get_p99_us(server: Any, queries: list[bytes], count: int) -> float:
    spans = []
    with server.connect() as wire, closing(_Clients(server, queries, count)) as clients:
        for _ in range(GETS):
            clients.serve(0)
            began = time.perf_counter()
            wire.raw("GET", "key")
            spans.append(time.perf_counter() - began)
    return sorted(spans)[GETS * 99 // 100] * 1e6


def _server_rows(bench: Any, row: str, vectors: list[bytes], metric: str, figures: dict[str, float]) -> None:
    def add(name: str, unit: str, pairs: list[tuple[float, float]], target: float) -> None:
        own, other = map(statistics.median, zip(*pairs))
        bench.add(f"{row}-{name}", unit, {"norn": own}, other, target)

    search = f"*=>[KNN {TOP} @v $q EF_RUNTIME {figures['norn-99-ef']:.0f}]"
    queries = [encode(("FT.SEARCH", "idx", search, "NOCONTENT", "PARAMS", 2, "q", query)) for query in vectors[:QUERIES]]
    with _filled_server(bench, vectors, metric, {0, 1}) as server:
        pairs = [(_query_cpu_us(server, queries, CLIENTS, 1), _query_cpu_us(server, queries, 2, PIPELINE)) for _ in range(TURNS)]
    unit = f"us of CPU a query at 99%, {CLIENTS} clients, 2 threads"
    add("resp", f"{unit}, of the same in pipelines of {PIPELINE}", pairs, 1 / RESP_TARGET)
    add("resp-library", f"{unit}, of the library's", [(own, figures["norn-99"]) for own, _ in pairs], 1 / RESP_TARGET)
    # The server and the clients have a core each, or the figure would be that of the kernel's scheduler.
    with _filled_server(bench, vectors, metric, {0}) as server:
        cores = os.sched_getaffinity(0)
        os.sched_setaffinity(0, {1})
        try:
            pairs = [(_get_p99_us(server, queries, CLIENTS - 1), _get_p99_us(server, queries, 0)) for _ in range(TURNS)]
        finally:
            os.sched_setaffinity(0, cores)
    add("get-p99", f"us of GET's p99 while {CLIENTS - 1} clients saturate its thread with queries, of GET alone", pairs, LATENCY_TARGET)


def run(bench: Any, wanted: Collection[str]) -> None:
    rows = [row for row in ROWS if row in wanted]
    if not rows:
        return
    with tempfile.TemporaryDirectory(prefix="norn-bench-") as folder:
        program = _build_program(bench.contestants["norn"], folder)
        for row in rows:
            vectors = _vectors(row, QUERIES + (QUICK_VECTORS if bench.quick else VECTORS))
            metric = "cosine" if row == "search-glove" else "l2"
            done = subprocess.run([program, str(len(vectors[0]) // 4), metric], input=b"".join(vectors), capture_output=True, check=True)
            figures = {name: float(value) for name, value in map(str.split, done.stdout.decode().splitlines())}
            bench.say(f"{row}: {figures}")
            _library_rows(bench, row, figures, _faiss(vectors))
            _server_rows(bench, row, vectors, metric, figures)
