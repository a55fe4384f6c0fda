"""The default settings of a server. The helpers that start servers override some, so ci/compare restores those and checks all."""

import os
import subprocess
import tempfile
from collections.abc import Collection

from bench_server import Connection  # first: it adds ci/process to the path

from harness import wait_for

OVERRIDDEN = ("save", "appendonly", "maxclients", "repl-diskless-sync-delay", "cluster-node-timeout", "threads")
ADDRESSES = ("bind", "port", "unixsocket", "dir")


def config_of(connection: Connection) -> list[str]:
    return [word.decode() for word in connection.command("CONFIG", "GET", "*")]


class Defaults:
    """Reads them from a server that has no options but its address."""

    def __init__(self, path: str) -> None:
        self.path = path
        with tempfile.TemporaryDirectory(prefix="norn-compare-") as directory:
            address = os.path.join(directory, "socket")

            def connect() -> Connection | None:
                try:
                    return Connection(address)
                except OSError:
                    return None
            with subprocess.Popen([path, "--port", "0", "--unixsocket", address], cwd=directory, stdout=subprocess.DEVNULL) as server:
                try:
                    with wait_for(connect, f"the start of {path}") as connection:
                        config = config_of(connection)
                finally:
                    server.kill()
        self._values = dict(zip(config[::2], config[1::2]))
        self.flags = {name: self._values[name] for name in OVERRIDDEN if name in self._values}

    def check(self, config: list[str], allowed: Collection[str]) -> None:
        """Exits if `config`, a reply to CONFIG GET *, differs from the defaults in anything but addresses and `allowed`."""
        changed = {name: value for name, value in zip(config[::2], config[1::2])
                   if value != self._values.get(name) and name not in (*ADDRESSES, *allowed)}
        if changed:
            raise SystemExit(f"compare: {self.path} ran with settings that are not its defaults: {changed}")
