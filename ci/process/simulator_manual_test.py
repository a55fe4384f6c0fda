"""The commands of norn-sim's two manuals work as they stand there: scenarios/README.md for those who change the engine, and
server/manual/explain.md with its reference for those who investigate a failover. Only counts of seeds and times are smaller."""

import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from harness import ROOT

sys.path.insert(0, os.path.join(ROOT, "ci", "stages"))
import pages  # noqa: E402  a story that fails

NORN_SIM = os.environ.get("NORN_SIM", os.path.join(ROOT, "build", "release", "norn-sim"))
ENGINEERS = os.path.join(ROOT, "scenarios", "README.md")
GUIDE = os.path.join(ROOT, "server", "manual", "explain.md")
REFERENCE = os.path.join(ROOT, "server", "manual", "explain-reference.md")
LOGS = os.path.join(ROOT, "scenarios", "tools", "explain", "testdata", "failover")
HAPPENED = r"7101 failed, and \S*7106 took over"  # "db:7106" where a host has several nodes

# What the tools of a container platform or of systemd print: each line of a node with something before it.
PREFIXES = {"docker": "{node}  | ", "kubectl": "[pod/{node}/redis] ", "journalctl": "Dec 21 23:14:17 db redis-{node}[{node}]: "}


def commands(page: str) -> list[str]:
    with open(page, encoding="utf-8") as file:
        text = file.read()
    indented = [line.split(" #")[0].strip() for line in text.splitlines() if line.startswith("    norn-sim ")]
    in_tables = [cell.replace("\\|", "|") for cell in re.findall(r"`([^`]*norn-sim explain[^`]*)` \|$", text, re.M)]
    return indented + in_tables


class Manual(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory(prefix="norn-manual-")
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        os.symlink(os.path.join(ROOT, "scenarios"), os.path.join(self.folder, "scenarios"))
        os.makedirs(os.path.join(self.folder, "bin"))
        os.symlink(NORN_SIM, os.path.join(self.folder, "bin", "norn-sim"))

    def run_here(self, command: str) -> subprocess.CompletedProcess[str]:
        path = f"{self.folder}/bin:{os.environ['PATH']}"
        return subprocess.run(["bash", "-o", "pipefail", "-c", command], cwd=self.folder, env={**os.environ, "PATH": path},
                              capture_output=True, text=True, timeout=300, check=False)

    def test_stories_reads_the_generated_table(self) -> None:
        without = self.run_here("norn-sim stories voter.cc")
        self.assertEqual(without.returncode, 2)
        self.assertIn("ci/stages/reached.py", without.stderr)
        os.mkdir(os.path.join(self.folder, "build"))
        with open(os.path.join(self.folder, "build", "reached.tsv"), "w", encoding="utf-8") as file:
            file.write("engine/cluster/vote/voter.cc\t100\tscenarios/cluster/calm.toml=40\n")
        self.assertIn("scenarios/cluster/calm.toml", self.run_here("norn-sim stories voter.cc").stdout)

    def test_the_engineer(self) -> None:
        story = os.path.join(self.folder, "fails.toml")
        with open(story, "w", encoding="utf-8") as file:
            file.write(pages.STORY)
        found = commands(ENGINEERS)
        self.assertGreater(len(found), 10)
        for command in found:
            expected = 0
            here = re.sub(r"1\.\.\d+", "1..2", command).replace("--for 30m", "--for 2s")
            if " minimise " in here:
                here = re.sub(r"scenarios/\S+ --seed \d+", f"fails.toml --seed {pages.SEED} --runs 10", here)
            if " small.toml" in here and " run " in here:
                expected = 1  # as little as still fails
            if " diff " in here:
                shutil.copy(os.path.join(self.folder, "a.txt"), os.path.join(self.folder, "b.txt"))
            with self.subTest(command):
                done = self.run_here(here)
                self.assertEqual(done.returncode, expected, done.stdout[-2000:] + done.stderr[-2000:])
        for made in ("reports/k_of_n-7.html", "a.txt", "a.log", "small.toml", "mine.toml", "build/campaign/index.html"):
            self.assertGreater(os.path.getsize(os.path.join(self.folder, made)), 100, made)

    def test_the_investigator(self) -> None:
        os.symlink(LOGS, os.path.join(self.folder, "logs"))
        shutil.copy(os.path.join(LOGS, "nodes.conf"), self.folder)
        for tool, prefix in PREFIXES.items():
            script = "\n".join(f"sed 's,^,{prefix.format(node=os.path.basename(path)[:-4])},' '{path}'" for path in glob.glob(LOGS + "/*.log"))
            with open(os.path.join(self.folder, "bin", tool), "w", encoding="utf-8") as file:
                file.write("#!/bin/sh\n" + script + "\n")
            os.chmod(file.name, 0o755)
        with open(os.path.join(self.folder, "bin", "ansible"), "w", encoding="utf-8") as file:  # a heading before each machine's lines
            file.write("#!/bin/sh\n" + "".join(f"echo '{os.path.basename(path)[:-4]} | CHANGED | rc=0 >>'\ncat '{path}'\n"
                                               for path in sorted(glob.glob(LOGS + "/*.log"))))
        os.chmod(file.name, 0o755)
        with open(GUIDE, encoding="utf-8") as file:
            found = re.findall(r"```sh\n(.*?)```", file.read(), re.S)[0].splitlines() + commands(REFERENCE)
        self.assertEqual(len(found), 7)
        for command in found:
            with self.subTest(command):
                done = self.run_here(command.replace("/var/log/redis", "logs"))
                self.assertEqual(done.returncode, 0, done.stderr)
                self.assertRegex(" ".join(done.stdout.split()), HAPPENED)

    def test_reasons_are_in_the_guide_by_name(self) -> None:
        with open(os.path.join(ROOT, "scenarios", "tools", "explain", "reasons.cc"), encoding="utf-8") as file:
            names = re.findall(r'\{Reason::k\w+, "([^"]+)"', file.read())
        with open(REFERENCE, encoding="utf-8") as file:
            rows = re.findall(r"^\| ([a-z ]+) \| ", file.read(), re.M)
        self.assertGreater(len(names), 15)
        self.assertEqual(sorted(set(names) - set(rows)), [])


if __name__ == "__main__":
    unittest.main()
