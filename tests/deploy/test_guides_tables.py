"""Follows the guides for tables, space and access. engines/test_guides.py runs the sections that need an engine."""

import json
import re

import pytest

from harness import proxies
from harness.encryption import set_default
from harness.fast_clock import FastClock
from harness.firn import Firn
from harness.guide import Guide, shows
from harness.manual import DOCS
from harness.own_network import own_network  # noqa: F401
from harness.production import NEIGHBOUR_BUCKET
from harness.table_admin import wait_for
from harness.timed_table import AT, DAY, TimedTable, now

CONNECT_WITH_ENGINES = ["Configure the engine", "Check that it worked"]
STREAM_WITH_ENGINES = ["With Flink"]
REPORT = b"region,cents\neast,165\n"
PRELUDE = """
import random
from os import environ
import pyarrow
from pyiceberg.catalog import load_catalog

key, secret = environ["AWS_ACCESS_KEY_ID"], environ["AWS_SECRET_ACCESS_KEY"]
catalog = load_catalog("firn", uri=environ["FIRN_ENDPOINT"] + "/_iceberg", warehouse="lake",
                       credential=f"{key}:{secret}", **{"s3.access-key-id": key, "s3.secret-access-key": secret})

def write(name, commits, rows=100, **properties):
    catalog.create_namespace_if_not_exists(name.partition(".")[0])
    schema = pyarrow.schema([("id", pyarrow.int64()), ("customer_id", pyarrow.int64())])
    table, rng = catalog.create_table(name, schema=schema, properties=properties), random.Random(1)
    for _ in range(commits):
        table.append(pyarrow.table({"id": [rng.getrandbits(62) for _ in range(rows)],
                                    "customer_id": [n % 1000 for n in range(rows)]}, schema))
    return table
"""


def python(guide, code):
    """Runs PyIceberg in a process of its own, because a thread pool would stay in this test's network."""
    return guide.shell(f"python - <<'END'\n{PRELUDE}\n{code}\nEND")


def count_rows(guide, table):
    return int(python(guide, f"print(catalog.load_table('{table}').scan().to_arrow().num_rows)"))


def printed_keys(printed):
    """The access key and the secret key of the first `firn user add`."""
    return [re.search(rf"(?i){kind} key:? +(\S{{20,}})", printed)[1] for kind in ("access", "secret")]


def prepare_site(site):
    """The guides show every bucket, so the neighbour's must go. They also set the warehouse's policy themselves."""
    for version in site.s3.list_object_versions(Bucket=NEIGHBOUR_BUCKET)["Versions"]:
        site.s3.delete_object(Bucket=NEIGHBOUR_BUCKET, Key=version["Key"], VersionId=version["VersionId"])
    site.s3.delete_bucket(Bucket=NEIGHBOUR_BUCKET)
    site.s3.put_bucket_versioning(Bucket="lake", VersioningConfiguration={"Status": "Enabled"})
    set_default(site.s3, "lake")
    return site.administrator


@pytest.fixture(scope="module")
def is_production(pytestconfig):
    """The wider scope installs HAProxy before the test leaves the network."""
    return pytestconfig.getoption("--production") and bool(proxies.install("haproxy"))


@pytest.fixture
def start_server(request, is_production, own_network, make_server):  # noqa: F811
    """Starts a server with the bucket `lake`, and with the automatic maintenance that other tests turn off.

    With --production, the server with the default name is a site."""

    def start(name="data", **environment):
        environment = {"FIRN_TABLE_MAINTENANCE": "", "FIRN_DEFAULT_BUCKETS": "lake"} | environment
        if is_production and name == "data":
            return prepare_site(request.getfixturevalue("make_production_site")(environment=environment))
        return make_server(name, environment=environment).start()

    return start


def test_the_tutorial_also_works_on_a_running_server(start_server, tmp_path):
    """test_tutorial.py runs the whole page, with the trial server that it starts."""
    set_up = ["Tutorial", "1. Start the server", "2. Set up the clients"]
    server = start_server()
    server.client().delete_bucket(Bucket="lake")  # The reader creates it.
    with Guide(DOCS / "tutorial.md", tmp_path, server, elsewhere=set_up) as guide:
        for heading in dict.fromkeys(step.heading for step in guide.pending):
            guide.run(heading)


def test_connect_an_engine(start_server, tmp_path):
    with Guide("connect-an-engine", tmp_path, start_server(), elsewhere=CONNECT_WITH_ENGINES) as guide:
        key, secret = printed_keys(guide.run("Create a key"))
        guide.replacements["KEY:SECRET"] = f"{key}:{secret}"
        guide.run("Try the key")
        explain = "firn policy explain s3:PutObject lake/db/file --user etl"
        assert guide.shell(explain).startswith("Denied")
        guide.run("Engines that use the key for S3")
        assert guide.shell(explain).startswith("Allowed")
        guide.run("If the engine fails")
        guide.run("Before production")


def test_stream_into_a_table(start_server, tmp_path):
    server = start_server()
    with Guide("stream-into-a-table", tmp_path, server, elsewhere=STREAM_WITH_ENGINES) as guide:
        guide.run("Bound the history")
        guide.run("Start the stream")
        guide.run("Check that it worked", any_counts=True)
        assert Firn(server).json("table", "show", "lake/db.events")["files"]["data_files"] < 100
        assert count_rows(guide, "db.events") == 10_000
        guide.run("Give slow readers more time")
        guide.run("Run a batch job beside the stream", count=1)
        assert "nightly" in guide.shell("firn table show lake/db.events")
        guide.run("Run a batch job beside the stream")
        assert "nightly" not in guide.shell("firn table show lake/db.events")


def test_make_a_table_fast(start_server, tmp_path):
    # On a busy machine, automatic compaction would otherwise start while the table is being written.
    with Guide("make-a-table-fast", tmp_path, start_server(FIRN_TABLE_DELAY="5m")) as guide:
        python(guide, "write('db.events', 20, 5000, **{'write.target-file-size-bytes': str(256 << 10)})")
        guide.run("Measure first")
        guide.run("Merge small files and apply deletes")
        guide.run("Sort by the columns that you filter on")
        guide.run("Check that it worked")
        guide.run("Let Firn choose the columns")


def test_free_space(start_server, tmp_path):
    clock = FastClock(tmp_path)
    server = start_server(FIRN_DEFAULT_BUCKETS="lake,logs", FIRN_LIFECYCLE_DAY="1h", FIRN_TABLE_DELAY="1s",
                          **clock.environment)
    cold = start_server("cold", FIRN_DEFAULT_BUCKETS="archive", **clock.environment)
    with clock.signing(), Guide("free-space", tmp_path, server, environment=clock.environment) as guide:
        guide.replacements |= {"https://cold.example.com": cold.endpoint, "COLD_KEY": cold.access_key,
                               "COLD_SECRET": cold.secret_key}
        s3 = server.client()
        s3.put_bucket_versioning(Bucket="logs", VersioningConfiguration={"Status": "Enabled"})
        for _ in range(3):
            s3.put_object(Bucket="logs", Key="app.log", Body=bytes(1 << 20))
        upload = s3.create_multipart_upload(Bucket="logs", Key="dump")["UploadId"]
        s3.upload_part(Bucket="logs", Key="dump", UploadId=upload, PartNumber=1, Body=bytes(5 << 20))
        s3.put_object(Bucket="lake", Key="q1.csv", Body=REPORT)
        python(guide, "write('db.events', 8, 20_000); write('scratch.import', 1)")
        guide.shell("firn table compact lake/db.events")
        clock.advance(2 * 3600)

        guide.run("Find the space", seconds=60)
        guide.run("Expire old snapshots")
        if s3.get_bucket_versioning(Bucket="lake").get("Status"):
            guide.shell(re.search("In a versioned bucket, first run `(.+?)`", guide.text)[1])
        guide.run("Empty the trash")
        guide.run("Check that it worked")
        space = json.loads(guide.shell("firn table show lake/db.events --json"))["space"]
        assert (space["history_bytes"], space["trash_bytes"]) == (0, 0)

        visits = TimedTable(server, "lake", "visits").create_timed((AT, "identity"), kind="date")
        visits.rename(AT, "visit_date")
        visits.new_snapshot = lambda *given, made=visits.new_snapshot: made(*given) | {"timestamp-ms": clock.now_ms()}
        visits.append([{"id": key, "visit_date": (now() - key % 3 * 500 * DAY).date()} for key in range(3000)])
        guide.run("Remove old rows", count=1, fails=True)
        guide.run("Remove old rows")
        # Polling the catalog would look like a writer that has loaded the table, for which the job waits.
        wait_for(lambda: "Removed 2000 rows" in guide.shell("firn table history lake/db.visits"), 120)
        assert len(visits.ids()) == 1000

        guide.shell("firn table drop lake/scratch.import --purge --force")
        wait_for(lambda: s3.list_objects_v2(Bucket="lake", Prefix="scratch/")["KeyCount"] == 0)
        guide.run("Delete dropped tables")
        assert s3.list_objects_v2(Bucket="lake", Prefix=".firn-trash/")["KeyCount"] == 0

        guide.run("Remove old versions and abandoned uploads", seconds=60)
        clock.advance(13 * 3600)  # q1.csv is now 15 lifecycle days old, and the history of db.visits only 13.
        # A cluster's time follows the jump within 10 s. Until then it rejects expiries and transitions as not due, and
        # each rejected transition leaves its upload in the tier for deletion. So the expiries must come first.
        wait_for(lambda: len(s3.list_object_versions(Bucket="logs")["Versions"]) == 1)
        wait_for(lambda: "Uploads" not in s3.list_multipart_uploads(Bucket="logs"))
        guide.run("Move cold data to another store", seconds=60)
        wait_for(lambda: s3.head_object(Bucket="lake", Key="q1.csv").get("StorageClass") == "COLD")
        cold.kill()
        assert count_rows(guide, "db.events") == 160_000


def test_undo_a_mistake(start_server, tmp_path):
    server = start_server(FIRN_DEFAULT_BUCKETS="lake,reports")
    s3 = server.client()
    with Guide("undo-a-mistake", tmp_path, server) as guide:
        python(guide, "write('db.events', 3).delete()")
        guide.replacements["5287013460925714483"] = guide.run("Roll back a table", count=1).splitlines()[2].split()[0]
        guide.run("Roll back a table", count=1, fails=True)
        guide.run("Roll back a table")

        snapshots = guide.shell("firn table snapshots lake/db.events")
        guide.shell("firn table expire lake/db.events --older-than 0s")
        guide.run("Bring back expired snapshots")
        assert guide.shell("firn table snapshots lake/db.events") == snapshots

        guide.shell("firn table drop lake/db.events --purge --force")
        wait_for(lambda: ".parquet" not in str(s3.list_objects_v2(Bucket="lake", Prefix="db/")))
        guide.run("Bring back a dropped table", count=2)
        python(guide, "catalog.drop_table('db.events'); write('db.events', 0)")
        guide.run("Bring back a dropped table")
        assert count_rows(guide, "db.events_old") == 300

        guide.run("Bring back an object")
        report = {"Bucket": "reports", "Key": "q1.csv"}
        guide.replacements["00000000000000027ec7b4d17bdb6036"] = s3.put_object(**report, Body=REPORT)["VersionId"]
        guide.replacements["0000000000000003bca9c7bdee1ff661"] = s3.delete_object(**report)["VersionId"]
        guide.run("After a delete")
        s3.put_object(**report, Body=b"")
        guide.run("After an overwrite")


def test_give_a_team_access(start_server, tmp_path):
    server = start_server()
    with Guide("give-a-team-access", tmp_path, server) as guide:
        python(guide, "write('db.of_another_team', 0)")
        guide.run("Create the warehouse")
        key, secret = printed_keys(guide.run("Add the people"))
        guide.replacements |= {"LEAD_KEY": key, "LEAD_SECRET": secret}
        guide.run("Work as the team's administrator")
        assert "of_another_team" not in guide.run("Check that it worked", count=1)
        guide.run("Check that it worked", count=1, fails=True)
        guide.run("Check that it worked")

        guide.shell(f"export AWS_ACCESS_KEY_ID={server.access_key} AWS_SECRET_ACCESS_KEY={server.secret_key}")
        guide.run("See what each team uses")
        guide.run("Take access away", count=1)
        assert re.findall(r"sales-lead +(\w+)", guide.shell("firn table access sales/db.orders")) == ["read"]
        guide.run("Take access away")
        assert not re.search("sales-lead|analyst", guide.shell("firn table access sales/db.orders"))


@pytest.mark.parametrize("section", [
    "```sh\nfalse\ntrue\n```\n",
    "```python\nprint('2 files')\n```\n```text\n1 files\n```\n",
    "```sql\nSELECT 1\n```\n",
    "```sh\ntrue\n```\n## Forgotten\n```sh\ntrue\n```\n",
], ids=["command", "output", "language", "never run"])
def test_a_wrong_guide_fails(tmp_path, section):
    (tmp_path / "page.md").write_text(f"## Steps\n{section}")
    with pytest.raises(AssertionError), Guide(tmp_path / "page.md", tmp_path) as guide:
        guide.run("Steps")


def test_only_figures_and_ids_may_differ_from_the_shown_output():
    shown = "3 files,  1.5 MiB\n…\nsnapshot 5287013460925714483"
    assert shows(shown, "3 files, 900 B\nmore\nsnapshot 912345678901234567\n")
    assert shows(shown, "4 files, 900 B snapshot 912345678901234567", any_counts=True)
    assert not shows(shown, "4 files, 900 B snapshot 912345678901234567")
    assert not shows(shown, "3 files, 900 B snapshot missing")
    assert not shows(shown, "3 files, 900 B snapshot 912345678901234567 failed")
