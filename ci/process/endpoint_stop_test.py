"""A planned stop of an endpoint, or of an owner behind one, finishes or cancels what is in flight."""

import os
import signal
import socket
import unittest

from endpoint_shared_test import SharedCase, is_ready
from endpoint_test import OLDER, await_blocked, code
from endpoints import HIGH, LOW, count, pipeline
from harness import HOST, wait_for
from wire import encode, parse

# No frozen node is suspected, and no wait ends early on a slow machine.
PATIENT = {"cluster-node-timeout": "30000", "shutdown-timeout": "30"}
PROXY = {**PATIENT, "endpoint-only": "yes"}


class StopCase(SharedCase):
    def freeze(self, server):
        server.suspend()
        self.addCleanup(server.process.send_signal, signal.SIGCONT)

    def forward(self, endpoint, *commands, forwarded=1):
        """Returns a new client once the endpoint has sent so many of its commands."""
        wire = self.connect(endpoint)
        before = count(endpoint, "endpoint_forwarded_commands")
        wire.send(b"".join(map(encode, commands)))
        wait_for(lambda: count(endpoint, "endpoint_forwarded_commands") >= before + forwarded, "the commands are forwarded")
        return wire

    def await_drain(self, server):
        wait_for(lambda: not server.alive() or "Waiting for the commands of endpoints" in server.log(), "the stop waits")
        self.assertTrue(server.alive())
        self.assertFalse(is_ready(server))
        self.assertRaises(ConnectionRefusedError, socket.create_connection, (HOST, self.ports[server.port][0]))


class EndpointStops(StopCase):
    def assert_finishes(self, endpoint, owner, stop):
        idle = self.forward(endpoint, ("BRPOP", HIGH + "empty", 0))
        await_blocked(owner, 1)
        owner.ask("RPUSH", HIGH + "jobs", "job")
        self.freeze(owner)
        increment = ("INCR", HIGH + "n")
        popper = self.forward(endpoint, ("BRPOP", HIGH + "jobs", 0))
        writer = self.forward(endpoint, increment, increment, ("MULTI",), increment, ("EXEC",), forwarded=2)
        stop()
        self.await_drain(endpoint)
        writer.send(encode(increment))
        owner.process.send_signal(signal.SIGCONT)
        self.assertEqual(parse(popper.read_until_closed())[1], b"job")
        self.assertEqual(writer.read_until_closed(), b":1\r\n:2\r\n+OK\r\n+QUEUED\r\n*1\r\n:3\r\n")
        self.assertEqual(idle.read_until_closed(), b"")
        self.assertEqual(endpoint.wait_exit(), 0)
        self.assertEqual(owner.ask("GET", HIGH + "n"), b"3")

    def test_sigterm_of_a_proxy(self):
        owner, proxy = self.member(PATIENT), self.member(PROXY, threads=1)
        self.form([owner], others=[proxy])
        self.assert_finishes(proxy, owner, proxy.process.terminate)

    def test_shutdown_of_a_data_node(self):
        endpoint, owner = self.member({**PATIENT, "shutdown-timeout": "8"}), self.member(PATIENT)
        self.form([endpoint, owner])
        local = self.connect(endpoint)
        local.send(encode(("BLPOP", LOW, 0)))
        await_blocked(endpoint, 1)
        with endpoint.wire() as admin:
            self.assert_finishes(endpoint, owner, lambda: admin.send(encode(("SHUTDOWN", "NOSAVE"))))
        self.assertEqual(local.read_until_closed(), b"")

    def test_a_silent_owner_holds_up_neither_the_stop_nor_other_replies(self):
        low, high = self.member(PATIENT), self.member(PATIENT)
        proxy = self.member({**PROXY, "shutdown-timeout": "1", "endpoint-strict-order": "no"})
        self.form([low, high], others=[proxy])
        low.ask("RPUSH", LOW, "job")
        wire = self.connect(proxy)
        self.assertEqual(wire.run("EXISTS", HIGH), 0)
        self.freeze(high)
        wire.send(encode(("INCR", HIGH)) + encode(("LPOP", LOW)))
        wait_for(lambda: low.ask("LLEN", LOW) == 0, "the job is popped")
        self.assertEqual(proxy.stop(), 0)
        self.assertEqual([code(parse(wire.read_raw())) for _ in range(2)], ["UNCOMMITTED", b"job"])

    def assert_serves_after_an_abort(self, high):
        low, proxy = self.member(PATIENT), self.member(PROXY)
        self.form([low, high], others=[proxy])
        popper = self.forward(proxy, ("BRPOP", HIGH, 0))
        await_blocked(high, 1)
        self.freeze(low)
        writer = self.forward(proxy, ("INCR", LOW))
        with proxy.wire() as admin:
            admin.send(encode(("SHUTDOWN",)))
            self.await_drain(proxy)
            await_blocked(high, 0)
            high.ask("RPUSH", HIGH, "job")
            self.assertEqual(high.ask("LLEN", HIGH), 1)
            self.assertEqual(proxy.ask("SHUTDOWN", "ABORT"), "OK")
            self.assert_error(parse(admin.read_raw()), "Errors trying to SHUTDOWN")
        low.process.send_signal(signal.SIGCONT)
        self.assertEqual(parse(popper.read_raw())[1], b"job")
        self.assertEqual(parse(writer.read_raw()), 1)
        self.assertEqual([wire.run("INCR", LOW) for wire in (writer, self.connect(proxy))], [2, 3])
        wait_for(lambda: is_ready(proxy), "it is ready again")

    def test_an_aborted_stop_serves_again(self):
        self.assert_serves_after_an_abort(self.member(PATIENT))

    def test_a_pop_is_cancelled_at_an_older_owner_too(self):
        self.assert_serves_after_an_abort(self.node(path=OLDER, flags={"cluster-node-timeout": "30000"}))

    def test_a_failed_stop_serves_again(self):
        server = self.member(PATIENT)
        self.form([server])
        os.mkdir(os.path.join(server.folder, "dump.rdb"))
        self.assert_error(server.ask("SHUTDOWN", "SAVE"), "Errors trying to SHUTDOWN")
        self.assertEqual(pipeline(self.connect(server), ("INCR", LOW), ("INCR", LOW)), [1, 2])


class OwnerStops(StopCase):
    def test_a_popped_job_arrives_and_other_commands_wait_for_the_restart(self):
        owner, proxy = self.member(PATIENT), self.member(PROXY)
        self.form([owner], others=[proxy])
        popper, waiter = self.forward(proxy, ("BRPOP", "jobs", 0)), self.forward(proxy, ("BRPOP", "later", 0))
        await_blocked(owner, 2)
        job = b"x" * 30_000_000  # more than the link's buffers hold
        # The upload comes first, because an owner returns the blocked pops of an endpoint that has been silent for 2 s.
        owner.ask("RPUSH", "{jobs}staged", job)
        self.freeze(proxy)
        self.assertEqual(owner.ask("RENAME", "{jobs}staged", "jobs"), "OK")
        owner.process.terminate()
        self.await_drain(owner)
        proxy.process.send_signal(signal.SIGCONT)
        self.assertTrue(parse(popper.read_raw()) == [b"jobs", job])
        popper.send(encode(("INCR", "n")))
        self.assertEqual(owner.stop(), 0)
        owner = self.restart(owner)
        self.assertEqual(parse(popper.read_raw()), 1)
        self.assertEqual(pipeline(popper, ("GET", "n"), ("RPUSH", "later", "job")), [b"1", 1])
        self.assertEqual(parse(waiter.read_raw()), [b"later", b"job"])


if __name__ == "__main__":
    unittest.main()
