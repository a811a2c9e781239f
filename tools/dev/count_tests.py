"""Prints "passed failed skipped" of a JUnit report, as ctest and pytest write it. A report that is missing is one failure.

count_tests.py REPORT [FOLDER]: where FOLDER holds a googletest report <test>.xml, its cases are counted instead of the
one entry that ctest has for the binary. Below the counts stands what failed, a line each, and how it says why.
"""

import pathlib
import sys
import xml.etree.ElementTree as ElementTree

DETAIL_MAX = 400
"""Characters: enough for the place and the values that differ."""


def cases_of(path):
    """The report's test cases; None when there is no report to read, as after a crash."""
    try:
        return list(ElementTree.parse(path).getroot().iter("testcase"))
    except (OSError, ElementTree.ParseError):
        return None


def verdict(case):
    if case.find("failure") is not None or case.find("error") is not None or case.get("status") == "fail":
        return "failed"
    skipped = case.find("skipped")
    if skipped is not None and "Unable to find executable" in skipped.get("message", ""):
        return "failed"  # ctest calls a binary that was not built skipped.
    if skipped is not None or case.get("status") in ("notrun", "disabled"):
        return "skipped"
    return "passed"


def cases_that_count(report, folder=None):
    """None when there is no report."""
    cases = cases_of(report)
    if cases is None:
        return None
    counted = []
    for case in cases:
        own = (cases_of(folder / f"{case.get('name')}.xml") if folder else None) or []
        # A binary may fail where no case did: in its shutdown, or by a sanitizer.
        covered = own and (verdict(case) != "failed" or "failed" in map(verdict, own))
        counted += own if covered else [*own, case]
    return counted


def describe(case):
    failure = case.find("failure")
    why = " ".join((failure.get("message") or "").split()) if failure is not None else ""
    if not why:  # A binary that crashed or hung has only its output.
        why = " ".join((case.findtext("system-out") or "").split())[-DETAIL_MAX:]
    return f"failed: {case.get('classname')}.{case.get('name')} {why[:DETAIL_MAX]}"


if __name__ == "__main__":
    counted = cases_that_count(sys.argv[1], pathlib.Path(sys.argv[2]) if len(sys.argv) > 2 else None)
    verdicts = ["failed"] if counted is None else [verdict(case) for case in counted]
    print(*(verdicts.count(kind) for kind in ("passed", "failed", "skipped")))
    print(*(describe(case) for case in counted or [] if verdict(case) == "failed"), sep="\n")
