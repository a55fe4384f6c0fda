#!/usr/bin/env python3
"""norn-server --compare: what would differ if norn took the place of a redis-server."""

import hashlib
import subprocess
import unittest

from certificates import Certificates
from cluster import me
from harness import HOST, NORN, free_port, wait_for
from peer import PEER, PeerCase
from replication import linked


def compare(old_port, new_port, *options):
    """(exit code, all that it printed)"""
    done = subprocess.run([NORN, "--compare", f"{HOST}:{old_port}", f"{HOST}:{new_port}", *options], text=True, check=False,
                          timeout=120, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.returncode, done.stdout


class Compare(PeerCase):
    def test_what_is_not_copied_is_named_and_no_secret_is(self):
        old = self.serve({"requirepass": "secret-1", "maxmemory": "100mb", "appendonly": "yes"}, PEER)
        new = self.serve({"masterauth": "secret-1"})
        with old.wire() as wire:
            wire.run("AUTH", "secret-1")
            wire.run("ACL", "SETUSER", "app", "on", ">secret-2", "~app:*", "+get")
        self.attach(new, old.port)
        code, said = compare(old.port, new.port, "--masterauth", "secret-1")
        self.assertEqual((code, said.splitlines()[1:]), (2, [
            '  user "app": only the old server has it', "  password (requirepass): only the old server has one",
            '  setting appendonly: "yes" on the old server, "no" on the new one',
            '  setting maxmemory: "104857600" on the old server, "0" on the new one', "4 differences found."]))

        new.ask("ACL", "SETUSER", "app", "on", ">secret-3", "~app:*", "+get")
        new.ask("CONFIG", "SET", "maxmemory", "100mb", "appendonly", "yes", "requirepass", "secret-4")
        code, said = compare(old.port, new.port, "--masterauth", "secret-1", "--requirepass", "secret-4")
        self.assertEqual((code, said.count("the new server has another"), said.splitlines()[-1]), (2, 2, "2 differences found."))
        for number in range(1, 5):
            self.assertNotIn(f"secret-{number}", said)
            self.assertNotIn(hashlib.sha256(f"secret-{number}".encode()).hexdigest()[:8], said)

        code, said = compare(old.port, new.port, "--masterauth", "secret-5")
        self.assertEqual(code, 1)
        self.assertIn("refuses the password", said)
        self.assertNotIn("secret-5", said)

    def test_a_command_that_was_taken_away_is_named_and_so_is_what_it_hides(self):
        old = self.other(config='rename-command FLUSHALL ""\nrename-command CONFIG hidden\n')
        code, said = compare(old.port, self.serve().port)
        self.assertEqual(code, 2)
        for words in ('command "flushall": the old server has renamed', "not compared: the old server refuses CONFIG GET",
                      "note: the new server is not a replica"):
            self.assertIn(words, said)

    def test_commands_that_both_have_renamed_are_no_difference(self):
        renames = 'rename-command FLUSHALL ""\nrename-command CONFIG hidden\n'
        old, new = self.other(config=renames), self.serve(config=renames)
        self.attach(new, old.port)
        code, said = compare(old.port, new.port, new.argv[1])
        self.assertEqual(code, 0, said)
        self.assertNotIn("hidden", said)

    def test_a_user_who_may_only_replicate(self):
        users = "user copier on >word +psync +replconf +ping\n"
        login = ["--masteruser", "copier", "--masterauth", "word"]
        old, new = self.other(config=users), self.serve({"masteruser": "copier", "masterauth": "word"}, config=users)
        self.attach(new, old.port)
        code, said = compare(old.port, new.port, *login)
        self.assertEqual(code, 0, said)
        new.ask("CONFIG", "SET", "requirepass", "unknown")
        code, said = compare(old.port, new.port, *login)
        self.assertEqual(code, 1, said)
        self.assertIn('refuses INFO to the user "copier"', said)

    def test_an_index_that_only_the_old_server_has_is_named(self):
        old = self.serve()
        old.ask("FT.CREATE", "books", "SCHEMA", "title", "TAG")
        code, said = compare(old.port, self.serve().port)
        self.assertEqual(code, 2)
        self.assertIn('index "books"', said)

    def test_wrong_addresses_are_errors(self):
        old, new = self.other(), self.serve()
        for ports, words in (((new.port, old.port), "name the old server first"), ((free_port(), new.port), "the comparison failed")):
            code, said = compare(*ports)
            self.assertEqual(code, 1, said)
            self.assertIn(words, said)

    def test_over_tls(self):
        certificates, ports = Certificates(self.path("tls")), (free_port(), free_port())
        certificates.make("node")
        self.other(certificates.flags("node", ports[0]))
        self.serve(certificates.flags("node", ports[1]))
        options = [word for name, value in certificates.flags("node", 0, tls_replication="yes").items() for word in ("--" + name, value)]
        code, said = compare(*ports, *options)
        self.assertEqual((code, said.splitlines()[-1]), (0, "No differences found."))
        code, said = compare(*ports)
        self.assertEqual(code, 1)
        self.assertIn("give --tls", said)

    def test_every_primary_of_a_cluster_is_compared(self):
        old = [self.node(path=PEER) for _ in range(3)]
        self.create(old, 0)
        new = self.node()
        self.cli("add-node", f"{HOST}:{new.port}", f"{HOST}:{old[1].port}", "--cluster-slave", "--cluster-master-id", me(old[1]).id)
        wait_for(lambda: linked(new), "the new node has a copy", 60)
        old[2].ask("CONFIG", "SET", "maxmemory-policy", "allkeys-lru")
        code, said = compare(old[0].port, new.port)
        self.assertEqual((code, said.count(" -> norn"), said.count("is not a replica"), said.count("maxmemory-policy")), (2, 3, 2, 1), said)

    def test_the_nodes_of_one_cluster_get_the_logins_of_both_urls(self):
        old, new = [self.node(path=PEER) for _ in range(3)], [self.node(), self.node()]
        self.create(old, 0)
        for node, primary in zip(new, old):
            self.cli("add-node", f"{HOST}:{node.port}", f"{HOST}:{primary.port}", "--cluster-slave", "--cluster-master-id", me(primary).id)
            wait_for(lambda node=node: linked(node), "the new node has a copy", 60)
        for node in old + new:
            node.ask("CONFIG", "SET", "requirepass", "old" if node in old else "new")
        done = subprocess.run([NORN, "--compare", f"redis://:old@{HOST}:{old[0].port}", f"redis://:new@{HOST}:{new[0].port}"], text=True,
                              capture_output=True, timeout=120, check=False)
        self.assertEqual((done.returncode, done.stdout.count(" -> norn")), (2, 3), done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
