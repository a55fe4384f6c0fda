#!/usr/bin/env python3
"""Only a test that waited in vain gets a second try, and what fails twice has failed."""

import contextlib
import io
import unittest

import process_tests


class Planted(unittest.TestCase):
    """Not run by itself: each test does what it is told, by the times that it ran."""
    ways: list = []

    def planted(self):
        way = type(self).ways.pop(0)
        if way == "in vain":
            raise AssertionError("not within 30 s: a line in the log")
        if way == "timeout":
            raise TimeoutError("timed out")
        if way == "after a timeout":
            try:
                raise TimeoutError("timed out")
            except TimeoutError:
                self.assertEqual(1, 2)
        self.assertEqual(way, "passes")


class SecondTries(unittest.TestCase):
    def run_planted(self, *ways, strict=False):
        Planted.ways = list(ways)
        with contextlib.redirect_stdout(io.StringIO()) as out:
            passed, failed = process_tests.run(unittest.TestSuite([Planted("planted")]), strict)
        return passed, len(failed), "WARNING: " in out.getvalue()

    def test_a_deadline_on_a_busy_machine_is_a_warning(self):
        self.assertEqual(self.run_planted("in vain", "passes"), (1, 0, True))
        self.assertEqual(self.run_planted("timeout", "passes"), (1, 0, True))

    def test_what_fails_twice_or_otherwise_has_failed(self):
        self.assertEqual(self.run_planted("in vain", "in vain"), (0, 1, False))
        self.assertEqual(self.run_planted("wrong", "passes"), (0, 1, False))
        self.assertEqual(self.run_planted("after a timeout", "passes"), (0, 1, False))

    def test_a_strict_run_has_no_second_try(self):
        self.assertEqual(self.run_planted("in vain", "passes", strict=True), (0, 1, False))


if __name__ == "__main__":
    unittest.main()
