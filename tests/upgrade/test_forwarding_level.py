"""No request is forwarded to a site that runs release 0.4.0."""

from harness.certificates import Authority
from harness.forwarding import ForwardingSites
from harness.identities import error_code
from harness.sites import eventually


def test_forwarding_needs_all_sites_at_level_5(earlier, tmp_path):
    with ForwardingSites(tmp_path, Authority(tmp_path / "ca")) as sites:
        east, north = sites.start(forwards=False).east, sites.make_site("north", earlier)
        sites.add(north)
        turn_on = ("site", "set", "west", "--forward", "on")
        assert "north runs a release without forwarding" in east.firn.run(*turn_on).stderr
        north.server.binary = east.server.binary
        north.server.restart()
        assert "`firn raise-level` at site north" in east.firn.run(*turn_on).stderr
        north.firn.text("raise-level")
        east.firn.text(*turn_on)


def test_a_site_that_joins_with_the_earlier_release_runs_no_forwarded_request(earlier, tmp_path):
    with ForwardingSites(tmp_path, Authority(tmp_path / "ca")) as sites:
        east, west, north = sites.start().east, sites.west, sites.make_site("north", earlier)
        east.s3.create_bucket(Bucket="lake")
        sites.add(north)
        east.settle()
        # North drops the setting from its copy of the member.
        north.firn.json("site", "set", "west", "--bandwidth", "1GiB")
        eventually(lambda: [site for site in west.status()["sites"] if site["bytes_per_second"] and site["forward"]])
        east.firn.text("site", "switchover", "north")
        for site in (east, west):
            eventually(lambda site=site: error_code(site.s3.put_object, Bucket="lake", Key="key") == "SiteUnreachable")
        assert north.s3.list_objects_v2(Bucket="lake")["KeyCount"] == 0
