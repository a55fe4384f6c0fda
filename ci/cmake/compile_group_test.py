#!/usr/bin/env python3
"""A group of sources gives one object whether or not their names clash, and an error of one source is an error."""

import os
import subprocess
import sys
import tempfile
import unittest

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree


class CompileGroup(unittest.TestCase):
    def compile(self, *sources):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        os.mkdir(f"{folder}/together")
        with open(f"{folder}/together/group.cc", "w", encoding="utf-8") as group:
            for number, text in enumerate(sources):
                with open(f"{folder}/s{number}.cc", "w", encoding="utf-8") as source:
                    source.write(text)
                group.write(f'#include "s{number}.cc"\n')
        return folder, subprocess.run([f"{tree.ROOT}/ci/cmake/compile_group", "c++", "-I.", "-MD", "-MT", "g.o", "-MF", "g.d", "-o", "g.o", "-c",
                                       f"{folder}/together/group.cc"], cwd=folder, capture_output=True, text=True, check=False)

    def test_names_that_clash_are_a_warning(self):
        folder, ran = self.compile("int Two(); int main() { return Two(); }", "static int n = 1; int One() { return n; }",
                                   "int One(); static int n = 20; int Two() { return One() + n; }")
        self.assertRegex(ran.stdout, r"^WARNING: .*redefinition")
        subprocess.run(["c++", "g.o"], cwd=folder, check=True)
        self.assertEqual(subprocess.run([f"{folder}/a.out"], check=False).returncode, 21)
        self.assertRegex(tree.read(folder, "g.d"), r"(?s)s0\.cc.*s1\.cc.*s2\.cc")

    def test_a_good_group_says_nothing(self):
        _, ran = self.compile("int a;", "int b;")
        self.assertEqual((ran.returncode, ran.stdout, ran.stderr), (0, "", ""))

    def test_an_error_of_one_source_fails(self):
        _, ran = self.compile("int a;", "int b = missing;", "int c;")
        self.assertEqual(ran.returncode, 1)
        self.assertIn("s1.cc:1:9: error", ran.stderr)

    def test_an_error_of_a_source_outside_groups_fails(self):
        folder, _ = self.compile("int a = missing;", "int b;")
        ran = subprocess.run([f"{tree.ROOT}/ci/cmake/compile_group", "c++", "-o", "s0.o", "-c", "s0.cc"], cwd=folder, capture_output=True,
                             text=True, check=False)
        self.assertEqual(ran.returncode, 1)
        self.assertIn("s0.cc:1:9: error", ran.stderr)


if __name__ == "__main__":
    unittest.main()
