#!/usr/bin/env python3
"""Times --restore of a shard's day and --list of its week, with one small write a second and 25 ms for each request to a mock of S3.

A real server writes the base. The log is generated: once as single segments, as norn 0.5.0 leaves it, and once merged.
"""

import argparse
import os
import subprocess
import sys
import time

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "process"))
from harness import HOST, NORN, Server, wait_for  # noqa: E402
from mock_s3 import MockS3  # noqa: E402

DAY_S = 86_400
URL = "s3://bucket/shop"
WRITE = b"*2\r\n$4\r\nINCR\r\n$1\r\nn\r\n"


def crc_entry(value: int) -> int:
    for _ in range(8):
        value = value >> 1 ^ (0x95AC9329AC4BC9B5 if value & 1 else 0)
    return value


CRC_TABLE = [crc_entry(byte) for byte in range(256)]


def varints(*numbers: int) -> bytes:
    out = bytearray()
    for number in numbers:
        rest = number
        while rest > 127:
            out.append(rest & 127 | 128)
            rest >>= 7
        out.append(rest)
    return bytes(out)


def segment(name: str, start: int, start_ms: int, writes: int) -> bytes:
    """In the formats of net/backup/archive/records.cc and sealed_store.h, as one raw block of zstd."""
    header = varints(start_ms, 12_000, 1, 1, 0, 16383, 0, 0, writes + 1, start, start_ms, 0) + varints(len(WRITE), 1000, 0) * writes + b"\0"
    body = WRITE * writes + header + len(header).to_bytes(8, "little")
    sealed = b"NORN\1\0\x28\xb5\x2f\xfd\xa0" + len(body).to_bytes(4, "little") + (len(body) << 3 | 1).to_bytes(3, "little") + body
    crc = 0
    for byte in name.encode() + sealed:
        crc = CRC_TABLE[(crc ^ byte) & 255] ^ crc >> 8
    return sealed + crc.to_bytes(8, "little")


def add_log(s3: MockS3, history: str, begin_ms: int, days: int, writes: int) -> None:
    """Beyond the first day only the last segment has a content, since --list reads no other."""
    seconds = range(0, days * DAY_S, writes)
    for second in seconds:
        end = min(second + writes, days * DAY_S)
        name = f"log/{history}/{end * len(WRITE):019}.{end + 9:012}.{second * len(WRITE):019}.{begin_ms + end * 1000:015}.--"
        is_read = days == 1 or second == seconds[-1]
        s3.objects["shop/" + name] = segment(name, second * len(WRITE), begin_ms + second * 1000, end - second) if is_read else b""
    s3.names = sorted(s3.objects)


def main() -> None:
    argparse.ArgumentParser(description=__doc__).parse_args()
    s3 = MockS3()
    with Server({"save": "", "archive-url": URL, **s3.options}) as writer:
        wait_for(lambda: writer.info("persistence")["archive_state"] == "ok", "a base")
        history = writer.info("persistence")["archive_history"]
    empty, s3.delay_s = dict(s3.objects), 0.025
    flags = [word for name, value in s3.options.items() for word in ("--" + name, value)]
    for writes, days in ((256, 1), (256, 7), (1, 1), (1, 7)):
        s3.objects = dict(empty)
        add_log(s3, history, int(time.time() * 1000), days, writes)
        s3.counts.clear()
        with Server({"save": ""}) as target:
            mode = ["--restore", f"{HOST}:{target.port}"] if days == 1 else ["--list"]
            began = time.monotonic()
            subprocess.run([NORN, *mode, URL, *flags], check=True, stdout=subprocess.DEVNULL)
            print(f"{mode[0]} of {days} days, {writes} writes in a segment: {time.monotonic() - began:.1f} s, {dict(s3.counts)}", flush=True)
            assert days > 1 or int(target.ask("GET", "n")) == DAY_S


if __name__ == "__main__":
    main()
