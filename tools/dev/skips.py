"""Prints each skipped test of a JUnit report with its reason. The arguments are those of count_tests.py."""

import pathlib
import sys

from count_tests import cases_that_count, verdict

for case in cases_that_count(*map(pathlib.Path, sys.argv[1:])) or []:
    if verdict(case) == "skipped":
        skip = case.find("skipped")
        reason = "disabled" if skip is None else " ".join((skip.get("message") or skip.text or "").split())
        print(f"skipped: {case.get('classname')}.{case.get('name')}: {reason}")
