"""`norn-sim explain` on logs of real clusters (scenarios/tools/explain/testdata), in every form in which people save them."""

import glob
import gzip
import json
import os
import pathlib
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
        self.assertIn("23:14:14.201 7101 failed, and 7106 took over: its slots had no primary for 3.8 s.", story)
        self.assertIn("It took 3.2 s until the verdict, 0.6 s until the request that won, and 0.036 s until the votes were there.", story)
        self.assertIn("Why did 7107 not take over? - 7106 was faster: 7107 would have asked for votes at 23:14:18.116", story)
        order = ["7106 and 7107 lost the connection with 7101", "7102 and 7103 declared 7101 failed", "7106 asked for votes, epoch 7",
                 "7102 and 7103 voted for 7106, epoch 7", "7106 won the election", "the cluster was up for 7102, 7103, 7104, 7105, 7106 and 7107",
                 "7101 started", "7101 became a replica of 7106"]
        found = [story.find(sentence) for sentence in order]
        self.assertNotIn(-1, found)
        self.assertEqual(found, sorted(found))

    def test_a_failover_of_norn(self) -> None:
        self.assertIn("7301 failed, and 7304 took over: its slots had no primary for at least 0.4 s", told(*logs("norn")))

    def test_a_majority_was_lost(self) -> None:
        story = told(*logs("no_majority"))
        self.assertIn("7101 failed, and 7104 did not take over by 23:31:21.488, where its log ends.", story)
        self.assertIn("7103 voted for it; 7102 logged no answer", story)
        self.assertEqual(story.count("No majority"), 1)
        self.assertLess(story.index("No majority"), story.index("In detail"))
        self.assertNotIn("has other replicas", story)
        self.assertIn("replicas lost 7101 and 7102 at about the same time", story)

    def test_the_data_was_too_old(self) -> None:
        story = told(*logs("data_too_old"))
        self.assertIn("Cause: 7106 was not allowed to ask for votes [data too old]. Cause: At 23:29:52.570 7101 refused to let 7106 replicate (NOAUTH)", story)
        self.assertIn("7101 refused to let 7106 follow: NOAUTH", story)


class Pastes(unittest.TestCase):
    """What people have really: a few lines, of one node or several, with remarks between them."""

    def tell(self, name: str) -> str:
        return told(os.path.join(DATA, "pastes", name + ".log"))

    def test_redis_4_by_grep(self) -> None:
        story = self.tell("redis4_early")
        self.assertIn("7005 took over, most likely in its place: its slots had no primary for 25.9 s", story)
        self.assertIn("7005 asked too early: 7002 denied the vote 0.060 s before it learnt of the failure", story)
        self.assertNotIn("CLUSTERDOWN). 1", story)

    def test_the_only_copy_of_the_data_is_not_given_away(self) -> None:
        story = self.tell("old_slots")
        self.assertIn("replica lost the connection with its primary and did not take over", story)
        self.assertIn("redis-cli -h 192.0.2.32 -p 6380 CLUSTER NODES", story)
        self.assertIn("Never send replica CLUSTER REPLICATE or RESET: it may hold the only copy", story)

    def test_what_is_not_known_is_said(self) -> None:
        self.assertIn("a1a1a1a1 failed, and b2b2b2b2 most likely took over", self.tell("one_survivor"))
        story = self.tell("no_request")
        self.assertIn("a1a1a1a1 failed. No request for votes is logged. Whether a replica took over is not known", story)
        self.assertIn("DOWN: The cluster is down for no_request since 15:47:13.844", story)

    def test_a_survivor_names_the_winner(self) -> None:
        story = self.tell("named_winner")
        self.assertIn("a1a1a1a1 failed, and b2b2b2b2 took over: its slots had no primary for at least 0.9 s", story)
        self.assertIn("With what data b2b2b2b2 took over is not known", story)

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
        self.assertIn("M1 failed, and S1, most likely of that shard, did not take over by 06:13:59.229", story)
        self.assertNotIn("Jan", story)

    def test_labels_and_a_primary_that_fails_twice(self) -> None:
        story = paste(f"one - 11:M 17 Nov 21:22:08.747 * FAIL message received from {B} about {A}",
                      f"two - 12:M 17 Nov 21:22:20.123 * Clear FAIL state for node {A}: is reachable again and nobody is serving its slots",
                      f"one - 11:M 17 Nov 21:22:30.717 * FAIL message received from {B} about {A}")
        self.assertIn("Told from the logs of one and two.", story)
        self.assertIn("21:22:08.747 a1a1a1a1 failed, and came back by 21:22:20.123: most likely no replica took over.", story)
        self.assertIn("21:22:30.717 a1a1a1a1 failed.", story)

    def test_a_replica_that_fails_is_no_outage(self) -> None:
        story = paste(f"1:M 15 Nov 2022 00:51:26.317 * FAIL message received from {B} about {A}",
                      f"1:M 15 Nov 2022 00:51:37.741 * Clear FAIL state for node {A}: replica is reachable again.")
        self.assertIn("do not show a primary that failed", story)

    def test_a_takeover_alone_is_no_failure(self) -> None:
        story = paste("18:06:38.742 warning redis[6033]: Failover election won: I'm the new master.",
                      "18:06:38.778 warning redis[6026]: Failover election won: I'm the new master.")
        self.assertIn("node-6026 took over from its primary at 18:06:38.778. These logs do not say whether", story)
        self.assertIn("node-6033 took over", story)

    def test_a_late_report_of_the_winner_does_not_lengthen_the_outage(self) -> None:
        story = paste(f"8:M 24 Oct 2026 06:39:46.900 * FAIL message received from {C} () about {A} ()",
                      f"8:M 24 Oct 2026 06:52:00.000 * A failover occurred in shard {C}; node {A} () failed over to node {B} () "
                      "with a config epoch of 8")
        self.assertIn("b2b2b2b2 took over by 06:52:00.000; when exactly is not known", story)

    def test_a_replica_that_only_loses_its_primary(self) -> None:
        story = paste("[12] 25 Apr 15:02:30.462 \\* Connecting to MASTER 192.0.2.4:6379",
                      "[12] 25 Apr 15:02:30.463 # Error condition on socket for SYNC: Connection refused")
        self.assertIn("has been cut off from 192.0.2.4:6379 since 15:02:30.463 (error: Connection refused), and logs no takeover", story)

    def test_sentinels_newest_line_first(self) -> None:
        primary = "mymaster 192.0.2.1 6379"
        lines = [f"1:X 20 Apr 2021 21:52:1{second}.000 # {event}" for second, event in enumerate([
            f"+sdown slave 192.0.2.2:6379 192.0.2.2 6379 @ {primary}", f"+sdown master {primary}", f"+odown master {primary} #quorum 2/2",
            f"-failover-abort-no-good-slave master {primary}", f"-odown master {primary}", "+tilt #tilt mode entered"])]
        story = paste(*lines)
        self.assertEqual(paste(*reversed(lines)), story)
        for part in ("DOWN: mymaster: 192.0.2.1:6379 did not answer at 21:52:11.000", "could not reach (+sdown): 192.0.2.2:6379.",
                     "entered TILT mode at 21:52:15.000"):
            self.assertIn(part, story)

    def test_a_promotion_without_switch_master(self) -> None:
        self.assertIn("mymaster: 192.0.2.2:6379 replaced 192.0.2.1:6379",
                      paste("1:X 20 Apr 2021 21:52:17.000 # +promoted-slave slave 192.0.2.2:6379 192.0.2.2 6379 @ mymaster 192.0.2.1 6379"))


def log(node: str, *lines: str) -> list[str]:
    """Lines of one node out of "SECONDS ROLE TEXT"."""
    made = []
    for line in lines:
        second, role, text = line.split(" ", 2)
        made.append(f"{node} | 1:{role} 15 Nov 2022 10:00:{float(second):06.3f} * {text}")
    return made


def listed(node: str, port: int, flags: str, primary: str = "-", slots: str = "", epoch: int = 1) -> str:
    return f"{node} 192.0.2.1:{port}@1{port} {flags} {primary} 0 0 {epoch} connected {slots}"


D = "d4" * 20
STARTS = "oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo"
FAILS = f"Marking node {A} as failing (quorum reached)."


ONE_SHARD = [listed(A, 7001, "master,fail", slots="0-16383"), listed(B, 7002, "slave", A)]


def norn_log(node: str, node_id: str, *more: str, version: str = "0.7.0") -> list[str]:
    return log(node, f"1 M norn is starting: version={version}", f"1 M Node configuration loaded, I'm {node_id}", *more)


class NoElection(unittest.TestCase):
    """Pastes without a line of an election."""

    def test_cluster_nodes_alone(self) -> None:
        story = paste(listed(A, 7001, "master,fail?", slots="0-8191"), listed(B, 7002, "master", slots="8192-16383"),
                      listed(C, 7003, "slave", A))
        self.assertIn("slots 0-8191 still on 192.0.2.1:7001, which does not answer", story)
        self.assertIn("have 1 of 2 votes, and an election needs 2", story)
        self.assertIn("redis-cli -h 192.0.2.1 -p 7003 BGSAVE", story)
        self.assertIn("Run norn-server --status with the address of 192.0.2.1:7003", story)
        self.assertNotIn("-p 7003 CLUSTER NODES", story)

    def test_a_part_of_the_list_proves_no_lost_majority(self) -> None:
        story = paste(listed("M1", 7001, "master,fail", slots="0-5460"), listed("S1", 7003, "slave,nofailover", "M1"))
        self.assertIn("192.0.2.1:7003 has cluster-replica-no-failover yes", story)
        self.assertNotIn("No majority", story)

    def test_norn_nodes_are_judged_by_the_rules_of_norn(self) -> None:
        story = paste(*norn_log("a", A), listed(A, 7001, "master,fail?", slots="0-8191"), listed(B, 7002, "master", slots="8192-16383"),
                      listed(C, 7003, "slave,fail?", A))
        self.assertIn("an estimated 1 of 3 votes", story)
        for wrong in ("only primaries vote", "BGSAVE", "empties its replicas"):
            self.assertNotIn(wrong, story)

    def test_a_witness_votes(self) -> None:
        for lines in (norn_log("c", C, "1 M This node is a witness: it only votes."), norn_log("a", A)):
            self.assertNotIn("No majority", paste(*lines, *ONE_SHARD, listed(C, 7003, "master")))
        self.assertIn("1 of 3 votes", paste(*norn_log("c", C, "1 M This node is a witness: it only votes."), ONE_SHARD[0],
                                            listed(B, 7002, "slave,fail?", A), listed(C, 7003, "master")))

    def test_a_restart_is_safe_only_if_the_primary_is_known_to_be_a_recent_norn(self) -> None:
        for lines, is_risky in ((norn_log("a", A), False), (norn_log("a", A, version="0.5.1"), True), (norn_log("b", B), True)):
            self.assertEqual("empties its replicas" in paste(*lines, *ONE_SHARD), is_risky, lines)

    def test_a_takeover_is_given_if_the_primary_has_ended_and_has_one_replica(self) -> None:
        replica = log("b", f"1 S Node configuration loaded, I'm {B}", "2 S Connecting to MASTER 192.0.2.1:7001",
                      "2 S Successful partial resynchronization with master.", "10 S Connection with master lost.",
                      "11 S Connecting to MASTER 192.0.2.1:7001", "11 S Error condition on socket for SYNC: Connection refused",
                      f"20 S FAIL message received from {C} about {A}", "50 S Error condition on socket for SYNC: Connection refused")
        self.assertIn("-p 7002 CLUSTER FAILOVER TAKEOVER", paste(*replica, *ONE_SHARD))

    def test_the_logs_give_the_advice_unless_a_bundle_has_findings_for_that_time(self) -> None:
        down = {"severity": "down", "text": "Found by the status.", "steps": [{"text": "Wait."}]}
        with tempfile.TemporaryDirectory() as bundle:
            os.mkdir(os.path.join(bundle, "nodes"))

            def story(problems: list[object], *more: str) -> str:
                pathlib.Path(bundle, "status.json").write_text(json.dumps({"exposure": [], "problems": problems}), encoding="utf-8")
                return told(bundle, "-", *more, text="\n".join([*lines, *ONE_SHARD]) + "\n")
            lines = log("b", f"1 S Node configuration loaded, I'm {B}", "2 S Connecting to MASTER 192.0.2.1:7001",
                        "2 S Successful partial resynchronization with master.", "10 S Connection with master lost.",
                        f"20 S FAIL message received from {C} about {A}", "50 S Error condition on socket for SYNC: Connection refused")
            self.assertIn("Found by the status.", story([down]))
            self.assertIn("BGSAVE", story([]))
            self.assertIn("BGSAVE", story([down], "--to", "10:00:30"))

    def test_a_server_that_cannot_start_is_no_replica(self) -> None:
        lines = log("v", f"1 C {STARTS}", "1 M Can't handle RDB format version 70", "1 M Fatal error loading the DB, check server logs. Exiting.")
        self.assertIn("""v could not start ("Can't handle RDB format version 70")""", paste(*lines))
        self.assertEqual(explain("-", "--exit-code", text="\n".join(lines) + "\n").returncode, 4)

    def test_a_suspicion(self) -> None:
        self.assertIn("r got no answer from a1a1a1a1, and no line says that a majority declared it failed",
                      paste(*log("r", f"1 S NODE {A} () possibly failing.")))

    def test_the_cluster_is_up_again(self) -> None:
        story = paste(*log("r", f"1 S {FAILS}", "1 S Cluster state changed: fail", "2 S Cluster state changed: ok"))
        self.assertIn("most likely served again since 10:00:02.000", story)

    def test_the_old_primary_alone(self) -> None:
        line = f"Configuration change detected. Reconfiguring myself as a replica of {B}"
        self.assertIn("b2b2b2b2 took over, most likely from p, by 10:00:01.000", paste(*log("p", f"1 M {line}")))
        self.assertNotIn("took over", paste(*log("r", f"1 S {line}")))

    def test_a_manual_failover_times_out(self) -> None:
        self.assertIn("r was to take over from its primary at a user's request, and did not", paste(*log("r", "6 S Manual failover timed out.")))
        self.assertIn("p gave up the manual failover at 10:00:06.000",
                      paste(*log("p", f"1 M Manual failover requested by replica {B}.", "6 M Manual failover timed out.")))

    def test_short_ids_in_a_table(self) -> None:
        story = paste(*(f"| {line} |" for line in (
            f"7:M 15 Nov 2022 10:00:01.000 * FAIL message received from c3c3c3...(7003) about {A}",
            "7:M 15 Nov 2022 10:00:09.000 * Clear FAIL state for node a1a1a…: is reachable again and nobody is serving its slots")))
        self.assertIn("a1a1a1a1 failed, and came back by 10:00:09.000", story)
        self.assertIn("heard from 7003", story)

    def test_sentinel_says_why_it_waits(self) -> None:
        primary = "master mymaster 192.0.2.1 6379"
        story = paste(*log("s", f"1 X +odown {primary} #quorum 2/2", f"1 X +try-failover {primary}", f"1.1 X +vote-for-leader {A} 9",
                           f"1.2 X {B} voted for {A} 9", f"1.2 X {C} voted for {D} 9", f"11 X -failover-abort-not-elected {primary}",
                           "11.1 X Next failover delay: I will not start a failover before Tue Nov 15 10:06:01 2022"))
        self.assertIn("2 votes for it are logged", story)
        self.assertIn("s starts no failover before Tue Nov 15 10:06:01 2022", story)
        self.assertIn("192.0.2.1:6379 was restarted while the Sentinels held it to be the primary", paste(*log("s", f"1 X +reboot {primary}")))


class Proof(unittest.TestCase):
    """What seems to follow from the lines, and was false in a simulated run."""

    OLD = log("p", f"0 M Node configuration loaded, I'm {A}", "0 M IP address for this node updated to 192.0.2.1",
              "0 M Running mode=cluster, port=7001.")
    FOLLOWS = (f"0.1 S Node configuration loaded, I'm {B}", "0.2 S Connecting to MASTER 192.0.2.1:7001")
    WINS = ("20.5 S Starting a failover election for epoch 7.", "20.6 S Failover election won: I'm the new master.",
            "20.6 S configEpoch set to 7 after successful failover")

    def test_another_winner_does_not_prove_a_lost_election(self) -> None:
        def story(*own: str) -> str:
            return paste(*self.OLD, *log("r", *self.FOLLOWS, f"20 S {FAILS}", *self.WINS),
                         *log("q", f"0.1 S Node configuration loaded, I'm {C}", self.FOLLOWS[1],
                              "20.4 S Starting a failover election for epoch 6.", *own))
        self.assertIn("It asked for votes at 10:00:20.400, epoch 6.", story())
        self.assertIn("epoch 6, and did not win", story("30 S Currently unable to failover: Failover attempt expired."))

    def test_a_primary_that_is_confirmed_replaces_no_other(self) -> None:
        story = paste(*log("q", f"0 M Node configuration loaded, I'm {C}", "20.2 M Confirmed as primary, epoch 6"),
                      *log("v", f"20 M {FAILS}", f"20.1 M Failover auth granted to {C} for epoch 6"))
        self.assertNotIn("What did q do", story)

    def test_a_primary_may_have_been_replaced_before_it_leads_again(self) -> None:
        back = f"30 M Clear FAIL state for node {A}: is reachable again and nobody is serving its slots after some time."
        self.assertIn("came back", paste(*log("v", f"20 M {FAILS}", "20 M Cluster state changed: fail", back)))
        self.assertNotIn("came back", paste(*log("v", f"20 M {FAILS}", "20 M Cluster state changed: fail", "21 M Cluster state changed: ok", back)))

    def test_cluster_nodes_after_later_elections_does_not_name_the_old_primary(self) -> None:
        story = paste(*log("v", f"20 M {FAILS}", f"20 M Marking node {C} as failing (quorum reached).",
                           f"20.5 M Failover auth granted to {B} for epoch 7"),
                      listed(B, 7002, "slave", C), listed(C, 7003, "master", slots="0-16383", epoch=9))
        self.assertIn("192.0.2.1:7002 tried to replace its primary", story)

    def test_a_replica_that_starts_connects_to_an_old_primary(self) -> None:
        story = paste(*self.OLD, *log("p", "5 S Connecting to MASTER 192.0.2.1:7003", "25 S Cluster state changed: ok"),
                      *log("r", f"10 M {STARTS}", "10.1 S Connecting to MASTER 192.0.2.1:7001", f"20 S {FAILS}", *self.WINS))
        self.assertIn("r took over, most likely from 192.0.2.1:7001,", story)
        self.assertNotIn("p failed, and r took over", story)

    def test_a_start_is_no_takeover(self) -> None:
        story = paste(*self.OLD, *log("r", *self.FOLLOWS, f"20 S {FAILS}", self.WINS[0], "20.7 M Configuration loaded",
                                      f"20.8 M Node configuration loaded, I'm {B}"))
        self.assertNotIn("and r took over", story)

    def test_a_winner_that_follows_another_node_at_once(self) -> None:
        self.assertIn("by r.", paste(*log("r", *self.WINS)))
        self.assertNotIn("by r.", paste(*log("r", *self.WINS, "20.7 S Cluster state changed: ok")))

    def test_a_lost_connection_is_not_always_the_beginning(self) -> None:
        replica = log("r", *self.FOLLOWS, "5 S Connection with master lost.", "5 S Reconnecting to MASTER 192.0.2.1:7001", f"20 S {FAILS}", *self.WINS)
        self.assertIn("had no primary for 15.6 s", paste(*self.OLD, *replica))
        self.assertIn("had no primary for at least 0.6 s", paste(*self.OLD, *log("p", "5 M Connection with replica 192.0.2.1:7002 lost."), *replica))
        self.assertIn("had no primary for at least 0.6 s", paste(*self.OLD, *log(
            "r", *self.FOLLOWS, "5 S Connection with master lost.", "5 S Successful partial resynchronization with master.",
            f"20 S {FAILS}", *self.WINS)))

    def test_a_replica_may_have_moved_to_another_shard(self) -> None:
        def story(second: int) -> str:
            return paste(*self.OLD, *log("r", *self.FOLLOWS, f"18 S {FAILS}", *self.WINS),
                         *log("q", self.FOLLOWS[1], f"{second} S Connection with master lost.", "30 S Cluster state changed: ok"))
        self.assertNotIn("No line proves", story(17))
        self.assertIn("No line proves that q still followed p then.", story(20))

    def test_a_replica_that_may_be_empty_is_not_promoted(self) -> None:
        def story(*sync: str) -> str:
            return paste(*log("r", *self.FOLLOWS, *sync, "10 S Error condition on socket for SYNC: Connection refused", f"20 S {FAILS}",
                              "40 S Currently unable to failover: Disconnected from master for longer than allowed."),
                         listed(A, 7001, "master,fail", slots="0-99"), listed(B, 7002, "slave", A),
                         listed(C, 7003, "master", slots="100-199"), listed(D, 7004, "master", slots="200-16383"))
        self.assertIn("redis-cli -h 192.0.2.1 -p 7002 CLUSTER FAILOVER FORCE", story("1 S MASTER <-> REPLICA sync: Finished with success"))
        self.assertNotIn("CLUSTER FAILOVER", story())
        self.assertIn("Do not promote r manually", story())

    def test_a_replica_that_is_reset_is_a_primary_too(self) -> None:
        story = paste(*log("r", *self.FOLLOWS, f"20 S {FAILS}", self.WINS[0], "22 M Connection with master lost.",
                           "30 M Cluster state changed: ok"))
        self.assertIn("r most likely took over: it was a replica, and is a primary by 10:00:22.000", story)

    def test_an_address_may_have_been_that_of_another_failed_node(self) -> None:
        def story(*other: str) -> str:
            return paste(*log("r", *self.FOLLOWS, f"20 S {FAILS}", *other, *self.WINS, f"30 M Address updated for node {A}, now 192.0.2.1:7001"))
        self.assertIn("a1a1a1a1 failed, and r took over: its", story())
        self.assertIn("a1a1a1a1 failed, and r took over, most likely in its place", story(f"20 S Marking node {C} as failing (quorum reached)."))

    def test_an_election_that_begins_as_the_last_one_ends(self) -> None:
        story = paste(*log("r", "1 S Starting a failover election for epoch 4.",
                           f"1.1 S Failover election in progress for epoch 4, but received a claim from node {C} () with an equal epoch 4.",
                           "1.1 S Starting a failover election for epoch 5."))
        self.assertIn("epoch 4, and did not win", story)
        self.assertIn("It asked for votes at 10:00:01.100, epoch 5. Reasons", story)
        self.assertIn("There is no log of c3c3c3c3.", story)


class Incidents(unittest.TestCase):
    """The lines that matter of incidents with Valkey 9.1 and Redis 8.8."""

    LOST = ("0.2 S Connecting to MASTER 192.0.2.1:7001", "5 S Connection with master lost.",
            "5.1 S Error condition on socket for SYNC: Connection refused")

    def test_a_survivor_of_valkey_9_names_the_winner(self) -> None:
        lines = [f"1 M Node {B} (192.0.2.1:7002) is now a replica of node {A} (192.0.2.1:7001) in shard {D}",
                 f"20 M Marking node {A} (192.0.2.1:7001) as failing (quorum reached).",
                 f"20.5 M Failover auth granted to {B} (192.0.2.1:7002) for epoch 8",
                 f"20.6 M Reconfiguring node {B} (192.0.2.1:7002) as primary for shard {D}"]
        # A candidate that is reset after one vote leaves the same lines.
        self.assertIn("192.0.2.1:7002 most likely took over", paste(*log("v", *lines)))
        lines.append(f"20.6 M A failover occurred in shard {D}; node {A} (192.0.2.1:7001) failed over to node {B} (192.0.2.1:7002) "
                     "with a config epoch of 8")
        self.assertIn("192.0.2.1:7001 failed, and 192.0.2.1:7002 took over: its slots had no primary for at least 0.6 s.",
                      paste(*log("v", *lines)))

    def test_the_log_of_the_replica_that_lost(self) -> None:
        story = paste(*log("r", *self.LOST, f"20 S {FAILS}", "20.1 S Start of election delayed for 1589 milliseconds (rank #1, offset 64).",
                           f"20.7 S Configuration change detected. Reconfiguring myself as a replica of {C}"))
        self.assertIn("c3c3c3c3 was faster", story)
        self.assertIn("That is 15.7 s after the first sign of the failure", story)

    def test_the_log_of_a_replica_that_never_asks(self) -> None:
        story = paste(*log("r", *self.LOST, f"20 S {FAILS}", "30 S Error condition on socket for SYNC: Connection refused"))
        self.assertIn("a1a1a1a1 failed, and r, most likely of that shard, did not take over by 10:00:30.000", story)
        self.assertLess(story.index("BGSAVE"), story.index("Then start a1a1a1a1 again"))

    def test_a_takeover_ends_an_outage(self) -> None:
        story = paste(*log("r", *self.LOST, "13 S Taking over the master (user request).", "13 M Cluster state changed: ok"))
        self.assertIn("r could not reach its primary, and took over, most likely from 192.0.2.1:7001, at a user's request 8.0 s later", story)

    def test_a_primary_restarts_without_its_data(self) -> None:
        replica = log("r", *self.LOST, "6 S Done loading RDB, keys loaded: 0, keys expired: 0.",
                      "6 S MASTER <-> REPLICA sync: Finished with success")
        self.assertIn("replaced its data with a full copy of 192.0.2.1:7001, which had no keys", paste(*replica))

        def story(*loaded: str) -> str:
            return paste(*replica, *Proof.OLD, *log("p", "5.5 M WARNING Memory overcommit must be enabled!", f"5.5 M {STARTS}", *loaded,
                                                    "5.9 M Replica 192.0.2.1:7002 asks for synchronization"))
        self.assertIn("p restarted, and went on as a primary.", story())
        self.assertIn("Look for an older snapshot", story())
        self.assertIn("10:00:00.000 nothing more came from p", story())
        self.assertNotIn("Look for an older snapshot", story("5.6 M DB loaded from disk: 0.002 seconds"))

    def test_a_replica_that_came_back_too_late(self) -> None:
        story = paste(*Proof.OLD, *log("v", f"10 M Marking node {B} as failing (quorum reached).", f"20 M {FAILS}"),
                      *log("r", *Proof.FOLLOWS, f"25 M {STARTS}", "25.1 S Connecting to MASTER 192.0.2.1:7001",
                           "35 S Currently unable to failover: Disconnected from master for longer than allowed."))
        self.assertIn("and was back at 10:00:25.000.", story)
        self.assertIn("Cause: r has not synced since it started at 10:00:25.000", story)

    def test_sentinels_with_the_logs_of_their_nodes(self) -> None:
        primary = "mymaster 192.0.2.1 7001"
        nodes = (*log("p", "0 M Running mode=standalone, port=7001."), *log("r", *self.LOST))
        sentinel = log("s", "0 X Running mode=sentinel, port=26379.", f"10 X +sdown master {primary}", "11 X +new-epoch 1")
        story = paste(*nodes, *sentinel)
        self.assertIn("redis-cli -p 26379 SENTINEL CKQUORUM mymaster", story)
        self.assertNotIn("slots", story)
        story = paste(*nodes, *log("r", "11 M MASTER MODE enabled (user request from 'id=7')"), *sentinel,
                      *log("s", f"12 X +switch-master {primary} 192.0.2.1 7002"))
        self.assertIn("as its primary, 6.0 s after it had lost its connection with it.", story)

    def test_two_containers_with_one_process_id(self) -> None:
        line = "22:M 08 Feb 2024 17:19:{}.000 * " + FAILS
        self.assertIn("primary and primary-2", paste(line.format(48), "and the other primary has:", line.format(45)))


def summary(*words: str, text: str = "") -> str:
    """What it says before the first empty line, in one line."""
    return " ".join(explain(*words, text=text).stdout.split("\n\n")[0].split())


def last_state(*lines: str) -> str:
    return str(json.loads(explain("-", "--json", text="\n".join(lines) + "\n").stdout)["state"])


class LastState(unittest.TestCase):
    def test_replicas_that_refuse_each_other_are_down(self) -> None:
        def refused(node: str, by: int) -> list[str]:
            return log(node, f"1 S Connecting to MASTER 192.0.2.{by}:6379",
                       "2 S Master is currently unable to PSYNC but should be in the future: -NOMASTERLINK Can't SYNC")
        self.assertEqual(last_state(*refused("a", 2), *refused("b", 1)), "down")
        self.assertEqual(last_state(*refused("a", 2)), "not_known")
        self.assertEqual(last_state(*refused("a", 2), *log("c", "3 M MASTER MODE enabled (user request from 'id=7')")), "past")

    def test_a_primary_that_has_shut_down_serves_nothing(self) -> None:
        self.assertEqual(last_state(*log("p", f"0 M {STARTS}", "5 M Redis is now ready to exit, bye bye...")), "not_known")

    def test_a_promotion_that_a_sentinel_takes_back(self) -> None:
        chosen = "slave 192.0.2.7:6379 192.0.2.7 6379 @ cart 192.0.2.6 6379"
        promoted = log("s", "1 X +sdown master cart 192.0.2.6 6379", f"2 X +promoted-slave {chosen}")
        self.assertEqual(last_state(*promoted), "served")
        self.assertEqual(last_state(*promoted, *log("t", f"9 X +convert-to-slave {chosen}")), "down")

    def test_a_copy_that_cannot_be_loaded(self) -> None:
        self.assertEqual(last_state(*log("r", "1 S Connecting to MASTER 192.0.2.2:6379", "2 S MASTER <-> REPLICA sync: Flushing old data",
                                         "3 S Failed trying to load the MASTER synchronization DB from disk")), "at_risk")

    def test_a_voter_in_syslog_follows_the_candidate(self) -> None:
        lines = (f"Failover auth denied to {B}: its master is up", f"Configuration change detected. Reconfiguring myself as a replica of {B}")
        self.assertEqual(last_state(*(f"Mar  3 02:20:04 db2 redis[7]: {line}" for line in lines)), "served")


class Data(unittest.TestCase):
    """Incidents with Valkey 9.1 and Redis 8.8, in which the keys were counted afterwards."""

    def check(self, case: str, code: int, *parts: str) -> None:
        for part in parts:
            self.assertIn(part, summary(*logs(case)))
        self.assertEqual(explain(*logs(case), "--exit-code").returncode, code)

    def test_a_replica_without_a_password_wins_without_a_copy(self) -> None:
        self.check("empty_winner", 3, "DATA LOST: 19003 took over at", "with none of the data", "it never had a copy", "(NOAUTH): primaryauth",
                   "Do not start 19000 before its data folder is copied")

    def test_a_replica_wins_after_it_deleted_its_data_for_a_sync(self) -> None:
        self.check("broken_sync", 3, "with none of the data", "for a full sync that did not end")

    def test_a_replica_wins_with_old_data(self) -> None:
        self.check("stale_winner", 3, "with old data", "while 19040 still ran", "19040 has copied that data since")

    def test_only_the_primary_logs_that_no_copy_ended(self) -> None:
        self.check("output_buffer", 3, "old data or none", "overflowed its output buffer")
        self.assertIn("Told from the logs of 19120 and 19121.", told(*logs("output_buffer")))
        self.assertIn("AT RISK: The replica 127.0.0.1:19123 of 19120 never completes its copy", summary(logs("output_buffer")[0]))

    def test_a_primary_restarts_empty(self) -> None:
        self.check("empty_restart", 3, "DATA LOST: 19200 is a primary since its restart", "19203 took a full copy of it")

    def test_the_old_primary_had_more(self) -> None:
        self.check("primary_ahead", 3, "DATA LOST:", "19083 lacked 1189 bytes")

    def test_bytes_that_heartbeats_explain_are_no_loss(self) -> None:
        def state(lacked: int) -> str:
            ahead = f"Partial resynchronization not accepted: Requested offset for second ID was {100 + lacked}, but I can reply up to 100"
            return last_state(*log("r", "1 S Starting a failover election for epoch 7.", "1.1 S Failover election won: I'm the new primary.", f"9 M {ahead}"))
        self.assertEqual([state(28), state(29)], ["at_risk", "data_lost"])

    def test_a_primary_runs_out_of_memory(self) -> None:
        self.check("out_of_memory", 0, "19243 replicated until", "Cause: At 12:49:11.255 19240 had no memory left")

    def test_sentinels_say_who_promoted(self) -> None:
        self.check("sentinels", 0, "shop: 127.0.0.1:19401 replaced 127.0.0.1:19400", "19401 replicated until")
        self.assertNotIn("A client", told(*logs("sentinels")))

    def test_the_last_slot_moves(self) -> None:
        self.check("last_slot", 0, "do not show a primary that failed")
        self.assertIn("No failover: the last slot of the shard of p moved to b2b2b2b2", paste(*log(
            "p", f"1 M Slot 77 is migrated from node {A} () in shard {C} to node {B} () in shard {D}.",
            f"1.02 M Configuration change detected. Reconfiguring myself as a replica of node {B} () in shard {D}")))

    def test_a_replica_without_a_copy_is_promoted_by_a_user(self) -> None:
        def story(*sync: str) -> str:
            return paste(*log("r", f"0 M {STARTS}", "1 S Connecting to MASTER 192.0.2.1:7001", *sync,
                              "2 S Error condition on socket for SYNC: Connection refused", "4 M MASTER MODE enabled (user request from 'id=7')"))
        self.assertIn("DATA LOST: r took over at 10:00:04.000, most likely with none of the data", story())
        self.assertIn("Data: r had a full copy since 10:00:01.500", story("1.5 S MASTER <-> REPLICA sync: Finished with success"))

    def test_a_later_good_failover_does_not_hide_the_loss(self) -> None:
        with open(logs("broken_sync")[0], encoding="utf-8") as file:
            lines = file.read()
        later = f"18626:M 29 Dec 2026 12:55:00.000 * Configuration change detected. Reconfiguring myself as a replica of {B}\n"
        self.assertTrue(summary("-", text=lines + later).startswith("DATA LOST:"))


class AtNight(unittest.TestCase):
    def test_ten_lines_come_first_and_each_command_has_its_own(self) -> None:
        cases = [logs(case) for case in os.listdir(DATA) if case != "pastes"] + [[path] for path in logs("pastes")]
        commands = 0
        for paths in cases:
            text = explain(*paths).stdout
            self.assertLessEqual(len(text.split("\n\n")[0].splitlines()), 10, paths)
            for line in text.splitlines():
                commands += "redis-cli" in line
                self.assertTrue("redis-cli" not in line or line.lstrip().startswith("redis-cli"), line)
        self.assertGreater(commands, 10)

    def test_the_exit_code_is_given_on_request(self) -> None:
        for case, code in (("no_majority", 1), ("empty_winner", 3), ("failover", 4), ("primary_ahead", 3), ("out_of_memory", 0)):
            self.assertEqual([explain(*logs(case), *flag).returncode for flag in ((), ("--exit-code",))], [0, code], case)

    def test_json_has_the_answer_and_its_evidence(self) -> None:
        answer = json.loads(explain(*logs("empty_winner"), "--json").stdout)
        (episode,) = answer["episodes"]
        failover = episode["failover"]
        self.assertEqual((answer["state"], failover["outcome"], failover["winner"], failover["data"]), ("data_lost", "took_over", "19003", "none"))
        self.assertEqual(episode["steps"][0]["command"], "redis-cli -h 127.0.0.1 -p 19003 DBSIZE")
        self.assertIn("offset 0", {found["rule"]: found["line"] for found in failover["evidence"]}["offset-zero"])

    def test_names_stay_text_in_json_and_commands(self) -> None:
        text = "\n".join(log('a";$(x)\\', "1 S Error condition on socket for SYNC: Connection refused"))
        answer = json.loads(explain("-", "--json", text=text).stdout)
        self.assertEqual(answer["episodes"][0]["steps"][0]["command"], "redis-cli -h HOST -p PORT ROLE  # on 'a\";$(x)\\'")

    def test_later_lines_correct_the_state(self) -> None:
        down = log("r", f"1 S {FAILS}", "1 S Cluster state changed: fail")
        self.assertIn("DOWN: The cluster is down for r", paste(*down))
        self.assertNotIn("DOWN:", paste(*down, *log("v", "3 M Cluster state changed: ok")))
        missed = log("s", "1 X +sdown master shop 192.0.2.1 6379")
        self.assertIn("DOWN: shop", paste(*missed))
        self.assertIn("SERVED: shop: its primary is r", paste(*missed, *log("r", "3 M MASTER MODE enabled (user request from 'id=7')")))

    def test_lines_without_times_are_counted(self) -> None:
        story = paste(f"7:S * {FAILS}", "7:S * Failover election won: I'm the new master.")
        self.assertIn("served again since line 2, by replica.", story)

    def test_dates_and_children_are_no_nodes(self) -> None:
        story = paste("Tue, 15 Nov 2022 10:00:01 GMT | 99:C 15 Nov 2022 10:00:01.000 * DB saved on disk",
                      f"Tue, 15 Nov 2022 10:00:01 GMT | 77:M 15 Nov 2022 10:00:01.100 * {FAILS}")
        self.assertIn("Told from the logs of primary.", story)

    def test_two_requests_under_headings_with_ids(self) -> None:
        story = paste(f"## NODE {A}", f" 1  I0303 02:40:00.100000 14:M Manual failover requested by replica {B} ().", f"## NODE {B}",
                      "2 I0303 02:40:00.100100 14:S Manual failover user request accepted (user request from 'id=5 addr=192.0.2.8:4').",
                      "3 I0303 02:40:00.103100 14:S Forced failover user request accepted (user request from 'id=6 addr=192.0.2.9:5').",
                      "4 I0303 02:40:05.200000 14:S Manual failover timed out.")
        self.assertIn("192.0.2.8:4 and 192.0.2.9:5 both asked b2b2b2b2 to take over, 0.003 s apart", story)

    def test_sentinels_that_never_had_an_answer(self) -> None:
        def story(*known: str) -> str:
            return paste(*log("s", "0 X +monitor master shop 192.0.2.1 6379 quorum 2", *known, "5 X +sdown master shop 192.0.2.1 6379"),
                         *log("p", "50 M DB saved on disk"))
        self.assertIn("no Sentinel has had an answer from 192.0.2.1:6379, though the log of p goes on", story())
        self.assertNotIn("auth-pass", story("1 X +slave slave 192.0.2.2:6379 192.0.2.2 6379 @ shop 192.0.2.1 6379"))

    def test_the_log_of_a_simulated_run(self) -> None:
        story = paste(f"0.003949 node0 Node configuration loaded, I'm {A}", f"9.511779 node1 {FAILS}", "9.915478 node4 Failover election won, epoch 4")
        self.assertIn("00:00:09.511 node0 failed, and node4 took over", story)


class Truth(unittest.TestCase):
    """`norn-sim explain-check`; more seeds and stories by the same command."""

    def check(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([NORN_SIM, "explain-check", *words], capture_output=True, text=True, timeout=600, check=False, cwd=ROOT)

    def test_nothing_false_is_said_of_saved_runs(self) -> None:
        """They do not change with the engine."""
        done = self.check(*glob.glob(os.path.join(DATA, "..", "check", "testdata", "*.run")), "--cuts", "10")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"\nall +[1-9]\d\d\d+ +[0-4]?\d% +0\nseeds: 4 played")

    def test_hardly_anything_false_is_said_of_cluster_stories(self) -> None:
        """What a seed does changes with the engine. If one run in 500 has a false statement, two of four have one in 40,000 builds."""
        stories = ("k_of_n", "paused_primary", "rolling_partitions", "manual_failover")
        with tempfile.TemporaryDirectory() as folder:
            done = self.check(*(f"scenarios/cluster/{story}.toml" for story in stories), "--save", folder)
            self.assertRegex(done.stdout, r"\nall +[1-9]\d\d+ +[0-4]?\d% +\d+\nseeds: 4 played, 0 failed a check of their scenario\n"
                                          r"runs with a false statement: [01] of 4\n")
            self.assertEqual(self.check(*(f"{folder}/{story}-1.run" for story in stories)).stdout, done.stdout)

    def test_rules_are_counted(self) -> None:
        done = self.check("--rules", os.path.join(DATA, "broken_sync"))
        self.assertRegex(done.stdout, r"\nflushed-for-copy +1 +1 +0\n")
        self.assertRegex(done.stdout, r"\nhanded-over +0 +0 +0\n")

    def test_a_file_that_is_no_saved_run_is_refused(self) -> None:
        with tempfile.NamedTemporaryFile("w", suffix=".run") as file:
            file.write("1 2 0 0 \n0 \n99999999999 ")
            file.flush()
            done = self.check(file.name)
        self.assertEqual(done.returncode, 2)
        self.assertIn("is not a run that --save wrote", done.stderr)

    def test_a_failed_check_of_the_story_is_reported(self) -> None:
        with open(os.path.join(ROOT, "scenarios", "cluster", "single_failover.toml"), encoding="utf-8") as file:
            story = file.read()
        with tempfile.NamedTemporaryFile("w", suffix=".toml", encoding="utf-8") as file:
            # No node starts with this.
            file.write(story.replace("[node.options]", '[node.options]\naclfile = "missing.acl"'))
            file.flush()
            done = self.check(file.name)
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        self.assertIn(f"again: norn-sim run {file.name} --seed 1", done.stdout)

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
