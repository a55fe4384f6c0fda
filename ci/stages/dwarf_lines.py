"""Reads the line table of an ELF program with readelf: which address belongs to which source line."""

import posixpath
import re
import subprocess
from collections.abc import Iterator

_TEXT_SECTION = re.compile(r" \.text +PROGBITS +(\w+) \w+ (\w+)")
# A line is either a path with a colon, or a row: the file's name, the line, the address, a view, and x for a statement.
_PATH_OR_STATEMENT = re.compile(r"^(\S+):$|^(\S+) +([1-9]\d*) +(0x\w+) +(?:\d+ +)?x$", re.M)


def read(program: str) -> Iterator[tuple[int, tuple[str, int]]]:
    """Yields (address, (file, line)) for each place where a statement begins; addresses as the file has them."""
    text = subprocess.check_output(["readelf", "--wide", "--sections", "--debug-dump=decodedline", program], text=True)
    start, size = (int(number, 16) for number in _TEXT_SECTION.findall(text)[0])
    for unit in text.split("\nCU: ")[1:]:
        lines = _PATH_OR_STATEMENT.findall(unit)
        # No path precedes the first rows of a sequence, so a name stands for its latest path, or else for a later one.
        paths = {posixpath.basename(line[0]): posixpath.normpath(line[0]) for line in reversed(lines) if line[0]}
        for path, name, number, address in lines:
            if path:
                paths[posixpath.basename(path)] = posixpath.normpath(path)
            elif start <= int(address, 16) < start + size:  # the linker left the others out
                yield int(address, 16), (paths.get(name, name), int(number))
