"""Runs norn-server under callgrind, and counts its instructions between two ECHO commands. The load of the machine does not change them."""

import glob
import os
import re
import shlex
import shutil
import subprocess
import tempfile
import unittest
from collections.abc import Sequence

from harness import NORN, READY, Server, is_norn, wait_for
from wire import Wire, encode

PATIENCE_S = 300


def has_sanitizer() -> bool:
    symbols = subprocess.run(["nm", "-D", NORN], capture_output=True, text=True, check=False).stdout
    return "__asan_init" in symbols or "__tsan_init" in symbols


# reason: it counts with valgrind, in norn's own symbols; owner: ci
@unittest.skipUnless(is_norn() and shutil.which("valgrind"), "needs norn-server and valgrind")
class CallgrindCase(unittest.TestCase):
    def setUp(self) -> None:
        if has_sanitizer():
            # reason: both replace the allocator; owner: ci
            self.skipTest("a sanitizer does not run under valgrind")
        self.folder = tempfile.mkdtemp(prefix="norn-process-")
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        # Valgrind would spend seconds on the debug information.
        self.program = os.path.join(self.folder, "program")
        subprocess.run(["objcopy", "--strip-debug", NORN, self.program], check=True)

    def start(self, threads: int, flags: dict[str, str]) -> Server:
        """Each ECHO makes callgrind write a file with its thread's instructions since the last."""
        path = os.path.join(self.folder, str(threads), "norn-server")
        os.mkdir(os.path.dirname(path))
        callgrind = ["valgrind", "-q", "--tool=callgrind", "--separate-threads=yes", "--dump-line=no", "--dump-before=*handlers::Echo(*",
                     f"--callgrind-out-file={path}.counts", "--vgdb=no", self.program]  # a kill would leave vgdb's pipes in /tmp
        with open(path, "w", encoding="utf-8") as script:
            script.write(f'#!/bin/sh\nexec {shlex.join(callgrind)} "$@"\n')
        os.chmod(path, 0o755)
        server = Server({"appendonly": "yes", "save": "", "hz": "1", "event-loop": "epoll", **flags}, path=path, threads=threads, wait=False)
        self.addCleanup(server.kill)
        wait_for(lambda: READY in server.log() or not server.alive(), "the server starts under valgrind", PATIENCE_S)
        self.assertTrue(server.alive(), server.log())
        return server

    def count(self, server: Server, wire: Wire, commands: Sequence[Sequence[str]], fails: bool = False) -> int:
        """Sends the commands, and returns the instructions since the last call. All replies must be errors if `fails`, or else none."""
        wire.send(b"".join(encode(command) for command in [*commands, ("ECHO", "end")]))
        replies = [wire.read_raw() for _ in commands]
        self.assertEqual(wire.read_raw(), b"$3\r\nend\r\n")
        (name,) = glob.glob(f"{server.path}.counts.*-*")
        with open(name, encoding="utf-8") as counts:
            (total, *_) = re.findall(r"^(?:summary|totals): (\d+)", counts.read(), re.M)
        os.remove(name)
        for command, reply in zip(commands, replies):
            self.assertEqual(reply.startswith(b"-"), fails, (command[:4], reply[:200]))
        return int(total)
