"""The load of ci/durability, through redis-py's cluster client, and what it learned.

Each shard has one key, a bitmap. Write number n sets bit n, so a repeated write does no harm and one GET shows all that survived.
"""

import logging
import threading
import time
from typing import Any, Callable, Optional

from redis.cluster import ClusterNode, RedisCluster  # type: ignore[import]
from redis.exceptions import RedisClusterException, RedisError  # type: ignore[import]

from durability_hosts import PORT

WRITE_PAUSE_S, READ_PAUSE_S, TIMEOUT_S = 0.02, 0.05, 0.5
WAIT_MS = 300

logging.getLogger("redis.cluster").disabled = True  # it logs each redirect with a stack trace


class Client(RedisCluster):
    def __deepcopy__(self, _memo: Any) -> "Client":
        """redis-py 4.3 copies its connection settings, which refer to the client and its locks, after a node failed."""
        return self


def bit_offset(number: int) -> int:
    """Returns the offset for SETBIT at which bit `number` of bits_of() lies."""
    return number ^ 7


def bits_of(value: Optional[bytes]) -> int:
    return int.from_bytes(value or b"", "little")


class Ledger:
    """The writes of one key that were acknowledged, and those that a client saw, as bits."""

    def __init__(self, key: str) -> None:
        self.key = key
        self._lock = threading.Lock()
        self._acknowledged = self._seen = 0
        self.writes = self.stale_reads = 0
        self.written_at = time.monotonic()
        self.longest_gap_s = 0.0

    def note_write(self, number: int) -> None:
        with self._lock:
            self._acknowledged |= 1 << number
            self.writes += 1
            now = time.monotonic()
            self.longest_gap_s, self.written_at = max(self.longest_gap_s, now - self.written_at), now

    def read(self, get: Callable[[str], Optional[bytes]]) -> None:
        """Reads the key as a client. The read is stale if it lacks a write that was acknowledged before it began."""
        before = self._acknowledged
        found = bits_of(get(self.key))
        with self._lock:
            self._seen |= found
            self.stale_reads += bool(before & ~found)

    def audit(self, get: Callable[[str], Optional[bytes]]) -> tuple[int, int]:
        """Returns how many acknowledged writes are gone, and how many that a client saw. Each is counted once."""
        acknowledged, seen = self._acknowledged, self._seen
        found = bits_of(get(self.key))
        lost, vanished = acknowledged & ~found, seen & ~found
        with self._lock:
            self._acknowledged &= ~lost
            self._seen &= ~vanished
        return lost.bit_count(), vanished.bit_count()


class Load:
    """A writer and a reader for each ledger. waits: a write counts as acknowledged only if WAIT 1 confirms it."""

    def __init__(self, ips: list[str], ledgers: list[Ledger], waits: bool) -> None:
        self._ips, self._waits = ips, waits
        self._halt = threading.Event()
        self._threads = [threading.Thread(target=self._repeat, args=(step, ledger, pause_s), daemon=True) for ledger in ledgers
                         for step, pause_s in ((self._write, WRITE_PAUSE_S), (self._read, READ_PAUSE_S))]
        for thread in self._threads:
            thread.start()

    def stop(self) -> None:
        if not all(thread.is_alive() for thread in self._threads):
            raise SystemExit("durability: a client ended early")
        self._halt.set()
        for thread in self._threads:
            thread.join()

    def _repeat(self, step: Callable[[Any, Ledger, int], None], ledger: Ledger, pause_s: float) -> None:
        client = Client(startup_nodes=[ClusterNode(ip, PORT) for ip in self._ips], socket_timeout=TIMEOUT_S,
                        socket_connect_timeout=TIMEOUT_S, cluster_error_retry_attempts=1, dynamic_startup_nodes=False)
        number, failed = 0, False
        while not self._halt.wait(pause_s):
            number += 1
            try:
                if failed and self._waits:
                    client.exists(ledger.key)  # follows redirects, which a connection to one node does not
                step(client, ledger, number)
                failed = False
            except (RedisError, RedisClusterException, OSError):
                failed = True

    def _write(self, client: Any, ledger: Ledger, number: int) -> None:
        if self._waits:  # WAIT speaks of the connection that it is sent on
            both = client.get_redis_connection(client.get_node_from_key(ledger.key)).pipeline(transaction=False)
            if both.setbit(ledger.key, bit_offset(number), 1).wait(1, WAIT_MS).execute()[1] < 1:
                return
        else:
            client.setbit(ledger.key, bit_offset(number), 1)
        ledger.note_write(number)

    @staticmethod
    def _read(client: Any, ledger: Ledger, _number: int) -> None:
        ledger.read(client.get)
