"""The manual's generated references are current, and its links and the files that it names exist."""

import glob
import os
import re
import unittest

import references
from harness import ROOT

SEARCH_PATH = os.path.join(ROOT, "engine", "search", "search-path.md")
COSTS = os.path.join(ROOT, "scenarios", "tools", "explore", "costs.md")
PAGES = [os.path.join(ROOT, "README.md"), SEARCH_PATH, COSTS, *sorted(glob.glob(os.path.join(references.MANUAL, "*.md")))]


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def anchors(path):
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in re.findall(r"^#+ (.*)", read(path), re.M)}


class References(unittest.TestCase):
    def test_commands_and_options_are_current(self):
        for path, text in references.pages().items():
            with self.subTest(os.path.basename(path)):
                self.assertEqual(read(path).splitlines(), text.splitlines(), "run ci/process/references.py, and commit the result")

    def test_every_link_has_a_target(self):
        links = [(page, *link) for page in PAGES for link in re.findall(r"\]\(([\w./-]*)(?:#([\w-]+))?\)", read(page))]
        self.assertGreater(len(links), 50)
        for page, file, anchor in links:
            with self.subTest(page=page, link=f"{file}#{anchor}"):
                target = os.path.join(os.path.dirname(page), file) if file else page
                self.assertTrue(os.path.exists(target))
                if anchor:
                    self.assertIn(anchor, anchors(target))

    def test_the_path_of_a_query_names_files_and_functions_that_exist(self):
        text = read(SEARCH_PATH)
        paths = [os.path.join(ROOT, path) for path in re.findall(r"`(\w+/[\w/.]+)`", text)]
        self.assertEqual([path for path in paths if not os.path.exists(path)], [])
        code = "".join(read(path) for path in paths if os.path.isfile(path))
        names = re.findall(r"(?<=[`:])[A-Z][a-z]\w+(?=[`:])", text)
        self.assertGreater(len(names), 20)
        self.assertEqual([name for name in names if not re.search(rf"\b{name}\b", code)], [])


if __name__ == "__main__":
    unittest.main()
