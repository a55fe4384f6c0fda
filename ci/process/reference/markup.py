"""The Markdown that the generated pages share."""

import re
from collections.abc import Iterable

GENERATED = "<!-- Generated: do not edit. To update this page, build norn and run ci/process/references.py. -->"


def escaped(text: str) -> str:
    """Keeps Markdown from reading prose as markup, except for its code spans."""
    parts = text.split("`")
    parts[::2] = [re.sub(r"([*<$])", r"\\\1", part) for part in parts[::2]]
    return "`".join(parts)


def row(*cells: str) -> str:
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |\n"


def table(header: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> str:
    """Returns nothing if there are no rows."""
    body = "".join(row(*cells) for cells in rows)
    return body and row(*header) + "|---" * len(header) + "|\n" + body


def paragraphs(*texts: str) -> str:
    """Joins the texts that are not empty, with a blank line between them."""
    return "\n".join(text.rstrip("\n") + "\n" for text in texts if text)


def anchor(title: str) -> str:
    """Returns the anchor that GitHub gives a heading."""
    return re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")


def page(opening: str, sections: dict[str, str]) -> str:
    links = ",\n".join(f"[{title}](#{anchor(title)})" for title in sections)
    return f"{opening}\n{links}\n" + "".join(f"\n## {title}\n\n{body}" for title, body in sections.items())
