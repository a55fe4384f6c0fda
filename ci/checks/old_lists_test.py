"""A list of exempt files cannot grow or trade an old line for a new one, and a moved file keeps its line."""

import contextlib
import io
import subprocess
import unittest
from unittest import mock

import check_old_lists
import checks_test

LIST = "ci/checks/old.txt"
OLD_TEXT = "".join(f"int old_{line};\n" for line in range(20))


class OldLists(checks_test.PlantedTree):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.object(check_old_lists, "SIZES", {LIST: 3}))
        self.plant("net/a.cc", OLD_TEXT)
        self.plant("net/b.cc", "int b;\n")
        self.plant("net/unlisted.cc", "int unlisted;\n")
        self.plant(LIST, "# PATH COUNT\nnet/a.cc\nnet/b.cc 2\n")
        self.git("add", ".")
        self.git("commit", "-qm", "release")
        self.plant("ci/releases.txt", f"0.1.0 {self.git('rev-parse', 'HEAD')}")

    def git(self, *arguments):
        return subprocess.check_output(["git", "-C", self.root, "-c", "user.name=test", "-c", "user.email=test@example.org",
                                        "-c", "commit.gpgsign=false", *arguments], text=True)

    def test_the_recorded_size_must_follow_a_removed_line(self):
        self.assert_clean(check_old_lists.check)
        self.plant(LIST, "net/b.cc 2\n")
        self.assert_found(check_old_lists.check, "has shrunk to 2")
        check_old_lists.SIZES[LIST] = 2
        self.assert_clean(check_old_lists.check)
        self.plant(LIST, "net/a.cc\nnet/b.cc 2\n")
        self.assert_found(check_old_lists.check, "has grown from 2 to 3")

    def test_raising_the_recorded_size_admits_no_file(self):
        self.plant(LIST, "net/a.cc\nnet/b.cc 2\nnet/unlisted.cc\n")
        check_old_lists.SIZES[LIST] = 4
        self.assert_found(check_old_lists.check, "net/unlisted.cc had no such exemption")

    def test_a_new_file_cannot_replace_a_deleted_one(self):
        self.git("rm", "-q", "net/a.cc")
        self.plant("net/new.cc", "int fresh;\n")
        self.git("add", ".")
        self.plant(LIST, "net/new.cc\nnet/b.cc 2\n")
        self.assert_found(check_old_lists.check, "net/new.cc had no such exemption")

    def test_a_count_cannot_move_to_another_file(self):
        self.plant(LIST, "net/a.cc 2\nnet/b.cc 1\n")
        self.assert_found(check_old_lists.check, "net/a.cc had no such exemption")

    def test_a_moved_file_keeps_its_line_until_it_is_rewritten(self):
        self.git("mv", "net/a.cc", "net/moved.cc")
        self.plant("net/moved.cc", '#include "net/moved.h"\n' + OLD_TEXT)
        self.plant(LIST, "net/moved.cc\nnet/b.cc 2\n")
        self.assert_clean(check_old_lists.check)
        self.git("commit", "-qam", "move")
        self.assert_clean(check_old_lists.check)
        self.plant("net/moved.cc", OLD_TEXT.replace("old", "rewritten"))
        self.assert_found(check_old_lists.check, "net/moved.cc had no such exemption")

    def test_a_list_that_is_newer_than_the_release_keeps_its_size_and_then_its_lines(self):
        marks = "ci/stages/marks.txt"
        check_old_lists.SIZES[marks] = 1
        self.plant(marks, "old_mark 3 replicas are never drawn\n")
        self.assert_clean(check_old_lists.check)
        self.plant(marks, "old_mark 3 replicas are never drawn\nnew_mark rare\n")
        self.assert_found(check_old_lists.check, "has grown from 1 to 2")
        self.plant(marks, "old_mark rare\n")
        self.git("add", ".")
        self.git("commit", "-qm", "next release")
        self.plant("ci/releases.txt", f"0.2.0 {self.git('rev-parse', 'HEAD')}")
        self.plant(marks, "new_mark rare\n")
        self.assert_found(check_old_lists.check, "new_mark had no such exemption")

    def test_without_the_release_it_warns_and_checks_the_size(self):
        self.plant("ci/releases.txt", f"0.1.0 {'1' * 40}\n")
        self.plant(LIST, "net/a.cc\nnet/b.cc 3\n")
        with contextlib.redirect_stdout(io.StringIO()) as output:
            self.assert_found(check_old_lists.check, "has grown from 3 to 4")
        self.assertIn("WARNING", output.getvalue())


if __name__ == "__main__":
    unittest.main()
