"""Requests to the IAM and STS APIs that an SDK would not send, and the whole state of an account."""

from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials


def post(identity, body, service="iam", target="/"):
    """Signs the form as it is."""
    headers = {"Content-Type": "application/x-www-form-urlencoded", "Host": identity.wire().host}
    request = AWSRequest("POST", identity.server.endpoint + target, headers, body.encode())
    if identity.access_key:
        credentials = Credentials(identity.access_key, identity.secret_key, identity.token)
        SigV4Auth(credentials, service, "us-east-1").add_auth(request)
    return identity.wire().send("POST", target, dict(request.headers), body.encode())


def dump(iam):
    """Everything that the API shows of a small account."""
    found = []

    def read(method, **parameters):
        response = getattr(iam, method)(**parameters)
        del response["ResponseMetadata"]
        found.append(response)
        return response

    for kind in ("User", "Group", "Role"):
        noun = kind.lower()
        for entity in read(f"list_{noun}s")[f"{kind}s"]:
            name = {f"{kind}Name": entity[f"{kind}Name"]}
            read(f"get_{noun}", **name)
            read(f"list_attached_{noun}_policies", **name)
            for policy in read(f"list_{noun}_policies", **name)["PolicyNames"]:
                read(f"get_{noun}_policy", PolicyName=policy, **name)
            if kind == "User":
                read("list_access_keys", **name)
    for policy in read("list_policies", Scope="Local")["Policies"]:
        read("get_policy", PolicyArn=policy["Arn"])
        read("list_policy_versions", PolicyArn=policy["Arn"])
    for provider in read("list_open_id_connect_providers")["OpenIDConnectProviderList"]:
        read("get_open_id_connect_provider", OpenIDConnectProviderArn=provider["Arn"])
    read("list_access_keys")
    return found
