#!/usr/bin/env python3
"""The linters find planted bugs in new files, leave the old ones out, and do not look twice at what passed."""

import contextlib
import io
import os
import shutil
import subprocess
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
        self.plant("ci/a", '#!/bin/sh\nls "$1"\n')
        self.plant("ci/a.js", "console.log(process.argv[2]?.length ?? 0);\n")
        self.plant("scenarios/testbed/trace/page/a.js", "document.title = 'a';\n")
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

    def test_an_unquoted_variable_is_found_in_shell_with_or_without_a_suffix(self):
        self.plant("ci/a.sh", "# shellcheck shell=bash\nls $1\n")
        self.plant(".ci/run", "#!/usr/bin/env bash\nls $1\n")
        self.plant("server/postinst", "#!/bin/sh\nls $1\n")
        self.assert_found(check_lint.check, "ci/a.sh:2:4:", ".ci/run:2:4:", "server/postinst:2:4:", "SC2086")

    def test_a_name_that_the_javascript_runtime_lacks_is_found(self):
        self.plant("ci/a.js", "document.title = 'a';\n")
        self.plant("scenarios/testbed/trace/page/a.js", "process.exit();\n")
        self.assert_found(check_lint.check, "ci/a.js:1:1: 'document' is not defined", "page/a.js:1:1: 'process' is not defined")

    def test_a_missing_linter_fails_the_check(self):
        self.plant("ci/a", "#!/bin/sh\n")
        with mock.patch.object(check_lint, "SHELLCHECK", ["no-such-linter"]):
            self.assert_found(check_lint.check, "no-such-linter is not installed")

    def test_old_files_are_left_out_while_they_are_there(self):
        self.plant("net/a.cc", USE_AFTER_MOVE)
        self.plant(check_lint.OLD, "net/a.cc\n")
        self.assert_clean(check_lint.check)
        os.remove(os.path.join(self.root, "net/a.cc"))
        self.assert_found(check_lint.check, "net/a.cc is gone")

    def test_what_passed_is_looked_at_again_when_a_header_changes(self):
        self.plant("net/a.h", "#pragma once\n#include <string>\ninline void Use(const std::string&) {}\n")
        self.plant("net/a.cc", '#include "net/a.h"\nvoid Both(std::string text) {\n  Use(text);\n  Use(text);\n}\n')
        self.assert_clean(check_lint.check)
        with mock.patch.object(check_lint, "CXX_FLAGS", ["-no-such-flag"]):  # what passed is not compiled again
            self.assert_clean(check_lint.check)
        self.plant("net/a.h", "#pragma once\n#include <string>\ninline void Use(std::string&&) {}\n")
        self.assert_found(check_lint.check, "net/a.cc:3:3: error: no matching function")


class SinceTheRelease(checks_test.PlantedTree):
    BUG = "inline double Half(int size) { return 1.0 * (size / 2); }\n"

    def setUp(self):
        super().setUp()
        self.plant("net/a.h", "")
        self.plant("net/a.cc", '#include "net/a.h"\n')
        self.plant("net/b.cc", "")
        self.plant("net/unchanged.cc", self.BUG)
        self.plant("net/old.cc", "")
        self.plant("ci/unchanged", "#!/bin/sh\nls $1\n")
        self.plant(check_lint.OLD, "net/old.cc\n")
        self.plant("ci/releases.txt", f"0.1.0 {self.commit()}\n")

    def commit(self):
        git = ["git", "-C", self.root, "-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
        subprocess.run([*git, "add", "."], check=True)
        subprocess.run([*git, "commit", "-qm", "test"], check=True)
        return subprocess.check_output([*git, "rev-parse", "HEAD"], text=True).strip()

    def assert_findings_in(self, *paths):
        problems, _ = check_lint.check_new(self.root)
        # Scripts are linted whether they have changed or not.
        self.assertEqual({os.path.normpath(problem.split(":")[0]) for problem in problems}, {"ci/unchanged", *paths})

    def test_committed_uncommitted_and_untracked_changes_are_linted(self):
        self.plant("net/a.cc", self.BUG)
        self.commit()
        self.plant("net/b.cc", self.BUG)
        self.plant("net/c.cc", self.BUG)
        os.remove(os.path.join(self.root, "net/a.h"))
        self.assert_findings_in("net/a.cc", "net/b.cc", "net/c.cc")

    def test_a_changed_header_is_linted_without_its_source(self):
        self.plant("net/a.h", self.BUG)
        self.assert_findings_in("net/a.h")

    def test_a_new_header_is_linted_but_not_its_old_source(self):
        self.plant("net/old.h", self.BUG)
        self.plant("net/old.cc", '#include "net/old.h"\n' + self.BUG.replace("Half", "Other"))
        self.assert_findings_in("net/old.h")

    def test_a_header_that_its_source_does_not_include_is_linted(self):
        self.plant("net/c.h", self.BUG)
        self.plant("net/c.cc", "")
        self.assert_findings_in("net/c.h")

    def test_all_files_are_linted_without_the_commit_of_the_release(self):
        self.plant("ci/releases.txt", f"0.1.0 {'1' * 40}\n")
        with contextlib.redirect_stdout(io.StringIO()) as output:
            self.assert_findings_in("net/unchanged.cc")
        self.assertIn("WARNING", output.getvalue())

    def test_changes_are_unknown_without_a_repository(self):
        shutil.rmtree(os.path.join(self.root, ".git"))
        self.assertIsNone(check_lint.changed_since_release(self.root))


if __name__ == "__main__":
    unittest.main()
