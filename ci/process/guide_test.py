"""The runner of the manual's guides passes a correct page, and fails on each kind of wrong one."""

import os
import unittest
from pathlib import Path
from unittest import mock

import guide
from guide_page import blocks, shows
from harness import HOST
from wire import Wire

SERVE = """# Serve

    for i in 1 2; do
      mkdir $i; norn-server --port 700$i --dir $i --cluster-enabled yes --logfile norn.log &
    done
    norn-server --logfile norn.log &
    for port in 6379 7001 7002; do until redis-cli -p $port PING 2>/dev/null | grep -x PONG; do sleep 0.1; done; done
    redis-cli SET greeting hello
"""
STOP = "\n## Stop\n\n    for port in 6379 7001 7002; do redis-cli -p $port SHUTDOWN NOSAVE; done\n"


class Pages(unittest.TestCase):
    def test_only_indented_blocks_are_commands(self):
        page = "# A\n\n    one\n\n      two\n\n```text\n# out\n\n    put\n```\n- item\n    continued\n\n```sh\n\n    not run\n```\n## B\n\n    three\n\nText.\n\n```text\nfree\n```"
        self.assertEqual([(b.line, b.heading, b.commands, b.sample) for b in blocks(page)],
                         [(3, "A", "one\n\n  two", "# out\n\n    put"), (21, "B", "three", None)])

    def test_a_sample_is_consecutive_whole_lines(self):
        output = "first\r\ntook   12 ms\n\nthird\nlast\n"
        for sample in ("took 12 ms\nthird", "took ... ms", "first\n...\nlast", "...ird"):
            self.assertTrue(shows(output, sample), sample)
        for sample in ("took 12", "ird", "first\nthird", "last\n...\nfirst", "took ... s!", "t..k 12 ms"):
            self.assertFalse(shows(output, sample), sample)


class Runner(guide.GuideCase):
    def page(self, text):
        Path(self.path("page.md")).write_text(text, encoding="utf-8")
        return self.path("page.md")

    def test_servers_get_free_ports_and_samples_keep_those_of_the_page(self):
        ask = '\n## Ask\n\n    redis-cli GET greeting\n    redis-cli -p 7002 CLUSTER NODES\n\n```text\n"hello"\n... ...:7002@17002... myself,master ...\n```\n'
        reader = self.guide(self.page(SERVE + ask + STOP))
        reader.run(until="Stop")
        self.assertNotEqual(reader.ports[6379], 6379)
        with Wire((HOST, reader.ports[6379])) as wire:
            self.assertEqual(wire.run("GET", "greeting"), b"hello")
        reader.finish()

    def test_slot_numbers_are_no_bus_ports(self):
        self.assertEqual(self.play(self.page("    echo $((16383 + 16384))\n")), "32767\n")

    def test_blocks_share_one_shell(self):
        self.assertEqual(self.play(self.page("    mkdir a; cd a; x=1\n\nThen:\n\n    echo $x ${PWD##*/}\n")), "1 a\n")

    def test_a_wrong_command_fails_with_its_place_and_output(self):
        with self.assertRaisesRegex(AssertionError, r"(?s)page.md:7, under 'Two': a command failed.*--- output\nbefore\n.*exit code 127: nosuch$"):
            self.play(self.page("# One\n\n    true\n\n## Two\n\n    echo before\n    nosuch\n    echo after\n"))

    def test_a_syntax_error_fails(self):
        with self.assertRaisesRegex(AssertionError, "syntax error"):
            self.play(self.page("    if true; then echo\n"))

    def test_only_the_named_exit_code_is_allowed(self):
        page = self.page("    sh -c 'exit 3'\n    echo after\n")
        self.assertEqual(self.play(page, exits={"sh -c": 3}), "after\n")
        for exits in ({"sh -c": 1}, {"other": 3}):
            with self.assertRaisesRegex(AssertionError, "exit code 3"):
                self.play(page, exits=exits)

    def test_wrong_output_fails(self):
        with self.assertRaisesRegex(AssertionError, r"(?s)page.md:5.*lacks the sample\n--- sample\none\n.*--- output\ntwo"):
            self.play(self.page("    echo one\n\nThen:\n\n    echo two\n\n```text\none\n```\n"))

    def test_an_error_reply_fails_unless_the_sample_shows_it(self):
        wrong = SERVE + "    redis-cli INCR greeting\n"
        self.play(self.page(wrong + "\n```text\n(error) ERR value is not an integer ...\n```\n" + STOP))
        with self.assertRaisesRegex(AssertionError, r"no sample shows \(error\) ERR"):
            self.play(self.page(wrong + STOP))

    def test_a_block_that_hangs_fails(self):
        with mock.patch.object(guide, "BLOCK_LIMIT_S", 0.2), self.assertRaisesRegex(AssertionError, "did not end"):
            self.play(self.page("    sleep 600\n"))

    def test_a_process_that_is_left_fails_the_page_and_is_killed(self):
        for start in ("env -i sleep 600", "setsid sleep 600"):
            reader = self.guide(self.page(f"    {start} & echo $!\n    until grep -qx sleep /proc/$!/comm; do :; done\n"))
            pid = int(reader.run())
            with mock.patch.object(guide, "EXIT_LIMIT_S", 0), self.assertRaisesRegex(AssertionError, f"left processes running: .*{pid}"):
                reader.finish()
            self.assertFalse(os.path.exists(f"/proc/{pid}/exe"))

    def test_commands_that_act_on_the_machine_are_refused(self):
        for words in ("sudo true", "systemctl status", "/etc/norn/norn.conf", "--dir=/var/lib/norn", "--bind 0.0.0.0"):
            with self.assertRaisesRegex(AssertionError, "belongs in a ```sh block"):
                self.play(self.page(f"    echo {words}\n"))
            self.doCleanups()
            self.setUp()

    def test_a_replacement_must_apply(self):
        page = self.page("    echo 1000\n")
        self.assertEqual(self.play(page, replace={"1000": "10"}), "10\n")
        with self.assertRaisesRegex(AssertionError, "to replace"):
            self.play(page, replace={"2000": "10"})


if __name__ == "__main__":
    unittest.main()
