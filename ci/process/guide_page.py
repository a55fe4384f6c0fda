"""Reads the commands of a page of the manual, and compares their output with the page's sample.

An indented block holds commands that one machine can run. A ```text block directly after it is a sample of their output.
Other fenced blocks are not run.
"""

import dataclasses
import re

_FENCE = re.compile(r"\s*```(\w*)")
_HEADING = re.compile(r"#+ +(.*)")
_INDENT = "    "


@dataclasses.dataclass
class Block:
    line: int  # the number of the block's first line in the page
    heading: str  # the last heading above the block
    commands: str
    sample: str | None = None


def blocks(page: str) -> list[Block]:
    """Returns the indented blocks of a Markdown text, in order."""
    found: list[Block] = []
    lines = page.splitlines()
    heading, at, after_block = "", 0, False
    while at < len(lines):
        line, end = lines[at], at + 1
        if fence := _FENCE.match(line):
            while end < len(lines) and not _FENCE.match(lines[end]):
                end += 1
            if after_block and fence.group(1) == "text":
                found[-1].sample = "\n".join(lines[at + 1:end])
            end, after_block = end + 1, False
        elif line.startswith(_INDENT) and line.strip() and (at == 0 or not lines[at - 1].strip()):
            while end < len(lines) and (lines[end].startswith(_INDENT) or not lines[end].strip()):
                end += 1
            found.append(Block(at + 1, heading, "\n".join(part[len(_INDENT):] for part in lines[at:end]).rstrip()))
            after_block = True
        elif line.strip():
            after_block = False
            if title := _HEADING.match(line):
                heading = title.group(1)
        at = end
    return found


def _normalized(text: str) -> str:
    """Drops empty lines, and reduces each run of spaces to one."""
    return "\n".join(" ".join(line.split()) for line in re.split(r"[\r\n]+", text) if line.strip())


def shows(output: str, sample: str) -> bool:
    """Tells whether the sample's lines are consecutive whole lines of the output. `...` matches any text, also of several lines."""
    parts = [re.escape(part.strip()) for part in _normalized(sample).split("...")]
    return re.search("^" + ".*?".join(parts) + "$", _normalized(output), re.M | re.S) is not None
