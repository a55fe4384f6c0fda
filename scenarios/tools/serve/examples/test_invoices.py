"""An ordinary suite for the server at $REDIS_URL. It passes, and a sweep finds where it does not."""

import os
import unittest
import uuid

import redis  # type: ignore[import]
from redis.backoff import ConstantBackoff  # type: ignore[import]
from redis.retry import Retry  # type: ignore[import]


class Invoices(unittest.TestCase):
    def setUp(self) -> None:
        self.db = redis.Redis.from_url(os.environ["REDIS_URL"], db=9, socket_timeout=1, retry=Retry(ConstantBackoff(0.05), 100),
                                       retry_on_error=[redis.ConnectionError, redis.TimeoutError])
        self.db.flushdb()

    def acquire(self, lock: str, worker: str) -> bool:
        """Safe to repeat: a worker recognises its own lock."""
        return self.db.set(lock, worker, nx=True, get=True, ex=60) in (None, worker.encode())

    def test_one_worker_gets_the_lock(self) -> None:
        lock = f"lock:{uuid.uuid4()}"
        self.assertTrue(self.acquire(lock, "a"))
        self.assertFalse(self.acquire(lock, "b"), "the lock has two holders")

    def test_the_first_invoice_has_number_one(self) -> None:
        self.assertEqual(self.db.incr("invoices"), 1)
