"""Replication targets, and Put, Get and DeleteBucketReplication."""

import shutil

import pytest
from botocore.exceptions import ClientError

from harness.bucket_replication import Link, StoreProxy, admin, put_rules, rule, versioned_bucket
from harness.server import FirnServer, free_port
from harness.tier_proxy import s3_error

TAG = {"Key": "copy", "Value": "yes"}


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    """Its own buckets also serve as targets."""
    started = FirnServer(tmp_path_factory.mktemp("rules")).start()
    yield started
    started.kill()
    shutil.rmtree(started.root, ignore_errors=True)


@pytest.fixture(scope="module")
def link(source):
    return Link(source, source)


def code_of(call, *arguments, **fields):
    with pytest.raises(ClientError) as raised:
        call(*arguments, **fields)
    return raised.value.response["Error"]["Code"]


def without(fields, *names):
    return {name: value for name, value in fields.items() if name not in names}


def legacy(arn, prefix):
    return {"ID": f"v1-{prefix}", "Status": "Enabled", "Prefix": prefix, "Destination": {"Bucket": arn}}


def test_a_configuration_is_returned_as_written_until_it_is_deleted(link):
    s3, bucket = link.s3, versioned_bucket(link.s3)
    assert code_of(s3.get_bucket_replication, Bucket=bucket) == "ReplicationConfigurationNotFoundError"
    modifications = {"ReplicaModifications": {"Status": "Enabled"}}
    for rules in ([legacy(link.arn, "a/"), legacy(link.arn, "b/")],
                  [rule(link.arn, 1, existing=True, Destination={"Bucket": link.arn, "StorageClass": "STANDARD_IA"}),
                   rule(link.arn, 2, markers=False, Filter={"Tag": TAG}, Status="Disabled"),
                   rule(link.arn, 3, markers=False, Filter={"And": {"Prefix": "<&>", "Tags": [TAG]}}),
                   rule(link.arn, 0, SourceSelectionCriteria=modifications)]):
        put_rules(s3, bucket, *rules, role="arn:aws:iam::123456789012:role/any")
        assert s3.get_bucket_replication(Bucket=bucket)["ReplicationConfiguration"] == {
            "Role": "arn:aws:iam::123456789012:role/any", "Rules": rules}

    suspend = {"Bucket": bucket, "VersioningConfiguration": {"Status": "Suspended"}}
    assert code_of(s3.put_bucket_versioning, **suspend) == "InvalidBucketState"
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    assert bucket in link.firn.refused("replication-target", "remove", link.name)
    for _ in range(2):
        s3.delete_bucket_replication(Bucket=bucket)
    assert code_of(s3.get_bucket_replication, Bucket=bucket) == "ReplicationConfigurationNotFoundError"
    s3.put_bucket_versioning(**suspend)
    assert code_of(put_rules, s3, bucket, rule(link.arn)) == "InvalidRequest"


def test_invalid_and_unsupported_rules_are_rejected(link):
    arn, on = link.arn, {"Status": "Enabled"}

    def to(**fields):
        return [rule(arn, Destination={"Bucket": arn, **fields})]

    cases = {
        "MalformedXML": [[], [rule(arn, Status="On")], [rule(arn, Prefix="a")],
                         [rule(arn, markers=False, Filter={"Prefix": "a", "Tag": TAG})]],
        "InvalidArgument": [[rule("bucket")], [rule(arn, 1), rule(arn, 2, ID="rule-1")], [rule(arn, ID="x" * 256)]],
        "InvalidRequest": [[rule("arn:aws:s3:::unknown")], [rule(arn.replace(link.name, "unknown"))], [rule(arn + "x")],
                           [rule(arn), rule(arn, ID="same priority")], [rule(arn, -1)],
                           [rule(arn, Filter={"Tag": TAG})],
                           [without(rule(arn), "Priority")], [without(rule(arn), "DeleteMarkerReplication")],
                           [legacy(arn, "a") | {"Priority": 1}], [legacy(arn, "a"), legacy(arn, "ab")],
                           [legacy(arn, "a"), rule(arn)], [rule(arn, number) for number in range(1001)],
                           to(EncryptionConfiguration={"ReplicaKmsKeyID": "key"}),
                           [rule(arn, SourceSelectionCriteria={"SseKmsEncryptedObjects": on})]],
        "InvalidStorageClass": [to(StorageClass="COLD")],
        "NotImplemented": [to(Account="123456789012"), to(AccessControlTranslation={"Owner": "Destination"}),
                           to(Metrics=on), to(ReplicationTime=on | {"Time": {"Minutes": 15}})],
    }
    for code, configurations in cases.items():
        for rules in configurations:
            assert code_of(put_rules, link.s3, link.bucket, *rules) == code, rules[:2]
    assert code_of(link.s3.get_bucket_replication, Bucket=link.bucket) == "ReplicationConfigurationNotFoundError"


def test_the_document_of_minios_client_is_accepted_without_deletion_of_versions(source, link):
    def put(deletes):
        document = f"""<ReplicationConfiguration><Rule><ID>x</ID><Status>Enabled</Status><Priority>0</Priority>
            <DeleteMarkerReplication><Status>Enabled</Status></DeleteMarkerReplication>
            <DeleteReplication><Status>{deletes}</Status></DeleteReplication>
            <Destination><Bucket>arn:minio:replication::0b8c5e0a-77c1:{link.destination}</Bucket></Destination>
            <Filter><Prefix></Prefix><And></And><Tag></Tag></Filter></Rule><Role></Role></ReplicationConfiguration>"""
        return source.wire().put(f"/{bucket}", query=[("replication", None)], body=document.encode()).status

    bucket = versioned_bucket(link.s3)
    assert (put("Enabled"), put("Sometimes"), put("Disabled")) == (501, 400, 200)
    link.s3.delete_bucket(Bucket=bucket)


def test_a_destination_must_select_one_target_other_than_the_bucket_itself(source):
    first = Link(source, source)
    plain = f"arn:aws:s3:::{first.destination}"
    put_rules(first.s3, first.bucket, rule(plain))
    assert first.row()["bucket"] == first.bucket
    assert code_of(put_rules, first.s3, first.destination, rule(first.arn)) == "InvalidRequest"

    second = Link(source, source, bucket=first.bucket, destination=first.destination)
    assert code_of(put_rules, first.s3, first.bucket, rule(plain)) == "InvalidRequest"
    put_rules(first.s3, first.bucket, rule(plain), role=second.arn.replace("firn", "minio"))
    assert second.row()["bucket"] == first.bucket
    first.firn.json("replication-target", "remove", first.name)
    assert first.name not in first.firn.text("replication-target", "list")


def test_a_target_is_probed_before_it_is_added(source, link):
    firn, s3 = admin(source, source), link.s3
    s3.create_bucket(Bucket="unversioned")

    def rejection(bucket, url=source.endpoint):
        return firn.refused("replication-target", "add", "new", "--url", url, "--bucket", bucket)

    assert "NoSuchBucket" in rejection("missing")
    assert "versioning" in rejection("unversioned")
    assert "cannot connect" in rejection(link.destination, f"http://127.0.0.1:{free_port()}")
    assert "--allow-onward-replication" in rejection(Link(source, source).configure().bucket)
    with StoreProxy(source) as proxy:
        proxy.script = lambda request: proxy.store_unverified(request) if request.method == "PUT" else None
        assert "wrong Content-MD5" in rejection(link.destination, proxy.url)
        proxy.script = lambda request: s3_error(403, "AccessDenied") if request.method == "PUT" else None
        assert "AccessDenied" in rejection(link.destination, proxy.url)
    assert "--replace" in firn.refused(*link.add_words)
    assert firn.text(*link.add_words, "--replace").endswith(link.arn + "\n")
    assert link.versions() == []
    firn.environment["FIRN_REMOTE_SECRET_KEY"] = "a-wrong-secret"
    assert "SignatureDoesNotMatch" in rejection(link.destination)
    listed = firn.text("replication-target", "list", "--json")
    assert '"new"' not in listed
    assert source.secret_key not in listed + source.log_text()
