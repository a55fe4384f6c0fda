#!/usr/bin/env python3
"""Planted mistakes keep to the forms of engine/base/plant.h: in a source, only `if (NORN_PLANTED("id")) ...;` on its own line; in
foo.plants, replacements of texts that foo.cc has exactly once. Each row of the table is planted somewhere.

Older files may have as many mistakes of another form as ci/checks/plants_old.txt says (PATH COUNT). That list only shrinks
(check_old_lists.py), and may not name elections, the commit gate or the dispatcher.

Usage: check_plants.py [ROOT]
"""

import os
import re
import sys

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree

TABLE = "engine/base/plant_table.h"
OLD = "ci/checks/plants_old.txt"
ALWAYS_PLAIN = ("engine/cluster/vote/", "engine/exec/dispatcher.", "engine/exec/admit/command_gate.", "engine/exec/solo_runner.",
                "net/replication/commit_gate.", "net/replication/clean_slots.")

_MACRO_FILES = ("engine/base/plant.h", "engine/base/plant_test.cc")
_ID = re.compile(r'NORN_PLANTED\("([^"]*)"\)')
# In code whose literals are blanked: the whole condition, then one statement, and no `else`.
_PLAIN = re.compile(r'^ *if \(NORN_PLANTED\(" *\)\) (?!if\b|[^\n]*NORN_PLANTED)[^;\n]*; *$(?!\s*else\b)', re.M)
_REPLACEMENT = re.compile(r"^- (.+)((?:\n\+ .+)+)$", re.M)


def other_forms(text: str) -> list[int]:
    """The line of each mistake that is not a plain line."""
    code = tree.code_only(text)
    plain = {code.count("\n", 0, match.start()) for match in _PLAIN.finditer(code)}
    lines = (code.count("\n", 0, match.start()) for match in re.finditer(r"\bNORN_PLANTED\b", code))
    return [line + 1 for line in lines if line not in plain]


def replacement_problems(root: str, path: str) -> list[str]:
    """Why a build would fail on this file; as ci/cmake/planted_copy.cmake reads it."""
    source = path.removesuffix(".plants") + ".cc"
    if not os.path.exists(os.path.join(root, source)):
        return [f"{path}: there is no {source}, so no build compiles it"]
    text = tree.read(root, source)
    replacements = re.sub(r"^#.*", "", tree.read(root, path), flags=re.M)
    problems = [f"{path}: neither `- old text` nor `+ new text` after it: {line}"
                for line in _REPLACEMENT.sub("", replacements).splitlines() if line]
    for old, new in _REPLACEMENT.findall(replacements):
        if text.count(old) != 1:
            problems.append(f"{path}: {source} has this {text.count(old)} times, not once: {old}")
        elif text[:text.index(old)].rpartition("\n")[2].count('"') % 2 == 1:
            problems.append(f"{path}: the replacement begins with a blank, which would change a string literal: {old}")
        if "//" in new:
            problems.append(f"{path}: a comment would hide the lines that are joined to it, after: {old}")
        text = text.replace(old, new.replace("\n+", ""))
    return problems


def old_counts(root: str) -> tuple[dict[str, int], list[str]]:
    """The counts by path, and what is wrong with their list."""
    lines = tree.read(root, OLD).splitlines() if os.path.exists(os.path.join(root, OLD)) else []
    counts = {path: int(count) for path, count in (line.split() for line in lines if not line.startswith("#"))}
    problems = [f"{OLD}: {path} may have plain lines only" for path in counts if path.startswith(ALWAYS_PLAIN)]
    return counts, problems


def check(root: str) -> tuple[list[str], int]:
    allowed, problems = old_counts(root)
    found: dict[str, list[int]] = {}
    planted: list[str] = []
    for path in tree.files(root, (".h", ".cc", ".plants")):
        text = tree.read(root, path)
        if path.endswith(".plants"):
            problems += replacement_problems(root, path)
        elif path in _MACRO_FILES or "NORN_PLANTED" not in text:
            continue
        else:
            found[path] = other_forms(text)
        planted += _ID.findall(text)
    for path in sorted({*found, *allowed}):
        lines, count = found.get(path, []), allowed.get(path, 0)
        if len(lines) > count:
            problems.append(f"{path}:{','.join(map(str, lines))}: {len(lines)} mistakes are no plain lines, {count} may be (engine/base/plant.h)")
        elif len(lines) < count:
            problems.append(f"{OLD}: {path} is down to {len(lines)}; lower or drop its line")
    rows = re.findall(r'\{"([^"]+)",', tree.read(root, TABLE))
    problems += [f"{TABLE}: {row} is planted nowhere" for row in rows if row not in planted]
    return problems, len(planted)


if __name__ == "__main__":
    tree.main("plants", check)
