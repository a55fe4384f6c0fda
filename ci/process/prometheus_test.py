"""Remote write and read as Prometheus sends them: bits, matchers, users, TLS, limits, and a cluster."""

import base64
import http.client
import struct
import time
import unittest

from certificates import Certificates
from cluster import ClusterCase
from harness import HOST, free_port

STALE, INFINITY, ONE = struct.pack("<Q", 0x7FF0000000000002), struct.pack("<d", float("inf")), struct.pack("<d", 1)
EQUAL, DIFFERS, MATCHES = 0, 1, 2


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def field(number, data):
    return varint(number << 3 | 2) + varint(len(data)) + data


def series(labels, samples):
    """A TimeSeries as field 1, which it is in a WriteRequest and in a QueryResult."""
    return field(1, b"".join(field(1, field(1, name.encode()) + field(2, value.encode())) for name, value in labels.items())
                 + b"".join(field(2, b"\x09" + value + b"\x10" + varint(time_ms)) for time_ms, value in samples))


def query(kind, name, value):
    return field(1, b"\x08\x00\x10" + varint(10**13) + field(3, b"\x08" + varint(kind) + field(2, name.encode()) + field(3, value.encode())))


def snappy(data):
    return varint(len(data)) + b"\xfc" + struct.pack("<I", len(data) - 1) + data  # one literal


def unsnappy(data):
    at, out = next(i for i, byte in enumerate(data) if byte < 128) + 1, bytearray()
    while at < len(data):
        kind, high = data[at] & 3, data[at] >> 2
        extra = max(high - 59, 0) if kind == 0 else (1, 2, 4)[kind - 1]
        number, at = int.from_bytes(data[at + 1:at + 1 + extra], "little"), at + 1 + extra
        if kind == 0:
            length = (number if extra else high) + 1
            out, at = out + data[at:at + length], at + length
            continue
        length, distance = ((high & 7) + 4, high >> 3 << 8 | number) if kind == 1 else (high + 1, number)
        for _ in range(length):
            out.append(out[-distance])
    return bytes(out)


def post(port, path, body, login=None, tls=None, kind="application/x-protobuf", host=HOST):
    """(status, body)"""
    headers = {"Content-Type": kind, **({"Authorization": "Basic " + base64.b64encode(login.encode()).decode()} if login else {})}
    connection = http.client.HTTPSConnection(host, port, timeout=60, context=tls) if tls else http.client.HTTPConnection(host, port, timeout=60)
    try:
        connection.request("POST", "/api/v1/" + path, body, headers)
        response = connection.getresponse()
        data = response.read()
        return response.status, unsnappy(data) if response.getheader("Content-Encoding") == "snappy" else data
    finally:
        connection.close()


UP = series({"__name__": "up", "job": 'a "b",(c)'}, [(1000, ONE), (2000, INFINITY), (3000, STALE)])


class RemoteStorage(ClusterCase):
    def setUp(self):
        super().setUp()
        self.port = free_port()

    def test_samples_come_back_bit_for_bit_after_a_restart(self):
        flags = {"metrics-port": str(self.port), "appendonly": "yes"}
        server = self.start(flags)
        for _ in range(2):  # a repeated request changes nothing
            self.assertEqual(post(self.port, "write?db=2&prefix=p%3A", snappy(UP + series({"__name__": "down"}, [(5, ONE)]))), (200, b""))
        self.ends_well(server)
        with self.start(flags).wire() as wire:
            wire.run("SELECT", 2)
            self.assertEqual(wire.run("TS.QUERYINDEX", "__name__=up"), [b'p:up{job="a \\"b\\",(c)"}'])
        asked = query(EQUAL, "job", 'a "b",(c)') + query(MATCHES, "__name__", r"u\w") + query(MATCHES, "__name__", "u")
        self.assertEqual(post(self.port, "read?db=2", snappy(asked)), (200, field(1, UP) * 2 + field(1, b"")))

    def test_bad_requests_are_refused_with_their_status(self):
        server = self.start({"metrics-port": str(self.port), "metrics-bind": "127.0.0.1 127.0.0.2", "bind": "127.0.0.1"})
        self.assertEqual(post(self.port, "write", b"not snappy")[0], 400)
        self.assertEqual(post(self.port, "write", snappy(UP[:-3]))[0], 400)
        self.assertEqual(post(self.port, "write", varint(1 << 30))[0], 413)
        self.assertEqual(post(self.port, "write", snappy(UP), kind="text/plain")[0], 415)
        self.assertEqual(post(self.port, "write", snappy(UP), host="127.0.0.2")[0], 403)
        self.assertEqual(post(self.port, "read", snappy(query(MATCHES, "a", "(")))[0], 400)
        server.ask("CONFIG", "SET", "maxmemory", "1")
        self.assertEqual(post(self.port, "write", snappy(UP))[0], 503)
        self.assertEqual(server.ask("DBSIZE"), 0)

    def test_a_bad_series_or_parameter_is_named_and_good_series_are_stored(self):
        server = self.start({"metrics-port": str(self.port)})
        label = field(1, field(1, b"a") + field(2, b"b"))
        faults = {b"no labels": b"", b"twice": label * 2, b"UTF-8": field(1, field(1, b"a") + field(2, b"\xff"))}
        for fault, labels in faults.items():
            server.ask("FLUSHALL")
            status, reason = post(self.port, "write", snappy(field(1, labels + field(2, b"\x09" + ONE)) + UP))
            self.assertEqual((status, fault in reason, server.ask("DBSIZE")), (400, True, 1), reason)
        for parameter in ("retension=5", "retention=30x", "retention=1h1d", "retention=999999999999y"):
            self.assertEqual(post(self.port, "write?" + parameter, snappy(UP))[0], 400, parameter)
        for name, status in (("prometheus.WriteRequest", 200), ("other.Message", 415)):
            self.assertEqual(post(self.port, "write", snappy(UP), kind="application/x-protobuf;proto=" + name)[0], status)
        self.assertEqual(post(self.port, "write?retention=30d12h", snappy(series({"__name__": "month"}, [(5, ONE)])))[0], 200)
        reply = server.ask("TS.INFO", "month{}")
        self.assertEqual(reply[reply.index("retentionTime") + 1], 61 * 43_200_000)

    def test_a_read_sees_its_own_prefix_and_compactions_only_by_name(self):
        self.start({"metrics-port": str(self.port), "ts-compaction-policy": "max:1s:0"})
        own = series({"__name__": "up", "time_bucket": "mine"}, [(5, ONE)])
        plain = series({"__name__": "load"}, [(5, ONE), (1005, ONE)])
        for prefix in ("prod", "prod2"):
            self.assertEqual(post(self.port, "write?prefix=" + prefix, snappy(own + plain))[0], 200)
        compacted = series({"__name__": "load", "aggregation": "MAX", "time_bucket": "1000"}, [(0, ONE)])
        for asked, found in ((query(EQUAL, "__name__", "up"), own), (query(EQUAL, "__name__", "load"), plain),
                             (query(EQUAL, "time_bucket", "1000"), compacted), (query(DIFFERS, "time_bucket", ""), compacted + own)):
            self.assertEqual(post(self.port, "read?prefix=prod", snappy(asked)), (200, field(1, found)))

    def test_a_sample_from_the_future_is_dropped_and_the_rest_is_stored(self):
        server = self.start({"metrics-port": str(self.port)})
        now, minute = int(time.time() * 1000), 60000

        def write(**times):
            body = b"".join(series({"__name__": name}, [(t, ONE) for t in times[name]]) for name in times)
            return post(self.port, f"write?retention={60 * minute}", snappy(body))

        self.assertEqual(write(up=[now - minute]), (200, b""))
        status, reason = write(up=[now + 600 * minute, now], new=[now + 15 * minute])
        self.assertEqual(status, 400)
        self.assertIn(b"10 minutes ahead", reason)
        self.assertEqual(write(up=[now + 9 * minute]), (200, b""))
        keys = server.ask("KEYS", "*")
        self.assertEqual(len(keys), 1)
        self.assertEqual([t for t, _ in server.ask("TS.RANGE", keys[0], "-", "+")], [now - minute, now, now + 9 * minute])

    def test_users_and_tls_apply(self):
        certificates = Certificates(self.path())
        for name in ("server", "prom", "stranger"):
            certificates.make(name, common_name=name)
        server = self.start({"metrics-port": str(self.port), **certificates.flags("server", free_port()), "tls-auth-clients-user": "CN"})
        with server.wire() as wire:
            wire.run("ACL", "SETUSER", "prom", "on", ">secret", "~p:*", "+ts._put", "+ts._fetch")
            wire.run("CONFIG", "SET", "requirepass", "other")
            for path, login, status in (("write", None, 401), ("write", "prom:wrong", 401), ("write", "prom:secret", 403),
                                        ("write?prefix=p:", "prom:secret", 200)):
                self.assertEqual(post(self.port, path, snappy(UP), login)[0], status, (path, login))
            wire.run("CONFIG", "SET", "port", "0")
            asked = snappy(query(EQUAL, "__name__", "up"))
            self.assertEqual(post(self.port, "read", asked, "prom:secret")[0], 403)
            self.assertEqual(post(self.port, "read", asked, tls=certificates.client("stranger"))[0], 401)
            self.assertEqual(post(self.port, "read", asked, tls=certificates.client("prom")), (200, field(1, UP)))
            wire.run("CONFIG", "SET", "port", str(server.port), "requirepass", "")

    def test_any_node_of_a_cluster_takes_all_series(self):
        ports = [self.port, free_port(), free_port()]
        servers = [self.node(flags={"metrics-port": str(port)}) for port in ports]
        self.create(servers, 0)
        everything = b"".join(series({"__name__": "up", "n": f"{n:02}"}, [(n, ONE)]) for n in range(40))
        self.assertEqual(post(ports[0], "write", snappy(everything)), (200, b""))
        self.assertTrue(all(server.ask("DBSIZE") > 0 for server in servers))
        self.assertEqual(post(ports[1], "read", snappy(query(EQUAL, "__name__", "up"))), (200, field(1, everything)))

    def test_forwarded_writes_keep_their_link_and_replace_a_closed_one(self):
        servers = [self.node(flags={"metrics-port": str(port)}) for port in (self.port, free_port(), free_port())]
        self.create(servers, 0)

        def links_after_write(time_ms):
            body = b"".join(series({"__name__": "up", "n": str(n)}, [(time_ms, ONE)]) for n in range(40))
            self.assertEqual(post(self.port, "write", snappy(body)), (200, b""))
            return [line.split()[0] for line in servers[1].ask("CLIENT", "LIST").decode().splitlines() if "cmd=ts._put" in line]

        [link] = links_after_write(1)
        self.assertEqual(links_after_write(2), [link])
        self.assertEqual(servers[1].ask("CLIENT", "KILL", "ID", link.removeprefix("id=")), 1)
        [another] = links_after_write(3)
        self.assertNotEqual(another, link)
        key = servers[1].ask("KEYS", "*")[0]
        self.assertEqual([t for t, _ in servers[1].ask("TS.RANGE", key, "-", "+")], [1, 2, 3])


if __name__ == "__main__":
    unittest.main()
