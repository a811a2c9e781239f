"""`firn check`, which leads to fsck, scrub and verify."""

from s3.test_administration import LARGE, lose_records, objects, put

from harness.firn import Firn


def test_check_runs_each_of_the_three_checks(make_server, rng):
    own = make_server().start()
    firn = Firn(own)
    put(own, objects(rng, LARGE, "abc"))
    assert firn.text("check").startswith(firn.text("fsck") + "\nThis compared the metadata")
    for level, command in (("index", "fsck"), ("checksums", "scrub"), ("parity", "verify")):
        assert firn.json("check", "--level", level).keys() == firn.json(command).keys()
    assert "--level checksums" in firn.refused("check", "--rate", "1MiB", code=2)
    lose_records(own, [1])
    assert firn.json("check", code=3)["missing"]["records"] == 1
