"""Behaviour that Valkey 9.1's own tests ask for, and that no other test here covers (ci/trials/valkey-suite.md)."""

import re
import signal
import unittest

from cluster import cluster_info, free_node_port, me, slot_of
from endpoints import HIGH, LOW, EndpointCase, pipeline
from harness import HOST, FolderCase, Server, free_port, info_fields, wait_for
from replication import ReplicationCase, linked, partial_syncs
from valkey92_test import fields
from wire import Wire, encode, parse


class OneServer(FolderCase):
    def test_the_protocol(self) -> None:
        server = self.start()
        for request in (b"*1\r\n$4\r\nPINGxx", b"*1\rx$4\r\nPING\r\n", b"*1\r\n$4\rxPING\r\n"):
            with server.wire() as wire:
                wire.send(request)
                self.assertIn(b"invalid CRLF in request", wire.read_raw())
        with server.wire() as wire:
            wire.send(b"ECHO \"a\"b'c'\r\n")
            self.assertEqual(wire.read_raw(), b"$3\r\nabc\r\n")

    def test_a_stranger_learns_nothing_about_commands(self) -> None:
        server = self.start({"requirepass": "word"})
        for words in (("NOSUCH",), ("GET",)):
            self.assertRegex(str(server.ask(*words)), "^NOAUTH")

    def test_replies(self) -> None:
        with self.start({"latency-monitor-threshold": "1"}).wire() as wire:
            self.assertRegex(str(wire.run("GETEX", "missing", "EX", "soon")), "not an integer")
            names = wire.run("CONFIG", "GET", "*")[::2]
            self.assertEqual(names, sorted(names))
            self.assertEqual(fields(wire.run("ACL", "GETUSER", "default"))[b"databases"], b"alldbs")
            wire.run("DEBUG", "SLEEP", "0.01")
            self.assertEqual({len(event) for event in wire.run("LATENCY", "LATEST")}, {6})
            wire.run("CLIENT", "TRACKING", "ON", "BCAST")
            self.assertEqual(fields(wire.run("CLIENT", "TRACKINGINFO"))[b"prefixes"], [b""])

    def test_an_error_of_a_script_counts_under_its_code(self) -> None:
        server = self.start()
        server.ask("EVAL", r'error(redis.error_reply("-ERR\r\n-ERR FAKE"))', 0)
        self.assertEqual(server.info("errorstats"), {"errorstat_ERR": "count=1"})

    def test_a_waiting_command_is_not_counted_yet(self) -> None:
        server = self.start()
        with server.wire() as wire:
            client = wire.run("CLIENT", "ID")
            wire.send(encode(("BLPOP", "list", 0)))
            wait_for(lambda: server.info("clients")["blocked_clients"] == "1", "it waits")
            self.assertRegex(server.ask("CLIENT", "LIST", "ID", client), rb"tot-cmds=1\b")

    def test_a_transaction_with_a_writing_script_is_discarded_at_a_replica(self) -> None:
        server = self.start()
        with server.wire() as wire:
            pipeline(wire, ("MULTI",), ("EVAL", "#!lua\nreturn 1", 0))
            server.ask("REPLICAOF", HOST, free_port())
            self.assertRegex(str(wire.run("EXEC")), "^EXECABORT.*READONLY")

    def test_migrate_closes_its_idle_connection(self) -> None:
        source = self.start()
        with Server({"save": ""}) as target:
            source.ask("SET", "k", "v")
            self.assertEqual(source.ask("MIGRATE", HOST, target.port, "k", 0, 20_000), "OK")
            wait_for(lambda: source.info("stats")["migrate_cached_sockets"] == "0", "the connection is closed")

    def test_import_mode_keeps_what_has_expired(self) -> None:
        with self.start({"import-mode": "yes"}).wire() as wire:
            pipeline(wire, ("SET", "a", "v", "PXAT", 1), ("SET", "b", "v"), ("EXPIRE", "b", -1))
            self.assertEqual(wire.run("DBSIZE"), 2)
            wire.run("CONFIG", "SET", "import-mode", "no")
            wait_for(lambda: wire.run("DBSIZE") == 0, "the keys expire")

    def test_the_lag_of_a_group_after_a_trim(self) -> None:
        with self.start().wire() as wire:
            pipeline(wire, *[("XADD", "s", f"{n}-0", "f", "v") for n in range(1, 6)], ("XGROUP", "CREATE", "s", "g", 0),
                     ("XREADGROUP", "GROUP", "g", "c", "COUNT", 1, "STREAMS", "s", ">"), ("XTRIM", "s", "MAXLEN", 2))
            self.assertEqual(fields(wire.run("XINFO", "GROUPS", "s")[0])[b"lag"], 2)

    def test_a_cursor_may_have_blanks_a_plus_sign_and_zeros_before_it(self) -> None:
        with self.start().wire() as wire:
            wire.run("SADD", "set", "member")
            for cursor in (" 0", "+0", "000", "\t+00"):
                self.assertEqual(wire.run("SCAN", cursor, "COUNT", 1000), [b"0", [b"set"]])
                self.assertEqual(wire.run("SSCAN", "set", cursor), [b"0", [b"member"]])
            for cursor in ("", " ", "+", "0 ", "+ 0", "-1", "0x1"):
                self.assertEqual(str(wire.run("SCAN", cursor)), "ERR invalid cursor", cursor)

    def test_a_client_is_evicted_for_invalidations_that_are_redirected_to_it(self) -> None:
        limit = 1024 * 1024
        server = self.start({"maxmemory-clients": str(limit)})
        with server.wire() as listener, server.wire() as writer:
            client = listener.run("CLIENT", "ID")
            listener.run("SUBSCRIBE", "__redis__:invalidate")
            writer.run("CLIENT", "TRACKING", "ON", "REDIRECT", client, "BCAST")
            while line := writer.run("CLIENT", "LIST", "ID", client):
                if int(re.search(rb"tot-mem=(\d+)", line)[1]) >= limit:
                    break  # an evicted client is listed until its connection has closed; it must be counted by now
                writer.run("INCR", "k" * 100_000)
        self.assertEqual(server.info("stats")["evicted_clients"], "1")

    def test_the_prefixes_that_a_client_tracks_count_as_its_memory(self) -> None:
        with self.start().wire() as wire:
            wire.run("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "first")
            for number in range(200):
                wire.run("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", f"{number:03}" + "x" * 997)
            self.assertGreater(int(re.search(rb"tot-mem=(\d+)", wire.run("CLIENT", "INFO"))[1]), 200_000)

    def test_hdel_does_not_count_a_field_that_has_expired(self) -> None:
        server = self.start()
        with server.wire() as wire:
            pipeline(wire, ("DEBUG", "SET-ACTIVE-EXPIRE", 0), ("HSETEX", "hash", "PX", 1, "FIELDS", 1, "field", "v"))
            wait_for(lambda: wire.run("HEXISTS", "hash", "field") == 0, "the field expires")
            self.assertEqual(pipeline(wire, ("HDEL", "hash", "field"), ("EXISTS", "hash")), [0, 0])
        self.assertEqual(server.info("stats")["expired_fields"], "1")

    def test_a_log_with_a_question_about_the_cluster_loads(self) -> None:
        with open(self.path("appendonly.aof"), "wb") as log:
            log.write(encode(("CLUSTER", "SLOTS")) + encode(("CLUSTER", "SHARDS")) + encode(("SET", "k", "v")))
        server = self.start({"cluster-enabled": "yes", "appendonly": "yes"}, port=free_node_port())
        self.assertEqual(server.ask("DBSIZE"), 1)

    def test_a_sync_client_stays_when_a_field_gets_a_ttl(self) -> None:
        server = self.start({"repl-diskless-sync-delay": "0"})
        with server.wire() as wire:
            wire.send(b"SYNC\r\n")
            wait_for(lambda: "state=online" in server.info("replication").get("slave0", ""), "it has the snapshot")
            server.ask("HSETEX", "hash", "EX", 100, "FIELDS", 1, "field", "v")
            received = b""
            while b"HSETEX" not in received:
                piece = wire.socket.recv(65536)
                self.assertTrue(piece, "the connection was closed")
                received += piece

    def test_malloc_stats_name_the_allocator(self) -> None:
        server = self.start()
        named = b"jemalloc" in server.ask("MEMORY", "MALLOC-STATS")
        self.assertEqual(named, server.info("memory")["mem_allocator"] == "jemalloc")


class WithAReplica(ReplicationCase):
    def suspend(self, server: Server) -> None:
        server.suspend()
        self.addCleanup(server.process.send_signal, signal.SIGCONT)

    def test_monitor_shows_the_primarys_commands(self) -> None:
        primary, replica = self.pair()
        with replica.wire() as monitor:
            monitor.run("MONITOR")
            primary.ask("SET", "k", "v")
            while b'"SET"' not in (line := monitor.read_raw()):
                pass
            self.assertIn(f'[0 {HOST}:{primary.port}] "SET" "k" "v"'.encode(), line)

    def test_a_change_of_min_replicas_max_lag_takes_effect_at_once(self) -> None:
        primary, replica = self.pair({"min-replicas-to-write": "1", "min-replicas-max-lag": "1"})
        wait_for(lambda: primary.ask("SET", "k", "v") == "OK", "the replica is good")
        self.suspend(replica)
        wait_for(lambda: "NOREPLICAS" in str(primary.ask("SET", "k", "v")), "the replica lags")
        with primary.wire() as wire:
            for _ in range(3):
                self.assertEqual(pipeline(wire, ("CONFIG", "SET", "min-replicas-max-lag", 1000), ("SET", "k", "v")), ["OK", "OK"])
                replies = pipeline(wire, ("CONFIG", "SET", "min-replicas-max-lag", 1), ("SET", "k", "v"))
                self.assertRegex(str(replies[1]), "^NOREPLICAS")

    def test_waitaof_counts_a_full_sync_and_no_offset_of_the_former_primary(self) -> None:
        former, replica = self.pair({"appendonly": "yes", "appendfsync": "always"})
        with former.wire() as wire:
            self.assertEqual(pipeline(wire, ("SET", "k", "v" * 100_000), ("WAITAOF", 1, 1, 15_000))[1], [1, 1])
        replica.ask("CONFIG", "SET", "appendfsync", "no")
        primary, _ = self.pair()
        with primary.wire() as wire:
            wire.run("SET", "k", "in the full sync")
            wire.send(encode(("WAITAOF", 0, 1, 15_000)))
            self.attach(replica, primary.port)
            self.assertEqual(parse(wire.read_raw()), [0, 1])
            self.assertEqual(pipeline(wire, ("SET", "k", "not synced"), ("WAIT", 2, 15_000), ("WAITAOF", 0, 1, 300))[1:], [2, [0, 0]])

    def test_client_kill_drops_the_link_to_the_primary_by_its_address(self) -> None:
        primary, replica = self.pair()
        self.assertEqual(str(replica.ask("CLIENT", "KILL", f"{HOST}:{free_port()}")), "ERR No such client")
        for count, (form, reply) in enumerate((((), "OK"), (("ADDR",), 1)), 1):
            self.assertEqual(replica.ask("CLIENT", "KILL", *form, f"{HOST}:{primary.port}"), reply)
            wait_for(lambda n=count: partial_syncs(primary) == n and linked(replica), "the replica resumes")

    def block_and_force_failover(self, wire: Wire, primary: Server, replica: Server) -> None:
        wire.send(encode(("BLPOP", "list", 0)))
        wait_for(lambda: primary.info("clients")["blocked_clients"] == "1", "it waits")
        self.suspend(replica)
        primary.ask("SET", "k", "v")
        self.assertEqual(primary.ask("FAILOVER", "TO", HOST, replica.port, "TIMEOUT", 50, "FORCE"), "OK")
        wait_for(lambda: primary.info("replication")["master_failover_state"] == "failover-in-progress", "the failover is under way")
        self.assertEqual(primary.info("clients")["blocked_clients"], "1")

    def test_a_blocked_client_is_released_when_a_failover_ends(self) -> None:
        primary, replica = self.pair()
        with primary.wire() as wire:
            self.block_and_force_failover(wire, primary, replica)
            replica.process.send_signal(signal.SIGCONT)
            self.assertRegex(wire.read_raw(), b"^-UNBLOCKED")
        self.assertRegex(primary.info("commandstats")["cmdstat_blpop"], "^calls=1,.*rejected_calls=1,failed_calls=0")

    def test_a_blocked_client_waits_on_if_a_failover_is_aborted(self) -> None:
        primary, replica = self.pair()
        with primary.wire() as wire:
            self.block_and_force_failover(wire, primary, replica)
            self.assertEqual(primary.ask("FAILOVER", "ABORT"), "OK")
            self.assertEqual(primary.ask("RPUSH", "list", "element"), 1)
            self.assertEqual(parse(wire.read_raw()), [b"list", b"element"])


class InACluster(EndpointCase):
    def setUp(self) -> None:
        super().setUp()
        flags = {"cluster-databases": "2", "cluster-slot-stats-enabled": "yes"}
        self.low, self.high, self.replica = (self.member(flags) for _ in range(3))
        self.form([self.low, self.high], [(self.replica, self.low)])

    def test_replies(self) -> None:
        slot = slot_of(LOW)
        self.assertEqual(str(self.low.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", me(self.low).id)), "ERR Target node is myself")
        self.assertRegex(str(self.low.ask("CLUSTERSCAN", f"0-{LOW}-0", "SLOT", 1)), "Cursor slot mismatch")
        self.assertRegex(str(self.low.ask("CLUSTERSCAN", "0", "SLOT", 1, "SLOT", 1)), "only be specified once")
        cursor, _ = self.low.ask("CLUSTERSCAN", "0", "MATCH", HIGH + "*")
        self.assertEqual(slot_of(cursor.decode()), slot_of(HIGH))
        with self.replica.wire() as wire:
            wire.run("READONLY")
            self.assertRegex(str(wire.run("EVAL", "#!lua\nreturn 1", 1, LOW)), "^MOVED")
            self.assertEqual(wire.run("EVAL", "#!lua flags=no-writes\nreturn 1", 1, LOW), 1)

        self.low.ask("MSET", LOW + "a", "1", LOW + "b", "2")
        self.low.ask("CONFIG", "RESETSTAT")
        self.assertEqual(fields(self.low.ask("CLUSTER", "SLOT-STATS", "SLOTSRANGE", slot, slot)[0][1])[b"network-bytes-in"], 0)
        self.low.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", me(self.high).id)
        self.assertEqual(self.low.ask("COPY", LOW + "a", LOW + "b", "DB", 0, "REPLACE"), 1)
        self.assertRegex(str(self.low.ask("COPY", LOW + "a", LOW + "b", "DB", 1)), "^TRYAGAIN")

    def test_a_reader_of_replicas_waits_on_through_a_failover(self) -> None:
        with self.low.wire() as wire:
            wire.run("READONLY")
            wire.send(encode(("XREAD", "BLOCK", 0, "STREAMS", LOW, 0)))
            wait_for(lambda: self.low.info("clients")["blocked_clients"] == "1", "it waits")
            self.assertEqual(self.replica.ask("CLUSTER", "FAILOVER"), "OK")
            wait_for(lambda: self.replica.ask("XADD", LOW, "1-1", "f", "v") == b"1-1", "the new primary writes")
            self.assertIn(b"1-1", wire.read_raw())

    def test_a_cursor_at_an_endpoint_may_have_a_blank_before_it(self) -> None:
        wire = self.connect(self.low)
        wire.run("SET", LOW, "v")
        self.assertEqual(wire.run("SCAN", " 0", "COUNT", 1000)[1], [LOW.encode()])

    def test_resetstat_resets_the_counters_of_the_bus(self) -> None:
        counters = ("cluster_stats_messages_meet_sent", "cluster_stats_messages_sent", "cluster_stats_bytes_sent")
        before = cluster_info(self.replica)
        self.assertLessEqual(set(counters), before.keys())
        with self.replica.wire() as wire:
            after = info_fields(pipeline(wire, ("CONFIG", "RESETSTAT"), ("CLUSTER", "INFO"))[1])
        for counter in counters:
            self.assertLess(int(after.get(counter, 0)), int(before[counter]), counter)

    def test_a_replica_that_is_reset_is_listed_as_a_shard_of_its_own(self) -> None:
        self.assertEqual(self.replica.ask("CLUSTER", "RESET", "SOFT"), "OK")
        for server in (self.low, self.high):
            wait_for(lambda s=server: len(s.ask("CLUSTER", "SHARDS")) == 3, "it lists three shards")
        wait_for(lambda: self.low.ask("SET", LOW, "v") == "OK", "the former primary takes a write")

    def test_a_target_claims_a_slot_that_the_source_alone_gave_to_it(self) -> None:
        slot = slot_of(LOW)
        self.high.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", me(self.low).id)
        self.low.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", me(self.high).id)
        self.assertEqual(self.low.ask("CLUSTER", "SETSLOT", slot, "NODE", me(self.high).id), "OK")
        wait_for(lambda: self.high.ask("SET", LOW, "v") == "OK", "the target takes a write")

    def test_a_select_that_fails_in_a_transaction_leaves_its_keys_in_their_database(self) -> None:
        self.low.ask("SET", LOW, "v")
        self.high.ask("CLUSTER", "SETSLOT", slot_of(LOW), "IMPORTING", me(self.low).id)
        self.low.ask("CLUSTER", "SETSLOT", slot_of(LOW), "MIGRATING", me(self.high).id)
        with self.low.wire() as wire:
            replies = pipeline(wire, ("MULTI",), ("SELECT", 2), ("GET", LOW), ("EXEC",))
        self.assertEqual(replies[:3], ["OK", "QUEUED", "QUEUED"])
        self.assertEqual(replies[3][1], b"v")
        for server in (self.low, self.high):
            self.assertRegex(str(server.ask("MOVE", LOW, 1)), "^TRYAGAIN")

    def test_the_messages_of_a_shard_channel_count_for_its_slot(self) -> None:
        with self.high.wire() as first, self.high.wire() as second, self.high.wire() as wire:
            for subscriber in (first, second):
                subscriber.run("SSUBSCRIBE", HIGH)
            wire.run("CONFIG", "RESETSTAT")
            sent = wire.raw("SPUBLISH", HIGH, "hello") + first.read_raw() + second.read_raw()
            cost = fields(wire.run("CLUSTER", "SLOT-STATS", "SLOTSRANGE", slot_of(HIGH), slot_of(HIGH))[0][1])
            self.assertEqual(cost[b"network-bytes-out"], len(sent))

    def test_a_replica_counts_no_replies_to_its_primary(self) -> None:
        slot = slot_of(LOW)
        with self.low.wire() as wire:
            self.assertEqual(pipeline(wire, ("SET", LOW, "v"), ("WAIT", 1, 15_000)), ["OK", 1])
        cost = fields(self.replica.ask("CLUSTER", "SLOT-STATS", "SLOTSRANGE", slot, slot)[0][1])
        self.assertEqual((cost[b"network-bytes-in"], cost[b"network-bytes-out"]), (len(encode(("SET", LOW, "v"))), 0))

    def test_the_cost_of_transactions_and_scripts_in_a_slot(self) -> None:
        slot = slot_of(LOW)
        transaction = (("MULTI",), ("SET", LOW, "v"), ("GET", LOW), ("EXEC",))
        script = (("EVAL", f"#!lua\nredis.call('SET', '{LOW}', 'v')", 0),)
        for commands in (transaction, script):
            with self.low.wire() as wire:
                pipeline(wire, ("CONFIG", "RESETSTAT"), *commands)
            cost = fields(self.low.ask("CLUSTER", "SLOT-STATS", "SLOTSRANGE", slot, slot)[0][1])
            self.assertEqual(cost[b"network-bytes-in"], sum(len(encode(command)) for command in commands))
            self.assertIn(f",usec={cost[b'cpu-usec']},", self.low.info("commandstats")[f"cmdstat_{commands[-1][0].lower()}"])


if __name__ == "__main__":
    unittest.main()
