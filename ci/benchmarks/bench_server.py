"""A server under measurement: started on given cores, fed over a socket, and its CPU time and memory read from /proc."""

import glob
import os
import re
import socket
import subprocess
import sys
import time

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree

sys.path.insert(0, os.path.join(tree.ROOT, "ci", "process"))
import harness  # noqa: E402
from wire import ErrorReply, Wire  # noqa: E402

HOST = harness.HOST
CHUNK = 4096


def cpu_ns_of(pid):
    """Time on a core of all live threads, to the nanosecond."""
    total = 0
    for path in glob.glob(f"/proc/{pid}/task/*/schedstat"):
        with open(path, encoding="ascii") as stat:
            total += int(stat.read().split()[0])
    return total


class Connection(Wire):
    """A connection on which an error reply ends the benchmark."""

    def command(self, *words):
        reply = self.run(*words)
        if isinstance(reply, ErrorReply):
            raise SystemExit(f"{' '.join(words)}: {reply}")
        return reply

    def info(self, section):
        return harness.info_fields(self.command("INFO", section))


class Server(harness.Server):
    """One server process with an empty keyspace. kind: its name in the tables."""

    def __init__(self, path, kind, cores, threads=1, tls=None, flags=None, port=None):
        """tls: certificates.Certificates with one for `bench`; then benchmark() speaks TLS. flags: further options."""
        self.kind, self._tls = kind, tls
        self.group = [self]  # the servers that the ordinary case places and measures as one, such as a primary and its replica
        flags = {"save": "", "appendonly": "no", "maxclients": "11000", "repl-diskless-sync-delay": "0", **(flags or {})}
        if not harness.is_norn(path):
            flags["io-threads"] = str(threads or 1)  # 0: the default
        if tls:
            self._tls_port = harness.free_port()
            flags.update(tls.flags("bench", self._tls_port))
        super().__init__(flags, path=path, threads=threads, cores=cores, port=port)

    def cpu_ns(self):
        return cpu_ns_of(self.pid)

    def settled_cpu_ns(self):
        """The CPU time once the server has no work left. The kernel adds a thread's time when the thread stops running."""
        before = -1
        while before != (before := self.cpu_ns()):
            time.sleep(0.0002)
        return before

    def own_ns(self):
        """The part of that in the server's own code, not in the kernel's; in steps of 10 ms."""
        with open(f"/proc/{self.pid}/stat", encoding="ascii") as stat:
            return int(stat.read().rpartition(")")[2].split()[11]) * 1_000_000_000 // os.sysconf("SC_CLK_TCK")

    def resident_bytes(self):
        """Of the server and, where it forked, its child: pages that they share count once."""
        with open(f"/proc/{self.pid}/task/{self.pid}/children", encoding="ascii") as children:
            pids = children.read().split()
        try:
            return sum(_proportional_bytes(pid) for pid in [self.pid, *pids]) if pids else self.rss_bytes()
        except (FileNotFoundError, ProcessLookupError):  # the child has just ended
            return self.rss_bytes()

    def connect(self):
        return Connection((HOST, self.port), 60)

    def follow(self, primary, limit_s=120):
        """Becomes a replica; returns once the copy is loaded."""
        deadline = time.monotonic() + limit_s
        with self.connect() as conn:
            conn.command("REPLICAOF", HOST, str(primary.port))
            while conn.info("replication").get("master_link_status") != "up":
                if time.monotonic() > deadline:
                    raise SystemExit(f"{self.kind}: the replica did not get its copy")
                time.sleep(0.05)
        self.catch_up(primary)

    def catch_up(self, primary, limit_s=60):
        """Returns once it has all that its primary has."""
        deadline = time.monotonic() + limit_s
        with self.connect() as mine, primary.connect() as theirs:
            wanted = int(theirs.info("replication")["master_repl_offset"])
            while int(mine.info("replication")["slave_repl_offset"]) < wanted:
                if time.monotonic() > deadline:
                    raise SystemExit(f"{self.kind}: the replica did not catch up")
                time.sleep(0.01)

    def settled_rss_bytes(self, limit_s=20):
        """Resident memory once it has not moved for two seconds: tables grow and buffers shrink in the background."""
        last, since, deadline = self.rss_bytes(), time.monotonic(), time.monotonic() + limit_s
        while time.monotonic() < deadline and time.monotonic() - since < 2:
            time.sleep(0.2)
            now = self.rss_bytes()
            if abs(now - last) > 65536:
                since = time.monotonic()
            last = now
        return last

    def load(self, first, last, ttl=False):
        """SETs key:<12 digits> for first <= number < last, values of 16 bytes, through a pipe of CHUNK commands."""
        ranges = (range(start, min(start + CHUNK, last)) for start in range(first, last, CHUNK))
        self.feed(((_ttl_chunk if ttl else _plain_chunk)(numbers), len(numbers)) for numbers in ranges)

    def feed(self, chunks):
        """Sends chunks of commands, one after the other: (bytes, lines of the replies to them)."""
        with socket.create_connection((HOST, self.port)) as conn:
            conn.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for chunk, expected in chunks:
                conn.sendall(chunk)
                while expected > 0:
                    got = conn.recv(1 << 16)
                    if not got or got.startswith(b"-") or b"\n-" in got:
                        raise SystemExit(f"loading {self.kind} failed: {got[:200]!r}")
                    expected -= got.count(b"\n")

    def benchmark(self, test, requests, pipeline, keys, cores, clients=50, settle=None, login=(), port=None):
        """CPU nanoseconds of the server per command while redis-benchmark runs on `cores`, and settle() behind it.
        test: the name of one of its tests, or the words of a command. login: its flags for a user. port: of a proxy before it."""
        where = ["-p", str(self._tls_port), *self._tls.cli("bench")] if self._tls else ["-p", str(port or self.port)]
        argv = ["redis-benchmark", "-h", HOST, *where, "-n", str(requests), "-P", str(pipeline),
                "-r", str(keys), "-d", "16", "-c", str(clients), "-q", *login] + (["-t", test] if isinstance(test, str) else test)
        before = self.cpu_ns()
        result = subprocess.run(argv, capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL,
                                preexec_fn=lambda: os.sched_setaffinity(0, cores))
        if settle is not None:
            settle()
        spent = self.cpu_ns() - before
        if result.returncode != 0 or "requests per second" not in result.stdout:
            raise SystemExit(f"redis-benchmark against {self.kind} failed: {result.stdout[-400:]}{result.stderr[-400:]}")
        rate = float(re.findall(r"([\d.]+) requests per second", result.stdout)[-1])
        return spent / requests, rate


def _proportional_bytes(pid):
    with open(f"/proc/{pid}/smaps_rollup", encoding="ascii") as rollup:
        return int(re.search(r"^Pss:\s+(\d+) kB", rollup.read(), re.M).group(1)) * 1024


def _plain_chunk(numbers):
    return b"".join([b"*3\r\n$3\r\nSET\r\n$16\r\nkey:%012d\r\n$16\r\nvalue:%010d\r\n" % (n, n) for n in numbers])


def _ttl_chunk(numbers):
    return b"".join([b"*5\r\n$3\r\nSET\r\n$16\r\nkey:%012d\r\n$16\r\nvalue:%010d\r\n$2\r\nEX\r\n$5\r\n%05d\r\n"
                     % (n, n, 50000 + n % 40000) for n in numbers])


class IdleConnections:
    """Open connections that have said PING once and are then silent."""

    def __init__(self, port, count):
        self.sockets = []
        for _ in range(count):
            conn = socket.create_connection((HOST, port), 10)
            self.sockets.append(conn)
            conn.sendall(b"*1\r\n$4\r\nPING\r\n")
        for conn in self.sockets:
            if conn.recv(64) != b"+PONG\r\n":
                raise SystemExit("a connection was refused")

    def close(self):
        for conn in self.sockets:
            conn.close()
