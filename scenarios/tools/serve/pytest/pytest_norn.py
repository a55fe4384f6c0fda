"""A pytest plugin: the fixture `norn` is a simulated cluster of the test's own, which fails when the test says so.

    @pytest.mark.norn(shards=3, replicas=1)      # optional: the options of `norn-sim serve`
    def test_payment(norn):
        norn.order("on write balance:* drop-reply then kill this")
        pay(norn.client(), "order-1")
        norn.check_writes()

`pytest --norn-sweep` repeats each such test with a fault at each of its commands in turn. `norn-sim serve --sweep --driven` chooses the
faults and writes the report; the plugin runs the test whenever that offers a cluster.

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
from dataclasses import dataclass
from typing import IO, Any, Optional

import pytest
from _pytest.runner import runtestprotocol

HOST = "127.0.0.1"
SENTINEL_NAME = "mymaster"
# In stepped time each failed attempt counts as 100 ms, so these outlast an outage of 10 s.
RETRIES = 100
RETRY_PAUSE_S = 0.005
OUTPUT_CHARACTERS_MAX = 100_000
# Each --norn-NAME is --NAME of `norn-sim serve --sweep`.
SWEEP_OPTIONS: dict[str, dict[str, Any]] = {
    "faults": {"metavar": "KIND,...", "help": "only these faults"},
    "skip": {"metavar": "GLOB", "action": "append", "help": "no fault at commands that begin like this"},
    "sample": {"metavar": "N", "type": int, "help": "only a test's first N commands of each name and key pattern"},
    "sweep-timeout": {"metavar": "SECONDS", "type": float, "help": "after which a run has failed (default: from the test's own time)"},
    "accept": {"metavar": "FILE", "type": os.path.abspath, "help": "findings for which no test fails"},
    "accept-new": {"action": "store_true", "default": None, "help": "add the new findings to that file"},
}
INJECTED = "norn_faults_injected"  # a property of a test's report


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
        elif isinstance(value, list):
            arguments += [f"{flag}={one}" for one in value]
        elif value is True:
            arguments.append(flag)
        elif value is not False and value is not None:
            arguments.append(f"{flag}={value}")
    return arguments


def start_simulator(program: str, options: Mapping[str, Any], stdin: int, errors: IO[bytes]) -> "subprocess.Popen[bytes]":
    options = {"port": 0, "stepped": "speed" not in options, **options, "parent": True}
    try:
        return subprocess.Popen([program, "serve", *serve_arguments(options)], stdin=stdin, stdout=subprocess.PIPE, stderr=errors)
    except OSError as error:
        raise NornError(f"{program}: {error.strerror}; install norn, or name norn-sim by --norn-sim or NORN_SIM") from None


def simulator_error(process: "subprocess.Popen[bytes]", errors: IO[bytes]) -> NornError:
    code = process.wait()
    errors.seek(0)
    return NornError(errors.read().decode(errors="replace").strip() or f"norn-sim ended with {code}")


class Norn:
    """One `norn-sim serve`. `ports` are its nodes'; `endpoints` and `sentinels` their second ports, where they have any."""

    host = HOST

    def __init__(self, program: str = "norn-sim", *, where: Optional[Mapping[str, Any]] = None, **options: Any) -> None:
        """Starts it, unless `where` has the ports of a cluster that a sweep offers."""
        self.kind: str = options.get("kind", "cluster")
        self._process = None
        if where is None:
            with tempfile.TemporaryFile() as errors:
                self._process = start_simulator(program, {**options, "json": True}, subprocess.DEVNULL, errors)
                assert self._process.stdout is not None
                with self._process.stdout:
                    line = self._process.stdout.readline()
                if not line:
                    raise simulator_error(self._process, errors)
            where = dict(json.loads(line))
        self._retries = "fault" in where
        self.ports: list[int] = where["ports"]
        self.endpoints: list[int] = where["endpoints"]
        self.sentinels: list[int] = where["sentinels"]
        self.control: int = where["control"]
        self.seed: int = where["seed"]

    def __enter__(self) -> "Norn":
        return self

    def __exit__(self, *_: object) -> None:
        if self._process:
            self._process.terminate()
            self._process.wait()

    @property
    def url(self) -> str:
        """Where an application connects first; with Sentinel, use `sentinels`."""
        return f"redis://{HOST}:{(self.endpoints or self.ports)[0]}"

    def client(self, **options: Any) -> Any:
        """A new client of redis-py of the class that fits; it decodes replies. Under a fault of a sweep it repeats a command whose
        connection broke, until the fault is over."""
        import redis.backoff  # type: ignore[import]
        import redis.cluster  # type: ignore[import]
        import redis.retry  # type: ignore[import]
        import redis.sentinel  # type: ignore[import]
        options = {"decode_responses": True, **options}
        retry = redis.retry.Retry(redis.backoff.ConstantBackoff(RETRY_PAUSE_S), RETRIES)
        if self.kind == "cluster":
            class Cluster(redis.cluster.RedisCluster):  # type: ignore[misc,type-arg]
                """redis-py 4.3 copies the client with its options when it looks for another node, and fails at the client's lock."""

                def __deepcopy__(self, _: object) -> "Cluster":
                    return self

            if self._retries and redis.VERSION < (6,):
                options = {"cluster_error_retry_attempts": RETRIES, **options}
            elif self._retries:
                options = {"retry": retry, **options}
            return Cluster(startup_nodes=[redis.cluster.ClusterNode(HOST, port) for port in self.ports], **options)
        if self._retries:
            options = {"retry": retry, "retry_on_error": [redis.ConnectionError], **options}
        if self.kind == "sentinel":
            class Rediscovering(redis.sentinel.SentinelManagedConnection):  # type: ignore[misc]
                """redis-py 7.4 retries at the old primary's address. Only `connect` asks the Sentinels."""

                def send_packed_command(self, *arguments: Any, **keywords: Any) -> None:
                    self.connect()
                    super().send_packed_command(*arguments, **keywords)

            # The next Sentinel is asked at once if one is down.
            timeouts = {name: value for name, value in options.items() if name.startswith("socket_")}
            options.setdefault("sentinel_kwargs", {**timeouts, "retry": redis.retry.Retry(redis.backoff.NoBackoff(), 0)})
            sentinel = redis.sentinel.Sentinel([(HOST, port) for port in self.sentinels], **options)
            return sentinel.master_for(SENTINEL_NAME, connection_class=Rediscovering)

        class Retrying(redis.Redis):  # type: ignore[misc,type-arg]
            """In an outage an endpoint keeps the connection, and replies with an error that redis-py does not retry."""

            def parse_response(self, *arguments: Any, **keywords: Any) -> Any:
                try:
                    return super().parse_response(*arguments, **keywords)
                except redis.ResponseError as error:
                    if isinstance(error, redis.exceptions.ClusterDownError) or str(error).startswith("CLUSTERDOWN"):
                        raise redis.ConnectionError(str(error)) from error
                    raise

        return (Retrying if self._retries else redis.Redis).from_url(self.url, **options)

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

    where: Optional[dict[str, Any]] = None  # None: the ordinary run, on a cluster of its own
    first_command: int = 1  # those before are the fixtures', as are those after the last
    last_command: int = 0
    error: str = ""  # what the test raised, and where
    timed_out: bool = False


class SweepTotal:
    """Fails a session in which no fault was injected. It counts from reports, which also come from the workers of pytest-xdist."""

    def __init__(self) -> None:
        self.injected = 0

    def pytest_runtest_logreport(self, report: Any) -> None:
        if report.when == "call":
            self.injected += dict(report.user_properties).get(INJECTED, 0)

    def pytest_sessionfinish(self, session: Any) -> None:
        if not self.injected and session.exitstatus == pytest.ExitCode.OK:
            session.exitstatus = pytest.ExitCode.TESTS_FAILED

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        if self.injected:
            terminalreporter.write_line(f"--norn-sweep: {self.injected} runs with a fault")
        else:
            terminalreporter.write_line("ERROR: --norn-sweep injected no fault: it needs a passing test that sends commands through the fixture "
                                        "`norn`. For other tests, use: norn-sim serve --sweep --run pytest", red=True)


SWEEP_RUN = pytest.StashKey[SweepRun]()


def pytest_addoption(parser: Any) -> None:
    """Where norn-sim is, another seed for all tests, and the sweep."""
    group = parser.getgroup("norn")
    group.addoption("--norn-sim", default=os.environ.get("NORN_SIM", "norn-sim"), metavar="PATH", help="the program (default: $NORN_SIM, or norn-sim)")
    group.addoption("--norn-seed", type=int, metavar="N", help="the seed of every cluster, in place of its marker's")
    group.addoption("--norn-sweep", action="store_true", help="repeat each test with a fault at each of its commands in turn")
    for name, details in SWEEP_OPTIONS.items():
        group.addoption(f"--norn-{name}", **details)
    group.addoption("--norn-real-clock", action="store_true", help="the clusters have the real date, and keys expire while a test sleeps")
    group.addoption("--norn-fault-time", metavar="SPAN", help="how long a late reply, an outage or a replica's lag lasts (default 1.5s)")
    group.addoption("--norn-fault", metavar="NUMBER:KIND", help="repeat one run of a sweep: 3:drop-reply")


def pytest_configure(config: Any) -> None:
    """Makes the marker known."""
    config.addinivalue_line("markers", "norn(kind, shards, replicas, zones, seed, stepped, real_clock, options, scenario): the cluster of the fixture `norn`")
    if config.getoption("norn_sweep") and config.getoption("norn_fault"):
        raise pytest.UsageError("--norn-fault repeats one run of a sweep: leave out --norn-sweep")
    if config.getoption("norn_sweep") and not config.getoption("collectonly") and not hasattr(config, "workerinput"):
        config.pluginmanager.register(SweepTotal())


def cluster_options(item: Any) -> dict[str, Any]:
    """The keywords of the test's markers, and what the command line changes."""
    options: dict[str, Any] = {}
    for marker in reversed(list(item.iter_markers("norn"))):
        if marker.args:
            raise NornError(f'@pytest.mark.norn takes only keywords, such as kind="sentinel"; it got {marker.args[0]!r}')
        options.update(marker.kwargs)
    for name in ("seed", "fault", "fault_time"):
        if (value := item.config.getoption(f"norn_{name}")) is not None:
            options[name] = value
    if not options.get("stepped", True):
        options.setdefault("speed", 1)
    if item.config.getoption("norn_real_clock") and "speed" not in options:
        options["real_clock"] = True
    return options


def run_on(item: Any, nextitem: Any, where: dict[str, Any]) -> bytes:
    """Runs the test with its fixtures on that cluster, and returns the result as norn-sim reads it."""
    run = item.stash[SWEEP_RUN] = SweepRun(where)

    def time_out(*_: object) -> None:
        run.timed_out = True
        pytest.fail("stopped by the sweep", pytrace=False)

    item._report_sections.clear()  # the output of earlier runs
    handler = signal.signal(signal.SIGALRM, time_out)
    signal.setitimer(signal.ITIMER_REAL, where["timeout_s"], where["timeout_s"])
    try:
        reports = runtestprotocol(item, log=False, nextitem=nextitem)
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, handler)
    code = "timeout" if run.timed_out else int(any(report.failed for report in reports))
    output = "\n".join([reports[-1].capstdout, reports[-1].capstderr, run.error])[-OUTPUT_CHARACTERS_MAX:]
    escaped = "".join(f"\\x{byte:02x}" for byte in output.encode(errors="replace"))
    return f'{code} {run.first_command} {run.last_command} "{escaped}"\n'.encode()


def repeat_line(item: Any) -> str:
    """The command line that repeats a run, up to its fault."""
    option = item.config.getoption
    words = ["pytest", item.config.cwd_relative_nodeid(item.nodeid)]
    words += [f"{flag}={option(flag)}" for flag in ("--norn-seed", "--norn-fault-time") if option(flag) is not None]
    words += ["--norn-real-clock"] * option("norn_real_clock")
    words += [f"--norn-sim={path}" for path in [option("norn_sim")] if path != os.environ.get("NORN_SIM", "norn-sim")]
    return shlex.join([*words, "--norn-fault="])


def sweep(item: Any, nextitem: Any) -> tuple[int, str]:
    """Returns the number of faults that were injected, and the report if the test is to fail."""
    options = {**cluster_options(item), "sweep": True, "driven": repeat_line(item)}
    options.update({name: item.config.getoption(f"--norn-{name}") for name in SWEEP_OPTIONS})
    with tempfile.TemporaryFile() as errors, start_simulator(item.config.getoption("norn_sim"), options, subprocess.PIPE, errors) as process:
        assert process.stdin is not None and process.stdout is not None
        for line in process.stdout:
            message = json.loads(line)
            if "injected" in message:
                report = process.stdout.read().decode(errors="replace").strip()
                if process.wait() not in (0, 1):
                    break
                return message["injected"], report if process.returncode else ""
            process.stdin.write(run_on(item, nextitem, message))
            process.stdin.flush()
        raise simulator_error(process, errors)


def error_text(item: Any, excinfo: Any) -> str:
    """The exception, after the last line of the test's file that led to it."""
    places = [f"{item.path.name}:{entry.lineno + 1}: in {entry.name}" for entry in excinfo.traceback if entry.path == item.path]
    return "\n".join([*places[-1:], excinfo.exconly()])


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item: Any, nextitem: Any) -> Optional[bool]:
    """With --norn-sweep, a test that passes by itself fails if it does under one of the faults."""
    if not item.config.getoption("norn_sweep") or "norn" not in getattr(item, "fixturenames", ()):
        return None
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    item.stash[SWEEP_RUN] = SweepRun()
    reports = runtestprotocol(item, log=False, nextitem=nextitem)
    try:
        injected, failures = sweep(item, nextitem) if all(report.passed for report in reports) else (0, "")
    except (NornError, BrokenPipeError) as error:
        injected, failures = 0, f"the sweep did not finish: {error}"
    for report in reports:
        report.user_properties.append((INJECTED, injected))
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
        run.error = error_text(item, call.excinfo)
    if call.when == "teardown" or not isinstance(cluster, Norn):
        return
    report = outcome.get_result()
    try:
        if run:
            run.last_command = len(json.loads(cluster.order("commands")))
            if call.when == "setup":
                run.first_command = run.last_command + 1
        if call.when == "setup":
            return
        # A fault may lead the test past its own traps.
        under_fault = run and run.where and "fault" in run.where
        idle = cluster.idle_traps() if report.passed and not under_fault else []
        if idle:
            report.outcome, report.longrepr = "failed", "\n".join(idle)
        if report.failed:
            report.sections.append((f"norn, seed {cluster.seed}", cluster.order("report")))
    except OSError as error:
        report.outcome, report.longrepr = "failed", report.longrepr or f"norn-sim has ended: {error}"


@pytest.fixture
def norn(request: Any) -> Iterator[Norn]:
    """A new simulated cluster in stepped time: the same commands give the same run."""
    where = request.node.stash.get(SWEEP_RUN, SweepRun()).where
    with Norn(request.config.getoption("norn_sim"), where=where, **cluster_options(request.node)) as cluster:
        yield cluster
