"""Tables' files move to a tier and back in a cluster with two metadata groups."""

from harness import tiers
from harness.table_admin import AUTOMATIC
from harness.table_jobs import rows_of
from harness.table_tiering import Lake

make_tier = tiers.make_tier


def test_history_goes_cold_and_a_rollback_recalls_it_after_the_leader_is_lost(make_cluster, make_tier):
    cluster = make_cluster(flags=["--metadata-groups", "2"])
    for node in cluster.nodes:
        node.environment |= AUTOMATIC
    leader = cluster.start().leader()
    node = next(each for each in cluster.nodes if each is not leader)
    tier = make_tier().add(node)
    histories = []
    for lake in [Lake(node, tier) for _ in range(4)]:
        table = lake.table()
        (snapshot, file), _ = table.replace(90, rows_of(1)), table.replace(80, rows_of(2))
        lake.set_rules(tiers.transition_rule("COLD", days=30))
        histories.append((lake, table, snapshot, file))
    for lake, _, _, file in histories:
        lake.await_cold({file})

    leader.kill()
    cluster.wait_until(lambda: cluster.drives_in() == 6, 60)
    for lake, table, snapshot, _ in histories:
        lake.s3 = node.client(retries=10)
        cluster.wait_until(lake.classes, 60)
        table.set_ref("main", "branch", snapshot)
    for lake, *_ in histories:
        lake.await_cold(set())
    tier.stop()
    assert [lake.reader().rows()[0]["id"] for lake, *_ in histories] == [1] * len(histories)
