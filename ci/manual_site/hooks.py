"""MkDocs hooks that build the site from the manual as it is written for GitHub. Each warning fails a strict build."""

import collections
import logging
import os
import re
from html.parser import HTMLParser
from pathlib import Path
from typing import Any
from urllib.parse import unquote, urlsplit
from xml.etree.ElementTree import Element, SubElement

import markdown  # type: ignore[import]

INDEX = "README.md"
LOG = logging.getLogger("mkdocs.plugins.norn")


def navigation(index: str) -> list[Any]:
    """Returns a section for each `##` heading of the index, with the pages that its list items link to. A page is listed once."""
    sections: list[Any] = []
    listed = {INDEX}
    for part in re.split(r"^## ", index, flags=re.M)[1:]:
        items = "".join(re.findall(r"^(?:[-*]|\d+\.) .*\n(?: +.*\n)*", part + "\n", re.M))
        pages = [page for page in dict.fromkeys(re.findall(r"\]\(([\w-]+\.md)\)", items)) if page not in listed]
        listed.update(pages)
        if pages:
            sections.append({part.splitlines()[0]: pages})
    return [INDEX, *sections]


class GitHubTree(markdown.treeprocessors.Treeprocessor):
    """Gives headings the anchors that GitHub gives them, reads tables as GitHub does, and resolves links that leave the manual."""

    def __init__(self, manual: Path) -> None:
        super().__init__()
        self._manual = manual

    def run(self, root: Element) -> None:
        uses: collections.Counter[str] = collections.Counter()
        for element in list(root.iter()):
            if re.fullmatch(r"h[1-6]", element.tag):
                anchor = re.sub(r"&\w+;|[^\w -]", "", "".join(element.itertext()).lower()).replace(" ", "-")
                element.set("id", f"{anchor}-{uses[anchor]}" if uses[anchor] else anchor)
                uses[anchor] += 1
            elif element.tag == "table":
                for code in element.iter("code"):
                    code.text = markdown.util.AtomicString((code.text or "").replace("\\|", "|"))
            elif element.tag == "a" and element.get("href", "").startswith("../"):
                self._link_to_source(element)

    def _link_to_source(self, link: Element) -> None:
        target = urlsplit(link.attrib.pop("href"))
        if not (self._manual / target.path).exists():
            LOG.warning("a page links to %s, which does not exist", target.path)
        path = os.path.normpath(os.path.join("server/manual", target.path))
        if source := os.environ.get("NORN_SOURCE_URL"):
            link.set("href", f"{source.rstrip('/')}/{path}#{target.fragment}".rstrip("#"))
            return
        link.tag = "span"
        note = SubElement(link, "span")
        note.text = " ("
        code = SubElement(note, "code")
        code.text, code.tail = path, " in norn's source)"


class GitHubMarkdown(markdown.Extension):
    def __init__(self, manual: Path) -> None:
        super().__init__()
        self._manual = manual

    def extendMarkdown(self, converter: Any) -> None:
        # After the inline patterns (20), and before the table of contents (5) and MkDocs' own links (0).
        converter.treeprocessors.register(GitHubTree(self._manual), "github", 8)


class References(HTMLParser):
    """The anchors of a built page, its links, and the files that it loads."""

    def __init__(self, path: Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: list[str] = []
        self.loads: list[str] = []
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if name == "id":
                self.anchors.add(value or "")
            elif name in ("href", "src"):
                (self.links if tag == "a" else self.loads).append(value or "")


def on_config(config: Any) -> Any:
    manual = Path(config["docs_dir"])
    config["nav"] = navigation((manual / INDEX).read_text(encoding="utf-8"))
    config["markdown_extensions"].append(GitHubMarkdown(manual))
    return config


def on_nav(nav: Any, files: Any, **_: Any) -> Any:
    listed = {page.file.src_path for page in nav.pages}
    for file in files.documentation_pages():
        if file.src_path not in listed:
            LOG.warning("%s is missing from the navigation: link to it, without an anchor, in a list item of %s", file.src_path, INDEX)
    return nav


def on_post_build(config: Any) -> None:
    site = Path(config["site_dir"])
    pages = {path.name: References(path) for path in site.glob("*.html")}
    for name, page in pages.items():
        for reference in sorted({*page.links, *page.loads}):
            url = urlsplit(reference)
            target = os.path.normpath(url.path or name)
            if url.netloc and reference in page.loads:
                LOG.warning("%s loads %s from another host", name, reference)
            elif url.netloc or url.scheme:
                continue
            elif not (site / target).exists():
                LOG.warning("%s links to %s, which does not exist", name, reference)
            elif url.fragment and target in pages and unquote(url.fragment) not in pages[target].anchors:
                LOG.warning("%s links to %s, which is no heading", name, reference)
