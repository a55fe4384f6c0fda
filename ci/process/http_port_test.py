"""metrics-port under load and with bad callers: queues, probes, memory, streamed reads, web pages, and series that end."""

import os
import random
import select
import signal
import socket
import struct
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import ClusterCase
from harness import HOST, free_port, wait_for
from metrics_test import get
from prometheus_test import EQUAL, ONE, STALE, field, post, query, series, snappy

STREAMED = field(2, b"\x01\x00")
ALL_UP = query(EQUAL, "__name__", "up")


def head(path="write", **headers):
    lines = "".join(f"{name.replace('_', '-')}: {value}\r\n" for name, value in headers.items())
    return f"POST /api/v1/{path} HTTP/1.1\r\nContent-Type: application/x-protobuf\r\n{lines}\r\n".encode()


def up(**labels):
    return snappy(series({"__name__": "up", **{name: str(value) for name, value in labels.items()}}, [(1, ONE)]))


def status_of(connection):
    return int(connection.recv(4096)[9:12])


def cut_varint(data, at):
    end = next(i for i in range(at, len(data)) if data[i] < 128) + 1
    return sum((byte & 127) << 7 * i for i, byte in enumerate(data[at:end])), end


def fields(data):
    """[(number, an integer or bytes)]"""
    at, found = 0, []
    while at < len(data):
        value, end = cut_varint(data, at + 1)
        found.append((data[at] >> 3, data[end:end + value] if data[at] & 7 else value))
        at = end + value if data[at] & 7 else end
    return found


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF


class XorChunk:
    def __init__(self, data):
        self.bits, self.at = "".join(f"{byte:08b}" for byte in data), 0

    def take(self, count):
        self.at += count
        return int(self.bits[self.at - count:self.at], 2)

    def varint(self):
        byte = self.take(8)
        return byte if byte < 128 else byte & 127 | self.varint() << 7

    def samples(self):
        count, time_ms, value, interval, width, trailing = self.take(16), self.varint() >> 1, self.take(64), 0, 0, 0
        for index in range(1, count + 1):
            yield time_ms, struct.pack("<Q", value)
            if index == count:
                return
            if index == 1:
                interval = self.varint()
            elif bits := next((bits for bits in (0, 14, 17, 20) if not self.take(1)), 64):
                change = self.take(bits)
                interval += change - (1 << bits if change > 1 << bits - 1 else 0)
            time_ms += interval
            if self.take(1):
                if self.take(1):
                    leading, width = self.take(5), self.take(6) or 64
                    trailing = 64 - leading - width
                value ^= self.take(width) << trailing


def frames(data):
    """Each frame of a streamed read as (query, labels, samples)."""
    at = 0
    while at < len(data):
        length, at = cut_varint(data, at)
        crc, message, at = data[at:at + 4], data[at + 4:at + 4 + length], at + 4 + length
        assert crc == struct.pack(">I", crc32c(message))
        parts = fields(dict(fields(message))[1])
        labels = {name.decode(): value.decode() for number, label in parts if number == 1 for (_, name), (_, value) in [fields(label)]}
        samples = [sample for number, chunk in parts if number == 2 for sample in XorChunk(dict(fields(chunk))[4]).samples()]
        yield dict(fields(message))[2], labels, samples


class HttpPort(ClusterCase):
    def setUp(self):
        super().setUp()
        self.port = free_port()

    def serve(self, flags=None):
        self.server = self.start({"metrics-port": str(self.port), "save": "", **(flags or {})})
        return self.server

    def send(self, data):
        connection = socket.create_connection((HOST, self.port), 20)
        self.addCleanup(connection.close)
        connection.sendall(data)
        return connection

    def send_write(self, body):
        return self.send(head(Content_Length=len(body)) + body)

    def await_count(self, name, count):
        wait_for(lambda: int(self.server.info("stats")[name]) == count, f"{name} is {count}")

    def test_the_defaults_of_prometheus_wait_in_a_queue_and_probes_do_not(self):
        server = self.serve()
        server.ask("CLIENT", "PAUSE", 60000, "WRITE")
        writers = [self.send_write(up(n=n)) for n in range(200)]
        self.await_count("http_queued_requests", 200 - 16)
        self.assertEqual([get(self.port, path)[0] for path in ("/health", "/ready", "/metrics")], [200] * 3)
        with ThreadPoolExecutor(20) as pool:
            self.assertEqual(set(pool.map(lambda _: post(self.port, "read", snappy(ALL_UP))[0], range(20))), {200})
        for writer in writers[:50]:  # those that run, and some in the queue
            writer.close()
        self.await_count("http_abandoned_requests", 50)
        server.ask("CLIENT", "UNPAUSE")
        self.assertEqual({status_of(writer) for writer in writers[50:]}, {200})
        self.assertEqual(server.info("stats")["remote_write_samples"], "150")

    def test_silent_connections_make_room_for_a_probe(self):
        self.serve()
        silent = [self.send(b"") for _ in range(520)]
        self.assertEqual(get(self.port, "/health")[0], 200)
        self.assertEqual(silent[0].recv(1), b"")
        self.assertGreaterEqual(int(self.server.info("stats")["http_rejected_connections"]), 8)

    def test_a_body_may_come_in_chunks_and_after_100_continue(self):
        server, body = self.serve(), up(n=1)
        writer = self.send(head(Transfer_Encoding="chunked", Expect="100-continue"))
        self.assertEqual(status_of(writer), 100)
        writer.sendall(b"".join(b"%x\r\n%s\r\n" % (len(part), part) for part in (body[:17], body[17:], b"")))
        self.assertEqual(status_of(writer), 200)
        self.assertEqual(server.ask("DBSIZE"), 1)
        self.assertEqual(status_of(self.send(head(Transfer_Encoding="chunked") + b"no\r\n")), 400)
        self.assertEqual(status_of(self.send(head(Content_Length=1 << 30, Expect="100-continue"))), 413)
        self.assertEqual(status_of(self.send(head(Content_Length=1, Content_Encoding="zstd"))), 415)
        self.assertEqual(server.info("stats")["remote_write_dropped_requests"], "3")

    def test_a_web_page_cannot_use_the_port(self):
        server, body = self.serve(), up(n=1)
        self.assertEqual(status_of(self.send(head(Content_Length=len(body), Origin="http://page.example") + body)), 403)
        for host, status in (("page.example", 403), (HOST, 200)):
            self.assertEqual(status_of(self.send(f"GET /metrics HTTP/1.1\r\nHost: {host}\r\nUser-Agent: Mozilla/5.0\r\n\r\n".encode())), status)
        self.assertEqual((server.ask("DBSIZE"), server.info("stats")["http_rejected_browser_requests"]), (0, "2"))

    def test_a_body_counts_as_it_arrives(self):
        server = self.serve({"maxmemory": "4mb", "memory-limit": "64mb"})
        announced = [self.send(head(Content_Length=12 << 20) + b"x") for _ in range(8)]
        self.await_count("remote_write_requests", 8)
        self.assertEqual(server.info("memory")["mem_requests"], "0")
        announced[0].sendall(bytes(11 << 20))
        wait_for(lambda: int(server.info("memory")["mem_requests"]) >= 12 << 20, "the first body counts")
        for connection in announced[1:]:
            connection.sendall(bytes(11 << 20))
        refused = select.select(announced, [], [], 60)[0]
        self.assertEqual({status_of(connection) for connection in refused}, {503})
        for connection in announced:
            connection.close()
        wait_for(lambda: server.info("memory")["mem_requests"] == "0", "the memory is back")
        server.ask("CONFIG", "SET", "maxmemory-request", "1mb")
        self.assertEqual(post(self.port, "write", snappy(series({"a": "b"}, [(1, ONE)]) * 50000))[0], 413)
        self.assertEqual(post(self.port, "write", snappy(series({"a": "b"}, [(1, ONE)]) * 10000))[0], 200)

    def test_large_bodies_wait_in_their_connections(self):
        self.serve({"maxmemory": "4mb"}).ask("CLIENT", "PAUSE", 60000, "WRITE")
        body = snappy(series({"a": "b"}, [(1, ONE)]) + field(3, bytes(200000)))  # 40 MB in all, mostly of metadata
        with ThreadPoolExecutor(200) as pool:
            statuses = pool.map(lambda _: post(self.port, "write", body)[0], range(200))
            self.await_count("remote_write_requests", 200)
            self.server.ask("CLIENT", "UNPAUSE")
            self.assertEqual(set(statuses), {200})

    def test_both_forms_of_a_read_have_all_samples_in_the_order_of_labels(self):
        ports = [self.port, free_port(), free_port()]
        servers = [self.node(flags={"metrics-port": str(port), "maxmemory-request": "1mb"}) for port in ports]
        self.create(servers, 0)
        draw, everything = random.Random(1), []
        for name, count in [("a", 1), ("a b", 5000), *((f"b{n:03}", 20) for n in range(300))]:  # the key of "a b" comes first
            times = [0]
            for _ in range(count):
                times.append(times[-1] + draw.choice((15000, 15000, 15000 + 8192, 1, 70000, 600000, 1 << 27)))
            values = [draw.choice((ONE, STALE, draw.randbytes(8), struct.pack("<d", draw.randrange(9)))) for _ in times]
            everything.append(({"__name__": "up", "n": name}, list(zip(times, values))))
        message = b"".join(series(*one) for one in everything)
        self.assertEqual(post(ports[0], "write", snappy(message)), (200, b""))
        self.assertEqual(post(ports[1], "read", snappy(ALL_UP)), (200, field(1, message)))
        status, body = post(ports[2], "read", snappy(query(EQUAL, "n", "a") + ALL_UP + STREAMED))
        self.assertEqual((status, list(frames(body))), (200, [(0, *everything[0]), *((1, *one) for one in everything)]))

    def test_a_result_beyond_the_limit_fails_as_samples_and_streams_as_chunks(self):
        server, draw = self.serve({"maxmemory-request": "1mb"}), random.Random(1)
        for n in range(4):
            samples = b"".join(struct.pack("<q", t) + draw.randbytes(8) for t in range(50000))
            self.assertEqual(server.ask("TS._PUT", n, "", samples, "__name__", "up", "n", n), 0)
        self.assertEqual(post(self.port, "read", snappy(ALL_UP))[0], 422)
        status, body = post(self.port, "read", snappy(ALL_UP + STREAMED))
        self.assertEqual(status, 200)
        self.assertGreater(len(body), 4 * 50000 * 8)

    def test_a_stopped_primary_holds_up_only_its_own_series(self):
        servers = [self.node(flags={"metrics-port": str(port), "cluster-node-timeout": "60000"}) for port in (self.port, free_port(), free_port())]
        self.create(servers, 0)
        slots = {n: servers[0].ask("CLUSTER", "KEYSLOT", f'up{{n="{n}"}}') for n in range(30)}
        healthy, stopped = (next(n for n in slots if slots[n] // 5462 == index) for index in (1, 2))
        os.kill(servers[2].pid, signal.SIGSTOP)
        try:
            began = time.monotonic()
            writers = [self.send_write(up(n=stopped)) for _ in range(200)]
            readers = [self.send(head("read", Content_Length=len(snappy(ALL_UP))) + snappy(ALL_UP)) for _ in range(24)]
            self.assertEqual(post(self.port, "write", up(n=healthy))[0], 200)
            self.assertEqual({status_of(reader) for reader in readers}, {503})
            self.assertEqual({status_of(writer) for writer in writers[50:]}, {503})
            self.assertLess(time.monotonic() - began, 25)  # no deadline of 30 s has ended them, and the reads have waited side by side
        finally:
            os.kill(servers[2].pid, signal.SIGCONT)
        wait_for(lambda: post(self.port, "write", up(n=stopped))[0] == 200, "the primary takes writes again")

    def test_the_mark_of_a_series_reaches_the_replica_and_the_log_and_ends_it(self):
        flags = {"appendonly": "yes", "repl-diskless-sync-delay": "0"}
        server = self.serve(flags)
        os.mkdir(self.path("replica"))
        replica = self.start({"replicaof": f"{HOST} {server.port}"}, folder=self.path("replica"))
        wait_for(lambda: replica.info("replication")["master_link_status"] == "up", "the replica follows")
        server.ask("TS.ADD", "manual", 1, 1, "RETENTION", 1)
        for n, retention in enumerate((1, 3600000)):
            self.assertEqual(post(self.port, f"write?retention={retention}", up(n=n))[0], 200)
        deadline = server.ask("PEXPIRETIME", 'up{n="1"}')
        self.assertGreater(deadline, time.time() * 1000 + 3500000)
        wait_for(lambda: sorted(replica.ask("KEYS", "*")) == [b"manual", b'up{n="1"}'] and replica.ask("DBSIZE") == 2, "one series ends")
        self.assertEqual(replica.ask("PEXPIRETIME", 'up{n="1"}'), deadline)
        self.ends_well(server)
        self.assertEqual(self.serve(flags).ask("PEXPIRETIME", 'up{n="1"}'), deadline)


if __name__ == "__main__":
    unittest.main()
