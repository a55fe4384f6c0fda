#!/usr/bin/env python3
"""The compiler has no warning for any object of the targets. CMakeLists.txt lets some of gcc's warnings pass, so that a false alarm
does not stop a user's build. This check reads what ci/cmake/compile_group kept, so it also sees the warnings of earlier builds.

Usage: check_warnings.py BUILD_DIR TARGET...     (the targets must be built)
"""

import os
import subprocess
import sys

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import tree


def check(build: str, targets: list[str]) -> tuple[list[str], int]:
    inputs = subprocess.run(["ninja", "-C", build, "-t", "inputs", *targets], capture_output=True, text=True, check=True).stdout
    objects = [path for path in inputs.splitlines() if path.endswith(".o") and os.path.exists(os.path.join(build, path))]
    said = {path: tree.read(build, path + ".warnings") for path in objects if os.path.exists(os.path.join(build, path + ".warnings"))}
    return [f"{path}:\n{text}" for path, text in said.items() if "warning:" in text], len(objects)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit(tree.report("warnings", *check(sys.argv[1], sys.argv[2:])))
