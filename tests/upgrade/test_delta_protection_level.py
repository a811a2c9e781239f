"""Delta protection has no effect below feature level 5, where a node of release 0.4.0 would not apply it."""

from harness.identities import error_code
from harness.server import find_binary
from upgrade.test_site_releases import start_site

ENTRY = {"Bucket": "lake", "Key": f"_delta_log/{0:020}.json"}


def test_a_site_protects_its_tables_once_its_level_is_raised(make_server, earlier):
    east, west = start_site(make_server, "east", find_binary()), start_site(make_server, "west", earlier)
    east.s3.create_bucket(Bucket="lake")
    east.s3.put_object(**ENTRY, Body=b"first")
    east.firn.text("bucket", "set", "lake", "--delta", "protect")
    east.add(west)
    east.settle()
    east.firn.text("site", "switchover", "west")
    west.s3.put_object(**ENTRY, Body=b"second")
    east.settle()

    west.server.binary = find_binary()
    west.server.restart()
    west.s3.put_object(**ENTRY, Body=b"third")
    assert "raise-level" in west.firn.run("bucket", "set", "lake", "--delta", "protect").stderr
    west.firn.text("raise-level")
    assert error_code(west.s3.put_object, **ENTRY, Body=b"fourth") == "PreconditionFailed"
    east.settle()
    assert east.s3.get_object(**ENTRY)["Body"].read() == b"third"
