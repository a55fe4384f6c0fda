"""MEMORY PREFIXES and key-groups: the report, protection and caps, on one server, its replica and a cluster, and in the status and metrics."""

import os
import pathlib
import random
import shutil
import unittest

from browser import Browser
from endpoints import HIGH, LOW, EndpointCase, pipeline
from harness import HOST, NORN, FolderCase, Server, free_port, wait_for
from metrics_test import get, samples
from reference.commands import fields
from replication import ReplicationCase, offset
from statuses import StatusCase, address, codes, run_status
from wire import ErrorReply

MIB = 1 << 20
VALUE = random.Random(1).randbytes(1000)
PERSON = "alice@example.com:"
AT_CAP = "OOM command not allowed when used memory of key group '{}' > its cap."
STATUS_RIGHTS = ("+ping", "+info", "+cluster|info", "+cluster|nodes", "+nodestatus")


def fill(wire, prefix, count, *more):
    """Writes keys of about 1 KB, and returns the errors."""
    commands = [("SET", f"{prefix}{i}", VALUE, *more) for i in range(count)]
    replies = [reply for at in range(0, count, 100) for reply in pipeline(wire, *commands[at:at + 100])]
    return [reply for reply in replies if reply != "OK"]


def present(wire, prefix, count):
    return wire.run("EXISTS", *(f"{prefix}{i}" for i in range(count)))


def groups(wire):
    return {row["group"]: row for row in map(fields, wire.run("MEMORY", "GROUPS"))}


def prefixes(wire, *args):
    """Returns the database, prefix, keys and TTLs of each row."""
    rows = map(fields, fields(wire.run("MEMORY", "PREFIXES", *args))["prefixes"])
    return [(row["db"], row["prefix"], row["keys"], row["expires"]) for row in rows]


def metric(port, name, label):
    return {dict(labels)[label]: value for (found, *labels), value in samples(get(port, "/metrics")[2]).items() if found == name}


class OneServer(FolderCase):
    def connect(self, key_groups="", flags=None):
        self.server = self.start({"save": "", "key-groups": key_groups, **(flags or {})})
        return self.enterContext(self.server.wire())

    def with_full_group(self, key_groups, db=0):
        """Returns a client in database 0. In `db`, the list bull:wait has 2 MB, so a cap of 1 MB is exceeded."""
        wire = self.connect(key_groups)
        jobs = [random.Random(i).randbytes(1000) for i in range(2000)]  # a list compresses similar elements
        self.assertEqual(pipeline(wire, ("SELECT", db), ("RPUSH", "bull:wait", *jobs), ("SELECT", 0))[1], 2000)
        return wire

    def test_the_report_ranks_prefixes_and_shows_the_next_level(self):
        wire = self.connect()
        fill(wire, "shop:item:", 300)
        fill(wire, "shop:cart:", 100, "EX", 9999)
        pipeline(wire, ("SELECT", 2), ("SET", "schedule", VALUE), ("SELECT", 0))
        self.assertEqual(prefixes(wire), [(0, "shop:", 400, 100), (2, "schedule", 1, 0)])
        self.assertEqual(prefixes(wire, "PREFIX", "shop:"), [(0, "shop:item:", 300, 0), (0, "shop:cart:", 100, 100)])
        self.assertEqual(prefixes(wire, "COUNT", 1), [(0, "shop:", 400, 100)])
        whole = fields(wire.run("MEMORY", "PREFIXES"))
        self.assertEqual((whole["keys"], whole["groups"]), (401, []))
        self.assertAlmostEqual(whole["memory"], 401 * 1060, delta=401 * 60)
        for wrong in (["COUNT", 0], ["COUNT", "x"], ["PREFIX"], ["OTHER", 1]):
            self.assertRegex(str(wire.run("MEMORY", "PREFIXES", *wrong)), "^ERR ")

    def test_the_report_needs_the_right_to_read_every_key(self):
        wire = self.connect()
        for rules, is_allowed in ((["+@all", "~shop:*"], False), (["+@all", "%W~*"], False), (["+@all", "-@admin", "~*"], False),
                                  (["+@all", "~*", "db=0"], False), (["+memory|prefixes", "%R~*"], True)):
            self.assertEqual(self.server.ask("ACL", "SETUSER", "team", "reset", "on", ">secret", *rules), "OK")
            reply = pipeline(wire, ("AUTH", "team", "secret"), ("MEMORY", "PREFIXES"))[1]
            self.assertRegex(str(reply), r"^\[" if is_allowed else "^NOPERM", rules)

    def test_a_flood_evicts_no_protected_key(self):
        wire = self.connect("session:* 0 noeviction", {"maxmemory": "8mb", "maxmemory-policy": "allkeys-random"})
        self.assertEqual(fill(wire, "session:", 1000) + fill(wire, "cache:", 20_000), [])
        self.assertEqual(present(wire, "session:", 1000), 1000)
        self.assertGreater(groups(wire)["*"]["evicted-keys"], 10_000)

    def test_a_group_evicts_its_own_keys_at_its_cap(self):
        wire = self.connect("cache:* 1mb evict")
        self.assertEqual(fill(wire, "other:", 500) + fill(wire, "cache:", 5000), [])
        self.assertEqual(present(wire, "other:", 500), 500)
        cache = groups(wire)["cache:*"]
        self.assertAlmostEqual(cache["memory"], MIB, delta=MIB / 10)
        self.assertEqual((cache["keys"], cache["keys"] + cache["evicted-keys"], cache["full"]), (present(wire, "cache:", 5000), 5000, 0))

    def test_a_full_group_refuses_only_what_would_add_to_it(self):
        wire = self.with_full_group("bull:* 1mb noeviction")
        for command in (("RPUSH", "bull:wait", "job"), ("MSET", "other", 1, "bull:id", 1), ("LMOVE", "other", "bull:wait", "LEFT", "LEFT")):
            self.assertEqual(wire.run(*command), ErrorReply(AT_CAP.format("bull:*")), command)
        self.assertEqual(wire.run("DBSIZE"), 1)
        self.assertEqual([groups(wire)["bull:*"][name] for name in ("rejected-writes", "full")], [3, 1])
        self.assertEqual(wire.run("LMOVE", "bull:wait", "done", "LEFT", "LEFT"), random.Random(0).randbytes(1000))
        self.assertEqual(pipeline(wire, ("LTRIM", "bull:wait", 0, 9), ("RPUSH", "bull:wait", "job")), ["OK", 11])

    def test_workers_still_move_the_jobs_of_a_full_group(self):
        wire = self.with_full_group("bull:* 1mb noeviction")
        self.assertEqual(wire.run("LMOVE", "bull:wait", "bull:active", "LEFT", "LEFT"), random.Random(0).randbytes(1000))
        wire.run("BRPOPLPUSH", "bull:wait", "bull:active", 1)
        wire.run("EVAL", "return redis.call('RPOPLPUSH', KEYS[1], KEYS[2])", 2, "bull:wait", "bull:active")
        self.assertEqual([wire.run("LLEN", "bull:active"), groups(wire)["bull:*"]["full"]], [3, 1])

    def test_a_transaction_that_selects_a_full_database_is_refused_whole(self):
        wire = self.with_full_group("db=1 1mb noeviction", db=1)
        replies = pipeline(wire, ("MULTI",), ("SET", "first", 1), ("SELECT", 1), ("SET", "second", 1), ("EXEC",))
        self.assertIn(AT_CAP.format("db=1"), str(replies[-1]))
        self.assertEqual(wire.run("DBSIZE"), 0)
        replies = pipeline(wire, ("SELECT", 1), ("MULTI",), ("SELECT", 0), ("SET", "first", 1), ("EXEC",))
        self.assertEqual(replies[-1], ["OK", "OK"])

    def test_a_script_is_refused_only_before_its_first_write(self):
        wire = self.with_full_group("bull:* 1mb noeviction")
        script = "redis.call('INCR', KEYS[1]) return redis.call('INCR', KEYS[2])"
        self.assertIn(AT_CAP.format("bull:*"), str(wire.run("EVAL", script, 2, "bull:id", "other")))
        self.assertEqual(wire.run("DBSIZE"), 1)
        self.assertEqual(wire.run("EVAL", script, 2, "other", "bull:id"), 1)

    def test_a_wrong_value_is_refused_whole_with_its_reason(self):
        wire = self.connect("a:* 1mb evict")
        for wrong, reason in (("c:* 1mb", "a selector, a cap and a policy"), ("c 0 evict", "is no selector"), ("c*d* 0 evict", "wildcard"),
                              ("c:* 101% evict", "the cap of"), ("c:* 0 lru", "the policy of"), ("b:* 0 evict", "named twice"),
                              ("db=16 0 evict", "highest database")):
            self.assertIn(reason, str(wire.run("CONFIG", "SET", "key-groups", "b:* 0 evict " + wrong)))
        self.assertEqual(wire.run("CONFIG", "GET", "key-groups")[1], b"a:* 1mb evict")

    def test_doubtful_caps_are_logged_and_a_percentage_needs_no_maxmemory(self):
        server = self.start(config="memory-limit 1000000000\nkey-groups a:* 10% evict b:* 8 evict\n")
        with server.wire() as wire:
            self.assertEqual(groups(wire)["a:*"]["maxmemory"], 100_000_000)
            self.assertEqual(wire.run("CONFIG", "SET", "maxmemory", "100mb", "key-groups", "a:* 80% evict b:* 30mb evict"), "OK")
        for line in ("'b:*' is only 8 bytes", "to 'a:* 80% evict b:* 30mb evict'", "add up to more than maxmemory"):
            wait_for(lambda line=line: line in server.log(), line)

    def test_a_rewritten_configuration_holds_after_a_restart(self):
        server = self.start(config="maxmemory 100mb\nkey-groups a:* 0 evict\nkey-groups b:* 0 evict\n")
        with server.wire() as wire:
            self.assertEqual(list(groups(wire)), ["a:*", "b:*", "*"])
            fill(wire, "bull:", 2000)
            self.assertEqual(pipeline(wire, ("CONFIG", "SET", "key-groups", "bull:* 1% noeviction db=1 2mb evict"), ("CONFIG", "REWRITE")), ["OK"] * 2)
        server.stop()
        with self.start(file=self.path("server.conf")).wire() as wire:
            self.assertEqual(wire.run("CONFIG", "GET", "key-groups")[1], b"bull:* 1% noeviction db=1 2mb evict")
            self.assertEqual(groups(wire)["bull:*"]["keys"], 2000)
            self.assertEqual(wire.run("SET", "bull:more", 1), ErrorReply(AT_CAP.format("bull:*")))


class Replicas(ReplicationCase):
    def test_a_replica_counts_but_enforces_its_caps_only_as_a_primary(self):
        primary, replica = self.serve(), self.serve({"key-groups": "bull:* 1mb noeviction cache:* 1mb evict"})
        writer, reader = self.enterContext(primary.wire()), self.enterContext(replica.wire())
        fill(writer, "bull:synced:", 1500)
        self.attach(replica, primary.port)
        wait_for(lambda: groups(reader)["bull:*"]["keys"] == 1500, "the synced keys are counted")
        fill(writer, "bull:streamed:", 500)
        fill(writer, "cache:", 2000)
        wait_for(lambda: offset(replica) == offset(primary), "the replica has all writes")
        self.assertEqual([(row["keys"], row["full"]) for row in groups(reader).values()], [(2000, 0), (2000, 0), (0, 0)])
        self.assertEqual(replica.ask("REPLICAOF", "NO", "ONE"), "OK")
        self.assertEqual(replica.ask("SET", "bull:more", 1), ErrorReply(AT_CAP.format("bull:*")))


class Endpoints(EndpointCase):
    def test_an_endpoint_and_the_status_sum_the_primaries(self):
        first, second, replica = (self.member({"endpoint-timeout": "300", "cluster-node-timeout": "15000"}) for _ in range(3))
        self.form([first, second], [(replica, first)])
        wire = self.connect(replica)
        self.assertEqual(wire.run("CONFIG", "SET", "key-groups", "both:* 4mb evict"), "OK")
        # "both:" leads the sum, although it leads on neither primary, and has less than the status's 1 MiB on each.
        for prefix, count in ((f"low:{LOW}", 800), (f"high:{HIGH}", 700), (f"both:{LOW}:", 600), (f"both:{HIGH}:", 500)):
            self.assertEqual(fill(wire, prefix, count), [])
        self.assertEqual(prefixes(wire, "COUNT", 2), [(0, "both:", 1100, 0), (0, "low:", 800, 0)])
        self.assertEqual(prefixes(wire, "PREFIX", "both:"), [(0, f"both:{LOW}:", 600, 0), (0, f"both:{HIGH}:", 500, 0)])
        self.assertEqual([(row["keys"], row["maxmemory"]) for row in groups(wire).values()], [(1100, 8 * MIB), (1500, 0)])
        self.assertEqual(wire.run("MEMORY", "PREFIXES", "COUNT", 0), first.ask("MEMORY", "PREFIXES", "COUNT", 0))
        self.assertRegex(run_status(address(replica)).stdout, r"both:\* +evict +1100 +\S+ +8.00M[^$]*\nboth: +0 +1100 .*\n\n")
        resp3 = self.connect(first)
        whole = pipeline(resp3, ("HELLO", 3), ("MEMORY", "PREFIXES"))[1]
        self.assertEqual((whole[b"keys"], whole[b"groups"][0][b"keys"]), (2600, 1100))

        self.assertEqual(wire.run("ACL", "SETUSER", "team", "on", ">secret", "+@all", "~*"), "OK")
        for limited in (replica, second):  # the endpoint's node, and a primary
            limited.ask("ACL", "SETUSER", "team", "resetkeys", "~low:*")
            self.assertRegex(str(pipeline(self.connect(replica), ("AUTH", "team", "secret"), ("MEMORY", "PREFIXES"))[1]), "^NOPERM")
            limited.ask("ACL", "SETUSER", "team", "allkeys")

        second.kill()
        for report in ("GROUPS", "PREFIXES"):
            self.assertRegex(str(wire.run("MEMORY", report)), "^CLUSTERDOWN")
        self.assertNotIn("both:", run_status(address(first)).stdout)

    def test_a_primary_without_the_reports_is_named(self):
        own, other = self.member(), self.node(path="redis-server")
        self.form([own, other])
        for report in ("GROUPS", "PREFIXES"):
            self.assertRegex(str(self.connect(own).run("MEMORY", report)), r"needs norn 0.8.0 or later at every primary \(at node")


class StatusAndMetrics(StatusCase):
    def filled(self, key_groups):
        """Returns a server with 2 MB each of shop:, bull: and a person's address, and a little of tiny:."""
        self.metrics_port = free_port()
        server = self.start({"save": "", "metrics-port": str(self.metrics_port)})
        with server.wire() as wire:
            for prefix, count in (("shop:", 2100), ("bull:", 2000), (PERSON, 2000), ("tiny:", 10)):
                fill(wire, prefix, count)
            self.assertEqual(wire.run("CONFIG", "SET", "key-groups", key_groups), "OK")
            wait_for(lambda: sum(row["keys"] for row in groups(wire).values()) == 6110, "the keys are counted")
            wait_for(lambda: wire.run("SET", "bull:0", VALUE) != "OK", "the cap applies")
        return server

    def test_the_status_has_both_tables_and_reports_a_full_group(self):
        server = self.filled("bull:* 1mb noeviction <i>&* 0 evict")
        status = self.status(address(server), "--html", self.path("page.html"))
        self.assertEqual((status["verdict"], codes(status)), ("degraded", ["group-full"]))
        self.assertEqual([(row["group"], row["keys"], row["full_primaries"]) for row in status["key_groups"]],
                         [("bull:*", 2000, 1), ("<i>&*", 0, 0), ("*", 4110, 0)])
        self.assertEqual([(row["prefix"], row["keys"]) for row in status["prefixes"]], [("shop:", 2100), ("bull:", 2000)])
        page = pathlib.Path(self.path("page.html")).read_text(encoding="utf-8")
        self.assertIn("&lt;i&gt;&amp;*", page)
        for text in (page, run_status(address(server)).stdout):
            self.assertIn("shop:", text)
            self.assertNotRegex(text, "alice|tiny")

    # reason: Chromium is an optional package. owner: net/status/tool
    @unittest.skipUnless(shutil.which("chromium"), "needs chromium")
    def test_the_live_page_draws_the_groups_to_scale(self):
        server, port = self.filled("bull:* 1mb noeviction * 8mb default"), free_port()
        output = self.run_beside("web", [NORN, "--status", address(server), "--web", str(port)])
        wait_for(lambda: os.path.getsize(output), "the page is served")
        browser = Browser(f"http://{HOST}:{port}/", self.path("profile"))
        self.addCleanup(browser.close)
        widths_mb = ("[...document.querySelectorAll('#key-groups rect')]"
                     ".map(bar => Math.round(8 * bar.getBoundingClientRect().width / bar.parentNode.clientWidth)).join()")
        self.assertEqual(wait_for(lambda: browser.evaluate(widths_mb), "the page has bars", 60), "1,2,8,4")  # each group's cap and memory

    def test_no_output_without_a_login_names_a_prefix(self):
        server, port = self.filled("bull:* 1mb noeviction"), free_port()
        output = self.run_beside("web", [NORN, "--status", address(server), "--web", str(port)])
        wait_for(lambda: os.path.getsize(output), "the page is served")
        live, scraped = get(port, "/")[2], get(self.metrics_port, "/metrics")[2]
        self.assertNotIn("cmdstat_memory|prefixes", server.info("commandstats"))
        self.assertIn("shop:", run_status(address(server), "--bundle", self.path("bundle")).stdout)
        bundle = "".join(path.read_text(encoding="latin-1") for path in pathlib.Path(self.path("bundle")).rglob("*") if path.is_file())
        for text in (live, scraped, bundle, get(self.metrics_port, "/metrics")[2]):
            self.assertIn("bull:*", text)
            self.assertNotRegex(text, "shop:|alice|tiny")

    def test_the_metrics_have_the_groups_and_on_request_the_prefixes(self):
        server, port = self.filled('bull:* 1mb noeviction a"\\* 0 evict'), self.metrics_port
        server.ask("MGET", "bull:1", "bull:2", "bull:none")
        self.assertEqual(metric(port, "norn_key_group_keys", "group"), {"bull:*": 2000, 'a"\\*': 0, "*": 4110})
        wanted = {"max_bytes": MIB, "full": 1, "hits_total": 2, "misses_total": 1, "evicted_keys_total": 0, "rejected_writes_total": 1}
        self.assertEqual({name: metric(port, "norn_key_group_" + name, "group")["bull:*"] for name in wanted}, wanted)
        server.ask("CONFIG", "SET", "metrics-key-prefixes", "yes")
        self.assertEqual(wait_for(lambda: metric(port, "norn_key_prefix_keys", "prefix"), "a scrape has the report"), {"shop:": 2100, "bull:": 2000})
        server.ask("CONFIG", "SET", "metrics-key-prefixes", "no")
        self.assertEqual(metric(port, "norn_key_prefix_keys", "prefix"), {})

    def test_the_status_shows_what_its_user_may_read(self):
        server = self.filled("bull:* 1mb noeviction")
        for rights, problems, known in (((), ["groups-unknown"], []), (("+memory|groups",), ["group-full"], ["key_groups"]),
                                        (("+memory|groups", "+memory|prefixes", "%R~*"), ["group-full"], ["key_groups", "prefixes"])):
            server.ask("ACL", "SETUSER", "viewer", "reset", "on", ">secret", *STATUS_RIGHTS, *rights)
            status = self.status(address(server), "--user", "viewer", "-a", "secret")
            self.assertEqual((codes(status), [name for name in ("key_groups", "prefixes") if status[name] is not None]), (problems, known))

    def test_memory_is_full_only_if_no_group_can_evict(self):
        server = self.start({"save": "", "maxmemory": "6mb", "key-groups": "cache:* 0 evict"})
        with server.wire() as wire:
            self.assertEqual(fill(wire, "cache:", 8000), [])
            self.assertEqual(codes(self.status(address(server))), [])
            wire.run("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "key-groups", "cache:* 0 noeviction", "maxmemory", "5mb")
        self.assertEqual(codes(self.status(address(server))), ["memory-full"])

    def test_a_replica_with_other_groups_gets_a_note(self):
        primary = self.start({"save": "", "repl-diskless-sync-delay": "0", "key-groups": "session:* 0 noeviction"})
        self.enterContext(Server({"save": "", "replicaof": f"{HOST} {primary.port}"}))
        status = self.await_status(primary, lambda status: codes(status) == ["settings-differ"])
        self.assertIn('key-groups is "" on', status["problems"][0]["text"])

    def test_another_server_is_not_asked_for_the_reports(self):
        server = self.start(path="redis-server")
        status = self.status(address(server))
        self.assertEqual((status["verdict"], status["key_groups"], status["prefixes"]), ("healthy", None, None))
        self.assertEqual(server.info("errorstats"), {"errorstat_ERR": "count=2"})  # NODESTATUS and CLUSTER NODES


if __name__ == "__main__":
    unittest.main()
