#!/usr/bin/env python3
"""The workflows in .github pass actionlint, and each of their commands is one call of a script in ci, so that it runs anywhere else too.
actionlint comes from conda-forge; without micromamba that part is skipped, and says so.

Usage: check_workflows.py [ROOT]
"""

import os
import re
import subprocess
import sys

import yaml  # type: ignore[import]

CI = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path += [CI, os.path.join(CI, "stages")]
import conda_forge
import tree

ACTIONLINT = "actionlint=1.7.12"
_CALL = re.compile(r"(ci/[\w/.]+)( [^\n;&|<>`(]*)?")


def _command_problems(root: str, path: str) -> list[str]:
    jobs = yaml.safe_load(tree.read(root, path)).get("jobs", {})
    commands = [step["run"].strip() for job in jobs.values() for step in job.get("steps", []) if "run" in step]
    return [f"{path}: `{command}` is not one call of a script in ci" for command in commands
            if not (call := _CALL.fullmatch(command)) or not os.access(os.path.join(root, call.group(1)), os.X_OK)]


def _actionlint_problems(root: str, paths: list[str]) -> list[str]:
    try:
        actionlint = os.path.join(conda_forge.programs([ACTIONLINT]), "actionlint")
    except conda_forge.Unavailable as why:
        print(f"SKIPPED: actionlint: {why}")
        return []
    ran = subprocess.run([actionlint, "-oneline", "-no-color", *paths], cwd=root, capture_output=True, text=True, check=False)
    return (ran.stdout.splitlines() or [f"actionlint failed: {ran.stderr.strip()}"]) if ran.returncode else []


def check(root: str) -> tuple[list[str], int]:
    paths = [path for path in tree.files(root, (".yml", ".yaml")) if path.startswith(".github/workflows/")]
    problems = _actionlint_problems(root, paths) if paths else []
    return problems + [problem for path in paths for problem in _command_problems(root, path)], len(paths)


if __name__ == "__main__":
    tree.main("workflows", check)
