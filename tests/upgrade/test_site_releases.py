"""A site of an earlier release and one of this build form a set, whichever adds the other."""

import pytest

from harness import encryption, versions
from harness.catalog import Rest
from harness.identities import allow, error_code, make_user
from harness.releases import MatchingFirn
from harness.server import find_binary
from harness.site_following import SIZES, assert_equal, fill
from harness.sites import Site, eventually
from harness.table_writer import TableWriter
from upgrade.contents_0_2_0 import rows


def start_site(make_server, name, binary):
    environment = encryption.master_keys() | {"FIRN_TABLE_MAINTENANCE": "manual"}
    server = make_server(name, credentials=(f"{name}-root", f"{name}-root-secret-key"), environment=environment)
    server.binary = binary
    site = Site(name, server.start())
    site.firn = MatchingFirn(server)
    return site


def write(site, rng, first_id):
    """Versions of each size and encryption, a delete marker, a table commit and a user, which it returns.
    Between sites of this build, some would come in batches and as deltas."""
    fill(site, "data", {f"small-{i}": rng.randbytes(200_000) for i in range(12)})
    for number in (1, 2):
        site.s3.put_object(Bucket="data", Key=f"v{number}.metadata.json", Body=str(first_id + number) * 100_000)
    for size in SIZES:
        for mode in ("plain", "s3", "kms"):
            versions.put(site.s3, "data", mode, rng.randbytes(size), **encryption.WRITE[mode])
    site.s3.delete_object(Bucket="data", Key="plain")
    TableWriter(site.server, "lake").refresh().append(rows(range(first_id, first_id + 10)))
    return make_user(site.server, allow("s3:GetObject", "arn:aws:s3:::data/*"))


def assert_replicated(writer, replica, user, row_count):
    for bucket in ("data", "lake"):
        assert_equal(bucket, writer, replica)
    assert sorted(TableWriter(replica.server, "lake").rows(), key=lambda row: row["id"]) == rows(range(row_count))
    s3 = user.at(replica.server).s3
    eventually(lambda: error_code(versions.read, s3, "data", "s3") is None, explain=replica.status)
    assert error_code(versions.read, s3, "lake", "any") == "AccessDenied"
    for site in (writer, replica):
        site.firn.json("site", "verify", "--deep")


@pytest.mark.parametrize("home", ["earlier", "current"])
def test_sites_of_both_releases_pair_replicate_and_switch_over(make_server, each_earlier, rng, home):
    binaries = [each_earlier, find_binary()] if home == "earlier" else [find_binary(), each_earlier]
    east, west = start_site(make_server, "east", binaries[0]), start_site(make_server, "west", binaries[1])
    for bucket in ("data", "lake"):
        east.s3.create_bucket(Bucket=bucket)
    versions.set_versioning(east.s3, "data")
    Rest(east.server, "lake").create_namespace("db")
    TableWriter(east.server, "lake").create()
    user = write(east, rng, 0)

    MatchingFirn(east.server, east.admin_for(west).environment).json(*east.add_words(west))
    assert_replicated(east, west, user, 10)  # The first sync.
    assert_replicated(east, west, write(east, rng, 10), 20)  # The change log.

    east.firn.json("site", "switchover", "west")
    eventually(lambda: error_code(make_user, west.server) is None, explain=west.status)
    assert_replicated(west, east, write(west, rng, 20), 30)
