"""Reads the line table of an ELF program (DWARF version 5, as gcc and clang write it): which address belongs to which source line."""

import posixpath
import struct
from collections.abc import Iterator

_SECTION_HEADER = struct.Struct("<IIQQQQIIQQ")
_FORM_LINE_STRP, _FORM_UDATA, _FORM_DATA16, _FORM_STRING = 0x1F, 0x0F, 0x1E, 0x08
_FIXED_FORMS = {0x0B: 1, 0x05: 2, 0x06: 4, _FORM_DATA16: 16}
_CONTENT_PATH, _CONTENT_DIRECTORY = 1, 2


def _sections(data: bytes) -> dict[str, tuple[int, bytes]]:
    """{name: (its first address in memory, bytes)} of a 64-bit little-endian ELF file."""
    offset, = struct.unpack_from("<Q", data, 0x28)
    entry_size, count, names_at = struct.unpack_from("<HHH", data, 0x3A)
    headers = [_SECTION_HEADER.unpack_from(data, offset + i * entry_size) for i in range(count)]
    names = data[headers[names_at][4]:headers[names_at][4] + headers[names_at][5]]
    return {names[header[0]:names.index(b"\0", header[0])].decode(): (header[3], data[header[4]:header[4] + header[5]])
            for header in headers}


class _Reader:
    def __init__(self, data: bytes, at: int) -> None:
        self.data, self.at = data, at

    def fixed(self, size: int) -> int:
        value = int.from_bytes(self.data[self.at:self.at + size], "little")
        self.at += size
        return value

    def unsigned(self) -> int:
        value = shift = 0
        while True:
            byte = self.data[self.at]
            self.at += 1
            value |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                return value

    def signed(self) -> int:
        begin = self.at
        value = self.unsigned()
        bits = 7 * (self.at - begin)
        return value - (1 << bits) if value >> (bits - 1) else value

    def text(self) -> str:
        end = self.data.index(b"\0", self.at)
        value = self.data[self.at:end].decode()
        self.at = end + 1
        return value


def _entries(reader: _Reader, strings: bytes) -> list[tuple[str, int]]:
    """A table of directories or files: the path of each, and the number of its directory."""
    formats = [(reader.unsigned(), reader.unsigned()) for _ in range(reader.fixed(1))]
    entries = []
    for _ in range(reader.unsigned()):
        path, folder = "", 0
        for content, form in formats:
            if form in (_FORM_LINE_STRP, _FORM_STRING):
                text = _Reader(strings, reader.fixed(4)).text() if form == _FORM_LINE_STRP else reader.text()
                path = text if content == _CONTENT_PATH else path
            else:
                number = reader.unsigned() if form == _FORM_UDATA else reader.fixed(_FIXED_FORMS[form])
                folder = number if content == _CONTENT_DIRECTORY else folder
        entries.append((path, folder))
    return entries


def _files(reader: _Reader, strings: bytes) -> list[str]:
    folders = [path for path, _ in _entries(reader, strings)]
    return [posixpath.normpath(posixpath.join(folders[folder], path)) for path, folder in _entries(reader, strings)]


def _rows(reader: _Reader, end: int, strings: bytes) -> Iterator[tuple[int, str, int]]:
    """(address, file, line) where a statement begins, of one unit. Its header is DWARF 5, 6.2.4; its program 6.2.5."""
    reader.at += 2 + 1 + 1  # version, sizes of addresses and segments
    program = reader.fixed(4) + reader.at
    step = reader.fixed(1)
    reader.at += 1  # operations of one instruction
    statement_default = reader.fixed(1)
    line_base = struct.unpack("b", bytes([reader.fixed(1)]))[0]
    line_range, opcode_base = reader.fixed(1), reader.fixed(1)
    lengths = [reader.fixed(1) for _ in range(opcode_base - 1)]
    files = _files(reader, strings)
    reader.at = program
    address, file, line, statement = 0, 1, 1, statement_default
    while reader.at < end:
        opcode = reader.data[reader.at]
        reader.at += 1
        if opcode >= opcode_base:
            address += (opcode - opcode_base) // line_range * step
            line += line_base + (opcode - opcode_base) % line_range
        elif opcode == 0:
            size = reader.unsigned()
            extended, following = reader.data[reader.at], reader.at + size
            if extended == 1:  # the end of a sequence
                address, file, line, statement = 0, 1, 1, statement_default
            elif extended == 2:
                address, = struct.unpack_from("<Q", reader.data, reader.at + 1)
            reader.at = following
            continue
        elif opcode == 2:
            address += reader.unsigned() * step
            continue
        elif opcode == 3:
            line += reader.signed()
            continue
        elif opcode == 4:
            file = reader.unsigned()
            continue
        elif opcode == 6:
            statement = 1 - statement
            continue
        elif opcode == 8:
            address += (255 - opcode_base) // line_range * step
            continue
        elif opcode == 9:
            address += reader.fixed(2)
            continue
        elif opcode != 1:
            for _ in range(lengths[opcode - 1]):
                reader.unsigned()
            continue
        if statement and line > 0 and address > 0:
            yield address, files[file], line


def read(path: str) -> Iterator[tuple[int, tuple[str, int]]]:
    """Yields (address, (file, line)) for each place where a statement begins; addresses as the file has them."""
    with open(path, "rb") as handle:
        sections = _sections(handle.read())
    data, strings = sections[".debug_line"][1], sections[".debug_line_str"][1]
    code, instructions = sections[".text"]
    reader = _Reader(data, 0)
    while reader.at < len(data):
        size = reader.fixed(4)
        end = reader.at + size
        if int.from_bytes(data[reader.at:reader.at + 2], "little") == 5:
            for address, file, line in _rows(reader, end, strings):
                if code <= address < code + len(instructions):  # the linker left the others out
                    yield address, (file, line)
        reader.at = end
