"""The manual's generated pages are current and complete, and the links to and within the manual have targets."""

import json
import os
import re
import subprocess
import sys
import tempfile
import unittest

import references
from harness import NORN, ROOT
from reference import info, meanings, metrics, sim_help, sources, tools
from reference.markup import anchor

sys.path.append(os.path.join(ROOT, "ci"))
import tree

MANUAL = "server/manual"
SEARCH_PATH = os.path.join(ROOT, "engine", "search", "search-path.md")


def read(path):
    with open(os.path.join(ROOT, path), encoding="utf-8", errors="replace") as file:
        return file.read()


def without_code_blocks(text):
    return re.sub(r"^ *```.*?^ *```", "", text, flags=re.M | re.S)


def anchors(path):
    """Returns the anchors of a page's headings. A repeated heading gets a number, as on GitHub."""
    found = set()
    for title in re.findall(r"^#+ (.*)", without_code_blocks(read(path)), re.M):
        name = anchor(re.sub(r"\]\([^)]*\)", "", title))
        found.add(next(one for one in [name, *(f"{name}-{n}" for n in range(1, 100))] if one not in found))
    return found


def has_target(path, fragment):
    return os.path.exists(os.path.join(ROOT, path)) and (not fragment or fragment in anchors(path))


def links_of(page, text):
    """Returns the path and the fragment of each link that stays within the repository."""
    prose = re.sub(r"`[^`\n]*`", "", without_code_blocks(text))
    targets = [target.partition("#") for target in re.findall(r"\]\(([^)\s]+)\)", prose) if not re.match(r"[a-z]+:", target)]
    return [(os.path.normpath(os.path.join(os.path.dirname(page), file)) if file else page, fragment) for file, _, fragment in targets]


def pages_named_in(source, text):
    """Returns the path and the fragment of each page that a text names. A bare name is a file beside `source`, or else in the manual."""
    named = []
    for match in re.finditer(r'(?:"(?P<before>[^"\n]+)" in )?(?P<file>[\w./-]*\w\.md)\b(?:#(?P<fragment>[\w-]+)|, "(?P<after>[^"\n]+)")?', text):
        directory, name = os.path.split(match["file"])
        path, beside = match["file"], os.path.join(os.path.dirname(source), name)
        if not directory and has_target(beside, ""):
            path = beside
        elif os.path.basename(directory) in ("", "manual"):
            path = f"{MANUAL}/{name}"
        named.append((path, match["fragment"] or anchor(match["before"] or match["after"] or "")))
    return named


def texts_for_users():
    """Yields the string literals of each source file of the programs, and the files that the package and the chart install."""
    for path in tree.files(ROOT, (".cc", ".h")):
        if ".md" in read(path) and (source := sources.code(path)):
            tokens = re.findall(r'//[^\n]*|R"\((.*?)\)"|"((?:[^"\\\n]|\\.)*)"|\'(?:[^\'\\\n]|\\.)\'', source, re.S)
            yield path, "\n".join(raw or plain.replace('\\"', '"') for raw, plain in tokens)
    for path in tree.files(ROOT, ""):
        is_for_the_build = path.endswith((".cmake", ".helmignore", "README.md")) and path != "server/package/helm/README.md"
        if path.startswith("server/package/") and not is_for_the_build:
            yield path, read(path).replace("\\-", "-")  # as a man page writes a hyphen


def member_paths(value, path=""):
    """Returns the paths of a JSON value's members, such as nodes.role."""
    if isinstance(value, list):
        return {one for element in value for one in member_paths(element, path)}
    members = value.items() if isinstance(value, dict) else ()
    return {one for name, member in members for one in {path + name} | member_paths(member, f"{path}{name}.")}


def undocumented_members(tool, value):
    """Returns the members of a tool's JSON that tools.md lacks. A member that has no rows below it there stands for all that it holds."""
    table = read(f"{MANUAL}/tools.md").split(f"\n## {tool}\n")[1].split("\n## ")[0].split("| JSON member |")[1]
    rows = {name.replace("[]", "") for name in re.findall(r"^\| `(.*?)`", table, re.M)}
    parents = {row[:dot.start()] for row in rows for dot in re.finditer(r"\.", row)}
    patterns = rows | parents | {f"{row}.<any>" for row in rows - parents}
    return sorted(path for path in member_paths(value) if not any(meanings.describes(pattern, path) for pattern in patterns))


class GeneratedPages(unittest.TestCase):
    def test_they_are_current(self):
        for name, text in references.pages().items():
            with self.subTest(name):
                self.assertEqual(read(f"{MANUAL}/{name}").splitlines(), text.splitlines(), "run ci/process/references.py, and commit the result")

    def test_a_field_and_its_meaning_need_each_other(self):
        sections = meanings.parse("[info memory: Memory]\nused = Used.\ngone = Gone.\ndb<N> = A database.\nrare = Rare.\n[values lost]")
        seen = {"memory": {"used", "db0", "dbx"}, "stats": {"used"}}
        self.assertEqual(info.find_problems(sections, seen, in_sources={"rare", "new"}),
                         ["the sources: new has no meaning", "values: lost has a meaning, but does not exist", "memory: dbx has no meaning",
                          "memory: gone has a meaning, but does not exist", "stats: used has no meaning"])

    def test_a_metric_and_its_meaning_need_each_other(self):
        found = metrics.read_metrics(["# HELP a_total Counts.\n# TYPE a_total counter\na_total 1\n# HELP b \n# TYPE b gauge\nb 2\n"])
        self.assertEqual(metrics.find_problems(found, in_sources={"a", "b", "rare"}, replacements={"gone": "Gone."}),
                         ["metrics: rare has no meaning, because no node of nodes.py exports it", "metrics: b has no meaning",
                          "metrics: gone has a meaning, but does not exist"])

    def test_a_flag_and_its_meaning_need_each_other(self):
        verb = sim_help.read_verb("", "Options:\n  --mute\n  --jobs N  workers (default 2)\n      [from 1 to 8]\n  --json  print JSON\n")
        section, = meanings.parse("[tool verb]\n--jobs N = The default is 1.\n--gone = Gone.")
        self.assertEqual(tools.verb_problems(verb, section),
                         ["verb: --gone has a meaning, but does not exist", "verb: --mute has no meaning",
                          "verb: the meaning of --jobs lacks a number or flag of its help text: workers (default 2)"])
        sections = meanings.load()
        rows = meanings.find(sections, "tool", "norn-server --forget").rows
        rows["--replace"] = rows.pop("--dry-run")
        self.assertEqual(tools.server_problems([one for one in sections if one.kind == "tool" and one.subject.startswith("norn-server")]),
                         ["norn-server --forget: --dry-run has no meaning", "norn-server --forget: --replace has a meaning, but does not exist"])

    def test_a_json_member_and_its_meaning_need_each_other(self):
        sections = meanings.load()
        rows = meanings.find(sections, "json", "norn-sim run").rows
        rows["runs[].gone"] = rows.pop("runs[].outage_s")
        self.assertEqual(tools.json_problems(sections),
                         ["JSON of norn-sim run: outage_s has no meaning", "JSON of norn-sim run: gone has a meaning, but does not exist"])
        self.assertEqual(undocumented_members("norn-sim run", {"seed": 1, "runs": [{"seed": 1, "new": 2}]}), ["runs.new", "seed"])

    def test_real_json_has_its_members_where_the_page_says(self):
        def output(*words):
            return subprocess.run([sim_help.NORN_SIM, *words], capture_output=True, text=True, timeout=120, check=True, cwd=ROOT).stdout
        with tempfile.TemporaryDirectory(prefix="norn-reference-") as folder:
            output("campaign", "scenarios/smoke.toml", "--seeds", "1..1", "--out", folder)
            texts = {"campaign": read(f"{folder}/result.json"), "run": output("run", "scenarios/smoke.toml", "--json"),
                     "explain": output("explain", "scenarios/tools/explain/testdata/failover", "--json"),
                     "serve": output("serve", "--as", "single", "--port", "0", "--json", "--run", "true"),
                     "whatif": output("whatif", "--faults", "kill", "--seeds", "1..1", "--set", "cluster-node-timeout=1000", "--jobs", "1",
                                      "--no-advice", "--json")}
        for verb, text in texts.items():
            self.assertEqual(undocumented_members(f"norn-sim {verb}", json.loads(text)), [], verb)

    def test_a_wrong_command_line_gives_the_documented_exit_code(self):
        programs = {"norn-server": NORN, "norn-sim": sim_help.NORN_SIM}
        checked = 0
        for section in (one for one in meanings.load() if one.kind == "exit"):
            codes = [int(code) for code, meaning in section.rows.items() if "command line" in meaning]
            if codes:
                program, *words = section.subject.split()
                wrong = ["--no-such-flag"] * 2  # --check and --repair take the first for a path
                done = subprocess.run([programs[program], *words, *wrong], stdin=subprocess.DEVNULL, capture_output=True, timeout=60, check=False)
                self.assertEqual([done.returncode], codes, section.subject)
                checked += 1
        self.assertGreater(checked, 20)


class Links(unittest.TestCase):
    maxDiff = None

    def test_every_link_has_a_target(self):
        links = [(page, *link) for page in tree.files(ROOT, ".md") for link in links_of(page, read(page))]
        self.assertGreater(len(links), 300)
        self.assertEqual([f"{page}: {path}#{fragment}" for page, path, fragment in links if not has_target(path, fragment)], [])

    def test_every_page_that_the_product_names_exists(self):
        named = [(source, *page) for source, text in texts_for_users() for page in pages_named_in(source, text)]
        self.assertIn(("engine/families/reach.cc", f"{MANUAL}/backup.md", ""), named)
        self.assertIn(("server/package/norn-sim.1", f"{MANUAL}/tutorial-testbed.md", ""), named)
        self.assertEqual([f"{source}: {path}#{fragment}" for source, path, fragment in named if not has_target(path, fragment)], [])

    def test_every_page_that_a_comment_or_script_names_exists(self):
        named = [(path, page) for path in tree.files(ROOT, (".cc", ".h", ".py", ".md", ".toml", ".yaml", ".yml", ".cmake"))
                 for page in re.findall(rf"{MANUAL}/[\w-]+\.md", read(path))]
        self.assertGreater(len(named), 20)
        self.assertEqual([f"{path}: {page}" for path, page in named if not has_target(page, "")], [])

    def test_the_ways_to_name_a_heading_are_recognized(self):
        limits = f"{MANUAL}/limits.md"
        text = 'Read "Time series" in limits.md (limits.md, "Gone"), or /usr/share/doc/norn/manual/limits.md#search.'
        named = pages_named_in("server/package/changelog", text)
        self.assertEqual(named, [(limits, "time-series"), (limits, "gone"), (limits, "search")])
        self.assertEqual(links_of(limits, "[a](#gone) `[b](code.md)` [`c`](../../LICENSE)"), [(limits, "gone"), ("LICENSE", "")])
        self.assertEqual([has_target(*target) for target in named], [True, False, True])

    def test_the_path_of_a_query_names_files_and_functions_that_exist(self):
        text = read(SEARCH_PATH)
        paths = [os.path.join(ROOT, path) for path in re.findall(r"`(\w+/[\w/.]+)`", text)]
        self.assertEqual([path for path in paths if not os.path.exists(path)], [])
        code = "".join(read(path) for path in paths if os.path.isfile(path))
        names = re.findall(r"(?<=[`:])[A-Z][a-z]\w+(?=[`:])", text)
        self.assertGreater(len(names), 20)
        self.assertEqual([name for name in names if not re.search(rf"\b{name}\b", code)], [])


if __name__ == "__main__":
    unittest.main()
