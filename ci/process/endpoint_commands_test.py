"""The commands that an endpoint answers for the whole cluster."""

import threading
import unittest

import redis
from cluster import me, slot_of
from endpoints import EndpointCase, pipeline
from harness import HOST, info_fields, wait_for
from wire import ErrorReply, WireError, encode, parse

KEYS = [f"k:{n}" for n in range(600)]
TAGGED = [f"{{big}}:{n}" for n in range(400)]
EXACT = 2 ** 53


def pairs(keys):
    return [arg for key in keys for arg in (key, f"value of {key}")]


def names(keys):
    return sorted(key.decode() for key in keys)


class WholeCase(EndpointCase):
    def endpoint(self, **flags):
        server = self.member({"cluster-databases": "2", "endpoint-split-commands": "yes",
                              **{name.replace("_", "-"): value for name, value in flags.items()}})
        server.endpoint = self.ports[server.port][0]
        return server

    def scan(self, wires, *options, cursor=0, between=lambda cursor: None):
        """Each call goes to the next endpoint. Returns the keys and the number of calls."""
        keys, calls = [], 0
        while calls == 0 or cursor != 0:
            reply = wires[calls % len(wires)].run("SCAN", cursor, *options)
            self.assertIsInstance(reply, list)
            cursor, calls = int(reply[0]), calls + 1
            self.assertLess(cursor, EXACT)
            keys += reply[1]
            between(cursor)
        return names(keys), calls

    def fail_over(self, replica):
        # A repeated request would start the failover again.
        wait_for(lambda: replica.ask("CLUSTER", "FAILOVER") == "OK", "the replica accepts the request")
        wait_for(lambda: replica.ask("ROLE")[0] == b"master", "the replica leads")

    def assert_error(self, reply, text):
        self.assertIsInstance(reply, ErrorReply)
        self.assertRegex(str(reply), text)

    def check_all(self, prefix):
        for name in dir(self):
            if name.startswith(prefix):
                with self.subTest(name):
                    self.wires = [self.connect(server) for server in self.servers]
                    self.assertEqual(self.wires[-1].run("FLUSHALL"), "OK")
                    getattr(self, name)(self.wires[0], self.wires[-1])
                    for wire in self.wires:
                        wire.close()


class ThreeShards(WholeCase):
    """The checks share a cluster. Each gets a client of a primary's endpoint, and one of a node that is only an endpoint."""

    def test_a_cluster_at_rest(self):
        self.servers = [self.endpoint() for _ in range(4)] + [self.endpoint(cluster_witness="yes"), self.endpoint(endpoint_only="yes")]
        self.primaries = self.servers[:3]
        for at, server in enumerate(self.primaries):
            ranges = [slot for first in range(64 * at, 16384, 192) for slot in (first, first + 63)]
            self.assertEqual(server.ask("CLUSTER", "ADDSLOTSRANGE", *ranges), "OK")
        self.form([], [(self.servers[3], self.servers[0])], self.primaries + self.servers[4:])
        self.check_all("at_rest_")

    def at_rest_commands_are_split(self, near, far):
        self.assertEqual(far.run("MSET", *pairs(KEYS), KEYS[0], "last"), "OK")
        self.assertEqual(near.run("MGET", "none", *KEYS), [None, b"last"] + [f"value of {key}".encode() for key in KEYS[1:]])
        far.run("HELLO", 3)
        self.assertEqual(far.raw("MGET", "none", KEYS[0]), b"*2\r\n_\r\n$4\r\nlast\r\n")
        self.assertEqual(far.run("EXISTS", *KEYS[:9], KEYS[0], "none"), 10)
        self.assertEqual([near.run(name, *KEYS[:9]) for name in ("TOUCH", "DEL", "UNLINK")], [9, 9, 0])
        self.assert_error(far.run("MSET", "a", 1, "b"), "wrong number of arguments for 'mset'")
        self.assert_error(far.run("MSETNX", "a", 1, "b", 2), "^CROSSSLOT")
        replies = pipeline(far, ("SET", "a", 1), ("MSET", "a", 2, "b", 2), ("INCR", "b"), ("MGET", "a", "b"), ("DBSIZE",))
        self.assertEqual(replies, ["OK", "OK", 3, [b"2", b"3"], len(KEYS) - 7])
        for key in "xy":
            near.run("JSON.SET", key, "$", f'{{"n":"{key}"}}')
            near.run("TS.CREATE", f"t{key}")
        self.assertEqual(near.run("JSON.MGET", "x", "y", "z", "$.n"), [b'["x"]', b'["y"]', None])
        self.assertEqual(near.run("TS.MADD", "tx", 5, 1, "ty", 6, 1, "tx", 7, 1), [5, 6, 7])

    def at_rest_splitting_can_be_refused(self, near, _):
        self.servers[0].ask("CONFIG", "SET", "endpoint-split-commands", "no")
        self.assert_error(near.run("MGET", "a", "b"), "^CROSSSLOT")
        self.assertEqual(near.run("MGET", "{a}1", "{a}2"), [None, None])
        self.servers[0].ask("CONFIG", "SET", "endpoint-split-commands", "auto")
        self.assert_error(near.run("MSET", "a", 1, "b", 2), "^CROSSSLOT .* endpoint-split-commands yes$")
        for line in ("MSETNX a 1 b 2", "MSETEX 2 a 1 b 2", "JSON.MSET a $ 1 b $ 2"):
            self.assert_error(near.run(*line.split()), "^CROSSSLOT .* same slot$")
        self.assertEqual(pipeline(near, ("MSET", "{a}1", 1, "{a}2", 2), ("MGET", "{a}1", "b"), ("DEL", "{a}2", "b"), ("DBSIZE",)),
                         ["OK", [b"1", None], 1, 1])
        self.servers[0].ask("CONFIG", "SET", "endpoint-split-commands", "yes")

    def at_rest_rights_are_checked_before_any_part(self, near, far):
        self.assertEqual(near.run("ACL", "SETUSER", "few", "on", ">secret", "~k:*", "+@read", "+mset"), "OK")
        wait_for(lambda: far.run("AUTH", "few", "secret") == "OK", "the user is known")
        self.assert_error(far.run("MSET", *pairs(KEYS[:20]), "other", 1), "^NOPERM")
        self.assert_error(far.run("FLUSHALL"), "^NOPERM")
        self.assertEqual(far.run("DBSIZE"), 0)
        self.assertIn(b"other", near.run("ACL", "LOG", 2)[1])
        with self.servers[0].wire() as direct:
            direct.run("AUTH", "few", "secret")
            self.assert_error(direct.run("SLOTS._READ", "", "KEYS", "*"), "^NOPERM")

    def at_rest_the_keyspace_is_one(self, near, far):
        self.assertIsNone(far.run("RANDOMKEY"))
        near.run("MSET", *pairs(KEYS))
        near.run("EXPIRE", KEYS[1], 1000)
        far.run("SELECT", 1)
        far.run("MSET", "a", 1, "b", 2)
        self.assertEqual([wire.run("DBSIZE") for wire in self.wires], [len(KEYS)] * 5 + [2])
        self.assertEqual(names(near.run("KEYS", "k:1?")), KEYS[10:20])
        self.assertEqual(len({slot_of(near.run("RANDOMKEY").decode()) // 64 % 3 for _ in range(60)}), 3)
        fields = info_fields(far.run("INFO"))
        self.assertRegex(fields["db0"], f"^keys={len(KEYS)},expires=1,")
        self.assertRegex(fields["db1"], "^keys=2,expires=0,")
        self.assertEqual(int(fields["used_memory_startup"]), sum(int(s.info("memory")["used_memory_startup"]) for s in self.primaries))
        self.assert_error(far.run("FLUSHDB", "soon"), "syntax")
        self.assertEqual([far.run("FLUSHDB", "ASYNC"), far.run("DBSIZE"), near.run("DBSIZE")], ["OK", 0, len(KEYS)])
        self.assertEqual(self.wires[3].run("FLUSHALL"), "OK")
        self.assertEqual([server.ask("DBSIZE") for server in self.primaries], [0, 0, 0])
        wait_for(lambda: self.servers[3].ask("DBSIZE") == 0, "the replica is flushed")

    def at_rest_scan_goes_on_at_any_endpoint(self, near, far):
        self.assertEqual(self.scan([far]), ([], 1))
        near.run("MSET", "a", 1, "b", 2, "c", 3)
        self.assertEqual(self.scan([far]), (["a", "b", "c"], 1))
        near.run("MSET", *pairs(KEYS + TAGGED))
        near.run("SADD", "set", 1)
        keys, calls = self.scan(self.wires, "COUNT", 25)
        self.assertEqual(keys, sorted(KEYS + TAGGED + ["a", "b", "c", "set"]))
        self.assertIn(calls, range(25, 45))
        self.assertEqual(self.scan(self.wires, "MATCH", "k:1?", "COUNT", 5000), (KEYS[10:20], 1))
        self.assertEqual(self.scan(self.wires, "TYPE", "set", "COUNT", 100)[0], ["set"])
        self.assert_error(far.run("SCAN", EXACT), "invalid cursor")
        self.assert_error(far.run("SCAN", 0, "COUNT", 0), "syntax")

    def at_rest_a_transaction_or_script_is_never_partial(self, near, far):
        near.run("MSET", *pairs(KEYS))
        for args in (["DBSIZE"], ["KEYS", "*"], ["SCAN", 0], ["FLUSHALL"], ["RANDOMKEY"], ["INFO"], ["CLUSTER", "MYID"], ["LASTSAVE"]):
            for wire in (near, far):
                wire.run("MULTI")
                self.assert_error(wire.run(*args), "not available in a transaction or script")
                self.assert_error(wire.run("EXEC"), "^EXECABORT")
                self.assert_error(wire.run("EVAL", "return redis.call(unpack(ARGV))", 1, "a", *args), "not available in a transaction")
        far.run("MULTI")
        self.assertIn("CROSSSLOT", str([far.run("MSET", "a", 1, "b", 2), far.run("EXEC")]))
        self.assert_error(far.run("EVAL", "return redis.call('MGET', 'a', 'b')", 1, "a"), "same slot")
        self.assertEqual(far.run("DBSIZE"), len(KEYS))

    def at_rest_commands_about_a_node_are_refused(self, _, far):
        for line in ("SHUTDOWN", "REPLICAOF no one", "CLUSTER RESET", "SWAPDB 0 1", "MONITOR", "MEMORY STATS", "SLOTS._FLUSH x FLUSHALL"):
            self.assert_error(far.run(*line.split()), "not available at an endpoint")

    def at_rest_clients_see_one_node(self, _, far):
        ids = set()
        for server, wire in zip(self.servers, self.wires):
            [[first, last, [host, port, node, _]]] = wire.run("CLUSTER", "SLOTS")
            self.assertEqual((first, last, host, port), (0, 16383, HOST.encode(), server.endpoint))
            ids |= {node, wire.run("CLUSTER", "MYID"), wire.run("CLUSTER", "NODES").split()[0], wire.run("CLUSTER", "SHARDS")[0][3][0][1]}
            self.assertEqual(wire.run("ROLE"), [b"master", 0, []])
            hello, fields = wire.run("HELLO", 3), info_fields(wire.run("INFO"))
            self.assertEqual((hello[b"mode"], hello[b"role"], fields["role"], fields["loading"]), (b"standalone", b"master", "master", "0"))
            self.assertEqual(int(fields["tcp_port"]), server.endpoint)
            self.assertEqual([wire.run("READONLY"), wire.run("ASKING")], ["OK", "OK"])
        self.assertEqual(len(ids), 1)
        with redis.RedisCluster(HOST, self.servers[-1].endpoint) as client:
            client.mset_nonatomic(dict.fromkeys(KEYS[:30], 1))
            self.assertEqual((len(client.get_nodes()), client.dbsize(), len(list(client.scan_iter()))), (1, 30, 30))
        self.assertEqual(far.run("CLUSTER", "GETKEYSINSLOT", slot_of(KEYS[0]), 5), [KEYS[0].encode()])
        self.servers[-1].ask("CONFIG", "SET", "endpoint-announce-host", "cache.example", "endpoint-announce-port", 6380)
        self.assertEqual(far.run("CLUSTER", "SLOTS")[0][2][:2], [b"cache.example", 6380])

    def at_rest_clients_are_found_from_any_endpoint(self, near, far):
        ids = [wire.run("CLIENT", "ID") for wire in self.wires]
        self.assertEqual(len(set(ids)), len(ids))
        self.assertLess(max(ids), EXACT)
        far.run("MSET", *pairs(KEYS[:9]))

        def listed(*options):
            return sorted(int(line.split()[0][3:]) for line in near.run("CLIENT", "LIST", *options).decode().splitlines())
        wait_for(lambda: listed() == sorted(ids), "each client is listed once")
        self.assertEqual(listed("ID", ids[2]), [ids[2]])
        far.send(encode(["BLPOP", "queue", 0]))
        wait_for(lambda: near.run("CLIENT", "UNBLOCK", ids[-1], "ERROR") == 1, "the client is blocked")
        self.assert_error(parse(far.read_raw()), "^UNBLOCKED")
        self.assertEqual(near.run("CLIENT", "UNBLOCK", 7), 0)
        self.assertEqual(near.run("CLIENT", "KILL", "ID", ids[2]), 1)
        self.assertEqual(near.run("CLIENT", "KILL", f"{HOST}:{self.wires[1].socket.getsockname()[1]}"), "OK")
        self.assert_error(near.run("CLIENT", "KILL", f"{HOST}:1"), "No such client")
        self.assert_error(near.run("CLIENT", "KILL", "TYPE", "none"), "^ERR Unknown client type 'none'$")
        with self.servers[1].wire() as direct:
            wait_for(lambda: not set(ids[1:3]) & set(listed()), "two clients are gone")
            wait_for(lambda: listed() == sorted(ids[:1] + ids[3:]), "exactly the other clients are left")
            self.assertEqual(far.run("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "no"), len(ids) - 2)
            self.assertEqual(direct.run("PING"), "PONG")
        for wire in self.wires:
            self.assertRaises((WireError, OSError), wire.run, "PING")

    def at_rest_logs_are_merged(self, _, far):
        self.assertEqual(far.run("SLOWLOG", "RESET"), "OK")
        for server in self.primaries:
            with server.wire() as direct:
                direct.run("CONFIG", "SET", "slowlog-log-slower-than", 0)
                direct.run("ECHO", "slow")
                direct.run("CONFIG", "SET", "slowlog-log-slower-than", -1)
        self.assertGreaterEqual(far.run("SLOWLOG", "LEN"), 3)
        self.assertEqual(sum(entry[3][0] == b"ECHO" for entry in far.run("SLOWLOG", "GET", -1)), 3)
        self.assertEqual(len(far.run("SLOWLOG", "GET", 2)), 2)
        self.assert_error(far.run("SCRIPT", "KILL"), "^NOTBUSY")
        self.assertEqual(far.run("LASTSAVE"), min(server.ask("LASTSAVE") for server in self.primaries))

    def at_rest_a_flush_drops_indexes(self, near, far):
        far.run("SELECT", 1)
        for flush, left in (("FLUSHDB", [b"kept"]), ("FLUSHALL", [])):
            self.assertEqual(near.run("FT.CREATE", "dropped", "SCHEMA", "n", "NUMERIC"), "OK")
            far.run("FT.CREATE", "kept", "SCHEMA", "n", "NUMERIC")
            self.assertEqual([near.run(flush), near.run("FT._LIST"), names(far.run("FT._LIST"))], ["OK", [], names(left)])
        self.assertIn(b" db=0 ", near.run("CLIENT", "INFO"))

    def at_rest_search_and_series_work_at_every_node(self, near, _):
        for n in range(30):
            near.run("HSET", f"d:{n}", "n", n)
            near.run("TS.ADD", f"s:{n}", 1, n, "LABELS", "kind", "x")
        for at, wire in enumerate(self.wires):
            other = self.wires[at - 1]
            self.assertEqual(wire.run("FT.CREATE", f"i{at}", "PREFIX", 1, "d:", "SCHEMA", "n", "NUMERIC"), "OK")
            wait_for(lambda w=other, name=f"i{at}": w.run("FT.SEARCH", name, "*", "LIMIT", 0, 0) == [30], "all documents are found")
            batch, cursor = wire.run("FT.AGGREGATE", f"i{at}", "*", "LOAD", 1, "@n", "WITHCURSOR", "COUNT", 4)
            rows = batch[1:]
            while cursor != 0:
                self.assertLess(cursor, EXACT)
                batch, cursor = self.wires[len(rows) // 4 % len(self.wires)].run("FT.CURSOR", "READ", f"i{at}", cursor)
                rows += batch[1:]
            self.assertEqual(sorted(int(row[1]) for row in rows), list(range(30)))
            self.assert_error(other.run("FT.CURSOR", "READ", f"i{at}", 12345), "Cursor not found")
            self.assertEqual(other.run("FT.DROPINDEX", f"i{at}"), "OK")
            self.assertEqual(len(wire.run("TS.MRANGE", "-", "+", "FILTER", "kind=x")), 30)


class MovesAndFailures(WholeCase):
    def test_keys_count_once_and_none_is_missed(self):
        flags = {"endpoint_timeout": "20000", "cluster_require_full_coverage": "no"}
        self.servers = source, target, replica = [self.endpoint(**flags) for _ in range(3)]
        self.form([source, target], [(replica, target)])
        self.wires = [self.connect(server) for server in self.servers]
        self.assertLess(slot_of("big"), 8192)
        self.wires[0].run("MSET", *pairs(KEYS + TAGGED))
        self.move_key_by_key(source, target)
        self.scan_across_a_failover(replica)
        self.move_whole_slots(source, replica)
        self.flush_an_open_slot(replica, source)
        self.lose_a_shard(source, self.wires[2])

    def open_slot(self, source, target):
        self.assertEqual(target.ask("CLUSTER", "SETSLOT", slot_of("big"), "IMPORTING", me(source).id), "OK")
        self.assertEqual(source.ask("CLUSTER", "SETSLOT", slot_of("big"), "MIGRATING", me(target).id), "OK")

    def assert_all_keys_while(self, work):
        worker = threading.Thread(target=work)
        worker.start()
        self.addCleanup(worker.join)
        rounds = 0
        while rounds < 3 or worker.is_alive():
            wire, rounds = self.wires[rounds % 3], rounds + 1
            self.assertEqual(wire.run("DBSIZE"), len(KEYS + TAGGED))
            self.assertEqual(names(wire.run("KEYS", "*")), sorted(KEYS + TAGGED))
            self.assertEqual(set(self.scan(self.wires, "COUNT", 150)[0]), set(KEYS + TAGGED))

    def move_key_by_key(self, source, target):
        def move(keys):
            with source.wire() as wire:
                for key in keys:
                    wire.run("MIGRATE", HOST, target.port, key, 0, 10000)
        self.open_slot(source, target)
        self.assert_all_keys_while(lambda: move(TAGGED[:200]))
        self.assertEqual(target.ask("CLUSTER", "COUNTKEYSINSLOT", slot_of("big")), 200)
        self.assertEqual(self.scan(self.wires, "COUNT", 20)[0], sorted(KEYS + TAGGED))
        self.assertRegex(info_fields(self.wires[0].run("INFO", "keyspace"))["db0"], f"^keys={len(KEYS + TAGGED)},")

        def finish_inside_the_slot(cursor):
            if cursor % 16384 == slot_of("big") and cursor > 16384 and rest:
                move(rest)
                rest.clear()
                for server in (target, source):
                    server.ask("CLUSTER", "SETSLOT", slot_of("big"), "NODE", me(target).id)
        rest = TAGGED[200:]
        self.assertEqual(set(self.scan(self.wires, "COUNT", 50, between=finish_inside_the_slot)[0]), set(KEYS + TAGGED))
        self.assertEqual(rest, [])
        self.await_agreement(self.servers)

    def scan_across_a_failover(self, replica):
        inside = []

        def fail_over_inside_the_slot(cursor):
            if cursor % 16384 == slot_of("big") and cursor > 16384:
                inside.append(cursor)
                if len(inside) == 3:
                    self.fail_over(replica)
        self.assertEqual(set(self.scan(self.wires, "COUNT", 50, between=fail_over_inside_the_slot)[0]), set(KEYS + TAGGED))
        self.assertGreater(len(inside), 3)
        self.await_agreement(self.servers)
        self.await_replicas(self.servers)

    def move_whole_slots(self, source, target):
        def move():
            source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 1000, 5000, "NODE", me(target).id)
            wait_for(lambda: "1000-5000" in me(target).slots, "the slots have moved")
        self.assert_all_keys_while(move)
        self.assertIn("1000-5000", me(target).slots)
        self.await_agreement(self.servers)

    def flush_an_open_slot(self, source, target):
        self.open_slot(source, target)
        self.assertEqual(source.ask("MIGRATE", HOST, target.port, "", 0, 10000, "KEYS", *TAGGED[:50]), "OK")
        self.assertEqual(self.wires[1].run("FLUSHALL"), "OK")
        wait_for(lambda: [server.ask("DBSIZE") for server in self.servers] == [0, 0, 0], "all nodes are empty")

    def lose_a_shard(self, lost, wire):
        self.assertEqual(wire.run("MSET", *pairs(KEYS[:50])), "OK")
        kept = self.servers[2].ask("DBSIZE")
        self.servers[2].ask("CONFIG", "SET", "endpoint-timeout", 200)
        lost.kill()
        wait_for(lambda: isinstance(wire.run("DBSIZE"), ErrorReply), "the link is lost")
        for args in (["DBSIZE"], ["KEYS", "*"], ["SCAN", 0], ["RANDOMKEY"], ["FLUSHALL"], ["INFO", "keyspace"]):
            self.assert_error(wire.run(*args), "^CLUSTERDOWN")
        fields = info_fields(wire.run("INFO"))
        self.assertEqual(("totals_missing" in fields, "used_memory" in fields, fields["role"]), (True, False, "master"))
        self.assertEqual(self.servers[2].ask("DBSIZE"), kept)
        for server in self.servers[1:]:  # without a quorum, a planned stop would wait for a failover
            server.kill()


class SingleShard(WholeCase):
    def test_it_is_one_server_in_transactions_too(self):
        primary, replica = servers = [self.endpoint(cluster_single_shard="yes", endpoint_split_commands="auto") for _ in range(2)]
        self.form([primary], [(replica, primary)])
        wires = [self.connect(server) for server in servers]
        wire = wires[1]
        wire.run("MSET", *pairs(KEYS))
        self.assertEqual(self.scan(wires, "COUNT", 50)[0], sorted(KEYS))
        for args in (["MULTI"], ["DBSIZE"], ["SCAN", 0, "COUNT", 300]):
            wire.run(*args)
        size, [cursor, first] = wire.run("EXEC")
        self.assertEqual(size, len(KEYS))
        self.assertEqual(sorted(names(first) + self.scan(wires, cursor=int(cursor))[0]), sorted(KEYS))
        self.assertEqual(wire.run("EVAL", "return #redis.call('KEYS', '*')", 0), len(KEYS))
        self.fail_over(replica)
        self.assertEqual(set(names(first) + self.scan(wires, "COUNT", 50, cursor=int(cursor))[0]), set(KEYS))
        self.assertEqual([wires[0].run("SWAPDB", 0, 1), wire.run("DBSIZE")], ["OK", 0])
        self.assertRegex(info_fields(wires[0].run("INFO"))["db1"], f"^keys={len(KEYS)},")


if __name__ == "__main__":
    unittest.main()
