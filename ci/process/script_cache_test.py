"""All threads have the same cached scripts, and a use on any thread keeps a script from eviction."""

import hashlib

from harness import FolderCase

CACHED_MAX = 500
THREADS = 4


class CachedScripts(FolderCase):
    def setUp(self) -> None:
        super().setUp()
        self.server = self.start({"save": "", "io-threads-always-active": "yes"}, threads=THREADS)
        self.wires = [self.enterContext(self.server.wire()) for _ in range(2 * THREADS)]
        for wire in self.wires:
            for _ in range(10):  # a connection moves to its thread after a few commands
                wire.run("PING")

    def flood(self, first: int, count: int) -> None:
        for number in range(first, first + count):
            self.assertEqual(self.wires[0].run("EVAL", f"return {number}", 0), number)

    def cached(self) -> int:
        return int(self.server.info("memory")["number_of_cached_scripts"])

    def test_an_eval_on_any_thread_keeps_its_script(self) -> None:
        for index, wire in enumerate(self.wires):
            used, unused = (f"return '{name} {index}'" for name in ("used", "unused"))
            self.wires[0].run("EVAL", used, 0)
            self.wires[0].run("EVAL", unused, 0)
            self.flood(1000 * index, CACHED_MAX - 2)
            self.assertEqual(wire.run("EVAL", used, 0), b"used %d" % index)
            self.flood(1000 * index + CACHED_MAX, 2)
            shas = [hashlib.sha1(text.encode()).hexdigest() for text in (used, unused)]
            self.assertEqual(wire.run("SCRIPT", "EXISTS", *shas), [1, 0])
            self.assertEqual(self.cached(), CACHED_MAX)

    def test_an_evicted_script_is_cached_again_on_every_thread(self) -> None:
        for _ in range(2):
            self.assertEqual([wire.run("EVAL", "return -1", 0) for wire in self.wires], [-1] * len(self.wires))
            sha = hashlib.sha1(b"return -1").hexdigest()
            self.assertEqual([wire.run("EVALSHA", sha, 0) for wire in self.wires], [-1] * len(self.wires))
            self.flood(0, CACHED_MAX + 1)
            self.assertEqual(self.wires[-1].run("SCRIPT", "EXISTS", sha), [0])
