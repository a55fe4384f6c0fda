"""`norn-sim explain` on logs of real clusters (scenarios/tools/explain/testdata), in every form in which people save them."""

import glob
import gzip
import os
import re
import subprocess
import tempfile
import unittest

from harness import ROOT

NORN_SIM = os.environ.get("NORN_SIM", os.path.join(ROOT, "build", "release", "norn-sim"))
DATA = os.path.join(ROOT, "scenarios", "tools", "explain", "testdata")


def explain(*words: str, text: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run([NORN_SIM, "explain", *words], input=text, capture_output=True, text=True, timeout=60, check=False)


def told(*words: str, text: str = "") -> str:
    """What it says, in one line, so that it does not matter where lines end."""
    done = explain(*words, text=text)
    assert done.returncode == 0, done.stderr
    return " ".join(done.stdout.split())


def logs(case: str) -> list[str]:
    return sorted(glob.glob(os.path.join(DATA, case, "*.log")))


class RealLogs(unittest.TestCase):
    def test_a_failover_of_redis(self) -> None:
        story = told(*logs("failover"))
        self.assertIn("23:14:14.201 7101 failed, and 7106 took over: its slots had no primary for 3.8 s: 3.2 s until it was declared "
                      "failed, 0.6 s until votes were asked for, 0.036 s until they were there.", story)
        self.assertIn("Why did 7107 not take over? - 7106 was faster: 7107 would have asked for votes at 23:14:18.116", story)
        order = ["7106 and 7107 lost the connection with 7101", "7102 and 7103 declared 7101 failed", "7106 asked for votes, epoch 7",
                 "7102 and 7103 voted for 7106, epoch 7", "7106 won the election", "the cluster was up for 7102, 7103, 7104, 7105, 7106 and 7107",
                 "7101 started", "7101 became a replica of 7106"]
        found = [story.find(sentence) for sentence in order]
        self.assertNotIn(-1, found)
        self.assertEqual(found, sorted(found))

    def test_a_failover_of_norn(self) -> None:
        self.assertIn("7301 failed, and 7304 took over: its slots had no primary for 0.4 s", told(*logs("norn")))

    def test_a_majority_was_lost(self) -> None:
        story = told(*logs("no_majority"))
        self.assertIn("7101 failed, and 7104 did not take over by 23:31:21.488, where its log ends.", story)
        self.assertIn("7103 voted for it and no vote of 7102 is logged [no majority]", story)
        self.assertIn("7101 and 7102 were gone together", story)

    def test_the_data_was_too_old(self) -> None:
        story = told(*logs("data_too_old"))
        self.assertIn("Why did 7106 not take over? - It was not allowed to ask for votes [data too old]", story)
        self.assertIn("7101 refused to let 7106 follow: NOAUTH", story)


class Pastes(unittest.TestCase):
    """What people have really: a few lines, of one node or several, with remarks between them."""

    def tell(self, name: str) -> str:
        return told(os.path.join(DATA, "pastes", name + ".log"))

    def test_redis_4_by_grep(self) -> None:
        story = self.tell("redis4_early")
        self.assertIn("7005 took over, most likely in its place: its slots had no primary for 25.9 s", story)
        self.assertIn("7002 learnt of the failure only 0.060 s after it had denied the vote: the replica was too early", story)
        self.assertNotIn("CLUSTERDOWN). 1", story)

    def test_the_only_copy_of_the_data_is_not_given_away(self) -> None:
        story = self.tell("old_slots")
        self.assertIn("replica lost the connection with its primary and did not take over", story)
        self.assertIn("redis-cli -h 192.0.2.32 -p 6380 CLUSTER NODES", story)
        self.assertIn("replica holds the only copy of the data: never send it CLUSTER REPLICATE", story)

    def test_what_is_not_known_is_said(self) -> None:
        self.assertIn("a1a1a1a1 failed, and b2b2b2b2 most likely took over", self.tell("one_survivor"))
        story = self.tell("no_request")
        self.assertIn("a1a1a1a1 failed. No request for votes is logged. Whether a replica took over is not known", story)
        self.assertIn("down, from 15:47:13.844 on", story)

    def test_a_survivor_names_the_winner(self) -> None:
        story = self.tell("named_winner")
        self.assertIn("a1a1a1a1 failed, and b2b2b2b2 took over: its slots had no primary for at least 0.9 s", story)
        self.assertNotIn("not known", story)

    def test_cluster_nodes_between_the_lines(self) -> None:
        story = self.tell("remarks")
        self.assertIn("Slots 0-5460: served again since 10:03:55.965, by 192.0.2.41:7005.", story)
        self.assertIn("192.0.2.41:7001 failed, and 192.0.2.41:7005 took over", story)
        self.assertIn("Skipped: 2 lines", story)

    def test_sentinel(self) -> None:
        story = self.tell("sentinel")
        self.assertIn("mymaster: 192.0.2.52:6379 replaced 192.0.2.51:6379 as its primary, 6 min 1 s after a Sentinel first missed it.", story)
        self.assertIn("(-failover-abort-not-elected): this Sentinel was not elected", story)


A, B, C = "a1" * 20, "b2" * 20, "c3" * 20


def paste(*lines: str) -> str:
    return told("-", text="\n".join(lines) + "\n")


class Fragments(unittest.TestCase):
    """Lines as they stand in issues and chats."""

    def test_times_of_day_only_under_headings(self) -> None:
        story = paste("voter:", "06:13:48.808 * Marking node M1 as failing (quorum reached).", "* S1",
                      "06:13:31.000 # Connection with master lost.", "06:13:49.284 # Starting a failover election for epoch 6.",
                      "06:13:59.229 # Currently unable to failover: Failover attempt expired.")
        self.assertIn("M1 failed, and S1 did not take over by 06:13:59.229", story)
        self.assertNotIn("Jan", story)

    def test_labels_and_a_primary_that_fails_twice(self) -> None:
        story = paste(f"one - 11:M 17 Nov 21:22:08.747 * FAIL message received from {B} about {A}",
                      f"two - 12:M 17 Nov 21:22:20.123 * Clear FAIL state for node {A}: is reachable again and nobody is serving its slots",
                      f"one - 11:M 17 Nov 21:22:30.717 * FAIL message received from {B} about {A}")
        self.assertIn("Told from the logs of one and two.", story)
        self.assertIn("21:22:08.747 a1a1a1a1 failed, and came back by 21:22:20.123: no replica took over.", story)
        self.assertIn("21:22:30.717 a1a1a1a1 failed.", story)

    def test_a_replica_that_fails_is_no_outage(self) -> None:
        story = paste(f"1:M 15 Nov 2022 00:51:26.317 * FAIL message received from {B} about {A}",
                      f"1:M 15 Nov 2022 00:51:37.741 * Clear FAIL state for node {A}: replica is reachable again.")
        self.assertIn("do not show a primary that failed", story)

    def test_a_takeover_alone_is_no_failure(self) -> None:
        story = paste("18:06:38.742 warning redis[6033]: Failover election won: I'm the new master.",
                      "18:06:38.778 warning redis[6026]: Failover election won: I'm the new master.")
        self.assertIn("pid 6026 took over from its primary at 18:06:38.778. These logs do not say whether", story)
        self.assertIn("pid 6033 took over", story)

    def test_a_late_report_of_the_winner_does_not_lengthen_the_outage(self) -> None:
        story = paste(f"8:M 24 Oct 2026 06:39:46.900 * FAIL message received from {C} () about {A} ()",
                      f"8:M 24 Oct 2026 06:52:00.000 * A failover occurred in shard {C}; node {A} () failed over to node {B} () "
                      "with a config epoch of 8")
        self.assertIn("b2b2b2b2 took over by 06:52:00.000; when exactly is not known", story)

    def test_a_replica_that_only_loses_its_primary(self) -> None:
        story = paste("[12] 25 Apr 15:02:30.462 \\* Connecting to MASTER 192.0.2.4:6379",
                      "[12] 25 Apr 15:02:30.463 # Error condition on socket for SYNC: Connection refused")
        self.assertIn("was cut off from 192.0.2.4:6379 (error: Connection refused), and logs no takeover", story)

    def test_sentinels_newest_line_first(self) -> None:
        primary = "mymaster 192.0.2.1 6379"
        lines = [f"1:X 20 Apr 2021 21:52:1{second}.000 # {event}" for second, event in enumerate([
            f"+sdown slave 192.0.2.2:6379 192.0.2.2 6379 @ {primary}", f"+sdown master {primary}", f"+odown master {primary} #quorum 2/2",
            f"-failover-abort-no-good-slave master {primary}", f"-odown master {primary}", "+tilt #tilt mode entered"])]
        story = paste(*lines)
        self.assertEqual(paste(*reversed(lines)), story)
        for part in ("mymaster: no new primary is logged in place of 192.0.2.1:6379.", "could not reach (+sdown): 192.0.2.2:6379.",
                     "entered TILT mode at 21:52:15.000"):
            self.assertIn(part, story)

    def test_a_promotion_without_switch_master(self) -> None:
        self.assertIn("mymaster: 192.0.2.2:6379 replaced 192.0.2.1:6379",
                      paste("1:X 20 Apr 2021 21:52:17.000 # +promoted-slave slave 192.0.2.2:6379 192.0.2.2 6379 @ mymaster 192.0.2.1 6379"))


class Truth(unittest.TestCase):
    """`norn-sim explain-check`; more seeds and stories by the same command."""

    def check(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([NORN_SIM, "explain-check", *words], capture_output=True, text=True, timeout=600, check=False, cwd=ROOT)

    def test_nothing_false_is_said_of_cluster_stories(self) -> None:
        stories = ("k_of_n", "paused_primary", "rolling_partitions", "manual_failover")
        done = self.check(*(f"scenarios/cluster/{story}.toml" for story in stories), "--seeds", "1..1")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"\nall +[1-9]\d\d+ +[0-4]?\d% +0\n")

    def test_a_story_without_a_cluster_is_refused(self) -> None:
        done = self.check("scenarios/smoke.toml")
        self.assertEqual(done.returncode, 2)
        self.assertIn("has no [cluster]", done.stderr)


class Forms(unittest.TestCase):
    """The same logs, saved by others, tell the same."""

    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory(prefix="norn-explain-")
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        self.plain = told(*logs("failover"))

    def save(self, change) -> list[str]:
        """Each log, changed and written into the folder."""
        paths = []
        for path in logs("failover"):
            with open(path, encoding="utf-8") as file:
                name, content = change(os.path.basename(path), file.read())
            paths.append(os.path.join(self.folder, name))
            with open(paths[-1], "wb") as out:
                out.write(content)
        return paths

    def test_as_editors_save_them(self) -> None:
        self.assertEqual(told(*self.save(lambda name, text: (name, text.replace("\n", "\r\n").encode("utf-16")))), self.plain)

    def test_packed(self) -> None:
        self.assertEqual(told(*self.save(lambda name, text: (name + ".1.gz", gzip.compress(text.encode())))), self.plain)

    def test_rotated_in_the_midst(self) -> None:
        paths = self.save(lambda name, text: (name, text.encode()))
        for path in paths:
            with open(path, encoding="utf-8") as file:
                lines = file.readlines()
            for part, content in ((path + ".1", lines[:12]), (path, lines[12:])):
                with open(part, "w", encoding="utf-8") as out:
                    out.writelines(content)
        self.assertEqual(told(self.folder), self.plain)

    def test_all_in_one_stream(self) -> None:
        def lines(path: str) -> list[str]:
            with open(path, encoding="utf-8") as file:
                return [f"{os.path.basename(path)[:-4]}  | {line}" for line in file]
        self.assertEqual(told("-", text="".join(line for path in logs("failover") for line in lines(path))), self.plain)

    def test_with_a_clock_that_is_ahead(self) -> None:
        """One node logs in another time zone."""
        def ahead(name: str, text: str) -> tuple[str, bytes]:
            if name != "7103.log":
                return name, text.encode()
            return name, re.sub(r" 2026 23:", " 2026 21:", text).encode()
        story = told(*self.save(ahead))
        self.assertIn("The clock of 7103 was 2 h 0 min behind; its times are corrected here.", story)
        self.assertIn("7102 and 7103 voted for 7106, epoch 7", story)

    def test_without_the_log_of_the_winner(self) -> None:
        story = told(*[path for path in logs("failover") if "7106" not in path])
        self.assertRegex(story, r"7101 failed, and [0-9a-f]{8} took over")


class Usage(unittest.TestCase):
    def test_what_cannot_be_read_is_said(self) -> None:
        for words, why in ((("/no/such",), "cannot be read"), ((os.path.join(ROOT, "ci", "process", "harness.py"),), "no line in it is one of a norn, Valkey or Redis log"),
                           ((*logs("norn"), "--from", "noon"), "is no time")):
            done = explain(*words)
            self.assertEqual(done.returncode, 2, done.stdout)
            self.assertIn(why, done.stderr)

    def test_the_page(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            done = explain(*logs("failover"), "--report", folder)
            self.assertEqual(done.returncode, 0, done.stderr)
            (page,) = glob.glob(folder + "/*.html")
            with open(page, encoding="utf-8") as file:
                self.assertIn("7106 took over", file.read())


if __name__ == "__main__":
    unittest.main()
