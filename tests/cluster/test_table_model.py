"""The table model on four nodes, any of which may be killed."""

from harness.table_trial import TableTrial


def test_a_table_agrees_with_its_model_while_nodes_are_killed(make_cluster, rng, full):
    totals = TableTrial(make_cluster().start().nodes, rng, steps_per_crash=60).run(10_000 if full else 800)
    print(*(f"{name}: {count}" for name, count in sorted(totals.items()) if count), sep="\n")
    assert totals["crashes"] and totals["compact changed"] and totals["expire changed"]
