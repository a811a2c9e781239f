"""Checksums in a multipart upload that was created without an algorithm."""

import pytest

from harness import checksums, sigv4

BODIES = [b"a" * (5 << 20), b"the last part"]


@pytest.fixture
def upload(wire, bucket):
    return f"/{bucket}/k", wire.post(f"/{bucket}/k", query={"uploads": None}).text("UploadId")


def checksum_headers(response):
    return {name: value for name, value in response.headers.items() if name.startswith("x-amz-checksum-")}


def put_parts(wire, upload, bodies, algorithm=None):
    """The document that completes the upload. It lists the part checksums if there is an algorithm."""
    path, upload_id = upload
    parts = ""
    for number, body in enumerate(bodies, 1):
        value = algorithm and checksums.b64(algorithm, body)
        headers = {f"x-amz-checksum-{algorithm}": value} if algorithm else {}
        etag = wire.put(path, body=body, query={"partNumber": str(number), "uploadId": upload_id}, headers=headers)
        listed = f"<Checksum{algorithm}>{value}</Checksum{algorithm}>" if algorithm else ""
        parts += f"<Part><PartNumber>{number}</PartNumber><ETag>{etag.headers['etag']}</ETag>{listed}</Part>"
    return f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode()


def complete(wire, upload, document, algorithm, value):
    headers = {f"x-amz-checksum-{algorithm}": value}
    return wire.post(upload[0], body=document, query={"uploadId": upload[1]}, headers=headers)


@pytest.mark.parametrize("algorithm", ["CRC32", "CRC32C", "CRC64NVME", "SHA256"])
def test_a_part_returns_the_checksum_it_was_sent(wire, upload, algorithm):
    path, query = upload[0], {"partNumber": "1", "uploadId": upload[1]}
    sent = {f"x-amz-checksum-{algorithm.lower()}": checksums.b64(algorithm, b"part")}
    assert checksum_headers(wire.put(path, body=b"part", query=query, headers=sent)) == sent
    trailing = wire.put_chunked(path, [b"part"], query, mode=sigv4.UNSIGNED_TRAILER, trailers=list(sent.items()))
    assert checksum_headers(trailing) == sent


def test_a_part_without_a_checksum_returns_none(wire, bucket, upload):
    path, query = upload[0], {"partNumber": "1", "uploadId": upload[1]}
    assert checksum_headers(wire.put(path, body=b"part", query=query)) == {}
    wire.put(f"/{bucket}/source", body=b"part")
    copied = wire.put(path, query=query, headers={"x-amz-copy-source": f"{bucket}/source"})
    assert (copied.status, b"Checksum" in copied.body) == (200, False)


@pytest.mark.parametrize("algorithm", ["CRC32", "CRC32C", "SHA256"])
def test_complete_accepts_a_checksum_that_is_not_stored(wire, upload, algorithm):
    document = put_parts(wire, upload, [b"part"])
    for _ in range(2):  # The second is a retry.
        response = complete(wire, upload, document, algorithm, checksums.composite(algorithm, [b"part"]))
        assert response.text("ChecksumCRC64NVME") == checksums.b64("CRC64NVME", b"part"), response


@pytest.mark.parametrize(
    "algorithm, checksum",
    [
        ("CRC32", lambda bodies: checksums.b64("CRC32", b"".join(bodies))),
        ("CRC32", lambda bodies: checksums.composite("CRC32", bodies)),
        ("SHA256", lambda bodies: checksums.composite("SHA256", bodies)),
    ],
    ids=["full-object", "composite", "hash"],
)
def test_complete_compares_its_checksum_with_the_listed_parts(wire, upload, algorithm, checksum):
    document = put_parts(wire, upload, BODIES, algorithm)
    assert complete(wire, upload, document, algorithm, checksum(BODIES[::-1])).code == "BadDigest"
    assert complete(wire, upload, document, algorithm, checksum(BODIES)).status == 200


def test_complete_compares_the_stored_crc64nvme(wire, upload):
    document = put_parts(wire, upload, [b"part"])
    assert complete(wire, upload, document, "CRC64NVME", checksums.b64("CRC64NVME", b"other")).code == "BadDigest"
    assert complete(wire, upload, document, "CRC64NVME", checksums.b64("CRC64NVME", b"part")).status == 200


def test_a_copied_part_without_a_checksum_does_not_fail_a_correct_one(wire, bucket, upload):
    wire.put(f"/{bucket}/source", body=b"part", headers={"x-amz-checksum-crc32": checksums.b64("CRC32", b"part")})
    etag = wire.put(
        upload[0], query={"partNumber": "1", "uploadId": upload[1]}, headers={"x-amz-copy-source": f"{bucket}/source"}
    ).text("ETag")
    part = f"<Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part>"
    document = f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>".encode()
    assert complete(wire, upload, document, "CRC64NVME", checksums.b64("CRC64NVME", b"part")).status == 200
