"""SSE-S3, SSE-KMS and SSE-C through the S3 API."""

import base64
import hashlib
import itertools
import zlib

import pytest
from botocore.exceptions import ClientError

from harness import encryption, tiers
from harness.certificates import Authority
from harness.encryption import (
    BLOCK,
    CUSTOMER_KEY,
    OTHER_CUSTOMER_KEY,
    WRITE,
    customer,
    kms,
    master_keys,
    mode_of,
    read_key,
    set_default,
)
from harness.firn import Firn
from harness.identities import allow, document, make_user, unique
from harness.metadata_rows import decompressed
from harness.wire import md5_header

MIB = 1 << 20
ENCRYPTED = ["s3", "kms", "c"]
SSE = "x-amz-server-side-encryption"

make_tier = tiers.make_tier


@pytest.fixture(scope="module")
def server(server_with_keys):
    return server_with_keys


@pytest.fixture(scope="module")
def s3(server):
    return server.client()


def new_bucket(s3):
    s3.create_bucket(Bucket=(name := unique("b").lower()))
    return name


def failure(call, **parameters):
    with pytest.raises(ClientError) as raised:
        call(**parameters)
    return raised.value.response["ResponseMetadata"]["HTTPStatusCode"], raised.value.response["Error"]["Code"]


def content(s3, bucket, key, mode, **more):
    response = s3.get_object(Bucket=bucket, Key=key, **read_key(mode), **more)
    assert mode_of(response) == mode
    return response["Body"].read()


def check_ranges(s3, where, body, edges, rng):
    """Ranges that begin or end beside each edge, and some at random. `where` is the bucket, the key and the mode."""
    assert content(s3, *where) == body
    ranges = [sorted(rng.choices(range(len(body)), k=2)) for _ in range(2)]
    for edge in edges:
        ranges += [(edge - 1, edge), (edge, edge + rng.randrange(3 * BLOCK)), (edge - 999, edge - 1)]
    for first, last in ranges:
        assert content(s3, *where, Range=f"bytes={first}-{last}") == body[first : last + 1], (first, last)


def upload(s3, bucket, key, mode, parts):
    """A part is its bytes, or the parameters of a part copy."""
    created = s3.create_multipart_upload(Bucket=bucket, Key=key, **WRITE[mode])
    target = {"Bucket": bucket, "Key": key, "UploadId": created["UploadId"], **read_key(mode)}
    listed, responses = [], [created]
    for number, part in enumerate(parts, 1):
        if isinstance(part, bytes):
            responses.append(s3.upload_part(PartNumber=number, Body=part, **target))
        else:
            responses.append(s3.upload_part_copy(PartNumber=number, **part, **target))
        listed.append({"PartNumber": number, "ETag": responses[-1].get("CopyPartResult", responses[-1])["ETag"]})
    completed = s3.complete_multipart_upload(MultipartUpload={"Parts": listed}, **target)
    assert {mode_of(each) for each in responses} == {mode}
    assert mode == "c" or mode_of(completed) == mode


def part_of(bucket, key, mode, first, end):
    return {"CopySource": f"{bucket}/{key}", "CopySourceRange": f"bytes={first}-{end - 1}",
            **read_key(mode, "CopySource")}


def written_bytes(server):
    return sum(drive["appended_bytes"] for drive in server.status()["drives"])


def customer_headers(key=CUSTOMER_KEY):
    return {f"{SSE}-customer-algorithm": "AES256", f"{SSE}-customer-key": base64.b64encode(key).decode(),
            f"{SSE}-customer-key-md5": base64.b64encode(hashlib.md5(key).digest()).decode()}


@pytest.mark.parametrize("mode", ENCRYPTED)
def test_bodies_of_every_size_keep_their_length_etag_and_checksum(s3, bucket, rng, mode):
    for size in (0, 1, 16_368, 16_369, BLOCK - 1, BLOCK, BLOCK + 1, 64 * BLOCK, 4 * MIB + 7):
        body, key = rng.randbytes(size), f"{size}"
        put = s3.put_object(Bucket=bucket, Key=key, Body=body, ChecksumAlgorithm="CRC32", **WRITE[mode])
        head = s3.head_object(Bucket=bucket, Key=key, ChecksumMode="ENABLED", **read_key(mode))
        [listed] = s3.list_objects_v2(Bucket=bucket, Prefix=key, MaxKeys=1)["Contents"]
        assert (mode_of(put), mode_of(head), head["ContentLength"], listed["Size"]) == (mode, mode, size, size)
        assert head.get("SSEKMSKeyId") == WRITE[mode].get("SSEKMSKeyId")
        assert head["ChecksumCRC32"] == base64.b64encode(zlib.crc32(body).to_bytes(4, "big")).decode()
        assert put["ETag"] == head["ETag"] == listed["ETag"]
        assert (put["ETag"] == f'"{hashlib.md5(body).hexdigest()}"') == (mode != "c")
        assert content(s3, bucket, key, mode) == body
    check_ranges(s3, (bucket, key, mode), body, [BLOCK, 16 * BLOCK, 64 * BLOCK], rng)
    for wrong in (b"small", body):
        assert failure(s3.put_object, Bucket=bucket, Key="wrong", Body=wrong, **WRITE[mode],
                       ContentMD5=base64.b64encode(bytes(16)).decode()) == (400, "BadDigest")


@pytest.mark.parametrize("mode", ["kms", "c"])
def test_uneven_parts_are_read_by_range_and_by_number(s3, bucket, rng, mode):
    parts = [rng.randbytes(size) for size in (5 * MIB + 1, 81 * BLOCK, 77)]
    upload(s3, bucket, "parts", mode, parts)
    check_ranges(s3, (bucket, "parts", mode), b"".join(parts), itertools.accumulate(map(len, parts[:2])), rng)
    assert [content(s3, bucket, "parts", mode, PartNumber=number) for number in (1, 2, 3)] == parts
    attributes = s3.get_object_attributes(Bucket=bucket, Key="parts", ObjectAttributes=["ObjectParts"],
                                          **read_key(mode))
    assert [part["Size"] for part in attributes["ObjectParts"]["Parts"]] == [len(part) for part in parts]


def test_a_copy_has_the_encryption_of_its_request_and_never_that_of_its_source(s3, bucket, rng):
    other = new_bucket(s3)
    for source, size in itertools.product(WRITE, (0, 900, 3 * BLOCK + 5)):
        body = rng.randbytes(size)
        s3.put_object(Bucket=bucket, Key="source", Body=body, Metadata={"kept": "yes"}, **WRITE[source])
        for target in WRITE:
            copied = s3.copy_object(Bucket=other, Key=target, CopySource=f"{bucket}/source", **WRITE[target],
                                    **read_key(source, "CopySource"))
            assert mode_of(copied) == target
            assert (copied["CopyObjectResult"]["ETag"] == f'"{hashlib.md5(body).hexdigest()}"') == (target != "c")
            if size > BLOCK:
                upload(s3, other, f"part-{target}", target, [part_of(bucket, "source", source, 7, size - 3)])
                assert content(s3, other, f"part-{target}", target) == body[7:-3]
        s3.delete_object(Bucket=bucket, Key="source")
        for target in WRITE:
            assert content(s3, other, target, target, ChecksumMode="ENABLED") == body
            assert s3.head_object(Bucket=other, Key=target, **read_key(target))["Metadata"] == {"kept": "yes"}


def test_copies_between_master_keys_move_no_bytes_and_outlive_the_old_key(make_server, rng):
    server = make_server(environment=master_keys()).start()
    s3, body = server.client(), rng.randbytes(11 * MIB)
    bucket, other = new_bucket(s3), new_bucket(s3)
    before = written_bytes(server)
    upload(s3, bucket, "source", "kms", [body[: 6 * MIB], body[6 * MIB :]])
    uploaded = written_bytes(server)
    s3.copy_object(Bucket=other, Key="copy", CopySource=f"{bucket}/source", **WRITE["s3"])
    ranges = [(MIB + 1, 7 * MIB), (3, 5 * MIB + 9)]
    upload(s3, other, "parts", "s3", [part_of(bucket, "source", "kms", *each) for each in ranges])
    upload(s3, other, "again", "s3", [part_of(other, "parts", "s3", 5 * MIB + 2, 10 * MIB + 500)])
    assert uploaded - before > len(body) and written_bytes(server) - uploaded < MIB
    set_default(s3, bucket, "sales")

    server.environment = master_keys("main")
    server.restart()
    joined = b"".join(body[first:end] for first, end in ranges)
    assert content(s3, other, "copy", "s3") == body
    check_ranges(s3, (other, "parts", "s3"), joined, [5 * MIB - 1, 6 * MIB - 1], rng)
    assert content(s3, other, "again", "s3") == joined[5 * MIB + 2 : 10 * MIB + 500]

    # Without its key, nothing of the first bucket is read, and nothing is written there in plain.
    assert s3.head_object(Bucket=bucket, Key="source")["ContentLength"] == len(body)
    assert failure(s3.get_object, Bucket=bucket, Key="source")[0] in (400, 503)
    assert failure(s3.copy_object, Bucket=other, Key="new", CopySource=f"{bucket}/source")[0] in (400, 503)
    assert failure(s3.put_object, Bucket=bucket, Key="new", Body=b"secret")[0] in (400, 503)
    assert failure(s3.create_multipart_upload, Bucket=bucket, Key="new")[0] in (400, 503)
    assert failure(s3.copy_object, Bucket=bucket, Key="new", CopySource=f"{other}/copy")[0] in (400, 503)
    assert [each["Key"] for each in s3.list_objects_v2(Bucket=bucket)["Contents"]] == ["source"]


def test_the_bucket_default_applies_to_new_objects_that_ask_for_nothing(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="old", Body=b"old")
    assert failure(set_default, s3=s3, bucket=bucket, kms_key="unknown") == (400, "KMS.NotFoundException")
    set_default(s3, bucket, "legal")
    [rule] = s3.get_bucket_encryption(Bucket=bucket)["ServerSideEncryptionConfiguration"]["Rules"]
    assert rule["ApplyServerSideEncryptionByDefault"] == {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": "legal"}
    assert s3.put_object(Bucket=bucket, Key="new", Body=b"new")["SSEKMSKeyId"] == "legal"
    assert s3.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/old")["SSEKMSKeyId"] == "legal"
    assert s3.create_multipart_upload(Bucket=bucket, Key="parts")["SSEKMSKeyId"] == "legal"
    for mode in ENCRYPTED:
        assert mode_of(s3.put_object(Bucket=bucket, Key=mode, Body=b"asked", **WRITE[mode])) == mode
    assert server.wire().put(f"/{bucket}/renamed", query=[("renameObject", "")],
                             headers={"x-amz-rename-source": "c"}).status == 200
    assert content(s3, bucket, "renamed", "c") == b"asked"
    assert content(s3, bucket, "old", "plain") == content(s3, bucket, "copy", "kms") == b"old"
    s3.copy_object(Bucket=bucket, Key="old", CopySource=f"{bucket}/old", **WRITE["s3"])
    assert content(s3, bucket, "old", "s3") == b"old"
    s3.delete_bucket_encryption(Bucket=bucket)
    assert mode_of(s3.put_object(Bucket=bucket, Key="later", Body=b"")) == "plain"
    assert content(s3, bucket, "new", "kms") == b"new"


@pytest.mark.parametrize(("rule", "code"), [
    ("", "MalformedXML"),
    ("<{0}><SSEAlgorithm>DES</SSEAlgorithm></{0}>", "MalformedXML"),
    ("<{0}><SSEAlgorithm>aws:kms:dsse</SSEAlgorithm></{0}>", "NotImplemented"),
    ("<{0}><SSEAlgorithm>AES256</SSEAlgorithm><KMSMasterKeyID>main</KMSMasterKeyID></{0}>", "InvalidArgument"),
    ("<{0}><SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>a&#10;b/main</KMSMasterKeyID></{0}>", "InvalidArgument"),
    ("<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes>", "NotImplemented"),
])
def test_a_default_that_would_not_be_enforced_is_rejected(server, s3, bucket, rule, code):
    root, rule = "ServerSideEncryptionConfiguration", rule.format("ApplyServerSideEncryptionByDefault")
    body = f"<{root}><Rule>{rule}</Rule></{root}>".encode()
    headers = {"content-md5": md5_header(body)}
    assert server.wire().put(f"/{bucket}", body, query=[("encryption", "")], headers=headers).code == code
    assert failure(s3.get_bucket_encryption, Bucket=bucket)[0] == 404


@pytest.mark.parametrize("size", [0, 100_000])
def test_every_read_of_an_sse_c_object_needs_its_key(s3, bucket, size):
    s3.put_object(Bucket=bucket, Key="c", Body=bytes(size), **customer())
    s3.put_object(Bucket=bucket, Key="plain", Body=bytes(size))
    reads = [(s3.get_object, {}), (s3.head_object, {}), (s3.get_object_attributes, {"ObjectAttributes": ["Checksum"]})]
    for call, more in reads:
        assert failure(call, Bucket=bucket, Key="c", **more)[0] == 400
        assert failure(call, Bucket=bucket, Key="c", **more, **customer(OTHER_CUSTOMER_KEY))[0] == 403
        assert failure(call, Bucket=bucket, Key="plain", **more, **customer())[0] == 400
    copy = {"Bucket": bucket, "Key": "c", "CopySource": f"{bucket}/c", **customer(OTHER_CUSTOMER_KEY)}
    assert failure(s3.copy_object, **copy) == (400, "InvalidRequest")
    assert failure(s3.copy_object, **copy, **customer(OTHER_CUSTOMER_KEY, "CopySource")) == (403, "AccessDenied")
    s3.copy_object(**copy, **customer(prefix="CopySource"))
    assert s3.get_object(Bucket=bucket, Key="c", **customer(OTHER_CUSTOMER_KEY))["Body"].read() == bytes(size)
    assert failure(s3.get_object, Bucket=bucket, Key="c", **customer()) == (403, "AccessDenied")


def test_the_parts_of_an_sse_c_upload_need_its_key(s3, bucket):
    created = s3.create_multipart_upload(Bucket=bucket, Key="k", ChecksumAlgorithm="CRC32", **customer())
    target = {"Bucket": bucket, "Key": "k", "UploadId": created["UploadId"]}
    first, again = (s3.upload_part(PartNumber=1, Body=b"part", **target, **customer()) for _ in range(2))
    assert first["ETag"] == again["ETag"]
    parts = {"Parts": [{"PartNumber": 1, "ETag": first["ETag"], "ChecksumCRC32": first["ChecksumCRC32"]}]}
    for wrong in ({}, customer(OTHER_CUSTOMER_KEY)):
        assert failure(s3.upload_part, PartNumber=1, Body=b"other", **target, **wrong) == (400, "InvalidRequest")
        assert failure(s3.complete_multipart_upload, MultipartUpload=parts, **target, **wrong)[0] == 400
    s3.complete_multipart_upload(MultipartUpload=parts, **target, **customer())
    assert content(s3, bucket, "k", "c") == b"part"


def test_a_part_of_a_plain_upload_cannot_ask_for_encryption(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="source", Body=b"secret")
    upload_id = s3.create_multipart_upload(Bucket=bucket, Key="k")["UploadId"]
    query = [("partNumber", "1"), ("uploadId", upload_id)]
    for asked in ({SSE: "AES256"}, {SSE: "aws:kms"}, customer_headers()):
        for body, source in ((b"secret", {}), (b"", {"x-amz-copy-source": f"{bucket}/source"})):
            assert server.wire().put(f"/{bucket}/k", body, query=query, headers=asked | source).code == "InvalidRequest"
    assert "Parts" not in s3.list_parts(Bucket=bucket, Key="k", UploadId=upload_id)


def test_invalid_headers_store_nothing_and_no_error_repeats_a_key(server, s3, bucket):
    wire, valid = server.wire(), customer_headers()
    cases = [
        ({SSE: "AES128"}, "InvalidArgument"),
        ({SSE: ""}, "InvalidArgument"),
        ({SSE: "aws:kms:dsse"}, "NotImplemented"),
        ({f"{SSE}-aws-kms-key-id": "main"}, "InvalidArgument"),
        ({SSE: "AES256", f"{SSE}-aws-kms-key-id": "main"}, "InvalidArgument"),
        ({SSE: "aws:kms", f"{SSE}-aws-kms-key-id": "unknown"}, "KMS.NotFoundException"),
        ({SSE: "aws:kms", f"{SSE}-context": base64.b64encode(b"[1]").decode()}, "InvalidArgument"),
        (valid | {SSE: "AES256"}, "InvalidArgument"),
        (valid | {f"{SSE}-customer-algorithm": "AES128"}, "InvalidEncryptionAlgorithmError"),
        (valid | {f"{SSE}-customer-key-md5": base64.b64encode(bytes(16)).decode()}, "InvalidArgument"),
        (customer_headers(CUSTOMER_KEY[:16]), "InvalidArgument"),
        *(({name: valid[name] for name in valid if name != missing}, "InvalidArgument") for missing in valid),
    ]
    for headers, code in cases:
        response = wire.put(f"/{bucket}/k", b"body", headers=headers)
        assert response.code == code, headers
        assert valid[f"{SSE}-customer-key"][:20].encode() not in response.body
    public = allow("s3:PutObject", f"arn:aws:s3:::{bucket}/*", Principal="*")
    s3.put_bucket_policy(Bucket=bucket, Policy=document(public))
    in_query = {"query": [(SSE, "AES256")], "body": b"body"}
    assert wire.put(f"/{bucket}/k", **in_query, sign=False).code == "InvalidArgument"
    assert "Contents" not in s3.list_objects_v2(Bucket=bucket)
    assert wire.put(f"/{bucket}/k", **in_query).headers[SSE] == "AES256"
    context = base64.b64encode(b'{"team":"sales"}').decode()
    put = s3.put_object(Bucket=bucket, Key="k", ServerSideEncryption="aws:kms", SSEKMSEncryptionContext=context,
                        BucketKeyEnabled=True)
    assert (put["SSEKMSEncryptionContext"], put["BucketKeyEnabled"]) == (context, True)
    assert wire.get(f"/{bucket}/k", headers={SSE: "aws:kms"}).code == "InvalidArgument"


def test_without_a_master_key_only_sse_c_works_and_only_over_tls(make_server, tmp_path):
    server = make_server().start()
    s3 = server.client()
    bucket = new_bucket(s3)
    assert failure(s3.put_object, Bucket=bucket, Key="k", **customer()) == (400, "InvalidArgument")
    for mode in ("s3", "kms"):
        assert failure(s3.put_object, Bucket=bucket, Key="k", **WRITE[mode]) == (501, "NotImplemented")
    assert failure(set_default, s3=s3, bucket=bucket) == (501, "NotImplemented")
    assert "Contents" not in s3.list_objects_v2(Bucket=bucket)

    authority = Authority(tmp_path / "authority")
    certificate, key = authority.issue("server")
    server.flags += ["--tls-cert", str(certificate), "--tls-key", str(key)]
    server.scheme, server.ca_file = "https", authority.file
    s3 = server.restart().client()
    s3.put_object(Bucket=bucket, Key="k", Body=b"over TLS", **customer())
    assert content(s3, bucket, "k", "c") == b"over TLS"


def test_a_new_default_holds_at_once_on_every_node_and_metadata_group(make_cluster, rng):
    cluster = make_cluster(flags=["--metadata-groups", "2"])
    for node in cluster.nodes:
        node.environment |= master_keys()
    cluster.start()
    clients, body = [node.client(retries=3) for node in cluster.nodes], rng.randbytes(2 * BLOCK)
    buckets = [new_bucket(clients[0]) for _ in range(2)]
    for bucket in buckets:
        assert {mode_of(s3.put_object(Bucket=bucket, Key="k", Body=body)) for s3 in clients} == {"plain"}
        set_default(clients[0], bucket)
        assert {mode_of(s3.put_object(Bucket=bucket, Key="k", Body=body)) for s3 in reversed(clients)} == {"s3"}
    clients[1].copy_object(Bucket=buckets[1], Key="copy", CopySource=f"{buckets[0]}/k")
    assert content(clients[2], buckets[1], "copy", "s3") == body


def test_the_tag_count_needs_the_right_to_read_tags(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Tagging="a=1&b=2")
    for actions, count in ((["s3:GetObject"], None), (["s3:GetObject", "s3:GetObjectTagging"], 2)):
        assert make_user(server, allow(actions)).s3.get_object(Bucket=bucket, Key="k").get("TagCount") == count


def test_tiered_versions_are_read_and_copied(server, s3, bucket, make_tier, rng):
    tier, body = make_tier().add(server), rng.randbytes(5 * BLOCK + 3)
    for mode in ENCRYPTED:
        s3.put_object(Bucket=bucket, Key=f"cold/{mode}", Body=body, **WRITE[mode])
    rules = {"Rules": [tiers.transition_rule(tier.name, "cold/")]}
    s3.put_bucket_lifecycle_configuration(Bucket=bucket, LifecycleConfiguration=rules)
    tiers.await_tiered(server, bucket, len(ENCRYPTED))
    for mode in ENCRYPTED:
        check_ranges(s3, (bucket, f"cold/{mode}", mode), body, [2 * BLOCK], rng)
        s3.copy_object(Bucket=bucket, Key=mode, CopySource=f"{bucket}/cold/{mode}", **kms("legal"),
                       **read_key(mode, "CopySource"))
        assert content(s3, bucket, mode, "kms") == body
    stored = [tier.s3.get_object(Bucket=tier.bucket, Key=key)["Body"].read() for key in tier.objects()]
    assert sum(map(len, stored)) > 3 * len(body) and not any(body[:32] in each for each in stored)


def test_drives_logs_and_backups_hold_no_plaintext_and_no_key(make_server, tmp_path, rng):
    server = make_server(flags=["--sse-c-over-http"], environment=master_keys()).start()
    s3, wire, needles = server.client(), server.wire(), {}
    bucket, by_default = new_bucket(s3), new_bucket(s3)
    set_default(s3, by_default)

    def marked(name, size):
        """The needle is in every 256 bytes, between random ones that no compression removes."""
        needle = needles.setdefault(name, rng.randbytes(16))
        return b"".join(needle + rng.randbytes(240) for _ in range(size // 256))

    for mode, size in itertools.product(WRITE, (1024, 200_000)):
        name = f"plain {size}" if mode == "plain" else "encrypted"
        s3.put_object(Bucket=bucket, Key=f"{mode}-{size}", Body=marked(name, size), **WRITE[mode])
        upload(s3, bucket, "part", mode, [marked(name, size)])
        for _ in range(3):  # The last read comes from the body cache.
            assert needles[name] in content(s3, bucket, f"{mode}-{size}", mode)
        s3.copy_object(Bucket=by_default, Key=f"{mode}-{size}", CopySource=f"{bucket}/{mode}-{size}",
                       **read_key(mode, "CopySource"))
    # Headers with which other stores mark replicated ciphertext.
    internal = {"x-amz-replication-status": "REPLICA", "x-firn-encryption": "none"}
    body = marked("encrypted", 100_000)
    for name in ("source-replication-request", "internal-server-side-encryption-sealed-key",
                 "replication-server-side-encryption-sealed-key"):
        assert wire.put(f"/{by_default}/internal", body, headers={f"x-minio-{name}": "true"}).status == 501
    assert wire.put(f"/{by_default}/internal", body, headers=internal).status == 200
    assert content(s3, by_default, "internal", "s3") == body
    assert wire.get(f"/{by_default}/internal", headers=internal).body == body
    assert wire.put(f"/{by_default}/failed", body, headers={"content-md5": md5_header(b"other")}).code == "BadDigest"
    Firn(server).text("metadata", "backup", str(tmp_path / "backup"))
    (tmp_path / "backup").write_bytes(decompressed((tmp_path / "backup").read_bytes()))
    assert server.stop() == 0

    for name, key in (("customer key", CUSTOMER_KEY), ("master key", base64.b64decode(encryption.MASTER_KEYS["main"]))):
        needles |= {name: key, f"{name} in Base64": base64.b64encode(key)}
    assert encryption.found_in([server.root], needles) == {"plain 1024", "plain 200000"}
    assert encryption.found_in([tmp_path / "backup"], needles) == {"plain 1024"}
