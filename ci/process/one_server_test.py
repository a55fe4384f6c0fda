"""Each endpoint of a single shard answers as one server does, except for what one_server_differences.txt lists."""

import os
import re
import unittest
from collections.abc import Iterator
from typing import Any, NamedTuple

import differential
import drawn_commands
from endpoints import pipeline
from harness import FULL, HOST, Server, free_port, wait_for
from single_shard import SingleShardCase
from wire import Wire

# How a line is sent: by itself, in a transaction with data, by a script, or by a subscriber that speaks RESP2.
WAYS = ("alone", "transaction", "script", "subscriber")


class Difference(NamedTuple):
    ways: tuple[str, ...]
    pattern: str

    def covers(self, way: str, text: str) -> bool:
        return way in self.ways and re.match(rf"(?:{self.pattern})(?: |$)", text, re.IGNORECASE) is not None


def read(name: str) -> str:
    with open(os.path.join(differential.HERE, name), encoding="utf-8") as file:
        return file.read()


def listed_differences() -> list[Difference]:
    rows = [line.split(" | ") for line in read("one_server_differences.txt").splitlines() if line and not line.startswith("#")]
    return [Difference(tuple(ways.split()), pattern) for ways, pattern, _reason in rows]


def own_lines() -> list[differential.Line]:
    return list(differential.parse_table("one_server", read("one_server.cmd")))


def drawn_lines(count: int) -> list[tuple[bool, list[str]]]:
    return list(drawn_commands.drawn(1, count, "--long-lives", "--without", "by-chance", "--without", "by-clock"))


class Endpoint:
    """A node's endpoint, in the place of a harness.Server."""

    def __init__(self, node: Server, port: int) -> None:
        self.path, self.threads, self.port = node.path, node.threads, port

    def wire(self) -> Wire:
        return Wire((HOST, self.port))


def send(session: differential.Session, line: differential.Line, way: str) -> Any:
    """Returns the last reply. A line that logs in or names its client prepares later ones, so it is always sent alone."""
    def reply(*args: bytes) -> Any:
        return session.reply(line._replace(args=list(args)))

    if way == "alone" or line.text.startswith(("AUTH", "CLIENT SETINFO")):
        return reply(*line.args)
    if way == "script":
        return reply(b"EVAL", b"return redis.pcall(unpack(ARGV))", b"0", *line.args)
    if way == "subscriber":
        reply(b"SUBSCRIBE", b"channel")
        return reply(*line.args)
    for args in ([b"MULTI"], line.args, [b"GET", b"missing"]):
        reply(*args)
    return reply(b"EXEC")


def is_saving(server: Endpoint | Server) -> bool:
    with server.wire() as wire:
        return re.search(rb"(rdb_bgsave_in_progress|aof_rewrite_in_progress|aof_rewrite_scheduled):1", wire.run("INFO", "persistence")) is not None


def disagreements(endpoint: Endpoint, plain: Server, way: str) -> Iterator[tuple[Any, ...]]:
    """Yields what differential.compare does, for the lines of one_server.cmd."""
    for section in differential.sections(own_lines()).values():
        for protocol in (2, 3) if way == "alone" else (2,):
            sessions = [differential.Session(server, protocol) for server in (endpoint, plain)]
            for line in section:
                ours, theirs = (send(session, line, way) for session in sessions)
                if differential.same(ours, theirs, line.options):
                    continue
                yield line, protocol, repr(ours), repr(theirs)
                for session in sessions if way != "alone" else ():
                    session.reply(line)  # later lines need its effect on both sides
            for session in sessions:
                session.close()
            wait_for(lambda: not is_saving(endpoint) and not is_saving(plain), "background saves have ended")


class OneServer(SingleShardCase):
    def setUp(self) -> None:
        super().setUp()
        secret = self.path("secret")
        with open(secret, "w", encoding="ascii") as file:
            file.write("s" * 32)
        self.common = {"cluster-secret-file": secret, "cluster-node-timeout": "15000", "target-sync-replicas": "1"}
        self.nodes = dict(zip(("primary", "replica", "witness"), self.shard()))
        self.endpoints = {name: Endpoint(node, int(self.flags[node.port]["endpoint-port"])) for name, node in self.nodes.items()}
        self.plain = Server({"enable-debug-command": "yes", "save": ""})
        self.addCleanup(self.plain.stop)

    def member(self, flags: dict[str, str] | None = None) -> Server:
        return super().member({"endpoint-port": str(free_port()), **self.common, **(flags or {})})

    def check(self, way: str, found: list[tuple[Any, ...]]) -> None:
        """Fails for a difference that is not listed, and for a listed one that does not occur."""
        listed = [one for one in listed_differences() if way in one.ways]
        unlisted = [one for one in found if not any(known.covers(way, one[0].text) for known in listed)]
        if unlisted:
            self.fail("\n".join(map(differential.describe, unlisted)))
        self.assertEqual([known.pattern for known in listed if not any(known.covers(way, one[0].text) for one in found)], [])

    def test_the_commands_that_other_tests_do_not_compare(self) -> None:
        for name, endpoint in self.endpoints.items():
            for way in WAYS if FULL or name == "witness" else WAYS[:1]:
                with self.subTest(endpoint=name, way=way):
                    self.check(way, list(disagreements(endpoint, self.plain, way)))

    @unittest.skipUnless(FULL, "reason: it takes half a minute; owner: ci")
    def test_the_tables_and_drawn_commands(self) -> None:
        drawn = drawn_lines(5000)
        lines = [line._replace(expected=None) for line in differential.tables()]
        for name, endpoint in self.endpoints.items():
            with self.subTest(endpoint=name):
                self.assertEqual(list(map(drawn_commands.describe, drawn_commands.compare(endpoint, self.plain, drawn))), [])
                self.check("table", list(differential.compare(lines, endpoint, self.plain)))

    def test_a_cursor_goes_on_at_every_endpoint(self) -> None:
        wires = [self.enterContext(endpoint.wire()) for endpoint in self.endpoints.values()]
        pipeline(wires[0], ("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC"), *[("HSET", n, "n", n) for n in range(12)])
        for first in wires:
            batch, cursor = first.run("FT.AGGREGATE", "i", "*", "LOAD", 1, "@n", "WITHCURSOR", "COUNT", 2)
            read_on = ("FT.CURSOR", "READ", "i", cursor)
            batches = [batch, *(wire.run(*read_on)[0] for wire in wires), pipeline(first, ("MULTI",), read_on, ("EXEC",))[2][0][0]]
            self.assertEqual(len({row[1] for rows in batches for row in rows[1:]}), 10)
            self.assertEqual(first.run("FT.CURSOR", "DEL", "i", cursor), "OK")

    def test_a_transaction_may_name_its_client_and_ask_about_the_node(self) -> None:
        for endpoint in self.endpoints.values():
            with endpoint.wire() as wire:
                replies = pipeline(wire, ("MULTI",), ("CLIENT", "SETNAME", "a"), ("LATENCY", "LATEST"), ("EXEC",))
                self.assertEqual(replies[3][0], "OK")
                self.assertEqual(wire.run("CLIENT", "GETNAME"), b"a")

    def test_the_command_logs_list_a_write_once(self) -> None:
        large = "x" * 2_000_000
        with self.endpoints["witness"].wire() as wire:
            self.assertEqual(pipeline(wire, ("RPUSH", "list", large), ("LPOP", "list"), ("WAIT", 1, 0))[2], 1)
        replica = self.nodes["replica"]
        wait_for(lambda: replica.ask("COMMANDLOG", "LEN", "large-request") == 1, "the replica's own log has the write")
        self.assertEqual(replica.ask("COMMANDLOG", "LEN", "large-reply"), 0)
        for endpoint in self.endpoints.values():
            with endpoint.wire() as wire:
                for kind, command in (("large-request", b"RPUSH"), ("large-reply", b"LPOP")):
                    self.assertEqual([entry[3][0] for entry in wire.run("COMMANDLOG", "GET", 10, kind)], [command])
                    self.assertEqual(wire.run("COMMANDLOG", "LEN", kind), 1)


class Coverage(unittest.TestCase):
    def test_every_command_is_sent_or_listed(self) -> None:
        with Server() as server:
            names = {name.decode().lower().replace("|", " ") for name in server.ask("COMMAND", "LIST")}
        lines = [[arg.decode("latin-1") for arg in line.args[:2]] for line in (*differential.tables(), *own_lines())]
        lines += [words[:2] for _, words in drawn_lines(5000)]
        unsent = names - {" ".join(words[:count]).lower() for words in lines for count in (1, 2)}
        listed = listed_differences()
        self.assertEqual(sorted(name for name in unsent if not any(one.covers("unsent", name) for one in listed)), [])


if __name__ == "__main__":
    unittest.main()
