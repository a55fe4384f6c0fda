"""options.md, from norn-server --print-config."""

import subprocess

from harness import NORN, Server
from reference.markup import GENERATED, escaped, page, row

OPTIONS = """# Options

{generated}

Write an option as `name value` in the configuration file, or as `--name value` on the command line. `CONFIG SET` changes it at run time,
unless it is marked *start only*. Sizes take a unit: `1k` is 1,000 bytes and `1kb` is 1,024, and likewise `m` and `g`. An empty default means
that the option is not set. The file also takes the directives `include`, `user`, `role` and `rename-command`, as in Valkey.
"""

WITHOUT_EFFECT = "Options without effect"
NO_EFFECT = " (no effect)"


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
