"""What tests of norn beside a real server of another kind share. NORN_PEER names that server (default: redis-server); `ci/peers` runs
them with several."""

import os
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Iterable, Optional

import holdings
from cluster import ClusterCase
from harness import Server, wait_for
from replication import ReplicationCase, linked, offset

PEER = os.environ.get("NORN_PEER", "redis-server")
# The servers of conda-forge, where ci/test --full has them (ci/stages/peer_versions.py).
VALKEY_9, REDIS_8 = os.environ.get("NORN_VALKEY_9", ""), os.environ.get("NORN_REDIS_8", "")
COUNT = 3000


def version(server: Server) -> tuple[str, tuple[int, ...]]:
    """(name, numbers): what it is, beyond what it says to be compatible with."""
    info = server.info("server")
    text = info.get("valkey_version") or info["redis_version"]
    return "valkey" if "valkey_version" in info else "redis", tuple(map(int, text.split(".")[:2]))


class PeerCase(ClusterCase, ReplicationCase):
    """Starts servers of both kinds, and fills them with what both know."""

    def start(self, flags: Optional[dict[str, str]] = None, folder: Optional[str] = None, **how: Any) -> Server:
        """Before 7.0 there is no option for DEBUG."""
        server = Server(flags or {}, folder=folder or self.folder, **how)
        self.addCleanup(self.ends_well, server)
        return server

    def ends_well(self, server: Server) -> None:
        """Nor did it refuse a command of its primary. Functions, which Redis 6 lacks, it may."""
        super().ends_well(server)
        refused = [line for line in server.log().splitlines() if "sending an error to its" in line and "FUNCTION" not in line]
        self.assertEqual(refused, [])

    def other(self, flags: Optional[dict[str, str]] = None, **how: Any) -> Server:
        """The other kind, whose version is known from then on."""
        server = self.serve(flags, PEER, **how)
        self.learn(server)
        return server

    def learn(self, server: Server) -> None:
        """What the other kind is."""
        self.kind, self.version = version(server)
        # Whether it knows fields of hashes with deadlines, and what norn says of them: Redis 7.4 lacks HSETEX.
        self.timed = self.version >= ((9, 0) if self.kind == "valkey" else (8, 0))

    def written(self) -> dict[str, str]:
        """The option by which norn writes what the other server reads."""
        newest = "12" if self.kind == "redis" and self.version >= (7, 4) else "11"
        return {"rdb-write-version": "9" if self.version < (7, 0) else "10" if self.version < (7, 2) else newest}

    def slack_ms(self) -> int:
        """How far off expiries may seem that it tells."""
        return holdings.SLACK_MS if self.version < (7, 0) else 0

    def fill(self, server: Server, seed: int = 1, timed: bool = True) -> None:
        """Data of every type that the server knows; `timed`: fields with deadlines too."""
        # Before 7.0 an entry that is gone stays pending when it is claimed; norn and later ones let it go.
        claims = () if version(server)[1] >= (7, 0) else ("XCLAIM", "XAUTOCLAIM")
        drawn = [words for words in holdings.drawn(seed, COUNT) if words[0] not in claims]
        parts: list[Iterable[Iterable[Any]]] = [drawn, holdings.CHOSEN, holdings.TIMED_FIELDS]
        with server.wire(60) as wire:
            for commands in parts:
                holdings.send(wire, [words for words in commands if timed or not holdings.timed(words)])
            wait_for(lambda: not wire.run("EXISTS", "soon gone") and not wire.run("HGET", "timed", "gone"), "short lives end")

    def caught_up(self, primary: Server, replica: Server) -> None:
        """The replica has all that the primary has."""
        wait_for(lambda: linked(replica) and offset(replica) == offset(primary), "equal offsets")
        holdings.assert_same(primary, replica)

    def follow_under_load(self, primary: Server, replica: Server, port: int, timed: bool = True) -> None:
        """Attaches the replica while the primary is written to."""
        with ThreadPoolExecutor(1) as pool:
            writes = pool.submit(self.fill, primary, 2, timed)
            self.attach(replica, port)
            writes.result()
        self.caught_up(primary, replica)
