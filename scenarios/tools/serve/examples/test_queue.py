"""An ordinary test of RQ. It passes, and `pytest --norn-sweep test_queue.py` finds where it does not."""

import pytest
from pytest_norn import Norn  # type: ignore[import]
from rq import Queue  # type: ignore[import]


@pytest.mark.norn(kind="single")
def test_a_job_reaches_a_worker(norn: Norn) -> None:
    connection = norn.client(decode_responses=False)
    queue = Queue(connection=connection)
    job = queue.enqueue("math.sqrt", 16)
    taken = Queue.dequeue_any([queue], None, connection=connection)  # as a worker does
    assert taken is not None, "the job is in no queue"
    assert taken[0].id == job.id
