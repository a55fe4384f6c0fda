"""A shop that charges twice after a failover, and its fix. `pytest --runxfail` shows how the first is caught."""

from collections.abc import Callable
from typing import Any

import pytest
from pytest_norn import Norn  # type: ignore[import]
from test_checkout import patiently

CHARGE_ONCE = """
if redis.call('SET', KEYS[2], 'paid', 'NX') then redis.call('DECRBY', KEYS[1], ARGV[1]) end
return redis.call('GET', KEYS[1])
"""


def charge(shop: Any, account: str, _order: str, cents: int) -> None:
    """Wrong: after a lost reply the caller cannot know that this has run, and repeats it."""
    shop.decrby(f"{{{account}}}:balance", cents)


def charge_once(shop: Any, account: str, order: str, cents: int) -> None:
    """Right: the order's mark and the charge are one write, so a repetition changes nothing."""
    shop.eval(CHARGE_ONCE, 2, f"{{{account}}}:balance", f"{{{account}}}:paid:{order}", cents)


@pytest.mark.parametrize("pay", [pytest.param(charge, marks=pytest.mark.xfail(raises=AssertionError, strict=True)), charge_once])
def test_an_order_is_charged_once(norn: Norn, pay: Callable[[Any, str, str, int], None]) -> None:
    norn.client().set("{7}:balance", 1000)
    # The charge runs and reaches the replica; the primary dies before the shop has its reply.
    norn.order("on write *:balance drop-reply then wait settled then kill this")
    patiently(norn, lambda shop: pay(shop, "7", "order-1", 300))
    norn.check_writes()
    assert norn.client().get("{7}:balance") == "700"
