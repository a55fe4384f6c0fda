"""Writes of every type that a server knows, and all that it holds, read by ordinary commands: to compare servers of different kinds."""

import hashlib
import operator
import os
import subprocess
import time
from typing import Any, Callable, Iterable, Optional

from harness import NORN, Server, wait_for
from wire import ErrorReply, Wire, encode

PIPELINE = 100
FAR_S = 100_000
# Of streams: what each server builds or counts in its own way, and when it last saw a consumer.
OWN_FIELDS = ("radix-tree-keys", "radix-tree-nodes", "seen-time", "active-time")
# Before 7.0 an expiry is known by what is left of it.
SLACK_MS = 1500

LIBRARY = "#!lua name=shelf\nredis.register_function('put', function(keys, args) return redis.call('SET', keys[1], args[1]) end)"
SCRIPT = "redis.call('SET', KEYS[1], ARGV[1]) redis.call('RPUSH', KEYS[2], ARGV[1], redis.call('TIME')[1]) return 1"

# What drawn commands seldom do. A server refuses what it does not know.
CHOSEN: list[tuple[Any, ...]] = [
    ("SET", "long", "na" * 50_000),
    ("SET", "bytes", bytes(range(256)) * 40, "EX", FAR_S),
    *[("SET", f"number:{n}", n) for n in (0, -1, 127, -129, 32768, -(1 << 31), 1 << 31, (1 << 63) - 1)],
    *[("RPUSH", "long list", *[f"{n}:{'x' * (n % 70)}" for n in range(first, first + 100)]) for first in range(0, 1500, 100)],
    ("RPUSH", "list of large ones", "a" * 9000, "b", bytes(9000), -5, 1 << 40),
    ("SADD", "small numbers", 1, 2, 300), ("SADD", "large numbers", 1, 1 << 20, -(1 << 40)), ("SADD", "words", "a", "b", 7),
    ("SADD", "large set", *range(1000), "x"),
    ("ZADD", "scores", "-inf", "a", "1.1", "b", "0.30000000000000004", "c", "inf", "d", "1e300", "e", "17", "f"),
    *[("ZADD", "large zset", *[word for n in range(first, first + 50) for word in (n / 7, f"m{n}")]) for first in range(0, 400, 50)],
    *[("HSET", "large hash", f"f{n}", "v" * n) for n in range(200)],
    *[("PFADD", "sparse", f"e{n}") for n in range(50)], *[("PFADD", "dense", *range(n, n + 500)) for n in range(0, 5000, 500)],
    ("PFMERGE", "merged", "sparse", "dense"),
    *[("XADD", "events", f"{n}-1", "kind", "a", "number", n) for n in range(1, 300)], ("XDEL", "events", "5-1", "299-1"),
    ("XGROUP", "CREATE", "events", "workers", "0"), ("XREADGROUP", "GROUP", "workers", "ann", "COUNT", "20", "STREAMS", "events", ">"),
    ("XREADGROUP", "GROUP", "workers", "bob", "COUNT", "3", "STREAMS", "events", ">"), ("XACK", "events", "workers", "1-1", "2-1"),
    ("XCLAIM", "events", "workers", "bob", "0", "3-1"), ("XTRIM", "events", "MAXLEN", "~", "250"),
    ("XGROUP", "CREATE", "no events", "idle", "$", "MKSTREAM"), ("XGROUP", "CREATECONSUMER", "no events", "idle", "eve"),
    ("EVAL", SCRIPT, "2", "by script", "list of scripts", "1"), ("SCRIPT", "LOAD", SCRIPT),
    *[("EVALSHA", hashlib.sha1(SCRIPT.encode()).hexdigest(), "2", "by script", "list of scripts", n) for n in range(3)],
    ("FUNCTION", "LOAD", "REPLACE", LIBRARY), ("FCALL", "put", "1", "by function", "1"),
    ("SET", "soon gone", "v", "PX", "30"), ("EXPIRE", "words", FAR_S), ("PEXPIREAT", "scores", 4_000_000_000_000),
    ("MULTI",), ("INCR", "counted"), ("LPUSH", "queue", "a"), ("EXEC",), ("PUBLISH", "channel", "message"),
    ("SELECT", "3"), ("MSET", "a", "1", "b", "2"), ("MOVE", "b", "0"), ("SELECT", "0"), ("SWAPDB", "3", "4"),
]

# Deadlines of single fields, as Valkey 9 and Redis 7.4 know them.
TIMED_FIELDS: list[tuple[Any, ...]] = [
    ("HSET", "timed", "a", "1", "b", "2", "c", "3"), ("HEXPIRE", "timed", FAR_S, "FIELDS", "2", "a", "b"),
    ("HPEXPIREAT", "timed", 4_000_000_000_000, "FIELDS", "1", "b"), ("HPERSIST", "timed", "FIELDS", "1", "a"),
    ("HSETEX", "timed", "PX", "30", "FIELDS", "1", "gone", "4"),
    *[("HSET", "large timed", f"f{n}", "v" * n) for n in range(200)],
    *[("HEXPIRE", "large timed", FAR_S + n, "FIELDS", "1", f"f{n}") for n in range(0, 200, 3)],
    ("HSETEX", "set with them", "EX", FAR_S, "FIELDS", "2", "f", "v", "g", "w"), ("HSETEX", "set with them", "FIELDS", "1", "f", "x"),
    ("HGETEX", "set with them", "EX", FAR_S + 9, "FIELDS", "1", "f"), ("HGETDEL", "set with them", "FIELDS", "1", "g"),
]


def send(wire: Wire, commands: Iterable[Iterable[Any]]) -> int:
    """Whatever is answered; how many were not refused."""
    commands, done = list(commands), 0
    for start in range(0, len(commands), PIPELINE):
        part = commands[start:start + PIPELINE]
        wire.send(b"".join(encode(list(words)) for words in part))
        done += sum(not wire.read_raw().startswith(b"-") for _ in part)
    return done


def drawn(seed: int, count: int, without: str = "redis-8") -> list[list[str]]:
    """Writes of every type, drawn by norn-sim; none that waits: before 7.0 the shortest times were for ever. Nor one by which a consumer
    reads its own entries again, which is counted where replicas do not hear of it."""
    program = os.environ.get("NORN_SIM", os.path.join(os.path.dirname(NORN), "norn-sim"))
    text = subprocess.run([program, "lines", "--writes", "--long-lives", "--without", without, "--seed", str(seed), "--count", str(count)],
                          check=True, capture_output=True, text=True).stdout
    lines = (line.split("\t", 1)[1].split(" ") for line in text.splitlines())
    return [words for words in lines if not words[0].startswith(("BL", "BR", "BZ"))
            and (words[0] != "XREADGROUP" or ">" in words[words.index("STREAMS"):])]


def knows(server: Server, *words: str) -> bool:
    """Whether it has the command (its subcommand is not looked at)."""
    return server.ask("COMMAND", "INFO", words[0]) != [None]


def timed(words: Iterable[Any]) -> bool:
    """Whether the command gives deadlines to fields."""
    return list(words)[0] in ("HEXPIRE", "HPEXPIRE", "HEXPIREAT", "HPEXPIREAT", "HSETEX", "HGETEX")


def _plain(value: Any) -> Any:
    """Maps without what each server has in its own way. Replicas do not hear of a consumer that found nothing."""
    if isinstance(value, dict):
        if b"consumers" in value:
            value = {**value, b"consumers": [consumer for consumer in value[b"consumers"] if consumer[b"pel-count"]]}
        return {name: _plain(inner) for name, inner in value.items() if name.decode() not in OWN_FIELDS}
    return [_plain(inner) for inner in value] if isinstance(value, list) else value


def _value(wire: Wire, kind: str, key: bytes, timed: bool) -> Any:
    if kind == "hash":
        fields = wire.run("HGETALL", key)
        deadlines = wire.run("HPEXPIRETIME", key, "FIELDS", len(fields), *fields) if timed and fields else [-1] * len(fields)
        return {name: (value, deadline) for (name, value), deadline in zip(fields.items(), deadlines)}
    if kind == "set":
        return sorted(wire.run("SMEMBERS", key))
    if kind == "stream":
        return wire.run("XRANGE", key, "-", "+"), _plain(wire.run("XINFO", "STREAM", key, "FULL", "COUNT", "0"))
    reads = {"string": ("GET",), "list": ("LRANGE", "0", "-1"), "zset": ("ZRANGE", "0", "-1", "WITHSCORES")}
    command, *rest = reads[kind]
    return wire.run(command, key, *rest)


def held(server: Server) -> dict[Any, Any]:
    """{(database, key): (type, value, unix ms of its expiry or -1)}; beside them {"functions": their code}."""
    found: dict[Any, Any] = {}
    timed = knows(server, "HPEXPIRETIME")
    with server.wire(60) as wire:
        wire.run("HELLO", "3")
        wire.run("READONLY")  # in a cluster replicas refer to their primary without it
        for index in sorted(int(name[2:]) for name in server.info("keyspace")):
            wire.run("SELECT", index)
            for key in wire.run("KEYS", "*"):
                kind = wire.run("TYPE", key)
                if kind == "none":
                    continue
                expiry = wire.run("PEXPIRETIME", key)
                if isinstance(expiry, ErrorReply):  # before 7.0
                    left = wire.run("PTTL", key)
                    expiry = left if left < 0 else left + time.time() * 1000
                found[index, key] = (kind, _value(wire, kind, key, timed), expiry)
        libraries = wire.run("FUNCTION", "LIST", "WITHCODE")
        if not isinstance(libraries, ErrorReply):
            found["functions"] = sorted(library[b"library_code"] for library in libraries)
    return found


def same(ours: Any, theirs: Any) -> bool:
    """Fields of a map that only one of them has are of a newer server. None: it does not know (7.0 tells replicas no `entries-read`)."""
    if ours is None or theirs is None:
        return True
    if isinstance(ours, dict) and isinstance(theirs, dict):
        return all(same(ours[name], theirs[name]) for name in ours.keys() & theirs.keys())
    if isinstance(ours, (list, tuple)) and isinstance(theirs, (list, tuple)):
        return len(ours) == len(theirs) and all(map(same, ours, theirs))
    return bool(ours == theirs)


def difference(mine: dict[Any, Any], other: dict[Any, Any], slack_ms: float = 0) -> Optional[str]:
    """Between two that held() returned: the first key that differs, for people."""
    for place in sorted(mine.keys() | other.keys(), key=str):
        if place == "functions" and (place not in mine or place not in other):
            continue  # one server has none
        if place not in mine or place not in other:
            return f"only one has {place}: {str(mine.get(place) or other.get(place))[:300]}"
        left, right = mine[place], other[place]
        if place == "functions":
            alike = left == right
        else:
            value = same if left[0] == "stream" else operator.eq
            alike = left[0] == right[0] and abs(left[2] - right[2]) <= slack_ms and value(left[1], right[1])
        if not alike:
            return f"{place}: {str(left)[:600]} and {str(right)[:600]}"
    return None


def assert_holds(server: Server, wanted: Callable[[], dict[Any, Any]], slack_ms: float = 0) -> None:
    """It holds what is wanted, which is not little, within a few seconds."""
    def settled() -> bool:
        return difference(held(server), wanted(), slack_ms) is None
    try:
        wait_for(settled, "equal data", 5)
    except AssertionError:
        found = difference(held(server), wanted(), slack_ms)
        assert found is None, found
    assert len(wanted()) > 20, "hardly any data"


def assert_same(ours: Server, theirs: Server) -> None:
    """Both hold the same data."""
    exact = knows(ours, "PEXPIRETIME") and knows(theirs, "PEXPIRETIME")
    assert_holds(ours, lambda: held(theirs), 0 if exact else SLACK_MS)
