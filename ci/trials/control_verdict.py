"""Decides whether norn did worse than Valkey, for `ci/durability --control`.

The age of lost data is a position in the plan and not a time, so a slow machine does not change it. Each `write` step makes a numbered
batch of writes, which is at least a second old at the next fault. Any other write was acknowledged near a fault or during one, and
counts as newer than all batches.
"""

from typing import NamedTuple, Optional, Sequence

RUNS = 6  # of a trial whose first run was worse
WORSE_RUNS_MIN = 4


class Outcome(NamedTuple):
    """One run of a plan on one server."""

    lost: int = 0  # acknowledged writes
    oldest_lost_batch: Optional[int] = None  # from 1
    down: bool = False  # the shard did not recover, so its losses are unknown
    two_writers: bool = False  # the shard has ended with two primaries; likewise
    late: int = 0  # writes that a primary acknowledged although they were sent after another node had acknowledged one

    def __str__(self) -> str:
        if self.two_writers:
            return "has two primaries"
        if self.down:
            return "stays down"
        return f"lost {self.lost}" + (f" back to batch {self.oldest_lost_batch}" if self.oldest_lost_batch else "") + (
            f", {self.late} beside another writer" if self.late else "")


class Pair(NamedTuple):
    norn: Outcome
    valkey: Outcome


def count_losses(acknowledged: set[bytes], batches: Sequence[set[bytes]], kept: set[bytes]) -> Outcome:
    return Outcome(len(acknowledged - kept), next((number for number, batch in enumerate(batches, 1) if batch - kept), None))


def is_worse(norn: Outcome, valkey: Outcome) -> bool:
    if norn.late > 0:
        return True
    if norn.two_writers or valkey.two_writers:
        return not valkey.two_writers
    if valkey.down:
        return False
    if norn.down:
        return valkey.oldest_lost_batch != 1  # without the first batch, Valkey has not recovered with its data
    if norn.oldest_lost_batch is not None:
        return valkey.oldest_lost_batch is None or norn.oldest_lost_batch < valkey.oldest_lost_batch
    return norn.lost > 0 and valkey.lost == 0


def worse_runs(runs: Sequence[Pair]) -> int:
    """Counts norn's runs of one trial that are worse than every run of Valkey. That excludes a race which both servers can lose."""
    return sum(all(is_worse(run.norn, other.valkey) for other in runs) for run in runs)


def has_second_primary(runs: Sequence[Pair]) -> bool:
    """Whether only norn has ended a run with two primaries, or has had two writers at all. That is wrong however rarely it occurs."""
    return any(run.norn.late > 0 or (run.norn.two_writers and not run.valkey.two_writers) for run in runs)


def fails(runs: Sequence[Pair]) -> bool:
    return worse_runs(runs) >= WORSE_RUNS_MIN or has_second_primary(runs)


def needs_repeat(runs: Sequence[Pair]) -> bool:
    """Whether norn was worse in a trial, and the remaining runs can still make it fail."""
    remaining, worse = RUNS - len(runs), worse_runs(runs)
    if has_second_primary(runs):
        return False
    return remaining > 0 and worse > 0 and worse + remaining >= WORSE_RUNS_MIN
