"""firn site verify finds nothing in a healthy replica, even under load, and names what differs in a damaged one."""

import os
import random
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness import records, site_proxy
from harness.client_threads import ClientThreads
from harness.site_proxy import proxy_for
from harness.sites import eventually, make_site, pair
from harness.stopped_state import stopped_state

__all__ = ["make_site", "pair", "proxy_for"]

MIB = 1 << 20
TAGS = {"TagSet": [{"Key": "team", "Value": "storage"}]}


def set_versioning(site, bucket, status):
    site.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})


def differences_of(result):
    return {each["key"]: each["problem"] for replica in result["replicas"] for each in replica["differences"]}


class Writers(ClientThreads):
    """Each overwrites, tags and deletes the versions of its own few keys, and changes settings."""

    def __init__(self, site, bucket, seed):
        super().__init__(2)
        self.site, self.bucket, self.seed, self.changes = site, bucket, seed, 0

    def loop(self, number):
        choices, s3, versions = random.Random(self.seed + number), self.site.s3, []
        while not self.stopping.is_set():
            target = {"Bucket": self.bucket, "Key": f"{choices.choice('amz')}-{number}"}
            draw = choices.random()
            if draw < 0.5:
                stored = s3.put_object(**target, Body=os.urandom(choices.choice([0, 10, 40_000])))
                versions.append(target | {"VersionId": stored.get("VersionId", "null")})
                if draw < 0.15:
                    s3.put_object_tagging(**target, Tagging=TAGS)
            elif draw < 0.6:
                s3.delete_object(**target)
            elif draw < 0.85 and versions:
                s3.delete_object(**versions.pop(choices.randrange(max(len(versions) - 4, 0), len(versions))))
            elif draw < 0.9:
                set_versioning(self.site, self.bucket, choices.choice(["Enabled", "Suspended"]))
            elif draw < 0.95:
                s3.put_bucket_tagging(Bucket=self.bucket, Tagging={"TagSet": [{"Key": "n", "Value": str(draw)}]})
            else:
                s3.delete_bucket_tagging(Bucket=self.bucket)
            self.changes += 1


def test_verify_is_clean_under_writes_from_both_sites(make_site, proxy_for, seed):
    east, west = make_site("east"), make_site("west")
    proxy = proxy_for(east)
    east.add(west)
    east.s3.create_bucket(Bucket="data")
    east.s3.put_object(Bucket="data", Key="m-0", Body=b"from before versioning")
    set_versioning(east, "data", "Enabled")
    # The first page ends within the versions of a key that changes.
    for _ in range(2):
        east.s3.delete_objects(Bucket="data", Delete={"Objects": [{"Key": "m-0"}] * 600})
    east.settle()

    writers = Writers(east, "data", seed).start()
    try:
        for number in range(12):
            if number == 8:  # From here on the replica falls further and further behind.
                proxy.hook = lambda call, _: site_proxy.DROP if call == "log" else None
            eventually(lambda enough=writers.changes + 20: writers.changes >= enough or writers.faults)
            result = (east, west)[number % 2].firn.json("site", "verify", *["--deep"] * (number % 4 > 1))
            assert result["complete"] and result["replicas"][0]["versions"] > 1000
    finally:
        writers.stop()
    assert east.replicas()[0]["lag_changes"] > 0
    proxy.hook = lambda *_: None
    east.settle()
    (replica,) = west.firn.json("site", "verify", "--deep")["replicas"]
    pages = list(east.s3.get_paginator("list_object_versions").paginate(Bucket="data"))
    versions = [each for page in pages for each in page.get("Versions", []) + page.get("DeleteMarkers", [])]
    assert (replica["versions"], replica["unhashed_versions"]) == (len(versions), 0)
    assert replica["hashed_bytes"] == sum(each.get("Size", 0) for each in versions)


def damage_extent(server, extent_bytes, stripe=0):
    """Destroys one stripe of the extent of that size."""
    for drive in server.drives:
        for record in records.records_of(drive):
            if (record.extent_bytes, record.stripe) == (extent_bytes, stripe):
                records.flip(record.path, record.regions()["first payload byte"])


def test_verify_names_what_differs_in_a_replica_that_is_in_sync(pair):
    east, west = pair
    bodies = {"intact": os.urandom(300_000), "lost-row": b"1", "lost-at-writer": b"2", "wrong-bytes": b"right bytes",
              "lost-shards": os.urandom(300_001)}
    for bucket in ("data", "healthy"):
        east.s3.create_bucket(Bucket=bucket)
    for key, body in bodies.items():
        east.s3.put_object(Bucket="data", Key=key, Body=body)
    east.s3.put_bucket_tagging(Bucket="data", Tagging=TAGS)
    east.settle()
    assert east.firn.text("site", "verify", "--deep").endswith("No differences found.\n")

    with stopped_state(west.server) as state:
        state.delete("current", state.only_key("current", b"lost-row"))
        (key,) = [key for key, value in state.rows("buckets").items() if key[:1] == b"e" and b"storage" in value]
        state.delete("buckets", key)
        (key,) = [key for key, value in state.rows("inline").items() if b"right bytes" in value]
        state.put("inline", key, b"wrong bytes")
        damage_extent(west.server, 300_001)
    with stopped_state(east.server) as state:
        state.delete("current", state.only_key("current", b"lost-at-writer"))
    east.settle()

    for site in pair:
        found = differences_of(site.firn.json("site", "verify", code=3))
        (setting,) = found.keys() - bodies.keys()
        assert "tag" in setting
        assert found == {"lost-row": "missing at the replica", "lost-at-writer": "only at the replica",
                         setting: "missing at the replica"}
        deep = differences_of(site.firn.json("site", "verify", "--deep", code=3))
        assert deep.pop("lost-shards").startswith("unreadable at the replica")
        assert deep == found | {"wrong-bytes": "differs in the bytes 0 to 10"}
    done = west.firn.run("site", "verify", "--site", "east")
    assert done.returncode == 3 and "  lost-row (version null): missing at the replica\n" in done.stdout
    assert east.firn.json("site", "verify", "--bucket", "healthy")["complete"]


def test_verify_never_succeeds_on_a_part_of_its_input(make_site, proxy_for):
    east, west = make_site("east"), make_site("west")
    proxy = proxy_for(west)
    east.add(west)
    east.s3.create_bucket(Bucket="data")
    east.s3.put_object(Bucket="data", Key="key", Body=b"bytes")
    east.settle()
    assert "No replica matches" in east.firn.refused("site", "verify", "--bucket", "other")
    assert "no site named north" in east.firn.refused("site", "verify", "--site", "north")

    proxy.hook = lambda call, _: site_proxy.DROP if call == "verify-hash" else None
    result = east.firn.json("site", "verify", "--deep", code=1)
    assert not result["complete"] and "unreachable" in result["replicas"][0]["error"]
    proxy.hook = lambda call, _: site_proxy.DROP if call == "summary" else None
    done = east.firn.run("site", "verify")
    assert done.returncode == 1 and "cannot list the buckets of site west" in done.stdout


@pytest.mark.faults_only
def test_deep_verify_hashes_each_byte_of_a_version_that_takes_several_steps(pair):
    east, _ = pair
    east.s3.create_bucket(Bucket="data")
    part = os.urandom(5 * MIB)
    east.s3.put_object(Bucket="data", Key="a", Body=part)
    target = {"Bucket": "data", "Key": "large"}
    target["UploadId"] = east.s3.create_multipart_upload(**target)["UploadId"]

    def copy_part(number):
        copied = east.s3.upload_part_copy(**target, PartNumber=number, CopySource="data/a")
        return {"PartNumber": number, "ETag": copied["CopyPartResult"]["ETag"]}

    with ThreadPoolExecutor(4) as pool:
        east.s3.complete_multipart_upload(**target, MultipartUpload={"Parts": list(pool.map(copy_part, range(1, 27)))})
    east.s3.put_object(Bucket="data", Key="z", Body=b"last")
    east.settle()
    (replica,) = east.firn.json("site", "verify", "--deep")["replicas"]
    assert (replica["versions"], replica["hashed_bytes"]) == (3, 27 * len(part) + 4)


def test_a_stream_that_fails_in_the_middle_stalls_until_its_version_becomes_a_listed_hole(pair):
    east, west = pair
    east.s3.create_bucket(Bucket="data")
    east.settle()
    west.server.kill()
    east.s3.put_object(Bucket="data", Key="damaged", Body=os.urandom(20 * MIB))
    stripes = {(record.extent_bytes, record.stripe) for record in records.records_of(east.server.drives[0])}
    extent_bytes, last = max(stripes)
    assert last > 1
    damage_extent(east.server, extent_bytes, last // 2)
    west.server.start()

    def problem():
        return next((row["problem"] for row in west.replicas() if row["state"] == "stalled"), None)

    message = eventually(problem, explain=west.status)
    assert "damaged" in message and "could not read all of the bytes" in message
    assert "Contents" not in west.s3.list_objects_v2(Bucket="data")

    west.firn.json("site", "skip", "--bucket", "data")
    east.settle()
    (replica,) = east.firn.json("site", "verify")["replicas"]
    assert (replica["holes"], replica["differences"]) == ([{"key": "damaged", "version": "null"}], [])
