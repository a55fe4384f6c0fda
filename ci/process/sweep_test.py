#!/usr/bin/env python3
"""`norn-sim serve --sweep` on suites that do not know norn, its GitHub action, and `pytest --norn-sweep`."""

import os
import pathlib
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
from xml.etree import ElementTree

import yaml

from harness import HOST, ROOT, free_port, require_application, wait_for
from node_client_test import NODE, install_client
from serve_test import EXAMPLES, NORN_SIM, PLUGIN, PYTHON

sys.path += [os.path.join(ROOT, "ci", "checks"), os.path.join(ROOT, "ci", "stages")]
import conda_forge
from check_workflows import ACTIONLINT

ACTION = os.path.join(ROOT, ".github", "actions", "sweep")
LIMIT_S = 300
# No run of these tests counts as hanging because the machine is busy.
PATIENT = ("--sweep-timeout", "100")
CLI = 'cli() { redis-cli -e -u $REDIS_URL "$@"; }; retry() { until cli "$@" 2>/dev/null; do :; done; }; '
TWO_HOLDERS = "lost write | SET lock:* | AssertionError"

EXPIRY = """
import time

def check_expiry(db):
    db.set("session", 1, px=100)
    db.set("offer", 1, pxat=int(time.time() * 1000) + 100)
    time.sleep(0.2)
    assert db.exists("session", "offer") == 0
"""
LAYOUT = """name = "ours"
workload.write = 1
node.options = {{ appendonly = "yes", appendfsync = "always", cluster-single-shard = "yes", cluster-node-timeout = "500", target-sync-replicas = "1" }}
cluster = {{ shards = 1, seed_config = true, layout = "{}" }}
"""
WITH_FIXTURE = """
import pytest

@pytest.fixture
def db(norn):
    client = norn.client()
    assert client.incr("fixture") == 1
    return client

@pytest.mark.norn(kind="shard")
def test_count(db):
    print("counting <1>")
    assert db.incr("n") == 1
"""
EACH_KIND = """
import pytest

@pytest.mark.parametrize("_", [pytest.param(0, marks=pytest.mark.norn(kind=kind)) for kind in ("single", "shard", "sentinel", "endpoint", "cluster")])
def test_set(norn, _):
    assert norn.client().set("a", 1)
"""
LIKE_MOCHA = """
fail() { echo "  1) a lock"; echo "     Uncaught $1"; for line in $(seq 15); do echo "      at step (lock.js:$line:1)"; done; exit 1; }
cli() { reply=$(redis-cli -e -u $REDIS_URL "$@" 2>/dev/null) || fail "Error: read ECONNRESET"; }
cli get a; cli set lock ann nx; cli set lock bob nx
test "$reply" != OK || fail "AssertionError: two holders"
"""


def findings(report: str) -> set[str]:
    return set(re.findall(r"^  accept: (.*)", report, re.M))


class SweepCase(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory(prefix="norn-sweep-")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def call(self, *argv: str, code: int, **variables: str) -> str:
        env = {**os.environ, "NORN_SIM": NORN_SIM, "PYTHONDONTWRITEBYTECODE": "1", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
               "TMPDIR": str(self.folder), **variables}
        done = subprocess.run(argv, cwd=self.folder, env=env, capture_output=True, text=True, timeout=LIMIT_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stderr + done.stdout

    def sweep(self, program: str, *words: str, code: int, **variables: str) -> str:
        return self.call(NORN_SIM, "serve", "--sweep", "--jobs", "2", *PATIENT, *words, "--run", program, code=code, **variables)


class UnchangedSuites(SweepCase):
    def test_python(self) -> None:
        shutil.copy(os.path.join(EXAMPLES, "test_invoices.py"), self.folder)
        program = f"REDIS_URL=$REDIS_URL?socket_timeout=100 {PYTHON} -m unittest test_invoices"  # a busy machine causes no retry
        said = self.sweep(program, "--faults", "kill-after,lose-write,outage", code=1)
        self.assertEqual(findings(said), {TWO_HOLDERS, "lost reply | INCRBY invoices | AssertionError"})
        self.assertIn("2 commands skipped", said)
        self.assertIn(f"Found at 2:lose-write: {TWO_HOLDERS}", said)
        repeat = re.findall(r"repeat: norn-sim (.*lose-write.*)", said)[0]
        self.assertIn("two holders", self.call(NORN_SIM, *shlex.split(repeat), code=1))
        self.sweep(program, "--faults", "lose-write", "--set", "target-sync-replicas=1", code=0)

    def test_node_with_the_command_of_the_manuals_ci_job(self) -> None:
        install_client()
        shutil.copy(os.path.join(EXAMPLES, "invoices.test.js"), self.folder)
        page = pathlib.Path(ROOT, "server", "manual", "testbed-reference.md").read_text(encoding="utf-8")
        steps = yaml.safe_load(re.findall(r"```yaml\n(.*?)```", page, re.S)[0])["jobs"]["sweep"]["steps"]
        line = next(step["run"] for step in steps if "--sweep" in step.get("run", "")).replace("npm test", "node invoices.test.js")
        (self.folder / "sweep-accepted.txt").write_text("lost reply | INCR invoices | AssertionError\n")
        said = self.call(NORN_SIM, *shlex.split(line)[1:], *PATIENT, code=1, NODE_PATH=os.path.join(NODE, "node_modules"))
        self.assertEqual(findings(said), {TWO_HOLDERS})
        self.assertIn("2 accepted", said)
        self.assertIn("the lock has two holders", ElementTree.parse(self.folder / "sweep.xml").findtext(".//failure"))

    def test_keys_expire_by_the_real_clock(self) -> None:
        (self.folder / "suite.py").write_text(EXPIRY + "import os, redis\ncheck_expiry(redis.from_url(os.environ['REDIS_URL']))")
        self.sweep(f"{PYTHON} suite.py", "--faults", "lose-write", code=0)
        self.assertIn("needs --real-clock", self.sweep(f"{PYTHON} suite.py", "--stepped", "--as", "single", code=1))

    def test_a_cluster_client_gets_a_cluster(self) -> None:
        (self.folder / "suite.py").write_text("import os, redis\nassert redis.RedisCluster.from_url(os.environ['REDIS_URL']).incr('n') == 1")
        self.assertRegex(self.sweep(f"{PYTHON} suite.py", "--faults", "drop-reply", code=1), "repeat: .*1:drop-reply --as cluster")

    def test_a_program_for_the_simulator_gets_a_cluster_in_stepped_time(self) -> None:
        for program in ("redis-cli -e -c -p $NORN_PORT get b", "redis-cli -p $NORN_CONTROL pass 1s; cli -c get b",
                        "test $(cli time | head -1) -lt 1710000000"):
            with self.subTest(program):
                said = self.sweep(CLI + program, "--faults", "drop-reply", code=1)
                self.assertIn("repeat: norn-sim serve --stepped --fault 1:drop-reply --as cluster", said)

    def test_a_fixed_port_follows_the_primary(self) -> None:
        port = free_port()
        said = self.sweep(f"until redis-cli -e -p {port} -n 3 mset a 1 b 2; do :; done", "--port", str(port), "--control", "0",
                          "--faults", "kill-before,outage", code=0)
        self.assertIn("2 runs with a fault", said)
        self.assertIn("--jobs is 1", said)

    def test_two_nodes_with_a_password_lose_a_write_unless_they_are_synchronous(self) -> None:
        words = (CLI + "retry set a 1; test $(retry exists a) = 1", "--faults", "lose-write", "--replicas", "1", "--set", "requirepass=a@b")
        self.assertEqual(findings(self.sweep(*words, code=1)), {"lost write | SET a | exit code 1"})
        self.sweep(*words, "--set", "target-sync-replicas=1", code=0)

    def test_only_a_synchronous_write_is_uncommitted_and_it_takes_effect(self) -> None:
        words = (CLI + 'cli incr n || { echo "then $(retry get n)"; false; }', "--faults", "uncommitted")
        self.assertRegex(self.sweep(*words, "--set", "target-sync-replicas=-1", code=1), r"\| UNCOMMITTED .*\n +\| then 1\n")
        self.assertIn("no fault was injected", self.sweep(*words, code=1))

    def test_the_roles_of_a_layout_are_served(self) -> None:
        fails_over = CLI + ('order() { redis-cli -e -p $NORN_CONTROL "$@"; }; cli set a 1 && order pass 2s && order kill key:a && '
                            "order wait settled 5s && test $(retry get a) = 1")
        for layout, offer, code in (("a b", "shard", 1), ("a b, witness:c", "shard", 0), ("a nofailover:b, witness:c", "shard", 1),
                                    ("a b, witness:c endpoint:a", "endpoint", 0)):
            with self.subTest(layout):
                (self.folder / "ours.toml").write_text(LAYOUT.format(layout))
                said = self.call(NORN_SIM, "serve", "ours.toml", "--port", "0", "--stepped", "--as", offer, "--run", fails_over, code=code)
                self.assertEqual("not settled" in said, code == 1, said)
                self.assertIn(f"--as {offer} --real-clock", self.sweep(CLI + "retry set a 1", "ours.toml", "--faults", "kill-after", code=0))
        self.assertIn("would drop the roles", self.sweep("true", "ours.toml", "--replicas", "2", code=2))
        self.assertIn("need --as endpoint", self.sweep("true", "ours.toml", "--as", "cluster", code=2))

    def test_inherited_variables_are_replaced(self) -> None:
        names = "NORN_PORT NORN_PORTS NORN_SENTINELS NORN_CONTROL REDIS_URL VALKEY_URL REDIS_HOST REDIS_PORT".split()
        said = self.call(NORN_SIM, "serve", "--port", "0", "--as", "single", "--run", "echo $" + " $".join(names), code=0, **dict.fromkeys(names, "old"))
        self.assertRegex(said, r"^(\d+) \1 \d+ (redis://127.0.0.1:\1) \2 127.0.0.1 \1$")


class Reports(SweepCase):
    def test_only_new_findings_fail_though_commands_move_and_keys_are_random(self) -> None:
        counts = 'test $(retry incr "n:$(tr -dc a-z </dev/urandom | head -c 12)") = 1'
        words = ("--faults", "drop-reply", "--accept", "accepted.txt")
        self.assertIn("--accept-new creates it", self.sweep(CLI + counts, *words, code=2))
        (self.folder / "accepted.txt").write_text("# ours", encoding="utf-16")
        self.sweep(CLI + counts, *words, "--accept-new", "--junit", "out.xml", code=0)
        self.assertEqual(ElementTree.parse(self.folder / "out.xml").getroot().get("failures"), "0")
        self.assertEqual((self.folder / "accepted.txt").read_text(), "# ours\nlost reply | INCR n:* | exit code 1\n")
        self.assertIn("1 accepted", self.sweep(CLI + "retry get x; " + counts, *words, code=0))
        said = self.sweep(CLI + "test $(retry rpush q 1) = 1 && " + counts, *words, code=1)
        self.assertEqual(findings(said), {"lost reply | RPUSH q | exit code 1"})

    def test_the_summary_ranks_a_wrong_result_first_and_names_the_details(self) -> None:
        (self.folder / "suite.sh").write_text(LIKE_MOCHA)
        said = self.sweep(". ./suite.sh", "--faults", "drop-reply,lose-write", code=1)
        self.assertEqual(findings(said), {"lost write | SET lock | AssertionError"})
        self.assertIn("Uncaught AssertionError: two holders", said)
        self.assertIn("only surfaced in the tests: 3 runs (connection error: 3)", said)
        details = pathlib.Path(re.findall(r"^Details: (.*)", said, re.M)[0]).read_text()
        self.assertIn("lost reply | GET a | connection error", findings(details))
        self.assertIn("Is a directory", self.sweep(". ./suite.sh", "--details", ".", code=2))

    def test_surfaced_errors_fail_the_sweep_and_a_line_for_them_accepts_no_wrong_result(self) -> None:
        (self.folder / "suite.sh").write_text(LIKE_MOCHA)
        words = (". ./suite.sh", "--faults", "drop-reply,lose-write", "--accept", "accepted.txt")
        (self.folder / "accepted.txt").write_text("lost write | SET lock | AssertionError\n")
        self.assertIn("3 failed, 1 cause, 1 accepted", self.sweep(*words, code=1))
        (self.folder / "accepted.txt").write_text("any | any | connection error\nany | any | exit code 1\n")
        self.assertIn("1 failed, 1 cause, 3 accepted", self.sweep(*words, code=1))

    def test_the_word_surfaced_leaves_the_wrong_result_and_unused_lines_are_counted(self) -> None:
        (self.folder / "suite.sh").write_text(LIKE_MOCHA)
        (self.folder / "accepted.txt").write_text("any | any | surfaced\n" + "".join(f"any | any | exit code {code}\n" for code in range(2, 32)))
        said = self.sweep(". ./suite.sh", "--faults", "drop-reply,lose-write", "--accept", "accepted.txt", "--details", "all.txt", code=1)
        self.assertIn("1 failed, 1 cause, 3 accepted", said)
        self.assertIn("accepted, and not found: 30 lines\n", said)
        self.assertEqual((self.folder / "all.txt").read_text().count("accepted, and not found: any"), 30)

    def test_any_output_stays_text(self) -> None:
        self.sweep(CLI + r"cli get '<a&' || { printf ']]><b>\0\377\033[31m\357\277\277\303\251'; exit 3; }", "--faults", "drop-reply",
                   "--junit", "out/sweep.xml", code=1)
        self.assertIn("| ]]><b>???é", ElementTree.parse(self.folder / "out/sweep.xml").findtext(".//testcase[@name='GET <a&']/failure"))

    def test_a_sweep_without_a_valid_result_fails_whatever_is_accepted(self) -> None:
        (self.folder / "all.txt").write_text("any | any | any")
        for program, why in (("true", "must connect to $REDIS_URL"), ("cli flushdb", "each command sets up"),
                             ("echo broken; false", "| broken"), ("cli get a; mkdir once", "a second time"),
                             ("if mkdir a || mkdir b; then cli get a; fi", "no later run sent"),
                             ("(mkdir c || mkdir d) && cli get a", "failed before its fault")):
            with self.subTest(program):
                self.assertIn(why, self.sweep(CLI + program, "--faults", "drop-reply", "--accept", "all.txt", "--junit", "out.xml", code=1))
                self.assertIn(why, ElementTree.parse(self.folder / "out.xml").findtext(".//failure"))

    def test_a_missing_command_is_named(self) -> None:
        self.assertIn("the shell cannot find", self.sweep("no-such-command", code=127))

    def test_a_hang_is_waited_for_once(self) -> None:
        program = CLI + "for i in 1 2 3; do cli get k:$i || { echo stuck; sleep 1000; }; done"
        said = self.call(NORN_SIM, "serve", "--sweep", "--port", "0", "--faults", "drop-reply", "--run", program, code=1)
        self.assertGreaterEqual(int(re.findall(r"no end within (\d+) s", said)[0]), 30)
        self.assertEqual(findings(said), {"lost reply | GET k:* | no end"})
        self.assertIn("| stuck", said)
        self.assertIn("2 left out", said)

    def test_runs_are_parallel_and_end_when_the_sweep_is_killed(self) -> None:
        with socket.create_server((HOST, 0)) as listener:
            listener.settimeout(LIMIT_S)
            program = CLI + f"cli get a || redis-cli -p {listener.getsockname()[1]} ping"  # which is never answered
            with subprocess.Popen([NORN_SIM, "serve", "--sweep", "--jobs", "2", "--sweep-timeout", "1000", "--run", program],
                                  stderr=subprocess.DEVNULL) as sweep:
                try:
                    runs = [listener.accept()[0] for _ in range(2)]
                finally:
                    sweep.kill()
        for run in runs:
            with run:
                run.settimeout(LIMIT_S)
                wait_for(lambda: not run.recv(100), "the end of a run")
        self.assertEqual(sweep.returncode, -9)


class Action(SweepCase):
    def setUp(self) -> None:
        super().setUp()
        self.action = yaml.safe_load(pathlib.Path(ACTION, "action.yml").read_text(encoding="utf-8"))
        page = pathlib.Path(ROOT, "server", "manual", "testbed-reference.md").read_text(encoding="utf-8")
        self.steps_of_manual = yaml.safe_load(re.findall(r"```yaml\n(.*?)```", page, re.S)[1])

    def step(self, inputs: dict[str, object], code: int) -> str:
        """Runs the action's step as GitHub's runner does."""
        values = {name: row.get("default", "") for name, row in self.action["inputs"].items()} | inputs
        (step,) = self.action["runs"]["steps"]
        self.assertNotIn("${{", step["run"])
        variables = {name: str(values[re.fullmatch(r"\${{ inputs\.(\S+) }}", text)[1]]) for name, text in step["env"].items()}
        return self.call("bash", "-eo", "pipefail", "-c", step["run"], code=code, **variables, GITHUB_ACTION_PATH=ACTION, RUNNER_TEMP=str(self.folder),
                         GITHUB_OUTPUT="outputs", GITHUB_STEP_SUMMARY="summary.md")

    def outputs(self) -> dict[str, str]:
        return dict(line.split("=", 1) for line in (self.folder / "outputs").read_text().splitlines())

    def test_the_step_of_the_manual_fails_until_its_findings_are_accepted(self) -> None:
        inputs = self.steps_of_manual[0]["with"] | {"run": LIKE_MOCHA, "norn-sim": NORN_SIM, "junit": "$(touch ran) a.xml"}
        inputs["arguments"] += "--faults=lose-write\n--skip=$(touch ran)\n" + "\n".join(PATIENT)
        (self.folder / "sweep-accepted.txt").touch()
        self.assertIn("two holders", self.step(inputs, code=1))
        self.assertIn("\n    FAILS at command 2", (self.folder / "summary.md").read_text())
        self.assertEqual(self.outputs()["exit-code"], "1")
        self.assertEqual(ElementTree.parse(self.folder / inputs["junit"]).getroot().get("failures"), "1")
        self.assertFalse((self.folder / "ran").exists())
        (self.folder / "sweep-accepted.txt").write_text(findings(pathlib.Path(self.outputs()["details"]).read_text()).pop())
        self.step(inputs, code=0)
        self.assertEqual(self.outputs()["exit-code"], "0")

    def test_the_simulator_may_come_from_a_tarball(self) -> None:
        (self.folder / "norn_1" / "bin").mkdir(parents=True)
        (self.folder / "norn_1" / "bin" / "norn-sim").symlink_to(os.path.abspath(NORN_SIM))
        self.call("tar", "-czf", "norn.tar.gz", "norn_1", code=0)
        inputs = {"run": CLI + "retry get a", "norn-sim": "norn.tar.gz", "arguments": "\n".join(["--port=0", "--faults=drop-reply", *PATIENT])}
        self.assertIn("1 runs with a fault: 0 failed", self.step(inputs, code=0))

    def test_a_bad_input_is_named(self) -> None:
        for inputs, why in (({}, "'run' must have"), ({"run": "true", "norn-sim": "./none"}, "norn-sim is not found"),
                            ({"run": "true", "norn-sim": "none.tar.gz"}, "cannot be unpacked")):
            with self.subTest(why):
                self.assertIn(why, self.step(inputs, code=2))
                self.assertIn(why, (self.folder / "summary.md").read_text())

    def test_the_page_says_why_the_sweep_cannot_start(self) -> None:
        self.assertIn("none.txt: no such file", self.step({"run": "true", "norn-sim": NORN_SIM, "accept": "none.txt"}, code=2))
        self.assertIn("none.txt: no such file", (self.folder / "summary.md").read_text())
        self.assertEqual(self.outputs(), {"exit-code": "2"})

    def test_actionlint_passes_the_action_and_the_steps_of_the_manual(self) -> None:
        try:
            actionlint = os.path.join(conda_forge.programs([ACTIONLINT]), "actionlint")
        except conda_forge.Unavailable as why:
            # reason: actionlint comes from conda-forge, which needs micromamba; owner: ci
            self.skipTest(str(why))
        shutil.copytree(ACTION, self.folder / ".github" / "actions" / "sweep")
        (self.folder / ".git").mkdir()
        (self.folder / ".github" / "workflows").mkdir()

        def lint(steps: list[object], code: int) -> str:
            # actionlint reads only an action's metadata, so a second job has the action's own steps.
            jobs = {name: {"runs-on": "ubuntu-24.04", "steps": rows} for name, rows in (("user", steps), ("action", self.action["runs"]["steps"]))}
            on = {"workflow_call": {"inputs": {name: {"type": "string"} for name in self.action["inputs"]}}}
            (self.folder / ".github" / "workflows" / "sweep.yml").write_text(yaml.safe_dump({"on": on, "jobs": jobs}))
            return self.call(actionlint, "-oneline", "-no-color", code=code)

        lint(self.steps_of_manual, code=0)
        self.assertIn('missing input "run"', lint([{"uses": "./.github/actions/sweep"}], code=1))


class Plugin(SweepCase):
    def pytest(self, text: str, *words: str, code: int) -> str:
        (self.folder / "test_it.py").write_text(text)
        return self.call(PYTHON, "-m", "pytest", "-q", "-p", "pytest_norn", "--norn-sweep-timeout=100", *words, code=code, PYTHONPATH=PLUGIN)

    def test_it_groups_skips_fixtures_and_accepts(self) -> None:
        words = ("--norn-sweep", "--norn-faults=drop-reply,kill-after,outage")
        said = self.pytest(WITH_FIXTURE, *words, code=1)
        self.assertIn("2 failed, 1 cause, 1 command skipped", said)
        self.assertIn("| counting <1>", said)
        self.assertEqual(findings(said), {"lost reply | INCRBY n | AssertionError"})
        (self.folder / "accepted.txt").write_text(findings(said).pop())
        self.assertIn("3 runs with a fault", self.pytest(WITH_FIXTURE, *words, "--norn-accept=accepted.txt", code=0))

    def test_it_fails_if_no_test_uses_the_fixture(self) -> None:
        self.assertIn("injected no fault", self.pytest("def test_plain(): pass", "--norn-sweep", code=1))

    def test_the_client_of_each_kind_survives_each_fault_in_parallel(self) -> None:
        require_application("pytest-xdist")
        self.assertIn("35 runs with a fault", self.pytest(EACH_KIND, "--norn-sweep", "-p", "xdist.plugin", "-n", "2", code=0))

    def test_a_test_that_sleeps_is_told_of_the_real_clock(self) -> None:
        text = EXPIRY + "def test_it(norn): check_expiry(norn.client())"
        self.assertIn("--norn-real-clock", self.pytest(text, code=1))
        self.pytest(text, "--norn-real-clock", code=0)


if __name__ == "__main__":
    unittest.main()
