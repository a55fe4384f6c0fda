"""One bucket in memory, on loopback. It checks no signatures. `hook` may answer in its place, which also makes it a token service."""

import bisect
import collections
import dataclasses
import http.server
import threading
import time
import urllib.parse
from collections.abc import Callable
from typing import Optional

from harness import HOST

Answer = tuple[int, bytes]
PAGE_NAMES = 1000


@dataclasses.dataclass
class Request:
    kind: str  # the method, or LIST
    path: str
    query: dict[str, str]
    headers: dict[str, str]  # by their names in lower case
    body: bytes


def error(status: int, code: str) -> Answer:
    return status, f"<Error><Code>{code}</Code></Error>".encode()


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: "MockS3"

    def serve(self) -> None:
        path, _, text = self.path.partition("?")
        query = dict(urllib.parse.parse_qsl(text))
        request = Request("LIST" if "list-type" in query else self.command, path, query, {name.lower(): value for name, value in self.headers.items()},
                          self.rfile.read(int(self.headers.get("Content-Length", 0))))
        time.sleep(self.server.delay_s)
        status, body = self.server.hook(request) or self.server.answer(request)
        self.wfile.write(b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%s" % (status, len(body), body))

    do_GET = do_PUT = do_DELETE = do_CONNECT = serve  # noqa: N815


class MockS3(http.server.ThreadingHTTPServer):
    request_queue_size = 256

    def __init__(self) -> None:
        super().__init__((HOST, 0), _Handler)
        self.endpoint = f"http://{HOST}:{self.server_port}"
        self.options = {"s3-endpoint": self.endpoint, "s3-access-key": "test", "s3-secret-key": "test"}
        self.hook: Callable[[Request], Optional[Answer]] = lambda _: None
        self.delay_s = 0.0
        self.objects: dict[str, bytes] = {}
        self.names: list[str] = []  # sorted
        self.counts: collections.Counter[str] = collections.Counter()
        self._lock = threading.Lock()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self) -> None:
        self.shutdown()
        self.server_close()

    def handle_error(self, request: object, client_address: object) -> None:
        """A client that is killed resets its connections."""

    def answer(self, request: Request) -> Answer:
        """After CONNECT it serves the tunnel itself."""
        key = request.path.removeprefix("/bucket/")
        with self._lock:
            self.counts[request.kind] += 1
            if request.kind == "LIST":
                return self._list(request.query)
            if request.kind == "GET":
                return (200, self.objects[key]) if key in self.objects else error(404, "NoSuchKey")
            if self.objects.pop(key, None) is not None:
                del self.names[bisect.bisect_left(self.names, key)]
            if request.kind == "PUT":
                self.objects[key] = request.body
                bisect.insort(self.names, key)
            return 200, b""

    def _list(self, query: dict[str, str]) -> Answer:
        if "start-after" in query and "continuation-token" in query:
            return error(400, "InvalidArgument")  # as S3Proxy does
        first = bisect.bisect_right(self.names, max(query.get(name, "") for name in ("prefix", "start-after", "continuation-token")))
        names = [name for name in self.names[first:first + PAGE_NAMES + 1] if name.startswith(query["prefix"])]
        more = f"<IsTruncated>true</IsTruncated><NextContinuationToken>{names[-2]}</NextContinuationToken>" if len(names) > PAGE_NAMES else ""
        return 200, f"<ListBucketResult>{''.join(f'<Key>{name}</Key>' for name in names[:PAGE_NAMES])}{more}</ListBucketResult>".encode()
