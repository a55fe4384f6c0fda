#!/usr/bin/env python3
"""Engines of released versions as shared objects, each built from the history of this repository.

A release is compiled as it was, with its own CMakeLists.txt; only what joins it to a simulator (net/module, engine/env/abi) is
today's. Nothing is built again while neither changes.
"""

import argparse
import hashlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree

RELEASES = "ci/releases.txt"
SEAM = ("engine/env/abi", "net/module")
OUT = "build/releases"
ENGINE = "norn-engine.so"
SERVER = "norn-server"
# Both lie within a release's sources: ccache makes only such paths relative, so that other checkouts find what this one compiled.
SEAM_COPY, BUILD = "source/seam", "source/build"


class Unbuildable(Exception):
    """Why a release could not be built, for people."""


def releases(root: str) -> dict[str, str]:
    """Commits by version, oldest first."""
    found = {}
    with open(os.path.join(root, RELEASES), encoding="utf-8") as lines:
        for line in lines:
            if line.strip() and not line.startswith("#"):
                version, commit = line.split()
                found[version] = commit
    return found


def is_loaded_by(scenario_text: str) -> bool:
    """Tells whether a scenario names an earlier release, by its version or as `last`."""
    return bool(re.search(r'^(from|to|release) = [^#\n]*(\d\.\d+\.\d|\blast\b)', scenario_text, re.M))


def stamp_of(root: str, commit: str) -> str:
    """Changes with whatever the engine is built of."""
    digest = hashlib.sha256(commit.encode())
    for folder in SEAM:
        for name in sorted(os.listdir(os.path.join(root, folder))):
            with open(os.path.join(root, folder, name), "rb") as file:
                digest.update(name.encode() + b"\0" + file.read())
    return digest.hexdigest()


def read(path: str) -> str:
    """Its text; "" where there is none."""
    try:
        with open(path, encoding="utf-8") as file:
            return file.read()
    except FileNotFoundError:
        return ""


def unpack(root: str, version: str, commit: str, to: str) -> None:
    """The release's tree into to/source, and today's seam into SEAM_COPY."""
    git = ["git", "-C", root]
    if subprocess.run([*git, "cat-file", "-e", commit], capture_output=True, check=False).returncode != 0:  # a shallow clone
        subprocess.run([*git, "fetch", "-q", "--unshallow"], capture_output=True, check=False)
    archive = subprocess.run([*git, "archive", commit], capture_output=True, check=False)
    if archive.returncode != 0:
        raise Unbuildable(f"{version}: commit {commit[:12]} is not in this repository: {archive.stderr.decode().strip()}")
    shutil.rmtree(os.path.join(to, "source"), ignore_errors=True)
    os.makedirs(os.path.join(to, "source"))
    subprocess.run(["tar", "-x", "-C", os.path.join(to, "source")], input=archive.stdout, check=True)
    for folder in SEAM:
        shutil.copytree(os.path.join(root, folder), os.path.join(to, SEAM_COPY, folder))


def compile_target(to: str, target: str, jobs: int) -> None:
    """Leaves TARGET in BUILD. Warnings are off: a release was free of them only with its own flags, and cannot be changed."""
    seam = os.path.join(to, SEAM_COPY)
    configure = ["cmake", "-S", os.path.join(to, "source"), "-B", os.path.join(to, BUILD), "-G", "Ninja",
                 "-DCMAKE_BUILD_TYPE=Release", "-DCMAKE_CXX_FLAGS_RELEASE=-O1 -w", "-DNORN_TESTS=OFF",
                 "-DCMAKE_POSITION_INDEPENDENT_CODE=ON", f"-DNORN_SEAM={seam}",
                 f"-DCMAKE_PROJECT_norn_INCLUDE={seam}/net/module/old_release.cmake"]
    for command in (configure, ["ninja", "-C", os.path.join(to, BUILD), f"-j{jobs}", target]):
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Unbuildable(done.stdout[-4000:] + done.stderr[-4000:])


def check_seam(root: str, version: str, commit: str) -> None:
    """Raises Unbuildable unless today's seam compiles with the release's headers, and in its standard."""
    with tempfile.TemporaryDirectory(prefix="norn-seam-") as to:
        unpack(root, version, commit, to)
        done = subprocess.run(["g++", "-std=c++20", "-fsyntax-only", "-w", f"-I{SEAM_COPY}", "-Isource", "-isystem/usr/include/lua5.1",
                               f"{SEAM_COPY}/net/module/engine_module.cc"], cwd=to, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise Unbuildable(done.stderr[:4000])
    print(f"release {version}: net/module compiles with its headers")


def is_built(root: str, version: str, commit: str, target: str = ENGINE) -> bool:
    """Whether the target exists and is up to date. Needs no git."""
    built = os.path.join(root, OUT, version, target)
    return os.path.exists(built) and read(built + ".stamp") == stamp_of(root, commit)


def build(root: str, version: str, commit: str, jobs: int, target: str = ENGINE) -> str:
    """The path of the engine, or of the server; says what it did."""
    to = os.path.join(root, OUT, version)
    built, stamp = os.path.join(to, target), os.path.join(to, target + ".stamp")
    wanted = stamp_of(root, commit)
    if is_built(root, version, commit, target):
        print(f"release {version}: {os.path.relpath(built, root)} is up to date")
        return built
    began = time.monotonic()
    unpack(root, version, commit, to)
    compile_target(to, target, jobs)
    os.replace(os.path.join(to, BUILD, target), built)
    with open(stamp, "w", encoding="utf-8") as file:
        file.write(wanted)
    print(f"release {version}: {os.path.relpath(built, root)}, built in {time.monotonic() - began:.0f} s")
    return built


def main() -> int:
    """The exit code."""
    parser = argparse.ArgumentParser(prog="ci/releases", description=(__doc__ or "").split("\n", maxsplit=1)[0])
    parser.add_argument("version", nargs="*", help=f"which (default: all of {RELEASES})")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, help="compilers at once")
    parser.add_argument("--servers", action="store_true", help="their norn-server as well (ci/upgrade)")
    parser.add_argument("--check", action="store_true", help="build nothing; only check that net/module compiles with their headers")
    arguments = parser.parse_args()
    known = releases(tree.ROOT)
    for version in arguments.version or known:
        if version not in known:
            parser.error(f"{version} is not in {RELEASES} (there are {', '.join(known)})")
        try:
            if arguments.check:
                check_seam(tree.ROOT, version, known[version])
                continue
            for target in (ENGINE, SERVER) if arguments.servers else (ENGINE,):
                build(tree.ROOT, version, known[version], arguments.jobs, target)
        except Unbuildable as error:
            print(f"release {version}: {error}", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
