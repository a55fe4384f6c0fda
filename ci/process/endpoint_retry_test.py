"""A command that an endpoint repeats, or continues at another node, skips no data."""

import signal
import unittest

from endpoint_test import OLDER, await_blocked, close_slot, open_slot
from endpoints import HIGH, LOW, EndpointCase, pipeline
from harness import wait_for
from wire import encode, parse

PATIENT = {"cluster-node-timeout": "30000"}
PROXY = {**PATIENT, "endpoint-only": "yes"}


def ids_of(reply):
    return {key: [entry[0] for entry in entries] for key, entries in reply}


class BlockedReads(EndpointCase):
    def block(self, endpoint, owner, *commands):
        wires = [self.connect(endpoint) for _ in commands]
        for wire, command in zip(wires, commands):
            wire.send(encode(command))
        await_blocked(owner, len(wires))
        return wires

    def while_frozen(self, server, act):
        server.suspend()
        try:
            act()
        finally:
            server.process.send_signal(signal.SIGCONT)

    def test_after_a_lost_link(self):
        owner, proxy = self.member(PATIENT), self.member(PROXY)
        self.form([owner], others=[proxy])
        owner.ask("XADD", "{s}old", "1-1", "f", "v")
        owner.ask("TS.ADD", "series", 10, 1)
        new, last, series = self.block(proxy, owner, ("XREAD", "BLOCK", 0, "STREAMS", "{s}old", "{s}absent", "$", "$"),
                                       ("XREAD", "BLOCK", 0, "STREAMS", "{s}absent", "+"), ("TS.READ", "series", "$", "BLOCK", 0, 1))

        def write_without_a_link():
            owner.ask("CLIENT", "KILL", "TYPE", "normal")
            await_blocked(owner, 0)
            for time in (20, 30):
                owner.ask("XADD", "{s}old", f"{time}-0", "f", "v")
                owner.ask("XADD", "{s}absent", f"{time}-0", "f", "v")
                owner.ask("TS.ADD", "series", time, 1)
        self.while_frozen(proxy, write_without_a_link)
        added = [b"20-0", b"30-0"]
        self.assertEqual(ids_of(parse(last.read_raw())), {b"{s}absent": added})
        self.assertEqual(ids_of(parse(new.read_raw())), {b"{s}old": added, b"{s}absent": added})
        self.assertEqual([sample[0] for sample in parse(series.read_raw())], [20, 30])

    def test_after_a_redirect_of_an_older_owner(self):
        new, old, proxy = self.member(PATIENT), self.node(path=OLDER, flags=PATIENT), self.member(PROXY)
        self.form([new, old], others=[proxy])
        reader, = self.block(proxy, old, ("XREAD", "BLOCK", 0, "STREAMS", HIGH, "$"))

        def move_and_write():
            open_slot(HIGH, old, new)
            close_slot(HIGH, old, new)
            self.assertEqual(new.ask("XADD", HIGH, "1-1", "f", "v"), b"1-1")
            await_blocked(old, 0)
        self.while_frozen(proxy, move_and_write)
        self.assertEqual(ids_of(parse(reader.read_raw())), {HIGH.encode(): [b"1-1"]})

    def test_a_group_read_that_may_have_run_is_not_repeated(self):
        owner, proxy = self.member(PATIENT), self.member(PROXY)
        self.form([owner], others=[proxy])
        owner.ask("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
        reader, = self.block(proxy, owner, ("XREADGROUP", "GROUP", "g", "c", "BLOCK", 0, "STREAMS", "s", ">"))
        owner.ask("CLIENT", "KILL", "TYPE", "normal")
        self.assertRegex(str(parse(reader.read_raw())), "^UNCOMMITTED")


class Cursors(EndpointCase):
    NAMES = [b"name%d" % i for i in range(2000)]

    def scan(self, wires, command, key, cursor=0, calls=None):
        """Returns the cursor and the names. The calls take turns among the connections."""
        names = set()
        for call in range(calls or 200):
            cursor, found = wires[call % len(wires)].run(command, key, cursor, "COUNT", 100)
            self.assertLess(int(cursor), 2 ** 53)
            names |= {name for name in found if name.startswith(b"name")}
            if cursor == b"0":
                break
        return cursor, names

    def test_a_collection_that_moves_between_two_calls(self):
        low, high = (self.member({**PATIENT, "hash-seed": seed}) for seed in ("248", "490"))  # 0.7.0 took these for the same
        self.form([low, high])
        wire = self.connect(low)
        scored = [arg for name in self.NAMES for arg in (1, name)]
        pipeline(wire, ("SADD", LOW + "SSCAN", *self.NAMES), ("ZADD", LOW + "ZSCAN", *scored), ("HSET", LOW + "HSCAN", *scored[::-1]))
        begun = {command: self.scan([wire], command, LOW + command, calls=10) for command in ("SSCAN", "ZSCAN", "HSCAN")}
        open_slot(LOW, low, high)
        close_slot(LOW, low, high)
        for command, (cursor, names) in begun.items():
            self.assertNotEqual(cursor, b"0")
            cursor, rest = self.scan([wire], command, LOW + command, cursor)
            self.assertEqual((cursor, len(names | rest)), (b"0", len(self.NAMES)), command)

    def test_connections_of_the_read_port_share_a_cursor(self):
        primary, first, second = (self.member(PATIENT) for _ in range(3))
        self.form([primary], [(first, primary), (second, primary)])
        self.assertEqual(pipeline(self.connect(primary), ("SADD", "set", *self.NAMES), ("WAIT", 2, 0))[1], 2)
        wires = [self.connect(replica, reads=True) for replica in (first, second)]
        for wire, replica in zip(wires, (first, second)):
            wait_for(lambda: wire.run("SCARD", "set") and "cmdstat_scard" in replica.info("commandstats"), "the replica serves reads")
        cursor, names = self.scan(wires, "SSCAN", "set")
        self.assertEqual((cursor, len(names)), (b"0", len(self.NAMES)))


if __name__ == "__main__":
    unittest.main()
