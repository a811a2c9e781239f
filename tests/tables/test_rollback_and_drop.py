"""`firn table snapshots`, `rollback` and `drop`, checked through the catalog and by reading the rows."""

import contextlib
import datetime
import itertools
import time

import pytest

from harness.catalog import SCHEMA, append_commit, table_path
from harness.catalog_proxy import CatalogProxy, forward_to
from harness.firn import Firn
from harness.identities import allow, make_user
from harness.minio_admin import firn_as
from harness.table_admin import TableAdmin, wait_for
from harness.table_jobs import rows_of
from harness.table_rights import catalog_arn
from harness.table_writer import TableWriter
from harness.tables import rows


@pytest.fixture
def firn(server):
    return Firn(server)


@pytest.fixture
def table(server, warehouse):
    """Three commits of one row each."""
    table = TableWriter(server, warehouse).create()
    for number in range(3):
        table.append(rows_of(number))
    return table


def ids(table):
    """Oldest first."""
    return [entry["snapshot-id"] for entry in table.refresh().metadata["snapshot-log"]]


def head(table):
    return table.refresh().snapshot()["snapshot-id"]


def keys(s3, warehouse):
    return {each["Key"] for each in s3.list_objects_v2(Bucket=warehouse).get("Contents", [])}


def exists(rest, name="t", namespace="db"):
    return rest.send("HEAD", table_path(name, namespace)).status_code == 204


@pytest.fixture
def proxy(server):
    with contextlib.closing(CatalogProxy(forward_to(server.port, server.ca_file))) as started:
        yield started


class Proxied(Firn):
    def __init__(self, server, proxy):
        super().__init__(server)
        self.url = proxy.url

    def command(self, *words):
        return [self.url if word == self.server.endpoint else word for word in super().command(*words)]


def test_a_rollback_needs_force_and_brings_back_the_earlier_rows(firn, catalog, table):
    first, second, third = ids(table)
    listed = firn.json("table", "snapshots", table.full_name)["snapshots"]
    assert [(row["snapshot_id"], row["operation"]) for row in listed] == [(n, "append") for n in (third, second, first)]
    assert firn.text("table", "snapshots", table.full_name).splitlines()[1].startswith(f"{third} ")
    main = {"type": "branch", "min-snapshots-to-keep": 7, "max-snapshot-age-ms": 10**9}
    table.update({"action": "set-snapshot-ref", "ref-name": "main", "snapshot-id": third} | main)
    table.set_ref("audit", "tag", third)

    words = ("table", "rollback", table.full_name, "--to-snapshot", first)
    planned = firn.run(*words)
    assert planned.returncode == 1 and "undoes 2 commits" in planned.stdout and "Add --force" in planned.stdout
    assert firn.json(*words, code=1)["rolled_back"] is False and head(table) == third

    assert firn.json(*words, "--force") == {
        "table": table.full_name, "rolled_back": True, "snapshot": listed[2], "undone": listed[:2],
        "restored": []}
    assert table.refresh().metadata["refs"] == {
        "main": main | {"snapshot-id": first}, "audit": {"type": "tag", "snapshot-id": third}}
    assert len(catalog.load_table("db.t").scan().to_arrow()) == 1
    before = table.metadata
    assert "Nothing was changed" in firn.text(*words, "--force") and table.refresh().metadata == before
    table.append(rows_of(50))
    assert len(catalog.load_table("db.t").scan().to_arrow()) == 2


def test_an_undone_or_tagged_snapshot_can_become_current(server, firn, catalog, table):
    first, second, third = ids(table)

    def roll_back(target):
        done = firn.json("table", "rollback", table.full_name, "--to-snapshot", target, "--force")
        changes = [[row["snapshot_id"] for row in done[name]] for name in ("undone", "restored")]
        return *changes, len(catalog.load_table("db.t").scan().to_arrow())

    assert roll_back(first) == ([third, second], [], 1)
    assert {row["snapshot_id"] for row in firn.json("table", "snapshots", table.full_name)["others"]} == {second, third}
    assert "restores 2 commits" in firn.run("table", "rollback", table.full_name, "--to-snapshot", third).stdout
    assert roll_back(third) == ([], [third, second], 3)
    table.refresh().set_ref("audit", "tag", first)
    TableAdmin(server).expire(table.full_name, older_than="0s", retain_last=1)
    assert roll_back(first) == ([third], [first], 1)
    table.refresh().update({"action": "remove-snapshot-ref", "ref-name": "main"})
    assert roll_back(first) == ([], [first], 1)


def test_a_time_selects_the_newest_ancestor_at_or_before_it(firn, rest, warehouse):
    rest.create_table("t")
    start = int(time.time() * 1000) + 1000
    for number in (1, 2, 3):
        commit = append_commit(rest.metadata("t"), number)
        commit["updates"][0]["snapshot"]["timestamp-ms"] = start + 10 * number
        rest.ok("POST", table_path("t"), commit)

    def words(offset_ms, hours=0):
        when = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC) + datetime.timedelta(milliseconds=start + offset_ms)
        zoned = when.astimezone(datetime.timezone(datetime.timedelta(hours=hours)))
        return "table", "rollback", f"{warehouse}/db.t", "--to-time", zoned.isoformat(timespec="milliseconds")

    assert [firn.json(*words(ms), code=1)["snapshot"]["snapshot_id"] for ms in (10, 19, 20, 29)] == [1, 1, 2, 2]
    assert firn.refused(*words(9), "--force").startswith("no ancestor is that old")
    assert "was rolled back to snapshot 2 " in firn.text(*words(25, hours=-7), "--force")
    assert rest.metadata("t")["current-snapshot-id"] == 2
    assert firn.json(*words(1000), "--force")["rolled_back"] is False, "snapshot 3 is no longer an ancestor"


@pytest.mark.parametrize("version", [1, 2])
def test_a_table_of_pyiceberg_is_rolled_back(firn, catalog, warehouse, version):
    table = catalog.create_table("db.t", schema=rows(1).schema, properties={"format-version": str(version)})
    assert firn.json("table", "snapshots", f"{warehouse}/db.t")["snapshots"] == []
    assert "no current snapshot" in firn.refused("table", "rollback", f"{warehouse}/db.t", "--to-snapshot", 1)
    table.append(rows(5))
    table.append(rows(2))
    listed = firn.json("table", "snapshots", f"{warehouse}/db.t")["snapshots"]
    assert [row["records"] for row in listed] == [7, 5]
    firn.text("table", "rollback", f"{warehouse}/db.t", "--to-snapshot", listed[1]["snapshot_id"], "--force")
    assert len(catalog.load_table("db.t").scan().to_arrow()) == 5


def test_only_a_live_snapshot_is_a_target(server, firn, table):
    first, _, third = ids(table)
    TableAdmin(server).expire(table.full_name, older_than="0s", retain_last=2)
    for target in (first, 12345):
        message = firn.refused("table", "rollback", table.full_name, "--to-snapshot", target, "--force")
        assert "does not exist, or has expired" in message
    for wrong in ([], ["--to-snapshot", "x"], ["--to-snapshot", 2**63], ["--to-time", "2026-03-01 09:00"],
                  ["--to-snapshot", third, "--to-time", "2026-03-01T09:00:00Z"]):
        assert "--to-" in firn.refused("table", "rollback", table.full_name, *wrong, "--force", code=2)
    assert head(table) == third


@pytest.mark.parametrize("rival", ["commit", "another table"])
def test_a_rollback_fails_if_the_table_changes_while_it_runs(server, rest, warehouse, proxy, rival):
    def create():
        rest.create_table("t")
        for number in (1, 2):
            rest.append("t", number)

    def interfere(request):
        if rival == "commit":
            rest.append("t", 3)
        else:
            rest.ok("DELETE", table_path("t"))
            create()
        return proxy.backend(request)

    create()
    proxy.on_next_commit(interfere)
    done = Proxied(server, proxy).run("table", "rollback", f"{warehouse}/db.t", "--to-snapshot", 1, "--force")
    assert done.returncode == 1 and "was not rolled back" in done.stderr, done
    assert rest.metadata("t")["current-snapshot-id"] == (3 if rival == "commit" else 2)


def test_a_lost_response_is_not_reported_as_a_rejection(server, table, proxy):
    first = ids(table)[0]
    proxy.on_next_commit(lambda request: proxy.backend(request) and None)
    done = Proxied(server, proxy).run("table", "rollback", table.full_name, "--to-snapshot", first, "--force")
    assert done.returncode == 1 and "may have happened" in done.stderr, done
    assert head(table) == first and len(proxy.commits()) == 1


def test_a_drop_needs_force_and_keeps_what_registers_the_table_again(firn, s3, rest, catalog, warehouse, table):
    files = keys(s3, warehouse)
    for flags, fate in (([], "would stay"), (["--purge"], "would be purged")):
        planned = firn.run("table", "drop", table.full_name, *flags)
        assert planned.returncode == 1 and fate in planned.stdout and "Add --force" in planned.stdout
    assert exists(rest)
    said = firn.text("table", "drop", table.full_name, "--force")
    assert not exists(rest) and keys(s3, warehouse) == files
    assert firn.refused("table", "drop", table.full_name, "--force").startswith("NoSuchTableException")
    assert len(catalog.register_table("db.again", said.split()[-1]).scan().to_arrow()) == 3


def test_no_purge_is_announced_for_a_table_that_forbids_it(firn, table):
    table.update({"action": "set-properties", "updates": {"gc.enabled": "false"}})
    assert "stay" in firn.text("table", "drop", table.full_name, "--purge", "--force")
    assert table.objects.get(table.snapshot()["manifest-list"])


def test_a_purge_deletes_the_files(firn, s3, rest, warehouse, table):
    result = firn.json("table", "drop", table.full_name, "--purge", "--force")
    assert (result["dropped"], result["purge"], result["location"]) == (True, True, table.metadata["location"])
    assert not exists(rest)
    firn.text("table", "forget", table.full_name)
    wait_for(lambda: not keys(s3, warehouse))


def test_names_with_special_characters_reach_their_table(firn, rest, warehouse):
    rest.create_namespace("db", "a.b/c")
    namespace, names = "db\x1fa.b/c", ["q1.eu", "x/y", "ü +%2F?#&", "back\\slash"]
    for name in names:
        rest.ok("POST", table_path("", namespace).rstrip("/"), {"name": name, "schema": SCHEMA})
    listed = [row["table"] for row in firn.json("table", "list", warehouse)["tables"]]
    assert len(listed) == len(names)
    for spelled in listed:
        firn.text("table", "drop", spelled, "--force")
    assert not any(exists(rest, name, namespace) for name in names)
    for wrong in ("db.t", warehouse, f"{warehouse}/t", f"{warehouse}/db.", f"{warehouse}/.t", "/db.t"):
        assert firn.refused("table", "drop", wrong, "--force", code=2).startswith("TABLE must be")
    assert "no bucket has that name" in firn.refused("table", "drop", "no-such-bucket/db.t", "--force")


def test_a_deeply_nested_schema_is_read(firn, rest, warehouse):
    kind, numbers = "long", itertools.count(1)
    for _ in range(15):
        kind = {"type": "struct", "fields": [{"id": next(numbers), "name": "f", "required": False, "type": kind}]}
    rest.create_table("t", schema=kind)
    assert firn.json("table", "snapshots", f"{warehouse}/db.t")["snapshots"] == []


def test_the_callers_rights_apply(server, firn, rest, warehouse, table):
    def granted(level):
        user = make_user(server)
        firn.text("grant", level, f"{warehouse}/db", "--user", user.name)
        return firn_as(user)

    first, _, third = ids(table)
    rollback = ("table", "rollback", table.full_name, "--to-snapshot", first, "--force")
    drop = ("table", "drop", table.full_name, "--force")
    reader, writer = granted("read"), granted("write")
    assert len(reader.json("table", "snapshots", table.full_name)["snapshots"]) == 3
    assert "s3tables:UpdateTableMetadataLocation" in reader.refused(*rollback) and head(table) == third
    assert writer.json(*rollback)["rolled_back"] and head(table) == first
    assert "s3tables:DeleteTable" in writer.refused(*drop) and exists(rest)

    dropper = firn_as(make_user(server, [allow("s3tables:DeleteTable", catalog_arn(warehouse, "table/db/t"))]))
    assert dropper.refused(*drop, "--purge").startswith("ForbiddenException") and exists(rest)
    assert dropper.json(*drop)["metadata_location"] is None and not exists(rest)
