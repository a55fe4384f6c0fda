"""info.md: the fields of INFO, CLUSTER INFO and CLUSTER ELASTIC STATUS."""

from reference import sources
from reference.markup import GENERATED, page, paragraphs
from reference.meanings import Section, find, meaning_table, require_none, without_meaning, without_name
from reference.nodes import Reports

OPENING = f"""# INFO fields

{GENERATED}

Look up a field of `INFO`, `CLUSTER INFO` or `CLUSTER ELASTIC STATUS` here. [Alerts](alerts.md#without-prometheus) says which fields to watch, and
[Metrics](metrics.md) has their names in Prometheus.

`INFO` without an argument returns the common sections. `INFO memory` returns one section, and `INFO everything` returns all of them.
Sizes are in bytes and times in seconds, unless the name gives another unit. Counts of events begin at 0 when the server starts, and
`CONFIG RESETSTAT` resets most of those that Valkey has too. In a name, `<N>` stands for a number, and another word in angle brackets for a name.
"""


def field_sections(sections: list[Section]) -> list[Section]:
    return [section for section in sections if section.kind in ("info", "reply")]


def find_problems(sections: list[Section], seen: dict[str, set[str]], in_sources: set[str]) -> list[str]:
    """A field that a node has shown needs its meaning under the section that had it. A field of the sources needs one anywhere."""
    documented: dict[str, list[str]] = {}
    for section in field_sections(sections):
        documented.setdefault(section.subject, []).extend(section.rows)
    every = [name for names in documented.values() for name in names]
    problems = without_meaning("the sources", in_sources, every)
    problems += without_name("values", every, [one.subject for one in sections if one.kind == "values"])
    for subject in sorted({*seen, *documented}):
        names = seen.get(subject, set())
        problems += without_meaning(subject, names, documented.get(subject, []))
        problems += without_name(subject, names | in_sources, documented.get(subject, []))
    return problems


def info_page(sections: list[Section], reports: Reports) -> str:
    require_none(find_problems(sections, reports.fields, sources.info_fields()))
    bodies = {}
    for section in field_sections(sections):
        command = f"In `INFO {section.subject}`. " if section.kind == "info" else ""
        values = [meaning_table(f"`{name}`", find(sections, "values", name)) for name in section.rows]
        bodies[section.title] = paragraphs((command + section.prose).strip(), meaning_table("field", section), *values)
    return page(OPENING, bodies)
