#!/usr/bin/python3
"""The part arm64 of ci/nightly: norn is cross-compiled with the preset arm64, and runs under qemu-user.

As a command, this prepares that preset. It needs GCC 16 as aarch64-linux-gnu-g++, installs qemu, and unpacks Debian's arm64 libraries into
build/arm64/sysroot. apt fetches these with lists and a status of its own, so the machine gets no second architecture.
"""

import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from typing import TextIO

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import determinism
import tree

BUILD = os.path.join(tree.ROOT, "build", "arm64")
SYSROOT = os.path.join(BUILD, "sysroot")
COMPILER = "aarch64-linux-gnu-g++"
EMULATOR = ("qemu-aarch64", "-L", SYSROOT)
# 20 seeds. No workload has `typed` or `script`, which draw any command: INCRBYFLOAT adds in long double, which is wider on arm64.
SEEDS = {"scenarios/smoke.toml": 10, "scenarios/cluster/primary_and_replica.toml": 5, "scenarios/sync/sync_restarts.toml": 5}


def has_cross_compiler() -> bool:
    return bool(shutil.which(COMPILER)) and int(subprocess.check_output([COMPILER, "-dumpversion"]).split(b".")[0]) >= 16


def libraries(package_list: str) -> list[str]:
    """The packages of ci/packages.txt that the programs and the unit tests are compiled with."""
    sections = "".join(re.findall(r"^\[(?:run|test)\][^[]*", package_list, re.M))
    return re.findall(r"^(\S+-dev) ", sections, re.M)


def _download(packages: Sequence[str], folder: str) -> list[str]:
    """Returns the files of these arm64 packages, and of all that they depend on."""
    for name in ("lists/partial", "archives/partial"):
        os.makedirs(os.path.join(folder, name))
    with open(os.path.join(folder, "apt.conf"), "w", encoding="utf-8") as config:
        config.write(f'#clear APT::Architectures;\nAPT::Architecture "arm64";\nAPT::Architectures {{ "arm64"; }};\nDir::State "{folder}";\n'
                     f'Dir::State::status "/dev/null";\nDir::Cache "{folder}";\nAcquire::Languages "none";\n'
                     "#clear APT::Update::Post-Invoke;\n#clear APT::Update::Post-Invoke-Success;\n")  # they change the machine's own files
    apt = ["apt-get", "--config-file", config.name, "-qq"]
    subprocess.run([*apt, "update"], check=False)  # a source that is not Debian's may have nothing for arm64
    subprocess.run([*apt, "install", "--download-only", "--no-install-recommends", *packages], check=True)
    return sorted(glob.glob(os.path.join(folder, "archives", "*.deb")))


def make_links_relative(root: str) -> None:
    """An absolute link would lead to this machine's own files."""
    for parent, folders, files in os.walk(root):
        for path in (os.path.join(parent, name) for name in folders + files):
            if os.path.islink(path) and os.path.isabs(target := os.readlink(path)):
                os.remove(path)
                os.symlink(os.path.relpath(root + target, parent), path)


def make_sysroot() -> None:
    """Does nothing if the sysroot was made from the same list of packages."""
    packages = libraries(tree.read(tree.ROOT, "ci/packages.txt"))
    if os.path.exists(os.path.join(SYSROOT, "packages")) and tree.read(SYSROOT, "packages").split() == packages:
        return
    shutil.rmtree(SYSROOT, ignore_errors=True)
    os.makedirs(SYSROOT)
    with tempfile.TemporaryDirectory(prefix="norn-arm64-") as folder:
        os.chmod(folder, 0o755)  # apt downloads as the user _apt
        for package in _download(packages, folder):
            subprocess.run(["dpkg-deb", "--extract", package, SYSROOT], check=True)
    make_links_relative(SYSROOT)
    with open(os.path.join(SYSROOT, "packages"), "w", encoding="utf-8") as stamp:
        stamp.write("\n".join(packages) + "\n")


def server_problems(log: TextIO) -> list[str]:
    import server_smoke  # needs python3-redis, which `ci/nightly --help` does not install
    with tempfile.TemporaryDirectory(prefix="norn-arm64-") as folder:
        return server_smoke.problems([*EMULATOR, os.path.join(BUILD, "norn-server"), "--dir", folder], log)


def seed_problems(log: TextIO, x86: Sequence[str] = ("build/release/norn-sim",),
                  arm64: Sequence[str] = (*EMULATOR, os.path.join(BUILD, "norn-sim"))) -> list[str]:
    """Each seed must pass in both simulators, with the same hash and counts."""
    problems = []
    for scenario, count in SEEDS.items():
        played = []
        for name, simulator in (("x86", x86), ("arm64", arm64)):
            # With --seeds, norn-sim executes itself, which under qemu needs an entry in the kernel's binfmt_misc.
            runs = [subprocess.run([*simulator, "run", scenario, "--seed", str(seed)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, text=True, check=False) for seed in range(1, count + 1)]
            output = "".join(run.stdout for run in runs)
            status = next((run.returncode for run in runs if run.returncode != 0), 0)
            log.write(f"-- {scenario}, {name}\n{output}\n")
            played.append(determinism.runs(output))
            if status != 0 or len(played[-1]) != count:
                problems.append(f"{scenario}: {len(played[-1])} of {count} runs on {name}, exit status {status}")
        if (seed := determinism.first_difference(*played)) is not None:
            problems.append(f"{scenario}: seed {seed} differs:\n  x86:   {played[0].get(seed)}\n  arm64: {played[1].get(seed)}")
    return problems


if __name__ == "__main__":
    if sys.argv[1:]:
        sys.exit(__doc__)
    if not has_cross_compiler():
        sys.exit(f"arm64: {COMPILER} is missing, or older than GCC 16")
    subprocess.run([os.path.join(tree.ROOT, "ci", "install"), "arm64"], check=True)
    make_sysroot()
    print(f"arm64: the libraries are in {SYSROOT}")
