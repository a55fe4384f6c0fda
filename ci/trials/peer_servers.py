#!/usr/bin/env python3
"""Runs the tests of norn beside other servers (MODULES) with each of those that are named, and prints a table.

Debian's packages of every suite have such servers (valkey-server, redis-server; `dpkg-deb -x FILE FOLDER` unpacks one beside what is
installed). norn is the release build, or NORN_SERVER. NORN_PORTS: the first of the thousand ports to use (default: 21000).
"""

import argparse
import os
import shutil
import subprocess
import sys
import unittest

sys.path.append(os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "stages"))
import conda_forge
import peer_versions

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
TESTS = os.path.join(ROOT, "ci", "process")
MODULES = ("peers_test", "takeover_test", "mixed_cluster_test")


def checks() -> list[str]:
    """The names of the tests: MODULE.CLASS.METHOD."""
    found = []
    def collect(suite: unittest.TestSuite) -> None:
        for test in suite:
            if isinstance(test, unittest.TestSuite):
                collect(test)
            else:
                found.append(test.id())
    collect(unittest.defaultTestLoader.loadTestsFromNames(MODULES))
    return found


def pinned_servers() -> list[str]:
    """Those that micromamba can get. Says how many are skipped."""
    paths = []
    for title, package, program, _ in peer_versions.PEERS:
        try:
            paths.append(os.path.join(conda_forge.programs([package]), program))
        except conda_forge.Unavailable as why:
            print(f"SKIPPED {title}: {why}")
    if len(paths) < len(peer_versions.PEERS):
        print(f"{len(peer_versions.PEERS) - len(paths)} skipped")
    return paths


def version(path: str) -> str:
    """As the server tells it: "Valkey server v=9.1.2 ..."; Valkey 7.2 leaves out its name."""
    said = subprocess.run([path, "--version"], capture_output=True, text=True, check=True).stdout.split()
    name = "Valkey" if said[0] == "Server" else said[0]
    return name + " " + next(word[2:] for word in said if word.startswith("v="))


def run(check: str, path: str) -> tuple[str, str]:
    """(ok, - or FAILED; what the test said)."""
    ran = subprocess.run([sys.executable, "-m", "unittest", "-v", check], cwd=TESTS, text=True, check=False,
                         env={**os.environ, "NORN_PEER": path}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return ("FAILED" if ran.returncode else "-" if "skipped=" in ran.stdout else "ok"), ran.stdout


def main() -> int:
    """The exit code."""
    parser = argparse.ArgumentParser(prog="ci/peers", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("server", nargs="*", help="path of a valkey-server or redis-server")
    parser.add_argument("--conda-forge", action="store_true", help="Valkey 9.1 and Redis 8.8 too, by micromamba; the default without a server")
    parser.add_argument("--only", default="", metavar="TEXT", help="checks with this in their names")
    arguments = parser.parse_args()
    paths = [os.path.abspath(shutil.which(path) or path) for path in arguments.server]
    if arguments.conda_forge or not paths:
        paths += pinned_servers()
    if not paths:
        return 0
    sys.path.insert(0, TESTS)
    names = [version(path) for path in paths]
    chosen = [check for check in checks() if arguments.only in check]
    titles = {check: check.split(".", 1)[1] for check in chosen}
    width = max(map(len, titles.values()))
    print(" " * width, *names, sep="  ", flush=True)
    failures = []
    for check in chosen:
        print(titles[check].ljust(width), end="", flush=True)
        for name, path in zip(names, paths):
            verdict, said = run(check, path)
            print("  " + verdict.ljust(len(name)), end="", flush=True)
            if verdict == "FAILED":
                failures.append(f"{check}, {name}:\n{said[-3000:]}")
        print(flush=True)
    print("\n".join(["", *failures]) if failures else "-: the server has no such thing, or README does not promise it")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
