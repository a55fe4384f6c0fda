"""Which files of ci/process the quick tier runs, and how files are scheduled. A file that is not named here runs in the gate, in parallel."""

from collections.abc import Collection


def _files(names: str) -> tuple[str, ...]:
    return tuple(f"{name}_test.py" for name in names.split())


# The quick tier. These need no root, and no package beyond the section [test], on Debian 12 and 13.
SAMPLE = _files("backup endpoint_commands field_expiry guide killed lifecycle mixed_load options python_client references resume roles scan "
                "search_text stored_formats timeseries tracking")

# No other file runs beside these.
EXCLUSIVE = (
    *_files("losses"),  # no lease of one second may lapse
    *_files("full_cache large_memory memory_limit memory_relief small_data waiting_clients"),  # resident memory depends on background work keeping up
)

# These start first, longest first, so that none runs on alone at the end. process_tests.py prints the time of each file.
LONGEST = _files("mixed_cluster cluster footprint recovery stored_releases slot_migration planned_stops saved_copies replication archive sync_replication furthest_copy memory_budget moving_keys slot_ownership "
                 "returning_nodes archive_owners archive_damage valkey_suite guides_operate guides_setup guides_simulator tutorials tls resume persistence "
                 "open_slots shutdown start tools")


def schedule(files: Collection[str]) -> tuple[list[str], list[str]]:
    """Returns the files that run in parallel, in the order in which they start, and those that run one at a time afterwards."""
    ordered = [name for name in LONGEST if name in files] + sorted(set(files) - set(LONGEST))
    return [name for name in ordered if name not in EXCLUSIVE], [name for name in ordered if name in EXCLUSIVE]
