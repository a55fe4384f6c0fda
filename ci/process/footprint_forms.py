"""Reads footprint_forms.txt, and encodes its fixtures and forms as requests of a given size.

  fixture NAME MARKS: COMMANDS    the data for the forms below it
  AXIS MARKS: COMMANDS            a form, and the axis on which it is large: count, length, elements or number
  without (REASON): NAMES         commands that have no form

Commands have ` ; ` between them. A form that begins with `A,B` is one form for each of these commands. N is 200,000 at full size.

  [[x]]    the arguments x, N times. A fixture sends them in commands of a thousand
  ((x))    the text x, N times, with commas between; <<x>>: with blanks between
  each     before a command: the command, N times. `each A & B` alternates
  %a       in these, each of N numbers from 100000 on
  %N       N. So %N0 is ten times that
  %L       a text of 12 MiB at full size, or 8 MiB in a fixture; %H and %K: always 100,000 and 1,000 bytes
  %D       the DUMP payload of the fixture's key `k`
  %P       the port of another server
  %_, %/   a blank and a line break inside an argument; %E: an empty argument

The marks:

  /D       divides N by D
  movable  of a fixture: small copies of its keys `k` and `j` can move to the tier; cold: its own keys can
  fails    the form gets an error that is not about memory
  direct   the form runs neither in a transaction nor in a script
  fresh    the form leaves something other than keys behind, so its server is replaced
  held     the form leaves something in its connection, which stays open while lasting growth is measured; then its server is replaced
  gate     the gate plays the form

In a form `READER => COMMANDS`, another client first sends READER and never reads. `early` sends READER before the fixture is built, and
`crowd` sends it on 200 connections.
"""

import dataclasses
import functools
import os
import random
import re
from typing import ClassVar

TABLE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "footprint_forms.txt")
AXES = ("count", "length", "elements", "number")
COUNT, LENGTH_BYTES = 200_000, 12 << 20
FIRST = 100_000  # all numbers have the same length
FIXTURE_BATCH = 1000
_NUMBER = b"\0" * 6  # stands for a number in encoded arguments
_MARKS = re.compile(r"/\d+|movable|cold|fails|direct|fresh|held|gate|early|crowd")
_REPEATED_TEXT = re.compile(rb"\(\((.*?)\)\)(?!\))|<<(.*?)>>")
_KEYS = re.compile(r"(?<= )[kjd](?= |$)")


@functools.cache
def _numbers() -> list[bytes]:
    return [b"%d" % number for number in range(FIRST, FIRST + 4 * COUNT)]


@functools.cache
def _letters() -> bytes:
    """Returns a text that hardly compresses."""
    return random.Random(1).randbytes(LENGTH_BYTES).translate(bytes(ord("a") + byte % 26 for byte in range(256)))


def _repeat(template: bytes, numbers: range, separator: bytes = b"") -> bytes:
    pieces, chosen = template.split(_NUMBER), _numbers()[numbers.start:numbers.stop]
    if len(pieces) == 2:
        return pieces[0] + (pieces[1] + separator + pieces[0]).join(chosen) + pieces[1]
    return separator.join([number.join(pieces) for number in chosen])


@dataclasses.dataclass(frozen=True)
class Encoder:
    """Encodes commands of the table at one size."""
    count: int
    length_bytes: int
    dump: bytes = b""

    def _argument(self, word: str) -> bytes:
        if word in ("%D", "%E"):
            return self.dump if word == "%D" else b""
        data = word.replace("%_", " ").replace("%/", "\n").replace("%N", str(self.count)).encode().replace(b"%a", _NUMBER)
        for name, size in ((b"%K", 1000), (b"%H", 100_000), (b"%L", self.length_bytes)):
            if name in data:
                data = data.replace(name, _letters()[:size])
        if re.search(r"\(\(|<<", word):
            data = _REPEATED_TEXT.sub(lambda it: _repeat(it[1] or it[2], range(self.count), b"," if it[1] else b" "), data)
        return data

    def _arguments(self, text: str) -> tuple[int, bytes]:
        arguments = [self._argument(word) for word in text.split()]
        return len(arguments), b"".join(part for data in arguments for part in (b"$%d\r\n" % len(data), data, b"\r\n"))

    def _command(self, text: str, numbers: range) -> bytes:
        total, parts = 0, []
        for position, piece in enumerate(re.split(r"(?<= )\[\[(.*?)\]\](?= |$)", text)):
            count, data = self._arguments(piece)
            total += count * len(numbers) if position % 2 else count
            parts.append(_repeat(data, numbers) if position % 2 else data)
        return b"".join([b"*%d\r\n" % total, *parts])

    def request(self, commands: list[str], batch: int = 4 * COUNT) -> bytes:
        """`batch` is the most repetitions of [[x]] in one command."""
        parts = []
        for text in commands:
            if text.startswith("each "):
                template = b"".join(self._command(part, range(0)) for part in text.removeprefix("each ").split(" & "))
                parts.append(_repeat(template, range(self.count)))
            else:
                firsts = range(0, self.count if " [[" in text else 1, batch)
                parts += [self._command(text, range(first, min(first + batch, self.count))) for first in firsts]
        return b"".join(parts)


def with_key_suffix(commands: list[str], suffix: int) -> list[str]:
    """Returns the commands for another copy of the keys `k`, `j` and `d`."""
    return [_KEYS.sub(rf"\g<0>:{suffix}", text) for text in commands]


@dataclasses.dataclass(frozen=True)
class Row:
    LENGTH_BYTES: ClassVar[int] = LENGTH_BYTES
    marks: frozenset[str]
    text: str

    @property
    def commands(self) -> list[str]:
        return [text for text in self.text.split(" => ")[-1].split(" ; ") if text]

    @property
    def has_long_elements(self) -> bool:
        return self.encoder(1).count <= 2000

    def encoder(self, scale: float, dump: bytes = b"") -> Encoder:
        divisor = next((int(mark[1:]) for mark in self.marks if mark.startswith("/")), 1)
        return Encoder(max(int(COUNT * scale) // divisor, 1), int(self.LENGTH_BYTES * scale), dump)


@dataclasses.dataclass(frozen=True)
class Fixture(Row):
    LENGTH_BYTES: ClassVar[int] = 8 << 20  # every kind of node must accept it while it is empty
    name: str


@dataclasses.dataclass(frozen=True)
class Form(Row):
    axis: str
    fixture: Fixture

    @property
    def reader(self) -> list[str]:
        return self.text.split(" => ")[0].split(" ; ") if " => " in self.text else []

    def names(self, known: frozenset[str]) -> list[str]:
        """Returns the names of its commands as COMMAND LIST has them. The form is named after the last, which is the reader's if it has one."""
        starts = [text.removeprefix("each ").lower().split()[:2] for text in self.commands + self.reader]
        return ["|".join(words) if "|".join(words) in known else words[0] for words in starts]


@dataclasses.dataclass
class Table:
    forms: list[Form] = dataclasses.field(default_factory=list)
    without: list[str] = dataclasses.field(default_factory=list)


def read_table() -> Table:
    table, fixture = Table(), Fixture(frozenset(), "", "none")
    with open(TABLE, encoding="utf-8") as file:
        lines = [line.strip() for line in file if line.strip() and not line.startswith("#")]
    for line in lines:
        head, _, text = line.partition(":")
        (kind, *marks), text = head.split(), text.strip()
        if kind == "without" and marks:
            table.without += text.split()
        elif kind == "fixture" and all(map(_MARKS.fullmatch, marks[1:])):
            fixture = Fixture(frozenset(marks[1:]), text, marks[0])
        elif kind in AXES and all(map(_MARKS.fullmatch, marks)):
            names, blank, rest = text.partition(" ")
            table.forms += [Form(frozenset(marks), name + blank + rest, kind, fixture) for name in names.split(",")]
        else:
            raise ValueError(f"{TABLE}: cannot read {line}")
    return table
