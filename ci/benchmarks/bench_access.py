"""The rows of ci/bench about access lists: GET and SET of a user with key rules beside those of one who may do everything, on the
same server and in short turns, through a pipeline of 16."""

import statistics
from typing import Any, Collection

from bench_server import Server

TARGET = 1.05
PIPELINE, REQUESTS, KEYS = 16, 1_000_000, 100_000
SLICES = 4  # a repetition is cut into so many turns
RULES = ["on", ">secret", "~key:*", "+@all"]
LOGIN = ["--user", "app", "-a", "secret"]
ROWS = {"get-p16-acl": "get", "set-p16-acl": "set"}


def cpu(bench: Any, wanted: Collection[str], server_cores: set[int], load_cores: set[int]) -> None:
    """bench: bench_rows.Bench."""
    names = [name for name in ROWS if name in wanted]
    if not names:
        return
    requests = REQUESTS // SLICES // (4 if bench.quick else 1)
    servers = {kind: Server(path, kind, server_cores) for kind, path in bench.contestants.items()}
    try:
        for server in servers.values():
            server.load(0, KEYS)
            with server.connect() as conn:
                conn.command("ACL", "SETUSER", "app", *RULES)
        for name in names:
            spent: dict[str, list[tuple[float, float]]] = {kind: [] for kind in servers}  # with rules, without
            for turn in range(SLICES * bench.repetitions + 1):  # the first warms up and is not counted
                for kind, server in servers.items():
                    ruled, free = (server.benchmark(ROWS[name], requests, PIPELINE, KEYS, load_cores, login=login)[0]
                                   for login in (LOGIN, []))
                    if turn:
                        spent[kind].append((ruled, free))
            figures, bases = ({kind: statistics.median(pair[side] for pair in pairs) for kind, pairs in spent.items()} for side in (0, 1))
            bench.say(f"{name}: " + ", ".join(f"{kind} {ns:.0f} ns, {bases[kind]:.0f} ns without rules" for kind, ns in figures.items()))
            bench.add(name, "ns of server CPU a command, key rules; norn against itself without", figures, bases["norn"], TARGET,
                      {"without_rules": bases})
    finally:
        for server in servers.values():
            server.stop()
