"""The site of a small manual: its navigation, anchors and search, and each fault that must fail the build."""

import functools
import http.server
import os
import re
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "process"))
from browser import Browser  # noqa: E402
from harness import wait_for  # noqa: E402

PAGES = {
    "README.md": "# Manual\n\nSee [b](b.md).\n\n## Start\n\n- [A](search.md), and [a part of B](b.md#twice-1).\n\n## Use\n\n- Again [A](search.md),\n  and [B](b.md).\n",
    "search.md": "# Page A\n\n## 1. Use `--status`, or a_b & c?\n\nRead [the code](../code.h#top).\n\n| a |\n|---|\n| `x \\| y` |\n",
    "b.md": "# Page B\n\n## Twice\n\nThe status of restores.\n\n## Twice\n\nIt says `role:master`.\n",
}


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


class Site(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="norn-site-", ignore_cleanup_errors=True)))
        self.site = self.folder / "site"
        (self.folder / "manual").mkdir()
        (self.folder / "code.h").touch()

    def build(self, pages, code=0, source=""):
        for name, text in pages.items():
            (self.folder / "manual" / name).write_text(text, encoding="utf-8")
        done = subprocess.run(["/usr/bin/python3", "-m", "mkdocs", "build", "--strict", "-f", HERE / "mkdocs.yml", "-d", self.site],
                              env={**os.environ, "NORN_MANUAL": str(self.folder / "manual"), "NORN_SOURCE_URL": source},
                              capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def test_navigation_anchors_and_links_to_the_source(self):
        self.build(PAGES, source="https://example.com/norn/")
        navigation = (self.site / "index.html").read_text().split("<nav")[1]
        self.assertEqual(re.findall(r">([\w ]+)</(?:h2|a)>", navigation), ["Start", "Page A", "Use", "Page B"])
        page = (self.site / "search.html").read_text()
        self.assertIn('id="1-use---status-or-a_b--c"', page)
        self.assertIn('href="https://example.com/norn/server/code.h#top"', page)
        self.assertIn("<code>x | y</code>", page)

    def test_each_fault_fails_the_build(self):
        for text, warning in (("[x](nosuch.md)", "nosuch.md"), ("[x](search.md#nosuch)", "search.html#nosuch, which is no heading"),
                              ("[x](../nosuch.h)", "../nosuch.h, which does not exist"),
                              ("![x](https://example.com/x.png)", "from another host")):
            with self.subTest(text):
                self.assertIn(warning, self.build({**PAGES, "b.md": f"{PAGES['b.md']}\n{text}\n"}, code=1))
        self.assertIn("c.md is missing from the navigation", self.build({**PAGES, "c.md": "# C\n"}, code=1))

    def test_search_finds_flags_fields_and_other_forms_of_a_word(self):
        self.build(PAGES)
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(QuietHandler, directory=self.site))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        browser = Browser(f"http://127.0.0.1:{server.server_port}/search.html", str(self.folder / "profile"))
        self.addCleanup(browser.close)
        wait_for(lambda: browser.evaluate("document.readyState == 'complete' && typeof showResults == 'function'"), "the page loads", 120)
        self.assertIn("the code (server/code.h in norn's source)", browser.text("article"))
        for query, first in (("--status", "search.html#1-use---status-or-a_b--c"), ("role:master", "b.html#twice-1"), ("restoring", "b.html#twice")):
            browser.evaluate(f"query.value = {query!r}; query.dispatchEvent(new Event('input'))")
            wait_for(lambda: browser.evaluate("results.querySelector('a').getAttribute('href')") == first, f"{query} finds {first}", 60)


if __name__ == "__main__":
    unittest.main()
