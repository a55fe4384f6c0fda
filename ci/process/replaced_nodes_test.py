"""cluster-replace-by-name: a cluster without disks heals after several of its nodes came back empty at once."""

import unittest

from cluster import free_node_port
from endpoints import EndpointCase
from harness import HOST, info_fields, wait_for
from wire import Wire


class Replacement(EndpointCase):
    def setUp(self):
        super().setUp()
        self.places = [free_node_port() for _ in range(3)]
        self.flags = {"cluster-secret": "a-secret-of-this-test", "cluster-seeds": " ".join(f"{HOST}:{port + 10000}" for port in self.places),
                      "cluster-founders": "3", "cluster-replace-by-name": "yes", "elastic-shards": "1..1", "elastic-grow-busy": "100",
                      "cluster-node-timeout": "2000", "target-sync-replicas": "1"}
        self.servers = [self.begin(number) for number in range(3)]

    def begin(self, number):
        return self.member({**self.flags, "cluster-announce-human-nodename": f"cache-{number}"}, port=self.places[number], threads=1)

    def ask(self, *args):
        with Wire((HOST, self.ports[self.places[0]][0]), 60) as wire:
            return wire.run(*args)

    def await_rest(self):
        def rests():
            statuses = [info_fields(server.ask("CLUSTER", "ELASTIC", "STATUS")) for server in self.servers]
            return all(status["state"] == "steady" for status in statuses) and len(self.with_role("slave")) == 1
        wait_for(rests, "the shard has its replica and its witness", 90)
        wait_for(lambda: self.servers[self.with_role("slave")[0]].info("replication")["sync_member"] == "1", "the replica is in the in-sync set")

    def with_role(self, role):
        return [number for number, server in enumerate(self.servers) if server.info("replication")["role"] == role]

    def replace(self, numbers):
        for number in numbers:
            self.servers[number].kill()
        for number in numbers:
            self.servers[number] = self.begin(number)
        self.await_rest()

    def test_a_lone_replica_keeps_the_keys(self):
        self.await_rest()
        wait_for(lambda: self.ask("SET", "key", "kept") == "OK", "the shard takes a write")
        self.replace(self.with_role("master"))
        wait_for(lambda: self.ask("GET", "key") == b"kept", "the key is served")

    def test_a_lone_witness_lets_the_cache_start_empty(self):
        self.await_rest()
        self.replace([number for number, server in enumerate(self.servers) if server.info("cluster").get("cluster_witness") != "1"])
        wait_for(lambda: self.ask("SET", "key", "new") == "OK", "the shard takes a write")


if __name__ == "__main__":
    unittest.main()
