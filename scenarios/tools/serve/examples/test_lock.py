"""An ordinary test of redis-py's lock. It passes, and `pytest --norn-sweep test_lock.py` finds where it does not."""

import pytest
from pytest_norn import Norn  # type: ignore[import]


@pytest.mark.norn(kind="single")
def test_a_free_lock_is_acquired(norn: Norn) -> None:
    lock = norn.client().lock("invoice:7", timeout=30)
    assert lock.acquire(blocking=False)
    lock.release()
