"""The servers of the ordinary case: their settings, their data, and the cores on which they and the clients run."""

import contextlib
import functools
import os
import subprocess
from collections.abc import Callable, Iterator
from typing import NamedTuple

from bench_server import Server  # first: it adds ci/process to the path

from compare_tables import LIMIT
from harness import ROOT, is_norn


class Setup(NamedTuple):
    """The settings of a norn-server. Other servers ignore them."""
    threads: int
    event_loop: str = "auto"

    def __str__(self) -> str:
        return f"{self.threads} thread{'s' * (self.threads > 1)}" + ("" if self.event_loop == "auto" else f", {self.event_loop}")


@functools.cache
def _null_server() -> str:
    """Returns the path of the do-nothing server. Compiles it if it is missing or older than its source, which takes about a second."""
    path, source = os.path.join(ROOT, "build", "null_server"), os.path.join(ROOT, "ci", "benchmarks", "null_server.cc")
    if not os.path.exists(path) or os.path.getmtime(path) < os.path.getmtime(source):
        os.makedirs(os.path.dirname(path), exist_ok=True)
        subprocess.run([os.environ.get("CXX", "c++"), "-std=c++23", "-O2", "-Wall", "-Wextra", "-o", path, source, "-luring"], check=True)
    return path


def has_io_uring(norn: str) -> bool:
    with Server(norn, "norn", None) as server:
        return bool(server.info("server")["multiplexing_api"] == "io_uring")


class Servers(contextlib.ExitStack):
    """Starts servers on demand, calls `fill` once for each, and keeps them for later rows. programs: paths by name."""

    def __init__(self, programs: dict[str, str], fill: Callable[[Server], None]) -> None:
        super().__init__()
        self._programs, self._fill = programs, fill
        self._started: dict[tuple[str, Setup | None], Server] = {}

    def of(self, setup: Setup, with_limit: bool = False) -> list[Server]:
        """Returns a server of each program. with_limit: also the do-nothing server; `setup` must then name the event loop."""
        servers = [self._real(kind, setup if is_norn(path) else None) for kind, path in self._programs.items()]
        if with_limit:
            servers.append(self._start(_null_server(), LIMIT, 1, {"event-loop": setup.event_loop}))
        return servers

    def _real(self, kind: str, setup: Setup | None) -> Server:
        if (kind, setup) not in self._started:
            threads, flags = (setup.threads, {"event-loop": setup.event_loop}) if setup else (1, {})
            self._started[kind, setup] = self._start(self._programs[kind], kind, threads, flags)
            self._fill(self._started[kind, setup])
        return self._started[kind, setup]

    def _start(self, path: str, kind: str, threads: int, flags: dict[str, str]) -> Server:
        server = Server(path, kind, None, threads, flags=flags)
        self.callback(server.kill)
        return server


def _place(thread: int, cores: set[int], policy: int) -> None:
    os.sched_setaffinity(thread, cores)
    os.sched_setscheduler(thread, policy, os.sched_param(0))


@contextlib.contextmanager
def placed(servers: list[Server], share_core: bool) -> Iterator[None]:
    """Pins the calling thread to the last core, and the servers to the same core or to all others.

    On a shared core, SCHED_BATCH keeps a woken process from preempting the other. So the server finds all requests of a batch at once."""
    cores, policy = os.sched_getaffinity(0), os.sched_getscheduler(0)
    if len(cores) < 2 and not share_core:
        raise SystemExit("measuring latency needs two cores")
    own = {max(cores)}
    threads = [int(name) for server in servers for member in server.group for name in os.listdir(f"/proc/{member.pid}/task")]
    try:
        for thread in [0, *threads]:
            _place(thread, own if share_core or thread == 0 else cores - own, os.SCHED_BATCH if share_core else policy)
        yield
    finally:
        for thread in [0, *threads]:
            with contextlib.suppress(ProcessLookupError):  # a server has crashed, and the caller reports that
                _place(thread, cores, policy)
