"""Reads meanings.txt, and compares its names with those that a program has.

The file consists of sections, in the order of their pages. Blank lines and lines that begin with # are ignored.

    [KIND SUBJECT: TITLE]     begins a section. README.md lists the kinds. Only some have a subject or a title
    > text                    Markdown that comes before the section's table
    name = A sentence.        a row. In a name, <N> stands for a number, and any other <word> for any text
"""

import dataclasses
import os
import re
from collections.abc import Collection, Iterable

from reference.markup import table

PATH = os.path.join(os.path.dirname(os.path.abspath(__file__)), "meanings.txt")
KINDS = ("info", "reply", "values", "metrics", "tool", "exit", "json")


class Mismatch(Exception):
    """meanings.txt is malformed, or does not fit the programs."""

    def __init__(self, problems: Iterable[str]) -> None:
        super().__init__("".join(["Fix ci/process/reference/meanings.txt:", *(f"\n  {problem}" for problem in problems)]))


@dataclasses.dataclass
class Section:
    kind: str
    subject: str
    title: str
    prose: str = ""
    rows: dict[str, str] = dataclasses.field(default_factory=dict)


def parse(text: str) -> list[Section]:
    sections: list[Section] = []
    for number, line in enumerate(text.splitlines(), 1):
        if not line or line.startswith("#"):
            continue
        name, _, meaning = line.partition(" = ")
        if header := re.fullmatch(rf"\[({'|'.join(KINDS)}) ?([^:]*)(?:: (.*))?\]", line):
            sections.append(Section(header[1], header[2], header[3] or ""))
        elif sections and line.startswith(">"):
            sections[-1].prose += line[2:] + "\n"
        elif sections and meaning.endswith(".") and name not in sections[-1].rows:
            sections[-1].rows[name] = meaning
        else:
            raise Mismatch([f"line {number} is not a header, prose, or a new name with a sentence"])
    return sections


def load() -> list[Section]:
    with open(PATH, encoding="utf-8") as file:
        return parse(file.read())


def find(sections: list[Section], kind: str, subject: str = "") -> Section:
    """Returns an empty section if the file has none of this kind and subject."""
    return next((one for one in sections if (one.kind, one.subject) == (kind, subject)), Section(kind, subject, ""))


def describes(pattern: str, name: str) -> bool:
    if "<" not in pattern:
        return pattern == name
    return bool(re.fullmatch(re.sub(r"<\w+>", ".+", re.escape(pattern).replace("<N>", r"\d+")), name))


def without_meaning(where: str, names: Iterable[str], documented: Collection[str]) -> list[str]:
    return [f"{where}: {name} has no meaning" for name in sorted(names) if not any(describes(one, name) for one in documented)]


def without_name(where: str, names: Collection[str], documented: Iterable[str]) -> list[str]:
    return [f"{where}: {one} has a meaning, but does not exist" for one in documented if not any(describes(one, name) for name in names)]


def require_none(problems: list[str]) -> None:
    if problems:
        raise Mismatch(problems)


def meaning_table(noun: str, section: Section) -> str:
    return table((noun, "meaning"), ((f"`{name}`", meaning) for name, meaning in section.rows.items()))
