"""The three tiers of ci/test: which stages each runs, and their CPU budgets. A tier includes all tests of the tiers below it."""

import enum
from collections.abc import Iterable, Sequence


class Tier(enum.IntEnum):
    QUICK = 1
    GATE = 2
    FULL = 3


# The section of ci/packages.txt that each needs.
SECTIONS = {Tier.QUICK: "test", Tier.GATE: "gate", Tier.FULL: "full"}

# The stages of each tier, with the CPU minutes that they may take with empty caches. An overrun is printed and never fails, since it
# depends on the machine. A stage that no tier names is run by --long, --only and ci/nightly.
BUDGETS_MINUTES = {
    Tier.QUICK: {"checks": 1, "release": 23, "process": 1, "units": 12, "simulate": 3},
    Tier.GATE: {"checks": 5, "release": 23, "process": 9, "units": 19, "simulate": 7},
    Tier.FULL: {"checks": 5, "release": 23, "process": 11, "kubernetes": 3, "units": 19, "simulate": 16, "package": 3, "debug": 40,
                "determinism": 2, "fuzz": 5},
}

LEFT_OUT = {
    Tier.QUICK: "ci/test --gate adds the other unit and process tests, more seeds, explore, format and lint",
    Tier.GATE: "ci/test --full adds applications, newer peers, upgrades, the browser, Kubernetes, packaging, sanitizers, fuzzing, "
               "planted bugs and hashes across compilers",
}


def choose(named: Tier | None, long: bool, only: Sequence[str]) -> Tier:
    """--long extends the full tier, and --only runs a whole stage unless a tier is named."""
    if long:
        return Tier.FULL
    return named or (Tier.FULL if only else Tier.QUICK)


def stages(known: Iterable[str], tier: Tier, long: bool, only: Sequence[str], skip: Sequence[str]) -> list[str]:
    """Returns the stages to run, in the order of `known`. Raises ValueError if `only` names one that needs a higher tier's packages."""
    for name in only:
        if tier < Tier.FULL and name not in BUDGETS_MINUTES[tier]:
            raise ValueError(f"--{tier.name.lower()} has no stage {name}")
    return [name for name in known if (name in only if only else long or name in BUDGETS_MINUTES[tier]) and name not in skip]


def lowest_flag(stage: str) -> str:
    """Returns the flag of the lowest tier that runs the stage."""
    return next((f"--{tier.name.lower()}" for tier in Tier if stage in BUDGETS_MINUTES[tier]), "--long")
