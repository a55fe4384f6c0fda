"""The default settings of a server. The helpers that start servers override some, so ci/compare restores those and checks all."""

import contextlib
import os
import subprocess
import tempfile
from collections.abc import Collection, Iterator

from bench_server import Connection, Server  # first: it adds ci/process to the path

from harness import wait_for

OVERRIDDEN = ("save", "appendonly", "maxclients", "repl-diskless-sync-delay", "cluster-node-timeout", "threads")
ADDRESSES = ("bind", "port", "unixsocket", "dir")
CLUSTER_SETTINGS = ("cluster-enabled", "databases", "target-sync-replicas")  # their defaults differ in a cluster
PLAIN_OPTIONS = {"appendonly": "no", "target-sync-replicas": "0"}  # give norn the defaults of Valkey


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

    def start(self, stack: contextlib.ExitStack, kind: str, options: dict[str, str], port: int | None = None) -> Server:
        """Returns a server with the default settings and `options`. It ends with `stack`."""
        server = Server(self.path, kind, None, flags=self.flags | options, port=port)
        stack.callback(server.kill)
        implied = [*(["io-threads"] if "threads" in options else []), *(CLUSTER_SETTINGS if "cluster-enabled" in options else [])]
        with server.connect() as connection:
            self.check(config_of(connection), [*options, *implied])
        return server


@contextlib.contextmanager
def undisturbed(servers: list[Server]) -> Iterator[None]:
    """Exits if a server replies with an error or a miss meanwhile, or takes a snapshot: the CPU time of Valkey's child would not be counted.
    The default `save` takes one after a minute."""
    def counters(server: Server) -> dict[str, str]:
        info = server.info("all")
        return {field: info[field] for field in ("keyspace_misses", "total_error_replies", "rdb_saves", "rdb_bgsave_in_progress")}
    members = [member for server in servers for member in server.group]
    wait_for(lambda: all(counters(member)["rdb_bgsave_in_progress"] == "0" for member in members), "the snapshot after a full sync")
    before = [counters(member) for member in members]
    yield
    for member, earlier in zip(members, before):
        for field, value in counters(member).items():
            if value != earlier[field]:
                raise SystemExit(f"compare: the measurement of {member.kind} is invalid: INFO has {field}:{value}"
                                 + ("; it took over a minute, so the machine is too busy" if field.startswith("rdb") else ""))
