"""Programs that Debian 12 lacks, from conda-forge. Nothing that users need depends on them: without micromamba their tests are skipped."""

import fcntl
import hashlib
import os
import shutil
import subprocess
from collections.abc import Sequence

_INSTALL_S = 900


class Unavailable(Exception):
    """Says why the programs cannot be had. That is no failure of norn."""


def cache() -> str:
    """Outside the tree, so that all clones share it."""
    return os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "norn", "conda-forge")


def programs(packages: Sequence[str]) -> str:
    """Returns the folder with the programs of `packages`, each NAME=VERSION. Installs them at the first call. Raises Unavailable."""
    name = packages[0].partition("=")[0] + "-" + hashlib.sha256(" ".join(sorted(packages)).encode()).hexdigest()[:12]
    prefix = os.path.join(cache(), name)
    complete = os.path.join(prefix, ".complete")
    if not os.path.exists(complete):
        micromamba = shutil.which("micromamba")
        if micromamba is None:
            raise Unavailable(f"micromamba is not there to install {' '.join(packages)}")
        os.makedirs(cache(), exist_ok=True)
        with open(prefix + ".lock", "w", encoding="ascii") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not os.path.exists(complete):
                _install(micromamba, prefix, packages)
                with open(complete, "w", encoding="ascii"):
                    pass
    return os.path.join(prefix, "bin")


def _install(micromamba: str, prefix: str, packages: Sequence[str]) -> None:
    shutil.rmtree(prefix, ignore_errors=True)  # what an interrupted run has left
    try:
        done = subprocess.run([micromamba, "create", "--yes", "--quiet", "--prefix", prefix, "--override-channels", "--channel", "conda-forge",
                               *packages], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=_INSTALL_S)
    except subprocess.TimeoutExpired:
        raise Unavailable(f"micromamba did not install {' '.join(packages)} within {_INSTALL_S} s") from None
    if done.returncode != 0:
        said = " ".join((done.stderr or done.stdout).split())[-300:]
        raise Unavailable(f"micromamba cannot install {' '.join(packages)}: {said}")
