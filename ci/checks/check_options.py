#!/usr/bin/env python3
"""Options keep their word: each row of engine/config/table.cc has a reader in the code, unless it is marked as without effect (kUnused,
which the server logs). A mark that is no longer true is a problem too.

Usage: check_options.py [ROOT]
"""

import os
import re
import sys

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree

TABLE = "engine/config/table.cc"
# Who turns options into text and back does not act on them.
_FORMS = re.compile(r"^engine/config/(table|special|value|rewrite|validate|help|options|table_form)\b")
_TESTS = re.compile(r"(_test|_fuzz|_bench)\.cc$|testing|/fake_|/drawn/")

_ROW = re.compile(r'^ {4}\{"([^"]+)", "[^"]*", ([^,]+), (.*?), E::\w+, G::\w+, "', re.M)
_FIELD = re.compile(r"O::(\w+)")
# What Options are called where they are read.
_READ = re.compile(r"\b(?:options(?:_|\(\))?|o|after)\.(\w+)\b")


def rows(text: str) -> list[tuple[str, str, str]]:
    """(name, field of Options, flags) of each row."""
    found = []
    for name, flags, kind in _ROW.findall(text):
        field = _FIELD.search(kind)
        found.append((name, field.group(1) if field else name.replace("-", "_"), flags))
    return found


def readers(root: str) -> dict[str, str]:
    """A file that reads it, by field."""
    found: dict[str, str] = {}
    for path in tree.files(root, (".cc", ".h")):
        if not path.startswith(("engine/", "net/", "server/")) or _FORMS.match(path) or _TESTS.search(path):
            continue
        for field in _READ.findall(tree.code_only(tree.read(root, path))):
            found.setdefault(field, path)
    return found


def check(root: str) -> tuple[list[str], int]:
    problems, table, read = [], rows(tree.read(root, TABLE)), readers(root)
    for name, field, flags in table:
        if "kUnused" in flags:
            if field in read:
                problems.append(f"{TABLE}: {name} is marked kUnused, but {read[field]} reads it")
        elif field not in read:
            problems.append(f"{TABLE}: nothing reads {name}: give it its effect, or mark it kUnused")
    return problems, len(table)


if __name__ == "__main__":
    tree.main("options", check)
