"""Subscriptions, keyspace notifications and client-side caching through an endpoint, and nodes that are only endpoints."""

import contextlib
import signal
import socket
import unittest

from cluster import cluster_info, me, nodes_of, slot_of
from endpoints import EndpointCase
from harness import HOST, Server, free_port, wait_for
from metrics_test import get
from wire import Wire, WireError, encode, parse

LOW, HIGH = "b", "a"  # keys of the first and the second shard
assert slot_of(LOW) < 8192 <= slot_of(HIGH)
ALL = [b"invalidate", None]


def invalidation(*keys):
    return [b"invalidate", [key.encode() for key in keys]]


class Listener(Wire):
    """A RESP3 connection that keeps pushes apart from replies."""

    def __init__(self, port):
        super().__init__((HOST, port))
        self.pushes = []
        self.run("HELLO", "3")

    def reply(self):
        while (raw := self.read_raw()).startswith(b">"):
            self.pushes.append(parse(raw))
        return parse(raw)

    def run(self, *args):
        self.send(encode(args))
        return self.reply()

    def listen(self, *args):
        """SUBSCRIBE and its kin. Returns the confirmations."""
        self.send(encode(args))
        return self.heard()

    def heard(self):
        """Returns the pushes so far. For a client that tracks, they are those of all earlier writes."""
        self.run("PING")
        pushes, self.pushes = self.pushes, []
        return pushes

    def fed(self):
        """Returns all that other nodes have pushed: a new shard channel is confirmed only behind that."""
        pushes = self.listen("SSUBSCRIBE", "mark") + self.listen("SUNSUBSCRIBE", "mark")
        return [push for push in pushes if push[1] != b"mark"]

    def next_push(self):
        return self.pushes.pop(0) if self.pushes else parse(self.read_raw())


class PushCase(EndpointCase):
    FLAGS = {"notify-keyspace-events": "KEA", "cluster-node-timeout": "15000"}

    def build(self, proxy_flags=None):
        """Two shards, a replica of the first, and a node that is only an endpoint."""
        self.low, self.high, self.replica = (self.member(self.FLAGS) for _ in range(3))
        self.proxy = self.member({**self.FLAGS, "endpoint-only": "yes", **(proxy_flags or {})})
        self.servers = [self.low, self.high, self.replica, self.proxy]
        self.form([self.low, self.high], [(self.replica, self.low)], [self.proxy])

    def client(self, server, read=False):
        listener = Listener(self.ports[server.port][read])
        self.addCleanup(listener.close)
        return listener

    def add_node(self):
        fresh = self.member(self.FLAGS)
        fresh.ask("CLUSTER", "MEET", HOST, str(self.high.port))
        self.servers.append(fresh)
        self.await_ok([fresh])
        self.await_agreement(self.servers)
        self.await_feeds(*self.servers[:-1])
        return fresh

    def await_feeds(self, *endpoints):
        """A client waits only a second for a node, which a busy machine may need to open the link."""
        for endpoint in endpoints:
            client = self.client(endpoint)
            for server in self.servers:
                with server.wire() as wire:
                    name = f"probe-{endpoint.port}-{server.port}"
                    wire.run("SUBSCRIBE", name)
                    wait_for(lambda client=client, name=name: client.run("PUBSUB", "NUMSUB", name)[1] == 1, "the feed is up")
            wait_for(lambda client=client: client.run("PUBSUB", "CHANNELS", "probe-*") == [], "the probes have left")

    @staticmethod
    def order(server, *args):
        """A slot takes no order until its last move is cleaned up."""
        wait_for(lambda: server.ask("CLUSTER", *args) == "OK", f"CLUSTER {args[0]} is accepted")

    def move_whole(self, key, source, target):
        slot = str(slot_of(key))
        self.order(source, "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", me(target).id)
        wait_for(lambda: all(self.owner(server, key) == target.port for server in self.servers), "the slot has moved")

    def move_by_keys(self, key, source, target):
        slot, target_id = str(slot_of(key)), me(target).id
        self.order(target, "SETSLOT", slot, "IMPORTING", me(source).id)
        self.order(source, "SETSLOT", slot, "MIGRATING", target_id)
        self.assertEqual(source.ask("MIGRATE", HOST, str(target.port), key, "0", "20000"), "OK")
        for server in (target, source):
            self.assertEqual(server.ask("CLUSTER", "SETSLOT", slot, "NODE", target_id), "OK")
        wait_for(lambda: all(self.owner(server, key) == target.port for server in self.servers), "the slot has moved")

    def fail_over(self):
        self.assertEqual(self.replica.ask("CLUSTER", "FAILOVER"), "OK")
        wait_for(lambda: all(self.owner(server, LOW) == self.replica.port for server in self.servers), "the replica leads")
        self.await_replicas(self.servers)

    @staticmethod
    def owner(server, key):
        return next((row[2][1] for row in server.ask("CLUSTER", "SLOTS") if row[0] <= slot_of(key) <= row[1]), None)


class EndpointOnly(PushCase):
    def test_it_takes_no_role_no_vote_and_is_ready_with_the_routes(self):
        metrics = free_port()
        alone = self.member({"endpoint-only": "yes", "metrics-port": str(metrics)})
        wait_for(lambda: get(metrics, "/ready")[::2] == (503, "the routes are not known\n"), "it has started")
        alone.stop()
        self.build({"metrics-port": str(metrics)})
        wait_for(lambda: get(metrics, "/ready")[0] == 200, "it is ready")
        proxy, low = me(self.proxy).id, me(self.low).id
        for server in self.servers:
            wait_for(lambda server=server: server.info("cluster").get("cluster_endpoint_only_nodes") == "1", "it is known as such")
            self.assertNotIn(proxy, str(server.ask("CLUSTER", "SHARDS")) + str(server.ask("CLUSTER", "SLOTS")))
        self.assertIn(proxy, [node.id for node in nodes_of(self.low)])
        self.assertEqual(cluster_info(self.proxy)["cluster_size"], "2")
        for server, order in ((self.proxy, f"SETSLOT 0 IMPORTING {low}"), (self.proxy, f"SETSLOT 0 NODE {proxy}"),
                              (self.proxy, f"REPLICATE {low}"), (self.replica, f"REPLICATE {proxy}"),
                              (self.low, f"SETSLOT 0 MIGRATING {proxy}"), (self.low, f"SETSLOT 0 NODE {proxy}"),
                              (self.low, f"MIGRATESLOTS SLOTSRANGE 0 0 NODE {proxy}")):
            self.assertIn("endpoint-only", str(server.ask("CLUSTER", *order.split())), order)

        def voters():
            with open(f"{self.low.folder}/nodes.conf", encoding="utf-8") as file:
                text = file.read()
            return text if f"v{me(self.replica).id}:" in text else None
        self.assertNotIn(f"v{proxy}:", wait_for(voters, "the voters are agreed on"))

        self.high.stop()
        with Server({"cluster-enabled": "yes", "endpoint-only": "yes"}, folder=self.high.folder, port=self.high.port, wait=False) as refused:
            self.assertNotEqual(refused.wait_exit(), 0)
            self.assertIn("endpoint-only is set, but this node owns slots", refused.log())


class Subscriptions(PushCase):
    def test_counts_rights_and_slow_subscribers(self):
        self.build()
        self.await_feeds(self.proxy, self.replica)
        first, second, speaker = self.client(self.proxy), self.client(self.replica), self.client(self.proxy)
        for client in (first, second):
            client.listen("SUBSCRIBE", "news")
            client.listen("PSUBSCRIBE", "n*")
            self.assertEqual(client.listen("SSUBSCRIBE", LOW, HIGH), [[b"ssubscribe", b"b", 1], [b"ssubscribe", b"a", 2]])
        second.listen("SUBSCRIBE", "other")
        self.assertEqual(speaker.run("PUBSUB", "CHANNELS"), [b"news", b"other"])
        self.assertEqual(speaker.run("PUBSUB", "NUMSUB", "news", "other", "news"), [b"news", 2, b"other", 1, b"news", 2])
        self.assertEqual(speaker.run("PUBSUB", "NUMPAT"), 1)
        self.assertEqual(speaker.run("PUBSUB", "SHARDCHANNELS"), [b"a", b"b"])
        self.assertEqual(speaker.run("PUBSUB", "SHARDNUMSUB", LOW), [b"b", 2])
        for question in ("CHANNELS", "NUMSUB news other", "NUMPAT", "SHARDCHANNELS", f"SHARDNUMSUB {LOW}"):
            self.assertEqual(speaker.run("EVAL", "return redis.call('PUBSUB', unpack(ARGV))", 1, HIGH, *question.split()),
                             speaker.run("PUBSUB", *question.split()))
        self.assertEqual(speaker.run("PUBLISH", "news", "0"), 4)
        speaker.send(encode(["SET", HIGH, "before"]) + b"".join(encode(["PUBLISH", name, "1"]) for name in ("news", "other", "x")))
        self.assertEqual([speaker.reply() for _ in range(4)], ["OK", 4, 1, 0])
        self.assertEqual([second.next_push()[-1] for _ in range(5)], [b"0", b"0", b"1", b"1", b"1"])

        speaker.run("MULTI")
        self.assertIn("not allowed inside a transaction", str(speaker.run("SUBSCRIBE", "news")))
        self.assertIn("EXECABORT", str(speaker.run("EXEC")))
        self.assertIn("Only a node", str(self.low.ask("PUBSUB._WANT", "pattern", "*", "1")))

        self.assertEqual(speaker.run("ACL", "SETUSER", "ann", "on", ">pw", "+@all", "~*", "&__keyspace@0__:b"), "OK")
        ann = self.client(self.proxy)
        ann.run("AUTH", "ann", "pw")
        self.assertIn("NOPERM", str(ann.run("PSUBSCRIBE", "__key*")))
        ann.listen("SUBSCRIBE", "__keyspace@0__:b")
        for key in (HIGH, LOW):
            speaker.run("SET", key, "v")
        self.assertEqual(ann.next_push(), [b"message", b"__keyspace@0__:b", b"set"])

        self.proxy.ask("CONFIG", "SET", "client-output-buffer-limit", "pubsub 1mb 0 0")
        slow, quick = self.client(self.proxy), self.client(self.proxy)
        slow.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        for client in (slow, quick):
            client.listen("SSUBSCRIBE", "bulk")

        def slow_one_is_closed():
            count = speaker.run("SPUBLISH", "bulk", "x" * 200_000)
            self.assertEqual(len(quick.next_push()[2]), 200_000)
            return count == 1
        wait_for(slow_one_is_closed, "the slow subscriber is closed")
        self.assertEqual(self.proxy.info("all")["endpoint_lost_feeds"], "0")

    def test_each_message_and_event_comes_once_wherever_its_slot_is(self):
        self.build()
        self.await_feeds(*self.servers)
        speaker = self.client(self.proxy)
        clients = [self.client(server) for server in self.servers]
        for client in clients:
            client.listen("SSUBSCRIBE", LOW, HIGH)
            client.listen("PSUBSCRIBE", "__keyspace@*")

        def check(when):
            for key in (LOW, HIGH):
                self.assertEqual(speaker.run("SET", key, when), "OK")
                self.assertEqual(speaker.run("SPUBLISH", key, when), len(clients), when)
            wait_for(lambda: len({server.info("replication")["master_repl_offset"] for server in (self.low, self.replica)}) == 1,
                     "the replica has the writes")
            wanted = [push for key in (b"a", b"b") for push in ([b"smessage", key, when.encode()],
                                                                [b"pmessage", b"__keyspace@*", b"__keyspace@0__:" + key, b"set"])]
            for client in clients:
                self.assertCountEqual(client.fed(), wanted, when)
        check("at first")
        self.move_whole(HIGH, self.high, self.low)
        check("after a move in one piece")
        self.move_by_keys(HIGH, self.low, self.high)
        check("after a move key by key")
        self.fail_over()
        check("after a failover")
        fresh = self.add_node()
        self.move_whole(HIGH, self.high, fresh)
        check("in a new shard")

    def subscriber(self):
        client = self.client(self.proxy)
        client.listen("SUBSCRIBE", "news")
        return client

    def assert_closed(self, client):
        self.assertRaises((WireError, ConnectionResetError), client.read_raw)

    def test_a_subscriber_that_may_have_missed_a_message_is_closed(self):
        self.build()
        self.await_feeds(self.proxy)
        client, other = self.subscriber(), self.client(self.proxy)
        self.high.ask("CLIENT", "KILL", "TYPE", "pubsub")
        self.assert_closed(client)
        self.assertEqual(other.run("PING"), "PONG")

        self.await_feeds(self.proxy)
        early = self.subscriber()
        with self.high.wire() as publisher:
            publisher.run("PING")
            self.high.suspend()
            late = self.subscriber()  # confirmed without that node
            publisher.send(encode(["PUBLISH", "news", "race"]))
            self.high.process.send_signal(signal.SIGCONT)
        self.assertEqual(early.next_push()[2], b"race")
        with contextlib.suppress(WireError, ConnectionResetError):
            self.assertEqual(late.next_push()[2], b"race")
        self.assertEqual(early.heard(), [])
        self.replica.kill()
        self.assert_closed(early)

    def test_a_subscriber_outlasts_a_planned_restart(self):
        self.build()
        self.await_feeds(self.proxy)
        client = self.subscriber()
        self.replica.ask("PUBLISH", "news", "before")
        self.replica.stop()
        self.servers[2] = self.replica = self.member(self.FLAGS, folder=self.replica.folder, port=self.replica.port)
        self.await_feeds(self.proxy)
        self.replica.ask("PUBLISH", "news", "after")
        self.assertEqual([push[2] for push in client.fed()], [b"before", b"after"])


class Caching(PushCase):
    def tracker(self, server, *options, read=False):
        client = self.client(server, read)
        self.assertEqual(client.run("CLIENT", "TRACKING", "ON", *options), "OK")
        return client

    def test_every_mode(self):
        self.build()
        self.await_feeds(self.proxy, self.low, self.replica)
        writer = self.client(self.high)

        def write_both():
            for key in (LOW, HIGH):
                writer.run("SET", key, "v")

        def heard(client):
            return sorted(client.heard())
        both = [invalidation(HIGH), invalidation(LOW)]
        for server in (self.proxy, self.low, self.replica):
            plain, opt_in, opt_out = self.tracker(server), self.tracker(server, "OPTIN"), self.tracker(server, "OPTOUT")
            wide, quiet = self.tracker(server, "BCAST", "PREFIX", LOW), self.tracker(server, "NOLOOP")
            for client, caching in ((plain, None), (opt_in, "yes"), (opt_out, "no"), (quiet, None)):
                client.send((encode(["CLIENT", "CACHING", caching]) if caching else b"") + encode(["GET", LOW]) + encode(["GET", HIGH]))
                for _ in range(3 if caching else 2):
                    client.reply()
            quiet.run("SET", HIGH, "own")
            write_both()
            self.assertEqual([heard(client) for client in (plain, opt_in, opt_out, wide, quiet)],
                             [both, both[1:], both[:1], both[1:], both[1:]])
            write_both()
            self.assertEqual(heard(plain), [])  # it has not read them again
            for command in (["CLIENT", "CACHING", "yes"], ["MULTI"], ["PTTL", HIGH], ["EXEC"]):
                opt_in.run(*command)
            plain.run("EVAL_RO", "return redis.call('get', KEYS[1])", "1", HIGH)
            write_both()
            self.assertEqual([heard(opt_in), heard(plain)], [both[:1], both[:1]])
            plain.run("GET", HIGH)
            writer.run("FLUSHALL")
            self.assertIn(ALL, plain.heard())

        reader, wide = self.tracker(self.proxy, read=True), self.tracker(self.proxy, "BCAST", read=True)
        for value in (b"1", b"2", b"3"):
            writer.run("SET", LOW, value)
            for client in (reader, wide):
                while client.run("GET", LOW) != value:  # a cache reads again only when it is told to
                    self.assertIn(client.next_push(), (invalidation(LOW), ALL))  # the replica may flush late
                client.pushes.clear()

        with self.connect(self.replica) as target, self.connect(self.proxy) as old:
            target_id = target.run("CLIENT", "ID")
            target.run("SUBSCRIBE", "__redis__:invalidate")
            self.assertIn("does not exist", str(old.run("CLIENT", "TRACKING", "ON", "REDIRECT", target_id + 10**6)))
            self.assertEqual(old.run("CLIENT", "TRACKING", "ON", "REDIRECT", target_id), "OK")
            self.assertEqual(old.run("CLIENT", "GETREDIR"), target_id)
            old.run("GET", HIGH)
            writer.run("SET", HIGH, "w")
            self.assertEqual(parse(target.read_raw()), [b"message", b"__redis__:invalidate", [b"a"]])
            self.replica.ask("CLIENT", "KILL", "TYPE", "pubsub")
            self.assertRaises((WireError, ConnectionError), old.read_raw)

    def test_a_planned_change_invalidates_only_the_keys_concerned(self):
        self.build()
        self.await_feeds(*self.servers)
        writer, absent = self.client(self.proxy), "{" + LOW + "}absent"
        readers = [self.tracker(server) for server in self.servers]
        of_prefix = [self.tracker(server, "BCAST", "PREFIX", HIGH) for server in self.servers]

        def grow():
            fresh = self.add_node()
            self.move_whole(LOW, self.replica, fresh)
        writer.run("SET", LOW, "v")
        for change in (lambda: self.move_whole(LOW, self.low, self.high), lambda: self.move_by_keys(LOW, self.high, self.low), self.fail_over, grow):
            for client in readers:
                client.run("MGET", LOW, absent, HIGH)
            change()
            for client in readers:
                self.assertCountEqual([client.next_push(), client.next_push()], [invalidation(LOW), invalidation(absent)])
            writer.run("SET", HIGH, "v")
            for client in readers + of_prefix:
                self.assertEqual(client.heard(), [invalidation(HIGH)])

    def test_an_invalidation_follows_its_reply_and_doubt_drops_all(self):
        self.build()
        self.await_feeds(self.proxy)
        client, writer = self.tracker(self.proxy), self.client(self.high)
        for number in range(200):
            client.send(encode(["GET", HIGH]))
            writer.run("SET", HIGH, number)
            read = client.reply()
            client.pushes.clear()  # they are about earlier reads
            if read != str(number).encode():
                self.assertEqual(client.next_push(), invalidation(HIGH))
        for number in range(100):
            client.run("GET", HIGH)
            client.heard()
            client.run("SET", HIGH, number)
            client.run("ECHO", "answered by the endpoint")
            self.assertEqual(client.pushes, [invalidation(HIGH)])

        def cut_feed():
            self.assertGreater(self.high.ask("CLIENT", "KILL", "TYPE", "pubsub"), 0)

        def stall():
            self.high.suspend()
            self.addCleanup(self.high.process.send_signal, signal.SIGCONT)

        def take_over():
            self.assertEqual(self.replica.ask("CLUSTER", "FAILOVER", "TAKEOVER"), "OK")
        for harm in (cut_feed, take_over, stall):
            self.await_feeds(self.proxy)
            writer.run("SET", LOW, "v")
            client.heard()
            client.run("GET", HIGH)
            harm()
            self.assertEqual(client.next_push(), ALL)


if __name__ == "__main__":
    unittest.main()
