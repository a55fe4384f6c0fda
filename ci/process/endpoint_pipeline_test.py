"""An endpoint sends a pipeline to its owner in one piece, and keeps its order and its meaning."""

import random
import unittest
from typing import Any

from cluster import free_node_port
from endpoint_push_test import Listener, invalidation
from endpoints import HIGH, LOW, EndpointCase, count, pipeline
from harness import Server, free_port, wait_for
from link import Link
from wire import encode, parse

PATIENT = {"cluster-node-timeout": "15000"}
SINGLE = {**PATIENT, "cluster-single-shard": "yes"}


def commands(text: str) -> list[tuple[Any, ...]]:
    return [tuple(command.split()) for command in text.split(";")]


class Pipelines(EndpointCase):
    def behind_link(self, flags: dict[str, str]) -> tuple[Server, Link]:
        port = free_node_port()
        link = Link(port)
        self.addCleanup(link.close)
        return self.node(flags={**flags, "cluster-port": str(port + 10000), "cluster-announce-port": str(link.port)}, port=port), link

    def test_all_of_it_runs_before_the_first_reply_is_back(self) -> None:
        owner, link = self.behind_link(SINGLE)
        proxy = self.member({**SINGLE, "endpoint-only": "yes"})
        self.form([owner], others=[proxy])
        wire = self.connect(proxy)
        wire.run("CLIENT", "TRACKING", "ON", "OPTIN")
        for unit in ("CLIENT CACHING YES;MULTI;PTTL k;GET k;EXEC", "MULTI;INCR n;EXPIRE n 600;EXEC", "SPUBLISH c m", "EVAL return(1) 0", "GET k;PING",
                     "SELECT 1;GET k;SELECT 0;DBSIZE", "SET k v;PUBLISH c m"):
            proxy.ask("CONFIG", "SET", "endpoint-strict-order", "no" if "PUBLISH" in unit.split(";")[-1].split() else "yes")
            expected = pipeline(wire, *commands(unit))
            link.hold("replies")
            wire.send(b"".join(map(encode, [*commands(unit) * 30, ("SET", "last", unit)])))
            wait_for(lambda: owner.ask("GET", "last") == unit.encode(), f"the owner has run all of {unit}", 10)
            link.release()
            replies = [parse(wire.read_raw()) for _ in range(30 * len(expected) + 1)]
            if "INCR" in unit:
                self.assertEqual(replies[3::4], [[number, 1] for number in range(2, 32)])
            else:
                self.assertEqual(replies, [*expected * 30, "OK"], unit)
            wire.run("CLIENT", "TRACKING", "OFF")
        self.assertEqual(owner.ask("GET", "n"), b"31")

    def test_a_transaction_keeps_its_order_with_another_shard(self) -> None:
        low, link = self.behind_link(PATIENT)
        high, proxy = self.member(PATIENT), self.member({**PATIENT, "endpoint-only": "yes", "endpoint-strict-order": "no"})
        self.form([low, high], others=[proxy])
        wire = self.connect(proxy)
        wire.run("MGET", LOW, HIGH)
        for text, sent in ((f"INCR {LOW};MULTI;INCR {HIGH};EXEC", 1), (f"MULTI;INCR {LOW};EXEC;GET {HIGH}", 1),
                           (f"INCR {LOW};PING;INCR {HIGH}", 1), (f"SPUBLISH {LOW} m;INCR {HIGH}", 1),
                           (f"INCR {LOW};PUBLISH c m;MULTI;INCR {LOW};EXEC", 1),
                           (f"MULTI;GET {LOW};EXEC;MULTI;GET {HIGH};EXEC", 2)):
            before = count(proxy, "endpoint_forwarded_commands")
            link.hold("requests")
            wire.send(b"".join(map(encode, commands(text))))
            wait_for(lambda: count(proxy, "endpoint_forwarded_commands") > before, "the first wave is sent")
            self.assertEqual(count(proxy, "endpoint_forwarded_commands") - before, sent, text)
            link.release()
            for _ in commands(text):
                wire.read_raw()

    def test_random_pipelines_get_the_replies_and_invalidations_of_one_server(self) -> None:
        flags = {**PATIENT, "cluster-databases": "16", "endpoint-split-commands": "yes"}
        low, high, proxy = self.member(flags), self.member(flags), self.member({**flags, "endpoint-only": "yes"})
        self.form([low, high], others=[proxy])
        alone = self.start(port=free_port())
        units = ("INCR K", "GET K", "MULTI;INCR K;GET K;EXEC", "MULTI;GET K;EXEC", "CLIENT CACHING YES", "CLIENT CACHING YES;GET R", "GET R", "PING",
                 "CLIENT CACHING YES;MULTI;PTTL R;GET R;EXEC", "MULTI;GET R;EXEC", "CLIENT CACHING NO", "SELECT 1", "SELECT 0", "SELECT 99", "ECHO e",
                 "MULTI;INCR K;DISCARD", "MULTI;INCR K;NOSUCH;EXEC", "MULTI;SELECT 2;INCR K;EXEC", "WATCH K;MULTI;INCR K;EXEC", "MULTI;EXEC", "EXEC",
                 "MULTI;INCR K;LPOP K;EXEC", "PUBLISH c m", "SPUBLISH K m", "EVAL return(1) 0", "UNWATCH", f"MGET {LOW} {HIGH}",
                 "CLIENT REPLY SKIP;INCR K", "CLIENT REPLY SKIP;MULTI;INCR K;EXEC",
                 "CLIENT REPLY OFF;INCR K;ECHO e;MULTI;INCR K;EXEC;PUBLISH c m;CLIENT REPLY ON")

        def play(port: int, seed: int) -> tuple[list[Any], list[str]]:
            draw = random.Random(seed)
            read = [f"r{seed}:{i}" for i in range(400)]
            batch = []
            for key in read:
                names = {"K": draw.choice((LOW, HIGH)), "R": key}
                batch += [[names.get(word, word) for word in command] for command in commands(draw.choice(units))]
            with Listener(port) as client:
                client.run("CLIENT", "TRACKING", "ON", "OPTIN")
                client.send(b"".join(map(encode, [*batch, ["ECHO", "end"]])))
                replies = list(iter(client.reply, b"end"))
                client.run("MSET", *(word for key in read for word in (key, "v")))
                pushes = client.heard()
            return replies, [key for key in read if invalidation(key) in pushes]
        for seed, server in enumerate((proxy, low, high) * 2):
            server.ask("CONFIG", "SET", "endpoint-strict-order", "yes" if seed < 3 else "no")
            self.assertEqual(play(self.ports[server.port][0], seed), play(alone.port, seed))


if __name__ == "__main__":
    unittest.main()
