"""Clients whose connections stay open for a whole row. redis-benchmark reconnects for each run, and so measures mostly how a server
places new connections on its threads."""

import collections
import itertools
import select
import socket
import struct
import time
from collections.abc import Sequence
from typing import NamedTuple

from bench_server import HOST

REPLY_TIMEOUT_S = 30


class Request(NamedTuple):
    data: bytes  # one command, or a pipeline
    reply_lines: int


def _receive_lines(connection: socket.socket) -> int:
    """Reads once, and returns the number of lines that ended. Only errors and misses have a minus sign in the replies of these loads."""
    try:
        data = connection.recv(1 << 14)
    except BlockingIOError:
        raise SystemExit(f"no reply within {REPLY_TIMEOUT_S} s") from None
    if not data or b"-" in data:
        raise SystemExit(f"an unexpected reply: {data[:200]!r}" if data else "the server closed a connection")
    return data.count(b"\n")


def _await_lines(connection: socket.socket, lines: int) -> None:
    while lines > 0:
        lines -= _receive_lines(connection)


class Clients:
    """Connections to one server. Each has at most one request in flight. An error reply, a miss or a timeout exits."""

    def __init__(self, port: int, count: int) -> None:
        self._connections = [socket.create_connection((HOST, port)) for _ in range(count)]
        for connection in self._connections:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            # Python's own timeout would add a system call to each read and write.
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", REPLY_TIMEOUT_S, 0))
        self._rotation = itertools.cycle(self._connections)

    def close(self) -> None:
        for connection in self._connections:
            connection.close()

    def send_together(self, requests: Sequence[Request]) -> None:
        """Sends each request on another connection, and only then reads the replies."""
        if len(requests) > len(self._connections):
            raise ValueError("more requests than connections")
        batch = list(zip(requests, self._rotation))
        for request, connection in batch:
            connection.sendall(request.data)
        for request, connection in batch:
            _await_lines(connection, request.reply_lines)

    def await_push(self, lines: int) -> None:
        """Reads a message of so many lines from every connection."""
        for connection in self._connections:
            _await_lines(connection, lines)

    def send_on_schedule(self, schedule: Sequence[tuple[float, Request]]) -> list[float]:
        """Sends each request at its time, in seconds from now, and returns the latencies in seconds. Polls without sleeping.

        A latency counts from the scheduled time, so a stall also counts for the requests that find no free connection meanwhile."""
        by_descriptor = {connection.fileno(): connection for connection in self._connections}
        free, waiting = collections.deque(by_descriptor), collections.deque(schedule)
        due_s: dict[int, float] = {}
        lines_left: dict[int, int] = {}
        latencies: list[float] = []
        with select.epoll() as poller:
            for descriptor in by_descriptor:
                poller.register(descriptor, select.EPOLLIN)
            began = time.perf_counter()
            while len(latencies) < len(schedule):
                now_s = time.perf_counter() - began
                if waiting and free and waiting[0][0] <= now_s:
                    descriptor = free.popleft()
                    due_s[descriptor], (data, lines_left[descriptor]) = waiting.popleft()
                    by_descriptor[descriptor].sendall(data)
                elif now_s > schedule[-1][0] + REPLY_TIMEOUT_S:
                    raise SystemExit(f"no reply within {REPLY_TIMEOUT_S} s")
                for descriptor, _ in poller.poll(0, len(by_descriptor)):
                    lines_left[descriptor] -= _receive_lines(by_descriptor[descriptor])
                    if lines_left[descriptor] == 0:
                        latencies.append(time.perf_counter() - began - due_s[descriptor])
                        free.append(descriptor)
        return latencies
