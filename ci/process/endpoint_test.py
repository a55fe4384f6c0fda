"""Commands with keys through an endpoint: forwarding, slot moves, failovers, rights and limits."""

import os
import signal
import threading
import unittest

from certificates import Certificates
from cluster import me, slot_of
from endpoints import HIGH, LOW, EndpointCase, count, pipeline
from harness import HOST, Server, free_port, wait_for
from wire import ErrorReply, encode, parse

OLDER = "redis-server"


def code(reply):
    return str(reply).split()[0] if isinstance(reply, ErrorReply) else reply


def await_blocked(server, clients):
    wait_for(lambda: count(server, "blocked_clients") == clients, f"{clients} blocked clients")


def open_slot(tag, source, target):
    assert target.ask("CLUSTER", "SETSLOT", slot_of(tag), "IMPORTING", me(source).id) == "OK"
    assert source.ask("CLUSTER", "SETSLOT", slot_of(tag), "MIGRATING", me(target).id) == "OK"


def move_keys(source, target, *keys):
    assert source.ask("MIGRATE", HOST, target.port, "", 0, 5000, "KEYS", *keys) in ("OK", "NOKEY")


def close_slot(tag, source, target):
    while keys := source.ask("CLUSTER", "GETKEYSINSLOT", slot_of(tag), 100):
        move_keys(source, target, *keys)
    for server in (target, source):
        assert server.ask("CLUSTER", "SETSLOT", slot_of(tag), "NODE", me(target).id) == "OK"


class Counter(threading.Thread):
    """Counts in pipelines, transactions and scripts. Any error, repeat or change of order shows in the replies."""

    def __init__(self, wire, name):
        super().__init__()
        self.wire, self.keys = wire, [f"{tag}{name}{i}" for tag in (LOW, HIGH) for i in range(2)]
        self.rounds, self.fault, self.halt = 0, None, threading.Event()
        self.start()

    def run(self):
        while not self.halt.is_set() and self.fault is None:
            n, keys = 4 * self.rounds, self.keys
            commands = [("INCR", key) for key in keys * 2] + [("EVAL", "return redis.call('incr', KEYS[1])", 1, key) for key in keys]
            expected = [n + i for i in (1, 2, 3) for _ in keys]
            for key in keys:
                commands += [("MULTI",), ("INCR", key), ("EXEC",), ("GET", key)]
                expected += ["OK", "QUEUED", [n + 4], b"%d" % (n + 4)]
            try:
                replies = pipeline(self.wire, *commands)
            except Exception as error:
                replies = error
            self.fault = None if replies == expected else (replies, expected)
            self.rounds += 1

    def goes_on(self):
        before = self.rounds
        wait_for(lambda: self.fault or self.rounds > before + 1, "the counter goes on")
        assert self.fault is None, self.fault

    def stop(self):
        self.halt.set()
        self.join()


class Forwarding(EndpointCase):
    def counters(self, *servers):
        counters = [Counter(self.connect(server), f"count{i}:") for i, server in enumerate(servers)]
        for counter in counters:
            self.addCleanup(counter.stop)
        return counters

    def test_commands(self):
        self.near, self.far = self.member({"cluster-databases": "4"}), self.member({"cluster-databases": "4"})
        self.form([self.near, self.far])
        for name in sorted(name for name in dir(self) if name.startswith("check_")):
            for tag in (LOW, HIGH):
                with self.subTest(name, tag=tag), self.connect(self.near) as wire, self.connect(self.near) as other:
                    self.owner = self.near if tag == LOW else self.far
                    getattr(self, name)(wire, other, tag + name)

    def check_pipelines_keep_their_order(self, wire, _, key):
        keys = [f"{i % 7}{key[3:]}{key[1]}" for i in range(700)]
        self.assertEqual(pipeline(wire, *[("INCR", one) for one in keys]), [i // 7 + 1 for i in range(700)])
        replies = pipeline(wire, ("SET", key, "1"), ("NOSUCH",), ("GET",), ("PING",), ("LPOP", key), ("RENAME", LOW, HIGH), ("GET", key))
        self.assertEqual([code(reply) for reply in replies], ["OK", "ERR", "ERR", "PONG", "WRONGTYPE", "CROSSSLOT", b"1"])
        self.assertEqual(self.owner.ask("GET", key), b"1")

    def check_long_values(self, wire, _, key):
        value = os.urandom(2_500_000)
        self.assertEqual(pipeline(wire, ("SET", key, value), ("STRLEN", key), ("GET", key)), ["OK", len(value), value])

    def check_the_session_follows(self, wire, _, key):
        wire.run("HSET", key, "f", "v")
        replies = pipeline(wire, ("HGETALL", key), ("HELLO", "3"), ("HGETALL", key), ("SELECT", 2), ("EXISTS", key), ("RESET",), ("HGETALL", key))
        self.assertEqual([replies[i] for i in (0, 2, 4, 6)], [[b"f", b"v"], {b"f": b"v"}, 0, [b"f", b"v"]])
        self.assertEqual(pipeline(wire, ("MULTI",), ("SELECT", 1), ("SET", key, "one"), ("EXEC",), ("GET", key))[3:], [["OK", "OK"], b"one"])
        wire.send(b"".join(map(encode, [("CLIENT", "REPLY", "SKIP"), ("APPEND", key, "1"), ("CLIENT", "REPLY", "OFF"), ("APPEND", key, "2")])))
        self.assertEqual(pipeline(wire, ("CLIENT", "REPLY", "ON"), ("GET", key)), ["OK", b"one12"])

    def check_transactions(self, wire, other, key):
        increment = (("MULTI",), ("INCR", key), ("EXEC",))
        self.assertEqual(pipeline(wire, ("WATCH", key), *increment)[-1], [1])
        for end, reply in (((), None), ((("UNWATCH",),), [6]), ((("MULTI",), ("DISCARD",)), [6])):
            pipeline(wire, ("WATCH", key), *end)
            other.run("SET", key, 5)
            self.assertEqual(pipeline(wire, *increment)[-1], reply)
        for spoiler, error in ((("INCR", "elsewhere"), "CROSSSLOT"), (("INCR",), "EXECABORT"), (("CLIENT", "SETNAME", "x"), "EXECABORT")):
            self.assertEqual(code(pipeline(wire, ("MULTI",), ("INCR", key), spoiler, ("EXEC",))[-1]), error)
        self.assertEqual(wire.run("GET", key), b"6")
        self.assertEqual(count(self.owner, "total_watched_keys"), 0)

    def check_a_blocked_client_delays_no_other(self, wire, other, key):
        wire.send(encode(("PING",)) + encode(("BLPOP", key, 0)))
        self.assertEqual(wire.read_raw(), b"+PONG\r\n")
        await_blocked(self.owner, 1)
        self.assertEqual(other.run("RPUSH", key, "x"), 1)
        self.assertEqual(parse(wire.read_raw()), [key.encode(), b"x"])
        self.assertIsNone(wire.run("BLPOP", key, 0.01))
        client = wire.run("CLIENT", "ID")
        wire.send(encode(("BLPOP", key, 0)))
        await_blocked(self.owner, 1)
        self.assertEqual(other.run("CLIENT", "UNBLOCK", client, "ERROR"), 1)
        self.assertEqual(code(parse(wire.read_raw())), "UNBLOCKED")
        wire.send(encode(("BLPOP", key, 0)))
        await_blocked(self.owner, 1)
        wire.close()
        await_blocked(self.owner, 0)
        self.assertEqual(pipeline(other, ("RPUSH", key, "kept"), ("LLEN", key)), [1, 1])

    def check_the_error_of_a_script_is_no_redirect(self, wire, _, key):
        script = "redis.call('incr', KEYS[1]) return redis.error_reply('TRYAGAIN later')"
        self.assertEqual(pipeline(wire, ("EVAL", script, 1, key), ("GET", key)), [ErrorReply("TRYAGAIN later"), b"1"])

    def check_the_owner_sees_the_client(self, wire, other, key):
        self.assertEqual(other.run("ACL", "SETUSER", "ann", "reset", "on", ">secret", "+@all", f"~{key}"), "OK")
        address = "%s:%d" % wire.socket.getsockname()
        with self.owner.wire() as monitor:
            monitor.run("MONITOR")
            wire.run("STRLEN", key)
            self.assertIn(f'{address}] "STRLEN"', parse(monitor.read_raw()))
        wire.run("AUTH", "ann", "secret")
        self.assertEqual(code(wire.run("GET", key + "2")), "NOPERM")
        self.assertIsInstance(wire.run("EVAL", "return redis.call('set', KEYS[1] .. '2', 1)", 1, key), ErrorReply)
        self.assertEqual(other.run("EXISTS", key + "2"), 0)
        entry = self.owner.ask("ACL", "LOG", 1)[0]
        self.assertIn(b"ann", entry)
        self.assertIn(address.encode(), entry[entry.index(b"client-info") + 1])

    def check_a_command_counts_once(self, wire, _, key):
        for server in (self.near, self.far):
            server.ask("CONFIG", "RESETSTAT")
        wire.run("SCARD", key)
        self.assertEqual([s for s in (self.near, self.far) if "cmdstat_scard" in s.info("commandstats")], [self.owner])

    def check_a_slow_reader_ends_alone(self, wire, other, key):
        other.run("SET", key, "x" * 500_000)
        self.near.ask("CONFIG", "SET", "client-output-buffer-limit", "normal 4mb 0 0")
        closed = count(self.near, "client_output_buffer_limit_disconnections")
        wire.send(encode(("GET", key)) * 60)
        wait_for(lambda: other.run("STRLEN", key) == 500_000 and count(self.near, "client_output_buffer_limit_disconnections") > closed,
                 "the slow reader is closed")
        self.near.ask("CONFIG", "SET", "client-output-buffer-limit", "normal 0 0 0")
        self.assertEqual(count(self.near, "endpoint_lost_links"), 0)

    def check_held_replies_count_for_maxmemory_clients(self, wire, other, key):
        self.owner.ask("SETRANGE", key, 8_000_000, "x")
        self.near.ask("CONFIG", "SET", "maxmemory-clients", "4mb")
        evicted = count(self.near, "evicted_clients")
        wire.send(encode(("GET", key)) * 4)
        wait_for(lambda: count(self.near, "evicted_clients") > evicted, "the client is evicted")
        self.near.ask("CONFIG", "SET", "maxmemory-clients", 0)
        self.assertEqual(other.run("STRLEN", key), 8_000_001)

    def check_clients_share_links(self, _wire, _other, key):
        wires = [self.connect(self.near) for _ in range(50)]
        self.assertEqual([wire.run("INCR", key) for wire in wires], list(range(1, 51)))
        self.assertLessEqual(count(self.far, "endpoint_incoming_links"), self.near.threads)
        self.assertLess(count(self.far, "connected_clients"), 15)
        for wire in wires:
            wire.close()

    def test_exec_names_the_error_that_the_owner_gave(self):
        owner, other = self.member({"maxmemory": "1"}), self.member()
        self.form([owner, other])
        replies = pipeline(self.connect(other), ("MULTI",), ("SET", LOW, 1), ("EXEC",))
        self.assertIn("EXECABORT Transaction discarded because of: OOM", str(replies[-1]))

    def test_slot_moves_are_invisible(self):
        first, second, proxy = self.member(), self.member(), self.member({"endpoint-only": "yes"})
        self.form([first, second], others=[proxy])
        counters = self.counters(first, second, proxy)
        popper, reader, watcher = self.connect(second), self.connect(proxy), self.connect(proxy)
        watcher.run("XADD", LOW + "stream", "1-1", "f", "old")
        popper.send(encode(("BLPOP", LOW + "list", 0)))
        reader.send(encode(("XREAD", "BLOCK", 0, "STREAMS", LOW + "stream", "$")))
        await_blocked(first, 2)
        watcher.run("WATCH", LOW + "stream")
        for counter in counters:
            counter.goes_on()
        open_slot(LOW, first, second)
        self.connect(proxy).run("RPUSH", LOW + "list", "early")
        self.assertEqual(parse(popper.read_raw())[1], b"early")
        popper.send(encode(("BLPOP", LOW + "list", 0)))
        move_keys(first, second, *(counter.keys[0] for counter in counters))
        for counter in counters:
            counter.goes_on()
        close_slot(LOW, first, second)
        self.assertEqual(second.ask("XADD", LOW + "stream", "2-1", "f", "new"), b"2-1")
        self.assertIsNone(pipeline(watcher, ("MULTI",), ("DEL", LOW + "stream"), ("EXEC",))[-1])
        watcher.run("RPUSH", LOW + "list", "x")
        self.assertEqual(parse(popper.read_raw())[1], b"x")
        self.assertEqual(parse(reader.read_raw())[0][1], [[b"2-1", [b"f", b"new"]]])
        self.assertEqual(second.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot_of(HIGH), slot_of(HIGH), "NODE", me(first).id), "OK")
        wait_for(lambda: str(slot_of(HIGH)) in me(first).slots, "the slot has moved in one piece")
        for counter in counters:
            counter.goes_on()

    def test_replicas_failovers_and_crashes(self):
        here, there = {"availability-zone": "here"}, {"availability-zone": "there"}
        home, primary, near, far = self.member(here), self.member(there), self.member(here), self.member(there)
        self.form([home, primary], [(near, primary), (far, primary)], [self.member({"cluster-witness": "yes"})])
        wire, reader = self.connect(home), self.connect(home, reads=True)
        self.assertEqual(pipeline(reader, ("SET", HIGH, "v"), ("WAIT", 2, 0)), ["OK", 2])
        wait_for(lambda: reader.run("GET", HIGH) == b"v" and "cmdstat_get" in near.info("commandstats"), "the own zone's replica serves")
        far.ask("CONFIG", "RESETSTAT")
        self.assertEqual([self.connect(home, reads=True).run("GET", HIGH) for _ in range(4)], [b"v"] * 4)
        self.assertNotIn("cmdstat_get", far.info("commandstats"))
        self.assertEqual(pipeline(reader, ("SET", LOW, "v"), ("WAIT", 1, 20)), ["OK", 0])  # that shard has no replica

        counters = self.counters(home, primary, near)
        waiter, loser = self.connect(home), self.connect(home)
        self.assertEqual(waiter.run("SET", HIGH, "before the failover"), "OK")
        wire.send(encode(("BLPOP", HIGH + "list", 0)))
        await_blocked(primary, 1)
        self.assertEqual(near.ask("CLUSTER", "FAILOVER"), "OK")
        wait_for(lambda: me(near).is_primary() and not me(primary).is_primary(), "the planned failover")
        for counter in counters:
            counter.goes_on()
            counter.stop()
        self.assertEqual(pipeline(reader, ("RPUSH", HIGH + "list", "x"))[0], 1)
        self.assertEqual(parse(wire.read_raw())[1], b"x")
        self.assertEqual(pipeline(wire, ("INCR", HIGH + "n"), ("WAIT", 2, 0)), [1, 2])
        self.assertEqual(waiter.run("WAIT", 2, 0), 2)
        self.assertEqual(loser.run("SET", HIGH, "before the crash"), "OK")

        sent = count(home, "endpoint_forwarded_commands")
        near.suspend()
        getter = self.connect(home)
        wire.send(encode(("INCR", HIGH + "n")))
        getter.send(encode(("GET", HIGH + "n")))
        wait_for(lambda: count(home, "endpoint_forwarded_commands") >= sent + 2, "both are sent")
        near.kill()
        self.assertEqual(code(parse(wire.read_raw())), "UNCOMMITTED")
        self.assertEqual(wire.run("INCR", HIGH + "n"), 2)
        self.assertIn(parse(getter.read_raw()), (b"1", b"2"))
        self.assertEqual(pipeline(loser, ("WAIT", 1, 0), ("WAIT", 1, 0), ("SET", HIGH, "again"), ("WAIT", 1, 0)), [0, 0, "OK", 1])

    def test_a_reply_that_waits_for_its_commit_holds_up_no_other(self):
        flags = {"target-sync-replicas": "1", "min-sync-replicas": "1"}
        primary, replica, proxy = self.member(flags), self.member(flags), self.member({**flags, "endpoint-only": "yes"}, threads=1)
        self.form([primary], [(replica, primary)], [proxy, self.member({**flags, "cluster-witness": "yes"})])
        writer, reader = self.connect(proxy), self.connect(proxy)
        self.assertEqual(reader.run("SET", LOW, "committed"), "OK")
        changes = count(primary, "rdb_changes_since_last_save")
        replica.suspend()
        self.addCleanup(replica.process.send_signal, signal.SIGCONT)
        writer.send(encode(("SET", HIGH, "held")))
        wait_for(lambda: count(primary, "rdb_changes_since_last_save") > changes, "the write has run")
        self.assertEqual(reader.run("GET", LOW), b"committed")
        self.assertEqual(code(parse(writer.read_raw())), "UNCOMMITTED")
        self.assertEqual(count(proxy, "endpoint_unknown_outcomes"), 0)

    def test_tls_a_secret_and_a_bounded_wait(self):
        certificates = Certificates(self.path("certificates"))
        certificates.make("node")
        flags = {**certificates.flags("node", 0), "endpoint-tls": "yes", "cluster-secret": "sixteen bytes or more"}
        near, far = self.member(flags), self.member(flags)
        self.form([near, far])
        wire = self.connect(near, tls=certificates.client("node"))
        self.assertEqual(pipeline(wire, ("SET", HIGH, "v"), ("GET", HIGH)), ["OK", b"v"])
        near.ask("CONFIG", "SET", "endpoint-timeout", 200)
        far.kill()
        wait_for(lambda: count(near, "endpoint_lost_links") > 0, "the link is lost")
        self.assertEqual([code(reply) for reply in pipeline(wire, *[("INCR", HIGH)] * 500)], ["CLUSTERDOWN"] * 500)

    def test_an_older_node_as_owner(self):
        new, old = self.member(), self.node(path=OLDER)
        self.form([new, old])
        counter, = self.counters(new)
        counter.goes_on()
        counter.stop()
        wire = self.connect(new)
        self.assertEqual(pipeline(wire, ("HSET", HIGH, "f", "v"), ("HELLO", "3"), ("HGETALL", HIGH))[2], {b"f": b"v"})
        open_slot(HIGH, old, new)
        self.assertEqual(pipeline(wire, ("INCR", HIGH + "n"), ("MULTI",), ("INCR", HIGH + "n"), ("EXEC",)), [1, "OK", "QUEUED", [2]])
        new.ask("ACL", "SETUSER", "ann", "on", ">secret", "+@all", f"~{HIGH}")
        wire.run("AUTH", "ann", "secret")
        self.assertEqual([code(reply) for reply in pipeline(wire, ("HLEN", HIGH), ("EVAL", "return 1", 1, HIGH))], [1, "NOPERM"])

    def test_a_port_needs_a_cluster_and_a_number_of_its_own(self):
        with Server() as plain:
            self.assertIn("cluster-enabled", str(plain.ask("CONFIG", "SET", "endpoint-port", free_port())))
        server = self.node()
        self.assertIn("ports of their own", str(server.ask("CONFIG", "SET", "endpoint-port", server.port)))
        self.ports[server.port] = (free_port(), 0)
        self.assertEqual(server.ask("CONFIG", "SET", "endpoint-port", self.ports[server.port][0]), "OK")
        self.assertEqual(self.connect(server).run("PING"), "PONG")


if __name__ == "__main__":
    unittest.main()
