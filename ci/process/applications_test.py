#!/usr/bin/env python3
"""Applications as people run them: job queues with retries and schedules, sessions with locks, a site's cache. All of them rely on scripts."""

import os
import subprocess
import sys
import threading
import unittest
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import redis
from harness import ServerCase, require_application, wait_for
from node_client_test import NODE, install_client

HERE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "applications")
LIMIT_S = 90
# Debian's, which has the packages.
PYTHON = "/usr/bin/python3" if os.path.exists("/usr/bin/python3") else sys.executable


class ApplicationCase(ServerCase):
    def setUp(self) -> None:
        require_application("Celery, RQ, Sidekiq, BullMQ, PHP and Django")
        super().setUp()

    def environment(self, **more: str) -> dict[str, str]:
        return {**os.environ, "NORN_PORT": str(self.server.port), "PYTHONPATH": HERE, "PYTHONWARNINGS": "ignore", **more}

    def ask(self, *argv: str, **more: str) -> str:
        done = subprocess.run(argv, capture_output=True, text=True, timeout=LIMIT_S, check=False, env=self.environment(**more),
                              cwd=self.server.folder, stdin=subprocess.DEVNULL)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout.strip()

    @contextmanager
    def worker(self, *argv: str, **more: str) -> Iterator[None]:
        log_path = os.path.join(self.server.folder, "worker.log")
        with open(log_path, "wb") as log:
            process = subprocess.Popen(argv, stdout=log, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL, cwd=self.server.folder,
                                       env=self.environment(**more))
            try:
                yield
            except BaseException:
                with open(log_path, encoding="utf-8", errors="replace") as said:
                    print(said.read()[-4000:])
                raise
            finally:
                process.terminate()
                try:
                    process.wait(20)
                except subprocess.TimeoutExpired:
                    process.kill()
                    process.wait()

    def run_sidekiq(self, **more: str) -> None:
        out = os.path.join(self.server.folder, "out")
        jobs = os.path.join(HERE, "sidekiq_jobs.rb")

        def done() -> bool:
            if not os.path.exists(out):
                return False
            with open(out, encoding="ascii") as lines:
                return sorted(lines) == ["again 2\n", "later 1\n", "now 1\n"]
        self.ask("ruby", jobs, OUT=out, **more)
        with self.worker("sidekiq", "-r", jobs, "-c", "2", OUT=out, **more):
            wait_for(done, "each job, done once", LIMIT_S)


class Applications(ApplicationCase):
    def test_celery_with_results_schedules_retries_and_chords(self) -> None:
        with self.worker(PYTHON, "-m", "celery", "-A", "celery_tasks", "worker", "--pool", "threads", "-c", "4"):
            self.assertEqual(self.ask(PYTHON, "-c", """
from celery import chord, group
from celery_tasks import add, third_time, total
wait = dict(timeout=60, interval=0.05)
print(add.delay(2, 3).get(**wait), add.apply_async((4, 5), countdown=1).get(**wait), third_time.delay().get(**wait),
      chord(group(add.s(i, i) for i in range(10)))(total.s()).get(**wait), (add.s(1, 2) | add.s(10)).delay().get(**wait))
"""), "5 9 2 90 13")

    def test_sidekiq_with_schedules_and_retries(self) -> None:
        self.run_sidekiq()

    def test_rq_with_schedules_and_retries(self) -> None:
        url = f"redis://127.0.0.1:{self.server.port}/3"
        with self.worker("rq", "worker", "--with-scheduler", "--url", url):
            self.assertEqual(self.ask(PYTHON, "-c", f"""
import datetime, operator, time
from redis import Redis
from rq import Queue, Retry
queue = Queue(connection=Redis.from_url("{url}"))
jobs = [queue.enqueue(operator.add, 2, 3), queue.enqueue_in(datetime.timedelta(seconds=1), operator.mul, 4, 5)]
bad = queue.enqueue(operator.truediv, 1, 0, retry=Retry(max=2))
deadline = time.monotonic() + 60
while not (all(job.is_finished for job in jobs) and bad.is_failed and bad.retries_left == 0) and time.monotonic() < deadline:
    time.sleep(0.05)
    bad.refresh()
print([job.result for job in jobs], bad.get_status(), bad.retries_left)
"""), "[5, 20] failed 0")

    def test_sessions_of_php_count_each_page(self) -> None:
        pages = [subprocess.Popen(["php", os.path.join(HERE, "session.php"), str(self.server.port), "visitor1"], stdout=subprocess.PIPE,
                                  text=True, stdin=subprocess.DEVNULL) for _ in range(8)]
        counts = [page.communicate(timeout=LIMIT_S)[0] for page in pages]
        self.assertEqual(sorted(counts), [str(i) for i in range(1, 9)])

    def test_the_cache_and_locks_of_a_django_site(self) -> None:
        self.assertEqual(self.ask(PYTHON, os.path.join(HERE, "django_cache.py"), str(self.server.port)), "ok")

    def test_bullmq_with_delays_retries_priorities_and_flows(self) -> None:
        install_client()
        self.assertEqual(self.ask("node", os.path.join(NODE, "queues.js"), str(self.server.port)), "ok")


class JobsBesideACache(ApplicationCase):
    """The server is full, and a cache keeps evicting, while the jobs run."""

    FLAGS = {"maxmemory": "16mb", "key-groups": "cache:* 0 evict bull:* 0 noeviction db=1 0 noeviction"}

    @contextmanager
    def flood(self) -> Iterator[None]:
        is_over = threading.Event()

        def evicted(client: redis.Redis) -> int:
            return int(client.info("stats")["evicted_keys"])

        def write(client: redis.Redis) -> None:
            while not is_over.wait(0.005):
                client.mset({f"cache:{uuid.uuid4()}": b"x" * 4000 for _ in range(25)})
        with redis.Redis(port=self.server.port) as client, ThreadPoolExecutor(1) as pool:
            before = evicted(client)
            writer = pool.submit(write, client)
            try:
                wait_for(lambda: evicted(client) > before, "a full cache", LIMIT_S)
                yield
            finally:
                is_over.set()
            writer.result()

    def test_sidekiq_does_each_job_and_does_not_warn(self) -> None:
        with self.flood():
            self.run_sidekiq(NORN_DB="1")
        with open(os.path.join(self.server.folder, "worker.log"), encoding="utf-8") as log:
            self.assertNotRegex(log.read(), "(?i)evict")

    def test_bullmq_does_each_job_and_does_not_warn(self) -> None:
        install_client()
        with self.flood():
            done = subprocess.run(["node", os.path.join(NODE, "queues.js"), str(self.server.port)], capture_output=True, text=True,
                                  timeout=LIMIT_S, check=False)
        self.assertEqual((done.stdout, done.stderr), ("ok\n", ""))


if __name__ == "__main__":
    unittest.main()
