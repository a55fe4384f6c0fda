"""Tests the fault plans of `ci/durability --control`, without servers."""

import unittest

from control_plan import ALL, KINDS, MEMBERS, OTHERS, PERSISTENCE, PRIMARY, REPLICA, WRITE, Trial, fits
from control_trial import Player

TRIALS = [Trial(persistence, kind, seed) for persistence in PERSISTENCE for kind in KINDS if fits(persistence, kind) for seed in range(1, 9)]


def start_order(kind, seed):
    return tuple(node for step in Trial("log", kind, seed).plan() if step.action == "start" for node in step.nodes)


class PlanTest(unittest.TestCase):
    def test_a_name_reproduces_its_plan(self):
        for trial in TRIALS:
            self.assertEqual(Trial.parse(str(trial)).plan(), trial.plan())

    def test_wrong_names_are_refused(self):
        for name in ("", "log/kill", "log/kill/x", "log/nosuch/1", "nosuch/kill/1", "log/kill/1/2", "none/kill/1", "log/cache-restart/1"):
            self.assertRaises(ValueError, Trial.parse, name)

    def test_the_log_gets_the_same_faults_without_snapshots(self):
        for kind in KINDS:
            faults = [step for step in Trial("snapshots", kind, 1).plan() if step.action != "save"]
            self.assertEqual(Trial("log", kind, 1).plan(), faults)

    def test_every_plan_begins_and_ends_with_a_batch(self):
        for trial in TRIALS:
            self.assertEqual((trial.plan()[0], trial.plan()[-1]), (WRITE, WRITE))

    def test_the_player_knows_every_action_and_node(self):
        for step in {step for trial in TRIALS for step in trial.plan()}:
            self.assertIn(step.action, vars(Player))
            self.assertLessEqual(set(step.nodes), {*MEMBERS, *OTHERS})

    def test_no_step_starts_a_node_that_is_in_a_crash_loop(self):
        for kind, node in (("dying-replica", REPLICA), ("dying-primary", PRIMARY)):
            loops = {step for seed in (1, 2) for step in Trial("log", kind, seed).plan() if step.action.endswith("crash_loop")}
            self.assertEqual({(step.action, *step.nodes) for step in loops}, {("crash_loop", node), ("slow_crash_loop", node)})
            self.assertNotIn(node, start_order(kind, 1))

    def test_forgotten_nodes_return_in_every_order(self):
        self.assertEqual(len({start_order("forgotten-return", seed) for seed in range(1, 41)}), 6)

    def test_all_nodes_restart_in_an_order_that_depends_on_the_seed(self):
        for kind in ("kill-all", "stop-all"):
            orders = [start_order(kind, seed) for seed in range(1, 21)]
            self.assertGreater(len(set(orders)), 15)
            for order, following in zip(orders, orders[1:]):
                self.assertCountEqual(order, ALL)
                self.assertEqual({order[-1], following[-1]}, {PRIMARY, REPLICA})
