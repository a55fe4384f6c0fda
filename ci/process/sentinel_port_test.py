"""sentinel-port: its messages, login and TLS, and real clients that follow failovers through it."""

import os
import subprocess
import unittest

from applications_test import HERE, PYTHON
from certificates import Certificates
from cluster import me
from harness import HOST, free_port, wait_for
from node_client_test import NODE, install_client
from single_shard import NAME, Counter, SingleShardCase
from wire import Wire, encode, parse


class SentinelPort(SingleShardCase):
    def test_real_clients_follow_a_planned_and_an_unplanned_failover(self):
        install_client()
        first, second, witness = self.shard({"target-sync-replicas": "1"})
        ports = [str(self.sentinel_port(server)) for server in (first, second, witness)]
        celery = {**os.environ, "PYTHONPATH": HERE, "PYTHONWARNINGS": "ignore", "NORN_SENTINEL_PORTS": " ".join(ports)}
        self.run_beside("worker", [PYTHON, "-m", "celery", "-A", "celery_tasks", "worker", "--pool", "threads", "--without-mingle"], env=celery)
        output = self.run_beside("node", ["node", os.path.join(NODE, "sentinels.js"), NAME, *ports])
        counter = Counter(map(int, ports))
        counter.start()
        self.addCleanup(counter.join)
        self.addCleanup(counter.halt.set)

        def acknowledged():
            with open(output, "rb") as file:
                lines = [line.split() for line in file if line.endswith(b"\n")]
            return {"numbers": set(counter.acknowledged),
                    **{key: {number for client, number in lines if client == key.encode()} for key in ("ioredis", "node-redis")}}

        def all_write_to(primary):
            self.await_named(primary, witness)
            before = acknowledged()
            wait_for(lambda: all(len(now) > len(before[key]) + 5 for key, now in acknowledged().items()), "every client writes", 60)
            task = "from celery_tasks import add; print(add.delay(2, 3).get(timeout=60, interval=0.05))"
            self.assertEqual(subprocess.check_output([PYTHON, "-c", task], env=celery, timeout=90), b"5\n")
            with primary.wire() as wire:
                wire.run("SELECT", "3")
                for key, numbers in acknowledged().items():
                    self.assertEqual(numbers - set(wire.run("SMEMBERS", key)), set(), key)

        all_write_to(first)
        with Wire((HOST, self.sentinel_port(witness))) as listener:
            listener.run("SUBSCRIBE", "+switch-master")
            self.fail_over(witness)
            self.assertEqual(parse(listener.read_raw())[2].decode(), f"{NAME} {HOST} {first.port} {HOST} {second.port}")
        all_write_to(second)
        self.await_in_step(first)
        with Wire((HOST, int(self.flags[witness.port]["endpoint-port"]))) as worker:
            worker.send(encode(["BRPOP", *(f"queue{i}" for i in range(50)), "0"]))
            wait_for(lambda: int(second.info("clients")["total_blocking_keys"]) >= 50, "the pop waits at the primary")
            second.kill()
            self.assertEqual(worker.read_until_closed(), b"", "an error would end a job queue's worker")
        all_write_to(first)
        (replica,) = self.ask_sentinel(witness, "REPLICAS", NAME)
        self.assertRegex(replica[replica.index(b"flags") + 1], b"s_down,slave")
        self.assertEqual(witness.info("cluster")["sentinel_failovers"], "1")

    def test_a_failover_goes_to_the_zone_with_the_fewest_votes_and_to_no_read_only_copy(self):
        asynchronous = {"target-sync-replicas": "0"}
        primary, first, witness = self.shard(asynchronous)
        second, reader = self.member(asynchronous), self.member({**asynchronous, "cluster-replica-no-failover": "yes"})
        for copy in (second, reader):
            primary.ask("CLUSTER", "MEET", HOST, str(copy.port))
            wait_for(lambda copy=copy: copy.ask("CLUSTER", "REPLICATE", me(primary).id) == "OK", "the copy knows its primary")
            self.await_in_step(copy)
        # Among equal replicas the lowest id is first.
        near, far = sorted((first, second), key=lambda server: me(server).id)
        for server, zone in ((primary, "zone-a"), (near, "zone-a"), (witness, "zone-a"), (far, "zone-b"), (reader, "zone-c")):
            self.assertEqual(server.ask("CONFIG", "SET", "availability-zone", zone), "OK")
        wait_for(lambda: str(witness.ask("CLUSTER", "SHARDS")).count("zone-") == 5, "the witness knows all zones")
        wait_for(lambda: all(b"ok" in replica for replica in self.ask_sentinel(witness, "REPLICAS", NAME)), "the witness knows the copies")
        self.fail_over(witness)
        self.await_named(far, witness)

    def test_tls_a_password_and_a_host_name(self):
        certificates = Certificates(self.path("certificates"))
        for name in ("server", "client"):
            certificates.make(name)
        tls_port, sentinel_tls_port = free_port(), free_port()
        node = self.member(certificates.flags("server", tls_port, sentinel_tls_port=sentinel_tls_port, sentinel_password="sesame",
                                              sentinel_name="jobs", cluster_announce_hostname="one.example"))
        self.assertEqual(node.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383"), "OK")
        self.assertRegex(str(self.ask_sentinel(node, "MASTERS")), "^NOAUTH")
        for port, tls, told in ((self.sentinel_port(node), None, node.port), (sentinel_tls_port, certificates.client("client"), tls_port)):
            with Wire((HOST, port), tls=tls) as wire:
                self.assertEqual(wire.run("AUTH", "sesame"), "OK")
                address = [b"one.example", str(told).encode()]
                wait_for(lambda address=address: wire.run("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "jobs") == address, "it names itself")
                self.assertRegex(str(wire.run("SENTINEL", "FAILOVER", "jobs")), "^NOGOODSLAVE")
                self.assertRegex(str(wire.run("GET", "k")), "^ERR unknown command")
        with Wire((HOST, self.sentinel_port(node))) as wire:
            wire.send(b"*99\r\n")
            self.assertRegex(wire.read_until_closed(), b"^-ERR Protocol error")


if __name__ == "__main__":
    unittest.main()
