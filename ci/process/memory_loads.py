"""Ordinary loads for a full cache. Each does a fixed amount of work, and raises Unserved for an error reply or a lost connection."""

import contextlib
import json
import random
import selectors
import socket
import time
from collections.abc import Callable, Iterable, Iterator, Sequence

from harness import HOST
from wire import encode

MB = 1 << 20
SILENCE_S = 60
END, ENDED = encode(["ECHO", "end-of-requests"]), b"end-of-requests\r\n"
# Only an error reply has a minus sign after a line end.
NOISE = random.Random(1).randbytes(4 * MB).replace(b"-", b" ")

Command = Sequence[object]
Load = Callable[[int, random.Random], None]


class Unserved(Exception):
    """The server refused a command, closed a connection or stopped answering."""


@contextlib.contextmanager
def connections(port: int, count: int) -> Iterator[list[socket.socket]]:
    with contextlib.ExitStack() as stack:
        try:
            yield [stack.enter_context(socket.create_connection((HOST, port), SILENCE_S)) for _ in range(count)]
        except OSError as why:
            raise Unserved(str(why)) from None


def exchange(requests: dict[socket.socket, bytes]) -> None:
    """Sends on all connections at once, and reads promptly until each has received ENDED."""
    unsent = {client: memoryview(request) for client, request in requests.items()}
    tails = dict.fromkeys(requests, b"\n")
    with selectors.DefaultSelector() as selector:
        for client, request in requests.items():
            client.setblocking(False)
            selector.register(client, selectors.EVENT_READ | (selectors.EVENT_WRITE if request else 0), client)
        while selector.get_map():
            ready = selector.select(SILENCE_S)
            if not ready:
                raise Unserved(f"no reply for {SILENCE_S} s")
            for key, events in ready:
                client = key.data
                if events & selectors.EVENT_WRITE:
                    with contextlib.suppress(BlockingIOError):
                        unsent[client] = unsent[client][client.send(unsent[client][:65536]):]
                    if not unsent[client]:
                        selector.modify(client, selectors.EVENT_READ, client)
                if events & selectors.EVENT_READ:
                    tails[client] = receive(client, tails[client])
                    if tails[client] == ENDED:
                        selector.unregister(client)


def receive(client: socket.socket, tail: bytes) -> bytes:
    """Returns the last bytes that have arrived."""
    piece = client.recv(MB // 4)
    if not piece:
        raise Unserved("disconnected")
    seen = tail + piece
    if (at := seen.find(b"\n-")) >= 0:
        raise Unserved(seen[at + 2:at + 160].split(b"\r")[0].decode(errors="replace"))
    return seen[-len(ENDED):]


def pipeline(port: int, commands: Iterable[Command]) -> None:
    with connections(port, 1) as (client,):
        batch = bytearray()
        for command in commands:
            batch += encode(command)
            if len(batch) > MB // 4:
                exchange({client: bytes(batch) + END})
                batch.clear()
        exchange({client: bytes(batch) + END})


def together(port: int, clients: int, commands: Iterable[Command], rounds: int = 1) -> None:
    request = b"".join(map(encode, commands)) + END
    with connections(port, clients) as sockets:
        for _ in range(rounds):
            exchange(dict.fromkeys(sockets, request))


def values(kind: str, size: int, total_bytes: int, prefix: str) -> Iterator[Command]:
    """Commands that create keys of one type, of about `size` bytes each."""
    step = max(100, size // 40)
    parts = [NOISE[at:at + step] for at in range(0, size, step)]
    pairs = [word for pair in enumerate(parts) for word in pair]
    forms: dict[str, Command] = {
        "string": ["SET", NOISE[:size]], "expiring": ["SET", NOISE[:size], "EX", 3], "hash": ["HSET", *pairs], "list": ["RPUSH", *parts],
        "set": ["SADD", *parts], "zset": ["ZADD", *pairs], "stream": ["XADD", "*", *pairs], "bitmap": ["SETBIT", size * 8, 1],
        "json": ["JSON.SET", "$", json.dumps([part[:step // 2].hex() for part in parts])], "bloom": ["BF.INSERT", "CAPACITY", size, "ITEMS", 1],
        "series": ["TS.ADD", "*", 1, "LABELS", "text", NOISE[:min(size, 4000) // 2].hex()]}
    name, *args = forms[kind]
    return ([name, f"{prefix}:{kind}:{number}", *args] for number in range(total_bytes // size))


CORE_KINDS = ("string", "expiring", "hash", "list", "set", "zset", "stream", "bitmap")
BURSTS = ((1500, 1000, 60), (200, 10_000, 50), (100, MB // 2, 3))  # subscribers, bytes, messages
SIZES = (1000, 3000, 10_000, 17_000, 50_000, 300_000, MB)


def writes(port: int, rng: random.Random) -> None:
    pipeline(port, values(rng.choice(CORE_KINDS), rng.choice(SIZES), 80 * MB, "new"))


def module_writes(port: int, rng: random.Random) -> None:
    pipeline(port, values(rng.choice(("json", "bloom", "series")), rng.choice(SIZES), 50 * MB, "new"))


def large_writes(port: int, rng: random.Random) -> None:
    size = rng.choice((100_000, 500_000, MB))
    command = next(values(rng.choice(("string", "hash")), size, size, "large"))
    together(port, min(80 * MB // size, 400), [command])


def transactions(port: int, rng: random.Random) -> None:
    together(port, rng.choice((20, 150)), [["MULTI"], *values("string", 10_000, 400_000, "queued"), ["EXEC"]])


def long_replies(port: int, rng: random.Random) -> None:
    kind, name, *args = rng.choice((("string", "GET"), ("hash", "HGETALL"), ("list", "LRANGE", "0", "-1"), ("set", "SMEMBERS"),
                                    ("zset", "ZRANGE", "0", "-1"), ("stream", "XRANGE", "-", "+")))
    size = rng.choice((200_000, MB))
    pipeline(port, values(kind, size, size, "read"))
    together(port, 60 * MB // size, [[name, f"read:{kind}:0", *args]], rounds=3)


def pipelined_reads(port: int, rng: random.Random) -> None:
    pipeline(port, [["SET", "page", NOISE[:8000]]])
    together(port, rng.choice((20, 200)), [["GET", "page"]] * 100, rounds=2)


def scripts(port: int, rng: random.Random) -> None:
    items = rng.choice((2000, 15_000))
    pipeline(port, [["SET", "catalog", json.dumps([{"id": n, "sku": f"{n:026}"} for n in range(items)])]])
    script = "return #cjson.decode(redis.call('GET', KEYS[1]) or '[]')"
    together(port, 32, [[rng.choice(("EVAL", "EVAL_RO")), script, 1, "catalog"]], rounds=2)


def messages(port: int, rng: random.Random) -> None:
    publish(port, *rng.choice(BURSTS), rng.choice(("plain", "script", "transaction")))


def publish(port: int, count: int, size: int, burst: int, form: str = "plain") -> None:
    message: Command = ["PUBLISH", "news", NOISE[:size]]
    forms: dict[str, list[Command]] = {"plain": [message], "script": [["EVAL", "return redis.call(unpack(ARGV))", 0, *message]],
                                       "transaction": [["MULTI"], message, ["EXEC"]]}
    with connections(port, count + 1) as (publisher, *subscribers):
        exchange(dict.fromkeys(subscribers, encode(["SUBSCRIBE", "news"]) + encode(["PING", ENDED[:-2]])))
        request = b"".join(map(encode, forms[form])) * burst + encode(["PUBLISH", "news", ENDED[:-2]]) + END
        exchange({publisher: request, **dict.fromkeys(subscribers, b"")})


def many_connections(port: int, rng: random.Random) -> None:
    first = rng.choice((b"", encode(["BLPOP", "nothing", 1]), encode(["HELLO", 3]) + encode(["CLIENT", "TRACKING", "ON"])))
    with connections(port, rng.choice((500, 3000))) as clients:
        exchange(dict.fromkeys(clients, first + encode(["GET", "nothing"]) + END))


def waiting_clients(port: int, rng: random.Random) -> None:
    """They all begin to wait at once: for replicas, during a pause, behind a script, or for room for their requests."""
    script = "local began = os.clock() while os.clock() - began < 1 do end"
    cases: list[tuple[Command, Command]] = [
        (["PING"], ["WAIT", 2, 1500]), (["CLIENT", "PAUSE", 1500, "WRITE"], ["SET", "awaited", NOISE[:rng.choice((10, 4000))]]),
        (["EVAL", script, 1, "awaited"], ["SET", "awaited", 1]), (["PING"], ["SET", "awaited", NOISE[:20_000]])]
    cause, command = rng.choice(cases)
    with connections(port, rng.choice((2000, 4000))) as (first, *clients):
        exchange(dict.fromkeys(clients, END))
        first.sendall(encode(cause))
        exchange({first: END, **dict.fromkeys(clients, encode(command) + END)})


def stalled_readers(port: int, rng: random.Random) -> None:
    """They may be disconnected. The other loads must not suffer."""
    pipeline(port, [["SET", "unread", NOISE[:8000]]])
    with connections(port, rng.choice((3, 40))) as clients:
        for client in clients:
            with contextlib.suppress(ConnectionError):
                client.sendall(encode(["GET", "unread"]) * 1500)
        time.sleep(3)


def searches(port: int, rng: random.Random) -> None:
    pipeline(port, (["HSET", f"doc:{n}", "tag", rng.randbytes(16).hex(), "n", n, "body", NOISE[:1000]] for n in range(20_000)))
    pipeline(port, [["FT.CREATE", "docs", "PREFIX", 1, "doc:", "SCHEMA", "tag", "TAG", "SORTABLE", "n", "NUMERIC"]])
    together(port, 16, [["FT.SEARCH", "docs", "*", "LIMIT", 0, 1000, "TIMEOUT", 50_000]], rounds=5)


CORE_LOADS: list[Load] = [large_writes, transactions, long_replies, pipelined_reads, scripts, messages, many_connections, stalled_readers,
                          waiting_clients]
# Valkey lacks their commands.
MODULE_LOADS: list[Load] = [module_writes, searches]
