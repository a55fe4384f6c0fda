"""The commands of README.md, of CONTRIBUTING.md's section on the simulator and of the manual's two tutorials work as they are printed."""

import os
import re
import shutil
import unittest
from pathlib import Path

from guide import MANUAL, Guide, GuideCase
from harness import ROOT

SENTINEL_PORTS = (26001, 26002, 26003)
SAMPLE = re.compile(r"^```text\n.*?^```\n", re.M | re.S)
# The incident of the README: the primary of the tutorial's shard is paused until it has been replaced.
INCIDENT = """
    until redis-cli -p 7002 INFO replication | grep sync_member:1; do sleep 0.2; done
    kill -STOP $primary
    until redis-cli -p 7002 INFO replication | grep role:master; do sleep 0.2; done
    kill -CONT $primary
    until redis-cli -p 7001 INFO replication | grep master_link_status:up; do sleep 0.2; done
    until norn-server --status 127.0.0.1:7003; do sleep 1; done
    norn-server --status 127.0.0.1:7003 --bundle incident
"""
IS_SYNCHRONOUS = """
    until redis-cli -p 7001 INFO replication | grep ^sync_replicas:1; do sleep 0.2; done

"""
IS_ASYNCHRONOUS = """
    until redis-cli -p 7001 INFO cluster | grep ^cluster_sync_off_by:target-sync-replicas; do sleep 0.2; done
    until redis-cli -p 7001 SET order:1 paid | grep OK; do sleep 0.2; done
    for port in 7001 7002 7003; do redis-cli -p $port SHUTDOWN NOW; done
"""


def read(*path: str) -> str:
    return Path(*path).read_text(encoding="utf-8")


def without_figures(page: str) -> str:
    """Lets any text stand for the times, counts and hashes in a page's samples, which depend on the run or the build."""
    return SAMPLE.sub(lambda sample: re.sub(r"\b[0-9a-f]*\d[0-9a-f]*\b(?:[.:_]\d+)*", "...", sample.group()), page)


def use_of_readme(command: str) -> str:
    """Returns the README's example that begins with `command`, as a block of a guide with its sample."""
    ((line, output),) = re.findall(rf"^```console\n\$ ({re.escape(command)}.*?)\n(.*?)^```", read(ROOT, "README.md"), re.M | re.S)
    return f"\n## {command}\n\n    {line}\n\n```text\n{output}```\n"


class Tutorials(GuideCase):
    def reader_of(self, text: str, exits: dict[str, int] | None = None) -> Guide:
        """Opens a page that the test has put together."""
        Path(self.path("page.md")).write_text(text, encoding="utf-8")
        return self.guide(self.path("page.md"), exits=exits, ports=SENTINEL_PORTS)

    def test_the_readme_shows_the_status_and_explains_a_failover(self) -> None:
        shard = read(MANUAL, "tutorial.md").split("\n## Write\n")[0]
        stop = "\n    for port in 7001 7002 7003; do redis-cli -p $port SHUTDOWN NOW; done\n"
        explain = without_figures(use_of_readme("norn-sim explain"))
        self.reader_of(shard + use_of_readme("norn-server --status") + INCIDENT + explain + stop).finish()

    def test_synchronous_replication_is_switched_off_in_the_tutorials_shard(self) -> None:
        # runs the commands of guarantees.md
        shard = read(MANUAL, "tutorial.md").split("\n## Write\n")[0]
        self.reader_of(shard + IS_SYNCHRONOUS + read(MANUAL, "guarantees.md") + IS_ASYNCHRONOUS).finish()

    def test_the_readme_sweeps_a_test_suite(self) -> None:
        sweep = use_of_readme("norn-sim serve --sweep").replace("--sweep", "--sweep --faults lose-write")  # sweep_test.py tries all faults
        reader = self.reader_of(sweep, exits={"--sweep": 1})
        reader.program("pytest", 'exec /usr/bin/python3 -m pytest "$@"')
        shutil.copy(os.path.join(ROOT, "scenarios", "tools", "serve", "examples", "test_invoices.py"), reader.directory)
        reader.finish()

    def test_the_simulator_runs_as_contributing_says(self) -> None:
        section = read(ROOT, ".github", "CONTRIBUTING.md").split("\n## Simulate\n")[1].split("\n## ")[0]
        reader = self.reader_of(re.sub(r"--seeds 1\.\.\d+", "--seeds 1..1", section).replace("build/release/norn-sim", "norn-sim"))
        reader.program("ninja", "")
        os.symlink(os.path.join(ROOT, "scenarios"), os.path.join(reader.directory, "scenarios"))
        said = reader.finish()
        self.assertEqual(said.count("result=pass"), 2, said)
        self.assertIn("every slot served", said)
        self.assertTrue(os.path.exists(os.path.join(reader.directory, "build", "reports", "k_of_n-7.html")))

    def test_the_first_tutorial_kills_a_primary_and_loses_nothing(self) -> None:
        self.check_first_tutorial(self.play("tutorial.md", ports=SENTINEL_PORTS))

    def test_the_first_tutorial_needs_no_redis_cli(self) -> None:
        # runs the commands of install.md
        reader = self.reader_of(read(MANUAL, "install.md") + SAMPLE.sub("", read(MANUAL, "tutorial.md")))  # the substitute prints bare replies
        reader.program("redis-cli", "exit 127")
        self.check_first_tutorial(reader.finish())

    def check_first_tutorial(self, said: str) -> None:
        told = re.findall(r'^(?:\(integer\) |")?(OK 3|100|paid|role:\w+|master_link_status:up)\b', said, re.M)
        self.assertEqual(told, ["OK 3"] * 3 + ["100", "100", "paid", "role:master", "master_link_status:up"], said)

    def test_the_testbed_tutorial_loses_writes_replays_that_and_proves_the_fix(self) -> None:
        # runs the commands of tutorial-testbed.md
        said = self.reader_of(without_figures(read(MANUAL, "tutorial-testbed.md"))).finish()
        before, after = re.findall(r"^partition +[\d.]+ s \(1\) +[\d.]+ s \(1\) +(\d+) \(1\)", said, re.M)
        self.assertGreater(int(before), 0, said)
        self.assertIn(f" lost={before} result=pass", said)
        self.assertIn("DATA LOST: node3 took over", said)
        self.assertEqual(after, "0")


if __name__ == "__main__":
    unittest.main()
