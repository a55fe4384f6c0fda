"""What Helm and the API server say of the chart and of kubernetes.yaml, without any pod."""

import json
import os
import re
import shutil
from collections.abc import Iterator

import yaml  # type: ignore[import]

import tree
from control_plane import Object
from helm_release import CHART, Site

# Values, and what the refusal says.
_REFUSED = (("architecture=sharded", "architecture"), ("auth.pasword=x", "pasword"), ("maxmemory=lots", "maxmemory"),
            ("cluster.minShards=9", "is above cluster.maxShards"), ("sentinel.enabled=true", "needs architecture replication"),
            ("tls.enabled=true", "needs tls.existingSecret"), ("tls.existingSecret=x", "need tls.enabled"),
            ("auth.enabled=false,auth.password=x", "need auth.enabled"), ("resources=null", "needs resources.limits.memory"),
            ("architecture=replication,replica.syncReplicas=3", "must lie between"), ("replica.replicaCount=2", "need architecture"),
            ("cluster.minShards=2", "needs architecture cluster"), ("maxmemory=150%", "maxmemory"),
            ("terminationGracePeriodSeconds=30", "killed during its handover"),
            ("architecture=cluster,serviceAccount.create=false", "a service account of its own"),
            ("witness.enabled=true", "needs architecture replication"), ("service.nodePorts.redis=30000", "need service.type"),
            ("architecture=cluster,persistence.existingClaim=x", "architecture standalone"),
            ("archive.url=s3://b", "need archive.s3.endpoint"), ("restore.at=deploy", "need restore.url"),
            ("archive.url=s3://b,archive.s3.endpoint=https://s3.example", "give archive.s3.credentialsSecret"),
            ("archive.url=s3://b,restore.url=s3://b/,archive.s3.endpoint=https://s3.example,archive.s3.credentialsSecret=x", "must differ"),
            ("archive.url=s3://b,archive.s3.endpoint=https://s3.example,archive.s3.credentialsSecret=x,archive.s3.podIdentity=true", "only one"),
            ("architecture=cluster,standby.host=west", "standby needs architecture"), ("standby.user=x", "needs standby.passwordSecret"),
            ("tier.sizeGi=400", "Set it to 1000Gi"),
            ("service.announceHost=x", "need architecture replication"),
            ("service.type=NodePort,service.nodePorts.sentinel=30000", "needs sentinel.enabled"),
            ("auth.existingSecret=x,auth.previousPassword=y", "goes with auth.password"))
_UNUSUAL: Object = {
    "auth": {"existingSecret": "own", "existingSecretPasswordKey": "redis.password"}, "clusterSecret": {"existingSecret": "own"},
    "tls": {"enabled": True, "existingSecret": "own"}, "persistence": {"storageClass": "-", "size": "250Gi"}, "image": {"digest": "sha256:" + "0" * 64},
    "imagePullSecrets": [{"name": "own"}], "commonLabels": {"team": "1"}, "podLabels": {"a": "b"}, "podAnnotations": {"a": "b: c"}, "threads": 2,
    "nodeSelector": {"a": "b"}, "tolerations": [{"operator": "Exists"}], "priorityClassName": "system-cluster-critical", "zoneSpread": "DoNotSchedule",
    "service": {"type": "LoadBalancer", "annotations": {"a": "b"}, "loadBalancerSourceRanges": ["192.0.2.0/24"],
                "nodePorts": {"redis": 30079}, "externalTrafficPolicy": "Local", "headlessAnnotations": {"a": "b"}},
    "archive": {"url": "s3://b/new", "keySecret": "own", "s3": {"endpoint": "https://s3.example", "credentialsSecret": "own", "caSecret": "own", "kmsKey": "alias/a"}},
    "restore": {"url": "s3://b/old", "at": "deploy", "keepExisting": True, "extraArgs": ["--partial"]},
    "tier": {"sizeGi": 100, "storageClass": "local"},
    "extraEnv": [{"name": "A", "value": "b"}], "extraConfig": "hz 20\nloglevel verbose", "metrics": {"dashboard": {"enabled": True}},
    "extraVolumes": [{"name": "more", "emptyDir": {}}], "extraVolumeMounts": [{"name": "more", "mountPath": "/more"}],
    "networkPolicy": {"enabled": True, "clients": [{"namespaceSelector": {}}], "metrics": [{"podSelector": {}}]}, "commonAnnotations": {"a": "1"}}


def _is_admitted(site: Site, manifest: str) -> None:
    site.plane.output("kubectl", "create", "--dry-run=server", "--warnings-as-errors", "--filename=-", stdin=manifest)


def _render(site: Site, values: Object, name: str = "shop") -> str:
    return site.plane.output("helm", "template", name, CHART, "--values=-", stdin=json.dumps(values))


def _check_checksums(site: Site) -> None:
    def pod(password: str, more: str = "") -> Object:
        values = {"architecture": "cluster", "auth": {"password": password, "previousPassword": password},
                  "extraConfig": f"primaryauth {password}\n  USER app on >{password}\n{more}"}
        (found,) = [item for item in yaml.safe_load_all(_render(site, values)) if item and item["kind"] == "StatefulSet"]
        return dict(found["spec"]["template"])
    assert pod("one") == pod("two") != pod("two", "hz 20")


def _check_names_and_ports(site: Site) -> None:
    name = "{{ .Release.Name }}-own"
    manifest = _render(site, {"architecture": "replication", "auth": {"existingSecret": name, "usersSecret": name},
                              "clusterSecret": {"existingSecret": name}, "tls": {"enabled": True, "existingSecret": name},
                              "service": {"type": "NodePort", "announceHost": "shop.example", "nodePorts": {"redis": 30079}}})
    assert "shop-own" in manifest and name not in manifest
    assert "endpoint-announce-read-port 30079" in manifest


def _check_tier_on_the_host(site: Site) -> None:
    manifest = _render(site, {"architecture": "replication", "witness": {"enabled": True}, "tier": {"sizeGi": 400}, "persistence": {"size": "1Ti"}})
    requests = [item["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"].get("ephemeral-storage")
                for item in yaml.safe_load_all(manifest) if item and item["kind"] == "StatefulSet"]
    assert requests == ["401Gi", None], requests


def _check_standby(site: Site) -> None:
    standby = {"host": "west.example", "user": "standby", "passwordSecret": "own"}
    alone, shard = (_render(site, {"architecture": architecture, "standby": standby}) for architecture in ("standalone", "replication"))
    assert "replicaof west.example 6379" in alone and "kind: Job" not in alone
    assert "replicaof" not in shard
    (job,) = (item for item in yaml.safe_load_all(shard) if item and item["metadata"]["name"].endswith("-standby"))
    (container,) = job["spec"]["template"]["spec"]["containers"]
    assert container["command"][:2] == ["redis-cli", "-e"], "the image has no shell, and an error must fail the Job"
    assert container["args"] == ["REPLICAOF", "west.example", "6379"]
    for manifest in (alone, shard):
        assert "primaryuser standby" in manifest and "NORN_PRIMARYAUTH" in manifest
        _is_admitted(site, manifest)


def _check_monitoring(site: Site) -> None:
    on = {"enabled": True}
    found = {(item["kind"], item["metadata"]["name"]): item for item in
             yaml.safe_load_all(_render(site, {"metrics": {"serviceMonitor": on, "prometheusRule": on, "dashboard": on}})) if item}
    selector = found["ServiceMonitor", "shop-norn"]["spec"]["selector"]["matchLabels"]
    assert [name for (kind, name), item in found.items()
            if kind == "Service" and selector.items() <= item["metadata"]["labels"].items()] == ["shop-norn-headless"]
    assert found["ConfigMap", "shop-norn-dashboard"]["data"]["norn.json"] == tree.read(tree.ROOT, "server/package/norn.dashboard.json")
    own = 'job="shop-norn",namespace="default"'
    packaged = yaml.safe_load(tree.read(tree.ROOT, "server/package/norn.alerts.yaml"))
    for rule, original in zip(*([rule for group in rules["groups"] for rule in group["rules"]]
                                for rules in (found["PrometheusRule", "shop-norn"]["spec"], packaged)), strict=True):
        assert all(after == "{" + own for after in re.findall(r"\b(?:norn_\w+|up\b)(.{0,%d})" % (len(own) + 1), rule["expr"])), rule["expr"]
        plain = re.sub(r"\bup\{" + own, 'up{job="norn"', rule["expr"]).replace(own + ",", "").replace("{" + own + "}", "")
        assert {**rule, "expr": plain} == original, rule


def _check_as_dependency(site: Site) -> None:
    parent = os.path.join(site.folder, "parent")
    shutil.copytree(CHART, os.path.join(parent, "charts", "norn"))
    needed = [{"name": "norn", "version": "*", "alias": alias, "condition": f"{alias}.enabled"} for alias in ("cache", "queue", "unused")]
    with open(os.path.join(parent, "Chart.yaml"), "w", encoding="utf-8") as file:
        json.dump({"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": needed}, file)
    values = {"global": {"imageRegistry": "mirror.example", "imagePullSecrets": ["pull"], "storageClass": "fast", "ofAnotherChart": 1},
              "cache": {"enabled": True, "architecture": "cluster", "image": {"repository": "registry.example/team/norn", "tag": "1"}},
              "queue": {"architecture": "replication", "witness": {"enabled": True}}, "unused": {"enabled": False}}
    manifest = site.plane.output("helm", "template", "shop", parent, "--values=-", "--api-versions=security.openshift.io/v1", stdin=json.dumps(values))
    _is_admitted(site, manifest)
    sets = {item["metadata"]["name"]: item["spec"] for item in yaml.safe_load_all(manifest) if item and item["kind"] == "StatefulSet"}
    assert {name: spec.get("replicas") for name, spec in sets.items()} == {"shop-cache": None, "shop-queue": 2, "shop-queue-witness": 1}, sets
    pod = sets["shop-cache"]["template"]["spec"]
    assert (pod["containers"][0]["image"], pod["imagePullSecrets"]) == ("mirror.example/team/norn:1", [{"name": "pull"}]), pod
    assert sets["shop-cache"]["volumeClaimTemplates"][0]["spec"]["storageClassName"] == "fast"
    assert not pod["securityContext"].keys() & {"runAsUser", "runAsGroup", "fsGroup"}, "OpenShift would refuse the ids"


def chart(site: Site, _install: object) -> Iterator[str]:
    """the chart by itself"""
    yield "helm lint; wrong values are refused"
    site.plane.output("helm", "lint", "--strict", CHART)
    for values, words in _REFUSED:
        done = site.plane.run("helm", "template", "shop", CHART, "--set", values)
        assert done.returncode != 0 and words in done.stderr, f"{values}: {done.stderr}"
    yield "the restricted policy admits every shape, and kubernetes.yaml"
    for architecture in ("standalone", "replication", "cluster"):
        _is_admitted(site, _render(site, {**_UNUSUAL, "architecture": architecture}, "a" * 53))
    _is_admitted(site, _render(site, {"auth": {"enabled": False}, "persistence": {"enabled": False}}))
    _is_admitted(site, tree.read(os.path.dirname(CHART), "kubernetes.yaml"))
    yield "under helm template, no password goes into a pod's checksum"
    _check_checksums(site)
    _check_names_and_ports(site)
    _check_tier_on_the_host(site)
    _check_standby(site)
    yield "as a dependency, with global values, on OpenShift"
    _check_as_dependency(site)
    yield "the alerts select the release's own pods"
    _check_monitoring(site)
