"""A short session with a norn-server that was built or packed in another way: it uses each library once, and restarts from its files."""

import contextlib
import socket
import subprocess
import time
from collections.abc import Iterator, Sequence
from typing import Any, TextIO

import redis  # type: ignore[import]

PATIENCE_S = 300  # for anything; only a failure takes that long

Session = Sequence[tuple[tuple[str, ...], Any]]  # commands, each with its reply
WRITES: Session = (
    (("SET", "greeting", "hello"), "OK"),
    (("INCRBYFLOAT", "price", "10.5"), "10.5"),
    (("EVAL", "return redis.call('RPUSH', KEYS[1], 'a', redis.sha1hex(''):sub(1, 8))", "1", "list"), 2),
    (("JSON.SET", "document", "$", '{"a":[1,2]}'), "OK"),
    (("FT.CREATE", "texts", "PREFIX", "1", "text:", "SCHEMA", "body", "TEXT"), "OK"),
    (("HSET", "text:1", "body", "running servers"), 1),
    (("FT.SEARCH", "texts", "runs", "NOCONTENT"), [1, "text:1"]),
    (("TS.ADD", "series", "1000", "7"), 1000),
    (("SAVE",), "OK"))
READS: Session = (
    (("GET", "greeting"), "hello"),
    (("BITCOUNT", "greeting"), 21),
    (("LRANGE", "list", "0", "-1"), ["a", "da39a3ee"]),
    (("JSON.GET", "document", "$.a[1]"), "[2]"),
    (("TS.GET", "series"), [1000, "7"]),
    (("DBSIZE",), 6))


@contextlib.contextmanager
def _serving(command: Sequence[str], log: TextIO) -> Iterator[Any]:
    """Yields a client of a new server, and shuts that down. Raises RuntimeError if it does not start or end well."""
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
    client = redis.Redis("127.0.0.1", port, socket_timeout=PATIENCE_S, decode_responses=True)
    client.response_callbacks.clear()
    log.flush()
    with subprocess.Popen([*command, "--bind", "127.0.0.1", "--port", str(port), "--threads", "2", "--appendonly", "yes"],
                          stdin=subprocess.DEVNULL, stdout=log, stderr=log) as server:
        try:
            end = time.monotonic() + PATIENCE_S
            while not _answers(client):
                if server.poll() is not None or time.monotonic() > end:
                    raise RuntimeError(f"the server does not start (exit status {server.poll()})")
                time.sleep(0.05)
            yield client
            client.shutdown()
            if server.wait(PATIENCE_S) != 0:
                raise RuntimeError(f"the server ends with exit status {server.returncode}")
        finally:
            server.kill()


def _answers(client: Any) -> bool:
    try:
        return bool(client.dbsize() >= 0)
    except redis.ConnectionError:  # also while it loads
        return False


def problems(command: Sequence[str], log: TextIO) -> list[str]:
    """`command` starts the server in an empty directory, and takes further flags. Its output goes to `log`."""
    found = []
    try:
        for session in ((*WRITES, *READS), READS):
            with _serving(command, log) as client:
                found += [f"{' '.join(words)}: {reply!r} instead of {wanted!r}" for words, wanted in session
                          if (reply := client.execute_command(*words)) != wanted]
    except (RuntimeError, redis.RedisError, subprocess.TimeoutExpired) as error:
        found.append(str(error))
    return found
