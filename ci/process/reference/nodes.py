"""Starts nodes in each role, and collects their INFO fields and metrics."""

import contextlib
import dataclasses
import http.client
import tempfile
from collections.abc import Iterable

from cluster import free_node_port
from harness import HOST, Server, free_port, info_fields, wait_for
from local_cluster import Parent
from wire import Wire


@dataclasses.dataclass
class Reports:
    # The names of fields, by the section of INFO or by the reply that had them: the subjects of meanings.txt.
    fields: dict[str, set[str]] = dataclasses.field(default_factory=dict)
    scrapes: list[str] = dataclasses.field(default_factory=list)

    def add_fields(self, subject: str, names: Iterable[str]) -> None:
        self.fields.setdefault(subject, set()).update(names)

    def add_info(self, port: int) -> None:
        with Wire((HOST, port)) as wire:
            reply = wire.run("INFO", "everything")
        for section in reply.split(b"\r\n\r\n"):
            # A module's sections have titles such as "json_core_metrics", and INFO json returns them.
            title = section.splitlines()[0].decode().removeprefix("# ")
            self.add_fields(title.lower().split("_")[0].replace(" ", "_"), info_fields(section))

    def add_metrics(self, port: int) -> None:
        with contextlib.closing(http.client.HTTPConnection(HOST, port, timeout=60)) as connection:
            connection.request("GET", "/metrics")
            self.scrapes.append(connection.getresponse().read().decode())


def add_standalone_pair(reports: Reports, folder: str) -> None:
    """A primary with every optional feature that needs no certificate, and its replica."""
    primary_metrics, replica_metrics = free_port(), free_port()
    features = {"appendonly": "yes", "archive-url": f"{folder}/archive", "hotkeys-top-k": "4", "min-replicas-to-write": "1",
                "repl-diskless-sync-delay": "0", "save": "", "metrics-port": str(primary_metrics),
                "key-groups": "cache:* 0 evict", "metrics-key-prefixes": "yes"}
    with Server(features, threads=1) as primary:
        with Server({"replicaof": f"{HOST} {primary.port}", "extended-redis-compatibility": "yes", "save": "",
                     "metrics-port": str(replica_metrics)}, threads=1) as replica:
            wait_for(lambda: replica.info("replication")["master_link_status"] == "up", "the replica has synced")
            wait_for(lambda: primary.ask("SET", "key", "value") == "OK", "the primary takes writes")
            primary.ask("SET", "cache:large", "x" * 2_000_000)  # the metrics name only large prefixes
            primary.ask("MEMORY", "PREFIXES")  # a scrape serves the last report
            primary.ask("LPOP", "key")  # an error, for errorstats
            for server, metrics_port in ((primary, primary_metrics), (replica, replica_metrics)):
                reports.add_info(server.port)
                reports.add_metrics(metrics_port)


def add_sentinel(reports: Reports) -> None:
    """A single shard of one node, which also answers as a Sentinel, and its standby."""
    sentinel_port, metrics_port, endpoint_port = free_port(), free_port(), free_port()
    flags = {"cluster-enabled": "yes", "cluster-single-shard": "yes", "save": "", "sentinel-port": str(sentinel_port),
             "metrics-port": str(metrics_port), "endpoint-port": str(endpoint_port)}
    with Server(flags, threads=1, port=free_node_port()) as node:
        node.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        wait_for(lambda: node.info("cluster")["sentinel_names_primary"] == "1", "the Sentinel port names the primary")
        with Server({"replicaof": f"{HOST} {endpoint_port}", "save": ""}, threads=1) as standby:
            wait_for(lambda: standby.info("replication").get("standby_state") == "streaming", "the standby has synced")
            reports.add_info(standby.port)
        reports.add_info(node.port)
        reports.add_info(sentinel_port)
        reports.add_metrics(metrics_port)


def add_elastic_cluster(reports: Reports, folder: str) -> None:
    """A proxy, and a synchronous shard of a primary, a replica and a witness. They have seeds, a cluster secret and a controller."""
    metrics_port = free_port()
    flags = {"elastic-shards": "1..1", "elastic-replicas": "1", "target-sync-replicas": "1", "save": "", "metrics-port": str(metrics_port),
             "metrics-user-names": "yes"}
    with Parent(folder, flags) as parent:
        reports.add_fields("elastic", parent.await_rest(1))
        parent.ask("ACL", "USAGE")  # a cluster exports the users' totals only once they were asked for
        parent.ask("SCRIPT", "LOAD", "return 1")  # nodes have the fields of shared settings only once there are some

        def has_shared_settings() -> bool:
            for port in (parent.port, *(port for _, port in parent.nodes().values())):
                reports.add_info(port)
            return "cluster_shared_version" in reports.fields["cluster"]
        wait_for(has_shared_settings, "a node has the shared script")

        def has_figures_of_children() -> bool:
            reports.add_metrics(metrics_port)
            return all(f"\n{name}{{" in reports.scrapes[-1] for name in ("norn_cluster_lease_seconds", "norn_sync_member", "norn_user_units_total"))
        wait_for(has_figures_of_children, "the parent exports its children's metrics")


def collect() -> Reports:
    reports = Reports()
    with tempfile.TemporaryDirectory(prefix="norn-reference-") as folder:
        add_standalone_pair(reports, folder)
        add_sentinel(reports)
        add_elastic_cluster(reports, folder)
    return reports
