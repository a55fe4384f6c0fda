"""The commands of README.md and of the manual's two tutorials work when they are pasted in order into one shell.

Ports are free ones, the programs are those of the build, and loads and ranges of seeds are smaller.
"""

import contextlib
import os
import re
import shlex
import shutil
import signal
import subprocess
import unittest

from cluster import free_node_port
from harness import HOST, NORN, ROOT, FolderCase

NORN_SIM = os.environ.get("NORN_SIM", os.path.join(ROOT, "build", "release", "norn-sim"))
LIMIT_S = 600
PORTS = r"\b(6379|638[1-3]|700[1-3]|2600[1-3])\b"
# These lines of the README build, test or install.
SKIPPED = ("ci/test", "ci/package ", "sudo apt install ", "ninja ", "cmake ")
# What a reader does with a server in the foreground.
UNTIL_STOPPED = "ci/start & until redis-cli PING 2>/dev/null | grep PONG; do sleep 0.1; done; kill $!; wait $!"


def read(*path: str) -> str:
    with open(os.path.join(*path), encoding="utf-8") as file:
        return file.read()


def commands(page: str) -> list[str]:
    """Returns the indented lines outside of fences, which hold output."""
    return re.findall(r"^    (.*)$", re.sub(r"^```.*?^```", "", page, flags=re.M | re.S), re.M)


class Tutorials(FolderCase):
    def setUp(self) -> None:
        super().setUp()
        self.ports = {"6379": str(free_node_port())}
        norn = shlex.quote(os.path.abspath(NORN))
        self.program("build/release/norn-server", f'exec {norn} "$@" --bind {HOST} --threads 1')
        self.program("build/release/norn-sim", f'exec {shlex.quote(os.path.abspath(NORN_SIM))} "$@"')
        self.program("ci/start", f'exec build/release/norn-server "$@" --port {self.ports["6379"]}')
        # A later -p wins, so no command reaches the real default port.
        self.program("bin/redis-cli", f'exec {shutil.which("redis-cli")} -p {self.ports["6379"]} "$@"')
        self.program("bin/redis-benchmark", f'exec {shutil.which("redis-benchmark")} -p {self.ports["6379"]} "$@" -n 320 -c 2')
        os.symlink(os.path.join(ROOT, "scenarios"), self.path("scenarios"))

    def program(self, name: str, line: str) -> None:
        os.makedirs(os.path.dirname(self.path(name)), exist_ok=True)
        with open(self.path(name), "w", encoding="utf-8") as file:
            file.write(f"#!/bin/bash\n{line}\n")
        os.chmod(self.path(name), 0o755)

    def port(self, match: re.Match[str]) -> str:
        if match.group(0) not in self.ports:
            self.ports[match.group(0)] = str(free_node_port())
        return self.ports[match.group(0)]

    def paste(self, lines: list[str], installed: bool) -> str:
        """Runs the lines until one fails, and returns their output. Only an installed norn is on the PATH."""
        script = re.sub(PORTS, self.port, "\n".join(lines))
        path = [self.path("bin"), *([self.path("build/release")] if installed else []), os.environ["PATH"]]
        with open(self.path("output"), "w", encoding="utf-8") as output:  # no pipe: the servers would keep it open
            shell = subprocess.Popen(["bash", "-e", "-c", script], cwd=self.folder, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                     env={**os.environ, "PATH": ":".join(path), "TMPDIR": self.folder}, start_new_session=True)
        self.addCleanup(self.end, shell)
        with contextlib.suppress(subprocess.TimeoutExpired):
            shell.wait(LIMIT_S)
        said = read(self.folder, "output")
        self.assertEqual(shell.returncode, 0, said)
        self.assertNotRegex(said, "Sanitizer|runtime error:")
        return said

    def end(self, shell: subprocess.Popen[bytes]) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
        shell.wait()

    def test_the_readme_serves_runs_an_elastic_cluster_and_simulates(self) -> None:
        page = read(ROOT, "README.md").split("\n## The source tree\n")[0]
        lines = [UNTIL_STOPPED if line == "ci/start" else re.sub(r"--seeds 1\.\.\d+", "--seeds 1..1", line)
                 for line in commands(page) if not line.startswith(SKIPPED)]
        said = self.paste(lines, installed=False)
        self.assertRegex(said, r"(?m)^OK$")
        self.assertEqual(len(re.findall(r"SET: [\d.]+ requests per second", said)), 2, said)
        self.assertIn("shards_most:8", said)
        self.assertEqual(said.count("result=pass"), 2, said)
        self.assertIn("every slot served", said)
        self.assertTrue(os.path.exists(self.path("build/reports/k_of_n-7.html")))

    def test_the_first_tutorial_kills_a_primary_and_loses_nothing(self) -> None:
        self.check_first_tutorial([])

    def test_the_first_tutorial_needs_no_redis_cli(self) -> None:
        self.program("bin/redis-cli", "exit 127")
        self.check_first_tutorial(commands(read(ROOT, "server", "manual", "install.md").split("\n## A client\n")[1]))

    def check_first_tutorial(self, before: list[str]) -> None:
        said = self.paste(before + commands(read(ROOT, "server", "manual", "tutorial.md")), installed=True)
        told = re.findall(r"^(OK 3|100|paid|role:\w+|master_link_status:up)\b", said, re.M)
        self.assertEqual(told, ["OK 3"] * 3 + ["100", "100", "paid", "role:master", "master_link_status:up"], said)

    def test_the_testbed_tutorial_loses_writes_replays_that_and_proves_the_fix(self) -> None:
        said = self.paste(commands(read(ROOT, "server", "manual", "tutorial-testbed.md")), installed=True)
        before, after = re.findall(r"^partition +[\d.]+ s \(1\) +[\d.]+ s \(1\) +(\d+) \(1\)", said, re.M)
        self.assertGreater(int(before), 0, said)
        self.assertIn(f" lost={before} result=pass", said)
        self.assertIn("DATA LOST: node3 took over", said)
        self.assertEqual(after, "0")


if __name__ == "__main__":
    unittest.main()
