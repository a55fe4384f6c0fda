"""What is done to each shape of the chart. A story yields the title of each step before it takes it."""

import json
import os
import signal
import time
from collections.abc import Callable, Iterator

from certificates import Certificates
from control_plane import CORE, NAMESPACE, Object, until
from helm_release import CHART, Release, Site
from kubelet import HOSTS, NEXT_TAG, Pod, http_get
from ledger import Client
from pod_network import DOMAIN
from wire import Wire

Steps = Iterator[str]
Install = Callable[..., Release]  # takes the arguments of Release after the site

_MAXMEMORY = 32 << 20
# The stand-in has no cgroups, and the machine's load must not make a cluster grow.
_SMALL: Object = {"maxmemory": str(_MAXMEMORY), "preStopSeconds": 1}
_ELASTIC: Object = {**_SMALL, "cluster": {"growBusy": 100, "shrinkAfter": 5}}


def _execute(pod: Pod, *argv: str) -> str:
    assert pod.container is not None
    done = pod.container.execute(*argv)
    assert done.returncode == 0, f"{argv} in {pod.name}: {done.stdout}{done.stderr}"
    return done.stdout.strip()


def _test(release: Release) -> Steps:
    yield "helm test"
    release.ledger.await_writes()  # the Service has found its pods
    # On a busy machine it may meet a failover.
    until(lambda: release.plane.run("helm", "test", release.name).returncode == 0, "helm test passes", 2)


def _grow(release: Release, shards: int) -> Steps:
    yield f"grow to {shards} shards"
    release.ledger.add_ballast(_MAXMEMORY * 7 // 10)
    release.await_rest(range(shards, 500))
    assert release.size() >= 2 * shards


def _shrink(release: Release) -> Steps:
    yield "shrink to 1 shard"
    release.ledger.drop_ballast()
    until(lambda: release.size() == 3, "three pods are left", 0.5)
    release.await_rest(range(1, 2))


def _roll(release: Release, title: str, change: Callable[[], None]) -> Steps:
    yield title
    secret, old = release.secret(), release.uids()
    change()
    # The controller would soon raise a number that Helm has set back, so the number itself proves nothing.
    metadata = release.stateful_set()["metadata"]
    setters = {entry["manager"] for entry in metadata["managedFields"] if "f:replicas" in entry["fieldsV1"].get("f:spec", {})}
    assert ("helm" in setters) == (metadata["annotations"]["norn/architecture"] != "cluster"), f"{setters} set the number of pods"
    release.await_pods(old)
    assert release.secret() == secret, "it has changed the secrets"


def _upgrade(release: Release) -> Steps:
    yield from _roll(release, "helm upgrade", lambda: release.upgrade({"image": {"tag": NEXT_TAG}}))


def _roll_back(release: Release) -> Steps:
    yield from _roll(release, "helm rollback", lambda: release.helm("rollback", "1", "--wait"))


def _drain(release: Release) -> Steps:
    yield "kubectl drain of a primary's host"
    host = release.shards()[0][0].host
    old = frozenset(pod.uid for pod in release.pods() if pod.host == host)
    release.plane.output("kubectl", "drain", host, "--delete-emptydir-data", "--timeout=300s")
    release.await_pods(old)
    release.plane.output("kubectl", "uncordon", host)
    release.await_rest()


def _lose_zone(release: Release, replaced: bool = False) -> Steps:
    yield "a primary's zone is lost" + (" until its pods are replaced" if replaced else "")
    shards = release.shards()
    release.kubelet.lose_zone(HOSTS[shards[0][0].host])
    until(lambda: shards[0][0].is_down, "the primary is down")
    release.ledger.await_writes(20)
    if replaced:
        until(lambda: len(release.shards()) >= len(shards) and release.status().get("replicas_missing") == "0", "every shard has a replica", 1)
    yield "the zone returns"
    release.kubelet.restore()
    release.await_rest()


def _lose_shard(release: Release) -> Steps:
    yield "a whole shard is away, and the other pods stay ready"
    lost, *others = release.shards()
    for pod in lost:
        pod.cut_off = True
    until(lambda: release.ask_pod(others[0][0], "CLUSTER", "INFO").get("cluster_slots_fail", "0") != "0", "the shard counts as failed")
    until(lambda: all(release.is_in_step(pod) for shard in others for pod in shard), "the other shards' pods are ready")
    release.kubelet.restore()
    release.await_rest()


def _lose_volume(release: Release, pod: Pod, role: str) -> Steps:
    yield f"{role} is killed, and returns without its volume"
    release.plane.call("DELETE", f"{CORE}/persistentvolumeclaims/data-{pod.name}")
    release.plane.output("kubectl", "delete", "pod", pod.name, "--force", "--grace-period=0")
    release.await_pods(frozenset([pod.uid]))
    release.await_rest()


def _delete_all(release: Release, *how: str) -> Steps:
    yield "all pods are " + ("killed" if how else "deleted") + " at once"
    old = release.uids()
    release.plane.output("kubectl", "delete", "pods", f"--selector=app.kubernetes.io/instance={release.name}", "--wait=false", *how)
    release.await_pods(old)


def _lose_api_server(release: Release) -> Steps:
    yield "the API server is down, and a primary fails"
    primary = release.shards()[0][0]
    release.plane.kill_api_server()
    until(lambda: "API server" in release.status().get("provider_error", ""), "the status says so")
    primary.cut_off = True
    until(lambda: primary.is_down, "the primary is down")
    release.ledger.await_writes(20)
    yield "the API server returns"
    release.plane.start_api_server()
    release.kubelet.restore()
    release.await_rest()


def _scale_to_zero(release: Release) -> Steps:
    yield "kubectl scale --replicas=0, and then 1"
    old = release.uids()
    release.plane.output("kubectl", "scale", "statefulset", release.set, "--replicas=0")
    until(lambda: not old & release.uids() or release.size() > 0, "the pods are gone, or the controller has raised the number in time")
    if release.size() == 0:
        release.plane.output("kubectl", "scale", "statefulset", release.set, "--replicas=1")
    release.await_rest()


def _check_rights(release: Release) -> None:
    def may(*words: str) -> bool:
        return release.plane.run("kubectl", "auth", "can-i", f"--as=system:serviceaccount:{NAMESPACE}:{release.set}", *words).returncode == 0
    assert may("patch", f"statefulsets/{release.set}", "--subresource=scale")
    for words in (("patch", "statefulsets/other", "--subresource=scale"), ("patch", f"statefulsets/{release.set}"), ("get", "secrets"),
                  ("list", "pods"), ("get", "nodes")):
        assert not may(*words), f"the pods may {words}"


def quick(_site: Site, install: Install) -> Steps:
    """an elastic cluster: install, grow, upgrade, shrink"""
    yield "helm install --wait"
    release = install("shop", _ELASTIC, "--set=cluster.maxShards=2")
    yield from _test(release)
    yield from _grow(release, 2)
    yield from _upgrade(release)
    yield from _shrink(release)


def cluster(_site: Site, install: Install) -> Steps:
    """an elastic cluster, under everything"""
    yield "helm install --wait"
    release = install("shop", _ELASTIC)
    assert release.shards(), "it has returned before the shard had its replica"
    _check_rights(release)
    yield from _test(release)
    yield from _grow(release, 2)
    yield from _grow(release, 3)
    assert not release.shares_a_zone(), "a shard has two nodes in one zone"
    yield from _upgrade(release)
    yield from _roll_back(release)
    yield from _drain(release)
    yield from _lose_zone(release)
    yield from _lose_shard(release)
    yield from _lose_volume(release, release.shards()[0][0], "a primary")
    yield from _lose_volume(release, release.pods()[0], "the first seed")
    yield from _delete_all(release)
    yield from _delete_all(release, "--force", "--grace-period=0")
    yield from _lose_api_server(release)
    yield "helm uninstall, and install on the old volumes"
    release.uninstall()
    release.install()
    release.await_rest()
    yield from _scale_to_zero(release)
    yield from _shrink(release)
    yield from _grow(release, 2)  # the new pod finds the volume of a released one


def endpoints(_site: Site, install: Install) -> Steps:
    """an elastic cluster without volumes, behind endpoint pods"""
    yield "helm install --wait"
    release = install("cache", {**_ELASTIC, "replica": {"replaceAfter": 10}})
    assert len(release.pods("endpoint")) == 2
    yield from _test(release)
    yield from _grow(release, 2)
    yield from _upgrade(release)  # each pod comes back empty
    yield from _lose_zone(release, replaced=True)
    yield from _shrink(release)


def _sentinel_names_primary(release: Release) -> None:
    def agrees() -> bool:
        client = Client(lambda timeout_s: release.connect(timeout_s, 26379), 5)
        named = client.attempt("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
        client.close()
        return named == [[f"{release.shards()[0][0].name}.{release.set}-headless.{DOMAIN}".encode(), b"6380"]]
    until(agrees, "Sentinel's port names the primary")


def shard(site: Site, install: Install) -> Steps:
    """one highly available shard, with TLS and Sentinel's port"""
    yield "helm install --wait"
    certificates = Certificates(os.path.join(site.folder, "certificates"))
    certificates.make("tls")
    site.plane.output("kubectl", "create", "secret", "generic", "jobs-tls",
                      *(f"--from-file={certificates.path(name)}" for name in ("ca.crt", "tls.crt", "tls.key")))
    release = install("jobs", {**_SMALL, "tls": {"enabled": True, "existingSecret": "jobs-tls", "authClients": True}}, tls=certificates.client("tls"))
    _sentinel_names_primary(release)
    yield from _test(release)
    yield from _upgrade(release)
    yield from _drain(release)
    yield from _lose_zone(release)
    yield from _lose_volume(release, release.shards()[0][0], "the primary")
    yield from _delete_all(release)
    _sentinel_names_primary(release)


def _load_slowly(release: Release) -> Steps:
    yield "a load takes longer than any probe waits"
    client = Client(release.connect)
    client.insist("SETBIT", "wide", 8 * (_MAXMEMORY // 4), 1)
    for _ in range(400):  # few bytes in the log, and seconds to replay
        client.insist("BITOP", "NOT", "inverted", "wide")
    client.insist("DEL", "wide", "inverted")
    (old,) = release.pods()
    impatient = {"periodSeconds": 1, "failureThreshold": 10}
    release.plane.output("helm", "upgrade", release.name, CHART, "--reuse-values", "--values=-",
                         stdin=json.dumps({"startupProbe": impatient, "livenessProbe": impatient}))

    def is_loading(pod: Pod) -> bool:
        return pod.address != "" and "loading" in http_get(pod.address, 9121, "/in-step", 5)[1]
    (pod,) = until(lambda: [pod for pod in release.pods() if pod.uid != old.uid and is_loading(pod)], "the new pod loads", 0.02)
    assert pod.container is not None
    for _ in range(75):  # 15 s, as under a quota of 2% of a CPU
        pod.container.signal(signal.SIGSTOP)
        time.sleep(0.2)
        pod.container.signal(signal.SIGCONT)
        time.sleep(0.004)
    assert is_loading(pod), "the load was too short to tell"
    release.await_pods()


def server(site: Site, install: Install) -> Steps:
    """one server; the image by itself"""
    yield "helm install --wait"
    release = install("small", {**_SMALL, "auth": {"password": "a \"quoted\" $(POD_NAME) # secret"}})
    assert _execute(release.pods()[0], "valkey-cli", "PING") == "PONG"
    yield from _test(release)
    assert release.ledger.notices_a_loss(), "the check for lost writes cannot fail"
    yield from _delete_all(release, "--force", "--grace-period=0")
    yield from _load_slowly(release)
    yield "an upgrade to another architecture is refused"
    refused = site.plane.run("helm", "upgrade", "small", CHART, "--reuse-values", "--set=architecture=cluster")
    assert "cannot become cluster" in refused.stderr, refused.stderr
    yield "the image takes flags, beside a Service called norn"
    site.plane.output("kubectl", "create", "service", "clusterip", "norn", "--tcp=6379")
    spec = release.stateful_set()["spec"]["template"]["spec"]
    site.plane.call("POST", f"{CORE}/pods", {"metadata": {"name": "plain"}, "spec": {"securityContext": spec["securityContext"], "containers": [
        {"name": "norn", "image": spec["containers"][0]["image"], "args": ["--maxmemory", "1mb"], "env": [{"name": "NORN_HZ", "value": "20"}],
         "securityContext": {**spec["containers"][0]["securityContext"], "readOnlyRootFilesystem": False}}]}})
    plain = until(lambda: site.kubelet.pods.get("plain"), "the pod is bound")
    client = Client(lambda timeout_s: Wire((until(lambda: plain.address, "it has an address"), 6379), timeout_s))
    assert client.insist("CONFIG", "GET", "maxmemory", "hz") == [b"maxmemory", b"1048576", b"hz", b"20"]
    site.plane.output("kubectl", "delete", "pod", "plain")
