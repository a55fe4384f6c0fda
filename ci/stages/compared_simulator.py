"""One of the two simulators that ci/hashes compares: plays scenario files, and caches their result lines."""

import dataclasses
import glob
import hashlib
import os
import subprocess
import sys
import tempfile

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import determinism
import tree

RUN_LIMIT_S = 900
EXIT_BAD_FILE = 2


@dataclasses.dataclass(frozen=True)
class Result:
    """The runs of one scenario on one simulator. `error` says why there are none, or too few."""
    runs: dict[int, str]
    error: str = ""
    unreadable: bool = False


def digest_of(paths: list[str]) -> str:
    digest = hashlib.sha256()
    for path in paths:
        with open(path, "rb") as file:
            digest.update(hashlib.file_digest(file, "sha256").digest())
    return digest.hexdigest()


class Simulator:
    """A norn-sim binary. With `cache`, a directory, it plays each scenario only once. `plant` names a planted bug to turn on."""

    def __init__(self, path: str, cache: str | None = None, plant: str | None = None) -> None:
        self.path = os.path.abspath(path)
        self.run_command = [self.path, "run", *(["--plant", plant] if plant else [])]
        self.releases = os.path.abspath(os.environ.get("NORN_RELEASES") or "build/releases")
        engines = sorted(glob.glob(os.path.join(self.releases, "*", "norn-engine.so")))
        self.cache = cache and os.path.join(cache, digest_of([self.path, *engines]), plant or "")

    def play(self, scenario: str, seeds: str | None) -> Result:
        """Plays `seeds` (FIRST..LAST), or else the seed that the file names."""
        entry = self.cache and os.path.join(self.cache, f"{digest_of([scenario])}-{seeds or 'own'}")
        if entry and os.path.exists(entry):
            return Result(determinism.runs(tree.read("", entry)))
        command = [*self.run_command, scenario, *(["--seeds", seeds, "--jobs", "1"] if seeds else [])]
        try:
            ran = subprocess.run(command, capture_output=True, text=True, errors="replace", check=False, stdin=subprocess.DEVNULL,
                                 env={**os.environ, "NORN_RELEASES": self.releases}, timeout=RUN_LIMIT_S)
        except subprocess.TimeoutExpired:
            return Result({}, f"no result after {RUN_LIMIT_S} s")
        runs = determinism.runs(ran.stdout)
        # A run that fails a check (exit code 1) has a hash like any other.
        if ran.returncode not in (0, 1) or len(runs) != seed_count(seeds):
            reason = ran.stderr.strip().partition("\n")[0][:300]
            return Result(runs, f"exit code {ran.returncode}: {reason}", unreadable=ran.returncode == EXIT_BAD_FILE)
        if entry:
            write_atomically(entry, ran.stdout)
        return Result(runs)


def seed_count(seeds: str | None) -> int:
    first, last = (seeds or "1..1").split("..")
    return int(last) - int(first) + 1


def write_atomically(path: str, text: str) -> None:
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with tempfile.NamedTemporaryFile("w", dir=os.path.dirname(path), delete=False, encoding="utf-8") as file:
        file.write(text)
    os.replace(file.name, path)
