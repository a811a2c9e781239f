"""Whatever works on a table without maintenance works on a managed one, or is in the manual's list."""

import os
import re

from harness.manual import DOCS
from harness.twin.exceptions import ENTRIES
from harness.twin.pair import Pair
from harness.twin.script import run_script


def print_counts(title, counts):
    print(f"{title}: {counts.total()}", *(f"  {name}: {count}" for name, count in sorted(counts.items())), sep="\n")


def test_a_managed_table_agrees_with_its_twin(make_server, tmp_path, rng, seed, full, step_divisor):
    """FIRN_TABLE_TWIN_STEPS replaces the least number of steps."""
    pair = Pair(make_server, tmp_path)
    print(f"seed: {seed}")
    try:
        run_script(pair, rng, int(os.environ.get("FIRN_TABLE_TWIN_STEPS", 10_000 // step_divisor if full else 0)))
    finally:
        (journal := tmp_path / "steps.txt").write_text("\n".join(pair.journal))
        print_counts("steps", pair.steps)
        print_counts("steps that failed on both tables", pair.rejected)
        print_counts("exceptions", pair.exceptions)
    plain, managed = map(pair.job_work, pair.servers)
    print("jobs:", *(f"  {name}: {count}" for name, count in sorted(managed.items())), sep="\n")
    assert not pair.differences, "\n".join([f"{journal} has all steps", *pair.differences])
    assert not plain
    assert managed["compact files_sorted"] and managed["expire snapshots_removed"] and managed["empty-trash changed"]


def test_the_manual_lists_the_exceptions_of_the_twin_test():
    page = (DOCS / "tables" / "maintenance.md").read_text()
    section = page.partition("\n## What maintenance changes\n")[2].partition("\n## ")[0]
    assert re.findall(r"^\| \*\*(.*?)\*\*", section, re.M) == list(ENTRIES)
