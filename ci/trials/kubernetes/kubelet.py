"""The stand-in for the kubelets of six hosts, and for a provisioner of volumes."""

import contextlib
import http.client
import os
import shutil
import signal
import threading
import time
from collections.abc import Iterable

from control_plane import CORE, ApiError, ControlPlane, Object, in_background
from memory_limits import MemoryGroup
from pod_network import Addresses, Interface
from pod_runtime import Container, Image

ZONE = "topology.kubernetes.io/zone"
HOSTS = {f"host-{zone}{number}": f"zone-{zone}" for zone in "abc" for number in (1, 2)}
NEXT_TAG = "next"  # another name of the same image, for upgrades
MESH_LABEL = "sidecar.istio.io/inject"
_TICK_S = 0.1
_HOST_GRACE_S = 40  # for so long Kubernetes takes a silent host, and its pods, for ready


def _now() -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


def http_get(address: str, port: int, path: str, timeout_s: float) -> tuple[int, str]:
    """The status is 0 if there is no reply."""
    with contextlib.closing(http.client.HTTPConnection(address, port, timeout=timeout_s)) as connection:
        try:
            connection.request("GET", path, headers={"User-Agent": "kube-probe/1.34", "Accept": "*/*"})
            reply = connection.getresponse()
            return reply.status, reply.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return 0, str(error)


class Probe:
    """`passing` is None before the first verdict."""

    def __init__(self, container: Object, kind: str, address: str) -> None:
        self._spec, self._address = container.get(kind), address
        self._ports = {port["name"]: port["containerPort"] for port in container.get("ports", [])}
        self.passing: bool | None = None if self._spec else True
        self._due, self._failures = 0.0, 0

    def turn(self) -> bool | None:
        if self._spec and time.monotonic() >= self._due:
            self._due = time.monotonic() + self._spec["periodSeconds"]
            get = self._spec["httpGet"]
            passed = http_get(self._address, self._ports[get["port"]], get["path"], self._spec["timeoutSeconds"])[0] == 200
            self._failures = 0 if passed else self._failures + 1
            if passed or self._failures >= self._spec["failureThreshold"]:
                self.passing = passed
        return self.passing


class Pod:
    """Runs on a thread of its own, from the pod's binding to its deletion."""

    def __init__(self, kubelet: "Kubelet", pod: Object) -> None:
        self._kubelet, self._pod = kubelet, pod
        self.name, self.uid, self.host = pod["metadata"]["name"], pod["metadata"]["uid"], pod["spec"]["nodeName"]
        self._folder = os.path.join(kubelet.folder, self.uid)
        self._empty_dirs = os.path.join(kubelet.volumes, self.uid)
        self.container: Container | None = None
        self.sidecars: list[Container] = []
        self.address = ""
        self.starts = 0
        self.cut_off = False  # as if its host were lost
        self.is_down = False  # and that has taken effect
        self._told: object = None
        self._heard_at = time.monotonic()

    def run(self) -> None:
        phase = "Running"
        while not self._is_deleted() or self.cut_off:
            self.is_down = self.cut_off
            if phase == "Running" and not self.cut_off:
                code = self._run_container()
                if code is not None and self._pod["spec"]["restartPolicy"] == "Never":
                    phase = "Failed" if code else "Succeeded"
            if not self.cut_off or time.monotonic() > self._heard_at + _HOST_GRACE_S:
                self._tell(phase if self.starts else "Pending", False)
            time.sleep(0 if self._is_deleted() and not self.cut_off else 5 * _TICK_S)
        for folder in (self._folder, self._empty_dirs):
            shutil.rmtree(folder, ignore_errors=True)
        while self._latest() is not None:
            with contextlib.suppress(ApiError):
                self._kubelet.plane.call("DELETE", f"{CORE}/pods/{self.name}", {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}})
            time.sleep(2 * _TICK_S)

    def _latest(self) -> Object | None:
        pod = self._kubelet.objects().get(self.name)
        return pod if pod is not None and pod["metadata"]["uid"] == self.uid else None

    def _is_deleted(self) -> bool:
        pod = self._latest()
        return pod is None or "deletionTimestamp" in pod["metadata"]

    def _note(self, text: str) -> None:
        with open(self._kubelet.log_of(self.name), "a", encoding="utf-8") as log:
            log.write(f"== {time.strftime('%T')} {text}\n")

    def _create(self, spec: Object) -> Container:
        kubelet, claims = self._kubelet, self._kubelet.claim_folders()
        volumes = {volume["name"]: os.path.join(self._empty_dirs, volume["name"]) if "emptyDir" in volume
                   else claims[volume["persistentVolumeClaim"]["claimName"]]
                   for volume in self._pod["spec"].get("volumes", []) if volume.keys() & {"emptyDir", "persistentVolumeClaim"}}
        container = Container(kubelet.plane, kubelet.images[spec["image"]], self._pod, spec, self._folder, volumes)
        if kubelet.cgroup and (limit := spec["resources"].get("limits", {}).get("memory")):
            container.memory = MemoryGroup(kubelet.cgroup, f"{self.name}-{spec['name']}-{time.monotonic_ns()}", limit)
        return container

    def _initialize(self, containers: list[Container], interface: Interface) -> None:
        for container in containers:
            container.start(interface, self._kubelet.log_of(self.name))
            while container.exit_code() is None:
                time.sleep(_TICK_S)
            if container.exit_code() != 0:
                self._kubelet.complaints.append(f"{container.spec['name']} of {self.name} has failed")

    def _run_container(self) -> int | None:
        """Returns the exit code of the first container, with which the others start and end; None: it cannot start yet."""
        kubelet = self._kubelet
        try:
            container, *sidecars = (self._create(spec) for spec in self._pod["spec"]["containers"])
            initial = [self._create(spec) for spec in self._pod["spec"].get("initContainers", [])]
        except (ApiError, KeyError) as why:
            self._note(f"cannot start: {why}")
            return None
        interface = Interface(kubelet.addresses, self.name)
        self._note(f"starts on {self.host} at {interface.address}")
        if self._pod["metadata"].get("labels", {}).get(MESH_LABEL) == "true":
            interface.hide_sources()
        self._initialize(initial, interface)
        for one in (container, *sidecars):
            one.start(interface, kubelet.log_of(self.name))
        self.container, self.sidecars, self.address = container, sidecars, interface.address
        self.starts += 1
        self._watch(container)
        self._heard_at = time.monotonic()
        if self.cut_off:
            interface.cut()
        elif container.exit_code() is None:
            self._stop(container)
        for one in (container, *sidecars):
            while one.exit_code() is None:
                one.signal(signal.SIGKILL)
                time.sleep(_TICK_S)
            if one.memory is not None and one.memory.has_killed():
                kubelet.complaints.append(f"{self.name} was killed at its memory limit")
        self._note(f"{'is cut off, and ' if self.cut_off else ''}has ended with {container.exit_code()}")
        interface.remove()
        return container.exit_code()

    def _watch(self, container: Container) -> None:
        """Returns when the container has ended, or is to end."""
        startup, liveness, readiness = (Probe(container.spec, f"{kind}Probe", self.address) for kind in ("startup", "liveness", "readiness"))
        while container.exit_code() is None and not self.cut_off and not self._is_deleted():
            started = startup.passing or startup.turn()
            if started is False or (started and liveness.turn() is False):
                self._kubelet.complaints.append(f"{self.name} has failed its {'liveness' if started else 'startup'} probe")
                return
            self._tell("Running", bool(started and readiness.turn()))
            time.sleep(_TICK_S)
        if container.exit_code() is not None and self._pod["spec"]["restartPolicy"] != "Never":
            self._kubelet.complaints.append(f"{self.name} has ended by itself, with {container.exit_code()}")

    def _stop(self, container: Container) -> None:
        began, told = time.monotonic(), False
        grace_s = self._pod["spec"]["terminationGracePeriodSeconds"]
        pause_s = container.spec.get("lifecycle", {}).get("preStop", {}).get("sleep", {}).get("seconds", 0)
        while container.exit_code() is None and self._latest() is not None:  # the object of a forced deletion is gone at once
            if time.monotonic() > began + grace_s:
                self._kubelet.complaints.append(f"{self.name} has outlasted its grace period")
                return
            told = told or (time.monotonic() >= began + pause_s and container.signal(signal.SIGTERM))
            time.sleep(_TICK_S)

    def _tell(self, phase: str, ready: bool) -> None:
        if self._told == (phase, ready, self.address):
            return
        ended = phase in ("Succeeded", "Failed")
        state: Object = {"terminated": {"exitCode": int(phase == "Failed")}} if ended else {"running": {"startedAt": _now()}}
        truths = {"PodScheduled": True, "Initialized": True, "ContainersReady": ready, "Ready": ready}
        status = {"phase": phase, "podIP": self.address or None, "podIPs": [{"ip": self.address}] if self.address else None,
                  "conditions": [{"type": kind, "status": str(truth), "lastTransitionTime": _now()} for kind, truth in truths.items()],
                  "containerStatuses": [{"name": spec["name"], "image": spec["image"], "imageID": "", "ready": ready, "state": state,
                                         "restartCount": max(self.starts - 1, 0)} for spec in self._pod["spec"]["containers"]]}
        with contextlib.suppress(ApiError):
            self._kubelet.plane.call("PATCH", f"{CORE}/pods/{self.name}/status", {"metadata": {"uid": self.uid}, "status": status})
            self._told = (phase, ready, self.address)


class Kubelet:
    def __init__(self, plane: ControlPlane, image: Image, folder: str, logs: str) -> None:
        self.plane, self.folder, self._logs = plane, folder, logs
        self.images = {f"norn:{tag}": image for tag in (image.tag, NEXT_TAG)}
        # These two may be set before the first pod.
        self.volumes = folder  # where claims and emptyDirs are
        self.cgroup = ""  # below which containers get their memory limits; empty: they have none
        self.addresses = Addresses()
        self.complaints: list[str] = []  # what no pod of the chart may give cause for
        self.pods: dict[str, Pod] = {}  # the latest of each name
        self._lost_hosts: set[str] = set()
        self._notice_loss_at: float | None = None
        for host, zone in HOSTS.items():
            plane.call("POST", "/api/v1/nodes", {"metadata": {"name": host, "labels": {"kubernetes.io/hostname": host, ZONE: zone}}})
        self._tell_hosts(HOSTS, True)
        plane.call("POST", "/apis/storage.k8s.io/v1/storageclasses",
                   {"metadata": {"name": "folders", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
                    "provisioner": "stand-in/folders", "volumeBindingMode": "WaitForFirstConsumer"})
        self.objects = plane.mirror(f"{CORE}/pods")
        self._claims = plane.mirror(f"{CORE}/persistentvolumeclaims")
        in_background(self._run)

    def log_of(self, pod: str) -> str:
        return os.path.join(self._logs, f"{pod}.log")

    def claim_folders(self) -> dict[str, str]:
        return {name: os.path.join(self.volumes, claim["metadata"]["uid"]) for name, claim in self._claims().items()}

    def label_zones(self, count: int) -> None:
        """Puts the hosts into 0, 1 or 3 zones. Requires that no pod runs."""
        for host in HOSTS:
            HOSTS[host] = {0: "", 1: "zone-a", 3: f"zone-{host[-2]}"}[count]
            self.plane.call("PATCH", f"/api/v1/nodes/{host}", {"metadata": {"labels": {ZONE: HOSTS[host] or None}}})

    def lose_hosts(self, hosts: Iterable[str]) -> None:
        """Their pods fall silent, and stay bound to them. Kubernetes notices that only later."""
        self._lost_hosts = set(hosts)
        for pod in list(self.pods.values()):
            pod.cut_off = pod.host in self._lost_hosts
        self._notice_loss_at = time.monotonic() + _HOST_GRACE_S

    def has_noticed_loss(self) -> bool:
        return self._notice_loss_at is None

    def restore(self) -> None:
        """Starts all that was lost or cut off, on its old volumes and at new addresses."""
        hosts, self._lost_hosts, self._notice_loss_at = self._lost_hosts, set(), None
        for pod in list(self.pods.values()):
            pod.cut_off = False
        self._tell_hosts(hosts, True)

    def _tell_hosts(self, hosts: Iterable[str], ready: bool) -> None:
        room = {"cpu": "64", "memory": "256Gi", "pods": "110"}
        for host in hosts:
            self.plane.call("PATCH", f"/api/v1/nodes/{host}/status",
                            {"status": {"capacity": room, "allocatable": room, "conditions": [{"type": "Ready", "status": str(ready)}]}})
            self.plane.call("PATCH", f"/api/v1/nodes/{host}",
                            {"spec": {"taints": None if ready else [{"key": "node.kubernetes.io/unreachable", "effect": "NoSchedule"}]}})

    def _run(self) -> None:
        provided: set[str] = set()
        threads: dict[str, threading.Thread] = {}
        while True:
            if (due := self._notice_loss_at) is not None and time.monotonic() > due:
                self._tell_hosts(self._lost_hosts, False)
                self._notice_loss_at = None
            for name, pod in self.objects().items():
                is_new = name not in self.pods or self.pods[name].uid != pod["metadata"]["uid"]
                # A volume is not attached before its last user has let go of it.
                if is_new and "nodeName" in pod["spec"] and not (name in threads and threads[name].is_alive()):
                    runner = Pod(self, pod)
                    runner.cut_off = runner.host in self._lost_hosts
                    self.pods[name] = runner
                    threads[name] = threading.Thread(target=runner.run, daemon=True)
                    threads[name].start()
            for claim in self._claims().values():
                host = claim["metadata"].get("annotations", {}).get("volume.kubernetes.io/selected-node")
                if host and claim["metadata"]["uid"] not in provided and self._provide(claim, host):
                    provided.add(claim["metadata"]["uid"])
            time.sleep(_TICK_S)

    def _provide(self, claim: Object, host: str) -> bool:
        """A volume is bound to its zone, and without zones to its host."""
        key, place = (ZONE, HOSTS[host]) if HOSTS[host] else ("kubernetes.io/hostname", host)
        name, spec = "volume-" + claim["metadata"]["uid"], claim["spec"]
        try:
            self.plane.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": {
                "capacity": spec["resources"]["requests"], "accessModes": spec["accessModes"], "storageClassName": spec["storageClassName"],
                "csi": {"driver": "stand-in", "volumeHandle": name},
                "claimRef": {field: claim["metadata"][field] for field in ("name", "namespace", "uid")},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": key, "operator": "In", "values": [place]}]}]}}}})
        except ApiError as error:
            return error.status == 409
        return True
