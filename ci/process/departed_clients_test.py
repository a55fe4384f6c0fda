"""A client that has left takes nothing, and one that stays loses nothing of what it sent while it waited."""

import unittest

from certificates import Certificates
from harness import HOST, FolderCase, free_port, wait_for
from wire import Wire, encode, parse

POPS = (("BLPOP", "jobs", "0"), ("BLMOVE", "jobs", "taken", "LEFT", "LEFT", "0"), ("BLMPOP", "0", "1", "jobs", "LEFT"))


class DepartedClients(FolderCase):
    # With hz 1 no timer comes to the server's aid.
    FLAGS = {"hz": "1", "save": "", "threads": "1"}

    def setUp(self):
        super().setUp()
        self.server = self.start({**self.FLAGS, **self.more_flags()})
        self.db = self.server.wire()
        self.addCleanup(self.db.close)

    def more_flags(self):
        return {}

    def connect(self):
        return self.server.wire()

    def waiting(self, *command):
        worker = self.connect()
        self.addCleanup(worker.close)
        for _ in range(50):  # so many short requests take a connection to io_uring, where there is one
            worker.run("PING")
        worker.send(encode(command))
        wait_for(lambda: self.server.info("clients")["blocked_clients"] == "1", f"{command} waits")
        return worker

    def leave(self, worker):
        worker.close()
        for _ in range(20):  # rounds of the only event loop, which has the end of the connection before these
            self.db.run("PING")

    def test_a_job_stays_for_the_next_worker(self):
        for pop in POPS:
            for behind in (b"", encode(("QUIT",)), encode(("PING",)) * 100):
                with self.subTest(pop=pop[0], behind=len(behind)):
                    worker = self.waiting(*pop)
                    worker.send(behind)
                    self.leave(worker)
                    self.db.run("RPUSH", "jobs", "job")
                    self.assertEqual(self.db.run("LPOP", "jobs"), b"job")

    def test_a_paused_write_does_not_run(self):
        self.db.run("RPUSH", "jobs", "job")
        self.db.run("CLIENT", "PAUSE", "60000", "WRITE")
        self.leave(self.waiting("LPOP", "jobs"))
        self.db.run("CLIENT", "UNPAUSE")
        wait_for(lambda: self.server.info("clients")["blocked_clients"] == "0", "the wait has ended")
        self.assertEqual(self.db.run("LLEN", "jobs"), 1)

    def test_a_write_behind_wait_does_not_run(self):
        self.db.run("RPUSH", "jobs", "job")
        for wait in (("WAIT", "1", "0"), ("WAITAOF", "0", "1", "0")):
            with self.subTest(wait[0]):
                worker = self.waiting(*wait)
                waiter = next(line for line in self.db.run("CLIENT", "LIST").split(b"\n") if b"cmd=wait" in line).split()[0][3:]
                worker.send(encode(("LPOP", "jobs")))
                self.leave(worker)
                self.assertEqual((self.db.run("CLIENT", "UNBLOCK", waiter), self.db.run("LLEN", "jobs")), (0, 1))

    def test_a_paused_client_is_closed_at_once(self):
        self.db.run("CLIENT", "PAUSE", "60000", "WRITE")
        self.leave(self.waiting("LPOP", "jobs"))
        wait_for(lambda: self.server.info("clients")["blocked_clients"] == "0", "the wait has ended", 5)
        self.db.run("CLIENT", "UNPAUSE")

    def test_what_was_sent_meanwhile_runs_in_order(self):
        worker = self.waiting("BLPOP", "jobs", "0")
        value = b"v" * 300_000
        worker.send(encode(("SET", "k", value)) + encode(("BLPOP", "more", "0")) + encode(("GET", "k"))[:-3])
        self.assertEqual(self.db.run("EXISTS", "k"), 0)
        self.db.run("RPUSH", "jobs", "1")
        self.assertEqual([parse(worker.read_raw()) for _ in range(2)], [[b"jobs", b"1"], "OK"])
        worker.send(encode(("GET", "k"))[-3:])
        self.db.run("RPUSH", "more", "2")
        self.assertEqual([parse(worker.read_raw()) for _ in range(2)], [[b"more", b"2"], value])


class DepartedClientsOfEpoll(DepartedClients):
    def more_flags(self):
        return {"event-loop": "epoll"}


class DepartedClientsOfTls(DepartedClients):
    def more_flags(self):
        self.certificates, self.tls_port = Certificates(self.path("certificates")), free_port()
        self.certificates.make("server")
        self.certificates.make("client")
        return self.certificates.flags("server", self.tls_port)

    def connect(self):
        return Wire((HOST, self.tls_port), tls=self.certificates.client("client"))


if __name__ == "__main__":
    unittest.main()
