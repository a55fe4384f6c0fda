"""metrics.md: the names, types, labels and help texts that nodes serve at /metrics."""

import dataclasses
import re

from reference import sources
from reference.info import field_sections
from reference.markup import GENERATED, escaped, page, table
from reference.meanings import Section, find, require_none, without_name
from reference.nodes import Reports

OPENING = f"""# Metrics

{GENERATED}

A node with `metrics-port` serves these metrics to Prometheus at `/metrics`. [Monitoring](monitoring.md) says how to scrape them, and which
alerts and dashboard come with norn.

Most metrics export a [field of `INFO`](info.md), and exist only on the nodes that have this field. For example, only a replica has
`norn_primary_link_up`. Times are converted to seconds, percentages to ratios, `ok` and `up` to 1, and `err`, `down` and `fail` to 0. A
[local elastic cluster](elastic.md) serves the fields of all its nodes on one port, with the added label `node`.
"""

WITH_LABELS = "Metrics with labels"
OTHERS = "Local clusters"
# The first comes from a histogram's buckets, and the second from the parent of a local cluster.
ADDED_LABELS = {"le", "node"}


@dataclasses.dataclass
class Metric:
    type: str
    help: str
    labels: set[str] = dataclasses.field(default_factory=set)


def read_metrics(scrapes: list[str]) -> dict[str, Metric]:
    """Returns the metrics of texts in Prometheus' format, by name."""
    metrics: dict[str, Metric] = {}
    for scrape in scrapes:
        for name, text, kind, samples in re.findall(r"^# HELP (\S+) ?(.*)\n# TYPE \1 (\w+)\n((?:\w.*\n)*)", scrape, re.M):
            metric = metrics.setdefault(name, Metric(kind, escaped(text)))
            metric.labels |= set(re.findall(r'[{,](\w+)="', samples)) - ADDED_LABELS
    return metrics


def find_problems(metrics: dict[str, Metric], in_sources: set[str], replacements: dict[str, str]) -> list[str]:
    unseen = in_sources - {name.removesuffix("_total") for name in metrics}
    return ([f"metrics: {name} has no meaning, because no node of nodes.py exports it" for name in sorted(unseen)]
            + [f"metrics: {name} has no meaning" for name, metric in metrics.items() if not metric.help and name not in replacements]
            + without_name("metrics", metrics, replacements))


def metrics_page(sections: list[Section], reports: Reports) -> str:
    metrics, replacements = read_metrics(reports.scrapes), find(sections, "metrics").rows
    for name, (text, labels) in sources.rare_metrics().items():
        metrics.setdefault(name, Metric("gauge", escaped(text), labels))
    require_none(find_problems(metrics, sources.metric_names(), replacements))
    fields = sources.fields_of_metrics()
    # A metric goes under the title of its field in info.md. The parent of a local cluster has fields that are not in INFO.
    titles = {field: section.title for section in field_sections(sections) for field in section.rows}
    groups: dict[str, list[tuple[str, ...]]] = {title: [] for title in (WITH_LABELS, *titles.values(), OTHERS)}
    for name, metric in sorted(metrics.items()):
        field = fields.get(name.removesuffix("_total"), "")
        cells = (f"`{name}`", metric.type, replacements.get(name, metric.help))
        if field in titles:
            groups[titles[field]].append((*cells, f"`{field}`"))
        elif metric.labels:
            groups[WITH_LABELS].append((*cells, ", ".join(f"`{label}`" for label in sorted(metric.labels))))
        else:
            groups[OTHERS].append(cells)
    last_columns = {WITH_LABELS: ("labels",), OTHERS: ()}
    return page(OPENING, {title: table(("metric", "type", "meaning", *last_columns.get(title, ("field",))), rows)
                          for title, rows in groups.items() if rows})
