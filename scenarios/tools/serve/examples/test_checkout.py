"""My application survives a failover during checkout."""

import time
from collections.abc import Callable
from typing import TypeVar

import redis  # type: ignore[import]
from pytest_norn import Norn  # type: ignore[import]
from redis.cluster import RedisCluster  # type: ignore[import]
from redis.exceptions import RedisClusterException  # type: ignore[import]

T = TypeVar("T")


def patiently(norn: Norn, call: Callable[[RedisCluster], T], limit_s: float = 20) -> T:
    """The same call again, with a new client, until another node answers."""
    deadline = time.monotonic() + limit_s
    while True:
        try:
            return call(norn.client())
        except (redis.RedisError, RedisClusterException):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.02)


def check_out(shop: RedisCluster, customer: str) -> dict[str, str]:
    """Makes an order of a cart, once, however often it is called."""
    cart, order = f"{{{customer}}}:cart", f"{{{customer}}}:order"
    if shop.exists(cart):
        shop.rename(cart, order)
    return dict(shop.hgetall(order))


def test_checkout_survives_a_failover(norn: Norn) -> None:
    shop = norn.client()
    shop.hset("{ann}:cart", mapping={"book": 2, "pen": 1})
    norn.order("wait settled")  # the replica has it too
    norn.order("kill key:{ann}")
    assert patiently(norn, lambda again: check_out(again, "ann")) == {"book": "2", "pen": "1"}


def test_checkout_waits_for_a_slow_network(norn: Norn) -> None:
    shop = norn.client()
    shop.hset("{bob}:cart", mapping={"book": 1})
    norn.order("slow 50ms for 500ms")
    assert check_out(shop, "bob") == {"book": "1"}


def test_cart_is_gone_after_a_day(norn: Norn) -> None:
    shop = norn.client()
    shop.hset("{eve}:cart", mapping={"book": 1})
    shop.expire("{eve}:cart", 24 * 3600)
    norn.order("jump 1439m")
    assert shop.exists("{eve}:cart") == 1
    norn.order("jump 2m")
    assert shop.exists("{eve}:cart") == 0
