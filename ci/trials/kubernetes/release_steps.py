"""Steps that several stories take. Each yields its title before it begins."""

import os
import ssl
from collections.abc import Callable, Iterator

from certificates import Certificates
from control_plane import CORE, Object, until
from helm_release import Release, Site
from kubelet import HOSTS, NEXT_TAG, Pod

Steps = Iterator[str]
Install = Callable[..., Release]  # takes the arguments of Release after the site

MAXMEMORY = 32 << 20
# Little data makes a cluster grow, and the machine's load does not.
SMALL: Object = {"maxmemory": str(MAXMEMORY), "preStopSeconds": 1}
ELASTIC: Object = {**SMALL, "cluster": {"growBusy": 100, "shrinkAfter": 5}}


def execute(pod: Pod, *argv: str) -> str:
    assert pod.container is not None
    done = pod.container.execute(*argv)
    assert done.returncode == 0, f"{argv} in {pod.name}: {done.stdout}{done.stderr}"
    return done.stdout.strip()


def make_tls_secret(site: Site, name: str) -> ssl.SSLContext:
    """With an authority of its own. Returns what a client needs."""
    certificates = Certificates(os.path.join(site.folder, name))
    certificates.make("tls")
    site.plane.output("kubectl", "create", "secret", "generic", name,
                      *(f"--from-file={certificates.path(file)}" for file in ("ca.crt", "tls.crt", "tls.key")))
    context: ssl.SSLContext = certificates.client("tls")
    return context


def helm_test(release: Release) -> Steps:
    yield "helm test"
    release.ledger.await_writes()  # the Service has found its pods
    # On a busy machine it may meet a failover.
    until(lambda: release.plane.run("helm", "test", release.name).returncode == 0, "helm test passes", 2)


def grow(release: Release, shards: int) -> Steps:
    yield f"grow to {shards} shards"
    release.ledger.add_ballast(MAXMEMORY * 7 // 10)
    release.await_rest(range(shards, 500))
    assert release.size() >= 2 * shards


def shrink(release: Release) -> Steps:
    yield "shrink to 1 shard"
    release.ledger.drop_ballast()
    release.await_rest(range(1, 2))

    def is_minimal() -> bool:
        """Pods without volumes change their zones. The highest stays if no other is in its zone."""
        zones = [HOSTS[pod.host] for pod in release.pods()]
        return len(zones) == release.size() and (len(zones) == 3 or zones.count(zones[-1]) == 1)
    until(is_minimal, "three pods are left, and those that a zone needs", 0.5)
    release.await_rest(range(1, 2))


def roll(release: Release, title: str, change: Callable[[], None]) -> Steps:
    yield title
    secret, old = release.secret(), release.uids()
    change()
    # The controller would soon raise a number that Helm has set back, so the number itself proves nothing.
    metadata = release.stateful_set()["metadata"]
    setters = {entry["manager"] for entry in metadata["managedFields"] if "f:replicas" in entry["fieldsV1"].get("f:spec", {})}
    notes = metadata["annotations"]
    if "norn/names-pod-count" in notes:
        assert "norn" in setters, "no conflict would keep a rollback from setting the number of pods"
    else:
        assert ("helm" in setters) == (notes["norn/architecture"] != "cluster"), f"{setters} set the number of pods"
    release.await_pods(old)
    assert release.secret() == secret, "it has changed the secrets"


def upgrade(release: Release) -> Steps:
    yield from roll(release, "helm upgrade", lambda: release.upgrade({"image": {"tag": NEXT_TAG}}))


def roll_back(release: Release) -> Steps:
    yield from roll(release, "helm rollback", lambda: release.helm("rollback", "1", "--wait"))


def drain(release: Release) -> Steps:
    yield "kubectl drain of a primary's host"
    host = release.shards()[0][0].host
    old = frozenset(pod.uid for pod in release.pods() if pod.host == host)
    release.plane.output("kubectl", "drain", host, "--delete-emptydir-data", "--timeout=300s")
    release.await_pods(old)
    release.plane.output("kubectl", "uncordon", host)
    release.await_rest()


def lose_zone(release: Release, replaced: bool = False) -> Steps:
    """Where there are not several zones, a host."""
    kind = "zone" if len(set(HOSTS.values())) > 1 else "host"
    yield f"a primary's {kind} is lost" + (" until its pods are replaced" if replaced else "")
    release.await_rest()  # after an upgrade, one zone may hold a majority of the votes until the controller has spread the primaries
    shards = release.shards()
    host = shards[0][0].host
    release.kubelet.lose_hosts([one for one, zone in HOSTS.items() if zone == HOSTS[host]] if kind == "zone" else [host])
    until(lambda: shards[0][0].is_down, "the primary is down")
    release.ledger.await_writes(20)
    until(release.kubelet.has_noticed_loss, "Kubernetes notices it")
    if replaced:
        until(lambda: len(release.shards()) >= len(shards) and release.status().get("replicas_missing") == "0", "every shard has a replica", 1)
    yield f"the {kind} returns"
    release.kubelet.restore()
    release.await_rest()


def lose_shard(release: Release) -> Steps:
    yield "a whole shard is away, and the other pods stay ready"
    lost, *others = release.shards()
    for pod in lost:
        pod.cut_off = True
    until(lambda: release.ask_pod(others[0][0], "CLUSTER", "INFO").get("cluster_slots_fail", "0") != "0", "the shard counts as failed")
    until(lambda: all(release.is_in_step(pod) for shard in others for pod in shard), "the other shards' pods are ready")
    release.kubelet.restore()
    release.await_rest()


def lose_volume(release: Release, pod: Pod, role: str) -> Steps:
    yield f"{role} is killed, and returns without its volume"
    release.plane.call("DELETE", f"{CORE}/persistentvolumeclaims/data-{pod.name}")
    release.plane.output("kubectl", "delete", "pod", pod.name, "--force", "--grace-period=0")
    release.await_pods(frozenset([pod.uid]))
    release.await_rest()


def delete_all(release: Release, *how: str) -> Steps:
    yield "all pods are " + ("killed" if how else "deleted") + " at once"
    old = release.uids()
    release.plane.output("kubectl", "delete", "pods", f"--selector=app.kubernetes.io/instance={release.name}", "--wait=false", *how)
    release.await_pods(old)


def lose_api_server(release: Release) -> Steps:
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


def scale_to_zero(release: Release) -> Steps:
    yield "kubectl scale --replicas=0, and then 1"
    old = release.uids()
    release.plane.output("kubectl", "scale", "statefulset", release.set, "--replicas=0")
    until(lambda: not old & release.uids() or release.size() > 0, "the pods are gone, or the controller has raised the number in time")
    if release.size() == 0:
        release.plane.output("kubectl", "scale", "statefulset", release.set, "--replicas=1")
    release.await_rest()
