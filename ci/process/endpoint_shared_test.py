"""Users, options, libraries and scripts that are sent to an endpoint reach every node, also one that was away or joins later."""

import hashlib
import os
import stat
import threading
import urllib.error
import urllib.request

from cluster import me, nodes_of
from endpoints import EndpointCase
from harness import HOST, free_port, wait_for
from wire import ErrorReply

SECRET = {"cluster-secret": "a-secret-of-this-test"}


def library(name, result, function=None):
    return f"#!lua name={name}\nredis.register_function{{function_name='{function or name}', " \
           f"callback=function() return '{result}' end, flags={{'no-writes'}}}}"


def libraries(server):
    return sorted(entry[1].decode() for entry in server.ask("FUNCTION", "LIST"))


def users(server):
    return [name.decode() for name in server.ask("ACL", "USERS")]


def option(server, name):
    return server.ask("CONFIG", "GET", name)[1].decode()


def is_ready(server):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(f"http://{HOST}:{server.flags['metrics-port']}/ready", timeout=20):
            return True
    except urllib.error.HTTPError as error:
        error.close()
        return False


class SharedCase(EndpointCase):
    def member(self, flags=None, **how):
        flags = {"metrics-port": str(free_port()), "cluster-node-timeout": "3000", **(flags or {})}
        server = super().member(flags, **how)
        server.flags = flags
        return server

    def restart(self, server):
        return self.member(server.flags, folder=server.folder, port=server.port)

    def await_whole(self, servers):
        def whole(server):
            nodes = nodes_of(server)
            return len(nodes) == len(servers) and not any({"fail", "fail?", "handshake"} & set(node.flags) for node in nodes)
        wait_for(lambda: all(whole(server) and is_ready(server) for server in servers), "all nodes know each other and are ready")

    def assert_error(self, reply, part):
        self.assertIsInstance(reply, ErrorReply)
        self.assertIn(part, str(reply))

    def assert_ok(self, wire, *args):
        self.assertEqual(wire.raw(*args), b"+OK\r\n")


class ChangesReachEveryNode(SharedCase):
    def test_each_kind_of_change(self):
        servers = [self.member() for _ in range(3)]
        self.form(servers[:2], [(servers[2], servers[0])])
        for check in (self.check_users, self.check_concurrent_rules, self.check_options, self.check_scripts, self.check_functions,
                      self.check_refusals):
            with self.subTest(check.__name__):
                check(servers, self.connect(servers[2]))

    def check_users(self, servers, admin):
        self.assert_ok(admin, "ACL", "SETUSER", "app", "on", ">a-password", "~*", "+get", "+ping")
        clients = [self.connect(server) for server in servers] + [server.wire() for server in servers]
        for client in clients:
            self.addCleanup(client.close)
            self.assert_ok(client, "AUTH", "app", "a-password")
        self.assertEqual([clients[0].run("GET", key) for key in "abc"], [None] * 3)
        self.assert_error(clients[1].run("SET", "a", "1"), "NOPERM")
        for server in servers:
            path = os.path.join(server.folder, "nodes.conf.shared")
            self.assertEqual(stat.S_IMODE(os.stat(path).st_mode), 0o600)
            with open(path, "rb") as file:
                stored = file.read()
            self.assertIn(hashlib.sha256(b"a-password").hexdigest().encode(), stored)
            self.assertNotIn(b"a-password", stored)
            self.assertEqual(server.info("cluster")["cluster_shared_users"], "1")
        self.assertEqual(admin.run("ACL", "DELUSER", "app", "nobody"), 1)
        for client in clients:
            self.assertEqual(client.read_until_closed(), b"")
        self.assert_ok(admin, "ACL", "SETUSER", "leaver", "on", "nopass", "+@all")
        leaver = self.connect(servers[1])
        self.assert_ok(leaver, "AUTH", "leaver", "x")
        self.assertEqual(leaver.run("ACL", "DELUSER", "leaver"), 1)
        self.assertEqual(leaver.read_until_closed(), b"")
        servers[0].ask("ACL", "SETUSER", "local")
        self.assertEqual([users(server) for server in servers], [["default", "local"], ["default"], ["default"]])

    def check_concurrent_rules(self, servers, _):
        replies = []

        def add(wire, prefix):
            replies.extend(wire.raw("ACL", "SETUSER", "common", f"~{prefix}{i}") for i in range(5))
        threads = [threading.Thread(target=add, args=(self.connect(server), prefix)) for server, prefix in zip(servers, "abc")]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(replies, [b"+OK\r\n"] * 15)
        for server in servers:
            user = server.ask("ACL", "GETUSER", "common")
            self.assertEqual(len(user[user.index(b"keys") + 1].split()), 15)

    def check_options(self, servers, admin):
        self.assert_ok(admin, "CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "slowlog-max-len", "7")
        self.assert_error(admin.run("CONFIG", "SET", "maxmemory-policy", "noeviction", "hz", "20"), "normal port")
        self.assert_error(admin.run("CONFIG", "SET", "maxmemory-policy", "none"), "CONFIG SET failed")
        self.assertRegex(servers[2].info("commandstats")["cmdstat_config|set"], "^calls=3,.*failed_calls=2")
        self.assertEqual({(option(s, "maxmemory-policy"), option(s, "slowlog-max-len")) for s in servers}, {("allkeys-lru", "7")})

    def check_scripts(self, servers, admin):
        def everywhere(sha):
            return [server.ask("SCRIPT", "EXISTS", sha)[0] for server in servers]
        sha = admin.run("SCRIPT", "LOAD", "return 1")
        self.assertEqual(everywhere(sha), [1, 1, 1])
        servers[1].ask("SCRIPT", "FLUSH")
        self.assertEqual(admin.run("SCRIPT", "LOAD", "return 1"), sha)
        self.assertEqual(everywhere(sha), [1, 1, 1])
        cached = hashlib.sha1(b"return 2").hexdigest()
        for _ in range(2):
            own = self.connect(servers[0])
            self.assertEqual([own.run("GET", "b"), own.run("EVAL", "return 2", 1, "b")], [None, 2])
            self.assertEqual(self.connect(servers[1]).run("EVALSHA", cached, 1, "a"), 2)
            self.assert_ok(admin, "SCRIPT", "FLUSH")
            self.assertEqual(everywhere(sha) + everywhere(cached), [0] * 6)
        self.assert_error(admin.run("SCRIPT", "LOAD", "return ("), "compiling")

    def check_functions(self, servers, admin):
        self.assertEqual(admin.run("FUNCTION", "LOAD", library("one", "first")), b"one")
        self.assertEqual([libraries(server) for server in servers], [["one"]] * 3)
        self.assert_error(admin.run("FUNCTION", "LOAD", library("one", "second")), "already exists")
        dump = servers[0].ask("FUNCTION", "DUMP")
        admin.run("FUNCTION", "LOAD", "REPLACE", library("one", "second"))
        self.assertEqual([admin.run("FCALL", "one", 1, key) for key in "ab"], [b"second"] * 2)
        servers[1].ask("FUNCTION", "LOAD", library("local", "x", function="taken"))
        self.assert_error(admin.run("FUNCTION", "LOAD", library("two", "x", function="taken")), "Nothing was changed: node")
        self.assertEqual([libraries(server) for server in servers], [["one"], ["local", "one"], ["one"]])
        self.assert_ok(admin, "FUNCTION", "FLUSH")
        self.assertEqual([libraries(server) for server in servers], [[]] * 3)
        self.assert_ok(admin, "FUNCTION", "RESTORE", dump)
        self.assertEqual([admin.run("FCALL", "one", 1, key) for key in "ab"], [b"first"] * 2)
        self.assert_ok(admin, "FUNCTION", "DELETE", "one")
        self.assert_error(admin.run("FUNCTION", "DELETE", "one"), "Library not found")
        self.assertEqual([libraries(server) for server in servers], [[]] * 3)

    def check_refusals(self, servers, admin):
        admin.run("MULTI")
        self.assert_error(admin.run("ACL", "SETUSER", "queued"), "transaction")
        self.assert_error(admin.run("EXEC"), "EXECABORT")
        self.assert_error(admin.run("ACL", "LOAD"), "normal port")
        self.assert_error(admin.run("CONFIG", "SET", "requirepass", "x"), "cluster-secret")
        self.assert_error(admin.run("SCRIPT", "LOAD", "--" + "x" * (8 << 20)), "at most")
        self.assert_error(servers[0].ask("NODESHARE", "x"), "NOPERM")


class NodesCatchUp(SharedCase):
    def test_a_deleted_user_stays_deleted_when_old_deletions_are_forgotten(self):
        acl_file = self.path("users.acl")
        with open(acl_file, "w", encoding="ascii") as file:
            file.write("user filed on nopass +@all\n")
        flags = {**SECRET, "cluster-require-full-coverage": "no"}
        first, second, third = self.member(flags), self.member(flags), self.member({**flags, "aclfile": acl_file})
        self.form([first, second, third])
        admin = self.connect(first)
        self.assert_ok(admin, "ACL", "SETUSER", "saved", "on", "nopass", "+@all")
        self.assertEqual(third.ask("ACL", "SAVE"), "OK")
        admin.run("ACL", "DELUSER", "filed", "saved")
        admin.run("ACL", "DELUSER", *(f"old{i}" for i in range(8200)))

        def stored_bytes():
            return os.path.getsize(os.path.join(first.folder, "nodes.conf.shared"))
        all_bytes = stored_bytes()
        third.stop()
        wait_for(lambda: admin.run("ACL", "SETUSER", "while-away") == "OK", "a change without the node")
        self.assertGreater(stored_bytes(), all_bytes)
        third = self.restart(third)
        self.await_whole([first, second, third])
        self.assert_ok(admin, "ACL", "SETUSER", "later")
        self.assertLess(stored_bytes(), all_bytes * 0.6)
        third.stop()
        self.assertEqual(users(self.restart(third)), ["default", "later", "while-away"])

    def test_a_node_that_was_away_or_joins_or_leaves(self):
        acl_file = self.path("users.acl")
        with open(acl_file, "w", encoding="ascii") as file:
            file.write("user filed on nopass +@all\n")
        flags = {**SECRET, "cluster-require-full-coverage": "no"}
        servers = [self.member(flags), self.member(flags), self.member({**flags, "aclfile": acl_file})]
        self.form(servers)
        admin = self.connect(servers[0])
        self.assert_ok(admin, "ACL", "SETUSER", "old", "on", "nopass", "+@all")
        admin.run("FUNCTION", "LOAD", library("old", "x"))
        servers[2].ask("SAVE")
        servers[2].kill()
        admin.run("ACL", "DELUSER", "old", "filed")
        self.assert_ok(admin, "ACL", "SETUSER", "new", "on", "nopass", "+@all")
        self.assert_ok(admin, "FUNCTION", "DELETE", "old")
        admin.run("FUNCTION", "LOAD", library("new", "x"))
        self.assert_ok(admin, "CONFIG", "SET", "maxmemory", "100mb")
        sha = admin.run("SCRIPT", "LOAD", "return 1")

        def assert_caught_up(server):
            self.assertEqual((users(server), option(server, "maxmemory")), (["default", "new"], "104857600"))
            self.assertEqual(server.ask("SCRIPT", "EXISTS", sha), [1])
            wait_for(lambda: libraries(server) == ["new"], "the libraries")

        # Alone, it has the deleted user and does not serve; the others have what they acknowledged.
        servers[1].kill()
        servers[0].kill()
        servers[2].flags["endpoint-timeout"] = "100"
        servers[2] = self.restart(servers[2])
        self.assertIn("old", users(servers[2]))
        self.assert_error(self.connect(servers[2]).run("AUTH", "old", "x"), "has not caught up")
        self.assertFalse(is_ready(servers[2]))
        servers[2].ask("CONFIG", "SET", "endpoint-timeout", "0")
        servers[:2] = [self.restart(server) for server in servers[:2]]
        self.await_whole(servers)
        servers[2].ask("ACL", "LOAD")
        for server in servers:
            assert_caught_up(server)

        proxy = self.member({**SECRET, "endpoint-only": "yes"})
        for server in servers:
            proxy.ask("CLUSTER", "MEET", HOST, server.port)
        self.await_whole([*servers, proxy])
        assert_caught_up(proxy)
        proxy_id = me(proxy).id
        self.assertEqual(proxy.ask("CLUSTER", "RESET", "HARD"), "OK")
        self.assertEqual((users(proxy), proxy.info("cluster")["cluster_shared_version"]), (["default"], "0"))
        for server in servers:
            server.ask("CLUSTER", "FORGET", proxy_id)

        with self.connect(servers[1]) as wire:
            self.assert_ok(wire, "CONFIG", "SET", "slowlog-log-slower-than", "0")
            self.assert_ok(wire, "CONFIG", "SET", "requirepass", "for-all")
            logged = repr(wire.run("SLOWLOG", "GET", 100))
        self.assertIn("requirepass", logged)
        self.assertNotIn("for-all", logged + "".join(server.log() for server in servers))
        for server in servers:
            self.assert_error(server.ask("GET", "a"), "NOAUTH")
            self.assert_ok(self.connect(server), "AUTH", "for-all")

    def test_a_stranger_on_an_open_bus_gives_no_users(self):
        home = self.member({"requirepass": "at-home", "primaryauth": "at-home", "cluster-secret-required": "no"})
        stranger = self.member()
        self.assert_ok(self.connect(stranger), "ACL", "SETUSER", "intruder", "on", "nopass", "+@all")
        with home.wire() as wire:
            wire.run("AUTH", "at-home")
            wire.run("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
            stranger.ask("CLUSTER", "MEET", HOST, home.port)
            for server in (home, stranger):
                wait_for(lambda server=server: "Users and settings do not reach" in server.log(), "a refused login")
            self.assertFalse(is_ready(stranger))
            self.assertEqual(wire.run("ACL", "USERS"), [b"default"])
