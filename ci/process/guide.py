"""Plays a page of the manual as its reader would: pastes the indented blocks in order into one bash, in an empty directory.

A block fails if a command exits with an error, if redis-cli prints an error that the sample lacks, or if the output lacks the sample.
Of a shell function or a pipeline, only the last exit code counts.
The page fails if it leaves a process running. The programs are those of the build, and the page's ports are replaced by free ones.
"""

import contextlib
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import time
from collections.abc import Iterable, Mapping
from pathlib import Path

from guide_page import Block, blocks, shows
from harness import ASAN_OPTIONS, EVENT_LOOP, FIRST_PORT, HOST, NORN, ROOT, FolderCase

NORN_SIM = os.environ.get("NORN_SIM", os.path.join(ROOT, "build", "release", "norn-sim"))
MANUAL = os.path.join(ROOT, "server", "manual")
BLOCK_LIMIT_S = 300  # for a loaded machine and sanitizer builds
EXIT_LIMIT_S = 60  # for a process that the last block told to stop
BUS_OFFSET = 10000
# Commands that would act on the machine itself, or accept connections from other machines.
_UNSAFE = re.compile(r"\b(sudo|systemctl)\b|(?<![\w.})/-])/(etc|var|tmp|usr|run|opt)/|\b0\.0\.0\.0\b")
_SANITIZER = re.compile(r"Sanitizer|runtime error:")


def _is_free(port: int) -> bool:
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((HOST, port))
        except OSError:
            return False
    return True


class Ports:
    """Maps 7001 to 7099, 6379 to 6399, `others` and all their bus ports into 200 free ports of the test file's range.

    The last two digits of 70xx stay, so that `700$i` works.
    """

    def __init__(self, others: Iterable[int] = ()) -> None:
        self._claim = socket.socket()  # keeps other runs out of these ports
        self._first = self._claim_range()
        self._real = {port: self._first + port % 100 for port in range(7001, 7100)}
        self._real |= {port: self._first + 100 + port % 100 for port in range(6379, 6400)}
        self._real |= {port: self._first + 100 + number for number, port in enumerate(others)}
        self._real = {port + BUS_OFFSET: real + BUS_OFFSET for port, real in self._real.items()} | self._real
        del self._real[16383], self._real[16384]  # in a page, these are the last slot and the number of slots
        self._printed = {real: port for port, real in self._real.items()}

    def _claim_range(self) -> int:
        for first in range(-(-FIRST_PORT // 100) * 100, FIRST_PORT + 801, 200):
            if all(_is_free(port) and _is_free(port + BUS_OFFSET) for port in range(first, first + 200)):
                with contextlib.suppress(OSError):
                    self._claim.bind((HOST, first))
                    return first
        self.close()
        raise RuntimeError(f"no 200 free ports from {FIRST_PORT} on: set NORN_PORTS")

    def close(self) -> None:
        self._claim.close()

    def __getitem__(self, port: int) -> int:
        return self._real[port]

    def to_real(self, text: str) -> str:
        text = re.sub(r"\b70(?=\d?[${])", str(self._first // 100), text)
        return re.sub(r"\b\d{4,5}\b", lambda match: str(self._real.get(int(match.group()), match.group())), text)

    def to_printed(self, text: str) -> str:
        return re.sub(r"\b\d{4,5}\b", lambda match: str(self._printed.get(int(match.group()), match.group())), text)


class Guide:
    """One reader of one page. GuideCase.guide() describes the arguments."""

    def __init__(self, page: str, folder: str, replace: Mapping[str, str], exits: Mapping[str, int], ports: Iterable[int]) -> None:
        self._page, self._private = page, Path(folder, "runner")
        self._waiting = blocks(Path(MANUAL, page).read_text(encoding="utf-8"))
        assert self._waiting, f"{page} has no indented commands"
        for old, new in replace.items():
            assert any(old in block.commands for block in self._waiting), f"{page} has no {old!r} to replace"
            for block in self._waiting:
                block.commands = block.commands.replace(old, new)
        self.directory = os.path.join(folder, "reader")  # where the first block runs; also holds the directories of mktemp
        os.makedirs(self.directory)
        os.makedirs(self._private / "bin")
        self.ports = Ports(ports)
        self._install_programs()
        environment = {name: value for name, value in os.environ.items() if not name.startswith("NORN_")}
        environment |= {"PATH": f"{self._private}/bin:{os.environ['PATH']}", "TMPDIR": self.directory, "ASAN_OPTIONS": ASAN_OPTIONS,
                        "GUIDE_RUNNER": str(self._private)}
        self._shell = subprocess.Popen(["bash"], cwd=self.directory, env=environment, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
                                       stderr=subprocess.DEVNULL, text=True, start_new_session=True, umask=0o022)
        allowed = "".join(f"{code}:*{shlex.quote(self.ports.to_real(text))}*) ;; " for text, code in exits.items())
        on_error = f'guide_code=$?; case "$guide_code:$BASH_COMMAND" in {allowed}*) echo "exit code $guide_code: $BASH_COMMAND"; exit 1;; esac'
        self._send(f"shopt -s expand_aliases; trap {shlex.quote(on_error)} ERR")

    def _install_programs(self) -> None:
        # Variables are only defaults: the page's flags and configuration files override them.
        self.program("norn-server", f"NORN_PORT=${{NORN_PORT-{self.ports[6379]}}} NORN_BIND=${{NORN_BIND-{HOST}}} "
                     f"NORN_THREADS=${{NORN_THREADS-1}} NORN_EVENT_LOOP={EVENT_LOOP} exec {shlex.quote(os.path.abspath(NORN))} \"$@\"")
        self.program("norn-sim", f'exec {shlex.quote(os.path.abspath(NORN_SIM))} "$@"')
        # A later -p wins, so no command reaches the real default port. A reader's redis-cli formats the replies that go to the terminal.
        self.program("redis-cli", '[[ /dev/stdout -ef $GUIDE_OUTPUT ]] && set -- --no-raw "$@"\n'
                     f'exec {shutil.which("redis-cli")} -p {self.ports[6379]} "$@"')
        self.program("redis-benchmark", f'exec {shutil.which("redis-benchmark")} -p {self.ports[6379]} "$@"')

    def program(self, name: str, script: str) -> None:
        """Puts a bash script on the reader's PATH."""
        path = self._private / "bin" / name
        path.write_text(f"#!/bin/bash\n{script}\n", encoding="utf-8")
        path.chmod(0o755)

    def run(self, until: str | None = None) -> str:
        """Runs the next blocks, and returns their output with the page's ports. Stops before the first block under the heading `until`."""
        assert until is None or any(block.heading == until for block in self._waiting), f"{self._page} has no block left under {until!r}"
        output = ""
        while self._waiting and self._waiting[0].heading != until:
            output += self._run_block(self._waiting.pop(0))
        return output

    def finish(self) -> str:
        """Runs the remaining blocks, checks that the page stopped its processes, and returns the output of those blocks."""
        output = self.run()
        deadline = time.monotonic() + EXIT_LIMIT_S
        while (left := self._processes()) and time.monotonic() < deadline:
            time.sleep(0.05)
        self.close()
        assert not left, f"{self._page} left processes running: {left}"
        for log in (*self._private.glob("*.out"), *Path(self.directory).rglob("*.log")):
            text = log.read_text(encoding="utf-8", errors="replace")
            assert not _SANITIZER.search(text), f"{self._page}: {log} has a sanitizer's report:\n{text[-24000:]}"
        return output

    def close(self) -> None:
        """Kills the shell, and every process that the page started."""
        self._shell.kill()
        while left := self._processes():
            for pid in left:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            time.sleep(0.02)
        self._shell.wait()
        if self._shell.stdin:
            self._shell.stdin.close()
        self.ports.close()

    def _send(self, line: str) -> None:
        assert self._shell.stdin
        self._shell.stdin.write(line + "\n")
        self._shell.stdin.flush()

    def _run_block(self, block: Block) -> str:
        script, output, done = (self._private / f"{block.line}.{suffix}" for suffix in ("sh", "out", "done"))
        output.touch()

        def printed() -> str:
            return self.ports.to_printed(output.read_text(encoding="utf-8", errors="replace"))

        def failure(what: str) -> str:
            return f"{self._page}:{block.line}, under {block.heading!r}: {what}\n--- commands\n{block.commands}\n--- output\n{printed()[-8000:]}"

        unsafe = _UNSAFE.search(block.commands)
        assert not unsafe, failure(f"{unsafe.group()} belongs in a ```sh block, which is not run")
        script.write_text(self.ports.to_real(block.commands) + "\n:\n", encoding="utf-8")
        self._send(f'export GUIDE_OUTPUT={shlex.quote(str(output))}; source {shlex.quote(str(script))} </dev/null >>"$GUIDE_OUTPUT" 2>&1; '
                   f": >{shlex.quote(str(done))}")
        deadline = time.monotonic() + BLOCK_LIMIT_S
        while not done.exists():
            assert self._shell.poll() is None, failure("a command failed")
            assert time.monotonic() < deadline, failure(f"the block did not end within {BLOCK_LIMIT_S} s")
            time.sleep(0.02)
        text = printed()
        assert block.sample is None or shows(text, block.sample), failure(f"the output lacks the sample\n--- sample\n{block.sample}")
        for error in re.findall(r"^\(error\) \S+", text, re.M):
            assert error in (block.sample or ""), failure(f"no sample shows {error}")
        return text

    def _processes(self) -> dict[int, str]:
        """Returns the command lines of the page's live processes by id. A daemon has left the shell's session, but keeps its variables."""
        found, marker = {}, f"GUIDE_RUNNER={self._private}".encode()
        for process in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                state, _, _, session = (process / "stat").read_bytes().rsplit(b")", 1)[1].split()[:4]
                if state == b"Z" or int(process.name) == self._shell.pid:
                    continue
                if int(session) == self._shell.pid or marker in (process / "environ").read_bytes().split(b"\0"):
                    found[int(process.name)] = (process / "cmdline").read_bytes().replace(b"\0", b" ").decode(errors="replace")
        return found


class GuideCase(FolderCase):
    def guide(self, page: str, replace: Mapping[str, str] | None = None, exits: Mapping[str, int] | None = None,
              ports: Iterable[int] = ()) -> Guide:
        """Opens a page of server/manual. The test calls finish() on the result.

        replace: texts of the commands and their replacements, such as a smaller load.
        exits: commands that contain such a text may exit with that code.
        ports: the page's ports other than 6379 to 6399 and 7001 to 7099.
        """
        folder = self.path(str(len(os.listdir(self.folder))))
        guide = Guide(page, folder, replace or {}, exits or {}, ports)
        self.addCleanup(guide.close)
        return guide

    def play(self, page: str, replace: Mapping[str, str] | None = None, exits: Mapping[str, int] | None = None,
             ports: Iterable[int] = ()) -> str:
        """Runs a whole page, and returns its output."""
        return self.guide(page, replace, exits, ports).finish()
