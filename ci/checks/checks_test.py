#!/usr/bin/env python3
"""Each check of ci/ is proved on a planted violation: it must pass the clean sample and fail the spoiled one."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import check_abi
import check_citations
import check_format
import check_house
import check_includes
import check_options
import check_plants
import check_sizes
import check_symbols
import check_tests
import check_warnings
import tree


class PlantedTree(unittest.TestCase):
    """A little repository of its own, into which each test plants files."""

    def setUp(self):
        self.root = tempfile.mkdtemp(prefix="norn-checks-")
        self.addCleanup(shutil.rmtree, self.root)
        subprocess.run(["git", "init", "-q", self.root], check=True)

    def plant(self, path, text):
        full = os.path.join(self.root, path)
        os.makedirs(os.path.dirname(full) or ".", exist_ok=True)
        with open(full, "w", encoding="utf-8") as handle:
            handle.write(text)

    def assert_clean(self, check):
        problems, examined = check(self.root)
        self.assertEqual(problems, [])
        self.assertGreater(examined, 0)

    def assert_found(self, check, *words):
        problems, _ = check(self.root)
        for word in words:
            self.assertTrue(any(word in problem for problem in problems), f"{word!r} not in {problems}")


class Abi(PlantedTree):
    def test_the_interface_changes_with_its_version_only(self):
        header = "inline constexpr uint32_t kAbiVersion = {};  // {}\nstruct World {{ {} }};\n"
        self.plant(check_abi.HEADER, header.format(1, "as it was", "int a;"))
        self.plant(check_abi.VERSIONS, "# digests\n1 " + check_abi.digest_of(header.format(1, "other words", "int a;")) + "\n")
        self.assert_clean(check_abi.check)
        self.plant(check_abi.HEADER, header.format(1, "", "int a; int b;"))
        self.assert_found(check_abi.check, "still version 1")
        self.plant(check_abi.HEADER, header.format(2, "", "int a; int b;"))
        self.assert_found(check_abi.check, "add the line `2 ")


class Includes(PlantedTree):
    def plant_house(self):
        for folder in ("engine/base", "engine/env", "engine/fiber", "engine/keyspace", "net", "sim", "server"):
            self.plant(folder + "/a.h", "#pragma once\n")

    def test_lower_rungs_and_own_folder_are_fine(self):
        self.plant_house()
        self.plant("engine/keyspace/b.cc", '#include "engine/keyspace/a.h"\n#include "engine/base/a.h"\n#include <map>\n')
        self.plant("net/b.cc", '#include "engine/keyspace/a.h"\n#include "absl/status/status.h"\n')
        self.plant("server/b.cc", '#include "net/a.h"\n#include <sys/epoll.h>\n#include <thread>\n')
        self.assert_clean(check_includes.check)

    def test_climbing_the_ladder_is_found(self):
        self.plant_house()
        self.plant("engine/base/b.cc", '#include "engine/keyspace/a.h"\n')
        self.assert_found(check_includes.check, "engine/base must not include engine/keyspace")

    def test_an_own_header_in_angle_brackets_is_found(self):
        self.plant_house()
        self.plant("engine/base/b.cc", "#include <engine/keyspace/a.h>\n")
        self.assert_found(check_includes.check, "<engine/keyspace/a.h> is norn's own header")

    def test_crossing_the_layers_is_found(self):
        self.plant_house()
        self.plant("server/b.cc", '#include "sim/a.h"\n')
        self.plant("sim/b.cc", '#include "net/a.h"\n')
        self.plant("sim/c.cc", '  #  include "engine/keyspace/a.h"\n')
        self.assert_found(check_includes.check, "server must not include sim", "sim must not include net",
                          "sim must not include engine/keyspace")

    def test_services_do_not_include_each_other_or_the_whole_cluster(self):
        for header in ("net/services/service.h", "net/services/meter/a.h", "net/services/elastic/a.h", "net/cluster/cluster.h"):
            self.plant(header, "#pragma once\n")
        self.plant("net/services/new/b.cc", '#include "net/services/service.h"\n')
        self.plant("net/service_list.cc", '#include "net/services/meter/a.h"\n')
        self.assert_clean(check_includes.check)
        self.plant("net/services/new/c.cc", '#include "net/services/meter/a.h"\n#include "net/cluster/cluster.h"\n')
        self.plant("net/services/elastic/kubernetes/b.cc", '#include "net/services/elastic/a.h"\n')
        self.assert_found(check_includes.check, "net/services/new must not include net/services/meter", "NEVER",
                          "net/services/elastic/kubernetes must not include net/services/elastic")

    def test_climbing_the_order_of_folders_is_found(self):
        for header in ("engine/cluster/view/a.h", "engine/cluster/vote/a.h", "net/a.h", "net/cluster/a.h", "scenarios/testbed/run/a.h"):
            self.plant(header, "#pragma once\n")
        self.plant("engine/cluster/vote/b.cc", '#include "engine/cluster/view/a.h"\n#include "engine/cluster/vote/a.h"\n')
        self.plant("net/b.cc", '#include "net/cluster/a.h"\n')
        self.plant("scenarios/testbed/checkers/b_test.cc", '#include "scenarios/testbed/run/a.h"\n')
        self.plant("scenarios/testbed/checkers/testing_b.h", '#include "scenarios/testbed/run/a.h"\n')
        self.assert_clean(check_includes.check)
        self.plant("engine/cluster/view/b.cc", '#include "engine/cluster/vote/a.h"\n')
        self.plant("net/cluster/b.cc", '#include "net/a.h"\n')
        self.plant("scenarios/testbed/checkers/b.cc", '#include "scenarios/testbed/run/a.h"\n')
        self.plant("scenarios/attic/b.cc", '#include "scenarios/testbed/run/a.h"\n')
        self.assert_found(check_includes.check, "engine/cluster/view must not include engine/cluster/vote", "net/cluster must not include net",
                          "scenarios/testbed/checkers must not include scenarios/testbed/run", "scenarios/attic is not in the order of scenarios")

    def test_a_family_sees_only_values_of_others(self):
        for header in ("table.h", "sets/set_value.h", "sets/set_ops.h"):
            self.plant("engine/families/" + header, "#pragma once\n")
        self.plant("engine/families/sort/a.cc", '#include "engine/families/table.h"\n#include "engine/families/sets/set_value.h"\n')
        self.plant("engine/families/catalog/table.cc", '#include "engine/families/sets/set_ops.h"\n')
        self.assert_clean(check_includes.check)
        self.plant("engine/families/sort/b.cc", '#include "engine/families/sets/set_ops.h"\n')
        self.assert_found(check_includes.check, 'family sort must not include "engine/families/sets/set_ops.h"')

    def test_shared_code_includes_no_family(self):
        self.plant("engine/families/sets/set_value.h", "#pragma once\n")
        self.plant("engine/families/a.cc", '#include "engine/families/sets/set_value.h"\n')
        self.assert_found(check_includes.check, "code that families share must not include")

    def test_a_cycle_with_a_child_is_found_unless_a_test_closes_it(self):
        self.plant("sim/a.h", '#include "sim/disk/a.h"\n')
        self.plant("sim/disk/a.h", "#pragma once\n")
        self.plant("sim/disk/a_test.cc", '#include "sim/a.h"\n')
        self.assert_clean(check_includes.check)
        self.plant("sim/disk/a.cc", '#include "sim/a.h"\n')
        self.assert_found(check_includes.check, "include cycle", 'sim/disk/a.cc includes "sim/a.h"', 'sim/a.h includes "sim/disk/a.h"')

    def test_indirect_cycles_and_those_of_siblings_are_all_found(self):
        self.plant("sim/a.h", '#include "sim/disk/a.h"\n#include "sim/link/tcp/a.h"\n')
        self.plant("sim/disk/a.h", '#include "sim/link/tcp/a.h"\n')
        self.plant("sim/link/tcp/a.h", "#pragma once\n")
        self.assert_clean(check_includes.check)  # two ways to one directory are no cycle
        self.plant("sim/a.h", '#include "sim/disk/a.h"\n')
        self.plant("sim/link/tcp/a.cc", '#include "sim/a.h"\n')
        self.plant("engine/families/sets/a_value.h", '#include "engine/families/lists/a_value.h"\n')
        self.plant("engine/families/lists/a_value.h", '#include "engine/families/sets/a_value.h"\n')
        self.assert_found(check_includes.check, "sim/disk -> sim/link/tcp", "engine/families/sets -> engine/families/lists")
        self.assertEqual(len(check_includes.check(self.root)[0]), 2)

    def test_an_exception_that_no_family_needs_is_found(self):
        for family, header in check_includes.FAMILIES_ALLOW:
            self.plant(f"engine/families/{header}", "#pragma once\n")
            self.plant(f"engine/families/{family}/{os.path.basename(header)}.cc", f'#include "engine/families/{header}"\n')
        self.assert_clean(check_includes.check)
        self.plant(f"engine/families/{family}/{os.path.basename(header)}.cc", "int x;\n")
        self.assert_found(check_includes.check, f"{family} does not include {header}; drop its line")

    def test_headers_of_the_outside_world_are_found(self):
        for number, header in enumerate(("thread", "mutex", "atomic", "chrono", "random", "sys/socket.h", "unistd.h",
                                         "fcntl.h", "fstream", "absl/synchronization/mutex.h")):
            self.plant(f"engine/base/x{number}.cc", f"#include <{header}>\n")
            self.assert_found(check_includes.check, f"<{header}> reaches the outside world")

    def test_a_test_may_look_at_a_clock_but_not_at_threads(self):
        self.plant("engine/base/a_test.cc", "#include <chrono>\n#include <gtest/gtest.h>\n")
        self.assert_clean(check_includes.check)
        self.plant("engine/base/b_test.cc", "#include <thread>\n")
        self.assert_found(check_includes.check, "<thread>")

    def test_wrapped_libraries_stay_wrapped(self):
        self.plant("engine/fiber/a.cc", "#include <boost/context/fiber.hpp>\n")
        self.assert_clean(check_includes.check)
        self.plant("net/a.cc", "#include <boost/context/fiber.hpp>\n")
        self.plant("net/b.cc", "#include <gtest/gtest.h>\n")
        self.assert_found(check_includes.check, "belongs in engine/fiber only", "belongs in tests")

    def test_an_include_across_a_seam_is_found(self):
        self.plant("engine/search/codec.h", "#pragma once\n")
        self.plant("net/wire/b.cc", '#include "engine/search/codec.h"\n')
        self.assert_found(check_includes.check, "NEVER")

    def test_a_commented_include_is_no_include(self):
        self.plant("engine/base/a.cc", "// #include <thread>\n/*\n#include <mutex>\n*/\n#include <map>\n")
        self.assert_clean(check_includes.check)

    def test_a_path_not_from_the_root_is_found(self):
        self.plant("net/a.h", "#pragma once\n")
        self.plant("net/b.cc", '#include "a.h"\n')
        self.assert_found(check_includes.check, "not a path from the root")


class Symbols(PlantedTree):
    def build(self, source, library="libengine_base.a"):
        self.plant("x.cc", source)
        obj, lib = os.path.join(self.root, "x.o"), os.path.join(self.root, library)
        subprocess.run(["g++", "-std=c++23", "-O2", "-c", os.path.join(self.root, "x.cc"), "-o", obj], check=True)
        subprocess.run(["ar", "crs", lib, obj], check=True)

    def problems(self, allow=""):
        self.plant("allow.txt", allow)
        return check_symbols.check(self.root, os.path.join(self.root, "allow.txt"))[0]

    def test_pure_code_is_clean(self):
        self.build("#include <map>\n#include <string>\nint f(std::map<int, std::string>& m) { m[1] = \"x\"; return m.size(); }\n")
        self.assertEqual(self.problems(), [])

    def test_each_kind_of_outside_call_is_found(self):
        planted = {
            "clock_gettime": "#include <time.h>\nint f() { timespec t; return clock_gettime(CLOCK_REALTIME, &t); }\n",
            "steady_clock": "#include <chrono>\nlong f() { return std::chrono::steady_clock::now().time_since_epoch().count(); }\n",
            "pthread": "#include <mutex>\nstd::mutex m;\nvoid f() { m.lock(); }\n",
            "socket": "#include <sys/socket.h>\nint f() { return socket(1, 1, 0); }\n",
            "open": "#include <fcntl.h>\nint f() { return open(\"/x\", 0); }\n",
            "rand": "#include <stdlib.h>\nint f() { return rand(); }\n",
            "random_device": "#include <random>\nint f() { std::random_device d; return d(); }\n",
            "ifstream": "#include <fstream>\nint f() { std::ifstream i(\"x\"); return i.get(); }\n",
            "thread": "#include <thread>\nvoid f() { std::thread([] {}).join(); }\n",
        }
        for word, source in planted.items():
            with self.subTest(word):
                self.build(source)
                self.assertTrue(any(word in problem for problem in self.problems()), self.problems())

    def test_the_allow_list_allows_and_shrinks(self):
        source = "#include <sys/mman.h>\nint f(void* p) { return munmap(p, 1); }\n"
        self.build(source)
        self.assertTrue(self.problems())
        self.assertEqual(self.problems("libengine_base.a munmap stacks have guard pages\n"), [])
        found = self.problems("libengine_base.a munmap why\nlibengine_base.a mmap why\n")
        self.assertTrue(any("no longer needed" in problem for problem in found), found)

    def test_no_libraries_is_not_a_pass(self):
        problems, examined = check_symbols.check(self.root, "/nonexistent")
        self.assertEqual((problems, examined), ([], 0))
        self.assertEqual(tree.report("symbols", problems, examined), 1)


class Warnings(PlantedTree):
    CLEAN, UNUSED = "int F() { return 1; }\n", "int F() { int idle; return 1; }\n"

    def build(self, source, path="a.cc"):
        self.plant(path, source)
        self.plant("build.ninja", f"rule cc\n  command = {tree.ROOT}/ci/cmake/compile_group g++ -Wall -I. -MD -MF $out.d -o $out -c $in\n"
                                  f"rule link\n  command = cp $in $out\nbuild a.o: cc {path}\nbuild program: link a.o\n")
        subprocess.run(["ninja", "-C", self.root, "-t", "clean"], check=True, capture_output=True)
        return self.build_again()

    def build_again(self):
        return subprocess.run(["ninja", "-C", self.root, "program"], check=True, capture_output=True, text=True).stdout

    @staticmethod
    def check(root):
        return check_warnings.check(root, ["program"])

    def test_a_warning_is_found_until_it_is_mended(self):
        self.assertIn("unused variable", self.build(self.UNUSED))
        self.assertIn("no work to do", self.build_again())
        self.assert_found(self.check, "a.cc:1:15: warning: unused variable")
        self.build(self.CLEAN)
        self.assert_clean(self.check)

    def test_a_warning_is_found_in_a_group_that_is_compiled_in_parts(self):
        self.plant("b.cc", "static int n;\nint G() { return n; }\n")
        self.plant("c.cc", "static int n;\nint H() { return n; }\n" + self.UNUSED)
        self.assertIn("compiled in parts", self.build('#include "b.cc"\n#include "c.cc"\n', f"{self.root}/together/a.cc"))
        self.assert_found(self.check, "c.cc:3:15: warning: unused variable")

    def test_what_is_not_built_is_not_examined(self):
        self.build(self.CLEAN)
        os.remove(os.path.join(self.root, "a.o"))
        self.assertEqual(self.check(self.root), ([], 0))


class Format(PlantedTree):
    def test_a_badly_laid_out_line_is_found(self):
        self.plant(".clang-format", "BasedOnStyle: Google\nColumnLimit: 100\n")
        self.plant("a.cc", "int f(int x) { return x; }\n")
        self.assert_clean(check_format.check)
        self.plant("b.cc", "int   f( int x ){return x;}\n")
        self.assert_found(check_format.check, "b.cc:1")


class Options(PlantedTree):
    ROW = '    {{"{}", "", {}, Int(&O::{}, 0, 0, 1), E::kNone, G::kNetwork, "A number."}},\n'

    def plant_table(self, flags):
        self.plant("engine/config/table.cc", self.ROW.format("max-things", flags, "max_things"))

    def test_an_option_with_a_reader_and_one_without_effect_are_fine(self):
        self.plant_table("kMutable")
        self.plant("net/a.cc", "int F(const Options& options) { return options.max_things; }\n")
        self.assert_clean(check_options.check)
        os.remove(os.path.join(self.root, "net/a.cc"))
        self.plant_table("kFixed | kUnused")
        self.assert_clean(check_options.check)

    def test_an_option_that_only_comments_and_tests_read_is_found(self):
        self.plant_table("kMutable")
        self.plant("net/a.cc", "// options.max_things\n")
        self.plant("net/a_test.cc", "int x = options.max_things;\n")
        self.assert_found(check_options.check, "nothing reads max-things")

    def test_a_mark_that_is_no_longer_true_is_found(self):
        self.plant_table("kUnused")
        self.plant("net/a.cc", "int F() { return state.options().max_things; }\n")
        self.assert_found(check_options.check, "max-things is marked kUnused, but net/a.cc reads it")


class Sizes(PlantedTree):
    @staticmethod
    def function(lines, name="F"):
        return f"int {name}(int x) {{\n" + "  x++;\n" * (lines - 3) + "  return x;\n}\n"

    def test_sizes_at_the_limit_are_clean(self):
        self.plant("a.cc", self.function(70) + "// filler\n" * 730)
        self.plant("a.h", "// filler\n" * 400)
        self.assert_clean(check_sizes.check)

    def test_a_long_file_header_function_and_folder_are_found(self):
        self.plant("a.cc", "// filler\n" * 801)
        self.plant("a.h", "// filler\n" * 401)
        self.plant("b.cc", "namespace n {\nclass C {\n " + self.function(71, "Long") + "};\n}\n")
        self.plant("c.cc", "template <typename T>\nauto C::D(T t,\n  int x)\n    -> int {\n" + "  t();\n" * 80 + "}\n")
        self.plant("d.py", "def snake():\n" + "    print()\n" * 71)
        for number in range(31):
            self.plant(f"many/f{number}.cc", "int x;\n")
        self.assert_found(check_sizes.check, "a.cc: file is 801", "a.h: file is 401", "b.cc: function:Long is 71",
                          "c.cc: function:C::D", "d.py: function:snake is 72", "many: folder is 31")

    def test_rows_of_a_table_do_not_count(self):
        self.plant("a.cc", "// clang-format off\n" + "{1, 2},\n" * 900 + "// clang-format on\n")
        self.assert_clean(check_sizes.check)

    def test_the_allow_list_allows_and_shrinks(self):
        self.plant("a.cc", self.function(75))
        self.plant("ci/checks/size_allow.txt", "a.cc function:F 75 a state machine reads better in one piece\n")
        self.assert_clean(check_sizes.check)
        self.plant("a.cc", self.function(76))
        self.assert_found(check_sizes.check, "permits 75")
        self.plant("a.cc", self.function(60))
        self.assert_found(check_sizes.check, "drop its line")

    def test_a_reason_is_required(self):
        self.plant("a.cc", "int x;\n")
        self.plant("ci/checks/size_allow.txt", "a.cc file 900\n")
        with self.assertRaises(SystemExit):
            check_sizes.check(self.root)


class Tests(PlantedTree):
    def test_assertions_direct_and_through_helpers_count(self):
        self.plant("a_test.cc", "#include <gtest/gtest.h>\n"
                   "void Same(int a, int b) { EXPECT_EQ(a, b); }\n"
                   "void Twice(int a) {\n  Same(a, a);\n}\n"
                   "TEST(A, Direct) { EXPECT_TRUE(f()); }\nTEST(A, Helped) { Twice(3); }\n"
                   "TEST(A, Property) { rc::check(\"x\", [] { return true; }); }\n"
                   "RC_GTEST_PROP(A, Prop, (int x)) { RC_ASSERT(x == x); }\n")
        self.plant("b_test.py", "class T:\n    def test_x(self):\n        self.assertEqual(f(), 2)\n")
        self.assert_clean(check_tests.check)

    def test_a_test_that_asserts_nothing_is_found(self):
        self.plant("a_test.cc", "#include <gtest/gtest.h>\n"
                   "void Idle(int) {}\nTEST(A, Empty) { Idle(3); }\n"
                   "TEST(A, Hollow) { EXPECT_TRUE(true); }\nTEST(A, Said) { /* EXPECT_EQ(a, b); */ }\n"
                   "TEST(A, Succeeds) { SUCCEED(); }\nTEST_P(A,\n       Long) {\n  run();\n}\n")
        self.plant("b_test.py", "class T:\n    def test_nothing(self):\n        print('x')\n")
        self.assert_found(check_tests.check, "A, Empty", "A, Hollow", "A, Said", "A, Succeeds", "A, Long", "test_nothing")

    def test_a_helper_counts_only_where_it_is_included_or_imported(self):
        self.plant("testing.h", "void Set(int x) { EXPECT_EQ(x, 1); }\n")
        self.plant("a_test.cc", '#include "testing.h"\nTEST(A, Includes) { Set(1); }\n')
        self.plant("helpers.py", "def put(x):\n    assert x\n")
        self.plant("a_test.py", "from helpers import put\ndef test_imports():\n    put(1)\n")
        self.assert_clean(check_tests.check)
        self.plant("b_test.cc", 'TEST(A, B) { db.Set("a"); }\n')
        self.plant("b_test.py", "def test_other():\n    db.put(1)\n")
        self.assert_found(check_tests.check, "A, B", "test_other")

    def test_comparing_a_number_with_itself_asserts_nothing(self):
        self.plant("a_test.cc", "TEST(A, Differs) { EXPECT_EQ(1, 12); }\nTEST(A, Also) {\n  EXPECT_EQ(1, 1);\n  EXPECT_EQ(f(), 1);\n}\n")
        self.assert_clean(check_tests.check)
        self.plant("b_test.cc", "TEST(B, Expects) { EXPECT_EQ(1, 1); }\nTEST(B, Asserts) { ASSERT_EQ( 42,42 ); }\n")
        self.assert_found(check_tests.check, "B, Expects", "B, Asserts")

    def test_disabling_needs_a_reason_and_an_owner(self):
        self.plant("a_test.cc", "TEST(A, DISABLED_X) { EXPECT_EQ(f(), 1); }\n")
        self.assert_found(check_tests.check, "a_test.cc:1: disabled without")
        self.plant("a_test.cc", "// reason: needs a kernel with X; owner: ann\nTEST(A, DISABLED_X) { EXPECT_EQ(f(), 1); }\n")
        self.assert_clean(check_tests.check)
        self.plant("b_test.cc", "TEST(A, B) {\n  EXPECT_EQ(f(), 1);\n  GTEST_SKIP();\n}\n")
        self.assert_found(check_tests.check, "b_test.cc:3: disabled without")


class Citations(PlantedTree):
    def test_what_a_comment_cites_is_listed_beside_it_or_named(self):
        self.plant("net/a.h", "//   I1  count() == 0\n")
        self.plant("net/b.cc", "CHECK(x);  // I1\n")
        self.plant("sim/c.cc", "// a.h, I1: likewise\n")
        self.assert_clean(check_citations.check)
        self.plant("sim/d.cc", "// I1\n")
        self.assert_found(check_citations.check, "sim/d.cc:1: I1 is listed nowhere")

    def test_a_planted_mistake_has_its_row(self):
        self.plant(check_citations.PLANTS, '    {"known", "a mistake"},\n')
        self.plant("net/a.cc", 'if (NORN_PLANTED("known")) return;\n')
        self.assert_clean(check_citations.check)
        self.plant("net/b.cc", 'if (NORN_PLANTED("unknown")) return;\n')
        self.assert_found(check_citations.check, "has no row for unknown")


class Plants(PlantedTree):
    PLAIN = '  if (NORN_PLANTED("known")) return;  // why\n'
    INSIDE = '  if (ready && !NORN_PLANTED("known")) return;\n'

    def setUp(self):
        super().setUp()
        self.plant(check_plants.TABLE, '    {"known", "a mistake"},\n')
        self.plant("net/a.cc", self.PLAIN)

    def test_only_a_plain_line_is_clean(self):
        self.assert_clean(check_plants.check)
        for text in (self.INSIDE, '  if (!NORN_PLANTED("known")) Save();\n', '  if (NORN_PLANTED("known") && ready) return;\n',
                     '  if (NORN_PLANTED("known")) {\n    return;\n  }\n', '  return NORN_PLANTED("known") ? 0 : 1;\n',
                     '  if (NORN_PLANTED("known")) Drop();\n  else Save();\n', '  if (NORN_PLANTED("known")) Drop(); Save();\n'):
            self.plant("net/b.cc", text)
            self.assert_found(check_plants.check, "net/b.cc:1: 1 mistakes are no plain lines")

    def test_the_list_of_other_forms_only_shrinks(self):
        self.plant("net/b.cc", self.INSIDE)
        self.plant(check_plants.OLD, "net/b.cc 1\n")
        self.assert_clean(check_plants.check)
        self.plant("net/b.cc", self.INSIDE * 2)
        self.assert_found(check_plants.check, "net/b.cc:1,2: 2 mistakes")
        self.plant("net/b.cc", self.PLAIN)
        self.assert_found(check_plants.check, "net/b.cc is down to 0")
        self.plant(check_plants.OLD, "engine/cluster/vote/voter.cc 1\n")
        self.assert_found(check_plants.check, "voter.cc may have plain lines only")

    def test_a_replacement_may_not_begin_inside_a_string(self):
        self.plant("net/a.cc", 'Log("saved well");\n')
        self.plant("net/a.plants", '- well");\n+ well");\n+ if (NORN_PLANTED("known")) Drop();\n')
        self.assert_found(check_plants.check, "would change a string literal")

    def test_a_replacement_has_its_text_exactly_once(self):
        self.plant("net/a.cc", "Save();\n")
        self.assert_found(check_plants.check, "known is planted nowhere")
        self.plant("net/a.plants", '# Why.\n- Save();\n+ if (!NORN_PLANTED("known"))\n+ Save();\n')
        self.assert_clean(check_plants.check)
        for text, count in (("Keep();\n", 0), ("Save();\nSave();\n", 2)):
            self.plant("net/a.cc", text)
            self.assert_found(check_plants.check, f"net/a.cc has this {count} times")

    def test_a_replacement_that_no_build_can_use_is_found(self):
        self.plant("net/a.plants", "- return;\n+ // why\n+ return;\nstray\n")
        self.plant("net/gone.plants", "- a\n+ b\n")
        self.assert_found(check_plants.check, "a comment would hide", "after it: stray", "there is no net/gone.cc")


class House(PlantedTree):
    def test_a_folder_with_its_membership_test_is_clean(self):
        self.plant("net/README.md", "# net\n\nA file belongs here if it moves bytes.\n")
        self.plant("net/a.cc", "int x;\n")
        self.assert_clean(check_house.check)

    def test_missing_long_and_shapeless_readmes_are_found(self):
        self.plant("net/a.cc", "int x;\n")
        self.plant("sim/README.md", "# sim\n\nThe simulator.\n")
        self.plant("server/README.md", "# server\n\nA file belongs here if it is real.\n" + "x\n" * 60)
        self.assert_found(check_house.check, "net: has no README", "sim/README.md: does not open", "63 lines")

    def test_the_index_of_the_manual_lists_every_page(self):
        self.plant("server/README.md", "A file belongs here if it is real.\n")
        self.plant("server/manual/README.md", "# The manual\n\nNew here?\n\n- [Install](install.md)\n")
        self.plant("server/manual/install.md", "# Install\n")
        self.assert_clean(check_house.check)
        self.plant("server/manual/backup.md", "# Backup\n")
        self.assert_found(check_house.check, "server/manual/README.md: does not list backup.md")

    def test_a_stranger_in_the_root_is_found(self):
        self.plant("notes.txt", "x\n")
        self.plant("utils/README.md", "A file belongs here if it fits nowhere.\n")
        self.assert_found(check_house.check, "notes.txt: the root", "utils: the root")


if __name__ == "__main__":
    unittest.main()
