"""The rows of ci/compare, and their Markdown: the README's two tables, and the complete ones of benchmarks.md."""

import statistics
from typing import NamedTuple

from printed_figures import figure_text, ratio_text

LIMIT = "limit"  # the name of the do-nothing server in tables and JSON
PLAIN = "plain"  # the name of norn with Valkey's defaults: no AOF, and asynchronous replication
THIRD_COLUMNS = {PLAIN: "norn, asynchronous and without AOF", LIMIT: "a server that does nothing"}
DEFAULT_PARTS, EQUAL_PARTS = ("faults", "writes"), ("cpu", "memory", "records", "equal-faults")
PARTS = (*DEFAULT_PARTS, "ordinary", *EQUAL_PARTS)


class Row(NamedTuple):
    title: str
    unit: str  # empty for a count
    samples: dict[str, list[float]]  # by server; lower is better
    is_cost: bool = True  # the table shows a ratio; otherwise ranges
    in_readme: bool = False


def _text(row: Row, value: float) -> str:
    return figure_text(value) if row.is_cost else f"{value:,.{1 if row.unit else 0}f}"


def _median(row: Row, server: str) -> str:
    return _text(row, statistics.median(row.samples[server]))


def _cell(row: Row, server: str) -> str:
    if server not in row.samples:
        return ""
    low, high = (_text(row, bound(row.samples[server])) for bound in (min, max))
    return f"{_median(row, server)} {row.unit}".rstrip() + ("" if row.is_cost or low == high else f" ({low} to {high})")


def table_line(row: Row, other: str, third: str | None = None) -> str:
    """other: the server that norn is compared with. third: a key of THIRD_COLUMNS."""
    if row.is_cost and min(row.samples["norn"] + row.samples[other]) <= 0:
        raise SystemExit(f"compare: {row.title}: a sample is not positive: {row.samples}")
    ratio = ratio_text(_median(row, "norn"), _median(row, other)) if row.is_cost else ""
    cells = [row.title, _cell(row, "norn"), _cell(row, other), ratio, *([_cell(row, third)] if third else [])]
    return f"| {' | '.join(cells)} |"


def is_worse(row: Row, other: str) -> bool:
    """Returns whether norn's printed figure is the higher one. One run that loses more writes than any of the other server's counts too."""
    ours, theirs = (float(_median(row, server).replace(",", "")) for server in ("norn", other))
    return ours > theirs or (not row.unit and max(row.samples["norn"]) > max(row.samples[other]))


class Report(NamedTuple):
    rows: dict[str, list[Row]]  # by part
    other: str  # "valkey" or "baseline"
    version: str  # of the other server
    quick: bool

    def rows_of(self, *parts: str) -> list[Row]:
        return [row for part in parts for row in self.rows.get(part, [])]

    def table(self, title: str, rows: list[Row], third: str | None = None) -> str:
        """Returns nothing without rows."""
        name = "Valkey" if self.other == "valkey" else self.other
        header = [f"{'QUICK RUN: ' if self.quick else ''}{title}", "norn", f"{name} {self.version}", f"norn / {name}",
                  *([THIRD_COLUMNS[third]] if third else [])]
        lines = [f"| {' | '.join(header)} |", "|" + "---|" * len(header), *(table_line(row, self.other, third) for row in rows)]
        return "\n".join(lines) if rows else ""

    def readme_tables(self) -> list[str]:
        return [self.table("default settings", [row for row in self.rows_of(*DEFAULT_PARTS) if row.in_readme], PLAIN),
                self.table("equal settings", [row for row in self.rows_of("ordinary", *EQUAL_PARTS) if row.in_readme])]

    def complete_tables(self) -> list[str]:
        return [self.table("default settings", self.rows_of(*DEFAULT_PARTS), PLAIN),
                self.table("the ordinary case", self.rows_of("ordinary"), LIMIT),
                self.table("equal settings", self.rows_of(*EQUAL_PARTS))]

    def markdown(self) -> str:
        worse = [self.table(title, [row for row in self.rows_of(*parts) if is_worse(row, self.other)])
                 for title, parts in (("default settings", DEFAULT_PARTS), ("equal settings", ("ordinary", *EQUAL_PARTS)))]
        sections = {"For README.md": self.readme_tables() if self.other == "valkey" else [],
                    "For benchmarks.md": self.complete_tables(), "Where norn is worse": worse}
        return "\n\n".join(block for title, tables in sections.items() if any(tables) for block in (f"## {title}", *tables) if block)
