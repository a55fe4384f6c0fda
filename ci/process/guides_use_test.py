"""The guides to elastic clusters, search and time series work as they are printed."""

import unittest

from guide import GuideCase


class Guides(GuideCase):
    def test_an_elastic_cluster_forms_and_grows(self):
        self.assertIn("shards_most:8", self.play("elastic.md"))

    def test_search(self):
        self.play("search.md")

    def test_time_series(self):
        self.play("timeseries.md")


if __name__ == "__main__":
    unittest.main()
