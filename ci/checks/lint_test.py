#!/usr/bin/env python3
"""The linters find planted bugs in new files, leave the old ones out, and do not look twice at what passed."""

import os
import unittest
from unittest import mock

import check_lint
import checks_test

USE_AFTER_MOVE = """#include <string>
#include <utility>
size_t Size(std::string text) {
  const std::string taken = std::move(text);
  return taken.size() + text.size();
}
"""


class Lint(checks_test.PlantedTree):
    def test_sound_files_pass(self):
        self.plant("net/a.h", "#pragma once\n#include <string>\nstd::string Name();\n")
        self.plant("net/a.cc", '#include "net/a.h"\nstd::string Name() { return "a"; }\n')
        self.plant("ci/a.py", "def half(size: int) -> int:\n    return size // 2\n")
        self.assert_clean(check_lint.check)

    def test_a_bug_in_cxx_is_found(self):
        self.plant("net/a.cc", USE_AFTER_MOVE)
        self.assert_found(check_lint.check, "net/a.cc:5:25: error: 'text' used after it was moved")

    def test_a_bug_in_a_header_is_found(self):
        self.plant("net/a.h", "#pragma once\n" + USE_AFTER_MOVE.replace("size_t Size", "inline size_t Size"))
        self.assert_found(check_lint.check, "net/a.h:6:25: error: 'text' used after it was moved")

    def test_a_bug_is_found_among_neighbours_that_are_looked_at_together(self):
        for name in ("a", "b", "c"):
            self.plant(f"net/{name}.cc", USE_AFTER_MOVE.replace("Size", name.upper()) if name == "b" else f"int {name}() {{ return 1; }}\n")
        paths = ["net/a.cc", "net/b.cc", "net/c.cc"]
        self.assertEqual(check_lint.together(self.root, paths), [paths])
        self.assert_found(check_lint.check, "net/b.cc:5:25: error: 'text' used after it was moved")

    def test_files_that_define_the_same_name_are_looked_at_apart(self):
        for name in ("a", "b", "c"):
            self.plant(f"net/{name}.cc", f"namespace {{\nint {'Size' if name != 'c' else 'Length'}() {{ return 1; }}\n}}\n")
        self.assertEqual(check_lint.together(self.root, ["net/a.cc", "net/b.cc", "net/c.cc"]), [["net/a.cc", "net/c.cc"], ["net/b.cc"]])
        self.assert_clean(check_lint.check)

    def test_a_name_that_python_does_not_know_is_found(self):
        self.plant("ci/a.py", "def half(size: int) -> int:\n    return sise // 2\n")
        self.assert_found(check_lint.check, "ci/a.py:2:12: undefined name 'sise'")

    def test_a_wrong_type_is_found_in_a_script_too(self):
        self.plant("ci/halves", "#!/usr/bin/env python3\ndef half(size: int) -> int:\n    return str(size)\n")
        self.assert_found(check_lint.check, "ci/halves:3: error: Incompatible return value type")

    def test_a_function_without_types_is_found_outside_the_tests(self):
        self.plant("ci/a.py", "def half(size):\n    return size // 2\n")
        self.plant("ci/a_test.py", "def half(size):\n    return size // 2\n")
        problems, _ = check_lint.check(self.root)
        self.assertEqual([problem.split(":")[0] for problem in problems], ["ci/a.py"])

    def test_old_files_are_left_out_while_they_are_there(self):
        self.plant("net/a.cc", USE_AFTER_MOVE)
        self.plant(check_lint.OLD, "net/a.cc\n")
        self.assert_clean(check_lint.check)
        os.remove(os.path.join(self.root, "net/a.cc"))
        self.assert_found(check_lint.check, "net/a.cc is gone")

    def test_the_list_of_old_files_does_not_grow(self):
        self.plant("net/a.cc", USE_AFTER_MOVE)
        self.plant(check_lint.OLD, "net/a.cc\n")
        with mock.patch.object(check_lint, "OLD_MAX", 0):
            self.assert_found(check_lint.check, "a new file gets no line")

    def test_what_passed_is_looked_at_again_when_a_header_changes(self):
        self.plant("net/a.h", "#pragma once\n#include <string>\ninline void Use(const std::string&) {}\n")
        self.plant("net/a.cc", '#include "net/a.h"\nvoid Both(std::string text) {\n  Use(text);\n  Use(text);\n}\n')
        self.assert_clean(check_lint.check)
        with mock.patch.object(check_lint, "CXX_FLAGS", ["-no-such-flag"]):  # what passed is not compiled again
            self.assert_clean(check_lint.check)
        self.plant("net/a.h", "#pragma once\n#include <string>\ninline void Use(std::string&&) {}\n")
        self.assert_found(check_lint.check, "net/a.cc:3:3: error: no matching function")


if __name__ == "__main__":
    unittest.main()
