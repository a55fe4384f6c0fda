"""Measures servers in short alternating turns, so that a change in the machine's speed affects all of them alike."""

import math
import time
from collections.abc import Callable, Mapping, Sequence
from typing import TypeVar

T = TypeVar("T")


def alternate(turns: Mapping[str, Callable[[], T]], count: int, warm_up_s: float) -> dict[str, list[T]]:
    """Returns `count` results for each name. Every other round runs in reverse order. The rounds of the warm-up are not counted."""
    warm_at = time.monotonic() + warm_up_s
    while time.monotonic() < warm_at:
        for turn in turns.values():
            turn()
    results: dict[str, list[T]] = {name: [] for name in turns}
    for number in range(count):
        for name in list(turns)[::-1 if number % 2 else 1]:
            results[name].append(turns[name]())
    return results


def percentile(values: Sequence[float], percent: int) -> float:
    """Returns the smallest value that at least `percent` percent of the values do not exceed."""
    return sorted(values)[math.ceil(len(values) * percent / 100) - 1]
