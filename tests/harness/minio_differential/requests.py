"""Random S3 requests to one bucket. Most are ordinary, with one or two odd parts."""

import base64
import email.utils
import hashlib
import json
import zlib
from dataclasses import dataclass, field
from xml.sax.saxutils import escape

from harness import sigv4
from harness.wire import md5_header

PLAIN_KEYS = ["a", "b.txt", "c.png", "d/1", "d/2.json", "d/e/3", "f/g/h/4", "d-1"]
ODD_KEYS = ["with space", "plus+sign", "per%20cent", "é/日本", "q?x=1&y", "ha#sh", "<x>&'\"", "back\\slash", " lead",
            "trail ", "d/", "folder/", "..dots", ".hidden", "t~ilde*", "k=v/c:d;e,f@", "tab\there", "A", "l" * 200]
# MinIO maps keys to files.
NO_PATHS = ["x//y", "x/./y", "x/../y", "./x", "m" * 300]
PAST, FUTURE = "Mon, 01 Jan 2001 00:00:00 GMT", "Thu, 01 Jan 2099 00:00:00 GMT"
RANGES = ["bytes=0-0", "bytes=1-3", "bytes=2-", "bytes=-3", "bytes=-0", "bytes=0-99999", "bytes=99999-", "bytes=3-1",
          "bytes=0-1,3-4", "bytes=a-b", "0-1", "bytes=", "bytes=-", "bytes=0-", "bytes=-99999", "items=0-1",
          "bytes= 1-2", "Bytes=1-2"]
OBJECT_HEADERS = {
    "content-type": ["text/plain", "image/png", "text/html; charset=UTF-8", "nonsense", ""],
    "content-encoding": ["gzip", "identity", "gzip, br"],
    "content-disposition": ["inline", 'attachment; filename="a b.txt"'],
    "content-language": ["de"],
    "cache-control": ["max-age=60, public"],
    "expires": [FUTURE, "0", "2099-01-01T00:00:00Z"],
    "x-amz-meta-colour": ["red", "", "a  b", "=?UTF-8?B?w6k=?=", "v" * 1500, "v" * 2500],
    "x-amz-meta-under_score.dot": ["1"],
    "x-amz-acl": ["private", "public-read", "public-read", "public-read-write", "authenticated-read",
                  "bucket-owner-full-control", "public", ""],
    "x-amz-grant-read": ['uri="http://acs.amazonaws.com/groups/global/AllUsers"', "id=somebody"],
    "x-amz-storage-class": ["STANDARD", "REDUCED_REDUNDANCY", "STANDARD_IA", "standard"],
    "x-amz-tagging": ["a=1", "a=1&b=2", "a", "a=", "a=x+y", "a=x%20y", "a=1&a=2", "a=%C3%A9", "a=*", "", "aws:x=1",
                      "a=1&", "=1"],
    "x-amz-website-redirect-location": ["/other"],
    "x-amz-request-payer": ["requester"],
    "x-amz-object-lock-legal-hold": ["ON", "OFF"],
    "x-amz-unknown": ["1"],
}
OVERRIDES = {"response-content-disposition": ['attachment; filename="x.bin"', ""],
             "response-content-type": ["application/pdf"], "response-cache-control": ["no-store"],
             "response-content-language": ["fr"], "response-content-encoding": ["gzip"], "response-expires": [FUTURE]}
SETTINGS = ["acl", "location", "versioning", "tagging", "policy", "policy", "policyStatus", "lifecycle", "cors",
            "encryption", "object-lock", "notification", "replication", "website", "accelerate", "logging",
            "requestPayment"]
ORIGIN = "https://app.example"


@dataclass
class Request:
    """A text such as "@V12@" stands for the id that each server has returned to request 12."""

    operation: str
    method: str
    key: str = ""
    query: dict = field(default_factory=dict)
    headers: dict = field(default_factory=dict)
    body: bytes = b""
    form: dict | None = None
    caller: str = "signed"  # Or "presigned", or "anonymous".
    other_keys: list = field(default_factory=list)  # Those in a header, the body or the form.

    @property
    def writes(self):
        return self.method in ("PUT", "POST", "DELETE")


@dataclass
class Upload:
    key: str
    id: str
    etags: dict = field(default_factory=dict)


def element(name, *children):
    return f"<{name}>{''.join(map(str, children))}</{name}>"


def with_document(request, text):
    request.body = text.encode()
    return request


class Generator:
    """The runner adds the versions, uploads and tokens that both servers have returned."""

    def __init__(self, random, bucket):
        self.random, self.bucket = random, bucket
        self.keys = random.sample(PLAIN_KEYS, 3) + random.sample(ODD_KEYS, 2)
        if self.rarely(0.05):
            self.keys.append(self.keys[0] + "/below")
        self.bodies = [b"", b"0123456789", random.randbytes(random.randrange(1, 3000))]
        self.versions, self.uploads, self.next_page, self.is_versioned = [], [], None, False

    def rarely(self, chance=0.1):
        return self.random.random() < chance

    def pick(self, *choices):
        return self.random.choice(choices)

    def some(self, table, mean):
        return {name: self.pick(*values) for name, values in table.items() if self.rarely(mean / len(table))}

    def spelled(self, key):
        if self.rarely(0.3):
            return self.pick("/" + key, "/" + key, "//" + key, "/" + key.replace("/", "//"))
        return key

    def key(self):
        if self.rarely(0.015):
            return self.pick("/", "//", "/x/../a", "n/" * 600 + "n", *NO_PATHS)
        return self.spelled(self.pick(*self.keys))

    def etag(self):
        tag = hashlib.md5(self.pick(*self.bodies)).hexdigest()
        return self.pick(f'"{tag}"', f'"{tag}"', tag, "*", '"other"', f'W/"{tag}"', f'"other", "{tag}"', "")

    def conditions(self, mean, prefix=""):
        dates = [PAST, FUTURE, email.utils.formatdate(usegmt=True), "yesterday", "2001-01-01T00:00:00Z"]
        table = {"if-match": [self.etag()], "if-none-match": [self.etag()], "if-modified-since": dates,
                 "if-unmodified-since": dates}
        return {prefix + name: value for name, value in self.some(table, mean).items()}

    def version(self):
        """A key, and the query that may name a version of it."""
        if self.versions and self.rarely(0.25):
            key, version = self.pick(*self.versions)
            return self.spelled(key), {"versionId": version}
        return self.key(), self.some({"versionId": ["null", "null", "", "nonsense"]}, 0.05)

    def integrity(self, body):
        crc = base64.b64encode(zlib.crc32(body).to_bytes(4, "big")).decode()
        return self.some({"content-md5": [md5_header(body)] * 3 + [md5_header(b"other"), "short", ""],
                          "x-amz-checksum-crc32": [crc] * 3 + ["AAAAAQ==", "short"]}, 0.2)

    def put(self):
        key = self.key()
        body = b"" if key.endswith("/") else self.pick(*self.bodies)
        headers = self.some(OBJECT_HEADERS, 1) | self.conditions(0.08) | self.integrity(body)
        return Request("PutObject", "PUT", key, self.some({"x-id": ["PutObject"], "t": ["1"]}, 0.05), headers, body)

    def read(self):
        key, query = self.version()
        query |= self.some(OVERRIDES, 0.3) | self.some({"partNumber": ["1", "1", "2", "0", "x"], "v": ["3", None]}, 0.1)
        headers = self.conditions(0.3) | self.some({"range": RANGES}, 0.3)
        headers |= self.some({"x-amz-checksum-mode": ["ENABLED", "on"], "if-range": ['"other"'],
                              "x-amz-acl": ["public-read"], "x-amz-server-side-encryption": ["AES256"]}, 0.1)
        return Request(*self.pick(("GetObject", "GET"), ("GetObject", "GET"), ("HeadObject", "HEAD")), key, query,
                       headers)

    def delete(self):
        return Request("DeleteObject", "DELETE", *self.version(), self.conditions(0.03))

    def delete_many(self):
        items = [self.version() for _ in range(self.pick(1, 1, 1, 2, 2, 3, 0))]
        objects = [element("Object", element("Key", escape(key)), *(element("VersionId", v) for v in query.values()))
                   for key, query in items]
        # In a versioned bucket, a quiet response would hide that the two have added different delete markers.
        quiet = element("Quiet", "true") if self.rarely(0.3) and not self.is_versioned else ""
        headers = {} if self.rarely(0.05) else {"content-md5": "@MD5@"}
        request = Request("DeleteObjects", "POST", "", {"delete": None}, headers, other_keys=[key for key, _ in items])
        return with_document(request, element("Delete", quiet, *objects))

    def with_source(self, request):
        key, query = self.version()
        encoded = self.pick(sigv4.quote_path(key), sigv4.quote(key), sigv4.quote(key, "/+"))
        source = f"{self.pick('', '/')}{self.bucket}/{encoded}" + "".join(f"?versionId={v}" for v in query.values())
        request.headers |= {"x-amz-copy-source": source} | self.conditions(0.1, "x-amz-copy-source-")
        request.other_keys = [key]
        return request

    def copy(self):
        directives = {"x-amz-metadata-directive": ["COPY", "REPLACE", "REPLACE", "replace"],
                      "x-amz-tagging-directive": ["COPY", "REPLACE"]}
        headers = self.some(OBJECT_HEADERS, 0.5) | self.some(directives, 0.6)
        return self.with_source(Request("CopyObject", "PUT", self.key(), headers=headers))

    def listing(self):
        if self.next_page and self.rarely(0.7):
            return Request("ListObjectsV2", "GET", query=self.next_page)
        operation, query, marker = self.pick(("ListObjects", {}, "marker"),
                                             ("ListObjectsV2", {"list-type": "2"}, "start-after"),
                                             ("ListObjectVersions", {"versions": None}, "key-marker"))
        key = self.pick(*self.keys)
        prefixes = ["", "/", "d", "d/", "/d/", "d//", key, key[:2], key[:key.rfind("/") + 1]]
        query |= self.some({"prefix": prefixes, "delimiter": ["/", "/", "/", "", "-", "/e"]}, 1)
        query |= self.some({marker: ["", "b", "/d", key], "max-keys": ["1", "2", "2", "0", "-1", "5000", "x", ""],
                            "encoding-type": ["url", "url", "URL", "none"], "fetch-owner": ["true", "false"]}, 0.8)
        return Request(operation, "GET", query=query)

    def tags(self):
        pairs = self.pick([], [("a", "1")], [("b", "x y"), ("a", "")], [("a", "1"), ("a", "2")], [("é", "ü")],
                          [("aws:x", "1")], [("a", "*")], [("", "1")], [(f"k{n}", "v") for n in range(11)])
        return element("Tagging", element("TagSet", *(element("Tag", element("Key", name), element("Value", value))
                                                      for name, value in pairs)))

    def object_setting(self):
        key, query = self.version()
        tagging, acl = query | {"tagging": None}, {"acl": None}
        return self.pick(
            Request("GetObjectTagging", "GET", key, tagging), Request("GetObjectTagging", "GET", key, tagging),
            with_document(Request("PutObjectTagging", "PUT", key, tagging), self.tags()),
            Request("DeleteObjectTagging", "DELETE", key, tagging), Request("GetObjectAcl", "GET", key, acl),
            Request("PutObjectAcl", "PUT", key, acl, {"x-amz-acl": self.pick("private", "public-read")}),
            Request("GetObjectAttributes", "GET", key, query | {"attributes": None},
                    {"x-amz-object-attributes": self.pick("ETag,ObjectSize", "StorageClass", "Size")}))

    def multipart(self):
        if not self.uploads or self.rarely():
            return Request("CreateMultipartUpload", "POST", self.key(), {"uploads": None}, self.some(OBJECT_HEADERS, 1))
        upload = self.uploads[-1]
        key, query = self.spelled(upload.key), {"uploadId": "nonsense" if self.rarely(0.03) else upload.id}
        if not upload.etags or self.rarely(0.2):
            return self.part(key, query)
        if self.rarely(0.5):
            return self.complete(key, query, upload)
        # MinIO 2025-01-20 exits if the marker names the last part.
        paging = self.some({"max-parts": ["1", "0", "-1"], "part-number-marker": ["0", "x"]}, 0.4)
        prefix = self.some({"prefix": [key, key, "d/"]}, 0.7)
        return self.pick(Request("ListParts", "GET", key, query | paging),
                         Request("ListMultipartUploads", "GET", "", {"uploads": None} | prefix),
                         Request("AbortMultipartUpload", "DELETE", key, query))

    def part(self, key, query):
        query["partNumber"] = self.pick("1", "1", "1", "1", "1", "2", "10000", "0", "10001")
        if self.rarely(0.3):
            headers = self.some({"x-amz-copy-source-range": RANGES}, 0.4)
            return self.with_source(Request("UploadPartCopy", "PUT", key, query, headers))
        body = self.pick(*self.bodies)
        headers = self.integrity(body) | self.some({"x-amz-acl": ["public-read"]}, 0.1)
        return Request("UploadPart", "PUT", key, query, headers, body)

    def complete(self, key, query, upload):
        parts = sorted(upload.etags.items())
        number, etag = parts[0]
        parts = self.pick(parts, parts, parts[:1], parts[-1:], parts[::-1], [], [(number, etag.strip('"'))],
                          [(number, '"0"')], [(7, etag)])
        listed = [element("Part", element("PartNumber", n), element("ETag", tag)) for n, tag in parts]
        request = Request("CompleteMultipartUpload", "POST", key, query, self.conditions(0.05))
        return with_document(request, element(self.pick(*["CompleteMultipartUpload"] * 9, "Complete"), *listed))

    def post_form(self):
        key = self.pick(self.key(), self.key(), self.key(), "up/${filename}", "/up/${filename}")
        fields = {"acl": ["public-read", "private"], "Content-Type": ["text/plain"], "x-amz-meta-colour": ["blue"],
                  "success_action_status": ["200", "201", "404"], "Cache-Control": ["no-cache"],
                  "success_action_redirect": [ORIGIN + "/done"], "tagging": [self.tags()], "x-ignore-me": ["1"]}
        return Request("PostObject", "POST", form={"key": key} | self.some(fields, 2), other_keys=[key],
                       body=b"" if key.endswith("/") else self.pick(*self.bodies))

    def policy(self):
        arn = f"arn:aws:s3:::{self.bucket}"

        def statement(effect, actions, *resources):
            return {"Effect": effect, "Principal": self.pick("*", {"AWS": ["*"]}, {"AWS": "*"}),
                    "Action": [f"s3:{action}" for action in actions.split()], "Resource": list(resources)}

        everything = statement("Allow", "GetObject PutObject DeleteObject", arn + "/*")
        statements = self.pick(
            [], [statement("Allow", "GetObject", arn + self.pick("/*", "/*", "/d/*", "//*", ""))], [everything],
            [everything, statement("Allow", "ListBucket GetBucketLocation", arn)],
            [statement("Allow", "*", arn, arn + "/*")], [statement("Allow", "ListBucket", arn + "/*")])
        document = {"Version": self.pick(*["2012-10-17"] * 9, "2008-10-17"), "Statement": statements}
        document |= self.some({"Id": ["mine"], "Comment": ["unknown"]}, 0.15)
        return with_document(Request("PutBucketPolicy", "PUT", query={"policy": None}), json.dumps(document))

    def versioning(self):
        self.is_versioned = True
        status = element("Status", self.pick("Enabled", "Enabled", "Enabled", "Suspended"))
        return with_document(Request("PutBucketVersioning", "PUT", query={"versioning": None}),
                             element("VersioningConfiguration", status))

    def bucket_request(self):
        if self.rarely(0.5):
            return Request("GetBucketSetting", "GET", query={self.pick(*SETTINGS): None})
        acl = {"x-amz-acl": self.pick("private", "public-read")}
        return self.pick(Request("HeadBucket", "HEAD"), Request("CreateBucket", "PUT", headers=acl),
                         Request("PutBucketAcl", "PUT", query={"acl": None}, headers=acl),
                         with_document(Request("PutBucketTagging", "PUT", query={"tagging": None}), self.tags()),
                         Request("DeleteBucketSetting", "DELETE", query={self.pick("policy", "tagging"): None}))

    def preflight(self):
        headers = {"origin": ORIGIN, "access-control-request-method": self.pick("GET", "PUT", "POST", "DELETE", "HEAD")}
        headers |= self.some({"access-control-request-headers": ["content-type", "authorization,x-amz-date"]}, 0.5)
        return Request("Preflight", "OPTIONS", self.pick("", self.key()), headers=headers, caller="anonymous")

    def opening(self):
        """The requests that give a new bucket its settings and its first objects."""
        yield Request("CreateBucket", "PUT", headers=self.some({"x-amz-acl": ["private", "public-read"]}, 0.3))
        yield from (make() for make in (self.versioning, self.policy) if self.rarely(0.4))
        for key in self.random.sample(self.keys, 3):
            yield Request("PutObject", "PUT", key, body=b"" if key.endswith("/") else self.pick(*self.bodies))

    def request(self):
        weights = {self.put: 16, self.read: 30, self.delete: 4, self.delete_many: 3, self.copy: 6, self.listing: 12,
                   self.object_setting: 7, self.multipart: 11, self.post_form: 3, self.policy: 2, self.versioning: 0.3,
                   self.bucket_request: 4, self.preflight: 1}
        request = self.random.choices(list(weights), list(weights.values()))[0]()
        if request.caller == "signed" and self.rarely(0.25):
            request.caller = self.pick("anonymous", "anonymous", "presigned")
        request.headers |= self.some({"origin": [ORIGIN]}, 0.03)
        request.headers |= self.some({"x-amz-expected-bucket-owner": ["123456789012"]}, 0.003)
        return request
