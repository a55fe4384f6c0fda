#!/usr/bin/env python3
"""norn's version is kVersion in engine/base/version.h, from which the programs and every artifact take it. The chart has a copy, since
Helm installs it from a checkout too, and the changelog must begin with an entry for it.

Usage: check_version.py [ROOT]
       check_version.py --print          the version
       check_version.py --set VERSION    writes it to version.h and the chart (ci/release --set-version)
"""

import os
import pathlib
import re
import sys

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree

# A file, and the text before the version in it.
SOURCE = ("engine/base/version.h", ' kVersion = "')
COPIES = (("server/package/helm/Chart.yaml", "^version: "), ("server/package/helm/Chart.yaml", '^appVersion: "'))
CHANGELOG = ("server/package/changelog", r"\Anorn \(")
_VERSION = r"\d+\.\d+\.\d+"


def version_at(root: str, path: str, before: str) -> str:
    found = re.search(before + r'([^\s")]+)', tree.read(root, path), re.M)
    return found.group(1) if found else "no version"


def set_version(root: str, version: str) -> None:
    if not re.fullmatch(_VERSION, version):
        sys.exit(f"version: {version} is no version like 1.2.3")
    for path, before in (SOURCE, *COPIES):
        text = re.sub(rf'({before})[^\s")]+', rf"\g<1>{version}", tree.read(root, path), count=1, flags=re.M)
        pathlib.Path(root, path).write_text(text, encoding="utf-8")


def check(root: str) -> tuple[list[str], int]:
    version, places = version_at(root, *SOURCE), (*COPIES, CHANGELOG)
    problems = [] if re.fullmatch(_VERSION, version) else [f"{SOURCE[0]}: has {version}, which is not like 1.2.3"]
    problems += [f"{path}: has {found}, but {SOURCE[0]} has {version}" for path, before in places
                 if (found := version_at(root, path, before)) != version]
    return problems, len(places)


if __name__ == "__main__":
    if sys.argv[1:] == ["--print"]:
        print(version_at(tree.ROOT, *SOURCE))
    elif len(sys.argv) == 3 and sys.argv[1] == "--set":
        set_version(tree.ROOT, sys.argv[2])
    else:
        tree.main("version", check)
