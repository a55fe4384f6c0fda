"""While a slot moves key by key, each key exists on one node, and clients that watch, cache or wait for a key notice writes on both."""

import signal
import unittest

from cluster import me, nodes_of, slot_of
from endpoints import LOW, EndpointCase, count, pipeline
from harness import HOST, wait_for
from link import Link
from wire import ErrorReply, encode, parse

SLOT = slot_of(LOW)
MOVED, STAYS, NEW, OTHER = (LOW + name for name in ("moved", "stays", "new", "other"))


def code(reply):
    return str(reply).split()[0] if isinstance(reply, ErrorReply) else reply


def read(wire, replies):
    return [parse(wire.read_raw()) for _ in range(replies)]


class OpenSlotCase(EndpointCase):
    def shards(self, flags=None, replicas=0):
        """Sets `source`, which owns SLOT, `target`, and the source's `replicas`."""
        self.flags = {"cluster-node-timeout": "15000", **(flags or {})}
        self.source, self.target, *self.replicas = (self.member(self.flags) for _ in range(2 + replicas))
        self.form([self.source, self.target], [(replica, self.source) for replica in self.replicas])
        wait_for(lambda: self.source.ask("MSET", MOVED, 1, STAYS, 100) == "OK", "the source takes writes")

    def open(self):
        self.assertEqual(self.target.ask("CLUSTER", "SETSLOT", SLOT, "IMPORTING", me(self.source).id), "OK")
        self.assertEqual(self.source.ask("CLUSTER", "SETSLOT", SLOT, "MIGRATING", me(self.target).id), "OK")

    def move(self, *keys):
        self.assertEqual(self.source.ask("MIGRATE", HOST, self.target.port, "", 0, 20000, "KEYS", *keys), "OK")

    def close(self):
        """Fails with BUSYKEY if a key is on both nodes."""
        if keys := self.source.ask("CLUSTER", "GETKEYSINSLOT", SLOT, 100):
            self.move(*keys)
        for server in (self.target, self.source):
            self.assertEqual(server.ask("CLUSTER", "SETSLOT", SLOT, "NODE", me(self.target).id), "OK")

    def asking(self, *commands):
        """Returns the last reply of the target to commands that follow ASKING."""
        with self.target.wire() as wire:
            return pipeline(wire, ("ASKING",), *commands)[-1]


class Transactions(OpenSlotCase):
    def assert_waits_for_the_move(self, endpoint, watched, written):
        wire = self.connect(endpoint)
        self.assertEqual(wire.run("WATCH", watched), "OK")
        before = count(endpoint, "endpoint_repeated_commands")
        wire.send(b"".join(map(encode, [("MULTI",), ("INCR", written), ("EXEC",)])))
        wait_for(lambda: count(endpoint, "endpoint_repeated_commands") > before + 3, "the endpoint waits for the keys", 10)
        self.close()
        self.assertEqual(read(wire, 3), ["OK", "QUEUED", None])
        return pipeline(wire, ("WATCH", watched), ("MULTI",), ("INCR", written), ("EXEC",))[-1]

    def test_a_watch_at_the_target_does_not_copy_a_key_of_the_source(self):
        for endpoint in ("source", "target"):
            with self.subTest(endpoint=endpoint):
                self.shards()
                self.open()
                self.move(MOVED)
                self.assertEqual(self.assert_waits_for_the_move(getattr(self, endpoint), MOVED, STAYS), [101])

    def test_a_watch_at_the_source_with_a_new_key_waits_instead_of_spinning(self):
        self.shards()
        self.open()
        self.assertEqual(self.assert_waits_for_the_move(self.target, STAYS, NEW), [1])

    def test_keys_that_the_source_lacks_are_served_at_once(self):
        self.shards()
        self.open()
        self.move(MOVED)
        for i, endpoint in enumerate((self.source, self.target)):
            wire = self.connect(endpoint)
            replies = pipeline(wire, ("WATCH", MOVED), ("MULTI",), ("INCR", f"{NEW}{i}"), ("INCR", f"{OTHER}{i}"), ("EXEC",))
            self.assertEqual(replies[-1], [1, 1])
            self.assertEqual(pipeline(wire, ("WATCH", STAYS), ("MULTI",), ("INCR", STAYS), ("EXEC",))[-1], [101 + i])
        self.close()

    def test_node_ports_refuse_transactions_with_keys_on_both_nodes(self):
        self.shards({"cluster-databases": "2"})
        self.open()
        self.move(MOVED)
        watch = [("WATCH", MOVED), ("ASKING",), ("MULTI",)]
        self.assertEqual(code(self.asking(*watch, ("INCR", STAYS))), "TRYAGAIN")
        self.assertEqual(self.asking(*watch, ("INCR", MOVED), ("EXEC",)), [2])
        self.assertEqual(code(self.asking(("MULTI",), ("INCR", NEW), ("INCR", STAYS), ("PUBLISH", "c", "m"), ("EXEC",))), "TRYAGAIN")
        self.assertEqual(code(self.asking(("SELECT", 1), ("ASKING",), ("MULTI",), ("INCR", STAYS), ("SELECT", 0), ("INCR", STAYS), ("EXEC",))),
                         "TRYAGAIN")
        with self.source.wire() as wire:
            self.assertEqual(code(pipeline(wire, ("WATCH", STAYS), ("MULTI",), ("INCR", NEW))[-1]), "TRYAGAIN")
        self.close()


class UnnamedKeys(OpenSlotCase):
    def test_scripts_use_only_undeclared_keys_that_are_here(self):
        self.shards()
        incr = "return redis.call('INCR', ARGV[1])"
        after_write = "redis.call('INCR', KEYS[1]) " + incr
        recreate = "redis.call('DEL', KEYS[1], ARGV[1]) redis.call('INCR', KEYS[1]) " + incr
        self.target.ask("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function(k, a) return redis.call('INCR', a[1]) end)")
        self.open()
        self.move(MOVED)
        for call in (("EVAL", incr), ("EVAL", after_write), ("FCALL", "f")):
            self.assertIn("undeclared keys", str(self.asking((*call, 1, NEW, STAYS))), call)
        self.assertIn("non local key", str(self.source.ask("EVAL", after_write, 1, STAYS, MOVED)))
        self.assertEqual(self.asking(("EVAL", after_write, 1, OTHER, MOVED)), 2)
        self.assertEqual(self.asking(("EVAL", recreate, 1, OTHER, MOVED)), 1)
        self.assertEqual(self.source.ask("EVAL", recreate, 1, STAYS, STAYS), 2)
        self.close()

    def test_sort_patterns_and_compaction_rules_wait_for_their_keys(self):
        self.shards()
        items, raw, sums = LOW + "items", LOW + "raw", LOW + "sums"
        with self.source.wire() as wire:
            pipeline(wire, ("RPUSH", items, "moved", "stays"), ("TS.CREATE", raw), ("TS.CREATE", sums),
                     ("TS.CREATERULE", raw, sums, "AGGREGATION", "sum", 10), ("TS.ADD", raw, 1, 5))
        self.open()
        self.move(MOVED, sums)
        sort = ("SORT_RO", items, "ALPHA", "GET", LOW + "*")
        self.assertEqual([code(self.source.ask(*command)) for command in (sort, ("TS.ADD", raw, 11, 1))], ["TRYAGAIN"] * 2)
        self.assertEqual(code(self.asking(("TS.GET", sums, "LATEST"))), "TRYAGAIN")
        self.assertEqual((self.source.ask("SORT_RO", items, "ALPHA"), self.asking(("TS.GET", sums))), ([b"moved", b"stays"], []))
        self.move(raw, items)
        self.assertEqual((self.asking(("TS.ADD", raw, 11, 1)), code(self.asking(sort))), (11, "TRYAGAIN"))
        self.close()
        self.assertEqual((self.target.ask(*sort), self.target.ask("TS.GET", sums)[0]), ([b"1", b"100"], 0))


class Registrations(OpenSlotCase):
    def cache_absence(self, wire, *tracking):
        replies = pipeline(wire, ("HELLO", 3), ("READONLY",), ("CLIENT", "TRACKING", "ON", *tracking))
        self.assertEqual(replies[-1], "OK")
        wire.send(encode(("GET", NEW)))
        while (raw := wire.read_raw()).startswith(b">"):
            pass
        self.assertIsNone(parse(raw))
        return wire

    def assert_invalidated(self, wire):
        self.assertIn(parse(wire.read_raw()), ([b"invalidate", [NEW.encode()]], [b"invalidate", None]))

    def test_watches_and_caches_of_an_absent_key_notice_a_write_at_the_target(self):
        self.shards(replicas=1)
        caches = [self.cache_absence(wire) for wire in
                  (self.enterContext(self.source.wire(10)), self.enterContext(self.replicas[0].wire(10)), self.connect(self.target))]
        watchers = [self.enterContext(self.source.wire()), self.connect(self.source), self.connect(self.target)]
        unaffected = self.connect(self.target)
        self.assertEqual([wire.run("WATCH", NEW) for wire in watchers] + [unaffected.run("WATCH", STAYS)], ["OK"] * 4)
        self.open()
        self.assertEqual(self.connect(self.source).run("SET", NEW, 1), "OK")
        for wire in caches:
            self.assert_invalidated(wire)
        transaction = (("MULTI",), ("INCR", STAYS), ("EXEC",))
        self.assertEqual([pipeline(wire, *transaction)[-1] for wire in watchers + [unaffected]], [None, None, None, [101]])

    def test_so_does_a_cache_by_prefix(self):
        self.shards()
        cache = self.cache_absence(self.enterContext(self.source.wire(10)), "BCAST")
        self.open()
        self.assert_invalidated(cache)

    def test_and_so_do_they_after_a_move_in_one_piece(self):
        self.shards()
        cache, watcher = self.cache_absence(self.enterContext(self.source.wire(10))), self.enterContext(self.source.wire())
        self.assertEqual(watcher.run("WATCH", NEW), "OK")
        self.assertEqual(self.source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", SLOT, SLOT, "NODE", me(self.target).id), "OK")
        wait_for(lambda: self.target.ask("SET", NEW, 1) == "OK", "the target serves the slot")
        self.assertIsNone(pipeline(watcher, ("MULTI",), ("PING",), ("EXEC",))[-1])
        self.assert_invalidated(cache)

    def test_blocked_commands_follow_their_keys(self):
        self.shards()
        stream = LOW + "stream"
        self.source.ask("XADD", stream, "1-1", "f", "old")
        popper, reader = self.connect(self.target), self.connect(self.source)
        written, idle = self.enterContext(self.source.wire(10)), self.enterContext(self.source.wire(10))
        for wire, command in ((popper, ("BLPOP", OTHER, NEW, 0)), (reader, ("XREAD", "BLOCK", 0, "STREAMS", stream, "$")),
                              (written, ("BLPOP", NEW, 0)), (idle, ("BLPOP", LOW + "idle", 0))):
            wire.send(encode(command))
        wait_for(lambda: count(self.source, "blocked_clients") == 4, "all are blocked")
        self.open()
        self.move(stream)
        self.assertEqual(pipeline(self.connect(self.source), ("RPUSH", NEW, "job"), ("XADD", stream, "2-1", "f", "new")), [1, b"2-1"])
        self.assertEqual([code(read(wire, 1)[0]) for wire in (written, idle)], ["ASK", "ASK"])
        self.assertEqual(read(popper, 1), [[NEW.encode(), b"job"]])
        self.assertEqual(read(reader, 1)[0][0][1], [[b"2-1", [b"f", b"new"]]])


class ReplacedSource(OpenSlotCase):
    def pause(self, server):
        server.suspend()
        self.addCleanup(server.process.send_signal, signal.SIGCONT)

    def keys_at_target(self):
        return self.target.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT)

    def assign(self):
        return self.target.ask("CLUSTER", "SETSLOT", SLOT, "NODE", me(self.target).id)

    def replace_source_in_a_migrate(self):
        """The replica takes over from a paused source, and has the target drop the key that was in flight. Returns the mover."""
        self.shards({"cluster-node-timeout": "2000", "appendonly": "yes", "appendfsync": "always"}, replicas=1)
        self.open()
        self.link, mover, heir = Link(self.target.port), self.enterContext(self.source.wire()), self.replicas[0]
        self.addCleanup(self.link.close)
        wait_for(lambda: mover.run("MIGRATE", HOST, self.link.port, MOVED, 0, 20000, "REPLACE") == "OK", "a key has moved")
        self.assertEqual(mover.run("WAIT", 1, 20000), 1)
        self.link.hold("replies")
        mover.send(encode(("MIGRATE", HOST, self.link.port, STAYS, 0, 60000)))
        wait_for(lambda: self.keys_at_target() == 2, "both nodes have the key")
        self.pause(self.source)
        wait_for(lambda: me(heir).is_primary() and self.keys_at_target() == 1, "the successor has had the key dropped")
        self.old, self.source = self.source, heir
        return mover

    def test_a_replaced_source_confirms_no_migrate(self):
        mover = self.replace_source_in_a_migrate()
        self.link.release()
        self.old.process.send_signal(signal.SIGCONT)
        self.assertEqual(code(read(mover, 1)[0]), "CLUSTERDOWN")
        self.assertIn("still has 1 of its keys", str(self.assign()))
        wait_for(lambda: any(n.id == me(self.old).id and not n.is_primary() for n in nodes_of(self.source)), "the old source follows")
        self.await_replicas([self.old])
        self.close()
        self.assertEqual(self.target.ask("MGET", MOVED, STAYS), [b"1", b"100"])

    def test_a_restarted_target_asks_the_source_too_unless_the_operator_gives_the_keys_up(self):
        self.shards({"appendonly": "yes", "appendfsync": "always"})
        self.open()
        self.move(MOVED)
        self.target.stop()
        self.target = self.again(self.target, self.flags)
        wait_for(lambda: self.keys_at_target() == 1, "the target has started")
        self.assertIn("still has 1 of its keys", str(self.assign()))
        self.source.kill()
        self.assertIn("may still have keys", str(self.assign()))
        self.assertEqual((self.target.ask("CLUSTER", "SETSLOT", SLOT, "STABLE"), self.assign(), self.keys_at_target()), ("OK", "OK", 1))

    def test_a_source_without_its_lease_does_not_report_the_slot_empty(self):
        self.shards({"cluster-node-timeout": "2000"}, replicas=1)
        self.open()
        target_id = me(self.target).id
        wait_for(lambda: self.source.ask("MIGRATE", HOST, self.target.port, "", 0, 20000, "REPLACE", "KEYS", MOVED, STAYS) == "OK", "moved")
        # A source that is still the only voter would keep its lease.
        for server in (self.target, self.replicas[0]):
            self.await_vote(server, self.source)
        for server in (self.target, self.replicas[0]):
            self.pause(server)
        wait_for(lambda: code(self.source.ask("CLUSTER", "COUNTKEYSINSLOT", SLOT)) == "CLUSTERDOWN", "the lease has ended", 10)
        for order in (("GETKEYSINSLOT", SLOT, 10), ("SETSLOT", SLOT, "NODE", target_id)):
            self.assertIn("may have been replaced", str(self.source.ask("CLUSTER", *order)))


if __name__ == "__main__":
    unittest.main()
