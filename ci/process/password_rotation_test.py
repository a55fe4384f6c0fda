"""A password changes with an overlap, and the later of a change in a node's files and one at an endpoint wins."""

import os
import subprocess
import tempfile
import unittest

from cluster import unlock
from endpoints import EndpointCase, pipeline
from harness import HOST, NORN, free_port, wait_for
from wire import Wire

PASSWORDS = ("first", "second", "third", "shared")
SECRET = {"cluster-secret": "a-secret-of-this-test"}
ADMIN = "user admin on >pw ~* &* +@all\n"


def valid_at(port, user="default"):
    with Wire((HOST, port)) as wire:
        return {password for password in PASSWORDS if wire.run("AUTH", user, password) == "OK"}


class Rotation(EndpointCase):
    def test_the_later_change_wins(self):
        endpoint, sentinel = free_port(), free_port()
        flags = {"endpoint-port": str(endpoint), "sentinel-port": str(sentinel), "cluster-single-shard": "yes", "requirepass": "first",
                 "cluster-secret": "a-secret-of-this-test", "sentinel-password": "second", "sentinel-password-previous": "first"}
        server = self.node(flags=flags)

        def restart(more):
            self.assertEqual(server.stop(), 0)
            return self.again(server, {**flags, **more})

        with server.wire() as wire:
            wire.run("AUTH", "first")
            wire.run("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        with Wire((HOST, endpoint)) as wire:
            wire.run("AUTH", "first")
            wait_for(lambda: wire.run("CONFIG", "SET", "requirepass", "shared") == "OK", "the endpoint takes the change")
            self.assertEqual(wire.run("ACL", "SETUSER", "app", "on", ">pw", "+@read"), "OK")
            self.assertEqual(len(wire.run("ACL", "GETUSER", "default")[3]), 1)
        self.assertEqual(valid_at(sentinel), {"first", "second"})
        with Wire((HOST, sentinel)) as wire:
            wait_for(lambda: wire.run("AUTH", "app", "pw") == "OK", "Sentinel's port admits the user")
        server = restart({})
        self.assertEqual(valid_at(server.port), {"shared"})
        server = restart({"requirepass": "third", "requirepass-previous": "second"})
        self.assertEqual(valid_at(server.port), {"second", "third"})
        for _ in range(2):
            server = restart({"requirepass": "third"})
            self.assertEqual(valid_at(server.port), {"third"})

    def pair(self, flags, **how):
        """Returns a node with all slots, a second node, and a client of the first one's endpoint."""
        first, second = (self.member({**SECRET, **flags}, **how) for _ in range(2))
        for server in (first, second):
            unlock(server, "admin", "pw")
        self.form([first], others=[second])
        return first, second, self.admin_at(first)

    def admin_at(self, server):
        wire = self.connect(server)
        self.assertEqual(wire.run("AUTH", "admin", "pw"), "OK")
        return wire

    def restart(self, server, flags, **how):
        server.kill()
        server = self.member({**SECRET, **flags}, folder=server.folder, port=server.port, **how)
        unlock(server, "admin", "pw")
        return server

    def test_a_change_of_one_file_reaches_all_nodes_once(self):
        def users(app, more=""):
            return f"{ADMIN}user app on >{app} +@all\n{more}"
        first, second, admin = self.pair({"requirepass": "first"}, config=users("first", "user gone on >first\nuser kept on >first\n"))
        for user in ("default", "app", "gone", "kept"):
            self.assertEqual(admin.run("ACL", "SETUSER", user, "resetpass", ">shared", "-echo"), "OK")
        self.assertEqual(admin.run("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "lfu-log-factor", "7"), "OK")
        flags, config = {"requirepass": "second", "maxmemory-policy": "allkeys-lfu"}, users("second", "user kept on >first +get\n")

        def state_of(server):
            options = [server.ask("CONFIG", "GET", name)[1] for name in ("maxmemory-policy", "lfu-log-factor")]
            return [valid_at(server.port, user) for user in ("default", "app", "gone", "kept")], options
        expected = [{"second"}, {"second"}, set(), {"shared"}], [b"allkeys-lfu", b"7"]
        second = self.restart(second, flags, config=config)
        self.assertEqual(state_of(second), expected)
        wait_for(lambda: state_of(first) == expected, "the node with the old file has the changes")
        self.assertIn(b"-echo", first.ask("ACL", "GETUSER", "app")[5])
        self.assertEqual(first.ask("ACL", "GETUSER", "kept")[5], b"-@all +get")
        self.assertEqual(admin.run("CONFIG", "SET", "requirepass", "third"), "OK")
        first = self.restart(first, flags, config=config)
        self.assertEqual(self.admin_at(first).run("ACL", "SETUSER", "app", "-time"), "OK")
        self.assertEqual([valid_at(server.port) for server in (first, second)], [{"third"}] * 2)

    def test_a_saved_value_does_not_return(self):
        first, second, admin = self.pair({"requirepass": "first"}, config=ADMIN)
        for command in ("requirepass second", "lfu-log-factor 7"):
            self.assertEqual(admin.run("CONFIG", "SET", *command.split()), "OK")
        self.assertEqual(second.ask("CONFIG", "REWRITE"), "OK")
        second.kill()
        for command in ("requirepass third", "lfu-log-factor 8"):
            wait_for(lambda command=command: admin.run("CONFIG", "SET", *command.split()) == "OK", "the endpoint takes the change")
        second = self.restart(second, {}, file=os.path.join(second.folder, "server.conf"))
        self.assertEqual(self.admin_at(second).run("CONFIG", "GET", "lfu-log-factor")[1], b"8")
        self.assertEqual([valid_at(server.port) for server in (first, second)], [{"third"}] * 2)
        with second.wire() as wire:
            steps = (("ACL", "SETUSER", "default", ">shared"), ("CONFIG", "REWRITE"), ("ACL", "SETUSER", "default", "<third"), ("CONFIG", "REWRITE"))
            self.assertEqual(pipeline(wire, *steps), ["OK"] * 4)
        wait_for(lambda: [valid_at(server.port) for server in (first, second)] == [{"shared"}] * 2, "the saved change reaches both nodes")

    def test_only_by_the_option_a_new_node_brings_its_password(self):
        flags = {"requirepass": "first", "requirepass-overrides-shared": "yes"}
        first, _, admin = self.pair(flags, config=ADMIN)
        self.assertEqual(admin.run("CONFIG", "SET", "requirepass", "shared"), "OK")
        for more, expected in (({}, "shared"), ({"requirepass": "second", "requirepass-overrides-shared": "no"}, "shared"),
                               ({"requirepass": "third"}, "third")):
            new = self.member({**SECRET, **flags, **more, "cluster-seeds": f"{HOST}:{first.port + 10000}"}, config=ADMIN)
            self.admin_at(new)
            wait_for(lambda new=new, expected=expected: valid_at(first.port) == valid_at(new.port) == {expected}, expected)

    def test_a_change_of_rights_leaves_the_passwords_to_the_configuration(self):
        def write_users(text):
            with open(self.path("users.acl"), "w", encoding="utf-8") as file:
                file.write(text)
        write_users("user app on >first +@all\nuser gone on >first +@all\nuser own on >first +@all\n")
        endpoint = free_port()
        flags = {"endpoint-port": str(endpoint), "cluster-secret": "a-secret-of-this-test", "aclfile": self.path("users.acl"), "requirepass": "second"}
        server = self.node(flags={**flags, "requirepass-previous": "first"})
        with server.wire() as admin, Wire((HOST, endpoint)) as wire, server.wire() as gone:
            admin.run("AUTH", "second")
            admin.run("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
            wire.run("AUTH", "second")
            gone.run("AUTH", "gone", "first")
            wait_for(lambda: wire.run("ACL", "SETUSER", "own", "resetpass", ">shared") == "OK", "the endpoint takes the change")
            for user in ("default", "app", "gone", "own") * 2:
                self.assertEqual(wire.run("ACL", "SETUSER", user, "-echo"), "OK")
            admin.run("ACL", "SETUSER", "app", "resetpass", ">second")
            self.assertEqual(wire.run("ACL", "SETUSER", "app", "-time"), "OK")
            self.assertEqual(valid_at(server.port, "app"), {"second"})
            write_users("user app on >third +@all\nuser own on >third +@all\n")
            self.assertEqual(admin.run("ACL", "LOAD"), "OK")
            self.assertEqual(gone.read_until_closed(), b"")
        self.assertEqual([valid_at(server.port, user) for user in ("app", "gone", "own")], [{"third"}, set(), {"third"}])
        self.assertEqual(server.stop(), 0)
        server = self.again(server, flags)
        self.assertEqual([valid_at(server.port, user) for user in ("default", "app", "gone", "own")], [{"second"}, {"third"}, set(), {"third"}])
        with server.wire() as wire:
            wire.run("AUTH", "app", "third")
            self.assertIn("NOPERM", str(wire.run("ECHO", "x")))

    def test_the_first_change_of_rights_stores_a_password_from_the_normal_port(self) -> None:
        with open(self.path("users.acl"), "w", encoding="utf-8") as file:
            file.write("user app on >first +@all\n")
        endpoint = free_port()
        flags = {"endpoint-port": str(endpoint), "cluster-secret": "a-secret-of-this-test", "aclfile": file.name}
        server = self.node(flags=flags)
        server.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        self.assertEqual(server.ask("ACL", "SETUSER", "app", "resetpass", ">second"), "OK")
        with Wire((HOST, endpoint)) as wire:
            wait_for(lambda: wire.run("ACL", "SETUSER", "app", "-echo") == "OK", "the endpoint takes the change")
        self.assertEqual(server.stop(), 0)
        self.assertEqual(valid_at(self.again(server, flags).port, "app"), {"second"})

    def test_no_error_repeats_a_password(self):
        server = self.start()
        for command in ("SETUSER u <sesame", "SETUSER u #sesame", "SETUSER u (+get >sesame)", "SETUSER u (>sesame", "SETROLE r (>sesame)"):
            error = str(server.ask("ACL", *command.split()))
            self.assertEqual(("(redacted)" in error, "sesame" in error), (True, False), error)
        acl_lines = ("user u (+get >xq7zk9)", "user u (+nosuch >xq7zk9)", "user u on xq7zk9", "role r xq7zk9", "role r (+get xq7zk9)")
        for line, flag in [(line, []) for line in (*acl_lines, "xq7zk9", "xq7zk9==", '"xq7zk9')] + [(line, ["--aclfile"]) for line in acl_lines]:
            with open(self.path("wrong.conf"), "w", encoding="utf-8") as file:
                file.write(line + "\n")
            done = subprocess.run([NORN, *flag, file.name, "--bind", HOST, "--port", str(free_port())], capture_output=True, text=True, timeout=30,
                                  check=False, cwd=self.enterContext(tempfile.TemporaryDirectory()))
            self.assertEqual(done.returncode, 1, line)
            self.assertNotIn("xq7zk9", done.stdout + done.stderr)

    def test_the_previous_password_of_one_server(self):
        server = self.start({"requirepass": "second", "requirepass-previous": "first"})
        self.assertEqual(valid_at(server.port), {"first", "second"})
        with server.wire() as wire:
            wire.run("AUTH", "first")
            self.assertEqual(wire.run("CONFIG", "SET", "requirepass-previous", ""), "OK")
        self.assertEqual(valid_at(server.port), {"second"})


if __name__ == "__main__":
    unittest.main()
