"""The job of ci/workers for Celery and RQ. As a program: `worker_jobs.py LIBRARY COUNT` enqueues so many. PORT is the server's, and
each job appends its number to the file DONE."""

import os
import sys
import time

from celery import Celery
from redis import Redis  # type: ignore[import]
from rq import Queue

URL = f"redis://127.0.0.1:{os.environ['PORT']}"
app = Celery("jobs", broker=URL)
app.conf.update(task_acks_late=True, worker_prefetch_multiplier=1, broker_transport_options={"visibility_timeout": 5})


def note(number: int) -> None:
    time.sleep(0.1)
    with open(os.environ["DONE"], "a", encoding="ascii") as done:
        done.write(f"{number}\n")


task = app.task(note, name="note")

if __name__ == "__main__":
    queue = Queue(connection=Redis.from_url(URL))
    for job in range(int(sys.argv[2])):
        if sys.argv[1] == "celery":
            task.delay(job)
        else:
            queue.enqueue("worker_jobs.note", job)
