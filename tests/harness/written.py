"""A bucket with the record of what a test wrote to it, and the comparison of any bucket with that record by boto3."""

import concurrent.futures
import hashlib
import xml.etree.ElementTree as ElementTree
from typing import NamedTuple

MIB = 1 << 20
MARKER = "delete marker"
REPLICA_MARK = "firn-source-version"


class Version(NamedTuple):
    md5: str
    etag: str
    content_type: str
    metadata: dict
    tags: dict


def md5(body):
    return hashlib.md5(body).hexdigest()


def in_parallel(function, items):
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        return list(pool.map(function, items))


class WrittenBucket:
    """`history` has each key's versions and delete markers, newest first. No store's response contributes to it."""

    def __init__(self, s3, name, versioned):
        self.s3, self.name, self.versioned = s3, name, versioned
        self.history = {}

    def record(self, key, entry):
        self.history[key] = [entry, *self.history.get(key, [])] if self.versioned else [entry]

    def put(self, key, body=None, content_type="text/plain", metadata=None, tags=None):
        """The default body names its key and its position in the history."""
        if body is None:
            body = f"{key} {len(self.history.get(key, []))}".encode()
        tagging = {"Tagging": "&".join(f"{name}={value}" for name, value in tags.items())} if tags else {}
        response = self.s3.put_object(Bucket=self.name, Key=key, Body=body, ContentType=content_type,
                                      Metadata=metadata or {}, **tagging)
        self.record(key, Version(md5(body), md5(body), content_type, metadata or {}, tags or {}))
        return response.get("VersionId")

    def put_parts(self, key, parts):
        upload = {"Bucket": self.name, "Key": key}
        content_type, metadata = "application/x-parts", {"in": "parts"}
        upload["UploadId"] = self.s3.create_multipart_upload(**upload, ContentType=content_type,
                                                             Metadata=metadata)["UploadId"]
        done = [{"PartNumber": number, "ETag": self.s3.upload_part(**upload, PartNumber=number, Body=part)["ETag"]}
                for number, part in enumerate(parts, 1)]
        self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": done})
        etag = f"{md5(b''.join(hashlib.md5(part).digest() for part in parts))}-{len(parts)}"
        self.record(key, Version(md5(b"".join(parts)), etag, content_type, metadata, {}))

    def delete(self, key):
        self.s3.delete_object(Bucket=self.name, Key=key)
        if self.versioned:
            self.record(key, MARKER)
        else:
            del self.history[key]

    def retag(self, key, version_id, position, tags):
        """`position` is that of the version in the key's history. Without tags, it removes them."""
        version = {"Bucket": self.name, "Key": key, "VersionId": version_id}
        if tags:
            tag_set = [{"Key": name, "Value": value} for name, value in tags.items()]
            self.s3.put_object_tagging(**version, Tagging={"TagSet": tag_set})
        else:
            self.s3.delete_object_tagging(**version)
        self.history[key][position] = self.history[key][position]._replace(tags=tags)

    def expect_at(self, server, bucket=None):
        """The bucket at `server` has exactly the recorded history."""
        found = read_history(server.client(), bucket or self.name)
        different = [{"key": key, "written": self.history.get(key), "found": found.get(key)}
                     for key in sorted(found | self.history) if found.get(key) != self.history.get(key)]
        assert self.history and not different, f"{len(different)} keys differ: {different[:3]}"


def list_versions(s3, bucket):
    """The versions and delete markers in the order of the XML documents, which boto3 splits into two lists."""
    entries = []

    def merge(http_response, parsed, **_):
        kinds = {"Version": iter(parsed.get("Versions", [])), "DeleteMarker": iter(parsed.get("DeleteMarkers", []))}
        tags = (element.tag.rpartition("}")[2] for element in ElementTree.fromstring(http_response.content))
        entries.extend((tag, next(kinds[tag])) for tag in tags if tag in kinds)

    s3.meta.events.register("after-call.s3.ListObjectVersions", merge)
    s3.get_paginator("list_object_versions").paginate(Bucket=bucket).build_full_result()
    s3.meta.events.unregister("after-call.s3.ListObjectVersions", merge)
    return entries


def read_history(s3, bucket):
    def read(listed):
        kind, entry = listed
        if kind == "DeleteMarker":
            return MARKER
        version = {"Bucket": bucket, "Key": entry["Key"], "VersionId": entry["VersionId"]}
        found = s3.get_object(**version)
        tags = s3.get_object_tagging(**version)["TagSet"] if found.get("TagCount") else []
        metadata = {name.lower(): value for name, value in found["Metadata"].items() if name.lower() != REPLICA_MARK}
        return Version(md5(found["Body"].read()), found["ETag"].strip('"'), found["ContentType"], metadata,
                       {tag["Key"]: tag["Value"] for tag in tags})

    history, listing = {}, list_versions(s3, bucket)
    for (_, entry), version in zip(listing, in_parallel(read, listing), strict=True):
        history.setdefault(entry["Key"], []).append(version)
    return history
