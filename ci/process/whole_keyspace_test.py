"""Flushes and SWAPDB skip blank partitions, and still reach every key, cache and waiting client."""

from harness import FolderCase, wait_for
from wire import encode, parse

KEYS = [f"key{number}" for number in range(300)]


class BlankPartitions(FolderCase):
    def setUp(self) -> None:
        super().setUp()
        self.server = self.start({"save": "", "enable-debug-command": "yes"}, threads=4)
        self.wire = self.enterContext(self.server.wire())
        self.wire.run("FLUSHALL", "SYNC")  # finds all partitions blank

    def test_keys_that_arrive_after_a_flush_go_with_the_next(self) -> None:
        writes: list[list[object]] = [["MSET", *(arg for key in KEYS for arg in (key, 1))], ["DEBUG", "POPULATE", len(KEYS)],
                                      ["EVAL", "for i = 1, 300 do redis.call('SET', i, i) end", 0]]
        for write in writes:
            for flush in (["FLUSHDB", "SYNC"], ["FLUSHALL", "ASYNC"]):
                self.wire.run(*write)
                self.assertEqual(self.wire.run("DBSIZE"), len(KEYS))
                self.wire.run(*flush)
                self.assertEqual(self.wire.run("KEYS", "*"), [])

    def test_a_partition_is_not_blank_while_another_database_has_keys(self) -> None:
        self.wire.run("MSET", *(arg for key in KEYS for arg in (key, 1)))
        self.wire.run("SWAPDB", 0, 1)
        self.wire.run("FLUSHDB", "SYNC")
        self.wire.run("SWAPDB", 0, 1)
        self.assertEqual(self.wire.run("MGET", *KEYS), [b"1"] * len(KEYS))

    def test_a_flush_forgets_tracked_keys_that_do_not_exist(self) -> None:
        self.wire.run("HELLO", 3)
        self.wire.run("CLIENT", "TRACKING", "ON")
        self.wire.run("MGET", *KEYS)
        self.assertEqual(self.server.info("stats")["tracking_total_keys"], str(len(KEYS)))
        self.server.ask("FLUSHALL")
        self.assertEqual(parse(self.wire.read_raw()), [b"invalidate", None])
        self.assertEqual(self.server.info("stats")["tracking_total_keys"], "0")

    def test_swapdb_serves_a_client_that_waits_for_several_keys(self) -> None:
        self.wire.run("RPUSH", KEYS[-1], "job")
        with self.server.wire() as worker:
            worker.run("SELECT", 1)
            worker.send(encode(["BLPOP", *KEYS, 0]))
            wait_for(lambda: self.server.info("clients")["blocked_clients"] == "1", "the worker waits")
            self.wire.run("SWAPDB", 0, 1)
            self.assertEqual(parse(worker.read_raw()), [KEYS[-1].encode(), b"job"])
