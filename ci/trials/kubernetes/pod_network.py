"""The pods' network: an interface for each on one bridge, names by DNS, and Services as proxies."""

import contextlib
import random
import select
import socket
import struct
import subprocess
import threading
import time
from collections.abc import Iterator

from control_plane import API_HOST, CORE, NAMESPACE, ControlPlane, Object, in_background

GATEWAY = "192.0.2.1"
DOMAIN = f"{NAMESPACE}.svc.cluster.local"
RESOLV_CONF = f"search {DOMAIN} svc.cluster.local cluster.local\nnameserver {GATEWAY}\noptions ndots:5\n"
_POD_ADDRESSES = [f"192.0.2.{number}" for number in range(10, 34)]
_CONNECT_S = 3


def _ip(*lines: str, space: str = "") -> None:
    done = subprocess.run(["ip", *(["-n", space] if space else []), "-batch", "-"], input="\n".join(lines), capture_output=True, text=True,
                          check=False)
    assert done.returncode == 0, f"ip {lines}: {done.stderr}"


def _mac(address: str) -> str:
    return "02:00:" + socket.inet_aton(address).hex(":")


def _neighbours(device: str) -> list[str]:
    """Without ARP no error comes back for a dead address: packets to it just vanish."""
    return [f"neighbour replace {address} lladdr {_mac(address)} dev {device} nud permanent" for address in _POD_ADDRESSES]


def make_bridge() -> None:
    """Requires a new network namespace."""
    in_use = subprocess.run(["ip", "-brief", "address", "show", "up"], capture_output=True, check=True).stdout
    assert not in_use, "this network namespace is in use"
    _ip("link set lo up", f"address add {API_HOST}/24 dev lo", f"link add name pods address {_mac(GATEWAY)} type bridge",
        f"address add {GATEWAY}/24 dev pods", "link set pods up", *_neighbours("pods"))


class Addresses:
    """Gives a pod the address that was freed last, unless that was its own."""

    def __init__(self) -> None:
        self._free = [(address, "") for address in reversed(_POD_ADDRESSES)]
        self._lock = threading.Lock()

    def take(self, pod: str) -> str:
        with self._lock:
            return self._free.pop(max(at for at, (_, before) in enumerate(self._free) if before != pod))[0]

    def give_back(self, address: str, pod: str) -> None:
        with self._lock:
            self._free.append((address, pod))


class Interface:
    """A pod's network namespace."""

    def __init__(self, addresses: Addresses, pod: str) -> None:
        self._addresses, self._pod = addresses, pod
        self.address = addresses.take(pod)
        self._name = "pod" + self.address.rpartition(".")[2]
        self.path = f"/run/netns/{self._name}"
        _ip(f"netns add {self._name}", f"link add name {self._name} type veth peer name eth0 address {_mac(self.address)} netns {self._name}",
            f"link set {self._name} master pods up")
        _ip("link set lo up", f"address add {self.address}/24 dev eth0", "link set eth0 up", f"route add default via {GATEWAY}",
            *_neighbours("eth0"), space=self._name)

    def hide_sources(self) -> None:
        """As Istio's sidecar, which hands each incoming connection on from 127.0.0.6."""
        subprocess.run(["nsenter", f"--net={self.path}", "sh", "-ec", "echo 1 > /proc/sys/net/ipv4/conf/all/route_localnet;"
                        "iptables -t nat -A INPUT -i eth0 -p tcp ! --dport 9121 -j SNAT --to 127.0.0.6"], check=True)

    def cut(self) -> None:
        _ip(f"link set {self._name} down")

    def remove(self) -> None:
        _ip(f"link delete {self._name}", f"netns delete {self._name}")
        self._addresses.give_back(self.address, self._pod)


class Services:
    """Serves what the real controllers write into EndpointSlices."""

    def __init__(self, plane: ControlPlane) -> None:
        self._services = plane.mirror(f"{CORE}/services")
        self._slices = plane.mirror(f"/apis/discovery.k8s.io/v1/namespaces/{NAMESPACE}/endpointslices")
        in_background(self._serve_names)
        in_background(self._open_ports)

    def resolve(self, name: str) -> list[str]:
        if not name.endswith("." + DOMAIN):
            return []
        host, _, service = name.removesuffix("." + DOMAIN).rpartition(".")
        address = self._services().get(service, {}).get("spec", {}).get("clusterIP", "None")
        if address != "None":
            return [] if host else [address]
        return [endpoint["addresses"][0] for _, endpoint in self._ready(service) if host in ("", endpoint.get("hostname"))]

    def _ready(self, service: str) -> Iterator[tuple[Object, Object]]:
        for piece in self._slices().values():
            if piece["metadata"]["labels"]["kubernetes.io/service-name"] == service:
                yield from ((piece, endpoint) for endpoint in piece.get("endpoints") or [] if endpoint["conditions"].get("ready"))

    def _serve_names(self) -> None:
        """RFC 1035, for questions of type A."""
        server = socket.socket(type=socket.SOCK_DGRAM)
        server.bind((GATEWAY, 53))
        while True:
            query, client = server.recvfrom(512)
            labels, at = [], 12
            while query[at]:
                labels.append(query[at + 1:at + 1 + query[at]].decode().lower())
                at += 1 + query[at]
            found = self.resolve(".".join(labels))
            answers = found if query[at + 1:at + 3] == b"\0\1" else []
            reply = query[:2] + struct.pack("!5H", 0x8580 if found else 0x8583, 1, len(answers), 0, 0) + query[12:at + 5]
            server.sendto(reply + b"".join(struct.pack("!3HIH", 0xC00C, 1, 1, 5, 4) + socket.inet_aton(one) for one in answers), client)

    def _open_ports(self) -> None:
        opened = set()
        while True:
            for service in self._services().values():
                address = service["spec"]["clusterIP"]
                for port in service["spec"]["ports"] if address not in ("None", API_HOST) else []:
                    if (place := (address, port["port"])) not in opened:
                        opened.add(place)
                        in_background(self._accept, socket.create_server(place))
            time.sleep(0.2)

    def _accept(self, listener: socket.socket) -> None:
        while True:
            in_background(self._forward, listener.accept()[0])

    def _targets(self, address: str, number: int) -> list[tuple[str, int]]:
        return [(endpoint["addresses"][0], target["port"])
                for name, service in self._services().items() if service["spec"]["clusterIP"] == address
                for port in service["spec"]["ports"] if port["port"] == number
                for piece, endpoint in self._ready(name) for target in piece["ports"] if target["name"] == port["name"]]

    def _forward(self, client: socket.socket) -> None:
        with client, contextlib.suppress(OSError):
            targets = self._targets(*client.getsockname())
            if not targets:
                return
            with socket.create_connection(random.choice(targets), _CONNECT_S) as pod:
                pod.settimeout(60)
                for end in (client, pod):
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                while True:
                    for source in select.select([client, pod], [], [])[0]:
                        if not (data := source.recv(1 << 18)):
                            return
                        (pod if source is client else client).sendall(data)
