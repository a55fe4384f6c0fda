"""Runs one worker of each job queue while its server fails, and prints how often it exited and how many jobs were lost. A worker that
exits is started again, as a supervisor would.

norn is one shard with synchronous replication behind two proxies. A run fails if the worker sees an error that one server never
replies, or loses more than the one job that it has in hand, as it may when one server crashes. A rolling restart of the proxies must
lose none. $NORN_SERVER is the program.
"""

import argparse
import contextlib
import functools
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(os.path.dirname(HERE), "process"))

from cluster import free_node_port  # noqa: E402
from harness import HOST, Server, free_port, info_fields, wait_for  # noqa: E402
from link import Link  # noqa: E402
from node_client_test import NODE, install_client  # noqa: E402

JOBS = 30
IDLE_S = 40  # without a finished job, after which the others count as lost
JOBS_PY, JOBS_JS = os.path.join(HERE, "worker_jobs.py"), os.path.join(HERE, "worker_jobs.js")
ENQUEUE = {"celery": [sys.executable, JOBS_PY, "celery"], "rq": [sys.executable, JOBS_PY, "rq"], "bullmq": ["node", JOBS_JS]}
WORK = {"celery": [sys.executable, "-m", "celery", "-A", "worker_jobs", "worker", "--concurrency=1", "--without-mingle"],
        "rq": ["rq", "worker"], "bullmq": ["node", JOBS_JS]}
Fault = Callable[[], None]


class Valkey:
    """One server that syncs each write."""

    def __init__(self, stack: contextlib.ExitStack, folder: str, program: str) -> None:
        self._stack, self._folder, self._program, self.port = stack, folder, program, free_port()
        self._server = self._start()

    def _start(self) -> Server:
        server = Server({"appendonly": "yes", "appendfsync": "always"}, path=self._program, folder=self._folder, port=self.port)
        self._stack.callback(server.kill)
        return server

    def crash(self) -> None:
        self._server.kill()
        time.sleep(2)  # as long as a failover
        self._server = self._start()


class Shard:
    """A primary, a replica, a witness and two proxies. `port` is that of a load balancer before the proxies."""

    def __init__(self, stack: contextlib.ExitStack, folder: str) -> None:
        self._stack, self._folder = stack, folder
        self._ports = [free_node_port() for _ in range(5)]
        self._endpoints = [free_port() for _ in self._ports]
        self._nodes = [self._start(number) for number in range(5)]
        wait_for(lambda: info_fields(self._nodes[0].ask("CLUSTER", "ELASTIC", "STATUS"))["state"] == "steady", "the shard is complete", 120)
        wait_for(lambda: self._nodes[0].info("replication")["sync_replicas"] == "1", "the replica is in the in-sync set")
        self._balancer = Link(self._endpoints[3])
        stack.callback(self._balancer.close)
        self.port: int = self._balancer.port

    def _start(self, number: int) -> Server:
        folder = os.path.join(self._folder, str(number))
        os.makedirs(folder, exist_ok=True)
        server = Server({"cluster-enabled": "yes", "cluster-single-shard": "yes", "cluster-node-timeout": "2000", "target-sync-replicas": "1",
                         "cluster-secret": "a-secret-of-this-trial", "cluster-founders": "3", "elastic-shards": "1..1", "save": "",
                         "cluster-seeds": " ".join(f"{HOST}:{port + 10000}" for port in self._ports[:3]),
                         "endpoint-port": str(self._endpoints[number]), "endpoint-only": "yes" if number >= 3 else "no"},
                        folder=folder, port=self._ports[number], threads=1)
        self._stack.callback(server.kill)
        return server

    def kill_primary(self) -> None:
        self._nodes[0].kill()

    def freeze_primary(self) -> None:
        self._nodes[0].process.send_signal(signal.SIGSTOP)

    def restart_proxies(self) -> None:
        for stopped, other in ((3, 4), (4, 3)):
            self._balancer.retarget(self._endpoints[other])
            assert self._nodes[stopped].stop() == 0
            node = self._nodes[stopped] = self._start(stopped)
            wait_for(lambda: node.info("cluster").get("cluster_shared_current") == "1", "the proxy is ready")


def work(library: str, port: int, folder: str, fault: Fault) -> tuple[int, int, bool]:
    """Returns the worker's exits, the lost jobs, and whether it has seen an error of a cluster."""
    done_path, log_path = os.path.join(folder, "done"), os.path.join(folder, "worker.log")
    environment = {**os.environ, "PORT": str(port), "DONE": done_path, "RQ_REDIS_URL": f"redis://{HOST}:{port}", "PYTHONPATH": HERE,
                   "PYTHONDONTWRITEBYTECODE": "1", "NODE_PATH": os.path.join(NODE, "node_modules")}
    subprocess.run([*ENQUEUE[library], str(JOBS)], env=environment, check=True, timeout=300)
    with open(done_path, "w+", encoding="ascii") as lines, open(log_path, "w+", encoding="utf-8", errors="replace") as log:
        def start() -> "subprocess.Popen[bytes]":
            return subprocess.Popen(WORK[library], env=environment, cwd=folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        worker, exits, due = start(), 0, [fault]
        done: set[str] = set()
        try:
            until = time.monotonic() + 3 * IDLE_S
            while len(done) < JOBS and time.monotonic() < until:
                if news := lines.read().split():
                    done.update(news)
                    until = time.monotonic() + IDLE_S
                if due and len(done) >= JOBS // 10:
                    due.pop()()
                if worker.poll() is not None:
                    worker, exits = start(), exits + 1
                time.sleep(0.05)
        finally:
            os.killpg(worker.pid, signal.SIGKILL)
            worker.wait()
        log.seek(0)
        return exits, JOBS - len(done), re.search("UNCOMMITTED|CLUSTERDOWN|READONLY|MOVED", log.read()) is not None


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/workers", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", action="append", choices=WORK, metavar="LIBRARY", help="celery, rq or bullmq (repeatable)")
    parser.add_argument("--valkey", default="valkey-server", metavar="PATH", help="the server to compare with")
    arguments = parser.parse_args()
    install_client()
    failed = 0
    for library in arguments.only or WORK:
        for fault in (None, Shard.kill_primary, Shard.freeze_primary, Shard.restart_proxies):
            with tempfile.TemporaryDirectory(prefix="norn-workers-") as folder, contextlib.ExitStack() as stack:
                if fault is None:
                    valkey = Valkey(stack, folder, arguments.valkey)
                    exits, lost, saw_error = work(library, valkey.port, folder, valkey.crash)
                else:
                    shard = Shard(stack, folder)
                    exits, lost, saw_error = work(library, shard.port, folder, functools.partial(fault, shard))
            fails = fault is not None and (saw_error or lost > (0 if fault is Shard.restart_proxies else 1))
            failed += fails
            print(f"{'FAIL' if fails else '  ok'}  {library:7} {'Valkey crashes' if fault is None else fault.__name__:16} {exits} exits, {lost} jobs lost"
                  + (", an error of the cluster" if saw_error else ""), flush=True)
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
