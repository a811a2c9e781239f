"""Spark and Trino at `west`, which forwards to the writer `east`, 50 ms away."""

import concurrent.futures
import dataclasses
import io
import ssl

import pyarrow.parquet
import pytest

from engines.rest_catalog import firn_catalog
from engines.test_spark import APPENDED, Spark, jars  # noqa: F401
from harness.catalog import Rest
from harness.forwarding import ForwardingSites
from harness.server import FirnServer
from harness.site_tables import BUCKET, catalog_of, create_warehouse
from harness.site_writers import listing, read
from harness.sites import eventually
from harness.table_reader import TableReader
from harness.tables import amount_sum, rows
from harness.tier_proxy import TierProxy

pytestmark = pytest.mark.engines

# S3A treats 503 as throttling, and would repeat each request many times.
FEW_RETRIES = {"attempts.maximum": 1, "retry.limit": 1, "retry.throttle.limit": 1}
# The job in spark_jobs.py and its folder, by committer.
JOBS = {"magic": ("many-files-parquet", "warehouse/t/"), "rename": ("parquet-rename", "rename/")}


@pytest.fixture
def sites(request, tmp_path, private_ca):
    # With one I/O thread, a request reuses the connection of the request before it.
    with ForwardingSites(tmp_path, private_ca, rtt_ms=50, flags=["--io-threads", "1"]) as sites:
        request.node.servers = sites.servers
        create_warehouse(sites.start().east)
        yield sites


class Gate(TierProxy):
    """Passes Spark's requests to west, and cuts the link at the first one that `cuts_at` selects."""

    def __init__(self, sites, folder):
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(*sites.authority.issue("gate"))
        super().__init__(sites.west.server)
        self.sites, self.script = sites, self.pass_on
        self.front = FirnServer(folder / "gate", scheme="https", ca_file=sites.authority.file)
        self.front.port = self.server_port
        self.cuts_at, self.is_cut = lambda _: False, False
        self.has_arrived = None  # If set, the request reaches the writer, and the cut comes once this returns true.
        self.is_brief = False  # Whether the link returns before Spark receives the error.
        self.responses = []  # To the requests without a link.

    def get_request(self):
        connection, address = super().get_request()
        return self.tls.wrap_socket(connection, server_side=True, do_handshake_on_connect=False), address

    def pass_on(self, request):
        def send():
            return self.wire.send(request.method, request.target, request.headers, request.body)

        if self.is_cut:
            response = send()
        elif self.cuts_at(request):
            self.cuts_at = lambda _: False
            response = self.send_and_cut(send)
        else:
            return send()
        self.responses.append((request.method, response))
        return response

    def send_and_cut(self, send):
        if not self.has_arrived:
            self.cut()
            return send()
        self.sites.east.link.change(up_back=False)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            sent = pool.submit(send)
            eventually(self.has_arrived)
            self.cut()
        if self.is_brief:
            self.restore()
        return sent.result()

    def cut(self):
        self.sites.cut_links()
        self.is_cut = True

    def restore(self):
        self.is_cut = False
        self.sites.restore_links()

    def assert_clear_errors(self):
        assert self.responses
        for method, response in self.responses:
            assert response.status == 503, str(response)
            assert method == "HEAD" or b"is unreachable" in response.body, str(response)
        print(f"{len(self.responses)} requests received 503")


@pytest.fixture
def gate(sites, tmp_path):
    with Gate(sites, tmp_path) as gate:
        yield gate


def stop_forwarding(sites):
    """West then shows its own copy."""
    sites.east.settle()
    sites.west.firn.text("site", "set", "west", "--forward", "off")


@pytest.mark.parametrize("lost", ["request", "response", "response-in-a-brief-cut"])
def test_an_iceberg_commit_without_the_link_is_complete_or_absent(spark_sql, sites, gate, lost):
    catalog = dataclasses.replace(firn_catalog(gate.front, BUCKET), name=f"cut_{lost.replace('-', '_')}")
    spark_sql.attach(catalog)
    table = f"{catalog.name}.db.t"
    spark_sql.query(f"create table {table} (id bigint, part bigint) partitioned by (part)")
    spark_sql.query(f"insert into {table} select id, id % 4 from range(0, 1000)")

    gate.cuts_at = lambda request: request.method == "POST" and request.path.endswith("/tables/t")
    if lost != "request":
        writer = Rest(sites.east.server, BUCKET)
        gate.has_arrived = lambda: len(writer.metadata("t")["snapshots"]) == 2
        gate.is_brief = lost != "response"
    with pytest.raises(Exception, match="CommitStateUnknownException"):
        spark_sql.query(f"insert into {table} select id, id % 4 from range(1000, 2000)")
    if lost == "request":
        gate.assert_clear_errors()
    else:
        ((_, response),) = gate.responses
        assert response.status == 500 and b"CommitStateUnknownException" in response.body, str(response)
    gate.restore()

    expected = list(range(1000 if lost == "request" else 2000))
    assert [row for (row,) in spark_sql.query(f"select id from {table} order by id")] == expected
    stop_forwarding(sites)
    for site in (sites.east, sites.west):
        assert sorted(row["id"] for row in TableReader(site.server, BUCKET).rows()) == expected
        assert sum(key.endswith(".parquet") for key in listing(site.s3)) == 8  # Spark deleted none.


def published(s3, folder):
    """The ids in each file that a reader of the folder opens. Hadoop's readers skip names that start with `_`."""
    keys = [key for key in listing(s3, folder) if key.endswith(".parquet") and "/_" not in key]
    return [pyarrow.parquet.read_table(io.BytesIO(read(s3, key)))["id"].to_pylist() for key in keys]


def publishes_a_file(request):
    """The magic committer completes an upload, and the default one copies the file out of `_temporary`."""
    completes = request.method == "POST" and "uploadId=" in request.target
    return "/_" not in request.path and (completes or "x-amz-copy-source" in request.headers)


@pytest.mark.parametrize("committer", JOBS)
def test_a_parquet_job_without_the_link_fails(jars, sites, gate, tmp_path, monkeypatch, committer):  # noqa: F811
    """S3A's committers publish file by file, so the files before the cut stay visible. Only _SUCCESS is missing."""
    job, folder = JOBS[committer]
    settings = "".join(f"spark.hadoop.fs.s3a.{name} {value}\n" for name, value in FEW_RETRIES.items())
    (tmp_path / "spark-defaults.conf").write_text(settings)
    monkeypatch.setenv("SPARK_CONF_DIR", str(tmp_path))
    gate.cuts_at = lambda request: publishes_a_file(request) and published(sites.east.s3, folder)
    spark = Spark(gate.front, "iceberg", jars, tmp_path)
    try:
        spark.begin(job, BUCKET)
        outcome, printed = spark.finish()
    finally:
        spark.end()
    assert outcome == "failed"
    assert "Status Code: 503" in "".join(printed), printed
    gate.assert_clear_errors()
    gate.restore()

    stop_forwarding(sites)
    files = published(sites.east.s3, folder)
    assert published(sites.west.s3, folder) == files
    ids = [row for file in files for row in file]
    assert 0 < len(set(ids)) == len(ids) < APPENDED
    assert not any(key.endswith("_SUCCESS") for key in listing(sites.east.s3))
    uploads = sites.east.s3.list_multipart_uploads(Bucket=BUCKET).get("Uploads", [])
    print(f"{len(files)} files with {len(ids)} of {APPENDED} rows are visible, and {len(uploads)} uploads stay open")


def test_a_trino_scan_moves_under_one_percent_of_the_table_over_the_link(trino_server, sites, rng):
    files, each = 8, 400_000

    def batch(number):
        payload = pyarrow.array([rng.randbytes(64) for _ in range(each)], pyarrow.binary())
        return rows(each, number * each).append_column("payload", payload)

    table = catalog_of(sites.east).create_table("db.t", rows(1).schema.append(pyarrow.field("payload", "binary")))
    for number in range(files):
        table.append(batch(number))
    size = int(table.current_snapshot().summary["total-files-size"])
    sites.east.settle(seconds=600)
    catalog = firn_catalog(sites.west.server, BUCKET)
    trino_server.attach(catalog)

    links = [sites.east.link, sites.west.link]
    for link in links:
        link.take()
    # Every column is read, and no result follows from the table's statistics.
    columns = "sum(id), sum(amount), sum(length(payload)), sum(length(note)), sum(day), sum(length(region))"
    [found] = trino_server.query(f"select {columns} from {catalog.name}.db.t")
    moved = sum(counts["bytes_out"] + counts["bytes_back"] for counts in (link.take() for link in links))

    count = files * each
    assert found == (count * (count - 1) // 2, amount_sum(0, count), 64 * count, 21 * count, 3.5 * count, 2 * count)
    requests = sites.west.server.metrics()[f'firn_site_forwarded_requests_total{{bucket="{BUCKET}"}}']
    print(f"{moved} bytes on the link for a table of {size}: {moved / size:.3%}, in {requests:.0f} forwarded requests")
    assert requests >= files
    assert moved < size / 100
