"""Tasks of the Celery test; the worker imports this module. NORN_PORT: the server that is broker and result back end,
or NORN_SENTINEL_PORTS: the Sentinels that name it."""

import os

from celery import Celery

SENTINELS = [f"sentinel://127.0.0.1:{port}" for port in os.environ.get("NORN_SENTINEL_PORTS", "").split()]
URLS = SENTINELS or [f"redis://127.0.0.1:{os.environ['NORN_PORT']}"]
app = Celery("tasks", broker=";".join(url + "/0" for url in URLS), backend=";".join(url + "/1" for url in URLS))
if SENTINELS:
    app.conf.broker_transport_options = app.conf.result_backend_transport_options = {"master_name": "mymaster"}
app.conf.broker_connection_retry_on_startup = True


@app.task
def add(one: int, other: int) -> int:
    return one + other


@app.task
def total(numbers: list[int]) -> int:
    return sum(numbers)


@app.task(bind=True, max_retries=3)
def third_time(self) -> int:  # type: ignore[no-untyped-def]
    """Fails twice and is tried again a moment later."""
    if self.request.retries < 2:
        raise self.retry(countdown=0.2)
    return int(self.request.retries)
