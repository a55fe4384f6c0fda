"""tools.md: the flags, exit codes and JSON of the tools of norn-server and the verbs of norn-sim."""

import re
import subprocess

from harness import NORN
from reference import sim_help, sources
from reference.markup import GENERATED, escaped, page, paragraphs, table
from reference.meanings import Section, find, meaning_table, require_none, without_meaning, without_name

OPENING = f"""# Tools

{GENERATED}

Look up the flags, exit codes and JSON of `norn-server` and `norn-sim` here. In a usage line, `[ ]` is optional, `|` separates choices, and `...`
repeats. In a JSON table, `nodes[].role` is the member `role` of each element of the array `nodes`. Later releases may add members and values.

The tools of `norn-server` do one job and exit. After its own arguments, a tool takes a configuration file (`CONFIG`) and [options](options.md),
which give it passwords, certificates and the settings for S3. A file keeps a password out of the process list.

`norn-server --status --help` explains the flags of that tool, and the other tools have `--help` too. A flag's value is the next word, or follows `=`.

`--status`, `--backup`, `--restore` and `--compare` connect to servers. Their `ADDRESS` is `HOST:PORT`, `unix:///PATH`, or a URL such as
`redis://USER:PASSWORD@HOST:PORT` with the scheme `redis`, `valkey`, `rediss` or `valkeys`. See [Logins of the tools](access.md#logins-of-the-tools).

`norn-sim --version` prints the release. `norn-sim help VERB` prints the flags of one verb, and `norn-sim help keys` the keys of scenario files.
"""

# The file that writes each tool's JSON.
JSON_SOURCES = {"norn-server --status": "net/status/tool/status_json.cc",
                "norn-sim whatif": "scenarios/tools/whatif/study_report.cc",
                "norn-sim run": "scenarios/tools/campaign/run_results.cc",
                "norn-sim serve": "scenarios/tools/serve/serve_once_main.cc",
                "norn-sim explain": "scenarios/tools/explain/telling.cc",
                "norn-sim campaign": "scenarios/tools/campaign/campaign_summary.cc"}


def flags_in(text: str) -> set[str]:
    return set(re.findall(r"--[a-z][a-z-]*", text))


def server_output(*flags: str) -> str:
    return subprocess.run([NORN, *flags], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60,
                          check=False).stdout


def server_problems(tools: list[Section]) -> list[str]:
    documented = {tool.subject: flags_in(" ".join([tool.subject, *tool.rows])) for tool in tools}
    usage = server_output("--help").split("\n\n")[0]
    flags = (flags_in(usage) - {"--option"}) | sources.server_flags()
    every = {flag for own in documented.values() for flag in own}
    problems = without_meaning("norn-server", flags, every) + without_name("norn-server", flags, sorted(every))
    for name in sorted(documented.keys() - {"norn-server"}):
        # The first column of a tool's help has its flags.
        flags = flags_in(" ".join([name, *re.findall(r"^  (-\S.*?)(?:  |$)", server_output(name.split()[1], "--help"), re.M)]))
        problems += without_meaning(name, flags, documented.get(name, ())) + without_name(name, flags, sorted(documented.get(name, ())))
    return problems


def facts_of(text: str) -> set[str]:
    """Returns the flags, numbers and environment variables of a text: the parts of a help text that change most often."""
    return flags_in(text) | set(re.findall(r"\d+(?:\.\d+)?|\b[A-Z]+_[A-Z_]+\b", text))


def replacements_of(section: Section) -> dict[str, tuple[str, str]]:
    """Returns each row by its flag. A row's name may add a name for the flag's value."""
    return {name.split()[0]: (name, meaning) for name, meaning in section.rows.items()}


def verb_problems(verb: sim_help.Verb, section: Section) -> list[str]:
    replacements = replacements_of(section)
    problems = without_name(section.subject, [flag.name for flag in verb.flags], replacements)
    for flag in verb.flags:
        if flag.name not in replacements and not flag.text:
            problems.append(f"{section.subject}: {flag.name} has no meaning")
        elif flag.name in replacements and not facts_of(flag.text) <= facts_of(replacements[flag.name][1]):
            problems.append(f"{section.subject}: the meaning of {flag.name} lacks a number or flag of its help text: {flag.text}")
    return problems


def json_problems(sections: list[Section]) -> list[str]:
    problems = []
    for tool, path in JSON_SOURCES.items():
        paths = find(sections, "json", tool).rows
        documented = {name for one in paths for name in re.findall(r"(?<![<\w])\w+", one)}
        members = sources.json_members(path)
        problems += without_meaning(f"JSON of {tool}", members, documented)
        problems += without_name(f"JSON of {tool}", members, sorted(documented))
    return problems


def sentence(text: str) -> str:
    """Turns a help text into a sentence of Markdown."""
    text = re.sub(r"(?<![\w`-])(--[a-z][a-z-]*)", r"`\1`", escaped(text))
    return text[:1].upper() + text[1:] + "."


def codes(names: list[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def flag_row(flag: sim_help.Flag, replacements: dict[str, tuple[str, str]]) -> tuple[str, str]:
    value = f" {flag.value}" if flag.value else ""
    name, meaning = replacements.get(flag.name, (flag.name + value, sentence(flag.text)))
    lacks_choices = any(f"`{choice}`" not in meaning for choice in flag.choices)
    parts = [meaning,
             "Required." if flag.required else "",
             f"The values are {codes(flag.choices)}." if lacks_choices else "",
             f"Range: {flag.bounds[0]} to {flag.bounds[1]}." if flag.bounds else "",
             f"Needs {codes(flag.needs)}." if flag.needs else "",
             f"Not with {codes(flag.excludes)}." if flag.excludes else ""]
    return f"`{name}`", " ".join(filter(None, parts))


def usage_line(name: str, verb: sim_help.Verb) -> str:
    words = [name]
    for flag in verb.flags:
        if not flag.name.startswith("-"):
            word = flag.name + ("..." if flag.repeats else "")
            words.append(word if flag.required else f"[{word}]")
    return " ".join(words + ["[FLAGS]"] * any(flag.name.startswith("-") for flag in verb.flags))


def verb_body(verb: sim_help.Verb, section: Section) -> str:
    flags = table(("argument", "meaning"), (flag_row(flag, replacements_of(section)) for flag in verb.flags))
    values = table(("value", "meaning"), ((f"`{name}`", sentence(text)) for name, text in verb.values.items()))
    return paragraphs(f"```text\n{usage_line(section.subject, verb)}\n```", section.prose or sentence(verb.summary), flags, values)


def results(sections: list[Section], tool: str) -> str:
    """Returns the tables of a tool's exit codes and JSON."""
    exits, json = find(sections, "exit", tool), find(sections, "json", tool)
    return paragraphs(table(("exit code", "meaning"), exits.rows.items()), exits.prose, json.prose, meaning_table("JSON member", json))


def tools_page(sections: list[Section]) -> str:
    server_tools = [one for one in sections if one.kind == "tool" and one.subject.startswith("norn-server")]
    verbs = {f"norn-sim {name}": verb for name, verb in sim_help.verbs().items()}
    names = [tool.subject for tool in server_tools] + list(verbs)
    problems = server_problems(server_tools) + json_problems(sections)
    problems += [problem for name, verb in verbs.items() for problem in verb_problems(verb, find(sections, "tool", name))]
    problems += [f"{name} has no exit codes" for name in names if not find(sections, "exit", name).rows]
    problems += without_name("tools", names, [one.subject for one in sections if one.kind in ("tool", "exit", "json")])
    require_none(problems)
    bodies = {tool.subject: paragraphs(tool.prose, meaning_table("flag", tool)) for tool in server_tools}
    bodies.update({name: verb_body(verb, find(sections, "tool", name)) for name, verb in verbs.items()})
    return page(OPENING, {name: paragraphs(body, results(sections, name)) for name, body in bodies.items()})
