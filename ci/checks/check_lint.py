#!/usr/bin/env python3
"""Bugs that a tool sees, in files newer than release 0.1.0: clang-tidy (.clang-tidy), shellcheck, eslint (eslint.json), pyflakes, and
mypy, which wants types everywhere but in tests.

ci/checks/lint_old.txt names the files of that release, which are left out. It only shrinks (check_old_lists.py): a renamed file takes its
line along, a deleted one, or one that passes, loses it. A C++ file that passed is not looked at again until it changes, or a header of
the house that it includes. A header is looked at with its source, or else alone. Neighbours are looked at as one file, since
most of the time goes into the headers that they share; those with errors again without the others.

Usage: check_lint.py [--new | ROOT]

All C++ files take many minutes. --new limits C++ to the files added or changed since the last release in ci/releases.txt, committed or
not. Without that release's commit (a shallow clone, a source archive), it warns and lints them all.
"""

import functools
import hashlib
import os
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from typing import Iterable, Optional

CI = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path += [CI, os.path.join(CI, "stages")]
import release_engines
import tree

OLD = "ci/checks/lint_old.txt"
# Beside the compiler's cache, so that another clone need not look again.
PASSED = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "norn-lint")
TIDY_CONFIG = os.path.join(tree.ROOT, ".clang-tidy")
CXX_FLAGS = ["-std=c++23", "-Wno-cpp", "-I.", "-isystem/usr/include/lua5.1", "-Wall", "-Wextra", "-DFMT_SHARED", "-DGTEST_HAS_PTHREAD=1"]

TOGETHER_MAX = 36

# What a file defines in a namespace: clang-format has put that into the first column.
_DEFINED = re.compile(r"^(?!using |namespace)[#A-Za-z](?:[^\n(={:]|::)*[ &*](\w+)(?:\(| [={:f])", re.M)
_INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]+"([^"]+)"', re.M)
_PYTHON = re.compile(r"^#!.*\bpython3")
_SHELL = re.compile(r"^#!.*\b(ba|da)?sh\b")


def old_files(root: str) -> tuple[set[str], list[str]]:
    """The files that are left out, and what is wrong with their list."""
    path = os.path.join(root, OLD)
    if not os.path.exists(path):
        return set(), []
    old = set(tree.read(root, OLD).split())
    problems = [f"{OLD}: {name} is gone, and its line goes too" for name in sorted(old)
                if not os.path.exists(os.path.join(root, name))]
    return old, problems


def scripts(root: str, paths: Iterable[str], suffix: str, shebang: re.Pattern[str]) -> list[str]:
    """Returns the paths that have the suffix, or whose first line matches `shebang`."""
    def first_line(path: str) -> str:
        with open(os.path.join(root, path), "rb") as handle:
            return handle.readline(256).decode("utf-8", "replace")
    return [path for path in paths if path.endswith(suffix) or shebang.match(first_line(path))]


def _closure(root: str, path: str) -> list[str]:
    """path and the headers of the house that it includes, directly or not."""
    found, waiting = {path}, [path]
    while waiting:
        for header in _INCLUDE.findall(tree.read(root, waiting.pop())):
            if header not in found and os.path.isfile(os.path.join(root, header)):
                found.add(header)
                waiting.append(header)
    return sorted(found)


@functools.lru_cache(maxsize=None)
def _tool_version() -> bytes:
    with open(TIDY_CONFIG, "rb") as handle:
        config = handle.read()
    version = subprocess.run(["clang-tidy-22", "--version"], capture_output=True, check=True).stdout
    return config + version + " ".join(CXX_FLAGS).encode()


def _content_key(root: str, path: str) -> str:
    key = hashlib.sha256(_tool_version())
    for part in _closure(root, path):
        key.update(part.encode() + b"\0" + tree.read(root, part).encode() + b"\0")
    return key.hexdigest()


def _mark(root: str, path: str) -> str:
    """The file that says that path passed."""
    return os.path.join(PASSED, _content_key(root, path))


def _run_tidy(root: str, source: str, shown: Iterable[str], *flags: str) -> subprocess.CompletedProcess:
    """Looks at source; says what it finds there and in the files `shown`, which source includes."""
    names = "|".join(re.escape(path) for path in shown)
    return subprocess.run(["clang-tidy-22", "--quiet", f"--config-file={TIDY_CONFIG}", f"--header-filter=(^|/)({names})$", source, "--",
                           *flags, *CXX_FLAGS],
                          cwd=root, capture_output=True, text=True, check=False)


def _header_of(path: str) -> str:
    return os.path.splitext(path)[0] + ".h"


def _passed(root: str, path: str) -> None:
    os.makedirs(PASSED, exist_ok=True)
    with open(_mark(root, path), "w", encoding="utf-8") as handle:
        handle.write(path + "\n")


def tidy(root: str, path: str) -> list[str]:
    """What is wrong with one file."""
    ran = _run_tidy(root, path, [_header_of(path)], *(["-xc++"] if path.endswith(".h") else []))
    if ran.returncode == 0:
        _passed(root, path)
        return []
    found = [line.replace(root + "/", "") for line in ran.stdout.splitlines() if re.search(r": (error|warning): ", line)]
    return found or [f"{path}: clang-tidy failed: {ran.stderr.strip()[-500:]}"]


def tidy_together(root: str, paths: list[str]) -> list[str]:
    """What is wrong with these neighbours."""
    if len(paths) > 1:
        with tempfile.NamedTemporaryFile("w", suffix=".cc", encoding="utf-8") as source:
            source.writelines(f'#include "{path}"\n' for path in paths)
            source.flush()
            ran = _run_tidy(root, source.name, {*paths, *map(_header_of, paths)})
        if ran.returncode == 0:
            for path in paths:
                _passed(root, path)
            return []
        erring = {os.path.splitext(os.path.normpath(name))[0] for name in re.findall(r"^(\S+?):\d+:\d+: error: ", ran.stdout, re.M)}
        apart = [path for path in paths if any(name.endswith(os.path.splitext(path)[0]) for name in erring)]
        if not 0 < len(apart) < len(paths):
            apart = paths[:len(paths) // 2]
        return tidy_together(root, apart) + tidy_together(root, [path for path in paths if path not in apart])
    return tidy(root, paths[0])


def together(root: str, paths: Iterable[str]) -> list[list[str]]:
    """Files of one top folder, tests apart, in groups in which no two define the same name."""
    groups: list[tuple[str, list[str], set[str]]] = []
    for path in paths:
        folder = path.split("/")[0] + (" tests" if path.endswith("_test.cc") else "")
        names = set(_DEFINED.findall(tree.read(root, path).replace(" final", "")))
        for place, members, taken in groups:
            if place == folder and len(members) < TOGETHER_MAX and not taken & names:
                members.append(path)
                taken |= names
                break
        else:
            groups.append((folder, [path], names))
    return [members for _, members, _ in groups]


def _run_linter(root: str, command: list[str], paths: Iterable[str], **env: str) -> list[str]:
    """Returns the findings of a linter that prints one on each line."""
    paths = list(paths)
    if not paths:
        return []
    try:
        ran = subprocess.run([*command, *paths], cwd=root, capture_output=True, text=True, check=False, env={**os.environ, **env})
    except FileNotFoundError:
        return [f"{command[0]} is not installed: see ci/packages.txt"]
    lines = [line.removeprefix(root + "/") for line in ran.stdout.splitlines() if not re.fullmatch(r"\s*|\d+ problems?", line)]
    return (lines or [f"{command[0]} failed: {ran.stderr.strip()[-500:]}"]) if ran.returncode else []


# Modules of the release have no types: what they give is taken as it comes.
MYPY = ["mypy", "--no-error-summary", "--follow-imports=silent", "--ignore-missing-imports", "--scripts-are-modules",
        "--warn-unreachable", "--disallow-untyped-defs", "--disallow-incomplete-defs", "--cache-dir=build/ci/mypy"]
MYPY_PATH = "ci:ci/benchmarks:ci/checks:ci/process:ci/stages:ci/trials"
SHELLCHECK = ["shellcheck", "--norc", "--external-sources", "--format=gcc"]
ESLINT = ["eslint", "--no-eslintrc", "--no-ignore", "--config", os.path.join(CI, "checks", "eslint.json"), "--format=unix"]
BROWSER_SCRIPTS = "scenarios/testbed/trace/page/"
# The modules of Debian's eslint. Only Debian's own build of node looks there by default.
NODE_PATH = "/usr/share/nodejs"


def changed_since_release(root: str) -> Optional[set[str]]:
    """Returns the files that differ from the last release, including untracked ones; None if git cannot compare with it."""
    release = list(release_engines.releases(root).values())[-1]
    queries = (["diff", "-z", "--name-only", "--no-renames", "--relative", release, "--"], ["ls-files", "-z", "--others", "--exclude-standard"])
    try:
        listed = [subprocess.run(["git", "-C", root, *query], capture_output=True, text=True, check=True).stdout for query in queries]
    except (FileNotFoundError, subprocess.CalledProcessError):
        return None
    return set("".join(listed).split("\0")[:-1])


def translation_units(root: str, paths: list[str]) -> list[str]:
    """Returns the sources among `paths`, and the headers that are not linted with one of those sources."""
    covered = {_header_of(path) for path in paths if path.endswith(".cc") and _header_of(path) in _INCLUDE.findall(tree.read(root, path))}
    return [path for path in paths if path.endswith((".cc", ".h")) and path not in covered]


def check(root: str, jobs: Optional[int] = None, only: Optional[set[str]] = None) -> tuple[list[str], int]:
    """`only`: of C++ these files."""
    old, problems = old_files(root)
    paths = [path for path in tree.files(root, "") if path not in old]
    cxx = translation_units(root, [path for path in paths if only is None or path in only])
    python = scripts(root, paths, ".py", _PYTHON)
    shell = scripts(root, paths, ".sh", _SHELL)
    javascript = [path for path in paths if path.endswith(".js")]
    unknown = [path for path in cxx if not os.path.exists(_mark(root, path))]
    with ThreadPoolExecutor(jobs or len(os.sched_getaffinity(0))) as pool:
        for found in pool.map(functools.partial(tidy_together, root), together(root, unknown)):
            problems += found
    problems += _run_linter(root, ["pyflakes3"], python)
    problems += _run_linter(root, MYPY, (path for path in python if not path.endswith("_test.py")), MYPYPATH=MYPY_PATH)
    problems += _run_linter(root, SHELLCHECK, shell)
    browser = [path for path in javascript if path.startswith(BROWSER_SCRIPTS)]
    problems += _run_linter(root, [*ESLINT, "--env=browser"], browser, NODE_PATH=NODE_PATH)
    problems += _run_linter(root, [*ESLINT, "--env=node"], (path for path in javascript if path not in browser), NODE_PATH=NODE_PATH)
    return problems, len(cxx) + len(python) + len(shell) + len(javascript) + len(old)


def check_new(root: str) -> tuple[list[str], int]:
    changed = changed_since_release(root)
    if changed is None:
        print("WARNING: the commit of the last release is missing, so all C++ files are linted; a full clone is faster", flush=True)
    return check(root, only=changed)


if __name__ == "__main__":
    if sys.argv[1:] == ["--new"]:
        sys.exit(tree.report("lint", *check_new(tree.ROOT)))
    tree.main("lint", check)
