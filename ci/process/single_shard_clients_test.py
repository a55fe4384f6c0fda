"""What valkey-go, Redisson and health checks send to a single shard, and the replies that they depend on."""

import unittest
from typing import Any

from endpoint_pipeline_test import commands
from endpoint_push_test import ALL, Listener
from endpoints import pipeline
from harness import HOST, Server, free_port, wait_for
from link import Link
from single_shard import NAME, SingleShardCase, role_of
from wire import ErrorReply, Wire

# valkey-go 1.0.76 with default options, on every connection.
HANDSHAKE = "HELLO 3;CLIENT TRACKING ON OPTIN;CLIENT SETINFO LIB-NAME valkey;CLIENT SETINFO LIB-VER 1.0.76"
NO_CLUSTER = ErrorReply("ERR This instance has cluster support disabled")


class Clients(SingleShardCase):
    def member(self, flags: dict[str, str] | None = None) -> Server:
        return super().member({"endpoint-port": str(free_port()), "endpoint-read-port": str(free_port()), **(flags or {})})

    def port(self, server: Server, name: str = "endpoint-port") -> int:
        return int(self.flags[server.port][name])

    def say(self, port: int, text: str) -> list[Any]:
        with Wire((HOST, port)) as wire:
            return pipeline(wire, *commands(text))

    def test_valkey_go_sees_one_server_and_a_cluster_client_sees_slots(self) -> None:
        primary, _, witness = self.shard()
        for mode, hidden in (("auto", [True, False]), ("standalone", [True, True]), ("cluster", [False, False])):
            self.assertEqual(self.say(self.port(witness), f"CONFIG SET cluster-single-shard-mode {mode}"), ["OK"])
            for port in (primary.port, self.port(primary), self.port(witness)):
                for question in ("SLOTS", "SHARDS"):
                    replies = [self.say(port, f"{first};CLUSTER {question}")[-1] for first in (HANDSHAKE, "CLIENT SETINFO LIB-NAME valkey-py")]
                    self.assertEqual([reply == NO_CLUSTER for reply in replies], hidden, mode)
            self.assertIn(b"myself", primary.ask("CLUSTER", "NODES"))

    def test_sentinels_port_accepts_what_a_sentinel_does(self) -> None:
        port = self.sentinel_port(self.shard()[2])
        accepted = (f"{HANDSHAKE};CLIENT NO-EVICT ON;SENTINEL SENTINELS {NAME};SENTINEL GET-MASTER-ADDR-BY-NAME {NAME};CLIENT CACHING YES;"
                    "CLIENT TRACKING OFF;CLIENT TRACKING ON BCAST PREFIX a;CLIENT TRACKINGINFO;CLIENT HELP;CLIENT PAUSE 1;CLIENT UNPAUSE;ACL CAT;"
                    "ACL GENPASS;ACL LIST;ACL LOG;ACL GETUSER default;ACL DRYRUN default PING;COMMAND;COMMAND DOCS;SENTINEL FLUSHCONFIG")
        self.assertEqual([reply for reply in self.say(port, accepted) if isinstance(reply, ErrorReply)], [])
        for text, reply in (("ACL WHOAMI", b"default"), ("CLIENT GETREDIR", -1), ("CLIENT UNBLOCK 1", 0), ("SENTINEL RESET my*", 1),
                            ("SENTINEL CONFIG GET LOG*", [b"loglevel", b"notice"]), ("SENTINEL PENDING-SCRIPTS", []), ("COMMAND INFO get", [None]),
                            ("SENTINEL IS-MASTER-DOWN-BY-ADDR host 1 0 *", [0, b"*", 0]), ("COMMAND LIST FILTERBY PATTERN pi*", [b"ping"]),
                            ("CLIENT TRACKING ON PREFIX a", ErrorReply("ERR PREFIX option requires BCAST mode to be enabled"))):
            self.assertEqual(self.say(port, text), [reply], text)
        self.assertIn(b"role:slave", self.say(port, f"SENTINEL INFO-CACHE {NAME}")[0][1][1][1])
        self.assertRegex(self.say(port, "INFO")[0], b"(?s)connected_clients.*total_commands_processed.*used_cpu_sys")
        with Wire((HOST, port)) as other:
            other.send(b"CLIENT REPLY SKIP\r\nCLIENT SETNAME other\r\n")
            self.assertEqual(other.run("PING"), "PONG")
            self.assertEqual(self.say(port, "CLIENT KILL NAME other;CLIENT LIST NAME other"), [1, b""])
            self.assertEqual(other.read_until_closed(), b"")

    def test_only_a_node_that_accepts_writes_says_master(self) -> None:
        primary, replica, witness = self.shard()
        others = [self.member({"endpoint-only": "yes"}), self.member()]
        for server, role in zip([witness, *others], ("witness", "proxy", "none")):
            self.assertEqual((role_of(server), server.ask("HELLO", 3)[b"role"], server.ask("ROLE")), (role, role.encode(), [b"sentinel", []]))
        self.assertEqual(self.say(self.port(witness), "ROLE")[0][0], b"master")
        redirect = ErrorReply(f"REDIRECT {HOST}:{primary.port}")
        for server, read in ((replica, None), (witness, redirect)):
            self.assertEqual(self.say(server.port, "CLIENT CAPA redirect;SET k v;FLUSHALL;GET k;READONLY;GET k"),
                             ["OK", redirect, redirect, redirect, "OK", read])
        self.assertEqual(role_of(primary), "master")
        # A primary keeps its lease if its replica's process has ended (L4 of lease.h), but not if it is silent.
        for server in (replica, witness):
            server.suspend()
            self.addCleanup(server.kill)
        wait_for(lambda: role_of(primary) == "none", "a primary without a majority says so")

    def test_a_script_or_transaction_gets_the_replies_of_one_server(self) -> None:
        servers = self.shard({"target-sync-replicas": "1", "extended-redis-compatibility": "yes"})
        listeners = [self.enterContext(Listener(self.port(server))) for server in servers]
        for listener in listeners:
            listener.listen("SUBSCRIBE", "news")
            listener.listen("PSUBSCRIBE", "n*")
        publishes = "PUBLISH news m;EVAL return(redis.call('PUBLISH','news','m')) 0;MULTI;DEL k;PUBLISH news m;EXEC"
        for port in (servers[0].port, *map(self.port, servers)):
            self.assertEqual(self.say(port, publishes), [6, 6, "OK", "QUEUED", "QUEUED", [0, 6]])
            _, sha, setting = self.say(port, f"MULTI;DEL k;SCRIPT LOAD return({port});CONFIG GET databases;EXEC")[-1]
            self.assertEqual((self.say(port, f"EVALSHA {sha.decode()} 0"), setting), ([port], [b"databases", b"16"]))
            self.assertIn("Please use EVAL.", str(self.say(port, f"EVALSHA {'0' * 40} 0")[0]))
        self.assertEqual(servers[1].ask("SCRIPT", "EXISTS", sha), [1])
        for listener in listeners:
            listener.close()
        wait_for(lambda: self.say(port, publishes)[:2] == [0, 0], "no client listens")

    def replica_is_reported(self, server: Server) -> list[bool]:
        (entry,), quorum = self.say(self.sentinel_port(server), f"HELLO 3;SENTINEL REPLICAS {NAME};SENTINEL CKQUORUM {NAME}")[1:]
        return [entry[b"master-link-status"] == b"ok", not isinstance(quorum, ErrorReply), len(server.ask("CLUSTER", "SLOTS")[0]) == 4,
                "loading" not in str(server.ask("CLUSTER", "SHARDS"))]

    def test_a_replica_is_healthy_only_while_it_replicates(self) -> None:
        primary, replica, witness = self.shard({"target-sync-replicas": "1"})
        primary.ask("SET", "k", "old")
        cache = self.enterContext(Listener(self.port(replica, "endpoint-read-port")))
        cache.run("CLIENT", "TRACKING", "ON")
        replica.ask("CONFIG", "SET", "primaryuser", "retired", "primaryauth", "wrong")
        replica.ask("CLIENT", "KILL", "TYPE", "primary")
        wait_for(lambda: replica.ask("ROLE")[3] != b"connected", "the replica has lost its link")
        self.assertIn("NOGOODSLAVE", str(self.ask_sentinel(witness, "FAILOVER", NAME)))
        wait_for(lambda: primary.ask("SET", "k", "new") == "OK", "the primary goes on alone")
        for server in (primary, witness):
            wait_for(lambda: not any(self.replica_is_reported(server)), "no report calls the replica healthy")
            wait_for(lambda: self.say(self.port(server, "endpoint-read-port"), "GET k") == [b"new"], "the primary serves reads")
        self.assertEqual([cache.next_push(), cache.next_push()], [ALL, ALL])
        replica.ask("CONFIG", "SET", "primaryuser", "", "primaryauth", "")
        wait_for(lambda: all(self.replica_is_reported(witness)), "the replica is healthy again")

    def test_a_silent_link_is_broken_and_a_replica_serves_while_its_primary_is_away(self) -> None:
        primary, replica, witness = self.shard({"cluster-replica-no-failover": "yes"})
        link = Link(primary.port)
        self.addCleanup(link.close)
        primary.ask("CONFIG", "SET", "cluster-announce-port", link.port)
        wait_for(lambda: replica.ask("ROLE")[2:4] == [link.port, b"connected"], "the replica uses the relay")
        link.hold("replies")
        primary.ask("SET", "k", "v")
        wait_for(lambda: not self.replica_is_reported(witness)[0], "the link is reported")
        self.assertEqual(replica.info("cluster")["cluster_replica_link_broken"], "1")
        link.release()
        wait_for(lambda: self.replica_is_reported(witness)[0], "the link works again")
        primary.kill()
        wait_for(lambda: replica.ask("ROLE")[3] != b"connected", "the replica has lost its link")
        for server in (replica, witness):
            self.assertEqual(self.say(self.port(server, "endpoint-read-port"), "GET k"), [b"v"])


if __name__ == "__main__":
    unittest.main()
