"""What ci/nightly plays next, beside whatever else the machine does: seeds that no other machine or day has played, first the stories
that run what changed since the last release, and what came of it in one line each."""

import dataclasses
import datetime
import hashlib
import json
import os
import re
import socket
import subprocess
import time
import uuid

import reached
import release_engines

RANGE = 1 << 20  # seeds of one range; the bits above them name it
BUSY = 0.25  # of all cores, used by others
BUSY_SAMPLE_S = 2.0


def machine() -> str:
    """Differs between machines, and between containers of one image."""
    try:
        with open("/etc/machine-id", encoding="ascii") as handle:
            known = handle.read().strip()
    except OSError:
        known = ""
    return f"{known} {socket.gethostname()} {uuid.getnode()}"


def first_seed(date: str, where: str, commit: str) -> int:
    """The begin of one of 2^42 ranges."""
    digest = hashlib.sha256(f"{date}\0{where}\0{commit}".encode()).digest()
    return (int.from_bytes(digest[:8], "big") >> 22) * RANGE + 1


@dataclasses.dataclass
class Played:
    """A line of the file that says what was played: when it began, the commit, the first seed."""
    began: str
    commit: str
    first: int

    def seeds(self, half: int) -> str:
        """The lower half (0) or the upper one (1): two campaigns share a range."""
        first = self.first + half * RANGE // 2
        return f"{first}..{first + RANGE // 2 - 1}"


def range_of(path: str, commit: str, fresh: bool, now: str = "") -> Played:
    """The last range of the file, where it is this commit's: the campaign goes on in it. Else a new one, which is written down."""
    if not fresh and os.path.exists(path):
        with open(path, encoding="utf-8") as handle:
            lines = [line.split() for line in handle if line.strip()]
        if lines and lines[-1][1] == commit:
            return Played(lines[-1][0], commit, int(lines[-1][2]))
    now = now or datetime.datetime.now().isoformat(timespec="seconds")
    played = Played(now, commit, first_seed(now, machine(), commit))
    with open(path, "a", encoding="utf-8") as handle:
        handle.write(f"{played.began} {played.commit} {played.first}\n")
    return played


def changed_lines(root: str) -> dict[str, int]:
    """Lines of each file that the last release does not have; empty where its commit is not here."""
    release = list(release_engines.releases(root).values())[-1]
    diff = subprocess.run(["git", "-C", root, "diff", "--numstat", "--no-renames", release, "--", *reached.FOLDERS], capture_output=True,
                          text=True, check=False).stdout
    return {path: int(added) for added, path in re.findall(r"^(\d+)\t\d+\t(\S+\.cc)$", diff, re.M)}


def weights(table: reached.Table, changed: dict[str, int]) -> dict[str, float]:
    """How many changed lines each story passes, if they lie evenly in their files."""
    return {story: sum(count * min(changed.get(file, 0) / max(table.lines.get(file, 1), 1), 1.0) for file, count in counts.items())
            for story, counts in table.stories.items()}


def nearest(stories: list[str], weight: dict[str, float]) -> list[str]:
    """The heaviest quarter of them, in the order of `stories`; none where nothing changed."""
    heavy = sorted((story for story in stories if weight.get(story, 0) > 0), key=lambda story: (-weight[story], story))
    chosen = heavy[:-(-len(stories) // 4)]
    return [story for story in stories if story in chosen]


def times(text: str) -> tuple[int, int]:
    """Of /proc/stat: what ran without being nice, and all; in ticks."""
    user, nice, system, *rest = map(int, text.split("\n", 1)[0].split()[1:8])
    return user + system, user + nice + system + sum(rest)


def is_busy(sample_s: float = BUSY_SAMPLE_S) -> bool:
    """Whether others use the machine. What the night itself runs is nice, and does not count."""
    samples = []
    for wait_s in (sample_s, 0.0):
        with open("/proc/stat", encoding="ascii") as handle:
            samples.append(times(handle.read()))
        time.sleep(wait_s)
    (used, whole), (used_later, whole_later) = samples
    return used_later - used > BUSY * max(whole_later - whole, 1)


def found_by_campaign(result: str) -> list[str]:
    """A line for each group of failures, with the command that plays its first run again."""
    if not os.path.exists(result):
        return []
    with open(result, encoding="utf-8") as handle:
        groups = json.load(handle)["groups"]
    return [f"{group['check']}, {group['count']} seeds, {group['cause']}: {group['runs'][0]['command']}" for group in groups if group["runs"]]


def found_by_programs(program: str, env: str, output: str) -> list[str]:
    """A line for each test of a unit test program that failed."""
    names = dict.fromkeys(re.findall(r"^\[  FAILED  \] ([^\s,]+\.[^\s,]+)", output, re.M))
    return [f"{name}: {env} {program} --gtest_filter={name}" for name in names]
