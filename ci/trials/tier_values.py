"""The values of tier_soak.py. Each follows from its key's number and its version, so a check needs no copy of the data."""

import dataclasses
import json
import random
from collections.abc import Callable

Command = list[object]

_NOISE = random.Random(1).randbytes(1 << 21)
_ITEMS = 600  # above the limits of the packed forms


@dataclasses.dataclass(frozen=True)
class Value:
    create: list[Command]  # where the key does not exist
    update: list[Command]  # from the version before
    read: Command
    reply: object


def _noise(number: int, size: int) -> bytes:
    at = number * 7919 % (1 << 20)
    return _NOISE[at:at + size]


def _string(key: str, body: bytes, stamp: bytes) -> Value:
    return Value([["SET", key, stamp + body]], [["SETRANGE", key, 0, stamp]], ["GET", key], stamp + body)


def _short_string(key: str, number: int, stamp: bytes) -> Value:
    return _string(key, _noise(number, 120 + number % 130), stamp)


def _long_string(key: str, number: int, stamp: bytes) -> Value:
    return _string(key, _noise(number, 1000 + number * 31 % 15_000), stamp)


def _huge_string(key: str, number: int, stamp: bytes) -> Value:
    return _string(key, _noise(number, 100_000 + number * 4099 % 900_000), stamp)


def _compressible_string(key: str, number: int, stamp: bytes) -> Value:
    text = stamp + _noise(number, 1000) * 8
    return Value([["SET", key, text]], [["SET", key, text]], ["GET", key], text)


def _hash(key: str, fields: dict[bytes, bytes], stamp: bytes) -> Value:
    fields = {**fields, b"stamp": stamp}
    return Value([["HSET", key, *(word for field in fields.items() for word in field)]], [["HSET", key, "stamp", stamp]],
                 ["HMGET", key, *fields], list(fields.values()))


def _packed_hash(key: str, number: int, stamp: bytes) -> Value:
    return _hash(key, {b"f%d" % field: _noise(number + field, 50) for field in range(10)}, stamp)


def _table_hash(key: str, number: int, stamp: bytes) -> Value:
    return _hash(key, {b"f%d" % field: _noise(number + field, 200) for field in range(40)}, stamp)


def _hash_with_ttl(key: str, number: int, stamp: bytes) -> Value:
    value = _packed_hash(key, number, stamp)
    return dataclasses.replace(value, create=[*value.create, ["HEXPIRE", key, 10_000_000, "FIELDS", 1, "f0"]])


def _set(key: str, number: int, stamp: bytes) -> Value:
    members = [b"m%d" % (number + item) for item in range(_ITEMS)]
    previous = b"%08d" % (int(stamp) - 1)
    return Value([["SADD", key, stamp, *members]], [["SREM", key, previous], ["SADD", key, stamp]],
                 ["SORT_RO", key, "ALPHA"], [stamp, *sorted(members)])


def _list(key: str, number: int, stamp: bytes) -> Value:
    items = [stamp, *(b"order %d of the customer %d is paid %s" % (item, number, b"." * 100) for item in range(_ITEMS))]
    return Value([["RPUSH", key, *items]], [["LSET", key, 0, stamp]], ["LRANGE", key, 0, -1], items)


def _sorted_set(key: str, number: int, stamp: bytes) -> Value:
    members = [b"m%d" % (number + item) for item in range(_ITEMS)]
    return Value([["ZADD", key, -1, stamp, *(word for pair in enumerate(members) for word in pair)]],
                 [["ZPOPMIN", key], ["ZADD", key, -1, stamp]], ["ZRANGE", key, 0, -1], [stamp, *members])


def _stream(key: str, number: int, stamp: bytes) -> Value:
    last = int(stamp) + 20
    entries = [(b"%d-0" % entry, _noise(number + entry, 300)) for entry in range(last - 19, last + 1)]
    adds: list[Command] = [["XADD", key, "MAXLEN", 20, entry, "f", text] for entry, text in entries]
    return Value(adds, adds[-1:], ["XRANGE", key, "-", "+"], [[entry, [b"f", text]] for entry, text in entries])


def _document(key: str, number: int, stamp: bytes) -> Value:
    items = [{"product_id": number + item, "quantity_available": item % 50, "is_discontinued": False} for item in range(300)]
    text = json.dumps({"stamp": stamp.decode(), "items": items}, separators=(",", ":")).encode()
    return Value([["JSON.SET", key, "$", text]], [["JSON.SET", key, "$.stamp", b'"%s"' % stamp]], ["JSON.GET", key], text)


# How many of 400 keys have each kind.
_WEIGHTS: dict[Callable[[str, int, bytes], Value], int] = {
    _short_string: 100, _long_string: 160, _huge_string: 1, _compressible_string: 30, _packed_hash: 40, _table_hash: 20, _hash_with_ttl: 10,
    _set: 8, _list: 3, _sorted_set: 8, _stream: 8, _document: 12}
_KINDS = [kind for kind, weight in _WEIGHTS.items() for _ in range(weight)]


def key_of(number: int) -> str:
    return f"{_KINDS[number % len(_KINDS)].__name__[1:]}:{number}"


def value_of(number: int, version: int) -> Value:
    return _KINDS[number % len(_KINDS)](key_of(number), number, b"%08d" % version)
