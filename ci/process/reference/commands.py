"""commands.md, from COMMAND and COMMAND DOCS."""

from typing import Any, Iterator

from harness import Server
from reference.markup import GENERATED, escaped, page, row

# Titles of the groups of COMMAND DOCS, in the order of the page.
GROUPS = {"generic": "Keys", "string": "Strings", "list": "Lists", "hash": "Hashes", "set": "Sets", "sorted_set": "Sorted sets",
          "stream": "Streams", "bitmap": "Bitmaps", "hyperloglog": "HyperLogLogs", "geo": "GEO", "json": "JSON", "bloom": "Bloom filters",
          "cf": "Cuckoo filters", "cms": "Count-min sketches", "topk": "Top-k lists", "tdigest": "T-digests", "search": "Search",
          "timeseries": "Time series", "pubsub": "Publish and subscribe", "transactions": "Transactions",
          "scripting": "Scripts and functions", "connection": "Connections", "server": "Server", "cluster": "Cluster"}

COMMANDS = """# Commands

{generated}

norn has {count} commands, not counting subcommands. `[ ]` is optional, `|` separates choices, and `...` repeats. `COMMAND DOCS NAME` also
returns a command's complexity. See [Differences from Valkey](differences.md) and [Limits](limits.md) for where norn is not like Valkey.
"""

REPEATED_CHARS_MAX = 50  # a longer group of arguments is printed once


def fields(reply: list[Any]) -> dict[str, Any]:
    """Converts a map of RESP2, and decodes its strings."""
    return {name.decode(): value.decode() if isinstance(value, bytes) else value for name, value in zip(reply[::2], reply[1::2])}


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
