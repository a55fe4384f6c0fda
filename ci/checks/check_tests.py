#!/usr/bin/env python3
"""Every test asserts: each TEST body, and each Python test method, reaches an assertion that can fail, itself or through
helpers of its own file and of those that the file includes or imports. A disabled or skipped test says why, in a comment with `reason:` and `owner:` just above it.

Usage: check_tests.py [ROOT]
"""

import ast
import collections
import os
import re
import sys
from collections.abc import Iterable
from typing import Any

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
import cxx
import tree

_TEST_MACRO = re.compile(r"^(TEST|TEST_F|TEST_P|TYPED_TEST|TYPED_TEST_P|RC_GTEST_PROP|RC_GTEST_FIXTURE_PROP)$")
_ASSERT = re.compile(r"\b((EXPECT|ASSERT)_[A-Z_0-9]+|RC_(ASSERT|FAIL)\w*|rc::check|ADD_FAILURE(_AT)?|FAIL)\s*\(")
_HOLLOW = re.compile(r"\b(EXPECT|ASSERT)_(TRUE\s*\(\s*(true|1)\s*\)|FALSE\s*\(\s*(false|0)\s*\)"
                     r"|EQ\s*\(\s*(\d+)\s*,\s*\5\s*\))")
_CALL = re.compile(r"\b([A-Za-z_]\w*)\s*(?:<[^<>;]*>)?\s*\(")
_SKIPPED = re.compile(r"\bDISABLED_\w+|\bGTEST_SKIP\b|@unittest\.skip\w*|\bself\.skipTest\b")
_INCLUDE = re.compile(r'^#include "(.+)"', re.M)
_IMPORT = re.compile(r"^\s*(?:from|import) (\w+)", re.M)
_REASON = re.compile(r"reason:.+owner:|owner:.+reason:", re.S)

Helper = tuple[str, bool, set[str]]  # its name, whether it asserts itself, and the names that it calls


def _reachable(path: str, neighbours: dict[str, list[str]]) -> set[str]:
    """The file, and all that it leads to among the keys of `neighbours`."""
    found, waiting = {path}, [path]
    while waiting:
        new = {other for other in neighbours[waiting.pop()] if other in neighbours} - found
        found |= new
        waiting.extend(new)
    return found


def _asserting_helpers(helpers: Iterable[Helper]) -> set[str]:
    """Names of those that reach an assertion, through each other too."""
    candidates = list(helpers)
    names: set[str] = set()
    while more := {name for name, asserts, calls in candidates if asserts or calls & names} - names:
        names |= more
    return names


def _cxx_helper(function: Any) -> Helper:
    body = _HOLLOW.sub("", function.code).split("{", 1)[-1]
    return function.name.split("::")[-1], bool(_ASSERT.search(body)), set(_CALL.findall(body))


def _check_cxx(root, problems):
    tests, by_file = 0, {}
    for path in tree.files(root, (".h", ".cc")):
        text = tree.read(root, path)
        if re.search(r"_test\.cc$|testing|_contract\w*\.h$", path) or "gtest" in text:
            by_file[path] = (text, cxx.functions(text))
    included = {path: [name for header in _INCLUDE.findall(text) for name in (header, header.removesuffix(".h") + ".cc")]
                for path, (text, _) in by_file.items()}
    defined = {path: [_cxx_helper(f) for f in found if not _TEST_MACRO.match(f.name)] for path, (_, found) in by_file.items()}
    for path, (text, found) in by_file.items():
        helpers = _asserting_helpers(helper for other in _reachable(path, included) for helper in defined[other])
        for function in found:
            if not _TEST_MACRO.match(function.name):
                continue
            tests += 1
            _, asserts, calls = _cxx_helper(function)
            if not asserts and not calls & helpers:
                title = " ".join(function.code.split("{", 1)[0].split())
                problems.append(f"{path}:{function.first_line}: {title} asserts nothing")
        _check_skips(path, text, problems)
    return tests


def _python_calls(node):
    for child in ast.walk(node):
        if isinstance(child, ast.Assert):
            yield "assert"
        elif isinstance(child, ast.Call):
            target = child.func
            yield target.attr if isinstance(target, ast.Attribute) else getattr(target, "id", "")


def _python_helper(node: ast.FunctionDef) -> Helper:
    calls = set(_python_calls(node))
    return node.name, any(call.startswith(("assert", "fail")) for call in calls), calls


def _check_python(root, problems):
    tests, modules = 0, {}
    for path in tree.files(root, (".py",)):
        text = tree.read(root, path)
        modules[path] = (text, [node for node in ast.walk(ast.parse(text)) if isinstance(node, ast.FunctionDef)])
    by_name = collections.defaultdict(list)
    for path in modules:
        by_name[os.path.basename(path).removesuffix(".py")].append(path)
    imported = {path: [other for name in _IMPORT.findall(text) for other in by_name[name]] for path, (text, _) in modules.items()}
    defined = {path: [_python_helper(node) for node in found if not node.name.startswith("test")] for path, (_, found) in modules.items()}
    for path, (text, found) in modules.items():
        helpers = _asserting_helpers(helper for other in _reachable(path, imported) for helper in defined[other])
        for node in found:
            if not node.name.startswith("test_"):
                continue
            tests += 1
            _, asserts, calls = _python_helper(node)
            # wait_for fails at its deadline. It counts only in the test itself: most set-ups wait for something.
            if not asserts and not calls & {*helpers, "wait_for"}:
                problems.append(f"{path}:{node.lineno}: {node.name} asserts nothing")
        _check_skips(path, text, problems)
    return tests


def _check_skips(path, text, problems):
    lines = text.splitlines()
    for number, line in enumerate(lines, 1):
        if not _SKIPPED.search(re.sub(r'(?:"[^"]*"|\'[^\']*\')', "", line)):
            continue
        if path.endswith(("check_tests.py", "checks_test.py")):
            continue
        if not _REASON.search("\n".join(lines[max(0, number - 4):number])):
            problems.append(f"{path}:{number}: disabled without a `reason:` and `owner:` comment above")


def check(root):
    problems = []
    return problems, _check_cxx(root, problems) + _check_python(root, problems)


if __name__ == "__main__":
    tree.main("tests", check)
