"""`firn table`, on a server that runs no automatic job."""

import json

import pytest

from harness.catalog import table_path
from harness.firn import Firn
from harness.table_admin import AdminError, TableAdmin, TableCli
from harness.table_jobs import rows_of, small_files
from harness.table_writer import TableWriter


@pytest.fixture
def admin(server):
    return TableAdmin(server)


@pytest.fixture
def table(server, warehouse):
    return small_files(server, warehouse, files=3)


def rejection(call, *arguments, **options):
    with pytest.raises(AdminError) as raised:
        call(*arguments, **options)
    return raised.value.status, raised.value.body


def setting(policy, name):
    return policy["policy"][name]["value"], policy["policy"][name]["source"]


def test_the_program_compacts_expires_restores_and_empties(server, table):
    cli, firn, name, rows = TableCli(server), Firn(server), table.full_name, table.rows()
    planned = cli.compact(name, dry_run=True)
    assert [planned[field] for field in ("table", "job", "dry_run", "outcome")] == [name, "compact", True, "changed"]
    assert len(table.files()) == 3 and cli.history(name)["history"] == []

    assert firn.text("table", "compact", name).startswith(f"{name}: Compacted 3 files into 1.")
    assert len(table.files()) == 1
    assert cli.expire(name, older_than="7d")["outcome"] == "unchanged"
    trashed = cli.expire(name, older_than="0s", retain_last=1)["counts"]["files_trashed"]
    assert firn.json("table", "trash", name)["files"] == trashed >= 3
    assert f"{trashed} files" in firn.text("table", "trash", name)

    assert cli.restore_trash(name)["counts"]["files_restored"] == trashed
    assert cli.orphans(name)["outcome"] == "unchanged"
    orphans = cli.orphans(name, older_than="0s")["counts"]["files_trashed"]
    assert orphans >= trashed
    assert cli.empty_trash(name, older_than="1h")["outcome"] == "unchanged"
    assert cli.empty_trash(name)["counts"]["files_deleted"] == orphans
    assert table.rows() == rows

    history = [(run["job"], run["manual"]) for run in cli.history(name)["history"] if run["outcome"] == "changed"]
    assert history == [(job, True) for job in ("empty-trash", "orphans", "restore-trash", "expire", "compact")]
    assert "Compacted 3 files into 1." in firn.text("table", "history", name)


def test_a_failed_job_exits_with_1_and_gives_its_reason(server, s3, admin, table):
    name = table.full_name
    admin.call("POST", "tables/guard", table=name, state="off")
    done = Firn(server).run("table", "orphans", name, "--older-than", "1m")
    assert done.returncode == 1 and done.stdout.startswith(f"{name}: orphans failed: "), done
    assert admin.history(name)["history"][0]["outcome"] == "failed"
    assert admin.show(name)["jobs"]["orphans"]["due_unix_ms"] is None


def test_bad_requests_are_rejected_before_any_job_runs(server, admin, table, warehouse):
    name = table.full_name
    for job, options in [
        ("expire", {"older_than": "7"}),
        ("expire", {"older_than": "-1d"}),
        ("expire", {"older_than": "99999999999999d"}),
        ("expire", {"retain_last": 0}),
        ("expire", {"dryrun": True}),
        ("compact", {"method": "zip"}),
        ("compact", {"older_than": "1d"}),
        ("compact", {"dry_run": "perhaps"}),
    ]:
        assert rejection(admin.start, job, name, **options)[0] == 400, options
    names = {"": 400, warehouse: 400, f"{warehouse}/t": 400, f"{warehouse}/db.no": 404, "no/db.t": 404}
    for missing, status in names.items():
        assert rejection(admin.compact, missing)[0] == rejection(admin.show, missing)[0] == status
    for request in ("x", "0" * 33, "f" * 33, "z" * 33):
        assert rejection(admin.poll, request)[0] == 404
    assert rejection(admin.call, "GET", "tables", after="b12")[0] == 400
    assert server.wire().post("/firn/admin/v1/tables/compact", query=[("table", name)], sign=False).status == 403
    assert admin.history(name)["history"] == []

    firn = Firn(server)
    assert "There is no table" in firn.refused("table", "compact", f"{warehouse}/db.no")
    assert "exclude each other" in firn.refused("table", "trash", name, "--restore", "--empty", code=2)
    assert "needs --empty" in firn.refused("table", "trash", name, "--older-than", "1d", code=2)


def test_a_table_overrides_its_warehouse_and_each_setting_can_be_reset(server, admin, table, warehouse):
    name = table.full_name
    assert setting(admin.policy(name), "compaction") == ("on", "default")
    assert setting(admin.policy(name), "expire") == ("off", "default")
    assert setting(admin.policy(name), "target_file_size") == ("256MiB", "default")
    assert setting(admin.policy(name), "trash_retention") == ("7d", "default")

    admin.policy(warehouse, expire_older_than="2 weeks", target_file_size="64MiB")
    assert setting(admin.policy(name), "expire") == ("on", "warehouse")
    own = Firn(server).json("table", "policy", name, "--expire", "off", "--target-file-size", "1GiB")
    assert setting(own, "expire") == ("off", "table")
    assert setting(own, "expire_older_than") == ("14d", "warehouse")
    assert setting(own, "target_file_size") == ("1GiB", "table")
    assert setting(admin.policy(name, target_file_size="default"), "target_file_size") == ("64MiB", "warehouse")

    before = admin.policy(name)
    for bad in [
        {"compaction": "sometimes"},
        {"min_input_files": 1},
        {"target_file_size": "1"},
        {"quiet_period": "30"},
        {"orphans_older_than": "1h"},
        {"expire_retain_last": -1},
        {"colour": "blue"},
    ]:
        for target in (name, warehouse):
            status, body = rejection(admin.policy, target, trash_retention="1d", **bad)
            assert status == 400 and next(iter(bad)) in body
    assert admin.policy(name) == before
    lines = [line.split() for line in Firn(server).text("table", "policy", name).splitlines()]
    assert ["expire-older-than", "14d", "warehouse"] in lines


def test_the_policy_shows_the_values_that_apply(admin, table, warehouse):
    def shown():
        policy = admin.policy(table.full_name)
        assert policy["policy"] == admin.show(table.full_name)["policy"]
        return [setting(policy, name) for name in ("target_file_size", "expire_older_than", "expire_retain_last")]

    assert shown() == [("256MiB", "default"), ("5d", "default"), ("1", "default")]
    properties = {
        "write.target-file-size-bytes": str(8 << 20),
        "history.expire.max-snapshot-age-ms": str(30 * 86_400_000),
        "history.expire.min-snapshots-to-keep": "2",
    }
    table.update({"action": "set-properties", "updates": properties})
    assert shown() == [("8MiB", "table property"), ("30d", "table property"), ("2", "table property")]
    admin.policy(warehouse, target_file_size="64MiB", expire_older_than="7d", expire_retain_last=5)
    assert shown() == [("8MiB", "table property"), ("30d", "table property"), ("5", "warehouse")]


def test_a_command_uses_the_policy_for_options_that_it_lacks(admin, table):
    table.append(rows_of(10))
    table.append(rows_of(11))
    admin.policy(table.full_name, expire_older_than="0s", expire_retain_last=2)
    assert admin.expire(table.full_name, retain_last=3)["outcome"] == "unchanged"
    assert admin.expire(table.full_name)["counts"]["snapshots_removed"] == 1


def test_show_gives_the_files_and_why_nothing_ran(server, admin, table):
    shown = admin.show(table.full_name)
    assert (shown["files"]["data_files"], shown["files"]["due"], shown["snapshots"]) == (3, False, 1)
    assert shown["files"]["data_bytes"] == sum(file.fields["file_size_in_bytes"] for file in table.files())
    assert (shown["guard"], shown["trash"]["files"], shown["running"], shown["obstacle"]) == (True, 0, None, None)
    assert "table-maintenance" in shown["jobs"]["compact"]["status"]
    assert shown["jobs"]["expire"]["status"] == "Off in the policy."
    admin.policy(table.full_name, min_input_files=3, writer_pause="0s")
    assert admin.show(table.full_name)["files"]["due"]
    text = Firn(server).text("table", "show", table.full_name)
    assert "Data files    3 (3 small)" in text and "Off in the policy." in text


def test_listed_names_can_be_used_and_policy_and_history_follow_a_rename(server, admin, rest, table, warehouse):
    admin.policy(table.full_name, compaction="off")
    admin.compact(table.full_name)
    rest.create_namespace("a.b", "c")
    target = {"namespace": ["a.b", "c"], "name": "x\\y/z"}
    rest.ok("POST", "tables/rename", {"source": {"namespace": ["db"], "name": "t"}, "destination": target})
    TableWriter(server, warehouse).create()

    renamed = f"{warehouse}/a\\.b.c.x\\\\y/z"
    listed = Firn(server).json("table", "list", warehouse)["tables"]
    assert [(row["table"], row["last"] and row["last"]["job"]) for row in listed] == [
        (renamed, "compact"),
        (table.full_name, None),
    ]
    assert renamed in Firn(server).text("table", "list")
    assert setting(admin.policy(renamed), "compaction") == ("off", "table")
    assert len(admin.history(renamed)["history"]) == 1
    assert setting(admin.policy(table.full_name), "compaction") == ("on", "default")
    assert admin.history(table.full_name)["history"] == []


def test_idle_runs_do_not_displace_real_work_from_the_history(admin, table):
    for _ in range(6):
        admin.compact(table.full_name)
    outcomes = [run["outcome"] for run in admin.history(table.full_name)["history"]]
    assert outcomes == ["unchanged"] * 3 + ["changed"]


@pytest.mark.parametrize("marker", ["_delta_log/0.json", ".hoodie/hoodie.properties"])
def test_no_job_runs_beside_a_delta_or_hudi_table(admin, table, marker):
    table.objects.put(f"{table.metadata['location']}/{marker}", b"{}")
    for job, options in [("compact", {}), ("orphans", {"older_than": "0s"}), ("expire", {"older_than": "0s"})]:
        result = admin.run(job, table.full_name, **options)
        assert result["outcome"] == "unchanged" and "Delta or Hudi" in result["reason"]
    assert "Delta or Hudi" in admin.show(table.full_name)["jobs"]["compact"]["status"]
    assert len(table.files()) == 3


def test_no_job_runs_on_a_table_that_is_not_fully_pinned(s3, admin, rest, table, warehouse):
    location = json.loads(table.send("GET")[1])["metadata-location"]
    rest.ok("DELETE", table_path("t"))
    s3.delete_object(Bucket=warehouse, Key=table.snapshot()["manifest-list"].split("/", 3)[3])
    rest.ok("POST", "namespaces/db/register", {"name": "t", "metadata-location": location})
    result = admin.orphans(table.full_name, older_than="0s")
    assert result["outcome"] == "unchanged" and "not fully pinned" in result["reason"]
    shown = admin.show(table.full_name)
    assert (shown["fully_pinned"], shown["obstacle"]) == (False, result["reason"])
