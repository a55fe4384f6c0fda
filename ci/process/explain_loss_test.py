"""The verdict of `norn-sim explain` on lost writes, and what its exit code 0 needs."""

import csv
import io
import json
import os
import re
import subprocess
import tempfile
import unittest

from explain_test import A, B, FAILS, NORN_SIM, STARTS, explain, log, logs, paste, told
from harness import ROOT, require_application

LOST, NOT_KNOWN, NONE = ("lost", 3), ("not_known", 4), ("none", 0)


def verdict(*lines: str) -> tuple[str, int]:
    done = explain("-", "--json", "--exit-code", text="\n".join(lines) + "\n")
    return json.loads(done.stdout)["loss"], done.returncode


def sim(*words: str) -> str:
    return subprocess.run([NORN_SIM, *words], capture_output=True, text=True, timeout=600, check=False, cwd=ROOT).stdout


class Simulated(unittest.TestCase):
    def play(self, *faults: tuple[str, int], options: str = "", workload: str = "write") -> tuple[int, str]:
        """Strikes the first primary at these seconds. Returns the count of lost writes, and the log."""
        text = (f'name = "n"\nduration = "7s"\nchecks = ["slots_served"]\n[node.options]\nrepl-diskless-sync-delay = 0\n{options}\n'
                '[cluster]\nshards = 3\nreplicas = 1\nnode_timeout = "3s"\nseed_config = true\n'
                f'[clients]\ncount = 3\nthink_time = "40ms"\ngroups = 24\n[workload]\n{workload} = 1\n')
        text += "".join(f'[[plan]]\nkind = "{kind}"\nat = "{second}s"\ntarget = 0\nlasts = "6s"\n' for kind, second in faults)
        with tempfile.TemporaryDirectory() as folder:
            with open(f"{folder}/n.toml", "w", encoding="utf-8") as file:
                file.write(text)
            said = sim("run", f"{folder}/n.toml", "--log", f"{folder}/log")
            self.assertIn("result=pass", said)
            with open(f"{folder}/log", encoding="utf-8") as file:
                return sum(map(int, re.findall(r"lost=(\d+)", said))), file.read()

    def test_a_primary_that_was_cut_off_logs_what_it_discards(self) -> None:
        lost, text = self.play(("isolate", 1))
        self.assertGreater(lost, 0)
        self.assertRegex(text, r"node0 Discarding \d+ bytes of acknowledged writes")
        self.assertEqual(verdict(text), LOST)
        self.assertEqual(verdict(*(line for line in text.splitlines() if " node0 " in line)), LOST)

    def test_it_need_not_survive(self) -> None:
        lost, text = self.play(("isolate", 1), ("crash", 3))
        self.assertEqual((lost > 0, verdict(text)), (True, LOST))

    def test_a_log_that_ends_at_the_cut_does_not_show_that_nothing_was_lost(self) -> None:
        """A cut-off host sends no lines to a collector either."""
        lost, text = self.play(("isolate", 1))
        lines = text.splitlines()
        cut = next(i for i, line in enumerate(lines) if " node0 " in line and "may lose writes" in line)
        self.assertEqual((lost > 0, verdict(*lines[:cut], *(line for line in lines[cut:] if " node0 " not in line and "cannot resume" not in line))),
                         (True, NOT_KNOWN))

    def test_a_kill_loses_nothing_only_since_0_6(self) -> None:
        lost, text = self.play(("kill", 1))
        self.assertEqual((lost, verdict(text)), (0, NONE))
        self.assertEqual(explain(*logs("norn"), "--exit-code").returncode, 4)

    def test_heartbeats_and_unacknowledged_writes_are_no_loss(self) -> None:
        for options, workload in (("repl-ping-replica-period = 1", "read"), ("target-sync-replicas = 1", "write")):
            lost, text = self.play(("isolate", 1), options=options, workload=workload)
            self.assertEqual((lost, verdict(text)), (0, NONE), options)
            self.assertNotIn("bytes of acknowledged writes", text)
            self.assertNotEqual(verdict(*(line for line in text.splitlines() if " node0 " not in line)), LOST, options)

    def test_a_synchronous_primary_that_was_replaced_is_no_outage(self) -> None:
        text = self.play(("isolate", 1), options="target-sync-replicas = 1")[1]
        won_s = float(re.findall(r"^(\S+) \w+ Failover election won", text, re.M)[0])
        lines = [line for line in text.splitlines() if float(line.split()[0]) < won_s + 1]
        self.assertIn("node0 Writes are not committed", "".join(lines))
        self.assertEqual(verdict(*lines), NONE)

    def test_a_log_that_begins_within_a_start_shows_no_restart(self) -> None:
        self.assertEqual(verdict(*log("p", "0 M Term 0 of shard 3f2a91c0 begins at offset 0 of term 0.", f"0.1 M Node configuration loaded, I'm {A}",
                                      "2 M Cluster state changed: ok")), NONE)

    def test_a_discard_after_a_restart_is_not_ignored(self) -> None:
        self.assertEqual(verdict(*log("p", "1 S Cluster state changed: ok",
                                      "2 S Discarding 1536 bytes of the replication stream that the new primary lacks")), NOT_KNOWN)

    def test_drawn_runs(self) -> None:
        """What a seed does changes with the engine, so this bounds rates. accuracy.md has those of 300 runs."""
        require_application("the drawn runs")
        said = sim("explain-check", "scenarios/tools/explain/check/drawn_faults.toml", "--seeds", "1..20")
        lost, not_known, none, wrong = map(int, re.findall(r"^norn +(\d+) +(\d+) +(\d+) +(\d+)$", said, re.M)[0])
        self.assertTrue(lost >= 2 and none >= 8 and not_known <= 4 and wrong == 0, said)


class Valkey(unittest.TestCase):
    OLD = log("p", f"0 M Node configuration loaded, I'm {A}", "1 M Cluster state changed: ok")
    FOLLOWS = "Configuration change detected. Reconfiguring myself as a replica of "
    WINNER = log("r", f"0 S Node configuration loaded, I'm {B}", f"0.1 S {FOLLOWS}{A}", "0.2 S Connecting to PRIMARY 192.0.2.1:7001",
                 "1 S PRIMARY <-> REPLICA sync: Finished with success", f"20 S {FAILS}", "20.5 S Starting a failover election for epoch 7.",
                 "20.6 S Failover election won: I'm the new primary.")
    AHEAD = log("r", "30.1 M Partial resynchronization not accepted: Requested offset for second ID was 2000, but I can reply up to 100")

    def judge(self, *old: str, ahead: bool = False) -> tuple[str, int]:
        return verdict(*self.OLD, *log("p", *old), *self.WINNER, *(self.AHEAD if ahead else []))

    def test_a_cut_off_primary_loses_writes_only_if_it_took_some(self) -> None:
        cut_off, back = "20.7 M Cluster state changed: fail", f"30 M {self.FOLLOWS}{B}"
        self.assertEqual(self.judge(cut_off), NOT_KNOWN)
        self.assertEqual(self.judge(cut_off, back, ahead=True), LOST)
        self.assertEqual(self.judge(cut_off, back, "30.1 S Successful partial resynchronization with primary."), NONE)

    def test_what_a_paused_primary_runs_on_waking_proves_no_loss(self) -> None:
        self.assertEqual(self.judge(f"30 M {self.FOLLOWS}{B}", ahead=True), NOT_KNOWN)

    def test_a_replica_that_was_dropped_before_the_kill_may_lack_writes(self) -> None:
        killed = log("r", "17 S Connection with primary lost.", "17.1 S Error condition on socket for SYNC: Connection refused")
        for before, expected in ((log("p"), NONE), (log("p", "15 M Connection with replica 192.0.2.1:7002 lost."), NOT_KNOWN),
                                 (log("r", "17 S This node stood still for 2500 milliseconds"), NOT_KNOWN)):
            self.assertEqual(verdict(*self.OLD, *self.WINNER[:4], *before, *killed, *self.WINNER[4:]), expected, before)

    def test_the_first_line_says_that_it_is_not_known(self) -> None:
        self.assertRegex(paste(*self.WINNER), "^NOT KNOWN: These logs do not say whether acknowledged writes were lost.")

    def test_an_empty_primary_loses_data_only_if_it_is_copied_before_it_gives_way(self) -> None:
        def restart(*copied: str) -> tuple[str, int]:
            return self.judge(f"19 M {STARTS}", *copied, f"20.4 M Manual failover requested by replica {B}.", f"20.7 M {self.FOLLOWS}{B}")
        self.assertNotEqual(restart(), LOST)
        self.assertEqual(restart("20 M Replica 192.0.2.1:7002 asks for synchronization"), LOST)

    def test_a_primary_that_came_back_needs_its_own_log(self) -> None:
        voter = log("v", f"20 M {FAILS}", f"25 M Clear FAIL state for node {A}: is reachable again and nobody is serving its slots")
        self.assertEqual([verdict(*voter), verdict(*self.OLD, *voter)], [NOT_KNOWN, NONE])

    def test_a_snapshot_is_complete_only_after_a_shutdown(self) -> None:
        again = (f"10 M {STARTS}", "10.1 M DB loaded from disk: 0.002 seconds", "12 M Cluster state changed: ok")
        stops = ("5 M Saving the final RDB snapshot before exiting.", "6 M Valkey is now ready to exit, bye bye...")
        self.assertEqual([verdict(*self.OLD, *log("p", *stops[skip:], *again)) for skip in range(3)], [NONE, NOT_KNOWN, NOT_KNOWN])

    def test_a_server_without_replicas_can_lose_writes_too(self) -> None:
        def restart(*lines: str) -> tuple[str, int]:
            return verdict(*log("p", "1 M Ready to accept connections tcp", *lines, "11 M Ready to accept connections tcp"))
        start, loaded = f"10 M {STARTS}", "10.1 M Done loading RDB, keys loaded: {}, keys expired: 0."
        stops = ("5 M Saving the final RDB snapshot before exiting.", "6 M Valkey is now ready to exit, bye bye...")
        self.assertEqual([restart(start), restart(start, loaded.format(7)), restart(*stops, start, loaded.format(0))], [LOST, NOT_KNOWN, NONE])

    def test_a_sentinel_does_not_know_what_a_restart_lost(self) -> None:
        self.assertEqual(verdict(*log("s", "50 X +reboot master m 192.0.2.1 7001")), NOT_KNOWN)

    def test_a_primary_that_is_still_cut_off_may_have_been_replaced(self) -> None:
        self.assertEqual(verdict(*self.OLD, *log("p", "20 M Cluster state changed: fail")), ("not_known", 1))


class Service(unittest.TestCase):
    def test_exit_code_0_needs_a_line_that_shows_service(self) -> None:
        start, ready, up = f"0 M {STARTS}", "1 M Ready to accept connections tcp", "2 M Cluster state changed: ok"
        member = f"0 M Node configuration loaded, I'm {A}"
        for lines, code in (((start,), 4), (("1 M DB saved on disk",), 4), ((start, ready), 0), ((start, member, ready), 4),
                            ((start, member, ready, up), 0), ((start, member, up, f"30 M {STARTS}"), 4)):
            self.assertEqual(verdict(*log("p", *lines))[1], code, lines)

    def test_a_witness_has_no_slots_to_lose(self) -> None:
        witness = log("w", "0 M This node is a witness: it only votes.", f"0 M Node configuration loaded, I'm {A}")
        primary = log("p", f"0 M Node configuration loaded, I'm {B}", "2 M Cluster state changed: ok", f"20 M {FAILS}")
        self.assertEqual([verdict(*witness[skip:], *primary) for skip in (0, 1)], [NONE, NOT_KNOWN])

    def test_an_outage_without_a_failover_is_told(self) -> None:
        self.assertIn("The cluster was down for p from 10:00:05.000 on, for 20.0 s",
                      paste(*log("p", "5 M Cluster state changed: fail", "25 M Cluster state changed: ok")))

    def test_the_pod_column_of_an_export_names_the_node(self) -> None:
        for delimiter, quoting in ((",", csv.QUOTE_MINIMAL), (";", csv.QUOTE_ALL), ("\t", csv.QUOTE_MINIMAL)):
            text = io.StringIO()
            table = csv.writer(text, delimiter=delimiter, quoting=quoting)
            table.writerows([["Exported logs"], [], ["Host", "Pipeline", "Line", "kubernetes.pod_name"]])
            for path in logs("failover"):
                with open(path, encoding="utf-8") as file:
                    table.writerows(['a "host"', "p", line, os.path.basename(path)[:-4]] for line in file)
            self.assertEqual(told("-", text=text.getvalue()), told(*logs("failover")))

    def test_the_time_column_dates_a_message_without_a_time(self) -> None:
        self.assertIn("down for redis-1 from 10:00:05.000 on, for 20.0 s",
                      paste("Date,Pod Name,Message", "2026-03-03T10:00:05Z,redis 1,Cluster state changed: fail",
                            "2026-03-03T10:00:25Z,redis 1,Cluster state changed: ok"))

    def test_a_field_that_is_cut_off_spoils_no_later_row(self) -> None:
        self.assertIn("down for p from 10:00:05.000 on, for 20.0 s",
                      paste("Date,Pod,Message", '2026-03-03T10:00:01Z,p,"Background sav', '2026-03-03T10:00:05Z,p,"Cluster state changed: fail"',
                            '2026-03-03T10:00:25Z,p,"Cluster state changed: ok"'))

    def test_a_remark_is_no_header(self) -> None:
        for remark in ("Here is my node, and its log", "my node, its log"):
            self.assertEqual(paste(remark, *Valkey.OLD, *Valkey.WINNER).split("Told from")[0], paste(*Valkey.OLD, *Valkey.WINNER).split("Told from")[0])


if __name__ == "__main__":
    unittest.main()
