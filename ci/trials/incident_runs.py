#!/usr/bin/env python3
"""Hurts clusters of real processes under load in ten ways, and reproduces each incident from what the nodes recorded.

Three primaries with a replica each. Every recording must be run again with equal decisions (`norn-sim replay`), and in the scenario
made of them (`--as-scenario`) the same replicas must take over, with the same outage and loss. The last line is `N/N reproduced`.
"""

import argparse
import os
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "ci", "process"))

from incidents import WAYS, IncidentCase, Outcome  # noqa: E402


def one(way: str, seed: int, keep: str) -> Outcome:
    """`keep`: a folder for the scenario and the recordings, or ""."""
    case = IncidentCase()
    case.setUp()
    try:
        outcome = case.incident(way, seed)
        if keep:
            case.keep(keep)
        return outcome
    finally:
        case.doCleanups()


def main() -> int:
    """The exit code."""
    parser = argparse.ArgumentParser(prog="ci/incident", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1, help="which nodes are hit, and for how long (default: 1)")
    parser.add_argument("--only", default="", metavar="TEXT", help="incidents with this in their names")
    parser.add_argument("--keep", default="", metavar="FOLDER", help="keeps each scenario, with the recordings it was made of")
    arguments = parser.parse_args()
    chosen = [way for way in WAYS if arguments.only in way]
    width = max(map(len, chosen), default=0)
    print(f"{'':{width}}  decisions  winners    s  who took over", flush=True)
    reproduced = 0
    for number, way in enumerate(chosen):
        began = time.monotonic()
        keep = os.path.join(arguments.keep, str(number + 1)) if arguments.keep else ""
        outcome = one(way, arguments.seed + number, keep)
        reproduced += outcome.reproduced()
        decisions = "differ" if outcome.replayed else "equal"
        winners = "differ" if outcome.played else "same"
        who = ", ".join(f"{winner} from {primary}" for primary, winner in outcome.winners.items()) or "-"
        print(f"{way:{width}}  {decisions:9}  {winners:7}  {time.monotonic() - began:3.0f}  {who}", flush=True)
        for problem in filter(None, (outcome.replayed, outcome.played, "" if outcome.reproduced() else outcome.compared)):
            print("    " + "\n    ".join(problem.splitlines()[-12:]), flush=True)
    print(f"{reproduced}/{len(chosen)} reproduced")
    return 0 if reproduced == len(chosen) > 0 else 1


if __name__ == "__main__":
    sys.exit(main())
