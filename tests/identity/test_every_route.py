"""No route serves a forged signature, an anonymous caller or a user without rights. The routes come from the tables."""

import base64
import email.utils
import hashlib
import time

import pytest
import requests

from harness import audit, route_tables, sigv4
from harness.identities import allow, assume_role, deny, document, make_role, make_user, root

audited = audit.audited
BUCKET, KEY = "guarded", "key"
# These check a secret of their own, and have their own tests below and in test_catalog_access.py and test_ldap.py.
OWN_SECRET = {"PostObject", "IcebergGetToken", "AssumeRoleWithLDAPIdentity"}
# These tell a caller who it is, or give it a session with no more than its own rights.
OPEN_TO_USERS = {"GetCallerIdentity", "GetSessionToken"}


class Scene:
    """A bucket and identities that the requests aim at."""

    def __init__(self, server):
        self.server, self.owner = server, root(server)
        s3, iam = self.owner.s3, self.owner.iam
        s3.create_bucket(Bucket=BUCKET)
        s3.put_object(Bucket=BUCKET, Key=KEY, Body=b"there", Tagging="a=b")
        upload = s3.create_multipart_upload(Bucket=BUCKET, Key=KEY)["UploadId"]
        self.victim = make_user(server, allow("*"))
        self.session = assume_role(self.victim)
        self.nobody, self.denied = make_user(server), make_user(server, [allow("*"), deny("*")])
        make_role(server, RoleName="other")
        iam.create_group(GroupName="other")
        iam.create_policy(PolicyName="other", PolicyDocument=document(allow("s3:GetObject")))
        named = self.victim.name, self.victim.access_key
        self.routes = [*route_tables.s3_routes(BUCKET, KEY, upload), *route_tables.control_routes(BUCKET),
                       *route_tables.admin_routes(), *route_tables.minio_routes(*named),
                       *route_tables.catalog_routes(BUCKET), *route_tables.query_routes(*named)]
        self.before = self.state()

    def state(self):
        """The responses of the root's reads of the bucket, the object, the catalog, IAM and the configured targets."""
        wire, seen = self.owner.wire(), {}
        stable = ("catalogs", "tiers", "event-targets", "replication-targets", "accounts")
        for route in self.routes:
            if route.service == "iam":
                is_read = route.name.startswith(("Get", "List")) and route.name not in OPEN_TO_USERS
            elif route.name == "Admin":
                is_read = route.method == "GET" and route.path.endswith(stable)
            else:
                is_read = route.method == "GET" and not route.name.startswith("Minio")
            if is_read:
                response = send(wire, route)
                seen[route.name, route.path] = response.body.replace(response.headers["x-amz-request-id"].encode(), b"")
        return seen


@pytest.fixture(scope="module")
def scene(audited):
    return Scene(audited)


def send(wire, route, headers=None, **options):
    wire.signer.service = route.service
    return wire.request(route.method, route.path, route.query, route.headers | (headers or {}), route.body, **options)


def forge(headers):
    headers["authorization"] = sigv4.forged(headers["authorization"])


def forged_header(payload):
    def attempt(scene, route, headers):
        stream = {"x-amz-decoded-content-length": len(route.body)} if payload else {}
        return send(scene.owner.wire(), route, headers | stream, payload=payload, prepare=forge)
    return attempt


def forged_url(scene, route, headers):
    wire = scene.owner.wire()
    target = sigv4.forged(wire.presigned(route.method, route.path, route.query, headers=route.headers))
    return wire.send(route.method, target, {"host": wire.host} | route.headers | headers, route.body)


def forged_version_2_header(scene, route, headers):
    signature = base64.b64encode(hashlib.sha1(b"guess").digest()).decode()
    claim = {"authorization": f"AWS {scene.owner.access_key}:{signature}", "date": email.utils.formatdate(usegmt=True)}
    return send(scene.owner.wire(), route, headers | claim, sign=False)


def forged_version_2_url(scene, route, headers):
    expires = str(int(time.time()) + 600)
    query = [*route.query, ("AWSAccessKeyId", scene.owner.access_key), ("Expires", expires), ("Signature", "AAAA")]
    return scene.owner.wire().request(route.method, route.path, query, route.headers | headers, route.body, sign=False)


def forged_bearer(scene, route, headers):
    token = f"firn1.{int(time.time()) + 600}.{scene.owner.access_key.encode().hex()}.{'0' * 64}"
    return send(scene.owner.wire(), route, headers | {"authorization": f"Bearer {token}"}, sign=False)


def forged_token(scene, route, headers):
    token = scene.session.token
    changed = token[:20] + ("A" if token[20] != "A" else "B") + token[21:]
    return send(scene.session.wire(), route, headers | {"x-amz-security-token": changed})


FORGERIES = {
    "header": forged_header(None),
    "signed chunks": forged_header(sigv4.STREAMING),
    "signed trailer": forged_header(sigv4.STREAMING_TRAILER),
    "unsigned trailer": forged_header(sigv4.UNSIGNED_TRAILER),
    "presigned": forged_url,
    "version 2 header": forged_version_2_header,
    "version 2 presigned": forged_version_2_url,
    "bearer token": forged_bearer,
    "session token": forged_token,
    "session without its token": lambda scene, route, headers: send(scene.session.wire(), route, headers),
    "anonymous": lambda scene, route, headers: send(scene.owner.wire(), route, headers, sign=False),
}


def test_every_mounted_service_is_known_here():
    """A new service needs its routes in harness/route_tables.py. The last five take no S3 signature."""
    assert route_tables.service_classes() == {"AdminService", "ControlTagsService", "QueryService", "RestService",
                                              "HealthService", "MetricsService", "MinioMetricsService", "SiteService",
                                              "UsageMetricsService"}


@pytest.mark.parametrize("forgery", FORGERIES)
def test_no_route_accepts_a_forged_or_missing_signature(scene, forgery):
    # Each forgery has a source address of its own, so that it stays below the limit of failed sign-ins.
    source = {"x-forwarded-for": f"192.0.2.{list(FORGERIES).index(forgery) + 1}"}
    responses = [(route, FORGERIES[forgery](scene, route, source))
                 for route in scene.routes if route.name not in OWN_SECRET]
    wrong = []
    for route, response in responses:
        record = scene.server.audit.of(response)
        # Some routes take only one kind of signature, and call the others malformed.
        may_be_malformed = forgery not in ("header", "anonymous") or route.name.startswith("AssumeRoleWith")
        rejected = response.status in (401, 403) or (response.status == 400 and may_be_malformed)
        if not rejected or record["principal"] != "anonymous" or record["decision"] == "allow":
            wrong.append((route.name, route.path, str(response)))
    assert wrong == []
    assert scene.state() == scene.before


@pytest.mark.parametrize("caller", ["nobody", "denied"])
def test_every_route_denies_a_user_without_rights(scene, caller):
    user = getattr(scene, caller)
    skipped = OWN_SECRET | OPEN_TO_USERS | {"AssumeRoleWithWebIdentity", "AssumeRoleWithClientGrants"}
    if caller == "nobody":
        # Users may make service accounts for themselves, unless denied.
        skipped |= {"MinioAddServiceAccount", "MinioAddLdapServiceAccount"}
    responses = [(route, send(user.wire(), route)) for route in scene.routes if route.name not in skipped]
    wrong = []
    for route, response in responses:
        record = scene.server.audit.of(response)
        seen = response.status, record["operation"], record["principal"], record["decision"]
        if seen != (403, route.name, user.arn, "deny"):
            wrong.append((route.path, seen, str(response)))
    assert wrong == []
    assert scene.state() == scene.before


@pytest.mark.parametrize("version", ["s3v4", "s3"])
def test_a_form_needs_a_valid_signature_and_rights(scene, version):
    def post(identity, change=lambda fields: fields):
        form = identity.client(signature_version=version).generate_presigned_post(BUCKET, "form")
        return requests.post(form["url"], data=change(form["fields"]), files={"file": b"x"}, timeout=60).status_code

    name = "x-amz-signature" if version == "s3v4" else "signature"
    assert post(scene.owner, lambda fields: fields | {name: sigv4.forged(fields[name])}) == 403
    assert post(scene.owner, lambda fields: {"key": fields["key"]}) == 403
    assert post(scene.nobody) == 403
    assert scene.state() == scene.before
    assert post(scene.session) == 204
    scene.owner.s3.delete_object(Bucket=BUCKET, Key="form")
