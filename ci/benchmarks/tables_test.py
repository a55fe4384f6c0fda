"""The tables of ci/bench and ci/compare, and those that were copied into the docs: each ratio is the quotient of the figures beside it."""

import random
import re
import unittest

import bench_rows
from bench_server import tree
from compare_tables import PLAIN, Report, Row, is_worse, table_line
from printed_figures import figure_text, ratio_text


def number(cell):
    return float(cell.split()[0].replace(",", ""))


def ratios_of(markdown):
    """Yields (line, printed ratio, quotient of the two cells before it) for each ratio in a column `norn / NAME` after `norn` and NAME."""
    for table in re.findall(r"(?:^\|.*\|$\n?)+", markdown, re.M):
        header, _, *lines = ([cell.strip() for cell in line.split("|")] for line in table.splitlines())
        for column, title in enumerate(header):
            if title.startswith("norn / ") and header[column - 2] == "norn":
                yield from ((cells[1], cells[column], f"{number(cells[column - 2]) / number(cells[column - 1]):.2f}")
                            for cells in lines if cells[column])


def drawn_samples(draw):
    """Returns samples that vary so much that a median of ratios is far from the quotient of the medians."""
    scale = 10 ** draw.uniform(-2, 5)
    return [scale * draw.uniform(1, 10) for _ in range(5)]


class FiguresTest(unittest.TestCase):
    def test_a_figure_has_three_significant_digits(self):
        self.assertEqual([figure_text(value) for value in (0, 0.01234, 9.996, 61.44, 4078.4, -1.5)], ["0", "0.0123", "10.0", "61.4", "4,078", "-1.50"])

    def test_a_base_of_zero_has_no_ratio(self):
        self.assertEqual(ratio_text("1.00", "0"), "-")


class CompareTest(unittest.TestCase):
    def test_the_ratio_is_neither_of_single_turns_nor_of_unrounded_medians(self):
        row = Row("a GET", "µs", {"norn": [1.0, 99.9, 900.0], "valkey": [2.0, 1000.0, 10.04]})
        self.assertEqual(table_line(row, "valkey"), "| a GET | 99.9 µs | 10.0 µs | 9.99 |")

    def test_each_ratio_of_each_table_is_the_quotient_of_its_figures(self):
        draw = random.Random(1)
        rows = [Row("a GET", "µs", {kind: drawn_samples(draw) for kind in ("norn", "valkey", PLAIN)}, in_readme=True) for _ in range(50)]
        ratios = list(ratios_of(Report({"writes": rows, "ordinary": rows, "cpu": rows}, "valkey", "9.1.0", False).markdown()))
        self.assertGreater(len(ratios), 6 * len(rows))
        self.assertEqual([entry for entry in ratios if entry[1] != entry[2]], [])

    def test_a_loss_in_one_run_of_three_shows_and_counts_as_worse(self):
        row = Row("lost", "", {"norn": [0, 7, 0], "valkey": [0, 0, 0]}, is_cost=False)
        self.assertEqual(table_line(row, "valkey", PLAIN), "| lost | 0 (0 to 7) | 0 |  |  |")
        self.assertTrue(is_worse(row, "valkey"))

    def test_the_last_section_has_only_the_rows_in_which_norn_is_worse(self):
        rows = [Row(title, "µs", {"norn": [ours], "valkey": [2.0]}) for title, ours in (("better", 1.0), ("same", 2.001), ("worse", 2.1))]
        section = Report({"cpu": rows}, "valkey", "9.1.0", False).markdown().partition("## Where norn is worse")[2]
        self.assertEqual([title for title, _, _ in ratios_of(section)], ["worse"])


class BenchTest(unittest.TestCase):
    def test_each_ratio_is_the_quotient_of_the_two_columns_before_it(self):
        draw, bench = random.Random(1), bench_rows.Bench({}, True)
        for _ in range(50):
            ours, theirs, base = drawn_samples(draw)[:3]
            bench.add("row", "ns", {"norn": ours, "redis": theirs}, draw.choice((base, theirs, None)), 1.0)
        for line in bench_rows.table(bench.rows, ["redis"]).splitlines()[1:]:
            _, ours, base, ratio, *_ = line.split()
            self.assertEqual(ratio, f"{number(ours) / number(base):.2f}", line)

    def test_a_target_bounds_the_ratio_or_the_figure_from_above_or_below(self):
        bench = bench_rows.Bench({}, True)
        for base, at_least in ((4, False), (4, True), (None, False), (None, True)):
            bench.add("row", "ns", {"norn": 2}, base, 1.0, at_least=at_least)
        self.assertEqual([row["ok"] for row in bench.rows], [True, False, False, True])


class DocsTest(unittest.TestCase):
    def test_each_ratio_is_the_quotient_of_its_figures(self):
        ratios = [entry for path in ("README.md", "ci/benchmarks/benchmarks.md") for entry in ratios_of(tree.read(tree.ROOT, path))]
        self.assertTrue(ratios)
        self.assertEqual([entry for entry in ratios if entry[1] != entry[2]], [])


if __name__ == "__main__":
    unittest.main()
