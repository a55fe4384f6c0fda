#!/usr/bin/env python3
"""The include table of the house as a test: who may include whom, and which headers reach the outside world.
Directories must not include each other in a cycle of any length; a directory and its child count as two. Tests are exempt from that.

Usage: check_includes.py [ROOT]
"""

import graphlib
import os
import re
import sys

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree

# The ladder inside engine: a rung may include itself and the rungs before it.
LADDER = ["base", "env", "fiber", "config", "acl", "shared_config", "elastic", "meter", "tls", "structs", "compression", "tier",
          "keyspace", "types", "session", "script", "pubsub", "persist",
          "command", "search", "families", "metrics", "replication", "cluster", "exec", "node"]

_ENGINE = ["engine/" + rung for rung in LADDER]

# folder -> the folders it may include besides itself.
MAY_INCLUDE = {
    "net": _ENGINE,
    "sim": ["engine/base", "engine/env", "engine/fiber"],
    "faults": ["sim", "engine/base", "engine/env"],
    "scenarios": _ENGINE + ["net", "sim", "faults"],
    "server": _ENGINE + ["net"],
}
for _index, _rung in enumerate(LADDER):
    MAY_INCLUDE["engine/" + _rung] = ["engine/" + lower for lower in LADDER[:_index]]

_TESTBED = ["spec", "checkers/history", "trace/recordings", "clients", "nodes", "trace", "checkers/standalone", "checkers/cluster", "checkers",
            "checkers/recovery", "run", "operations", "operations/steps", "workloads/models", "workloads/concurrent",
            "workloads/queries", "workloads/cluster", "workloads/sync", "workloads/large", "workloads/reference", "workloads/archive",
            "workloads/endpoint", "workloads/standby", "workloads/server", "workloads/fleet", "workloads/transcripts", "workloads", "trace/page"]

# The ladder inside other folders, "" being the files that lie in them directly. "NAME/*" stands for each folder in NAME, with all that it
# holds; those may not include each other. Tests and what they share may climb it.
ORDER = {
    "engine/cluster": ["names", "view", "slots", "vote", "bus", "file", "member", "flight", "commands"],
    "engine/node": ["apply", "writes", "storage", ""],
    "engine/persist": ["", "aof"],
    "engine/search": ["base", "vectors", "text", "dialect", "", "graphs", "hybrid", "spelling"],
    "engine/exec": ["wait", "partition/locks", "partition/copies", "partition", "memory", "summary", "indexes", "admit", "run", "group", ""],
    "net": ["wire", "peer", "replication", "migration", "cluster", "client", "endpoint", "endpoint/whole", "endpoint/push", "services",
            "services/*", "backup/store", "backup/archive", "backup/archiver", "backup/service", "backup/tool", "backup/tool/stored",
            "status/model", "status/service", "status/tool", "compare", "", "module"],
    "net/services/elastic": ["provider", "kubernetes", ""],
    "server": ["env", "process", "tools", "local", "main", "scaling"],
    "scenarios": ["testbed/" + folder for folder in _TESTBED]
                 + ["tools/processes", "tools/failover", "tools/exhaustive", "tools/minimise", "tools/campaign", "tools/explain/entry",
                    "tools/explain", "tools/explain/check", "tools/explore", "tools/whatif", "tools/serve", "tools/replay", "tools"],
}
# Includes that the tables above allow, but which would undo a seam: pattern of the includer -> beginning of the header.
NEVER = [
    (re.compile(r"^net/(wire|peer)/|^engine/families/timeseries/"), ("engine/search/", "engine/families/search_control.h")),
    (re.compile(r"^net/(client|endpoint|services|backup|status|compare)/|^(scenarios|server)/"), ("net/cluster/cluster.h",)),
    (re.compile(r"^net/(status|compare)/"), ("net/backup/",)),
    (re.compile(r"^net/(backup/tool|status/tool|compare)/"), ("net/backup/archiver/", "net/backup/service/", "net/status/service/")),
    (re.compile(r"^net/(wire/|client/connection(_requests|_waits|_lifecycle)?\.)"), ("engine/exec/dispatcher.h",)),
]

# Families stand beside each other: one may look at values of another's type, and at nothing else of it.
FAMILIES = "engine/families"
FAMILIES_CATALOG = "catalog"  # no family, but the list of all
FAMILIES_SEEN = re.compile(r"_value\.h$")
# Who does so all the same, and at what. This list only shrinks.
FAMILIES_ALLOW = {
    ("connection", "pubsub/pubsub_handlers.h"),
    ("geo", "zsets/zset_handlers.h"),
    ("hashes", "strings/string_options.h"),
    ("server", "connection/client_filter.h"),
    ("server", "keys/key_handlers.h"),
    ("server", "pubsub/pubsub_handlers.h"),
    ("sort", "hashes/expired_fields.h"),
}

# The folders that know no operating system. A test or benchmark may look at a clock; a program may do as it likes.
PURE = ("engine/", "net/", "sim/", "faults/", "scenarios/")
# Of <sys/mman.h>, check_symbols.py says who may map memory, and why.
OUTSIDE_WORLD = re.compile(
    r"^(thread|mutex|shared_mutex|atomic|chrono|random|future|condition_variable|semaphore|latch|barrier|stop_token"
    r"|fstream|filesystem|ctime|time\.h|csignal|signal\.h|unistd\.h|fcntl\.h|poll\.h|pthread\.h|netdb\.h|dirent\.h"
    r"|sys/(?!mman\.h).*|arpa/.*|netinet/.*|linux/.*|absl/synchronization/.*|absl/time/clock\.h|absl/random/.*)$")
# Headers of the outside world of which a file uses only pure functions. check_symbols.py still forbids the others.
PURE_USES = {("engine/config/subnets.cc", "arpa/inet.h")}
CLOCKS = re.compile(r"^(chrono)$")

# Libraries that one part of the house wraps for the others: header pattern -> folders that may see it.
WRAPPED = [
    (re.compile(r"^boost/"), ("engine/fiber",)),
    (re.compile(r"^toml"), ("scenarios",)),
    (re.compile(r"^lua"), ("engine/script",)),
    (re.compile(r"^libstemmer"), ("engine/search",)),
    (re.compile(r"^cbor"), ("engine/families",)),
    (re.compile(r"^lz4"), ("engine/persist",)),
    (re.compile(r"^(zstd|zdict)"), ("engine/compression", "engine/persist", "net")),
    (re.compile(r"^rapidjson/"), ("engine/families", "net", "scenarios")),
    (re.compile(r"^jemalloc/"), ("server",)),
    (re.compile(r"^openssl/(sha|hmac)"), ("engine/base",)),
    (re.compile(r"^openssl/evp"), ("engine/base", "engine/tls")),
    (re.compile(r"^openssl/(?!sha|hmac|evp)"), ("engine/tls",)),
    (re.compile(r"^(gtest|gmock|rapidcheck)"), None),  # tests only, see below
]

_INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]+(?:"([^"]+)"|<([^>]+)>)', re.M)
_LIBRARY = re.compile(r"^(absl|fmt|boost|gtest|gmock|rapidcheck|toml\+\+|jemalloc|xxhash)[/.]")
_TEST_FILE = re.compile(r"(_test\.(h|cc)|_contract\w*\.h|testing\.(h|cc)|/testing/.*)$")
_MAY_CLIMB = re.compile(r"(_test|_fuzz|_bench)\.cc$|(_|/)testing[^/]*\.h$")
_CLOCK_FILE = re.compile(r"_(test|bench)\.cc$")


def folder_of(path):
    parts = path.split("/")
    return "/".join(parts[:2]) if parts[0] == "engine" and len(parts) > 2 else parts[0]


def _place(room, order):
    """The folder that counts for a file in room, and its entry in order."""
    parts = room.split("/")
    if len(parts) > 1 and parts[0] + "/*" in order:
        return "/".join(parts[:2]), parts[0] + "/*"
    return room, room


def _check_order(path, header):
    """Whether path may include header, which lies in the same part of the house."""
    for area, order in ORDER.items():
        if not path.startswith(area + "/") or not header.startswith(area + "/"):
            continue
        (mine, my_step), (other, other_step) = (_place(os.path.dirname(name)[len(area) + 1:], order) for name in (path, header))
        if mine == other:
            continue
        for room, step in ((mine, my_step), (other, other_step)):
            if step not in order:
                return f"folder {os.path.join(area, room)} is not in the order of {area}: add it to ORDER in ci/checks/check_includes.py"
        if order.index(other_step) >= order.index(my_step):
            return (f'{os.path.join(area, mine)} must not include {os.path.join(area, other)} ("{header}"): '
                    "move the shared code to a lower folder, or pass in an interface")
    return None


def _check_families(path, header):
    """Whether path, of one family, may include header, of another; what lies beside the families is for all."""
    mine, other = (name[len(FAMILIES) + 1:].split("/") for name in (path, header))
    if len(other) == 1 or mine[0] in (other[0], FAMILIES_CATALOG):
        return None
    if len(mine) == 1:
        return f'code that families share must not include "{header}"'
    if FAMILIES_SEEN.search(header) or (mine[0], "/".join(other)) in FAMILIES_ALLOW:
        return None
    return f'family {mine[0]} must not include "{header}": of another family, only what ends in _value.h'


def _check_own(root, path, header):
    if _LIBRARY.match(header):  # Google style quotes libraries too
        return _check_foreign(path, header)
    if not os.path.isfile(os.path.join(root, header)):
        return f'"{header}" is not a path from the root of the house'
    if any(who.match(path) and header.startswith(what) for who, what in NEVER):
        return f'must not include "{header}" (NEVER in ci/checks/check_includes.py)'
    mine, other = folder_of(path), folder_of(header)
    if mine == other:
        if _MAY_CLIMB.search(path):
            return None
        return _check_families(path, header) if mine == FAMILIES else _check_order(path, header)
    if mine not in MAY_INCLUDE:
        return f"folder {mine} is not in the include table"
    if other not in MAY_INCLUDE[mine]:
        return f'{mine} must not include {other} ("{header}")'
    return None


def _check_foreign(path, header):
    mine = folder_of(path)
    pure = path.startswith(PURE) and not path.endswith("_main.cc")
    if pure and OUTSIDE_WORLD.match(header) and (path, header) not in PURE_USES:
        if not (CLOCKS.match(header) and _CLOCK_FILE.search(path)):
            return f"<{header}> reaches the outside world; it comes through engine/env"
    for pattern, owners in WRAPPED:
        if not pattern.match(header):
            continue
        if owners is None:
            return None if _TEST_FILE.search(path) else f"<{header}> belongs in tests"
        return None if mine in owners else f"<{header}> belongs in {', '.join(owners)} only"
    return None


def _unused_exceptions(root, included):
    """Lines of FAMILIES_ALLOW that nobody needs any more; included has pairs of a family and a header."""
    return [f"ci/checks/check_includes.py: {family} does not include {header}; drop its line" for family, header in sorted(FAMILIES_ALLOW - included)
            if os.path.isfile(os.path.join(root, FAMILIES, header))]


def _cycles(edges: dict[str, dict[str, str]]) -> list[str]:
    """Describes cycles until the rest of the graph has none. edges[a][b] is a place where directory a includes directory b."""
    left = {directory: dict(included) for directory, included in edges.items()}
    problems: list[str] = []
    while True:
        try:
            graphlib.TopologicalSorter(left).prepare()
            return problems
        except graphlib.CycleError as error:
            cycle = error.args[1][::-1]
            places = [left[includer].pop(included) for includer, included in zip(cycle, cycle[1:])]
            problems.append(f"include cycle {' -> '.join(cycle)}: {'; '.join(places)}")


def check(root):
    problems, examined, by_families, edges = [], 0, set(), {}
    for path in tree.files(root, (".h", ".cc")):
        text = tree.read(root, path)
        # Comments are blanked, literals are needed: includes are found in the raw text where code_only has an include.
        code = tree.code_only(text)
        for match in _INCLUDE.finditer(text):
            if "include" not in code[match.start():match.end()]:
                continue
            examined += 1
            own, foreign = match.groups()
            if own and path.startswith(FAMILIES + "/") and own.startswith(FAMILIES + "/"):
                by_families.add((path.split("/")[2], own[len(FAMILIES) + 1:]))
            if own and os.path.dirname(own) != os.path.dirname(path) and not _MAY_CLIMB.search(path):
                edges.setdefault(os.path.dirname(path), {}).setdefault(os.path.dirname(own), f'{path} includes "{own}"')
            problem = _check_own(root, path, own) if own else _check_foreign(path, foreign)
            if foreign and os.path.isfile(os.path.join(root, foreign)):
                problem = f"<{foreign}> is norn's own header: write it in quotes"
            if problem:
                line = text.count("\n", 0, match.start()) + 1
                problems.append(f"{path}:{line}: {problem}")
    return problems + _cycles(edges) + _unused_exceptions(root, by_families), examined


if __name__ == "__main__":
    tree.main("includes", check)
