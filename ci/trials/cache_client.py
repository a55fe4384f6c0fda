"""An application beside the loads of ci/memory. It measures how many of its writes complete, and how many of its reads miss."""

import dataclasses
import itertools
import random
import time

from memory_loads import END, NOISE, connections, exchange
from wire import Wire, encode

WINDOW_S, PERIOD_S, WRITES_PER_PERIOD = 5, 0.05, 100
WRITES_OFFERED = round(WINDOW_S / PERIOD_S) * WRITES_PER_PERIOD
PAGES, READS, PAGE_BYTES = 20_000, 20_000, 500
# The part of the control's writes that norn must complete, and the multiple of its misses that norn may have.
WRITES_MIN, MISSES_MAX = 0.8, 1.1


@dataclasses.dataclass(frozen=True)
class Service:
    writes: int
    misses: int

    def shortfalls(self, control: "Service") -> dict[str, str]:
        found = {}
        if self.writes < WRITES_MIN * control.writes:
            found["writes completed"] = f"{self.writes}, and the control {control.writes}"
        if self.misses > MISSES_MAX * control.misses:
            found["reads missed"] = f"{self.misses}, and the control {control.misses}"
        return found


def count_writes(port: int) -> int:
    """Sends small writes at a steady rate, and returns how many were answered in time. A writer that has waited does not catch up."""
    writes = (encode(["INCR", f"requests:{number % 20_000}"]) for number in itertools.count())
    done, end = 0, time.monotonic() + WINDOW_S
    with connections(port, 1) as (client,):
        while done < WRITES_OFFERED:
            sent = time.monotonic()
            exchange({client: b"".join(itertools.islice(writes, WRITES_PER_PERIOD)) + END})
            if time.monotonic() > end:
                break
            done += WRITES_PER_PERIOD
            time.sleep(max(0.0, sent + PERIOD_S - time.monotonic()))
    return done


def page_batches(visit: int) -> list[list[int]]:
    """Returns the pages that one visit reads, by Zipf's law with an exponent of 0.99."""
    pages = random.Random(visit).choices(range(PAGES), [(rank + 1) ** -0.99 for rank in range(PAGES)], k=READS)
    return [pages[at:at + 100] for at in range(0, READS, 100)]


def count_misses(wire: Wire, visit: int) -> int:
    """Reads pages, and stores each one that is missing."""
    misses = 0
    for batch in page_batches(visit):
        missing = [page for page, value in zip(batch, wire.run("MGET", *(f"page:{page}" for page in batch)), strict=True) if value is None]
        misses += len(missing)
        if missing:
            wire.run("MSET", *(arg for page in missing for arg in (f"page:{page}", NOISE[:PAGE_BYTES])))
    return misses


def best_service() -> Service:
    """Returns what a server achieves that never waits or evicts a page, at the second of two visits."""
    stored, misses = {page for batch in page_batches(1) for page in batch}, 0
    for batch in page_batches(2):
        misses += sum(page not in stored for page in batch)
        stored.update(batch)
    return Service(WRITES_OFFERED, misses)
