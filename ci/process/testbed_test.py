#!/usr/bin/env python3
"""norn-sim as a newcomer meets it: its help, its bounds, and files that one verb writes and another reads."""

import json
import os
import re
import subprocess
import tempfile
import unittest

from serve_test import NORN_SIM

LIMIT_S = 600
SMALL = ("--set", "cluster-node-timeout=500", "--set", "repl-diskless-sync-delay=0", "--seeds", "1..2", "--jobs", "2")


class Testbed(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="norn-testbed-")
        self.addCleanup(folder.cleanup)
        self.folder = folder.name

    def call(self, argv, code=0):
        env = {**os.environ, "NORN_SIM": NORN_SIM, "NORN_RELEASES": self.folder, "PYTHONDONTWRITEBYTECODE": "1", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
        done = subprocess.run(argv, cwd=self.folder, env=env, capture_output=True, text=True, timeout=LIMIT_S, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def sim(self, *words, code=0):
        return self.call([NORN_SIM, *words], code)

    def write(self, name, text, encoding="utf-8"):
        with open(os.path.join(self.folder, name), "w", encoding=encoding, newline="") as file:
            file.write(text)

    def read(self, name):
        with open(os.path.join(self.folder, name), encoding="utf-8") as file:
            return file.read()

    def test_the_layout_of_a_running_cluster_is_played_and_its_run_explained(self):
        self.sim("serve", "--port", "0", "--stepped", "--run", "redis-cli -p $NORN_PORT CLUSTER NODES > cluster-nodes.txt")
        study = self.sim("whatif", *SMALL, "--nodes", "cluster-nodes.txt", "--faults", "host", "--no-advice", "--json", "--report", "out")
        self.assertEqual(json.loads(study.stdout)["nodes"], 6)
        worst = json.loads(study.stdout)["faults"][0]["outage"]["worst"]["seed"]
        self.sim("run", f"out/host-{worst}.toml", "--log", "night.log")
        self.assertIn("took over", self.sim("explain", "night.log").stdout)
        self.assertEqual(json.loads(self.sim("explain", "night.log", "--json", "--exit-code").stdout)["state"], "served")

    def test_run_gives_the_figures_of_whatif_for_its_files(self):
        study = json.loads(self.sim("whatif", *SMALL, "--set", "target-sync-replicas=0", "--faults", "partition,restart", "--report", "out", "--json").stdout)
        self.assertEqual([advice["setting"] for advice in study["advice"]][-1:], ["target-sync-replicas 1"])
        for fault in study["faults"]:
            worst = fault["outage"]["worst"]
            story = f"out/{fault['name']}-{worst['seed']}.toml"
            self.write("planned.toml", self.sim("plan", story).stdout)
            for file in (story, "planned.toml"):
                run = json.loads(self.sim("run", file, "--json").stdout)["runs"][0]
                self.assertAlmostEqual(run["outage_s"], worst["seconds"], delta=0.0015)
                self.assertEqual(run["writes_lost"], fault["lost"]["all"][worst["seed"] - 1]["writes"])
        nodes = self.sim("serve", story, "--port", "0", "--stepped", "--run", "redis-cli -p $NORN_CONTROL nodes").stdout
        self.assertEqual([node["zone"] for node in json.loads(nodes)], list("abccab"))

    def test_each_server_has_its_own_defaults(self):
        self.write("valkey.conf", "cluster-enabled yes\nappendonly yes\n")
        servers = json.loads(self.sim("whatif", *SMALL, "--config", "valkey.conf", "--server", "both", "--faults", "partition", "--no-advice",
                                      "--json", "--report", "out").stdout)["servers"]
        self.assertGreater(servers["valkey"]["faults"][0]["lost"]["p50"]["writes"], 0)
        self.assertEqual(servers["valkey"]["options_left_out"], [])
        self.assertEqual(servers["norn"]["faults"][0]["lost"]["worst"]["writes"], 0)
        self.assertEqual(servers["norn"]["options"]["target-sync-replicas"], "1")
        worst = servers["norn"]["faults"][0]["outage"]["worst"]
        run = json.loads(self.sim("run", f"out/norn/partition-{worst['seed']}.toml", "--max-lost", "0", "--json").stdout)["runs"][0]
        self.assertAlmostEqual(run["outage_s"], worst["seconds"], delta=0.0015)

    def test_a_worse_cluster_fails_against_its_baseline_and_no_secret_is_written(self):
        self.write("valkey.conf", "cluster-enabled yes\r\nrequirepass hunter2\r\nmasterauth hunter2\r\n", "utf-16")
        ask = ("whatif", "--config", "valkey.conf", "--faults", "host", "--no-advice", "--seeds", "1..1")
        first = self.sim(*ask, "--set", "cluster-node-timeout=500", "--json", "--report", "out")
        self.write("last.json", first.stdout, "utf-16")
        worse = self.sim(*ask, "--set", "cluster-node-timeout=1000", "--baseline", "last.json", "--junit", "out/junit.xml", code=1)
        self.assertRegex(worse.stdout, r"silent host: worst outage: (0\.9|1\.)\d+ s with seed 1, and 0\.\d+ s in the baseline")
        self.assertIn("requirepass", worse.stdout)
        written = [self.read("out/" + name) for name in os.listdir(os.path.join(self.folder, "out"))]
        self.assertNotIn("hunter2", "".join([first.stdout, first.stderr, worse.stdout, *written]))

    def test_a_cluster_that_takes_no_writes_is_never_green(self):
        said = self.sim("whatif", *SMALL, "--set", "min-replicas-to-write=2", "--replicas", "1", "--faults", "kill", code=1).stdout
        self.assertIn("no figures", said)
        self.assertIn("min-replicas-to-write is 2, and a shard has 1: it never takes writes", said)
        self.write("idle.toml", 'name = "idle"\nduration = "1s"\n[node.options]\nmin-replicas-to-write = 2\n'
                   '[cluster]\nshards = 3\nseed_config = true\n[workload]\nwrite = 1\n')
        said = self.sim("run", "idle.toml", code=1).stderr
        self.assertIn("FAIL: the cluster never took writes", said)
        self.assertIn("idle.toml: warning: min-replicas-to-write asks for more replicas", said)

    def test_a_story_without_checks_says_so(self):
        story = 'name = "calm"\nduration = "200ms"\n[clients]\ncount = 1\n[workload]\nwrite = 1\n'
        for checks in ("", 'checks = "all"\n'):
            self.write("calm.toml", checks + story)
            self.assertEqual("WARNING: nothing was checked" in self.sim("run", "calm.toml").stderr, not checks)

    def test_help_shows_five_verbs_and_help_all_the_others(self) -> None:
        def verbs(*words: str) -> list[str]:
            return re.findall(r"^  ([a-z][a-z-]+)  ", self.sim(*words).stdout, re.M)
        for words in ("--help", "help"):
            self.assertEqual(verbs(words), ["whatif", "run", "explore", "serve", "explain"])
        self.assertLessEqual({"whatif", "minimise", "campaign", "replay"}, set(verbs("help", "all")))
        for topic in ("all", "scenario", "keys", *verbs("help", "all")):
            self.assertNotRegex(self.sim("help", topic).stdout, r"\bstory\b|(?<!norn-sim )\bstories\b(?!  )", topic)

    def test_help_scenario_is_short_and_its_example_meets_or_exceeds_bounds(self) -> None:
        guide, keys = self.sim("help", "scenario").stdout, self.sim("help", "keys").stdout
        self.assertLess(guide.count("\n"), 60)
        for kind in re.findall(r"^  (\w+)  ", guide, re.M):
            self.assertIn(f"[faults.{kind}]", keys)
        self.write("example.toml", "\n".join(re.findall(r"^    (.*)$", guide, re.M)))
        run = json.loads(self.sim("run", "example.toml", "--json").stdout)["runs"][0]
        self.sim("run", "example.toml", "--max-lost", str(run["writes_lost"]), "--max-outage", f"{run['outage_s']}s")
        self.assertIn("check=max_lost", self.sim("run", "example.toml", "--max-lost", str(run["writes_lost"] - 1), code=1).stdout)
        failed = self.sim("run", "example.toml", "--seeds", "1..2", "--max-outage", "10ms", "--junit", "run.xml", code=1)
        self.assertEqual(failed.stdout.count("check=max_outage"), 2)
        self.assertRegex(self.read("run.xml"), r"--max-outage=10ms --seed 1\n.*the bound is 10ms")
        self.write("far.toml", self.read("example.toml").replace("target = 0", "target = 12"))
        self.assertIn("target = 12 strikes node0", self.sim("run", "far.toml", "--max-lost", "0", "--report", "out", code=1).stderr)
        self.assertIn('"check":"max_lost"', self.read("out/primary_cut_off-1.html"))
        self.assertIn("with its unit", self.sim("run", "example.toml", "--max-outage", "6", code=2).stderr)

    def test_a_figure_that_was_not_measured_meets_no_bound(self) -> None:
        self.write("reads.toml", 'name = "reads"\nduration = "200ms"\n[clients]\ncount = 1\n[workload]\nread = 1\n')
        self.assertIn("were not counted", self.sim("run", "reads.toml", "--max-lost", "0", code=1).stderr)
        self.write("typed.toml", self.read("reads.toml") + "write = 1\ntyped = 1\n[cluster]\nshards = 3\n")
        self.assertIn("workload.typed are not counted", self.sim("run", "typed.toml", "--max-lost", "0", code=2).stderr)

    def test_writes_lost_after_a_takeover_count(self) -> None:
        self.write("split.toml", 'name = "split"\nduration = "4s"\nchecks = "all"\n[clients]\ncount = 4\n[cluster]\nshards = 1\nreplicas = 1\n'
                   '[node.options]\nrepl-diskless-sync-delay = 0\n'
                   '[drill]\nkind = "script"\nsteps = ["1s cut 0 1 2s", "1s send 1 CLUSTER FAILOVER TAKEOVER"]\n')
        self.assertRegex(self.sim("run", "split.toml", "--max-lost", "0", code=1).stderr, r"\d\d+ acknowledged writes were lost")

    def test_max_lost_counts_the_workload_of_a_scenario_with_steps(self) -> None:
        steps = ('name = "steps"\nduration = "1s"\nchecks = "all"\n[clients]\ncount = 4\n[workload]\nwrite = 1\n[cluster]\nshards = 1\nreplicas = 2\n'
                 'node_timeout = "500ms"\n[node.options]\nrepl-diskless-sync-delay = 0\n[drill]\nsteps = ["500ms {} 0 2s"]\n')
        self.write("killed.toml", steps.format("kill"))
        self.assertIn("lost=0", self.sim("run", "killed.toml", "--max-lost", "0").stdout)
        self.write("isolated.toml", steps.format("isolate"))
        self.assertRegex(self.sim("run", "isolated.toml", "--max-lost", "0", code=1).stderr, r"\d\d+ acknowledged writes were lost")

    def test_explore_without_an_older_engine_says_that_it_checked_no_upgrade(self) -> None:
        said = self.sim("explore", "--seeds", "11..12", "--jobs", "1").stdout
        self.assertIn("1 seeds left out", said)
        self.assertIn("no upgrade was checked", said)

    def test_the_shard_that_replaces_sentinel_fails_over_and_passes_all_checks(self) -> None:
        self.write("sentinel.conf", "sentinel monitor shop 192.0.2.1 6379 2\n")
        said = self.sim("whatif", "--config", "sentinel.conf", *SMALL, "--endpoints", "2", "--faults",
                        "host,restart", "--writes-per-second", "50", "--max-outage", "2s", "--max-lost", "0", "--no-advice", "--report", "out").stdout
        self.assertIn("would replace a Sentinel set: 5 nodes (with 1 witness and 2 endpoint-only nodes) in 1 shard", said)
        self.assertIn("Sentinel itself is not modelled", said)
        written = next(name for name in os.listdir(os.path.join(self.folder, "out")) if re.fullmatch(r"host-\d\.toml", name))
        self.write("all.toml", re.sub(r"checks = \[.*?\]", 'checks = "all"', self.read("out/" + written), flags=re.S))
        self.sim("run", "all.toml", "--max-outage", "2s")

    def test_the_outage_of_the_last_restart_has_an_end(self) -> None:
        # With this seed, the restart ends within a millisecond of its last primary's return.
        self.sim("whatif", "--server", "valkey", "--set", "cluster-node-timeout=2000", "--faults", "restart", "--seeds", "6..6", "--no-advice",
                 "--max-outage", "10s")

    def test_an_upgrade_without_its_engine_is_refused(self):
        self.assertIn("norn-engine.so is missing", self.sim("whatif", "--faults", "upgrade", code=2).stderr)


if __name__ == "__main__":
    unittest.main()
