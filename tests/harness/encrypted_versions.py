"""Objects in each encryption mode, and scans for their plaintext."""

import base64
import os

from harness.encryption import found_in

MIB = 1 << 20
# Short and frequent, so that every block of every shard would contain it.
MARK = b"plaintext-of-an-encrypted-object"
CUSTOMER_KEY = "customer-key-of-thirty-two-bytes"
FLAGS = ["--sse-c-over-http"]
SSE_C = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": CUSTOMER_KEY}
MODES = {"sse-s3": {"ServerSideEncryption": "AES256"},
         "sse-kms": {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "team"},
         "sse-c": SSE_C}
ENCRYPTION_FIELDS = ("ServerSideEncryption", "SSEKMSKeyId", "SSECustomerAlgorithm")


def master_keys(*names):
    """The environment of a server with these random keys. The first is the default."""
    return {"FIRN_MASTER_KEY": ",".join(f"{name}:{base64.b64encode(os.urandom(32)).decode()}" for name in names)}


def only_default(environment):
    return {"FIRN_MASTER_KEY": environment["FIRN_MASTER_KEY"].split(",")[0]}


def marked(rng, size, mark=MARK):
    return b"".join(mark + rng.randbytes(1024 - len(mark)) for _ in range(size // 1024 + 1))[:size]


def found_on_drives(server, *needles):
    """The needles that occur in any file of the server's drives, or in its log."""
    return set(found_in([server.log_path, *server.drives], {needle: needle for needle in needles}))


class EncryptedObjects:
    """Writes objects whose keys begin with their mode, and remembers their bodies."""

    def __init__(self, s3, bucket, rng):
        self.s3, self.bucket, self.rng = s3, bucket, rng
        self.bodies, self.parts, self.heads = {}, {}, {}

    def at(self, key):
        """The arguments of a read."""
        return {"Bucket": self.bucket, "Key": key} | (SSE_C if key.startswith("sse-c") else {})

    def copy_source(self, key):
        customer = {f"CopySource{name}": value for name, value in SSE_C.items()} if key.startswith("sse-c") else {}
        return {"CopySource": {"Bucket": self.bucket, "Key": key}} | customer

    def describe(self, s3, key):
        head = s3.head_object(**self.at(key))
        return {name: head.get(name) for name in ("ETag", "ContentLength", *ENCRYPTION_FIELDS)}

    def remember(self, key, body):
        self.bodies[key], self.heads[key] = body, self.describe(self.s3, key)
        assert any(self.heads[key][name] for name in ENCRYPTION_FIELDS)
        return key

    def put(self, mode, name, body):
        body = marked(self.rng, body) if isinstance(body, int) else body
        self.s3.put_object(Bucket=self.bucket, Key=f"{mode}/{name}", Body=body, **MODES[mode])
        return self.remember(f"{mode}/{name}", body)

    def copy(self, mode, name, source):
        self.s3.copy_object(Bucket=self.bucket, Key=f"{mode}/{name}", **self.copy_source(source), **MODES[mode])
        return self.remember(f"{mode}/{name}", self.bodies[source])

    def put_parts(self, mode, name, *parts):
        """A part is a size, or a range copy: (source key, first byte, length)."""
        key, done, bodies = f"{mode}/{name}", [], []
        created = self.s3.create_multipart_upload(Bucket=self.bucket, Key=key, **MODES[mode])
        upload = self.at(key) | {"UploadId": created["UploadId"]}
        for number, part in enumerate(parts, 1):
            if isinstance(part, int):
                bodies.append(marked(self.rng, part))
                etag = self.s3.upload_part(**upload, PartNumber=number, Body=bodies[-1])["ETag"]
            else:
                source, first, length = part
                bodies.append(self.bodies[source][first:first + length])
                copied = self.s3.upload_part_copy(**upload, PartNumber=number, **self.copy_source(source),
                                                  CopySourceRange=f"bytes={first}-{first + length - 1}")
                etag = copied["CopyPartResult"]["ETag"]
            done.append({"PartNumber": number, "ETag": etag})
        self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": done})
        self.parts[key] = bodies
        return self.remember(key, b"".join(bodies))

    def put_each_shape(self, mode, prefix="", parts=True):
        """Sizes around the limits of inline bodies, cipher blocks, pages and packs; uneven parts; range copies."""
        for size in (0, 100, 16_380, 65_521, 262_140, MIB - 10):
            self.put(mode, f"{prefix}{size}", size)
        if not parts:
            return
        uneven = self.put_parts(mode, f"{prefix}uneven", 5 * MIB + 77, 70_001)
        self.put_parts(mode, f"{prefix}ranges", (uneven, 66_000, 5 * MIB + 1), (uneven, 5, 200))
        self.copy(mode, f"{prefix}copy", uneven)

    def expect_readable(self, s3):
        """Whole bodies, ranges across block and part boundaries, and parts."""
        for key, body in self.bodies.items():
            assert self.describe(s3, key) == self.heads[key], key
            assert s3.get_object(**self.at(key))["Body"].read() == body, key
            for first in (first for first in (65_500, 5 * MIB - 20) if first < len(body)):
                ranged = s3.get_object(**self.at(key), Range=f"bytes={first}-{first + 299}")
                assert ranged["Body"].read() == body[first:first + 300], key
            for number, part in enumerate(self.parts.get(key, []), 1):
                assert s3.get_object(**self.at(key), PartNumber=number)["Body"].read() == part, key
        listed = s3.list_objects_v2(Bucket=self.bucket)["Contents"]
        sizes = {row["Key"]: row["Size"] for row in listed if row["Key"] in self.bodies}
        assert sizes == {key: len(body) for key, body in self.bodies.items()}
