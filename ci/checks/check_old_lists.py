#!/usr/bin/env python3
"""The lists of old files, marks and commands that are exempt from a check only shrink.

1. Each list has exactly the size that SIZES records, so a removed line leaves no room for another.
2. Each line was in the list at the last release (ci/releases.txt), with at least the same count. So a new file cannot take the place of
   an old one. A file that was moved keeps its line under the new name, as long as git recognises the rename: the new name is in the
   index, and at least half of the file is unchanged since that release. For a list that is newer than that release, only the
   first rule applies.

Without the release's commit (a shallow clone, a source archive), it warns and checks only the first rule.

Usage: check_old_lists.py [ROOT]
"""

import os
import subprocess
import sys

CI = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path += [CI, os.path.join(CI, "stages")]
import release_engines
import tree

# The sum of each list's counts. Lower it when you remove a line.
SIZES = {
    "ci/checks/lint_old.txt": 966,
    "ci/checks/plants_old.txt": 111,
    "ci/process/footprint_known.txt": 59,
    "ci/stages/unreached_marks.txt": 7,
}


def counts_of(text: str) -> dict[str, int]:
    """Parses lines of the form `NAME [COUNT]` or `NAME reason`. The default count is 1."""
    rows = (line.split() for line in text.splitlines() if line.strip() and not line.startswith("#"))
    return {row[0]: int(row[1]) if len(row) == 2 and row[1].isdigit() else 1 for row in rows}


def git(root: str, *arguments: str) -> str:
    return subprocess.run(["git", "-C", root, *arguments], capture_output=True, text=True, check=True).stdout


def names_at(root: str, commit: str) -> dict[str, str] | None:
    """Maps each file that was renamed since `commit` to its name in that commit. Returns None if git cannot compare with the commit."""
    try:
        fields = git(root, "diff", "-z", "--name-status", "--find-renames", "-l0", "--diff-filter=R", "--relative", commit, "--").split("\0")
    except (FileNotFoundError, subprocess.CalledProcessError):
        return None
    return dict(zip(fields[2::3], fields[1::3]))


def size_problems(name: str, counts: dict[str, int]) -> list[str]:
    size = sum(counts.values())
    if size > SIZES[name]:
        return [f"{name}: has grown from {SIZES[name]} to {size}; new code gets no exemption"]
    if size < SIZES[name]:
        return [f"{name}: has shrunk to {size}; write that number into SIZES in ci/checks/check_old_lists.py"]
    return []


def check(root: str) -> tuple[list[str], int]:
    version, commit = list(release_engines.releases(root).items())[-1]
    old_names = names_at(root, commit)
    if old_names is None:
        print(f"WARNING: the commit of release {version} is missing, so only the sizes of the lists are checked", flush=True)
    problems, examined = [], 0
    for name in SIZES:
        counts = counts_of(tree.read(root, name))
        examined += 1 + len(counts)
        problems += size_problems(name, counts)
        if old_names is None or not git(root, "ls-tree", commit, "--", name):
            continue
        released = counts_of(git(root, "show", f"{commit}:./{name}"))
        problems += [f"{name}: {path} had no such exemption in release {version}; new or rewritten code must pass the check"
                     for path, count in counts.items() if count > released.get(old_names.get(path, path), 0)]
    return problems, examined


if __name__ == "__main__":
    tree.main("old lists", check)
