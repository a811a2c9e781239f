"""The catalog, table jobs, lifecycle and events at a replica, and after it has become the writer."""

import contextlib
import re

import pytest
from pyiceberg.exceptions import ForbiddenError

from harness import events
from harness.catalog import SCHEMA, Rest, failure, set_property, table_path
from harness.catalog_proxy import CatalogProxy
from harness.deletion import reasons, resume
from harness.events import make_webhook  # noqa: F401
from harness.lifecycle_rules import PAST, SHORT_DAY, await_equal, keys_of, put_rules, rule
from harness.site_tables import (
    BUCKET,
    append,
    catalog_of,
    create_table,
    create_warehouse,
    ids,
    key_of,
    lose_writer,
    show,
)
from harness.sites import eventually, make_site, pair  # noqa: F401
from harness.small_catalog import SmallCatalog
from harness.table_admin import AUTOMATIC, TableAdmin
from harness.tables import rows
from harness.tiers import await_tiered, count_tiered, make_tier, transition_rule  # noqa: F401

VIEW = {"schema": SCHEMA, "properties": {}, "view-version": {
    "version-id": 1, "schema-id": 0, "timestamp-ms": 1, "summary": {}, "default-namespace": ["db"],
    "representations": [{"type": "sql", "sql": "select 1", "dialect": "spark"}]}}


@pytest.fixture(autouse=True)
def no_instance_metadata(monkeypatch):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")


def describe(site):
    """All that the catalog lists."""
    catalog, rest = catalog_of(site), Rest(site.server, BUCKET)
    top = catalog.list_namespaces()
    namespaces = top + [child for parent in top for child in catalog.list_namespaces(parent)]
    return {
        "namespaces": {levels: catalog.load_namespace_properties(levels) for levels in namespaces},
        "tables": {name: catalog.load_table(name).metadata_location for name in catalog.list_tables("db")},
        "views": {name: rest.ok("GET", table_path(name[-1], kind="views")) for name in catalog.list_views("db")},
    }


def delete_status(site, location):
    return site.server.wire().request("DELETE", f"/{BUCKET}/{key_of(location)}").status


def data_file(site, name):
    return next(iter(catalog_of(site).load_table(f"db.{name}").scan().plan_files())).file.file_path


def job_problems(site):
    return re.findall(r"^\S+ +(?:warn|error).*(?:table|lifecycle[:-]).*", site.server.log_text(), re.M | re.I)


def await_passes(site, job, count=2):
    def passes():
        return next(each["runs"] for each in TableAdmin(site.server).call("GET", "jobs")["jobs"] if each["name"] == job)

    first = passes()
    eventually(lambda: passes() >= first + count)


def test_a_replica_serves_the_catalog_and_rejects_changes(make_site):  # noqa: F811
    east, west = make_site("east"), make_site("west")
    create_warehouse(east)
    catalog, rest = catalog_of(east), Rest(east.server, BUCKET)
    catalog.create_namespace("db.inner", {"owner": "a"})
    catalog.create_namespace("gone")
    for name in ("kept", "renamed", "replaced"):
        create_table(east, name)
    rest.ok("POST", "namespaces/db/views", VIEW | {"name": "v"})
    east.add(west)
    east.settle()
    assert describe(west) == describe(east)

    append(east, "kept")
    catalog.rename_table("db.renamed", "db.moved")
    location = catalog.load_table("db.replaced").location()
    catalog.drop_table("db.replaced")
    rest.create_table("renamed", location=location)
    rest.create_table("replaced")
    rest.ok("POST", table_path("v", kind="views"), set_property("x"))
    catalog.update_namespace_properties("db.inner", updates={"owner": "b"})
    catalog.drop_namespace("gone")
    purged = key_of(create_table(east, "purged").location())
    catalog.purge_table("db.purged")
    TableAdmin(east.server).policy(BUCKET, min_input_files=7)
    east.settle()
    assert describe(west) == describe(east)
    assert ids(west, "kept") == list(range(20))
    assert TableAdmin(west.server).policy(BUCKET) == TableAdmin(east.server).policy(BUCKET)

    with pytest.raises(ForbiddenError, match=f"site east .{east.url}"):
        catalog_of(west).create_namespace("new")
    replica = Rest(west.server, BUCKET)
    assert failure(replica.send("POST", table_path("kept"), set_property("x"))) == (403, "ForbiddenException")
    assert failure(replica.send("DELETE", table_path("kept"))) == (403, "ForbiddenException")
    assert "replica" in TableAdmin(west.server).compact(f"{BUCKET}/db.kept")["reason"]
    assert "replica" in show(west, "kept")["obstacle"] and not show(west, "kept")["fully_pinned"]
    await_equal(lambda: [key for key in keys_of(west.s3, BUCKET) if key.startswith(purged)], [])
    await_passes(east, "table-pins", 1)
    east.firn.json("site", "verify")
    west.firn.json("verify")


@pytest.mark.faults_only
def test_the_guard_and_maintenance_follow_the_writer(make_site):  # noqa: F811
    east, west = (make_site(name, environment=AUTOMATIC) for name in ("east", "west"))
    east.add(west)
    create_warehouse(east)
    create_table(east, "t", commits=2)
    dropped = create_table(east, "dropped").metadata_location
    east.firn.json("site", "switchover", "west")
    eventually(lambda: show(west, "t")["fully_pinned"])
    assert delete_status(west, data_file(west, "t")) == delete_status(west, show(west, "t")["metadata_location"]) == 403

    # East still has pins on the files that west now replaces, expires and leaves behind.
    admin, old_file = TableAdmin(west.server), data_file(west, "t")
    assert admin.compact(f"{BUCKET}/db.t")["outcome"] == "changed"
    catalog_of(west).load_table("db.t").maintenance.expire_snapshots().older_than(PAST.replace(year=2100)).commit()
    catalog_of(west).drop_table("db.dropped")
    admin.policy(BUCKET, expire="on", expire_older_than="0s")
    west.firn.json("site", "switchover", "east")
    eventually(lambda: show(east, "t")["fully_pinned"])
    assert delete_status(east, data_file(east, "t")) == 403
    assert (delete_status(east, old_file), delete_status(east, dropped)) == (204, 204)
    append(east, "t")
    eventually(lambda: show(east, "t")["snapshots"] == 1)
    east.settle()
    assert ids(west, "t") == list(range(30))
    for site in (east, west):
        site.firn.json("verify")
        assert job_problems(site) == []


def test_the_table_list_follows_the_site_s_role(pair):  # noqa: F811
    east, west = pair
    create_warehouse(east)
    create_table(east, "t")
    east.settle()
    admin = TableAdmin(west.server)
    assert "replica" in admin.compact(f"{BUCKET}/db.t")["reason"]
    assert "replica" in admin.tables(BUCKET)[0]["obstacle"]
    east.firn.json("site", "switchover", "west")
    eventually(lambda: show(west, "t")["fully_pinned"])
    assert admin.tables(BUCKET)[0]["obstacle"] is None
    assert "replica" in TableAdmin(east.server).tables(BUCKET)[0]["obstacle"]


def test_jobs_that_delete_table_files_wait_for_resume_after_a_promotion(make_site):  # noqa: F811
    east, west = make_site("east"), make_site("west", environment=AUTOMATIC)
    east.add(west)
    create_warehouse(east)
    create_table(east, "t", commits=3)
    purged = key_of(create_table(east, "purged").location())
    TableAdmin(east.server).policy(BUCKET, compaction="off", expire="on", expire_older_than="0s")
    east.settle()
    east.server.kill()
    west.firn.json("site", "promote", "--force")
    eventually(lambda: show(west, "t")["fully_pinned"])
    assert delete_status(west, data_file(west, "t")) == 403
    catalog_of(west).purge_table("db.purged")

    admin = TableAdmin(west.server)
    for job in ("expire", "orphans", "empty-trash"):
        assert "firn site resume" in admin.run(job, f"{BUCKET}/db.t")["reason"]
    assert "firn site resume" in west.firn.text("table", "show", f"{BUCKET}/db.t")
    await_passes(west, "table-pins")
    assert show(west, "t")["snapshots"] == 3
    assert sum(key.startswith(purged) for key in keys_of(west.s3, BUCKET)) == 5

    assert west.firn.json("site", "resume")["resumed"] == [BUCKET]
    eventually(lambda: show(west, "t")["snapshots"] == 1)
    await_equal(lambda: [key for key in keys_of(west.s3, BUCKET) if key.startswith(purged)], [])
    assert ids(west, "t") == list(range(30))
    assert job_problems(west) == []


@pytest.mark.faults_only
def test_another_catalog_is_maintained_only_by_a_writer_that_is_not_paused(pair):  # noqa: F811
    east, west = pair
    east.s3.create_bucket(Bucket=BUCKET)
    with contextlib.closing(CatalogProxy(SmallCatalog(east.server))) as proxy:
        add_other_catalog(west, proxy)
        east.settle()
        admin, commits = TableAdmin(west.server), len(proxy.commits())
        assert "replica" in admin.compact("other/db.t")["reason"]
        west.firn.json("site", "promote", "--force")
        assert "firn site resume" in admin.compact("other/db.t")["reason"]
        assert len(proxy.commits()) == commits
        proxy.backend.objects = type(proxy.backend.objects)(west.server)
        west.firn.json("site", "resume")
        assert admin.compact("other/db.t")["outcome"] == "changed"


def add_other_catalog(site, proxy):
    """The table other/db.t, with three snapshots."""
    table = proxy.backend.create("t", f"s3://{BUCKET}/t")
    for number in range(3):
        table.append([{"id": number, "region": "eu", "value": "v"}])
    site.firn.json("catalog", "add", "other", "--url", proxy.url)


@pytest.mark.faults_only
def test_a_detached_replica_does_not_commit_to_another_catalog_until_resumed(pair):  # noqa: F811
    east, west = pair
    east.s3.create_bucket(Bucket=BUCKET)
    with contextlib.closing(CatalogProxy(SmallCatalog(east.server))) as proxy:
        add_other_catalog(west, proxy)
        east.settle()
        east.firn.json("site", "remove", "west")
        eventually(lambda: west.firn.run("site", "remove", "west").returncode == 0)
        admin = TableAdmin(west.server)
        assert "firn site resume" in admin.compact("other/db.t")["reason"] and proxy.commits() == []
        assert west.firn.json("site", "resume", "--bucket", BUCKET)["resumed"] == [BUCKET]
        assert admin.compact("other/db.t")["outcome"] == "changed"


@pytest.mark.faults_only
def test_a_new_writer_empties_only_the_trash_of_tables_that_it_saw_dropped(make_site):  # noqa: F811
    east, west = make_site("east"), make_site("west", environment=AUTOMATIC)
    east.add(west)
    create_warehouse(east)
    east.settle()
    dropped = str(create_table(east, "t", commits=2).metadata.table_uuid)
    admin = TableAdmin(east.server)
    with contextlib.closing(CatalogProxy(SmallCatalog(east.server))) as proxy:
        add_other_catalog(east, proxy)
        for name in ("other/db.t", f"{BUCKET}/db.t"):
            assert admin.expire(name, older_than="0s")["outcome"] == "changed"
        foreign = admin.show("other/db.t")["uuid"]
    catalog_of(east).drop_table("db.t")
    admin.policy(BUCKET, trash_retention="0s")

    def trash(site, uuid):
        return [key for key in keys_of(site.s3, BUCKET) if "trash" in key and uuid in key]

    kept = trash(east, foreign)
    assert kept and trash(east, dropped)
    east.firn.json("site", "switchover", "west")
    await_equal(lambda: trash(west, dropped), [])
    await_passes(west, "table-sweep", 1)
    assert trash(west, foreign) == kept


def test_lifecycle_expires_only_at_the_writer_and_transitions_where_the_tier_exists(make_site, make_tier):  # noqa: F811
    east, west = make_site("east"), make_site("west", flags=SHORT_DAY)
    cold, other = make_tier(), make_tier(name="OTHER")
    for tier, site in ((cold, east), (cold, west), (other, east)):
        tier.add(site.server)
    east.s3.create_bucket(Bucket="data")
    for key in ("cold/scanned", "old/scanned", "other/scanned"):
        east.s3.put_object(Bucket="data", Key=key, Body=b"x" * 200_000)
    # A day passes in a second only at west.
    put_rules(east.s3, "data", rule("expire", "old/", Expiration={"Days": 1}),
              transition_rule("COLD", "cold/", 1), transition_rule("OTHER", "other/", 1))
    east.add(west)
    east.settle()
    for key in ("old/logged", "other/logged", "cold/logged"):
        east.s3.put_object(Bucket="data", Key=key, Body=b"x" * 200_000)
    await_tiered(west.server, "data", 2)
    await_passes(west, "lifecycle-expiry", 5)
    assert keys_of(west.s3, "data") == keys_of(east.s3, "data") and count_tiered(east.server, "data") == 0
    assert west.server.metrics()["firn_lifecycle_failures_total"] == 0

    east.firn.json("site", "switchover", "west")
    await_equal(lambda: keys_of(east.s3, "data"), ["cold/logged", "cold/scanned", "other/logged", "other/scanned"])
    assert job_problems(west) == []
    west.firn.json("verify")


def test_lifecycle_check_warns_of_a_tier_that_this_site_lacks(pair, make_tier):  # noqa: F811
    east, west = pair
    cold = make_tier().add(east.server)
    east.s3.create_bucket(Bucket="data")
    east.s3.put_object(Bucket="data", Key="cold/a", Body=b"x" * 200_000)
    put_rules(east.s3, "data", transition_rule("COLD", "cold/", 30), rule("expire", "cold/", Expiration={"Days": 90}))
    east.settle(bucket="data")

    def check(site):
        result = site.firn.json("lifecycle", "check", "data")
        return [each["action"] for row in result["rules"] for each in row["actions"]], result["warnings"]

    assert check(east) == (["transition", "expire_current"], [])
    actions, [warning] = check(west)
    assert actions == ["expire_current"] and "firn tier add COLD" in warning
    assert "WARNING: This site has no tier COLD" in west.firn.text("lifecycle", "check", "data")
    cold.add(west.server)
    assert check(west) == check(east)


@pytest.mark.faults_only
def test_a_new_writer_pins_its_tables_before_it_expires_objects(make_site):  # noqa: F811
    east, west = make_site("east"), make_site("west", flags=SHORT_DAY)
    east.add(west)
    create_warehouse(east)
    table = catalog_of(east).create_table("db.t", rows(1).schema, properties={"write.data.path": f"s3://{BUCKET}/raw"})
    table.append(rows(10))
    east.s3.put_object(Bucket=BUCKET, Key="raw/loose", Body=b"x")
    # Without its manifest list the table cannot be pinned.
    manifest_list = {"Bucket": BUCKET, "Key": key_of(table.current_snapshot().manifest_list)}
    saved = east.s3.get_object(**manifest_list)["Body"].read()
    east.firn.json("table", "guard", f"{BUCKET}/db.t", "off")
    east.s3.delete_object(**manifest_list)
    east.settle()
    put_rules(east.s3, BUCKET, rule("expire", "raw/", Expiration={"Days": 1}))
    east.settle()
    eventually(lambda: west.server.metrics().get("firn_lifecycle_due_keys_total", 0) >= 2)
    east.server.kill()
    west.firn.json("site", "promote", "--force")
    assert reasons(west.server) == ["promotion"]
    resume(west.server)
    await_passes(west, "lifecycle-expiry", 40)
    assert sum(key.startswith("raw/") for key in keys_of(west.s3, BUCKET)) == 2
    west.s3.put_object(**manifest_list, Body=saved)
    eventually(lambda: "raw/loose" not in keys_of(west.s3, BUCKET))
    assert show(west, "t")["fully_pinned"] and ids(west, "t") == list(range(10))


def test_lifecycle_waits_for_resume_after_a_promotion(make_site):  # noqa: F811
    east, west = make_site("east"), make_site("west", flags=SHORT_DAY)
    east.add(west)
    east.s3.create_bucket(Bucket="data")
    east.s3.put_object(Bucket="data", Key="key", Body=b"x")
    put_rules(east.s3, "data", rule("expire", Expiration={"Days": 1}))
    east.settle()
    east.server.kill()
    west.firn.json("site", "promote", "--force")
    await_passes(west, "lifecycle-expiry", 40)
    assert keys_of(west.s3, "data") == ["key"] and reasons(west.server) == ["promotion"]
    west.firn.json("site", "resume")
    await_equal(lambda: keys_of(west.s3, "data"), [])


def test_only_the_writer_sends_events(pair, make_webhook):  # noqa: F811
    east, west = pair
    east.s3.create_bucket(Bucket="data")
    east.settle()
    hooks = {site: make_webhook() for site in pair}
    for site, hook in hooks.items():
        arn = events.add_target(site.server, "hook", "--url", hook.url)["arn"]
        events.configure(site.s3, "data", events.rule(arn))
    east.s3.put_object(Bucket="data", Key="from-east", Body=b"1")
    east.firn.json("site", "switchover", "west")
    west.s3.put_object(Bucket="data", Key="from-west", Body=b"2")
    west.settle()
    for site, hook in hooks.items():
        events.await_delivery(site.server, "hook")
        assert list(hook.events()) == [("data", f"from-{site.name}")]

    # A resync replaces west's bucket. Its notification configuration stays.
    lose_writer(west, east, lambda: west.s3.put_object(Bucket="data", Key="unreplicated", Body=b"3"))
    east.firn.json("site", "promote", "--force")
    east.s3.put_object(Bucket="data", Key="promoted", Body=b"4")
    west.server.start()
    east.firn.json("site", "switchover", "west")
    events.await_delivery(west.server, "hook")
    west.s3.put_object(Bucket="data", Key="resynced", Body=b"5")
    eventually(lambda: ("data", "resynced") in hooks[west].events() and ("data", "promoted") in hooks[east].events())
    assert ("data", "promoted") not in hooks[west].events()
    west.firn.json("verify")
