"""What a bundle has of a node's earlier process, and that `norn-sim explain` and the status give one account of a failover."""

import json
import os
import pathlib
import shutil
import signal
import unittest

from explain_test import explain, told
from harness import HOST, free_port, wait_for
from statuses import StatusCase, address, run_status


class BundleCase(StatusCase):
    crashed = None  # the node that the test has crashed

    def ends_well(self, server):
        if server is self.crashed:
            self.assertEqual(server.stop(), -signal.SIGSEGV)
        else:
            super().ends_well(server)

    def restart_with_log(self, server):
        """Starts an ended node again, with the log of its last process in its logfile."""
        server.stop()
        shutil.copy(os.path.join(server.folder, "stdout"), os.path.join(server.folder, "norn.log"))
        return self.node(flags={**self.flags[server.port], "logfile": "norn.log"}, folder=server.folder, port=server.port, wait=False)

    def end_primary(self, number, flags=None):
        """Returns the ended primary and the witness, once the replica has taken over."""
        primary, replica, witness = self.shard(flags)
        primary.ask("EVAL", "redis.log(redis.LOG_WARNING, 'PRIVATE\\nPRIVATE')", "0")
        self.crashed = primary if number == signal.SIGSEGV else None
        primary.process.send_signal(number)
        primary.wait_exit()
        self.await_named(replica, witness)
        primary.stop()
        return primary, witness

    def bundle(self, server):
        """Returns the status and the tool's remarks."""
        self.await_status(server, lambda status: status["verdict"] == "healthy")
        done = run_status(address(server), "--json", "--bundle", self.path("bundle"))
        return json.loads(done.stdout), done.stderr


class EarlierProcess(BundleCase):
    def test_a_crash_is_named_and_no_line_of_a_script_is_collected(self):
        primary, witness = self.end_primary(signal.SIGSEGV)
        self.assertIn("PRIVATE", primary.log())
        self.restart_with_log(primary)
        status, remarks = self.bundle(witness)
        self.assertIn(f"{HOST}_{primary.port}: settings, log with the end of the earlier process's", remarks)
        files = [path for path in pathlib.Path(self.path("bundle")).rglob("*") if path.is_file()]
        self.assertEqual([path for path in files if b"PRIVATE" in path.read_bytes()], [])
        story = told(self.path("bundle"))
        self.assertIn(f"Cause: {HOST}_{primary.port} crashed", story)
        self.assertNotRegex(story, "look for a kill|no shutdown was logged")
        self.assertEqual(status["failovers"][0]["cause"], "process-ended")

    def test_without_a_logfile_the_tools_say_what_they_lack(self):
        primary, witness = self.end_primary(signal.SIGKILL)
        self.restart(primary)
        self.assertIn(f"{HOST}_{primary.port}: settings, log of this process alone", self.bundle(witness)[1])
        story = told(self.path("bundle"))
        self.assertIn(f"The log of {HOST}_{primary.port} begins only at", story)
        self.assertNotRegex(story, "look for a kill|no shutdown was logged")


class OneAccount(BundleCase):
    def test_explain_gives_the_outage_of_the_status_for_a_silent_primary(self):
        primary, replica, witness = self.shard()
        primary.suspend()
        self.addCleanup(primary.kill)
        wait_for(lambda: "The outage lasted" in replica.log(), "the winner logs the outage")
        run_status(address(witness), "--bundle", self.path("bundle"))
        seen, = self.status(address(witness))["failovers"]
        failover, = [one["failover"] for one in json.loads(explain(self.path("bundle"), "--json").stdout)["episodes"] if one["failover"]]
        self.assertEqual(failover["outage_counted_from"], "last_heard")
        self.assertAlmostEqual(failover["outage_ms"], seen["duration_ms"], delta=1)


class NodesWithoutSlots(BundleCase):
    def test_a_spare_node_and_a_proxy_that_restart_are_no_primaries(self):
        primary, _, witness = self.shard()
        others = [self.member(), self.member({"endpoint-only": "yes", "endpoint-port": str(free_port())})]
        for node in others:
            primary.ask("CLUSTER", "MEET", HOST, str(node.port))
        self.await_status(witness, lambda status: len(status["nodes"]) == 5 and status["verdict"] == "healthy")
        for node in others:
            node.stop()
        wait_for(lambda: primary.ask("CLUSTER", "NODES").count(b"master,fail ") == 2, "both are declared failed")
        others = [self.restart(node) for node in others]
        self.bundle(witness)
        self.assertNotRegex(told(self.path("bundle")).split("What happened")[0], "as a primary|taken over|took over|NOT KNOWN")
        # The same from logs alone.
        for recordings in pathlib.Path(self.path("bundle")).glob("nodes/*/flight"):
            shutil.rmtree(recordings)
        self.assertNotRegex(told(self.path("bundle")).split("What happened")[0], "as a primary|taken over|took over|NOT KNOWN")


if __name__ == "__main__":
    unittest.main()
