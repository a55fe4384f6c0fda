#!/usr/bin/env python3
"""redis-py and ioredis, as plain clients, write through an endpoint while slots move and all other nodes are restarted one by one. They
see no error, and each list holds every number once, in its order."""

import json
import os
import subprocess
import threading
import unittest

import redis

from cluster import ClusterCase, me, nodes_of, slot_of
from harness import HOST, free_port, wait_for
from node_client_test import NODE, install_client

# A busy machine must not look like a failure.
FLAGS = {"cluster-node-timeout": "5000", "cluster-secret": "a secret for this test", "appendonly": "yes", "appendfsync": "no",
         "cluster-allow-replica-migration": "no"}


class PythonAppender(threading.Thread):
    """Appends rising numbers to its lists: by single commands, pipelines, transactions and scripts. It repeats nothing."""

    def __init__(self, port):
        super().__init__()
        self.db = redis.Redis(HOST, port, socket_timeout=60, single_connection_client=True)
        self.counts, self.errors, self.halt = {f"python:{i}": 0 for i in range(24)}, [], threading.Event()

    def append(self, key, number):
        """Returns how many numbers it has appended."""
        form = number % 4
        if form == 0:
            self.db.rpush(key, number)
        elif form == 1:
            self.db.eval("return redis.call('RPUSH', KEYS[1], ARGV[1])", 1, key, number)
        else:
            with self.db.pipeline(transaction=form == 2) as pipe:
                for step in range(5):
                    pipe.rpush(key, number + step)
                pipe.execute()
        return 1 if form < 2 else 5

    def run(self):
        try:
            while not self.halt.wait(0.01):
                for key, count in self.counts.items():
                    self.counts[key] = count + self.append(key, count)
        except redis.RedisError as error:
            self.errors.append(repr(error))

    def state(self):
        return {"counts": dict(self.counts), "errors": list(self.errors)}

    def stop(self):
        self.halt.set()
        self.join()
        self.db.close()
        self.db.connection_pool.disconnect()
        return self.state()


class NodeAppender:
    def __init__(self, port):
        self.process = subprocess.Popen(["node", os.path.join(NODE, "appender.js"), str(port)], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, text=True)

    def state(self):
        print(file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def stop(self):
        return json.loads(self.process.communicate(timeout=60)[0]) if self.process.returncode is None else None


class EndpointClients(ClusterCase):
    def setUp(self):
        super().setUp()
        install_client()
        self.servers = [self.node(flags=FLAGS, threads=1) for _ in range(4)]
        for primary, slots in zip(self.servers, (("0", "8191"), ("8192", "16383"))):
            primary.ask("CLUSTER", "ADDSLOTSRANGE", *slots)
        self.port = free_port()
        self.proxy = self.node(flags={**FLAGS, "endpoint-only": "yes", "endpoint-port": str(self.port)})
        for server in self.servers:
            self.proxy.ask("CLUSTER", "MEET", HOST, str(server.port))
        self.await_ok(self.everyone())
        for primary, replica in zip(self.servers, self.servers[2:]):
            wait_for(lambda: replica.ask("CLUSTER", "REPLICATE", me(primary).id) == "OK", "the replica knows its primary")
        self.await_rest()
        self.clients = [PythonAppender(self.port), NodeAppender(self.port)]
        self.clients[0].start()
        for client in self.clients:
            self.addCleanup(client.stop)

    def everyone(self):
        return [*self.servers, self.proxy]

    def await_rest(self):
        self.await_agreement(self.everyone())
        self.await_ok(self.everyone())
        self.await_replicas(self.servers)

    def await_writes(self):
        """Until each list of each client has grown."""
        for client in self.clients:
            before = client.state()["counts"]

            def grown():
                state = client.state()
                self.assertEqual(state["errors"], [])
                return all(count > before[key] for key, count in state["counts"].items())
            wait_for(grown, "all lists grow", 60)

    def move_key_by_key(self, slot, source, target):
        self.assertEqual(target.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", me(source).id), "OK")
        self.assertEqual(source.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", me(target).id), "OK")
        self.await_writes()
        keys = source.ask("CLUSTER", "GETKEYSINSLOT", slot, "100")
        self.assertEqual(source.ask("MIGRATE", HOST, str(target.port), "", "0", "30000", "KEYS", *keys), "OK")
        self.await_writes()
        for server in (target, source):
            self.assertEqual(server.ask("CLUSTER", "SETSLOT", slot, "NODE", me(target).id), "OK")

    def move_at_once(self, source, target):
        self.assertEqual(source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "8192", "12000", "NODE", me(target).id), "OK")
        wait_for(lambda: all(not slots.startswith("8192-") for slots in me(source).slots), "the slots have moved", 60)

    def restart(self, index):
        """SIGTERM: a primary hands over to its replica first."""
        self.assertEqual(self.servers[index].stop(), 0)
        self.await_writes()
        self.servers[index] = self.again(self.servers[index], FLAGS)
        wait_for(lambda: sum(not node.is_primary() for node in nodes_of(self.servers[index])) == 2, "it is a replica", 60)
        self.await_rest()

    def test_no_error_and_every_write_once_through_slot_moves_and_a_rolling_restart(self):
        first, second = self.servers[:2]
        self.await_writes()
        for client in self.clients:
            self.move_key_by_key(str(next(slot for slot in map(slot_of, client.state()["counts"]) if slot < 8192)), first, second)
        self.move_at_once(second, first)
        self.await_rest()
        for index in range(len(self.servers)):
            self.restart(index)
        self.await_writes()
        with redis.Redis(HOST, self.port) as db:
            for state in [client.stop() for client in self.clients]:
                self.assertEqual(state["errors"], [])
                for key, count in state["counts"].items():
                    self.assertEqual([int(number) for number in db.lrange(key, 0, -1)], list(range(count)), key)


if __name__ == "__main__":
    unittest.main()
