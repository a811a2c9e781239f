"""Firn counts the columns that scans filter on, advises from that, and clusters by them with `cluster_by=auto`."""

import pathlib

from harness.catalog import table_path
from harness.compaction import random_file
from harness.firn import Firn
from harness.table_admin import wait_for
from harness.table_jobs import await_checked

SECRET = "a-literal-of-a-filter"


def filled(auto, **policy):
    table = auto.table(target_file_size="64KiB", **policy)
    files = [random_file(table, first, 1100) for first in (0, 1)]
    table.size = sum(file.fields["file_size_in_bytes"] for file in files)
    table.commit(files, summary={"total-files-size": str(table.size)})
    return table


def report(table, count, expression):
    size = {"total-file-size-in-bytes": {"unit": "bytes", "value": table.size}}
    for _ in range(count):
        table.rest.ok("POST", table_path("t") + "/metrics",
                      {"report-type": "scan-report", "schema-id": 0, "filter": expression, "metrics": size})


def equals(name):
    return {"type": "eq", "term": name, "value": SECRET}


def advice_after(auto, table, scans):
    return wait_for(lambda: (found := auto.admin.show(table.full_name).get("advice"))
                    and found["scans"] >= scans and found)


def test_the_advice_names_the_column_once_a_sort_would_pay(auto):
    table = filled(auto)
    report(table, 4, {"type": "and", "left": equals("id"), "right": {"type": "not-null", "term": "value"}})
    report(table, 1, {"type": "or", "left": equals("id"), "right": equals("value")})
    early = advice_after(auto, table, 5)
    assert early["cluster_by"] is None and early["text"].endswith("which does not pay for a sort yet.")

    report(table, 14, equals("id"))
    table.plan(filter=equals("value"))

    advice = advice_after(auto, table, 20)
    assert advice["text"] == "90 % of scans filter on id; clustering would skip about 95 % of their bytes."
    assert advice["cluster_by"] == "id" and [each["name"] for each in advice["columns"]] == ["id", "value"]
    assert "Best: --cluster-by id" in Firn(auto.server).text("table", "show", table.full_name)
    assert auto.run(table)["outcome"] == "unchanged"
    stored = [path for path in pathlib.Path(auto.server.root).rglob("*") if path.is_file() and path.stat().st_blocks]
    assert not [path for path in stored if SECRET.encode() in path.read_bytes()]


def test_auto_clusters_by_the_advice_and_does_not_flap(auto):
    table = filled(auto, cluster_by="auto")
    auto.admin.policy(table.full_name, compaction="default")
    report(table, 5, equals("id"))
    advice_after(auto, table, 5)
    assert len(table.files()) == 2

    report(table, 10, equals("id"))
    wait_for(lambda: len(table.files()) > 20)
    await_checked(auto.admin, table.full_name)
    assert len(table.plan(filter={"type": "eq", "term": "id", "value": 500})) <= 2

    report(table, 60, equals("value"))
    assert advice_after(auto, table, 76)["cluster_by"] == "value"
    head = table.refresh().snapshot()
    auto.run(table)
    assert table.refresh().snapshot() == head and list(auto.admin.show(table.full_name)["files"]["overlap"]) == ["id"]


def test_a_sort_order_wins_over_auto(auto):
    table = filled(auto, cluster_by="auto")
    order = {"order-id": 1,
             "fields": [{"source-id": 2, "transform": "identity", "direction": "asc", "null-order": "nulls-last"}]}
    table.update({"action": "add-sort-order", "sort-order": order},
                 {"action": "set-default-sort-order", "sort-order-id": -1})
    report(table, 15, equals("id"))
    advice_after(auto, table, 15)
    auto.run(table)
    assert list(auto.admin.show(table.full_name)["files"]["overlap"]) == ["region"]
    report(table, 15, equals("region"))
    columns = {each["name"]: each["pays"] for each in advice_after(auto, table, 30)["columns"]}
    assert columns == {"id": True, "region": False}
