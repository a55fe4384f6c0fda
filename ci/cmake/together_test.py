#!/usr/bin/env python3
"""Which sources are compiled as one (ci/cmake/together.cmake): no two of a group define the same name, and a new file changes only its own."""

import os
import subprocess
import sys
import tempfile
import unittest

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree

PROJECT = """cmake_minimum_required(VERSION 4.4)
project(groups NONE)
include({module})
file(GLOB_RECURSE SOURCES ${{PROJECT_SOURCE_DIR}}/part/*.cc)
norn_together(GROUPS {size} ${{SOURCES}})
foreach(GROUP ${{GROUPS}})
  message(STATUS "group ${{GROUP}}")
endforeach()
"""


class Project(unittest.TestCase):
    SIZE_MAX = 20

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = folder.name
        self.write("CMakeLists.txt", PROJECT.format(size=self.SIZE_MAX, module=os.path.join(tree.ROOT, "ci", "cmake", "together.cmake")))

    def write(self, path, text):
        os.makedirs(os.path.dirname(os.path.join(self.root, path)), exist_ok=True)
        with open(os.path.join(self.root, path), "w", encoding="utf-8") as handle:
            handle.write(text)


class Groups(Project):
    def groups(self):
        """The files of each group."""
        made = subprocess.run(["cmake", "-S", self.root, "-B", f"{self.root}/build"], capture_output=True, text=True, check=True)
        found = []
        for line in made.stdout.splitlines():
            if line.startswith("-- group "):
                path = line[len("-- group "):]
                names = tree.read(self.root, path).split('"')[1::2] if "/together/" in path else [os.path.relpath(path, self.root)]
                found.append(tuple(names))
        return found

    def test_groups_are_full_and_a_new_file_of_the_inner_loop_changes_none(self):
        files = [f"part/{number:03}.cc" for number in range(0, 200, 2)]
        for path in files:
            self.write(path, "int x;\n".replace("x", "f" + os.path.basename(path)[:3]))
        before = self.groups()
        self.assertEqual(sorted(sum(before, ())), files)
        self.assertEqual(len(before), 5)
        self.write("part/011.cc", "int other;\n")
        self.write("build/apart.txt", "new part/011.cc\n")
        after = self.groups()
        self.assertEqual(sorted(sum(after, ())), sorted([*files, "part/011.cc"]))
        self.assertEqual(set(after) - set(before), {("part/011.cc",)})

    def test_a_new_file_changes_only_the_group_of_its_directory(self):
        sizes = {"a": 12, "b": 12, **dict.fromkeys("cdefghij", 2)}
        for directory, size in sizes.items():
            for number in range(size):
                self.write(f"part/{directory}/{number}.cc", f"int {directory}{number};\n")
        self.assertEqual([len(group) for group in self.groups()], [12, 12, 12, 4])
        for path in ("part/a/00.cc", "part/c/00.cc"):
            before = self.groups()
            self.write(path, "int other;\n")
            (changed,) = set(self.groups()) - set(before)
            self.assertIn(path, changed)

    def test_files_that_define_one_name_are_apart(self):
        for name in ("a", "b"):
            self.write(f"part/{name}.cc", "namespace {\nint Same() { return 1; }\n}\n")
        self.assertEqual(self.groups(), [("part/a.cc",), ("part/b.cc",)])


class PlantedCopies(Project):
    SOURCE = "int a[2];\nbool Wanted() { return a[0] > 0; }  // why\n"
    PLANTS = '# A comment.\n\n- return a[0] > 0;\n+ return a[0] > 0 &&\n+ !NORN_PLANTED("x");\n- int a[2];\n+ int a[3];\n'

    def configure(self, source, plants, *flags):
        self.write("part/a.cc", source)
        self.write("part/a.plants", plants)
        return subprocess.run(["cmake", "-S", self.root, "-B", f"{self.root}/build", "-DNORN_PLANTS=ON", *flags],
                              capture_output=True, text=True, check=False)

    def test_the_copy_has_the_replacements_and_the_lines_of_the_source(self):
        self.assertIn("build/planted/part/a.cc", self.configure(self.SOURCE, self.PLANTS).stdout)
        self.assertEqual(tree.read(self.root, "build/planted/part/a.cc").splitlines()[1:],
                         ['#line 1 "part/a.cc"', " int a[3];", 'bool Wanted() {  return a[0] > 0 && !NORN_PLANTED("x"); }  // why'])

    def test_a_group_includes_the_copy(self):
        self.write("part/b.cc", '#include "engine/base/plant.h"\n')
        self.configure(self.SOURCE, self.PLANTS)
        self.assertEqual(tree.read(self.root, "build/together/part_a.cc").split('"')[1::2], ["../planted/part/a.cc", "part/b.cc"])

    def test_other_builds_compile_the_source(self):
        self.assertIn(f"group {self.root}/part/a.cc", self.configure(self.SOURCE, self.PLANTS, "-DNORN_PLANTS=OFF").stdout)

    def test_a_text_that_is_missing_or_there_twice_fails(self):
        for source in ("int a[2];\n", self.SOURCE + self.SOURCE):
            made = self.configure(source, self.PLANTS)
            self.assertNotEqual(made.returncode, 0)
            self.assertIn("return a[0] > 0;", made.stderr)

    def test_a_line_of_another_form_fails(self):
        self.assertNotEqual(self.configure(self.SOURCE, self.PLANTS + "int b;\n").returncode, 0)


if __name__ == "__main__":
    unittest.main()
