"""The checks of a release pass a clean sample, and fail on a planted violation."""

import contextlib
import importlib.machinery
import io
import os
import shutil
import subprocess
import sys
import types
import unittest
from unittest import mock

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import check_notices
import check_version
import check_workflows
import checks_test
import conda_forge
import tree


class Version(checks_test.PlantedTree):
    def setUp(self):
        super().setUp()
        self.plant("engine/base/version.h", 'auto kRedisVersion = "7.2.4";\nauto kVersion = "1.2.3";\n')
        self.plant("server/package/helm/Chart.yaml", 'apiVersion: v2\nversion: 1.2.3\nappVersion: "1.2.3"\n')
        self.plant("server/package/changelog", "norn (1.2.3) unstable\n\nnorn (1.2.2) unstable\n")

    def test_a_copy_that_differs_is_found(self):
        self.assert_clean(check_version.check)
        self.plant("server/package/helm/Chart.yaml", 'version: 1.2.30\nappVersion: "1.2.2"\n')
        self.assert_found(check_version.check, "Chart.yaml: has 1.2.30", "Chart.yaml: has 1.2.2")

    def test_a_new_version_needs_only_its_entry_in_the_changelog(self):
        check_version.set_version(self.root, "1.10.0")
        self.assertEqual(check_version.check(self.root)[0], ["server/package/changelog: has 1.2.3, but engine/base/version.h has 1.10.0"])
        self.assertIn('kRedisVersion = "7.2.4"', tree.read(self.root, "engine/base/version.h"))

    def test_a_malformed_version_changes_nothing(self):
        self.assertRaises(SystemExit, check_version.set_version, self.root, "v2")
        self.assert_clean(check_version.check)


class Workflows(checks_test.PlantedTree):
    def plant_workflow(self, command, runner="runs-on"):
        self.plant("ci/test", "")
        os.chmod(f"{self.root}/ci/test", 0o755)
        self.plant(".github/workflows/a.yml", f"on: push\njobs:\n  a:\n    {runner}: ubuntu-latest\n    steps:\n      - run: {command}\n")

    def test_without_actionlint_there_is_a_skip_and_commands_are_still_checked(self):
        self.enterContext(mock.patch("conda_forge.programs", side_effect=conda_forge.Unavailable("no micromamba")))
        said = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.plant_workflow("ci/test --long")
        self.assert_clean(check_workflows.check)
        self.assertEqual(said.getvalue(), "SKIPPED: actionlint: no micromamba\n")
        for command in ("make", "ci/gone", "ci/test || true"):
            self.plant_workflow(command)
            self.assert_found(check_workflows.check, f"`{command}` is not one call")

    def test_a_misspelt_key_is_found(self):
        try:
            conda_forge.programs([check_workflows.ACTIONLINT])
        except conda_forge.Unavailable as why:
            self.skipTest(str(why))
        self.plant_workflow("ci/test", runner="run-on")
        self.assert_found(check_workflows.check, '"run-on"')


class Notices(checks_test.PlantedTree):
    RUNTIME = ("libc6", "libstdc++6", "linux-libc-dev")

    def problems(self, source, libraries, notices):
        """Builds a program, and checks it against a tarball with the notices of these packages."""
        self.plant("a.c", source + "\nint main(void) { return 0; }\n")
        self.plant("CMakeCache.txt", f"CMAKE_HOME_DIRECTORY:INTERNAL={self.root}\n")
        self.plant("build.ninja", "rule cc\n  command = cc -MD -MF $out.d -c $in -o $out\n  depfile = $out.d\n  deps = gcc\n"
                                  f"rule link\n  command = cc $in -o $out {libraries}\nbuild a.o: cc a.c\nbuild a: link a.o\n")
        subprocess.run(["ninja", "-C", self.root], check=True, capture_output=True)
        for package in (*self.RUNTIME, *notices):
            self.plant(f"top/{check_notices.NOTICES}{package}.txt", "")
            shutil.copy(f"/usr/share/doc/{package}/copyright", f"{self.root}/top/{check_notices.NOTICES}{package}.txt")
        subprocess.run(["tar", "-cf", "a.tar", "top"], cwd=self.root, check=True)
        return "\n".join(check_notices.check(self.root, ["a"], [], [f"{self.root}/a.tar"])[0])

    def test_a_header_and_a_library_need_their_notices(self):
        said = self.problems("#include <xxhash.h>", "-llz4", [])
        self.assertRegex(said, r"\A.*no licence notice of liblz4-1 .*\n.*no licence notice of libxxhash-dev .*\Z")
        self.assertEqual(self.problems("#include <xxhash.h>", "-llz4", ["liblz4-dev", "libxxhash-dev"]), "")

    def test_a_file_of_no_package_and_a_row_without_a_notice_are_found(self):
        _, problems = check_notices.wanted_notices({f"{self.root}/libother.a"}, ["no-such-package"])
        self.assertRegex("\n".join(problems), r"libother.a: belongs to no Debian package.*\nno-such-package .* no copyright file")


class Tarball(checks_test.PlantedTree):
    def test_a_missing_library_and_a_newer_glibc_are_found(self):
        tarball = types.ModuleType("tarball")
        importlib.machinery.SourceFileLoader("tarball", os.path.join(tree.ROOT, "ci", "tarball")).exec_module(tarball)
        self.plant("bin/a.c", "#include <lz4.h>\n#include <stdlib.h>\nint main(void) { return arc4random() + LZ4_versionNumber(); }\n")
        subprocess.run("cc a.c -o norn-server -llz4 && cp /bin/true norn-sim", shell=True, cwd=f"{self.root}/bin", check=True)
        self.assertEqual(tarball.unmet_needs(self.root), ["bin/norn-server needs liblz4.so.1", "bin/norn-server needs GLIBC_2.36"])


if __name__ == "__main__":
    unittest.main()
