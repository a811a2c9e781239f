"""A compaction under a clock that is ahead must not hide later snapshots from time travel and from expiry."""

import email.utils
import time

import pytest

from harness.catalog import Rest, table_path
from harness.catalog_proxy import CatalogProxy, Connection
from harness.clocks import CPU_FOR_AN_OFFSET, restart_with_offset
from harness.compaction import ids, new_table, rows, small_files
from harness.firn import Firn
from harness.small_catalog import SmallCatalog
from harness.table_admin import TableAdmin

AHEAD_SECONDS = 120


def times_of(metadata):
    items = metadata["snapshots"] + metadata["snapshot-log"] + metadata["metadata-log"]
    return [metadata["last-updated-ms"], *(each["timestamp-ms"] for each in items)]


@pytest.fixture
def ahead(make_server, tmp_path):
    """A server whose clock is ahead, and a table that it has compacted."""
    server = make_server(flags=CPU_FOR_AN_OFFSET).start()
    table = new_table(server)
    table.commit(small_files(table, 3))
    restart_with_offset(server, tmp_path / "clock", AHEAD_SECONDS)
    assert TableAdmin(server).compact(table.full_name)["outcome"] == "changed"
    table.connect(server)
    assert table.refresh().snapshot()["timestamp-ms"] > (time.time() + 60) * 1000
    return server, table


def test_a_writer_with_the_right_clock_is_not_hidden(ahead):
    _, table = ahead
    table.append(rows([30]))
    log = [entry["timestamp-ms"] for entry in table.metadata["snapshot-log"]]
    assert log[0] < log[1] < log[2] == table.snapshot()["timestamp-ms"] <= time.time() * 1000


def test_the_first_load_under_the_right_clock_corrects_the_table(ahead, tmp_path):
    server, table = ahead
    cached = {"If-None-Match": Rest(server, table.warehouse).send("GET", table_path("t")).headers["etag"]}
    restart_with_offset(server, tmp_path / "clock", 0)
    rest = Rest(server, table.warehouse)
    first = rest.send("GET", table_path("t"), headers=cached)
    assert first.status_code == 200
    assert rest.send("GET", table_path("t"), headers={"If-None-Match": first.headers["etag"]}).status_code == 304
    table.connect(server)
    assert max(times_of(table.refresh().metadata)) <= time.time() * 1000
    table.append(rows([30]))
    TableAdmin(server).expire(table.full_name, older_than="0s")
    assert len(table.refresh().metadata["snapshots"]) == 1
    assert ids(table) == list(range(31))


@pytest.mark.parametrize(("catalog_behind", "writer_behind"), [(3600, 3700), (3600, 0)])
def test_another_catalog_or_its_writer_dates_a_compaction(make_server, monkeypatch, catalog_behind, writer_behind):
    server, now = make_server().start(), time.time
    server.client().create_bucket(Bucket="lake")
    monkeypatch.setattr(Connection, "date_time_string",
                        lambda _: email.utils.formatdate(now() - catalog_behind, usegmt=True))
    proxy = CatalogProxy(SmallCatalog(server))
    try:
        Firn(server).text("catalog", "add", "other", "--url", proxy.url)
        table = proxy.backend.create("t", "s3://lake/t")
        made = table.new_snapshot
        table.new_snapshot = lambda *given: made(*given) | {"timestamp-ms": int((now() - writer_behind) * 1000)}
        table.commit(small_files(table, 3))
        expected = max(table.snapshot()["timestamp-ms"], (now() - catalog_behind - 1) * 1000)
        assert TableAdmin(server).compact("other/db.t")["outcome"] == "changed"
    finally:
        proxy.close()
    assert expected <= table.refresh().snapshot()["timestamp-ms"] < expected + 600_000
