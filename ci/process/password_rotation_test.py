"""A password changes with an overlap, and a new one in the configuration replaces one that was set at an endpoint."""

import unittest

from endpoints import EndpointCase
from harness import HOST, free_port, wait_for
from wire import Wire

PASSWORDS = ("first", "second", "third", "shared")


def valid_at(port):
    with Wire((HOST, port)) as wire:
        return {password for password in PASSWORDS if wire.run("AUTH", password) == "OK"}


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

    def test_the_previous_password_of_one_server(self):
        server = self.start({"requirepass": "second", "requirepass-previous": "first"})
        self.assertEqual(valid_at(server.port), {"first", "second"})
        with server.wire() as wire:
            wire.run("AUTH", "first")
            self.assertEqual(wire.run("CONFIG", "SET", "requirepass-previous", ""), "OK")
        self.assertEqual(valid_at(server.port), {"second"})


if __name__ == "__main__":
    unittest.main()
