#!/usr/bin/env python3
"""A configuration without a preset: it is optimised, keeps warnings as warnings, and names every library that is missing."""

import json
import os
import subprocess
import sys
import tempfile
import unittest

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree


class PlainConfiguration(unittest.TestCase):
    def configure(self, *flags):
        self.build = self.enterContext(tempfile.TemporaryDirectory())
        return subprocess.run(["cmake", "-S", tree.ROOT, "-B", self.build, "-G", "Ninja", "-DNORN_TESTS=OFF", *flags],
                              capture_output=True, text=True, check=False)

    def test_it_is_optimised_and_warnings_are_no_errors(self):
        made = self.configure()
        self.assertEqual(made.returncode, 0, made.stderr)
        flags = json.loads(tree.read(self.build, "compile_commands.json"))[0]["command"].split()
        self.assertIn("-O2", flags)
        self.assertNotIn("-Werror", flags)

    def test_one_error_names_the_package_of_each_missing_library(self):
        made = self.configure("-DCMAKE_FIND_ROOT_PATH=/nonexistent",
                              *(f"-DCMAKE_FIND_ROOT_PATH_MODE_{kind}=ONLY" for kind in ("INCLUDE", "LIBRARY", "PACKAGE")))
        self.assertNotEqual(made.returncode, 0)
        section = tree.read(tree.ROOT, "ci/packages.txt").split("\n[run]")[1].split("\n[")[0]
        libraries = [line.split()[0] for line in section.splitlines() if line.partition(" ")[0].endswith("-dev")]
        libraries.remove("libc6-dev")  # without it, CMake stops at the compiler
        self.assertIn("libre2-dev", libraries)
        self.assertEqual([name for name in libraries if f"(Debian: {name})" not in made.stderr], [])


if __name__ == "__main__":
    unittest.main()
