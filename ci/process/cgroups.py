"""Memory cgroups below this process's own, in cgroup v1 and v2."""

import os
import re

from harness import NORN, FolderCase, Server, wait_for


class Unavailable(Exception):
    """This process may not make a memory cgroup."""


class MemoryGroup:
    """A group with a memory limit and, where the kernel can say so, no swap."""

    def __init__(self, name: str, limit_bytes: int) -> None:
        with open("/proc/self/cgroup", encoding="ascii") as file:
            own = {line.split(":", 2)[1]: line.strip().split(":", 2)[2] for line in file}
        self.v1 = "memory" in own
        parent = f"/sys/fs/cgroup/memory{own['memory']}" if self.v1 else f"/sys/fs/cgroup{own.get('', '')}"
        self.path = os.path.join(parent, f"norn-test-{os.getpid()}-{name}")
        try:
            os.mkdir(self.path)
            self.resize(limit_bytes)
            swap = "memory.swappiness" if self.v1 else "memory.swap.max"
            if os.path.exists(os.path.join(self.path, swap)):
                self._write(swap, 0)
        except OSError as why:
            if os.path.isdir(self.path):
                os.rmdir(self.path)
            raise Unavailable(f"cannot make a memory cgroup: {why}") from None

    def _write(self, name: str, value: int) -> None:
        # Without O_CREAT: a directory that is no cgroup must not pass for one.
        with open(os.open(os.path.join(self.path, name), os.O_WRONLY), "w", encoding="ascii") as file:
            file.write(str(value))

    def resize(self, limit_bytes: int) -> None:
        self._write("memory.limit_in_bytes" if self.v1 else "memory.max", limit_bytes)

    def launcher(self, program: str, directory: str) -> str:
        """Writes a script of the program's name into the directory, which runs it in this group. Returns its path."""
        path = os.path.join(directory, os.path.basename(program))
        with open(path, "w", encoding="utf-8") as file:
            file.write(f"#!/bin/sh\necho $$ > '{self.path}/cgroup.procs' && exec '{program}' \"$@\"\n")
        os.chmod(path, 0o755)
        return path

    def kills(self) -> int:
        """Returns how many of its processes the kernel has killed for memory."""
        with open(os.path.join(self.path, "memory.oom_control" if self.v1 else "memory.events"), encoding="ascii") as file:
            found = re.search(r"^oom_kill (\d+)", file.read(), re.MULTILINE)
        return int(found[1]) if found else 0

    def remove(self) -> None:
        """Requires that its processes have ended."""
        def removed() -> bool:
            try:
                os.rmdir(self.path)
            except OSError:
                return False
            return True
        wait_for(removed, f"{self.path} is removed")


class CgroupCase(FolderCase):
    """Gives each named server a group and a directory, and fails if the kernel kills one."""

    PARENT = "/var/tmp"  # files in memory would count against the limit

    def setUp(self) -> None:
        super().setUp()
        with Server() as probe:
            if probe.info("memory")["mem_allocator"] != "jemalloc":
                # reason: a build with sanitizers has no jemalloc; owner: net/client/memory_watcher.h
                self.skipTest("a sanitizer takes memory of its own")
        self.groups: dict[str, MemoryGroup] = {}

    def tearDown(self) -> None:
        self.assert_no_kills()

    def assert_no_kills(self) -> None:
        self.assertEqual({name: group.kills() for name, group in self.groups.items()}, dict.fromkeys(self.groups, 0))

    def launcher(self, name: str, limit_bytes: int) -> str:
        """Returns a program that runs norn in the group. The first call with a name makes the group and self.path(name)."""
        if name not in self.groups:
            try:
                self.groups[name] = MemoryGroup(name, limit_bytes)
            except Unavailable as why:
                # reason: it needs the right to make cgroups; owner: net/client/memory_watcher.h
                self.skipTest(str(why))
            self.addCleanup(self.groups[name].remove)
            os.makedirs(self.path(name))
        return self.groups[name].launcher(NORN, self.path(name))
