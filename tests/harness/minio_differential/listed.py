"""The differences that docs/operations/from-minio.md lists. Each rule gets an exchange and the fact that differs."""

import re
from collections.abc import Callable
from dataclasses import dataclass

from harness.minio_differential.requests import FUTURE


@dataclass(frozen=True)
class Difference:
    title: str
    covers: Callable
    is_only_form: bool  # A write has had the same effect on both buckets.


LISTED = []


def listed(title, is_only_form=False):
    return lambda rule: LISTED.append(Difference(title, rule, is_only_form))


def explain(exchange, fact):
    return next((difference for difference in LISTED if difference.covers(exchange, fact)), None)


def statuses(exchange):
    return exchange.minio["status"], exchange.firn["status"]


def sent_keys(request):
    return [key for key in (request.key, *request.other_keys) if key]


def keys(request):
    return [re.sub("/+", "/", key)[1:] if key.startswith("/") else key for key in sent_keys(request)]


def written_keys(exchange):
    return {key for each in exchange.earlier for key in keys(each.request)}


def is_versioned(exchange):
    return any(each.request.operation == "PutBucketVersioning" for each in exchange.earlier)


def is_listing(exchange, fact):
    return exchange.request.operation.startswith("ListObject") and fact.startswith("/")


def entries(facts):
    paths = ("/Contents/Key", "/CommonPrefixes/Prefix", "/Version/Key", "/DeleteMarker/Key")
    return {name for path in paths for name in facts.get(path, [])}


def conditions(request):
    return {name.removeprefix("x-amz-copy-source-"): value for name, value in request.headers.items()
            if re.search("if-(none-)?match|modified-since|if-range", name)}


@listed("Responses have the fields of AWS", is_only_form=True)
def _(exchange, fact):
    only_firn = (r".*/(Checksum\w+|ID|DisplayName|NextVersionIdMarker|ObjectSize)|expires|"
                 r"x-amz-(checksum-\w+|bucket-(arn|region)|access-point-alias|website-redirect-location|"
                 r"copy-source-version-id)")
    other_form = (r".*/Grantee/Type|/DeleteMarker/(Size|StorageClass)|/(EncodingType|IsPublic|MaxKeys|Error/Message)|"
                  r"/NextPartNumberMarker|/Part/ChecksumCRC32|access-control-allow-(methods|headers)")
    minio, firn, operation = exchange.minio.get(fact), exchange.firn.get(fact), exchange.request.operation
    if fact in ("/NextMarker", "/NextKeyMarker") and minio:
        return [minio[0].partition("[minio_cache:")[0]] == firn
    if operation == "CopyObject" and fact == "x-amz-checksum-crc32":
        return [minio] == exchange.firn.get("/ChecksumCRC32")
    if (operation, fact) == ("ListParts", "/StorageClass"):
        return minio == ["STANDARD"]
    if fact == "x-amz-tagging-count":
        return firn is None and exchange.request.caller == "anonymous"
    if fact == "x-amz-version-id" and minio is None:
        return firn == "null" or operation.endswith(("Tagging", "Acl", "Attributes"))
    return (minio is None and re.fullmatch(only_firn, fact)) or re.fullmatch(other_form, fact) or (
        statuses(exchange) == (304, 304) and fact in ("x-amz-version-id", "cache-control", "expires"))


@listed("A bad request can get another error")
def _(exchange, fact):
    both, operation = statuses(exchange), exchange.request.operation
    if fact == "/Error/Code":
        return b"nonsense" in exchange.request.body
    if min(both) < 400 or fact not in ("status", "code") or exchange.firn["code"] == "AccessControlListNotSupported":
        return False
    lacks_right = both[1] == 403 and (operation.endswith(("ObjectTagging", "CreateBucket"))
                                      or "x-amz-object-lock-legal-hold" in exchange.request.headers)
    return both[1] != 500 and ({400, 416, 500, 501} & set(both) or lacks_right
                               or exchange.firn["code"] == "NoSuchUpload"
                               or (both[0] == both[1] and not exchange.minio["code"]))


@listed("Firn accepts more")
def _(exchange, fact):
    request, code = exchange.request, exchange.minio.get("code")
    if fact != "status" or exchange.firn["status"] >= 400:
        return False
    text = f"{request.headers}{request.form}{request.body.decode(errors='replace')}"
    completed = [each.request.query for each in exchange.earlier if each.request.operation == "CompleteMultipartUpload"]
    return (code in ("XMinioInvalidObjectName", "XMinioInvalidResourceName", "BucketAlreadyOwnedByYou")
            or (code == "InvalidStorageClass" and "STANDARD_IA" in text)
            or (code in ("InvalidTag", "MalformedXML", "MalformedPOSTRequest") and re.search("é|%C3%A9", text))
            or (code == "MalformedPolicy" and "2008-10-17" in text)
            or (code == "InvalidRequest" and request.operation == "CopyObject" and len(set(keys(request))) == 1)
            or (request.operation == "CompleteMultipartUpload" and request.query in completed)
            or (code == "NotImplemented" and request.operation.startswith("ListObject"))
            or (request.operation == "PostObject" and request.caller == "anonymous"))


@listed("Safeguards are not ignored")
def _(exchange, fact):
    request, firn = exchange.request, exchange.firn
    return fact == "status" and (
        (firn["status"] == 403 and "x-amz-expected-bucket-owner" in request.headers)
        or (request.writes and firn["status"] in (404, 412, 501) and any(n.startswith("if-") for n in request.headers))
        or (firn.get("code") == "MalformedPolicy" and b"Comment" in request.body)
        or (firn.get("code") == "InvalidTag" and "aws:x" in f"{request.headers}{request.form}{request.body}")
        or (firn.get("code") == "InvalidTag" and request.operation == "CopyObject")
        or (request.caller == "anonymous" and firn["status"] == 405 and "policy" in request.query))


@listed("A new policy has the rules of AWS")
def _(exchange, fact):
    request = exchange.request
    is_denied = exchange.firn["status"] == 403 or "AccessDenied" in exchange.firn.get("/Error/Code", [])
    names_more = re.search("(?i)version|tagging|attributes|if-match", f"{request.query}{request.headers}{request.body}")
    return request.caller == "anonymous" and is_denied and (names_more or request.operation == "CopyObject")


@listed("Unusual conditions and ranges follow AWS")
def _(exchange, fact):
    request, stated = exchange.request, conditions(exchange.request)
    ranges = request.headers.get("range", "") + request.headers.get("x-amz-copy-source-range", "")
    is_unusual = len(stated) > 1 or any(
        name == "if-range" or value in ("", FUTURE) or value.startswith(("W/", '"other",', "2001-"))
        for name, value in stated.items())
    return fact == "status" and (
        (is_unusual and max(statuses(exchange)) < 500 and 403 not in statuses(exchange))
        or ranges in ("bytes= 1-2", "Bytes=1-2")
        or (exchange.firn["status"] == 304 and exchange.minio["status"] in (400, 416, 500))
        or (statuses(exchange) == (206, 200) and exchange.firn["content-length"] == "0"))


@listed("A part keeps its number")
def _(exchange, fact):
    request = exchange.request
    skipped_first = any(each.request.operation == "CompleteMultipartUpload" and keys(each.request) == keys(request)
                        and b"<PartNumber>1<" not in each.request.body for each in exchange.earlier)
    return statuses(exchange) == (206, 416) and request.query.get("partNumber") == "1" and skipped_first


@listed("A key is never a path")
def _(exchange, fact):
    request = exchange.request
    if is_listing(exchange, fact):
        return any(key.endswith("/below") for key in written_keys(exchange))
    if fact in ("location", "/Location", "/Deleted/VersionId") and any(key.endswith("/") for key in keys(request)):
        return True
    return any(re.fullmatch("/+|.*x/.*|\\./x|m{300}|(n/){600}n", key) for key in sent_keys(request))


@listed("Versioning covers every write and delete")
def _(exchange, fact):
    request = exchange.request
    if not is_versioned(exchange):
        return False
    if request.operation in ("DeleteObject", "DeleteObjects"):
        return re.fullmatch("x-amz-(delete-marker|version-id)|/Deleted/DeleteMarker(VersionId)?", fact)
    operations = " ".join(each.request.operation for each in exchange.earlier) + " " + request.operation
    changed_meanwhile = re.search("CreateMultipartUpload.*PutBucketVersioning.*CompleteMultipartUpload$", operations)
    return request.writes and fact == "x-amz-version-id" and (keys(request)[0].endswith("/") or changed_meanwhile)


@listed("A batch delete reports each entry")
def _(exchange, fact):
    request = exchange.request
    return request.operation == "DeleteObjects" and (
        (fact.startswith("/") and len(set(keys(request))) < len(keys(request)))
        or (statuses(exchange) == (200, 403) and "/Deleted/Key" not in exchange.minio))


@listed("Listings are exact")
def _(exchange, fact):
    request = exchange.request
    if request.operation == "ListMultipartUploads":
        return fact.startswith("/")
    deleted = [key for each in exchange.earlier if each.request.operation.startswith("DeleteObject")
               for key in keys(each.request)]
    folders = set(exchange.minio.get("/CommonPrefixes/Prefix", [])) - entries(exchange.firn)
    if exchange.minio.get("/IsTruncated") == ["true"] != exchange.firn.get("/IsTruncated"):
        folders |= {key for key in deleted if "/" in key}  # They would be on the next page.
    shows_empty_folder = is_versioned(exchange) and any(key.startswith(tuple(folders)) for key in deleted)
    page = request.query.get("max-keys")
    counts_marker = page in ("1", "2") and any(key.endswith("/") for key in written_keys(exchange))
    reads_one_key = page == "1" and entries(exchange.minio) == {request.query.get("prefix")}
    return is_listing(exchange, fact) and (page == "0" or shows_empty_folder or counts_marker or reads_one_key)


@listed("A copy has another ETag or storage class")
def _(exchange, fact):
    operation = exchange.request.operation
    if fact in ("etag", "/ETag"):
        return operation == "UploadPartCopy" or (operation == "CopyObject" and "-" in exchange.firn["etag"])
    return (re.fullmatch("x-amz-storage-class|.*/StorageClass", fact) and "REDUCED" in str(exchange.minio.get(fact))
            and any(each.request.operation == "CopyObject" for each in exchange.earlier))


@listed("A copy replaces tags only on request")
def _(exchange, fact):
    copies = [each.request.headers for each in exchange.earlier if each.request.operation == "CopyObject"]
    shows_tags = fact == "x-amz-tagging-count" or exchange.request.operation == "GetObjectTagging"
    return shows_tags and any(
        "x-amz-tagging" in copy and copy.get("x-amz-tagging-directive") != "REPLACE" for copy in copies)


@listed("An empty policy or tag set is removed")
def _(exchange, fact):
    is_empty = not exchange.minio.get("policy", {}).get("statement") and "/TagSet/Tag/Key" not in exchange.minio
    is_absent = exchange.firn.get("code") in ("NoSuchBucketPolicy", "NoSuchTagSet")
    return statuses(exchange) == (200, 404) and is_empty and is_absent
