"""What the samples of testdata/releases hold. stored_samples.py writes this, and stored_releases_test.py expects it.

The samples are never written again, so a row must not change. Add a row with the release that is first to write it.
"""

import dataclasses
import re
import struct
from collections.abc import Callable, Iterable
from typing import Any

from harness import free_port

FAR_MS = 4_000_000_000_000  # in 2096
LIBRARY = "#!lua name=lib\nredis.register_function('seven', function() return 7 end)"
INDEX = "FT.CREATE idx PREFIX 1 doc: SCHEMA text TEXT n NUMERIC v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"
DOCUMENTS = 20  # for each tag
# Keys with the first tag of a pair are in the base of an AOF, and those with the second in its tail. Each pair is of one shard of three.
TAGS = (("{b}", "{f}"), ("{c}", "{g}"), ("{a}", "{d}"))
# The directories of the clusters' nodes, each primary first.
SHARDS = (("cluster/a0", "cluster/a1"), ("cluster/b0", "cluster/b1"), ("cluster/c0", "cluster/c1", "cluster/c2"))
ELASTIC = ("elastic/primary", "elastic/replica", "elastic/witness")
SOURCE = ("source/primary", "source/replica")  # the shard that the standbys follow
STANDBY_SHARD, STANDBY_SERVER = "standby/shard", "standby/server"
AOF, SNAPSHOT = {"appendonly": "yes"}, {"save": "3600 1"}
DEFAULTS = {"save": "3600 1 300 100 60 10000"}  # undoes the `save ""` of the fixtures
PASSWORD = "the-password-of-the-source"
KEY_GROUPS = "shop:* 8mb noeviction cache:* 4mb evict"
_MANY = " ".join(f"m{n}" for n in range(200))

Ask = Callable[..., Any]


@dataclasses.dataclass(frozen=True)
class Row:
    """In a command, @ stands for the hash tag."""
    since: str
    writes: list[str]
    replies: dict[str, object]


ROWS = (
    Row("0.1.0", ["SET @string text", "SET @number -12345", f"SET @long {'abc' * 100}", f"SET @timed 1 PXAT {FAR_MS}"],
        {"MGET @string @number @long": [b"text", b"-12345", b"abc" * 100], "PEXPIRETIME @timed": FAR_MS, "PEXPIRETIME @string": -1}),
    Row("0.1.0", ["RPUSH @list a 2 c", f"RPUSH @list:large {_MANY}"],
        {"LRANGE @list 0 -1": [b"a", b"2", b"c"], "LRANGE @list:large 0 -1": _MANY.encode().split()}),
    Row("0.1.0", ["SADD @set a b", "SADD @set:numbers 1 70000", f"SADD @set:large {_MANY}"],
        {"SORT @set ALPHA": [b"a", b"b"], "SORT @set:numbers": [b"1", b"70000"], "SORT @set:large ALPHA": sorted(_MANY.encode().split())}),
    Row("0.1.0", ["ZADD @zset 1.5 a -inf b", "ZADD @zset:large " + " ".join(f"{n} m{n}" for n in range(200))],
        {"ZRANGE @zset 0 -1 WITHSCORES": [b"b", b"-inf", b"a", b"1.5"], "ZRANGE @zset:large 0 -1": _MANY.encode().split()}),
    Row("0.1.0", ["HSET @hash f 1 g two", f"HSET @hash:large f {'x' * 100}", "HSET @hash:timed f 1 g 2", f"HPEXPIREAT @hash:timed {FAR_MS} FIELDS 1 f"],
        {"HMGET @hash f g": [b"1", b"two"], "HGET @hash:large f": b"x" * 100, "HPEXPIRETIME @hash:timed FIELDS 2 f g": [FAR_MS, -1]}),
    Row("0.1.0", ["XADD @stream 1-1 f a", "XADD @stream 2-1 f b", "XDEL @stream 1-1", "XGROUP CREATE @stream g 0",
                  "XREADGROUP GROUP g c STREAMS @stream >", "PFADD @distinct a b c"],
        {"XRANGE @stream - +": [[b"2-1", [b"f", b"b"]]], "XPENDING @stream g": [1, b"2-1", b"2-1", [[b"c", b"1"]]], "PFCOUNT @distinct": 3}),
    Row("0.2.0", ['JSON.SET @json $ {"a":[1,2.5,null],"b":"c"}', "BF.ADD @bloom a", "CF.ADD @cuckoo a", "CMS.INITBYDIM @sketch 20 2",
                  "CMS.INCRBY @sketch a 5", "TOPK.RESERVE @top 2", "TOPK.ADD @top a a b", "TDIGEST.CREATE @digest", "TDIGEST.ADD @digest 1 2 3"],
        {"JSON.GET @json": b'{"a":[1,2.5,null],"b":"c"}', "BF.MEXISTS @bloom a b": [1, 0], "CF.MEXISTS @cuckoo a b": [1, 0],
         "CMS.QUERY @sketch a": [5], "TOPK.LIST @top": [b"a", b"b"], "TDIGEST.RANK @digest 0 9": [-1, 3]}),
    Row("0.3.0", ["TS.CREATE @series LABELS room hall", "TS.CREATE @sums", "TS.CREATERULE @series @sums AGGREGATION sum 10",
                  "TS.MADD @series 1 1.5 @series 2 2 @series 11 4"],
        {"TS.RANGE @series - +": [[1, "1.5"], [2, "2"], [11, "4"]], "TS.RANGE @sums - + LATEST": [[0, "3.5"], [10, "4"]]}),
    # A producer's messages expire by the times in their ids. The last reply shows that the message is remembered, and adds no entry.
    Row("0.4.0", [f"XADD @produced {FAR_MS}-1 f a", "XADD @produced IDMP p m * f b", "XGROUP CREATE @produced g 0",
                  "XREADGROUP GROUP g c STREAMS @produced >", f"XNACK @produced g FAIL IDS 1 {FAR_MS}-1"],
        {"XPENDING @produced g": [2, b"%d-1" % FAR_MS, b"%d-2" % FAR_MS, [[b"c", b"1"]]], "XADD @produced IDMP p m * f b": b"%d-2" % FAR_MS}),
)


def is_since(release: str, first: str) -> bool:
    return [int(part) for part in release.split(".")] >= [int(part) for part in first.split(".")]


def node_options(release: str, name: str) -> dict[str, str]:
    """Returns the options with which that release ran the node of that directory."""
    if name == "follower":
        return {**SNAPSHOT, "cluster-single-shard": "yes"}
    if name == STANDBY_SERVER:
        return {**DEFAULTS, "primaryauth": PASSWORD}
    if name == STANDBY_SHARD:
        return {**DEFAULTS, "primaryauth": PASSWORD, "cluster-single-shard": "yes"}
    if name in SOURCE:
        return {**DEFAULTS, "primaryauth": PASSWORD, "cluster-single-shard": "yes", "requirepass": PASSWORD, "endpoint-port": str(free_port())}
    options = {"cluster-secret": "the-secret-of-these-samples"} if is_since(release, "0.4.0") else {}
    if name in ELASTIC:
        return {**options, **AOF, "elastic-shards": "1..1", "maxmemory": "64mb", "elastic-grow-busy": "100"}
    options |= {"cluster-allow-replica-migration": "no", **(SNAPSHOT if name in (*SHARDS[1], "cluster/c1") else AOF)}
    if name in SHARDS[2] and is_since(release, "0.3.0"):
        options |= {"target-sync-replicas": "2", "appendfsync": "always" if name == "cluster/c0" else "everysec"}
    if is_since(release, "0.4.0"):
        options["endpoint-port"] = str(free_port())
    return options


def streaming_standbys(info: dict[str, str]) -> list[str]:
    """Returns the sorted ids of the standbys that a primary's INFO lists as streaming."""
    listed = [dict(part.split("=") for part in line.split(",")) for name, line in info.items() if re.fullmatch(r"standby\d+", name)]
    return sorted(standby["id"] for standby in listed if standby["state"] == "streaming")


def _vector(number: int) -> bytes:
    return struct.pack("<2f", number, 0)


def writes(release: str, tag: str) -> list[list[Any]]:
    commands: list[list[Any]] = [line.replace("@", tag).split() for row in ROWS if is_since(release, row.since) for line in row.writes]
    return commands + [["HSET", f"doc:{tag}{n}", "text", f"word{n}", "n", n, "v", _vector(n)] for n in range(DOCUMENTS)]


def wrong_keys(ask: Ask, release: str, tags: Iterable[str]) -> list[str]:
    """Describes each reply that is not as that release has stored it."""
    expected = {line.replace("@", tag): reply for tag in tags for row in ROWS if is_since(release, row.since)
                for line, reply in row.replies.items()}
    return [f"{line}: {reply!r}" for line in expected if (reply := ask(*line.split())) != expected[line]]


def wrong_definitions(ask: Ask, release: str, tags: Iterable[str]) -> list[str]:
    """The same for the function library and the index. `tags` are those of the whole cluster."""
    wrong = []
    if is_since(release, "0.2.0") and (reply := ask("FCALL", "seven", 0)) != 7:
        wrong.append(f"FCALL: {reply!r}")
    if is_since(release, "0.3.0"):
        keys = sorted(f"doc:{tag}7".encode() for tag in tags)
        nearest = [f"*=>[KNN {len(keys)} @v $q EF_RUNTIME 200]", "PARAMS", 2, "q", _vector(7)]
        queries: list[list[object]] = [["word7"], ["@n:[7 7]"], nearest]
        for query in queries:
            reply = ask("FT.SEARCH", "idx", *query, "NOCONTENT", "DIALECT", 2)
            if not isinstance(reply, list) or sorted(reply[1:]) != keys:
                wrong.append(f"FT.SEARCH {query[0]}: {reply!r}")
    return wrong
