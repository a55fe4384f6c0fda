"""The systemd commands of server/manual/operations.md, run by a shell as they are printed, with other ports and folders."""

import contextlib
import os
import re
import shlex
import signal
import stat
import subprocess
import unittest

from cluster import free_node_port
from harness import HOST, NORN, ROOT, FolderCase, wait_for
from wire import Wire, WireError

SERVER = """#!/bin/bash
if [[ $1 == --check-system ]]; then {norn} "$1"; exit $(($? > 1)); fi
exec {norn} "$@" --bind 127.0.0.1 --threads 1 >>{folder}/servers.log 2>&1
"""
# `systemctl enable --now UNIT` runs the unit's ExecStart, and makes the folders that systemd would.
SYSTEMCTL = """#!/bin/bash
name=${{3#norn}}
mkdir -p "{folder}/var/lib/norn/${{name#@}}" {folder}/var/log/norn
if [[ $3 == norn ]]; then {single} & else {template} & fi
"""


def read(*path):
    with open(os.path.join(*path), encoding="utf-8") as file:
        return file.read()


def recipe(page, heading):
    section = read(ROOT, "server", "manual", page).split(f"# {heading}\n")[1].split("\n#")[0]
    return "".join(re.findall(r"(?ms)^```sh\n(.*?)^```", section))


class Recipes(FolderCase):
    def setUp(self):
        super().setUp()
        self.ports = {name: free_node_port() for name in (6379, 6380)}
        self.write("servers.log", "")
        self.write("build/release/norn-server", SERVER.format(norn=shlex.quote(os.path.abspath(NORN)), folder=self.folder), 0o755)

    def tearDown(self):
        self.assertNotRegex(read(self.folder, "servers.log"), "Sanitizer|runtime error:")

    def write(self, name, text, mode=0o644):
        os.makedirs(os.path.dirname(self.path(name)), exist_ok=True)
        with open(self.path(name), "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(self.path(name), mode)

    def here(self, text):
        text = re.sub(r"\b(6379|6380)\b", lambda match: str(self.ports[int(match.group(0))]), text)
        return re.sub(r"(?<= )/(?=tmp/|etc/|var/)", self.folder + "/", text)

    def follow(self, page, heading):
        """Runs a section's `sh` blocks as one script, and returns its output. Its servers run until the test ends."""
        script = recipe(page, heading)
        self.assertTrue(script, f"{page} has commands under {heading}")
        self.assertNotRegex(script, r"redis-cli (?!(-c )?-p |--cluster )", "a test must not reach the default port")
        with open(self.path("output"), "w", encoding="utf-8") as output:
            shell = subprocess.Popen(["bash", "-e", "-c", self.here(script)], cwd=self.folder, stdin=subprocess.DEVNULL, stdout=output,
                                     stderr=output, env={**os.environ, "PATH": f"{self.path('build/release')}:{os.environ['PATH']}"},
                                     start_new_session=True, umask=0o022)
        self.addCleanup(self.end, shell)
        code, said = shell.wait(120), read(self.folder, "output")
        self.assertEqual(code, 0, said)
        self.assertNotRegex(said, r"ERR\b")
        return said

    def end(self, shell):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
        shell.wait()

    def ask(self, port, *args):
        """Returns None while the server does not answer."""
        with contextlib.suppress(OSError, WireError), Wire((HOST, self.ports[port])) as wire:
            return wire.run(*args)

    def test_two_services_start_with_files_of_their_own(self):
        package = os.path.join(ROOT, "server", "package")
        single = re.search(r"^ExecStart=/usr/bin/(.*)", read(package, "norn.service"), re.M).group(1)
        old, new = re.search(r'REPLACE "(/etc/norn/norn.conf)" "(.*?)"', read(package, "package.cmake")).groups()
        template = single.replace(old, new).replace("%i", "${name#@}")
        self.write("build/release/systemctl", SYSTEMCTL.format(folder=self.folder, single=self.here(single), template=self.here(template)),
                   0o755)
        self.write("etc/norn/norn.conf", self.here(read(package, "norn.conf")), 0o660)
        self.follow("operations.md", "Start it")
        second = self.ports[6380]
        for port, folder in ((6379, "var/lib/norn"), (6380, f"var/lib/norn/{second}")):
            self.assertEqual(wait_for(lambda: self.ask(port, "CONFIG", "GET", "dir"), "the service answers")[1].decode(),
                             os.path.realpath(self.path(folder)))
        self.assertTrue(os.path.exists(self.path(f"var/log/norn/{second}.log")))
        # The service reads its file through the group, so the copy must keep the original's attributes.
        self.assertEqual(stat.S_IMODE(os.stat(self.path(f"etc/norn/{second}.conf")).st_mode), 0o660)


if __name__ == "__main__":
    unittest.main()
