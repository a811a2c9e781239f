"""The console's Overview page, on one machine and on a cluster."""

import re

import pytest
from playwright.sync_api import expect

from harness import tiers
from harness.backups import Directory, await_backup
from harness.bucket_replication import admin as admin_with_keys_of
from harness.catalog import Rest
from harness.console import check_accessibility, check_page, press, screenshots
from harness.firn import Firn
from harness.identities import allow, error_code, make_user, unique
from harness.server import lose
from harness.table_admin import TableAdmin
from harness.table_writer import TableWriter

MIB = 1 << 20
HEALTHY = "No problems found."
TIME = r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d"
UNITS = {"B": 1, "KiB": 1 << 10, "MiB": MIB, "GiB": 1 << 30, "TiB": 1 << 40}

make_tier = tiers.make_tier


def region(page, name):
    return page.get_by_role("region", name=name, exact=True)


def stat(page, name):
    return page.get_by_role("group", name=name, exact=True)


def rows(page, table):
    return page.get_by_role("table", name=table, exact=True).locator("tbody tr")


def sidebar(page):
    return page.get_by_role("banner")


def sizes_in(text):
    return [float(number) * UNITS[unit] for number, unit in re.findall(r"([\d.]+) ([KMGT]iB|B)\b", text)]


def fill(server, rng, names):
    s3 = server.client()
    s3.create_bucket(Bucket="data")
    for name in names:
        s3.put_object(Bucket="data", Key=name, Body=rng.randbytes(MIB))
    return s3


def poll_now(page):
    """The console refreshes its data when its tab is shown again."""
    page.evaluate("dispatchEvent(new Event('visibilitychange'))")


def test_one_machine_is_healthy_loses_a_drive_is_repaired_and_stops(make_server, open_console, rng):
    server = make_server().with_console().start()
    s3, firn = fill(server, rng, "abcde"), Firn(server)
    page = open_console(server)
    health, repair = region(page, "Health"), region(page, "Repair")
    expect(health).to_have_text(HEALTHY)
    expect(sidebar(page)).to_contain_text("No problems")
    expect(stat(page, "This site")).to_have_count(0)
    expect(stat(page, "Objects")).to_have_text("Objects5in 1 bucket")
    expect(stat(page, "Object data")).to_contain_text("5 MiB")
    expect(rows(page, "Drives")).to_contain_text([str(drive) for drive in server.drives])
    _, total = sizes_in(stat(page, "Disk space used").inner_text())
    _, capacity = sizes_in(rows(page, "Drives").first.inner_text())
    assert total == pytest.approx(capacity, rel=0.5), "the six drives share one file system"
    assert sizes_in(stat(page, "Room for objects").inner_text())[0] == pytest.approx(total * 4 / 6, rel=0.2)
    throughput = page.get_by_role("img", name="Throughput")
    expect(throughput).to_have_accessible_name(re.compile(r"Received: .* highest [\d.]+ KiB/s"))
    expect(page.get_by_role("img", name="Latency")).to_have_accessible_name(re.compile(r"p99: latest [\d.]+ m?s"))
    press(page, page.get_by_role("button", name="Show all"))
    expect(rows(page, "Background jobs")).to_have_count(len(firn.json("jobs")["jobs"]))
    check_page(page, "overview")

    lose(server, 1)
    s3.put_object(Bucket="data", Key="f", Body=rng.randbytes(MIB))
    firn.status_when(lambda status: status["repair"]["extents_owed"])
    poll_now(page)
    expect(health).to_contain_text("Drive 2 is out")
    status = firn.json("status")
    expect(health.get_by_role("status")).to_have_text([
        f"{each['message']}{each['remedy']}Warning, since {each['since'][:19].replace('T', ' ')} · {each['code']}"
        for each in status["problems"] if "caused_by" not in each])
    expect(sidebar(page)).to_contain_text(f"1 problem{status['problems'][0]['message']}")
    drive = status["drives"][1]
    expect(rows(page, "Drives").first).to_contain_text(
        f"2Offlinesince {drive['out_since'][:19].replace('T', ' ')}{drive['why']}{drive['path']}")
    expect(repair).to_contain_text("Waiting for a drive")
    expect(repair.get_by_role("progressbar")).to_have_attribute("aria-valuenow", "0")
    expect(rows(page, "Drives").last).to_contain_text("6Online")
    expect(health.get_by_role("link", name="drive_out")).to_have_attribute(
        "href", "/manual/operations/health#drive_out")
    check_page(page, "overview-drive-out")

    server.drives[1].mkdir()
    firn.text("replace-drive", "2")
    expect(repair).to_contain_text("6 extents (6 MiB) repaired")
    expect(health).to_have_text(HEALTHY)

    server.kill()
    poll_now(page)
    expect(page.get_by_role("alert").first).to_contain_text("The server did not respond")
    expect(health).to_have_count(0)
    expect(sidebar(page)).to_contain_text("Health unknown")


def test_the_overview_has_the_endpoint_and_lists_a_failing_table_first(make_server, open_console):
    server = make_server().with_console().start()
    page = open_console(server)
    expect(region(page, "Connect a client")).to_contain_text(f"{server.endpoint}/_iceberg")
    expect(region(page, "Tables")).to_contain_text("No tables yet")
    expect(region(page, "Sites")).to_contain_text("No other site has a copy.")

    for name in ("lake", "shop"):
        server.client().create_bucket(Bucket=name)
        Rest(server, name).create_namespace("db")
    admin = TableAdmin(server)
    for number in range(5):
        Rest(server, "lake").create_table(f"idle{number}")
    failing, compacted = (TableWriter(server, "shop", name).create() for name in ("refunds", "orders"))
    for table in (failing, compacted) * 2:
        table.append([{"id": 1}])
    admin.call("POST", "tables/guard", table=failing.full_name, state="off")
    assert admin.orphans(failing.full_name, older_than="1m")["outcome"] == "failed"
    assert admin.compact(compacted.full_name)["outcome"] == "changed"
    poll_now(page)
    expect(region(page, "Tables")).to_contain_text("7 tables in 2 warehouses. The last job failed for 1 table.")
    expect(rows(page, "Tables")).to_contain_text([
        "shop/db.refundsFailed Orphan removal", "Compacted 2 files into 1.", "idle0", "idle1", "idle2"])
    check_page(page, "overview-tables")
    press(page, "link", "shop/db.orders")
    expect(page.get_by_role("heading", level=1)).to_have_text("orders")


def test_both_kinds_of_backup_are_shown(make_server, open_console, rng, tmp_path):
    server = Directory(tmp_path / "backups").schedule(make_server(), "6h").with_console().start()
    store = make_server("store").start()
    store.client().create_bucket(Bucket="data")
    fill(server, rng, "a")
    await_backup(server)
    admin_with_keys_of(server, store).text("backup", "add", "data", "--url", store.endpoint, "--wait")
    page = open_console(server)
    expect(region(page, "Backups")).to_contain_text(
        re.compile(r"Metadata[\d.]+ m?s old; every 6 h to .*On for 1 bucket"))
    expect(rows(page, "Bucket backups")).to_have_text([re.compile(r"^data(just now|.* ago)NoneOK$")])
    expect(region(page, "Notices")).to_have_count(0)


def test_a_notice_is_not_a_problem_and_each_state_of_a_backup_has_a_name(console_server, open_console):
    notice = {"code": "backup_off", "message": "No metadata backup is scheduled.", "remedy": "<b>Start</b> it."}
    status = Firn(console_server).json("status") | {"problems": [], "notices": [notice]}
    page = open_console(console_server, path=None)
    page.route("**/admin/v1/status", lambda route: route.fulfill(json=status))
    page.goto("/")
    backups, notices = region(page, "Backups"), region(page, "Notices")
    expect(backups).to_contain_text("MetadataOffBucketsOff")
    expect(notices).to_have_text(f"{notice['message']}{notice['remedy']}Notice · backup_off")
    expect(notices.get_by_role("link")).to_have_attribute("href", "/manual/operations/health#backup_off")
    expect(region(page, "Health")).to_have_text(HEALTHY)
    expect(sidebar(page)).to_contain_text("No problems")

    healthy = {"newest_point": "2026-03-02T09:30:12Z", "lag_seconds": 0, "complete": True, "compared_objects": None,
               "skipped_objects": 0, "expiry_problem": "", "last_error": ""}
    states = {"None yet1 min 30 sCopying": {"newest_point": None, "complete": False, "lag_seconds": 90},
              "2 hLagging": {"lag_seconds": 7200}, "Failing": {"last_error": "no route"},
              "Incomplete": {"skipped_objects": 2}, "Wrong expiry": {"expiry_problem": "no rule"},
              "Comparing": {"compared_objects": 0}, "OK": {}}
    status["bucket_backups"] = [healthy | {"bucket": f"lake-{number}"} | changes
                                for number, changes in enumerate(states.values())]
    status["problems"] = [{"code": "bucket_backup_lagging", "severity": "warning", "since": "2026-03-02T09:30:12Z",
                           "subject": "lake-1", "message": "It is behind.", "remedy": "Check the network."}]
    status["backup"] = {"target": "s3://vault/nightly", "interval_seconds": 3600, "last": None}
    poll_now(page)
    expect(rows(page, "Bucket backups")).to_contain_text(list(states))
    expect(backups).to_contain_text("MetadataNone yet; every 1 h to s3://vault/nightly")
    check_page(page, "overview-backups")

    del status["notices"], status["backup"], status["bucket_backups"]  # As without a leader.
    poll_now(page)
    expect(backups).to_contain_text("MetadataUnknownBucketsUnknown")
    expect(notices).to_have_count(0)


def test_an_error_says_try_again_once(console_server, open_console):
    page = open_console(console_server, path=None)
    error = "<Error><Code>ServiceUnavailable</Code><Message>The key is unavailable. Try again.</Message></Error>"
    page.route("**/admin/v1/jobs", lambda route: route.fulfill(status=503, body=error))
    page.goto("/")
    expect(region(page, "Background jobs").get_by_role("alert")).to_have_text("The key is unavailable. Try again")


def test_unreadable_objects_come_first(make_server, open_console, rng):
    server = make_server().with_console().start()
    s3, firn = fill(server, rng, "ab"), Firn(server)
    without_metadata = sorted(set(range(1, 7)) - set(firn.json("status")["metadata"]["drives"]))
    for drive in without_metadata:
        lose(server, drive - 1)
    # This write finds the failures. It is rejected unless the drives are marked out in time.
    error_code(s3.put_object, Bucket="data", Key="c", Body=rng.randbytes(MIB))
    page = open_console(server)
    health = region(page, "Health")
    expect(health).to_have_text(re.compile(r"^2 objects cannot be read"))
    expect(health.get_by_role("alert").first).to_contain_text("Critical, since")
    for drive in without_metadata:
        expect(health).to_contain_text(f"Drive {drive} ")
    expect(sidebar(page)).to_contain_text(re.compile(r"\d problems, \d critical2 objects cannot be read"))
    screenshots(page, "overview-unreadable")


def test_a_long_health_list_is_folded_and_stays_text(console_server, open_console):
    markup = "<img src=x onerror=alert(1)>"
    problems = [{"code": "job_failing", "severity": "warning", "since": "2026-03-02T09:30:12Z", "subject": "",
                 "message": f"{markup} {number} {'x' * 200}", "remedy": markup} for number in range(8)]
    status = Firn(console_server).json("status") | {"problems": problems}
    page = open_console(console_server, path=None)
    page.route("**/admin/v1/status", lambda route: route.fulfill(json=status))
    page.goto("/")
    health = region(page, "Health")
    expect(health.get_by_role("status")).to_contain_text([f"{markup} {number}" for number in range(5)])
    expect(health.get_by_role("status")).to_have_count(5)
    press(page, health.get_by_text("3 more problems"))
    expect(health.get_by_role("status")).to_have_count(8)
    expect(sidebar(page)).to_contain_text(f"8 problems{markup} 0")
    expect(page.locator("img[src=x]")).to_have_count(0)
    check_page(page, "overview-many-problems")

    del status["problems"]
    poll_now(page)
    expect(health).to_contain_text("too old to report its health")
    expect(sidebar(page)).to_contain_text("Health unknown")


def test_a_tier_that_is_down_is_marked_on_its_page_and_in_the_sidebar(make_server, make_tier, open_console):
    server = make_server().with_console().start()
    cold, firn = make_tier().add(server, "--timeout", "1"), Firn(server)
    make_tier(name="WARM").add(server)
    cold.stop()
    firn.status_when(lambda status: "tier_unavailable" in [each["code"] for each in status["problems"]])
    page = open_console(server, "/tiers")
    expect(region(page, "COLD").get_by_role("alert")).to_contain_text("firn tier check COLD")
    expect(region(page, "WARM").get_by_role("alert")).to_have_count(0)
    check_page(page, "tiers-down")
    press(page, sidebar(page).get_by_role("link", name="tier COLD"))
    expect(region(page, "Health")).to_contain_text("tier_unavailable")
    cold.start()
    expect(region(page, "Health")).to_have_text(HEALTHY)


@pytest.mark.faults
def test_a_cluster_shows_a_node_that_is_down_and_a_drain(make_cluster, open_console, rng, full):
    cluster = make_cluster()
    here = cluster.nodes[0].with_console()
    leader = cluster.start().leader()
    stopped, *others = sorted(cluster.nodes[1:], key=lambda node: node is leader)
    fill(stopped, rng, "abcdefgh")
    page = open_console(here)
    health, rebalance = region(page, "Health"), region(page, "Rebalance")
    expect(health).to_have_text(HEALTHY)
    expect(rows(page, "Nodes").filter(has_text="this node")).to_contain_text(f"{here.host}:{here.port}")
    expect(rebalance).to_contain_text("The drives are balanced.")
    expect(region(page, "Traffic")).to_contain_text("to all nodes, for")
    uploads_to_another_node = re.compile(r"Received: .* highest [\d.]+ [KM]iB/s")
    expect(page.get_by_role("img", name="Throughput")).to_have_accessible_name(uploads_to_another_node)

    stopped.kill()
    expect(health).to_contain_text(f"Node {stopped.number} is unreachable")
    expect(health.get_by_role("status")).to_have_count(1)
    expect(region(page, "Traffic")).to_contain_text(f"to all nodes except {stopped.number},")
    for row, drive in enumerate(stopped.drives):
        expect(rows(page, "Drives").nth(row)).to_contain_text(
            re.compile(rf"{stopped.number}Offlinesince {TIME}.+{re.escape(str(drive))}"))
    expect(rows(page, "Nodes").first).to_contain_text(f"{stopped.number}Unreachable0 of 2")
    expect(rebalance).to_contain_text("Waiting for a drive")

    # No move starts while a drive is out, so the drain stays queued.
    drives = [drive for drive in here.status()["drives"] if drive["node"] == here.number]
    Firn(here).text("drain-drive", max(drives, key=lambda drive: drive["live_bytes"])["drive"])
    poll_now(page)
    expect(rows(page, "Drives").filter(has_text="draining")).to_have_count(1)
    expect(rebalance.get_by_role("progressbar")).to_be_visible()
    expect(rebalance).to_contain_text(re.compile(r"\d+ shard slots?.* left"))
    check_page(page, "overview-cluster")

    if full:  # Without a leader, the status takes 10 seconds. A frozen node is noticed after 40.
        for node in others:
            node.kill()
        page = open_console(here)
        expect(region(page, "Health")).to_contain_text("Requests fail because the metadata has no leader.")
        expect(rows(page, "Drives").filter(has=page.get_by_text("Unreachable", exact=True))).to_have_count(4)
        screenshots(page, "overview-no-leader")
        here.freeze()
        expect(region(page, "Health")).to_have_count(0, timeout=120_000)
        expect(page.get_by_role("alert").first).to_contain_text("The server did not respond")


def test_a_user_with_only_s3_rights_starts_at_its_buckets(console_server, open_console):
    name = unique("a-first")
    console_server.client().create_bucket(Bucket=name)
    page = open_console(console_server, user=make_user(console_server, allow("s3:*")))
    expect(region(page, "Your buckets")).to_be_visible()
    expect(region(page, "Drives")).to_have_count(0)
    press(page, "button", "Copy the S3 endpoint")
    expect(page.get_by_text("Copied to the clipboard.")).to_be_visible()
    assert page.evaluate("navigator.clipboard.readText()") == console_server.endpoint
    check_page(page, "overview-user")
    press(page, "link", name)
    expect(page).to_have_url(f"{console_server.console_url}/buckets/{name}")


def test_each_panel_names_its_missing_right_and_the_others_work(console_server, open_console):
    page = open_console(console_server, user=make_user(console_server, allow("firn:GetStatus")))
    expect(rows(page, "Drives")).to_have_count(6)
    expect(stat(page, "Objects")).to_contain_text("firn:GetUsage")
    expect(region(page, "Traffic")).to_contain_text("firn:GetTraffic")
    expect(region(page, "Background jobs")).to_contain_text("firn:ListJobs")
    expect(region(page, "Tables")).to_have_count(0)
    check_accessibility(page)
