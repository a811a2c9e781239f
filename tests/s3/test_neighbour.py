"""The production profile's key has a grant for its own bucket, and no right in the neighbour's."""

import pytest

from harness.production import NEIGHBOUR_BUCKET
from harness.sites import contents
from harness.wire import md5_header

DELETE = b"<Delete><Object><Key>secret</Key></Object></Delete>"
SUSPEND = b"<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>"
ON_BUCKET = ["", "list-type", "versions", "uploads", "location", "policy", "acl", "tagging", "encryption", "versioning"]


@pytest.fixture
def own(production, production_bucket):
    """Checks that the key works, and that the test changes nothing of the neighbour's."""
    before = contents(production.s3, NEIGHBOUR_BUCKET)
    assert production.client_side.wire().put(f"/{production_bucket}/mine", b"mine").status == 200
    yield production_bucket
    assert contents(production.s3, NEIGHBOUR_BUCKET) == before


def test_the_key_cannot_read_or_list_the_neighbours_bucket(production, own):
    wire, secret = production.client_side.wire(), f"/{NEIGHBOUR_BUCKET}/secret"
    version = production.s3.head_object(Bucket=NEIGHBOUR_BUCKET, Key="secret")["VersionId"]
    responses = [
        *(wire.get(f"/{NEIGHBOUR_BUCKET}", query={name: "2" if name == "list-type" else None} if name else {})
          for name in ON_BUCKET),
        *(wire.get(secret, query=query) for query in ({}, {"versionId": version}, {"tagging": None}, {"acl": None})),
        wire.get(f"/{NEIGHBOUR_BUCKET}/absent"),
        wire.head(f"/{NEIGHBOUR_BUCKET}"),
        wire.head(secret),
        wire.send("GET", wire.presigned("GET", secret), {"host": wire.host}),
        wire.put(f"/{own}/stolen", headers={"x-amz-copy-source": secret}),
    ]
    assert [each.status for each in responses] == [403] * len(responses)
    assert NEIGHBOUR_BUCKET.encode() not in wire.get("/").body


def test_the_key_cannot_change_the_neighbours_bucket(production, own):
    wire, bucket, secret = production.client_side.wire(), f"/{NEIGHBOUR_BUCKET}", f"/{NEIGHBOUR_BUCKET}/secret"
    responses = [
        wire.put(secret, b"changed"),
        wire.put(f"{bucket}/new", b"new"),
        wire.put(secret, headers={"x-amz-copy-source": f"/{own}/mine"}),
        wire.post(secret, query={"uploads": None}),
        wire.delete(secret),
        wire.put(bucket, SUSPEND, query={"versioning": None}),
        wire.delete(bucket, query={"encryption": None}),
        wire.delete(bucket),
    ]
    assert [each.status for each in responses] == [403] * len(responses)
    batch = wire.post(bucket, DELETE, query={"delete": None}, headers={"content-md5": md5_header(DELETE)})
    assert (batch.code or batch.text("Error/Code")) == "AccessDenied"
