"""The work of a command that adds to or deletes from a value or a definition grows no faster than its job (growth_jobs.txt).

Each job runs at one size and at ten times that, and callgrind counts the server's instructions. NORN_JOBS selects jobs by a regular expression.
"""

import os
import re
import unittest

from callgrind import PATIENCE_S, CallgrindCase
from growth_jobs import Job, jobs
from harness import FULL, Server, info_fields
from wire import Wire

SIZE = 800
# Ten times the job, with room for logarithms and for the encodings of small values. Quadratic work grows a hundred times.
GROWTH_MAX = 25
LINEAR_GROWTH_MAX = 250
# These write commands have no job, for the same reason in each group.
WITHOUT_JOB = {
    "they take or replace a whole value, which the tests of snapshots cover":
        "bf.load bf.loadchunk cf.loadchunk function|restore migrate restore restore-asking ts._put",
    "they are for nodes and slots": "cluster|flushslot ft._define ft._purge slots._flush trimslots",
    "they create an empty value, or set a number": "bf.reserve cf.reserve cms.initbydim cms.initbyprob pfdebug tdigest.create topk.reserve xcfgset",
    "it runs between the jobs": "function|flush",
}


def write_commands(server: Server) -> set[str]:
    return {name.decode().lower() for name in server.ask("COMMAND", "LIST", "FILTERBY", "ACLCAT", "write")}


def names_in(texts: list[str]) -> set[str]:
    return {"|".join(text.lower().split()[:count]) for text in texts for count in (1, 2)}


def changes(wire: Wire) -> int:
    return int(info_fields(wire.run("INFO", "persistence"))["rdb_changes_since_last_save"])


def forget_all(wire: Wire) -> None:
    for flush in (("FLUSHALL",), ("FUNCTION", "FLUSH"), ("SCRIPT", "FLUSH")):
        wire.run(*flush, "SYNC")
    wire.run("ACL", "DELUSER", "none", *(name for name in wire.run("ACL", "USERS") if name != b"default"))
    wire.run("ACL", "DELROLE", "none", *wire.run("ACL", "ROLES"))


class Growth(CallgrindCase):
    def measure(self, server: Server, job: Job, size: int, writes: bool) -> int:
        with server.wire(deadline_s=PATIENCE_S) as wire:
            forget_all(wire)
            self.count(server, wire, job.setup_commands(size))
            before = changes(wire)
            self.count(server, wire, [])
            instructions = self.count(server, wire, job.work_commands(size), fails="fails" in job.marks)
            if writes:
                self.assertNotEqual(changes(wire), before, "the work has changed nothing")
            wire.run("RESET")
        return instructions

    def test_ten_times_the_job_takes_about_ten_times_the_instructions(self) -> None:
        server = self.start(1, {"auto-aof-rewrite-percentage": "0", "activedefrag": "no"})
        writing = {name for name in write_commands(server) if not name.startswith("function|")}  # those count as no change
        wanted = os.environ.get("NORN_JOBS")
        for job in jobs():
            if not (re.search(wanted, job.line) if wanted else FULL or "gate" in job.marks):
                continue
            with self.subTest(job.line):
                writes = "fails" not in job.marks and bool(names_in(job.work) & writing)
                small, large = (self.measure(server, job, size, writes) for size in (SIZE, 10 * SIZE))
                limit = LINEAR_GROWTH_MAX if "linear" in job.marks else GROWTH_MAX
                self.assertLessEqual(large / small, limit, f"from {small} to {large}")


class Coverage(unittest.TestCase):
    def test_every_write_command_has_a_job_or_a_reason(self) -> None:
        with Server() as server:
            without = write_commands(server) - {name for job in jobs() for name in names_in(job.work)}
        self.assertEqual(without, set(" ".join(WITHOUT_JOB.values()).split()))


if __name__ == "__main__":
    unittest.main()
