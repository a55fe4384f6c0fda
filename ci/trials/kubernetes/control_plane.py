"""etcd, the API server, the controllers and the scheduler as processes, and their clients."""

import http.client
import json
import os
import secrets
import ssl
import subprocess
import threading
import time
from collections.abc import Callable
from typing import Any, TypeVar

PACKAGES = ["kubernetes-server=1.34.3", "kubernetes-client=1.34.3", "kubernetes-helm=4.2.0", "etcd=3.4.16"]
SERVICE_NET = "198.51.100"
API_HOST = f"{SERVICE_NET}.1"
NAMESPACE = "default"
CORE = f"/api/v1/namespaces/{NAMESPACE}"
PATIENCE_S = 300  # for anything; only a failure takes that long
_CONTROLLERS = ("statefulset-controller,endpointslice-controller,serviceaccount-controller,garbage-collector-controller,disruption-controller,"
                "persistentvolume-binder-controller,persistentvolumeclaim-protection-controller,persistentvolume-protection-controller,"
                "root-ca-certificate-publisher-controller,job-controller")

Object = dict[str, Any]
T = TypeVar("T")


class ApiError(Exception):
    """`status` is that of HTTP; 0: the server is away."""

    def __init__(self, status: int, text: str) -> None:
        super().__init__(f"{status}: {text[:500]}")
        self.status = status


def until(condition: Callable[[], T | None], what: str, pause_s: float = 0.2) -> T:
    end = time.monotonic() + PATIENCE_S
    while not (value := condition()):
        if time.monotonic() > end:
            raise AssertionError(f"not within {PATIENCE_S} s: {what}")
        time.sleep(pause_s)
    return value


def in_background(function: Callable[..., object], *arguments: object) -> None:
    threading.Thread(target=function, args=arguments, daemon=True).start()


class ControlPlane:
    def __init__(self, programs: str, folder: str, logs: str) -> None:
        self._programs, self._folder, self._logs = programs, folder, logs
        self._token = secrets.token_hex(16)
        self.kubeconfig = os.path.join(folder, "kubeconfig")
        self._environment = {"HOME": folder, "PATH": programs, "KUBECONFIG": self.kubeconfig}
        self._api_server: subprocess.Popen[bytes] | None = None
        self._write_credentials()
        self._tls = ssl.create_default_context(cafile=os.path.join(folder, "api.crt"))
        clients, peers = "http://127.0.0.1:2379", "http://127.0.0.1:2380"
        self._spawn("etcd", "--data-dir=etcd", f"--listen-client-urls={clients}", f"--advertise-client-urls={clients}",
                    f"--listen-peer-urls={peers}", f"--initial-advertise-peer-urls={peers}", f"--initial-cluster=default={peers}")
        self.start_api_server()
        common = (f"--kubeconfig={self.kubeconfig}", "--secure-port=0", "--leader-elect=false")
        self._spawn("kube-controller-manager", *common, "--root-ca-file=api.crt", f"--controllers={_CONTROLLERS}",
                    f"--flex-volume-plugin-dir={folder}/flex")
        self._spawn("kube-scheduler", *common)
        until(lambda: self._has(f"{CORE}/serviceaccounts/default") and self._has(f"{CORE}/configmaps/kube-root-ca.crt"), "the controllers work")

    def start_api_server(self) -> None:
        def ready() -> bool:
            if self._api_server is None or self._api_server.poll() is not None:  # it gives up if a busy machine is slow to start it
                self._api_server = self._spawn(
                    "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--bind-address={API_HOST}", f"--advertise-address={API_HOST}",
                    "--secure-port=443", "--endpoint-reconciler-type=none", "--tls-cert-file=api.crt", "--tls-private-key-file=api.key",
                    "--token-auth-file=tokens.csv", "--authorization-mode=RBAC", "--service-account-key-file=api.crt",
                    "--service-account-signing-key-file=api.key", f"--service-account-issuer=https://{API_HOST}",
                    f"--service-cluster-ip-range={SERVICE_NET}.0/24")
            return self._has("/readyz")
        until(ready, "the API server is ready", 0.5)

    def kill_api_server(self) -> None:
        assert self._api_server is not None
        self._api_server.kill()
        self._api_server.wait()

    def run(self, program: str, *arguments: str, stdin: str = "") -> subprocess.CompletedProcess[str]:
        """Runs kubectl or helm."""
        done = subprocess.run([os.path.join(self._programs, program), "--kubeconfig", self.kubeconfig, *arguments], env=self._environment,
                              input=stdin, capture_output=True, text=True, timeout=2 * PATIENCE_S, check=False)
        with open(os.path.join(self._logs, "commands.log"), "a", encoding="utf-8") as log:
            log.write(f"{time.strftime('%T')} {program} {' '.join(arguments)}: {done.returncode}\n{done.stderr}")
        return done

    def output(self, program: str, *arguments: str, stdin: str = "") -> str:
        """The same, where it must succeed."""
        done = self.run(program, *arguments, stdin=stdin)
        assert done.returncode == 0, f"{program} {' '.join(arguments)}: {done.stdout[-1000:]}{done.stderr[-2000:]}"
        return done.stdout

    def call(self, method: str, path: str, body: Object | None = None) -> Object:
        """Raises ApiError."""
        connection = http.client.HTTPSConnection(API_HOST, context=self._tls, timeout=60)
        try:
            kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
            connection.request(method, path, None if body is None else json.dumps(body),
                               {"Authorization": f"Bearer {self._token}", "Content-Type": kind})
            reply = connection.getresponse()
            text = reply.read().decode()
        except (OSError, http.client.HTTPException) as error:
            raise ApiError(0, str(error)) from None
        finally:
            connection.close()
        if reply.status >= 300:
            raise ApiError(reply.status, text)
        return json.loads(text) if text.startswith("{") else {}

    def mirror(self, path: str) -> "Callable[[], dict[str, Object]]":
        """Returns a function that gives the objects at `path` by name, as last heard."""
        latest: list[dict[str, Object]] = [{}]

        def follow() -> None:
            while True:
                try:
                    self._watch(path, latest)
                except (ApiError, OSError, ValueError, http.client.HTTPException):
                    time.sleep(0.5)
        in_background(follow)
        return lambda: latest[0]

    def _watch(self, path: str, latest: list[dict[str, Object]]) -> None:
        listed = self.call("GET", path)
        latest[0] = {item["metadata"]["name"]: item for item in listed["items"]}
        connection = http.client.HTTPSConnection(API_HOST, context=self._tls)
        connection.request("GET", f"{path}?watch=1&resourceVersion={listed['metadata']['resourceVersion']}",
                           headers={"Authorization": f"Bearer {self._token}"})
        for line in connection.getresponse():
            event = json.loads(line)
            if event.get("type") not in ("ADDED", "MODIFIED", "DELETED"):
                raise ApiError(0, str(event))
            name, now = event["object"]["metadata"]["name"], dict(latest[0])
            now[name] = event["object"]
            if event["type"] == "DELETED":
                del now[name]
            latest[0] = now

    def _has(self, path: str) -> bool:
        try:
            self.call("GET", path)
        except ApiError:
            return False
        return True

    def _spawn(self, program: str, *arguments: str) -> "subprocess.Popen[bytes]":
        with open(os.path.join(self._logs, f"{program}.log"), "ab") as log:
            return subprocess.Popen([os.path.join(self._programs, program), *arguments], cwd=self._folder, env=self._environment,
                                    stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def _write_credentials(self) -> None:
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=api",
                        "-addext", f"subjectAltName=IP:{API_HOST}", "-keyout", "api.key", "-out", "api.crt"],
                       cwd=self._folder, capture_output=True, check=True)
        with open(os.path.join(self._folder, "tokens.csv"), "w", encoding="ascii") as tokens:
            tokens.write(f"{self._token},admin,1,system:masters\n")
        with open(os.open(self.kubeconfig, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as file:
            json.dump({"apiVersion": "v1", "kind": "Config", "current-context": "trial",
                       "clusters": [{"name": "trial", "cluster": {"server": f"https://{API_HOST}", "certificate-authority": "api.crt"}}],
                       "users": [{"name": "admin", "user": {"token": self._token}}],
                       "contexts": [{"name": "trial", "context": {"cluster": "trial", "user": "admin", "namespace": NAMESPACE}}]}, file)
