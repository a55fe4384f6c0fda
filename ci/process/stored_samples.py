#!/usr/bin/env python3
"""Has a release's norn-server write a small sample of each of its formats, and packs them as testdata/releases/norn-VERSION.tar.xz.

Usage: stored_samples.py PATH/norn-server

testdata/releases/README.md describes the samples. Before a server stops, it must answer as stored_contents.py expects.
"""

import json
import re
import shutil
import signal
import subprocess
import sys
import tarfile
from pathlib import Path
from typing import Any, Optional

import stored_contents
from archives import address, words_of
from cluster import ClusterCase, me, nodes_of, unlock
from harness import HOST, Server, info_fields, wait_for
from mock_s3 import MockS3
from stored_contents import AOF, DEFAULTS, ELASTIC, PASSWORD, SHARDS, SNAPSHOT, SOURCE, STANDBY_SERVER, STANDBY_SHARD, TAGS, node_options
from wire import ErrorReply, Wire

SAMPLES = Path(__file__).resolve().parent / "testdata" / "releases"
WITHIN_S = 120


def run(server: Server, *words: Any) -> Any:
    reply = server.ask(*words)
    if isinstance(reply, ErrorReply):
        raise AssertionError(f"{words}: {reply}")
    return reply


def endpoint_port(server: Server) -> int:
    return int(run(server, "CONFIG", "GET", "endpoint-port")[1])


def rewrite_log(server: Server) -> None:
    """Does nothing without an AOF."""
    def is_idle() -> bool:
        info = server.info("persistence")
        return bool(info["aof_rewrite_in_progress"] == info["aof_rewrite_scheduled"] == "0")
    if server.info("persistence")["aof_enabled"] == "1":
        wait_for(is_idle, "no rewrite runs")
        run(server, "BGREWRITEAOF")
        wait_for(is_idle, "the rewrite has ended")


class SampleWriter(ClusterCase):
    """Writes each sample into a directory of `folder`. `facts` gets what the servers said, and a test cannot know otherwise."""

    def __init__(self, program: str) -> None:
        super().__init__()
        self.program = program
        version = subprocess.run([program, "--version"], capture_output=True, text=True, check=True).stdout
        self.release = re.findall(r"\d+\.\d+\.\d+", version)[0]
        self.facts: dict[str, Any] = {"nodes": {}}

    def has(self, release: str) -> bool:
        return stored_contents.is_since(self.release, release)

    def tool(self, *words: str) -> None:
        subprocess.run([self.program, *words], check=True, timeout=WITHIN_S, stdout=subprocess.DEVNULL)

    def server(self, name: str, flags: dict[str, str], **how: Any) -> Server:
        Path(self.path(name)).mkdir(parents=True, exist_ok=True)
        server: Server = self.start(flags, folder=self.path(name), path=self.program, **how)
        return server

    def member(self, name: str, flags: dict[str, str], port: Optional[int] = None) -> Server:
        server: Server = self.node(self.program, flags, self.path(name), port)
        if "requirepass" in flags:
            unlock(server, flags["requirepass"])
        return server

    def fill(self, server: Server, tag: str) -> None:
        for command in stored_contents.writes(self.release, tag):
            run(server, *command)

    def define(self, primaries: list[Server]) -> None:
        if self.has("0.2.0"):
            for primary in primaries:
                run(primary, "FUNCTION", "LOAD", stored_contents.LIBRARY)
        if self.has("0.3.0"):
            run(primaries[0], *stored_contents.INDEX.split())

    def verify(self, server: Server, tags: tuple[str, ...], all_tags: tuple[str, ...]) -> None:
        self.assertEqual(stored_contents.wrong_keys(server.ask, self.release, tags), [])
        wait_for(lambda: not stored_contents.wrong_definitions(server.ask, self.release, all_tags), "the index has all documents")

    def mark(self, server: Server, name: str) -> None:
        wait_for(lambda: isinstance(server.ask("ARCHIVE", "MARK", name), bytes), "the mark is restorable", WITHIN_S)

    def note(self, server: Server) -> None:
        """Records a node of a cluster."""
        node = me(server)
        self.facts["nodes"][str(Path(server.folder).relative_to(self.folder))] = {
            "port": server.port, "id": node.id, "primary": node.primary, "slots": node.slots, "epoch": node.epoch,
            "digest": run(server, "DEBUG", "DIGEST")}

    def stop_all(self, *servers: Server) -> None:
        """Ends one at a time while the others stand still, so that no election and no change of an in-sync set finds a majority."""
        for server in servers:
            server.suspend()
        for server in servers:
            server.process.send_signal(signal.SIGTERM)
            server.process.send_signal(signal.SIGCONT)
            self.assertEqual(server.wait_exit(), 0)

    def change_settings(self, ask: stored_contents.Ask) -> None:
        self.assertEqual(ask("CONFIG", "SET", "slowlog-max-len", "77"), "OK")
        if not self.has("0.2.0"):
            return
        if self.has("0.8.0"):
            self.assertEqual(ask("CONFIG", "SET", "key-groups", stored_contents.KEY_GROUPS), "OK")
        rules = ["on", ">word", "~shop:*", "+get", *(["rate=100000"] if self.has("0.4.0") else [])]
        if self.has("0.5.0"):
            self.assertEqual(ask("ACL", "SETROLE", "writer", "~shop:*", "+set"), "OK")
            rules.append("role=writer")
        self.assertEqual(ask("ACL", "SETUSER", "shop", *rules), "OK")

    def write_server(self) -> None:
        Path(self.path("server")).mkdir()
        Path(self.path("server", "users.acl")).touch()
        config = f"aclfile {self.path('server', 'users.acl')}\n" if self.has("0.2.0") else ""
        server = self.server("server", {**AOF, **SNAPSHOT}, config=config)
        self.change_settings(server.ask)
        if self.has("0.2.0"):
            run(server, "ACL", "SAVE")
        run(server, "CONFIG", "REWRITE")
        self.fill_base(server)
        self.facts["payloads"] = {key.decode(): [run(server, "PEXPIRETIME", key), run(server, "DUMP", key).hex()]
                                  for key in sorted(run(server, "KEYS", TAGS[0][0] + "*"))}
        if self.has("0.5.0"):
            # The restart gives the archive a base that has keys.
            self.stop_all(server)
            server = self.server("server", {**AOF, **SNAPSHOT, "archive-url": self.path("archive"), "archive-interval": "10"})
            self.mark(server, "half")
        if self.has("0.6.0"):
            self.await_merged_segment(server)
        self.facts["server"] = self.fill_tail(server)
        if self.has("0.5.0"):
            self.mark(server, "whole")
        self.stop_all(server)

    def write_commands(self) -> None:
        server = self.server("commands", {**AOF, "aof-use-rdb-preamble": "no", "save": ""})
        self.fill_base(server)
        self.facts["commands"] = self.fill_tail(server)
        self.stop_all(server)

    def fill_base(self, server: Server) -> None:
        self.define([server])
        self.fill(server, TAGS[0][0])
        with server.wire() as wire:
            self.assertEqual((wire.run("SELECT", 9), wire.run("SET", "other", "database")), ("OK", "OK"))
        rewrite_log(server)

    def fill_tail(self, server: Server) -> str:
        """Returns the digest of all keys."""
        self.fill(server, TAGS[0][1])
        self.verify(server, TAGS[0], TAGS[0])
        return str(run(server, "DEBUG", "DIGEST"))

    def await_merged_segment(self, server: Server) -> None:
        """The names of segments have their numbers, and a merged one that of its last part."""
        def has_merged() -> bool:
            run(server, "SET", "merged", "1")
            numbers = [int(path.name.split(".")[1]) for path in Path(self.path("archive", "log")).glob("*/[0-9]*.*")]
            return max(numbers) > len(numbers) + 250
        wait_for(has_merged, "segments are merged", WITHIN_S)

    def form_cluster(self) -> list[list[Server]]:
        """Returns the nodes of each shard, the primary first."""
        archiving = {"archive-url": self.path("cluster-archive")} if self.has("0.5.0") else {}
        shards = [[self.member(name, {**node_options(self.release, name), **archiving}) for name in names] for names in SHARDS]
        nodes = [node for shard in shards for node in shard]
        for i, shard in enumerate(shards):
            run(shard[1], "CLUSTER", "SET-CONFIG-EPOCH", i + 1)
            run(shard[1], "CLUSTER", "ADDSLOTSRANGE", 16384 * i // 3, 16384 * (i + 1) // 3 - 1)
        for node in nodes[1:]:
            run(node, "CLUSTER", "MEET", HOST, nodes[0].port)
        ids = {me(node).id for node in nodes}
        wait_for(lambda: all({known.id for known in nodes_of(node)} == ids for node in nodes), "all nodes know each other", WITHIN_S)
        for shard in shards:
            for replica in (shard[0], *shard[2:]):
                run(replica, "CLUSTER", "REPLICATE", me(shard[1]).id)
        self.settle(nodes)
        if self.has("0.4.0"):
            shards[1] = self.restart_empty(shards[1], archiving)
            nodes = [node for shard in shards for node in shard]
        for shard in shards:
            self.settle(nodes)
            if not me(shard[0]).is_primary():
                run(shard[0], "CLUSTER", "FAILOVER")
            wait_for(lambda: me(shard[0]).is_primary(), "the replica has taken over")  # noqa: B023
        self.settle(nodes)
        return shards

    def restart_empty(self, shard: list[Server], flags: dict[str, str]) -> list[Server]:
        """A shard that comes back without its data gets a new origin."""
        self.stop_all(*shard)
        for name in SHARDS[1]:
            Path(self.path(name, "dump.rdb")).unlink()
        shard = [self.again(node, {**node_options(self.release, name), **flags}) for node, name in zip(shard, SHARDS[1])]
        wait_for(lambda: all(Path(node.folder, "nodes.conf.origin").exists() for node in shard), "the shard has an origin", WITHIN_S)
        return shard

    def settle(self, nodes: list[Server]) -> None:
        self.await_agreement(nodes)
        self.await_ok(nodes)
        self.await_replicas(nodes)
        if self.has("0.3.0"):
            wait_for(lambda: any(node.info("replication").get("sync_replicas") == "2" for node in nodes), "the in-sync set is whole")

    def write_cluster(self) -> None:
        shards = self.form_cluster()
        primaries, replicas = [shard[0] for shard in shards], [node for shard in shards for node in shard[1:]]
        self.define(primaries)
        for shard, tags in zip(shards, TAGS):
            self.fill(shard[0], tags[0])
            self.await_copies(shard)
            for node in shard:
                rewrite_log(node)
            self.fill(shard[0], tags[1])
        for primary, tags in zip(primaries, TAGS):
            self.verify(primary, tags, sum(TAGS, ()))
        if self.has("0.4.0"):
            self.share_settings(primaries[0])
            self.write_backups(primaries[0])
        if self.has("0.5.0"):
            self.mark(primaries[0], "whole")
        for shard in shards:
            self.await_copies(shard)
            for node in shard:
                self.note(node)
        for node in primaries:
            node.suspend()
        # Only a node that was killed leaves a data id for `appendfsync everysec`.
        replicas.pop().kill()
        self.stop_all(*replicas, *primaries)

    def await_copies(self, shard: list[Server]) -> None:
        wait_for(lambda: len({run(node, "DEBUG", "DIGEST") for node in shard}) == 1, "the replicas have all writes")

    def share_settings(self, primary: Server) -> None:
        with Wire((HOST, endpoint_port(primary))) as endpoint:
            self.change_settings(endpoint.run)
        with primary.wire() as wire:
            self.assertEqual(wire.run("AUTH", "shop", "word"), "OK")
            for _ in range(40):
                self.assertIsNone(wire.run("GET", "shop:" + TAGS[0][0]))
        self.facts["usage"] = run(primary, "ACL", "USAGE", "shop")[1][3]

    def write_backups(self, node: Server) -> None:
        self.tool("--backup", address(node), self.path("backup"))
        if not self.has("0.5.0"):
            return
        Path(self.path("bucket.key")).write_text("0123456789abcdef" * 4 + "\n", encoding="ascii")
        s3 = MockS3()
        self.addCleanup(s3.stop)
        self.tool("--backup", address(node), "s3://bucket/backup", "--archive-key-file", self.path("bucket.key"), *words_of(s3.options))
        for name, content in s3.objects.items():
            path = Path(self.path("bucket", name))
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)

    def write_elastic(self) -> None:
        """The controller appoints the replica and the witness."""
        nodes = [self.member(name, node_options(self.release, name)) for name in ELASTIC]
        run(nodes[0], "CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        for node, field, value in ((nodes[1], "replicas_missing", "0"), (nodes[2], "state", "steady")):
            run(node, "CLUSTER", "MEET", HOST, nodes[0].port)
            wait_for(lambda: info_fields(run(nodes[0], "CLUSTER", "ELASTIC", "STATUS"))[field] == value, value, WITHIN_S)  # noqa: B023
        wait_for(lambda: nodes[0].ask("SET", "key", "value") == "OK", "the primary takes a write")
        self.assertEqual(nodes[2].info("cluster")["cluster_witness"], "1")
        self.await_copies(nodes[:2])
        for node in nodes:
            self.note(node)
        self.stop_all(*reversed(nodes))

    def write_follower(self) -> None:
        outside = self.start({"save": "", "repl-diskless-sync-delay": "0"}, folder=self.folder, path=self.program)
        run(outside, "SET", "key", "value")
        node = self.member("follower", node_options(self.release, "follower"))
        run(node, "CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        self.await_ok([node])
        wait_for(lambda: node.ask("REPLICAOF", HOST, outside.port) == "OK", "the node follows")
        wait_for(lambda: node.ask("GET", "key") == b"value", "the key is copied")
        self.note(node)
        self.facts["upstream"] = outside.port
        self.stop_all(node, outside)

    def write_defaults(self) -> None:
        """The snapshot of write_server takes the place of the server's own, so the next start sets the AOF aside."""
        server = self.server("defaults", DEFAULTS)
        run(server, "SET", "key", "set aside")
        self.stop_all(server)
        shutil.copy(self.path("server", "dump.rdb"), self.path("defaults"))
        server = self.server("defaults", DEFAULTS)
        run(server, "SET", "key", "only in the AOF")
        self.facts["defaults"] = run(server, "DEBUG", "DIGEST")
        server.kill()

    def write_superseded(self) -> None:
        server = self.server("superseded", DEFAULTS)
        run(server, "SET", "key", "in the AOF")
        run(server, "CONFIG", "SET", "appendonly", "no")
        manifest = Path(server.folder, "appendonlydir", "appendonly.aof.manifest")
        wait_for(lambda: "# ended" in manifest.read_text(encoding="ascii"), "the AOF has ended")
        run(server, "SET", "key", "only in the snapshot")
        self.stop_all(server)

    def form_source(self) -> list[Server]:
        """Returns the primary and the replica, after a failover."""
        nodes = primary, replica = [self.member(name, node_options(self.release, name)) for name in SOURCE]
        run(replica, "CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        run(primary, "CLUSTER", "MEET", HOST, replica.port)
        wait_for(lambda: primary.ask("CLUSTER", "REPLICATE", me(replica).id) == "OK", "the nodes know each other")
        self.await_vote(primary, replica)
        wait_for(lambda: replica.info("replication").get("sync_replicas") == "1", "the in-sync set is whole")
        run(primary, "CLUSTER", "FAILOVER")
        wait_for(lambda: primary.ask("SET", "key", "value") == "OK" and me(primary).is_primary(), "the replica has taken over")
        return nodes

    def change_file_and_endpoint(self, primary: Server, replica: Server) -> Server:
        """Sets an option at the endpoint, then by a flag of the replica, and then at the endpoint again. Returns the restarted replica."""
        with Wire((HOST, endpoint_port(primary))) as endpoint:
            self.assertEqual(endpoint.run("AUTH", PASSWORD), "OK")
            self.assertEqual(endpoint.run("CONFIG", "SET", "slowlog-max-len", "75", "slowlog-log-slower-than", "1000"), "OK")
            self.stop_all(replica)
            replica = self.member(SOURCE[1], {**node_options(self.release, SOURCE[1]), "slowlog-max-len": "76"}, replica.port)
            wait_for(lambda: run(primary, "CONFIG", "GET", "slowlog-max-len")[1] == b"76", "the flag has reached the primary")
            self.change_settings(endpoint.run)
        return replica

    def write_standbys(self) -> None:
        primary, replica = self.form_source()
        replica = self.change_file_and_endpoint(primary, replica)
        shard = self.member(STANDBY_SHARD, node_options(self.release, STANDBY_SHARD))
        run(shard, "CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        self.await_ok([shard])
        server = self.server(STANDBY_SERVER, node_options(self.release, STANDBY_SERVER))
        run(server, "SET", "key", "set aside")
        self.facts["source"] = endpoint_port(primary)
        for standby in (shard, server):
            run(standby, "REPLICAOF", HOST, self.facts["source"], "FORCE")
        self.await_copies([primary, replica, shard, server])
        wait_for(lambda: len(stored_contents.streaming_standbys(primary.info("replication"))) == 2, "the source lists both standbys")
        self.facts["standbys"] = stored_contents.streaming_standbys(primary.info("replication"))
        wait_for(lambda: primary.info("replication")["sync_replicas"] == "1", "the in-sync set is whole")
        for node in (primary, replica):
            wait_for(lambda: Path(node.folder, "nodes.conf.login").read_text(encoding="ascii") == "required\n", "all have logged in")  # noqa: B023
        for node in (primary, replica, shard):
            self.note(node)
        self.stop_all(server, shard, replica, primary)

    def pack(self) -> Path:
        """Leaves out the logs, and all recordings but those of one shard."""
        def kept(entry: tarfile.TarInfo) -> Optional[tarfile.TarInfo]:
            entry.uid, entry.gid, entry.uname, entry.gname, entry.mtime = 0, 0, "", "", 0
            is_dropped = entry.name.endswith("/stdout") or (entry.name.endswith("/flight") and "/cluster/a" not in entry.name)
            return None if is_dropped else entry
        self.facts["folder"] = self.folder
        Path(self.path("facts.json")).write_text(json.dumps(self.facts, indent=1), encoding="ascii")
        packed = SAMPLES / f"norn-{self.release}.tar.xz"
        with tarfile.open(packed, "w:xz") as out:
            out.add(self.folder, ".", filter=kept)
        return packed


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    writer = SampleWriter(str(Path(sys.argv[1]).resolve()))
    writer.setUp()
    try:
        writer.write_server()
        writer.write_commands()
        writer.write_cluster()
        if writer.has("0.4.0"):
            writer.write_elastic()
            writer.write_follower()
        if writer.has("0.8.0"):
            writer.write_defaults()
            writer.write_superseded()
            writer.write_standbys()
        print(writer.pack())
    finally:
        writer.doCleanups()


if __name__ == "__main__":
    main()
