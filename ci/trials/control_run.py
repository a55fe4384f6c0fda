"""Plays the same seeded faults on real norn and real Valkey 9.1, and compares what they lose.

Each run has a new cluster of three shards in namespaces of its own. Both servers have the same configuration: asynchronous replication,
with snapshots, the append-only log or no files. norn is worse in a run if it loses older writes than Valkey, loses writes where Valkey loses
none, or stays down where Valkey recovers with its data. That trial is then repeated. Its kind of fault fails if at least {worse} of norn's
{runs} runs are worse than all {runs} of Valkey, if only norn ends a run with two primaries, or if two of norn's nodes take writes at once.

Exit 0: no kind fails. 1: a kind fails. 2: a run could not be completed, or an argument is wrong.
"""

import argparse
import json
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent.futures import CancelledError, ThreadPoolExecutor
from typing import Callable, Sequence

from control_plan import KINDS, PERSISTENCE, Trial, fits
from control_table import Row, table
from control_verdict import RUNS, WORSE_RUNS_MIN, Outcome, Pair, fails, is_worse, needs_repeat, worse_runs
from durability_hosts import UNSHARE
from harness import NORN, ROOT

COMMAND = "ci/durability --control"
RUN_TIMEOUT_S = 600
TRIAL_SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "control_trial.py")


class RunError(Exception):
    """A run ended without an outcome."""


def progress(text: str) -> None:
    sys.stderr.write(f"{time.strftime('%T')} {text}\n")


def read_output(child: "subprocess.Popen[bytes]") -> bytes:
    try:
        return child.communicate(timeout=RUN_TIMEOUT_S)[0]
    except subprocess.TimeoutExpired:
        child.kill()
        return child.communicate()[0]


class Runner:
    """Runs a trial on both servers at the same time, so that they meet the same load on the machine."""

    def __init__(self, servers: dict[str, str], directory: str) -> None:
        self._servers, self._directory = servers, directory
        self._children: list["subprocess.Popen[bytes]"] = []
        self._closed = False

    def run(self, trial: Trial, number: int) -> Pair:
        if self._closed:
            raise CancelledError
        directory = os.path.join(self._directory, str(trial), f"run{number}")
        children = {name: self._spawn(server, trial, os.path.join(directory, name)) for name, server in self._servers.items()}
        outputs = {name: read_output(child) for name, child in children.items()}
        if self._closed:
            raise CancelledError
        for name, child in children.items():
            if child.returncode != 0:
                raise RunError(f"exit status {child.returncode}, see {directory}/{name}/steps.log")
        pair = Pair(**{name: Outcome(**json.loads(output)) for name, output in outputs.items()})
        progress(f"{trial} run {number}: norn {pair.norn}, Valkey {pair.valkey}" + (": worse" if is_worse(*pair) else ""))
        return pair

    def close(self) -> None:
        self._closed = True
        for child in self._children:
            child.kill()

    def _spawn(self, server: str, trial: Trial, directory: str) -> "subprocess.Popen[bytes]":
        os.makedirs(directory)
        with open(os.path.join(directory, "steps.log"), "wb") as log:
            child = subprocess.Popen([*UNSHARE, sys.executable, TRIAL_SCRIPT, server, str(trial), directory], stdout=subprocess.PIPE, stderr=log)
        self._children.append(child)
        return child


def play_row(trials: Sequence[Trial], run: Callable[[Trial, int], Pair]) -> Row:
    """Runs each trial, and repeats those in which norn is worse until one of them fails. A trial that had an error has no runs."""
    row: Row = {}
    for trial in trials:
        try:
            runs = [run(trial, 1)]
            while needs_repeat(runs) and not any(map(fails, row.values())):
                runs.append(run(trial, len(runs) + 1))
        except RunError as error:
            progress(f"{trial}: ERROR: {error}")
            runs = []
        row[trial] = runs
    return row


def report(rows: Sequence[Row], command: str) -> int:
    """Prints the results, and returns the exit status."""
    print(table(rows) + "\n")
    trials = {trial: runs for row in rows for trial, runs in row.items()}
    failed = [trial for trial, runs in trials.items() if fails(runs)]
    errors = [trial for trial, runs in trials.items() if not runs]
    for trial in failed:
        print(f"WORSE in {worse_runs(trials[trial])} of {len(trials[trial])} runs: {command} --trial {trial}")
    for trial in errors:
        print(f"ERROR: {command} --trial {trial}")
    print(f"durability: norn is worse than Valkey in {len(failed)} of {len(rows)} rows; {len(errors)} trials had errors")
    return 1 if failed else 2 if errors else 0


def parse_arguments() -> argparse.Namespace:
    kinds = "".join(f"\n  {name:19}{faults.__doc__}" for name, faults in KINDS.items())
    parser = argparse.ArgumentParser(prog=COMMAND, description=__doc__.format(worse=WORSE_RUNS_MIN, runs=RUNS),
                                     epilog="kinds of fault:" + kinds, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--norn", default=NORN, metavar="PATH", help="norn-server (default: NORN_SERVER, or that of build/release)")
    parser.add_argument("--valkey", default=os.environ.get("NORN_VALKEY_9", "valkey-server"), metavar="PATH",
                        help="valkey-server (default: NORN_VALKEY_9, or that on the PATH)")
    parser.add_argument("--kind", action="append", choices=KINDS, metavar="KIND", help="only this kind of fault; may be repeated")
    parser.add_argument("--persistence", choices=PERSISTENCE, help="only this persistence")
    parser.add_argument("--seed", type=int, default=1, metavar="N", help="the first seed (default: 1)")
    parser.add_argument("--seeds", type=int, default=2, metavar="N", help="trials for each row; two cover both variants of a kind (default: 2)")
    parser.add_argument("--trial", metavar="NAME", help="prints and plays only this trial, such as log/kill-all/1")
    parser.add_argument("--jobs", type=int, default=6, metavar="N", help="rows to play at once; their clusters mostly wait (default: 6)")
    parser.add_argument("--keep", default=os.path.join(ROOT, "build", "durability"), metavar="DIR",
                        help="the logs of all runs go into a new directory there (default: build/durability)")
    args = parser.parse_args()
    if min(args.seeds, args.jobs) < 1:
        parser.error("--seeds and --jobs must be at least 1")
    if args.persistence and not any(fits(args.persistence, kind) for kind in args.kind or KINDS):
        parser.error("--persistence none is for the kind cache-restart, which takes no other")
    try:
        args.trial = args.trial and Trial.parse(args.trial)
    except ValueError:
        parser.error(f"--trial: {args.trial} is not PERSISTENCE/KIND/SEED, such as log/kill-all/1")
    for name in Pair._fields:
        path = shutil.which(getattr(args, name)) or parser.error(f"--{name}: {getattr(args, name)} is not a program")
        setattr(args, name, os.path.abspath(path))
    return args


def select_trials(args: argparse.Namespace) -> list[list[Trial]]:
    if args.trial:
        return [[args.trial]]
    return [[Trial(persistence, kind, args.seed + number) for number in range(args.seeds)]
            for persistence in PERSISTENCE if args.persistence in (None, persistence)
            for kind in KINDS if kind in (args.kind or KINDS) and fits(persistence, kind)]


def main() -> int:
    args = parse_arguments()
    os.environ["PATH"] += ":/usr/sbin"  # ip and nft, for an ordinary user
    os.makedirs(args.keep, exist_ok=True)
    directory = tempfile.mkdtemp(prefix=time.strftime("%Y%m%d-%H%M%S-"), dir=os.path.abspath(args.keep))
    servers, selected = {"norn": args.norn, "valkey": args.valkey}, select_trials(args)
    for server in servers.values():
        subprocess.run([server, "--version"], check=False)
    progress(f"trials: {sum(map(len, selected))}; logs: {directory}")
    if args.trial:
        progress("plan: " + "; ".join(map(str, args.trial.plan())))
    runner = Runner(servers, directory)
    with ThreadPoolExecutor(args.jobs) as pool:
        try:
            rows = list(pool.map(lambda trials: play_row(trials, runner.run), selected))
        except KeyboardInterrupt:
            return 130
        finally:
            runner.close()
    return report(rows, f"{COMMAND} {shlex.join(['--norn', args.norn, '--valkey', args.valkey])}")


if __name__ == "__main__":
    sys.exit(main())
