"""Accounts, users, roles and temporary credentials of a test, made through the server's own APIs."""

import copy
import dataclasses
import functools
import json
import uuid

import boto3
from botocore import UNSIGNED
from botocore.config import Config
from botocore.exceptions import ClientError

from harness.wire import Wire

DEFAULT_ACCOUNT = "000000000000"


def unique(prefix):
    return f"{prefix}-{uuid.uuid4().hex[:12]}"


def allow(action, resource="*", **more):
    """A statement. `more` holds further elements, such as Condition or Principal."""
    return {"Effect": "Allow", "Action": action, "Resource": resource, **more}


def deny(action, resource="*", **more):
    return {"Effect": "Deny", "Action": action, "Resource": resource, **more}


def document(*statements):
    """The JSON text of a policy."""
    return json.dumps({"Version": "2012-10-17", "Statement": list(statements)})


def as_document(policy):
    """Accepts JSON text, a whole policy, one statement or a list of statements."""
    if isinstance(policy, str):
        return policy
    if isinstance(policy, dict):
        return json.dumps(policy) if "Statement" in policy else document(policy)
    return document(*policy)


def error_code(call, *arguments, **parameters):
    """The error code of a boto3 call, or None if it succeeds."""
    try:
        call(*arguments, **parameters)
    except ClientError as error:
        return error.response["Error"]["Code"]
    return None


@dataclasses.dataclass
class Identity:
    """Credentials with their clients. Without an access key, requests are unsigned."""

    server: object
    access_key: str | None = None
    secret_key: str | None = None
    token: str | None = None
    name: str = ""
    arn: str = ""
    account: str = DEFAULT_ACCOUNT
    canonical_id: str = ""

    def client(self, service="s3", **config):
        """A boto3 client without retries."""
        options = {"s3": {"addressing_style": "path"}, "retries": {"max_attempts": 0}, "connect_timeout": 10,
                   "read_timeout": 60} | ({} if self.access_key else {"signature_version": UNSIGNED}) | config
        ca_file = self.server.ca_file
        return boto3.client(service, endpoint_url=self.server.endpoint, region_name="us-east-1",
                            aws_access_key_id=self.access_key, aws_secret_access_key=self.secret_key,
                            aws_session_token=self.token, verify=str(ca_file) if ca_file else None,
                            config=Config(**options))

    @functools.cached_property
    def s3(self):
        return self.client("s3")

    @functools.cached_property
    def iam(self):
        return self.client("iam")

    @functools.cached_property
    def sts(self):
        return self.client("sts")

    def wire(self, timeout=60):
        """For raw requests. With temporary credentials, pass the header x-amz-security-token yourself."""
        return Wire(self.server.endpoint, self.access_key, self.secret_key, timeout=timeout,
                    ca_file=self.server.ca_file)

    def at(self, server):
        """The same credentials at another node or site."""
        return dataclasses.replace(self, server=server)

    def sdk_environment(self):
        """The standard variables of AWS's SDKs."""
        server = copy.copy(self.server)
        server.access_key, server.secret_key = self.access_key, self.secret_key
        return server.sdk_environment() | ({"AWS_SESSION_TOKEN": self.token} if self.token else {})


def root(server):
    """The server's root key. An Identity is returned as it is, so the functions below accept both."""
    if isinstance(server, Identity):
        return server
    server = getattr(server, "administrator", server)
    known = vars(server).get("root_identity")
    if known is None or known.server is not server or known.secret_key != server.secret_key:
        known = Identity(server, server.access_key, server.secret_key, arn=f"arn:aws:iam::{DEFAULT_ACCOUNT}:root")
        server.root_identity = known
    return known


def anonymous(server):
    return Identity(server)


def iam(server):
    return root(server).iam


def sts(server):
    return root(server).sts


def make_user(server, policy=None, name=None):
    """A user with one access key. `policy` becomes its inline policy "test". Pass an account to make the user there."""
    owner, name = root(server), name or unique("user")
    arn = owner.iam.create_user(UserName=name)["User"]["Arn"]
    if policy is not None:
        owner.iam.put_user_policy(UserName=name, PolicyName="test", PolicyDocument=as_document(policy))
    key = owner.iam.create_access_key(UserName=name)["AccessKey"]
    return Identity(owner.server, key["AccessKeyId"], key["SecretAccessKey"], name=name, arn=arn, account=owner.account,
                    canonical_id=owner.canonical_id)


def make_account(server, name=None, email=None):
    """The root of a new account."""
    name = name or unique("account")
    body = json.dumps({"email": email or f"{name}@example.com"}).encode()
    response = root(server).wire().put(f"/firn/admin/v1/accounts/{name}", body=body)
    assert response.status in (200, 201), str(response)
    made = json.loads(response.body)
    return Identity(server, made["access_key"], made["secret_key"], name=name, arn=f"arn:aws:iam::{made['id']}:root",
                    account=made["id"], canonical_id=made["canonical_id"])


def trust(principal, action="sts:AssumeRole", **more):
    """A trust policy. `principal` is an ARN, or a whole Principal element."""
    element = {"AWS": principal} if isinstance(principal, str) else principal
    return document({"Effect": "Allow", "Principal": element, "Action": action, **more})


def make_role(server, policy=None, trusted=None, **parameters):
    """Returns the ARN of a new role. `trusted` is its trust policy; by default it trusts its own account."""
    owner = root(server)
    parameters.setdefault("RoleName", unique("role"))
    role = owner.iam.create_role(AssumeRolePolicyDocument=trusted or trust(f"arn:aws:iam::{owner.account}:root"),
                                 **parameters)["Role"]
    if policy is not None:
        owner.iam.put_role_policy(RoleName=role["RoleName"], PolicyName="test", PolicyDocument=as_document(policy))
    return role["Arn"]


def temporary(server, response):
    """The credentials in a response of STS."""
    made, arn = response["Credentials"], response.get("AssumedRoleUser", {}).get("Arn", "")
    return Identity(root(server).server, made["AccessKeyId"], made["SecretAccessKey"], made["SessionToken"], arn=arn,
                    account=arn.split(":")[4] if arn else root(server).account)


def assume_role(caller, role_arn="arn:xxx:xxx:xxx:xxxx", policy=None, **parameters):
    """A session of the role. With the default ARN, which names no role, a session with the caller's own rights."""
    if policy is not None:
        parameters["Policy"] = as_document(policy)
    parameters.setdefault("RoleSessionName", "test")
    return temporary(caller, root(caller).sts.assume_role(RoleArn=role_arn, **parameters))
