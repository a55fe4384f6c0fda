"""The continuous backup and backups in MinIO, on loopback. The token service is a mock that hands out MinIO's keys."""

import http.server
import os
import shutil
import threading
import unittest
import urllib.parse
from pathlib import Path

from archives import ArchiveCase, address, digest
from certificates import openssl
from harness import HOST, free_port
from minio_server import CREDENTIALS_FILE, KEY, SECRET, Minio

MINIO = os.environ.get("NORN_MINIO", "")


class TokenService(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:  # noqa: N802
        form = urllib.parse.parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        known = form["WebIdentityToken"] == ["a+b/c"] and form["RoleArn"] == ["arn:role/x"]
        body = (f"<AccessKeyId>{KEY}</AccessKeyId><SecretAccessKey>{SECRET}</SecretAccessKey><Expiration>2099-01-01T00:00:00Z</Expiration>"
                if known else "<Code>InvalidIdentityToken</Code>")
        self.send_response(200 if known else 400)
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_: object) -> None:
        pass


# reason: MinIO comes from conda-forge, which may be out of reach; owner: ci
@unittest.skipUnless(MINIO, "NORN_MINIO does not name minio")
class InMinio(ArchiveCase):
    def start_minio(self, scheme: str = "http") -> None:
        port = free_port()
        self.addCleanup(Minio(MINIO, self.folder, HOST, port).stop)
        self.url = "s3://bucket/shop"
        self.store = {"s3-endpoint": f"{scheme}://{HOST}:{port}", "s3-access-key": KEY, "s3-secret-key": SECRET}

    def test_a_cluster_grows_fails_over_is_flushed_and_is_restored_into_another_size(self) -> None:
        self.start_minio()
        self.grow_fail_over_flush_and_restore()

    def test_a_backup_goes_to_a_bucket_with_each_kind_of_credentials(self) -> None:
        self.start_minio()
        server = self.server()
        self.fill(server, 1)
        server.ask("SET", "large", os.urandom(17 << 20))
        self.tool("--backup", address(server), self.url)
        self.assertIn("is not empty", self.tool("--backup", address(server), self.url, code=1))
        self.assertEqual(digest(self.restored()), digest(server))
        self.assertIn("NoSuchBucket", self.tool("--check", "s3://other/shop", code=2))
        self.store = {"s3-endpoint": self.store["s3-endpoint"]}
        said = self.tool("--check", self.url, code=2, variables={"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": "a wrong one"})
        self.assertIn("403 SignatureDoesNotMatch", said)
        self.tool("--check", self.url, variables={"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET})
        Path(self.path("credentials")).write_text(CREDENTIALS_FILE, encoding="ascii")
        self.tool("--check", self.url, "--s3-credentials-file", self.path("credentials"))
        service = http.server.HTTPServer((HOST, 0), TokenService)
        threading.Thread(target=service.serve_forever).start()
        self.addCleanup(service.server_close)
        self.addCleanup(service.shutdown)
        identity = {"AWS_WEB_IDENTITY_TOKEN_FILE": self.path("token"), "AWS_ROLE_ARN": "arn:role/x"}
        self.assertIn("s3-token-service", self.tool("--check", self.url, code=2, variables=identity))
        self.store["s3-token-service"] = f"http://{HOST}:{service.server_port}"
        Path(self.path("token")).write_text("expired\n", encoding="ascii")
        self.assertIn("InvalidIdentityToken", self.tool("--check", self.url, code=2, variables=identity))
        Path(self.path("token")).write_text("a+b/c\n", encoding="ascii")
        self.tool("--check", self.url, variables=identity)

    # reason: openssl makes the certificates; owner: ci
    @unittest.skipUnless(shutil.which("openssl"), "it needs openssl")
    def test_tls_needs_a_trusted_certificate(self) -> None:
        os.makedirs(self.path("certs"))
        for key, certificate in (("certs/private.key", "certs/public.crt"), ("other.key", "other.crt")):
            openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=minio",
                    "-addext", f"subjectAltName=IP:{HOST}", "-keyout", key, "-out", certificate, folder=self.folder)
        self.start_minio("https")
        self.store["s3-ca-cert-file"] = self.path("certs", "public.crt")
        server = self.server(self.archiving())
        server.ask("SET", "a", os.urandom(1 << 20))
        self.mark(server, "secure")
        self.assertEqual(digest(self.restored()), digest(server))
        self.assertEqual(server.ask("CONFIG", "GET", "s3-secret-key")[1], b"(redacted)")
        self.store["s3-ca-cert-file"] = self.path("other.crt")
        self.assertIn("fails the TLS handshake", self.tool("--list", self.url, code=1))


if __name__ == "__main__":
    unittest.main()
