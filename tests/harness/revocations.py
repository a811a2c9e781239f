"""Users whose rights are withdrawn in each possible way."""

import pathlib
import shutil
import subprocess

from harness.firn import Firn
from harness.identities import Identity, allow, assume_role, error_code, make_user, root
from harness.server import FirnServer, find_binary

READ_WRITE = "arn:aws:iam::aws:policy/readwrite"


def can_list(identity: Identity, server: FirnServer) -> bool:
    """Whether `server` lets the identity list the buckets. Any outcome but success or a rejection fails the test."""
    headers = {"x-amz-security-token": identity.token} if identity.token else {}
    response = identity.at(server).wire().get("/", headers=headers)
    assert response.status in (200, 400, 403), str(response)
    return bool(response.status == 200)


class Victim:
    """A user with an attached policy, a key and a session."""

    def __init__(self, server: FirnServer, revocation: str) -> None:
        self.revocation = revocation
        self.user = make_user(server, allow("sts:*"))
        root(server).iam.attach_user_policy(UserName=self.user.name, PolicyArn=READ_WRITE)
        self.session = assume_role(self.user)

    def access(self, server: FirnServer) -> tuple[bool, bool]:
        """For the key and for the session."""
        return can_list(self.user, server), can_list(self.session, server)

    def revoke(self, server: FirnServer) -> None:
        iam, name = root(server).iam, self.user.name
        if self.revocation == "delete key":
            iam.delete_access_key(UserName=name, AccessKeyId=self.user.access_key)
        elif self.revocation == "deactivate key":
            iam.update_access_key(UserName=name, AccessKeyId=self.user.access_key, Status="Inactive")
        elif self.revocation == "detach policy":
            iam.detach_user_policy(UserName=name, PolicyArn=READ_WRITE)
        elif self.revocation == "disable user":
            Firn(server).text("user", "disable", name)
        else:
            assert self.revocation == "recreate user"
            Firn(server).text("user", "remove", name)
            assert error_code(iam.create_user, UserName=name) is None
            iam.attach_user_policy(UserName=name, PolicyArn=READ_WRITE)


def make_victims(server: FirnServer) -> list[Victim]:
    revocations = ("delete key", "deactivate key", "detach policy", "disable user", "recreate user")
    return [Victim(server, revocation) for revocation in revocations]


def with_access(victims: list[Victim], server: FirnServer) -> list[str]:
    """The revocations after which the key or the session works at `server`."""
    return [victim.revocation for victim in victims if any(victim.access(server))]


def all_have_access(victims: list[Victim], server: FirnServer) -> bool:
    return all(all(victim.access(server)) for victim in victims)


def restore(server: FirnServer, backup: pathlib.Path) -> str:
    """Stops the server and replaces its metadata. Returns the command's output."""
    server.stop()
    for drive in server.drives:
        shutil.rmtree(drive / "meta", ignore_errors=True)
    command = [find_binary("firn"), "metadata", "restore", backup, "--drives", *server.drives]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout
