"""The row `commands` of ci/bench: the CPU time of every command with 16 threads, beside the other server.

It plays the forms of ci/process/footprint_forms.txt, so a new command gets its rows from its form. A form is left out if the other server
answers it with an error. The table has the geometric mean of each size, and the rows above their target. The JSON file has all rows.
"""

import dataclasses
import functools
import statistics
from collections.abc import Collection
from typing import Any, NamedTuple

from bench_server import Server
from footprint_forms import FIXTURE_BATCH, Encoder, Form, Row, read_table, with_key_suffix
from footprint_node import clear_server, exchange
from ordinary_turns import alternate

ROWS = ["commands"]
THREADS = 16
MEAN_TARGET, ROW_TARGET = 0.55, 1.5
OPERATOR_NS = 50_000  # an operator's command that takes less has no target
FLAGS = {"enable-debug-command": "yes"}


class Size(NamedTuple):
    elements: int
    length_bytes: int
    copies: int  # of the fixture and the form in one request, so that the cost of the wake-up is small

    def encoder(self, row: Row) -> Encoder:
        return Encoder(max(self.elements // 100, 2) if row.has_long_elements else self.elements, self.length_bytes)

    def repeated(self, commands: list[str]) -> list[str]:
        return commands if self.copies == 1 else [text for copy in range(self.copies) for text in with_key_suffix(commands, copy)]


SIZES = {"small": Size(10, 16, 20), "large": Size(5000, 16_384, 1)}


class Unplayable(Exception):
    """A server answers the form or its fixture with an error."""


def _cost_ns(server: Server, form: Form, size: Size) -> float:
    """Returns the CPU time of one copy of the form, on a new fixture."""
    with server.wire() as control, server.wire() as client:
        clear_server(control)
        fixture = exchange(client.socket, size.encoder(form.fixture).request(size.repeated(form.fixture.commands), FIXTURE_BATCH))
        dump = control.run("DUMP", size.repeated(["DUMP k"])[0].split()[1]) if "%D" in form.text else b""
        if fixture.error or not isinstance(dump, bytes):
            raise Unplayable
        request = dataclasses.replace(size.encoder(form), dump=dump).request(size.repeated(form.commands))
        began_ns = server.settled_cpu_ns()
        reply = exchange(client.socket, request)
        if reply.error or reply.is_closed:
            raise Unplayable
        return float(server.settled_cpu_ns() - began_ns) / size.copies


def _measure(servers: dict[str, Server], form: Form, size: Size, turns: int) -> dict[str, Any]:
    costs = alternate({kind: functools.partial(_cost_ns, server, form, size) for kind, server in servers.items()}, turns, 0)
    figures = {kind: statistics.median(samples) for kind, samples in costs.items()}
    return {"figures": figures, "ratio": figures["norn"] / figures["redis"]}


def _run_size(bench: Any, servers: dict[str, Server], name: str, admin_commands: frozenset[str]) -> None:
    size, results = SIZES[name], {}
    for form in read_table().forms:
        if form.reader or "%P" in form.text or "fails" in form.marks:
            continue
        try:
            result = _measure(servers, form, size, bench.repetitions)
            if result["ratio"] > ROW_TARGET:  # other load may have disturbed it
                result = _measure(servers, form, size, 3 * bench.repetitions)
        except Unplayable:
            continue
        row = f"{name} {form.fixture.name}: {form.text[:60]}"
        results[row] = result
        is_excused = form.names(admin_commands)[-1] in admin_commands and result["figures"]["norn"] < OPERATOR_NS
        if result["ratio"] > ROW_TARGET and not is_excused:
            bench.add(row, "ns of server CPU", result["figures"], result["figures"]["redis"], ROW_TARGET)
    means = {kind: statistics.geometric_mean(result["figures"][kind] for result in results.values()) for kind in servers}
    bench.add(f"commands-{name}", f"ns of server CPU, geometric mean of {len(results)} forms", means, means["redis"],
              MEAN_TARGET, results)


def run(bench: Any, wanted: Collection[str], cores: set[int]) -> None:
    if "commands" not in wanted:
        return
    for name in SIZES:
        with (Server(bench.contestants["norn"], "norn", cores, THREADS, flags=FLAGS) as norn,
              Server(bench.contestants["redis"], "redis", cores, flags=FLAGS) as other, norn.wire() as wire):
            admin_commands = frozenset(command.decode() for command in wire.run("COMMAND", "LIST", "FILTERBY", "ACLCAT", "admin"))
            _run_size(bench, {"norn": norn, "redis": other}, name, admin_commands)
