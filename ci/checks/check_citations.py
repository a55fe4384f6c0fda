#!/usr/bin/env python3
"""What a comment cites can be looked up here. `I3`, `G2`, `B41` are invariants that a header of the same folder lists, that the
header named beside them lists (`executor.h, O1`), or planted mistakes (engine/base/plant_table.h). A promise of the whole system is
cited by the name of its check (scenarios/testbed/checkers/table.cc): `vote_once`. Each id in a NORN_PLANTED has a row in that table.

Usage: check_citations.py [ROOT]
"""

import os
import re
import sys

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree

PLANTS = "engine/base/plant_table.h"
# A line of a list of invariants: `//   I1  count() == the number of bits set`.
_LISTED = re.compile(r"^\s*//\s+([A-Z]\d{1,2})\s{2,}", re.M)
_CITED = re.compile(r"\b([IGBMO]\d{1,2})\b")
_HEADER = re.compile(r"\b(\w+\.h)\b")
_PLANTED = re.compile(r'NORN_PLANTED\("([^"]*)"\)')
_COMMENT = re.compile(r"//(.*)$")


def listed(root: str) -> dict[str, set[str]]:
    """The numbers that each header lists, by its path."""
    return {path: set(_LISTED.findall(tree.read(root, path))) for path in tree.files(root, (".h",))}


def known_to(path: str, line: str, lists: dict[str, set[str]]) -> set[str]:
    """What a comment in this file may cite."""
    folder, named = os.path.dirname(path), set(_HEADER.findall(line))
    return {number for header, numbers in lists.items() for number in numbers
            if os.path.dirname(header) == folder or os.path.basename(header) in named}


def check(root: str) -> tuple[list[str], int]:
    lists = listed(root)
    ids = set(re.findall(r'\{"([^"]+)",', tree.read(root, PLANTS))) if PLANTS in lists else set()
    plants = {row.partition("-")[0] for row in ids if row.startswith("B")}
    problems, examined = [], 0
    for path in tree.files(root, (".h", ".cc", ".plants")):
        for number, line in enumerate(tree.read(root, path).splitlines(), 1):
            for row in _PLANTED.findall(line):
                examined += 1
                if row not in ids:
                    problems.append(f"{path}:{number}: {PLANTS} has no row for {row}")
            # The texts of the checks are read without their code.
            comment = _COMMENT.search(line)
            text = line if path == "scenarios/testbed/checkers/table.cc" else comment.group(1) if comment else ""
            for cited in _CITED.findall(text):
                examined += 1
                if cited not in plants and cited not in known_to(path, line, lists):
                    problems.append(f"{path}:{number}: {cited} is listed nowhere here: name the check or the header")
    return problems, examined


if __name__ == "__main__":
    tree.main("citations", check)
