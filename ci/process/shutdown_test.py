#!/usr/bin/env python3
"""The planned end of a server: what was acknowledged is at the replicas and on the disk, or the server serves on and says why."""

import os
import signal
import threading
import time

from cluster import ClusterCase, cluster_info, me
from harness import FolderCase, Server, wait_for
from replication import ReplicationCase, linked, offset
from wire import ErrorReply, WireError, encode

FAILED = ErrorReply("ERR Errors trying to SHUTDOWN. Check logs.")
# More than the kernel keeps between a server that writes and a replica that does not read.
BEHIND = 32


def waits(server):
    """How long it will wait for replicas at most; 0: it does not."""
    return int(server.info("server").get("shutdown_in_milliseconds", 0))


def settle():
    """A signal counts again a moment after writes run again."""
    time.sleep(0.2)


def await_online(primary):
    """The replica shows its link as up a moment before the primary has its first acknowledgement."""
    wait_for(lambda: "state=online" in primary.info("replication").get("slave0", ""), "the replica is online")


def fall_behind(primary, replica):
    """The replica stands still, and misses most of what the primary acknowledges."""
    replica.suspend()
    with primary.wire() as wire:
        for number in range(BEHIND):
            assert wire.run("SET", f"big:{number}", b"x" * (1 << 20)) == "OK"


class FullSync(ReplicationCase):
    def test_a_full_sync_that_cancels_the_final_save_does_not_cancel_the_stop(self):
        old_keys = 1_000_000
        primary, replica = self.serve(), self.start({"save": "3600 1"})
        primary.ask("SET", "new", "1")
        replica.ask("DEBUG", "POPULATE", old_keys)
        primary.suspend()
        self.addCleanup(primary.process.send_signal, signal.SIGCONT)
        replica.ask("REPLICAOF", "127.0.0.1", primary.port)
        replica.process.send_signal(signal.SIGTERM)
        wait_for(lambda: "Saving the final" in replica.log(), "the final save begins")
        primary.process.send_signal(signal.SIGCONT)
        self.assertEqual(replica.wait_exit(), 0)
        # On a busy machine the save may end first.
        keys = 1 if "Cancelling the save" in replica.log() else old_keys
        again = self.start({"save": ""})
        wait_for(lambda: again.ask("DBSIZE") == keys, "the snapshot has the last data")


class Replicas(ReplicationCase):
    def end(self, server, how=signal.SIGTERM):
        """Asks for it by a signal, or by a command whose connection it returns."""
        if isinstance(how, signal.Signals):
            server.process.send_signal(how)
            return None
        wire = server.wire(60)
        self.addCleanup(wire.close)
        wire.send(encode(how))
        return wire

    def behind(self, flags=None, **how):
        primary, replica = self.pair(flags, **how)[:2]
        await_online(primary)
        self.addCleanup(self.go_on, replica)
        fall_behind(primary, replica)
        return primary, replica

    def go_on(self, replica):
        if replica.alive():
            replica.process.send_signal(signal.SIGCONT)

    def has_all(self, replica, beside=0):
        wait_for(lambda: replica.ask("DBSIZE") == BEHIND + beside, "the replica has applied what it got")

    def test_a_lagging_replica_gets_everything_first(self):
        for how in (signal.SIGTERM, signal.SIGINT, ["SHUTDOWN"], ["SHUTDOWN", "SAVE"]):
            with self.subTest(how):
                primary, replica = self.behind()
                self.end(primary, how)
                wait_for(lambda s=primary: 0 < waits(s) <= 10_000, "it waits")
                with primary.wire() as writer, primary.wire() as reader:
                    writer.send(encode(["SET", "late", "1"]))
                    self.assertEqual(reader.run("EXISTS", "big:1", "late"), 1)
                    self.go_on(replica)
                    self.assertEqual(writer.read_until_closed(), b"", "what is not kept is not acknowledged")
                self.assertEqual(primary.wait_exit(), 0)
                self.has_all(replica)
                self.assertIn("1 of 1 replicas are in sync when shutting down", primary.log())
                self.assertNotIn("Lagging replica", primary.log())
                replica.stop()

    def test_it_waits_for_the_last_of_several(self):
        primary, replica = self.pair()
        others = [self.serve(), self.serve()]
        for other in others:
            self.attach(other, primary.port)
        self.addCleanup(self.go_on, replica)
        fall_behind(primary, replica)
        self.end(primary)
        wait_for(lambda: waits(primary), "it waits")
        for other in others:
            self.has_all(other)
        self.assertTrue(primary.alive())
        self.go_on(replica)
        self.assertEqual(primary.wait_exit(), 0)
        self.has_all(replica)
        self.assertIn("3 of 3 replicas are in sync", primary.log())

    def test_a_replica_that_loses_its_link_meanwhile_may_return(self):
        primary, replica, link = self.pair({"repl-backlog-size": "100mb"}, through=True)
        self.addCleanup(self.go_on, replica)
        fall_behind(primary, replica)
        self.end(primary)
        wait_for(lambda: waits(primary), "it waits")
        link.cut()
        self.go_on(replica)
        self.assertEqual(primary.wait_exit(), 0)
        self.has_all(replica)

    def test_not_for_ever(self):
        primary, replica = self.behind({"shutdown-timeout": "1"})
        begun = time.monotonic()
        self.end(primary)
        self.assertEqual(primary.wait_exit(), 0)
        self.assertGreaterEqual(time.monotonic() - begun, 1)
        self.assertRegex(primary.log(), rf"Lagging replica \S+:{replica.port} reported offset [1-9]\d{{6,}} behind primary, lag=\d+, state=online")
        self.assertIn("0 of 1 replicas are in sync", primary.log())

    def test_a_copy_that_nobody_reads_does_not_hold_the_last_snapshot_back(self):
        server = self.serve({"shutdown-timeout": "1", "save": "3600 1", "rdbcompression": "no"})
        with server.wire() as wire, server.wire() as reader:
            for number in range(BEHIND):
                wire.run("SET", number, os.urandom(1 << 20))
            reader.send(b"REPLCONF capa eof capa psync2\r\nPSYNC ? -1\r\n")
            wait_for(lambda: "state=send_bulk" in server.info("replication").get("slave0", ""), "the copy is under way")
            self.end(server)
            self.assertEqual(server.wait_exit(30), 0)
        self.assertGreater(os.path.getsize(os.path.join(server.folder, "dump.rdb")), BEHIND << 20)

    def test_not_when_told_so(self):
        for flags, how in (({}, ["SHUTDOWN", "NOW"]), ({"shutdown-timeout": "0"}, ["SHUTDOWN"]),
                           ({"shutdown-on-sigterm": "now"}, signal.SIGTERM)):
            with self.subTest(how):
                primary, replica = self.behind({"shutdown-timeout": "600", **flags})
                self.end(primary, how)
                self.assertEqual(primary.wait_exit(20), 0)
                self.assertNotIn("Waiting for replicas", primary.log())
                self.go_on(replica)
                replica.stop()

    def test_an_end_without_waiting_still_sends_what_there_is(self):
        for _ in range(5):
            primary, replica = self.serve(threads=4), self.serve()
            self.attach(replica, primary.port)
            await_online(primary)
            with primary.wire() as wire:
                writes = b"".join(encode(["SET", number, b"x" * 10_000]) for number in range(2000))
                wire.send(writes + encode(["SHUTDOWN", "NOW"]))
                wire.read_until_closed()
            self.assertEqual(primary.wait_exit(), 0)
            wait_for(lambda r=replica: r.ask("DBSIZE") == 2000, "the replica has all", 10)
            replica.stop()

    def test_aborted(self):
        primary, replica = self.behind({"shutdown-timeout": "600"})
        self.assertEqual(primary.ask("SHUTDOWN", "ABORT"), ErrorReply("ERR No shutdown in progress."))
        blocked = [self.end(primary, ["SHUTDOWN"]) for _ in range(2)]
        wait_for(lambda: primary.info("clients")["blocked_clients"] == "2", "both clients wait")
        self.assertEqual(primary.ask("CLIENT", "LIST").count(b"cmd=shutdown"), 2)
        self.assertEqual(primary.ask("SHUTDOWN", "ABORT"), "OK")
        for wire in blocked:
            self.assertEqual(wire.read_raw(), b"-" + str(FAILED).encode() + b"\r\n")
            self.assertEqual(wire.run("SET", "after", "1"), "OK", "the connection serves on, and writes run")
        self.assertIn("Shutdown manually aborted", primary.log())
        self.assertNotIn("shutdown_in_milliseconds", primary.info("server"))
        # The next request starts from the beginning, and a signal is as good as a command.
        for _ in range(2):
            self.end(primary)
            wait_for(lambda: waits(primary), "it waits")
            self.assertEqual(primary.ask("SHUTDOWN", "ABORT"), "OK")
            wait_for(lambda: primary.ask("SET", "after", "1") == "OK", "writes run")
            settle()
        self.end(primary)
        wait_for(lambda: waits(primary), "it waits")
        self.go_on(replica)
        self.assertEqual(primary.wait_exit(), 0)
        self.has_all(replica, beside=1)

    def test_pauses_of_clients_are_their_own_matter(self):
        primary, replica = self.behind({"shutdown-timeout": "600"})
        self.assertEqual(primary.ask("CLIENT", "PAUSE", 600_000, "WRITE"), "OK")
        self.end(primary)
        wait_for(lambda: waits(primary), "it waits")
        self.assertEqual(primary.ask("SHUTDOWN", "ABORT"), "OK")
        with primary.wire(1) as wire:
            with self.assertRaises(TimeoutError):
                wire.run("SET", "a", "1")  # the pause outlives the shutdown
            self.assertEqual(primary.ask("CLIENT", "UNPAUSE"), "OK")
            wait_for(lambda: primary.ask("EXISTS", "a") == 1, "the held write runs")
        settle()
        self.end(primary)
        wait_for(lambda: waits(primary), "it waits")
        for words in (["CLIENT", "PAUSE", 1, "WRITE"], ["CLIENT", "UNPAUSE"]):
            self.assertEqual(primary.ask(*words), "OK")
            with primary.wire(1) as wire, self.assertRaises(TimeoutError):
                wire.run("SET", "b", "1")  # and the shutdown's hold any pause
        self.go_on(replica)
        self.assertEqual(primary.wait_exit(), 0)
        self.has_all(replica, beside=1)

    def test_a_failover_holds_writes_whatever_pauses_do(self):
        primary, replica = self.behind({"shutdown-timeout": "600"})
        self.assertEqual(primary.ask("FAILOVER"), "OK")
        self.assertEqual(primary.ask("CLIENT", "UNPAUSE"), "OK")
        with primary.wire(1) as wire, self.assertRaises(TimeoutError):
            wire.run("SET", "a", "1")
        self.end(primary)
        wait_for(lambda: waits(primary), "it waits")
        self.assertEqual(primary.ask("SHUTDOWN", "ABORT"), "OK")
        with primary.wire(1) as wire, self.assertRaises(TimeoutError):
            self.fail(f"{wire.run('SET', 'a', '1')}: {primary.log()}")
        self.go_on(replica)
        wait_for(lambda: replica.info("replication")["role"] == "master", "the replica leads", 60)
        wait_for(lambda: linked(primary), "the primary follows it")
        self.has_all(replica)

    def test_signals_while_it_waits(self):
        with Server({"shutdown-timeout": "600", "save": "", "repl-diskless-sync-delay": "0"}) as primary:
            self.insist(primary)

    def insist(self, primary):
        replica = self.serve()
        self.attach(replica, primary.port)
        self.addCleanup(self.go_on, replica)
        fall_behind(primary, replica)
        for _ in range(3):
            self.end(primary)
            wait_for(lambda: waits(primary), "it waits")
        self.end(primary, signal.SIGINT)  # somebody insists
        self.assertEqual(primary.wait_exit(), 1)
        self.assertIn("You insist", primary.log())


class Disk(FolderCase):
    """A folder lies where the snapshot belongs, and saving fails until it is gone."""

    def obstructed(self, flags=None):
        server = self.start({"save": "3600 1", **(flags or {})})
        self.assertEqual(server.ask("SET", "a", "1"), "OK")
        os.makedirs(self.path("dump.rdb", "x"))
        return server

    def clear(self):
        os.rmdir(self.path("dump.rdb", "x"))
        os.rmdir(self.path("dump.rdb"))

    def await_failures(self, server, count):
        wait_for(lambda: server.log().count("Errors trying to shut down") == count, f"end number {count} fails")

    def test_each_signal_tries_again(self):
        server = self.obstructed()
        for count, number in enumerate((signal.SIGTERM, signal.SIGINT, signal.SIGTERM, signal.SIGINT), 1):
            server.process.send_signal(number)
            self.await_failures(server, count)
            wait_for(lambda: server.ask("INCR", "a"), "writes run")
            settle()
        self.clear()
        server.process.send_signal(signal.SIGTERM)
        self.assertEqual(server.wait_exit(), 0)
        server.stop()
        self.assertEqual(self.start().ask("GET", "a"), b"5")

    def test_a_replica_may_sync_as_soon_as_the_shutdown_has_failed(self):
        server = self.obstructed()
        with server.wire() as replica:
            self.assertEqual(server.ask("SHUTDOWN"), FAILED)
            self.clear()
            self.assertEqual(replica.run("REPLCONF", "capa", "eof"), "OK")
            replica.send(encode(["PSYNC", "?", "-1"]))
            self.assertNotIn(b"shutting down", replica.socket.recv(100))

    def test_commands_are_told(self):
        server = self.obstructed()
        for words in (["SHUTDOWN"], ["SHUTDOWN", "NOW"], ["SHUTDOWN", "SAVE"]):
            self.assertEqual(server.ask(*words), FAILED)
            self.assertEqual(server.ask("SET", "a", "2"), "OK")
        with server.wire() as wire:
            wire.send(encode(["SHUTDOWN", "FORCE"]))
            self.assertEqual(wire.read_until_closed(), b"")
        self.assertEqual(server.wait_exit(), 0)
        self.clear()

    def test_a_forcing_signal(self):
        server = self.obstructed({"shutdown-on-sigterm": "force save"})
        server.process.send_signal(signal.SIGTERM)
        self.assertEqual(server.wait_exit(), 0)
        self.assertIn("Exit anyway", server.log())
        self.clear()

    def test_what_a_signal_saves(self):
        for option, save, kept in (("default", "3600 1", 1), ("default", "", 0), ("nosave", "3600 1", 0), ("save", "", 1),
                                   ("nosave now force", "3600 1", 0), ("save now", "", 1)):
            for number, name in ((signal.SIGTERM, "shutdown-on-sigterm"), (signal.SIGINT, "shutdown-on-sigint")):
                with self.subTest(option=option, save=save, signal=number):
                    folder = self.path(f"{number}-{option}-{save or 'off'}")
                    os.makedirs(folder)
                    server = self.start({"save": save}, folder=folder)
                    self.assertEqual(server.ask("CONFIG", "SET", name, option), "OK")
                    server.ask("SET", "a", "1")
                    server.process.send_signal(number)
                    self.assertEqual(server.wait_exit(), 0)
                    self.assertEqual(os.path.exists(os.path.join(folder, "dump.rdb")), bool(kept))

    def test_a_log_that_is_not_there_yet(self):
        server = self.start({"save": ""}, threads=2)
        with server.wire(60) as wire:
            wire.run("DEBUG", "POPULATE", 1_000_000, "filler", 100)
            wire.send(encode(["CONFIG", "SET", "appendonly", "yes"]) + encode(["SHUTDOWN", "NOW"]))
            self.assertEqual(wire.read_raw(), b"+OK\r\n")
            self.assertEqual(wire.read_raw(), b"-" + str(FAILED).encode() + b"\r\n")
        self.assertIn("Writing initial AOF, can't exit", server.log())
        server.process.send_signal(signal.SIGTERM)  # which has time
        self.assertEqual(server.wait_exit(), 0)
        server.stop()
        self.assertEqual(self.start({"save": "", "appendonly": "yes"}).ask("DBSIZE"), 1_000_000)

    def test_an_end_while_it_starts_keeps_the_snapshot(self):
        server = self.start({"save": "3600 1"})
        with server.wire(60) as wire:
            wire.run("DEBUG", "POPULATE", 300_000, "filler", 50)
        server.process.send_signal(signal.SIGTERM)
        self.assertEqual(server.wait_exit(), 0)
        server.stop()
        for turn in range(12):
            server = self.start({"save": "3600 1"}, wait=False)
            wait_for(lambda s=server: "norn is starting" in s.log(), "the process runs")
            time.sleep(turn * 0.015)  # the moment is the matter
            server.process.send_signal(signal.SIGTERM)
            self.assertEqual(server.wait_exit(), 0, server.log())
            server.stop()
        self.assertEqual(self.start().ask("DBSIZE"), 300_000)


class Cluster(ClusterCase):
    def test_whoever_takes_over_has_all(self):
        # A replica that is declared failed is not awaited, so its pause must stay below the node timeout.
        servers = [self.node(flags={"appendonly": "yes", "cluster-node-timeout": "15000", "target-sync-replicas": "0"}) for _ in range(6)]
        self.create(servers, 1)
        primary = servers[0]
        replica = next(s for s in servers[3:] if me(s).primary == me(primary).id)
        wait_for(lambda: linked(replica) and offset(replica) == offset(primary), "the replica is there")
        tag = self.tag_of(primary)
        replica.suspend()
        self.addCleanup(lambda: replica.alive() and replica.process.send_signal(signal.SIGCONT))
        answered, refused = [], []

        def write():
            with primary.wire() as wire:
                try:
                    for number in range(100_000):
                        reply = wire.run("SET", f"{{{tag}}}{number}", b"x" * 100_000)
                        if str(reply).startswith("MOVED"):  # it has handed over
                            return
                        (answered if reply == "OK" else refused).append(number)
                except (OSError, WireError):
                    pass
        writer = threading.Thread(target=write)
        writer.start()
        wait_for(lambda: len(answered) > 100, "writes are acknowledged")
        primary.process.send_signal(signal.SIGTERM)
        wait_for(lambda: waits(primary), "it waits")
        replica.process.send_signal(signal.SIGCONT)
        self.assertEqual(primary.wait_exit(), 0)
        writer.join()
        wait_for(lambda: me(replica).is_primary() and cluster_info(replica)["cluster_state"] == "ok", "the replica leads")
        with replica.wire() as wire:
            missing = [number for number in answered if wire.run("EXISTS", f"{{{tag}}}{number}") != 1]
        self.assertEqual((missing, refused), ([], []))

    def tag_of(self, server):
        """A hash tag whose slot it serves."""
        for number in range(1000):
            if server.ask("SET", f"{{{number}}}", "1") == "OK":
                return str(number)
        raise AssertionError("it serves no slot")
