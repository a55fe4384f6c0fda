"""Files and payloads of Redis 8.10 (RDB 15). They are built here from the published format; no Redis wrote them."""

import subprocess
import unittest

from harness import HOST, NORN, FolderCase

HASH = [b"age", b"42", b"name", b"ann"]


def strings(*texts: bytes) -> bytes:
    return b"".join(bytes([len(text)]) + text for text in texts)


def listpack(*items: bytes | int) -> bytes:
    body = b"".join(bytes([item, 1]) if isinstance(item, int) else bytes([0x80 | len(item), *item, len(item) + 1]) for item in items)
    return strings((len(body) + 7).to_bytes(4, "little") + len(items).to_bytes(2, "little") + body + b"\xff")


def payload(value: bytes) -> bytes:
    value += b"\x0f\x00"
    crc = 0
    for byte in value:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95AC9329AC4BC9B5 if crc & 1 else 0)
    return value + crc.to_bytes(8, "little")


NAMES = b"\x02" + strings(b"age", b"name")
TEMPLATE = b"\xf2\x07" + NAMES
PACKED, ARRAY = listpack(7, 42, b"ann"), strings(b"42", b"ann")


class HashTemplates(FolderCase):
    def check(self, body: bytes, version: int = 15) -> tuple[bool, str]:
        with open(self.path("dump.rdb"), "wb") as file:
            file.write(b"REDIS%04d" % version + body + b"\xff" + bytes(8))
        done = subprocess.run([NORN, "--check", file.name], capture_output=True, text=True, timeout=30, check=False)
        return done.returncode == 0, done.stdout + done.stderr

    def test_they_load_as_plain_hashes(self) -> None:
        self.assertTrue(*self.check(TEMPLATE + b"\xfe\x00\x1e\x01p" + PACKED + b"\x20\x01a\x07" + ARRAY))
        server = self.start()
        self.assertEqual([server.ask("HGETALL", key) for key in "pa"], [HASH, HASH])
        server.ask("DEL", "p", "a")
        subprocess.run([NORN, "--restore", f"{HOST}:{server.port}", self.path("dump.rdb")], capture_output=True, timeout=60, check=True)
        self.assertEqual([server.ask("HGETALL", key) for key in "pa"], [HASH, HASH])
        for names in (b"\x00" + listpack(b"age", b"name"), b"\x01" + NAMES):
            for value in (b"\x1d" + names + PACKED, b"\x1f" + names + ARRAY):
                self.assertEqual((server.ask("RESTORE", "r", 0, payload(value), "REPLACE"), server.ask("HGETALL", "r")), ("OK", HASH))
        self.assertIn("Bad data format", str(server.ask("RESTORE", "other", 0, payload(b"\x1e" + PACKED))))

    def test_restore_sends_hashes_of_every_size(self) -> None:
        server = self.start()
        for count in (100, 2000):
            names = [b"field%05d" % number for number in range(count)]
            self.check(b"\xf2\x00" + (0x4000 | count).to_bytes(2, "big") + strings(*names) + b"\x20\x01k\x00" + strings(*names))
            subprocess.run([NORN, "--restore", f"{HOST}:{server.port}", self.path("dump.rdb"), "--replace"], capture_output=True, timeout=60, check=True)
            self.assertEqual(server.ask("HMGET", "k", *names), names)

    def test_what_cannot_be_read_is_named(self) -> None:
        for body, reason in ((b"\x1e\x01k" + PACKED, "unknown template"), (TEMPLATE * 2, "damaged hash template"),
                             (TEMPLATE + b"\x1e\x01k" + listpack(7, 42), "does not fit"), (TEMPLATE + b"\x1e\x01k" + listpack(), "damaged packed"),
                             (b"\x1f\x01k\x01\x02\x01f\x01f" + ARRAY, "a field twice"), (b"\x1f\x01k\x02", "unknown format"), (b"\x21\x01k", "GCRA")):
            passes, text = self.check(body)
            self.assertEqual((passes, reason in text), (False, True), text)
        self.assertIn("rdb-version-check relaxed", self.check(b"", 16)[1])


if __name__ == "__main__":
    unittest.main()
