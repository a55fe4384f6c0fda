"""The rows of ci/bench about long values in a pipeline, and about writes that go to the append-only log, a replica or an archive."""

import contextlib
import os
import shutil
import signal
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from typing import Any

import bench_types
from bench_server import Server

KEYS = 200_000
LONG_TARGET, LOGGED_TARGET, SERIAL_TARGET, ARCHIVED_TARGET = 0.95, 0.85, 1 / 16, 1.10
# Name -> (test, bytes of a value, keys, clients, requests of a turn), all through a pipeline of 16.
LONG = {"set-64k-p16": ("set", 65536, 200, 50, 4800), "get-1m-p16": ("get", 1 << 20, 10, 4, 320)}
ROWS = [*LONG, "installed-set-logged", "set-p16-replicated", "executor-0-share", "set-archived"]
LOGGED = {"appendonly": "yes", "auto-aof-rewrite-percentage": "0"}
# A sample of the first thread with one of these on its stack is work that no other thread can do: all that was posted to it, the
# log's writer and syncer, and the reading of the backlog.
SERIAL_FRAMES = ("EventLoop::RunTasks", "AofLog::RunWriter", "AofLog::RunSyncer", "AnswerGate::Run", "FeedDirectory::Pull")
# The writer makes short writes itself. Those of a busier log are long, and go to the I/O threads.
FILE_WRITE_FRAME = "pwrite"


def _long(bench: Any, name: str, turns: int, server_cores: set[int], load_cores: set[int]) -> None:
    test, size, keys, clients, requests = LONG[name]
    with bench_types.started_servers(bench, server_cores) as servers:
        for server in servers.values():
            server.feed((bench_types.request_bytes(["SET", f"key:{n:012}", "v" * size]), 1) for n in range(keys))
        bench_types.compare_cpu(bench, name, servers, LONG_TARGET, turns, ["-t", test, "-d", str(size), "-c", str(clients)], requests,
                                16, keys, load_cores)


def _logged_servers(bench: Any, running: contextlib.ExitStack, cores: set[int], threads: int) -> dict[str, Server]:
    servers = {kind: running.enter_context(Server(path, kind, cores, threads, flags=LOGGED)) for kind, path in bench.contestants.items()}
    for server in servers.values():
        server.load(0, KEYS)
    return servers


def _logged(bench: Any, turns: int, cores: set[int]) -> None:
    with contextlib.ExitStack() as running:
        servers = _logged_servers(bench, running, cores, 0)
        bench_types.compare_cpu(bench, "installed-set-logged", servers, LOGGED_TARGET, turns, "set", 50_000, 1, KEYS, cores)


def _replicated(bench: Any, turns: int, cores: set[int]) -> None:
    with contextlib.ExitStack() as running:
        servers = _logged_servers(bench, running, cores, 0)
        for kind, server in servers.items():
            running.enter_context(Server(bench.contestants[kind], kind, cores)).follow(server)
        bench_types.compare_cpu(bench, "set-p16-replicated", servers, LOGGED_TARGET, turns, "set", 200_000, 16, KEYS, cores)


def _archived(bench: Any, turns: int, server_cores: set[int], load_cores: set[int]) -> None:
    path, requests = bench.contestants["norn"], 200_000
    with tempfile.TemporaryDirectory(prefix="norn-bench-") as folder, Server(path, "norn", server_cores) as plain, \
            Server(path, "norn", server_cores, flags={"archive-url": folder}) as archived:
        for server in (plain, archived):
            server.load(0, KEYS)
        spent = [[server.benchmark(["-t", "set", "-d", "100"], requests, 1, KEYS, load_cores)[0] for server in (plain, archived)]
                 for _ in range(turns)]
    bench.add("set-archived", "ns a SET of 100 bytes with archive-url; the ratio is to one without",
              {"norn": statistics.median(on for _, on in spent)}, statistics.median(off for off, _ in spent), ARCHIVED_TARGET)


def _profile(pid: int, work: Callable[[], float]) -> tuple[float, list[str]]:
    """Returns the result of `work`, and perf's samples of the process meanwhile: a thread's id, then a line for each frame."""
    with tempfile.TemporaryDirectory(prefix="norn-bench-") as folder:
        data = os.path.join(folder, "perf.data")
        with subprocess.Popen(["perf", "record", "-q", "-g", "-F", "4000", "-o", data, "-p", str(pid)]) as perf:
            time.sleep(1)  # until it has attached
            try:
                result = work()
            finally:
                perf.send_signal(signal.SIGINT)
        shown = subprocess.run(["perf", "script", "-i", data, "-F", "tid,ip,sym", "--no-inline"], capture_output=True, text=True,
                               check=False)
    return result, [sample for sample in shown.stdout.split("\n\n") if sample.strip()]


def _serial_share(bench: Any, cores: set[int]) -> None:
    if shutil.which("perf") is None:
        bench.say("executor-0-share: left out; it needs perf")
        return
    path, requests = bench.contestants["norn"], 1_000_000 if bench.quick else 3_000_000
    with Server(path, "norn", cores, 2, flags={**LOGGED, "io-threads-always-active": "yes"}) as primary, \
            Server(path, "norn", cores) as replica:
        primary.load(0, KEYS)
        replica.follow(primary)
        spent, samples = _profile(primary.pid, lambda: primary.benchmark("set", requests, 16, KEYS, cores)[0])
        serial = [sample for sample in samples if int(sample.split()[0]) == primary.pid and any(f in sample for f in SERIAL_FRAMES)]
    if not serial:
        bench.say("executor-0-share: left out; perf has no samples with symbols (see kernel.perf_event_paranoid)")
        return
    writes = sum(FILE_WRITE_FRAME in sample for sample in serial) / len(samples)
    share = len(serial) / len(samples) - writes
    bench.say(f"executor-0-share: {share:.3f} of {spent:.0f} ns, and {writes:.3f} in short writes to the log; {len(samples)} samples")
    bench.add("executor-0-share", "ns a SET that only executor 0 can do; the ratio is to the whole SET", {"norn": share * spent}, spent,
              SERIAL_TARGET, {"short_writes_share": writes, "samples": len(samples)})


def run(bench: Any, wanted: set[str], server_cores: set[int], load_cores: set[int]) -> None:
    turns = 7 if bench.quick else 21
    for name in (name for name in LONG if name in wanted):
        _long(bench, name, turns, server_cores, load_cores)
    if "installed-set-logged" in wanted:
        _logged(bench, turns, server_cores | load_cores)
    if "set-p16-replicated" in wanted:
        _replicated(bench, turns, server_cores | load_cores)
    if "set-archived" in wanted:
        _archived(bench, turns, server_cores, load_cores)
    if "executor-0-share" in wanted:
        _serial_share(bench, server_cores | load_cores)
