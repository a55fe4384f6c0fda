#!/usr/bin/env python3
"""What each release has stored opens, whole. testdata/releases/README.md describes the samples."""

import contextlib
import json
import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path

from archives import ArchiveCase
from cluster import free_node_port, me, nodes_of, unlock
from harness import HOST, ROOT, wait_for
from mock_s3 import MockS3
from stored_contents import (AOF, DEFAULTS, DOCUMENTS, ELASTIC, KEY_GROUPS, PASSWORD, SHARDS, SOURCE, STANDBY_SERVER, STANDBY_SHARD, TAGS, is_since,
                             node_options, streaming_standbys, wrong_definitions, wrong_keys)
from stored_samples import SAMPLES, endpoint_port
from wire import WireError

NORN_SIM = os.environ.get("NORN_SIM", os.path.join(ROOT, "build", "release", "norn-sim"))
RELEASES = sorted(path.name.removeprefix("norn-").removesuffix(".tar.xz") for path in SAMPLES.glob("*.tar.xz"))
ALL_TAGS = sum(TAGS, ())
PATIENT = {"cluster-node-timeout": "20000"}  # a loaded machine must not start a failover


class SampleCase(ArchiveCase):
    """The samples of one release (testdata/releases/README.md), unpacked, with free ports and this folder in place of the stored ones."""
    release = ""

    def setUp(self):
        super().setUp()
        shutil.unpack_archive(SAMPLES / f"norn-{self.release}.tar.xz", self.folder)
        self.facts = json.loads(Path(self.path("facts.json")).read_text(encoding="ascii"))
        self.nodes = self.facts["nodes"]
        self.new_ports = {node["port"]: free_node_port() for node in self.nodes.values()}

        def moved(address):
            return f":{self.new_ports[int(address[1])]}@{self.new_ports[int(address[1])] + 10000}"
        for name in self.nodes:
            self.edit(f"{name}/nodes.conf", r":(\d+)@\d+", moved)

    def edit(self, name, pattern, replacement):
        Path(self.path(name)).write_text(re.sub(pattern, replacement, self.text(name)), encoding="ascii")

    def text(self, name):
        return Path(self.path(name)).read_text(encoding="ascii")

    def has(self, release):
        return is_since(self.release, release)

    def start_nodes(self, *names, flags=None):
        options = {name: {**node_options(self.release, name), **(flags or {})} for name in names}
        nodes = {name: self.node(flags=options[name], folder=self.path(name), port=self.new_ports[self.nodes[name]["port"]], wait=False)
                 for name in names}
        for name, node in nodes.items():
            node.wait_ready()
            if options[name].get("requirepass"):
                unlock(node, PASSWORD)
            self.assertEqual(me(node).id, self.nodes[name]["id"])
        return nodes

    def await_none(self, wrong):
        """Waits until `wrong` returns nothing, and otherwise fails with what it returns. A node that changes its role closes connections."""
        def is_right():
            with contextlib.suppress(WireError, ConnectionError):
                return not wrong()
        try:
            wait_for(is_right, "")
        except AssertionError:
            self.assertFalse(wrong())

    def assert_contents(self, server, tags):
        self.assertEqual(wrong_keys(server.ask, self.release, tags), [])
        self.await_none(lambda: wrong_definitions(server.ask, self.release, tags))

    def assert_server(self, server, name):
        self.assertEqual(server.ask("DEBUG", "DIGEST"), self.facts[name])
        self.assert_contents(server, TAGS[0])
        with server.wire() as wire:
            self.assertEqual((wire.run("SELECT", 9), wire.run("GET", "other")), ("OK", b"database"))

    def assert_settings(self, server):
        self.assertEqual(server.ask("CONFIG", "GET", "slowlog-max-len")[1], b"77")
        if not self.has("0.2.0"):
            return
        with server.wire() as wire:
            self.assertEqual(wire.run("AUTH", "shop", "word"), "OK")
        may = [server.ask("ACL", "DRYRUN", "shop", *line.split()) == "OK" for line in ("GET shop:1", "GET other", "SET shop:1 1")]
        self.assertEqual(may, [True, False, self.has("0.5.0")])
        self.assertEqual(b" rate=100000 " in b"".join(server.ask("ACL", "LIST")), self.has("0.4.0"))
        self.assertEqual(server.ask("CONFIG", "GET", "key-groups")[1].decode(), KEY_GROUPS if self.has("0.8.0") else "")

    def assert_aside(self, server, name, flags):
        """Requires that the sample's only file that was set aside is counted, and opens as recovery.md says."""
        self.await_none(lambda: server.info("persistence")["aside_files"] != "1")
        (aside,) = Path(self.path(name)).glob("*.aside-*")
        os.mkdir(self.path("aside"))
        aside.rename(self.path("aside", aside.name.split(".aside-")[0]))
        self.assertEqual(self.server(flags, "aside").ask("GET", "key"), b"set aside")


def since(release):
    """Marks a test of something that earlier releases did not store."""
    def mark(test):
        test.since = release
        return test
    return mark


class SampleTests:
    """Each release gets a subclass of SampleCase with those of these tests that apply to it."""

    def test_a_snapshot_with_its_configuration_and_users(self):
        self.edit("server/server.conf", re.escape(self.facts["folder"]), self.folder)
        server = self.server({"appendonly": "no"}, "server", file=self.path("server", "server.conf"), threads=3)
        self.assert_server(server, "server")
        self.assert_settings(server)
        if self.has("0.4.0"):
            wait_for(lambda: f"{2 * DOCUMENTS} vectors kept their links" in server.log(), "the stored graph is used")

    def test_both_kinds_of_aof_load_and_take_more(self):
        for name in ("server", "commands"):
            server = self.server(AOF, name, threads=3)
            self.assert_server(server, name)
            self.assertEqual((server.ask("SET", "more", "1"), server.stop()), ("OK", 0))
            again = self.server(AOF, name)
            self.assertEqual(again.ask("GETDEL", "more"), b"1")
            self.assert_server(again, name)

    def test_payloads_of_dump(self):
        server = self.server()
        for key, (expiry, payload) in self.facts["payloads"].items():
            self.assertEqual(server.ask("RESTORE", key, max(expiry, 0), bytes.fromhex(payload), "ABSTTL"), "OK", key)
        self.assertEqual(wrong_keys(server.ask, self.release, TAGS[0][:1]), [])

    def test_a_node_alone_keeps_all_that_its_files_say(self):
        """Without a majority nothing changes: promises, terms, voter tables, in-sync sets and data ids stay."""
        def memory(name):
            """Leaves out the parts d and u, which describe the data and are worked out again from its files."""
            return {part for part in re.findall(r" norn (\S+)", self.text(f"{name}/nodes.conf"))[0].split(",") if part[0] not in "du"}

        def data_id(name):
            return self.text(f"{name}/nodes.conf.data-id").split()[1] if self.has("0.3.0") and name in SHARDS[2] else None
        for name in ("cluster/b0", "cluster/c0", "cluster/c1"):
            stored_memory, stored_id = memory(name), data_id(name)
            node = self.start_nodes(name)[name]
            self.assertEqual({(n.id, n.primary, *n.slots) for n in nodes_of(node)},
                             {(n["id"], n["primary"], *n["slots"]) for other, n in self.nodes.items() if other.startswith("cluster/")})
            if name == "cluster/c1" or self.has("0.5.0"):  # an earlier AOF has no position
                self.assertEqual(int(node.info("cluster")["cluster_data_term"]), self.nodes[name]["epoch"], name)
            self.assertEqual((node.ask("CLUSTER", "SAVECONFIG"), node.stop()), ("OK", 0))
            self.assertEqual((stored_memory - memory(name), data_id(name)), (set(), stored_id))

    @since("0.4.0")
    def test_the_origin_of_a_shard_enters_its_term_history(self):
        origin = int(self.text("cluster/b0/nodes.conf.origin"))
        node = self.start_nodes("cluster/b0")["cluster/b0"]
        self.assertEqual((node.ask("CONFIG", "SET", "rdbcompression", "no"), node.ask("SAVE")), ("OK", "OK"))
        self.assertRegex(Path(self.path("cluster/b0/dump.rdb")).read_bytes(), rb"(?s)norn-terms.{1,2}1:[0-9a-f:]*:%x:" % origin)

    def test_a_stopped_cluster_serves_all_its_data(self):
        """A replica that is first to start may take over, so the test looks for each shard's primary."""
        nodes = self.start_nodes(*sum(SHARDS, ()))

        def primary_of(names):
            return max((nodes[name] for name in names), key=lambda node: (bool(me(node).slots), me(node).epoch))
        self.await_ok(nodes.values())
        for names, tags in zip(SHARDS, TAGS):
            self.await_none(lambda: wrong_keys(primary_of(names).ask, self.release, tags))  # noqa: B023
        self.await_none(lambda: wrong_definitions(primary_of(SHARDS[0]).ask, self.release, ALL_TAGS))
        self.await_none(lambda: [name for name, node in nodes.items() if node.ask("DEBUG", "DIGEST") != self.nodes[name]["digest"]])
        if self.has("0.4.0"):
            self.assertEqual(nodes["cluster/b0"].ask("ACL", "USAGE", "shop")[1][2:4], [b"commands", self.facts["usage"]])
            self.assert_settings(nodes["cluster/b1"])
        for names, tags in zip(SHARDS, TAGS):
            self.await_none(lambda: primary_of(names).ask("SET", tags[0], "more") != "OK")  # noqa: B023
            self.await_none(lambda: len({str(nodes[name].ask("DEBUG", "DIGEST")) for name in names}) > 1)  # noqa: B023

    @since("0.2.0")
    def test_recordings_tell_the_failover(self):
        done = subprocess.run([NORN_SIM, "explain", *map(self.path, SHARDS[0])], capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("a0 took over from a1 at a user's request", done.stdout)

    @since("0.4.0")
    def test_the_witness_of_an_elastic_cluster_keeps_its_duty(self):
        witness = self.start_nodes(ELASTIC[2])[ELASTIC[2]]
        self.assertEqual(witness.info("cluster")["cluster_witness"], "1")
        nodes = self.start_nodes(*ELASTIC[:2]).values()
        self.await_none(lambda: b"value" not in [node.ask("GET", "key") for node in nodes])

    @since("0.4.0")
    def test_a_shard_goes_on_following_a_server_outside(self):
        outside = self.server()
        self.assertEqual(outside.ask("SET", "later", "value"), "OK")
        self.edit("follower/nodes.conf.upstream", str(self.facts["upstream"]), str(outside.port))
        node = self.start_nodes("follower")["follower"]
        self.await_none(lambda: node.ask("GET", "later") != b"value")

    @since("0.8.0")
    def test_the_manifest_says_that_the_aof_is_newer_than_the_snapshot(self):
        server = self.server(DEFAULTS, "defaults")
        self.assert_server(server, "defaults")
        self.assert_aside(server, "defaults", AOF)

    @since("0.8.0")
    def test_the_manifest_says_that_the_snapshot_has_superseded_the_aof(self):
        server = self.server({**DEFAULTS, **AOF}, "superseded")
        self.assertEqual((server.ask("GET", "key"), list(Path(server.folder).glob("*.aside-*"))), (b"only in the snapshot", []))

    @since("0.8.0")
    def test_nodes_tell_a_new_change_of_their_files_from_an_old_one(self):
        """Only the replica has run with slowlog-max-len 76, before an endpoint changed it. The other flag is new."""
        nodes = self.start_nodes(*SOURCE, flags={**PATIENT, "slowlog-max-len": "76", "slowlog-log-slower-than": "2000"}).values()
        self.await_ok(nodes)
        for node in nodes:
            self.await_none(lambda: node.ask("CONFIG", "GET", "slowlog-log-slower-than")[1] != b"2000")  # noqa: B023
            self.assert_settings(node)

    @since("0.8.0")
    def test_the_bus_still_requires_the_password(self):
        self.start_nodes(SOURCE[0])
        replica = self.start_nodes(SOURCE[1], flags={"requirepass": "", "primaryauth": ""})[SOURCE[1]]
        self.await_none(lambda: "requires a cluster-secret or a password" not in replica.info("cluster").get("cluster_last_refusal", ""))

    @since("0.8.0")
    def test_standbys_know_their_source_and_keep_their_ids(self):
        """The write overruns the backlog. A standby with keys takes a full sync only from the source that it has stored."""
        source = list(self.start_nodes(*SOURCE, flags={**PATIENT, "repl-backlog-size": "16kb"}).values())
        value, port = b"x" * 1_000_000, endpoint_port(source[0])
        self.await_none(lambda: "OK" not in [node.ask("SET", "later", value) for node in source])
        self.await_none(lambda: [node for node in source if int(node.info("replication")["repl_backlog_first_byte_offset"]) < len(value) // 10])
        for name in (STANDBY_SHARD, STANDBY_SERVER):
            self.edit(f"{name}/nodes.conf.upstream", rf" {self.facts['source']}\n", f" {port}\n")
        shard = self.start_nodes(STANDBY_SHARD)[STANDBY_SHARD]
        server = self.server({**node_options(self.release, STANDBY_SERVER), "replicaof": f"{HOST} {port}"}, STANDBY_SERVER)
        for standby in (shard, server):
            self.await_none(lambda: standby.ask("MGET", "key", "later") != [b"value", value])  # noqa: B023
            self.assertIn("Full resync from primary", standby.log())
        self.await_none(lambda: self.facts["standbys"] not in [streaming_standbys(node.info("replication")) for node in source])
        self.assert_aside(server, STANDBY_SERVER, DEFAULTS)

    def assert_restores_the_cluster(self, *flags):
        target = self.member()
        self.form([target])
        self.tool("--restore", f"{HOST}:{self.ports[target.port][0]}", self.url, *flags, *(["--with-settings"] if self.has("0.5.0") else []))
        self.assert_contents(target, ALL_TAGS)
        digest = 0
        for names in SHARDS:
            digest ^= int(self.nodes[names[0]]["digest"], 16)
        self.assertEqual(target.ask("DEBUG", "DIGEST"), f"{digest:040x}")
        if self.has("0.5.0"):
            self.assert_settings(target)

    @since("0.4.0")
    def test_a_backup(self):
        self.url = self.path("backup")
        self.assert_restores_the_cluster()

    @since("0.5.0")
    def test_an_encrypted_backup_in_s3(self):
        s3 = MockS3()
        self.addCleanup(s3.stop)
        bucket = Path(self.path("bucket"))
        s3.objects = {str(path.relative_to(bucket)): path.read_bytes() for path in bucket.rglob("*") if path.is_file()}
        s3.names = sorted(s3.objects)
        self.url, self.store = "s3://bucket/backup", {**s3.options, "archive-key-file": self.path("bucket.key")}
        self.assert_restores_the_cluster()

    @since("0.5.0")
    def test_the_archive_of_a_cluster(self):
        self.url = self.path("cluster-archive")
        self.assert_restores_the_cluster("--at", "whole")

    @since("0.5.0")
    def test_the_archive_of_a_server_restores_and_is_continued(self):
        self.assert_server(self.restored(), "server")
        half = self.restored("--at", "half")
        self.assert_contents(half, TAGS[0][:1])
        self.assertEqual(half.ask("KEYS", f"*{TAGS[0][1]}*"), [])
        server = self.server(self.archiving(AOF), "server")
        self.write(server, "more", "1")
        self.assertEqual(len(re.findall("^owner ", self.tool("--list", self.url), re.M)), 1)
        self.assertEqual(self.restored().ask("DEBUG", "DIGEST"), server.ask("DEBUG", "DIGEST"))


for _release in RELEASES:
    _name = "SamplesOf" + _release.replace(".", "_")
    _members = {name: member for name, member in vars(SampleTests).items()
                if callable(member) and is_since(_release, getattr(member, "since", "0.1.0"))}
    globals()[_name] = type(_name, (SampleCase,), {"release": _release, **_members})


if __name__ == "__main__":
    unittest.main()
