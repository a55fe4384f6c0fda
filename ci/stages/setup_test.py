"""ci/install, ci/start and the list of files, on systems that lack apt, packages or git."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree


class BareSystem(unittest.TestCase):
    """A copy of the scripts, whose PATH has only basic utilities and the stubs of a test."""

    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("ci", "bin"):
            (self.root / name).mkdir()
        for name in ("ci/install", "ci/start", "ci/packages.txt", ".gitignore"):
            shutil.copy(os.path.join(tree.ROOT, name), self.root / name)
        for name in ("dirname", "grep", "sed", "paste", "nproc"):
            (self.root / "bin" / name).symlink_to(shutil.which(name))

    def stub(self, path, body=""):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(f"#!/bin/sh\n{body}\n")
        (self.root / path).chmod(0o755)

    def call(self, *argv, code=0):
        done = subprocess.run(argv, cwd=self.root, env={"PATH": str(self.root / "bin")}, capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout + done.stderr

    def test_each_section_of_a_tier_includes_those_before_it(self):
        self.stub("bin/apt-get")
        probes = ["ccache", "libgtest-dev", "git", "clang-22", "haproxy", "umoci", "qemu-user"]
        for section, count in ((["run"], 1), (["test"], 2), (["gate"], 3), (["full"], 6), ([], 6)):
            missing = self.call("ci/install", "--list", *section).split()
            self.assertEqual([name for name in missing if name in probes], probes[:count])
        self.assertIn("unknown argument", self.call("ci/install", "--list", "nosuch", code=1))

    def test_without_apt_the_missing_tools_are_named(self):
        self.assertRegex(self.call("ci/start", code=1), r"missing: CMake 4\.4\n.*missing: GCC 16\n.*missing: ninja")

    def test_with_apt_a_missing_toolchain_is_named_and_not_installed(self):
        self.stub("bin/apt-get", "exit 9")
        self.stub("bin/cmake")
        self.assertEqual(self.call("ci/install", "run", code=1), "install: missing, and too old in Debian: GCC 16\n")

    def test_without_apt_start_shows_the_error_of_cmake_or_builds_without_werror(self):
        self.stub("bin/ninja")
        self.stub("bin/c++")
        self.stub("build/release/norn-server", "echo serving")
        self.stub("bin/cmake", "echo missing: re2 lz4 >&2; exit 1")
        self.assertIn("missing: re2 lz4", self.call("ci/start", code=1))
        self.stub("bin/cmake", 'echo "$@" >&2')
        self.assertRegex(self.call("ci/start"), r"serving\n.*--preset release")

    def test_a_tree_without_a_repository_has_the_files_that_git_lists(self):
        for path in ("build/a.cc", "ci/__pycache__/a.pyc", "dump.rdb", "ci/dump.rdb", "ci/build", ".github/a.yml"):
            self.stub(path)
        walked = tree.files(str(self.root), "")
        subprocess.run(["git", "init", "-q", self.root], check=True)
        self.assertEqual(walked, sorted(subprocess.check_output(["git", "ls-files", "-o", "--exclude-standard"], cwd=self.root, text=True).split()))


if __name__ == "__main__":
    unittest.main()
