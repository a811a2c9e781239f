"""The users of an OpenID Connect provider, who have a token and no stored key."""

import time

from harness.firn import Firn
from harness.identities import DEFAULT_ACCOUNT, anonymous, make_role, temporary, trust, unique


def web_session(server, token, role="arn:minio:iam:::role/none", **more):
    response = anonymous(server).sts.assume_role_with_web_identity(
        RoleArn=role, RoleSessionName="web", WebIdentityToken=token, **more)
    return temporary(server, response)


def web_role(server, issuer, policy):
    """The ARN of a new role that all of the provider's users may assume."""
    arn = f"arn:aws:iam::{DEFAULT_ACCOUNT}:oidc-provider/{issuer.partition('://')[2]}"
    return make_role(server, policy, trust({"Federated": arn}, "sts:AssumeRoleWithWebIdentity"))


def firn_with_token(server, token, **variables):
    file = server.root / unique("token")
    file.write_text(token + "\n")
    return Firn(server, {"AWS_WEB_IDENTITY_TOKEN_FILE": str(file)} | variables)


def openid_variables(issuer, suffix="", **settings):
    """One set of MinIO's variables."""
    settings = {"CONFIG_URL": f"{issuer}/.well-known/openid-configuration", "CLIENT_ID": "firn"} | settings
    return {f"MINIO_IDENTITY_OPENID_{name}{suffix}": value for name, value in settings.items()}


def await_next_second():
    """A token's issue time has whole seconds."""
    time.sleep(1.01 - time.time() % 1)
