"""The users and the identity provider for the IAM and STS tests of ceph/s3-tests.

These tests assume a Ceph user outside any account, and a Keycloak on a fixed port. `adapted` rewrites a copy of them.
"""

import pathlib
import shutil

from harness import identities, oidc

TAGS_CLAIM = "https://aws.amazon.com/tags"


def adapted(checkout, folder, provider):
    """Returns a copy of the suite that has account ids in its ARNs, and that registers `provider` with a client id."""
    copy = folder / "suite"
    shutil.copytree(checkout, copy, ignore=shutil.ignore_patterns(".*", "__pycache__"))
    replacements = {
        "arn:aws:iam:::assumed-role/": f"arn:aws:sts::{identities.DEFAULT_ACCOUNT}:assumed-role/",
        "arn:aws:iam:::": f"arn:aws:iam::{identities.DEFAULT_ACCOUNT}:",
        "localhost:8080/auth/realms/": provider.name.rpartition("/")[0] + "/",
        "clientids = []": f"clientids = ['{oidc.CLIENT_ID}']",
        ".format(realm),\n": f".format(realm), ClientIDList=['{oidc.CLIENT_ID}'],\n",
    }
    for name in ("test_iam.py", "test_sts.py"):
        path = pathlib.Path(copy, "s3tests", "functional", name)
        text = path.read_text()
        for old, new in replacements.items():
            text = text.replace(old, new)
        assert "localhost:8080" not in text, f"{name} names a provider that is not ours"
        path.write_text(text)
    return copy


def identity_users(server, provider, users):
    """Changes the sections of `users`. As in Ceph, "iam" manages the user "s3 alt", which may own buckets."""
    root = identities.iam(server)
    key = root.create_access_key()["AccessKey"]
    alt = identities.make_user(server, name="s3-alt")
    root.attach_user_policy(UserName=alt.name, PolicyArn="arn:aws:iam::aws:policy/AmazonS3FullAccess")
    changes = {
        "iam": {"access_key": key["AccessKeyId"], "secret_key": key["SecretAccessKey"]},
        "s3 alt": {"access_key": alt.access_key, "secret_key": alt.secret_key, "user_id": alt.name},
        "iam root": {"user_id": users["iam root"]["tenant"]},
    }
    claims = {"azp": oidc.CLIENT_ID}
    tags = {TAGS_CLAIM: {"principal_tags": {"Department": ["Engineering", "Marketing"]}}}
    web = {"thumbprint": "0" * 40, "aud": oidc.CLIENT_ID, "azp": oidc.CLIENT_ID, "sub": "alice",
           "KC_REALM": provider.name.rpartition("/")[2], "token": provider.token(**claims),
           "user_token": provider.token(**claims, **tags)}
    return {name: values | changes.get(name, {}) for name, values in users.items()} | {"webidentity": web}
