#!/usr/bin/env python3
"""Each artifact carries the licence notice of everything that norn-server and norn-sim are made with.

The build says what that is: every header, library and data file from outside the source tree, and the shared libraries that these
need. Debian's copyright file of the package that owns such a file must be in the artifact's share/doc/norn/third-party, and so must
that of each row of server/package/third_party.txt.

Usage: check_notices.py BUILD_DIR ARTIFACT...     (a Debian package, a tarball of ci/tarball, or an image's .tar of ci/image)
"""

import glob
import io
import json
import os
import pathlib
import re
import subprocess
import sys
import tarfile
from collections.abc import Iterable

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree

PROGRAMS = ("norn-server", "norn-sim")
TABLE = "server/package/third_party.txt"
NOTICES = "share/doc/norn/third-party/"
# The headers and the runtime of a GCC that is not Debian's. The notice of Debian's covers them.
_OF_GCC = re.compile(r"/lib/gcc/|/lib(stdc\+\+|gcc_s)\.so[.\d]*$")


def _output(*argv: str) -> str:
    return subprocess.run(argv, capture_output=True, text=True, check=True).stdout


def _library(name: str) -> str:
    """The file that the linker takes for -lNAME."""
    shared = _output("c++", f"-print-file-name=lib{name}.so").strip()
    return shared if os.path.isabs(shared) else _output("c++", f"-print-file-name=lib{name}.a").strip()


def foreign_files(build: str, programs: Iterable[str]) -> set[str]:
    """The files from outside the source tree and the build directory that went into the programs."""
    def tool(*arguments: str) -> str:
        return _output("ninja", "-n", "-C", build, "-t", *arguments)
    files: set[str] = set()
    for program in programs:
        inputs = [line.strip("'") for line in tool("inputs", program).splitlines()]
        files.update(inputs, re.findall(r"^    (\S.*)", tool("deps", *(path for path in inputs if path.endswith((".o", ".gch")))), re.M))
        files.update(map(_library, re.findall(r" -l(\S+)", tool("commands", "-s", program))))
        files.update(re.findall(r"(/\S+) \(0x", _output("ldd", os.path.join(build, program))))
    cache = tree.read(build, "CMakeCache.txt")
    own = tuple(path + "/" for path in re.findall(r"^CMAKE_(?:HOME_DIRECTORY|CACHEFILE_DIR):INTERNAL=(.*)", cache, re.M))
    return {os.path.realpath(path) for path in files if os.path.isabs(path) and not path.startswith(own)}


def owners(paths: set[str]) -> dict[str, str]:
    """The Debian package of each file that has one. dpkg knows some files of /usr/lib by their older path in /lib."""
    names = {name: path for path in paths for name in (path, path.removeprefix("/usr"))}
    said = subprocess.run(["dpkg-query", "--search", *names], capture_output=True, text=True, check=False).stdout
    return {names[name]: package for package, name in re.findall(r"^([a-z0-9][-+.a-z0-9]*)(?::\w+)?(?:, .*)?: (/.*)", said, re.M)}


def wanted_notices(files: set[str], rows: Iterable[str]) -> tuple[dict[str, bytes], list[str]]:
    """The text of each notice by the reason for it, and the problems with finding them."""
    owned = {path: "libstdc++6" for path in files if _OF_GCC.search(path)} | owners(files)
    problems = [f"{path}: belongs to no Debian package, so its licence is unknown" for path in sorted(files - set(owned))]
    reasons = {row: TABLE for row in rows} | {package: path for path, package in sorted(owned.items())}
    wanted = {}
    for package, reason in reasons.items():
        found = glob.glob(f"/usr/share/doc/{package}/copyright")
        if not found:
            problems.append(f"{package} ({reason}): /usr/share/doc has no copyright file of it")
        wanted.update({f"{path.split('/')[-2]} ({reason})": pathlib.Path(path).read_bytes() for path in found})
    return wanted, problems


def _notices_in_tar(tar: tarfile.TarFile) -> set[bytes]:
    def read(member: str | tarfile.TarInfo) -> bytes:
        file = tar.extractfile(member)
        return file.read() if file else b""
    found = set()
    for member in tar:
        if NOTICES in member.name:
            found.add(read(member))
        elif member.name == "manifest.json":
            for layer in json.loads(read(member))[0]["Layers"]:
                found |= _notices_in_tar(tarfile.open(fileobj=io.BytesIO(read(layer))))
    return found


def carried_notices(artifact: str) -> set[bytes]:
    if artifact.endswith(".deb"):
        content = subprocess.run(["dpkg-deb", "--fsys-tarfile", artifact], capture_output=True, check=True).stdout
        return _notices_in_tar(tarfile.open(fileobj=io.BytesIO(content)))
    with tarfile.open(artifact) as tar:
        return _notices_in_tar(tar)


def check(build: str, programs: Iterable[str], rows: Iterable[str], artifacts: Iterable[str]) -> tuple[list[str], int]:
    files = foreign_files(build, programs)
    wanted, problems = wanted_notices(files, rows)
    for artifact in artifacts:
        carried = carried_notices(artifact)
        problems += [f"{artifact}: has no licence notice of {what}" for what, text in sorted(wanted.items()) if text not in carried]
    return problems, len(files)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit(tree.report("notices", *check(sys.argv[1], PROGRAMS, re.findall(r"^[a-z]\S*", tree.read(tree.ROOT, TABLE), re.M), sys.argv[2:])))
