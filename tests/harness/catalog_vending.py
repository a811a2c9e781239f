"""The AssumeRole requests with which other catalogs get credentials for one table.

They follow the sources of Lakekeeper 0.13.3, Polaris 1.7.0 and Unity Catalog 0.6.0. None of these programs runs here.
"""

import re
import uuid
from typing import Any

from harness import identities
from harness.identities import Identity, allow, document

Parameters = dict[str, Any]
SESSION_SECONDS = 3600
READ = ["s3:GetObject", "s3:GetObjectVersion"]


def literal(folder: str) -> str:
    """All three catalogs escape the characters that have a meaning in a policy."""
    return re.sub(r"[*?$]", r"${\g<0>}", folder)


def listing(bucket: str, prefixes: str | list[str], **more: str) -> dict[str, Any]:
    return allow("s3:ListBucket", f"arn:aws:s3:::{bucket}", Condition={"StringLike": {"s3:prefix": prefixes}}, **more)


def tag_list(tags: dict[str, str]) -> list[dict[str, str]]:
    return [{"Key": key, "Value": value} for key, value in tags.items()]


def lakekeeper(bucket: str, folder: str, access: str, role: str | None = None, tagged: bool = False) -> Parameters:
    """`access` is read, append or write. Only write may delete."""
    upload = ["s3:PutObject", "s3:AbortMultipartUpload", "s3:ListMultipartUploadParts"]
    actions = READ + {"read": [], "append": upload, "write": [*upload, "s3:DeleteObject"]}[access]
    keys = f"{literal(folder)}/*"
    policy = document(allow(actions, f"arn:aws:s3:::{bucket}/{keys}", Sid="TableAccess"),
                      listing(bucket, keys, Sid="ListBucketForFolder"),
                      allow("s3:GetBucketLocation", f"arn:aws:s3:::{bucket}", Sid="GetBucketLocation"))
    tags = {"Tags": tag_list({"team": "data platform"})} if tagged else {}
    return {"RoleArn": role, "RoleSessionName": "lakekeeper-sts", "Policy": policy, **tags}


def polaris(bucket: str, folder: str, access: str, role: str | None = None, tagged: bool = False) -> Parameters:
    keys = f"{literal(folder)}/*"
    statements = [listing(bucket, keys), allow("s3:GetBucketLocation", f"arn:aws:s3:::{bucket}"),
                  allow(READ, f"arn:aws:s3:::{bucket}/{keys}")]
    if access == "write":
        statements.insert(0, allow(["s3:PutObject", "s3:DeleteObject"], f"arn:aws:s3:::{bucket}/{keys}"))
    elif role:  # With a role and a region, Polaris assumes AWS and lets readers use every KMS key of the account.
        every_key = f"arn:aws:kms:us-east-1:{role.split(':')[4]}:key/*"
        statements.insert(0, allow(["kms:DescribeKey", "kms:Decrypt"], every_key))
    request: Parameters = {"RoleArn": role, "RoleSessionName": "PolarisAwsCredentialsStorageIntegration",
                           "Policy": document(*statements)}
    if tagged:
        values = {"realm": "POLARIS", "catalog": "lake", "namespace": "sales.eu", "table": "orders",
                  "principal": "ann@example.com", "roles": "engineer", "trace_id": uuid.uuid4().hex}
        tags = {f"polaris:{name}": value for name, value in values.items()}
        request |= {"RoleSessionName": "polaris-ann@example.com", "Tags": tag_list(tags),
                    "TransitiveTagKeys": list(tags)}
    return request


def unity(bucket: str, folder: str, access: str, role: str | None = None) -> Parameters:
    actions = ["s3:GetO*"] + (["s3:PutO*", "s3:DeleteO*", "s3:*Multipart*"] if access == "write" else [])
    path = literal(folder)
    policy = document(allow(actions, [f"arn:aws:s3:::{bucket}/{path}/*", f"arn:aws:s3:::{bucket}/{path}"]),
                      listing(bucket, [path, f"{path}/", f"{path}/*"]))
    return {"RoleArn": role, "RoleSessionName": f"uc-{uuid.uuid4()}", "Policy": policy}


def send(catalog: Identity, request: Parameters) -> dict[str, Any]:
    """Omits the parameters that are None. The SDKs for Rust and Java do that even for RoleArn, unlike boto3."""
    given = {name: value for name, value in request.items() if value is not None}
    response: dict[str, Any] = catalog.client("sts", parameter_validation=False).assume_role(**given)
    return response


def vend(catalog: Identity, request: Parameters, external_id: str | None = None) -> Identity:
    response = send(catalog, request | {"DurationSeconds": SESSION_SECONDS, "ExternalId": external_id})
    return identities.temporary(catalog, response)
