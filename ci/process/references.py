#!/usr/bin/env python3
"""Writes server/manual/commands.md and options.md from what norn-server says about itself. references_test.py fails when they are stale.

Usage: [NORN_SERVER=PATH] ci/process/references.py
"""

import os
import re
import subprocess
from typing import Any, Iterator

from harness import NORN, ROOT, Server

MANUAL = os.path.join(ROOT, "server", "manual")
GENERATED = "Generated from the server's tables: run `ci/process/references.py` after a build to update it."

# Titles of the groups of COMMAND DOCS, in the order of the page.
GROUPS = {"generic": "Keys", "string": "Strings", "list": "Lists", "hash": "Hashes", "set": "Sets", "sorted_set": "Sorted sets",
          "stream": "Streams", "bitmap": "Bitmaps", "hyperloglog": "HyperLogLogs", "geo": "GEO", "json": "JSON", "bloom": "Bloom filters",
          "cf": "Cuckoo filters", "cms": "Count-min sketches", "topk": "Top-k lists", "tdigest": "T-digests", "search": "Search",
          "timeseries": "Time series", "pubsub": "Publish and subscribe", "transactions": "Transactions",
          "scripting": "Scripts and functions", "connection": "Connections", "server": "Server", "cluster": "Cluster"}

COMMANDS = """# Commands

{generated}

norn has {count} commands, not counting subcommands. `[ ]` is optional, `|` separates choices, and `...` repeats. `COMMAND DOCS NAME` also
returns a command's complexity. See [differences.md](differences.md) and [limits.md](limits.md) for where norn is not like Valkey.
"""

OPTIONS = """# Options

{generated}

Write an option as `name value` in the configuration file, or as `--name value` on the command line. `CONFIG SET` changes it at run time,
unless it is marked *start only*. Sizes take a unit: `1k` is 1,000 bytes and `1kb` is 1,024, and likewise `m` and `g`. An empty default means
that the option is not set. The file also takes the directives `include`, `user`, `role` and `rename-command`, as in Valkey.
"""

WITHOUT_EFFECT = "Options without effect"
NO_EFFECT = " (no effect)"
REPEATED_CHARS_MAX = 50  # a longer group of arguments is printed once


def fields(reply: list[Any]) -> dict[str, Any]:
    """Converts a map of RESP2, and decodes its strings."""
    return {name.decode(): value.decode() if isinstance(value, bytes) else value for name, value in zip(reply[::2], reply[1::2])}


def escaped(text: str) -> str:
    """Keeps Markdown from reading prose as markup, except for its code spans."""
    parts = text.split("`")
    parts[::2] = [re.sub(r"([*<$])", r"\\\1", part) for part in parts[::2]]
    return "`".join(parts)


def row(*cells: str) -> str:
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |\n"


def page(opening: str, sections: dict[str, str]) -> str:
    links = ",\n".join(f"[{title}](#{re.sub('[^a-z0-9 -]', '', title.lower()).replace(' ', '-')})" for title in sections)
    return f"{opening}\n{links}\n" + "".join(f"\n## {title}\n\n{body}" for title, body in sections.items())


def syntax(reply: list[Any]) -> str:
    """Returns the syntax of one argument of COMMAND DOCS."""
    arg = fields(reply)
    flags, token = arg.get("flags", []), arg.get("token", "")
    parts = [syntax(part) for part in arg.get("arguments", [])]
    if arg["type"] == "oneof":
        is_bracketed = "optional" in flags and "multiple" not in flags and not token
        value = " | ".join(parts) if is_bracketed else f"({' | '.join(parts)})"
    elif arg["type"] == "pure-token":
        value, token = token or '""', ""
    else:
        value = " ".join(parts) or arg["display_text"]
    text = f"{token} {value}".strip()
    if "multiple" in flags:
        repeated = text if "multiple_token" in flags else value
        if len(repeated) <= REPEATED_CHARS_MAX:
            text += f" [{repeated} ...]"
        else:
            text = f"{text} ..." if arg["type"] == "oneof" else f"({text}) ..."
    return f"[{text}]" if "optional" in flags else text


def command_rows(docs: list[Any], categories: dict[str, str]) -> Iterator[tuple[str, str]]:
    """Yields the group and the row of each command and subcommand, by name."""
    for name, reply in sorted((name.lower(), reply) for name, reply in fields(docs).items()):
        doc = fields(reply)
        line = " ".join([name.upper().replace("|", " "), *map(syntax, doc.get("arguments", []))])
        summary = escaped(doc["summary"])
        if "replaced_by" in doc:
            summary += f" Deprecated: use {doc['replaced_by']}."
        yield doc["group"], row(f"`{line}`", summary, categories[name])
        yield from command_rows(doc.get("subcommands", []), categories)


def commands_page(server: Server) -> str:
    infos = server.ask("COMMAND")
    subcommands = [sub for info in infos for sub in info[9]]
    categories = {info[0].decode().lower(): " ".join(name[1:] for name in info[6]) for info in infos + subcommands}
    sections = dict.fromkeys(GROUPS.values(), "| command | summary | ACL categories |\n|---|---|---|\n")
    for group, line in command_rows(server.ask("COMMAND", "DOCS"), categories):
        sections[GROUPS[group]] += line
    return page(COMMANDS.format(generated=GENERATED, count=len(infos)), sections)


def is_fixed(server: Server, name: str) -> bool:
    """Sets the option to the value that it has, so the server stays as it is."""
    return "immutable" in str(server.ask("CONFIG", "SET", name, server.ask("CONFIG", "GET", name)[1]))


def read_entry(entry: str) -> tuple[str, str, list[str], str]:
    """Returns the name, the alias, the default lines and the description of one paragraph of --print-config."""
    lines = entry.splitlines()
    settings = [line for line in lines if not line.startswith("#")] or [lines[-1][2:]]
    doc, _, alias = " ".join(line[2:] for line in lines[:-len(settings)]).partition(" Also known as ")
    values = [line.partition(" ")[2] for line in settings]
    return settings[0].split()[0], alias.rstrip("."), [value for value in values if value not in ("...", '""')], doc


def options_page(server: Server) -> str:
    printed = subprocess.run([NORN, "--print-config"], capture_output=True, text=True, check=True, timeout=60).stdout
    sections: dict[str, str] = {}
    unused, title = "", ""
    for entry in printed.strip().split("\n\n")[1:]:
        if entry.startswith("####"):
            title = entry.strip("# ")
            continue
        name, alias, defaults, doc = read_entry(entry)
        names = f"`{name}`" + (f", `{alias}`" if alias else "")
        default = ", ".join(f"`{value}`" for value in defaults)
        meaning = escaped(doc.removesuffix(NO_EFFECT)) + (" *Start only.*" if is_fixed(server, name) else "")
        if doc.endswith(NO_EFFECT):
            unused += row(names, default, meaning)
        else:
            sections[title] = sections.get(title, "| option | default | meaning |\n|---|---|---|\n") + row(names, default, meaning)
    sections[WITHOUT_EFFECT] = ("norn accepts these so that a `valkey.conf` loads. The log names those that you set.\n\n"
                                f"| option | default | meaning in Valkey |\n|---|---|---|\n{unused}")
    return page(OPTIONS.format(generated=GENERATED), sections)


def pages() -> dict[str, str]:
    """Returns the text of each reference by its path."""
    with Server({"enable-protected-configs": "yes", "save": ""}, threads=1) as server:
        return {os.path.join(MANUAL, "commands.md"): commands_page(server), os.path.join(MANUAL, "options.md"): options_page(server)}


if __name__ == "__main__":
    for path, text in pages().items():
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
