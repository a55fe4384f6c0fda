"""Real texts that a Debian machine with norn's packages has, as values for the row `compression-real`."""

import glob
import gzip
import json
import os
import subprocess
from collections.abc import Callable, Iterable, Iterator

# The sizes that value-compression applies to.
VALUE_BYTES = range(128, 64 * 1024 + 1)


def package_records() -> Iterator[bytes]:
    """Returns apt's record of each available package, as a JSON object."""
    listing = subprocess.run(["apt-cache", "dumpavail"], capture_output=True, text=True, check=True).stdout
    for record in listing.split("\n\n"):
        yield json.dumps(dict(line.split(": ", 1) for line in record.replace("\n ", " ").splitlines() if ": " in line)).encode()


def _files(pattern: str) -> Iterator[bytes]:
    for path in sorted(glob.glob(pattern, recursive=True)):
        if not os.path.islink(path):
            with open(path, "rb") as file:
                yield file.read()


SETS: dict[str, Callable[[], Iterable[bytes]]] = {
    "packages": package_records,
    "man-pages": lambda: map(gzip.decompress, _files("/usr/share/man/man*/*.gz")),
    "headers": lambda: _files("/usr/include/**/*.h*"),
}


def first_values(texts: Iterable[bytes], total_bytes: int) -> list[bytes]:
    """Returns the first texts of a size in VALUE_BYTES, until they have `total_bytes` or none is left."""
    values = []
    for text in texts:
        if total_bytes <= 0:
            break
        if len(text) in VALUE_BYTES:
            values.append(text)
            total_bytes -= len(text)
    return values
