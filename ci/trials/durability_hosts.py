"""The machines of ci/durability: each server has a network namespace on one bridge, and a small file system of its own.

Requires user, network and mount namespaces in which this process is alone and root (UNSHARE), so that nothing here reaches the machine's
own network or mounts.
"""

import os
import shutil
import signal
import subprocess
import sys
import time
from typing import Any, Optional, Sequence

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree

sys.path.insert(0, os.path.join(tree.ROOT, "ci", "process"))
from harness import READY, info_fields  # noqa: E402
from wire import Wire  # noqa: E402

UNSHARE = ["unshare", "--user", "--map-root-user", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
PORT = 6379
NETWORK = "10.99.0"
CLIENT_IP = f"{NETWORK}.254"
DISK_BYTES = 256 << 20
REPAIR_S = 5  # long enough for a replica to take over, so that the repair itself loses nothing


def run(line: str, script: Optional[str] = None) -> None:
    done = subprocess.run(line.split(), input=script, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise SystemExit(f"durability: {line}: {done.stderr.strip() or done.stdout.strip()}")


def make_bridge() -> None:
    """Makes the network. Clients run on the bridge itself, so a cut between servers leaves them connected."""
    if os.getpid() != 1:
        raise SystemExit("durability: the hosts need namespaces of their own")
    run("mount -t tmpfs none /run")  # `ip netns` keeps its names there
    run("ip -batch -", f"link add name br0 type bridge\naddr add {CLIENT_IP}/24 dev br0\nlink set br0 up\nlink set lo up\n")


class Host:
    def __init__(self, number: int, folder: str, argv: Sequence[str], files_of: Optional["Host"] = None, remounts: bool = True) -> None:
        self.name, self.ip = f"node{number}", f"{NETWORK}.{number}"
        self.disk, self.log = os.path.join(folder, self.name), os.path.join(folder, f"{self.name}.log")
        self.argv = argv
        self.local_socket = f"/run/{self.name}.socket"  # for a client on its machine, which no fault of the network cuts off
        self._argv = [*argv, "--bind", self.ip, "--port", str(PORT), "--dir", self.disk, "--unixsocket", self.local_socket]
        self.remounts = remounts  # each start gets mounts of its own, as in a container: norn cannot tell that from a reboot
        os.makedirs(self.disk, exist_ok=True)
        run(f"mount -t tmpfs -o size={DISK_BYTES} none {self.disk}")
        run("ip -batch -", f"netns add {self.name}\nlink add name {self.name} type veth peer name eth0 netns {self.name}\n"
                           f"link set {self.name} master br0 up\n")
        run(f"ip -netns {self.name} -batch -", f"addr add {self.ip}/24 dev eth0\nlink set eth0 up\nlink set lo up\n")
        if files_of:
            files_of.set_paused(True)
            shutil.copytree(files_of.disk, self.disk, dirs_exist_ok=True)
            files_of.set_paused(False)
        self.process = self._spawn()
        self.failed_starts = 0

    def _spawn(self) -> "subprocess.Popen[bytes]":
        enter = ["ip", "netns", "exec", self.name] if self.remounts else ["nsenter", f"--net=/run/netns/{self.name}"]
        with open(self.log, "ab") as log:
            self._log_start = log.tell()
            return subprocess.Popen([*enter, *self._argv], stdout=log, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL)

    def ask(self, *args: str) -> Any:
        with Wire((self.ip, PORT), 2) as wire:
            return wire.run(*args)

    def info(self, *command: str) -> dict[str, str]:
        reply = self.ask(*command)
        return info_fields(reply) if isinstance(reply, bytes) else {}

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def start_if_down(self) -> None:
        """Starts a server that was killed or has ended. One that refuses its own files starts without them, as after a repair."""
        if self.process.poll() is None:
            return
        with open(self.log, "rb") as log:
            log.seek(self._log_start)
            refused = self.process.returncode > 0 and READY.encode() not in log.read()
        if refused:
            self.failed_starts += 1
            time.sleep(REPAIR_S)
            self.drop_data()
        self.process = self._spawn()

    def set_paused(self, paused: bool) -> None:
        self.process.send_signal(signal.SIGSTOP if paused else signal.SIGCONT)

    def drop_data(self) -> None:
        """Deletes what a server without persistence would not have; it stays a member of the cluster."""
        shutil.rmtree(os.path.join(self.disk, "appendonlydir"), ignore_errors=True)
        for name in os.listdir(self.disk):
            if name.endswith(".rdb"):
                os.remove(os.path.join(self.disk, name))

    def set_interface(self, up: bool) -> None:
        run(f"ip -netns {self.name} link set eth0 {'up' if up else 'down'}")

    def cut_from(self, others: Sequence["Host"], resets: Sequence[str] = ()) -> None:
        """Drops all packets from and to `others`, and no longer those of any other host. Those of the hooks in `resets`, "input" or
        "output", are answered with TCP resets."""
        ips = ", ".join(other.ip for other in others)

        def chain(hook: str, peer: str) -> str:
            match = f"ip {peer} {{ {ips} }}"
            # A firewall's own reset passes the other hook.
            passes = f"{match} tcp flags rst accept; " if set(resets) - {hook} else ""
            rejects = f"{match} tcp flags & rst == 0 reject with tcp reset; " if hook in resets else ""
            return f"chain {hook} {{ type filter hook {hook} priority 0; {passes}{rejects}{match} drop; }}\n"
        rules = f"table ip cut {{\n{chain('input', 'saddr')}{chain('output', 'daddr')}}}\n"
        run(f"ip netns exec {self.name} nft -f -", "flush ruleset\n" + (rules if others else ""))

    def power_off(self) -> None:
        """Drops all IP packets at one instant, those of clients too, and kills the server. No FIN, RST, ICMP or unsent data leaves."""
        chains = "".join(f"chain {hook} {{ type filter hook {hook} priority 0; policy drop; }}\n" for hook in ("input", "output"))
        run(f"ip netns exec {self.name} nft -f -", f"table ip off {{\n{chains}}}\n")
        self.kill()

    def set_disk_full(self, full: bool) -> None:
        """Shrinks the file system to nothing and grows it again."""
        ballast = os.path.join(self.disk, "ballast")
        if not full:
            os.remove(ballast)
            run(f"mount -o remount,size={DISK_BYTES} {self.disk}")
            return
        # The server may write between the two calls: leave it room, and then fill that.
        run(f"mount -o remount,size={shutil.disk_usage(self.disk).used + (1 << 20)} {self.disk}")
        with open(ballast, "wb", buffering=0) as out:
            while shutil.disk_usage(self.disk).free > 0:
                try:
                    out.write(bytes(1 << 16))
                except OSError:
                    break


def lose_packets(pairs: Sequence[tuple[str, str]], percent: int, hosts: Sequence[Host]) -> None:
    """Drops that share of the packets between each pair of addresses, at random, and no longer any others. The receiver drops them:
    a sender's own firewall would tell its TCP, which would then retry without backing off."""
    both_ways = ", ".join(f"{a} . {b}, {b} . {a}" for a, b in pairs)
    chance = f"numgen random mod 100 < {percent} " if percent < 100 else ""
    rule = f"ip saddr . ip daddr {{ {both_ways} }} {chance}drop; " if pairs else ""
    rules = f"flush ruleset\ntable ip loss {{ chain input {{ type filter hook input priority 0; {rule}}}\n}}\n"
    for prefix in ("", *(f"ip netns exec {host.name} " for host in hosts)):
        run(f"{prefix}nft -f -", rules)
