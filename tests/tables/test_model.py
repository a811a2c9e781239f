"""Random changes, maintenance jobs and crashes: no row is lost, doubled or resurrected, and no live file is missing."""

import os

from harness.table_trial import TableTrial


def test_a_table_agrees_with_its_model(make_server, rng, full, step_divisor):
    """FIRN_TABLE_MODEL_STEPS replaces the number of steps."""
    steps = int(os.environ.get("FIRN_TABLE_MODEL_STEPS", 100_000 // step_divisor if full else 800))
    totals = TableTrial([make_server().start()], rng, steps_per_crash=500 if full else 150).run(steps)
    print(*(f"{name}: {count}" for name, count in sorted(totals.items()) if count), sep="\n")
    assert totals["compact delete_files_converted"] and totals["plans that pruned"]
    assert steps < 10_000 or (totals["compact files_sorted"] and totals["rebased commits"])
    assert steps < 10_000 or (totals["compactions under a hold"] and totals["undrops after a purge"])
    removals = [totals[f"rows removed by {each}"] for each in ("year", "month", "day", "hour", "identity")]
    assert steps < 10_000 or (all(removals) and totals["retain delete_files_removed"] and totals["complete removals"])
    assert steps < 10_000 or totals["appends rebased over a removal"]
    assert totals["compact files_rewritten"] and totals["compact files_stitched"] and totals["expire changed"]
