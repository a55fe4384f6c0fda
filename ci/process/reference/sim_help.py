"""Reads the verbs of norn-sim and their flags from its help texts.

scenarios/tools/help_format.h formats each flag.
"""

import dataclasses
import os
import re
import subprocess

from harness import ROOT

NORN_SIM = os.environ.get("NORN_SIM", os.path.join(ROOT, "build", "release", "norn-sim"))

_ENTRY = re.compile(r"""
    (?P<name>\S+)
    (?:\ (?P<value>VALUE|NUMBER|N|TIME)(?=\ |$))?
    (?P<repeats>\ \.\.\.)?
    (?:\ (?P<text>.*?))??
    (?:\ \[(?P<notes>(?:required|one\ of|from|needs|not\ with)[^]]*)\])?""", re.X)


@dataclasses.dataclass
class Flag:
    name: str  # without dashes: a positional argument
    value: str  # the placeholder for the flag's value; empty: the flag takes none
    text: str
    choices: list[str]
    bounds: tuple[str, ...]  # the minimum and the maximum, or nothing
    repeats: bool
    required: bool
    needs: list[str]
    excludes: list[str]


@dataclasses.dataclass
class Verb:
    summary: str
    flags: list[Flag]
    values: dict[str, str]  # the values of a flag, where the text explains them after the flags


def help_text(topic: str) -> str:
    return subprocess.run([NORN_SIM, "help", topic], capture_output=True, text=True, check=True, timeout=60).stdout


def entries(text: str) -> list[str]:
    """Returns each indented entry of a help text on one line, with single spaces."""
    return [" ".join(entry.split()) for entry in re.findall(r"^  \S.*(?:\n   .*)*", text, re.M)]


def read_flag(entry: str) -> Flag:
    match = _ENTRY.fullmatch(entry)
    if match is None:
        raise ValueError(f"not an entry of a help text: {entry}")
    parts = match.groupdict(default="")
    notes = parts["notes"].split("; ")

    def listed(label: str, separator: str = ", ") -> list[str]:
        return [item for note in notes if note.startswith(label) for item in note.removeprefix(label).split(separator)]
    return Flag(parts["name"], parts["value"], parts["text"], listed("one of "), tuple(listed("from ", " to ")), bool(parts["repeats"]),
                "required" in notes, listed("needs "), listed("not with "))


def read_verb(summary: str, text: str) -> Verb:
    lines = [entry for entry in entries(text) if not entry.startswith("-h,")]
    return Verb(summary, [read_flag(line) for line in lines if not line[0].islower()],
                dict(line.split(" ", 1) for line in lines if line[0].islower()))


def verbs() -> dict[str, Verb]:
    """Returns the verbs by name, those for users first."""
    summaries = dict(entry.split(" ", 1) for entry in entries(help_text("all")) if not entry.startswith("-"))
    return {name: read_verb(summary, help_text(name)) for name, summary in summaries.items()}
