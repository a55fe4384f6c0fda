#!/usr/bin/env python3
"""Upgrades a cluster of real processes under load by the lines of server/manual/upgrade.md, and takes it back: from norn's last
release, and from redis-server or the programs that are named.

Three primaries with a replica each; ioredis writes all the time. Prints, for each way, acknowledged writes that were lost (must be 0),
the longest time that a key could not be written (at most 0.5 s), and errors that the client reported (0).
"""

import argparse
import json
import os
import shutil
import subprocess
import sys
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path[:0] = [os.path.join(ROOT, "ci", "stages"), os.path.join(ROOT, "ci", "process")]

import release_engines  # noqa: E402
from cluster import REDIS  # noqa: E402
from harness import HOST, NORN, Server  # noqa: E402
from node_client_test import NODE, install_client  # noqa: E402
from peer import PeerCase  # noqa: E402
from peer_servers import version  # noqa: E402

TITLE = "## Upgrade without downtime"
LONGEST_MS = 500


def manual_lines() -> str:
    """The loop that upgrades a cluster."""
    with open(os.path.join(ROOT, "server", "manual", "upgrade.md"), encoding="utf-8") as handle:
        section = handle.read().split(TITLE + "\n", 1)[1].split("\n## ", 1)[0]
    return "\n".join(line[4:] for line in section.splitlines() if line.startswith("    "))


class Upgrade(PeerCase):
    """A cluster of its own, which ends with it."""

    def runTest(self) -> None:  # pylint: disable=invalid-name
        """Nothing by itself: measure() is called."""

    def change(self, servers: list[Server], program: str) -> None:
        """Runs the manual's loop. The variables and the function that the page defines earlier are set for this cluster."""
        primaries, replicas = (" ".join(str(server.port) for server in group) for group in (servers[:3], servers[3:]))
        folders = " ".join(f"[{server.port}]={server.folder}" for server in servers)
        start = f"{program} --bind {HOST} --port $1 --dir ${{folder[$1]}} --cluster-enabled yes --cluster-node-timeout 2000"
        lines = f"primaries='{primaries}'; replicas='{replicas}'; start_node() {{ {start} & }}\n{manual_lines()}"
        assert all(name in manual_lines() for name in ("$replicas $primaries", "start_node $port")), "the manual's loop uses other names"
        with open(self.path("lines"), "w+", encoding="utf-8") as output:  # no pipe: the servers would keep it open
            done = subprocess.run(["bash", "-c", f"set -eu; declare -A folder=({folders})\n{lines}"], stdout=output, stderr=output,
                                  stdin=subprocess.DEVNULL, timeout=120, check=False)
            output.seek(0)
            self.assertEqual(done.returncode, 0, output.read()[-4000:])

    def write_during(self, servers: list[Server], program: str) -> dict[str, Any]:
        """What writer.js says of the change."""
        ports = [str(server.port) for server in servers]
        with subprocess.Popen(["node", os.path.join(NODE, "writer.js"), *ports], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True) as writer:
            try:
                self.change(servers, program)
                said = writer.communicate(timeout=60)[0]
            finally:
                writer.kill()  # does nothing where it has ended
        self.assertEqual(writer.returncode, 0, said)
        result: dict[str, Any] = json.loads(said)
        return result

    def measure(self, name: str, old: str) -> bool:
        """From the old program to today's norn and back. Prints a line for each way; whether all was well."""
        servers = [self.node(path=old) for _ in range(6)]
        self.addCleanup(self.end_all, servers)
        self.create(servers, 1)
        self.learn(servers[0])
        today = " ".join([NORN, *(f"--{option} {value}" for option, value in self.written().items())])
        passed = True
        for way, program in ((f"{name} to today's norn", today), (f"today's norn to {name}", old)):
            saw = self.write_during(servers, program)
            good = saw["lost"] == 0 and not saw["errors"] and saw["longest_ms"] <= LONGEST_MS
            passed &= good
            print(f"{way}: {saw['writes']} writes, {saw['lost']} keys lost one; a key waited {saw['longest_ms']} ms at most; "
                  f"{len(saw['errors'])} errors {' '.join(saw['errors'][:1])}{'' if good else '  <- missed'}", flush=True)
        return passed

    @staticmethod
    def end_all(servers: list[Server]) -> None:
        """Those that the lines started are not this program's children."""
        for server in servers:
            subprocess.run(["redis-cli", "-p", str(server.port), "SHUTDOWN", "NOSAVE"], capture_output=True, check=False)


def main() -> int:
    """The exit code."""
    parser = argparse.ArgumentParser(prog="ci/upgrade", description=(__doc__ or "").split("\n", maxsplit=1)[0])
    parser.add_argument("server", nargs="*", default=[REDIS], help="path of a valkey-server or redis-server (default: redis-server)")
    parser.add_argument("--only", choices=("norn", "others"), help="the last release of norn, or those that are named")
    arguments = parser.parse_args()
    install_client()
    olds = {}  # its program, by name
    if arguments.only != "others":
        release, commit = list(release_engines.releases(ROOT).items())[-1]
        olds[f"norn {release}"] = release_engines.build(ROOT, release, commit, os.cpu_count() or 1, release_engines.SERVER)
    if arguments.only != "norn":
        paths = [os.path.abspath(shutil.which(path) or path) for path in arguments.server]
        olds.update({version(path): path for path in paths})
    passed = True
    for name, old in olds.items():
        case = Upgrade()
        case.setUp()
        try:
            passed &= case.measure(name, old)
        finally:
            case.doCleanups()
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
