"""INFO and --compare count what a cluster would refuse with CROSSSLOT, and a library's probe for a feature is no error."""

import unittest

from compare_test import compare
from endpoints import EndpointCase
from harness import HOST, free_port, wait_for
from peer import PEER
from wire import Wire, encode

ALONE = {"cluster-enabled": "no"}


def counts(server):
    stats = server.info("stats")
    return [int(stats[f"crossslot_{kind}"]) for kind in ("commands", "transactions", "scripts")]


def run_calls(wire, one, other):
    """Three commands, a transaction and two scripts, each on both keys."""
    wire.run("MSET", one, "1", other, "2")
    wire.run("MGET", one, other)
    wire.run("SINTERCARD", "2", one + "s", other + "s")
    for command in (["MULTI"], ["GET", one], ["SET", other, "3"], ["EXEC"]):
        wire.run(*command)
    wire.run("EVAL", "return 1", "2", one, other)
    wire.run("EVAL", "redis.call('set', KEYS[1], 4) return redis.call('get', ARGV[1])", "1", one, other)


class CrossSlot(EndpointCase):
    def test_each_call_across_slots_is_counted_once(self):
        for threads in ("1", "4"):
            server = self.node(flags={**ALONE, "threads": threads})
            with server.wire() as wire:
                run_calls(wire, "{user}a", "{user}b")
                self.assertEqual(counts(server), [0, 0, 0])
                run_calls(wire, "a", "b")
                self.assertEqual(counts(server), [3, 1, 2])
                self.assertEqual(set(server.info("stats")["crossslot_by_command"].split(",")), {"mset=1", "mget=1", "sintercard=1", "exec=1", "eval=2"})
                server.ask("CONFIG", "RESETSTAT")
                wire.send(b"".join(encode(["GET", "a"]) + encode(["EXISTS", "a", f"key{i}"]) for i in range(100)))
                for _ in range(200):
                    wire.read_raw()
                wire.run("BLPOP", "empty", "void", "0.01")
                wire.run("ZUNIONSTORE", "sum", "1", "void")
                self.assertEqual(counts(server), [102, 0, 0])

    def test_keys_may_repeat_and_be_of_any_length(self):
        server = self.node(flags=ALONE)
        for size in (0, 1, 61, 62, 1000):
            one, same_slot, other = "{a}" + "k" * size, "{a}z", "{b}" + "k" * size
            for keys, is_counted in (([one, one], 0), ([one, one, same_slot, one], 0), ([one, one, other], 1), ([one, same_slot, other], 1),
                                     ([same_slot, one, other], 1), (["", "", one], 1)):
                server.ask("CONFIG", "RESETSTAT")
                server.ask("EXISTS", *keys)
                server.ask("EVAL", "for _, key in ipairs(ARGV) do redis.call('get', key) end", "0", *keys)
                self.assertEqual(counts(server), [is_counted, 0, is_counted], keys)

    def test_a_single_shard_counts_too_and_its_replica_does_not(self):
        primary, replica = (self.member({"cluster-single-shard": "yes"}) for _ in range(2))
        self.form([primary], [(replica, primary)])
        with primary.wire() as wire:
            wait_for(lambda: wire.run("SET", "a", "0") == "OK", "the shard serves")
            run_calls(wire, "a", "b")
        wait_for(lambda: replica.ask("GET", "a") == b"4", "the replica has the writes")
        self.assertEqual((counts(primary), counts(replica)), ([3, 1, 2], [0, 0, 0]))

    def test_compare_names_them_before_a_move_to_a_cluster(self):
        norn, other, cluster = self.node(flags=ALONE), self.node(PEER, flags=ALONE), self.node()
        for old in (norn, other):
            with old.wire() as wire:
                run_calls(wire, "a", "b")
        self.assertRegex(compare(norn.port, cluster.port)[1], r"\n  slots: .* CROSSSLOT .* Commands: 3, transactions: 1, scripts: 2 ")
        self.assertIn("note: slots: ", compare(norn.port, self.node(flags=ALONE).port)[1])
        self.assertRegex(compare(other.port, cluster.port)[1], r"does not count such calls.*: eval=2,exec=1,mget=1,mset=1,sintercard=1\n")

    def test_a_probe_for_maintenance_notifications_is_refused_and_not_counted(self):
        endpoint_port = free_port()
        server = self.member({"endpoint-port": str(endpoint_port)})
        self.form([server])
        server.ask("CONFIG", "RESETSTAT")
        for port in (server.port, endpoint_port):
            with Wire((HOST, port)) as wire:
                self.assertIn("unknown subcommand", str(wire.run("CLIENT", "MAINT_NOTIFICATIONS", "ON", "moving-endpoint-type", "none")))
        self.assertEqual((server.info("stats")["total_error_replies"], server.info("errorstats")), ("0", {}))
        server.ask("CLIENT", "NOSUCH")
        self.assertEqual(server.info("stats")["total_error_replies"], "1")


if __name__ == "__main__":
    unittest.main()
