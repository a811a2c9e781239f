"""Whatever fails, the tables at a replica open at a committed version with the writer's rows."""

import time

import pytest

from harness import sites, tiers
from harness.catalog import Rest
from harness.minio_sites import minio_site, pair_minio_sites
from harness.replicated_tables import CatalogTable, DeltaTable, ForeignTable
from harness.site_trial import BUCKET, Link, SiteTrial

make_site = sites.make_site


@pytest.fixture(autouse=True)
def no_instance_metadata(monkeypatch):
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")


@pytest.fixture
def make_link():
    made = []

    def make(server):
        made.append(Link(server.endpoint))
        return made[-1]

    yield make
    for link in made:
        link.close()


def run_trial(make_site, make_link, rng, faults):
    east, west = make_site("east", environment={"FIRN_TABLE_CPU": "6400"}), make_site("west")
    links = [make_link(site.server) for site in (east, west)]
    east.url, west.url = (link.url for link in links)
    east.s3.create_bucket(Bucket=BUCKET)
    Rest(east.server, BUCKET).create_namespace("db")
    east.add(west)
    trial = SiteTrial((east.server, west.server), links, (CatalogTable, DeltaTable, ForeignTable), east.settle, rng)
    trial.run(faults)
    print(dict(sorted(trial.totals.items())))
    assert trial.broken == []
    east.firn.json("site", "verify", "--deep")
    for site in (east, west):
        site.firn.json("fsck")
    return trial.totals


def test_tables_open_at_the_replica_after_kills_and_link_cuts(make_site, make_link, rng):
    totals = run_trial(make_site, make_link, rng, faults=6)
    assert all(totals[f"{kind} append"] for kind in ("iceberg", "delta", "foreign_iceberg"))


@pytest.mark.faults_only
@pytest.mark.parametrize("part", range(8))
def test_tables_open_at_the_replica_after_a_thousand_faults(make_site, make_link, rng, part):
    totals = run_trial(make_site, make_link, rng, faults=125)
    for kind in ("iceberg", "delta", "foreign_iceberg"):
        assert all(totals[f"{kind} {change}"] >= 10 for change in ("append", "compact", "clean"))


@pytest.mark.engines
@pytest.mark.faults_only
def test_the_trial_finds_broken_tables_in_object_by_object_replication(tmp_path, make_link, rng, request):
    """MinIO's site replication has no order between objects. It shows that the trial can fail."""
    binary = tiers.find_minio() or pytest.skip(tiers.NO_MINIO)
    servers = [minio_site(tmp_path / name, binary) for name in ("east", "west")]
    for server in servers:
        request.addfinalizer(server.kill)
        server.start()
    links = [make_link(server) for server in servers]
    pair_minio_sites(servers, [link.url for link in links])
    servers[0].client().create_bucket(Bucket=BUCKET)

    def settle():
        """It repeats failed transfers only minutes later, so this is no guarantee."""
        deadline = time.monotonic() + 30
        while time.monotonic() < deadline and not all(
                table.keys(servers[0].client()) == table.keys(trial.s3) for table in trial.tables):
            time.sleep(1)

    trial = SiteTrial(servers, links, (DeltaTable, ForeignTable), settle, rng)
    trial.run(30)
    print(dict(sorted(trial.totals.items())), *trial.broken, sep="\n")
    assert trial.broken
