"""A password changes with an overlap, and a new one in the configuration replaces one that was set at an endpoint."""

import subprocess
import tempfile
import unittest

from endpoints import EndpointCase
from harness import HOST, NORN, free_port, wait_for
from wire import Wire

PASSWORDS = ("first", "second", "third", "shared")


def valid_at(port, user="default"):
    with Wire((HOST, port)) as wire:
        return {password for password in PASSWORDS if wire.run("AUTH", user, password) == "OK"}


class Rotation(EndpointCase):
    def test_the_later_change_wins(self):
        endpoint, sentinel = free_port(), free_port()
        flags = {"endpoint-port": str(endpoint), "sentinel-port": str(sentinel), "cluster-single-shard": "yes", "requirepass": "first",
                 "cluster-secret": "a-secret-of-this-test", "requirepass-overrides-shared": "yes", "sentinel-password": "second",
                 "sentinel-password-previous": "first"}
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
        server = restart({"requirepass": "third", "requirepass-overrides-shared": "no"})
        self.assertEqual(valid_at(server.port), {"shared"})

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
        self.assertEqual([valid_at(server.port, user) for user in ("app", "gone", "own")], [{"third"}, set(), {"shared"}])
        self.assertEqual(server.stop(), 0)
        server = self.again(server, flags)
        self.assertEqual([valid_at(server.port, user) for user in ("default", "app", "gone", "own")], [{"second"}, {"third"}, set(), {"shared"}])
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
