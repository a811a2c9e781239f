"""Every route of the server, read from the route tables in its source."""

import dataclasses
import json
import re
import urllib.parse

from harness.identities import DEFAULT_ACCOUNT, allow, document
from harness.server import REPOSITORY


@dataclasses.dataclass
class Route:
    name: str
    method: str
    path: str
    query: list = dataclasses.field(default_factory=list)
    headers: dict = dataclasses.field(default_factory=dict)
    body: bytes = b""
    service: str = "s3"


def rows(path, table, start, pattern):
    """The matches of `pattern` in a table. Fails unless it matches wherever `start` does, so no row can be missed."""
    text = (REPOSITORY / path).read_text()
    text = text[re.search(rf"\b{table}\b[^;\n]*{{", text).end():]
    text = text[:re.search(r"^}\)?;|}\);\n\n", text, re.MULTILINE).end()]
    found = re.findall(pattern, text)
    assert found and len(found) == len(re.findall(start, text, re.MULTILINE)), f"{path} has a row of another form"
    return found


def s3_routes(bucket, key, upload):
    values = {"list-type": "2", "partNumber": "1", "uploadId": upload}
    pattern = r'{"(\w+)",\s+k(\w+),\s+k(\w+),\s+"([^"]*)",\s+"([^"]*)",'
    for name, method, scope, selector, header in rows("gateway/s3/operations.cpp", "kOperations", r"^    {", pattern):
        names = [*filter(None, selector.split("&")), *(["uploadId"] if selector == "partNumber" else [])]
        path = {"Service": "/", "Bucket": f"/{bucket}", "Object": f"/{bucket}/{key}"}[scope]
        yield Route(name, method.upper(), path, [(each, values.get(each)) for each in names],
                    {header: f"{bucket}/{key}"} if header else {})


def control_routes(bucket):
    for method, name in rows("gateway/s3/control_tags.cpp", "kRows", r'{"', r'{"(\w+)", "(\w+)",'):
        yield Route(name, method, f"/v20180820/tags/arn:aws:s3:::{bucket}",
                    headers={"x-amz-account-id": DEFAULT_ACCOUNT})


def admin_routes():
    for method, path in rows("admin/route_table.cpp", "kRoutes", r"^    {", r'{"([A-Z]+)",\s+"([^"]+)",'):
        yield Route("Admin", method, "/firn/admin/v1/" + re.sub(r"{\w+}", "1", path))


def minio_routes(user, access_key):
    pattern = r'{\.operation = "(\w+)",\s+\.method = "(\w+)",\s+\.path = "([^"]+)"'
    for name, method, path in rows("identity/minio_admin/route_table.cpp", "kRoutes", r"^    {", pattern):
        named = access_key if "ServiceAccount" in name or "AccessKey" in name else user
        yield Route(name, method, f"/minio/admin/v3/{path}",
                    [("accessKey", named), *((each, user) for each in ("user", "users", "userDN", "userDNs"))])


def catalog_routes(bucket):
    table = {"namespace": ["db"], "name": "t"}
    bodies = {"CreateNamespace": {"namespace": ["db"]}, "RenameTable": {"source": table, "destination": table},
              "RenameView": {"source": table, "destination": table}, "CommitTransaction": {"table-changes": []},
              "RegisterTable": {"name": "t", "metadata-location": f"s3://{bucket}/t.json"},
              "CreateTable": {"name": "t", "schema": {"type": "struct", "fields": []}},
              "CommitTable": {"requirements": [], "updates": []}}
    pattern = r'{"([A-Z]+)",\s+"(/v1/[^"]+)",\s+"Iceberg(\w+)",'
    for method, path, name in rows("iceberg-hooks/catalog/rest/rest_service.cpp", "kRoutes", r"^    {", pattern):
        path = path.format(prefix=bucket, namespace="db", table="t", view="t", **{"plan-id": "p"})
        body = json.dumps(bodies.get(name.replace("View", "Table"), {})).encode() if method == "POST" else b""
        yield Route(f"Iceberg{name}", method, f"/_iceberg{path}", [("warehouse", bucket)], body=body)


def query_routes(user, access_key):
    """IAM and STS actions with all required parameters, aimed at another user and at entities named "other"."""
    policy, account = document(allow("*")), f"arn:aws:iam::{DEFAULT_ACCOUNT}"
    values = {"UserName": user, "AccessKeyId": access_key, "Status": "Inactive", "VersionId": "v1",
              "PolicyDocument": policy, "AssumeRolePolicyDocument": policy, "PolicyArn": f"{account}:policy/other",
              "PermissionsBoundary": f"{account}:policy/other", "RoleArn": f"{account}:role/other",
              "OpenIDConnectProviderArn": f"{account}:oidc-provider/example.com", "Url": "https://example.com",
              "PolicySourceArn": f"{account}:user/{user}", "RoleSessionName": "other", "WebIdentityToken": "a.b.c"}
    lists = {"Tags": {"Tags.member.1.Key": "k", "Tags.member.1.Value": "v"}, "TagKeys": {"TagKeys.member.1": "k"},
             "ThumbprintList": {"ThumbprintList.member.1": "0" * 40}}
    pattern = r'{"(\w+)",\s+[\w:]+,\s+"([^"]*)"'
    for name, parameters in rows("identity/iam_api/action_table.cpp", "kActions", r"^    {", pattern):
        form = {"Action": name, "Version": "2010-05-08"}
        for parameter in parameters.split():
            bare = parameter.lstrip("?")
            if bare == parameter or bare in ("UserName", "RoleArn", "RoleSessionName"):
                form |= lists.get(bare) or {bare: values.get(bare, "other")}
        yield Route(name, "POST", "/", headers={"content-type": "application/x-www-form-urlencoded"},
                    body=urllib.parse.urlencode(form).encode(), service="iam")


def service_classes():
    """The names of all classes that can be mounted."""
    found = set()
    for folder in REPOSITORY.iterdir():
        if folder.name in ("build", "tests") or folder.name.startswith("."):
            continue
        for path in (*folder.rglob("*.h"), *folder.rglob("*.cpp")):
            found.update(re.findall(r"class (\w+)(?: final)? : public (?:gateway::)?Service\b", path.read_text()))
    return found
