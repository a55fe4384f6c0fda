"""metrics-port as Prometheus and orchestrators see it; the dashboard and the alerts ask for metrics that are there."""

import http.client
import os
import re
import unittest

from certificates import Certificates
from cluster import ClusterCase
from harness import HOST, ROOT, Server, free_port, wait_for
from prometheus_client.openmetrics.parser import text_string_to_metric_families as parse_open
from prometheus_client.parser import text_string_to_metric_families as parse
from reference.sources import rare_metrics

OPEN = "application/openmetrics-text; version=1.0.0"


def get(port, path, accept="*/*", method="GET"):
    """(status, type, body)"""
    connection = http.client.HTTPConnection(HOST, port, timeout=20)
    try:
        connection.request(method, path, headers={"Accept": accept})
        response = connection.getresponse()
        return response.status, response.getheader("Content-Type"), response.read().decode()
    finally:
        connection.close()


def samples(text, parser=parse):
    return {(sample.name, *sorted(sample.labels.items())): sample.value
            for family in parser(text) for sample in family.samples}


class OneNode(unittest.TestCase):
    def setUp(self):
        self.port = free_port()
        self.server = Server({"metrics-port": str(self.port), "save": ""})
        self.addCleanup(self.server.stop)

    def test_both_formats_are_what_their_parsers_read(self):
        self.server.ask("SET", "k", "v")
        self.server.ask("INCR", "k")
        _, kind, text = get(self.port, "/metrics")
        self.assertIn("version=0.0.4", kind)
        plain = samples(text)
        self.assertEqual(plain[("norn_db_keys", ("db", "0"))], 1)
        self.assertEqual(plain[("norn_errors_total", ("code", "ERR"))], 1)
        self.assertEqual(plain[("norn_command_duration_seconds_count", ("command", "set"))], 1)
        _, kind, text = get(self.port, "/metrics", OPEN)
        self.assertIn("openmetrics", kind)
        self.assertEqual(set(samples(text, parse_open)), set(plain))

    def test_probes_and_other_requests(self):
        self.assertEqual(get(self.port, "/health"), (200, "text/plain; charset=utf-8", "ok\n"))
        self.assertEqual(get(self.port, "/ready")[0], 200)
        self.assertEqual(get(self.port, "/ready", method="HEAD")[::2], (200, ""))
        self.assertEqual(get(self.port, "/nothing")[0], 404)
        self.assertEqual(get(self.port, "/metrics", method="POST")[0], 405)
        self.assertEqual(self.server.ask("REPLICAOF", HOST, str(free_port())), "OK")
        self.assertEqual(get(self.port, "/ready")[::2], (503, "not connected to the primary\n"))

    def test_the_port_is_changed_and_closed_at_run_time(self):
        other = free_port()
        self.assertEqual(self.server.ask("CONFIG", "SET", "metrics-port", str(other)), "OK")
        self.assertEqual(get(other, "/health")[0], 200)
        self.assertRaises(ConnectionRefusedError, get, self.port, "/health")
        refusal = self.server.ask("CONFIG", "SET", "metrics-port", str(self.server.port))
        self.assertIn("metrics-port", str(refusal))
        self.assertIn("metrics-port", str(self.server.ask("CONFIG", "SET", "port", str(other))))
        self.assertEqual(get(other, "/health")[0], 200)
        self.assertEqual(self.server.ask("CONFIG", "SET", "metrics-port", "0"), "OK")
        self.assertRaises(ConnectionRefusedError, get, other, "/health")


class DashboardAndAlerts(ClusterCase):
    def test_they_ask_for_metrics_that_nodes_have(self):
        ports = [free_port() for _ in range(4)]
        flags = {"appendonly": "yes", "target-sync-replicas": "1", "elastic-shards": "3..3", "elastic-paused": "yes",
                 "archive-url": self.path("archive"), "key-groups": "cache:* 0 evict", "metrics-key-prefixes": "yes"}
        servers = [self.node(flags={"metrics-port": str(port), **flags}) for port in ports]
        self.create(servers[:3], 0)
        self.assertEqual(servers[3].ask("CLUSTER", "MEET", HOST, str(servers[0].port)), "OK")
        first = servers[0].ask("CLUSTER", "MYID")
        wait_for(lambda: first in servers[3].ask("CLUSTER", "NODES"), "the fourth node knows the first")
        self.assertEqual(servers[3].ask("CLUSTER", "REPLICATE", first), "OK")
        wait_for(lambda: get(ports[3], "/ready")[0] == 200, "the replica is ready")
        wait_for(lambda: "norn_replica_lag_seconds" in get(ports[0], "/metrics")[2], "its primary tells of it")
        wait_for(lambda: "norn_elastic_nodes" in get(ports[0], "/metrics")[2], "the controller has made a plan")
        self.assertEqual(servers[0].ask("SET", "cache:{b}", "x" * 2_000_000), "OK")
        wait_for(lambda: "norn_key_prefix_keys" in get(ports[0], "/metrics")[2], "a scrape has the key's prefix")
        servers[0].ask("GET")  # an error
        certificates = Certificates(self.path("tls"))
        certificates.make("node")
        ports.append(free_port())
        self.start({**certificates.flags("node", free_port()), "metrics-port": str(ports[-1])})
        there = {name for port in ports for name, *_ in samples(get(port, "/metrics")[2])}
        there |= {name for name in rare_metrics() if name.startswith("norn_standby_")}
        for name in ("norn.dashboard.json", "norn.alerts.yaml"):
            with open(os.path.join(ROOT, "server/package", name), encoding="utf-8") as file:
                asked = set(re.findall(r"\bnorn_(?!local_)[a-z_]+", file.read()))  # those: local_monitoring_test.py
            self.assertGreater(len(asked), 8)
            self.assertEqual(asked - there, set(), name)


if __name__ == "__main__":
    unittest.main()
