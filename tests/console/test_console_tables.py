"""The pages of one table show what PyIceberg finds in it, and compact it."""

import collections
import datetime
import re
import uuid

import pytest
from playwright.sync_api import expect

from harness import tiers
from harness.catalog import Rest
from harness.compaction import new_table
from harness.console import check_accessibility, check_page, press, screenshots, type_into
from harness.console_tables import (
    NEWEST_FIRST,
    append_orders,
    cells,
    create_orders,
    region,
    rows_of,
    showcase,
    size_text,
    stat,
    table_path,
)
from harness.identities import allow, make_user
from harness.table_admin import TableAdmin, wait_for
from harness.table_rights import READ, catalog_arn
from harness.table_writer import TableWriter

NAME = "shop/sales.orders"
# Automatic jobs are scheduled, and do not start during a test.
DELAYED = {"FIRN_TABLE_MAINTENANCE": "auto", "FIRN_TABLE_DELAY": "1h"}


@pytest.fixture(autouse=True)
def no_instance_metadata(monkeypatch):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")


@pytest.fixture(scope="module")
def orders(console_server):
    """Has appends, a compaction by Firn, a delete, a null partition, a branch and a tag. No test changes it."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("AWS_EC2_METADATA_DISABLED", "true")
        console_server.client().create_bucket(Bucket="shop")
        table = create_orders(console_server, "shop", sort_order=NEWEST_FIRST,
                              properties={"write.target-file-size-bytes": str(128 << 10), "owner": "checkout"})
        TableAdmin(console_server).policy(NAME, target_file_size="64KiB")
        for count in (30, 300):
            append_orders(table, 0, count)
        tagged = table.current_snapshot().snapshot_id
        TableAdmin(console_server).compact(NAME)
        append_orders(table.refresh(), 2, 9000, ["emea", None])
        for count in (3, 600):
            append_orders(table, 3, count)
        table.delete("region = 'apac'")
        table.manage_snapshots().create_tag(tagged, "audit").commit()
        table.manage_snapshots().create_branch(tagged, "backfill").commit()
        return table.refresh()


@pytest.fixture
def warehouse(console_server):
    name = f"w-{uuid.uuid4().hex[:12]}"
    console_server.client().create_bucket(Bucket=name)
    Rest(console_server, name).create_namespace("db")
    return name


def sizes_of(table):
    return table.inspect.data_files()["file_size_in_bytes"].to_pylist()


def check_summary(page, table):
    sizes = sizes_of(table)
    expect(stat(page, "Data files")).to_have_text(str(len(sizes)))
    expect(stat(page, "Size")).to_have_text(size_text(sum(sizes)))
    expect(stat(page, "Rows")).to_have_text(f"{table.scan().count():,}")
    expect(stat(page, "Partitions")).to_have_text(str(len(table.inspect.partitions())))
    expect(stat(page, "Snapshots")).to_have_text(str(len(table.inspect.snapshots())))
    classes = collections.defaultdict(list)
    for size in sorted(sizes):
        classes[1 << size.bit_length() - 1].append(size)
    expect(page.get_by_role("list", name="Files by size").get_by_role("listitem")).to_have_text([
        f"{size_text(low)} to {size_text(2 * low)}: {len(own)} file{'s' * (len(own) > 1)}, {size_text(sum(own))}"
        for low, own in classes.items()])


def check_schema(page):
    assert cells(page, "Columns") == [
        ["order_id Identifier", "long", "Yes", "1", "Unique across all regions"],
        ["placed_at", "timestamptz", "Yes", "2", ""],
        ["region", "string", "No", "3", "Null for orders by phone"],
        ["total", "double", "No", "4", "In euros, with tax"],
        ["customer", "struct", "No", "5", ""],
        ["customer.id", "long", "Yes", "8", ""],
        ["customer.city", "string", "No", "9", "From the billing address"],
        ["items", "list", "No", "6", ""],
        ["items.element", "long", "Yes", "10", ""],
        ["labels", "map", "No", "7", ""],
        ["labels.key", "string", "Yes", "11", ""],
        ["labels.value", "string", "No", "12", ""],
    ]
    assert cells(page, "Sort order") == [["placed_at", "identity", "Descending", "Last"]]


def check_spec(page):
    assert cells(page, "Partition spec") == [["placed_day", "day", "placed_at"], ["region", "identity", "region"]]


def check_snapshots(page, table):
    def change(summary, what):
        signs = (("+", f"added-{what}"), ("\N{MINUS SIGN}", f"deleted-{what}"))
        return " ".join(f"{sign}{int(summary[name]):,}" for sign, name in signs if int(summary.get(name, 0)))

    refs = sorted((ref["type"].lower(), ref["name"], ref["snapshot_id"]) for ref in table.inspect.refs().to_pylist())
    expected = []
    for snapshot in reversed(table.inspect.snapshots().to_pylist()):
        summary = dict(snapshot["summary"])
        operation = "Compaction by Firn" if "firn.job" in summary else snapshot["operation"]
        marks = "".join(f" {kind} {name}" for kind, name, target in refs if target == snapshot["snapshot_id"])
        expected.append([f"{snapshot['committed_at']:%Y-%m-%d %H:%M:%S}", operation + marks,
                         change(summary, "data-files"), change(summary, "records"), summary["total-data-files"],
                         str(snapshot["snapshot_id"]), "Roll back" if expected else ""])
    expect(page.get_by_role("button", name="Roll back").first).to_be_visible()
    assert cells(page, "Snapshots") == expected
    assert [row[1] for row in expected].count("Compaction by Firn") == 1
    assert cells(page, "Branches and tags") == [[name, kind, str(target)] for kind, name, target in refs]


def test_the_summary_and_the_schema_agree_with_pyiceberg(console_server, open_console, orders):
    page = open_console(console_server, table_path(NAME))
    check_summary(page, orders)
    expect(region(page, "File sizes")).to_contain_text("Target size 64 KiB")
    small = sum(size < 32 << 10 for size in sizes_of(orders))
    assert 0 < small < len(sizes_of(orders))
    expect(page.get_by_role("group", name="Data files", exact=True)).to_contain_text(f"{small} small")
    expect(page.get_by_role("group", name="Health")).to_contain_text("Healthy No compaction is due.")
    expect(page.get_by_role("img", name=re.compile("^7 snapshots .* 1 compaction by Firn"))).to_be_visible()
    expect(region(page, "Compaction")).to_contain_text("Compacted 6 files into 3.")
    check_page(page, "table-summary")
    press(page, "link", "Schema")
    check_schema(page)
    check_page(page, "table-schema")
    press(page, "link", "Properties")
    assert dict(map(tuple, cells(page, "Table properties"))) == orders.properties
    for value in (orders.metadata_location, orders.metadata.table_uuid, orders.current_snapshot().snapshot_id):
        expect(region(page, "Details")).to_contain_text(str(value))
    check_page(page, "table-properties")


def test_partitions_and_snapshots_agree_with_pyiceberg(console_server, open_console, orders):
    page = open_console(console_server, table_path(NAME, "partitions"))
    check_spec(page)
    expected = [[f"placed_day={each['partition']['placed_day']} region={each['partition']['region'] or 'null'}",
                 str(each["file_count"]), f"{each['record_count']:,}", size_text(each["total_data_file_size_in_bytes"])]
                for each in orders.inspect.partitions().to_pylist()]
    assert sorted(row[:4] for row in cells(page, "Partitions")) == sorted(expected)
    check_page(page, "table-partitions")
    type_into(page, "Search partitions", "02-29/region=e")
    expect(rows_of(page, "Partitions")).to_have_text([re.compile("placed_day=2024-02-29 region=emea")])

    press(page, "link", "Snapshots")
    check_snapshots(page, orders)
    check_page(page, "table-snapshots")
    current = orders.current_snapshot()
    press(page, rows_of(page, "Snapshots").first.get_by_role("button"))
    expect(page.get_by_role("dialog", name=f"Snapshot {current.snapshot_id}")).to_contain_text(
        f"Parent{current.parent_snapshot_id}")
    check_accessibility(page)


def test_the_timeline_shows_the_file_count_falling_at_each_compaction(make_server, open_console, full):
    """With --full and FIRN_SCREENSHOTS, this takes the README's picture."""
    server = make_server(environment=DELAYED).with_console().start()
    server.client().create_bucket(Bucket="lake")
    days = (14, 18, 16, 9) if full else (2, 1)
    page = open_console(server, showcase(server, "lake", days))
    expected = []
    for day, commits in enumerate(days):
        expected += [f"compaction by Firn, {3 * day} data files"] * (day > 0)
        expected += [f"append, {3 * (day + commit + 1)} data files" for commit in range(commits)]
    columns = region(page, "Data files by snapshot").get_by_role("img").locator("[title]")
    expect(columns).to_have_count(len(expected))
    assert [column.get_attribute("title").partition(": ")[2] for column in columns.all()] == expected
    screenshots(page, "table-showcase")


def test_the_summary_has_the_overlap_the_rewritten_bytes_and_the_advice(make_server, open_console):
    server = make_server(environment={"FIRN_TABLE_DELAY": "0"}).with_console().start()
    table, admin = new_table(server), TableAdmin(server)
    table.append([{"id": 1}, {"id": 9}], summary={"added-files-size": "1000"})
    table.append([{"id": 1}, {"id": 5}], summary={"added-files-size": "1000"})
    admin.policy(table.full_name, cluster_by="id")
    table.plan(filter={"type": "eq", "term": "id", "value": 1})
    advice = wait_for(lambda: admin.show(table.full_name).get("advice"))

    summary = region(open_console(server, table_path(table.full_name)), "Compaction")

    for text in ("2.0 files for a value of id", "0.0 bytes for each byte appended", advice["text"]):
        expect(summary).to_contain_text(text)


def test_snapshot_ids_that_differ_beyond_53_bits_stay_apart(console_server, open_console, warehouse):
    table = TableWriter(console_server, warehouse, "t").create()
    ids = [2**63 - 2, 2**63 - 1]
    for each in ids:
        table.append([{"id": 1}], snapshot_id=each)
    table.set_ref("first", "tag", ids[0])
    page = open_console(console_server, table_path(f"{warehouse}/db.t", "snapshots"))
    assert [(row[1], row[-2]) for row in cells(page, "Snapshots")] == [
        ("append branch main", str(ids[1])), ("append tag first", str(ids[0]))]


def test_the_pages_say_why_files_are_skipped_and_why_a_table_is_not_healthy(console_server, open_console, warehouse):
    table = TableWriter(console_server, warehouse, "t").create()
    table.commit([table.raw_file(b"ORC", 1, file_format="ORC") for _ in range(2)])
    page = open_console(console_server, table_path(table.full_name, "maintenance"))
    expect(rows_of(page, "Schedule").first).to_contain_text(
        re.compile("Not scheduled.*2 skipped: The file is not in Parquet format.*Automatic jobs are off"))
    TableAdmin(console_server).call("POST", "tables/guard", table=table.full_name, state="off")
    press(page, "button", "Compact now")
    expect(page.get_by_role("status").filter(has_text="Nothing was compacted")).to_contain_text("2 skipped")
    expect(page.get_by_role("group", name="Health")).to_contain_text("Guard off")

    table.objects.put(table.refresh().snapshot()["manifest-list"], b"damaged")
    page.goto(table_path(table.full_name))
    expect(page.get_by_role("group", name="Health")).to_contain_text("Unreadable")
    expect(region(page, "File sizes").get_by_role("alert")).to_contain_text("cannot be read")


def test_compact_now_lowers_the_file_count_without_a_reload(make_server, open_console):
    server = make_server(environment=DELAYED)
    server.with_console().start().client().create_bucket(Bucket="shop")
    table, admin = create_orders(server, "shop"), TableAdmin(server)
    for _ in range(4):
        append_orders(table, 0, 60)
    page = open_console(server, table_path(NAME, "maintenance"))
    expect(region(page, "History")).to_contain_text("has not changed this table")

    press(page, "button", "Edit policy")
    type_into(page, "Minimum input files", "1")
    page.keyboard.press("Enter")
    expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text("Minimum input files must be between 2")
    check_page(page, "table-policy")
    type_into(page, "Daily points", "30")
    type_into(page, "Minimum input files", "4")
    page.keyboard.press("Enter")
    expect(rows_of(page, "Policy").filter(has_text="Minimum input files")).to_contain_text("4This table")
    expect(rows_of(page, "Policy").filter(has_text=re.compile("(Daily|Monthly) points"))).to_contain_text(
        ["30This table", "offDefault"])
    assert admin.policy(NAME)["policy"]["min_input_files"] == {"value": "4", "source": "table"}
    expect(page.get_by_role("group", name="Health")).to_have_text("Compaction due 12 files can be compacted into 3.")
    compaction = rows_of(page, "Schedule").first
    expect(compaction).to_contain_text("The table has changed and is queued for a check.")
    planned = datetime.datetime.fromisoformat(compaction.locator("time").get_attribute("datetime"))
    assert round(planned.timestamp() * 1000) == admin.show(NAME)["check_unix_ms"]

    press(page, "link", "Summary")
    expect(stat(page, "Data files")).to_have_text("12")
    held = []
    page.route("**/tables/requests/*", lambda route: held.append(route), times=1)
    press(page, "button", "Compact now")
    wait_for(lambda: page.get_by_role("progressbar").is_visible() and held)
    held[0].continue_()
    expect(page.get_by_role("status").filter(has_text="Compaction finished")).to_contain_text("12 files into 3.")
    expect(page.get_by_role("button", name="Compact now")).to_be_focused()
    expect(stat(page, "Data files")).to_have_text("3")
    check_summary(page, table.refresh())
    expect(page.get_by_role("group", name="Health")).to_contain_text("Healthy")

    press(page, "link", "Maintenance")
    [[_, job, started_by, _, result]] = cells(page, "History")
    assert (job, started_by, result) == ("Compaction", "Request", "Done Compacted 12 files into 3.")
    check_page(page, "table-maintenance")


def test_hot_and_cold_bytes_agree_with_the_storage_classes(make_server, open_console):
    server = make_server(flags=["--lifecycle-day", "1s"]).with_console().start()
    tiers.Tier(make_server("remote", credentials=tiers.CREDENTIALS).start()).add(server)
    s3, admin = server.client(), TableAdmin(server)
    s3.create_bucket(Bucket="shop")
    table = create_orders(server, "shop")
    append_orders(table, 0, 3000)
    append_orders(table, 36_500, 300, ["emea"])  # A partition in the future stays hot.
    admin.policy(NAME, cold_tier="COLD", cold_after="30d")
    wait_for(lambda: admin.run("tier", NAME) and admin.show(NAME)["tiering"]["tiered_files"] == 3)
    stored = collections.Counter()
    for entry in s3.list_objects_v2(Bucket="shop")["Contents"]:
        stored[entry["StorageClass"]] += entry["Size"] * entry["Key"].endswith(".parquet")
    assert stored.total() == sum(sizes_of(table))
    hot, cold = size_text(stored["STANDARD"]), size_text(stored["COLD"])

    page = open_console(server, table_path(NAME))
    expect(page.get_by_role("group", name="Current snapshot").get_by_role("listitem")).to_have_text(
        [f"Hot, on drives 1 file, {hot}", f"Cold, in COLD 3 files, {cold}"])
    expect(page.get_by_role("group", name="All snapshots").get_by_role("listitem")).to_have_text(
        [f"Hot, on drives {hot}", f"Cold, in tiers {cold}"])
    check_page(page, "table-tiered")
    press(page, "link", "Partitions")
    newest, *older = cells(page, "Partitions")
    assert newest[-1] == "0 B" and [row[-1] for row in older] == [row[3] for row in older]


def test_a_user_with_only_catalog_rights_sees_that_users_tables(console_server, open_console, orders):
    create_orders(console_server, "shop", "payroll.salaries")
    user = make_user(console_server, [allow(READ, [catalog_arn("shop"), catalog_arn("shop", "namespace/sales")]),
                                      allow("s3tables:*", catalog_arn("shop", "table/sales/*"))])
    page = open_console(console_server, "/tables", user)
    type_into(page, "Warehouse or table", "shop")
    page.keyboard.press("Enter")
    expect(rows_of(page, "Tables")).to_contain_text(["Unknown"])
    sizes = sizes_of(orders)
    assert [row[1:5] for row in cells(page, "Tables")] == [["sales", "shop", str(len(sizes)), size_text(sum(sizes))]]
    check_page(page, "tables-restricted")

    press(page, "link", "orders in shop/sales")
    expect(stat(page, "Data files")).to_have_text(str(len(sizes)))
    expect(page.get_by_role("heading", level=2)).to_have_text(["Data files by snapshot"])
    expect(page.get_by_role("button", name="Compact now")).to_have_count(0)
    check_page(page, "table-restricted")
    press(page, "link", "Schema")
    check_schema(page)
    press(page, "link", "Partitions")
    check_spec(page)
    expect(page.get_by_role("heading", level=2)).to_have_text(["Partition spec"])
    press(page, "link", "Snapshots")
    check_snapshots(page, orders)

    page.goto(table_path("shop/payroll.salaries", "schema"))
    expect(page.get_by_role("main")).to_contain_text("needs the right s3tables:GetTableMetadataLocation")
    expect(page.get_by_role("main")).not_to_contain_text("order_id")
