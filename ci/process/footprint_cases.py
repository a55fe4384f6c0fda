"""Plays one form in one context on one kind of node, and checks the node's memory and its answer. footprint.md lists the checks."""

import contextlib
import dataclasses
import functools
import socket
import time
from collections.abc import Callable, Iterator

from footprint_forms import FIXTURE_BATCH, Fixture, Form, with_key_suffix
from footprint_node import BALLAST_BYTES, MAXMEMORY_BYTES, Hang, Node, Reply, exchange
from harness import HOST, Server
from memory_loads import MB
from wire import WireError

CONTEXTS = ("alone", "multi", "script", "cold", "snapshot", "replica", "aof", "stalled")
CONTEXT_FLAGS = {"cold": {"tier-dir": ".", "tier-size": "512mb"}, "aof": {"appendonly": "yes"}}
SLACK_BYTES = 2 * MB
LASTING_FACTOR = 1.25
SCRIPT_EVICTION_SHARE = 0.4
HALVINGS_MAX = 5
NUMBER_SCALE = 4  # a large number costs the client nothing, so a full node first gets a larger one
COLD_SCALE, COLD_COPIES, COLD_COPIES_ROOMY = 1 / 50, 200, 50
CROWD = 200
PATIENCE_S = 60
CALL_ARGUMENTS = "EVAL return%_redis.call(unpack(ARGV)) 0 "


@dataclasses.dataclass(frozen=True)
class Case:
    form: Form
    command: str
    is_read: bool
    context: str
    node: str

    @property
    def name(self) -> str:
        return f"{self.command}/{self.form.axis}"

    @property
    def copies(self) -> int:
        """Returns how many small copies of the fixture take its place, since a large value never becomes cold."""
        if self.context != "cold" or "movable" not in self.form.fixture.marks:
            return 0
        return COLD_COPIES_ROOMY if self.node == "roomy" else COLD_COPIES

    def scales(self) -> list[float]:
        """Returns the sizes to try. A full node gets half the size after each refusal: the largest size that it accepts is the riskiest."""
        if self.node == "roomy" or self.form.reader or (self.form.axis == "elements" and not self.copies):
            return [1]
        return [NUMBER_SCALE] * (self.form.axis == "number") + [1 / 2 ** halvings for halvings in range(HALVINGS_MAX + 1)]

    def request(self, scale: float, dump: bytes, other_port: int) -> bytes:
        commands = [text.replace("%P", str(other_port)) for text in self.form.commands]
        if self.copies:
            commands = [text for copy in range(int(self.copies * scale)) for text in with_key_suffix(commands, copy)]
            scale = COLD_SCALE
        if self.copies or self.context == "multi":
            commands = ["MULTI", *commands, "EXEC"]
        if self.context == "script":
            commands = [CALL_ARGUMENTS + text for text in commands]
        return self.form.encoder(scale, dump).request(commands)


class Failure(Exception):
    """A check has failed."""

    def __init__(self, check: str, detail: str) -> None:
        super().__init__(detail)
        self.check = check


@dataclasses.dataclass
class State:
    """What a refusal must leave as it is."""
    changes: int
    keys: int
    evicted: int
    key_bytes: list[int | None]


@functools.lru_cache(maxsize=1)
def _fixture_request(fixture: Fixture, copies: int) -> bytes:
    if not copies:
        return fixture.encoder(1).request(fixture.commands, FIXTURE_BATCH)
    return b"".join(fixture.encoder(COLD_SCALE).request(with_key_suffix(fixture.commands, copy), FIXTURE_BATCH) for copy in range(copies))


def _becomes_true(condition: Callable[[], object], limit_s: float = PATIENCE_S) -> bool:
    deadline, pause_s = time.monotonic() + limit_s, 0.002
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(pause_s)
        pause_s = min(2 * pause_s, 0.25)
    return True


def _require(condition: Callable[[], object], check: str, detail: str) -> None:
    if not _becomes_true(condition):
        raise Failure(check, detail)


def _mib(size_bytes: float) -> str:
    return f"{size_bytes / MB:.1f} MiB"


def _key_counts(info: dict[str, str]) -> dict[str, int]:
    return {name: int(text.split(",")[0].removeprefix("keys=")) for name, text in info.items() if text.startswith("keys=")}


def _contents(node: Node) -> list[object]:
    """Returns the number of keys and the digests of those that forms name. A digest of the ballast would take long."""
    return [node.ask("DBSIZE"), node.ask("DEBUG", "DIGEST-VALUE", "k", "j", "d")]


def _require_same(original: list[object], copy: list[object], check: str) -> None:
    if original != copy:
        raise Failure(check, f"the copy holds {copy} instead of {original}")


def _setting_of(case: Case) -> tuple[str, str, str]:
    """Cases with the same setting can share a server."""
    return case.node, case.context, case.form.fixture.name


class Player:
    """Keeps its servers and their fixture from one case to the next, as long as the cases leave them unchanged."""

    def __init__(self) -> None:
        self.trace: list[str] = []  # what the last case did
        self._peak_failures: list[Failure] = []
        self._settle_s = 0.0
        self._nodes: list[Node] = []  # the primary, and its replica if it has one
        self._setting: tuple[str, str, str] | None = None
        self._fixture: Fixture | None = None
        self._dump = b""
        self._step = ""

    def close(self) -> None:
        while self._nodes:
            self._nodes.pop().remove()
        self._setting = self._fixture = None

    def play(self, case: Case, settle_s: float) -> list[Failure]:
        """Returns the checks that fail. Each but `peak` ends the case, and a kill takes precedence over its consequences.

        `settle_s` is how long the node may take to return the memory that it has freed.
        """
        self.trace, self._peak_failures, self._settle_s, failure = [], [], settle_s, None
        try:
            for scale in case.scales():
                reply = self._play_at(case, scale)
                if not (reply.is_refusal or reply.is_closed):
                    break
        except Failure as failed:
            failure = failed
        except (Hang, OSError, WireError) as error:
            _becomes_true(lambda: any(node.kill_reason() for node in self._nodes), 2)
            failure = Failure("hang", repr(error))
        for role, node in zip(("the node", "the replica"), self._nodes):
            if reason := node.kill_reason():
                failure = Failure("kill", f"{role}: {reason}")
        if failure or case.form.reader or {"fresh", "held"} & set(case.form.marks):
            self.close()
        return [Failure(each.check, f"{self._step}: {each}") for each in (*self._peak_failures, failure) if each]

    def _start(self, case: Case) -> None:
        self.close()
        self._setting = _setting_of(case)
        self._nodes.append(Node("primary", case.node, CONTEXT_FLAGS.get(case.context, {})))
        self._nodes[0].start()
        if case.context == "replica":
            self._nodes.append(Node("replica", case.node, {}))
            self._nodes[1].start()
            self._nodes[1].ask("REPLICAOF", HOST, self._nodes[0].port)
            self._await_replica()

    def _await_replica(self) -> None:
        def follows() -> bool:
            primary, replica = (node.info("replication", "keyspace") for node in self._nodes)
            return (replica["master_link_status"] == "up" and "state=online" in primary.get("slave0", "")
                    and primary["master_repl_offset"] == replica["master_repl_offset"] and _key_counts(primary) == _key_counts(replica))
        if len(self._nodes) > 1:
            _require(follows, "replica", "the replica does not follow")

    def _prepare(self, case: Case) -> None:
        node, fixture = self._nodes[0], case.form.fixture
        if self._fixture != fixture or ("%D" in case.form.text and not self._dump):
            has_long_request = "%L" in fixture.text or "((" in fixture.text
            node.clear(keeps_ballast=not has_long_request and case.context != "cold")
            reply = node.send(_fixture_request(fixture, case.copies))
            if reply.is_refusal:  # the node may still hold the memory of the last case
                self._start(case)
                node = self._nodes[0]
                reply = node.send(_fixture_request(fixture, case.copies))
            if reply.error or reply.is_closed:
                raise Failure("refused" if reply.is_refusal else "form", str(reply))
            self._fixture, self._dump = fixture, node.ask("DUMP", "k") if "%D" in case.form.text else b""
        if case.context == "cold":
            node.ask("CONFIG", "SET", "debug-tier-interval", 10)
            _require(lambda: node.number("memory", "tier_movable_bytes") < MB, "form", "the values do not become cold")
            node.ask("CONFIG", "SET", "debug-tier-interval", -1)
        node.fill()
        self._await_replica()
        if "early" not in case.form.marks:  # memory that is freed during a request would lower the growth that the node reports
            _require(node.has_released_clients, "hang", "the node keeps the memory of closed connections")

    def _state(self, case: Case) -> State:
        node = self._nodes[0]
        info = node.info("persistence", "stats", "keyspace")
        key_bytes = [] if case.context == "cold" else [node.ask("MEMORY", "USAGE", key) for key in "kjd"]
        return State(int(info["rdb_changes_since_last_save"]), _key_counts(info).get("db0", 0), int(info["evicted_keys"]), key_bytes)

    @contextlib.contextmanager
    def _stalled_readers(self, form: Form) -> Iterator[None]:
        with contextlib.ExitStack() as stack:
            for _ in range(CROWD if "crowd" in form.marks else 1):
                reader = stack.enter_context(self._nodes[0].connect())
                reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
                with contextlib.suppress(ConnectionError):  # the node may disconnect a reader at any time
                    reader.sendall(form.encoder(1).request(form.reader))
                    reader.recv(1, socket.MSG_PEEK)
            yield

    @contextlib.contextmanager
    def _slow_snapshot(self) -> Iterator[Callable[[], object]]:
        """Begins a full sync that nobody reads. Yields a function that ends it, for a command that waits for the snapshot."""
        node = self._nodes[0]
        with node.connect() as reader:
            reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
            reader.sendall(b"REPLCONF capa eof version 9.1.0\r\nREPLCONF rdb-only 1\r\nSYNC\r\n")
            while (byte := reader.recv(1)) != b"$":
                if not byte:
                    raise Failure("replica", "the full sync does not begin")
            sent_bytes = -1
            while sent_bytes != (sent_bytes := node.number("stats", "total_net_repl_output_bytes")):
                time.sleep(0.02)  # the snapshot fills its buffers
            yield reader.close
        _require(lambda: not node.number("replication", "connected_slaves"), "hang", "the snapshot does not end")

    def _play_at(self, case: Case, scale: float) -> Reply:
        form, self._step = case.form, "while the fixture was built"
        if self._setting != _setting_of(case) or form.reader:
            self._start(case)
        with contextlib.ExitStack() as stack:
            if "early" in form.marks:
                stack.enter_context(self._stalled_readers(form))
            self._prepare(case)
            node = self._nodes[0]
            other_port = stack.enter_context(Server({"save": ""}, threads=1)).port if "%P" in form.text else 0
            request, client = case.request(scale, self._dump, other_port), stack.enter_context(node.connect())
            self._step = f"at size {scale:g}"
            on_wait = stack.enter_context(self._slow_snapshot()) if case.context == "snapshot" else lambda: None
            for each in self._nodes:
                if reason := each.kill_reason():  # without a cgroup, the reset would erase it
                    raise Failure("kill", reason)
                each.reset_peaks()
            before, state = [_Memory(each) for each in self._nodes], self._state(case)
            if form.reader and "early" not in form.marks:
                stack.enter_context(self._stalled_readers(form))
            reply = exchange(client, request, on_wait)
            self.trace.append(f"size {scale:g}: {reply}; peak {_mib(before[0].peak_growth_bytes())}")
            after = self._state(case)
            is_changed = after != state
            if is_changed or case.copies:
                self._fixture = None
            self._await_replica()
            self._check_reply(case, reply)
            if case.node == "roomy":
                self._peak_failures += _peak_failures(before)
            else:
                self._check_refusal(case, reply, state, after)
            if is_changed and case.node != "roomy" and case.context == "replica":
                _require_same(_contents(node), _contents(self._nodes[1]), "replica")
            if case.node == "roomy" and case.context == "alone":
                if "held" not in form.marks:
                    client.close()
                self._check_lasting(before[0])
        if is_changed and case.node != "roomy" and case.context in ("snapshot", "aof"):
            self._check_restart(case)
        return reply

    @staticmethod
    def _check_reply(case: Case, reply: Reply) -> None:
        if reply.is_refusal or reply.is_closed:
            if case.node == "roomy":
                raise Failure("refused", str(reply))
        elif bool(reply.error) != ("fails" in case.form.marks):
            raise Failure("form", str(reply))

    @staticmethod
    def _check_refusal(case: Case, reply: Reply, before: State, after: State) -> None:
        commands = case.form.commands
        is_atomic = commands[0] == "MULTI" or (len(commands) == 1 and not commands[0].startswith("each "))
        evicted_bytes = (after.evicted - before.evicted) * BALLAST_BYTES
        is_changed = (before.changes, before.keys, before.key_bytes) != (after.changes, after.keys, after.key_bytes)
        if not is_atomic or not (reply.is_refusal or case.is_read or (reply.is_closed and not is_changed)):
            return
        is_script = case.context == "script" or any(text.startswith(("EVAL", "FCALL", "each EVAL")) for text in commands)
        if is_script and is_changed:
            if evicted_bytes > SCRIPT_EVICTION_SHARE * MAXMEMORY_BYTES:
                raise Failure("evicted", f"a script that has written evicted {_mib(evicted_bytes)}: {reply}")
        elif evicted_bytes:
            raise Failure("evicted", f"{_mib(evicted_bytes)}: {reply}")
        elif is_changed and reply.is_refusal:
            raise Failure("changed", f"{before} became {after}: {reply}")

    def _check_lasting(self, before: "_Memory") -> None:
        def is_within_bound() -> bool:
            resident_bytes, used_bytes = before.lasting_growth_bytes()
            return resident_bytes <= LASTING_FACTOR * max(used_bytes, 0) + before.untouched_bytes + SLACK_BYTES
        if not _becomes_true(is_within_bound, self._settle_s):
            resident_bytes, used_bytes = before.lasting_growth_bytes()
            raise Failure("lasting", f"the process stays {_mib(resident_bytes)} larger, and used_memory {_mib(used_bytes)}")

    def _check_restart(self, case: Case) -> None:
        node, self._step = self._nodes[0], self._step + ", in the restart"
        if case.context == "snapshot" and (reply := node.ask("SAVE")) != "OK":
            raise Failure("restart", f"SAVE: {reply}")
        saved = _contents(node)
        try:
            node.restart()
        except AssertionError as error:
            if not (node.group and node.group.kills()):
                self.close()
            raise Failure("restart", repr(str(error)[-300:])) from None
        _require_same(saved, _contents(node), "restart")
        if case.context == "aof":
            self._setting = None  # a later restart shall not replay this case


class _Memory:
    """The memory of a node before a request. The pages of the program's file do not count."""

    def __init__(self, node: Node) -> None:
        self.node, self._used_bytes, self._status = node, node.number("memory", "used_memory"), node.status_bytes()
        # A new sketch counts in full, but its pages become resident only when they are written.
        self.untouched_bytes = max(self._used_bytes + node.program_bytes - self._status.get("RssAnon", 0), 0)

    def peak_growth_bytes(self) -> int:
        now = self.node.status_bytes() or self._status
        return now["VmHWM"] - self._status["VmRSS"] - max(now["RssFile"] - self._status["RssFile"], 0)

    def lasting_growth_bytes(self) -> tuple[int, int]:
        """Returns the growth of the process, and that of used_memory."""
        self.node.ask("MEMORY", "PURGE")
        used_bytes = self.node.number("memory", "used_memory")
        return self.node.status_bytes()["RssAnon"] - self._status["RssAnon"], used_bytes - self._used_bytes


def _peak_failures(before: list[_Memory]) -> Iterator[Failure]:
    """A replica cannot refuse, so it may also take what its primary has asked for."""
    asked_bytes = 0
    for role, memory in zip(("the node", "the replica"), before):
        peak_bytes = memory.peak_growth_bytes()
        asked_bytes = max(asked_bytes, memory.node.number("memory", "mem_asked_peak"))
        if peak_bytes > asked_bytes + SLACK_BYTES:
            yield Failure("peak", f"{role} grew by {_mib(peak_bytes)}, and asked for {_mib(asked_bytes)}")
