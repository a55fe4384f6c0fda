"""What an endpoint does, and tells its monitoring, while a shard or a link to it is down."""

import os
import signal
import unittest

from cluster import me, nodes_of
from endpoints import HIGH, LOW, EndpointCase, count, pipeline
from harness import free_port, info_fields, wait_for
from link import Link
from metrics_test import get
from statuses import address, run_status
from wire import WireError

# A command that waits for the timeout fails its test.
PATIENT = {"endpoint-timeout": "600000", "cluster-require-full-coverage": "no", "cluster-node-timeout": "1000"}
SINGLE = {"cluster-single-shard": "yes", "target-sync-replicas": "1", "cluster-node-timeout": "1000"}


class Outages(EndpointCase):
    def freeze(self, server):
        server.suspend()
        self.addCleanup(server.process.send_signal, signal.SIGCONT)

    def test_a_shard_without_a_successor_fails_at_once_until_it_is_back(self):
        servers = [self.member(PATIENT) for _ in range(3)]
        self.form(servers)
        wire, dead = self.connect(servers[0]), me(servers[2]).id
        wait_for(lambda: pipeline(wire, ("SET", LOW, "low"), ("SET", HIGH, "high")) == ["OK", "OK"], "both shards serve")
        servers[2].kill()
        wait_for(lambda: any(node.id == dead and "fail" in node.flags for node in nodes_of(servers[0])), "the cluster declares it failed")
        self.assertRegex(str(wire.run("GET", HIGH)), "^CLUSTERDOWN")
        wait_for(lambda: wire.run("GET", LOW) == b"low", "the other shard serves")
        self.assertIn("errorstat_CLUSTERDOWN", servers[0].info("errorstats"))
        self.again(servers[2], PATIENT)
        wait_for(lambda: wire.run("SET", HIGH, "again") == "OK", "the shard serves again")

    def test_a_failure_that_no_quorum_can_confirm_is_logged(self):
        servers = [self.member(PATIENT) for _ in range(2)]
        self.form(servers)
        dead = me(servers[1]).id
        servers[1].kill()
        wait_for(lambda: f"NODE {dead} possibly failing." in servers[0].log(), "the other node logs it")

    def test_a_proxy_that_alone_cannot_reach_an_owner_is_not_ready(self):
        port, metrics = free_port(), free_port()
        link = Link(port)
        self.addCleanup(link.close)
        flags = {**PATIENT, "cluster-port": str(free_port())}
        owner = self.node(flags={**flags, "cluster-announce-port": str(link.port)}, port=port)
        proxy = self.member({**PATIENT, "endpoint-only": "yes", "metrics-port": str(metrics)})
        owner.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        owner.ask("CLUSTER", "MEET", "127.0.0.1", proxy.port)
        wait_for(lambda: get(metrics, "/ready")[0] == 200, "the proxy is ready")
        link.cut(broken=True)
        for path in ("/ready", "/in-step"):
            wait_for(lambda: "cannot reach node" in get(metrics, path)[2], f"{path} fails")
        link.mend()
        wait_for(lambda: get(metrics, "/ready")[0] == 200, "the proxy is ready again")

    def test_a_witness_whose_endpoint_cannot_reach_the_owner_is_neither_ready_nor_healthy(self):
        port, metrics = free_port(), free_port()
        link = Link(port)
        self.addCleanup(link.close)
        owner = self.node(flags={**PATIENT, "cluster-port": str(free_port()), "cluster-announce-port": str(link.port)}, port=port)
        witness = self.member({**PATIENT, "cluster-witness": "yes", "metrics-port": str(metrics)})
        owner.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        owner.ask("CLUSTER", "MEET", "127.0.0.1", witness.port)
        wait_for(lambda: get(metrics, "/ready")[0] == 200, "the witness is ready")
        link.cut(broken=True)
        wait_for(lambda: "cannot reach node" in get(metrics, "/ready")[2], "/ready fails")
        self.assertNotIn("cannot reach node", get(metrics, "/in-step")[2])
        wait_for(lambda: "endpoint-cut" in run_status(address(owner), "--json").stdout, "the status names the link")

    def single_shard(self):
        primary, replica = self.member(SINGLE), self.member(SINGLE)
        witness = self.member({**SINGLE, "cluster-witness": "yes"})
        self.form([primary], [(replica, primary)], [witness])
        wait_for(lambda: replica.info("replication")["sync_member"] == "1", "the replica is in the in-sync set")
        return primary, replica, witness

    def test_a_single_shard_closes_the_connection_of_a_lost_transaction(self):
        primary, _, witness = self.single_shard()
        wire = self.connect(witness)
        self.assertRegex(str(wire.run("EVAL", "return redis.error_reply('UNCOMMITTED of a script')", 0)), "^UNCOMMITTED of")
        self.assertEqual(pipeline(wire, ("MULTI",), ("INCR", "a")), ["OK", "QUEUED"])
        self.freeze(primary)
        with self.assertRaisesRegex((WireError, ConnectionError), "closed|reset"):
            wire.run("EXEC")

    def test_a_single_shard_closes_the_connection_of_a_write_that_is_not_committed(self):
        primary, replica, witness = self.single_shard()
        primary.ask("CONFIG", "SET", "endpoint-timeout", 1000)
        wire = self.connect(primary)
        self.freeze(replica)
        self.freeze(witness)
        with self.assertRaisesRegex((WireError, ConnectionError), "closed|reset"):
            wire.run("INCR", "a")

    def test_info_includes_what_proxies_and_replicas_count(self):
        primary, replica, proxy = self.member(), self.member(), self.member({"endpoint-only": "yes"})
        self.form([primary], [(replica, primary)], [proxy])
        for server in (replica, proxy):
            wire = self.connect(server)
            wait_for(lambda: wire.run("SET", "a", 1) == "OK", "the endpoint serves")
            pipeline(wire, ("AUTH", "nobody", "wrong"), ("RENAME", LOW, HIGH))
        leaver = self.connect(proxy)
        leaver.send(b"BLPOP jobs 0\r\n")
        wait_for(lambda: count(primary, "blocked_clients") == 1, "the pop is blocked")
        leaver.close()
        wait_for(lambda: count(proxy, "endpoint_clients") == 1, "its client has left")
        self.assertEqual(count(proxy, "endpoint_unknown_outcomes"), 0)
        wanted, asker = {"endpoint_clients": "3", "acl_access_denied_auth": "2", "errorstat_CROSSSLOT": "count=2"}, self.connect(primary)
        wait_for(lambda: wanted.items() <= info_fields(asker.run("INFO", "everything")).items(), f"INFO has {wanted}")
        self.assertRegex(info_fields(asker.run("INFO", "commandstats"))["cmdstat_set"], "^calls=2,")

    def test_a_script_exists_only_if_the_owners_have_it(self):
        owner, proxy = self.member(), self.member({"endpoint-only": "yes"})
        self.form([owner], others=[proxy])
        sha, wire = proxy.ask("SCRIPT", "LOAD", "return 1"), self.connect(proxy)
        wait_for(lambda: wire.run("SCRIPT", "EXISTS", sha) == [0], "the owner lacks it")
        owner.ask("SCRIPT", "LOAD", "return 1")
        self.assertEqual(wire.run("SCRIPT", "EXISTS", sha, "0" * 40), [1, 0])

    def test_loading_a_known_script_does_not_wait_for_a_silent_proxy(self):
        flags = {"cluster-node-timeout": "600000"}  # the proxy is never suspected
        owner, proxy = self.member(flags), self.member({**flags, "endpoint-only": "yes"})
        self.form([owner], others=[proxy])
        wire = self.connect(owner)
        sha = wire.run("SCRIPT", "LOAD", "return 1")
        self.freeze(proxy)
        owner.ask("SCRIPT", "FLUSH")
        self.assertEqual(wire.run("SCRIPT", "LOAD", "return 1"), sha)
        self.assertEqual(wire.run("EVALSHA", sha, 0), 1)

    def test_a_change_that_cannot_be_stored_names_the_disk(self):
        owner = self.member()
        self.form([owner])
        wire, path = self.connect(owner), os.path.join(owner.folder, "nodes.conf.shared")
        self.assertEqual(wire.run("ACL", "SETUSER", "one"), "OK")
        os.remove(path)
        os.makedirs(os.path.join(path, "in-the-way"))
        self.assertRegex(str(wire.run("ACL", "SETUSER", "two")), f"^CLUSTERDOWN .* node {me(owner).id[:8]} has not stored it; its disk")


if __name__ == "__main__":
    unittest.main()
