"""What is done to each shape of the chart. A story yields the title of each step before it takes it."""

import json
import os
import signal
import time

import release_steps as steps
from control_plane import CORE, NAMESPACE, until
from helm_release import CHART, Release, Site
from kubelet import MESH_LABEL, Pod, http_get
from ledger import Client
from minio_server import CREDENTIALS_FILE, Minio
from pod_network import DOMAIN, GATEWAY
from release_steps import ELASTIC, MAXMEMORY, SMALL, Install, Steps
from wire import ErrorReply, Wire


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
    release = install("shop", ELASTIC, "--set=cluster.maxShards=2")
    yield from steps.helm_test(release)
    yield from steps.grow(release, 2)
    yield from steps.upgrade(release)
    yield from steps.shrink(release)


def cluster(_site: Site, install: Install) -> Steps:
    """an elastic cluster, under everything"""
    yield "helm install --wait"
    release = install("shop", ELASTIC)
    assert release.shards(), "it has returned before the shard had its replica"
    _check_rights(release)
    yield from steps.helm_test(release)
    yield from steps.grow(release, 2)
    yield from steps.grow(release, 3)
    assert not release.shares_a_zone(), "a shard has two nodes in one zone"
    yield from steps.upgrade(release)
    yield from steps.roll_back(release)
    yield from steps.drain(release)
    yield from steps.lose_zone(release)
    yield from steps.lose_shard(release)
    yield from steps.lose_volume(release, release.shards()[0][0], "a primary")
    yield from steps.lose_volume(release, release.pods()[0], "the first seed")
    yield from steps.delete_all(release)
    yield from steps.delete_all(release, "--force", "--grace-period=0")
    yield from steps.lose_api_server(release)
    yield "helm uninstall, and install on the old volumes"
    release.uninstall()
    release.install()
    release.await_rest()
    yield from steps.scale_to_zero(release)
    yield from steps.shrink(release)
    yield from steps.grow(release, 2)  # the new pod finds the volume of a released one


def endpoints(_site: Site, install: Install) -> Steps:
    """an elastic cluster without volumes, behind endpoint pods"""
    yield "helm install --wait"
    release = install("cache", {**ELASTIC, "replica": {"replaceAfter": 10}})
    assert len(release.pods("endpoint")) == 2
    yield from steps.helm_test(release)
    yield from steps.grow(release, 2)
    yield from steps.upgrade(release)  # each pod comes back empty
    yield from steps.lose_zone(release, replaced=True)
    yield from steps.shrink(release)


def _replace(release: Release, title: str, pods: list[Pod], loses_keys: bool) -> Steps:
    yield f"replaced together: {title}"
    release.plane.output("kubectl", "delete", "pods", *(pod.name for pod in pods), "--force", "--grace-period=0")
    release.await_pods(frozenset(pod.uid for pod in pods))
    release.await_rest()
    if loses_keys:
        assert release.ledger.accept_losses() > 0, "the keys were not on these pods"


def cache(_site: Site, install: Install) -> Steps:
    """a cache without volumes heals, whichever pods are killed together"""
    yield "helm install --wait"
    release = install("cache", ELASTIC)
    for title, keeps in (("primary and witness", 1), ("replica and witness", 0)):
        release.await_rest()
        survivor = release.shards()[0][keeps]
        yield from _replace(release, title, [pod for pod in release.pods() if pod is not survivor], loses_keys=False)
    yield from _replace(release, "primary and replica", release.shards()[0], loses_keys=True)
    yield from _replace(release, "all pods with data", release.pods(), loses_keys=True)
    yield "helm upgrade to 3 shards"
    release.upgrade({"cluster": {"minShards": 3}})
    release.await_rest(range(3, 4))
    yield from _replace(release, "one of three shards", release.shards()[0], loses_keys=True)
    yield from _replace(release, "all primaries", [shard[0] for shard in release.shards()], loses_keys=False)
    four = release.pods()[:4]
    yield from _replace(release, "the founders and one more", four, loses_keys=any(set(shard) <= set(four) for shard in release.shards()))


def hosts(site: Site, install: Install) -> Steps:
    """an elastic cluster on three hosts without zones, and then in one zone"""
    yield "helm install --wait"
    site.kubelet.label_zones(0)
    unused = [f"host-{zone}2" for zone in "abc"]
    site.plane.output("kubectl", "cordon", *unused)
    release = install("shop", ELASTIC, "--set=cluster.minShards=2")
    assert len({pod.host for pod in release.pods()}) == 3, "the pods are not spread"
    release.await_rest(range(2, 3))
    assert not release.shares_a_host(), "a shard has two nodes on one host"
    yield from steps.lose_zone(release)
    yield "in one zone, with 3 shards"
    site.kubelet.label_zones(1)
    release.upgrade({"cluster": {"minShards": 3}})
    release.await_rest(range(3, 4))
    assert not release.shares_a_host(), "a shard has two nodes on one host"
    site.plane.output("kubectl", "uncordon", *unused)
    site.kubelet.label_zones(3)


def _fill(release: Release, size: int) -> None:
    """With keys that the record does not have, and that may be evicted."""
    client = Client(release.connect)
    for number in range(size >> 20):
        client.attempt("EVAL", "for i = 1, 100 do redis.call('SETEX', KEYS[1] .. i, 3600, string.rep('x', 10000)) end", 1, f"{{filler{number}}}")
    client.close()


def limits(site: Site, install: Install) -> Steps:
    """one shard that is full, under its memory limit"""
    yield "helm install --wait"
    assert site.kubelet.cgroup, "this machine grants no memory cgroup"
    release = install("jobs", {"preStopSeconds": 1, "maxmemoryPolicy": "volatile-lru",
                               "resources": {"requests": {"memory": "256Mi"}, "limits": {"memory": "256Mi"}}})
    assert release.ask_pod(release.pods()[0], "INFO", "memory")["maxmemory"] == str(192 << 20), "the server does not see its limit"
    yield "twice its memory is written"
    _fill(release, 512 << 20)
    assert release.ask_pod(release.shards()[0][0], "INFO", "stats")["evicted_keys"] != "0"
    yield from steps.upgrade(release)
    yield "a pod above its limit is killed"
    spec = release.stateful_set()["spec"]["template"]["spec"]
    site.plane.call("POST", f"{CORE}/pods", {"metadata": {"name": "greedy"}, "spec": {
        "securityContext": spec["securityContext"], "restartPolicy": "Never", "containers": [
            {**{key: spec["containers"][0][key] for key in ("name", "image", "securityContext")}, "resources": {"limits": {"memory": "64Mi"}}}]}})
    greedy = until(lambda: site.kubelet.pods.get("greedy"), "the pod is bound")
    client = Client(lambda timeout_s: Wire((until(lambda: greedy.address, "it has an address"), 6379), timeout_s))
    client.insist("PING")
    client.attempt("EVAL", "return #string.rep('x', ARGV[1])", 0, 128 << 20)  # memory counts only once it is written to
    assert until(lambda: site.kubelet.complaints, "it is killed").pop() == "greedy was killed at its memory limit"
    site.plane.output("kubectl", "delete", "pod", "greedy")


def extras(site: Site, install: Install) -> Steps:
    """one shard with a small witness, users from a Secret and further containers, behind a service mesh"""
    yield "helm install --wait"
    site.plane.output("kubectl", "create", "secret", "generic", "jobs-users", "--from-literal=users.acl=user app on >pw ~app:* +@read +@write")
    other = {"image": '{{ include "norn.image" . }}', "volumeMounts": [{"name": "data", "mountPath": "/data"}],
             "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}}
    release = install("jobs", {**SMALL, "witness": {"enabled": True}, "auth": {"usersSecret": "jobs-users"}, "podLabels": {MESH_LABEL: "true"},
                               "initContainers": [{**other, "name": "first", "command": ["norn-server", "--version"]}],
                               "sidecars": [{**other, "name": "beside", "command": ["norn-server", "--port", "7000", "--save", ""]}]})
    assert (len(release.pods()), len(release.pods("witness"))) == (2, 1)
    assert all(sidecar.exit_code() is None for pod in release.pods() for sidecar in pod.sidecars) and release.pods()[0].sidecars
    for port, command in ((6379, ("SET", "app:1", "v")), (26379, ("SENTINEL", "MYID"))):
        with release.connect(5, port) as wire:
            assert wire.run("AUTH", "app", "pw") == "OK"
            assert not isinstance(wire.run(*command), ErrorReply)
    yield from steps.upgrade(release)
    yield "the witness is restarted"
    (witness,) = release.pods("witness")
    site.plane.output("kubectl", "delete", "pod", witness.name)
    until(lambda: any(pod.uid != witness.uid and release.is_in_step(pod) for pod in release.pods("witness")), "it is back")
    release.await_rest()
    yield from steps.lose_volume(release, release.shards()[0][0], "the primary")


def archive(site: Site, install: Install) -> Steps:
    """an elastic cluster is archived in MinIO and lost; a shard with TLS starts from its archive"""
    yield "helm install --wait"
    store = Minio(site.minio, os.path.join(site.folder, "store"), GATEWAY, 9000)
    site.plane.output("kubectl", "create", "secret", "generic", "store", f"--from-literal=credentials={CREDENTIALS_FILE}",
                      f"--from-literal=keys={os.urandom(32).hex()}")
    access = {"keySecret": "store", "s3": {"endpoint": f"http://{GATEWAY}:9000", "credentialsSecret": "store"}}
    old = install("shop", {**ELASTIC, "archive": {**access, "url": "s3://bucket/shop"}}, "--set=cluster.maxShards=2")
    yield from steps.grow(old, 2)
    yield "a mark, a flush and helm uninstall; then helm install with restore.at"
    client = Client(old.connect)
    keys = sorted(client.insist("KEYS", "ballast:*"))
    values = client.insist("MGET", *keys)
    client.insist("ARCHIVE", "MARK", "before-deploy")
    old.ledger.end()
    client.insist("FLUSHALL")
    client.insist("ARCHIVE", "MARK", "after-deploy")
    old.uninstall()
    site.plane.output("kubectl", "delete", "persistentvolumeclaims,secrets", "--selector=app.kubernetes.io/instance=shop")
    tls = steps.make_tls_secret(site, "restored-tls")
    new = install("jobs", {**SMALL, "maxmemory": str(2 * MAXMEMORY), "tls": {"enabled": True, "existingSecret": "restored-tls", "authClients": True},
                           "archive": {**access, "url": "s3://bucket/jobs"}, "restore": {"url": "s3://bucket/shop", "at": "before-deploy"}}, tls=tls)
    client = Client(new.connect)
    assert client.insist("MGET", *keys) == values, "the restored keys differ"
    yield "the new release has an archive of its own"
    client.insist("ARCHIVE", "MARK", "restored")
    site.plane.output("kubectl", "delete", "job", f"{new.set}-restore")
    store.stop()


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
    tls = steps.make_tls_secret(site, "jobs-tls")
    release = install("jobs", {**SMALL, "tls": {"enabled": True, "existingSecret": "jobs-tls", "authClients": True}}, tls=tls)
    _sentinel_names_primary(release)
    yield from steps.helm_test(release)
    yield from steps.upgrade(release)
    yield "a certificate of another authority is refused"
    steps.make_tls_secret(site, "other-tls")
    release.expect_refusal({"tls": {"existingSecret": "other-tls"}}, "have nothing in common")
    yield from steps.drain(release)
    yield from steps.lose_zone(release)
    yield from steps.lose_volume(release, release.shards()[0][0], "the primary")
    yield from steps.delete_all(release)
    _sentinel_names_primary(release)


def _load_slowly(release: Release) -> Steps:
    yield "a load takes longer than any probe waits"
    client = Client(release.connect)
    client.insist("SETBIT", "wide", 8 * (MAXMEMORY // 4), 1)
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
    release = install("small", {**SMALL, "auth": {"password": "a \"quoted\" $(POD_NAME) # secret"}})
    assert steps.execute(release.pods()[0], "valkey-cli", "PING") == "PONG"
    yield from steps.helm_test(release)
    assert release.ledger.notices_a_loss(), "the check for lost writes cannot fail"
    yield from steps.delete_all(release, "--force", "--grace-period=0")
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
    assert client.insist("CONFIG", "GET", "maxmemory", "hz") == [b"hz", b"20", b"maxmemory", b"1048576"]
    site.plane.output("kubectl", "delete", "pod", "plain")
    site.plane.output("kubectl", "delete", "service", "norn")
