"""A pytest plugin: the fixture `norn` is a simulated cluster of the test's own, which fails when the test says so.

    @pytest.mark.norn(shards=3, replicas=1)      # optional: the options of `norn-sim serve`
    def test_payment(norn):
        norn.order("on write balance:* drop-reply then kill this")
        pay(norn.client(), "order-1")
        norn.check_writes()

`pytest --norn-sweep` repeats each such test with a fault at each of its commands in turn.

It needs only the standard library, and redis-py for `client()`.
"""

import http.client
import json
import os
import shlex
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Optional

import pytest
from _pytest.runner import runtestprotocol

HOST = "127.0.0.1"
SENTINEL_NAME = "mymaster"
FAULTS = {"drop-reply": "the reply is dropped", "drop-request": "the request is dropped",
          "kill-before": "the primary fails just before", "kill-after": "the primary fails just after"}
RETRIES = 3


class NornError(Exception):
    """The cluster did not start, or refused an order."""


def serve_arguments(options: Mapping[str, Any]) -> list[str]:
    """The marker's keywords as arguments of `norn-sim serve`: `kind` is --as, `options` are --set, `scenario` is the file."""
    arguments = []
    for name, value in options.items():
        flag = "--as" if name == "kind" else "--" + name.replace("_", "-")
        if name == "scenario":
            arguments.append(os.path.abspath(value))
        elif name == "options":
            arguments += [f"--set={option}={('no', 'yes')[text] if isinstance(text, bool) else text}" for option, text in value.items()]
        elif value is True:
            arguments.append(flag)
        elif value is not False and value is not None:
            arguments.append(f"{flag}={value}")
    return arguments


class Norn:
    """One `norn-sim serve`. `ports` are its nodes'; `endpoints` and `sentinels` their second ports, where they have any."""

    host = HOST

    def __init__(self, program: str = "norn-sim", **options: Any) -> None:
        options = {"port": 0, "stepped": "speed" not in options, **options, "json": True, "parent": True}
        self.kind: str = options.get("kind", "cluster")
        self._retries = "fault" in options
        argv = [program, "serve", *serve_arguments(options)]
        with tempfile.TemporaryFile() as errors:
            try:
                self._process = subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors)
            except OSError as error:
                raise NornError(f"{program}: {error.strerror}; install norn, or name norn-sim by --norn-sim or NORN_SIM") from None
            assert self._process.stdout is not None
            with self._process.stdout:
                line = self._process.stdout.readline()
            if not line:
                self._process.wait()
                errors.seek(0)
                raise NornError(errors.read().decode(errors="replace").strip())
        where = json.loads(line)
        self.ports: list[int] = where["ports"]
        self.endpoints: list[int] = where["endpoints"]
        self.sentinels: list[int] = where["sentinels"]
        self.control: int = where["control"]
        self.seed: int = where["seed"]

    def __enter__(self) -> "Norn":
        return self

    def __exit__(self, *_: object) -> None:
        self._process.terminate()
        self._process.wait()

    @property
    def url(self) -> str:
        """Where an application connects first; with Sentinel, use `sentinels`."""
        return f"redis://{HOST}:{(self.endpoints or self.ports)[0]}"

    def client(self, **options: Any) -> Any:
        """A new client of redis-py of the class that fits; it decodes replies. Under a fault of a sweep it repeats a command whose
        connection broke, as redis-py does by default since 6.0."""
        import redis.backoff  # type: ignore[import]
        import redis.cluster  # type: ignore[import]
        import redis.retry  # type: ignore[import]
        import redis.sentinel  # type: ignore[import]
        options = {"decode_responses": True, **options}
        if self.kind == "cluster":
            class Cluster(redis.cluster.RedisCluster):  # type: ignore[misc,type-arg]
                """redis-py 4.3 copies the client with its options when it looks for another node, and fails at the client's lock."""

                def __deepcopy__(self, _: object) -> "Cluster":
                    return self

            return Cluster(startup_nodes=[redis.cluster.ClusterNode(HOST, port) for port in self.ports], **options)
        if self._retries:
            options = {"retry": redis.retry.Retry(redis.backoff.NoBackoff(), RETRIES), "retry_on_error": [redis.ConnectionError], **options}
        if self.kind == "sentinel":
            return redis.sentinel.Sentinel([(HOST, port) for port in self.sentinels], **options).master_for(SENTINEL_NAME)
        return redis.Redis.from_url(self.url, **options)

    def order(self, text: str) -> str:
        """Gives an order, and returns when it is carried out. `order("orders")` lists them."""
        connection = http.client.HTTPConnection(HOST, self.control, timeout=600)
        try:
            connection.request("POST", "/", text.encode())
            response = connection.getresponse()
            answer = response.read().decode(errors="replace").strip()
        finally:
            connection.close()
        if response.status != 200:
            raise NornError(f"{text}: {answer}")
        return answer

    def nodes(self) -> list[dict[str, Any]]:
        """Each node's port, state, role and zone."""
        return list(json.loads(self.order("nodes")))

    def writes(self) -> dict[str, Any]:
        """`lost`, `twice` and `unanswered` list commands; `acknowledged` and `unknown` count them."""
        return dict(json.loads(self.order("writes")))

    def check_writes(self, unknown: int = 0, strict: bool = False) -> None:
        """The order `check`: heals all faults, and fails if an acknowledged write is lost, one ran twice, the fate of more than `unknown`
        is not known, none was acknowledged, or a trap has not fired. `strict`: also if a write took effect without a reply."""
        __tracebackhide__ = True
        order = f"check {'strict ' * strict}unknown {unknown}"
        try:
            self.order(order)
        except NornError as error:
            raise AssertionError(str(error).removeprefix(f"{order}: ")) from None

    def idle_traps(self) -> list[str]:
        """Why the test has shown less than it says: traps that no command fired, and their orders that failed."""
        traps = json.loads(self.order("traps"))
        return [f"no command fired `{trap}`" for trap in traps["waiting"]] + list(traps["failed"])


@dataclass
class SweepRun:
    """One run of a test in a sweep."""

    fault: Optional[str] = None  # as "3:drop-reply"
    commands: list[str] = field(default_factory=list)
    error: str = ""  # the first line of what the test raised


SWEEP_RUN = pytest.StashKey[SweepRun]()


def pytest_addoption(parser: Any) -> None:
    """Where norn-sim is, another seed for all tests, and the sweep."""
    group = parser.getgroup("norn")
    group.addoption("--norn-sim", default=os.environ.get("NORN_SIM", "norn-sim"), metavar="PATH", help="the program (default: $NORN_SIM, or norn-sim)")
    group.addoption("--norn-seed", type=int, metavar="N", help="the seed of every cluster, in place of its marker's")
    group.addoption("--norn-sweep", action="store_true", help="repeat each test with a fault at each of its commands in turn")
    group.addoption("--norn-sweep-timeout", type=float, default=30, metavar="SECONDS", help="after which such a run has failed (default 30)")
    group.addoption("--norn-fault", metavar="NUMBER:KIND", help="repeat one run of a sweep: 3:drop-reply")


def pytest_configure(config: Any) -> None:
    """Makes the marker known."""
    config.addinivalue_line("markers", "norn(kind, shards, replicas, zones, seed, stepped, options, scenario): the cluster of the fixture `norn`")
    if config.getoption("norn_sweep") and config.getoption("norn_fault"):
        raise pytest.UsageError("--norn-fault repeats one run of a sweep: leave out --norn-sweep")


def run_with_fault(item: Any, nextitem: Any, fault: str) -> tuple[SweepRun, bool]:
    """Runs the test with its fixtures, and tells whether it failed."""
    limit_s = item.config.getoption("norn_sweep_timeout")
    run = item.stash[SWEEP_RUN] = SweepRun(fault)
    handler = signal.signal(signal.SIGALRM, lambda *_: pytest.fail(f"no end within {limit_s:g} s", pytrace=False))
    signal.setitimer(signal.ITIMER_REAL, limit_s, limit_s)
    try:
        return run, any(report.failed for report in runtestprotocol(item, log=False, nextitem=nextitem))
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, handler)


def repeat_line(item: Any, fault: str) -> str:
    words = ["pytest", item.config.cwd_relative_nodeid(item.nodeid), f"--norn-fault={fault}"]
    words += [f"--norn-seed={seed}" for seed in [item.config.getoption("norn_seed")] if seed is not None]
    words += [f"--norn-sim={path}" for path in [item.config.getoption("norn_sim")] if path != os.environ.get("NORN_SIM", "norn-sim")]
    return shlex.join(words)


def sweep(item: Any, nextitem: Any, commands: list[str]) -> str:
    """Says at which points the test fails; "" if at none."""
    if not commands:
        return "the test sent no command to its cluster, so there is nothing to sweep"
    failures = []
    for number, command in enumerate(commands, 1):
        for kind, doc in FAULTS.items():
            fault = f"{number}:{kind}"
            run, failed = run_with_fault(item, nextitem, fault)
            if failed:
                sent = run.commands[number - 1] if number <= len(run.commands) else command
                failures.append(f"FAILS at command {number}, {doc}: {sent}\n  {run.error}\n  repeat: {repeat_line(item, fault)}")
    summary = f"{len(commands)} commands, {len(commands) * len(FAULTS)} runs with a fault: {len(failures)} failed"
    return "\n".join([summary, *failures]) if failures else ""


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item: Any, nextitem: Any) -> Optional[bool]:
    """With --norn-sweep, a test that passes by itself fails if it does under one of the faults."""
    if not item.config.getoption("norn_sweep") or "norn" not in getattr(item, "fixturenames", ()):
        return None
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    first = item.stash[SWEEP_RUN] = SweepRun()
    reports = runtestprotocol(item, log=False, nextitem=nextitem)
    failures = sweep(item, nextitem, first.commands) if all(report.passed for report in reports) else ""
    for report in reports:
        if failures and report.when == "call":
            report.outcome, report.longrepr = "failed", failures
        item.ihook.pytest_runtest_logreport(report=report)
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: Any, call: Any) -> Iterator[None]:
    """A test whose trap never fired fails, and one that fails shows what happened to its cluster."""
    outcome: Any = yield
    cluster: Optional[Norn] = getattr(item, "funcargs", {}).get("norn")
    run = item.stash.get(SWEEP_RUN, None)
    if run and call.excinfo and not run.error:
        run.error = call.excinfo.exconly().splitlines()[0]
    if call.when != "call" or not isinstance(cluster, Norn):
        return
    report = outcome.get_result()
    try:
        if run:
            run.commands = json.loads(cluster.order("commands"))
        idle = cluster.idle_traps() if report.passed else []
        if run and run.fault:
            # A fault may lead the test past its own traps, but its own orders must work.
            idle = [why for why in idle if why.startswith(f"fault {run.fault}:")]
            run.error = run.error or "".join(idle[:1])
        if idle:
            report.outcome, report.longrepr = "failed", "\n".join(idle)
        if report.failed:
            report.sections.append((f"norn, seed {cluster.seed}", cluster.order("report")))
    except OSError as error:
        report.outcome, report.longrepr = "failed", report.longrepr or f"norn-sim has ended: {error}"


@pytest.fixture
def norn(request: Any) -> Iterator[Norn]:
    """A new simulated cluster in stepped time: the same commands give the same run."""
    options: dict[str, Any] = {}
    for marker in reversed(list(request.node.iter_markers("norn"))):
        if marker.args:
            raise NornError(f'@pytest.mark.norn takes only keywords, such as kind="sentinel"; it got {marker.args[0]!r}')
        options.update(marker.kwargs)
    if request.config.getoption("norn_seed") is not None:
        options["seed"] = request.config.getoption("norn_seed")
    if fault := request.node.stash.get(SWEEP_RUN, SweepRun(request.config.getoption("norn_fault"))).fault:
        options["fault"] = fault
    with Norn(request.config.getoption("norn_sim"), **options) as cluster:
        yield cluster
