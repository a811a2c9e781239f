"""Gives rights to LDAP's users and groups, and tries them on the bucket lake."""

from harness.events import eventually
from harness.firn import Firn
from harness.identities import Identity, document, error_code, iam


def give(server, policy, **holder):
    ((kind, name),) = holder.items()
    added = Firn(server).json("ldap", f"add-{kind}", name)["name"]
    Firn(server).text("policy", "attach", policy, f"--{kind}", added)
    return added


def add_policy(server, name, *statements):
    iam(server).create_policy(PolicyName=name, PolicyDocument=document(*statements))
    return name


def writes(caller, key="k"):
    return error_code(caller.s3.put_object, Bucket="lake", Key=key, Body=b"x") is None


def key_of(server, dn):
    added = Firn(server).json("key", "add", dn)
    return Identity(server, added["access_key"], added["secret_key"])


def sync_job(server):
    return next(job for job in Firn(server).json("jobs")["jobs"] if job["name"] == "ldap-sync")


def await_sync(server):
    """Waits for a step of the job that begins after the call."""
    runs = sync_job(server)["runs"]
    eventually(lambda: sync_job(server)["runs"] >= runs + 2)
