"""HAProxy, redigo and GLIDE follow a planned failover and a crash of a single shard, and lose no acknowledged write."""

import os
import shutil
import subprocess
import unittest

from applications_test import HERE
from harness import HOST, Server, free_port, wait_for
from node_client_test import NODE, install_client
from single_shard import NAME, SingleShardCase
from wire import Wire

# The check of server/manual/clients.md.
HAPROXY = r"""
global
    maxconn 100
defaults
    mode tcp
    timeout connect 2s
    timeout client 1m
    timeout server 1m
listen primary
    bind {address}
    option tcp-check
    tcp-check send INFO\ replication\r\n
    tcp-check expect string role:master
    default-server check inter 500ms fall 1 rise 1 on-marked-down shutdown-sessions
"""


class FailoverClients(SingleShardCase):
    def start_haproxy(self, servers: tuple[Server, ...]) -> int:
        port = int(free_port())
        with open(self.path("haproxy.cfg"), "w", encoding="utf-8") as file:
            file.write(HAPROXY.format(address=f"{HOST}:{port}") + "".join(f"    server n{one.port} {HOST}:{one.port}\n" for one in servers))
        self.run_beside("haproxy", [shutil.which("haproxy") or "/usr/sbin/haproxy", "-db", "-f", file.name])
        return port

    def test_every_client_writes_to_each_primary(self) -> None:
        install_client()
        redigo, glide = self.path("redigo_writer"), os.path.join(NODE, "glide_writer.js")
        subprocess.run(["go", "build", "-o", redigo, os.path.join(HERE, "redigo_writer.go")], check=True, timeout=300,
                       env={**os.environ, "GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "GOCACHE": self.path("go-cache")})
        first, second, witness = servers = self.shard({"target-sync-replicas": "1"})
        balancer, endpoint = self.start_haproxy(servers), self.flags[witness.port]["endpoint-port"]
        of_redigo = {"redigo-haproxy": [f"{HOST}:{balancer}"], "redigo-endpoint": [f"{HOST}:{endpoint}"],
                     "redigo-sentinel": [f"{HOST}:{self.sentinel_port(witness)}", NAME]}
        of_glide = {"glide-endpoint": ["standalone", endpoint], "glide-cluster": ["cluster", endpoint],
                    "glide-addresses": ["standalone", *(str(one.port) for one in servers)]}
        outputs = {key: self.run_beside(key, [*program, key, *args])
                   for program, clients in (([redigo], of_redigo), (["node", glide], of_glide)) for key, args in clients.items()}

        def acknowledged(key: str) -> set[bytes]:
            with open(outputs[key], "rb") as file:
                return {line.strip() for line in file if line.endswith(b"\n")}

        def balancer_reaches(primary: Server) -> bool:
            with Wire((HOST, balancer)) as wire:
                return bool(wire.run("CLUSTER", "MYID") == primary.ask("CLUSTER", "MYID"))

        def all_write_to(primary: Server) -> None:
            self.await_named(primary, witness)
            for key in outputs:
                before = len(acknowledged(key))
                wait_for(lambda: len(acknowledged(key)) > before + 5, f"{key} writes", 60)
                self.assertEqual(acknowledged(key) - set(primary.ask("SMEMBERS", key)), set(), key)
            wait_for(lambda: all(balancer_reaches(primary) for _ in range(6)), "HAProxy uses only the primary")
        all_write_to(first)
        self.fail_over(witness)
        all_write_to(second)
        self.await_in_step(first)
        second.kill()
        all_write_to(first)


if __name__ == "__main__":
    unittest.main()
