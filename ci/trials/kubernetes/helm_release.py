"""A release of the chart, installed by a line of the manual, with clients that write to it."""

import base64
import dataclasses
import json
import os
import re
import shlex
import ssl

import tree
from control_plane import CORE, NAMESPACE, PATIENCE_S, ControlPlane, Object, until
from kubelet import HOSTS, Kubelet, Pod, http_get
from ledger import Client, Ledger
from pod_network import DOMAIN, Services
from wire import ErrorReply, Wire, WireError

CHART = os.path.join(tree.ROOT, "server", "package", "helm")
_TIMEOUT = f"--timeout={PATIENCE_S}s"


@dataclasses.dataclass
class Site:
    plane: ControlPlane
    kubelet: Kubelet
    services: Services
    folder: str
    old_chart: str = ""  # that of the last release
    minio: str = ""  # the program


def line_of_manual(release: str, chart: str) -> list[str]:
    """Returns the arguments of `helm install` for that release, without the registry."""
    page = tree.read(tree.ROOT, "server/manual/kubernetes.md").replace("\\\n", " ")
    (line,) = re.findall(rf"^helm (install {release} .*)", page, re.M)
    return [chart if word == "server/package/helm" else word for word in shlex.split(line.replace("$REGISTRY/", ""))]


class Release:
    def __init__(self, site: Site, name: str, values: Object, *flags: str, tls: ssl.SSLContext | None = None, chart: str = CHART) -> None:
        self.site, self.name, self._values, self._flags = site, name, values, flags
        self.tls = tls  # of new connections, as is the password
        self.plane, self.kubelet = site.plane, site.kubelet
        self.set = f"{name}-norn"
        self.password = b""
        self.install(chart)
        self.password = self.secret()["password"]
        self.ledger = Ledger(self.connect)

    def install(self, chart: str = CHART) -> None:
        self.plane.output("helm", *line_of_manual(self.name, chart), *self._flags, "--values=-", _TIMEOUT, stdin=json.dumps(self._values))

    def upgrade(self, values: Object, *flags: str) -> None:
        def is_taken() -> bool:
            done = self.plane.run("helm", "upgrade", self.name, CHART, "--reuse-values", "--values=-", "--wait", _TIMEOUT, *flags, stdin=json.dumps(values))
            # On a busy machine a pod may be unready for a moment, or the controller may change the number of pods just then.
            passing = "is not ready, and a rolling update" in done.stderr or 'with "norn" with subresource' in done.stderr
            assert done.returncode == 0 or passing, f"helm upgrade with {values}: {done.stderr[-2000:]}"
            return done.returncode == 0
        until(is_taken, "the chart takes the upgrade", 1)

    def expect_refusal(self, values: Object, words: str) -> None:
        def objects() -> str:
            return self.plane.output("kubectl", "get", "configmaps,secrets,statefulsets", f"--selector=app.kubernetes.io/instance={self.name}",
                                     "--output=jsonpath={.items[*]['data', 'spec']}")
        before = objects()
        done = self.plane.run("helm", "upgrade", self.name, CHART, "--reuse-values", "--values=-", stdin=json.dumps(values))
        assert done.returncode != 0 and words in done.stderr, f"{values}: {done.stderr}"
        assert objects() == before, "the refused upgrade has changed something"

    def helm(self, verb: str, *arguments: str) -> None:
        self.plane.output("helm", verb, self.name, *arguments, _TIMEOUT)

    def uninstall(self) -> None:
        self.helm("uninstall")
        until(lambda: not self.pods(""), "the pods are gone")

    def secret(self) -> dict[str, bytes]:
        return {key: base64.b64decode(text) for key, text in self.plane.call("GET", f"{CORE}/secrets/{self.set}")["data"].items()}

    def dial(self, address: str, port: int, timeout_s: float) -> Wire:
        wire = Wire((address, port), timeout_s, self.tls)
        if isinstance(reply := wire.run("AUTH", self.password), ErrorReply):
            wire.close()
            raise WireError(str(reply))
        return wire

    def connect(self, timeout_s: float, port: int = 6379) -> Wire:
        """Through the Service."""
        for address in self.site.services.resolve(f"{self.set}.{DOMAIN}"):
            return self.dial(address, port, timeout_s)
        raise OSError("there is no such Service")

    def ask_pod(self, pod: Pod, *args: str) -> dict[str, str]:
        """Returns the fields of a reply like INFO's from the node's own port; none after an error."""
        client = Client(lambda timeout_s: self.dial(pod.address, 6380, timeout_s), 5)
        replies = [] if pod.cut_off else client.attempt(*args)
        client.close()
        return dict(line.split(":", 1) for reply in replies for line in reply.decode().splitlines() if ":" in line)

    def status(self) -> dict[str, str]:
        for pod in self.pods():
            if status := self.ask_pod(pod, "CLUSTER", "ELASTIC", "STATUS"):
                return status
        return {}

    def stateful_set(self) -> Object:
        return self.plane.call("GET", f"/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/{self.set}")

    def size(self) -> int:
        return int(self.stateful_set()["spec"]["replicas"])

    def pods(self, component: str = "server") -> list[Pod]:
        """Those that are bound and not yet gone; "": of any component."""
        def is_own(labels: dict[str, str]) -> bool:
            return labels["app.kubernetes.io/instance"] == self.name and component in ("", labels.get("app.kubernetes.io/component"))
        running = self.kubelet.pods
        return [running[name] for name, pod in sorted(self.kubelet.objects().items())
                if is_own(pod["metadata"].get("labels", {"app.kubernetes.io/instance": ""})) and name in running
                and running[name].uid == pod["metadata"]["uid"]]

    def is_in_step(self, pod: Pod) -> bool:
        return not pod.cut_off and pod.address != "" and http_get(pod.address, 9121, "/in-step", 5)[0] == 200

    def shards(self) -> list[list[Pod]]:
        """Those that have a replica, each with its primary first."""
        def look() -> list[list[Pod]]:
            roles = [(pod, self.ask_pod(pod, "INFO", "replication")) for pod in self.pods() if not pod.cut_off]
            if not all(info for _, info in roles):
                return []
            members = [[pod, *(other for other, info in roles if info.get("master_host") == pod.address)] for pod, _ in roles]
            return [shard for shard in members if len(shard) > 1]
        return until(look, "every pod tells its role")

    def shares_a_zone(self) -> bool:
        return any(len({HOSTS[pod.host] for pod in shard}) < len(shard) for shard in self.shards())

    def shares_a_host(self) -> bool:
        return any(len({pod.host for pod in shard}) < len(shard) for shard in self.shards())

    def await_pods(self, old: frozenset[str] = frozenset()) -> None:
        """Returns when the set has all its pods, all ready and of its latest revision, and none with one of the uids `old`."""
        def complete() -> bool:
            found, pods = self.stateful_set(), self.pods()
            status = found["status"]
            return (status.get("observedGeneration") == found["metadata"]["generation"]
                    and found["spec"]["replicas"] == status.get("readyReplicas") == status.get("updatedReplicas") == len(pods)
                    and all(pod.uid not in old and self.is_in_step(pod) for pod in pods))
        until(complete, "all pods are ready", 0.5)

    def await_rest(self, shards: range = range(1, 500)) -> None:
        """Returns when the controller wants nothing, with a number of shards in that range."""
        def rests() -> bool:
            status = self.status()
            return (status.get("state") == "steady" and int(status["shards"]) in shards and status["replicas_missing"] == "0"
                    and int(status["nodes"]) == len(self.pods()) == self.size())
        until(rests, f"the cluster rests with {shards.start} to {shards.stop - 1} shards", 0.5)
        self.await_pods()

    def uids(self) -> frozenset[str]:
        return frozenset(pod.uid for pod in self.pods())

    def describe(self) -> str:
        lines = [f"{pod.name} on {pod.host} at {pod.address}: {'cut off' if pod.cut_off else http_get(pod.address, 9121, '/in-step', 1)}"
                 for pod in self.pods("") if pod.address]
        return "\n".join(lines + [f"{name}: {value}" for name, value in self.status().items()])
