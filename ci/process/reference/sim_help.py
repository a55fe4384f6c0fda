"""Reads the verbs of norn-sim and their flags from its help texts.

The layout of these texts is CLI11's, and differs between its versions. So only names, choices, ranges and descriptions are kept.
"""

import dataclasses
import os
import re
import subprocess

from harness import ROOT

NORN_SIM = os.environ.get("NORN_SIM", os.path.join(ROOT, "build", "release", "norn-sim"))

_FLAG = r"(?:--[a-z-]+|[A-Z][A-Z_]+(?= ))"
_ENTRY = re.compile(rf"""
    (?P<name>\S+)
    (?:\ (?P<type>TEXT|UINT|INT|FLOAT|TIME|BOOLEAN)
        (?P<checks>(?::(?:\{{[^}}]*\}}|\w+\ in\ \[[^]]*\]|\w+(?:\ \[UNIT\])?))*))?
    (?P<repeats>\ \.\.\.)?
    (?:\ x\ \d+)?
    (?P<required>\ REQUIRED)?
    (?:\ Needs:(?P<needs>(?:\ {_FLAG})+))?
    (?:\ Excludes:(?P<excludes>(?:\ {_FLAG})+))?
    (?:\ (?P<text>.*))?""", re.X)


@dataclasses.dataclass
class Flag:
    name: str  # without dashes: a positional argument
    type: str  # empty: the flag takes no value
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
    choices, bounds = re.search(r"\{(.*)\}", parts["checks"]), re.search(r"\[(\S+) - (\S+)\]", parts["checks"])
    return Flag(parts["name"], "TIME" if "UNIT" in parts["checks"] else parts["type"], parts["text"], choices[1].split(",") if choices else [],
                bounds.groups() if bounds else (), bool(parts["repeats"]), bool(parts["required"]),
                # CLI11 prints these in the order of their addresses.
                sorted(parts["needs"].split()), sorted(parts["excludes"].split()))


def read_verb(summary: str, text: str) -> Verb:
    lines = [entry for entry in entries(text) if not entry.startswith("-h,")]
    return Verb(summary, [read_flag(line) for line in lines if not line[0].islower()],
                dict(line.split(" ", 1) for line in lines if line[0].islower()))


def verbs() -> dict[str, Verb]:
    """Returns the verbs by name, those for users first."""
    summaries = dict(entry.split(" ", 1) for entry in entries(help_text("all")) if not entry.startswith("-"))
    return {name: read_verb(summary, help_text(name)) for name, summary in summaries.items()}
