"""The archive in buckets with policies, faults and delays, and each source of credentials. All are mocks on loopback."""

import base64
import hashlib
import json
import os
import threading
import time
import unittest
from pathlib import Path
from typing import Optional

from archives import WITHIN_S, ArchiveCase, address, now
from cluster import me, slot_of
from harness import FULL, wait_for
from mock_s3 import Answer, MockS3, Request, error

KEYS = json.dumps({"AccessKeyId": "a", "SecretAccessKey": "b", "Token": "temporary", "Expiration": "2099-01-01T00:00:00Z"}).encode()


class Buckets(ArchiveCase):
    def setUp(self) -> None:
        super().setUp()
        self.s3 = self.mock()
        self.url, self.store = "s3://bucket/shop", dict(self.s3.options)

    def mock(self) -> MockS3:
        mock = MockS3()
        self.addCleanup(mock.stop)
        return mock

    def test_uploads_have_a_checksum_and_ask_for_encryption(self) -> None:
        def policy(request: Request) -> Optional[Answer]:
            wanted = {"content-md5": base64.b64encode(hashlib.md5(request.body).digest()).decode(),
                      "x-amz-server-side-encryption": "aws:kms", "x-amz-server-side-encryption-aws-kms-key-id": "alias/shop"}
            signed = {name: request.headers[name] for name in wanted if name in request.headers.get("authorization", "")}
            return None if signed == (wanted if request.kind == "PUT" else {}) else error(403, "AccessDenied")
        self.s3.hook = policy
        self.store.update({"s3-kms-key": "alias/shop", "s3-proxy": self.s3.endpoint})
        server = self.server(self.archiving())
        self.write(server, "v", "1")
        self.tool("--backup", address(server), "s3://bucket/monday")
        self.assertEqual(self.restored().ask("GET", "v"), b"1")
        self.assertGreater(self.s3.counts["CONNECT"], 0)

    def test_credentials_of_containers_instances_and_profiles(self) -> None:
        def serve(request: Request) -> Answer:
            roles = "/latest/meta-data/iam/security-credentials/"
            bodies = {("GET", "/v1", "pod"): KEYS, ("GET", "/v2/task", None): KEYS, ("PUT", "/latest/api/token", None): b"session",
                      ("GET", roles, "session"): b"role", ("GET", roles + "role", "session"): KEYS}
            body = bodies.get((request.kind, request.path, request.headers.get("authorization", request.headers.get("x-aws-ec2-metadata-token"))))
            return (200, body) if body else (401, b"")
        agent = self.mock()
        agent.hook = serve
        self.s3.hook = lambda request: None if request.headers.get("x-amz-security-token") == "temporary" else error(403, "AccessDenied")
        self.store = {"s3-endpoint": self.s3.endpoint}
        self.write(self.server(self.archiving({"s3-metadata-service": agent.endpoint})), "v", "1")
        Path(self.path("token")).write_text("pod\n", encoding="ascii")
        pod = {"AWS_CONTAINER_CREDENTIALS_FULL_URI": agent.endpoint + "/v1"}
        self.assertIn("replies 401", self.tool("--check", self.url, variables=pod, code=2))
        self.tool("--check", self.url, variables={**pod, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": self.path("token")})
        self.tool("--check", self.url, "--s3-container-host", agent.endpoint, variables={"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "/v2/task"})
        Path(self.path("keys")).write_text("[shop]\naws_access_key_id=a\naws_secret_access_key=b\naws_session_token=temporary\n", encoding="ascii")
        self.tool("--check", self.url, variables={"AWS_SHARED_CREDENTIALS_FILE": self.path("keys"), "AWS_PROFILE": "shop"})

    @unittest.skipUnless(FULL, "reason: it waits 6 s, and needs a machine that archives a write in the next 6 s; owner: ci")
    def test_uploads_go_on_while_a_renewal_of_valid_keys_waits(self) -> None:
        """The agent answers a renewal only after a later write is archived. A node that waited for it would give that request up first."""
        renewals: list[Request] = []
        is_silent, may_answer = threading.Event(), threading.Event()
        self.addCleanup(may_answer.set)

        def issue(request: Request) -> Answer:
            if not is_silent.is_set():
                expiry = time.strftime("%Y-%m-%dT%H:%M:%S+0000", time.gmtime(time.time() + 12))
                return 200, json.dumps({**json.loads(KEYS), "Token": "first", "Expiration": expiry}).encode()
            renewals.append(request)
            may_answer.wait()
            return 200, KEYS
        agent = self.mock()
        agent.hook = issue
        self.store = {"s3-endpoint": self.s3.endpoint, "s3-container-url": agent.endpoint + "/v1"}
        server = self.server(self.archiving())
        self.await_archived(server)
        is_silent.set()
        wait_for(lambda: server.ask("INCR", "n") and renewals, "the keys are due for renewal", WITHIN_S)
        self.write(server, "v", "1")
        self.assertEqual(len(renewals), 1)
        may_answer.set()
        self.s3.hook = lambda request: None if request.headers["x-amz-security-token"] == "temporary" else error(403, "ExpiredToken")
        self.write(server, "v", "2")

    def test_a_transient_error_repeats_one_request(self) -> None:
        seen: set[str] = set()

        def once(request: Request) -> Optional[Answer]:
            if (name := f"{request.kind} {request.path} {request.query}") in seen:
                return None
            seen.add(name)
            errors = (error(409, "OperationAborted"), error(400, "ThrottlingException"), error(307, "TemporaryRedirect"))
            return error(200, "InternalError") if request.kind == "PUT" else errors[len(seen) % 3]
        self.s3.hook = once
        server = self.server(self.archiving())
        self.write(server, "v", "1")
        seen.clear()
        self.assertEqual(self.restored().ask("GET", "v"), b"1")
        self.assertEqual(server.info("persistence")["archive_bases"], "1")

    def test_an_archive_that_cannot_be_read_is_not_ok(self) -> None:
        self.s3.hook = lambda request: error(403, "AccessDenied") if request.kind == "GET" else None
        server = self.server(self.archiving())
        self.await_info(server, "archive_state", "failing")
        self.assertIn("AccessDenied", server.info("persistence")["archive_last_error"])
        (part,) = (name for name in self.s3.names if "/part/" in name)
        self.s3.hook = lambda request: error(403, "InvalidObjectState") if request.path.endswith(part) else None
        self.await_archived(server)
        self.assertEqual(server.info("persistence")["archive_bases"], "2")

    def test_merged_segments_keep_their_times_and_flushes(self) -> None:
        server = self.server(self.archiving({"archive-interval": "10"}))
        self.write(server, "v", "early")
        then = now()
        self.write(server, "v", "flushed")
        server.ask("FLUSHALL")
        wait_for(lambda: server.ask("INCR", "n") and self.s3.counts["DELETE"] >= 256, "segments are merged", WITHIN_S)
        self.await_archived(server)
        self.assertEqual(self.restored("--at", then).ask("GET", "v"), b"early")
        self.assertEqual(self.restored("--before-flush").ask("GET", "v"), b"flushed")
        self.assertEqual(self.restored().ask("GET", "n"), server.ask("GET", "n"))
        self.tool("--check", self.url)

    def test_a_restore_and_a_slot_move_wait_for_a_slow_store(self) -> None:
        source = self.server()
        for number in range(400):
            source.ask("SET", f"{{a}}{number}", os.urandom(8000))
        source.ask("SAVE")
        nodes = [self.member(self.archiving({"archive-buffer": "1mb", "repl-backlog-size": "16kb"})) for _ in range(2)]
        self.form(nodes)
        self.mark(nodes[0], "empty")
        self.s3.hook = lambda request: time.sleep(len(request.body) / 2e6)
        self.tool("--restore", address(nodes[0]), os.path.join(source.folder, "dump.rdb"))
        self.assertEqual(nodes[1].ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot_of("a"), slot_of("a"), "NODE", me(nodes[0]).id), "OK")
        wait_for(lambda: nodes[0].ask("DBSIZE") == 400, "the slot has moved", WITHIN_S)
        self.await_archived(*nodes)
        self.assertEqual([node.info("persistence")["archive_gaps"] for node in nodes], ["0", "0"])


if __name__ == "__main__":
    unittest.main()
