"""Every command has a form for footprint.py or a reason, and the forms that are marked `gate` pass. footprint.md describes the checks."""

import tempfile
import unittest

from footprint import command_flags, known_failures, plan, play
from footprint_cases import CONTEXTS, PATIENCE_S
from footprint_forms import AXES, Encoder, read_table
from footprint_node import KINDS
from harness import Server
from wire import encode


def sample():
    return plan((form for form in read_table().forms if "gate" in form.marks), command_flags())


class Table(unittest.TestCase):
    def test_every_command_has_a_form_or_a_reason_but_not_both(self) -> None:
        commands, table = frozenset(command_flags()), read_table()
        with_form = {name for form in table.forms for name in form.names(commands)}
        self.assertEqual(commands - with_form, set(table.without), "add a form or a reason to footprint_forms.txt")

    def test_the_sample_has_every_context_node_and_axis(self) -> None:
        cases = sample()
        self.assertEqual({case.context for case in cases}, set(CONTEXTS))
        self.assertEqual({case.node for case in cases}, set(KINDS))
        self.assertEqual({case.form.axis for case in cases}, set(AXES))

    def test_the_notation_is_encoded_as_commands(self) -> None:
        commands = ["HSET k [[f%a %a]] %N", "each GET k%a & PING", "ECHO [((%a))]%_<<w>> %E"]
        expected = [["HSET", "k", "f100000", 100000, "f100001", 100001, 2], ["GET", "k100000"], ["PING"], ["GET", "k100001"], ["PING"],
                    ["ECHO", "[100000,100001] w w", ""]]
        self.assertEqual(Encoder(2, 0).request(commands), b"".join(map(encode, expected)))
        self.assertEqual(Encoder(2, 0).request(["SADD k [[%a]]"], batch=1), encode(["SADD", "k", 100000]) + encode(["SADD", "k", 100001]))

    def test_the_list_takes_no_kill_and_no_entry_without_a_reason(self) -> None:
        for line in ("kill/get/length it is rare", "restart/set/length it is rare", "peak/get/length"):
            with self.subTest(line), tempfile.NamedTemporaryFile("w") as file:
                print(line, file=file, flush=True)
                self.assertRaises(ValueError, known_failures, file.name)

    def test_each_known_failure_names_a_form(self) -> None:
        names = {case.name for case in plan(read_table().forms, command_flags())}
        self.assertEqual({name for name in known_failures() if name.split("/", 1)[1] not in names}, set())


class Sample(unittest.TestCase):
    def test_the_sample_has_only_known_failures(self) -> None:
        with Server() as probe:
            if probe.info("memory")["mem_allocator"] != "jemalloc":
                # reason: a build with sanitizers has no jemalloc; owner: engine/exec/memory
                self.skipTest("a sanitizer takes memory of its own")
        known = known_failures()
        findings = play(sample(), known, settle_s=PATIENCE_S)
        self.assertEqual([str(finding) for finding in findings if finding.name not in known], [])


if __name__ == "__main__":
    unittest.main()
