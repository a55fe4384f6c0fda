"""Runs norn-server --status against real nodes."""

import json
import subprocess
from collections.abc import Callable
from typing import Any, Optional

from harness import HOST, NORN, Server, wait_for
from single_shard import SingleShardCase

Status = dict[str, Any]
EXIT_CODES = {"healthy": 0, "degraded": 1, "down": 2, "unreachable": 2}


def address(server: Server) -> str:
    return f"{HOST}:{server.port}"


def run_status(at: str, *more: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([NORN, "--status", at, *more], capture_output=True, text=True, timeout=60, check=False)


def codes(status: Status) -> list[str]:
    return [problem["code"] for problem in status["problems"]]


class StatusCase(SingleShardCase):
    def status(self, at: str, *more: str) -> Status:
        done = run_status(at, "--json", *more)
        self.assertEqual(done.stderr, "")
        status: Status = json.loads(done.stdout)
        self.assertEqual(done.returncode, EXIT_CODES[status["verdict"]])
        return status

    def await_status(self, server: Server, holds: Callable[[Status], object]) -> Status:
        last: Status = {}

        def check() -> bool:
            last.update(self.status(address(server)))
            return bool(holds(last))
        try:
            wait_for(check, "the expected status", 40)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{run_status(address(server)).stdout}") from None
        return last

    def zoned(self, replicas: int, flags: Optional[dict[str, str]] = None) -> list[Server]:
        """Three shards. The primaries come first and are in zone a; each further three nodes have a zone of their own."""
        servers = []
        for i in range(3 + 3 * replicas):
            own = {"availability-zone": "abc"[i // 3], "cluster-node-timeout": "2000", "threads": "1", **(flags or {})}
            servers.append(self.node(flags=own))
            self.flags[servers[-1].port] = own
        self.create(servers, replicas)
        self.await_status(servers[0], lambda status: status["verdict"] == "healthy" and status["votes"]["total"] == 3 + 6 * replicas)
        return servers
