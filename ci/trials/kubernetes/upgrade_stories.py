"""Each kind of `helm upgrade`, on releases that the last release's chart and image have installed. It works without downtime, or is refused."""

import json

import release_steps as steps
from control_plane import Object, until
from helm_release import CHART, Release, Site
from kubelet import Pod, http_get
from ledger import Client
from release_steps import ELASTIC, MAXMEMORY, SMALL, Install, Steps
from wire import Wire


def _change(release: Release, values: Object) -> None:
    old = release.uids()
    release.upgrade(values)
    release.await_pods(old)


def _keep_pods(release: Release, values: Object, *flags: str) -> None:
    before = release.uids()
    release.upgrade(values, *flags)
    release.await_rest()
    assert release.uids() == before, "it has ended pods"


def _from_last_release(release: Release, values: Object | None = None) -> Steps:
    yield from steps.roll(release, "helm upgrade to this chart and image", lambda: release.upgrade(values or {}))


def _fewer_replicas(release: Release) -> Steps:
    yield "five replicas"
    _change(release, {"replica": {"replicaCount": 5}})
    release.await_rest()
    yield "one replica: the surplus pods are drained"
    _change(release, {"replica": {"replicaCount": 1, "removeDrainedPods": True}})
    assert release.size() == 6, "pods were removed before they were drained"
    release.await_rest()
    assert all(pod in release.pods()[:3] for pod in release.shards()[0])
    yield "the next upgrade removes them"
    _change(release, {})
    assert release.size() == 3


def _logins(release: Release, password: str) -> set[bool]:
    """Whether it is valid, for each pod's endpoint and Sentinel port."""
    def is_valid(pod: Pod, port: int) -> bool:
        with Wire((pod.address, port), 20) as wire:
            return bool(wire.run("AUTH", password) == "OK")
    return {is_valid(pod, port) for pod in release.pods() for port in (6379, 26379)}


def _new_password(release: Release) -> Steps:
    yield "a new password beside the old one, after CONFIG SET requirepass"
    old = release.password.decode()
    Client(release.connect).insist("CONFIG", "SET", "requirepass", old)
    _change(release, {"auth": {"password": "the-new-password", "previousPassword": old}})
    assert _logins(release, old) == _logins(release, "the-new-password") == {True}
    yield "the old password is removed"
    release.password = b"the-new-password"
    _change(release, {"auth": {"previousPassword": ""}})
    assert _logins(release, old) == {False}


def _new_secret(release: Release) -> Steps:
    def set_secret(*lines: str) -> None:
        release.plane.run("kubectl", "delete", "secret", "own-secret")
        release.plane.output("kubectl", "create", "secret", "generic", "own-secret", "--from-literal=cluster-secret=" + "\n".join(lines))
    yield "a new cluster secret is refused, and taken beside the old one"
    values, new = {"clusterSecret": {"existingSecret": "own-secret"}}, "a-new-secret-of-the-cluster"
    set_secret(new)
    release.expect_refusal(values, "the old one as its second")
    set_secret(new, release.secret()["cluster-secret"].decode())
    _change(release, values)
    yield "the old secret is removed"
    set_secret(new)
    _change(release, {})
    set_secret("a-third-secret-of-the-cluster")
    release.expect_refusal({}, "the old one as its second")
    set_secret(new)


def _checksums_need_their_key(release: Release) -> Steps:
    def checksums() -> set[str]:
        notes = release.stateful_set()["spec"]["template"]["metadata"]["annotations"]
        return {notes["checksum/config"], notes["norn/cluster-secret"]}
    yield "the pods' checksums depend on a key in a Secret"
    before = checksums()
    _keep_pods(release, {})
    release.plane.output("kubectl", "delete", "secret", f"{release.set}-checksum")
    _change(release, {})
    assert not before & checksums(), "a checksum can be computed from the values alone"


def _roll_without_a_copy(release: Release) -> Steps:
    yield "with pod 0 down, an upgrade is refused and a restart halts"
    release.await_rest()
    first, second, third = release.pods()
    if third in release.shards()[0]:  # the copies are to be on the lower pods
        Client(release.connect).insist("CLUSTER", "ELASTIC", "DRAIN", third.name)
        until(lambda: set(release.shards()[0]) == {first, second}, "the third pod has handed its copy on")
        Client(release.connect).insist("CLUSTER", "ELASTIC", "UNDRAIN", third.name)
        release.await_rest()
    first.cut_off = True
    until(lambda: release.stateful_set()["status"]["readyReplicas"] == 2, "Kubernetes notices it")
    release.expect_refusal({"threads": 2}, f"{first.name} is not ready")
    release.plane.output("kubectl", "rollout", "restart", "statefulset", release.set)

    def is_held(pod: Pod) -> bool:
        return pod.uid != third.uid and pod.address != "" and http_get(pod.address, 9121, "/in-step", 5)[1].startswith(f"{second.name} is stopped next")
    until(lambda: is_held(release.pods()[-1]), "the new third pod holds the update")
    release.ledger.await_writes(100)
    assert second in release.pods() and "deletionTimestamp" not in release.kubelet.objects()[second.name]["metadata"], "the last copy was stopped"
    yield "pod 0 returns, and the restart goes on"
    release.kubelet.restore()
    release.await_pods(frozenset([first.uid, second.uid]))


def _switch_tls_on(release: Release) -> Steps:
    yield "TLS is refused, and switched on by the steps of the refusal"
    tls, values = steps.make_tls_secret(release.site, "late-tls"), {"tls": {"enabled": True, "existingSecret": "late-tls"}}
    release.expect_refusal(values, "cannot change in a rolling update")
    release.plane.output("kubectl", "delete", "statefulset", release.set)
    until(lambda: not release.pods(), "the pods are gone")
    release.tls = tls
    release.upgrade(values)
    release.await_rest()


def shard_upgrades(site: Site, install: Install) -> Steps:
    """one shard: replicas, password, secret, a pod that is down, TLS"""
    yield "helm install of the last release"
    release = install("jobs", SMALL, chart=site.old_chart)
    yield from _from_last_release(release)
    yield from _fewer_replicas(release)
    yield from _new_password(release)
    yield from _new_secret(release)
    yield from _checksums_need_their_key(release)
    yield from _roll_without_a_copy(release)
    yield from _switch_tls_on(release)


def _revision(release: Release) -> str:
    return str(json.loads(release.plane.output("helm", "get", "metadata", release.name, "--output=json"))["revision"])


def _roll_back_over_scaling(release: Release, shards: int) -> None:
    revision, size = _revision(release), release.size()
    release.ledger.add_ballast(MAXMEMORY * 7 // 10)
    release.await_rest(range(shards, 500))
    assert release.size() > size
    before = release.uids()
    release.helm("rollback", revision)
    release.await_rest(range(shards, 500))
    assert release.uids() == before, "it has ended pods"


def client_side_upgrades(site: Site, install: Install) -> Steps:
    """an elastic cluster that Helm applies client-side, as Helm 3 does"""
    yield "helm install of the last release"
    release = install("shop", ELASTIC, "--server-side=false", chart=site.old_chart)
    yield "an upgrade is refused without cluster.namePodCount"
    release.expect_refusal({}, "Choose in your values")
    yield from steps.roll(release, "with false, it rolls", lambda: release.upgrade({"cluster": {"namePodCount": False}}))
    yield "and a rollback keeps the number of pods"
    _roll_back_over_scaling(release, 2)
    yield "with true, --force-replace keeps it"
    _keep_pods(release, {"cluster": {"namePodCount": True}}, "--force-replace")
    yield "false does not remove a named number"
    _keep_pods(release, {"cluster": {"namePodCount": False}})


def _stateful_set_keeps_its_size(release: Release, verb: str, *arguments: str) -> None:
    """The controller soon raises a number that Helm has set back, but that takes one more change of the spec."""
    before = release.stateful_set()
    release.helm(verb, *arguments)
    after = release.stateful_set()
    assert after["spec"]["replicas"] == before["spec"]["replicas"]
    assert after["metadata"]["generation"] == before["metadata"]["generation"] + 1


def failed_first_upgrades(site: Site, install: Install) -> Steps:
    """an elastic cluster of the last release: a rollback before any new pod has started"""
    yield "helm install of the last release"
    release = install("shop", ELASTIC, chart=site.old_chart)
    yield "an upgrade whose pods fit no host is rolled back"
    _stateful_set_keeps_its_size(release, "upgrade", CHART, "--reuse-values", "--set-string=resources.requests.cpu=1000,resources.limits.cpu=1000")
    _stateful_set_keeps_its_size(release, "rollback", "1")


def forced_first_upgrades(site: Site, install: Install) -> Steps:
    """the same cluster: its first upgrade is forced"""
    yield "helm install of the last release"
    release = install("shop", ELASTIC, chart=site.old_chart)
    yield "helm upgrade --force-replace to this chart and image"
    old = release.uids()
    _stateful_set_keeps_its_size(release, "upgrade", CHART, "--reuse-values", "--server-side=false", "--force-replace")
    release.await_pods(old)
    release.await_rest()


def cluster_upgrades(site: Site, install: Install) -> Steps:
    """an elastic cluster: replaced objects, larger volumes, endpoint pods"""
    yield "helm install of the last release"
    release = install("shop", ELASTIC, chart=site.old_chart)
    yield from steps.grow(release, 2)
    # A StatefulSet that exists keeps its storage class, so the pods that are added below still get volumes.
    yield from _from_last_release(release, {"global": {"storageClass": "absent"}})
    assert "norn/names-pod-count" in release.stateful_set()["metadata"]["annotations"]
    revision = _revision(release)
    yield from steps.grow(release, 3)
    yield "a rollback to another number of pods fails, and ends none"
    before = release.uids()
    assert 'with "norn" with subresource' in site.plane.run("helm", "rollback", release.name, revision).stderr
    release.await_rest(range(3, 500))
    assert release.uids() == before, "it has ended pods"
    yield "cluster.namePodCount=false removes the number, and keeps the pods"
    _keep_pods(release, {})
    _keep_pods(release, {"cluster": {"namePodCount": False}})
    assert "norn/names-pod-count" not in release.stateful_set()["metadata"]["annotations"]
    revision = _revision(release)
    yield "a rollback to a revision without a number keeps the pods"
    _keep_pods(release, {"cluster": {"namePodCount": "auto"}})
    release.helm("rollback", revision)
    release.await_rest(range(3, 500))
    assert release.uids() == before, "it has ended pods"
    yield "helm upgrade --force-replace"
    _keep_pods(release, {"cluster": {"namePodCount": "auto"}}, "--server-side=false", "--force-replace")
    yield "larger volumes are refused, and taken by a new StatefulSet"
    larger = {"persistence": {"size": "9Gi"}, "global": {"storageClass": ""}}
    release.expect_refusal(larger, "--cascade=orphan")
    site.plane.output("kubectl", "delete", "statefulset", release.set, "--cascade=orphan")
    _keep_pods(release, larger)
    yield "endpoint pods are added"
    _keep_pods(release, {"endpoints": {"replicaCount": 2}})
    _keep_pods(release, {})
    selector = site.plane.output("kubectl", "get", "service", release.set, "--output=jsonpath={.spec.selector}")
    assert "endpoint" in selector, selector
    yield from steps.shrink(release)


def server_upgrades(site: Site, install: Install) -> Steps:
    """one server: its claim as an existing one; its volume under another architecture"""
    yield "helm install of the last release"
    release = install("small", SMALL, chart=site.old_chart)
    yield from _from_last_release(release)
    yield "its volume is refused for a shard, and taken as an existing claim"
    site.plane.output("kubectl", "delete", "statefulset", release.set)
    until(lambda: not release.pods(), "the pod is gone")
    release.expect_refusal({"architecture": "replication"}, "another architecture")
    release.upgrade({"persistence": {"existingClaim": f"data-{release.set}-0"}})
    assert "volumeClaimTemplates" not in release.stateful_set()["spec"]
