"""A bucket with MinIO's dialect beside MinIO itself."""

import json

import pytest

from harness import imports, tiers
from harness.bucket_access import post_form, signed_fields
from harness.dialects import as_minio, keys_of
from harness.identities import allow, document, error_code, root
from harness.minio_differential.comparison import Comparison
from harness.minio_differential.listed import LISTED
from harness.server import REPOSITORY
from harness.tier_proxy import TierProxy

ORIGIN = {"origin": "https://app.example"}


@pytest.fixture(scope="module")
def minio(tmp_path_factory):
    yield from imports.serve(tiers.remote_store("minio", tmp_path_factory.mktemp("minio")))


def test_the_manual_has_exactly_the_listed_differences():
    page = (REPOSITORY / "docs/operations/from-minio.md").read_text()
    section = page.partition("## Where the dialect differs from MinIO")[2].partition("\n## ")[0]
    titles = [line.split("**")[1] for line in section.splitlines() if line.startswith("- **")]
    assert sorted(titles) == sorted(f"{difference.title}." for difference in LISTED)


@pytest.mark.engines
@pytest.mark.faults
def test_random_requests_get_the_same_responses_or_a_listed_difference(minio, make_server, seed, full):
    firn = as_minio(make_server()).start()
    compared = Comparison(minio.wire(), firn.wire()).run(seed, 100_000 if full else 5_000)
    print(json.dumps({"requests": compared.requests, "listed": compared.listed, "successes": compared.successes}))
    assert [f"episode {name}: {exchange.describe(fact)}" for name, exchange, fact in compared.unlisted[:20]] == []
    assert compared.successes.total() > compared.requests.total() / 3


def fill_gallery(server, bucket):
    """An application that starts every key with a slash, and asks for a public ACL that MinIO ignores."""
    s3 = server.client()
    s3.put_bucket_policy(Bucket=bucket,
                         Policy=document(allow("s3:GetObject", f"arn:aws:s3:::{bucket}/faces/*", Principal="*")))
    for key in ("/faces/1.png", "/faces/2.png", "/passports/1.png"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"old", ACL="public-read")


def use_gallery(server, bucket):
    s3, wire = server.client(), server.wire()

    def browse(key):
        page = wire.get(f"/{bucket}{key}", query={"response-content-disposition": "inline"}, headers=ORIGIN, sign=False)
        assert page.headers["access-control-allow-origin"] == ORIGIN["origin"]
        return page.body if page.status == 200 else page.status

    assert s3.get_object(Bucket=bucket, Key="/passports/1.png")["Body"].read() == b"old"
    s3.put_object(Bucket=bucket, Key="/faces/1.png", Body=b"new", ACL="public-read")
    s3.copy_object(Bucket=bucket, Key="/passports/2.png", CopySource=f"{bucket}//faces/2.png", ACL="public-read")
    s3.delete_object(Bucket=bucket, Key="/faces/2.png")
    form = signed_fields(root(server), bucket, {"key": "/passports/3.png", "acl": "public-read"})
    assert post_form(server, bucket, form).status == 204
    assert keys_of(s3, bucket) == ["faces/1.png", "passports/1.png", "passports/2.png", "passports/3.png"]
    assert [browse(key) for key in ("/faces/1.png", "//faces/1.png", "/faces/2.png")] == [b"new", b"new", 404]
    assert {browse(f"{slashes}passports/{n}.png") for slashes in ("/", "//") for n in (1, 2, 3, 4)} == {403}
    assert error_code(s3.put_bucket_policy, Bucket=bucket, Policy=document()) is None
    assert browse("/faces/1.png") == 403


@pytest.mark.engines
def test_an_application_runs_unchanged_after_an_import_through_a_proxy(minio, server):
    move = imports.Migration(minio, server).create()
    fill_gallery(minio, move.bucket)

    def hide_the_server(request):
        answer = imports.forward(proxy, request)
        answer.headers["server"] = "nginx"
        answer.headers.pop("transfer-encoding", None)
        return answer

    with TierProxy(minio) as proxy:
        proxy.script, move.url = hide_the_server, proxy.url
        move.run("--final")
    for store in (minio, server):
        use_gallery(store, move.bucket)
