"""`cluster_by=auto` on events that arrive in time order: the bytes that a whole workload plans, before and after."""

import struct

import numpy
import pyarrow
import pytest

from harness.catalog import table_path
from harness.table_admin import wait_for
from harness.table_jobs import await_checked
from harness.table_writer import arrow_schema, column, parquet_bytes

COLUMNS = [column(number + 1, name, "long") for number, name in enumerate(["hour", "customer", "device", "status"])]
HOURS, ROWS = 40, 4000
LATEST = {"type": "gt-eq", "term": "hour", "value": HOURS - 1}
CUSTOMER, DEVICE = ({"type": "eq", "term": name, "value": 1 << 58} for name in ("customer", "device"))
USUAL_STATUS = {"type": "eq", "term": "status", "value": 0}  # It matches nearly all rows.


def events(auto):
    table, random = auto.table(options={"columns": COLUMNS}, target_file_size="64KiB"), numpy.random.default_rng(1)
    files = []
    for hour in range(HOURS):
        values = [numpy.full(ROWS, hour), *random.integers(1 << 60, size=(2, ROWS)),
                  random.integers(100, size=ROWS) // 99]
        bounds = {name: [{"key": i + 1, "value": struct.pack("<q", pick(each))} for i, each in enumerate(values)]
                  for name, pick in (("lower_bounds", numpy.min), ("upper_bounds", numpy.max))}
        body = parquet_bytes(pyarrow.table(values, schema=arrow_schema(COLUMNS)), use_dictionary=False)
        files.append(table.raw_file(body, ROWS, **bounds))
    table.commit(files, summary={"total-files-size": str(sum(each.fields["file_size_in_bytes"] for each in files))})
    return table


def run_workload(auto, table, workload):
    """Returns the planned bytes once Firn has acted on these scans."""

    def counted():
        return auto.admin.show(table.full_name).get("advice", {}).get("scans", 0)

    auto.admin.hold(table.full_name, "1h")
    expected, planned = counted() + sum(count for count, _ in workload), 0
    for turn in range(10):
        for count, expression in workload:
            for _ in range(turn, count, 10):
                tasks = table.rest.ok("POST", table_path("t") + "/plan", {"filter": expression})["file-scan-tasks"]
                planned += sum(task["data-file"]["file-size-in-bytes"] for task in tasks)
    wait_for(lambda: counted() >= expected)
    auto.admin.policy(table.full_name, compaction="default", cluster_by="auto")
    for _ in range(2):  # Each release queues a check. The second one sees that the sort has ended.
        auto.admin.hold(table.full_name, "0s")
        await_checked(auto.admin, table.full_name)
    return planned


@pytest.mark.parametrize(("workload", "most"), [
    pytest.param([(135, LATEST), (15, CUSTOMER)], 1.1, id="mostly by time"),
    pytest.param([(40, LATEST), (40, CUSTOMER)], 0.8, id="half by time"),
    pytest.param([(30, CUSTOMER)], 0.1, id="by customer"),
    pytest.param([(30, CUSTOMER), (30, DEVICE)], 0.5, id="two keys"),
    pytest.param([(100, {"type": "and", "left": LATEST, "right": CUSTOMER}), (20, True)], 1.1, id="both at once"),
    pytest.param([(20, LATEST), (40, USUAL_STATUS)], 1.1, id="a filter that matches most rows"),
])
def test_no_workload_plans_more_bytes(auto, workload, most):
    table = events(auto)
    before, after = run_workload(auto, table, workload), run_workload(auto, table, workload)
    print(f"{after / before:.3f} times the bytes")
    assert after <= most * before


def test_a_choice_that_did_harm_is_undone(auto):
    table, later = events(auto), [(40, LATEST)]
    run_workload(auto, table, [(1, LATEST), (40, CUSTOMER)])
    assert list(auto.admin.show(table.full_name)["files"]["overlap"]) == ["customer"]
    harmed, undone = run_workload(auto, table, later), run_workload(auto, table, later)
    assert auto.admin.show(table.full_name)["advice"]["undone"] == ["customer"]
    assert undone < harmed / 10
