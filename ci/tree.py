"""What the checks share: the files of the house, C++ text without comments and strings, and one way to report."""

import fnmatch
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))


def _listed_by_git(root: str) -> list[str]:
    """Empty without git, without a repository at root, or if git refuses a repository of another user."""
    if not shutil.which("git") or not os.path.exists(os.path.join(root, ".git")):
        return []
    return subprocess.run(["git", "-C", root, "ls-files", "-co", "--exclude-standard"],
                          check=False, capture_output=True, text=True).stdout.splitlines()


def _walk(root: str) -> Iterator[str]:
    """Yields the files that root's .gitignore does not exclude. It knows wildcards and leading and trailing slashes, but not `!`."""
    patterns = [".git", *(read(root, ".gitignore").splitlines() if os.path.exists(os.path.join(root, ".gitignore")) else [])]

    def is_ignored(path: str, is_directory: bool) -> bool:
        return any(fnmatch.fnmatchcase(path if "/" in pattern.rstrip("/") else os.path.basename(path), pattern.strip("/"))
                   for pattern in patterns if is_directory or not pattern.endswith("/"))

    for parent, directories, names in os.walk(root):
        prefix = (os.path.relpath(parent, root) + "/").removeprefix("./")
        directories[:] = [name for name in directories if not is_ignored(prefix + name, True)]
        yield from (prefix + name for name in names if not is_ignored(prefix + name, False))


def files(root, suffixes):
    """Paths relative to root of everything git would carry (tracked or new, not ignored), sorted. Works without git too."""
    listed = _listed_by_git(root) or _walk(root)
    return sorted(path for path in set(listed)
                  if path.endswith(suffixes) and os.path.isfile(os.path.join(root, path)))


def read(root, path):
    with open(os.path.join(root, path), encoding="utf-8") as handle:
        return handle.read()


_BLANKABLE = re.compile(
    r'//[^\n]*|/\*.*?\*/|R"([^()\\ ]{0,16})\(.*?\)\1"'
    r'|"(?:[^"\\\n]|\\.)*"|(?<![0-9A-Za-z_])\'(?:[^\'\\\n]|\\.)*\'', re.S)


def code_only(text):
    """C++ with comments and the insides of literals blanked; every character keeps its line and column."""
    def blank(match):
        token = match.group(0)
        keep = "" if token[0] == "/" else token[0]
        return keep.ljust(len(token)) if "\n" not in token else re.sub(r"[^\n]", " ", token)
    return _BLANKABLE.sub(blank, text)


def allow_list(path, fields):
    """Lines of `fields` words and then a reason; '#' starts a comment. Returns {tuple(words): reason}."""
    entries = {}
    if not os.path.exists(path):
        return entries
    with open(path, encoding="utf-8") as handle:
        for number, line in enumerate(handle, 1):
            line = line.split("#", 1)[0].strip()
            if not line:
                continue
            words = line.split(None, fields)
            if len(words) <= fields:
                raise SystemExit(f"{path}:{number}: needs {fields} words and a reason: {line}")
            entries[tuple(words[:fields])] = words[fields]
    return entries


def report(name, problems, examined):
    """Prints the verdict and returns the exit code. A check that examined nothing has not passed."""
    if examined == 0:
        problems = list(problems) + ["nothing was examined"]
    for problem in problems:
        print(problem)
    print(f"{name}: {examined} examined, {len(problems)} problems")
    return 1 if problems else 0


def main(name, check):
    """Runs check(root) -> (problems, examined) for a script; an argument names another root."""
    root = os.path.abspath(sys.argv[1]) if len(sys.argv) > 1 else ROOT
    problems, examined = check(root)
    sys.exit(report(name, problems, examined))
