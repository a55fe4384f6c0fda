"""Clients that write all the time through one address, and the record of what was acknowledged."""

import dataclasses
import itertools
import threading
import time
from collections.abc import Callable
from typing import Any

from control_plane import in_background, until
from wire import ErrorReply, Wire, WireError

_WRITERS = 2
_WRITE_PAUSE_S = 0.04
_WRITE_TIMEOUT_S = 3  # after which a client takes its pod for dead, and connects again
_BULK_TIMEOUT_S = 30
_BATCH_KEYS = 200


class Client:
    """A connection that is made again after any failure."""

    def __init__(self, connect: Callable[[float], Wire], timeout_s: float = _BULK_TIMEOUT_S) -> None:
        self._connect, self._timeout_s = connect, timeout_s
        self._wire: Wire | None = None
        self.last_error = ""

    def attempt(self, *args: object) -> list[Any]:
        """Returns the reply in a list; an empty one after an error."""
        try:
            self._wire = self._wire or self._connect(self._timeout_s)
            reply = self._wire.run(*args)
            if not isinstance(reply, ErrorReply):
                return [reply]
            self.last_error = str(reply)
        except (OSError, WireError) as error:
            self.last_error = repr(error)
        self.close()
        return []

    def insist(self, *args: object) -> Any:
        try:
            return until(lambda: self.attempt(*args), f"a reply to {args[0]}")[0]
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.last_error}") from None

    def close(self) -> None:
        if self._wire is not None:
            self._wire.close()
        self._wire = None


@dataclasses.dataclass
class Figures:
    writes: int = 0
    retries: int = 0
    longest_wait_s: float = 0


def _value(key: str, size: int) -> bytes:
    return (key.encode() * (size // len(key) + 1))[:size]


class Ledger:
    def __init__(self, connect: Callable[[float], Wire]) -> None:
        self._connect = connect
        self._bulk = Client(connect)
        self._sizes: dict[str, int] = {}  # of each acknowledged key's value
        self._ballast: list[str] = []
        self._figures = Figures()
        self._next = [0] * _WRITERS  # the number of the key that each is writing
        self._lock = threading.Lock()
        self._ended = False
        for writer in range(_WRITERS):
            in_background(self._write, writer)

    def end(self) -> None:
        self._ended = True
        self._bulk.close()

    def await_writes(self, count: int = 2) -> None:
        """Returns when each writer has had that many more acknowledged."""
        before = list(self._next)
        until(lambda: all(now >= then + count for now, then in zip(self._next, before)), "writes are acknowledged", 0.05)

    def take_figures(self) -> Figures:
        with self._lock:
            figures, self._figures = self._figures, Figures()
        return figures

    def add_ballast(self, size: int) -> None:
        value_bytes, keys_at_once = 8000, 50
        for _ in range(size // (value_bytes * keys_at_once)):
            keys = [f"ballast:{{{len(self._ballast)}}}{number}" for number in range(keys_at_once)]
            self._bulk.insist("MSET", *(word for key in keys for word in (key, _value(key, value_bytes))))
            self._ballast += keys
            with self._lock:
                self._sizes.update(dict.fromkeys(keys, value_bytes))

    def drop_ballast(self) -> None:
        while keys := self._ballast[-_BATCH_KEYS:]:
            self._bulk.insist("DEL", *keys)
            with self._lock:
                for key in keys:
                    del self._sizes[key]
            del self._ballast[-_BATCH_KEYS:]

    def lost(self) -> list[str]:
        """Returns the acknowledged keys that do not have their values."""
        with self._lock:
            sizes = dict(self._sizes)
        keys, lost = list(sizes), []
        self._bulk.close()  # its pod may be gone
        for first in range(0, len(keys), _BATCH_KEYS):
            batch = keys[first:first + _BATCH_KEYS]
            lost += [key for key, value in zip(batch, self._bulk.insist("MGET", *batch), strict=True) if value != _value(key, sizes[key])]
        return lost

    def accept_losses(self) -> int:
        """Takes the lost keys off the record, and returns how many there were."""
        lost = set(self.lost())
        with self._lock:
            for key in lost:
                del self._sizes[key]
        self._ballast = [key for key in self._ballast if key not in lost]
        return len(lost)

    def notices_a_loss(self) -> bool:
        """Deletes an acknowledged key behind the record's back, and looks for it."""
        key = "writer0:0"
        self._bulk.insist("DEL", key)
        noticed = self.lost() == [key]
        self._bulk.insist("SET", key, _value(key, self._sizes[key]))
        return noticed

    def _write(self, writer: int) -> None:
        client = Client(self._connect, _WRITE_TIMEOUT_S)
        for number in itertools.count():
            key, began, retries = f"writer{writer}:{number}", time.monotonic(), 0
            while not self._ended and client.attempt("SET", key, _value(key, 32)) != ["OK"]:
                retries += 1
                time.sleep(_WRITE_PAUSE_S)
            if self._ended:
                client.close()
                return
            with self._lock:
                self._sizes[key] = 32
                self._next[writer] = number + 1
                self._figures.writes += 1
                self._figures.retries += retries
                self._figures.longest_wait_s = max(self._figures.longest_wait_s, time.monotonic() - began)
            time.sleep(_WRITE_PAUSE_S)
