"""A supervisor for `ci/durability --control` that starts a server again and again, and kills it in each load of its files.

The supervisor holds a lease (fcntl F_SETLEASE) on each data file, so the server's open() waits, however small the file is. Meanwhile
norn answers on the cluster bus as in any long load. Valkey does not, so it shows what the shard does with that node simply down.
"""

import contextlib
import fcntl
import itertools
import os
import pathlib
import signal
import threading
from typing import Iterator, Sequence

from durability_hosts import Host

LOAD_S = 1.5


@contextlib.contextmanager
def blocked_data_files(directory: str) -> Iterator[None]:
    """Other processes cannot open the snapshots and logs in that directory. Requires: there is one, and no process has it open."""
    paths = [path for path in pathlib.Path(directory).rglob("*") if path.suffix in (".rdb", ".aof")]
    if not paths:
        raise FileNotFoundError(f"no data file in {directory}")
    with contextlib.ExitStack() as stack:
        for path in paths:
            descriptor = os.open(path, os.O_RDONLY)
            stack.callback(os.close, descriptor)
            fcntl.fcntl(descriptor, fcntl.F_SETSIG, signal.SIGURG)  # the default, SIGIO, would end this process
            fcntl.fcntl(descriptor, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        yield


class CrashLoop(threading.Thread):
    """Takes a node that is down. `pauses_s`: the times from a death to the next start, in turn."""

    def __init__(self, node: Host, pauses_s: Sequence[float]) -> None:
        super().__init__(daemon=True)
        self._node, self._pauses_s, self._halt = node, pauses_s, threading.Event()
        self._completed = False

    def run(self) -> None:
        for pause_s in itertools.cycle(self._pauses_s):
            with blocked_data_files(self._node.disk):
                self._node.start_if_down()
                self._halt.wait(LOAD_S)
                exited = self._node.process.poll() is not None
                self._node.kill()
            if exited or self._halt.wait(pause_s):
                self._completed = not exited
                return

    def end(self) -> None:
        """Leaves the node down. Exits if the loop has not lasted until now."""
        self._halt.set()
        self.join()
        if not self._completed:
            raise SystemExit(f"the crash loop of {self._node.name} has ended early")
