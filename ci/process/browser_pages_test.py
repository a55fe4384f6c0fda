"""The live status page and the reports of norn-sim in Chromium, on a phone's screen in dark mode. Screenshots go to build/ci/browser_pages."""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import unittest

from browser import Browser
from bundle_test import BundleCase
from explain_test import NORN_SIM
from harness import HOST, NORN, ROOT, free_port, require_application, wait_for
from status_test import InfoServer
from statuses import address

SCREENSHOTS = os.path.join(ROOT, "build", "ci", "browser_pages")
PHONE_WIDTH = 390

# Returns the texts whose contrast with their background is below WCAG's 4.5. Switched-off chips and colour keys are no text to read.
# A canvas blends the colours as the browser does.
PALE_TEXTS = """(() => {
  const paint = document.createElement('canvas').getContext('2d', {willReadFrequently: true});
  const probe = document.body.appendChild(document.createElement('i'));
  probe.style.color = 'Canvas';
  const paper = getComputedStyle(probe).color;
  probe.remove();
  const luminanceAfter = (colour, alpha) => {
    Object.assign(paint, {fillStyle: colour, globalAlpha: alpha}).fillRect(0, 0, 1, 1);
    const [r, g, b] = [...paint.getImageData(0, 0, 1, 1).data].map(c => c <= 10 ? c / 3295 : ((c / 255 + 0.055) / 1.055) ** 2.4);
    return 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
  };
  const isPale = element => {
    const styles = [];
    for (let at = element; at; at = at.parentElement) styles.unshift(getComputedStyle(at));
    const back = [paper, ...styles.map(style => style.backgroundColor)].map(colour => luminanceAfter(colour, 1)).at(-1);
    const ink = luminanceAfter(styles.at(-1).color, styles.reduce((alpha, style) => alpha * style.opacity, 1));
    return Math.max(ink / back, back / ink) < 4.5;
  };
  const hasText = element => [...element.childNodes].some(node => node.nodeType === Node.TEXT_NODE && node.data.trim());
  return [...document.querySelectorAll('body *:not(svg *, .off, .key)')].filter(one => one.checkVisibility() && hasText(one) && isPale(one)).map(one => one.textContent);
})()"""

SCENARIO = """
name = "faults"
duration = "9s"
checks = ["one_claimant"]
[node.options]
appendonly = "yes"
repl-diskless-sync-delay = 0
target-sync-replicas = 0
[cluster]
shards = 3
replicas = 1
node_timeout = "1s"
seed_config = true
[clients]
count = 2
[workload]
write = 1
"""


def fault(at, kind, lasts, target=0, more=""):
    return f'[[plan]]\nat = "{at}"\nkind = "{kind}"\ntarget = {target}\nlasts = "{lasts}"\n{more}\n'


# reason: Chromium is an optional package. owner: net/status/tool
@unittest.skipUnless(shutil.which("chromium"), "needs chromium")
class PageCase(BundleCase):
    def setUp(self):
        require_application("the pages on a phone")
        super().setUp()

    def open(self, url, ready):
        self.browser = Browser(url, self.path("profile"), width=PHONE_WIDTH, is_dark=True)
        self.addCleanup(self.browser.close)
        self.addCleanup(self.take_screenshot)
        self.until(ready)

    def take_screenshot(self):
        os.makedirs(SCREENSHOTS, exist_ok=True)
        self.browser.screenshot(os.path.join(SCREENSHOTS, self._testMethodName + ".png"))

    def until(self, script):
        return wait_for(lambda: self.browser.evaluate(script), script, 60)

    def texts(self, selector):
        return self.browser.evaluate(f"[...document.querySelectorAll({selector!r})].map(one => one.textContent)")

    def assert_fits(self):
        self.assertEqual(self.browser.evaluate("[innerWidth, document.documentElement.scrollWidth]"), [PHONE_WIDTH, PHONE_WIDTH])

    def assert_legible(self):
        for is_dark in (False, True):
            self.browser.set_dark(is_dark)
            self.assertEqual(self.browser.evaluate(PALE_TEXTS), [], f"dark: {is_dark}")


class LivePage(PageCase):
    def watch(self, server):
        port = free_port()
        self.tool = subprocess.Popen([NORN, "--status", address(server), "--web", str(port)], stdout=subprocess.PIPE)
        self.addCleanup(self.tool.communicate)
        self.addCleanup(self.tool.kill)
        self.assertIn(str(port), self.tool.stdout.readline().decode())
        self.open(f"http://{HOST}:{port}/", "document.querySelector('#nodes') !== null")

    def await_verdict(self, verdict):
        self.until(f"document.querySelector('#verdict b').textContent === '{verdict}'")

    def await_refresh(self):
        self.until(f"document.querySelector('main > small').textContent !== {self.browser.text('main > small')!r}")

    def test_a_table_keeps_its_scroll_position(self):
        primary, _, witness = self.shard()
        self.watch(witness)
        table = "document.querySelector('#nodes').parentElement"
        self.assertEqual(self.browser.evaluate(f"{table}.scrollLeft = 120; {table}.scrollLeft"), 120)
        primary.kill()
        self.await_verdict("degraded")
        self.await_refresh()
        self.assertEqual(self.browser.evaluate(f"{table}.scrollLeft"), 120)
        self.assert_fits()

    def test_the_verdict_changes_while_text_is_selected(self):
        primary, _, witness = self.shard()
        self.watch(witness)
        self.await_verdict("healthy")
        self.browser.evaluate("getSelection().selectAllChildren(document.querySelector('#survival h2'))")
        primary.kill()
        self.await_verdict("degraded")
        self.assertEqual(self.browser.evaluate("getSelection().toString()"), "What it would survive")

    def test_a_dead_node_has_a_next_step(self):
        primary, _, witness = self.shard()
        primary.kill()
        status = self.await_status(witness, lambda status: [one["code"] for one in status["problems"]][:1] == ["silent"])
        self.watch(witness)
        steps = status["problems"][0]["steps"]
        self.assertTrue(steps, status["problems"][0])
        self.until(f"document.querySelector('.problem li').textContent.startsWith({json.dumps(steps[0]['text'])})")

    def test_every_state_is_legible_in_both_modes(self):
        primary, _, witness = self.shard({"cluster-replica-no-failover": "yes"})
        self.watch(witness)
        self.assert_legible()
        primary.kill()
        self.await_verdict("down")
        self.assert_legible()
        self.assert_fits()

    def test_a_page_without_its_tool_says_so_above_all_else(self):
        self.watch(self.shard()[2])
        self.tool.kill()
        self.until("document.body.className === 'stale'")
        # The bar is a pseudo-element of the body.
        self.assertEqual(self.browser.evaluate("document.elementFromPoint(100, innerHeight - 8).tagName"), "BODY")
        self.assertNotIn("healthy", self.browser.evaluate("document.title"))

    def test_replicated_writes_count_once_and_a_silent_primary_has_no_load(self):
        answers = [True]
        load = "instantaneous_ops_per_sec:700"
        primary = InfoServer(lambda _: f"role:master {load}" if answers else None)
        replica = InfoServer(lambda _: f"role:slave master_host:{HOST} master_port:{primary.port} master_link_status:up {load}")
        for server in (primary, replica):
            self.addCleanup(server.server_close)
            self.addCleanup(server.shutdown)
        self.watch(replica)
        bar = "document.querySelector('figure rect title').textContent"
        self.assertEqual(self.until(f"/: [1-9]/.test({bar}) && {bar}"), "shard 1: 700 ops/s")
        self.assertEqual(self.texts("figure:nth-of-type(3) .y span")[0], "800 ops/s")
        answers.clear()
        self.until(f"{bar} === 'not known'")


class ReportCase(PageCase):
    def open_report(self, *words):
        done = subprocess.run([NORN_SIM, *words, "--report", self.path("report")], capture_output=True, text=True, timeout=300, check=False)
        pages = list(pathlib.Path(self.path("report")).glob("*.html"))
        self.assertEqual(len(pages), 1, done.stdout + done.stderr)
        self.open(pages[0].as_uri(), "document.body.dataset.ready === 'yes'")


class RunReport(ReportCase):
    def simulate(self, plan, *words):
        pathlib.Path(self.path("faults.toml")).write_text(SCENARIO + "".join(plan), encoding="utf-8")
        self.open_report("run", self.path("faults.toml"), "--seed", "1", *words)
        return self.texts("#cause li")

    def test_the_fault_that_caused_the_outage_is_blamed_and_not_a_later_one(self):
        cause = self.simulate([fault("1s", "isolate", "5s"), fault("1100ms", "clock_offset", "4s", more="ms = 5"), fault("1200ms", "refused", "4s")])
        self.assertIn("was cut off from the other nodes", cause[0])
        self.assertNotIn("Also at work", " ".join(cause))

    def test_a_later_fault_is_blamed_if_it_caused_the_outage(self):
        cause = self.simulate([fault("1s", "refused", "5s"), fault("1100ms", "isolate", "5s"), fault("1200ms", "pause", "4s")])
        self.assertIn("stood still", cause[0])

    def test_shards_count_from_one(self):
        self.assertIn("node0, the primary of shard 1,", self.simulate([fault("1s", "host_dead", "3s")])[0])
        self.assertEqual({text.split(" \u00b7")[0] for text in self.texts("text.epoch") if "shard" in text}, {"shard 1", "shard 2", "shard 3"})

    def test_each_bound_has_a_row(self):
        self.simulate([fault("1s", "isolate", "4s")], "--max-lost", "0", "--max-outage", "60s")
        self.assertEqual(self.texts("#checks td:first-child"), ["one_claimant", "max_lost", "max_outage"])
        self.assertEqual(self.texts("#checks tr.failed td:first-child"), ["max_lost"])

    def test_an_outage_of_all_nodes_is_drawn_for_each_shard(self):
        self.simulate([fault("1s", "crash", "3s", target) for target in range(6)])
        self.assertEqual(self.browser.evaluate("new Set([...document.querySelectorAll('rect.no-writes')].map(one => one.getAttribute('y'))).size"), 3)

    def test_it_fits_a_phone_and_follows_dark_mode(self):
        self.simulate([fault("1s", "isolate", "4s")], "--max-lost", "0")
        self.assert_fits()
        self.assert_legible()
        self.assertEqual(self.browser.evaluate("getComputedStyle(document.documentElement).colorScheme"), "dark")


class IncidentReport(ReportCase):
    def explain(self, server):
        self.bundle(server)
        self.open_report("explain", self.path("bundle"))
        return " ".join(self.browser.text("#telling").split())

    def test_it_names_a_stop_before_a_restart(self):
        primary, witness = self.end_primary(signal.SIGTERM, {"shutdown-on-sigterm": "now"})
        self.restart_with_log(primary)
        self.assertRegex(self.explain(witness), f"Cause: At \\S+ {HOST}_{primary.port} shut down")

    def test_it_names_a_crash_before_a_restart(self):
        primary, witness = self.end_primary(signal.SIGSEGV)
        self.restart_with_log(primary)
        self.assertIn(f"Cause: {HOST}_{primary.port} crashed", self.explain(witness))
        self.assert_fits()
        self.assert_legible()

    def test_an_outage_of_the_whole_cluster_is_red_in_every_lane(self):
        primary, replica, witness = self.shard()
        primary.kill()
        self.await_named(replica, witness)
        nodes = [self.restart(primary), replica, witness]
        self.bundle(witness)  # which waits until the recordings have the failover
        shutil.rmtree(self.path("bundle"))
        for node in nodes:
            node.suspend()
        for node in nodes:
            node.kill()
        nodes = [self.restart(node) for node in nodes]
        self.assertIn("No node of these logs served", self.explain(nodes[2]))
        self.assertEqual(self.browser.evaluate("document.querySelector('g.lane').dataset.node"), "whole cluster")
        # The top two lanes are the cluster's and the shard's. Each bar is [top, left, right].
        red, green = (self.browser.evaluate(f"[...document.querySelectorAll('rect.{kind}')].map(one => one.getBBox()).map(box => [box.y, box.x, box.x + box.width])")
                      for kind in ("outage", "served"))
        _, left, right = max((bar for bar in red if bar[0] == min(red)[0]), key=lambda bar: bar[2] - bar[1])
        self.assertEqual([bar for bar in green if bar[1] < (left + right) / 2 < bar[2]], [])
        self.assertEqual(len([bar for bar in red if bar[1] < (left + right) / 2 < bar[2]]), 2)


if __name__ == "__main__":
    unittest.main()
