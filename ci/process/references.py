#!/usr/bin/env python3
"""Writes the manual's generated pages from what the built programs say about themselves. references_test.py fails when they are stale.

Usage: [NORN_SERVER=PATH] [NORN_SIM=PATH] ci/process/references.py
"""

import os
import sys

from harness import ROOT, Server
from reference import commands, info, meanings, metrics, nodes, options, tools

MANUAL = os.path.join(ROOT, "server", "manual")


def pages() -> dict[str, str]:
    """Returns the text of each page by its file name. Raises meanings.Mismatch if meanings.txt does not fit the programs."""
    with Server({"enable-protected-configs": "yes", "save": ""}, threads=1) as server:
        texts = {"commands.md": commands.commands_page(server), "options.md": options.options_page(server)}
    sections, reports = meanings.load(), nodes.collect()
    return {**texts, "info.md": info.info_page(sections, reports), "metrics.md": metrics.metrics_page(sections, reports),
            "tools.md": tools.tools_page(sections)}


if __name__ == "__main__":
    try:
        generated = pages()
    except meanings.Mismatch as mismatch:
        sys.exit(str(mismatch))
    for name, text in generated.items():
        with open(os.path.join(MANUAL, name), "w", encoding="utf-8") as file:
            file.write(text)
