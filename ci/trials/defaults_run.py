"""Checks that norn keeps acknowledged writes with no option but those that form the deployment: a lone server, a single shard with a
witness, an elastic cluster and a hand-formed one. They run side by side, each in namespaces of its own.

The faults are drawn: kills of one node or of all, partitions, and a node that loses 20 to 60% of its packets and is then cut off.

Exit 0: no acknowledged write was lost, no node ended by itself, every shard served while one node or link was away, and each deployment
became whole after every fault without an operator.
"""

import argparse
import json
import os
import random
import shutil
import subprocess
import sys
import time
from typing import Any, Callable

from defaults_deployments import DEPLOYMENTS, Deployment, Stuck, Writers, wait
from defaults_faults import CLUSTER_FAULTS, LONE_FAULTS, Fault
from durability_hosts import PORT, UNSHARE, lose_packets
from harness import NORN, ROOT

REMOUNT_SHARE = 0.25  # of the faults, whose killed nodes return as after a reboot

Result = dict[str, Any]  # of one fault


class Trial:
    """One deployment, inside its namespaces."""

    def __init__(self, name: str, server: str, folder: str) -> None:
        self._server, self._folder = server, folder
        self._deployment: Deployment = DEPLOYMENTS[name](server, folder)
        self._writers = Writers(self._deployment)
        self._writers.await_writes(self._deployment.hosts)

    def note(self, text: str) -> None:
        now = time.time()
        with open(os.path.join(self._folder, "steps.log"), "a", encoding="utf-8") as out:
            print(f"{time.strftime('%H:%M:%S', time.localtime(now))}.{int(now % 1 * 1000):03} {text}", file=out)

    def play(self, count: int, seed: int) -> None:
        """Prints a line of JSON for each fault. Ends early if the deployment stays broken."""
        kinds = LONE_FAULTS if len(self._deployment.hosts) == 1 else CLUSTER_FAULTS
        order = random.Random(seed).sample(kinds, len(kinds))
        for number in range(1, count + 1):
            result = self._strike(order[number % len(order)], number, random.Random(f"{seed}/{number}"))
            print(json.dumps(result), flush=True)
            if not result["healed"]:
                return

    def _strike(self, kind: Callable[[Fault], None], number: int, draw: random.Random) -> Result:
        deployment, writers = self._deployment, self._writers
        writes = sum(ledger.writes for ledger in writers.ledgers)
        time.sleep(draw.uniform(0.1, 1))
        remounts = draw.random() < REMOUNT_SHARE
        for host in deployment.hosts:
            host.remounts = remounts
        fault = Fault(deployment, writers, draw, self.note)
        self.note(f"fault {number}: {kind.__name__}; the drawn shard's primary is {fault.primary.name}"
                  f"{'; starts get new mounts' if remounts else ''}")
        problems, healed = [], False
        try:
            kind(fault)
        except Stuck as stuck:
            problems.append(self._record(f"during the fault, {stuck}", number))
        try:
            self._heal(fault)
            fault.lost += writers.count_lost()
            healed = True
        except Stuck as stuck:
            problems.append(self._record(f"after the fault, {stuck}", number))
        if fault.lost:
            problems.append(self._record(f"{fault.lost} acknowledged writes are lost", number))
        return {"number": number, "kind": kind.__name__, "writes": sum(ledger.writes for ledger in writers.ledgers) - writes,
                "lost": fault.lost, "problems": problems, "healed": healed}

    def _heal(self, fault: Fault) -> None:
        hosts = self._deployment.hosts
        self.note("the fault ends")
        lose_packets([], 0, hosts)
        for host in fault.killed:
            host.start_if_down()

        def is_whole() -> bool:
            for host in hosts:
                if host.process.poll() is not None or host.failed_starts:
                    raise Stuck(f"{host.name} has ended by itself")
            return self._deployment.is_whole()
        wait("the deployment is whole", is_whole)
        self._writers.await_writes(hosts)
        wait("the deployment is whole", is_whole)

    def _record(self, problem: str, number: int) -> str:
        """Notes the problem with each node's status, and keeps the nodes' files. Returns the problem."""
        self.note(f"PROBLEM: {problem}\n{self._deployment.describe()}")
        for host in self._deployment.hosts:
            status = subprocess.run([self._server, "--status", f"{host.ip}:{PORT}"], capture_output=True, text=True, check=False)
            self.note(f"--status of {host.name}:\n{status.stdout}{status.stderr}")
            # A file may be renamed meanwhile.
            subprocess.run(["cp", "-rT", host.disk, f"{host.disk}-at-fault-{number}"], capture_output=True, check=False)
        return problem


def report(name: str, folder: str, args: argparse.Namespace) -> bool:
    """Prints what a deployment met. Returns whether it passed."""
    with open(os.path.join(folder, "results.json"), encoding="utf-8") as lines:
        results = [json.loads(line) for line in lines]
    failed = [result for result in results if result["problems"]]
    for result in failed:
        print(f"FAIL {name}, seed {args.seed}, fault {result['number']} ({result['kind']}): {'; '.join(result['problems'])}")
    print(f"{name}: {len(results)} of {args.faults} faults, {len(failed)} failed; lost {sum(result['lost'] for result in results)} of "
          f"{sum(result['writes'] for result in results)} acknowledged writes; logs in {folder}")
    return len(results) == args.faults and not failed


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/durability --defaults", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", action="append", choices=DEPLOYMENTS, help="only this deployment (repeatable)")
    parser.add_argument("--faults", type=int, default=50, help="for each deployment; one takes up to 30 s (default: 50)")
    parser.add_argument("--seed", type=int, default=1, help="draws the order of the faults, their nodes and their lengths")
    parser.add_argument("--norn", default=NORN, metavar="PATH", help="norn-server (default: NORN_SERVER, or that of build/release)")
    parser.add_argument("--out", default=os.path.join(ROOT, "build", "durability"), metavar="DIRECTORY",
                        help="for the steps and the nodes' logs (default: build/durability)")
    parser.add_argument("--inside", nargs=2, help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.inside:
        Trial(args.inside[0], args.norn, args.inside[1]).play(args.faults, args.seed)
        return 0
    if not os.access(args.norn, os.X_OK):
        parser.error(f"{args.norn} is not a program")
    os.environ["PATH"] += ":/usr/sbin"  # ip and nft, for an ordinary user
    folders = {name: os.path.abspath(os.path.join(args.out, f"{name}-{args.seed}")) for name in args.only or DEPLOYMENTS}
    children = []
    for name, folder in folders.items():
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder)
        with open(os.path.join(folder, "results.json"), "wb") as out:
            children.append(subprocess.Popen([*UNSHARE, sys.executable, __file__, "--faults", str(args.faults), "--seed", str(args.seed),
                                              "--norn", os.path.abspath(args.norn), "--inside", name, folder], stdout=out))
    try:
        for child in children:
            child.wait()
    finally:
        for child in children:
            child.kill()
    passed = [report(name, folder, args) for name, folder in folders.items()]
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
