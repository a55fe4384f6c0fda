#!/usr/bin/env python3
"""The interface between a simulator and engines of other releases (engine/env/abi/abi.h) changes only with its version: a release
that was built yesterday is loaded tomorrow. versions.txt beside it has the digest of each version's code.

Usage: check_abi.py [ROOT]
"""

import hashlib
import os
import re
import sys

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree

HEADER = "engine/env/abi/abi.h"
VERSIONS = "engine/env/abi/versions.txt"
_VERSION = re.compile(r"kAbiVersion = (\d+);")


def digest_of(text: str) -> str:
    """Of the code alone: comments and layout may change."""
    return hashlib.sha256(" ".join(tree.code_only(text).split()).encode()).hexdigest()


def check(root: str) -> tuple[list[str], int]:
    """Problems, and how many versions were looked at."""
    text = tree.read(root, HEADER)
    known = {int(version): digest for version, digest in
             (line.split() for line in tree.read(root, VERSIONS).splitlines() if not line.startswith("#"))}
    found = _VERSION.search(text)
    if found is None:
        return [f"{HEADER}: kAbiVersion is missing"], len(known)
    version, digest = int(found.group(1)), digest_of(text)
    problems = []
    if version not in known:
        problems.append(f"{VERSIONS}: add the line `{version} {digest}`")
    elif known[version] != digest:
        problems.append(f"{HEADER}: changed, and is still version {version}: releases that speak it would be misread. Raise kAbiVersion")
    problems += [f"{VERSIONS}: version {old} is missing" for old in range(1, max(known, default=0)) if old not in known]
    return problems, len(known)


if __name__ == "__main__":
    tree.main("abi", check)
