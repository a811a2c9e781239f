"""ZIP archives that the console's port sends, and the objects for them."""

import io
import tarfile
import zipfile

GIB = 1 << 30


def contents_of(archive):
    """The bytes of each entry. Reading them verifies their checksums."""
    with zipfile.ZipFile(io.BytesIO(archive)) as opened:
        assert len(set(opened.namelist())) == len(opened.namelist())
        return {name: opened.read(name) for name in opened.namelist()}


def put_batch(server, bucket, objects):
    """Stores many objects much faster than PutObject. A key that ends with a slash becomes a folder marker."""
    items = list(objects.items())
    for start in range(0, len(items), 2000):
        tar = io.BytesIO()
        with tarfile.open(fileobj=tar, mode="w") as opened:
            for key, body in items[start:start + 2000]:
                member = tarfile.TarInfo(key)
                member.size, member.type = len(body), tarfile.DIRTYPE if key.endswith("/") else tarfile.REGTYPE
                opened.addfile(member, io.BytesIO(body))
        server.client().put_object(Bucket=bucket, Key="batch.tar", Body=tar.getvalue(),
                                   Metadata={"snowball-auto-extract": "true"})


def put_huge(s3, bucket, key, block, size, **attributes):
    """An object of `size` bytes that repeats `block`. Its parts refer to one stored copy."""
    s3.put_object(Bucket=bucket, Key="block", Body=block)
    upload = {"Bucket": bucket, "Key": key}
    upload["UploadId"] = s3.create_multipart_upload(**upload, **attributes)["UploadId"]
    parts = []
    for number in range(1, size // len(block) + 1):
        copied = s3.upload_part_copy(**upload, PartNumber=number, CopySource=f"{bucket}/block")
        parts.append({"PartNumber": number, "ETag": copied["CopyPartResult"]["ETag"]})
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
    s3.delete_object(Bucket=bucket, Key="block")
