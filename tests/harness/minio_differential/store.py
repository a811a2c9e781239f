"""One of the two servers. It turns a response into facts that do not depend on ids, clocks or the order of elements."""

import base64
import collections
import json
import re
import urllib.parse

from harness import sigv4
from harness.wire import md5_header

# These describe the server or the connection, or are meant for browsers.
IGNORED_HEADERS = re.compile(
    "date|server|connection|vary|transfer-encoding|accept-ranges|x-amz-(request-id|id-2)|x-ratelimit-.*|x-firn-.*|"
    "x-minio-error-.*|strict-transport-security|content-security-policy|x-xss-protection|x-content-type-options|"
    "access-control-expose-headers")
# Only their presence is compared.
OWN_VALUES = re.compile(r"last-modified|.*/(LastModified|Initiated|ID|DisplayName|(Next)?ContinuationToken)")
ENCODED = re.compile(r".*/(Key|Prefix|Delimiter|StartAfter|(Next)?(Key)?Marker)")
ID = re.compile(r"@\w+@")
BOUNDARY = "boundary-of-the-form"


def leaves(element, path=""):
    """The path and the text of each element without children. An empty one counts as absent."""
    for child in element:
        yield from leaves(child, f"{path}/{child.tag}")
    if len(element) == 0 and element.text:
        yield path, element.text


def canonical_policy(value):
    if isinstance(value, dict):
        return {name.lower(): canonical_policy({"AWS": "*"} if (name, item) == ("Principal", "*") else item)
                for name, item in value.items()}
    items = value if isinstance(value, list) else [value]
    return sorted(items) if all(isinstance(item, str) for item in items) else list(map(canonical_policy, items))


class Store:
    def __init__(self, wire):
        self.wire, self.ids = wire, {}

    def real(self, text):
        return text and ID.sub(lambda found: self.ids.get(found[0], found[0]), text)

    def form_body(self, bucket, request):
        fields, signer, when = dict(request.form), self.wire.signer, sigv4.now()
        if request.caller != "anonymous":
            fields |= {"x-amz-algorithm": "AWS4-HMAC-SHA256", "x-amz-date": f"{when:%Y%m%dT%H%M%SZ}",
                       "x-amz-credential": f"{signer.access_key}/{signer.scope(when)}"}
            conditions = [["starts-with", "$key", value.partition("$")[0]] if name == "key" else {name: value}
                          for name, value in (fields | {"bucket": bucket}).items() if not name.startswith("x-ignore-")]
            policy = json.dumps({"expiration": "2099-01-01T00:00:00.000Z", "conditions": conditions})
            fields["policy"] = base64.b64encode(policy.encode()).decode()
            fields["x-amz-signature"] = sigv4.hmac256(signer.key(when), fields["policy"]).hex()
        start = f"--{BOUNDARY}\r\nContent-Disposition: form-data; name="
        head = "".join(f'{start}"{name}"\r\n\r\n{value}\r\n' for name, value in fields.items())
        head += f'{start}"file"; filename="photo.jpg"\r\nContent-Type: image/jpeg\r\n\r\n'
        return head.encode() + request.body + f"\r\n--{BOUNDARY}--\r\n".encode()

    def send(self, bucket, request):
        path = sigv4.quote_path(f"/{bucket}/{request.key}" if request.key else f"/{bucket}")
        query = [(name, self.real(value)) for name, value in request.query.items()]
        body = self.real(request.body.decode()).encode() if request.operation == "DeleteObjects" else request.body
        self.ids["@MD5@"] = md5_header(body)
        headers = {name: self.real(value) for name, value in request.headers.items()} | {"host": self.wire.host}
        text = "&".join(name if value is None else f"{name}={sigv4.quote(value)}" for name, value in query)
        if request.form is not None:
            body, headers["content-type"] = self.form_body(bucket, request), f"multipart/form-data; boundary={BOUNDARY}"
        elif request.caller == "signed":
            self.wire.signer.authorize(request.method, path, query, headers, sigv4.UNSIGNED)
        elif request.caller == "presigned":
            text = self.wire.signer.presign(request.method, path, query, self.wire.host, headers=headers)
        return self.wire.send(request.method, f"{path}?{text}" if text else path, headers, body)

    def named(self, value, name):
        """The name of an id. A new one gets `name`."""
        if value == "null" or value == "nonsense":
            return value
        known = next((known for known, real in self.ids.items() if real == value), None)
        if known is None:
            self.ids[known := name] = value
        return known

    def comparable(self, name, value):
        if name in ("location", "/Location"):
            url = urllib.parse.urlsplit(value.replace(self.wire.host, "HOST"))
            return url.netloc, urllib.parse.unquote(url.path), urllib.parse.parse_qs(url.query)
        return "present" if OWN_VALUES.fullmatch(name) else value

    def document_facts(self, answer, number):
        facts = collections.defaultdict(list)
        is_encoded = answer.text("EncodingType")
        for path, text in leaves(answer.xml()):
            if path.endswith(("VersionId", "VersionIdMarker")):
                text = self.named(text, f"@V{number}_{len(facts[path])}@")
            elif path.endswith(("UploadId", "UploadIdMarker")):
                text = self.named(text, f"@U{number}@")
            elif path == "/NextContinuationToken":
                self.ids["@TOKEN@"] = text
            elif is_encoded and ENCODED.fullmatch(path):
                text = urllib.parse.unquote_plus(text)
            facts[path].append(self.comparable(path, text))
        return {path: sorted(texts) if path.startswith("/TagSet") else texts for path, texts in facts.items()}

    def facts(self, bucket, request, number):
        """Headers by their names, and XML elements by their paths. Of an error, only what clients act on."""
        answer = self.send(bucket, request)
        facts = {"status": answer.status}
        if answer.status >= 400:
            return facts | {"code": answer.code, "origin": answer.headers.get("access-control-allow-origin")}
        for name, value in answer.headers.items():
            if name.endswith("version-id"):
                value = self.named(value, f"@V{number}@")
            if not IGNORED_HEADERS.fullmatch(name):
                facts[name] = self.comparable(name, value)
        if request.operation in ("GetObject", "HeadObject"):
            return facts | {"body": answer.body}
        facts = {name: value for name, value in facts.items() if name not in ("content-length", "content-type")}
        if answer.body.startswith(b"{"):
            return facts | {"policy": canonical_policy(json.loads(answer.body))}
        return facts | (self.document_facts(answer, number) if answer.body.strip() else {})
