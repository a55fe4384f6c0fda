"""Reads growth_jobs.txt, and expands each job into commands for a size N.

A job is `setup | work`, and each side is commands with ` ; ` between them. Only the work is measured, and it is proportional to N.

  %a      each of N numbers; %d: the same in descending order; %v: a vector of two floats for each
  %s      every twentieth of those numbers; %i: its position among them
  %f      the first N/20 of those numbers; %n: N/20 further numbers
  %1, %N  the first number; the size
  %_, %/  a blank and a line break inside an argument
  [[x]]   x for each number, with blanks between; ((x)): with commas

A command of the setup is sent for each number if it has one outside of brackets. The commands of the work are sent in turn N/20 times,
or once if they have brackets or begin with `once`. A work that begins with `fails` must get errors.

Before the setup, `tenth` divides N by ten, for what the server limits to about a thousand, and `gate` includes the job in the gate.
`linear` admits that each command, or each argument, takes time in proportion to N. A comment above the job says why.
"""

import os
import random
import re
from typing import NamedTuple

TABLE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "growth_jobs.txt")
FIRST = 100_000  # all numbers have the same length
STEP = 20
_BRACKETS = re.compile(r"\[\[(.*?)\]\](?!\])|\(\((.*?)\)\)(?!\))")
_OF_ALL = re.compile("%[adv]")

Command = list[str]


def _fill(text: str, size: int, turn: int) -> str:
    numbers = {"a": FIRST + turn, "d": FIRST + size - turn, "s": FIRST + turn * STEP, "i": turn * STEP, "f": FIRST + turn,
               "n": FIRST + size + turn, "1": FIRST, "N": size}
    if "%v" in text:
        letters = random.Random(turn).choices("abcdefghijklmnopqrstuvwxyz", k=6)
        text = text.replace("%v", "{}{}{}A{}{}{}A".format(*letters))
    return re.sub("%([adsifn1N])", lambda match: str(numbers[match[1]]), text)


def _expand_brackets(text: str, size: int) -> str:
    def repeat(match: re.Match[str]) -> str:
        body = match[1] or match[2]
        turns = size if _OF_ALL.search(body) else size // STEP
        return (" " if match[1] else ",").join(_fill(body, size, turn) for turn in range(turns))
    return _BRACKETS.sub(repeat, text)


def _command(text: str, size: int, turn: int) -> Command:
    return [word.replace("%_", " ").replace("%/", "\n") for word in _fill(text, size, turn).split(" ")]


class Job(NamedTuple):
    line: str
    marks: set[str]
    setup: list[str]
    work: list[str]

    def _scaled(self, size: int) -> int:
        return size // 10 if "tenth" in self.marks else size

    def setup_commands(self, size: int) -> list[Command]:
        size = self._scaled(size)
        texts = [_expand_brackets(text, size) for text in self.setup]
        return [_command(text, size, turn) for text in texts for turn in range(size if _OF_ALL.search(text) else 1)]

    def work_commands(self, size: int) -> list[Command]:
        size = self._scaled(size)
        once = "once" in self.marks or any(map(_BRACKETS.search, self.work))
        texts = [_expand_brackets(text, size) for text in self.work]
        return [_command(text, size, turn) for turn in range(1 if once else size // STEP) for text in texts]


def _parse(line: str) -> Job:
    marks, sides = set(), []
    for side in re.split(r"(?:^| )\| ", line):
        words = side.split()
        while words and words[0] in ("gate", "linear", "tenth", "once", "fails"):
            marks.add(words.pop(0))
        sides.append(" ".join(words).split(" ; ") if words else [])
    setup, work = sides
    return Job(line, marks, setup, work)


def jobs() -> list[Job]:
    with open(TABLE, encoding="utf-8") as table:
        return [_parse(line.strip()) for line in table if line.strip() and not line.startswith("#")]
