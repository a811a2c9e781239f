"""A real Prometheus fires each alert on its real fault, and is silent before it."""

import contextlib
import os

import pytest
from s3.test_restore_again import restore_and_start
from s3.test_unreadable import flip_shards

from harness import events, identities, prometheus, security_programs, site_proxy, sites, tiers
from harness.backups import Directory, await_backup
from harness.bucket_replication import Link, admin
from harness.catalog import Rest
from harness.catalog_proxy import CatalogProxy
from harness.certificates import Authority, openssl
from harness.cluster import clock_of
from harness.cluster_faults import fill
from harness.deletion import resume
from harness.failing_drives import DriveSet, Unavailable
from harness.firn import Firn
from harness.lifecycle_rules import await_indexed, put_rules, rule
from harness.prometheus import WITH_TOKEN, job_for, shipped_rules
from harness.server import free_port
from harness.small_catalog import SmallCatalog, error
from harness.table_admin import AUTOMATIC, wait_for
from harness.table_jobs import small_files
from harness.worker_gate import WorkerGate

make_prometheus, make_site, make_tier = prometheus.make_prometheus, sites.make_site, tiers.make_tier
make_webhook, proxy_for = events.make_webhook, site_proxy.proxy_for

COVERED = {"FirnInvariantViolated"}  # Only a bug fires it. tests/deploy/test_alerts.py checks the rule.
SIZE = 120_000  # Too large to be stored inline.


def fires(*names, marks=(pytest.mark.faults, pytest.mark.faults_only)):
    """Declares the alerts that a test's fault must fire. The test receives them as `expected`."""
    COVERED.update(names)
    return pytest.mark.parametrize("expected", [pytest.param(names, marks=marks, id="+".join(names))])


def test_every_alert_has_a_fault():
    assert {each["alert"] for each in shipped_rules()} == COVERED


@pytest.fixture
def watch(make_prometheus):
    """Starts a Prometheus for the servers, and returns once they are scraped and no alert is active."""
    def start(*servers):
        started = make_prometheus(job_for(servers))
        started.await_silence()
        return started

    return start


@pytest.fixture
def start_server(make_server):
    """Starts a server with the bucket "lake"."""
    def start(*flags, environment=None, prepare=lambda _: None, **options):
        server = make_server(flags=flags, environment=WITH_TOKEN | (environment or {}), **options)
        prepare(server)
        server.start().client().create_bucket(Bucket="lake")
        return server

    return start


@pytest.fixture
def start_cluster(make_cluster):
    def start(**options):
        cluster = make_cluster(**options)
        for node in cluster.nodes:
            node.environment |= WITH_TOKEN
            node.clock_jumps = True
            node.set_clock(0)
        cluster.start().nodes[0].client().create_bucket(Bucket="lake")
        return cluster

    return start


class Clock:
    """The wall clock of the servers that have `environment`. A jump ages their backlog without a wait."""

    def __init__(self, path):
        self.path = path
        self.jump("+0s")
        self.environment = clock_of(path)

    def jump(self, offset):
        self.path.with_suffix(".new").write_text(offset)
        self.path.with_suffix(".new").rename(self.path)


@pytest.fixture
def clock(tmp_path):
    return Clock(tmp_path / "clock")


@fires("FirnObjectsUnreadable", "FirnRedundancyLow", "FirnRepairFailing", marks=())
def test_three_corrupt_shards(start_server, watch, rng, expected):
    server = start_server()
    server.client().put_object(Bucket="lake", Key="key", Body=rng.randbytes(SIZE))
    watching = watch(server)
    flip_shards(server.drives, [0, 1, 2])
    assert server.wire().get("/lake/key").status == 500
    watching.await_firing(expected)


@fires("FirnNodeUnreachable", "FirnDriveOut", "FirnRedundancyLow")
def test_a_node_is_down_and_returns(start_cluster, watch, rng, expected):
    cluster = start_cluster(nodes=4)
    cluster.nodes[0].client().put_object(Bucket="lake", Key="key", Body=rng.randbytes(SIZE))
    watching = watch(*cluster.nodes)
    cluster.nodes[3].kill()
    watching.await_firing(expected)
    assert not watching.alerts() & {"FirnObjectsUnreadable", "FirnFull"}
    cluster.nodes[3].start()
    watching.await_silence()


@fires("FirnRefusesWrites", "FirnObjectHealthUnknown")
def test_most_nodes_are_down(start_cluster, watch, expected):
    cluster = start_cluster(nodes=3)
    watching = watch(*cluster.nodes)
    for node in cluster.nodes[1:]:
        node.kill()
    watching.await_firing(expected)


@fires("FirnClockWrong")
def test_a_clock_is_five_minutes_ahead(start_cluster, watch, expected):
    cluster = start_cluster(nodes=3)
    watching = watch(*cluster.nodes)
    cluster.nodes[2].set_clock(300)
    watching.await_firing(expected)


@pytest.fixture
def small_drives(tmp_path):
    try:
        drives = DriveSet(tmp_path, "log", "xfs", mib=640)
    except Unavailable as cause:
        pytest.skip(str(cause))
    yield drives.directories
    drives.close()
    drives.remove()


@fires("FirnFull", "FirnDriveFull")
def test_a_drive_fills_up(small_drives, start_server, watch, rng, expected):
    server = start_server(drives=small_drives)
    watching = watch(server)
    fill(small_drives[5].parent / "balloon")
    body = rng.randbytes(8 << 20)
    statuses = (server.wire().put(f"/lake/{number}", body=body).status for number in range(500))
    assert next(status for status in statuses if status != 200) in (503, 507)
    watching.await_firing(expected)


@fires("FirnQuotaFull")
def test_a_bucket_reaches_its_quota(start_server, watch, expected):
    server = start_server()
    server.client().put_object(Bucket="lake", Key="key", Body=bytes(SIZE))
    watching = watch(server)
    Firn(server).text("quota", "set", "lake", str(SIZE))
    server.status()  # Runs the check now.
    watching.await_firing(expected)


@fires("FirnCertificateEnds")
def test_a_certificate_expires_in_two_days(start_server, watch, tmp_path, expected):
    authority = Authority(tmp_path / "ca")
    certificate, key = authority.issue("server")
    openssl("x509", "-req", "-in", authority.folder / "server.csr", "-CA", authority.file, "-CAkey", authority.key,
            "-days", "90", "-extfile", authority.folder / "extensions", "-out", certificate)
    server = start_server("--tls-cert", str(certificate), "--tls-key", str(key), scheme="https", ca_file=authority.file)
    watching = watch(server)
    authority.issue("server")
    # Only a new connection reloads the files, and Prometheus keeps its own open.
    watching.wait_until(lambda: server.health("/firn/health/live") and watching.alerts())
    watching.await_firing(expected)


@pytest.fixture
def tiered(start_server, make_tier, rng):
    """A server whose object lake/key is in a tier, and that tier."""
    server = start_server("--lifecycle-day", "1", "--reclaim-grace", "1")
    tier = make_tier().add(server, "--timeout", "1")
    put_rules(server.client(), "lake", tiers.transition_rule(tier.name))
    server.client().put_object(Bucket="lake", Key="key", Body=rng.randbytes(SIZE))
    tiers.await_tiered(server, "lake", 1)
    return server, tier


@fires("FirnTierDamaged")
def test_a_tier_loses_an_object(tiered, watch, expected):
    server, tier = tiered
    watching = watch(server.restart())  # The read below is then its first use of the tier.
    watching.wait_until(lambda: watching.query("firn_tier_objects"))
    for key in tier.objects():
        tier.s3.delete_object(Bucket=tier.bucket, Key=key)
    assert server.wire().get("/lake/key").status >= 500
    watching.await_firing(expected)


@fires("FirnTierUnavailable")
def test_a_tier_is_down(tiered, watch, expected):
    server, tier = tiered
    watching = watch(server)
    tier.stop()
    assert server.wire().get("/lake/key").status == 503
    watching.await_firing(expected)


@fires("FirnTierNeedsRecovery", "FirnNeedsAttention")
def test_the_metadata_is_restored(tiered, watch, tmp_path, expected):
    server, tier = tiered
    Firn(server).text("metadata", "backup", tmp_path / "backup")
    watching = watch(server)
    restore_and_start(server, tmp_path / "backup")
    watching.await_firing(expected)
    Firn(server).json("tier", "recover", tier.name)
    resume(server)
    watching.await_silence()


@fires("FirnLifecyclePaused")
def test_the_clock_jumps_a_month_ahead(start_server, clock, watch, expected):
    server = start_server(environment=clock.environment)
    server.client().put_object(Bucket="lake", Key="key", Body=b"rows")
    put_rules(server.client(), "lake", rule("all", Expiration={"Days": 1}))
    await_indexed(server, "lake")
    watching = watch(server)
    clock.jump("+30d")
    watching.await_firing(expected)


@fires("FirnEventsDelayed")
def test_a_webhook_is_down_for_ten_minutes(start_server, make_webhook, clock, watch, expected):
    server, webhook = start_server(environment=clock.environment), make_webhook()
    arn = events.add_target(server, "hook", "--url", webhook.url)["arn"]
    events.configure(server.client(), "lake", events.rule(arn))
    watching = watch(server)
    webhook.stop()
    server.client().put_object(Bucket="lake", Key="key", Body=b"rows")
    clock.jump("+10m")
    watching.await_firing(expected)


@pytest.fixture
def linked(make_site, proxy_for, clock):
    """The site east with the bucket "lake", its replica west, and the proxy in front of east."""
    east, west = (make_site(name, environment=WITH_TOKEN | clock.environment) for name in ("east", "west"))
    proxy = proxy_for(east)
    east.s3.create_bucket(Bucket="lake")
    east.add(west)
    east.settle()
    return east, west, proxy


@fires("FirnSiteUnreachable")
def test_a_site_is_down(linked, watch, expected):
    east, west, _ = linked
    watching = watch(east.server)
    west.server.kill()
    watching.await_firing(expected)


@fires("FirnSiteLagging")
def test_a_site_receives_no_changes_for_twenty_minutes(linked, clock, watch, expected):
    east, _, proxy = linked
    watching = watch(east.server)
    proxy.hook = lambda call, _: site_proxy.DROP if call == "log" else None
    proxy.heal()  # Ends the long poll that has passed the hook.
    east.s3.put_object(Bucket="lake", Key="key", Body=b"rows")
    clock.jump("+20m")
    watching.await_firing(expected)


@fires("FirnReplicaStopped")
def test_transfers_to_a_site_arrive_damaged(linked, watch, rng, expected):
    east, _, proxy = linked
    watching = watch(east.server)
    proxy.hook = lambda call, _: site_proxy.FLIP if call == "bytes" else None
    east.s3.put_object(Bucket="lake", Key="key", Body=rng.randbytes(400_000))
    watching.await_firing(expected)


@fires("FirnReplicationLagging")
def test_a_replication_target_is_down_for_twenty_minutes(start_server, make_server, clock, watch, expected):
    link = Link(start_server(environment=clock.environment), make_server("remote").start()).configure()
    watching = watch(link.source)
    link.remote.kill()
    link.put("key")
    clock.jump("+20m")
    watching.await_firing(expected)


@fires("FirnReplicationFailing")
def test_a_replication_target_rejects_a_version(start_server, make_server, watch, expected):
    link = Link(start_server(), make_server("remote").start()).configure()
    watching = watch(link.source)
    denial = identities.deny("s3:PutObject", f"arn:aws:s3:::{link.destination}/*", Principal="*")
    link.remote_s3.put_bucket_policy(Bucket=link.destination, Policy=identities.as_document(denial))
    link.put("key")
    watching.await_firing(expected)


@fires("FirnBucketBackupFailing", "FirnBucketBackupOld")
def test_the_target_of_a_bucket_backup_is_down_for_three_hours(start_server, make_server, clock, watch, expected):
    server, store = start_server(environment=clock.environment), make_server("store").start()
    store.client().create_bucket(Bucket="lake")
    admin(server, store).text("backup", "add", "lake", "--url", store.endpoint, "--wait")
    watching = watch(server)
    store.kill()
    server.client().put_object(Bucket="lake", Key="key", Body=b"rows")
    clock.jump("+3h")
    watching.await_firing(expected)


@fires("FirnMetadataBackupOld")
def test_metadata_backups_fail_for_three_days(start_server, clock, watch, tmp_path, expected):
    target = Directory(tmp_path / "backups")
    server = start_server(environment=clock.environment, prepare=lambda it: target.schedule(it, "6h"))
    await_backup(server)
    target.path.rename(tmp_path / "away")
    target.path.write_text("not a directory")
    watching = watch(server.restart())  # A process measures the age of its own backups without the wall clock.
    clock.jump("+3d")
    watching.await_firing(expected)


@pytest.fixture
def lake(start_server, clock):
    """A server that maintains its tables, and the gate before its worker."""
    gates = []
    server = start_server(environment=AUTOMATIC | clock.environment, prepare=lambda it: gates.append(WorkerGate.of(it)))
    Rest(server, "lake").create_namespace("db")
    yield server, gates[0]
    gates[0].open()


@fires("FirnTableJobsFailing")
def test_the_table_worker_cannot_start(lake, watch, expected):
    server, gate = lake
    watching = watch(server)
    (gate.folder / "worker").chmod(0o644)
    small_files(server, "lake")
    watching.await_firing(expected)


@fires("FirnTableMaintenanceBehind")
def test_a_table_job_blocks_the_queue_for_two_hours(lake, clock, watch, expected):
    server, gate = lake
    watching = watch(server)
    gate.close()
    small_files(server, "lake", "first")
    wait_for(gate.holds_a_job)
    small_files(server, "lake", "second")
    watching.wait_until(lambda: watching.query("firn_table_queue_lag_seconds > 0"))
    clock.jump("+2h")
    watching.await_firing(expected)


@pytest.fixture
def other_catalog(lake):
    """The server of `lake`, and the proxy of another catalog that it polls. That catalog has the table db.t."""
    server, _ = lake
    catalog = SmallCatalog(server)
    catalog.create("t", "s3://lake/other/t")
    with contextlib.closing(CatalogProxy(catalog)) as proxy:
        Firn(server).text("catalog", "add", "other", "--url", proxy.url)
        yield server, proxy


@fires("FirnCatalogPollsFailing")
def test_another_catalog_fails(other_catalog, watch, expected):
    server, proxy = other_catalog
    watching = watch(server)
    proxy.intercept = lambda _: error(500, "broken")
    watching.await_firing(expected)


@fires("FirnTableUnreadable")
def test_a_table_has_invalid_metadata(other_catalog, watch, expected):
    server, proxy = other_catalog
    watching = watch(server)
    invalid = 200, {"metadata-location": "s3://lake/other/t/2.metadata.json", "metadata": {"format-version": 2}}
    proxy.intercept = lambda request: invalid if request.path.endswith("/tables/t") else proxy.backend(request)
    watching.await_firing(expected)


@fires("FirnKmsFailing", marks=pytest.mark.engines)
def test_vault_is_down(start_server, watch, tmp_path, expected):
    with security_programs.vault(tmp_path) as vault:
        vault.call("/v1/sys/mounts/transit", {"type": "transit"})
        vault.call("/v1/transit/keys/firn", {})
        server = start_server("--vault-url", vault.url,
                              environment={"FIRN_VAULT_TOKEN": security_programs.VAULT_ROOT_TOKEN})
        server.client().put_object(Bucket="lake", Key="key", Body=b"rows", ServerSideEncryption="AES256")
        watching = watch(server)
    server.client().create_bucket(Bucket="other")
    assert server.wire().put("/other/key", headers={"x-amz-server-side-encryption": "AES256"}).status == 503
    watching.await_firing(expected)
    scraped = server.wire().get("/minio/v2/metrics/cluster", headers={"authorization": f"Bearer {prometheus.TOKEN}"},
                                sign=False)
    counts = {name.partition("{")[0]: value for name, value in prometheus.samples_of(scraped.body.decode()).items()}
    assert counts["minio_cluster_kms_request_success"] > 0 and counts["minio_cluster_kms_request_failure"] > 0


@fires("FirnAuthorizerUnavailable")
def test_the_external_authoriser_is_down(start_server, watch, expected):
    server = start_server("--opa-url", f"http://127.0.0.1:{free_port()}/allow")
    user = identities.make_user(server, identities.allow("s3:*"))
    watching = watch(server)
    assert user.wire().get("/lake").status == 503
    watching.await_firing(expected)


@fires("FirnAuditRecordsDropped")
def test_the_reader_of_the_audit_log_ends(start_server, watch, tmp_path, expected):
    os.mkfifo(tmp_path / "pipe")
    with open(os.open(tmp_path / "pipe", os.O_RDONLY | os.O_NONBLOCK), "rb"):
        server = start_server("--audit-log", str(tmp_path / "pipe"))
        watching = watch(server)
    server.client().list_buckets()
    watching.await_firing(expected)
