"""One run of a pod's container: the image's files, with the pod's volumes and variables, as process 1 of its own namespaces."""

import base64
import contextlib
import copy
import glob
import json
import math
import os
import re
import shlex
import shutil
import signal
import subprocess
from typing import Any

from control_plane import API_HOST, CORE, ControlPlane, Object
from memory_limits import MemoryGroup
from pod_network import RESOLV_CONF, Interface

_POD_IP = "<podIP>"  # in a variable, until the start


class Image:
    """An OCI layout, unpacked."""

    def __init__(self, layout: str, folder: str) -> None:
        def blob(path: str) -> Any:
            with open(os.path.join(layout, path.replace("sha256:", "blobs/sha256/")), encoding="utf-8") as file:
                return json.load(file)
        listed = blob("index.json")["manifests"][0]
        self.tag: str = listed["annotations"]["org.opencontainers.image.ref.name"]
        self.config: Object = blob(blob(listed["digest"])["config"]["digest"])["config"]
        subprocess.run(["umoci", "unpack", "--image", f"{layout}:{self.tag}", folder], capture_output=True, check=True)
        self.root = os.path.join(folder, "rootfs")

    def with_server(self, program: str, tag: str) -> "Image":
        """Returns a copy that has another norn-server."""
        other = copy.copy(self)
        other.tag, other.root = tag, f"{self.root}-{tag}"
        shutil.copytree(self.root, other.root, symlinks=True, copy_function=os.link)
        (path,) = glob.glob(f"{other.root}/**/bin/norn-server", recursive=True)
        os.unlink(path)
        subprocess.run(["strip", "-o", path, program], check=True)
        return other


def _field(pod: Object, path: str) -> str:
    if label := re.fullmatch(r"metadata\.labels\['(.*)'\]", path):
        return str(pod["metadata"].get("labels", {}).get(label.group(1), ""))
    if path == "status.podIP":
        return _POD_IP
    part, name = path.split(".")
    return str(pod[part][name])


def _expanded(text: str, variables: dict[str, str]) -> str:
    return re.sub(r"\$\((\w+)\)", lambda name: variables.get(name.group(1), name.group(0)), text)


def _tool(name: str) -> str:
    """The pod's PATH does not have it."""
    return shutil.which(name) or name


class Container:
    def __init__(self, plane: ControlPlane, image: Image, pod: Object, spec: Object, folder: str, volumes: dict[str, str]) -> None:
        """`folder` lasts as long as the pod; `volumes` has the folder of each writable one. Raises ApiError while a Secret or the like is missing."""
        self._plane, self._image, self._pod, self.spec = plane, image, pod, spec
        self.memory: MemoryGroup | None = None  # may be set before the start
        security = {**pod["spec"].get("securityContext", {}), **self.spec.get("securityContext", {})}
        uid, gid = image.config["User"].split(":")
        self._as_user = ["--setuid", str(security.get("runAsUser", uid)), "--setgid", str(security.get("runAsGroup", gid))]
        self._group = security.get("fsGroup", 0)
        self._read_only = security.get("readOnlyRootFilesystem", False)
        self._variables = self._environment()
        self._root = os.path.join(folder, f"root-{spec['name']}")
        shutil.rmtree(self._root, ignore_errors=True)
        shutil.copytree(image.root, self._root, symlinks=True, copy_function=os.link)
        os.mkdir(f"{self._root}/proc")
        self._write({"etc/resolv.conf": RESOLV_CONF.encode(), "etc/hosts": b"127.0.0.1 localhost\n", "dev/null": b"", "dev/urandom": b""}, "", 0o644)
        self._binds = {path: path for path in ("/dev/null", "/dev/urandom")}
        declared = {volume["name"]: volume for volume in pod["spec"].get("volumes", [])}
        for mount in self.spec.get("volumeMounts", []):
            self._mount(declared[mount["name"]], mount["mountPath"], volumes)
        self._process: subprocess.Popen[bytes] | None = None

    def start(self, interface: Interface, log: str) -> None:
        config, root = self._image.config, shlex.quote(self._root)
        self._variables = {name: value.replace(_POD_IP, interface.address) for name, value in self._variables.items()}
        confine = []
        if self.memory is not None:
            source, target = self.memory.show_at(self._root)
            self._binds[target] = source
            confine = [f"echo 0 > {shlex.quote(self.memory.processes)}"]
        argv = self.spec["command"] + self.spec.get("args", []) if "command" in self.spec else config["Entrypoint"] + self.spec.get("args", config["Cmd"])
        inner = ["env", "-i", *(f"{name}={value}" for name, value in self._variables.items()), _tool("setpriv"), "--no-new-privs", _tool("unshare"), "--cgroup",
                 "--root", self._root, "--wd", config["WorkingDir"], *self._as_user, "--", *(_expanded(word, self._variables) for word in argv)]
        script = [f"hostname {self._pod['metadata']['name']}", f"mount --bind {root} {root}", f"mount -t proc proc {root}/proc",
                  *(shlex.join(["mount", "--bind", source, self._root + path]) for path, source in self._binds.items()),
                  *([f"mount -o remount,bind,ro {root}"] if self._read_only else []), *confine, 'exec "$@"']
        with open(log, "ab") as out:
            self._process = subprocess.Popen(["nsenter", f"--net={interface.path}", "unshare", "--mount", "--uts", "--ipc", "--pid", "--fork",
                                              "sh", "-ec", "\n".join(script), "sh", *inner], stdin=subprocess.DEVNULL, stdout=out, stderr=out)

    def exit_code(self) -> int | None:
        assert self._process is not None
        return self._process.poll()

    def signal(self, number: signal.Signals) -> bool:
        """Returns whether process 1 has got it. It gets no SIGTERM before it has a use for that."""
        pid = self._pid()
        with contextlib.suppress(OSError):
            if pid is not None and (number != signal.SIGTERM or self._takes(pid, number)):
                os.kill(pid, number)
                return True
        return False

    def execute(self, *argv: str) -> "subprocess.CompletedProcess[str]":
        """As kubectl exec."""
        return subprocess.run([_tool("nsenter"), f"--target={self._pid()}", "--mount", "--net", "--pid", "--uts", "--root", "--wd", *self._as_user,
                               "--", *argv], env=self._variables, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False)

    @staticmethod
    def _takes(pid: int, number: int) -> bool:
        with open(f"/proc/{pid}/status", encoding="utf-8") as status:
            return any(int(mask, 16) >> (number - 1) & 1 for mask in re.findall(r"^Sig(?:Blk|Cgt):\s(\w+)", status.read(), re.M))

    def _pid(self) -> int | None:
        assert self._process is not None
        for path in glob.glob("/proc/[0-9]*/stat") if self._process.poll() is None else []:
            with contextlib.suppress(OSError), open(path, encoding="utf-8") as stat:
                if stat.read().rpartition(")")[2].split()[1] == str(self._process.pid):
                    return int(path.split("/")[2])
        return None

    def _environment(self) -> dict[str, str]:
        variables = dict(entry.split("=", 1) for entry in self._image.config["Env"])
        variables.update(HOSTNAME=self._pod["metadata"]["name"], KUBERNETES_SERVICE_HOST=API_HOST, KUBERNETES_SERVICE_PORT="443")
        if self._pod["spec"].get("enableServiceLinks", True):
            for service in self._plane.call("GET", f"{CORE}/services")["items"]:
                name, address, port = service["metadata"]["name"].upper().replace("-", "_"), service["spec"]["clusterIP"], service["spec"]["ports"][0]
                variables.update({f"{name}_SERVICE_HOST": address, f"{name}_PORT": f"tcp://{address}:{port['port']}"})
        for entry in self.spec.get("env", []):
            source = entry.get("valueFrom", {})
            if secret := source.get("secretKeyRef"):
                value = self._data("secret", secret["name"])[secret["key"]].decode()
            elif field := source.get("fieldRef"):
                value = _field(self._pod, field["fieldPath"])
            elif resource := source.get("resourceFieldRef"):
                assert resource["resource"] == "requests.cpu", resource
                cpus = self.spec["resources"].get("requests", {}).get("cpu", "0")
                value = str(math.ceil(int(cpus[:-1]) / 1000) if cpus.endswith("m") else int(cpus))
            else:
                value = _expanded(entry.get("value", ""), variables)
            variables[entry["name"]] = value
        return variables

    def _data(self, kind: str, name: str) -> dict[str, bytes]:
        data = self._plane.call("GET", f"{CORE}/{kind.lower()}s/{name}")["data"]
        return {key: base64.b64decode(text) if kind == "secret" else text.encode() for key, text in data.items()}

    def _files(self, source: Object) -> dict[str, bytes]:
        if token := source.get("serviceAccountToken"):
            bound = {"apiVersion": "v1", "kind": "Pod", "name": self._pod["metadata"]["name"], "uid": self._pod["metadata"]["uid"]}
            made = self._plane.call("POST", f"{CORE}/serviceaccounts/{self._pod['spec']['serviceAccountName']}/token", {"spec": {"boundObjectRef": bound}})
            return {token["path"]: made["status"]["token"].encode()}
        if fields := source.get("downwardAPI"):
            return {item["path"]: _field(self._pod, item["fieldRef"]["fieldPath"]).encode() for item in fields["items"]}
        kind = "secret" if "secret" in source else "configMap"
        data = self._data(kind, source[kind].get("name") or source[kind]["secretName"])
        return {item["path"]: data[item["key"]] for item in source[kind]["items"]} if "items" in source[kind] else data

    def _mount(self, volume: Object, path: str, volumes: dict[str, str]) -> None:
        os.makedirs(self._root + path, exist_ok=True)
        if "persistentVolumeClaim" in volume or "emptyDir" in volume:
            source = volumes[volume["name"]]
            os.makedirs(source, exist_ok=True)
            os.chown(source, 0, self._group)
            os.chmod(source, 0o2777 if "emptyDir" in volume else 0o2775)
            self._binds[path] = source
            return
        mode = (volume.get("projected") or volume.get("secret") or volume["configMap"])["defaultMode"]
        for part in volume["projected"]["sources"] if "projected" in volume else [volume]:
            self._write(self._files(part), path, mode)

    def _write(self, files: dict[str, bytes], path: str, mode: int) -> None:
        for name, data in files.items():
            target = f"{self._root}{path}/{name}"
            os.makedirs(os.path.dirname(target), exist_ok=True)
            with open(target, "xb") as file:
                file.write(data)
            os.chown(target, 0, self._group)
            os.chmod(target, mode)
