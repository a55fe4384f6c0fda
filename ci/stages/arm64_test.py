"""The sysroot has the right libraries and stays within itself, and the checks of arm64 fail on a planted difference."""

import io
import os
import sys
import tempfile
import unittest

import arm64
import tree


def simulator(third_hash="a", exit_status=0):
    """Prints the line of `norn-sim run FILE --seed N`."""
    return ["sh", "-c", f'[ $4 = 3 ] && h={third_hash} || h=a; echo "seed=$4 hash=$h wall_s=0.$$ result=pass"; exit {exit_status}', "norn-sim"]


class Sysroot(unittest.TestCase):
    def test_it_has_the_libraries_of_the_programs_and_the_unit_tests(self):
        packages = set(arm64.libraries(tree.read(tree.ROOT, "ci/packages.txt")))
        self.assertLessEqual({"libabsl-dev", "rapidjson-dev", "libcli11-dev", "librapidcheck-dev"}, packages)
        self.assertEqual(packages & {"dpkg-dev", "libclang-rt-22-dev", "libxapian-dev", "cmake"}, set())

    def test_an_absolute_link_leads_into_it(self):
        root = self.enterContext(tempfile.TemporaryDirectory())
        os.makedirs(f"{root}/usr/lib")
        os.symlink("/lib/libm.so.6", f"{root}/usr/lib/libm.so")
        arm64.make_links_relative(root)
        self.assertEqual(os.readlink(f"{root}/usr/lib/libm.so"), "../../lib/libm.so.6")


class Seeds(unittest.TestCase):
    def problems(self, x86, other):
        return "\n".join(arm64.seed_problems(io.StringIO(), x86, other))

    def test_equal_runs_pass(self):
        self.assertEqual(self.problems(simulator(), simulator()), "")

    def test_another_hash_a_failure_and_no_run_are_found(self):
        self.assertIn("smoke.toml: seed 3 differs", self.problems(simulator(), simulator(third_hash="b")))
        self.assertIn("on arm64, exit status 1", self.problems(simulator(), simulator(exit_status=1)))
        self.assertIn("0 of 10 runs on x86", self.problems(["true"], ["true"]))

    def test_no_scenario_draws_commands_that_use_long_double(self):
        for scenario in arm64.SEEDS:
            self.assertNotRegex(tree.read(tree.ROOT, scenario), r"(?m)^(typed|script) =")


class Server(unittest.TestCase):
    def test_one_that_does_not_start_is_found(self):
        import server_smoke
        with tempfile.TemporaryFile("w") as log:
            self.assertEqual(server_smoke.problems([sys.executable, "-c", "exit(3)"], log), ["the server does not start (exit status 3)"])


if __name__ == "__main__":
    unittest.main()
