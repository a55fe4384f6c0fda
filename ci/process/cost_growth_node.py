"""A server under callgrind, which counts the instructions of all its threads during one request."""

import dataclasses
import os
import re
import shlex
import shutil
import subprocess
import tempfile

from footprint_forms import FIXTURE_BATCH, Encoder, Fixture, Form
from footprint_node import FLAGS, SILENCE_S, clear_server, exchange
from harness import NORN, Server, info_fields

CALLGRIND = ["valgrind", "--quiet", "--tool=callgrind", "--fair-sched=yes", "--vgdb-poll=500"]
QUIET = {"hz": "1", "event-loop": "epoll", "activedefrag": "no"}


@dataclasses.dataclass(frozen=True, order=True)
class Cost:
    instructions: int
    job_bytes: int  # of the reply, and of the data that was stored or deleted


class CountedNode:
    def __init__(self, threads: int) -> None:
        self._directory = tempfile.mkdtemp(prefix="norn-growth-")
        launcher = os.path.join(self._directory, os.path.basename(NORN))
        with open(launcher, "w", encoding="utf-8") as file:
            file.write(f"#!/bin/sh\nexec {shlex.join([*CALLGRIND, NORN])} \"$@\"\n")
        os.chmod(launcher, 0o755)
        self._server = Server({**FLAGS, **QUIET}, path=launcher, threads=threads, folder=self._directory)
        self._wire = self._server.wire(SILENCE_S)
        self._fixture: Fixture | None = None

    def close(self) -> None:
        self._wire.close()
        self._server.kill()
        shutil.rmtree(self._directory)

    def play(self, form: Form, fixture: Encoder, arguments: Encoder) -> Cost:
        if self._fixture != form.fixture:
            clear_server(self._wire)
            with self._server.wire(SILENCE_S) as wire:
                exchange(wire.socket, fixture.request(form.fixture.commands, FIXTURE_BATCH))
        dump = self._wire.run("DUMP", "k") if "%D" in form.text else b""
        request = dataclasses.replace(arguments, dump=dump).request(form.commands)
        before = self._figures()
        with self._server.wire(SILENCE_S) as wire:
            wire.run("PING")
            began = self._instructions()
            exchange(wire.socket, request)
            instructions = self._instructions() - began
            changes, output_bytes, data_bytes = (now - then for now, then in zip(self._figures(), before))
        self._fixture = None if changes or "fresh" in form.marks else form.fixture
        return Cost(instructions, output_bytes + abs(data_bytes))

    def _figures(self) -> tuple[int, int, int]:
        """Returns the number of changes, the bytes of the replies to other clients, and the memory of the keys that forms name."""
        info = info_fields(self._wire.run("INFO", "persistence", "stats"))
        own = re.search(rb"tot-net-out=(\d+)", self._wire.run("CLIENT", "INFO"))
        assert own
        data_bytes = sum(self._wire.run("MEMORY", "USAGE", key) or 0 for key in "kjd")
        return int(info["rdb_changes_since_last_save"]), int(info["total_net_output_bytes"]) - int(own[1]), data_bytes

    def _instructions(self) -> int:
        """Returns the instructions of all threads so far."""
        status = subprocess.run(["vgdb", f"--pid={self._server.pid}", "--max-invoke-ms=1", "status", "internal"],
                                capture_output=True, text=True, check=True).stdout
        return sum(map(int, re.findall(r"^events-\d+: (\d+)", status, re.MULTILINE)))
