"""Names in the C++ sources. They complete what running programs show, which lacks the names of rare states such as a full sync."""

import functools
import glob
import os
import re

from harness import ROOT

METRICS_SOURCE = "engine/metrics/*_metrics.cc"
# NODESTATUS formats these as INFO does, but only norn-server --status reads them.
NODESTATUS_FIELDS = {"status_endpoint", "status_voter_table", "status_norn_rules", "status_key_groups", "status_unreached",
                     "status_shutting_down", "min_replicas_to_write"}


@functools.lru_cache(maxsize=None)
def code(*patterns: str) -> str:
    """Returns the text of the product's files that match the glob patterns, with adjacent string literals joined."""
    texts = []
    for pattern in patterns:
        paths = sorted(glob.glob(os.path.join(ROOT, pattern), recursive=True))
        if not paths:
            raise FileNotFoundError(pattern)
        for path in paths:
            if not re.search(r"_(test|testing|fuzz|bench)\.|/fake_", os.path.relpath(path, ROOT)):
                with open(path, encoding="utf-8") as file:
                    texts.append(file.read())
    return re.sub(r'"\n\s*"', "", "\n".join(texts))


def info_fields() -> set[str]:
    """Returns the fields that the sources name in full. In a name that is formatted, 0 stands for the part that varies."""
    lines = re.findall(r'(?:"|\\n)([a-z][a-z0-9]*_[a-z0-9_]+):[^"\\ ]*(?=\\r\\n)', code("engine/**/*.cc", "net/**/*.cc"))
    added = re.findall(r'\.Add\w*\(\s*(?:fmt::format\()?"([^"]+)"', code("engine/families/server/info_*.cc"))
    totals = re.findall(r'"(totals_\w+)"', code("net/endpoint/whole/info_command.cc"))
    return {name.replace("{}", "0") for name in lines + added + totals} - NODESTATUS_FIELDS


def metric_names() -> set[str]:
    """Returns the names of all metrics, without the suffix _total of counters."""
    return set(re.findall(r'"(norn_\w+)"', code(METRICS_SOURCE)))


def rare_metrics() -> dict[str, tuple[str, set[str]]]:
    """Returns the help texts and labels of the gauges that need a certificate or a second deployment. Unit tests show that they are served."""
    rare = r'"(norn_(?:tls|standby)_\w+)",\s*(?:kGauge, )?"([^"]+)"(?:,\s*"(\w+)")?'
    return {name: (text, {label} - {""}) for name, text, label in re.findall(rare, code(METRICS_SOURCE))}


def fields_of_metrics() -> dict[str, str]:
    """Returns the INFO field of each metric that exports one."""
    return {name: field for field, name in re.findall(r'\{"(\w+)", "(norn_\w+)", k', code(METRICS_SOURCE))}


def server_flags() -> set[str]:
    """Returns the flags that norn-server compares its arguments with, apart from options."""
    actions = re.findall(r'"(--[a-z][a-z-]*)"\) return Action::', code("engine/config/command_line.cc"))
    files = (f"server/{folder}/*.{suffix}" for folder in ("process", "tools") for suffix in ("cc", "h"))
    refused = {"--password"}  # compared only to name the right flag in the error
    return {*actions, *re.findall(r'"(--[a-z][a-z-]*)"', code(*files, "server/main/*.cc"))} - refused


def json_members(path: str) -> set[str]:
    """Returns the names of the members that a file passes to JsonObject."""
    return set(re.findall(r'(?:(?<!= )(?<!\w)\{|emplace_back\()"([a-z]\w*)",', code(path)))
