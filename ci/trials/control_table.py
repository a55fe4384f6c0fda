"""The table of `ci/durability --control`, in Markdown: a row for each persistence and kind of fault."""

from typing import Sequence

from control_plan import Trial
from control_verdict import Outcome, Pair, fails, is_worse

Row = dict[Trial, list[Pair]]  # the runs of each seed

HEADER = ["persistence", "fault", "runs", "norn: loss / old / down / two", "max lost", "Valkey: loss / old / down / two", "max lost", "verdict"]
LEGEND = ("loss: runs that lost acknowledged writes; old: those that lost writes from a second or more before a fault;\n"
          "down: runs that did not end with one primary; two: runs in which two nodes took writes at once; max lost: writes in one run.\n"
          "Runs include the repeats of trials in which norn was worse.")


def server_cells(outcomes: Sequence[Outcome]) -> list[str]:
    loss = sum(outcome.lost > 0 for outcome in outcomes)
    old = sum(outcome.oldest_lost_batch is not None for outcome in outcomes)
    down = sum(outcome.down or outcome.two_writers for outcome in outcomes)
    two = sum(outcome.late > 0 for outcome in outcomes)
    return [f"{loss} / {old} / {down} / {two}", str(max((outcome.lost for outcome in outcomes), default=0))]


def verdict(row: Row) -> str:
    if any(map(fails, row.values())):
        return "WORSE"
    if not all(row.values()):
        return "ERROR"
    worse = sum(is_worse(*run) for runs in row.values() for run in runs)
    return f"ok (worse in {worse})" if worse else "ok"


def table(rows: Sequence[Row]) -> str:
    lines = [HEADER]
    for row in rows:
        trial, runs = next(iter(row)), [run for runs in row.values() for run in runs]
        lines.append([trial.persistence, trial.kind, str(len(runs)), *server_cells([run.norn for run in runs]),
                      *server_cells([run.valkey for run in runs]), verdict(row)])
    widths = [max(map(len, column)) for column in zip(*lines)]
    lines.insert(1, ["-" * width for width in widths])
    return "".join(f"| {' | '.join(map(str.ljust, line, widths))} |\n" for line in lines) + "\n" + LEGEND
