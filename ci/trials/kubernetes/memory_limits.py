"""The memory limits of containers, as cgroups below that of this process."""

import contextlib
import glob
import os
import re
import time
from collections.abc import Iterator

_UNITS = {"": 1, "k": 10**3, "M": 10**6, "G": 10**9, "Ki": 1 << 10, "Mi": 1 << 20, "Gi": 1 << 30}
_EXIT_S = 10  # for killed processes to leave their groups


def _write(path: str, text: str) -> None:
    # Without O_CREAT: a directory that is no cgroup must not pass for one.
    with open(os.open(path, os.O_WRONLY), "w", encoding="ascii") as file:
        file.write(text)


def _remove(parent: str) -> None:
    end = time.monotonic() + _EXIT_S
    while os.path.isdir(parent) and time.monotonic() < end:
        for group in [*glob.glob(f"{parent}/*/"), parent]:
            with contextlib.suppress(OSError):
                os.rmdir(group)
        time.sleep(0.05)


class MemoryGroup:
    """The cgroup of one run of a container. It has no swap."""

    def __init__(self, parent: str, name: str, quantity: str) -> None:
        number = quantity.rstrip("kKMGi")
        limit = str(int(number) * _UNITS[quantity[len(number):]])
        self._path = os.path.join(parent, name)
        self.processes = os.path.join(self._path, "cgroup.procs")  # a process joins by writing 0 to it
        os.mkdir(self._path)
        self._is_v1 = os.path.exists(f"{self._path}/memory.limit_in_bytes")
        _write(f"{self._path}/{'memory.limit_in_bytes' if self._is_v1 else 'memory.max'}", limit)
        swap, value = ("memory.memsw.limit_in_bytes", limit) if self._is_v1 else ("memory.swap.max", "0")
        if os.path.exists(f"{self._path}/{swap}"):
            _write(f"{self._path}/{swap}", value)

    def show_at(self, root: str) -> tuple[str, str]:
        """Returns the directory to mount, and where in a container: there it looks like the root of the hierarchy."""
        target = "/sys/fs/cgroup/memory" if self._is_v1 else "/sys/fs/cgroup"
        os.makedirs(root + target, exist_ok=True)
        return self._path, target

    def has_killed(self) -> bool:
        with open(f"{self._path}/{'memory.oom_control' if self._is_v1 else 'memory.events'}", encoding="ascii") as events:
            return re.search(r"^oom_kill [1-9]", events.read(), re.M) is not None


@contextlib.contextmanager
def parent_group() -> Iterator[str]:
    """Yields the directory of a new cgroup for the groups of all containers, and removes them all. Empty: this machine grants none."""
    with open("/proc/self/cgroup", encoding="ascii") as lines:
        own = dict(line.strip().split(":", 2)[1:] for line in lines)
    path = (f"/sys/fs/cgroup/memory{own['memory']}" if "memory" in own else f"/sys/fs/cgroup{own.get('', '')}") + f"/norn-pods-{os.getpid()}"
    try:
        os.mkdir(path)
        if "memory" not in own:
            _write(f"{path}/cgroup.subtree_control", "+memory")
        usable = True
    except OSError:
        usable = False
    try:
        yield path if usable else ""
    finally:
        _remove(path)
