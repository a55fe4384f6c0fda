"""Each page of the manual that has indented commands is run by a test. Commands that no test can run belong in a ```sh block."""

import re
import unittest
from pathlib import Path

from guide import MANUAL
from guide_page import blocks

# A test names its page in a call of the runner, or in a comment if it runs the page in another way.
RUNS = re.compile(r"""\bself\.(?:play|guide)\(\s*["']([\w-]+\.md)|# runs the commands of ([\w-]+\.md)""")


def untested(pages, tests):
    tested = {name for test in tests for names in RUNS.findall(test) for name in names}
    return sorted(name for name, text in pages.items() if blocks(text) and name not in tested)


class Coverage(unittest.TestCase):
    def test_each_page_with_commands_has_a_test(self):
        pages = {path.name: path.read_text(encoding="utf-8") for path in Path(MANUAL).glob("*.md")}
        tests = [path.read_text(encoding="utf-8") for path in Path(__file__).parent.glob("*_test.py")]
        self.assertGreater(len(pages), 20)
        self.assertEqual(untested(pages, tests), [], "play these pages with guide.GuideCase")

    def test_a_page_that_is_only_mentioned_counts_as_untested(self):
        pages = {"a.md": "    true", "b.md": "    true", "c.md": "    true", "d.md": "```sh\ntrue\n```"}
        self.assertEqual(untested(pages, ['self.play("a.md")', "# runs the commands of b.md", 'open("c.md")']), ["c.md"])


if __name__ == "__main__":
    unittest.main()
