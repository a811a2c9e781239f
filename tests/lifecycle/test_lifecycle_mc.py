"""The rules that MinIO's client sends."""

import subprocess

import pytest

from harness import tiers
from harness.lifecycle_rules import await_equal

make_tier = tiers.make_tier

FLAGS = [
    "--prefix a/ --expire-days 3",
    "--expire-days 300",
    "--prefix b/ --tags k=v&l=w --size-gt 1KiB --size-lt 1MiB --expire-days 3",
    "--tags k=v --expire-days 4",
    "--size-gt 1GiB --expire-days 5",
    "--size-gt 1GiB --size-lt 2GiB --expire-days 5",
    "--expire-delete-marker --noncurrent-expire-days 7 --noncurrent-expire-newer 2",
    "--noncurrent-expire-newer 3",
    "--prefix c/ --noncurrent-transition-days 2 --noncurrent-transition-tier COLD",
    "--prefix d/ --transition-days 90 --transition-tier COLD --expire-days 100",
    "--prefix now/ --transition-days 0 --transition-tier COLD",
]


@pytest.mark.engines
def test_mc_adds_lists_and_removes_rules(make_server, make_tier, tmp_path):
    program = (tiers.find_minio() or pytest.skip(tiers.NO_MINIO)).with_name("mc")
    server = make_server().start()
    make_tier().add(server)
    s3 = server.client()
    s3.create_bucket(Bucket="lake")
    s3.put_object(Bucket="lake", Key="now/key", Body=b"x")

    def mc(*words):
        done = subprocess.run([program, "--config-dir", tmp_path / "mc", *words], capture_output=True, text=True,
                              env={"HOME": str(tmp_path), "MC_UPDATE": "off"}, timeout=60, check=False)
        assert done.returncode == 0, done
        return done.stdout

    mc("alias", "set", "firn", server.endpoint, server.access_key, server.secret_key, "--api", "S3v4")
    for flags in FLAGS:
        mc("ilm", "rule", "add", *flags.split(), "firn/lake")
    rules = s3.get_bucket_lifecycle_configuration(Bucket="lake")["Rules"]
    listed = mc("ilm", "rule", "ls", "--json", "firn/lake")
    assert len(rules) == len(FLAGS) and all(each["ID"] in listed for each in rules)
    await_equal(lambda: tiers.count_tiered(server, "lake"), 1)
    mc("ilm", "rule", "rm", "--all", "--force", "firn/lake")
    assert server.wire().get("/lake", query={"lifecycle": None}).status == 404
